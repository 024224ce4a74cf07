"""A restore switches the states of earlier releases to the served rules, and keeps later rules."""
import json
import pathlib
import re
import subprocess
import sys
import unittest

from harness import PATIENT, WAIT_S, faketime_library
from marks import unsanitized
from released import ROOT

sys.path.append(str(ROOT / "tests/releases"))
from pinned import HERE, NODES, OPENED_AT, PinnedCluster  # noqa: E402

SERVED, NEWEST = 25, 26


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class RestoreRulesTest(unittest.TestCase):
    def thaw(self, name):
        c = self.enterContext(PinnedCluster(OPENED_AT))
        c.thaw(HERE / name)
        return c

    def backup(self, c, *args):
        done = subprocess.run(c.backup_command(*args), capture_output=True, text=True, timeout=WAIT_S, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def expect_serving(self, c, people, rules=SERVED):
        c.start()
        c.wait(lambda: c.json("status", check=False)["ok"], "all replicas are there")
        self.assertEqual(c.json("status")["rules"], rules)
        self.assertEqual(c.stats()["profiles"], people)
        c.events([{"message_id": "after the restore", "ids": {"member": "restored"}, "tags": {"add": ["restored"]}}])
        self.assertEqual(c.count("tag(restored)"), 1)
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

    def test_an_archive_is_switched_once(self):
        c = self.thaw("0.4/archive.tar.xz")
        self.assertIn(f"switches from the backup's 19 to {SERVED}", self.backup(c, "plan"))
        done = json.loads(self.backup(c, "restore", "--yes", "--json"))
        self.assertEqual((done["archived_rules"], done["rules"]), (19, SERVED))
        self.expect_serving(c, done["people"])
        for rules in (SERVED, NEWEST):
            if rules == NEWEST:
                c.ctl("upgrade", "--yes", *PATIENT)
            self.backup(c, "run")
            people = c.stats()["profiles"]
            c.halt()
            self.assertNotIn("switches from", self.backup(c, "restore", "--yes"))
            self.expect_serving(c, people, rules)

    def test_another_number_of_shards_from_a_plan(self):
        c = self.thaw("0.3/archive.tar.xz")
        file, plan = pathlib.Path(c.file), f"{c.folder}/plan"
        file.write_text(re.sub(r"(?m)^shards: \d+", "shards: 3", file.read_text()))
        people = json.loads(self.backup(c, "plan", "--shards", "3", "--out", plan, "--json"))["people"]
        command = c.backup_command("restore", "--yes")
        command[command.index(f"{c.folder}/archive")] = plan
        done = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_S, check=False)
        self.assertRegex(done.stdout, rf"switches from the backup's 1\d to {SERVED}", done.stderr)
        self.expect_serving(c, people)

    def test_a_rehearsal(self):
        c = self.thaw("0.5/archive.tar.xz")
        done = json.loads(self.backup(c, "restore", "--rehearse", "--yes", "--json"))
        self.assertEqual((done["archived_rules"], done["rehearsal"]), (24, True))
        self.expect_serving(c, done["people"])

    def test_a_salvage_of_the_oldest_rules(self):
        c = self.thaw("0.2/killed.tar.xz")
        (c.path / "archive.secret").write_text("ab" * 32 + "\n")
        (c.path / "archive.secret").chmod(0o600)
        for node in NODES:
            c.start_node(node)
        c.wait(c.has_applied_all, "the logs are applied")
        self.backup(c, "salvage")
        c.halt()
        done = json.loads(self.backup(c, "restore", "--yes", "--json"))
        self.assertEqual((done["archived_rules"], done["salvage"]), (6, True))
        self.expect_serving(c, done["people"])


if __name__ == "__main__":
    unittest.main()
