"""Each member is in one column of a step, and an automation that is made again repeats no gift."""
import collections
import csv
import io
import json
import unittest

from automating import columns_of, message
from browser import Browser, add_account, needs_browser
from described import Described
from harness import KEY, PATIENT
from provider_mock import ProviderMock
from test_activity import zone_at_noon
from test_templates import COUPON_SMS, YES, SendingCluster

LAPTOP = (1280, 800)
GIVE, TELL = {"name": "give", "coupon": "off30"}, {"name": "tell", "send": "coupon_sms"}
IS_CUT_OFF = """
const picture = document.querySelector('.journey-picture');
return picture.scrollWidth > picture.clientWidth ||
    [...picture.querySelectorAll('.journey-card')].some((card) => card.offsetWidth < 150);
"""


class FiguresCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.mock = ProviderMock()
        cls.cluster = c = SendingCluster(cls.mock, zone_at_noon()[0])
        cls.addClassCleanup(c.stop)
        add_account(c, "boss", "admin")
        c.start()
        cls.api, cls.n_members = Described(c.gateway_ports[0], KEY), 0
        c.ctl("coupon", "define", "off30", "-", data="{title: 30元券, off: 30, valid: {days: 7}}")
        c.template("coupon_sms", COUPON_SMS)

    def setUp(self):
        self.mock.reset()

    @classmethod
    def join(cls, tag, n, **parts):
        numbers = range(cls.n_members, cls.n_members + n)
        cls.n_members += n
        cls.cluster.events([message(f"member:M{i}", f"phone:1390001{i:04}", tags=[tag], **(YES | parts))
                            for i in numbers])
        return [f"member:M{i}" for i in numbers]

    def put(self, name, query="", **definition):
        kind = "campaigns" if "audience" in definition else "automations"
        start = {"at": "now"} if "audience" in definition else {"from": "start"}
        return self.api.call("PUT", f"/v1/{kind}/{name}{query}", start | definition).body

    def wait(self, name, condition, kind="campaigns"):
        """Returns the columns that meet the condition."""
        columns = {}

        def holds():
            shown = self.api.get(f"/v1/{kind}/{name}")
            columns.update(columns_of(shown))
            return condition(shown)

        self.cluster.wait(holds, f"the figures of {name}")
        return columns

    def finish(self, name):
        return self.wait(name, lambda shown: shown["state"] == "ended")


