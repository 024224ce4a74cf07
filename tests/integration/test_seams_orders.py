"""Spent, earned and pending points, where apps, files, desks and automations meet (docs/reference/points.md)."""
import json
import unittest

import test_csv_shops
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from test_csv_programme import T, day
from test_gateway_imports import TYPE, form

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 5}
traits:
  - {name: birth, type: date}
  - {name: points, type: counter, min: 0, expires: {months: 12}, ledger: true}
  - {name: stars, type: counter, min: 0, expires: {months: 12}, pending_days: 14, ledger: true}
  - {name: gift, type: counter}
  - {name: growth, type: counter}
levels: {by: growth, steps: {silver: 100}}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, of: amount, rate: 1, from: 2020-01-01, level: [silver]}
      - {counter: points, gives: 50, from: 2020-01-01, birthday: {of: birth, in: month}}
      - {counter: gift, gives: 500, first: true, from: 2020-01-01}
"""
SOURCES = {"test": (KEY, ALL_RIGHTS), "till": ("till", ALL_RIGHTS, None, "write: [member, points]"),
           "desk": ("desk", "adjust", None, "daily: {stars: 100000}")}
HEAD = "会员号,订单号,实付金额,支付时间,使用积分\n"
PLAIN = "event: order\ncolumns: {会员号: id member, 订单号: field order_no, 实付金额: field amount, 支付时间: time}\n"
SPENDS = PLAIN + "columns: {使用积分: spend points}\n"
LINES = [{"sku": "tea", "qty": 2, "amount": 200}]


def order(number="A1", **fields):
    return {"name": "order", "order_no": number, **fields}


def of_member(member, message):
    """Each member has order numbers of her own, because a number under another buyer moves the order."""
    if event := message.get("event"):
        message = message | {"event": event | {"order_no": f"{member}-{event['order_no']}"}}
    return {"ids": {"member": member}, **message}


def table(member, spent="", amount=200):
    return f"{HEAD}{member},{member}-A1,{amount},{T},{spent}\n"


class OrdersTest(test_csv_shops.ShopTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA, gateways=1, sources=SOURCES).start()
        cls.addClassCleanup(cls.cluster.stop)
        cls.api = Described(cls.cluster.gateway_ports[0], KEY)

    def lines(self, events, *options):
        return self.cluster.ctl("import", "-", "--in-flight", "1", *options, *PATIENT, check=False,
                                data="".join(f"{json.dumps(e)}\n" for e in events))

    def send(self, member, *events):
        """Returns the doubts."""
        out = self.lines([of_member(member, e) for e in events], "--json")
        self.assertEqual(out.returncode, 0, out.stderr)
        return json.loads(out.stdout).get("doubts", {})

    def give(self, member, points):
        self.send(member, {"message_id": "old", "ts": day(-20), "counters": {"points": points}})

    def pay(self, member, **fields):
        self.send(member, {"ts": T, "spend": {"points": 1000}, "event": order(amount=200, **fields)})

    def account(self, member, counter="points"):
        return self.cluster.json("points", f"member:{member}")["counters"][counter]

    def points(self, member, counter="points"):
        return self.account(member, counter)["balance"]

    def entries(self, member):
        return [(e["message_id"].removeprefix(f"{member}-"), e["amount"]) for e in self.account(member)["entries"]]

    def automate(self, tag):
        definition = {"when": f"tag({tag})", "from": "start", "steps": [{"name": "gift", "add": {"points": 100}}]}
        self.cluster.ctl("automation", "define", tag, "-", *PATIENT, data=json.dumps(definition))
        self.addCleanup(self.cluster.ctl, "automation", "drop", tag, *PATIENT)

    def test_a_file_keeps_the_spend_of_the_app(self):
        """Case 08."""
        for member in ("app-first", "file-first"):
            self.give(member, 1000)
        self.pay("app-first")
        self.load(table("app-first"), PLAIN)
        self.run_import(table("file-first"), PLAIN, "--as-of", f"{day(-2)}T00:00:00").check_returncode()
        self.pay("file-first", updated=day(-3))
        for member in ("app-first", "file-first"):
            self.assertEqual(self.points(member), 200)
            self.assertEqual(self.load(table(member), PLAIN)["effects"]["orders"]["differs"]["rows"], 0)
            self.send(member, {"event": order(void=True)})
            self.assertEqual(self.points(member), 1000)

    def test_only_a_spend_of_0_returns_the_points(self):
        adds = PLAIN + "columns: {使用积分: add points}\n"
        for member, cell, mapping, points in (("r1", "", SPENDS, 200), ("r2", 0, SPENDS, 1200), ("r3", 7, adds, 7),
                                              ("r4", 7, adds + "keeps: [spend]", 7)):
            self.give(member, 1000)
            self.pay(member)
            self.run_import(table(member, cell), mapping).check_returncode()
            self.assertEqual(self.points(member), points)

    def test_the_guess_finds_the_spend(self):
        """Case 107."""
        self.give("c107", 2000)
        self.assertIn("spends points=2000", self.preview(table("c107", 2000, 300)))
        for duplicates in (0, 1):
            self.assertEqual(self.load(table("c107", 2000, 300))["duplicates"], duplicates)
            self.assertEqual(self.points("c107"), 300)

    def test_the_guess_deducts_nothing_twice_or_in_part(self):
        for member, head, rows, points in (("net", "实付金额,积分变动", ["50,200,150"], 150),
                                           ("gross", "实付金额,获得积分", ["50,200,200"], 150),
                                           ("items", "商品编码,数量,商品金额", ["10,a,1,100", "5,b,1,60"], 160)):
            out = self.run_import(f"会员号,订单号,支付时间,使用积分,{head}\n"
                                  + "".join(f"{member},{member}-A1,{T},{row}\n" for row in rows), None)
            self.assertEqual((out.returncode, "not deducted" in out.stdout), (0, member != "gross"), out.stdout)
            self.assertEqual(self.points(member), points)

    def test_an_upload_lists_its_debts(self):
        text = table("debtor", 500)
        preview = self.api.post("/v1/imports/preview", form(file=text), headers=TYPE)
        self.assertEqual(preview["rows"][0]["spend"], {"points": 500})
        summary = self.api.post("/v1/imports", form(file=text, mapping=preview["mapping"]), headers=TYPE)[-1]["summary"]
        self.assertEqual(summary["doubts"], {"debts": {"rows": 1, "points": 300, "first": [{"line": 2}]}})
        self.assertEqual(self.points("debtor"), -300)

    def test_changes_of_a_database_spend(self):
        for envelope in ("canal", "debezium"):
            self.give(envelope, 1000)
            row = {"会员号": envelope, "订单号": f"{envelope}-A1", "实付金额": 200, "支付时间": T, "使用积分": 900}
            message = ({"type": "INSERT", "database": "d", "table": "t", "data": [row]} if envelope == "canal"
                       else {"op": "c", "source": {"db": "d", "table": "t"}, "before": None, "after": row})
            out = self.run_import(json.dumps(message) + "\n", SPENDS, "--envelope", envelope)
            self.assertEqual(self.points(envelope), 300, out.stderr)

    def test_a_redemption_counts_once_under_any_mapping(self):
        self.give("redeemer", 100)
        for more in ("", "\nlists: '|'"):
            self.load("m,p\nredeemer,30\n", "accept: {no_key: yes}\ncolumns: {m: id member, p: spend points}" + more)
            self.assertEqual(self.points("redeemer"), 70)

    def test_lines_stay_until_they_are_removed(self):
        for member, mapping in (("l1", None), ("l2", PLAIN)):
            self.send(member, {"ts": T, "event": order(lines=LINES)})
            self.load(table(member), mapping)
            for more, left in (({}, [LINES[0] | {"paid": 190}]), ({"lines": []}, [])):
                self.send(member, {"event": order(amount=190, **more)})
                self.assertEqual(self.cluster.json("history", f"member:{member}")["items"][0]["lines"], left)

    def test_wrong_input_is_refused(self):
        self.assertIn("without a sign", self.run_import(table("wrong", -5), SPENDS).stderr)
        self.assertIn("spend", self.run_import(table("wrong"), PLAIN + "keeps: [fields]").stderr)
        event = {"message_id": "w", "ids": {"member": "wrong"}, "spend": {"points": 5}, "paid": True}
        self.assertIn("keeps: a list", self.lines([{**event, "keeps": "lines"}]).stderr)
        self.assertIn("without restrictions", json.dumps(self.cluster.http("POST", "/v1/events", event, "till").json))
        self.assertEqual(self.cluster.ctl("get", "member:wrong", check=False).returncode, 1)
        self.cluster.http("POST", "/v1/events", event, KEY)
        self.assertEqual(self.points("wrong"), -5)

    def test_spends_that_are_sent_again_may_precede_the_gift(self):
        """Case 13. As under the hold of a restore, no step runs while the events come again."""
        events = [{"ids": {"member": f"again{k}"}, **e} for k in range(10)
                  for e in ({"message_id": "join", "tags": ["again"]}, {"message_id": "tea", "spend": {"points": 100}})]
        self.assertEqual(json.loads(self.lines(events[:12], "--json").stdout)["short"], 6)
        self.assertRegex(self.lines(events, "--paid").stderr, "debts: 10 times, .*, 1000 points")
        self.automate("again")
        self.cluster.wait(lambda: self.cluster.count("tag(again) and points = 0") == 10, "the gifts pay the debts")
        self.assertEqual(json.loads(self.lines(events, "--json").stdout)["duplicates"], 20)
        self.assertEqual(self.account("again0")["lots"], [])

    def test_the_gift_follows_the_first_order(self):
        """Case 101."""
        for event, gift in ((order(amount=9.9), 500), (order(void=True), 0), (order("A2", amount=900), 500),
                            (order("A3", amount=50), 500)):
            self.send("c101", {"event": event})
            self.assertEqual(self.points("c101", "gift"), gift)

    def adjust(self, member, stars):
        """Returns the status, the balance, the pending points, and those that will expire."""
        key = f"member:{member}"
        body = {"key": key, "request_id": str(stars), "reason": "correction", "counters": {"stars": stars}}
        status = self.cluster.http("POST", "/v1/people/adjust", body, "desk").status
        (expiring,) = self.cluster.json("get", key, "--fields", "expiring(stars, 400d)")["measures"].values()
        account = self.account(member, "stars")
        return status, account["balance"], account.get("pending", 0), expiring

    def test_a_desk_takes_pending_points_back(self):
        """Case 14."""
        self.send("c14", {"message_id": "old", "ts": day(-20), "counters": {"stars": 50}})
        for stars, after in ((10000, (200, 50, 10000, 10050)), (-9900, (200, 50, 100, 150)), (-10, (200, 40, 100, 140)),
                             (-141, (409, 40, 100, 140)), (-130, (200, 10, 0, 10))):
            self.assertEqual(self.adjust("c14", stars), after)

    def test_a_void_after_such_an_adjustment_leaves_a_debt(self):
        self.send("voided", {"counters": {"stars": 500}, "event": order(amount=1)})
        self.assertEqual(self.adjust("voided", -200), (200, 0, 300, 300))
        self.send("voided", {"event": order(void=True)})
        self.assertEqual(self.points("voided", "stars"), -200)
        self.assertEqual(self.cluster.count("stars = -200 and pending(stars) = 0"), 1)

    def test_a_refund_returns_its_share_of_the_spend_unless_it_names_one(self):
        self.give("part", 1000)
        self.pay("part", lines=LINES)
        unpriced = of_member("part", {"event": order(refund="R0", lines=[{"sku": "milk", "qty": 1}])})
        self.assertIn("a line that its order lacks", self.lines([unpriced]).stderr)
        self.send("part", {"event": order(refund="R1", amount=190)})
        self.assertEqual(self.entries("part")[-1], ("A1 (refund)", 950))
        self.send("part", {"spend": {"points": 700}, "event": order(refund="R1", amount=190)})
        self.assertEqual(self.entries("part")[-1], ("A1 (refund)", 700))

    def test_a_rate_does_not_depend_on_arrival(self):
        first = {"ts": day(-9), "counters": {"growth": 100}, "event": order(amount=100)}
        second = {"ts": day(-8), "event": order("A2", amount=40)}
        self.assertNotIn("late", self.send("sorted", first, second))
        self.assertEqual(self.entries("sorted"), [("A1", 100), ("A2", 80)])
        self.assertNotIn("late", self.send("shuffled", second, first))
        self.assertEqual(sum(amount for _, amount in self.entries("shuffled")), 180)
        self.send("born", second, {"message_id": "b", "traits": {"birth": f"2000{day(-8)[4:]}"}})
        self.assertEqual(self.entries("born"), [("A2", 40), ("A2 (rated on arrival)", 0)])

    def test_the_statement_shows_a_gift_that_a_merge_takes(self):
        self.automate("twin")
        self.cluster.events([{"ids": {ns: "twin"}, "tags": ["twin"]} for ns in ("member", "openid")])
        self.cluster.wait(lambda: self.cluster.count("tag(twin) and points = 100") == 2, "both have the gift")
        self.send("twin", {"message_id": "link", "ids": {"member": "twin", "openid": "twin"}})
        self.assertEqual([(name.endswith(" (merged)"), amount) for name, amount in self.entries("twin")],
                         [(False, 100), (False, 100), (True, -100)])


if __name__ == "__main__":
    unittest.main()
