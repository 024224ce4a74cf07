"""The models of 0.5 work where they are stored, and cannot be added (docs/releases/models-of-0.5.md)."""
import json
import pathlib
import unittest

from browser import ConsoleTest, add_account, confirmed, session_headers
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from marks import optimised
from provider_mock import ProviderMock
from test_automation_messages import MessagingCluster, reached

SEND = {"name": "send", "post": "sms", "template": "SMS_1", "consent": "marketing.sms"}
PLAIN = """identities:
  - {name: member, limit: 1}
traits:
  - {name: points, type: counter, min: 0}
  - {name: mug, type: counter, min: 0}
  - {name: pen, type: counter, min: 0}
  - {name: spend, type: counter, expires: {months: 12, at: month_end}}
  - {name: plus_card, type: counter, expires: {months: 12}}
  - {name: max_card, type: counter, expires: {months: 12}}
  - {name: given_level, type: enum}
  - {name: given_until, type: date}
events:
  order: {fields: {amount: number}, metrics: [count], keep_days: 400}
levels:
  by: spend
  steps: {silver: 1000, gold: 5000}
"""
MUG, STEPS = "name: mug, type: counter, min: 0", "  by: spend\n"
# By the code of the refusal: the text after which the model stands, the model, and the refusal.
MODELS = {
    "counter_coupon_closed": (MUG, ', coupon: {event: order, where: "amount >= 9", price: {points: 1}, stock: 1}',
                              "trait mug: 'coupon' on a counter .* 0.5.* a kind of coupon"),
    "reviewed_levels_closed": (STEPS, "  keep: true\n", "'keep: true' .* 0.5.* 'keep: rolling'"),
    "given_levels_closed": (STEPS, "  given: {level: given_level, until: given_until}\n", "'given' .* 0.5.* a grant"),
    "paid_level_closed": (STEPS, "  paid: {plus: plus_card}\n", "level plus: 'paid' .* 0.5.* 'cards'"),
}
NO_POST = "step 'send': a 'post' to a provider .* 0.5.* a template.* 'send'"


def with_models(*codes):
    text = PLAIN
    for place, model, _ in map(MODELS.get, codes):
        text = text.replace(place, place + model)
    return text


class SchemaCase(unittest.TestCase):
    def cluster_of(self, schema, **options):
        self.cluster = c = Cluster(**{"nodes": 1, "shards": 2, "schema": schema, **options})
        self.addCleanup(c.stop)
        return c

    def edit(self, old, new):
        file = pathlib.Path(self.cluster.file)
        text = file.read_text(encoding="utf-8")
        self.assertIn(old, text)
        file.write_text(text.replace(old, new), encoding="utf-8")

    def apply(self, old, new):
        self.edit(old, new)
        self.cluster.ctl("schema", "apply", "--yes", *PATIENT)

    def assert_refused(self, why, *words):
        before = self.cluster.json("schema", "show")
        out = self.cluster.ctl("schema", *words, check=False)
        self.assertNotEqual(out.returncode, 0)
        self.assertRegex(out.stdout + out.stderr, "refused: .*" + why)
        self.assertEqual(self.cluster.json("schema", "show"), before)

    def assert_edit_refused(self, old, new, why):
        self.edit(old, new)
        self.assert_refused(why, "diff")
        self.assert_refused(why, "apply", "--yes")
        self.edit(new, old)


