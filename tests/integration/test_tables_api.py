"""Look-up tables through HTTP, oneidctl and the Python package, and the names of values in answers."""
import csv
import io
import os
import subprocess
import unittest
from urllib.parse import quote

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, WAIT_S, Cluster
from outsider import PYTHON, python_environment

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: store, type: enum}
  - {name: city, type: enum}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
tables:
  products: {for: [order.line.sku], columns: {category: enum, price: number}}
  shops: {for: [order.shop, store], columns: {region: enum}}
  notes: {columns: {kind: enum, price: number, since: date, about: text, items: list}}
  many: {columns: {n: number}}
"""
SOURCES = {"all": (KEY, ALL_RIGHTS), "reader": ("reader", "read"),
           "web": ("web", "write", None, "public: true, write: [city]"),
           "store": ("store", "read", None, "fields: [store]"),
           "east": ("east", "read, write", None, "scope: 'store = s1'"),
           "prices": ("prices", "read, write", None,
                      "fields: ['table:notes.price'], write: ['table:notes.price', 'table:notes.since']")}
COUNTS = ("added", "changed", "unchanged", "removed", "older")
NOTES = "/v1/tables/notes/rows"
BY_SKU = ("report", "true", "--of", "order.line", "--by", "order.line.sku", "--measure", "sum(order.line.amount)",
          "--sort", "2")
SCRIPT = """
import datetime, decimal, sys, oneid
with oneid.Client(sys.argv[1], deadline_ms=60000) as c:
    def code(call, *args):
        try:
            call(*args)
        except oneid.Error as e:
            return e.code
    row = {"key": "py1", "name": "奶粉", "price": decimal.Decimal("1.25"), "since": datetime.date(2027, 1, 31),
           "items": [("D1", 0.8), "N2"], "updated": 5000}
    assert c.table_put("notes", [row, {"key": "py2", "price": 3, "items": ["a"]}])["added"] == 2
    rows = c.table_read("notes", ["py1", "none", "py2"])
    version = rows["py1"].pop("version")
    assert rows.keys() == {"py1", "py2"} and rows["py1"] == {**row, "since": "2027-01-31"}, rows
    assert (rows["py2"]["price"], rows["py2"]["items"]) == (3, ["a"]), rows
    assert c.table_put("notes", [{"key": "py1", "price": 9, "updated": 4000}])["older"] == 1
    assert code(c.table_put, "notes", [{"key": "py1", "price": 9, "if_version": 0}]) == "CONFLICT"
    assert c.table_put("notes", [{"key": "py1", "price": None, "if_version": version}])["changed"] == 1
    assert ["price" in r for r in c.table_list("notes", "PY1")] == [False]
    assert c.table_delete("notes", ["py1", "py2", "none"])["removed"] == 2
    assert (c.table_read("notes", "py1"), c.table_read("notes", [])) == ({}, {})
    assert code(c.table_read, "nothing", "a") == "NOT_FOUND"
    assert code(c.table_put, "notes", [{"key": "a", "colour": "red"}]) == "INVALID"
    assert code(c.table_put, "notes", [{"key": str(i), "about": "x" * 8000} for i in range(40)]) == "INVALID"
    assert code(c.table_put, "notes", [{"key": "a", "price": float("inf")}]) == "USAGE"
    keys = [r["key"] for r in c.table_list("many")]
    assert len(set(keys)) == len(keys) == len(c.table_read("many", keys)) == 2500
