"""Archives on S3, `oneid-backup list`, and the way there from oneidctl."""
import json
import math
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import time
import unittest

import s3_fake
import s3_server
from harness import BIN, WAIT_S, Cluster
from marks import heavy, long_form, unsanitized
from s3_fake import FakeS3
from s3_server import ACCESS_KEY, BUCKET, FULL, REQUEST_ID, SECRET, Hold, Proxy, environment, refusal, reply

START_MS = 1796083200000  # of archive_writer.c
TOKEN = "token/of+the=session"
PIECE = "/copies/.*-0000000$"


class StoreTest(unittest.TestCase):
    copy_bytes = 50000
    overwrites = False  # the store has no put that fails if the name is taken

    def setUp(self):
        self.cluster = Cluster(nodes=1, shards=1, secure=False)  # only its file
        self.addCleanup(self.cluster.stop)
        self.folder = pathlib.Path(self.cluster.folder)
        self.copy = self.folder / "copy"
        self.copy.write_bytes(os.urandom(self.copy_bytes))
        self.url = str(self.folder / "archive")
        self.env = environment(1)

    def use(self, port):
        self.proxy = Proxy(port).start_for(self)
        self.env = environment(self.proxy.port)
        self.url = f"s3://{BUCKET}/备份 & a+b/{self._testMethodName}"

    def run_program(self, *args, status=0, **env):
        out = subprocess.run(args, env={**self.env, **env}, cwd=self.folder, capture_output=True, text=True,
                             timeout=4 * WAIT_S)
        self.assertEqual(out.returncode, status, out.stderr)
        for secret in (ACCESS_KEY, SECRET, TOKEN, "hunter2"):
            self.assertNotIn(secret, out.stdout + out.stderr)
        return out

    def steps(self, *steps, **more):
        return self.run_program(f"{BIN}/oneid-test-archive", self.url, "keys/backup-archive.secret", *steps, **more)

    def refused(self, text, *steps, **env):
        self.assertRegex(self.steps(*steps, status=1, **env).stderr, text)

    def ranges(self):
        listed = json.loads(self.run_program(f"{BIN}/oneid-backup", "list", self.url, "--json").stdout)
        return [(r["generation"], (r["from_ms"] - START_MS) / 1000, (r["to_ms"] + 1 - START_MS) / 1000)
                for r in listed["ranges"]]

    def assert_restores(self, base, end):
        self.assertEqual(self.steps(f"read:{base}:fetched").stdout, f"{end}\n")
        self.assertTrue((self.folder / "fetched").read_bytes() == self.copy.read_bytes())
        (self.folder / "fetched").unlink()


class ListTest(StoreTest):
    def test_ranges_are_merged_and_local(self):
        made = self.steps("base:1:copy", "log:2:4", "base:3:copy", "log:8:9", "base:8:copy", "base:20:copy",
                          "generation:7", "base:5:copy", "log:6:6")
        self.assertIn("COPY THIS FILE", made.stderr)
        self.assertEqual(self.ranges(), [(0, 1, 4), (0, 8, 9), (7, 5, 6)])
        text = self.run_program(f"{BIN}/oneid-backup", "list", self.url).stdout
        self.assertRegex(text, r"\n0 +2026-12-01 08:00:01.000\+08:00  2026-12-01 08:00:03.999\+08:00  main\n")
        self.assertRegex(text, r"08:00:20.000\+08:00 +48.8 KiB +4\d.\d KiB  its logs are missing\n")
        min((self.folder / "archive/bases").iterdir()).write_bytes(b"rot")
        self.assertEqual(self.ranges(), [(0, 3, 4), (0, 8, 9), (7, 5, 6)])
        self.assertRegex(self.run_program(f"{BIN}/oneid-backup", "list", self.url).stdout, "08:00:01.000.* damaged")

    def test_oneidctl_hands_over(self):
        self.steps()
        out = self.run_program(f"{BIN}/oneidctl", f"--config={self.cluster.file}", "backup", "list", self.url)
        self.assertIn("no time can be restored", out.stdout)
        ctl = shutil.copy(f"{BIN}/oneidctl", self.folder)
        missing = self.run_program(ctl, "restore", "x", status=1, PATH=str(self.folder))
        self.assertIn("install the package oneid-servers", missing.stderr)
        (self.folder / "oneid-backup").write_text('#!/bin/sh\necho "$@"\nexit 7\n')
        (self.folder / "oneid-backup").chmod(0o700)
        for typed, passed in (("backup x --follow", "run x --follow"), ("backup --out list x", "run --out list x"),
                              ("-c backup backup --plain verify x", "-c backup --plain verify x"),
                              ("--config f --json restore list -n 2", "restore -c f --json list -n 2")):
            self.assertEqual(self.run_program(ctl, *typed.split(), status=7).stdout, f"{passed}\n")


