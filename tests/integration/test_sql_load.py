"""A first load reads a page while the one before is in flight."""
import json
import unittest

from databases import MariaDB, PostgreSQL
from harness import PATIENT, Cluster
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: stars, type: counter, ledger: true}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
ROWS = 2600


class Load:
    @classmethod
    def setUpClass(cls):
        cls.server = cls.server_class().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def shop(self, name):
        db = ShopDatabase(self.server, name)
        self.addCleanup(db.close)
        db.run("CREATE TABLE sales (id INT PRIMARY KEY, number VARCHAR(20), card VARCHAR(20), paid_at DATETIME, "
               "sku VARCHAR(9), qty INT, yuan DECIMAL(9, 2), updated_at DATETIME)")
        db.insert("sales", *({"id": n, "number": f"{name}-{n}", "card": f"{name}{n % 97}", "sku": f"S{n % 7}",
                              "paid_at": ago(days=3, minutes=n), "qty": 1 + n % 3, "yuan": 1 + n % 50}
                             for n in range(ROWS)))
        return db

    def feed(self, db, sql, **mapping):
        feed = SqlFeed(self.cluster, db, {"sales": query("sales", sql, **mapping)}, **ON_DEMAND)
        self.addCleanup(feed.close)
        return feed

    def report(self, *words):
        return json.loads(self.cluster.ctl("report", "true", *words, "--json", *PATIENT).stdout)["rows"]

    def test_each_page_keeps_its_own_rows_beside_refused_and_changed_ones(self):
        db = self.shop("mall")
        db.run("UPDATE sales SET number = '' WHERE id = 1100")
        db.run("UPDATE sales SET updated_at = %s WHERE id IN (1700, 2300)", ago(minutes=1))  # a quick pass is first
        feed = self.feed(db, 'SELECT id, number AS "field order_no", card AS "id member", paid_at AS "time", '
                         'yuan AS "field amount", sku AS "line sku", qty AS "line qty", yuan AS "line amount" '
                         "FROM sales", event="order",
                         changed="SELECT id, updated_at FROM sales WHERE updated_at >= :since")
        feed.start().wait_passes("full", (), {}, 1, 1)
        self.assertEqual(
            sorted(self.report("--of", "order.line", "--by", "order.line.sku", "--measure",
                               "count, sum(order.line.qty), sum(order.line.amount)")),
            sorted(map(list, db.run("SELECT sku, COUNT(*), SUM(qty), SUM(yuan) FROM sales WHERE id <> 1100 "
                                    "GROUP BY sku"))))
        self.assertEqual(feed.metric("query_sent_total"), {"sales": ROWS - 1})
        self.cluster.wait(lambda: [r["key"] for q in feed.state().get("queries", ()) for r in q.get("refusals", ())]
                          == ["1100"], "the one refused row is listed")

    def test_a_kill_with_a_page_in_flight_books_each_row_once(self):
        db = self.shop("ledger")
        db.script("CREATE TABLE stall (seconds INT); INSERT INTO stall VALUES (3600)")
        sleep = "LENGTH(CONCAT(pg_sleep({})))" if db.is_postgresql else "SLEEP({})"
        stall = sleep.format("(SELECT seconds FROM stall)")
        feed = self.feed(db, f'SELECT id, card AS "id member", paid_at AS "time", qty + CASE WHEN id = 1700 THEN '
                         f'{stall} ELSE 0 END AS "add stars" FROM sales').start()
        self.cluster.wait(lambda: db.run(
            "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'" if db.is_postgresql else
            "SELECT 1 FROM information_schema.processlist WHERE state = 'User sleep'"), "the fourth page stalls")
        feed.kill()
        db.run("UPDATE stall SET seconds = 0")
        feed.start().wait_passes("full", (), {}, 1, 1)
        self.assertEqual(self.report("--measure", "sum(stars)"), [list(db.run("SELECT SUM(qty) FROM sales")[0])])


class MariaDBTest(Load, unittest.TestCase):
    server_class = MariaDB


class PostgreSQLTest(Load, unittest.TestCase):
    server_class = PostgreSQL
