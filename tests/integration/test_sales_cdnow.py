"""Sales, cohorts, repurchases and the export of real orders. The totals come from SQL over cents."""
import csv
import json
import unittest
from decimal import Decimal

import cdnow
from harness import PATIENT
from marks import unsanitized

FIGURES = "count, people, sum(order.amount)"
COHORTS = {"2025-01-01": [7846, 1374, 1060, 809], "2025-02-01": [8476, 1489, 1079, 859],
           "2025-03-01": [7248, 1252, 918, 682]}
AGAIN_WITHIN_DAYS = {30: 4115, 60: 5929, 90: 6887, 180: 8827, 365: 10810}


@unsanitized
@cdnow.needs_data
class SalesTest(unittest.TestCase):
    def report(self, *options):
        table = json.loads(self.cluster.ctl("report", "true", *options, "--json", *PATIENT).stdout, parse_float=Decimal)
        self.assertFalse(table["partial"])
        return table["rows"]

    def sales(self, measure, by=None):
        return self.report("--of", "order", "--measure", measure, *(["--by", by] if by else []))

    def export(self, *options):
        return list(csv.DictReader(self.cluster.ctl("export", "true", *options, "--format", "csv",
                                                    *PATIENT).stdout.splitlines()))

    def check_months(self):
        months = {month: figures for month, *figures in self.sales(FIGURES, "month_of(order.day)")}
        self.assertEqual(list(months), [f"{2025 + i // 12}-{i % 12 + 1:02}-01" for i in range(18)])
        self.assertEqual(months["2025-01-01"], [8928, 7846, Decimal("299060.17")])
        self.assertEqual(months["2025-04-01"], [3781, 2822, Decimal("142824.49")])
        self.assertEqual(months["2026-06-01"], [2043, 1506, Decimal("76109.30")])

    def check_cohorts(self):
        rows = self.sales("people", "month_of(first(order)), floor((order.day - first(order) + 29) / 30)")
        self.assertEqual([row for row in rows if row[1] <= 3],
                         [[month, period, n] for month, people in COHORTS.items() for period, n in enumerate(people)])

    def check_repurchases(self):
        conditions = []
        for days, people in AGAIN_WITHIN_DAYS.items():
            self.assertEqual(dict(self.sales("people", f"order.day - first(order) between 1 and {days}"))[1], people)
            conditions.append(f"count(order, first(order) + 1d..first(order) + {days}d) >= 1")
            self.assertEqual(self.cluster.count(conditions[-1]), people)
        self.assertEqual(self.report("--measure", ", ".join(f"count({c})" for c in conditions)),
                         [list(AGAIN_WITHIN_DAYS.values())])

    def check_totals(self, orders, count, people, amount):
        """The export also has each of `orders`, under its customer's One-ID."""
        self.assertEqual(self.sales(FIGURES), [[count, people, Decimal(amount)]])
        rows = self.export("--history", "order")
        self.assertEqual((len(rows), sum(Decimal(row["amount"]) for row in rows)), (count, Decimal(amount)))
        customers = {row["one_id"]: row["customer"] for row in self.export("--ids", "customer")}
        found = {(r["order_no"], customers[r["one_id"]], r["day"], r["cds"], Decimal(r["amount"])) for r in rows}
        self.assertEqual(sorted(found ^ {(*order[:-1], Decimal(order[-1])) for order in orders})[:4], [])

    def test_figures_are_those_of_sql(self):
        c = self.cluster = cdnow.CdnowCluster()
        self.addCleanup(c.stop)
        c.start().load(cdnow.rows())
        orders = list(csv.reader(cdnow.rows()))
        self.check_totals(orders, 69659, 23570, "2500315.63")
        self.check_months()
        self.check_cohorts()
        self.check_repurchases()

        c.events({"ids": {"customer": customer}, "event": {"name": "order", "order_no": number, "void": True}}
                 for number, customer, *_ in orders[::100])
        del orders[::100]
        self.check_totals(orders, 68962, 23444, "2475873.59")


if __name__ == "__main__":
    unittest.main(verbosity=2)
