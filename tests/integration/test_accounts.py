"""Accounts over HTTP: sessions at two gateways, changes of the file, and a single-sign-on proxy."""
import hashlib
import hmac
import http.client
import json
import os
import re
import ssl
import struct
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from browser import PASSWORD, add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, SECURE, WAIT_S, Cluster
from marks import heavy, long_form, unsanitized

CONSOLE = {"Oneid-Console": "1"}
COUNT = ("POST", "/v1/segments/count", {"expr": "true"})
EXPORT = ("POST", "/v1/export", {"expr": "true"})
SESSION = ("GET", "/v1/session", None)
WATCH = "/v1/segments/vips/watch"


class AccountsCase(unittest.TestCase):
    def make(self, console="true", **options):
        self.cluster = Cluster(**{"nodes": 1, "shards": 1, "gateways": 2, "gateway_options": f"console: {console}",
                                  "sections": "accounts: ./accounts.yml", **options})
        self.addCleanup(self.cluster.stop)
        self.file = os.path.join(self.cluster.folder, "accounts.yml")
        return self.cluster

    def edit_cluster_file(self, old, new):
        """The last occurrence, which is that of the last gateway."""
        with open(self.cluster.file, encoding="utf-8") as f:
            text = new.join(f.read().rsplit(old, 1))
        with open(self.cluster.file, "w", encoding="utf-8") as f:
            f.write(text)

    def ask(self, request, headers, gateway=1):
        return self.cluster.http(*request, key=None, headers=headers, gateway=gateway)

    def status(self, request, headers, gateway=1):
        return self.ask(request, headers, gateway).status

    def is_refused(self, headers):
        """The reload that revokes a caller cuts its request in flight."""
        try:
            return self.status(COUNT, headers) == 401
        except ConnectionError:
            return False

    def sign_in(self, name, password=PASSWORD, headers=CONSOLE):
        return self.ask(("POST", "/v1/session", {"name": name, "password": password}), headers)

    def change(self, *args, **options):
        """Returns when all gateways have read the change."""
        c = self.cluster
        before = {key: c.log(key).count("accounts_read") for key in c.processes if key.startswith("gateway")}
        c.ctl("account", *args, **options)
        c.wait(lambda: all(c.log(key).count("accounts_read") > n for key, n in before.items()), "the file is read")

    def open_stream(self, headers):
        stream = Described(self.cluster.gateway_ports[0], "").open("GET", WATCH, headers=headers)
        self.addCleanup(stream.close)
        self.assertEqual(stream.status, 200)
        return stream

    def assert_cut(self, stream):
        with self.assertRaises((http.client.IncompleteRead, ConnectionError)):
            for _ in range(12):  # heartbeats would keep a plain read waiting
                stream.read1()


