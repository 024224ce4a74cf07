"""Faults that are planted in oneid make a SQL feed differ, and legitimate states do not."""
import itertools
import unittest

from databases import MariaDB, PostgreSQL
from harness import PATIENT, Cluster
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query

SCHEMA = """identities: [{name: member, limit: 1}, {name: openid, limit: 3}]
traits: [{name: city, type: enum}, {name: wallet, type: counter}, {name: stars, type: counter}]
events:
  order:
    key: order_no
    search: true
    history_days: 400
    fields: {order_no: text, amount: number, channel: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    carry: [channel]
"""
TABLES = """
CREATE TABLE users (id VARCHAR(40) PRIMARY KEY, openid VARCHAR(40), wallet INT, deleted INT);
CREATE TABLE orders (id INT PRIMARY KEY, buyer VARCHAR(40), paid_at DATETIME, amount DECIMAL(9, 2));
CREATE TABLE items (order_id INT, sku VARCHAR(9), qty INT, price DECIMAL(9, 2));
CREATE TABLE refunds (id INT PRIMARY KEY, order_id INT, sku VARCHAR(9), qty INT);
CREATE TABLE ledger (id INT PRIMARY KEY, buyer VARCHAR(40), stars INT)"""
SHOPS = itertools.count(10)


class Shop:
    """Members 1 to 3 are open, and 4 is closed. Each has 100 times its number in the wallet, and one order."""

    def __init__(self, test):
        self.test, self.name = test, f"shop{next(SHOPS)}"
        self.db, self.paid = ShopDatabase(test.server, self.name), ago(days=3).replace(microsecond=0)
        test.addCleanup(self.db.close)
        self.db.script(TABLES)
        self.add_members(1, 2, 3, 4)
        self.add_orders(1, 2, 3, 4)
        self.db.update("users", self.id(4), deleted=1)
        self.db.insert("refunds", {"id": 1, "order_id": 3, "sku": "tea", "qty": 1})
        self.db.insert("ledger", *({"id": n, "buyer": self.id(3), "stars": stars} for n, stars in ((1, 9), (2, -2))))

    def id(self, n):
        return f"{self.name}-{n}"

    def add_members(self, *ns):
        self.db.insert("users", *({"id": self.id(n), "openid": f"o{self.id(n)}", "wallet": 100 * n, "deleted": 0}
                                  for n in ns))

    def add_orders(self, *ns, buyer=None):
        self.db.insert("orders", *({"id": n, "buyer": self.id(buyer or n), "paid_at": self.paid, "amount": 50}
                                   for n in ns))
        self.db.insert("items", *({"order_id": n, "sku": sku, "qty": qty, "price": 10}
                                  for n in ns for sku, qty in (("tea", 2), ("cup", 3))))

    def start(self, keys=ON_DEMAND, **more):
        number = f"""CONCAT('{self.name}-', o.id) AS "field order_no", buyer AS "id member\""""
        more.update(event="order", constants={"field channel": self.name})
        self.feed = SqlFeed(self.test.cluster, self.db, {
            "members": query("users", """SELECT id, id AS "id member", openid AS "id openid",
                wallet AS "total wallet", deleted AS "closed" FROM users"""),
            "orders": query("orders", f"""SELECT o.id, {number}, paid_at AS "time", amount AS "field amount",
                sku AS "line sku", qty AS "line qty", price AS "line price"
                FROM orders o LEFT JOIN items ON order_id = o.id""", **more),
            "refunds": query("refunds", f"""SELECT r.id, r.id AS "refund", {number}, sku AS "line sku",
                qty AS "line qty" FROM refunds r JOIN orders o ON o.id = order_id""", **more),
            "ledger": query("ledger", 'SELECT id, buyer AS "id member", stars AS "add stars" FROM ledger')}, **keys)
        self.test.addCleanup(self.feed.close)
        self.feed.start().wait_passes("full", (), {}, 1, 1)
        return self

    def send(self, n, **event):
        self.test.cluster.events([{"ids": {"member": self.id(n)}, **event}])

    def standing(self, n):
        items = self.test.cluster.json("history", f"member:{self.id(n)}")["items"]
        return [item["key"] for item in items if item["state"] == "stands"]

    def send_order(self, n, buyer, tea="tea", cups=3):
        self.send(buyer, ts=f"{self.paid:%FT%T}", event={
            "name": "order", "order_no": self.id(n), "amount": 50, "channel": self.name, "corrects": True,
            "lines": [{"sku": tea, "qty": 2, "amount": 20}, {"sku": "cup", "qty": cups, "amount": 30}]})


