"""The slips of a first SQL feed: each is refused, told, or gives the right value."""
import pathlib
import time
import unittest

from databases import MariaDB, PostgreSQL
from harness import PATIENT, Cluster
from sql_cases import SCHEMA
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, query

TABLES = """CREATE TABLE orders (id INT PRIMARY KEY, number VARCHAR(20), paid BIGINT, fen INT, updated BIGINT);
            CREATE TABLE refunds (id INT PRIMARY KEY, number VARCHAR(20), fen INT)"""
ORDERS = """SELECT id, number AS "field order_no", number AS "id member", paid AS "time",
            fen / 100.0 AS "field amount" FROM orders"""
REFUNDS = """SELECT id, id AS "refund", number AS "field order_no", number AS "id member",
             {} AS "field amount" FROM refunds"""
CHANGED = "SELECT id, FROM_UNIXTIME(updated) FROM orders WHERE updated >= {}"


class NewcomerTest(unittest.TestCase):
    server_class = MariaDB

    @classmethod
    def setUpClass(cls):
        cls.server = cls.server_class().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = Cluster(nodes=1, shards=2, secure=True, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def shop(self, name, changed=None, refund=None, orders=ORDERS, server=None, **keys):
        """It has 20 orders of 100 with Unix times. Twelve have a refund of 50."""
        db = self.db = ShopDatabase(server or self.server, name)
        self.addCleanup(db.close)
        db.script(TABLES)
        paid = int(time.time()) - 3 * 86400
        db.insert("orders", *({"id": n, "number": f"{name}-{n}", "paid": paid, "fen": 10000, "updated": paid - n * 99}
                              for n in range(20)))
        db.insert("refunds", *({"id": n + 1, "number": f"{name}-{n}", "fen": 5000} for n in range(12)))
        queries = {"orders": query("orders", orders, event="order", constants={"field channel": name},
                                   **({"changed": changed} if changed else {}))}
        if refund:
            queries["refunds"] = query("refunds", REFUNDS.format(refund), event="order")
        feed = self.feed = SqlFeed(self.cluster, db, queries, **ON_DEMAND, **keys)
        self.addCleanup(feed.close)
        return feed

    def until_equal(self, amount):
        def months():
            return [(m["state"], m["oneid"]["amount"]) for m in self.feed.totals().get("months", ())]

        self.cluster.wait(lambda: months() == [("equal", amount)], f"both sides have {amount}")

    def change_and_compare(self, sql):
        before = self.feed.metric("full_passes_total")
        self.db.run(sql)
        self.feed.run("--compare")
        self.feed.wait_passes("full", ["orders"], before, 1, 1).quick_pass("orders")

    def test_a_changed_that_compares_a_number_with_since_is_refused(self):
        feed = self.shop("bare", CHANGED.format(":since"))
        for options in ["--preview"], []:
            refused = feed.run(*options, check=False)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn("write UNIX_TIMESTAMP(:since)", refused.stderr)

    def test_a_changed_without_rows_so_far_is_accepted(self):
        feed = self.shop("quiet", CHANGED.format("UNIX_TIMESTAMP(:since)"))
        self.db.run("UPDATE orders SET updated = NULL")
        self.assertIn("names 0 rows", feed.run("--preview").stdout)

    def test_unix_times_give_right_totals_and_changes_that_changed_misses_are_told(self):
        feed = self.shop("blind", CHANGED.format("UNIX_TIMESTAMP(:since)"))
        self.assertRegex(feed.run("--preview").stdout, r"\d{4}-\d\d +20 +2000\n")
        feed.start()
        self.until_equal("2000")
        self.change_and_compare("UPDATE orders SET fen = 20000 WHERE id = 10")
        self.assertEqual(feed.complaints(), {})
        self.change_and_compare("UPDATE orders SET fen = 20000 WHERE id = 11")
        self.cluster.wait(lambda: list(feed.complaints()) == ["feed_misses_changes"], "check warns")
        self.change_and_compare("UPDATE orders SET fen = 20000, updated = UNIX_TIMESTAMP() WHERE id = 12")
        self.cluster.wait(lambda: not feed.complaints(), "the warning ends")
        self.until_equal("2300")

    def test_refunds_in_another_unit_are_told(self):
        feed = self.shop("unit", refund="fen * 1.0")
        self.assertIn("OVER TWICE THEIR ORDERS, so check their unit: 12 refunds of 60000", feed.run("--preview").stdout)
        feed.start()
        self.cluster.wait(lambda: "feed_large_refunds" in feed.complaints(), "check warns")
        self.assertEqual(feed.totals()["large_refunds"], 12)
        feed.stop().declare({**feed.queries, "refunds": query("refunds", REFUNDS.format("fen / 100.0"), event="order")})
        feed.start()
        self.until_equal("1400")
        self.assertNotIn("feed_large_refunds", feed.complaints())

    def confirm_lost_refunds(self, name, **keys):
        feed = self.shop(name, refund="fen / 100.0", **keys)
        feed.declare({**feed.queries, "refunds": {**feed.queries["refunds"], "changed": "SELECT id FROM refunds"}})
        feed.start()
        self.until_equal("1400")
        feed.quick_pass("refunds")
        self.db.run("DELETE FROM refunds")
        self.cluster.wait(lambda: feed.state()["queries"][1]["braked"] == 12, "the brake holds")
        self.assertNotIn("leaving", feed.state()["queries"][1])
        feed.run("--confirm", "refunds=12")
        return feed

    def test_confirmed_rows_say_when_they_go(self):
        began_ms = 1000 * time.time()
        feed = self.confirm_lost_refunds("waits", missing_for="1h")

        def minutes_left():
            return (feed.state()["queries"][1].get("leaves_ms", 0) - began_ms) / 60000

        self.cluster.wait(lambda: minutes_left() >= 60, "the rows have their time")
        self.assertRegex(self.cluster.ctl("check", "--quick", *PATIENT, check=False).stdout,
                         r"feed waits, refunds: .*12 to be removed from \d\d:\d\d on")
        self.assertRegex(feed.log(), "feed_released query=refunds rows=12")

    def test_the_totals_follow_confirmed_rows(self):
        feed = self.confirm_lost_refunds("goes")
        self.until_equal("2000")
        self.assertNotIn("leaving", feed.state()["queries"][1])

    def test_a_wrong_alias_gets_a_hint(self):
        feed = self.shop("alias", orders=ORDERS.replace("field amount", "amount"))
        self.assertRegex(feed.run("--preview", check=False).stderr, r"'amount' has no role.*AS \"field amount\"")

    def test_a_schema_that_is_not_applied_gets_a_hint(self):
        feed = self.shop("unapplied", orders=ORDERS.replace(" FROM", ', fen AS "trait size" FROM'))
        self.assertNotIn("schema apply", feed.run("--preview", check=False).stderr)
        file = pathlib.Path(self.cluster.file)
        text = file.read_text("utf-8")
        self.addCleanup(file.write_text, text, "utf-8")
        file.write_text(text.replace("name: city", "name: size"), "utf-8")
        self.assertIn("run `oneidctl schema apply` first", feed.run("--preview", check=False).stderr)

    def test_postgresql_names_the_quotes_of_an_alias(self):
        server = PostgreSQL().start()
        self.addCleanup(server.close)
        feed = self.shop("quotes", orders=ORDERS.replace('"time"', "'time'"), server=server)
        self.assertIn("an alias needs double quotes", feed.run("--preview", check=False).stderr)


if __name__ == "__main__":
    unittest.main()
