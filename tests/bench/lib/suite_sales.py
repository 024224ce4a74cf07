"""Reports over events beside DuckDB, the console's Overview, and the memory of a report and of an export of orders.

Every report is compared with DuckDB's. None uses a saved definition, so no answer is remembered.
"""
import argparse
import os
import shutil
import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from decimal import Decimal, InvalidOperation
from typing import NamedTuple

from . import machine
from .context import Context
from .oneid import harness
from .rows import Sample, ratio
from .shops import Shops, ShopsWarehouse
from .suite_measures import load
from .system import Answer, parse_answers
from .truth import Mismatch

ALL_DAYS = 400
REST_S = 65  # even an idle node grows a minute after its start, which would fall into a long export


class Report(NamedTuple):
    by: str
    measures: str
    days: int
    sql: str
    of: str = "order"
    limit: int = 0


FIGURES, FIGURES_SQL = "count, people, sum(order.amount)", "count(*), count(distinct pid), sum(cents) * 0.01"
# Labels are made after grouping.
REPORTS = {
    "by shop": Report("order.shop", FIGURES, 90,
                      f"select 's' || shop, {FIGURES_SQL} from orders where {{during}} group by shop"),
    "top SKUs": Report("order.line.sku", "sum(order.line.amount), count", 90,
                       "select printf('k%04d', sku), sum(cents) * 0.01, count(*) from lines where {during} "
                       "group by sku order by 2 desc, sku limit 20", "order.line", 20),
    "by month": Report("month_of(order.day)", FIGURES, ALL_DAYS,
                       f"select date_trunc('month', day)::date, {FIGURES_SQL} from orders group by 1"),
    "by guide and month": Report("order.guide, month_of(order.day)", "count, sum(order.amount)", 180,
                                 "select 'g' || guide, date_trunc('month', day)::date, count(*), sum(cents) * 0.01 "
                                 "from orders where {during} group by guide, 2"),
    "new against returning": Report("order.day > first(order)", FIGURES, 30,
                                    f"select (day > first_day)::int, {FIGURES_SQL} from orders join firsts using (pid) "
                                    "where {during} group by 1"),
    "cohort matrix": Report("month_of(first(order)), floor((order.day - first(order) + 29) / 30)", "people", ALL_DAYS,
                            "select cohort, (day - first_day + 29) // 30, count(distinct pid) from orders join "
                            "(select *, date_trunc('month', first_day)::date as cohort from firsts) using (pid) "
                            "group by 1, 2"),
}

# Notes the time from the start of the navigation to the frame after the last figure.
WATCH_OVERVIEW = """
window.measured = new Promise((done) => {
  const look = () => {
    const find = (selector) => document.querySelector(selector);
    const figure = (name) => find(`.stat[aria-label=${name}] [data-value]`)?.dataset.value;
    if (!find('.overview-sales[aria-busy=false]') || find('[aria-busy=true]')) requestAnimationFrame(look);
    else setTimeout(() => done([performance.now(), ['Orders', 'Buyers', 'Revenue'].map(figure)]));
  };
  look();
});
"""


def cell(value: object) -> object:
    with suppress(InvalidOperation):
        return Decimal(str(value))
    return value


def ask(system: Shops, r: Report, repeats: int) -> Answer:
    line = f"report\tq\ttrue\t{r.by}\t{r.measures}\t{r.of}\t{r.days}d\t{r.limit}\n"
    run = machine.run([system.client, "ask", system.router, str(repeats)], text=line)
    answer: Answer = parse_answers(run.text)["q"]
    return answer


def during(ctx: Context, days: int) -> str:
    return f"day > date_of({ctx.today - days})"


def orders_where(warehouse: ShopsWarehouse, condition: str) -> int:
    answer = warehouse.answer(f"select count(*) from orders join person using (pid) where {condition}", 0)
    return int(answer.value[0][0])


def reports(ctx: Context, system: Shops, warehouse: ShopsWarehouse) -> None:
    ctx.quiet()
    for name, r in REPORTS.items():
        sql = r.sql.format(during=during(ctx, r.days))
        pairs = [(ask(system, r, ctx.size.repeats), warehouse.answer(sql, min(ctx.size.repeats, 3)))
                 for _ in range(ctx.size.rounds)]
        found = [sorted(tuple(map(cell, row)) for row in answer.value) for pair in pairs for answer in pair]
        if not found[0] or any(rows != found[0] for rows in found):
            raise Mismatch(f"{name}: the answers differ: {[rows[:3] for rows in found]}")
        ours, theirs = (Sample(statistics.median(answer.ms) for answer in side) for side in zip(*pairs))
        ctx.rows.add(f"{name}, {len(found[0]):,} rows", "ms", ours, {warehouse.name: theirs})
        ctx.rows.add(f"{name}, DuckDB to oneid", "times", ratio(theirs, ours))


