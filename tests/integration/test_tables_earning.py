"""Earning rules and kinds of coupon that test the rows of tables (docs/reference/tables.md)."""
import json
import unittest
from pathlib import Path

from browser import add_account, session_headers
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 1}
traits:
  - {name: points, type: counter}
  - {name: beans, type: counter}
  - {name: stamps, type: counter}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    history_days: 400
    earn:
      - {counter: points, of: line.amount, rate: 1, where: "sku.category = 奶粉", from: 2020-01-01}
      - {counter: beans, of: line.amount, rate: 1, where: "sku.category != 烟草", from: 2020-01-01}
  visit:
    fields: {shop: enum}
    metrics: [count]
    keep_days: 400
    earn:
      - {counter: stamps, gives: 1, where: "shop.area >= 100 and shop.opened < 2026-01-01", from: 2020-01-01}
tables:
  products:
    for: [order.line.sku]
    columns: {category: enum, brand: enum, note: text}
  shops:
    for: [order.shop, visit.shop]
    columns: {region: enum, area: number, opened: date}
"""
MAPPING = "event: order\ncolumns: {who: id member, no: field order_no, sku: line sku, paid: line amount}\n"
SLOTS = 1 << 14


def slot_of(one_id):
    return int(one_id, 16) >> 10 & SLOTS - 1


def order(member, number, shop="s1", coupons=(), **lines):
    return {"ids": {"member": member}, **({"coupons": coupons} if coupons else {}),
            "event": {"name": "order", "order_no": number, "shop": shop,
                      "lines": [{"sku": sku, "amount": amount} for sku, amount in lines.items()]}}


def put(c, table, **rows):
    answer = c.http("POST", f"/v1/tables/{table}/rows", {"rows": [{"key": key, **row} for key, row in rows.items()]})
    assert answer.status == 200, answer.json


def send(c, event):
    return c.http("POST", "/v1/events", {"message_id": json.dumps(event)[-100:], **event}).json


def balance(c, member, counter="points"):
    return c.json("get", f"member:{member}")["counters"].get(counter, 0)


def start(add_cleanup, **options):
    c = Cluster(gateways=1, schema=SCHEMA, sources={"all": (KEY, ALL_RIGHTS + ", redeem")},
                gateway_options="console: true", sections="accounts: ./accounts.yml", **options)
    add_cleanup(c.stop)
    add_account(c, "admin", "admin")
    c.start()
    put(c, "products", N1={"category": "奶粉", "brand": "A"}, N2={"category": "奶粉", "brand": "B"},
        D1={"category": "尿裤", "brand": "A"})
    put(c, "shops", s1={"region": "华东", "area": 100, "opened": "2025-12-31"},
        s2={"region": "华东", "area": 99.5, "opened": "2020-01-01"},
        s3={"region": "华北", "area": 300, "opened": "2026-01-01"})
    return c


class EarningTest(unittest.TestCase):
    """Each test has its own members, and changes only its own products."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = start(cls.addClassCleanup, nodes=1, shards=2)

    def await_balances(self, **expected):
        c = self.cluster
        c.wait(lambda: {who: [balance(c, who), balance(c, who, "beans")] for who in expected} == expected,
               f"the points and beans are {expected}")

    def test_a_missing_row_acts_as_a_missing_field_until_it_comes(self):
        c = self.cluster
        send(c, order("wang", "W1", N2=100, D1=50, X9=30, X8=7))
        send(c, order("qian", "Z1", X8=40))
        send(c, {"ids": {"member": "qian"}, "event": {"name": "order", "order_no": "Z1", "refund": "R",
                                                      "lines": [{"sku": "X8", "amount": 10}]}})
        self.await_balances(wang=[100, 187], qian=[0, 30])
        put(c, "products", X8={"name": "只有名称"}, X9={"category": "烟草"})
        self.await_balances(wang=[100, 157], qian=[0, 30])
        put(c, "products", X8={"category": "奶粉"})
        self.await_balances(wang=[107, 157], qian=[30, 30])

    def test_an_order_waits_through_a_merge_an_unlink_and_a_patch(self):
        c = self.cluster
        send(c, order("tan", "T1", V1=30))
        send(c, {**order("", "T2", V1=200), "ids": {"phone": "13900001234"}})
        send(c, {"ids": {"member": "tan", "phone": "13900001234"}})
        send(c, {"ids": {"member": "tan"}, "event": {"name": "order", "order_no": "T1", "shop": "s1"}})
        c.ctl("unlink", "member:tan", "phone:13900001234", "--yes", *PATIENT)
        put(c, "products", V1={"category": "奶粉"})
        self.await_balances(tan=[30, 30])
        c.wait(lambda: c.json("get", "phone:13900001234")["counters"]["points"] == 200, "the other side follows")

    def test_an_order_right_after_its_product_finds_the_row(self):
        for i in range(1, 6):
            put(self.cluster, "products", **{f"new{i}": {"category": "奶粉"}})
            send(self.cluster, order("zhao", f"Z{i}", **{f"new{i}": 10}))
            self.assertEqual(balance(self.cluster, "zhao"), 10 * i)

    def test_a_corrected_category_moves_points_only_with_a_corrected_import(self):
        c = self.cluster
        orders, mapping = Path(c.folder, "orders.csv"), Path(c.folder, "orders.yml")
        orders.write_text("who,no,sku,paid\nann,A1,N1,200\nann,A1,M2,100\nbo,B1,M2,100\nbo,B1,D1,50\n", "utf-8")
        mapping.write_text(MAPPING, "utf-8")
        put(c, "products", M2={"category": "奶粉"})
        c.ctl("import", str(orders), "--map", str(mapping), *PATIENT)
        put(c, "products", M2={"category": "辅食"})
        self.assertEqual([balance(c, "ann"), balance(c, "bo")], [300, 100])
        c.ctl("import", str(orders), "--map", str(mapping), "--correct", *PATIENT)
        self.assertEqual([balance(c, "ann"), balance(c, "bo")], [200, 0])

    def test_many_orders_of_an_import_follow_their_rows(self):
        c = self.cluster
        rows = [f"many{i},M{i},L1,200\nmany{i},M{i},L2,100\n" for i in range(400)]
        orders, mapping = Path(c.folder, "late.csv"), Path(c.folder, "late.yml")
        orders.write_text("who,no,sku,paid\n" + "".join(rows) + "many400,D1,L1,50\n", "utf-8")
        mapping.write_text(MAPPING, "utf-8")
        summary = c.json("import", str(orders), "--map", str(mapping), *PATIENT)
        c.events([order("large", f"G{i}", **{f"{'Y' * 50}{k}": 1 for k in range(50)}, L1=1) for i in range(120)])
        send(c, {**order("many400", "D1", L1=20), "message_id": "later"})
        put(c, "products", L1={"category": "奶粉"}, L2={"category": "烟草"})
        c.wait(lambda: c.count("points = 200 and beans = 200 and count(order.line where sku = L2, 30d) = 1") == 400,
               "the orders are judged again")
        self.await_balances(many400=[20, 20], large=[120, 120 * 51])
        c.ctl("import", "undo", str(summary["import"]["id"]), "--yes", *PATIENT)
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

    def test_a_plain_event_earns_by_a_number_and_a_date(self):
        for shop in ("s1", "s2", "s3", "s9"):
            send(self.cluster, {"ids": {"member": shop}, "message_id": shop, "event": {"name": "visit", "shop": shop}})
        self.assertEqual([balance(self.cluster, shop, "stamps") for shop in ("s1", "s2", "s3", "s9")], [1, 0, 0, 0])

    def coupon(self, member, kind, **keys):
        c = self.cluster
        c.ctl("coupon", "define", kind, "-", data=json.dumps({"title": "减20", "off": 20, "valid": {"days": 7}, **keys}))
        c.events([{"ids": {"member": member}, "coupon": kind}])
        profile = c.http("POST", "/v1/profiles", {"key": f"member:{member}", "fields": "coupons"}).json
        return profile["coupons"][0]["number"]

    def test_a_coupon_for_a_brand_in_a_region(self):
        c = self.cluster
        number = self.coupon("sun", "east_a", min_spend=100, products={"sku.brand": ["A"]}, shops={"region": ["华东"]})
        self.assertEqual(c.json("coupon", "show", "east_a")["definition"]["shop_columns"], {"region": ["华东"]})
        for shop, lines in (("s3", {"N1": 200}), ("s9", {"N1": 200}), ("s1", {"N2": 200}), ("s1", {"N1": 99, "N2": 9})):
            self.assertEqual(send(c, order("sun", "S1", shop, [number], **lines))["refused"], 1, (shop, lines))
        self.assertEqual(send(c, order("sun", "S1", "s2", [number], N1=60, D1=40))["accepted"], 1)

    def test_a_use_without_an_order_tests_the_shops_row(self):
        number = self.coupon("qian", "east", shops={"region": ["华东"]})
        uses = [self.cluster.http("POST", f"/v1/coupons/{number}/use", {"request_id": shop, "shop": shop}).status < 300
                for shop in ("s3", "s1")]
        self.assertEqual(uses, [False, True])

    def test_a_schema_must_keep_the_columns_of_a_kind(self):
        c = self.cluster
        self.coupon("zhou", "brand_b", products={"sku.brand": ["B"]})
        other = Path(c.folder, "other.yml")
        other.write_text(Path(c.file).read_text("utf-8").replace("brand: enum, ", ""), "utf-8")
        refusal = c.ctl("schema", "apply", "-c", str(other), "--convert", "--yes", check=False)
        self.assertIn("tests a column that would be lost", refusal.stdout + refusal.stderr)

    def test_a_kind_must_name_an_enum_column_of_a_bound_field(self):
        for keys in ({"products": {"sku.note": ["a"]}}, {"products": {"amount.brand": ["a"]}},
                     {"shops": {"area": ["1"]}}):
            kind = json.dumps({"title": "t", "off": 1, "valid": {"days": 7}, **keys})
            self.assertIn("expected an enum column",
                          self.cluster.ctl("coupon", "define", "bad", "-", data=kind, check=False).stderr)

    def test_the_sample_of_a_rule_brings_its_rows(self):
        sample = {"event": "order", "lines": [{"sku": "a", "amount": 5}, {"sku": "b", "amount": 7}],
                  "rows": {"products": {"a": {"category": "奶粉"}, "b": {"category": "烟草"}}}}
        answer = self.cluster.http("POST", "/v1/schema/preview", {"set": {}, "sample": sample}, None,
                                   session_headers(self.cluster, "admin")).json
        self.assertEqual({row["counter"]: row["points"] for row in answer["sample"]}, {"points": 5, "beans": 5})


class OutageTest(unittest.TestCase):
    def test_known_members_earn_while_shard_0_is_down(self):
        c = start(self.addCleanup, nodes=2, shards=2)
        members = [f"m{i}" for i in range(12)]
        c.events([order(m, f"{m}-1", N1=1) for m in members])
        spared = next(m for m in members if slot_of(c.json("get", f"member:{m}")["one_id"]) >= SLOTS // 2)
        c.kill(f"node-{c.stats()['shards'][0]['node']}")
        c.events([order(spared, "during", N1=20, X9=5)])
        self.assertEqual(balance(c, spared), 21)


if __name__ == "__main__":
    unittest.main()
