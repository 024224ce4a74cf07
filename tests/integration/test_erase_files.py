"""An erased person leaves every file of every data folder. All that the person has carries a mark."""
import json
import os
import pathlib
import re
import shutil
import unittest

from harness import IDENTITIES, PATIENT, Cluster, read_files
from marks import heavy, optimised, promise, threaded

SHARDS, OTHERS = 2, 600
SCHEMA = IDENTITIES + """traits:
  - {name: city, type: enum}
  - {name: name, type: string}
  - {name: interests, type: set}
  - {name: points, type: counter, expires: {months: 12, at: year_end}}
events:
  order: {fields: {amount: number, category: enum}, metrics: [count, sum(amount)], keep_days: 400}
"""
INDEXED = {"city", "name", "interest", "tag", "source", "category"}
STORED = INDEXED | {"member", "openid", "message"}


def mark(kind, n):
    return f"zqx_{kind}_{n}"


def plain(kind, n):
    return f"other_{kind}_{n}"


def event(text, n, ids):
    return {"message_id": text("message", n), "source": text("source", n % 10), "ids": ids,
            "traits": {"city": text("city", n), "name": text("name", n), "interests": [text("interest", n)]},
            "tags": [text("tag", n % 10)], "add": {"points": 5},
            "event": {"name": "order", "amount": 7, "category": text("category", n % 10)}}


def other(n):
    return event(plain, n, {"member": plain("member", n), "openid": plain("openid", n)})


