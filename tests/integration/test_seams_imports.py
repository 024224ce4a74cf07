"""Imports beside automations and earning: opening balances and backfills."""
import json
import pathlib
import unittest
from datetime import timedelta

from automating import GIFT, AutomatedCluster, message, outcomes
from binlog import TEXT, Debezium, Table
from described import Described
from feeding import Feed, now
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster, SharedClusterTest
from kafka_broker import Broker, needs_kafka
from test_console_data import FileTest
from test_gateway_imports import TYPE, form
from undoing import lines

SCHEMA = """identities: [{name: member, limit: 1}, {name: openid, limit: 5}]
consents: {marketing: [sms]}
own_message_ids: [till]
traits: [{name: city, type: enum}, {name: points, type: counter, ledger: true}]
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, metrics: [count], keep_days: 3660,
          earn: [{counter: points, of: amount, rate: 1, from: 2020-01-01}]}
"""
BALANCES = "columns: {card: id member, points: balance points}\n"
MEMBERS = "columns: {card: id member, wx: id openid, city: trait city, points: balance points}\n"
ORDERS = "event: order\ncolumns: {card: id member, city: trait city, at: time, paid: field amount%s}\n"
KEYLESS = ORDERS % "" + "accept: {no_key: yes}\n"
SPENDS = ORDERS % ", no: field order_no, used: spend points"
LONG_AGO = f"{now().year - 2}-03-01 10:00"


def members(city, n, points=""):
    return "card,wx,city,points\n" + "".join(f"{city}{i},wx-{city}{i},{city},{points}\n" for i in range(n))


def table(cluster: Cluster, text, mapping, *options, **kw):
    path = pathlib.Path(cluster.folder, "map.yml")
    path.write_text(mapping, "utf-8")
    news = () if {"--backfill", "--preview"} & set(options) else ("--news",)
    return cluster.ctl("import", "-", "--map", str(path), *PATIENT, *news, *options, data=text, **kw)


def points(cluster, *cards):
    return [cluster.json("get", f"member:{card}", *PATIENT)["counters"].get("points", 0) for card in cards]


def welcome(cluster, when):
    cluster.ctl("automation", "define", "welcome", "-", *PATIENT, data=json.dumps({"when": when, "steps": [GIFT]}))


def await_count(cluster, expr, n):
    cluster.wait(lambda: cluster.count(expr) == n, f"{n} people have {expr}")


