"""Measures and reports beside DuckDB, the sidebar beside a profile, and ingest with and without definitions.

Every answer is compared with DuckDB's. The measurements run on a copy of the loaded data, which --keep keeps for a day.
"""
import argparse
import json
import os
import random
import shutil
import statistics
from datetime import date, timedelta
from decimal import Decimal
from typing import Any

from . import machine
from .context import Context
from .programme import Programme, Warehouse
from .programme_questions import QUESTIONS, SEGMENTS, TRAITS, many_segments, many_traits
from .rows import Sample, per_round, ratio
from .system import Answer, Gets, Ingest, parse_answers
from .truth import Mismatch

WATCHED = 10


def load(ctx: Context, warehouse: Warehouse, folder: str, kind: type[Programme] = Programme) -> None:
    ctx.say(f"loading {warehouse.members:,} members and their events")
    system, part = kind(ctx.programs, folder + ".new", ctx.layout), ctx.scratch("part.jsonl")
    try:
        system.start()
        for path in warehouse.files(part):
            system.ingest(path)
        system.stop_nodes(cleanly=True)
    finally:
        system.kill()
    os.rename(system.folder, folder)


def canonical(answer: Any) -> list[tuple[object, ...]]:
    rows = [[answer]] if isinstance(answer, int) else answer
    return sorted(tuple(Decimal(c) if str(c).lstrip("-")[0].isdigit() else c for c in row) for row in rows)


def ask(system: Programme, is_saved: bool, repeats: int) -> dict[str, Answer]:
    forms = {q.name: q.saved if is_saved else q.ask for q in QUESTIONS}
    text = "".join("\t".join([kind, f"q{i}", *texts]) + "\n" for i, (kind, *texts) in enumerate(forms.values()))
    answers = parse_answers(machine.run([system.client, "ask", system.router, str(repeats)], text=text).text)
    return dict(zip(forms, answers.values()))


def week_of(today: int) -> str:
    """29 February falls on 1 March in other years."""
    days = [date(1970, 1, 1) + timedelta(days=today + i) for i in range(7)]
    leap = [229 for d in days if (d.month, d.day, (d - timedelta(days=1)).day) == (3, 1, 28)]
    return ", ".join(map(str, [d.month * 100 + d.day for d in days] + leap))


def define(system: Programme, traits: dict[str, str], segments: dict[str, str]) -> None:
    for kind, definitions in (("trait", traits), ("segment", segments)):
        for name, text in definitions.items():
            system.cluster.ctl(kind, "define", name, text)


def drop(system: Programme, traits: dict[str, str], segments: dict[str, str]) -> None:
    for kind, definitions in (("segment", segments), ("trait", traits)):
        for name in reversed(definitions):
            system.cluster.ctl(kind, "drop", name)


def questions(ctx: Context, system: Programme, warehouse: Warehouse) -> None:
    rounds: dict[str, list[dict[str, Answer]]] = {"oneid": [], "DuckDB": [], "saved": []}
    for _ in range(ctx.size.rounds):
        ctx.quiet()
        rounds["oneid"].append(ask(system, False, ctx.size.repeats))
        rounds["DuckDB"].append({q.name: warehouse.answer(q.sql.format(t=ctx.today, week=week_of(ctx.today)),
                                                          min(ctx.size.repeats, 3)) for q in QUESTIONS})
        define(system, TRAITS, SEGMENTS)
        system.settle()
        rounds["saved"].append(ask(system, True, ctx.size.repeats))
        drop(system, TRAITS, SEGMENTS)
    for q in QUESTIONS:
        found = [canonical(r[q.name].value) for side in rounds.values() for r in side]
        if any(answer != found[0] for answer in found):
            raise Mismatch(f"{q.name}: the answers differ: {[answer[:3] for answer in found]}")
        ours, theirs, saved = (Sample([statistics.median(r[q.name].ms) for r in side]) for side in rounds.values())
        ctx.rows.add(q.name, "ms", ours, {warehouse.name: theirs})
        ctx.rows.add(f"{q.name}, DuckDB to oneid", "times", ratio(theirs, ours))
        ctx.rows.add(f"{q.name}, saved", "ms", saved)


