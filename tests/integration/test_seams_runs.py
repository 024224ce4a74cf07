"""Who enters an automation, and when: the brake, edits of segments, rests, late steps and outages.

A case that expects no step asks who is due, or waits for the record that bars it.
"""
import json
import pathlib
import unittest
from datetime import datetime, timedelta

from automating import GIFT, ORDER, SCHEMA, AutomatedCluster, TravellingCluster, message
from browser import ConsoleTest, add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest, faketime_library
from marks import unsanitized

CALL = {"name": "call", "post": "sms", "service": True}
EXPIRING = SCHEMA.replace("ledger: true", "ledger: true, expires: {months: 120}")


def members(prefix, n):
    return [f"member:{prefix}{i}" for i in range(n)]


def due(cluster, name):
    return cluster.count(f"exists(automation__{name})")


class EditTest(SharedClusterTest):
    @classmethod
    def setUpClass(cls):
        c = cls.cluster = AutomatedCluster(gateway_role="admin", gateway_options="console: true",
                                           sources={"test": (KEY, ALL_RIGHTS)})
        cls.addClassCleanup(c.stop)
        with pathlib.Path(c.file).open("a", encoding="utf-8") as file:
            file.write("\naccounts: ./accounts.yml\n")
        add_account(c, "an", "analyst")
        c.start()
        cls.api = Described(c.gateway_ports[0], KEY)

    def test_an_analyst_who_widens_an_audience_lets_nobody_in(self):
        """Case 07."""
        c = self.cluster
        c.send(members("wide", 20), traits={"city": "上海"})
        c.ctl("segment", "define", "vips", "tag(vip)", *PATIENT)
        c.define("vip", "segment(vips)", [GIFT, CALL], since="now")
        analyst = session_headers(c, "an")
        answer = c.http("PUT", "/v1/segments/vips", {"expr": "tag(vip) or city = 上海"}, None, analyst)
        self.assertEqual(json.loads(answer.body)["automations"], [{"name": "vip", "people": 20, "left_out": True}])
        self.assertEqual(c.http("PUT", "/v1/segments/vips", {"expr": "citi = a"}, None, analyst).status, 400)
        c.send(["member:later"], traits={"city": "上海"})
        c.outcome("member:later", "vip/call/ever")
        self.assertEqual((due(c, "vip"), c.count("segment(vips) and points > 0"), c.receiver.reached("vip/")),
                         (0, 1, ["member:later"]))

    def test_an_edit_of_a_trait_leaves_out_only_those_whom_it_lets_in(self):
        c, people = self.cluster, members("grown", 3)
        c.ctl("trait", "define", "big", "growth >= 3", *PATIENT)
        c.ctl("segment", "define", "bigs", "big", *PATIENT)
        for name, when in (("direct", "big"), ("nested", "segment(bigs)")):
            c.define(name, when, [GIFT])
            c.automation("pause", name)
        c.events([message(who, counters={"growth": 3 - i}) for i, who in enumerate(people)])
        self.assertEqual(self.api.call("PUT", "/v1/traits/big?dry_run=true", {"measure": "growth >= 1"}).body, {
            "dry_run": True,
            "automations": [{"name": n, "people": 2, "left_out": False} for n in ("direct", "nested")]})
        for text, flags, told in (("growth >= 2", ["--leave-out", "--dry-run"], "1 would be left out"),
                                  ("growth >= 2", ["--leave-out"], "1 left out"),
                                  ("growth >= 1", ["--let-in"], "1 will enter")):
            self.assertIn("add --leave-out", c.ctl("trait", "define", "big", text, *PATIENT, check=False).stderr)
            self.api.call("PUT", "/v1/traits/big", {"measure": text}, status=409)
            out = c.ctl("trait", "define", "big", text, *flags, *PATIENT)
            self.assertIn(f"automation nested: {told}\n", out.stdout)
        for name in ("direct", "nested"):
            self.assertEqual(self.api.post(f"/v1/automations/{name}/resume", None)["automations"][0]["people"], 2)
            c.wait_records(name, 3)
        self.assertEqual(c.points(*people), [200, 0, 200])
        self.api.call("POST", "/v1/automations/direct/resume?leave_out=true", status=409)
        for words in (("segment", "drop", "bigs", "--dry-run"), ("trait", "drop", "big", "--dry-run"),
                      ("automation", "pause", "direct", "--leave-out")):
            self.assertEqual(c.ctl(*words, check=False).returncode, 2)

    def test_define_names_the_risks_of_a_definition(self):
        steps = [GIFT, CALL, {"name": "mail", "post": "mail"}, {**CALL, "name": "asked", "consent": "marketing.sms"}]
        risky = {"when": "tag(risky) and anniversary(birth) = 0", "steps": steps}
        notes = self.cluster.ctl("automation", "define", "risky", "-", *PATIENT, data=json.dumps(risky)).stderr
        self.assertRegex(notes, "(?s)holds for one day.*outside any allowance")
        self.assertEqual(len(self.api.call("PUT", "/v1/automations/risky", risky).body["notes"]), 2)
        safe = {"when": "tag(risky)", "brake": "9/d", "steps": [GIFT, *steps[2:]]}
        self.assertNotIn("notes", self.api.call("PUT", "/v1/automations/risky", safe).body)

    def test_a_wider_when_demands_a_choice(self):
        c = self.cluster
        for city in ("甲", "乙"):
            c.send(members(city, 2), traits={"city": city})
        c.define("wider", "tag(wider)", [GIFT])

        def edit(when):
            return {"when": when, "from": "start", "steps": [GIFT]}

        def define(when, *flags):
            return c.ctl("automation", "define", "wider", "-", *flags, *PATIENT, data=json.dumps(edit(when)),
                         check=False)

        path = "/v1/automations/wider"
        self.assertRegex(define("city = 甲").stderr, "'wider' at once; add --leave-out to keep them out, or --let-in")
        self.api.call("PUT", path, edit("city = 甲"), status=409)
        self.assertEqual(self.api.call("PUT", f"{path}?dry_run=true", edit("city = 甲")).body["automations"],
                         [{"name": "wider", "people": 2, "left_out": False}])
        self.api.call("PUT", f"{path}?leave_out=true", edit("city = 甲") | {"once": "day"}, status=409)
        self.assertEqual(define("city = 甲", "--leave-out", "--let-in").returncode, 2)
        self.assertEqual((c.state("wider")["definition"]["when"], c.records("wider")), ("tag(wider)", 0))
        self.assertEqual(define("tag(wider) or city = 丙").returncode, 0)
        self.assertIn("automation wider: 2 left out", define("city = 甲", "--leave-out").stdout)
        self.api.call("PUT", f"{path}?leave_out=false", edit("city in (甲, 乙)"))
        c.wait_records("wider", 4)
        self.assertEqual(c.points(*members("甲", 2), *members("乙", 2)), [0, 0, 100, 100])

    def test_an_edit_that_is_too_large_to_count_demands_a_choice(self):
        def define(first, *flags):
            when = " or ".join(f"sum(order.amount, {first + n}d) > growth" for n in range(40))
            return self.cluster.ctl("automation", "define", "large", "-", *flags, *PATIENT, check=False,
                                    data=json.dumps({"when": f"tag(large) and ({when})", "steps": [GIFT]}))

        self.assertEqual(define(1).returncode, 0)
        self.assertRegex(define(100).stderr, "cannot be counted .*at most 64 .* add --let-in")
        self.assertEqual(define(100, "--let-in").returncode, 0)

    def test_check_warns_of_a_spent_budget(self):
        """Case 05."""
        c = self.cluster
        c.send(members("poor", 2), tags=["poor"])
        c.define("poor", "tag(poor)", [GIFT], budget={"points": 100})
        c.wait(lambda: c.state("poor")["state"] == "paused", "the budget pauses it")
        self.assertRegex(c.ctl("check", "--quick", *PATIENT, check=False).stdout, "automation_budget_spent: .*: poor\n")


