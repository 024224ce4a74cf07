"""The Segment and Sensors protocols: by hand, and through the real SDKs of tests/sdks."""
import base64
import concurrent.futures
import gzip
import http.server
import json
import os
import re
import shutil
import signal
import subprocess
import threading
import time
import unittest
import urllib.parse

from harness import KEY, LONG, PATIENT, WAIT_S, Cluster

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
CASES = os.path.join(ROOT, "tests/cases")
MODULES = os.path.join(ROOT, "build/sdks/node_modules")
SLOW_KEY = "one-event-a-second"
SOURCES = {"shop": (KEY, "write"), "slow": (SLOW_KEY, "write", 1)}
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
MINI_PROGRAM = {"Content-Type": "text/plain"}


def shipped_schema(file="cluster.yml"):
    with open(os.path.join(ROOT, file), encoding="utf-8") as f:
        text = f.read()
    return text[text.index("\nidentities:"):text.index("\nlimits:")]


def small_schema():
    """It has no earning rules, consents, tables or walk-ins."""
    return shipped_schema("tests/support/cluster.yml")


def form(records, name="data_list"):
    return urllib.parse.urlencode({name: base64.b64encode(gzip.compress(json.dumps(records).encode())), "gzip": 1})


def order(user, message_id, **more):
    return {"type": "track", "userId": user, "messageId": message_id, "event": "Order Completed",
            "properties": {"total": 10}, **more}


class SdkTest(unittest.TestCase):
    options = {"nodes": 1, "shards": 2}
    schema = small_schema()

    def setUp(self):
        self.cluster = Cluster(schema=self.schema, gateways=1, sources=SOURCES, **self.options).start()
        self.addCleanup(self.cluster.stop)
        self.port = self.cluster.gateway_ports[0]
        self.url = self.cluster.url()

    def request(self, method, path, body=None, headers=None):
        return self.cluster.http(method, path, body, key=None, headers=headers)

    def segment(self, path, body, key=KEY, **headers):
        headers["Authorization"] = "Basic " + base64.b64encode(f"{key}:".encode()).decode()
        return self.request("POST", path, body if isinstance(body, bytes) else json.dumps(body), headers)

    def sensors(self, records, key=KEY, headers=FORM):
        return self.request("POST", f"/sa?project=default&token={key}", form(records), headers)

    def ok(self, answer):
        self.assertEqual(answer.status, 200, answer.body)
        return answer

    def get(self, key):
        return self.cluster.json("get", key, *PATIENT)

    def orders(self, key):
        metric = self.get(key)["metrics"]["order"]
        return metric["count"], metric["sums"]["amount"]

    def ignored(self):
        return {row["what"] for row in self.cluster.json("ignored")["ignored"]}


