"""A feed beside `oneidctl import` of the same rows, its memory while the cluster is away, and its delay."""
import contextlib
import json
import os
import random
import time
from datetime import timedelta

from . import machine
from .oneid import harness
from .rows import Sample, ratio
from .suite_grouped import ShippedOneid
from .suite_reconcile import ctl, write
from .truth import Mismatch

MAPPING = "event: order\ncolumns: {no: field order_no, buyer: id member, paid: time, shop: field shop, " \
          "amount: field amount}\n"
WITH_LINES = MAPPING.replace("}", ", items.sku: line sku, items.qty: line qty, items.price: line price}")
WITH_ITEMS = MAPPING + "hold: shop\nitems: {table: order_items, match: {no: no}, key: [id], " \
                       "columns: {sku: line sku, qty: line qty, price: line price}}\n"
ROWS_A_PARTITION = 25000  # the mock keeps 5 MB of each
ROWS_A_PERSON = 10


class Orders:
    """The same rows as a CSV file, and as one message each in both envelopes."""

    def __init__(self, ctx, n):
        from binlog import MONEY, TEXT, Canal, Debezium, Table
        from feeding import now
        rng, when = random.Random(n), now()
        table = Table("orders", {"no": TEXT, "buyer": TEXT, "paid": "datetime", "shop": TEXT, "amount": MONEY})
        rows = [{"no": f"SO{i:09}", "buyer": f"M{rng.randrange(n // ROWS_A_PERSON):08}",
                 "paid": when - timedelta(seconds=rng.randrange(365 * 86400)), "shop": f"{rng.randint(1, 12)}号店",
                 "amount": rng.randint(5, 500)} for i in range(n)]
        self.n, self.totals = n, (n, len({r["buyer"] for r in rows}), sum(r["amount"] for r in rows))
        self.messages = {db.format: [json.dumps(db.insert(table, when, r)[0], ensure_ascii=False, separators=(",", ":"))
                                     for r in rows] for db in (Canal(), Debezium())}
        self.files = {form: write(ctx, f"{form}.jsonl", "\n".join(lines)) for form, lines in self.messages.items()}
        lines = [table.columns, *(map(str, r.values()) for r in rows)]
        self.files["csv"] = write(ctx, "orders.csv", "".join(",".join(cells) + "\n" for cells in lines))

    def check(self, system):
        from feeding import sales
        if (found := sales(system.cluster)) != self.totals:
            raise Mismatch(f"the cluster has the orders, buyers and money {found}, and the rows {self.totals}")


@contextlib.contextmanager
def empty_cluster(ctx):
    system = ShippedOneid(ctx.programs, ctx.scratch("oneid"), ctx.layout)
    try:
        system.start()
        yield system
    finally:
        system.stop()


