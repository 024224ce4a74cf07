"""The messages of the suite `orders`, and what each buyer must have after them.

An order has three lines. Its SKUs follow Zipf's law over a million, and times rise over 90 days.
"""
import json
import random
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from .workload import CATEGORIES, DAY_MS, DAYS, ZONE_MS

SKUS, LINES = 1000000, 3
CORRECTED, VOID = 0.15, 0.05  # shares of the messages of a stream with changes

Message = dict[str, Any]
Totals = dict[str, tuple[int, int, int, int]]  # by member: orders, cents, lines, points


@dataclass(frozen=True)
class Order:
    number: int
    person: int
    ts: int
    updated: int
    lines: tuple[tuple[int, int, int], ...]  # SKU, quantity, cents. A void has none

    @property
    def cents(self) -> int:
        return sum(cents for _, _, cents in self.lines)

    @property
    def message_id(self) -> str:
        return f"T{self.number:018}"

    def _message(self, **event: Any) -> Message:
        return {"ts": self.ts, "source": "tmall", "ids": {"tmall": f"tm{self.person:011}"},
                "counters": {"points": self.cents // 100},
                "event": {"name": "order", "amount": self.cents / 100, "category": category_of(self.lines[0][0]),
                          **event}}

    def plain(self) -> Message:
        return {"message_id": self.message_id, **self._message()}

    def version(self) -> Message:
        if not self.lines:
            return {"source": "tmall", "ids": {"tmall": f"tm{self.person:011}"},
                    "event": {"name": "order", "order_no": self.message_id, "updated": self.updated, "void": True}}
        lines = [{"sku": f"SKU{sku:09}", "category": category_of(sku), "qty": qty, "amount": cents / 100}
                 for sku, qty, cents in self.lines]
        return self._message(order_no=self.message_id, updated=self.updated, lines=lines)


def category_of(sku: int) -> str:
    return f"category{sku % CATEGORIES:02}"


def member_of(person: int) -> str:
    return f"62{person:014}"


def members(persons: Iterable[int]) -> Iterator[Message]:
    for p in persons:
        yield {"message_id": f"00000000-0000-4000-8000-{p:012x}", "source": "crm", "add": {"points": 0},
               "ids": {"card": member_of(p), "tmall": f"tm{p:011}"}}


def random_line(rng: random.Random) -> tuple[int, int, int]:
    quantity = rng.randint(1, 3)
    return int(SKUS ** rng.random()), quantity, quantity * rng.randrange(500, 20000)


def stream(buyers: list[int], today: int, with_changes: bool = False) -> list[Order]:
    """One message for each of `buyers`. A change is of any earlier order that stands."""
    rng, end = random.Random(len(buyers)), today * DAY_MS - ZONE_MS
    standing: list[Order] = []
    messages = []
    for i, person in enumerate(buyers):
        now, dice = end - DAYS * DAY_MS * (len(buyers) - i) // len(buyers), rng.random()
        if with_changes and standing and dice < CORRECTED + VOID:
            at = rng.randrange(len(standing))
            standing[at], standing[-1] = standing[-1], standing[at]
            old = standing.pop()
            order = replace(old, updated=now, lines=() if dice < VOID else (*old.lines[:-1], random_line(rng)))
        else:
            order = Order(i, person, now, now + 1000, tuple(random_line(rng) for _ in range(LINES)))
        messages.append(order)
        if order.lines:
            standing.append(order)
    return messages


def totals(orders: list[Order], with_lines: bool) -> Totals:
    """Of the members with an order that stands."""
    found: Totals = {}
    for o in {o.number: o for o in orders}.values():
        if o.lines:
            n, cents, lines, points = found.get(member_of(o.person), (0, 0, 0, 0))
            found[member_of(o.person)] = (n + 1, cents + o.cents, lines + with_lines * len(o.lines),
                                          points + o.cents // 100)
    return found


def write(path: str, messages: Iterable[Message]) -> str:
    with open(path, "w", encoding="ascii") as f:
        f.writelines(json.dumps(m, separators=(",", ":")) + "\n" for m in messages)
    return path
