"""A shop that changes its tables by a seed, for test_sql_property.py. model_shop.py tells what oneid must have of them.

The seed's two lowest bits say whether its orders have receipts, and whether it archives them under `keep_deleted`.
"""
import collections
import itertools
import random
from datetime import timedelta
from decimal import Decimal

from model_shop import CANCELLED, WALLETS, Model
from sql_feeding import ShopDatabase, ago, query

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 20}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone}
  - {name: email, limit: 5, over_limit: newest, normalize: email}
  - {name: receipt, limit: 1000, over_limit: newest, walk_in: true}
traits:
  - {name: city, type: enum}
  - {name: name, type: string}
  - {name: points, type: counter}
""" + "".join(f"  - {{name: {name}, type: counter, ledger: true}}\n" for name in WALLETS) + """\
  - {name: stars, type: counter, ledger: true}
consents: {marketing: [sms, email]}
currency: CNY
tables:
  products: {for: [order.line.sku], columns: {category: enum}}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number, channel: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    earn: [{counter: points, of: amount, rate: 1, from: 2020-01-01}]
"""
TABLES = """
CREATE TABLE goods (id INT PRIMARY KEY, sku VARCHAR(20), category VARCHAR(20), updated_at DATETIME(3));
CREATE TABLE users (id INT PRIMARY KEY, card VARCHAR(40), phone VARCHAR(20), email VARCHAR(40), ok_phone SMALLINT,
    ok_email SMALLINT, nick VARCHAR(40), city VARCHAR(20), wallet INT, deleted SMALLINT, updated_at DATETIME(3));
CREATE TABLE logins (id INT PRIMARY KEY, card VARCHAR(40), openid VARCHAR(40), updated_at DATETIME(3));
CREATE TABLE merges (id INT PRIMARY KEY, stays VARCHAR(40), gone VARCHAR(40), updated_at DATETIME(3));
CREATE TABLE orders (id INT PRIMARY KEY, number VARCHAR(20), trade_no VARCHAR(20), card VARCHAR(40),
    paid_at DATETIME, fen INT, freight INT, status SMALLINT, updated_at DATETIME(3));
CREATE TABLE items (id INT PRIMARY KEY, order_id INT, sku VARCHAR(20), qty INT, price DECIMAL(10, 2),
    updated_at DATETIME(3));
CREATE TABLE refunds (id INT PRIMARY KEY, order_id INT, made_at DATETIME, amount DECIMAL(10, 2),
    updated_at DATETIME(3));