"""


def counts(answer):
    return {name: answer[name] for name in COUNTS if answer[name]}


def order(member, number, shop, **lines):
    return {"ids": {"member": member}, "traits": {"store": shop, "city": "sh"},
            "event": {"name": "order", "order_no": number, "shop": shop, "amount": sum(lines.values()),
                      "lines": [{"sku": sku, "amount": amount} for sku, amount in lines.items()]}}


class TablesTest(unittest.TestCase):
    """Each test has its own keys in the table notes."""
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        c = cls.cluster = Cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, sources=SOURCES, secure=False,
                                  gateway_options="console: true", sections="accounts: ./accounts.yml")
        cls.addClassCleanup(c.stop)
        add_account(c, "boss", "admin")
        c.start()
        api = cls.api = Described(c.gateway_ports[0], KEY)
        c.events([order("li", "A1", "s1", N1=200, N2=100), order("wang", "A2", "s3", N2=110, D1=50, X9=30)])
        api.post("/v1/tables/products/rows", {"rows": [
            {"key": "N1", "name": "一段奶粉"}, {"key": "N2", "name": "=二段奶粉"}, {"key": "D1", "category": "尿裤"}]})
        api.post("/v1/tables/shops/rows", {"rows": [
            {"key": "s1", "name": "徐汇店", "region": "华东"}, {"key": "s3", "name": "朝阳店"}]})
        api.post("/v1/tables/many/rows", {"rows": [{"key": f"k{i}", "n": i} for i in range(2500)]})
        labels = {"labels": {"store.s3": {"zh": "北京旗舰店"}, "city.sh": {"zh": "上海"}}}
        assert c.http("PUT", "/v1/labels", labels, None, session_headers(c, "boss")).status == 200

    def put(self, *rows, **options):
        return self.api.post(NOTES, {"rows": list(rows)}, **options)

    def read(self, *keys, table="notes", **options):
        rows = self.api.post(f"/v1/tables/{table}/read", {"keys": list(keys)}, **options)["rows"]
        return [{k: v for k, v in row.items() if k != "version"} for row in rows]

    def refusal(self, url, body, status=400, **options):
        return self.api.post(url, body, status=status, **options)["error"]["message"]

    def test_every_route_is_as_described(self):
        tables = {t["name"]: t for t in self.api.get("/v1/tables")["tables"]}
        self.assertEqual((tables["shops"]["rows"], tables["shops"]["columns"]),
                         (2, [{"name": "name", "type": "text"}, {"name": "region", "type": "enum"}]))
        self.assertEqual(self.read("s1", table="shops"), [{"key": "s1", "name": "徐汇店", "region": "华东"}])
        found = self.api.get(f"/v1/tables/products/rows?q={quote('奶粉')}")
        self.assertEqual(({row["key"] for row in found["rows"]}, found["total"]), ({"N1", "N2"}, 3))
        self.assertIn("s1,徐汇店,华东\r\n", self.api.get("/v1/tables/shops/export?encoding=gbk").decode("gbk"))
        self.api.post("/v1/names", {"field": "store", "keys": ["s1"]})
        mine = {route for route in self.api.operations_of("tables") if "/imports" not in route[1]}
        self.assertEqual(mine - self.api.succeeded, set())

    def test_a_write_changes_only_what_it_names(self):
        row = {"key": "w", "name": "奶粉", "kind": "a", "price": 12.5, "since": "2027-01-31",
               "items": [["D1", 0.8], "N2"]}
        self.assertEqual(counts(self.put(row)), {"added": 1})
        self.assertEqual((self.read("w", "none"), counts(self.put(row))), ([row], {"unchanged": 1}))
        change = {"key": "w", "kind": None, "items": [], "price": "-3"}
        for url, more in ((NOTES, {"dry_run": True}), (NOTES + "?dry_run=true", {})):
            trial = self.api.post(url, {"rows": [change], **more})
            self.assertEqual((counts(trial), trial["dry_run"], self.read("w")), ({"changed": 1}, True, [row]))
        self.assertCountEqual(self.put(change)["changed_columns"], ["kind", "price", "items"])
        self.assertEqual(self.read("w"), [{"key": "w", "name": "奶粉", "price": -3, "since": "2027-01-31"}])
        self.assertEqual((counts(self.put({"key": "w", "delete": True})), self.read("w")), ({"removed": 1}, []))

    def test_an_older_write_and_a_second_editor_lose(self):
        self.put({"key": "e", "price": 1, "updated": "2020-01-02T08:00:00+08:00", "if_version": 0})
        self.assertEqual(counts(self.put({"key": "e", "price": 2, "updated": "2020-01-01"})), {"older": 1})
        [row] = self.api.post("/v1/tables/notes/read", {"keys": ["e"]})["rows"]
        self.assertEqual((row["price"], row["updated"]), (1, "2020-01-02T00:00:00.000Z"))
        self.put({"key": "e", "price": 3, "if_version": row["version"]})
        self.put({"key": "e2"}, {"key": "e", "price": 4, "if_version": row["version"]}, status=409)
        self.assertEqual([r["price"] for r in self.read("e", "e2")], [3])

    def test_a_bad_request_changes_nothing_and_says_where(self):
        for bad, text in (({"colour": "red"}, "row 2: .*no column 'colour'"), ({"price": "dear"}, "row 2: .*'price'"),
                          ({"since": 5}, "row 2: .*'since'"), ({"kind": ["a"]}, "row 2: .*'kind'"),
                          ({"items": "a"}, "row 2: .*'items'"), ({"kind": True}, "row 2: 'kind'"),
                          ({"key": "k" * 257}, "row 2: .*256")):
            self.assertRegex(self.refusal(NOTES, {"rows": [{"key": "b"}, {"key": "b2", **bad}]}), text)
        self.assertIn("only dry_run", self.refusal(NOTES, {"rows": [{"key": "b"}], "replace": True}))
        for rows in ([{"key": "b", "about": "x" * 8000}] * 40, [{"key": "b"}] * 10001):
            self.assertIn("256 KiB", self.refusal(NOTES, {"rows": rows}, 413))
        self.assertIn("unknown table", self.refusal("/v1/tables/nothing/rows", {"rows": [{"key": "b"}]}, 404))
        self.assertEqual(self.read("b", "b2"), [])
        for body in ({}, {"keys": []}, {"keys": "b"}, {"keys": [None]}, {"keys": ["b"] * 1001}):
            self.assertIn("keys: expected", self.refusal("/v1/tables/notes/read", body))
        for query in ("limit=1001", "cursor=zz", "cursor=abc", "columns=colour", "search=b"):
            self.api.get(f"{NOTES}?{query}", status=400)
        self.api.get("/v1/tables/nothing/export", status=404)

    def test_pages_and_exports_have_each_row_once(self):
        c, keys, cursor, all_keys = self.cluster, [], "", sorted(f"k{i}" for i in range(2500))
        while cursor or not keys:
            page = self.api.get(f"/v1/tables/many/rows?limit=900&cursor={cursor}")
            keys, cursor = keys + [row["key"] for row in page["rows"]], page["cursor"]
        self.assertEqual(sorted(keys), all_keys)
        file = os.path.join(c.folder, "many.csv")
        c.ctl("table", "export", "many", "--out", file)
        download = self.api.get("/v1/tables/many/export")
        with open(file, "rb") as written:
            self.assertEqual(written.read(), download)
        head, *rows = csv.reader(io.StringIO(download.decode()))
        self.assertEqual((head, sorted(row[0] for row in rows)), (["key", "name", "n"], all_keys))
        self.assertEqual(len(c.ctl("table", "export", "many", "--json").stdout.splitlines()), 2500)
        self.assertEqual(len(c.json("table", "search", "many", "k", "--limit", "1200")["rows"]), 1200)

    def test_callers_get_only_their_rights(self):
        self.put({"key": "r", "name": "secret", "price": 1})
        for key in ("reader", "web", "east"):
            self.put({"key": "r", "price": 2}, key=key, status=403)
        self.put({"key": "r", "kind": "a"}, key="prices", status=403)
        self.put({"key": "r", "delete": True}, key="prices", status=403)
        self.put({"key": "r", "price": 3}, key="prices")
        self.assertEqual(self.read("r", key="prices"), [{"key": "r", "price": 3}])
        self.assertEqual(self.api.get(NOTES + "?q=secret", key="prices")["rows"], [])
        self.assertRegex(self.api.get("/v1/tables/notes/export", key="prices").decode(), r"(?s)^key,price\r\n.*r,3\r\n")
        self.assertEqual([t["name"] for t in self.api.get("/v1/tables", key="prices")["tables"]], ["notes"])
        self.assertEqual(len(self.read("s1", "s3", table="shops", key="east")), 2)
        for key in ("web", "store"):
            self.api.post("/v1/tables/shops/read", {"keys": ["s1"]}, key=key, status=403)

    def test_oneidctl_sets_gets_and_deletes(self):
        c = self.cluster

        def table(*args, **options):
            return c.ctl("table", *args, **options).stdout

        self.assertEqual(table("set", "notes", "c", "name=a=b", 'items=[["D1",0.8]]', "about=[x]", "price=2"),
                         "added\n")
        self.assertEqual(table("set", "notes", "c", "price=", "--preview"), "would be changed\n")
        self.assertEqual(table("get", "notes", "c").split(),
                         ["key", "name", "about", "items", "kind", "price", "since",
                          "c", "a=b", "[x]", '[["D1",0.8]]', "2"])
        self.assertEqual(counts(c.json("table", "set", "notes", "c", "price=", "items=")), {"changed": 1})
        self.assertEqual(self.read("c"), [{"key": "c", "name": "a=b", "about": "[x]"}])
        for args, status, text in ((("set", "notes", "c", "price"), 2, "COLUMN=VALUE"),
                                   (("set", "notes", "c", "items=[1.5]"), 2, "expected a list"),
                                   (("set", "notes", "c", "price=x"), 1, "'price'"),
                                   (("get", "notes", "c", "none"), 1, "'none' has no row"),
                                   (("export", "nothing"), 1, "no table 'nothing'")):
            out = c.ctl("table", *args, check=False)
            self.assertEqual((out.returncode, text in out.stderr), (status, True), out.stderr)
        self.assertEqual(table("delete", "notes", "c", "none"), "removed: 1 of 2\n")
        self.assertRegex(table("list"), r"shops +2 +\d+  name, region\n")

    def test_the_python_package(self):
        out = subprocess.run([PYTHON, "-c", SCRIPT, self.cluster.router_ends[0]], env=python_environment(),
                             capture_output=True, text=True, timeout=WAIT_S * 4)
        self.assertEqual(out.returncode, 0, out.stderr)

    def test_a_value_is_shown_by_its_label_else_its_name_else_its_key(self):
        c = self.cluster
        self.assertEqual(c.ctl(*BY_SKU, "--names", "--format", "csv").stdout.splitlines()[1:],
                         ["N2,'=二段奶粉,210", "N1,一段奶粉,200", "D1,,50", "X9,,30"])
        plain, named = c.json(*BY_SKU), c.json(*BY_SKU, "--names")
        self.assertEqual(named, {**plain, "names": {"order.line.sku": {"N1": "一段奶粉", "N2": "=二段奶粉"}}})
        self.assertNotIn("names", plain)
        self.assertEqual(sorted(c.ctl("breakdown", "true", "--by", "store,city", "--names").stdout.split()),
                         sorted(["1", "徐汇店", "|", "上海", "1", "北京旗舰店", "|", "上海"]))
        self.assertRegex(c.ctl("list", "true", "--sort", "sum(order.amount)", "--fields", "store", "--names").stdout,
                         r"徐汇店\n.*北京旗舰店\n")
        c.ctl("trait", "define", "favourite", "top(order.line.sku by amount, 365d)")
        names = {"store": {"s1": "徐汇店", "s3": "北京旗舰店"}, "favourite": {"N1": "一段奶粉", "N2": "=二段奶粉"}}
        for path, body in (("report", {"by": list(names)}), ("breakdown", {"by": list(names)}),
                           ("top", {"sort": "count(order)", "fields": [*names, "channels", "last(order)"]})):
            answer = self.api.post(f"/v1/segments/{path}", {"expr": "true", "names": True, **body})
            self.assertEqual(answer["names"], names)
        body = {"expr": "true", "by": ["order.shop(30d)"], "format": "csv"}
        self.assertIn("s3,朝阳店,1", self.api.post("/v1/segments/report", {**body, "names": True}).decode())
        self.assertIn("s3,1", self.api.post("/v1/segments/report", body).decode())

    def test_the_sold_keys_without_a_row_and_the_name_of_a_members_shop(self):
        body = {"expr": "true", "of": "order.line", "where": "not exists(sku.key)", "by": ["order.line.sku"]}
        self.cluster.wait(lambda: sorted(self.api.post("/v1/segments/report", body)["rows"]) ==
                          [["N1", 1], ["N2", 2], ["X9", 1]], "X9 lacks a row, and two have only a name")
        url = "/v1/profiles/member:li?fields=store.name"
        self.cluster.wait(lambda: self.api.get(url)["measures"] == {"store.name": "徐汇店"}, "the shop has its name")

    def test_names_follow_the_field(self):
        def names(status=200, **body):
            return self.api.post("/v1/names", body, key="store", status=status).get("rows")

        self.assertEqual(names(field="store", keys=["s1", "s9"]), [{"key": "s1", "name": "徐汇店"}])
        self.assertEqual(names(field="store", q="朝阳"), [{"key": "s3", "name": "朝阳店"}])
        self.assertEqual(names(field="city", keys=["s1"]), [])
        for field in ("order.line.sku", "order.shop", "top(order.line.sku, 30d)"):
            names(403, field=field, keys=["N1"])
        names(400, field="stoer", keys=["s1"])
        report = self.api.post("/v1/segments/report", {"expr": "true", "by": ["store"], "names": True}, key="store")
        self.assertEqual(report["names"]["store"]["s1"], "徐汇店")
        self.api.post("/v1/names", {"field": "store", "keys": ["s1"]}, key="web", status=403)
