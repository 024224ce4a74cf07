"""Products, shops and walk-ins in the console, in Chinese."""
import csv
import io
import time
import unittest

from test_console_data import FileTest
from test_console_sales import TABLE, shows

SCHEMA = """identities: [{name: member, limit: 1}]
traits: [{name: name, type: string}, {name: store, type: enum}, {name: points, type: counter}]
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    carry: [shop]
"""
TABLES = """tables:
  products: {for: [order.line.sku], columns: {category: enum, brand: enum, price: number}}
  shops: {for: [order.shop, store], columns: {region: enum, address: text}}
  related: {columns: {items: list}}
"""
DAY = time.strftime("%Y-%m-%d", time.gmtime(time.time() - 3 * 86400))
PRODUCTS = "商品编码,商品名称,分类,品牌,零售价\nN1,一段奶粉,奶粉,安贝,200\nN2,二段奶粉,奶粉,倍康,100\nD1,纸尿裤,尿裤,安贝,50\n"
SHOPS = "门店编号,门店名称,大区\ns1,徐汇店,华东\ns3,,华北\n"
TILL = f"""订单号,会员号,下单时间,门店编号,门店名称,商品编码,数量,商品金额
A10001,li,{DAY} 10:00:00,s1,徐汇,N1,1,200
A10001,li,{DAY} 10:00:00,s1,徐汇,N2,1,100
A10002,wang,{DAY} 11:00:00,s3,朝阳店,N2,1,100
A10002,wang,{DAY} 11:00:00,s3,朝阳店,D1,1,50
A10002,wang,{DAY} 11:00:00,s3,朝阳店,X9,1,30
A10003,,{DAY} 12:00:00,s1,徐汇,N2,1,120
"""
SLOW_NAMES = """window.plainFetch = fetch;
window.fetch = async (url, init) => {
  if (String(url).endsWith('/v1/names')) await new Promise((go) => setTimeout(go, 1000));
  return plainFetch(url, init);
};"""


class TablesTest(FileTest):
    def rows(self, label):
        return self.b.script(TABLE + "return rows.map((row) => [...row.cells].map((c) => c.innerText.trim()))", label)

    def see_rows(self, label, *rows):
        """Their first cells."""
        self.b.wait(lambda: shows([row[:len(rows[0])] for row in self.rows(label)], list(rows)), f"{label} is {rows}")

    def see_counts(self, **counts):
        for label, n in counts.items():
            self.b.wait(lambda: self.b.find("[role=group]", label).text.split() == [label, str(n)], f"{label} is {n}")

    def choose_file(self, table, text):
        self.b.open("data", "tables", table)
        self.b.settle()
        self.b.click("上传文件")
        self.give(self.b, f"{table}.csv", text.encode())

    def row_of(self, table, key):
        rows = self.cluster.http("POST", f"/v1/tables/{table}/read", {"keys": [key]}).json["rows"]
        return {name: value for name, value in rows[0].items() if name not in ("key", "version")} if rows else None

    def put(self, table, *rows):
        answer = self.cluster.http("POST", f"/v1/tables/{table}/rows", {"rows": rows})
        self.assertEqual(answer.status, 200, answer.body)

    def wait_for_count(self, expr, n):
        self.cluster.wait(lambda: self.cluster.count(expr) == n, f"{expr} counts {n}")


