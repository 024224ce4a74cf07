"""Backups through real splits, and restores and salvages of clusters that have grown."""
import json
import pathlib
import shutil
import threading
import unittest

import test_restore
from harness import LONG, PATIENT, WAIT_S, read_files
from marks import heavy, optimised
from test_restore import CLOCK_MS, iso, links, now_ms, people

PEOPLE, WITNESSES, LEAVERS = 200, 16, 8


def witness(number):
    """Each brings a new key, so many cause a merge across shards."""
    return {"message_id": f"w{number}", "ids": {"member": f"w{number % WITNESSES}", "openid": f"w{number}"},
            "counters": {"points": 1}}


def leavers():
    return [{"message_id": f"l{i}", "ts": now_ms() - 60000, "ids": {"member": f"leaver{i}", "openid": f"leaver{i}"},
             "tags": {"add": ["leaver"]}} for i in range(LEAVERS)]


class GrownCase(test_restore.ArchiveCase):
    def grow(self, c, *options):
        c.ctl("rebalance", *options, "--yes", "--wait", "--force")

    def settled(self, c):
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        return c

    def n_shards(self, c):
        return len(c.json("stats")["shards"])


@optimised
@heavy
class FollowingTest(GrownCase):
    def send_witnesses(self, c, done):
        while not done.is_set():
            sent = now_ms()
            c.events([witness(len(self.witnesses))])
            self.witnesses.append((sent, now_ms()))
            done.wait(0.05)

    def compare_witnesses(self, c, at):
        rows = c.ctl("export", "true", "--fields", "points", "--ids", "member").stdout.splitlines()
        points = {member: row["points"] for row in map(json.loads, rows) for member in row["ids"].get("member", [])}
        got = [points.get(f"w{i}") or 0 for i in range(WITNESSES)]
        self.assertEqual(got, [len(range(i, sum(got), WITNESSES)) for i in range(WITNESSES)])
        self.assertGreaterEqual(sum(got), sum(acknowledged < at - CLOCK_MS for _, acknowledged in self.witnesses))
        self.assertLessEqual(sum(got), sum(sent <= at + CLOCK_MS for sent, _ in self.witnesses))

    def planned_shards(self, c, at):
        return len(json.loads(self.backup(c, "plan", "--at", iso(at), "--json").stdout)["shards"])

    def find_fork(self, c, n_shards, before, after):
        """The first millisecond with that many shards."""
        while before + 1 < after:
            middle = (before + after) // 2
            before, after = (before, middle) if self.planned_shards(c, middle) >= n_shards else (middle, after)
        return after

    def restore_and_compare(self, at, n_shards, **layout):
        """Each node is restored alone, from a plan."""
        c, plan = self.new_cluster(**layout), f"{self.top}/restore.plan"
        self.assertEqual(json.loads(self.backup(c, "plan", "--at", iso(at), "--out", plan, "--json").stdout)["erased"],
                         self.n_erased_after(at))
        for node in range(len(c.node_ports)):
            self.restore(c, "-n", str(node + 1), target=plan)
        c.start()
        self.assertEqual(self.n_shards(c), n_shards)
        self.compare_witnesses(c, at)
        self.assertEqual(self.growth(c)[20], PEOPLE)
        c.events(self.leavers, check=False)
        self.assertEqual(self.settled(c).count("tag(leaver)"), 0)
        c.wait(lambda: not any(b"leaver7" in data for f in self.states(c) for _, data in read_files(f.parent, f.name)),
               "no state has an erased person")
        self.assert_clean(c)
        return c

    def join_empty(self, c):
        c.terminate("node-2")
        shutil.rmtree(f"{c.folder}/data/node-2")
        c.start_node(2)
        c.wait(lambda: len(list(pathlib.Path(c.folder).glob("data/node-2/shard-*/data.mdb"))) == self.n_shards(c)
               and not c.json("check", check=False)["findings"], "node 2 has its replicas again")
        return c

    def n_erased_after(self, at):
        return LEAVERS if at < self.erased_ms else 0

    def states(self, c):
        return list(pathlib.Path(c.folder).glob("data/node-?/shard-*/*.mdb"))

    def back_up_through_splits(self):
        """One shard with one replica becomes four with three. Returns the times before, between and after."""
        self.witnesses, self.leavers, done = [], leavers(), threading.Event()
        c = self.new_cluster(nodes=3, shards=1).start()
        c.events(people(PEOPLE) + links(PEOPLE) + self.leavers)
        follower = self.follow(self.settled(c), copy_every="1d")
        c.wait(lambda: list(pathlib.Path(self.url).glob("bases/*")), "the first copies")
        sender = threading.Thread(target=self.send_witnesses, args=(c, done))
        sender.start()
        try:
            times = [now_ms() + CLOCK_MS]
            self.wait_restorable(c, times[0] + CLOCK_MS)
            self.grow(c, "--replicas", "3", "--shards", "2")
            times.append(now_ms())
            self.grow(c, "--shards", "4")
        finally:
            done.set()
            sender.join()
        self.erased_ms = now_ms()
        for i in range(LEAVERS):
            c.ctl("erase", f"member:leaver{i}", "--yes", *PATIENT)
        times.append(now_ms() + CLOCK_MS)
        self.wait_restorable(c, times[-1])
        follower.terminate()
        self.assertEqual(follower.wait(WAIT_S), 0)
        self.wipe(c)
        return times

    def test_every_time_restores_from_the_copy_before_the_splits(self):
        before, between, after = self.back_up_through_splits()
        c = self.new_cluster(nodes=1, shards=1)
        verified = json.loads(self.backup(c, "verify", "--deep", "--json").stdout)
        self.assertEqual((verified["ok"], verified["bases"], verified["gaps"]), (True, 1, 0))
        fork = self.find_fork(c, 4, between, after)
        self.wipe(self.restore_and_compare(before, 1, nodes=1, shards=4))
        self.wipe(self.restore_and_compare(fork - 1, 3, nodes=1, shards=1))
        if LONG:
            self.wipe(self.join_empty(self.restore_and_compare(between, 2, nodes=3, shards=2, replicas=3)))
            self.wipe(self.restore_and_compare(after, 4, nodes=2, shards=4))
        c = self.restore_and_compare(fork, 4, nodes=2, shards=4)

        # The restored cluster splits again, and its logs are beyond the start of the next generation.
        self.backup(c, "run")
        self.grow(c, "--shards", "5")
        self.backup(c, "run")
        self.wipe(c)
        c = self.new_cluster(nodes=1, shards=1)
        self.restore(c)
        self.assertEqual((self.n_shards(c.start()), self.growth(c)[20]), (5, PEOPLE))
        self.assert_clean(c)


