"""A member's account: rated orders beside others, many kinds of coupon beside few, and many coupons."""
from __future__ import annotations

import argparse
import contextlib
import datetime
import http.client
import json
import os
import random
import statistics
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from . import machine
from .aims import come_to_rest, in_turns
from .context import Context
from .oneid import Oneid
from .rows import Sample, per_round, ratio
from .system import Ingest
from .truth import Mismatch

KEY, GOLD, SHOPS, FEW_KINDS = "bench", 5000, 300, 5
ORDERS_A_MEMBER, COUPONS_A_MEMBER, ROUNDS = 10, 10, 5
SCHEMA = """identities: [{name: member, limit: 1}]
traits:
  - {name: points, type: counter, min: 0, expires: {months: 12, at: month_end}, ledger: true}
  - {name: year_spend, type: counter, expires: {months: 12, at: month_end}, ledger: true}
levels: {by: year_spend, steps: {silver: 1000, gold: 5000}, keep: rolling}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, shop: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: year_spend, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, of: amount, rate: 1, level: [gold], from: 2020-01-01}
"""


@dataclass(frozen=True)
class Sizes:
    buyers: int  # of one round of orders
    kinds: int
    coupons: int
    scans: int  # of one round


class Brand(Oneid):
    """A cluster with a gateway."""

    def __init__(self, ctx: Context, name: str, is_rated: bool = False) -> None:
        super().__init__(ctx.programs, ctx.scratch(f"oneid-{name}"), ctx.layout)
        self.is_rated = is_rated

    def schema(self) -> str:
        return SCHEMA + f"    rated: {{from: {2020 if self.is_rated else 2100}-01-01}}\n"

    def configure(self, **options: Any) -> None:
        super().configure(gateways=1, sources={"bench": (KEY, "write, read, redeem, automate")}, **options)

    def connected(self) -> contextlib.closing[http.client.HTTPConnection]:
        return contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.cluster.gateway_ports[0], timeout=60))

    def define_kinds(self, n: int) -> None:
        with self.connected() as c:
            for i in range(n):
                call(c, "PUT", f"/v1/coupon-kinds/k{i}",
                     {"title": f"20 off, number {i}", "off": 20, "min_spend": 100, "valid": {"days": 30}})

    def report_points(self, expected: int) -> float:
        """Checks the points that were given. Returns the CPU seconds of the servers and oneidctl."""
        run = machine.run([f"{self.programs}/oneidctl", "points-report", "true", "-c", self.cluster.file, "--counter",
                           "points", "--by", "month", "--json", "--deadline", "60000"], self.pids())
        report = json.loads(run.text)
        given = sum(row[report["columns"].index("given")] for row in report["rows"])
        if given != expected:
            raise Mismatch(f"{self.folder}: the report has {given} points, and the orders earn {expected}")
        return float(run.all_s)

    def check_count(self, expr: str, members: int) -> None:
        if self.cluster.count(expr) != members:
            raise Mismatch(f"{self.folder}: {members} members should have {expr}")

    def node_memory(self) -> int:
        return int(machine.anonymous_of(self.node_pids()))


def call(connection: http.client.HTTPConnection, method: str, path: str, body: object = None) -> Any:
    connection.request(method, path, json.dumps(body).encode() if body else None, {"Authorization": f"Bearer {KEY}"})
    answer = connection.getresponse()
    if answer.status >= 300:
        raise Mismatch(f"{method} {path}: {answer.status} {answer.read()!r}")
    return json.load(answer)


@contextlib.contextmanager
def running(*brands: Brand) -> Iterator[tuple[Brand, ...]]:
    with contextlib.ExitStack() as stack:
        for brand in brands:
            stack.callback(brand.stop)
            brand.start()
        yield brands


def load(ctx: Context, brands: Iterable[Brand], lines: Iterable[str]) -> list[Ingest]:
    """All clusters take the lines at once, so the machine's drift cancels out."""
    path = ctx.scratch("account.jsonl")
    with open(path, "w", encoding="ascii") as file:
        file.writelines(line + "\n" for line in lines)
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda brand: brand.ingest(path), brands))


