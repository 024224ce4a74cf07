"""The fixed workloads: a script for the program `costs` (main.c), and the answers that it must get.

They run one after the other on one state. Each writing workload has two rounds. A round ends with a checkpoint, and
the workload with a fold.
"""
import datetime
import hashlib
import json
import random
import sys
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/bench"))
from lib.machine import free_ports  # noqa: E402
from lib.programme_questions import many_segments, many_traits  # noqa: E402

NOW_MS = 1781496000000  # 2026-06-15 12:00 in the schema's zone
DAY_MS = 86400000
MEMBERS = 500
WINDOW = 250  # events in flight
PROBES = 50  # lone requests, whose commits are counted
WATCHED = 10  # as in the benchmark's suite `measures`

HEAD = """cluster: costs
data: ./data
shards: 4
replicas: 1
nodes: [{id: 1, listen: "tcp://127.0.0.1:2"}]
routers: [{id: 1, listen: "tcp://127.0.0.1:1"}]
security: none
"""
# The benchmark's definitions need these traits and this event. An idle minute would cost more than a checkpoint.
# Valgrind has little address space.
EDITS = {"\ntraits:\n": "\ntraits:\n  - {name: baby_birth, type: date}\n"
                        "  - {name: lat, type: number}\n  - {name: lon, type: number}\n",
         "\nevents:\n": "\nevents:\n  refund: {fields: {amount: number}, metrics: [count, sum(amount)], "
                        "keep_days: 400}\n",
         "checkpoint_seconds: 60": "checkpoint_seconds: 2", "# map_gb: 256": "map_gb: 1"}
# Only the workload EARNED has these rules. It has its own state, and the requests of `order` without points.
EARNED = "earned_order"
RULES = """    earn:
      - {counter: points, of: amount, rate: 1, from: 2025-01-01}
      - {counter: points, of: amount, rate: 1, from: 2026-06-01, until: 2026-06-18}
      - {counter: points, of: line.amount, rate: 0.1, from: 2025-01-01, where: "category = c07"}
"""
# Likewise: BONUS has each kind of bonus, and RATES as many plain rules. All days match that of the counted orders.
BONUS, RATES = "bonus_order", "rates_order"
BONUSES = ["per: 3, gives: 1", "rate: 1, days: [8, 15]", "rate: 1, weekdays: [mon]",
           'rate: 1, if: "city != city0 and not tag(staff)"']
GIFTS = {BONUS: "gives: 50, birthday: {of: birth, in: month, once: year}", RATES: "gives: 50"}
# A year's orders with a rate by level: before the day of `rated`, after it, and after it newest first.
LEVEL, RATED, LATE = YEARS = "level_order", "rated_order", "late_order"
YEAR_ORDERS, GOLD = 16, 5000
LEVEL_EDITS = {
    "growth,     type: counter": "growth, type: counter, ledger: true, expires: {months: 12, at: month_end}",
    "\n  by: growth\n": "\n  by: growth\n  keep: rolling\n",
    "\n  order:\n": """
  order:
    inherit: {fields: {guide: guide}, from: 2025-01-01}
    earn:
      - {counter: points, of: amount, rate: 1, from: 2025-01-01}
      - {counter: growth, of: amount, rate: 1, from: 2025-01-01}
      - {counter: points, of: amount, rate: 1, from: 2025-01-01, level: [gold, black]}
"""}
# These have states of their own too. Those of SHARDS count only entries: valgrind cannot map 64 shards.
SHARDS = {"event_at_6": 6, "event_at_64": 64}
# One packed shard. An event's member is a random number to this power: with 4, a tenth of them get over half.
PACKED = {"packed_uniform": 1, "packed_skewed": 4}
APART = (EARNED, RATES, BONUS, *YEARS, "coupon_order", "watched_event", "http_read", *SHARDS, *PACKED)
# These workloads have only some figures, and run without valgrind.
OWN_COLUMNS = {**dict.fromkeys(SHARDS, ("entries",)),
               **dict.fromkeys(PACKED, ("rows_unpacked", "rows_packed", "patched_bytes", "file_bytes"))}
IMPORT_WINDOW = 4096  # the most that an import keeps in flight at one router
KEY = "key-of-the-costs"

Json = dict[str, Any]


class Failed(Exception):
    pass


