"""In Chinese, after `oneidctl init`: the first-run list leads to a sent A/B campaign and its sales."""
import datetime
import json
import time
import unittest
import zoneinfo

from browser import PASSWORD, Browser, needs_browser
from test_console_consents import LEVELS, give, phone
from test_console_variants import WIDE, ZONE, look
from test_init import FolderTest, wait

ACTIONS_MAX = 50
MEMBERS = 90
TEXTS = {"消息1": "${name}，新品上市。拒收请回复R", "消息2": "${name}，今天全场九折。拒收请回复R"}


class CountingBrowser(Browser):
    """Each click, each choice and each filled field is one action."""

    actions = 0

    def act(self, *args):
        self.actions += 1
        return super().act(*args)

    def give(self, path):
        self.actions += 1
        give(self, path)


@needs_browser
class FirstRunTest(FolderTest):
    def test_the_list_leads_to_the_sales_of_an_ab_campaign(self):
        self.init()
        self.edit(lambda text: text.replace("timezone: Asia/Shanghai", f"timezone: {ZONE}"))
        # The members bring balances, so past orders must not earn points again (docs/first-import.md).
        rule, today = "points, of: amount, rate: 1, from: ", datetime.datetime.now(zoneinfo.ZoneInfo(ZONE)).date()
        self.edit(lambda text: text.replace(f"{rule}2025-01-01", f"{rule}{today}"))
        self.run_command("sh", "-c", f"echo '{PASSWORD}' | oneidctl account add admin --role admin --password-stdin")
        self.ctl("up")
        self.addCleanup(self.ctl, "down")
        b = CountingBrowser(f"http://127.0.0.1:{self.port}", language="zh", size=WIDE)
        self.addCleanup(b.close)
        b.sign_in("admin")
        b.actions = 0
        # The shipped schema has taken the first two steps.
        for done, step in ((2, self.programme), (2, self.members), (3, self.orders), (4, self.channel),
                           (5, self.campaign)):
            b.see(f"已完成 {done} 步")
            if step in (self.programme, self.channel):
                look(b, f"first-run-{done}")
            step(b)
        print(f"{b.actions} actions")
        self.assertLessEqual(b.actions, ACTIONS_MAX)
        self.sell(b)
        b.script("performance.clearResourceTimings()")
        b.click("概览")
        b.see("新增会员")
        b.wait(lambda: b.script("return performance.getEntriesByName(origin + '/v1/campaigns').length"),
               "the list has read the campaigns")
        b.settle()
        self.assertNotIn("欢迎使用", b.text())
        b.see("1 条提醒")  # it has no backup, and the console's own edits are no fault
        self.read_the_title(b)
        self.assertEqual(b.faults(), [])

    def count(self, expr):
        return json.loads(self.ctl("count", expr, "--json").stdout)["count"]

    def programme(self, b):
        b.click("设置积分和等级")
        b.click("积分规则")
        b.click("新建规则")
        b.choose("会员日", "每月指定日期")
        b.click("18")
        b.click("确定")
        b.click("等级")
        b.click("预览变更…")
        look(b, "programme-preview")
        self.assertNotRegex(b.text(), "已有的订单|等级不保留|分片|索引|订阅")
        b.click("保存")
        b.see("已保存")
        b.click("优惠券", b.find("nav"))
        b.click("新建优惠券")
        b.fill("券名", "30元券")
        b.fill("减免金额", "30")
        b.click("保存")
        b.see("30元券")
        # The sample person of `init` is no list of members.
        (self.folder / "hello.jsonl").write_text('{"message_id":"hello","ids":{"phone":"13900010001"}}\n')
        self.ctl("import", "hello.jsonl")
        wait(lambda: self.count("true") == 1)
        b.click("概览")

    def bring(self, b, name, head, rows):
        path = self.folder / f"{name}.csv"
        path.write_text("\n".join([head, *rows, ""]), "gbk")
        b.give(path)
        if "积分余额" in head:
            b.date_balances()
        b.find("button", "开始导入")
        look(b, name)
        b.click("开始导入")
        b.see("导入完成")

    def members(self, b):
        b.click("导入会员")
        self.bring(b, "members", "会员卡号,手机号,姓名,门店,会员等级,积分余额,入会日期,是否接收短信", [
            f"M{i},{phone(i)},王{i},{'徐汇店' if i < 60 else '静安店'},{LEVELS[i % 3]},{i + 1},2020-03-08,"
            f"{'是' if i % 10 else '否'}" for i in range(MEMBERS)])
        b.click("概览")

    def orders(self, b):
        b.click("导入订单")
        day = datetime.date.today() - datetime.timedelta(days=3)
        self.bring(b, "orders", "订单号,会员卡号,下单时间,门店,实付金额",
                   [f"T{i},M{i},{day} 10:{i:02}:00,徐汇店,{100 + i}" for i in range(40)])
        b.click("概览")

    def channel(self, b):
        b.click("开通消息通道")
        b.click("开通试用通道")
        b.click("保存")
        b.fill("您的登录密码", PASSWORD)
        b.click("保存")
        b.see("不真实发送", "还没有消息模板")
        b.click("概览")

    def campaign(self, b):
        b.click("发起第一个活动")
        b.choose("添加规则", "门店")
        b.fill("值", "徐汇店\n")
        b.see("当前符合条件：60 人")
        for step, text in TEXTS.items():
            b.click(step)
            b.click("新建模板")
            b.fill("消息内容", text)
            b.click("保存")
            b.find("button", "编辑模板")
        b.click("发优惠券")
        b.choose("发放内容", "30元券")
        b.click("送积分、打标签")
        b.click("检查并启动…")
        # The control group is a tenth, and gets nothing.
        b.see("立即进入\n60", "预计发送消息", "预计发放优惠券\n54", "¥1,620\n约 54 张", "预计发放积分\n5,400")
        look(b, "check")
        b.click("启动")
        b.see("已结束", "已进入\n60", "“已跳过”含对照组")

    def sell(self, b):
        """Later orders come from a till, and the page is open already."""
        got = "count(campaign_step where step = {} and outcome = done, 2d) = 1".format
        self.assertEqual(self.count(f"({got('消息1')} or {got('消息2')}) and not consent(marketing.sms)"), 0)
        buyers = [self.ctl("list", got(step)).stdout.split()[0] for step in TEXTS]
        # A member's window begins after the second of her entry.
        later = int(time.time() + 2) * 1000
        (self.folder / "till.jsonl").write_text("".join(
            json.dumps({"message_id": one_id, "one_id": one_id, "ts": later,
                        "event": {"name": "order", "order_no": one_id, "amount": amount}}) + "\n"
            for one_id, amount in zip(buyers, (100, 250))))
        self.ctl("import", "till.jsonl")
        wait(lambda: self.count("count(order, 1d) = 1") == 2)
        b.click("刷新")
        b.see("2 人下单，销售额 ¥350。", "\t1\t¥100", "\t1\t¥250")
        look(b, "sales")

    def read_the_title(self, b):
        (campaign,) = json.loads(self.ctl("campaign", "list", "--json").stdout)["campaigns"]
        name, title = campaign["name"], campaign["title"]
        b.open("person", self.ctl("list", "count(coupon, 2d) = 1").stdout.split()[0])
        b.see(f"获得 · {title} · 步骤", f"活动或自动化 {title} · ")
        self.assertNotIn(name, b.text())
        b.open("coupons", "report", "campaign")
        b.see(f"{title}\t30元券")


if __name__ == "__main__":
    unittest.main()
