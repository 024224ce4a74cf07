"""The transport to the providers of messages, and their settings. All messages go to a mock."""
import json
import pathlib
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from browser import add_account, confirmed, session_headers
from described import Described
from harness import WAIT_S, Cluster
from provider_mock import KEYS, NODE_ENV, ROOT, SECRET, ProviderMock

SCHEMA = """identities:
  - {name: phone, limit: 1, normalize: phone}
  - {name: mini, limit: 1}
  - {name: official, limit: 1}
traits:
  - {name: name, type: string, merge: latest}
  - {name: balance, type: number, merge: latest}
"""
PHONE, NAME = "13900010001", "李 a+b*c~d😀&=%\"\\!'()/"
IDS = {"aliyun_sms": "phone", "tencent_sms": "phone", "wechat_subscribe": "mini", "wechat_template": "official"}


def without_ids(value):
    return json.loads(re.sub(r'"[0-9a-f]{32}"', '"ID"', json.dumps(value)))


class ProviderRig:
    """A cluster with one person, and a webhook named after each provider."""

    @classmethod
    def setUpClass(cls):
        cls.mock = ProviderMock()
        cls.addClassCleanup(cls.mock.close)
        hooks = [cls.mock.webhook(kind, name=kind, secret_file="secret", ids=[IDS[kind]]) for kind in KEYS]
        targets = [{"url": cls.mock.url + "/", "networks": ["127.0.0.1"]}]
        c = cls.cluster = Cluster(nodes=1, shards=1, gateways=1, schema=SCHEMA, gateway_options="console: true",
                                  secure=True, sections=f"accounts: ./accounts.yml\nwebhooks: {json.dumps(hooks)}\n"
                                                        f"webhook_targets: {json.dumps(targets)}", rules=25)
        cls.addClassCleanup(c.stop)
        pathlib.Path(c.folder, "secret").write_text(SECRET + " \t\r\n", encoding="utf-8-sig")
        add_account(c, "boss", "admin")
        c.start()
        c.events([{"ids": {"phone": PHONE, "mini": "oMini", "official": "oOfficial"},
                   "traits": {"name": NAME, "balance": 120}}])
        cls.api, cls.session = Described(c.gateway_ports[0], ""), session_headers(c, "boss")

    def setUp(self):
        self.headers = confirmed(self.cluster, self.session)
        self.mock.reset()

    def call(self, method, url, body=None, status=200):
        return self.api.call(method, url, body, status, headers=self.headers).body

    def send(self, webhook, **more):
        step = {"name": "s", "post": webhook, "template": "T1",
                "params": {"name": "name", "balance": "balance", **more}}
        answer = self.call("POST", "/v1/automations/a/test",
                           {"step": "s", "key": f"phone:{PHONE}", "definition": {"when": "true", "steps": [step]}})
        return answer["outcome"], answer["reason"]


