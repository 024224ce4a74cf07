"""In Chinese, the console leads from a schema without consents or a current phone to safe messages."""
import json
import pathlib
import unittest

from automating import StepReceiver
from browser import PASSWORD, Browser, ConsoleTest, needs_browser, session_headers
from provider_mock import SECRET, ProviderMock
from test_init import FolderTest, wait, with_small_schema
from test_message_risks import SCHEMA
from test_push import SECRET as SIGNING_SECRET

ADD_PURPOSE = "添加授权用途“营销 · 短信”"
LEVELS = ("普通会员", "银卡", "金卡")


def phone(i):
    return f"13900010{i:03}"


def give(b, path):
    b.wait(lambda: b.driver.find_element("css selector", "[type=file]"), "a file").send_keys(str(path))


def run_import(b):
    b.click("开始导入")
    b.see("导入完成")


def begin_provider(b, mock):
    b.open("messages")
    b.click("接入短信或微信")
    b.click("修改服务商的接口地址")
    for label, text in {"推送地址": mock.url, "名称": "ali", "AccessKey ID": "testid", "AccessKey Secret": SECRET,
                        "短信签名": "示例"}.items():
        b.fill(label, text)
    b.choose("送达回执和回复", "不接收（退订由其他系统登记）")


def save_provider(b):
    b.click("保存")
    b.fill("您的登录密码", PASSWORD + "\n")
    b.find("button", "编辑 ali")


def targets_of(mock):
    return f"\nwebhook_targets: {json.dumps([{'url': f'{mock.url}/', 'networks': ['127.0.0.1']}])}\n"


@needs_browser
class PlainInitTest(FolderTest):
    def count(self, expr):
        return json.loads(self.ctl("count", expr, "--json").stdout)["count"]

    def begin_campaign(self, account):
        b = self.b
        b.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
        b.driver.refresh()
        b.sign_in(account)
        b.open("audiences", "saved", "徐汇")
        b.click("发起活动")
        b.fill("对照组比例（%）", "0")
        b.click("消息1")
        b.choose("发送方式", "sms")
        b.click("更多选项")
        b.click("限定时段")
        b.click("检查并启动…")
        b.see("步骤“消息1”：请选择“所需授权”，或将它标为服务通知")
        b.click("取消")
        b.see("该消息必须要求授权，除非它是服务通知")

    def test_nobody_who_said_no_gets_the_campaign(self):
        mock = ProviderMock()
        self.addCleanup(mock.close)
        receiver = StepReceiver()
        self.addCleanup(receiver.close)
        own = {"name": "sms", "url": receiver.url, "secret_file": "secret", "ids": ["phone"]}
        self.init()
        (self.folder / "secret").write_text(SIGNING_SECRET)
        self.edit(lambda text: f"{with_small_schema(text)}{targets_of(mock)}webhooks: {json.dumps([own])}\n")
        for role in ("admin", "marketer"):
            add = f"oneidctl account add {role} --role {role} --password-stdin"
            self.run_command("sh", "-c", f"echo '{PASSWORD}' | {add}")
        self.ctl("up")
        self.addCleanup(self.ctl, "down")
        rows = [f"M{i},{phone(i)},会员{i},{'徐汇店' if i < 97 else '静安店'},{LEVELS[i % 3]},{i + 1},2020-03-08,"
                f"{'是' if i % 10 else '否'}\n" for i in range(300)]
        members = self.folder / "members.csv"
        members.write_text("会员卡号,手机号,姓名,门店,会员等级,积分余额,入会日期,是否接收短信\n" + "".join(rows), "gbk")
        b = self.b = Browser(f"http://127.0.0.1:{self.port}", language="zh")
        self.addCleanup(b.close)
        b.sign_in("admin")

        # She passes over the warnings of the import and of the provider.
        b.open("data")
        give(b, members)
        b.date_balances()
        b.see("“是否接收短信”列没有记为授权", ADD_PURPOSE)
        self.assertEqual(b.find("select", "会员等级").get_property("value"), "grant level")
        self.assertNotIn("等级不会导入", b.text())
        run_import(b)
        b.see("“是否接收短信”列没有记为授权", ADD_PURPOSE)
        b.click("导入其他文件")
        self.assertEqual(self.count("tag(sms)"), 270)
        self.ctl("segment", "define", "徐汇", 'store = "徐汇店"')
        begin_provider(b, mock)
        b.find("button", ADD_PURPOSE)
        save_provider(b)
        b.see("系统尚未记录该渠道的授权")

        self.begin_campaign("marketer")
        b.see("请联系管理员，在“设置 > 字段”中添加授权用途“营销 · 短信”")
        self.assertNotIn(ADD_PURPOSE, [e.text for e in b.driver.find_elements("css selector", "button")])
        self.begin_campaign("admin")
        b.check_access()
        b.click(ADD_PURPOSE)
        b.see("还没有会员授权“营销 · 短信”", "有 270 位会员只有标签 sms")

        b.click("导入授权列")
        give(b, members)
        b.see("本次只导入手机号、卡号等号码和授权")
        self.assertEqual([b.find("select", name).get_property("value") for name in ("手机号", "姓名", "是否接收短信")],
                         ["id phone", "skip", "consent marketing.sms"])
        run_import(b)
        self.assertEqual([self.count(expr) for expr in ("consent(marketing.sms)", "true")], [270, 300])
        for i in (0, 290):
            self.assertIn("marketing.sms: withdrawn", self.ctl("consent", f"member:M{i}").stdout)

        b.driver.back()
        b.click("检查并启动…")
        b.see("当前符合条件 97 人")
        self.assertNotRegex(b.text(), "也会收到|也会发给|只有标签")
        b.click("启动")
        b.see("各步骤人数")
        name = json.loads(self.ctl("campaign", "list", "--json").stdout)["campaigns"][0]["name"]

        def has_ended():
            step, = json.loads(self.ctl("campaign", "show", name, "--json").stdout)["steps"]
            return step["done"] + step["skipped"] == 97

        wait(has_ended)
        self.assertEqual([who[-11:] for who in receiver.reached("")], [phone(i) for i in range(97) if i % 10])
        self.assertEqual(b.faults(), [])


