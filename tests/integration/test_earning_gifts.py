"""Earning rules with `at_least`, `card` and `grant`, and events with up to 128 rules."""
import json
import os
import pathlib
import subprocess
import unittest

from harness import PATIENT, SharedClusterTest
from test_rated import PLUS, ZONE, at, event, order

SCHEMA = """
identities: [{name: member, limit: 1}]
traits:
  - {name: points, type: counter}
  - {name: beans, type: counter}
  - {name: growth, type: counter}
levels: {by: growth, steps: {gold: 5000, black: 20000}, cards: [plus]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shipping: money, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    charges: [shipping]
    metrics: [count]
    keep_days: 400
    earn:
"""
RULES = ["counter: points, of: amount, rate: 1",
         "counter: points, of: amount, rate: 1, level: [gold]",
         "counter: points, of: amount, rate: 3, level: [black]",
         "counter: points, of: amount, rate: 2, card: [plus]",
         "counter: beans, gives: 500, at_least: 300",
         "grant: {card: plus, months: 12}, of: line.qty, where: sku = PLUS"]
RULES += [f"counter: beans, gives: 1, where: shop = s{i % 2}" for i in range(128 - len(RULES))]


def schema(rules):
    return SCHEMA + "".join(f"      - {{{rule}, from: 2020-01-01}}\n" for rule in rules)


class EarningGiftsTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 1, "timezone": ZONE, "schema": schema(RULES)}

    def send(self, *events):
        for one in events:
            self.cluster.json("import", "-", *PATIENT, data=json.dumps(one))

    def person(self, who):
        return self.cluster.json("get", who, *PATIENT)

    def has_card(self, who):
        return [card["name"] for card in self.person(who).get("cards", [])] == ["plus"]

    def refusal(self, wanted):
        path = pathlib.Path(self.cluster.folder, "wanted.yml")
        text = pathlib.Path(self.cluster.file).read_text(encoding="utf-8")
        self.assertIn(schema(RULES), text)
        path.write_text(text.replace(schema(RULES), wanted), encoding="utf-8")
        result = subprocess.run([os.path.join(os.environ["ONEID_BIN"], "oneidctl"), "-c", path, "schema", "diff"],
                                capture_output=True, text=True, check=False)
        self.assertNotEqual(result.returncode, 0)
        return result.stderr

    def test_the_better_of_the_rates_by_level_and_by_card_counts(self):
        for who, level, points in (("member:a1", "gold", 300), ("member:a2", "black", 400)):
            self.send(event(who, ts=at(-2), grant={"level": level}), event(who, ts=at(-2), grant={"card": "plus"}),
                      order(who, level, 100, at(-1)))
            self.assertEqual(self.person(who)["counters"]["points"], points)

    def test_at_least_tests_the_goods_that_refunds_leave(self):
        def beans():
            return self.person("member:b")["counters"].get("beans", 0)

        self.send(order("member:b", "1", 305, at(-2), shipping=10))
        self.assertEqual(beans(), 0)
        self.send(order("member:b", "2", 310, at(-2)), order("member:b", "2", 10, at(-1), refund="R1"))
        self.assertEqual(beans(), 500)
        self.send(order("member:b", "2", 0.01, at(-1), refund="R2"))
        self.assertEqual(beans(), 0)
        self.send(order("member:b", "2", refund="R2", void=True))
        self.assertEqual(beans(), 500)

    def test_a_card_stays_while_its_share_of_the_payment_is_left(self):
        lines = [*PLUS, {"sku": "tea", "qty": 1, "amount": 901}]
        self.send(order("member:c", "1", 500, at(-2), lines=lines), order("member:c", "1", 450.5, at(-1), refund="R1"))
        self.assertTrue(self.has_card("member:c"))
        self.send(order("member:c", "1", 1, at(-1), refund="R2"))
        self.assertFalse(self.has_card("member:c"))

    def test_a_version_that_keeps_its_lines_keeps_their_card(self):
        self.send(order("member:d", "1", 99, at(-2), lines=PLUS),
                  order("member:d", "1", 99, at(-2), {"keeps": ["lines"]}, shop="s9"))
        self.assertTrue(self.has_card("member:d"))

    def test_all_of_128_rules_count(self):
        self.send(order("member:e", "1", 1, at(-1), shop="s1"))
        self.assertEqual(self.person("member:e")["counters"]["beans"], 61)

    def test_a_rule_that_cannot_work_is_refused(self):
        for rules, words in (([*RULES, RULES[0]], "128"),
                             (["counter: points, coupon: off20, gives: 1"], "or else 'coupon' or 'grant'"),
                             (["counter: points, gives: 1, level: [gold], card: [plus]"], "write a rule for each"),
                             (["grant: {card: minus}"], "'minus' is not declared"),
                             (["grant: {level: gold, days: 7, months: 1}"], "at most one of")):
            with self.subTest(words):
                self.assertIn(words, self.refusal(schema(rules)))


if __name__ == "__main__":
    unittest.main()
