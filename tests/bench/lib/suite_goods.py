"""Look-up tables with a million products: filling them, reading them, and joining them beside DuckDB."""
from __future__ import annotations

import argparse
import contextlib
import http.client
import itertools
import json
import os
import random
import statistics
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import Any

from . import machine
from .aims import come_to_rest
from .context import Context
from .duckdb import DuckDB
from .goods import LINES, SCHEMA, Goods, Sizes, brand_of, key_of, order_line, product_rows, related_rows
from .oneid import Oneid
from .rows import Sample, ratio
from .suite_account import KEY, call
from .system import Answer, parse_answers
from .truth import Mismatch

PROBES = itertools.count()
BY_BRAND = "select brand, sum(yuan), count(distinct pid) from lines join products using (sku) group by brand"


class Store(Oneid):
    """One node with a gateway."""

    def __init__(self, ctx: Context, name: str, shards: int) -> None:
        super().__init__(ctx.programs, ctx.scratch(f"oneid-{name}"), replace(ctx.layout, nodes=1, shards=shards))
        self.input = ctx.scratch("goods-input")

    def schema(self) -> str:
        return SCHEMA

    def configure(self, **options: Any) -> None:
        super().configure(gateways=1, sources={"bench": (KEY, "write, read")}, **options)

    def connected(self) -> contextlib.closing[http.client.HTTPConnection]:
        return contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.cluster.gateway_ports[0], timeout=60))

    def write(self, lines: Iterable[str]) -> str:
        with open(self.input, "w", encoding="utf-8") as file:
            file.writelines(line + "\n" for line in lines)
        return self.input

    def import_table(self, table: str) -> None:
        """Takes the file that was written last."""
        self.cluster.ctl("table", "import", table, self.input, "--guess", "--yes", timeout=1800)

    def report(self, by: str, measures: str, repeats: int, limit: int = 0) -> Answer:
        line = f"report\tq\ttrue\t{by}\t{measures}\torder.line\t400d\t{limit}\n"
        text = machine.run([self.client, "ask", self.router, str(repeats)], text=line).text
        answer: Answer = parse_answers(text)["q"]
        return answer

    def memory_at_rest(self, ctx: Context) -> int:
        come_to_rest(ctx, [self])
        return int(machine.anonymous_of(self.node_pids()))


class Warehouse(DuckDB):
    def load(self, goods: Goods, products: int) -> None:
        self._load("products", "sku varchar, brand varchar", ((key_of(i), brand_of(i)) for i in range(products)))
        self._load("lines", "pid int, sku varchar, yuan int",
                   ((pid, key_of(p), yuan) for pid, lines in enumerate(goods.orders) for p, yuan in lines))

    def by_brand(self, repeats: int) -> Answer:
        result = self._run(BY_BRAND, repeats + 1)
        return Answer(result["rows"], result["ms"][1:])


@contextlib.contextmanager
def running(store: Store) -> Iterator[Store]:
    try:
        store.start()
        yield store
    finally:
        store.stop()


def timed(action: Callable[[], object]) -> float:
    """In milliseconds."""
    began = time.perf_counter()
    action()
    return (time.perf_counter() - began) * 1e3


def probed(store: Store, action: Callable[[], object]) -> tuple[float, list[float]]:
    """The milliseconds of the action, and of each event that one till sends meanwhile."""
    is_over = threading.Event()

    def send() -> list[float]:
        times = []
        with store.connected() as c:
            def send_next() -> None:
                n = next(PROBES)
                call(c, "POST", "/v1/events",
                     {"message_id": f"p{n}", "ids": {"member": f"m{n % 100}"}, "counters": {"visits": 1}})

            while not is_over.wait(0.005) or len(times) < 2:
                times.append(timed(send_next))
        return times

    with ThreadPoolExecutor(1) as pool:
        probes = pool.submit(send)
        try:
            took = timed(action)
        finally:
            is_over.set()
        return took, probes.result()


def p99(times: list[float]) -> float:
    return statistics.quantiles(times, n=100, method="inclusive")[98]


