"""The audit log has the rights of accounts and sources, sign-ins, and both people of a link."""
import datetime
import json
import pathlib
import unittest

from browser import PASSWORD, ConsoleTest, add_account, confirmed, session_headers
from harness import KEY, Cluster
from test_wecom import WeComCase

SCHEMA = """identities:
  - {name: member, limit: 2}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: name, type: string}
  - {name: birth, type: date}
  - {name: store, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
"""
OPTIONS = {"nodes": 1, "shards": 2, "gateways": 1, "secure": True, "schema": SCHEMA,
           "gateway_options": "console: {user_header: X-User, proxies: [127.0.0.1]}",
           "sections": "accounts: ./accounts.yml"}
CASHIER = {"role": "desk", "fields": ["member", "name", "points"], "daily": {"points": 200}}
SEARCH = "Account, action or One-ID"


def log_of(cluster):
    path = pathlib.Path(cluster.folder, "data", "router-1.audit.jsonl")
    return path.read_text("utf-8") if path.exists() else ""


def lines_of(cluster, **wanted):
    """Waits for the first one."""
    def lines():
        return [line for line in map(json.loads, log_of(cluster).splitlines()) if wanted.items() <= line.items()]

    cluster.wait(lines, f"the audit log has {wanted}")
    return lines()


def fail_sign_in(cluster, name, address="10.0.0.1"):
    answer = cluster.http("POST", "/v1/session", {"name": name, "password": "not the password"}, None,
                          {"Oneid-Console": "1", "X-Forwarded-For": address})
    assert answer.status == 401, answer.body


def link(cluster, first, second):
    """Of two new members. Returns their One-IDs."""
    cluster.events([{"ids": {"member": member}} for member in (first, second)])
    people = [cluster.json("get", f"member:{member}")["one_id"] for member in (first, second)]
    cluster.ctl("link", f"member:{first}", f"member:{second}", "--yes")
    return people


