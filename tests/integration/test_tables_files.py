"""Files, uploads and feeds that fill look-up tables, and orders that bring names and walk-ins."""
import csv
import gzip
import json
import pathlib
import unittest
from datetime import date, timedelta

from binlog import MONEY, TEXT, Canal, Debezium, Table
from described import Described
from feeding import Feed, now
from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest
from kafka_broker import Broker, needs_kafka
from test_files import PADDED, sheet, workbook
from test_gateway_imports import TYPE, form

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: receipt, limit: 1000, over_limit: newest, walk_in: true}
traits: [{name: store, type: enum}, {name: points, type: counter}]
events:
  order:
    key: [shop, order_no]
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    history_days: 400
    earn:
      - {counter: points, of: line.amount, rate: 1, where: "sku.category = 奶粉", from: 2020-01-01}
tables:
  products:
    for: [order.line.sku]
    columns: {category: enum, brand: enum, price: number, launched: date}
  shops:
    for: [order.shop, store]
    columns: {region: enum, address: text}
  related:
    columns: {items: list, note: text}
"""
SOURCES = {"test": (KEY, ALL_RIGHTS), "reader": ("reader", "read"), "loader": ("loader", "import"),
           "till": ("till", "import", None, 'write: [member, receipt, points, "event:order"]'),
           "shop": ("shop", "import", None, 'write: [member, points, "event:order"]')}
DAY = date.today() - timedelta(days=3)
PRODUCTS = "into: products\ncolumns: {k: key, n: name, c: column category, p: column price}\n"
ORDERS = """event: order
walk_ins: receipt
columns: {门店: field shop, 单号: field order_no, 时间: time, 卡号: id member, 条码: line sku, 品名: name_of line sku,
          金额: line amount, 原单号: refund_of}