class OutageTest(unittest.TestCase):
    def test_an_edit_lets_nobody_in_uncounted(self):
        c = AutomatedCluster(nodes=2, schema=SCHEMA + "levels: {by: growth, steps: {gold: 9}}\n")
        self.addCleanup(c.stop)
        c.start().send(members("m", 20), traits={"city": "甲"}, counters={"growth": 5})
        c.ctl("segment", "define", "vips", "tag(vip)", *PATIENT)
        c.define("vip", "segment(vips) or level = gold", [GIFT])
        c.kill("node-2")
        file, wider = pathlib.Path(c.file), json.dumps({"when": "city = 甲", "from": "start", "steps": [GIFT]})
        file.write_text(file.read_text("utf-8").replace("gold: 9", "gold: 5"), "utf-8")
        edits = ("segment", "define", "vips", "city = 甲"), ("automation", "define", "vip", "-")
        for words in *edits, ("schema", "apply", "--yes"):
            refused = c.ctl(*words, "--deadline", "3000", data=wider, check=False)
            self.assertEqual(refused.returncode, 1, words)
            self.assertRegex(refused.stderr, "cannot be counted .* add --let-in")
        c.restart("node-2")
        c.wait_serving()
        self.assertEqual((c.count("segment(vips) or level = gold"), c.state("vip")["definition"]["when"]),
                         (0, "segment(vips) or level = gold"))
        c.kill("node-2")
        self.assertIn("defined", c.ctl(*edits[0], "--let-in", "--deadline", "3000").stdout)
        c.restart("node-2")
        c.wait_records("vip", 20)


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class CalendarTest(unittest.TestCase):
    def setUp(self):
        """It is a Wednesday."""
        self.cluster = TravellingCluster(datetime(2026, 12, 30, 10), sources={"test": (KEY, ALL_RIGHTS)},
                                         schema=EXPIRING + "  view: {metrics: [count], keep_days: 30}\n")
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def ago(self, **span):
        return int((self.cluster.seconds() - timedelta(**span).total_seconds()) * 1000)

    def test_a_flood_meets_the_brake_and_a_new_definition(self):
        """Cases 05 and 127."""
        c = self.cluster
        c.define("flood", "tag(old)", [GIFT], brake="1000/d")
        c.send(members("old", 5000), tags=["old"])
        c.wait(lambda: c.state("flood")["state"] == "paused", "the brake pauses it")
        self.assertEqual(c.records("flood"), 1000)
        self.assertRegex(c.ctl("check", "--quick", *PATIENT, check=False).stdout, "automation_braked: .*: flood\n")
        self.assertEqual(c.automation("resume", "flood", "--leave-out")["automations"],
                         [{"name": "flood", "people": 4000, "left_out": True}])

        fresh = json.dumps({"when": "has(member)", "steps": [GIFT]})
        self.assertEqual(c.ctl("automation", "define", "fresh", "-", *PATIENT, data=fresh).stderr, "")
        c.send(["member:new"], tags=["old"])
        self.assertEqual([c.outcome("member:new", f"{name}/gift/ever") for name in ("flood", "fresh")], ["done"] * 2)
        self.assertEqual((c.total("points"), due(c, "flood"), due(c, "fresh")), (1002 * 100, 0, 0))

    def test_runs_around_new_year(self):
        """Cases 12, 102, 103 and 104."""
        for step in (self.begin, self.order, self.brake_on_two_days, self.outage, self.monday, self.resume):
            step(self.cluster)

    def begin(self, c):
        c.events([message("member:soon", traits={"birth": "1990-01-02"}, tags=["soon"]),
                  message("member:down", traits={"birth": "1990-01-01"}, tags=["down"]),
                  message("member:late", traits={"birth": "1990-12-31"}, tags=["late"]),
                  message("member:viewer", event={"name": "view"}, ts=self.ago(hours=2)),
                  message("member:lapsed", event=ORDER, ts=self.ago(days=90))])
        gift = {"name": "gift", "add": {"points": 200}, "last_day": "30d"}
        c.define("soon", "tag(soon) and anniversary(birth) <= 3", [gift], once="year", rest="300d")
        c.define("visit", "last(view) between 24h ago and 1h ago", [CALL], once="day", rest="24h")
        c.define("lapse", "last(order) <= 90d ago", [{**GIFT, "add": {"points": 300}}], once="year", rest="300d")
        c.define("late", "tag(late) and anniversary(birth) <= 1", [{**CALL, "wait": "1d", "skip_after": "3d"}])
        c.define("caught", "tag(down) and since_anniversary(birth) <= 2", [GIFT], once="day", rest="300d")
        c.define("exact", "tag(down) and anniversary(birth) = 0", [GIFT], once="year")
        c.define("lapsed", "last(order) = 92d ago", [GIFT])
        c.define("week", "tag(week)", [{**CALL, "wait": "2d", "days": ["mon", "tue", "wed", "thu", "fri"]}])
        for name in ("soon", "visit", "lapse", "late"):
            c.wait_records(name, 1)
        c.automation("pause", "late")
        self.assertEqual(c.json("points", "member:soon", *PATIENT)["counters"]["points"]["lots"],
                         [{"last_day": "2027-01-29", "amount": 200}])

    def order(self, c):
        c.send(["member:buyer"], event=ORDER, ts=self.ago(hours=3))
        c.define("thanks", "last(order) >= 3d ago", [GIFT], since="now", once="order")
        c.define("review", "last(order) >= 3d ago", [{"name": "ask", "wait": "2d", "tag": ["asked"]}], once="order")
        c.wait_records("review", 1)
        for hours in (2, 1):
            c.send(["member:buyer"], event=ORDER, ts=self.ago(hours=hours))
            c.wait_records("thanks", 4 - hours)
        self.assertEqual((c.points("member:buyer"), c.records("thanks")), ([200], 3))

    def brake_on_two_days(self, c):
        c.define("few", "tag(few)", [{**GIFT, "wait": "99d"}], brake="2/d")
        for day in (0, 1):
            if day:
                c.travel(datetime(2026, 12, 31, 1))
            c.send(members(f"few{day}", 3), tags=["few"])
            c.wait(lambda: c.state("few")["state"] == "paused", "the brake pauses it")
            self.assertEqual(c.records("few"), 3 * day + 2)
            self.assertIn("automation few: 1 will enter", c.ctl("automation", "resume", "few", *PATIENT).stdout)
            c.wait_records("few", 3 * day + 3)
        self.assertEqual((due(c, "visit"), c.records("visit")), (0, 1))
        c.send(["member:week"], tags=["week"])
        c.wait_records("week", 1)

    def outage(self, c):
        c.terminate("gateway-1")
        c.set_clock(datetime(2027, 1, 2, 12))
        c.wait(lambda: due(c, "caught") == 1, "the day begins")
        c.restart("gateway-1")
        c.wait_records("caught", 1)
        c.wait_records("review", 3)
        for name in ("exact", "lapsed"):
            self.assertIn("missed in the last 30 days: 1;", " ".join(c.automation("show", name)["notes"]))
        self.assertEqual([due(c, name) for name in ("soon", "lapse", "week")], [0, 0, 1])
        c.travel(datetime(2027, 1, 3, 12))
        self.assertEqual((due(c, "caught"), c.receiver.reached("week/")), (0, []))

    def monday(self, c):
        c.travel(datetime(2027, 1, 4, 12))
        self.assertEqual(c.outcome("member:week", "week/call/ever"), "done")
        c.wait_records("review", 5)  # each order gets its run, and the third has just begun
        self.assertEqual((due(c, "review"), c.records("review")), (0, 5))

    def resume(self, c):
        c.travel(datetime(2027, 1, 10, 12))
        self.assertEqual(Described(c.gateway_ports[0], KEY).post("/v1/automations/late/resume?dry_run=true", None),
                         {"dry_run": True, "overdue": [{"step": "call", "people": 1, "too_late": 1}]})
        self.assertIn("step call: 1 overdue; skip_after skips it for 1\n",
                      c.ctl("automation", "resume", "late", *PATIENT).stdout)
        self.assertEqual(c.outcome("member:late", "late/call/ever"), "skipped")
        self.assertEqual(c.receiver.reached(""), ["member:viewer", "member:week"])
        self.assertEqual(c.points("member:soon", "member:lapsed", "member:down"), [200, 300, 100])


