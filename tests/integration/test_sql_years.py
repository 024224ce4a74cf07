"""A SQL feed in its later years: archivers, earlier imports, and feeds that are renamed or taken out."""
import itertools
import unittest

from databases import MariaDB
from harness import PATIENT, Cluster
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query

SCHEMA = """identities: [{name: member, limit: 1}]
traits: [{name: wallet, type: counter}, {name: purse, type: counter}]
events:
  order:
    key: order_no
    history_days: 400
    search: true
    fields: {order_no: text, amount: number, channel: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
TABLES = """
CREATE TABLE orders (id INT PRIMARY KEY, buyer VARCHAR(40), paid_at DATETIME, amount DECIMAL(9, 2));
CREATE TABLE items (order_id INT, sku VARCHAR(9), qty INT, price DECIMAL(9, 2));
CREATE TABLE refunds (id INT PRIMARY KEY, order_id INT, amount DECIMAL(9, 2))"""
SHOPS = itertools.count(10)


class YearsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = MariaDB().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA, secure=True).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        """Three orders of 100 have a line and a buyer each. The first has a refund of 10."""
        self.name = f"shop{next(SHOPS)}"
        self.db = ShopDatabase(self.server, self.name)
        self.addCleanup(self.db.close)
        self.db.script(TABLES)
        for n in 1, 2, 3:
            self.db.insert("orders", {"id": n, "buyer": f"{self.name}-{n}", "paid_at": ago(days=3), "amount": 100})
            self.db.insert("items", {"order_id": n, "sku": "N1", "qty": 1, "price": 100})
        self.db.insert("refunds", {"id": 1, "order_id": 1, "amount": 10})

    def queries(self, amount='amount AS "field amount",', **more):
        more.update(event="order", constants={"field channel": self.name})
        return {"orders": query("orders", f"""SELECT id, id AS "field order_no", buyer AS "id member", {amount}
                    paid_at AS "time", sku AS "line sku", qty AS "line qty", price AS "line price"
                    FROM orders LEFT JOIN items ON order_id = id""", **more),
                "refunds": query("refunds", """SELECT r.id, r.id AS "refund", o.id AS "field order_no",
                    buyer AS "id member", r.amount AS "field amount"
                    FROM refunds r JOIN orders o ON o.id = order_id""", **more)}

    def feed(self, queries, ending="", **keys):
        feed = SqlFeed(self.cluster, self.db, queries, self.name + ending, **keys)
        self.addCleanup(feed.close)
        return feed

    def load(self, queries, ending="", **keys):
        return self.feed(queries, ending, **keys).start().wait_passes("full", (), {}, 1, 1)

    def sales(self):
        """The number of standing orders, their amount after refunds, and their lines."""
        orders = [item for n in (1, 2, 3)
                  for item in self.cluster.json("get", f"member:{self.name}-{n}", "--fields", "history(order, 9)",
                                                *PATIENT)["history"]["order"]["items"] if item["state"] == "stands"]
        return len(orders), sum(o["fields"].get("amount", 0) for o in orders), sum(len(o["lines"]) for o in orders)

    def test_kept_orders_need_kept_refunds(self):
        feed = self.feed({**self.queries(keep_deleted=True), "refunds": self.queries()["refunds"]})
        for options in (), ("--preview",):
            out = feed.run(*options, check=False)
            self.assertEqual(out.returncode, 1)
            self.assertRegex(out.stderr, r"lose their refunds; add 'keep_deleted: true' to \S*refunds.yml")

    def archive(self, **more):
        feed = self.load(self.queries(keep_deleted=True, **more))
        self.assertEqual(self.sales(), (3, 290, 3))
        for sql in "DELETE FROM items WHERE order_id < 3", "DELETE FROM orders WHERE id < 3":
            self.db.run(sql)
            feed.full_pass().wait_equal()
            self.assertEqual(self.sales(), (3, 290, 3))

    def test_an_archiver_deletes_the_items_first(self):
        self.archive()

    def test_an_archiver_deletes_the_items_that_gave_the_amount(self):
        self.archive(amount="")

    def test_doubled_balances_are_told_until_the_counter_is_new(self):
        def members(counter, where="TRUE"):
            return query("orders", f'SELECT id, buyer AS "id member", amount AS "total {counter}" FROM orders '
                                   f"WHERE {where}")

        def reasons():
            return [d["reason"] for q in feed.state()["queries"] for d in q["read_back"]["differences"]]

        feed = self.load({"some": members("wallet", "id = 1"), "others": members("wallet", "id > 1")})
        feed.full_pass().stop()
        self.assertEqual(reasons(), [])
        feed.declare({"members": members("wallet")})
        feed.start()
        self.cluster.wait(lambda: [q["name"] for q in feed.state()["queries"]] == ["members"], "the feed has restarted")
        for name in "some", "others":
            feed.run("--forget", name)
        self.cluster.wait(lambda: "feed_differs" in feed.complaints(), "check tells")
        self.assertIn("more 'wallet' than the database", reasons()[0])
        feed.stop().declare({"members": members("purse")})
        feed.start().full_pass().stop()
        self.assertEqual(reasons(), [])

    def test_orders_that_another_person_has_too_are_listed_until_the_two_are_linked(self):
        """The import has no channel, so the totals are equal. Its orders 2 and 3 only share their numbers."""
        def listed():
            return [r["key"] for q in feed.state()["queries"] for r in q.get("refusals", ()) if "twice" in r["reason"]]

        self.db.run("UPDATE orders SET amount = 123, paid_at = %s", paid := ago(days=9).replace(microsecond=0))
        self.db.run("UPDATE orders SET amount = 124 WHERE id = 2")
        self.db.run("DELETE FROM refunds")
        for n, time in (1, paid.replace(minute=(paid.minute + 30) % 60)), (2, paid), (3, ago(days=20)):
            self.cluster.events([{"ids": {"member": f"{self.name}-old-{n}"}, "ts": f"{time:%FT%T}",
                                  "event": {"name": "order", "order_no": str(n), "amount": 123}}])
        feed = self.load(self.queries(), **ON_DEMAND)
        feed.wait_equal()
        self.assertEqual((list(feed.complaints()), listed()), (["feed_rows_refused"], ["1"]))
        self.cluster.ctl("link", f"member:{self.name}-1", f"member:{self.name}-old-1", "--force", "--yes", *PATIENT)
        feed.full_pass()
        self.cluster.wait(lambda: not feed.complaints(), "the warning ends")

    def test_an_imported_order_moves_to_the_buyer_that_the_feed_names(self):
        self.db.run("UPDATE orders SET amount = 131, paid_at = %s", paid := ago(days=8).replace(microsecond=0))
        old = f"{self.name}-filed"
        self.cluster.events([{"ids": {"member": old}, "ts": f"{paid:%FT%T}",
                              "event": {"name": "order", "order_no": "1", "amount": 131}}])
        feed = self.load(self.queries(), **ON_DEMAND)
        self.cluster.wait(lambda: self.cluster.json("history", f"member:{old}")["items"][0]["state"] == "void",
                          "a move")
        feed.full_pass().wait_equal()
        self.assertEqual(list(feed.complaints()), [])

    def test_a_removal_leaves_the_orders_that_another_feed_has(self):
        first = self.load(self.queries(), **ON_DEMAND)
        second = self.feed(self.queries(), "b")
        self.assertIn("count twice, unless", second.run("--preview").stdout)
        second.start().wait_passes("full", (), {}, 1, 1).close()
        for name in "refunds", "orders":
            self.assertIn(f"{first.name} resends", first.run("--remove", f"{second.name}/{name}").stdout)
        self.cluster.wait(lambda: self.sales() == (3, 290, 3), "the first feed has repaired its orders")
        first.run("--resend", "all")
        first.full_pass()
        self.assertEqual(self.sales(), (3, 290, 3))

    def test_a_renamed_feed_keeps_the_names_of_its_queries(self):
        self.load(self.queries()).close()
        feed = self.feed(self.queries(), "new").start()
        self.cluster.wait(lambda: any("reason" in q for q in feed.state().get("queries", ())), "the queries wait")
        self.assertRegex(feed.state()["queries"][0]["reason"], rf"--rename {self.name}/(\w+)=\1 ")
        self.assertIn(f"run --rename {self.name}/orders=orders",
                      feed.run("--rename", f"{self.name}/orders=refunds", check=False).stderr)
        for name in feed.queries:
            feed.run("--rename", f"{self.name}/{name}={name}")
        self.assertEqual(feed.full_pass().metric("query_sent_total"), {"orders": 0, "refunds": 0})
