"""Campaigns run in the gateway that holds the automations' lease (docs/internals/running-campaigns.md)."""
import itertools
import json
import pathlib
import re
import unittest
from datetime import date, datetime, timedelta

from automating import GIFT, SCHEMA, AutomatedCluster, TravellingCluster, message
from browser import add_account, session_headers
from harness import ALL_RIGHTS, KEY, PATIENT
from marks import heavy, long_form, unsanitized
from provider_mock import ProviderMock
from test_automation_messages import EMPTY, MORE_SCHEMA, PHONES, SEND, YES, MessagingCluster, reached
from test_restore import ArchiveCase, iso, now_ms

TRIAL = {"name": "trial", "provider": "trial", "ids": ["phone"], "consent": "marketing.sms", "price": 0.045}
TEMPLATE = {"channel": "trial", "code": "2210001", "text": "${name}，您的${coupon}已到账。拒收请回复R",
            "values": {"name": {"of": "name", "default": "会员"}, "coupon": {"of": "run.coupon.title"}}}
EXAMPLE = [{"name": "offer", "variants": {"A": {"share": 50, "steps": [{"name": "big", "coupon": "off30"}]},
                                          "B": {"share": 50, "steps": [{"name": "small", "coupon": "off20"}]}}},
           {"name": "invite", "send": "coupon_sms"},
           {"name": "bought", "wait": "3d", "branch": "count(order, 4d) >= 1",
            "then": [{"name": "thanks", "add": {"points": 100}}], "else": [{"name": "call", "tag": ["task:call"]}]}]
ORDER = {"name": "order", "amount": 200}
LATER = {"name": "later", "wait": "3d", "tag": ["later"]}


class Campaigning:
    def launch(self, name, audience, steps, at="now", headers=None, **more):
        definition = {"audience": audience, "at": at, "steps": steps, **more}
        answer = self.http("PUT", f"/v1/campaigns/{name}", definition, **({"key": None, "headers": headers} if headers
                                                                          else {}))
        assert answer.status == 200, answer.body

    def row(self, name):
        return self.json("campaign", "show", name, *PATIENT)["campaign"]

    def wait_state(self, name, state):
        self.wait(lambda: self.row(name)["state"] == state, f"{name} is {state}")
        return self.row(name)

    def taken(self, name, step, outcome=None):
        return self.total(f'count({records(name, step)}{f" and outcome = {outcome}" if outcome else ""})')

    def wait_taken(self, name, step, n):
        self.wait(lambda: self.taken(name, step) == n, f"{n} have taken {name}/{step}")

    def people(self, condition):
        return self.json("count", condition, *PATIENT)["count"]


class AllDayMock(ProviderMock):
    def webhook(self, provider, **more):
        return super().webhook(provider, hours="00:00..24:00", **more)


class CalendarCluster(Campaigning, TravellingCluster):
    def __init__(self, when, **options):
        super().__init__(when, gateway_role="admin", sources={"test": (KEY, ALL_RIGHTS)}, **options)


class SendingCluster(Campaigning, MessagingCluster):
    pass


def records(name, step):
    return f'campaign_step where campaign = "{name}" and step = "{step}"'


