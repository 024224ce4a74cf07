"""The console's page Data."""
import csv
import io
import os
import unittest

from browser import ConsoleTest

HOSTILE = "<img src=x onerror=alert(1)>"
MEMBERS = f"""会员号;手机号;门店所在;积分;标签;备注
m1;13900170001;上海;120;{HOSTILE};
m2;13900170002;北京;30;;
007;13900170003;"杭州;西湖";很多;;=1+1
"""


class DataTest(ConsoleTest):
    def give(self, browser, name, data):
        path = os.path.join(self.cluster.folder, name)
        with open(path, "wb") as f:
            f.write(data)
        browser.wait(lambda: browser.driver.find_element("css selector", "[type=file]"), "a file").send_keys(path)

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
