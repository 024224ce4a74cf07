"""Random trees, people, orders, providers' answers, receipts, replies and kills against model_campaigns.py.

Steps are due only when a day begins, and people change only after them. So a day has one right result, apart from
the messages that a kill cuts short. Records and requests only accumulate, so a wrong one that comes late fails the
next day. ONEID_MODEL_SEED chooses other runs. It fixes the trees and the people, but not their lots, because a One-ID
has the time in it.
"""
import collections
import copy
import itertools
import json
import os
import pathlib
import random
import unittest
from datetime import date, datetime, time, timedelta

import model_campaigns as model
from automating import TravellingCluster, columns_of, message
from clocked import ZONE
from harness import ALL_RIGHTS, KEY, PATIENT, faketime_library, with_clock
from marks import long_form, unsanitized
from model_campaigns import CHANNELS, COUPONS, LOST, STATES, Coupon, Flow, Order, Person, Template
from provider_mock import SECRET, ProviderMock
from test_receipts import SMS, TOKEN, callback

SEED = int(os.environ.get("ONEID_MODEL_SEED", "1"))
FLOWS = {"spring": "campaign", "summer": "campaign", "autumn": "campaign", "winter": "automation"}
PEOPLE, PARALLEL = 120, 8
COUNTERS = "".join(f"  - {{name: {name}, type: counter}}\n" for name in FLOWS)
SCHEMA = f"""identities:
  - {{name: member, limit: 1}}
  - {{name: phone, limit: 3, over_limit: newest, normalize: phone, country: CN, shared_opt_out: true}}
traits:
{COUNTERS}consents: {{marketing: [email, sms]}}
events:
  order: {{key: order_no, fields: {{order_no: text, amount: number}}, metrics: [count, sum(amount)], keep_days: 400,
          history_days: 400}}
"""
FIELDS = (f"counters, tags, consent({SMS}), coupons(all), history(step, 200), history(campaign_step, 200), "
          "history(message, 200)")
MOBILE, LANDLINE, ABROAD = "+861390002{:04}", "+867552345{:04}", "+8525123{:04}"
PHONES = [[MOBILE]] * 10 + [[MOBILE, MOBILE], [MOBILE, LANDLINE], [LANDLINE, MOBILE], [LANDLINE], [ABROAD], []]
REPLIES = {"R": True, "ｔｄ": True, "退订": True, "Y": False, "请问几点开门": False}  # does it withdraw?


class TreeDrawer:
    """Takes a tree's steps and choices out of the 32 that a definition may have."""

    def __init__(self, rng, flow):
        self.rng, self.flow, self.numbers, self.room = rng, flow, itertools.count(1), 32

    def action(self, name, kind):
        rng, flow = self.rng, self.flow
        if kind == "send":
            flow.templates[name] = Template(rng.choice(list(CHANNELS)), f"{flow.name}_{name}", rng.choice((1, 1, 2)))
        return {kind: {"send": f"{flow.name}_{name}", "coupon": rng.choice(list(COUPONS)),
                       "add": {flow.name: rng.choice((5, 10))}, "tag": [f"{flow.name}_{name}"]}[kind]}

    def step(self, depth, kind=None):
        rng, name, n_ways = self.rng, f"s{next(self.numbers)}", self.rng.randint(2, 4)
        forks = ("branch", "variants") * 2 if depth < 3 and self.room > n_ways else ()
        kind = kind or rng.choice(("send", "send", "send", "coupon", "add", "tag", *forks))
        step = {"name": name, **({"wait": f"{rng.choice((1, 1, 2))}d"} if rng.random() < 0.35 else {})}
        condition = rng.choice(list(self.flow.conditions()))
        self.room -= {"branch": 2, "variants": n_ways}.get(kind, 1)
        if kind == "branch":
            return step | {"branch": condition, "then": self.steps(depth + 1, 1), "else": self.steps(depth + 1)}
        if kind == "variants":
            borders = [0, *sorted(rng.sample(range(10, 91), n_ways - 1)), 100]
            return step | {"variants": {way: {"share": high - low, "steps": self.steps(depth + 1, int(low == 0))}
                                        for way, low, high in zip("ABCD", borders, borders[1:], strict=False)}}
        return step | self.action(name, kind) | ({"if": condition} if rng.random() < 0.15 else {})

    def steps(self, depth, least=0):
        return [self.step(depth) for _ in range(self.rng.randint(least, 2)) if self.room > 0]

    def definition(self):
        """Each tree has a message and a coupon outside its forks."""
        rng, audience = self.rng, f"tag({self.flow.name})"
        steps = [self.step(0, "send"), self.step(0, "coupon")]
        steps += [self.step(0) for _ in range(rng.randint(2, 4)) if self.room > 0]
        rng.shuffle(steps)
        both = {"steps": steps, "control": rng.choice((0, 20, 40))}
        if self.flow.kind == "automation":
            return both | {"when": audience, "from": "start", "ends": "2099-01-01"}
        return both | {"audience": audience, "at": "now"} | rng.choice(({}, {"exit": "tag(left)"}))


