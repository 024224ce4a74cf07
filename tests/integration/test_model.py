"""Random dirty streams, in which 5 % of the events name one of ten shared keys, under kill -9: the cluster ends
equal to model.py in people, traits, orders, points, refusals and segments. A third of the events are versions, voids
and refunds of a few order numbers, which meet as people merge. ONEID_MODEL_SEED chooses other streams.
"""
import collections
import datetime
import json
import os
import random
import time
import unittest

from harness import ClusterTest
from marks import crowded, heavy, optimised
from model import FIELDS, LIMITS, SCHEMA, SKUS, SOURCES, TEXTS, Event, Model, day_of, expression
from model_orders import COUNTERS, EPOCH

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


def version(rng, line, has_all):
    """No two lines have the same amount, and a line's share has no fraction. Its day may be any."""
    prices = dict(zip(SKUS, (70, 110, 130, 170)))
    skus = {sku: rng.randint(1, 3) for sku in rng.sample(list(SKUS), len(SKUS) if has_all else rng.randrange(4))}
    fields = {"lines": [{"sku": s, "category": SKUS[s], "qty": n, "amount": n * prices[s]} for s, n in skus.items()]}
    if not skus or rng.random() < 0.4:
        fields |= {"amount": rng.choice([99.5, "120.00", "1,299.00", 420]), "category": rng.choice(TEXTS)}
    if rng.random() < 0.1:
        fields["original"] = True
    fields = {"amount": None, "corrects": True} | fields
    line["add"] = {"points": rng.choice([1, 40, 110.00000000000001, 999]), "miles": rng.choice([1, 2, 40, 333])}
    return fields


def refund(rng, line, has_all):
    """Each id has lines of its own, so the refunds of an order may be taken in any order. Only an order that has all
    products can price each line."""
    name, goods = rng.choice([("R1", {"sku": "N1"}), ("R2", {"sku": "D2"}), ("R3", {"category": TEXTS[2]})])
    numbers = rng.choice([{}, {"qty": 1}, {"qty": 2}, {"amount": 30}, {"qty": 1, "amount": 50}]) if "sku" in goods else {}
    amount, lines = {"amount": rng.choice([10, -10, "33.33", 420])}, {"lines": [goods | numbers]}
    priced = lines if has_all or "amount" in numbers else amount
    fields = rng.choice([{"refund": name}, {"refund": True} | amount, {"refund": name, "void": True}]
                        + 2 * [{"refund": name} | parts for parts in (amount, priced, priced, amount | lines)])
    if len(fields) > 1:
        line["add"] = rng.choice([{}, {}, {"points": rng.choice([5, -5]), "miles": 7}])
    return fields