class SchemaTest(SchemaCase):
    def test_a_change_cannot_add_one(self):
        c = self.cluster_of(PLAIN, gateways=1, gateway_options="console: true", sections="accounts: ./accounts.yml",
                            sources={"test": (KEY, ALL_RIGHTS)})
        add_account(c, "boss", "admin")
        c.start()
        admin = confirmed(c, session_headers(c, "boss"))
        for code, (place, model, why) in MODELS.items():
            self.assert_edit_refused(place, place + model, why)
            body = {"text": "timezone: Asia/Shanghai\n" + with_models(code)}
            preview = c.http("POST", "/v1/schema/preview", body, None, admin).json
            self.assertRegex(preview["refused"][0], why)
            self.assertIn(code, json.dumps(preview["refused_parts"]))
            answer = c.http("PUT", "/v1/schema", {**body, "replaces": preview["from"]}, None, admin)
            self.assertEqual(answer.status, 409)
            self.assertRegex(answer.json["error"]["message"], why)
        self.apply(STEPS, STEPS + "  keep: rolling\n  cards: [plus]\n")
        self.assert_edit_refused("keep: rolling", "keep: true", MODELS["reviewed_levels_closed"][2])

    def test_a_half_written_one_names_todays_model(self):
        c = self.cluster_of(PLAIN).start()
        for old, new, advice in ((MUG, "name: mug, type: counter, coupon: {}", "'oneidctl coupon define' instead"),
                                 (STEPS, STEPS + "  given: {level: x, until: y}\n", "give levels with grants"),
                                 (STEPS, STEPS + "  keep: forever\n", "expected false or rolling")):
            self.edit(old, new)
            self.assertIn(advice, c.ctl("schema", "apply", "--yes", check=False).stderr)
            self.edit(new, old)

    def test_stored_ones_can_be_changed_and_removed_but_do_not_come_back(self):
        c = self.cluster_of(PLAIN, rules=25).start()
        self.apply(PLAIN, with_models(*MODELS))
        c.events([{"ids": {"member": "ann"}, "traits": {"given_level": "gold"}},
                  {"ids": {"member": "bo"}, "counters": {"plus_card": 1}}])
        c.upgrade()
        for old, new in (("stock: 1", "stock: 5"), ("amount >= 9", "amount >= 20"), ("gold: 5000", "gold: 4000"),
                         ("traits:\n", "traits:\n  - {name: city, type: enum}\n")):
            self.apply(old, new)
        self.assertEqual([c.json("get", f"member:{m}")["level"] for m in ("ann", "bo")], ["gold", "plus"])
        pen = "name: pen, type: counter, min: 0"
        self.assert_edit_refused(pen, pen + ", coupon: {}", "trait pen: 'coupon'")
        self.assert_edit_refused("plus: plus_card", "plus: plus_card, max: max_card", "level max: 'paid'")

        for code, held_by in (("given_levels_closed", "exists(given_level)"), ("paid_level_closed", "plus_card > 0")):
            self.edit(MODELS[code][1], "")
            out = c.ctl("schema", "apply", "--yes", *PATIENT, check=False)
            self.assertEqual(out.returncode, 1)
            self.assertIn(held_by, out.stdout + out.stderr)
            self.edit(STEPS, STEPS + MODELS[code][1])
        self.assertEqual([c.json("get", f"member:{m}")["level"] for m in ("ann", "bo")], ["gold", "plus"])
        c.events([{"ids": {"member": "ann"}, "traits": {"given_level": None}},
                  {"ids": {"member": "bo"}, "counters": {"plus_card": -1}}])

        version = str(c.json("schema", "show")["version"])
        self.edit("amount >= 20", "amount >= 9")
        self.edit("stock: 5", "stock: 1")
        for _, model, why in MODELS.values():
            self.apply(model, "")
            self.assert_refused(why, "revert", version, "--yes")
        self.assertNotIn("refused", c.ctl("schema", "diff", str(int(version) + 4), version, check=False).stdout)


class FoundingTest(SchemaCase):
    def test_a_node_refuses_the_file_and_starts_with_a_corrected_one(self):
        c = self.cluster_of(PLAIN, rules=26)
        for place, model, why in MODELS.values():
            self.edit(place, place + model)
            c.start_node(1)
            self.assertEqual(c.processes.pop("node-1").wait(timeout=60), 1)
            self.assertRegex(c.log("node-1").splitlines()[-1], "start_failed.*the schema of a new cluster: .*" + why)
            self.edit(model, "")
        self.assertEqual(c.start().count("true"), 0)

    @optimised
    def test_up_refuses_the_file_only_for_a_new_cluster(self):
        c = self.cluster_of(with_models(*MODELS), nodes=3, replicas=3)
        self.addCleanup(c.ctl, "down", check=False)
        out = c.ctl("up", "--deadline", "60000", check=False)
        self.assertEqual(out.returncode, 1)
        self.assertRegex(out.stderr, MODELS["counter_coupon_closed"][2])
        self.edit(with_models(*MODELS), PLAIN)
        c.ctl("up")
        c.ctl("down")

        c = self.cluster_of(with_models(*MODELS)).start()
        c.events([{"ids": {"member": "ann"}, "traits": {"given_level": "gold"}}])
        c.terminate(*c.processes)
        self.addCleanup(c.ctl, "down", check=False)
        c.ctl("up")
        self.assertEqual(c.count("level = gold"), 1)


