"""Profiles, segments and exports over HTTP, the OpenAPI description, and the examples of docs/reference/http.md."""
import base64
import csv
import http.client
import io
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from urllib.parse import quote, urlencode

from described import Described
from harness import BIN, LONG, SCHEMA, WAIT_S, Cluster

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
TS = 1700000000123
PROFILES = "/v1/spaces/any/collections/users/profiles"
PEOPLE = [
    {"ts": TS, "source": "crm", "ids": {"member": "m1", "phone": "13900001111", "openid": ["o/1 +?", "o2"]}, "traits": {"city": "上海"},
     "tags": ["vip", "a;b"], "counters": {"points": 120, "growth": 6000}, "event": {"name": "order", "amount": 99.5, "category": "奶粉"}},
    {"ts": TS + 1000, "source": "shop", "ids": {"member": "m1"}, "event": {"name": "purchase", "amount": 3}},
    {"ts": TS, "ids": {"member": "m2", "phone": "13900002222"}, "traits": {"city": "=HYPERLINK(\"x\",1)"}, "counters": {"points": -5}},
    {"ts": TS, "ids": {"member": "m3"}},
]
KEYS = {"all": "key-of-all", "reader": "key-of-the-reader", "writer": "key-of-the-writer"}
RIGHTS = {"all": "write, read, export, watch, define", "reader": "read", "writer": "write"}


def start(test, nodes=1, **options):
    """A cluster with a gateway, and a client with all rights."""
    cluster = Cluster(nodes=nodes, shards=2, gateways=1, sources={name: (KEYS[name], RIGHTS[name]) for name in KEYS}, **options)
    test.addCleanup(cluster.stop)
    cluster.start()
    return cluster, Described(cluster.gateway_ports[0], KEYS["all"])


