"""Automations on real processes: once for a person, and each guard.

A case that expects no step waits for the record that bars it, or for a later step of somebody else.
"""
import json
import threading
import time
import unittest
from datetime import datetime, timedelta

from automating import GIFT, ORDER, AutomatedCluster, TravellingCluster, message
from harness import PATIENT, WAIT_S, SharedClusterTest, faketime_library
from marks import long_form, promise, unsanitized

CALL = {"name": "call", "post": "sms", "service": True}


def members(prefix, n):
    return [f"member:{prefix}{i:03}" for i in range(n)]


@promise("automations")
class GuardTest(SharedClusterTest):
    """Each case has its own people and automations. The gateway's key is a writer's."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = AutomatedCluster(secure=True)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start()

    def setUp(self):
        self.receiver = self.cluster.receiver
        self.receiver.answer = lambda post: 200

    def test_leaving_entering_and_a_new_definition_give_no_second_gift(self):
        c, (anna, ben, chen) = self.cluster, members("again", 3)
        step = {**GIFT, "tag": ["已欢迎"], "untag": ["again"], "set": {"stage": "新客"}, "unset": ["city"]}
        c.define("again", "tag(again)", [step])
        c.send([anna], tags=["again"], traits={"city": "上海"})
        self.assertEqual(c.outcome(anna, "again/gift/ever"), "done")
        profile = c.json("get", anna)
        self.assertEqual((profile["tags"], profile["traits"]), (["已欢迎"], {"stage": "新客"}))
        c.send([anna, ben], tags=["again"])
        c.outcome(ben, "again/gift/ever")
        c.automation("drop", "again")
        c.define("again", "tag(again)", [{**step, "add": {"points": 7}}])
        c.send([chen], tags=["again"])
        c.outcome(chen, "again/gift/ever")
        self.assertEqual(c.points(anna, ben, chen), [100, 100, 7])
        self.assertIn("again", c.json("get", anna)["tags"])

    def test_merges_that_race_with_the_gifts_leave_one_each(self):
        c, n = self.cluster, 60
        c.define("race", "tag(race)", [{"name": "gift", "add": {"points": 100, "growth": 3}}])
        c.send(["member:race"], tags=["race"])
        c.wait_records("race", 1)
        events = []
        for i in range(n):
            accounts = [f"{ns}:race{i}" for ns in ("openid", "tmall", "member")]
            events += [*(message(a, tags=["race"]) for a in accounts), message(*accounts[:2]), message(*accounts[1:])]
        c.events(events, deadline=(*PATIENT, "--in-flight", "4"))
        c.wait_records("race", n + 1)
        self.assertEqual((c.records("race"), c.count("tag(race) and points = 100 and growth = 3")), (n + 1, n + 1))

    def test_from_now_leaves_out_those_who_match_already(self):
        c, (early, late) = self.cluster, members("now", 2)
        c.send([early], tags=["now"])
        c.define("fresh", "tag(now)", [GIFT], since="now")
        c.send([late], tags=["now"])
        c.wait_records("fresh", 2)
        self.assertEqual(c.points(early, late), [0, 100])

    def test_the_consent_of_the_step_and_that_of_the_webhook_both_hold(self):
        c, people = self.cluster, members("asked", 4)
        words = [{"marketing": True}, {"marketing.sms": True}, {"marketing.email": True}, {"marketing": False}]
        c.events([message(who, tags=["asked"], consent=word) for who, word in zip(people, words)])
        c.define("asked", "tag(asked)", [{"name": "call", "post": "mail", "consent": "marketing.sms"}])
        self.assertEqual([c.outcome(who, "asked/call/ever") for who in people], ["done"] + 3 * ["skipped"])
        self.assertEqual(self.receiver.reached("asked/"), people[:1])

    def test_no_retry_follows_a_withdrawal_an_erase_an_undo_or_the_exit(self):
        c, changed = self.cluster, threading.Event()
        everybody = stays, stops_sms, stops_mail, erased, buys, mistaken, invented = members("retry", 7)

        def attempts(who):
            return sum(p.identities == [who] for p in self.receiver.attempts)

        def answer(post):
            """Holds the first attempts. `stays` needs two more, so the others' retries would come before its last."""
            is_first = not changed.is_set()
            changed.wait(WAIT_S)
            return 503 if is_first or post.identities == [stays] and attempts(stays) < 3 else 200

        self.receiver.answer = answer
        self.addCleanup(changed.set)
        c.send(everybody[:-1], consent={"marketing": True})
        c.send(everybody[:-2], tags=["retry"])
        rows = [message(who, tags=["retry"], consent={"marketing": True}) for who in (mistaken, invented)]
        wrong = json.loads(c.events(rows, deadline=(*PATIENT, "--json")).stdout)["import"]["id"]
        c.define("retry", "tag(retry)", [{"name": "call", "post": "mail", "consent": "marketing.sms"}],
                 exit="count(order, ever) >= 1")
        c.wait(lambda: all(map(attempts, everybody)), "all posts are open")
        c.events([message(stops_sms, consent={"marketing.sms": False}), message(buys, event=ORDER),
                  message(stops_mail, consent={"marketing.email": False})])
        c.ctl("erase", erased, "--yes", *PATIENT)
        c.ctl("import", "undo", wrong, "--yes", *PATIENT)
        changed.set()
        self.assertEqual([c.outcome(who, "retry/call/ever") for who in everybody[:3]], ["done", "skipped", "skipped"])
        self.assertEqual(self.receiver.reached("retry/"), [stays])
        self.assertEqual({p.id for p in self.receiver.attempts if p.identities == [stays]},
                         {c.json("get", stays)["one_id"] + "/retry/call/ever"})
        self.assertEqual(c.records("retry"), 3)

    def test_a_cap_and_a_condition_hold_across_automations_that_are_due_at_once(self):
        c = self.cluster
        for tag, step, posts in (("cap", {**CALL, "post": "capped"}, 2),
                                 ("calm", {**CALL, "if": "count(step, 1d) = 0"}, 1)):
            names, people = [f"{tag}{i}" for i in range(4)], members(tag, 30)
            for name in names:
                c.define(name, f"tag({tag})", [step])
            for n in (10, 30):  # the first ten meet watches that begin, and the others running ones
                c.send(people[:n], tags=[tag])
                for name in names:
                    c.wait_records(name, n)
            self.assertEqual(self.receiver.reached(tag), sorted(people * posts))
            self.assertEqual(c.count(f"tag({tag}) and count(step where outcome = done) = {posts}"), 30)

    def test_a_rate_spreads_the_posts(self):
        c, people = self.cluster, members("rate", 31)
        c.define("rate", "tag(rate)", [{**CALL, "rate": "10/s"}])
        c.send(people[:1], tags=["rate"])
        c.wait_records("rate", 1)
        began = time.monotonic()
        c.send(people, tags=["rate"])
        c.wait_records("rate", len(people))
        self.assertEqual(self.receiver.reached("rate/"), people)
        self.assertGreater(self.receiver.posts[-1].seconds - began, 1.9)

    def test_a_slow_step_and_a_failing_receiver_hold_up_no_other_step(self):
        c = self.cluster
        self.receiver.answer = lambda post: 503
        c.define("slow", "tag(slow)", [GIFT, {"name": "rare", "tag": ["rare"], "rate": "1/h"}])
        c.define("down", "tag(slow)", [GIFT, CALL])
        self.addCleanup(c.automation, "drop", "down")
        for n in (150, 300):
            c.send(members("slow", n), tags=["slow"])
            c.wait(lambda n=n: c.count("tag(slow) and points = 200") == n, "all have both gifts")
        c.wait(lambda: c.count("tag(rare)"), "one has the slow step")
        self.assertEqual((c.records("slow"), c.records("down")), (301, 300))

    def test_a_budget_pauses_says_so_and_can_be_raised(self):
        c, people = self.cluster, members("budget", 40)
        c.send(people, tags=["budget"])
        c.define("budget", "tag(budget)", [GIFT], budget={"points": 1050})
        for _ in range(2):
            c.wait(lambda: c.state("budget")["state"] == "paused", "the budget pauses it")
            self.assertIn("budget", c.state("budget")["reason"])
            self.assertEqual(sum(c.points(*people)), 1000)
            c.automation("resume", "budget")
        c.wait(lambda: c.state("budget")["state"] == "paused", "the budget pauses it")
        c.define("budget", "tag(budget)", [GIFT], budget={"points": 4000})
        c.automation("resume", "budget")
        c.wait_records("budget", 40)
        self.assertEqual(c.points(*people), [100] * 40)

    def test_the_control_group_is_recorded_and_gets_nothing(self):
        c, people = self.cluster, members("trial", 60)
        c.send(people, tags=["trial"])
        c.define("trial", "tag(trial)", [GIFT, CALL], control=50)
        c.wait_records("trial", 120)
        gifted = [who for who, points in zip(people, c.points(*people)) if points]
        self.assertTrue(0 < len(gifted) < 60)
        self.assertEqual(self.receiver.reached("trial/"), gifted)
        self.assertEqual([(s["done"], s["control"]) for s in c.automation("show", "trial")["steps"]],
                         2 * [(len(gifted), 60 - len(gifted))])


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class WaitTest(SharedClusterTest):
    """Each case begins at noon of a new day."""

    @classmethod
    def setUpClass(cls):
        cls.now = datetime(2026, 3, 1, 12)
        cls.cluster = TravellingCluster(cls.now)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start().send(["member:first"])

    def setUp(self):
        type(self).now = self.now.replace(hour=12, minute=0, second=0)
        self.travel(days=1)

    def travel(self, **span):
        type(self).now += timedelta(**span)
        self.cluster.travel(self.now)

    def test_a_merge_an_order_an_erase_and_a_withdrawal_during_the_wait(self):
        c = self.cluster
        people = merged, buys, erased, stops = members("new", 4)
        c.define("welcome", "tag(new)", [GIFT, {**CALL, "wait": "7d", "consent": "marketing.sms"}],
                 exit="count(order, 2d) >= 1")
        c.send([*people, "tmall:new"], tags=["new"], consent={"marketing": True})
        c.wait_records("welcome", 5)
        c.events([message(merged, "tmall:new"), message(buys, event=ORDER),
                  message(stops, consent={"marketing": False})])
        c.ctl("erase", erased, "--yes", *PATIENT)
        c.outcome(buys, "welcome/exit/ever")
        self.travel(days=6)
        c.send(["member:newer"], tags=["new"])
        c.outcome("member:newer", "welcome/gift/ever")
        self.assertEqual(c.receiver.reached("welcome/"), [])
        self.travel(days=1)
        self.assertEqual([c.outcome(who, "welcome/call/ever") for who in (merged, stops)], ["done", "skipped"])
        self.assertEqual((c.receiver.reached("welcome/"), c.points(merged)), ([merged], [100]))
        self.assertNotIn("welcome/call/ever", c.steps(buys))

    def test_an_import_that_is_undone_during_the_wait_causes_no_post(self):
        c, (right, mistaken, invented) = self.cluster, members("listed", 3)
        c.define("listed", "tag(listed)", [GIFT, {**CALL, "wait": "1d"}])
        c.events([message(right, tags=["listed"]), message(mistaken)])
        out = c.events([message(who, tags=["listed"]) for who in (mistaken, invented)], deadline=(*PATIENT, "--json"))
        c.wait_records("listed", 3)
        c.ctl("import", "undo", json.loads(out.stdout)["import"]["id"], "--yes", *PATIENT)
        self.travel(days=1)
        c.outcome(right, "listed/call/ever")
        c.wait(lambda: not any(s["due"] for s in c.automation("show", "listed")["steps"]), "nobody is due")
        self.assertEqual(c.receiver.reached("listed/"), [right])

    def test_a_step_waits_for_its_minutes_and_its_hours(self):
        c, who = self.cluster, "member:owl"
        c.define("night", "tag(owl)", [GIFT, {**CALL, "hours": "22:00..02:00"}])
        c.define("later", "tag(owl)", [GIFT, {**CALL, "wait": "90min"}])
        c.send([who], tags=["owl"])
        c.wait(lambda: c.points(who) == [200], "both gifts")
        self.assertEqual(c.receiver.reached(("night/", "later/")), [])
        self.travel(hours=2)
        c.outcome(who, "later/call/ever")
        self.assertEqual(c.receiver.reached("night/"), [])
        self.travel(hours=8)
        c.outcome(who, "night/call/ever")
        self.assertEqual(c.receiver.reached(("night/", "later/")), [who, who])

    def test_a_step_at_midnight_has_the_new_day(self):
        """Otherwise the next wait would be a day short."""
        c, who, day = self.cluster, "member:midnight", self.now.date() + timedelta(1)
        c.define("midnight", "tag(midnight)", [GIFT, {**CALL, "wait": "1d"}])
        c.send([who], tags=["midnight"])
        c.outcome(who, "midnight/gift/ever")
        self.travel(hours=12, seconds=-4)
        c.outcome(who, "midnight/call/ever")
        self.assertEqual(c.count(f"tag(midnight) and last(step) = {day}"), 1)

    def test_a_cap_ends_with_its_window(self):
        c, who, found = self.cluster, "member:daily", []
        c.define("daily", "tag(daily)", [{**CALL, "post": "capped"}], once="day")
        c.send([who], tags=["daily"])
        for days in (0, 1, 5, 3):
            self.travel(days=days)
            found.append(c.outcome(who, f"daily/call/{self.now.date()}"))
        self.assertEqual((found, c.receiver.reached("daily/")), (["done", "done", "skipped", "done"], [who] * 3))


@long_form
class IdleTest(unittest.TestCase):
    def test_a_wait_of_a_minute_ends_without_any_request(self):
        c = AutomatedCluster()
        self.addCleanup(c.stop)
        c.start().define("soon", "tag(soon)", [GIFT, {**CALL, "wait": "1min"}])
        sent = time.monotonic()
        c.send(["member:soon"], tags=["soon"])
        c.wait_records("soon", 1)
        gifted = time.monotonic()
        c.wait(lambda: c.receiver.posts, "the post")
        self.assertGreaterEqual(c.receiver.posts[0].seconds - sent, 59)
        self.assertLessEqual(c.receiver.posts[0].seconds - gifted, 130)


if __name__ == "__main__":
    unittest.main()
