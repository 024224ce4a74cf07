"""Random events, merges, unlinks, edits, days and crashes against model_automations.py.

A round changes each person at most once, so it has one right result, wherever a crash falls. Records and posts only
accumulate, so a wrong one that comes late fails the next round. ONEID_MODEL_SEED chooses other runs.
"""
import collections
import copy
import os
import random
import unittest
from datetime import datetime, timedelta

from automating import GIFT, NUMBERS, ORDER, TravellingCluster, columns_of, message, outcomes
from harness import PATIENT, faketime_library
from marks import long_form, unsanitized
from model_automations import CONDITIONS, Account, Person, key_of, next_record

SEED = int(os.environ.get("ONEID_MODEL_SEED", "1"))
NAMESPACES, FAMILIES = ("member", "tmall", "openid"), 16
DEFINITIONS = {
    "welcome": {"when": "tag(club)", "once": "ever", "exit": "count(order, 2d) >= 1", "steps": [
        GIFT, {"name": "remind", "wait": "3d", "post": "sms", "consent": "marketing.sms"},
        {"name": "last", "wait": "2d", "add": {"points": 5}, "if": "not tag(away)"}]},
    "yearly": {"when": "not tag(away)", "once": "year", "exit": "false", "control": 40, "steps": [
        GIFT, {"name": "last", "wait": "4d", "post": "sms", "service": True}]},
    "monthly": {"when": "tag(club)", "once": "month", "exit": "tag(away)", "steps": [
        {"name": "ask", "wait": "1d", "post": "sms", "service": True},
        {"name": "last", "wait": "2d", "add": {"points": 20}}]},
    "daily": {"when": "count(order, 2d) >= 1", "once": "day", "exit": "tag(away)", "steps": [
        {"name": "thank", "add": {"points": 1}},
        {"name": "last", "wait": "1d", "post": "sms", "service": True, "if": "tag(club)"}]},
}


