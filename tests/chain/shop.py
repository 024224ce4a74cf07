"""A shop's members, orders and items in MySQL or PostgreSQL: a seeded writer, and the database's own answers."""
import csv
import io
import itertools
import random
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import date, timedelta
from decimal import Decimal

from feeding import now
from harness import WAIT_S
from mall import texts

UNPAID, PAID, SHIPPED, DONE, CLOSED = range(5)
CITIES = ("上海", "北京", "杭州", "Xi'an")
INTERESTS = ("milk", "toys", "辅食")
PRICES = {"N1": "220.00", "N2": "80.00", "D3": "19.90", "湿巾": "7.50", "T5": "1299.00"}
ENUMS = {"gender": "('female', 'male')", "sms": "('N', 'Y')", "review": "('paid', 'cancelled')"}
TABLES = {
    "ums_member": "city VARCHAR(20), gender {gender}, birthday DATE, interests {set}, sms {sms}, logins INT",
    "oms_order": "order_sn VARCHAR(20) NOT NULL, member_id BIGINT NOT NULL, status INT, review {review}, "
                 "payment_time {time}, rate DECIMAL(2,1), freight_fen INT, pay_amount DECIMAL(10,2)",
    "oms_order_item": "order_id BIGINT NOT NULL, product_sn VARCHAR(20), product_quantity INT, "
                      "product_price DECIMAL(10,2)",
}
STANDS = f"status IN ({PAID}, {SHIPPED}, {DONE}) AND review = 'paid'"
SOLD = f"oms_order JOIN oms_order_item ON order_id = oms_order.id WHERE {STANDS}"
WORTH = "product_quantity * product_price"
QUESTIONS = {
    "members": "id, city, gender, CASE WHEN birthday > '1900-01-01' THEN birthday END, interests FROM ums_member",
    "consents": "id FROM ums_member WHERE sms = 'Y'",
    "orders": f"order_sn, member_id, {{paid}}, pay_amount, freight_fen * 0.01 FROM oms_order WHERE {STANDS}",
    "lines": f"order_sn, product_sn, product_quantity, {WORTH} FROM {SOLD}",
    "revenue": f"COUNT(*), SUM(pay_amount) FROM oms_order WHERE {STANDS}",
    "days": f"DATE({{paid}}), COUNT(*), COUNT(DISTINCT member_id), SUM(pay_amount) FROM oms_order WHERE {STANDS} "
            "GROUP BY 1",
    "products": f"product_sn, SUM(product_quantity), SUM({WORTH}), SUM({WORTH} * rate) FROM {SOLD} GROUP BY 1 "
                f"UNION ALL SELECT '', 0, 0, SUM(freight_fen) * 0.01 FROM oms_order WHERE {STANDS} "
                "HAVING SUM(freight_fen) > 0",
}