"""


class TablesTest(SharedClusterTest):
    """Each test has keys of its own."""

    options = {"nodes": 1, "shards": 2, "schema": SCHEMA, "gateways": 1, "sources": SOURCES}

    def write(self, name, data):
        path = pathlib.Path(self.cluster.folder, name)
        path.write_bytes(data.encode() if isinstance(data, str) else data)
        return str(path)

    def fill(self, table, data, *options, mapping=None, check=True):
        given = ("--map", self.write("map.yml", mapping)) if mapping else ()
        return self.cluster.ctl("table", "import", table, self.write("file", data), *given, *options, *PATIENT,
                                check=check)

    def counts(self, *args, **more):
        answer = json.loads(self.fill(*args, "--json", **more).stdout)
        return [answer[key] for key in ("added", "changed", "unchanged", "removed")]

    def export(self, table, *options):
        return self.cluster.ctl("table", "export", table, *options, *PATIENT).stdout

    def rows(self, table, prefix=""):
        """The cells that have a value, by key."""
        return {row["key"]: [cell for cell in list(row.values())[1:] if cell]
                for row in csv.DictReader(self.export(table, "--raw").splitlines()) if row["key"].startswith(prefix)}

    def sales(self, shop):
        """The orders and their money, by whether they are walk-ins."""
        return {row[0]: row[1:] for row in self.cluster.json(
            "report", "true", "--of", "order", "--walk-ins", "--where", f"shop in ({shop})", "--by", "walk_in",
            "--measure", "count, sum(order.amount)", *PATIENT)["rows"] if row[1]}


class FileTest(TablesTest):
    def test_a_guess_reads_a_till_s_list_in_each_format(self):
        head = ["商品条码", "商品名称", "分类", "进货价", "销售价", "上市日期"]
        rows = [["商品资料"], head, ["6900000000017.0", "一段奶粉", "奶粉", "150", "￥1,299.00", "2024/3/5"],
                ["6900000000024\t", "纸尿裤", "N/A", "30", "", ""], ["合计", "", "", "180", "1299", ""]]
        text = "".join(",".join(f'"{cell}"' for cell in row) + "\r\n" for row in rows).encode("gbk")
        out = self.fill("products", text, "--guess", check=False)
        self.assertIn("进货价: skip  # the table has no column for it", out.stdout)
        self.assertIn("# products: 2 new, 0 changed", out.stdout)
        self.assertEqual((out.returncode, self.rows("products", "69")), (1, {}))
        self.assertEqual(self.fill("products", text, check=False).returncode, 2)
        self.assertEqual(self.counts("products", text, "--guess", "--yes"), [2, 0, 0, 0])
        self.assertEqual(self.rows("products", "69"), {"6900000000017": ["一段奶粉", "奶粉", "2024-03-05", "1299"],
                                                       "6900000000024": ["纸尿裤"]})
        book = workbook(sheet(*rows[:2], [("><v>6900000000017</v>",), *rows[2][1:]], *rows[3:]))
        lines = json.dumps([dict(zip(head, row)) for row in rows[2:4]]).encode()
        for data in (book, gzip.compress(lines)):
            self.assertEqual(self.counts("products", data, "--guess", "--yes"), [0, 0, 2, 0])

    def test_a_bad_file_changes_nothing(self):
        good = "k,n,c,p\n" + "".join(f"b{i},{'名' * 20},c,1\n" for i in range(5000))  # more than one batch
        for bad, reason in (("6.9E+12,a,,", "line 5002: k: a spreadsheet has rounded"), (",a,,", "the key is missing"),
                            ("b7,other,c,1", "line 9 has this key too"), ("x,a,,cheap", "p: not a number"),
                            ('"6901,6902",a,,', "several codes"), ("6901；6902；,a,,", "several codes"),
                            ("1-Mar,a,,", "into a date"), ("3月1日,a,,", "into a date"),
                            (f"x,{'a' * 257},,", "more than 256 bytes"), ("x,a", "2 cells")):
            out = self.fill("products", good + bad + "\n", mapping=PRODUCTS, check=False)
            self.assertEqual(out.returncode, 1)
            self.assertIn(reason, out.stderr)
            self.assertIn("nothing was changed", out.stderr)
        for args, reason in ((("products", "k,n,c,p\n", "--replace", "--yes"), "no row with a key"),
                             (("shops", good), "it needs 'into: shops'"), (("goods", good), "no table 'goods'")):
            self.assertIn(reason, self.fill(*args, mapping=PRODUCTS, check=False).stderr)
        self.assertIn("use oneidctl table import", self.cluster.ctl(
            "import", self.write("file", good), "--map", self.write("map.yml", PRODUCTS), check=False).stderr)
        self.assertEqual(self.counts("products", good, "--preview", mapping=PRODUCTS), [5000, 0, 0, 0])
        self.assertEqual(self.rows("products", "b"), {})
        self.assertEqual(self.counts("products", good + good.splitlines()[1], mapping=PRODUCTS), [5000, 0, 0, 0])
        # Queries see a file although its last batch changes nothing.
        self.cluster.events([{"ids": {"member": "b"}, "event": {"name": "order", "shop": "b", "order_no": "1",
                                                                "lines": [{"sku": "b0"}]}}])
        self.assertEqual(self.counts("products", good.replace(",c,1", ",d,1", 1), mapping=PRODUCTS), [0, 1, 4999, 0])
        self.cluster.wait(lambda: self.cluster.count("count(order.line where sku.category = d, 30d) = 1") == 1, "b0")

    def test_an_export_is_an_exact_way_back(self):
        odd = ["007", "1.0", "6.9E+12", "NULL", "-", "合计", "=1+1", "'a", '="7"', "a,\"b\"", "1234567890123456789"]
        rows = [{"key": key, "name": key, "note": f"{key}\n;", "items": [[key, 0.8], "N2"]} for key in odd]
        rows += [{"key": "bare"}, {"key": "pair", "items": ["a", "b"]}]
        self.assertEqual(self.cluster.http("POST", "/v1/tables/related/rows", {"rows": rows}).status, 200)
        before = self.export("related")
        others = "key,items\n" + "".join(f"x{i},a;b\n" for i in range(1200)) + "bare,a\n007,\n"
        for options in ((), ("--excel",)):
            saved = self.export("related", *options)
            self.assertEqual(self.counts("related", others), [1200, 1, 1, 0])
            self.assertIn("--yes is needed", self.fill("related", saved, "--replace", check=False).stderr)
            self.assertEqual(self.counts("related", saved, "--replace", "--yes"), [0, 1, len(rows) - 1, 1200])
            self.assertEqual(sorted(self.export("related").splitlines()), sorted(before.splitlines()))

    def test_fillers_and_formatted_keys_are_told(self):
        rows = [self.export("products").splitlines()[0].split(","), ["f1", "茶", "#N/A", "", "", ""],
                ["合计", "", "", "", "", ""]]
        text = "".join(",".join(row) + "\n" for row in rows)
        self.assertEqual(self.fill("products", text, "--preview").stderr.count("is read as an export"), 2)
        self.fill("products", workbook(sheet(*rows)))
        self.assertEqual((self.rows("products", "f"), self.rows("products", "合")), ({"f1": ["茶"]}, {}))
        padded = workbook(sheet(["key", "name"], [(f's="{PADDED}"><v>124</v>',), "杯"]))
        self.assertIn("as the sheet shows them", self.fill("products", padded, "--preview").stderr)

    def test_an_odd_key_may_be_real(self):
        text = 'key,name\n"36,37",a\n6901-6902,a\n1-MAR,a\n3月,a\n2024/3/1,a\n"=""1-Mar""",a\n'
        out = self.fill("products", text, "--preview")
        self.assertIn("6 new", out.stdout)
        self.assertIn("some keys look like dates", out.stderr)
        self.assertEqual(self.fill("products", "key,name\n2024/3/1,a\n2024/3/2,b\n", "--preview").stderr, "")
        self.assertEqual(self.counts("related", 'key,name\n"6901,6902",a\n3月1日,b\n', "--preview"), [2, 0, 0, 0])

    def test_new_rows_without_a_value_are_counted(self):
        text = "SKU,Name,Categories,Brands,Regular price\nv1,Tee,Tops,A,5\nv2,,,A,5\n"
        out = self.fill("products", text, "--guess", "--yes")
        for line in ("# no name: 1 new row,", "no category: 1 new row,"):
            self.assertIn("\n" + line, out.stdout)
        self.assertIn("queries see this within ten seconds", out.stderr)
        self.assertEqual(self.rows("products", "v1"), {"v1": ["Tee", "A", "Tops", "5"]})
        self.assertEqual(self.fill("products", text, "--guess", "--yes").stderr, "")
        text += "v3,,Tops,A,\nv4,,Tops,A,5\n"
        for options in (("--preview", "--replace"), ("--yes",)):
            answer = json.loads(self.fill("products", text, "--guess", "--json", *options).stdout)
            self.assertEqual((answer["added"], answer["new_without"]), (2, {"name": 2, "price": 1}))
        self.assertIn("within ten seconds", self.cluster.ctl("table", "set", "products", "v2", "name=Top").stderr)

    def test_a_malformed_write_has_codes(self):
        for rows, code in (([{"key": "a", "name": True}], "table_json_value"), ([{}], "table_json_row")):
            error = self.cluster.http("POST", "/v1/tables/products/rows", {"rows": rows}).json["error"]
            self.assertIn(code, [part.get("code") for part in error["message_parts"]])

    def test_a_program_cannot_write_a_rounded_key_to_a_bound_table(self):
        def post(**row):
            return self.cluster.http("POST", "/v1/tables/products/rows",
                                     {"rows": [{"key": "1E5"}, {"key": "6.90123E+12", **row}]})

        self.assertIn("row 2: a spreadsheet has rounded", post().json["error"]["message"])
        self.assertEqual((self.rows("products", "1E5"), post(delete=True).status), ({}, 200))

    def test_an_older_row_loses(self):
        mapping = "into: products\ncolumns: {k: key, p: column price, u: updated}\n"
        self.fill("products", "k,p,u\nu1,2,2024-01-02 10:00\n", mapping=mapping)
        self.assertIn("older: 1", self.fill("products", "k,p,u\nu1,1,2024-01-02 09:59\n", mapping=mapping).stdout)
        self.assertEqual(self.rows("products", "u"), {"u1": ["2"]})

    def test_the_preview_names_what_reads_a_changed_column(self):
        c = self.cluster
        self.fill("shops", "key,region,address\nr1,华北,路1号\n")
        c.ctl("trait", "define", "home", "store.region", *PATIENT)
        c.ctl("segment", "define", "east", "home = 华东", *PATIENT)
        c.ctl("automation", "define", "greet", "-", *PATIENT,
              data="{when: 'segment(east)', from: start, steps: [{name: gift, add: {points: 1}}]}")
        c.ctl("account", "add", "anna", "--role", "analyst", "--generate", "--in-cluster", "--scope",
              "store.region = 华东")
        kind = {"title": "t", "off": 20, "valid": {"days": 7}}
        c.ctl("coupon", "define", "local", "-", *PATIENT, data=json.dumps({**kind, "shops": {"region": ["华东"]}}))
        c.ctl("coupon", "define", "brand", "-", *PATIENT, data=json.dumps({**kind, "products": {"sku.brand": ["A"]}}))

        def readers(table, text):
            answer = json.loads(self.fill(table, text, "--preview", "--json").stdout)
            self.assertEqual(answer["unchecked"], [])
            return sorted((r["kind"], r["name"], *r["columns"]) for r in answer["readers"])

        self.assertEqual(readers("shops", "key,region\nr1,华东\n"),
                         [("automation", "greet", "region"), ("coupon", "local", "region"),
                          ("scope", "anna", "region")])
        self.assertEqual(readers("shops", "key,region,address\nr1,华北,路2号\n"), [])
        self.assertEqual(readers("products", "key,category,brand\nr2,奶粉,A\n"),
                         [("coupon", "brand", "brand"), ("earn", "order/points", "category")])
        self.assertIn("the automation greet reads region", self.fill("shops", "key,region\nr1,华东\n").stdout)

    def test_uploads_preview_and_import_like_oneidctl(self):
        api = Described(self.cluster.gateway_ports[0], KEY)

        def post(end="", table="products", status=200, key=KEY, **fields):
            return api.post(f"/v1/tables/{table}/imports{end}", form(**fields), headers=TYPE, status=status, key=key)

        file = "条码,名称,品类,库存\nh1,茶,奶粉,3\nh2,杯,,4\n".encode("gbk")
        seen = post("/preview", file=file)
        self.assertEqual([(c["role"], c["target"]) for c in seen["columns"]],
                         [("key", ""), ("name", ""), ("column", "category"), ("skip", "")])
        self.assertEqual((seen["added"], seen["changed_columns"]), (2, ["name", "category"]))
        self.assertEqual(seen["unchecked"], ["scope"])
        self.assertEqual(seen["readers"], [{"kind": "earn", "name": "order/points", "columns": ["category"]}])
        self.assertEqual(post("/preview", file=file, key="loader")["readers"], [])
        self.assertIn("no column has", post("/preview", file="名称,品类\n茶,a\n")["problem"])
        mapping, bad = seen["mapping"], file + b"6.9E+12,a,b,1\n"
        self.assertEqual(post("/preview", file=bad)["refusals"][0]["line"], 4)
        self.assertEqual(post(file=bad, mapping=mapping, status=400)["refused"], 1)
        for status, fields in ((403, {"key": "till"}), (403, {"key": "reader"}), (404, {"table": "goods"}),
                               (400, {"table": "shops"}), (400, {"replace": "yes"})):
            post(file=file, mapping=mapping, status=status, **fields)
        self.assertEqual(self.rows("products", "h"), {})
        self.assertEqual(post(file=file, mapping=mapping, key="loader")["added"], 2)
        self.assertEqual(self.rows("products", "h"), {"h1": ["茶", "奶粉"], "h2": ["杯"]})
        shops = {"table": "shops", "mapping": "{into: shops, columns: {k: key}}", "replace": "true"}
        post(file="k\nh3\nh4\n", **shops)
        self.assertEqual(post("/preview", file="k\nh3\n", **shops)["removed"], 1)
        self.assertEqual((post(file="k\nh3\n", **shops)["removed"], self.rows("shops")), (1, {"h3": []}))


