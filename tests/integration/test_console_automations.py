"""A marketer builds, starts, edits and measures automations by menus. The recipe's receiver takes their posts."""
import base64
import hmac
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import unittest

from browser import ConsoleTest
from harness import KEY, free_ports
from pages import read

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: city, type: enum}
  - {name: birth, type: date}
  - {name: points, type: counter, expires: {months: 12}, ledger: true}
  - {name: growth, type: counter}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
  delivery: {fields: {template: enum}, metrics: [count], keep_days: 400}
levels: {by: growth, steps: {silver: 1000, gold: 5000}}
consents: {marketing: [email, sms]}
"""
SECRET = b"s" * 32
NARROW = (375, 800)
MARKUP = "<img src=x onerror=alert(1)>"
YES = {"marketing.sms": {"given": True}}
DAY_MS = 86_400_000
FIGURES = "return [...document.querySelectorAll('.journey button.drill')].map((e) => parseInt(e.innerText))"


class AutomationsTest(ConsoleTest):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))
        self.port, = free_ports(1)
        secret = self.folder / "sms.secret"
        secret.touch(0o600)
        secret.write_bytes(b"whsec_" + base64.b64encode(SECRET))
        self.options = {"schema": SCHEMA, "sections": f"""accounts: ./accounts.yml
