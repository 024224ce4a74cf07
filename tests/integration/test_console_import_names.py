"""Display names in imported files, and the figures of the import's pages."""
import json
import pathlib
import random
import re
import unittest

import test_console_data as data
from browser import session_headers, webdriver
from harness import ALL_RIGHTS, KEY
from test_console_data import DAY
from test_gateway_imports import TYPE, form

ROOT = pathlib.Path(__file__).parents[2]
SCHEMA = """identities: [{name: member, limit: 1}, {name: phone, limit: 3, normalize: phone, country: CN}]
traits:
  - {name: guide, type: enum}
  - {name: gender, type: enum}
  - {name: skin, type: set}
  - {name: points, type: counter, min: 0}
events:
  order: {key: order_no, fields: {order_no: text, amount: number, guide: enum, channel: enum},
          lines: {sku: enum, qty: number}, metrics: [count, sum(amount)], keep_days: 400}
currency: CNY
rates: {HKD: 0.5}
consents: {marketing: [sms]}
"""
LABELS = {"guide.g1": "王芳", "guide.g2": "李娜", "guide.g3": "李娜", "guide.g4": "g1", "guide.g5": "小周",
          "skin": "肤质", "skin.dry": "干性", "skin.oily": "油性", "tag.kol": "达人", "order.line.sku.s1": "绿茶"}


class UsualNamesTest(unittest.TestCase):
    def test_the_importer_has_those_of_the_console(self):
        words = (ROOT / "gateway/console/src/core/words.ts").read_text("utf-8")
        usual = (ROOT / "client/internal/formats/labels.c").read_text("utf-8")
        shown = {(field, code, name)
                 for field, body in re.findall(r"^  (gender|channel|tag): \{(.*?)\}", words, re.M | re.S)
                 for code, name in re.findall(r"([\w:]+)'?: '(.*?)'", body)}
        shown.remove(("gender", "unknown", "未知"))  # such a cell is empty
        self.assertEqual(shown, set(re.findall(r"(\w+)\.([\w:]+)=(.*?)\|", usual)))