class AnyServer:
    """The tests for every fake and every real server."""

    def test_an_archive_is_written_read_and_pruned(self):
        self.steps("base:1:copy", "log:2:12", "base:9:copy")
        self.assert_restores(1, 12)
        self.assertEqual(self.ranges(), [(0, 1, 12)])
        self.assertEqual(self.steps("prune:10", "log:13:13", "verify:0").stdout, f"{4 + self.overwrites} 0\n")
        self.assertEqual(self.ranges(), [(0, 9, 13)])

    def test_objects_that_break_off_are_repeated(self):
        self.proxy.disturb(s3_server.cut_request, "PUT", PIECE)
        self.proxy.disturb(s3_server.lose_answer, "PUT", "/rounds/.*002$")
        self.proxy.disturb(s3_server.cut_answer, "GET", "prefix=.*copies")
        self.steps("base:1:copy", "log:2:4")
        self.proxy.disturb(s3_server.cut_answer, "GET", PIECE)
        self.assert_restores(1, 4)
        self.assertEqual([rule.times for rule in self.proxy.rules], [0] * 4)

    def test_a_full_store_leaves_a_valid_archive(self):
        self.steps("base:1:copy", "log:2:3")
        self.proxy.disturb(FULL, "PUT", "/bases/|/rounds/", times=2)
        self.refused("DISK_FULL: .* the store is full", "base:3:copy")
        self.refused("DISK_FULL", "log:4:4")
        self.assertEqual(self.steps("prune:1", "log:4:5", "verify:0").stdout, f"{4 + 2 * self.overwrites} 0\n")
        self.assertEqual(self.ranges(), [(0, 1, 5)])

    def test_a_taken_name_is_not_overwritten(self):
        self.steps("base:1:copy")
        self.refused("CONFLICT: bases/.* exists already", "base:1:copy")

    def test_a_late_put_of_a_replaced_writer_loses_nothing(self):
        made = self.steps("base:1:copy", "log:2:3")
        self.assertEqual("store_overwrites" in made.stderr, self.overwrites)
        hold = Hold()
        self.proxy.disturb(hold, "PUT", f"/rounds/.*00{3 + 2 * self.overwrites}$")
        with subprocess.Popen([f"{BIN}/oneid-test-archive", self.url, "keys/backup-archive.secret", "log:4:4"],
                              env=self.env, cwd=self.folder, stderr=subprocess.DEVNULL) as replaced:
            self.assertTrue(hold.is_held.wait(WAIT_S))
            replaced.kill()
        self.steps("round:4:6", "log:7:8")
        self.assertEqual(hold.release() == 200, self.overwrites)
        self.assert_restores(1, 8)
        self.assertEqual(self.ranges(), [(0, 1, 8)])

    def test_wrong_settings_are_named(self):
        self.refused("DENIED: .*check AWS_SECRET_ACCESS_KEY", AWS_SECRET_ACCESS_KEY="hunter2")
        self.refused("DENIED: .*check AWS_ACCESS_KEY_ID", AWS_ACCESS_KEY_ID="hunter2")
        self.assertEqual(len(self.proxy.requests), 2)
        self.url = "s3://absent"
        self.refused("make the bucket first")


