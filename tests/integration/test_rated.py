"""With `rated`, a member's points and guides follow from her dated records, whenever they arrive."""
import datetime
import json
import time
import unittest

from described import Described
from harness import KEY, PATIENT, SharedClusterTest
from test_activity import zone_at_noon

ZONE, NOW = zone_at_noon()
SCHEMA = """
identities: [{name: member, limit: 1}, {name: tmall, limit: 3}]
traits:
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: year_spend, type: counter, ledger: true, expires: {months: 12, at: month_end}}
  - {name: guide, type: enum}
levels: {by: year_spend, steps: {silver: 1000, gold: 5000}, keep: rolling, cards: [plus]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shipping: money, guide: enum}
    lines: {sku: enum, qty: number, amount: number}
    charges: [shipping]
    metrics: [count, sum(amount)]
    keep_days: 1100
    rated: {from: 2020-01-01}
    inherit: {fields: {guide: guide}, from: 2020-01-01}
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: year_spend, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, of: amount, rate: 1, from: 2020-01-01, level: [gold]}
      - {counter: points, of: amount, rate: 1, from: 2020-01-01, card: [plus]}
      - {grant: {card: plus, months: 12}, of: line.qty, where: "sku = PLUS", from: 2020-01-01}
"""
PLUS = [{"sku": "PLUS", "qty": 1, "amount": 99}]


def day(n):
    return str(NOW.date() + datetime.timedelta(n))


def at(n, hour=10):
    return f"{day(n)}T{hour:02}:00:00"


def event(who, **parts):
    return {"message_id": f"m{time.monotonic_ns()}", "ids": dict(key.split(":") for key in who.split()), **parts}


def order(who, number, amount=None, ts=None, top={}, **fields):
    fields |= {} if amount is None else {"amount": amount}
    return event(who, event={"name": "order", "order_no": number, **fields}, **({"ts": ts} if ts else {}), **top)


class RatedTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1, "timezone": ZONE, "schema": SCHEMA,
               "sources": {"office": (KEY, "read, schema")}}

    def send(self, *events):
        for one in events:
            self.assertNotIn("doubts", self.cluster.json("import", "-", *PATIENT, data=json.dumps(one)))

    def account(self, who):
        """Her points, and the guide of her last order."""
        p = self.cluster.json("get", who, "--fields", "points,last(order.guide)", *PATIENT)
        return p["counters"]["points"], *p["measures"].values()

    def test_yesterdays_order_gets_yesterdays_level(self):
        self.send(event("member:a1", ts=at(-100), grant={"level": "gold", "until": day(-1)}),
                  event("member:a2", ts=at(-8), grant={"card": "plus", "days": 7}),
                  event("member:a3", grant={"level": "gold", "days": 100}))
        self.send(*(order(f"member:a{i}", f"A{i}", 1000, at(-1)) for i in (1, 2, 3)))
        self.assertEqual([self.account(f"member:a{i}")[0] for i in (1, 2, 3)], [2000, 2000, 1000])

    def test_a_desks_acts_may_follow_the_orders_as_after_a_restore(self):
        self.send(event("member:b1", ts=at(-100), traits={"guide": "g1"}),
                  order("member:b2", "1", 3000, at(-3)), order("tmall:b2", "2", 3000, at(-2)),
                  order("member:b1", "3", 1000, at(-1, 11)), order("member:b2", "4", 1000, at(-1, 11)))
        self.send(event("member:b1", ts=at(-1), traits={"guide": "g2"}, grant={"level": "gold"}))
        self.cluster.ctl("link", "member:b2", "tmall:b2", "--yes")
        self.assertEqual((self.account("member:b1"), self.account("member:b2")), ((2000, "g2"), (8000, None)))

    def test_a_bonus_goes_with_its_card_or_level(self):
        self.send(order("member:c1", "1", 99, lines=PLUS), order("member:c1", "2", 3000),
                  order("member:c2", "1", 5000), order("member:c2", "2", 3000))
        self.assertEqual([self.account(who)[0] for who in ("member:c1", "member:c2")], [6099, 11000])
        self.send(order("member:c1", "1", refund="R1"), order("member:c2", "1", void=True))
        for who in ("member:c1", "member:c2"):
            self.assertEqual(self.account(who)[0], 3000)
            self.assertRegex(self.cluster.ctl("points", who).stdout, r"-3000 .*2 \(rated again\)")

    def test_an_order_before_the_link_gets_the_level_and_the_guide(self):
        self.send(event("member:d", ts=at(-100), traits={"guide": "g1"}, grant={"level": "gold"}),
                  order("tmall:d", "1", 1000), event("member:d tmall:d"))
        self.assertEqual(self.account("member:d"), (2000, "g1"))
        self.cluster.ctl("unlink", "member:d", "tmall:d", "--yes")
        self.assertEqual(self.account("tmall:d"), (1000, None))

    def test_all_goods_back_return_the_spend(self):
        lines = [{"sku": "T", "qty": 1, "amount": 100}, {"sku": "F", "qty": 1, "amount": 70}]
        self.send(event("member:e", counters={"points": 1000}),
                  order("member:e", "1", 180, top={"spend": {"points": 1000}}, shipping=10, lines=lines),
                  order("member:e", "1", refund="R1", lines=lines))
        self.assertEqual(self.account("member:e")[0], 1000)

    def test_the_schema_shows_the_key(self):
        events = Described(self.cluster.gateway_ports[0], KEY).get("/v1/schema")["events"]
        self.assertEqual([e["rated"] for e in events if e["name"] == "order"], [{"from": "2020-01-01"}])


if __name__ == "__main__":
    unittest.main()
