"""The same events through /v1/events, Segment's batches and Sensors' /sa, into the small schema."""
import base64
import dataclasses
import datetime
import gzip
import json
import os
import random
import time
import urllib.parse
import uuid
from collections.abc import Callable
from typing import Any

from .context import SEED, Context
from .rows import per_round, ratio
from .suite_gateway import BATCH, SENDERS, Gateway
from .system import Ingest
from .truth import Mismatch

Json = dict[str, Any]
ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
EVENTS_A_PERSON, SPAN_MS = 10, 30 * 86400000
NAMES = {"view": ("Product Viewed", "ViewProduct"), "order": ("Order Completed", "PayOrder")}
# What Sensors' SDKs for apps add to each event.
PRESETS = {"$app_id": "com.example.shop", "$app_name": "Shop", "$app_version": "8.2.1", "$brand": "Xiaomi",
           "$carrier": "中国移动", "$device_id": "9774d56d682e549c", "$is_first_day": False, "$lib_method": "code",
           "$manufacturer": "XIAOMI", "$model": "23127PN0CC", "$network_type": "WIFI", "$os": "Android",
           "$os_version": "14", "$referrer_title": "首页", "$screen_height": 2670, "$screen_width": 1200,
           "$screen_orientation": "portrait", "$timezone_offset": -480, "$wifi": True}


@dataclasses.dataclass(frozen=True)
class Call:
    kind: str  # identify, view or order
    person: int
    message: uuid.UUID
    ms: int
    values: Json