class WithCluster:
    """The tests of a store that need a serving cluster."""

    def follow(self, key, *options, **env):
        settings = [f"{k}={v}" for k, v in {**self.env, **env}.items() if k.startswith("AWS_")]
        foreign = [f"-u{k}" for k in os.environ if k not in self.env]
        self.cluster._start(key, ["env", *foreign, *settings, f"{BIN}/oneid-backup", "run", self.url, "--follow",
                                  "--every", "100ms", "-c", self.cluster.file, *options])
        return self.cluster.processes[key]

    def promised_ms(self):
        return (self.cluster.json("status")["backup"] or {}).get("restorable_ms", 0)

    def add_member(self, name):
        self.cluster.events([{"ids": {"member": name}, "counters": {"points": 1}}])
        now = time.time() * 1000
        self.cluster.wait(lambda: self.promised_ms() > now, f"{name} is restorable")

    def test_every_promised_time_is_restored_after_a_takeover_and_a_late_put(self):
        c, hold = self.cluster.start(), Hold()
        first = self.follow("first")
        self.add_member("ann")
        self.proxy.disturb(hold, "PUT", "/rounds/")
        self.assertTrue(hold.is_held.wait(WAIT_S))
        first.send_signal(signal.SIGSTOP)
        self.addCleanup(first.send_signal, signal.SIGCONT)
        self.follow("second")
        self.add_member("bob")
        self.add_member("cat")
        self.assertEqual(hold.release() == 200, self.overwrites)
        first.send_signal(signal.SIGCONT)
        self.assertEqual(c.processes.pop("first").wait(WAIT_S), 1)
        self.assertIn("another oneid-backup is writing", c.log("first"))
        self.add_member("dan")
        c.terminate("second")
        promised = self.promised_ms()
        c.terminate(*c.processes)
        listed = json.loads(self.run_program(f"{BIN}/oneid-backup", "list", self.url, "--json").stdout)
        self.assertEqual([r["to_ms"] >= promised for r in listed["ranges"]], [True])
        self.run_program(f"{BIN}/oneid-backup", "verify", self.url, "--deep")
        self.run_program(f"{BIN}/oneid-backup", "restore", self.url, "--yes")
        self.assertEqual(c.start().count("points >= 1"), 4)


class AnyFake(AnyServer):
    kind = FakeS3

    def setUp(self):
        super().setUp()
        self.fake = self.kind().start_for(self)
        self.overwrites = self.kind.guard is None
        self.use(self.fake.port)
        if self.kind.path_style_code:  # libcurl itself takes *.localhost for loopback
            self.env.update(AWS_ENDPOINT_URL=f"http://localhost:{self.proxy.port}", AWS_S3_ADDRESSING_STYLE="virtual")

    def folders(self, top):
        return sorted({key.split(f"/{top}/")[1].partition("/")[0] for key in self.fake.objects if f"/{top}/" in key})

    def test_copies_with_more_pieces_than_a_page_are_deleted_around_a_locked_one(self):
        self.steps("log:1:9", *(f"base:{i}:copy" for i in range(1, 9)))
        copies = self.folders("copies")
        piece = next(key for key in self.fake.objects if f"/copies/{copies[1]}/" in key)
        self.fake.objects.update({f"{piece[:-7]}{i:07}": b"" for i in range(1, 11)})
        self.fake.locked = f"/copies/{copies[0]}/"
        self.refused(f"DENIED: S3 POST copies/{copies[0]}/: 200 AccessDenied: .* delete", "prune:8")
        self.assertEqual(self.folders("copies"), [copies[0], copies[-1]])
        self.assertEqual(sum("/rounds/" in key for key in self.fake.objects), 2)
        self.fake.locked = None
        self.steps("prune:8")
        self.assertEqual(self.folders("copies"), copies[-1:])
        self.assert_restores(8, 9)


class AnyCloud(AnyFake):
    def test_the_wrong_addressing_style_is_named(self):
        self.refused(f"{self.kind.path_style_code}: .* AWS_S3_ADDRESSING_STYLE=virtual; RequestId {REQUEST_ID}\n",
                     AWS_S3_ADDRESSING_STYLE="path")


class OverwritingTest(WithCluster, AnyFake, StoreTest):
    kind = s3_fake.FakeOverwriting


class OSSTest(AnyCloud, StoreTest):
    kind = s3_fake.FakeOSS


class COSTest(AnyCloud, StoreTest):
    kind = s3_fake.FakeCOS


class OBSTest(AnyCloud, StoreTest):
    kind = s3_fake.FakeOBS


class TOSTest(AnyCloud, StoreTest):
    kind = s3_fake.FakeTOS


