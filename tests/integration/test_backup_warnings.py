"""What `check`, the metrics and the service manager hear about backups."""
import math
import os
import pathlib
import re
import subprocess
import unittest

from harness import BIN, WAIT_S
from s3_fake import FakeS3
from s3_server import BUCKET, Proxy, environment, refusal
from test_readiness import Managed


class BackupWarningsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Managed(nodes=1, shards=2, metrics=True)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        self.url = pathlib.Path(self.cluster.folder) / "archive"

    def command(self, *options):
        return [f"{BIN}/oneid-backup", "run", str(self.url), "-c", self.cluster.file, *options]

    def back_up(self, *options, status=0):
        out = subprocess.run(self.command(*options), capture_output=True, text=True, timeout=WAIT_S)
        self.assertEqual(out.returncode, status, out.stderr)
        return out.stderr

    def expect(self, *names):
        """`check` succeeds with these warnings."""
        c = self.cluster
        c.wait(lambda: [w["warning"] for w in c.json("check", "--quick")["warnings"]] == list(names), f"{names}")

    def expect_metric(self, name, value):
        c = self.cluster

        def values():
            page = c.http("GET", "/metrics", key=None, port=c.metrics_ports["node-1"]).body.decode()
            return re.findall(rf"^oneid_shard_{name}{{.*}} (\d+)$", page, re.M)

        c.wait(lambda: values() == [str(value)] * 2, f"{name} is {value}")

    def expect_status(self, pattern):
        c = self.cluster
        c.wait(lambda: any(re.search(f"STATUS=.*{pattern}", last) for last in c.heard("backup")[-1:]), pattern)

    def test_an_empty_folder_in_the_place_of_the_archive_is_noticed_until_that_is_back(self):
        self.expect("no_backup")
        self.expect_metric("needs_backup", 1)
        self.assertNotIn("archive_began_anew", self.back_up())
        self.expect()
        self.url.rename(f"{self.url}.disk")
        self.url.mkdir()
        self.assertRegex(self.back_up(), r"(?s)archive_made.*archive_began_anew")
        self.expect("backup_began_anew")
        self.expect_metric("backup_began_anew", 1)
        self.url.rename(f"{self.url}.stray")
        os.rename(f"{self.url}.disk", self.url)
        self.assertNotIn("archive_began_anew", self.back_up())
        self.expect()
        self.url = f"{self.url}.elsewhere"
        self.assertNotIn("archive_began_anew", self.back_up())
        self.expect()

    def test_the_service_tells_why_it_waits_and_a_failed_deletion_outlasts_it(self):
        c, fake = self.cluster, FakeS3().start_for(self)
        proxy = Proxy(fake.port).start_for(self)
        env = environment(proxy.port, AWS_MAX_ATTEMPTS="1000")
        self.url = f"s3://{BUCKET}/shop"

        def follow():
            c._start("backup", ["env", *(f"-u{k}" for k in os.environ if k not in env),
                                *(f"{k}={v}" for k, v in env.items() if k.startswith("AWS_")),
                                *self.command("--follow", "--every", "100ms", "--copy-every", "1s", "--keep", "1s")])

        fake.locked = "/copies/"
        proxy.disturb(refusal(503, "SlowDown"), times=math.inf)
        follow()
        self.expect_status("the store fails: 503 SlowDown")
        self.assertEqual(c.heard("backup")[0], "READY=1\nSTATUS=reaching the cluster and the store")
        proxy.rules.clear()
        self.expect_status("cannot delete old backups: .*AccessDenied")
        self.expect("backup_deletion_fails")
        c.terminate("backup", "node-1")
        c.start_node(1)
        c.wait(lambda: c.ctl("check", "--quick", check=False).returncode == 0, "the node is back")
        self.expect("backup_deletion_fails")
        self.expect_metric("backup_deletion_fails", 1)
        fake.locked = None
        proxy.requests.clear()
        proxy.disturb(refusal(403, "AccessDenied"), "PUT", "/oneid-probe$", times=3)
        proxy.disturb(refusal(403, "AccessDenied"), "PUT", "/rounds/")
        follow()
        c.wait(lambda: proxy.requests.count(("PUT", f"/{BUCKET}/shop/oneid-probe")) > 3, "it probes again")
        self.expect_status("restorable to")
        self.expect_metric("backup_deletion_fails", 0)
        self.expect()


if __name__ == "__main__":
    unittest.main()
