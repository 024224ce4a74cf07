"""In Chinese, the forms set up cards, kept levels and gifts, and an automation gives coupons and takes them back."""
import os
import unittest

from browser import PASSWORD, session_headers
from test_console_data import FileTest

SCHEMA = """identities: [{name: member, limit: 1}]
traits:
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: year_spend, type: counter, expires: {months: 12, at: month_end}}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: year_spend, of: amount, rate: 1, from: 2020-01-01}
""" + "".join(f"      - {{counter: points, gives: {n}, from: 2020-01-01, until: 2020-01-02}}\n"
              for n in range(1, 41)) + """
levels: {by: year_spend, steps: {silver: 1000, gold: 5000}}
"""
KIND = {"title": "满100减20", "off": 20, "min_spend": 100, "valid": {"days": 7}}


class GiftFormsTest(FileTest):
    options = {"schema": SCHEMA, "secure": True}

    def api(self, method, path, body=None):
        answer = self.cluster.http(method, path, body, None, self.admin)
        self.assertEqual(answer.status, 200, answer.json)
        return answer.json

    def order(self, member, number, **fields):
        self.cluster.events([{"ids": {"member": member}, "event": {"name": "order", "order_no": number, **fields}}])

    def reach(self, expr, members):
        self.cluster.wait(lambda: self.cluster.count(expr) == members, f"{members} have {expr}")

    def look(self, name):
        self.b.check_access()
        if folder := os.environ.get("ONEID_SCREENSHOTS"):
            self.b.screenshot(f"{folder}/{name}.png")

    def options_of(self, name):
        return self.b.script("return [...arguments[0].options].map((o) => o.value)", self.b.find("select", name))

    def save(self):
        self.b.click("保存")
        self.b.wait(lambda: not self.b.peek("h2", "变更预览"), "the programme is saved")

    def walk(self, *steps):
        self.admin = session_headers(self.cluster, "admin")
        self.api("PUT", "/v1/coupon-kinds/off20", KIND)
        self.b = self.browser("admin", language="zh")
        for step in steps:
            step(self.b)

    def test_the_programme_and_an_automation(self):
        self.walk(self.set_up_levels, self.set_up_rules, self.earn, self.automate, self.take_back,
                  self.lower_a_threshold)

    def test_an_import_and_an_account(self):
        self.walk(self.map_columns, self.allow_a_desk)

    def set_up_levels(self, b):
        b.open("programme", "levels")
        b.click("滚动保级：每次消费达标后，等级保留 12 个月")
        for older in ("计数型优惠券", "添加付费等级", "允许导入原有等级", "到期重新评定"):
            self.assertNotIn(older, b.text())
        b.click("添加会员卡")
        b.fill("名称", "尊享卡")
        b.fill("会员卡的商品编码", "PLUS\t")
        b.click("确定")
        b.find("[role=group]", "尊享卡")
        self.look("levels")

    def set_up_rules(self, b):
        b.click("积分规则")
        b.click("新建规则")
        b.click("尊享卡")
        b.see("取较高者")
        b.click("确定")
        b.click("新建规则")
        b.choose("发放", "等级 · 金卡")
        self.look("rule")
        b.choose("发放", "优惠券 · 满100减20")
        b.fill("扣除退款后至少（可不填）", "300")
        b.click("确定")
        b.choose("会员卡", "尊享卡")
        b.find("b", "398")
        self.assertIsNone(b.peek("b", "× 1"))
        b.fill("金额", "300")
        b.find("b", "× 1")
        self.look("rules")
        b.click("预览变更…")
        b.see("扣除退款后满 300 元，每笔订单得 1 × “满100减20”", "会员卡：尊享卡", "滚动保级")
        self.look("review")
        self.save()
        programme = self.api("GET", "/v1/schema/programme")["programme"]
        self.assertEqual((programme["levels"]["keep"], programme["levels"]["cards"]), ("rolling", ["card_1"]))
        self.assertEqual(list(programme["events"]), ["order"])
        self.assertIn("from", programme["events"]["order"]["rated"])
        self.assertEqual(len(programme["events"]["order"]["earn"]), 45)

    def earn(self, b):
        self.order("M1", "A1", amount=99, lines=[{"sku": "PLUS", "qty": 1, "amount": 99}])
        self.reach("card(card_1)", 1)
        self.order("M1", "A2", amount=4000)
        self.reach("points = 8099 and count(coupon.unused) = 1", 1)

    def automate(self, b):
        b.open("automations", "new")
        b.click("编辑文本", b.find("section", "进入条件"))
        b.fill("进入条件", "level >= gold")
        b.fill("名称", "gold_gift")
        b.click("发优惠券")
        b.choose("发放内容", "满100减20")
        b.click("添加操作")
        row = b.script("return [...document.querySelectorAll('.automations-step .audiences-row')].at(-1)")
        b.choose("操作", "赠送会员卡", row)
        b.choose("发放内容", "尊享卡", row)
        b.fill("时长", "7")
        b.click("进入条件")
        b.fill("优惠券预算（张）", "100")
        self.look("automation")
        b.click("检查并启动…")
        b.see("发放“满100减20”，发放“尊享卡”，7 天", "“满100减20”每人面值")
        self.look("dry-run")
        b.click("启动")
        b.see("运行中")
        definition = self.api("GET", "/v1/automations/gold_gift")["definition"]
        self.assertEqual((definition["take_back"], definition["budget"], definition["steps"]), (
            "30d", {"coupons": 100}, [{"name": "发券1", "coupon": "off20", "grant": {"card": "card_1", "days": 7}}]))
        b.click("编辑")
        b.click("检查并保存…")
        b.click("保存修改")
        b.see("运行中")
        self.assertEqual(self.api("GET", "/v1/automations/gold_gift")["definition"], definition)

    def take_back(self, b):
        for member in ("M2", "M3"):
            self.order(member, member, amount=6000)
        self.reach("card(card_1)", 3)
        self.order("M2", "M2", refund="R1")
        self.reach("card(card_1)", 2)
        b.click("刷新")
        b.see("已收回", "已发放优惠券\n1")
        self.look("results")

    def lower_a_threshold(self, b):
        b.open("programme", "levels")
        b.fill("门槛", "4000", b.find("[role=group]", "金卡"))
        b.click("预览变更…")
        b.see("将有 1 位会员立即进入自动化“gold_gift”")
        b.click("排除这些会员")
        self.look("thresholds")
        self.save()
        self.order("M4", "M4", amount=4500)
        self.reach("count(coupon.unused where campaign = gold_gift) = 1", 2)
        self.assertEqual(self.cluster.count("points = 8099 and count(coupon where campaign = gold_gift, 7d) = 0"), 1)

    def map_columns(self, b):
        b.open("data")
        self.give(b, "订单.csv", "会员号,订单号,金额,备注\nM1,B1,100,\n".encode())
        b.choose("每行数据是", "一条事件：订单")
        b.wait(lambda: {"grant level", "grant until", "coupons"} <= set(self.options_of("备注")), "they are offered")
        self.assertEqual([event for event in self.options_of("每行数据是") if not event.startswith("order")], [""])

    def allow_a_desk(self, b):
        b.open("settings", "fields")
        b.see("订单")
        self.assertNotRegex(b.find("table").text, "coupon|grant")
        b.open("settings", "accounts")
        b.click("新建账号")
        b.fill("名称", "lin")
        b.choose("角色", "高级客服")
        b.click("添加常用额度")
        b.fill("发券张数", "3")
        b.click("字段权限")
        b.click("仅可写入")
        b.choose("仅可写入", "事件 · 优惠券")
        self.look("account")
        b.click("保存")
        b.fill("您的登录密码", PASSWORD + "\n")
        b.see("lin 的密码")
        account, = (a for a in self.api("GET", "/v1/accounts")["accounts"] if a["name"] == "lin")
        self.assertEqual((account["daily"], account["write"]),
                         ({"coupons": 3, "grants": 5, "redeem": 200}, ["event:coupon"]))


if __name__ == "__main__":
    unittest.main()
