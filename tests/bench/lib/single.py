"""The systems of the suites `single` and `hands`: oneid as shipped, PostgreSQL with two standbys, and the floor."""
import json
import os
import re
import subprocess
import time
from collections import Counter
from contextlib import contextmanager
from dataclasses import dataclass

from . import machine
from .oneid import Layout, Oneid, checked_load
from .postgresql import HERE as SQL_FOLDER, PostgreSQL
from .truth import Mismatch

CLUSTER_FILE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../support/cluster.yml")
WARMUP_S = 1
PROFILES_AN_EVENT = {"update": 0, "create": 1, "merge": -1}


@dataclass
class Timing:
    """One measured run. CPU is in microseconds a request."""

    p50_ms: float
    p99_ms: float
    server_us: float
    client_us: float
    others: float

    @property
    def all_us(self):
        return self.server_us + self.client_us


class Population:
    """oneid-load's persons, and files with the profiles that their events lead to."""

    def __init__(self, programs, folder, persons):
        self.persons, self.events = persons, 2 * persons
        self.options = ["--persons", str(persons), "--events", str(self.events), "--seed", "1"]
        self.profiles_file = f"{folder}/samples.jsonl"
        machine.run([f"{programs}/oneid-load", "gen", *self.options, "--parts", "0", "--sample", str(self.events), "--out", folder,
                     "-c", CLUSTER_FILE])
        with open(f"{folder}/expected.json", encoding="utf-8") as f:
            self.totals = json.load(f)


def compare(name, found, expected):
    wrong = [f"{key} {found[key]} instead of {value}" for key, value in expected.items() if found[key] != value]
    if wrong:
        raise Mismatch(f"{name}: {', '.join(wrong)}")


@contextmanager
def running(system, population):
    """Starts and loads the system, and verifies its contents after the block."""
    try:
        system.start()
        system.load_members(population)
        yield system
        system.verify()
    finally:
        system.stop()


class Shipped(Oneid):
    """The benchmarks' cluster.yml on free ports."""

    def __init__(self, programs, folder, shards=6, replicas=3, leases=False, inside=False, **options):
        super().__init__(programs, folder, Layout(3, shards, replicas, keys=True, inside=inside))
        self.population, self.expected, self.options = None, {}, options
        self.leases = leases
        self.name += " with leases" if leases else ""

    def configure(self):
        super().configure(**self.options)
        with open(CLUSTER_FILE, encoding="utf-8") as f:
            text = f.read()
        ports = iter(self.cluster.node_ports + self.cluster.router_ports)
        text = re.sub(r"(?<=tcp://127\.0\.0\.1:)\d+", lambda _: str(next(ports)), text)
        if self.layout.inside:
            routers = "".join(f'  - {{id: {i}, listen: "{end}", node: {i}}}\n' for i, end in enumerate(self.cluster.router_ends, 1))
            text = re.sub(r"(?m)^routers:\n.*\n", "routers:\n" + routers, text)
        text = re.sub(r"(?m)^(shards|replicas): \d+", lambda m: f"{m[1]}: {getattr(self.layout, m[1])}", text)
        text = text.replace("# leader_leases: true", "leader_leases: true") if self.leases else text
        with open(self.cluster.file, "w", encoding="utf-8") as f:
            f.write(text)

    def shards(self):
        return json.loads(self.cluster.ctl("status", "--json", check=False).stdout)["shards"]

    def wait_for_leaders(self):
        """A leadership transfer would count as latency."""
        self.cluster.wait(lambda: all(s["leader"] and s["wanted"] in (0, s["leader"]) for s in self.shards()), "leaders are on their preferred nodes")

    def load_members(self, population):
        self.population = population
        self.expected = {key: population.totals[key] for key in ("profiles", "events")}
        self.load("ingest", *population.options, "--in-flight", 2048, "--deadline", 60000)
        self.wait_merged()
        self.wait_for_leaders()

    def command(self, kind, *options):
        return self.load_command("run", "--mix", f"{kind}=1", *self.population.options, *options)

    def _time(self, kind, *options):
        """The servers' CPU and its divisor include the warm-up; latencies and the client's CPU do not."""
        path = f"{self.folder}/result.json"
        run = machine.run([*self.command(kind, "--warmup", WARMUP_S, *options), path], self.pids())
        with open(path, encoding="utf-8") as f:
            r = checked_load(f.read())
        return Timing(r["latency_us"]["p50"] / 1e3, r["latency_us"]["p99"] / 1e3, run.server_s * 1e6 / r["sent"],
                      r["cpu_s"] * 1e6 / r["requests"], run.others)

    def events(self, rate, seconds, kind="update"):
        """A fixed number, so that a cluster that falls behind still has to take them all."""
        n = rate * (WARMUP_S + seconds)
        self.expected["events"] += n
        self.expected["profiles"] += n * PROFILES_AN_EVENT[kind]
        return self._time(kind, "--rate", rate, "--requests", n)

    def reads(self, seconds):
        return self._time("get", "--in-flight", 1, "--duration", WARMUP_S + seconds)

    def verify(self):
        self.wait_merged()
        compare(self.name, self.stats(), self.expected)
        check = self.cluster.ctl("check", "--deadline", "120000", check=False)
        if check.returncode != 0:
            raise Mismatch(f"{self.name}: oneidctl check: {check.stdout}{check.stderr}")