@unsanitized
class CalendarTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.days = (datetime(2027, 3, 8) + timedelta(10 * n) for n in itertools.count())
        cls.cluster = c = CalendarCluster(datetime(2027, 3, 1, 12), more_webhooks=[TRIAL],
                                          schema=SCHEMA.replace("traits:\n", MORE_SCHEMA).replace(
                                              "keep_days: 1100", "keep_days: 1100, history_days: 30"))
        cls.addClassCleanup(c.stop)
        c.start().send(["member:first"])
        for off in (20, 30):
            c.ctl("coupon", "define", f"off{off}", "-",
                  data=json.dumps({"title": f"{off}元券", "off": off, "valid": {"days": 7}}))
        c.ctl("template", "define", "coupon_sms", "-", data=json.dumps(TEMPLATE))

    def setUp(self):
        self.day = next(self.days)
        self.travel(0, 9)

    def travel(self, days, hour, minute=0):
        self.cluster.travel(self.day + timedelta(days, hours=hour, minutes=minute, seconds=3))

    def pass_hours(self, hour):
        """The shards learn of a jump late, so the gateway's next look follows five minutes after theirs."""
        self.cluster.send(["member:first"], event=ORDER)
        self.travel(0, hour, 10)
        self.cluster.wait(lambda: self.cluster.people("count(order, 60min) = 0") == self.cluster.people("true"),
                          "the shards know the time")
        self.travel(0, hour, 16)

    def at(self, hour):
        return f"{self.day.date()}T{hour:02}:00"

    def join(self, n, **parts):
        people = [f"phone:{p}" for p in itertools.islice(PHONES, n)]
        self.cluster.send(people, **YES, **parts)
        return people

    def test_the_example(self):
        c = self.cluster
        gold = self.join(100, counters={"growth": 100})
        c.launch("march8", "level >= gold", EXAMPLE, self.at(10), control=10, title="三八女神节金卡会员专属短信活动")
        self.assertEqual(c.row("march8")["state"], "scheduled")
        self.travel(0, 10)
        c.wait_taken("march8", "invite", 100)
        c.wait(lambda: c.taken("march8", "invite", "unknown") == 0, "the kill can cut no message short")
        self.travel(0, 11)
        self.join(1, counters={"growth": 100})
        # The router may still have the second of the entries, and an order of that second is no result.
        c.send(gold[:30], event=ORDER, ts=f"{self.at(11)}:00+08:00")
        c.kill("gateway-1")
        c.start_gateway(1)
        self.travel(2, 12)
        self.assertEqual([c.taken("march8", f"bought.{way}") for way in ("then", "else")], [0, 0])
        self.travel(3, 0)
        c.wait_state("march8", "ended")

        entered = f'count({records("march8", "entry")}) = 1'
        treated = f'{entered} and bucket("automation/march8") >= 10'
        self.assertEqual([c.taken("march8", step) for step in ("entry", "bought.then", "bought.else")], [100, 30, 70])
        self.assertEqual(c.taken("march8", "offer.A") + c.taken("march8", "offer.B"), 100)
        self.assertEqual(c.taken("march8", "big", "done") + c.taken("march8", "small", "done"), c.people(treated))
        for got, whom in (("count(message where campaign = march8 and state = delivered, 30d) = 1", treated),
                          ("points = 100", f"{treated} and count(order, ever) = 1"),
                          ('tag("task:call")', f"{treated} and count(order, ever) = 0")):
            with self.subTest(got):
                self.assertEqual([c.people(f"{entered} and {got}"), c.people(f"{whom} and {got}")],
                                 [c.people(whom)] * 2)
        results = c.json("campaign", "results", "march8", *PATIENT)
        self.assertEqual((results["entered"], results["sent"], results["bought"]),
                         (100, c.people(treated), c.people(f"{treated} and count(order, ever) = 1")))
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

    def test_an_order_after_the_choice_changes_nothing_and_an_exit_counts_at_the_step(self):
        c = self.cluster
        buyer, leaver = self.join(2, tags=["choice"])
        c.launch("choice", "tag(choice)", [EXAMPLE[2] | {"wait": "1h", "else": [LATER | {"wait": "2h"}]}],
                 exit="tag(left)")
        c.wait_taken("choice", "entry", 2)
        self.pass_hours(10)
        c.wait_taken("choice", "bought.else", 2)
        c.send([buyer], event=ORDER)
        c.send([leaver], tags=["left"])
        self.pass_hours(13)
        c.wait_state("choice", "ended")
        self.assertEqual([c.taken("choice", step) for step in ("later", "exit", "thanks")], [1, 1, 0])
        self.assertEqual((c.points(buyer), c.people("tag(later) and not tag(left)")), ([0], 1))

    def test_a_message_that_is_due_at_eight_in_the_evening_goes_at_nine_in_the_morning(self):
        c = self.cluster
        self.join(3, tags=["evening"])
        c.launch("evening", "tag(evening)", [{"name": "gift", "coupon": "off20"}, EXAMPLE[1]], self.at(20))
        self.travel(0, 20)
        c.wait_taken("evening", "gift", 3)
        self.travel(1, 9)
        c.wait_state("evening", "ended")
        self.assertEqual(c.total(f'count({records("evening", "invite")} and outcome = done, 1d)'), 3)

    def test_one_that_is_a_day_late_pauses_until_somebody_resumes_it(self):
        c = self.cluster
        people = self.join(2, tags=["late"])
        c.launch("late", "tag(late)", [GIFT], self.at(10))
        self.travel(1, 10, 1)
        self.assertIn("could not start within a day", c.wait_state("late", "paused")["reason"])
        c.wait(lambda: c.gateway_metrics().get('oneid_gateway_campaigns{state="paused"}') == 1, "the metric")
        self.assertEqual(c.taken("late", "entry"), 0)
        c.ctl("campaign", "resume", "late", *PATIENT)
        c.wait_state("late", "ended")
        self.assertEqual(c.points(*people), [100, 100])


class SendingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.mock = AllDayMock()
        cls.addClassCleanup(cls.mock.close)
        cls.cluster = c = SendingCluster(cls.mock)
        cls.addClassCleanup(c.stop)
        add_account(c, "shop", "marketer", "--scope", "city = 杭州", "--monthly", "messages=5")
        c.start()

    def setUp(self):
        self.mock.reset()

    def test_an_empty_audience_ends_at_once(self):
        self.cluster.launch("nobody", "tag(nobody)", [GIFT])
        self.cluster.wait_state("nobody", "ended")

    def test_a_budget_and_a_refusal_pause_it_and_lose_nobody(self):
        c = self.cluster
        phones = c.join("poor", 20)
        self.mock.answer(EMPTY)
        c.launch("poor", "tag(poor)", [SEND, GIFT], budget={"points": 1000})
        self.assertIn(EMPTY, c.wait_state("poor", "paused")["reason"])
        c.join("poor", 1)
        self.mock.answer(None)
        c.ctl("campaign", "resume", "poor", *PATIENT)
        self.assertIn("the budget is spent", c.wait_state("poor", "paused")["reason"])
        self.assertEqual(c.taken("poor", "gift"), 10)
        c.launch("poor", "tag(poor)", [SEND, GIFT], budget={"points": 2000})
        c.ctl("campaign", "resume", "poor", *PATIENT)
        c.wait_state("poor", "ended")
        self.assertEqual(reached(self.mock.sent()), phones)
        self.assertEqual(c.total("points"), 2000)

    def test_a_code_that_a_resume_makes_final_skips_its_people(self):
        c = self.cluster
        c.join("coded", 8)
        self.mock.answer(EMPTY)
        c.launch("coded", "tag(coded)", [SEND])
        c.wait_state("coded", "paused")
        c.ctl("campaign", "resume", "coded", "--skip", EMPTY, *PATIENT)
        c.wait_state("coded", "ended")
        self.assertEqual(c.taken("coded", "send", "skipped"), 8)

    def test_a_merge_and_an_unlink_repeat_no_message(self):
        c = self.cluster
        old, new, *merged = itertools.islice(PHONES, 4)
        c.events([message(f"phone:{old}", "member:parted", ts=now_ms() - 1000)])
        c.events([message(f"phone:{new}", "member:parted")])
        c.send([f"phone:{p}" for p in (old, new, *merged)], tags=["seams"])
        c.launch("seams", "tag(seams)", [SEND, LATER])
        c.wait(lambda: c.taken("seams", "send", "done") == 3, "all are sent")
        c.ctl("campaign", "pause", "seams", *PATIENT)
        c.ctl("link", *(f"phone:{p}" for p in merged), "--force", "--yes", *PATIENT)
        c.ctl("unlink", "member:parted", f"phone:{old}", f"phone:{new}", "--yes", *PATIENT)
        self.assertEqual(c.taken("~seams", "send"), 1)
        # Each side gets an entry, as if it had been in the audience by itself.
        c.events([{"one_id": c.json("get", who)["one_id"], "source": "automation", "event": {
            "name": "campaign_step", "key": "seams/entry/ever", "campaign": "seams", "step": "entry", "run": 0,
            "outcome": "skipped", "state": "open", "group": "treated"}} for who in ("member:parted", f"phone:{new}")])
        c.launch("seams", "tag(seams)", [SEND, {"name": "later", "tag": ["later"]}])
        c.ctl("campaign", "resume", "seams", *PATIENT)
        c.wait_state("seams", "ended")
        self.assertEqual((c.taken("seams", "later"), c.taken("seams", "send", "skipped")), (3, 1))
        self.assertEqual(reached(self.mock.requests()), [new, *merged])
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

    def test_an_undo_names_it_and_removes_the_people_of_the_import(self):
        c, phones = self.cluster, [next(PHONES), *self.cluster.join("known", 1)]
        made = c.json("import", "-", *PATIENT,
                      data="".join(json.dumps(message(f"phone:{p}", tags=["listed"])) + "\n" for p in phones))
        c.launch("listed", "tag(listed)", [SEND, LATER])
        c.wait(lambda: c.taken("listed", "send", "done") == 2, "both are sent")
        undo = ("import", "undo", str(made["import"]["id"]), *PATIENT)
        self.assertRegex(c.ctl(*undo, "--preview").stdout, "started and not ended: 1\n  listed\n")
        lines = c.http("GET", f"/v1/imports/{made['import']['id']}/undo").body.splitlines()
        self.assertEqual(json.loads(lines[-1])["preview"]["campaigns"], {"count": 1, "first": ["listed"]})
        c.ctl(*undo, "--yes")
        self.assertEqual([c.ctl("get", f"phone:{p}", check=False).returncode for p in phones], [1, 0])
        self.assertEqual(c.taken("listed", "entry"), 1)
        c.ctl("campaign", "end", "listed", *PATIENT)

    def test_a_shop_reaches_only_its_people_and_within_its_monthly(self):
        c, shop = self.cluster, session_headers(self.cluster, "shop")
        phones = c.join("shop", 2, traits={"city": "杭州"}, **YES)
        c.join("shop", 1, traits={"city": "杭州"})
        c.join("shop", 4, traits={"city": "上海"}, **YES)
        c.ctl("template", "define", "hello", "-", data=json.dumps(
            {"channel": "sms", "code": "SMS_1", "text": "您好", "shops": True, "service": True}))
        steps = [{"name": "send", "send": "hello", "consent": "marketing.sms"}]

        def second_has_ended():
            state = c.row("second")["state"]
            if state == "paused":
                c.ctl("campaign", "resume", "second", *PATIENT)
            return state == "ended"

        c.launch("first", "tag(shop)", steps, headers=shop)
        c.wait_state("first", "ended")
        c.launch("second", "tag(shop)", steps, headers=shop)
        c.wait(second_has_ended, "the first has returned one of its three messages")
        c.launch("third", "tag(shop)", steps, headers=shop)
        self.assertIn("monthly", c.wait_state("third", "paused")["reason"])
        self.assertEqual([c.taken(name, "entry") for name in ("first", "second", "third")], [3, 3, 0])
        self.assertEqual(reached(self.mock.requests()), sorted(phones * 2))
        c.ctl("campaign", "drop", "third", *PATIENT)


