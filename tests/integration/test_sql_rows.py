"""What each kind of change in a row does to the cluster. test_sql_cases.py has the cases that all databases share."""
import itertools
import subprocess
import unittest

from clocked import ClockedCluster
from databases import MariaDB
from harness import BIN, PATIENT, WAIT_S, Cluster, faketime_library
from marks import unsanitized
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone}
  - {name: receipt, walk_in: true, limit: 1000}
traits:
  - {name: city, type: enum}
  - {name: born, type: date}
  - {name: likes, type: set}
  - {name: points, type: counter, min: 0, expires: {months: 12}, ledger: true}
  - {name: wallet, type: counter, ledger: true}
consents: {marketing: [sms]}
currency: CNY
tables:
  products: {for: [order.line.sku], columns: {category: enum}}
  cities: {for: [city], columns: {a: text, b: text, c: text, d: text, e: text, f: text, g: text, h: text}}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
  visit: {fields: {shop: enum}, metrics: [count], keep_days: 100}
"""
SHOPS = itertools.count(10)


class Rows(unittest.TestCase):
    @staticmethod
    def make_cluster():
        return Cluster(nodes=1, shards=2, schema=SCHEMA)

    @classmethod
    def setUpClass(cls):
        cls.server = MariaDB().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = cls.make_cluster().start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.number = next(SHOPS)
        self.db = ShopDatabase(self.server, f"shop{self.number}")
        self.addCleanup(self.db.close)
        self.a, self.b, self.c = (f"{self.db.name}-{letter}" for letter in "abc")
        self.phone = f"139{self.number}000001"

    def load(self, roles, *rows, **mapping):
        """One table `t`, whose columns have these roles. Its rows get the ids 1, 2 and so on."""
        self.db.run(f"CREATE TABLE t (id INT PRIMARY KEY, {', '.join(f'{column} VARCHAR(200)' for column in roles)})")
        self.db.insert("t", *({"id": i + 1, **dict(zip(roles, row, strict=True))} for i, row in enumerate(rows)))
        aliases = ", ".join(f'{column} AS "{role}"' for column, role in roles.items())
        self.feed = SqlFeed(self.cluster, self.db, {"t": query("t", f"SELECT id, {aliases} FROM t", **mapping)})
        self.addCleanup(self.feed.close)
        self.feed.start().full_pass()

    def change(self, row_id, **cells):
        self.db.update("t", row_id, **cells)
        self.feed.full_pass()

    def get(self, card, *options):
        return self.cluster.json("get", f"member:{card}", *options, *PATIENT)

    def is_known(self, card):
        return self.cluster.ctl("get", f"member:{card}", *PATIENT, check=False).returncode == 0

    def points(self, *cards):
        return [self.get(card)["counters"].get("points", 0) for card in cards]

    def measure(self, card, expression):
        return self.get(card, "--fields", expression)["measures"][expression]

    def spent(self, card):
        return self.measure(card, "sum(order.amount, 1100d)")

    def phones(self, card):
        return self.get(card, "--fields", "phone").get("identities", {}).get("phone", [])

    def refused(self):
        return self.feed.state()["queries"][0]["refused"]

    def delete(self, row_id, is_done):
        self.db.run("DELETE FROM t WHERE id = %s", row_id)
        self.cluster.wait(is_done, "the feed follows the delete")

    ORDER = {"no": "field order_no", "card": "id member", "paid": "time", "yuan": "field amount"}


class RowsTest(Rows):
    def test_refunded_follows_down_to_nothing(self):
        self.load({**self.ORDER, "back": "refunded"}, ("A", self.a, ago(days=3), 300, 100), event="order")
        for back, left in ((100, 200), (40, 260), (None, 300), (100, 200), (0, 300)):
            self.change(1, back=back)
            self.assertEqual(self.spent(self.a), left)

    def test_an_order_moves_to_another_buyer_with_its_points(self):
        self.load({**self.ORDER, "points": "add points"}, ("A", self.a, ago(days=3), 300, 30), event="order")
        for card, other in ((self.b, self.a), (self.a, self.b)):
            self.change(1, card=card)
            self.assertEqual((self.spent(card), self.spent(other)), (300, 0))
            self.assertEqual(self.points(card, other), [30, 0])
            self.assertEqual(self.measure(other, "count(order.void, 1100d)"), 0)

    def test_a_walk_in_order_is_claimed_and_moved(self):
        self.load(self.ORDER, (self.a, None, ago(days=3), 300), event="order", walk_ins="receipt")
        self.change(1, card=self.a)
        self.assertEqual(self.spent(self.a), 300)
        self.change(1, card=self.b)
        self.assertEqual((self.spent(self.a), self.spent(self.b)), (0, 300))

    def test_a_refused_row_keeps_its_last_version(self):
        self.load(self.ORDER, ("A", self.a, ago(days=3), 300), event="order")
        for bad in ({"yuan": "much"}, {"yuan": 200, "paid": "1990-01-01"}):  # the feed refuses, and the cluster
            self.change(1, **bad)
            self.assertEqual(self.spent(self.a), 300)
            self.cluster.wait(self.refused, "the row is listed")
        self.change(1, no="N" * 150, paid=ago(days=3))
        self.change(1, no="B")
        self.assertEqual(self.spent(self.a), 200)
        self.cluster.wait(lambda: not self.refused(), "the list is empty")

    def test_an_order_that_returns_under_another_id_stays(self):
        self.load(self.ORDER, ("A", self.a, ago(days=3), 300), ("B", self.a, ago(days=3), 5), event="order")
        self.db.run("UPDATE t SET id = 3, yuan = 200 WHERE id = 1")
        self.delete(2, lambda: self.spent(self.a) == 200)
        self.feed.full_pass()
        self.assertEqual(self.spent(self.a), 200)

    def test_an_order_outlives_its_deleted_duplicate(self):
        self.load(self.ORDER, ("A", self.a, ago(days=3), 300), event="order")
        self.db.insert("t", {"id": 2, "no": "A", "card": self.a, "paid": ago(days=3), "yuan": 200})
        self.cluster.wait(lambda: self.spent(self.a) == 200, "the later row wins")
        self.delete(2, lambda: self.spent(self.a) == 300)

    def test_a_member_sets_only_changed_cells(self):
        self.load({"card": "id member", "city": "trait city", "likes": "trait likes", "vip": "tag vip"},
                  (self.a, "上海", "tea;wine", 1))
        self.cluster.events([{"message_id": "moved", "ids": {"member": self.a}, "traits": {"city": "杭州"}}])
        self.change(1, likes="tea;rice", vip=0)
        found = self.get(self.a)
        self.assertEqual((found["traits"], found["tags"]), ({"city": "杭州", "likes": ["rice", "tea"]}, []))
        self.change(1, city=None, likes=None)
        self.assertEqual(self.get(self.a)["traits"], {})

    def test_a_trait_stays_while_another_row_has_it(self):
        def city():
            return self.get(self.a)["traits"].get("city")

        self.db.run("CREATE TABLE t (id INT PRIMARY KEY, card VARCHAR(99), city VARCHAR(99), made DATETIME)")
        self.db.insert("t", *({"id": i, "card": card, "city": name, "made": ago(days=9 - i)}
                              for i, card, name in ((1, self.a, "上海"), (2, self.a, "杭州"), (3, self.b, "北京"))))
        self.feed = SqlFeed(self.cluster, self.db, {
            "members": query("t", 'SELECT id, card AS "id member" FROM t WHERE id = 0'),
            "addresses": query("t", 'SELECT id, card AS "id member", city AS "trait city", made AS "time" FROM t')})
        self.addCleanup(self.feed.close)
        self.feed.start().full_pass()
        self.assertEqual(city(), "杭州")
        self.delete(2, lambda: city() == "上海")
        self.delete(1, lambda: city() is None)

    def test_a_name_that_is_not_written_is_listed_and_repeated(self):
        def set_notes(last):  # a row has at most 64 KiB
            self.cluster.ctl("table", "set", "cities", "sh", *(f"{c}={'x' * 8192}" for c in "abcdefg"), f"h={last}",
                             *PATIENT)

        set_notes("x" * 8000)
        self.load({"card": "id member", "city": "trait city", "title": "name_of trait city"}, (self.a, "sh", "n" * 200))
        self.assertEqual(self.get(self.a)["traits"], {"city": "sh"})
        self.cluster.wait(self.refused, "the row is listed")
        self.assertIn("name_of", self.feed.state()["queries"][0]["refusals"][0]["reason"])
        set_notes("x")
        self.cluster.wait(lambda: not self.refused(), "the list is empty")
        self.assertIn("n" * 200, self.cluster.ctl("table", "export", "cities", *PATIENT).stdout)

    def test_an_unreadable_trait_refuses_its_row_but_a_zero_date_does_not(self):
        self.load({"card": "id member", "city": "trait city", "born": "trait born"},
                  (self.a, "上海", "soon"), (self.b, "杭州", "0000-00-00"))
        self.assertEqual(self.cluster.ctl("get", f"member:{self.a}", check=False).returncode, 1)
        self.assertEqual(self.get(self.b)["traits"], {"city": "杭州"})
        self.cluster.wait(lambda: "feed_rows_refused" in self.feed.complaints(), "check warns")
        self.assertIn("trait born", self.feed.state()["queries"][0]["refusals"][0]["reason"])
        self.change(1, born="1990-01-02")
        self.assertEqual(self.get(self.a)["traits"], {"city": "上海", "born": "1990-01-02"})
        self.cluster.wait(lambda: not self.refused(), "the list is empty")

    def test_a_deleted_member_closes_and_may_return(self):
        self.load({"card": "id member", "wallet": "total wallet", "sms": "consent marketing.sms"},
                  (self.a, 500, "yes"), (self.b, 1, "yes"))
        self.delete(1, lambda: self.get(self.a)["counters"].get("wallet", 0) == 0)
        self.assertEqual(self.get(self.a)["tags"], ["closed"])
        self.assertFalse(self.measure(self.a, "consent(marketing.sms)"))
        self.db.insert("t", {"id": 1, "card": self.a, "wallet": 500, "sms": None})
        self.feed.full_pass()
        self.assertEqual((self.get(self.a)["tags"], self.get(self.a)["counters"]["wallet"]), ([], 500))

    def test_a_member_who_returns_under_another_id_stays_open(self):
        self.load({"card": "id member", "wallet": "total wallet", "sms": "consent marketing.sms"}, (self.a, 500, "yes"))
        self.change(1, id=2, wallet=300)
        self.cluster.wait(lambda: self.get(self.a)["counters"]["wallet"] == 300, "the first row is taken back")
        self.assertEqual((self.get(self.a)["tags"], self.measure(self.a, "consent(marketing.sms)")), ([], True))

    def test_a_member_closes_although_the_shop_blanks_the_row(self):
        self.load({"card": "id member", "gone": "closed"}, (self.a, 0), (self.b, 0))
        self.db.update("t", 1, card=None, gone=1)
        self.change(2, card=self.c, gone=1)
        self.cluster.wait(lambda: self.get(self.a)["tags"] == self.get(self.b)["tags"] == ["closed"], "both close")
        self.assertFalse(self.is_known(self.c))

    def test_a_phone_moves_only_when_no_open_row_has_it(self):
        self.load({"card": "id member", "mobile": "id phone"}, (self.a, self.phone), (self.b, None), current=["phone"])
        self.change(2, mobile=self.phone)
        self.assertEqual((self.phones(self.a), self.phones(self.b)), ([f"+86{self.phone}"], []))
        self.change(1, mobile=None)
        self.assertEqual((self.phones(self.a), self.phones(self.b)), ([], [f"+86{self.phone}"]))

    def test_a_second_phone_moves_and_one_that_cannot_return_is_listed(self):
        first, second = self.phone, f"139{self.number}000002"
        self.load({"card": "id member", "mobile": "id phone"}, (self.a, first), (self.b, None))
        for row_id, mobile in ((1, second), (1, None), (2, second), (2, first)):
            self.change(row_id, mobile=mobile)
        self.assertEqual((self.phones(self.a), sorted(self.phones(self.b))), ([], [f"+86{first}", f"+86{second}"]))
        self.cluster.ctl("free", f"phone:{second}", "--yes", *PATIENT)
        self.change(2, mobile=second)
        self.cluster.wait(self.refused, "the row is listed")
        self.cluster.ctl("link", f"member:{self.b}", f"phone:{second}", "--force", "--yes", *PATIENT)
        self.cluster.wait(lambda: not self.refused(), "the list is empty")

    def test_a_member_of_another_source_keeps_the_phone(self):
        self.cluster.events([{"message_id": "joined", "ids": {"member": self.c, "phone": self.phone}}])
        self.load({"card": "id member", "mobile": "id phone"}, (self.a, self.phone))
        self.assertEqual((self.phones(self.a), self.phones(self.c)), ([], [f"+86{self.phone}"]))

    def test_a_ledger_follows_changes_and_deletes(self):
        def points():
            return self.points(self.a, self.b)

        self.load({"card": "id member", "delta": "add points", "made": "time"},
                  (self.a, -30, ago(days=2)), (self.a, 100, ago(days=3)), (self.b, 7, ago(days=3)))
        self.assertEqual(points(), [70, 7])
        self.change(2, delta=80)
        self.change(3, card=self.a)
        self.assertEqual(points(), [57, 0])
        self.delete(1, lambda: points() == [87, 0])
        self.db.insert("t", {"id": 1, "card": self.a, "delta": -30, "made": ago(days=2)})
        self.change(2, delta=90, made="1990-01-01")  # the cluster refuses that time
        self.assertEqual(points(), [57, 0])
        self.change(2, made=ago(days=3))
        self.assertEqual(points(), [67, 0])

    def test_an_erased_buyer_gets_no_order_but_the_next_one_does(self):
        self.load(self.ORDER, ("A", self.a, ago(days=3), 300), ("B", self.b, ago(days=3), 5), event="order")
        self.cluster.ctl("erase", f"member:{self.a}", "--yes", *PATIENT)
        self.db.update("t", 1, yuan=200)
        self.change(2, card=self.a)
        self.assertFalse(self.is_known(self.a))
        self.assertEqual(self.spent(self.b), 0)
        self.db.run("UPDATE t SET card = %s", self.b)
        self.feed.full_pass()
        self.assertEqual(self.spent(self.b), 205)

    def test_an_erase_takes_the_keys_of_refused_rows_off_the_list(self):
        """The first row was sent before it became unreadable, and the others never."""
        def wait_keys(*keys):
            self.cluster.wait(lambda: sorted(r["key"] for r in feed.state()["queries"][0]["refusals"]) == list(keys),
                              f"the refused keys are {keys}")

        self.cluster.events([{"message_id": "joined", "ids": {"member": self.b}, "traits": {"city": "杭州"}}])
        self.db.run("CREATE TABLE t (id VARCHAR(99) PRIMARY KEY, born VARCHAR(99), wallet VARCHAR(99))")
        self.db.insert("t", *({"id": card, "born": "1990-01-02", "wallet": wallet}
                              for card, wallet in ((self.a, "1"), (self.b, "much"), (self.c, "much"))))
        sql = 'SELECT id, id AS "id member", born AS "trait born", wallet AS "total wallet" FROM t'
        feed = SqlFeed(self.cluster, self.db, {"t": query("t", sql)}, **ON_DEMAND)
        self.addCleanup(feed.close)
        feed.start().wait_passes("full", (), {}, 1, 1)
        wait_keys(self.b, self.c)
        self.db.run("UPDATE t SET born = 'soon'")
        feed.full_pass()
        wait_keys(self.a, self.b, self.c)
        self.cluster.ctl("erase", f"member:{self.a}", "--yes", *PATIENT)
        wait_keys(self.b, self.c)
        feed.stop()
        self.cluster.ctl("erase", f"member:{self.b}", "--yes", *PATIENT)
        feed.start()
        wait_keys(self.c)
        feed.full_pass()
        self.assertEqual([r["key"] for r in feed.state()["queries"][0]["refusals"]], [self.c])

    def test_a_changed_event_without_a_key_is_only_listed(self):
        self.load({"card": "id member", "shop": "field shop", "made": "time"}, (self.a, "north", ago(days=1)),
                  event="visit")
        self.change(1, shop="south")
        self.cluster.wait(self.refused, "the row is listed")
        self.assertEqual(self.measure(self.a, "count(visit, 100d)"), 1)

    def test_a_look_up_table_follows(self):
        def rows():
            return sorted(self.cluster.ctl("table", "export", "products", *PATIENT).stdout.split()[1:])

        self.load({"code": "key", "title": "name", "kind": "column category"},
                  ("N1", "milk", "food"), ("N2", "tea", "drink"), into="products", deletes=True)
        self.assertEqual(rows(), ["N1,milk,food", "N2,tea,drink"])
        self.change(1, code="N3", kind=None)
        self.assertEqual(rows(), ["N2,tea,drink", "N3,milk,"])
        self.delete(2, lambda: rows() == ["N3,milk,"])


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class RetiredTest(Rows):
    @staticmethod
    def make_cluster():
        return ClockedCluster(ago(), nodes=1, shards=1, schema=SCHEMA.replace("1100", "5"))

    def test_a_retired_order_is_not_doubled_and_is_logged_when_it_vanishes(self):
        self.load(self.ORDER, ("A", self.a, ago(days=1), 300), ("B", self.b, ago(days=1), 5), event="order")
        self.cluster.set_clock(ago(days=-20))
        self.cluster.wait(lambda: "stands" not in self.cluster.ctl("history", f"member:{self.a}", *PATIENT).stdout,
                          "the order retires")
        self.change(1, no="C")
        self.cluster.wait(self.refused, "the row is listed")
        self.delete(1, lambda: "feed_too_old query=t rows=1" in self.feed.log())
        self.assertEqual(self.measure(self.a, "sum(order.amount, ever)"), 300)


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class ExpiredIdsTest(Rows):
    @staticmethod
    def make_cluster():
        return ClockedCluster(ago(), nodes=1, shards=1, schema=SCHEMA, limits="limits: {dedup_min: 4}")

    def test_a_booking_that_is_repeated_after_days_counts_once(self):
        def archive(verb, flag):
            subprocess.run([f"{BIN}/oneid-backup", verb, f"{self.cluster.folder}/archive", "-c", self.cluster.file,
                            flag], capture_output=True, timeout=WAIT_S, check=True)

        def visit(*numbers):
            self.cluster.events([{"message_id": f"m{n}", "ids": {"member": self.a}, "counters": {"wallet": 1}}
                                 for n in numbers])

        self.load({"card": "id member", "delta": "add points", "made": "time"},
                  (self.a, 100, ago(days=3)), (self.a, -30, ago(days=2)))
        visit(0)
        self.feed.stop()
        archive("run", "--plain")
        self.cluster.terminate("node-1", "router-1")
        archive("restore", "--yes")
        self.cluster.set_clock(ago(days=-4))
        self.cluster.start()
        visit(*range(1, 21))
        visit(0)
        self.assertEqual(self.get(self.a)["counters"]["wallet"], 22)  # an ordinary id has expired
        self.feed.start().full_pass()
        self.assertIn("feed_restored", self.feed.log())
        self.assertEqual(self.points(self.a), [70])
