"""The results of campaigns and automations. The tests send the records of past steps themselves."""
import json
from datetime import datetime, timedelta, timezone

from automating import message
from harness import PATIENT, Cluster, SharedClusterTest
from marks import optimised

SCHEMA = """identities: [{name: member, limit: 1}, {name: tmall, limit: 1}]
currency: CNY
events:
  order: {key: order_no, history_days: 400, keep_days: 400, fields: {order_no: text, amount: number},
          metrics: [count, sum(amount)]}
"""
ZONE = timezone(timedelta(hours=8))
ENTRY = (datetime.now(ZONE) - timedelta(days=10)).replace(hour=10, minute=0, second=0, microsecond=0)
OFFER = {"name": "offer", "variants": {"A": {"share": 50, "steps": [{"name": "big", "coupon": "off30"}]},
                                       "B": {"share": 50, "steps": [{"name": "small", "coupon": "off20"}]}}}
EXAMPLE = """entered 10000 (control 1000), sent 8000, of them unknown 400, delivered 7600, bought 900, coupons used 600
sales 180000, after 15500 of coupons; messages cost 360
extra sales 90000 (60046 to 114225), more
offer: A 22.22, B 17.78 a person; difference 4.44 (1.97 to 6.93), more
"""


def after(**length):
    return (ENTRY + timedelta(**length)).isoformat()


def record(who, name, step, ts, group="treated", kind="campaign", run=0, **more):
    event = {"name": "campaign_step" if kind == "campaign" else "step", "key": f"{name}/{step}/{run}", kind: name,
             "step": step, "outcome": "skipped", "group": group, "state": "ended", "run": run}
    return message(who, source="automation", ts=ts, event=event, **more)


def sent(who, name, state):
    event = {"name": "message", "key": f"{name}/invite", "campaign": name, "step": "invite", "channel": "sms",
             "state": state, "parts": 1, "cost": 0.045}
    return message(who, source="automation", ts=after(minutes=1), event=event)


def order(who, number, amount, ts, coupons=(), **more):
    return message(who, ts=ts, coupons=coupons, event={"name": "order", "order_no": number, "amount": amount, **more})


def pick(answer, keys):
    return tuple(answer.get(key) for key in keys.split())


