"""The console in Chinese, for a guide on a phone and for a service desk."""
import datetime
import json
import os
import time
import unittest

from browser import ConsoleTest
from harness import PATIENT
from test_activity import zone_at_noon
from test_internet import closed_routes_in

ZONE, NOW = zone_at_noon()
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone, search: last4}
traits:
  - {name: name, type: string, search: true}
  - {name: gender, type: enum}
  - {name: birth, type: date, merge: source_priority, sources: [desk, crm]}
  - {name: city, type: enum, merge: source_priority, sources: [crm]}
  - {name: guide, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
events:
  order:
    key: order_no
    search: true
    history_days: 400
    fields: {order_no: text, amount: number, guide: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
  note:
    key: note_id
    history_days: 400
    fields: {note_id: text, text: text, author: text}
    metrics: [count]
    keep_days: 400
consents: {marketing: [email, sms]}
currency: CNY
"""
NARROW = (375, 667)
NOTE = "宝宝 6 个月，下周换二段奶粉。\n<img src=x onerror=alert(1)>"
NAMES = "return [...document.querySelectorAll('.person-brief strong')].map((e) => e.innerText)"
OVERFLOWS = "return [...document.querySelectorAll('html, dialog')].some((e) => e.scrollWidth > e.clientWidth)"
LOSE_ANSWER = """
const real = fetch;
window.fetch = async (url, options) => {
    const answer = await real(url, options);
    if (!url.endsWith('/adjust')) return answer;
    window.fetch = real;
    throw new TypeError('lost');
};
"""


def member(n, name, guide="g1", **traits):
    return {"source": "crm", "ids": {"member": f"m{n}", "phone": f"1390018{n:04}"},
            "traits": {"name": name, "guide": guide, **traits}}


def order(n, number, day, amount, guide="g1"):
    return {"source": "pos", "ids": {"member": f"m{n}"}, "ts": f"{day}T00:00:00",
            "event": {"name": "order", "order_no": number, "amount": amount, "guide": guide}}


def events():
    """张伟 bought on 25 days of last month, so a report by day would need the right to export."""
    today = NOW.date()
    last_month = today.replace(day=1) - datetime.timedelta(1)
    yield {**member(1, "张伟", gender="male", birth=f"1988-{today + datetime.timedelta(3):%m-%d}", city="上海"),
           "tags": ["community"], "counters": {"points": 100}, "ts": int(time.time() * 1000) - 60_000}
    yield member(2, "李娜", birth=f"1988-{today + datetime.timedelta(30):%m-%d}")
    yield {**member(9, "扎西", "g2", birth=f"1988-{today:%m-%d}"), "tags": ["高原"]}
    yield from (member(n, "王芳") for n in range(100, 121))
    yield from (order(1, f"A{day}", last_month.replace(day=day), 48) for day in range(1, 26))
    yield order(1, "B1", last_month, 500, "g2")
    yield order(2, "B2", today - datetime.timedelta(120), 300)
    yield order(9, "B3", last_month, 7000)


class CounterTest(ConsoleTest):
    options = {"schema": SCHEMA, "secure": True, "timezone": ZONE}
    accounts = [("wang", "guide", "--scope", "guide = g1", "--assign", "guide=g1", "--daily", "enrol=2,reveal=30"),
                ("li", "desk", "--daily", "points=500")]

    def person(self, key):
        return self.cluster.json("get", key)

    def shows(self, b, *texts):
        b.see(*texts)
        b.settle()
        self.assertFalse(b.script(OVERFLOWS))

    def lists(self, b, names):
        b.wait(lambda: b.script(NAMES) == names, f"the list has {names}")

    def confirm(self, b, button, reason=None):
        if reason:
            b.choose("原因", reason)
        b.click(button)
        b.wait(lambda: not b.peek("footer"), "the dialog closes")

    def test_a_guide_on_a_phone(self):
        self.cluster.events(list(events()))
        b = self.browser("wang", language="zh", size=NARROW)
        self.check_lists(b)
        self.check_sales(b)
        self.check_enrolling(b)
        self.check_tags_and_notes(b)
        self.assertNotIn("status=403", self.cluster.log("gateway-1"))
        self.assertEqual(closed_routes_in(self.cluster.log("gateway-1")), set(), "see docs/internet.md")
        self.check_outsiders(b)

    def check_lists(self, b):
        b.click("客户")
        self.shows(b, "我的客户", "全部 23", "累计 ¥1,700", "139****0001", "录入会员 2 / 2")
        self.assertEqual(b.find("nav").text.split(), ["今日", "客户", "我的业绩"])
        self.lists(b, ["张伟", "李娜"] + ["王芳"] * 18)
        b.click("下一页")
        self.lists(b, ["王芳"] * 3)
        b.click("沉睡客户 1")
        self.lists(b, ["李娜"])
        b.click("近期生日 1")
        self.shows(b, "天后生日")
        self.lists(b, ["张伟"])
        b.find(".person-brief").click()
        b.click("查看完整的手机号 +86139****0001")
        self.shows(b, "+8613900180001", "社群")
        b.click("积分")
        self.shows(b, "余额")
        self.assertNotRegex(b.script("return document.body.textContent"), "合并|调整积分|修改资料|登记退订")
        b.click("客户")
        self.lists(b, ["张伟"])

    def check_sales(self, b):
        b.click("我的业绩")
        b.click("上月")
        self.shows(b, "8,200.00", "含已转出客户的订单")
        self.assertEqual(b.find(".stats").text.split()[1::2], ["8,200.00", "26", "2", "315.38"])
        weeks = b.find("tbody").text.splitlines()
        self.assertEqual(sum(int(week.split()[-1]) for week in weeks), 26)
        for period in ("今天", "本周", "今年"):
            b.click(period)
            self.shows(b, "客单价")

    def check_enrolling(self, b):
        b.click("客户")
        b.click("录入会员")
        for slip in ("139 0018 567", "+86 139-0018-567", "１３９００１８５６７８９"):
            b.fill("手机号", slip + "\n")
            self.shows(b, "应为 11 位")
        b.fill("手机号", "239\n")
        b.find("[role=alert]")
        b.fill("手机号", "139 0018 0002\n")
        self.shows(b, "已经是您的客户", "李娜")
        b.fill("手机号", "139 0018 5678")
        b.fill("姓名", "陈静")
        b.choose("性别", "女")
        b.fill("生日", "1992-03-04")
        self.confirm(b, "确认录入")
        b.find("h1", "陈静")
        self.assertEqual(self.person("phone:13900185678")["traits"],
                         {"name": "陈静", "gender": "female", "birth": "1992-03-04", "guide": "g1"})

    def check_tags_and_notes(self, b):
        b.click("编辑标签")
        b.click("社群")
        b.fill("新标签", "孕妈，敏感肌")
        self.shows(b, "新标签")
        self.assertNotIn("高原", b.text())
        self.confirm(b, "保存")
        b.see("敏感肌")
        b.click("编辑标签")
        b.click("孕妈")
        self.confirm(b, "保存")
        self.assertCountEqual(self.person("phone:13900185678")["tags"], ["community", "敏感肌"])
        b.click("写备注")
        b.fill("备注内容", NOTE)
        self.confirm(b, "保存")
        self.shows(b, NOTE, "wang · ")

    def check_outsiders(self, b):
        for text in ("13900180009", "扎西", "0009", "B3"):
            b.fill("查找客户", text + "\n")
            b.see("没有找到这位客户", "只能搜索到您名下的客户")
        before = self.person("member:m9")
        b.open("person", before["one_id"])
        b.wait(lambda: "陈静" not in b.text(), "the customer is closed")
        self.shows(b)
        self.assertNotIn("扎西", b.text())
        b.click("客户")
        b.click("录入会员")
        b.fill("手机号", "13900180009\n")
        self.shows(b, "未能加入您的客户", "录入会员 0 / 2")
        self.assertEqual(self.person("member:m9"), before)
        b.fill("手机号", "13900187777\n")
        self.shows(b, "已超出今日额度", "全部 24")

    def test_a_desk(self):
        self.cluster.events(list(events()))
        b = self.browser("li", language="zh")
        self.check_search(b)
        self.check_first_screen(b)
        self.check_points(b)
        self.check_corrections(b)
        with open(os.path.join(self.cluster.folder, "data", "router-1.audit.jsonl"), encoding="utf-8") as f:
            lines = [line for line in map(json.loads, f) if (line["action"], line["outcome"]) == ("adjust", "OK")]
        self.assertEqual([(line["reason"], *line["changes"]) for line in lines],
                         [("goodwill", "points +300"), ("correction", "points -200"), ("correction", "trait birth"),
                          ("customer_request", "opt_out marketing.sms")])
        self.check_wrong_merge(b)

    def check_wrong_merge(self, b):
        """Case 03: the note goes with the caller's phone, and both keep the opt-out."""
        def write(note):
            b.click("写备注")
            b.fill("备注内容", note)
            self.confirm(b, "保存")
            b.see(note)

        c, both = self.cluster, ("member:m2", "phone:13900180002")
        b.fill("查找客户", "13900180002\n")
        b.find("h1", "李娜")
        write("for the caller")
        b.click("登记退订")
        b.click("营销 · 短信")
        self.confirm(b, "确认退订", "客户本人要求")
        c.ctl("unlink", *both, "--yes", *PATIENT)
        write("for the page")
        self.assertEqual([[item["fields"]["text"] for item in c.json("history", key, "--event", "note")["items"]]
                          for key in both], [["for the page"], ["for the caller"]])
        self.assertEqual([self.person(key)["consents"]["marketing.sms"] for key in both], [False, False])

    def check_search(self, b):
        self.lists(b, ["张伟"])  # a sample has orders, and not notes
        b.fill("查找客户", "王芳\n")
        self.shows(b, "请同时输入姓名和手机号后四位", "139****01")
        for text, name in (("王芳 0107", "王芳"), ("B3", "扎西"), ("0002", "李娜"), ("张伟", "张伟")):
            b.fill("查找客户", text + "\n")
            b.find("h1", name)

    def check_first_screen(self, b):
        for size in (NARROW, (1440, 800)):
            b.resize(size)
            self.shows(b, "最近活跃")
            for name in ("调整积分", "修改资料", "写备注", "编辑标签", "登记退订"):
                self.assertLess(b.find("button", name).rect["y"], size[1] - 100, name)
            self.assertNotRegex(b.text(), "暂无|所在人群")
            b.check_access()
        self.assertIsNone(b.peek("a", "拨打"))
        b.click("查看完整的手机号 +86139****0001")
        self.assertEqual(b.find("a", "拨打").get_attribute("href"), "tel:+8613900180001")

    def check_points(self, b):
        b.click("调整积分")
        b.fill("数量", "300")
        b.fill("工单号（选填）", "CS-81")
        self.shows(b, "积分 500 / 500", "100 → 400")
        self.assertIsNone(b.peek("[type=submit]"))
        b.choose("原因", "客户关怀")
        b.check_access()
        b.script(LOSE_ANSWER)
        b.click("增加 300 积分")
        b.see("操作可能已经生效")
        self.assertFalse(b.find("input", "数量").is_enabled())
        self.confirm(b, "增加 300 积分")
        b.see("客户关怀 操作人 li · 工单 CS-81")
        self.assertEqual(self.person("member:m1")["counters"], {"points": 400})
        b.click("调整积分")
        b.fill("数量", "201")
        b.choose("原因", "更正错误")
        self.shows(b, "超出今日额度：今天还可调整 200")
        self.assertIsNone(b.peek("[type=submit]"))
        b.click("扣减")
        b.fill("数量", "200")
        self.confirm(b, "扣减 200 积分")
        b.see("更正错误 操作人 li")
        self.assertEqual(self.person("member:m1")["counters"], {"points": 200})

    def check_corrections(self, b):
        b.click("修改资料")
        b.choose("修改项目", "城市")
        b.choose("修改为", "其他（手动输入）…")
        b.fill("修改为", "苏州")
        b.choose("原因", "更正错误")
        b.click("保存")
        self.assertNotRegex(b.find("[role=alert]").text.splitlines()[0], "[a-z]")
        self.shows(b, "当前：上海")
        b.choose("修改项目", "生日")
        b.fill("修改为", "1990-05-01")
        self.confirm(b, "保存")
        b.click("登记退订")
        b.click("营销 · 短信")
        self.shows(b, "须由客户本人重新授权")
        b.choose("原因", "客户本人要求")
        for phone in ("13900180001", "8613900180001", "139-0018-0001", "T13900180001", "02162345678", "4155550123"):
            b.fill("工单号（选填）", phone)
            b.see("电话号码不能记入审计日志")
            self.assertIsNone(b.peek("[type=submit]"))
        for typed, kept in (("202701020007", "T-2701020007"), ("20417", "T-20417")):
            b.fill("工单号（选填）", typed)
            b.see(f"将记录为 {kept}")
            self.assertEqual("只保留后 10 位" in b.text(), typed not in kept)
        self.confirm(b, "确认退订")
        self.shows(b, "1990-05-01", "已撤回", "上海")
        b.click("授权记录")
        b.see("操作人 li · 工单 T-20417")
        self.assertNotRegex(b.text(), "未注明时间|account:")


if __name__ == "__main__":
    unittest.main()