class ProtocolTest(SdkTest):
    schema = shipped_schema()

    def test_segment_paths_keys_and_answers(self):
        for path in ["track", "t"]:
            call = order("u", path)
            del call["type"]
            self.assertEqual(json.loads(self.ok(self.segment(f"/v1/{path}", call)).body), {"success": True})
        for path in ["batch", "import", "b"]:
            self.ok(self.segment(f"/v1/{path}", {"batch": [order("u", path), order("u", "t")]}))
        for name in ["identify", "page", "screen", "group", "alias"]:
            for path in [name, name[0]]:
                self.ok(self.segment(f"/v1/{path}", {"userId": "u", "anonymousId": f"via-{path}"},
                                     **{"X-Strict-Mode": "1"}))
        packed = gzip.compress(json.dumps({"batch": [order("u", "packed")]}).encode())
        self.ok(self.segment("/v1/batch", packed, **FORM, **{"Content-Encoding": "gzip"}))
        # A full batch of analytics-node 3.0.0, whose key comes last in the body.
        large = [order("u", "large", context={"note": "x" * 30000})] * 16
        self.ok(self.request("POST", "/v1/batch", json.dumps({"batch": large, "writeKey": KEY})))
        self.assertEqual(self.orders("user:u"), (7, 70))
        self.assertEqual(len(self.get("user:u")["identities"]["anon"]), 10)
        self.assertEqual(self.ignored(), {"event: unknown event 'page'", "event: unknown event 'screen'",
                                          "group: groups and their traits are not stored"})

        self.assertEqual(self.segment("/v1/batch", {"batch": [order("u", "no")]}, key="wrong").status, 401)
        self.assertEqual(self.segment("/v1/batch", b'{"batch":[').status, 400)
        self.assertEqual(self.segment("/v1/track", b'{"userId":u}').status, 400)
        mixed = {"batch": [order(None, "nobody"), order("u", "good"), order("u", "old", timestamp="1970-01-02T00:00Z")]}
        self.ok(self.segment("/v1/batch", mixed))
        strict = self.segment("/v1/batch", mixed, **{"X-Strict-Mode": "1"})
        self.assertEqual((strict.status, [e["index"] for e in json.loads(strict.body)["errors"]]), (400, [0, 2]))
        self.assertEqual(self.orders("user:u"), (8, 80))

        settings = self.ok(self.request("GET", f"/v1/projects/{KEY}/settings"))
        self.assertEqual(json.loads(settings.body)["integrations"]["Segment.io"],
                         {"apiKey": KEY, "apiHost": f"127.0.0.1:{self.port}/v1", "protocol": "http"})
        self.assertEqual(self.request("GET", "/v1/projects/wrong/settings").status, 401)
        preflight = self.request("OPTIONS", "/v1/t", headers={
            "Origin": "https://shop.example", "Access-Control-Request-Method": "POST",
            "Access-Control-Request-Headers": "authorization,content-type,x-retry-count"})
        self.assertIn("x-retry-count", preflight.headers["Access-Control-Allow-Headers"].lower())
        self.assertNotIn(KEY, self.cluster.log("gateway-1"))

    def test_retries_with_wrong_clocks_and_shared_devices(self):
        call = order("u", None, timestamp="2020-01-01T00:00:00Z")
        record = {"type": "profile_increment", "login_id": "u", "time": 5000, "properties": {"points": 7}}
        for minute in range(3):
            self.ok(self.segment("/v1/batch", {"batch": [call], "sentAt": f"2020-01-01T00:0{minute}:00Z"}))
            self.ok(self.sensors([{**record, "_flush_time": 5000 + minute * 60000}]))
        self.assertEqual(self.get("user:u")["counters"], {"points": 7 + 10, "year_spend": 10})  # the order earns 10
        self.assertEqual(self.cluster.count("count(order, 2d) = 1"), 1)

        self.ok(self.segment("/v1/track", {"anonymousId": "tablet", "event": "Product Viewed"}))
        for who in [{"userId": "anna"}, {"userId": "bert"}, {"traits": {"phone": "13900110001"}}]:
            self.ok(self.segment("/v1/identify", {"anonymousId": "tablet", **who}))
        people = [self.get(key) for key in ["user:anna", "user:bert", "phone:13900110001"]]
        self.assertEqual([list(p["metrics"]) for p in people], [["view"], [], []])
        self.assertEqual(len({p["one_id"] for p in people}), 3)

    def test_sensors_paths_and_profile_operations(self):
        now = int(time.time() * 1000)
        ids = {"$identity_login_id": "u", "$identity_mp_wx01_openid": "o"}
        steps = [("profile_set", {"city": "武汉", "name": "小米", "$os": "iOS"}), ("profile_set_once", {"city": "北京"}),
                 ("profile_append", {"interests": ["tea"]}), ("profile_append", {"interests": ["go"]}),
                 ("profile_unset", {"name": True}), ("profile_increment", {"growth": 5})]
        self.ok(self.sensors([{"type": kind, "identities": ids, "time": now + i, "properties": properties}
                              for i, (kind, properties) in enumerate(steps)]))
        bind = {"type": "track_id_bind", "event": "$BindID", "identities": {**ids, "$identity_mobile": "13900110002"}}
        pixel = self.ok(self.request("GET", f"/sa.gif?project={KEY}&{form(bind, 'data')}&ext=crc%3D1"))
        self.assertEqual((pixel.body[:6], pixel.headers["Access-Control-Allow-Origin"]), (b"GIF89a", "*"))
        unbind = {"type": "track_id_unbind", "identities": {"$identity_mobile": "13900110002"}}
        self.ok(self.request("POST", f"/sa.gif?token={KEY}", form(unbind, "data"), MINI_PROGRAM))
        person = self.get("phone:13900110002")
        self.assertEqual(sorted(person["traits"].pop("interests")), ["go", "tea"])
        self.assertEqual((person["traits"], person["counters"]), ({"city": "武汉"}, {"growth": 5}))
        self.assertEqual(self.ignored(), {"traits: profile_set_once needs merge: first for 'city'",
                                          "track_id_unbind: not applied; use oneidctl free"})
        self.assertEqual(self.sensors([bind], key="wrong").status, 403)
        self.assertEqual(self.request("POST", f"/sa?token={KEY}", "data=!", FORM).status, 400)

    def test_overload_and_outage_get_the_answer_that_keeps_the_events(self):
        record = [{"type": "profile_set", "distinct_id": "d"}]

        def check(key, segment_status):  # side by side, since each may wait for a deadline
            with concurrent.futures.ThreadPoolExecutor() as pool:
                android = pool.submit(self.sensors, record, key)
                mini_program = pool.submit(self.sensors, record, key, MINI_PROGRAM)
                answer = self.segment("/v1/track", order("u", "m"), key=key)
            self.assertEqual(answer.status, segment_status)
            self.assertGreaterEqual(int(answer.headers["Retry-After"]), 1)
            self.assertEqual("X-RateLimit-Reset" in answer.headers, segment_status == 429)
            self.assertEqual(android.result().status, 503)
            self.assertRaises(ConnectionError, mini_program.result)

        self.ok(self.sensors(record * 300, SLOW_KEY))  # minutes of that source's rate
        check(SLOW_KEY, 429)
        self.cluster.kill("node-1")
        check(KEY, 503)

    def test_schema_and_mapping_change_without_a_restart(self):
        serial = iter(range(10 ** 6))

        def counts():
            user = f"u{next(serial)}"
            self.ok(self.segment("/v1/track", {"userId": user, "event": "Sent Back"}))
            return "refund" in self.get(f"user:{user}")["metrics"]

        self.assertFalse(counts())
        with open(self.cluster.file, encoding="utf-8") as f:
            text = f.read().replace("\nevents:\n", "\nevents:\n  refund: {metrics: [count], keep_days: 9}\n")
        with open(self.cluster.file + ".new", "w", encoding="utf-8") as f:
            f.write(text + "\nmapping: {events: {sent back: refund}}\n")
        os.replace(self.cluster.file + ".new", self.cluster.file)
        self.cluster.ctl("schema", "apply", "--yes")
        self.cluster.wait(counts, "the new event counts")

    def test_cases_08_and_12(self):
        # Three of oneid's own events have a part that cannot be stored. The SDK's call counts without such parts.
        for name, refused in (("08-segment-call.jsonl", ["3", "4", "6"]), ("12-cut-emoji.jsonl", [])):
            out = self.cluster.ctl("import", os.path.join(CASES, name), check=False)
            self.assertEqual(sorted(re.findall(r"^line (\d+):", out.stderr, re.M)), refused, out.stderr)
        with open(os.path.join(CASES, "08-segment-call.jsonl"), "rb") as f:
            self.ok(self.segment("/v1/track", f.readline()))  # the same message again
        self.assertEqual(self.orders("customer:c08-u"), (3, 298.5))
        self.assertEqual(self.get("anon:c08-anon")["one_id"], self.get("customer:c08-u")["one_id"])
        with open(os.path.join(CASES, "12-cut-emoji.jsonl"), encoding="utf-8") as f:
            for line in map(json.loads, f):
                who, traits, amount = line["ids"]["openid"], line["traits"], line["event"]["amount"]
                self.ok(self.segment("/v1/track", order(who, line["message_id"], context={"traits": traits},
                                                        properties={"total": amount})))
                self.ok(self.segment("/v1/identify", {"userId": who, "traits": traits}))
                self.ok(self.sensors([{"type": "track", "event": "order", "distinct_id": who,
                                       "properties": {"amount": amount, **traits}}]))
        for key in ["openid:c12-o", "user:c12-o", "anon:c12-o"]:
            self.assertEqual(self.orders(key), (2, 100))
        self.assertEqual(self.get("user:c12-o")["traits"]["name"], "a\ufffdb")

    def test_import_takes_segment_calls(self):
        lines = "\n".join(map(json.dumps, [order("u", "1"), order("u", "1"), {"type": "track", "userId": "u"}]))
        summary = self.cluster.json("import", "-", data=lines, check=False)
        self.assertEqual([summary[k] for k in ["accepted", "duplicates", "rejected"]], [1, 1, 1])
        self.cluster.kill("router-1")
        out = self.cluster.ctl("import", "-", "--deadline", "200", data=lines, check=False)
        self.assertIn("all lines up to 0 are settled", out.stderr)


