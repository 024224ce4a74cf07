"""The console's page Data."""
import csv
import io
import os
import signal
import time
import unittest

from browser import ConsoleTest, webdriver
from test_files import sheet, workbook
from test_formatted_ids import CASE as FORMATTED_IDS
from test_gateway_imports import SCHEMA

HOSTILE = "<img src=x onerror=alert(1)>"
MEMBERS = f"""会员号;手机号;门店所在;积分;标签;备注
m1;13900170001;上海;120;{HOSTILE};
m2;13900170002;北京;30;;
007;13900170003;"杭州;西湖";很多;;=1+1
"""
DAY = time.strftime("%Y-%m-%d", time.gmtime(time.time() - 3 * 86400))
ORDERS = "订单号,会员号,下单时间,实付金额,订单状态,备注\n" + "".join(
    f"A10000{i},m{i % 2},{DAY} 1{i}:00:00,{amount},{status},\n" for i, (amount, status) in enumerate(
        [(100, "已完成"), (50, "已完成"), (30, "挂起中"), (7, "__proto__"), (400, HOSTILE), (9, "已取消")]))
UNKNOWN = "A status that is not understood"


class FileTest(ConsoleTest):
    def write(self, name, data):
        path = os.path.join(self.cluster.folder, name)
        with open(path, "wb") as f:
            f.write(data)
        return path

    def give(self, browser, name, data):
        path = self.write(name, data)
        browser.wait(lambda: browser.driver.find_element("css selector", "[type=file]"), "a file").send_keys(path)


class DataTest(FileTest):
    def drop(self, browser, path):
        zone = browser.find(".data-drop").rect
        place = {"x": zone["x"] + 20, "y": zone["y"] + 20}
        for kind in ("dragEnter", "dragOver", "drop"):
            browser.driver.execute_cdp_cmd("Input.dispatchDragEvent", {
                "type": kind, **place, "data": {"items": [], "files": [path], "dragOperationsMask": 1}})

    def import_a_sheet_with_interruptions(self, browser):
        rows = [[f"w{i}", "苏州"] for i in range(30)]
        path = self.write("book.xlsx", workbook(sheet(["说明"], ["无"]), sheet(["会员号", "城市"], *rows)))
        self.drop(browser, path)
        browser.see("The workbook has several sheets.")
        browser.choose("Sheet", "表1")
        browser.see("member:w0")
        os.utime(path, (1e9, 1e9))
        browser.click("Start the import")
        browser.see("The file was changed or moved")
        browser.click("Back to the columns")
        browser.click("Another file")

        self.drop(browser, path)
        browser.choose("Sheet", "表1")
        browser.see("All 30 rows were checked.")
        node = self.cluster.processes["node-1"]
        node.send_signal(signal.SIGSTOP)
        try:
            browser.click("Start the import")
            browser.click("Cancel the import")
            browser.see("The import is cancelled")
        finally:
            node.send_signal(signal.SIGCONT)
        browser.wait(lambda: browser.driver.switch_to.active_element.text == "The import is cancelled", "the focus")
        browser.click("Continue")
        browser.see("The import is complete")
        self.assertEqual(self.cluster.count('city = "苏州"'), 30)

    def test_an_admin_imports_members_and_sees_what_was_refused(self):
        browser = self.browser("admin")
        browser.open("data")
        browser.check_access()
        self.give(browser, "会员.csv", MEMBERS.encode("gbk"))
        browser.see("phone:+8613900170001", "1 would be refused", HOSTILE)
        browser.choose("积分", "Opening balance · growth")
        browser.see("growth 120")
        browser.choose("门店所在", "Opening balance · growth")
        browser.see("积分: An earlier column already means this.")
        self.assertIsNone(browser.peek("button", "Start the import"))
        browser.choose("积分", "Opening balance · points")
        browser.choose("门店所在", "Trait · city")
        browser.see("city 上海", "points 120")
        browser.fill("Source", "crm")
        browser.click("Save the mapping")
        _, mapping = browser.downloaded()
        browser.date_balances()
        browser.click("Start the import")
        browser.see("The import is complete", "This is not a number.")
        self.assertEqual(self.cluster.count('city = "上海" and points = 120 and channel(crm)'), 1)
        self.assertEqual(self.cluster.stats()["profiles"], 2)

        browser.click("Download the refused rows")
        name, refused = browser.downloaded()
        head, row = csv.reader(io.StringIO(refused.decode("utf-8-sig")))
        self.assertEqual((name, head), ("会员-refused.csv", ["oneid_refused", *MEMBERS.split()[0].split(";")]))
        self.assertEqual(row[1:], ["'007", "13900170003", "杭州;西湖", "很多", "", "'=1+1"])
        self.assertIn("Row 4", row[0])

        browser.click("Import another file")
        self.give(browser, "mended.csv", refused.replace("很多".encode(), b"45"))
        browser.see("No problems")
        self.give(browser, "mapping.yml", mapping)
        browser.see("city 杭州;西湖")
        browser.date_balances()
        browser.click("Start the import")
        browser.see("The import is complete")
        self.assertEqual(self.cluster.json("get", "member:007")["counters"], {"points": 45})
        browser.click("Import another file")
        self.import_a_sheet_with_interruptions(browser)

        self.cluster.events([{"source": "till", "ids": {"member": "m2", "phone": "13900170001"}},
                             {"source": "till", "ids": {"member": "m2"}, "traits": {"shoe": 42}}], check=False)
        self.cluster.json("ignored")  # the router reports its counts
        browser.click("By source")
        browser.see("till", "The trait “shoe” is not defined.")
        browser.check_access()
        browser.click("Refused links")
        browser.see("phone:+86139****0001", "came with member:m2", "and free it there")
        browser.check_access()
        self.assertNotIn("13900170001", browser.text())
        one_id = self.cluster.json("get", "member:m2")["one_id"]
        self.assertTrue(browser.find("a", one_id).get_attribute("href").endswith(f"#/person/{one_id}"))

        browser.click("Sign out")
        browser.sign_in("analyst")
        browser.open("data", "import")
        browser.see("Ignored parts")
        self.assertIsNone(browser.peek("button", "Import"))
        self.assertIsNone(browser.peek("button", "Past imports"))


