"""The shape that users run, beside peers with three copies and beside the programs of --baseline.

The part `retail` has the schema of `oneidctl init`, and `example` that of tests/support/cluster.yml, which the baseline
knows too. A round loads each system in turn, from nothing. The last round's clusters also serve the other rows.
"""
import argparse
import contextlib
import itertools
import json
import os
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from . import machine
from .aims import BASELINE, add_cost, come_to_rest, in_turns
from .context import SEED, Context
from .questions import BY_NAME, Facts
from .rows import Sample, per_round, ratio
from .shipped_data import ShippedData
from .shipped_retail import RetailData
from .shipped_stores import OneidCopies, OneidRetail, PostgreSQLCopies, PostgreSQLRetail, ValkeyCopies, retail_file
from .single import compare
from .system import Ingest
from .truth import compare_profiles

CPU_TO_POSTGRESQL, DISK = 0.7, 1.0  # the targets
READERS, SMALL_HEAD_KB = 64, 4
MEMORY_MB, FILLING_PERSONS = 1024, 50000  # as PostgreSQL's shared_buffers; their events fill its memtables twice
Writes = dict[str, list[float]]  # checkpoints and folds, of each node
Data = ShippedData | RetailData


def writes_between(before: Writes, after: Writes, are_required: bool) -> dict[str, int]:
    """The sums over all nodes."""
    made = {kind: [b - a for a, b in zip(before[kind], after[kind])] for kind in after}
    for kind, counts in made.items():
        if are_required and min(counts, default=0) <= 0:
            raise RuntimeError(f"shipped: a node made no {kind}, so the load is too small for its memory_mb")
    return {kind: int(sum(counts)) for kind, counts in made.items()}


@dataclass
class Contender:
    system: OneidCopies | PostgreSQLCopies | ValkeyCopies
    rounds: list[Ingest] = field(default_factory=list)
    writes: list[tuple[Writes, Writes]] = field(default_factory=list)  # before and after each round
    busiest_us: list[float] = field(default_factory=list)  # of one machine's servers, an event

    def load(self, ctx: Context, data: Data) -> None:
        s = self.system
        s.start()
        if isinstance(s, OneidRetail | PostgreSQLRetail) and isinstance(data, RetailData):
            s.fill_tables(data)
        os.sync()
        ctx.quiet()  # not between the two loads, where a long pause would let shards pack their rows
        first = s.ingest(data.first)
        s.catch_up()
        os.sync()
        before, cpu = s.writes() if isinstance(s, OneidCopies) else {}, machine.cpu_of(s.pids())
        of_each = list(map(machine.cpu_of, s.machines()))
        rest = s.ingest(data.rest)
        if isinstance(s, OneidCopies):
            self.writes.append((before, s.writes()))
        s.catch_up()
        rest.run.server_s = machine.cpu_of(s.pids()) - cpu
        self.busiest_us.append(max(machine.cpu_of(pids) - used for pids, used in zip(s.machines(), of_each))
                               * 1e6 / rest.lines)
        compare(s.name, {"lines": first.lines + rest.lines, "events": first.applied + rest.applied}, data.counts)
        self.rounds.append(rest)
        ctx.say(f"{s.name}: {rest.per_second:,.0f} events/s, {rest.all_us:.0f} µs of CPU an event")

    def check(self, ctx: Context, data: Data) -> None:
        self.system.dump(ctx.scratch("dump.txt"))
        compare_profiles(data.folder, ctx.scratch("dump.txt"), self.system.name)
        compare(self.system.name, self.system.totals(), data.totals)

    def sample(self, figure: str) -> Sample:
        sample: Sample = per_round(lambda r: getattr(r, figure), self.rounds)
        return sample


def load_all(ctx: Context, data: Data, contenders: list[Contender]) -> None:
    """oneid's clusters keep their data, and their nodes are stopped."""
    for left in reversed(range(ctx.size.rounds if ctx.size.full else 1)):
        for c in contenders[::-1] if left % 2 else contenders:
            c.load(ctx, data)
            if not left:
                c.check(ctx, data)
            if not left and isinstance(c.system, OneidCopies):
                c.system.stop_nodes(cleanly=True)
            else:
                c.system.stop()


def report_ingest(ctx: Context, builds: list[Contender], peers: list[Contender]) -> None:
    ours, *old = builds
    rate = ours.sample("per_second")
    ctx.rows.add(f"shipped, import of {ours.rounds[0].lines:,} events: {ours.system.name}", "events/s", rate,
                 {c.system.name: c.sample("per_second") for c in old + peers})
    for c in peers:
        ctx.rows.add(f"shipped, rate to {c.system.name}", "times", ratio(rate, c.sample("per_second")))
    add_cost(ctx, "shipped, CPU of steady ingest", "µs an event", [c.sample("all_us") for c in builds], None,
             {c.system.name: c.sample("all_us") for c in peers})
    add_cost(ctx, "shipped, CPU of the busiest machine", "µs an event", [Sample(c.busiest_us) for c in builds], None,
             {c.system.name: Sample(c.busiest_us) for c in peers})


def report_retail(ctx: Context, layouts: list[Contender], peers: list[Contender]) -> None:
    figures: list[tuple[str, str, Callable[[Contender], Sample], float | None]] = [
        (f"import of {layouts[0].rounds[0].lines:,} events", "events/s", lambda c: c.sample("per_second"), None),
        ("CPU of steady ingest", "µs an event", lambda c: c.sample("all_us"), CPU_TO_POSTGRESQL),
        ("CPU of the busiest machine", "µs an event", lambda c: Sample(c.busiest_us), None)]
    for (name, unit, of, target), ours in itertools.product(figures, layouts):
        ctx.rows.add(f"retail, {name}: {ours.system.name}", unit, of(ours), {c.system.name: of(c) for c in peers})
        for c in peers:
            ctx.rows.add(f"retail, {name}: {ours.system.name} to {c.system.name}", "times", ratio(of(ours), of(c)),
                         at_most=target)
    for c in layouts:  # the load of --quick brings one shard barely to its first fold
        for kind, n in writes_between(*c.writes[-1], are_required=ctx.size.full and not ctx.size.is_trial).items():
            ctx.rows.add(f"retail, {kind} during the import: {c.system.name}", kind, n)


