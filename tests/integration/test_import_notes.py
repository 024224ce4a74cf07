"""The preview, the summary and the console tell of spends, lost orders, time zones and display names."""
import json
import pathlib

import test_console_data as data
from browser import session_headers
from harness import ALL_RIGHTS, KEY, PATIENT
from test_console_data import DAY
from test_sdks import small_schema

YEAR = int(DAY[:4]) - 1
USED_POINTS = f"订单号,会员号,下单时间,实付金额,使用积分\nP1,A,{DAY} 10:00,100,500\nP2,B,{DAY} 10:00,100,0\n"
NO_AMOUNT = ("order_id,customer_id,order_status,order_purchase_stamp\n"
             f"O100001,c1,delivered,{DAY} 10:00:00\nO100002,c2,canceled,{DAY} 11:00:00\n")
SQUARE = "Date,Time,Time Zone,Total Collected,Transaction ID,Customer ID\n" + "".join(
    f"{YEAR}-12-0{i},10:05:07,Pacific Time (US & Canada),138.24,TX1400000{i},CUST{i}\n" for i in (1, 2))
SHOPS = 2000


class ImportNotesTest(data.FileTest):
    options = {"schema": small_schema(), "sources": {"test": (KEY, ALL_RIGHTS)}}
    accounts = [("admin", "admin")]

    def run_import(self, text, *options):
        return self.cluster.ctl("import", self.write("t.csv", text.encode()), *options, *PATIENT).stdout

    def told(self, text):
        """The preview, and the summary of the import."""
        preview = self.run_import(text, "--guess", "--preview")
        return preview, self.run_import(text, "--guess", "--yes").partition("\nsent ")[2]

    def test_oneidctl(self):
        for check in (self.check_spends, self.check_lost_orders, self.check_zone, self.check_names,
                      self.check_numbered_items):
            with self.subTest(check.__name__):
                check()

    def check_spends(self):
        self.cluster.events([{"ids": {"member": "A"}, "counters": {"points": 800}}])
        for out in self.told(USED_POINTS):
            self.assertIn("spends: '使用积分' takes 500 points from the balances, in 1 event", out)
        self.assertEqual(self.cluster.json("get", "member:A")["counters"]["points"], 300)

    def check_lost_orders(self):
        """The cluster has orders, which a file without amounts might be meant to update."""
        mapping = pathlib.Path(self.cluster.folder, "guess.yml")
        out = self.cluster.ctl("import", self.write("t.csv", NO_AMOUNT.encode()), "--guess", "--yes", "--out", mapping,
                               *PATIENT, check=False)
        self.assertEqual((out.returncode, "the orders have no amount" in out.stdout), (1, True))
        before = self.cluster.count("count(order) > 0")
        mapping.write_text(mapping.read_text("utf-8") + "accept: {no_amount: yes}\n", "utf-8")
        self.assertNotIn("check:", self.run_import(NO_AMOUNT, "--map", mapping))
        self.assertEqual(self.cluster.count("count(order) > 0"), before + 1)

    def check_zone(self):
        self.assertIn('timezone: "America/Los_Angeles"', self.run_import(SQUARE, "--guess", "--yes"))
        self.assertIn(f"{YEAR}-12-01 18:05:07Z", self.cluster.ctl("history", "customer:CUST1").stdout)

    def check_names(self):
        names = [f"上海浦东万象城店{i:04}" for i in range(SHOPS)]
        body = json.dumps({"labels": {f"store.S{i:04}": {"zh": name} for i, name in enumerate(names)}})
        answer = self.cluster.http("PUT", "/v1/labels", body, key=None, headers=session_headers(self.cluster, "admin"))
        self.assertEqual(answer.status, 200, answer.body)
        for batch in "DE":  # the cluster has the codes the second time
            rows = "".join(f"{batch}{i},{name}\n" for i, name in enumerate(names))
            self.assertNotIn("check:", self.run_import("会员卡号,所属门店\n" + rows, "--guess", "--yes"))
        stores = self.cluster.json("report", "true", "--by", "store", *PATIENT)["rows"]
        self.assertEqual(sorted(row for row in stores if row[0]), [[f"S{i:04}", 2] for i in range(SHOPS)])

    def check_numbered_items(self):
        rows = "".join(f"N100001,N,{DAY} 10:00,60,{item}\n" for item in (1, 2))
        self.run_import("订单号,会员号,下单时间,实付金额,商品编号\n" + rows, "--guess", "--yes")
        measures = self.cluster.json("get", "member:N", "--fields", "count(order),sum(order.amount)")["measures"]
        self.assertEqual(list(measures.values()), [1, 60])

    def test_the_console_in_chinese(self):
        browser = self.browser("admin", language="zh")
        browser.open("data")
        self.give(browser, "a.csv", USED_POINTS.replace(",A,", ",Z,").encode())
        browser.see("“使用积分”共从会员余额中扣除 500，涉及 1 笔")
        browser.click("更换文件")
        self.give(browser, "b.csv", NO_AMOUNT.encode())
        browser.see("订单或退款没有金额")
        browser.click("更换文件")
        self.give(browser, "c.csv", SQUARE.replace("CUST", "WEB").encode())
        browser.see("未发现问题")
        browser.click("开始导入")
        browser.see("导入完成")
        self.assertIn(f"{YEAR}-12-01 18:05:07Z", self.cluster.ctl("history", "customer:WEB1").stdout)
