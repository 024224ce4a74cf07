"""The events of the suite `shipped` for the schema of `oneidctl init`, and their truth.

They are those of shipped_data.py with discounts, refunds, walk-ins, coupons and consents. A profile's canonical line
(lib/truth.py) has five more columns, which are empty in place of 0:

    ...|year_spend|level|level_until|coupons|1 if the consent to marketing.sms holds
"""
import datetime
import json
import os
import random
import uuid
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from . import orders, truth, workload
from .shipped_data import EVENTS_A_PERSON, SHOPS, SKUS, fitted

Event = dict[str, Any]
DISCOUNTED, REFUNDED, WALK_INS = 0.3, 0.08, 0.1  # of the members' orders; only orders of several products get a refund
COUPONS, CONSENTS, GIVEN = 0.25, 0.25, 0.9  # of the events without an order or a view; GIVEN: of the consents
REFUND_LINES = 5000  # a refund follows its order within so many lines
GUIDES_A_SHOP, REGIONS, BRANDS, CHANNELS = 10, 7, 40, ("shop", "tmall", "douyin", "app")
VALID_DAYS = 30
KINDS = {f"off{n}": {"title": f"{n} off", "off": n, "min_spend": 5 * n, "valid": {"days": VALID_DAYS}}
         for n in (10, 20, 50)}
STEPS = {"silver": 1000, "gold": 5000, "black": 20000}
BRAND, REGION = "brand01", "region1"  # of the totals that are checked
TABLES: dict[str, list[Event]] = {
    "products": [{"key": f"SKU{i:09}", "name": f"Product {i}", "category": orders.category_of(i),
                  "brand": f"brand{i % BRANDS:02}"} for i in range(SKUS)],
    "shops": [{"key": f"shop{i}", "name": f"Shop {i}", "region": f"region{i % REGIONS}"} for i in range(SHOPS)],
    "guides": [{"key": f"guide{i}", "name": f"Guide {i}"} for i in range(SHOPS * GUIDES_A_SHOP)],
}


def cents(x: Event) -> int:
    return int(round(x["amount"] * 100))


def shares(order: Event) -> list[int]:
    """Each line's part of the amount. Spare cents go to the greatest remainders, then to the first lines."""
    total = sum(map(cents, order["lines"]))
    parts = [divmod(cents(line) * cents(order), total) for line in order["lines"]]
    lucky = sorted(range(len(parts)), key=lambda i: -parts[i][1])[:cents(order) - sum(whole for whole, _ in parts)]
    return [whole + (i in lucky) for i, (whole, _) in enumerate(parts)]


def beside(e: Event, rng: random.Random, ids: dict[str, str], event: Event) -> Event:
    """Another message of the same source and time."""
    return {"message_id": str(uuid.UUID(int=rng.getrandbits(128))), "ts": e["ts"], "source": e["source"], "ids": ids,
            "traits": {}, "tags": [], "event": event}


def sold(e: Event, rng: random.Random) -> Iterator[Event]:
    """Completes an order, and yields the refund and the walk-in's order that follow it."""
    order = e["event"]
    order.update(channel=rng.choice(CHANNELS),
                 guide=f"guide{int(order['shop'][4:]) * GUIDES_A_SHOP + rng.randrange(GUIDES_A_SHOP)}")
    if rng.random() < DISCOUNTED:
        order["amount"] = cents(order) * 9 // 10 / 100
    skus = [line["sku"] for line in order["lines"]]
    if len(set(skus)) == len(skus) > 1 and rng.random() < REFUNDED:
        yield beside(e, rng, dict([next(iter(e["ids"].items()))]), {
            "name": "order", "order_no": order["order_no"], "refund": "R1", "amount": shares(order)[-1] / 100,
            "lines": [{"sku": skus[-1], "qty": 1}]})
    if rng.random() < WALK_INS:
        number = f"W{e['ts']}"
        yield beside(e, rng, {"receipt": number}, {**order, "order_no": number})


def events(persons: int, seed: int, today: int) -> Iterator[Event]:
    due, seen = defaultdict(list), set()
    for i, e in enumerate(map(fitted, workload.lines(persons, persons * EVENTS_A_PERSON, seed, today))):
        rng = random.Random(e["message_id"])  # a repeated line stays equal to its first copy
        if "event" not in e:
            draw = rng.random()
            if draw < COUPONS:
                e["coupon"] = rng.choice(list(KINDS))
            elif draw < COUPONS + CONSENTS:
                e["consent"] = {"marketing.sms": {"given": rng.random() < GIVEN, "at": e["ts"], "proof": "form 3"}}
        elif e["event"]["name"] == "order":
            for later in list(sold(e, rng)):
                if e["message_id"] not in seen:
                    due[i + rng.randrange(REFUND_LINES)].append(later)
            seen.add(e["message_id"])
        yield e
        yield from due.pop(i, ())
    for i in sorted(due):
        yield from due[i]