class Sender:
    """tests/sdks/send.js with one SDK."""

    def __init__(self, package, url, folder):
        self.package = package
        self.path = os.path.join(folder, package.replace("/", "_") + ".out")
        with open(self.path, "wb") as f:
            self.process = subprocess.Popen(["node", os.path.join(ROOT, "tests/sdks/send.js"), package, url, KEY],
                                            stdin=subprocess.PIPE, stdout=f, stderr=f,
                                            env={**os.environ, "NODE_PATH": MODULES, "no_proxy": "127.0.0.1"})

    def delivered(self):
        with open(self.path, encoding="utf-8") as f:
            text = f.read()
        if self.process.poll():
            raise AssertionError(f"{self.package} exited with {self.process.returncode}\n{text[-3000:]}")
        return text.splitlines().count("delivered")

    def close(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()


@unittest.skipUnless(os.path.isdir(MODULES), "the SDKs are not installed: tools/packages test")
class RealSdkTest(SdkTest):
    schema = shipped_schema()
    options = {"nodes": 3, "shards": 3, "replicas": 3}

    def test_each_event_counts_once_while_processes_are_killed(self):
        with open(os.path.join(ROOT, "tests/sdks/package.json"), encoding="utf-8") as f:
            of_browsers = ("@segment/analytics-next", "@rudderstack/analytics-js", "jsdom")
            packages = [p for p in json.load(f)["dependencies"] if p not in of_browsers]
        c = self.cluster
        senders = [Sender(p, self.url, c.folder) for p in packages]
        for s in senders:
            self.addCleanup(s.close)

        def wait_for_progress():
            before = [s.delivered() for s in senders]
            c.wait(lambda: all(s.delivered() > n + 1 for s, n in zip(senders, before)), "each SDK delivers")

        wait_for_progress()
        for node in [1, 2, 3] * 2 if LONG else [1]:
            c.kill("gateway-1")
            c.start_gateway(1)
            wait_for_progress()
            c.kill(f"node-{node}")
            wait_for_progress()
            c.start_node(node)
            c.wait_serving()
        for s in senders:
            s.process.stdin.close()
        for s in senders:
            s.process.wait(WAIT_S)
        for s in senders:
            with self.subTest(s.package):
                whole = "count(view, 2d) = 1 and count(order, 2d) = 10 and sum(order.amount, 2d) = 25"
                self.assertEqual(c.count(f'city = "{s.package}" and {whole}'), s.delivered())
                self.assertEqual(self.orders(f"user:{s.package}-0"), (10, 25))
        self.assertEqual(c.count("count(order, 2d) >= 0"), sum(s.delivered() for s in senders))

    @unittest.skipUnless(LONG and shutil.which("chromium"), "needs ONEID_TEST_LONG and Chromium")
    def test_browser(self):
        c = self.cluster
        is_ready, may_go_on = threading.Event(), threading.Event()

        class Shop(http.server.SimpleHTTPRequestHandler):
            def translate_path(self, path):
                if path.startswith("/umd/"):
                    return os.path.join(MODULES, "@segment/analytics-next/dist/umd", os.path.basename(path))
                if path == "/ready":
                    is_ready.set()
                    may_go_on.wait(WAIT_S)
                return os.path.join(ROOT, "tests/sdks/shop.html")

            def log_message(self, *args):
                pass

        shop = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Shop)
        threading.Thread(target=shop.serve_forever, daemon=True).start()
        self.addCleanup(shop.server_close)
        self.addCleanup(shop.shutdown)
        for n, (user, more) in enumerate([("single", ""), ("batched", "&batch=1")], 1):
            is_ready.clear()
            may_go_on.clear()
            page = f"http://127.0.0.1:{shop.server_port}/?gateway={self.url}&key={KEY}&user={user}{more}"
            browser = subprocess.Popen(["chromium", "--headless", *["--no-sandbox"] * (os.geteuid() == 0), "--disable-gpu", "--no-proxy-server",
                                        "--disable-background-networking", "--remote-debugging-port=0",
                                        f"--user-data-dir={c.folder}/{user}", page],
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
            try:
                c.wait(is_ready.is_set, "the page has identified its user")
                c.kill("gateway-1")
                may_go_on.set()
                c.start_gateway(1)
                whole = "city = Wuhan and count(view, 2d) = 1 and count(order, 2d) = 1"
                c.wait(lambda n=n: c.count(whole) == n, "the page's events count")
            finally:
                os.killpg(browser.pid, signal.SIGKILL)
                browser.wait()
            self.assertEqual(self.orders(f"user:{user}"), (1, 99.5))
            self.assertEqual(self.get(f"user:{user}")["traits"]["name"], "小米\ufffd")
