"""Public sources and their tokens, and the permissions of other sources."""
import base64
import contextlib
import hashlib
import hmac
import http.client
import itertools
import json
import os
import re
import subprocess
import time
import unittest

from harness import KEY, PATIENT, WAIT_S, Cluster, source_line
from test_sdks import MODULES, ROOT, form, small_schema

WEB, SECRET = "key-in-every-page", "the-secret-of-the-brands-own-server"
PUBLIC = "public: true, write: [view, order, city, points, interests, 'tag:seen'], token_secret_file: web.secret"
SOURCES = {"crm": (KEY, "write, read, export, watch"), "web": (WEB, "write", None, PUBLIC)}
PHONE, STRANGER = "13900010001", "13900010002"
NUMBERS = itertools.count()


def sign(claims, secret=SECRET, header=None, digest=hashlib.sha256):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=").decode()

    claims = {k: v for k, v in {"exp": int(time.time()) + 3600, **claims}.items() if v is not None}
    text = ".".join(encode(json.dumps(part).encode()) for part in (header or {"alg": "HS256"}, claims))
    return f"{text}.{encode(hmac.digest(secret.encode(), text.encode(), digest))}"


class SourceTest(unittest.TestCase):
    sources = SOURCES
    options = {}

    def setUp(self):
        self.cluster = Cluster(nodes=1, shards=2, schema=small_schema(), gateways=1, sources=self.sources,
                               secure=True, **self.options)
        self.addCleanup(self.cluster.stop)
        self.set_secrets(SECRET)
        self.cluster.start()

    def set_secrets(self, *secrets, mode=0o600):
        path = os.path.join(self.cluster.folder, "web.secret")
        with open(path + ".new", "w", encoding="ascii") as f:
            f.write("".join(s + "\r\n" for s in secrets))
        os.chmod(path + ".new", mode)
        os.replace(path + ".new", path)

    def reload(self, change, event="reloaded"):
        before = self.cluster.log("gateway-1").count(event)
        change()
        self.cluster.wait(lambda: self.cluster.log("gateway-1").count(event) > before, event)

    def send(self, *events, key=WEB, path="/v1/events", headers=None):
        lines = [json.dumps({"message_id": f"m{next(NUMBERS)}", **e}) for e in events]
        answer = self.cluster.http("POST", path, "\n".join(lines), key=key, headers=headers)
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json

    def read(self, path, key=KEY):
        return self.cluster.http("GET", path, key=key)

    def get(self, key):
        answer = self.read(f"/v1/profiles/{key}")
        return answer.json if answer.status == 200 else None

    def expect_listed(self, *parts):
        def lacks():
            rows = self.cluster.json("ignored", *PATIENT)["ignored"]
            return [p for p in parts if not any(p in r["what"] and r["source"] == "web" for r in rows)]

        self.cluster.wait(lambda: not lacks(), f"the list has {parts}")

    def make_anna(self):
        """She has no login id, so no limit keeps her apart from one."""
        self.send({"ids": {"member": "M1", "phone": PHONE, "anon": "annas-browser"}, "traits": {"city": "上海"},
                   "counters": {"points": 500}, "event": {"name": "order", "order_no": "A1", "amount": 500}},
                  {"ids": {"user": "10002", "anon": "10002"}, "counters": {"points": 70}}, key=KEY)

    def state(self, key):
        return self.get(key), self.read(f"/v1/profiles/{key}/history").json


