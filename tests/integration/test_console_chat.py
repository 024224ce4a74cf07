"""A guide inside WeCom: the real SDK in Chromium, over a faked native bridge, against the mock of WeCom's servers."""
import json
import unittest
from pathlib import Path

from browser import Browser, add_account, needs_browser
from harness import PATIENT, Cluster
from provider_mock import SECRET, ProviderMock
from test_activity import zone_at_noon
from test_console_desk import NAMES, NARROW, OVERFLOWS
from test_guide_tasks import EVENT
from test_internet import closed_routes_in
from wecom_mock import WeCom

SCHEMA = """identities:
  - {name: unionid, limit: 5}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone}
  - {name: wecom, limit: 5}
traits:
  - {name: name, type: string, search: true}
  - {name: guide, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: off20, type: counter, min: 0, ledger: true, expires: {days: 7}, coupon: {value: 20}}
events:
  """ + EVENT + "\n"
MEMBERS = [{"ids": {"unionid": f"u{n}", "phone": f"1390018000{n}"}, "traits": {"name": name, "guide": guide},
            "counters": {"points": 120}}
           for n, name, guide in ((1, "张伟", "g021"), (2, "李娜", "g021"), (3, "扎西", "g022"))]
AUTOMATION = """when: guide = g021 and points > 0
from: start
steps:
  - {name: greet, if: "points > 500", post: sms, template: T1}
  - {name: lost, post: sms, template: T1}
  - {name: call, tag: ["task:birthday"]}
"""
AGENT = "Mozilla/5.0 (Linux; Android 14) AppleWebKit/537.36 Chrome/120.0 Mobile wxwork/4.1.30 MicroMessenger/7.0.1"
# localStorage.chat is the open chat's customer. While `held` is a list, the answers wait in it.
BRIDGE = """
window.WeixinJSBridge = {on() {}, invoke(name, params, answer) {
    if (name === 'agentConfig') window.configured = params;
    const userId = window.configured && localStorage.chat;
    const outcome = userId || name === 'agentConfig' ? 'ok' : 'fail_nocontext';
    const reply = () => answer({err_msg: `${name}:${outcome}`, userId});
    window.held ? held.push(reply) : reply();
}};
"""