def with_six_rules(text: str, only: str) -> str:
    rules = [*(f"points, of: amount, {bonus if only == BONUS else 'rate: 1'}" for bonus in BONUSES),
             f"points, {GIFTS[only]}", "waiting, of: amount, rate: 1"]
    earn = "".join(f"      - {{counter: {rule}, from: 2025-01-01}}\n" for rule in rules)
    start = ", pending_from: earned" if only == BONUS else ""
    text = text.replace("\ntraits:\n", f"\ntraits:\n  - {{name: waiting, type: counter, pending_days: 7{start}}}\n")
    return text.replace("\n  order:\n", f"\n  order:\n    earn:\n{earn}")


def cluster_file(only: str | None = None) -> str:
    """The schema and limits of the benchmarks, on one node."""
    measured = (ROOT / "tests/support/cluster.yml").read_text()
    text = HEAD + measured[measured.index("\ntimezone:"):]
    for old, new in (*EDITS.items(), *(LEVEL_EDITS.items() if only in YEARS else ())):
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    text = text.replace("shards: 4", f"shards: {1 if only in PACKED else SHARDS.get(only or '', 4)}", 1)
    if only == "http_read":
        text += (f'gateways: [{{id: 1, listen: "http://127.0.0.1:{free_ports(1)[0]}"}}]\n'
                 f'sources: [{{name: app, key_sha256: "{hashlib.sha256(KEY.encode()).hexdigest()}", may: [read]}}]\n')
    if only in YEARS:
        year = 2100 if only == LEVEL else 2025
        return text.replace("\n  order:\n", f"\n  order:\n    rated: {{from: {year}-01-01}}\n")
    if only and only in GIFTS:
        return with_six_rules(text, only)
    return text.replace("\n  order:\n", f"\n  order:\n{RULES}") if only == EARNED else text


