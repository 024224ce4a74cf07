"""Guides and a service desk over HTTP: a guide's own customers, each kind of search, and the bytes of its index."""
from __future__ import annotations

import argparse
import http.client
import json
import random
import re
import statistics
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from typing import Any

from . import machine
from .context import SEED, Context
from .growth import shipped_schema
from .oneid import Oneid
from .rows import Sample
from .suite_scale import index_bytes
from .truth import Mismatch

MEMBERS_A_GUIDE, GUIDES_A_STORE, ORDERS_A_MEMBER, PAGE, MATCHES_MAX, ASKED = 50, 8, 2, 20, 20, 100
EPOCH, SURNAMES, GIVEN = date(1970, 1, 1), "王李张刘陈杨黄赵吴周徐孙马朱胡郭何林高罗", 200
ORDER_SEARCH = "\n    search: true"
SIDEBAR = ["member", "traits", "level", "metrics"]  # the console's, and the card for the check


@dataclass(slots=True)
class Member:
    number: int
    guide: int
    name: str
    phone: str
    birthday_in: int  # days
    idle_days: int    # since the last order

    def order_no(self, n: int = 0) -> str:
        return f"SO{self.number:09}{n}"

    def events(self, today: date) -> Iterator[dict[str, Any]]:
        birth = (today + timedelta(self.birthday_in)).replace(year=1992)
        traits = {"name": self.name, "birth": str(birth), "guide": f"g{self.guide}", "store": store_of(self.guide)}
        for n in range(ORDERS_A_MEMBER):
            order = {"name": "order", "order_no": self.order_no(n), "amount": 50 + self.number % 997,
                     "guide": traits["guide"]}
            yield {"ids": {"member": f"m{self.number}", "phone": self.phone}, "traits": {} if n else traits,
                   "ts": str(today - timedelta(self.idle_days + 30 * n)), "event": order}


LISTS: dict[str, tuple[dict[str, object], Callable[[Member], bool]]] = {
    "my customers": ({"expr": "true", "sort": "last(order)"}, lambda m: True),
    "my customers with a birthday": (
        {"expr": "anniversary(birth) < 7", "sort": "anniversary(birth)", "ascending": True},
        lambda m: m.birthday_in < 7),
    "my sleeping customers": (
        {"expr": "last(order) < 90d ago", "sort": "sum(order.amount, ever)"}, lambda m: m.idle_days > 90),
}
SEARCHES: dict[str, Callable[[Member], str]] = {
    "phone": lambda m: m.phone,
    "name": lambda m: m.name,
    "last four digits": lambda m: m.phone[-4:],
    "name and last four": lambda m: f"{m.name} {m.phone[-4:]}",
    "order number": Member.order_no,
}


def store_of(guide: int) -> str:
    return f"s{guide // GUIDES_A_STORE}"


def make_members(count: int, guides: int) -> list[Member]:
    """No day lies at the edge of a list, so that midnight changes no answer."""
    r = random.Random(SEED)
    birthdays, idle_days = [*range(1, 7), *range(8, 364)], [*range(1, 88), *range(93, 300)]

    def name() -> str:
        given = (chr(0x4F00 + int(GIVEN * r.random() ** 2)) for _ in range(r.choice([1, 2, 2])))
        return r.choice(SURNAMES) + "".join(given)

    return [Member(i, r.randrange(guides), name(), f"135{digits}", r.choice(birthdays), r.choice(idle_days))
            for i, digits in enumerate(r.sample(range(10 ** 7, 10 ** 8), count))]


class Desk(Oneid):
    """Begins without search keys. A header names the account, as behind single sign-on."""

    def schema(self) -> str:
        return re.sub(r", search: \w+", "", shipped_schema().replace(ORDER_SEARCH, ""))

    def configure(self, **options: Any) -> None:
        super().configure(gateways=1, gateway_options="console: {user_header: X-User, proxies: [127.0.0.1]}",
                          sections="accounts: ./accounts.yml", **options)


class Visitor:
    """An account, with one connection."""

    def __init__(self, system: Desk, account: str) -> None:
        self.headers = {"Oneid-Console": "1", "X-User": account}
        self.connection = http.client.HTTPConnection("127.0.0.1", system.cluster.gateway_ports[0], timeout=120)

    def __enter__(self) -> Visitor:
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def send(self, path: str, **body: object) -> tuple[bool, Any]:
        """Whether the answer is whole, and the answer."""
        self.connection.request("POST", path, json.dumps(body).encode(), self.headers)
        response = self.connection.getresponse()
        answer = json.load(response)
        return response.status == 200 and not answer.get("partial"), answer

    def post(self, path: str, **body: object) -> Any:
        is_whole, answer = self.send(path, **body)
        if not is_whole:
            raise RuntimeError(f"{path}: {answer}")
        return answer


def number_of(profile: Any) -> int:
    return int(profile["identities"]["member"][0][1:])


def expect(what: str, found: list[int], wanted: list[Member], limit: int) -> None:
    if not len(found) == len(set(found) & {m.number for m in wanted}) == min(limit, len(wanted)):
        raise Mismatch(f"{what}: {len(wanted)} members match, and the answer has {found}")


def load(ctx: Context, system: Desk, members: list[Member]) -> None:
    path, today = Path(system.folder, "events.jsonl"), EPOCH + timedelta(ctx.today)
    with path.open("w", encoding="ascii") as file:
        file.writelines(json.dumps(event) + "\n" for member in members for event in member.events(today))
    system.ingest(str(path))
    path.unlink()