class Shop:
    """An order's `rate` is its discount. It leaves whole cents on each line, so SQL needs no rule for rounding."""

    def __init__(self, server, seed):
        self.server, self.random, self.ids = server, random.Random(seed), itertools.count(1)
        self.connection = server.connect()
        self.first_day = now().replace(hour=0, minute=0, second=0) - timedelta(days=800)
        self.create_tables()
        for _ in range(6):
            self.register()
            self.sell()

    def close(self):
        self.connection.close()

    def sql(self, statement, *values):
        with self.connection.cursor() as cursor:
            cursor.execute(statement, values)
            return cursor.fetchall() if cursor.description else None

    def insert(self, table, *rows):
        """One statement, for which Canal writes several rows into a message. Returns the first id."""
        rows = [(next(self.ids), *row) for row in rows]
        self.sql(f"INSERT INTO {table} VALUES {', '.join(['%s'] * len(rows))}", *rows)
        return rows[0][0]

    def update(self, table, row, **cells):
        self.sql(f"UPDATE {table} SET {', '.join(f'{name} = %s' for name in cells)} WHERE id = %s",
                 *cells.values(), row)

    def pick(self, table, condition="TRUE"):
        return self.random.choice(self.sql(f"SELECT id FROM {table} WHERE {condition} ORDER BY id"))[0]

    def some_time(self):
        return self.first_day + timedelta(seconds=self.random.randrange(5 * 86400))

    def add_items(self, order, count):
        skus = self.random.choices(list(PRICES), k=count)
        self.insert("oms_order_item", *((order, sku, self.random.randint(1, 4), PRICES[sku]) for sku in skus))
        self.add_up(order)

    def add_up(self, *orders):
        self.sql(f"UPDATE oms_order SET pay_amount = freight_fen * 0.01 + rate * (SELECT COALESCE(SUM({WORTH}), 0) "
                 "FROM oms_order_item WHERE order_id = oms_order.id) WHERE id IN %s", orders)

    def some_item(self):
        """An item, and its order."""
        item = self.pick("oms_order_item")
        return item, self.sql("SELECT order_id FROM oms_order_item WHERE id = %s", item)[0][0]

    # --- acts ---

    def register(self):
        choice = self.random.choice
        born = date(1960, 1, 1) + timedelta(days=self.random.randrange(16000))
        born = born.replace(day=max(born.day, 3))  # without schemas, the first two days of 1970 are ambiguous
        interests = ",".join(self.random.sample(INTERESTS, self.random.randrange(3)))
        return self.insert("ums_member", (choice(CITIES), choice(("female", "male", None)), choice((born, self.zero)),
                                          interests, choice("NYY"), 0))

    def move_house(self):
        member = self.pick("ums_member")
        for city in self.random.sample(CITIES, 2):
            self.update("ums_member", member, city=city)

    def fill_in_profile(self):
        self.update("ums_member", self.pick("ums_member"), gender="male", interests=",".join(INTERESTS))

    def opt_out(self):
        self.update("ums_member", self.pick("ums_member"), sms="N")

    def place(self):
        rate, freight = Decimal(self.random.choice(("1", "0.9", "0.7"))), self.random.choice((0, 650, 1200))
        order = self.insert("oms_order", (f"SO{next(self.ids)}", self.pick("ums_member"), UNPAID, "paid", self.zero,
                                          rate, freight, 0))
        self.add_items(order, self.random.randint(1, 4))
        return order

    def sell(self):
        order = self.place()
        self.update("oms_order", order, status=PAID, payment_time=self.some_time())
        return order

    def abandon(self):
        self.update("oms_order", self.place(), status=CLOSED)

    def ship(self):
        self.sql(f"UPDATE oms_order SET status = status + 1 WHERE status IN ({PAID}, {SHIPPED}) AND MOD(id, 2) = %s",
                 self.random.randrange(2))

    def reopen(self):
        self.update("oms_order", self.pick("oms_order"), status=PAID, review="paid", payment_time=self.some_time())

    def cancel(self):
        self.update("oms_order", self.pick("oms_order"), status=CLOSED)

    def fail_review(self):
        self.update("oms_order", self.pick("oms_order"), review="cancelled")

    def lose_payment(self):
        self.update("oms_order", self.pick("oms_order"), status=UNPAID, payment_time=self.zero)

    def change_buyer(self):
        order = self.pick("oms_order")
        for _ in range(self.random.randint(1, 3)):
            self.update("oms_order", order, member_id=self.pick("ums_member"))

    def renumber(self):
        self.update("oms_order", self.pick("oms_order"), order_sn=f"SO{next(self.ids)}")

    def delete_order(self):
        order = self.pick("oms_order")
        for rows in self.random.sample(("oms_order WHERE id", "oms_order_item WHERE order_id"), 2):
            self.sql(f"DELETE FROM {rows} = %s", order)

    def add_item(self):
        self.add_items(self.pick("oms_order"), 1)

    def swap_product(self):
        """The order's own row does not change."""
        self.update("oms_order_item", self.pick("oms_order_item"), product_sn=self.random.choice(list(PRICES)))

    def change_quantity(self):
        item, order = self.some_item()
        self.update("oms_order_item", item, product_quantity=self.random.randint(5, 9))
        self.add_up(order)

    def delete_item(self):
        item, order = self.some_item()
        self.sql("DELETE FROM oms_order_item WHERE id = %s", item)
        self.add_up(order)

    def move_item(self):
        (item, order), other = self.some_item(), self.pick("oms_order")
        self.update("oms_order_item", item, order_id=other)
        self.add_up(order, other)

    def roll_back_a_part(self):
        self.sell()
        self.sql("SAVEPOINT sold")
        self.delete_order()
        self.sql("ROLLBACK TO SAVEPOINT sold")

    ACTS = (register, move_house, fill_in_profile, opt_out, place, sell, sell, sell, abandon, ship, reopen, cancel,
            fail_review, lose_payment, change_buyer, renumber, delete_order, add_item, swap_product, change_quantity,
            delete_item, move_item, roll_back_a_part)

    def trade(self, rounds=1):
        """Commits each act once a round, and rolls others back between them. The last rows of all tables count, so
        a reader that is behind has other answers."""
        for _ in range(rounds):
            for act in self.random.sample(self.ACTS, len(self.ACTS)):
                for step, end in ((act, "COMMIT"), (self.random.choice(self.ACTS), "ROLLBACK")):
                    self.sql("BEGIN")
                    step(self)
                    self.sql(end)
        self.register()
        self.sell()

    def cancel_behind_a_lock(self):
        """The cancellation begins in an earlier second than the payment, and commits after it."""
        order = self.place()
        with ThreadPoolExecutor() as pool, closing(self.server.connect()) as other, other.cursor() as payer:
            payer.execute("BEGIN")
            payer.execute("SELECT id FROM oms_order WHERE id = %s FOR UPDATE", (order,))
            cancelled = pool.submit(self.update, "oms_order", order, status=CLOSED)
            end, waits = time.monotonic() + WAIT_S, []
            while not waits:
                assert time.monotonic() < end, "the cancellation does not wait for the lock"
                payer.execute(f"SELECT 1 FROM {self.lock_waits}")
                waits = payer.fetchall()
            next_second()
            payer.execute("UPDATE oms_order SET status = %s, payment_time = %s WHERE id = %s",
                          (PAID, self.some_time(), order))
            payer.execute("COMMIT")
            cancelled.result()
        self.sell()

    # --- reads ---

    def answers(self):
        return {name: texts(self.sql("SELECT " + question.format(paid=self.local_time)))
                for name, question in QUESTIONS.items()}

    def exports(self):
        """Each table as CSV."""
        files = {table: io.StringIO() for table in TABLES}
        with self.connection.cursor() as cursor:
            for table, file in files.items():
                cursor.execute(f"SELECT * FROM {table}")
                csv.writer(file).writerows([[column[0] for column in cursor.description], *cursor.fetchall()])
        return {table: file.getvalue() for table, file in files.items()}


