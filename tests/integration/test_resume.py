"""oneidctl resume does the steps that follow a restore."""
import glob
import json
import os
import pathlib
import pty
import re
import shutil
import signal
import subprocess
import unittest

from harness import BIN, WAIT_S
from test_push import SECRET, Receiver
from test_restore import ArchiveCase, iso, links, now_ms, people

SCHEMA = """identities: [{name: member, limit: 1}, {name: openid, limit: 5}]
traits: [{name: growth, type: counter}, {name: old, type: number}]
"""


class ResumeTest(ArchiveCase):
    def start(self):
        """A cluster with three people. Its webhook has stored a cursor, because it has fetched a second batch."""
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        c = self.new_cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, sections="webhooks: [{name: crm, "
                             f'segment: all, url: "{self.receiver.url}", secret_file: crm.secret, from: start}}]')
        pathlib.Path(c.folder, "crm.secret").write_text(SECRET, encoding="ascii")
        self.addCleanup(c.ctl, "down")
        c.ctl("up")
        c.events(people(2))
        c.events(links(2))
        c.ctl("segment", "define", "all", "true")
        c.ctl("segment", "define", "stale", "old > 1")
        c.wait(lambda: len(self.receiver.told.members) == 2, "the webhook delivers")
        c.events([{"ids": {"member": "third"}}])
        c.wait(lambda: len(self.receiver.told.members) == 3, "the webhook goes on")
        return c

    def back_up(self, c):
        """Returns the newest restorable time, which has all earlier changes."""
        return json.loads(self.backup(c, "run", "--json").stdout)["restorable_ms"]

    def resume(self, c, *options, status=0, answers=None):
        terminal, its_end = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, its_end)
        os.write(terminal, (answers or "").encode())
        out = subprocess.run([f"{BIN}/oneidctl", "resume", "-c", c.file, "--json", *options], capture_output=True,
                             stdin=its_end if answers else subprocess.DEVNULL, text=True, timeout=WAIT_S, check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        self.assertNotIn("Sanitizer", out.stderr)
        self.said = out.stderr
        return json.loads(out.stdout) if out.stdout else None

    def decline_the_schema_and_interrupt(self, c):
        terminal, its_end = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, its_end)
        os.write(terminal, b"n\n")
        said = pathlib.Path(self.top, "said")
        with said.open("w") as log, subprocess.Popen([f"{BIN}/oneidctl", "resume", "-c", c.file], stdin=its_end,
                                                     stdout=log, stderr=log) as process:
            try:
                c.wait(lambda: "Repeat these changes?" in said.read_text(encoding="utf-8"), "the second question")
            finally:
                process.send_signal(signal.SIGINT)
                os.write(terminal, b"\n")  # the signal may come before the read
        self.assertEqual(process.returncode, 1, said.read_text(encoding="utf-8"))

    def definitions(self, c):
        return sorted([s["name"] for s in c.json("segment", "list")["segments"]]
                      + [t["name"] for t in c.json("trait", "list")["traits"]])

    def change_later(self, c):
        """The schema needs a segment gone. New definitions need the schema, and one that sorts after them."""
        c.ctl("segment", "drop", "stale")
        file = pathlib.Path(c.file)
        file.write_text(file.read_text(encoding="utf-8").replace("name: old,", "name: spent,"), encoding="utf-8")
        c.ctl("schema", "apply", "--yes")
        c.ctl("segment", "define", "spenders", "spent > 1")
        c.ctl("segment", "define", "big", "segment(spenders) and growth > 1")
        c.ctl("trait", "define", "double", "growth * 2")
        c.ctl("unlink", "member:k0", "openid:k0", "--yes")

    def test_after_a_restore_to_an_earlier_time(self):
        c = self.start()
        self.resume(c, "--yes", status=1)
        self.assertIn("has no note of a restore", self.said)
        cut = self.back_up(c)
        c.wait(lambda: now_ms() > cut + 500, "the cut has passed on every clock")
        self.change_later(c)
        end = self.back_up(c)
        c.wait(lambda: now_ms() > end, "the archive's end has passed")
        c.ctl("segment", "define", "unarchived", "true")
        c.ctl("down")
        os.makedirs(f"{c.folder}/data/node-7/log")
        own_copy = f"{c.folder}/data/node-1.before-upgrade"
        os.makedirs(f"{own_copy}/log")
        os.symlink(own_copy, f"{c.folder}/data/node-7/link")
        self.assertIn("oneidctl resume", self.backup(c, "restore", "--at", iso(cut), "--yes").stdout)
        old = sorted(glob.glob(f"{c.folder}/data/node-1.before-2*") + [f"{c.folder}/data/node-7"])

        unasked = self.resume(c, "--skip", "check", "--delete-old", status=1)
        self.assertEqual(unasked["steps"], {"schema": "unasked", "definitions": "unasked", "webhooks": "unasked",
                                            "backup": "unasked", "check": "declined", "old_folders": "failed"})
        self.assertRegex(self.said, r"(?s)\+ .*name: spent.*drop +segment stale.*define +segment big: segment")
        self.assertEqual((self.definitions(c), unasked["old_folders"]), (["all", "stale"], old))
        self.assertEqual([line["action"] for line in unasked["audited"]], ["unlink", "segment_define"])
        self.assertEqual(unasked["resend_from"], iso(cut - 60000))

        self.decline_the_schema_and_interrupt(c)
        self.resume(c, "--yes", "--skip", "definitions,webhooks,backup,check")
        posts = len(self.receiver.posts)
        declined = self.resume(c, "--yes", "--skip", "check")
        self.assertEqual(declined["steps"], {"schema": "declined", "definitions": "declined", "webhooks": "done",
                                             "backup": "done", "check": "declined", "old_folders": "declined"})
        self.assertEqual([left["kind"] for left in declined["left"]],
                         ["cluster_file", "resend", "audited", "receivers", "backup", "old_folders", "note"])
        c.wait(lambda: len(self.receiver.posts) >= posts + 3, "all members enter again")
        self.assertEqual(len(json.loads(self.backup(c, "list", "--json").stdout)["generations"]), 2)

        agreed = self.resume(c, answers="y\ny\n")
        self.assertEqual(agreed["steps"], {"schema": "done", "definitions": "done", "webhooks": "needless",
                                           "backup": "done", "check": "done", "old_folders": "declined"})
        self.assertIn("receivers", [left["kind"] for left in agreed["left"]])
        self.assertEqual(self.definitions(c), ["all", "big", "double", "spenders"])
        self.assertTrue(all(map(os.path.isdir, old)))

        c.ctl("segment", "drop", "big")
        self.assertEqual(self.resume(c, "--yes", "--delete-old", "--skip", "check")["old_folders"], [])
        self.assertEqual(sorted(glob.glob(f"{c.folder}/data/node-*/log")),
                         [f"{own_copy}/log", f"{c.folder}/data/node-1/log"])
        self.assertEqual(self.definitions(c), ["all", "double", "spenders"])

    def test_erases_and_opt_outs_after_the_backup_of_a_lost_machine(self):
        c = self.new_cluster(nodes=1, shards=2, schema=SCHEMA)
        self.addCleanup(c.ctl, "down")
        c.ctl("up")
        c.events([{"ids": {"member": name}} for name in ("early", "ben", "anna")])
        c.ctl("erase", "member:early", "--yes")
        cut = self.back_up(c)
        c.events([{"ids": {"member": "late"}}])
        ben = c.json("erase", "member:ben", "--forever", "--yes")["one_id"]
        late = c.json("erase", "member:late", "--yes")["one_id"]
        c.ctl("down")
        saved = shutil.copy(f"{c.folder}/data/router-1.audit.jsonl", self.top)
        self.assertNotIn("NO AUDIT LOG", self.backup(c, "plan").stdout)
        shutil.rmtree(f"{c.folder}/data")
        self.assertNotIn("NO AUDIT LOG", self.backup(c, "plan", "--audit-log", saved).stdout)
        restored = self.backup(c, "restore", "--yes").stdout
        self.assertRegex(restored, r"(?s)NO AUDIT LOG, so erases after .*Opt-outs after .* are lost unless")

        def left(*options):
            told = self.resume(c, "--yes", "--skip", "backup,check", "--audit-log", saved, *options)
            return told, {task["kind"]: task["text"] for task in told["left"]}

        told, tasks = left("--hold")
        self.assertEqual([task["kind"] for task in told["left"]][:3], ["erase_again", "erase_unknown", "resend"])
        self.assertIn(late, tasks["erase_unknown"])
        self.assertEqual(told["opt_outs_until"], iso(cut))
        self.assertRegex(tasks["release"], "^Opt-outs after .* are lost unless you send them again")
        self.assertRegex(c.ctl("resume", "--yes", "--skip", "backup,check").stdout, "opt-outs +those after .* are lost")

        again = left("--release")[1]["erase_again"]
        self.assertEqual(again, tasks["erase_again"])  # with the time in the same zone
        command = re.search("'oneidctl (.*)'", again)[1]
        self.assertEqual((command, c.count("true")), (f"erase {ben} --forever", 2))
        c.ctl(*command.split(), "--yes")
        _, tasks = left("--delete-old")
        self.assertEqual(("erase_again" in tasks, c.count("true")), (False, 1))
        self.assertRegex(tasks["resend"], "^Unless you have done so, send")

    def test_a_rehearsal_from_a_plan_does_nothing_outward(self):
        c = self.start()
        cut = self.back_up(c)
        c.ctl("trait", "define", "double", "growth * 2")
        self.back_up(c)
        copy = self.new_cluster(nodes=1, shards=1, gateways=1, schema=SCHEMA, sections="webhooks: [{name: crm, "
                                f'segment: all, url: "{self.receiver.url}", secret_file: {c.folder}/crm.secret}}]',
                                secure=False)
        plan = f"{self.top}/restore.plan"
        self.backup(copy, "plan", "--rehearse", "--shards", "1", "--at", iso(cut), "--out", plan)
        self.restore(copy, target=plan)
        archive = sorted(pathlib.Path(self.url).rglob("*"))

        copy.start_node(1)
        copy.wait(lambda: " serving pid=" in copy.log("node-1"), "another supervisor runs the node")
        self.resume(copy, "--yes", "--deadline", "1", status=1)
        self.assertIn("the cluster does not serve", self.said)
        copy.start_router(1)
        os.makedirs(f"{copy.folder}/data/node-2.before-2026-01-31/log")  # production's
        done = self.resume(copy, "--yes", "--delete-old")

        self.assertEqual(done["steps"], {"schema": "needless", "definitions": "done", "webhooks": "withheld",
                                         "backup": "withheld", "check": "done", "old_folders": "needless"})
        self.assertEqual([left["kind"] for left in done["left"]], ["rehearsal"])
        self.assertEqual(self.definitions(copy), ["all", "double", "stale"])
        self.assertEqual(sorted(pathlib.Path(self.url).rglob("*")), archive)


if __name__ == "__main__":
    unittest.main(verbosity=2)
