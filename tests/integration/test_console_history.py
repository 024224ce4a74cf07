"""On the shipped schema, the console's import takes old orders as history, also before the first automation."""
import datetime
import json

from browser import PASSWORD, Browser, needs_browser
from test_init import FolderTest


@needs_browser
class HistoryTest(FolderTest):
    def test_old_orders_of_a_new_member_count_on_their_own_day(self):
        self.init()
        self.run_command("sh", "-c", f"echo '{PASSWORD}' | oneidctl account add admin --role admin --password-stdin")
        self.ctl("up")
        self.addCleanup(self.ctl, "down")
        b = Browser(f"http://127.0.0.1:{self.port}", language="zh")
        self.addCleanup(b.close)
        b.sign_in("admin")
        b.open("data")
        day = datetime.date.today() - datetime.timedelta(days=100)
        for number, is_history in (("N100001", True), ("N100002", False)):
            orders = self.folder / f"{number}.csv"
            orders.write_text(f"订单号,会员号,下单时间,实付金额\n{number},M1,{day} 10:00,60\n", encoding="utf-8")
            b.wait(lambda: b.driver.find_element("css selector", "[type=file]"), "a file").send_keys(str(orders))
            b.see("历史订单如按新数据导入")
            if is_history:
                b.choose("历史数据还是新数据？", "历史数据：老会员或历史订单")
            b.click("开始导入")
            b.see("导入完成")
            b.click("导入其他文件")
        self.assertEqual(json.loads(self.ctl("count", "sum(order.amount) = 120", "--json").stdout)["count"], 1)
        booked = f"count(order.entry) = 2 and last(order.entry) = {day}"
        self.assertEqual(json.loads(self.ctl("count", booked, "--json").stdout)["count"], 1)
        self.assertEqual(b.faults(), [])
