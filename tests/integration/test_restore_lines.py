"""What a restore keeps, rehearsals, and archives to which two clusters have written."""
import json
import os
import pathlib
import re
import signal
import unittest

from harness import PATIENT, WAIT_S
from test_push import SECRET, Receiver
from test_restore import CLOCK_MS, ArchiveCase, files_of, iso, now_ms


def members(stem, n):
    return [{"message_id": f"{stem}{i}", "ids": {"member": f"{stem}{i}"}, "counters": {"growth": 1}} for i in range(n)]


class LinesCase(ArchiveCase):
    def plan(self, c, *options, target=None):
        return json.loads(self.backup(c, "plan", "--json", *options, target=target).stdout)

    def refusal(self, c, verb, *options, target=None, status=1):
        return self.backup(c, verb, *options, target=target, status=status).stderr

    def wait_stored(self, c):
        """Returns a time that the following backup has passed, and that has all earlier events."""
        def restorable_ms():
            return (c.json("status")["backup"] or {}).get("restorable_ms", 0)

        c.wait(restorable_ms, "the first copy is stored")  # no time before that copy can be restored
        at = now_ms() + CLOCK_MS
        c.wait(lambda: restorable_ms() > at, "the backup has passed")
        return iso(at)


class ReplicasTest(LinesCase):
    def test_a_grown_cluster_comes_back_with_its_replicas(self):
        c = self.new_cluster(nodes=3, shards=1).start()
        c.events(members("m", 20))
        self.backup(c, "run")
        follower = self.follow(c, copy_every="1h")
        before = self.wait_stored(c)
        c.ctl("rebalance", "--replicas", "3", "--yes", "--wait", "--force")
        self.wait_stored(c)
        follower.terminate()
        self.assertEqual(follower.wait(WAIT_S), 0)
        c.terminate(*c.processes)
        self.assertEqual(self.plan(c, "--at", before)["replicas"], 1)
        self.assertEqual(self.plan(c, "--replicas", "1")["replicas"], 1)
        self.assertIn("needs as many nodes", self.refusal(c, "plan", "--replicas", "5", status=2))
        self.assertIn("1, 3 or 5", self.refusal(c, "plan", "--replicas", "2", status=2))
        self.assertRegex(self.backup(self.new_cluster(nodes=2, shards=1), "plan", "--rewind").stdout,
                         "replicas: 1, nodes: 2\nnote +FEWER REPLICAS than the backup's 3")
        self.backup(c, "plan", "--out", f"{self.top}/plan")
        self.assertRegex(self.backup(c, "restore", "--yes", target=f"{self.top}/plan").stdout,
                         "replicas: 3, nodes: 3\nnote +the file's replicas: 1 counts only with --replicas 1")
        self.assertEqual(c.start().json("node", "list")["replicas"], 3)
        c.kill("node-1")
        self.assertEqual(c.count("true"), 20)

    def test_nodes_start_with_other_replicas_than_their_file_has(self):
        old = self.new_cluster(nodes=1, shards=1).start()
        old.events(members("m", 5))
        self.backup(old, "run")
        c = self.new_cluster(nodes=3, shards=1)
        self.restore(c, "--replicas", "3")
        c.start().terminate("node-2")
        c.start_node(2)
        c.terminate("node-1")
        self.assertEqual(c.count("true"), 5)


class TwoWritersTest(LinesCase):
    def test_a_drill_does_not_poison_the_archive(self):
        real, drill, new = (self.new_cluster(nodes=1, shards=1) for _ in range(3))
        real.start().events(members("m", 10))
        follower = self.follow(real, copy_every="1h")
        early = self.wait_stored(real)
        generation = self.restore(drill)["generation"]
        erased = drill.start().json("erase", "member:m1", "--yes", *PATIENT)["one_id"]
        real.events(members("real", 5))
        self.assertIn("generation 0, still backs up", self.refusal(drill, "run"))
        self.assertEqual(list(pathlib.Path(self.url).glob(f"*/*{generation}*")), [])
        self.wait_stored(real)
        made = self.plan(new, "--at", early, "--audit-log", f"{drill.folder}/data")
        self.assertEqual((made["people"], made["erased"], made["not_erased"]), (10, 0, 1))

        # While the original is silent, the drill passes for its successor.
        follower.send_signal(signal.SIGSTOP)
        during = json.loads(self.backup(drill, "run", "--json").stdout)["restorable"]
        follower.send_signal(signal.SIGCONT)
        self.wait_stored(real)
        listed = json.loads(self.backup(new, "list", "--json").stdout)["generations"]
        self.assertEqual([(g["generation"], g["line"]) for g in listed], [(0, "main"), (generation, "side")])
        self.assertRegex(self.backup(new, "list").stdout, "  main\n.*  side: wrote beside generation 0\n")
        self.assertRegex(self.backup(new, "plan").stdout,
                         f"line +generation 0, of the main line\nother line generation {generation}, ")
        for options, wanted in ((("--at", during), (0, 15, 0)), (("--at", early), (0, 10, 0)),
                                (("--at", early, "--audit-log", f"{drill.folder}/data"), (0, 10, 0)),
                                (("--generation", str(generation)), (generation, 9, 0)),
                                (("--generation", str(generation), "--at", early), (0, 9, 1))):
            made = self.plan(new, *options)
            self.assertEqual((made["from_generation"], made["people"], made["erased"]), wanted, options)
        # Release 0.3 writes no generation into its audit log.
        log = pathlib.Path(drill.folder, "data/router-1.audit.jsonl").read_text("utf-8")
        self.assertIn(f'"generation":{generation},', log)
        os.makedirs(f"{new.folder}/data", exist_ok=True)
        pathlib.Path(new.folder, "data/old.audit.jsonl").write_text(log.replace(f'"generation":{generation},', ""))
        self.backup(new, "plan", "--at", early, "--out", f"{self.top}/plan")
        self.restore(new, target=f"{self.top}/plan")
        for options, people in (((), 15), (("--generation", str(generation)), 9)):
            self.assertEqual(json.loads(self.backup(new, "verify", "--deep", "--json", *options).stdout)["people"],
                             people)
        self.assertIn("no backup of generation 7", self.refusal(new, "plan", "--generation", "7"))
        done = self.restore(new, "--at", early)
        told = json.loads(pathlib.Path(done["affected"]).read_text(encoding="utf-8"))
        self.assertEqual((done["not_erased"], told["kind"], told["one_id"]), (1, "erased_elsewhere", erased))
        self.assertEqual(new.start().json("get", "member:m1")["one_id"], erased)

        # A nightly run of the original also shows that it lives.
        follower.terminate()
        self.assertEqual(follower.wait(WAIT_S), 0)
        self.backup(real, "run")
        self.assertRegex(self.refusal(new, "run"), "the original, generation 0, backed up here")