@optimised
class ResultsTest(SharedClusterTest):
    @classmethod
    def setUpClass(cls):
        c = cls.cluster = Cluster(nodes=1, shards=2, gateways=1, gateway_role="writer", schema=SCHEMA,
                                  timezone="Asia/Shanghai")
        cls.addClassCleanup(c.stop)
        c.start()
        cls.one_ids = {}
        for off in (20, 30):
            c.ctl("coupon", "define", f"off{off}", "-", *PATIENT,
                  data=json.dumps({"title": str(off), "off": off, "valid": {"days": 30}}))

    def define(self, name, **more):
        self.cluster.ctl("campaign", "define", name, "-", *PATIENT,
                         data=json.dumps({"audience": f"tag({name})", "control": 10, "steps": [OFFER], **more}))

    def send(self, events):
        self.cluster.events(events, deadline=(*PATIENT, "--no-undo"))

    def plant(self, records):
        """A built-in event names its person by the One-ID, so this creates the people first."""
        people = [":".join(*r.pop("ids").items()) for r in records]
        new = sorted(set(people) - self.one_ids.keys())
        if new:
            self.send([message(who, tags=["known"]) for who in new])
            self.one_ids.update((who, p["one_id"]) for who, p in zip(new, self.read(new, "today")))
        self.send([{**r, "one_id": self.one_ids[who]} for who, r in zip(people, records)])

    def read(self, people, fields):
        out = self.cluster.ctl("get", "-", "--json", "--fields", fields, *PATIENT, data="\n".join(people) + "\n")
        return [json.loads(line) for line in out.stdout.splitlines()]

    def results(self, name, *more, kind="campaign"):
        return self.cluster.json(kind, "results", name, *more, *PATIENT)

    def give(self, people, name, step, kind):
        """Returns the number of each one's coupon."""
        self.plant([record(who, name, step, after(seconds=2), coupon=kind) for who in people])
        return {who: [p["coupons"][0]["number"]] for who, p in zip(people, self.read(people, "coupons"))}

    def test_the_example_of_the_manual(self):
        self.define("march8")
        a, b, control = ([f"member:{p}{i}" for i in range(n)] for p, n in (("a", 4500), ("b", 4500), ("c", 1000)))
        groups = ((a, "A", "treated"), (b, "B", "treated"), (control, "A", "control"))
        self.plant([record(who, "march8", step, after(), group) for people, variant, group in groups
                    for who in people for step in ("entry", f"offer.{variant}")])
        coupons = self.give(a[:350], "march8", "big", "off30") | self.give(b[:260], "march8", "small", "off20")
        self.plant([sent(who, "march8", "delivered" if i < 7600 else "unknown")
                    for i, who in enumerate((a + b)[:8000])])
        self.send([order(who, "o", 200, after(days=1), coupons.get(who, ()))
                   for who in a[:500] + b[10:410] + control[:50]])
        self.assertEqual(self.cluster.ctl("campaign", "results", "march8", *PATIENT).stdout, EXAMPLE)

    def test_the_window_begins_after_the_entry_and_refunds_lower_it(self):
        self.define("exact")
        early, prompt, back = "member:early", "member:prompt", "member:back"
        self.plant([record(who, "exact", "entry", after()) for who in (early, prompt, back)])
        self.send([order(early, "e1", 1000, after(minutes=-1)), order(early, "e2", 2000, after()),
                   order(early, "e3", 4000, after(days=7, seconds=1)), order(prompt, "p1", 100, after(seconds=1)),
                   order(prompt, "p2", 50, after(days=7)), order(back, "b1", 300, after(days=2))])
        self.assertEqual(pick(self.results("exact"), "entered bought sales so_far delivered extra_sales"),
                         (3, 2, 450, False, None, None))
        self.assertEqual(pick(self.results("exact", "--days", "30"), "bought sales so_far"), (3, 4450, True))
        self.send([order(prompt, "p1", 30, after(days=9), refund="r1"),
                   order(back, "b1", 300, after(days=9), refund="r2")])
        self.assertEqual(pick(self.results("exact"), "bought sales"), (1, 120))

    def test_a_merge_of_two_variants_counts_the_earlier_choice(self):
        self.define("merged")
        for who, variant, seconds in (("member:first", "B", 1), ("tmall:second", "A", 2)):
            self.plant([record(who, "merged", "entry", after()),
                        record(who, "merged", f"offer.{variant}", after(seconds=seconds))])
            self.send([order(who, variant, 100, after(days=1))])
        self.send([{"message_id": "merge", "ids": {"member": "first", "tmall": "second"}}])
        self.cluster.wait(lambda: pick(self.results("merged"), "entered sales") == (1, 200), "they are one")
        self.assertEqual([pick(v, "name people sales") for v in self.results("merged")["variants"][0]["variants"]],
                         [("A", 0, 0), ("B", 1, 200)])

    def test_merged_choices_of_one_second_favour_no_variant(self):
        """The longest names and the most variants give the longest report."""
        name, step, names = "t" * 40, "s" * 24, [letter * 8 for letter in "dcba"]
        self.define(name, steps=[{"name": step, "variants": {
            v: {"share": 25, "steps": [{"name": v, "tag": ["t"]}]} for v in names}}])
        for kind, (one, other), seconds in ("tie", names[:2], 0), ("apart", names[2:], 1):
            self.plant([record(f"{ns}:{kind}{i}", name, mark, after(seconds=late))
                        for ns, v, late in (("member", one, 0), ("tmall", other, seconds))
                        for mark in ("entry", f"{step}.{v}") for i in range(200)])
            self.send([message(f"member:{kind}{i}", f"tmall:{kind}{i}") for i in range(200)])
        self.cluster.wait(lambda: self.results(name)["entered"] == 400, "all pairs are one")
        people = {v["name"][0]: v["people"] for v in self.results(name)["variants"][0]["variants"]}
        self.assertEqual((people["d"] + people["c"], people["b"], people["a"]), (200, 200, 0))
        self.assertAlmostEqual(people["c"], 100, delta=45)  # over six standard deviations

    def test_an_automation_counts_the_first_entry_in_the_period(self):
        c, who, old = self.cluster, "member:twice", "member:old"
        c.ctl("automation", "define", "again", "-", *PATIENT, data=json.dumps(
            {"when": "tag(none)", "from": "start", "once": "day", "steps": [{"name": "hello", "tag": ["t"]}]}))
        mark = record(old, "again", "before", after(), kind="automation")
        del mark["event"]["group"]
        self.plant([record(who, "again", "hello", after(days=-20), kind="automation", run=1), mark,
                    record(who, "again", "hello", after(), kind="automation", run=2)])
        self.send([order(who, "t1", 10, after(days=-19)), order(who, "t2", 20, after(days=1)),
                   order(old, "t3", 40, after(days=1))])
        for period, wanted in (((), (1, 10)), (("--from", after()[:10]), (1, 20)),
                               (("--to", after(days=-21)[:10]), (0, 0))):
            self.assertEqual(pick(self.results("again", *period, kind="automation"), "entered sales"), wanted)
        for words, text in ((("again", "--from", "soon"), "expected dates"), (("none",), "no such automation"),
                            (("again", "--days", "401"), "1 to 400")):
            self.assertIn(text, c.ctl("automation", "results", *words, check=False).stderr)

    def test_the_gateway_stores_the_figures_for_the_list(self):
        self.send([message(f"member:s{i}", tags=["stored"]) for i in range(40)])
        self.define("stored", at="now")

        def figures():
            listed = self.cluster.json("campaign", "list", *PATIENT)["campaigns"]
            return next(c.get("figures", {}) for c in listed if c["name"] == "stored")

        def is_whole(f):
            return f and f["control"] + sum(v["people"] for v in f["variants"][0]["variants"]) == 40

        self.cluster.wait(lambda: is_whole(figures()), "the figures have all choices")
        self.assertEqual({**figures(), "as_of": 0}, {**self.results("stored"), "as_of": 0})
        self.assertTrue(figures()["so_far"])