def add_load(ctx: Context, store: Store, name: str, target_s: int, action: Callable[[], object]) -> None:
    _, idle = probed(store, lambda: time.sleep(2 * ctx.size.mixed_seconds))
    took, busy = probed(store, action)
    ctx.rows.add(name, "s", took / 1e3, at_most=target_s)
    ctx.rows.add("  p99 of an event meanwhile", "ms", p99(busy), {"before": p99(idle)})
    ctx.rows.add("  to that before", "times", p99(busy) / p99(idle), at_most=2)


def measure_products(ctx: Context, store: Store, sizes: Sizes) -> None:
    def fill() -> None:
        store.import_table("products")
        store.cluster.wait(lambda: store.cluster.count("count(order.line where sku.price > 0) >= 1") == sizes.members,
                           "queries see the products")

    before = store.memory_at_rest(ctx)
    store.write(product_rows(sizes.products))
    add_load(ctx, store, f"importing {sizes.products:,} products, until queries see them", 60, fill)
    ctx.rows.add("the copy, with six columns", "MB", (store.memory_at_rest(ctx) - before) / 1e6, at_most=120)


def check(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise Mismatch(f"{what}: found {str(found)[:200]}, expected {str(expected)[:200]}")


def measure_joins(ctx: Context, store: Store, goods: Goods, sizes: Sizes) -> None:
    def median_ms(answer: Answer) -> float:
        check("by brand", sorted((b, round(float(yuan)), int(people)) for b, yuan, people in answer.value), expected)
        return float(statistics.median(answer.ms))

    expected, repeats, figures = goods.by_brand(), ctx.size.repeats, "sum(order.line.amount), people"
    sides = {"joined": partial(store.report, "order.line.sku.brand", figures, repeats),
             "by a field of the line": partial(store.report, "order.line.label", figures, repeats)}
    with contextlib.ExitStack() as stack:
        for warehouse in ctx.peers(Warehouse):
            stack.callback(warehouse.stop)
            warehouse.start()
            warehouse.load(goods, sizes.products)
            sides[warehouse.name] = partial(warehouse.by_brand, repeats)
        ctx.quiet()
        rounds = [[median_ms(ask()) for ask in sides.values()] for _ in range(ctx.size.rounds)]
    ours, *others = map(Sample, zip(*rounds))
    name = f"{sizes.members * LINES:,} lines by brand"
    ctx.rows.add(name, "ms", ours, dict(zip(list(sides)[1:], others)))
    for other, label, target in zip(others, ("a field of the line", "DuckDB"), (2, 1)):
        ctx.rows.add(f"{name}, to {label}", "times", ratio(ours, other), at_most=target)
    best = store.report("order.line.sku", "sum(order.line.amount)", repeats, limit=100)
    check("the best sellers", [round(float(yuan)) for _, yuan in best.value], goods.best_amounts(100))
    ctx.rows.add("the 100 best sellers", "ms", Sample(best.ms), at_most=1000)


def measure_reads(ctx: Context, store: Store, sizes: Sizes) -> None:
    def read(i: int) -> None:
        row, = call(c, "POST", "/v1/tables/products/read", {"keys": [key_of(i)]})["rows"]
        check("a read", row["brand"], brand_of(i))

    def search(i: int) -> None:
        rows = call(c, "GET", "/v1/tables/products/rows?q=" + urllib.parse.quote(f"奶粉 {i}号"))["rows"]
        check("a search", [row["key"] for row in rows], [key_of(i)])

    rng = random.Random(2)
    with store.connected() as c:
        for name, ask, n, target in (("a read by key", read, sizes.reads, 1), ("a name search", search, 9, 100)):
            times = [timed(partial(ask, rng.randrange(sizes.products))) for _ in range(n)]
            ctx.rows.add(name, "ms", statistics.median(times), at_most=target)


def measure_nearest(ctx: Context, store: Store, goods: Goods, sizes: Sizes) -> None:
    c, nearest = store.cluster, "nearest(shops, lat, lon)"
    store.write(goods.shop_rows())
    store.import_table("shops")
    c.wait(lambda: c.count(f"{nearest} != none") == sizes.members, "queries see the shops")
    with store.connected() as connection:
        for i in range(20):
            found = call(connection, "POST", "/v1/profiles", {"key": f"member:m{i}", "fields": [nearest]})
            check("the nearest shop", json.dumps(goods.nearest_shop(i)) in json.dumps(found), True)
    times = [timed(partial(c.count, f"{nearest} = s{i}")) for i in range(ctx.size.repeats)]
    ctx.rows.add(f"nearest of {sizes.shops:,} shops, for {sizes.members:,} members", "ms", Sample(times), at_most=1000)


def measure_correction(ctx: Context, store: Store) -> None:
    def correct(category: str) -> None:
        c.ctl("table", "set", "products", key_of(0), f"category={category}")
        c.wait(lambda: c.count(f"count(order.line where sku.category = {category}) >= 1") > 0, "the correction shows")
        time.sleep(1)

    c = store.cluster
    c.ctl("segment", "define", "first", "count(order.line where sku.category = c1, 400d) >= 1")
    c.ctl("watch", "first", "--once", "--from", "now", "--deadline", "60000")
    pauses = [max(probed(store, partial(correct, f"x{i}"))[1]) for i in range(ctx.size.rounds)]
    ctx.rows.add("the slowest event during a correction with one watch, scaled to one shard", "ms",
                 Sample(pause * store.layout.shards for pause in pauses), at_most=100)


def measure_lists(ctx: Context, sizes: Sizes) -> None:
    with running(Store(ctx, "lists", 2)) as store:
        store.write(related_rows(sizes.products, 0))
        store.import_table("related")
        store.write(related_rows(sizes.products, 1))
        store.settle()
        add_load(ctx, store, f"rewriting {sizes.products:,} lists of 30 keys", 300,
                 lambda: store.import_table("related"))


def measure_sku(ctx: Context, sizes: Sizes) -> None:
    def memory_with(skus: int) -> int:
        with running(Store(ctx, "skus", 1)) as store:
            store.ingest(store.write(order_line(i, f'"member":"m{i}"', ((k % skus, 1) for k in range(i, i + 20)))
                                     for i in range(0, sizes.products, 20)))
            return store.memory_at_rest(ctx)

    ctx.rows.add("an SKU in a shard", "B", (memory_with(sizes.products) - memory_with(20)) / sizes.products, at_most=60)


def measure_walk_ins(ctx: Context, sizes: Sizes) -> None:
    with running(Store(ctx, "walk-ins", 1)) as store:
        before = store.stored_bytes()
        store.ingest(store.write(order_line(i, f'"receipt":"SO{i}"', (((i + k) % 1000, 9) for k in range(2)))
                                 for i in range(sizes.walk_ins)))
        come_to_rest(ctx, [store])
        check("the members among walk-ins", store.cluster.count("true"), 0)
        ctx.rows.add("a walk-in order on disk", "B", (store.state_bytes() - before) / sizes.walk_ins, at_most=800)


def goods(ctx: Context, args: argparse.Namespace) -> None:
    if args.tiny:
        sizes = Sizes(products=2000, members=300, shops=50, walk_ins=200, reads=10)
    else:
        sizes = Sizes(products=1_000_000, members=args.members or 1_000_000, shops=5000, walk_ins=200_000, reads=1000)
    data = Goods(sizes)
    with running(Store(ctx, "goods", 2)) as store:
        store.ingest(store.write(data.order_lines()))
        measure_products(ctx, store, sizes)
        measure_joins(ctx, store, data, sizes)
        measure_reads(ctx, store, sizes)
        measure_nearest(ctx, store, data, sizes)
        measure_correction(ctx, store)
    measure_sku(ctx, sizes)
    measure_walk_ins(ctx, sizes)
    measure_lists(ctx, sizes)
    os.remove(store.input)
