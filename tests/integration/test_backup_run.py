"""oneid-backup takes backups of a serving cluster, and salvages its surviving replicas."""
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import time
import unittest

from harness import BIN, WAIT_S, Cluster
from marks import damages_files, heavy, long_form, promise, unsanitized
from released import ROOT

sys.path.append(str(ROOT / "tests/releases"))
from pinned import HERE, OPENED_AT, PinnedCluster  # noqa: E402


def people(first, n):
    return [{"message_id": f"m{i}", "ids": {"member": f"m{i}", "phone": f"138{i:08}"}, "counters": {"points": 1}}
            for i in range(first, first + n)]


class BackupCase(unittest.TestCase):
    def start(self, **options):
        self.cluster = Cluster(shards=2, metrics=True, **options)
        self.addCleanup(self.cluster.stop)
        self.name_folders()
        self.cluster.start().events(people(0, 20))
        return self.cluster

    def name_folders(self):
        self.url = os.path.join(self.cluster.folder, "archive")
        self.tmp = os.path.join(self.cluster.folder, "tmp")
        os.mkdir(self.tmp)

    def command(self, *args):
        return ["env", f"TMPDIR={self.tmp}", f"{BIN}/oneid-backup", *args, self.url, "-c", self.cluster.file]

    def backup(self, *args, status=0):
        out = subprocess.run(self.command(*args), capture_output=True, text=True, timeout=WAIT_S, check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr + self.cluster.log_tails())
        self.assertNotIn("Sanitizer", out.stderr)
        self.assertEqual(os.listdir(self.tmp), [])
        return out

    def follow(self):
        self.cluster._start("backup", self.command("run", "--follow", "--every", "100ms"))

    def metric(self, name, node=1):
        page = self.cluster.http("GET", "/metrics", key=None, port=self.cluster.metrics_ports[f"node-{node}"])
        return [int(v) for v in re.findall(rf"^{name}{{.*}} (\d+)$", page.body.decode(), re.M)]

    def wait_until_now_is_restorable(self):
        now = time.time()

        def has_passed():
            try:
                return min(self.metric("oneid_shard_restorable_timestamp_seconds"), default=0) > now
            except ConnectionRefusedError:  # a node opens this port a moment after it begins to serve
                return False

        self.cluster.wait(has_passed, "the backup has passed this moment")

    def erase_and_wait_for_scrubs(self, member):
        c = self.cluster
        c.ctl("erase", f"member:{member}", "--yes")

        def is_clean():
            replicas = [r for shard in c.json("status", check=False)["shards"] for r in shard["replicas"]]
            counts = [(r.get("erasures", 1), r.get("scrubbed")) for r in replicas]
            return any(erased for erased, _ in counts) and all(erased == scrubbed for erased, scrubbed in counts)

        c.wait(is_clean, "all files are scrubbed")


class FollowTest(BackupCase):
    nodes = 1

    @promise("backed up")
    def test_follows_across_an_erase_and_a_restart_with_the_role_backup_alone(self):
        c = self.start(nodes=self.nodes, replicas=self.nodes, secure=True, transport="mixed")
        keys = os.path.join(c.folder, "keys")
        self.assertEqual(self.metric("oneid_shard_restorable_timestamp_seconds"), [0, 0])
        self.assertIn("role backup", self.backup("run", "--key", f"{keys}/admin.key", status=1).stderr)
        self.assertFalse(os.path.exists(self.url))
        refused = c.ctl("count", "all", "--key", f"{keys}/backup.key", check=False)
        self.assertIn("role reader", refused.stderr)

        self.follow()
        c.wait(lambda: "copies_stored" in c.log("backup"), "the first copies")
        self.assertIn("another oneid-backup", self.backup("run", status=1).stderr)
        c.terminate("node-1")
        c.start_node(1)
        c.events(people(20, 20))
        c.terminate("backup")
        c.ctl("erase", "member:m3", "--yes")
        self.follow()
        self.erase_and_wait_for_scrubs("m4")
        self.wait_until_now_is_restorable()
        self.assertEqual(self.metric("oneid_shard_is_followed"), [1, 1])
        c.terminate("backup")
        self.assertNotIn("log_gap", c.log("backup"))
        self.assertEqual(c.log("backup").count("copies_stored"), 1)

        c.terminate("router-1")
        for node in range(2, self.nodes + 1):
            c.kill(f"node-{node}")
        shards = json.loads(self.backup("salvage", "--json").stdout)["shards"]
        self.assertEqual([(s["survivors"], s["node"], s["may_lose"]) for s in shards], [(1, 1, self.nodes > 1)] * 2)


@unsanitized
@heavy
@long_form
class ReplicatedFollowLongTest(FollowTest):
    nodes = 3