class ModelCluster(TravellingCluster):
    namespaces = ("member",)

    def __init__(self, when):
        self.mock = ProviderMock(delay_ms=5)
        hooks = [self.mock.webhook(c.provider, name=name, secret_file="provider", consent=SMS, price=c.price,
                                   timeout_seconds=60, parallel=PARALLEL, receipts="callback", token_file="token")
                 for name, c in CHANNELS.items()]
        super().__init__(when, more_webhooks=hooks, schema=SCHEMA, shards=3, gateway_role="admin",
                         sources={"test": (KEY, ALL_RIGHTS)})
        pathlib.Path(self.folder, "provider").write_text(SECRET)
        pathlib.Path(self.folder, "token").write_text(TOKEN)

    def command(self, key, args):
        return with_clock(args, self.clock) if key == "client" else super().command(key, args)

    def stop(self):
        try:
            super().stop()
        finally:
            self.mock.close()

    def put(self, kind, name, definition, check=True):
        return self.ctl(kind, "define", name, "-", *PATIENT, data=json.dumps(definition), check=check)

    def call_back(self, channel, entries):
        answer = self.http("POST", callback(channel), entries, key=None)
        assert answer.status == 200, answer.body

    def progress(self, kind, name):
        shown = self.json(kind, "show", name, *PATIENT)
        return {key: shown[key] for key in ("entered", "exited", "state")} | {"steps": columns_of(shown)}

    def results(self, flow, keys):
        found = self.json(flow.kind, "results", flow.name, "--days", str(model.WINDOW_DAYS), *PATIENT)
        return {key: found.get(key) for key in keys} | {
            "extra_sales": found.get("extra_sales", {}).get("value"),
            "variants": {fork["step"]: [{key: v[key] for key in ("people", "bought", "sales")}
                                        | {"difference": v.get("difference", {}).get("value")}
                                        for v in fork["variants"]] for fork in found["variants"]}}


def records_of(answer, *events):
    """The flow, the step and the whole item of each one that is not void."""
    items = [item for event in events for item in answer["history"][event]["items"] if item["state"] != "void"]
    return [(i["fields"].get("campaign") or i["fields"]["automation"], i["fields"]["step"], i) for i in items]


def view_of(answer):
    """Like Person.view of the model."""
    return {"steps": sorted(((flow, step, *map(item["fields"].get, ("outcome", "reason", "group")))
                             for flow, step, item in records_of(answer, "step", "campaign_step")), key=lambda r: r[:3]),
            "messages": sorted((flow, step, item["fields"]["state"])
                               for flow, step, item in records_of(answer, "message")),
            "counters": {name: n for name, n in answer.get("counters", {}).items() if n},
            "tags": sorted(answer.get("tags", ())), "consents": answer["measures"][f"consent({SMS})"],
            "coupons": sorted(Coupon(coupon["cause_name"], coupon["name"]) for coupon in answer.get("coupons", ()))}


def to_cents(found, wanted):
    """`found`, in which a difference that is only rounded has the model's value."""
    if isinstance(found, dict) and isinstance(wanted, dict):
        return {key: to_cents(value, wanted.get(key)) for key, value in found.items()}
    if isinstance(found, list) and isinstance(wanted, list) and len(found) == len(wanted):
        return list(map(to_cents, found, wanted))
    return wanted if isinstance(wanted, float) and found is not None and abs(found - wanted) < 0.0051 else found