class SessionTest(AccountsCase):
    def test_a_session_works_at_both_gateways_and_only_for_its_own_page(self):
        c = self.make()
        second = f'127.0.0.1:{c.gateway_ports[1]}"'
        self.edit_cluster_file(second, f'Front.test:80", bind: "{second}')
        c.start()  # without the file
        self.assertEqual(self.sign_in("li.na@brand.com").status, 401)
        self.change("add", "Li.Na@brand.com", "--role", "agent", "--password-stdin", data="床前明月光，疑是地上霜\n")
        api = Described(c.gateway_ports[0], "")
        answer = api.call("POST", "/v1/session", {"name": "LI.NA@brand.com", "password": "床前明月光，疑是地上霜"},
                          headers=CONSOLE)
        self.assertEqual({**answer.body, "rights": set(answer.body["rights"])}, {
            "name": "li.na@brand.com", "role": "agent", "restricted": False, "by_proxy": False, "cluster": "test",
            "timezone": "Asia/Shanghai", "in_cluster": False,
            "rights": set("read schema statement why graph preview reveal unlink link free".split())})
        session, known = sorted(answer.headers.get_all("Set-Cookie"), reverse=True)
        self.assertRegex(session, r"^oneid_session_\w{8}=[^;]+; Max-Age=43200; HttpOnly; SameSite=Strict$")
        cookie = session.split(";")[0]
        own = {**CONSOLE, "Cookie": f"other=1; {cookie}; last=2"}
        self.assertEqual(api.get("/v1/session", headers=own), answer.body)
        self.assertEqual([self.status(COUNT, own, gateway) for gateway in (1, 2)], [200, 200])
        self.assertIn("role", self.ask(EXPORT, own).json["error"]["message"])

        for headers, status in [({"Cookie": cookie}, 401), (CONSOLE, 401),
                                ({**own, "Cookie": cookie.replace("=", "=0")}, 401),
                                ({**own, "Cookie": known.split(";")[0].replace("known", "session")}, 401),
                                ({**own, "Oneid-Account": "li.na@brand.com"}, 200),
                                ({**own, "Oneid-Account": "ben"}, 403),
                                ({**own, "Origin": c.url()}, 200), ({**own, "Origin": c.url(2)}, 403),
                                ({**own, "Origin": "null"}, 403), ({**own, "Sec-Fetch-Site": "same-site"}, 403),
                                ({**own, "Origin": "https://crm.test", "Sec-Fetch-Site": "same-origin"}, 200),
                                ({**own, "Origin": "http://crm.test", "X-Forwarded-Host": "crm.test"}, 200)]:
            self.assertEqual(self.status(COUNT, headers), status, headers)
        for origin, host, port, status in [
                ("http://crm.test:8080", "crm.test", "8080", 200), ("http://crm.test:8081", "crm.test", "8080", 403),
                ("http://crm.test:8080", "crm.test:81", "8080", 403), ("http://evil.test:81", "crm.test", "81", 403),
                ("https://crm.test", "CRM.test:443", None, 200), ("http://crm.test", "crm.test:443", None, 403),
                ("http://[::1]:81", "[::1]", "81", 200), ("http://[::2]:81", "[::1]", "81", 403),
                (c.url(), "127.0.0.1", None, 200), ("http://crm.test:8080", "crm.test", None, 403)]:
            answer = self.ask(COUNT, {**own, "Origin": origin, "Host": host,
                                      **({"X-Forwarded-Port": port} if port else {})})
            self.assertEqual(answer.status, status, (origin, host, port))
        self.assertIn("$http_host", answer.json["error"]["message"])
        self.assertEqual([self.status(COUNT, {**own, "Origin": origin}, 2)  # by its `listen`
                          for origin in ("http://front.test", "https://front.test", "http://front.test:81")],
                         [200, 403, 403])
        absolute = ("GET", "HTTP://crm.test:81/v1/session?a=/b", None)
        self.assertEqual([self.status(absolute, {**own, "Host": "other.test", "Origin": origin})
                          for origin in ("http://crm.test:81", "http://other.test")], [200, 403])
        self.assertEqual([self.status(("GET", target, None), {"Host": "a"})
                          for target in ("http://a/healthz", "http://a?/healthz", "http:///healthz")],
                         [200, self.status(("GET", "/", None), {}), 404])
        self.assertEqual(c.http("GET", "http://a/healthz", port=c.metrics_ports["gateway-1"]).status, 200)
        self.assertEqual(self.ask(SESSION, CONSOLE).headers["WWW-Authenticate"], "Bearer")  # Basic opens a dialog
        self.assertEqual(self.sign_in("a", headers={}).status, 403)
        self.assertEqual(self.sign_in("a", headers={**CONSOLE, "Origin": c.url(2)}).status, 403)
        self.assertEqual(self.status(("POST", "/v1/session", {"name": "a"}), CONSOLE), 400)
        preflight = self.ask(("OPTIONS", WATCH, None),
                             {"Origin": c.url(2), "Access-Control-Request-Headers": "last-event-id,oneid-console"})
        self.assertNotIn("oneid", preflight.headers["Access-Control-Allow-Headers"].lower())
        foreign = self.ask(("GET", WATCH, None), {**own, "Origin": c.url(2)})
        self.assertEqual((foreign.status, foreign.headers["Access-Control-Allow-Origin"]), (403, None))

        out = api.call("DELETE", "/v1/session", status=204, headers={**own, "X-Forwarded-Proto": "https"})
        self.assertRegex(out.headers["Set-Cookie"], r"^oneid_session_\w{8}=; Max-Age=0; .*; Secure$")
        self.assertEqual([self.status(request, own) for request in (SESSION, COUNT)], [401, 401])
        self.assertEqual(api.succeeded, api.operations_of("session"))
        self.assertEqual([line.split()[-2:] for line in c.log("gateway-1").splitlines() if " sign" in line],
                         [["sign_in_failed", "account=-"], ["signed_in", "account=li.na@brand.com"],
                          ["signed_out", "account=li.na@brand.com"]])
        self.assertNotIn("brand", str(c.gateway_metrics()))

    def test_changes_apply_to_open_sessions(self):
        c = self.make(gateways=1)
        add_account(c, "zhang_wei@brand.com", "admin")
        c.start().events([{"ids": {"member": "m1", "phone": "13900001111"}, "traits": {"city": "上海"}}])
        name, profile = "zhang_wei@brand.com", ("POST", "/v1/profiles", {"key": "member:m1"})
        first, second = session_headers(c, name), session_headers(c, name)
        self.assertEqual(self.ask(SESSION, first).json["rights"], [*ALL_RIGHTS.split(", "), "manage", "design"])
        self.assertEqual(self.status(("PUT", "/v1/segments/vips", {"expr": "tag(vip)"}), first), 200)
        with open(os.path.join(c.folder, "data", "router-1.audit.jsonl"), encoding="utf-8") as f:
            self.assertEqual([line["source"] for line in map(json.loads, f) if line["action"] == "segment_define"],
                             [f"account:{name}"])

        ended, kept = self.open_stream(first), self.open_stream(second)
        self.assertEqual(self.status(("DELETE", "/v1/session", None), first), 204)
        self.assert_cut(ended)
        self.change("set", name, "--role", "analyst")
        c.events([{"ids": {"member": "m2"}, "tags": {"add": ["vip"]}}])
        self.assertTrue(any(b'"enter"' in kept.readline() for _ in range(12)))
        self.assertIn("上海", self.ask(profile, second).body.decode())
        self.change("set", name, "--mask", "city", "--watch", "vips")
        self.assert_cut(kept)
        self.assertTrue(self.ask(SESSION, second).json["restricted"])
        self.assertEqual({"export", "define"} & set(self.ask(SESSION, second).json["rights"]), {"export"})
        self.assertNotIn("city", self.ask(profile, second).json["traits"])

        stream = self.open_stream(second)
        self.change("password", name, "--password-stdin", data=PASSWORD)
        self.assert_cut(stream)
        self.assertEqual(self.status(COUNT, second), 401)

        third = session_headers(c, name)
        os.chmod(self.file, 0o640)
        c.wait(lambda: c.gateway_metrics()["oneid_gateway_sources_stale"], "the open file is noticed")
        self.assertRegex(c.log("gateway-1"), "reload_failed.*accounts.yml.*chmod 600")
        self.assertEqual(self.status(COUNT, third), 200)
        c.set_sources({})
        c.wait(lambda: self.is_refused({"Authorization": f"Bearer {KEY}"}), "a source is revoked meanwhile")
        os.chmod(self.file, 0o600)
        c.wait(lambda: not c.gateway_metrics()["oneid_gateway_sources_stale"], "the file is read again")
        os.remove(c.sources_file)
        self.change("remove", name)
        self.assertEqual(self.status(COUNT, third), 401)

    def ending_in(self, seconds, name, headers):
        """The session as it is shortly before its end, signed with the secret of the test's own file."""
        with open(self.file, encoding="utf-8") as f:
            secret, password = re.findall(r"(?:secret|password): '(.*?)'", f.read())
        key = hashlib.blake2b(f"session\0{name}\0{password}\0".encode(), key=bytes.fromhex(secret), digest_size=32)
        facts = struct.pack("<Qq", 1, int((time.time() + seconds) * 1000))
        ticket = (facts + hmac.digest(key.digest(), facts, "sha512")[:32]).hex()
        return {**headers, "Cookie": re.sub(r"(oneid_session_\w+=)\w{96}", rf"\g<1>{ticket}", headers["Cookie"])}

    def test_the_end_of_a_session_cuts_its_stream(self):
        c = self.make(gateways=1)
        add_account(c, "anna", "analyst")
        fresh = session_headers(c.start(), "anna")
        c.ctl("segment", "define", "vips", "tag(vip)")
        self.open_stream(fresh)
        old = self.ending_in(3, "anna", fresh)
        self.assert_cut(self.open_stream(old))
        c.wait(lambda: self.is_refused(old), "the cookie is refused")
        self.assertEqual(self.status(COUNT, fresh), 200)

    def test_an_account_has_one_name_in_all_lists(self):
        c = self.make(gateways=1)
        add_account(c, "li.na@brand.com", "admin")
        own, name = session_headers(c.start(), "li.na@brand.com"), "account:li.na@brand.com"
        lines = ('no JSON\n{"message_id": "1", "ids": {"phone": "none"}}\n'
                 '{"message_id": "2", "ids": {"member": "m1"}, "traits": {"birth": "soon"}}\n')
        self.assertEqual(self.ask(("POST", "/v1/events", lines), own).json["refused"], 3)

        def sources():
            return [row["source"] for row in self.ask(("GET", "/v1/ignored", None), own).json["ignored"]]

        c.wait(lambda: len(sources()) == 3, "the gateway and the router have listed their rows")
        self.assertEqual(sources(), [name] * 3)
        self.assertEqual(self.status(("GET", "/v1/refused", None), own), 200)
        c.terminate("router-1")  # it writes its summaries
        with open(os.path.join(c.folder, "data", "router-1.audit.jsonl"), encoding="utf-8") as f:
            self.assertEqual([line.get("source") for line in map(json.loads, f)
                              if line["action"] == "reads" and "refused" in str(line["requests"])], [name])

    def test_cookies_over_tls_are_secure(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x -keyout k "
                       "-out c -addext subjectAltName=IP:127.0.0.1".split(), cwd=folder, check=True,
                       capture_output=True)
        c = self.make(f"true, tls: {{certificate: {folder}/c, key: {folder}/k}}", gateways=1)
        add_account(c, "anna", "agent")
        tls = http.client.HTTPSConnection("127.0.0.1", c.start().gateway_ports[0], timeout=WAIT_S,
                                          context=ssl.create_default_context(cafile=f"{folder}/c"))
        self.addCleanup(tls.close)
        tls.request("POST", "/v1/session", json.dumps({"name": "anna", "password": PASSWORD}), CONSOLE)
        cookies = tls.getresponse().headers.get_all("Set-Cookie")
        self.assertEqual([line.endswith("; HttpOnly; SameSite=Strict; Secure") for line in cookies], [True, True])

    def test_guessing_is_slowed_but_locks_no_known_browser_out(self):
        c = self.make(gateways=1)
        add_account(c, "anna", "agent")
        known = session_headers(c.start(), "anna")
        answers = {}
        for name in ("anna", "nobody"):
            seen = [self.sign_in(name, "a wrong one")]
            while seen[-1].status == 401 and len(seen) < 12:
                seen.append(self.sign_in(name, "a wrong one"))
            self.assertGreaterEqual(len(seen), 6)
            self.assertEqual(seen[-1].status, 429)
            self.assertIn(int(seen[-1].headers["Retry-After"]), range(1, 31))
            answers[name] = seen[0].body
        self.assertEqual(answers["anna"], answers["nobody"])
        answer = self.sign_in("anna", headers={**known, "Origin": c.url().replace("http", "https")})
        self.assertEqual([line.endswith("; Secure") for line in answer.headers.get_all("Set-Cookie")], [True, True])
        self.assertIn("sign_in_failed account=anna", c.log("gateway-1"))
        self.assertNotIn("nobody", c.log("gateway-1"))
        c.wait(lambda: c.gateway_metrics()['oneid_gateway_sign_ins_total{outcome="throttled"}'] == 2, "it is counted")


