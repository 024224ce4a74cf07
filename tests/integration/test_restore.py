"""oneid-backup restore, plan, verify and salvage on real clusters. ONEID_RESTORE_SEED chooses other streams and times.
"""
import collections
import datetime
import glob
import hashlib
import json
import os
import pathlib
import random
import resource
import shutil
import subprocess
import tarfile
import tempfile
import threading
import time
import unittest

import model
import s3_server
import test_model
from harness import BIN, LONG, PATIENT, WAIT_S, Cluster, faketime_library, with_clock, write_clock
from marks import heavy, long_form, optimised, promise, unsanitized
from outsider import setting

SEED = int(os.environ.get("ONEID_RESTORE_SEED", "1"))
FROZEN = pathlib.Path(__file__).resolve().parents[1] / "releases" / "archives"
# The cluster's time may lag the test's by a hello's delay.
CLOCK_MS = 250


def now_ms():
    return time.time_ns() // 1000000


def iso(ms):
    moment = datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=ms)
    return moment.isoformat(timespec="milliseconds") + "Z"


def ms_of(text):
    return round(datetime.datetime.fromisoformat(text).timestamp() * 1000)


def files_of(folder):
    return {p: p.read_bytes() for p in pathlib.Path(folder).rglob("*") if p.is_file()}


def people(n):
    """Two profiles for each, with ten points of growth."""
    return [{"message_id": f"{ns}{i}", "ids": {ns: f"k{i}"}, "counters": {"growth": 10}}
            for i in range(n) for ns in ("member", "openid")]


def links(n):
    return [{"message_id": f"link{i}", "ids": {"member": f"k{i}", "openid": f"k{i}"}} for i in range(n)]


