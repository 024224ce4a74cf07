"""Accounts and sources of the directory at gateways: their routes, sessions and revocation."""
import http.client
import os
import unittest
from concurrent.futures import ThreadPoolExecutor

from browser import PASSWORD, add_account, confirmed, session_headers
from described import Described
from harness import KEY, Cluster
from marks import long_form

CONSOLE = {"Oneid-Console": "1"}
NEW = "床前明月光，疑是地上霜"
GUIDE = {"role": "guide", "scope": "city = 上海", "assign": {"city": "上海"}, "daily": {"enrol": 30}}


class AccessCase(unittest.TestCase):
    def start(self, **options):
        c = self.cluster = Cluster(**{"nodes": 1, "shards": 1, "gateways": 2, "gateway_options": "console: true",
                                      "sections": "accounts: ./accounts.yml", **options})
        self.addCleanup(c.stop)
        add_account(c, "root", "admin")
        c.start()
        c.ctl("directory", "secret")
        self.api = Described(c.gateway_ports[0], "")
        self.root = confirmed(c, session_headers(c, "root"))
        return c

    def call(self, method, path, body=None, status=200, by=None):
        return self.api.call(method, "/v1/" + path, body, status, headers=by or self.root).body

    def refused(self, method, path, body, status, code, by=None):
        error = self.call(method, path, body, status, by)["error"]
        self.assertEqual(error["code"], code, error)
        return error["message"]

    def status(self, caller, gateway=1):
        """`caller` is a key or a session. A revocation cuts a request in flight."""
        key, headers = (caller, None) if isinstance(caller, str) else (None, caller)
        try:
            return self.cluster.http("POST", "/v1/segments/count", {}, key, headers, gateway).status
        except ConnectionError:
            return None

    def await_known(self, caller, known=True):
        """The empty question gets 400 from the gateway itself, so this works without the cluster."""
        self.cluster.wait(lambda: {self.status(caller, g) for g in (1, 2)} == {400 if known else 401},
                          "both gateways agree")

    def sign_in(self, name, password=PASSWORD, gateway=1, headers=None):
        return self.cluster.http("POST", "/v1/session", {"name": name, "password": password}, None,
                                 headers or CONSOLE, gateway)


