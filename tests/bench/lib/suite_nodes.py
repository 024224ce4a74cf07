"""The costs of an event and of a count as the cluster grows. All its processes run on this machine."""
import re
import shutil
import subprocess
from collections.abc import Callable
from functools import partial

from . import brand, machine
from .context import Context
from .oneid import Layout

SHAPES = ((3, 6), (9, 18), (20, 64))  # nodes, shards
TARGET = 1.5
VIEWS_A_MEMBER = 6
KNOWN = "a known event"
LIMITS = "limits: {checkpoint_seconds: 3600}"  # a slower run is not to meet more checkpoints
METRICS = {"messages from the router": "oneid_router_batches_total", "entries applied": "oneid_shard_entries_total",
           "syncs": "oneid_node_log_write_seconds_count"}


def packets(ports: list[int]) -> int:
    """TCP segments with data, to and from these ports. Nodes do not count their messages to each other."""
    text = subprocess.check_output(["ss", "-tinH", " or ".join(f"sport = :{p}" for p in ports)], text=True)
    return sum(map(int, re.findall(r"data_segs_(?:in|out):(\d+)", text)))


def counters(system: brand.Brand) -> dict[str, int]:
    metrics = system.metrics()
    found = {name: metrics[metric] for name, metric in METRICS.items()}
    return found | ({"packets of the nodes": packets(system.cluster.node_ports)} if shutil.which("ss") else {})


def report(ctx: Context, system: brand.Brand, title: str, n: int, work: Callable[[], machine.Run]) -> float:
    """Returns the CPU of one of the n requests."""
    before = counters(system)
    cpu_us: float = work().all_s * 1e6 / n
    ctx.rows.add(f"{title}, CPU", "µs", cpu_us)
    for name, value in counters(system).items():
        ctx.rows.add(f"{title}, {name}", "each", (value - before[name]) / n)
    return cpu_us


def count(system: brand.Brand, n: int) -> machine.Run:
    run: machine.Run = system.load("count", "--expr", brand.THREE_TAGS, "--requests", n, "--in-flight", 1)[1]
    return run


def measure(ctx: Context, system: brand.Brand, title: str, members: int) -> float:
    """Returns the CPU of a known event."""
    views, counts = members * VIEWS_A_MEMBER, 10 if ctx.size.is_trial else 200
    path = system.write(brand.member(n, ctx.today) for n in range(members))
    report(ctx, system, f"{title}, a new member", members, partial(system.take, path))
    system.wait_merged()
    visitors = list(brand.scattered(members)) * VIEWS_A_MEMBER
    path = system.write(brand.view(n, visitor, ctx.today) for n, visitor in enumerate(visitors))
    known = report(ctx, system, f"{title}, {KNOWN}", views, partial(system.take, path))
    brand.expect("members with all views", system.cluster.count(f"count(view, 7d) = {VIEWS_A_MEMBER}"), members)
    brand.expect("three tags", system.cluster.count(brand.THREE_TAGS), len(range(0, members, 30)))
    report(ctx, system, f"{title}, a count", counts, partial(count, system, counts))
    idle = machine.run(["sleep", "2"], system.pids())
    ctx.rows.add(f"{title}, idle", "% of a core", 100 * idle.server_s / idle.wall_s)
    return known


def nodes(ctx: Context, members: int | None) -> None:
    members = members or (300 if ctx.size.is_trial else 30000)
    known = {}
    for n, shards in ((3, 3), (4, 8)) if ctx.size.is_trial else SHAPES:
        title = f"{n} nodes × {shards} shards"
        ctx.quiet()
        with brand.serving(ctx.programs, ctx.scratch("oneid"), Layout(n, shards, 3, True, LIMITS)) as system:
            known[title] = measure(ctx, system, title, members)
    first, *_, last = known
    ctx.rows.add(f"{KNOWN}, CPU: {last} to {first}", "times", known[last] / known[first], at_most=TARGET)