@contextlib.contextmanager
def idle_feed(ctx, form, rows, mapping=MAPPING):
    """A cluster, and a feed whose topic has room for these rows."""
    from feeding import Feed
    from kafka_broker import Broker
    with contextlib.closing(Broker()) as broker, empty_cluster(ctx) as system:
        yield system, Feed(system.cluster, broker, "orders", form, {"orders": mapping}, -(-rows // ROWS_A_PARTITION))


def fill(feed, messages):
    partitions = feed.broker.partitions[feed.topic]
    for p in range(partitions):
        feed.send(messages[p::partitions], p)


def poll(condition, what):
    """Returns the time at which the condition first held, within 5 ms."""
    end = time.monotonic() + 300
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"timeout, waiting until: {what}")
        time.sleep(0.005)
    return time.monotonic()


def measure_import(ctx, orders, form):
    """Rows a second, and µs of CPU a row: of the sender, and with the servers."""
    with empty_cluster(ctx) as system:
        run = machine.run(ctl(ctx, system, "import", orders.files[form], "--map", write(ctx, "orders.yml", MAPPING),
                              "--no-undo", *(() if form == "csv" else ("--envelope", form))), system.pids())
        orders.check(system)
    return orders.n / run.wall_s, 1e6 * run.client_s / orders.n, 1e6 * run.all_s / orders.n


def measure_feed(ctx, orders, form):
    """Like measure_import, from the assignment of the partitions to the last commit."""
    with idle_feed(ctx, form, orders.n) as (system, feed):
        fill(feed, orders.messages[form])
        before = machine.cpu_of(system.pids())
        feed.start()
        begin = poll(lambda: "feed_assigned" in feed.log(), "the feed has its partitions")
        end = poll(lambda: sum(feed.committed()) == orders.n, "the feed has committed all")
        own, both = machine.cpu_clock(system.cluster.processes[feed.key()].pid), machine.cpu_of(system.pids()) - before
        orders.check(system)
    return orders.n / (end - begin), 1e6 * own / orders.n, 1e6 * both / orders.n


def compare(ctx, orders):
    runs = {(measure_import, "csv"): [],
            **{(m, f): [] for f in orders.messages for m in (measure_feed, measure_import)}}
    for i in range(ctx.size.rounds):
        for measure, form in list(runs)[::-1 if i % 2 else 1]:
            runs[measure, form].append(measure(ctx, orders, form))
    for form in orders.messages:
        feed, same, table = ([Sample(figure) for figure in zip(*runs[key])]
                             for key in ((measure_feed, form), (measure_import, form), (measure_import, "csv")))
        for i, (name, unit) in enumerate(((f"feed of {orders.n:,} orders", "rows/s"), ("  CPU of the sender", "µs"),
                                          ("  CPU with the servers", "µs"))):
            ctx.rows.add(f"{name}, {form}", unit, feed[i], {"import of the messages": same[i], "of CSV": table[i]})
        for name, other in (("the messages", same), ("CSV", table)):
            ctx.rows.add(f"  {form} feed to the import of {name}", "x", ratio(feed[0], other[0]),
                         {"rows a CPU second": ratio(other[2], feed[2])})


def baskets(n, db):
    """The messages for orders of three items: as whole orders, and from two tables. Each order has a list."""
    from binlog import MONEY, TEXT, Table
    from feeding import now
    rng, when = random.Random(n), now()
    orders = Table("orders", {"no": TEXT, "buyer": TEXT, "paid": "datetime", "shop": TEXT, "amount": MONEY})
    items = Table("order_items", {"id": "bigint", "no": TEXT, "sku": TEXT, "qty": "bigint", "price": MONEY})
    joined = Table("orders", {**orders.columns, "items": "json"})
    whole, apart = [], []
    for i in range(n):
        lines = [{"sku": f"S{rng.randrange(500)}", "qty": 1, "price": rng.randint(5, 200)} for _ in range(3)]
        row = {"no": f"SO{i:09}", "buyer": f"M{rng.randrange(n // ROWS_A_PERSON):08}", "shop": f"{i % 12}号店",
               "paid": when - timedelta(seconds=rng.randrange(365 * 86400)), "amount": sum(x["price"] for x in lines)}
        own = ({**line, "id": 3 * i + k, "no": row["no"]} for k, line in enumerate(lines))
        whole.append([json.dumps(m) for m in db.insert(joined, when, {**row, "items": lines})])
        apart.append([json.dumps(m) for m in db.insert(orders, when, row) + db.insert(items, when, *own)])
    return whole, apart


def measure_baskets(ctx, form, mapping, orders):
    """Orders a second, and a feed's peak memory in MiB. Debezium's items have their own topic and feed."""
    from feeding import Feed, sales
    with idle_feed(ctx, form, 4 * len(orders), mapping) as (system, first):
        partitions, n_messages = first.broker.partitions[first.topic], sum(map(len, orders))
        parts = {first: slice(None)}
        if (form, mapping) == ("debezium", WITH_ITEMS):
            second = Feed(system.cluster, first.broker, "items", form, {"orders": mapping}, partitions)
            parts = {first: slice(1), second: slice(1, None)}
        for feed, part in parts.items():
            for p in range(partitions):
                feed.send([message for order in orders[p::partitions] for message in order[part]], p)
        for feed in parts:
            feed.start()
        begin = poll(lambda: any("feed_assigned" in f.log() for f in parts), "a feed has its partitions")
        end = poll(lambda: sum(sum(f.committed()) for f in parts) == n_messages, "the feeds have committed all")
        (n, *totals), lines = sales(system.cluster), sales(system.cluster, "order.line")
        if n != len(orders) or lines != (3 * n, *totals):
            raise Mismatch(f"{len(orders)} orders of three items gave {(n, *totals)}, and the lines {lines}")
        return n / (end - begin), max(system.cluster.peak_memory_kb(f.key()) for f in parts) / 1024


def compare_baskets(ctx, n, db, name):
    cases = dict(zip((WITH_LINES, WITH_ITEMS), baskets(n, db)))
    runs = {mapping: [] for mapping in cases}
    for i in range(ctx.size.rounds):
        for mapping in list(cases)[::-1 if i % 2 else 1]:
            runs[mapping].append(measure_baskets(ctx, db.format, mapping, cases[mapping]))
    whole, apart = ([Sample(figure) for figure in zip(*run)] for run in runs.values())
    ctx.rows.add(f"feed of {n:,} orders with three items, {name}", "orders/s", apart[0], {"whole orders": whole[0]})
    ctx.rows.add(f"  {name} to whole orders", "x", ratio(apart[0], whole[0]))
    ctx.rows.add(f"  peak memory with {name}", "MiB", apart[1], {"whole orders": whole[1]})


def measure_delays(feed, messages):
    """Milliseconds from sending each message until a report counts its order."""
    from feeding import sales
    rng, delays = random.Random(1), []
    for n, message in enumerate(messages, 1):
        time.sleep(rng.random() / 4)
        begin = time.monotonic()
        feed.send([message])
        delays.append(1000 * (poll(lambda n=n: sales(feed.cluster)[0] == n, "the order counts") - begin))
    return Sample(delays)


def trickle_and_outage(ctx, orders):
    messages, few = orders.messages["canal"], 10 * ctx.size.rounds
    with idle_feed(ctx, "canal", 2 * orders.n) as (system, feed):
        feed.start().wait_shared()
        delays = measure_delays(feed, messages[:few])
        ctx.rows.add("from a message to its count, longest", "ms", max(delays.values), {"median": delays})
        system.stop_nodes(cleanly=False)
        for n in (orders.n, 2 * orders.n):
            fill(feed, messages)
            time.sleep(2 * ctx.size.rounds)
            ctx.rows.add(f"peak memory of a feed without its cluster, {n:,} messages wait", "MiB",
                         system.cluster.peak_memory_kb(feed.key()) / 1024)
        system.start_nodes()
        feed.settle()
        orders.check(system)


def feeds(ctx):
    harness(ctx.programs)  # makes the modules of the integration tests importable
    from kafka_broker import kafka
    if not kafka or not os.path.exists(f"{ctx.programs}/oneid-feed"):
        ctx.rows.skip("feeds", "needs oneid-feed and Debian's python3-confluent-kafka")
        return
    from binlog import Canal, Debezium
    orders = Orders(ctx, min(ctx.size.load_requests, 300000))
    ctx.quiet()
    compare(ctx, orders)
    compare_baskets(ctx, min(orders.n, 100000), Canal(), "two tables")
    compare_baskets(ctx, min(orders.n, 100000), Debezium(), "two topics")
    trickle_and_outage(ctx, orders)
