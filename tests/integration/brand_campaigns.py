"""The three campaigns of a brand's year, whose messages and results are worked out by hand. See brand_stories.py.

Their people live in the model's journal like all others. No other story chooses them, and these draw no random number.
"""
import collections
import json
from datetime import datetime, time, timedelta

from brand import NEWS, PENDING_DAYS, TOKEN
from harness import PATIENT
from model_brand import Message, Version, number_for
from model_brand_programme import Sale

NAMES = ("anna", "ben", "chen", "dai", "erin", "fang", "gao", "hu", "jin", "kong", "li", "ma", "niu")
PHONES = {name: f"phone:+861360000{i:04}" for i, name in enumerate(NAMES)}
CARDS = {name: f"{'tmall' if name == 'fang' else 'member'}:guest{name}" for name in NAMES}
NAME_OF = {number_for("aliyun_sms", phone): name for name, phone in PHONES.items()}


class Campaigns:
    """`spring` is under way all year, and `autumn` and `winter` around the restore."""

    def __init__(self, stories, end_round):
        self.stories, self.end_round = stories, end_round
        self.test, self.cluster, self.model = stories.test, stories.cluster, stories.model
        self.expected = collections.defaultdict(list)  # each campaign's messages
        stories.guests.update(CARDS.values())
        stories.reserved.update(CARDS.values())

    # --- acts ---

    def members(self, names, *tags):
        s = self.stories
        return [(s.event(CARDS[name], PHONES[name], tags=tags, consent=s.yes()),
                 Message((CARDS[name], PHONES[name]), consent=(self.model.today, "agrees"))) for name in names.split()]

    def launch(self, name, wait, *more_steps):
        steps = [{"name": "invite", "send": f"{name}_invite"},
                 {"name": "bought", "wait": wait, "branch": "count(order, ever) >= 1",
                  "then": [{"name": "thanks", "send": f"{name}_thanks"}],
                  "else": [{"name": "remind", "send": f"{name}_remind"}]},
                 *({**step, "send": f"{name}_{step['name']}"} for step in more_steps)]
        self.define(name, {"audience": f"tag({name})", "at": "now", "steps": steps},
                    "invite", "thanks", "remind", *(step["name"] for step in more_steps))

    def define(self, name, definition, *sending_steps):
        for step in sending_steps:
            self.cluster.ctl("template", "define", f"{name}_{step}", "-", *PATIENT,
                             data=json.dumps({"channel": NEWS, "code": f"{NEWS}_{name}_{step}", "text": "拒收请回复R"}))
        self.cluster.ctl("campaign", "define", name, "-", *PATIENT, data=json.dumps(definition))

    def buy(self, name, amount, hour):
        """The campaigns start at noon."""
        s, key = self.stories, f"G{next(self.stories.numbers)}"
        s.sales[key] = Sale(CARDS[name], datetime.combine(self.model.today, time(hour)), None)
        s.send([s.order_event(Version(key, amount, 0))])

    def call_back(self, entries):
        answer = self.cluster.http("POST", f"/v1/channels/{NEWS}/receipts/{TOKEN}", entries, key=None)
        self.test.assertEqual(answer.status, 200, answer.body)

    def reply_no(self, name):
        self.call_back([{"phone_number": number_for("aliyun_sms", PHONES[name]), "content": "R"}])
        self.model.journal.append(self.stories.no(PHONES[name]))

    def requests(self, prefix):
        return [r for r in self.cluster.provider.requests() if r["template"].startswith(f"{NEWS}_{prefix}")]

    def report(self, requests, n_failed):
        """Each gets its receipt twice."""
        self.call_back([{"phone_number": r["to"], "success": i >= n_failed, "out_id": r["id"],
                         "biz_id": f"{r['id'][:12]}^0"} for i, r in enumerate(requests)] * 2)

    # --- checks ---

    def row(self, name):
        return self.cluster.json("campaign", "show", name, *PATIENT)

    def expect_messages(self, campaign, **more):
        """The provider has these besides the campaign's earlier ones, and no others."""
        def found():
            return sorted((r["template"].removeprefix(f"{NEWS}_"), NAME_OF[r["to"]]) for r in self.requests(campaign))

        wanted = self.expected[campaign]
        wanted += [(f"{campaign}_{step}", name) for step, names in more.items() for name in names.split()]
        self.cluster.wait(lambda: len(found()) >= len(wanted), f"the messages of {campaign}")
        self.test.assertEqual(found(), sorted(wanted))

    def wait_records(self, name, step, n, outcome="done"):
        records = f'count(campaign_step where campaign = "{name}" and step = "{step}" and outcome = {outcome}, 400d)'
        self.cluster.wait(lambda: self.cluster.total(records) == n, f"{name}/{step} is {outcome} for {n}")

    def expect_results(self, name, n_removed=0, **figures):
        """The messages of removed people still count if the campaign's figures were stored with them."""
        found, moment = self.cluster.json("campaign", "results", name, *PATIENT), f"{name} on {self.model.today}"
        self.test.assertAlmostEqual(found["cost"], 0.05 * found["sent"], msg=moment)
        for key in "sent", "delivered":
            found[key] -= min(max(found[key] - figures[key], 0), n_removed)
        self.test.assertEqual({key: found.get(key) for key in figures}, figures, moment)

    def wait_ended(self, name):
        self.cluster.wait(lambda: self.row(name)["state"] == "ended", f"{name} has ended")

    # --- spring ---

    def begin(self):
        """A list brings hu, and the tag of dai."""
        c, s = self.cluster, self.stories
        s.send(self.members("anna ben chen erin fang gao", "spring") + self.members("dai"))
        rows = self.members("hu", "spring") + [(s.event(CARDS["dai"], tags=["spring"]), Message((CARDS["dai"],)))]
        batch = s.keep_open(s.note_import(c.stream([event for event, _ in rows]), rows))
        self.buy("chen", 400, 9)
        self.end_round("the audience of spring")

        self.launch("spring", "365d")
        self.expect_messages("spring", invite="anna ben chen dai erin fang gao hu")
        self.wait_records("spring", "invite", 8)
        self.report(self.requests("spring_invite"), n_failed=0)
        self.reply_no("ben")
        for name, amount in ("anna", 300), ("fang", 200), ("gao", 150):
            self.buy(name, amount, 13)
        self.expect_results("spring", entered=8, sent=8, delivered=8, failed=0, bought=3, sales=650, restored=None)

        self.test.assertEqual(s.undo(batch)["campaigns"], {"count": 1, "first": ["spring"]})
        s.erase([CARDS["gao"], PHONES["gao"]])
        s.send([(s.event(CARDS["erin"], CARDS["fang"]), Message((CARDS["erin"], CARDS["fang"])))])
        self.end_round("an undo, an erase and a merge in spring")
        self.expect_results("spring", entered=5, sent=6, delivered=6, failed=0, bought=2, sales=500, n_removed=2)

    def end(self):
        """Ben has said no. The merged person gets one message, at the newer phone."""
        self.wait_ended("spring")
        self.expect_messages("spring", thanks="anna chen fang", remind="dai")
        self.expect_messages("autumn")
        self.expect_messages("winter")
        self.report(self.requests("spring_thanks"), n_failed=1)
        self.expect_results("spring", entered=5, sent=10, delivered=8, failed=1, bought=2, sales=500, n_removed=2,
                            restored=True)

    # --- autumn and winter ---

    def before_backup(self):
        """A step begins with one open message. The gateway is killed during that one, which gets no receipt."""
        c = self.cluster
        self.stories.send(self.members("jin kong li ma niu", "autumn"))
        self.end_round("the audience of autumn")
        c.provider.answer("hang", times=1)
        self.launch("autumn", "3d", {"name": "last", "wait": "1d"})
        c.wait(lambda: self.requests("autumn"), "a message is open")
        c.kill("gateway-1")
        c.provider.disconnect()
        c.start_gateway(1)
        self.expect_messages("autumn", invite="jin kong li ma niu")
        self.wait_records("autumn", "invite", 4)
        self.report(self.requests("autumn")[1:], n_failed=1)
        self.reply_no("kong")
        c.ctl("segment", "define", "invited", "tag(autumn)", *PATIENT)
        self.define("winter", {"audience": "segment(invited)", "steps": [{"name": "invite", "send": "winter_invite"}],
                               "at": f"{self.model.today + timedelta(PENDING_DAYS)}T09:00"}, "invite")

    def after_backup(self):
        """The restore loses this order, which is sent again, and the correction of winter's audience."""
        self.buy("jin", 250, 13)
        self.cluster.ctl("segment", "define", "invited", "tag(spring)", *PATIENT)

    def a_week_later(self):
        """Li's reply reaches the archive."""
        self.expect_messages("autumn", thanks="jin", remind="li ma niu")
        self.wait_records("autumn", "thanks", 1)
        self.wait_records("autumn", "remind", 3)
        self.reply_no("li")
        self.wait_ended("winter")
        self.expect_messages("winter", invite="anna chen fang")

    def after_archive(self):
        """Only the audit log has this reply."""
        self.reply_no("ma")

    def resume(self):
        """All take the branch again, winter starts again with its corrected audience, and no message goes again."""
        for name in "spring", "autumn", "winter":
            self.test.assertEqual(self.row(name)["state"], "paused")
            self.cluster.ctl("campaign", "resume", name, *PATIENT)
        self.wait_records("autumn", "thanks", 1, "skipped")
        self.wait_records("autumn", "remind", 4, "skipped")
        self.wait_ended("winter")
        self.expect_messages("winter")
        self.wait_records("winter", "invite", 4, "skipped")

    def a_day_after_restore(self):
        """The restore has lost the records of the branch's four messages, so the results count their marks."""
        self.wait_ended("autumn")
        self.expect_messages("autumn", last="jin niu")
        self.expect_results("autumn", entered=5, sent=11, delivered=3, failed=1, bought=1, sales=250, restored=True)
