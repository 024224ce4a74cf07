"""Orders with a key, a history and lines: beside plain orders and PostgreSQL, and a page of history beside a profile.

A round loads each system in turn, from the members alone. Every buyer's totals are compared after the last one.
"""
import functools
import json
import os
import random
from collections.abc import Callable
from dataclasses import dataclass, field

from . import machine, orders
from .aims import come_to_rest
from .context import Context
from .order_stores import OneidOrders, PostgreSQLOrders
from .rows import Sample, per_round, ratio
from .system import Gets, Ingest
from .truth import Mismatch

MEMBERS, LEAST_ORDERS = 100000, 500000  # their rows fill the memtables several times
REGULAR_ORDERS = 25  # more than a page


@dataclass
class Contender:
    label: str
    system: OneidOrders | PostgreSQLOrders
    paths: list[str]
    expected: orders.Totals
    rounds: list[Ingest] = field(default_factory=list)
    bytes_a_message: float = 0

    def load(self, ctx: Context, members: str, is_last: bool) -> None:
        try:
            self.system.open(members)
            os.sync()
            ctx.quiet()
            result = self.system.take(self.paths)
            self.rounds.append(result)
            ctx.say(f"{self.label}: {result.per_second:,.0f} messages/s, {result.all_us:.1f} µs of CPU each")
            if is_last:
                self.check(ctx, members)
        finally:
            self.system.stop()

    def bytes_at_rest(self, ctx: Context) -> int:
        if isinstance(self.system, OneidOrders):
            come_to_rest(ctx, [self.system])
        return int(self.system.stored_bytes())

    def check(self, ctx: Context, members: str) -> None:
        found, stored = self.system.totals(), self.bytes_at_rest(ctx)
        wrong = sum(found.get(m) != self.expected.get(m) for m in found | self.expected)
        if wrong:
            raise Mismatch(f"{self.label}: {wrong} of {len(self.expected)} buyers have wrong totals")
        self.system.stop()
        self.system.open(members)
        self.bytes_a_message = (stored - self.bytes_at_rest(ctx)) / self.rounds[-1].lines

    def sample(self, figure: Callable[[Ingest], float]) -> Sample:
        sample: Sample = per_round(figure, self.rounds)
        return sample

    @property
    def rate(self) -> Sample:
        return self.sample(lambda r: r.per_second)


def oneid_of(ctx: Context, with_records: bool = True) -> OneidOrders:
    return OneidOrders(ctx.programs, ctx.scratch("oneid"), ctx.layout, with_records)


def contenders_for(ctx: Context, name: str, stream: list[orders.Order], peers: list[PostgreSQLOrders],
                   connections: list[int]) -> list[Contender]:
    """oneid comes first."""
    @functools.cache
    def files(n: int) -> list[str]:
        return [orders.write(ctx.scratch(f"{name}-{n}-{i}.jsonl"), (o.version() for o in stream if o.person % n == i))
                for i in range(n)]

    expected, ours = orders.totals(stream, with_lines=True), oneid_of(ctx)
    return [Contender(f"{name}: {ours.name}", ours, files(1), expected),
            *(Contender(f"{name}: {p.name}, {n} connection{'s' * (n > 1)}", p, files(n), expected)
              for p in peers for n in connections)]


def report(ctx: Context, ours: Contender, others: list[Contender]) -> None:
    figures: list[tuple[str, str, Callable[[Ingest], float]]] = [
        ("ingest", "messages/s", lambda r: r.per_second),
        ("CPU of the servers", "µs a message", lambda r: r.server_us),
        ("CPU of servers and client", "µs a message", lambda r: r.all_us)]
    for title, unit, figure in figures:
        ctx.rows.add(f"{title}, {ours.label}", unit, ours.sample(figure), {c.label: c.sample(figure) for c in others})
    ctx.rows.add(f"disk without the log, {ours.label}", "B a message", ours.bytes_a_message,
                 {c.label: c.bytes_a_message for c in others})
    name = ours.label.partition(":")[0]
    for c in others:
        ctx.rows.add(f"ingest, {name} to {c.label.removeprefix(name + ': ')}", "times", ratio(ours.rate, c.rate))