# --- orders ---

def points_of(amounts: Iterable[int]) -> int:
    """An order earns twice if those before it have made the member gold."""
    spent = points = 0
    for amount in amounts:
        points += amount * (2 if spent >= GOLD else 1)
        spent += amount
    return points


def amounts_of(members: range) -> dict[int, list[int]]:
    rng = random.Random(members.start)
    return {member: [rng.randint(1, 2000) for _ in range(ORDERS_A_MEMBER)] for member in members}


def order_lines(amounts: dict[int, list[int]], is_newest_first: bool) -> Iterator[str]:
    """A member orders every 30 days, so no points are old enough to expire."""
    for k in sorted(range(ORDERS_A_MEMBER), reverse=is_newest_first):
        day = str(datetime.date.today() - datetime.timedelta(days=30 * (ORDERS_A_MEMBER - k)))
        for member, own in amounts.items():
            order = {"name": "order", "order_no": f"SO{member}-{k}", "amount": own[k], "shop": f"s{member % SHOPS}"}
            yield json.dumps({"ids": {"member": f"m{member}"}, "ts": day, "event": order})


def measure_orders(ctx: Context, sizes: Sizes, is_newest_first: bool) -> None:
    rounds, by_time, by_arrival = [], 0, 0
    with running(Brand(ctx, "rated", is_rated=True), Brand(ctx, "unrated")) as (rated, unrated):
        for i in range(ROUNDS):
            amounts = amounts_of(range(i * sizes.buyers, (i + 1) * sizes.buyers))
            by_time += sum(map(points_of, amounts.values()))
            by_arrival += sum(points_of(own[::-1] if is_newest_first else own) for own in amounts.values())
            rounds.append(load(ctx, (rated, unrated), order_lines(amounts, is_newest_first)))
        rated.report_points(by_time)
        unrated.report_points(by_arrival)
    ours, plain = (Sample(r[i].server_us for r in rounds) for i in (0, 1))
    name = f"CPU of a rated order, {'newest first' if is_newest_first else 'in time order'}"
    ctx.rows.add(name, "µs", ours, {"without rated": plain})
    ctx.rows.add(f"{name}, to one without rated", "times", ratio(ours, plain), at_most=3 if is_newest_first else 1.05)


# --- kinds ---