class StopTest(FileTest):
    options = {"schema": SCHEMA}

    def test_formatted_ids_are_settled_in_chinese(self):
        self.cluster.events([{"ids": {"member": "124"}}])
        people = self.cluster.count("true")
        browser = self.browser("admin", language="zh")
        browser.open("data")
        self.give(browser, "members.xlsx", FORMATTED_IDS.read_bytes())
        browser.choose("会员号: VIP000124 集群中已有这些编号，但不带单元格格式，客户或订单将被重复导入",
                       "是已有的记录：使用不带格式的原始数字")
        browser.see("已确认", "数字格式")
        browser.date_balances()
        browser.click("开始导入")
        browser.see("导入完成")
        self.assertEqual(self.cluster.count("true"), people + 2)

    def test_stops_are_settled_by_menus(self):
        def totals():
            return browser.find("table", "Totals").text.splitlines()[1:]

        def assert_held_back():
            self.assertIsNone(browser.peek("button", "Start the import"))
            self.assertNotIn("No problems", browser.text())

        browser = self.browser("admin")
        browser.open("data")
        self.give(browser, "orders.csv", ORDERS.encode())
        browser.see("All 6 rows were checked.", "3 to settle", "Settle the open items above first.")
        assert_held_back()
        # The guess writes no constants and no joined columns for this file, so a loaded mapping brings them.
        self.give(browser, "mapping.yml", """
            event: order
            columns: {订单号: skip, 会员号: id member, 下单时间: time, 实付金额: field amount, 订单状态: void}
            joined: {全号: {of: [会员号, 订单号], as: field order_no}}
            constants: {tag till: "yes"}""".encode())
        browser.see("会员号 + 订单号", "One tag (yes or no) · till", "3 to settle", f"订单状态: {HOSTILE}")
        assert_held_back()
        browser.choose(f"订单状态: {HOSTILE} {UNKNOWN}", "Cancelled")
        browser.choose(f"订单状态: __proto__ {UNKNOWN}", "Not paid yet")
        browser.see("1 to settle")
        assert_held_back()
        # An arrow key chooses at once. The menu must outlive that, so that the next key changes the choice.
        keys = webdriver.Keys
        menu = browser.find("select", f"订单状态: 挂起中 {UNKNOWN}")
        for key, counted in ((keys.DOWN, "Counted 3 180"), (keys.DOWN, "Counted 2 150"), (keys.UP, "Counted 3 180")):
            menu.send_keys(key)
            browser.wait(lambda counted=counted: totals()[0] == counted and "No problems" in browser.text(), counted)
            self.assertEqual(browser.driver.switch_to.active_element, menu)
        self.assertEqual(totals(), ["Counted 3 180", "Cancelled 2 409", "Not paid yet 1 7", "The whole file 6 596"])
        browser.click("Save the mapping")
        _, mapping = browser.downloaded()
        browser.click("Start the import")
        browser.see("The import is complete")
        self.assertEqual(browser.find("table", "Changes to orders").text.splitlines()[1:], ["New 3 0 180"])
        self.assertEqual([self.cluster.count(f"tag(till) and sum(order.amount) = {n}") for n in (130, 50)], [1, 1])
        again = self.cluster.json("import", self.write("orders.csv", ORDERS.encode()),
                                  "--map", self.write("saved.yml", mapping))
        self.assertEqual((again["accepted"], again["duplicates"], again["unpaid"]), (0, 5, 1))

        # A large file goes whole only on request, and nothing is green until then. Its last row makes a stop.
        browser.click("Import another file")
        padding = "".join(f"B{i:06},p{i},{DAY} 09:00:00,1,待付款,{'x' * 9000}\n" for i in range(500))
        self.give(browser, "large.csv", f"{ORDERS}{padding}C100000,m0,{DAY} 09:00:00,2,核销中,\n".encode())
        browser.see("All 507 rows were checked.")
        self.give(browser, "mapping.yml", mapping)
        browser.see("Not checked since the last change")
        browser.click("Check the file again")
        browser.see("1 to settle")
        browser.choose(f"订单状态: 核销中 {UNKNOWN}", "Counts")
        browser.see("Not checked since the last change", "Check the file again first.")
        assert_held_back()
        browser.click("Check the file again")
        browser.see("No problems")
        self.assertEqual(totals()[0], "Counted 4 182")
        browser.find("button", "Start the import")

    def test_returns_have_a_minus_and_merges_a_warning(self):
        browser = self.browser("admin")
        browser.open("data")
        rows = "".join(f"XS{i:06},r{i},{DAY} 10:{i}:00,销售,,100\n" for i in range(10, 30))
        self.give(browser, "till.csv", ("单据编号,会员号,销售时间,单据类型,原单号,实收金额\n" + rows +
                                        f"TH000001,r10,{DAY} 11:00:00,退货,XS000010,-40\n").encode())
        browser.see("Net amount: 1,960 = 2,000 counted − 40 refunded.")
        self.assertEqual(browser.find("table", "Totals").text.splitlines()[2:],
                         ["Refunds 1 -40", "The whole file 21 1,960"])
        self.assertNotIn("Some cells look unusual", browser.text())

        browser.click("Another file")
        self.cluster.events([{"ids": {"member": "one"}}, {"ids": {"phone": "13900170009"}}])
        self.give(browser, "links.csv", "会员号,手机号\none,13900170009\ntwo,13900170008\n".encode())
        browser.see("All 2 rows were checked.")
        browser.click("Start the import")
        browser.see("Merges of two people into one: 1.", "In the rows 2", "New people", "Undo this import…")

    def test_footers_and_unreadable_cells_beyond_the_first_rows_show(self):
        browser = self.browser("admin")
        browser.open("data")
        rows = "".join(f"u{i},{1900 + i}-03-14\n" for i in range(10, 120))
        self.give(browser, "members.csv", f"会员号,生日\n{rows}u120,1990-13-45\n合计,\n".encode())
        browser.see("1 would be refused", "Totals and footers among the rows that are left out: 1.")
        self.assertNotIn("No problems", browser.text())


