"""A restored cluster is a new generation: no node, router or cursor of the old one mixes with it."""
import glob
import json
import os
import shutil
import subprocess
import time
import unittest

import test_push
from harness import BIN, PATIENT, WAIT_S, Cluster, free_ports
from marks import heavy, long_form, unsanitized
from test_watch import Consumer, event, listed, tagged, watch_once


class Restoring:
    """Steps for a test that has a `cluster`."""

    def path(self, *names):
        return os.path.join(self.cluster.folder, *names)

    def backup(self, *args):
        out = subprocess.run([f"{BIN}/oneid-backup", *args, "-c", self.cluster.file, "--plain"],
                             capture_output=True, text=True, timeout=WAIT_S, check=False)
        self.assertEqual(out.returncode, 0, out.stdout + out.stderr)

    def back_up(self):
        self.backup("run", self.path("archive"))

    def plan(self, name="plan"):
        self.backup("plan", self.path("archive"), "--out", self.path(name))

    def fill(self, node, plan):
        self.backup("restore", self.path(plan), "-n", str(node), "--yes")

    def empty(self, node):
        if f"node-{node}" in self.cluster.processes:
            self.cluster.terminate(f"node-{node}")
        shutil.rmtree(self.path("data", f"node-{node}"), ignore_errors=True)

    def restore(self, *nodes, plan="plan"):
        for node in nodes:
            self.empty(node)
        for node in nodes:
            self.fill(node, plan)
        for node in nodes:
            self.cluster.start_node(node)

    def wait_log(self, key, text):
        self.cluster.wait(lambda: text in self.cluster.log(key), f"{key} logs {text}")

    def wait_restored(self):
        self.wait_log("router-1", "cluster_restored")
        self.cluster.wait_serving()


class GenerationTest(Restoring, unittest.TestCase):
    def test_an_old_router_begins_anew_and_old_cursors_are_too_old(self):
        c = self.cluster = Cluster(nodes=1, shards=2).start()
        self.addCleanup(c.stop)
        c.ctl("segment", "define", "vips", "tag(vip)")
        c.events([tagged(p, "vip") for p in range(11)])
        c.ctl("erase", "phone:13800000010", "--yes", *PATIENT)
        watch_once(c, Consumer(), "vips", self.path("old"))
        page = c.json("list", "tag(vip)", "--limit", "2")["cursor"]
        self.assertEqual(c.json("status")["generation"], 0)
        self.back_up()
        c.ctl("segment", "define", "later", "tag(later)")
        c.events([tagged(p, "vip") for p in range(20, 25)])  # the router caches their One-IDs

        self.plan()
        self.restore(1)
        self.wait_restored()
        self.assertEqual(c.count("tag(vip)"), 10)
        self.assertNotEqual(c.ctl("count", "segment(later)", check=False).returncode, 0)
        for refused in (c.ctl("watch", "vips", "--once", "--cursor-file", self.path("old"), check=False),
                        c.ctl("list", "tag(vip)", "--cursor", page, check=False)):
            self.assertIn("the cluster was restored after the cursor", refused.stderr)
        from_now, from_start = Consumer(), Consumer()
        watch_once(c, from_now, "vips", self.path("now"))
        c.events([tagged(p, "vip") for p in range(20, 25)])
        watch_once(c, from_now, "vips", self.path("now"))
        watch_once(c, from_start, "vips", self.path("start"), "--from", "start")
        self.assertEqual((len(from_now.members), len(from_start.members)), (5, 15))
        self.assertEqual(from_start.members, listed(c, "tag(vip)"))

        c.wait(lambda: c.json("erased", "phone:13800000010")["files_clean"], "the restored files are clean")
        self.assertAlmostEqual(c.json("status")["restored_ts"] / 1000, time.time(), delta=3600)
        self.assertRegex(c.ctl("status").stdout, r"map     epoch 1, .*\norigin  restored at 20")
        c.ctl("check")

    def test_a_router_that_the_restored_cluster_lacks_ends_with_the_cause(self):
        c = self.cluster = Cluster(nodes=1, shards=1).start()
        self.addCleanup(c.stop)
        self.back_up()
        self.plan()
        with open(c.file, "r+", encoding="utf-8") as f:
            before, after = f.read().split("routers:")
            f.seek(0)
            f.write(before + "routers:" + after.replace("id: 1", "id: 2", 1))
        router = c.processes.pop("router-1")
        self.addCleanup(router.kill)
        self.restore(1)
        self.assertEqual(router.wait(WAIT_S), 1)
        self.assertIn("names no router 1", c.log("router-1"))
        self.assertNotIn("Sanitizer", c.log("router-1"))


