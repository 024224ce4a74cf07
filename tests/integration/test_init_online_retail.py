"""A new user's first file: the Online Retail data set goes as it is into the cluster of `oneidctl init`."""
import collections
import csv
import gzip
import json
import unittest
from decimal import Decimal

import retail
from marks import heavy, optimised
from test_init import FolderTest


@optimised
@heavy
@unittest.skipUnless(retail.find(), "the Online Retail data is not here (set ONEID_RETAIL_CSV): skipped")
class OnlineRetailTest(FolderTest):
    def count(self, expr):
        return json.loads(self.ctl("count", expr, "--json").stdout)["count"]

    def test_the_file_comes_in_and_a_segment_is_exact(self):
        with gzip.open(retail.find(), "rt", encoding="utf-8-sig", newline="") as f:
            _, *lines = f
        invoices, spent = collections.defaultdict(set), collections.defaultdict(Decimal)
        for invoice, _, _, quantity, _, price, customer, _ in csv.reader(lines):
            if customer:
                invoices[customer].add(invoice)
                spent[customer] += int(quantity) * Decimal(price)
        self.init()
        self.ctl("up")

        # The file has returns, and one invoice whose rows stand apart. The user does what oneidctl says of each.
        accept = 'accept: {"negative_amount UnitPrice": "yes"}'
        guess = self.ctl("import", retail.find(), "--guess", "--out", "map.yml", status=1)
        self.assertIn(f"Add {accept}", guess.stdout)
        with open(self.folder / "map.yml", "a", encoding="utf-8") as mapping:
            print(accept, file=mapping)
        self.assertIn("give --sort", guess.stdout)
        self.ctl("import", retail.find(), "--map", "map.yml", "--backfill", status=1)
        self.assertEqual(self.count("true"), 0)
        self.assertIn("accepted 25900, duplicates 0, rejected 0",
                      self.ctl("import", retail.find(), "--map", "map.yml", "--backfill", "--sort").stdout)

        self.assertEqual(self.count("true"), len(invoices))
        busiest = max(invoices, key=lambda customer: len(invoices[customer]))
        person = json.loads(self.ctl("get", f"receipt:{min(invoices[busiest])}", "--json").stdout)["identities"]
        self.assertEqual(person["customer"], [busiest.removesuffix(".0")])
        self.assertCountEqual(person["receipt"], invoices[busiest])
        self.ctl("segment", "define", "best", "count(order, ever) >= 10 and sum(order.amount, ever) >= 5000")
        best = sum(len(invoices[c]) >= 10 and spent[c] >= 5000 for c in invoices)
        self.assertEqual(self.count("segment(best)"), best)
        report = json.loads(self.ctl("report", "true", "--measure", "sum(order.amount, ever)", "--json").stdout,
                            parse_float=Decimal)
        self.assertEqual(report["rows"], [[sum(spent.values())]])
        self.ctl("check")


if __name__ == "__main__":
    unittest.main(verbosity=2)
