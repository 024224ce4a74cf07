"""The events of the suite `ingest`, which have no history, into these programs and into those of another build."""
import os

from .context import Context
from .oneid import Oneid
from .rows import ratio
from .suite_ingest import Contender

PAIRS_A_ROUND = 2  # the difference is small beside the noise


def baseline(ctx: Context, programs: str | None) -> None:
    if not programs:
        ctx.rows.skip("events without history, to another build", "it needs --baseline DIR")
        return
    systems = [ctx.oneid(), Oneid(os.path.abspath(programs), ctx.scratch("oneid"), ctx.layout)]
    ours, theirs = both = [Contender(s, s.variants[0]) for s in systems]
    theirs.label = "the baseline"
    for i in range(PAIRS_A_ROUND * ctx.size.rounds):
        for c in both[::-1] if i % 2 else both:
            try:
                c.ingest(ctx)
            finally:
                c.system.stop()
    for title, unit, figure in (("rate", "events/s", lambda r: r.per_second),
                                ("by CPU of the servers", "events a CPU second", lambda r: 1e6 / r.server_us)):
        name, new, old = f"events without history, {title}", ours.sample(figure), theirs.sample(figure)
        ctx.rows.add(f"{name}: {ours.label}", unit, new, {theirs.label: old})
        ctx.rows.add(f"{name}, to the baseline", "times", ratio(new, old))
