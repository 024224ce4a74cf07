"""The part `large` of the suite `growth`: a state three times as large as the node's memory."""
import json
import os
import shutil
import subprocess
from contextlib import contextmanager, nullcontext
from dataclasses import asdict, dataclass

from . import cgroup, machine
from .growth import DEADLINE_MS, IN_FLIGHT, Growing, Stream, expected_in
from .oneid import checked_load
from .questions import Question
from .rows import Sample, ratio
from .single import compare
from .suite_growth import is_last_day, report_slice, stream_of, verify
from .truth import Mismatch

MEMORY_AN_EVENT, LEAST_MEMORY = 60, 1 << 30  # bytes; the state takes over 180 an event
HOT_MEMBERS = 2000
CACHED_RATE, COLD_RATE = 1000, 500  # reads a second
TEN_TERMS = "(tag(new) or tag(vip) or tag(t09))"  # the beginning of that question in expected.json
FAILURES = (Mismatch, RuntimeError, AssertionError, OSError, subprocess.SubprocessError)


@dataclass
class Progress:
    """What a kept folder holds."""

    members: int
    events: int
    today: int
    loaded: int = 0
    has_updates: bool = False  # events beyond the stream, so expected.json no longer holds


@contextmanager
def in_background(command):
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


class Large:
    def __init__(self, ctx, system, progress, limit):
        self.ctx, self.system, self.progress, self.limit = ctx, system, progress, limit
        self.stream = Stream(ctx.programs, progress.members, progress.events, progress.today)
        self.title = f"{self.stream} in " + (f"{limit / 1e9:.1f} GB" if limit else "all memory")

    def save(self):
        with open(f"{self.system.folder}/progress.json", "w", encoding="ascii") as f:
            json.dump(asdict(self.progress), f)

    def load_until(self, until):
        """Returns the rate of each tenth, or part of one, that was loaded."""
        rates = []
        for i, (_, end) in enumerate(self.stream.slices(10), 1):
            end = min(end, until)
            if end > self.progress.loaded:
                figures = self.system.take(self.stream, self.progress.loaded, end)
                self.progress.loaded = end
                self.save()
                report_slice(self.ctx, f"{self.title}, tenth {i}", self.system, figures)
                rates.append(figures.per_second)
        return rates

    def load(self):
        rates = self.load_until(self.stream.events)
        if rates:
            self.ctx.rows.add(f"{self.title}, ingest, the slowest of {len(rates)} tenths", "events/s", min(rates))
        self.system.settle(600)
        self.ctx.rows.add(f"{self.title}, state to memory", "times", self.system.data_bytes() / self.limit)

    # --- reads ---

    def _get_options(self, *options):
        return [*self.stream.options, "--deadline", DEADLINE_MS, *options]

    def _get_hot(self, *options):
        share = min(1, HOT_MEMBERS / self.stream.members)
        return self.system.load("get", *self._get_options("--skew", f"hotspot:{share:.12f}/1", *options))[0]

    def _get_cached(self, seconds):
        return self._get_hot("--rate", CACHED_RATE, "--warmup", 1, "--duration", 1 + seconds)

    def _get_cached_beside_cold(self, seconds):
        """The results of both clients. Cold reads ask for any member, so most of them miss the cache."""
        options = self._get_options("--rate", COLD_RATE, "--duration", seconds + 1.5)
        with in_background(self.system.load_command("get", *options)) as cold:
            cached = self._get_cached(seconds)
            text = cold.communicate()[0]
        if not text:
            raise RuntimeError(f"the client of the cold reads exited with {cold.returncode}")
        return cached, checked_load(text)

    def reads(self):
        size, pids = self.ctx.size, self.system.node_pids()
        self._get_hot("--requests", 20 * min(HOT_MEMBERS, self.stream.members))  # reaches each of their identities
        self.ctx.quiet()
        before, rounds = machine.io_of(pids, "read_bytes"), []
        for _ in range(size.rounds):
            rounds.append((self._get_cached(size.single_seconds), *self._get_cached_beside_cold(size.single_seconds)))
        self._report_reads(*zip(*rounds), machine.io_of(pids, "read_bytes") - before)

    def _report_reads(self, alone, beside, cold, read_bytes):
        def sample(results, quantile):
            return Sample([r["latency_us"][quantile] / 1e3 for r in results])

        rows, cached = self.ctx.rows, f"{self.title}, {CACHED_RATE:,} cached profiles/s"
        for name, results in ((f"{cached} alone", alone), (f"{cached} beside cold reads", beside),
                              (f"{self.title}, {COLD_RATE} cold reads/s", cold)):
            for quantile in ("p50", "p99"):
                rows.add(f"{name}, {quantile}", "ms", sample(results, quantile))
        rows.add(f"{self.title}, read from the disk", "B a cold read", read_bytes / sum(r["requests"] for r in cold))
        rows.add(f"{cached}, p99: beside cold reads to alone", "times",
                 ratio(sample(beside, "p99"), sample(alone, "p99")))

    # --- the other steps ---

    def _ask(self, how, expr):
        answer = self.system.ask([Question("ten_terms", expr, None)], self.ctx.size.repeats * 3)["ten_terms"]
        self.ctx.rows.add(f"{self.title}, ten terms, {how}", "ms", Sample(answer.ms))
        return answer.value

    def questions(self):
        segment = next(s for s in expected_in(self.system.folder)["segments"] if s["expr"].startswith(TEN_TERMS))
        self.system.cluster.ctl("segment", "drop", "ten_terms", check=False)  # an interrupted run leaves it behind
        counts = {"ad hoc": self._ask("ad hoc", segment["expr"])}
        self.system.cluster.ctl("segment", "define", "ten_terms", segment["expr"], "--deadline", str(DEADLINE_MS))
        counts["saved"] = self._ask("saved", "segment(ten_terms)")
        self.system.drop("ten_terms")
        is_known = is_last_day(self.stream) and not self.progress.has_updates
        compare("ten terms", counts, dict.fromkeys(counts, segment["count"] if is_known else counts["ad hoc"]))

    def check(self):
        if self.progress.has_updates:
            self.ctx.say("no check of profiles: the step restart has changed them")
        else:
            verify(self.ctx, self.system, self.stream)

    def restart(self):
        """Each kill follows a burst of events at once, so that the node has a log to replay."""
        self.progress.has_updates = True
        self.save()
        seconds, burst = [], self.ctx.size.load_requests // 5
        for _ in range(self.ctx.size.rounds):
            expected = self.system.totals()
            expected["events"] += burst
            del expected["identities"]  # an update may name one that the stream left out
            self.system.load("run", "--mix", "update=1", *self.stream.options, "--requests", burst,
                             "--in-flight", IN_FLIGHT, "--deadline", DEADLINE_MS)
            self.system.stop_nodes(cleanly=False)
            seconds.append(self.system.start_nodes())
            self.ctx.say(f"serves {seconds[-1]:.1f} s after kill -9")
            compare(self.system.name, self.system.totals(), expected)
        self.ctx.rows.add(f"{self.title}, serves after kill -9, the slowest of {len(seconds)}", "s", max(seconds))

    def run_steps(self, names):
        """A step that fails does not keep the others from running."""
        failures = []
        for name in names:
            try:
                getattr(self, name)()
            except FAILURES as e:
                self.ctx.rows.skip(f"{self.title}, {name}", f"failed: {str(e).strip()[:200]}")
                failures.append(e)
        if failures:
            raise failures[0]


