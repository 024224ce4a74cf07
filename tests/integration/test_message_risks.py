"""A step that may reach somebody who has said no is refused. So is a template for a phone without a current one."""
import json
import pathlib
import re
import unittest

from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from provider_mock import SECRET, ProviderMock

# As the Helm chart of release 0.5 has it.
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 20}
  - {name: phone, limit: 3, normalize: phone, country: CN}
traits:
  - {name: points, type: counter}
"""
CONSENTS = "consents: {marketing: [sms]}\n"
SEND = {"name": "send", "post": "sms", "template": "SMS_1"}


def definition(*steps):
    return {"when": "tag(nobody)", "from": "start", "steps": list(steps)}


class MessageRisksTest(unittest.TestCase):
    def setUp(self):
        self.mock = ProviderMock()
        self.addCleanup(self.mock.close)
        hooks = [self.mock.webhook("aliyun_sms", name="sms", secret_file="provider"),
                 self.mock.webhook("wechat_subscribe", name="mini", secret_file="provider", ids=["openid"])]
        targets = [{"url": f"{self.mock.url}/", "networks": ["127.0.0.1"]}]
        c = self.cluster = Cluster(
            rules=25,
            nodes=1, shards=1, gateways=1, schema=SCHEMA, secure=False, sources={"test": (KEY, ALL_RIGHTS)},
            sections=f"webhooks: {json.dumps(hooks)}\nwebhook_targets: {json.dumps(targets)}")
        self.addCleanup(c.stop)
        pathlib.Path(c.folder, "provider").write_text(SECRET)
        c.start()
        self.api = Described(c.gateway_ports[0], KEY)

    def apply(self, change):
        file = pathlib.Path(self.cluster.file)
        file.write_text(change(file.read_text()))
        self.cluster.ctl("schema", "apply", "--yes", *PATIENT)

    def define(self, *steps):
        self.cluster.ctl("automation", "define", "a", "-", *PATIENT, data=json.dumps(definition(*steps)))

    def test_a_template_needs_the_current_phone_that_the_upgrade_brings(self):
        c, step = self.cluster, {"name": "s", "send": "hello"}
        notice = {"channel": "sms", "code": "C", "text": "你好", "service": True}
        c.ctl("template", "define", "hello", "-", *PATIENT, data=json.dumps(notice))
        self.assertIn("over_limit: newest", self.api.call("PUT", "/v1/automations/a", definition(step), status=400)
                      .body["error"]["message"])
        c.upgrade()
        self.define(step)

    def test_the_upgrade_waits_for_an_sms_with_a_consent_that_a_no_to_sms_withdraws(self):
        c = self.cluster
        self.apply(lambda text: text + "consents: {marketing: [email, sms], market: [], service: [app, sms]}\n")
        steps = [SEND | {"name": consent.replace(".", "_"), "consent": consent}
                 for consent in ("marketing.email", "marketing", "market", "service.app", "service.sms")]
        steps += [SEND, SEND | {"name": "chat", "post": "mini", "consent": "market"}]
        self.define(*steps)
        c.ctl("campaign", "define", "b", "-", *PATIENT,
              data=json.dumps({"audience": "true", "at": "2099-01-01T10:00", "steps": [SEND]}))
        notice = json.dumps(definition(SEND | {"service": True}))
        self.assertIn("oneidctl upgrade", c.ctl("automation", "define", "c", "-", data=notice, check=False).stderr)

        def named_by_upgrade():
            out = c.ctl("upgrade", "--yes", *PATIENT, check=False)
            self.assertEqual((out.returncode, c.json("status")["rules"]), (1, 25))
            return [f"{name}/{step}" for name, step in re.findall(r"(\w+), step '(\w+)'", out.stderr)]

        self.assertEqual(named_by_upgrade(), ["a/marketing_email", "a/market", "a/service_app", "a/send", "b/send"])
        c.ctl("automation", "pause", "a", *PATIENT)
        self.assertEqual(named_by_upgrade(), ["b/send"])
        c.ctl("campaign", "pause", "b", *PATIENT)
        c.upgrade()
        self.assertIn("step 'marketing_email': its consent does not cover 'sms'",
                      c.ctl("automation", "resume", "a", *PATIENT, check=False).stderr)
        self.api.call("POST", "/v1/automations/a/resume", status=400)
        self.define(steps[1], SEND | {"service": True})
        c.ctl("automation", "resume", "a", *PATIENT)

    def test_a_stored_step_skips_the_opt_outs_that_it_does_not_ask_for(self):
        c = self.cluster
        self.apply(lambda text: text + "consents: {marketing: [email, sms]}\n")
        steps = [SEND, SEND | {"name": "other", "consent": "marketing.email"}]
        c.ctl("automation", "define", "a", "-", *PATIENT, data=json.dumps(definition(*steps) | {"when": "true"}))
        c.events([{"ids": {"member": f"m{i}", "phone": f"1390001000{i}"},
                   "consent": {"marketing.email": True, "marketing.sms": bool(i)}} for i in (0, 1)])
        c.wait(lambda: c.count("count(step where outcome != unknown, 7d) = 2") == 2, "both are served")
        self.assertEqual([request["to"][-11:] for request in self.mock.requests()], ["13900010001"] * 2)

    def test_a_repeated_list_records_its_consents_although_its_rows_are_duplicates(self):
        c = self.cluster
        rows, mapping = pathlib.Path(c.folder, "list.csv"), pathlib.Path(c.folder, "list.yml")
        rows.write_text("member,points,sms\nyes,5,是\nno,5,否\n", "utf-8")
        for role, duplicates in (("tag sms", 0), ("consent marketing.sms", 2)):
            if duplicates:
                self.apply(lambda text: text + CONSENTS)
            mapping.write_text(f"columns: {{member: id member, points: add points, sms: {role}}}\nkey: [member]\n")
            self.assertEqual(c.json("import", str(rows), "--map", str(mapping), *PATIENT)["duplicates"], duplicates)
        people = [c.json("get", f"member:{who}") for who in ("yes", "no")]
        self.assertEqual([(p["consents"]["marketing.sms"], p["counters"]["points"]) for p in people],
                         [(True, 5), (False, 5)])


if __name__ == "__main__":
    unittest.main()