def upserts(ctx: Context) -> None:
    n = ctx.size.load_requests if ctx.size.is_trial else max(ctx.size.load_requests, LEAST_ORDERS)
    persons, rng = range(min(MEMBERS, n // 5)), random.Random(1)
    ctx.say(f"preparing {n:,} orders of {len(persons):,} members")
    members = orders.write(ctx.scratch("members.jsonl"), orders.members(persons))
    buyers, peers = rng.choices(persons, k=n), ctx.peers(PostgreSQLOrders)
    stream, system = orders.stream(buyers, ctx.today), oneid_of(ctx, with_records=False)
    plain = Contender(f"plain orders: {system.name}", system,
                      [orders.write(ctx.scratch("plain.jsonl"), (o.plain() for o in stream))],
                      orders.totals(stream, with_lines=False))
    new = contenders_for(ctx, "orders with lines", stream, peers, sorted({1, machine.CORES}))
    changed = contenders_for(ctx, "orders with changes", orders.stream(buyers, ctx.today, with_changes=True), peers,
                             [machine.CORES])
    for i in range(ctx.size.rounds):
        for c in (plain, new[0], changed[0], *new[1:], *changed[1:]):
            c.load(ctx, members, is_last=i == ctx.size.rounds - 1)
    report(ctx, new[0], [plain, *new[1:]])
    report(ctx, changed[0], [plain, *changed[1:]])


# --- a page of history ---


def read(system: OneidOrders, command: str, ids: str, in_flight: int, seconds: int) -> Gets:
    run = machine.run([system.client, command, system.router, ids, str(in_flight), str(seconds)], system.pids())
    r = json.loads(run.text)
    if r["missed"]:
        raise Mismatch(f"{command}: {r['missed']} of {r['n']} answers are missing or incomplete")
    return Gets(r["ops_s"], r["p50_us"], r["p99_us"], run.server_s * 1e6 / r["n"], run.others)


def write_ids(path: str, persons: range) -> str:
    with open(path, "w", encoding="ascii") as f:
        f.writelines(f"card:{orders.member_of(p)}\n" for p in persons)
    return path


def report_pages(ctx: Context, results: dict[tuple[str, int], list[Gets]]) -> None:
    figures: list[tuple[str, int, str, Callable[[Gets], float]]] = [
        ("1 in flight, p50", 1, "ms", lambda g: g.p50_us / 1e3),
        ("64 in flight", 64, "µs an answer", lambda g: 1e6 / g.per_second)]
    for title, in_flight, unit, figure in figures:
        samples = {name: per_round(figure, r) for (name, n), r in results.items() if n == in_flight}
        profile = samples.pop("a profile")
        for name, page in samples.items():
            ctx.rows.add(f"{name}, {title}", unit, page, {"a profile": profile})
            ctx.rows.add(f"{name}, {title}, to a profile", "times", ratio(page, profile))


def pages(ctx: Context) -> None:
    regulars, most = (20, 200) if ctx.size.is_trial else (2000, 10000)
    buyers = list(range(regulars)) * REGULAR_ORDERS + [regulars] * most
    random.Random(1).shuffle(buyers)
    everybody = write_ids(ctx.scratch("regulars.txt"), range(regulars))
    reads = {"a profile": ("get", everybody), "a page of 20 orders": ("history", everybody),
             f"a page of 20 orders of {most:,}":
                 ("history", write_ids(ctx.scratch("one.txt"), range(regulars, regulars + 1)))}
    results: dict[tuple[str, int], list[Gets]] = {(name, n): [] for n in (1, 64) for name in reads}
    system = oneid_of(ctx)
    try:
        system.open(orders.write(ctx.scratch("members.jsonl"), orders.members(range(regulars + 1))))
        system.take([orders.write(ctx.scratch("pages.jsonl"), (o.version() for o in orders.stream(buyers, ctx.today)))])
        system.stop_nodes(cleanly=True)  # the orders are then read from files
        system.start_nodes()
        ctx.quiet()
        for _ in range(ctx.size.rounds):
            for (name, n), found in results.items():
                found.append(read(system, *reads[name], n, ctx.size.get_seconds))
    finally:
        system.stop()
    report_pages(ctx, results)
