"""A campaign's account, schema, people and shards change while it waits (docs/internals/campaigns.md)."""
import json
import pathlib
import unittest
from datetime import datetime, timedelta

from automating import GIFT, SCHEMA, message
from browser import add_account, session_headers
from harness import PATIENT
from marks import heavy, long_form, optimised, unsanitized
from test_automation_messages import SEND, YES, reached
from test_campaigns import LATER, AllDayMock, CalendarCluster, SendingCluster
from test_directory import catch_up

MARK = {"name": "mark", "tag": ["marked"]}
NOTES = "  note: {key: serial, history_days: 30, keep_days: 30, metrics: [count], fields: {serial: text},\n" \
        "         lines: {words: text}}\n"


def warnings_of(c):
    """Those about campaigns. The gateway must come to the same."""
    def of(answer):
        return {w["warning"]: w["text"] for w in answer["warnings"] if w["warning"].startswith("campaign")}

    found = of(c.json("check", "--quick", *PATIENT, check=False))
    c.wait(lambda: of(c.http("GET", "/v1/check").json) == found, f"the gateway warns of {found}")
    return found


class ClockCase(unittest.TestCase):
    def setUp(self):
        self.now = datetime(2027, 3, 1, 12)
        c = self.cluster = CalendarCluster(self.now, gateway_options="console: true", schema=SCHEMA + NOTES)
        self.addCleanup(c.stop)
        self.edit_file("\ntimezone:", "\naccounts: ./accounts.yml\ntimezone:")

    def edit_file(self, old, new):
        file = pathlib.Path(self.cluster.file)
        file.write_text(file.read_text().replace(old, new))

    def start(self):
        self.cluster.start().send(["member:a", "member:b"], traits={"city": "杭州"})
        return self.cluster

    def in_an_hour(self):
        return (self.now + timedelta(hours=1)).isoformat(timespec="minutes")

    def travel(self, **span):
        self.now += timedelta(**span)
        self.cluster.travel(self.now + timedelta(seconds=3))

    def listed(self, name, **caller):
        return next(c for c in self.cluster.http("GET", "/v1/campaigns", **caller).json["campaigns"]
                    if c["name"] == name)

    def pass_last_window(self, name):
        self.travel(days=38)
        self.cluster.wait(lambda: self.listed(name).get("figures", {}).get("as_of", "") >= str(self.now.date()),
                          "the figures are final")


