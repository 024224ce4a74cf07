"""The gateway's side of WeCom, against a mock. WeCom's own packages send the events and check the signatures."""
import base64
import contextlib
import datetime
import http.client
import itertools
import json
import os
import pathlib
import re
import select
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import parse_qsl, urlencode, urlsplit

from browser import Browser, needs_browser
from clocked import ClockedCluster
from described import Described
from harness import BIN, SCHEMA, WAIT_S, Cluster, faketime_library, with_clock
from marks import unsanitized
from wecom_mock import AES_KEY, CORP_ID, TICKETS, TOKEN, WeCom

ROOT = pathlib.Path(__file__).resolve().parents[2]
MODULES = [ROOT / "build/sdks/node_modules", ROOT / "gateway/console/node_modules"]
PUBLIC = "https://crm.example/oneid"  # the second gateway's `url`; nothing connects to it
CONTACT, EVENTS = "/cgi-bin/externalcontact/get", "/v1/wecom/events"
ADD, BY_GUIDE, BY_CUSTOMER = "add_external_contact", "del_external_contact", "del_follow_user"
THEN = int(time.time()) - 600
FORMER = "\n  - {name: wecom_former, type: set}"


def cookies_of(answer):
    return "; ".join(line.split(";")[0] for line in answer.headers.get_all("Set-Cookie") if "Max-Age=0" not in line)


