"""Walks the Chinese pages on the shipped schema and the demo's data, and finds English words."""
import csv
import io
import re
import unittest

from browser import confirmed, session_headers
from tour import ROOT, demo
from test_console_data import FileTest

# All that a reader sees or hears, but for code. A row's button may name its code.
WORDS = """
const isShown = (e) => (e.closest('select') ?? e).checkVisibility() && !e.closest('code, pre, textarea, .mono');
return [...document.body.querySelectorAll('*')].filter(isShown).flatMap((e) => [
    ...[...e.childNodes].filter((node) => node.nodeType === Node.TEXT_NODE).map((node) => node.data),
    e.ariaLabel?.replace(e.closest('tr')?.querySelector('code, .mono')?.innerText ?? '', ''),
    e.getAttribute('label'), e.placeholder, e.matches('[role=combobox]') && e.value,
]).filter(Boolean);
"""
# Not a part of an address, a file's name or an id, and no abbreviation.
ENGLISH = re.compile(r"(?<![\w./:*@-])(?![a-f]{8})[A-Za-z][a-z_]{2,}(?![\w/*@-]|[.:]\S)", re.ASCII)
# Products, and the names of this cluster and its accounts.
NAMES = {"oneid", "oneidctl", "English", "Excel", "Kafka", "Webhook", "App", "gzip",
         "test", "admin", "agent", "analyst"}
# Names that a page must spell as they are stored.
MEANT = {"#/person/": "tb_lin_yue", "#/data/feeds": "feeds", "#/settings/webhooks": "webhook_targets"}
MEMBERS = "手机号,姓名,性别,积分\n13900001111,张伟,女,10\n139,李娜,男,很多\n"


class ChineseTest(FileTest):
    maxDiff = None

    def setUp(self):
        shipped = (ROOT / "cluster.yml").read_text(encoding="utf-8")
        self.options = {"schema": shipped[shipped.index("\nidentities:"):]}
        super().setUp()
        self.cluster.ctl("import", "-", "--backfill", "--deadline", "60000",
                         data=demo("--persons", "150", "--events", "1200"))
        self.cluster.ctl("segment", "define", "女会员", "gender = female and level >= silver and channel(wechat)")
        self.b = self.browser("admin", language="zh")
        self.found = {}

    def look(self, *meant):
        self.b.settle()
        place = self.b.script("return location.hash")
        allowed = NAMES.union(meant, *(names.split() for start, names in MEANT.items() if place.startswith(start)))
        for text in self.b.script(WORDS):
            if set(ENGLISH.findall(text)) - allowed:
                self.found.setdefault(text, place)
        for text in re.findall(r".*。 .*。", self.b.text()):  # Chinese has no space between sentences
            self.found.setdefault(text, place)

    def go(self, place):
        self.b.driver.execute_async_script(
            "location.hash = arguments[0]; requestAnimationFrame(() => requestAnimationFrame(arguments[1]))", place)
        self.b.settle()

    def downloaded(self):
        return list(csv.reader(io.StringIO(self.b.downloaded()[1].decode("utf-8-sig"))))

    def test_no_page_has_english(self):
        self.walk()
        self.import_a_file()
        self.run_an_automation()
        self.export_an_audience()
        self.download_a_report()
        self.assertEqual(self.found, {})

        self.b.set_look("en", "light")
        self.look()
        self.assertIn("Download CSV", self.found)

    def walk(self):
        """Each page of the navigation and each of its tabs, so also those that come later."""
        b = self.b
        person = self.cluster.json("get", "phone:13912340001")["one_id"]
        places = b.script("return [...document.querySelectorAll('nav a')].map((a) => a.hash)")
        self.assertIn("#/settings", places)
        for place in [*places, f"#/person/{person}"]:
            self.go(place)
            self.look()
            tabs = "[...document.querySelector('main .tabs')?.children ?? []]"
            for i in range(1, b.script(f"return {tabs}.length")):
                self.go(b.script(f"{tabs}[{i}].click(); return location.hash"))
                self.look()

    def import_a_file(self):
        self.go("#/data")
        self.give(self.b, "会员.csv", MEMBERS.encode())
        self.b.find(".data-rows")
        self.look("crm", "tmall")

    def run_an_automation(self):
        self.go("#/automations/new/level_reached")
        self.look()
        self.b.click("检查并启动…")
        self.b.see("当前符合条件")
        self.look()
        self.b.click("启动")
        self.b.find("button", "暂停")
        self.look()

    def export_an_audience(self):
        b = self.b
        self.go("#/audiences/saved/女会员")
        b.see("银卡")
        self.look()
        for form, heads in (("CSV（用 Excel 打开）", ["One-ID", "性别", "手机号"]),
                            ("CSV（供其他系统导入）", ["one_id", "gender", "phone"])):
            for name in ("导出", "手机号", "性别"):
                b.click(name)
            b.choose("文件格式", form)
            self.look("Lines")
            b.click("下载")
            head, *rows = self.downloaded()
            self.assertEqual(head, heads)
            self.assertEqual([row[1] for row in rows], ["female"] * self.cluster.count("segment(女会员)"))

        picker = b.find("[role=combobox]")
        picker.send_keys("\b\b天猫")
        b.find("[role=option]", "天猫")
        picker.send_keys("\t")
        b.find("output[data-for*='channel(tmall)']")

    def download_a_report(self):
        b, c = self.b, self.cluster
        labels = {"gender": {"zh": "=称呼"}, "gender.female": {"zh": "<b>女士"}}
        answer = c.http("PUT", "/v1/labels", {"labels": labels}, None, confirmed(c, session_headers(c, "admin")))
        self.assertEqual(answer.status, 200, answer.body)
        self.go("#/reports/report")
        b.click("手动输入：分组维度")
        b.fill("分组维度", "gendr ")
        b.see("未定义的属性", "是否想写“gender”？")
        self.look("gendr", "gender")
        b.fill("分组维度", "gender ")
        b.see("<b>女士")
        self.look()
        b.click("下载 CSV")
        head, *rows = self.downloaded()
        self.assertEqual(head[:4], ["'=称呼", "会员数", "订单人数", "订单金额合计"])
        self.assertEqual([row[:2] for row in rows[:2]],
                         [["<b>女士", str(c.count("gender = female"))], ["男", str(c.count("gender = male"))]])


if __name__ == "__main__":
    unittest.main()
