"""Watches, webhooks, listings and exports through splits, under writes."""
import concurrent.futures
import json
import os
import threading
import unittest

from harness import KEY, PATIENT
from test_push import Members, PushTest, Receiver, Stream
from test_watch import Consumer, listed, tagged, watch_once

STEADY, FLIPPING = range(1000, 1600), range(60)


class SplitWatchTest(PushTest):
    def setUp(self):
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        hook = {"name": "crm", "segment": "vips", "url": self.receiver.url, "secret_file": "secret", "from": "start"}
        c = self.start([hook], gateways=1, role="admin", nodes=2, shards=1, routers=2)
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
        out = self.cluster.ctl("watch", "--fields", "points", "--once", "--json", "--cursor-file", self.path("points"), *args)
        return [e for e in map(json.loads, out.stdout.splitlines()) if "event" in e]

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
        self.assertEqual(sorted(first["members"] + second["members"] + self.list_the_rest(second, "--stale")), self.steady)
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


if __name__ == "__main__":
    unittest.main()
