"""A SQL feed meets each server as it is shipped. tests/chain runs these cases against MySQL 8.4 and 5.7."""
import itertools
import unittest
from datetime import datetime
from zoneinfo import ZoneInfo

from databases import CHINA, USER, MariaDB, PostgreSQL
from harness import PATIENT, Cluster
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, query
from test_sql_drivers import Probe

SCHEMA = """identities: [{name: member, limit: 1}, {name: openid, limit: 5}, {name: mini, limit: 5}]
traits: [{name: name, type: string}, {name: n, type: number}, {name: birth, type: date}]
"""
SHOPS = itertools.count(1)
LARGE, PAGES = 120_000, 2
HEAD = 'o.id, o.id AS "id member"'
PAIR = 'o.shop, o.no, o.no AS "id member"'
GROUPED = "(SELECT order_id, SUM(qty) AS qty FROM items {} GROUP BY order_id) i"
DIGITS = "CREATE TABLE digits (n INT); INSERT INTO digits VALUES " + ", ".join(f"({n})" for n in range(50))
LATEST = f"+ 0 > {LARGE - 500 * PAGES}"  # uses no index
# In each, order n has the trait 2n.
FORMS = {
    "join": f'SELECT {HEAD}, 2 * i.qty AS "trait n" FROM orders o LEFT JOIN items i ON i.order_id = o.id '
            f'WHERE o.no {LATEST}',
    "subquery": f"""SELECT {HEAD}, (SELECT 2 * qty FROM items WHERE order_id = o.id LIMIT 1) AS "trait n"
                    FROM orders o WHERE o.shop = 2 OR o.no {LATEST} -- it's a comment""",
    "grouping": f"""SELECT {HEAD}, 2 * SUM(i.qty) AS "trait n" FROM orders o JOIN items i ON i.order_id = o.id
                    WHERE o.no {LATEST} GROUP BY o.id HAVING COUNT(*) > 0;""",
    "distinct": 'select distinct order_id as id, order_id as "id member", 2 * qty as "trait n" /* from */ from items '
                f'where qty {LATEST}',
    "union": f"""SELECT id, id AS "id member", 2 * no AS "trait n" FROM orders WHERE shop = 0 AND no {LATEST}
                UNION SELECT order_id, order_id, 2 * qty FROM items WHERE qty {LATEST}""",
    "grouped_join": f"""SELECT {HEAD}, 2 * i.qty AS "trait n"
                        FROM orders o LEFT JOIN {GROUPED.format("")} ON i.order_id = o.id WHERE o.no {LATEST}""",
    "placeholder": f"""SELECT {HEAD}, 2 * i.qty AS "trait n" FROM orders o
                       LEFT JOIN {GROUPED.format("WHERE order_id IN (:keys)")} ON (i.order_id = o.id)
                       WHERE o.no {LATEST}""",
}
PAIR_FORMS = {
    "join": f'SELECT {PAIR}, 2 * i.qty AS "trait n" FROM orders o LEFT JOIN items i ON i.order_id = o.id '
            f'WHERE o.no {LATEST}',
    "subquery": f'SELECT {PAIR}, (SELECT 2 * qty FROM items WHERE order_id = o.id) AS "trait n" FROM orders o '
                f'WHERE o.no {LATEST}',
    "grouping": f'SELECT {PAIR}, 2 * SUM(o.id) AS "trait n" FROM orders o WHERE o.no {LATEST} GROUP BY o.no, o.shop',
}