class ReadsTest(unittest.TestCase):
    def setUp(self):
        self.cluster, self.api = start(self)
        self.cluster.events(PEOPLE)

    def test_profiles(self):
        api, whole = self.api, self.cluster.json("get", "member:m1")
        one_id = whole["one_id"]
        for key in ("phone:13900001111", "phone:+8613900001111", quote("openid:o/1 +?", safe=""), one_id, f"one_id:{one_id}"):
            self.assertEqual(api.get(f"/v1/profiles/{key}"), whole)
        self.assertEqual(api.post("/v1/profiles", {"key": "phone:139 0000 1111"}), whole)
        chosen = {"one_id": one_id, "identities": {"openid": ["o/1 +?", "o2"]}, "traits": {"city": "上海"}, "counters": {"points": 120},
                  "metrics": {"order": whole["metrics"]["order"]}, "level": "gold"}
        self.assertEqual(api.get("/v1/profiles/member:m1?fields=city,points,openid,order,level,birth"), chosen)
        self.assertEqual(api.post("/v1/profiles/member:m1", {"fields": ["tags", "counters"]}), {k: whole[k] for k in ("one_id", "tags", "counters")})
        self.assertEqual(api.get("/v1/profiles/member:m1?fields=one_id"), {"one_id": one_id})

        self.assertEqual(api.get("/v1/profiles/phone:13900009999", status=404)["error"]["code"], "not_found")
        for url in ("13900001111", ":x", "phone:", "nope:13900001111", "member:m1?field=city", "member:m1?fields=a&fields=b", "x" * 500 + ":1"):
            self.assertNotIn("13900001111", api.get(f"/v1/profiles/{url}", status=400)["error"]["message"])
        api.post("/v1/profiles?key=member:m1", b"", status=400)
        api.post("/v1/profiles", {}, status=400)
        api.get("/v1/profiles/member:m1", key="", status=401)
        api.get("/v1/profiles/member:m1", key=KEYS["writer"], status=403)
        self.assertNotIn("13900001111", self.cluster.log("gateway-1"))

    def test_the_profile_api(self):
        api, person = self.api, f"{PROFILES}/phone:13900001111"
        traits = {"city": "上海", "points": 120, "growth": 6000, "level": "gold", "tags": ["a;b", "vip"]}
        self.assertEqual(api.get(f"{person}/traits")["traits"], traits)
        pages, url = [], f"{person}/traits?limit=2&include=city,points,level,tags"
        while url:
            self.assertLess(len(pages), 2)
            pages.append(api.get(url))
            url = pages[-1]["cursor"]["url"].removeprefix(f"http://127.0.0.1:{api.port}")
            self.assertNotIn("13900001111", url)
        self.assertEqual([list(p["traits"]) for p in pages], [["city", "points"], ["level", "tags"]])
        self.assertEqual([(i["type"], i["id"]) for i in api.get(f"{person}/external_ids?include=member,phone")["data"]],
                         [("member", "m1"), ("phone", "+8613900001111")])
        self.assertEqual([(e["event"], e["timestamp"], e["properties"]) for e in api.get(f"{person}/events")["data"]],
                         [("purchase", "2023-11-14T22:13:21.123Z", {"amount": 3}), ("order", "2023-11-14T22:13:20.123Z", {"amount": 99.5, "category": "奶粉"})])
        self.assertEqual([e["event"] for e in api.get(f"{person}/events?exclude=purchase")["data"]], ["order"])
        self.assertEqual(api.get(f"{person}/metadata")["metadata"],
                         {"created_at": "2023-11-14T22:13:20.123Z", "updated_at": "2023-11-14T22:13:21.123Z", "expires_at": None})
        self.assertEqual(api.get(f"{PROFILES}/member:m9/traits", status=404)["error"]["code"], "not_found")
        api.post("/v1/identify", {"userId": "u7", "anonymousId": "a7", "traits": {"city": "武汉"}})
        for key in ("user_id:u7", "anonymous_id:a7"):
            self.assertEqual(api.get(f"{PROFILES}/{key}/traits")["traits"], {"city": "武汉"})
        api.get(f"{person}/traits?next=-1", status=400)

        self.cluster.ctl("segment", "define", "vips", "tag(vip)")
        self.cluster.ctl("segment", "define", "others", "not segment(vips)")
        self.assertEqual(api.get(f"{person}/traits?class=audience")["traits"], {"vips": True})
        self.cluster.events([{"ids": {"member": "m1"}, "tags": {"remove": ["vip"]}}])
        one_id = api.get(f"{person}/metadata")["segment_id"]
        self.assertEqual(api.get(f"{PROFILES}/one_id:{one_id}/traits?class=audience")["traits"], {"others": True})

    def test_segments(self):
        api, ctl, everybody = self.api, self.cluster.json, "has(member)"
        self.assertEqual(api.post("/v1/segments/count", {"expr": "city = 上海"}), {"count": 1, "population": 3, "partial": False, "in_flight_merges": 0})
        for by in (["city"], ["level", "order.category(400d)"]):
            self.assertEqual(api.post("/v1/segments/breakdown", {"expr": everybody, "by": by}), ctl("breakdown", everybody, "--by", ",".join(by)))
        pages = [api.post("/v1/segments/list", {"expr": everybody, "limit": 1})]
        while pages[-1]["cursor"]:
            pages.append(api.post("/v1/segments/list", {"expr": everybody, "limit": 1, "cursor": pages[-1]["cursor"]}))
        self.assertEqual(sorted(m for p in pages for m in p["members"]), sorted(ctl("list", everybody)["members"]))
        self.assertIn("column", api.post("/v1/segments/count", {"expr": "tag(a) and"}, status=400)["error"]["message"])
        api.post("/v1/segments/list", {"expr": everybody, "cursor": "zz"}, status=400)
        api.post("/v1/segments/breakdown", {"expr": everybody}, status=400)

        saved = "/v1/segments/" + quote("618 大促")
        api.call("PUT", saved, {"expr": "tag(vip)"}, key=KEYS["reader"], status=403)
        api.call("PUT", saved, {"expr": "tag(vip)"})
        self.assertEqual(api.get(saved), ctl("segment", "show", "618 大促"))
        self.assertEqual(api.get("/v1/segments"), ctl("segment", "list"))
        self.assertEqual(api.get("/v1/segments?counts=true")["segments"], [{"name": "618 大促", "count": 1}])
        api.call("DELETE", saved, key=KEYS["reader"], status=403)
        api.call("DELETE", saved)
        api.get(saved, status=404)

    def test_exports_equal_those_of_oneidctl(self):
        api, query = self.api, {"expr": "has(member)", "fields": "city,points,tags,count(order, 30d)", "ids": "phone,openid"}
        options = ("export", query["expr"], "--fields", query["fields"], "--ids", query["ids"])
        self.assertCountEqual(api.post("/v1/export", query), [json.loads(line) for line in self.cluster.ctl(*options).stdout.splitlines()])
        text = api.get("/v1/export?" + urlencode({**query, "format": "csv"})).decode()
        self.assertCountEqual(text.splitlines(), self.cluster.ctl(*options, "--format", "csv").stdout.splitlines())
        self.assertIn("'=HYPERLINK(\"x\",1)", [row["city"] for row in csv.DictReader(io.StringIO(text))])
        self.assertNotIn(b"'", api.post("/v1/export", {**query, "format": "csv", "raw": True}))
        self.assertEqual(api.post("/v1/export", {"expr": "tag(none)", "excel": True}), b"\xef\xbb\xbfone_id\r\n")
        self.assertCountEqual(api.post("/v1/export", {**query, "encoding": "gbk"}).decode("gbk").splitlines(), text.splitlines())
        self.assertEqual(api.post("/v1/export", {"expr": "tag(none)", "format": "csv"}), b"one_id\r\n")
        self.assertEqual(api.post("/v1/export", {"expr": "tag(none)"}), [])
        for wrong in ({"expr": "("}, {"fields": ["nope"]}, {"ids": ["nope"]}, {"format": "xls"}):
            api.post("/v1/export", {**query, **wrong}, status=400)
        api.post("/v1/export", query, key=KEYS["reader"], status=403)


