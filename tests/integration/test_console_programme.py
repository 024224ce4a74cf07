"""The console shows consent, pending points, exchanges and lunar birthdays, and selects members by them."""
import json

from browser import COMPLETION, PHONE, ConsoleTest
from marks import promise

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 5}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: name, type: string}
  - {name: birth, type: date, birthday: true}
  - {name: wedding, type: date, birthday: true}
  - {name: points, type: counter, expires: {months: 12}, ledger: true, pending_days: 14}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn: [{counter: points, of: amount, rate: 1, from: 2020-01-01}]
currency: CNY
consents: {marketing: [email, sms], profiling: []}
"""
MARKUP = "<img src=x onerror=alert(1)>"
NUMBER = "13900010001"


def events():
    """Anna has said no by a phone that she shares with Ben. Cara takes only text messages."""
    anna, cara = {"member": "M1"}, {"member": "M2"}
    yield {"source": "web", "ids": {**anna, "phone": NUMBER},
           "traits": {"name": "Anna", "birth": "lunar:1990-08-15", "wedding": "--12-31"},
           "consent": {f"marketing.{channel}": {"given": True, "at": "2025-11-01T10:00:00", "proof": MARKUP}
                       for channel in ("email", "sms")}}
    yield {"source": "sms", "ids": {"phone": NUMBER}, "consent": {"marketing.sms": {"given": False}}}
    yield {"ids": {"tmall": "ben", "phone": NUMBER}}
    yield {"ids": anna, "event": {"name": "order", "order_no": "N1", "amount": 300,
                                  "lines": [{"sku": "small", "qty": 1, "amount": 300}]}}
    yield {"ids": anna, "event": {"name": "order", "order_no": "N1", "exchange": "E1", "lines": [
        {"sku": "small", "qty": -1, "amount": -300}, {"sku": "large", "qty": 1, "amount": 500}]}}
    yield {"ids": cara, "traits": {"name": "Cara"}, "consent": {"marketing.sms": {"given": True}},
           "event": {"name": "order", "order_no": "N2", "amount": 80}}
    yield {"ids": cara, "event": {"name": "order", "order_no": "N2", "refund": "R1"}}


class ProgrammeTest(ConsoleTest):
    options = {"schema": SCHEMA}

    @promise("console")
    def test_a_member_and_an_audience_of_a_programme(self):
        self.cluster.ctl("import", "-", "--in-flight", "1", data="".join(
            json.dumps({"message_id": f"m{i}", **event}) + "\n" for i, event in enumerate(events())))
        b = self.browser("admin")
        for step in (self.read_person, self.preview_unlink, self.export, self.build, self.read_in_chinese):
            step(b)

    def open_anna(self, b):
        b.open("person", self.cluster.json("get", "member:M1")["one_id"])

    def read_person(self, b):
        self.open_anna(b)
        b.see("Marketing · E-mail\nGiven", "Marketing · SMS\nWithdrawn", "Profiling\nNot stated")
        b.see("Day 15 of lunar month 8, 1990", "31 December")
        b.see("500\npending", "Pending, usable from", "N1 · exchange", "Exchanged", "¥200 paid on top", "large")
        b.click("History")
        b.see("2025-11-01 10:00", f"Proof: {MARKUP}", "undated")
        self.assertIn("+86139****0001", b.find("section", "Consent").text)
        self.assertNotIn("Partly refunded", b.text())

    def preview_unlink(self, b):
        b.click("Unlink…")
        b.click("Tmall ben")
        b.click("Phone +86139****0001")
        b.see("The person under “Stays” will no longer be opted out of Marketing · SMS.", "holds again")

    def counts(self, b, text, members):
        b.find(f'output[data-for="{text}"][data-count="{members}"]')

    def export(self, b):
        b.open("audiences")
        b.click("New audience")
        b.see("Marketing · SMS\n1 · 50%", "Profiling\n0 · 0%")
        b.click("Export")
        b.see("Export 2 members")
        b.choose("Required consent", "Marketing · SMS")
        b.see("Export 1 member")
        b.choose("Format", "JSON lines")
        b.click("Download")
        self.assertEqual([json.loads(line)["one_id"] for line in b.downloaded()[1].splitlines()],
                         [self.cluster.json("get", "member:M2")["one_id"]])

    def build(self, b):
        b.choose("Add a rule", "Has consented to")
        b.choose("Value", "Marketing · SMS")
        b.choose("Add a rule", "order.refund")
        b.choose("Figure", "total amount")
        text = "consent(marketing.sms) and sum(order.refund.amount, 30d) >= 1"
        self.counts(b, text, 1)
        b.see("Marketing · E-mail\n0 · 0%", "Marketing · SMS\n1 · 100%")
        b.choose("Add a rule", "Pending points")
        self.counts(b, text + " and pending(points) > 0", 0)
        for typed, word in (("consent(marketing.e", "marketing.email"), ("pending(p", "points"),
                            ("count(order.v", "order.void")):
            b.fill("Condition", typed)
            b.act(COMPLETION, word, None, lambda option: option.click())
            self.assertEqual(b.find("textarea", "Condition").get_property("value"), f"{typed.split('(')[0]}({word}")
        b.fill("Condition", "consent(marketing.s")
        option = b.find(COMPLETION, "marketing.sms")
        b.find(".editor-error")  # it follows after a pause, and must leave the open list alone
        option.click()
        self.assertEqual(b.find("textarea", "Condition").get_property("value"), "consent(marketing.sms")

    def read_in_chinese(self, b):
        self.open_anna(b)
        b.set_look("zh", "light")
        b.see("营销 · 短信\n已撤回", "农历 1990 年八月十五", "12月31日", "500\n待生效", "补差价 ¥200")
        b.resize(PHONE)
        b.click("授权记录")
        b.see("未注明时间")
        self.assertLessEqual(b.script("return document.documentElement.scrollWidth"), PHONE[0])