class MovingTest(GrownCase):
    def test_the_only_replica_leaves_after_the_backup_has_its_log(self):
        c = self.new_cluster(nodes=2, shards=1).start()
        c.events(leavers())
        one_id = c.json("get", "member:leaver0")["one_id"]
        c.ctl("erase", one_id, "--yes")  # its scrub trims the logs, so a joiner needs a copy
        c.wait(lambda: c.ctl("erased", one_id, check=False).returncode == 0, "the receipt is clean")
        follower = self.follow(c, every="5s", copy_every="1d")
        c.wait(lambda: list(pathlib.Path(self.url).glob("bases/*")), "the first copies")
        c.events(people(40))
        self.assert_clean(c)  # writes a checkpoint that the backup has not reached
        c.ctl("node", "drain", "1", "--wait")
        self.wait_restorable(c, now_ms())
        follower.terminate()
        verified = json.loads(self.backup(c, "verify", "--json").stdout)
        self.assertEqual((verified["bases"], verified["gaps"]), (1, 0))


class ReshardingTest(GrownCase):
    def test_a_restore_gives_fewer_shards(self):
        old, gone = self.new_cluster(nodes=1, shards=4).start(), leavers()
        old.events(people(PEOPLE) + links(PEOPLE) + gone)
        self.settled(old).ctl("segment", "define", "linked", "growth = 20")
        self.grow(old, "--shards", "5")
        one_id = old.json("get", "member:leaver0")["one_id"]
        old.ctl("erase", "member:leaver0", "--yes")
        self.backup(old, "run")
        for i in range(1, LEAVERS):  # only the audit log has these
            old.ctl("erase", f"member:leaver{i}", "--yes")
        rows = self.rows(old)

        c, plan = self.new_cluster(nodes=2, shards=3), f"{self.top}/restore.plan"
        self.assertIn("write shards: 2", self.backup(c, "plan", "--shards", "2", status=2).stderr)
        self.assertIn("from 1 to", self.backup(c, "plan", "--shards", "0", status=2).stderr)
        self.assertIn("counts only with --shards 3", self.backup(c, "plan").stdout)
        shown = self.backup(c, "plan", "--shards", "3", "--out", plan, "--audit-log", f"{old.folder}/data").stdout
        self.assertIn("shards: 3", shown)
        for node in ("1", "2"):
            self.restore(c, "-n", node, target=plan)
        self.assertEqual((self.n_shards(c.start()), self.rows(c)), (3, rows))
        c.events(people(PEOPLE) + links(PEOPLE) + gone, check=False)
        self.assertEqual((self.settled(c).count("segment(linked)"), self.rows(c)), (PEOPLE, rows))
        c.wait(lambda: c.ctl("erased", one_id, check=False).returncode == 0, "the receipt is clean")
        self.grow(c, "--shards", "4")
        self.assert_clean(c)

        c.terminate("node-1", "node-2")
        file = pathlib.Path(c.file)
        self.assertIn("shards: 3\n", file.read_text())
        file.write_text(file.read_text().replace("shards: 3\n", "shards: 4\n"))
        for node in (1, 2):
            c.start_node(node)
        c.wait_serving()
        self.assertEqual(self.rows(c), rows)

    def rows(self, c):
        return sorted(c.ctl("export", "true", "--fields", "growth", "--ids", "member,openid").stdout.splitlines())


