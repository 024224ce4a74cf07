"""A first import with one replica, by the manual and by the quickstart; gateways' shared ports and small heads."""
import http.client
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import ALL_RIGHTS, BIN, KEY, WAIT_S, Cluster
from marks import optimised
from pages import ROOT, STEP, PageTest, read, with_free_ports
from test_doc_examples import with_recent_dates


@optimised
class FirstImportTest(PageTest):
    def setUp(self):
        self.top = self.make_repository("cluster.yml")
        self.ports = {}
        self.file = with_free_ports(read("../cluster.yml"), self.ports)
        (self.top / "cluster.yml").write_text(self.file, encoding="utf-8")

    def shell(self, *commands):
        return self.run_steps(commands, self.top, {"PATH": f"{os.path.abspath(BIN)}:{os.environ['PATH']}"})

    def ask(self, command):
        return json.loads(self.shell(f"oneidctl {command} --json 2>/dev/null\n")[0])

    def replicas(self):
        return [len(shard["nodes"]) for shard in self.ask("shard list")["shards"]]

    def script(self, name, text):
        (self.top / "tools").mkdir(exist_ok=True)
        (self.top / "tools" / name).write_text(text, encoding="utf-8")
        (self.top / "tools" / name).chmod(0o755)

    def install_quickstart(self):
        gateway = self.ask("config")["gateways"][0]["listen"].rsplit(":", 1)[1]
        self.script("quickstart", read("../tools/quickstart").replace("7080", gateway))
        for name in ("packages", "cmake", "site"):
            self.script(name, "#!/bin/sh\n")
        self.script("demo", f'#!/bin/sh\n[ "$1" != "$STOP_AT" ] || exit 130\nexec "{ROOT}/tools/demo" "$@"\n')

    def quickstart(self, **env):
        env = {**os.environ, "PATH": f"{self.top}/tools:{os.environ['PATH']}", "ONEID_QUICKSTART_PERSONS": "100",
               "ONEID_QUICKSTART_EVENTS": "500", **env}
        return subprocess.run([self.top / "tools/quickstart"], env=env, capture_output=True, text=True,
                              timeout=WAIT_S * 2, check=False)

    def assert_showcase(self):
        def count(condition):
            return self.ask(f"count '{condition}'")["count"]

        old, control = "tag(newborn) and joined < 7d ago", 'bucket("automation/newborn_gift") < 20'
        self.assertEqual(self.ask("automation show newborn_gift")["steps"][0]["effect"]["people"],
                         {"done": count(f"{old} and not {control}"), "control": count(f"{old} and {control}")})
        self.assertEqual(count("count(coupon where kind = baby_coupon, 1100d) > 1"), 0)
        for condition in (old, "exists(level_until)", "count(coupon.unused where kind = wipes) = 1", "card(plus)",
                          "count(coupon.use where campaign = newborn_gift, 1100d) = 1", "first(order) < 730d ago"):
            self.assertGreater(count(condition), 0, condition)
        self.assertIn("marketer", self.shell("oneidctl account list --in-cluster\n")[0])

    def test_the_page(self):
        lines = (json.dumps({"message_id": f"m{i}", "ids": {"member": f"m{i}"}}) + "\n" for i in range(200))
        (self.top / "history.jsonl").write_text("".join(lines))
        fewer, load, more = (commands for commands, _ in STEP.findall(read("first-import.md")))
        self.shell("oneidctl up\n", fewer, load)
        self.assertEqual(self.replicas(), [1] * 6)
        self.shell(load, more, more)
        self.assertEqual(self.replicas(), [3] * 6)
        self.assertEqual(self.ask("stats")["events"], 200)

    @unittest.skipUnless(shutil.which("curl"), "curl is not installed")
    def test_the_quickstart_goes_on_after_an_interruption(self):
        self.install_quickstart()
        stopped = self.quickstart(STOP_AT="--persons")
        self.assertEqual(stopped.returncode, 130, stopped.stderr)
        self.assertIn("only one replica: run tools/quickstart again", stopped.stderr)
        self.shell("oneidctl down\n")
        self.assertEqual(self.quickstart(STOP_AT="--past-runs").returncode, 130)
        self.assertEqual(self.ask("count 'count(step, ever) > 0'")["count"], 0)
        for text in ("1 to 3 replicas", "An earlier run has loaded"):
            done = self.quickstart()
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertIn(text, done.stdout)
            self.assertNotIn("one replica", done.stderr)
            self.assertEqual(self.replicas(), [3] * 6)
        self.assertGreater(self.ask("stats")["events"], 400)
        self.assertGreater(self.ask("count 'consent(marketing.sms)'")["count"], 0)
        self.assert_showcase()
        for name in ("points", "opt-out", "levels"):
            self.follow(read("recipes/README.md") + with_recent_dates(read(f"recipes/{name}.md"), 0), self.top)
        self.shell("oneidctl segment drop loyal\n")  # it loads again, but into a cluster that has people
        self.assertEqual(self.quickstart(STOP_AT="--persons").returncode, 130)
        self.assertEqual([t["replicas_after"] for t in self.ask("node tasks")["tasks"]], [1, 3])
        self.assertEqual((self.top / "cluster.yml").read_text(encoding="utf-8"), self.file)

    @unittest.skipUnless(shutil.which("curl"), "curl is not installed")
    def test_the_quickstart_keeps_the_schema_of_an_existing_cluster(self):
        self.install_quickstart()
        _, schema = self.shell("oneidctl up\n", "oneidctl schema show\n")
        done = self.quickstart()
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertGreater(self.ask("count 'consent(marketing.sms)'")["count"], 0)
        self.assertEqual(self.shell("oneidctl schema show\n"), [schema])
        self.assertFalse((self.top / "data/quickstart").exists())

    @unittest.skipUnless(shutil.which("curl"), "curl is not installed")
    def test_the_quickstart_after_edits_and_after_its_data_was_deleted(self):
        self.install_quickstart()
        shipped, copy = self.top / "cluster.yml", self.top / "data/quickstart/cluster.yml"

        def run_with(line):
            shipped.write_text(self.file.replace("\nreplicas: 3 ", "\nreplicas: 1 ") + line, encoding="utf-8")
            done = self.quickstart()
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return done.stderr

        run_with("")
        at_top, in_folder = self.shell("oneidctl up\n", "cd data/quickstart; oneidctl up\n")
        self.assertIn("has its own file, data/quickstart/cluster.yml", at_top)
        self.assertNotIn("has its own file", in_folder)
        plain, named = self.shell("oneidctl check --json || true\n", "oneidctl check --json -c ./cluster.yml || true\n")
        self.assertNotIn("schema_differs", plain)
        self.assertIn("schema_differs", named)

        shipped.write_text(self.file.replace("\n  by: year_spend\n", "\n  by: points\n"), encoding="utf-8")
        self.assertIn("make the same changes there", self.quickstart().stderr)
        self.assertIn("name: joined", copy.read_text(encoding="utf-8"))

        self.assertNotIn("make the same changes", run_with("log_level: info\n"))
        edited = copy.read_text(encoding="utf-8") + "transport: libzmq\n"
        self.assertIn("\nlog_level: info\n", edited)
        copy.write_text(edited, encoding="utf-8")
        self.assertIn("make the same changes there", run_with("log_level: debug\n"))
        self.assertEqual(copy.read_text(encoding="utf-8"), edited)

        self.shell("oneidctl down; rm -r data; mv keys/sources.yml .\n")
        self.file = self.file.replace("./keys/sources.yml", "./sources.yml")  # a copy would not find this file
        run_with("")
        self.assertFalse(copy.exists())
        self.assertIn("analyst", self.shell("oneidctl account list --in-cluster\n")[0])