class OverTest(unittest.TestCase):
    def test_the_watch_of_an_automation_stops_once_it_is_over(self):
        c = AutomatedCluster()
        self.addCleanup(c.stop)
        c.start().send(["member:a"], tags=["a"])
        c.define("days", "tag(a)", [GIFT], ends=str(date.today() + timedelta(3)))
        c.wait_records("days", 2)
        audit = pathlib.Path(c.folder, "data/router-1.audit.jsonl")
        self.assertNotIn("unwatch_fields", audit.read_text())
        c.define("days", "tag(a)", [GIFT], ends=str(date.today() - timedelta(3)))
        c.wait(lambda: re.search('"unwatch_fields".*"OK"', audit.read_text()), "the watch is stopped")
        c.send(["member:b"], tags=["a"])
        c.define("days", "tag(a)", [GIFT])
        c.wait(lambda: c.points("member:b") == [100], "an edit watches again")


class FaultCase(ArchiveCase):
    def new_cluster(self):
        c = SendingCluster(self.mock)
        self.addCleanup(c.stop)
        return c

    def setUp(self):
        super().setUp()
        self.mock = ProviderMock(delay_ms=50)
        self.addCleanup(self.mock.close)


@heavy
class KillTest(FaultCase):
    def test_kills_during_the_draw_and_the_sending_repeat_no_message(self):
        c = self.new_cluster().start()
        c.join("all", 5000)
        phones = c.join("all", 300, **YES)
        c.launch("all", "tag(all)", [SEND | {"consent": "marketing.sms"}, GIFT])
        for has_come in (lambda: c.people(f'count({records("all", "entry")}) = 1'), self.mock.requests):
            c.wait(has_come, "it is at work")
            c.kill("gateway-1")
            self.mock.disconnect()
            c.start_gateway(1)
        c.join("all", 1, **YES)
        c.wait_state("all", "ended")
        numbers = reached(self.mock.requests())
        self.assertEqual(numbers, [p for p in phones if p in numbers])
        self.assertLessEqual(c.taken("all", "send", "done"), len(numbers))
        self.assertEqual(c.taken("all", "send", "done") + c.taken("all", "send", "unknown"), 300)
        self.assertEqual((c.taken("all", "entry"), c.total("points")), (5300, 530000))