class ProviderTest(ProviderRig, unittest.TestCase):
    def put(self, name, body, status=200, **more):
        return self.call("PUT", f"/v1/webhooks/{name}", body | more, status)

    def shown(self, name):
        return next(w for w in self.call("GET", "/v1/webhooks")["webhooks"] if w["name"] == name)

    def test_an_sms_is_the_same_as_that_of_the_vendors_sdk(self):
        def last():
            compared = ("content-type", "x-acs-action", "x-acs-version", "x-acs-content-sha256", "x-tc-action",
                        "x-tc-version", "x-tc-region")
            return {kind: request | {"headers": {name: request["headers"].get(name) for name in compared}}
                    for kind, request in without_ids(self.mock.last()).items()}
        self.assertEqual([self.send("aliyun_sms"), self.send("tencent_sms")], [("done", "")] * 2)
        ours = last()
        told = subprocess.check_output(["node", ROOT / "tests/sdks/sms.js", self.mock.url.split(":")[2], PHONE, NAME],
                                       env=NODE_ENV, timeout=WAIT_S, text=True)
        self.assertEqual((told, self.mock.counts()["sent"]), ("OK Ok\n", 4))
        self.assertEqual(ours, last())

    def test_wechat_gets_values_and_a_link_with_a_current_token(self):
        for kind, link, to, key in (("wechat_subscribe", "page", "oMini", None),
                                    ("wechat_template", "url", "oOfficial", "ID")):
            self.assertEqual(self.send(kind), ("done", ""))
            self.mock.expire_tokens()
            self.mock.reset()
            self.assertEqual(self.send(kind, **{link: 'case true: "there"'}), ("done", ""))
            self.assertEqual(without_ids(self.mock.sent()),
                             [{"provider": kind, "to": to, "template": "T1", "id": key, "link": "there", "code": None,
                               "params": {"name": NAME, "balance": "120"}}])
            self.assertEqual(self.mock.counts()["tokens"], 1)

    def test_a_message_without_a_clear_answer_goes_once(self):
        for kind in KEYS:
            for fault in ("drop", "garbage", "http500"):
                with self.subTest(kind, fault=fault):
                    self.assertEqual(self.send(kind), ("done", ""))
                    self.mock.reset()
                    self.mock.answer(fault, times=1)
                    self.assertEqual((self.send(kind)[0], self.mock.counts()["requests"]), ("unknown", 1))
            self.mock.disconnect()
            self.assertEqual(self.send(kind), ("done", ""))

    def test_an_official_account_gets_an_unknown_message_again_with_the_same_id(self):
        self.mock.answer(-1, times=1)
        step = {"name": "s", "post": "wechat_template", "template": "T1"}
        self.call("PUT", "/v1/automations/busy", {"when": "has(official)", "from": "start", "steps": [step]})
        self.cluster.wait(lambda: self.call("GET", "/v1/automations/busy")["steps"][0]["done"] == 1, "it is sent")
        first, second = self.mock.requests()
        self.assertEqual((first["code"], second), (-1, first | {"code": None}))
        self.cluster.ctl("automation", "drop", "busy")

    def test_a_refusal_shows_only_its_code(self):
        for kind, code in (("aliyun_sms", "isv.MOBILE_NUMBER_ILLEGAL"), ("wechat_subscribe", 43101),
                           ("tencent_sms", "InvalidParameterValue.IncorrectPhoneNumber")):
            self.mock.answer(code)
            self.assertEqual(self.send(kind), ("skipped", str(code)))
        self.assertNotRegex(self.cluster.log("gateway-1"), f"{PHONE}|{SECRET}|oMini")

    def test_a_stored_secret_is_used_and_kept_but_never_shown(self):
        for kind, refusal in (("aliyun_sms", "SignatureDoesNotMatch"), ("wechat_subscribe", "40125"),
                              ("tencent_sms", "AuthFailure.SignatureFailure")):
            name, body = f"my_{kind}", self.mock.webhook(kind, ids=[IDS[kind]])
            made = self.put(name, body, secret="wrong")
            self.assertEqual(self.send(name), ("failed", refusal))
            made = self.put(name, body, secret=SECRET, version=made["version"])
            self.assertEqual(set(made), {"name", "version"})
            self.put(name, body, parallel=256, version=made["version"])
            self.assertEqual(self.send(name), ("done", ""))
            self.assertLessEqual((KEYS[kind] | {"provider": kind, "parallel": 256}).items(), self.shown(name).items())
        self.assertNotIn(SECRET, json.dumps(self.call("GET", "/v1/webhooks")))
        for file in pathlib.Path(self.cluster.folder, "data").rglob("*.audit.jsonl"):
            self.assertNotIn(SECRET, file.read_text(encoding="utf-8"))

    def test_a_secret_does_not_follow_to_another_address(self):
        """No step names this webhook, so the provider's own address is only stored."""
        body = {"provider": "aliyun_sms", "ids": ["phone"], **KEYS["aliyun_sms"]}
        self.put("unused", body, 400)
        body["version"] = self.put("unused", body, secret=SECRET)["version"]
        shown = self.shown("unused")
        self.assertEqual((shown["host"], shown["state"]), ("https://dysmsapi.aliyuncs.com", "steps"))
        self.assertIn("needs it again", str(self.put("unused", body, 400, url=self.mock.url)))
        self.assertIn("needs it again", str(self.put("unused", body, 400, provider="tencent_sms", app_id="1")))
        self.put("unused", body, 403, url=self.mock.url.replace("http", "https"), secret=SECRET)
        self.put("unused", body, 400, new_secret=True)
        self.assertNotIn(SECRET, str(self.put("unused", body, 400, secret=SECRET * 30)))
        body["version"] = self.put("unused", body, url=self.mock.url, secret=SECRET)["version"]
        body["version"] = self.put("unused", body)["version"]
        self.assertEqual(self.shown("unused")["host"], self.mock.url)
        self.assertIn("needs it again", str(self.put("unused", body, 400, url="")))
        plain = self.put("unused", {"url": self.mock.url, "version": body["version"]})
        self.assertRegex(plain["secret"], "^whsec_")

    def test_a_webhook_may_change_and_go_while_its_message_is_open(self):
        for kind, to, count, outcome in (("aliyun_sms", None, "requests", "unknown"),
                                         ("wechat_subscribe", None, "requests", "unknown"),
                                         ("wechat_template", "token", "tokens", "failed")):
            with self.subTest(kind), ThreadPoolExecutor() as pool:
                body = self.mock.webhook(kind, ids=[IDS[kind]], secret=SECRET, timeout_seconds=120)
                made = self.put("brief", body)
                self.mock.reset()
                self.mock.answer("hang", to=to)
                sending = pool.submit(self.send, "brief")
                self.cluster.wait(lambda count=count: self.mock.counts()[count], "the request is open")
                self.put("brief", body, secret="other", version=made["version"])
                self.call("DELETE", "/v1/webhooks/brief", status=204)
                self.mock.disconnect()
                self.assertEqual((sending.result()[0], self.mock.counts()["requests"]), (outcome, 0 if to else 1))

    def test_two_apps_cannot_share_a_namespace(self):
        body = self.mock.webhook("wechat_template", ids=["mini"], secret=SECRET)
        self.assertIn("its own namespace", str(self.put("other", body, 400)))


if __name__ == "__main__":
    unittest.main()
