"""Events and profiles over HTTP: one gateway beside a Node service over PostgreSQL (peers/node).

The same client sends both the same requests. After the last round every stored profile is compared
with the truth, and a sample is read through HTTP and compared too.
"""
import http.client
import itertools
import json
import os
import shutil
import subprocess

from . import machine
from .oneid import Oneid
from .postgresql import PostgreSQL
from .rows import per_round, ratio
from .suite_ingest import Contender, variants_of
from .system import Load, Process, Variant
from .truth import Mismatch

HERE = os.path.dirname(os.path.abspath(__file__))
MODULES = os.path.join(HERE, "../../../build/node/node_modules")  # installed by tools/packages bench
BATCH, SENDERS, SAMPLE = 100, 16, 2000
LOADS = [Load("1 connection", 1), Load("64 connections", 64)]


def canonical(profile):
    """The line of lib/truth.py for a profile's JSON."""
    ids = sorted(f"{ns}:{value}" for ns, values in profile["identities"].items() for value in values)
    traits = [profile["traits"].get(name) or "" for name in ("city", "gender", "birth_year")]
    tags = ",".join(map(str, sorted(int(tag[1:]) for tag in profile["tags"])))
    order = profile["metrics"].get("order", {"count": 0, "sums": {"amount": 0}})
    parts = [",".join(ids), profile["counters"].get("points", 0), *traits, tags, order["count"], round(order["sums"]["amount"] * 100)]
    return "|".join(map(str, parts))


class OverHttp:
    """Sends a system's events and look-ups to `http_port`, with `key`."""

    http_port, key = 0, "bench"

    def _http_command(self, verb, *args):
        return [f"{self.programs}/bench_http", verb, str(self.http_port), self.key, *map(str, args)]

    def ingest(self, path):
        return self._run_ingest(self._http_command("ingest", SENDERS, path, BATCH))

    def _get_command(self, ids, load, seconds):
        return self._http_command("get", load.in_flight, ids, seconds)

    def check_answers(self, data):
        with open(os.path.join(data.folder, "canonical.txt"), encoding="ascii") as f:
            lines = list(itertools.islice(f, 0, None, 1 + data.truth.profiles // SAMPLE))
        connection = http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=60)
        for line in lines:
            connection.request("GET", "/v1/profiles/" + line.split("|")[0].split(",")[0], headers={"Authorization": f"Bearer {self.key}"})
            answer = connection.getresponse()
            if answer.status != 200 or canonical(json.load(answer)) != line.rstrip("\n"):
                raise Mismatch(f"{self.name}: the answer differs from {line}")
        connection.close()


class Gateway(OverHttp, Oneid):
    def __init__(self, programs, folder, layout):
        super().__init__(programs, folder, layout)
        self.name = f"oneid ({layout}, 1 gateway)"

    def configure(self):
        super().configure(gateways=1, sources={"bench": (self.key, "write, read")})
        self.http_port = self.cluster.gateway_ports[0]

    def ingest(self, path):
        """Reads the number of applied events from the cluster, because a retried event is reported as a duplicate."""
        result = super().ingest(path)
        self.wait_merged()
        result.applied = self.stats()["events"]
        return result


class NodeService(OverHttp, PostgreSQL):
    variants = [Variant("1 writing connection", {"writers": 1}), Variant("4 writing connections", {"writers": 4}, full_only=True)]

    def __init__(self, programs, folder):
        super().__init__(programs, folder)
        self.name, self.service = f"Node.js over {self.name}", None
        self.environment = {**os.environ, "NODE_PATH": MODULES}

    def missing(self):
        if not self.bin:
            return "PostgreSQL is not installed"
        if not shutil.which("node") or subprocess.run(["node", "-e", "require('pg')"], env=self.environment, capture_output=True, check=False).returncode:
            return "Node.js or its package pg is not installed (tools/packages bench)"
        return None

    def start(self, variant):
        super().start(variant)
        self.http_port = machine.free_ports(1)[0]
        arguments = (self.http_port, self.key, self.port, variant.options["writers"])
        self.service = Process(["node", f"{HERE}/../peers/node/server.js", *map(str, arguments)], f"{self.folder}-service.log", env=self.environment)
        self.service.wait_until(lambda: machine.is_listening(self.http_port), "the service listens")

    def pids(self):
        return [*super().pids(), self.service.pid]

    def stop(self):
        if self.service:
            self.service.stop()
            self.service = None
        super().stop()


def measure(ctx, contenders):
    """Fills each contender's rounds, and returns {(system, load): [Gets]}. One system runs at a time."""
    rounds, gets = ctx.size.rounds if ctx.size.full else 2, {}
    for number, c in itertools.product(range(rounds), contenders):
        try:
            c.ingest(ctx)
            if number < rounds - 1:
                continue
            c.check(ctx)
            c.system.check_answers(ctx.events)
            for load in LOADS if c.variant == c.system.variants[0] else ():
                ctx.quiet()
                gets[c.system, load] = [c.system.get(ctx.events.ids, load, ctx.size.get_seconds) for _ in range(ctx.size.rounds)]
        finally:
            c.system.stop()
    return gets


def report_events(ctx, ours, theirs):
    title = f"HTTP, events in batches of {BATCH} on {SENDERS} connections"
    for column, unit, figure in (("", "events/s", lambda r: r.per_second),
                                 (", CPU of the servers", "µs an event", lambda r: r.server_us)):
        ctx.rows.add(f"{title}{column}: {ours.label}", unit, ours.sample(figure), {c.label: c.sample(figure) for c in theirs})
    for c in theirs:
        ctx.rows.add(f"{title}, oneid to {c.label}", "times", ratio(ours.sample(lambda r: r.per_second), c.sample(lambda r: r.per_second)))


def report_profiles(ctx, ours, peers, gets):
    for load in LOADS:
        for column, unit, figure in (("", "profiles/s", lambda g: g.per_second),
                                     (", p99", "ms", lambda g: g.p99_us / 1e3),
                                     (", CPU of the servers", "µs a profile", lambda g: g.server_us)):
            ctx.rows.add(f"HTTP, profile by identity, {load.label}{column}: {ours.name}", unit, per_round(figure, gets[ours, load]),
                         {p.name: per_round(figure, gets[p, load]) for p in peers})


def gateway(ctx):
    ours = Contender(Gateway(ctx.programs, ctx.scratch("oneid"), ctx.layout), Oneid.variants[0])
    peers = ctx.peers(NodeService)
    theirs = [Contender(p, v) for p in peers for v in variants_of(ctx, p)]
    gets = measure(ctx, [ours, *theirs])
    report_events(ctx, ours, theirs)
    report_profiles(ctx, ours.system, peers, gets)