class RunsConsoleTest(ConsoleTest):
    options = {"schema": EXPIRING}

    def test_the_welcome_takes_a_buyer_and_pages_ask_before_members_enter(self):
        c, b = self.cluster, self.browser("admin")
        b.open("automations", "new", "welcome")
        b.fill("Control group, in percent", "0")
        b.choose("A member enters", "once a calendar year")
        b.fill("Rest between runs", "300")
        b.click("gift")
        b.click("More options")
        b.click("Give the points their own end")
        b.click("remind")
        b.click("Only on certain days")
        b.click("Fri")
        b.click("Check and start…")
        b.click("Start")
        b.see("Running", "300 days", "1,000", "points end after 30 days", "Mon Tue Wed Thu, skipped if 3 days late")
        c.events([message("member:buyer", event=ORDER)])
        c.wait(lambda: c.count("points = 100 and tag(welcome_greet)") == 1, "the buyer is greeted")

        b.click("Pause")
        b.see("Paused")
        c.events([message(who, tags=["old"]) for who in members("old", 2)])
        b.click("Resume")
        b.see("“welcome” at once: 2")
        b.click("Leave them out")
        b.click("Resume now")
        b.see("Running")

        c.ctl("segment", "define", "vips", "tag(vip)", *PATIENT)
        c.ctl("automation", "define", "vip", "-", *PATIENT, data=json.dumps({"when": "segment(vips)", "steps": [GIFT]}))
        b.open("audiences", "new")
        b.fill("Condition", "tag(old)")
        b.click("Save")
        b.fill("Name", "vips\n")
        b.see("“vip” at once: 2")
        b.click("Leave them out")
        b.click("Replace")
        c.wait(lambda: c.count("segment(vips)") == 2, "the audience is saved")
        self.assertEqual(c.count("points = 0 and count(step where step = before, 7d) = 2"), 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
