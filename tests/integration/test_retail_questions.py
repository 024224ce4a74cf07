"""A member programme's everyday questions, on the invoices of Online Retail. The expected answers were computed from
the same file with SQLite. test_retail_orders.py has the four questions about records."""
import json
import random
import unittest
from datetime import date, datetime, timedelta
from decimal import Decimal

import retail
import retail_invoices
from clocked import ClockedCluster
from harness import IDENTITIES, PATIENT, faketime_library
from marks import heavy, long_form, unsanitized

NOW = datetime(2026, 12, 26, 22, 0)  # the file's last day becomes this one
SHIFT = NOW.date() - date(2011, 12, 9)
SCHEMA = IDENTITIES + """traits:
  - {name: number, type: number}
  - {name: country, type: enum}
  - {name: guide, type: enum}
  - {name: birth, type: date}
  - {name: baby_birth, type: date}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number}
    lines: {sku: enum, category: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
  refund: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 400}
  purchase: {fields: {amount: number, qty: number}, metrics: [sum(amount), count], keep_days: 90}
"""
SEGMENTS = {"rfm": "count(order, 90d) >= 3 and sum(order.amount, 90d) >= 1000 and last(order) > 30d ago",
            "new": "first(order) > 30d ago", "sleepers": "count(order) >= 2 and last(order) <= 90d ago"}
TRAITS = {"net": "sum(order.amount, 365d) - sum(refund.amount, 365d)",
          "tier": "case net >= 20000: black, net >= 5000: gold, net >= 1000: silver, else none",
          "stage": "case last(order) > 30d ago: active, last(order) > 90d ago: cooling, "
                   "last(order) <= 90d ago: asleep, else none"}
COUNTS = {
    SEGMENTS["rfm"]: 462,
    SEGMENTS["new"]: 253,
    SEGMENTS["sleepers"]: 602,
    'count(order.line where sku = "85123A", 90d) >= 1': 373,
    "sum(purchase.qty, 90d) >= 1000": 363,
    "count(order where amount >= 1000, 90d) >= 1": 296,
    "max(order.amount, 90d) >= 1000": 296,
    "sum(order.amount, 365d) - sum(refund.amount, 365d) >= 1000": 1595,
    "sum(order.amount, ever) / count(order, ever) >= 500": 788,
    "count(order, 2026-11-18..2026-11-28) >= 2": 124,
    "2 * sum(order.amount, 90d) < sum(order.amount, 180d..90d)": 760,
    "sum(purchase.amount, ever) >= 5000": 275,
    'last(order.line where category = "232") between 45d ago and 30d ago': 332,
    "days(order) >= 3 and today - last(order) > 2 * (last(order) - first(order)) / (days(order) - 1)": 198,
    "last(refund) > 30d ago and not last(order) >= last(refund)": 177,
    "anniversary(birth) <= 6": 86,
    "baby_birth between 180d ago and 150d ago": 135,
}


def messages_of(invoice):
    head, amount = {"ts": (invoice.time + SHIFT).isoformat()}, invoice.pence / 100
    if invoice.number.startswith("C"):
        return [{**head, "message_id": invoice.number, "event": {"name": "refund", "amount": -amount}}]
    lines = [{"sku": sku, "category": sku[:3] if sku[0].isdigit() else "other", "amount": pence / 100}
             for sku, _, pence in invoice.lines]
    return [{**head, "event": {"name": "order", "order_no": invoice.number, "lines": lines}},
            {**head, "message_id": f"p{invoice.number}",
             "event": {"name": "purchase", "amount": amount, "qty": sum(qty for _, qty, _ in invoice.lines)}}]


def traits_of(customer, country):
    n = int(customer)
    return {"number": n, "country": country, "guide": f"g{n % 20}",
            "birth": str(date(1960, 1, 1) + timedelta(days=n * 37 % 14600)),
            "baby_birth": str(NOW.date() - timedelta(days=n % 1000))}


