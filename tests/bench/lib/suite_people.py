"""Changes of single people, one at a time, each durable: an unlink or an erase with its preview."""
import json

from . import machine
from .suite_shared import Importer

VERBS = {"add": "an event that adds points", "spend": "a spend", "unlink": "an unlink", "erase": "an erase"}


def people(ctx):
    system, n = ctx.oneid(), ctx.size.load_requests // 10
    changed, importer = max(1, n // 50), Importer(ctx, system, n)
    try:
        system.start()
        importer.run("a", lambda i: f'"tmall":"P{i}","phone":"139{i:08}"')
        importer.run("b", lambda i: f'"douyin":"P{i}","order":"P{i}","phone":"139{i:08}"')
        ctx.quiet()
        for verb, name in VERBS.items():
            result = json.loads(machine.run([system.client, "change", system.router, verb, str(changed)]).text)
            ctx.rows.add(f"{name}, 1 in flight: p50", "ms", result["p50_us"] / 1e3, {"p99": result["p99_us"] / 1e3})
        left = [system.cluster.count(expr) for expr in ("has(tmall) and points = 2", "not has(tmall) and points = 1", "true")]
        if left != [n - changed, changed, n]:
            raise RuntimeError(f"wrong counts after {changed} unlinks and erases among {n} people: {left}")
    finally:
        system.stop()