class PrivateUrlTest(unittest.TestCase):
    def test_identities_are_refused_in_urls_only(self):
        cluster, api = start(self, gateway_options="identities_in_urls: false")
        cluster.events(PEOPLE)
        for url in ("/v1/profiles/member:m1", f"{PROFILES}/member:m1/traits"):
            self.assertEqual(api.get(url, status=403)["error"]["code"], "identity_in_url")
        api.post("/v1/profiles/member:m1", {}, status=403)
        profile = api.post("/v1/profiles", {"key": "member:m1"})
        self.assertEqual(api.get(f"/v1/profiles/{profile['one_id']}"), profile)


class LargeExportTest(unittest.TestCase):
    """An export that is larger than all buffers between the gateway and a client that does not read."""

    MEMBERS = 12000
    QUERY = {"expr": "has(member)", "fields": ["city", "country"]}

    def test_it_waits_for_its_client_and_a_failure_shows(self):
        cluster, api = start(self, nodes=2)
        cluster.events([{"ids": {"member": f"m{i}"}, "traits": {"city": "c" * 900, "country": "d" * 900}} for i in range(self.MEMBERS)])
        rows = api.post("/v1/export", {"expr": "has(member)", "ids": ["member"]})
        self.assertEqual(sorted(r["ids"]["member"][0] for r in rows), sorted(f"m{i}" for i in range(self.MEMBERS)))

        waiting = {kind: api.open("POST", "/v1/export", {**self.QUERY, "format": kind}) for kind in ("jsonl", "csv")}
        whole, leaving = (api.open("POST", "/v1/export", self.QUERY) for _ in range(2))
        api.post("/v1/export", self.QUERY, status=429)
        leaving.close()

        def has_room():
            with api.open("POST", "/v1/export", {"expr": "tag(none)"}) as answer:
                return answer.status == 200

        cluster.wait(has_room, "the export of a client that has left ends")
        self.assertEqual(len(set(whole.read().splitlines())), self.MEMBERS)

        cluster.kill("node-2")
        cluster.start_node(2)
        cluster.wait_serving()
        for kind, last in (("jsonl", b'{"error":{"code":"incomplete"'), ("csv", b'"ERROR: ')):
            with self.assertRaises(http.client.IncompleteRead) as cut:
                waiting[kind].read()
            self.assertTrue(cut.exception.partial.splitlines()[-1].startswith(last), cut.exception.partial[-200:])


class PartialTest(unittest.TestCase):
    def test_answers_without_a_shard_are_marked(self):
        cluster, api = start(self, nodes=2, limits="limits: {deadline_ms: 1500}\n")
        cluster.kill("node-2")
        self.assertTrue(api.post("/v1/segments/count", {"expr": "tag(a)"})["partial"])
        self.assertTrue(api.post("/v1/segments/breakdown", {"expr": "tag(a)", "by": "city"})["partial"])
        api.post("/v1/segments/list", {"expr": "tag(a)"}, status=503)
        with api.open("POST", "/v1/export", {"expr": "tag(a)"}) as answer:
            if answer.status != 503:  # the living shard came first
                self.assertRaises(http.client.IncompleteRead, answer.read)


