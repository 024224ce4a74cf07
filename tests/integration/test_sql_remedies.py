"""A SQL feed names the cause and a key of what it cannot follow."""
import unittest

from databases import MariaDB, PostgreSQL
from harness import PATIENT, Cluster
from sql_feeding import ON_DEMAND, SqlFeed, ago, query
from test_sql_compare import SCHEMA, Shop


class MariaDBTest(unittest.TestCase):
    SERVER = MariaDB

    @classmethod
    def setUpClass(cls):
        cls.server = cls.SERVER().start()
        cls.addClassCleanup(cls.server.close)
        schema = SCHEMA.replace("identities: [", "identities: [{name: phone, normalize: phone, limit: 3}, ")
        cls.cluster = Cluster(nodes=1, shards=2, schema=schema, secure=True).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.shop = Shop(self)

    def says(self, *words):
        return self.cluster.ctl(*words, *PATIENT, check=False).stdout

    def feed(self, **queries):
        feed = SqlFeed(self.cluster, self.shop.db, queries, **ON_DEMAND)
        self.addCleanup(feed.close)
        return feed

    def test_a_total_and_a_ledger_of_one_counter_are_refused(self):
        total = query("users", 'SELECT id, id AS "id member", wallet AS "total wallet" FROM users')
        ledger = query("ledger", 'SELECT id, buyer AS "id member", stars AS "add wallet" FROM ledger')
        feed = self.feed(members=total)
        for queries in {"members": total, "ledger": ledger}, {"ledger": ledger, "members": total}:
            feed.declare(queries)
            for options in ("--preview",), ():
                out = feed.run(*options, check=False)
                self.assertEqual(out.returncode, 1)
                self.assertIn("'total wallet' and another changes that counter too", out.stderr)

    def test_values_need_the_whole_alias(self):
        feed = self.feed(members=query("users", 'SELECT id, id AS "id member", wallet AS "total wallet" FROM users',
                                       values={"wallet": {"0": ""}}))
        self.assertIn("no such column; write its whole alias", feed.run("--preview", check=False).stderr)

    def test_two_rows_with_one_number_and_buyer_are_named(self):
        s = self.shop
        s.db.run("ALTER TABLE orders ADD number INT")
        s.db.run("UPDATE orders SET number = id")
        s.add_orders(5, buyer=2)
        s.db.update("orders", 5, number=2)
        s.db.update("orders", 4, number=2, paid_at=ago(days=9))  # of another buyer
        feed = self.feed(orders=query("orders", """SELECT id, number AS "field order_no", buyer AS "id member",
            paid_at AS "time", amount AS "field amount" FROM orders""", event="order",
                                      constants={"field channel": s.name}))
        named = r"keys (2 and 5|5 and 2) have one number, and one buyer or time, .* \(1 such number\)"
        self.assertRegex(feed.run("--preview").stdout, named)
        feed.start().wait_passes("full", (), {}, 1, 1).wait_verdict("differs")
        out = self.says("check", "--quick")
        self.assertRegex(out, named)
        self.assertNotIn("--resend", out)
        s.db.update("orders", 5, number=5)
        feed.wait_verdict()
        self.assertNotIn("one number", self.says("status"))

    def test_two_buyers_rows_with_one_number_and_time_are_named(self):
        s = self.shop
        s.db.run("ALTER TABLE orders ADD number VARCHAR(30)")
        for n, number in (1, 1), (2, 2), (3, 3), (4, 3):
            s.db.update("orders", n, number=f"{s.name}-000{number}")
        s.db.update("orders", 4, amount=51)  # so it is another sale
        feed = self.feed(orders=query("orders", """SELECT id, number AS "field order_no", buyer AS "id member",
            paid_at AS "time", amount AS "field amount" FROM orders""", event="order",
                                      constants={"field channel": s.name}))
        feed.start().wait_passes("full", (), {}, 1, 1)
        s.db.update("orders", 2, number=f"{s.name}-0001")
        feed.full_pass()
        self.cluster.wait(lambda: not s.standing(1), "the older order is cancelled")
        feed.full_pass().wait_verdict("differs")
        out = self.says("check", "--quick")
        self.assertRegex(out, r"keys (1 and 2|2 and 1) have one number, .*\(1 such number\)")
        self.assertIn("give each its own number", out)
        self.assertNotRegex(out, r"--resend \S+(?!\S| unless another row has its number)")
        s.db.update("orders", 2, number=f"{s.name}-0002")
        feed.full_pass().wait_verdict("differs")
        self.assertIn(f"-f {s.name} --resend {s.paid:%Y-%m}", self.says("check", "--quick"))
        feed.run("--resend", f"{s.paid:%Y-%m}")
        feed.wait_verdict()

    def test_a_refund_without_its_order_is_named(self):
        s = self.shop.start()
        s.feed.stop()
        s.db.insert("orders", {"id": 5, "buyer": s.id(1), "paid_at": None, "amount": 50})
        s.db.insert("refunds", {"id": 678, "order_id": 5, "sku": "tea", "qty": 1})
        orders = s.feed.queries["orders"]
        orders["query"] += " WHERE paid_at IS NOT NULL"
        s.feed.declare(s.feed.queries)
        self.assertIn("such as key 678;", s.feed.run("--preview").stdout)
        s.feed.start()
        self.cluster.wait(lambda: "such as key 678;" in self.says("status"), "the status names the refund")

    def test_an_invalid_phone_is_a_refused_link(self):
        s = self.shop
        s.db.run("ALTER TABLE users ADD phone VARCHAR(20)")
        for n, phone in (1, "abc"), (2, "null"), (4, "deleted-4"):
            s.db.update("users", s.id(n), phone=phone)
        feed = self.feed(members=query("users", """SELECT id, id AS "id member", phone AS "id phone",
            wallet AS "total wallet", deleted AS "closed" FROM users"""))
        for _ in "loaded", "restarted":
            members = feed.stop().start().wait_verdict("unsettled")["queries"][0]
            self.assertEqual([r["key"] for r in members["refusals"]], [s.id(1)])
            self.assertIn("its 'phone' is invalid", members["refusals"][0]["reason"])
            self.assertIn("members: no difference in the people of 4 rows", self.says("check", "--quick"))
        s.db.update("users", s.id(1), phone=None)
        feed.wait_verdict()

    def test_the_lines_of_archived_orders_are_compared_or_told(self):
        s = self.shop.start(keep_deleted=True)
        s.db.script("DELETE FROM orders WHERE id = 1; DELETE FROM items WHERE order_id = 1")
        s.feed.full_pass().wait_verdict()
        self.assertIn("  with 8 lines and 19 pieces\n", self.says("check", "--quick"))
        s.send_order(1, buyer=1, cups=4)
        s.feed.wait_verdict("differs")
        s.send_order(1, buyer=1)
        s.feed.wait_verdict()
        s.db.script("DELETE FROM items WHERE order_id = 2")
        s.feed.full_pass().wait_verdict()
        self.assertIn("  without the lines of 1 month, which", self.says("check", "--quick"))

    def test_an_archived_refund_of_one_piece_is_no_difference(self):
        s = self.shop.start(keep_deleted=True)
        s.db.script("DELETE FROM orders WHERE id = 3; DELETE FROM items WHERE order_id = 3")
        state = s.feed.full_pass().wait_verdict("unsettled")
        self.assertIn("a refund without an amount", state["queries"][1]["uncompared"])


class PostgreSQLTest(MariaDBTest):
    SERVER = PostgreSQL


if __name__ == "__main__":
    unittest.main()