def read(ctx: Context, system: Programme, command: str, ids: str) -> Gets:
    run = machine.run([system.client, command, system.router, ids, "1", str(ctx.size.get_seconds)], system.pids())
    r = json.loads(run.text)
    if r["missed"]:
        raise Mismatch(f"{command}: {r['missed']} of {r['n']} answers are missing or incomplete")
    return Gets(r["ops_s"], r["p50_us"], r["p99_us"], run.server_s * 1e6 / r["n"], run.others)


def sidebar(ctx: Context, system: Programme, members: int) -> None:
    ids = ctx.scratch("members.txt")
    with open(ids, "w", encoding="ascii") as f:
        f.writelines(f"member:m{pid}\n" for pid in random.Random(1).choices(range(members), k=100000))
    define(system, many_traits(), many_segments())
    system.settle()
    pairs = [(read(ctx, system, "sidebar", ids), read(ctx, system, "get", ids)) for _ in range(ctx.size.rounds)]
    drop(system, many_traits(), many_segments())
    for name in ("p50", "p99"):
        ours, profile = (per_round(lambda g, name=name: getattr(g, f"{name}_us") / 1e3, side) for side in zip(*pairs))
        ctx.rows.add(f"sidebar, {name}", "ms", ours, {"a profile": profile})
        ctx.rows.add(f"sidebar, {name}, to a profile", "times", ratio(ours, profile))


def ingest(ctx: Context, system: Programme, warehouse: Warehouse) -> None:
    """The side that goes first alternates, because the state grows."""
    parts = iter(range(100))

    def take() -> Ingest:
        path = warehouse.write_new_day(ctx.scratch("part.jsonl"), next(parts), min(ctx.size.load_requests, 400000))
        system.settle()
        result: Ingest = system.ingest(path)
        return result

    def take_with_definitions() -> Ingest:
        watched = list(many_traits())[:WATCHED]
        define(system, many_traits(), many_segments())
        for name in watched:
            system.cluster.ctl("watch", "--fields", name, "--once")
        system.cluster.ctl("segment", "refresh")
        result = take()
        for name in watched:
            system.cluster.ctl("watch", "--fields", name, "--stop")
        drop(system, many_traits(), many_segments())
        return result

    take()
    runs: dict[bool, list[Ingest]] = {True: [], False: []}
    for i in range(ctx.size.rounds + 1):
        for has_definitions in (i % 2 == 0, i % 2 == 1):
            runs[has_definitions].append(take_with_definitions() if has_definitions else take())
    ours, plain = (per_round(lambda r: r.per_second, side) for side in runs.values())
    ctx.rows.add("ingest with definitions", "events/s", ours, {"without": plain})
    ctx.rows.add("ingest with definitions, to without", "times", ratio(ours, plain))


def measures(ctx: Context, args: argparse.Namespace) -> None:
    members = args.members or (1000000 if ctx.size.full and not ctx.size.is_trial else ctx.size.persons)
    loaded = ctx.scratch(f"measures-{members}-{ctx.layout.nodes}-{ctx.layout.shards}-{ctx.today}")
    system, was_kept = Programme(ctx.programs, ctx.scratch("measures"), ctx.layout), os.path.exists(loaded)
    for warehouse in ctx.peers(Warehouse):
        try:
            warehouse.start()
            warehouse.make(members, ctx.today)
            if not was_kept:
                load(ctx, warehouse, loaded)
            system.start_with(f"{loaded}/data")
            questions(ctx, system, warehouse)
            sidebar(ctx, system, members)
            ingest(ctx, system, warehouse)
        finally:
            warehouse.stop()
            system.stop()
            if not (args.keep or was_kept):
                shutil.rmtree(loaded, ignore_errors=True)
