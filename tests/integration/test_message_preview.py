"""The preview, the dry run, the test and the sending word a message alike (docs/reference/templates.md)."""
import json
import os
import pathlib
import unittest
from datetime import timedelta
from unittest import mock

from browser import ConsoleTest, add_account, confirmed, session_headers
from harness import ALL_RIGHTS, KEY, Cluster
from provider_mock import SECRET, ProviderMock
from test_activity import zone_at_noon
from test_templates import SCHEMA, YES

MEMBERS = 16
LONG = "春季焕新全场满两百减三十元门店与小程序通用限正价商品不与其他优惠同享"  # two parts, but only with the label of the city
VALUES = {"name": {"of": "name", "default": "会员"}, "city": {"of": "city"}, "coupon": {"of": "run.coupon.title"},
          "first": {"of": "run.coupon.first_day"}, "day": {"of": "run.coupon.last_day"}}
TEXT = "${city}的${name}，您的${coupon}${first}至${day}可用。拒收请回复R"
CITY = "上海市浦东新区陆家嘴"
STEPS = [{"name": "ab", "variants": {"A": {"share": 50, "steps": [{"name": "a", "coupon": "long"}]},
                                     "B": {"share": 50, "steps": [{"name": "b", "coupon": "back"}]}}},
         {"name": "tell", "send": "offer"}]


def phone(i):
    return f"139000113{i:02}"


def text_of(request):
    text = TEXT
    for name, value in request["params"].items():
        text = text.replace(f"${{{name}}}", value)
    return f"【示例】{text}"


