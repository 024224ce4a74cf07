"""The first pass over a table beside its import, the pass's memory, and the delay of rows from a slow pipe."""
from __future__ import annotations

import json
import os
import random
import subprocess
import time
from datetime import date, timedelta

from . import machine
from .context import Context
from .oneid import Oneid
from .rows import Sample, ratio
from .suite_grouped import ShippedOneid
from .truth import Mismatch

HEAD = "订单号,会员号,手机号,下单时间,订单状态,门店,商品编码,数量,金额\n"
MAPPING = """event: order
columns: {订单号: field order_no, 会员号: id member, 手机号: id phone, 下单时间: time, 订单状态: void, 门店: skip,
          商品编码: line sku, 数量: line qty, 金额: line amount}
"""
STATUSES = ("已完成",) * 8 + ("已取消", "待付款")
ROWS_A_PERSON = 10
MEMBERS = "columns: {member: id member, city: trait city}\n"
# For each kind of input: its mapping, its head, and a row in which WHO is a new member.
PIPES = {
    "events": (None, "", '{"message_id":"WHO","ids":{"member":"WHO"},"traits":{"city":"上海"}}\n'),
    "CSV": (MEMBERS, "member,city\n", "WHO,上海\n"),
    "JSON rows": (MEMBERS, "", '{"member":"WHO","city":"上海"}\n'),
    "orders with lines": (MAPPING, HEAD, "WHO,WHO,,DAY 10:00:00,已完成,一店,S1,1,50\n"),
}


def write(ctx: Context, name: str, text: str) -> str:
    with open(ctx.scratch(name), "w", encoding="utf-8") as f:
        f.write(text)
    return ctx.scratch(name)


def day_before(ctx: Context, days: int) -> date:
    return date(1970, 1, 1) + timedelta(days=ctx.today - days)


def write_orders(ctx: Context, rows: int) -> tuple[str, int]:
    """Orders of one to three lines. Returns the path, and the money of those that stand."""
    rng, written, stands = random.Random(rows), 0, 0
    with open(ctx.scratch(f"orders-{rows}.csv"), "w", encoding="utf-8") as f:
        f.write(HEAD)
        while written < rows:
            who, status = rng.randrange(rows // ROWS_A_PERSON), rng.choice(STATUSES)
            order = f"SO{written:09},M{who:08},139{who:08},{day_before(ctx, rng.randint(1, 365))} " \
                    f"{rng.randint(9, 21):02}:{rng.randrange(60):02}:00,{status},{rng.randint(1, 12)}号店"
            for _ in range(min(rng.randint(1, 3), rows - written)):
                amount = rng.randint(5, 500)
                f.write(f"{order},S{rng.randrange(2000)},{rng.randint(1, 3)},{amount}.00\n")
                stands += amount if status == "已完成" else 0
                written += 1
    return ctx.scratch(f"orders-{rows}.csv"), stands


def ctl(ctx: Context, system: Oneid, *words: str) -> list[str]:
    return [f"{ctx.programs}/oneidctl", *words, "-c", system.cluster.file, "--json", "--deadline", "120000"]


def check_pass(text: str, stands: int) -> None:
    found = json.loads(text)["reconciliation"]
    if found["stops"] or found["totals"]["counted"]["money"] != stands:
        raise Mismatch(f"the first pass found {found['totals']} and {len(found['stops'])} stops; {stands} stand")


def measure_times(ctx: Context, path: str, stands: int) -> tuple[float, float, float]:
    """Seconds of the first pass, of a guess with its pass, and of a whole import into an empty cluster."""
    system = ShippedOneid(ctx.programs, ctx.scratch("oneid"), ctx.layout)
    checked = write(ctx, "checked.yml", MAPPING)
    try:
        system.start()
        ctx.quiet()
        first = machine.run(ctl(ctx, system, "import", path, "--map", checked, "--preview"))
        guess = machine.run(ctl(ctx, system, "import", path, "--guess", "--preview"))
        sent = machine.run(ctl(ctx, system, "import", path, "--map", checked))
        for run in (first, guess, sent):
            check_pass(run.text, stands)
        question = ctl(ctx, system, "report", "true", "--measure", "sum(order.amount, ever)")
        report = json.loads(machine.run(question).text)
        if report["rows"] != [[stands]]:
            raise Mismatch(f"the cluster has orders of {report['rows']}, and the file of {stands}")
    finally:
        system.stop()
    return first.wall_s, guess.wall_s, sent.wall_s


def measure_memory(ctx: Context, system: Oneid, path: str, stands: int) -> float:
    """The peak of anonymous memory in MiB."""
    checked, peak = write(ctx, "checked.yml", MAPPING), 0
    with open(ctx.scratch("pass.json"), "w+", encoding="utf-8") as out:
        with subprocess.Popen(ctl(ctx, system, "import", path, "--map", checked, "--preview"), stdout=out) as p:
            while p.poll() is None:
                with open(f"/proc/{p.pid}/status", encoding="ascii") as f:
                    peak = max([peak, *(int(line.split()[1]) for line in f if line.startswith("RssAnon:"))])
                time.sleep(0.005)
        out.seek(0)
        check_pass(out.read(), stands)
    return peak / 1024


def measure_delay(ctx: Context, system: Oneid, kind: str) -> float:
    """The longest time in ms from a row's writing until its member is found. The first includes the start."""
    mapping, head, row = PIPES[kind]
    how = ("--map", write(ctx, "pipe.yml", mapping)) if mapping else ()
    delays = []
    with subprocess.Popen(ctl(ctx, system, "import", "-", *how), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as p:
        assert p.stdin
        for i in range(3 * ctx.size.rounds):
            who = f"pipe{list(PIPES).index(kind)}n{i}"
            text = row.replace("WHO", who).replace("DAY", str(day_before(ctx, 1)))
            p.stdin.write((head + text if i == 0 else text).encode())
            p.stdin.flush()
            begin = time.monotonic()
            while subprocess.run(ctl(ctx, system, "get", f"member:{who}"), capture_output=True, check=False).returncode:
                if time.monotonic() - begin > 60:
                    raise Mismatch(f"{kind}: a row has not come in while the pipe was open")
            delays.append(time.monotonic() - begin)
    if p.returncode != 0:
        raise Mismatch(f"{kind}: the import from a pipe exited with {p.returncode}")
    return 1000 * max(delays)


def reconcile(ctx: Context) -> None:
    rows = ctx.size.load_requests
    files = {n: write_orders(ctx, n) for n in (rows, 10 * rows)}
    first, guess, sent = map(Sample, zip(*(measure_times(ctx, *files[rows]) for _ in range(ctx.size.rounds))))
    ctx.rows.add(f"first pass over {rows:,} rows of orders", "s", first,
                 {"with the guess": guess, "their import": sent})
    ctx.rows.add("  first pass to import", "x", ratio(first, sent), {"with the guess": ratio(guess, sent)})
    system = ShippedOneid(ctx.programs, ctx.scratch("oneid"), ctx.layout)
    try:
        system.start()
        for n, (path, stands) in files.items():
            ctx.rows.add(f"  memory of the first pass, {n:,} rows", "MiB", measure_memory(ctx, system, path, stands))
            os.remove(path)
        for kind in PIPES:
            ctx.rows.add(f"slow pipe, longest delay: {kind}", "ms", measure_delay(ctx, system, kind))
    finally:
        system.stop()