class FirstDayTest(TablesTest):
    options = {"schema": SCHEMA}
    accounts = [("admin", "admin"), ("east", "analyst", "--scope", "store = s1")]

    def test_from_a_till_s_export_and_two_lists_to_sales_by_brand_and_region(self):
        b = self.b = self.browser("admin", language="zh")
        b.open("data")
        b.click("商品与门店")
        b.find("button", "启用资料表")
        b.click("启用资料表")
        b.see("还没有资料")
        self.assertIsNone(b.peek("button", "导购"), "no field names a guide")
        for table, text, n in (("products", PRODUCTS, 3), ("shops", SHOPS, 2)):
            self.choose_file(table, text)
            self.see_counts(新增=n, 修改=0)
            b.click("导入")
            b.see(f"共 {n} 条")

        b.open("data", "import")
        b.see("将会员或订单文件拖到此处")
        self.give(b, "products.csv", PRODUCTS.encode())
        b.see("请到对应的页签上传")
        b.click("更换文件")
        self.give(b, "till.csv", TILL.encode())
        b.see("其中散客订单 1 笔，金额 120", "店铺 徐汇店", "资料表中的名称 · 店铺")
        self.assertNotIn("以前的文件", b.find("main").text, "the cluster has no orders")
        b.click("开始导入")
        b.see("导入完成")
        self.see_counts(补全的名称=1)
        self.wait_for_count("count(order where shop.region = 华东, 30d) >= 1", 1)
        self.choose_file("shops", "门店编号,门店名称\n77,新店\n")
        b.see("与现有资料和订单都对不上")
        b.click("取消")

        b.open("reports", "sales")
        self.see_rows("明细", ["徐汇店", 420], ["朝阳店", 180], ["合计", 600])
        self.assertIn("80%\n会员 480.00 · 散客 120.00", b.find("[role=group]", "会员销售占比").text)
        b.choose("分组维度", "门店 › 大区")
        self.see_rows("明细", ["华东", 420], ["华北", 180], ["合计", 600])
        b.choose("分组维度", "商品 › 品牌")
        self.see_rows("明细", ["倍康", 320, 3, 2], ["安贝", 250, 2, 2], ["（未分配）", 30, 1, 1],
                      ["合计", 600, 6, 2])
        b.see("有 1 个编码不在资料表中")
        self.assertEqual([self.cluster.count(expr) for _, expr in b.selections("tbody td:nth-child(2)")], [2, 2, 1])
        b.choose("分组维度", "商品编码")
        b.see("一段奶粉", "纸尿裤", "X9")
        b.click("下载 CSV")
        names = dict(row[:2] for row in csv.reader(io.StringIO(b.downloaded()[1].decode("utf-8-sig"))))
        self.assertEqual(names, {"商品编码": "商品编码 › 名称", "N1": "一段奶粉", "N2": "二段奶粉", "D1": "纸尿裤", "X9": "X9",
                                 "合计": ""})
        b.choose("分组维度", "门店 › 大区")
        b.choose("第二维度", "商品 › 品牌")
        self.see_rows("明细", ["华东", 220, 200], ["华北", 100, 50], ["合计", 320, 250])

        b.open("overview")
        b.see("会员 480.00 · 散客 120.00。购买人数只统计会员")
        b.open("person", self.cluster.json("get", "receipt:A10003")["one_id"])
        b.see("二段奶粉")
        self.assertEqual(b.find("h1").text, "散客")
        self.assertIsNone(b.peek("button", "调整积分"))

        b.open("person", self.cluster.json("get", "member:wang")["one_id"])
        b.see("二段奶粉", "纸尿裤", "X9", "朝阳店")
        self.put("products", {"key": "X9", "name": "湿巾"})
        b.open("data", "tables", "products")
        self.see_rows("缺少资料的编码：订单明细商品编码", ["X9", 1])
        b.check_access()
        b.click("补充 X9")
        b.fill("价格", "30\n")
        b.see("共 4 条")
        b.wait(lambda: "缺少资料" not in b.text(), "no code lacks a row")

        self.cluster.events([{"ids": {"member": "li"}, "traits": {"store": "s1"}}])
        b = self.b = self.browser("east", language="zh")
        b.open("reports", "sales")
        self.see_rows("明细", ["徐汇店", 300], ["合计", 300])
        b.see("门店为“徐汇店”")
        self.assertNotIn("会员销售占比", b.text())


