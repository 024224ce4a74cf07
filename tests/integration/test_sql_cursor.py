"""Quick passes bring the changes that a plain `updated_at >= :since` misses. No test here has a second full pass."""
import time
import unittest
from datetime import datetime, timedelta, timezone

from databases import MariaDB, PostgreSQL
from harness import with_clock, write_clock
from sql_feeding import ago
from test_releases import needs_clock
from test_sql_worker import CHANGED, Shop

BERLIN = "Europe/Berlin"


class Cursor(Shop):
    def follow(self, changed=CHANGED, **keys):
        feed = self.load(self.orders(changed=changed), **keys).quick_pass()
        self.addCleanup(lambda: self.assertEqual(feed.log().count(" feed_pass "), 1))
        return feed

    def sell(self, *ids, updated_at=None):
        self.db.insert("sales", *({"id": n, "number": f"{self.name}-new{n}", "paid_at": self.paid_at, "yuan": 1,
                                   "updated_at": updated_at} for n in ids))

    def test_a_late_commit_arrives(self):
        self.sells([1, 2])
        feed = self.follow(overlap="100ms")
        job = self.server.connect(self.name)
        self.addCleanup(job.close)
        with job.cursor() as cursor:
            cursor.execute("BEGIN")
            cursor.execute("UPDATE sales SET yuan = 200, updated_at = %s WHERE id = 1", [ago(hours=5)])
            self.db.update("sales", 2, yuan=50, updated_at=ago(seconds=10))
            self.wait_sales(2, 60)
            feed.quick_pass()
            cursor.execute("COMMIT")
        self.wait_sales(2, 250)

    def test_new_rows_without_a_time_arrive_by_their_keys(self):
        self.sells(range(1, 4))
        self.follow()
        self.sell(5)
        self.wait_sales(4, 31)
        self.sell(4, updated_at=ago(days=400))  # a lower key commits later
        self.wait_sales(5, 32)
        self.sell(*range(10, 1210))
        self.wait_sales(1205, 1232)

    def test_a_mass_deletion_of_the_newest_keys_makes_no_old_key_new(self):
        """The first row's silent change would show that the old rows are read again."""
        self.sells(range(1, 1101))
        feed = self.follow()
        self.db.update("sales", 1, yuan=17)
        self.db.run("DELETE FROM sales WHERE id > 600")
        feed.quick_pass()
        self.sell(2000)
        feed.quick_pass()
        self.assertEqual(self.sales(), (1101, 11001))

    def test_new_keys_of_a_stop_arrive_before_the_night(self):
        self.db.run("CREATE TABLE users (id INT PRIMARY KEY, card VARCHAR(20), updated_at DATETIME)")
        self.db.insert("users", {"id": 1, "card": f"{self.name}-1"})
        feed = self.load({"table": "users", "key": ["id"], "query": 'SELECT id, card AS "id member" '
                          "FROM users", "changed": CHANGED.replace("sales", "users")}).stop()
        self.db.insert("users", *({"id": n, "card": f"{self.name}-{n}"} for n in range(2, 602)))
        feed.start()
        self.wait_query(feed, lambda q: q["rows"] == 601, "all new members arrive")

    def test_each_change_within_one_date_arrives(self):
        self.sells([{"id": 1, "day": ago().date()}, {"id": 2, "day": None}], "id INT PRIMARY KEY, day DATE")
        feed = self.follow("SELECT id, day FROM sales WHERE day >= :since", overlap="100ms")
        for yuan in (11, 12, 13):
            feed.quick_pass().quick_pass()
            self.db.update("sales", 1, yuan=yuan, day=ago().date())
            feed.quick_pass()
            self.assertEqual(self.sales(), (2, 10 + yuan))

    def test_a_date_beside_times_arrives(self):
        self.sells([{"id": 1, "day": ago().date()}, {"id": 2, "day": None}], "id INT PRIMARY KEY, day DATE")
        self.follow(f"{CHANGED} UNION ALL SELECT id, day FROM sales WHERE day >= :since", overlap="100ms")
        self.db.update("sales", 2, yuan=20, updated_at=ago(seconds=10))
        self.wait_sales(2, 30)
        self.db.update("sales", 1, yuan=11, day=ago().date())
        self.wait_sales(2, 31)

    def test_the_manuals_unix_times_arrive_in_the_next_pass(self):
        self.sells([{"id": n, "t": 1} for n in (1, 2)], "id INT PRIMARY KEY, t INT")
        feed = self.follow("SELECT id, to_timestamp(t) FROM sales WHERE t >= extract(epoch from :since)::bigint"
                           if self.db.is_postgresql else
                           "SELECT id, FROM_UNIXTIME(t) FROM sales WHERE t >= UNIX_TIMESTAMP(:since)")
        for n in (1, 2):
            self.db.update("sales", n, yuan=11, t=int(datetime.now().timestamp()))
            feed.quick_pass()
            self.assertEqual(self.sales(), (2, 20 + n))


class SummerTime(Shop):
    """The server is in Berlin, and its clock starts at `now`, which is in UTC."""

    @classmethod
    def server_class(cls):
        server = cls.database(zone=BERLIN)
        clock = str(server.folder / "clock")
        write_clock(clock, round(cls.now.replace(tzinfo=timezone.utc).timestamp() - time.time()))
        server.command = with_clock(server.command, clock)
        return server

    def test_since_names_one_instant(self):
        self.sells([1], f"id INT PRIMARY KEY, t {'TIMESTAMPTZ' if self.db.is_postgresql else 'TIMESTAMP NULL'}")
        self.db.run("CREATE INDEX by_t ON sales (t)")
        self.db.run("SET TIME ZONE 'UTC'" if self.db.is_postgresql else "SET time_zone = '+00:00'")
        feed = self.load(self.orders(changed="SELECT id, t FROM sales WHERE t >= :since", timezone=BERLIN),
                         overlap="5m", every="300ms").quick_pass()
        for minutes in (28, 20):
            self.db.update("sales", 1, yuan=minutes, t=self.now - timedelta(minutes=minutes))
            feed.quick_pass()
            self.assertEqual(self.sales(), (1, minutes))


@needs_clock
class SkippedHourTest(SummerTime, unittest.TestCase):
    database, now = PostgreSQL, datetime(2026, 3, 29, 1, 30)  # the changes are at 03:02 and 03:10


@needs_clock
class RepeatedHourTest(SummerTime, unittest.TestCase):
    database, now = PostgreSQL, datetime(2026, 10, 25, 0, 40)  # at the first 02:12 and 02:20


class MariaDBTest(Cursor, unittest.TestCase):
    server_class = MariaDB


class PostgreSQLTest(Cursor, unittest.TestCase):
    server_class = PostgreSQL