def kept_progress(folder, stream):
    """The progress of a kept folder, or None. Other sizes are refused, because a load takes long."""
    if not os.path.exists(f"{folder}/progress.json"):
        return None
    with open(f"{folder}/progress.json", encoding="ascii") as f:
        kept = Progress(**json.load(f))
    if (kept.members, kept.events) != (stream.members, stream.events):
        raise RuntimeError(f"{folder} holds {kept.members:,} members and {kept.events:,} events: "
                           "give those sizes, or remove it")
    return kept


@contextmanager
def serving(ctx, stream, progress, limit):
    """Yields the suite on a node that has `limit` bytes of memory, or with 0 all of the machine's."""
    with cgroup.limited(limit) if limit else nullcontext(()) as prefix:
        system = Growing(ctx.programs, ctx.scratch("large"), ctx.layout.shards, prefix)
        cgroup.drop_cache(system.folder)
        try:
            system.start()
            ctx.quiet()
            yield Large(ctx, system, progress, limit)
        finally:
            system.kill()


def measure(ctx, args, stream, progress):
    limit = stream.events * MEMORY_AN_EVENT
    if args.limited_events:
        if progress.loaded < stream.events - args.limited_events:
            with serving(ctx, stream, progress, 0) as suite:
                suite.load_until(stream.events - args.limited_events)
                suite.system.settle(600)
        limit = machine.disk_bytes(f"{ctx.scratch('large')}/data") // 3
    limit = args.memory_mb * 10**6 if args.memory_mb else max(LEAST_MEMORY, limit)
    with serving(ctx, stream, progress, limit) as suite:
        suite.load()
        suite.run_steps(args.steps)


def large(ctx, args):
    stream, folder = stream_of(ctx, args, 10000000, 10), ctx.scratch("large")
    kept = kept_progress(folder, stream)
    try:
        with cgroup.limited(LEAST_MEMORY):  # refuses before a long load
            pass
        if kept:
            ctx.say(f"going on with {folder}, which has the first {kept.loaded:,} events")
            if kept.loaded < kept.events:
                ctx.say("the next tenth may repeat events of the interrupted run, which cost less")
        else:
            shutil.rmtree(folder, ignore_errors=True)
            os.makedirs(folder)
            stream.generate(folder)
        measure(ctx, args, stream, kept or Progress(stream.members, stream.events, stream.today))
    except cgroup.Unavailable as e:
        ctx.rows.skip(f"{stream} in limited memory", str(e))
    finally:
        if not (args.keep or kept):
            shutil.rmtree(folder, ignore_errors=True)
