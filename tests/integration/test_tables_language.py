"""Look-up tables in scopes, permissions, messages and nearest(), and patterns (docs/reference/tables.md)."""
import json
import pathlib
import random
import unittest

from automating import AutomatedCluster
from browser import add_account, confirmed, session_headers
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from test_automation_messages import PropertiesHandler
from test_push import SECRET, Receiver

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: name, type: string}
  - {name: email, type: string}
  - {name: store, type: enum}
  - {name: guide, type: enum}
  - {name: lat, type: number}
  - {name: lon, type: number}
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
    columns: {category: enum, brand: enum, price: number, since: date}
  shops:
    for: [order.shop, store]
    columns: {region: enum, status: enum, address: text, lat: number, lon: number}
    place: [lat, lon]
"""
EAST = "scope: 'store.region = 华东'"
SOURCES = {
    "all": (KEY, ALL_RIGHTS),
    "east": ("east", "read, write", None, EAST),
    "g1": ("g1", "read, enrol, adjust", None, EAST + ", assign: {guide: g1, store: s1}, daily: {claim: 9}"),
    "g3": ("g3", "read, enrol", None, EAST + ", assign: {guide: g3, store: s4}"),
    "masked": ("masked", "read", None, "mask: [name, 'table:products.price', 'table:shops.lat']"),
    "own": ("own", "read", None, "fields: [store, order]"),
    "nameless": ("nameless", "read", None, "mask: ['table:shops.name']"),
    "rows": ("rows", "read", None, "fields: [name, 'table:shops']"),
}
PRODUCTS = {"N1": {"category": "奶粉", "brand": "A", "price": 200, "since": "2026-01-01"},
            "N2": {"category": "奶粉", "brand": "B", "price": 100, "since": "2026-02-01"},
            "D1": {"category": "尿裤", "brand": "A", "price": 50}}
SHOPS = {"s1": {"name": "南京路店", "region": "华东", "status": "open", "address": "南京路 1 号", "lat": 31.23, "lon": 121.47},
         "s2": {"region": "华东", "status": "open", "address": "延安路 2 号", "lat": 30.27, "lon": 120.15},
         "s3": {"name": "王府井店", "region": "华北", "address": "王府井 3 号"},
         "s4": {"region": "华南"}}
NEAR = "nearest(shops where status = open, lat, lon)"


def order(member, traits, **lines):
    return {"ids": {"member": member}, "traits": traits,
            "event": {"name": "order", "order_no": f"{member}-1", "shop": traits["store"],
                      "amount": sum(lines.values()),
                      "lines": [{"sku": sku, "amount": amount} for sku, amount in lines.items()]}}


class ShopsCluster(AutomatedCluster):
    """Li of s1 buys N1 and N2. Wang of s3 buys N2, D1 and X9, which has no row."""

    def __init__(self):
        self.receiver = Receiver()
        self.receiver.RequestHandlerClass = PropertiesHandler
        hooks = [{"name": "own", "url": self.receiver.url, "secret_file": "secret", "ids": ["member"]}]
        Cluster.__init__(self, nodes=1, shards=2, gateways=1, schema=SCHEMA, sources=SOURCES, secure=True,
                         gateway_options="console: true",
                         sections=f"accounts: ./accounts.yml\nwebhooks: {json.dumps(hooks)}")
        pathlib.Path(self.folder, "secret").write_text(SECRET)
        add_account(self, "boss", "admin")

    def fill(self):
        self.start()
        self.events([order("li", {"name": "甲李", "email": "Li@QQ.com", "store": "s1", "lat": 31.3, "lon": 120.62},
                           N1=200, N2=100),
                     order("wang", {"name": "王甲", "email": "wang@163.com", "store": "s3"}, N2=100, D1=50, X9=30)])
        self.put("products", **PRODUCTS)
        self.put("shops", **SHOPS)
        self.wait(lambda: self.count("exists(store.region)") == 2, "queries see the rows")

    def post(self, path, body, key=KEY, status=200):
        answer = self.http("POST", path, body, key)
        assert answer.status == status, (body, answer.status, answer.body)
        return answer.json

    def put(self, table, **rows):
        self.post(f"/v1/tables/{table}/rows", {"rows": [{"key": key, **row} for key, row in rows.items()]})

    def count_as(self, key, expr, status=200):
        return self.post("/v1/segments/count", {"expr": expr}, key, status).get("count")

    def exported(self, expr, *fields):
        lines = self.ctl("export", expr, "--fields", ", ".join(fields)).stdout.splitlines()
        return {row["one_id"]: [row[f] for f in fields] for row in map(json.loads, lines)}

    def person(self, member, *fields):
        """The values of one person, which must be those of an export too."""
        answer = self.post("/v1/profiles", {"key": f"member:{member}", "fields": ["one_id", *fields]})
        values = [answer["measures"][f] for f in fields]
        assert values == self.exported("true", *fields)[answer["one_id"]], (values, self.exported("true", *fields))
        return values


class ReadingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = ShopsCluster()
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.fill()

    def test_one_person_has_the_values_of_the_index(self):
        table = {
            "store.region": ("华东", "华北"),
            "store.address": ("南京路 1 号", "王府井 3 号"),
            "store.lat + 1": (32.23, None),
            "last(order.shop.name, 30d)": ("南京路店", "王府井店"),
            "top(order.line.sku.brand by amount, 365d)": ("A", "B"),
            "top(order.line.sku.category by amount, 365d)": ("奶粉", "奶粉"),
            "distinct(order.line.sku.category, 30d)": (1, 2),
            "sum(order.line.amount where sku.category != 奶粉, 30d)": (0, 50),
            "count(order.line where sku.price >= 100 and sku.since < 2026-02-01, 30d)": (1, 0),
            "count(order.line where not exists(sku.key), 30d)": (0, 1),
            "count(order.line where not exists(sku.since), 30d)": (0, 2),
            "min(order.line.sku.price, 30d)": (100, 50),
            "median(order.line.sku.price, 30d)": (100, 50),
            "max(order.line.sku.since, 30d)": ("2026-02-01", "2026-02-01"),
            '(case store.region = 华东: "东", else store.name)': ("东", "王府井店"),
        }
        for i, member in enumerate(("li", "wang")):
            self.assertEqual(dict(zip(table, self.cluster.person(member, *table))),
                             {field: values[i] for field, values in table.items()})

    def test_a_part_of_a_text(self):
        c = self.cluster
        table = {'name like "甲*"': (True, False), 'name like "*甲"': (False, True), 'name like "*甲*"': (True, True),
                 'name not like "甲*"': (False, True), 'email like "*@qq.com"': (True, False),
                 'guide like "*"': (False, False), 'guide not like "a*"': (False, False),
                 'store like "s*3"': (False, True), 'store.region like "*东"': (True, False),
                 'coalesce(guide, name) like "王*"': (False, True), 'name = "甲*"': (False, False),
                 'count(order.line where sku like "N*", 30d) = 2': (True, False),
                 'count(order.line where sku.category not like "奶*", 30d) = 1': (False, True)}
        self.assertEqual({expr: c.count(expr) for expr in table}, {expr: sum(fits) for expr, fits in table.items()})
        for i, member in enumerate(("li", "wang")):
            self.assertEqual(c.person(member, *table), [fits[i] for fits in table.values()])
        self.assertIn("write 'like'", c.ctl("count", 'name = "甲*"').stderr)
        self.assertIn('write name like "start*"', c.ctl("count", 'name contains "甲"', check=False).stderr)

    def test_a_masked_value_cannot_be_read_letter_by_letter(self):
        c = self.cluster
        self.assertEqual(c.count_as("masked", 'email like "li*"'), 1)
        for expr in 'name like "甲*"', 'coalesce(guide, name) like "甲*"':
            c.count_as("masked", expr, 403)
            self.assertGreaterEqual(c.http("POST", "/v1/profiles", {"key": "member:li", "fields": [expr]},
                                           "masked").status, 400)

    def test_a_join_needs_the_field_and_the_column(self):
        c = self.cluster
        self.assertEqual(c.count_as("masked", "count(order.line where sku.brand = B, 30d) = 1"), 2)
        self.assertEqual(c.count_as("own", "exists(store.name) and exists(store.key)"), 2)
        for key, expr in (("masked", "count(order.line where sku.price > 1, 30d) = 1"),
                          ("masked", "max(order.line.sku.price, 30d) > 1"), ("masked", f"{NEAR} = s1"),
                          ("own", "store.region = 华东"), ("rows", "store.region = 华东")):
            c.count_as(key, expr, 403)
        for report in ({"by": ["order.line.sku.brand"]}, {"of": "order.line", "by": ["order.line.sku.brand"]},
                       {"of": "order.line", "where": "sku.brand = A"}):
            c.post("/v1/segments/report", {"expr": "true", **report}, "masked")
            c.post("/v1/segments/report", {"expr": "true", **report}, "own", 403)

    def test_a_mask_hides_the_names_of_a_field(self):
        c = self.cluster
        c.count_as("nameless", "exists(store.name)", 403)
        self.assertEqual([bool(c.post("/v1/names", {"field": "store", "q": "s"}, key)["rows"])
                          for key in ("own", "nameless")], [True, False])

    def test_a_schema_must_keep_what_a_definition_reads(self):
        c = self.cluster
        c.ctl("trait", "define", "favourite", "top(order.line.sku.brand by amount, 365d)")
        self.assertEqual(c.count("favourite = B"), 1)
        other = pathlib.Path(c.folder, "other.yml")
        other.write_text(pathlib.Path(c.file).read_text("utf-8").replace("brand: enum, ", ""), "utf-8")
        refusal = c.ctl("schema", "apply", "-c", str(other), "--convert", "--yes", check=False)
        self.assertIn("favourite would no longer fit", refusal.stdout + refusal.stderr)

    def test_a_message_shows_a_label_else_a_name_else_a_key(self):
        c = self.cluster
        labels = {"labels": {"store.s3": {"zh": "北京旗舰店"}}}
        admin = confirmed(c, session_headers(c, "boss"))
        self.assertEqual(c.http("PUT", "/v1/labels", labels, None, admin).status, 200)
        params = {"shop": "store", "address": "store.address", "other": "nearest(shops, 30, 120)"}
        c.define("visit", "store.region in (华东, 华北)",
                 [{"name": "send", "post": "own", "service": True, "params": params}])
        c.wait(lambda: len(c.receiver.posts) == 2, "both have their message")
        self.assertCountEqual([post["params"] for post in c.receiver.posts],
                              [{"shop": "南京路店", "address": "南京路 1 号", "other": "s2"},
                               {"shop": "北京旗舰店", "address": "王府井 3 号", "other": "s2"}])

    def test_a_dry_run_counts_those_who_would_read_a_code(self):
        params = {"shop": "store", "near": "nearest(shops, 30, 120)", "last": "last(order.shop, 30d)", "who": "name",
                  "guide": "guide", "item": "top(order.line.sku, 30d)", "sum": "sum(order.amount, 30d)", "by": '"店"'}
        steps = [{"name": "send", "post": "own", "service": True, "params": params}]
        out = self.cluster.automation("define", "codes", "-", "--dry-run",
                                      data=json.dumps({"when": "exists(store)", "steps": steps}))
        self.assertEqual([note.split(" of those")[0] for note in out["notes"] if "no name" in note],
                         [f"step 'send': '{name}' has no name in its table for 2" for name in ("near", "item")])


class ChangingTest(unittest.TestCase):
    def setUp(self):
        self.cluster = ShopsCluster()
        self.addCleanup(self.cluster.stop)
        self.cluster.fill()

    def test_a_scope_follows_the_shops(self):
        c = self.cluster
        tag = {"message_id": "t", "ids": {"member": "wang"}, "tags": ["seen"]}
        self.assertEqual(c.count_as("east", "true"), 1)
        c.post("/v1/profiles", {"key": "member:li"}, "east")
        c.post("/v1/profiles", {"key": "member:wang"}, "east", 404)
        c.http("POST", "/v1/events", tag, "east")
        self.assertEqual(c.count("tag(seen)"), 0)
        c.post("/v1/people/claim", {"key": "member:wang"}, "g1", 409)
        c.post("/v1/people/claim", {"key": "member:li"}, "g1")
        moving = {"message_id": "m", "ids": {"member": "li"}, "traits": {"store": "s2"}}
        self.assertIn(b"a trait of its own scope", c.http("POST", "/v1/events", moving, "east").body)

        c.put("shops", s3={"region": "华东"})
        c.wait(lambda: c.count_as("east", "true") == 2, "Wang is in the east")
        c.post("/v1/profiles", {"key": "member:wang"}, "east")
        c.http("POST", "/v1/events", tag, "east")
        self.assertEqual(c.count("tag(seen)"), 1)

        c.post("/v1/people/enrol", {"key": "member:new"}, "g1", 202)
        self.assertIn("outside the scope", str(c.post("/v1/people/enrol", {"key": "member:far"}, "g3", 400)))
        self.assertEqual((c.count_as("east", "true"), c.count("true")), (3, 3))

    def test_a_kept_cursor_keeps_no_shop_in_the_scope(self):
        c = self.cluster
        c.events([order(f"m{i}", {"store": "s2"}, N1=1) for i in range(8)])
        c.wait(lambda: c.count_as("east", "true") == 9, "all but Wang are in the east")
        page = {"expr": "true", "limit": 1}
        page["cursor"] = c.post("/v1/segments/list", page, "east")["cursor"]
        self.assertEqual(len(c.post("/v1/segments/list", page, "east")["members"]), 1)
        c.put("shops", s1={"region": "华北"}, s2={"region": "华北"})
        c.wait(lambda: c.count_as("east", "true") == 0, "the shops have left the east")
        self.assertEqual(c.post("/v1/segments/list", page, "east")["members"], [])

    def changes(self, field, *options):
        out = self.cluster.ctl("watch", "--fields", field, "--once", "--json", "--cursor-file",
                               str(pathlib.Path(self.cluster.folder, field)), *options, *PATIENT)
        return [e["values"][field] for e in map(json.loads, out.stdout.splitlines()) if "values" in e]

    def test_the_nearest_open_shop(self):
        c = self.cluster
        c.ctl("trait", "define", "near", NEAR)
        fields = "near", "near.address", NEAR.replace("lon)", "lon, 50)"), NEAR.replace("lon)", "lon, 100)")
        self.assertEqual(c.person("li", *fields), ["s1", "南京路 1 号", None, "s1"])
        self.assertEqual(c.person("wang", *fields), [None] * 4)
        for expr in "near = s1", "near = (store)", "near.region = 华东", "exists(near)":
            self.assertEqual(c.count(expr), 1, expr)
        self.assertEqual([key for key in self.changes("near", "--from", "start") if key], ["s1"])
        self.assertCountEqual(self.changes("store.status", "--from", "start"), ["open"])

        c.put("shops", s1={"status": "closed"})
        c.wait(lambda: c.count("near = s2") == 1, "s1 is closed")
        self.assertEqual([self.changes("near"), self.changes("store.status")], [["s2"], ["closed"]])
        self.assertCountEqual(c.json("report", "true", "--by", "near")["rows"], [["s2", 1], [None, 1]])

        c.put("shops", s0={"status": "open", "lat": 30.27, "lon": 120.15})
        c.wait(lambda: c.count("near = s0") == 1, "the lesser key wins the tie")

        rng = random.Random(1)
        places = [{"lat": round(rng.uniform(20, 45), 6), "lon": round(rng.uniform(100, 125), 6)} for _ in range(1020)]
        c.events([{"ids": {"member": f"m{i}"}, "traits": place} for i, place in enumerate(places[20:])])
        c.put("shops", **{f"r{i:02}": {"region": "random", **place} for i, place in enumerate(places[:20])})
        anywhere = "nearest(shops where region = random, lat, lon)"
        c.wait(lambda: c.count(f"{anywhere}.region = random") == 1001, "all have a shop")
        least = ", ".join(f"distance(lat, lon, {p['lat']}, {p['lon']})" for p in places[:20])
        self.assertEqual(c.count(f"distance(lat, lon, {anywhere}.lat, {anywhere}.lon) = least({least})"), 1001)


if __name__ == "__main__":
    unittest.main()