class DeclaredTest(TablesTest):
    options = {"schema": SCHEMA + TABLES}

    def setUp(self):
        super().setUp()
        self.put("products", *({"key": f"F{i}", "name": f"玩具{i}"} for i in range(1100)))
        self.put("products", {"key": "N1", "name": "一段奶粉", "category": "奶粉", "brand": "安贝"},
                 {"key": "D1", "name": "纸尿裤", "category": "尿裤", "brand": "倍康"})
        self.put("shops", {"key": "s1", "name": "徐汇店", "region": "华东"}, {"key": "s3", "region": "华北"})
        self.cluster.events([
            {"ids": {"member": member}, "traits": {"name": name, "store": shop}, "ts": f"{DAY}T08:00:00", "event": {
                "name": "order", "order_no": member, "amount": 100, "shop": shop,
                "lines": [{"sku": sku, "qty": 1, "amount": 100}]}}
            for member, name, shop, sku in (("li", "李娜", "s1", "N1"), ("wang", "王芳", "s3", "D1"))])
        self.wait_for_count("store.region = 华东", 1)

    def test_rows_and_rules(self):
        self.b = self.browser("admin", language="zh")
        for step in (self.page_and_search, self.edit, self.build_audiences, self.report, self.earn, self.limit_a_coupon,
                     self.scope, self.correct_a_file, self.read_only):
            step(self.b)

    def page_and_search(self, b):
        b.open("data", "tables", "products")
        b.see("共 1,102 条", "玩具49")
        b.click("下一页")
        self.see_rows("商品", *([f"F{i}"] for i in range(50, 100)))
        b.fill("搜索编码或名称", "奶粉")
        self.see_rows("商品", ["N1", "一段奶粉", "安贝", "奶粉"])
        b.click("下载")
        self.assertEqual(b.downloaded()[1].count(b"\n"), 1103)

    def edit(self, b):
        b.click("编辑 N1")
        b.fill("价格", "很贵\n")
        b.see("“价格”须为数字")
        self.put("products", {"key": "N1", "name": "一段配方奶粉", "price": 99})
        b.fill("价格", "268\n")
        b.see("其他人刚刚修改了此项")
        b.check_access()
        self.assertEqual(self.row_of("products", "N1")["price"], 99)
        b.click("用我的版本覆盖")
        self.see_rows("商品", ["N1", "一段配方奶粉", "安贝", "奶粉", 268])

        b.click("新增")
        b.fill("编码", "D1\n")
        b.see("该编码已存在")
        b.fill("编码", "D2\n")
        b.see("共 1,103 条")
        self.assertNotIn("refused request", str(self.cluster.json("ignored")))

        b.fill("搜索编码或名称", "F1099")
        b.click("编辑 F1099")
        b.click("删除")
        b.see("仍保留该编码")
        b.click("删除")
        b.see("没有匹配的资料")
        self.assertIsNone(self.row_of("products", "F1099"))

        b.click("related")
        b.see("还没有资料")
        b.click("新增")
        b.fill("编码", "N1")
        b.fill("items", "D1\n")
        b.see("不是有效的列表")
        b.fill("items", '[["D1", 0.5], "F1"]\n')
        self.see_rows("related", ["N1", "", "D1, F1"])
        self.assertEqual(self.row_of("related", "N1"), {"items": [["D1", 0.5], "F1"]})

    def see_condition(self, text, count):
        self.b.wait(lambda: [self.b.find("[data-for]").get_attribute(name) for name in ("data-for", "data-count")] ==
                    [text, str(count)], f"{text} counts {count}")

    def build_audiences(self, b):
        b.open("audiences", "new")
        b.choose("添加规则", "门店 › 大区")
        b.act("input", "值", None, lambda e: e.click())
        b.click("华东")
        self.see_condition("store.region = 华东", 1)
        b.choose("比较方式", "开头是")
        b.fill("值", "华")
        self.see_condition('store.region like "华*"', 2)
        b.click("删除规则")

        b.choose("添加规则", "订单明细")
        b.click("添加筛选")
        b.fill("值", "纸尿", b.find(".audiences-filter"))
        b.click("纸尿裤")  # it is not among the table's first thousand rows
        self.see_condition("count(order.line where sku = D1, 30d) >= 1", 1)
        b.choose("比较方式", "开头是", b.find(".audiences-filter"))
        b.fill("值", "500ml*6", b.find(".audiences-filter"))
        b.see("只匹配编码，不匹配名称", "* 代表任意文字")
        b.choose("字段", "商品 › 品牌")
        b.fill("值", "安贝\n", b.find(".audiences-filter"))
        self.see_condition("count(order.line where sku.brand = 安贝, 30d) >= 1", 1)
        b.choose("分布维度", "门店")
        b.see("徐汇店")
        b.click("导出")
        for name in ("门店 › 大区", "门店 › 名称"):
            b.click(name)
        b.click("下载")
        row, = csv.DictReader(io.StringIO(b.downloaded()[1].decode("utf-8-sig")))
        self.assertEqual([row["门店" + column] for column in ("", " › 大区", " › 名称")], ["s1", "华东", "徐汇店"])

    def report(self, b):
        b.open("reports", "report")
        b.see("徐汇店", "s3")
        for key, groups in (("门店 › 大区", ["华东", "华北"]), ("近 365 天各订单商品 › 品牌", ["安贝", "倍康"])):
            b.script("document.querySelector('.reports-chip button').click()")
            b.choose("添加到：分组维度", key)
            b.wait(lambda: {row[0] for row in self.rows("明细")} == {*groups, "合计"}, key)
            self.assertEqual([self.cluster.count(expr) for _, expr in b.selections("tbody td:nth-child(2)")], [1, 1])

    def earn(self, b):
        b.open("programme", "rules")
        b.click("新建规则")
        b.choose("按什么计算", "明细金额")
        b.click("订单条件")
        b.choose("字段", "商品 › 品类")
        b.fill("取值", "奶粉\n")
        b.click("确定")
        b.see("商品 › 品类 是 奶粉")
        for product, points in (("配方", 199), ("纸尿", 0)):
            b.fill("商品编码", product)
            b.click("一段配方奶粉" if points else "纸尿裤")
            b.wait(lambda: b.find(".programme-item b").text == str(points), f"the sample earns {points}")
        b.click("放弃修改")

    def limit_a_coupon(self, b):
        b.open("coupons")
        b.click("新建优惠券")
        b.fill("券名", "奶粉券")
        b.fill("减免金额", "20")
        b.fill("限定门店 › 大区", "华东\n")
        b.click("限定商品")
        b.choose("字段", "商品 › 品类")
        b.fill("限定商品 › 品类", "奶粉\n")
        b.click("限定商品")
        b.script(SLOW_NAMES)
        b.fill("限定商品编码", "纸尿裤\n")  # both names are left before their rows have come
        b.find("button", "移除 纸尿裤")
        b.fill("限定商品编码", "玩具1098")
        b.click("保存")
        b.see("已保存")
        kind = self.cluster.http("GET", "/v1/coupon-kinds/c1").json["definition"]
        self.assertEqual(kind["products"], {"sku.category": ["奶粉"], "sku": ["D1", "F1098"]})
        self.assertEqual(kind["shop_columns"], {"region": ["华东"]})
        b.script("window.fetch = window.plainFetch")

    def scope(self, b):
        b.open("settings", "accounts")
        b.click("新建账号")
        b.choose("范围字段", "门店 › 大区")
        b.fill("范围取值", "华东\n")
        b.see("目前有 1 位客户")
        self.assertEqual(b.find("input", "数据范围").get_attribute("value"), "store.region = 华东")
        b.click("取消")

    def correct_a_file(self, b):
        self.choose_file("shops", "门店编号,大区,面积\ns1,华南,80\ns1,华东,80\n")
        b.see("有 1 行无法读取", "第 3 行")
        self.assertIsNone(b.peek("button", "导入"))
        self.give(b, "other.csv", "门店编号,片区名\ns1,华南\n".encode())
        b.choose("片区名", "大区")
        b.click("整表替换：删除文件中没有的资料，空单元格会清空原值")
        self.see_counts(新增=0, 修改=1, 删除=1)
        b.see("优惠券 奶粉券 大区", "可能使会员进入自动化")
        b.check_access()
        b.click("导入")
        self.see_rows("门店", ["s1", "徐汇店", "", "华南"])
        b.open("settings", "audit")
        b.wait(lambda: any("修改资料表" in line and "门店" in line for line in map(" ".join, self.rows("审计日志"))),
               "the audit log names the table")

    def read_only(self, _):
        b = self.b = self.browser("analyst")
        b.open("data", "tables", "shops")
        self.see_rows("Shops", ["s1", "徐汇店"])
        self.see_rows("Codes without a row: store", ["s3", 1])
        self.assertEqual([name for name in ("Download", "Add a row", "Upload a file", "Edit s1", "Add s3")
                          if b.peek("button", name)], ["Download"])