webhooks:
  - {{name: sms, url: "http://127.0.0.1:{self.port}/", secret_file: "{secret}", ids: [phone],
     cap: {{posts: 2, per: 7d}}}}"""}
        super().setUp()
        self.start_receiver()

    def start_receiver(self):
        code = re.search(r"^```python\n(.*?)^```", read("recipes/welcome.md"), re.M | re.S)[1]
        code = code.replace("7098", str(self.port)).replace("http://127.0.0.1:7080", self.cluster.url())
        (self.folder / "keys").mkdir()
        (self.folder / "keys/source-local.key").write_text(KEY)
        with open(self.folder / "sms.log", "wb") as log:
            receiver = self.enterContext(subprocess.Popen([sys.executable, "-Xutf8", "-c", code], cwd=self.folder,
                                                          stdout=log, env={**os.environ, "no_proxy": "127.0.0.1"}))
        self.addCleanup(receiver.kill)

    def sent(self):
        return (self.folder / "sms.log").read_text(encoding="utf-8").removeprefix("listening\n").splitlines()

    def saved(self):
        return {a["name"]: a for a in self.cluster.json("automation", "list")["automations"]}

    def reach(self, expr, members):
        self.cluster.wait(lambda: self.cluster.count(expr) == members, f"{members} have {expr}")

    def fits(self, b, page):
        b.settle()
        self.assertTrue(b.script("const e = document.documentElement; return e.scrollWidth <= e.clientWidth"), page)
        b.check_access()

    def test_automations_by_menus(self):
        self.cluster.events([
            {"ids": {"member": "M1", "phone": "13900010001"}, "tags": ["new"], "consent": YES},
            {"ids": {"member": "M2", "phone": "13900010002"}, "tags": ["new"]},
            {"ids": {"member": "M3"}, "counters": {"growth": 6000}}])
        self.anna = self.cluster.json("get", "member:M1")["one_id"]
        b = self.browser("admin", size=NARROW)
        for step in (self.build, self.follow, self.edit, self.measure, self.use_templates, self.spend_budget,
                     self.only_read):
            step(b)
        self.repeat_a_post()

    def build(self, b):
        b.click("Automations")
        b.click("New automation")
        b.click("Check and start…")
        b.see("Something is missing", "Enter a name", "Add a step.")
        b.click("Close")
        b.choose("Add a rule", "Tag", b.find("section", "Entry"))
        b.fill("Value", "new\n")
        b.see("Members who match now: 2")
        b.click("Send a message")
        b.fill("Name of the step", "问候")
        b.click("More options")
        b.click("Only at certain hours")
        b.see("at most 2 in 7 days")
        b.click("Points or tags")
        b.fill("Name of the step", "gift")
        b.fill("Amount", "fifty")
        b.click("Add a change")
        b.fill("Tag", MARKUP + "\n")
        b.click("Add a change")
        b.choose("Change", "Set a trait")
        b.choose("Trait", "city")
        b.fill("New value", "上海\n")
        b.click("Move up")
        b.click("Send a message")
        b.click("Wait first")
        b.fill("Length of the wait", "7")
        b.click("More options")
        b.choose("Until", "24:00")
        b.click("Serve members in batches")
        b.click("Only for some members")
        b.choose("Add a rule", "Expiring points", b.find("section", "Settings of the step"))
        b.choose("When", "within")
        b.click("End")
        b.choose("Add a rule", "order", b.find("section", "Exit"))
        b.click("Entry")
        b.fill("Name", "hello")
        b.choose("Members who match already", "enter at once")
        b.fill("Budget of points", "1000")
        b.click("Check and start…")
        b.see("gift: The amount is a whole number above 0.")
        b.click("Close")
        b.click("gift")
        b.fill("Amount", "50")
        self.fits(b, "editor")
        b.click("Check and start…")
        b.see("Begin at once\n2", "Points for them\n100", MARKUP)
        self.fits(b, "dry-run")
        self.assertEqual(self.saved(), {})
        b.click("Start")
        b.see("Running")
        self.assertEqual({"control": 0, **self.saved()["hello"]["definition"]}, {
            "when": "tag(new)", "once": "ever", "from": "start", "exit": "count(order, 30d) >= 1", "control": 0,
            "budget": {"points": 1000}, "take_back": "30d", "steps": [
                {"name": "gift", "add": {"points": 50}, "tag": [MARKUP], "set": {"city": "上海"}},
                {"name": "问候", "post": "sms", "consent": "marketing.sms"},
                {"name": "message1", "wait": "7d", "if": "expiring(points, 30d) > 0", "hours": "09:00..24:00",
                 "rate": "100/min", "post": "sms", "consent": "marketing.sms"}]})

    def follow(self, b):
        self.reach("points = 50 and count(step, 7d) = 2", 2)
        self.assertEqual(self.sent(), ["+8613900010001 hello/问候"])
        b.click("Refresh")
        b.see("Entered\n2", "Under way\n2", "Points given\n100\nof a budget of 1,000", "needs a control group")
        # The page may still show a report from between the gifts and the messages.
        b.wait(lambda: b.script(FIGURES) == [2, 0, 1, 1, 0, 0], "the figures of all steps lead to their members")
        cells = b.selections(".journey")
        self.assertRegex(cells[0][1], r"\d{4}-\d\d-\d\d\.\.today")
        self.assertEqual([(self.cluster.count(expr), expr) for _, expr in cells], list(map(tuple, cells)))
        b.open("person", self.anna)
        b.click("Orders")
        b.see("hello · gift", "Points +50", "sent by sms", "No orders yet")
        self.fits(b, "person")
        b.click("hello")

    def edit(self, b):
        expected = self.saved()["hello"]["definition"]
        expected["steps"][2]["wait"] = "3d"
        del expected["steps"][2]["consent"]
        expected["steps"][2]["service"] = True
        b.click("Pause")
        b.see("Paused")
        b.click("Edit")
        b.click("message1")
        b.fill("Length of the wait", "3")
        b.choose("Required consent", "None")
        b.see("This message needs a consent")
        b.click("A service notice, such as of an order; it is no marketing")
        self.assertIsNone(b.peek("button", "Move up"))
        b.click("Check and save…")
        b.see("Under way\n2", "go on by the new rules", "until you resume it")
        self.fits(b, "edit")
        b.click("Save the changes")
        b.click("Resume")
        b.see("Running", "after 3 days")
        self.assertEqual(self.saved()["hello"]["definition"], expected)
        b.click("Delete")
        b.see("Members under way get no further step")
        b.click("Delete")
        b.see("No automations yet")

    def plant_effect(self):
        """Ten days ago, 40 got an offer, and 30 of them ordered. Of the 40 in the control group, 10 did."""
        then = int(time.time() * 1000) - 10 * DAY_MS
        self.cluster.events([{"ids": {"member": f"E{i}"}, "tags": ["old"]} for i in range(80)])
        events = []
        for i, one_id in enumerate(re.findall(r"[0-9a-f]{16}", self.cluster.ctl("list", "tag(old)").stdout)):
            outcome, group = ("done", "treated") if i < 40 else ("control", "control")
            events.append({"message_id": f"s{i}", "one_id": one_id, "source": "automation", "ts": then, "event": {
                "name": "step", "key": "past/offer/ever", "automation": "past", "step": "offer", "outcome": outcome,
                "group": group, "state": "ended", "run": 0}})
            if 10 <= i < 50:
                events.append({"message_id": f"o{i}", "one_id": one_id, "ts": then + DAY_MS,
                               "event": {"name": "order", "order_no": f"N{i}", "amount": 100}})
        self.cluster.events(events)
        self.cluster.ctl("automation", "define", "past", "-",
                         data="{when: tag(old), from: start, control: 50, steps: [{name: offer, tag: [offered]}]}")

    def measure(self, b):
        self.plant_effect()
        extra = self.cluster.json("automation", "results", "past")["extra_sales"]
        b.open("automations", "saved", "past")
        b.see("Buyers: 30, with sales of 3,000. It works: about 2,000 more", "the 40 members of the control group",
              f"likely {extra['low']:,.0f} to {extra['high']:,.0f}")
        self.fits(b, "effect")
        b.click("14 days")
        b.see("It is too early to tell")
        self.assertNotIn("likely", b.text())

    def use_templates(self, b):
        b.set_look("zh", "light")
        for name in ("新客欢迎", "生日关怀", "流失召回", "积分到期提醒"):
            b.open("automations")
            b.click(name)
            b.find("section", "进入条件")
            self.assertIsNone(b.peek("input", "自定义表达式"), name)
            b.click("检查并启动…")
            if name == "新客欢迎":
                b.see("立即进入\n0\n当前符合条件 2 人", "已符合条件的会员不会进入")
            b.click("启动")
            b.see("各步骤人数")
            self.assertEqual(self.saved()[name]["definition"]["steps"][-1]["consent"], "marketing.sms")
        self.cluster.wait(lambda: self.saved()["新客欢迎"]["state"] == "running", "the welcome has begun")
        self.cluster.events([{"message_id": "till", "ids": {"phone": "13900010009"},
                              "event": {"name": "order", "order_no": "T1", "amount": 99}}])
        self.reach('count(order, 2d) = 1 and count(step where step = "送积分" and outcome != skipped, 2d) = 1', 1)
        b.open("automations", "new", "welcome")
        b.see("当前符合条件：3 人")
        self.fits(b, "template")
        b.click("检查并启动…")
        b.see("该名称已被使用")
        b.click("关闭")

    def spend_budget(self, b):
        b.open("automations")
        b.click("升级礼遇")
        b.choose("已符合条件的会员", "立即进入")
        b.fill("积分预算", "700")
        self.cluster.events([{"message_id": "gold", "ids": {"member": "M4"}, "counters": {"growth": 5000}}])
        b.click("检查并启动…")
        b.see("预算仅剩 700 积分")
        b.click("启动")
        b.see("各步骤人数")
        self.cluster.wait(lambda: self.saved()["升级礼遇"]["state"] == "paused", "the budget pauses it")
        b.click("刷新")
        b.see("积分预算已不足", "已发放积分\n500")
        self.fits(b, "budget")
        b.open("automations")
        b.see("从模板开始", "“升级礼遇”已自动暂停")
        b.wait(lambda: not b.script("return document.querySelector('main code')"), "each condition is a sentence")
        self.fits(b, "list")

    def only_read(self, b):
        b.click("退出登录")
        b.sign_in("agent")
        b.open("automations", "edit", "past")
        b.see("不能修改")
        b.click("past")
        b.see("有效果：比不做多卖了约 2,000")
        self.assertIsNone(b.peek("button", "暂停"))

    def repeat_a_post(self):
        body = json.dumps({"userId": self.anna, "properties": {"automation": "a", "step": "b"},
                           "context": {"externalIds": [{"id": "+8613900010001"}]}}).encode()

        def post(post_id, secret=SECRET, age_s=0):
            at = str(int(time.time()) - age_s)
            signature = base64.b64encode(hmac.digest(secret, f"{post_id}.{at}.".encode() + body, "sha256")).decode()
            headers = {"webhook-id": post_id, "webhook-timestamp": at, "webhook-signature": f"v1,{signature}"}
            return self.cluster.http("POST", "/", body, None, headers, port=self.port).status

        self.assertEqual([post("1"), post("1"), post("2", secret=b"other"), post("3", age_s=600)], [204, 204, 401, 401])
        self.assertEqual(self.sent(), ["+8613900010001 hello/问候", "+8613900010001 a/b"])
        self.assertEqual(self.cluster.count("count(delivery, 7d) = 2"), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
