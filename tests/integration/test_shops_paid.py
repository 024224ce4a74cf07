"""What was paid for a line, lines and refunds by shop, and months that stay closed."""
import csv
import datetime
import io
import unittest
from pathlib import Path

import browser
from harness import PATIENT, ClusterTest, SharedClusterTest
from test_activity import zone_at_noon
from test_restore import ArchiveCase

ZONE, NOW = zone_at_noon()
PLAIN = """
identities: [{name: member, limit: 1}]
traits: [{name: points, type: counter}, {name: store, type: enum}]
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum, guide: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
KEYS = """    spread: paid
    carry: [shop, guide]
    entries: true
"""
EARN = """    earn:
      - {counter: points, of: line.paid, rate: 1, from: 2020-01-01, where: sku = food}
      - {counter: points, of: line.paid, rate: 1, from: 2020-01-01, where: sku = toys}
"""
SOLD = str((NOW.date() - datetime.timedelta(70)).replace(day=1))
RETURNED = str(NOW.date().replace(day=1))
BY_MONTH = "order.entry.shop, month_of(order.entry.day)"
MONTHS = [["north", SOLD, 1000], ["north", RETURNED, -400]]
HISTORY = (*PATIENT, "--backfill")
BLIND, NORTH = "blind-key-0123456789abcdef", "north-key-0123456789abcdef"


def order(member, amount, lines=None, ts=None, **fields):
    event = {"name": "order", "order_no": member, "amount": amount, **fields}
    if lines:
        event["lines"] = [{"sku": sku, "qty": 1, "amount": listed} for sku, listed in lines.items()]
    return {"ids": {"member": member}, "tags": [member], "event": event, **({"ts": ts} if ts else {})}


def sale_and_refund(member):
    return [order(member, 1000, {"tea": 600, "cup": 600}, SOLD, shop="north", guide="li"),
            order(member, 400, ts=RETURNED, refund="R1")]


def report(cluster, who, field, by):
    return cluster.json("report", who, "--of", field.rsplit(".", 1)[0], "--during", "400d", "--by", by,
                        "--measure", f"sum({field})", *PATIENT)


def rows(*question):
    return sorted(report(*question)["rows"])


class PaidTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1, "timezone": ZONE, "schema": PLAIN + KEYS + EARN,
               "sources": {"blind": (BLIND, "read", None, "mask: [order]"),
                           "north": (NORTH, "read", None, "scope: 'store = north'")}}

    def value(self, member, measure):
        value, = self.cluster.json("get", f"member:{member}", "--fields", f"({measure})")["measures"].values()
        return value

    def test_lines_earn_on_their_shares(self):
        """Case 106."""
        self.cluster.events([order("a1", 200, {"food": 200, "toys": 200}),
                             order("a2", 300, {"food": 200, "tobacco": 200}), order("a3", 200, {"food": 400})])
        self.assertEqual([self.value(member, "points") for member in ("a1", "a2", "a3")], [200, 150, 200])

    def test_products_add_up_to_revenue(self):
        """Case 115."""
        c = self.cluster
        c.events([order("b1", 300, {"tea": 200, "cup": 200}, shop="north"), order("b2", 100, dict.fromkeys("xyz", 50))])
        paid = report(c, "tag(b1)", "order.line.paid", "order.line.shop, order.line.sku")
        self.assertEqual(sorted(paid["rows"]), [["north", "cup", 150], ["north", "tea", 150]])
        self.assertFalse(paid.get("notes"))
        self.assertIn("discount", report(c, "tag(b1)", "order.line.amount", "order.line.sku")["notes"][0])
        self.assertEqual(rows(c, "tag(b2)", "order.line.paid", "order.line.sku"),
                         [["x", 33.34], ["y", 33.33], ["z", 33.33]])
        table = c.ctl("export", "tag(b2)", "--history", "order", "--lines", "--format", "csv").stdout
        self.assertEqual([row["line.paid"] for row in csv.DictReader(io.StringIO(table))], ["33.34", "33.33", "33.33"])

    def test_a_month_stays_closed(self):
        """Case 116."""
        c = self.cluster
        c.events(sale_and_refund("c1"), HISTORY)
        self.assertEqual(rows(c, "tag(c1)", "order.entry.amount", BY_MONTH), MONTHS)
        self.assertEqual(rows(c, "tag(c1)", "order.refund.amount", "order.refund.guide"), [["li", 400]])

    def test_a_correction_is_booked_today_and_can_be_undone(self):
        c = self.cluster
        c.events(sale_and_refund("d1"), HISTORY)
        table, mapping = Path(c.folder, "d.csv"), Path(c.folder, "d.yml")
        table.write_text("who,no,sum,shop\nd1,d1,900,north\n", encoding="utf-8")
        mapping.write_text("event: order\ncolumns: {who: id member, 'no': field order_no, sum: field amount, "
                           "shop: field shop}\n", encoding="utf-8")
        summary = c.json("import", str(table), "--map", str(mapping), "--correct", *PATIENT)
        self.assertEqual(rows(c, "tag(d1)", "order.entry.amount", BY_MONTH), [MONTHS[0], ["north", RETURNED, -500]])
        c.ctl("import", "undo", str(summary["import"]["id"]), "--yes", *PATIENT)
        self.assertEqual(rows(c, "tag(d1)", "order.entry.amount", BY_MONTH), MONTHS)

    def test_segments_and_reads_agree(self):
        self.cluster.events([*sale_and_refund("e1"), order("e1", 10, refund="R2")], HISTORY)
        for condition in ("sum(order.line.paid where shop = north and sku = tea) = 295", "count(order.entry, 3h) >= 1",
                          "min(order.entry.amount) = -400", f"first(order.entry) = {SOLD}",
                          "last(order.entry) >= 3d ago", "top(order.refund.guide) = li"):
            with self.subTest(condition):
                self.assertEqual((self.cluster.count(f"tag(e1) and {condition}"), self.value("e1", condition)), (1, 1))
        for measure in ("sum(order.line.paid, ever)", "count(order.entry, ever)"):
            self.assertIn("only within keep_days", self.cluster.ctl("count", f"{measure} > 0", check=False).stderr)

    def test_no_message_sets_a_derived_field(self):
        sent = order("f1", 10, {"tea": 20})
        sent["event"]["lines"][0]["paid"] = 7
        self.assertIn("has no field 'paid'", self.cluster.events([sent], check=False).stderr)

    def test_entries_are_hidden_with_their_order(self):
        for expr, status in (("true", 200), ("count(order.entry, 7d) > 0", 403)):
            answer = self.cluster.http("POST", "/v1/segments/count", {"expr": expr}, key=BLIND)
            self.assertEqual(answer.status, status)

    def test_a_scope_has_the_entries_of_its_people_in_all_shops(self):
        self.cluster.events([*sale_and_refund("g1"), *sale_and_refund("g2"),
                             {**order("g1", 70, ts=SOLD, order_no="away", shop="south"), "traits": {"store": "north"}}],
                            HISTORY)
        answer = self.cluster.http("POST", "/v1/segments/report", {
            "expr": "true", "of": "order.entry", "by": BY_MONTH, "measure": "sum(order.entry.amount)"}, key=NORTH)
        self.assertEqual(sorted(answer.json["rows"]), [*MONTHS, ["south", SOLD, 70]])

    def test_a_tables_refunded_lines_lose_what_was_paid_back(self):
        c = self.cluster
        table, mapping = Path(c.folder, "h.csv"), Path(c.folder, "h.yml")
        table.write_text("who,key,sum,sku,worth,off,back\nh1,h1,450,food,220,20,20\nh1,h1,450,toys,200,,150\n"
                         "h1,h1,450,cup,200,,\n", encoding="utf-8")
        mapping.write_text("event: order\ncolumns: {who: id member, key: field order_no, sum: field amount, "
                           "sku: line sku, worth: line amount, 'off': line_discount, back: line_refunded}\n",
                           encoding="utf-8")
        c.ctl("import", str(table), "--map", str(mapping), *PATIENT)
        measures = ("points", "sum(order.line.paid where sku = cup)", "sum(order.entry.amount where kind = refund)")
        self.assertEqual([self.value("h1", measure) for measure in measures], [130, 150, -170])


class RestoreTest(ArchiveCase):
    def test_shares_and_entries_come_back(self):
        c = self.new_cluster(nodes=1, shards=1, timezone=ZONE, schema=PLAIN + KEYS).start()
        c.events(sale_and_refund("m1"), HISTORY)
        self.backup(c, "run")
        c.events([order("m1", 100, refund="lost")])
        c.terminate("router-1", "node-1")
        self.restore(c)
        c.start()
        self.assertEqual(rows(c, "true", "order.entry.amount", BY_MONTH), MONTHS)
        self.assertEqual(rows(c, "true", "order.line.paid", "order.line.guide"), [["li", 600]])


class StoredOrdersTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "timezone": ZONE, "schema": PLAIN, "rules": 25}  # later ones add the keys

    def apply(self, keys, check=True):
        Path(self.cluster.file).write_text(self.text.replace(PLAIN, PLAIN + keys), encoding="utf-8")
        done = self.cluster.ctl("schema", "apply", "--yes", *PATIENT, check=check)
        return " ".join((done.stdout + done.stderr).split())

    def assert_buyers(self, n):
        self.assertEqual(rows(self.cluster, "true", "order.entry.amount", BY_MONTH),
                         [[shop, month, n * amount] for shop, month, amount in MONTHS])
        self.assertEqual(rows(self.cluster, "true", "order.line.paid", "order.line.guide"), [["li", n * 600]])

    def test_the_note_names_a_paid_that_the_shop_sends(self):
        self.text = Path(self.cluster.file).read_text(encoding="utf-8")
        self.apply("  sale: {fields: {amount: money}, lines: {amount: money, paid: money}, metrics: [count], "
                   "keep_days: 400}\n")
        self.assertIn("the field 'paid'", report(self.cluster, "true", "sale.line.amount", "store")["notes"][0])

    def test_the_keys_cover_stored_orders(self):
        c = self.cluster
        self.text = Path(c.file).read_text(encoding="utf-8")
        c.events([event for i in range(20) for event in sale_and_refund(f"m{i}")], HISTORY)
        self.assertIn("'spread: paid'", report(c, "true", "order.line.amount", "order.line.sku")["notes"][0])
        self.assertRegex(self.apply("    entries: true\n"), "order.entry is new.*index is rebuilt")
        self.assertEqual(rows(c, "true", "order.entry.amount", "order.entry.kind"),
                         [["refund", -8000], ["sale", 20000]])
        self.assertIn("order.entry goes", self.apply(""))
        self.assertRegex(self.apply(KEYS), "order.line: paid is derived.*index is rebuilt")
        self.assert_buyers(20)

        c.ctl("segment", "define", "returners", "sum(order.entry.amount, 40d) < 0")
        self.assertIn("returners", self.apply("", check=False))
        c.ctl("erase", "member:m0", "--yes", *PATIENT)
        c.ctl("shard", "split", "0", "--yes", "--wait")
        self.assert_buyers(19)
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        self.assert_buyers(19)
        self.assertEqual(c.count("segment(returners)"), 19)


class SalesPageTest(browser.ConsoleTest):
    options = {"timezone": ZONE, "schema": PLAIN + KEYS}
    accounts = [("analyst", "analyst")]

    def test_products_have_their_shares_and_refunds_their_days(self):
        day = str(NOW.date() - datetime.timedelta(1))
        self.cluster.events([order("m1", 1000, {"tea": 900, "cup": 300}, day, shop="north"),
                             order("m1", 400, ts=day, refund="R1")])
        b = self.browser("analyst", language="zh")
        b.open("reports")
        b.click("销售")
        b.choose("分组维度", "商品编码")
        b.see("整单优惠已分摊")
        b.see("450")
        b.choose("分组维度", "流水类型")
        b.see("退款和取消计在发生当天")
        b.see("-400")

        self.cluster.events([order("m2", 70, {"tea": 70}, day, shop="south")])
        b.open("reports", "sales", "south")
        b.click("明细显示同比、环比")
        for key, second, row in (("流水类型", "新老客", "销售\t70.00\t0.00\t70.00"), ("商品编码", "商品店铺", "tea\t70.00\t70.00")):
            b.choose("分组维度", key)
            b.choose("第二维度", second)
            b.see(row)
            self.assertEqual({self.cluster.count(expr) for _, expr in b.selections("tbody")}, {1})


if __name__ == "__main__":
    unittest.main()