class PublicTest(SourceTest):
    options = {"sections": "mapping: {identities: {properties.card: member, previousId: phone}}"}

    def try_everything(self, token, phone=PHONE):
        """Returns all answers."""
        signed = {"oneid_token": token} if token else {}
        own = {"user": "mallory"} if token else {"anon": "mallory"}
        order = {"name": "order", "order_no": "A1"}
        changes = [{"counters": {"points": 900}}, {"spend": {"points": 500}}, {"counters": {"points": -500}},
                   {"traits": {"points": 0, "name": "x"}}, {"tags": ["vip"]}, {"current": {"phone": None}},
                   {"event": {**order, "amount": 1}}, {"event": {**order, "void": True}},
                   {"event": {**order, "refund": True}}, {"event": {**order, "order_no": "A2", "amount": 9}},
                   {"source": "crm", "traits": {"birth": "1990-01-01"}}]
        names = [{"member": "M1"}, {"phone": phone}, {"phone": phone, **own}, {"anon": "10002"},
                 {"anon": "10002", **own}, {"anon": ["mallory", "annas-browser"]}, {"user": "10002", **own}]
        answers = [self.send(*({"ids": ids, **change, **signed} for ids in names for change in changes))]
        answers.append(self.send(*({"ids": ids, "event": "view", "traits": {"city": "x"}, **signed} for ids in names)))

        who = {"userId": "10002", "anonymousId": "mallory", "context": {
            **signed, "traits": {"phone": phone}, "externalIds": [{"type": "member", "id": "M1"}]}}
        calls = [{"type": "identify", "traits": {"phone": phone, "city": "x"}}, {"type": "alias", "previousId": phone},
                 *({"type": "track", "event": f"Order {what}",
                    "properties": {"order_id": "A1", "total": 1, "card": "M1"}}
                   for what in ("Completed", "Updated", "Cancelled", "Refunded"))]
        body = {"batch": [{**who, **call, "messageId": f"m{next(NUMBERS)}"} for call in calls]}
        answers.append(self.cluster.http("POST", "/v1/batch", body, key=WEB, headers={"X-Strict-Mode": "1"})[::2])

        ids = {"$identity_mobile": phone, "$identity_login_id": "10002", "$identity_cookie_id": "mallory"}
        records = [{"type": "profile_increment", "identities": ids, "properties": {"points": 9}},
                   {"type": "profile_increment", "distinct_id": "10002", "properties": {"points": -70}},
                   {"type": "track_signup", "distinct_id": "10002", "original_id": "mallory", "properties": {}},
                   {"type": "track", "event": "CancelOrder", "identities": ids, "properties": {"order_id": "A1"}}]
        records = [{**r, "_track_id": next(NUMBERS), "properties": {**r["properties"], **signed}} for r in records]
        answers.append(self.cluster.http("POST", f"/sa?project={WEB}", form(records), key=None)[::2])
        return answers

    def test_a_public_key_changes_no_known_person_and_learns_nothing(self):
        self.make_anna()
        before = self.state("member:M1"), self.state("user:10002")
        for token in None, sign({"sub": "mallory"}), sign({"sub": "10002", "ids": {"phone": PHONE}}, "x" * 32):
            self.assertEqual(self.try_everything(token), self.try_everything(token, STRANGER))
            self.assertEqual((self.state("member:M1"), self.state("user:10002")), before)
        self.send({"ids": {"user": "mallory", "anon": "annas-browser"}, "oneid_token": sign({"sub": "mallory"})})
        self.assertEqual(self.state("member:M1"), before[0])
        self.assertIsNone(self.get(f"phone:{STRANGER}"))
        self.assertEqual(self.cluster.count("points > 0 or count(order, 30d) > 0"), 2)
        for path in f"/v1/profiles/phone:{PHONE}", "/v1/segments", "/v1/export?expr=true", "/v1/segments/a/watch":
            self.assertEqual(self.read(path, WEB).status, 403)

        # With the anonymous id of her browser, views count for her, and nothing else does.
        self.send({"ids": {"member": "M3", "anon": "erased"}}, key=KEY)
        self.cluster.ctl("erase", "member:M3", "--yes", "--forever", *PATIENT)
        call = {"message_id": "twice", "event": "view", "traits": {"city": "x", "interests": {"set": []}},
                "tags": ["seen"], "spend": {"points": 1}}
        void = {"event": {"name": "order", "order_no": "A1", "void": True}}
        answers = [self.send(*({**c, "ids": {"anon": anon}} for c in (call, call, void)))
                   for anon in ("annas-browser", "10002", "erased", "nobody-yet")]
        self.assertEqual(answers, 4 * [{"accepted": 3, "duplicates": 0, "refused": 0, "ignored": 3, "refusals": []}])
        anna, history = self.state("member:M1")
        self.assertEqual(anna["metrics"].pop("view")["count"], 1)
        self.assertEqual(({**anna, "channels": 0}, history), ({**before[0][0], "channels": 0}, before[0][1]))
        self.assertEqual(self.state("user:10002"), before[1])

        self.send({"message_id": "twice", "ids": {"member": "M1"}, "counters": {"points": 1}}, key=KEY)
        self.assertEqual(self.get("member:M1")["counters"]["points"], 501)
        self.expect_listed("'phone' is left out: the call has no oneid_token", "never adds or spends",
                           "'order' is a record", "another person's", "known person's own id", "so they need a token",
                           "'tag:vip' is not in", "'name' is not in", "its own name")

    def test_anonymous_calls_and_logins(self):
        now = int(time.time() * 1000)
        visit = {"ids": {"anon": "a"}, "event": "view", "tags": ["seen"]}
        self.send({**visit, "traits": {"city": "武汉"}, "ts": now + 3600000, "source": "crm"})
        answer = self.send({**visit, "ts": "2020-01-01T00:00:00Z"}, {**visit, "ids": {"user": "u"}})
        self.assertEqual(answer["refused"], 2)
        visitor = self.get("anon:a")
        self.assertEqual((visitor["traits"], visitor["tags"], list(visitor["channels"])),
                         ({"city": "武汉"}, ["seen"], ["web"]))

        token = sign({"sub": 7, "ids": {"phone": ["+86 139 0001 0001"]}, "aud": ["app", "web"]})
        login = {"ids": {"user": "7", "phone": PHONE, "email": "a@b.cn", "anon": "a"}, "event": "view"}
        self.send({**login, "traits": {"oneid_token": token}})
        self.send(login, headers={"Oneid-Token": token})
        self.send(login, path=f"/v1/events?oneid_token={token}")
        call = {"type": "track", "event": "view", "userId": "7"}
        self.cluster.http("POST", "/v1/batch", {"batch": [call], "context": {"oneid_token": token}}, key=WEB)
        self.send({"ids": {"user": "7"}, "traits": {"city": "北京"}}, key=KEY)
        late = sign({"sub": "7", "exp": now // 1000 - 120})
        self.send({**login, "traits": {"city": "x"}, "oneid_token": late})
        user = self.get("user:7")
        self.assertEqual((user["identities"], user["traits"], user["metrics"]["view"]["count"]),
                         ({"user": ["7"], "phone": ["+86" + PHONE], "anon": ["a"]}, {"city": "北京"}, 6))
        self.expect_listed("'email' is left out: the token does not name it", "the token has expired")

        # A guest's phone takes no shared browser, and an unproven one leaves the call anonymous.
        guest = {"type": "identify", "anonymousId": "tablet", "traits": {"phone": STRANGER, "city": "大理"}}
        for context in {}, {"oneid_token": sign({"ids": {"phone": STRANGER}})}:
            self.cluster.http("POST", "/v1/identify", {**guest, "context": context}, key=WEB)
        for key in "anon:tablet", f"phone:{STRANGER}":
            self.assertEqual((len(self.get(key)["identities"]), self.get(key)["traits"]), (1, {"city": "大理"}))
        seen = self.cluster.log("gateway-1") + self.cluster.log("router-1") + self.cluster.ctl("ignored").stdout
        self.assertNotIn(token.split(".")[2][:20], seen)
        self.assertNotIn("'oneid_token'", seen)

    def test_later_calls_of_a_batch_see_its_login(self):
        def login(name, namespace="user"):
            return {"ids": {namespace: name, "anon": "tablet"}, "traits": {"city": name},
                    "oneid_token": sign({"ids": {namespace: name}})}

        answer = self.send(login("wechat", "openid"), login("first"), {"ids": {"anon": "other"}}, login("second"),
                           {"ids": {"anon": "tablet"}, "traits": {"city": "guest"}})
        self.assertEqual(answer["accepted"], 5)
        people = map(self.get, ("openid:wechat", "user:first", "user:second"))
        self.assertEqual([(p["identities"], p["traits"]) for p in people],
                         [({"openid": ["wechat"]}, {"city": "wechat"}),
                          ({"user": ["first"], "anon": ["tablet"]}, {"city": "first"}),
                          ({"user": ["second"]}, {"city": "second"})])

    def test_tokens_and_their_secrets(self):
        def is_taken(token):
            return self.send({"ids": {"user": "u"}, "oneid_token": token})["accepted"] == 1

        now, user = int(time.time()), {"sub": "u"}
        good, other = sign(user), sign({"sub": "v"})
        self.assertTrue(is_taken(good) and is_taken(sign({**user, "exp": now - 5, "nbf": now + 5})))
        for i, bad in enumerate([
                other, other.rsplit(".", 1)[0] + "." + good.rsplit(".", 1)[1], good[:-1], good + ".x", good + "A",
                "", ".", "..", "a.b.c", 5, user, sign(user, SECRET + "x"), sign(user, header={"alg": "none"}),
                sign(user, header={"alg": "none"}).rsplit(".", 1)[0] + ".", sign(user, header={"alg": "RS256"}),
                sign(user, header={"alg": "HS512"}, digest=hashlib.sha512), sign({}), sign({"sub": {"a": 1}}),
                sign(user, header={"alg": "HS256", "crit": ["b64"]}), sign({"ids": {"member": "u", "shoe": "u"}}),
                *(sign({**user, **claims}) for claims in [
                    {"exp": None}, {"exp": now - 61}, {"exp": now * 1000}, {"exp": str(now + 99)}, {"nbf": now + 600},
                    {"aud": "app"}, {"aud": []}, {"pad": "x" * 4096}, {"ids": {"openid": list(range(64))}}])]):
            self.assertFalse(is_taken(bad), i)

        new = "a-new-secret-" * 3
        self.reload(lambda: self.set_secrets(new, SECRET))
        self.assertTrue(is_taken(good) and is_taken(sign(user, new)))
        self.reload(lambda: self.set_secrets("short"), "reload_failed")
        self.reload(lambda: self.set_secrets(new, mode=0o644), "reload_failed")
        self.assertTrue(is_taken(good))
        self.reload(lambda: self.set_secrets(new))
        self.assertEqual((is_taken(good), is_taken(sign(user, new))), (False, True))

    @unittest.skipUnless(os.path.isdir(MODULES), "the SDKs are not installed: tools/packages test")
    def test_the_real_sdks_carry_tokens(self):
        env = {**os.environ, "NODE_PATH": MODULES, "no_proxy": "127.0.0.1"}

        def seen(user):
            profile = self.cluster.http("POST", "/v1/profiles", {"key": f"user:{user}"}).json
            return profile.get("traits"), {k: m["count"] for k, m in profile.get("metrics", {}).items()}

        for package in ("@segment/analytics-node", "@segment/analytics-next", "@rudderstack/rudder-sdk-node",
                        "sa-sdk-node", "sa-sdk-miniprogram", "old-sa-miniprogram"):
            subprocess.run(["node", os.path.join(ROOT, "tests/sdks/signed.js"), package, self.cluster.url(), WEB,
                            SECRET, package], env=env, check=True, timeout=WAIT_S)
            self.assertEqual(seen(package), ({"city": "Wuhan"}, {"view": 2}), package)

        view = ["track", "Product Viewed"]
        calls = [view, ["identify", "page", {"city": "Wuhan", "oneid_token": sign({"sub": "page"})}], view,
                 ["identify", "page", {"city": "Dali"}]]
        with subprocess.Popen(["node", os.path.join(ROOT, "tests/sdks/page.js"), self.cluster.url(), WEB], env=env,
                              stdin=subprocess.PIPE, text=True) as page:
            print(*map(json.dumps, calls), sep="\n", file=page.stdin, flush=True)
            self.cluster.wait(lambda: seen("page") == ({"city": "Dali"}, {"view": 2}), "RudderStack's page")
        self.expect_listed("'order' is a record")
        self.assertNotIn("'oneid_token'", self.cluster.ctl("ignored").stdout)


class FailureTest(SourceTest):
    def test_a_call_waits_for_its_look_up(self):
        c = self.cluster
        visits = [{"message_id": f"v{i}", "ids": {"anon": f"a{i // 2}"}, "event": "view"} for i in range(600)]
        self.assertEqual(self.send(*visits)["accepted"], 600)
        self.assertEqual(c.count("count(view, 2d) = 2"), 300)
        c.terminate("node-1")
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", c.gateway_ports[0], timeout=WAIT_S)) as page:
            page.request("POST", "/v1/events", json.dumps({**visits[0], "message_id": "late"}),
                         {"Authorization": f"Bearer {WEB}"})
            c.start_node(1)
            status = page.getresponse().status
        self.assertIn(status, (200, 503))
        c.wait_serving()
        self.send({**visits[0], "message_id": "late"})
        self.assertEqual(self.get("anon:a0")["metrics"]["view"]["count"], 3)

    def test_a_key_that_hides_identities_serves_no_public_source(self):
        c = self.cluster
        path = os.path.join(c.folder, "keys/allowed")
        with open(path, encoding="utf-8") as f:
            allowed = f.read()

        def expect(text, status):
            with open(path + ".new", "w", encoding="utf-8") as f:
                f.write(text)
            os.chmod(path + ".new", os.stat(path).st_mode)
            os.replace(path + ".new", path)
            call = {"message_id": "m", "ids": {"anon": "a"}}
            c.wait(lambda: c.http("POST", "/v1/events", call, key=WEB).status == status, f"the status {status}")

        self.send({"ids": {"anon": "a"}})
        expect(allowed.replace(" gateway-1", " gateway-1 mask=member,phone"), 503)
        expect(allowed, 200)


class ConfigurationTest(SourceTest):
    options = {"sections": "mapping: {identities: {anonymousId: phone}}"}

    def test_check_warns_until_the_source_is_public(self):
        c = self.cluster

        def warnings():
            return [w for w in c.json("check", "--quick")["warnings"] if w["warning"] == "source_not_public"]

        self.make_anna()
        for key in WEB, KEY:
            self.send({"ids": {"anon": "a"}}, key=key, headers={"Origin": "https://shop.example"})
        c.wait(warnings, "a warning")
        self.assertRegex(c.ctl("check", "--quick").stdout, r"warning: source_not_public: .*: crm\n")

        key, _, line = c.ctl("source-key", "crm", "public", "--write", "view, city,tag:it's 大促", "--rate", "50"
                             ).stdout.splitlines()
        self.assertIn("public: true, write: ['view', 'city', 'tag:it''s 大促'], rate: 50}", line)
        self.assertEqual(c.ctl("source-key", "crm", "public", check=False).returncode, 2)

        def write(text):
            with open(c.sources_file, "w", encoding="utf-8") as f:
                f.write(text)

        self.reload(lambda: write(line))
        c.wait(lambda: not warnings(), "no warning")
        key = key.split()[1]
        self.assertEqual(self.send({"ids": {"anon": "a"}, "tags": ["it's 大促"]}, key=key)["ignored"], 0)
        c.http("POST", "/v1/identify", {"anonymousId": PHONE, "traits": {"city": "x"}}, key=key)
        self.assertEqual(c.json("get", "member:M1", *PATIENT)["traits"], {"city": "上海"})

        for may, more, expected in [("write, read", "public: true, write: []", "expected may: \\[write"),
                                    ("write", "public: true", "needs the events"),
                                    ("write", "token_secret_file: web.secret", "expected public: true"),
                                    ("read", "mask: ['tag:vip']", "source web: expected mask=tags")]:
            self.reload(lambda: write(source_line("web", WEB, may, None, more)), "reload_failed")  # noqa: B023
            self.assertTrue(re.search(expected, c.log("gateway-1")), expected)


class PermissionTest(SourceTest):
    sources = {"crm": SOURCES["crm"],
               "tablet": ("tablet", "read, export, watch", None,
                          "fields: [city, member, phone], mask: [phone], watch: [all]"),
               "till": ("till", "write", None, "write: [member, growth, 'event:order']"),
               "typo": ("typo", "write, read", None, "mask: [fone]")}

    def test_each_source_has_its_own_fields_and_lines_in_the_audit_log(self):
        c = self.cluster
        self.make_anna()
        for name in "all", "other":
            c.ctl("segment", "define", name, 'city = "上海"', *PATIENT)
        seen = self.read("/v1/profiles/member:M1", "tablet").json
        self.assertEqual((seen["identities"], seen["traits"], seen["counters"]),
                         ({"member": ["M1"]}, {"city": "上海"}, {}))
        self.assertEqual(self.get("member:M1")["counters"], {"points": 500})
        self.assertEqual(self.read("/v1/profiles/member:M1/history", "tablet").json["items"], [])
        self.assertEqual(c.http("POST", "/v1/segments/count", {"expr": "points > 0"}, key="tablet").status, 403)
        self.assertEqual(self.read("/v1/segments/other/watch", "tablet").status, 403)
        self.assertEqual(self.read("/v1/profiles/member:M1", "typo").status, 403)
        event = {"message_id": "a", "ids": {"member": "M1"}}
        self.assertEqual(c.http("POST", "/v1/events", event, key="typo").status, 503)
        export = self.read("/v1/export?expr=has(member)&fields=city&ids=member,phone", "tablet").body.decode()
        self.assertTrue("M1" in export and PHONE not in export, export)

        stream = http.client.HTTPConnection("127.0.0.1", c.gateway_ports[0], timeout=WAIT_S)
        self.addCleanup(stream.close)
        stream.request("GET", "/v1/segments/all/watch?from=start&ids=member,phone&key=tablet")
        events = stream.getresponse()
        self.assertNotIn(PHONE.encode(), next(line for line in events if b"M1" in line))
        c.set_sources({**self.sources, "tablet": ("tablet", "read, watch", None, "watch: [all], mask: [member]")})
        self.assertRaises((http.client.HTTPException, OSError), events.read)

        c.terminate("gateway-1", "router-1")
        with open(os.path.join(c.folder, "data/router-1.audit.jsonl"), encoding="utf-8") as f:
            lines = {(x["name"], x.get("source"), x["action"]): x for x in map(json.loads, f)}
        self.assertEqual(lines["gateway-1", "tablet", "export"]["fields"], ["city"])
        reads = lines["gateway-1", "tablet", "reads"]
        self.assertEqual((reads["fields"], reads["denied"]), (["id:member", "trait:city"], 2))
        self.assertIn("id:phone", lines["gateway-1", "crm", "reads"]["fields"])

    def test_a_device_that_an_sdk_adds_costs_no_event(self):
        context = {"externalIds": [{"type": "member", "id": "M1"}], "device": {"id": "d"}}
        call = {"type": "track", "event": "order", "context": context, "properties": {"order_id": "B1", "total": 9}}
        self.assertEqual(self.cluster.http("POST", "/v1/track", call, key="till").status, 200)
        buyer = self.get("member:M1")
        self.assertEqual((buyer["identities"], buyer["metrics"]["order"]["count"]), ({"member": ["M1"]}, 1))
        self.assertIn("till  ids: 'device' is not in the source's write", self.cluster.ctl("ignored").stdout)

    def test_a_writer_cannot_take_back_counters_that_it_may_not_write(self):
        self.make_anna()
        before = self.state("member:M1")
        anna, order = {"ids": {"member": "M1"}}, {"name": "order", "order_no": "A1"}
        answer = self.send(*({**anna, "event": {**order, **change}} for change in [
            {"void": True}, {"refund": "R1"}, {"amount": 1}]), {**anna, "counters": {"points": 1}}, key="till")
        self.assertEqual([r["code"] for r in answer["refusals"]], 4 * ["invalid"])
        self.assertEqual(self.state("member:M1"), before)

        own = {"name": "order", "order_no": "B1"}
        self.send({**anna, "counters": {"growth": 9}, "event": {**own, "amount": 9}}, key="till")
        self.assertEqual(self.get("member:M1")["counters"], {"points": 500, "growth": 9})
        self.send({**anna, "event": {**own, "void": True}}, key="till")
        self.send({**anna, "event": {**order, "void": True}}, key=KEY)
        self.assertEqual(self.get("member:M1")["counters"], {"points": 0, "growth": 0})