class RestoreTest(FaultCase):
    def test_it_returns_paused_and_a_release_leaves_out_its_later_messages(self):
        c = self.new_cluster().start()
        phones = c.join("all", 3)
        c.launch("all", "tag(all)", [GIFT, SEND], "2099-01-01T10:00")
        self.backup(c, "run")
        backup = self.follow(c, copy_every="1h")
        cut = now_ms()
        self.wait_restorable(c, cut)
        c.launch("all", "tag(all)", [GIFT, SEND])
        c.wait_state("all", "ended")
        self.wait_restorable(c, now_ms())
        backup.terminate()
        backup.wait()
        self.wipe(c)

        c = self.new_cluster()
        self.restore(c, "--at", iso(cut))
        c.start()
        resumed = c.json("resume", "--yes", "--hold", "--skip", "backup,check")
        self.assertEqual((resumed["posts"], c.row("all")["state"]), (3, "paused"))
        self.assertIn("campaigns", [left["kind"] for left in resumed["left"]])
        new = c.join("all", 1)
        self.assertEqual(c.json("resume", "--release")["left_out"], 3)
        c.launch("all", "tag(all)", [GIFT, SEND])
        c.ctl("campaign", "resume", "all", *PATIENT)
        c.wait_state("all", "ended")
        self.assertEqual(reached(self.mock.requests()), phones + new)
        self.assertEqual(c.points(*(f"phone:{p}" for p in phones)), [100] * 3)
        results = c.json("campaign", "results", "all", *PATIENT)
        self.assertEqual((results["sent"], results["restored"]), (4, True))
        self.assertIn("lost the price of 3", results["notes"][-1])
        c.launch("later", "tag(all)", [SEND])
        c.wait_state("later", "ended")
        self.assertEqual(c.json("campaign", "results", "later", *PATIENT).get("restored"), None)

    def test_a_message_before_the_cut_counts_once_although_its_person_merges_later(self):
        c = self.new_cluster().start()
        c.send([f"member:m{i}" for i in range(8)])
        phones = c.join("all", 8)
        c.launch("all", "tag(all)", [SEND])
        c.wait_state("all", "ended")
        self.backup(c, "run")
        backup = self.follow(c, copy_every="1h")
        cut = now_ms()
        self.wait_restorable(c, cut)
        c.events([message(f"member:m{i}", f"phone:{p}") for i, p in enumerate(phones)])
        self.wait_restorable(c, now_ms())
        backup.terminate()
        backup.wait()
        self.wipe(c)

        c = self.new_cluster()
        self.restore(c, "--at", iso(cut))
        c.start().ctl("resume", "--yes", "--hold", "--skip", "backup,check")
        c.ctl("resume", "--release", "--leave-out")
        results = c.json("campaign", "results", "all", *PATIENT)
        self.assertEqual(results["sent"], 8)

    def test_messages_from_before_a_restore_still_use_the_monthly_allowance(self):
        """The test writes the marks of `resume --leave-out` itself."""
        self.mock = AllDayMock()
        self.addCleanup(self.mock.close)
        c, steps = self.new_cluster(), [{"name": "send", "send": "hello"}]
        add_account(c, "shop", "marketer", "--scope", "city = 杭州", "--monthly", "messages=5")
        phones = c.start().join("all", 3, traits={"city": "杭州"}, **YES)
        c.ctl("template", "define", "hello", "-", data=json.dumps(
            {"channel": "sms", "code": "SMS_1", "text": "您好", "shops": True, "service": True}))
        shop = session_headers(c, "shop")
        c.launch("first", "true", steps, "2099-01-01T10:00", shop)
        c.events([{"one_id": c.json("get", f"phone:{p}")["one_id"], "source": "automation", "event": {
            "name": "campaign_step", "key": "~first/send/0", "campaign": "~first", "step": "send", "post": "sms",
            "run": 0, "outcome": "done", "state": "ended"}} for p in phones[:2]])
        c.launch("first", "true", steps, headers=shop)
        c.wait_state("first", "ended")
        c.wait(lambda: c.ctl("campaign", "drop", "first", *PATIENT, check=False).returncode == 0, "it is settled")
        c.launch("second", "true", steps, headers=shop)
        self.assertIn("and 2 are left", c.wait_state("second", "paused")["reason"])
        self.assertEqual(reached(self.mock.requests()), phones[2:])


@long_form
@heavy
class MorningTest(unittest.TestCase):
    def test_two_thousand_campaigns_of_one_morning_all_end(self):
        c, shops = CalendarCluster(datetime(2027, 3, 5, 9)), range(2000)
        self.addCleanup(c.stop)
        c.start().events([message(f"member:s{shop}-{n}", traits={"city": f"s{shop}"}) for shop in shops
                          for n in range(10)])
        for shop in shops:
            c.launch(f"friday{shop}", f"city = s{shop}", [GIFT], "2027-03-05T10:00")
        c.travel(datetime(2027, 3, 5, 10, 0, 3))
        gifts = 'oneid_gateway_campaign_steps_total{result="done"}'
        for n in range(2000, 20001, 2000):  # it judges progress, not speed
            c.wait(lambda n=n: c.gateway_metrics().get(gifts, 0) >= n, f"{n} have their gifts")
        c.wait(lambda: c.gateway_metrics().get('oneid_gateway_campaigns{state="running"}') == 0, "all have ended")
        self.assertEqual(c.people("points = 100"), 20000)
        self.assertLess(len(c.gateway_metrics()), 1000)


if __name__ == "__main__":
    unittest.main()
