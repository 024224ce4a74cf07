"""The routes of /v1/people/: search, changes with their tokens and audit lines, permissions, and masks."""
import hashlib
import json
import os
import unittest

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, SCHEMA, Cluster

TS = 1700000000123
PHONE = "phone:+8613900010001"
HASH = hashlib.sha256(b"+8613900010001").hexdigest()
MORE_IDS = """  - {name: email, limit: 3, normalize: email}
  - {name: mix, hash: {of: phone, recipe: "sha256(value)"}}
traits:
"""
SALE = "  sale: {key: no, fields: {no: text, amount: number}, metrics: [count], keep_days: 9, history_days: 9}\n"
OUR_SCHEMA = SCHEMA.replace("traits:\n", MORE_IDS, 1).replace("{name: points,", "{name: points, ledger: true,") \
    .replace("events:\n", "events:\n" + SALE)
AGENT = "read, statement, why, graph, preview, reveal, unlink, link, free"
SOURCES = {
    "desk": ("key-of-desk", ALL_RIGHTS),
    "agent": ("key-of-agent", AGENT, None, "mask: [birth, tags, channels, level, 'event:order']"),
    "blind": ("key-of-blind", ALL_RIGHTS, None, "mask: [openid]"),
    "misspelt": ("key-of-misspelt", AGENT, None, "mask: [brith]"),
    "reader": ("key-of-reader", "read"),
}
PEOPLE = [
    {"message_id": "join-13900010001", "ts": TS, "source": "tmall", "counters": {"points": 70, "growth": 6000},
     "ids": {"tmall": "anna", "phone": "13900010001", "email": "anna@example.com"}, "traits": {"city": "上海"}},
    {"message_id": "b1", "ts": TS + 1, "source": "till-7", "ids": {"tmall": "ben,2", "order": "o-1"}, "tags": ["vip"],
     "traits": {"birth": "1990-05-06"}, "counters": {"points": 5}, "event": {"name": "order", "amount": 99}},
    {"message_id": "b2", "ts": TS + 2, "source": "till-7", "ids": {"tmall": "ben,2", "phone": "13900010001"}},
    {"message_id": "c1", "ts": TS, "ids": {"member": "M9", "openid": "secret-openid", "device": "d1"}},
    {"message_id": "d1", "ts": TS, "ids": {"member": "13900010001", "douyin": "dora"}},
]
UNDO = {"key": "tmall:anna", "leaves": ["tmall:ben,2"]}


def without_refs(value):
    if isinstance(value, list):
        return [without_refs(v) for v in value]
    if not isinstance(value, dict):
        return value
    return {k: without_refs(v) for k, v in value.items() if not k.endswith(("ref", "refs"))}


class PeopleTest(unittest.TestCase):
    options = {}

    def setUp(self):
        self.cluster = Cluster(nodes=1, shards=2, gateways=2, schema=OUR_SCHEMA, sources=SOURCES, secure=True,
                               **self.options)
        self.addCleanup(self.cluster.stop)
        self.prepare()
        self.cluster.start()
        self.api, self.second = (Described(port, "key-of-desk") for port in self.cluster.gateway_ports)
        self.cluster.events(PEOPLE[:2])
        self.cluster.events(PEOPLE[2:])

    def prepare(self):
        pass

    def ask(self, route, body, **options):
        return self.api.post(f"/v1/people/{route}", body, **options)

    def refusal(self, route, body, status, **options):
        return self.ask(route, body, status=status, **options)["error"]["code"]

    def preview(self, action, body, **options):
        return self.ask("preview", {"action": action, **body}, **options)

    def agreed(self, action, body, **options):
        """The body of the change."""
        return {**body, "token": self.preview(action, body, **options)["token"], "reason": "other"}

    def person(self, key):
        return self.api.post("/v1/profiles", {"key": key})["one_id"]

    def audit(self, action):
        with open(os.path.join(self.cluster.folder, "data", "router-1.audit.jsonl"), encoding="utf-8") as f:
            text = f.read()
        self.assertNotIn("13900010001", text)
        return [line for line in map(json.loads, text.splitlines()) if line["action"] == action]


