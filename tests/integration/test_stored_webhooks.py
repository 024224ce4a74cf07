"""Webhooks of the directory, which post to receivers of the test, and the audit log over HTTP."""
import json
import pathlib
import unittest

from browser import add_account, confirmed, session_headers
from described import Described
from harness import KEY, PATIENT, Cluster
from test_push import SECRET, Receiver, signature
from test_watch import tagged


class SettingsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.receiver = Receiver()
        cls.addClassCleanup(cls.receiver.close)
        cls.host = f"http://127.0.0.1:{cls.receiver.server_port}"
        targets = [{"url": f"{cls.host}/hooks/", "networks": ["127.0.0.1"]}, {"url": f"{cls.host}/public/"}]
        filed = [{"name": "filed", "url": cls.receiver.url, "secret_file": "secret"}]
        cls.targets = f"webhook_targets: {json.dumps(targets)}"
        c = cls.cluster = Cluster(nodes=1, shards=2, routers=2, gateways=2, gateway_options="console: true",
                                  sections=f"accounts: ./accounts.yml\n{cls.targets}\nwebhooks: {json.dumps(filed)}",
                                  secure=True)
        cls.addClassCleanup(c.stop)
        pathlib.Path(c.folder, "secret").write_text(SECRET, encoding="ascii")
        add_account(c, "boss", "admin")
        c.start()
        cls.api, cls.session = Described(c.gateway_ports[0], ""), session_headers(c, "boss")

    def setUp(self):
        self.headers = confirmed(self.cluster, self.session)

    def call(self, method, url, body=None, status=200):
        return self.api.call(method, url, body, status, headers=self.headers).body

    def put(self, name, path=None, status=200, **body):
        return self.call("PUT", f"/v1/webhooks/{name}", {**body, **({"url": self.host + path} if path else {})}, status)

    def remove(self, name):
        self.call("DELETE", f"/v1/webhooks/{name}", status=204)

    def shown(self, name):
        return next(w for w in self.call("GET", "/v1/webhooks")["webhooks"] if w["name"] == name)

    def reached(self, path, person):
        """Waits for a post about the person, and returns its head and body."""
        def found():
            return [p[1:] for p in list(self.receiver.posts) if p[0] == path and f"138{person:08d}".encode() in p[2]]
        self.cluster.wait(found, f"{path} hears of person {person}")
        return found()[0]

    def settle(self):
        """A list makes a gateway fetch the directory."""
        self.assertEqual(self.cluster.http("GET", "/v1/webhooks", None, None, self.headers, 2).status, 200)

    def wait_finding(self, text):
        self.cluster.wait(lambda: text in self.cluster.ctl("check", check=False).stdout, text)

    def test_a_webhook_starts_changes_and_ends_without_a_restart(self):
        c, vips = self.cluster, {"segment": "vips", "ids": ["phone"]}
        c.ctl("segment", "define", "vips", "tag(vip)")
        made = self.put("crm", "/hooks/a?token=hidden", **vips)
        c.events([tagged(1, "vip")])
        head, body = self.reached("/hooks/a?token=hidden", 1)
        self.assertEqual(head["webhook-signature"], signature(made["secret"], head, body))
        c.wait(lambda: self.shown("crm")["state"] == "ok", "it is well")
        self.assertEqual(self.shown("crm")["host"], self.host)
        self.assertIn("crm: ok", c.ctl("webhook", "list").stdout)
        for file in pathlib.Path(c.folder, "data").rglob("*.audit.jsonl"):
            self.assertNotIn("hidden", file.read_text(encoding="utf-8"))

        self.receiver.mode = 503
        self.addCleanup(setattr, self.receiver, "mode", 200)
        c.events([tagged(2, "vip")])
        refused, _ = self.reached("/hooks/a?token=hidden", 2)
        moved = self.put("crm", "/hooks/b", version=made["version"], new_secret=True, **vips)
        head, body = self.reached("/hooks/b", 2)
        self.receiver.mode = 200
        self.assertEqual(head["webhook-id"], refused["webhook-id"])
        self.assertEqual(head["webhook-signature"], signature(moved["secret"], head, body))
        self.put("crm", status=409, version=made["version"], **vips)
        self.put("crm", "/hooks/b", status=409, **vips)

        c.ctl("segment", "define", "fans", "tag(fan)")
        self.assertNotIn("secret", self.put("crm", version=moved["version"], segment="fans", ids=["phone"]))
        c.events([tagged(3, "fan"), tagged(4, "vip")])
        self.reached("/hooks/b", 3)
        self.remove("crm")
        self.put("crm", "/hooks/c", **vips)
        c.events([tagged(5, "vip")])
        self.reached("/hooks/c", 5)
        self.assertFalse([p for p in self.receiver.posts if b"13800000004" in p[2]])
        c.ctl("webhook", "restart", "crm", "start", "--yes")
        self.reached("/hooks/c", 4)
        self.remove("crm")
        c.wait(lambda: "crm" not in c.ctl("webhook", "list").stdout, "it is gone")
        self.assertLessEqual(self.api.operations_of("webhooks"), self.api.succeeded)

    def test_steps_follow_their_webhook(self):
        c = self.cluster
        made = self.put("sms", "/hooks/sms", ids=["phone"], cap={"posts": 2, "per": "7d"})
        text = json.dumps({"when": "tag(new)", "from": "start",
                           "steps": [{"name": "hello", "post": "sms", "service": True}]})
        c.ctl("automation", "define", "welcome", "-", *PATIENT, data=text)
        self.assertEqual([w["name"] for w in self.call("GET", "/v1/automations")["webhooks"]], ["filed", "sms"])
        c.events([tagged(11, "new")])
        head, body = self.reached("/hooks/sms", 11)
        self.assertEqual(head["webhook-signature"], signature(made["secret"], head, body))
        self.remove("sms")
        self.settle()
        c.events([tagged(12, "new")])
        self.wait_finding("no webhook for steps called sms")
        self.put("sms", "/hooks/other", ids=["phone"])
        self.reached("/hooks/other", 12)

    def test_bad_requests_are_refused(self):
        for name, path, body, status, code in [
                ("a", "/other", {}, 403, "target_not_allowed"), ("a", "/hooks/../other", {}, 403, "target_not_allowed"),
                ("filed", "/hooks/", {}, 409, "in_file"), ("a", "/hooks/", {"version": 9}, 409, "conflict"),
                ("a", None, {}, 400, "invalid"), ("A", "/hooks/", {}, 400, "invalid"),
                *[("a", "/hooks/", more, 400, "invalid") for more in (
                    {"secret_file": "secret"}, {"ca_file": "secret"}, {"topic": "t"}, {"origin": 1},
                    {"ids": ["nothing"]}, {"consent": "no.such"}, {"parallel": 0})]]:
            with self.subTest(name=name, path=path, body=body):
                self.assertEqual(self.put(name, path, status, **body)["error"]["code"], code)
        for text in (b"", b"[]", b"{"):
            self.call("PUT", "/v1/webhooks/a", text, 400)
        self.call("DELETE", "/v1/webhooks/a", status=404)
        self.call("DELETE", "/v1/webhooks/filed", status=409)
        self.api.call("PUT", "/v1/webhooks/a", {"url": f"{self.host}/hooks/"}, 403, headers=self.session)
        for url in ("/v1/webhooks", "/v1/audit"):
            self.api.get(url, key=KEY, status=403)
        for query in ("cursor=1", "limit=0", "reads=1", "other=1"):
            self.call("GET", f"/v1/audit?{query}", status=400)

    def restart_gateways(self, text):
        c = self.cluster
        c.terminate("gateway-1", "gateway-2")
        pathlib.Path(c.file).write_text(text, encoding="utf-8")
        for i in (1, 2):
            c.start_gateway(i)
            c.wait_gateway(i)

    def test_posts_need_a_listed_network_and_a_target(self):
        c = self.cluster
        c.ctl("segment", "define", "near", "tag(near)")
        self.put("near", "/public/", segment="near")
        c.events([tagged(21, "near")])
        self.wait_finding("is not public")
        text = pathlib.Path(c.file).read_text(encoding="utf-8")
        self.addCleanup(self.restart_gateways, text)
        self.restart_gateways(text.replace(self.targets, ""))
        self.assertEqual(self.shown("near")["state"], "off")
        self.put("other", "/hooks/", 403)
        self.wait_finding("no gateway delivers webhook near")
        self.assertFalse([p for p in self.receiver.posts if p[0] == "/public/"])
        self.remove("near")

    def pages(self, query):
        pages = [self.call("GET", f"/v1/audit?{query}")]
        while pages[-1]["cursor"]:
            pages.append(self.call("GET", f"/v1/audit?{query}&cursor={pages[-1]['cursor']}"))
        return [item for page in pages for item in page["lines"]], sum(page["damaged"] for page in pages)

    def test_the_audit_log_is_merged_and_paged(self):
        c = self.cluster
        for i in range(5):
            c.ctl("segment", "define", f"logged{i}", "true", router=i % 2 + 1)
        log = pathlib.Path(c.folder, "data", "router-1.audit.jsonl")
        summary = {**json.loads(log.read_bytes().splitlines()[-1]), "action": "reads", "fields": ["x" * 1000]}
        with log.open("ab", buffering=0) as f:  # more than two requests read
            f.write((json.dumps(summary, separators=(",", ":")) + "\n").encode() * 2000 + b'{"logged\n')
        lines, damaged = self.pages("limit=2&contains=logged")
        self.assertEqual([(item["router"], item["line"]["segment"]) for item in lines],
                         [(i % 2 + 1, f"logged{i}") for i in reversed(range(5))])
        self.assertEqual(damaged, 1)
        self.assertEqual(len(self.pages("limit=10000&reads=true&contains=xxxxx")[0]), 2000)
        look, = self.call("GET", "/v1/audit?reads=true&contains=audit_lines&limit=1")["lines"]
        self.assertEqual(look["line"]["source"], "account:boss")

        log.unlink()
        log.mkdir()
        self.addCleanup(log.rmdir)
        page = self.call("GET", "/v1/audit?contains=logged")
        self.assertEqual(([m["router"] for m in page["missing"]], len(page["lines"])), ([1], 2))