CREATE TABLE ledger (id INT PRIMARY KEY, card VARCHAR(40), delta INT, made_at DATETIME, updated_at DATETIME(3))
"""
# The choices in the queries' texts. An edit takes the other one.
EDITS = {"number": ("number", "trade_no"), "fen": ("o.fen", "o.fen + o.freight"), "least": (0, 20000),
         "name": ("nick", "card"), "factor": (1, 2)}
CITIES = ("上海", "杭州", "乌鲁木齐", "Xi'an", None)
NICKS = ("小王", "O'Brien", 'say "hi"', "a\\b", "花🌸", "100%", "x, y", None)
CATEGORIES = ("奶粉", "尿裤")
PLACES = {"phone": "users", "email": "users", "openid": "logins"}  # each is a namespace, and a column of that table

# The acts, with their weights. `changed` names all rows that the SEEN ones touch.
NEW = {"register": 6, "log_in": 3, "register_again": 4, "register_twin": 2, "sell": 8, "refund": 8, "book": 5}
SEEN = {**NEW, "edit_profile": 4, "use_wallet": 4, "say_no": 2, "close_account": 4, "reopen_account": 1,
        "change_identity": 5, "drop_identity": 3, "move_identity": 5, "swap_identities": 5, "share_identity": 2,
        "move_login": 3, "merge_and_close": 2, "recategorise": 1, "place": 2, "pay": 2, "reprice": 6, "cancel": 3,
        "reopen": 3, "redate": 3, "change_buyer": 5, "lose_buyer": 5, "swap_buyers": 3, "add_item": 3,
        "correct_refund": 3, "correct_booking": 3, "move_booking": 3, "archive": 4}
UNSEEN = {"delete_account": 2, "delete_login": 3, "merge_and_delete": 3, "delete_item": 3, "rewrite_items": 3,
          "renumber": 3, "delete_booking": 3}
# Under `keep_deleted`, these would look like an archive.
UNKEPT = {"swap_numbers": 3, "delete_order": 3, "copy_order": 3, "delete_many": 1, "delete_refund": 3}


def among(column, values):
    return f"{column} IN ({', '.join(map(repr, values)) or 'NULL'})"


class Shop:
    def __init__(self, server, seed):
        self.seed, self.rng, self.db = seed, random.Random(seed), ShopDatabase(server, f"shop{seed}")
        self.has_receipts, self.keeps_deleted = bool(seed & 1), bool(seed & 2)
        self.choices = {**{name: self.rng.choice(both) for name, both in EDITS.items()}, "least": 0}
        self.without_changed, self.serials, self.told, self.writes = set(), itertools.count(1), [], []
        self.last_ids, self.spare_ids = collections.Counter(), collections.defaultdict(list)
        self.moments, self.renumbered = set(), [0]
        self.skus = (f"奶粉{seed}", f"TEA-{seed}", f"n-{seed}", f"00{seed}")
        self.erasable = [self.card(user) for user in (1, 2, 3)]  # they keep their identities to themselves
        self.opened, self.stamp, self.model = ago(seconds=10), ago(), Model(self)
        self.db.script(TABLES)
        for sku in self.skus:
            self.insert("goods", sku=sku, category=self.rng.choice(CATEGORIES))
        for _ in range(12):
            self.register()
        for act in [self.sell] * 25 + [self.book] * 12 + [self.refund] * 10 + [self.cancel] * 2:
            self.age_days = self.rng.randrange(400)
            act()
        self.age_days = 0
        self.told += self.writes
        self.model.note()
        self.trade(12)
        self.model.started()

    def card(self, user):
        return f"s{self.seed}-{user}"

    def queries(self):
        def changed(table):
            return f"SELECT id, updated_at FROM {table} WHERE updated_at >= :since"

        c, orders = self.choices, {"event": "order", "constants": {"field channel": self.db.name}}
        orders |= {"walk_ins": "receipt"} if self.has_receipts else {}
        orders |= {"keep_deleted": True} if self.keeps_deleted else {}
        paid = f"o.paid_at IS NOT NULL AND o.fen >= {c['least']}"
        queries = {
            "products": query("goods", 'SELECT id, sku AS "key", category AS "column category" FROM goods',
                              into="products", changed=changed("goods")),
            "members": query("users", f"""SELECT id, card AS "id member", phone AS "id phone", email AS "id email",
                city AS "trait city", {c['name']} AS "trait name",
                wallet AS "total {WALLETS[self.seed % len(WALLETS)]}", ok_phone AS "consent marketing.sms",
                ok_email AS "consent marketing.email", deleted AS "closed" FROM users""",
                             current=["phone"], changed=changed("users")),
            "logins": query("logins", 'SELECT id, card AS "id member", openid AS "id openid" FROM logins',
                            changed=changed("logins")),
            "orders": query("orders", f"""SELECT o.id, o.{c['number']} AS "field order_no", o.card AS "id member",
                o.paid_at AS "time", ({c['fen']}) / 100.0 AS "field amount", o.status = {CANCELLED} AS "void",
                i.sku AS "line sku", i.qty AS "line qty", i.price AS "line price"
                FROM orders o LEFT JOIN items i ON i.order_id = o.id WHERE {paid}""", **orders,
                            changed=f"{changed('orders')} UNION ALL {changed('items').replace('id', 'order_id')}"),
            "refunds": query("refunds", f"""SELECT r.id, r.id AS "refund", o.{c['number']} AS "field order_no",
                o.card AS "id member", r.made_at AS "time", r.amount AS "field amount"
                FROM refunds r JOIN orders o ON o.id = r.order_id WHERE {paid}""", **orders,
                             changed=changed("refunds")),
            "ledger": query("ledger", f"""SELECT id, card AS "id member", made_at AS "time",
                delta * {c['factor']} AS "add stars" FROM ledger""", changed=changed("ledger")),
        }
        for name in self.without_changed:
            del queries[name]["changed"]
        return queries

    def drop_some_changed(self):
        self.without_changed = {name for name in self.queries() if self.rng.random() < 0.3}
        return self.queries()

    def edit_queries(self):
        """Under `keep_deleted`, a narrower condition would be an archive of rows that the feed may not know."""
        name = self.rng.choice([name for name in EDITS if name != "least" or not self.keeps_deleted])
        self.choices[name], = set(EDITS[name]) - {self.choices[name]}
        self.told.append(f"edit {name}")
        self.model.note()
        return self.queries()

    # --- choices ---

    def pick(self, values):
        return self.rng.choice(values) if values else None

    def some(self, table, where="TRUE", columns="id"):
        """A row's first column, or its columns; None if there is no row."""
        row = self.pick(self.db.run(f"SELECT {columns} FROM {table} WHERE {where} ORDER BY id"))
        return row[0] if row and len(row) == 1 else row

    def cards(self, is_open=True):
        """Of the accounts that will not be erased."""
        return [card for card, account in sorted(self.model.accounts.items())
                if account.is_open == is_open and card not in self.erasable]

    def customer(self):
        """An erased person buys nothing, because that would start a new person."""
        return self.some("users", f"deleted = 0 AND NOT {among('card', ['', *self.model.erased])}", "card")

    def moment(self):
        """No two are equal. Each lies before any later erase, although the cluster's clock may lag."""
        moment = ago(days=self.age_days, seconds=5).replace(microsecond=0)
        while moment in self.moments:
            moment -= timedelta(seconds=1)
        self.moments.add(moment)
        return moment

    def fresh(self, ns):
        n = next(self.serials)
        return {"phone": f"13{self.seed % 10000:04}{n:05}", "email": f"m{n}@shop{self.seed}.example",
                "openid": f"oX{self.seed}_{n}"}[ns]

    def unclaimed(self, ns):
        """Often one that a row has given up, or that a closed account has."""
        given_up = sorted(value.removeprefix("+86") for space, value in self.model.named_by.keys() - self.model.claims()
                          if space == ns)
        return self.rng.choice(given_up) if given_up and self.rng.random() < 0.6 else self.fresh(ns)

    # --- writes ---

    def new_id(self, table):
        """A row with a change time may take an archived row's id, or one that was skipped, as a late commit does."""
        spare = self.spare_ids[table]
        if spare and self.stamp and self.rng.random() < 0.6:
            return spare.pop()
        self.last_ids[table] += 1
        if self.last_ids[table] > 12 and self.rng.random() < 0.1:
            spare.append(self.last_ids[table])
            self.last_ids[table] += 1
        return self.last_ids[table]

    def insert(self, table, row=None, **cells):
        row = row or self.new_id(table)
        self.db.insert(table, {"id": row, **cells, "updated_at": self.stamp})
        self.tell("insert", table, row, cells)
        return row

    def update(self, table, row, **cells):
        self.db.update(table, row, **cells, updated_at=self.stamp)
        self.tell("update", table, row, cells)

    def delete(self, table, row):
        self.db.run(f"DELETE FROM {table} WHERE id = %s", row)
        self.tell("delete", table, row, {})

    def tell(self, verb, table, row, cells):
        if row:
            self.writes.append(" ".join([verb, table, str(row), *(f"{name}={cell}" for name, cell in cells.items())]))

    def ids(self, table, column, value):
        return [row for row, in self.db.run(f"SELECT id FROM {table} WHERE {column} = %s ORDER BY id", value)]

    # --- accounts ---

    def register(self, openid=None, **cells):
        user = self.new_id("users")
        self.insert("users", user, **{
            "card": self.card(user), "phone": self.unclaimed("phone"), "email": self.unclaimed("email"),
            "ok_phone": 1, "ok_email": 1, "nick": self.rng.choice(NICKS), "city": self.rng.choice(CITIES),
            "wallet": self.rng.choice((0, 50, 500)), "deleted": 0, **cells})
        if openid or self.rng.random() < 0.7:
            self.insert("logins", card=self.card(user), openid=openid or self.unclaimed("openid"))

    def register_again(self):
        """The closed account's rows keep their phone and openid."""
        card = self.pick(self.cards(is_open=False)) or ""
        if phone := self.some("users", among("card", [card]), "phone"):
            self.register(self.some("logins", among("card", [card]), "openid"), phone=phone)

    def register_twin(self):
        """A guest opens an account with the same address, and says no there."""
        ns = self.rng.choice(("phone", "email"))
        self.register(**{ns: self.some("users", among("card", self.cards()), ns), f"ok_{ns}": 0})

    def edit_profile(self):
        column, values = self.rng.choice((("city", CITIES), ("nick", NICKS)))
        self.update("users", self.some("users", "deleted = 0"), **{column: self.rng.choice(values)})

    def use_wallet(self):
        self.update("users", self.some("users", "deleted = 0"), wallet=self.rng.choice((0, 50, 300, 500)))

    def say_no(self):
        self.update("users", self.some("users", "deleted = 0"), **{self.rng.choice(("ok_phone", "ok_email")): 0})

    def close_account(self):
        blank = {"phone": None, "email": None, "nick": None} if self.rng.random() < 0.3 else {}
        self.update("users", self.some("users", among("card", self.cards())), deleted=1, **blank)

    def reopen_account(self):
        self.update("users", self.some("users", "deleted = 1 AND card NOT IN (SELECT gone FROM merges)"), deleted=0)

    def known_cards(self):
        """The feed would not close a deleted member whom it has never seen."""
        return [card for card in self.cards() if card in self.model.steady]

    def delete_account(self):
        card = self.pick(self.known_cards())
        for table in ("users", "logins")[:self.rng.randint(1, 2)]:
            for row in self.ids(table, "card", card):
                self.delete(table, row)

    def merge(self):
        """Moves all that one account has to another, and returns the emptied row. An account is merged only once."""
        merged = {card for pair in self.db.run("SELECT stays, gone FROM merges") for card in pair}
        if len(cards := [card for card in self.known_cards() if card not in merged]) < 2:
            return None
        pair = self.rng.sample(cards, 2)
        stays, gone = (self.some("users", among("card", [card]), "id, phone, wallet") for card in pair)
        for table in "orders", "ledger", "logins":
            for row in self.ids(table, "card", pair[1]):
                self.update(table, row, card=pair[0])
        self.update("users", stays[0], wallet=stays[2] + gone[2], phone=self.rng.choice((stays[1], gone[1])))
        self.insert("merges", stays=pair[0], gone=pair[1])
        return gone[0]

    def merge_and_close(self):
        self.update("users", self.merge(), wallet=0, deleted=1)

    def merge_and_delete(self):
        self.delete("users", self.merge())

    # --- identities ---

    def two_places(self):
        """A table, its column, and two open rows with their values."""
        ns, table = self.rng.choice(list(PLACES.items()))
        rows = self.db.run(f"SELECT id, {ns} FROM {table} WHERE {among('card', self.cards())} ORDER BY id")
        return table, ns, *(self.rng.sample(rows, 2) if len(rows) > 1 else [(None, None)] * 2)

    def change_identity(self):
        table, ns, a, _ = self.two_places()
        self.update(table, a[0], **{ns: self.unclaimed(ns)})

    def drop_identity(self):
        table, ns, a, _ = self.two_places()
        self.update(table, a[0], **{ns: None})

    def move_identity(self):
        table, ns, a, b = self.two_places()
        self.update(table, a[0], **{ns: b[1]})
        self.update(table, b[0], **{ns: self.rng.choice((None, self.fresh(ns)))})

    def swap_identities(self):
        table, ns, a, b = self.two_places()
        self.update(table, a[0], **{ns: b[1]})
        self.update(table, b[0], **{ns: a[1]})

    def share_identity(self):
        table, ns, a, b = self.two_places()
        self.update(table, a[0], **{ns: b[1]})

    def end_sharing(self):
        """One row keeps each shared identity."""
        for (ns, value), cards in sorted(self.model.shared().items()):
            others = self.rng.sample(sorted(cards), len(cards) - 1)
            for row, in self.db.run(f"SELECT id FROM {PLACES[ns]} WHERE {among('card', others)} AND {ns} = %s "
                                    "ORDER BY id", value.removeprefix("+86")):
                self.update(PLACES[ns], row, **{ns: self.rng.choice((None, self.fresh(ns)))})

    def some_login(self):
        return self.some("logins", f"NOT {among('card', self.erasable)}")

    def log_in(self):
        if card := self.pick(self.cards()):
            self.insert("logins", card=card, openid=self.unclaimed("openid"))

    def move_login(self):
        if card := self.pick(self.cards()):
            self.update("logins", self.some_login(), card=card)

    def delete_login(self):
        self.delete("logins", self.some_login())

    # --- orders ---

    def recategorise(self):
        self.update("goods", self.some("goods"), category=self.rng.choice(CATEGORIES))

    def numbers(self):
        """The shops of a cluster share their numbers, unless these are receipts."""
        n = f"{next(self.serials)}{f'.{self.seed}' * self.has_receipts}"
        return {"number": f"SO{n}", "trade_no": f"T{n}"}

    def add_item(self, order=None):
        sku = self.rng.choice(self.skus)
        self.insert("items", order_id=order or self.some("orders"), sku=self.rng.choice((sku, sku, sku.swapcase())),
                    qty=self.rng.randint(1, 3), price=Decimal(self.rng.randrange(100, 20000)) / 100)

    def place(self, paid_at=None):
        card = None if self.has_receipts and self.rng.random() < 0.15 else self.customer()
        order = self.insert("orders", **self.numbers(), card=card, paid_at=paid_at,
                            fen=self.rng.randrange(10000, 90000), freight=self.rng.choice((0, 800)), status=1)
        for _ in range(self.rng.randint(1, 3)):
            self.add_item(order)

    def sell(self):
        self.place(self.moment())

    def pay(self):
        unpaid = f"paid_at IS NULL AND NOT {among('COALESCE(card, number)', ['', *self.model.erased])}"
        self.update("orders", self.some("orders", unpaid), paid_at=self.moment())

    def reprice(self):
        """Few orders and few prices, so that an amount often returns to an earlier value."""
        self.update("orders", self.some("orders", "id < 8"), fen=self.rng.choice((10000, 28000, 30000)))

    def cancel(self):
        self.update("orders", self.some("orders"), status=CANCELLED)

    def reopen(self):
        self.update("orders", self.some("orders", f"status = {CANCELLED}"), status=1)

    def redate(self):
        self.update("orders", self.some("orders", f"paid_at IS NOT NULL AND NOT {among('id', self.renumbered)}"),
                    paid_at=ago(days=self.rng.randrange(1, 90)).replace(microsecond=0))

    def movable(self):
        """An erase takes a receipt with it for good. And for an erased buyer, a recent order would be a new one."""
        if self.has_receipts:
            return f"(card IS NULL OR NOT {among('card', self.erasable)})"
        return f"paid_at < '{self.opened}'"

    def change_buyer(self):
        if card := self.pick(self.cards()):
            self.update("orders", self.some("orders", self.movable()), card=card)

    def lose_buyer(self):
        if self.has_receipts:
            self.update("orders", self.some("orders", self.movable()), card=None)

    def swap(self, *columns):
        a, b = (self.some("orders", self.movable(), ", ".join(("id", *columns))) for _ in range(2))
        for row, other in ((a, b), (b, a)) if a else ():
            self.update("orders", row[0], **dict(zip(columns, other[1:], strict=True)))

    def swap_buyers(self):
        self.swap("card")

    def delete_item(self):
        """Under `keep_deleted`, an order that loses all its lines keeps them."""
        with_others = "order_id IN (SELECT order_id FROM items GROUP BY order_id HAVING COUNT(*) > 1)"
        self.delete("items", self.some("items", with_others if self.keeps_deleted else "TRUE"))

    def rewrite_items(self):
        """A shop saves a basket by deleting all its items, and inserting them again."""
        order = self.some("orders")
        for row in self.ids("items", "order_id", order):
            self.delete("items", row)
        for _ in range(self.rng.randrange(self.keeps_deleted, 3)):
            self.add_item(order)

    def steady_orders(self):
        return sorted(row for row, order in self.model.orders.items() if row in self.model.steady and not order.is_void)

    def archive(self):
        """A job takes orders that have not changed lately, with their items and refunds. New rows get their ids."""
        steady = self.steady_orders()
        for order in self.rng.sample(steady, min(3, len(steady))) if self.keeps_deleted else ():
            for table, column in ("items", "order_id"), ("refunds", "order_id"), ("orders", "id"):
                for row in self.ids(table, column, order):
                    self.delete(table, row)
                    self.spare_ids[table].append(row)

    def renumber(self):
        """Under `keep_deleted`, a row with another number and another time is a new order."""
        order = self.pick(self.steady_orders()) if self.keeps_deleted else self.some("orders")
        self.update("orders", order, number=self.numbers()["number"])
        if order and self.keeps_deleted:
            self.renumbered.append(order)

    def swap_numbers(self):
        self.swap("number", "trade_no")

    def delete_order(self):
        self.delete("orders", self.some("orders"))

    def copy_order(self):
        """The order returns under another id, with its items and refunds."""
        old, new = self.some("orders"), self.new_id("orders")
        self.update("orders", old, id=new)
        for table in "items", "refunds":
            self.db.run(f"UPDATE {table} SET order_id = %s WHERE order_id = %s", new, old)

    def delete_many(self):
        """So many that the brake holds them."""
        for row in self.ids("orders", "id %% 2", self.rng.randrange(2)):
            self.delete("orders", row)
        for _ in range(5):
            self.sell()

    # --- refunds and the ledger ---

    def money(self):
        return Decimal(self.rng.randrange(1, 900)) / 100

    def refund(self):
        if order := self.some("orders", "paid_at IS NOT NULL", "id, paid_at"):
            self.insert("refunds", order_id=order[0], made_at=max(order[1], self.moment()), amount=self.money())

    def correct_refund(self):
        self.update("refunds", self.some("refunds"), amount=self.money())

    def delete_refund(self):
        self.delete("refunds", self.some("refunds"))

    def book(self):
        self.insert("ledger", card=self.customer(), delta=self.rng.choice((100, 10, 10, -30)), made_at=self.moment())

    def correct_booking(self):
        self.update("ledger", self.some("ledger"), delta=self.rng.choice((100, 10, 0, -30)))

    def move_booking(self):
        self.update("ledger", self.some("ledger"), card=self.customer())

    def delete_booking(self):
        self.delete("ledger", self.some("ledger"))

    # --- transactions ---

    def transact(self, act, stamp, is_kept=True):
        spare_ids = collections.defaultdict(list, {table: list(ids) for table, ids in self.spare_ids.items()})
        self.stamp, self.writes = stamp, []
        self.db.run("BEGIN")
        getattr(self, act)()
        self.db.run("COMMIT" if is_kept else "ROLLBACK")
        if not is_kept:
            self.spare_ids = spare_ids
        elif self.writes:
            self.told.append(f"{act} at {stamp}: {'; '.join(self.writes)}")
            self.model.note()

    def trade(self, n, is_seen=False):
        """Each act is a transaction. Some are rolled back, some commit up to five hours after their change time, and
        some new rows have none. Unless `is_seen`, some also escape the quick passes."""
        acts = SEEN if is_seen else {**SEEN, **UNSEEN, **({} if self.keeps_deleted else UNKEPT)}
        for act in self.rng.choices(list(acts), list(acts.values()), k=n):
            stamps = ago(), ago(minutes=self.rng.randint(1, 300)), ago(days=2), None
            stamp, = self.rng.choices(stamps, (14, 3, not is_seen, 5 if act in NEW else not is_seen))
            self.transact(act, stamp, self.rng.random() < 0.95)
