"""What oneid must have of a shop of sql_shop.py. It reads only the bare tables, after each commit.

A feed sees only some of the states that a shop goes through. Where that decides a part of the result, the model
allows the outcome of each such history, and no other.
"""
import collections
from decimal import Decimal
from typing import NamedTuple

from clocked import ZONE

CANCELLED = 4
CHANNELS = {"phone": "sms", "email": "email"}
LIMITS = {"phone": 3, "email": 5, "openid": 20}  # as in the schema
WALLETS = [f"wallet{n}" for n in range(10)]  # each shop of a cluster owns one
MILK = "sum(order.line.qty where sku.category = 奶粉, 1100d)"
VOIDS = "count(order.void, 1100d)"
FIELDS = f"identities, traits, counters, tag(closed), consent(marketing.sms), consent(marketing.email), {VOIDS}, " \
         f"{MILK}, history(order, 1000)"


class Account(NamedTuple):
    is_open: bool
    addresses: dict  # by namespace; oneid's form
    noes: set  # the namespaces of the addresses that want no messages
    traits: dict
    wallet: int


class Order(NamedTuple):
    card: str  # None for a walk-in
    number: str
    is_void: bool
    amount: Decimal  # after refunds
    lines: list
    refunds: list
    ms: int

    def view(self):
        return self.amount, sorted((sku.lower(), *rest) for sku, *rest in self.lines), sorted(self.refunds), self.ms


class Between(NamedTuple):
    """Equals each value from `least` to `most`. For sets, that is inclusion."""
    least: object
    most: object

    def __eq__(self, value):
        return self.least <= value <= self.most

    def __ne__(self, value):
        return not self == value


def view_of(profile):
    """Like a value of Model.wanted."""
    counters, measures = profile.get("counters", {}), profile["measures"]
    view = {f"order {item['key']}": item["state"] if item["state"] != "stands" else (
                item["fields"]["amount"],
                sorted((line["sku"].lower(), line["qty"], line["amount"]) for line in item["lines"]),
                sorted(refund["amount"] for refund in item["refunds"]), item["ts"])
            for item in profile["history"]["order"]["items"] if item["state"] != "void"}
    return {**view, **{name: counters.get(name, 0) for name in ("points", "stars")},
            "wallet": sum(counters.get(name, 0) for name in WALLETS),
            **{name: profile.get("traits", {}).get(name) for name in ("city", "name")},
            **{ns: set(profile["identities"].get(ns, ())) for ns in ("member", "phone", "email", "openid", "receipt")},
            **{f"may {channel}": measures[f"consent(marketing.{channel})"] for channel in CHANNELS.values()},
            **{f"current {ns}": profile.get("current", {}).get(ns) for ns in CHANNELS},
            "closed": measures["tag(closed)"], "voids": measures[VOIDS], "milk": measures[MILK] or 0}


