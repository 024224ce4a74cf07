"""Counts, reports and watches that read the columns of look-up tables (docs/reference/tables.md)."""
import json
import unittest
from pathlib import Path

from harness import PATIENT, Cluster
from marks import promise

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: store, type: enum}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    history_days: 400
tables:
  products:
    for: [order.line.sku]
    columns: {category: enum, brand: enum, price: number}
  shops:
    for: [order.shop, store]
    columns: {region: enum, address: text}
"""
MILK = "count(order.line where sku.category = 奶粉, 90d) >= 1"


def order(member, store, **lines):
    return {"ids": {"member": member}, "traits": {"store": store},
            "event": {"name": "order", "order_no": f"{member}-1", "shop": store, "amount": sum(lines.values()),
                      "lines": [{"sku": sku, "amount": amount} for sku, amount in lines.items()]}}


def put(c, table, key, *cells):
    c.ctl("table", "set", table, key, *cells, *PATIENT)


def start(**options):
    """Li buys N1 and N2. Wang buys N2, D1 and X9, which has no row."""
    c = Cluster(schema=SCHEMA, **options).start()
    c.events([order("li", "s1", N1=200, N2=100), order("wang", "s3", N2=100, D1=50, X9=30)])
    put(c, "products", "N1", "category=奶粉", "brand=A", "price=200")
    put(c, "products", "N2", "category=奶粉", "brand=B", "price=100")
    put(c, "products", "D1", "category=尿裤", "brand=A", "price=50")
    put(c, "shops", "s1", "region=华东", "address=南京路 1 号")
    put(c, "shops", "s3", "region=华北")
    c.wait(lambda: c.count("exists(store.region)") == 2, "queries see the last row")
    return c


def lines_by(c, by, *options):
    return c.json("report", "true", "--of", "order.line", "--by", by, "--measure", "sum(order.line.amount), people",
                  *options)


def one_id(c, member):
    return c.json("get", f"member:{member}")["one_id"]


@promise("products")
class QueriesTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = start(nodes=1, shards=4)
        cls.addClassCleanup(cls.cluster.stop)

    def test_lines_by_a_column(self):
        c = self.cluster
        by_category = lines_by(c, "order.line.sku.category")
        self.assertCountEqual(by_category["rows"], [["奶粉", 400, 2], ["尿裤", 50, 1], [None, 30, 1]])
        self.assertEqual(by_category["keys_without_row"], 1)
        self.assertCountEqual(lines_by(c, "order.line.sku.brand")["rows"],
                              [["A", 250, 2], ["B", 200, 2], [None, 30, 1]])
        self.assertCountEqual([row[1:] for row in lines_by(c, "ranges(order.line.sku.price, 100)")["rows"]],
                              [[400, 2], [50, 1], [30, 1]])
        note = c.ctl("report", "true", "--of", "order.line", "--by", "order.line.sku.brand").stderr
        self.assertIn("1 key has no row", note)

    def test_a_key_without_a_row_differs_from_nothing(self):
        found = lines_by(self.cluster, "order.line.sku.brand", "--where", "sku.category != 奶粉")
        self.assertEqual(found["rows"], [["A", 50, 1]])
        self.assertNotIn("keys_without_row", found)

    def test_members_by_their_lines_and_their_store(self):
        c = self.cluster
        self.assertEqual(c.count("count(order.line where sku.brand = A, 90d) >= 1"), 2)
        self.assertEqual(c.count("count(order.line where sku.brand = A, 90d) >= 1 and store.region = 华东"), 1)
        self.assertEqual(c.count("top(order.line.sku.brand by amount, 365d) = B"), 1)
        self.assertCountEqual(c.json("report", "true", "--by", "store.region")["rows"], [["华东", 1], ["华北", 1]])
        self.assertCountEqual(c.json("report", "true", "--by", "order.line.sku.category(90d)")["rows"],
                              [["奶粉", 2], ["尿裤", 1]])
        self.assertIn("南京路 1 号", c.ctl("export", "store.region = 华东", "--fields", "store.address").stdout)


class ChangesTest(unittest.TestCase):
    def watch(self, cursor, *options):
        path = Path(self.cluster.folder, cursor)
        out = self.cluster.ctl("watch", "milk", "--once", "--json", "--cursor-file", str(path), *options, *PATIENT)
        return [line for line in map(json.loads, out.stdout.splitlines()) if "event" in line]

    def wait_categories(self, *rows):
        def has_them():
            out = self.cluster.ctl("report", "true", "--of", "order.line", "--by", "order.line.sku.category", "--json",
                                   "--measure", "sum(order.line.amount), people", check=False)
            return out.returncode == 0 and sorted(json.loads(out.stdout)["rows"], key=str) == sorted(rows, key=str)

        self.cluster.wait(has_them, f"the categories are {rows}")

    def test_a_watch_follows_the_table_on_all_replicas(self):
        c = self.cluster = start(nodes=3, shards=2, replicas=3)
        self.addCleanup(c.stop)
        c.ctl("segment", "define", "milk", MILK)
        self.assertEqual(len(self.watch("cursor", "--from", "start")), 2)

        swap = Path(c.folder, "swap.csv")
        swap.write_text("key,category\nN2,尿裤\nD1,奶粉\n", "utf-8")
        c.ctl("table", "import", "products", str(swap), "--guess", "--yes", *PATIENT)
        self.wait_categories(["奶粉", 250, 2], ["尿裤", 200, 2], [None, 30, 1])
        swap.write_text("key,category\nD1,尿裤\nN2,奶粉\n", "utf-8")
        c.ctl("table", "import", "products", str(swap), "--guess", "--yes", *PATIENT)
        self.wait_categories(["奶粉", 400, 2], ["尿裤", 50, 1], [None, 30, 1])
        self.assertEqual(self.watch("cursor"), [])

        before = Path(c.folder, "cursor").read_bytes()
        put(c, "products", "N2", "category=辅食")
        self.wait_categories(["奶粉", 200, 1], ["辅食", 200, 2], ["尿裤", 50, 1], [None, 30, 1])
        exits = self.watch("cursor")
        self.assertEqual([(t["one_id"], t["event"], t["cause"]) for t in exits],
                         [(one_id(c, "wang"), "exit", "table")])
        for node in (1, 2, 3):  # whichever replica leads has the same transition at the same position
            c.kill(f"node-{node}")
            c.wait(lambda: c.count(MILK) == 1, "the others lead")
            Path(c.folder, "again").write_bytes(before)
            self.assertEqual(self.watch("again"), exits)
            c.start_node(node)
            c.wait_serving()

    def test_a_row_with_only_a_name_hides_no_missing_product(self):
        c = start(nodes=1, shards=2)
        self.addCleanup(c.stop)

        def found():
            lacking = lines_by(c, "order.line.sku", "--where", "not exists(sku.key)")["rows"]
            warnings = [w["warning"] for w in c.json("check", "--quick", check=False)["warnings"]]
            return (sorted(row[0] for row in lacking), "table_lacks_rows" in warnings,
                    lines_by(c, "order.line.sku.brand").get("keys_without_row"))

        def write(key, *cells):
            c.ctl("table", "set", "products", key, *cells)

        write("X9", "name=湿巾")
        c.wait(lambda: c.count("count(order.line where sku = X9 and exists(sku.name), 90d) = 1") == 1, "X9 is named")
        self.assertEqual(found(), (["X9"], True, 1))
        for key in ("N1", "N2", "D1"):
            c.ctl("table", "delete", "products", key, "--yes")
            write(key, "name=商品")
        c.wait(lambda: found() == ([], False, 4), "a table of names lacks nothing, but its reports say why")
        write("N1", "category=奶粉")
        c.wait(lambda: found() == (["D1", "N2", "X9"], True, 3), "one product is described")

    def test_a_key_that_lacks_a_row_on_several_shards_counts_once(self):
        c = start(nodes=1, shards=4)
        self.addCleanup(c.stop)
        c.events([order(f"m{i}", f"gone{i % 3}", X9=1, **{f"Y{i % 5}": 1}) for i in range(60)])
        self.assertEqual(lines_by(c, "order.line.sku.brand")["keys_without_row"], 6)
        self.assertEqual(c.json("report", "true", "--by", "store.region")["keys_without_row"], 3)
        c.events([order("many", "s1", **{f"Z{i}": 1 for i in range(1100)})])
        self.assertEqual(lines_by(c, "order.line.sku.brand")["keys_without_row"], 1000)


if __name__ == "__main__":
    unittest.main()
