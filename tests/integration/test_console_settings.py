"""In Chinese, an admin sets a cluster up without a terminal."""
import json
import unittest

from browser import PASSWORD, PHONE, WIDE, ConsoleTest, confirmed, session_headers
from test_push import Receiver

OWN_PASSWORD = "床前明月光，疑是地上霜"
EVENT = {"message_id": "e1", "ids": {"member": "m2"}}
TABS = ("accounts", "sources", "webhooks", "fields", "schema", "labels", "audit")


class SettingsPagesTest(ConsoleTest):
    def setUp(self):
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        self.host = f"http://127.0.0.1:{self.receiver.server_port}"
        targets = json.dumps([{"url": f"{self.host}/hooks/", "networks": ["127.0.0.1"]}])
        self.options = {"secure": True, "sections": f"accounts: ./accounts.yml\nwebhook_targets: {targets}"}
        super().setUp()
        self.session = session_headers(self.cluster, "admin")
        self.b = self.browser("admin", language="zh")

    def api(self, path, body=None):
        answer = self.cluster.http("PUT" if body else "GET", f"/v1/{path}", body, None, self.session)
        if answer.status == 403:
            self.session = confirmed(self.cluster, self.session)
            answer = self.cluster.http("PUT", f"/v1/{path}", body, None, self.session)
        self.assertEqual(answer.status, 200, answer.body)
        return json.loads(answer.body)

    def enter(self, values):
        for label, text in values.items():
            self.b.fill(label, text)

    def add(self, group, label, text):
        self.b.choose(group, label)
        self.b.fill(label, text)

    def submit(self, button="保存"):
        self.b.click(button)
        self.confirm()

    def confirm(self):
        """On a slow machine the five minutes pass, and the password is asked again."""
        self.b.settle()
        if self.b.peek("input", "您的登录密码"):
            self.b.fill("您的登录密码", PASSWORD + "\n")

    def finish(self, button="保存"):
        self.submit(button)
        self.b.wait(lambda: not self.b.peek("footer button"), "the dialog closes")
        self.b.settle()

    def secret(self):
        return self.b.find(".settings-secret").text

    def test_an_admin_needs_no_terminal(self):
        b = self.b
        b.click("设置")
        self.fields(b)
        key = self.source(b)
        password = self.account(b)
        self.many_accounts(b)
        self.webhook(b)
        self.labels(b)
        self.versions(b)
        self.revocation(b, key)
        self.audit(b)
        b.resize(PHONE)
        for tab in TABS:
            b.open("settings", tab)
            b.check_access()
            self.assertLessEqual(b.script("return document.documentElement.scrollWidth"), PHONE[0], tab)
        b.resize(WIDE)
        self.own_password(b, password)

    def fields(self, b):
        b.click("字段")
        for kind, name, label in (("会员属性", "skin", "肤质"), ("事件字段", "coupon", "优惠券"), ("事件", "visit", "到店"),
                                  ("识别号", "red", "小红书号"), ("授权", "survey.sms", "短信调研")):
            b.click("新建字段")
            b.choose("类别", kind)
            self.enter({"名称": name, "中文名称": label})
            b.see("变更预览")
            self.finish("确认生效")
            b.see(name, label)

    def source(self, b):
        b.click("数据源")
        b.click("新建数据源")
        b.fill("名称", "till")
        b.click("保存")
        b.fill("您的登录密码", "not the password\n")
        b.see("密码不正确")
        b.fill("您的登录密码", PASSWORD + "\n")
        key = self.secret()
        b.fill("会员卡号", "m1")
        self.add("属性", "肤质", "dry")
        b.choose("事件", "订单")
        self.add("字段", "优惠券", "新客券")
        self.add("字段", "金额", "很多")
        b.click("发送测试事件")
        b.see("事件被拒绝")
        b.fill("金额", "99.5")
        b.click("发送测试事件")
        b.see("事件已接收")
        b.check_access()
        self.finish("关闭")
        self.assertNotIn(key, b.driver.page_source)
        sent = 'skin = dry and channel(till) and sum(order.amount where coupon = "新客券", 7d) = 99.5'
        self.assertEqual(self.cluster.count(sent), 1)
        self.only_pages_expose_a_key()
        return key

    def only_pages_expose_a_key(self):
        """A gateway reports all exposed sources at once, so the later one shows that the report has come."""
        def warnings():
            return [line for line in self.cluster.ctl("check", check=False).stdout.splitlines() if "homepage" in line]

        key = self.api("sources/homepage", {"rights": ["write"]})["key"]
        self.cluster.http("POST", "/v1/events", EVENT, key, {"Origin": self.host})
        self.cluster.wait(warnings, "check warns of the key in a page")
        self.assertNotRegex(self.cluster.ctl("check", check=False).stdout, r"\btill\b")

    def account(self, b):
        b.click("账号")
        b.click("新建账号")
        self.enter({"名称": "li", "数据范围": "skim = dry"})
        b.choose("角色", "高级客服")
        self.add("每日额度", "积分", "2000")
        self.add("新客归属", "肤质", "dry")
        b.click("字段权限")
        b.click("不可查看")
        b.choose("不可查看", "属性 · 生日")
        b.click("仅可写入")
        self.submit()
        self.assertIn("skim", b.find("[role=alert]").text)
        b.fill("数据范围", "skin = dry")
        self.submit()
        password = self.secret()
        self.finish("关闭")
        b.click("编辑 li")
        b.fill("积分", "500")
        self.finish()
        expected = {"role": "desk", "scope": "skin = dry", "daily": {"points": 500}, "assign": {"skin": "dry"},
                    "mask": ["trait:birth"], "write": [], "fields": None}
        stored = self.api("accounts/li")
        self.assertEqual({key: stored.get(key) for key in expected}, expected)
        self.assertIsNone(b.peek("button", "编辑 admin"))
        return password

    def many_accounts(self, b):
        for i in range(51):
            self.api(f"accounts/g{i:03}", {"role": "guide", "scope": f"city = c{i}", "password": False})
        b.fill("搜索名称、角色或范围", "导购")
        b.see("共 51 个", "g049")
        b.click("下一页")
        b.click("删除 g050")
        self.finish("删除")
        b.see("共 50 个")
        b.fill("搜索名称、角色或范围", "c17")
        b.see("共 1 个", "g017")

    def webhook(self, b):
        b.click("Webhook 推送")
        b.click("新建推送")
        b.choose("推送内容", "字段变动")
        self.enter({"名称": "crm", "推送地址": f"{self.host}/other"})
        b.click("肤质")
        b.click("会员卡号")
        b.choose("起点", "先推送现有全部会员")
        self.submit()
        b.see("不允许向该地址推送")
        b.check_access()
        b.fill("推送地址", f"{self.host}/hooks/crm")
        self.submit()
        self.assertRegex(self.secret(), "^whsec_")
        self.finish("关闭")
        b.wait(lambda: any(b'"m1"' in post[2] for post in list(self.receiver.posts)), "the member is posted")
        b.click("编辑 crm")
        b.choose("推送内容", "自动化的消息")
        b.see("尚未推送的变动会被丢弃")
        b.fill("每人最多推送次数", "2")
        self.finish()
        hook, = self.api("webhooks")["webhooks"]
        self.assertEqual((hook["ids"], hook["cap"]), (["member"], {"posts": 2, "per": "7d"}))

    def labels(self, b):
        b.click("显示名称")
        b.click("为取值命名")
        b.choose("字段", "肤质 · skin")
        self.enter({"取值": "dry", "中文名称": "<b>干性</b>"})
        self.finish()
        b.see("skin.dry", "<b>干性</b>")
        b.click("编辑 visit")
        b.fill("中文名称", "")
        self.finish()
        self.assertEqual(set(self.api("labels")["labels"]), {"skin", "skin.dry", "order.coupon", "red", "survey.sms"})

    def versions(self, b):
        def edit_text():
            b.click("编辑全文")
            b.see("没有任何变化")
            return b.find("textarea")

        def change(text):
            b.script("arguments[0].value = arguments[0].value.replace('20000', '30000');"
                     "arguments[0].dispatchEvent(new Event('input'))", text)

        b.click("数据模型")
        b.click("回到版本 1")
        b.find("[role=alert]")
        self.assertIsNone(b.peek("button", "确认生效"))
        self.finish("取消")
        text = edit_text()
        self.api("schema", {"add": {"traits": [{"name": "shoe", "type": "number"}]}, "replaces": 6})
        change(text)
        b.see("刚被其他人修改")
        b.click("确认生效")
        b.see("您的操作尚未生效")
        self.finish("取消")
        change(edit_text())
        self.finish("确认生效")
        self.assertEqual(self.api("schema")["levels"][-1]["from"], 30000)
        b.click("回到版本 6")
        self.finish("确认生效")
        self.assertEqual(self.api("schema/versions")["versions"][0]["same_as"], 6)

    def revocation(self, b, old):
        b.click("数据源")
        b.click("编辑 till")
        b.click("更换密钥（旧密钥立即失效）")
        b.settle()
        b.script("const real = fetch; fetch = (...args) => new Promise((go) => { fetch = real; window.release = go; })"
                 ".then(() => real(...args))")
        b.click("保存")
        b.find("[aria-busy=true]")
        self.assertIsNone(b.peek("button", "取消"))
        b.script("document.querySelector('dialog').close()")
        b.find("h2", "编辑 till")
        b.script("release()")
        self.confirm()
        for key, status in ((self.secret(), 200), (old, 401)):
            self.assertEqual(self.cluster.http("POST", "/v1/events", EVENT, key).status, status)
        self.api("sources/till", {"version": self.api("sources/till")["version"], "rights": ["write"], "new_key": True})
        b.fill("会员卡号", "m3")
        b.click("发送测试事件")
        b.see("此密钥已失效")
        self.finish("关闭")

    def audit(self, b):
        b.click("审计日志")
        b.see("删除 账号 g050")
        b.click("下一页")
        b.see("新建 数据源 till")
        b.fill("搜索账号、操作或 One-ID", "修改数据模型")
        b.see("skin", "shoe")
        self.assertNotIn("修改设置", b.text())

    def own_password(self, b, password):
        self.assertIsNone(b.peek("button", "修改密码"))
        b.click("退出登录")
        b.sign_in("li", password)
        self.assertIsNone(b.peek("a", "设置"))
        b.click("修改密码")
        self.enter({"当前密码": "not the password", "新密码": OWN_PASSWORD, "再次输入新密码": OWN_PASSWORD + "\n"})
        b.see("密码不正确")
        b.fill("当前密码", password)
        self.finish()
        session_headers(self.cluster, "li", OWN_PASSWORD)
        b.open("person", self.cluster.json("get", "member:m1")["one_id"])
        b.see("肤质")


if __name__ == "__main__":
    unittest.main()