class OlderSchemaTest(ConsoleTest):
    accounts = [("admin", "admin")]

    def setUp(self):
        self.mock = ProviderMock()
        self.addCleanup(self.mock.close)
        coupon = "  - {name: off30, type: counter, min: 0, ledger: true, coupon: {value: 30}}\n"
        self.options = {"shards": 1, "rules": 25, "schema": SCHEMA + coupon + "currency: CNY\n", "secure": False,
                        "sections": "accounts: ./accounts.yml" + targets_of(self.mock)}
        super().setUp()
        self.b = self.browser("admin", language="zh")

    def test_a_coupon_step_proposes_one_and_shows_its_face_value(self):
        b = self.b
        self.cluster.events([{"ids": {"member": f"M{i}"}, "tags": ["all"]} for i in range(97)])
        self.cluster.ctl("segment", "define", "全部", "tag(all)")
        b.open("campaigns", "audience", "全部")
        b.click("消息1")
        b.click("删除步骤")
        b.click("送积分、打标签")

        def amounts(*counters):
            for counter in counters:
                b.choose("属性", counter)
                yield b.find("input", "数量").get_property("value")

        self.assertEqual(list(amounts("积分", "off30", "积分", "off30")), ["100", "1", "100", "1"])
        b.click("检查并启动…")
        b.see("“off30”总面值\n¥2,640\n约 88 张 × ¥30")
        b.click("取消")
        b.fill("数量", "2")
        self.assertEqual(list(amounts("积分", "off30")), ["2", "2"])
        b.click("送积分、打标签")
        b.click("检查并启动…")
        b.see("预计发放积分\n8,800", "¥5,280\n约 176 张 × ¥30")

    def import_list(self, text):
        path = pathlib.Path(self.cluster.folder, "list.csv")
        path.write_text(text, "utf-8")
        self.b.open("data")
        give(self.b, path)

    def consent_of(self, member):
        return self.cluster.json("get", f"member:{member}")["consents"]["marketing.sms"]

    def drop_consents(self):
        c = self.cluster
        admin = session_headers(c, "admin")
        edit = {"version": 1, "replaces": c.http("GET", "/v1/schema", None, None, admin).json["version"]}
        self.assertEqual(c.http("PUT", "/v1/schema", edit, None, admin).status, 200)

    def test_each_place_mends_the_schema_in_one_click(self):
        b, c = self.b, self.cluster
        self.import_list(f"会员卡号,手机号,是否拒收短信\nM1,{phone(1)},是\nM2,{phone(2)},否\n")
        b.click(ADD_PURPOSE)
        run_import(b)
        self.assertIs(self.consent_of("M1"), False)
        b.click("导入其他文件")

        self.drop_consents()
        self.import_list(f"会员卡号,手机号,是否接收短信\nM3,{phone(3)},是\nM4,{phone(4)},否\n")
        run_import(b)
        b.click(ADD_PURPOSE)
        b.click("再次导入该列")
        run_import(b)
        self.assertEqual([self.consent_of(m) for m in ("M3", "M4")], [True, False])
        b.open("data", "import", "consents")
        b.see("请再次选择会员名单")
        self.assertNotIn("导入完成\n", b.text())

        self.drop_consents()
        c.ctl("directory", "secret")
        begin_provider(b, self.mock)
        b.click(ADD_PURPOSE)
        b.wait(lambda: b.find("select", "所需授权").get_property("value") == "marketing.sms", "it is required")
        b.choose("所需授权", "（无）")
        save_provider(b)

        step = {"name": "send", "post": "ali", "template": "SMS_1"}
        c.ctl("automation", "define", "old", "-", data=json.dumps({"when": "tag(due)", "steps": [step]}))
        b.open("automations", "saved", "old")
        for button in ("编辑", "send", "要求授权“营销 · 短信”", "检查并保存…", "保存修改"):
            b.click(button)
        b.see("各步骤人数")
        self.assertNotIn("也会收到", b.text())
        c.events([{"ids": {"member": f"M{i}"}, "tags": ["due"]} for i in range(1, 5)])
        c.wait(lambda: {"done": 1, "skipped": 3}.items() <= c.json("automation", "show", "old")["steps"][0].items(),
               "all are served")
        self.assertEqual([r["to"] for r in self.mock.requests()], [phone(3)])


if __name__ == "__main__":
    unittest.main()
