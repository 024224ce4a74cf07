"""Watches, webhooks, listings and exports through splits, under writes."""
import concurrent.futures
import copy
import json
import os
import random
import shutil
import threading
import unittest

from harness import KEY, PATIENT
from marks import heavy, long_form, unsanitized
from test_push import Members, PushTest, Receiver, Stream
from test_watch import Consumer, event, listed, tagged, watch_once
from test_watch_fields import replay

STEADY, FLIPPING = range(1000, 1600), range(60)


class SplitWatchCase(PushTest):
    options = {"nodes": 2, "shards": 1}

    def setUp(self):
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        hook = {"name": "crm", "segment": "vips", "url": self.receiver.url, "secret_file": "secret", "from": "start"}
        c = self.start([hook], gateways=1, role="admin", routers=2, **self.options)
        c.events([tagged(p, "steady") for p in STEADY] + [tagged(p, "vip") for p in FLIPPING])
        self.steady = sorted(listed(c, "tag(steady)"))
        self.rounds = 0

    def path(self, name):
        return os.path.join(self.cluster.folder, name)

    def grow(self, shards, *options):
        self.cluster.ctl("rebalance", "--shards", str(shards), "--yes", *options)

    def n_shards(self):
        return len(self.cluster.stats()["shards"])

    def page(self, cursor, *options, router=None):
        return self.cluster.json("list", "tag(steady)", "--limit", "70", *(["--cursor", cursor] if cursor else []),
                                 *options, *PATIENT, router=router)

    def list_the_rest(self, page, *options):
        members = []
        while page["cursor"]:
            page = self.page(page["cursor"], *options, router=1 + len(members) // 70 % 2)
            members += page["members"]
        return members

    def watch_points(self, *args):
        out = self.cluster.ctl("watch", "--fields", "points", "--once", "--json",
                               "--cursor-file", self.path("points"), *args)
        return [e for e in map(json.loads, out.stdout.splitlines()) if "event" in e]


class SplitWatchTest(SplitWatchCase):
    def write_until(self, stop):
        """Each round is one transition and one point for each of FLIPPING."""
        while not stop.is_set():
            self.rounds += 1
            self.cluster.events([{**tagged(p, "vip", self.rounds % 2 == 0), "add": {"points": 1}} for p in FLIPPING],
                                router=1 + self.rounds % 2)
            self.cluster.ctl("export", "tag(steady)", "--format", "jsonl", "--out", self.path("export"), *PATIENT)
            with open(self.path("export"), encoding="utf-8") as f:
                self.assertEqual(sorted(json.loads(line)["one_id"] for line in f), self.steady)
            stop.wait(0.1)

    def test_every_reader_gets_everything_once(self):
        c, early, streamed, stop = self.cluster, Consumer(), Members(), threading.Event()
        watch_once(c, early, "vips", self.path("vips"), "--from", "start")
        self.watch_points("--from", "now")
        stream = Stream(c.gateway_ports[0], "vips/watch?from=start", KEY)
        self.addCleanup(stream.close)
        stream.read_until(lambda: len(streamed.seen) == len(FLIPPING), streamed)
        c.wait(lambda: len(self.receiver.told.seen) == len(FLIPPING), "the webhook has the members")
        first = self.page("", "--stale")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(self.write_until, stop)
            try:
                self.grow(2, "--wait")
                second = self.page(first["cursor"], "--stale")
                self.grow(4, "--wait")
                rounds = self.rounds
                c.wait(lambda: self.rounds > rounds or writer.done(), "a round begins after the splits")
            finally:
                stop.set()
            writer.result()

        self.assertEqual(self.n_shards(), 4)
        rest = self.list_the_rest(second, "--stale")
        self.assertEqual(sorted(first["members"] + second["members"] + rest), self.steady)
        vips, total = self.vips(), len(FLIPPING) * (1 + self.rounds)
        watch_once(c, early, "vips", self.path("vips"))
        self.assertEqual((early.members, early.events, early.repeated), (vips, total, 0))
        self.assertEqual({shard for shard, _, _ in early.positions}, {0, 1, 2, 3})
        stream.read_until(lambda: len(streamed.seen) >= total, streamed)
        c.wait(lambda: len(self.receiver.told.seen) >= total, "the webhook has all")
        for told in streamed, self.receiver.told:
            self.assertEqual((told.members, len(told.seen), told.mistakes, told.repeats), (vips, total, [], 0))
        # The parents have pruned, so the values of their transitions come from the children.
        changes = self.watch_points()
        self.assertEqual([e.get("values") for e in changes], [{"points": self.rounds}] * (total - len(FLIPPING)))

    def test_a_split_waits_for_a_held_listing(self):
        c = self.cluster
        first = self.page("")
        self.grow(2)
        c.wait(lambda: any("waits for listings" in c.log(f"node-{i}") for i in (1, 2)), "the parent waits")
        self.assertEqual(self.n_shards(), 1)
        self.assertEqual(sorted(first["members"] + self.list_the_rest(first)), self.steady)
        c.wait(lambda: self.n_shards() == 2, "the shard forks")
        late = c.ctl("list", "tag(steady)", "--cursor", first["cursor"], check=False)
        self.assertEqual((late.returncode, late.stdout), (1, ""))
        self.assertIn("begin again", late.stderr)


@unsanitized
@heavy
@long_form
class SplitWatchLongTest(SplitWatchCase):
    options = {"nodes": 3, "shards": 2, "replicas": 3}

    def merge_until(self, stop):
        """Visitors enter or not, log in as other people, and may leave."""
        rng = random.Random(1)
        while not stop.is_set():
            self.rounds += 1
            people = range(10000 + 100 * self.rounds, 10100 + 100 * self.rounds)
            apart, logins = [], []
            for p in people:
                ids = {"openid": f"o{p}"}
                apart += [event(ids=ids, tags={"add": [rng.choice(["vip", "other"])]}, add={"points": 1}),
                          {**tagged(p, rng.choice(["vip", "other"])), "add": {"points": 2}}]
                logins.append(tagged(p, "vip", rng.random() < 0.7))
                logins[-1]["ids"].update(ids)
            self.cluster.events(apart)
            self.cluster.events(logins)

    def test_merges_and_dying_nodes_lose_no_transition(self):
        c, early, stop, rng = self.cluster, Consumer(), threading.Event(), random.Random(2)
        watch_once(c, early, "vips", self.path("early"), "--from", "start")
        live = copy.deepcopy(early)
        shutil.copy(self.path("early"), self.path("live"))
        self.watch_points("--from", "now")
        c.wait(lambda: len(self.receiver.told.seen) == len(FLIPPING), "the webhook has the members")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(self.merge_until, stop)
            try:
                self.grow(6)
                while self.n_shards() < 6 and not writer.done():
                    node = rng.randint(1, 3)
                    stop.wait(rng.uniform(3, 7))
                    c.kill(f"node-{node}")
                    c.start_node(node)
                    c.wait_serving()
                    watch_once(c, live, "vips", self.path("live"))
            finally:
                stop.set()
            writer.result()
        c.wait(lambda: c.ctl("rebalance", "--simulate", check=False).returncode == 0, "the task ends")
        vips = self.vips()
        for consumer, name in (early, "early"), (live, "live"):
            watch_once(c, consumer, "vips", self.path(name))
            self.assertEqual((consumer.members, consumer.repeated), (vips, 0))
        self.assertEqual(early.positions, live.positions)
        c.wait(lambda: len(self.receiver.told.seen) >= early.events, "the webhook has all")
        self.assertEqual((self.receiver.told.members, self.receiver.told.mistakes), (vips, []))
        held = replay((e["one_id"], e.get("values")) for e in self.watch_points())
        self.assertEqual(held, dict.fromkeys(listed(c, "points > 0"), {"points": 3}))


if __name__ == "__main__":
    unittest.main()