class MariaDBTest(unittest.TestCase):
    SERVER = MariaDB

    @classmethod
    def setUpClass(cls):
        cls.server = cls.SERVER().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA, secure=True).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.shop = Shop(self)

    def ctl(self, *words):
        self.cluster.ctl(*words, "--yes", *PATIENT)

    def check(self):
        return self.cluster.ctl("check", "--quick", *PATIENT, check=False)

    def differences(self):
        """Waits for the verdict `differs`, and returns the reasons by query and key."""
        state = self.shop.feed.wait_verdict("differs")
        out = self.check()
        self.assertEqual((out.returncode, list(self.shop.feed.complaints())), (1, ["feed_differs"]))
        self.assertNotRegex(out.stdout, ": equal|in doubt")
        found = {(q["name"], d["key"]): d["reason"] for q in state["queries"] for d in q["read_back"]["differences"]}
        for (_, key), reason in found.items():
            self.assertIn(f"  key {key}: {reason}\n", out.stdout)
        return found

    def assert_differs(self, name, key, words):
        found = self.differences()
        self.assertEqual(list(found), [(name, key)])
        self.assertIn(words, found[name, key])

    def resend(self, what):
        self.shop.feed.run("--resend", what)
        self.shop.feed.wait_verdict()

    def test_equal_says_what_was_compared(self):
        name = self.shop.start().name
        self.shop.feed.wait_verdict()
        out = self.check().stdout
        for line in (r"orders: equal in 1 month, compared at \d\d:\d\d\n  with 8 lines and 19 pieces\n",
                     r"members: equal in the people of 4 rows \(1 closed, 4 balances\), read back at \d\d:\d\d\n",
                     r"orders: equal in the buyers and lines of 4 orders, read",
                     r"ledger: equal in the people of 2 rows \(0 closed, 2 balances\), read"):
            self.assertRegex(out, f"\nfeed {name}, {line}")

    def test_a_wrong_owner_differs(self):
        s = self.shop.start()
        s.send(1, event={"name": "order", "order_no": s.id(1), "void": "removed"})
        s.send_order(1, buyer=2)
        self.assert_differs("orders", "1", f"its buyer lacks this order in oneid; use --resend {s.paid:%Y-%m}")
        self.assertEqual(s.feed.totals()["differing"], 0)
        s.feed.run("--resend", f"{s.paid:%Y-%m}")
        self.cluster.wait(lambda: s.standing(2) == [s.id(2)], "the order has left the wrong buyer")
        s.feed.wait_verdict()

    def test_a_wrong_line_differs(self):
        s = self.shop.start()
        s.send_order(2, buyer=2, tea="coffee")
        self.assert_differs("orders", "2", f"other lines in oneid; use --resend {s.paid:%Y-%m}")
        self.resend(f"{s.paid:%Y-%m}")

    def test_wrong_pieces_differ_in_their_month(self):
        """The order has a refund, so only the month can tell."""
        s = self.shop.start()
        s.send_order(3, buyer=3, cups=4)
        self.assertEqual(self.differences(), {})
        self.assertIn("unexplained lines: 0, and pieces: 1\n", self.check().stdout)
        self.resend(f"{s.paid:%Y-%m}")

    def test_a_wrong_balance_differs_in_both_directions(self):
        s = self.shop.start()
        s.send(2, counters={"wallet": 1})
        self.assert_differs("members", s.id(2), "more 'wallet'")
        s.send(2, counters={"wallet": -2})
        self.assert_differs("members", s.id(2), "less 'wallet'")
        s.send(2, counters={"wallet": 1})
        s.send(3, counters={"stars": 1})
        self.assertEqual(set(self.differences()), {("ledger", "1"), ("ledger", "2")})
        s.send(3, counters={"stars": -1})
        s.feed.wait_verdict()

    def test_a_balance_that_another_feed_sends_too_differs(self):
        s = self.shop.start()
        twin = SqlFeed(self.cluster, s.db, {"members": query("users", f"""SELECT id, id AS "id member",
            wallet AS "total wallet" FROM users WHERE id = '{s.id(1)}'""")}, f"twin{next(SHOPS)}")
        self.addCleanup(twin.close)
        twin.start().full_pass().close()
        self.assert_differs("members", s.id(1), "more 'wallet'")
        s.feed.run("--remove", f"{twin.name}/members")
        s.feed.wait_verdict()

    def test_a_missing_member_differs(self):
        s = self.shop
        s.add_members(5)
        s.db.insert("users", {"id": "13912345678", "openid": None, "wallet": 0, "deleted": 0})
        s.start()
        self.ctl("free", f"member:{s.id(5)}")
        self.assert_differs("members", s.id(5), "oneid lacks this member")
        s.feed.stop().start()
        self.assertEqual(s.feed.state()["verdict"], "differs")
        self.ctl("link", f"openid:o{s.id(5)}", f"member:{s.id(5)}", "--force")
        self.ctl("free", "member:13912345678")
        self.assert_differs("members", "139****5678", "--resend all")
        self.resend("all")

    def test_a_lost_identity_and_a_lost_closing_differ_until_their_people_are_erased_or_mended(self):
        s = self.shop.start()
        self.ctl("free", f"openid:o{s.id(1)}")
        s.send(2, tags=["closed"])
        s.send(4, tags={"remove": ["closed"]})
        found = self.differences()
        self.assertCountEqual(found, [("members", s.id(n)) for n in (1, 2, 4)])
        self.assertIn("lacks this row's 'openid'", found["members", s.id(1)])
        self.ctl("erase", f"member:{s.id(2)}")
        self.cluster.wait(lambda: s.id(2) not in str(s.feed.state()), "the bookmark forgets the key")
        self.ctl("link", f"member:{s.id(1)}", f"openid:o{s.id(1)}", "--force")
        s.send(4, tags=["closed"])
        s.feed.wait_verdict()

    def test_a_first_load_reads_a_sample_back_and_a_later_pass_all_members_and_changed_orders(self):
        s = self.shop
        s.add_members(*range(5, 1600))
        s.add_orders(*range(5, 1400))
        s.add_orders(*range(1400, 1600), buyer=7)
        s.start()
        self.cluster.wait(lambda: s.feed.state()["verdict"] == "equal", "the first load is compared")
        members, orders = (q["read_back"] for q in s.feed.state()["queries"][:2])
        self.assertTrue(0 < members["open"] < 800 and 0 < orders["buyers"], (members, orders))
        s.db.run("UPDATE orders SET amount = 51")
        s.feed.run("--compare")
        self.cluster.wait(lambda: s.feed.state()["queries"][1]["read_back"]["buyers"] == 1599, "all have changed")
        s.send(777, counters={"wallet": 1})
        self.assert_differs("members", s.id(777), "more 'wallet'")
        members = s.feed.state()["queries"][0]["read_back"]
        self.assertEqual((members["open"], members["closed"], members["balances"]), (1598, 1, 1599))

    def test_legitimate_states_stay_equal(self):
        s, other = self.shop, Shop(self)
        s.add_members(5, 6, 7)
        s.add_orders(5, 6)
        s.db.update("users", s.id(6), wallet=-5)
        s.start(keep_deleted=True)
        other.start()
        s.send("stranger", counters={"wallet": 7}, event={"name": "order", "order_no": "till-1", "amount": 5})
        s.send(3, source="till", counters={"stars": 5},
               event={"name": "order", "order_no": "till-2", "lines": [{"sku": "tea", "qty": 1, "amount": 5}]})
        for a, b in (s.id(1), s.id(4)), (s.id(2), other.id(2)), (s.id(7), other.id(4)):
            self.ctl("link", f"member:{a}", f"member:{b}", "--force")
        self.ctl("erase", f"member:{s.id(5)}")
        s.db.script("DELETE FROM orders WHERE id IN (1, 6); DELETE FROM items WHERE order_id IN (1, 2)")
        s.db.run("UPDATE items SET order_id = 66 WHERE order_id = 6")
        for shop in s, other:
            shop.feed.full_pass().wait_verdict()
            self.assertEqual(shop.feed.complaints(), {})

    def test_a_doubled_order_stays_listed_while_the_sample_changes(self):
        shop = self.shop
        shop.send("other", ts=f"{shop.paid:%FT%T}", event={
            "name": "order", "order_no": shop.id(2), "amount": 50, "channel": "csv"})
        shop.start().add_orders(*range(5, 1600))
        for _ in range(2):
            shop.feed.full_pass()
            self.assertIn("feed_rows_refused", shop.feed.complaints())

    def test_an_edited_file_is_not_equal_before_its_own_comparison(self):
        feed = self.shop.start().feed
        feed.wait_verdict()
        members = feed.stop().queries["members"]
        sleep = "LENGTH(CONCAT(pg_sleep(3600)))" if self.shop.db.is_postgresql else "SLEEP(3600)"
        feed.declare({**feed.queries, "members": {
            **members, "query": members["query"].replace("wallet AS", f"wallet + 7 + {sleep} AS")}})
        feed.start()
        self.cluster.wait(lambda: feed.state()["state"] == "runs", "the new copy has reported")
        self.assertEqual(feed.state()["verdict"], "unsettled")
        self.assertNotIn("members: equal", self.check().stdout)

    def test_rows_that_the_feed_sends_again_are_no_misses_of_changed(self):
        shop = self.shop
        shop.db.run("CREATE TABLE homes (id INT PRIMARY KEY, card VARCHAR(40), city VARCHAR(9), t DATETIME)")
        shop.db.insert("homes", *({"id": n, "card": shop.id(1 + n % 3), "city": f"c{n}", "t": ago(days=9)}
                                  for n in range(6)))
        feed = SqlFeed(self.cluster, shop.db, {
            "members": query("users", 'SELECT id, id AS "id member" FROM users'),
            "homes": query("homes", 'SELECT id, card AS "id member", city AS "trait city" FROM homes',
                           changed="SELECT id, t FROM homes WHERE t >= :since")}, **ON_DEMAND)
        self.addCleanup(feed.close)
        feed.start().wait_passes("full", (), {}, 1, 1)
        for n in (3, 4, 5):
            shop.db.run("DELETE FROM homes WHERE id = %s", n)
            before = feed.metric("full_passes_total")
            feed.run("--compare")
            feed.wait_passes("full", (), before, 1, 1).quick_pass("homes")
            self.cluster.wait(lambda n=n: feed.metric("query_removed_total")["homes"] == n - 2, "the home is removed")
        feed.quick_pass("homes")
        self.assertNotIn("feed_misses_changes", feed.complaints())

    def test_changes_during_passes_are_no_difference(self):
        s = self.shop.start(keys={})
        for n in range(5, 25):
            s.add_members(n)
            s.add_orders(n)
            s.db.run("UPDATE users SET wallet = wallet + 1")
            s.db.update("orders", 1, buyer=s.id(n))
            s.db.run("UPDATE items SET qty = qty + 1 WHERE order_id = 2")
            self.assertEqual([q["name"] for q in s.feed.state()["queries"] if q["read_back"]["differing"]], [])
        s.feed.wait_verdict()

    def test_nothing_is_equal_beside_a_waiting_or_refused_row(self):
        s = self.shop.start({**ON_DEMAND, "missing_for": "1h"})
        s.db.run("DELETE FROM ledger WHERE id = 2")
        for doubt, sql in (("wait for their removal", f"INSERT INTO ledger VALUES (2, '{s.id(3)}', -2), (3, NULL, 1)"),
                           ("refused", "DELETE FROM ledger WHERE id = 3")):
            self.assertIn(doubt, s.feed.full_pass().wait_verdict("unsettled")["doubt"])
            out = self.check().stdout
            self.assertNotIn(": equal", out)
            self.assertIn(f"feed {s.name}, orders: no difference in 1 month", out)
            self.assertNotIn("feed_differs", s.feed.complaints())
            s.db.run(sql)
        s.feed.wait_verdict()


class PostgreSQLTest(MariaDBTest):
    SERVER = PostgreSQL


if __name__ == "__main__":
    unittest.main()
