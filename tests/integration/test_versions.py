"""Each route that edits a stored thing compares the version that its caller has read."""
import json
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from browser import add_account, confirmed, session_headers
from harness import Cluster

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 1, normalize: phone}
traits:
  - {name: points, type: counter}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    lines: {sku: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
consents: {marketing: [sms]}
tables:
  products: {for: [order.line.sku], columns: {price: number}}
"""
TARGET = "http://127.0.0.1:9/"  # no automation posts to the webhook, so nothing is sent
SECTIONS = f"accounts: ./accounts.yml\nwebhook_targets: [{{url: '{TARGET}', networks: [127.0.0.1]}}]"
STEPS = [{"name": "mark", "tag": ["seen"]}]


class Thing(NamedTuple):
    """`body` gives another definition for each number. `actions` are its routes that take POST."""
    body: Callable[[int], dict]
    actions: tuple[str, ...] = ()
    is_in_body: bool = False  # the version of a PUT


# A template needs the channel `sms`, which the test makes first.
THINGS = {
    "segments": Thing(lambda n: {"expr": f"points > {n}"}),
    "traits": Thing(lambda n: {"measure": f"points + {n}"}),
    "automations": Thing(lambda n: {"when": f"points > {n}", "steps": STEPS}, ("resume", "end")),
    "campaigns": Thing(lambda n: {"audience": f"points > {n}", "steps": STEPS}, ("pause", "resume", "end")),
    "predictions": Thing(lambda n: {"title": f"t{n}", "will": "count(order, 30d) >= 1", "within": "30d",
                                    "for": "count(order, 60d) >= 1", "consent": "none"}),
    "recommenders": Thing(lambda n: {"title": f"t{n}", "of": "order.line.sku", "consent": "none", "lists": {"a": {}}}),
    "coupon-kinds": Thing(lambda n: {"title": f"t{n}", "off": 5, "valid": {"days": 7}}),
    "reports": Thing(lambda n: {"kind": "report", "expr": "true", "options": {"n": n}}),
    "templates": Thing(lambda n: {"channel": "sms", "text": f"t{n}"}),
    "accounts": Thing(lambda n: {"role": "desk", "daily": {"points": n}, "password": False}, is_in_body=True),
    "sources": Thing(lambda n: {"rights": ["write"], "rate": n}, is_in_body=True),
    "webhooks": Thing(lambda n: {"url": TARGET, "timeout_seconds": 1 + n % 30}, is_in_body=True),
    "channels": Thing(lambda n: {"provider": "trial", "ids": ["phone"], "consent": "marketing.sms", "price": n},
                      is_in_body=True),
}
OWN_CODES = {"templates": "template_changed", "webhooks": "webhook_changed", "channels": "webhook_changed"}
# These name what they replace in their own way, and each has a method below.
SINGULAR = {"PUT /v1/schema": "schema", "PUT /v1/labels": "labels", "POST /v1/tables/{table}/rows": "rows"}
# The paths are beneath /v1, unless they begin with a slash. The method is POST, unless one is given.
UNVERSIONED = {
    "It only reads.": """profiles profiles/{key} people/search people/graph people/why people/statement people/reveal
        people/preview people/receipt people/export tables/{table}/read names coupons/report segments/count
        segments/list segments/breakdown segments/overlap segments/report segments/top schema/preview
        templates/{name}/preview predictions/{name}/explain recommendations export points/report
        imports/preview tables/{table}/imports/preview segments/{name}/watch watch wecom/signature""",
    "It adds events, which are merged by their times.": """events checkout imports batch import b identify track page
        screen group alias i t p s g a /beacon/v1/batch /sa /sa.gif /debug wecom/events wecom/contact
        channels/{name}/receipts/{token}""",
    "It is about one person, and has a request id or can succeed only once.": """people/adjust people/redeem me/redeem
        people/enrol people/claim coupons/{number}/use coupons/{number}/cancel""",
    "A repeat goes on where a failure left, and else changes nothing.": "people/current",
    "It has the token of a preview in place of a version.": "people/unlink people/link people/free people/erase",
    "It is a job on the members of a condition, and edits no definition.": "segments/tag segments/update",
    "It loads another system's data, which is the truth.": "stock tables/{table}/imports",
    "It is about the caller's session, and a new password needs the old one.":
        "session DELETE:session confirm PUT:session/password",
    "It leaves the definition as it is.": """automations/{name}/test predictions/{name}/train
        recommenders/{name}/train""",
    "Stopping must always succeed.": "automations/{name}/pause",
    "It names the training by `ended_ms`.": "predictions/{name}/accept",
    "It is one decision about something that cannot be edited.":
        "imports/{id}/undo feeds/{name}/queries/{query}/confirm",
}


def route_of(word):
    method, _, path = word.rpartition(":")
    return f"{method or 'POST'} {path if path[0] == '/' else '/v1/' + path}"


def routes_of(kind):
    path = f"/v1/{kind}/{{name}}"
    return [f"PUT {path}", *(f"POST {path}/{action}" for action in THINGS[kind].actions), f"DELETE {path}"]


class VersionsTest(unittest.TestCase):
    def test_each_changing_route_refuses_a_stale_version(self):
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=2, schema=SCHEMA, secure=True, sections=SECTIONS,
                                   gateway_options="console: true")
        self.addCleanup(c.stop)
        add_account(c, "admin", "admin")
        c.start()
        self.sessions = {gateway: session_headers(c, "admin", gateway=gateway) for gateway in (1, 2)}
        self.ok("PUT", "/v1/channels/sms", THINGS["channels"].body(1))
        self.walk_the_description()
        for kind in THINGS:
            with self.subTest(kind):
                self.edit(kind)
        for name in (*SINGULAR.values(), "leaving_out", "leaving_out_at_once"):
            with self.subTest(name):
                getattr(self, name)()

    def call(self, method, path, body=None, gateway=1):
        answer = self.cluster.http(method, path, body, None, self.sessions[gateway], gateway)
        if answer.status == 403 and answer.json["error"]["code"] == "needs_password":
            answer = self.cluster.http(method, path, body, None, self.confirm(gateway), gateway)
        return answer

    def confirm(self, gateway):
        self.sessions[gateway] = confirmed(self.cluster, self.sessions[gateway], gateway=gateway)
        return self.sessions[gateway]

    def ok(self, *request):
        answer = self.call(*request)
        self.assertIn(answer.status, (200, 204), (request, answer.body))
        return answer.body and answer.json

    def conflict(self, *request):
        answer = self.call(*request)
        self.assertEqual(answer.status, 409, (request, answer.body))
        self.assertEqual(answer.json["error"]["code"], "conflict", request)
        return [part.get("code") for part in answer.json["error"].get("message_parts", ())]

    def race(self, requests):
        """Sends them at once, through both gateways. Gives their statuses."""
        with ThreadPoolExecutor(len(requests)) as pool:
            return list(pool.map(lambda i: self.call(*requests[i], 1 + i % 2).status, range(len(requests))))

    def walk_the_description(self):
        description = self.ok("GET", "/v1/openapi.json")
        changing = {f"{method.upper()} {path}": operation for path, item in description["paths"].items()
                    for method, operation in item.items() if method in ("put", "post", "delete", "patch")}
        versioned = [route for kind in THINGS for route in routes_of(kind)]
        excused = [route_of(word) for words in UNVERSIONED.values() for word in words.split()]
        with self.subTest("A new route takes a version, or gets its reason in UNVERSIONED"):
            self.assertCountEqual([*versioned, *SINGULAR, *excused], changing)
        for kind, thing in THINGS.items():
            with self.subTest(f"The routes of {kind} describe the parameter"):
                for route in routes_of(kind)[thing.is_in_body:]:
                    self.assertRegex(json.dumps(changing[route]["parameters"]), '"name": "version"|/version"', route)

    def edit(self, kind):
        thing, name = THINGS[kind], "my_" + kind.replace("-", "_")
        path = f"/v1/{kind}/{name}"

        def put(n, version):
            if thing.is_in_body:
                return "PUT", path, {**thing.body(n), **({"version": version} if version else {})}
            return "PUT", f"{path}?version={version}", thing.body(n)

        def read(gateway):
            listing = self.ok("GET", f"/v1/{kind}", None, gateway)[kind.removeprefix("coupon-")]
            version, = (entry["version"] for entry in listing if entry["name"] == name)
            self.assertTrue(0 < version < 2 ** 53, version)
            return version

        self.ok(*put(1, 0))
        stale = read(1)
        self.conflict(*put(2, 0), 2)
        self.ok(*put(2, stale), 2)
        fresh = read(2)
        self.assertNotEqual(fresh, stale)
        for route in routes_of(kind)[1:]:
            method, pattern = route.split()
            codes = self.conflict(method, f"{pattern.format(name=name)}?version={stale}")
            if kind in OWN_CODES:
                self.assertIn(OWN_CODES[kind], codes)
        self.conflict(*put(3, stale))
        self.assertEqual(read(2), fresh)
        for round_ in (1, 2, 3):
            statuses = self.race([put(10 * round_ + i, fresh) for i in range(6)])
            self.assertEqual(statuses.count(409), 5, statuses)
            winner, = (i for i, status in enumerate(statuses) if status in (200, 204))
            fresh = read(1 + winner % 2)
        if not thing.is_in_body:
            one = self.ok("GET", path, None, 1 + winner % 2)
            self.assertEqual((one[kind][0] if kind in one else one.get("campaign", one))["version"], fresh)
            self.assertEqual(self.call(*put(4, "-1")).status, 400)
        self.ok("DELETE", f"{path}?version={fresh}")
        self.conflict(*put(5, fresh), 2)

    def schema(self):
        def put(name, version):
            return "PUT", "/v1/schema", {"add": {"traits": [{"name": name, "type": "enum"}]}, "replaces": version}

        stale = self.ok("GET", "/v1/schema")["version"]
        self.ok(*put("first", stale))
        self.conflict(*put("second", stale), 2)

    def labels(self):
        def put(key, text, old=None):
            return "PUT", "/v1/labels", {"labels": {key: {"en": text}}, "replaces": {key: old and {"en": old}}}

        keys = [f"tag.t{i}" for i in range(8)]
        self.assertEqual(self.race([put(key, key) for key in keys]), [200] * 8)
        self.conflict(*put("tag.t0", "late"))
        self.assertCountEqual(self.race([put("tag.t0", f"n{i}", "tag.t0") for i in range(6)]), [200] + [409] * 5)
        labels = self.ok(*put("tag.t1", "new", "tag.t1"))["labels"]
        self.assertEqual([labels[key]["en"] for key in keys[1:]], ["new", *keys[2:]])

    def rows(self):
        def post(price):
            return "POST", "/v1/tables/products/rows", {"rows": [{"key": "N1", "price": price, "if_version": 0}]}

        self.ok(*post(1))
        self.conflict(*post(2), 2)

    def leaving_out(self):
        """A stale edit leaves nobody out. A pause keeps the version, and a resume and an end take it."""
        def edit(version, leaves_out):
            return "PUT", f"{path}?version={version}&leave_out={leaves_out}", THINGS["automations"].body(1)

        path = "/v1/automations/welcome"
        self.cluster.events([{"ids": {"member": "m1"}, "counters": {"points": 5}}])
        self.ok("PUT", path, THINGS["automations"].body(100))
        stale = self.ok("GET", path)["version"]
        self.ok("PUT", path, THINGS["automations"].body(200))
        self.conflict(*edit(stale, "true"))
        fresh = self.ok("GET", path)["version"]
        self.ok("POST", f"{path}/pause")
        self.ok("POST", f"{path}/resume?version={fresh}")
        self.ok(*edit(fresh, "false"))
        self.cluster.wait(lambda: self.cluster.count("tag(seen)") == 1, "the member enters")
        self.ok("POST", f"{path}/end?version={self.ok('GET', path)['version']}")

    def leaving_out_at_once(self):
        """Before it leaves people out, an edit saves the old text to test its right. That undoes no other edit."""
        self.ok("PUT", "/v1/segments/rich", {"expr": "points > 1000"})
        self.ok("PUT", "/v1/automations/greet", {"when": "segment(rich) or points > 1000", "steps": STEPS})
        edits = {"/v1/segments/rich": THINGS["segments"].body,
                 "/v1/automations/greet": lambda n: {"when": f"segment(rich) or points > {n}", "steps": STEPS}}
        for limit, (path, body) in zip((900, 800, 700, 600), [*edits.items()] * 2):
            self.cluster.events([{"ids": {"member": f"r{limit}"}, "counters": {"points": limit + 50}}])
            read = self.ok("GET", path)
            version = read.get("segments", [read])[0]["version"]
            statuses = self.race([("PUT", f"{path}?version={version}&leave_out=true", body(limit + i))
                                  for i in range(8)])
            self.assertCountEqual(statuses, [200] + [409] * 7)
            self.assertIn(f"points > {limit + statuses.index(200)}", json.dumps(self.ok("GET", path)))


if __name__ == "__main__":
    unittest.main()
