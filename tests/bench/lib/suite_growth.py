"""The part `quarters` of the suite `growth`: how ingest changes as the state grows, beside PostgreSQL."""
import time

from .growth import Growing, GrowingPostgreSQL, Stream
from .rows import Sample
from .truth import day_of

COLUMNS = (("per_second", "ingest", "events/s"), ("p99_ms", "p99", "ms"), ("cpu_us", "CPU", "µs an event"),
           ("written_b", "written", "B an event"), ("read_b", "read from the disk", "B an event"),
           ("disk_b", "disk at its end", "B an event"), ("most_disk_b", "most disk", "B an event"),
           ("most_memory_gib", "most anonymous memory", "GiB"))


def report_slice(ctx, title, system, figures):
    for field, column, unit in COLUMNS:
        value = getattr(figures, field)
        if value is not None:
            ctx.rows.add(f"{title}, {column}: {system.name}", unit,
                         Sample([value], [figures.others] if field == "per_second" else ()))


def is_last_day(stream):
    """Windows end today, so the expected counts hold only on the stream's last day."""
    return day_of(int(time.time() * 1000)) == stream.today


def verify(ctx, system, stream, *options):
    system.verify_totals()
    if is_last_day(stream):
        system.verify(*options)
    ctx.say(f"{system.name}: {'totals, counts and profiles' if is_last_day(stream) else 'the totals'} are right")


def quarters_of_oneid(ctx, stream):
    """Returns the last quarter."""
    system, taken = Growing(ctx.programs, ctx.scratch("oneid"), ctx.layout.shards), []
    try:
        system.fresh_folder()
        stream.generate(system.folder)
        system.start()
        ctx.quiet()
        for i, (first, end) in enumerate(stream.slices(4), 1):
            taken.append(system.take(stream, first, end))
            report_slice(ctx, f"{stream}, quarter {i}", system, taken[-1])
        _, second, _, last = taken
        ctx.rows.add(f"{stream}, ingest: quarter 4 to 2", "times", last.per_second / second.per_second)
        ctx.rows.add(f"{stream}, p99: quarter 4 to 2", "times", last.p99_ms / second.p99_ms)
        verify(ctx, system, stream, "--all")
    finally:
        system.stop()
    return last


def quarters_of_peer(ctx, peer, stream):
    """Returns the last quarter."""
    try:
        for i, last in enumerate(peer.slices(stream, 4), 1):
            report_slice(ctx, f"{stream}, quarter {i}", peer, last)
        ctx.say(f"{peer.name}: the totals are right")
    finally:
        peer.stop()
    return last


def stream_of(ctx, args, members, events_a_member):
    """`members` is the size of a full run; --members and --events override it."""
    members = args.members or (1000 if ctx.size.is_trial else members if ctx.size.full else members // 20)
    return Stream(ctx.programs, members, args.events or members * events_a_member, ctx.today)


def quarters(ctx, args):
    stream = stream_of(ctx, args, 1000000, 20)
    ours = quarters_of_oneid(ctx, stream) if "quarters" in args.parts else None
    for peer in ctx.peers(GrowingPostgreSQL):
        theirs = quarters_of_peer(ctx, peer, stream)
        if ours:
            ctx.rows.add(f"{stream}, quarter 4, ingest: oneid to {peer.name}", "times",
                         ours.per_second / theirs.per_second)
