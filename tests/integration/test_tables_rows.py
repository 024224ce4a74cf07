"""The rows of look-up tables: routers, permissions, schema changes, warnings, splits and restores."""
import json
import unittest
from pathlib import Path

from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from test_programme_coupons import edit_file
from test_restore import ArchiveCase

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: store, type: enum}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    lines: {sku: enum, amount: number}
    metrics: [count]
    keep_days: 400
tables:
  products: {for: [order.line.sku], columns: {brand: enum, cost: number}}
  shops: {for: [store], columns: {region: enum, opened: date}}
  related: {columns: {items: list}}
"""
SOURCES = {"all": (KEY, ALL_RIGHTS), "shop": ("shop", "read, write, schema", None, "mask: ['table:products.cost']"),
           "scoped": ("scoped", "read, write", None, "scope: 'store = s1'")}


def put(c, table, *rows, key=KEY, **more):
    return c.http("POST", f"/v1/tables/{table}/rows", {"rows": rows, **more}, key)


def read(c, table, *keys, key=KEY):
    rows = c.http("POST", f"/v1/tables/{table}/read", {"keys": keys}, key).json["rows"]
    return [{k: v for k, v in row.items() if k != "version"} for row in rows]


class RowsTest(unittest.TestCase):
    """Each test has its own keys."""
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, routers=2, gateways=1, schema=SCHEMA, sources=SOURCES)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start()

    def test_a_batch_is_taken_whole_or_not_at_all(self):
        c = self.cluster
        refused = put(c, "shops", {"key": "a1", "region": "华东"}, {"key": "a2", "opened": "soon"})
        self.assertEqual((refused.status, refused.json["error"]["message"]),
                         (400, "row 2: column 'opened': expected a date such as 2027-01-31"))
        self.assertEqual(read(c, "shops", "a1"), [])
        self.assertEqual(put(c, "shops", {"key": " a1 ", "region": "华东 ", "opened": "2020-02-29"}).json["added"], 1)
        self.assertEqual(read(c, "shops", "a1"), [{"key": "a1", "region": "华东", "opened": "2020-02-29"}])
        self.assertEqual(put(c, "shops", {"key": "a1", "region": "华北", "if_version": 0}).status, 409)
        self.assertEqual(put(c, "nothing", {"key": "a1"}).status, 404)

    def test_permissions_hide_columns_and_scopes_only_read(self):
        c = self.cluster
        put(c, "products", {"key": "p1", "brand": "A", "cost": 3.5})
        self.assertEqual(read(c, "products", "p1", key="shop"), [{"key": "p1", "brand": "A"}])
        self.assertEqual(read(c, "products", "p1", key="scoped"), [{"key": "p1", "brand": "A", "cost": 3.5}])
        self.assertEqual([put(c, "products", row, key=key).status for key, row in (
            ("shop", {"key": "p1", "brand": "B"}), ("shop", {"key": "p1", "cost": 1}),
            ("shop", {"key": "p1", "delete": True}), ("scoped", {"key": "p1", "brand": "C"}))], [200, 403, 403, 403])
        schema = c.http("GET", "/v1/schema", key="shop").json
        self.assertEqual(schema["tables"][0], {"name": "products", "for": ["order.line.sku"], "copied": True,
                                               "columns": [{"name": "brand", "type": "enum"}]})
        self.assertEqual(schema["traits"][0]["table"], "shops")

    def test_writes_are_audited_and_trials_are_not(self):
        c = self.cluster
        put(c, "related", {"key": "r1", "items": ["r2"]}, dry_run=True)
        put(c, "related", {"key": "r1", "items": [["r2", 0.5]]})

        def lines():
            return [json.loads(line) for f in Path(c.file).parent.rglob("*audit*") if f.is_file()
                    for line in f.read_text(encoding="utf-8").splitlines() if '"related"' in line]

        c.wait(lines, "the write is in the audit log")
        self.assertEqual([(line["action"], line["table"]) for line in lines()], [("table_write", "related")])

    def test_a_dropped_column_is_empty_when_it_returns(self):
        c = self.cluster
        edit_file(c, "region: enum", "region: enum, size: number")
        c.ctl("schema", "apply", "--yes", router=1)
        c.ctl("table", "set", "shops", "d1", "size=80", "region=华南", router=2)
        edit_file(c, "size: number", "size: text")
        self.assertIn("keeps its type", c.ctl("schema", "apply", "--yes", check=False).stderr)
        edit_file(c, ", size: text", "")
        self.assertNotEqual(c.ctl("schema", "apply", "--yes", check=False).returncode, 0)
        c.ctl("schema", "apply", "--yes", "--convert")
        edit_file(c, "region: enum", "region: enum, size: number")
        c.wait(lambda: c.ctl("schema", "apply", "--yes", check=False).returncode == 0, "the rows are adapted")
        self.assertEqual(read(c, "shops", "d1"), [{"key": "d1", "region": "华南"}])


class WarningsTest(unittest.TestCase):
    def test_check_warns_of_a_near_limit_and_of_lines_without_a_row(self):
        schema = SCHEMA + "  lockers: {columns: {lat: number, lon: number}, place: [lat, lon]}\n"
        c = Cluster(nodes=1, shards=2, gateways=1, schema=schema, sources={"all": SOURCES["all"]})
        self.addCleanup(c.stop)
        c.start()

        def warnings(check):
            return {w["warning"]: w["text"].split(": ")[1] for w in check["warnings"] if "table" in w["warning"]}

        lines = [{"sku": "N1", "amount": 1}] * 98 + [{"sku": "X9", "amount": 1}] * 2
        c.events([{"ids": {"member": "li"},
                   "event": {"name": "order", "order_no": "1", "amount": 100, "lines": lines}}])
        put(c, "products", {"key": "N1"})
        for start in range(0, 80000, 10000):
            self.assertEqual(put(c, "lockers", *({"key": str(start + i)} for i in range(10000))).status, 200)
        both = {"table_nearly_full": "lockers places (80 %)", "table_lacks_rows": "order.line.sku (2 / 100)"}
        c.wait(lambda: warnings(c.json("check", "--quick", check=False)) == both, "oneidctl warns")
        c.wait(lambda: warnings(c.http("GET", "/v1/check").json) == both, "the gateway warns")
        put(c, "products", {"key": "X9"})
        put(c, "lockers", {"key": "0", "delete": True})
        c.wait(lambda: not warnings(c.json("check", "--quick", check=False)), "the warnings end")


class OperationsTest(ArchiveCase):
    def test_a_split_and_a_restore_keep_the_rows(self):
        c = self.new_cluster(nodes=1, shards=1, gateways=1, schema=SCHEMA, sources={"all": SOURCES["all"]}).start()
        put(c, "products", {"key": "N1", "brand": "A"}, {"key": "N2", "brand": "B"})
        put(c, "related", {"key": "N1", "items": [["N2", 0.5]]})
        c.ctl("rebalance", "--shards", "2", "--yes", "--wait", "--force", *PATIENT)
        put(c, "products", {"key": "N2", "delete": True})
        self.backup(c, "run")
        put(c, "products", {"key": "N3"})
        c.terminate("gateway-1", "router-1", "node-1")
        edit_file(c, "shards: 1", "shards: 3")
        self.restore(c, "--shards", "3")
        c.start()
        self.assertEqual(read(c, "products", "N1", "N2", "N3"), [{"key": "N1", "brand": "A"}])
        self.assertEqual(read(c, "related", "N1"), [{"key": "N1", "items": [["N2", 0.5]]}])
        self.assertEqual(put(c, "products", {"key": "N4"}).json["added"], 1)
        self.assertEqual([row["key"] for row in c.http("GET", "/v1/tables/products/rows").json["rows"]], ["N1", "N4"])
        self.assert_clean(c)


if __name__ == "__main__":
    unittest.main()
