"""A rule for the order's amount, with a condition on its lines (docs/reference/earning.md#conditions)."""
import pathlib

from automating import message
from harness import ClusterTest, SharedClusterTest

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

    def test_a_line_without_an_amount_earns_on_its_share(self):
        card, tea = lines(CARD=300, TEA=0)
        del tea["amount"]
        self.assertEqual(self.earned("rest", amount=420, lines=[card, tea | {"qty": 2}]), [120, 30, 1])
        self.assertEqual(self.cluster.count("sum(order.line.paid where sku = TEA, 9d) = 120 and points = 120"), 1)
        self.assertEqual(self.earned("rest", refund="R", lines=[{"sku": "CARD", "qty": 1}]), [120, 0, 1])


class RemovedRulesTest(ClusterTest):
    RULES = {"base": "counter: points, of: amount, rate: 1", "double": "counter: points, of: amount, rate: 1.0",
             "tea": "counter: points, of: line.amount, rate: 3, where: sku = TEA",
             "card": "grant: {card: plus, months: 12}"}
    HEAD = SCHEMA[:SCHEMA.index("      - {counter")].replace(
        "events:", "levels: {by: beans, steps: {gold: 9}, cards: [plus]}\nevents:")
    options = {"nodes": 1, "shards": 1,
               "schema": HEAD + "".join(f"      - {{{rule}, from: 2020-01-01}}\n" for rule in RULES.values())}

    def points(self, number, amount):
        order = {"name": "order", "order_no": number, "amount": amount, "lines": lines(TEA=amount)}
        self.cluster.events([message(f"member:{number}", event=order)])
        return self.cluster.json("get", f"member:{number}")["counters"]["points"]

    def edit(self, *changes):
        file = pathlib.Path(self.cluster.file)
        for old, new in changes:
            file.write_text(file.read_text().replace(old, new))
        self.cluster.ctl("schema", "apply", "--yes")

    def test_an_order_keeps_a_removed_rule_but_follows_an_edited_one(self):
        self.assertEqual(self.points("old", 100), 500)
        self.edit(*((f"      - {{{self.RULES[name]}, from: 2020-01-01}}\n", "") for name in ("double", "tea", "card")))
        self.assertEqual([self.points("old", 90), self.points("old", 80), self.points("new", 80)], [450, 400, 80])
        self.assertEqual(self.cluster.count("card(plus) and points = 400"), 1)
        self.edit(("rate: 1,", "rate: 2,"))
        self.assertEqual(self.points("new", 70), 140)
