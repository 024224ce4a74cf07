"""A SQL feed reads each value as its database means it, or refuses it with a remedy."""
import itertools
import unittest

from databases import MariaDB, PostgreSQL
from harness import PATIENT, Cluster
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query

SCHEMA = """identities: [{name: member, limit: 1}, {name: app, limit: 1}]
traits: [{name: name, type: string}, {name: year, type: number}]
consents: {marketing: [email, sms]}
currency: CNY
events:
  order:
    key: order_no
    fields: {order_no: text, amount: money}
    metrics: [count, sum(amount)]
    keep_days: 100
"""
SHOPS = itertools.count(1)
CONSENTS = "consent(marketing.sms)", "consent(marketing.email)"


class ValuesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.mariadb = MariaDB().start()
        cls.addClassCleanup(cls.mariadb.close)
        cls.cluster = Cluster(nodes=1, shards=1, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def shop(self, script, server=None):
        self.db = ShopDatabase(server or self.mariadb, f"shop{next(SHOPS)}")
        self.addCleanup(self.db.close)
        self.db.script(script)

    def declare(self, queries, **keys):
        self.feed = SqlFeed(self.cluster, self.db, queries, **keys)
        self.addCleanup(self.feed.close)
        return self.feed

    def orders(self, cells, table="t", **mapping):
        """The buyer and the orders have the database's name."""
        return query(table, f"""SELECT id, CONCAT('{self.db.name}-', no) AS "field order_no",
                                '{self.db.name}' AS "id member",
                                TIMESTAMP '{ago(days=1):%F %T}' AS "time", {cells} FROM {table}""",
                     event="order", **mapping)

    def get(self, card, *options):
        return self.cluster.json("get", f"member:{card}", *options, *PATIENT)

    def measures(self, card, *expressions):
        found = self.get(card, "--fields", ", ".join(expressions))["measures"]
        return [found[expression] for expression in expressions]

    def spent(self):
        return self.measures(self.db.name, "sum(order.amount, 100d)")[0]

    def assert_refused(self, key, words):
        self.cluster.wait(lambda: any(q["refused"] for q in self.feed.state().get("queries", ())), "a row is listed")
        row, = self.feed.state()["queries"][0]["refusals"]
        self.assertEqual(row["key"], key)
        self.assertIn(words, row["reason"])

    def test_bytes_sets_and_a_zero_year(self):
        self.shop("""CREATE TABLE t (id BINARY(2) PRIMARY KEY, card BINARY(8), nick BLOB, s SET('vip', 'new'), y YEAR);
                     INSERT INTO t VALUES ('ab', 'C001', '王芳', 'vip,new', '0000'),
                         (X'00ff', X'00ff00ff00ff00ff', 'Li', '', 1990), (X'0001', 'C003', X'cdf5', '', NULL)""")
        self.declare({"t": query("t", """SELECT id, card AS "id member", nick AS "trait name", s AS "tags",
                                         y AS "trait year" FROM t""")}).start().full_pass()
        member = self.get("C001")
        self.assertEqual((member["traits"], sorted(member["tags"])), ({"name": "王芳"}, ["new", "vip"]))
        self.assertEqual(self.get("00ff00ff00ff00ff")["traits"], {"name": "Li", "year": 1990})
        self.assert_refused("0001", "trait name: the bytes are no UTF-8 text")

    def test_a_refund_with_the_id_0_does_not_replace_its_order(self):
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY, no INT, a DEC); CREATE TABLE r LIKE t;
                     INSERT INTO t VALUES (1, 1, 100); INSERT INTO r VALUES (0, 1, 30), (2, 1, 5)""")
        self.declare({"refunds": self.orders('id AS "refund", a AS "field amount"', "r"),
                      "orders": self.orders('a AS "field amount"')}).start().full_pass()
        self.assertEqual(self.spent(), 95)
        self.assert_refused("0", "CONCAT('r', id)")

    def test_refunds_without_an_amount_wait_until_they_are_called_whole(self):
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY, no INT, a DEC); CREATE TABLE r LIKE t;
                     INSERT INTO t VALUES (1, 1, 100), (2, 2, 7); INSERT INTO r VALUES (1, 1, 30)""")
        queries = {"orders": self.orders('a AS "field amount"'), "refunds": self.orders('id AS "refund"', "r")}
        feed = self.declare(queries)
        self.assertIn("would refund its whole order", feed.run(check=False).stderr)
        feed.declare(queries | {"refunds": queries["refunds"] | {"accept": {"no_amount": "yes"}}})
        feed.start().full_pass()
        self.assertEqual(self.spent(), 7)

    def test_a_number_that_is_no_flag_leaves_no_order_standing(self):
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY, no INT, v TINYINT(1));
                     INSERT INTO t VALUES (1, 1, 0), (2, 2, 1), (3, 3, -1)""")
        self.declare({"orders": self.orders('10.0 AS "field amount", v AS "void"')}).start().full_pass()
        self.assertEqual(self.spent(), 10)
        self.assert_refused("3", "neither 0 nor 1")

    def test_the_servers_settings_lose_no_key_and_no_cent(self):
        self.shop("CREATE TABLE t (id VARCHAR(9) PRIMARY KEY, no INT, fen INT); INSERT INTO t VALUES ('', 1, 1999)")
        self.db.run("SET GLOBAL div_precision_increment = 0, sql_mode = 'EMPTY_STRING_IS_NULL'")
        self.addCleanup(self.db.run, "SET GLOBAL div_precision_increment = DEFAULT, sql_mode = DEFAULT")
        feed = self.declare({"orders": self.orders('fen AS "field amount"')})
        self.assertIn("may be cents", feed.run(check=False).stderr)
        feed.declare({"orders": self.orders('fen / 100.0 AS "field amount"')})
        feed.start().full_pass()
        self.assertEqual(self.spent(), 19.99)

    def test_nan_and_money_of_postgresql_are_refused(self):
        server = PostgreSQL().start()
        self.addCleanup(server.close)
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY, no INT, a NUMERIC);
                     INSERT INTO t VALUES (1, 1, 10), (2, 2, 'NaN')""", server)
        feed = self.declare({"orders": self.orders('id::money AS "field amount"')})
        self.assertIn("add ::numeric", feed.run(check=False).stderr)
        feed.declare({"orders": self.orders('a AS "field amount"')})
        feed.start().full_pass()
        self.assertEqual(self.measures(self.db.name, "count(order, 100d)"), [1])
        self.assert_refused("2", "not a number")

    def test_a_quick_pass_follows_keys_that_changed_spells_otherwise(self):
        self.shop("""CREATE TABLE t (id VARCHAR(9) PRIMARY KEY, no INT, a DEC); CREATE TABLE hints (o VARCHAR(9));
                     INSERT INTO t VALUES ('SO-1', 1, 10)""")
        orders = self.orders('a AS "field amount"', changed="SELECT o FROM hints")
        self.declare({"orders": orders}, **ON_DEMAND).start().full_pass()
        self.db.script("UPDATE t SET a = 15; INSERT INTO hints VALUES ('so-1')")
        self.feed.quick_pass()
        self.assertEqual(self.spent(), 15)

    def test_the_preview_says_that_an_identity_minds_its_case(self):
        self.shop("CREATE TABLE t (id VARCHAR(9) PRIMARY KEY); INSERT INTO t VALUES ('17')")
        feed = self.declare({"t": query("t", 'SELECT id, id AS "id member" FROM t')})
        self.assertNotIn("normalize: lower", feed.run("--preview").stdout)
        self.db.run("UPDATE t SET id = 'Amy'")
        self.assertIn("normalize: lower", feed.run("--preview").stdout)

    def spelled(self, kind, *buyers):
        """The members are Amy and Bob, under names of their own for each shop. Each buyer has an order."""
        self.shop(f"""CREATE TABLE u (id INT PRIMARY KEY, card {kind});
                      CREATE TABLE t (id INT PRIMARY KEY, card {kind})""")
        for table, cards in ("u", ("Amy", "Bob")), ("t", buyers):
            self.db.insert(table, *({"id": n, "card": self.db.name + card} for n, card in enumerate(cards, 1)))
        return self.declare({
            "members": query("u", 'SELECT id, card AS "id member" FROM u', changed="SELECT 0 FROM u WHERE 0"),
            "orders": query("t", f"""SELECT id, CONCAT('{self.db.name}-', id) AS "field order_no",
                                     card AS "id member", 10.0 AS "field amount",
                                     TIMESTAMP '{ago(days=1):%F %T}' AS "time" FROM t""", event="order",
                            compare_where="amount = 0", changed="SELECT id FROM t WHERE id > 3")}, **ON_DEMAND)

    def test_two_members_that_differ_only_in_case_are_listed_unless_the_database_minds_it(self):
        for kind, n_listed in ("VARCHAR(20)", 1), ("VARCHAR(20) COLLATE utf8mb4_bin", 0):
            feed = self.spelled(kind, "Bob")
            self.db.insert("u", {"id": 3, "card": f"{self.db.name}AMY"})
            feed.start().full_pass().stop()
            self.assertEqual([q["refused"] for q in feed.state()["queries"]], [n_listed, 0])

    def test_a_broken_query_stops_no_other_at_a_restart(self):
        self.shop("""CREATE TABLE t (id INT PRIMARY KEY, no INT, a DEC); INSERT INTO t VALUES (1, 1, 10);
                     CREATE TABLE u (id INT PRIMARY KEY, card TEXT); INSERT INTO u VALUES (1, 'U1');
                     CREATE TABLE nicks AS SELECT * FROM u""")
        feed = self.declare({"members": query("u", 'SELECT id, card AS "id member" FROM u'),
                             "nicks": query("nicks", """SELECT id, card AS "id member", 'Li' AS "trait name"
                                                        FROM nicks"""),
                             "orders": self.orders('a AS "field amount"')})
        feed.start().full_pass().stop()
        self.db.script("ALTER TABLE u RENAME COLUMN card TO gone; UPDATE t SET a = 15; DELETE FROM nicks")
        feed.start().full_pass("orders")
        self.assertEqual(self.spent(), 15)
        self.cluster.wait(lambda: all(words in q.get("reason", "") for q, words in zip(
            feed.state()["queries"], ("'card'", "waits for an earlier query"), strict=False)), "both are reported")
        self.db.script("ALTER TABLE u RENAME COLUMN gone TO card; INSERT INTO nicks VALUES (2, 'U2')")
        self.cluster.wait(lambda: not self.get("U1").get("traits"), "the deleted row loses its trait")
        self.assertEqual(self.get("U1")["tags"], [])

    def test_a_row_that_returns_gets_back_the_consents_that_only_the_feed_withdrew(self):
        def may_send():
            return [[bool(holds) for holds in self.measures(f"M{n}", *CONSENTS)] for n in (1, 2, 3, 4)]

        def say_no(card, name):
            no = {"given": False, "at": f"{ago(days=2):%FT%T}"}
            self.cluster.events([{"message_id": f"no-{card}", "ids": {"member": card}, "consent": {name: no}}])

        self.shop("""CREATE TABLE t (id INT PRIMARY KEY, shown INT, gone INT);
                     INSERT INTO t VALUES (1, 1, 0), (2, 1, 0), (3, 1, 0), (4, 1, 0), (5, 1, 0)""")
        self.declare({"t": query("t", f"""SELECT id, CONCAT('M', id) AS "id member", gone AS "closed",
            1 AS "consent marketing.sms", '{ago(days=9):%F %T}' AS "consent_at marketing.sms",
            1 AS "consent marketing.email" FROM t WHERE shown""")}).start().full_pass()
        self.db.run("UPDATE t SET gone = 1 WHERE id = 4")
        self.cluster.wait(lambda: self.get("M4")["tags"] == ["closed"], "one account closes")
        say_no("M2", "marketing.sms")
        for _ in range(2):
            self.db.run("UPDATE t SET shown = id = 5, gone = 0")
            self.cluster.wait(lambda: may_send() == [[False, False]] * 4, "the missing members close")
            self.db.run("UPDATE t SET shown = 1")
            self.feed.full_pass()
            self.assertEqual(may_send(), [[True, True], [False, True], [True, True], [False, False]])
        say_no("M3", "marketing")  # older than the return, but it arrives later
        self.assertEqual(may_send()[2], [False, False])
        no = {"given": False, "at": f"{ago(days=2):%FT%T}"}
        self.cluster.events([{"message_id": "td", "ids": {"app": "A1"}, "consent": {"marketing.sms": no}}])
        self.cluster.events([{"message_id": "link", "ids": {"member": "M1", "app": "A1"}}])
        self.assertEqual(may_send()[0], [False, True], "a merge brings an older no")