class OwnCategoryTest(TablesTest):
    """The lines and the products both have a category, as in the shipped schema."""
    options = {"schema": SCHEMA.replace("sku: enum", "sku: enum, category: enum") + TABLES}

    def sell(self, number, **line):
        self.cluster.events([{"ids": {"member": "li"}, "ts": f"{DAY}T08:00:00", "event": {
            "name": "order", "order_no": number, "amount": 100, "shop": "s1",
            "lines": [{"sku": "N1", "qty": 1, "amount": 100, **line}]}}])

    def test_the_column_comes_first_until_a_till_sends_the_field(self):
        self.put("products", {"key": "N1", "name": "一段奶粉", "category": "奶粉"})
        self.put("shops", *({"key": f"s{i}", "name": name} for i, name in enumerate(["新街口店", "徐汇店", "总店", "总店"])))
        self.sell("A1")
        self.wait_for_count("count(order.line where sku.category = 奶粉, 30d) >= 1", 1)
        b = self.b = self.browser("admin", language="zh")
        warning = "近期订单都没有上报“品类”，请改选“商品 › 品类”"
        b.open("reports", "sales")
        b.choose("分组维度", "品类")
        b.see(warning)
        b.open("audiences", "new")
        b.choose("添加规则", "订单明细")
        b.click("添加筛选")
        self.assertEqual(b.find("select", "字段").get_attribute("value"), "sku.category")
        b.choose("字段", "品类")
        b.see(warning)
        b.click("删除规则")

        b.open("coupons")
        b.click("新建优惠券")
        b.fill("券名", "奶粉券")
        b.fill("减免金额", "20")
        b.click("粘贴列表")
        b.fill("限定店铺", "总店")
        b.click("限定商品")
        b.fill("限定商品 › 品类", "奶粉\n")
        b.click("保存")
        b.see("“总店”有重名：s2、s3")
        b.fill("限定店铺", "新街口店\n徐汇店\ns1\ns9")
        b.click("保存")
        b.see("已保存")
        kind = self.cluster.http("GET", "/v1/coupon-kinds/c1").json["definition"]
        self.assertEqual((kind["shops"], kind["products"]), (["s0", "s1", "s9"], {"sku.category": ["奶粉"]}))

        self.sell("A2", category="食品")
        self.wait_for_count("count(order.line where category = 食品, 30d) >= 1", 1)
        b.click("新建优惠券")
        b.click("限定商品")
        b.find("input", "限定品类")
        self.assertNotIn(warning, b.text())


if __name__ == "__main__":
    unittest.main()