class FakeS3Test(AnyFake, StoreTest):
    def test_a_store_without_virtual_hosts_is_named(self):
        self.refused("NoSuchBucket: .* or set AWS_S3_ADDRESSING_STYLE=path", AWS_S3_ADDRESSING_STYLE="virtual",
                     AWS_ENDPOINT_URL=f"http://localhost:{self.proxy.port}")

    def test_a_bucket_whose_lock_refuses_the_probe_takes_backups(self):
        self.steps("base:1:copy")
        for i, self.fake.retention in enumerate(((403, "AccessDenied"), (409, "FileImmutable")), 2):
            self.steps(f"log:{i}:{i}")
            self.assert_restores(1, i)

    def test_passing_faults_are_repeated_within_a_bound(self):
        for fault, method, pattern in (
                (refusal(503, "SlowDown"), "PUT", "/keys/"), (refusal(400, "RequestTimeout"), "PUT", PIECE),
                (refusal(409, "ConditionalRequestConflict"), "PUT", "/bases/"),
                (refusal(200, "InternalError"), "PUT", "/rounds/"), (reply(b"<ListBucketResult><Con"), "GET", r"\?"),
                (reply(b"<DeleteResult><Error><Code>InternalError</Code></Error></DeleteResult>"), "POST", "")):
            self.proxy.disturb(fault, method, pattern)
        self.assertEqual(self.steps("base:1:copy", "log:2:4", "base:3:copy", "prune:3").stderr.count("s3_retry"), 6)
        self.assertEqual(self.ranges(), [(0, 3, 4)])
        self.proxy.requests.clear()
        self.proxy.disturb(refusal(500, "InternalError"), times=math.inf)
        self.refused("UNAVAILABLE: S3 GET oneid-archive: 500 InternalError", AWS_MAX_ATTEMPTS="2")
        self.assertEqual(len(self.proxy.requests), 2)

    def test_no_fault_looks_like_an_end_or_a_success(self):
        self.steps("base:1:copy", "log:2:4", "base:3:copy")
        for fault, method, pattern, text in (
                (reply(b"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"), "GET", r"\?",
                 "does not continue its listing"),
                (reply(b"<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>"), "GET", r"\?",
                 "not valid XML"),
                (refusal(404, ""), "GET", "/bases/.*3000$", "check AWS_ENDPOINT_URL"),
                (refusal(301, "PermanentRedirect"), "GET", "", "check AWS_REGION"),
                (reply(b"<DeleteResult><Error><Code>AccessDenied</Code></Error></DeleteResult>"), "POST", "",
                 f"DENIED: .*; RequestId header-{REQUEST_ID}")):
            self.proxy.disturb(fault, method, pattern)
            self.refused(text, "prune:3", AWS_MAX_ATTEMPTS="1")
        same_page = b"<ListBucketResult><IsTruncated>true</IsTruncated><NextMarker>a</NextMarker></ListBucketResult>"
        self.proxy.disturb(reply(same_page), "GET", r"\?", times=2)
        self.refused("does not continue its listing", "prune:3")
        self.assert_restores(1, 4)

    def test_a_store_with_virtual_hosts_a_token_and_fewer_calls(self):
        self.fake.is_limited, self.fake.token = True, TOKEN
        self.env.update(AWS_ENDPOINT_URL=f"http://localhost:{self.proxy.port}", AWS_S3_ADDRESSING_STYLE="virtual",
                        AWS_SESSION_TOKEN=TOKEN)  # libcurl itself takes *.localhost for loopback
        self.url = f"s3://{BUCKET}"
        self.fake.objects["bases/theirs"] = b""
        self.steps("base:1:copy", "log:2:4", "base:3:copy", "prune:3")
        self.assertEqual(sorted(key.partition("/")[0] for key in self.fake.objects),
                         ["bases", "bases", "copies", "keys", "oneid-archive", "oneid-probe", "rounds", "rounds"])
        self.refused("CONFLICT", "base:3:copy")
        self.refused("renew AWS_SESSION_TOKEN", AWS_SESSION_TOKEN="hunter2")

    def test_bad_settings_send_nothing(self):
        for name, value in (("AWS_SECRET_ACCESS_KEY", ""), ("AWS_ACCESS_KEY_ID", "hunter2\r"), ("AWS_REGION", "a:b"),
                            ("AWS_ENDPOINT_URL", f"http://u:hunter2@127.0.0.1:{self.proxy.port}"),
                            ("AWS_ENDPOINT_URL", f"127.0.0.1:{self.proxy.port}"), ("AWS_MAX_ATTEMPTS", "0"),
                            ("AWS_S3_ADDRESSING_STYLE", "host")):
            self.refused(f"USAGE: .*{name}", **{name: value})
        for self.url in ("s3://", "s3://user:hunter2@backups/x", "s3://backups/a/../b", "s3://backups//a",
                         "s3://backups/a?secret=hunter2", "s3:/backups"):
            self.refused("USAGE")
        self.assertEqual(self.proxy.requests, [])

    def test_a_certificate_must_be_trusted(self):
        self.run_program(*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out "
                         "chain.pem -subj /CN=s3 -addext subjectAltName=IP:127.0.0.1".split())
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.folder / "chain.pem", self.folder / "tls.key")
        secured = FakeS3()
        secured.socket = context.wrap_socket(secured.socket, server_side=True)
        self.env["AWS_ENDPOINT_URL"] = f"https://127.0.0.1:{secured.start_for(self).port}"
        self.refused("certificate is not trusted")
        self.steps(AWS_CA_BUNDLE="chain.pem")
        self.assertEqual(len(secured.objects), 3)

    def test_signals_reopen_the_log_and_end_the_retries(self):
        self.proxy.disturb(refusal(503, "SlowDown"), times=math.inf)
        log = self.folder / "backup.log"
        process = self.enterContext(subprocess.Popen(
            [f"{BIN}/oneid-backup", "list", self.url, "-l", log], env={**self.env, "AWS_MAX_ATTEMPTS": "1000"},
            cwd=self.folder, stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        self.cluster.wait(lambda: self.proxy.requests, "a request")
        log.unlink()
        process.send_signal(signal.SIGHUP)
        self.cluster.wait(log.exists, "a new log")
        process.terminate()
        self.assertIn("stopped", process.communicate(timeout=WAIT_S)[1])


class AnyRealServer(WithCluster, AnyServer):
    copy_bytes = 9 << 20

    def setUp(self):
        super().setUp()
        self.server = self.kind.start_for(self)
        self.use(self.server.port)

    def test_a_cluster_is_backed_up_while_the_store_fails(self):
        self.cluster.start()
        self.proxy.disturb(s3_server.cut_request, "PUT", PIECE)
        self.proxy.disturb(s3_server.lose_answer, "PUT", "/rounds/")
        self.proxy.disturb(s3_server.slow, times=math.inf)
        done = json.loads(self.run_program(f"{BIN}/oneidctl", "backup", self.url, "--json").stdout)
        listed = json.loads(self.run_program(f"{BIN}/oneidctl", "backup", "list", self.url, "--json").stdout)
        self.assertEqual([r["to_ms"] for r in listed["ranges"]], [done["restorable_ms"]])
        self.assertRegex(self.steps("verify:0").stdout, " 0\n")

    def test_a_slow_store_and_a_stalled_one(self):
        self.proxy.disturb(s3_server.slow, times=math.inf)
        self.steps("base:1:copy", "log:2:20")
        self.proxy.rules.clear()
        self.proxy.disturb(s3_server.stall, "GET", PIECE)
        self.proxy.disturb(s3_server.slow, times=math.inf)
        out = self.steps("read:1:first", ONEID_S3_TIMEOUT="3")
        self.assertEqual(out.stdout, "20\n")
        self.assertRegex(out.stderr, "s3_retry .*copies/.*Timeout")
        self.assert_restores(1, 20)

    def test_more_objects_than_a_page_has(self):
        self.copy.write_bytes(b"rows")
        direct = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.server.port}"}
        self.steps("base:1:copy", "log:2:2100", *(f"base:{i}:copy" for i in range(2100, 3150)), **direct)
        self.assert_restores(1, 2100)
        self.steps("log:2101:2101", "verify:0", **direct)
        self.proxy.requests.clear()
        self.steps("prune:9000")
        self.assertTrue(any("continuation-token" in path for _, path in self.proxy.requests))
        listed = json.loads(self.run_program(f"{BIN}/oneid-backup", "list", self.url, "--json").stdout)
        self.assertEqual([base["restorable"] for base in listed["bases"]], [True, False])
        self.assertEqual(self.steps("verify:0").stdout, f"{1 + self.overwrites} 0\n")


@unsanitized
@heavy
@long_form
class SeaweedLongTest(AnyRealServer, StoreTest):
    kind = s3_server.SeaweedFS


@unsanitized
@heavy
@long_form
class MinIOLongTest(AnyRealServer, StoreTest):
    kind = s3_server.MinIO


@unsanitized
@heavy
@long_form
class OldMinIOLongTest(AnyRealServer, StoreTest):
    kind = s3_server.OldMinIO
    overwrites = True


if __name__ == "__main__":
    unittest.main(verbosity=2)