def start_sdk():
    return subprocess.Popen(["node", ROOT / "tests/sdks/wecom.js"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            text=True, env={**os.environ, "NODE_PATH": ":".join(map(str, MODULES))})


def call_sdk(node, *call):
    print(json.dumps(call), file=node.stdin, flush=True)
    return json.loads(node.stdout.readline())


def refusal(answer):
    return answer.status, answer.json["error"]["code"]


class WeComCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.mock = WeCom()
        cls.addClassCleanup(cls.mock.close)
        schema = SCHEMA.replace("  - {name: openid", "  - {name: wecom, limit: 5}\n  - {name: openid").replace(
            "traits:", "traits:\n  - {name: guide, type: enum}\n  - {name: store, type: enum}"
            "\n  - {name: poster, type: enum}" + FORMER)
        c = cls.cluster = Cluster(nodes=1, shards=2, gateways=2, schema=schema, gateway_role="writer",
                                  gateway_options="console: {roles: [guide]}", sections="accounts: ./accounts.yml",
                                  timezone="Asia/Shanghai")
        cls.addClassCleanup(c.stop)
        file = pathlib.Path(c.file)
        for url, more in (c.url(), {}), (PUBLIC, {"transfers": "follow", "state": "poster"}):
            wecom = json.dumps({**cls.mock.config(c.folder, url), **more})
            file.write_text(file.read_text().replace("[guide]}", f"[guide], wecom: {wecom}}}", 1))
        for name in "g021", "g022", "g024", "li.na_1@hz-2":
            c.ctl("account", "add", name, "--role", "guide", "--no-password", "--scope", f'guide = "{name}"',
                  "--assign", f"guide={name},store=s01")
        c.ctl("account", "add", "boss", "--role", "admin", "--no-password")
        c.start()

    def get(self, path, gateway=1, **headers):
        return self.cluster.http("GET", path, None, None, headers, gateway)

    def begin(self, user="g021", page="/chat"):
        """The callback's path, and the browser's cookie."""
        self.mock.user = user
        answer = self.get("/v1/session/wecom?" + urlencode({"page": page}))
        state = dict(parse_qsl(urlsplit(answer.headers["Location"]).query))["state"]
        return f"/v1/wecom?state={state}&code={self.mock.code()}", cookies_of(answer)

    def sign_in(self, user="g021", page="/chat", gateway=1, **headers):
        path, cookie = self.begin(user, page)
        return self.get(path, gateway, Cookie=cookie, **headers)

    def session(self, user="g021"):
        return {"Oneid-Console": "1", "Cookie": cookies_of(self.sign_in(user))}

    def post(self, route, body, user="g021", gateway=1):
        return self.cluster.http("POST", f"/v1/wecom/{route}", body, None, self.session(user), gateway)

    def chat(self, contact, user="g021"):
        return self.post("contact", {"external_userid": contact}, user)


class NightCluster(ClockedCluster):
    def command(self, _key, args):
        return with_clock(args, self.clock)


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class DefaultAlignTest(unittest.TestCase):
    def test_the_first_gateway_aligns_at_three(self):
        mock = WeCom()
        self.addCleanup(mock.close)
        mock.befriend("wm", "g1")
        schema = SCHEMA.replace("  - {name: openid", "  - {name: wecom, limit: 5}\n  - {name: openid").replace(
            "traits:", "traits:\n  - {name: guide, type: enum}" + FORMER)
        c = NightCluster(datetime.datetime(2027, 3, 1, 3, 10), nodes=1, shards=1, gateways=2, schema=schema,
                         gateway_role="writer", gateway_options="console: {roles: [guide]}",
                         sections="accounts: ./accounts.yml", timezone="Asia/Shanghai")
        self.addCleanup(c.stop)
        file, wecom = pathlib.Path(c.file), mock.config(c.folder, PUBLIC)
        del wecom["align"]
        file.write_text(file.read_text().replace("[guide]}", f"[guide], wecom: {json.dumps(wecom)}}}"))
        c.ctl("account", "add", "boss", "--role", "admin", "--no-password")
        c.start().wait(lambda: "wecom_aligned" in c.log("gateway-1"), "the pass ends")
        self.assertEqual((c.count("tag(wecom_friend)"), "_aligned" in c.log("gateway-2")), (1, False))


class AlignTest(WeComCase):
    def align(self, outcome):
        """Restarts the second gateway within the hour of its `align`, and returns the log's line."""
        c, file = self.cluster, pathlib.Path(self.cluster.file)
        now = time.strftime("%H:%M", time.gmtime(time.time() + 8 * 3600))
        file.write_text(re.sub('"align": "[^"]*"(?=[^\n]*"follow")', f'"align": "{now}"', file.read_text()))
        c.kill("gateway-2")
        before = len(c.log("gateway-2"))
        c.start_gateway(2)
        c.wait(lambda: "_aligned" in c.log("gateway-2")[before:], "the pass ends")
        self.assertIn(outcome, c.log("gateway-2")[before:])

    def count(self, condition):
        return self.cluster.json("count", condition)["count"]

    def test_lost_events_are_made_up_for(self):
        c, mock = self.cluster, self.mock
        for n in range(110):  # two batches of guides, and several pages
            mock.befriend(f"wm{n}", f"a{n}")
        for contact in "gone", "moved", "unbatched", "lost":
            mock.befriend(contact, "G021", f"u-{contact}")
        self.align("asked=114 failed=0")
        self.assertEqual([self.count(e) for e in ("tag(wecom_friend)", 'guide = g021 and poster = "code-G021"')],
                         [114, 4])

        c.events([{"ids": {"wecom": "lost"}, "traits": {"wecom_former": "g021"},
                   "tags": {"remove": ["wecom_friend"]}}])
        mock.unfriend("gone", "G021")
        mock.unfriend("moved", "G021")
        mock.befriend("moved", "g022")
        mock.unbatched.add("unbatched")
        mock.answers["/cgi-bin/externalcontact/batch/get_by_user"] = {"errcode": 60020}
        self.align("wecom_not_aligned")
        c.wait(lambda: c.gateway_metrics(2)["oneid_gateway_wecom_align_failing"] == 1, "the metric shows it")
        self.assertEqual(self.count("tag(wecom_friend)"), 113)

        mock.answers.clear()
        self.align("asked=4 failed=0")
        people = {name: c.json("get", f"wecom:{name}") for name in ("gone", "moved", "unbatched", "lost")}
        self.assertEqual({name: (p["traits"]["guide"], list(p["tags"])) for name, p in people.items()},
                         {"gone": ("g021", []), "moved": ("g022", ["wecom_friend"]),
                          "unbatched": ("g021", ["wecom_friend"]), "lost": ("g021", [])})

        mock.refused_guides.add("a5")
        mock.befriend("new", "a6")  # in the same batch
        self.align("wecom_aligned")
        self.assertEqual([list(c.json("get", f"wecom:{name}")["tags"]) for name in ("new", "wm5")],
                         [["wecom_friend"]] * 2)
        c.wait(lambda: any(row["source"] == "wecom" and "guide 'a5' with errcode 60111" in row["what"]
                           for row in c.json("ignored")["ignored"]), "she is named")


@unittest.skipUnless(all(m.is_dir() for m in MODULES), "the SDKs are not installed: tools/packages test")
class WeComTest(WeComCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node = cls.enterClassContext(start_sdk())

    def setUp(self):
        self.addCleanup(self.mock.answers.clear)

    def sdk(self, *call):
        return call_sdk(self.node, *call)

    def signed(self, encrypted, token=TOKEN):
        signature = self.sdk("crypto", "getSignature", token, THEN, "n1", encrypted)
        return (f"{EVENTS}?msg_signature={signature}&timestamp={THEN}&nonce=n1",
                f"<xml><ToUserName>{CORP_ID}</ToUserName><Encrypt><![CDATA[{encrypted}]]></Encrypt></xml>")

    def sealed(self, text, key=AES_KEY, corp=CORP_ID, token=TOKEN):
        return self.signed(self.sdk("crypto", "encrypt", key, text, corp), token)

    def notice(self, change, contact, user="g021", at=THEN, **more):
        fields = {"MsgType": "event", "Event": "change_external_contact", "ChangeType": change, "UserID": user,
                  "ExternalUserID": contact, "State": "门店<1>", **more}
        xml = "".join(f"<{name}><![CDATA[{value}]]></{name}>\n" for name, value in fields.items())
        return self.sealed(f"<xml><CreateTime>{at}</CreateTime>{xml}</xml>")

    def event(self, *what, gateway=1, **more):
        return self.cluster.http("POST", *self.notice(*what, **more), None, gateway=gateway).status

    @contextlib.contextmanager
    def unanswered(self, *what, gateway=1, **more):
        """Sends an event that gets no answer, and hangs up after the block."""
        port, before = self.cluster.gateway_ports[gateway - 1], self.calls(CONTACT)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
            connection.request("POST", *self.notice(*what, **more))
            self.cluster.wait(lambda: self.calls(CONTACT) > before, "the gateway asks WeCom")
            self.assertEqual(select.select([connection.sock], [], [], 0.3)[0], [])
            yield

    def person(self, key):
        answer = self.cluster.http("POST", "/v1/profiles", {"key": key})
        return None if answer.status == 404 else answer.json

    def tags(self, contact):
        return sorted(self.person(f"wecom:{contact}")["tags"])

    def state(self, contact):
        """The tags, and the former friends."""
        return self.tags(contact), sorted(self.person(f"wecom:{contact}")["traits"].get("wecom_former", []))

    def member(self, name, **traits):
        self.cluster.events([{"ids": {"member": name, "unionid": f"u-{name}"}, "traits": traits, "ts": "2020-01-01"}])
        return self.person(f"member:{name}")["one_id"]

    def calls(self, path):
        return sum(asked == path for asked, _ in self.mock.requests)

    def test_sign_in(self):
        self.assertRegex(self.get("/v1/session/wecom", 2).headers["Location"],
                         r"/connect/oauth2/authorize\?appid=ww0001&redirect_uri=https%3A%2F%2Fcrm.example%2Foneid%2Fv1"
                         r"%2Fwecom&response_type=code&scope=snsapi_base&state=\w{32}&agentid=1000002"
                         r"#wechat_redirect$")
        self.assertEqual(self.get("/v1/session", **{"Oneid-Console": "1"}).headers["Oneid-Sign-In"], "wecom")
        self.assertEqual(self.get("/v1/session", 2, **self.session()).json["scope"], 'guide = "g021"')
        self.assertEqual(self.get("/v1/session", **self.session("Li.Na_1@HZ-2")).json["name"], "li.na_1@hz-2")
        for user in "nobody", "boss", "ww0002/g021", "g" * 64, "", {"openid": "g021", "external_userid": "g021"}:
            answer = self.sign_in(user)
            self.assertEqual((refusal(answer), cookies_of(answer)), ((403, "no_account"), ""), user)
        console = f"{self.cluster.url()}/console/"
        self.assertEqual(self.sign_in("nobody", Accept="text/html").headers["Location"],
                         console + "?wecom_error=no_account#/chat")
        for page in "/chat", "/people/1?a=%E4,b", "//other.example":
            self.assertEqual(self.sign_in(page=page).headers["Location"], f"{console}#{page}")
        for page in "", "https://other.example", "/a\r\nX: y", "/a;Path=/", "/" * 600:
            self.assertEqual(self.sign_in(page=page).headers["Location"], f"{console}#/")

        answer = self.sign_in(gateway=2)  # begun at the first
        self.assertEqual(answer.headers["Location"], f"{PUBLIC}/console/#/chat")
        state, session, _ = sorted(answer.headers.get_all("Set-Cookie"), reverse=True)
        self.assertIn("Path=/oneid/v1/wecom; Max-Age=0; HttpOnly; SameSite=Lax; Secure", state)
        self.assertIn("SameSite=Strict; Secure", session)

        (path, cookie), (_, other) = self.begin(), self.begin()
        bare = path.split("&")[0]
        for wrong in (path, ""), (path, other), (bare, cookie), ("/v1/wecom?code=a&state=", "oneid_wecom_=/"):
            self.assertEqual(refusal(self.get(wrong[0], Cookie=wrong[1])), (403, "wrong_state"))
        self.assertEqual(self.get(path, Cookie=f"{other}; {cookie}").status, 302)
        for used in (path, 1), (path, 2), (f"{bare}&code={self.mock.code()}", 1):
            self.assertEqual(refusal(self.get(*used, Cookie=cookie)), (403, "wrong_state"))

        self.cluster.ctl("account", "remove", "li.na_1@hz-2")
        self.cluster.wait(lambda: self.sign_in("li.na_1@hz-2").status == 403, "the account is gone")
        log = self.cluster.log("gateway-1")
        self.assertIn("account=g021 by=wecom", log)
        for secret in self.mock.secret, self.mock.token, path.split("=")[-1]:
            self.assertNotIn(secret, log)

    @needs_browser
    def test_a_browser_that_comes_from_another_site_keeps_its_session(self):
        browser, url = Browser(self.cluster.url()), self.cluster.url()
        self.addCleanup(browser.close)
        self.mock.user = "g022"
        browser.driver.get(f"data:text/html,<a href='{url}/v1/session/wecom'>open</a>")
        browser.script("document.links[0].click()")
        browser.wait(lambda: "g022" in browser.text(), "the console shows the account")

    def test_sign_ins_share_a_token(self):
        for _ in range(2):
            before = self.calls("/cgi-bin/gettoken")
            self.mock.expire_token()
            with ThreadPoolExecutor(8) as pool:
                self.assertEqual(set(pool.map(lambda _: self.sign_in().status, range(100))), {302})
            self.assertEqual(self.calls("/cgi-bin/gettoken"), before + 1)
        self.mock.answers["/cgi-bin/gettoken"] = {"errcode": 40001}
        self.mock.expire_token()
        answer = self.sign_in()
        self.assertEqual(refusal(answer), (502, "wecom_failed"))
        self.assertIn(b"errcode 40001", answer.body)
        self.mock.answers.clear()
        self.cluster.wait(lambda: all(self.sign_in(gateway=g).status == 302 for g in (1, 2)), "a token is fetched")

    def test_signatures_vectors_and_the_description(self):
        vector = {"ticket": "T1", "nonceStr": "n1", "timestamp": 1798761600, "url": "https://crm.example/console/"}
        self.assertEqual(self.sdk("jssdk", "getSignature", vector)["signature"],
                         "978e0f0bca56e6e2a037c7cc40cc324d4e04c2e2")
        api, url = Described(self.cluster.gateway_ports[1], ""), f"{PUBLIC}/console/?a=%20&b"
        answer = api.post("/v1/wecom/signature", {"url": url + "#/chat"}, headers=self.session())
        for kind, ticket in TICKETS.items():
            given = {**answer[kind], "ticket": ticket, "url": url}
            self.assertEqual(answer[kind], self.sdk("jssdk", "getSignature", given))
        for other in "https://other.example/", PUBLIC + "2/", PUBLIC + "@other.example/", "https://crm.example/":
            self.assertEqual(self.post("signature", {"url": other}, gateway=2).status, 403)
        for route, key in ("signature", "url"), ("contact", "external_userid"):
            for body in b"{", {key: 1}, {key: ""}, {key: "a" * 3000}, {key: "a", "unionid": "u1"}:
                self.assertEqual(self.post(route, body).status, 400)
            self.assertEqual(self.cluster.http("POST", f"/v1/wecom/{route}", {key: url}, gateway=2).status, 403)
            api.post(f"/v1/wecom/{route}", {key: url}, status=401)

        query = {"msg_signature": "cd9c12b983ea9aed59c427bb6671eaa7c8e9ff8e", "timestamp": 1798761600, "nonce": "n1",
                 "echostr": "Q3stYC6hdFzMh9T8HCvyDB4ww9Bu1CC7E054d2Kj6so="}
        self.assertEqual(api.get(f"{EVENTS}?{urlencode(query)}"), b"hello")
        api.get(f"{EVENTS}?{urlencode({**query, 'nonce': 'n2'})}", status=403)
        api.post(*self.sealed("<xml><MsgType>text</MsgType></xml>"))
        api.get("/v1/session/wecom", status=302)
        path, cookie = self.begin()
        api.get(path, status=302, headers={"Cookie": cookie})
        self.mock.befriend("described", "g021")
        api.post("/v1/wecom/contact", {"external_userid": "described"}, headers=self.session())
        self.assertEqual(api.succeeded, api.operations_of("wecom"))

    def test_a_chat_links_the_contact(self):
        anna = self.member("anna", guide="g021")
        for user in "a", "G021", "b":
            self.mock.befriend("wm1", user, "u-anna", THEN)
        unknown = self.chat("wm0", "g022")
        self.assertEqual(refusal(unknown), (404, "not_found"))
        self.assertEqual(self.chat("wm1", "g022").body, unknown.body)
        self.assertIsNone(self.person("wecom:wm1"))
        self.assertEqual(self.chat("wm1").json, {"one_id": anna})
        self.assertEqual(self.tags("wm1"), ["wecom_friend"])
        self.assertIn(f"wecom-g021-{THEN}-2 from wecom", self.cluster.ctl("why", "member:anna", "wecom:wm1").stdout)
        before = self.calls(CONTACT)
        self.assertEqual((self.chat("wm1").status, self.calls(CONTACT)), (200, before))

        self.mock.befriend("wm1", "g022")
        self.assertEqual(self.chat("wm1", "g022").body, unknown.body)
        self.assertEqual(self.person("wecom:wm1")["traits"], {"guide": "g021"})

        self.member("ben", store="s09")
        self.member("kept", guide=None)
        for name, status, traits in ("ben", 200, {"guide": "g021", "store": "s09"}), ("kept", 404, {}):
            self.mock.befriend(name, "g021", f"u-{name}", since=1)  # before `earliest`
            self.assertEqual((self.chat(name).status, self.person(f"member:{name}")["traits"]), (status, traits))

        self.mock.befriend("wm2", "g021", since=THEN)  # without a union-id
        self.assertEqual(self.chat("wm2").status, 200)
        self.assertEqual(self.person("wecom:wm2")["traits"], {"guide": "g021", "store": "s01"})
        for wrong in b"<html>", {"errcode": 60020}, {"follow_user": 1}:
            self.mock.answers[CONTACT] = wrong
            self.assertEqual(self.chat("wm2").status, 200)
            self.assertEqual(refusal(self.chat("wm0")), (502, "wecom_failed"))
            self.assertEqual(self.chat("wm1", "g022").body, self.chat("wm0", "g022").body)
        self.mock.answers.clear()
        self.member("cai", guide="g007")
        self.mock.befriend("wm2", "g021", "u-cai", THEN)
        self.assertEqual((self.chat("wm2").status, self.person("wecom:wm2")["traits"]["guide"]), (404, "g007"))

    def test_unlinks_and_erases_stay(self):
        for name in "apart", "gone", "early":
            self.member(name, guide="g021")
            self.mock.befriend(name, "g021", f"u-{name}")
        self.assertEqual((self.chat("apart").status, self.chat("gone").status), (200, 200))
        self.assertEqual(self.event(BY_GUIDE, "apart", "g022"), 200)
        self.cluster.ctl("unlink", "member:apart", "wecom:apart", "--yes")
        self.assertEqual((self.person("member:apart")["tags"], self.state("apart")), ([], (["wecom_friend"], ["g022"])))
        self.assertEqual(self.event(ADD, "apart"), 200)
        self.assertNotEqual(self.chat("apart").json["one_id"], self.person("member:apart")["one_id"])
        for name in "gone", "early":
            self.cluster.ctl("erase", f"member:{name}", "--yes")
            self.assertEqual((self.chat(name).status, self.event(ADD, name)), (404, 200))
            self.assertEqual(self.event(BY_CUSTOMER, name, at=int(time.time()) + 2), 200)
            self.assertEqual((self.person(f"wecom:{name}"), self.person(f"unionid:u-{name}")), (None, None))
        self.assertEqual(self.event(ADD, "gone", at=int(time.time()) + 3), 200)
        self.assertEqual(self.tags("gone"), ["wecom_friend"])
        # WeCom still lists the time of the friendship from before the erase.
        self.assertEqual(self.event(BY_CUSTOMER, "gone", at=int(time.time()) + 4), 200)
        self.assertEqual(self.state("gone"), ([], ["g021"]))

    def test_friends_of_two_guides(self):
        for user in "G021", "g022":
            self.mock.befriend("two", user)
            self.assertEqual(self.event(ADD, "two", user), 200)
        self.assertEqual((self.person("wecom:two")["traits"]["guide"], self.tags("two")), ("g021", ["wecom_friend"]))
        self.assertEqual(self.event(BY_CUSTOMER, "two", "G021", THEN + 1), 200)
        self.assertEqual(self.state("two"), (["wecom_friend"], ["g021"]))
        self.mock.unfriend("two", "g022")
        self.assertEqual((self.event(BY_GUIDE, "two", "g022", THEN + 2), self.chat("two").status), (200, 200))
        self.assertEqual(self.state("two"), ([], ["g021", "g022"]))
        one_id = self.person("wecom:two")["one_id"]
        self.cluster.wait(lambda: one_id in self.cluster.ctl("list", "wecom_former = g021").stdout, "it is listed")
        self.mock.befriend("two", "G021", since=THEN + 3)  # its event is lost
        self.chat("two")
        self.assertEqual(self.state("two"), (["wecom_friend"], ["g022"]))

        # A new friend comes while a deletion waits for an older list.
        self.mock.delays.append(lambda: (self.mock.befriend("two", "x"), self.event(ADD, "two", "x", gateway=2)))
        self.assertEqual(self.event(BY_CUSTOMER, "two", "g021", THEN + 4), 200)
        self.assertIn("wecom_friend", self.tags("two"))

    def test_events_in_any_order_and_repeated(self):
        story, user = [ADD, BY_CUSTOMER, ADD, BY_CUSTOMER], "n" * 64
        for n in 2, 3, 4:
            for order in itertools.permutations(range(n)):
                contact = "wm" + "".join(map(str, order))
                self.mock.befriend(contact, user, since=THEN)
                for i in *order, order[0]:
                    self.assertEqual(self.event(story[i], contact, user, THEN + i, gateway=1 + i % 2), 200)
                self.assertEqual("wecom_friend" in self.tags(contact), n == 3, order)

    def test_an_event_that_is_not_stored_is_no_success(self):
        c = self.cluster
        with self.unanswered(ADD, "lag"):
            self.assertIsNone(self.person("wecom:lag"))
        c.wait(lambda: "wecom_failed" in c.ctl("ignored", check=False).stdout, "the failure is listed")
        self.mock.befriend("lag", "g021")
        self.assertEqual(self.event(ADD, "lag"), 200)
        self.mock.answers[CONTACT] = {"errcode": -1}
        with self.unanswered(BY_CUSTOMER, "lag", at=THEN + 1):
            c.wait(lambda: self.state("lag")[1] == ["g021"], "the deletion is stored")
        self.mock.answers.clear()
        self.chat("lag")
        self.assertEqual(self.state("lag"), ([], ["g021"]))

        c.events([{"ids": {"wecom": "full"}, "tags": [f"t{i}-{j}" for j in range(50)]} for i in range(4)])
        self.mock.befriend("full", "g021")
        self.assertEqual((self.event(ADD, "full"), self.chat("full").status), (409, 200))
        self.assertEqual(self.event(BY_CUSTOMER, "full", at=THEN + 1), 200)
        self.assertEqual(self.state("full")[1], ["g021"])

        stopped = threading.Event()
        self.sign_in(gateway=2)  # fetches the token
        with self.unanswered(ADD, "never", gateway=2):  # one event is held, and one waits for WeCom
            self.mock.delays.append(lambda: (c.terminate("gateway-2"), stopped.set()))
            with self.assertRaises(ConnectionError):
                self.event(ADD, "lag", at=THEN + 2, gateway=2)
        self.assertTrue(stopped.wait(WAIT_S))
        c.start_gateway(2)
        c.wait_gateway(2)

    def test_an_event_is_stored_after_wecom_hangs_up(self):
        gone = threading.Event()
        self.mock.befriend("slow", "g021")
        self.sign_in()  # fetches the token
        self.mock.delays.append(lambda: gone.wait(WAIT_S))
        with self.unanswered(ADD, "slow"):
            self.assertIsNone(self.person("wecom:slow"))
        gone.set()
        self.cluster.wait(lambda: self.person("wecom:slow") and self.tags("slow"), "the friend is stored")

    def test_events_name_what_the_schema_lacks(self):
        c = Cluster(nodes=1, shards=1, gateways=1, gateway_options="console: {roles: [guide]}",
                    sections="accounts: ./accounts.yml")
        self.addCleanup(c.stop)
        file = pathlib.Path(c.file)
        wecom = json.dumps({**self.mock.config(c.folder, c.url()), "ids": {"external_userid": "openid"}})
        file.write_text(file.read_text().replace("[guide]}", f"[guide], wecom: {wecom}}}"))
        c.start()
        self.assertEqual(c.http("POST", *self.notice(BY_CUSTOMER, "wm1"), None).status, 409)
        c.wait(lambda: "wecom_former" in c.ctl("ignored", check=False).stdout, "the cure is listed")

    def test_a_friend_who_returns_needs_no_call(self):
        self.mock.befriend("back", "g021", "u-back")
        self.assertEqual((self.event(BY_CUSTOMER, "back"), self.event(ADD, "back", at=THEN + 1)), (200, 200))
        before = self.calls(CONTACT)
        self.assertEqual((self.chat("back").status, self.calls(CONTACT)), (200, before))

    def test_a_handover_stays(self):
        self.mock.befriend("moved", "g021")
        self.assertEqual(self.event(ADD, "moved"), 200)
        self.cluster.events([{"ids": {"wecom": "moved"}, "traits": {"guide": "g022"}}])
        self.assertEqual(self.event(ADD, "moved", at=THEN + 1), 200)
        self.assertEqual((self.chat("moved").status, self.chat("moved", "g022").status), (404, 200))

    def transfer(self, contact, *heirs, gateway=2):
        """The guide and the state after a transfer from g021."""
        self.mock.befriend(contact, "g021")
        self.assertEqual(self.event(ADD, contact, gateway=gateway), 200)
        self.mock.unfriend(contact, "g021")
        for heir in heirs:
            self.mock.befriend(contact, heir)
        self.assertEqual(self.event(BY_GUIDE, contact, at=THEN + 1, gateway=gateway, Source="DELETE_BY_TRANSFER"), 200)
        return self.person(f"wecom:{contact}")["traits"]["guide"], self.state(contact)

    def test_transfers(self):
        friend = ["wecom_friend"], []
        self.assertEqual(self.transfer("stays", "G022", gateway=1), ("g021", friend))
        self.assertEqual(self.transfer("followed", "G022", "no-account"), ("g022", friend))
        self.assertEqual(self.transfer("unclear", "G022", "g024"), ("g021", friend))
        self.assertEqual(self.transfer("late"), ("g021", ([], [])))
        self.mock.befriend("late", "g022")
        self.assertEqual(self.event(ADD, "late", "g022", THEN + 2, gateway=2, State=""), 200)
        traits = self.person("wecom:late")["traits"]
        self.assertEqual((traits["guide"], traits["poster"], self.state("late")), ("g022", "门店<1>", friend))
        self.assertNotIn("poster", self.person("wecom:stays")["traits"])
        self.cluster.wait(lambda: "wecom (missed handovers: 1)" in self.cluster.ctl("check", "--quick").stdout,
                          "check counts the customer with two new guides")

    def test_bad_events(self):
        path, body = self.sealed("<xml/>")
        whole = base64.b64decode(self.sdk("crypto", "encrypt", AES_KEY, "<xml/>" * 9, CORP_ID))
        damaged = [whole[:n] for n in range(1, len(whole))] + [bytes([whole[0] ^ 255]) + whole[1:]]
        forbidden = [(EVENTS, body), (path.replace("nonce", "x"), body), self.signed("no base64!"),
                     self.sealed("<xml/>", token="other"), self.sealed("<xml/>", corp="ww0002"),
                     self.sealed("<xml/>", key=AES_KEY[::-1]),
                     *(self.signed(base64.b64encode(data).decode()) for data in damaged)]
        bodies = ["", "{}", "<xml/>", b"<xml>\xff</xml>", body[:-1], body + " " * 70000, "<a>" * 20000,
                  '<!DOCTYPE xml [<!ENTITY a "b">]>' + body]
        for status, requests in (403, forbidden), (400, [self.sealed("hello"), *((path, b) for b in bodies)]):
            for request in requests:
                self.assertEqual(self.cluster.http("POST", *request, None).status, status, request[1][:200])
        for wrong in ("",), ("a" * 65,), ("a", ""), ("a", "g", "1x"), ("a", "g", -1), ("a", "g", 10**30):
            self.assertEqual(self.event(ADD, *wrong), 400, wrong)

    def test_mistakes_in_the_settings(self):
        c = self.cluster
        file = pathlib.Path(c.folder, "wrong.yml")
        for old, new, error in [(PUBLIC, PUBLIC + "/", "final slash"), (PUBLIC, "crm.example", "expected a URL"),
                                ('"unionid"}', '"wecom"}', "another namespace"), ("wecom.secret", "lost", "lost"),
                                ("wecom-events.secret", "wecom.secret", "EncodingAESKey"),
                                ('"follow"', '"move"', "follow"),
                                ('"align": "', '"align": "24:', "a time of the day"),
                                ("roles: [guide], ", "", "the key 'roles'")]:
            file.write_text(pathlib.Path(c.file).read_text().replace(old, new))
            done = subprocess.run([f"{BIN}/oneid-gateway", "-c", file, "-g", "2"], capture_output=True, text=True,
                                  timeout=WAIT_S, check=False)
            self.assertIn(error, done.stderr)
