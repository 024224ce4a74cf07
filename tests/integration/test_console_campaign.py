"""An admin connects the providers, and a marketer sends campaigns, in Chinese and by menus, to the providers' mock."""
import json
import unittest
import urllib.parse
from datetime import datetime, timedelta

from automating import SCHEMA, TravellingCluster
from browser import PASSWORD, ConsoleTest, add_account
from harness import faketime_library
from marks import unsanitized
from provider_mock import SECRET, ProviderMock

AUTOMATIONS_MAX = 128
NOON = datetime(2027, 3, 1, 12)
MORE_FIELDS = """  - {name: openid_mp, limit: 1}
  - {name: phone, limit: 1, normalize: phone, over_limit: newest}
traits:
  - {name: name, type: string}"""
PROVIDERS = {
    "ali": ("阿里云短信", {"AccessKey ID": "testid", "AccessKey Secret": SECRET, "短信签名": "【示例】"}),
    "tencent": ("腾讯云短信", {"SecretId": "testid", "SecretKey": SECRET, "SDKAppID": "1400000001", "短信签名": "示例"}),
    "mini": ("微信小程序订阅消息", {"AppID": "wx1", "AppSecret": SECRET}),
    "mp": ("微信公众号模板消息", {"AppID": "wx2", "AppSecret": SECRET}),
}
TEXT = '徐汇店 "A"'
VALUES = {"name": {"of": "name", "default": "会员"}, "shop": {"of": json.dumps(TEXT, ensure_ascii=False), "max": 9},
          "city": {"of": "city"}}
ROWS = "return [...document.querySelectorAll('dialog :is(tbody, tfoot) tr')].map((row) => row.innerText.split('\\t'))"


def phone(i):
    return f"139000100{i:02}"