class FiguresTest(FiguresCase):
    def test_the_control_group_is_no_missing_value(self):
        c = self.cluster
        self.join("control", 40)
        self.join("control", 20, consent={})
        definition = {"audience": "tag(control)", "control": 50, "steps": [GIVE, TELL]}
        foreseen, = self.put("control", "?dry_run=true", **definition)["messages"]
        self.put("control", **definition)
        self.assertEqual(self.finish("control")["tell"],
                         {"done": foreseen["people"], "control": foreseen["control"], "skipped": 20})
        self.assertEqual(self.api.get("/v1/campaigns/control")["steps"][1]["reasons"], {"no_consent": 20})

        rows = csv.DictReader(io.StringIO(
            c.ctl("export", "tag(control)", "--history", "campaign_step", "--format", "csv", "--raw").stdout))
        told = collections.Counter((r["outcome"], r["post"], r["reason"]) for r in rows if r["step"] == "tell")
        self.assertEqual(told, {("done", "sms", ""): foreseen["people"], ("control", "sms", ""): foreseen["control"],
                                ("skipped", "", "no_consent"): 20})

    def test_both_groups_lack_a_coupon_that_was_skipped(self):
        self.join("lacking", 40)
        self.put("lacking", audience="tag(lacking)", control=50, steps=[GIVE | {"if": "tag(none)"}, TELL])
        self.assertEqual(self.finish("lacking")["tell"], {"skipped": 40})

    def test_a_merged_member_counts_once(self):
        c, (anna, _) = self.cluster, self.join("merged", 2)
        c.send(["openid:second"], tags=["merged"])
        self.put("merged", audience="tag(merged)", steps=[GIVE, TELL])
        self.assertEqual(self.finish("merged")["tell"], {"done": 2, "skipped": 1})
        c.ctl("link", anna, "openid:second", "--yes", *PATIENT)
        self.assertEqual(self.wait("merged", lambda shown: shown["entered"] == 2)["tell"], {"done": 2})

    def test_an_automation_that_is_made_again_repeats_no_gift(self):
        c, members = self.cluster, self.join("again", 3)
        definition = {"when": "tag(again)", "once": "day", "rest": "300d",
                      "steps": [{"name": "gift", "add": {"points": 200}}]}

        def give(name, points, query=""):
            members.extend(self.join("again", 1))
            answer = self.put(name, query, **definition)
            self.wait(name, lambda shown: shown["entered"] and not shown["steps"][0]["waiting"], "automations")
            self.assertEqual(c.points(*members), points)
            c.automation("end" if name == "ended" else "drop", name)
            return answer

        give("first", [200] * 4)
        self.assertIn("get none twice", str(give("first", [200] * 5)))
        definition["steps"][0]["name"] = "present"
        self.assertEqual(give("ended", [200] * 6)["automations"], [{"name": "ended", "people": 5, "left_out": True}])
        told = c.ctl("automation", "define", "typed", "-", *PATIENT, data=json.dumps(definition | {"from": "start"}))
        self.assertIn("automation typed: 6 left out", told.stdout)
        give("typed", [200] * 7)
        give("wanted", [400] * 7 + [200], "?leave_out=false")
        definition["steps"][0]["add"]["points"] = 5
        give("other", [405] * 7 + [205, 5])

    def test_only_the_same_gift_leaves_members_out(self):
        c = self.cluster
        self.join("kinds", 3)
        c.ctl("coupon", "define", "off50", "-", data="{title: 50元券, off: 50, valid: {days: 7}}")
        c.template("plain", {"channel": "sms", "code": "1", "text": "生日快乐，拒收请回复R"})
        text = {"name": "tell", "send": "plain"}
        for terms in ({"once": "ever"}, {"once": "year", "rest": "300d"}, {"once": "month", "rest": "2h"}):
            def left_out(*steps):
                run = self.put("next", "?dry_run=true", when="tag(kinds)", steps=list(steps), **terms)
                return sum(one["people"] for one in run.get("automations", []))

            name = f"old_{terms['once']}"
            self.put(name, "?leave_out=false", when="tag(kinds)", steps=[GIVE, text], **terms)
            self.wait(name, lambda shown: shown["steps"][1]["done"] == 3, "automations")
            c.automation("drop", name)
            self.assertEqual([left_out(GIVE | {"name": "other"}), left_out(GIVE | {"coupon": "off50"}, text),
                              left_out(text)], [3, 0, 0], terms)

    def test_the_check_counts_who_has_had_a_message_and_follows_the_choice(self):
        c = self.cluster
        self.join("texted", 3)
        c.template("wish", {"channel": "sms", "code": "2", "text": "生日快乐，拒收请回复R"})
        text, gift = {"name": "tell", "send": "wish"}, {"name": "gift", "add": {"points": 70}}
        self.put("wishes", when="tag(texted)", once="year", steps=[text, gift])
        self.wait("wishes", lambda shown: shown["steps"][1]["done"] == 3, "automations")
        c.automation("drop", "wishes")
        self.join("texted", 1)
        c.wait(lambda: c.count("tag(texted)") == 4, "the newcomer arrives")

        def check(query, *steps, once="year"):
            run = self.put("again2", f"?dry_run=true{query}", when="tag(texted)", once=once, steps=list(steps))
            asks = "3 people have had a step of a dropped" in str(run["notes"])
            return run["begin"], run["points"], run["messages"][0]["people"], asks

        more = gift | {"add": {"points": 100}}
        self.assertEqual(check("", text), (4, 0, 4, True))
        self.assertEqual(check("", text, more, once="day"), (4, 400, 4, True))
        self.assertEqual(check("&leave_out=true", text, more), (1, 100, 1, True))
        self.assertEqual(check("", text, gift), (1, 70, 1, False))
        self.assertEqual(check("&leave_out=false", text, gift), (4, 280, 4, False))
        typed = {"when": "tag(texted)", "once": "year", "from": "start", "steps": [text, gift]}
        self.assertIn("4 match now, 1 would begin",
                      c.ctl("automation", "define", "again2", "-", "--dry-run", data=json.dumps(typed)).stdout)
        self.put("again2", "?leave_out=true", when="tag(texted)", once="year", steps=[text])
        columns = self.wait("again2", lambda shown: shown["steps"][0]["done"] and not shown["steps"][0]["waiting"],
                            "automations")
        self.assertEqual(columns["tell"], {"done": 1})
        c.automation("drop", "again2")

        self.put("offer", audience="tag(texted)", steps=[text])
        self.assertEqual(self.finish("offer")["tell"], {"done": 4})
        c.ctl("campaign", "drop", "offer")
        self.assertIn("4 of these people have had perhaps the same",
                      str(self.put("offer2", "?dry_run=true", audience="tag(texted)", steps=[text])["notes"]))

    def test_nobody_has_had_a_refused_message(self):
        self.join("refused", 8)
        self.cluster.template("refused", {"channel": "sms", "code": "3", "text": "新品上市，拒收请回复R"})
        definition = {"audience": "tag(refused)", "steps": [{"name": "tell", "send": "refused"}]}
        self.mock.answer("FailedOperation.Odd")
        self.put("refused", **definition)
        self.wait("refused", lambda shown: shown["state"] == "paused" and shown["steps"][0]["waiting"] == 8)
        self.assertIn("0 of these people have had it in the last 7 days, and 8 wait for it",
                      str(self.put("copy", "?dry_run=true", **definition)["notes"]))
        self.cluster.ctl("campaign", "end", "refused")
        self.assertEqual(self.put("copy", "?dry_run=true", **definition)["notes"], [])


