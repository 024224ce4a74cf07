"""The cost of a following backup, and the time of a restore beside PostgreSQL's of the same members."""
import json
import os
import re
import shutil
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext

from . import machine
from .context import Context
from .members import Members
from .oneid import Oneid
from .postgresql import PostgreSQL
from .rows import Sample, ratio
from .suite_rejoin import population
from .suite_scale import amount
from .truth import Mismatch

RATE, LATENCY_ROUNDS_S = 2000, 6
MESSAGE_ID = re.compile(r'"message_id":"m(\d+)(?:-(\d+))?"')


def write_members(members: Members, path: str) -> None:
    """PostgreSQL's tables want a UUID, points and a category."""

    def as_uuid(m: re.Match[str]) -> str:
        return f'"message_id":"{int(m[1]):024x}{int(m[2] or -1) + 1:08x}"'

    with open(path, "w", encoding="ascii", buffering=1 << 20) as out:
        for i in range(members.copies):
            for line in members.copy(i):
                line = line.replace('"source":"pos",', '"source":"pos","add":{"points":1},')
                out.write(MESSAGE_ID.sub(as_uuid, line, 1).replace('"order",', '"order","category":"c0",'))


def size_mb(folder: str) -> float:
    return sum(os.path.getsize(f"{top}/{name}") for top, _, names in os.walk(folder) for name in names) / 1e6


