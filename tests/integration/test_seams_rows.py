"""Opt-outs in rows that do not come in, doubtful results, and dry runs on routes that have none."""
import datetime
import json
import pathlib
import time
import unittest

from described import Described
from feeding import Feed
from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest
from kafka_broker import Broker, needs_kafka
from test_gateway_imports import TYPE, form

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: order, limit: 100}
  - {name: phone, limit: 3, normalize: phone}
traits: [{name: guide, type: enum}, {name: city, type: enum}, {name: points, type: counter}]
consents: {marketing: [email, sms]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
SOURCES = {"test": (KEY, f"{ALL_RIGHTS}, status"), "till": ("till", "write, import"),
           "narrow": ("narrow", ALL_RIGHTS, None, "mask: [phone]")}
OPTIONS = {"nodes": 1, "shards": 2, "schema": SCHEMA, "gateways": 1, "sources": SOURCES}
DAY = str(datetime.date.today() - datetime.timedelta(9))
HEAD = "no,m,p,t,s,sum,sms\n"
ORDERS = """event: order
columns: {no: field order_no, m: id member, p: id phone, t: time, s: void, sum: field amount,
          sms: consent marketing.sms}
values: {s: {已完成: stands, 待付款: unpaid, test: leave_out}}
"""
LIST = "source: crm\ncolumns: {m: id member, sms: consent marketing.sms}"
GUIDES = "source: crm\ncolumns: {m: id member, g: trait guide, c: trait city}"


def doubts_of(summary):
    return {kind: [row["line"] for row in rows["first"]] for kind, rows in summary.get("doubts", {}).items()}


def order(member, amount, ts=f"{DAY}T10:00:00", **more):
    return {"ids": {"member": member}, "ts": ts, "event": {"name": "order", "order_no": "A", "amount": amount, **more}}


class RowsCase(SharedClusterTest):
    """Each case has people of its own."""

    options = OPTIONS

    def run_import(self, text, mapping, *options):
        file, map_file = (pathlib.Path(self.cluster.folder, name) for name in ("rows.txt", "rows.yml"))
        file.write_text(text, "utf-8")
        map_file.write_text(mapping, "utf-8")
        return self.cluster.ctl("import", str(file), "--map", str(map_file), *options, *PATIENT, check=False)

    def load(self, text, mapping, *options):
        out = self.run_import(text, mapping, "--json", *options)
        self.assertTrue(out.stdout, out.stderr)
        return json.loads(out.stdout)

    def upload(self, text, mapping, key=KEY):
        api = Described(self.cluster.gateway_ports[0], KEY)
        return api.post("/v1/imports", form(file=text, mapping=mapping), headers=TYPE, key=key)[-1]["summary"]

    def post(self, event, key=KEY):
        answer = Described(self.cluster.gateway_ports[0], KEY).post("/v1/events", json.dumps(event).encode(), key=key)
        self.assertEqual(answer["refusals"], [])
        return [doubt["code"] for doubt in answer.get("doubts", [])]

    def subscribe(self, city, people):
        self.cluster.events([{"ids": ids, "traits": {"city": city}, "consent": {"marketing": True}} for ids in people])

    def reached(self, city):
        return self.cluster.count(f"city = {city} and consent(marketing.sms)")

    def say_yes_again(self, member, city):
        def holds():
            now = time.time_ns() // 10**6
            self.post({"message_id": f"yes-{now}", "ids": {"member": member}, "source": "web",
                       "traits": {"city": city}, "consent": {"marketing.sms": {"given": True, "at": str(now)}}})
            return self.reached(city) == 1

        self.cluster.wait(holds, "the yes is later than the no")

    def exists(self, key):
        return self.cluster.ctl("get", key, *PATIENT, check=False).returncode == 0

    def wait_warning(self, name, source):
        self.cluster.wait(lambda: any(w["warning"] == name and source in w["text"].split(": ")[-1]
                                      for w in self.cluster.json("check", "--quick", check=False)["warnings"]), name)
        self.cluster.wait(lambda: name in self.cluster.http("GET", "/v1/check").body.decode(), f"the gateway's {name}")


class RowsTest(RowsCase):
    def test_ten_opt_outs_give_ten(self):
        for n, send in enumerate((self.load, self.upload, lambda *file: self.load(*file, "--group"))):
            m, phone = f"ten{n}", f"139001800{n}"
            self.subscribe(m, [{"member": f"{m}-{i}", "phone": f"{phone}{i}"} for i in range(10)])
            summary = send(HEAD + f"""A0,{m}-0,,{DAY},已完成,much,no
A1,{m}-1,,{DAY},已完成,10,no
A2,{m}-2,,{DAY},待付款,10,no
A3,{m}-3,,{DAY},test,10,no
A4,{m}-4,,someday,已完成,10,no
A5,{m}-5,,1990-01-01,已完成,10,no
A6,{m}-6,1.39E+10,{DAY},已完成,10,no
A7,,{phone}7,{DAY},待付款,10,no
A8,{m}-new,{phone}8,{DAY},待付款,10,no
A9,{m}-9,,{DAY},已完成,10,no
A9,short
A9,{m}-9,,{DAY},已完成,,no
B1,,139****0000,{DAY},待付款,10,no
B2,{m}-yes,,{DAY},待付款,10,yes
""", ORDERS + "accept: {lost_opt_out sms: yes, refused_rows: yes}")
            self.assertEqual(self.reached(m), 0)
            self.assertEqual([summary[key] for key in ("accepted", "rejected", "opt_outs")], [1, 6, 8])
            self.assertEqual(doubts_of(summary), {})
            self.assertFalse(self.exists(f"member:{m}-new") or self.exists(f"member:{m}-yes"))
        self.cluster.ctl("import", "undo", summary["import"]["id"], "--opt-outs", "remove", "--yes", *PATIENT)
        self.assertEqual(self.reached(m), 10)

    def test_a_no_waits_for_its_person_and_counts_once(self):
        text, mapping = f"{HEAD}W1,,13900190001,{DAY},待付款,10,no\n", ORDERS.replace("field order_no", "id order")
        self.assertIn("opt-outs: 1 taken", self.run_import(text, mapping).stdout)
        self.subscribe("waits", [{"member": "waits", "phone": "13900190001"}])
        self.assertEqual(self.reached("waits"), 0)
        self.say_yes_again("waits", "waits")
        self.load(text, mapping)
        self.assertEqual(self.reached("waits"), 1)

    def test_a_no_brings_no_erased_person_back(self):
        self.subscribe("gone", [{"member": "gone"}])
        self.cluster.ctl("erase", "member:gone", "--yes", *PATIENT)
        summary = self.load(f"{HEAD}G1,gone,,{DAY},待付款,10,no\n", ORDERS)
        self.assertEqual((summary["rejected"], doubts_of(summary), self.exists("member:gone")), (0, {}, False))

    def test_a_repeated_no_ends_no_later_yes(self):
        self.subscribe("again", [{"member": "again"}])
        text = "m,sms\nnever,no\nagain,no\n"
        self.assertEqual((doubts_of(self.load(text, LIST)), self.reached("again")), ({}, 0))
        self.say_yes_again("again", "again")
        self.assertEqual((doubts_of(self.upload(text, LIST)), self.reached("again")), ({}, 1))

    def test_a_list_takes_no_handover_back(self):
        self.load("m,g,c\nh1,old,a\nh2,old,a\nh3,other,a\nh4,old,a\n", GUIDES)
        self.cluster.ctl("update", "guide = old", "--set", "guide=heir", "--job", "handover", *PATIENT)
        self.cluster.events([{"ids": {"phone": "13900190002"}}, {"ids": {"member": "h1", "phone": "13900190002"}}])
        self.assertEqual(doubts_of(self.load("m,g,c\nh1,old,b\nh2,third,b\nh3,third,b\n", GUIDES)), {})
        self.assertEqual(doubts_of(self.upload("m,g,c\nh4,old,b\n", GUIDES, key="till")), {})
        self.assertEqual([self.cluster.json("get", f"member:h{n}")["traits"] for n in (1, 2, 3, 4)],
                         [{"guide": guide, "city": "b"} for guide in ("heir", "third", "third", "heir")])

    def refusal(self, event):
        """Empty if the event is accepted."""
        out = self.cluster.events([event], check=False)
        return out.stderr if out.returncode else ""

    def amount(self, member):
        return self.cluster.json("history", f"member:{member}")["items"][0]["fields"]["amount"]

    def test_an_order_that_changes_back_is_refused_but_a_retry_is_not(self):
        first, second, third = ({**order("back", n, order_no="K"), "message_id": f"try{i}"}
                                for i, n in enumerate((100, 80, 100)))
        self.assertEqual([self.refusal(event) for event in (first, second, second, first)], [""] * 4)
        self.assertRegex(self.refusal(third), "earlier version.*--as-of.*'updated'")
        self.assertEqual(self.amount("back"), 80)
        soon = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
        dated = order("back", 100, order_no="K", updated=soon.isoformat(timespec="seconds"))
        self.assertEqual(self.refusal(dated), "")
        self.assertEqual(self.amount("back"), 100)

    def test_an_unchanged_export_leaves_the_change_of_another_source(self):
        text = HEAD + f"A,nightly,,{DAY} 10:00:00,已完成,100,\n"
        self.load(text, ORDERS)
        self.post({**order("nightly", 80), "source": "app"})
        self.assertEqual((self.load(text, ORDERS)["duplicates"], self.amount("nightly")), (1, 80))

    def test_one_number_in_two_shops_or_days_needs_a_correction(self):
        self.post(order("shops", 1, shop="a"))
        self.post(order("shops", 2, f"{DAY}T15:00:00"))
        for other in (order("shops", 3, shop="b"), order("shops", 4, str(datetime.date.today()))):
            self.assertIn("[shop, order_no]", self.refusal(other))
        self.assertEqual(self.amount("shops"), 2)
        self.assertEqual((self.refusal(order("shops", 3, shop="b", corrects=True)), self.amount("shops")), ("", 3))

    def test_another_shop_may_refund_an_order_but_not_void_it(self):
        self.post(order("voided", 300, shop="a"))
        self.assertIn("is from another shop", self.refusal(order("voided", 0, shop="b", void=True)))
        self.post(order("voided", 50, shop="b", refund="R"))
        self.assertEqual(self.amount("voided"), 250)
        self.post(order("voided", 0, shop="b", void=True, corrects=True))
        self.assertEqual(self.cluster.json("history", "member:voided")["items"][0]["state"], "void")

    def test_a_confirmation_page_that_is_loaded_again_is_no_other_order(self):
        for at in (f"{DAY}T10:00:00", str(datetime.date.today())):
            self.assertEqual(self.refusal(order("page", 5, at, original=True)), "")

    def test_rows_without_a_key_stop_until_the_mapping_answers(self):
        mapping = pathlib.Path(self.cluster.folder, "keyless.yml")
        mapping.write_text("columns: {m: id member, n: add points, s: skip}\n", "utf-8")
        out = self.cluster.ctl("import", "-", "--map", str(mapping), "--json", data="m,n,s\nk1,5,a\n", check=False)
        self.assertEqual((out.returncode, '"no_key"' in out.stdout, self.exists("member:k1")), (1, True, False))
        for member, answer, counted in (("k1", "accept: {no_key: yes}", [1, 1]), ("k2", "key: [m, n]", [1, 0])):
            self.assertEqual([send(f"m,n,s\n{member},5,{note}\n", mapping.read_text("utf-8") + answer)["accepted"]
                              for send, note in ((self.load, "a"), (self.upload, "b"))], counted)

    def test_check_warns_of_a_wrong_key(self):
        self.assertEqual(self.cluster.http("POST", "/sa?token=wrong", b"data=e30", key=None).status, 403)
        self.wait_warning("requests_refused", "(unknown)")

    def test_a_dry_run_records_nothing(self):
        body, http = json.dumps(order("dry", 5)).encode(), self.cluster.http
        for query in ("dry_run=true", "preview=true", "dryRun=1", "preview", "dry_run=false&dry_run=true"):
            self.assertEqual(http("POST", f"/v1/events?{query}", body).status, 400, query)
        self.assertEqual(http("POST", "/v1/events", body, headers={"Dry-Run": "true"}).status, 400)
        self.assertFalse(self.exists("member:dry"))
        self.assertEqual(http("POST", "/v1/events?dry_run=false&trace=7", body).status, 200)
        self.assertTrue(self.exists("member:dry"))
        for route in ("POST /v1/track", "POST /v1/batch", "GET /sa.gif", "POST /debug", "POST /v1/imports",
                      "POST /v1/segments/tag", "PUT /v1/segments/a", "DELETE /v1/segments/a", "PUT /v1/traits/a"):
            answer = http(*f"{route}?preview=true".split())
            self.assertEqual(answer.status, 400, route)
            self.assertRegex(answer.body.decode(), "no such dry run|unknown parameter", route)


class LivePointsTest(RowsCase):
    """The doubts about points reach senders that ask for no effect."""

    MORNING = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=2)
    TEA = [{"sku": "tea", "qty": 2, "amount": 200}]
    options = {**OPTIONS, "timezone": "UTC", "schema": """identities: [{name: member, limit: 1}]
traits: [{name: points, type: counter, min: 0}, {name: growth, type: counter}, {name: stars, type: counter}]
levels: {by: growth, steps: {silver: 100}}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count]
    keep_days: 400
    earn:
      - {counter: growth, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, of: amount, rate: 1, from: 2020-01-01, level: [silver]}
      - {counter: stars, of: amount, rate: 1, from: %s}
""" % MORNING.date()}

    def pay(self, member):
        self.post({"message_id": "gift", "ids": {"member": member}, "counters": {"points": 1000}})
        self.assertEqual(self.post({**order(member, 200, lines=self.TEA), "spend": {"points": 1000}}), [])

    def test_refunds_and_debts(self):
        self.pay("part")
        self.assertEqual(self.post(order("part", 190, refund="R", lines=[{"sku": "milk"}])), ["unmatched"])
        self.assertEqual(self.post({**order("part", 1, order_no="B"), "spend": {"points": 999}, "paid": True}),
                         ["debts"])

    def test_changes_that_say_what_they_mean_are_not_doubted(self):
        self.pay("sure")
        for event in (order("sure", 190),
                      {**order("sure", 180, lines=self.TEA), "spend": {"points": 800}},
                      {**order("sure", 20, refund="R"), "spend": {"points": 0}},
                      {**order("sure", 0, lines=self.TEA), "spend": {"points": 0}}, order("sure", 0, void=True)):
            self.assertEqual([self.post(event), self.post(event)], [[], []], event)

    def test_a_late_order_earns_at_the_level_of_its_time(self):
        doubts = [self.post(order("late", 100, f"{DAY}T{at}:00:00", order_no=str(at))) for at in (12, 18, 16, 14, 10)]
        self.assertEqual((doubts, self.cluster.json("get", "member:late")["counters"]["points"]), ([[]] * 5, 400))


@needs_kafka
class FeedTest(RowsCase):
    def test_a_feed_keeps_opt_outs_and_refuses_one_that_names_nobody(self):
        broker = Broker()
        self.addCleanup(broker.close)
        feed = Feed(self.cluster, broker, "orders", "rows", {"orders": ORDERS}, rejects=True)
        self.subscribe("fed", [{"member": f"f{i}"} for i in range(4)])
        rows = (("f0", "已完成", 1), ("f1", "待付款", 1), ("", "test", 1), ("f2", "test", 1), ("f3", "已完成", "much"),
                ("139****0000", "test", 1))
        feed.send([json.dumps({"no": "A", "p" if "*" in m else "m": m, "t": DAY, "s": s, "sum": n, "sms": "no"})
                   for m, s, n in rows])
        feed.start().settle()
        self.addCleanup(feed.stop)
        self.cluster.wait(lambda: self.reached("fed") == 0, "all have opted out")
        self.assertEqual({r["offset"]: "has an opt-out" in r["reason"] for r in feed.refused()}, {4: False, 5: True})


if __name__ == "__main__":
    unittest.main()
