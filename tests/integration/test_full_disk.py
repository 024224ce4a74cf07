"""A full disk is called that: by writers, HTTP, `check`, `status` and `ping`."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import unittest

from harness import Cluster

SHORT = ("--deadline", "5000")


@unittest.skipUnless(os.geteuid() == 0, "needs root to mount a small file system: skipped")
class FullDiskCase(unittest.TestCase):
    def prepare(self, kind=Cluster, **options):
        tmp = tempfile.TemporaryDirectory(prefix="oneid-full-")
        self.addCleanup(tmp.cleanup)
        self.cluster = kind(folder=tmp.name, **options)
        self.sent = 0
        return self.cluster

    def mount(self, folder, size="32m"):
        path = os.path.join(self.cluster.folder, folder)
        os.makedirs(path, mode=0o700)
        if subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "none", path],
                          capture_output=True, check=False).returncode != 0:
            self.skipTest("no file system can be mounted here: skipped")
        self.addCleanup(subprocess.run, ["umount", "-l", path])
        return path

    def start(self):
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def fill(self, disk):
        ballast = os.path.join(disk, "ballast")
        with contextlib.suppress(OSError), open(ballast, "ab", buffering=0) as f:
            while True:
                f.write(b"x" * 4096)
        self.addCleanup(self.free, disk)

    def free(self, disk):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(disk, "ballast"))

    def send(self, n=500, **options):
        """The log has room reserved, so it takes some of these after the disk is full."""
        self.sent += n
        return self.cluster.events([{"message_id": f"{i}-{'m' * 100}", "ids": {"openid": f"{i}-{'o' * 100}"}}
                                    for i in range(self.sent - n, self.sent)], **options)

    def says(self, words, run):
        """Repeats a command until its errors have the words, and returns that run."""
        runs = []
        self.cluster.wait(lambda: runs.append(run()) or words in runs[-1].stderr, f"a command says: {words}")
        return runs[-1]


class FullDiskWordsTest(FullDiskCase):
    def found(self):
        answer = self.cluster.json("check", "--quick", check=False)
        return {(f["finding"], f.get("node")) for f in answer["cluster"]}

    def test_the_only_disk(self):
        c = self.prepare(nodes=1, shards=2, gateways=1)
        disk = self.mount("data")
        self.start()
        c.events([{"ids": {"member": "a"}}])
        self.fill(disk)
        words = "the disk of node 1 is full; free space there"
        self.assertEqual(self.says(words, lambda: self.send(2000, deadline=SHORT, check=False)).returncode, 1)

        answer = c.http("POST", "/v1/events", {"message_id": "h", "ids": {"member": "h"}})
        self.assertEqual((answer.status, answer.json["error"]["code"]), (503, "timeout"))
        self.assertIn(words, answer.json["error"]["message"])
        with contextlib.suppress(FileNotFoundError):  # its last block would have room
            os.unlink(os.path.join(disk, "router-1.audit.jsonl"))
        self.fill(disk)
        for command in ("erase", "member:a", "--yes"), ("export", "true"):
            out = c.ctl(*command, check=False)
            self.assertEqual(out.returncode, 1)
            self.assertIn("router 1 cannot write its audit log: its disk is full; free space", out.stderr)
            self.assertNotIn("internal", out.stderr)

        out = c.ctl("check", check=False)
        self.assertEqual(out.returncode, 1)
        self.assertRegex(out.stdout, "disk_full: node 1 cannot write its log")
        self.assertRegex(out.stdout, "disk_full: router .* cannot write its audit log: its disk is full")
        self.assertNotRegex(out.stdout + out.stderr, "damage|upgrade")
        for command in ("status",), ("ping", "--deadline", "60000"):  # reads go on, so both exit with 0
            self.assertIn(words, c.ctl(*command).stderr)
        c.wait(lambda: words in c.http("GET", "/healthz").json.get("warning", ""), "/healthz warns")
        self.assertEqual(c.http("GET", "/healthz").status, 200)

        self.free(disk)
        c.wait(lambda: c.ctl("check", check=False).returncode == 0, "check finds nothing")
        c.wait(lambda: c.http("GET", "/healthz").json == {"status": "ok"}, "/healthz has no warning")
        c.ctl("erase", "member:a", "--yes")

    def test_the_disk_of_a_state(self):
        c = self.prepare(nodes=1, shards=1, metrics=True, limits="limits: {memtable_mb: 1}")
        disk = self.mount("data/node-1/shard-0", "64m")
        self.start()
        self.fill(disk)
        self.says("the disk of node 1 is full", lambda: self.send(4000, deadline=SHORT, check=False))
        c.wait(lambda: self.found() == {("disk_full", 1)}, "check names the disk")
        self.assertIn("DISK FULL", c.ctl("status").stdout)

        def warns(key):
            answer = c.http("GET", "/healthz", key=None, port=c.metrics_ports[key])
            return answer.status == 200 and re.match(b"warning: the disk .*is full", answer.body)

        c.wait(lambda: warns("node-1") and warns("router-1"), "/healthz warns")

    def test_the_leader_of_three_and_then_both_followers(self):
        c = self.prepare(nodes=3, shards=1, replicas=3)
        disks = {n: self.mount(f"data/node-{n}") for n in (1, 2, 3)}
        self.start()
        c.wait(lambda: c.json("status", check=False)["shards"][0]["leader"] == 1, "node 1 leads")
        self.fill(disks[1])
        c.wait(lambda: self.send() and " disk_full " in c.log("node-1"), "node 1 is full, and writes go on")
        self.send(10)
        c.wait(lambda: ("disk_full", 1) in self.found(), "check names the disk")
        self.says("the disk of node 1 is full", lambda: c.ctl("ping", check=False))

        leader = json.loads(c.ctl("status", "--json", check=False).stdout)["shards"][0]["leader"]
        self.fill(disks[5 - leader])
        out = self.says("is full", lambda: self.send(2000, deadline=SHORT, check=False))
        self.assertIn("import stopped", out.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
