"""oneidctl support-bundle has what a supporter needs, and none of the canaries in secrets and personal data."""
import hashlib
import json
import os
import pathlib
import re
import unittest
import zipfile
from unittest import mock

from harness import Cluster
from test_push import SECRET, Receiver

SCHEMA = """# Ask canary-comment about this.
identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone, block: ["13955550001"]}
traits: [{name: city, type: enum}, {name: growth, type: counter}]
levels: {by: growth, steps: {canary_level: 10}}
"""
STAMP = "2026-12-01T08:00:10.117Z"
JOURNAL = f"""#!/bin/sh
echo '2026-12-01T08:00:11+0000 systemd[1]: oneid-node@1.service: Main process exited, code=killed, status=9/KILL'
echo '2026-12-01T08:00:11+0000 systemd[1]: oneid-backup.service: Ignoring invalid environment assignment canary'
echo '2026-12-01T08:00:12+0000 oneid-backup[7]: {STAMP} warn backup s3_retry attempt=2 cause="canary"'
"""


class SupportBundleTest(unittest.TestCase):
    def setUp(self):
        receiver = Receiver()
        self.addCleanup(receiver.close)
        url = receiver.url.replace("//", "//canary-user:canary-password@").replace("hidden", "canary-query")
        self.cluster = c = Cluster(
            nodes=1, shards=1, gateways=1, metrics=True, secure=True, schema=SCHEMA,
            sources={"canary_source": ("canary-key", "write, read")},
            sections="log_level: debug\naccounts: ./accounts.yml\nmapping: {traits: {canary_name: city}}\n"
                     f'webhooks: [{{name: crm, segment: canary_segment, url: "{url}", secret_file: crm.secret}}]')
        self.addCleanup(c.stop)
        self.top = pathlib.Path(c.folder)
        (self.top / "crm.secret").write_text(SECRET)
        (self.top / "crm.secret").chmod(0o600)
        (self.top / "bin").mkdir()
        (self.top / "bin/journalctl").write_text(JOURNAL)
        (self.top / "bin/journalctl").chmod(0o700)
        self.enterContext(mock.patch.dict(os.environ, PATH=f"{self.top}/bin:{os.environ['PATH']}",
                                          AWS_SECRET_ACCESS_KEY="canary-s3"))
        c.ctl("account", "add", "canary_account", "--role", "admin", "--password-stdin", data="canary-password-1\n")
        c.ctl("key", "add", "--name", "canary_person")
        self.addCleanup(c.ctl, "down", check=False)
        c.ctl("up")

    def bundle(self, *options):
        path = self.top / "bundle.zip"
        said = self.cluster.json("support-bundle", "--out", path, *options)
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)
        with zipfile.ZipFile(path) as packed:
            files = {name: packed.read(name).decode() for name in packed.namelist()}
        self.assertEqual(list(files), said["collected"])
        for line in said["missing"] + said["shortened"] + said["left_out"]:
            self.assertIn(line, files["README.txt"])
        for name, text in files.items():
            for canary in self.canaries:
                self.assertNotIn(canary.lower(), text.lower(), name)
        return files, "\n".join(said["missing"])

    def plant(self):
        c = self.cluster
        c.wait_gateway(1)
        event = {"ids": {"member": "canary-member", "phone": "13955550002"}, "source": "canary_channel"}
        c.events([event | {"traits": {"city": "canary-city"}}])
        c.events([event | {"traits": {"canary_ignored": 1}}], check=False)
        c.ctl("segment", "define", "saved", 'city = "canary-city"')
        c.ctl("count", "true", "--key", self.top / "keys/canary_person.key")
        self.assertEqual(c.http("GET", "/v1/profiles/phone:13955550002", key="canary-key").status, 200)
        one_id = c.json("erase", "member:canary-member", "--yes")["one_id"]
        c.wait(lambda: "crm: refused" in c.ctl("webhook", "list").stdout, "the webhook lacks its segment")
        c.wait(lambda: any("canary" in name for name in c.gateway_metrics()), "a label names the source")
        (self.top / "data/restore-1.affected.jsonl").write_text('{"identities":["member:canary"]}\n')
        with open(self.top / "data/router-1.log", "a", encoding="utf-8") as log:
            log.write(f"{STAMP} warn router-1 mended kind=merge_lost profile={one_id} lost=1\ncanary\n"
                      f"{STAMP} debug router-1 key_accepted name=canary from=192.0.2.77\n"
                      f"{STAMP} info router-1 signed_in account=canary_account\n")
        secrets = "".join(p.read_text() for p in [*self.top.glob("keys/*.key"), self.top / "accounts.yml"])
        self.canaries = ["canary", "1395555000", "192.0.2.77", one_id, SECRET[6:],
                         hashlib.sha256(b"canary-key").hexdigest(), *re.findall(r"[^\s$]{30,}", secrets)]

    def test_a_serving_a_stopped_and_a_misconfigured_cluster(self):
        c = self.cluster
        self.plant()
        files, missing = self.bundle("--deadline", "30000")
        self.assertEqual(missing, "")
        self.assertTrue(json.loads(files["status.json"])["nodes"][0]["up"])
        self.assertIn("webhook_refused", [f["finding"] for f in json.loads(files["check.json"])["cluster"]])
        for name, text in (("versions.txt", "oneid-node 0."), ("cluster.yml", c.router_ends[0]),
                           ("schema.yml", "{name: city, type: enum}"), ("logs/node-1.log", " serving pid="),
                           ("logs/router-1.log", "mended kind=merge_lost"), ("logs/journal.log", "status=9/KILL"),
                           ("logs/journal.log", "s3_retry attempt=2"), ("metrics/gateway-1.txt", 'source="#1"'),
                           ("metrics/node-1.txt", 'shard="0"'), ("metrics/router-1.txt", "oneid_")):
            self.assertIn(text, files[name], name)

        c.ctl("down")
        (self.top / "data/node-1.log.1").write_text("".join(
            f"{STAMP} info node-1 role shard=0 term={term}\n" for term in range(100000)))
        files, missing = self.bundle("--deadline", "100")
        self.assertRegex(missing, "(?s)schema.yml: .*metrics/node-1.txt: .* does not answer")
        self.assertIn("router_away", files["check.json"])
        self.assertIn("logs/node-1.log.1: only its newest lines", files["README.txt"])
        self.assertLessEqual(len(files["logs/node-1.log.1"]), 4 << 20)
        self.assertTrue(files["logs/node-1.log.1"].startswith(STAMP))
        self.assertTrue(files["logs/node-1.log.1"].endswith("term=99999\n"))

        with open(c.file, "a", encoding="utf-8") as file:
            file.write("\npassword: canary\n")
        files, missing = self.bundle()
        self.assertIn("the cluster file is refused", missing)
        self.assertIn("password: (left out)", files["cluster.yml"])
        self.assertEqual(c.ctl("support-bundle", "--out", self.top / "no/such.zip", check=False).returncode, 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
