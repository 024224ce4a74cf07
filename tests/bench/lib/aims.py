"""The rows with a target, which compare these programs with a peer or with those of --baseline."""
import time
from collections.abc import Callable, Sequence
from typing import TypeVar

from . import machine
from .context import Context
from .oneid import Oneid
from .rows import Sample, ratio

BASELINE = "the baseline"
REST_S = 15  # a shard packs its files after ten quiet seconds
BUSY_CORES = 0.25  # a fold reads all its files before it writes
T = TypeVar("T")


def come_to_rest(ctx: Context, systems: Sequence[Oneid]) -> None:
    """Waits until the nodes have been idle for REST_S, and their files unchanged.

    It restarts them first, because a shard packs only what a checkpoint has written.
    """
    for s in systems:
        s.stop_nodes(cleanly=True)
        s.start_nodes()
    pids, changed = [pid for s in systems for pid in s.node_pids()], time.monotonic()

    def is_at_rest() -> bool:
        nonlocal changed
        sizes, cpu = [s.state_bytes() for s in systems], machine.cpu_of(pids)
        time.sleep(1)
        if [s.state_bytes() for s in systems] != sizes or machine.cpu_of(pids) - cpu > BUSY_CORES:
            changed = time.monotonic()
        return time.monotonic() - changed >= REST_S

    if not ctx.size.is_trial:
        machine.wait_for(is_at_rest, "the nodes' files are at rest", 1800)


def in_turns(ctx: Context, systems: Sequence[T], measure: Callable[[T], float]) -> list[Sample]:
    """A sample for each system, taken in alternating order."""
    values: dict[T, list[float]] = {system: [] for system in systems}
    for i in range(1 if ctx.size.is_trial else 2 * ctx.size.rounds):
        for system in systems[::-1] if i % 2 else systems:
            values[system].append(measure(system))
    return [Sample(v) for v in values.values()]


def add_cost(ctx: Context, name: str, unit: str, samples: list[Sample], at_most: float | None,
             peers: dict[str, Sample] | None = None) -> None:
    """`samples` has that of these programs, and then that of the baseline if there is one."""
    ours, *old = samples
    ctx.rows.add(name, unit, ours, dict(zip([BASELINE], old)) | (peers or {}))
    if old:
        ctx.rows.add(f"{name}, to {BASELINE}", "times", ratio(ours, old[0]), at_most=at_most)
    elif at_most:
        ctx.rows.skip(f"{name}, to {BASELINE}", "it needs --baseline DIR")