class Cases:
    server_class = None

    @classmethod
    def setUpClass(cls):
        cls.server = cls.start_server(CHINA)
        cls.cluster = Cluster(nodes=1, shards=1, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)
        cls.large = ShopDatabase(cls.server, "large")
        cls.addClassCleanup(cls.large.close)
        cls.large.script(f"""CREATE TABLE digits (n INT);
            INSERT INTO digits VALUES {", ".join(f"({n})" for n in range(400))};
            CREATE TABLE orders (id INT PRIMARY KEY, shop INT NOT NULL, no INT NOT NULL, UNIQUE (shop, no));
            INSERT INTO orders SELECT n, n % 2, n
                FROM (SELECT 400 * a.n + b.n + 1 AS n FROM digits a, digits b) d WHERE n <= {LARGE} ORDER BY n;
            CREATE TABLE items (id INT PRIMARY KEY, order_id INT, qty INT);
            INSERT INTO items SELECT id, id, id FROM orders;
            CREATE INDEX of_order ON items (order_id);
            CREATE TABLE latest (id INT PRIMARY KEY, shop INT NOT NULL, no INT NOT NULL, UNIQUE (shop, no));
            INSERT INTO latest SELECT * FROM orders WHERE id > {LARGE - 500 * PAGES};
            CREATE TABLE later (id INT PRIMARY KEY, shop INT NOT NULL, no INT NOT NULL, UNIQUE (shop, no));
            INSERT INTO later SELECT * FROM orders WHERE id > {LARGE - 2 * 500 * PAGES};
            {"ANALYZE" if cls.large.is_postgresql else "ANALYZE TABLE orders, items, latest, later"}""")

    @classmethod
    def start_server(cls, zone):
        server = cls.server_class(zone=zone).start()
        cls.addClassCleanup(server.close)
        return server

    def shop(self, script, server=None):
        self.db = ShopDatabase(server or self.server, f"shop{next(SHOPS)}")
        self.addCleanup(self.db.close)
        if not self.db.is_postgresql:
            self.db.run("SET sql_mode = ''")  # as the shop's own program does, to store zero dates
        self.db.script(script)

    def feed(self, db, q):
        feed = SqlFeed(self.cluster, db, {"q": q}, name=f"feed{next(SHOPS)}", **ON_DEMAND)
        self.addCleanup(feed.close)
        return feed

    def members(self, cells, rest=""):
        return self.feed(self.db, query("t", f"""SELECT id, CONCAT('{self.db.name}-', id) AS "id member", {cells}
                                                 FROM t {rest}"""))

    def traits(self, n):
        return self.cluster.json("get", f"member:{self.db.name}-{n}", *PATIENT)["traits"]

    def probe(self):
        probe = Probe(self.db.server.url(self.db.name))
        self.addCleanup(probe.close)
        return probe

    # --- pages ---

    def rows_read(self):
        """The server's own count. PostgreSQL adds a connection's count when that ends."""
        if not self.large.is_postgresql:
            return sum(int(n) for _, n in self.large.run("SHOW GLOBAL STATUS LIKE 'Handler_read%'"))
        others = f"SELECT 1 FROM pg_stat_activity WHERE usename = '{USER}'"
        self.cluster.wait(lambda: not self.large.run(others), "the feed's connection has ended")
        self.large.run("SELECT pg_stat_force_next_flush()")
        return self.large.run("""SELECT (SELECT SUM(seq_tup_read) FROM pg_stat_user_tables) +
                                        (SELECT SUM(idx_tup_read) FROM pg_stat_user_indexes)""")[0][0]

    def preview(self, sql, table="latest", key=("id",)):
        """Returns its output, and the rows that the server has read for all its statements."""
        feed, before = self.feed(self.large, query(table, sql, key)), self.rows_read()
        said = feed.run("--preview").stdout
        return said, self.rows_read() - before

    def assert_reads_pages(self, forms, key):
        """The checks of a full pass scan, so this counts what further pages read."""
        for name, sql in forms.items():
            with self.subTest(name):
                said, n_read = self.preview(sql, key=key)
                self.assertIn(f"{500 * PAGES} new, 0 changed, 0 unchanged, 0 refused", said)
                member, n = map(int, self.sample(said))
                self.assertEqual(n, 2 * member)
                self.assertNotIn("scans", said)
                self.assertLess(self.preview(sql, "later", key)[1] - n_read, 20 * 500 * PAGES)

    @staticmethod
    def sample(said):
        line = next(line for line in said.splitlines() if "sample" in line)
        return [cell.split(": ")[1] for cell in line.split(" | ")[-2:]]

    def test_no_page_scans_a_table(self):
        self.assert_reads_pages(FORMS, ("id",))

    def test_no_page_scans_a_table_for_a_key_of_two_columns(self):
        self.assert_reads_pages(PAIR_FORMS, ("shop", "no"))

    def test_the_pages_of_keys_and_the_search_for_null_read_few_rows_each(self):
        """A page of two columns is a UNION, and MySQL counts the rows of its temporary tables too."""
        for key, most in (("id",), 1.1), (("shop", "no"), 5.1):
            said, n_read = self.preview(f"""SELECT {", ".join(key)}, id AS "id member" FROM orders WHERE 1 = 0""",
                                        "orders", key)
            self.assertIn(f"0, of the {LARGE} keys", said)
            self.assertLess(n_read, most * LARGE)

    def test_a_scan_is_told_by_the_preview_and_the_feed(self):
        told = r"each page scans all of 'items'.*IN \(:keys\)"
        sql = f"""SELECT {HEAD}, i.qty AS "trait n" FROM latest o
                  JOIN {GROUPED.format("")} ON i.order_id + 1 = o.id"""
        said, n_read = self.preview(sql)
        self.assertRegex(said, told)
        self.assertGreater(n_read, PAGES * LARGE)
        self.assertRegex(self.feed(self.large, query("latest", sql)).start().full_pass().log(), f"feed_scans.*{told}")

    def test_a_misplaced_placeholder_is_refused(self):
        self.shop("CREATE TABLE t (id INT PRIMARY KEY, boss INT); INSERT INTO t VALUES (1, 2), (2, 3), (3, 2)")
        for cells, rest in (('boss AS "trait n"', "WHERE boss IN (:keys)"),
                            ('(SELECT COUNT(*) FROM t u WHERE u.boss = t.boss AND u.id IN (:keys)) AS "trait n"', "")):
            feed = self.members(cells, rest)
            self.assertIn("`:keys` changes the query's rows", feed.run("--preview", check=False).stderr)
        feed.start()
        self.cluster.wait(lambda: "`:keys` changes" in feed.complaints().get("feed_fails", ""), "check names it")
        self.assertNotIn("one_id", self.cluster.json("get", "-", data=f"member:{self.db.name}-1\n", check=False))

    def test_a_placeholder_that_meets_a_referrer_is_refused(self):
        """Members from `first` on are referred by an earlier one. The others stand for themselves."""
        self.shop(f"""{DIGITS}; CREATE TABLE t (id INT PRIMARY KEY);
                      INSERT INTO t SELECT 50 * a.n + b.n FROM digits a, digits b""")
        for first in 1, 2300:
            feed = self.members('v.n AS "trait n"', f"""
                LEFT JOIN (SELECT id AS ref, COUNT(*) AS n FROM t WHERE id IN (:keys) GROUP BY id) v
                ON v.ref = CASE WHEN t.id >= {first} THEN FLOOR(t.id / 2) ELSE t.id END""")
            self.assertIn("`:keys` changes the query's rows", feed.run("--preview", check=False).stderr)
        feed.start()
        self.cluster.wait(lambda: "`:keys` changes" in feed.complaints().get("feed_fails", ""), "check names it")

    def test_rows_whose_key_is_not_in_the_table_are_refused(self):
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY); CREATE TABLE past (id INT PRIMARY KEY);
                     INSERT INTO t VALUES (1); INSERT INTO past VALUES (1), (2);
                     CREATE VIEW every AS SELECT id FROM t UNION SELECT id FROM past""")
        archive = f"{self.db.name}_archive"
        self.db.script(f"CREATE SCHEMA {archive}; CREATE TABLE {archive}.t AS SELECT * FROM past")
        right = f"USAGE ON SCHEMA {archive}" if self.db.is_postgresql else f"SELECT ON {archive}.t"
        self.db.run(f"GRANT {right} TO {USER}")
        head, told = 'SELECT id, id AS "id member"', "rows whose key is not in `table`"
        self.assertIn("2 new", self.feed(self.db, query("every", f"{head} FROM every")).run("--preview").stdout)
        for rest in ("t RIGHT JOIN past USING (id)", "past LEFT JOIN t USING (id)", "past", "every", f"{archive}.t",
                     f"t UNION {head} FROM past"):
            feed = self.feed(self.db, query("t", f"{head} FROM {rest}"))
            self.assertIn(told, feed.run("--preview", check=False).stderr, rest)
        child = self.feed(self.db, query("t", 'SELECT p.id, t.id AS "id member" FROM past p JOIN t ON t.id <= p.id'))
        self.assertIn(told, child.run("--preview", check=False).stderr, "`table` names the joined parent")
        self.db.run("DELETE FROM t")
        feed.start()
        self.cluster.wait(lambda: told in feed.complaints().get("feed_fails", ""), "check names it")
        self.db.run("INSERT INTO t VALUES (1), (2)")
        self.cluster.wait(lambda: "feed_fails" not in feed.complaints(), "it goes on")

    def test_a_changed_without_an_index_is_told(self):
        told = "`changed` scans all of 'stamps'"
        self.shop(f"""{DIGITS}; CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1);
            CREATE TABLE stamps (id INT, at DATETIME);
            INSERT INTO stamps SELECT a.n, TIMESTAMP '2020-01-01 00:00:00' FROM digits a, digits b, digits c
                WHERE c.n < 12; ANALYZE {"" if self.large.is_postgresql else "TABLE"} stamps""")
        feed = self.feed(self.db, query("t", f"SELECT {HEAD} FROM t o",
                                        changed="SELECT id, at FROM stamps WHERE at >= :since; -- done"))
        self.assertIn(told, feed.run("--preview").stdout)
        self.assertRegex(feed.start().full_pass().log(), f"feed_scans.*{told}")
        self.db.run("CREATE INDEX of_time ON stamps (at)")
        self.assertNotIn("scans", feed.run("--preview").stdout)

    def test_comments_may_follow_the_semicolon(self):
        self.shop("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
        for rest in "; -- it's done", "WHERE '; --' > '' ; /* done */;\n# done":
            self.assertIn("1 new", self.members('id AS "trait n"', rest).run("--preview").stdout)
        self.assertEqual(self.members("1 AS \"trait n\"", "; SELECT 1").run("--preview", check=False).returncode, 1)

    def test_a_row_that_depends_on_other_pages_keeps_its_value(self):
        """Each query has only the first order of `latest`, with the trait 7."""
        first = str(LARGE - 500 * PAGES + 1)
        head = 'id, id AS "id member"'
        forms = [f'SELECT {head}, 7 AS "trait n" FROM latest ORDER BY id LIMIT 1',
                 f'(SELECT {head}, 7 AS "trait n" FROM latest WHERE id = {first}) UNION '
                 'SELECT no, id, 7 FROM latest WHERE shop = 2',
                 """SELECT o.id, o.id AS "id member", 7 AS "trait n" FROM latest o
                     JOIN (SELECT id FROM latest ORDER BY id LIMIT 1) i ON i.id = o.id""",
                 f"""SELECT o.id, o.id AS "id member", 7 AS "trait n" FROM latest o
                     JOIN (SELECT id FROM latest) i ON i.id = o.id + {500 * PAGES - 1}"""]
        if self.server_class in (MariaDB, PostgreSQL):
            forms.append("""SELECT o.id, o.id AS "id member", 7 AS "trait n" FROM latest o JOIN (SELECT id,
                (ROW_NUMBER() OVER (ORDER BY id)) AS r FROM latest) i ON i.id = o.id WHERE r = 1""")
        if self.server_class is not PostgreSQL:
            forms.append(f'SELECT {head}, 7 AS "trait n" FROM latest ORDER BY id /*!50000 LIMIT 1 */')
        if self.server_class is MariaDB:
            forms.append(f'SELECT {head}, COUNT(*) - {500 * PAGES - 7} AS "trait n" FROM latest '
                         "FORCE INDEX (PRIMARY) WHERE id > 0 GROUP BY shop > 5")
        for sql in forms:
            said, _ = self.preview(sql)
            self.assertIn("1 new, 0 changed, 0 unchanged, 0 refused", said, sql)
            self.assertEqual(self.sample(said), [first, "7"], sql)

    # --- values ---

    def test_an_oversized_row_is_refused_by_its_key(self):
        """No cell is larger than the server's default packet."""
        text = "TEXT" if self.large.is_postgresql else "LONGTEXT"
        self.shop(f"""CREATE TABLE t (id INT PRIMARY KEY, name {text});
                      INSERT INTO t VALUES (1, 'Li'), (2, REPEAT('x', 3500000)), (3, 'Li'), (4, 'Li')""")
        wide = query("t", f"""SELECT id, CONCAT('{self.db.name}-', id) AS "id member", name AS "trait name",
                              {", ".join(f"name AS c{n}" for n in range(20))} FROM t""",
                     columns={f"c{n}": "skip" for n in range(20)})
        for feed in self.feed(self.db, wide), self.members('CONCAT(\'\', REPEAT(name, 21)) AS "trait name"'):
            feed.start().full_pass()
            self.cluster.wait(lambda: any(q["refused"] for q in feed.state().get("queries", ())), "a row is listed")
            row, = feed.state()["queries"][0]["refusals"]
            self.assertEqual(row["key"], "2")
            self.assertIn("select fewer or shorter columns", row["reason"])
            self.assertEqual([self.traits(n)["name"][:2] for n in (1, 3, 4)], ["Li"] * 3)
            self.assertNotIn("feed_fails", feed.complaints())
            feed.stop()

    def assert_times(self, machine, zone, times):
        """The server's machine is in one zone, and the feed in the same or another."""
        self.shop("CREATE TABLE t (id INT PRIMARY KEY, s INT, d DATE)",
                  self.server if machine == CHINA else self.start_server(machine))
        self.db.insert("t", *({"id": n, "d": time[:10],
                               "s": int(datetime.fromisoformat(time).replace(tzinfo=ZoneInfo(zone)).timestamp())}
                              for n, time in enumerate(times)))
        if self.db.is_postgresql:
            cells = "to_timestamp(s)::timestamp, to_timestamp(s)::date, to_char(to_timestamp(s), 'YYYY-MM-DD'), d"
        else:
            self.db.script("ALTER TABLE t ADD stamp TIMESTAMP NULL; UPDATE t SET stamp = FROM_UNIXTIME(s)")
            cells = "stamp, DATE(FROM_UNIXTIME(s)), FROM_UNIXTIME(s, '%Y-%m-%d'), d"
        self.assertEqual(self.probe().read(f"SELECT {cells} FROM t ORDER BY id", zone=zone),
                         [cell for time in times for cell in (time, *3 * [time[:10]])])

    def test_birthdays_of_chinas_summers_keep_their_day(self):
        days = "1986-05-04 1986-05-05 1990-01-15 1990-06-15 1991-09-15 1991-09-16 2026-06-15".split()
        for machine in CHINA, "UTC":
            with self.subTest(machine):
                self.assert_times(machine, CHINA, [f"{day} 00:00:00" for day in days])

    def test_a_server_in_a_zone_with_summer_time(self):
        self.assert_times("Europe/Berlin", "Europe/Berlin", ["2026-01-01 23:30:00", "2026-07-02 00:30:00"])


