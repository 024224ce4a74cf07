"""recommended(LIST, N) in sidebars and /v1/me, and recommended(LIST).COLUMN in messages."""
import json
import pathlib
import re
import sys
import time
import unittest

from automating import AutomatedCluster
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from provider_mock import SECRET, ProviderMock
from test_activity import zone_at_noon
from test_me import PUBLIC, give_secret, token

sys.path.append(str(pathlib.Path(__file__).parents[1] / "fuzz/live"))
import dealer  # noqa: E402

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone, country: CN}
traits:
  - {name: store, type: enum}
  - {name: recommended, type: enum}
consents: {profiling: [], marketing: [sms]}
events:
  order: {key: order_no, fields: {order_no: text}, lines: {sku: enum}, metrics: [count], keep_days: 400,
          history_days: 400}
tables:
  products: {for: [order.line.sku], columns: {price: number, hidden_cost: number, since: date, full_name: enum}}
  shops: {for: [store], columns: {city: enum}}
mapping: {identities: {userId: member}}
"""
SOURCES = {"all": (KEY, ALL_RIGHTS), "shop": ("shop", "read", None, "scope: 'store = s1'"),
           "no-orders": ("no-orders", "read", None, "fields: [store]"),
           "masked": ("masked", "read", None, "mask: ['table:products.hidden_cost']"),
           "mini": ("mini", "write", None, PUBLIC + "show: [store, 'recommended(new, 2)', 'recommended(new).price', "
                    "'recommended(hidden_list, 0)', 'recommended(gone)']"),
           "app": ("app", "write", None, PUBLIC + "show: ['recommended(shown, 1)']")}
SHOWN = {"of": "order.line.sku", "consent": "none", "lists": {"shown": {}, "unshown": {}}}
GOODS = "{of: order.line.sku, consent: profiling, lists: {for_you: {}, new: {only: new}}}"
BASKETS = {"P1": "AB", "P2": "ABC", "P3": "AC", "P4": "ABD", "P5": "ABCD"}  # P5 has bought all
PRODUCTS = [{"key": "A", "name": "奶粉", "price": 200}, {"key": "C", "name": "湿巾", "price": 9.9},
            {"key": "B", "name": "尿裤", "price": 80, "hidden_cost": 30, "since": "2020-01-31",
             "full_name": "裤" * 36}, {"key": "D", "price": 1}]
CAMPAIGN_DEFINE = 113


def phone(member):
    return f"+861390013600{member[1]}"


class RecommendingCluster(AutomatedCluster):
    def __init__(self, mock):
        self.receiver = mock
        channel = mock.webhook("aliyun_sms", name="sms", secret_file="provider", consent="marketing.sms")
        Cluster.__init__(self, nodes=1, shards=2, gateways=1, rules=25, schema=SCHEMA, timezone=zone_at_noon()[0],
                         sources=SOURCES, sections=f"channels: {json.dumps([channel], ensure_ascii=False)}")
        pathlib.Path(self.folder, "provider").write_text(SECRET)

    def wait_sent(self, name, **figures):
        self.wait(lambda: figures.items() <= self.automation("show", name)["steps"][-1].items(), f"{name}: {figures}")
        return self.automation("show", name)["steps"][-1]

    def define_unchecked(self, name, campaign):
        """Asks the router itself, as a client does whose list was deleted just after its check."""
        keys, options = pathlib.Path(self.folder, "keys"), {}
        if keys.exists():
            own = dict(re.findall(rb"(?m)^(public|secret)\s+(\S{40})", (keys / "admin.key").read_bytes()))
            options = {dealer.CURVE_PUBLICKEY: own[b"public"], dealer.CURVE_SECRETKEY: own[b"secret"],
                       dealer.CURVE_SERVERKEY: (keys / "router-1.pub").read_bytes()[:40]}
        with dealer.Dealer(self.router_ends[0], options, lambda: True) as d:
            return d.ask(dealer.request(type=CAMPAIGN_DEFINE, deadline_ms=60000, name=name.encode(),
                                        change=dealer.field(2, json.dumps(campaign).encode())))[0].code


class FieldsTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.mock = ProviderMock()
        c = cls.cluster = RecommendingCluster(cls.mock)
        cls.addClassCleanup(c.stop)
        give_secret(c)
        c.start()
        cls.api = Described(c.gateway_ports[0], KEY)
        c.events([{"ids": {"member": member, "phone": phone(member)}, "ts": int(time.time() - 86400) * 1000,
                   "traits": {"store": "s2" if member == "P4" else "s1", "recommended": "yes"}, "tags": [member],
                   "consent": {"profiling": True, "marketing.sms": True},
                   "event": {"name": "order", "order_no": member, "lines": [{"sku": sku} for sku in basket]}}
                  for member, basket in BASKETS.items()])
        cls.api.post("/v1/tables/products/rows", {"rows": PRODUCTS})
        c.ctl("recommend", "define", "goods", "-", *PATIENT, data=GOODS)
        c.ctl("recommend", "train", "goods", *PATIENT)
        c.ctl("recommend", "define", "app", "-", *PATIENT, data=json.dumps(SHOWN))

    def setUp(self):
        self.mock.reset()

    def read(self, member, fields, **options):
        return self.api.post("/v1/profiles", {"key": f"member:{member}", "fields": fields}, **options)

    def put(self, steps, query="", status=200):
        body = {"when": "tag(P3)", "from": "start", "steps": steps}
        return self.api.call("PUT", f"/v1/automations/tried{query}", body, status=status).body

    def test_a_sidebar_has_the_lists(self):
        fields = "recommended, recommended(for_you, 3), count(order, 30d), recommended(new, 1)"
        answer = self.read("P3", fields)
        self.assertEqual(answer["recommended"], {
            name: self.api.post("/v1/recommendations", {"list": name, "key": "member:P3", "limit": n})
            for name, n in (("for_you", 3), ("new", 1))})
        self.assertEqual([item["key"] for item in answer["recommended"]["for_you"]["items"]], list("ACB"))
        self.assertEqual((answer["traits"], answer["measures"]), ({"recommended": "yes"}, {"count(order, 30d)": 1}))
        self.assertEqual(self.cluster.json("get", "member:P3", "--fields", fields), answer)
        self.assertEqual(self.read("P3", "recommended(new, 1)").keys(), {"one_id", "recommended"})
        self.assertIn("尿裤", self.cluster.ctl("get", "member:P3", "--fields", "recommended(new, 1)").stdout)

    def test_a_list_that_fails_leaves_the_rest(self):
        for caller, name, reason in ((KEY, "gone", "no recommender has"), ("no-orders", "new", "event:order")):
            answer = self.read("P3", f"store, recommended({name}, 2)", key=caller)
            self.assertEqual((answer["traits"], answer["recommended"]), ({"store": "s1"}, {}))
            self.assertEqual([(f["field"], reason in f["reason"]) for f in answer["failed_fields"]],
                             [(f"recommended({name}, 2)", True)])
        refused = self.read("P3", "store, recommended(new, 0)", status=400)
        self.assertIn("field 2: expected", refused["error"]["message"])
        self.read("P3", ", ".join(f"recommended(l{n})" for n in range(5)), status=413)
        self.read("nobody", "recommended(new, 1)", status=404)
        self.read("P4", "recommended(new, 1)", key="shop", status=404)
        for key, name, reason in (("member:P3", "gone", "no recommender has"), ("-", "new", "with one key")):
            out = self.cluster.ctl("get", key, "--fields", f"recommended({name})", data="member:P3\n", check=False)
            self.assertEqual((out.returncode, reason in out.stderr), (1, True), out.stderr)

    def test_a_column_that_a_list_cannot_give_is_no_missing_value(self):
        for caller, column, reason in ((KEY, "city", "'city' is neither"), ("masked", "hidden_cost", "may not see")):
            answer = self.read("P3", f"recommended(new).{column}", key=caller)
            self.assertEqual([reason in f["reason"] for f in answer["failed_fields"]], [True])
        template = {"channel": "sms", "code": "T2", "text": "${v}", "values": {"v": {"of": "recommended(new).city"}}}
        refused = self.api.call("PUT", "/v1/templates/tried", template, status=400).body
        self.assertIn("'city' is neither", refused["error"]["message"])

    def test_a_member_sees_only_the_columns_of_show(self):
        answer = self.api.get("/v1/me", key="mini", headers=token("P3"))
        self.assertEqual(answer["recommended"], {"new": {"personal": True, "items": [
            {"key": "B", "name": "尿裤", "reason": "best_seller", "columns": {"price": 80}},
            {"key": "D", "reason": "best_seller", "columns": {"price": 1}}]}})
        self.assertEqual([f["field"] for f in answer["failed_fields"]],
                         ["recommended(hidden_list, 0)", "recommended(gone)"])
        self.api.get("/v1/me", key="mini", headers=token("nobody"), status=404)
        notes = self.cluster.ctl("check", "--quick", *PATIENT, check=False).stderr
        self.assertEqual(re.findall("members do not get '(.*?)'", notes),
                         ["recommended(hidden_list, 0)", "recommended(gone)"], notes)

    def test_a_list_that_a_source_shows_stays(self):
        c, url = self.cluster, "/v1/recommenders/app"
        reason = "the source 'app' shows the list 'shown' to members"
        without = {**SHOWN, "lists": {"unshown": {}}}
        for args in (["define", "app", "-"], ["delete", "app"]):
            out = c.ctl("recommend", *args, *PATIENT, data=json.dumps(without), check=False)
            self.assertEqual((out.returncode, reason in out.stderr), (1, True), out.stderr)
        for method, body in (("PUT", without), ("DELETE", None)):
            self.assertIn(reason, self.api.call(method, url, body, status=409).body["error"]["message"])
        self.api.call("PUT", url, {"lists": {}}, status=400)
        self.assertEqual(self.api.get(url)["definition"], SHOWN)
        self.api.call("PUT", url, {**SHOWN, "lists": {"shown": {}}})
        c.ctl("recommend", "define", "app", "-", *PATIENT, data=json.dumps(SHOWN))

    def test_params_name_the_first_product(self):
        c = self.cluster
        params = {"goods": "recommended(new).name", "shop": "store", "price": "recommended(new).price"}
        steps = [{"name": "tell", "post": "sms", "template": "T1", "params": params}]
        dry = self.put(steps, "?dry_run=true")
        self.assertEqual(sum("has a product for everybody" in note for note in dry["notes"]), 1)
        c.define("offer", "true", steps)
        # The first new product of P2 has no name, and P5 has no new product.
        self.assertEqual(c.wait_sent("offer", done=3, skipped=2)["reasons"], {"no_value": 2})
        self.assertEqual({r["to"][-1]: r["params"] for r in self.mock.sent()},
                         {"1": {"goods": "湿巾", "shop": "s1", "price": "9.90"},
                          "3": {"goods": "尿裤", "shop": "s1", "price": "80"},
                          "4": {"goods": "湿巾", "shop": "s2", "price": "9.90"}})
        self.assertEqual(c.automation("test", "offer", "tell", "member:P3"), {"outcome": "done", "reason": ""})
        self.assertEqual(self.mock.sent()[-1]["params"]["goods"], "尿裤")
        self.assertEqual(self.api.post("/v1/automations/offer/test", {"step": "tell", "key": "member:P5"}),
                         {"outcome": "skipped", "reason": "no_value"})

    def test_a_campaign_names_a_product_too(self):
        steps = [{"name": "tell", "post": "sms", "template": "T4", "params": {"goods": "recommended(new).name"}}]
        self.cluster.ctl("campaign", "define", "spring", "-", *PATIENT,
                         data=json.dumps({"audience": "tag(P3)", "at": "now", "steps": steps}))
        self.cluster.wait(self.mock.sent, "the campaign sends")
        self.assertEqual([r["params"] for r in self.mock.sent()], [{"goods": "尿裤"}])

    def test_a_campaign_needs_its_list(self):
        steps = [{"name": "tell", "post": "sms", "template": "T4", "params": {"goods": "recommended(gone).name"}}]
        reason = "step 'tell': no recommender has the list 'gone'; define it first"
        for when in ({"at": "now"}, {}):
            campaign = {"audience": "tag(P3)", **when, "steps": steps}
            for query, flags in (("", []), ("?dry_run=true", ["--dry-run"])):
                out = self.cluster.ctl("campaign", "define", "lost", "-", *flags, *PATIENT, data=json.dumps(campaign),
                                       check=False)
                self.assertEqual((out.returncode, reason in out.stderr), (1, True), out.stderr)
                refused = self.api.call("PUT", f"/v1/campaigns/lost{query}", campaign, status=400).body
                self.assertIn(reason, refused["error"]["message"])
        self.api.get("/v1/campaigns/lost", status=404)
        steps[0]["params"]["goods"] = "recommended(for_you).name"
        draft = self.api.call("PUT", "/v1/campaigns/found", {"audience": "tag(P3)", "steps": steps}).body
        self.assertEqual(draft["campaign"]["state"], "draft")

    def test_a_template_is_previewed_and_sent(self):
        c, url = self.cluster, "/v1/templates/goods"
        template = {"channel": "sms", "code": "T2", "text": "${goods}${key}于${day}上市", "values": {
            "goods": {"of": "recommended(new).name", "default": "新品"}, "key": {"of": "recommended(new).key"},
            "day": {"of": "recommended(new).since", "default": "近日"}}}
        c.ctl("template", "define", "goods", "-", data=json.dumps(template))
        for member, text, skipped in (("P3", "尿裤B于1月31日上市", None), ("P2", "新品D于近日上市", None),
                                      ("P5", "新品${key}于近日上市", "no_value")):
            preview = self.api.post(url + "/preview", {"key": f"member:{member}"})
            self.assertEqual((preview["text"].split("】")[-1], preview.get("skipped")), (text, skipped))
            self.assertEqual(c.json("template", "preview", "goods", f"member:{member}"), preview)
        steps = [{"name": "tell", "send": "goods"}]
        self.assertEqual(self.put(steps, "?dry_run=true")["messages"][0]["people"], 1)
        c.define("news", "tag(P3)", steps)
        c.wait_sent("news", done=1)
        self.assertEqual([r["params"] for r in self.mock.sent()], [{"goods": "尿裤", "key": "B", "day": "1月31日"}])

    def test_a_long_name_gives_way_to_the_default(self):
        name = {"of": "recommended(new).full_name"}
        self.cluster.ctl("template", "define", "long", "-", data=json.dumps({
            "channel": "sms", "code": "T5", "text": "${a},${b},${c}",
            "values": {"a": name, "b": {**name, "default": "新品"}, "c": {**name, "default": "新品", "max": 36}}}))
        text = self.api.post("/v1/templates/long/preview", {"key": "member:P3"})["text"]
        self.assertEqual(text.split("】")[-1].split(","), ["裤" * 35, "新品", "裤" * 36])

    def test_params_cut_a_product_to_the_providers_limit(self):
        steps = [{"name": "tell", "post": "sms", "template": "T6", "params": {"goods": "recommended(new).full_name"}}]
        self.cluster.define("long", "tag(P3)", steps)
        self.cluster.wait_sent("long", done=1)
        self.assertEqual([r["params"] for r in self.mock.sent()], [{"goods": "裤" * 35}])

    def test_a_mistake_in_a_value_is_refused_at_once(self):
        for value, reason in (("recommended(gone).name", "no recommender has"), ("recommended(new).nmae", "'nmae'"),
                              ("recommended(new, 3)", "one column"), ("recommended(new).price + 1", "one column")):
            steps = [{"name": "tell", "post": "sms", "template": "T1", "params": {"goods": value}}]
            template = {"channel": "sms", "code": "T2", "text": "${goods}", "values": {"goods": {"of": value}}}
            for answer in (self.put(steps, status=400), self.put(steps, "?dry_run=true", 400),
                           self.api.call("PUT", "/v1/templates/tried", template, status=400).body):
                self.assertIn(reason, answer["error"]["message"])
        self.api.get("/v1/automations/tried", status=404)

    def test_a_message_keeps_its_list_or_waits_for_it(self):
        c, definition = self.cluster, "{of: order.line.sku, consent: none, lists: {spare: {}}}"
        c.ctl("recommend", "define", "other", "-", *PATIENT, data=definition)
        steps = [{"name": "tell", "post": "sms", "template": "T3", "params": {"goods": "recommended(spare).name"}}]
        self.assertIn("until its recommender is trained", str(self.put(steps, "?dry_run=true")["notes"]))
        c.define("waits", "tag(late)", steps)
        self.assertIn("a message of the automation waits needs it",
                      c.ctl("recommend", "delete", "other", *PATIENT, check=False).stderr)
        c.automation("drop", "waits")
        c.ctl("recommend", "delete", "other", *PATIENT)
        c.wait(lambda: self.read("P1", "recommended(spare)").get("failed_fields"), "the gateway has lost the list")
        self.assertEqual(c.define_unchecked("late", {"audience": "tag(P1)", "at": "now", "steps": steps}), 0)
        self.addCleanup(c.ctl, "campaign", "end", "late", *PATIENT)
        c.wait(lambda: "no recommender has" in c.json("campaign", "show", "late", *PATIENT).get("reason", ""),
               "the campaign reports the stalled step")
        self.assertEqual(self.mock.sent(), [])