def run_paced(command, pids=()):
    """Runs a client of clients/pace.h; its children count as servers. Returns the Timing and the client's further output."""
    with subprocess.Popen(list(map(str, command)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        clocks = []
        try:
            for _ in ("warm", "done"):
                line = client.stdout.readline()
                if not line:
                    raise RuntimeError(f"{command[0]} exited with {client.wait()}")
                clocks.append((time.monotonic(), machine.cpu_of_all(), machine.cpu_of([client.pid, *pids]), machine.cpu_clock(client.pid)))
            rest, _ = client.communicate()
        finally:
            client.kill()
    r = json.loads(line)
    wall, everybody, ours, own = (after - before for before, after in zip(*clocks))
    return Timing(r["p50_us"] / 1e3, r["p99_us"] / 1e3, (ours - own) * 1e6 / r["n"], own * 1e6 / r["n"],
                  max(0.0, everybody - ours) / (wall * machine.CORES)), rest


class Floor:
    """See clients/floor.c."""

    name = "floor: messages and syncs only"

    def __init__(self, programs, folder):
        self.client, self.folder = f"{programs}/bench_floor", os.path.dirname(folder)

    def missing(self):
        return None if os.path.exists(self.client) else "bench_floor is not built"

    def events(self, rate, seconds):
        return run_paced([self.client, "event", rate, seconds, self.folder])[0]

    def reads(self, replicas, seconds):
        return run_paced([self.client, "read", replicas, seconds])[0]


class Replicated(PostgreSQL):
    """A primary that streams its WAL to two standbys."""

    SETTINGS = ("shared_buffers=1GB", "hot_standby=off", "plan_cache_mode=force_generic_plan", "jit=off", "timezone=Asia/Shanghai")

    def __init__(self, programs, folder):
        super().__init__(programs, folder)
        self.client = f"{programs}/bench_postgresql_single"
        self.standbys = [PostgreSQL(programs, f"{folder}-standby-{i}") for i in (1, 2)]
        self.population, self.expected = None, Counter()

    def start(self, variant=None):
        self.start_primary(self.SETTINGS)
        for standby in self.standbys:
            standby.start_standby(self, self.SETTINGS)

    def stop(self):
        super().stop()
        for standby in self.standbys:
            standby.stop()

    def pids(self):
        return super().pids() + [pid for standby in self.standbys for pid in standby.pids()]

    def _value(self, query):
        return json.loads(self._psql("-At", "-c", f"select to_json(({query}))"))

    def load_members(self, population):
        self.population = population
        self.expected = Counter({key: population.totals[key] for key in ("profiles", "points", "growth")})
        with open(population.profiles_file, "rb") as f:
            self._psql("-f", f"{SQL_FOLDER}/single.sql", stdin=f)

    def set_quorum(self, n):
        """A commit waits until n standbys have synced it."""
        self._sql(f"alter system set synchronous_standby_names = 'ANY {n} (*)'")
        self._sql("select pg_reload_conf()")
        machine.wait_for(lambda: self._value("current_setting('synchronous_standby_names')") == f"ANY {n} (*)", "the setting holds")
        self._wait_for_standbys()

    def _wait_for_standbys(self):
        end = self._value("pg_current_wal_flush_lsn()")
        query = f"select count(*) from pg_stat_replication where sync_state = 'quorum' and replay_lsn >= '{end}'"
        machine.wait_for(lambda: self._value(query) == len(self.standbys), "both standbys are synchronous and have caught up")

    def events(self, rate, seconds, kind="update"):
        timing, text = run_paced([self.client, self._connection(), self.population.persons, self.population.events,
                                  rate, seconds, kind], self.pids())
        sums = json.loads(text)
        self.expected.update(sums, profiles=sums["events"] * PROFILES_AN_EVENT[kind])
        return timing

    def verify(self):
        self._wait_for_standbys()
        found = self._value("select x from ((select count(*) profiles, sum(points) points, sum(growth) growth from profile) p "
                            "cross join (select count(*) events, sum(cents) cents from history) h) x")
        compare(self.name, found, self.expected)
