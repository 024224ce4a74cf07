"""Real clusters get more shards and replicas: under load, with erases, with edited files, and from release 0.2."""
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import released
import test_erase_files
import test_releases
from harness import PATIENT, Cluster, read_files
from marks import alone, heavy, long_form, unsanitized
from test_erase_files import event, mark, other

sys.path[:0] = [str(released.ROOT / "tests/fault"), str(released.ROOT / "tests/bench")]
from lib import grow_load, grow_run, grow_stalls  # noqa: E402
from world import ChangingCluster  # noqa: E402

PEOPLE = 600
# Recorded questions whose answers name shards, or are the first members of a listing.
ABOUT_SHARDS = r"stats|status|node |list true --limit|watch loyal --from start"


def reshape(cluster, *options):
    cluster.ctl("rebalance", *options, "--yes", "--wait", *PATIENT)


def placement(cluster):
    return [shard["nodes"] for shard in cluster.json("shard", "list", *PATIENT)["shards"]]


def wait_well(cluster):
    cluster.wait(lambda: cluster.ctl("check", check=False).returncode == 0, "oneidctl check finds nothing")


def grow(test, *options):
    """Runs tests/bench/grow, and returns its result."""
    file = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory()), "result.json")
    done = subprocess.run([released.ROOT / "tests/bench/grow", "--json", file, *options], capture_output=True,
                          text=True)
    test.assertEqual(done.returncode, 0, done.stdout + done.stderr)
    return json.loads(file.read_text())


@unsanitized
class MeasureTest(unittest.TestCase):
    def test_a_pause_is_the_wait_of_the_moved_slots_beyond_their_noise(self):
        waits = [(began, 3, 9) for began in range(0, 9000, 10)]
        waits += [(4000, 500, 9), (4995, 43, 9), (5000, 900, 1), (5300, 700, 9)]
        pause = grow_load.pause_of(waits, 5000, {9})
        self.assertEqual((pause["longest_ms"], pause["noise_ms"], pause["pause_ms"]), (43, 3, 40))

    def test_p99(self):
        self.assertEqual([grow_load.p99_of({900: n, 10: 1000 - n}) for n in (10, 11)], [10, 900])

    def test_the_rate_falls_until_the_cores_have_room(self):
        def idle(rate):
            return 1 - rate / 1000

        self.assertEqual([grow_run.roomy_rate(1600, least, idle) for least in (0, 0.3, 0.99)], [1600, 675, 213])


def replica(commit, applied=None, is_leader=0, voters=3):
    return {0: {"is_leader": is_leader, "term": 1, "commit_index": commit, "last_index": commit,
                "applied_index": commit if applied is None else applied, "fetches_state": 0, "withholds_vote": 0,
                "wanted_voters": voters, "said_seconds": 0, "refused_total": 0}}


@unsanitized
class StallTest(unittest.TestCase):
    def explain(self, *seconds):
        """Each argument has the nodes' replicas of one second. Returns whether a majority lacked, and the causes."""
        looks = [{"at_ms": 1000 * i, "cpu_s": 0, "nodes": dict(enumerate(nodes, 1))} for i, nodes in enumerate(seconds)]
        stall, = grow_stalls.explain([{"began_ms": 0, "ended_ms": 9000}], looks, [], [])
        return stall["lacked_replicas"], [(c["why"], c["ms"]) for c in stall["causes"]]

    def test_slow_and_failed_requests_form_periods(self):
        series = [{"kinds": {"get": {"max": ms * 1000, "errors": errors}}}
                  for ms, errors in [(5, 0)] * 10 + [(4000, 0), (3000, 7)] + [(2999, 0)] * 20]
        periods = grow_stalls.periods_of({"began_ms": 0, "interval_ms": 1000, "series": series}, [(20000, 3500, 1)])
        self.assertEqual([tuple(p.values()) for p in periods], [(6000, 12000, 4000, 7), (20000, 23500, 3500, 0)])

    def test_a_leader_that_replays_is_a_failed_failover(self):
        well = (replica(90, is_leader=1), replica(90), replica(90))
        replays = (grow_stalls.DOWN, replica(90, 10, is_leader=1), replica(90, 20))
        self.assertEqual(self.explain(well, well, (grow_stalls.DOWN, *well[1:]), replays, replays, well, well),
                         (False, [("it has no leader", 1000), ("its leader replays its log", 2000)]))

    def test_no_failover_helps_without_a_majority(self):
        well = (replica(90, is_leader=1), replica(90), replica(90))
        self.assertEqual(self.explain(well, (grow_stalls.DOWN, grow_stalls.STARTING, well[2]), well),
                         (True, [(grow_stalls.NO_MAJORITY, 1000)]))
        well, replays = [replica(90, is_leader=1, voters=1)], [replica(90, 10, is_leader=1, voters=1)]
        self.assertEqual(self.explain(well, [grow_stalls.DOWN], replays, well, well),
                         (True, [(grow_stalls.ONLY, 1000)] * 2))


