"""The dashboard and a guide's day, in Chinese."""
import datetime
import json
import os
import unittest

from browser import WIDE, ConsoleTest, session_headers
from test_console_desk import NAMES, NARROW, NOW, OVERFLOWS, SCHEMA, ZONE, member, order

TODAY = NOW.date()
TASKS = "  task: {fields: {name: enum, guide: enum}, metrics: [count], keep_days: 400}\n"
TILES = "return [...document.querySelectorAll('.reports-board h2')].map((e) => e.innerText)"
SHORTEN_REFRESH = "const real = setTimeout; window.setTimeout = (run, ms) => real(run, ms === 300000 ? 500 : ms)"


def day(ahead):
    return TODAY + datetime.timedelta(ahead)


def events():
    def celebrant(n, name, ahead, *tasks, guide="g1"):
        return member(n, name, guide, birth=f"1988-{day(ahead):%m-%d}", city="上海" if n % 2 else "杭州") | {
            "tags": [f"task:{task}" for task in tasks]}

    return [celebrant(1, "张伟", 2, "birthday"), celebrant(2, "李娜", 5), celebrant(3, "王芳", -3, "birthday"),
            celebrant(4, "陈静", 40, "win_back"), celebrant(9, "扎西", 0, "birthday", guide="g2"),
            order(1, "A1", TODAY, 120), order(2, "A2", TODAY, 80), order(1, "A3", day(-9), 500),
            order(9, "A4", TODAY, 7000, "g2")]


class BoardTest(ConsoleTest):
    options = {"schema": SCHEMA.replace("consents:", TASKS + "consents:"), "secure": True, "timezone": ZONE}
    accounts = [("wang", "guide", "--scope", "guide = g1", "--assign", "guide=g1"), ("head", "analyst"),
                ("shop", "analyst", "--scope", "guide = g1", "--mask", "city")]

    def look(self, b, name):
        """Ends at the phone's width."""
        for size in (1440, 900), NARROW:
            b.resize(size)
            b.wait(lambda: not b.script(OVERFLOWS), "the page fits")
            b.check_access()
            if folder := os.environ.get("ONEID_SCREENSHOTS"):
                b.screenshot(f"{folder}/{name}-{size[0]}.png", size)
        self.assertIsNone(b.peek("[role=alert]"), b.text())

    def test_a_guides_day(self):
        def contact(title, place, name):
            b.wait(lambda: b.script(NAMES) == ["张伟", "王芳", "陈静", "张伟", "李娜"], "the lists keep their rows")
            b.click("标记已联系", b.find("section", title).find_elements("css selector", ".guide-customer")[place])
            b.see(f"{name}的任务已完成")

        self.cluster.events(events())
        b = self.browser("wang", language="zh", size=NARROW)
        b.see(f"{day(2).month}月{day(2).day}日 · 2 天后生日", "生日已过", "5 天后生日")
        self.assertEqual(b.find(".stats").text.split(), ["销售额", "¥200.00", "订单数", "2"])
        self.look(b, "today")
        contact("待办：沉睡唤醒", 0, "陈静")
        contact("一周内过生日", 0, "张伟")
        contact("待办：生日关怀", 1, "王芳")
        self.assertIsNone(b.peek("button", "标记已联系", b.find("section", "待办：生日关怀")))
        b.driver.refresh()
        b.see("没有待办任务", "李娜")
        self.assertEqual(self.cluster.count("count(task where guide = g1, 2d) = 1 and count(note, 2d) = 0"), 3)
        self.assertEqual(self.cluster.count('tag("task:birthday") or tag("task:win_back")'), 1)
        b.click("标记已联系")
        self.cluster.wait(lambda: self.cluster.count("count(note, 2d) = 1") == 1, "a contact without a task is a note")

        self.cluster.events([{"message_id": "call1", "ids": {"member": "m1"}, "tags": ["task:win_back"]}])
        b.script(SHORTEN_REFRESH)
        b.click("客户")
        b.see("全部 4", "沉睡唤醒 1")
        self.cluster.events([{"message_id": "call2", "ids": {"member": "m2"}, "tags": ["task:win_back"]}])
        b.see("沉睡唤醒 2")

    def test_the_dashboard(self):
        def save(name, kind, expr="true", pinned=True, **options):
            body = {"kind": kind, "expr": expr, "options": options, "pinned": pinned}
            answer = self.cluster.http("PUT", f"/v1/reports/{name}", body, None, headers)
            self.assertEqual(answer.status, 204, json.dumps(body))

        self.cluster.events(events())
        headers = session_headers(self.cluster, "head")
        b = self.browser("head", language="zh", size=WIDE)
        b.click("看板")
        b.see("看板上还没有报表")
        b.click("销售")
        b.click("保存报表")
        b.fill("名称", "0 导购业绩")
        b.click("放到看板")
        b.click("保存")
        b.see("已保存“0 导购业绩”")
        for n, kind in enumerate(["cohorts", "funnel", "rfm", "trend", "flows"], 1):
            save(n, kind)
        save(6, "sales", by="", second="order.guide")  # a draft keeps its second field when the first is cleared
        save(7, "sales", by="", unit="day", range="7d")
        save(8, "report", by="city")
        save(9, "report", 'city = "上海"', by="")
        save(10, "sales", range=7)
        save(11, "later")
        save(12, "sales", pinned=False, by="city")
        b.click("看板")
        b.wait(lambda: b.script(TILES) == ["0 导购业绩", *map(str, range(1, 12))], "twelve tiles stand in order")
        b.see("7,700.00", "杭州")
        self.look(b, "dashboard")
        self.assertEqual(b.text().count("无法显示此类报表"), 2)
        self.assertNotIn("无权查看的字段", b.text())

        b.click("已保存的报表")
        b.click("把“12”放到看板")
        b.see("看板最多放 12 张报表")
        b.click("把“11”移出看板")
        b.wait(lambda: len(b.script(TILES)) == 11, "the tile leaves")
        b.click("把“12”放到看板")
        b.wait(lambda: b.script(TILES)[-1] == "12", "the tile takes its place")

        b = self.browser("shop", language="zh", size=WIDE)
        b.click("看板")
        b.see("¥700.00")
        b.wait(lambda: b.text().count("无权查看的字段") == 3, "the three reports of cities are withheld")
        self.look(b, "dashboard-of-a-shop")
        self.assertNotRegex(b.text(), "7,700|7,000|上海|杭州")
        b.click("查看明细", b.find("section", "0 导购业绩"))
        b.see("下载 CSV")


if __name__ == "__main__":
    unittest.main()
