"""Nodes of both processors hold the demo's brand together, and each processor takes over the other's files."""
import re
import shutil
import subprocess
import unittest
from pathlib import Path

import rows
from emulator import ARM_BUILD, QEMU, ROOT, SMALL_MAPS
from harness import BIN, PATIENT, Cluster
from pinned import NODES, SHARDS, PinnedCluster

# Each is the command that starts a program of that processor, up to the program's folder.
X86 = [BIN]
ARM = [*QEMU, ARM_BUILD / "bin"]
PERSONS = 1500
QUESTIONS = [
    ("count", "true"),
    ("count", "segment(loyal)"),
    ("count", 'city in ("上海", "杭州") and points >= 200'),
    ("count", 'count(order where category = "奶粉", 365d) >= 1 and lat > 30.25'),
    ("count", "sum(order.amount, 365d) / count(order, 365d) > 333.33"),
    ("report", "true", "--by", "stage", "--measure", "count, sum(order.amount, 365d), avg(lat), avg(points / 7)"),
    ("report", "true", "--by", "city", "--measure", "count, max(lon), sum(order.line.qty)"),
    ("export", "true", "--format", "csv", "--raw", "--ids", "phone", "--fields",
     "name, city, lat, lon, points, stage, nearest(shops, lat, lon), (sum(order.amount) / 7)"),
    ("table", "export", "shops"),
]


def output_of(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def demo(*options):
    return output_of(ROOT / "tools/demo", *options)


class MixedCluster(Cluster):
    """Its connections are encrypted. The processes with even numbers use the built-in transport, the others libzmq."""

    metrics_page = PinnedCluster.metrics_page
    has_applied_all = PinnedCluster.has_applied_all
    has_wanted_leaders = PinnedCluster.has_wanted_leaders

    def __init__(self, schema):
        self.usual, self.others = X86, {}
        super().__init__(nodes=len(NODES), shards=SHARDS, replicas=3, routers=2, gateways=1, metrics=True, secure=True,
                         transport="mixed", schema=schema)

    def command(self, key, args):
        *emulator, folder = self.others.get(key, self.usual)
        return [*emulator, f"{folder}/{Path(args[0]).name}", *args[1:]]

    def backup(self, verb, *options):
        output_of(*self.command("client", ["oneid-backup", verb, f"{self.folder}/archive", "-c", self.file, *options]))

    def node_folder(self, i):
        return Path(self.folder, f"data/node-{i}")

    def serve(self):
        self.start()
        self.wait(self.has_wanted_leaders, "each node leads a shard")

    def halt(self):
        for kind in "gateway", "router":
            self.terminate(*(key for key in self.processes if key.startswith(kind)))
        self.wait(self.has_applied_all, "the logs are applied")
        self.terminate(*self.processes)


class MixedTest(unittest.TestCase):
    def new_cluster(self):
        scratch = Cluster()
        self.addCleanup(scratch.stop)
        file = f"{scratch.folder}/retail.yml"
        output_of(f"{BIN}/oneidctl", "init", "-c", file)
        text = demo("--cluster-file", file)
        schema = re.search(r"^timezone:[^\n]*\n(.*)^limits:", text, re.M | re.S)[1]
        limits = f"{SMALL_MAPS}, election_ms: 3000, checkpoint_seconds: 3, deadline_ms: 60000"
        c = MixedCluster(f"{schema}limits: {{{limits}}}")
        self.addCleanup(c.stop)
        return c

    def load(self, c):
        """Both routers and the gateway each take a part."""
        c.ctl("coupon", "define", "baby_coupon", "-", *PATIENT, data="{title: 满减, off: 30, valid: {days: 30}}")
        c.ctl("coupon", "define", "wipes", "-", *PATIENT,
              data="{title: 湿巾, gift: wipes, valid: {days: 30}, claim: {points: 300}}")
        for table in "products", "shops", "guides":
            c.ctl("table", "import", table, "-", *PATIENT, data=demo("--table", table))
        c.ctl("segment", "define", "loyal", "count(order, 365d) >= 2 and sum(order.amount, 365d) >= 1000", *PATIENT)
        c.ctl("trait", "define", "stage", "case first(order) > 30d ago: 新客, last(order) > 90d ago: 活跃, else 沉睡",
              *PATIENT)
        text = demo("--persons", str(PERSONS), "--events", "10000", "--showcase")
        events = text.splitlines(keepends=True)
        for router, part in (1, events[:4000]), (2, events[4000:-500]):
            c.ctl("import", "--backfill", "-", *PATIENT, router=router, data="".join(part))
        for at in range(len(events) - 500, len(events), 100):
            answer = c.http("POST", "/v1/events", "".join(events[at:at + 100]))
            self.assertEqual(answer.status, 200, answer.body)
        phones = sorted(set(re.findall(r'"phone":"(1\d{10})"', text)))
        c.events([{"ids": {"phone": phone}, "traits": {"lat": round(22 + i / 71, 2), "lon": round(104 + i / 67, 2)}}
                  for i, phone in enumerate(phones)], router=2)
        c.wait(lambda: c.stats()["merging"] == 0, "no merge is open")
        self.assertGreater(c.stats()["tombstones"], 0, "nobody was merged")
        self.assertGreater(c.count("segment(loyal) and lat > 0"), 0)

    def answers(self, c):
        return [sorted(c.ctl(*question, *PATIENT).stdout.splitlines()) for question in QUESTIONS]

    def check_and_halt(self, c, answers):
        """`check` compares the replicas' digests. Their files are then compared without any code of oneid."""
        self.assertEqual(self.answers(c), answers)
        found = c.json("check", *PATIENT, check=False)
        self.assertEqual((found["findings"], found["cluster"], found["partial"]), ([], [], False))
        c.halt()
        digests = [rows.digests(c.node_folder(i)) for i in NODES]
        self.assertEqual(len(digests[0]), SHARDS)
        self.assertEqual(digests, [digests[0]] * len(NODES))

    def run_story(self, first, second):
        c = self.new_cluster()
        c.usual, c.others = first, {"node-3": second, "router-2": second, "gateway-1": second}
        c.serve()
        self.load(c)
        answers = self.answers(c)
        self.assertGreater(max(map(len, answers)), PERSONS / 2)
        self.check_and_halt(c, answers)

        # Node 3's states are damaged, and it can get new ones only from the other processor.
        for base in c.node_folder(3).glob("shard-*/data.mdb"):
            base.write_bytes(b"\xff" * base.stat().st_size)
        c.serve()
        c.wait(lambda: len(set(re.findall(r"state_installed shard=(\d+)", c.log("node-3")))) == SHARDS,
               "the states are copied")
        self.check_and_halt(c, answers)

        # The first processor alone writes a backup, and the second alone opens the folders.
        c.others = {}
        c.serve()
        c.backup("run")
        self.check_and_halt(c, answers)
        c.usual = second
        c.serve()
        self.check_and_halt(c, answers)

        shutil.rmtree(f"{c.folder}/data")
        c.backup("restore", "--yes")
        c.serve()
        self.check_and_halt(c, answers)

    def test_from_x86_64_to_aarch64(self):
        self.run_story(X86, ARM)

    def test_from_aarch64_to_x86_64(self):
        self.run_story(ARM, X86)
