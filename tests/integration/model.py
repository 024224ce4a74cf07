"""An independent model of the store, written from docs/ alone: one process, no shards, every event kept.

It decides links, refusals and duplicates by itself; nothing in it comes from an answer of the cluster.
"""
import collections
import json
import operator
from decimal import Decimal

from model_orders import last_day_of_miles, orders_of

LIMITS = {"member": 1, "openid": 4, "order": 1000, "email": 2, "phone": 1000, "device": 3}  # strongest first
SOURCES = ["crm", "tmall"]
KEEP_DAYS = 100
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 4}
  - {name: order, limit: 1000}
  - {name: email, limit: 2, normalize: email, block: ["noreply@*"]}
  - {name: phone, limit: 1000, normalize: phone}  # it would displace, which is not modelled
  - {name: device, limit: 3, bridges: false}
traits:
  - {name: city, type: enum}
  - {name: shop, type: enum, merge: first}
  - {name: nick, type: string, merge: source_priority, sources: [crm, tmall]}
  - {name: best, type: number, merge: max}
  - {name: interests, type: set}
  - {name: points, type: counter}
  - {name: miles, type: counter, expires: {months: 6, at: month_end}, ledger: true}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number, category: enum}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 100
currency: CNY
rates: {USD: 7.1, JPY: 0.048}
"""
FIELDS = ["city", "shop", "nick", "best", "interests", "points", "miles", "tags", "channels"]
TEXTS = ["上海", "New York", "é", "e\u0301", "010", "null"]
SKUS = {"N1": TEXTS[0], "D2": TEXTS[1], "007": TEXTS[2], "奶瓶": TEXTS[2]}  # with their categories

# An event: its line, the identities that the line means in the order written, and its values that are nobody's.
Event = collections.namedtuple("Event", "line ids junk")


def day_of(ms):
    return (ms // 1000 + 8 * 3600) // 86400  # Asia/Shanghai


def mark_of(line):
    """What copies have in common."""
    if "order_no" not in line.get("event", {}):
        return line["message_id"]
    return json.dumps({k: v for k, v in line.items() if k not in ("ids", "message_id")}, sort_keys=True)


class Person:
    def __init__(self, identity):
        self.ids, self.lines = {identity}, []

    def held(self, namespace):
        return sum(ns == namespace for ns, _ in self.ids)

    def said(self, trait):
        """(time, value, source), oldest first; of one time null before the texts in the order of their bytes."""
        found = [(e["ts"], e["traits"][trait], e["source"]) for e in self.lines if trait in e["traits"]]
        return sorted(found, key=lambda s: (s[0], str(s[1] or "").encode()))

    def elements(self, trait):
        """Of one time, the set is emptied first, and elements are added last."""
        steps = []
        for ts, value, _ in self.said(trait):
            change = value if isinstance(value, dict) else {"set": []} if value is None else {"add": value}
            steps += [(ts, 0, "")] * ("set" in change)
            steps += [(ts, 1 if verb == "remove" else 2, x.strip()) for verb, texts in change.items() for x in texts]
        has = set()
        for _, step, x in sorted(steps):
            has = set() if step == 0 else has - {x} if step == 1 else has | {x}
        return sorted(has)

    def settle(self):
        """Call it after the last event."""
        self.all_orders = orders_of([e for e in self.lines if "event" in e])

    def lots(self, today):
        """The miles that are still valid, by their last day."""
        lots = collections.Counter()
        for order in self.all_orders:
            lots[last_day_of_miles(day_of(order.ts))] += order.counters.get("miles", 0)
        return {day: miles for day, miles in lots.items() if miles and day >= today}

    def view(self, today):
        self.settle()
        by_source = {source: value for _, value, source in self.said("nick")}
        tags = sorted((e["ts"], verb == "add", tag) for e in self.lines for verb, names in e["tags"].items() for tag in names)
        return {"city": next((s[1] for s in reversed(self.said("city"))), None),
                "shop": next((s[1] for s in self.said("shop")), None),
                "nick": next((by_source[s] for s in SOURCES + ["app"] if by_source.get(s)), None),
                "best": max((s[1] for s in self.said("best")), default=None),
                "interests": self.elements("interests"),
                "points": sum(e["add"]["points"] for e in self.lines if "event" not in e)
                + sum(o.counters.get("points", 0) for o in self.all_orders),
                "miles": sum(self.lots(today).values()),
                "tags": sorted(tag for tag, on in {tag: on for _, on, tag in tags}.items() if on),
                "channels": sorted({e["source"] for e in self.lines})}

    def orders(self, today, days, category):
        return [o for o in self.all_orders if today - days < day_of(o.ts) <= today and category in (None, o.category)]

    def orders_with_line(self, today, days, category):
        return [o for o in self.orders(today, days, None)
                if category in (None, *([line["category"] for line in o.lines] if o.had_lines else [o.category]))]

    def order_lines(self, today, days, sku):
        """An order with a category and no lines counts as one line (docs/reference/paid.md)."""
        return [line for o in self.orders(today, days, None)
                for line in o.lines or [{"sku": None, "qty": 0}] * bool(o.category and not o.had_lines)
                if sku in (None, line["sku"])]


class Model:
    def __init__(self):
        self.holder = {}
        self.n_taken = 0
        self.refused = collections.Counter()  # (identity, with whom, reason)
        self.two_reasons = set()  # (device, with whom): another person has it, and there is no room for it either

    def people(self):
        return set(self.holder.values())

    def link(self, person, identity):
        """The reason why not, or None."""
        other = self.holder.get(identity) or Person(identity)
        if other is person:
            return None
        if person.held(identity[0]) >= LIMITS[identity[0]]:
            return "limit"
        if identity[0] == "device" and identity in self.holder:
            return "non_bridging"
        if any(person.held(ns) + other.held(ns) > limit for ns, limit in LIMITS.items()):
            return "limit"
        person.ids |= other.ids
        person.lines += other.lines
        self.holder.update(dict.fromkeys(other.ids, person))
        return None

    def take(self, event):
        primary, *others = sorted(event.ids, key=lambda i: list(LIMITS).index(i[0]))
        person = self.holder.setdefault(primary, Person(primary))
        verdicts = [(i, self.link(person, i)) for i in others] + [(i, "blocked") for i in event.junk]
        mark = mark_of(event.line)
        self.n_taken += 1
        if all(e["mark"] != mark for e in person.lines):  # a copy may link, never count
            person.lines.append({**event.line, "mark": mark, "sent": self.n_taken})
            self.refused.update((":".join(i), ":".join(primary), reason) for i, reason in verdicts if reason)
            self.two_reasons |= {(":".join(i), ":".join(primary)) for i, reason in verdicts
                                 if reason == "limit" and i[0] == "device" and i in self.holder}

    def comparable(self, refused):
        """Where two reasons hold, either may be given."""
        return collections.Counter((*row[:2], "limit") if row[:2] in self.two_reasons and row[2] == "non_bridging" else row
                                   for row in refused.elements())


def term(rng, today):
    """A condition of the segment language, and its truth of (person, view)."""
    sign, compare = rng.choice([("=", operator.eq), ("!=", operator.ne), ("<", operator.lt), (">=", operator.ge)])
    text, ns, n = rng.choice(TEXTS), rng.choice(list(LIMITS)), rng.choice([0, 1, 2, 40])
    trait, amount = rng.choice(["city", "shop", "nick"]), Decimal(rng.choice(["0", "0.3", "99.5", "9000000000000"]))
    days, category = rng.choice([1, 2, 30, 31, KEEP_DAYS]), rng.choice([None, text])
    window = (f' where category = "{category}"' if category else "") + f", {days}d"
    # With a test of the amount, a measure reads the largest line. test_random_measures has the shares of lines.
    of_largest = (f' where category = "{category}" and amount > -1000000' if category else "") + f", {days}d"
    sku, ago = rng.choice([None, *SKUS]), rng.choice([1, 2, 30, 500])
    of_lines = (f' where sku = "{sku}"' if sku else "") + f", {days}d"
    return rng.choice([
        (f"count(order.line{of_lines}) {sign} {n}", lambda p, v: compare(len(p.order_lines(today, days, sku)), n)),
        (f"sum(order.line.qty{of_lines}) {sign} {n}",
         lambda p, v: compare(sum(x["qty"] for x in p.order_lines(today, days, sku)), n)),
        (f"last(order) {sign} {ago}d ago",
         lambda p, v: p.all_orders and compare(max(day_of(o.ts) for o in p.all_orders), today - ago)),
        (f"expiring(miles, 150d) {sign} {n}",
         lambda p, v: compare(sum(miles for day, miles in p.lots(today).items() if day < today + 150), n)),
        (f'tag("{text}")', lambda p, v: text in v["tags"]),
        ("channel(tmall)", lambda p, v: "tmall" in v["channels"]),
        (f"has({ns})", lambda p, v: p.held(ns) > 0),
        (f'{trait} = "{text}"', lambda p, v: v[trait] == text),
        (f'{trait} != "{text}"', lambda p, v: v[trait] not in (None, text)),
        (f'interests = "{text}"', lambda p, v: text in v["interests"]),
        (f"best {sign} {n}", lambda p, v: v["best"] is not None and compare(v["best"], n)),
        (f"points {sign} {n}", lambda p, v: compare(v["points"], n)),
        (f"count(order{window}) {sign} {n}", lambda p, v: compare(len(p.orders_with_line(today, days, category)), n)),
        (f"sum(order.amount{of_largest}) {sign} {amount}",
         lambda p, v: compare(sum(o.amount for o in p.orders(today, days, category)), amount))])


def expression(rng, today, depth=2):
    if depth == 0 or rng.random() < 0.4:
        return term(rng, today)
    (a, f), (b, g) = expression(rng, today, depth - 1), expression(rng, today, depth - 1)
    return rng.choice([(f"({a}) and ({b})", lambda *x: f(*x) and g(*x)), (f"({a}) or not ({b})", lambda *x: f(*x) or not g(*x))])