def record(rng, line, number, is_in_order):
    """Makes a message of a record out of the line. Only a stream that is sent in order may leave `updated` out."""
    dice, line["add"], key = rng.random(), {}, rng.choice(["A1", "A1", "双11-2"])
    make = version if dice < 0.6 else refund
    fields = make(rng, line, key != "A1") if dice < 0.92 else {"void": True}
    if not is_in_order or rng.random() < 0.6:
        fields["updated"] = (int(time.time()) // 3600 - rng.randint(1, 72)) * 3600000 + number % 3600000
        line["ts"] = rng.choice([fields["updated"]] + 4 * [line["ts"]])
    else:
        line["ts"] += number % 3600000  # a return to an earlier version would be refused
    if rng.random() < 0.2:
        fields["currency"] = rng.choice(["USD", "JPY", "RMB", "CNY"])
    line["event"] = {"name": "order", "order_no": key, **fields}
    if fields.get("refund") is not True and "updated" in fields and rng.random() < 0.3:
        line["message_id"] = line["event"]["order_no"]
    return line


def set_change(rng):
    some, other = ([rng.choice([x, x, f" {x}\u3000"]) for x in rng.sample(TEXTS, n)] for n in (2, rng.randrange(3)))
    return rng.choice([some, some, {"add": some, "remove": other}, {"remove": some}, {"set": other}, None])


def body(rng, number, is_in_order=False):
    """Few different times, so that many are equal."""
    ts = int(time.time()) // 3600 * 3600000 - rng.choice([0, 0, 1, 2, 29, 30, 99, 100, 500]) * 86400000
    traits = {"city": rng.choice(TEXTS + [None]), "shop": rng.choice(TEXTS), "nick": rng.choice(TEXTS + [None]),
              "best": rng.choice([0, -1, 1.5, 40]), "interests": set_change(rng)}
    line = {"message_id": f"m{number}", "ts": ts, "source": rng.choice(SOURCES + ["app"]),
            "traits": dict(rng.sample(list(traits.items()), rng.randrange(3))),
            "tags": {verb: rng.sample(TEXTS, rng.randrange(2)) for verb in ("add", "remove")},
            "add": {"points": rng.choice([1, 2, 40, -10, 10 ** 12])}}
    if rng.random() < 0.35:
        return record(rng, line, number, is_in_order)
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


def placeholders():
    """Send these first. Over 64 people of one shard then have each number, so no order moves to another buyer."""
    now = int(time.time()) * 1000
    lines = [{"message_id": f"p{i}{key}", "ts": now - i * 120000, "source": "app", "ids": {"member": f"placeholder{i}"},
              "traits": {}, "tags": {}, "add": {"points": 1}, "event": {"name": "order", "order_no": key, "amount": 1}}
             for i in range(66 * 5) for key in ("A1", "双11-2")]
    return [Event(line, list(line["ids"].items()), ()) for line in lines]


def dirt(rng):
    """Shared keys, and values that are nobody's."""
    return [rng.choice(SHARED)] * (rng.random() < 0.05), [rng.choice(JUNK)] * (rng.random() < 0.02)


def tangled(rng, numbers, most_ids):
    """Any identities meet, so that the order of the events decides which links the limits refuse."""
    events = []
    for number in numbers:
        shared, junk = dirt(rng)
        ids = [identity(rng.choice(list(LIMITS)), rng.randrange(400)) for _ in range(rng.randint(1, most_ids - len(shared)))]
        line = body(rng, number, is_in_order=True)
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


def shown(item):
    """What the history and the model both say of a record."""
    return (float(item["fields"]["amount"]), item["fields"].get("category"), {c: n for c, n in item["counters"].items() if n},
            [(line["sku"], line["qty"], float(line["amount"])) for line in item["lines"]])


@optimised
@crowded
@heavy
class ModelTest(ClusterTest):
    options = {"shards": 5, "replicas": 3, "routers": 2, "schema": SCHEMA, "limits": "limits: {checkpoint_seconds: 2}"}

    def setUp(self):
        super().setUp()
        self.rng, self.model, self.files = random.Random(SEED), Model(), 0
        self.cluster.finish([self.cluster.importer(self.write(placeholders()))])

    def write(self, events):
        self.files += 1
        path = os.path.join(self.cluster.folder, f"{self.files}.jsonl")
        with open(path, "w", encoding="utf-8") as f:
            for e in events:
                self.model.take(e)
                print(json.dumps(e.line), file=f)
        return path

    def send(self, events):
        self.cluster.finish([self.cluster.importer(self.write(events), "--in-flight", "1")])

    def send_under_kills(self, streams, in_flight):
        c, paths, n_events = self.cluster, list(map(self.write, streams)), sum(map(len, streams))
        first = c.stats()["events"]
        importers = [c.importer(path, "--in-flight", str(in_flight)) for path in paths]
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
            row |= {counter: row[counter] or 0 for counter in COUNTERS}
            self.assertEqual({k: sorted(row[k] or []) if isinstance(v, list) else row[k] for k, v in view.items()}, view, person.ids)

    def compare_orders(self, people, today):
        people = [p for p in people if not min(p.ids)[1].startswith("placeholder")]
        for person in self.rng.sample([p for p in people if any(o.key for o in p.all_orders)], 25):
            key, orders = ":".join(min(person.ids)), person.all_orders
            accounts = self.cluster.json("points", key)["counters"]
            lots = {(datetime.date.fromisoformat(lot["last_day"]) - EPOCH).days: lot["amount"]
                    for lot in accounts["miles"]["lots"]}
            self.assertEqual((lots, accounts["miles"]["carried"]), (person.lots(today), 0), key)
            items = [i for i in self.cluster.json("history", key, "--all", "--limit", "3")["items"] if i["state"] == "stands"]
            self.assertEqual({i["key"]: shown(i) for i in items if "key" in i},
                             {o.key: shown({"fields": o._asdict(), **o._asdict()}) for o in orders if o.key}, key)

    def compare_segments(self, views):
        for _ in range(100):
            today = day_of(int(time.time() - 5) * 1000)
            text, holds = expression(self.rng, today)
            count = self.cluster.count(text)
            if today == day_of(int(time.time() + 5) * 1000):  # not at midnight
                self.assertEqual(count, sum(bool(holds(p, v)) for p, v in views.items()), text)

    def compare(self):
        today = day_of(int(time.time()) * 1000)
        c, views = self.cluster, {p: p.view(today) for p in self.model.people()}
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        self.compare_people(views)
        self.assertEqual((c.count("true"), c.stats()["events"]), (len(views), sum(len(p.lines) for p in views)))
        self.assertEqual({reason for _, _, reason in self.model.refused}, {"limit", "non_bridging", "blocked"})
        self.assertEqual(*(set(self.model.comparable(r).items()) for r in (self.refusals(), self.model.refused)))
        self.compare_orders(sorted(views, key=lambda p: min(p.ids)), today)
        self.compare_segments(views)
        self.assertEqual(c.json("check", check=False)["findings"], [])

    def test_tangled_identities_one_event_at_a_time(self):
        """Under kills each event has one link: of several, helpers may finish a later one first (docs/internals/protocol.md)."""
        self.send(tangled(self.rng, range(1000), 4))
        self.send_under_kills([tangled(self.rng, range(1000, 2000), 2)], 1)
        self.compare()

    def test_customers_and_clerks_from_three_importers_at_once(self):
        clerks = [event(self.rng, body(self.rng, -1 - i), [identity("member", 9000000 + i), key]) for i, key in enumerate(SHARED)]
        self.send(clerks)
        events = customers(self.rng, 20000)
        self.send_under_kills([events[i::3] for i in range(3)], 64)
        self.compare()


if __name__ == "__main__":
    unittest.main(verbosity=2)