class Model:
    """An identity is a pair of a namespace and a value. A person is a tuple of cards, whose first may be open."""

    def __init__(self, shop):
        self.shop, self.db = shop, shop.db
        self.accounts, self.orders, self.archived = {}, {}, []  # by card, also the deleted ones; by row id
        self.names = set()  # the cards' identities, as pairs of both. A deleted account has its last ones
        self.steady = {}  # the accounts' addresses and the orders that have not changed since `settled`
        self.named_by = collections.defaultdict(set)  # by identity, all cards that have ever named it
        self.seen = set()  # those of `names` that the feed cannot have missed
        self.lately = set()  # those of `names` since the last `settled` at which their account was open
        self.doubted = set()  # pairs of a card and a namespace, for whose addresses it may have a no
        self.reopened, self.erased = set(), set()  # cards
        self.links = {}  # by the card that has stayed, the one that an admin has merged with it

    # --- the history ---

    def read_accounts(self):
        accounts = {card: account._replace(is_open=False, wallet=0) for card, account in self.accounts.items()}
        for card, deleted, phone, email, ok_phone, ok_email, name, city, wallet in self.db.run(
                f"SELECT card, deleted, phone, email, ok_phone, ok_email, {self.shop.choices['name']}, city, wallet "
                "FROM users"):
            accounts[card] = Account(not deleted, {"phone": phone and f"+86{phone}", "email": email},
                                     {ns for ns, is_ok in (("phone", ok_phone), ("email", ok_email)) if not is_ok},
                                     {"name": name, "city": city}, wallet)
        return accounts

    def read_orders(self):
        c, lines, refunds = self.shop.choices, collections.defaultdict(list), collections.defaultdict(list)
        for order, sku, qty, price in self.db.run("SELECT order_id, sku, qty, price FROM items ORDER BY id"):
            lines[order].append((sku, qty, qty * price))
        for order, amount in self.db.run("SELECT order_id, amount FROM refunds ORDER BY id"):
            refunds[order].append(amount)
        return {row: Order(card, number, status == CANCELLED, Decimal(fen) / 100 - sum(refunds[row]), lines[row],
                           refunds[row], round(paid_at.replace(tzinfo=ZONE).timestamp() * 1000))
                for row, card, number, status, fen, paid_at in self.db.run(
                    f"SELECT id, card, {c['number']}, status, {c['fen']}, paid_at FROM orders o "
                    f"WHERE paid_at IS NOT NULL AND fen >= {c['least']}")}

    def rows(self):
        return {**{card: account.addresses for card, account in self.accounts.items()}, **self.orders}

    def note(self):
        """Call it after each commit, and after each edit of a query."""
        closed = {card for card, account in self.accounts.items() if not account.is_open}
        before, self.orders, self.accounts = self.orders, self.read_orders(), self.read_accounts()
        self.reopened |= {card for card in closed if self.accounts[card].is_open}
        if self.shop.keeps_deleted:
            assert before.keys() - self.orders.keys() <= self.steady.keys(), "the feed must know what is archived"
            self.archived += [order for row, order in before.items() if row not in self.orders]
        self.steady = {key: row for key, row in self.rows().items() if self.steady.get(key) == row}
        names = [(card, address) for card, account in self.accounts.items() for address in account.addresses.items()]
        names += [(card, ("openid", value)) for card, value in self.db.run("SELECT card, openid FROM logins")]
        self.names = {(card, identity) for card, identity in names if identity[1]}
        self.seen &= self.names
        self.lately |= self.names
        for card, identity in self.names:
            self.named_by[identity].add(card)
        self.spread({(card, ns) for card, account in self.accounts.items() for ns in account.noes} | self.doubted)

    def spread(self, noes):
        """A no reaches the cards that the feed may have seen with the same address, and those of the same person."""
        while noes:
            self.doubted |= noes
            addresses = {identity for card, identity in self.lately if (card, identity[0]) in noes}
            reached = {(card, identity[0]) for card, identity in self.lately if identity in addresses}
            reached |= {(card, ns) for pair in self.links.items() for one, ns in noes if one in pair for card in pair}
            noes = reached - self.doubted

    def link(self, stays, gone):
        self.links[stays] = gone
        self.spread(set(self.doubted))

    def started(self):
        """Call it before the first load."""
        self.seen = set(self.names)

    def settled(self):
        """Call it when oneid has what is wanted."""
        self.steady = self.rows()
        self.seen |= {name for name in self.names if self.accounts[name[0]].is_open}
        self.lately = self.names | {name for name in self.lately if not self.accounts[name[0]].is_open}

    # --- identities and consents ---

    def claims(self):
        """By identity, the cards of the open rows that name it."""
        claims = collections.defaultdict(set)
        for card, identity in self.names:
            if self.accounts[card].is_open:
                claims[identity].add(card)
        return dict(claims)

    def shared(self):
        """One of these cards has the identity, and oneid must not call the result equal."""
        return {identity: cards for identity, cards in self.claims().items() if len(cards) > 1}

    def identities(self, person, ns):
        """An identity is with an open row that names it. Without one, a closed account keeps it, unless another row
        has taken it meanwhile. An openid leaves when its row drops it, and an address stays as a former one."""
        claims, cards = self.claims(), set(person)
        least = {identity for identity, claimants in claims.items() if claimants <= cards}
        had = [identity for identity, namers in self.named_by.items() if identity[0] == ns and namers & cards]
        if len(had) <= LIMITS[ns]:  # beyond its limit, a person's oldest address makes room
            least |= {identity for _, identity in self.seen if self.named_by[identity] <= cards}
        most = {identity for identity, claimants in claims.items() if claimants & cards}
        kept = {identity for card, identity in self.lately if card in cards and not self.accounts[card].is_open}
        former = {identity for identity, namers in self.named_by.items() if ns in CHANNELS and namers & cards}
        most |= (kept | former) - claims.keys()
        return Between(*({value for space, value in found if space == ns} for found in (least, most)))

    def consent(self, person, ns, held):
        """The shop's yeses have no date, so none ends a no or a closing. A no holds for its address, whoever has it."""
        account = self.accounts[person[0]]
        address = ns, account.addresses[ns]
        others = self.claims().get(address, ()) if address[1] in held else ()
        if not account.is_open or any(ns in self.accounts[card].noes for card in (person[0], *others)):
            return False
        return Between(not any(card in self.reopened or (card, ns) in self.doubted for card in person), True)

    # --- the result ---

    def people(self):
        return [(card, *filter(None, [self.links.get(card)])) for card in self.accounts
                if card not in self.links.values() and card not in self.erased]

    def all_orders(self):
        return [order for order in (*self.orders.values(), *self.archived) if order.card not in self.erased]

    def purchases(self, cards):
        """An order that was cancelled before the feed saw it makes no `order.void`."""
        fold = str if self.db.is_postgresql else str.lower  # as the database compares
        milk = {fold(sku) for sku, in self.db.run("SELECT sku FROM goods WHERE category = '奶粉'")}
        orders = [order for order in self.all_orders() if order.card in cards]
        standing = [order for order in orders if not order.is_void]
        return {**{f"order {order.number}": order.view() for order in standing},
                "points": sum(int(order.amount) for order in standing),
                "milk": sum(qty for order in standing for sku, qty, _ in order.lines if fold(sku) in milk),
                "voids": Between(0, len(orders) - len(standing))}

    def receipts(self, person):
        """A receipt is with its order's buyer. It leads nowhere else while it has an order."""
        orders = self.all_orders() if self.shop.has_receipts else ()
        return {order.number for order in orders if order.card in person and not order.is_void}

    def wanted(self, person, found):
        """The parts of a person's view. `found` only tells which of its claimants has a shared address."""
        account = self.accounts[person[0]]
        stars = sum(delta for card, delta in self.db.run("SELECT card, delta FROM ledger") if card in person)
        view = {**self.purchases(person), "member": set(person), "closed": not account.is_open,
                **{ns: self.identities(person, ns) for ns in ("phone", "email", "openid")},
                **{f"may {channel}": self.consent(person, ns, found[ns]) for ns, channel in CHANNELS.items()},
                "wallet": sum(self.accounts[card].wallet for card in person),
                "stars": stars * self.shop.choices["factor"],
                "receipt": Between(self.receipts(person), self.receipts(person) | found["receipt"])}
        if account.is_open:
            view |= {f"current {ns}": value if value in found[ns] else None for ns, value in account.addresses.items()}
        if account.is_open and len(person) == 1:  # in a merged person, the latest value of either account wins
            view.update(account.traits)
        return view

    def walk_ins(self):
        """By receipt, the parts of its view."""
        return {order.number: {f"order {order.number}": order.view(), "member": set(), "receipt": {order.number}}
                for order in self.all_orders() if not order.card and not order.is_void}

    def sales(self):
        amounts = [order.amount for order in self.all_orders() if not order.is_void]
        return len(amounts), sum(amounts)

    def keys(self):
        return [*(f"member:{card}" for card in self.accounts), *(f"receipt:{number}" for number in self.walk_ins())]

    def differences(self, profiles):
        """`profiles` has oneid's profile for each of `keys`, or None. Returns the parts that differ, each as oneid has
        it and as it should be."""
        views = {key: profile and view_of(profile) for key, profile in profiles.items()}
        differences = {key: "is missing" if view is None else "has returned" for key, view in views.items()
                       if (view is None) != (key.removeprefix("member:") in self.erased)}
        if differences:
            return differences
        wanted = {f"receipt:{number}": view for number, view in self.walk_ins().items()}
        wanted |= {f"member:{person[0]}": self.wanted(person, views[f"member:{person[0]}"]) for person in self.people()}
        for key, view in wanted.items():
            found = views[key]
            for part in sorted(view.keys() | {part for part in found if part.startswith("order ")}):
                if view.get(part) != found.get(part):
                    differences[f"{key}, {part}"] = found.get(part), view.get(part)
        for (ns, value), cards in self.shared().items():
            if not any(value in views[f"member:{card}"][ns] for card in cards):
                differences[f"{ns}:{value}"] = None, f"one of {sorted(cards)}"
        return differences
