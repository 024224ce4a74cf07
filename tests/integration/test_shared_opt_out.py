"""A no reaches the phone that it names, and an SMS goes only to a mobile (docs/reference/consent.md)."""
import itertools
import json
import pathlib
import unittest

from automating import SCHEMA, AutomatedCluster
from harness import ALL_RIGHTS, KEY, PATIENT
from provider_mock import SECRET, ProviderMock
from test_public import SECRET as TOKEN_SECRET
from test_public import sign

SMS = "marketing.sms"
IDENTITIES = """  - {name: phone, limit: 3, over_limit: newest, normalize: phone, shared_opt_out: true}
  - {name: phone_md5, hash: {of: phone, recipe: md5(national)}}
traits:
"""
SOURCES = {"test": (KEY, ALL_RIGHTS),
           "web": ("web", "write", None, 'public: true, token_secret_file: web.secret, write: ["consent:marketing"]')}
PHONES = (str(n) for n in itertools.count(13900150001))


class SharedOptOutTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        mock = cls.mock = ProviderMock()
        cls.addClassCleanup(mock.close)
        hooks = [mock.webhook("aliyun_sms", name="ali", secret_file="provider", consent=SMS),
                 mock.webhook("wechat_template", name="official", secret_file="provider", ids=["openid"])]
        c = cls.cluster = AutomatedCluster(hooks, schema=SCHEMA.replace("traits:\n", IDENTITIES), sources=SOURCES,
                                           rules=25)
        cls.addClassCleanup(c.stop)
        pathlib.Path(c.folder, "provider").write_text(SECRET)
        pathlib.Path(c.folder, "web.secret").touch(0o600)
        pathlib.Path(c.folder, "web.secret").write_text(TOKEN_SECRET)
        c.start()

    def setUp(self):
        self.mock.reset()

    def families(self, n, tag="none"):
        """Returns the phones. Each belongs to a first card, which has said yes."""
        phones = list(itertools.islice(PHONES, n))
        self.cluster.events([{"ids": {"member": f"a{p}", "phone": p}, "tags": [tag], "consent": {"marketing": True}}
                             for p in phones])
        return phones

    def says(self, phone, consent, **more):
        event = {"message_id": "1", "ids": {"member": f"b{phone}", "phone": phone}, "consent": consent, **more}
        return self.cluster.http("POST", "/v1/events", json.dumps(event).encode())

    def withdrawn(self, phone):
        shown = self.cluster.ctl("consent", f"member:a{phone}", *PATIENT).stdout
        return [name for name in ("marketing.email", SMS) if f"{name}: withdrawn" in shown]

    def test_a_second_card_says_no_with_the_familys_phone(self):
        c, (kept, *phones) = self.cluster, self.families(9, "family")  # on both shards
        for phone in phones:
            self.says(phone, {SMS: False})
        c.define("family", "tag(family)", [{"name": "text", "post": "ali", "template": "T1"}])
        c.wait(lambda: [(s["done"], s["skipped"]) for s in c.automation("show", "family")["steps"]] == [(1, 8)],
               "all have had their turn")
        self.assertEqual([r["to"] for r in self.mock.requests()], [kept])

    def test_only_the_no_to_sms_is_shared_and_only_once(self):
        purpose, email, refused = self.families(3)
        self.says(purpose, {"marketing": False})
        self.says(email, {"marketing.email": False})
        self.assertIn(b"short", self.says(refused, {SMS: False}, counters={"points": -1}).body)
        self.assertEqual([self.withdrawn(p) for p in (purpose, email, refused)], [[SMS], [], [SMS]])
        before = self.cluster.json("consent", f"phone:{purpose}")
        self.assertEqual(self.says(purpose, {"marketing": False}).json["duplicates"], 1)
        self.assertEqual(self.cluster.json("consent", f"phone:{purpose}"), before)

    def test_a_public_source_reaches_no_other_card(self):
        (phone,) = self.families(1)
        ids = {"member": f"b{phone}", "phone": phone}
        self.cluster.http("POST", "/v1/events", {"message_id": "1", "ids": ids, "consent": {SMS: False}}, key="web",
                          headers={"Oneid-Token": sign({"ids": ids})})
        self.assertIn("withdrawn", self.cluster.ctl("consent", f"member:b{phone}", *PATIENT).stdout)
        self.assertEqual(self.withdrawn(phone), [])

    def test_an_undo_takes_the_shared_no_away(self):
        c, (phone,) = self.cluster, self.families(1)
        mapping = pathlib.Path(c.folder, "no.yml")
        mapping.write_text("columns: {m: id member, p: id phone, c: consent marketing.sms}")
        done = c.json("import", "-", "--map", str(mapping), "--news", *PATIENT, data=f"m,p,c\nb{phone},{phone},no\n")
        self.assertEqual(self.withdrawn(phone), [SMS])
        c.ctl("import", "undo", done["import"]["id"], "--opt-outs", "remove", "--yes", *PATIENT)
        self.assertEqual(self.withdrawn(phone), [])

    def test_a_dry_run_counts_no_landline(self):
        c = self.cluster
        self.families(1, "desk")
        c.events([{"ids": {"phone": "02162345678"}, "tags": ["desk"], "consent": {SMS: True}}])
        definition = {"when": "tag(desk)", "from": "start", "steps": [{"name": "s", "post": "ali", "template": "T1"}]}
        self.assertEqual(c.automation("define", "desk", "-", "--dry-run", data=json.dumps(definition))["messages"],
                         [{"step": "s", "post": "ali", "people": 1, "control": 0, "reasons": {"no_id": 1}}])

    def test_an_unknown_message_is_not_repeated_after_a_no(self):
        c = self.cluster
        c.send(["openid:doubt"], consent={SMS: True})
        self.mock.answer("hang")
        c.define("doubt", "has(openid)", [{"name": "s", "post": "official", "template": "T1", "consent": SMS}])
        c.wait(self.mock.requests, "the message is on its way")
        c.send(["openid:doubt"], consent={SMS: False})
        self.mock.answer(None)
        self.mock.disconnect()
        counted = 'oneid_gateway_automation_steps_total{automation="doubt",result="unknown"}'
        c.wait(lambda: c.gateway_metrics().get(counted) == 1, "the gateway gives the message up")
        self.assertEqual(len(self.mock.requests()), 1)


if __name__ == "__main__":
    unittest.main()
