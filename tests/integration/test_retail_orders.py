"""The invoices of Online Retail as orders with lines, and a brand's questions about them. The
expected answers were computed from the same file with SQLite."""
import json
import random
import unittest
from collections import defaultdict
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import retail
import retail_invoices
from harness import IDENTITIES, PATIENT, ClusterTest
from marks import heavy, long_form, unsanitized

SCHEMA = IDENTITIES + """traits:
  - {name: points, type: counter}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
ZONE = timezone(timedelta(hours=8))
NEEDS_DATA = unittest.skipUnless(retail.find(), "the Online Retail data is not here (set ONEID_RETAIL_CSV): skipped")


class Questions:
    """The file's last day becomes yesterday, so that no order lies in the future."""

    options = {"schema": SCHEMA}

    @classmethod
    def setUpClass(cls):
        cls.orders, refunds = retail_invoices.read(retail.find())
        cls.voids = retail_invoices.refunded(cls.orders, refunds)
        cls.last_day = datetime.now(ZONE).date() - timedelta(days=1)
        cls.shift = cls.last_day - max(o.time for o in cls.orders).date()

    def order(self, o):
        lines = [{"sku": sku, "category": sku[:3] if sku[0].isdigit() else "other", "qty": qty, "amount": pence / 100}
                 for sku, qty, pence in o.lines]
        return o.customer, {"ts": (o.time + self.shift).isoformat(),
                            "event": {"name": "order", "order_no": o.number, "lines": lines}}

    @staticmethod
    def void(o):
        return o.customer, {"event": {"name": "order", "order_no": o.number, "void": True}}

    def put(self, messages):
        text = "".join(json.dumps(m) + "\n" for m in messages)
        self.assertEqual(self.cluster.json("import", "-", *PATIENT, data=text)["rejected"], 0)

    def finish(self):
        self.cluster.wait(lambda: self.cluster.stats()["merging"] == 0, "merges end")
        self.assertEqual(self.cluster.count("true"), len({o.customer for o in self.orders}))
        self.cluster.ctl("check", *PATIENT)

    def column(self, measure):
        """By customer."""
        text = self.cluster.ctl("export", "true", "--fields", measure, "--ids", "customer", *PATIENT).stdout
        rows = [json.loads(line, parse_float=Decimal) for line in text.splitlines()]
        return {row["ids"]["customer"][0]: row[measure] for row in rows}

    def total(self, measure):
        return sum(self.column(measure).values())

    def age(self, item):
        return (self.last_day - datetime.fromtimestamp(item["ts"] / 1000, ZONE).date()).days

    def test_last_orders_of_a_customer_and_buyers_of_a_category(self):
        bought = 'count(order.line where category = "232") >= 1'
        self.cluster.ctl("segment", "define", "bought", bought)
        self.send([self.order(o) for o in self.orders])
        self.finish()
        items = self.cluster.json("history", "customer:12347", "--event", "order", "--limit", "3")["items"]
        self.assertEqual([(i["key"], self.age(i), round(i["fields"]["amount"] * 100), len(i["lines"])) for i in items],
                         [("581180", 2, 22482, 11), ("573511", 39, 129432, 47), ("562032", 129, 58491, 22)])
        self.assertEqual(self.total("count(order)"), 18536)
        self.assertEqual(self.cluster.count(bought), 2534)
        self.assertEqual(self.total('sum(order.line.amount where category = "232")') * 100, 51696037)

        self.assertEqual(self.cluster.json("count", "segment(bought)", "--explain")["count"], 2534)
        groups = self.cluster.json("breakdown", "true", "--by", "order.line.category")["groups"]
        self.assertEqual([g["count"] for g in groups if g["value"] == "232"], [2534])

    def test_orders_that_stand_after_cancellations(self):
        self.send([self.void(o) for o in self.voids[::2]] * 2)
        self.send([self.order(o) for o in self.orders])
        self.send([self.void(o) for o in self.voids[1::2]] * 2)
        self.finish()
        self.assertEqual((self.total("count(order)"), self.total("sum(order.amount)") * 100), (18371, 852920676))
        self.assertEqual(self.total("sum(order.line.amount)") * 100, 852920676)
        before = defaultdict(str)
        for o in self.orders:
            before[o.customer] = max(before[o.customer], (o.time + self.shift).date().isoformat())
        after = self.column("last(order)")
        self.assertEqual(sum(day is None for day in after.values()), 12)
        self.assertEqual(sum(day is not None and day < before[c] for c, day in after.items()), 14)
        self.assertEqual(self.cluster.count("count(order) = 0"), 12)
        self.assertEqual(self.column("last(order.line)"), after)


@unsanitized
@heavy
@NEEDS_DATA
class ScatteredTest(Questions, ClusterTest):
    """Each message comes twice, in any order, under either of two identities that are linked at the end."""

    def send(self, messages):
        rng = random.Random(len(messages))
        copies = [{**m, "ids": {rng.choice(["tmall", "douyin"]): customer}} for customer, m in messages * 2]
        rng.shuffle(copies)
        self.put(copies)

    def finish(self):
        self.put({"message_id": f"link-{c}", "ids": {"customer": c, "tmall": c, "douyin": c}}
                 for c in sorted({o.customer for o in self.orders}))
        super().finish()


@unsanitized
@heavy
@long_form
@NEEDS_DATA
class InOrderLongTest(Questions, ClusterTest):
    def send(self, messages):
        self.put({**m, "ids": {"customer": customer}} for customer, m in messages)


if __name__ == "__main__":
    unittest.main(verbosity=2)
