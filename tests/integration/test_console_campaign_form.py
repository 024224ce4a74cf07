"""The editor of campaigns and automations starts each thing once, keeps drafts, and undoes no colleague."""
import json
import unittest
from datetime import UTC, datetime, timedelta

from browser import ConsoleTest
from marks import unsanitized

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: points, type: counter}
  - {name: birth, type: date}
"""
START, DRAFT = "Check and start…", "Save as a draft"


@unsanitized
class CampaignFormTest(ConsoleTest):
    options = {"schema": SCHEMA, "timezone": "Asia/Shanghai"}
    accounts = [("admin", "admin")]

    def test_the_form(self):
        c = self.cluster
        c.events([{"ids": {"member": f"m{i}"}} for i in range(3)])
        c.wait(lambda: c.count("true") == 3, "the members arrive")
        b = self.browser("admin")
        for step in (self.start_once, self.ask_before_a_twin, self.keep_a_draft, self.meet_a_colleague,
                     self.refuse_at_the_card, self.start_one_automation):
            step(b)

    def campaigns(self):
        return {row["title"]: row for row in self.cluster.json("campaign", "list")["campaigns"]}

    def define(self, kind, name, definition):
        self.cluster.ctl(kind, "define", name, "-", data=json.dumps(definition))

    def write(self, b, title, points):
        b.open("campaigns")
        b.click("New campaign")
        b.fill("Control group, in percent", "0")
        b.fill("Name", title)
        b.click("Points or tags")
        b.fill("Amount", str(points))

    def start_once(self, b):
        c = self.cluster
        again = {"Retry": lambda: b.click("Start"), "Reload": b.driver.refresh,
                 "Check again": lambda: (b.click("Cancel"), b.click(START))}
        for points, (title, repeat) in enumerate(again.items(), 1):
            self.write(b, title, points)
            b.click(START)
            with b.losing("PUT", "/v1/campaigns/"):
                b.click("Start")
            c.wait(lambda title=title: self.campaigns()[title]["state"] == "ended", "it has been sent")
            repeat()
            b.see("Members by step", title)
        self.write(b, "Double tap", 4)
        b.click(START)
        b.script("arguments[0].click(); arguments[0].click()", b.find("button", "Start"))
        b.see("Members by step")
        b.driver.back()
        self.assertRegex(b.find("input", "Name").get_property("value"), "^Campaign of")
        c.wait(lambda: c.count("points = 10") == 3, "each has given its points")
        self.assertEqual(len(c.json("campaign", "list")["campaigns"]), 4)

    def ask_before_a_twin(self, b):
        self.write(b, "Twin", 5)
        b.click(START)
        b.find("button", "Start")
        self.define("campaign", "colleague", {"title": "Theirs", "audience": "true", "at": "now",
                                              "steps": [{"name": "gift", "add": {"points": 5}}]})
        b.click("Start")
        b.see("would get it twice", "Theirs")
        b.check_access()
        self.assertIsNone(b.peek("button", "Start"))
        self.assertNotIn("Twin", self.campaigns())
        b.click("Send it a second time")
        b.click("Start")
        b.see("Members by step")

    def keep_a_draft(self, b):
        self.write(b, "Half done", 6)
        b.click("Yes or no")
        b.click("Audience and time")
        b.choose("It begins", "On a date")
        b.set_date("First day", (datetime.now(UTC) + timedelta(hours=8, minutes=-2)).date())
        b.choose("Time", "00:00")
        b.find(".field .field-fault", "This time has passed. Choose a later one.")
        b.set_date("First day", "2099-01-01")
        b.driver.refresh()
        b.see("branch1", "2099-01-01 00:00")
        b.click(DRAFT)
        b.see("This is a draft", "branch1")
        b.script("sessionStorage.clear()")
        b.driver.refresh()
        b.click("Edit")
        b.click("branch1")
        b.click("Remove the step")
        b.click(DRAFT)
        b.see("This is a draft", "2099-01-01 00:00")

    def meet_a_colleague(self, b):
        name = self.campaigns()["Half done"]["name"]
        stored = self.cluster.json("campaign", "show", name)["definition"]
        self.assertEqual(stored["steps"], [{"name": "step1", "add": {"points": 6}}])
        b.click("Edit")
        b.fill("Name", "Mine")
        self.define("campaign", name, stored | {"at": "2099-02-02T10:00"})
        b.driver.refresh()
        b.click(DRAFT)
        b.see("Somebody else has changed this", "2099-02-02 10:00", "A draft (2099-01-01 00:00)")
        self.assertEqual(self.campaigns()["Half done"]["state"], "scheduled")
        b.click("Replace it with mine")
        b.see("This is a draft")
        self.assertEqual(self.campaigns()["Mine"]["state"], "draft")

    def refuse_at_the_card(self, b):
        self.write(b, "Too much", 99999999999)
        b.click("Audience and time")
        b.click(START)
        b.see("Step “step1”: A number is too large.")
        b.click("Cancel")
        self.assertIn("too large", b.find("[role=group]", "step1").text)
        b.fill("Amount", "7")
        b.click("Audience and time")
        b.click("Edit as text")
        b.fill("Audience and time", "nothing = 1")
        b.click(START)
        b.see("Audience and time: unknown")
        self.assertNotRegex(b.find("form").text, r"column|audience:|:1:")
        b.click("Cancel")

    def start_one_automation(self, b):
        def write(title):
            b.open("automations")
            b.settle()
            b.open("automations", "new", "birthday")
            b.click("gift")
            b.click("Remove the step")
            b.fill("Name", title)

        write("Birthday message")
        b.click(START)
        b.click("Start")
        b.see("Members by step")
        write("Birthday message")
        b.click(START)
        b.see("This name is in use")
        b.click("Close")
        b.fill("Name", "Another")
        b.click(START)
        b.see("would get it twice: Birthday message")


if __name__ == "__main__":
    unittest.main()
