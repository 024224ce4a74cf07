"""A SQL feed's totals and state, as check, status, the metrics, the gateway and the console show them."""
import itertools
import json
import os
import pathlib
import random
import re
import subprocess
import time
import unittest
import zipfile

from browser import PASSWORD, PHONE, WIDE, Browser, add_account, confirmed, needs_browser, session_headers
from databases import MariaDB
from described import Described
from harness import BIN, PATIENT, WAIT_S, Cluster
from pages import read
from sql_feeding import ON_DEMAND, ShopDatabase, SqlFeed, ago, query
from test_prometheus import compare_with_page, scrape

SCHEMA = """identities: [{name: member, limit: 1}, {name: receipt, limit: 1000, over_limit: newest, walk_in: true}]
traits: [{name: city, type: enum}]
currency: CNY
rates: {USD: 7}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shipping: money, channel: enum}
    charges: [shipping]
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    carry: [channel]
"""
SOURCES = {"reader": ("key-of-the-reader", "read, status"),
           "narrow": ("key-of-the-narrow", "read, status", None, "fields: [city]")}
TABLES = """
CREATE TABLE orders (id INT PRIMARY KEY, buyer VARCHAR(40), paid_at DATETIME, amount VARCHAR(12), shipping DEC,
                     status VARCHAR(12));
CREATE TABLE items (order_id INT, sku VARCHAR(9), qty INT, price DEC);
CREATE TABLE refunds (id INT PRIMARY KEY, order_id INT, buyer VARCHAR(40), amount DEC, sku VARCHAR(9), qty INT)"""
# The shops share a cluster, so each order's number begins with its shop's name.
QUERIES = {
    "orders": ("orders", """SELECT id, CONCAT(DATABASE(), '-', id) AS "field order_no", buyer AS "id member",
        paid_at AS "time", amount AS "field amount", shipping AS "field shipping", status AS "void", sku AS "line sku",
        qty AS "line qty", price AS "line price" FROM orders LEFT JOIN items ON order_id = id"""),
    "refunds": ("refunds", """SELECT id, id AS "refund", CONCAT(DATABASE(), '-', order_id) AS "field order_no",
        buyer AS "id member", amount AS "field amount" FROM refunds WHERE sku IS NULL"""),
    "returns": ("refunds", """SELECT id, id AS "refund", CONCAT(DATABASE(), '-', order_id) AS "field order_no",
        buyer AS "id member", sku AS "line sku", qty AS "line qty" FROM refunds WHERE sku IS NOT NULL""")}
SHOPS = itertools.count(10)


def month_of(days):
    return f"{ago(days=days):%Y-%m}"


class TotalsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = MariaDB().start()
        cls.addClassCleanup(cls.server.close)
        cls.cluster = Cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, sources=SOURCES, secure=True,
                              gateway_options="console: true", sections="accounts: ./accounts.yml")
        cls.addClassCleanup(cls.cluster.stop)
        for role in "admin", "analyst":
            add_account(cls.cluster, role, role)
        cls.cluster.start()

    def setUp(self):
        self.name = f"mall{next(SHOPS)}"
        self.db = ShopDatabase(self.server, self.name)
        self.addCleanup(self.db.close)
        self.db.script(TABLES)

    def order(self, n, amount, days=3, **cells):
        return {"id": n, "buyer": f"{self.name}-{n}", "paid_at": ago(days=days), "amount": amount, "shipping": None,
                "status": "paid", **cells}

    def refund(self, n, of, **cells):
        return {"id": n, "order_id": of, "buyer": f"{self.name}-{of}", "amount": None, "sku": None, "qty": None,
                **cells}

    def start(self, *names, keys=ON_DEMAND, **mapping):
        keeps = mapping.get("keep_deleted", False)
        files = {name: query(*QUERIES[name], event="order", keep_deleted=keeps) for name in names}
        files["orders"].update({"constants": {"field channel": self.name}, **mapping})
        self.feed = SqlFeed(self.cluster, self.db, files, **keys)
        self.addCleanup(self.feed.close)
        return self.feed.start()

    def until(self, **wanted):
        """Waits for a comparison with these figures, and returns its months."""
        found = []
        self.cluster.wait(lambda: found.append(self.feed.totals()) or wanted.items() <= found[-1].items(),
                          f"the totals have {wanted}")
        return {month.pop("month"): month for month in found[-1]["months"]}

    def compare(self, **wanted):
        self.feed.run("--compare")
        return self.until(**wanted)

    def other_sender(self, n, **event):
        self.cluster.events([{"ids": {"member": f"{self.name}-{n}"},
                              "event": {"name": "order", "order_no": f"{self.name}-{n}", **event}}])

    def check(self):
        return self.cluster.ctl("check", "--quick", *PATIENT, check=False)

    def api(self):
        self.cluster.terminate("gateway-1")  # it has read the cluster file before the feed was added
        self.cluster.start_gateway(1)
        self.cluster.wait_gateway(1)
        return Described(self.cluster.gateway_ports[0], SOURCES["reader"][0])

    def test_a_comparison_from_before_a_restore_is_not_shown(self):
        def archive(verb, flag):
            subprocess.run([f"{BIN}/oneid-backup", verb, f"{c.folder}/archive", "-c", c.file, flag],
                           capture_output=True, timeout=WAIT_S, check=True)

        def tasks():
            told = c.json("resume", "--yes", "--skip", "backup,check")
            return [task["kind"] for task in told["left"]]

        c = self.cluster = Cluster(nodes=1, shards=1, gateways=1, schema=SCHEMA,
                                   sources={"reader": (SOURCES["reader"][0], "read")}, secure=True)
        self.addCleanup(c.stop)
        c.start()
        self.db.insert("orders", self.order(1, "10"))
        feed = self.start("orders")
        self.until(equal=1)
        archive("run", "--plain")
        feed.stop()
        c.terminate(*c.processes)
        archive("restore", "--yes")
        restored_ms = 1000 * time.time()
        c.start()

        self.assertNotIn("equal in", self.check().stdout)
        self.assertEqual((feed.totals(), list(feed.complaints())), ({}, ["feed_unattended"]))
        shown = self.api().get(f"/v1/feeds/{self.name}")
        self.assertEqual((shown["state"], "totals" in shown["queries"][0]), ("unattended", False))
        self.assertIn("feeds", tasks())

        self.db.run("LOCK TABLES orders WRITE")  # so the feed reports before it can compare
        feed.start()
        c.wait(lambda: feed.state()["state"] != "unattended", "the feed reports")
        self.assertEqual(feed.totals(), {})
        self.db.run("UNLOCK TABLES")
        self.until(equal=1)
        self.assertGreater(feed.totals()["compared_ms"], restored_ms)
        self.assertNotIn("feeds", tasks())

    def test_refunds_count_as_the_report_counts_them(self):
        r, orders, items, refunds = random.Random(7), [], [], []
        for n in range(1, 151):
            lines = [{"order_id": n, "sku": sku, "qty": r.randint(1, 4), "price": r.choice([0, 7, 33, 120])}
                     for sku in r.sample("abcd", r.randint(1, 3))]
            shipping = r.choice([None, 12])
            paid = round(sum(line["qty"] * line["price"] for line in lines) * r.choice([1, 0.83]), 2) + (shipping or 0)
            orders.append(self.order(n, r.choice([paid] * 5 + [None]), r.randrange(1000), shipping=shipping,
                                     status=r.choice(["paid"] * 8 + ["cancelled", "pending"])))
            items += lines
            for line in lines[:r.choice([0, 1, 1, 3])]:
                refunds.append(self.refund(len(refunds) + 1, n, **r.choice([
                    {"amount": r.choice([0, 5, 100, 9000])}, {"sku": line["sku"], "qty": r.randint(1, 5)}])))
        for table, rows in ("orders", orders), ("items", items), ("refunds", refunds):
            self.db.insert(table, *rows)
        self.start(*QUERIES)
        months = self.until(unread=0)
        self.assertEqual([month for month in months.items() if month[1]["state"] != "equal"], [])
        self.assertGreater(len(months), 25)
        self.assertGreater(self.feed.totals()["lines"], 100)
        out = self.check()
        self.assertRegex(out.stdout,
                         rf"\nfeed {self.name}, orders: equal in {len(months)} months, compared at \d\d:\d\d\n")
        self.assertEqual((out.returncode, list(self.feed.complaints())), (0, ["feed_large_refunds"]))  # those of 9000
        self.compare_metrics()

    def compare_metrics(self):
        self.cluster.wait(lambda: self.feed.metric("query_rows"), "the metrics have caught up with the bookmark")
        page = self.cluster.http("GET", "/metrics", key=None, port=self.feed.ports[1])
        families, samples = scrape(page.body.decode())
        compare_with_page(self, families, samples)
        self.assertLessEqual(set(re.findall(r"\boneid_feed_query_\w+", read("reference/metrics.md"))), set(families))

    def test_another_senders_void_differs_until_the_month_is_sent_again(self):
        self.db.insert("orders", self.order(1, 300), self.order(2, 50), self.order(3, 9, days=100))
        self.start("orders")
        self.until(equal=2)
        self.other_sender(2, void=True)
        month = self.compare(differing=1)[month_of(3)]
        self.assertEqual(month["difference"], {"orders": -1, "amount": "-50"})
        out = self.check()
        self.assertEqual((out.returncode, list(self.feed.complaints())), (1, ["feed_differs"]))
        self.assertIn(f"  {month_of(3)} differs: the database has 2 orders of 350, and oneid 1 order of 300",
                      out.stdout)
        self.assertIn(f"--resend {month_of(3)}", out.stdout)
        self.cluster.wait(lambda: self.feed.metric("query_differing_months") == {"orders": 1}, "the metric tells")
        self.feed.stop()
        self.assertCountEqual(self.feed.complaints(), ["feed_unattended", "feed_differs"])
        self.feed.start().run("--resend", month_of(3))
        self.until(equal=2, differing=0)

    def test_a_difference_in_a_first_load_is_checked_again_at_once(self):
        self.other_sender(99, amount=5, channel=self.name)
        self.db.insert("orders", self.order(1, 300, days=0))
        self.start("orders")
        self.assertEqual(self.until(differing=1)[month_of(0)]["difference"], {"orders": 1, "amount": "5"})
        self.cluster.wait(lambda: self.feed.metric("full_passes_total") == {"orders": 2}, "it has needed two passes")

    def test_erased_kept_and_refused_rows_are_shown_apart(self):
        self.db.insert("orders", self.order(1, 300), self.order(2, 50), self.order(3, 9), self.order(4, "many"),
                       self.order(5, 7, status="pending"))
        self.db.insert("refunds", self.refund(1, 2, amount=20), self.refund(2, 3, amount=1),
                       self.refund(3, 77, amount=4))
        self.start("orders", "refunds", keep_deleted=True)
        self.until(equal=1)
        self.cluster.ctl("erase", f"member:{self.name}-2", "--yes", *PATIENT)
        self.db.run("DELETE FROM orders WHERE id = 3")
        self.feed.full_pass()
        month = self.until(equal=1, unread=1, unmatched_refunds=1, left_out={"orders": 1, "amount": "7"})[month_of(3)]
        self.assertEqual([tuple(month[side].values()) for side in ("database", "erased", "kept", "oneid")],
                         [(2, "330"), (1, "30"), (1, "8"), (2, "308")])
        self.assertCountEqual(self.feed.complaints(), ["feed_rows_refused", "feed_unmatched_refunds"])
        status = self.cluster.ctl("status", *PATIENT).stdout
        self.assertRegex(status, "refused key 4: field amount: .*\n")
        self.assertIn("no difference in 1 month, without 1 refused row, without 1 refund of 4", status)
        self.assertNotIn("many", status)
        self.assert_bundle_has_no_money()
        self.db.update("orders", 4, amount=6)
        self.compare(equal=1, unread=0)
        self.assertNotIn("feed_rows_refused", self.feed.complaints())

    def assert_bundle_has_no_money(self):
        path = pathlib.Path(self.cluster.folder, "bundle.zip")
        self.cluster.ctl("support-bundle", "--out", str(path))
        with zipfile.ZipFile(path) as bundle:
            status = json.loads(bundle.read(next(name for name in bundle.namelist() if name.endswith("status.json"))))
        orders = status["sql_feeds"][0]["queries"][0]
        self.assertEqual((orders["refused"], orders["totals"]["months"][0]["state"]), (1, "equal"))
        self.assertNotRegex(json.dumps(orders), r'"(amount|key)": "?\d')

    def test_walk_ins_are_on_both_sides_also_after_a_claim(self):
        self.db.insert("orders", self.order(901, 300), self.order(902, 50, buyer=None), self.order(903, 9, buyer="散客"))
        self.db.insert("refunds", self.refund(1, 902, buyer=None, amount=20),
                       self.refund(2, 901, buyer=None, amount=100))
        files = {name: query(*QUERIES[name], event="order", walk_ins="receipt") for name in ("orders", "refunds")}
        files["orders"]["constants"] = {"field channel": self.name}
        self.feed = SqlFeed(self.cluster, self.db, files, **ON_DEMAND)
        self.addCleanup(self.feed.close)
        self.feed.start()
        self.assertEqual(self.until(equal=1)[month_of(3)]["oneid"], {"orders": 3, "amount": "239"})
        self.cluster.events([{"ids": {"member": f"{self.name}-claims", "receipt": f"{self.name}-902"}}])
        self.db.update("orders", 903, buyer=f"{self.name}-903")
        self.feed.wait_equal()
        self.cluster.ctl("erase", f"member:{self.name}-claims", "--yes", *PATIENT)
        self.feed.wait_equal()
        self.assertEqual(self.until(equal=1)[month_of(3)]["erased"], {"orders": 1, "amount": "30"})
        self.assertEqual(self.feed.complaints(), {})

    def test_foreign_money_hides_no_difference(self):
        self.db.insert("orders", self.order(1, 10))
        self.start("orders", constants={"field channel": self.name, "currency": "USD"})
        self.assertEqual(self.until(equal=1)[month_of(3)]["oneid"]["amount"], "70")
        self.other_sender(1, refund="r", amount=5)
        self.compare(unsettled=1)
        self.assertEqual(list(self.feed.complaints()), ["feed_uncomparable"])
        self.assertIn(f"the amounts of {month_of(3)} disagree", self.feed.state()["queries"][0]["uncompared"])

    def test_a_row_without_a_key_is_not_passed_over(self):
        self.db.run("ALTER TABLE orders DROP PRIMARY KEY, MODIFY id INT NULL")
        self.db.insert("orders", self.order(1, 300), self.order(None, 5))
        self.start("orders")
        self.until(equal=1, unread=1)

    def test_a_wrong_condition_is_told(self):
        self.db.insert("orders", self.order(1, 300))
        self.start("orders", compare_where="shop = web").full_pass()
        self.assertEqual((list(self.feed.complaints()), self.feed.totals()), (["feed_uncomparable"], {}))
        self.assertIn("compare_where", self.feed.state()["queries"][0]["uncompared"])

    def brake(self, *more):
        """Of 30 orders of 10, twelve vanish."""
        self.db.insert("orders", *(self.order(n, 10) for n in range(1, 31)), *more)
        self.start("orders")
        self.until(differing=0)
        self.db.run("DELETE FROM orders WHERE id <= 12")
        self.compare(unsettled=1)
        self.assertEqual(self.feed.state()["queries"][0]["braked"], 12)

    def confirmations(self):
        lines = map(json.loads, pathlib.Path(self.cluster.folder, "data/router-1.audit.jsonl").read_text().splitlines())
        return [(line["query"], line["rows"], line.get("source")) for line in lines
                if line["action"] == "feed_confirm" and line["feed"] == self.name]

    def test_only_an_admin_confirms_the_number_that_the_brake_holds(self):
        self.brake()
        self.assertIn("--confirm orders=12", self.check().stdout)
        self.assertIn("holds 12 rows", self.feed.run("--confirm", "orders=11", check=False).stderr)
        refused = self.feed.run("--confirm", "orders=12", "-k", f"{self.cluster.folder}/keys/feed.key", check=False)
        self.assertIn("role admin", refused.stderr)
        self.assertEqual((list(self.feed.complaints()), self.confirmations()), (["feed_braked"], []))
        compared_ms = self.feed.totals()["compared_ms"]
        self.feed.run("--confirm", "orders=12")
        self.assertEqual(self.confirmations(), [("orders", 12, None)])
        self.assertEqual(self.until(equal=1, compared_ms=compared_ms)[month_of(3)]["oneid"]["orders"], 18)
        self.db.run("DELETE FROM orders WHERE id <= 22")  # the confirmation is used up
        self.compare(unsettled=1)
        self.assertEqual(list(self.feed.complaints()), ["feed_braked"])
        self.feed.stop().run("--confirm", "orders=10")
        self.feed.start()
        self.assertEqual(self.until(equal=1)[month_of(3)]["oneid"]["orders"], 8)

    def test_money_needs_an_unrestricted_reader(self):
        self.brake(self.order(31, "many"))
        api, path, narrow = self.api(), f"/v1/feeds/{self.name}", SOURCES["narrow"][0]
        self.assertEqual(api.get(path)["queries"][0]["totals"]["months"][0]["oneid"], {"orders": 30, "amount": "300"})
        api.get(path, key=narrow, status=403)
        api.get("/v1/feeds/other", status=404)
        for route in "/v1/feeds", "/v1/status":
            feed, = api.get(route, key=narrow)["sql_feeds"]
            self.assertEqual(feed["state"], "braked")
            self.assertNotRegex(json.dumps(feed), "amount|refusals")
        path += "/queries/orders/confirm"
        admin = {"key": "", "headers": confirmed(self.cluster, session_headers(self.cluster, "admin"))}
        api.post(path, {"rows": 12}, status=403)
        api.post(path, {"rows": 12}, key="", headers=session_headers(self.cluster, "analyst"), status=403)
        api.post(path, {"rows": "12"}, status=400, **admin)
        api.post(path, {"rows": 13}, status=409, **admin)
        self.assertEqual(api.post(path, {"rows": 12}, **admin), {"confirmed": 12})
        self.assertEqual([(rows, "admin" in source) for _, rows, source in self.confirmations()], [(12, True)])
        self.assertLessEqual(api.operations_of("feeds"), api.succeeded)

    def look(self, b, name):
        for size in PHONE, WIDE:
            b.resize(size)
            b.check_access()
            self.assertLessEqual(b.script("return document.documentElement.scrollWidth"), size[0])
            if folder := os.environ.get("ONEID_SCREENSHOTS"):
                b.screenshot(f"{folder}/feeds-{name}-{size[0]}.png", size)

    @needs_browser
    def test_the_console_shows_both_sides_and_an_admin_confirms(self):
        self.brake(self.order(31, "many"), *(self.order(40 + n, 1234.5, days=31 * n + 9) for n in range(1, 15)))
        self.other_sender(42, void=True)
        self.compare(differing=1)
        self.api()
        b = Browser(self.cluster.url())
        self.addCleanup(b.close)
        b.sign_in("admin")
        b.open("data", "feeds")
        b.see("12 orders have vanished from the database", "1 month differed at", "oneid has less: 1 order · 1,234.50",
              "Refused rows of orders", "Not settled", "oneid differs from the database",
              "Differing rows of orders")
        self.look(b, "en")
        b.set_look("zh", "dark")
        b.see("有 12 笔订单已从数据库中消失", "oneid 少：1 笔 · 1,234.50", "被拒绝的行", "oneid 与数据库不一致",
              "其买家名下没有这笔订单")
        self.assertNotIn("尚不能确认一致", b.script("return document.body.innerText"))
        self.look(b, "zh")
        b.click("确认…")
        b.check_access()
        b.click("删除")
        b.fill("您的登录密码", PASSWORD + "\n")
        b.see("已确认")
        self.db.run("DELETE FROM orders WHERE id = 31")
        self.cluster.wait(lambda: self.feed.metric("query_removed_total") == {"orders": 12}, "the rows are removed")
        self.feed.run("--resend", month_of(71))
        self.compare(differing=0, unsettled=0, unread=0)
        b.set_look("en", "light")
        b.see("Equal to the database at", "buyers of orders")
        self.look(b, "equal")
        self.assertEqual(b.faults(), [])


if __name__ == "__main__":
    unittest.main()