class MySQLShop(Shop):
    zero = "0000-00-00"
    local_time = "payment_time"
    lock_waits = "performance_schema.data_lock_waits"

    def create_tables(self):
        types = {name: f"ENUM{labels}" for name, labels in ENUMS.items()}
        for table, columns in TABLES.items():
            columns = columns.format(**types, set=f"SET{INTERESTS}", time="DATETIME NOT NULL")
            self.sql(f"CREATE TABLE {table} (id BIGINT PRIMARY KEY, {columns})")


class PostgreSQLShop(Shop):
    zero = None
    local_time = "payment_time + INTERVAL '8 hours'"
    lock_waits = "pg_locks WHERE NOT granted"

    def create_tables(self):
        for name, labels in ENUMS.items():
            self.sql(f"CREATE TYPE {name} AS ENUM {labels}")
        for table, columns in TABLES.items():
            columns = columns.format(**{name: name for name in ENUMS}, set="TEXT", time="TIMESTAMP")
            self.sql(f"CREATE TABLE {table} (id BIGINT PRIMARY KEY, {columns})")
            self.sql(f"ALTER TABLE {table} REPLICA IDENTITY FULL")


def next_second():
    """Waits until it has begun, and returns it."""
    began = now()
    while now() == began:
        time.sleep(0.02)
    return now()
