"""The accounts of a brand's members as plain lists of dated records, written from the manual.

Levels, cards and points are computed anew from the records in the order of time. Only the answers that depend on when
something became known are remembered: gifts, write-offs, the guides of closed months and the booked months.
"""
import calendar
import collections
import dataclasses
from datetime import date, datetime, time, timedelta

LEVELS = ("none", "silver", "gold")
LEVEL_RATES, CARD_RATE, FIRST_BONUS = {"none": 0, "silver": 1, "gold": 3}, 2, 50
CARD_MONTHS, COUPON_FROM, TAKE_BACK_DAYS = 3, 800, 30
KINDS = {"off20": {"off": 20, "min_spend": 100, "valid": {"days": 45}},
         "hello": {"percent": 10, "valid": {"days": 7}},
         "tea": {"gift": "tea", "valid": {"days": 60}, "claim": {"points": 60}},
         "mug": {"gift": "mug", "valid": {"days": 90},
                 "claim": {"points": 300, "each": 1, "stock": 1, "if": "level >= silver"}}}
AUTOMATIONS = {"welcome": ("has(phone)", {"add": {"points": 100}, "coupon": "hello"}),
               "golden": ("level >= gold", {"add": {"points": 200}, "coupon": "mug"}),
               "holder": ("card(plus)", {"grant": {"level": "silver", "days": 120}})}
COLUMNS = ("given", "spent", "written_off")


def month_of(day):
    return 12 * day.year + day.month - 1


def day_in(month, day=31):
    year, month = month // 12, month % 12 + 1
    return date(year, month, min(day, calendar.monthrange(year, month)[1]))


@dataclasses.dataclass(eq=False)
class Record:
    """It lies under one identity, and leaves with it."""

    owner: str
    time: datetime
    batch: str = dataclasses.field(default=None, kw_only=True)  # its import


@dataclasses.dataclass(eq=False)
class Order(Record):
    key: str
    amount: int
    spend: int = 0
    sells_card: bool = False
    refunded: int = 0  # a void refunds all
    guide: str = None

    def left(self):
        return self.amount - self.refunded


@dataclasses.dataclass(eq=False)
class Handover(Record):
    guide: str


@dataclasses.dataclass(eq=False)
class Gift(Record):
    automation: str
    points: int
    is_lost: bool = False
    written_off: int = 0


@dataclasses.dataclass(eq=False)
class Grant(Record):
    """A level until a day, or the card for some months."""

    level: str = None
    until: date = None
    months: int = None
    is_listed: bool = False
    ended: datetime = datetime.max
    gift: Gift = None


@dataclasses.dataclass(eq=False)
class Coupon(Record):
    kind: str
    cause: str
    source: Record = None  # the order or the gift that brought it
    price: int = 0
    is_cancelled: bool = False
    use: object = None  # an order, or "shop"
    sales: int = 0

    def last_day(self):
        return self.time.date() + timedelta(KINDS[self.kind]["valid"]["days"])


