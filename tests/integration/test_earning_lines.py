"""A rule for the order's amount, with a condition on its lines (docs/reference/earning.md#conditions)."""
from automating import message
from harness import SharedClusterTest

SCHEMA = """identities: [{name: member, limit: 1}]
traits: [{name: points, type: counter}, {name: beans, type: counter}, {name: stamps, type: counter}]
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, category: enum}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count]
    keep_days: 400
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01, where: "category != giftcard and amount >= 100"}
      - {counter: beans, of: amount, per: 10, gives: 1, from: 2020-01-01, where: "sku != TEA"}
      - {counter: stamps, gives: 1, from: 2020-01-01, where: "category = tea"}
"""


def lines(**amounts):
    return [{"sku": sku, "category": "giftcard" if sku == "CARD" else "tea", "qty": 1, "amount": amount}
            for sku, amount in amounts.items()]


class LinesTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 1, "schema": SCHEMA}

    def earned(self, who, **order):
        self.cluster.events([message(f"member:{who}", event={"name": "order", "order_no": who, **order})])
        counters = self.cluster.json("get", f"member:{who}")["counters"]
        return [counters.get(name, 0) for name in ("points", "beans", "stamps")]

    def test_the_matching_lines_earn_on_what_was_paid_for_them(self):
        self.assertEqual(self.earned("small", amount=310, lines=lines(CARD=300, TEA=10)), [10, 30, 1])
        self.assertEqual(self.earned("cheap", amount=250, lines=lines(CARD=200, TEA=300)), [150, 10, 1])
        self.assertEqual(self.earned("card", amount=200, lines=lines(CARD=200)), [0, 20, 0])
        self.assertEqual(self.earned("small", refund="R", lines=[{"sku": "TEA", "qty": 1}]), [0, 30, 1])

    def test_the_order_s_field_counts_if_no_line_has_it(self):
        self.assertEqual(self.earned("bare", amount=200, category="giftcard"), [0, 20, 0])
        self.assertEqual(self.earned("plain", amount=200, category="tea", lines=[{"sku": "TEA"}]), [200, 0, 1])
