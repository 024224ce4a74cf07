"""Orders whose rows pass their keys on, and orders that change their buyers, in SQL feeds, Kafka feeds and files."""
import itertools
import json
import pathlib
import subprocess
import unittest
from datetime import timedelta

import released
from binlog import MONEY, TEXT, Canal, Debezium, Table
from databases import MariaDB, PostgreSQL
from feeding import Feed, now
from harness import BIN, PATIENT, WAIT_S, Cluster
from kafka_broker import Broker, needs_kafka
from marks import unsanitized
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, query

SCHEMA = """identities: [{name: member, limit: 1}, {name: receipt, limit: 1000, over_limit: newest, walk_in: true}]
traits: [{name: points, type: counter}]
events:
  order:
    key: order_no
    search: true
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    entries: true
    history_days: 400
    earn: [{counter: points, of: amount, rate: 1, from: 2020-01-01}]
  visit: {fields: {shop: enum}, metrics: [count], keep_days: 100}
"""
TABLES = """
CREATE TABLE orders (id INT PRIMARY KEY, no VARCHAR(40), buyer VARCHAR(40), yuan INT, at DATETIME, state VARCHAR(9));
CREATE TABLE refunds (id INT PRIMARY KEY, order_id INT, buyer VARCHAR(40), yuan INT, at DATETIME);
CREATE TABLE ledger (id INT PRIMARY KEY, buyer VARCHAR(40), points INT, at DATETIME)"""
SHOPS = itertools.count(10)


