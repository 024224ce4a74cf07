"""The systems of the suite `growth`, which take one long stream of oneid-load's events slice by slice."""
import itertools
import json
import os
import threading
from dataclasses import dataclass
from datetime import date, timedelta

from . import machine
from .oneid import Layout, Oneid, harness
from .postgresql import PostgreSQL
from .single import CLUSTER_FILE, compare
from .truth import Mismatch

IN_FLIGHT = 2048
DEADLINE_MS = 120000  # a stall counts as latency, and does not end the run
START_S = 1800


class Stream:
    """The events of `oneid-load`, and the answers that they lead to."""

    def __init__(self, programs, members, events, today):
        self.programs, self.members, self.events, self.today = programs, members, events, today
        self.options = ["--persons", str(members), "--events", str(events), "--seed", "1",
                        "--today", str(date(1970, 1, 1) + timedelta(today))]

    def __str__(self):
        return f"{self.members:,} members, {self.events:,} events"

    def slices(self, n):
        """(first, end) of n equal slices."""
        return [(self.events * i // n, self.events * (i + 1) // n) for i in range(n)]

    def generate(self, folder, with_lines=False):
        """Writes expected.json and samples.jsonl, and events.jsonl if asked."""
        machine.run([f"{self.programs}/oneid-load", "gen", *self.options, "--parts", str(int(with_lines)),
                     "--out", folder, "-c", CLUSTER_FILE])


def expected_in(folder):
    with open(f"{folder}/expected.json", encoding="utf-8") as f:
        return json.load(f)


@dataclass
class Slice:
    """The figures of one slice. Disk is divided by all events so far, the others by the slice's own."""

    per_second: float
    p99_ms: float | None
    cpu_us: float
    written_b: float
    read_b: float
    disk_b: float
    most_disk_b: float
    most_memory_gib: float
    others: float


class Meter:
    """Watches the servers while they take a slice, and samples their disk and memory each second."""

    def __init__(self, pids, disk_bytes):
        self.pids, self.disk_bytes = pids, disk_bytes
        self.most_disk = self.most_memory = 0
        self.before = self._counters()
        self.done = threading.Event()
        self.thread = threading.Thread(target=self._watch)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.done.set()
        self.thread.join()

    def _counters(self):
        return machine.cpu_of(self.pids), machine.io_of(self.pids, "wchar"), machine.io_of(self.pids, "read_bytes")

    def _sample(self):
        disk = self.disk_bytes()
        self.most_disk = max(self.most_disk, disk)
        self.most_memory = max(self.most_memory, machine.anonymous_of(self.pids))
        return disk

    def _watch(self):
        while not self.done.wait(1):
            self._sample()

    def slice(self, first, end, per_second, p99_ms, others):
        cpu, written, read = ((b - a) / (end - first) for a, b in zip(self.before, self._counters()))
        disk = self._sample()
        return Slice(per_second, p99_ms, cpu * 1e6, written, read, disk / end, self.most_disk / end,
                     self.most_memory / (1 << 30), others)


def shipped_schema():
    """Without `limits`, so that each build runs with its own defaults."""
    with open(CLUSTER_FILE, encoding="utf-8") as f:
        text = f.read()
    return text[text.index("\nidentities:"):text.index("\nlimits:")]


class Growing(Oneid):
    """One node with the small schema. It starts with the data that its folder has."""

    def __init__(self, programs, folder, shards, node_prefix=(), limits=""):
        super().__init__(programs, folder, Layout(1, shards, limits=limits))
        self.node_prefix = node_prefix

    def configure(self):
        os.makedirs(self.folder, exist_ok=True)
        self.cluster = harness(self.programs).Cluster(nodes=1, shards=self.layout.shards, schema=shipped_schema(),
                                                      limits=self.layout.limits, folder=self.folder, name="bench",
                                                      secure=False)
        self.cluster.command = lambda key, args: [*(self.node_prefix if key.startswith("node") else ()),
                                                  f"{self.programs}/{os.path.basename(args[0])}", *args[1:]]
        self.cluster.wait_serving = lambda: machine.wait_for(self._serves, "all shards answer a count", START_S)

    def _serves(self):
        for key, process in self.cluster.processes.items():
            if process.poll() is not None:
                raise RuntimeError(f"{key} exited with {process.returncode}\n{self.cluster.log_tails()}")
        out = self.cluster.ctl("count", "true", "--json", "--deadline", "2000", check=False)
        return out.returncode == 0 and not json.loads(out.stdout)["partial"]

    def data_bytes(self):
        return machine.disk_bytes(f"{self.folder}/data")

    def take(self, stream, first, end):
        with Meter(self.node_pids(), self.data_bytes) as meter:
            r, run = self.load("ingest", *stream.options, "--from", first, "--requests", end - first,
                               "--in-flight", IN_FLIGHT, "--deadline", DEADLINE_MS)
        return meter.slice(first, end, r["requests_per_s"], r["latency_us"]["p99"] / 1e3, run.others)

    def verify(self, *options):
        """Compares the cluster with the folder's expected.json, which holds only on the stream's last day."""
        self.wait_merged()
        try:
            machine.run([f"{self.programs}/oneid-load", "check", "--expected", f"{self.folder}/expected.json",
                         "--deadline", str(DEADLINE_MS), "-c", self.cluster.file, *options])
        except RuntimeError as e:
            raise Mismatch(f"{self.name}: {e}") from e

    def totals(self):
        self.wait_merged()
        stats = self.stats()
        return {key: stats[key] for key in ("profiles", "identities", "events")}

    def verify_totals(self):
        e = expected_in(self.folder)
        compare(self.name, self.totals(),
                {"profiles": e["profiles"], "identities": e["identities"] + e["devices"], "events": e["events"]})


class GrowingPostgreSQL(PostgreSQL):
    """See peers/postgresql/growth.sql."""

    def slices(self, stream, n):
        """Starts the server, yields a Slice for each of n slices, and verifies the totals."""
        self.start(self.variants[0])
        self._script("growth.sql")
        stream.generate(self.folder, with_lines=True)
        with open(f"{self.folder}/events.jsonl", "rb") as lines:
            for first, end in stream.slices(n):
                yield self._take(itertools.islice(lines, end - first), first, end)
        self._verify()

    def data_bytes(self):
        return machine.disk_bytes(f"{self.folder}/db")

    def _take(self, lines, first, end):
        path = f"{self.folder}/slice.jsonl"
        with open(path, "wb") as out:
            out.writelines(lines)
        os.sync()  # the write-back of the input would slow the commits
        with Meter(self.pids(), self.data_bytes) as meter:
            r = self.ingest(path)
        return meter.slice(first, end, r.per_second, None, r.others)

    def _verify(self):
        e = expected_in(self.folder)
        keys = ("profiles", "points", "growth", "events", "orders", "order_cents")
        compare(self.name, json.loads(self._psql("-At", "-c", "select to_json(totals) from totals")),
                {"identities": e["identities"] + e["devices"], **{key: e[key] for key in keys}})