class BalancesTest(SharedClusterTest):
    """Each case has people of its own."""

    options = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "gateway_role": "writer",
               "sources": {"test": (KEY, ALL_RIGHTS), "blind": ("blind", "import")}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        welcome(cls.cluster, "has(openid)")

    def test_a_balance_adds_to_gifts_and_includes_earlier_orders_once(self):
        """Case 04."""
        c, order = self.cluster, {"name": "order", "order_no": "A1"}
        c.events([message("member:M1", "openid:M1"), message("member:M2", event={**order, "amount": 12}),
                  message("member:M4", event={**order, "amount": 30})])
        c.events([message("member:M4", event={**order, "void": True})])
        c.wait(lambda: points(c, "M1") == [100], "the gift")
        for before in (0, 4):
            summary = json.loads(table(c, "card,points\nM1,8000\nM2,5000\nM3,700\nM4,900\n", BALANCES, "--json").stdout)
            self.assertEqual(points(c, "M1", "M2", "M3", "M4"), [8100, 5000, 700, 900])
            self.assertEqual(summary.get("balances_opened_before", 0), before)

    def test_a_new_person_keeps_the_balance_beside_the_gift(self):
        """Case 126."""
        summary = json.loads(table(self.cluster, members("race", 2000, 8000), MEMBERS, "--json").stdout)
        self.assertEqual((summary["balances_opened"], summary["automations"]), (2000, ["welcome"]))
        await_count(self.cluster, "city = race and points = 8100", 2000)

    def test_a_source_with_its_own_ids_opens_no_second_balance(self):
        for source in ("till", "crm"):
            table(self.cluster, "card,points\nown,50\n", f"source: {source}\n{BALANCES}")
        self.assertEqual(points(self.cluster, "own"), [50])

    def test_a_busy_person_gets_one_balance(self):
        table(self.cluster, "card,points\nbusy,50\n", BALANCES)
        self.cluster.events([message("member:busy", counters={"points": 1}) for _ in range(4096)],
                            deadline=(*PATIENT, "--no-undo"))
        table(self.cluster, "card,points\nbusy,50\n", BALANCES)
        self.assertEqual(points(self.cluster, "busy"), [4146])

    def test_json_lines_name_the_automations_beside_their_one_line(self):
        self.assertEqual(self.cluster.events([message("member:line")]).stderr, "")
        out = self.cluster.events([message("member:line2"), message("member:line3")])
        self.assertEqual(out.stdout.count("\n"), 1)
        self.assertRegex(out.stderr, "automations: these rows are news.* welcome\n.*--backfill")

    def test_a_large_person_is_marked_and_only_a_huge_ones_order_is_refused(self):
        c = self.cluster
        orders = [message("member:large", event={"name": "order", "order_no": f"L{i:059}"}) for i in range(12000)]
        c.events(orders[2:1500])
        c.events([orders[0] | {"ids": {"member": "large", "openid": "large"}, "traits": {"city": "large"}}],
                 (*PATIENT, "--backfill"))
        self.assertEqual(c.count("city = large and count(step where step = before) = 1"), 1)
        c.events(orders[1500:])
        table(c, "card,wx,city,points\nlarge,large,huge,\n", MEMBERS, "--backfill")
        out = c.events([orders[1] | {"consent": {"marketing": False}}], (*PATIENT, "--backfill"), check=False)
        self.assertIn("import this row as news", out.stderr)
        person = c.json("get", "member:large")
        self.assertEqual((person["metrics"]["order"]["count"], person["traits"], person["consents"]["marketing.sms"]),
                         (11999, {"city": "huge"}, False))

    def test_the_opt_out_of_a_refused_row_is_history_too(self):
        text = "wx,sms,points\nrefused,no,many\n"
        mapping = "columns: {wx: id openid, sms: consent marketing, points: add points}\nkey: [wx]\n"
        self.assertIn("rejected 1", table(self.cluster, text, mapping, "--backfill", check=False).stdout)
        steps = self.cluster.json("history", "openid:refused", "--event", "step", "--all", *PATIENT)
        self.assertEqual(outcomes(steps), [("welcome/before/ever", "skipped")])

    def test_an_upload_of_old_members(self):
        def post(path, key="blind", **fields):
            body = form(file=members("http", 2, 70), mapping=MEMBERS, **fields)
            return Described(self.cluster.gateway_ports[0], key).post(path, body, headers=TYPE)

        self.cluster.events([message("member:http0", counters={"points": 5},
                                     ts=f"{now() + timedelta(hours=1):%FT%T}")])
        self.assertEqual([post("/v1/imports/preview", key)["automations"] for key in (KEY, "blind")], [["welcome"], []])
        answer = post("/v1/imports", backfill="true")
        self.assertNotIn("effects", answer[-1]["summary"])
        self.assertEqual(points(self.cluster, "http0", "http1"), [75, 70])
        self.assertEqual(self.cluster.count("city = http and count(step where step = before) = 1"), 2)