class AccessLinesTest(unittest.TestCase):
    def setUp(self):
        c = self.cluster = Cluster(**OPTIONS)
        self.addCleanup(c.stop)
        add_account(c, "admin", "admin")
        c.start()

    def test_the_lines(self):
        for step in self.rights, self.files, self.sign_ins, self.proxy, self.links, self.outage:
            with self.subTest(step.__name__):
                step()

    def rights(self):
        c = self.cluster
        add_account(c, "g1", "guide", "--in-cluster", "--scope", "store = s01", "--assign", "store=s01")
        [line] = lines_of(c, entry="add account g1")
        self.assertEqual((line["role"], line["scope"], line["assign"]), ("guide", "store = s01", {"store": "s01"}))
        self.assertIn("reveal", line["rights"])

        admin = confirmed(c, session_headers(c, "admin"))
        made = c.http("PUT", "/v1/accounts/cashier1", {**CASHIER, "password": True}, None, admin).json
        c.http("PUT", "/v1/accounts/cashier1", {"role": "analyst", "version": made["version"]}, None, admin)
        till = {"rights": ["write", "read"], "mask": ["phone"]}
        key = c.http("PUT", "/v1/sources/till", till, None, admin).json["key"]
        [line] = lines_of(c, entry="add account cashier1", source="account:admin", **CASHIER)
        self.assertNotIn("export", line["rights"])
        [line] = lines_of(c, entry="change account cashier1", role="analyst")
        self.assertEqual(("export" in line["rights"], "fields" in line), (True, False))
        lines_of(c, entry="add source till", **till)
        self.assertNotRegex(log_of(c), f"{made['password']}|{key}|{PASSWORD}|argon2|[0-9a-f]{{64}}")

    def files(self):
        c = self.cluster
        add_account(c, "anna", "agent", "--mask", "birth")
        lines_of(c, action="file_change", entry="add account anna", role="agent", mask=["birth"])
        c.ctl("account", "set", "anna", "--role", "desk")
        lines_of(c, action="file_change", entry="change account anna", role="desk")
        c.ctl("account", "password", "anna", "--generate")
        self.assertEqual([line["entry"] for line in lines_of(c, action="file_password")], ["change account anna"])
        c.ctl("account", "remove", "anna")
        lines_of(c, action="file_change", entry="remove account anna")
        self.assertEqual(len(lines_of(c, action="file_change")), 3)
        c.set_sources({"shop": (KEY, "read")})
        lines_of(c, action="file_change", entry="add source shop", rights=["read"])
        self.assertNotRegex(log_of(c), "argon2|[0-9a-f]{64}")

    def sign_ins(self):
        c = self.cluster
        for name in "Admin", "13912340001", "my secret words":
            fail_sign_in(c, name)
        session = session_headers(c, "admin")
        self.assertEqual(c.http("POST", "/v1/confirm", {"password": "not the password"}, None, session).status, 403)
        lines_of(c, action="confirm", source="account:admin", outcome="DENIED")
        self.assertEqual([(line.get("source"), line["outcome"], line.get("role"))
                          for line in lines_of(c, action="sign_in", by="password")[-4:]],
                         [("account:admin", "DENIED", None), (None, "DENIED", None), (None, "DENIED", None),
                          ("account:admin", "OK", "admin")])
        self.assertNotRegex(log_of(c), "13912340001|secret|not the password")

    def proxy(self):
        c = self.cluster
        for name in "g1", "g1", "admin":
            answer = c.http("GET", "/v1/session", None, None, {"Oneid-Console": "1", "X-User": name})
            self.assertEqual(answer.status, 200)
        lines_of(c, by="proxy", source="account:admin")
        self.assertEqual([line["source"] for line in lines_of(c, by="proxy")], ["account:g1", "account:admin"])

    def links(self):
        """Some pairs share a shard, and some do not."""
        for i in range(8):
            people = link(self.cluster, f"a{i}", f"b{i}")
            line = lines_of(self.cluster, action="link", outcome="OK")[-1]
            self.assertEqual([line["result"], line["merged"]], sorted(people))

    def outage(self):
        c = self.cluster
        c.terminate("router-1")
        before = len(lines_of(c, action="sign_in"))
        session_headers(c, "admin")
        fail_sign_in(c, "g1")
        c.start_router(1)
        lines_of(c, action="sign_in", source="account:g1", outcome="DENIED")
        self.assertEqual([line["outcome"] for line in lines_of(c, action="sign_in")[before:]], ["OK", "DENIED"])

    def test_a_stranger_cannot_flood_the_log(self):
        c = self.cluster
        for i in range(25):
            fail_sign_in(c, f"stranger{i}", f"10.0.0.{i}")
        session_headers(c, "admin")
        lines_of(c, action="sign_in", outcome="OK")

        def failures():
            return lines_of(c, action="sign_in", outcome="DENIED")

        times = [datetime.datetime.fromisoformat(line["time"]) for line in failures()]
        self.assertLessEqual(sum((time - times[0]).total_seconds() < 50 for time in times), 20)
        guess = {"name": "stranger", "password": "not the password"}
        tried = 1
        while c.http("POST", "/v1/session", guess, None, {"Oneid-Console": "1"}).status != 429:
            tried += 1
        c.terminate("gateway-1")  # it counts the open minute first
        self.assertEqual(sum(line.get("attempts", 1) for line in failures()), 25 + tried)

    def test_a_gateway_that_stops_delivers_its_lines_or_says_so(self):
        c = self.cluster
        c.terminate("router-1")
        for _ in range(3):
            session_headers(c, "admin")
        c.start_router(1)
        c.terminate("gateway-1")
        self.assertEqual(log_of(c).count('"sign_in"'), 3)
        self.assertNotIn("audit_lines_lost", c.log("gateway-1"))
        c.start_gateway(1)
        c.wait_gateway(1)
        c.terminate("router-1")
        session_headers(c, "admin")
        c.terminate("gateway-1")
        self.assertIn("audit_lines_lost", c.log("gateway-1"))