class ImportTest(data.FileTest):
    options = {"schema": SCHEMA, "secure": True,
               "sources": {"test": (KEY, ALL_RIGHTS), "till": ("till", ALL_RIGHTS, None, "fields: [member, guide]")}}
    accounts = [("admin", "admin")]

    def label(self):
        body = json.dumps({"labels": {key: {"zh": name} for key, name in LABELS.items()}})
        answer = self.cluster.http("PUT", "/v1/labels", body, key=None, headers=session_headers(self.cluster, "admin"))
        self.assertEqual(answer.status, 200, answer.body)
        self.guess("会员号,导购,性别,标签\nold,小周,female,coupon\n")

    def guess(self, text, *options):
        return self.cluster.json("import", self.write("t.csv", text.encode()), "--guess", "--yes", *options)

    def test_a_guess_takes_codes_and_a_saved_mapping_keeps_its_result(self):
        c = self.cluster
        c.events([{"ids": {"member": "first"}, "traits": {"guide": "小周"}}])
        self.label()
        saved = f"{c.folder}/saved.yml"
        export = ("One-ID,累计消费,累计订单,最近购买,导购,性别,肤质,标签,渠道,手机号\n"
                  f"1,30,1,{DAY},王芳,女,干性;油性,达人;爱用券;社群,天猫;微信,=\"13900170001\"\n" +
                  "".join(f"{i},5,1,{DAY},{name},,,,,139 0017 000{i}\n"
                          for i, name in enumerate(["g1", "小周", "李娜"], 2)))
        path = self.write("export.csv", export.encode())
        out = c.ctl("import", path, "--guess", "--yes", "--json", "--out", saved, check=False)
        note, = json.loads(out.stdout)["reconciliation"]["stops"]
        self.assertEqual((note["kind"], note["value"], len(note["choices"])), ("unclear_name", "李娜", 3))
        settled = pathlib.Path(saved).read_text("utf-8") + note["choices"][-1]["yaml"]
        c.json("import", path, "--map", self.write("settled.yml", settled.encode()))
        person = c.json("get", "phone:13900170001")
        self.assertEqual(person["traits"], {"guide": "g1", "gender": "female", "skin": ["dry", "oily"]})
        self.assertCountEqual(person["tags"], ["kol", "coupon", "社群"])
        self.assertEqual([c.count(f'guide = "{code}"') for code in ("g1", "小周", "李娜")], [2, 3, 1])
        self.assertIn('{"王芳": "g1"}', pathlib.Path(saved).read_text("utf-8"))

        old = "columns: {m: id member, g: trait guide}"
        out = c.ctl("import", self.write("old.csv", "m,g\nkept,王芳\n".encode()),
                    "--map", self.write("old.yml", old.encode()), check=False)
        self.assertIn("has display names", out.stdout)
        self.assertEqual((out.returncode, c.count('guide = "王芳"')), (1, 0))

    def test_the_source_and_the_channel_of_an_order_each_keep_their_spelling(self):
        c, head = self.cluster, "订单号,会员号,下单时间,实付金额,渠道"
        stored = [("tmall", "天猫"), ("douyin", "抖音"), ("jd", "jd"), ("有赞", "youzan")]
        old = "event: order\ncolumns: {n: field order_no, m: id member, a: field amount, s: source, c: field channel}"
        old += "\naccept: {display_names s: yes, display_names c: yes}"
        rows = "".join(f"B10000{i},o{i},5,{source},{channel}\n" for i, (source, channel) in enumerate(stored))
        c.json("import", self.write("o.csv", f"n,m,a,s,c\n{rows}".encode()), "--map", self.write("o.yml", old.encode()))
        self.guess(head + "".join(f"\nA10000{i},m{i},{DAY} 10:00:00,1{i},{name}"
                                  for i, name in enumerate(["天猫", "抖音", "京东", "有赞"])) + "\n")
        for by, values in zip(["channels", "order.channel(30d)"], zip(*stored)):
            lines = c.ctl("report", "true", "--by", by).stdout.splitlines()[1:]
            self.assertEqual(dict(map(str.split, lines)), dict.fromkeys(values, "2"))

    def test_senders_with_fewer_rights(self):
        c, text = self.cluster, "会员号,导购,skin\nm1,王芳,干性\n"
        self.label()
        answer = c.http("POST", "/v1/imports/preview", form(file="会员号,导购\nm1,王芳\n"), key="till", headers=TYPE)
        self.assertIn('"g1"', json.dumps(json.loads(answer.body)["reconciliation"]["stops"]))
        hidden = c.http("POST", "/v1/imports/preview", form(file=text), key="till", headers=TYPE)
        self.assertNotIn("dry", str(hidden.body))
        c.ctl("key", "add", "--name", "shop", "--roles", "reader,writer")
        key = ("--key", f"{c.folder}/keys/shop.key")
        c.wait(lambda: c.ctl("count", "true", *key, check=False).returncode == 0, "the key is read")
        told = c.ctl("import", self.write("k.csv", text.encode()), "--guess", "--preview", *key)
        self.assertIn("display names stay as they are", told.stderr)

    def test_names_and_dates_are_settled_in_chinese(self):
        def stops():
            return browser.script("return [...document.querySelectorAll('.data-stops select')].map(s => s.ariaLabel)")

        self.label()
        browser = self.browser("admin", language="zh")
        browser.open("data")
        rows = "".join(f"A10000{i},m{i},04/03/{int(DAY[:4]) - 1},1{i}:00:00,{10 + i},{name},绿茶,1,人民币\n"
                       for i, name in enumerate(["王芳"] * 5 + ["李娜"]))
        self.give(browser, "a.csv", f"订单号,会员号,销售日期,销售时间,实付金额,导购,商品编码,数量,币种\n{rows}".encode())
        browser.see("日在前", "放弃这 6 行", "合并为：时间", "\n无法确定日和月", "2 项待确认")
        self.assertNotRegex(browser.find(".data-stops").text, "[a-z]{2}|确认无误")
        self.assertNotIn("date and time", browser.text())
        before, menu = stops(), browser.find("select", "销售日期 文件中有大量行将因同一原因被拒绝")
        menu.send_keys(webdriver.Keys.DOWN)
        browser.see("王芳 → g1", "绿茶 → s1", "1 项待确认")
        self.assertEqual((stops(), browser.driver.switch_to.active_element), (before, menu))
        self.assertIsNone(browser.peek("button", "开始导入"))
        browser.choose("导购: 李娜 该显示名称可能对应多个取值", "→ g3")
        browser.see("未发现问题", "导购 王芳", "商品数 1")
        self.assertNotIn("currency", browser.text())
        browser.check_access()
        browser.click("保存对应关系")
        self.assertIn('"李娜":"g3"', browser.downloaded()[1].decode())

        browser.click("更换文件")
        self.give(browser, "b.csv", "会员号,入会日期,导购,标签\nb1,2019-03-01,小王,达人;爱用券\n".encode())
        browser.see("入会日期不会保留", "请留意")
        browser.fill("小王: 导入为", "王芳" + webdriver.Keys.TAB)
        browser.see("小王 → g1")
        browser.choose("入会日期", "新建字段…")
        browser.click("添加字段")
        browser.see("未发现问题", "入会日期 2019-03-01")
        browser.click("开始导入")
        browser.see("导入完成")
        self.assertEqual(self.cluster.count("joined = 2019-03-01 and guide = g1 and tag(kol) and tag(coupon)"), 1)

    def test_the_figures_of_messy_files_add_up(self):
        browser = self.browser("admin")
        browser.open("data")
        for seed in range(3):
            rng = random.Random(seed)
            text = "订单号,会员号,下单时间,订单金额,币种,订单状态,商品编码,数量,拒收\n"
            fates = {fate: [] for fate in ("Counted", "Cancelled", "Not paid yet", "Refused")}
            cells = noes = 0
            for i in range(120):
                lines, amount, no = rng.choice([1, 1, 2, 3]), 2 * rng.randint(5, 400), rng.choice("是否否")
                currency, rate = rng.choice([("人民币", 1), ("CNY", 1), ("", 1), ("港币", .5)] * 4 + [("美元", 0), ("贝壳", 0)])
                status, fate = rng.choice([("已完成", "Counted")] * 2 + [("已退款", "Cancelled"), ("待付款", "Not paid yet")])
                day = rng.choice([DAY] * 20 + ["2099-01-01", "昨天"])
                is_refused = fate != "Not paid yet" and (not rate or day != DAY)
                fates["Refused" if is_refused else fate].append((lines, int(amount * rate)))
                cells, noes = cells + amount, noes + (no == "是")
                text += "".join(f"A{seed}{i:05},m{seed}x{i},{day} 10:00:00,{amount},{currency},{status},s{k},1,{no}\n"
                                for k in range(lines))
            self.give(browser, f"{seed}.csv", f"{text}合计,,,{cells},,,,,\n".encode())
            browser.choose("拒收", "Opt-out (yes, or its time) · marketing")
            sums = {fate: [sum(part) for part in zip(*orders)] for fate, orders in fates.items()} | {"Left out": [1, 0]}
            rows, money = sums["The whole file"] = [sum(part) for part in zip(*sums.values())]
            browser.see("marketing No", f"differ by {cells - money:,}.")
            self.assertCountEqual(browser.find("table", "Totals").text.splitlines()[1:],
                                  [f"{fate} {n} {amount:,}" for fate, (n, amount) in sums.items()])
            browser.click("Start the import")
            new, cancelled, unpaid, refused = map(len, fates.values())
            browser.see(f"{rows} rows = Imported {new + cancelled} + Refused {refused} + Unpaid or left out "
                        f"{unpaid + 1} + Further rows of these orders {rows - 121}",
                        f"The other {cancelled} imported", "Opt-outs taken from rows that were refused or left out")
            counted = f"{sums['Counted'][1]:,}"
            self.assertEqual(browser.find("table", "Changes to orders").text.splitlines()[1], f"New {new} 0 {counted}")
            if seed == 0:
                browser.check_access()
            browser.click("Undo this import…")
            self.assertEqual(browser.find("section", "Taken away").text.splitlines()[1:5],
                             ["Order", str(new), "Order · Amount", counted])
            browser.see(f"People who lose an opt-out, unless you keep it: {noes}.")
            if seed == 0:
                browser.check_access()
            browser.click("Cancel")
            browser.click("Import another file")


if __name__ == "__main__":
    unittest.main()
