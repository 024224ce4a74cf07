"""Coupons, cards and grants in the console, in Chinese."""
import datetime
import json
import unittest

from browser import PHONE, WIDE, ConsoleTest, session_headers
from harness import ALL_RIGHTS, KEY
from test_activity import zone_at_noon
from test_console_desk import OVERFLOWS
from test_internet import closed_routes_in

ZONE, NOW = zone_at_noon()
TODAY = NOW.date()
SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: name, type: string}
  - {name: guide, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: growth, type: counter, ledger: true}
levels: {by: growth, steps: {silver: 1000, gold: 5000}, cards: [plus]}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: text, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
currency: CNY
"""
MUG = {"title": "马克杯", "gift": "品牌马克杯", "shops": ["s01"], "products": {"category": ["tea"]}, "valid": {"days": 2},
       "claim": {"points": 100, "stock": 3, "each": 1}}
ROWS = "return [...document.querySelectorAll('tbody tr')].map((r) => [...r.cells].map((c) => c.innerText))"


class CouponsCase(ConsoleTest):
    options = {"shards": 1, "schema": SCHEMA, "timezone": ZONE, "sources": {"all": (KEY, ALL_RIGHTS + ", redeem")}}

    def join(self, member, name, guide="g1"):
        self.cluster.events([{"ids": {"member": member}, "message_id": f"join-{member}", "counters": {"points": 150},
                              "traits": {"name": name, "guide": guide}}])
        return self.cluster.json("get", f"member:{member}")["one_id"]

    def define(self, name, definition):
        self.cluster.ctl("coupon", "define", name, "-", data=json.dumps(definition))

    def read(self, member, *fields):
        return self.cluster.http("POST", "/v1/profiles", {"key": f"member:{member}", "fields": fields}).json

    def states(self, member):
        return [coupon["state"] for coupon in self.read(member, "coupons(all)")["coupons"]]

    def confirm(self, b, button, reason=None):
        if reason:
            b.choose("原因", reason)
        b.click(button)
        b.wait(lambda: not b.peek("form h2"), "the dialog closes")

    def look(self, b):
        """The page fits a phone, and is accessible."""
        b.resize(PHONE)
        b.settle()
        self.assertFalse(b.script(OVERFLOWS))
        b.resize(WIDE)
        b.check_access()


class WalkTest(CouponsCase):
    """The coupon is valid from today until the next 11 November, so that an order can use it now."""

    accounts = [("admin", "admin", "--daily", "coupons=5,redeem=5")]

    def test_a_coupon_for_11_november_from_its_form_to_its_report(self):
        c, mei = self.cluster, self.join("M1", "王梅")
        b = self.browser("admin", language="zh")
        b.click("优惠券", b.find("nav"))
        b.see("还没有优惠券")
        b.click("新建优惠券")
        b.fill("券名", "双11满100减20")
        b.fill("编号", "nov11")
        b.fill("减免金额", "20")
        b.fill("最低消费", "100")
        b.choose("有效期", "固定日期")
        day = datetime.date(TODAY.year + (TODAY >= datetime.date(TODAY.year, 11, 11)), 11, 11)
        b.set_date("开始日期", TODAY)
        b.set_date("结束日期", day)
        b.click("会员可以领取或兑换")
        b.fill("库存", "1000")
        self.look(b)
        self.confirm(b, "保存")
        b.see("免费领取 · 每人限领 1 张 · 剩余 1,000 张", "赠送不计入限领")
        self.assertEqual(c.http("GET", "/v1/coupon-kinds/nov11").json["definition"],
                         {"title": "双11满100减20", "off": 20, "min_spend": 100, "claim": {"stock": 1000, "each": 1},
                          "valid": {"from": str(TODAY), "until": str(day)}})

        b.open("person", mei)
        b.click("送优惠券")
        self.confirm(b, "赠送 1 张", "客户关怀")
        b.see("未使用", "人工发放")
        number = self.read("M1", "coupons")["coupons"][0]["number"]
        order = {"name": "order", "order_no": "A1", "amount": 180, "shop": "s01"}
        c.events([{"ids": {"member": "M1"}, "coupons": [number], "event": order}])
        b.driver.refresh()
        b.see(number, "已使用", "订单 A1 · s01")
        self.assertIsNone(b.peek("button", "作废…"))

        b.click("代客兑换")
        self.confirm(b, "兑换 1 张")
        b.see("会员领取")
        b.click("代客兑换")
        b.click("兑换 1 张")
        b.see("该客户的优惠券数量已达上限。")
        b.click("取消")

        b.open("coupons", "report")
        b.wait(lambda: b.script(ROWS) == [["双11满100减20", "2", "1", "0", "0", "180.00"]], "the use is reported")
        b.click("店铺")
        b.wait(lambda: ["双11满100减20", "s01", "0", "1", "0", "0", "180.00"] in b.script(ROWS), "by shop")
        self.look(b)
        self.assertEqual([c.count(expr) for _, expr in b.selections("tbody")], [1])

        refund = {"name": "order", "order_no": "A1", "refund": "R1", "amount": 180}
        c.events([{"ids": {"member": "M1"}, "event": refund}])
        self.assertEqual(self.states("M1"), ["unused", "unused"])
        b.click("券种", b.find(".tabs"))
        b.wait(lambda: [row[1:6] for row in b.script(ROWS)] == [["2", "0", "0", "0", "0.00"]], "the use is gone")
        self.look(b)

        b.click("编辑")
        b.see("已有券发出")
        self.assertIsNone(b.peek("input:enabled", "减免金额"))
        b.fill("库存", "5")
        self.confirm(b, "保存")
        b.see("剩余 4 张")
        b.click("停发…")
        self.confirm(b, "确认停发")
        b.see("已停发")
        self.assertTrue(c.http("GET", "/v1/coupon-kinds/nov11").json["ended"])


class DeskTest(CouponsCase):
    accounts = [("desk", "desk", "--daily", "coupons=5,grants=5,redeem=2"), ("plain", "desk"),
                ("marketer", "marketer", "--budget", "coupons=1000"),
                ("g1", "guide", "--scope", "guide = g1", "--assign", "guide=g1", "--daily", "coupons=1,redeem=5")]

    def setUp(self):
        super().setUp()
        self.define("mug", MUG)
        self.mei = self.join("M1", "王梅")

    def give(self, member):
        self.cluster.events([{"ids": {"member": member}, "message_id": f"gift-{member}", "coupon": "mug"}])
        return self.read(member, "coupons")["coupons"][0]["number"]

    def test_a_desk_claims_cancels_and_grants(self):
        b = self.browser("desk", language="zh")
        b.open("person", self.mei)
        b.click("代客兑换")
        b.see("100 积分兑换", "当前积分：150")
        self.look(b)
        self.confirm(b, "兑换 1 张")
        b.see("兑换：马克杯")
        b.click("作废…")
        self.confirm(b, "确认作废", "更正错误")
        b.see("已收回", "作废退回：马克杯")
        self.assertEqual(self.read("M1", "counters")["counters"]["points"], 150)

        for what, length in (("金卡", "天数"), ("plus", "月数")):
            b.click("送等级或卡")
            b.choose("等级或会员卡", what)
            b.choose("时长", length)
            self.confirm(b, "确认赠送", "客户关怀")
        b.wait(lambda: b.text().count("人工发放 · 客户关怀 · 操作人 desk") == 2, "both grants are listed")
        self.assertEqual(self.cluster.count("level = gold and card(plus)"), 1)
        self.give("M1")
        b.driver.refresh()
        b.resize(PHONE)
        b.click("积分与卡券")
        self.look(b)
        b.click("结束…")  # the last row is the older grant
        self.confirm(b, "立即结束", "客户本人要求")
        b.see("已结束")
        b.click("撤销…", b.find("[aria-label=会员卡与赠送等级] .person-item:has(.good)"))
        self.confirm(b, "确认撤销", "更正错误")
        b.see("已撤销")
        self.assertEqual(self.cluster.count("level = gold or card(plus)"), 0)

    def test_a_guide_gives_and_scans_within_her_scope(self):
        self.join("M2", "李娜", "g2")
        foreign = self.give("M2")
        b = self.browser("g1", language="zh", size=PHONE)
        b.open("person", self.mei)
        b.click("送优惠券")
        self.confirm(b, "赠送 1 张")
        self.assertIsNone(b.peek("button", "送等级或卡"))
        b.click("送优惠券")
        b.see("送券或作废 0 / 1")
        self.assertIsNone(b.peek("button", "赠送 1 张"))
        b.click("取消")

        b.click("优惠券", b.find("nav"))
        b.fill("券码", foreign + "\n")
        b.see("没有找到这张券")
        number = self.read("M1", "coupons")["coupons"][0]["number"]
        b.fill("券码", f"{number[:10]} {number[10:]}\n")
        b.see("王梅", "赠品：品牌马克杯")
        self.look(b)
        b.click("核销…")
        b.fill("店铺", "s02\t")
        b.click("确认核销")
        b.see("不满足优惠券的使用条件。")
        b.fill("店铺", "s01\t")
        self.confirm(b, "确认核销")
        b.see("已使用")
        self.assertEqual((self.states("M1"), self.states("M2")), (["used"], ["unused"]))
        self.assertEqual(closed_routes_in(self.cluster.log("gateway-1")), set())

    def test_an_audience_of_coupons_that_end_and_of_cards(self):
        self.join("M2", "李娜")
        self.give("M1")
        self.cluster.events([{"ids": {"member": "M2"}, "message_id": "card", "grant": {"card": "plus", "days": 7}}])
        b = self.browser("marketer", language="zh")
        b.open("audiences", "new", "coupon")
        b.find("output[data-for='expiring(coupon.unused, 3d) > 0']")
        b.fill("券种", "马克杯\t")
        b.find("output[data-for='expiring(coupon.unused where kind = mug, 3d) > 0']")
        b.see("王梅", "券种为“马克杯”")
        b.choose("添加规则", "持有会员卡")
        b.see("持有会员卡“plus”")
        self.look(b)

        b.open("coupons")
        b.click("编辑")
        b.click("粘贴列表")
        b.fill("限定品类", "tea\ncake")
        self.look(b)
        self.confirm(b, "保存")
        self.assertEqual(self.cluster.http("GET", "/v1/coupon-kinds/mug").json["definition"]["products"],
                         {"category": ["cake", "tea"]})

    def test_only_the_allowance_lets_an_account_redeem(self):
        c, number = self.cluster, self.give("M1")
        plain, desk = session_headers(c, "plain"), session_headers(c, "desk")
        self.assertEqual(c.http("GET", f"/v1/coupons/{number}", None, None, plain).status, 403)
        use = (f"/v1/coupons/{number}/use", {"request_id": "u", "shop": "s01"})
        claims = [("/v1/people/redeem", {"key": "member:M1", "coupon": "mug", "request_id": r}) for r in "aab"]
        answers = [c.http("POST", path, body, None, desk) for path, body in (use, use, *claims)]
        answers.append(c.http("POST", f"/v1/coupons/{answers[2].json['number']}/use", use[1], None, desk))
        self.assertEqual([answer.status for answer in answers], [200, 200, 200, 200, 409, 403])
        self.assertEqual([answer.json["error"]["code"] for answer in answers[-2:]], ["over_limit", "over_allowance"])


class CampaignTest(CouponsCase):
    accounts = [("admin", "admin", "--daily", "coupons=5"), ("marketer", "marketer", "--budget", "points=100")]

    def test_a_gift_tells_of_the_limit_and_the_days_of_its_kind(self):
        c, mei = self.cluster, self.join("M1", "王梅")
        day, late = (TODAY + datetime.timedelta(n) for n in (10, 11))
        self.define("nov11", {"title": "双11券", "off": 20, "valid": {"from": str(day), "until": str(day)},
                              "claim": {"each": 1}})
        admin = session_headers(c, "admin")
        for name, dates in (("early", {}), ("late", {"starts": str(day), "ends": str(late)})):
            definition = {"when": "points > 0", "from": "start", **dates,
                          "steps": [{"name": "gift", "coupon": "nov11"}]}
            answer = c.http("PUT", f"/v1/automations/{name}", definition, None, admin)
            self.assertEqual(answer.status, 200, answer.json)
        c.wait(lambda: c.count("count(coupon where kind = nov11, 90d) = 1") == 1, "she has the coupon")

        b = self.browser("admin", language="zh")
        b.open("person", mei)
        b.click("送优惠券")
        b.see("已得到过 1 张这种券，其中 1 张未使用", "赠送不受每人限领的限制")
        b.click("取消")

        b.open("automations", "saved", "early")
        b.see(f"“双11券”（{day}）在观察期之后仍可使用")
        b.click("14 天")
        b.see("进入后 14 天内")
        b.settle()
        self.assertNotIn("在观察期之后", b.text())
        b.click("按活动查看优惠券的使用和销售额")
        b.wait(lambda: [row[:3] for row in b.script(ROWS)] == [["early", "双11券", "1"]], "it is by campaign")

        b.open("automations", "edit", "late")
        b.click("gift")
        b.see(f"“双11券”有效期：{day}", "已领过的会员仍会再得一张")
        b.click("先等待")
        b.click("检查并保存…")
        b.see(f"该优惠券的有效期至 {day}，但此步骤最早在")
        b.click("取消")
        self.assertIn("有效期至", b.find("[role=group]", "gift").text)

        b = self.browser("marketer", language="zh")
        b.open("automations", "edit", "early")
        b.click("检查并保存…")
        b.see("没有“优惠券”的预算")


if __name__ == "__main__":
    unittest.main()