def make_calls(n: int) -> list[Call]:
    rng, first_ms, calls = random.Random(SEED), int(time.time() * 1000) - SPAN_MS, []
    for i in range(n):
        kind = rng.choices(["identify", "view", "order"], [2, 5, 3])[0]
        person = rng.randrange(n // EVENTS_A_PERSON)
        values: Json = {"category": f"c{rng.randrange(50)}"}
        if kind == "identify":
            values = {"city": f"city{rng.randrange(300)}", "name": f"顾客{person}", "phone": f"1390{person:07}"}
        elif kind == "order":
            values.update(order_id=f"A{i}", amount=rng.randrange(100, 99999) / 100)
        calls.append(Call(kind, person, uuid.UUID(int=rng.getrandbits(128)), first_ms + i * SPAN_MS // n, values))
    return calls


def renamed(values: Json, **names: str) -> Json:
    return {names.get(k, k): v for k, v in values.items()}


def compact(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def as_line(c: Call) -> Json:
    line = {"message_id": str(c.message), "ts": c.ms, "source": "bench", "ids": {"user": f"u{c.person}"}}
    if c.kind == "identify":
        return {**line, "traits": {k: c.values[k] for k in ("city", "name")}, "current": {"phone": c.values["phone"]}}
    version = {"original": True, "updated": c.ms} if c.kind == "order" else {}
    return {**line, "event": {"name": c.kind, **renamed(c.values, order_id="order_no"), **version}}


def as_segment(c: Call) -> Json:
    """As @segment/analytics-node writes it."""
    at = datetime.datetime.fromtimestamp(c.ms / 1000, datetime.timezone.utc).isoformat(timespec="milliseconds")
    call = {"timestamp": at.replace("+00:00", "Z"), "integrations": {}, "userId": f"u{c.person}",
            "context": {"library": {"name": "@segment/analytics-node", "version": "3.1.0"}},
            "messageId": f"node-next-{c.ms}-{c.message}", "_metadata": {"nodeVersion": "v20.20.2", "jsRuntime": "node"}}
    if c.kind == "identify":
        return {**call, "type": "identify", "traits": c.values}
    return {**call, "type": "track", "event": NAMES[c.kind][0], "properties": renamed(c.values, amount="total")}


def as_sensors(c: Call, presets: Json) -> Json:
    """As the Java SDK writes it."""
    lib = {"$lib": "Java", "$lib_version": "3.6.8"}
    record = {"_track_id": c.message.int % 2 ** 31, "distinct_id": f"u{c.person}", "time": c.ms,
              "lib": {**lib, "$lib_method": "code", "$lib_detail": "com.example.shop.Orders##pay##Orders.java##42"}}
    properties = {"$is_login_id": True, **renamed(c.values, amount="order_amount")}
    if c.kind == "identify":
        return {**record, "type": "profile_set", "properties": properties}
    return {**record, "type": "track", "event": NAMES[c.kind][1], "properties": {**lib, **presets, **properties}}


def sensors_form(calls: list[Call], presets: Json) -> str:
    packed = gzip.compress(compact([as_sensors(c, presets) for c in calls]).encode(), 6)
    return urllib.parse.urlencode({"data_list": base64.b64encode(packed), "gzip": 1})


@dataclasses.dataclass(frozen=True)
class Route:
    label: str
    path: str
    body_of: Callable[[list[Call]], str]


LINES = Route("/v1/events", "/v1/events", lambda calls: "\n".join(compact(as_line(c)) for c in calls))
ROUTES = [LINES,
          Route("Segment's batches", "/v1/batch", lambda calls: compact({"batch": [as_segment(c) for c in calls]})),
          Route("Sensors' /sa", "/sa", lambda calls: sensors_form(calls, {})),
          Route("Sensors' /sa with an app's properties", "/sa", lambda calls: sensors_form(calls, PRESETS))]


class Shop(Gateway):
    def schema(self) -> str:
        with open(f"{ROOT}/tests/support/cluster.yml", encoding="utf-8") as f:
            text = f.read()
        return text[text.index("\nidentities:"):text.index("\nlimits:")]

    def send(self, route: Route, file: str) -> Ingest:
        if route is LINES:
            return self.ingest(file)
        return self._run_ingest(self._http_command("post", SENDERS, file, route.path))


def expected_counts(calls: list[Call]) -> dict[str, int]:
    cities = {c.person: c.values["city"] for c in calls if c.kind == "identify"}
    return {"true": len({c.person for c in calls}),
            "city = city7": list(cities.values()).count("city7"),
            "count(view where category = c7, 60d) >= 1":
                len({c.person for c in calls if c.kind == "view" and c.values["category"] == "c7"}),
            "sum(order.amount, 60d) >= 1": len({c.person for c in calls if c.kind == "order"})}


def measure(ctx: Context, route: Route, file: str, n: int, counts: dict[str, int]) -> Ingest:
    shop = Shop(ctx.programs, ctx.scratch("oneid"), ctx.layout)
    try:
        shop.start()
        ctx.quiet()
        result = dataclasses.replace(shop.send(route, file), lines=n)
        shop.wait_merged()
        found = shop.stats()["events"], {expr: shop.cluster.count(expr) for expr in counts}
    finally:
        shop.stop()
    if found != (n, counts):
        raise Mismatch(f"{route.label}: {found} instead of {n, counts}")
    ctx.say(f"{route.label}: {result.per_second:,.0f} events/s, {result.server_us:.1f} µs of servers' CPU an event")
    return result


def sdks(ctx: Context) -> None:
    calls = make_calls(ctx.size.load_requests // 2)
    files = {route: ctx.scratch(f"bodies-{i}.txt") for i, route in enumerate(ROUTES)}
    for route, file in files.items():
        with open(file, "w", encoding="utf-8") as f:
            f.writelines(route.body_of(calls[i:i + BATCH]) + "\n" for i in range(0, len(calls), BATCH))
    counts = expected_counts(calls)
    rounds: dict[Route, list[Ingest]] = {route: [] for route in ROUTES}
    for i in range(2 * ctx.size.rounds - 1):
        for route in ROUTES[::-1] if i % 2 else ROUTES:
            rounds[route].append(measure(ctx, route, files[route], len(calls), counts))
    for title, unit, figure in (("rate", "events/s", lambda r: r.per_second),
                                ("by CPU of the servers", "events a CPU second", lambda r: 1e6 / r.server_us)):
        samples = {route: per_round(figure, rounds[route]) for route in ROUTES}
        ctx.rows.add(f"SDK routes, {title}: {LINES.label}", unit, samples[LINES],
                     {route.label: samples[route] for route in ROUTES[1:]})
        for route in ROUTES[1:]:
            ctx.rows.add(f"SDK routes, {title}: {route.label} to {LINES.label}", "times",
                         ratio(samples[route], samples[LINES]))