@needs_browser
class ConsoleFiguresTest(FiguresCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.b = Browser(cls.cluster.url(), size=LAPTOP)
        cls.addClassCleanup(cls.b.close)
        cls.b.sign_in("boss")

    def tearDown(self):
        self.assertEqual(self.b.faults(), [])

    def card(self, name):
        return self.b.find(".journey-card", name).text

    def twice(self, button, method, path):
        with self.b.losing(method, path):
            self.b.click(button)
        self.b.click(button)
        self.b.wait(lambda: not self.b.peek("dialog"), "the dialog closes")

    def test_an_early_end_accounts_for_everybody(self):
        b = self.b
        self.join("early", 40)
        lanes = {way: {"share": 50, "steps": [GIVE | {"name": f"give{way}"}]} for way in "AB"}
        self.put("early", audience="tag(early)", control=50, steps=[
            {"name": "test", "variants": lanes}, TELL, {"name": "later", "wait": "3d", "tag": ["seen"]},
            {"name": "last", "tag": ["seen"]}])
        control = self.wait("early", lambda shown: shown["steps"][-2]["waiting"] == 40)["tell"]["control"]
        b.open("campaigns", "saved", "early")
        b.see("Under way\n40")
        self.assertIn(f"Skipped\n0\nControl group\n{control}", self.card("tell"))
        self.assertEqual(b.find("button", "End it").text, "End it")
        b.click("End it")
        self.twice("End it", "POST", "/end")
        b.see("Stopped by the end\n40", "Not reached\n40", "The early end stopped 40 members")
        for members_shown, expr in b.wait(lambda: b.selections(".journey"), "the figures lead to members"):
            self.assertEqual(self.cluster.count(expr), members_shown, expr)
        self.assertFalse(b.script(IS_CUT_OFF))
        self.assertRegex(self.cluster.ctl("campaign", "show", "early").stdout,
                         r"control +stopped +off_path +not_reached\n(.*\n)*later( +0){5} +40 +0 +0\n")

        in_control = self.cluster.ctl("list", "count(campaign_step where step = tell and outcome = control and "
                                              "campaign = early, 2d) = 1").stdout.split()
        b.open("person", in_control[0])
        b.wait(lambda: any("tell" in row.text and "Control group" in row.text
                           for row in b.driver.find_elements("css selector", ".person-step")),
               "her message is that of the control group")
        self.assertNotIn("has no value", b.text())
        b.open("campaigns", "saved", "early")
        b.click("Delete")
        self.twice("Delete", "DELETE", "/campaigns/early")

    def test_no_lane_is_cut_off(self):
        def fork(name, *inner):
            return {"name": name, "branch": "tag(x)", "then": [GIVE | {"name": f"{name}_yes"}], "else": list(inner)}

        lanes = {way: {"share": 25, "steps": [GIVE | {"name": f"give{way}"}]} for way in "ABCD"}
        self.put("wide", when="tag(none)", steps=[{"name": "test", "variants": lanes}, fork("a", fork("b", fork("c")))])
        self.b.open("automations", "saved", "wide")
        self.b.see("c_yes")
        for size in (LAPTOP, (1920, 1080), (375, 800), LAPTOP):
            self.b.resize(size)
            self.assertFalse(self.b.script(IS_CUT_OFF), size)

    def test_messages_without_an_answer_are_not_called_sent(self):
        self.join("lost", 1)
        self.mock.answer("drop")
        self.put("lost", audience="tag(lost)", steps=[GIVE, TELL])
        self.assertEqual(self.finish("lost")["tell"], {"unknown": 1})
        self.assertIn("sent 1, of them unknown 1", self.cluster.ctl("campaign", "results", "lost").stdout)
        self.b.open("campaigns", "saved", "lost")
        self.b.see("Perhaps sent")
        self.assertRegex(self.b.text(), r"Messages sent\s+0\s+Perhaps sent\s+1")

    def test_turns_survive_a_lost_answer(self):
        b, name = self.b, "Birthday_0106_4vq7u"
        self.join("turns", 1)
        self.put(name, title="Happy birthday!", when="tag(turns)", once="day",
                 steps=[{"name": "present", "add": {"points": 9}}])
        self.wait(name, lambda shown: shown["steps"][0]["done"], "automations")
        b.open("automations", "saved", name)
        b.see("Entered\n1")
        self.twice("Pause", "POST", "/pause")
        b.see("Paused")
        newcomer, = self.join("turns", 1)
        b.click("Refresh")
        b.see("Waiting to enter\n1")
        self.assertEqual([self.cluster.count(expr) for _, expr in b.wait(lambda: b.selections(".journey"), "drills")],
                         [1, 0])
        b.click("Resume")
        b.see("would enter the automation “Happy birthday!”")
        self.assertNotIn(name, b.text())
        b.click("Leave them out")
        self.twice("Resume now", "POST", "/resume")
        b.see("Running")
        b.click("End it")
        self.twice("End it", "POST", "/end")
        b.see("Ended “Happy birthday!”")
        self.assertEqual(self.cluster.points(newcomer), [0])

    def test_a_stale_turn_shows_what_has_changed(self):
        b, c = self.b, self.cluster

        def edit(points):
            self.put("stale", when="tag(none)", steps=[{"name": "present", "add": {"points": points}}])

        def see_change(points):
            b.see("Somebody else has changed this meanwhile")
            row, = b.find("dialog tbody").text.splitlines()
            self.assertRegex(row, f"present.*{points}")

        edit(11)
        c.automation("pause", "stale")
        b.open("automations", "saved", "stale")
        b.see("Paused", "Entered\n0")
        edit(22)
        b.click("Resume")
        see_change(22)
        self.assertEqual(self.api.get("/v1/automations/stale")["state"], "paused")
        b.click("Resume it all the same")
        b.see("Running")
        c.automation("pause", "stale")
        b.click("Refresh")
        b.see("Paused")
        with b.losing("POST", r"/resume\?version"):
            b.click("Resume")
        b.click("Resume now")
        b.see("Running")
        b.click("Delete")
        edit(33)
        b.click("Delete")
        see_change(33)
        b.click("Delete it all the same")
        b.see("Deleted “stale”")

    def test_a_template_is_set_up_again(self):
        b, members = self.b, self.join("anew", 2)

        def set_up(title, *notes, amount="200"):
            b.open("automations", "new")
            b.click("Edit as text")
            b.fill("Entry", "tag(anew)")
            b.fill("Name", title)
            b.choose("Members who match already", "enter at once")
            b.click("Points or tags")
            b.fill("Amount", amount)
            b.click("Check and start…")
            b.see("Begin at once", *notes)
            self.assertNotIn("another name", b.text())
            if amount != "200":
                self.assertIsNone(b.peek("button", "Start"))
                b.click("Keep these members out")
                b.see("Begin at once\n0")
            b.click("Start")
            b.see("Members by step")
            members.extend(self.join("anew", 1))
            self.cluster.wait(lambda: all(self.cluster.points(*members)), "the newcomer has her gift")
            self.assertEqual(self.cluster.points(*members), [200] * (len(members) - 1) + [int(amount)])
            b.click("Delete")
            self.twice("Delete", "DELETE", f"/automations/{title}")
            b.see("Start from a template")

        set_up("anew")
        set_up("anew", "nobody gets a step twice")
        set_up("renamed", "from a deleted or ended automation in this period: 4", "Begin at once\n0")
        set_up("raised", "perhaps the same: 5", "Begin at once\n5", amount="300")


if __name__ == "__main__":
    unittest.main()