def report_side_by_side(ctx: Context, data: ShippedData, systems: list[OneidCopies]) -> None:
    """The machine's drift between two loads can exceed the builds' difference, so here they load at once."""
    for s in systems:
        s.start()
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda s: s.ingest(data.first), systems))
        loads = list(pool.map(lambda s: s.ingest(data.rest), systems))
    for s in systems:
        s.stop()
    add_cost(ctx, "shipped, servers' CPU of steady ingest, both builds at once", "µs an event",
             [Sample([load.server_us]) for load in loads], None)


def report_writes(ctx: Context, builds: list[Contender]) -> None:
    ours, *old = ([writes_between(*w, are_required=not ctx.size.is_trial) for w in c.writes][-1] for c in builds)
    for kind, n in ours.items():
        ctx.rows.add(f"shipped, {kind} during the import", kind, n, {BASELINE: made[kind] for made in old})


def read_us(ctx: Context, system: OneidCopies, ids: str, seconds: int) -> float:
    """The gateway's CPU for one profile."""
    command = [f"{ctx.programs}/bench_http", "get", system.http_port, system.key, READERS, ids, seconds]
    run = machine.run(list(map(str, command)), [system.cluster.processes["gateway-1"].pid])
    result = json.loads(run.text)
    compare(system.name, result, {"missed": 0})
    return float(run.server_s * 1e6 / result["n"])


def report_loaded(ctx: Context, data: ShippedData, systems: list[OneidCopies]) -> None:
    question, seconds = BY_NAME["three_tags"], ctx.size.get_seconds
    come_to_rest(ctx, systems)
    add_cost(ctx, "shipped, CPU from a restart until rest", "µs an event",
             [Sample([machine.cpu_of(s.node_pids()) * 1e6 / data.truth.messages]) for s in systems], None)
    add_cost(ctx, "shipped, disk at rest", "B an event and replica",
             [Sample([s.state_bytes() / data.truth.messages / s.layout.replicas]) for s in systems], DISK)
    for s in systems:
        s.cluster.wait_gateway(1)
        s.check_answers(data)
        compare(s.name, {"count": s.cluster.count(question.expr)},
                {"count": question.answer(Facts(data.truth, ctx.today))})
    add_cost(ctx, "shipped, CPU of a count of three tags", "µs",
             in_turns(ctx, systems, lambda s: s.count_us(question.expr, seconds)), None)
    add_cost(ctx, "shipped, CPU of the gateway for a read", "µs",
             in_turns(ctx, systems, lambda s: read_us(ctx, s, data.ids, seconds)), None)
    systems[0].limit_heads(SMALL_HEAD_KB)
    add_cost(ctx, f"shipped, CPU of the gateway for a read with head_kb {SMALL_HEAD_KB}", "µs",
             in_turns(ctx, systems, lambda s: read_us(ctx, s, data.ids, seconds)), None)


def retail(ctx: Context, persons: int, memory_mb: int) -> None:
    text = retail_file(ctx.programs, persons)
    layouts = [Contender(OneidRetail(ctx.programs, ctx.scratch(f"oneid-{name}"), memory_mb, text, shards))
               for name, shards in (("chosen", None), ("six", 6))]
    peers = [Contender(p) for p in ctx.peers(PostgreSQLRetail)]
    ctx.say(f"preparing the events of {persons:,} persons for the schema of init")
    data = RetailData(ctx.scratch("retail"), persons, SEED, ctx.today)
    with contextlib.ExitStack() as stack:
        for c in peers + layouts:
            stack.callback(c.system.stop)
        load_all(ctx, data, peers + layouts)
    report_retail(ctx, layouts, peers)
    shutil.rmtree(data.folder)


def example(ctx: Context, persons: int, memory_mb: int, baseline: str | None) -> None:
    systems = [OneidCopies(ctx.programs, ctx.scratch("oneid"), memory_mb)]
    if baseline:
        systems.append(OneidCopies(baseline, ctx.scratch("baseline"), memory_mb))
        systems[1].name = BASELINE
    builds, peers = [Contender(s) for s in systems], [Contender(p) for p in ctx.peers(PostgreSQLCopies, ValkeyCopies)]
    ctx.say(f"preparing the events of {persons:,} persons for the schema of tests/support/cluster.yml")
    data = ShippedData(ctx.scratch("shipped"), persons, SEED, ctx.today)
    with contextlib.ExitStack() as stack:
        for c in peers + builds:
            stack.callback(c.system.stop)
        if baseline:
            report_side_by_side(ctx, data, systems)
        load_all(ctx, data, peers + builds)
        report_ingest(ctx, builds, peers)
        report_loaded(ctx, data, systems)
        report_writes(ctx, builds)
    shutil.rmtree(data.folder)


def shipped(ctx: Context, args: argparse.Namespace) -> None:
    persons = args.members or (300 if ctx.size.is_trial else 200000 if ctx.size.full else FILLING_PERSONS)
    memory_mb = MEMORY_MB if persons >= FILLING_PERSONS else MEMORY_MB // 4
    if "example" in args.parts:
        example(ctx, persons, memory_mb, args.baseline)
    if "retail" in args.parts:
        retail(ctx, persons, memory_mb)
