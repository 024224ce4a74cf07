"""Blocking look-ups from many threads: through one client, and with a client each."""
import json
from dataclasses import dataclass
from operator import attrgetter

from . import machine
from .rows import per_round, ratio
from .suite_shared import Importer

THREADS = 16
COLUMNS = (("per_second", "rate", "look-ups/s", True),
           ("client_us", "CPU of the client", "µs a look-up", False),
           ("server_us", "CPU of the servers", "µs a look-up", False),
           ("descriptors", "descriptors", "descriptors", True))


@dataclass
class LookUps:
    per_second: float
    client_us: float
    server_us: float
    descriptors: int
    others: float


def look_up(system, clients, people, seconds):
    command = [f"{system.programs}/bench_threads", system.router, *map(str, (THREADS, clients, people, seconds))]
    run = machine.run(command, system.pids())
    result = json.loads(run.text)
    return LookUps(result["ops_s"], run.client_s * 1e6 / result["n"], run.server_s * 1e6 / result["n"], result["descriptors"], run.others)


def report(rows, shared, apart):
    for field, column, unit, has_ratio in COLUMNS:
        one, each = (per_round(attrgetter(field), runs) for runs in (shared, apart))
        rows.add(f"{THREADS} threads through one client: {column}", unit, one, {"a client each": each})
        if has_ratio:
            rows.add(f"  {column}, one client to a client each", "times", ratio(one, each))


def threads(ctx):
    system, people = ctx.oneid(), ctx.size.load_requests // 100
    runs = {1: [], THREADS: []}  # by the number of clients
    try:
        system.start()
        Importer(ctx, system, people).run("k", lambda i: f'"customer":"K{i}"')
        ctx.quiet()
        for i in range(ctx.size.rounds):
            for clients in sorted(runs, reverse=i % 2 == 1):
                runs[clients].append(look_up(system, clients, people, ctx.size.get_seconds))
    finally:
        system.stop()
    report(ctx.rows, runs[1], runs[THREADS])
