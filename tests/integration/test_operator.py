#!/usr/bin/env python3
"""An operator's bad days: the commands name the cause, and a way out. test_health_causes.c has the findings."""
import json
import os
import pathlib
import re
import subprocess
import unittest

from harness import BIN, Cluster


class KeyTest(unittest.TestCase):
    """No process runs."""

    def setUp(self):
        self.cluster = Cluster(nodes=1, shards=1, secure=True)
        self.addCleanup(self.cluster.stop)
        self.keys = pathlib.Path(self.cluster.folder, "keys")
        self.allowed = self.keys / "allowed"

    def key(self, *args, status=0):
        before = self.allowed.read_bytes()
        out = self.cluster.ctl("key", *map(str, args), "--deadline", "50", check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        if status:
            self.assertEqual(self.allowed.read_bytes(), before)
        return out

    def test_keys_come_and_go_and_the_rest_of_the_file_stays(self):
        start = ("\ufeff# 总部\r\n" + self.allowed.read_text().rstrip()).encode()
        self.allowed.write_bytes(start)
        self.allowed.chmod(0o640)
        owner = (12345, 12345) if os.geteuid() == 0 else (os.geteuid(), os.getegid())
        os.chown(self.allowed, *owner)
        self.assertIn("every other machine", self.key("add", "--name", "till", "--mask", "phone").stderr)
        till = json.loads(self.key("list", "--json").stdout)["keys"][-1]
        self.assertEqual((till["name"], till["roles"], till["terms"]), ("till", "reader", "mask=phone"))
        self.assertFalse(json.loads(self.key("add", self.keys / "till.pub", "--json").stdout)["changed"])
        self.key("add", "--name", "till", "--out", self.keys / "new")
        self.assertIn("2 keys", self.key("revoke", "till", status=1).stderr)
        revoked = json.loads(self.key("revoke", till["fingerprint"], "--json").stdout)["revoked"]
        self.assertEqual(revoked, [{"name": "till", "fingerprint": till["fingerprint"]}])
        self.assertIn("was revoked", self.key("add", self.keys / "till.pub", status=1).stderr)
        self.assertTrue(self.allowed.read_bytes().startswith(start + b"\n# revoked "))
        now = self.allowed.stat()
        self.assertEqual((now.st_mode & 0o777, now.st_uid, now.st_gid), (0o640, *owner))
        self.key("check")
        self.key("revoke", "backup", "--force")  # its line has a prefix
        self.assertNotIn("backup", self.key("list").stdout)
        self.key("add", self.keys / "backup.pub", "--force")
        self.assertRegex(self.key("list").stdout, r"backup +backup +\w{20}\n")

    def test_refusals_change_nothing(self):
        for args, status, text in ((("revoke", "admin"), 1, "last admin"), (("revoke", "node-1"), 1, "cluster file"),
                                   (("revoke", "nobody"), 1, "no key"), (("revoke", "backup"), 1, "for backups"),
                                   (("add", self.keys / "admin.key"), 1, "expected a public key"),
                                   (("add", self.keys / "admin.pub", "--mask", "phone"), 2, "usage")):
            self.assertIn(text, self.key(*args, status=status).stderr)
        self.key("revoke", "node-1", "--force")
        with self.allowed.open("a") as f:
            f.write(f"{1:040} reader a mask=phnoe\n{2:040} boss b\n")
        mistakes = json.loads(self.key("check", "--json", status=1).stdout)["mistakes"]
        self.assertRegex("\n".join(mistakes),
                         r"allowed:6:42: expected roles.*\n.*:5: a is blocked.*\n.*no key of node-1")
        self.assertEqual(self.cluster.ctl("keygen", "--all", check=False).returncode, 1)

    def test_check_notes_what_gateways_and_feeds_lack(self):
        self.assertEqual(self.key("check").stderr, "")
        with open(self.cluster.file, "a", encoding="utf-8") as f:
            f.write('\nfeeds: [{name: orders, brokers: "127.0.0.1:9092", topic: orders, format: events}]\n')
        self.assertIn("feed.key is not a usable", self.key("check").stderr)
        with open(self.cluster.file, "a", encoding="utf-8") as f:
            f.write('sources: ./keys/sources.yml\ngateways: [{id: 1, listen: "http://127.0.0.1:7080"}]\n')
        self.cluster.ctl("keygen", "--all")
        self.assertRegex(self.key("check").stderr, r"\A.*gateways.secret is missing: copy it.*\n\Z")
        secret = self.keys / "gateways.secret"
        secret.touch(0o600)
        secret.write_text("ab" * 32)
        self.assertEqual(self.key("check").stderr, "")
        secret.write_text("ab" * 31)
        self.assertIn("expected 64 hex digits", self.key("check").stderr)
        (self.keys / "gateway-1.key").unlink()  # as on a machine with only a node
        self.assertEqual(self.key("check").stderr, "")


class CausesTest(unittest.TestCase):
    def found(self):
        out = self.cluster.ctl("check", "--quick", "--json", "--deadline", "3000", check=False)
        return {(f["finding"], f.get("node")) for f in json.loads(out.stdout)["cluster"]}

    def start(self, **options):
        self.cluster = Cluster(secure=True, **options)
        self.addCleanup(self.cluster.stop)
        return self.cluster

    def test_a_founder_is_missing_and_then_lacks_a_key(self):
        c = self.start(nodes=2, shards=1, sections="log_level: error")
        c.start_node(1)
        c.command = lambda key, args: args + ["-L", "debug"] * (key == "router-1")
        c.start_router(1)
        c.wait(lambda: self.found() == {("cluster_waits", 2)}, "check names the missing founder")
        self.assertIn("no cluster map", c.ctl("count", "true", "--deadline", "1000", check=False).stderr)
        own = pathlib.Path(c.folder, "keys/own")
        listed = own.with_name("allowed").read_text()
        own.write_text(re.sub(r".* router-1\n", "", listed))
        text = pathlib.Path(c.file_of("node-2")).read_text().replace("keys: ./keys", f"keys: ./keys, allowed: {own}")
        pathlib.Path(c.folder, "own.yml").write_text(text)
        c._start("node-2", [f"{BIN}/oneid-node", "-c", f"{c.folder}/own.yml", "-n", "2"])
        c.wait(lambda: " link_refused " in c.log("router-1"), "the router logs the cause")
        self.assertIn("does not allow the router's key", c.ctl("status", "--deadline", "1500", check=False).stdout)
        own.write_text(listed)
        c.events([{"ids": {"phone": "13912345678"}}])
        self.assertRegex(c.log("router-1"), r"debug router-1 answer request=ingest name=admin code=OK")
        self.assertNotIn("13912345678", c.log("router-1"))
        c.terminate("node-1")
        self.assertRegex(c.log("node-1"), r"info node-1 serving ")
        self.assertNotIn(" stopping ", c.log("node-1"))

    def test_a_lost_node_is_replaced_unless_it_had_the_majority(self):
        c = self.start(nodes=4, shards=1, replicas=3).start()
        c.kill("node-3")
        out = c.ctl("node", "replace", "3", "4", "--wait")
        self.assertIn("done", out.stdout.splitlines()[-1])
        self.assertNotIn("node-3", c.ctl("key", "list").stdout)
        c.kill("node-2")
        c.kill("node-4")
        for args in (("replace", "2", "5", "tcp://127.0.0.1:1"), ("remove", "2")):
            out = c.ctl("node", *args, check=False)
            self.assertEqual(out.returncode, 1)
            self.assertRegex(out.stderr, "nothing was done.*Start nodes [24], [24].*oneid-backup salvage")

    def test_an_unknown_log_level_is_refused(self):
        for program, flag in (("node", "-n"), ("router", "-r"), ("gateway", "-g")):
            out = subprocess.run([f"{BIN}/oneid-{program}", "-c", "none.yml", flag, "1", "-L", "loud"],
                                 capture_output=True, text=True, check=False)
            self.assertEqual((out.returncode, "debug, info, warn or error" in out.stderr), (2, True))


if __name__ == "__main__":
    unittest.main(verbosity=2)