class WeComLinesTest(WeComCase):
    def test_sign_ins_by_wecom(self):
        self.sign_in("13912340001")
        self.sign_in("g021")
        lines_of(self.cluster, source="account:g021", role="guide")
        self.assertEqual([(line.get("source"), line["outcome"]) for line in lines_of(self.cluster, by="wecom")],
                         [(None, "DENIED"), ("account:g021", "OK")])
        self.assertNotIn("13912340001", log_of(self.cluster))


class AuditPageTest(ConsoleTest):
    options = OPTIONS
    accounts = [("admin", "admin")]

    def search(self, b, text, n):
        def rows():
            return b.script("return [...document.querySelectorAll('tbody tr')].map((row) => row.innerText)")

        b.fill(SEARCH, "no such words")
        b.see("Nothing here")
        b.fill(SEARCH, text)
        b.wait(lambda: len(rows()) == n, f"{text} finds {n} rows")
        return rows()

    def test_an_admin_finds_what_the_page_shows(self):
        c = self.cluster
        add_account(c, "cashier1", "desk", "--in-cluster", "--fields", "member,name,points", "--daily", "points=200")
        kept, merged = sorted(link(c, "m1", "m2"))
        c.wait(lambda: c.http("POST", "/v1/session", {"name": "cashier1", "password": PASSWORD}, None,
                              {"Oneid-Console": "1"}).status == 200, "the gateway has the account")
        cashier = session_headers(c, "cashier1")
        gift = {"request_id": "r1", "reason": "goodwill", "counters": {"points": 100}}
        for path, body in ("people/adjust", gift), ("people/graph", {}), ("profiles", {}):
            answer = c.http("POST", f"/v1/{path}", {"key": "member:m1", **body}, None, cashier)
            self.assertEqual(answer.status, 200, answer.body)
        fail_sign_in(c, "admin")
        lines_of(c, action="sign_in", source="account:admin")
        c.terminate("router-1")  # it writes its summaries
        c.start_router(1)
        c.wait_gateway(1)
        reads = lines_of(c, action="reads", source="account:cashier1")
        self.assertEqual({field for line in reads for field in line["fields"]},
                         {"id:member", "trait:name", "trait:points"})

        b = self.browser("admin")
        b.open("settings", "audit")
        b.see("add account cashier1 · role Service desk · rights Read", "Sees only: ", "Daily allowances: points 200",
              "by password · wrong password")
        self.assertNotRegex(b.text(), "Begun|Unfinished")
        for text in "Goodwill", "Points +100", "客户关怀", "Cashier1 GOODWILL":
            [row] = self.search(b, text, 1)
            self.assertEqual(row.count(kept), 1)
        [row] = self.search(b, merged, 1)
        self.assertIn(f"person {kept} · merged with {merged}", row)
        c.events([{"ids": {"member": "m3", "phone": "13900000100"}}])
        admin, keys = session_headers(c, "admin"), {"key": "member:m3", "to": "phone:13900000200"}
        token = c.http("POST", "/v1/people/preview", {"action": "current", **keys}, None, admin).json["token"]
        c.http("POST", "/v1/people/current", {**keys, "token": token, "reason": "new_number"}, None, admin)
        b.click("Refresh")
        self.assertNotIn("link-", self.search(b, "更换手机号", 1)[0])
        self.assertIn("Sign in Failed", " ".join(self.search(b, "admin 登录 失败", 1)[0].split()))
        b.click("With reads")
        self.assertNotRegex(" ".join(self.search(b, "cashier1 summary", len(reads))), "(?i)phone|birth")
        b.see("only in identity graphs and previews")
        b.check_access()

        summary = json.dumps({**reads[0], "source": "other", "fields": ["x" * 1000]}, separators=(",", ":"))
        with pathlib.Path(c.folder, "data", "router-1.audit.jsonl").open("ab", buffering=0) as f:
            f.write(f"{summary}\n".encode() * 3000)  # more than three requests read
        b.click("With reads")
        self.search(b, "Goodwill", 1)


if __name__ == "__main__":
    unittest.main()