class SalvageTest(GrownCase):
    def lose(self, shard, with_backup):
        """Each of two nodes has one side of a split. The backup is from before it."""
        c = self.new_cluster(nodes=2, shards=1).start()
        c.events(people(40))
        if with_backup:
            self.backup(c, "run")
        self.grow(c, "--shards", "2")
        c.events(links(40))
        self.settled(c).terminate("router-1")
        holder, = pathlib.Path(c.folder).glob(f"data/node-?/shard-{shard}")
        c.kill(holder.parent.name)
        self.backup(c, "salvage")
        self.wipe(c)
        return self.new_cluster(nodes=2, shards=1)

    def restore_and_resend(self, c, sources):
        plan = f"{self.top}/restore.plan"
        made = json.loads(self.backup(c, "plan", "--out", plan, "--json").stdout)
        self.assertEqual([s["from"] for s in made["shards"]], sources)
        for node in ("1", "2"):
            self.restore(c, "-n", node, target=plan)
        self.assert_clean(c.start())
        c.events(people(40) + links(40))
        self.assertEqual(self.growth(self.settled(c)), {20: 40})
        self.assert_clean(c)

    def test_a_lost_child_comes_from_the_backup_of_its_parent(self):
        self.restore_and_resend(self.lose(1, with_backup=True), ["survivor", "backup"])

    def test_a_lost_parent_comes_from_a_backup_without_its_fork(self):
        self.restore_and_resend(self.lose(0, with_backup=True), ["backup", "survivor"])

    def test_a_child_that_nothing_has_begins_empty(self):
        self.restore_and_resend(self.lose(1, with_backup=False), ["survivor", "nothing"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
