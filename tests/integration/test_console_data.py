"""The console's page Data."""
import csv
import io
import os
import signal
import unittest

from browser import ConsoleTest
from test_files import sheet, workbook

HOSTILE = "<img src=x onerror=alert(1)>"
MEMBERS = f"""会员号;手机号;门店所在;积分;标签;备注
m1;13900170001;上海;120;{HOSTILE};
m2;13900170002;北京;30;;
007;13900170003;"杭州;西湖";很多;;=1+1
"""


class DataTest(ConsoleTest):
    def write(self, name, data):
        path = os.path.join(self.cluster.folder, name)
        with open(path, "wb") as f:
            f.write(data)
        return path

    def give(self, browser, name, data):
        path = self.write(name, data)
        browser.wait(lambda: browser.driver.find_element("css selector", "[type=file]"), "a file").send_keys(path)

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
        browser.click("Start the import")
        browser.see("The import is complete")
        self.assertEqual(self.cluster.json("get", "member:007")["counters"], {"points": 45})
        browser.click("Import another file")
        self.import_a_sheet_with_interruptions(browser)

        self.cluster.events([{"source": "till", "ids": {"member": "m2", "phone": "13900170001"},
                              "traits": {"shoe": 42}}])
        self.cluster.json("ignored")  # the router reports its counts
        browser.click("By source")
        browser.see("till", "The trait “shoe” is not defined.")
        browser.click("Refused links")
        browser.see("phone:+86139****0001", "came with member:m2", "and free it there")
        self.assertNotIn("13900170001", browser.text())
        one_id = self.cluster.json("get", "member:m2")["one_id"]
        self.assertTrue(browser.find("a", one_id).get_attribute("href").endswith(f"#/person/{one_id}"))

        browser.click("Sign out")
        browser.sign_in("analyst")
        browser.open("data", "import")
        browser.see("Ignored parts")
        self.assertIsNone(browser.peek("button", "Import"))


if __name__ == "__main__":
    unittest.main()