class MySQLCases(Cases):
    def test_zero_dates_are_empty_also_in_a_temporary_table(self):
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY, born DATE NOT NULL);
                     INSERT INTO t VALUES (1, '0000-00-00'), (2, '1990-06-15')""")
        for rest in "", "GROUP BY id, born", "UNION SELECT id, id, born, 1 FROM t WHERE id = 0":
            feed = self.members('born AS "trait birth", (SELECT SUM(1) FROM t u WHERE u.id = t.id) AS "trait n"', rest)
            self.assertIn("2 new, 0 changed, 0 unchanged, 0 refused", feed.run("--preview").stdout)
        feed.start().full_pass()
        self.assertEqual([self.traits(1), self.traits(2)], [{"n": 1}, {"n": 1, "birth": "1990-06-15"}])

    def test_a_time_may_be_null_with_its_own_offset(self):
        """Singapore was 7:30 ahead in 1970."""
        self.shop("")
        self.assertEqual(self.probe().read("SELECT NULLIF(FROM_UNIXTIME(0), TIMESTAMP '1970-01-01 07:30:00')",
                                           zone="Asia/Singapore"), [None])

    def test_deprecated_syntax_stops_no_query(self):
        self.shop("CREATE TABLE t (d VARCHAR(10)); INSERT INTO t SELECT '2020/01/01' FROM large.digits")
        self.assertEqual(self.probe().read("SELECT CONVERT('王' USING utf8), N'芳', CAST(d AS DATE) FROM t"),
                         400 * ["王", "芳", "2020-01-01"])

    def test_wechats_ids_get_no_advice_to_lose_their_case(self):
        self.shop("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)")
        said = self.members(f"""'oAb' AS "id openid", 'o{"Ab-" * 9}' AS "id mini" """).run("--preview").stdout
        self.assertEqual([line.split("'")[1] for line in said.splitlines() if "normalize: lower" in line], ["member"])

    def test_a_cell_over_64_mib_is_refused_by_its_key(self):
        self.server.execute(None, "SET GLOBAL max_allowed_packet = 256 << 20")
        self.addCleanup(self.server.execute, None, "SET GLOBAL max_allowed_packet = DEFAULT")
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY, name LONGTEXT);
                     INSERT INTO t VALUES (1, 'Li'), (2, REPEAT('x', 70000000)), (3, 'Li')""")
        said = self.members('name AS "trait name"').run("--preview").stdout
        self.assertRegex(said, r"(?s)2 new.*refused +1 row \(key 2\).*64 MiB")


