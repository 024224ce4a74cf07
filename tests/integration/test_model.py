"""Random dirty streams, in which 5 % of the events name one of ten shared keys, under kill -9: the cluster ends
equal to model.py in people, traits, sums, refusals and segments. ONEID_MODEL_SEED chooses other streams.
"""
import collections
import json
import os
import random
import time
import unittest

from harness import ClusterTest
from model import FIELDS, LIMITS, SCHEMA, SOURCES, TEXTS, Event, Model, day_of, expression

SEED = int(os.environ.get("ONEID_MODEL_SEED", "1"))
JUNK = [("openid", "[object Object]"), ("member", "0"), ("openid", "张**"), ("email", "noreply@shop.cn"), ("order", "false")]
FULL_WIDTH = str.maketrans("0123456789", "０１２３４５６７８９")


def identity(ns, n):
    return ns, {"phone": f"+86139{n + 10000000}", "email": f"u{n}@shop.cn"}.get(ns, f"k{n}")


SHARED = [identity(ns, 9000000 + i) for i, ns in enumerate(2 * ["phone", "phone", "email", "openid", "device"])]


def written(rng, ns, value):
    """As keyboards, address books and spreadsheets write it."""
    if ns == "phone":
        n = value[3:]
        return rng.choice([value, n, f"0086 {n}", f"0{n}", f"{n}.0", n.translate(FULL_WIDTH), f"\u202d{n[:3]}\xa0{n[3:]}\u202c"])
    return rng.choice([value, f" {value}\u3000", value.upper() if ns == "email" else value])


def body(rng, number):
    """Few different times, so that many are equal."""
    ts = int(time.time()) // 3600 * 3600000 - rng.choice([0, 0, 1, 2, 29, 30, 99, 100, 500]) * 86400000
    traits = {"city": rng.choice(TEXTS + [None]), "shop": rng.choice(TEXTS), "nick": rng.choice(TEXTS + [None]),
              "best": rng.choice([0, -1, 1.5, 40]), "interests": rng.sample(TEXTS, 2), "undeclared": True}
    line = {"message_id": f"m{number}", "ts": ts, "source": rng.choice(SOURCES + ["app"]),
            "traits": dict(rng.sample(list(traits.items()), rng.randrange(3))),
            "tags": {verb: rng.sample(TEXTS, rng.randrange(2)) for verb in ("add", "remove")},
            "add": {"points": rng.choice([1, 2, 40, -10, 10 ** 12])}}
    if rng.random() < 0.6:
        line["event"] = {"name": "order", "amount": rng.choice([0.1, 0.2, "99.50", -5, 9 * 10 ** 12]), "category": rng.choice(TEXTS)}
    return line


def event(rng, line, ids, junk=()):
    ids, named = list(dict.fromkeys(ids)), collections.defaultdict(list)
    for ns, value in ids:
        named[ns].append(written(rng, ns, value))
    for ns, value in junk:
        named[ns].append(value)
    return Event({**line, "ids": named}, ids, junk)


def dirt(rng):
    """Shared keys, and values that are nobody's."""
    return [rng.choice(SHARED)] * (rng.random() < 0.05), [rng.choice(JUNK)] * (rng.random() < 0.02)


def tangled(rng, numbers, most_ids):
    """Any identities meet, so that the order of the events decides which links the limits refuse."""
    events = []
    for number in numbers:
        shared, junk = dirt(rng)
        ids = [identity(rng.choice(list(LIMITS)), rng.randrange(400)) for _ in range(rng.randint(1, most_ids - len(shared)))]
        line = body(rng, number)
        if events and rng.random() < 0.1:  # a copy, under one of the same identities and others
            line, same, _ = rng.choice(events[-50:])
            ids[0] = rng.choice(same)
        events.append(event(rng, line, ids + shared, junk))
    return events