class RoutesTest(PeopleTest):
    def test_from_a_search_to_an_erase(self):
        for step in (self.search, self.explain, self.refuse_mistakes, self.unlink, self.link, self.free,
                     self.change_phone, self.erase):
            step()
        self.assertLessEqual(self.api.operations_of("people"), self.api.succeeded)

    def search(self):
        def found(text):
            return [(m["namespace"], m["one_id"]) for m in self.ask("search", {"text": text})["matches"]]

        anna, dora, carl = self.person(PHONE), self.person("douyin:dora"), self.person("member:M9")
        self.assertEqual(found("\u202d１３９００010001\u202c"), [("member", dora), ("phone", anna)])
        for text in ("+86 139-0001-0001", "PHONE：139 0001 0001\n"):
            self.assertEqual(found(text), [("phone", anna)])
        self.assertEqual(found("Anna@Example.COM"), [("email", anna)])
        self.assertEqual(found(HASH.upper()), [("mix", anna)])
        self.assertEqual(found("卡号：m 9"), [("member", carl)])
        self.assertEqual(found(f" {anna.upper()} "), [(None, anna)])
        self.assertEqual(self.ask("search", {"text": "tmall:nobody"}), {"matches": [], "tried": ["tmall"]})
        self.assertEqual(self.ask("search", {"text": "\u200b"}), {"matches": [], "tried": []})

    def explain(self):
        c, graph = self.cluster, self.ask("graph", {"key": PHONE})
        self.assertEqual(without_refs(graph), c.json("graph", PHONE))
        refs = {i["id"]: i["ref"] for i in graph["identities"]}
        why = self.ask("why", {"key": refs["tmall:anna"], "other": "order:o-1"})
        self.assertEqual(without_refs(why), c.json("why", "tmall:anna", "order:o-1"))
        self.assertEqual([e["to_ref"] for e in why["path"]], [refs[PHONE], refs["tmall:ben,2"], refs["order:o-1"]])
        self.assertEqual(self.ask("statement", {"key": graph["one_id"]}), c.json("points", PHONE))
        self.assertEqual(self.ask("reveal", {"ref": refs[PHONE]}), {"id": PHONE, "one_id": graph["one_id"]})
        self.assertEqual(self.refusal("graph", {"key": refs[PHONE]}, 400, key="key-of-agent"), "invalid")

    def refuse_mistakes(self):
        good = self.agreed("unlink", UNDO)
        for wrong in ({"reason": None}, {"reason": "her phone"}, {"ticket": "13900010001"}, {"token": None},
                      {"token": "tok_x"}, {"leaves": ["order:o-1"]}, {"leaves": []}, {"key": "anna"}, {"force": True}):
            self.assertEqual(self.refusal("unlink", {**good, **wrong}, 400), "invalid", wrong)
        for route, body in (("search", {}), ("search", {"text": "9" * 1025}), ("reveal", {"ref": PHONE}),
                            ("graph?key=tmall:anna", {}), ("preview", {"action": "merge", "key": PHONE}),
                            ("preview", {"action": "erase", "key": PHONE, "to": "member:M9"})):
            self.assertEqual(self.refusal(route, body, 400), "invalid", route)
        self.refusal("graph", {"key": "tmall:nobody"}, 404)
        self.refusal("preview", {"action": "unlink", "key": PHONE, "leaves": ["member:M9"]}, 409)
        for _, path in self.api.operations_of("people") - {("POST", "/v1/people/search")}:
            self.api.post(path, {}, status=403, key="key-of-reader")
        self.assertEqual(self.audit("unlink"), [])

    def unlink(self):
        shown = without_refs(self.preview("unlink", UNDO))
        stale = {**UNDO, "token": shown.pop("token"), "reason": "wrong_merge"}
        self.assertEqual(shown.pop("obstacles"), [])
        self.assertEqual(shown, self.cluster.json("unlink", "tmall:anna", "tmall:ben,2", "--preview"))
        self.cluster.events([{"message_id": "b3", "ids": {"tmall": "ben,2", "order": "o-2"}}])
        self.assertEqual(self.refusal("unlink", stale, 409), "changed")
        body = {**self.agreed("unlink", UNDO), "reason": "wrong_merge", "ticket": "CS-20417"}
        done = self.ask("unlink", body)
        self.assertEqual(self.second.post("/v1/people/unlink", body), done)
        self.assertEqual(done["one_id"], self.person("order:o-2"))
        self.assertNotEqual(done["one_id"], self.person(PHONE))
        self.assertEqual([(a["source"], a["reason"], a["ticket"], a["outcome"]) for a in self.audit("unlink")[2:4]],
                         [("desk", "wrong_merge", "CS-20417", outcome) for outcome in ("BEGUN", "OK")])

    def link(self):
        def obstacles(key, other):
            shown = self.preview("link", {"key": key, "other": other})
            return [(o["reason"], o.get("namespace")) for o in shown["obstacles"]]

        self.assertEqual(obstacles(PHONE, "device:d1"), [("bridges", "device")])
        self.assertEqual(obstacles(PHONE, "tmall:typo"), [("unknown", None)])
        self.assertEqual(obstacles("member:M9", "douyin:dora"), [("limit", "member")])
        for key, other in ((PHONE, "device:d1"), (PHONE, "tmall:typo"), ("member:M9", "douyin:dora")):
            self.assertEqual(self.refusal("link", self.agreed("link", {"key": key, "other": other}), 409), "conflict")
        pair = {"key": self.person(PHONE), "other": self.person("order:o-1")}
        shown = self.preview("link", pair)
        self.assertEqual([shown[side]["counters"]["points"] for side in ("first", "second")], [70, 5])
        self.assertEqual((shown["obstacles"], [s["operator"] for s in shown["lifts"]]), ([], ["desk"]))
        stale = self.agreed("link", pair)
        self.cluster.events([{"message_id": "b4", "ids": {"tmall": "ben,2", "order": "o-3"}}])
        self.assertEqual(self.refusal("link", stale, 409), "changed")
        body = self.agreed("link", pair)
        self.assertEqual([self.ask("link", body)["one_id"] for _ in range(2)], [self.person("order:o-1")] * 2)
        self.assertIn("desk", [e.get("operator") for e in self.ask("graph", {"key": PHONE})["edges"]])
        self.ask("link", {**self.agreed("link", {"key": "member:M9", "other": "douyin:dora"}), "force": True})
        self.assertEqual(self.person("member:M9"), self.person("douyin:dora"))

    def free(self):
        self.cluster.events([{"message_id": f"e{i}", "ids": {"tmall": "eve", "phone": f"1390002000{i}",
                                                             "email": f"eve{i}@example.com"}} for i in range(3)])
        self.assertEqual([self.preview("free", {"key": key, "to": "tmall:eve"})["obstacles"]
                          for key in (PHONE, "email:anna@example.com")],
                         [[], [{"reason": "limit", "namespace": "email", "limit": 3, "forceable": False}]])
        body = {**self.agreed("free", {"key": PHONE, "to": "member:M9"}), "reason": "number_changed_hands"}
        self.assertEqual([self.ask("free", body)["one_id"] for _ in range(2)], [self.person("member:M9")] * 2)
        self.assertEqual(self.person(PHONE), self.person("member:M9"))
        self.assertEqual(self.audit("link")[-1]["reason"], "number_changed_hands")
        back = self.preview("link", {"key": "tmall:anna", "other": PHONE})
        self.assertEqual([o["reason"] for o in back["obstacles"]], ["freed"])

    def change_phone(self):
        self.ask("current", self.agreed("current", {"key": "member:M9", "to": "phone:13900030003"}))
        self.assertEqual(self.cluster.json("get", "member:M9")["current"]["phone"], "+8613900030003")

    def erase(self):
        person = self.person("tmall:anna")
        body = {**self.agreed("erase", {"key": "tmall:anna"}), "forever": True}
        receipt = self.ask("erase", body)
        self.assertEqual((receipt["one_id"], receipt["operator"], receipt["forever"]), (person, "desk", True))
        self.assertEqual(self.ask("search", {"text": person})["matches"], [])
        self.assertEqual(self.ask("erase", body), receipt)
        self.assertEqual([n["node"] for n in self.ask("receipt", {"key": person})["nodes"]], [1])


