"""Audiences, templates, channels and coupons know what uses them, and their forms refuse plainly."""
import datetime
import json
import unittest
import urllib.parse

from browser import PASSWORD, ConsoleTest, confirmed, session_headers
from harness import ALL_RIGHTS, KEY
from test_activity import zone_at_noon
from test_push import Receiver

ZONE, NOW = zone_at_noon()
TODAY = NOW.date()
LATER = f"{TODAY + datetime.timedelta(days=3)}T10:00"
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 1, normalize: phone, over_limit: newest}
consents: {marketing: [sms]}
traits:
  - {name: name, type: string}
  - {name: guide, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn: [{coupon: bonus, at_least: 300, from: 2020-01-01}]
"""
OFF20 = {"title": "Twenty off", "off": 20, "valid": {"days": 7}}
TRIAL = {"provider": "trial", "ids": ["phone"], "consent": "marketing", "hours": "00:00..24:00"}
STEPS = [{"name": "offer", "coupon": "off20"}, {"name": "invite", "send": "双11-预热 A"}]
USES = "return [...document.querySelectorAll('dialog tbody tr')].map((r) => [...r.cells].map((c) => c.innerText))"
FAULT = """return [...document.querySelectorAll('.field-fault')]
    .map((e) => [e.parentElement.querySelector('.field-label').innerText, e.innerText])"""


class UsesCase(ConsoleTest):
    options = {"shards": 1, "schema": SCHEMA, "timezone": ZONE, "sources": {"all": (KEY, ALL_RIGHTS)}}
    accounts = [("admin", "admin"), ("analyst", "analyst"), ("shop", "marketer", "--scope", "guide = g1"),
                ("cashier", "agent", "--fields", "member,name,points,event:order")]

    def setUp(self):
        super().setUp()
        self.cluster.events([{"message_id": f"m{i}", "ids": {"member": f"M{i}"}, "tags": ["vip"],
                              "traits": {"guide": "g1"}} for i in range(3)])
        self.admin = {"key": None, "headers": confirmed(self.cluster, session_headers(self.cluster, "admin"))}
        self.put("channels", "trial", TRIAL)
        self.put("templates", "双11-预热 A", {"channel": "trial", "text": "Hello"})
        self.put("coupon-kinds", "off20", OFF20)
        self.put("segments", "vip 会员", {"expr": "tag(vip)"})

    def call(self, method, kind, name, body=None, **options):
        return self.cluster.http(method, f"/v1/{kind}/{urllib.parse.quote(name)}", body, **(options or self.admin))

    def put(self, kind, name, body):
        answer = self.call("PUT", kind, name, body)
        self.assertEqual(answer.status, 200, answer.body)

    def uses(self, kind, name, **options):
        return self.call("GET", f"uses/{kind}", name, **options).json

    def save(self, b, button="Save"):
        b.click(button)
        b.settle()
        if b.peek("input", "Your own password"):
            b.fill("Your own password", PASSWORD + "\n")
            b.settle()

    def closes(self, b):
        b.wait(lambda: not b.peek("form h2"), "the dialog closes")
        b.settle()


class UsesTest(UsesCase):
    def setUp(self):
        receiver = Receiver()
        self.addCleanup(receiver.close)
        self.hooks = f"http://127.0.0.1:{receiver.server_port}/"
        targets = json.dumps([{"url": self.hooks, "networks": ["127.0.0.1"]}])
        self.options = {**self.options, "sections": f"accounts: ./accounts.yml\nwebhook_targets: {targets}"}
        super().setUp()
        self.put("segments", "inner", {"expr": 'SEGMENT ("vip 会员") and points > 0'})
        self.put("segments", "a_outer", {"expr": "segment(inner)"})
        self.put("segments", "other", {"expr": 'name = "segment(inner)"'})
        self.put("traits", "is_vip", {"measure": "case segment(inner): 1, else 0"})
        self.put("coupon-kinds", "mug", {**OFF20, "title": "Mug", "claim": {"if": "segment(inner)"}})
        audience = 'segment("vip 会员")'
        self.put("campaigns", "soon", {"title": "Winter", "audience": audience, "at": LATER, "steps": STEPS})
        self.put("campaigns", "idea", {"title": "Idea", "audience": audience, "steps": STEPS})
        self.put("campaigns", "over", {"audience": audience, "at": LATER, "steps": STEPS})
        self.cluster.ctl("campaign", "end", "over")
        self.put("campaigns", "begun", {"audience": audience, "at": "now", "steps": [
            {"name": "mark", "wait": "9d", "tag": ["off20"]}]})
        self.put("automations", "bday", {"title": "Birthday", "when": "segment(a_outer)", "steps": STEPS})
        self.cluster.wait(lambda: self.call("GET", "campaigns", "begun").json["state"] == "running", "it starts")

    def test_the_route_lists_each_user_that_the_caller_may_see(self):
        def names(kind, name):
            return [use["name"] for use in self.uses(kind, name)["uses"]]

        self.cluster.ctl("directory", "secret")
        self.put("webhooks", "hook", {"url": self.hooks, "segment": "inner"})
        self.call("PUT", "reports", "weekly", {"kind": "report", "expr": "segment(inner)", "options": {}})
        self.assertEqual(names("segments", "vip 会员"),
                         ["inner", "a_outer", "is_vip", "mug", "bday", "hook", "weekly", "soon", "idea"])
        self.assertEqual(names("channels", "trial"), ["bday", "双11-预热 A", "soon", "idea"])
        self.assertEqual(self.uses("coupon-kinds", "off20"), {"more": False, "hidden": False, "uses": [
            {"kind": "automation", "name": "bday", "title": "Birthday", "state": "running"},
            {"kind": "campaign", "name": "soon", "title": "Winter", "state": "scheduled"},
            {"kind": "campaign", "name": "idea", "title": "Idea", "state": "draft"}]})
        self.assertEqual(self.uses("coupon-kinds", "bonus")["uses"], [{"kind": "rule", "name": "order"}])
        self.assertEqual(names("templates", "双11"), [])
        self.assertEqual(self.call("GET", "uses/people", "x").status, 404)

        def signed_in(account):
            return {"key": None, "headers": session_headers(self.cluster, account)}

        self.assertIn({"kind": "webhook"}, self.uses("segments", "inner", **signed_in("analyst"))["uses"])
        self.assertEqual(self.uses("coupon-kinds", "off20", **signed_in("cashier")),
                         {"uses": [], "more": False, "hidden": True})
        self.assertEqual(self.call("GET", "uses/coupon-kinds", "off20", **signed_in("shop")).status, 403)

        form = {"when": 'segment("vip 会员")', "steps": [{"changes": [{"kind": "coupon", "name": "mug"}]},
                                                       {"changes": [{"kind": "tag", "name": "off20"}], "send": "t"}]}
        self.put("campaigns", "half", {"audience": "false", "steps": [], "form": json.dumps(form, ensure_ascii=False)})
        self.assertEqual(["half" in names(*used) for used in (("segments", "vip 会员"), ("coupon-kinds", "mug"),
                                                              ("templates", "t"), ("coupon-kinds", "off20"))],
                         [True, True, True, False])

        for i in range(100):
            self.put("campaigns", f"d{i}", {"audience": "true", "steps": STEPS[:1]})
        many = self.uses("coupon-kinds", "off20")
        self.assertEqual((len(many["uses"]), many["more"]), (100, True))

    def test_each_dialog_lists_the_users_and_they_say_what_is_gone(self):
        b = self.browser("admin")
        users = [["Birthday", "Automation", "Running"], ["Winter", "Campaign", "Scheduled"],
                 ["Idea", "Campaign", "Draft"]]

        def lists(*more):
            b.wait(lambda: all(row in b.script(USES) for row in [*users, *more]), "the dialog lists the users")

        b.open("audiences", "saved", "vip 会员")
        b.click("Delete")
        lists(["inner", "Audience", ""], ["Mug", "Coupon", ""])
        b.check_access()
        b.click("Cancel")
        b.fill("Condition", "tag(gold)")
        b.see("Unsaved changes")
        b.settle()
        b.click("Save")
        self.save(b)
        lists()
        b.click("Cancel")

        b.open("coupons")
        b.click("End…", b.find("tbody tr:last-child"))
        lists()
        b.click("End it")
        self.closes(b)
        b.open("messages")
        for button in ("Edit trial", "Delete trial", "Edit 双11-预热 A"):
            b.click(button)
            lists()
            b.click("Cancel")
            self.closes(b)
        b.click("Delete 双11-预热 A")
        lists()
        self.save(b, "Delete")
        self.closes(b)

        gone = "The template “双11-预热 A” is gone"
        b.open("campaigns", "saved", "soon")
        b.see("The coupon “Twenty off” has ended", gone)
        b.open("automations", "edit", "bday")
        b.click("invite")
        b.see(gone)
        self.assertEqual(self.call("DELETE", "channels", "trial").status, 204)
        b.open("campaigns", "saved", "soon")
        b.see("The channel “trial” is gone")


class FormsTest(UsesCase):
    def refused(self, b, label, words):
        self.save(b)
        b.wait(lambda: any(at == label and words in text for at, text in b.script(FAULT)), f"{label}: {words}")

    def test_a_scheduled_campaign_keeps_its_audience_and_its_time(self):
        definition = {"title": "Winter", "audience": 'segment("vip 会员")', "at": LATER, "steps": STEPS}
        self.put("campaigns", "k139", definition)
        b = self.browser("admin", size=(1280, 600))
        b.open("audiences", "saved", "vip 会员")
        b.click("Delete")
        b.see("Winter")
        self.save(b, "Delete")
        b.see("use this audience; edit or end them first")
        self.assertNotIn("k139", b.text())
        b.click("Cancel")

        b.open("campaigns", "edit", "k139")
        b.fill("Name", "Mine")
        b.click("Check and save…")
        b.find("button", "Schedule it")
        self.put("campaigns", "k139", definition | {"title": "Theirs", "control": 20})
        b.click("Schedule it")
        button = b.find("button", "Replace it with mine")
        b.wait(lambda: b.script("const r = arguments[0].getBoundingClientRect();"
                                "return document.elementFromPoint(r.x + 9, r.y + 9) === arguments[0]", button),
               "the conflict is in view")
        b.click("Cancel")
        b.click("Unschedule…")
        b.see("will not start until you schedule it again")
        b.click("Save as a draft")
        b.click("Replace it with mine")
        b.see("This is a draft")

    def test_a_coupon_is_refused_at_its_fields(self):
        blank = self.call("PUT", "coupon-kinds", "blank", {**OFF20, "title": " \u3000"})
        self.assertEqual((blank.status, b"only spaces" in blank.body), (400, True))
        b = self.browser("admin")
        b.open("coupons")
        b.click("New coupon")
        b.fill("Title", "  ")
        b.fill("Amount off", "200")
        self.refused(b, "Title", "Enter some words")
        b.fill("Title", "Twenty off ")
        b.fill("Minimum spend", "30")
        self.refused(b, "Amount off", "more than the minimum spend")
        b.fill("Minimum spend", "300")
        self.refused(b, "Title", "Another open coupon")
        b.fill("Title", "Big")
        b.choose("Valid", "On fixed dates")
        b.set_date("Last day", TODAY - datetime.timedelta(days=2))
        self.refused(b, "Last day", "before the first day")
        b.set_date("First day", TODAY - datetime.timedelta(days=3))
        self.refused(b, "Last day", "has passed")
        b.set_date("Last day", TODAY + datetime.timedelta(days=3))
        b.click("Members can claim it")
        b.fill("Code", "双11")
        self.refused(b, "Code", "not in the right form")
        b.fill("Code", "off20")
        self.refused(b, "Code", "Another coupon has this code")
        b.fill("Code", "big")
        with b.losing("PUT", "/v1/coupon-kinds/"):
            b.click("Save")
        self.save(b)
        self.closes(b)

        big = self.call("GET", "coupon-kinds", "big").json["definition"]
        b.click("End…", b.find("tbody tr:first-child"))
        self.put("coupon-kinds", "big", {**big, "min_spend": 500})
        self.save(b, "End it")
        b.see("Somebody else has changed this meanwhile.", "on 500 or more")
        self.save(b, "Delete it all the same")
        self.closes(b)
        self.assertTrue(self.call("GET", "coupon-kinds", "big").json["ended"])

        b = self.browser("cashier")
        b.open("coupons")
        b.see("Twenty off")
        b.settle()
        self.assertIsNone(b.peek("[role=alert]"))
        self.assertIsNone(b.peek("button", "Report"))

    def test_a_template_is_refused_at_its_name(self):
        b = self.browser("admin")
        b.open("messages")
        b.click("New template")
        b.fill("Text", "Hi ${name}")
        for name, words in (("双11-预热 A", "This name is taken"), ("a:b", "no quotes"), ("..", "no quotes")):
            b.fill("Name of the template", name)
            self.refused(b, "Name of the template", words)
        b.fill("Name of the template", "双11（返场） 50%")
        self.save(b)
        b.find("button", "Edit 双11（返场） 50%")

    def test_a_changed_audience_is_not_deleted_unseen(self):
        b = self.browser("admin")
        b.open("audiences", "saved", "vip 会员")
        b.click("Delete")
        self.put("segments", "vip 会员", {"expr": "tag(later)"})
        self.save(b, "Delete")
        b.see("Somebody else has changed this meanwhile.", "later")
        b.click("Delete it all the same")
        b.see("Deleted")


if __name__ == "__main__":
    unittest.main()