class Backed:
    """A cluster and its archive."""

    def __init__(self, ctx: Context) -> None:
        self.ctx, self.system, self.archive = ctx, ctx.oneid(), ctx.scratch("archive")
        self.command_s: list[float] = []  # of each restore, without the start

    def command(self, verb: str, *options: str) -> list[str]:
        return [f"{self.ctx.programs}/oneid-backup", verb, self.archive, "-c", self.system.cluster.file, *options]

    def behind_s(self) -> float:
        ranges = json.loads(machine.run(self.command("list", "--json")).text)["ranges"]
        return float(time.time() - ranges[-1]["to_ms"] / 1000)

    def restore_s(self, members: int) -> float:
        """From an empty data folder until a count answers."""
        cluster = self.system.cluster
        self.system.kill()
        shutil.rmtree(f"{cluster.folder}/data")
        os.sync()
        began = time.monotonic()
        self.command_s.append(machine.run(self.command("restore", "--yes")).wall_s)
        found = cluster.start().count("true")
        took = time.monotonic() - began
        if found != members:
            raise Mismatch(f"the restored cluster has {found} members instead of {members}")
        return took

    @contextmanager
    def following(self) -> Iterator[None]:
        """Begins once the backup has caught up, so its copies are not measured."""
        began = time.time()
        with subprocess.Popen(self.command("run", "--follow"), stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as process:
            try:
                self.system.cluster.wait(lambda: self.behind_s() < time.time() - began, "the backup follows")
                self.system.settle(self.ctx.size.quiet_seconds)
                yield
            finally:
                process.terminate()

    @contextmanager
    def watching(self, behind: list[float]) -> Iterator[None]:
        done = threading.Event()

        def look() -> None:
            while not done.wait(0.5):
                behind.append(self.behind_s())

        thread = threading.Thread(target=look)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()


class BaseBackup(PostgreSQL):
    """A compressed base backup, as the archive is compressed."""

    def take(self, folder: str) -> None:
        shutil.rmtree(folder, ignore_errors=True)
        self._sql("checkpoint")
        machine.run([f"{self.bin}/pg_basebackup", "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres",
                     "-D", folder, "--format=tar", "--compress=client-zstd:1", "--wal-method=fetch",
                     "--checkpoint=fast"], folder="/")

    def restore_s(self, folder: str, members: int) -> float:
        """The server syncs the unpacked files itself, at its recovery."""
        self.stop()
        os.sync()
        began = time.monotonic()
        os.makedirs(f"{self.folder}/db", mode=0o700)
        os.chmod(self.folder, 0o755)
        self._own(f"{self.folder}/db")
        machine.run(["tar", "-C", f"{self.folder}/db", "--zstd", "-xf", f"{folder}/base.tar.zst"])
        self._launch(())
        self.process.wait_until(self._is_ready, "PostgreSQL answers")
        found = int(self._psql("-At", "-c", "select count(*) from profile"))
        took = time.monotonic() - began
        if found != members:
            raise Mismatch(f"the restored {self.name} has {found} members instead of {members}")
        return took


def restores(ctx: Context, ours: Backed, members: Members, path: str, import_s: float) -> None:
    label, folder = amount(members.total), ctx.scratch("base-backup")
    peers = ctx.peers(BaseBackup) if shutil.which("zstd") else []
    rounds: list[float] = []
    theirs: list[float] = []
    try:
        for peer in peers:
            peer.start(peer.variants[0])
            peer.ingest(path)
            peer.take(folder)
        for _ in range(ctx.size.rounds):
            ctx.quiet()
            rounds.append(ours.restore_s(members.total))
            ours.system.settle(ctx.size.quiet_seconds)
            theirs += [peer.restore_s(folder, members.total) for peer in peers]
        ctx.rows.add(f"backup of {label}: size", "MB", size_mb(ours.archive), {p.name: size_mb(folder) for p in peers})
    finally:
        for peer in peers:
            peer.stop()
        shutil.rmtree(folder, ignore_errors=True)
    name = f"restore of {label}, until a count answers"
    ctx.rows.add(name, "s", Sample(rounds), {p.name: Sample(theirs) for p in peers})
    ctx.rows.add("  of which oneid-backup restore; then the node builds its segment index", "s", Sample(ours.command_s))
    if peers:
        ctx.rows.add(f"{name}, to PostgreSQL", "times", ratio(Sample(rounds), Sample(theirs)))
    ctx.rows.add(f"{name}, to their import of {import_s:.1f} s", "times", Sample([s / import_s for s in rounds]))


def loads(ctx: Context, system: Oneid, seed: int) -> tuple[float, float]:
    """The rate of a bulk ingest, and the p99 of single events in ms."""
    seconds = 1 if ctx.size.is_trial else LATENCY_ROUNDS_S
    single, _ = system.load("ingest", *population(RATE * seconds, 2 * seed + 1), "--rate", RATE)
    bulk, _ = system.load("ingest", *population(2 * ctx.size.load_requests, 2 * seed + 2), "--in-flight", 2048)
    return bulk["requests_per_s"], single["latency_us"]["p99"] / 1e3


def costs(ctx: Context, ours: Backed) -> None:
    figures: dict[bool, list[tuple[float, float]]] = {True: [], False: []}
    behind: list[float] = []
    loads(ctx, ours.system, 0)  # a restored node's first checkpoint saves its whole index
    for i in range(2 * (2 * ctx.size.rounds - 1)):
        is_followed = i % 4 in (0, 3)
        ours.system.settle(ctx.size.quiet_seconds)
        with ours.following() if is_followed else nullcontext(), ours.watching(behind if is_followed else []):
            figures[is_followed].append(loads(ctx, ours.system, i + 1))
    rates, p99s = ({k: Sample([pair[at] for pair in pairs]) for k, pairs in figures.items()} for at in (0, 1))
    ctx.rows.add("ingest with a following backup", "events/s", rates[True], {"without": rates[False]})
    ctx.rows.add("  to that without", "times", ratio(rates[True], rates[False]))
    ctx.rows.add(f"p99 at {RATE:,} events/s with a following backup", "ms", p99s[True], {"without": p99s[False]})
    ctx.rows.add("  to that without", "times", ratio(p99s[True], p99s[False]))
    ctx.rows.add("events that are not yet restorable, at most", "s", max(behind))


def backup(ctx: Context) -> None:
    ours, path = Backed(ctx), ctx.scratch("members.jsonl")
    members = Members(ctx.base.truth, ctx.size.copies[0], ctx.today)
    shutil.rmtree(ours.archive, ignore_errors=True)
    write_members(members, path)
    try:
        ours.system.start()
        ctx.quiet()
        import_s = ours.system.ingest(path).seconds
        ours.system.settle(ctx.size.quiet_seconds)
        ctx.rows.add(f"backup of {amount(members.total)}", "s", machine.run(ours.command("run")).wall_s)
        restores(ctx, ours, members, path, import_s)
        machine.run(ours.command("run"))
        costs(ctx, ours)
    finally:
        ours.system.stop()
        shutil.rmtree(ours.archive, ignore_errors=True)