class PostTest(unittest.TestCase):
    KINDS = {"automation": {"when": "tag(a)", "from": "start"}, "campaign": {"audience": "tag(a)"}}

    def setUp(self):
        self.mock = ProviderMock()
        self.addCleanup(self.mock.close)
        self.cluster = MessagingCluster(self.mock, rules=25)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def define(self, kind, name, steps, *options, **more):
        text = json.dumps({**self.KINDS[kind], "steps": steps, **more})
        return self.cluster.ctl(kind, "define", name, "-", *options, *PATIENT, data=text, check=False)

    def assert_defined(self, *args, **more):
        out = self.define(*args, **more)
        self.assertEqual(out.returncode, 0, out.stderr)
        return out.stdout + out.stderr

    def assert_refused(self, kind, name, steps):
        for options, query in (((), ""), (("--dry-run",), "?dry_run=true")):
            out = self.define(kind, name, steps, *options)
            self.assertEqual(out.returncode, 1)
            self.assertRegex(out.stderr, NO_POST)
            answer = self.cluster.http("PUT", f"/v1/{kind}s/{name}{query}", {**self.KINDS[kind], "steps": steps})
            self.assertEqual(answer.status, 409)
            self.assertIn("provider_post_closed", answer.body.decode())

    def test_a_stored_step_runs_and_is_edited_but_none_is_added(self):
        c, stored = self.cluster, SEND | {"name": "stored", "params": {"p": "1"}}
        own = SEND | {"post": "own", "params": {"p": "1"}}
        for kind in self.KINDS:
            self.assert_defined(kind, f"old_{kind}", [stored])
        c.upgrade()
        for kind in self.KINDS:
            self.assert_refused(kind, "new", [SEND])
            self.assert_refused(kind, f"old_{kind}", [stored, SEND])
            self.assert_defined(kind, f"old_{kind}", [stored])
            self.assertIn("also text people at night: stored",
                          self.assert_defined(kind, f"old_{kind}", [stored | {"template": "SMS_2"}], "--dry-run"))
            self.assert_defined(kind, f"old_{kind}", [stored | {"template": "SMS_2"}, own])
            self.assert_refused(kind, f"old_{kind}", [stored, SEND])  # the own receiver's step has that name
            self.assert_defined(kind, f"own_{kind}", [own], "--dry-run")

        c.automation("pause", "old_automation")
        c.automation("resume", "old_automation")
        phones = c.join("a", 1, consent={"marketing.sms": True})
        self.assert_defined("campaign", "old_campaign", [stored], at="now")
        c.wait(lambda: len(self.mock.sent()) == 2, "both stored steps have sent")
        self.assertEqual(reached(self.mock.sent()), 2 * phones)
        self.assertCountEqual([r["template"] for r in self.mock.sent()], ["SMS_1", "SMS_2"])
        c.automation("drop", "old_automation")
        self.assert_refused("automation", "old_automation", [SEND])


class PagesTest(ConsoleTest):
    accounts = [("admin", "admin")]
    schema = with_models(*MODELS).replace("traits:", "  - {name: phone, limit: 1, normalize: phone}\ntraits:")
    schema += "consents: {marketing: [sms]}\n"
    options = {"shards": 1, "rules": 25, "schema": schema,
               "sections": "accounts: ./accounts.yml\nchannels: [{name: sms, provider: trial, ids: [phone]}]"}

    def test_the_forms_show_the_stored_models_and_keep_them(self):
        c, step = self.cluster, SEND | {"params": {"z": "points", "a": '"示例"'}}
        c.ctl("automation", "define", "old", "-", data=json.dumps({"when": "tag(a)", "steps": [step]}))
        c.upgrade()
        schema, definition = c.ctl("schema", "show").stdout, c.json("automation", "show", "old")["definition"]
        b = self.browser("admin")
        b.open("programme", "coupons")
        b.see("≥ 9 · Price in points 1 · Stock 1", "release 0.5")
        b.click("Levels")
        b.see("Keep a level until it is reviewed", "Levels can be imported or given", "Paid · Valid for 12 months")
        b.check_access()
        for _ in range(2):
            b.click("Keep a level for 12 months after each purchase that reaches it")
        b.fill("From", "4000", b.find("[role=group]", "gold"))
        b.click("Preview changes…")
        b.click("Save")
        b.wait(lambda: not b.peek("h2", "Preview"), "the programme is saved")
        self.assertEqual(c.ctl("schema", "show").stdout.splitlines()[1:],
                         schema.replace("5000", "4000").splitlines()[1:])

        b.open("automations", "saved", "old")
        b.click("Edit")
        b.fill("Control group, in percent", "10")
        b.click("send")
        b.see("Template ID\nSMS_1\nz\npoints")
        b.check_access()
        b.click("Check and save…")
        b.click("Save the changes")
        b.find("button", "Pause")
        saved = c.json("automation", "show", "old")["definition"]
        self.assertEqual((json.dumps(saved["steps"]), saved["control"]), (json.dumps(definition["steps"]), 10))