class Member:
    def __init__(self, brand, identities):
        self.brand, self.identities = brand, identities
        self.who = min(identities, key=lambda who: (who.startswith("phone:"), who))  # the strongest
        self.records = sorted((r for r in brand.records if r.owner in identities), key=lambda r: r.time)

    def all(self, kind):
        return [r for r in self.records if isinstance(r, kind)]

    def orders(self, before=datetime.max):
        return [order for order in self.all(Order) if order.left() and order.time < before]

    def grants(self, at):
        """Those that have begun, and that nobody has ended. A list's newest row ends its earlier ones."""
        begun = [g for g in self.all(Grant) if g.time < at]
        replaced = [g for g in begun if g.is_listed][:-1]
        return [g for g in begun if g not in replaced and at < g.ended and not (g.gift and g.gift.is_lost)]

    def level(self, at):
        """The level just before that moment, and its last day."""
        steps = [steps for since, steps in self.brand.thresholds if since <= at.date()][-1]
        orders, claims = self.orders(at), [(LEVELS.index(g.level), g.until) for g in self.grants(at) if g.level]
        for month in {month_of(order.time) for order in orders}:
            spent = sum(order.left() for order in orders if month - 12 < month_of(order.time) <= month)
            claims.append((sum(spent >= least for least in steps.values()), day_in(month + 12)))
        rank, until = max((claim for claim in claims if claim[0] and at.date() <= claim[1]), default=(0, None))
        return LEVELS[rank], until

    def card_until(self, at):
        bought = [(order.time, CARD_MONTHS) for order in self.orders(at) if order.sells_card and not order.refunded]
        until = date.min
        for when, months in sorted(bought + [(g.time, g.months) for g in self.grants(at) if g.months]):
            if when.date() > until:
                start, total = when.date(), 0
            total += months
            until = day_in(month_of(start) + total, start.day)
        return until

    def guide(self, at):
        return [None, *(h.guide for h in self.all(Handover) if h.time < at)][-1]

    def earned(self, order):
        has_card = self.card_until(order.time) >= order.time.date()
        rate = 1 + max(LEVEL_RATES[self.level(order.time)[0]], CARD_RATE * has_card)
        return rate * order.left() + FIRST_BONUS * (order in self.orders()[:1])

    def gift(self, automation):
        """After a merge, the first one counts."""
        return next((gift for gift in self.all(Gift) if gift.automation == automation), None)

    def counts(self, gift):
        return not gift.is_lost and gift is self.gift(gift.automation)

    def columns(self, record):
        """Its points, in the order of COLUMNS."""
        if isinstance(record, Order):
            return self.earned(record), record.spend * bool(record.left()), 0
        if isinstance(record, Gift):
            return record.points * self.counts(record), 0, record.written_off
        return 0, record.price if isinstance(record, Coupon) and not record.is_cancelled else 0, 0

    def points(self):
        return sum(given - spent + written_off for given, spent, written_off in map(self.columns, self.records))

    def has_cause(self, coupon):
        if isinstance(coupon.source, Order):
            return coupon.source in self.records and coupon.source.left() >= COUPON_FROM
        if isinstance(coupon.source, Gift):
            twins = [c for c in self.all(Coupon) if c.cause == "step" and c.kind == coupon.kind]
            return not coupon.source.is_lost and coupon is max(twins, key=lambda c: (bool(c.use), c.last_day()))
        return True

    def state(self, coupon):
        if coupon.use:
            return "used"
        if coupon.is_cancelled or not self.has_cause(coupon):
            return "taken_back"
        return "expired" if coupon.last_day() < self.brand.today else "unused"

    def coupons(self, state):
        return [coupon for coupon in self.all(Coupon) if self.state(coupon) == state]

    def described(self, coupon):
        """Coupons that are equal in all this can stand for each other."""
        return (coupon.kind, coupon.cause, coupon.source.key if isinstance(coupon.source, Order) else "",
                str(coupon.last_day()), self.state(coupon), coupon.use.key if isinstance(coupon.use, Order) else "")

    def refusals(self, kind):
        """All reasons against her claim."""
        terms = KINDS[kind]["claim"]
        claims = [c for c in self.all(Coupon) if (c.kind, c.cause) == (kind, "claim") and not c.is_cancelled]
        reasons = {"short": self.points() < terms["points"],
                   "over_limit": "each" in terms and len(claims) >= terms["each"],
                   "sold_out": "stock" in terms and self.brand.taken[kind] >= self.brand.stock,
                   "not_eligible": "if" in terms and self.level(self.brand.tonight())[0] == "none"}
        return {reason for reason, holds in reasons.items() if holds}

    def had_cause(self, gift):
        """As of the end of its day. A grant that a desk has ended since still counts."""
        then = Member(self.brand, self.identities)
        then.records = [dataclasses.replace(r, ended=datetime.max) if isinstance(r, Grant) and r.ended >= gift.time
                        else r for r in self.records]
        return then.matches(gift.automation, gift.time.date())

    def matches(self, automation, day):
        tonight = datetime.combine(day, time(23))
        return {"welcome": any(who.startswith("phone:") for who in self.identities),
                "golden": self.level(tonight)[0] == "gold", "holder": self.card_until(tonight) >= day}[automation]

    def view(self):
        tonight = self.brand.tonight()
        (level, until), card = self.level(tonight), self.card_until(tonight)
        return {"identities": sorted(self.identities), "points": self.points(), "level": level,
                "level_until": until and str(until), "card": str(card) if card >= tonight.date() else None,
                "revenue": sum(order.left() for order in self.orders()),
                "commission": sum(order.left() for order in self.orders() if order.guide == "g1"),
                "coupons": sorted(map(self.described, self.all(Coupon))),
                "steps": sorted({(f"{gift.automation}/gift/ever", "taken_back" if gift.is_lost else "done")
                                 for gift in self.all(Gift)})}


