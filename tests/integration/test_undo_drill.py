"""A wrong file is undone while others write and a node dies. A twin cluster never has the file
(docs/reference/undo.md)."""
import json
import os
import random
import signal
import time
import unittest

from harness import PATIENT, Cluster
from marks import heavy, optimised
from test_sdks import small_schema
from undoing import Asked, assert_same, lines, people

REAL, MERGES, FALSE, WRONG_LINES = 1500, 300, 1000, 5000
CITIES = ("上海", "北京", "杭州", "成都")
QUESTIONS = ("true", "city = 上海", "tag(vip)", "tag(wrong)", "points >= 100", "count(order, 30d) >= 2",
             "sum(order.amount, 90d) >= 500", "level = silver")


class Shop:
    """Each message has its own time, so the order of their arrival decides nothing."""

    def __init__(self, seed):
        self.rng = random.Random(seed)
        start_ms = int(time.time()) * 1000 - 20 * 86400000
        self.times = iter(self.rng.sample(range(start_ms, start_ms + 15 * 86400000, 1000), 20000))
        self.orders = []

    def message(self, ids, **parts):
        ts = next(self.times)
        return {"message_id": f"m{ts}", "ts": ts, "source": self.rng.choice(("crm", "tmall")), "ids": ids, **parts}

    @staticmethod
    def keys(who):
        return {"tmall": f"t{who}", "phone": f"139{who:08}"}

    def one_key(self, who):
        return dict([self.rng.choice(list(self.keys(who).items()))])

    def order(self, ids, number=None):
        """With `number`, a new version of that order."""
        message = self.message(ids, counters={"points": self.rng.randint(1, 90), "growth": self.rng.randint(1, 600)})
        message["event"] = {"name": "order", "order_no": number or f"SO{message['ts']}", "updated": message["ts"],
                            "amount": self.rng.randint(5, 500)}
        self.orders += [] if number else [(ids, message["event"]["order_no"])]
        return message

    def anything(self, ids, tag):
        kind = self.rng.random()
        if kind < 0.5:
            return self.order(ids)
        if kind < 0.6 and self.orders:
            return self.order(*self.rng.choice(self.orders))
        if kind < 0.7:
            return self.message(ids, event={"name": "view", "category": "shoes"})
        return self.message(ids, traits={"city": self.rng.choice(CITIES), "birth_year": self.rng.randint(1960, 2005)},
                            tags={self.rng.choice(("add", "remove")): [tag]})

    def members(self):
        return [self.message(self.keys(who), traits={"city": self.rng.choice(CITIES)}) for who in range(REAL)]

    def traffic(self, n):
        """Also new keys of real people."""
        def one(who):
            if self.rng.random() < 0.1:
                return self.message({**self.one_key(who), "openid": f"o{self.rng.getrandbits(48)}"})
            return self.anything(self.one_key(who), "vip")
        return [one(self.rng.randrange(REAL)) for _ in range(n)]

    def wrong_file(self):
        good_orders = list(self.orders)
        rows = [self.order({"tmall": f"t{2 * i}", "phone": self.keys(2 * i + 1)["phone"]}) for i in range(MERGES)]
        rows += [self.order(self.keys(REAL + i)) for i in range(FALSE)]
        self.orders = good_orders
        while len(rows) < WRONG_LINES:
            rows.append(self.anything(self.one_key(self.rng.randrange(REAL)), self.rng.choice(("vip", "wrong"))))
        self.rng.shuffle(rows)
        return rows


@optimised
@heavy
class DrillTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.cluster = Cluster(nodes=4, shards=4, replicas=3, schema=small_schema()).start()
        self.addCleanup(self.cluster.stop)
        self.good = []

    def begin(self, events, *options):
        path = os.path.join(self.cluster.folder, f"{events[0]['message_id']}-{len(self.good)}.jsonl")
        with open(path, "w", encoding="utf-8") as f:
            f.write(lines(events))
        importer = self.cluster.importer(path, *options)
        self.addCleanup(importer.kill)
        return importer

    def begin_good(self, events, *options):
        self.good += events
        return self.begin(events, *options)

    def choose_nodes(self):
        """The leader of shard 0; and two others, without which it decides, but some shard cannot go on."""
        shards = self.cluster.json("status", check=False)["shards"]
        leader, first = shards[0]["leader"], set(shards[0]["holders"])
        stranger = ({1, 2, 3, 4} - first).pop()
        holders = next(set(s["holders"]) for s in shards if stranger in s["holders"])
        return leader, (stranger, min(holders - {stranger, leader}))

    def signal_nodes(self, nodes, number):
        for node in nodes:
            self.cluster.processes[f"node-{node}"].send_signal(number)

    def state_of(self, import_id):
        return next(i["state"] for i in self.cluster.json("imports", *PATIENT)["imports"] if i["id"] == import_id)

    def undo_while_a_node_dies(self, import_id, shop):
        c = self.cluster
        undo = Asked(c, import_id)
        self.addCleanup(undo.close)
        victim, held = self.choose_nodes()
        self.signal_nodes(held, signal.SIGSTOP)
        try:
            writers = [self.begin_good(shop.traffic(1000), "--no-undo", "--in-flight", "16")]
            undo.answer("y")
            c.wait(lambda: self.state_of(import_id) == "undoing", "the undo is decided")
            c.kill(f"node-{victim}")
        finally:
            self.signal_nodes(held, signal.SIGCONT)
        writers.append(self.begin_good(shop.traffic(1000), "--in-flight", "16"))
        status, rest = undo.finish()
        self.assertEqual(status, 0, rest)
        self.assertIn(f"Import {import_id} is undone.", rest)
        c.finish(writers)
        c.start_node(victim)

    def test_the_cluster_equals_one_that_never_had_the_file(self):
        c, shop = self.cluster, Shop(62)
        c.finish([self.begin_good(shop.members() + shop.traffic(1000), "--no-undo")])
        beside, wrong = shop.traffic(1000), shop.wrong_file()
        writer, sender = self.begin_good(beside, "--no-undo", "--in-flight", "64"), self.begin(wrong, "--json")
        summary = json.loads(sender.communicate()[0])
        c.finish([writer])
        self.assertEqual((summary["sent"], summary["rejected"], summary["refused_links"]), (WRONG_LINES, 0, 0))
        import_id = summary["import"]["id"]
        c.wait(lambda: c.stats()["merging"] == 0, "merges end")
        self.assertEqual(c.count("true"), REAL - MERGES + FALSE)
        preview = c.json("import", "undo", import_id, "--preview", *PATIENT)["preview"]
        self.assertEqual((preview["people_gone"], preview["people_parted"]), (FALSE, MERGES))

        copies = shop.rng.sample(wrong, 400)
        c.finish([self.begin_good(copies[:200]), self.begin_good(copies[200:], "--no-undo")])
        self.undo_while_a_node_dies(import_id, shop)

        twin = Cluster(nodes=1, shards=2, schema=small_schema()).start()
        self.addCleanup(twin.stop)
        twin.ctl("import", "-", "--no-undo", *PATIENT, data=lines(self.good))
        assert_same(self, people(c), people(twin))
        self.assertEqual({q: c.count(q) for q in QUESTIONS}, {q: twin.count(q) for q in QUESTIONS})
        for figure in ("profiles", "identities"):
            self.assertEqual(c.stats()[figure], twin.stats()[figure], figure)
        c.wait(lambda: c.ctl("check", "--quick", check=False).returncode == 0, "the killed node has caught up")
        self.assertEqual(c.json("check", *PATIENT)["findings"], [])
