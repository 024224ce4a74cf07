"""Channels, templates and the steps that send them (docs/reference/templates.md)."""
import json
import pathlib
import unittest
from datetime import timedelta

from automating import AutomatedCluster, message
from browser import add_account, confirmed, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster
from provider_mock import SECRET, ProviderMock
from test_activity import zone_at_noon

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 5}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone, country: CN}
traits:
  - {name: name, type: string}
  - {name: city, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
consents: {marketing: [sms]}
currency: CNY
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, metrics: [count, sum(amount)], keep_days: 400}
"""
YES = {"consent": {"marketing.sms": True}}
COUPON_SMS = {"channel": "sms", "code": "2210001", "text": "${name}，您的${coupon}已到账，${day}前可用。拒收请回复R",
              "values": {"name": {"of": "name", "default": "会员"}, "coupon": {"of": "run.coupon.title"},
                         "day": {"of": "run.coupon.last_day"}}}


class SendingCluster(AutomatedCluster):
    def __init__(self, mock, timezone):
        self.receiver = mock
        terms = {"secret_file": "provider", "consent": "marketing.sms"}
        channels = [mock.webhook("tencent_sms", name="sms", price=0.045, **terms) | {"sign_name": "示例"},
                    mock.webhook("aliyun_sms", name="evening", hours="19:00..20:00", **terms),
                    mock.webhook("wechat_subscribe", name="mini", ids=["openid"], secret_file="provider")]
        Cluster.__init__(self, nodes=1, shards=2, gateways=1, schema=SCHEMA, timezone=timezone,
                         sources={"test": (KEY, ALL_RIGHTS), "shop": ("shop", "read", None, "scope: city = a")},
                         gateway_options="console: true",
                         sections=f"accounts: ./accounts.yml\nchannels: {json.dumps(channels, ensure_ascii=False)}")
        pathlib.Path(self.folder, "provider").write_text(SECRET)

    def template(self, name, definition):
        self.ctl("template", "define", name, "-", data=json.dumps(definition))

    def wait_sent(self, name, **figures):
        self.wait(lambda: figures.items() <= self.automation("show", name)["steps"][-1].items(), f"{name}: {figures}")
        return self.automation("show", name)["steps"][-1]


class TemplateTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        zone, now = zone_at_noon()
        last = now + timedelta(days=7)
        cls.last_day, cls.mock = f"{last.month}月{last.day}日", ProviderMock()
        cls.cluster = c = SendingCluster(cls.mock, zone)
        cls.addClassCleanup(c.stop)
        add_account(c, "boss", "admin")
        c.start()
        cls.api = Described(c.gateway_ports[0], KEY)
        c.ctl("coupon", "define", "off30", "-", data="{title: 30元券, off: 30, valid: {days: 7}}")
        c.template("coupon_sms", COUPON_SMS)

    def setUp(self):
        self.mock.reset()

    def put(self, name, when, steps, query="", status=200, **more):
        return self.api.call("PUT", f"/v1/automations/{name}{query}",
                             {"when": when, "from": "start", "steps": steps, **more}, status=status).body

    def test_a_coupon_message_reaches_the_newest_mobile(self):
        c, steps = self.cluster, [{"name": "give", "coupon": "off30"}, {"name": "tell", "send": "coupon_sms"}]
        phones = {"M1": ["13900136003", "13900136002", "0571-88001360"],
                  "M2": ["13900136004", "13900136005", "010-88001363"],
                  "M3": ["0571-88001361"], "M4": ["+85291234567"]}
        for member, numbers in phones.items():
            for day, phone in enumerate(numbers, 1):
                c.events([message(f"member:{member}", f"phone:{phone}", ts=f"2025-01-0{day}T10:00:00Z",
                                  tags=["a"], **YES)])
        c.send(["member:M1"], traits={"name": "爱吃草莓的小兔子"})
        text = f"【示例】爱吃草莓的小，您的30元券已到账，{self.last_day}前可用。拒收请回复R"
        self.assertEqual(c.ctl("template", "preview", "coupon_sms", "member:M1", "--coupon", "off30").stdout,
                         f"{text}\n{len(text)} characters, 1 part, 0.045 CNY; name was cut to 6\n")
        self.assertEqual(self.put("march", "tag(a)", steps, "?dry_run=true")["messages"], [
            {"step": "tell", "post": "sms", "people": 2, "control": 0, "reasons": {"no_id": 1, "abroad": 1},
             "parts": 2, "cost": 0.09, "currency": "CNY", "sampled": 4, "cut": {"name": 1}}])
        c.define("march", "tag(a)", steps, once="year")
        self.assertEqual(c.wait_sent("march", done=2, skipped=2)["reasons"], {"no_id": 1, "abroad": 1})
        self.assertEqual(sorted((r["to"], r["template"], r["params"]) for r in self.mock.sent()),
                         [("+8613900136002", "2210001", ["爱吃草莓的小", "30元券", self.last_day]),
                          ("+8613900136005", "2210001", ["会员", "30元券", self.last_day])])
        self.assertEqual(c.automation("test", "march", "tell", "member:M1"), {"outcome": "done", "reason": ""})

    def test_a_notice_names_its_own_order_and_member(self):
        c = self.cluster
        c.template("paid", {"channel": "mini", "code": "T1", "service": True, "text": "${character_string1} ${amount2}",
                            "link": {"page": "pages/order?m=${m}"},
                            "values": {"character_string1": {"of": "run.order.order_no"},
                                       "amount2": {"of": "run.order.amount"}, "m": {"of": "id(member)"}}})
        c.events([message("member:甲/1", "openid:o1", tags=["b"],
                          event={"name": "order", "order_no": "A7", "amount": 99.5})])
        c.define("paid", "tag(b)", [{"name": "tell", "send": "paid"}], once="order")
        c.wait_sent("paid", done=1)
        self.assertEqual([(r["params"], r["link"]) for r in self.mock.sent()],
                         [({"character_string1": "A7", "amount2": "99.50"}, "pages/order?m=%E7%94%B2%2F1")])

    def test_send_has_safe_defaults(self):
        c = self.cluster
        for channel in ("mini", "evening"):
            c.template(channel, {"channel": channel, "code": "C", "text": "你好"})
        for step, reason in (({"send": "mini"}, "has no consent"), ({"send": "typo"}, "no template 'typo'"),
                             ({"send": "coupon_sms"}, "no earlier step gives"),
                             ({"send": "evening", "hours": "09:00..10:00"}, "is closed")):
            for query in ("", "?dry_run=true"):
                self.assertIn(reason, self.put("bad", "false", [{"name": "s", **step}], query, 400)["error"]["message"])
        campaign = {"audience": "false", "steps": [{"name": "s", "send": "mini"}]}
        out = c.ctl("campaign", "define", "bad", "-", data=json.dumps(campaign), check=False)
        self.assertIn("has no consent", out.stderr)
        old = self.put("old", "false", [{"name": "s", "post": "sms", "template": "1"}], "?dry_run=true", 409)
        self.assertIn("name it with 'send'", old["error"]["message"])
        c.events([message("phone:13900136009", tags=["c"], **YES)])
        c.template("noon", {"channel": "sms", "code": "N", "text": "你好"})
        for name in ("evening", "noon"):
            c.define(name, "tag(c)", [{"name": "s", "send": name}])
        c.wait_sent("noon", done=1)
        c.wait_sent("evening", due=1, done=0)
        self.assertEqual([r["template"] for r in self.mock.requests()], ["N"])

    def test_a_new_user_sends_a_trial(self):
        c, api = self.cluster, self.api
        boss = {"key": "", "headers": confirmed(c, session_headers(c, "boss"))}
        api.call("PUT", "/v1/channels/try", {"ids": ["phone"]}, status=400, **boss)
        api.call("PUT", "/v1/channels/try", {"provider": "trial", "ids": ["phone"], "consent": "marketing.sms"}, **boss)
        c.ctl("directory", "secret")  # only a real provider needs it
        back = {"provider": "aliyun_sms", "key_id": "k", "sign_name": "示例", "secret": "s", "ids": ["phone"]}
        made = api.call("PUT", "/v1/channels/back", back | {"receipts": "callback"}, **boss).body
        self.assertRegex(made["callback"], "^/v1/channels/back/receipts/[0-9a-f]{32}$")
        listed = {channel["name"]: channel for channel in api.get("/v1/channels")["channels"]}
        self.assertEqual((listed["try"]["hours"], listed["sms"]["price"], listed["back"].get("key_id")),
                         ("09:00..20:00", 0.045, None))
        api.call("DELETE", "/v1/channels/back", status=204, **boss)
        self.assertEqual([ch["name"] for ch in c.json("channel", "list")["channels"]],
                         ["sms", "evening", "mini", "try"])

        hello = {"channel": "try", "text": "${phone}好", "values": {"phone": {"of": "id(phone)"}}, "shops": True}
        c.events([message("member:T1", "phone:13900136010", tags=["d"], **YES)])
        url = "/v1/templates/hello"
        self.assertEqual(api.post(url + "/preview", {"definition": hello})["text"], "${phone}好")
        for measure in ("nmae", "id(typo)", "run.order.typo"):
            api.call("PUT", url, hello | {"values": {"phone": {"of": measure}}}, status=400)
        api.call("PUT", url + "?version=0", hello)
        api.call("PUT", url + "?version=0", hello, status=409)
        self.assertEqual(api.post(url + "/preview", {"key": "member:T1"})["text"], "+8613900136010好")
        self.assertEqual(api.call("POST", url + "/preview", {"key": "member:T1"}, **boss).body["text"],
                         "+86139****6010好")
        self.assertEqual(api.call("GET", "/v1/templates", key="shop").body["templates"], [api.get(url)])
        self.assertIn(api.get(url), c.json("template", "list")["templates"])
        api.call("GET", "/v1/templates/coupon_sms", key="shop", status=404)

        self.put("hello", "tag(d)", [{"name": "s", "send": "hello"}])
        api.call("DELETE", url, status=204)
        c.wait_sent("hello", done=1)
        self.assertEqual(api.get("/v1/automations/hello")["definition"]["steps"][0]["send"], {"name": "hello", **hello})
        self.assertEqual(self.mock.requests(), [])
        self.assertLessEqual(api.operations_of("templates"), api.succeeded)
