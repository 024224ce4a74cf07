"""The parts of each sales report add up to its total, and an undo or a late table leaves the reports right."""
import csv
import datetime
import io
import json
import unittest
from pathlib import Path

import browser
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, ClusterTest
from test_activity import zone_at_noon
from test_console_sales import TABLE
from test_gateway_imports import TYPE, form

ZONE, NOW = zone_at_noon()
DAY = f"{NOW.date() - datetime.timedelta(1)}T10:00:00"
SCHEMA = """
identities: [{name: member, limit: 1}, {name: receipt, limit: 1000, walk_in: true}]
traits: [{name: city, type: enum}, {name: store, type: enum}, {name: points, type: counter}]
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, category: enum, shop: enum, pay: enum}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    spread: paid
    carry: [shop]
    earn: [{counter: points, of: amount, rate: 1, from: 2025-01-01}]
tables:
  shops: {for: [order.shop, store], columns: {region: enum}}
"""
DIALOG = "return document.querySelector('dialog[open]').innerText"
# Queries see a write some seconds late. Here each report keeps its first answer, so that no luck can help.
STALE_REPORTS = """
const real = fetch, seen = {};
window.fetch = async (url, options) => url.endsWith('/v1/segments/report')
    ? Response.json(seen[options.body] ??= await (await real(url, options)).json()) : real(url, options);
"""


def order(who, number, amount, *lines, shop="s1", **fields):
    event = {"name": "order", "order_no": number, "amount": amount, "shop": shop, **fields}
    return {"ids": dict([who.split(":")]), "ts": DAY, "event": event | ({"lines": list(lines)} if lines else {})}


ORDERS = [order("member:li", "A", 300, {"sku": "001", "category": "milk", "amount": 300},
                {"sku": "002", "category": "toys", "amount": 100}) | {"traits": {"city": "sh"}},
          order("member:li", "B", 120, {"sku": "002", "category": "toys", "qty": 2}),
          order("member:wang", "C", 50, {"sku": "001", "category": "milk"}, {"sku": "002", "category": "toys"}),
          order("member:wang", "D", 20, category="milk", shop="s2"),
          order("receipt:E", "E", 10, {"sku": "001", "category": "milk"}, shop="s2")]


class ReportsTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1, "timezone": ZONE, "schema": SCHEMA,
               "sources": {"test": (KEY, ALL_RIGHTS)}}

    def ask(self, by, *more, check=True):
        return self.cluster.ctl("report", "true", "--of", "order", "--during", "30d", "--by", by, "--measure",
                                "sum(order.amount)", *more, *PATIENT, check=check)

    def sales(self, by, **more):
        body = {"expr": "true", "of": "order", "during": "30d", "by": by, "measure": "sum(order.amount)", **more}
        return dict(self.cluster.http("POST", "/v1/segments/report", body).json["rows"])

    def write(self, name, text):
        Path(self.cluster.folder, name).write_text(text, encoding="utf-8")
        return str(Path(self.cluster.folder, name))

    def test_the_parts_add_up(self):
        self.cluster.events(ORDERS)
        self.assertEqual(self.sales("order.shop"), {"s1": 470, "s2": 30})
        self.assertEqual(self.sales("order.category"), {"milk": 255, "toys": 195, None: 50})
        self.assertEqual(self.sales("order.shop", where="category = milk"), {"s1": 225, "s2": 30})
        self.assertEqual(self.sales("city"), {"sh": 420, None: 70, "(walk-ins)": 10})
        self.assertEqual(self.sales("order.day = first(order)"), {1: 490, "(walk-ins)": 10})
        self.assertEqual(self.sales("order.shop", expr="exists(city)"), {"s1": 420})
        out = self.ask("order.category")
        self.assertRegex(out.stdout, r"order.category +sum\(order.amount\)\n(.*\n){2}\(not assigned\) +50")
        self.assertIn("count counts lines", out.stderr)
        self.assertIn("(walk-ins),10", self.ask("city", "--format", "csv").stdout)
        self.assertRegex(self.ask("order.category", "--limit", "1").stdout, r"\nmilk +255\n\(others\) +245\n$")
        unclear = self.ask("order.category", "--where", "amount > 9", check=False)
        self.assertIn("'amount' is the order's", unclear.stderr)
        self.assertRegex(self.ask("order.category, order.pay", check=False).stderr, "field of the lines.*'carry'")
        refused = self.cluster.http("POST", "/v1/segments/report", {"expr": "true", "of": "order", "walk_ins": False})
        self.assertEqual(refused.status, 400)

    def test_measures_of_orders_go_by_each_line(self):
        """All orders have one time. li has toys beside milk in A, alone in B, and twice beside a coat in F."""
        c, toy = self.cluster, {"sku": "002", "category": "toys", "amount": 10}
        c.ctl("segment", "define", "thrice", "count(order where category = toys, 30d) = 3")
        c.events([*ORDERS, order("member:li", "F", 520, toy, {"sku": "004", "category": "coats", "amount": 500}, toy)])
        for measure, li, wang in (("count(order where category = toys, 30d)", 3, 1),
                                  ("count(order where category in (milk, toys), 30d)", 3, 2),
                                  ("count(order where category = milk and shop = s2, 30d)", 0, 1),
                                  ("sum(order.amount where category = toys, 30d)", 215, 0),
                                  ("3 * avg(order.amount where category != coats, 30d)", 440, 30),
                                  ("days(order where category = toys, 30d)", 1, 1),
                                  ("distinct(order.category, 30d)", 3, 2),
                                  ("top(order.category, 30d)", "toys", "milk")):
            for who, value in (("li", li), ("wang", wang)):
                with self.subTest(measure, who=who):
                    found = c.json("get", f"member:{who}", "--fields", measure)["measures"]
                    self.assertEqual(list(found.values()), [value])
                    self.assertEqual(c.count(f"{measure} = {value}"), 1 + (li == wang))
        self.assertEqual(c.count("count(order where category = toys, 30d) >= 1"), 2)
        self.assertEqual(c.count("segment(thrice)"), 1)
        self.assertEqual(c.count("count(order.line, ever) = count(order.line, 30d)"), 2)
        self.assertEqual(dict(c.json("report", "true", "--by", "order.category(30d)")["rows"]),
                         {"coats": 1, "milk": 2, "toys": 2})
        uncarried = c.ctl("count", "count(order where category = toys and pay = card, 9d) > 0")
        self.assertIn("largest line", uncarried.stderr)
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        self.assertEqual(c.count("segment(thrice)"), 1)
        c.events([{"ids": {"member": "li"}, "event": {"name": "order", "order_no": "F", "void": True}}])
        self.assertEqual(c.count("count(order where category = toys, 30d) = 2"), 1)

    def test_equal_orders_without_a_number_count_apart(self):
        c, twice = self.cluster, "count(order where category = coffee, 30d) = 2"
        c.events([order("member:sun", None, 5, category="coffee") | {"message_id": name} for name in "ab"])
        self.assertEqual(c.count(twice), 1)
        c.events([{"ids": {"member": "sun", "receipt": "other"}}])
        c.ctl("unlink", "member:sun", "receipt:other", "--yes", *PATIENT)
        self.assertEqual(c.count(twice), 1)

    def test_an_order_with_only_a_category_is_a_line_in_all_windows(self):
        c, early = self.cluster, f"{NOW.date() - datetime.timedelta(9)}T10:00:00"

        def see(count, days_ago, **fields):
            c.events([order("member:zhao", "G", 5, **fields) | {"ts": early}])
            self.assertEqual(c.count(f"count(order.line, ever) = {count} and count(order.line, 30d) = {count} and "
                                     f"today - first(order.line) = {days_ago}"), 1)

        c.events([order("member:zhao", None, 5, category="milk")])
        see(1, 1, seq=1)
        see(2, 9, seq=2, category="toys")
        see(2, 9, seq=3)
        see(1, 1, seq=4, category=None)

    def test_the_console_is_told_of_the_minute_in_a_daily_key(self):
        text = f"小票号,销售时间,门店,会员卡号,实收金额\n0001,{DAY},s1,V10001,5\n"
        seen = Described(self.cluster.gateway_ports[0], KEY).post("/v1/imports/preview", form(file=text), headers=TYPE)
        self.assertEqual(list(seen["options"]["joined"].values()),
                         [{"of": ["门店", "销售时间", "小票号"], "minute": "销售时间", "as": "field order_no"}])

    def test_an_undo_tells_of_changed_lines_and_takes_its_activity_back(self):
        c = self.cluster

        def load(events):
            return str(c.json("import", self.write("events.json", "\n".join(map(json.dumps, events))))["import"]["id"])

        def wait_for(events, members):
            c.wait(lambda: [sum(row[i] for row in c.json("activity")["rows"]) for i in (2, 3)] == [events, members],
                   f"{events} events and {members} new members")

        first = load(ORDERS[:4])
        wait_for(4, 2)
        c.ctl("import", "undo", first, "--yes", *PATIENT)
        load(ORDERS[:4])
        second = load([order("member:li", "B", 120, {"sku": "003", "category": "tea"}, seq=2)])
        wait_for(5, 2)
        self.assertEqual(self.sales("order.category")["tea"], 120)
        self.assertEqual(c.json("import", "undo", second, "--preview", *PATIENT)["preview"]["changed_orders"], 1)
        preview = c.ctl("import", "undo", second, "--yes", *PATIENT).stdout
        self.assertIn("earlier lines, fields or time back: 1", preview)
        self.assertNotIn("tea", self.sales("order.category"))
        wait_for(4, 2)

    def test_orders_with_names_meet_a_later_table(self):
        c = self.cluster
        shops = self.write("shops.csv", "门店编号,门店名称,大区\nS1,南京东路店,华东\nS2,三里屯店,华北\n")
        c.events([order("member:li", "A", 300, shop="南京东路店")])
        self.assertIn("name as key", c.ctl("table", "import", "shops", shops, "--guess", "--preview").stdout)
        c.events([order("member:li", "B", 50, shop="S1"), order("member:li", "C", 7, shop="S2")])
        for _ in range(2):
            c.ctl("table", "import", "shops", shops, "--guess", "--replace", "--yes", *PATIENT)
            c.wait(lambda: self.sales("order.shop.region") == {"华东": 350, "华北": 7}, "both spellings have a region")


class SwitchTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "rules": 25, "timezone": ZONE, "schema": SCHEMA}

    def test_saved_conditions_turn_to_the_lines_and_let_nobody_in_unasked(self):
        c = self.cluster
        c.ctl("segment", "define", "twice", "count(order where category = toys, 30d) = 2")
        c.events(ORDERS)
        self.assertEqual(c.count("segment(twice)"), 0)
        c.ctl("automation", "define", "toys", "-", *PATIENT,
              data=json.dumps({"when": "segment(twice)", "steps": [{"name": "gift", "add": {"points": 5}}]}))
        stopped = c.ctl("upgrade", "--yes", *PATIENT, check=False)
        self.assertRegex(stopped.stderr, "automation toys: .*each line's 'category'")
        self.assertEqual(c.json("status")["rules"], 25)
        c.ctl("automation", "pause", "toys", *PATIENT)
        c.upgrade()
        self.assertEqual(c.json("count", "segment(twice)", *PATIENT)["count"], 1)


class PagesTest(browser.ConsoleTest):
    options = {"timezone": ZONE, "schema": SCHEMA.replace("counter}]", "counter, expires: {months: 12}}]") +
               "levels: {by: points, steps: {silver: 1000, gold: 5000}}\n"}

    def see_revenue(self, *rows):
        script = TABLE + "return rows.map(({cells}) => `${cells[0].innerText.trim()} ${cells[1].innerText.trim()}`)"
        self.b.wait(lambda: self.b.script(script, "明细") == list(rows), f"the table has {rows}")

    def refuse_bad_levels(self):
        b = self.b
        self.cluster.events([{"ids": {"member": "li"}, "message_id": "gift", "grant": {"level": "gold", "days": 7}}])
        self.assertEqual(self.cluster.count("level = gold"), 1)
        b.open("programme", "levels")
        for field, text in (("门槛", "-5"), ("名称", "  ")):
            b.fill(field, text, b.find("[role=group]", "金卡"))
            b.see("请填写每个等级的名称和门槛")
            self.assertIsNone(b.peek("button", "预览变更…"))
            b.click("放弃修改")
        b.click("删除", b.find("[role=group]", "金卡"))
        b.click("预览变更…")
        b.see("有 1 位会员获赠了它")
        self.assertNotRegex(b.script(DIALOG), "[A-Za-z]")
        self.assertIsNone(b.peek("button", "保存"))
        b.click("取消")
        b.click("放弃修改")

    def preview_no_expiry_and_an_end(self):
        b = self.b
        b.open("programme", "points")
        b.fill("有效期（月）", "")
        b.click("积分规则")
        b.click("今日结束")
        b.click("预览变更…")
        b.click("对已有数据的影响")
        b.see("+ 积分，长期有效", "提前结束不会收回积分")
        self.assertNotRegex(b.script(DIALOG), "1200|[A-Za-z]")
        b.click("取消")
        b.click("放弃修改")

    def upload_a_missing_code(self):
        b, script = self.b, TABLE + "return rows.map(({cells}) => cells[0].innerText.trim())"
        self.cluster.events([order("member:li", "G", 5, shop="s3")])
        self.assertEqual(self.cluster.count("count(order where shop = s3, 30d) = 1"), 1)
        file = Path(self.cluster.folder, "shops.csv")
        file.write_text("编码,名称,大区\ns1,三里屯店,华北\n", encoding="utf-8")
        b.script(STALE_REPORTS)
        b.open("data", "tables", "shops")
        b.wait(lambda: b.script(script, "缺少资料的编码：订单店铺") == ["s1", "s3"], "two codes are missing")
        b.click("上传文件")
        b.wait(lambda: b.driver.find_element("css selector", "dialog [type=file]"), "a file").send_keys(str(file))
        b.click("导入")
        b.wait(lambda: b.script(script, "缺少资料的编码：订单店铺") == ["s3"], "one code is missing")

    def test_a_rule_is_replaced_and_sales_add_up(self):
        c = self.cluster
        b = self.b = self.browser("admin", language="zh")
        c.events([{"ids": {"member": "li"}}])
        b.open("programme", "rules")
        b.click("编辑")
        b.fill("发放数量", "0")
        b.see("须大于 0")
        b.fill("发放数量", "0.1")
        b.set_date("开始日期", datetime.date(2025, 2, 1))
        b.click("确定")
        b.click("预览变更…")
        b.click("保存")
        b.see("已保存")
        c.events(ORDERS)
        self.assertEqual(c.json("get", "member:li")["counters"]["points"], 42)

        c.ctl("table", "set", "shops", "s2", "name=上海南京东路店", "region=华东")
        b.open("reports", "sales")
        self.see_revenue("s1 470.00", "上海南京东路店 30.00", "合计 500.00")
        b.choose("分组维度", "商品品类")
        self.see_revenue("milk 255.00", "toys 195.00", "（未分配） 50.00", "合计 500.00")
        b.choose("分组维度", "会员城市")
        self.see_revenue("sh 420.00", "（无） 70.00", "散客 10.00", "合计 500.00")
        b.choose("分组维度", "商品编码")
        b.fill("筛选店铺", "南京\n")
        self.see_revenue("（未分配） 20.00", "001 10.00", "合计 30.00")
        b.click("下载 CSV")
        name, data = b.downloaded()
        self.assertIn("上海南京东路店", name)
        self.assertEqual([row[:2] for row in csv.reader(io.StringIO(data.decode("utf-8-sig")))],
                         [["商品编码", "销售额"], ["（未分配）", "20"], ['="001"', "10"], ["合计", "30"]])

        self.refuse_bad_levels()
        self.preview_no_expiry_and_an_end()
        self.upload_a_missing_code()
        b.click("下载")
        self.assertEqual(next(csv.reader(io.StringIO(b.downloaded()[1].decode("utf-8-sig")))), ["编码", "名称", "大区"])


if __name__ == "__main__":
    unittest.main()
