"""The report of points, and a count by kept levels beside one by plain levels."""
from __future__ import annotations

import argparse
import collections
import contextlib
import datetime
import json
import os
import random
import subprocess
import time
from collections.abc import Iterator

from . import machine
from .context import Context
from .oneid import Oneid
from .truth import Mismatch

ORDERS_A_MEMBER, SHOPS, GOLD = 3, 300, 5000
PLAIN = """identities:
  - {name: member, limit: 1}
traits:
  - {name: points, type: counter, min: 0, expires: {months: 12, at: month_end}, ledger: true}
  - {name: year_spend, type: counter, expires: {months: 12, at: month_end}}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: year_spend, of: amount, rate: 1, from: 2020-01-01}
levels:
  by: year_spend
  steps: {silver: 1000, gold: 5000}
"""


class PlainLevels(Oneid):
    def schema(self) -> str:
        return PLAIN


class KeptLevels(Oneid):
    def schema(self) -> str:
        return PLAIN + "  keep: rolling\n"


def write_orders(path: str, members: int) -> tuple[dict[tuple[str, str], int], int]:
    """Returns the points by month and shop, and the gold members. No order is old enough to expire."""
    rng, gold = random.Random(1), 0
    days = [str(datetime.date.today() - datetime.timedelta(days=ago)) for ago in range(2, 300)]
    given: dict[tuple[str, str], int] = collections.defaultdict(int)
    with open(path, "w", encoding="ascii") as file:
        for member in range(members):
            amounts = [rng.randint(1, 2500) for _ in range(ORDERS_A_MEMBER)]
            gold += sum(amounts) >= GOLD
            for k, amount in enumerate(amounts):
                day, shop = rng.choice(days), f"s{rng.randrange(SHOPS)}"
                given[day[:7], shop] += amount
                order = {"name": "order", "order_no": f"SO{member}-{k}", "amount": amount, "shop": shop}
                file.write(json.dumps({"ids": {"member": f"m{member}"}, "ts": day, "event": order}) + "\n")
    return given, gold


@contextlib.contextmanager
def loaded(ctx: Context, system: Oneid, path: str) -> Iterator[Oneid]:
    try:
        system.start()
        system.ingest(path, "--backfill")  # so that each order counts in its own month
        system.settle()
        ctx.quiet()
        yield system
    finally:
        system.stop()


def measure_report(ctx: Context, system: Oneid, members: int, given: dict[tuple[str, str], int]) -> None:
    words = [f"{ctx.programs}/oneidctl", "points-report", "true", "-c", system.cluster.file, "--counter", "points",
             "--by", "month,order.shop", "--json", "--deadline", "60000"]
    peak, began, servers = 0, time.monotonic(), machine.cpu_of(system.pids())
    client = sum(os.times()[2:4])
    with open(f"{system.folder}/report.json", "w+", encoding="utf-8") as out:
        with subprocess.Popen(words, stdout=out) as process:
            while process.poll() is None:
                with open(f"/proc/{process.pid}/status", encoding="utf-8") as status:
                    peak = next((int(line.split()[1]) for line in status if line.startswith("VmHWM")), peak)
                time.sleep(0.01)
        seconds = time.monotonic() - began
        out.seek(0)
        if process.returncode or {(row[0], row[1]): row[3] for row in json.load(out)["rows"]} != given:
            raise Mismatch("the report of points differs from the orders")
    ctx.rows.add(f"report of points by month and shop, {members:,} members", "s", seconds, at_most=60)
    ctx.rows.add("  peak memory of oneidctl", "MiB", peak / 1024)
    ctx.rows.add("  CPU of oneidctl", "µs a member", (sum(os.times()[2:4]) - client) / members * 1e6)
    ctx.rows.add("  CPU of the servers", "µs a member", (machine.cpu_of(system.pids()) - servers) / members * 1e6)


def count_gold(system: Oneid, gold: int, seconds: int) -> float:
    if system.cluster.count("level = gold") != gold:
        raise Mismatch(f"{gold} members should be gold")
    return float(system.count_us("level = gold", seconds))


def points(ctx: Context, args: argparse.Namespace) -> None:
    members = args.members or (2000 if args.tiny else 200_000 if args.quick else 1_000_000)
    path, seconds = ctx.scratch("points.jsonl"), 1 if args.tiny else 10
    given, gold = write_orders(path, members)
    with loaded(ctx, KeptLevels(ctx.programs, ctx.scratch("oneid"), ctx.layout), path) as system:
        measure_report(ctx, system, members, given)
        kept = count_gold(system, gold, seconds)
    programs = os.path.abspath(args.baseline) if args.baseline else ctx.programs
    with loaded(ctx, PlainLevels(programs, ctx.scratch("oneid"), ctx.layout), path) as system:
        plain = count_gold(system, gold, seconds)
    os.remove(path)
    ctx.rows.add("CPU of a count by a kept level", "µs", kept, {"plain, baseline" if args.baseline else "plain": plain})