class RunTest(BackupCase):
    def test_runs_again_after_a_gap_and_refuses_a_cluster_that_was_founded_anew(self):
        c = self.start(nodes=1)
        began = time.time()
        first = json.loads(self.backup("run", "--json").stdout)["restorable_ms"]
        self.assertGreater(first / 1000, began - 0.01)
        self.assertEqual(self.metric("oneid_shard_is_followed"), [0, 0])
        c.wait(lambda: self.metric("oneid_shard_restorable_timestamp_seconds") == [first // 1000] * 2, "the metric")
        self.assertEqual(c.json("status")["backup"], {"restorable_ms": first, "following": False})

        self.erase_and_wait_for_scrubs("m3")
        again = self.backup("run")
        self.assertIn("log_gap", again.stderr)
        self.assertRegex(again.stdout, r"^restorable to 20\S+ \S+\+08:00\n$")

        c.terminate(*c.processes)
        shutil.rmtree(os.path.join(c.folder, "data"))
        c.start()
        for _ in range(2):
            self.assertIn("does not continue the archive", self.backup("run", status=1).stderr)


@unsanitized
@heavy
@long_form
class BackupRunLongTest(BackupCase):
    def test_follows_an_import_while_a_node_is_drained_and_salvages_after_a_power_cut(self):
        c = self.start(nodes=4, replicas=3, limits="limits: {memtable_mb: 1, log_keep_mb: 1}")
        path = os.path.join(c.folder, "events.jsonl")
        with open(path, "w", encoding="utf-8") as f:
            f.writelines(json.dumps(e) + "\n" for e in people(20, 15000))
        self.follow()
        c.wait(lambda: "copies_stored" in c.log("backup"), "the first copies")
        importer = c.importer(path)
        c.ctl("node", "drain", "2", "--wait")
        c.finish([importer])
        self.wait_until_now_is_restorable()
        c.kill("backup")
        self.assertNotIn("log_gap", c.log("backup"))
        self.assertNotIn("log_gap", self.backup("run", "--rate", "2").stderr)

        importer = c.importer(path)
        self.addCleanup(importer.communicate)
        self.addCleanup(importer.kill)
        before = sum(self.metric("oneid_shard_duplicates_total"))
        c.wait(lambda: sum(self.metric("oneid_shard_duplicates_total")) > before, "the second import runs")
        for key in list(c.processes):
            c.kill(key)
        c.start_node(1)
        c.wait(lambda: c.log("node-1").count(" serving ") == 2, "node 1 is back")
        self.assertEqual(self.backup("salvage").stdout.count("1 of 3 replicas survive; writes after 20"), 2)

    @damages_files
    def test_salvage_ignores_a_lease_and_leaves_out_damaged_replicas(self):
        c = self.start(nodes=3, replicas=3, sections="cluster_network: [127.0.0.1]")
        c.is_damaged = True
        self.follow()
        self.wait_until_now_is_restorable()
        c.terminate("backup")
        self.assertEqual(self.backup("run").stderr, "")  # no wait and no gap
        self.follow()
        self.wait_until_now_is_restorable()
        c.kill("backup")
        c.terminate(*c.processes)

        def damage(shard):
            for path in glob.glob(f"{c.folder}/data/node-1/shard-{shard}/*.mdb"):
                with open(path, "r+b") as f:
                    f.seek(8192)
                    f.write(b"U" * (os.path.getsize(path) - 8192))

        damage(0)
        c.start_node(1)
        c.wait(lambda: c.log("node-1").count(" serving ") >= 2, "node 1 is back")
        shards = json.loads(self.backup("salvage", "--json").stdout)["shards"]
        self.assertEqual([s["survivors"] for s in shards], [0, 1])
        damage(1)
        self.assertIn("salvage again", self.backup("salvage", status=1).stderr)

    def test_a_following_backup_goes_on_into_a_restored_cluster(self):
        c = self.start(nodes=1)
        self.follow()
        for n in (40, 60):
            c.events(people(n - 20, 20))
            now = time.time()
            c.wait(lambda now=now: (c.json("status")["backup"] or {}).get("restorable_ms", 0) > now * 1000, "a round")
            c.terminate("router-1", "node-1")
            self.backup("restore", "--yes")
            c.start()
            self.assertEqual(c.count("points >= 1"), n)
        self.wait_until_now_is_restorable()
        self.assertEqual(c.log("backup").count("starting_over"), 2)

    def test_a_following_backup_waits_for_an_archive_that_is_gone(self):
        c = self.start(nodes=1)
        self.follow()
        self.wait_until_now_is_restorable()
        label = os.path.join(self.url, "oneid-archive")
        os.rename(label, f"{self.url}.label")
        c.wait(lambda: "the archive is gone" in c.log("backup"), "the first failure")
        now = time.time()
        c.wait(lambda: c.log("backup").count("the archive is gone") >= 3, "more failures")
        self.assertLess(max(self.metric("oneid_shard_restorable_timestamp_seconds")), now)
        os.rename(f"{self.url}.label", label)
        self.wait_until_now_is_restorable()
        self.assertEqual(c.log("backup").count("copies_stored"), 1)

    def test_rules_6_have_no_backups_but_can_be_salvaged(self):
        c = self.cluster = self.enterContext(PinnedCluster(OPENED_AT))
        c.command = lambda key, args: args  # the date does not matter here
        c.thaw(HERE / "0.2/killed.tar.xz")
        self.name_folders()
        for node in (1, 2):
            c.start_node(node)
        c.wait(lambda: all(" serving " in c.log(key) for key in c.logs), "the nodes serve")
        self.assertIn("run 'oneidctl upgrade'", self.backup("run", status=1).stderr)
        shards = json.loads(self.backup("salvage", "--json").stdout)["shards"]
        self.assertEqual({(s["survivors"], s["may_lose"]) for s in shards}, {(2, False)})

    def test_salvage_is_refused_while_writes_go_on(self):
        c = self.start(nodes=2)
        salvage = subprocess.Popen(self.command("salvage"), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        numbers = iter(range(20, 10**6))
        c.wait(lambda: c.events(people(next(numbers), 1)) and salvage.poll() is not None, "salvage ends")
        self.assertIn("stop the routers", salvage.communicate()[1])
        c.terminate("router-1")
        c.kill("node-2")
        out = self.backup("salvage").stdout
        self.assertIn("shard 0: 1 of 1 replicas survive; no acknowledged write is lost", out)
        self.assertIn("shard 1: 0 of 1 replicas survive", out)


if __name__ == "__main__":
    unittest.main()
