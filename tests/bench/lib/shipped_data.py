"""The events of the suite `shipped`: those of lib/workload.py, fitted to the small schema, and their truth."""
import json
import os
import random
from typing import Any

from . import orders, truth, workload

NAMESPACES = {"jd": "unionid", "weibo": "customer", "card": "member"}
EVENTS_A_PERSON, VIEWS, SHOPS, SKUS = 5, 5 / 7, 200, 5000  # VIEWS: the share of the events that are not orders


def fitted(line: str) -> dict[str, Any]:
    """An order gets a key and lines, and leaves its points to the rule. Equal lines give equal events."""
    e: dict[str, Any] = json.loads(line)
    number = int(e["message_id"][-12:], 16)
    rng = random.Random(number)
    e["ids"] = {NAMESPACES.get(ns, ns): value for ns, value in e["ids"].items()}
    del e["add"]
    if "event" in e:
        items = [(int(SKUS ** rng.random()), rng.randrange(500, 20000)) for _ in range(rng.randint(1, 3))]
        lines = [{"sku": f"SKU{sku:09}", "category": orders.category_of(sku), "qty": 1, "amount": cents / 100}
                 for sku, cents in items]
        e["event"].update(order_no=f"T{e['ts']}", shop=f"shop{rng.randrange(SHOPS)}", lines=lines,
                          amount=sum(cents for _, cents in items) / 100)
    elif rng.random() < VIEWS:
        e["event"] = {"name": "view", "category": orders.category_of(rng.randrange(SKUS))}
    return e


class ShippedData:
    """`first` is a file with a quarter of the events, and `rest` one with the others. They end before `today`."""

    def __init__(self, folder: str, persons: int, seed: int, today: int) -> None:
        self.folder, self.ids = folder, f"{folder}/ids.txt"
        self.first, self.rest = f"{folder}/first.jsonl", f"{folder}/rest.jsonl"
        os.makedirs(folder, exist_ok=True)
        texts, behaviour = [], {}
        for e in map(fitted, workload.lines(persons, persons * EVENTS_A_PERSON, seed, today - 1)):
            texts.append(json.dumps(e, separators=(",", ":")))
            if "event" in e:
                behaviour[e["message_id"]] = len(e["event"].get("lines", ()))
        self.totals = {"lines": sum(behaviour.values()), "views": list(behaviour.values()).count(0)}
        truth.write_lines(self.first, texts[:len(texts) // 4])
        truth.write_lines(self.rest, texts[len(texts) // 4:])
        truth.write_lines(f"{folder}/events.jsonl", texts)
        truth.compute(f"{folder}/events.jsonl", folder)
        self.truth = truth.load(folder)
        self.counts = {"lines": self.truth.lines, "events": self.truth.messages}