@unsanitized
@heavy
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
@unittest.skipUnless(retail.find(), "the Online Retail data is not here (set ONEID_RETAIL_CSV): skipped")
class ScatteredTest(unittest.TestCase):
    """Messages come in any order, under either of two identities that are linked afterwards."""

    maxDiff = None

    def put(self, messages):
        text = "".join(json.dumps(m) + "\n" for m in messages)
        self.assertEqual(self.cluster.json("import", "-", *PATIENT, data=text)["rejected"], 0)

    def send(self, invoices, part):
        rng = random.Random(part)
        messages = [{**m, "ids": {rng.choice(["tmall", "douyin"]): f"{part}-{i.customer}"}}
                    for i in invoices for m in messages_of(i)]
        rng.shuffle(messages)
        self.put(messages)
        self.put({"message_id": f"link-{part}", "ids": {"customer": c, "tmall": f"{part}-{c}", "douyin": f"{part}-{c}"}}
                 for c in sorted({i.customer for i in invoices}))
        self.cluster.wait(lambda: self.cluster.stats()["merging"] == 0, "merges end")

    def rows(self, *args):
        return json.loads(self.cluster.ctl(*args, "--json").stdout, parse_float=Decimal)["rows"]

    def setUp(self):
        c = self.cluster = ClockedCluster(NOW, nodes=2, shards=4, schema=SCHEMA)
        self.addCleanup(c.stop)
        c.start()
        orders, refunds = retail_invoices.read(retail.find())
        invoices = sorted(orders + refunds, key=lambda i: i.time)
        older = sum((i.time + SHIFT).date() <= NOW.date() - timedelta(days=30) for i in invoices)
        self.send(invoices[:older], "older")
        c.ctl("update", "count(order) >= 2", "--tag", "frozen", "--job", "freeze", *PATIENT)
        self.send(invoices[older:], "recent")
        self.put({"message_id": "traits", "ids": {"customer": customer}, "traits": traits_of(customer, country)}
                 for customer, country in retail_invoices.countries(retail.find()).items())
        with open(c.file, "r+", encoding="utf-8") as f:
            text = f.read().replace("[sum(amount), count]", "[sum(amount), sum(qty), count]")
            f.seek(0)
            f.write(text)
        c.ctl("schema", "apply", "--yes")
        for kind, definitions in (("segment", SEGMENTS), ("trait", TRAITS)):
            for name, text in definitions.items():
                c.ctl(kind, "define", name, text)

    def test_the_questions_have_their_answers(self):
        for check in (self.counts, self.reports, self.frozen_segment, self.control_group, self.sidebar):
            with self.subTest(check.__name__):
                check()

    def counts(self):
        self.assertEqual({text: self.cluster.count(text) for text in COUNTS}, COUNTS)
        for i, text in enumerate(COUNTS):
            self.cluster.ctl("segment", "define", f"q{i}", text)
        self.assertEqual({text: self.cluster.count(f"segment(q{i})") for i, text in enumerate(COUNTS)}, COUNTS)

    def reports(self):
        self.assertEqual(self.rows("report", "true", "--by", "top(order.line.category by amount)", "--limit", "3"),
                         [["232", 363], ["226", 316], ["224", 296]])
        self.assertEqual(dict(self.rows("report", "true", "--by", "tier")),
                         {"black": 35, "gold": 218, "none": 2777, "silver": 1342})
        self.assertEqual(sorted(self.rows("report", "count(order) >= 1", "--by", "stage at 30d ago, stage")),
                         [["active", "active", 705], ["active", "cooling", 748], ["asleep", "active", 279],
                          ["asleep", "asleep", 1220], ["cooling", "active", 392], ["cooling", "asleep", 229],
                          ["cooling", "cooling", 513], ["none", "active", 253]])
        self.assertEqual(self.rows("report", "count(order, 90d) >= 1", "--by", "country", "--limit", "3",
                                   "--measure", "sum(order.amount, 90d), count"),
                         [["United Kingdom", Decimal("2908360.34"), 2614], ["Netherlands", Decimal("103114.7"), 6],
                          ["France", Decimal("86271.87"), 61]])
        best = self.rows("list", "guide = g7", "--sort", "sum(order.amount, 90d)", "--limit", "3",
                         "--fields", "number,sum(order.amount, 90d)")
        self.assertEqual([(number, pounds * 100) for _, number, pounds in best],
                         [(14607, 1607450), (13767, 754399), (17107, 448137)])
        self.assertEqual(self.rows("report", "count(order, 365d) >= 1", "--measure",
                                   "median(sum(order.amount, 365d)), percentile(sum(order.amount, 365d), 90)"),
                         [[Decimal("668.11"), Decimal("3551.13")]])
        trend = ", ".join(f"count(count(order, 30d) at {days}d ago >= 1)" for days in (0, 30, 60, 90))
        self.assertEqual(self.rows("report", "true", "--measure", trend), [[1629, 1453, 1344, 904]])

    def frozen_segment(self):
        self.assertEqual(self.rows("report", "tag(frozen)", "--measure", "count, count(last(order) > 30d ago)"),
                         [[2524, 1100]])

    def control_group(self):
        spring = 'count(order) >= 2 and bucket("spring") < 10'
        size = self.cluster.count(spring)
        self.assertTrue(220 <= size <= 349, size)
        self.assertEqual(self.cluster.count(f'{spring} and bucket("spring") < 10'), size)
        shared = self.cluster.count(f'{spring} and bucket("autumn") < 10')
        self.assertLess(abs(shared - size / 10), 5 * (size * 0.09) ** 0.5)

    def sidebar(self):
        found = self.cluster.json("get", "customer:12347", "--fields",
                                  "count(order,90d),sum(order.amount,90d),segments")
        self.assertEqual(found["measures"], {"count(order,90d)": 2, "sum(order.amount,90d)": 1519.14})
        self.assertEqual(set(found["segments"]) & set(SEGMENTS), set())
        self.assertIn(f"q{list(COUNTS).index('max(order.amount, 90d) >= 1000')}", found["segments"])


@unsanitized
@heavy
@long_form
class InOrderLongTest(ScatteredTest):
    def send(self, invoices, part):
        self.put({**m, "ids": {"customer": i.customer}} for i in invoices for m in messages_of(i))


if __name__ == "__main__":
    unittest.main(verbosity=2)