@unsanitized
class ChangeTest(ClockCase):
    def test_it_starts_only_while_its_account_may_run_it(self):
        c = self.cluster
        for name in ("stays", "filed", "demoted", "relieved"):
            add_account(c, name, "marketer")
        add_account(c, "poor", "marketer", "--monthly", "points=1000")
        self.start().ctl("directory", "secret")
        add_account(c, "listed", "marketer", "--in-cluster")
        catch_up(c)
        for name in ("stays", "filed", "demoted", "relieved", "listed", "poor"):
            c.launch(name, "true", [GIFT if name == "poor" else MARK], self.in_an_hour(), session_headers(c, name))
        c.terminate("gateway-1")
        for words in (("remove", "filed"), ("remove", "relieved"), ("remove", "listed", "--in-cluster"),
                      ("set", "demoted", "--role", "analyst"), ("set", "poor", "--monthly", "")):
            c.ctl("account", *words)
        c.ctl("campaign", "resume", "relieved", *PATIENT)
        c.start_gateway(1)
        c.wait_gateway(1)
        self.travel(hours=1)
        for name in ("stays", "relieved"):
            c.wait_state(name, "ended")
        for name in ("filed", "demoted", "listed"):
            self.assertIn(f"its account is gone, or may no longer run campaigns ('{name}')",
                          c.wait_state(name, "paused")["reason"])
        self.assertIn("needs 200 of 'points', and 0 are left", c.wait_state("poor", "paused")["reason"])
        self.assertEqual(c.total("count(campaign_step where step = entry)"), 4)
        self.assertRegex(warnings_of(c)["campaign_paused"], ": poor, listed, demoted, filed$")

        # A gateway without the file cannot tell who is in it, but it knows the directory.
        c.ctl("campaign", "resume", "filed", *PATIENT)
        c.wait_state("filed", "ended")
        add_account(c, "listed", "marketer", "--in-cluster")
        catch_up(c)
        for name in ("stays", "listed"):
            c.launch(f"{name}2", "true", [MARK], self.in_an_hour(), session_headers(c, name))
        c.terminate("gateway-1")
        c.ctl("account", "remove", "listed", "--in-cluster")
        pathlib.Path(c.folder, "accounts.yml").unlink()
        c.start_gateway(1)
        c.wait_gateway(1)
        self.travel(hours=1)
        c.wait_state("stays2", "ended")
        c.wait_state("listed2", "paused")

    def test_a_field_stays_while_campaigns_that_have_not_ended_need_it(self):
        c = self.start()
        c.ctl("trait", "define", "twice", "2 * points", *PATIENT)
        c.launch("over", "not stage = gone", [MARK])
        c.ctl("campaign", "define", "draft", "-", data=json.dumps({"audience": "stage = gone", "steps": [MARK]}))
        c.launch("runs", "true", [{"name": "later", "wait": "3d", "set": {"stage": "old"}}])
        c.launch("waits", "not stage = gone", [MARK], self.in_an_hour())
        for i in range(100):  # they fill the first page
            c.launch(f"other{i}", "true", [MARK], "2099-01-01T10:00")
        c.launch("posts", "true",
                 [{"name": "s", "post": "sms", "service": True, "template": "T", "params": {"a": "twice + 1"}}],
                 self.in_an_hour())
        c.wait_state("over", "ended")
        self.edit_file("  - {name: stage, type: enum}\n", "")
        apply = ("schema", "apply", "--yes", *PATIENT)
        self.assertRegex(c.ctl(*apply, check=False).stderr, r"campaigns need it \(2: waits, runs\).*stage")
        self.assertIn("campaigns need it (1: posts)", c.ctl("trait", "drop", "twice", *PATIENT, check=False).stderr)
        c.ctl("campaign", "end", "runs", *PATIENT)
        c.launch("waits", "true", [MARK], self.in_an_hour())
        c.ctl(*apply)

        c.ctl("trait", "define", "twice", "city", *PATIENT)
        self.travel(hours=1)
        self.assertRegex(c.wait_state("posts", "paused")["reason"], "no longer fits the cluster .*params")
        self.assertIn("no longer fits", c.ctl("campaign", "resume", "posts", *PATIENT, check=False).stderr)

    def test_each_stalled_one_has_its_own_reason_and_a_lost_channel_pauses(self):
        c = self.start()
        c.receiver.answer = lambda post: 503
        for name in ("first", "second"):
            c.launch(name, "true", [{"name": "s", "post": "sms", "service": True}])
        post = {"name": "s", "post": "capped", "service": True}
        c.launch("waits", "true", [post], self.in_an_hour())
        c.launch("runs", "true", [post | {"wait": "1d"}])
        for name in ("first", "second"):
            c.wait(lambda name=name: c.row(name)["reason"] == f"{name}/s: the receiver answers 503", "it says why")
        c.wait(lambda: "503" in c.ctl("check", "--quick", check=False).stdout, "the lease has a reason")
        self.assertEqual([json.dumps(c.json("campaign", "show", name)).count("reports a failure")
                          for name in ("first", "second", "runs")], [0, 0, 0])
        c.terminate("gateway-1")
        c.receiver.answer = lambda post: 200
        self.edit_file('"capped"', '"renamed"')
        c.start_gateway(1)
        c.wait_gateway(1)
        self.assertEqual([c.wait_state(name, "ended")["reason"] for name in ("first", "second")], ["", ""])
        self.assertEqual(c.row("runs")["state"], "running")
        self.travel(hours=13)
        for name in ("waits", "runs"):
            self.assertIn("the channel 'capped' is gone", c.wait_state(name, "paused")["reason"])
        self.assertEqual(c.taken("waits", "entry"), 0)

    def test_the_end_of_a_kind_of_coupon_names_the_campaigns_that_still_give_it(self):
        c = self.start()
        for kind in ("off", "off2"):
            c.ctl("coupon", "define", kind, "-", data=json.dumps({"title": "a", "off": 5, "valid": {"days": 7}}))
            c.launch(f"{kind}_later", "true", [{"name": "gift", "coupon": kind}], self.in_an_hour())
            c.launch(f"{kind}_now", "true", [{"name": "gift", "coupon": kind}])
            c.wait_state(f"{kind}_now", "ended")
        self.assertEqual(c.ctl("coupon", "end", "off", *PATIENT).stdout.splitlines()[1:],
                         ["the campaign off_later still gives it: edit or end it"])
        self.assertEqual(c.http("DELETE", "/v1/coupon-kinds/off2").json["campaigns"], ["off2_later"])

    def kind(self, name, **valid):
        self.cluster.ctl("coupon", "define", name, "-", *PATIENT,
                         data=json.dumps({"title": name, "off": 5, "valid": valid}))

    def trial(self, kind, name, definition):
        return self.cluster.ctl(kind, "define", name, "-", "--dry-run", *PATIENT, data=json.dumps(definition),
                                check=False)

    def test_no_message_follows_a_coupon_that_has_ended(self):
        c = self.start()
        gift, tell = {"name": "gift", "coupon": "off"}, {"name": "tell", "post": "sms", "service": True}
        self.kind("off", days=7)
        self.kind("other", days=7)
        c.launch("waits", "true", [gift, tell], self.in_an_hour())
        c.launch("runs", "true", [gift | {"wait": "1d"}, tell])
        c.launch("silent", "true", [gift | {"wait": "1d"}, MARK])
        c.define("always", "tag(new)", [gift, tell])
        for name in ("runs", "silent"):
            c.wait_taken(name, "entry", 2)
        c.ctl("coupon", "end", "off", *PATIENT)
        ended = "the kind 'off' has ended"
        c.wait(lambda: ended in self.trial("campaign", "x", {"audience": "true", "steps": [gift]}).stderr,
               "the router knows of the end")
        self.travel(hours=13)
        for name in ("waits", "runs"):
            self.assertIn(ended, c.wait_state(name, "paused")["reason"])
        self.assertIn(ended, c.ctl("campaign", "resume", "waits", *PATIENT, check=False).stderr)
        c.wait_state("silent", "ended")
        c.send(["member:a"], tags=["new"])
        c.wait(lambda: ended in c.ctl("check", "--quick", check=False).stdout, "the automation waits")
        self.assertEqual((c.taken("waits", "entry"), c.total("count(campaign_step where step = tell)"),
                          c.records("always")), (0, 0, 0))

        other = gift | {"coupon": "other"}
        c.launch("runs", "true", [other | {"wait": "1d"}, tell])
        c.ctl("campaign", "resume", "runs", *PATIENT)
        c.define("always", "tag(new)", [other, tell])
        c.wait_taken("runs", "tell", 2)
        c.wait_records("always", 2)

    def test_a_step_that_comes_after_its_coupons_last_day_is_refused(self):
        c = self.start()
        self.kind("march", **{"from": "2027-03-01", "until": "2027-03-05"})
        gift = {"name": "gift", "coupon": "march"}
        late = "step 'gift': coupon: the kind 'march' is valid until 2027-03-05, but the step comes on 2027-03-06"
        fork = {"name": "fork", "wait": "48h", "branch": "true", "then": [MARK | {"wait": "9d"}]}
        for kind, definition in (("campaign", {"audience": "true", "at": "2027-03-06T10:00", "steps": [gift]}),
                                 ("campaign", {"audience": "true", "steps": [fork, gift | {"wait": "3d"}]}),
                                 ("automation", {"when": "true", "from": "start", "starts": "2027-03-06",
                                                 "steps": [gift]})):
            self.assertIn(late, self.trial(kind, "late", definition).stderr)
        steps = [fork, gift | {"wait": "2d"}]
        c.launch("fits", "true", steps)
        c.wait_taken("fits", "entry", 2)
        self.travel(days=3)
        c.launch("fits", "true", [*steps, LATER])  # its waits count from its start

    def test_an_ended_automation_gets_final_figures_after_a_restart(self):
        c = self.start()
        c.define("welcome", "true", [MARK])
        c.wait_records("welcome", 2)
        c.terminate("gateway-1")
        self.assertEqual(c.automation("end", "welcome")["campaign"]["state"], "ended")
        c.start_gateway(1)
        c.wait_gateway(1)
        self.pass_last_window("welcome")
        self.assertEqual(self.listed("welcome")["figures"]["entered"], 2)

    def test_final_figures_stay_hidden_from_who_may_not_see_an_event(self):
        c = self.cluster
        add_account(c, "shop", "marketer", "--scope", "city = 杭州", "--mask", "event:note")
        self.start().launch("own", "true", [MARK], headers=session_headers(c, "shop"))
        c.wait_state("own", "ended")
        # Figures that are begun before the gateway knows of the end are not final, whatever their date.
        c.terminate("gateway-1")
        c.start_gateway(1)
        c.wait_gateway(1)
        self.pass_last_window("own")
        c.ctl("erase", "member:a", "--yes", *PATIENT)
        shop = {"key": None, "headers": session_headers(c, "shop")}
        self.assertNotIn("figures", self.listed("own", **shop))
        self.assertEqual([c.http("GET", "/v1/campaigns/own/results", **caller).json["entered"]
                          for caller in ({}, shop)], [2, 1])

    def test_a_draw_passes_over_a_person_whose_history_is_full(self):
        c = self.start()
        lines = [{"words": f"{i:0250}"} for i in range(900)]
        refused = c.events([message("member:a", event={"name": "note", "serial": str(i), "lines": lines})
                            for i in range(90)], check=False)
        self.assertIn("16 MiB of history", refused.stdout + refused.stderr)
        c.launch("all", "true", [GIFT])
        c.wait_state("all", "ended")
        self.assertEqual(c.points("member:a", "member:b"), [0, 100])
        self.assertRegex(c.log("gateway-1"), f"campaign_entry_refused.*{c.json('get', 'member:a')['one_id']}")

    def test_an_erase_a_split_and_a_move_to_another_shop_during_the_wait(self):
        c = self.cluster
        add_account(c, "shop", "marketer", "--scope", "city = 杭州")
        people = [f"member:m{i}" for i in range(38)]
        self.start().send(people, traits={"city": "杭州"})
        c.launch("own", "true", [MARK, LATER], headers=session_headers(c, "shop"))
        c.wait_taken("own", "mark", 40)
        c.ctl("erase", "member:a", "--yes", *PATIENT)
        c.send(["member:a"], traits={"city": "杭州"})
        c.send(["member:b"], traits={"city": "上海"})
        c.ctl("shard", "split", "0", "--yes", "--wait", *PATIENT)
        self.travel(days=3)
        c.wait_state("own", "ended")
        self.assertEqual([c.taken("own", step) for step in ("entry", "later")], [39, 39])
        self.assertEqual([c.people(f"tag(later) and city = {city}") for city in ("杭州", "上海")], [38, 1])