@dataclass
class Person:
    ids: dict[str, str]
    city: str = ""
    points: int = 0
    events: Counter[str] = field(default_factory=Counter)
    orders: list[tuple[int, int]] = field(default_factory=list)  # days ago, cents
    n_ids: int = 0
    gift_month: int = 0  # of the birthday, until an order has had its gift

    def earn_bonuses(self, ago: int, cents: int) -> int:
        day = datetime.date(1970, 1, 1) + datetime.timedelta(NOW_MS // DAY_MS - ago)
        gift = 50 if day.month == self.gift_month else 0
        self.gift_month = 0 if gift else self.gift_month
        rate = (day.day in (8, 15)) + (day.weekday() == 0) + (self.city != "city0")
        return cents // 300 + cents * rate // 100 + gift

    def points_by_level(self) -> int:
        """All orders lie within a year, so the level follows their sum."""
        points = growth = 0
        for _, cents in sorted(self.orders, key=lambda order: -order[0]):
            points += cents * (2 if growth >= GOLD else 1) // 100
            growth += cents // 100
        return points

    def spent(self, days: int) -> list[int]:
        return [cents for ago, cents in self.orders if ago < days]


@dataclass
class Span:
    """The numbers of a workload's counted requests, and of its probes."""

    counted: range
    probes: range


class Script:
    def __init__(self, only: str | None = None, members: int = MEMBERS) -> None:
        """`only`: the script counts that workload alone, and ends with it."""
        self.only = only
        self.dice = random.Random(1)
        self.lines: list[str] = []
        self.expected: list[Json] = []
        self.spans: dict[str, Span] = {}
        self.people: list[Person] = []
        self.size = members

    def pick(self, n: int) -> int:
        """Only random() gives the same numbers in all versions of Python."""
        return int(self.dice.random() * n)

    def shuffled(self, people: list[Person]) -> list[Person]:
        return sorted(people, key=lambda _: self.dice.random())

    def say(self, *words: object) -> None:
        self.lines.append("\t".join(map(str, words)))

    def ask(self, *words: object, **expected: object) -> None:
        self.say(*words)
        self.expected.append(expected)

    # --- requests ---

    def send(self, ago: int, ids: dict[str, str], **parts: object) -> None:
        n = len(self.expected)
        line = {"message_id": f"e{n:08}", "ts": NOW_MS - ago * DAY_MS - 3600000 + n, "source": "shop", "ids": ids}
        self.ask("event", json.dumps(line | parts, separators=(",", ":")), is_whole=True)

    def join(self) -> Person:
        n = len(self.people)
        p = Person({"member": f"m{n}", "phone": f"139{n + 10000000}"}, f"city{self.pick(20)}", n_ids=2,
                   gift_month=1 + n % 12)
        self.people.append(p)
        self.send(400, p.ids, traits={
            "city": p.city, "guide": f"g{self.pick(200)}", "birth": f"{1960 + n % 44}-{1 + n % 12:02}-{1 + n % 28:02}",
            "baby_birth": f"2025-{1 + n % 11:02}-{1 + n % 27:02}", "lat": 22 + self.pick(1800) / 100,
            "lon": 104 + self.pick(1800) / 100})
        return p

    def view(self, p: Person, ago: int = 0, ids: dict[str, str] | None = None, **parts: object) -> None:
        p.events["view"] += 1
        self.send(ago, ids or dict([next(iter(p.ids.items()))]),
                  event={"name": "view", "category": f"c{self.pick(40):02}"}, **parts)

    def visit(self, p: Person) -> None:
        points = 1 + self.pick(50)
        p.points += points
        self.view(p, 0, p.ids, traits={"city": p.city}, counters={"points": points})

    def order(self, p: Person, ago: int = 0, n_lines: int = 3) -> None:
        cents = [500 + self.pick(60000) for _ in range(n_lines)]
        lines = [{"sku": f"s{self.pick(500)}", "category": f"c{self.pick(40):02}", "qty": 1, "amount": c / 100}
                 for c in cents]
        p.events["order"] += 1
        p.orders.append((ago, sum(cents)))
        own = {} if self.only in (EARNED, *GIFTS, *YEARS) else {"counters": {"points": sum(cents) // 100}}
        promoted = sum(c for c, line in zip(cents, lines) if line["category"] == "c07")
        if self.only in YEARS:
            p.points = p.points_by_level()
        elif self.only in GIFTS:
            p.points += p.earn_bonuses(ago, sum(cents)) if self.only == BONUS else 4 * sum(cents) // 100 + 50
        else:
            p.points += sum(cents) // 100 if own else (sum(cents) * (20 if ago < 15 else 10) + promoted) // 1000
        self.send(ago, {"member": p.ids["member"]}, **own,
                  event={"name": "order", "order_no": f"T{len(self.expected)}", "amount": sum(cents) / 100,
                         "lines": lines})

    def mixed(self, p: Person, is_past: bool = False) -> None:
        """The benchmark's mix: 8 orders of two lines, a refund and 11 views."""
        kind, ago = len(self.expected) % 20, self.pick(300) if is_past else 0
        if kind < 8:
            self.order(p, ago, 2)
        elif kind == 8:
            p.events["refund"] += 1
            self.send(ago, {"member": p.ids["member"]}, event={"name": "refund", "amount": 5 + self.pick(200)})
        else:
            self.view(p, ago // 4)

    def merge(self, p: Person, visitor: Person) -> None:
        p.events += visitor.events
        p.n_ids += 1
        self.view(p, 0, {"member": p.ids["member"], **visitor.ids})

    def read(self, p: Person) -> None:
        self.ask("get", "phone", p.ids["phone"], ids=p.n_ids, points=p.points, events=dict(p.events))

    def http_read(self, p: Person) -> None:
        self.ask("http", KEY, f"phone:{p.ids['phone']}", counters={"points": p.points})

    def count(self, i: int) -> None:
        """No two are alike, so that no remembered answer serves."""
        days, least = 30 + i, 100 + 7 * i
        n = sum(p.city != f"city{i % 20}" and len(p.spent(days)) >= 2 and sum(p.spent(days)) >= least * 100
                for p in self.people)
        self.ask("count", f"not city = city{i % 20} and count(order, {days}d) >= 2 and "
                          f"sum(order.amount, {days}d) >= {least}", count=n)

    def report(self, i: int) -> None:
        days = 30 + i
        cities = {p.city: [0, 0] for p in self.people}
        for p in self.people:
            cities[p.city][0] += 1
            cities[p.city][1] += sum(p.spent(days))
        self.ask("report", "true", "city", f"count, sum(order.amount, {days}d)",
                 rows=sorted([city, str(n), str(Decimal(cents) / 100)] for city, (n, cents) in cities.items()))

    # --- workloads ---

    def batch(self, request: Callable[[Any], object], items: Iterable[Any]) -> None:
        for item in items:
            request(item)
        self.say("checkpoint")

    def measure(self, name: str, request: Callable[[Any], object], rounds: list[list[Any]], probes: list[Any],
                is_writing: bool = True) -> None:
        self.say("window", WINDOW if is_writing else 1)
        is_counted = self.only in (None, name)
        if is_counted:
            self.say("start")
        first = len(self.expected)
        for items in rounds:
            self.batch(request, items)
        if is_writing:
            self.say("fold")
        if is_counted:
            self.say("stop", name)
        end = len(self.expected)
        self.say("window", 1)
        self.batch(request, probes)
        self.spans[name] = Span(range(first, end), range(end, len(self.expected)))
        self.say("window", WINDOW)
        for p in self.people[::len(self.people) // 50]:
            self.read(p)

    def measure_members(self, name: str, request: Callable[[Person], None], members: list[Person]) -> None:
        self.measure(name, request, [self.shuffled(members), self.shuffled(members)], members[:PROBES])

    def set_up(self) -> list[Person]:
        """The members have 4 to 11 events each, so that work for every eighth event is spread evenly."""
        self.say("window", WINDOW)
        self.batch(lambda _: self.join(), range(self.size))
        members = list(self.people)
        self.batch(lambda p: self.mixed(p, True),
                   self.shuffled([p for i, p in enumerate(members) for _ in range(4 + i % 8)]))
        self.say("fold")
        return members

    def merges(self, name: str, members: list[Person]) -> None:
        half = self.size // 4
        pairs = [(p, Person({"anon": f"a{i}"})) for i, p in enumerate(members[:2 * half + PROBES])]
        for _ in range(2):
            self.batch(self.view, [visitor for _, visitor in pairs])
        self.measure(name, lambda pair: self.merge(*pair), [pairs[:half], pairs[half:2 * half]], pairs[2 * half:])

    def defined_events(self, workload: str, members: list[Person]) -> None:
        self.say("window", 1)
        for verb, definitions in (("trait", many_traits()), ("segment", many_segments())):
            for name, text in definitions.items():
                self.ask(verb, name.replace("growth", "trend"), text)  # the schema has a counter of that name
        watches = {}
        for name in list(many_traits())[:WATCHED]:
            watches[name] = len(self.expected)
            self.ask("watch", name, changed=0)
        self.ask("refresh")
        before = [len(p.orders) for p in members]
        self.measure_members(workload, self.mixed, members)
        buyers = sum(len(p.orders) > n for p, n in zip(members, before))
        if self.size <= MEMBERS:  # one batch has them all
            self.ask("watch", "lifetime", watches["lifetime"], changed=buyers)
        self.ask("count", "segment(q4)", count=sum(max(p.spent(90), default=0) >= 100000 for p in self.people))
        self.ask("count", "spent >= 2000", count=sum(sum(p.spent(90)) >= 200000 for p in self.people))

    def watched_events(self, name: str) -> None:
        """Lone events beside 20 watched segments that they concern. Only the first is ever entered."""
        members = self.set_up()
        self.say("window", 1)
        for i in range(20):
            self.ask("segment", f"w{i}", f"count(order where amount > {10000 * i}, 1d) >= 1 and points >= {i}")
        first = len(self.expected)
        for i in range(20):
            self.ask("follow", f"w{i}", changed=0)
        entering = sum(not p.spent(1) for p in members)
        self.measure(name, self.order, [self.shuffled(members)], members[:PROBES], False)
        self.ask("follow", "w0", first, changed=entering)
        self.ask("follow", "w1", first + 1, changed=0)

    def year_of_orders(self, name: str) -> None:
        self.say("window", WINDOW)
        self.batch(lambda _: self.join(), range(self.size // 2))
        days = sorted(range(20, 20 * YEAR_ORDERS + 1, 20), reverse=name != LATE)
        orders = [(p, ago) for ago in days for p in self.shuffled(self.people)]
        half = len(orders) // 2
        self.measure(name, lambda pair: self.order(*pair), [orders[:half], orders[half:]],
                     [(p, 0) for p in self.people[:PROBES]])

    def coupon_orders(self, name: str) -> None:
        """The requests of `order`, each with a coupon."""
        members = self.set_up()
        givers: dict[str, list[int]] = {p.ids["member"]: [] for p in members}

        def give(p: Person) -> None:
            givers[p.ids["member"]].append(len(self.expected))
            self.send(1, {"member": p.ids["member"]}, coupon="off20")

        def use(p: Person) -> None:
            self.order(p)
            self.lines[-1] += f"\t{givers[p.ids['member']].pop()}"

        self.ask("kind", "off20", "{title: Off, off: 20, min_spend: 10, valid: {days: 7}}")
        self.say("checkpoint")
        self.batch(give, members * 2 + members[:PROBES])
        self.say("fold")
        self.measure_members(name, use, members)
        self.ask("count", "count(coupon.use, 9d) >= 2 and count(coupon.unused) = 0", count=len(members))

    def http_reads(self, name: str) -> None:
        members = [p for p in self.set_up() if p.points]
        self.batch(self.http_read, members[:2])  # starts the gateway
        self.measure(name, self.http_read, [self.shuffled(members)], members[:PROBES], False)

    def spread_events(self, name: str) -> None:
        self.say("window", IMPORT_WINDOW)
        members = [self.join() for _ in range(IMPORT_WINDOW)]
        self.say("start")
        for p in self.shuffled(members):
            self.visit(p)
        self.say("stop", name)
        self.spans[name] = Span(range(len(members), len(self.expected)), range(0))
        for p in members[:PROBES]:
            self.read(p)

    def packed_events(self, name: str) -> None:
        """Three folds under load, after one that is not counted. Its runs are too large to pass for a scrub's.

        Each follows two events a member, as in the benchmark's part `sustained`.
        """
        self.size *= 2
        members = self.set_up()
        self.say("rest")

        def event(_: int) -> None:
            self.mixed(members[int(self.dice.random() ** PACKED[name] * self.size)])

        for fold in range(4):
            if fold == 1:
                self.say("start")
                first = len(self.expected)
            for _ in range(2 if fold else 6):
                self.batch(event, range(self.size))
            self.say("fold")
        self.say("stop", name)
        self.spans[name] = Span(range(first, len(self.expected)), range(0))
        for p in members[::self.size // PROBES]:
            self.read(p)

    def write(self) -> "Script":
        small = {"watched_event": self.watched_events, "http_read": self.http_reads,
                 **dict.fromkeys(YEARS, self.year_of_orders), **dict.fromkeys(SHARDS, self.spread_events)}
        if self.only and self.only in small:
            self.size //= 4
            small[self.only](self.only)
            return self
        if self.only and self.only in ("coupon_order", *PACKED):
            (self.packed_events if self.only in PACKED else self.coupon_orders)(self.only)
            return self
        members = self.set_up()
        order = self.only if self.only and self.only in (EARNED, *GIFTS) else "order"
        workloads: dict[str, Callable[[str], None]] = {
            "known_event": lambda name: self.measure_members(name, self.visit, members),
            order: lambda name: self.measure_members(name, self.order, members),
            "merge": lambda name: self.merges(name, members),
            "new_person": lambda name: self.measure(name, lambda _: self.join(), [[None] * (self.size // 2)] * 2,
                                                    [None] * PROBES),
            "read": lambda name: self.measure(name, self.read, [self.shuffled(members)], members[:PROBES], False),
            "count": lambda name: self.measure(name, self.count, [list(range(50))], [50], False),
            "report": lambda name: self.measure(name, self.report, [list(range(25))], [25], False),
            "plain_event": lambda name: self.measure_members(name, self.mixed, members),
            "defined_event": lambda name: self.defined_events(name, members)}
        if self.only and self.only not in workloads:
            raise Failed(f"there is no workload '{self.only}'. Workloads: {' '.join(workloads)} {' '.join(APART)}")
        for name, write in workloads.items():
            write(name)
            if name == self.only:
                break
        return self

    def text(self) -> str:
        return "\n".join(self.lines) + "\n"

    def check(self, answers: list[Json]) -> None:
        if len(answers) != len(self.expected):
            raise Failed(f"{len(self.expected)} requests have {len(answers)} answers")
        for number, (expected, answer) in enumerate(zip(self.expected, answers), 1):
            found = {key: answer.get(key) for key in expected}
            if "rows" in found:
                found["rows"] = sorted(answer["rows"])
            if "changed" in found:
                found["changed"] = len(set(answer["changed"]))
            if found != expected:
                raise Failed(f"request {number} has the answer {found}, not {expected}")
