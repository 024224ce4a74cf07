"""A SQL feed refuses multiplied lines, leaves out placeholders for birthdays, and ignores case as its database does."""
import itertools
import unittest
from datetime import date, timedelta

from databases import MariaDB, PostgreSQL
from harness import PATIENT, Cluster
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query

SCHEMA = """identities: [{name: member, limit: 1}, {name: openid, limit: 5}]
traits:
  - {name: birth, type: date, birthday: true}
  - {name: joined, type: date}
  - {name: mall, type: enum}
  - {name: store, type: enum}
currency: CNY
tables:
  products: {for: [order.line.sku], columns: {category: enum}}
  shops: {for: [order.shop, store], columns: {region: enum}}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: money, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 100
    history_days: 100
"""
SHOPS = itertools.count(1)
TABLES = """CREATE TABLE users (id INT PRIMARY KEY, card VARCHAR(40), born DATETIME, store VARCHAR(40));
    CREATE TABLE orders (id INT PRIMARY KEY, buyer VARCHAR(40), amount DECIMAL(9, 2), shop VARCHAR(40));
    CREATE TABLE items (id INT PRIMARY KEY, order_id INT, sku VARCHAR(40), price DECIMAL(9, 2));
    CREATE TABLE payments (order_id INT);
    CREATE TABLE goods (sku VARCHAR(40) PRIMARY KEY, category VARCHAR(40));
    CREATE TABLE news (id INT)"""
NEWS = "SELECT id FROM news"
PAID = "LEFT JOIN payments p ON p.order_id = o.id"


