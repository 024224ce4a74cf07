"""oneid-convert: refusals and interruptions on the frozen folders of release 0.1, and a cluster that 0.1 fills."""
import collections
import ctypes
import fcntl
import itertools
import json
import os
import pathlib
import re
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import bases
import released
from harness import BIN, PATIENT, WAIT_S, Cluster, free_ports
from marks import heavy, long_form, unsanitized
from outsider import setting

sys.path.append(str(released.ROOT / "tests/releases"))
import rows  # noqa: E402

FROZEN = released.ROOT / "tests/releases/0.1"
NODES = ["node-1", "node-2", "node-3"]
SCRATCH = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None  # the sweeps sync thousands of times


def convert(file, program="oneid-convert", **options):
    return subprocess.run([f"{BIN}/{program}", "-c", file], capture_output=True, text=True, timeout=WAIT_S, **options)


def contents(folder):
    """{relative path: bytes}; None for a folder."""
    return {str(p.relative_to(folder)): p.read_bytes() if p.is_file() else None for p in folder.rglob("*")}


def findings(data):
    return [json.loads(line) for line in (data / "convert-report.jsonl").read_text("utf-8").splitlines()]


class FrozenTest(unittest.TestCase):
    def setUp(self):
        self.thaw()

    def thaw(self, name="stopped"):
        self.doCleanups()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-", dir=SCRATCH)))
        shutil.unpack_archive(FROZEN / f"{name}.tar.xz", self.folder)
        self.file, self.data = self.folder / "cluster.yml", self.folder / "data"

    def convert(self, **options):
        done = convert(self.file, **options)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout

    def assert_refused(self, pattern, **options):
        before = contents(self.folder)
        done = convert(self.file, **options)
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        self.assertRegex(done.stderr, pattern)
        self.assertTrue(contents(self.folder) == before, "a refusal changed a file")

    def new_rows(self):
        return {node: rows.digests(self.data / node) for node in NODES}


class UsageTest(unittest.TestCase):
    def test_help_version_and_wrong_usage(self):
        for args, status, text in ((["--help"], 0, "usage: "), (["--version"], 0, r"^oneid-convert \d+\.\d+\.\d+\n$"),
                                   ([], 2, "usage: "), (["-c", "a", "b"], 2, "usage: "), (["--what"], 2, "usage: "),
                                   (["-c", "/nowhere.yml"], 1, "cannot be opened")):
            done = subprocess.run([f"{BIN}/oneid-convert", *args], capture_output=True, text=True)
            self.assertEqual(done.returncode, status, args)
            self.assertRegex(done.stderr if status else done.stdout, text)


class ResultTest(FrozenTest):
    def test_old_folders_are_kept_and_values_go_only_to_the_report(self):
        old, text = {node: contents(self.data / node) for node in NODES}, self.file.read_text()
        out = self.convert()
        self.assertTrue({node: contents(self.data / f"{node}.v0.1") for node in NODES} == old)
        self.assertCountEqual(os.listdir(self.data), ["convert-report.jsonl", *NODES, *(f"{n}.v0.1" for n in NODES)])
        self.assertRegex(self.file.read_text().removeprefix(text), r"^\nstrict: true +#.*\n$")
        self.assertEqual((self.data / "convert-report.jsonl").stat().st_mode & 0o777, 0o600)
        found = findings(self.data)
        self.assertCountEqual([(f["finding"], f["value"]) for f in found], [("refused", "95588"), ("refused", "test")])
        self.assertRegex(out, r" 2  identities are now refused")
        self.assertNotIn("95588", out.replace(str(self.folder), ""))

        self.assertNotIn(b"r", rows.read(self.data / "node-1/shard-0"), "the rules are not those of 0.2")

        converted = contents(self.folder)
        self.assertRegex(self.convert(), "^Nothing to do")
        self.assertTrue(contents(self.folder) == converted)

    def test_a_file_that_has_the_key_stays_as_it_is(self):
        for value in ("true", "false"):
            self.thaw()
            self.file.write_text(text := self.file.read_text() + f"\nstrict: {value}\n")
            self.assertEqual("release 0.1 was strict" in self.convert(), value == "false")
            self.assertEqual(self.file.read_text(), text)
            self.assertIn(f"strict: {value}\n".encode(), rows.read(self.data / "node-2/shard-1")[b"s"])

    def test_identities_without_edges_get_them(self):
        """As after a merge that a sweep finished. A record's head is followed by identities, then edges."""
        key, record = next((k, v) for k, v in rows.read(self.data / "node-1/shard-0").items()
                           if k[:1] == b"P" and len(k) == 9 and "section 4" in rows.kinds_in_record(v))
        ids = rows.after_varint(record, rows.after_varint(record, 3))
        bare = record[:ids + 5 + int.from_bytes(record[ids + 1:ids + 5], "little")]
        for node in NODES:
            replace_row(self.data / node / "shard-0", key, bare)
        self.convert()
        self.assertIn("section 4", rows.kinds_in_record(rows.read(self.data / "node-1/shard-0")[key]))

    def test_a_node_names_the_command_and_changes_nothing(self):
        before = contents(self.folder)
        done = subprocess.run([f"{BIN}/oneid-node", "-c", self.file, "-n", "1"], capture_output=True, text=True,
                              timeout=WAIT_S)
        self.assertEqual(done.returncode, 1)
        self.assertIn("run 'oneid-convert -c cluster.yml'", done.stderr)
        self.assertTrue(contents(self.folder) == before)