@unsanitized
@heavy
@long_form
class GenerationLongTest(Restoring, unittest.TestCase):
    def setUp(self):
        c = self.cluster = Cluster(nodes=3, shards=2, replicas=3).start()
        self.addCleanup(c.stop)
        c.events([tagged(p, "vip") for p in range(20)])
        self.back_up()
        c.events([tagged(p, "vip") for p in range(20, 30)])
        self.plan()

    def findings(self):
        return self.cluster.json("check", "--quick", check=False)["cluster"]

    def wait_remedy(self, node, text):
        def is_found():
            return any(f["finding"] == "generation_differs" and f["node"] == node and text in f["remedy"]
                       for f in self.findings())
        self.cluster.wait(is_found, f"check says of node {node}: {text}")

    def expect_healthy(self, members):
        self.cluster.wait(lambda: not self.findings(), "check finds nothing")
        self.cluster.ctl("check")
        self.assertEqual(self.cluster.count("tag(vip)"), members)

    def test_founders_wait_for_a_node_that_is_old_empty_or_of_another_plan(self):
        c = self.cluster
        self.restore(1, 2)
        self.wait_log("node-1", "node 3 has a folder from before this node's restore")
        self.wait_log("node-3", "is of a later restore than this node's folder")
        self.wait_remedy(3, "same plan")
        self.empty(3)
        c.start_node(3)
        self.wait_log("node-1", "node 3 has an empty folder")
        self.wait_log("node-3", "was restored, but this node's folder is empty")
        self.wait_remedy(3, "same plan")
        self.plan("other")
        self.restore(3, plan="other")
        self.wait_log("node-1", "node 3 was restored by another plan")
        self.wait_log("node-3", "node 1 was restored by another plan")
        self.wait_remedy(3, "one plan")
        self.restore(3)
        self.wait_restored()
        self.expect_healthy(20)

    def test_an_old_folder_stays_out_and_one_restored_again_joins(self):
        c = self.cluster
        c.terminate("node-3")
        shutil.copytree(self.path("data", "node-3"), self.path("old"))
        self.restore(1, 2, 3)
        self.wait_restored()
        c.events([tagged(p, "vip") for p in range(30, 35)])
        self.empty(3)
        os.rename(self.path("old"), self.path("data", "node-3"))
        c.start_node(3)
        self.wait_log("node-1", "node 3 has a folder from before this cluster's restore")
        self.wait_remedy(3, "empty folder")
        c.ctl("erase", "phone:13800000001", "--yes", *PATIENT)
        receipt = c.json("erased", "phone:13800000001")
        self.assertEqual(receipt["nodes"][2], {"node": 3, "files": "unreachable"})
        c.terminate("router-1")  # a router without a map may hear the old node first
        c.start_router(1)
        c.wait_serving()
        self.assertEqual(c.count("tag(vip)"), 24)
        with self.assertRaisesRegex(AssertionError, "the plan lacks the erase"):
            self.restore(3)
        for log in glob.glob(self.path("data", "*audit*.jsonl*")):  # as if node 3 had a machine of its own
            shutil.move(log, self.path())
        self.restore(3)
        self.wait_log("node-3", "formed as=joiner")
        self.expect_healthy(24)
        c.wait(lambda: c.json("erased", "phone:13800000001")["files_clean"], "all files are clean")

    def test_nodes_are_added_and_replaced_after_a_restore(self):
        c = self.cluster
        self.restore(1, 2, 3)
        self.wait_restored()
        ends = {node: f"tcp://127.0.0.1:{free_ports(1)[0]}" for node in (4, 5)}
        with open(c.file, "r+", encoding="utf-8") as f:
            lines = "".join(f'  - {{id: {node}, listen: "{end}"}}\n' for node, end in ends.items())
            text = f.read().replace("nodes:\n", "nodes:\n" + lines, 1)
            f.seek(0)
            f.write(text)
        if os.path.isdir(self.path("keys")):
            c.ctl("keygen", "--all")
        c.start_node(4)
        c.ctl("node", "add", "4", ends[4], "--wait")
        c.events([event(ids={"phone": ["13800000001", "13800000002"]})])
        c.kill("node-1")
        c.start_node(5)
        c.ctl("node", "replace", "1", "5", ends[5], "--wait")
        c.terminate("node-2", "node-5")
        c.start_node(2)
        c.start_node(5)
        c.wait_serving()
        self.assertEqual(c.count("tag(vip)"), 19)
        nodes = json.loads(c.ctl("node", "list", "--json").stdout)["nodes"]
        self.assertEqual([n["node"] for n in nodes], [2, 3, 4, 5])


@unsanitized
@heavy
@long_form
class WebhookLongTest(Restoring, test_push.PushTest):
    def test_a_webhook_stalls_until_it_is_restarted(self):
        receiver = test_push.Receiver()
        self.addCleanup(receiver.close)
        c = self.start([{"name": "crm", "segment": "vips", "url": receiver.url, "secret_file": "secret",
                         "from": "start"}], gateways=1)
        c.events([tagged(p, "vip") for p in range(5)])
        c.wait(lambda: len(receiver.told.members) == 5, "five are delivered")
        self.back_up()
        c.events([tagged(p, "vip") for p in range(5, 10)])
        c.wait(lambda: len(receiver.told.members) == 10, "ten are delivered")
        self.plan()
        self.restore(1)
        self.wait_restored()
        c.events([tagged(p, "vip") for p in range(20, 23)])
        c.wait(lambda: [w["state"] for w in c.json("webhook", "list")["webhooks"]] == ["too_old"], "it stalls")
        self.assertEqual(len(receiver.told.members), 10)
        receiver.told.members.clear()
        c.ctl("webhook", "restart", "crm", "start", "--yes")
        c.wait(lambda: len(receiver.told.members) == 8, "the restored members are delivered")
        self.assertEqual((receiver.told.members, receiver.told.mistakes), (self.vips(), []))


if __name__ == "__main__":
    unittest.main()
