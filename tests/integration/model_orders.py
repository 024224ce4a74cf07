"""What a person's messages of the event `order` add up to, written from docs/reference/orders.md alone.
Nothing is kept from one message to the next: each record is worked out from the list of its messages. Each
version names or removes all of its parts; tests/sim/sale.c has the model of those that are left out.
"""
import calendar
import collections
import datetime
import math
from fractions import Fraction

RATES = {"CNY": 1, "RMB": 1, "USD": Fraction("7.1"), "JPY": Fraction("0.048")}
COUNTERS = ["points", "miles"]
EPOCH = datetime.date(1970, 1, 1)

Order = collections.namedtuple("Order", "key ts amount category lines counters had_lines")


def number(value):
    return Fraction(str(value).replace(",", ""))


def last_day_of_miles(day):
    """Six months, and then to the end of the month."""
    date = EPOCH + datetime.timedelta(day)
    year, month = divmod(date.year * 12 + date.month - 1 + 6, 12)
    return (datetime.date(year, month + 1, calendar.monthrange(year, month + 1)[1]) - EPOCH).days


def rank(message):
    """`sent` is the message's place in its file, which is sent after every `updated`."""
    event = message["event"]
    return not event.get("original"), "updated" not in event, event.get("updated", message["sent"])


def winner(versions):
    """None: there is no version, or the record is void."""
    voids = [rank(m) for m in versions if m["event"].get("void")]
    others = [m for m in versions if not m["event"].get("void")]
    if voids and not any(rank(m) > max(voids) and "updated" in m["event"] for m in others):
        return None
    return max(others, key=rank, default=None)


def time_of(versions):
    live = [m for m in versions if not m["event"].get("void")]
    giving = [m for m in live if m["ts"] != m["event"].get("updated")]
    return max(giving, key=rank)["ts"] if giving else min(m["ts"] for m in live)


def lines_of(event, rate):
    return [{**line, **({"amount": number(line["amount"]) * rate} if "amount" in line else {})}
            for line in event.get("lines", [])]


def lower(lines, by):
    """Takes a line of a refund from the order's lines. Returns what it is worth."""
    field = "sku" if "sku" in by else "category"
    worth = 0
    for line in [x for x in lines if x[field] == by[field]]:
        share = min(Fraction(by.get("qty", line["qty"]), line["qty"]), 1)
        money = by.get("amount", line["amount"] * share)
        line["qty"] -= by.get("qty", 0)
        line["amount"] -= money
        worth += money
        if line["qty"] <= 0 or line["amount"] <= 0:
            lines.remove(line)
    return by.get("amount", worth)


def refunded(order, rate, refunds):
    """None: nothing is left."""
    left, earning, taken = order.amount, dict.fromkeys(COUNTERS, order.amount), collections.Counter()
    discount, returned = min(order.amount / (sum(line["amount"] for line in order.lines) or order.amount), 1), 0

    def paid_for_returned():
        """Rounded to a millionth of the order's own currency."""
        return Fraction(math.floor(returned * discount / rate * 10**6 + Fraction(1, 2)), 10**6) * rate

    for refund in refunds:
        event = refund["event"]
        own_rate = RATES[event["currency"]] if "currency" in event else rate
        worth = -paid_for_returned()
        for line in lines_of(event, own_rate):
            money = lower(order.lines, line)
            worth, returned = (worth + money, returned) if "amount" in line else (worth, returned + money)
        worth += paid_for_returned()
        if "amount" in event:
            worth = abs(number(event["amount"])) * own_rate
        left -= worth
        if left <= 0 or not {"amount", "lines"} & set(event):
            return None
        for counter in COUNTERS:
            if counter in refund["add"]:
                taken[counter] += abs(refund["add"][counter])
            else:
                earning[counter] -= worth
    kept = {c: max(math.floor(n * earning[c] / order.amount) - taken[c], 0) for c, n in order.counters.items()}
    return order._replace(amount=Fraction(math.floor(left * 10**6 + Fraction(1, 2)), 10**6), counters=kept)


def order_of(messages):
    """The messages are those of one key, or one plain event. None: it does not count."""
    entries = collections.defaultdict(list)
    for message in messages:
        entry = message["event"].get("refund")
        entries[message["message_id"] if entry is True else entry].append(message)
    versions = entries.pop(None, [])
    best = winner(versions)
    if not best:
        return None
    event = best["event"]
    rate = RATES[event.get("currency", "CNY")]
    lines = lines_of(event, rate)
    has_amount = event.get("amount") is not None
    amount = number(event["amount"]) * rate if has_amount else sum(line["amount"] for line in lines)
    counters = {name: round(n) for name, n in best["add"].items()}
    order = Order(event.get("order_no"), time_of(versions), amount, event.get("category"), lines, counters,
                  bool(lines))
    refunds = [r for r in map(winner, entries.values()) if r]
    order = refunded(order, rate, refunds) if refunds else order
    if order and order.lines and not order.category:
        return order._replace(category=max(order.lines, key=lambda line: line["amount"])["category"])
    return order


def orders_of(messages):
    records = collections.defaultdict(list)
    for place, message in enumerate(messages):
        records[message["event"].get("order_no", place)].append(message)
    return [order for order in map(order_of, records.values()) if order]