class EraseFilesTest(unittest.TestCase):
    def open(self, nodes=3, replicas=3, scrub_seconds=43200):
        self.cluster = Cluster(nodes=nodes, shards=SHARDS, replicas=replicas, schema=SCHEMA,
                               limits=f"limits: {{checkpoint_seconds: 1, scrub_seconds: {scrub_seconds}}}").start()
        self.addCleanup(self.cluster.stop)
        self.data = pathlib.Path(self.cluster.folder, "data")
        self.others = 0
        self.add_others(OTHERS)
        self.add_person()
        for pattern, kinds in (("*/log/*.seg", STORED), ("*/shard-*/*.mdb", STORED), ("*/shard-*/index*", INDEXED)):
            self.cluster.wait(lambda p=pattern, k=kinds: list(self.found(p).values()).count(k) >= replicas,
                              f"all marks are in {pattern}")

    def add_others(self, n):
        self.cluster.events([other(self.others + i) for i in range(n)])
        self.others += n

    def add_person(self):
        """Of six profiles, with overwritten values, a refused link, and a wrong link that is undone."""
        c = self.cluster
        member = {"member": mark("member", 0)}
        c.events([event(mark, i, {"openid": mark("openid", i)}) for i in range(6)] +
                 [{"message_id": "stranger", "ids": {"tmall": "stranger"}}])
        c.events([event(mark, 10 + i, {**member, "openid": mark("openid", i)}) for i in range(6)])
        c.events([event(mark, 20, {**member, "openid": plain("openid", 1)}), event(mark, 21, {**member, "tmall": "stranger"})])
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        self.assertIn(mark("member", 0), c.ctl("refused", "--json").stdout)
        c.ctl("unlink", "tmall:stranger", f"member:{mark('member', 0)}", "--yes", *PATIENT)

    def erase(self):
        self.cluster.ctl("erase", f"member:{mark('member', 0)}", "--yes", *PATIENT)

    def found(self, pattern="**/*"):
        """The kinds of marks in each file that has any. An index and its changes count as one."""
        files = {}
        for path, data in read_files(self.data, pattern):
            kinds = {k.decode() for k in re.findall(rb"zqx_([a-z]+)_", data)}
            if kinds:
                files.setdefault(path.removesuffix(".changes"), set()).update(kinds)
        return files

    def wait_scrubbed(self, replicas):
        def is_done():
            shards = json.loads(self.cluster.ctl("status", "--json", check=False).stdout or "{}").get("shards", [])
            counts = [[(r["erasures"], r["scrubbed"]) for r in s["replicas"] if "erasures" in r] for s in shards]
            return len(counts) == SHARDS and all(c and max(c)[0] > 0 and c == [(max(c)[0],) * 2] * replicas for c in counts)
        self.cluster.wait(is_done, f"{replicas} replicas of each shard say that they are scrubbed")

    def check_clean(self, replicas=3):
        c = self.cluster
        self.wait_scrubbed(replicas)
        self.assertEqual(self.found(), {})
        self.assertEqual(c.count("points = 5 and sum(order.amount, 30d) = 7"), self.others)
        self.assertEqual(c.count(f'count(order where category = "{plain("category", 3)}", 30d) = 1'), self.others // 10)
        self.assertIn(plain("name", 1), c.ctl("get", f"openid:{plain('openid', 1)}", *PATIENT).stdout)
        c.wait(lambda: c.ctl("check", check=False).returncode == 0, "oneidctl check finds nothing")
        c.terminate(*c.processes)  # the last checkpoints save what is in memory
        self.assertEqual(self.found(), {})

    def wait_replaced(self, files):
        self.cluster.wait(lambda: any(os.fstat(f.fileno()).st_nlink == 0 for f in files), "a file is replaced")

    def opened(self, pattern):
        return [self.enterContext(p.open("rb")) for p in self.data.glob(pattern)]

    @heavy
    def test_node_that_is_briefly_away_needs_no_copy_and_kills_do_no_harm(self):
        self.open()
        c = self.cluster
        # Only a leader keeps its log for an absent follower, so no transfer may be pending.
        c.wait(lambda: all(s["leader"] and s["wanted"] in (0, s["leader"]) for s in c.json("status")["shards"]),
               "the map's choices lead")
        c.kill("node-3")
        states = [self.opened(f"node-{n}/shard-{s}/data.mdb") for n in (1, 2) for s in range(SHARDS)]
        own = [self.opened("node-3/shard-*/data.mdb"), self.opened("node-3/log/*.seg")]
        self.erase()
        self.add_others(100)
        for state in states:
            self.wait_replaced(state)
        c.wait(lambda: "scrubbed" in c.log("node-1") + c.log("node-2"), "a follower has scrubbed")
        for files in own:
            c.start_node(3)
            self.wait_replaced(files)
            c.kill("node-3")
        c.start_node(3)
        self.check_clean()
        self.assertNotIn("state_needed", c.log("node-3"))

    @optimised
    @heavy
    def test_deadline_wins_over_a_node_that_is_away_and_an_empty_node_joins(self):
        self.open(nodes=5, replicas=5, scrub_seconds=2)
        c = self.cluster
        c.kill("node-4")
        c.kill("node-5")
        shutil.rmtree(self.data / "node-5")
        for shard in range(SHARDS):  # as if a slow node were still fetching them
            shutil.copy(max(self.data.glob(f"node-4/shard-{shard}/*.mdb"), key=os.path.getsize),
                        self.data / f"node-1/copies/shard-{shard}.{1:016x}.1.4096.{1 << 20}.{0:016x}.copy")
        c.start_node(5)
        self.erase()
        c.wait(lambda: {path.split("/")[0] for path in self.found()} == {"node-4"}, "only the node that is away has marks")
        self.add_others(100)
        c.start_node(4)
        self.check_clean(5)
        self.assertIn("state_installed", c.log("node-4"))

    @promise("reversible")
    @threaded
    def test_drained_node_keeps_nothing_and_a_failed_scrub_is_reported(self):
        self.open(nodes=2, replicas=1)
        c = self.cluster
        self.assertTrue(self.found("node-2/log/*"))
        c.ctl("node", "drain", "2", "--wait")
        c.wait(lambda: not self.found("node-2/**/*"), "the drained node has no marks")
        obstacle = self.data / "node-1/shard-0/fold.mdb"
        obstacle.mkdir()
        self.erase()
        c.wait(lambda: "scrub_late" in c.ctl("check", "--json", check=False).stdout, "check reports the failure")
        self.add_others(100)
        obstacle.rmdir()
        self.check_clean(1)

    def test_drained_node_is_pending_while_it_has_remains(self):
        self.open(nodes=2, replicas=1)
        c = self.cluster

        def states():
            out = c.ctl("erased", f"member:{mark('member', 0)}", "--json", check=False).stdout
            return re.findall(r'"files": ?"(\w+)"', out)
        head = max(self.data.glob("node-2/log/*.seg"))
        obstacle = head.with_stem(f"{int(head.stem) + 1:012}")
        obstacle.mkdir()
        c.ctl("node", "drain", "2", "--wait")
        c.wait(lambda: "shard_removed" in c.log("node-2"), "the shard has left")
        self.erase()
        c.wait(lambda: states() == ["clean", "pending"], "only the drained node is pending")
        self.assertTrue(self.found("node-2/log/*.seg"))
        c.kill("node-2")
        obstacle.rmdir()
        c.start_node(2)
        c.wait(lambda: states() == ["clean", "clean"], "both nodes are clean")
        self.assertEqual(self.found(), {})


if __name__ == "__main__":
    unittest.main()