@unsanitized
class CommandTest(unittest.TestCase):
    def test_a_small_growth_with_kills_and_a_cancel(self):
        result = grow(self, "--kill", "--cancel", "joining", "--members", "2000", "--shards", "2", "--rate", "200",
                      "--seconds", "1")
        self.assertEqual((result["nodes"], len(result["splits"])), ([2, 3, 4], 1))
        self.assertTrue(result["kills"] and result["cancels"])
        self.assertGreater(result["maximum_after"], 0)


@unsanitized
@heavy
@long_form
class CommandLongTest(unittest.TestCase):
    def test_a_cancel_at_each_step(self):
        result = grow(self, "--cancel", "--members", "20000", "--rate", "1000", "--seconds", "1")
        self.assertIn("cancelled", {cancel["state"] for cancel in result["cancels"]})

    @alone
    def test_the_load_is_a_quarter_of_the_grown_maximum(self):
        result = grow(self, "--quick", "--untimed", "--members", "20000", "--nodes", "5", "--seconds", "3",
                      "--idle", "0")
        self.assertEqual(result["rate"], min(result["maximum"]["largest"] // 4, result["maximum"]["first"] // 2))
        self.assertIn("at most 15 minutes", [check["name"] for check in result["checks"]])


@unsanitized
class EraseTest(unittest.TestCase):
    def erase(self, n):
        self.cluster.ctl("erase", f"member:{mark('member', n)}", "--yes", *PATIENT)

    def marks(self):
        """The people who have bytes in a file."""
        return {int(n) for _, data in read_files(pathlib.Path(self.cluster.folder, "data"))
                for n in re.findall(rb"zqx_[a-z]+_(\d+)0x", data)}

    def wait_clean(self, people):
        c = self.cluster
        for n in people:
            c.wait(lambda: c.json("erased", f"member:{mark('member', n)}", *PATIENT)["files_clean"], f"{n} is clean")
        self.assertEqual(self.marks() & set(people), set())

    def begin_slow_split(self):
        """The child's copy takes minutes at this rate."""
        c = self.cluster
        fetches = sum(c.log(key).count("state_fetch_started") for key in c.logs)
        task = c.json("rebalance", "--shards", "2", "--rate", "0.01", "--yes", *PATIENT)["task"]["task"]
        c.wait(lambda: sum(c.log(key).count("state_fetch_started") for key in c.logs) > fetches, "the child fetches")
        return str(task)

    def test_erases_before_during_and_after_splits_leave_no_byte(self):
        c = self.cluster = Cluster(nodes=3, shards=1, replicas=3, schema=test_erase_files.SCHEMA,
                                   limits="limits: {checkpoint_seconds: 1}").start()
        self.addCleanup(c.stop)
        people = range(1, 41)
        c.events([other(n) for n in range(PEOPLE)] +
                 [event(lambda kind, _: mark(kind, f"{n}0x"), n, {"member": mark("member", n),
                                                                  "openid": mark("openid", f"{n}0x")}) for n in people])
        c.wait(lambda: self.marks() == set(people), "all marks are in files")
        left = iter(people)
        erased = []

        def erase(n):
            for person in [next(left) for _ in range(n)]:
                self.erase(person)
                erased.append(person)

        erase(4)
        task = self.begin_slow_split()
        erase(4)
        self.assertEqual(c.json("node", "cancel", task, "--wait", *PATIENT)["state"], "cancelled")
        self.assertEqual(len(placement(c)), 1)
        self.wait_clean(erased)

        task = str(c.json("rebalance", "--shards", "2", "--yes", *PATIENT)["task"]["task"])
        c.wait(lambda: (len(erased) < 30 and erase(1)) or c.json("node", "task", task, *PATIENT)["state"] == "done",
               "the split is done")
        self.wait_clean(erased)
        erase(8)
        self.wait_clean(erased)
        self.assertEqual(self.marks(), set(people) - set(erased))
        self.assertEqual((len(placement(c)), c.count("true")), (2, PEOPLE + len(people) - len(erased)))
        c.events([{"ids": {"member": mark("member", n)}, "ts": 1700000000000} for n in erased], check=False)
        self.assertEqual(c.count("true"), PEOPLE + len(people) - len(erased), "a barrier is lost")
        wait_well(c)


@unsanitized
class ClusterFileTest(unittest.TestCase):
    def set_numbers(self, shards, replicas):
        c = self.cluster
        for key, number in (("shards", shards), ("replicas", replicas)):
            c.lines = [re.sub(rf"^{key}: \d+", f"{key}: {number}", line) for line in c.lines]
        c.name_nodes(c.members)

    def assert_whole(self):
        c = self.cluster
        c.events([{"message_id": f"{self.rounds}-{n}", "ids": {"member": f"m{n}"}, "add": {"points": 1}}
                  for n in range(PEOPLE)])
        self.rounds += 1
        self.assertEqual((c.count(f"points = {self.rounds}"), c.count("true")), (PEOPLE, PEOPLE))
        self.assertEqual([len(nodes) for nodes in placement(c)], [3, 3])
        wait_well(c)

    def test_files_may_have_the_old_or_the_new_numbers(self):
        c = self.cluster = ChangingCluster(4, [1, 2, 3], shards=1, replicas=1).start()
        self.addCleanup(c.stop)
        self.rounds = 0
        reshape(c, "--replicas", "3", "--shards", "2")
        self.assert_whole()
        self.set_numbers(2, 3)
        c.start_joiner(4)
        c.ctl("node", "replace", "1", "4", "--wait", *PATIENT)
        c.stop_leaver(1)
        self.assertTrue(all(4 in nodes for nodes in placement(c)))
        self.assert_whole()
        for numbers in ((2, 3), (1, 1)):
            c.terminate(*c.processes)
            self.set_numbers(*numbers)
            c.start()
            self.assert_whole()


def unordered(value):
    """Listings go shard by shard, so a split changes their order."""
    if isinstance(value, dict):
        return {key: unordered(item) for key, item in value.items()}
    if isinstance(value, list) and all(isinstance(item, str) for item in value):
        return sorted(value)
    if isinstance(value, list) and all(isinstance(item, dict) and "one_id" in item for item in value):
        return sorted(map(unordered, value), key=lambda item: (item.get("id", ""), item["one_id"] or ""))
    return value


@unsanitized
@test_releases.needs_clock
class Release02Test(unittest.TestCase):
    release = "0.2"
    file, recorded, thaw = (getattr(test_releases.EachRelease, name) for name in ("file", "recorded", "thaw"))

    def split(self, name, gateways=0):
        c = self.thaw(name, gateways=gateways)
        c.start_leaders()
        self.assertIn("oneidctl upgrade", c.ctl("rebalance", "--shards", "6", "--yes", check=False).stderr)
        c.upgrade()
        c.settle()
        reshape(c, "--shards", "6")
        self.assertEqual(len(placement(c)), 6)
        return c

    def expect(self, c, steps):
        answers = test_releases.answers
        for step in steps:
            if not re.match(ABOUT_SHARDS, name := answers.name_of(step["ask"])):
                announced = answers.after_switch(c, step)["answer"]
                recorded, answer = (unordered(answers.masked(value, ["catalogue"]))  # the upgrade raises it
                                    for value in (announced, answers.ask(c, step["ask"])))
                self.assertEqual(list(answers.differences(recorded, answer))[:5], [], name[:120])

    def test_the_killed_folder_splits(self):
        self.expect(self.split("killed"), self.recorded("killed"))

    def test_the_stopped_folder_splits(self):
        self.expect(self.split("stopped", 1), self.recorded("stopped"))


if __name__ == "__main__":
    unittest.main()
