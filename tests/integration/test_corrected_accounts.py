"""Debts, refunds without an order, old phones and --earn-again (docs/reference/doubts.md, models-of-0.5.md)."""
import datetime
import itertools
import json
import unittest
from pathlib import Path

from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest
from test_activity import zone_at_noon

ZONE, NOW = zone_at_noon()
GONE = "  - {name: gone, type: counter, min: 0, expires: {days: 7}, coupon: {value: 5}}\n"
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 2, over_limit: newest, normalize: phone}
  - {name: email, limit: 1, over_limit: newest}
  - {name: tmall, limit: 3}
traits:
  - {name: points, type: counter, min: 0, ledger: true, expires: {days: 30}}
  - {name: growth, type: counter}
  - {name: off20, type: counter, min: 0, ledger: true, expires: {days: 7}, coupon: {price: {points: 100}}}
  - {name: mug, type: counter, min: 0, coupon: {price: {points: 500}}}
""" + GONE + """events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: off20, gives: 1, where: "amount = 200", from: 2020-01-01}
      - {counter: mug, gives: 1, where: "amount = 300", from: 2020-01-01}
"""
NUMBERS = itertools.count()


def ago(days):
    return int(NOW.timestamp() - days * 86400) * 1000


def day(ahead):
    return (NOW.date() + datetime.timedelta(days=ahead)).isoformat()


class CorrectedTest(SharedClusterTest):
    """Each test has its own members."""

    options = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "timezone": ZONE, "rules": 25,
               "sources": {"all": (KEY, ALL_RIGHTS + ", redeem")}}

    def tearDown(self):
        findings = json.loads(self.cluster.ctl("check", "--json", *PATIENT, check=False).stdout)["findings"]
        self.assertEqual(findings, [])

    def line(self, who, **parts):
        ids = dict(key.split(":") if ":" in key else ("member", key) for key in who.split())
        return {"message_id": f"e{next(NUMBERS)}", "ids": ids, **parts}

    def send(self, who, **parts):
        """Returns the doubts."""
        answer = self.cluster.http("POST", "/v1/events", self.line(who, **parts)).json
        self.assertEqual(answer["refusals"], [])
        return [doubt["code"] for doubt in answer.get("doubts", [])]

    def order(self, who, number, top=None, **fields):
        return self.send(who, event={"name": "order", "order_no": number, **fields}, **top or {})

    def redeem(self, member, coupon, request="r"):
        body = {"key": f"member:{member}", "coupon": coupon, "request_id": request}
        self.assertEqual(self.cluster.http("POST", "/v1/people/redeem", body).status, 200)

    def has(self, who, *names):
        counters = self.cluster.json("get", who if ":" in who else f"member:{who}")["counters"]
        return tuple(counters.get(name, 0) for name in names)

    def statement(self, who, counter):
        return self.cluster.json("points", who if ":" in who else f"member:{who}")["counters"][counter]

    def table(self, text, mapping, *options):
        path = Path(self.cluster.folder, "map.yml")
        path.write_text(mapping, encoding="utf-8")
        return self.cluster.json("import", "-", "--map", str(path), *options, *PATIENT, data=text)

    def undo(self, summary):
        self.cluster.ctl("import", "undo", summary["import"]["id"], "--yes", *PATIENT)

    def apply(self, old, new):
        file = Path(self.cluster.file)
        was = file.read_text(encoding="utf-8")
        self.assertIn(old, was)
        file.write_text(was.replace(old, new), encoding="utf-8")
        out = self.cluster.ctl("schema", "apply", "--yes", *PATIENT, check=False)
        if out.returncode:
            file.write_text(was, encoding="utf-8")
        return out

    def use_and_return(self, member, coupon, amount):
        self.order(member, "A", amount=amount)
        self.order(member, "B", {"spend": {coupon: 1}}, amount=650)
        self.assertEqual(self.order(member, "A", refund="R"), ["debts"])
        self.assertEqual(self.has(member, "points", coupon), (650, 0))

    def test_a_bought_coupon_pays_no_debt(self):
        for coupon, amount, left in (("off20", 200, 550), ("mug", 300, 150)):
            self.use_and_return(coupon, coupon, amount)
            self.redeem(coupon, coupon)
            self.assertEqual(self.has(coupon, "points", coupon), (left, 1))
        account = self.statement("off20", "off20")
        self.assertEqual((account["carried"], account["lots"]), (0, [{"last_day": day(6), "amount": 1}]))
        self.assertEqual([e["amount"] for e in account["entries"] if e["source"] == "(written off)"], [1])

    def test_an_earned_coupon_pays_no_debt(self):
        self.use_and_return("earns", "off20", 200)
        self.order("earns", "C", amount=200)
        self.assertEqual(self.has("earns", "off20"), (1,))

    def test_a_write_off_goes_with_its_refund(self):
        for coupon, amount in (("off20", 200), ("mug", 300)):
            self.use_and_return(f"back{amount}", coupon, amount)
            self.order(f"back{amount}", "A", refund="R", void=True)
            self.assertEqual(self.has(f"back{amount}", "points", coupon), (650 + amount, 0))

    def test_an_undo_takes_only_the_imported_coupon(self):
        self.use_and_return("undone", "off20", 200)
        summary = self.table("m,n\nundone,1\n", "columns: {m: id member, n: add off20}\nkey: [m]")
        self.assertEqual(self.has("undone", "off20"), (1,))
        self.undo(summary)
        account = self.statement("undone", "off20")
        self.assertEqual((account["balance"], account["carried"]), (0, 0))

    def test_a_paid_spend_of_a_missing_coupon_is_told_and_written_off(self):
        self.assertEqual(self.send("paid", spend={"off20": 1}, paid=True), ["debts"])
        self.assertEqual(self.order("paid", "A", {"spend": {"mug": 1}, "paid": True}, amount=5), ["debts"])
        self.assertEqual(self.has("paid", "off20", "mug"), (0, 0))
        self.send("paid", counters={"off20": 1, "mug": 1})
        self.assertEqual(self.has("paid", "off20", "mug"), (1, 1))

    def test_two_gifts_with_one_key_leave_no_debt_in_a_merge(self):
        gift = {"counters": {"off20": 1}}
        self.order("tmall:twice", "welcome", {**gift, "ts": ago(20)}, amount=0, original=True)
        self.order("twice", "welcome", gift, amount=0, original=True)
        self.send("twice", spend={"off20": 1})
        self.order("tmall:twice", "welcome", {**gift, "ts": ago(20)}, amount=0)
        self.send("twice tmall:twice")
        self.assertEqual((self.has("twice", "off20"), self.cluster.count("off20 < 0")), ((0,), 0))
        self.assertIn("(written off)", [e.get("source") for e in self.statement("twice", "off20")["entries"]])
        self.cluster.ctl("unlink", "member:twice", "tmall:twice", "--yes", *PATIENT)
        self.assertEqual((self.has("twice", "off20"), self.has("tmall:twice", "off20")), ((0,), (0,)))
        self.send("twice tmall:other", counters={"off20": 1})
        self.assertEqual(self.has("twice", "off20"), (1,))

    def test_an_unlink_leaves_no_debt_of_a_coupon(self):
        self.send("tmall:giver", counters={"off20": 1})
        self.send("taker tmall:giver")
        self.send("taker", spend={"off20": 1})
        self.cluster.ctl("unlink", "member:taker", "tmall:giver", "--yes", *PATIENT)
        self.assertEqual((self.has("taker", "off20"), self.has("tmall:giver", "off20")), ((0,), (1,)))
        self.send("taker", counters={"off20": 1})
        self.assertEqual(self.statement("taker", "off20")["lots"], [{"last_day": day(6), "amount": 1}])

    def test_a_coupon_leaves_the_schema_once_no_unit_is_valid(self):
        self.send("leaves", counters={"gone": 1}, ts=ago(9))
        self.send("leaves", counters={"gone": 1})
        refused = self.apply(GONE, "")
        self.assertIn("until its coupons are used or have expired", refused.stdout + refused.stderr)
        self.send("leaves", spend={"gone": 1})
        self.assertEqual(self.apply(GONE, "").returncode, 0)
        self.assertNotIn("gone", self.cluster.json("get", "member:leaves")["counters"])
        for again in ("type: counter", "type: number, merge: sum"):
            refused = self.apply("traits:\n", f"traits:\n  - {{name: gone, {again}}}\n")
            self.assertIn("its expired units would come back", refused.stdout + refused.stderr)
        self.assertEqual(self.apply("traits:\n", "traits:\n" + GONE).returncode, 0)
        self.assertEqual(self.has("leaves", "gone"), (0,))

    def test_lots_pay_a_debt_after_a_merge(self):
        for n in range(4):  # within a shard, and across two
            self.send(f"owes{n}", spend={"points": 300}, paid=True)
            self.send(f"tmall:owes{n}", counters={"points": 500}, ts=ago(20))
            self.send(f"owes{n} tmall:owes{n}")
            account = self.statement(f"owes{n}", "points")
            self.assertEqual((account["balance"], account["lots"]), (200, [{"last_day": day(9), "amount": 200}]))
        self.assertEqual(self.cluster.count("expiring(points, 15d) = 200"), 4)
        self.send("owes0", counters={"points": 100})
        self.assertEqual([lot["amount"] for lot in self.statement("owes0", "points")["lots"]], [200, 100])
        self.cluster.ctl("unlink", "member:owes1", "tmall:owes1", "--yes", *PATIENT)
        self.assertEqual(self.has("owes1", "points"), (-300,))
        self.assertEqual(self.statement("tmall:owes1", "points")["lots"], [{"last_day": day(9), "amount": 500}])

    def test_a_refund_that_leaves_a_debt_is_told(self):
        self.order("debtor", "A", amount=1100)
        self.redeem("debtor", "mug", "1")
        self.redeem("debtor", "mug", "2")
        self.assertEqual(self.order("debtor", "A", refund="R1", amount=100), [])
        self.assertEqual(self.order("debtor", "A", refund="R2", amount=400), ["debts"])
        void = self.line("debtor", event={"name": "order", "order_no": "A", "void": True})
        debts = json.loads(self.cluster.events([void], (*PATIENT, "--json")).stdout)["doubts"]["debts"]
        self.assertEqual((debts["points"], self.has("debtor", "points", "mug")), (600, (-1000, 2)))

    def test_a_refund_without_its_order_is_told(self):
        self.order("buyer", "S1", amount=1000)
        self.assertEqual(self.order("other", "S1", refund="R1", amount=100), ["unmatched"])
        refund = self.line("other", event={"name": "order", "order_no": "S1", "refund": "R2", "amount": 100})
        summary = json.loads(self.cluster.events([refund], (*PATIENT, "--json")).stdout)
        self.assertEqual(summary["doubts"], {"unmatched": {"rows": 1, "first": [{"line": 1}]}})
        self.assertEqual(self.has("buyer", "points"), (1000,))
        self.assertEqual(self.order("other", "S1", refund="R2", void=True), [])
        self.assertEqual((self.order("other", "S1", amount=500), self.has("other", "points")), ([], (400,)))

    def test_an_undated_backfill_displaces_no_current_identity(self):
        def current(member):
            return self.cluster.json("get", f"member:{member}")["current"]

        mapping = "columns: {m: id member, p: id phone, e: id email}\n"
        for n in range(3):
            self.send(f"app{n} phone:1390002000{n} email:new{n}@example.com", ts=ago(3))
        kept = current("app0")
        for old in ("13900020010", "13900020011"):  # the second finds the limit full
            self.table(f"m,p,e\napp0,{old},old@example.com\nnew,13900020012,\n", mapping, "--backfill")
            self.assertEqual(current("app0"), kept)
            self.assertIn("+86" + old, self.cluster.json("get", "member:app0")["identities"]["phone"])
        self.assertEqual(current("new")["phone"], "+8613900020012")
        self.table("m,p,e\napp1,13900020021,\n", mapping + "current: [phone]", "--backfill")
        self.table("m,p,e\napp2,13900020022,\n", mapping)
        self.assertEqual([current(m)["phone"] for m in ("app1", "app2")],
                         ["+8613900020021", "+8613900020022"])
        self.send("app0 phone:13900020030")
        self.assertEqual(current("app0")["phone"], "+8613900020030")

    def test_a_dated_link_beats_an_undated_one_in_any_order(self):
        numbers = itertools.count(13900021001)

        def listed(member, phone):
            return self.table(f"m,p\n{member},{phone}\n", "columns: {m: id member, p: id phone}", "--backfill")

        def current(member):
            return int(self.cluster.json("get", f"member:{member}")["current"]["phone"][3:])

        for n, order in enumerate(itertools.permutations(("list", 5, 2))):
            phones = {what: next(numbers) for what in order}
            for what, phone in phones.items():
                listed(f"any{n}", phone) if what == "list" else self.send(f"any{n} phone:{phone}", ts=ago(what))
            self.assertEqual(current(f"any{n}"), phones[2], order)
        old, app, second = itertools.islice(numbers, 3)
        self.cluster.events([{"ids": {"phone": str(old)}}, {"ids": {"tmall": "t", "phone": str(app)}, "ts": ago(9)}])
        listed("merged", old)
        self.send("merged tmall:t")
        self.assertEqual(current("merged"), app)
        dated = self.table(f"m,p,t\nmerged,{old},{day(-1)}\n", "columns: {m: id member, p: id phone, t: time}")
        self.assertEqual(current("merged"), old)
        self.undo(dated)
        self.assertEqual(current("merged"), app)
        listed("merged", second)  # the limit is full
        self.assertEqual(current("merged"), app)

    def test_an_undo_brings_an_undated_link_back_undated(self):
        for n in range(2):
            app, first, second, third, *newer = range(13900022000 + 10 * n, 13900022006 + 10 * n)
            self.send(f"refused{n} phone:{app}", ts=ago(9))
            filling = self.link(f"refused{n}", newer[0], days_ago=1)
            self.link(f"refused{n}", third)
            self.undo(filling)
            self.assert_phones(f"refused{n}", app, third)
            self.link(f"displaced{n}", first)
            self.link(f"displaced{n}", second)
            self.undo(self.link(f"displaced{n}", *newer[:1 + n], days_ago=1))
            self.assert_phones(f"displaced{n}", first, second)
        self.link("displaced1", second, days_ago=1)
        self.assert_phones("displaced1", second, first)

    def link(self, member, *phones, days_ago=None):
        """Imports the links, as an undated backfill without `days_ago`."""
        if days_ago is None:
            return self.table("m,p\n" + "".join(f"{member},{p}\n" for p in phones),
                              "columns: {m: id member, p: id phone}", "--backfill")
        return self.table("m,p,t\n" + "".join(f"{member},{p},{day(-days_ago)}\n" for p in phones),
                          "columns: {m: id member, p: id phone, t: time}")

    def assert_phones(self, member, current, other):
        person = self.cluster.json("get", f"member:{member}")
        self.assertEqual((person["current"]["phone"], set(person["identities"]["phone"])),
                         (f"+86{current}", {f"+86{current}", f"+86{other}"}))

    def test_an_undated_row_that_begins_with_its_phone_displaces_no_dated_one(self):
        for n in range(6):  # the two people of a merge may share a shard, or not
            old, new, listed = range(13900023000 + 10 * n, 13900023003 + 10 * n)
            self.send(f"strongest{n} phone:{old} tmall:strongest{n}", ts=ago(9))
            self.send(f"strongest{n} phone:{new}", ts=ago(5))
            self.table(f"p,t\n{listed},strongest{n}\n", "columns: {p: id phone, t: id tmall}", "--backfill")
            self.assert_phones(f"strongest{n}", new, old)

    def test_an_undo_leaves_a_link_dated_that_another_message_has_dated(self):
        old, new = 13900024000, 13900024001
        self.send(f"backed phone:{old}", ts=ago(9))
        self.link("backed", new)
        first, second = (self.link("backed", new, days_ago=n) for n in (3, 2))
        self.undo(first)
        self.assert_phones("backed", new, old)
        self.send(f"backed phone:{new}")
        self.undo(second)
        self.assert_phones("backed", new, old)

    def test_a_displaced_link_keeps_a_date_only_as_long_as_its_import(self):
        for is_undone in False, True:
            member = f"redated{is_undone}"
            app, listed, *newer = range(13900025000 + 10 * is_undone, 13900025004 + 10 * is_undone)
            self.send(f"{member} phone:{app}", ts=ago(9))
            self.link(member, listed)
            dating, filling = self.link(member, listed, days_ago=2), self.link(member, *newer, days_ago=1)
            if is_undone:
                self.undo(dating)
            self.undo(filling)
            self.assert_phones(member, *((app, listed) if is_undone else (listed, app)))

    def test_a_refused_link_keeps_its_date_when_a_list_repeats_it(self):
        old, late, *newer = range(13900026000, 13900026004)
        self.send(f"repeated phone:{old}", ts=ago(9))
        filling = self.link("repeated", *newer, days_ago=1)
        self.cluster.events([self.line(f"repeated phone:{late}", ts=ago(5))], deadline=(*PATIENT, "--no-undo"))
        self.link("repeated", late)
        self.undo(filling)
        self.assert_phones("repeated", late, old)

    def test_earning_again_leaves_later_changes(self):
        members = ("void", "lower", "same", "refunded", "later")
        text = "no,card,time,amount\n" + "".join(f"1,{m},{day(-5)} 10:00,6000\n" for m in members)
        mapping = "event: order\ncolumns: {no: field order_no, card: id member, time: time, amount: field amount}"
        self.table(text, mapping)
        between = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")
        self.order("void", "1", void=True)
        self.order("lower", "1", amount=600)
        self.order("refunded", "1", refund="R", amount=1000)
        rule = "      - {counter: growth, of: amount, rate: 1, from: 2020-01-01}\n"
        self.assertIn("--earn-again", self.apply("    earn:\n", "    earn:\n" + rule).stdout)
        summary = self.table(text, mapping, "--earn-again")
        self.assertEqual([row["line"] for row in summary["effects"]["orders"]["differs"]["first"]], [2, 3])
        self.order("later", "1", amount=700, updated=between)
        earned = [(0, 0), (600, 0), (6000, 6000), (5000, 5000), (700, 700)]
        self.assertEqual([self.has(m, "points", "growth") for m in members], earned)
        self.undo(summary)
        self.assertEqual(self.has("same", "points", "growth"), (6000, 0))
        for _ in range(2):
            self.table(text, mapping, "--earn-again")
            self.assertEqual([self.has(m, "points", "growth") for m in members], earned)
        both = self.cluster.ctl("import", "-", "--guess", "--earn-again", "--correct", data=text, check=False)
        self.assertIn("leave out --correct", both.stderr)


if __name__ == "__main__":
    unittest.main()
