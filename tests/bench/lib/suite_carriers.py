"""libzmq beside our own carrier: three clusters of tests/support/cluster.yml, measured in alternating order."""
from contextlib import ExitStack

from .rows import per_round, ratio
from .single import Population, Shipped, Timing, running

TRANSPORTS = ("libzmq", "builtin")
CLUSTERS = {"client-port": {"transport": "libzmq", "router_options": "client_transport: libzmq"},
            "libzmq": {"transport": "libzmq"}, "builtin": {"transport": "builtin"}}
RATE = 1000


def bulk(system, n):
    """Updates of known persons at full speed."""
    system.expected["events"] += n
    result, run = system.load("run", "--mix", "update=1", *system.population.options, "--in-flight", 2048,
                              "--requests", n, "--deadline", 60000)
    latency = result["latency_us"]
    return Timing(latency["p50"] / 1e3, latency["p99"] / 1e3, run.server_s * 1e6 / n, 0, run.others)


def carriers(ctx):
    size = ctx.size
    pairs, seconds = (1, 1) if size.is_trial else (9, 5) if size.full else (3, 2)
    loads = {"single": (f"{RATE:,} events/s one by one", lambda s: s.events(RATE, seconds)),
             "bulk": ("events in bulk", lambda s: bulk(s, size.load_requests // 5)),
             "read": ("profile, 1 in flight", lambda s: s.reads(1))}
    timings = {(load, transport): [] for load in loads for transport in CLUSTERS}
    population = Population(ctx.programs, ctx.folder, size.persons // 3)
    with ExitStack() as stack:
        systems = [(t, stack.enter_context(running(Shipped(ctx.programs, ctx.scratch(t), **options), population)))
                   for t, options in CLUSTERS.items()]
        ctx.quiet()
        for load, (_, measure) in loads.items():
            for pair in range(pairs):
                for transport, system in systems[::-1] if pair % 2 else systems:
                    timings[load, transport].append(measure(system))
    for load, (title, _) in loads.items():
        for field, name, unit in (("server_us", "CPU of the servers", "µs a request"), ("p50_ms", "p50", "ms"),
                                  ("p99_ms", "p99", "ms")):
            ours, theirs = (per_round(lambda t: getattr(t, field), timings[load, t]) for t in TRANSPORTS)
            ctx.rows.add(f"{title}, {name}: libzmq", unit, ours, {"builtin": theirs})
            ctx.rows.add(f"{title}, {name}: libzmq to builtin", "times", ratio(ours, theirs))
            port = per_round(lambda t: getattr(t, field), timings[load, "client-port"])
            ctx.rows.add(f"{title}, {name}: client port on libzmq", unit, port, {"builtin": ours})
            ctx.rows.add(f"{title}, {name}: client port on libzmq to builtin", "times", ratio(port, ours))