def customers(rng, n):
    """People who are first met under single keys and stay within their limits, and whose member cards keep them apart
    from the clerks who hold the shared keys: the outcome is the same in any order."""
    events = []
    for number in range(n):
        who = rng.randrange(n // 8)
        own = [identity(ns, who * 2 + k) for ns in ("openid", "order", "email", "phone") for k in (0, 1)]
        member, (shared, junk), line = [identity("member", who)], dirt(rng), body(rng, number)
        has_card = shared or junk or rng.random() < 0.3
        for _ in range(2 if has_card and rng.random() < 0.2 else 1):
            ids = member + rng.sample(own, rng.randrange(3)) + shared if has_card else rng.sample(own, rng.randint(1, 2))
            events.append(event(rng, line, ids, junk))
    rng.shuffle(events)
    return events


class ModelTest(ClusterTest):
    options = {"shards": 5, "replicas": 3, "routers": 2, "schema": SCHEMA, "limits": "limits: {checkpoint_seconds: 2}"}

    def setUp(self):
        super().setUp()
        self.rng, self.model, self.files = random.Random(SEED), Model(), 0

    def send(self, events, in_flight):
        """Returns the running importer."""
        self.files += 1
        path = os.path.join(self.cluster.folder, f"{self.files}.jsonl")
        with open(path, "w", encoding="utf-8") as f:
            for e in events:
                self.model.take(e)
                print(json.dumps(e.line), file=f)
        return self.cluster.importer(path, "--in-flight", str(in_flight))

    def kill_during(self, importers, n_events):
        c = self.cluster
        first = c.stats()["events"]
        for turn, victim in enumerate(self.rng.sample(sorted(c.processes), len(c.processes)), 1):
            c.wait(lambda: c.stats()["events"] >= first + turn * n_events // 8, "the import goes on")
            c.kill(victim)
            (c.start_node if victim.startswith("node") else c.start_router)(int(victim[-1]))
        c.finish(importers)

    def refusals(self):
        found, cursor = collections.Counter(), []
        while cursor[1:] != [""]:
            page = self.cluster.json("refused", "--limit", "1000", *cursor)
            for row in page["refused"]:
                found[row["id"], row["with"], row["reason"]] += row["times"]
            cursor = ["--cursor", page["cursor"]]
        return found

    def compare_people(self, views):
        out = os.path.join(self.cluster.folder, "people.jsonl")
        self.cluster.ctl("export", "true", "--fields", ",".join(FIELDS), "--ids", ",".join(LIMITS), "--out", out)
        with open(out, encoding="utf-8") as f:
            rows = {frozenset((ns, value) for ns, values in row["ids"].items() for value in values): row for row in map(json.loads, f)}
        self.assertEqual(set(rows), {frozenset(p.ids) for p in views})
        for person, view in views.items():
            row = rows[frozenset(person.ids)]
            self.assertEqual({k: sorted(row[k] or []) if isinstance(v, list) else row[k] for k, v in view.items()}, view, person.ids)

    def compare_segments(self, views):
        for _ in range(100):
            today = day_of(int(time.time() - 5) * 1000)
            text, holds = expression(self.rng, today)
            count = self.cluster.count(text)
            if today == day_of(int(time.time() + 5) * 1000):  # not at midnight
                self.assertEqual(count, sum(bool(holds(p, v)) for p, v in views.items()), text)

    def compare(self):
        c, views = self.cluster, {p: p.view() for p in self.model.people()}
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        self.compare_people(views)
        self.assertEqual((c.count("true"), c.stats()["events"]), (len(views), sum(len(p.lines) for p in views)))
        self.assertEqual({reason for _, _, reason in self.model.refused}, {"limit", "non_bridging", "blocked"})
        self.assertEqual(*(set(self.model.comparable(r).items()) for r in (self.refusals(), self.model.refused)))
        self.compare_segments(views)
        self.assertEqual(c.json("check", check=False)["findings"], [])

    def test_tangled_identities_one_event_at_a_time(self):
        """Under kills each event has one link: of several, helpers may finish a later one first (docs/internals/protocol.md)."""
        self.cluster.finish([self.send(tangled(self.rng, range(1000), 4), 1)])
        self.kill_during([self.send(tangled(self.rng, range(1000, 2000), 2), 1)], 1000)
        self.compare()

    def test_customers_and_clerks_from_three_importers_at_once(self):
        clerks = [event(self.rng, body(self.rng, -1 - i), [identity("member", 9000000 + i), key]) for i, key in enumerate(SHARED)]
        self.cluster.finish([self.send(clerks, 1)])
        events = customers(self.rng, 20000)
        self.kill_during([self.send(events[i::3], 64) for i in range(3)], 20000)
        self.compare()


if __name__ == "__main__":
    unittest.main(verbosity=2)