class PermissionsTest(PeopleTest):
    def test_hidden_data_stays_hidden_and_hidden_identities_stay_put(self):
        agent, blind = {"key": "key-of-agent"}, {"key": "key-of-blind"}
        self.cluster.ctl("segment", "define", "vips", "tag(vip)")
        self.cluster.ctl("segment", "define", "rich", "points > 50")
        shown = self.preview("unlink", UNDO, **agent)
        seen = json.dumps([shown, self.ask("graph", {"key": PHONE}, **agent),
                           self.ask("statement", {"key": PHONE}, **agent),
                           self.preview("link", {"key": "member:M9", "other": PHONE}, **agent)])
        for hidden in ("1990-05-06", '"vip', "till-7", "gold", '"b2"', '"sums"'):
            self.assertIn(hidden, json.dumps(self.preview("unlink", UNDO)))
            self.assertNotIn(hidden, seen)
        self.assertEqual(shown["leaves"]["segments"], {"rich": "leaves"})
        body = self.agreed("unlink", UNDO, **agent)
        for _ in range(2):
            self.assertEqual(self.ask("unlink", body, **agent)["one_id"], self.person("order:o-1"))
        self.refusal("preview", {"action": "link", "key": PHONE, "other": "0" * 16}, 400, **agent)
        forced = {**self.agreed("link", {"key": "member:M9", "other": "douyin:dora"}, **agent), "force": True}
        self.refusal("link", forced, 403, **agent)

        graph = self.ask("graph", {"key": "member:M9"}, **blind)
        self.assertEqual(sorted(i["id"] for i in graph["identities"]), ["", "device:d1", "member:M9"])
        self.refusal("reveal", {"ref": next(i["ref"] for i in graph["identities"] if i.get("hidden"))}, 400, **blind)
        self.assertEqual(self.ask("search", {"text": "secret-openid"}, **blind)["matches"],
                         [{"one_id": graph["one_id"], "namespace": "openid"}])
        for action, keys in (("unlink", {"key": "device:d1", "leaves": ["member:M9"]}), ("erase", {"key": "member:M9"}),
                             ("free", {"key": "openid:secret-openid"}),
                             ("link", {"key": PHONE, "other": "openid:secret-openid"})):
            shown = self.preview(action, keys, **blind)
            self.assertEqual(shown["obstacles"], [{"reason": "not_permitted", "forceable": False}], action)
            self.assertNotIn("secret-openid", json.dumps(shown))
            self.refusal(action, {**keys, "token": shown["token"], "reason": "other"}, 403, **blind)
        self.assertEqual(self.ask("graph", {"key": "member:M9"}, **blind), graph)
        self.refusal("graph", {"key": PHONE}, 403, key="key-of-misspelt")

        body = self.agreed("erase", {"key": "douyin:dora"}, **blind)
        self.cluster.set_sources({**SOURCES, "blind": ("key-of-blind", ALL_RIGHTS, None, "mask: [douyin]")})

        def is_reloaded():
            try:
                return self.ask("graph", {"key": "member:M9"}, **blind) != graph
            except ConnectionError:  # the reload cuts the key's open reads
                return False

        self.cluster.wait(is_reloaded, "the reload")
        self.refusal("erase", body, 403, **blind)