class AccessTest(AccessCase):
    def test_routes(self):
        self.start()
        for step in (self.confirmation, self.accounts, self.passwords, self.sources, self.mistakes, self.files,
                     self.streams):
            with self.subTest(step.__name__):
                step()
        self.assertLessEqual(self.api.operations_of("access"), self.api.succeeded)
        for secret in (PASSWORD, NEW, "argon2"):
            self.assertNotIn(secret, self.cluster.log("gateway-1") + self.cluster.log("router-1"))

    def confirmation(self):
        plain = session_headers(self.cluster, "root")
        borrowed = {**plain, "Cookie": self.root["Cookie"].split(";")[0] + "; " + plain["Cookie"]}
        self.call("GET", "accounts", by=plain)
        for session in (plain, borrowed):
            self.refused("PUT", "accounts/x", {"role": "admin"}, 403, "needs_password", session)
            self.refused("DELETE", "sources/x", None, 403, "needs_password", session)
        self.refused("POST", "confirm", {"password": ""}, 403, "wrong_password", plain)
        self.refused("POST", "confirm", {"password": PASSWORD}, 401, "unauthorized", CONSOLE)
        self.call("POST", "confirm", {"password": PASSWORD}, 204, plain)
        self.assertEqual(self.cluster.http("GET", "/v1/accounts").status, 403)

    def accounts(self):
        c = self.cluster
        c.events([{"message_id": str(i), "ids": {"member": f"m{i}"}, "traits": {"city": city}}
                  for i, city in enumerate(["上海", "北京", "北京"])])
        made = self.call("PUT", "accounts/G021", GUIDE)
        self.assertEqual(self.call("GET", "accounts/g021"), {
            **GUIDE, "name": "g021", "origin": "cluster", "version": made["version"], "usable": True,
            "has_password": True, "author": "account:root"})
        guide = session_headers(c, "g021", made["password"])
        self.await_known(guide)
        self.assertEqual(self.call("POST", "segments/count", {"expr": "true"}, by=guide)["count"], 1)
        self.refused("GET", "accounts", None, 403, "forbidden", guide)
        moved = {"role": "guide", "scope": "city = 北京", "version": made["version"]}
        self.assertNotIn("password", self.call("PUT", "accounts/g021", moved))
        self.assertEqual(self.call("POST", "segments/count", {"expr": "true"}, by=guide)["count"], 2)
        self.refused("PUT", "accounts/g021", moved, 409, "conflict")
        self.refused("PUT", "accounts/g021", GUIDE, 409, "conflict")

        self.call("PUT", "accounts/sso", {"role": "agent", "password": False})
        self.assertEqual(self.sign_in("sso", "").status, 401)
        for query, names, total, following in [("limit=2", ["g021", "root"], 3, "root"),
                                               ("limit=1&after=root", ["sso"], 3, None), ("q=OO", ["root"], 1, None),
                                               ("q=agent", ["sso"], 1, None), ("q=%E5%8C%97", ["g021"], 1, None)]:
            page = c.http("GET", "/v1/accounts?" + query, None, None, self.root, 2).json
            self.assertEqual(([a["name"] for a in page["accounts"]], page["total"], page["next"]),
                             (names, total, following))

        self.refused("DELETE", f"accounts/g021?version={made['version']}", None, 409, "conflict")
        self.call("DELETE", "accounts/g021", status=204)
        self.assertEqual(self.status(guide), 401)
        self.await_known(guide, False)
        self.call("PUT", "accounts/g021", {**GUIDE, "password": made["password"]})
        self.assertEqual(self.status(guide), 401)

    def passwords(self):
        c = self.cluster
        version = self.call("PUT", "accounts/li", {"role": "admin", "password": PASSWORD})["version"]
        li = confirmed(c, session_headers(c, "li"))
        self.assertTrue(self.call("GET", "session", by=li)["in_cluster"])
        self.refused("DELETE", "accounts/li", None, 409, "own_account", li)
        for change in ({"role": "agent"}, {"mask": ["phone"]}, {"password": True}):
            self.refused("PUT", "accounts/li", {"role": "admin", "version": version, **change}, 409, "own_account", li)
        self.refused("PUT", "session/password", {"old": "", "new": NEW}, 403, "wrong_password", li)
        self.refused("PUT", "session/password", {"old": PASSWORD, "new": ""}, 400, "invalid", li)
        self.refused("PUT", "session/password", {"old": PASSWORD, "new": NEW}, 409, "in_file")
        answer = self.api.call("PUT", "/v1/session/password", {"old": PASSWORD, "new": NEW}, 204, headers=li)
        self.assertIsNone(answer.headers["Set-Cookie"])
        fresh = session_headers(c, "li", NEW)
        self.await_known(fresh)
        self.await_known(li, False)
        self.assertEqual(self.sign_in("li").status, 401)
        cookies = self.sign_in("li", NEW, 2, self.root).headers.get_all("Set-Cookie")
        ended, = [line.split(";")[0] for line in cookies if "Max-Age=0" in line]
        self.assertIn(ended, self.root["Cookie"])
        self.call("DELETE", "session", status=204, by=fresh)
        self.call("DELETE", "accounts/sso", status=204)
        self.assertEqual(self.status(fresh), 401)

    def sources(self):
        first = self.call("PUT", "sources/till", {"rights": ["write"], "rate": 0})
        event = b'{"message_id":"t","ids":{"member":"t"},"traits":{"country":"cn"}}'
        self.assertEqual(self.cluster.http("POST", "/v1/events", event, first["key"]).status, 200)
        self.assertEqual((self.cluster.count("country = cn"), self.status(first["key"])), (1, 403))
        terms = {"rights": ["read"], "rate": 5000, "mask": ["phone"]}
        second = self.call("PUT", "sources/till", {**terms, "version": first["version"]})
        self.assertEqual(self.call("GET", "sources/till"),
                         {**terms, **second, "origin": "cluster", "usable": True, "public": False,
                          "author": "account:root"})
        self.await_known(first["key"])
        third = self.call("PUT", "sources/till", {**terms, "version": second["version"], "new_key": True})
        self.await_known(third["key"])
        self.await_known(first["key"], False)
        self.call("DELETE", "sources/till", status=204)
        self.await_known(third["key"], False)

    def mistakes(self):
        for path, body, text in [
                ("accounts/a%20b", {"role": "agent"}, "^name"), ("accounts/x", b"", "JSON object"),
                ("accounts/x", {"role": "boss"}, "^role"), ("accounts/x", {"role": "guide", "scope": None}, "scope"),
                ("accounts/x", {"role": "agent", "scope": "shoe = 1"}, "shoe"),
                ("accounts/x", {"role": "agent", "scope": ""}, "scope"),
                ("accounts/x", {"role": "agent", "scopes": "city = a"}, "unknown key"),
                ("accounts/x", {"role": "agent", "password": "short"}, "^password"),
                ("accounts/x", {"role": "agent", "version": "1"}, "^version"),
                ("sources/x", {}, "^rights"), ("sources/x", {"rights": ["manage"]}, "manage"),
                ("sources/x", {"rights": ["read", "fly"]}, "^rights: "),
                ("sources/x", {"rights": ["read"], "mask": ["phone"], "rate": -1}, "^rate: "),
                ("sources/account--li", {"rights": ["read"]}, "names of accounts"),
                ("sources/x", {"rights": ["write"], "token_secret_file": "./secret"}, "unknown key")]:
            self.assertRegex(self.refused("PUT", path, body, 400, "invalid"), text)
        for query in ("limit=0", "limit=1001", "limit=1x", "page=2"):
            self.refused("GET", "accounts?" + query, None, 400, "invalid")
        for method in ("GET", "DELETE"):
            self.refused(method, "accounts/x", None, 404, "not_found")

    def files(self):
        c = self.cluster
        key = self.call("PUT", "sources/crm", {"rights": ["read"]})["key"]
        c.set_sources({"crm": (KEY, "read")})
        c.wait(lambda: self.status(key) == 401, "the file wins")
        self.assertEqual([(s["name"], s["origin"]) for s in self.call("GET", "sources")["sources"]], [("crm", "file")])
        self.refused("DELETE", "sources/crm", None, 409, "in_file")
        c.set_sources({"other": (KEY, "read")})
        self.await_known(key)

        self.call("PUT", "accounts/ben", {"role": "admin", "password": NEW})
        ben = session_headers(c, "ben", NEW)
        add_account(c, "ben", "agent")
        self.await_known(ben, False)
        self.assertEqual(self.sign_in("ben").json["role"], "agent")
        self.refused("PUT", "accounts/ben", {"role": "admin"}, 409, "in_file")

    def streams(self):
        """A stream outlasts the changes of other callers, and ends with a change of its own."""
        c = self.cluster
        self.call("PUT", "segments/vips", {"expr": "city = vip"})
        version = self.call("PUT", "accounts/wu", {"role": "analyst", "password": PASSWORD})["version"]
        key = self.call("PUT", "sources/feed", {"rights": ["read", "watch"]})["key"]
        self.await_known(key)
        far = Described(c.gateway_ports[1], "")
        with far.open("GET", "/v1/segments/vips/watch?from=start", key=key) as of_key, \
                far.open("GET", "/v1/segments/vips/watch?from=start", headers=session_headers(c, "wu")) as of_account:
            self.call("PUT", "accounts/another", {"role": "agent", "password": False})
            self.await_known(self.call("PUT", "sources/another", {"rights": ["read"]})["key"])
            c.events([{"message_id": "v", "ids": {"member": "v"}, "traits": {"city": "vip"}}])
            for stream in (of_key, of_account):
                self.assertTrue(any(b"enter" in stream.read1() for _ in range(12)))
            self.call("DELETE", "sources/feed", status=204)
            self.call("PUT", "accounts/wu", {"role": "analyst", "mask": ["phone"], "version": version})
            for stream in (of_key, of_account):
                with self.assertRaises((http.client.IncompleteRead, ConnectionError)):
                    for _ in range(12):  # heartbeats would keep a plain read waiting
                        stream.read1()

    def test_an_outage_and_a_missing_secret(self):
        c = self.start()
        key = self.call("PUT", "sources/till", {"rights": ["read"]})["key"]
        self.call("PUT", "accounts/li", {"role": "agent", "password": PASSWORD})
        li = session_headers(c, "li")
        c.terminate("node-1", "gateway-2")
        c.start_gateway(2)
        c.wait(lambda: self.status(KEY, 2) == 400, "the file's key works")
        self.assertEqual([self.status(caller, 2) for caller in (key, li, "unknown")], [503] * 3)
        self.assertEqual([self.sign_in(name, gateway=2).status for name in ("li", "root")], [503, 200])
        c.wait(lambda: c.gateway_metrics()["oneid_gateway_directory_stale"], "the outage is noticed")
        self.assertEqual([self.status(caller) for caller in (key, li, "unknown")], [400, 400, 401])
        c.start_node(1)
        self.await_known(li)

        secret = os.path.join(c.folder, "keys", "gateways.secret")
        c.terminate("gateway-1")
        os.rename(secret, secret + ".away")
        c.start_gateway(1)
        self.await_known(key)
        self.assertEqual((self.status(li), self.call("GET", "accounts/li")["usable"]), (401, False))
        self.refused("PUT", "accounts/x", {"role": "agent"}, 409, "no_secret")
        c.wait(lambda: c.gateway_metrics()["oneid_gateway_directory_unusable"] == 1, "the account is counted")
        os.rename(secret + ".away", secret)
        self.await_known(li)

    def test_a_writer_gateway_changes_only_the_passwords_of_guides(self):
        c = self.start(secure=True, gateway_role="writer")
        add_account(c, "li", "agent", "--in-cluster")
        add_account(c, "g021", "guide", "--in-cluster", "--scope", "city = a")
        self.refused("DELETE", "accounts/li", None, 403, "forbidden")
        for name, status in (("li", 403), ("g021", 204)):
            self.call("PUT", "session/password", {"old": PASSWORD, "new": NEW}, status, session_headers(c, name))


@long_form
class ManyAccountsTest(AccessCase):
    def test_20000_accounts(self):
        c = self.start(gateway_options="console: {user_header: X-User, proxies: [127.0.0.1]}")
        names = [f"g{i:05}" for i in range(20000)]
        by_proxy = {**CONSOLE, "X-User": "root"}

        def add(name):
            body = {"role": "guide", "scope": f"city = {name}", "password": False}
            return c.http("PUT", "/v1/accounts/" + name, body, None, by_proxy).status
        with ThreadPoolExecutor(16) as pool:
            self.assertEqual(set(pool.map(add, names)), {200})
        c.terminate("gateway-2")
        c.start_gateway(2)
        last = {**CONSOLE, "X-User": names[-1]}
        self.await_known(last)
        listed, after = [], ""
        while after is not None:
            page = c.http("GET", "/v1/accounts?q=guide&limit=1000&after=" + after, None, None, by_proxy, 2).json
            listed += [a["name"] for a in page["accounts"]]
            after = page["next"]
        self.assertEqual(listed, names)
        self.call("DELETE", "accounts/" + names[-1], status=204, by=by_proxy)
        c.wait(lambda: self.status(last, 2) == 403, "the removal arrives")


if __name__ == "__main__":
    unittest.main()