def coupon_lines(numbers: range, members: int, kinds: int) -> Iterator[str]:
    """As in campaigns, each member gets one coupon before any gets the next."""
    for i in numbers:
        kind = (i // members + i % members) % kinds
        yield f'{{"message_id":"c{i}","ids":{{"member":"m{i % members}"}},"coupon":"k{kind}"}}'


def measure_kinds(ctx: Context, sizes: Sizes) -> None:
    members = 2 * sizes.buyers
    amounts = amounts_of(range(members))
    points = sum(map(points_of, amounts.values()))
    with running(Brand(ctx, "many"), Brand(ctx, "few")) as brands:
        load(ctx, brands, order_lines(amounts, is_newest_first=False))
        for brand, kinds in zip(brands, (sizes.kinds, FEW_KINDS)):
            brand.define_kinds(kinds)
            load(ctx, [brand], coupon_lines(range(members * COUPONS_A_MEMBER), members, kinds))
            brand.stop_nodes(cleanly=True)
            brand.start_nodes()
            brand.check_count(f"count(coupon.unused) = {COUPONS_A_MEMBER}", members)
        ctx.quiet()
        reports = in_turns(ctx, brands, lambda brand: brand.report_points(points) * 1e6 / members)
        memories = [Sample([brand.node_memory() / 2**20]) for brand in brands]
    for what, unit, (many, few) in (("CPU of the report of points", "µs a member", reports),
                                    ("memory of the nodes", "MiB", memories)):
        name = f"{what} with {sizes.kinds:,} kinds"
        ctx.rows.add(name, unit, many, {f"with {FEW_KINDS}": few})
        ctx.rows.add(f"{name}, to {FEW_KINDS}", "times", ratio(many, few), at_most=1.1)


# --- coupons ---

def numbers_of(brand: Brand, members: Iterable[int]) -> list[str]:
    """One coupon of each member."""
    with brand.connected() as c:
        profiles = (call(c, "POST", "/v1/profiles", {"key": f"member:m{i}", "fields": "coupons"}) for i in members)
        return [profile["coupons"][0]["number"] for profile in profiles]


def scan_and_use(brand: Brand, numbers: list[str]) -> tuple[list[float], list[float]]:
    """Returns the milliseconds of each scan, and of each use."""
    scans, uses = [], []
    with brand.connected() as c:
        for number in numbers:
            began = time.perf_counter()
            coupon = call(c, "GET", f"/v1/coupons/{number}")["coupon"]
            scanned = time.perf_counter()
            use = call(c, "POST", f"/v1/coupons/{number}/use", {"request_id": f"u{number}", "shop": "s1"})
            uses.append((time.perf_counter() - scanned) * 1e3)
            scans.append((scanned - began) * 1e3)
            if (coupon["number"], coupon["state"], use["duplicate"]) != (number, "unused", False):
                raise Mismatch(f"coupon {number}: the scan gives {coupon}, and the use {use}")
    return scans, uses


def measure_coupons(ctx: Context, sizes: Sizes) -> None:
    members = max(ROUNDS * 2, sizes.coupons // COUPONS_A_MEMBER)
    n, sampled = members * COUPONS_A_MEMBER, min(members, ROUNDS * sizes.scans)
    with running(Brand(ctx, "coupons"), Brand(ctx, "members")) as (full, bare):
        joins = ({"message_id": f"j{i}", "ids": {"member": f"m{i}"}, "counters": {"points": 1}} for i in range(members))
        load(ctx, (full, bare), map(json.dumps, joins))
        for brand in (full, bare):
            brand.define_kinds(FEW_KINDS)
        issues = [load(ctx, [full], coupon_lines(range(n * i // ROUNDS, n * (i + 1) // ROUNDS), members, FEW_KINDS))[0]
                  for i in range(ROUNDS)]
        numbers = numbers_of(full, random.Random(1).sample(range(members), sampled))
        come_to_rest(ctx, (full, bare))
        disk = full.state_bytes() - bare.state_bytes()
        rounds = [scan_and_use(full, numbers[i::ROUNDS]) for i in range(ROUNDS)]
        memory = full.node_memory() - bare.node_memory()
        mapped = sum(machine.status_bytes(pid, "RssFile") * sign
                     for brand, sign in ((full, 1), (bare, -1)) for pid in brand.node_pids())
        full.check_count(f"count(coupon, 2d) = {COUPONS_A_MEMBER}", members)
        full.check_count("count(coupon.use, 2d) = 1", sampled)
    ctx.rows.add(f"issuing {n:,} coupons", "coupons/s", per_round(lambda r: r.per_second, issues), at_least=10_000)
    ctx.rows.add("  CPU of the servers", "µs a coupon", per_round(lambda r: r.server_us, issues))
    for i, what in enumerate(("scan", "use")):
        for percent, target in ((50, None), (99, 20)):
            times = Sample(statistics.quantiles(r[i], n=100, method="inclusive")[percent - 1] for r in rounds)
            ctx.rows.add(f"a {what} among {n:,} coupons, p{percent}", "ms", times, at_most=target)
    ctx.rows.add("a coupon on disk", "B", disk / n, at_most=200)
    ctx.rows.add("a coupon in the nodes' memory", "B", memory / n, at_most=8)
    ctx.rows.add("  and in their mapped files", "B", mapped / n)


def account(ctx: Context, args: argparse.Namespace) -> None:
    if args.tiny:
        sizes = Sizes(buyers=30, kinds=50, coupons=args.coupons or 1000, scans=10)
    else:
        sizes = Sizes(buyers=4000, kinds=5000, coupons=args.coupons or 500_000, scans=500)
    for is_newest_first in (False, True):
        measure_orders(ctx, sizes, is_newest_first)
    measure_kinds(ctx, sizes)
    measure_coupons(ctx, sizes)
    os.remove(ctx.scratch("account.jsonl"))
