"""A node comes back from a snapshot of its disk (docs/reference/faults.md)."""
import json
import os
import re
import shutil
import urllib.request

from harness import PATIENT, WAIT_S, ClusterTest, read_files

BRIEF = ("--deadline", "2000")  # for questions to a shard that may have no leader


class RollbackTest(ClusterTest):
    options = {"shards": 2, "replicas": 3, "metrics": True, "limits": "limits: {checkpoint_seconds: 1}"}

    def send(self, name):
        self.cluster.events([{"message_id": f"{name}{i}", "ids": {"member": f"{name}{i}"}, "add": {"points": 1}}
                             for i in range(20)])

    def shards(self):
        out = self.cluster.ctl("status", "--json", *BRIEF, check=False).stdout
        return json.loads(out or "{}").get("shards", [])

    def wait_level(self):
        """Each shard has its preferred leader, and its replicas have applied the whole log."""
        def is_level():
            shards = self.shards()
            return len(shards) == 2 and all(
                s.get("wanted") and s["leader"] == s["wanted"] and len(s["replicas"]) == 3 and
                all(r["lag"] == 0 and r.get("applied") == r["match"] and not r.get("withholds_vote")
                    for r in s["replicas"]) for s in shards)
        self.cluster.wait(is_level, "all replicas are level")

    def take_snapshot(self, node):
        self.cluster.snapshot(node, os.path.join(self.cluster.folder, "snapshot"))

    def go_back(self, node):
        c = self.cluster
        folder = os.path.join(c.folder, "data", f"node-{node}")
        c.kill(f"node-{node}")
        shutil.rmtree(folder)
        os.rename(os.path.join(c.folder, "snapshot"), folder)
        c.start_node(node)

    def check_mended(self, node, members):
        c = self.cluster
        c.wait(lambda: " replica_caught_up " in c.log(f"node-{node}"), "the node has caught up")
        self.wait_level()
        self.assertRegex(c.log(f"node-{node}"), r" warn \S+ replica_went_back shard=\d term=\d+ index=\d+ had_term=")
        with urllib.request.urlopen(f"http://127.0.0.1:{c.metrics_ports[f'node-{node}']}/metrics") as answer:
            self.assertRegex(answer.read().decode(), r"oneid_shard_rollbacks_total\{.*\} [1-9]")
        c.wait(lambda: re.search(f"node {node} went back and caught up", c.ctl("status", check=False).stdout),
               "status tells what happened")
        c.wait(lambda: c.ctl("check", check=False).returncode == 0, "check finds nothing")
        self.assertEqual(c.count("points = 1"), members)

    def test_a_follower_catches_up_and_a_leader_waits_for_the_missing_voter(self):
        c = self.cluster
        self.send("a")
        self.wait_level()
        self.take_snapshot(3)
        self.send("b")
        self.wait_level()
        self.go_back(3)
        self.send("c")
        self.check_mended(3, 60)

        c.events([{"message_id": "e", "ids": {"member": "zqx_erased"}}])
        self.wait_level()
        self.take_snapshot(1)
        self.send("d")
        one_id = c.json("erase", "member:zqx_erased", "--yes", *PATIENT)["one_id"]
        c.wait(lambda: c.json("erased", one_id, *PATIENT)["files_clean"], "the files are clean")
        self.wait_level()
        self.assertEqual(self.shards()[0]["wanted"], 1)
        c.kill("node-2")
        self.go_back(1)
        quick = ("check", "--quick", "--json", *BRIEF)
        c.wait(lambda: "shard 0 on node 1 may have lost" in c.ctl(*quick, check=False).stdout,
               "check finds the replica that withholds its vote")
        self.assertNotIn(" role shard=0 leader=1", c.log("node-1").split(" replica_went_back shard=0")[-1])
        c.start_node(2)
        c.wait(lambda: c.json("erased", one_id, *PATIENT)["files_clean"], "the files are clean again")
        self.assertEqual([path for path, data in read_files(os.path.join(c.folder, "data")) if b"zqx_" in data], [])
        self.check_mended(1, 80)
        self.assertNotIn("replica_went_back", c.log("node-2"))


class GrownTest(ClusterTest):
    options = {"shards": 1, "replicas": 1}

    def test_a_snapshot_of_the_only_replica_stops_for_good(self):
        c = self.cluster
        folder, snapshot = os.path.join(c.folder, "data", "node-1"), os.path.join(c.folder, "snapshot")
        c.events([{"message_id": "a", "ids": {"member": "a"}, "add": {"points": 1}}])
        c.snapshot(1, snapshot)
        c.ctl("rebalance", "--replicas", "3", "--yes", "--wait", "--force")
        c.events([{"message_id": "b", "ids": {"member": "b"}, "add": {"points": 1}}])
        c.kill("node-1")
        c.events([{"message_id": "c", "ids": {"member": "c"}, "add": {"points": 1}}])
        shutil.rmtree(folder)
        os.rename(snapshot, folder)

        def fails(times):
            c.start_node(1)
            self.assertNotEqual(c.processes["node-1"].wait(WAIT_S), 0)
            del c.processes["node-1"]
            self.assertEqual(len(re.findall("replica_failed .* only replica", c.log("node-1"))), times)
        fails(1)
        c.terminate("node-2", "node-3")
        fails(2)  # also without a witness
        shutil.rmtree(folder)
        for node in (1, 2, 3):
            c.start_node(node)
        c.wait_serving()
        self.assertEqual(c.count("points = 1"), 3)
