"""Who earns by rules, and what a change of the schema does to stored orders and consents."""
import unittest
from pathlib import Path

from harness import SharedClusterTest

SCHEMA = """
identities: [{name: member, limit: 1}, {name: anon, limit: 9}]
traits: [{name: points, type: counter, min: 0, expires: {months: 12}, ledger: true}]
consents: {marketing: [email, sms]}
events:
  order:
    key: order_no
    fields: {order_no: text, shop: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, of: amount, rate: 2, from: 2020-01-01, where: shop = outlet}
  checkin:
    metrics: [count]
    keep_days: 30
    earn: [{counter: points, gives: 5, from: 2020-01-01}]
  visit: {key: slip, fields: {slip: text, shop: enum}, metrics: [count], keep_days: 30}
"""
TILL, PAGE = "till-key-0123456789abcdef", "page-key-0123456789abcdef"


def event(member, name, **fields):
    return {"ids": {"member": member}, "event": {"name": name, **fields}}


class EarningRulesTest(SharedClusterTest):
    """Each test has its own members, and changes its own part of the schema."""

    options = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA,
               "sources": {"till": (TILL, "write", None, "write: [member, order]"),
                           "page": (PAGE, "write", None, "public: true, write: [checkin]")}}

    def value(self, key, measure):
        value, = self.cluster.json("get", key, "--fields", f"({measure})")["measures"].values()
        return value

    def change(self, old, new):
        file = Path(self.cluster.file)
        text = file.read_text(encoding="utf-8")
        self.assertIn(old, text)
        file.write_text(text.replace(old, new), encoding="utf-8")
        return self.cluster.ctl("schema", "apply", "--yes").stdout

    def post(self, key, body):
        answer = self.cluster.http("POST", "/v1/events", body, key=key)
        self.assertEqual(answer.status, 200, answer.body)

    def test_an_event_without_a_key_earns_once(self):
        self.cluster.events([{**event("m1", "checkin"), "message_id": day} for day in ("mon", "tue", "mon")])
        self.assertEqual(self.value("member:m1", "points"), 10)
        self.assertIn("tue", self.cluster.ctl("points", "member:m1").stdout)

    def test_a_public_source_earns_nothing(self):
        self.post(PAGE, {"message_id": "c1", "ids": {"anon": "a7f3c9e1-5b2d"}, "event": {"name": "checkin"}})
        self.assertEqual(self.value("anon:a7f3c9e1-5b2d", "count(checkin)"), 1)
        self.assertEqual(self.value("anon:a7f3c9e1-5b2d", "coalesce(points, 0)"), 0)

    def test_a_till_earns_and_refunds_without_a_right_to_the_counter(self):
        self.post(TILL, event("m2", "order", order_no="A1", amount=1300))
        self.post(TILL, event("m2", "order", order_no="A1", refund="R1", amount=100))
        self.assertEqual(self.value("member:m2", "points"), 1200)

    def test_a_changed_rule_reaches_an_order_only_with_a_new_version(self):
        order = event("m3", "order", order_no="A1", shop="outlet", amount=100)
        self.cluster.events([order])
        self.assertIn("--correct", self.change("rate: 2", "rate: 4"))
        self.cluster.events([order, event("m3", "order", order_no="A1", refund="R1", amount=10)])
        self.assertEqual(self.value("member:m3", "points"), 90 * 3)
        self.cluster.events([event("m3", "order", order_no="A1", shop="outlet", amount=80)])
        self.assertEqual(self.value("member:m3", "points"), 70 * 5)

    def test_stored_records_belong_to_the_default_of_a_grown_key(self):
        self.cluster.events([event("m4", "visit", slip="S1")])
        self.change("key: slip", "key: [shop, slip], key_default: {shop: main}")
        self.cluster.events([event("m4", "visit", slip="S1", shop=shop) for shop in ("main", "outlet")])
        self.assertEqual(self.value("member:m4", "count(visit)"), 2)
        self.cluster.events([event("m4", "visit", slip="S1", void=True)])
        self.assertEqual(self.value("member:m4", "count(visit)"), 1)
        self.assertEqual(self.value("member:m4", "count(visit where shop = outlet)"), 1)

    def test_a_no_outlives_the_removal_of_its_consent(self):
        def says(message_id, ids, given):
            return {"message_id": message_id, "ids": ids, "consent": {"marketing.sms": {"given": given}}}

        self.cluster.events([says("c1", {"anon": "a5"}, False), says("c2", {"member": "m5"}, True),
                             says("c3", {"member": "m6"}, True)])
        self.change("consents:", "# consents:")
        self.cluster.events([{"ids": {"member": "m5", "anon": "a5"}}])
        self.assertIn("Listings must restart", self.change("# consents:", "consents:"))
        self.cluster.events([says("c4", {"member": "m5"}, True)])
        self.assertIs(self.value("member:m5", "consent(marketing.sms)"), False)
        self.assertEqual(self.cluster.count("consent(marketing.sms)"), 1)


if __name__ == "__main__":
    unittest.main()
