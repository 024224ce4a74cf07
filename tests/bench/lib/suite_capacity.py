"""One node with many members and their orders: the figures of docs/reference/capacity.md."""
import argparse
import math
import time
from collections.abc import Callable
from pathlib import Path

from . import brand, cgroup, machine
from .context import Context
from .oneid import Layout
from .questions import Question
from .rows import Sample
from .system import Load

ORDERS_A_BUYER = 5  # at least, so that a history's fixed costs are spread
SLICES = 20
PATIENCE_S = 1800
IMPORT = ("--no-undo", "--deadline", "300000")
LIMITS = "limits: {scrub_seconds: 10}"  # scrubs do not pause
MEMBERS_SHARE = 0.75  # of --seconds


class Capacity:
    def __init__(self, ctx: Context, system: brand.Brand) -> None:
        self.ctx, self.system, self.cluster = ctx, system, system.cluster
        self.data = f"{system.folder}/data"
        self.erased = 0

    def load(self, what: str, n: int, line: Callable[[int], str], end_s: float) -> int:
        """Returns the number of lines loaded. No slice but the first begins after `end_s`."""
        done, step = 0, max(1000, math.ceil(n / SLICES))
        while done < n and (done == 0 or time.monotonic() < end_s):
            part = range(done, min(n, done + step))
            run = self.system.take(self.system.write(map(line, part)), *IMPORT)
            done = part.stop
            self.ctx.rows.add(f"load up to {done:,} {what}", "a second", len(part) / run.wall_s)
            self.ctx.rows.add(f"load up to {done:,} {what}, CPU", "µs each", run.all_s * 1e6 / len(part))
            self.ctx.say(f"disk {machine.disk_bytes(self.data) / 1e9:.2f} GB, memory {self.memory() / 1e9:.2f} GB")
        self.system.wait_merged()
        return done

    def memory(self) -> int:
        return int(machine.anonymous_of(self.system.node_pids()))

    def replicas(self) -> list[dict[str, int]]:
        return [r for shard in self.cluster.json("status", check=False)["shards"] for r in shard["replicas"]]

    def fold(self) -> None:
        """An erase makes its shard fold. Otherwise a size would depend on the time since the last fold."""
        before = self.replicas()
        while any(r["erasures"] == old["erasures"] for r, old in zip(self.replicas(), before)):
            self.erased += 1
            self.cluster.events([{"ids": {"anon": f"x{self.erased}"}}])
            self.cluster.ctl("erase", f"anon:x{self.erased}", "--yes", "--deadline", "300000")
        end = time.monotonic() + PATIENCE_S
        while any(r["scrubbed"] != r["erasures"] for r in self.replicas()):
            if time.monotonic() > end:
                raise TimeoutError("the folds do not end; is the disk full?")
            time.sleep(1)

    def rest(self, title: str) -> dict[str, int]:
        """Bytes, after a fold and a restart."""
        unfolded, began = machine.disk_bytes(self.data), time.monotonic()
        self.fold()
        folding = time.monotonic() - began
        self.system.stop_nodes(cleanly=True)
        starting = self.system.start_nodes()
        self.cluster.count("true")
        self.system.settle(PATIENCE_S)
        log = sum(machine.disk_bytes(p) for p in Path(self.data).glob("*/log"))
        sizes = {"disk at rest": machine.disk_bytes(self.data) - log, "memory at rest": self.memory(),
                 "segment index": self.system.stats()["index_bytes"]}
        for name, size in {"disk before the fold, with the log": unfolded, **sizes}.items():
            self.ctx.rows.add(f"{title}, {name}", "MB", size / 1e6)
        self.ctx.rows.add(f"{title}, a fold of all shards", "s", folding)
        self.ctx.rows.add(f"{title}, serves after a clean stop", "s", starting)
        return sizes

    def report_each(self, what: str, n: int, before: dict[str, int], after: dict[str, int]) -> None:
        for name in after:
            self.ctx.rows.add(f"{what}, {name}", "B", (after[name] - before[name]) / n)

    def count(self, title: str, expr: str, wanted: int) -> None:
        answer = self.system.ask([Question("q", expr, None)], self.ctx.size.repeats)["q"]
        brand.expect(expr, answer.value, wanted)
        self.ctx.rows.add(title, "ms", Sample(answer.ms))

    def read(self, title: str, members: int, in_flight: int) -> None:
        people = (brand.scrambled(i + in_flight * members) % members for i in range(min(members, 300000)))
        ids = self.system.write(f"phone:{brand.phone_of(n)}\n" for n in people)
        gets = self.system.get(ids, Load("", in_flight), self.ctx.size.get_seconds)
        for name, unit, value in (("rate", "a second", gets.per_second), ("p50", "ms", gets.p50_us / 1e3),
                                  ("p99", "ms", gets.p99_us / 1e3)):
            self.ctx.rows.add(f"{title}, {in_flight} in flight, {name}", unit, value)

    def crash(self, title: str, members: int) -> None:
        """The kill follows a burst of events, so that the node has a log to replay."""
        n = min(members, 100000)
        views = (brand.view(i, visitor, self.ctx.today) for i, visitor in zip(range(n), brand.scattered(members)))
        run = self.system.take(self.system.write(views), *IMPORT)
        self.system.stop_nodes(cleanly=False)
        self.ctx.rows.add(f"{title}, events of random members", "a second", n / run.wall_s)
        self.ctx.rows.add(f"{title}, serves after kill -9", "s", self.system.start_nodes())
        brand.expect("visitors after the kill", self.cluster.count("count(view, 7d) = 1"), n)

    def run(self, members: int, orders_a_member: float, seconds: float) -> None:
        today, empty, began = self.ctx.today, self.rest("no members"), time.monotonic()
        members = self.load("members", members, lambda n: brand.member(n, today), began + seconds * MEMBERS_SHARE)
        seconds -= time.monotonic() - began
        brand.expect("members", self.cluster.count("true"), members)
        bare = self.rest(f"{members:,} members")
        self.report_each("a member", members, empty, bare)

        each = max(ORDERS_A_BUYER, math.ceil(orders_a_member))
        orders = self.load("orders", math.ceil(members * orders_a_member), lambda n: brand.order(n, n // each, today),
                           time.monotonic() + seconds)
        title = f"{members:,} members and {orders:,} orders"
        self.report_each("an order", orders, bare, self.rest(title))

        self.count(f"{title}, a count of three tags", brand.THREE_TAGS, len(range(0, members, 30)))
        self.count(f"{title}, a count over a year of orders", f"count(order, 365d) >= {each}", orders // each)
        for in_flight in (256, 1):
            self.read(f"{title}, profiles", members, in_flight)
        self.crash(title, members)
        self.system.stop_nodes(cleanly=True)
        cgroup.drop_cache(self.data)
        self.ctx.rows.add(f"{title}, serves with an empty page cache", "s", self.system.start_nodes())
        self.read(f"{title}, profiles after that start", members, 1)


def capacity(ctx: Context, args: argparse.Namespace) -> None:
    members = args.members or (1000 if ctx.size.is_trial else 10000000 if ctx.size.full else 200000)
    ctx.rows.draft = args.json
    with brand.serving(ctx.programs, ctx.scratch("oneid"), Layout(1, ctx.layout.shards, limits=LIMITS)) as system:
        Capacity(ctx, system).run(members, args.orders, args.seconds or math.inf)