def add_accounts(ctx: Context, system: Desk, customers: list[list[Member]]) -> None:
    """Each guide then counts once, so that the gateway and the router hold them all."""
    path = Path(system.folder, "guides.csv")
    path.write_text("name,store\n" + "".join(f"g{g},{store_of(g)}\n" for g in range(len(customers))), "ascii")
    began = time.monotonic()
    system.cluster.ctl("directory", "import", str(path))
    ctx.rows.add(f"directory import of {len(customers):,} guides", "s", time.monotonic() - began)
    system.cluster.ctl("account", "add", "desk", "--in-cluster", "--role", "desk", "--daily", "people=1000000",
                       "--no-password")
    with Visitor(system, "desk") as visitor:
        machine.wait_for(lambda: visitor.send("/v1/segments/count", expr="true")[0], "the gateway has all accounts")
        for guide, own in enumerate(customers):
            visitor.headers["X-User"] = f"g{guide}"
            if (count := visitor.post("/v1/segments/count", expr="true")["count"]) != len(own):
                raise Mismatch(f"g{guide} counts {count} customers, not {len(own)}")
    ctx.rows.add("  peak memory of the gateway, after each has asked", "MiB",
                 system.cluster.peak_memory_kb("gateway-1") / 1024)


def index_after(system: Desk, old: str, new: str, text: str) -> int:
    """Changes the schema, and waits until all shards answer a search for the text. Returns the index's bytes."""
    def is_found() -> bool:
        with Visitor(system, "desk") as visitor:
            is_whole, answer = visitor.send("/v1/people/search", text=text)
        return is_whole and bool(answer["matches"])

    file = Path(system.cluster.file)
    file.write_text(file.read_text("utf-8").replace(old, new), "utf-8")
    system.cluster.ctl("schema", "apply", "--yes")
    machine.wait_for(is_found, "the search index is built", 600)
    system.settle(15)
    return int(index_bytes(system.stats()))


def measure_index(ctx: Context, system: Desk, members: list[Member]) -> None:
    """The first change only frees the load's buffers and caches: names use their existing dictionary."""
    of_people, orders = shipped_schema().replace(ORDER_SEARCH, ""), len(members) * ORDERS_A_MEMBER
    of_names = of_people.replace(", search: last4", "")
    plain = index_after(system, system.schema(), of_names, members[0].name)
    with_phones = index_after(system, of_names, of_people, members[0].phone[-4:])
    with_orders = index_after(system, of_people, shipped_schema(), members[0].order_no())
    if not plain < with_phones < with_orders:
        raise RuntimeError(f"the index has not grown with each key: {plain}, {with_phones}, {with_orders} bytes")
    ctx.rows.add(f"search index of {len(members):,} phones", "B a member", (with_phones - plain) / len(members))
    ctx.rows.add(f"search index of {orders:,} orders", "B an order", (with_orders - with_phones) / orders)


def time_list(system: Desk, name: str, customers: list[list[Member]], member: Member) -> float:
    top, is_listed = LISTS[name]
    with Visitor(system, f"g{member.guide}") as visitor:
        began = time.perf_counter()
        rows = visitor.post("/v1/segments/top", limit=PAGE, **top)["rows"]
        profiles = [visitor.post("/v1/profiles", key=row[0], fields=SIDEBAR) for row in rows]
        took = time.perf_counter() - began
    expect(name, [number_of(p) for p in profiles], [m for m in customers[member.guide] if is_listed(m)], PAGE)
    return took


def time_search(system: Desk, kind: str, owners: dict[str, list[Member]], is_guide: bool, member: Member) -> float:
    text = SEARCHES[kind](member)
    with Visitor(system, f"g{member.guide}" if is_guide else "desk") as visitor:
        began = time.perf_counter()
        matches = visitor.post("/v1/people/search", text=text)["matches"]
        took = time.perf_counter() - began
        found = [number_of(visitor.post("/v1/profiles", key=m["one_id"], fields=["member"])) for m in matches]
    expect(f"search for {text}", found, [m for m in owners[text] if not is_guide or m.guide == member.guide],
           MATCHES_MAX)
    return took


def add_times(ctx: Context, name: str, seconds: Callable[[Member], float], asked: list[list[Member]]) -> None:
    rounds = [sorted(1000 * seconds(member) for member in some) for some in asked]
    ctx.rows.add(f"{name}, p50", "ms", Sample(map(statistics.median, rounds)))
    ctx.rows.add(f"{name}, p95", "ms", Sample(r[len(r) * 95 // 100] for r in rounds))


def measure_answers(ctx: Context, system: Desk, members: list[Member], customers: list[list[Member]]) -> None:
    r = random.Random(SEED + 1)

    def draw() -> list[list[Member]]:
        return [r.choices(members, k=10 if ctx.size.is_trial else ASKED) for _ in range(ctx.size.rounds)]

    for name in LISTS:
        add_times(ctx, name, partial(time_list, system, name, customers), draw())
    for kind, text_of in SEARCHES.items():
        owners = defaultdict(list)
        for member in members:
            owners[text_of(member)].append(member)
        for role in "desk", "guide":
            add_times(ctx, f"a {role}'s search by {kind}", partial(time_search, system, kind, owners, role == "guide"),
                      draw())


def desk(ctx: Context, args: argparse.Namespace) -> None:
    count = args.members or ctx.size.load_requests
    customers: list[list[Member]] = [[] for _ in range(min(20_000, 1 + (count - 1) // MEMBERS_A_GUIDE))]
    members = make_members(count, len(customers))
    for member in members:
        customers[member.guide].append(member)
    system = Desk(ctx.programs, ctx.scratch("oneid"), ctx.layout)
    try:
        system.start()
        ctx.say(f"loading {count:,} members")
        load(ctx, system, members)
        add_accounts(ctx, system, customers)
        measure_index(ctx, system, members)
        ctx.quiet()
        measure_answers(ctx, system, members, customers)
    finally:
        system.stop()