@needs_browser
class ChatTest(unittest.TestCase):
    def setUp(self):
        self.mock = WeCom()
        self.addCleanup(self.mock.close)
        provider = ProviderMock()
        self.addCleanup(provider.close)
        provider.answer("http500")
        webhook = json.dumps(provider.webhook("aliyun_sms", name="sms", secret_file="sms.secret"))
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=1, secure=True, rules=25, schema=SCHEMA,
                                   timezone=zone_at_noon()[0], gateway_options="console: true",
                                   sections=f"accounts: ./accounts.yml\nwebhooks: [{webhook}]")
        self.addCleanup(c.stop)
        Path(c.folder, "sms.secret").touch(0o600)
        Path(c.folder, "sms.secret").write_text(SECRET)
        console = json.dumps({"roles": ["guide"], "wecom": self.mock.config(c.folder, c.url())})
        Path(c.file).write_text(Path(c.file).read_text().replace("console: true", f"console: {console}"))
        add_account(c, "g021", "guide", "--scope", "guide = g021", "--assign", "guide=g021",
                    "--daily", "off20=1,enrol=1")
        c.start().events(MEMBERS)
        c.ctl("automation", "define", "care", "-", *PATIENT, data=AUTOMATION)
        c.wait(lambda: c.count('tag("task:birthday")') == 2, "the automation gives the tasks")
        for n in (1, 2, 3, 4):
            self.mock.befriend(f"wm{n}", "g021", unionid=f"u{n}")
        self.b = Browser(c.url(), language="zh", size=NARROW)
        self.addCleanup(self.b.close)

    def shows(self, *texts):
        self.b.see(*texts)
        self.b.wait(lambda: not self.b.peek("[aria-busy=true]"), "the page has loaded")
        self.assertFalse(self.b.script(OVERFLOWS))

    def chat_with(self, contact):
        self.b.script("localStorage.chat = arguments[0]", contact)

    def sign_ins(self):
        return sum(path.endswith("/authorize") for path, _ in self.mock.requests)

    def test_a_guide_in_a_chat(self):
        for step in (self.sign_in, self.change_chats_unseen, self.serve, self.change_chats, self.meet_strangers,
                     self.list_tasks, self.leave):
            step(self.b)
        self.assertEqual(self.b.faults(), [])
        self.assertEqual(closed_routes_in(self.cluster.log("gateway-1")), set())

    def sign_in(self, b):
        self.shows("密码")
        self.assertEqual(self.sign_ins(), 0)
        b.driver.execute_cdp_cmd("Emulation.setUserAgentOverride", {"userAgent": AGENT})
        b.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": BRIDGE})
        self.chat_with("wm1")
        b.open("chat")
        self.mock.user = "nobody"
        b.driver.refresh()
        self.shows("尚未开通本系统的账号", "企业微信登录")
        self.assertEqual(self.sign_ins(), 1)
        self.mock.user = "g021"
        b.script("sessionStorage.clear()")  # as in a new sidebar
        b.driver.refresh()
        self.shows("张伟", "企微好友", "待办任务")
        sent = b.script("return configured")
        signature = self.mock.signature("agent", sent["nonceStr"], sent["timestamp"], f"{b.url}/console/")
        self.assertEqual((sent["corpid"], sent["agentid"], sent["signature"]), ("ww0001", "1000002", signature))

    def change_chats_unseen(self, b):
        """WeCom is slow to name the next customer, so the first is still on the page."""
        for buttons in (["送优惠券", "赠送 1 张"], ["完成"]):
            b.script("window.held = []; localStorage.chat = 'wm2'")
            for button in buttons:
                b.click(button)
            b.script("held.forEach((reply) => reply()); held = null")
            b.see("本次操作未保存")
            self.shows("李娜")
            self.chat_with("wm1")
            self.shows("张伟")
            self.assertEqual(self.cluster.count("off20 > 0 or count(task, 2d) > 0"), 0)

    def serve(self, b):
        b.click("送优惠券")
        self.shows("off20 1 / 1")
        b.click("赠送 1 张")
        b.click("完成")
        b.find(".card s")
        self.assertEqual(self.cluster.count("off20 = 1 and count(task where guide = g021, 2d) = 1"), 1)
        b.click("送优惠券")
        self.shows("off20 0 / 1")
        self.assertIsNone(b.peek("button", "赠送 1 张"))

    def change_chats(self, b):
        """The first customer's dialog is still open."""
        b.script("window.held = []; localStorage.chat = 'wm2'; document.dispatchEvent(new Event('visibilitychange'))")
        self.assertNotIn("张伟", b.text())
        self.assertNotIn("赠送", b.text())
        b.script("held.forEach((reply) => reply()); held = null")
        self.shows("李娜")
        self.assertNotIn("赠送", b.text())
        self.chat_with("")
        self.shows("未获取到当前聊天的客户", "nocontext")
        self.assertNotIn("李娜", b.text())

    def meet_strangers(self, b):
        self.chat_with("wm3")
        self.shows("尚未识别为您的会员")
        self.assertNotIn("扎西", b.text())
        b.click("录入会员")
        b.fill("手机号", "13900180005")
        b.fill("姓名", "沈岚")
        b.click("确认录入")
        b.find("h1", "沈岚")
        self.assertEqual(b.driver.current_url, f"{b.url}/console/#/chat")
        self.chat_with("wm4")
        self.shows("尚未识别为您的会员")
        self.assertNotIn("沈岚", b.text())
        self.cluster.events([{"message_id": "joins", "ids": {"unionid": "u4"}, "traits": {"name": "王芳"}}])
        b.click("重新识别")
        b.find("h1", "王芳")

    def list_tasks(self, b):
        b.click("客户")
        b.click("待办：生日关怀 1")
        b.wait(lambda: b.script(NAMES) == ["李娜"], "the list has the open task")
        self.shows("企微好友")
        b.find(".person-brief").click()
        b.click("订单")
        self.shows("待办任务", "已跳过", "不符合步骤条件", "结果未知")
        self.cluster.events([{"message_id": "ends", "ids": {"unionid": "u2"}, "tags": {"remove": ["task:birthday"]}}])
        b.click("完成")
        b.see("该任务此前已完成或已撤销")
        self.assertEqual(self.cluster.count("count(task, 2d) > 0"), 1)
        b.click("客户")
        self.shows("全部 4", "张伟")

    def leave(self, b):
        """Neither a lost cookie just after a sign-in, nor a sign-out, leads to WeCom again."""
        b.script("sessionStorage['oneid.wecom'] = Date.now()")
        b.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
        b.driver.refresh()
        b.click("企业微信登录")
        self.shows("我的客户")
        b.script("sessionStorage.clear()")
        b.click("退出登录")
        self.shows("企业微信登录")
        self.assertEqual(self.sign_ins(), 3)


if __name__ == "__main__":
    unittest.main()
