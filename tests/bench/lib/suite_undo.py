"""Imports that can be undone beside those with --no-undo; the undo and its preview; the disk of daily exports."""
from __future__ import annotations

import dataclasses
import json
import os
import random
from typing import Any

from . import machine
from .context import Context
from .growth import Stream
from .oneid import Oneid
from .rows import Sample, ratio
from .suite_grouped import ShippedOneid
from .suite_reconcile import HEAD, MAPPING, ctl, day_before, write, write_orders
from .truth import Mismatch

MEMBERS = "columns: {member: id member, phone: id phone, name: trait name, city: trait city, points: balance points}\n"
EVENTS_A_PERSON = 10
DAYS, WINDOW_DAYS = 7, 10  # so an export repeats 90 % of yesterday's
OPEN_MAX = 1000            # one more import closes the oldest


def ask(ctx: Context, system: Oneid, *words: str, text: str | None = None) -> Any:
    return json.loads(machine.run(ctl(ctx, system, *words), text=text).text)


def totals(ctx: Context, system: Oneid) -> Any:
    system.wait_merged()
    return ask(ctx, system, "report", "true", "--measure", "count, sum(order.amount, ever), sum(points)")["rows"]


# --- rates ---

def write_inputs(ctx: Context, rows: int) -> dict[str, list[str]]:
    """The arguments of each import."""
    members = "member,phone,name,city,points\n" + "".join(
        f"M{i:08},139{i:08},会员{i},城市{i % 300},{i % 5000}\n" for i in range(rows // 2))
    Stream(ctx.programs, rows // EVENTS_A_PERSON, rows, ctx.today).generate(ctx.scratch("undo"), with_lines=True)
    return {"a member list": [write(ctx, "members.csv", members), "--map", write(ctx, "members.yml", MEMBERS),
                              "--as-of", "2026-01-01"],
            "an order file": [write_orders(ctx, rows)[0], "--map", write(ctx, "orders.yml", MAPPING)],
            "JSON events": [ctx.scratch("undo/events.jsonl")]}


def measure_undo(ctx: Context, system: Oneid, import_id: str) -> dict[str, float]:
    """The command works out the preview again before it undoes, so that time is subtracted."""
    preview = machine.run(ctl(ctx, system, "import", "undo", import_id, "--preview"))
    undo = machine.run(ctl(ctx, system, "import", "undo", import_id, "--yes"))
    people = json.loads(preview.text)["preview"]["people"]
    if (left := ask(ctx, system, "count", "true")["count"]) != 0:
        raise Mismatch(f"{left} of {people} people are left after the undo")
    return {"preview": people / preview.wall_s, "undo": people / max(undo.wall_s - preview.wall_s, 0.001)}


def measure_import(ctx: Context, words: list[str]) -> tuple[dict[str, float], Any]:
    """The figures of an import into an empty cluster, and the cluster's totals."""
    system = ShippedOneid(ctx.programs, ctx.scratch("oneid"), ctx.layout)
    try:
        system.start()
        ctx.quiet()
        run = machine.run(ctl(ctx, system, "import", *words), system.pids())
        summary, found = json.loads(run.text), totals(ctx, system)
        figures = {"rate": summary["lines"] / run.wall_s, "cpu": run.server_s / summary["lines"] * 1e6}
        if "--no-undo" not in words:
            figures |= measure_undo(ctx, system, summary["import"]["id"])
    finally:
        system.stop()
    return figures, found


def compare_rates(ctx: Context, name: str, words: list[str]) -> None:
    runs: dict[bool, list[dict[str, float]]] = {True: [], False: []}
    for i in range(ctx.size.rounds):
        found = []
        for keeps in (True, False) if i % 2 else (False, True):
            figures, sums = measure_import(ctx, words if keeps else [*words, "--no-undo"])
            runs[keeps].append(figures)
            found.append(sums)
        if found[0] != found[1]:
            raise Mismatch(f"{name}: the totals with and without undo differ: {found}")

    def sample(keeps: bool, figure: str) -> Sample:
        return Sample(run[figure] for run in runs[keeps])

    ctx.rows.add(f"import with undo: {name}", "rows/s", sample(True, "rate"), {"--no-undo": sample(False, "rate")})
    ctx.rows.add(f"  {name}, to --no-undo", "x", ratio(sample(True, "rate"), sample(False, "rate")))
    ctx.rows.add(f"  {name}, CPU of the servers", "µs a row", sample(True, "cpu"), {"--no-undo": sample(False, "cpu")})
    ctx.rows.add(f"  {name}, its undo", "people/s", sample(True, "undo"), {"the preview": sample(True, "preview")})


# --- disk ---

def orders_of_day(ctx: Context, day: int, n: int) -> str:
    rng, when = random.Random(day), day_before(ctx, DAYS + WINDOW_DAYS - day)
    buyers = (rng.randrange(5 * n) for _ in range(n))
    return "".join(f"SO{day:02}{i:07},M{who:08},139{who:08},{when} {rng.randint(9, 21):02}:{rng.randrange(60):02}:00,"
                   f"已完成,1号店,S{rng.randrange(2000)},1,{rng.randint(5, 500)}.00\n" for i, who in enumerate(buyers))


def stored_bytes(ctx: Context, system: Oneid) -> int:
    """Without the logs. An erase has the files rewritten, which drops their dead rows."""
    system.settle()
    who = f"scrub{random.getrandbits(32)}"
    ask(ctx, system, "import", "-", "--no-undo", text=json.dumps({"message_id": "1", "ids": {"member": who}}))
    ask(ctx, system, "erase", f"member:{who}", "--yes")
    machine.wait_for(lambda: all(n["files"] == "clean" for n in ask(ctx, system, "erased", f"member:{who}")["nodes"]),
                     "the files are rewritten")
    system.stop_nodes(cleanly=True)
    logs = [base for base, _, _ in os.walk(f"{system.folder}/data") if os.path.basename(base) == "log"]
    stored: int = machine.disk_bytes(f"{system.folder}/data") - sum(map(machine.disk_bytes, logs))
    system.start_nodes()
    return stored


def close_imports(ctx: Context, system: Oneid) -> None:
    for _ in range(OPEN_MAX):
        ask(ctx, system, "import", "-", text='{"message_id":"1","ids":{"member":"closer"}}')
    if sum(i["state"] == "closed" for i in ask(ctx, system, "imports")["imports"]) != DAYS:
        raise Mismatch("the daily exports are not closed")


def measure_disk(ctx: Context, days: list[str], keeps: bool) -> list[int]:
    """Bytes after the last export; if they can be undone, also after their closing."""
    layout = dataclasses.replace(ctx.layout, limits="limits: {checkpoint_seconds: 1, scrub_seconds: 2}")
    system = ShippedOneid(ctx.programs, ctx.scratch("oneid"), layout)
    try:
        system.start()
        for day in range(DAYS):
            ask(ctx, system, "import", write(ctx, "daily.csv", HEAD + "".join(days[day:day + WINDOW_DAYS])), "--map",
                write(ctx, "orders.yml", MAPPING), *(() if keeps else ("--no-undo",)))
        sizes = [stored_bytes(ctx, system)]
        if keeps:
            close_imports(ctx, system)
            sizes.append(stored_bytes(ctx, system))
    finally:
        system.stop()
    return sizes


def undo(ctx: Context) -> None:
    rows = ctx.size.load_requests // 2
    for name, words in write_inputs(ctx, rows).items():
        compare_rates(ctx, name, words)
    a_day = rows // 2 // WINDOW_DAYS
    days = [orders_of_day(ctx, day, a_day) for day in range(DAYS + WINDOW_DAYS - 1)]
    (plain,), (while_open, closed) = (measure_disk(ctx, days, keeps) for keeps in (False, True))
    orders = a_day * len(days)
    ctx.rows.add(f"disk after {DAYS} daily exports of {a_day * WINDOW_DAYS:,} orders", "B an order",
                 while_open / orders, {"--no-undo": plain / orders, "after their closing": closed / orders})