class ProxyTest(AccountsCase):
    def test_only_a_listed_proxy_names_an_account(self):
        c = self.make("{user_header: X-Forwarded-Email, proxies: [127.0.0.1]}", gateways=3, gateway_role="writer")
        self.edit_cluster_file(", console: {user_header: X-Forwarded-Email, proxies: [127.0.0.1]}", "")
        self.edit_cluster_file("[127.0.0.1]", "[127.0.0.2/31]")
        c.ctl("account", "add", "zhang.wei@brand.com", "--role", "analyst", "--no-password")
        add_account(c, "anna", "agent")
        c.start()
        user = {"X-Forwarded-Email": "Zhang.Wei@brand.com"}
        own = {**CONSOLE, **user, "Authorization": "Bearer a-token-of-the-proxy"}
        session = self.ask(SESSION, own).json
        self.assertEqual((session["name"], session["by_proxy"]), ("zhang.wei@brand.com", True))
        self.assertEqual([self.status(COUNT, own, gateway) for gateway in (1, 2, 3)], [200, 401, 401])
        self.assertEqual(self.status(COUNT, user), 401)
        self.assertEqual(self.ask(COUNT, {**own, "Oneid-Account": "anna"}).json["error"]["code"], "other_account")
        self.assertEqual(self.status(COUNT, {**own, "Sec-Fetch-Site": "cross-site"}), 403)
        self.assertEqual(self.status(COUNT, {**own, "x-forwarded-email": "anna"}), 403)
        self.assertEqual(self.ask(SESSION, {**own, "X-Forwarded-Email": "new@brand.com"}).json["error"]["code"],
                         "no_account")
        self.assertEqual(self.status(("DELETE", "/v1/session", None), own), 409)
        self.assertEqual(self.sign_in("zhang.wei@brand.com", "").status, 401)

        cookie = session_headers(c, "anna")
        self.assertEqual([self.status(COUNT, cookie, gateway) for gateway in (1, 2, 3)], [200, 200, 401])
        for method in ("GET", "POST", "DELETE"):
            self.assertEqual(self.status((method, "/v1/session", None), cookie, 3), 404)
        self.assertEqual(c.http(*COUNT, key=KEY, headers=CONSOLE, gateway=3).status, 200)
        if SECURE:
            self.assertIn("write admin on the gateway's line", self.ask(EXPORT, own).json["error"]["message"])


@unsanitized
@heavy
@long_form
class CrowdLongTest(AccountsCase):
    def guess_at_once(self, forwarded):
        """The statuses of one guess from each X-Forwarded-For, all at different names."""
        def guess(line):
            return self.sign_in(f"u{abs(hash(line))}", headers={**CONSOLE, "X-Forwarded-For": line}).status

        with ThreadPoolExecutor(len(forwarded)) as pool:
            return set(pool.map(guess, forwarded))

    def test_addresses_behind_a_proxy_are_slowed_and_the_queue_is_bounded(self):
        self.make("{proxies: [127.0.0.1]}", gateways=1).start()
        self.assertEqual(self.guess_at_once([f"192.0.2.{i}, 198.51.100.1, 127.0.0.1" for i in range(30)]), {401, 429})
        self.assertEqual(self.guess_at_once([f"2001:db8:{i}::1" for i in range(100)]), {401, 503})
