"""In Chinese, from a cluster without a channel: an A/B campaign on `trial`, its sales, and a shop's own campaign."""
import datetime
import os
import time
import unittest
import urllib.parse

from browser import PASSWORD, ConsoleTest, session_headers

# A zone in which it is about noon, so that no day ends during the test.
ZONE = f"Etc/GMT{datetime.datetime.now(datetime.timezone.utc).hour - 12:+d}"
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone, country: CN}
traits:
  - {name: name, type: string}
  - {name: store, type: enum}
events:
  order: {key: order_no, history_days: 400, fields: {order_no: text, amount: number}, metrics: [count, sum(amount)],
          keep_days: 400}
consents: {marketing: [sms]}
currency: CNY
"""
MEMBERS = 60
WIDE, NARROW = (1440, 900), (375, 800)
TEXTS = {"消息1": "${name}，新品上市。拒收请回复R", "消息2": "${name}，今天全场九折。拒收请回复R"}


def look(b, name):
    """The page is accessible, and nothing on it is wider than a phone or a laptop."""
    for size in (NARROW, WIDE):
        b.resize(size)
        if folder := os.environ.get("ONEID_SCREENSHOTS"):
            b.screenshot(f"{folder}/{name}-{size[0]}.png", size)
            b.check_access()
        b.settle()
        # A chart takes its new width a frame after the window.
        b.wait(lambda: b.script("return [...document.querySelectorAll('html, dialog')]"
                                ".every((e) => e.scrollWidth <= e.clientWidth)"), f"{name} fits")
    b.check_access()


class VariantsTest(ConsoleTest):
    options = {"schema": SCHEMA, "timezone": ZONE}
    accounts = [("admin", "admin"), ("shop", "marketer", "--scope", "store = s1", "--monthly", "messages=100")]

    def start(self, b):
        """Returns the name that the console has made up."""
        b.click("启动")
        b.see("各步骤人数")
        return urllib.parse.unquote(b.script("return location.hash").split("/")[-1])

    def test_an_ab_campaign_and_its_sales(self):
        self.cluster.events([{"ids": {"member": f"M{i}", "phone": f"139000100{i:02}"}, "consent": {"marketing": True},
                              "traits": {"name": f"王{i}", "store": f"s{i % 3}"}} for i in range(MEMBERS)])
        b = self.browser("admin", language="zh", size=WIDE)
        for step in (self.send, self.sell, self.find_it_again, self.send_as_a_shop):
            step(b)

    def send(self, b):
        b.click("营销活动")
        b.click("A/B 测试：两条消息")
        b.fill("名称", "三八节：新品，还是折扣？")
        b.click("消息1")
        b.click("开通试用通道")
        b.fill("每条单价", "0.05")
        look(b, "trial")
        b.click("保存")
        b.fill("您的登录密码", PASSWORD + "\n")
        for step, text in TEXTS.items():
            b.click(step)
            b.click("新建模板")
            b.fill("消息内容", text)
            b.fill("换一位会员预览", "M7\n")
            b.see(text.replace("${name}", "王7"), f"{len(text) - 5} 字 · 按 1 条计费 · 每人 ¥0.05")
            if step == "消息2":
                b.click("允许门店使用")
                look(b, "template")
            b.click("保存")
            b.find("button", "编辑模板")
        look(b, "editor")
        b.click("检查并启动…")
        b.see(f"立即进入\n{MEMBERS}", "“消息1”的发送量", "“消息2”的发送量")
        look(b, "check")
        self.name = self.start(b)
        b.see("已结束", f"已进入\n{MEMBERS}", "没有真实发给会员")
        self.assertNotRegex(b.text(), "结果未知|积分")

    def got(self, step):
        expr = f"count(campaign_step where step = {step} and outcome = done, 2d) = 1"
        return self.cluster.ctl("list", expr).stdout.split()

    def sell(self, b):
        first, second = self.got("消息1"), self.got("消息2")
        # A member's window begins after the second of her entry.
        later = int(time.time() + 2) * 1000
        orders = [(first[0], 100), *((one_id, 250) for one_id in second[:3])]
        self.cluster.events([{"message_id": one_id, "one_id": one_id, "ts": later,
                              "event": {"name": "order", "order_no": one_id, "amount": amount}}
                             for one_id, amount in orders])
        self.cluster.wait(lambda: self.cluster.count("count(order, 2d) = 1") == 4, "the orders are counted")
        b.click("刷新")
        self.sent = len(first) + len(second)
        b.see("4 人下单，销售额 ¥850。", f"A\t{len(first)}\t1\t¥100", f"B\t{len(second)}\t3\t¥750",
              f"消息费用\n¥{self.sent / 20:.2f}\n共 {self.sent} 条".replace(".00", ""), "暂未分出胜负")
        b.click("消息2")
        b.see("王7，今天全场九折")
        look(b, "results")
        self.buyer = second[0]

    def find_it_again(self, b):
        b.open("person", self.buyer)
        b.see("三八节：新品，还是折扣？ · 消息2", "B 组", "已送达")
        look(b, "person")
        b.click("消息通道")
        b.see("不真实发送", "王7，今天全场九折")
        look(b, "messages")
        b.click("营销活动")
        b.see("三八节：新品，还是折扣？", "已结束")
        look(b, "list")
        b.click("日历")
        b.see("已结束")
        look(b, "calendar")

    def send_as_a_shop(self, b):
        b.click("退出登录")
        b.wait(lambda: "#" not in b.driver.current_url, "the console loads anew")
        b.sign_in("shop")
        b.click("营销活动")
        b.see("还没有活动")
        self.assertIsNone(b.peek("a", "自动化"))
        b.click("群发消息")
        b.see(f"当前符合条件：{MEMBERS // 3} 人")
        b.fill("对照组比例（%）", "0")
        b.click("条件分支")
        b.click("编辑文本")
        b.fill("哪些会员走“是”", 'name = "王1"')
        b.click("送积分、打标签")
        b.fill("标签", "seen\n")
        b.click("消息1")
        self.assertIsNone(b.peek("button", "新建模板"))
        self.assertNotIn("新品上市", b.find("select", "消息模板").text)
        b.choose("消息模板", "今天全场九折")
        b.see("按 1 条计费")
        b.click("存为草稿")
        b.see("这是草稿")
        for button in ("编辑", "检查并启动…", "确认再发一次"):  # her members have had the brand's message
            b.click(button)
        name = self.start(b)
        b.see("已结束", "是 · 1 人", f"否 · {MEMBERS // 3 - 1} 人", f"共 {MEMBERS // 3} 条")
        look(b, "shop")
        listed = self.cluster.http("GET", "/v1/campaigns", None, None, session_headers(self.cluster, "shop")).json
        self.assertEqual([row["name"] for row in listed["campaigns"]], [name])
        self.assertEqual(self.cluster.count("tag(seen)"), 1)


if __name__ == "__main__":
    unittest.main()