class ArchiveCase(unittest.TestCase):
    def setUp(self):
        self.top = self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-"))
        self.url, self.key = f"{self.top}/archive", f"{self.top}/archive.secret"
        self.env = dict(os.environ)

    def new_cluster(self, **options):
        c = Cluster(**options)
        self.addCleanup(c.stop)
        return c

    def wipe(self, c):
        c.stop()
        c.logs = {}

    def command(self, c, verb, *options, target=None):
        return [f"{BIN}/oneid-backup", verb, target or self.url, "-c", c.file, "--archive-key", self.key, *options]

    def backup(self, c, verb, *options, target=None, status=0):
        out = subprocess.run(self.command(c, verb, *options, target=target), stdin=subprocess.DEVNULL, env=self.env,
                             capture_output=True, text=True, timeout=WAIT_S, check=False)
        self.assertEqual(out.returncode, status, f"{verb} {options}\n{out.stdout}\n{out.stderr}")
        self.assertNotIn("Sanitizer", out.stderr)
        return out

    def restore(self, c, *options, target=None):
        return json.loads(self.backup(c, "restore", "--yes", "--json", *options, target=target).stdout)

    def follow(self, c, every="200ms", copy_every="4s"):
        process = subprocess.Popen(self.command(c, "run", "--follow", "--every", every, "--copy-every", copy_every),
                                   env=self.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def wait_restorable(self, c, ms):
        def is_reached():
            out = subprocess.run(self.command(c, "plan", "--at", iso(ms)), env=self.env, capture_output=True,
                                 timeout=WAIT_S, check=False)
            return out.returncode == 0

        c.wait(is_reached, "the backup has passed that time")

    def assert_clean(self, c):
        found = c.json("check", check=False)
        self.assertEqual((found["findings"], found["partial"]), ([], False))

    def growth(self, c):
        rows = c.ctl("export", "true", "--fields", "growth").stdout.splitlines()
        return collections.Counter(json.loads(row)["growth"] for row in rows)


@optimised
@heavy
class UnderLoadTest(ArchiveCase):
    """Beside the model's stream, one sender adds a point at a time and notes when, and an operator erases leavers."""

    WITNESSES, LEAVERS, PIECES = 7, 6, 12
    compare_people = test_model.ModelTest.compare_people
    compare_orders = test_model.ModelTest.compare_orders

    def lines(self, events):
        for e in events:
            self.model.take(e)
        return [e.line for e in events]

    def witness(self, number):
        """Each brings a new key, so most cause a merge across shards."""
        ids = [("member", f"w{number % self.WITNESSES}"), ("order", f"w{number}")]
        line = {"message_id": f"w{number}", "ts": now_ms(), "source": "app", "traits": {},
                "tags": {"add": [], "remove": []}, "add": {"points": 1}, "ids": dict(ids)}
        return model.Event(line, ids, ())

    def send_witnesses(self, c, done):
        while not done.is_set() and len(self.witnesses) < 900 * self.WITNESSES:
            e, sent = self.witness(len(self.witnesses)), now_ms()
            c.events([e.line])
            self.witnesses.append((e, sent, now_ms()))
            done.wait(0.03)

    def leaver(self, i):
        """Two profiles with an order each, and the link between them."""
        ids = {"member": f"leaver{i}", "email": f"leaver{i}@shop.cn"}
        return [{"message_id": f"l{i}{ns}", "ts": now_ms() - 1000, "ids": {ns: value}, "tags": {"add": ["leaver"]},
                 "event": {"name": "order", "order_no": f"L{ns}", "amount": 5}} for ns, value in ids.items()
                ] + [{"message_id": f"l{i}", "ts": now_ms() - 1000, "ids": ids}]

    def load(self, c, stream):
        done = threading.Event()
        sender = threading.Thread(target=self.send_witnesses, args=(c, done))
        sender.start()
        try:
            for piece in range(self.PIECES):
                c.events(stream[piece * len(stream) // self.PIECES:(piece + 1) * len(stream) // self.PIECES])
                for i, own in enumerate(self.leavers):
                    if 0 <= piece - i < len(own):
                        c.events([own[piece - i]])
                    elif piece - i == 6:
                        c.ctl("erase", f"member:leaver{i}", "--yes", *PATIENT)
                done.wait(0.3)
        finally:
            done.set()
            sender.join()

    def compare_witnesses(self, c, at):
        rows = c.ctl("export", "true", "--fields", "points", "--ids", "member").stdout.splitlines()
        points = {member: row["points"] for row in map(json.loads, rows) for member in row["ids"].get("member", [])}
        got = [points.get(f"w{i}") or 0 for i in range(self.WITNESSES)]
        self.assertEqual(got, [len(range(i, sum(got), self.WITNESSES)) for i in range(self.WITNESSES)])
        self.assertGreaterEqual(sum(got), sum(acknowledged < at - CLOCK_MS for _, _, acknowledged in self.witnesses))
        self.assertLessEqual(sum(got), sum(sent <= at + CLOCK_MS for _, sent, _ in self.witnesses))

    def restore_and_compare(self, at, nodes, replicas, stream):
        c = self.cluster = self.new_cluster(nodes=nodes, replicas=replicas, shards=5, schema=model.SCHEMA)
        self.assertEqual(ms_of(self.restore(c, "--at", iso(at))["at"]), at)
        c.start()
        self.assertEqual((c.stats()["merging"], c.count("tag(leaver)")), (0, 0))
        self.compare_witnesses(c, at)
        self.assert_clean(c)
        c.events([line for own in self.leavers for line in own], check=False)
        c.events(stream)
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        today = model.day_of(now_ms())
        views = {p: p.view(today) for p in self.model.people()}
        self.compare_people(views)
        self.compare_orders(sorted(views, key=lambda p: min(p.ids)), today)
        self.assert_clean(c)
        self.wipe(c)

    def play(self, n_events, n_times):
        self.rng, self.model, self.witnesses = random.Random(SEED), model.Model(), []
        self.leavers = [self.leaver(i) for i in range(self.LEAVERS)]
        c = self.new_cluster(shards=5, replicas=3, schema=model.SCHEMA, secure=True).start()
        clerks = [test_model.event(self.rng, test_model.body(self.rng, -1 - i), [("member", f"clerk{i}"), key])
                  for i, key in enumerate(test_model.SHARED)]
        c.events(self.lines(test_model.placeholders()))
        c.events(self.lines(clerks))
        stream = self.lines(test_model.customers(self.rng, n_events))
        self.backup(c, "run")
        follower, first = self.follow(c), now_ms()
        self.load(c, stream)
        last = now_ms()
        self.wait_restorable(c, last + CLOCK_MS)
        follower.terminate()
        self.assertEqual(follower.wait(WAIT_S), 0)
        self.assertTrue(json.loads(self.backup(c, "verify", "--deep", "--json").stdout)["ok"])
        self.wipe(c)
        stream += self.lines([e for e, _, _ in self.witnesses])
        for i in range(n_times):
            at = first + int((i + self.rng.random()) * (last - first) / n_times)
            self.restore_and_compare(at, *[(1, 1), (4, 3), (2, 1), (5, 5)][i % 4], stream)

    def test_random_times_restore_exactly_into_other_layouts(self):
        self.play(*((20000, 10) if LONG and not setting("ONEID_SANITIZE") else (3000, 3)))


class RestoreTest(ArchiveCase):
    def backed_up(self, **options):
        c = self.new_cluster(**{"nodes": 1, "shards": 2, **options}).start()
        c.events(people(30))
        self.backup(c, "run")
        return c

    def test_a_bad_archive_is_refused_before_anything_changes(self):
        c = self.backed_up()
        self.assertIn("node 1 is running", self.backup(c, "restore", "--yes", status=1).stderr)
        c.terminate(*c.processes)
        before = files_of(f"{c.folder}/data")
        self.assertIn("--yes is needed", self.backup(c, "restore", status=1).stderr)
        self.assertIn("nearest later", self.backup(c, "restore", "--yes", "--at", "2020-01-02", status=1).stderr)
        self.backup(c, "restore", "--yes", "--at", "yesterday", status=2)
        for path, content in files_of(self.url).items():
            if "rounds" in path.parts and path != max(path.parent.iterdir()):
                continue  # no restore needs a round from before the copies
            middle = len(content) // 2
            for damaged in (content[:middle] + bytes([content[middle] ^ 1]) + content[middle + 1:], content[:middle]):
                path.write_bytes(damaged)
                with self.subTest(path.relative_to(self.url)):
                    self.backup(c, "verify", status=1)
            path.write_bytes(content)
        largest = max(files_of(self.url), key=os.path.getsize)
        largest.rename(f"{self.top}/away")
        self.backup(c, "restore", "--yes", status=1)
        os.rename(f"{self.top}/away", largest)
        for other, text in ((self.new_cluster(nodes=1, shards=2, name="other"), "other"),
                            (self.new_cluster(nodes=1, shards=3), "has 2 shards"),
                            (self.new_cluster(nodes=1, shards=2, timezone="UTC"), "timezone Asia/Shanghai")):
            self.assertIn(text, self.backup(other, "restore", "--yes", status=1).stderr)
            self.assertEqual(glob.glob(f"{other.folder}/data/*"), [])
        own_key, self.key = self.key, f"{self.top}/another.secret"
        self.backup(self.new_cluster(nodes=1, shards=1).start(), "run", target=f"{self.top}/another")
        self.assertIn("key", self.backup(c, "restore", "--yes", status=1).stderr)
        self.key = own_key
        self.assertEqual(files_of(f"{c.folder}/data"), before)
        kept = self.restore(c)["restored"][0]["old_folder"]
        self.assertEqual(sorted(files_of(kept).values()), sorted(b for p, b in before.items() if "node-1" in p.parts))
        self.assertEqual(self.growth(c.start()), {10: 60})

    def test_a_failed_write_changes_nothing_and_the_remains_of_a_kill_are_cleared(self):
        c = self.backed_up()
        c.terminate(*c.processes)
        before = files_of(f"{c.folder}/data")
        for limit in (1 << 10, 1 << 19):  # a copy, and the new log
            out = subprocess.run(self.command(c, "restore", "--yes"), capture_output=True, text=True, timeout=WAIT_S,
                                 preexec_fn=lambda n=limit: resource.setrlimit(resource.RLIMIT_FSIZE, (n, n)),
                                 check=False)
            self.assertEqual(out.returncode, 1, out.stderr)
            self.assertIn("too large", out.stderr)
            self.assertEqual(files_of(f"{c.folder}/data"), before)
        remains = pathlib.Path(c.folder, "data/restoring/cut/shard-0/data.mdb")
        remains.parent.mkdir(parents=True)
        remains.write_bytes(b"half of a copy")
        self.restore(c)
        self.assertFalse(os.path.exists(f"{c.folder}/data/restoring"))
        self.assertEqual(self.growth(c.start()), {10: 60})

    @promise("backed up")
    def test_a_plan_restores_one_machine_at_a_time(self):
        old = self.backed_up()
        old.ctl("erase", "member:k0", "--yes")  # after the archive's end
        new, plan = self.new_cluster(nodes=2, shards=2), f"{self.top}/restore.plan"
        made = json.loads(self.backup(new, "plan", "--out", plan, "--audit-log", f"{old.folder}/data", "--json").stdout)
        self.assertEqual((made["people"], made["erased"], made["restored"]), (59, 1, []))
        self.assertEqual(os.stat(plan).st_mode & 0o777, 0o600)
        other = self.new_cluster(nodes=2, shards=2)
        self.assertIn("same cluster file", self.backup(other, "restore", "--yes", target=plan, status=1).stderr)
        for node in (1, 2):
            self.assertEqual(self.restore(new, "-n", str(node), target=plan)["restored"],
                             [{"node": node, "old_folder": None}])
            self.assertEqual(len(glob.glob(f"{new.folder}/data/node-{node}/shard-*")), 1)
        self.assertEqual(self.growth(new.start()), {10: 59})
        self.assert_clean(new)

    def test_a_plan_that_lacks_an_erase_is_refused(self):
        old, plan = self.backed_up(), f"{self.top}/restore.plan"
        self.backup(old, "plan", "--out", plan)
        old.ctl("erase", "member:k0", "--yes")
        old.terminate(*old.processes)
        self.assertIn("lacks the erase", self.backup(old, "restore", "--yes", target=plan, status=1).stderr)
        new = self.new_cluster(nodes=1, shards=2)
        self.backup(new, "plan", "--out", plan)
        self.backup(old.start(), "run")
        self.assertIn("came after the plan", self.backup(new, "restore", "--yes", target=plan, status=1).stderr)
        self.assertEqual(glob.glob(f"{new.folder}/data/*"), [])
        self.backup(old, "plan", "--out", plan)
        old.terminate(*old.processes)
        self.restore(old, target=plan)

    def test_no_audit_log_is_left_out_silently(self):
        c, logs = self.backed_up(), pathlib.Path(self.top, "logs")
        c.ctl("erase", "member:k0", "--yes")
        c.terminate(*c.processes)
        logs.mkdir()
        self.assertIn("no audit log", self.backup(c, "plan", "--audit-log", logs, status=1).stderr)
        self.assertIn("twice", self.backup(c, "plan", "--audit-log", logs, "--audit-log", logs, status=2).stderr)
        os.rename(f"{c.folder}/data/router-1.audit.jsonl", logs / "router-1.audit.jsonl.1")
        (logs / "router-1.audit.jsonl.2.gz").write_bytes(b"\x1f\x8b")
        self.assertIn("not compressed", self.backup(c, "plan", "--audit-log", logs, status=1).stderr)
        os.utime(logs / "router-1.audit.jsonl.2.gz", (0, 0))
        self.assertEqual(json.loads(self.backup(c, "plan", "--audit-log", logs, "--json").stdout)["erased"], 1)

    def test_the_old_cluster_counts_again_after_a_restore_was_taken_back(self):
        old = self.backed_up()
        old.terminate(*old.processes)
        new = self.new_cluster(nodes=1, shards=2)
        generation = self.restore(new)["generation"]
        self.backup(new.start(), "run")
        at = json.loads(self.backup(new, "plan", "--json").stdout)["at"]
        new.terminate(*new.processes)
        old.start().events(links(30))
        old.ctl("erase", "member:k0", "--yes")
        self.backup(old, "run")
        self.assertEqual(json.loads(self.backup(new, "plan", "--json").stdout)["people"], 29)
        other = json.loads(self.backup(new, "plan", "--at", at, "--generation", str(generation), "--json").stdout)
        self.assertEqual((other["people"], other["not_erased"]), (60, 1))

    def test_an_erase_in_a_later_generation_holds_for_an_earlier_one(self):
        c = self.backed_up()
        c.terminate(*c.processes)
        at = self.restore(c)["at"]
        c.start().events(links(30))
        c.ctl("erase", "member:k1", "--yes")
        self.backup(c, "run")
        new = self.new_cluster(nodes=1, shards=2)
        self.assertEqual(self.restore(new, "--at", at)["erased"], 2)
        new.start().events(people(30), check=False)
        self.assertEqual(self.growth(new), {10: 58})

    @promise("backed up")
    def test_a_repeated_erase_covers_hashes_and_the_files(self):
        schema = """identities:
  - {name: phone, limit: 3, normalize: phone}
  - {name: sha, hash: {of: phone, recipe: "sha256(value)"}}
traits: [{name: growth, type: counter}]
"""
        phone = "+8613912345678"
        digest = hashlib.sha256(phone.encode()).hexdigest()
        events = [{"message_id": ns, "ids": {ns: value}, "counters": {"growth": 1}}
                  for ns, value in (("sha", digest), ("phone", phone))]
        c = self.new_cluster(nodes=1, shards=2, schema=schema).start()
        c.events(events[:1])
        self.backup(c, "run")
        at = json.loads(self.backup(c, "plan", "--json").stdout)["at"]
        c.events(events[1:])
        receipt = c.json("erase", f"phone:{phone}", "--yes")
        self.backup(c, "run")
        new = self.new_cluster(nodes=1, shards=2, schema=schema)
        self.assertEqual(self.restore(new, "--at", at)["erased"], 1)
        new.start().wait(lambda: new.json("erased", f"phone:{phone}")["files_clean"], "the files are clean")
        self.assertEqual([new.json("erased", f"sha:{digest}")[key] for key in ("one_id", "ts", "identities")],
                         [receipt["one_id"], receipt["ts"], 2])
        self.assertEqual([p for p, b in files_of(f"{new.folder}/data").items() if digest.encode() in b], [])
        new.events(events, check=False)
        self.assertEqual(new.count("true"), 0)

    @promise("upgraded")
    def test_the_archives_of_releases_restore(self):
        frozen = sorted(FROZEN.glob("*.tar.xz"))
        self.assertTrue(frozen)
        for path in frozen:
            shutil.rmtree(self.url, ignore_errors=True)
            with tarfile.open(path) as tar:
                tar.extractall(self.top)
            os.chmod(self.key, 0o600)
            c = self.new_cluster(nodes=1, shards=2)
            self.assertTrue(json.loads(self.backup(c, "verify", "--deep", "--json").stdout)["copies_compared"])
            self.restore(c, "--at", pathlib.Path(f"{self.top}/before-the-erase").read_text(encoding="ascii"))
            self.assertEqual(self.growth(c.start()), {20: 19, 10: 20})
            self.wipe(c)


@unsanitized
class WrongClockTest(ArchiveCase):
    @unittest.skipUnless(faketime_library(), "libfaketime is not installed")
    def test_the_restoring_machine_does_not_move_the_clusters_time(self):
        c = self.new_cluster(nodes=1, shards=2).start()
        c.events(people(3))
        self.backup(c, "run")
        c.terminate(*c.processes)
        write_clock(f"{self.top}/clock", 400 * 86400)
        subprocess.run(with_clock(self.command(c, "restore", "--yes"), f"{self.top}/clock"), capture_output=True,
                       timeout=WAIT_S, check=True)
        c.start().events(links(3))
        erased_at = c.json("erase", "member:k0", "--yes", *PATIENT)["ts"]
        self.assertLess(erased_at, now_ms() + 86400000)
        self.assertEqual(self.growth(c), {20: 2})


@unsanitized
@heavy
@long_form
class StoreLongTest(ArchiveCase):
    def test_a_backup_and_its_restore_outlast_a_bad_store(self):
        proxy = s3_server.Proxy(s3_server.SeaweedFS.start_for(self).port).start_for(self)
        self.url, self.env = f"s3://{s3_server.BUCKET}/shop", s3_server.environment(proxy.port)
        c = self.new_cluster(replicas=3, shards=2).start()
        c.events(people(300))
        for fault in (s3_server.cut_request, s3_server.slow, s3_server.lose_answer):
            proxy.disturb(fault, "PUT", "copies/")
        self.backup(c, "run")
        self.follow(c)
        self.wait_restorable(c, now_ms())
        proxy.disturb(s3_server.FULL, "PUT", times=3)
        full = proxy.rules[-1]
        c.events(links(300))
        c.ctl("erase", "member:k0", "--yes")
        c.wait(lambda: full.times == 0, "the backup has met the full store")
        self.wait_restorable(c, now_ms() + CLOCK_MS)
        new = self.new_cluster(nodes=1, shards=2)
        proxy.disturb(s3_server.cut_answer, "GET", "copies/", times=1000)
        self.env["AWS_MAX_ATTEMPTS"] = "2"
        self.backup(new, "restore", "--yes", status=1)
        self.assertEqual(glob.glob(f"{new.folder}/data/*"), [])
        del self.env["AWS_MAX_ATTEMPTS"]
        proxy.rules[-1].times = 2
        proxy.disturb(s3_server.slow, "GET", times=5)
        self.restore(new)
        self.assertEqual(self.growth(new.start()), {20: 299})
        self.assert_clean(new)


class SalvageTest(ArchiveCase):
    def lose(self, node, with_backup):
        """Each of two nodes has one shard. One is lost after all people were linked."""
        c = self.new_cluster(nodes=2, shards=2).start()
        c.events(people(40)[::2])  # the older profile wins, so each shard gets winners
        c.events(people(40)[1::2])
        if with_backup:
            self.backup(c, "run")
        c.events(links(40))
        c.ctl("trait", "define", "half", "growth / 2")
        c.ctl("segment", "define", "linked", "half = 10")
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        c.terminate("router-1")
        c.kill(f"node-{node}")
        self.assertIn("oneid-backup restore", self.backup(c, "salvage").stdout)
        self.wipe(c)
        return self.new_cluster(nodes=1, shards=2)

    def assert_all_can_be_sent_again(self, c, done):
        with open(done["affected"], encoding="utf-8") as f:
            affected = [json.loads(line) for line in f]
        self.assertEqual(sum(a["data_lost"] for a in affected), done["data_lost"])
        self.assertGreater(done["data_lost"], 0)
        self.assert_clean(c.start())
        self.assertLess(sum(k * n for k, n in self.growth(c).items() if k), 800)
        c.events(people(40) + links(40))
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        self.assertEqual(self.growth(c), {20: 40})
        self.assertEqual(c.count("segment(linked)"), 40)
        self.assert_clean(c)

    def test_a_lost_shard_comes_from_the_backup_and_is_mended(self):
        c = self.lose(1, with_backup=True)
        rewound = json.loads(self.backup(c, "plan", "--rewind", "--json").stdout)
        self.assertEqual((rewound["people"], rewound["mended"], rewound["salvage"]), (80, 0, False))
        done = self.restore(c)
        self.assertEqual([s["from"] for s in done["shards"]], ["backup", "survivor"])
        self.assert_all_can_be_sent_again(c, done)

    def test_a_shard_that_nothing_has_begins_empty(self):
        c = self.lose(1, with_backup=False)
        self.assertIn("ALL LOST", self.backup(c, "restore", status=1).stdout)
        done = self.restore(c)
        self.assertEqual(([s["from"] for s in done["shards"]], done["resend_from"]), (["nothing", "survivor"], None))
        self.assert_all_can_be_sent_again(c, done)


def freeze(release):
    """Writes the archive of test_the_archives_of_releases_restore."""
    case = ArchiveCase()
    case.setUp()
    c = case.new_cluster(nodes=1, shards=2).start()
    c.events(people(30))
    case.backup(c, "run")
    follower = case.follow(c)
    c.events(links(20))
    time.sleep(1)
    pathlib.Path(f"{case.top}/before-the-erase").write_text(iso(now_ms()), encoding="ascii")
    time.sleep(1)
    c.ctl("erase", "member:k0", "--yes")
    time.sleep(5)
    follower.terminate()
    follower.wait()
    FROZEN.mkdir(exist_ok=True)
    with tarfile.open(FROZEN / f"{release}.tar.xz", "w:xz") as tar:
        for name in ("archive", "archive.secret", "before-the-erase"):
            tar.add(f"{case.top}/{name}", name)
    case.doCleanups()


if __name__ == "__main__":
    unittest.main(verbosity=2)