class Shop:
    server_class = None

    @classmethod
    def setUpClass(cls):
        cls.server = cls.server_class().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = Cluster(nodes=1, shards=1, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.name, self.items = f"s{next(SHOPS)}", itertools.count(1)
        self.db = ShopDatabase(self.server, self.name)
        self.addCleanup(self.db.close)
        self.db.script(TABLES)

    def declare(self, **queries):
        self.feed = SqlFeed(self.cluster, self.db, queries, **ON_DEMAND)
        self.addCleanup(self.feed.close)
        return self.feed

    def load(self, **queries):
        """Waits only for the first load."""
        return self.declare(**queries).start().wait_passes("full", (), {}, 1, 1)

    def sell(self, n, amount, *lines, payments=1, buyer="Amy", shop=None):
        """Each line is a code and a price."""
        self.db.insert("items", *({"id": next(self.items), "order_id": n, "sku": self.name + sku, "price": price}
                                  for sku, price in lines))
        self.db.insert("payments", *[{"order_id": n}] * payments)
        self.db.insert("orders", {"id": n, "buyer": self.name + buyer, "amount": amount, "shop": shop})

    def orders(self, join="", cells='o.amount AS "field amount"', ns="member"):
        return query("orders", f"""SELECT o.id, CONCAT('{self.name}-', o.id) AS "field order_no", o.buyer AS "id {ns}",
            TIMESTAMP '{ago(days=1):%F %T}' AS "time", o.shop AS "field shop", {cells}, i.sku AS "line sku",
            i.price AS "line price" FROM orders o LEFT JOIN items i ON i.order_id = o.id {join}""",
                     event="order", changed=NEWS)

    def members(self, cells='born AS "trait birth"', ns="member"):
        return query("users", f"""SELECT id, card AS "id {ns}", '{self.name}' AS "trait mall", {cells} FROM users""",
                     changed=NEWS)

    def measure(self, expression, card="Amy", ns="member"):
        found = self.cluster.json("get", f"{ns}:{self.name}{card}", "--fields", expression, *PATIENT)
        return found["measures"][expression] or 0

    def count(self, condition):
        return self.cluster.count(f"mall = {self.name} and {condition}")

    def wait_listed(self, words, *keys):
        def listed():
            return sorted(r["key"] for q in self.feed.state().get("queries", ()) for r in q.get("refusals", ())
                          if words in r["reason"])

        self.cluster.wait(lambda: listed() == list(keys), f"the rows {keys} are listed")


class Results(Shop):
    def test_lines_that_a_join_repeats_are_refused_and_honest_ones_pass(self):
        self.sell(1, 100, ("A", 60), ("B", 40), payments=2)
        self.sell(2, 110, ("A", 100), payments=3)  # with shipping
        self.sell(3, 100, ("A", 50), ("A", 50), payments=2)
        self.sell(4, 100, ("A", 50), ("A", 50))
        self.sell(5, 75, ("A", 50), ("A", 50))
        self.sell(6, 10, ("A", 60), ("B", 40))
        self.sell(7, 100, ("A", 100), ("G", 0), ("G", 0))
        self.sell(8, 0, ("G", 0), ("G", 0))
        preview = self.declare(orders=self.orders(PAID)).run("--preview").stdout
        self.assertRegex(preview, r"refused +3 rows .*join with payments")
        self.feed.start().full_pass()
        self.wait_listed("join with payments", "1", "2", "3")
        self.assertEqual([self.measure(m) for m in ("sum(order.amount, 100d)", "count(order.line, 100d)")], [285, 11])

    def test_equal_lines_pass_with_one_join_or_with_their_ids(self):
        self.sell(1, 50, ("A", 50), ("A", 50))
        self.declare(orders=self.orders())
        with_ids = self.orders(PAID, 'o.amount AS "field amount", i.id AS "skip"')
        for orders, n_refused in (self.orders(), 0), (self.orders(PAID), 1), (with_ids, 0):
            self.feed.declare({"orders": orders})
            self.assertIn(f"{n_refused} refused", self.feed.run("--preview").stdout)
        self.db.insert("payments", {"order_id": 1})
        self.assertIn("1 refused", self.feed.run("--preview").stdout)

    def test_a_join_doubles_no_order_without_an_amount_no_refund_and_no_member(self):
        self.sell(1, 100, ("A", 100), payments=2)
        self.sell(2, 70, ("A", 70))
        self.declare(orders=self.orders())
        members = query("orders", f'SELECT o.id, o.buyer AS "id member" FROM orders o {PAID}')
        for q in (self.orders(PAID, '1 AS "line qty"'), self.orders(PAID, "CONCAT('r', o.id) AS \"refund\""),
                  self.orders(PAID, "CONCAT('r', o.id) AS \"refund\", o.amount AS \"field amount\""), members):
            self.feed.declare({"orders": q})
            self.assertRegex(self.feed.run("--preview").stdout, r"refused +1 row \(key 1\): .*join")

    def enrol(self, first, births):
        self.db.insert("users", *({"id": n, "card": f"{self.name}-{n}", "born": born}
                                  for n, born in enumerate(births, first)))

    @staticmethod
    def births(n):
        return [date(1980, 1, 2) + timedelta(days) for days in range(n)]

    def test_a_frequent_birthday_is_unknown_in_every_pass(self):
        self.enrol(1, self.births(80) + ["2000-01-01"] * 10 + ["1970-01-01"] * 2 + ["1900-01-01"])
        members = self.members('born AS "trait birth", DATE \'2020-05-01\' AS "trait joined"')
        self.assertRegex(self.declare(members=members).run("--preview").stdout, r"doubt +12 rows .*birthday")
        feed = self.feed.start().wait_passes("full", (), {}, 1, 1)
        self.assertEqual((self.count("exists(birth)"), self.count("joined = 2020-05-01")), (80, 93))
        self.assertEqual(feed.metric("query_sent_total"), {"members": 93}, "none was sent and corrected")
        feed.stop()
        self.enrol(100, ["2000-01-01"] + self.births(200))
        self.db.insert("news", *({"id": n} for n in range(100, 301)))
        feed.start()
        for wait in feed.quick_pass, feed.full_pass:
            wait()
            self.assertEqual((self.count("true"), self.count("exists(birth)")), (294, 280), "it stays unknown")

    def test_a_small_table_keeps_its_birthdays_until_a_date_is_frequent(self):
        self.enrol(1, ["1970-01-01 08:00:00", "1969-12-31 19:00:00"] + ["2000-01-01"] * 3)
        feed = self.load(members=self.members())
        self.assertEqual(self.count("exists(birth)"), 3)
        self.enrol(10, ["1970-01-01"] + ["2000-01-01"] * 7)
        self.db.run("DELETE FROM users WHERE id IN (1, 2)")
        feed.full_pass()
        self.assertEqual((self.count("exists(birth)"), self.count("birth = 1970-01-01")), (1, 1))

    def test_an_edit_that_adds_birthdays_sends_no_unknown_one(self):
        self.enrol(1, self.births(500) + ["2000-01-01"] * 30)
        feed = self.load(members=self.members('store AS "trait store"')).stop()
        feed.declare({"members": self.members()})
        feed.start().full_pass()
        self.assertEqual((self.count("exists(birth)"), feed.metric("query_sent_total")), (500, {"members": 530}))

    def test_a_first_load_corrects_the_pages_before_a_date_became_frequent(self):
        self.enrol(1, ["2000-01-01"] * 5 + self.births(495) + ["2000-01-01"] * 30)
        self.declare(members=self.members()).start().wait_passes("full", (), {}, 2, 1)
        self.assertEqual((self.count("true"), self.count("exists(birth)")), (530, 495))


class PostgreSQLTest(Results, unittest.TestCase):
    server_class = PostgreSQL


class MariaDBTest(Results, unittest.TestCase):
    server_class = MariaDB

    def products(self):
        return query("goods", 'SELECT sku, sku AS "key", category AS "column category" FROM goods', key=["sku"],
                     into="products", changed="SELECT sku FROM goods")

    def wait_tea(self, amount):
        self.cluster.wait(lambda: self.measure("sum(order.line.amount where sku.category = tea, 100d)") == amount,
                          f"tea has sold for {amount}")

    def test_a_line_finds_its_product_in_any_case(self):
        self.db.insert("goods", {"sku": f"{self.name}TEA-1", "category": "tea"})
        self.sell(1, 7, ("TEA-1", 1), ("tea-1", 2), ("Tea-1  ", 4))
        feed = self.load(products=self.products(), orders=self.orders())
        self.wait_tea(7)
        self.sell(2, 24, ("tEA-1", 8), ("tea-2", 16))
        self.db.insert("news", {"id": 2})
        self.wait_tea(15)
        self.db.insert("goods", {"sku": f"{self.name}TEA-2", "category": "tea"})
        self.db.run("DELETE FROM news")
        self.wait_tea(31)
        feed.stop()
        self.db.run("DELETE FROM goods")
        self.sell(3, 32, ("tea-1", 32))
        feed.start().full_pass()
        self.assertEqual(feed.metric("query_sent_total")["orders"], 1, "a deleted product keeps its orders")
        self.wait_tea(63)

    def test_a_shop_from_a_file_is_found_in_any_case_and_an_exact_key_wins(self):
        for key, region in ("SH-a", "east"), ("BJ-a", "north"), ("bj-a", "west"):
            self.cluster.ctl("table", "set", "shops", key, f"region={region}", *PATIENT)
        self.db.insert("users", {"id": 1, "card": f"{self.name}Amy", "store": "sh-A"})
        for n, shop in (1, "sh-a"), (2, "BJ-a"), (4, "bj-a"):
            self.sell(n, n, ("A", n), shop=shop)
        self.load(members=self.members('store AS "trait store"'), orders=self.orders())
        self.cluster.wait(lambda: [self.measure(f"sum(order.amount where shop.region = {region}, 100d)")
                                   for region in ("east", "north", "west")] == [1, 2, 4], "each shop has its region")
        self.assertEqual(self.count("store.region = east"), 1)

    def buyers(self, members, buyers, ns="member"):
        self.db.insert("users", *({"id": n, "card": self.name + card} for n, card in enumerate(members, 1)))
        for n, buyer in enumerate(buyers, 1):
            self.sell(n, 1, ("A", 1), buyer=buyer)
        return self.load(members=self.members(ns=ns), orders=self.orders(ns=ns))

    def orders_of(self, *cards, ns="member"):
        return [self.measure("count(order, 100d)", card, ns) for card in cards]

    def test_a_buyer_reaches_the_member_in_any_case(self):
        feed = self.buyers(["Amy", "Bob"], ["Amy", "amy", "BOB  ", "cy"])
        self.assertEqual(self.orders_of("Amy", "Bob", "cy"), [2, 1, 1])
        feed.stop()
        self.sell(5, 1, ("A", 1), buyer="bob")
        feed.start().full_pass()
        self.assertEqual(self.orders_of("Amy", "Bob"), [2, 2])
        self.db.insert("users", {"id": 3, "card": f"{self.name}Cy"})
        self.db.insert("news", {"id": 3})
        feed.quick_pass()
        self.cluster.wait(lambda: self.orders_of("Cy") == [1], "the order follows the member who came later")
        self.wait_listed("case of letters")

    def sell_after_a_restart(self, buyer):
        self.feed.stop()
        self.sell(9, 1, ("A", 1), buyer=buyer)
        self.db.insert("news", {"id": 9})
        self.feed.start().quick_pass("orders")

    def assert_only_amy(self):
        self.sell_after_a_restart("amy")
        self.assertEqual(self.orders_of("Amy"), [1])
        self.assertNotIn("one_id", self.cluster.json("get", "-", data=f"member:{self.name}amy\n", check=False))

    def test_a_quick_pass_after_a_restart_waits_for_the_members_spellings(self):
        self.buyers(["Amy"], [])
        self.assert_only_amy()

    def test_it_also_waits_for_an_edited_query_of_members(self):
        feed = self.buyers(["Amy"], [])
        feed.declare(feed.queries | {"members": self.members('store AS "trait store"')})
        self.assert_only_amy()

    def test_it_also_waits_for_a_member_that_only_a_quick_pass_has_read(self):
        self.load(members=self.members(), orders=self.orders())
        self.db.insert("users", {"id": 1, "card": f"{self.name}Amy"})
        self.feed.quick_pass()
        self.assert_only_amy()

    def test_it_waits_for_no_members_whose_case_counts_or_who_cannot_be_read(self):
        self.db.run("ALTER TABLE users MODIFY card VARCHAR(40) COLLATE utf8mb4_bin")
        feed = self.buyers(["Amy"], [])
        self.sell_after_a_restart("Amy")
        self.assertEqual((self.orders_of("Amy"), feed.metric("full_passes_total")["members"]), ([1], 0))
        self.db.run("ALTER TABLE users MODIFY card VARCHAR(40) COLLATE utf8mb4_general_ci")
        feed.stop().start().full_pass("members").stop()
        self.db.script("DROP TABLE users; UPDATE orders SET amount = 5")
        feed.start().quick_pass("orders")
        self.assertEqual(self.measure("sum(order.amount, 100d)"), 5)

    def test_a_page_that_is_read_again_counts_its_birthdays_once(self):
        """A load gives up its second page at a key in another case. Forty of 700 would be a placeholder."""
        self.db.run("ALTER TABLE users MODIFY id VARCHAR(9)")
        self.enrol(1000, self.births(580) + ["2000-01-01"] * 20)
        self.db.update("users", "1599", id="z")
        members = self.members()
        self.load(members=members | {"query": members["query"].replace("SELECT id", "SELECT UPPER(id) AS id")})
        self.assertEqual((self.count("true"), self.count("birth = 2000-01-01")), (600, 20))

    def test_two_members_in_two_cases_keep_their_own_orders(self):
        self.buyers(["Amy", "amy"], ["Amy", "amy", "amy", "guest", "GUEST1", "guest1"]).full_pass()
        self.assertEqual(self.orders_of("Amy", "amy"), [1, 2])
        self.wait_listed("case of letters", "2", "6")

    def test_wechats_ids_keep_their_case(self):
        self.buyers(["oAbc"], ["oAbc", "oabc"], "openid")
        self.assertEqual(self.orders_of("oAbc", "oabc", ns="openid"), [1, 1])
        self.wait_listed("case of letters")