def refusal(ctx: Context, system: Shops) -> None:
    def refused_ms() -> float | None:
        begin = time.monotonic()
        done = system.cluster.ctl("report", "true", "--of", "order.line", "--by", "order.line.sku, order.line.day",
                                  "--measure", "people", check=False)
        if done.returncode != 0 and "groups" not in done.stderr:
            raise Mismatch(f"too many groups: {done.stderr}")
        return (time.monotonic() - begin) * 1000 if done.returncode != 0 else None

    if refused_ms() is None:
        ctx.rows.skip("too many groups", "the data has too few")
    else:
        ctx.rows.add("too many groups, until refused", "ms", Sample(refused_ms() for _ in range(ctx.size.rounds)))


def overview(ctx: Context, system: Shops, warehouse: ShopsWarehouse) -> None:
    import browser
    if not browser.IS_INSTALLED:
        ctx.rows.skip("Overview", "Chromium and Selenium are not installed (tools/packages test)")
        return
    expected, = warehouse.answer(f"select {FIGURES_SQL} from orders where {during(ctx, 30)}", 0).value
    page, times = browser.Browser(system.cluster.url()), []
    try:
        page.sign_in("admin")
        page.settle()
        page.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": WATCH_OVERVIEW})
        ctx.quiet()
        for _ in range(ctx.size.repeats):
            page.driver.refresh()
            ms, figures = page.driver.execute_async_script("window.measured.then(arguments[0])")
            if list(map(cell, figures)) != list(map(cell, expected)) or page.peek("[role=alert]"):
                raise Mismatch(f"the Overview has an error, or lacks {expected}: {page.text()}")
            times.append(ms)
    finally:
        page.close()
    ctx.rows.add("Overview, from a reload until complete", "ms", Sample(times))


def servers_bytes(system: Shops) -> int:
    return sum(machine.status_bytes(pid, "RssAnon") for pid in system.pids())


def restart(system: Shops, rest_s: int = 0) -> int:
    """Frees the memory that query threads keep. Returns that of the idle servers."""
    system.stop_nodes(cleanly=True)
    system.start_nodes()
    time.sleep(rest_s)
    system.settle()
    return servers_bytes(system)


def watch_memory(ctx: Context, system: Shops, idle: int, name: str, *words: str) -> int:
    """Runs oneidctl, and returns the number of its lines."""
    peak, own, begin = 0, 0, time.monotonic()
    command = [f"{ctx.programs}/oneidctl", *words, "--format", "csv", "-c", system.cluster.file]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as client, ThreadPoolExecutor(1) as pool:
        lines = pool.submit(subprocess.check_output, ["wc", "-l"], stdin=client.stdout)
        while not lines.done():
            own = max(own, machine.status_bytes(client.pid, "RssAnon"))
            time.sleep(0.005)
            peak = max(peak, servers_bytes(system))
    if client.returncode != 0:
        raise RuntimeError(f"{name}: oneidctl exited with {client.returncode}")
    ctx.rows.add(f"memory of {name}, servers above idle", "MB", (peak - idle) / 1e6, {"oneidctl": own / 1e6})
    ctx.rows.add("  its time", "s", time.monotonic() - begin)
    return int(lines.result())


def memory(ctx: Context, system: Shops, warehouse: ShopsWarehouse) -> None:
    for days in (7, 90, ALL_DAYS):
        orders = orders_where(warehouse, during(ctx, days))
        watch_memory(ctx, system, restart(system), f"a report over {orders:,} orders", "report",
                     "true", "--of", "order", "--during", f"{days}d", "--by", "order.shop", "--measure", FIGURES)
    idle = restart(system, 0 if ctx.size.is_trial else REST_S)
    for members, sql in (("city = city30", "city = 30"), ("true", "true")):
        orders = orders_where(warehouse, sql)
        lines = watch_memory(ctx, system, idle, f"an export of {orders:,} orders",
                             "export", members, "--history", "order")
        if lines != orders + 1:
            raise Mismatch(f"the export has {lines - 1} orders instead of {orders}")


def sales(ctx: Context, args: argparse.Namespace) -> None:
    harness(ctx.programs)
    import browser
    members = args.members or (1000000 if ctx.size.full and not ctx.size.is_trial else ctx.size.persons)
    loaded = ctx.scratch(f"sales-{members}-{ctx.layout.nodes}-{ctx.layout.shards}-{ctx.today}")
    system, was_kept = Shops(ctx.programs, ctx.scratch("sales"), ctx.layout), os.path.exists(loaded)
    for warehouse in ctx.peers(ShopsWarehouse):
        try:
            warehouse.start()
            warehouse.make(members, ctx.today)
            if not was_kept:
                load(ctx, warehouse, loaded, Shops)
            system.configure_on(f"{loaded}/data")
            browser.add_account(system.cluster, "admin", "admin")
            system.cluster.start()
            system.settle()
            reports(ctx, system, warehouse)
            overview(ctx, system, warehouse)
            refusal(ctx, system)
            memory(ctx, system, warehouse)
        finally:
            warehouse.stop()
            system.stop()
            if not (args.keep or was_kept):
                shutil.rmtree(loaded, ignore_errors=True)
