"""What a step, a channel, a schema and an import must state before anybody gets a message."""
import json
import pathlib
import subprocess
import unittest

from automating import GIFT, SCHEMA, AutomatedCluster, message
from browser import add_account, confirmed, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, WAIT_S, SharedClusterTest
from outsider import PYTHON, python_environment
from provider_mock import SECRET, ProviderMock
from test_gateway_imports import TYPE, form

PHONE = "  - {name: phone, limit: 1, normalize: phone, over_limit: newest}\ntraits:"


class ChoicesTest(SharedClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.mock = ProviderMock()
        cls.addClassCleanup(cls.mock.close)
        deaf = cls.mock.webhook("aliyun_sms", name="deaf", secret_file="secret", consent="marketing.sms")
        hooks = [deaf | {"name": "texts"}, deaf | {"name": "crossed", "consent": "marketing.email"},
                 {key: value for key, value in deaf.items() if key != "receipts"}]
        c = cls.cluster = AutomatedCluster(hooks, schema=SCHEMA.replace("traits:", PHONE), gateway_role="admin",
                                           gateway_options="console: true", sources={"test": (KEY, ALL_RIGHTS)})
        cls.addClassCleanup(c.stop)
        targets = [{"url": f"{cls.mock.url}/", "networks": ["127.0.0.1"]}]
        with pathlib.Path(c.file).open("a", encoding="utf-8") as file:
            file.write(f"\naccounts: ./accounts.yml\nwebhook_targets: {json.dumps(targets)}\n")
        add_account(c, "boss", "admin")
        c.start()
        cls.api = Described(c.gateway_ports[0], KEY)

    def assert_refused(self, step, words):
        c = self.cluster
        for kind, entry in (("automation", "when"), ("campaign", "audience")):
            body = {entry: "tag(none)", "steps": [{"name": "offer", **step}]}
            for flags, query in (((), ""), (("--dry-run",), "?dry_run=true")):
                out = c.ctl(kind, "define", "refused", "-", *flags, *PATIENT, data=json.dumps(body), check=False)
                self.assertEqual(out.returncode, 1)
                self.assertIn(words, out.stderr)
                self.assertIn(words, str(self.api.call("PUT", f"/v1/{kind}s/refused{query}", body, status=400).body))

    def test_a_post_needs_a_consent_of_its_channel_or_is_a_service(self):
        """Case 179."""
        c = self.cluster
        self.assert_refused({"post": "sms"}, "step 'offer': a post needs a consent")
        self.assert_refused({"post": "sms", "consent": "marketing.email"}, "give it 'consent: marketing.sms'")
        self.assert_refused({"tag": ["a"], "service": True}, "'service' needs a 'post'")
        c.define("offers", "tag(offer)", [{"name": "mail", "post": "mail"},
                                          {"name": "text", "post": "sms", "consent": "marketing"},
                                          {"name": "notice", "post": "sms", "service": True}])
        self.assertEqual(c.state("offers")["definition"]["steps"][0]["consent"], "marketing.email")
        c.events([message(f"member:{who}", tags=["offer"], consent={"marketing": who == "fan"})
                  for who in ("fan", "refuser")])
        c.wait_records("offers", 6)
        self.assertEqual([c.receiver.reached(f"offers/{step}") for step in ("mail", "text", "notice")],
                         [["member:fan"], ["member:fan"], ["member:fan", "member:refuser"]])

    def test_marketing_sms_needs_the_consent_of_sms_and_a_word_on_replies(self):
        c = self.cluster
        for name, channel, more in (("deaf", "deaf", {}), ("crossed", "crossed", {}), ("sale", "texts", {}),
                                    ("notice", "deaf", {"service": True})):
            c.ctl("template", "define", name, "-", *PATIENT,
                  data=json.dumps({"channel": channel, "code": "SMS_1", "text": "新品", **more}))
        self.assert_refused({"send": "deaf"}, "the channel 'deaf' must say who reads the reply R")
        self.assert_refused({"send": "crossed"}, "give it 'consent: marketing.sms'")
        c.define("texts", "tag(none)", [{"name": name, "send": name} for name in ("sale", "notice")])

        c.ctl("directory", "secret")
        admin = confirmed(c, session_headers(c, "boss"))
        body = self.mock.webhook("aliyun_sms", secret=SECRET, consent="marketing.sms")
        answer = c.http("PUT", "/v1/channels/new", {k: v for k, v in body.items() if k != "receipts"}, None, admin)
        self.assertEqual(answer.status, 400)
        self.assertIn("channel_needs_receipts", answer.body.decode())
        self.assertEqual(c.http("PUT", "/v1/channels/new", body, None, admin).status, 200)

    def test_a_table_is_history_or_news(self):
        """Case 184."""
        c, text = self.cluster, "columns: {m: id member, c: trait city}"
        c.define("welcome", "city = 苏州", [GIFT], since="now")
        mapping = pathlib.Path(c.folder, "map.yml")
        mapping.write_text(text, "utf-8")

        def load(member, *flags):
            return c.ctl("import", "-", "--map", str(mapping), *flags, *PATIENT, data=f"m,c\n{member},苏州\n",
                         check=False)

        def post(member, status=200, **more):
            return self.api.post("/v1/imports", form(file=f"m,c\n{member},苏州\n", mapping=text, **more),
                                 headers=TYPE, status=status)

        stopped = load("unasked")
        self.assertEqual(stopped.returncode, 1)
        self.assertRegex(stopped.stderr, "(?s)history or news.*--backfill.*--news")
        self.assertIn("import_history_or_news", str(post("unasked", 400)))
        self.assertEqual([load("unasked", *flags).returncode for flags in (["--preview"], ["--news", "--backfill"])],
                         [0, 2])
        self.assertEqual(c.count("city = 苏州"), 0)
        self.assertEqual([load("old1", "--backfill").returncode, load("new1", "--news").returncode], [0, 0])
        post("old2", backfill="true")
        post("new2", backfill="false")
        c.wait_records("welcome", 4)
        self.assertEqual(c.points(*(f"member:{m}" for m in ("old1", "old2", "new1", "new2"))), [0, 0, 100, 100])


class ChannelTest(unittest.TestCase):
    def test_a_step_of_the_library_with_another_channels_consent_spares_an_opt_out(self):
        c = AutomatedCluster()
        self.addCleanup(c.stop)
        c.start()
        program = "import sys, oneid; oneid.Client(sys.argv[1]).define_automation('own', sys.argv[2])"
        body = {"when": "tag(own)", "from": "start",
                "steps": [{"name": "text", "post": "sms", "consent": "marketing.email"}]}
        subprocess.run([PYTHON, "-c", program, c.router_ends[0], json.dumps(body)], env=python_environment(),
                       timeout=WAIT_S, check=True)
        c.events([message(f"member:{who}", tags=["own"], consent={"marketing.email": True, "marketing.sms": says})
                  for who, says in (("agrees", True), ("refuses", False))])
        c.wait_records("own", 2)
        self.assertEqual(c.receiver.reached("own/text"), ["member:agrees"])

    def test_a_channel_of_consent_stays_while_it_may_have_opt_outs(self):
        c = AutomatedCluster(gateways=0, schema=SCHEMA.replace("[email, sms]", "[email, sms, app]"))
        self.addCleanup(c.stop)
        c.start()
        file = pathlib.Path(c.file)
        text = file.read_text("utf-8")

        def apply(channels):
            file.write_text(text.replace("[email, sms, app]", channels), "utf-8")
            return c.ctl("schema", "apply", "--yes", *PATIENT, check=False)

        c.events([message("member:yes", consent={"marketing": True}), message("member:never", tags=["a"]),
                  message("member:no", consent={"marketing": True, "marketing.sms": False})])
        for channels in ("[email, text, app]", "[email, app]"):
            out = apply(channels)
            self.assertEqual(out.returncode, 1)
            self.assertIn("consent marketing.sms goes, and with it its opt-outs", out.stdout + out.stderr)
        self.assertEqual(apply("[email, sms]").returncode, 0)


if __name__ == "__main__":
    unittest.main()