class UndoTest(FileTest):
    options = {"schema": SCHEMA}
    MAPPING = "event: order\ncolumns: {订单号: field order_no, 会员号: id member, 下单时间: time, 实付金额: field amount}\n"

    def orders(self, *rows):
        return ("订单号,会员号,下单时间,实付金额\n" +
                "".join(f"{no},{card},{DAY} {hour}:00:00,{paid}\n" for no, card, hour, paid in rows)).encode()

    def test_a_wrong_file_is_warned_of_and_undone(self):
        def everybody():
            return [self.cluster.json("get", f"member:{card}") for card in ("m1", "m2")], self.cluster.count("true")

        def figures(title):
            return browser.find("section", title).text.splitlines()[1:]

        mapping = self.write("saved.yml", self.MAPPING.encode())
        first, later = self.orders(("A100002", "m2", 12, 60)), self.orders(("A100001", "m1", 10, 100),
                                                                           ("A100002", "m2", 12, 50))
        self.cluster.json("import", self.write("first.csv", first), "--map", mapping, "--no-undo")
        self.cluster.json("import", self.write("good.csv", later), "--map", mapping)
        before = everybody()
        browser = self.browser("admin")
        browser.open("data")
        self.give(browser, f"{HOSTILE}.csv", self.orders(("A100001", "m1", 11, 100), ("A100002", "m2", 12, 60),
                                                       ("A100003", "m3", 11, 30), ("A100004", "m1", 11, 8.5)))
        browser.see("All 4 rows were checked.")
        browser.click("Start the import")
        browser.see("The import is complete", "Orders that got another time: 1.", "In the rows 2 (A100001)",
                    "Imported 3 + Refused 1", "this is an earlier version of the order")
        self.assertNotEqual(everybody(), before)

        # Enter on the dialog's first button must not undo anything.
        browser.click("Undo this import…")
        browser.see("People with data of this import: ")
        self.assertEqual(figures("People"), ["Removed, because only this import brought them", "1"])
        self.assertEqual(figures("Orders"), ["Stay, and get their earlier lines, fields or time back", "1"])
        self.assertEqual(figures("Taken away")[:4], ["Order", "2", "Order · Amount", "38.5"])
        browser.driver.switch_to.active_element.send_keys(webdriver.Keys.ENTER)
        browser.wait(lambda: browser.driver.switch_to.active_element.text == "Undo this import…", "the focus returns")
        self.assertEqual([entry["state"] for entry in self.cluster.json("imports")["imports"]], ["open", "open"])

        browser.click("Undo this import…")
        browser.click("Undo the import")
        browser.find("table", "Past imports")
        browser.wait(lambda: HOSTILE in browser.driver.switch_to.active_element.text, "the progress has the focus")
        browser.driver.refresh()
        browser.see("The import is undone", "Undone", "Account admin", f"{HOSTILE}.csv")
        browser.check_access()
        self.assertEqual(everybody(), before)

        browser.set_look("zh", "light")
        browser.click("撤销…")
        browser.see("good.csv · ", "本次导入涉及 2 位客户。")
        self.assertEqual(figures("将撤回")[:4], ["订单", "1", "订单 · 金额", "90"])
        browser.click("取消")
        browser.click("导入")
        self.give(browser, "till.csv", self.orders(*[(f"XS00000{i}", f"m{i}", 10, 9) for i in range(4)],
                                                   ("", "m1", 11, 9)))
        browser.see("部分行没有订单号", "请在文件中补全订单号。")
        self.assertNotRegex(browser.find(".data-stops").text, "[a-z]")


if __name__ == "__main__":
    unittest.main()