class RehearsalTest(LinesCase):
    def with_webhook(self):
        receiver = Receiver()
        self.addCleanup(receiver.close)
        hook = {"name": "crm", "fields": ["growth"], "url": receiver.url, "secret_file": "secret", "from": "start"}
        c = self.new_cluster(nodes=1, shards=1, gateways=1, secure=True, sections=f"webhooks: {json.dumps([hook])}")
        pathlib.Path(c.folder, "secret").write_text(SECRET, encoding="ascii")
        return c, receiver

    def assert_cannot_write(self, c):
        os.symlink(self.url, f"{c.folder}/link")
        before = files_of(self.url)
        self.assertIn("is a rehearsal", self.refusal(c, "run", "--follow"))
        self.assertIn("is a rehearsal", self.refusal(c, "run", target=f"{c.folder}/link/"))
        self.assertEqual(files_of(self.url), before)

    def test_a_rehearsal_leaves_no_trace_in_production(self):
        real = self.new_cluster(nodes=1, shards=1).start()
        real.events(members("m", 10))
        self.backup(real, "run")
        self.assertIn("may be production's", self.refusal(real, "restore", "--rehearse", "--yes"))
        self.assertIn("other addresses", self.refusal(real, "plan", "--rehearse"))
        astray = self.new_cluster(nodes=1, shards=1)
        file = pathlib.Path(astray.file)
        file.write_text(file.read_text("utf-8").replace(astray.router_ends[0], real.router_ends[0]), "utf-8")
        self.assertIn("the address of router 1", self.refusal(astray, "restore", "--rehearse", "--yes"))

        (copy, receiver), plan = self.with_webhook(), f"{self.top}/plan"
        self.backup(copy, "plan", "--out", plan)
        self.assertIn("no plan of a rehearsal", self.refusal(copy, "restore", "--rehearse", target=plan, status=2))
        self.restore(copy, "--rehearse")
        self.backup(copy, "plan", "--rehearse", "--out", plan)
        self.assertTrue(self.restore(copy, target=plan)["rehearsal"])
        copy.start().events(members("drill", 2))
        copy.ctl("erase", "member:m1", "--yes", *PATIENT)
        copy.wait(lambda: "is a rehearsal" in copy.log("gateway-1"), "the gateway is refused the webhook")
        self.assertIn("a rehearsal, restored at", copy.ctl("status").stdout)
        copy.ctl("key", "add", "--name", "node-9")  # one of production's, on a shared list
        checked = copy.ctl("check", "--quick").stdout
        self.assertIn("warning: rehearsal", checked)
        self.assertNotIn("key_unused", checked)
        self.assertIn("production may need", copy.ctl("key", "revoke", "node-9", check=False).stderr)
        self.assert_cannot_write(copy)
        made = self.plan(real, "--audit-log", f"{copy.folder}/data")
        self.assertEqual((made["people"], made["erased"], made["not_erased"]), (10, 0, 0))

        own = f"{self.top}/own"
        self.backup(copy, "run", target=own)
        self.assertIn("backups of a rehearsal", self.refusal(real, "run", target=own))
        copy.terminate("gateway-1", "router-1")
        self.assertIn("is a rehearsal", self.refusal(copy, "salvage"))
        again = self.new_cluster(nodes=1, shards=1)
        self.assertTrue(self.restore(again, target=own)["rehearsal"])
        self.assertEqual((again.start().json("status")["rehearsal"], again.count("true")), (True, 11))
        self.assert_cannot_write(again)
        self.assertEqual(receiver.posts, [])

    def test_a_rehearsal_grows_and_is_salvaged(self):
        real = self.new_cluster(nodes=1, shards=1).start()
        real.events(members("m", 10))
        self.backup(real, "run")
        real.terminate(*real.processes)
        copy = self.new_cluster(nodes=2, shards=1)
        file = pathlib.Path(copy.file)
        both = file.read_text("utf-8")
        file.write_text(re.sub(r"  - \{id: 2, .*\n", "", both), "utf-8")
        self.restore(copy, "--rehearse")
        file.write_text(both, "utf-8")
        self.addCleanup(copy.ctl, "down")
        copy.ctl("up")
        copy.ctl("node", "add", "2", "--wait", *PATIENT)
        self.backup(copy, "salvage", "--yes", target=f"{self.top}/own")
        self.assertEqual((copy.count("true"), copy.json("status")["rehearsal"]), (10, True))


if __name__ == "__main__":
    unittest.main(verbosity=2)
