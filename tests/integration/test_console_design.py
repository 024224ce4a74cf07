"""In Chinese, an admin adds a field during an import and saves a report, which a store's account opens."""
import unittest

from browser import add_account, session_headers
from test_console_data import FileTest
from test_console_reports import ROWS

MEMBERS = "会员号,城市,肤质\nm1,上海,干性\nm2,上海,干性\nm3,北京,干性\nm4,北京,油性\nm5,上海,混合\n"


class DesignPagesTest(FileTest):
    def test_a_new_field_and_a_saved_report(self):
        add_account(self.cluster, "east", "agent", "--scope", 'city = "上海"')
        b = self.browser("admin", language="zh")
        self.import_with_a_new_field(b)
        b.open("reports", "report")
        self.save(b, "旧报表")
        self.save(b, "肤质分布")
        b.click("手动输入：分组维度")
        b.fill("分组维度", "skin")
        b.choose("统计人群", "自定义条件…")
        b.fill("条件", 'skin != "混合"')
        self.see_rows(b, [["干性", "3"], ["油性", "1"]])
        self.save(b, "肤质分布", "覆盖")
        b.click("已保存的报表")
        b.click("删除“旧报表”")
        b.click("删除")
        b.find("button", "肤质分布")
        self.assertIsNone(b.peek("button", "旧报表"))
        b.click("关闭")

        b.click("退出登录")
        b.wait(lambda: "#" not in b.driver.current_url, "the console loads anew")
        b.sign_in("east")
        b.open("reports")
        b.click("已保存的报表")
        b.click("肤质分布")
        self.see_rows(b, [["干性", "2"]])
        self.assertIsNone(b.peek("button", "保存报表"))

    def import_with_a_new_field(self, b):
        b.open("data")
        self.give(b, "会员.csv", MEMBERS.encode("gbk"))
        b.choose("肤质", "新建字段…")
        b.fill("名称", "city")
        b.find("[role=alert]")
        self.assertIsNone(b.peek("button", "添加字段"))
        b.fill("名称", "skin")
        b.click("添加字段")
        b.click("开始导入")
        b.see("导入完成")
        self.assertEqual(self.cluster.count('skin = "干性"'), 3)
        labels = self.cluster.http("GET", "/v1/labels", None, None, session_headers(self.cluster, "agent"))
        self.assertEqual(labels.json["labels"], {"skin": {"zh": "肤质"}})

    def save(self, b, name, button="保存"):
        b.click("保存报表")
        b.fill("名称", name)
        b.click(button)
        b.find("button", "保存报表")

    def see_rows(self, b, rows):
        b.wait(lambda: [row[:2] for row in b.script(ROWS)] == rows, f"the table is {rows}")


if __name__ == "__main__":
    unittest.main()