class BackfillTest(unittest.TestCase):
    """Each case has a city and an automation of its own."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = AutomatedCluster().start()
        cls.addClassCleanup(cls.cluster.stop)

    def assert_left_out(self, city, n):
        marked = "count(step where step = before) = 1 and count(step) = 1"
        self.assertEqual(self.cluster.count(f"city = {city} and {marked} and points = 0"), n)

    def test_old_members_get_no_gift_and_no_post_also_after_a_pause(self):
        """Case 05."""
        c = self.cluster
        c.define("welcome", "has(openid)", [GIFT, {"name": "greet", "post": "sms", "service": True}], "now")
        self.assertRegex(table(c, members("old", 1), MEMBERS, "--preview").stdout,
                         "# automations: these rows are news.* welcome\n#.*--backfill")
        out = table(c, members("old", 250), MEMBERS, "--backfill").stdout
        self.assertRegex(out, "automations: these rows are history.* welcome\n")
        c.automation("pause", "welcome")
        table(c, members("old", 500), MEMBERS, "--backfill", "--group")
        table(c, members("new", 1), MEMBERS)
        c.automation("resume", "welcome")
        self.assertEqual(c.outcome("member:new0", "welcome/greet/ever"), "done")
        self.assert_left_out("old", 500)
        self.assertEqual(c.steps("member:old499"), {"welcome/before/ever": "skipped"})
        self.assertEqual((c.receiver.reached("welcome"), c.points("member:new0")), (["member:new0"], [100]))

    def test_old_orders_bring_no_gift_and_their_undo_takes_the_mark_back(self):
        """Case 100."""
        c, order = self.cluster, {"name": "order", "amount": 9}
        c.define("first", "city = shop and count(order, ever) >= 1", [GIFT], "now")
        c.send(["member:s1", "member:s2"], traits={"city": "shop"})
        old = table(c, f"card,city,at,paid\ns1,shop,{LONG_AGO},100\n", KEYLESS, "--backfill", "--json").stdout
        event = {"message_id": "old", "one_id": c.json("get", "member:s2")["one_id"], "event": order}
        self.assertIn(" first", c.ctl("import", "-", "--backfill", *PATIENT, data=lines([event])).stdout)
        self.assert_left_out("shop", 2)
        c.ctl("import", "undo", str(json.loads(old)["import"]["id"]), "--yes", *PATIENT)
        self.assertEqual(c.steps("member:s1"), {})
        table(c, "card,city,at,paid\n" + "".join(f"s{i},shop,{now():%F %T},5\n" for i in (1, 2, 3)), KEYLESS)
        await_count(c, "city = shop and points = 100", 2)
        self.assertEqual(c.points("member:s1", "member:s2", "member:s3"), [100, 0, 100])

    def test_old_orders_use_up_no_run_no_rest_and_no_brake(self):
        c, head = self.cluster, "card,city,at,paid\n"
        c.define("each", "city = till", [GIFT], "now", once="order", rest="30d", brake="3/d")
        rows = "".join(f"t{i},till,{now() - timedelta(days):%F %T},5\n" for days in (9, 2, 5) for i in range(10))
        table(c, head + rows, KEYLESS, "--backfill")
        table(c, f"{head}t0,till,{now():%F %T},5\n", KEYLESS)
        await_count(c, "city = till and points = 100", 1)
        self.assertEqual(c.count("city = till and count(step) >= 1 and count(step where step != before) = 0"), 9)
        self.assertEqual((c.points("member:t0"), c.state("each")["state"]), ([100], "running"))


@needs_kafka
class SnapshotTest(SharedClusterTest):
    options = BalancesTest.options

    def test_only_the_rows_of_a_snapshot_are_history(self):
        c, broker, db, rows = self.cluster, Broker(), Debezium(), Table("members", {"card": TEXT, "points": "bigint"})
        self.addCleanup(broker.close)
        c.events([message("member:known", ts=LONG_AGO, event={"name": "order", "order_no": "K", "amount": 5})])
        welcome(c, "has(member)")
        feed = Feed(c, broker, "crm", "debezium", {"members": BALANCES}).start()
        self.addCleanup(feed.stop)
        feed.send(db.snapshot(rows, now(), {"card": "old", "points": 70}, {"card": "known", "points": 70})
                  + db.insert(rows, now(), {"card": "new", "points": 1}))
        feed.settle()
        await_count(c, "points = 101", 1)
        self.assertEqual(points(c, "old", "known"), [70, 70])
        self.assertEqual(c.count("count(step where step = before) = 1"), 2)


class PageTest(FileTest):
    options = {"schema": SCHEMA}

    def test_old_members_come_and_go_beside_the_welcome_and_lose_no_point(self):
        c = self.cluster
        welcome(c, "has(member)")
        c.events([message("member:m1")])
        await_count(c, "points = 100", 1)
        browser = self.browser("admin")
        browser.open("data")
        self.give(browser, "old.csv", "会员号,积分\nm1,8000\nm2,700\n".encode())
        browser.see("These rows may start automations. Automations: welcome.", "Answer the questions first.")
        browser.choose("History or news?", "History: old members or old orders")
        browser.see("When were the balances exported?", "Answer the questions first.")
        browser.date_balances()
        browser.see("no gift, no message")
        browser.click("Start the import")
        browser.see("The import is complete", "no gift, no message")
        self.assertEqual(points(c, "m1", "m2"), [8100, 700])
        self.assertEqual(c.count("count(step where step = before) = 1"), 1)

        browser.click("Undo this import…")
        self.assertIn("who were left out\n1\nPoints\n8,700", browser.find("section", "Taken away").text)
        browser.click("Undo the import")
        browser.see("The import is undone")
        self.assertEqual((points(c, "m1"), c.count("true")), ([100], 1))
