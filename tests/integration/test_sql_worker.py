"""The passes of a feed that reads SQL: its keys, the brake, its commands, two copies, and outages."""
import itertools
import json
import os
import pathlib
import signal
import subprocess
import unittest
from unittest import mock

from databases import MariaDB, PostgreSQL
from harness import BIN, PATIENT, WAIT_S, Cluster
from marks import unsanitized
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query
from test_releases import needs_clock
from test_seams_rules import HERE, OPENED_AT, PinnedCluster

SCHEMA = """identities:
  - {name: member, limit: 1}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, channel: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
ROLES = 'number AS "field order_no", number AS "id member", paid_at AS "time", {} AS "field amount"'
CHANGED = "SELECT id, updated_at FROM sales WHERE updated_at >= :since"
SHOPS = itertools.count(10)


class Shop:
    server_class = None

    @classmethod
    def setUpClass(cls):
        cls.server = cls.server_class().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.name, self.paid_at = f"shop{next(SHOPS)}", ago(days=3).replace(microsecond=0)
        self.db = ShopDatabase(self.server, self.name)
        self.addCleanup(lambda: self.db.close())

    def sells(self, keys, columns="id INT PRIMARY KEY", table="sales"):
        """Each key is a dict, or the column `id`. Each order is of 10."""
        self.db.run(f"CREATE TABLE {table} ({columns}, number VARCHAR(30), paid_at DATETIME, yuan DECIMAL(9, 2), "
                    "updated_at DATETIME(3))")
        self.db.insert(table, *({**(key if isinstance(key, dict) else {"id": key}), "number": f"{self.name}-{n}",
                                 "paid_at": self.paid_at, "yuan": 10, "updated_at": ago(days=2)}
                                for n, key in enumerate(keys)))

    def orders(self, key=("id",), amount="yuan", where="", **more):
        return query("sales", f"SELECT {', '.join(key)}, {ROLES.format(amount)} FROM sales {where}", key,
                     event="order", constants={"field channel": self.name}, **more)

    def feed(self, orders, **keys):
        feed = SqlFeed(self.cluster, self.db, {"orders": orders}, **{**ON_DEMAND, **keys})
        self.addCleanup(feed.close)
        return feed

    def load(self, orders, **keys):
        return self.feed(orders, **keys).start().wait_passes("full", (), {}, 1, 1)

    def sales(self):
        out = self.cluster.ctl("report", "true", "--of", "order", "--where", f"channel = {self.name}", "--measure",
                               "count, sum(order.amount)", "--json", *PATIENT)
        return tuple(value or 0 for value in json.loads(out.stdout)["rows"][0])

    def wait_sales(self, *wanted):
        self.cluster.wait(lambda: self.sales() == wanted, f"the sales are {wanted}")

    def wait_query(self, feed, condition, what):
        self.cluster.wait(lambda: any(map(condition, feed.state().get("queries", ()))), what)
        return feed.state()["queries"][0]

    def wait_braked(self, feed, rows):
        self.wait_query(feed, lambda q: q["braked"] == rows, f"the brake holds {rows} rows")


class Dialect(Shop):
    def test_pages_of_a_composite_key_with_texts_miss_no_row(self):
        """MySQL sorts an ENUM by its position, and here ignores the case of texts."""
        if self.db.is_postgresql:
            self.db.run("CREATE TYPE region AS ENUM ('west', 'east')")
        region = "region" if self.db.is_postgresql else "ENUM('west', 'east')"
        codes = ["a", "A", "o'k\\", "上海", "", "10", "9"]
        keys = [{"region": r, "code": c, "n": n} for r in ("west", "east") for c in codes for n in range(45)]
        self.sells(keys + [{"region": "west", "code": None, "n": 1}], f"region {region}, code VARCHAR(9), n BIGINT")
        feed = self.load(self.orders(("region", "code", "n")))
        self.assertEqual(self.sales(), (630, 6300))
        self.assertIn("NULL", feed.state()["queries"][0]["refusals"][0]["reason"])

    def test_a_table_may_have_a_reserved_name_and_times_may_be_numbers(self):
        table = '"order"' if self.db.is_postgresql else "`order`"
        seconds = "to_timestamp(stamp)" if self.db.is_postgresql else "FROM_UNIXTIME(stamp)"
        self.sells([{"id": 2 ** 62 + n, "stamp": 1} for n in range(3)], "id BIGINT PRIMARY KEY, stamp INT", table)
        self.load({**self.orders(), "table": "order", "query": f"SELECT id, {ROLES.format('yuan')} FROM {table};\n",
                   "changed": f"SELECT id, {seconds} FROM {table} WHERE {seconds} >= :since -- it's :since"})
        self.db.update(table, 2 ** 62 + 1, yuan=11, stamp=int(ago(hours=8).timestamp()))
        self.wait_sales(3, 31)

    def test_a_row_that_the_database_cannot_give_is_refused_alone(self):
        self.sells(range(20))
        feed = self.load(self.orders(amount="yuan + (SELECT 0 FROM sales s WHERE s.id < 2 AND sales.id = 7 "
                                            "OR s.id = 0 AND sales.id <> 7)"))
        self.assertEqual(self.sales(), (19, 190))
        self.assertEqual([refusal["key"] for refusal in feed.state()["queries"][0]["refusals"]], ["7"])
        self.db.run("UPDATE sales SET id = 21 WHERE id = 7")
        feed.full_pass()
        self.assertEqual((self.sales(), feed.state()["queries"][0]["refused"]), ((20, 200), 0))


class PostgreSQLTest(Dialect, unittest.TestCase):
    server_class = PostgreSQL

    def test_too_many_changes_become_one_full_pass(self):
        self.sells([1])
        many = "SELECT id, updated_at FROM sales, generate_series(0, 100000) WHERE updated_at >= :since"
        feed = self.load(self.orders(changed=many))
        self.db.update("sales", 1, yuan=12, updated_at=ago(minutes=1))
        self.wait_sales(1, 12)
        feed.quick_pass().quick_pass()
        self.assertEqual(feed.log().count("feed_many_changes"), 1)

    def test_a_query_that_is_slow_for_every_key_is_blamed_instead_of_its_rows(self):
        self.sells(range(5))
        feed = self.feed(self.orders(where="WHERE pg_sleep(yuan - 1) IS NOT NULL"), timeout="300ms").start()
        self.wait_query(feed, lambda q: "even for one key" in q.get("reason", ""), "the query is blamed")
        self.db.run("UPDATE sales SET yuan = 1")
        self.wait_sales(5, 5)
        self.cluster.wait(lambda: not feed.complaints(), "no row stays refused")

    def test_a_search_for_stray_keys_that_times_out_stops_only_a_union(self):
        """The view is slow only in that search."""
        self.sells([1, 2])
        self.db.run("CREATE VIEW slow AS SELECT * FROM sales WHERE pg_sleep("
                    "CASE WHEN current_query() LIKE '%NOT EXISTS%' THEN 600 ELSE 0 END) IS NOT NULL")
        sql = f"SELECT id, {ROLES.format('yuan')} FROM slow"
        feed = self.load(self.orders() | {"query": sql}, timeout="1s").stop()
        self.assertEqual(self.sales(), (2, 20))
        feed.declare({"orders": self.orders() | {"query": f"{sql} UNION {sql}"}})
        self.assertIn("its search for them fails or exceeds `timeout`", feed.run("--preview", check=False).stderr)

    def test_the_search_for_null_keys_scans_no_table_that_cannot_have_them(self):
        """The view stands for a table that is too large for a scan. It is slow only in that statement."""
        self.sells([{"id": 1, "n": 1}], "id INT, n INT, PRIMARY KEY (id, n)")
        self.db.run("CREATE FUNCTION waits(n INT) RETURNS BOOLEAN STABLE COST 0.001 LANGUAGE plpgsql AS $$ BEGIN "
                    "IF current_query() LIKE '%IS NULL%' THEN PERFORM pg_sleep(3600); END IF; RETURN true; END $$")
        self.db.run("CREATE VIEW large AS SELECT * FROM sales WHERE waits(0)")
        self.load({**self.orders(("id", "n")), "table": "large"})
        self.assertEqual(self.sales(), (1, 10))

    def test_a_long_statement_keeps_the_lease_and_does_not_delay_the_end(self):
        self.sells([1])
        feed = self.load(self.orders(changed="SELECT id FROM sales WHERE pg_sleep(yuan - 10) IS NULL"), timeout="1h")
        self.db.update("sales", 1, yuan=3600)
        feed.start(2)
        slept = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND now() - query_start > '3 seconds'"
        self.cluster.wait(lambda: self.db.run(slept), "the statement outlasts the lease")
        self.assertNotIn("works=1", feed.log(2))
        feed.stop()
        self.assertNotIn("left_group", feed.log(1))


class MariaDBTest(Dialect, unittest.TestCase):
    server_class = MariaDB

    def test_a_missing_row_waits_for_its_second_reading_through_a_restart(self):
        self.sells(range(30))
        feed = self.load(self.orders(), missing_for="1h")
        self.db.run("DELETE FROM sales WHERE id = 3")
        feed.full_pass().stop()
        self.assertEqual(self.sales(), (30, 300))
        feed.keys["missing_for"] = "100ms"
        feed.declare(feed.queries)
        feed.start()
        self.wait_sales(29, 290)

    def test_the_brake_outlives_a_kill_and_ends_when_the_rows_are_back(self):
        self.sells(range(40))
        feed = self.load(self.orders(changed=CHANGED))
        self.db.script("CREATE TABLE saved AS SELECT * FROM sales WHERE id < 10; DELETE FROM sales WHERE id < 10")
        feed.run("--compare")
        self.wait_braked(feed, 10)
        feed.kill().start()
        self.db.update("sales", 20, yuan=11, updated_at=ago())
        self.wait_sales(40, 401)
        self.wait_braked(feed, 10)
        self.db.run("INSERT INTO sales SELECT * FROM saved")
        self.wait_braked(feed, 0)
        self.assertEqual(self.sales(), (40, 401))

    def test_a_confirmation_releases_no_other_rows(self):
        def confirm(rows):
            feed.run("--confirm", f"orders={rows}")
            self.wait_braked(feed, 0)

        def hide(where, braked):
            self.db.run(f"UPDATE sales SET hidden = ({where})")
            feed.run("--compare")
            self.wait_braked(feed, braked)

        self.sells(range(60))
        self.db.run("ALTER TABLE sales ADD hidden INT DEFAULT 0")
        feed = self.load(self.orders(where="WHERE hidden = 0"), missing_for="1h")
        hide("id < 10", 10)
        confirm(10)
        hide("id < 21", 21)
        hide("id BETWEEN 10 AND 20", 11)
        confirm(11)
        feed.stop().declare({"orders": self.orders(where="WHERE id < 48")})
        self.wait_braked(feed.start(), 12)
        feed.stop().run("--confirm", "orders=12")
        feed.declare({"orders": self.orders(where="WHERE id >= 13")})
        self.wait_braked(feed.start(), 13)

    def brake_ten(self):
        """Ten of 60 orders vanish. They would go in an hour."""
        self.sells(range(60))
        self.db.run("ALTER TABLE sales ADD hidden INT DEFAULT 0")
        feed = self.load(self.orders(where="WHERE hidden = 0"), missing_for="1h")
        self.hide(feed, "id < 10")
        self.wait_braked(feed, 10)
        return feed

    def hide(self, feed, where):
        self.db.run(f"UPDATE sales SET hidden = ({where})")
        feed.full_pass()

    def test_a_confirmation_does_not_pass_to_as_many_other_rows(self):
        feed = self.brake_ten()
        feed.run("--confirm", "orders=10")
        self.wait_query(feed, lambda q: q.get("leaving") == 10, "the rows are released")
        self.hide(feed, "id < 13")
        self.assertEqual(feed.metric("query_braked"), {"orders": 0})
        feed.stop().start()
        self.hide(feed, "id BETWEEN 10 AND 19")
        self.assertEqual(feed.metric("query_braked"), {"orders": 10})

    def test_a_confirmation_does_not_pass_to_the_rows_of_an_edited_file(self):
        feed = self.brake_ten()
        feed.stop().run("--confirm", "orders=10")
        feed.declare({"orders": self.orders(where="WHERE id < 50")})
        self.wait_braked(feed.start(), 10)
        self.assertNotIn("feed_released", feed.log())

    def test_a_confirmation_ends_with_a_killed_copy(self):
        feed = self.brake_ten()
        feed.run("--confirm", "orders=10")
        self.wait_query(feed, lambda q: q.get("leaving") == 10, "the rows are released")
        self.wait_braked(feed.kill().start(), 10)

    def test_other_rows_under_the_brake_are_logged(self):
        feed = self.brake_ten()
        self.hide(feed, "id >= 50")
        self.assertEqual(feed.log().count("feed_braked query=orders rows=10"), 2)

    def test_a_failure_of_temporary_files_is_reported_until_a_pass_ends(self):
        self.sells(range(2000))
        folder = pathlib.Path(self.cluster.folder, "scratch")
        with mock.patch.dict(os.environ, TMPDIR=str(folder)):
            feed = self.feed(self.orders()).start()
        self.wait_query(feed, lambda q: "TMPDIR" in q.get("reason", ""), "the folder is named")
        folder.mkdir()
        self.cluster.wait(lambda: "feed_goes_on" in feed.log(), "the trouble ends")
        self.assertIn("feed_pass", feed.log().partition("feed_goes_on")[0])

    def test_a_change_of_a_loaded_row_is_news_while_the_load_lasts(self):
        """It lasts, because its temporary files fail. History leaves the mark `before`."""
        self.sells(range(2000))
        self.db.update("sales", 0, yuan=1010)
        rich = {"when": "sum(order.amount, ever) > 1000", "steps": [{"name": "gift", "tag": ["rich"]}]}
        self.cluster.ctl("automation", "define", "rich", "-", *PATIENT, data=json.dumps(rich))
        with mock.patch.dict(os.environ, TMPDIR=f"{self.cluster.folder}/nowhere"):
            self.feed(self.orders(changed=CHANGED)).start()
        self.wait_sales(2000, 21000)
        self.db.update("sales", 1, yuan=1010, updated_at=ago())
        self.wait_sales(2000, 22000)
        self.assertEqual(self.cluster.json("count", "count(step where step = before) > 0", *PATIENT)["count"], 1)

    def test_an_edited_file_sends_nothing_while_the_brake_holds(self):
        self.sells(range(20))
        feed = self.load(self.orders(changed=CHANGED)).stop()
        feed.declare({"orders": self.orders(amount="2 * yuan", where="WHERE id < 5", changed=CHANGED)})
        self.db.update("sales", 1, updated_at=ago())
        self.wait_braked(feed.start(), 15)
        self.assertEqual(self.sales(), (20, 200))
        feed.run("--confirm", "orders=15")
        self.wait_sales(5, 100)

    def test_a_new_query_waits_until_the_former_one_is_settled(self):
        def redeclare(name, **more):
            feed.stop().declare({name: self.orders(**more)})
            state = self.wait_query(feed.start(), lambda q: q["name"] == name and "reason" in q, f"{name} waits")
            self.assertIn("--rename", state["reason"])

        self.sells(range(3))
        feed = self.load(self.orders())
        self.assertIn("still in the cluster file", feed.run("--remove", "orders", check=False).stderr)
        feed.declare({"sales": self.orders()})
        self.assertIn("still reads", feed.run("--forget", "orders", check=False).stderr)
        redeclare("sales")
        feed.run("--rename", "orders=sales")
        self.assertEqual(feed.full_pass().metric("query_sent_total"), {"sales": 0})
        redeclare("some", where="WHERE id > 0")
        feed.run("--remove", "sales")
        self.wait_sales(2, 20)
        redeclare("one", where="WHERE id = 0")
        feed.run("--forget", "some")
        self.wait_sales(3, 30)

    def test_a_renamed_feed_waits_too(self):
        self.sells(range(3))
        self.load(self.orders()).close()
        feed = self.feed(self.orders(), name=f"{self.name}new").start()
        self.wait_query(feed, lambda q: f"{self.name}/orders" in q.get("reason", ""), "the query waits")
        feed.run("--rename", f"{self.name}/orders=orders")
        self.assertEqual(feed.full_pass().metric("query_sent_total"), {"orders": 0})

    def test_an_interrupted_load_resumes(self):
        """The database stalls on the second page. The list then has more rows than one page of its scan."""
        self.sells(range(8500))
        self.db.script("CREATE TABLE stall (seconds INT); INSERT INTO stall VALUES (3600)")
        feed = self.feed(self.orders(amount="yuan + IF(id = 700, SLEEP((SELECT seconds FROM stall)), 0)"))
        feed.start()
        self.cluster.wait(lambda: feed.metric("query_sent_total") == {"orders": 500}, "the first page is sent")
        feed.stop()
        self.db.run("UPDATE stall SET seconds = 0")
        feed.start().wait_passes("full", (), {}, 1, 1)
        self.assertEqual((self.sales(), feed.metric("query_sent_total")), ((8500, 85000), {"orders": 8000}))

    def test_commands_refuse_bad_arguments(self):
        feed = self.feed(self.orders())
        for status, *words in ((2, "--resend", "2026-13"), (2, "--confirm", "orders"), (2, "--rename", "a"),
                               (2, "--compare", "--forget", "a"), (1, "--forget", "a"), (1, "--rename", "a=b"),
                               (1, "--confirm", "orders=1"), (1, "--rewind", "now")):
            self.assertEqual(feed.run(*words, check=False).returncode, status, words)

    def test_a_wrong_alias_stops_the_start_but_a_wrong_changed_stops_no_full_pass(self):
        self.sells([1])
        feed = self.feed({**self.orders(), "query": 'SELECT id, number AS "id nobody" FROM sales'})
        out = feed.run(check=False)
        self.assertEqual(out.returncode, 1)
        self.assertIn("nobody", out.stderr)
        feed.declare({"orders": self.orders(changed="SELECT id, yuan FROM sales WHERE updated_at >= :since")})
        self.wait_query(feed.start(), lambda q: "FROM_UNIXTIME" in q.get("reason", ""), "the mistake is reported")
        self.wait_sales(1, 10)

    def test_a_second_copy_takes_over_from_a_paused_one(self):
        self.sells([1])
        feed = self.load(self.orders(changed=CHANGED)).start(2)
        first = self.cluster.processes[feed.key(1)]
        first.send_signal(signal.SIGSTOP)
        try:
            self.db.update("sales", 1, yuan=20, updated_at=ago())
            self.wait_sales(1, 20)
        finally:
            first.send_signal(signal.SIGCONT)
        self.cluster.wait(lambda: "works=0" in feed.log(1), "the first copy stands by")
        self.cluster.terminate(feed.key(2))
        self.db.update("sales", 1, yuan=30, updated_at=ago())
        self.wait_sales(1, 30)

    def test_it_follows_changes_of_the_schema_and_of_a_column(self):
        self.sells([1])
        feed = self.load(self.orders(changed=CHANGED))
        file = pathlib.Path(self.cluster.file)
        file.write_text(file.read_text("utf-8").replace("channel: enum}", "channel: enum, note: text}"), "utf-8")
        self.cluster.ctl("schema", "apply", "--yes", *PATIENT)
        self.db.run("ALTER TABLE sales CHANGE yuan price DECIMAL(9, 2)")
        self.db.update("sales", 1, price=12.5, updated_at=ago())
        self.wait_query(feed, lambda q: "yuan" in q.get("reason", ""), "the missing column is reported")
        self.db.run("ALTER TABLE sales CHANGE price yuan DECIMAL(9, 2)")
        self.wait_sales(1, 12.5)
        self.cluster.wait(lambda: not feed.complaints(), "check has no complaint")

    def test_a_restore_needs_no_rewind(self):
        def archive(verb, flag):
            return subprocess.run([f"{BIN}/oneid-backup", verb, f"{self.cluster.folder}/archive", "-c",
                                   self.cluster.file, flag], capture_output=True, text=True, timeout=WAIT_S,
                                  check=True).stdout

        self.sells(range(3))
        feed = self.load(self.orders())
        archive("run", "--plain")
        self.db.update("sales", 1, yuan=20)
        feed.full_pass()
        self.cluster.terminate("node-1", "router-1")
        self.assertNotIn("rewound", archive("restore", "--yes"))
        self.cluster.start()
        self.cluster.wait(lambda: "feed_restored" in feed.log(), "the running feed notices")
        self.wait_sales(3, 40)
        self.cluster.wait(lambda: feed.metric("query_sent_total") == {"orders": 3 + 1 + 3}, "all are resent")
        self.cluster.wait(lambda: not feed.complaints(), "check has no complaint")

    def test_it_goes_on_after_outages_of_both_sides(self):
        self.sells([1])
        feed = self.load(self.orders(changed=CHANGED))
        self.server.kill()
        self.cluster.wait(lambda: "feed_fails" in feed.complaints(), "check tells of the database")
        self.server.start()
        self.db.connection = self.server.connect(self.name)
        self.cluster.kill("node-1")
        self.db.update("sales", 1, yuan=20, updated_at=ago())
        self.cluster.start_node(1)
        self.cluster.wait_serving()
        self.wait_sales(1, 20)
        self.cluster.wait(lambda: not feed.complaints(), "check has no complaint")


@unsanitized
@needs_clock
class UpgradeTest(unittest.TestCase):
    def test_it_waits_for_the_switch(self):
        self.cluster = self.enterContext(PinnedCluster(OPENED_AT))
        self.cluster.thaw(HERE / "0.5/stopped.tar.xz")
        self.cluster.start_leaders()
        server = PostgreSQL().start()
        self.addCleanup(server.close)
        db = ShopDatabase(server, "mall")
        self.addCleanup(db.close)
        db.script("CREATE TABLE users (id INT PRIMARY KEY); INSERT INTO users VALUES (987654)")
        feed = SqlFeed(self.cluster, db, {"members": query("users", 'SELECT id, id AS "id member" FROM users')})
        feed.start()
        self.cluster.wait(lambda: "oneidctl upgrade" in feed.log(), "its log tells why")
        self.cluster.ctl("upgrade", "--yes", *PATIENT)
        feed.full_pass()
        self.assertIn("one_id", self.cluster.json("get", "member:987654", *PATIENT))