class OrderTest(TablesTest):
    def orders(self, *rows):
        return "门店,单号,时间,卡号,条码,品名,金额,原单号\n" + "".join(
            f"{shop},{number},{DAY} 10:00:00,{rest}\n" for shop, number, rest in (row.split(",", 2) for row in rows))

    def send(self, text, *options):
        return self.cluster.json("import", self.write("orders", text), "--map",
                                 self.write("orders.yml", ORDERS + "accept: {repeated_amount 金额: yes}"),
                                 *options, *PATIENT)

    def test_orders_fill_missing_names_and_an_undo_leaves_them(self):
        self.fill("products", "key,name,brand\nn1,一段奶粉,\nn2,,A\n")
        for i, options in enumerate((("--in-flight", "1"), ("--group",))):
            summary = self.send(self.orders(f"n,A{i},li,n1,奶粉,1,", f"n,A{i},li,n2,纸尿裤,1,",
                                            *(f"n,B{i}-{k},li,n3-{i}-{k},湿巾,1," for k in range(30))), *options)
            self.assertEqual((summary["accepted"], summary["names"]), (31, {"filled": 31 - i, "different": 1}))
        self.cluster.ctl("import", "undo", summary["import"]["id"], "--yes", *PATIENT)
        names = self.rows("products", "n")
        self.assertEqual((names["n1"], names["n2"], len(names)), (["一段奶粉"], ["纸尿裤", "A"], 62))

    def test_the_names_of_a_reused_code_are_counted(self):
        self.fill("products", "key,name\ne1,茶\ne2,杯\n")
        text = self.orders(*(f"e,E{i},li,{line},1," for i, line in enumerate(
            ("e1,茶", "e2,壶", "e2,杯", "e2,壶", "e3,碗", "e3,盘", "e3,盘"))))
        self.assertEqual(self.send(text)["names"], {"filled": 1, "different": 2})
        self.assertEqual(self.rows("products", "e"), {"e1": ["茶"], "e2": ["杯"], "e3": ["碗"]})

    def test_the_names_of_rows_become_their_keys(self):
        self.fill("shops", "key,name\n" + "".join(f"m{i},{i}号店\n" for i in range(2100)) +
                  "s1,徐汇店\ns2,万达店\ns3,万达店\ns4,总店\n总店,老店\n")
        text = "订单号,销售时间,门店,会员卡号,实收金额\n" + "".join(
            f"S1000{i},{DAY} 10:0{i},{shop},2300000{i},{i + 1}\n"
            for i, shop in enumerate(("徐汇店", "徐汇店", "999号店", "万达店", "总店", "新店")))
        api = Described(self.cluster.gateway_ports[0], KEY)

        def notes(key):
            found = api.post("/v1/imports/preview", form(file=text), headers=TYPE, key=key)
            return [(note["kind"], note["rows"]) for note in found["reconciliation"]["stops"]]

        self.assertEqual((notes(KEY), notes("loader")), ([("unclear_name", 1), ("display_names", 3)], []))
        clear = self.write("sales.csv", text.replace("万达店", "s2"))
        self.cluster.ctl("import", clear, "--guess", "--yes", *PATIENT)
        self.assertEqual([self.sales(shop) for shop in ("s1", "m999", "s2, 总店, 新店")],
                         [{False: [2, 3]}, {False: [1, 3]}, {False: [3, 15]}])

    def test_a_preview_tells_of_points_that_wait_or_need_a_table(self):
        text = self.orders("y,Y1,li,k,,5,", "y,Y2,,k,,7,")
        out = self.cluster.ctl("import", self.write("orders", text), "--map", self.write("orders.yml", ORDERS),
                               "--preview", *PATIENT).stdout
        self.assertRegex(out, r"line 2:.*  earns points as the look-up tables decide")
        self.assertRegex(out, r"line 3:.*  once claimed, earns points")
        rows = Described(self.cluster.gateway_ports[0], KEY).post(
            "/v1/imports/preview", form(file=text, mapping=ORDERS), headers=TYPE)["rows"]
        self.assertEqual(rows[0]["earned"], {"points": None})

    def test_a_caller_who_may_not_write_the_table_loses_no_order(self):
        api = Described(self.cluster.gateway_ports[0], KEY)
        fields = {"file": self.orders("d,A1,wang,d1,茶,5,", "d,A2,,d2,杯,7,"), "mapping": ORDERS}
        rows = api.post("/v1/imports/preview", form(**fields), headers=TYPE)["rows"]
        self.assertEqual([row.get("walk_in") for row in rows], [None, True])
        summary = api.post("/v1/imports", form(**fields), headers=TYPE, key="till")[-1]["summary"]
        self.assertEqual((summary["accepted"], summary["complete"], summary["names"]["filled"]), (2, True, 0))
        self.assertIn("products", summary["names"]["problem"])
        self.assertEqual((self.rows("products", "d"), self.sales("d")), ({}, {False: [1, 5], True: [1, 7]}))
        self.assertEqual(api.post("/v1/imports", form(**fields), headers=TYPE)[-1]["summary"]["names"], {"filled": 2})

    def test_walk_ins_count_are_claimed_and_take_refunds(self):
        members = self.cluster.count("true")
        first = self.orders("w1,R1,,k,,120,", "w2,R1,散客,k,,30,", "w1,R2,zhao,k,,50,")
        for _ in range(2):
            found = self.send(first, "--expect", "amount=200,orders=3")["reconciliation"]
            self.assertEqual((found["walk_ins"], found["expected"]["matches"]), ({"orders": 2, "money": 150}, True))
            self.assertEqual(self.sales("w1, w2"), {False: [1, 50], True: [2, 150]})
        self.assertEqual(self.cluster.count("true"), members + 1)
        self.send(self.orders("w1,R1,zhao,k,,120,", "w1,T1,,k,,10,R2", "w2,T2,,k,,5,R1"))
        self.assertEqual(self.sales("w1, w2"), {False: [2, 160], True: [1, 25]})
        self.assertEqual(self.cluster.count("true"), members + 1)

    def test_the_first_pass_finds_reused_receipts(self):
        def found(*rows):
            out = self.cluster.ctl("import", self.write("orders", self.orders(*rows)), "--map",
                                   self.write("orders.yml", ORDERS), "--preview", "--json", *PATIENT, check=False)
            return [(each["kind"], each["line"]) for each in json.loads(out.stdout)["reconciliation"]["stops"]]

        self.assertEqual(found("p,R1,li,k,,5,", "p,R1,wang,k,,7,"), [("reused_receipt", 3)])
        self.assertEqual(found("p,R1,li,k,,5,", "q,R1,wang,k,,7,"), [])
        self.assertEqual(found("p,T1,,k,,2,R1", "p,R1,,k,,5,", "p,T2,,k,,3,R9", "p,T3,li,k,,1,R8"), [])

    def test_a_return_that_is_refused_or_left_out_lowers_the_total(self):
        text = self.write("orders", "no,at,who,kind,sum,of\n" + "".join(
            f"{no},{DAY} 10:00:00,{rest}\n"
            for no, rest in (("R1", "li,sale,100,"), ("T1", ",return,-30,R9"), ("T2", "li,return,-5,"))))
        mapping = self.write("orders.yml", """event: order
reconcile: true
constants: {field shop: t}
columns: {no: field order_no, at: time, who: id member, kind: void, sum: field amount, of: refund_of}
values: {kind: {sale: stands, return: refund}}
""")
        ask = ("import", text, "--map", mapping, "--preview", *PATIENT)
        out = self.cluster.ctl(*ask, check=False).stdout
        for row in (r"refused +1 .* -30\.00", r"left out +1 .* -5\.00", r"the file +3 .* 65\.00"):
            self.assertRegex(out, row)
        totals = json.loads(self.cluster.ctl(*ask, "--json", check=False).stdout)["reconciliation"]["totals"]
        self.assertEqual((totals["file"]["money"], totals["refused_refunds"], totals["left_out_refunds"]), (135, 30, 5))

    def test_walk_ins_need_the_right_to_the_receipt(self):
        api = Described(self.cluster.gateway_ports[0], KEY)
        file = f"订单号,销售时间,门店,会员卡号,实收金额\nA10001,{DAY},r,li,5\nA10002,{DAY},r,散客,7\n"
        seen = api.post("/v1/imports/preview", form(file=file), headers=TYPE, key="shop")
        self.assertNotIn("walk_ins", seen["options"])
        self.assertIn("Orders without a member stay out", seen["mapping"])
        fields = form(file=file, mapping=seen["mapping"] + "walk_ins: receipt\n")
        self.assertIn("the identity 'receipt'", api.post("/v1/imports/preview", fields, headers=TYPE,
                                                         key="shop")["problem"])
        api.post("/v1/imports", fields, headers=TYPE, key="shop", status=403)

    def test_a_report_joins_the_orders_of_walk_ins(self):
        self.fill("products", "k,n,c,p\nj1,茶,饮料,1\n", mapping=PRODUCTS)
        self.fill("shops", "k,r\nj,华东\n", mapping="into: shops\ncolumns: {k: key, r: column region}\n")
        self.send(self.orders("j,J1,,j1,,120,", "j,J2,sun,j1,,50,", "j,J3,,j2,,7,"))
        for of, key, where, rows in (
                ("order", "order.shop.region", "shop.region = 华东", [["华东", 0, 50], ["华东", 1, 127]]),
                ("order.line", "order.line.sku.category", "sku in (j1, j2)",
                 [["饮料", 0, 50], ["饮料", 1, 120], [None, 1, 7]])):
            ask = ("report", "true", "--of", of, "--walk-ins", "--where", where, "--by", f"{key}, walk_in",
                   "--measure", f"sum({of}.amount)", *PATIENT)
            self.cluster.wait(lambda ask=ask, rows=rows: sorted(self.cluster.json(*ask)["rows"], key=str) == rows, key)

    def test_the_guess_offers_both(self):
        text = ("流水号,销售时间,门店编号,门店名称,会员卡号,商品名称,商品条码,销售数量,实收金额\n"
                f"20261201001,{DAY} 10:00:00,g1,西湖店,22000001,湿巾,6901,1,45.5\n"
                f"20261201002,{DAY} 11:00:00,g1,西湖店,散客,洗脸巾,6902,2,54.8\n")
        out = self.cluster.ctl("import", self.write("sales.csv", text), "--guess", "--yes", *PATIENT).stdout
        for part in ("商品名称: name_of line sku", "walk_ins: receipt", "WALK-IN  receipt:g1/20261201002",
                     "\nwalk-ins: 54.8", "\nnames: 3 filled in"):
            self.assertIn(part, out)
        self.assertEqual(self.rows("shops", "g"), {"g1": ["西湖店"]})