def member(i):
    """Four lack the consent, two a phone, and three a city."""
    ids = {"member": f"M{i}", "openid": f"o{i}", "openid_mp": f"p{i}", **({} if i in (4, 5) else {"phone": phone(i)})}
    return {"message_id": f"m{i}", "ids": ids, "tags": ["all"] if 40 <= i < 50 else ["all", "first"],
            "consent": {"marketing": i >= 4}, "traits": {} if i in (6, 7, 8) else {"city": "上海"}}


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class CampaignTest(ConsoleTest):
    def setUp(self):
        self.mock = ProviderMock()
        self.addCleanup(self.mock.close)
        schema = SCHEMA.replace("traits:", MORE_FIELDS) + "levels: {by: growth, steps: {gold: 5000}}\n"
        c = self.cluster = TravellingCluster(NOON, schema=schema, secure=False, gateway_options="console: true")
        self.addCleanup(c.stop)
        targets = json.dumps([{"url": f"{self.mock.url.rstrip('/')}/", "networks": ["127.0.0.1"]}])
        with open(c.file, "a", encoding="utf-8") as f:
            f.write(f"\naccounts: ./accounts.yml\nwebhook_targets: {targets}\n")
        for role in ("admin", "marketer", "analyst"):
            add_account(c, role, role)
        c.start().events([member(i) for i in range(50)])
        c.ctl("directory", "secret")
        c.ctl("segment", "define", "老客", "tag(first)")
        c.ctl("segment", "define", "全部", "tag(all)")
        self.b = self.browser("admin", language="zh", size=(375, 800))

    def sign_in(self, account="marketer"):
        """On the cluster's day."""
        self.b.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
        self.b.driver.refresh()
        self.b.script("const now = Date.now; Date.now = () => now() + arguments[0]", self.cluster.offset * 1000)
        self.b.sign_in(account)

    def fits(self, page):
        self.b.settle()
        self.assertTrue(self.b.script("return [...document.querySelectorAll('html, dialog')]"
                                      ".every((e) => e.scrollWidth <= e.clientWidth)"), page)

    def save(self):
        self.b.click("保存")
        self.b.settle()
        if self.b.peek("input", "您的登录密码"):
            self.b.fill("您的登录密码", PASSWORD + "\n")
        self.b.wait(lambda: not self.b.peek("footer button"), "the dialog closes")
        self.b.settle()

    def template(self, name, channel, values):
        definition = {"channel": channel, "code": "1", "text": "好" + "".join(f"${{{v}}}" for v in values)}
        self.cluster.ctl("template", "define", name, "-",
                         data=json.dumps(definition | ({"values": values} if values else {})))

    def begin(self, audience, template):
        self.b.open("audiences", "saved", audience)
        self.b.click("发起活动")
        self.b.click("消息1")
        self.b.choose("消息模板", template)

    def start(self, button, *notes):
        """Returns the cost that was shown, and keeps the name that the console has made up."""
        self.b.click("检查并启动…")
        self.b.see("预计发送条数", *notes)
        self.fits("cost")
        cost = {name: int(figure) for name, figure in self.b.script(ROWS)}
        self.b.click(button)
        self.b.see("各步骤人数")
        self.name = urllib.parse.unquote(self.b.script("return location.hash").split("/")[-1])
        return cost

    def shown(self):
        return self.cluster.json("campaign", "show", self.name)

    def finish(self, members, unanswered=0):
        def has_ended():
            step, = self.shown()["steps"]
            served = step["done"] + step["skipped"] + step["control"]
            return (served, step["unknown"]) == (members - unanswered, unanswered)

        self.cluster.wait(has_ended, f"{self.name} has served all")

    def test_campaigns_by_menus(self):
        for step in (self.connect, self.try_messages, self.send_now, self.send_on_a_date, self.skip_a_code,
                     self.fill_up):
            step(self.b)

    def connect(self, b):
        b.open("messages")
        for name, (provider, keys) in PROVIDERS.items():
            b.click("接入短信或微信")
            b.choose("服务商", provider)
            b.click("修改服务商的接口地址")
            for label, text in {"推送地址": self.mock.url, "名称": name, **keys}.items():
                b.fill(label, text)
            if "短信" in provider:
                b.choose("送达回执和回复", "不接收（退订由其他系统登记）")
            if name == "mp":
                b.choose("发送到", "openid_mp")
            self.fits(name)
            self.save()
        b.click("编辑 ali")
        self.assertEqual(b.find("input", "AccessKey Secret").get_property("value"), "")
        b.fill("每人最多收到（条）", "1")
        self.save()
        self.fits("providers")
        listed = b.script("return fetch('../v1/channels', {headers: {'Oneid-Console': '1'}}).then((r) => r.text())")
        self.assertNotIn(SECRET, listed)
        self.assertNotIn("【", listed)
        self.assertEqual(["127.0.0.1" in channel["host"] for channel in json.loads(listed)["channels"]], [True] * 4)

    def try_message(self, b, who, answer):
        b.click("发送测试…")
        b.fill("接收人", f"{who}\n")
        b.click("发送")
        b.see(answer)
        self.fits("test")
        b.click("取消")

    def try_messages(self, b):
        self.sign_in("analyst")
        b.open("audiences", "saved", "老客")
        b.click("发起活动")
        b.see("请联系会员运营或管理员")
        self.sign_in()
        for name in PROVIDERS:
            self.template(name, name, VALUES)
        self.template("plain", "ali", {})
        self.begin("老客", "ali")
        self.fits("form")
        self.try_message(b, "M0", "未发送：未授权或已退订")
        for name in reversed(PROVIDERS):
            b.choose("消息模板", name)
            self.try_message(b, phone(10), "已提交发送")
        params = {"name": "会员", "shop": TEXT, "city": "上海"}
        self.assertEqual([(r["to"], r["params"]) for r in self.mock.requests()], [
            ("p10", params), ("o10", params), (f"+86{phone(10)}", list(params.values())), (phone(10), params)])
        self.mock.reset()

    def send_now(self, b):
        b.click("人群和时间")
        b.fill("对照组比例（%）", "50")
        cost = self.start("启动", "50% 为对照组")
        self.finish(40)
        sent = len(self.mock.requests())
        self.assertEqual(cost, {"进入人数": 40, "未授权或已退订": -4, "没有手机号或 OpenID": -2, "模板变量没有值": -3,
                                "对照组": sent - 31, "预计发送条数": sent})
        b.see("4\n未授权或已退订", "2\n没有手机号或 OpenID", "3\n模板变量没有值")
        b.see("暂时看不出是否有效")
        self.assertNotRegex(b.text(), "人数太少|segment|积分")
        b.check_access()
        self.mock.reset()

    def edit(self, b):
        before = json.dumps(self.shown()["definition"])
        for button in ("编辑", "检查并保存…", "定时启动"):
            b.click(button)
        b.see("各步骤人数")
        self.assertEqual(json.dumps(self.shown()["definition"]), before)

    def send_on_a_date(self, b):
        c = self.cluster
        c.define("past", "false", [{"name": "mark", "tag": ["seen"]}], ends="2027-03-01")
        self.begin("全部", "plain")
        b.click("人群和时间")
        b.choose("开始方式", "指定日期")
        b.set_date("开始日期", "2027-03-03")
        b.fill("对照组比例（%）", "0")
        self.assertEqual(self.start("定时启动"), {"进入人数": 50, "未授权或已退订": -4, "没有手机号或 OpenID": -2,
                                              "已达发送频次上限": -31, "预计发送条数": 13})
        b.see("待开始", "已进入\n0")
        self.assertEqual(self.mock.requests(), [])
        self.edit(b)

        self.mock.answer("isv.AMOUNT_NOT_ENOUGH")
        c.travel(NOON + timedelta(days=2))
        c.wait(lambda: self.shown()["state"] == "paused", "the empty account pauses it")
        self.sign_in()
        b.open("overview")
        b.see("“全部 3月1日活动”已自动暂停")
        b.click("去处理")
        b.find("button", "恢复")
        b.see("请到服务商处充值（isv.AMOUNT_NOT_ENOUGH）")
        self.fits("paused")
        c.wait(lambda: not self.shown()["steps"][0].get("sending"), "each refusal is recorded")
        self.mock.reset()
        self.mock.answer(None)
        self.mock.answer("isv.MOBILE_NUMBER_ILLEGAL", to=phone(40))
        self.mock.answer("garbage", to=phone(41))
        b.click("恢复")
        self.finish(50, unanswered=1)
        c.wait(lambda: phone(41) in [r["to"] for r in self.mock.requests()], "the claimed message has left")
        b.see("发送中\n1")
        self.assertNotIn("结果未知", b.text())
        c.travel(NOON + timedelta(days=2, minutes=10))
        self.sign_in()
        b.see("结果未知：", "1\n手机号或 OpenID 无效", "31\n已达发送频次上限")
        self.fits("results")

        c.travel(NOON + timedelta(days=3))
        c.events([member(50)])
        c.define("later", "tag(all)", [{"name": "mark", "tag": ["seen"]}])
        c.outcome("member:M50", "later/mark/ever")
        self.assertEqual(list(c.steps("member:M50")), ["later/mark/ever"])
        self.assertEqual(sorted(r["to"] for r in self.mock.requests()), [phone(i) for i in (6, 7, 8, *range(40, 50))])

    def skip_a_code(self, b):
        self.name = "odd"
        self.mock.answer("FailedOperation.Odd")
        self.template("odd", "tencent", {})
        step = {"name": "send", "send": "odd"}
        self.cluster.ctl("campaign", "define", "odd", "-",
                         data=json.dumps({"audience": "not tag(first)", "at": "now", "steps": [step]}))
        self.cluster.wait(lambda: self.shown()["state"] == "paused", "the refusals pause it")
        self.sign_in()
        b.open("campaigns")
        b.see("“odd”已自动暂停")
        self.fits("banner")
        b.check_access()
        b.click("跳过这类会员…")
        b.click("跳过并恢复")
        self.finish(10)
        self.assertEqual(self.shown()["steps"][0]["reasons"], {"FailedOperation.Odd": 10})

    def fill_up(self, b):
        for i in range(2, AUTOMATIONS_MAX):
            self.cluster.define(f"week{i}", "false", [{"name": "mark", "tag": ["seen"]}])
        self.sign_in()
        b.open("automations", "new")
        b.see(f"自动化最多 {AUTOMATIONS_MAX} 个")
        b.click("编辑文本")
        b.fill("进入条件", "tag(all)")
        b.fill("名称", "one_more")
        b.click("送积分、打标签")
        b.choose("操作", "添加标签")
        b.fill("标签", "seen\n")
        b.click("检查并启动…")
        b.see(f"已有 {AUTOMATIONS_MAX} 个自动化", "past 已截止")
        b.click("取消")
        self.fits("full")
        b.check_access()
        self.cluster.automation("drop", "later")
        self.cluster.define("last", "false", [{"name": "mark", "tag": ["seen"]}])
        b.click("提前结束 past")
        b.click("提前结束")
        b.wait(lambda: "自动化最多" not in b.text(), "there is room")
        b.fill("名称", "later")
        b.click("检查并启动…")
        b.see("已参加过同名的自动化")


if __name__ == "__main__":
    unittest.main()
