"""One node with many members and their orders: the figures of docs/reference/capacity.md."""
import argparse
import math
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from . import brand, cgroup, machine
from .aims import come_to_rest
from .context import Context
from .oneid import Layout
from .questions import Question
from .rows import Sample
from .system import Load

ORDERS_A_BUYER = 5  # at least, so that a history's fixed costs are spread
SLICES, SLICE_MAX = 20, 500000  # shards must not become quiet while the next one is generated
CHUNK = 2000
PATIENCE_S = 1800
IMPORT = ("--no-undo", "--deadline", "300000")


def order_of(each: int, today: int, n: int) -> str:
    return brand.order(n, n // each, today)


def text_of(line: Callable[[int], str], numbers: range) -> bytes:
    return "".join(map(line, numbers)).encode()


def generate(path: str, line: Callable[[int], str], numbers: range) -> None:
    """On all cores, because the node waits meanwhile."""
    chunks = (numbers[i:i + CHUNK] for i in range(0, len(numbers), CHUNK))
    with ProcessPoolExecutor() as pool, open(path, "wb") as f:
        f.writelines(pool.map(partial(text_of, line), chunks))


class Capacity:
    def __init__(self, ctx: Context, system: brand.Brand) -> None:
        self.ctx, self.system, self.cluster = ctx, system, system.cluster
        self.data = f"{system.folder}/data"

    def load(self, what: str, n: int, line: Callable[[int], str], end_s: float) -> int:
        """Returns the number of lines loaded. No slice but the first begins after `end_s`."""
        done, step = 0, min(SLICE_MAX, max(1000, math.ceil(n / SLICES)))
        path = f"{self.system.folder}/input.jsonl"
        while done < n and (done == 0 or time.monotonic() < end_s):
            part = range(done, min(n, done + step))
            generate(path, line, part)
            run = self.system.take(path, *IMPORT)
            done = part.stop
            self.ctx.rows.add(f"load up to {done:,} {what}", "a second", len(part) / run.wall_s)
            self.ctx.rows.add(f"load up to {done:,} {what}, CPU", "µs each", run.all_s * 1e6 / len(part))
            self.ctx.say(f"disk {machine.disk_bytes(self.data) / 1e9:.2f} GB, memory {self.memory() / 1e9:.2f} GB")
        self.system.wait_merged()
        return done

    def memory(self) -> int:
        return int(machine.anonymous_of(self.system.node_pids()))

    def sizes(self) -> dict[str, int]:
        return {"disk at rest": self.system.state_bytes(), "memory at rest": self.memory(),
                "segment index": self.system.stats()["index_bytes"]}

    def rest(self, title: str) -> dict[str, int]:
        """Bytes, after the shards have packed their rows and the node has restarted."""
        self.ctx.rows.add(f"{title}, disk after the load, with the log", "MB", machine.disk_bytes(self.data) / 1e6)
        come_to_rest(self.ctx, [self.system])
        self.ctx.rows.add(f"{title}, CPU from a restart until rest", "s", machine.cpu_of(self.system.node_pids()))
        self.system.stop_nodes(cleanly=True)
        self.ctx.rows.add(f"{title}, serves after a clean stop", "s", self.system.start_nodes())
        self.cluster.count("true")
        self.system.settle(PATIENCE_S)
        sizes = self.sizes()
        for name, size in sizes.items():
            self.ctx.rows.add(f"{title}, {name}", "MB", size / 1e6)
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
        today, empty, began = self.ctx.today, self.sizes(), time.monotonic()
        share = 1 / (1 + orders_a_member)
        members = self.load("members", members, partial(brand.member, today=today), began + seconds * share)
        seconds -= time.monotonic() - began
        brand.expect("members", self.cluster.count("true"), members)
        bare = self.rest(f"{members:,} members")
        self.report_each("a member", members, empty, bare)

        each = max(ORDERS_A_BUYER, math.ceil(orders_a_member))
        orders = self.load("orders", math.ceil(members * orders_a_member), partial(order_of, each, today),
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
    with brand.serving(ctx.programs, ctx.scratch("oneid"), Layout(1, ctx.layout.shards)) as system:
        Capacity(ctx, system).run(members, args.orders, args.seconds or math.inf)