class PastTest(TablesTest):
    """A guess fits what the cluster already has. Only one test may send orders."""

    HEAD = "单据编号,销售时间,门店编号,会员卡号,商品编码,商品名称,实收金额\n"

    def preview(self, path="/v1/imports", **fields):
        return Described(self.cluster.gateway_ports[0], KEY).post(f"{path}/preview", form(**fields), headers=TYPE)

    def sell(self, text, *options):
        return self.cluster.ctl("import", self.write("sales.csv", text), *options, *PATIENT).stdout

    def test_later_files_fit_the_first(self):
        rows = [f"XS100{i},{DAY} 10:00,001,{who},SP00{i},{name},{i}00\n" for i, (who, name) in enumerate(
            (("VIP0001", "奶粉900g"), ("散客", "纸尿裤L54"), ("VIP0003", "米粉200g"), ("VIP0004", "果泥90g")), 1)]
        first, late = self.HEAD + "".join(rows), self.HEAD + rows[1].replace("散客", "VIP0002")
        seen = self.preview(file=first)
        self.assertEqual((seen["options"]["walk_ins"], seen["notes"]), ("receipt", []))
        self.assertEqual([c["odd"] for c in seen["reconciliation"]["columns"] if c["odd"]], [])

        self.sell(self.HEAD + rows[0], "--guess", "--yes")
        plain = self.preview(file=late)["mapping"]
        self.assertNotIn("walk_ins", plain)
        self.assertEqual(self.preview(file=late, mapping=plain)["reconciliation"]["stops"], [])
        self.assertIn("first import earlier ones again", self.preview(file=first)["mapping"])
        self.assertIn("first import earlier ones again", self.sell(first, "--guess", "--yes"))

        for orders in ({False: [3, 800], True: [1, 200]}, {False: [4, 1000]}):
            self.assertEqual(self.sales('"001"'), orders)
            seen = self.preview(file=late)
            self.assertEqual((seen["options"]["walk_ins"], seen["notes"]), ("receipt", []))
            short = late.replace("XS1002", "12").replace("单据编号", "订单号")
            self.assertNotIn("walk_ins", self.preview(file=short)["options"])
            [note] = self.preview(file=late, mapping=plain)["reconciliation"]["stops"]
            self.assertEqual((note["kind"], note["choices"][0]["yaml"]), ("no_receipts", 'walk_ins: "receipt"'))
            self.assertIn("not sent as a receipt", note["text"])
            self.assertIn("walk_ins: receipt", self.sell(late, "--guess", "--yes"))
        self.assert_keys_fit_the_orders()

    def assert_keys_fit_the_orders(self):
        goods = "商品编码,商品条码,品牌\nSP001,6901,安贝\nSP009,6909,贝乐\n"
        wrong = "into: products\ncolumns: {商品条码: key, 品牌: column brand}\n"
        seen = self.preview("/v1/tables/products/imports", file=goods)
        self.assertEqual((seen["columns"][0]["role"], seen["added"], seen["only_new_keys"]), ("key", 1, False))
        self.assertTrue(self.preview("/v1/tables/products/imports", file=goods, mapping=wrong)["only_new_keys"])
        self.assertIn("WARNING: none of the file's keys", self.fill("products", goods, mapping=wrong).stdout)
        self.assertIn("商品编码: key", self.fill("products", goods, "--guess", "--preview").stdout)
        # The shops have no rows, so only the orders know their keys.
        for key, warns in (("1", True), ("001", False)):
            out = self.fill("shops", f"门店编号,门店名称\n{key},新街口店\n", "--guess", "--preview").stdout
            self.assertEqual("WARNING" in out, warns)

    def test_the_keys_of_a_table_choose_the_column(self):
        text = "id,code,note\n1,A,x\n2,B,y\n"
        seen = self.preview("/v1/tables/related/imports", file=text)
        self.assertEqual((seen["columns"][0]["role"], seen["only_new_keys"]), ("key", False))
        self.fill("related", "key\nB\n")
        self.assertIn("code: key", self.fill("related", text, "--guess", "--preview").stdout)