class Run:
    def __init__(self, test, seed):
        self.test, self.rng, self.now = test, random.Random(seed), datetime(2026, 12, 27, 12)
        self.cluster = TravellingCluster(self.now, shards=3)
        self.definitions, self.paused = {name: copy.deepcopy(d) for name, d in DEFINITIONS.items()}, set()
        self.families = [[Person([Account(f"{ns}:p{i}", rank)]) for rank, ns in enumerate(NAMESPACES)]
                         for i in range(FAMILIES)]
        self.posts, self.seen = set(), collections.Counter()

    def people(self):
        return [person for family in self.families for person in family]

    def event(self, account):
        kind, on = self.rng.choice(("club", "club", "away", "order", "consent")), self.rng.random() < 0.75
        if kind == "order":
            account.orders.append(self.now.date())
            return message(account.identity, event=ORDER)
        if kind == "consent":
            account.consents.append(on)
            return message(account.identity, consent={"marketing.sms": on})
        on = on == (kind == "club")
        account.tags.append((next(NUMBERS), kind, on))
        return message(account.identity, tags={"add" if on else "remove": [kind]})

    def events(self):
        self.cluster.events([self.event(self.rng.choice(person.accounts)) for person in self.people()])

    def relink(self):
        for family in self.rng.sample(self.families, FAMILIES // 2):
            self.rng.shuffle(family)
            accounts = family.pop().accounts
            if len(accounts) == 1:
                other = family.pop()
                self.cluster.ctl("link", accounts[0].identity, other.identity, "--yes", *PATIENT)
                family.append(Person(accounts + other.accounts))
            else:
                self.rng.shuffle(accounts)
                self.cluster.ctl("unlink", *(a.identity for a in accounts), "--yes", *PATIENT)
                family += [Person(accounts[:1]), Person(accounts[1:])]
                self.seen["unlink"] += 1

    def days(self):
        self.now += timedelta(self.rng.choice((1, 1, 2, 3, 20)))
        self.cluster.travel(self.now)

    def edit(self):
        name = self.rng.choice(sorted(self.definitions))
        definition, kind = self.definitions[name], self.rng.choice(("insert", "remove", "wait", "when", "exit"))
        steps = definition["steps"]
        if kind in ("when", "exit"):
            definition[kind] = self.rng.choice(list(CONDITIONS)[2:])
        elif kind == "wait":
            self.rng.choice(steps)["wait"] = f"{self.rng.randint(1, 4)}d"
        elif kind == "remove" and len(steps) > 1:
            steps.remove(self.rng.choice(steps))
        else:
            action = self.rng.choice(({"post": "sms", "service": True}, {"add": {"points": 1000}}))
            steps.insert(self.rng.randint(0, len(steps)), {"name": f"s{next(NUMBERS)}", **action})
        self.cluster.define(name, **definition)

    def pause(self):
        name = min(self.paused, default=self.rng.choice(sorted(self.definitions)))
        self.cluster.automation("resume" if self.paused else "pause", name)
        self.paused ^= {name}

    def advance_model(self):
        """One-IDs, and the lots that are drawn from them, are the cluster's."""
        lots = {name: f'bucket("automation/{name}")' for name in self.definitions if name not in self.paused}
        answers = self.cluster.read([p.identity for p in self.people()], ", ".join(lots.values()))
        for person, answer in zip(self.people(), answers, strict=True):
            for name, lot in lots.items():
                while r := next_record(name, self.definitions[name], person, self.now.date(), answer["measures"][lot]):
                    person.accounts[0].records.append(r)
                    self.seen.update((r.step, r.outcome))
                    if r.outcome == "done" and not r.points:
                        self.posts.add(f"{answer['one_id']}/{key_of(r)}")

    def compare(self, moment):
        c, wanted, found = self.cluster, {p.identity: p.view() for p in self.people()}, {}

        def has_all():
            for who, answer in zip(wanted, c.read(wanted, "points, history(step, 200)"), strict=True):
                found[who] = outcomes(answer["history"]["step"]), answer.get("counters", {}).get("points", 0)
            return all(len(found[who][0]) >= len(steps) for who, (steps, _) in wanted.items())

        try:
            c.wait(has_all, "all due steps")
        finally:
            for who, view in found.items():
                self.test.assertEqual(view, wanted[who], f"{who}, {moment}, {self.now}: {self.definitions}")
        self.test.assertEqual({post.id for post in list(c.receiver.posts)}, self.posts, moment)

    def compare_figures(self):
        """A person counts once, under her best outcome, unless a new run has her on the way to the step again."""
        ranked = ("done", "control", "skipped")
        for name in self.definitions.keys() - self.paused:
            for step, found in columns_of(self.cluster.automation("show", name)).items():
                wanted = collections.Counter()
                for person in self.people():
                    own = [r for r in person.records() if r.automation == name]
                    newest = [r for r in own if r.period == max(r.period for r in own)]
                    had = [r.outcome for r in own if r.step == step]
                    if had and any(r.step == step or r.ends for r in newest):
                        wanted[min(had, key=ranked.index)] += 1
                self.test.assertEqual({key: found[key] for key in ranked if key in found}, wanted, f"{name}/{step}")

    def play(self, cycles):
        c = self.cluster.start()
        self.events()
        for name, definition in self.definitions.items():
            c.define(name, **definition)
        cycle = [self.events, self.events, self.days, self.relink, self.edit, self.pause]
        acts = [act for _ in range(cycles) for act in self.rng.sample(cycle, len(cycle))]
        busy = [i for i, act in enumerate(acts) if act in (self.events, self.days)]
        crashes = dict(zip(self.rng.sample(busy, 5), ("gateway-1", "node-1", "node-1", "router-1", "router-1")))
        self.advance_model()
        self.compare("at first")
        for i, act in enumerate(acts):
            act()
            if i in crashes:
                c.kill(crashes[i])
                c.restart(crashes[i])
                c.wait_serving()
            self.advance_model()
            self.compare(f"round {i} ({act.__name__})")
            if i % len(cycle) == len(cycle) - 1:
                self.compare_figures()
        c.wait_gateway(1)
        c.terminate("gateway-1")
        self.compare("at last")
        self.test.assertLessEqual({"done", "skipped", "control", "entry", "exit", "unlink"}, set(self.seen))


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class AutomationModelTest(unittest.TestCase):
    maxDiff = None

    def play(self, seed, cycles):
        with self.subTest(seed=seed):
            run = Run(self, seed)
            try:
                run.play(cycles)
            finally:
                run.cluster.stop()

    def test_one_run(self):
        self.play(SEED, 6)

    @long_form
    def test_longer_runs(self):
        for seed in range(SEED + 1, SEED + 5):
            self.play(seed, 12)


if __name__ == "__main__":
    unittest.main()