class RefusalTest(FrozenTest):
    def test_a_running_node_or_converter(self):
        for path, text in ((self.data / "node-2/lock", "node 2 is running"), (self.data, "another oneid-convert")):
            fd = os.open(path, os.O_RDONLY)
            fcntl.flock(fd, fcntl.LOCK_EX)
            self.assert_refused(text)
            os.close(fd)

    def test_a_killed_cluster(self):
        self.thaw("killed")
        self.assert_refused("shard 0 has log entries that no replica has applied: start release 0.1")

    def test_an_open_merge(self):
        """The killed cluster's checkpoints, without the entries behind them."""
        logs = {node: (self.data / node / "log/data.mdb").read_bytes() for node in NODES}
        self.thaw("killed")
        for node, log in logs.items():
            (self.data / node / "log/data.mdb").write_bytes(log)
        self.assert_refused(r"shard \d has an unfinished merge: start release 0.1")

    def test_missing_parts(self):
        shutil.rmtree(self.data / "node-3/shard-2")
        self.assert_refused("node-3/shard-2/data.mdb: is missing or empty\nRepair it with release 0.1")
        shutil.rmtree(self.data / "node-2")
        self.assert_refused("node-2 is missing, and holds shard 0: copy")
        shutil.rmtree(self.data)
        self.assert_refused("cannot open the cluster file's data folder")
        self.data.mkdir()
        self.assert_refused("has no folder of a node")

    def test_damaged_files(self):
        state = self.data / "node-1/shard-3/data.mdb"
        whole = state.read_bytes()
        state.write_bytes(whole.replace(b"shop", b"shoP"))
        self.assert_refused("node-1/shard-3/data.mdb: .*checksum is wrong.*\nRepair it")
        state.write_bytes(whole[:len(whole) // 2])
        self.assert_refused("node-1/shard-3/data.mdb: .*\nRepair it")
        (self.data / "node-2/log/data.mdb").write_bytes(b"x" * 9000)
        self.assert_refused("node-2/log/data.mdb: not an LMDB file")

    def test_rows_with_a_valid_checksum_that_do_not_fit(self):
        for kind, value, text in ((b"F", b"\0\0\x63", "damaged row in the shard's state: fragment"),
                                  (b"P", b"\1\1", "the record of [0-9a-f]{16} is damaged"),
                                  (b"P", None, "profiles: counted|is missing, but")):
            self.thaw()
            key = next(k for k, v in rows.read(self.data / "node-1/shard-1").items()
                       if k[:1] == kind and len(k) == 9 and (kind == b"F" or v[1] == 1))
            for node in NODES:
                replace_row(self.data / node / "shard-1", key, value)
            self.assert_refused(f"shard-1/data.mdb: .*({text})")

    def test_a_cluster_file_that_does_not_fit(self):
        text = self.file.read_text()
        for wrong, message in ((text.replace("shards: 4", "shards: 5"), "the folders have shards: 4"),
                               (text.replace("cluster: frozen", "cluster: other"), "belongs to another cluster"),
                               (text + "\n...\n", "cannot take a line at its end: add that key yourself")):
            self.file.write_text(wrong)
            self.assert_refused(message)

    def test_folders_that_cannot_be_replaced(self):
        (self.data / "node-3.v0.1").mkdir()
        self.assert_refused("node-3.v0.1 is left from an earlier conversion")
        (self.data / "node-1").rename(self.folder / "elsewhere")
        (self.data / "node-1").symlink_to(self.folder / "elsewhere")
        self.assert_refused("node-1 is a link or a mount point")

    def test_folders_of_two_releases(self):
        self.convert()
        shutil.rmtree(self.data / "node-2")
        (self.data / "node-2.v0.1").rename(self.data / "node-2")
        self.assert_refused("node-2 is of release 0.1, but node-1 is not")


def replace_row(shard, key, value):
    """Writes a row, or deletes it, as release 0.1 would: with its checksum, and the stamp of the transaction."""
    lmdb, xxhash, at = ctypes.CDLL("liblmdb.so.0"), ctypes.CDLL("libxxhash.so.0"), ctypes.byref
    xxhash.XXH3_64bits_withSeed.restype = ctypes.c_uint64

    def hashed(data, seed=0):
        return xxhash.XXH3_64bits_withSeed(data, ctypes.c_size_t(len(data)), ctypes.c_uint64(seed))

    def checksum(data, seed=0):
        return (hashed(data, seed) & 0xFFFFFFFF).to_bytes(4, "little")

    def val(data):
        return at(bases.Value(len(data), ctypes.cast(ctypes.c_char_p(data), ctypes.c_void_p)))

    env, txn, main, state, stamp = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_uint(), ctypes.c_uint(), bases.Value()
    assert not (lmdb.mdb_env_create(at(env)) or lmdb.mdb_env_set_maxdbs(env, 4)
                or lmdb.mdb_env_open(env, bytes(shard), bases.MDB_NOLOCK, 0o600)
                or lmdb.mdb_txn_begin(env, None, 0, at(txn)) or lmdb.mdb_dbi_open(txn, None, 0, at(main))
                or lmdb.mdb_dbi_open(txn, b"state", 0, at(state)) or lmdb.mdb_get(txn, main, val(b"oneid"), at(stamp)))
    head = bytes(stamp)[:22] + lmdb.mdb_txn_id(txn).to_bytes(8, "little") + bytes(stamp)[30:38]
    signed, row = head + checksum(head), value and checksum(value, hashed(key)) + value
    assert not (lmdb.mdb_put(txn, main, val(b"oneid"), val(signed), 0)
                or (lmdb.mdb_put(txn, state, val(key), val(row), 0) if row
                    else lmdb.mdb_del(txn, state, val(key), None))
                or lmdb.mdb_txn_commit(txn))
    lmdb.mdb_env_close(env)


class InterruptionTest(FrozenTest):
    def sweep(self, variable, status, first, step):
        """Lets every `step`th change of a folder fail in turn, and converts again. Returns the states it has seen."""
        old = {node: contents(self.data / node) for node in NODES}
        self.convert()
        wanted, file, seen = self.new_rows(), self.file.read_text(), set()
        for n in itertools.count(first, step):
            self.thaw()
            done = convert(self.file, "oneid-test-failing-convert", env=os.environ | {variable: str(n)})
            kept = [node for node in NODES if (self.data / f"{node}.v0.1").exists()]
            if done.returncode == 0:
                return seen
            self.assertEqual(done.returncode, status, done.stderr)
            serving = [node for node in NODES if (self.data / node / "log/manifest").exists()
                       and not (self.data / node / "log/data.mdb").exists()]
            self.assertTrue(not serving or kept == NODES, "a node could start before all are converted")
            seen.add((len(kept), len(serving)))
            self.convert()
            self.assertEqual((self.new_rows(), self.file.read_text()), (wanted, file), n)
            self.assertTrue({node: contents(self.data / f"{node}.v0.1") for node in NODES} == old, n)
            self.assertEqual(list(self.data.glob("node-?/log/data.mdb")) + list(self.data.glob("converting")), [])

    def test_a_kill_at_any_step(self):
        self.assertEqual(self.sweep("ONEID_TEST_KILL_AT", -signal.SIGKILL, 1, 1),
                         {(0, 0), (1, 0), (2, 0), (3, 0), (3, 1), (3, 2)})

    def test_a_disk_that_stays_full(self):
        self.assertLessEqual({(0, 0), (3, 0)}, self.sweep("ONEID_TEST_FULL_AT", 1, 1, 3))

    def test_files_that_cannot_grow(self):
        if "thread" in setting("ONEID_SANITIZE"):
            self.skipTest("the thread sanitizer writes a file before main")
        for size in (0, 20000, 200000):
            self.assert_refused("Nothing is lost. Free some space",
                                preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (size, size)))
        self.convert()

    def test_a_node_that_started_between_two_renames(self):
        (self.data / "converting").mkdir()
        (self.data / "node-1").rename(self.data / "node-1.v0.1")
        (self.data / "node-1/log").mkdir(parents=True)
        (self.data / "node-1/log/manifest").touch()
        self.assert_refused("node-1 was made after an interrupted conversion, and the node's data is in node-1.v0.1")
        shutil.rmtree(self.data / "node-1")
        self.convert()


class TwoReleases(Cluster):
    """Runs the programs in `bin`."""

    bin = BIN

    def command(self, key, args):
        return [args[0].replace(BIN, self.bin, 1), *args[1:]]

    def halt(self):
        for kind in ("router", "node"):
            self.terminate(*(key for key in self.processes if key.startswith(kind)))

    def wait_clean(self):
        self.wait(lambda: self.ctl("check", *PATIENT, check=False).returncode == 0, "check finds nothing")

    def name_node(self):
        """Adds a node to the cluster file, and starts it."""
        self.node_ports += free_ports(1)
        n, file = len(self.node_ports), pathlib.Path(self.file)
        line = f'  - {{id: {n}, listen: "tcp://127.0.0.1:{self.node_ports[-1]}"}}\n'
        file.write_text(file.read_text().replace("routers:", line + "routers:"))
        self.start_node(n)
        return str(n)


# As it was sent -> as 0.1 stored it, and as it is stored now.
PHONES = {"139 0006 0001": ("13900060001", "+8613900060001"), "013900060001": ("013900060001", "013900060001"),
          "+86 21 6234 5678": ("862162345678", "+862162345678"), "021-62345678": ("02162345678", "02162345678"),
          "0755 12345670": ("075512345670", "+8675512345670"), "2162345679": ("2162345679", "+862162345679"),
          "+852 9123 4567": ("85291234567", "+85291234567"), "+44 20 7946 0958": ("442079460958", "+442079460958"),
          "+1 212 555 0123": ("12125550123", "+12125550123"), "95588": ("95588", "95588"),
          "62345678": ("62345678", "62345678")}
JUNK = ["0", "test", "t**1", "匿名", "1.5E+10"]
EXPRESSIONS = ["has(phone)", "has(order)", "has(customer)", "segment(big)", "tag(t7)", "interests = i2399",
               "channel(s1499)", "birth < 1980-01-01", "count(order, 400d) >= 2", "last(order) < 30d ago"]


def nasty_events():
    """Returns the events that stay valid, and those that have no usable identity today."""
    now, numbers = int(time.time() * 1000), itertools.count()

    def event(ids, days_ago=1, **parts):
        return {"message_id": f"n{next(numbers)}", "ts": now - days_ago * 86400000, "ids": ids, "add": {"points": 1},
                **parts}

    wide, orders = {"member": "wide"}, [f"w{i}" for i in range(900)]
    valid = [event(wide)] + [event({"order": order}) for order in orders[:100]]
    valid += [event(wide | {"order": order}) for order in orders]
    valid += [event({"member": "busy"}, i % 300, event={"name": "order", "amount": 1.5}) for i in range(5000)]
    valid += [event({"member": "rich"}, source=f"s{i}", tags=[f"t{i % 250}"],
                    traits={"interests": [f"i{i}", f"i{i + 900}"]}) for i in range(1500)]
    valid += [event({"member": "born"}, 9 - i, source=source, traits={"birth": f"197{i}-01-01"})
              for i, source in enumerate(("tmall", "crm", "pos", "app"))]
    valid += [event(ids, message_id="twice") for ids in ({"member": "both"}, {"tmall": "both"})]
    valid += [event({"member": "both", "tmall": "both"})]
    valid += [event({"member": f"card{i % 3}", "phone": "13700000009", "device": "till"}) for i in range(9)]
    valid += [event({"customer": value}) for value in ("77.0", "77", "78.0", "78.00")]
    valid += [event({"member": "same", "customer": ["79", "79.0"]})]
    valid += [event({"member": f"junk{i}", "douyin": value}) for i, value in enumerate(JUNK)]
    valid += [event({"openid": "first"}), event({"phone": "13700000017"}),
              event({"openid": "first", "phone": "13700000017"})]
    phones = [event({"phone": phone}) for phone in PHONES]
    return valid + phones[:-2], phones[-2:] + [event({"tmall": value}) for value in JUNK]


def spelled_today(namespace, value, stored):
    if namespace == "phone":
        return dict(PHONES.values()).get(value, "+86" + value)
    return "78" if value in ("78.0", "78.00") and value not in stored else value


@unsanitized
@heavy
@long_form
class ConvertLongTest(unittest.TestCase):
    maxDiff = None

    def fill(self, c, old):
        subprocess.run([old / "build/bin/oneid-load", "gen", "-c", c.file, "--persons", "1500", "--events", "8000",
                        "--out", f"{c.folder}/gen"], check=True, capture_output=True)
        self.generated, = map(str, pathlib.Path(c.folder, "gen").glob("events*.jsonl"))
        self.valid, self.invalid = nasty_events()
        c.ctl("import", self.generated, *PATIENT)
        c.events(self.valid[:101] + self.valid[-len(PHONES) - 1:-len(PHONES) + 1])
        c.ctl("segment", "define", "big", "points > 100", *PATIENT)
        self.token = json.loads(c.ctl("watch", "big", "--once", "--json", *PATIENT).stdout.splitlines()[-1])["token"]
        self.given_out = self.members(c)
        c.events(self.valid + self.invalid, deadline=("--in-flight", "1", *PATIENT))

    def members(self, c):
        return [json.loads(line)["one_id"] for line in c.ctl("export", "true", *PATIENT).stdout.splitlines()]

    def answers(self, c, expressions):
        def profile(key):
            return c.json("get", key, *PATIENT)

        members = self.members(c)
        stats = c.stats()
        return {"people": {member: profile(member) for member in members},
                "merged": {member: profile(member)["one_id"] for member in set(self.given_out) - set(members)},
                "counts": {expr: c.count(expr) for expr in expressions},
                "stats": {key: stats[key] for key in ("profiles", "identities", "events", "merges", "refused",
                                                      "duplicates", "tombstones", "map_epoch")},
                "segments": c.json("segment", "list")["segments"],
                "replicas": {node["node"]: node["replicas"] for node in c.json("node", "list")["nodes"]}}

    def assert_same(self, before, after, stored):
        """`stored`: the values that the report says have kept their spelling."""
        self.assertEqual(before["people"].keys(), after["people"].keys())
        for member, was in before["people"].items():
            now = after["people"][member]
            wanted = was | {"identities": {ns: sorted(spelled_today(ns, v, stored) for v in values)
                                           for ns, values in was["identities"].items()}}
            found = {key: now[key] for key in was if key != "events"} | {
                "identities": {ns: sorted(values) for ns, values in now["identities"].items()},
                "events": {name: {key: e[key] for key in was["events"][name]} for name, e in now["metrics"].items()}}
            self.assertEqual(found, wanted)
            self.assertTrue(all(e["first"] <= e["last"] for e in now["metrics"].values()))
        self.assertEqual(after | {"people": None}, before | {"people": None})

    def refusals(self, c):
        found = collections.Counter()
        for row in c.json("refused", "--limit", "10000")["refused"]:
            found[f"{row['reason']} {row['id']} {row['with']}".replace("+86", "")] += row.get("times", 1)
        return found

    def check_report(self, c):
        found = findings(pathlib.Path(c.folder, "data"))
        values = collections.defaultdict(list)
        for f in found:
            values[f["finding"]].append(f.get("value"))
        self.assertCountEqual(values["refused"], 2 * JUNK + ["95588", "62345678"])
        self.assertCountEqual(values["guessed"], ["85291234567", "442079460958", "12125550123"])
        self.assertCountEqual([value.replace("78.00", "78.0") for value in values["coincides"]],
                              ["013900060001", "02162345678", "77.0", "78.0", "79.0"])
        self.assertEqual(len(values["one_id_only"]), len(self.invalid) + 4)
        return found, set(values["coincides"])

    def test_a_cluster_that_release_0_1_filled_and_rebalanced(self):
        old = released.built("0.1")
        shipped = (old / "cluster.yml").read_text()
        c = TwoReleases(replicas=3, schema=shipped[shipped.index("\nidentities:"):], transport="libzmq")
        self.addCleanup(c.stop)
        c.bin = str(old / "build/bin")
        c.start()
        self.fill(c, old)
        c.ctl("node", "add", c.name_node(), "--wait", *PATIENT)
        c.ctl("node", "drain", "1", "--wait", *PATIENT)
        c.wait_clean()
        expected = json.loads(pathlib.Path(c.folder, "gen/expected.json").read_text())
        expressions = EXPRESSIONS + [segment["expr"] for segment in expected["segments"]]
        before, refusals = self.answers(c, expressions), self.refusals(c)
        self.assertGreater(len(before["merged"]), 100)
        self.assertIn("is running", convert(c.file).stderr)
        c.halt()

        done = convert(c.file)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, rf" {len(before['people'])}  people converted")
        report, stored = self.check_report(c)
        c.bin = BIN
        c.start()
        c.wait(lambda: c.ctl("upgrade", "--yes", check=False).returncode == 0, "the cluster has switched")
        c.wait_clean()
        self.assert_same(before, self.answers(c, expressions), stored)
        self.assertEqual(self.refusals(c), refusals)
        self.check_behaviour(c, report)
        self.check_new_replicas(c, before)

        c.halt()
        data = pathlib.Path(c.folder, "data")
        for kept in data.glob("node-*.v0.1"):
            shutil.rmtree(node := data / kept.name.removesuffix(".v0.1"))
            kept.rename(node)
        file = pathlib.Path(c.file)
        file.write_text(re.sub(r"strict: true.*|  - \{id: 5,.*", "", file.read_text()))
        c.bin, c.node_ports = str(old / "build/bin"), c.node_ports[:4]
        c.start()
        self.assertEqual({expr: c.count(expr) for expr in expressions}, before["counts"])

    def check_behaviour(self, c, report):
        """Of the converted cluster, with new requests."""
        for sent, (_, now) in list(PHONES.items())[:-2]:
            self.assertEqual(c.json("get", f"phone:{sent}")["identities"]["phone"], [re.sub("^0", "+86", now)])
        stale = c.ctl("watch", "big", "--once", "--from", self.token, *PATIENT, check=False)
        self.assertEqual(stale.returncode, 1, "the old token would skip transitions")
        busy = c.json("get", "member:busy")["metrics"]["order"]
        self.assertIn((busy["last"] - busy["first"]) // 86400000, (299, 300))

        remembered = [e for e in self.valid if e["ids"] != {"member": "busy"}] + self.valid[5000:6000]
        for again in (c.json("import", self.generated, *PATIENT), json.loads(c.events(remembered, ("--json",)).stdout)):
            self.assertEqual((again["accepted"], again["duplicates"]), (0, again["lines"]))
        typo = c.events([{"ids": {"member": "busy"}, "add": {"pionts": 5}}], check=False)
        self.assertEqual(typo.returncode, 1, "the schema is strict")

        c.events([{"ids": {"member": "rich"}, "source": "new", "traits": {"interests": ["new"]}, "add": {"points": 1}}])
        rich = c.json("get", "member:rich")
        self.assertEqual((rich["counters"]["points"], len(rich["traits"]["interests"])), (1501, 2400))
        foreign = c.json("get", "phone:+862162345679")["one_id"]
        c.ctl("link", "phone:+862162345679", "phone:+21622345679", "--force", "--yes", *PATIENT)
        c.ctl("free", "phone:+862162345679", "--yes", *PATIENT)
        corrected = c.json("get", "phone:+21622345679")
        self.assertEqual((corrected["one_id"], corrected["identities"], corrected["counters"]),
                         (foreign, {"phone": ["+21622345679"]}, {"points": 1}))
        c.ctl("unlink", "member:wide", "order:w50", "--yes", *PATIENT)
        self.assertEqual(c.json("get", "order:w50")["counters"]["points"], 1)
        c.ctl("erase", next(f["one_id"] for f in report if f["finding"] == "one_id_only"), "--yes", *PATIENT)
        c.ctl("erase", "phone:13700000009", "--yes", *PATIENT)
        self.assertNotIn("13700000009", c.ctl("refused", "--limit", "10000").stdout)

    def check_new_replicas(self, c, before):
        """Node 5 gets every shard, leads it, and so answers the counts."""
        counts = {expr: c.count(expr) for expr in before["counts"]}
        c.ctl("node", "replace", "2", c.name_node(), "--wait", *PATIENT)
        c.terminate("node-2")
        for shard in range(6):
            c.wait(lambda: c.ctl("leader", str(shard), "5", check=False).returncode == 0, "node 5 leads")
        self.assertEqual({expr: c.count(expr) for expr in counts}, counts)
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

        def are_equal():
            c.halt()
            found = [rows.digests(pathlib.Path(c.folder, f"data/node-{i}")) for i in (3, 4, 5)]
            for i in (3, 4, 5):
                c.start_node(i)
            return len(found[2]) == 6 and found[0] == found[1] == found[2]

        c.wait(are_equal, "the new replicas have the rows of the converted ones")
