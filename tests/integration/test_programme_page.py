"""In Chinese and by clicking alone, an admin sets up a programme on the cluster of `oneidctl init`."""
import datetime
import json
import subprocess
import unittest
import zoneinfo

from browser import PASSWORD, Browser, needs_browser
from test_init import ENV, FolderTest, with_small_schema

PLAIN = "订单金额每 1 元得 1 积分"
# The page takes its day from the cluster, whose clock a test cannot set.
SET_DAY = """
const [today] = arguments, real = window.realFetch ??= fetch;
window.fetch = async (url, options) => {
    const answer = await real(url, options);
    return url.endsWith('/v1/schema') && !options.body ? Response.json({...await answer.json(), today}) : answer;
};
"""


@needs_browser
class PageTest(FolderTest):
    def setUp(self):
        super().setUp()
        self.init()
        self.edit(with_small_schema)
        for role in ("admin", "marketer"):
            subprocess.run(["oneidctl", "account", "add", role, "--role", role, "--password-stdin"], cwd=self.folder,
                           env=ENV, input=PASSWORD + "\n", text=True, capture_output=True, check=True)
        self.ctl("up")
        self.b = Browser(f"http://127.0.0.1:{self.port}", language="zh")
        self.addCleanup(self.b.close)
        self.today = datetime.datetime.now(zoneinfo.ZoneInfo("Asia/Shanghai")).date()

    def test_a_programme_from_an_empty_cluster(self):
        b = self.b
        b.sign_in("admin")
        b.click("会员体系")
        self.set_up_points()
        b.check_access()
        self.set_up_levels()
        b.check_access()
        self.set_up_rules()
        b.check_access()
        b.click("预览变更…")
        b.see("至尊卡 ≥ 10000")
        self.assertNotIn("已有的订单不会计入年消费额", b.text())  # an empty cluster has none
        self.save()
        levels = self.ctl("schema", "show").stdout.partition("\nlevels:")[2]
        for key in ("by: year_spend", "keep: rolling"):
            self.assertIn(key, levels)
        self.import_members()
        self.earn()
        self.edit_over_midnight()
        self.preview_as_a_marketer()
        self.assertEqual(b.faults(), [])

    def test_a_new_rule_of_levels_warns_of_stored_orders(self):
        b, warning = self.b, "已有的订单不会计入年消费额。所有会员从 0 开始，原先达到的等级不保留。"
        self.order("M1", 199)
        b.sign_in("admin")
        b.open("programme", "levels")
        b.choose("定级依据", "年消费额")
        b.see(warning)
        b.click("预览变更…")
        b.wait(lambda: b.text().count(warning) == 2, "the preview warns too")
        self.save()
        b.find("select", "定级依据")
        self.assertNotIn("已有的订单不会计入", b.text())
        self.assertNotIn("year_spend", self.profile("M1").get("counters", {}))
        self.assertEqual(b.faults(), [])

    def save(self):
        self.b.check_access()
        self.b.click("保存")
        self.b.wait(lambda: not self.b.peek("h2", "变更预览"), "the programme is saved")

    def group(self, name):
        return self.b.find("[role=group]", name)

    def profile(self, member):
        return json.loads(self.ctl("get", f"member:{member}", "--json").stdout)

    def send(self, *events):
        (self.folder / "events.json").write_text("\n".join(map(json.dumps, events)))
        self.ctl("import", "events.json", "--in-flight", "1")

    def order(self, member, amount):
        self.send({"message_id": member, "ids": {"member": member},
                   "event": {"name": "order", "order_no": member, "amount": amount}})
        return self.profile(member)

    def set_up_points(self):
        self.b.click("设为每消费 1 元得 1")
        self.b.fill("有效期（月）", "24")
        self.b.choose("到期方式", "期满当年年底到期")
        self.assertEqual(self.b.find("a", "积分报表").get_attribute("hash"), "#/reports/points")

    def set_up_levels(self):
        b = self.b
        b.click("等级")
        b.choose("定级依据", "年消费额")
        b.click("删除", self.group("黑卡"))
        b.click("添加等级")
        b.fill("名称", "至尊卡", self.group("新等级"))

    def set_up_rules(self):
        b = self.b
        b.click("积分规则")
        b.click("新建规则")
        b.click("金卡")
        b.click("确定")
        b.click("新建规则")
        b.fill("每满多少（可不填）", "100")
        b.fill("发放数量", "10")
        b.choose("会员日", "每月指定日期")
        for day in (self.today, self.today + datetime.timedelta(1)):  # the test may run over midnight
            b.click(str(day.day))
        b.click("确定")
        b.see(f"金卡，{PLAIN}", "日，订单金额每满 100 元得 10 积分")

    def import_members(self):
        b, until, file = self.b, str(self.today + datetime.timedelta(200)), self.folder / "会员.csv"
        file.write_text(f"会员号,会员等级,等级有效期\nM1,金卡,{until}\nM2,银卡,{until}\nM3,至尊卡,{until}\n", "utf-8")
        b.click("数据")
        b.wait(lambda: b.driver.find_element("css selector", "[type=file]"), "a file").send_keys(str(file))
        b.click("开始导入")
        b.see("导入完成")
        self.assertEqual([(p["level"], p["level_until"]) for p in map(self.profile, ("M1", "M2", "M3"))],
                         [("gold", until), ("silver", until), ("level_1", until)])

    def earn(self):
        b = self.b
        b.click("会员体系")
        b.choose("等级", "金卡")
        b.find("b", "408")
        self.assertEqual([word for word in self.group("积分").text.split() if word[0] == "+"], ["+199", "+199", "+10"])
        self.assertEqual(self.order("M1", 199)["counters"], {"points": 408, "year_spend": 199})
        b.set_date("下单日期", self.today + datetime.timedelta(2))
        b.find("b", "398")

    def edit_over_midnight(self):
        b = self.b
        before = self.ctl("schema", "show").stdout
        b.click("积分规则")
        b.click("今日结束", self.group(PLAIN))
        b.click("预览变更…")
        day = self.today + datetime.timedelta(2)
        b.script(SET_DAY, str(day))
        b.click("保存")
        b.see("生效日期已过")
        self.assertEqual(self.ctl("schema", "show").stdout, before)
        b.click("取消")
        b.click("放弃修改")
        b.click("今日结束", self.group(PLAIN))
        b.click("预览变更…")
        self.save()
        self.assertRegex(self.ctl("schema", "show").stdout, f'until: "?{day}')

    def preview_as_a_marketer(self):
        b = self.b
        self.assertEqual(self.order("M4", 4500)["level"], "silver")
        b.click("退出登录")
        b.wait(lambda: "#" not in b.driver.current_url, "the console loads anew")
        b.sign_in("marketer")
        b.click("会员体系")
        b.click("等级")
        b.fill("名称", "金卡", self.group("至尊卡"))
        b.see("名称不能重复")
        b.click("放弃修改")
        b.fill("门槛", "1000", self.group("金卡"))
        self.assertIn("金卡", b.find("[role=alert]").text)
        b.fill("门槛", "4000", self.group("金卡"))
        b.click("预览变更…")
        b.see("1 位会员升级，0 位会员降级", "这些修改须由管理员保存")
        self.assertIsNone(b.peek("button", "保存"))


if __name__ == "__main__":
    unittest.main()