class PreviewTest(ConsoleTest):
    def setUp(self):
        zone, self.now = zone_at_noon()
        self.mock = ProviderMock()
        self.addCleanup(self.mock.close)
        channel = self.mock.webhook("aliyun_sms", name="sms", price=0.05, secret_file="provider",
                                    consent="marketing.sms")
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=2, schema=SCHEMA, timezone=zone, secure=True,
                                   gateway_options="console: true", sources={"test": (KEY, ALL_RIGHTS)},
                                   sections=f"accounts: ./accounts.yml\nchannels: {json.dumps([channel])}")
        self.addCleanup(c.stop)
        pathlib.Path(c.folder, "provider").write_text(SECRET)
        add_account(c, "admin", "admin")
        add_account(c, "marketer", "marketer", "--monthly", "coupons=100,long=100,back=100,messages=100")
        c.start()
        c.events([{"ids": {"member": f"M{i}", "phone": phone(i)}, **YES,
                   "traits": {"name": "小兔🐰★" if i % 2 else "🐰", "city": "sh"}} for i in range(MEMBERS)])
        admin = confirmed(c, session_headers(c, "admin"))
        self.assertEqual(c.http("PUT", "/v1/labels", {"labels": {"city.sh": {"zh": CITY}}}, None, admin).status, 200)
        fixed = {"from": f"{self.now - timedelta(days=3):%F}", "until": f"{self.now + timedelta(days=20):%F}"}
        for name, title, valid in (("long", LONG, fixed), ("back", "【回店】券", {"days": 7}),
                                   ("newest", "无关的券", {"days": 1})):
            c.ctl("coupon", "define", name, "-", data=json.dumps({"title": title, "off": 30, "valid": valid}))
        c.ctl("template", "define", "offer", "-",
              data=json.dumps({"channel": "sms", "code": "1", "text": TEXT, "values": VALUES}))

    def dry_run(self, steps):
        definition = {"audience": "true", "control": 0, "steps": steps}
        answer = self.cluster.http("PUT", "/v1/campaigns/spring?dry_run=true", definition, None,
                                   session_headers(self.cluster, "marketer"))
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json["messages"][0]

    def texts(self):
        sent = {r["to"]: text_of(r) for r in self.mock.sent()}
        self.assertEqual(len(sent), len(self.mock.requests()))
        self.mock.reset()
        return sent

    def from_afar(self, *args, **more):
        """Runs oneidctl on a machine where it is still yesterday."""
        with mock.patch.dict(os.environ, TZ=f"AAA{13 - self.now.utcoffset() // timedelta(hours=1)}"):
            return self.cluster.ctl(*args, **more).stdout

    def preview(self, i, kind):
        return json.loads(self.from_afar("template", "preview", "offer", f"member:M{i}", "--coupon", kind, "--json"))

    def schedule_without_a_file(self):
        at, keys = f"{self.now + timedelta(days=2):%F}T10:00", f"{self.cluster.folder}/keys"
        definition = {"audience": "true", "at": at, "steps": [{"name": "mark", "tag": ["x"]}]}
        said = self.from_afar("campaign", "define", "later", "-", "--server-key", f"{keys}/router-1.pub",
                              "--key", f"{keys}/admin.key", router=1, data=json.dumps(definition))
        self.assertRegex(said, f"scheduled for {at.replace('T', '.')}")

    def test_all_word_a_run_alike(self):
        c = self.cluster
        foreseen = self.dry_run(STEPS)
        lopsided = self.dry_run([{"name": "odd", "branch": 'name = "🐰"', "then": [{"name": "a", "coupon": "back"}]},
                                 STEPS[1]])
        self.assertEqual((lopsided["people"], lopsided["reasons"]), (MEMBERS // 2, {"no_value": MEMBERS // 2}))
        definition = {"audience": "true", "control": 0, "at": "now", "steps": STEPS}
        c.ctl("campaign", "define", "spring", "-", data=json.dumps(definition))
        c.wait(lambda: c.json("campaign", "show", "spring")["steps"][-1]["done"] == MEMBERS, "all have the text")
        real = self.texts()
        self.assertEqual({text.split("，")[0] for text in real.values()}, {f"【示例】{CITY}的小兔", f"【示例】{CITY}的会员"})

        kinds = ["long" if LONG in real[phone(i)] else "back" for i in range(MEMBERS)]
        previews = [self.preview(i, kind) for i, kind in enumerate(kinds)]
        self.assertEqual({phone(i): preview["text"] for i, preview in enumerate(previews)}, real)
        parts = [preview["parts"] for preview in previews]
        self.assertEqual((set(parts), foreseen["parts"]), ({1, 2}, sum(parts)))
        c.wait(lambda: c.count("sum(message.parts, 2d) = 2") == parts.count(2), "the parts are billed")
        self.schedule_without_a_file()

        for i in map(kinds.index, ("long", "back")):
            c.ctl("campaign", "test", "spring", "tell", f"member:M{i}")
            self.assertEqual(self.texts(), {phone(i): real[phone(i)]})
        self.send_once()
        self.date_a_later_coupon()
        self.use_the_console({kind: self.preview(1, kind)["text"] for kind in ("long", "back")})

    def send_once(self):
        body = {"step": "tell", "key": "member:M1", "request_id": "r1", "definition": {"when": "true", "steps": STEPS}}
        answers = [self.cluster.http("POST", "/v1/automations/a/test", body | more, gateway=gateway).json
                   for gateway, more in ((1, {}), (2, {}), (1, {"request_id": "r2", "key": "member:M2"}))]
        self.assertEqual([(a["outcome"], a["reason"]) for a in answers],
                         [("done", ""), ("skipped", "already_sent"), ("done", "")])
        self.assertEqual(list(self.texts()), [phone(1), phone(2)])

    def date_a_later_coupon(self):
        def day(n):
            date = self.now + timedelta(days=n)
            return f"{date.month}月{date.day}日"

        steps = [{"name": "mark", "wait": "48h", "tag": ["x"]}, {"name": "b", "wait": "1d", "coupon": "back"}, STEPS[1]]
        definition = {"audience": "true", "at": f"{self.now + timedelta(days=10):%F}T10:00", "steps": steps}
        self.cluster.ctl("campaign", "define", "autumn", "-", data=json.dumps(definition))
        self.cluster.ctl("campaign", "test", "autumn", "tell", "member:M1")
        self.later = self.texts()[phone(1)]
        self.assertIn(f"{day(13)}至{day(20)}", self.later)

    def use_the_console(self, texts):
        b = self.browser("marketer")
        b.open("campaigns", "saved", "autumn")
        b.click("tell")
        b.see(self.later.split("，")[1])
        b.open("messages")
        b.see("无关的券", "The coupon is only an example.")
        b.open("campaigns", "saved", "spring")
        b.click("tell")
        b.fill("Preview for another member", "M1\n")
        b.see(*texts.values())

        b.open("campaigns")
        b.click("Compare two coupons")
        for step, title in (("coupon1", LONG), ("coupon2", "【回店】券")):
            b.click(step)
            b.choose("Gift", title)
        b.click("message1")
        b.choose("Template", "offer")
        b.see(*texts.values(), "billed as 2", "billed as 1", f"as if it were given on {self.now:%F}")
        self.assertNotRegex(b.find("[role=group]", "Preview").text, "无关的券|only an example|get no coupon")
        b.check_access()

        b.click("Send a test…")
        b.fill("Recipient", "M1\n")
        with b.losing("POST", "/test$"):
            b.click("Send")
        b.click("Send")
        b.see("already tried")
        self.assertEqual(self.texts(), {phone(1): texts["long"]})
        b.act("select", "With the coupon of", None, lambda menu: menu.send_keys("B"))
        b.script("arguments[0].click(); arguments[0].click()", b.find("button", "Send"))
        b.see("It was accepted")
        self.assertIsNone(b.peek("button", "Send"))
        self.assertEqual(self.texts(), {phone(1): texts["back"]})


if __name__ == "__main__":
    unittest.main()
