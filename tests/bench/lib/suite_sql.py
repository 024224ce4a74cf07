"""A feed that reads MariaDB: its first load beside an import, a full pass, the delay of a change, and its memory."""
import collections
import contextlib
import csv
import os
import random
import re
import time
from collections.abc import Iterator
from typing import Any

from . import machine
from .context import Context
from .oneid import Oneid, harness
from .rows import Sample, ratio
from .suite_feeds import empty_cluster
from .suite_reconcile import ctl, write
from .truth import Mismatch

TABLES = """
CREATE TABLE orders (id BIGINT PRIMARY KEY, number VARCHAR(20), buyer BIGINT, paid_at DATETIME, fen BIGINT,
    updated_at DATETIME, KEY (updated_at))
SELECT seq AS id, CONCAT('SO', LPAD(seq, 9, '0')) AS number, 1 + CRC32(seq) MOD {buyers} AS buyer,
    @paid := NOW() - INTERVAL ({n} - seq) * 31000000 DIV {n} + 86400 SECOND AS paid_at,
    300 * (5 + seq MOD 200) AS fen, @paid AS updated_at FROM seq_1_to_{n};
CREATE TABLE items (order_id BIGINT, place INT, sku VARCHAR(20), qty INT, price DECIMAL(10, 2),
    PRIMARY KEY (order_id, place))
SELECT id AS order_id, seq AS place, CONCAT('S', CRC32(id + seq) MOD 500) AS sku, seq AS qty, fen / 300 AS price
FROM orders STRAIGHT_JOIN seq_1_to_2;
ANALYZE TABLE orders, items
"""
QUERY = """SELECT o.id, o.number AS "field order_no", o.buyer AS "id member", o.paid_at AS "time",
    o.fen / 100 AS "field amount", i.sku AS "line sku", i.qty AS "line qty", i.price AS "line price"
    FROM orders o LEFT JOIN items i ON i.order_id = o.id"""
CHANGED = "SELECT id, updated_at FROM orders WHERE updated_at >= :since"
ROLES = ("field order_no", "id member", "time", "field amount", "line sku", "line qty", "line price")
DEFAULTS = dict.fromkeys(("every", "overlap", "missing_for", "full_every"))
ORDERS_A_PERSON = 10

Figures = collections.namedtuple("Figures", "imported loaded compared unrested resent written mib")