@needs_kafka
class FeedTest(TablesTest):
    def test_changes_fill_tables_and_delete_only_on_request(self):
        broker = Broker()
        self.addCleanup(broker.close)
        goods = Table("goods", {"k": TEXT, "n": TEXT, "c": TEXT, "p": MONEY, "d": "date"})
        stores = Table("stores", {"k": TEXT, "n": TEXT})
        sales = Table("sales", {"no": TEXT, "shop": TEXT, "title": TEXT, "buyer": TEXT, "paid": "datetime",
                                "sum": MONEY})
        tables = {"goods": PRODUCTS + "columns: {d: column launched}\n",
                  "stores": "into: shops\ndeletes: true\ncolumns: {k: key, n: name}\n",
                  "sales": "event: order\nwalk_ins: receipt\ncolumns: {no: field order_no, shop: field shop, "
                           "title: name_of field shop, buyer: id member, paid: time, sum: field amount}\n"}
        when = now() - timedelta(minutes=1)
        for x, db in (("c", Canal()), ("d", Debezium())):
            feed = Feed(self.cluster, broker, db.format, db.format, tables, rejects=True).start()
            tea = {"k": f"{x}1", "n": "茶", "c": "饮料", "p": 12.5, "d": date(2024, 3, 5)}
            cup, old, gone = {"k": f"{x}2", "n": "杯"}, {"k": f"{x}1", "n": "一店"}, {"k": f"{x}2", "n": "二店"}
            sale = {"no": "A", "shop": f"{x}9", "title": "九店", "paid": when, "sum": 30}
            feed.send(db.insert(goods, when, tea, {"n": "no key"}, cup) + db.update(goods, when, tea, c=None, p=13) +
                      db.delete(goods, when, cup) + db.insert(stores, when, old, gone) + db.delete(stores, when, gone) +
                      db.update(stores, when, old, k=f"{x}3") + db.insert(sales, when, sale, {**sale, "no": "B"}) +
                      db.update(sales, when, sale, buyer=f"{x}-li"))
            feed.settle()
            self.assertEqual(self.rows("products", x), {f"{x}1": ["茶", "2024-03-05", "13"], f"{x}2": ["杯"]})
            self.cluster.wait(lambda x=x: self.rows("shops", x) == {f"{x}3": ["一店"], f"{x}9": ["九店"]}, "the names")
            self.assertEqual(self.sales(f"{x}9"), {False: [1, 30], True: [1, 30]})
            self.assertEqual([r["reason"][:21] for r in feed.refused()], ["k: the key is missing"])
            feed.wait_counted("skipped_total", 1, kind="delete")
            moved, kept = {**sale, "buyer": f"{x}-li"}, {**sale, "no": "C", "buyer": f"{x}-zhao"}
            feed.send(db.update(sales, when, moved, buyer=f"{x}-wang") + db.insert(sales, when, kept) +
                      db.update(sales, when, {**moved, "buyer": f"{x}-wang"}, sum=35) +
                      db.update(sales, when, kept, buyer=None, sum=5))
            feed.settle()
            self.assertEqual(self.sales(f"{x}9"), {False: [1, 35], True: [2, 35]})
            self.assertEqual(self.cluster.json("get", f"member:{x}-wang")["metrics"]["order"]["count"], 1)
            self.assertEqual(feed.refused()[1:], [])
            padded = {"k": f"{ord(x)}.0", "n": "三店"}
            feed.send(db.insert(stores, when, padded) + db.update(stores, when, padded, k=str(ord(x))))
            feed.settle()
            self.assertEqual(self.rows("shops", str(ord(x))), {str(ord(x)): ["三店"]})
            feed.stop()


if __name__ == "__main__":
    unittest.main()
