"""A step that may reach somebody who has said no is refused. One that may reach an old phone is named."""
import json
import pathlib
import re
import subprocess
import unittest

from browser import add_account, confirmed, session_headers
from described import Described
from harness import ALL_RIGHTS, BIN, KEY, PATIENT, Cluster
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
WARNINGS = {"no_current_phone"}
NOTES = {"steps_use_old_phone"}
SEND = {"name": "send", "post": "sms", "template": "SMS_1"}


def definition(*steps):
    return {"when": "tag(nobody)", "from": "start", "steps": list(steps)}


def coded(answer):
    """The last argument of each note on messages, which lists the steps."""
    parts = [part for note in answer.get("notes_parts", []) for part in note if part.get("code") in NOTES]
    return {part["code"]: part["args"][-1] for part in parts}


def named(answer):
    return {w["warning"]: w["text"].split(": ")[-1] for w in answer["warnings"] if w["warning"] in WARNINGS}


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
            gateway_options="console: true",
            sections=f"accounts: ./accounts.yml\nwebhooks: {json.dumps(hooks)}\nwebhook_targets: {json.dumps(targets)}")
        self.addCleanup(c.stop)
        pathlib.Path(c.folder, "provider").write_text(SECRET)
        add_account(c, "boss", "admin")
        c.start()
        self.api = Described(c.gateway_ports[0], KEY)

    def apply(self, change):
        file = pathlib.Path(self.cluster.file)
        file.write_text(change(file.read_text()))
        self.cluster.ctl("schema", "apply", "--yes", *PATIENT)

    def define(self, *steps):
        """Returns the notes, on which all ways to define, try and show it agree."""
        c, body = self.cluster, definition(*steps)
        words = ("automation", "define", "a", "-", *PATIENT)
        answers = [c.json(*words, "--dry-run", data=json.dumps(body)),
                   self.api.call("PUT", "/v1/automations/a?dry_run=true", body).body,
                   c.json(*words, data=json.dumps(body)), self.api.call("PUT", "/v1/automations/a", body).body,
                   c.json("automation", "show", "a", *PATIENT), self.api.get("/v1/automations/a")]
        self.assertEqual([coded(answer) for answer in answers], [coded(answers[0])] * len(answers))
        return coded(answers[0])

    def assert_warnings(self, expected):
        """The cluster is healthy all the same. A gateway's answer may be a second old."""
        c = self.cluster
        c.wait(lambda: c.ctl("check", "--quick", *PATIENT, check=False).returncode == 0, "check passes")
        self.assertEqual(named(c.json("check", "--quick", *PATIENT)), expected)
        c.wait(lambda: named(self.api.get("/v1/check")) == expected, f"the gateway warns of {expected}")

    def without_file(self, *words, data=""):
        return subprocess.run([f"{BIN}/oneidctl", "--router", self.cluster.router_ends[0], *words, *PATIENT],
                              input=data, capture_output=True, text=True, check=True, cwd="/")

    def test_each_remedy_ends_its_note_and_its_warning(self):
        c, steps = self.cluster, [SEND, {**SEND, "name": "chat", "post": "mini"}, {"name": "mark", "tag": ["seen"]}]
        self.assertEqual(self.define(steps[2]), {})
        self.assert_warnings({})
        self.assertEqual(self.define(*steps), {"steps_use_old_phone": "send"})
        self.assert_warnings({"no_current_phone": "a/send (phone)"})
        text = json.dumps(definition(*steps))
        for told in (c.ctl("automation", "define", "a", "-", *PATIENT, data=text).stderr,
                     c.ctl("automation", "define", "a", "-", "--dry-run", *PATIENT, data=text).stderr,
                     self.without_file("automation", "define", "a", "-", data=text).stderr,
                     c.ctl("check", "--quick", *PATIENT).stdout):
            self.assertRegex(told, "over_limit: newest")

        self.apply(lambda text: text + CONSENTS)
        self.apply(lambda text: text.replace("limit: 3,", "limit: 3, over_limit: newest,"))
        self.assertEqual([ns["name"] for ns in self.api.get("/v1/schema")["identities"] if ns.get("current")],
                         ["phone"])
        self.assertEqual(self.define(*(step | {"consent": "marketing.sms"} for step in steps)), {})
        self.assert_warnings({})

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

    def test_a_long_list_has_whole_names_and_counts_the_rest(self):
        c, name = self.cluster, "三八女神节金卡会员短信活动"
        steps = [SEND | {"name": f"第{i:02}条短信提醒会员领取礼品"} for i in range(16)]
        c.ctl("automation", "define", name, "-", *PATIENT, data=json.dumps(definition(*steps)))

        def listed(n, suffix):
            return ", ".join(f"{name}/{step['name']}{suffix}" for step in steps[:n]) + f" and {16 - n} more"

        expected = {"no_current_phone": listed(11, " (phone)")}
        self.assert_warnings(expected)
        told = c.ctl("check", "--quick", *PATIENT).stdout
        for names in expected.values():
            self.assertIn(f": {names}\n", told)
        ends = [w["text_parts"][-1] for w in self.api.get("/v1/check")["warnings"] if w["warning"] in expected]
        self.assertEqual([(end["code"], end["args"]) for end in ends],
                         [("and_more_nodes", ["5"])])

    def test_a_repeated_list_records_its_consents_although_its_rows_are_duplicates(self):
        c = self.cluster
        rows, mapping = pathlib.Path(c.folder, "list.csv"), pathlib.Path(c.folder, "list.yml")
        rows.write_text("member,points,sms\nyes,5,是\nno,5,否\n", "utf-8")
        for role, duplicates in (("tag sms", 0), ("consent marketing.sms", 2)):
            if duplicates:
                self.apply(lambda text: text + CONSENTS)
            mapping.write_text(f"columns: {{member: id member, points: add points, sms: {role}}}\n")
            self.assertEqual(c.json("import", str(rows), "--map", str(mapping), *PATIENT)["duplicates"], duplicates)
        people = [c.json("get", f"member:{who}") for who in ("yes", "no")]
        self.assertEqual([(p["consents"]["marketing.sms"], p["counters"]["points"]) for p in people],
                         [(True, 5), (False, 5)])

    def test_a_provider_changes_under_a_running_automation(self):
        c = self.cluster
        self.apply(lambda text: text + CONSENTS)
        c.ctl("directory", "secret")
        admin, versions = confirmed(c, session_headers(c, "boss")), [None]

        def store(provider, **more):
            body = self.mock.webhook(provider, secret=SECRET, **more)
            body |= {"version": versions[-1]} if versions[-1] else {}
            answer = c.http("PUT", "/v1/webhooks/stored", body, None, admin)
            self.assertEqual(answer.status, 200, answer.body)
            versions.append(answer.json["version"])

        store("wechat_subscribe", ids=["openid"], consent="marketing")
        self.assertEqual(self.define({**SEND, "post": "stored"}), {})
        self.assert_warnings({})
        store("tencent_sms")
        self.assert_warnings({"no_current_phone": "a/send (phone)"})
        for shown in (c.json("automation", "show", "a", *PATIENT), self.api.get("/v1/automations/a")):
            self.assertEqual(coded(shown), {"steps_use_old_phone": "send"})
        c.ctl("automation", "pause", "a", *PATIENT)
        store("tencent_sms", consent="marketing.sms")
        self.assert_warnings({"no_current_phone": "a/send (phone)"})


if __name__ == "__main__":
    unittest.main()
