"""What a feed that reads SQL must do with any database. A subclass of Cases names the server.

The cases share a cluster. Each has its own database and feed, whose name also marks its members and orders.
"""
import contextlib
import itertools
import json
from decimal import Decimal

from automating import GIFT, AutomatedCluster
from harness import PATIENT
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 5}
  - {name: openid, limit: 5}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone}
traits:
  - {name: city, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: mall_points, type: counter, ledger: true}
consents: {marketing: [email, sms]}
currency: CNY
events:
  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number, channel: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
"""
TABLES = {
    "users": "id INT PRIMARY KEY, card VARCHAR(40), mobile VARCHAR(20), city VARCHAR(20), wallet INT, deleted SMALLINT",
    "orders": "id INT PRIMARY KEY, number VARCHAR(20), trade_no VARCHAR(20), buyer VARCHAR(40), paid_at DATETIME, "
              "fen BIGINT, status SMALLINT, updated_at DATETIME(3)",
    "items": "id INT PRIMARY KEY, order_id INT, sku VARCHAR(20), qty INT, price DECIMAL(10, 2)",
    "refunds": "id INT PRIMARY KEY, order_id INT, made_at DATETIME, amount DECIMAL(10, 2)",
    **dict.fromkeys(("order_points", "checkin_points"), "id INT PRIMARY KEY, card VARCHAR(40), delta INT"),
}
MEMBERS = """SELECT id, card AS "id member", mobile AS "id phone", city AS "trait city", wallet AS "total mall_points",
    'yes' AS "consent marketing.sms", deleted AS "closed" FROM users"""
ORDERS = """SELECT o.id, o.{number} AS "field order_no", o.buyer AS "id member", o.paid_at AS "time",
    o.fen / 100.0 AS "field amount", o.status = 4 AS "void",
    i.sku AS "line sku", i.qty AS "line qty", i.price AS "line price"
    FROM orders o LEFT JOIN items i ON i.order_id = o.id WHERE o.paid_at IS NOT NULL"""
REFUNDS = """SELECT r.id, r.id AS "refund", o.{number} AS "field order_no", o.buyer AS "id member", r.made_at AS "time",
    r.amount AS "field amount" FROM refunds r JOIN orders o ON o.id = r.order_id"""
CHANGED = "SELECT id, updated_at FROM orders WHERE updated_at >= :since"
SHOPS = itertools.count(10)


class Cases:
    server_class = None

    @classmethod
    def setUpClass(cls):
        cls.server = cls.server_class().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = AutomatedCluster(schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.number, self.paid_at = next(SHOPS), ago(days=3).replace(microsecond=0)
        self.name = f"shop{self.number}"
        self.db = ShopDatabase(self.server, self.name)
        self.addCleanup(self.db.close)

    # --- the shop ---

    def tables(self, *names):
        for name in names:
            self.db.run(f"CREATE TABLE {name} ({TABLES[name]})")

    def card(self, n):
        return f"{self.name}-{n}"

    def phone(self, n):
        return f"139{self.number}{n:06}"

    def user(self, n, **cells):
        return {"id": n, "card": self.card(n), "mobile": self.phone(n), "city": "上海", "wallet": 0, "deleted": 0,
                **cells}

    def order(self, n, yuan, **cells):
        return {"id": n, "number": f"SO{n}", "trade_no": f"T{n}", "buyer": self.card(n % 20), "paid_at": self.paid_at,
                "fen": 100 * yuan, "status": 1, "updated_at": ago(), **cells}

    def sells(self, *orders):
        self.tables("orders", "items")
        self.db.insert("orders", *orders)

    def of_orders(self, table="orders", number="number", **more):
        return query(table, {"orders": ORDERS, "refunds": REFUNDS}[table].format(number=number), event="order",
                     constants={"field channel": self.name}, **more)

    def orders_and_refunds(self, number):
        return {table: self.of_orders(table, number) for table in ("orders", "refunds")}

    def load(self, queries, **keys):
        feed = SqlFeed(self.cluster, self.db, queries, **keys)
        self.addCleanup(feed.close)
        return feed.start().full_pass()

    def load_members(self, *users):
        self.tables("users")
        self.db.insert("users", *users)
        return self.load({"members": query("users", MEMBERS)})

    # --- the cluster ---

    def sales(self):
        """The number of orders, and their money."""
        out = self.cluster.ctl("report", "true", "--of", "order", "--where", f"channel = {self.name}", "--measure",
                               "count, sum(order.amount)", "--json", *PATIENT)
        return tuple(value or 0 for value in json.loads(out.stdout, parse_float=Decimal)["rows"][0])

    def member(self, n, fields):
        return self.cluster.read([f"member:{self.card(n)}"], fields)[0]

    def cancelled(self, n):
        return self.member(n, "count(order.void, 1100d)")["measures"]["count(order.void, 1100d)"]

    def is_known(self, key):
        return "one_id" in self.cluster.json("get", "-", *PATIENT, data=f"{key}\n", check=False)

    def wait_complaint(self, feed, kind):
        self.cluster.wait(lambda: kind in feed.complaints(), f"check has {kind}")
        return feed.complaints()[kind]

    def wait_equal(self, feed):
        """The feed's own comparison must agree, and `check` must have nothing against it."""
        feed.wait_equal()
        self.assertEqual(feed.complaints(), {})

    # --- cases ---

    def refunded_order(self):
        self.sells(self.order(1, 300))
        self.tables("refunds")
        self.db.insert("refunds", {"id": 7, "order_id": 1, "made_at": ago(days=1), "amount": 100})
        return self.load(self.orders_and_refunds("number"))

    def test_a_refund_finds_its_order_by_the_row_id(self):
        feed = self.refunded_order()
        self.assertEqual(self.sales(), (1, 200))
        self.wait_equal(feed)

    def test_another_column_as_order_number_doubles_and_cancels_nothing(self):
        feed = self.refunded_order().stop()
        feed.declare(self.orders_and_refunds("trade_no"))
        feed.start().full_pass().full_pass()
        self.assertEqual((self.sales(), self.cancelled(1)), ((1, 200), 0))
        items = self.member(1, "history(order)")["history"]["order"]["items"]
        self.assertEqual([item["key"] for item in items if item["state"] == "stands"], ["T1"])
        self.wait_equal(feed)

    def test_an_amount_returns_to_its_first_value_without_a_change_time(self):
        self.sells(self.order(1, 100))
        feed = self.load({"orders": self.of_orders()})
        self.assertEqual(self.sales(), (1, 100))
        for yuan in 80, 100:
            self.db.update("orders", 1, fen=100 * yuan)
            feed.full_pass()
            self.assertEqual(self.sales(), (1, yuan))

    def test_a_late_commit_brings_new_rows_at_once_and_old_changes_in_the_full_pass(self):
        self.sells(self.order(1, 100, updated_at=ago(days=3)))
        feed = self.load({"orders": self.of_orders(changed=CHANGED)}, **ON_DEMAND)
        slow, self.db.connection = self.db.connection, self.server.connect(self.name)
        with contextlib.closing(slow), slow.cursor() as cursor:
            cursor.execute("BEGIN")
            cursor.execute(f"INSERT INTO orders VALUES ({', '.join(['%s'] * 8)})",
                           tuple(self.order(2, 20, updated_at=ago(minutes=10)).values()))
            cursor.execute("UPDATE orders SET fen = 12000, updated_at = %s WHERE id = 1", (ago(days=2.5),))
            self.db.insert("orders", self.order(3, 3))
            self.cluster.wait(lambda: self.sales() == (2, 103), "a quick pass brings the later order")
            cursor.execute("COMMIT")
        feed.quick_pass()
        self.assertEqual(self.sales(), (3, 123), "no cursor sees a change that is days old")
        feed.full_pass()
        self.assertEqual(self.sales(), (3, 143))

    def test_a_deleted_line_leaves_its_order(self):
        def lines():
            item, = self.member(1, "history(order)")["history"]["order"]["items"]
            return sorted((line["sku"], line["amount"]) for line in item["lines"])

        self.sells(self.order(1, 300))
        self.db.insert("items", {"id": 1, "order_id": 1, "sku": "奶粉", "qty": 2, "price": 110},
                       {"id": 2, "order_id": 1, "sku": "尿裤", "qty": 1, "price": 80})
        feed = self.load({"orders": self.of_orders()})
        self.assertEqual(lines(), [("奶粉", 220), ("尿裤", 80)])
        self.db.run("DELETE FROM items WHERE id = 2")
        feed.full_pass()
        self.assertEqual(lines(), [("奶粉", 220)])

    def test_an_emptied_table_waits_for_a_confirmation(self):
        self.sells(*(self.order(n, 10) for n in range(1000)))
        feed = self.load({"orders": self.of_orders()}, **ON_DEMAND)
        self.db.run("DELETE FROM orders")
        feed.full_pass()
        self.assertRegex(self.wait_complaint(feed, "feed_braked"), "1,?000")
        self.assertEqual(self.cluster.ctl("check", "--quick", *PATIENT, check=False).returncode, 1)
        self.assertNotEqual(feed.run("--confirm", "orders=999", check=False).returncode, 0)
        feed.full_pass()
        self.assertEqual(self.sales(), (1000, 10000))
        feed.run("--confirm", "orders=1000")
        self.cluster.wait(lambda: self.sales() == (0, 0), "the orders are removed")
        self.assertEqual(self.cancelled(1), 0)
        self.cluster.wait(lambda: "feed_braked" not in feed.complaints(), "the brake is released")

    def test_two_ledgers_have_the_same_id(self):
        ledgers = {"order_points": 100, "checkin_points": 10}
        self.tables(*ledgers)
        for table, points in ledgers.items():
            self.db.insert(table, {"id": 1, "card": self.card(1), "delta": points})
        self.load({table: query(table, f'SELECT id, card AS "id member", delta AS "add points" FROM {table}')
                   for table in ledgers})
        self.assertEqual(self.member(1, "points")["counters"], {"points": 110})

    def test_a_balance_is_booked_once_through_kills(self):
        feed = self.load_members(self.user(1))
        for balance in 500, 300:
            self.db.update("users", 1, wallet=balance)
            self.cluster.wait(lambda n=balance: self.member(1, "counters").get("counters") == {"mall_points": n},
                              f"the balance is {balance}")
            feed.kill().start().full_pass()
        account = self.cluster.json("points", f"member:{self.card(1)}", *PATIENT)["counters"]["mall_points"]
        self.assertEqual((account["balance"], [entry["amount"] for entry in account["entries"]]), (300, [500, -200]))

    def test_a_closed_account_gives_up_its_phone_and_its_consent(self):
        def view(n):
            found = self.member(n, "phone, tag(closed), consent(marketing.sms)")
            return found.get("identities", {}).get("phone", []), *found["measures"].values()

        phone = [f"+86{self.phone(6)}"]
        feed = self.load_members(self.user(5), self.user(6))
        self.assertEqual(view(6), (phone, False, True))
        self.db.update("users", 6, deleted=1)
        self.db.insert("users", self.user(66, mobile=self.phone(6)))
        feed.full_pass().full_pass()
        self.assertEqual((view(6), view(66)), (([], True, False), (phone, False, True)))

    def test_a_change_brings_no_erased_member_back(self):
        feed = self.load_members(self.user(1), self.user(2))
        self.cluster.ctl("erase", f"member:{self.card(1)}", "--yes", *PATIENT)
        self.db.run("UPDATE users SET city = '杭州', wallet = 70")
        self.db.update("users", 1, mobile=self.phone(3))
        feed.full_pass()
        self.assertEqual(self.member(2, "city")["traits"], {"city": "杭州"})
        keys = f"member:{self.card(1)}", f"phone:{self.phone(1)}", f"phone:{self.phone(3)}"
        self.assertEqual(list(filter(self.is_known, keys)), [])

    def test_a_first_load_welcomes_nobody(self):
        c, newcomer = self.cluster, f"member:{self.card(100)}"
        c.define("welcome", f"city = {self.name}", [GIFT])
        self.addCleanup(c.automation, "drop", "welcome")
        self.load_members(*(self.user(n, city=self.name) for n in range(100)))
        self.db.insert("users", self.user(100, city=self.name))
        c.wait(lambda: self.is_known(newcomer), "the new member arrives")
        self.assertEqual(c.outcome(newcomer, "welcome/gift/ever"), "done")
        self.assertEqual(c.count('count(step where automation = "welcome" and outcome = skipped) = 1'), 100)
        self.assertEqual((c.count(f"city = {self.name}"), c.count(f"city = {self.name} and points > 0")), (101, 1))

    def test_an_order_that_another_sender_voids_shows_in_its_month(self):
        earlier = self.paid_at.replace(year=self.paid_at.year - 1, day=1)
        self.sells(self.order(1, 50), self.order(2, 70), self.order(3, 90, paid_at=earlier))
        feed = self.load({"orders": self.of_orders()})
        self.wait_equal(feed)
        self.cluster.events([{"ids": {"member": self.card(1)}, "source": "till",
                              "event": {"name": "order", "order_no": "SO1", "void": True}}])
        month = f"{self.paid_at:%Y-%m}"
        self.assertIn("in 1 of 2 months", self.wait_complaint(feed, "feed_differs"))
        self.assertEqual({m["month"]: m["difference"] for m in feed.totals()["months"] if m["state"] != "equal"},
                         {month: {"orders": -1, "amount": "-50"}})
        feed.run("--resend", month)
        self.cluster.wait(lambda: self.sales() == (3, 210), "the month is repaired")
        self.wait_equal(feed)