def after_refunds(messages: list[Event]) -> Iterator[Event]:
    """The members' messages in the form that lib/truth.py reads: an order lacks its refund's amount and line."""
    refunds = {e["event"]["order_no"]: e["event"] for e in messages if "refund" in e.get("event", {})}
    for e in messages:
        x = e.get("event", {})
        if "receipt" in e["ids"] or "refund" in x:
            continue
        if refund := refunds.get(x.get("order_no")):
            kept = [line for line in x["lines"] if line["sku"] != refund["lines"][0]["sku"]]
            e = {**e, "event": {**x, "amount": (cents(x) - cents(refund)) / 100, "lines": kept, "back": cents(refund)}}
        yield e


def totals_of(messages: list[Event]) -> dict[str, int]:
    """Money is in cents. Only `walk_ins` has the walk-ins' orders."""
    products = {row["key"] for row in TABLES["products"] if row["brand"] == BRAND}
    shops = {row["key"] for row in TABLES["shops"] if row["region"] == REGION}
    behaviour = [e["event"] for e in after_refunds(messages) if "event" in e]
    bought = [x for x in behaviour if x["name"] == "order"]
    return {"views": len(behaviour) - len(bought), "lines": sum(len(x["lines"]) for x in bought),
            "walk_ins": sum(cents(e["event"]) for e in messages if "receipt" in e["ids"]),
            "brand_paid": sum(paid for x in bought for line, paid in zip(x["lines"], shares(x))
                              if line["sku"] in products),
            "region_refunds": sum(x.get("back", 0) for x in bought if x["shop"] in shops)}


def account(messages: list[Event]) -> str:
    """A member's five columns. All orders lie within a year, so the last one reaches the level and sets its end."""
    bought = [e for e in messages if e.get("event", {}).get("name") == "order"]
    spend = sum(cents(e["event"]) // 100 for e in bought)
    level, until = [name for name, step in STEPS.items() if spend >= step][-1:], ""
    if level:
        last = datetime.date(1970, 1, 1) + datetime.timedelta(truth.day_of(max(e["ts"] for e in bought)))
        year, month = divmod(last.year * 12 + last.month + 12, 12)
        until = str(datetime.date(year, month + 1, 1) - datetime.timedelta(1))
    said = max(((e["ts"], e["consent"]["marketing.sms"]["given"]) for e in messages if "consent" in e), default=(0, 0))
    columns = spend, "".join(level), until, sum("coupon" in e for e in messages), int(said[1])
    return "|".join(str(column or "") for column in columns)


def canonical_lines(messages: list[Event], scratch: str) -> list[str]:
    members = list(after_refunds(messages))
    truth.write_lines(scratch, map(json.dumps, members))
    reader = truth.Reader(scratch)
    os.remove(scratch)
    facts, profile_of = truth.evaluate(reader)
    own = defaultdict(list)
    for e in members:
        own[profile_of[reader.union.number[":".join(next(iter(e["ids"].items())))]]].append(e)
    return [f"{line}|{account(own[p])}"
            for p, line in enumerate(truth.canonical_lines(facts, list(reader.union.number), profile_of))]


class RetailData:
    """Like ShippedData. The folder also has each look-up table as TABLE.jsonl, and each kind of coupon as KIND.yml."""

    def __init__(self, folder: str, persons: int, seed: int, today: int) -> None:
        self.folder, self.first, self.rest = folder, f"{folder}/first.jsonl", f"{folder}/rest.jsonl"
        os.makedirs(folder, exist_ok=True)
        for name, rows in TABLES.items():
            truth.write_lines(f"{folder}/{name}.jsonl", map(json.dumps, rows))
        for name, kind in KINDS.items():
            truth.write_lines(f"{folder}/{name}.yml", [json.dumps(kind)])
        sent = list(events(persons, seed, today - 1))
        for path, part in (self.first, sent[:len(sent) // 4]), (self.rest, sent[len(sent) // 4:]):
            truth.write_lines(path, (json.dumps(e, separators=(",", ":")) for e in part))
        messages = list({e["message_id"]: e for e in sent}.values())
        self.counts, self.totals = {"lines": len(sent), "events": len(messages)}, totals_of(messages)
        truth.write_lines(f"{folder}/canonical.txt", sorted(canonical_lines(messages, f"{folder}/members.jsonl")))