class DescriptionTest(unittest.TestCase):
    def test_the_description_has_the_routes_of_the_table_and_their_answers(self):
        cluster, api = start(self, schema=SCHEMA.replace("{name: points,", "{name: points, ledger: true,"))
        cluster.events(PEOPLE)
        table = subprocess.run([f"{BIN}/oneid-gateway", "-R"], capture_output=True, text=True, check=True).stdout
        self.assertEqual(api.operations(), {tuple(line.split()[:2]) for line in table.splitlines()})
        api.call("PUT", "/v1/segments/vips", {"expr": "tag(vip)"})
        api.call("PUT", "/v1/traits/vips", {"measure": "points * 2"})
        # The test of each other tag tries its routes.
        operations = api.operations_of("events", "exports", "gateway", "profiles", "reports", "sdks", "segments",
                                       "spaces", "traits", "watches")
        for method, path in sorted(operations, key=lambda o: (o[0] == "DELETE", o)):
            with self.subTest(method=method, path=path):
                self.try_route(api, method, path)
        self.assertEqual(api.succeeded, operations)

    def try_route(self, api, method, path):
        """One valid request, and one without a key where the route needs one."""
        url = path.format(key=api.key if path.endswith("/settings") else "member:m1", space="s", name="vips",
                          kind="segments")
        operation = api.description["paths"][path][method.lower()]
        call = {"type": "track", "event": "order", "userId": "u1", "groupId": "g", "previousId": "p", "messageId": path}
        record = {"type": "track", "event": "order", "time": TS, "distinct_id": "u1", "identities": {"$identity_mobile": "13900001111"}}
        form = urlencode({"data": base64.b64encode(json.dumps(record).encode())})
        lines = b'{"message_id":"a","ids":{"member":"m4"},"x":1}\n{broken\n{"message_id":"b","ids":{"member":"m4"},"spend":{"points":9}}'
        shared = {"Call": call, "Batch": {"batch": [call]}, "Form": form.encode()}
        own = {"sendEvents": lines, "findProfile": {"key": "member:m1"}, "getProfileFields": {}, "resumeWatch": b"start",
               "defineComputedTrait": {"measure": "points * 3"}, "resumeFieldWatch": b"start",
               "reportPoints": {"expr": "true", "counter": "points", "by": ["month", "city"]},
               "breakDown": {"expr": "true", "by": ["city"]}, "listBest": {"expr": "true", "sort": "points"}}
        kind = operation.get("requestBody", {}).get("$ref", "").split("/")[-1]
        body = own.get(operation["operationId"], shared.get(kind, {"expr": "tag(vip)"})) if "requestBody" in operation else None
        if method == "GET":
            url += {"/v1/export": "?expr=true", "/sa": f"?{form}", "/sa.gif": f"?{form}", "/debug": f"?{form}",
                    "/v1/segments/{name}/watch": "?from=start&ids=phone"}.get(path, "")
        if path == "/v1/watch":
            url += "?fields=city,points&from=start&ids=phone"
        if operation.get("security") != []:
            api.call(method, url, body, key="", status=403 if path.startswith(("/sa", "/debug")) else 401)
        if not path.endswith("/watch"):
            api.call(method, url, body)
            return
        with api.open(method, url, body) as answer:
            _, media = api.media_of(method, url, answer)
            line = next(line for line in answer if line.startswith(b'data: {"'))
            api.validate(json.loads(line[6:]), media["x-data-schema"])


class ExamplesTest(unittest.TestCase):
    def run_example(self, language, file, *command):
        if not shutil.which(command[0]):
            self.skipTest(f"{command[0]} is not installed, so the example of docs/reference/http.md is not run")
        with open(f"{ROOT}/docs/reference/http.md", encoding="utf-8") as f:
            code, = re.findall(rf"^```{language}\n(.*?)^```", f.read(), re.M | re.S)
        _, api = start(self)
        environment = {**os.environ, "ONEID_URL": f"http://127.0.0.1:{api.port}", "ONEID_SOURCE_KEY": api.key, "no_proxy": "127.0.0.1"}
        with tempfile.TemporaryDirectory() as folder:
            with open(f"{folder}/{file}", "w", encoding="utf-8") as f:
                f.write(code)
            for _ in range(2):
                done = subprocess.run([*command, file], cwd=folder, env=environment, capture_output=True, timeout=WAIT_S * 2, check=False)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                profile = json.loads(done.stdout.splitlines()[-1])
                self.assertEqual((profile["traits"], profile["counters"]), ({"city": "上海"}, {"points": 120}))

    def test_curl(self):
        self.run_example("sh", "example.sh", "sh", "-e")

    def test_python(self):
        self.run_example("python", "example.py", "python3")

    def test_node(self):
        self.run_example("js", "example.mjs", "node")

    @unittest.skipUnless(LONG, "the Java example runs in tools/test all only")
    def test_java(self):
        self.run_example("java", "Example.java", "java", "-Dfile.encoding=UTF-8")

    @unittest.skipUnless(LONG, "the Go example runs in tools/test all only")
    def test_go(self):
        self.run_example("go", "example.go", "go", "run")
