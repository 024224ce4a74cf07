"""Requests one by one on tests/support/cluster.yml, beside PostgreSQL and the machine's floor. One system runs at a time."""
import itertools
import os
import time

from . import machine
from .rows import Sample
from .single import WARMUP_S, Floor, Population, Replicated, Shipped, running

COLUMNS = (("p50_ms", "p50", "ms"), ("p99_ms", "p99", "ms"), ("all_us", "CPU of all processes", "µs a request"),
           ("client_us", "CPU of the client alone", "µs a request"))
PEOPLE_KINDS = ("create", "merge")
LAYOUTS = (1, 6)  # shards: those of `init --members` for a small brand, and those of cluster.yml
MERGE_P50 = 1.0  # the target with one shard, to PostgreSQL
MERGES_A_MEMBER = 4  # more would reach the limit of unionids
QUORUMS = {"postgresql": 1, "postgresql-both": 2}
SETTLE_S = 15  # the first schema reaches all shards, and leaders move to their preferred nodes


class Single:
    def __init__(self, ctx, args):
        self.ctx, self.parts = ctx, args.parts
        self.seconds = args.seconds or ctx.size.single_seconds
        rates = args.rates or [(rate, None) for rate in ((100,) if ctx.size.is_trial else (300, 1000, 3000))]
        self.runs = [(rate, seconds or self.seconds) for rate, seconds in rates]
        self.many_shards, self.idle_shards = (8, 12) if ctx.size.is_trial else (100, 1000 if ctx.size.full else 100)
        self.population = Population(ctx.programs, ctx.folder, args.members or ctx.size.persons // 3)
        self.floors = ctx.peers(Floor) if "floor" in self.parts else []

    def oneid(self, **layout):
        return Shipped(self.ctx.programs, self.ctx.scratch("oneid"), **layout)

    def report(self, title, timings):
        """The first of {label: Timing} is the row's value, the others are its peers."""
        (label, first), *peers = timings.items()
        for field, column, unit in COLUMNS:
            self.ctx.rows.add(f"{title}, {column}: {label}", unit, Sample([getattr(first, field)], [t.others for t in timings.values()]),
                              {name: getattr(t, field) for name, t in peers})

    def report_ratios(self, title, ours, peers, p50_target=None):
        """`ours` has a Timing for each of LAYOUTS, and `peers` is {label: Timing}. The target is that of one shard."""
        for (shards, timing), (label, theirs) in itertools.product(zip(LAYOUTS, ours), peers.items()):
            for field, column, _ in COLUMNS[:3]:
                self.ctx.rows.add(f"{title}, {column}: {shards} shard{'s' * (shards > 1)} to {label}", "times",
                                  Sample([getattr(timing, field) / getattr(theirs, field)], [timing.others, theirs.others]),
                                  at_most=p50_target if (shards, column) == (1, "p50") else None)

    def time_events(self, system, label):
        """{label: a Timing for each run}."""
        timings = []
        os.sync()  # the write-back of the set-up would slow the first syncs
        self.ctx.quiet()
        for rate, seconds in self.runs:
            t = system.events(rate, seconds)
            self.ctx.say(f"{label}, {rate:,}/s: p50 {t.p50_ms:.2f} ms, p99 {t.p99_ms:.2f} ms, {t.all_us:.0f} µs of CPU an event")
            timings.append(t)
        return {label: timings}

    def events_of_oneid(self, part, **layout):
        if part not in self.parts:
            return {}
        with running(self.oneid(**layout), self.population) as system:
            return self.time_events(system, system.name)

    def events_of_peers(self):
        results, quorums = {}, [n for part, n in QUORUMS.items() if part in self.parts]
        for peer in self.ctx.peers(Replicated) if quorums else ():
            with running(peer, self.population):
                for n in quorums:
                    peer.set_quorum(n)
                    results |= self.time_events(peer, f"{peer.name}, ANY {n} of 2 standbys")
        return results

    def events(self):
        one, few = (self.events_of_oneid("events", shards=shards) for shards in LAYOUTS)
        many, peers = self.events_of_oneid("shards", shards=self.many_shards), self.events_of_peers()
        results = one | few | many | peers
        for floor in self.floors:
            results |= self.time_events(floor, floor.name)
        for i, (rate, seconds) in enumerate(self.runs if results else ()):
            title = f"{rate:,} events/s one by one, {seconds} s"
            self.report(title, {label: timings[i] for label, timings in results.items()})
            self.report_ratios(title, [t[i] for t in (one | few).values()], {label: t[i] for label, t in peers.items()})
            for a, b in zip(many.values(), few.values()):
                for field, column, _ in COLUMNS[:3]:
                    self.ctx.rows.add(f"{title}, {column}: {self.many_shards} shards to 6", "times", getattr(a[i], field) / getattr(b[i], field))

    def time_people(self, system, rate):
        """{kind: Timing}. Each merge takes one of the people that were just created."""
        timings = {}
        for kind in PEOPLE_KINDS:
            os.sync()
            self.ctx.quiet()
            timings[kind] = system.events(rate, self.seconds, kind)
        return timings

    def people(self):
        rate = 100 if self.ctx.size.is_trial else 1000
        if rate * (WARMUP_S + self.seconds) > MERGES_A_MEMBER * self.population.persons:
            self.ctx.rows.skip("events that create and merge people", "too few --members for these --seconds")
            return
        results = {}
        for shards in LAYOUTS:
            with running(self.oneid(shards=shards), self.population) as system:
                results[system.name] = self.time_people(system, rate)
        for peer in self.ctx.peers(Replicated):
            with running(peer, self.population):
                peer.set_quorum(1)
                results[f"{peer.name}, ANY 1 of 2 standbys"] = self.time_people(peer, rate)
        for kind in PEOPLE_KINDS:
            title = f"{rate:,} events/s that {kind} people, {self.seconds} s"
            timings = {label: by_kind[kind] for label, by_kind in results.items()}
            self.report(title, timings)
            ours = [timings.pop(label) for label in list(timings)[:len(LAYOUTS)]]
            self.report_ratios(title, ours, timings, MERGE_P50 if kind == "merge" else None)

    def reads(self, replicas, leases=False):
        with running(self.oneid(replicas=replicas, leases=leases), self.population) as system:
            self.ctx.quiet()
            timings = {system.name: system.reads(self.seconds)}
        timings |= {floor.name: floor.reads(1 if leases else replicas, self.seconds) for floor in self.floors}
        self.report("profile, 1 in flight", timings)

    def idle(self, shards):
        system, rows = self.oneid(shards=shards), self.ctx.rows
        try:
            system.start()
            system.wait_for_leaders()
            time.sleep(min(SETTLE_S, 3 * self.seconds))
            pids = system.pids()
            run = machine.run(["sleep", str(self.seconds)], pids)
            rows.add(f"idle, CPU: {system.name}", "% of a core", 100 * run.server_s / run.wall_s)
            rows.add(f"idle, threads: {system.name}", "threads", machine.threads_of(pids))
            rows.add(f"idle, memory of the nodes: {system.name}", "MB", machine.memory_of(system.node_pids()) / 1e6)
        finally:
            system.stop()


def single(ctx, args):
    """`args` has the options of the suite: parts, rates, seconds and members."""
    suite = Single(ctx, args)
    suite.events()
    if "people" in args.parts:
        suite.people()
    for replicas, leases in ((3, False), (3, True), (1, False)) if "profile" in args.parts else ():
        suite.reads(replicas, leases)
    for shards in (6, suite.idle_shards) if "idle" in args.parts else ():
        suite.idle(shards)