class Shop(unittest.TestCase):
    """Each test has a shop of its own. Its members and its orders' numbers begin with the shop's name."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.shop, self.began = f"shop{next(SHOPS)}", now() - timedelta(days=2)

    def named(self, text):
        return text and f"{self.shop}-{text}"

    def sales(self):
        rows = self.cluster.json("report", "true", "--of", "order", "--by", "order.shop", "--measure",
                                 "count, sum(order.amount)", *PATIENT)["rows"]
        return next((tuple(row[1:]) for row in rows if row[0] == self.shop), (0, 0))

    def profile(self, card):
        return json.loads(self.cluster.ctl("get", f"member:{self.named(card)}", "--json", *PATIENT, check=False).stdout
                          or "{}")

    def holder(self, number):
        """None: the receipt is between two holders."""
        out = self.cluster.ctl("get", f"receipt:{self.named(number)}", "--json", *PATIENT, check=False)
        if out.returncode:
            return None
        return [card.removeprefix(f"{self.shop}-") for card in json.loads(out.stdout)["identities"].get("member", [])]

    def expect(self, sales, **points):
        def is_reached():
            seen[:] = self.sales(), {card: self.profile(card).get("counters", {}).get("points", 0) for card in points}
            return seen == [sales, points]

        seen = []
        try:
            self.cluster.wait(is_reached, "the shop has its sales and points")
        except AssertionError as e:
            raise AssertionError(f"{seen} is not {[sales, points]}") from e


class Sql:
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server = cls.server_class().start()
        cls.addClassCleanup(cls.server.close)

    def setUp(self):
        super().setUp()
        self.db = ShopDatabase(self.server, self.shop)
        self.addCleanup(self.db.close)
        self.db.script(TABLES)

    def add(self, table, row_id, buyer, minute, **cells):
        self.db.insert(table, {"id": row_id, "buyer": self.named(buyer), "at": self.began + timedelta(minutes=minute),
                               **cells})

    def sell(self, row_id, number, buyer, yuan, minute=0, state="paid"):
        self.add("orders", row_id, buyer, minute, no=self.named(number), yuan=yuan, state=state)

    def orders(self, **mapping):
        """`changed` names all rows, so each quick pass reads them."""
        return query("orders", f"""SELECT id, no AS "field order_no", buyer AS "id member", at AS "time", state,
            yuan * 1.0 AS "field amount", '{self.shop}' AS "field shop" FROM orders""", event="order",
                     columns={"state": "void"}, values={"state": {"paid": "stands", "new": "unpaid", "void": "void"}},
                     changed="SELECT id FROM orders", compare_where=f"shop = {self.shop}", **mapping)

    def refunds(self, buyer='o.buyer AS "id member",', refund="r.id", **mapping):
        """No quick pass reads them."""
        return query("refunds", f"""SELECT r.id, {refund} AS "refund", o.no AS "field order_no", {buyer} r.at AS "time",
            r.yuan * 1.0 AS "field amount" FROM refunds r JOIN orders o ON o.id = r.order_id""", event="order",
                     changed="SELECT id FROM refunds WHERE id < 0", **mapping)

    def start(self, **queries):
        self.feed = SqlFeed(self.cluster, self.db, queries, **ON_DEMAND)
        self.addCleanup(self.feed.close)
        return self.feed.start().full_pass()

    def empty(self):
        """The feed is stopped, so it finds no key missing."""
        self.feed.stop()
        self.db.script("TRUNCATE orders; TRUNCATE refunds; TRUNCATE ledger")

    def move(self, row_id, buyer):
        self.db.update("orders", row_id, buyer=self.named(buyer))

    # --- rows that leave a query with `keep_deleted` ---

    def kept(self, join, lines="LEFT JOIN items i ON i.order_id = o.id WHERE o.at IS NOT NULL"):
        """Four orders of 100 have an item and a refund of 10 each. A ledger gives each buyer 1 point."""
        self.db.run("CREATE TABLE items (order_id INT, sku VARCHAR(9))")
        for n, buyer in enumerate("abcd", 1):
            self.sell(n, f"SO-{n}", buyer, 100)
            self.db.insert("items", {"order_id": n, "sku": "N1"})
            self.add("refunds", n, buyer, 1, order_id=n, yuan=10)
            self.add("ledger", n, buyer, 1, points=1)
        orders, refunds = self.orders(keep_deleted=True), self.refunds(keep_deleted=True)
        orders["query"] = orders["query"].replace(" FROM orders", f', sku AS "line sku" FROM orders o {lines}')
        refunds["query"] = refunds["query"].replace("JOIN", join) + " WHERE r.at IS NOT NULL"
        ledger = query("ledger", """SELECT id, buyer AS "id member", at AS "time", points AS "add points" FROM ledger
                       WHERE at IS NOT NULL""", keep_deleted=True)
        feed = self.start(orders=orders, refunds=refunds, ledger=ledger)
        self.expect((4, 360), a=91, b=91, c=91, d=91)
        return feed

    def test_a_row_that_leaves_the_condition_is_not_deleted(self):
        feed = self.kept("JOIN").stop()
        self.db.script("""UPDATE orders SET at = NULL WHERE id = 1; UPDATE refunds SET at = NULL WHERE id = 2;
            UPDATE ledger SET at = NULL WHERE id = 1; DELETE FROM orders WHERE id > 2; DELETE FROM ledger WHERE id > 2;
            INSERT INTO orders (id, no, buyer) VALUES (4, 'unpaid', 'e'); DELETE FROM refunds WHERE id = 4;
            INSERT INTO ledger (id, buyer, points) VALUES (4, 'e', 5)""")
        feed.start().full_pass()
        self.expect((3, 280), a=0, b=101, c=91, d=91)
        feed.wait_equal()

    def test_a_row_that_a_condition_on_its_age_hides_stays(self):
        feed = self.kept("JOIN", "LEFT JOIN items i ON i.order_id = o.id WHERE o.id > (SELECT COUNT(*) - 4 FROM items)")
        self.db.insert("items", {"order_id": 9, "sku": "N1"}, {"order_id": 9, "sku": "N2"})
        feed.full_pass().full_pass()
        self.expect((4, 360), a=91, b=91)

    def loses_items(self, lines):
        feed = self.kept("JOIN", lines)
        self.db.script("""DELETE FROM items WHERE order_id = 2; UPDATE orders SET at = NULL WHERE id = 1;
            UPDATE refunds SET at = NULL WHERE id = 1""")
        feed.full_pass().full_pass()
        self.expect((3, 270), a=1, b=91)
        feed.wait_equal()

    def test_an_order_stays_if_its_join_needs_its_archived_items(self):
        self.loses_items("JOIN items i ON i.order_id = o.id WHERE o.at IS NOT NULL")

    def test_an_order_stays_if_its_condition_needs_its_archived_items(self):
        self.loses_items("LEFT JOIN items i ON i.order_id = o.id WHERE o.at IS NOT NULL AND sku <> 'gift'")

    def test_a_left_join_lists_only_the_late_refund_of_an_archived_order(self):
        feed = self.kept("LEFT JOIN")
        self.db.run("DELETE FROM orders WHERE id < 3")
        self.add("refunds", 5, "a", 9, order_id=1, yuan=30)
        feed.full_pass().wait_equal()
        self.assertEqual([r["key"] for q in feed.state()["queries"] for r in q.get("refusals", ())], ["5"])
        self.expect((4, 360), a=91, b=91)

    def outlives_the_row_that_gives_its_buyer(self, **mapping):
        """The order has no receipt, as one that was sent before the shop added `walk_ins`."""
        self.sell(1, "SO-1", "a", 100)
        self.add("refunds", 1, "a", 1, order_id=1, yuan=10)
        refunds = self.refunds(keep_deleted=True, **mapping)
        number = self.db.run("SELECT no FROM orders")[0][0]
        refunds["query"] = refunds["query"].replace("JOIN", "LEFT JOIN").replace("o.no AS", f"'{number}' AS")
        feed = self.start(orders=self.orders(keep_deleted=True), refunds=refunds)
        self.db.run("DELETE FROM orders")
        feed.full_pass().wait_verdict()
        self.expect((1, 90), a=90)
        self.assertEqual(feed.metric("query_sent_total"), {"orders": 1, "refunds": 1})

    def test_a_refund_with_its_own_number_outlives_the_row_that_gives_its_buyer(self):
        self.outlives_the_row_that_gives_its_buyer()

    def test_a_refund_of_an_archived_order_does_not_become_a_walk_ins(self):
        self.outlives_the_row_that_gives_its_buyer(walk_ins="receipt")

    # --- reused keys ---

    def test_an_archived_order_outlives_its_key(self):
        self.sell(1, "SO-1", "a", 100)
        self.sell(2, "SO-2", "b", 200)
        feed = self.start(orders=self.orders(keep_deleted=True))
        self.db.run("TRUNCATE orders")
        feed.full_pass()
        self.sell(1, "SO-3", "c", 50)
        self.sell(2, "SO-4", "b", 7, minute=5, state="new")
        feed.quick_pass()
        self.expect((3, 350), a=100, b=200, c=50)
        self.db.update("orders", 2, state="paid")
        self.db.update("orders", 1, no=self.named("SO-5"))
        feed.quick_pass()
        self.expect((4, 357), a=100, b=207, c=50)
        feed.wait_equal()
        feed.stop().start().wait_equal()

        self.cluster.ctl("erase", f"member:{self.named('a')}", "--yes")
        self.expect((3, 257), b=207, c=50)
        feed.wait_equal()
        feed.stop().declare({"other": self.orders()})
        feed.run("--remove", "orders")
        self.expect((0, 0), b=0, c=0)

    def test_tables_are_refilled_between_two_passes(self):
        ledger = query("ledger", 'SELECT id, buyer AS "id member", at AS "time", points AS "add points" FROM ledger',
                       keep_deleted=True)
        visits = query("ledger", 'SELECT id, buyer AS "id member", at AS "time" FROM ledger', event="visit",
                       keep_deleted=True)
        for turn, (buyer, yuan) in enumerate((("a", 100), ("b", 200), ("a", 400))):
            self.sell(1, f"SO-{turn}", buyer, yuan, minute=turn)
            self.add("refunds", 1, buyer, 10 + turn, order_id=1, yuan=yuan // 10)
            self.add("ledger", 1, buyer, turn, points=turn + 1)
            if turn == 0:
                self.start(orders=self.orders(keep_deleted=True), refunds=self.refunds(keep_deleted=True),
                           ledger=ledger, visits=visits)
            else:
                self.feed.start().full_pass()
            if turn < 2:
                self.empty()
        self.expect((3, 630), a=454, b=182)
        self.assertEqual(self.profile("a")["metrics"]["visit"]["count"], 2)
        self.feed.wait_equal()
        self.assertEqual(self.feed.settled_complaints(), {})

        self.db.script("UPDATE ledger SET points = 5; UPDATE refunds SET yuan = 50")
        self.feed.full_pass()
        self.db.update("ledger", 1, at=self.began)
        self.feed.full_pass()
        self.expect((3, 620), a=446, b=182)

    def test_two_refunds_of_one_order_have_had_one_id(self):
        self.sell(1, "SO-1", "a", 100)
        self.add("refunds", 1, "a", 1, order_id=1, yuan=10)
        feed = self.start(orders=self.orders(keep_deleted=True), refunds=self.refunds(keep_deleted=True))
        for minute, yuan in ((2, 20), (3, 30)):
            self.db.run("TRUNCATE refunds")
            feed.full_pass()
            self.add("refunds", 1, "a", minute, order_id=1, yuan=yuan)
            feed.full_pass()
        self.expect((1, 40), a=40)
        feed.wait_equal()
        feed.stop().declare({"orders": feed.queries["orders"]})
        feed.run("--remove", "refunds")
        self.expect((1, 100), a=100)

    def test_an_edited_file_replaces_old_orders_but_finds_a_new_one(self):
        self.sell(1, "SO-1", "a", 100)
        self.sell(2, "SO-8", "b", 1)
        orders = self.orders(keep_deleted=True)
        feed = self.start(orders=orders).stop()
        self.db.update("orders", 1, no=self.named("SO-2"), at=self.began - timedelta(hours=8), yuan=90)
        self.db.update("orders", 2, no=self.named("SO-9"), at=now(), yuan=2)
        feed.declare({"orders": {**orders, "query": orders["query"] + " WHERE id > 0"}})
        feed.start().full_pass()
        self.expect((3, 93), a=90, b=3)

    # --- buyers ---

    def moves_with_its_refund(self, refunds):
        self.sell(1, "SO-000001", "a", 400)
        self.sell(2, "SO-000002", "a", 30)
        self.add("refunds", 1, "a", 1, order_id=1, yuan=40)
        self.add("refunds", 2, "a", 1, order_id=2, yuan=3)
        feed = self.start(orders=self.orders(walk_ins="receipt"), refunds=refunds)
        for buyer in ("b", None, "c", "a", None, "a"):
            self.move(1, buyer)
            self.expect((2, 387), **{card: 360 * (card == buyer) + 27 * (card == "a") for card in "abc"})
            self.assertEqual(self.holder("SO-000001"), [buyer] if buyer else [])
        self.move(1, "b")
        self.expect((2, 387), a=27, b=360)
        feed.wait_equal()
        self.db.run("DELETE FROM refunds WHERE id = 1")
        feed.full_pass()
        self.expect((2, 427), a=27, b=400)

    def test_an_order_moves_with_a_refund_that_joins_its_buyer(self):
        self.moves_with_its_refund(self.refunds(walk_ins="receipt"))

    def test_an_order_moves_with_a_refund_that_keeps_the_first_buyer(self):
        self.moves_with_its_refund(self.refunds('r.buyer AS "id member",', walk_ins="receipt"))

    def test_an_order_moves_with_a_refund_that_has_only_its_receipt(self):
        self.moves_with_its_refund(self.refunds('NULL AS "id member",', walk_ins="receipt"))

    def start_told(self, **mapping):
        """Quick passes read only the rows that `read` names."""
        self.db.run("CREATE TABLE news (id INT, kind VARCHAR(9))")
        queries = {"orders": self.orders(**mapping), "refunds": self.refunds(**mapping)}
        return self.start(**{name: {**q, "changed": f"SELECT id FROM news WHERE kind = '{name}'"}
                             for name, q in queries.items()})

    def read(self, name, *rows):
        self.db.insert("news", *({"id": n, "kind": name} for n in rows))
        self.feed.quick_pass(name)
        self.db.run("DELETE FROM news")
        self.feed.quick_pass().quick_pass()

    def test_refunds_that_are_read_before_their_order_follow_it(self):
        self.sell(1, "SO-1", "a", 400)
        for n in (1, 2):
            self.add("refunds", n, "a", n, order_id=1, yuan=40)
        self.start_told(walk_ins="receipt", keep_deleted=True)
        for buyer, early in (None, [1, 2]), ("b", [1]), (None, [2]), ("a", [1, 2]):
            self.move(1, buyer)
            self.read("refunds", *early)
            self.read("orders", 1)
            self.expect((1, 320), **{card: 320 * (card == buyer) for card in "ab"})

    def test_an_archived_refund_stays_when_its_walk_in_becomes_a_member(self):
        self.sell(1, "SO-1", None, 400)
        self.add("refunds", 1, None, 1, order_id=1, yuan=40)
        feed = self.start_told(walk_ins="receipt", keep_deleted=True)
        self.db.run("DELETE FROM refunds")
        self.move(1, "a")
        self.read("orders", 1)
        feed.full_pass().wait_equal()
        self.expect((1, 360), a=360)

    def test_a_refund_that_alone_has_seen_a_buyer_claims_no_order(self):
        self.sell(1, "SO-1", None, 400)
        self.add("refunds", 1, None, 1, order_id=1, yuan=40)
        feed = self.start_told(walk_ins="receipt")
        for buyer in "a", None:
            self.move(1, buyer)
            self.read("refunds", 1)
            self.expect((1, 360), a=0)
            self.assertEqual(self.holder("SO-1"), [])
        feed.full_pass().wait_equal()

    def test_a_refund_that_names_another_buyer_goes_to_its_order(self):
        for n, buyer in enumerate((None, "b"), 1):
            self.sell(n, f"SO-{n}", buyer, 400)
            self.add("refunds", n, "a", 1, order_id=n, yuan=40)
        feed = self.start(orders=self.orders(walk_ins="receipt"),
                          refunds=self.refunds('r.buyer AS "id member",', walk_ins="receipt"))
        self.expect((2, 720), a=0, b=360)
        self.assertEqual(self.holder("SO-1"), [])
        feed.wait_equal()
        self.db.script("UPDATE refunds SET yuan = 50; DELETE FROM refunds WHERE id = 1")
        feed.full_pass()
        self.expect((2, 750), a=0, b=350)

    def test_a_later_refund_that_names_the_former_buyer_goes_to_its_order(self):
        self.sell(1, "SO-1", "a", 400)
        feed = self.start(orders=self.orders(walk_ins="receipt"),
                          refunds=self.refunds('r.buyer AS "id member",', walk_ins="receipt"))
        self.move(1, "b")
        self.expect((1, 400), a=0, b=400)
        self.add("refunds", 1, "a", 1, order_id=1, yuan=40)
        feed.full_pass()
        self.expect((1, 360), a=0, b=360)

    def test_a_whole_refund_stays_with_its_order_although_another_member_has_the_receipt(self):
        self.sell(1, "SO-1", "a", 400, minute=-3000)
        feed = self.start(orders=self.orders(walk_ins="receipt"), refunds=self.refunds(walk_ins="receipt"))
        self.sell(2, "SO-1", "b", 70)
        self.expect((2, 470), a=400, b=70)
        self.add("refunds", 1, "b", 1, order_id=2, yuan=70)
        feed.full_pass().run("--resend", "all")
        feed.full_pass().full_pass()
        self.expect((1, 400), a=400, b=0)

    def swap_numbers(self, buyer):
        self.sell(1, "SO-1", buyer, 400)
        self.sell(2, "SO-2", None, 70)
        self.add("refunds", 1, None, 1, order_id=1, yuan=40)
        feed = self.start_told(walk_ins="receipt")
        for row in 1, 2:
            self.db.update("orders", row, no=self.named(f"SO-{3 - row}"))
        self.read("refunds", 1)
        self.read("orders", 1, 2)
        self.expect((2, 430), a=360 * bool(buyer))
        feed.full_pass().wait_equal()

    def test_a_refund_is_read_before_two_walk_ins_swap_their_numbers(self):
        self.swap_numbers(None)

    def test_a_refund_is_read_before_its_order_swaps_numbers_with_a_walk_ins(self):
        self.swap_numbers("a")

    def test_a_walk_in_outlives_a_members_order_that_had_its_number(self):
        self.sell(1, "SO-1", None, 400)
        self.sell(2, "SO-2", "a", 70)
        self.add("refunds", 1, None, 1, order_id=1, yuan=40)
        self.start_told(walk_ins="receipt")
        for number in "SO-1", "SO-2":
            self.db.update("orders", 2, no=self.named(number))
            self.read("orders", 2)
        self.expect((2, 430), a=70)
        self.assertEqual(self.holder("SO-1"), [])

    def test_a_refund_follows_a_corrected_number(self):
        self.sell(1, "SO-1", "a", 400)
        self.add("refunds", 1, "a", 1, order_id=1, yuan=40)
        self.start(orders=self.orders(), refunds=self.refunds())
        self.db.update("orders", 1, no=self.named("SO-2"), yuan=500)
        self.expect((1, 460), a=460)

    def test_a_claim_lasts_until_the_row_names_another_buyer(self):
        self.sell(1, "SO-000001", None, 100)
        self.sell(2, "SO-000002", "b", 1)
        feed = self.start(orders=self.orders(walk_ins="receipt"))
        self.cluster.events([{"ids": {"member": self.named("a"), "receipt": self.named("SO-000001")}}])
        self.db.run("DELETE FROM orders WHERE id = 1")
        self.expect((1, 1), a=0)
        self.sell(1, "SO-000001", None, 110)
        self.expect((2, 111), a=110)
        feed.run("--resend", "all")
        feed.full_pass()
        self.expect((2, 111), a=110)
        self.move(1, "b")
        self.expect((2, 111), a=0, b=111)
        self.cluster.wait(lambda: self.holder("SO-000001") == ["b"], "the receipt follows")

    def test_an_order_that_arrived_cancelled_loses_its_buyer(self):
        self.sell(1, "SO-1", "a", 100, state="void")
        feed = self.start(orders=self.orders(walk_ins="receipt"))
        self.move(1, "b")
        feed.quick_pass()
        self.db.update("orders", 1, buyer=None, state="paid")
        self.expect((1, 100), a=0, b=0)

    def test_a_deleted_order_returns_without_its_buyer(self):
        self.sell(1, "SO-1", "a", 100)
        self.sell(2, "SO-2", "b", 1)
        self.start(orders=self.orders(walk_ins="receipt"))
        self.db.run("DELETE FROM orders WHERE id = 1")
        self.expect((1, 1), a=0)
        self.sell(3, "SO-1", None, 100)
        self.expect((2, 101), a=0)

    def test_a_deleted_order_returns_without_its_buyer_before_its_removal(self):
        self.sell(1, "SO-1", "a", 100)
        feed = self.start(orders=self.orders(walk_ins="receipt"))
        self.sell(2, "SO-1", None, 70)
        feed.quick_pass()
        self.db.run("DELETE FROM orders WHERE id = 1")
        self.expect((1, 70), a=0)

    def test_moves_and_reuses_outlive_kills(self):
        """Each kill comes when the first of a page's orders has arrived. A price rises by more than a refund, or the
        sales after a move could equal those from the middle of the one before."""
        for i in range(1, 31):
            self.sell(i, f"SO-{i}", "a", 10)
            self.add("refunds", i, "a", 1, order_id=i, yuan=1)
        kept = {"walk_ins": "receipt", "keep_deleted": True}
        feed = self.start(orders=self.orders(**kept), refunds=self.refunds('r.buyer AS "id member",', **kept))
        for buyer in ("b", None, "c"):
            before = self.sales()
            self.db.run("UPDATE orders SET buyer = %s, yuan = yuan + 2", self.named(buyer))
            self.cluster.wait(lambda before=before: self.sales() != before, "the feed sends")
            feed.kill().start()
        self.expect((30, 450), a=0, b=0, c=450)
        self.db.run("DELETE FROM refunds")
        self.db.run("UPDATE orders SET no = CONCAT(no, 'x'), at = %s", self.began + timedelta(hours=1))
        self.cluster.wait(lambda: self.sales() != (30, 450), "the feed sends")
        feed.kill().start()
        self.expect((60, 930), c=930)
        feed.wait_equal()


class MariaDBTest(Sql, Shop):
    server_class = MariaDB

    @unsanitized
    def test_entries_of_release_0_6_are_archived_and_moved(self):
        """They have the day of an order, but not its time."""
        for i in (1, 2, 3):
            self.sell(i, f"SO-{i}", "a", 100)
        self.add("refunds", 1, "a", 1, order_id=3, yuan=10)
        kept = {"walk_ins": "receipt", "keep_deleted": True}
        feed = SqlFeed(self.cluster, self.db, {"orders": self.orders(**kept), "refunds": self.refunds(**kept)},
                       **ON_DEMAND)
        self.addCleanup(feed.close)
        old = released.built("0.6") / "build/bin/oneid-feed"
        feed.command = lambda *options: [str(old), *SqlFeed.command(feed, *options)[1:]]
        feed.start().full_pass().stop()
        del feed.command
        self.db.run("DELETE FROM orders WHERE id = 1")
        self.sell(1, "SO-4", "a", 100, minute=24 * 60)
        self.db.update("orders", 2, no=self.named("SO-5"))
        self.move(3, None)
        feed.start().wait_equal()
        self.expect((4, 390), a=300)

    def test_repeating_a_late_change_leaves_the_closed_month_alone(self):
        def closed():
            rows = self.cluster.json("report", "true", "--of", "order.entry", "--during", str(self.began.date()),
                                     "--measure", "count, sum(order.entry.amount)", *PATIENT)["rows"]
            return tuple(rows[0])

        self.began = now() - timedelta(days=100)
        for n, buyer in enumerate("abc", 1):
            self.sell(n, f"SO-{n}", buyer, 100)
        orders = self.orders()
        feed = self.start(orders=orders)
        self.db.run("UPDATE orders SET at = %s WHERE id < 3", now() - timedelta(minutes=1))
        self.db.update("orders", 3, yuan=80)
        self.expect((3, 280))
        self.assertEqual(closed(), (3, 300))
        feed.run("--resend", "all")
        feed.full_pass()
        self.assertEqual(closed(), (3, 300))
        feed.stop().declare({"orders": {**orders, "constants": {"line sku": "N1"}}})
        feed.start().full_pass()
        self.assertEqual(closed(), (3, 300))
        self.db.script("UPDATE orders SET yuan = 90 WHERE id = 1; DELETE FROM orders WHERE id = 2")
        feed.full_pass()
        self.expect((2, 170))
        self.assertEqual(closed(), (3, 300))

    def archive(self, verb, flag):
        subprocess.run([f"{BIN}/oneid-backup", verb, f"{self.cluster.folder}/archive", "-c", self.cluster.file, flag],
                       capture_output=True, timeout=WAIT_S, check=True)

    def test_resume_asks_for_the_rows_that_were_archived_after_the_backup(self):
        c = self.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA)
        self.addCleanup(c.stop)
        c.start()
        self.sell(1, "SO-1", "a", 100)
        feed = self.start(orders=self.orders(keep_deleted=True))
        self.archive("run", "--plain")
        self.db.update("orders", 1, state="void")
        self.sell(2, "SO-2", "b", 70)
        self.expect((1, 70))
        self.db.script("CREATE TABLE old AS SELECT * FROM orders; DELETE FROM orders")
        feed.stop()
        c.terminate(*c.processes)
        self.archive("restore", "--yes")
        left = c.start().json("resume", "--yes", "--skip", "backup,check", check=False)["left"]
        self.assertIn("archived", [task["kind"] for task in left])
        feed.start().full_pass()
        for sql in "INSERT INTO orders SELECT * FROM old", "DELETE FROM orders":
            self.db.run(sql)
            feed.full_pass().wait_equal()
            self.expect((1, 70), a=0, b=70)

    def test_an_archived_order_outlives_a_restore(self):
        c = self.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA)
        self.addCleanup(c.stop)
        c.start()
        self.sell(1, "SO-1", "a", 100)
        feed = self.start(orders=self.orders(keep_deleted=True))
        for turn, buyer in ((2, "b"), (3, "c")):
            self.empty()
            if turn == 3:
                self.archive("run", "--plain")
            self.sell(1, f"SO-{turn}", buyer, 100, minute=turn)
            feed.start().full_pass()
        feed.stop()
        c.terminate(*c.processes)
        self.archive("restore", "--yes")
        c.start().ctl("resume", "--yes", "--skip", "backup,check", check=False)
        feed.start().wait_equal()
        self.expect((3, 300), a=100, b=100, c=100)


class PostgreSQLTest(Sql, Shop):
    server_class = PostgreSQL


SALES = Table("sales", {"id": "bigint", "no": TEXT, "shop": TEXT, "buyer": TEXT, "at": "datetime", "yuan": MONEY,
                        "off": "bigint"})
RETURNS = Table("returns", SALES.columns)
COLUMNS = "no: field order_no, shop: field shop, buyer: id member, at: time, yuan: field amount, off: void"
OF_SALES = f"event: order\nwalk_ins: receipt\nkeep_deleted: true\ncolumns: {{{COLUMNS}}}\n"
OF_RETURNS = OF_SALES.replace("{", "{id: refund, ")


class ChangesTest(Shop):
    def sale(self, number, buyer, yuan, minute=0):
        return {"id": 1, "no": self.named(number), "shop": self.shop, "buyer": self.named(buyer),
                "at": self.began + timedelta(minutes=minute), "yuan": yuan, "off": 0}

    def follows_changes(self, db, more=""):
        broker = Broker()
        self.addCleanup(broker.close)
        feed = Feed(self.cluster, broker, self.shop, db.format, {"sales": OF_SALES + more, "returns": OF_RETURNS})
        self.addCleanup(feed.stop)
        row, clock = self.sale("SO-000001", "a", 400), (now() - timedelta(seconds=s) for s in range(99, 0, -1))
        feed.start().send(db.insert(SALES, next(clock), row) +
                          db.insert(RETURNS, next(clock), self.sale("SO-000001", "a", 40, 1)))
        self.expect((1, 360), a=360)
        for buyers in ([None], ["b"], ["c", None], ["a"], [None, "a", "b"], [None]):
            for buyer in buyers:
                feed.send(db.update(SALES, next(clock), row, buyer=self.named(buyer)))
                row["buyer"] = self.named(buyer)
            feed.settle()
            self.expect((1, 360), **{card: 360 * (card == buyer) for card in "abc"})
            self.assertEqual(self.holder("SO-000001"), [buyer] if buyer else [])
        other = {**self.sale("SO-000009", "c", 7), "id": 9, "off": 1}
        feed.send(db.insert(SALES, next(clock), other))
        for cells in ({"buyer": None}, {"off": 0}):
            feed.settle()
            feed.send(db.update(SALES, next(clock), other, **cells))
            other.update(cells)
        self.expect((2, 367), c=0)
        feed.send(db.insert(RETURNS, next(clock), {**self.sale("SO-000001", "a", 4, 2), "id": 3}))
        self.expect((2, 363), a=0)
        feed.rewind()
        self.cluster.wait(lambda: feed.metric("messages_total") >= 2 * sum(broker.ends(feed.topic)), "the replay")
        feed.send(db.insert(RETURNS, next(clock), {**self.sale("SO-000001", "a", 5, 2), "id": 2}))
        feed.settle()
        self.expect((2, 358), a=0, b=0, c=0)
        return feed, row, clock

    @needs_kafka
    def test_an_order_moves_and_its_id_is_used_again(self):
        db = Debezium()
        feed, row, clock = self.follows_changes(db)
        feed.send(db.delete(SALES, next(clock), row) + db.insert(SALES, next(clock), self.sale("SO-2", "c", 50, 2)) +
                  db.insert(RETURNS, next(clock), self.sale("SO-2", "c", 5, 3)))
        self.expect((3, 403), c=45)

    @needs_kafka
    def test_a_held_order_moves(self):
        self.follows_changes(Canal(), f"hold: {self.shop}\n"
                             "items: {table: items, match: {sale: id}, key: [id], columns: {sku: line sku}}\n")

    def load(self, text, *options):
        file = "changes.jsonl" if "--envelope" in options else "sales.csv"
        for name, data in ((file, text), ("map.yml", OF_SALES)):
            pathlib.Path(self.cluster.folder, name).write_text(data, "utf-8")
        return self.cluster.json("import", f"{self.cluster.folder}/{file}", "--map", f"{self.cluster.folder}/map.yml",
                                 *options)

    def test_the_undo_of_a_dump_gives_the_order_back(self):
        db, row = Debezium(), self.sale("SO-000001", "a", 400)
        self.load(json.dumps(*db.insert(SALES, now() - timedelta(seconds=9), row)), "--envelope", "debezium")
        done = self.load(json.dumps(*db.update(SALES, now(), row, buyer=None)), "--envelope", "debezium")
        self.expect((1, 400), a=0)
        self.cluster.ctl("import", "undo", str(done["import"]["id"]), "--yes")
        self.expect((1, 400), a=400)

    def test_files_move_an_order_but_an_empty_cell_takes_none(self):
        """A file has no earlier row, so it may be that of a till which has not seen the member."""
        def load(*cells, options=()):
            self.load(",".join(SALES.columns) + "\n" + ",".join(str(v or "") for v in self.sale(*cells).values()),
                      *options)

        load("SO-000001", "a", 400)
        self.cluster.events([{"ids": {"member": self.named("a")}, "event": {
            "name": "order", "order_no": self.named("SO-000001"), "refund": "1", "amount": 40}}])
        load("SO-000002", "c", 50)
        load("SO-000001", "b", 400, options=["--correct"])
        self.expect((2, 410), a=0, b=360, c=50)
        self.cluster.wait(lambda: self.holder("SO-000001") == ["b"], "the receipt follows")
        load("SO-000001", None, 400)
        self.expect((2, 410), a=0, b=360, c=50)


if __name__ == "__main__":
    unittest.main()