class Play:
    def __init__(self, test, seed):
        self.test, self.rng, self.numbers = test, random.Random(seed), itertools.count(1)
        self.today = date(2027, 1, 1) + timedelta(self.rng.randrange(730))
        self.flows = [Flow(name, kind) for name, kind in FLOWS.items()]
        for flow in self.flows:
            flow.definition = TreeDrawer(self.rng, flow).definition()
        self.people, self.answers = [], {}  # each member's last answer of the cluster
        self.n_explained = self.n_served = 0  # of the mock's requests
        self.planned = []  # the numbers for which the mock has an answer
        self.cluster = ModelCluster(self.at(12))

    def at(self, hour):
        return datetime.combine(self.today, time(hour))

    def now(self):
        return datetime.fromtimestamp(self.cluster.seconds(), ZONE)

    # --- the start ---

    def join(self):
        """Some second cards name a relative's phone, which stays hers."""
        rng, rounds = self.rng, collections.defaultdict(list)
        for i in range(PEOPLE):
            says = rng.choice((True,) * 8 + (False, None))
            person = Person(f"m{i}", [form.format(next(self.numbers)) for form in PHONES[i % len(PHONES)]],
                            {"new"} | {tag for tag in (*FLOWS, "club") if rng.random() < 0.4}, bool(says))
            who = f"member:{person.member}"
            rounds[0].append(message(who, tags=sorted(person.tags), consent={} if says is None else {SMS: says}))
            for n, phone in enumerate(person.phones):
                rounds[n + 1].append(message(who, f"phone:{phone}", ts=self.at(6 + n).isoformat()))
            relatives = [other for other in self.people if other.phones]
            if relatives and not person.phones:
                rounds[3].append(message(who, f"phone:{rng.choice(relatives).phones[-1]}"))
            self.people.append(person)
        for _, events in sorted(rounds.items()):
            self.cluster.events(events)
        lots = ", ".join(lot for flow in self.flows for lot in flow.lots().values())
        for person, answer in zip(self.people, self.read(lots), strict=True):
            person.lots = answer["measures"]

    def read(self, fields):
        return self.cluster.read([f"member:{person.member}" for person in self.people], fields)

    def prepare(self):
        c = self.cluster.start()
        self.join()
        for kind, off in COUPONS.items():
            c.put("coupon", kind, {"title": kind, "off": off, "valid": {"days": 30}})
        for flow in self.flows:
            for t in flow.templates.values():
                c.put("template", t.code, {"channel": t.channel, "code": t.code, "text": "${who}" + "好" * 40 * t.parts,
                                           "values": {"who": {"of": "id(member)"}}})
            model.enter(flow, self.people, self.today)

    # --- a day's steps ---

    def walk(self, requests, cut):
        """Returns the people after the day, and the requests that no step explains."""
        answers, people = collections.defaultdict(list), copy.deepcopy(self.people)
        for r in requests:
            answers[r["template"], r["to"], *(r["params"].values() if "who" in r["params"] else r["params"])].append(
                r["code"])
        day = model.Day(self.today, answers, cut)
        for person, flow in itertools.product(people, self.flows):
            day.walk(flow, person)
        return people, {key: codes for key, codes in answers.items() if codes}

    def plan_answers(self, may_kill):
        """Chooses people whom the day will reach. Returns whether an answer hangs, so that the gateway is killed.

        Only one is refused, because the edit that serves her would try another before that one's no is stored.
        """
        rng, mock, reached = self.rng, self.cluster.mock, []
        while self.planned:  # a kill may have left one unused
            mock.answer(None, self.planned.pop())
        for before, person in zip(self.people, self.walk([], {})[0], strict=True):
            before.leaves_if_refused = False
            channels = {flow.templates[step].channel for flow in self.flows if flow.name in person.runs
                        for step, (_, reason) in person.runs[flow.name].records.items() if reason == "no request"}
            reached += [(before, min(channels))] if channels else []
        rng.shuffle(reached)
        kills = may_kill and bool(reached)
        fates = ["hang"] * kills + ["refused", rng.choice(LOST[:3]), rng.choice(("slow_down", "dead"))]
        for (person, channel), fate in zip(reached, fates + ["unsubscribed", "dead", "unsubscribed"], strict=False):
            is_orderly = not kills and len(person.runs) == 1  # otherwise her no would race with her other steps
            if fate != "unsubscribed" or is_orderly:
                person.leaves_if_refused = fate == "refused" and is_orderly
                self.planned.append(person.number(channel))
                mock.answer(getattr(CHANNELS[channel], fate, fate), self.planned[-1], 1)
        return kills

    def serve_refusals(self):
        """A refused person would wait a minute. After an edit, she is tried at once. Returns the day's requests."""
        c, requests = self.cluster, self.cluster.mock.requests()
        for r in requests[self.n_served:]:
            if any(r["code"] == channel.refused for channel in CHANNELS.values()):
                for person in self.people:
                    if person.leaves_if_refused and person.phone().endswith(r["to"]):
                        c.events([message(f"member:{person.member}", consent={SMS: False})])
                flow = next(flow for flow in self.flows if r["template"].startswith(flow.name))
                out = c.put(flow.kind, flow.name, flow.definition | {"title": r["id"]}, check=False)
                assert out.returncode == 0 or "ended" in out.stderr, out.stderr  # after a kill
        self.n_served = len(requests)
        return requests[self.n_explained:]

    def kill(self):
        """Returns the time between the two gateways."""
        c = self.cluster
        c.wait(lambda: any(r["code"] == "hang" for r in self.serve_refusals()), "an answer hangs")
        c.kill("gateway-1")
        killed = self.now()
        c.mock.disconnect()
        c.start_gateway(1)
        return killed

    def find_cut(self, killed):
        cut = {}
        for member, answer in self.answers.items():
            recorded = {(flow, step) for flow, step, _ in records_of(answer, "message")}
            for flow, step, item in records_of(answer, "step", "campaign_step"):
                when = datetime.fromtimestamp(item["ts"] / 1000, ZONE)
                if item["fields"]["outcome"] == "unknown" and killed - timedelta(hours=1) < when <= killed:
                    cut[flow, step, member] = (flow, step) in recorded
        return cut

    def compare(self, killed=None):
        """Waits until the cluster equals the model, which then keeps the day's steps."""
        last = {}

        def differences():
            requests = self.serve_refusals()
            self.answers = {p.member: answer for p, answer in zip(self.people, self.read(FIELDS), strict=True)}
            cut = self.find_cut(killed) if killed else {}
            people, surplus = self.walk(requests, cut)
            last.update(people=people, requests=requests, cut=cut)
            yield "requests that no step explains", surplus, {}
            for person in people:
                yield person, view_of(self.answers[person.member]), person.view()
            for flow in self.flows:
                yield flow, self.cluster.progress(flow.kind, flow.name), model.progress(flow, people)
                wanted = model.results(flow, people, self.today)
                yield flow, to_cents(self.cluster.results(flow, wanted), wanted), wanted

        def is_equal():
            last.clear()
            last["difference"] = next((d for d in differences() if d[1] != d[2]), None)
            return not last["difference"]

        try:
            self.cluster.wait(is_equal, "the model's state")
        except AssertionError:
            what, found, wanted = last.get("difference") or (None,) * 3
            self.test.assertEqual(found, wanted, f"on {self.today}: {what}")
            raise
        lost = sum(r["code"] in LOST for r in last["requests"])
        self.test.assertLessEqual(len(last["cut"]), lost + 2 * PARALLEL * len(CHANNELS), "a kill cuts too many")
        self.people, self.n_explained = last["people"], self.n_explained + len(last["requests"])

    # --- between the steps ---

    def shop(self):
        """Some orders are dated before the day's steps. A further order comes with a refund of the first."""
        rng, events = self.rng, []
        for person in rng.sample(self.people, PEOPLE // 4):
            who, is_late = f"member:{person.member}", rng.random() < 0.6
            unused = [c for c in self.answers[person.member].get("coupons", ()) if c["state"] == "unused"]
            unused.sort(key=lambda coupon: (coupon["cause_name"], coupon["name"]))
            used = rng.sample(unused, is_late and bool(unused))
            person.orders.append(Order(self.today, is_late, rng.randrange(50, 500),
                                       Coupon(used[0]["cause_name"], used[0]["name"]) if used else None))
            order = {"name": "order", "order_no": f"o{len(person.orders)}", "amount": person.orders[-1].amount}
            events.append(message(who, ts=self.at(13 if is_late else 11).isoformat(), event=order,
                                  coupons=[coupon["number"] for coupon in used]))
            if len(person.orders) > 1:
                first = person.orders[0]
                person.orders[0] = first._replace(amount=first.amount - 7)
                events.append(message(who, event=order | {"order_no": "o1", "refund": order["order_no"], "amount": 7}))
        self.cluster.events(events)

    def refuse_for_family(self):
        """A second card says no with a relative's phone."""
        card, holder = (self.rng.choice([p for p in self.people if bool(p.phones) == has]) for has in (False, True))
        self.cluster.events([message(f"member:{card.member}", f"phone:{holder.phones[-1]}", consent={SMS: False})])
        card.consents = holder.consents = False

    def change(self):
        """A campaign has drawn its audience, so its tag lets nobody in."""
        events = []
        for person in self.rng.sample(self.people, PEOPLE // 6):
            kind = self.rng.choice(("club", "left", "spring", "consent", "reply", "reply"))
            if kind == "reply":
                self.reply(person)
            elif kind == "consent":
                person.consents = not person.consents
                statement = {"given": person.consents, "at": self.now().isoformat(timespec="milliseconds")}
                events.append(message(f"member:{person.member}", consent={SMS: statement}))
            else:
                person.tags.add(kind)
                events.append(message(f"member:{person.member}", tags=[kind]))
        self.cluster.events(events)

    def reply(self, person):
        """It may come from a former number, and twice."""
        phone = next(filter(model.is_mobile, person.phones), None)
        if not phone:
            return
        text, number, when = self.rng.choice(list(REPLIES)), phone.removeprefix("+86"), self.at(11)
        entries = {"ali": [{"phone_number": number, "content": text, "send_time": f"{when:%Y-%m-%d %H:%M:%S}",
                            "sequence_id": next(self.numbers)}],
                   "ten": {"nationcode": "86", "mobile": number, "text": text,
                           "time": int(when.replace(tzinfo=ZONE).timestamp())}}
        channel = self.rng.choice(list(CHANNELS))
        for _ in range(self.rng.randint(1, 2)):
            self.cluster.call_back(channel, entries[channel])
        person.consents &= not REPLIES[text]

    def report(self):
        """Receipts come late, again and against each other. Only Aliyun's can find a message whose answer was lost."""
        bodies, flows = collections.defaultdict(list), {flow.name: flow for flow in self.flows}
        keys = {(r["template"], r["to"]): r["id"] for r in self.cluster.mock.requests() if r["code"] in (None, *LOST)}
        for person in self.people:
            for name, run in person.runs.items():
                for step in run.records:
                    states = self.rng.choices(("delivered", "failed"), (3, 2), k=self.rng.choice((0, 0, 1, 1, 3)))
                    template = flows[name].templates[step] if run.messages.get(step) else None
                    key = template and keys.get((template.code, person.number(template.channel)))
                    if key and (template.channel == "ali" or run.messages[step] != "unknown"):
                        bodies[template.channel] += [receipt(template.channel, person, key, s) for s in states]
                        run.messages[step] = max((run.messages[step], *states), key=STATES.index)
        for channel, entries in bodies.items():
            self.cluster.call_back(channel, entries)

    def play(self, days, n_kills):
        self.prepare()
        c, first_kill = self.cluster, self.rng.randrange(2)
        for n in range(days):
            self.today += timedelta(n > 0)
            kills = self.plan_answers(n_kills > 0 and n >= first_kill)
            if n > 0:
                c.travel(self.at(12), ["member:m0"])
            for flow in self.flows * (n == 0):
                c.put(flow.kind, flow.name, flow.definition)
            self.compare(self.kill() if kills else None)
            n_kills -= kills
            self.shop()
            self.refuse_for_family()
            self.change()
            self.report()
        self.compare()
        for flow in self.flows:
            c.ctl(flow.kind, "end", flow.name, *PATIENT)
            self.test.assertEqual(c.progress("campaign", flow.name), model.progress(flow, self.people, True), flow)
        requests = [(r["template"], r["to"]) for r in c.mock.requests() if r["code"] in (None, *LOST)]
        self.test.assertEqual(len(set(requests)), len(requests), "a phone has got a step twice")
        self.test.assertGreater(len(requests), 0)


def receipt(channel, person, key, state):
    number, is_delivered = person.number("ali"), state == "delivered"
    if channel == "ali":
        return {"phone_number": number, "success": is_delivered, "biz_id": f"{key[:12]}^0", "out_id": key}
    return {"nationcode": "86", "mobile": number, "report_status": "SUCCESS" if is_delivered else "FAIL",
            "sid": f"99:{key[:12]}"}


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class CampaignModelTest(unittest.TestCase):
    maxDiff = None

    def play(self, seed, days, n_kills):
        with self.subTest(seed=seed):
            play = Play(self, seed)
            try:
                play.play(days, n_kills)
            finally:
                play.cluster.stop()

    def test_one_run(self):
        self.play(SEED, 5, 1)  # seed 1 has a template within three forks, the deepest of trees

    @long_form
    def test_more_runs(self):
        for seed in range(SEED + 1, SEED + 9):
            self.play(seed, 9, 2)


if __name__ == "__main__":
    unittest.main()
