"""Orders inherit their buyer's guide, and a guide's own sales equal head office's."""
import csv
import datetime
import io
import unittest
import urllib.parse
from pathlib import Path

import test_shops_holds as shop
from browser import ConsoleTest, session_headers
from described import Described
from harness import KEY, PATIENT, SharedClusterTest, read_files
from test_activity import zone_at_noon
from test_restore import ArchiveCase

ZONE, NOW = zone_at_noon()
TODAY = str(NOW.date())


def ago(days):
    return str(NOW.date() - datetime.timedelta(days))


PLAIN = """
identities: [{name: member, limit: 1}]
traits: [{name: guide, type: enum}, {name: store, type: enum}]
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum, guide: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
INHERIT = f"    inherit: {{fields: {{guide: guide, shop: store}}, from: {ago(40)}}}\n"
ODD_NAME = '王 "小" \\'


def assign(member, guide):
    return {"ids": {"member": member}, "ts": int(datetime.datetime.now().timestamp() * 1000), "tags": [member],
            "traits": {"guide": guide, "store": "north"}}


def order(member, number, amount, ts=None, **fields):
    return {"ids": {"member": member}, "event": {"name": "order", "order_no": number, "amount": amount, **fields},
            **({"ts": ts} if ts else {})}


def send(cluster, *events):
    for event in events:
        cluster.events([event])


def head_office(cluster, who="true"):
    return dict(cluster.json("report", who, "--of", "order", "--by", "order.guide", "--measure", "sum(order.amount)",
                             *PATIENT)["rows"])


def source(name, terms):
    return f"key-of-{name}", "read, schema", None, terms


class CommissionTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1, "timezone": ZONE, "schema": PLAIN + INHERIT, "sources": {
        "office": (KEY, "read, schema"),
        **{g: source(g, f"scope: 'guide = {g}', assign: {{guide: {g}}}, mask: [store]") for g in ("g1", "g2", "g9")},
        "odd": source("odd", f"assign: {{guide: '{ODD_NAME}'}}"),
        "bare": source("bare", "scope: 'guide = g1'"),
        "blind": source("blind", "scope: 'guide = g1', assign: {guide: g1}, mask: [order]")}}

    def api(self, name):
        return Described(self.cluster.gateway_ports[0], f"key-of-{name}")

    def rows(self, name, query=""):
        return self.api(name).get(f"/v1/my/sales?during=30d{query}")["rows"]

    def test_guides_and_head_office_agree(self):
        c = self.cluster
        send(c, assign("a", "g1"), order("a", "A1", 100))
        send(c, assign("a", "g2"), order("a", "A1", 80), order("a", "A2", 50), order("a", "A3", 9, guide="g3"),
             order("a", "A3", 7), order("a", "A4", 1000, ago(41)))
        self.assertEqual(head_office(c, "tag(a)"), {"g1": 80, "g2": 50, "g3": 7, None: 1000})
        self.assertEqual((self.rows("g1"), self.rows("g2")), ([[TODAY, 80, 1, 1, 80]], [[TODAY, 50, 1, 1, 50]]))
        self.assertEqual(c.http("POST", "/v1/segments/count", {"expr": "true"}, key="key-of-g1").json["count"], 0)

        send(c, order("a", "A1", 30, refund="R1"), order("a", "A2", 50, void=True))
        self.assertEqual(head_office(c, "tag(a)"), {"g1": 50, "g3": 7, None: 1000})
        self.assertEqual((self.rows("g1", "&by=total"), self.rows("g2")), ([[50, 1, 1, 50]], []))
        self.assertEqual(self.rows("g1", "&by=month")[0][:2], [str(NOW.date().replace(day=1)), 50])

    def test_histories_exports_and_corrections(self):
        c = self.cluster
        table, mapping = Path(c.folder, "b.csv"), Path(c.folder, "b.yml")
        table.write_text("who,key,sum,by\nb,B1,100,\n", encoding="utf-8")
        mapping.write_text("event: order\ncolumns: {who: id member, key: field order_no, sum: field amount, "
                           "by: field guide}\n", encoding="utf-8")
        for guide, options in (("g4", []), ("g5", []), ("g6", ["--correct"])):
            send(c, assign("b", guide))
            self.assertNotIn("doubts", c.json("import", str(table), "--map", str(mapping), *options, *PATIENT))
        self.assertIn("guide = g4", c.ctl("history", "member:b").stdout)
        row, = csv.DictReader(io.StringIO(c.ctl("export", "tag(b)", "--history", "order", "--format", "csv").stdout))
        self.assertEqual((row["guide"], row["shop"]), ("g4", "north"))

    def test_the_answer_has_only_the_callers_totals(self):
        send(self.cluster, order("c", "C1", 5, guide=ODD_NAME), order("c", "C2", 6, guide="G9"))
        self.assertEqual(self.rows("odd"), [[TODAY, 5, 1, 1, 5]])
        api = self.api("g9")
        self.assertEqual(api.get("/v1/my/sales"), {
            "columns": ["order.day", "sum(order.amount)", "count", "people", "avg(order.amount)"], "rows": [],
            "partial": False})
        self.assertLessEqual(api.operations_of("commission"), api.succeeded)
        for query in ("by=store", "by=day,week", "guide=g1", "where=amount > 1", "during=soon",
                      "during=30d where guide = g1", "during=first(order)..first(order)+30d"):
            api.call("GET", "/v1/my/sales?" + urllib.parse.quote(query, safe="="), status=400)
        for name in ("bare", "blind"):
            self.api(name).call("GET", "/v1/my/sales", status=403)

    def test_the_schema_names_only_visible_traits(self):
        for key, fields in ((KEY, {"guide": "guide", "shop": "store"}), ("key-of-g1", {"guide": "guide"})):
            self.assertEqual(self.api("g1").get("/v1/schema", key=key)["events"][0]["inherit"],
                             {"fields": fields, "from": ago(40)})


class EraseTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 1, "timezone": ZONE, "schema": PLAIN + INHERIT,
               "limits": "limits: {scrub_seconds: 4}"}

    def test_an_erase_removes_the_inherited_value(self):
        def files():
            return [path for path, data in read_files(f"{c.folder}/data") if b"only-hers" in data]

        c = self.cluster
        send(c, assign("a", "only-hers"), order("a", "A1", 100), assign("a", "g2"), order("a", "A1", 80))
        self.assertEqual(head_office(c), {"only-hers": 80})
        self.assertTrue(files())
        one_id = c.json("erase", "member:a", "--yes", *PATIENT)["one_id"]
        c.wait(lambda: c.json("erased", one_id, *PATIENT)["files_clean"], "the files are clean")
        self.assertEqual(files(), [])


class HeldOrdersTest(shop.Importing, SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": shop.SCHEMA.replace("shop: enum", "shop: enum, guide: enum").replace(
        "traits: [", "traits: [{name: guide, type: enum}, {name: store, type: enum}, ") + INHERIT}

    def test_later_items_keep_the_guide_and_a_late_order_has_that_of_its_time(self):
        c = self.cluster
        self.folder, self.ctl = Path(c.folder), c.ctl
        early, *its_items = shop.basket("A", buyer="a")
        late, *waiting_items = shop.basket("B", buyer="a", amount=250)
        send(c, assign("a", "g1"))
        self.assertNotIn("doubts", self.send([early, *waiting_items]))
        c.ctl("update", "guide = g1", "--set", "guide=g2", "--job", "handover", *PATIENT)
        self.assertNotIn("doubts", self.send(its_items))
        self.assertNotIn("doubts", self.send([late]))
        self.assertEqual(self.standing("a"), {"SO-A": (300, [80, 220]), "SO-B": (250, [80, 220])})
        self.assertEqual(head_office(c), {"g1": 550})


class StoredOrdersTest(ArchiveCase):
    def test_guides_outlast_the_key_a_restore_and_a_split(self):
        c = self.new_cluster(nodes=1, shards=1, timezone=ZONE, schema=PLAIN).start()
        text = Path(c.file).read_text(encoding="utf-8")

        def apply(keys):
            Path(c.file).write_text(text.replace(PLAIN, PLAIN + keys), encoding="utf-8")
            done = c.ctl("schema", "apply", "--yes", *PATIENT)
            return " ".join((done.stdout + done.stderr).split())

        send(c, assign("a", "g1"), order("a", "A1", 100), order("a", "A3", 9, guide="g3"))
        self.assertIn("a record without shop inherits its buyer's trait store", apply(INHERIT))
        self.assertEqual(head_office(c), {None: 100, "g3": 9})
        send(c, order("a", "A1", 90), order("a", "A3", 7))
        self.assertIn("new records do not inherit guide", apply(""))
        self.backup(c, "run")
        c.terminate("router-1", "node-1")
        self.restore(c)
        c.start()
        c.ctl("shard", "split", "0", "--yes", "--wait")
        send(c, assign("a", "g2"), order("a", "A1", 80), order("a", "A2", 50))
        self.assertEqual(head_office(c), {"g1": 80, "g3": 7, None: 50})


class PageTest(ConsoleTest):
    options = {"schema": PLAIN + INHERIT, "secure": True, "timezone": ZONE}
    accounts = [("wang", "guide", "--scope", "guide = g1", "--assign", "guide=g1"),
                ("li", "guide", "--scope", "guide = g1")]

    def test_only_an_assigned_guide_sees_beyond_the_scope(self):
        """test_console_desk.py has the page of an assigned guide."""
        c = self.cluster
        c.events([assign("stays", "g1"), assign("leaves", "g1")])
        c.events([order("stays", "S", 321), *(order("leaves", f"L{n}", 10, ago(n)) for n in range(25))])
        send(c, assign("leaves", "g2"))
        rows = c.http("GET", "/v1/my/sales", None, None, session_headers(c, "wang")).json["rows"]
        self.assertEqual([row[:2] for row in rows], [*([ago(n), 10] for n in range(24, 0, -1)), [TODAY, 331]])
        b = self.browser("li", language="zh")
        b.click("我的业绩")
        b.see("321.00", "只统计目前在您名下的客户", "新客归属")


if __name__ == "__main__":
    unittest.main()