class Accounts:
    def __init__(self, today):
        self.today, self.records = today, []
        self.links = []  # the identities that a message has named together
        self.thresholds = [(date.min, {"silver": 1000, "gold": 3000})]  # each with its first day
        self.stock, self.taken = KINDS["mug"]["claim"]["stock"], collections.Counter()
        self.books = {}  # for each record, pairs of a month and the changes of COLUMNS

    def noon(self):
        return datetime.combine(self.today, time(12))

    def tonight(self):
        return datetime.combine(self.today, time(23))

    def people(self):
        groups = {}
        for ids in self.links:
            group = frozenset(ids).union(*(groups.get(who, ()) for who in ids))
            groups.update(dict.fromkeys(group, group))
        return sorted((Member(self, group) for group in set(groups.values())), key=lambda person: person.who)

    def person(self, who):
        return next(person for person in self.people() if who in person.identities)

    def add(self, *records):
        self.records += records
        self.records += [Coupon(r.owner, r.time, "off20", "order", r, batch=r.batch)
                         for r in records if isinstance(r, Order) and r.amount >= COUPON_FROM]

    def write_off(self, gift):
        gift.written_off = min(gift.points, max(0, -self.person(gift.owner).points()))

    def give_back(self, gift):
        """It counts as if it was never lost."""
        gift.is_lost, gift.written_off = False, 0
        del self.books[gift]

    def reverse(self, change, since=date.max):
        """Makes the change. Recent gifts, and those from that day on, go if it ends their cause."""
        def with_cause():
            return [gift for person in self.people() for gift in person.all(Gift)
                    if gift.time.date() >= since and person.had_cause(gift)]

        since = min(since, self.today - timedelta(TAKE_BACK_DAYS))
        before = with_cause()
        change()
        after = with_cause()
        lost = [gift for gift in before if gift not in after and not gift.is_lost]
        for gift in lost:
            gift.is_lost = True
        for gift in lost:
            self.write_off(gift)

    def refund(self, order, amount):
        def change():
            order.refunded += amount

        self.reverse(change)

    def undo(self, batch, day):
        def change():
            for coupon in self.records:
                if isinstance(coupon, Coupon) and isinstance(coupon.use, Order) and coupon.use.batch == batch:
                    coupon.use = None
            self.records = [r for r in self.records if r.batch != batch or isinstance(r, Coupon) and r.use]

        self.reverse(change, day)

    def doubled(self, who):
        person = self.person(who)
        return [gift for gift in person.all(Gift) if gift is not person.gift(gift.automation)]

    def merge(self, a, b):
        self.links.append((a, b))
        for gift in self.doubled(a):
            self.write_off(gift)

    def unlink(self, a, b):
        for gift in self.doubled(a):
            self.give_back(gift)
        self.reverse(lambda: self.links.remove((a, b)))

    def erase(self, person):
        self.records = [r for r in self.records if r.owner not in person.identities]
        self.links = [ids for ids in self.links if person.identities.isdisjoint(ids)]

    def take_steps(self):
        """A lost gift returns with its cause, as after a late order."""
        for person in self.people():
            for gift in person.all(Gift):
                if gift.is_lost and person.had_cause(gift):
                    self.give_back(gift)
            for name, (_, step) in AUTOMATIONS.items():
                if person.gift(name) or not person.matches(name, self.today):
                    continue
                self.add(gift := Gift(person.who, self.noon(), name, step.get("add", {}).get("points", 0)))
                if "coupon" in step:
                    self.add(Coupon(person.who, gift.time, step["coupon"], "step", gift))
                if grant := step.get("grant"):
                    until = self.today + timedelta(grant["days"])
                    self.add(Grant(person.who, gift.time, grant["level"], until, gift=gift))

    def settle(self):
        """Follows each act. A new record is booked in its own month, unless it is an order of a closed one. Each
        change of it is booked in the present month."""
        first_open_month = month_of(self.today - timedelta(1))
        for person in self.people():
            for order in person.all(Order):
                if order not in self.books or month_of(order.time) >= first_open_month:
                    order.guide = person.guide(order.time)
            for coupon in person.all(Coupon):
                if coupon.use in person.records:  # a use stays as it is once its order has left with an unlink
                    coupon.sales = coupon.use.left()
                    coupon.use = coupon.use if coupon.sales else None
            for record in person.records:
                book = self.books.get(record, ())
                changes = [now - sum(was[i] for _, was in book) for i, now in enumerate(person.columns(record))]
                if any(changes) or not book:
                    is_late = isinstance(record, Order) and month_of(record.time) < first_open_month
                    self.books[record] = (*book, (month_of(self.today if book or is_late else record.time), changes))

    def booked(self):
        """For each month with a change: COLUMNS, the points that are owed at its end, and the debts."""
        books = [[entry for record in person.records for entry in self.books[record]] for person in self.people()]
        rows = {}
        for month in {month for book in books for month, _ in book}:
            sums = [sum(changes[i] for book in books for m, changes in book if m == month) for i in range(len(COLUMNS))]
            balances = [sum(given - spent + written_off for m, (given, spent, written_off) in book if m <= month)
                        for book in books]
            if any(sums):
                rows[f"{day_in(month):%Y-%m}"] = [*sums, sum(balances), -sum(min(0, n) for n in balances)]
        return rows

    def coupon_report(self):
        """For each kind: issued, used, expired, taken back, and the sales."""
        rows = collections.defaultdict(collections.Counter)
        for person in self.people():
            for coupon in person.all(Coupon):
                sales = coupon.sales if coupon.use else 0
                rows[coupon.kind].update({"issued": 1, person.state(coupon): 1, "sales": sales})
        return {kind: [row[name] for name in ("issued", "used", "expired", "taken_back", "sales")]
                for kind, row in rows.items()}