class Shop:
    """Orders of two lines in a database, and the query's answer as a CSV file."""

    def __init__(self, ctx: Context, server: Any, n: int) -> None:
        from sql_feeding import ShopDatabase
        self.n, self.db, self.path = n, ShopDatabase(server, f"shop{n}"), ctx.scratch(f"answer-{n}.csv")
        self.db.run("SET time_zone = '+08:00'")
        self.db.script(TABLES.format(n=n, buyers=n // ORDERS_A_PERSON))
        with open(self.path, "w", encoding="utf-8", newline="") as f:
            out = csv.writer(f)
            out.writerow(ROLES)
            for at in range(0, n, 50000):
                out.writerows(row[1:] for row in self.db.run(f"{QUERY} WHERE o.id > {at} AND o.id <= {at + 50000} "
                                                             "ORDER BY o.id"))

    def check(self, system: Oneid) -> None:
        from feeding import sales
        (orders, buyers, money), = self.db.run("SELECT COUNT(*), COUNT(DISTINCT buyer), SUM(fen) / 100 FROM orders")
        found = sales(system.cluster), sales(system.cluster, "order.line")
        if found != ((orders, buyers, money), (2 * orders, buyers, money)):
            raise Mismatch(f"the cluster has {found}, and the database {orders} orders of {buyers} buyers for {money}")


@contextlib.contextmanager
def idle_feed(ctx: Context, shop: Shop) -> Iterator[tuple[Oneid, Any]]:
    from sql_feeding import SqlFeed, query
    with empty_cluster(ctx) as system:
        orders = query("orders", QUERY, event="order", changed=CHANGED)
        yield system, SqlFeed(system.cluster, shop.db, {"orders": orders}, **DEFAULTS)


def counter(feed: Any, name: str) -> float:
    return float(sum(feed.metric(name).values()))


def wait_full_passes(feed: Any, n: int) -> None:
    machine.wait_for(lambda: counter(feed, "full_passes_total") >= n, f"the feed has ended {n} full passes", 3600)


def measure_import(ctx: Context, shop: Shop) -> float:
    mapping = f"event: order\ncolumns: {{{', '.join(f'{role}: {role}' for role in ROLES)}}}\n"
    with empty_cluster(ctx) as system:
        run = machine.run(ctl(ctx, system, "import", shop.path, "--map", write(ctx, "answer.yml", mapping),
                              "--no-undo", "--backfill"))
        shop.check(system)
    return float(shop.n / run.wall_s)


def measure(ctx: Context, shop: Shop, imports_first: bool) -> Figures:
    """Rates are in orders a second."""
    imported = imports_first and measure_import(ctx, shop)
    with idle_feed(ctx, shop) as (system, feed):
        begin = time.monotonic()
        wait_full_passes(feed.start(), 1)
        loaded = shop.n / (time.monotonic() - begin)
        shop.check(system)
        if not ctx.size.is_trial:
            system.settle()

        def progress() -> tuple[float, ...]:
            stats = system.stats()
            return (time.monotonic(), counter(feed, "rest_seconds_total"), stats["events"] + stats["duplicates"],
                    sum(shard["applied"] for shard in stats["shards"]))

        before = progress()
        feed.run("--compare")
        wait_full_passes(feed, 2)
        waited, rested, resent, entries = (b - a for a, b in zip(before, progress(), strict=True))
        seconds = int(re.findall(r" feed_pass .* ms=(\d+)", feed.log())[-1]) / 1000
        machine.wait_for(feed.totals, "the feed has compared its totals")
        if (totals := feed.totals())["differing"] or totals["unsettled"]:
            raise Mismatch(f"the feed finds months that are not equal: {totals}")
        mib = system.cluster.peak_memory_kb(feed.key()) / 1024
    return Figures(imported or measure_import(ctx, shop), loaded, shop.n / seconds, shop.n / (seconds - rested), resent,
                   entries / waited, mib)


def report(ctx: Context, shop: Shop) -> Figures:
    rounds = [measure(ctx, shop, i % 2 == 0) for i in range(ctx.size.rounds)]
    f, add = Figures(*map(Sample, zip(*rounds, strict=True))), ctx.rows.add
    add(f"first load of {shop.n:,} orders from MariaDB", "orders/s", f.loaded, {"import of CSV": f.imported})
    add("  to the import of CSV", "times", ratio(f.loaded, f.imported), at_least=0.7)
    add(f"full pass over {shop.n:,} unchanged orders, without rests", "orders/s", f.unrested,
        {"with rests": f.compared}, at_least=20000)
    add("  events that it sends", "events", max(f.resent.values), at_most=0)
    add("  log entries meanwhile, for its lease and state", "a second", f.written)
    add("  peak memory of the feed", "MB", max(f.mib.values) * 1.048576, at_most=128)
    return f


def delays(ctx: Context, shop: Shop) -> None:
    """Each change comes at a random moment between two quick passes."""
    from feeding import sales
    rng, seconds = random.Random(1), []
    with idle_feed(ctx, shop) as (system, feed):
        wait_full_passes(feed.start(), 1)
        for _ in range(1 if ctx.size.is_trial else 12):
            time.sleep(0 if ctx.size.is_trial else 10 * rng.random())
            order = rng.randint(1, shop.n)
            (buyer,), = shop.db.run("SELECT buyer FROM orders WHERE id = %s", order)
            words = "get", f"member:{buyer}", "--fields", "sum(order.amount, 1100d)"
            before, begin = system.cluster.json(*words), time.monotonic()
            shop.db.run("UPDATE orders SET fen = fen + 1, updated_at = NOW() WHERE id = %s", order)
            machine.wait_for(lambda w=words, b=before: system.cluster.json(*w) != b, "the change shows")
            seconds.append(time.monotonic() - begin)
        if sales(system.cluster)[2] != shop.db.run("SELECT SUM(fen) / 100 FROM orders")[0][0]:
            raise Mismatch("the cluster's revenue differs from the database's after the changes")
    ctx.rows.add("from a change in the database to the profile, longest", "s", max(seconds),
                 {"median": Sample(seconds)}, at_most=15)


def sql(ctx: Context) -> None:
    harness(ctx.programs)  # makes the modules of the integration tests importable
    try:
        from databases import MariaDB
        if not os.path.exists(f"{ctx.programs}/oneid-feed"):
            raise FileNotFoundError("oneid-feed")
        server = MariaDB()
    except (ImportError, FileNotFoundError):
        ctx.rows.skip("sql", "needs oneid-feed, and Debian's mariadb-server, python3-pymysql and python3-psycopg2")
        return
    server.command.append("--innodb-buffer-pool-size=1G")
    with contextlib.closing(server.start()):
        small, large = (Shop(ctx, server, ctx.size.load_requests // share) for share in (10, 1))
        ctx.quiet()
        few, many = report(ctx, small), report(ctx, large)
        for name, growth in (("time of a first load", ratio(few.loaded, many.loaded)),
                             ("time of a full pass", ratio(few.compared, many.compared))):
            ctx.rows.add(f"{name}, ten times the orders", "times", Sample(10 * v for v in growth.values), at_most=10)
        ctx.rows.add("peak memory, ten times the orders", "times", ratio(many.mib, few.mib), at_most=10)
        delays(ctx, large)