class AccountTest(PeopleTest):
    options = {"gateway_options": "console: true", "sections": "accounts: ./accounts.yml"}

    def prepare(self):
        add_account(self.cluster, "li.na", "admin")

    def test_phones_are_masked_until_revealed(self):
        me = {"key": "", "headers": session_headers(self.cluster, "li.na")}
        person, masked = self.person(PHONE), "phone:+86139****0001"
        self.cluster.ctl("segment", "define", "all", "has(phone)")
        sale = {"name": "sale", "no": "A1", "amount": 5}
        self.cluster.events([
            {"ids": {"tmall": "anna"}, "event": sale},
            {"message_id": "back-13900010001", "ids": {"tmall": "anna"}, "event": {**sale, "refund": True}},
            {"message_id": "typo-13900010001", "ids": {"tmall": "anna", "phone": "13900010001/13900010002"}}])
        graph = self.ask("graph", {"key": person}, **me)
        refs = {i["id"]: i["ref"] for i in graph["identities"] if i.get("masked")}
        self.assertEqual(set(refs), {masked, "email:a****@example.com", "mix:****"})
        with self.api.open("GET", "/v1/segments/all/watch?from=start&ids=phone,mix,email", **me) as stream:
            enter = next(line for line in stream if b'"ids"' in line).decode()
        answers = [
            graph, enter,
            self.api.post("/v1/profiles", {"key": person}, **me),
            self.api.post("/v1/profiles", {"key": person, "fields": ["identities", "statement"]}, **me),
            self.api.get(f"/v1/spaces/s/collections/users/profiles/one_id:{person}/external_ids", **me),
            self.api.post("/v1/profiles", {"key": person, "fields": ["history(sale)"]}, **me),
            self.api.get(f"/v1/profiles/{person}/history", **me),
            self.api.get("/v1/refused", **me),
            self.ask("search", {"text": "13900010001"}, **me),
            self.ask("why", {"key": "tmall:anna", "other": "order:o-1"}, **me),
            self.ask("statement", {"key": refs[masked]}, **me),
            self.preview("unlink", UNDO, **me),
            self.preview("link", {"key": person, "other": "douyin:dora"}, **me),
            self.preview("free", {"key": refs[masked], "to": "douyin:dora"}, **me),
            self.preview("erase", {"key": person}, **me),
        ]
        for text in map(json.dumps, answers):
            self.assertIn("139****0001", text)
            for whole in ("13900010001", HASH[:8], "anna@"):
                self.assertNotIn(whole, text)
        self.assertNotIn("13900010001", json.dumps(self.api.get("/v1/refused/keys", **me)))

        self.assertEqual(self.second.post("/v1/people/reveal", {"ref": refs[masked]}, **me)["id"], PHONE)
        [line] = self.audit("reveal")
        self.assertEqual((line["source"], line["namespace"], line["result"]), ("account:li.na", "phone", person))
        log = os.path.join(self.cluster.folder, "data", "router-1.audit.jsonl")
        os.rename(log, log + ".1")
        os.mkdir(log)
        self.assertIn("audit log", self.ask("reveal", {"ref": refs[masked]}, status=500, **me)["error"]["message"])
        os.rmdir(log)

        self.ask("free", self.agreed("free", {"key": refs[masked]}, **me), **me)
        graph = self.ask("graph", {"key": person}, **me)
        self.assertEqual({(s["operator"], s["stayed"]) for s in graph["apart"]}, {("account:li.na", "former:****")})
        self.refusal("reveal", {"ref": refs[masked]}, 404, **me)

        self.api.get("/v1/refused", **me)
        self.cluster.terminate("router-1")
        self.assertEqual({line.get("source") for line in self.audit("reads") if "refused" in line["requests"]},
                         {"account:li.na"})


if __name__ == "__main__":
    unittest.main()