@optimised
class CheckTest(unittest.TestCase):
    def setUp(self):
        self.mock = AllDayMock()
        self.addCleanup(self.mock.close)
        self.cluster = SendingCluster(self.mock)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def test_a_test_message_of_a_draft_obeys_a_no_and_records_nothing(self):
        c = self.cluster
        (yes,), (no,) = c.join("t", 1, **YES), c.join("t", 1, consent={"marketing.sms": False})
        c.ctl("campaign", "define", "draft", "-", *PATIENT, data=json.dumps({"audience": "false", "steps": [SEND]}))

        def test(*words):
            out = c.ctl("campaign", "test", *words, *PATIENT, check=False)
            return out.stdout + out.stderr

        self.assertEqual([test("draft", "send", f"phone:{p}") for p in (yes, no)], ["done\n", "skipped: no_consent\n"])
        self.assertIn("a step that posts", test("draft", "typo", f"phone:{yes}"))
        self.assertIn("no such campaign", test("typo", "send", f"phone:{yes}"))
        self.assertEqual(reached(self.mock.requests()), [yes])
        self.assertEqual([c.total(f"count({event})") for event in ("campaign_step", "message")], [0, 0])

    @long_form
    def test_check_finds_a_pause_behind_a_thousand_by_people(self):
        c = self.cluster
        c.join("poor", 2)
        c.launch("poor", "tag(poor)", [GIFT], budget={"points": 100})
        c.wait_state("poor", "paused")
        for i in range(1000):
            c.launch(f"held{i}", "true", [MARK], "2099-01-01T10:00")
            self.assertEqual(c.http("POST", f"/v1/campaigns/held{i}/pause", {}).status, 200)
        self.assertRegex(warnings_of(c)["campaign_paused"], ": poor$")

    @long_form
    @heavy
    def test_a_start_waits_and_check_warns_while_5000_run(self):
        c = self.cluster
        people = [f"member:m{i}" for i in range(5001)]
        c.events([message(who, traits={"city": f"c{i}"}) for i, who in enumerate(people)])
        for i in range(5000):
            c.launch(f"c{i}", f"city = c{i}", [LATER])
        for n in range(500, 5001, 500):  # it judges progress, not speed
            c.wait(lambda n=n: c.gateway_metrics().get('oneid_gateway_campaigns{state="running"}', 0) >= n, f"{n} run")
        c.launch("last", "city = c5000", [MARK])
        self.assertRegex(warnings_of(c)["campaigns_full"], ": 5000$")
        self.assertEqual(c.row("last")["state"], "scheduled")
        c.ctl("campaign", "end", "c0", *PATIENT)
        c.wait_state("last", "ended")
        self.assertEqual(warnings_of(c), {})


if __name__ == "__main__":
    unittest.main()