class MariaDBTest(MySQLCases, unittest.TestCase):
    server_class = MariaDB


class PostgreSQLTest(Cases, unittest.TestCase):
    server_class = PostgreSQL

    def test_a_replica_that_is_behind_is_a_trouble(self):
        """The owner's own now() stands for the passing of time."""
        primary = self.start_server(CHINA)
        self.shop("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1)", primary)
        self.db.run(f"ALTER ROLE {USER} SET search_path = public, pg_catalog")
        replica = self.db.server = primary.start_replica()
        self.addCleanup(replica.close)
        feed, told = self.members('id AS "trait n"'), "a replica that is paused, cut off"

        def wait_for(condition):
            self.cluster.wait(lambda: replica.execute(self.db.name, f"SELECT 1 WHERE {condition}"), condition)

        replica.execute(None, "SELECT pg_wal_replay_pause()")
        wait_for("pg_get_wal_replay_pause_state() = 'paused'")
        self.db.run("INSERT INTO t VALUES (2)")
        wait_for("pg_last_wal_receive_lsn() > pg_last_wal_replay_lsn()")
        feed.start()
        self.cluster.wait(lambda: told in feed.complaints().get("feed_fails", ""), "check names it")
        replica.execute(None, "SELECT pg_wal_replay_resume()")
        feed.wait_verdict()
        self.db.run("CREATE FUNCTION public.now() RETURNS timestamptz RETURN pg_catalog.now() + INTERVAL '1 hour'")
        wait_for("to_regproc('public.now') IS NOT NULL")
        self.cluster.wait(lambda: "2 unchanged" in feed.run("--preview", check=False).stdout, "idle is not behind")
        primary.kill()
        self.cluster.wait(lambda: told in feed.run("--preview", check=False).stderr, "it is cut off")

    def test_row_security_gives_an_error_in_place_of_fewer_rows(self):
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2);
                     ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY first ON t USING (id = 1)""")
        feed = self.members('id AS "trait n"')
        for options in ["--preview"], []:
            self.assertRegex(feed.run(*options, check=False).stderr, "row security.*BYPASSRLS.*table 't'")
        self.db.run(f"ALTER ROLE {USER} BYPASSRLS")
        feed.start().full_pass()
        self.assertEqual([self.traits(1), self.traits(2)], [{"n": 1}, {"n": 2}])