class JoinTest(unittest.TestCase):
    def test_new_replicas_copy_a_state_that_was_only_in_memory(self):
        c = Cluster(nodes=3, shards=1, metrics=True, limits="limits: {checkpoint_seconds: 3600}",
                    schema="identities: [{name: member, limit: 1}]\ntraits: [{name: note, type: string}]\n").start()
        self.addCleanup(c.stop)
        c.events([{"ids": {"member": f"m{i % 100}"}, "traits": {"note": f"{i:0200}"}} for i in range(6000)])
        c.ctl("rebalance", "--replicas", "3", "--yes", "--wait")
        for node in ("node-2", "node-3"):
            page = c.http("GET", "/metrics", key=None, port=c.metrics_ports[node]).body.decode()
            self.assertRegex(page, r"(?m)^oneid_node_fetched_bytes_total\S* [1-9]")
        c.kill("node-1")
        self.assertEqual(c.stats()["events"], 6000)


class SmallHeadTest(unittest.TestCase):
    """With head_kb 4, a connection has less memory than a record of TLS or a block of a stream."""

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x -keyout k "
                       "-out c -addext subjectAltName=IP:127.0.0.1".split(), cwd=folder, check=True,
                       capture_output=True)
        cls.tls = ssl.create_default_context(cafile=f"{folder}/c")
        options = f"tls: {{certificate: {folder}/c, key: {folder}/k}}, limits: {{head_kb: 4}}"
        cls.c = Cluster(nodes=1, shards=1, gateways=1, gateway_options=options, sources={"test": (KEY, ALL_RIGHTS)},
                        schema="identities: [{name: member, limit: 1}]\ntraits: [{name: note, type: string}]\n").start()
        cls.addClassCleanup(cls.c.stop)

    def setUp(self):
        self.link = http.client.HTTPSConnection("127.0.0.1", self.c.gateway_ports[0], timeout=WAIT_S, context=self.tls)
        self.addCleanup(self.link.close)

    def ask(self, method, path, body=None, headers=None, status=200):
        """The head is nearly full of a cookie, which libmicrohttpd keeps twice."""
        headers = {"Authorization": f"Bearer {KEY}", **(headers or {})}
        cookie = "c=" + "a" * (3850 - len(path) - len(str(headers)))
        self.link.request(method, path, body, {"Cookie": cookie, **headers})
        answer = self.link.getresponse()
        text = answer.read().decode()
        self.assertEqual(answer.status, status, text)
        return answer.headers, text

    def test_a_larger_head_is_refused(self):
        self.ask("GET", "/healthz")
        self.assertIn("head_kb", self.ask("GET", "/healthz", headers={"X": "a" * 4096}, status=431)[1])

    def test_bodies_uploads_and_streams_may_be_larger(self):
        events = [{"message_id": f"m{i}", "ids": {"member": f"m{i}"}, "traits": {"note": f"{i:0200}"}}
                  for i in range(900)]
        self.ask("POST", "/v1/events", "\n".join(map(json.dumps, events[:300])))
        self.ask("POST", "/v1/events", (f"{json.dumps(e)}\n".encode() for e in events[300:600]))
        parts = {"mapping": "columns: {member: id member, note: trait note}\n",
                 "file": "member,note\n" + "".join(f"m{i},{i:0200}\n" for i in range(600, 900))}
        form = "".join(f'--b\r\nContent-Disposition: form-data; name="{name}"; filename="a.csv"\r\n\r\n{text}\r\n'
                       for name, text in parts.items())
        self.ask("POST", "/v1/imports", form + "--b--\r\n", {"Content-Type": "multipart/form-data; boundary=b"})
        text = self.ask("POST", "/v1/export", json.dumps({"expr": "true", "fields": ["note"]}))[1]
        self.assertEqual([e for e in events if e["traits"]["note"] not in text], [])

    def test_an_answer_has_room_for_its_headers(self):
        origin, asked = "https://" + "a" * 500, ",".join(f"x-{i}" for i in range(90))
        headers = self.ask("OPTIONS", "/v1/batch", status=204, headers={
            "Origin": origin, "Access-Control-Request-Method": "POST", "Access-Control-Request-Headers": asked})[0]
        self.assertEqual([headers[f"Access-Control-Allow-{name}"] for name in ("Origin", "Headers")], [origin, asked])


class SharedPortTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.c = c = Cluster(nodes=1, shards=1, gateways=3, secure=False)
        cls.addClassCleanup(c.stop)
        cls.text = Path(c.file).read_text(encoding="utf-8")
        for port in c.gateway_ports[1:]:
            cls.text = cls.text.replace(f':{port}"', f':{c.gateway_ports[0]}"')
        Path(c.file).write_text(cls.text, encoding="utf-8")
        c.start()
        c.terminate("gateway-3")
        c.events([{"ids": {"member": "m1"}}])

    def read(self):
        self.assertEqual(self.c.http("GET", "/v1/profiles/member:m1").status, 200)

    def has_answered(self, gateway):
        self.read()
        return any("/v1/profiles" in name for name in self.c.gateway_metrics(gateway))

    def refusal(self, gateway, old="", new=""):
        file = Path(self.c.folder, "other.yml")
        file.write_text(self.text.replace(old, new), encoding="utf-8")
        done = subprocess.run([f"{BIN}/oneid-gateway", "-c", file, "-g", str(gateway)], capture_output=True, text=True,
                              timeout=WAIT_S, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, f"cannot listen on {self.c.url()}.*in use")
        return done.stderr

    def test_all_answer_and_a_killed_one_returns(self):
        self.c.wait(lambda: self.has_answered(1) and self.has_answered(2), "both answer")
        self.c.kill("gateway-1")
        for _ in range(20):
            self.read()
        self.c.start_gateway(1)
        self.c.wait_gateway(1)
        self.c.wait(lambda: self.has_answered(1), "it answers again")

    def test_a_second_start_and_another_cluster_are_refused(self):
        self.refusal(2)
        self.refusal(3, "cluster: test", "cluster: other")

    def test_a_console_and_other_settings_are_refused(self):
        self.assertIn("to share a port", self.refusal(3, "{id: 3,", "{id: 3, identities_in_urls: false,"))
        self.text += "\naccounts: ./accounts.yml\n"
        self.assertIn("to share a port", self.refusal(3, "{id: 3,", "{id: 3, console: true,"))
