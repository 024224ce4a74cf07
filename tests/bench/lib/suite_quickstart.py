"""The quickstart's import, with its two rebalances, beside a plain import into three replicas."""
import os
import re
import subprocess
import time
from pathlib import Path

from . import brand, machine
from .context import Context
from .oneid import Layout
from .single import CLUSTER_FILE

SHIPPED = Layout(3, 6, 3, keys=True)


def demo(*options: object) -> str:
    return subprocess.check_output([brand.ROOT / "tools/demo", *map(str, options)], encoding="utf-8")


def load(ctx: Context, events: Path, n: int, is_copied: bool) -> tuple[float, float]:
    """CPU in µs an event, and seconds. The CPU includes a clean stop, so that no checkpoint is left owing."""
    text = re.sub(r"(?m)^( *)# (earn: |consents: )", r"\1\2", Path(CLUSTER_FILE).read_text(encoding="utf-8"))
    with brand.serving(ctx.programs, ctx.scratch("oneid"), SHIPPED, text) as system:
        ctx.quiet()
        before = machine.cpu_of(system.pids()) + sum(os.times()[2:4])
        if is_copied:  # the quickstart generates its events meanwhile
            system.timed("rebalance", "--replicas", "1", "--yes", "--wait")
        began = time.monotonic()
        system.take(str(events))
        if is_copied:
            system.timed("rebalance", "--replicas", "3", "--rate", "unlimited", "--yes", "--wait")
        seconds = time.monotonic() - began
        system.wait_merged()
        brand.expect("events", system.stats()["events"], n)
        brand.expect("replicas", {len(s["nodes"]) for s in system.cluster.json("shard", "list")["shards"]}, {3})
        system.cluster.terminate(*system.cluster.processes)
        return (sum(os.times()[2:4]) - before) * 1e6 / n, seconds


def quickstart(ctx: Context) -> None:
    persons = 300 if ctx.size.is_trial else 100000 if ctx.size.full else 30000
    events, lines = Path(ctx.scratch("demo.jsonl")), demo("--persons", persons, "--events", 5 * persons)
    lines = re.sub(r'(?m)^.*"receipt":.*\n', "", lines)  # this schema has no walk-ins
    events.write_text(lines, encoding="utf-8")
    n = lines.count("\n")
    title = f"the quickstart's import of {n:,} events"
    ours, theirs, other = load(ctx, events, n, True), load(ctx, events, n, False), "three replicas throughout"
    for (name, unit), new, old in zip((("CPU", "µs an event"), ("time", "s")), ours, theirs):
        ctx.rows.add(f"{title}, {name}", unit, new, {other: old})
        ctx.rows.add(f"{title}, {name}, to {other}", "times", new / old)
