"""A replica whose file is damaged: it answers nobody and is replaced from the others, by itself."""
import glob
import json
import os
import random
import re
import subprocess
import unittest

from harness import BIN, Cluster
from marks import damages_files, promise
from test_check import people

PEOPLE = 3000


def blows(path, n, seed):
    """Random bytes at random places of a file, which may be in use."""
    rng = random.Random(seed)
    with open(path, "r+b", buffering=0) as f:
        size = f.seek(0, os.SEEK_END)
        for _ in range(n):
            f.seek(rng.randrange(size - 16))
            f.write(rng.randbytes(16))


class DamageTest(unittest.TestCase):
    nodes, shards, replicas = 3, 1, 3

    def setUp(self):
        self.cluster = Cluster(nodes=self.nodes, shards=self.shards, replicas=self.replicas, 
                               limits="limits: {election_ms: 1500, checkpoint_seconds: 1}").start()
        self.cluster.is_damaged = True
        self.addCleanup(self.cluster.stop)
        path = people(os.path.join(self.cluster.folder, "people.jsonl"), 0, PEOPLE)
        self.cluster.wait(lambda: self.cluster.ctl("import", path, check=False).returncode == 0, "all people are in")
        for node in range(self.nodes):
            for shard in range(self.shards):
                self.cluster.wait(lambda n=node + 1, s=shard: os.path.getsize(self.data(n, s)) > PEOPLE * 100, "it is in a file")
        self.assertEqual(self.check()["findings"], [])

    def check(self):
        return json.loads(self.cluster.ctl("check", "--json", check=False).stdout)

    def leader(self, shard=0):
        out = self.cluster.ctl("status", "--json", check=False).stdout
        return json.loads(out)["shards"][shard].get("leader") if out else None

    def data(self, node, shard=0):
        """The largest file of a state."""
        files = glob.glob(f"{self.cluster.folder}/data/node-{node}/shard-{shard}/[dr]*.mdb")
        return max(files, key=os.path.getsize)

    def wait_replaced(self, node):
        self.cluster.wait(lambda: " state_installed " in self.cluster.log(f"node-{node}"), "the replica has another state")
        self.cluster.wait(lambda: self.cluster.ctl("check", check=False).returncode == 0, "all is well again")

    def assert_all_are_there(self):
        self.assertEqual(self.cluster.count("true"), PEOPLE)
        self.assertEqual(self.cluster.json("get", f"member:u{PEOPLE - 1}")["traits"]["city"], "Aix")


@damages_files
class ReplacedTest(DamageTest):
    @promise("replicated")
    def test_damage_of_a_node_that_is_down_is_found_at_its_start(self):
        node = self.leader() % 3 + 1
        self.cluster.terminate(f"node-{node}")
        blows(self.data(node), 60, 1)
        self.cluster.start_node(node)
        self.wait_replaced(node)
        self.assertIn(" state_damaged shard=0 ", self.cluster.log(f"node-{node}"))
        self.cluster.ctl("leader", "0", str(node))  # and it is as good as the others
        self.cluster.wait(lambda: self.leader() == node, "the replaced replica leads")
        self.assert_all_are_there()

    def test_damage_under_running_nodes_is_found_by_check(self):
        leader = self.leader()
        for node in (leader % 3 + 1, leader):
            blows(self.data(node), 60, 10 + node)
            found = self.check()["findings"]
            named = [f for f in found if re.search(rf"node-{node}/shard-0/\S+\.mdb: (page|meta)", f)]
            self.assertTrue(named, found)
            self.wait_replaced(node)
        self.assertIn("ok: nothing is left to fix", self.cluster.ctl("fix").stdout)
        self.assert_all_are_there()

    def test_a_replica_that_differs_is_named_and_replaced_by_fix(self):
        c = self.cluster
        node = self.leader() % 3 + 1
        c.terminate(f"node-{node}")
        subprocess.run([f"{BIN}/oneid-test-digest", c.file, str(node), "falsify"], check=True, capture_output=True)
        c.kill("router-1")  # its cache would spare the look-up
        c.start_router(1)
        c.events([{"ids": {"member": "u1"}, "add": {"points": 1}}])
        c.start_node(node)
        c.wait(lambda: [f["node"] for f in self.check()["cluster"] if f["finding"] == "replica_differs"] == [node], "it is named")
        self.assertIn(f"node {node} had another state", c.ctl("fix", "--quick", check=False).stdout)
        self.wait_replaced(node)
        c.ctl("leader", "0", str(node))
        c.wait(lambda: self.leader() == node, "the replaced replica leads")
        self.assert_all_are_there()


@damages_files
class AloneTest(DamageTest):
    nodes, shards, replicas = 1, 2, 1

    def test_without_another_copy_the_other_shards_go_on(self):
        self.cluster.terminate("node-1")
        blows(self.data(1, 1), 60, 3)
        self.cluster.start_node(1)
        self.cluster.wait(lambda: " state_lost shard=1 " in self.cluster.log("node-1"), "it says what can be done")
        self.cluster.wait(self.one_is_reachable, "the other shard answers")
        found = [f for f in self.check()["cluster"] if f["finding"] == "replica_damaged"]
        self.assertEqual([(f["shard"], f["node"]) for f in found], [(1, 1)], found)
        self.assertIn(".mdb: page ", found[0]["text"])
        self.assertIn("backup", found[0]["remedy"])

    def one_is_reachable(self):
        out = self.cluster.ctl("stats", "--json", "--deadline", "2000", check=False).stdout
        return out and [s["reachable"] for s in json.loads(out)["shards"]] == [True, False]


if __name__ == "__main__":
    unittest.main(verbosity=2)
