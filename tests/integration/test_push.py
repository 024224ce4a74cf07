"""Server-sent events and webhooks: a consumer's transitions add up to the listing, whichever process dies."""
import base64
import collections
import hashlib
import hmac
import http.client
import http.server
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import threading
import unittest

from harness import KEY, LONG, WAIT_S, Cluster
from test_watch import NUMBERS, listed, tagged

SECRET = "whsec_" + base64.b64encode(b"the secret of the tests' webhook").decode()
os.environ["no_proxy"] = "127.0.0.1"


def signature(secret, head, body):
    signed = f"{head['webhook-id']}.{head['webhook-timestamp']}.".encode() + body
    return "v1," + base64.b64encode(hmac.digest(base64.b64decode(secret[6:]), signed, hashlib.sha256)).decode()


class Members:
    """Skips repeats, and notes a member who enters twice or exits without having entered."""

    def __init__(self):
        self.members, self.seen, self.mistakes, self.repeats = set(), set(), [], 0

    def take(self, key, one_id, enters):
        if key in self.seen:
            self.repeats += 1
            return
        self.seen.add(key)
        if (one_id in self.members) == enters:
            self.mistakes.append(key)
        (self.members.add if enters else self.members.discard)(one_id)


class Receiver(http.server.ThreadingHTTPServer):
    """`mode` is a status, "hang" (no answer), or "lose" (it stores the post, and gives no answer).
    Posts that have a text of `refuses` get 422."""

    request_queue_size = 64

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}/hook?token=hidden"
        self.mode, self.posts, self.told, self.lock = 200, [], Members(), threading.Lock()
        self.refuses = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """Killed gateways reset their connections."""

    def close(self):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        r, size = self.server, int(self.headers["Content-Length"])
        body = self.rfile.read(size)
        track = json.loads(body)
        with r.lock:
            mode = 422 if any(text.encode() in body for text in r.refuses) else r.mode
            r.posts.append((self.path, {k.lower(): v for k, v in self.headers.items()}, body))
            if mode in (200, "lose"):
                r.told.take(self.headers["webhook-id"], track["userId"], track.get("event") == "Audience Entered")
        if isinstance(mode, str):
            self.rfile.read()  # until the gateway gives up
            self.close_connection = True
            return
        self.send_response(mode)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Stream:
    def __init__(self, port, path, key, headers=None, body=None):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_S)
        self.connection.request("POST" if body else "GET", os.path.join("/v1/segments", path), body,
                                {"Authorization": f"Bearer {key}", **(headers or {})})
        self.answer = self.connection.getresponse()
        self.status, self.id, self.events = self.answer.status, None, []

    def read_until(self, condition, told=None):
        """Reads whole batches."""
        fields = {}
        while not ("id" in fields and condition()):
            fields = {}
            while (line := self.answer.readline().decode()) != "\n":
                assert line, "the stream has ended"
                name, _, value = line[:-1].partition(": ")
                fields[name] = value
            if "id" in fields:
                self.id = fields["id"]
            elif "data" in fields:
                e = json.loads(fields["data"])
                self.events.append(e)
                if told:
                    told.take((e["shard"], e["log_index"], e["one_id"]), e["one_id"], e["event"] == "enter")
        return self

    def close(self):
        self.answer.close()
        self.connection.close()


def flips(people):
    """Everybody enters and exits; the even ones enter again."""
    return [[tagged(p, "vip", bool(on)) for p in people if on != "even" or p % 2 == 0] for on in (True, False, "even")]


class PushTest(unittest.TestCase):
    def start(self, webhooks=(), limits="", gateways=2, role="writer", **options):
        c = self.cluster = Cluster(**{"nodes": 1, "shards": 3, **options}, gateways=gateways, limits=limits,
                                   gateway_role=role, sections=f"webhooks: {json.dumps(list(webhooks))}")
        self.addCleanup(c.stop)
        self.write_secrets(SECRET)
        c.start()
        c.ctl("segment", "define", "vips", "tag(vip)")
        return c

    def write_secrets(self, *secrets):
        path = os.path.join(self.cluster.folder, "secret")
        with open(path + ".new", "w", encoding="ascii") as f:
            f.write("\n".join(secrets) + "\n")
        os.replace(path + ".new", path)

    def flip(self, people):
        for events in flips(people):
            self.cluster.events(events)

    def vips(self):
        return listed(self.cluster, "segment(vips)")


class StreamTest(PushTest):
    def open(self, path="vips/watch", gateway=1, key=KEY, **kw):
        s = Stream(self.cluster.gateway_ports[gateway - 1], path, key, **kw)
        self.addCleanup(s.close)
        return s

    def test_a_stream_resumes_at_another_gateway_and_outlasts_a_node(self):
        c, told = self.start(), Members()
        c.events([tagged(p, "vip") for p in range(500)])
        path = "vips/watch?from=start&ids=phone"
        first = self.open(path).read_until(lambda: told.members, told)
        self.assertEqual(first.answer.getheader("Content-Type"), "text/event-stream")
        self.assertRegex(first.events[0]["ids"]["phone"][0], r"13800000\d{3}$")
        self.assertLess(len(told.members), 500)
        c.kill("gateway-1")
        self.flip(range(400, 600))
        c.kill("node-1")
        second = self.open(path, gateway=2, headers={"Last-Event-ID": first.id})
        self.assertEqual(second.status, 200)
        c.start_node(1)
        c.wait_serving()
        second.read_until(lambda: len(told.seen) == 500 + 100 + 200 + 100, told)
        self.assertEqual((told.members, told.mistakes, told.repeats), (self.vips(), [], 0))
        third = self.open(gateway=2, body=first.id)
        third.read_until(lambda: len(third.events) == len(second.events))

    def test_refusals_and_bounds(self):
        c = self.start(gateways=1, limits="limits: {watch_transitions: 1000}", shards=1)
        c.ctl("segment", "define", "other", "tag(other)")
        old = self.open().read_until(lambda: True)
        old.close()
        for path, status in (("none/watch", 404), ("vips/watch?from=x%20y", 400), ("vips/watch?from=AAAA", 400),
                             ("vips/watch?ids=phone,", 400), (f"other/watch?from={old.id}", 400),
                             ("x" * 65 + "/watch", 400)):
            self.assertEqual(self.open(path).status, status, path)
        self.assertEqual(self.open(key="wrong").status, 401)
        self.assertEqual(c.http("HEAD", f"/v1/segments/vips/watch?key={KEY}", key=None).status, 200)
        c.events([tagged(p, "vip") for p in range(1100)])
        c.wait(lambda: self.status_of(f"vips/watch?from={old.id}") == 410, "the id is too old")
        streams = []

        def is_full():
            streams.append(self.open("other/watch"))
            return sum(s.status == 200 for s in streams) == 16

        c.wait(is_full, "16 streams")
        self.assertEqual(self.open().status, 429)
        streams[-1].close()
        c.wait(lambda: self.status_of("vips/watch") == 200, "a closed stream frees its place")
        c.ctl("segment", "drop", "other")
        next(s for s in streams if s.status == 200).answer.read()

    def test_a_stream_ends_with_its_permission(self):
        c = self.start(gateways=1)
        plain, named = self.open(), self.open("vips/watch?ids=phone")
        c.set_sources({"test": (KEY, "watch")})
        self.assertRaises((http.client.IncompleteRead, ConnectionError), named.answer.read)
        self.assertEqual(self.open("vips/watch?ids=phone").status, 403)
        c.events([tagged(1, "vip")])
        plain.read_until(lambda: plain.events)
        c.terminate("gateway-1")

    def status_of(self, path):
        s = self.open(path)
        s.close()
        return s.status


class WebhookTest(PushTest):
    def hook(self, tls=None, **settings):
        self.receiver = Receiver(tls)
        self.addCleanup(self.receiver.close)
        return {"name": "crm", "segment": "vips", "url": self.receiver.url, "secret_file": "secret", "from": "start",
                "ids": ["phone"], "timeout_seconds": 2, **settings}

    def state(self):
        out = self.cluster.ctl("webhook", "list", "--json", check=False)
        return next(iter(json.loads(out.stdout)["webhooks"]), {}) if out.returncode == 0 else {}

    def holder(self):
        states = []
        self.cluster.wait(lambda: states.append(self.state()) or states[-1].get("state") == "ok", "a gateway delivers")
        return f"gateway-{states[-1]['gateway']}"

    def findings(self):
        found = self.cluster.json("check", "--quick", check=False)["cluster"]
        return {f["finding"]: f for f in found if f["finding"].startswith("webhook")}

    def wait_finding(self, *names):
        found = []
        self.cluster.wait(lambda: found.append(self.findings()) or tuple(found[-1]) == names, f"check finds {names}")
        return found[-1]

    def wait_delivered(self, transitions):
        told = self.receiver.told
        self.cluster.wait(lambda: len(told.seen) >= transitions, f"{transitions} transitions are delivered")
        self.assertEqual((len(told.seen), told.members, told.mistakes), (transitions, self.vips(), []))

    def wait_post(self):
        n = len(self.receiver.posts)
        self.cluster.wait(lambda: len(self.receiver.posts) > n, "another post")

    def begin(self):
        """The first member shows that the webhook has its cursor."""
        self.cluster.events([tagged(9999, "vip")])
        self.wait_delivered(1)

    def test_nothing_is_lost_while_receiver_gateway_and_node_fail(self):
        c, r = self.start([self.hook()], nodes=3, replicas=3, secure=True), self.receiver
        self.begin()
        holder = self.holder()
        r.mode = "lose"
        self.flip(range(200))
        self.wait_post()
        c.kill(holder)
        c.kill("node-1")
        r.mode = 200
        self.flip(range(200, 300))
        self.wait_delivered(1 + 500 + 250)
        self.assertGreater(r.told.repeats, 0)
        self.assertNotEqual(self.holder(), holder)
        for path, head, body in r.posts:
            self.assertEqual(head["webhook-signature"], signature(SECRET, head, body))
        c.start_node(1)
        c.wait(lambda: c.ctl("check", check=False).returncode == 0, "check finds nothing")
        track = json.loads(r.posts[0][2])
        self.assertEqual((track["type"], track["properties"]), ("track", {"audience_key": "vips", "vips": True}))
        self.assertEqual([(i["type"], i["id"][-11:]) for i in track["context"]["externalIds"]],
                         [("phone", "13800009999")])

    def test_check_reports_each_trouble_until_it_is_gone(self):
        c, r = self.start([self.hook()], limits="limits: {watch_transitions: 1000}", gateways=1, shards=1), self.receiver
        self.begin()
        r.mode = 307
        c.events([tagged(0, "vip")])
        self.assertIn("it answers 307", self.wait_finding("webhook_fails")["webhook_fails"]["text"])
        self.assertEqual({path for path, _, _ in r.posts}, {"/hook?token=hidden"})
        self.assertEqual(len({head["webhook-id"] for _, head, _ in r.posts[1:]}), 1)
        c.terminate("gateway-1")
        self.wait_finding("webhook_unattended")
        self.assertNotIn("hidden", c.log("gateway-1"))

        with open(c.file, encoding="utf-8") as f:
            text = f.read()
        self.write_file(re.sub(r"webhooks: .*", "", text))
        self.assertEqual(self.findings(), {})
        self.write_file(text)

        self.flip(range(1, 601))
        r.mode = 200
        c.start_gateway(1)
        self.assertIn("webhook restart crm start", self.wait_finding("webhook_too_old")["webhook_too_old"]["remedy"])
        r.told.members.clear()
        c.ctl("webhook", "restart", "crm", "start", "--yes")
        self.wait_delivered(1 + 302)
        self.wait_finding()
        c.ctl("segment", "drop", "vips")
        self.wait_finding("webhook_refused")

    def aside(self):
        return [(a["event"], a["state"], a["status"]) for a in self.cluster.json("webhook", "aside", "crm")["set_aside"]]

    def wait_aside(self, *wanted):
        self.cluster.wait(lambda: sorted(self.aside()) == sorted(wanted), f"{wanted} are set aside")

    def test_refused_transitions_are_set_aside_and_sent_again(self):
        c, r = self.start([self.hook(set_aside=2, parallel=2)], gateways=1), self.receiver
        waits, outdated = ("enter", "waits", 422), ("enter", "outdated", 422)
        self.begin()
        r.refuses = ["13800000001", "13800000002"]
        c.events([tagged(1, "vip")])
        self.wait_post()  # alone in its batch, so its witnesses are in later ones
        c.events([tagged(p, "vip") for p in range(2, 40)])
        c.wait(lambda: c.events([tagged(next(NUMBERS) + 100, "vip")]) and len(self.aside()) == 2, "two are set aside")
        self.assertEqual(self.aside(), [waits, waits])
        self.assertEqual(self.state()["set_aside"], 2)
        self.assertNotIn("1380000", c.ctl("webhook", "aside", "crm").stdout + c.log("gateway-1"))
        c.wait(lambda: c.gateway_metrics()['oneid_gateway_webhook_aside{webhook="crm"}'] == 2, "the metric shows them")

        r.refuses.append("13800000040")
        c.events([tagged(40, "vip")])
        c.wait(lambda: "no more may be set aside" in self.state().get("reason", ""), "the bound stops the webhook")
        self.assertEqual(tuple(self.findings()), ("webhook_fails", "webhook_set_aside"))
        c.terminate("gateway-1")
        r.refuses = ["13800000001"]
        c.start_gateway(1)
        c.events([tagged(2, "vip", on=False)])
        self.wait_aside(waits, outdated)
        posts = len(r.posts)
        self.assertEqual(c.json("webhook", "resend", "crm"), {"due": 1, "outdated": 1})
        self.wait_aside(waits, outdated)
        self.assertTrue(any(b"13800000001" in body for _, _, body in r.posts[posts:]))
        r.refuses = []
        c.ctl("webhook", "resend", "crm", c.json("get", "phone:13800000001")["one_id"])
        self.wait_aside(outdated)
        self.assertEqual(len({head["webhook-id"] for _, head, body in r.posts if b"13800000001" in body}), 1)
        c.wait(lambda: r.told.members == self.vips(), "the receiver's list is right")
        self.assertEqual(c.json("webhook", "discard", "crm", "--yes"), {"discarded": 1})
        self.wait_finding()

    def test_nothing_is_set_aside_for_a_receiver_that_refuses_everything(self):
        c, r = self.start([self.hook(set_aside=200)], gateways=1), self.receiver
        self.begin()
        r.mode = 400
        c.events([tagged(p, "vip") for p in range(3)])
        c.wait(lambda: max(collections.Counter(head["webhook-id"] for _, head, _ in r.posts).values()) > 3,
               "a transition is refused four times")
        self.assertEqual((self.aside(), self.state()["state"]), ([], "fails"))
        r.mode = 200
        self.wait_delivered(1 + 3)

    def test_from_now_has_the_first_event_after_each_way_to_begin(self):
        """No gateway runs while a member enters. The long form kills it, and waits for its leases."""
        base = self.hook(**{"from": "now"})
        hooks = [{**base, "name": name, "segment": name} for name in ("by_http", "by_ctl")]
        c, r = self.start(hooks, gateways=1, role="admin", sources={"test": (KEY, "define")}), self.receiver
        stop = c.kill if LONG else c.terminate
        self.assertEqual(c.http("PUT", "/v1/segments/by_http", {"expr": "tag(vip)"}).status, 200)
        stop("gateway-1")
        c.events([tagged(1, "vip")])
        c.ctl("segment", "define", "by_ctl", "tag(vip)")
        c.events([tagged(2, "vip")])
        hooks.append({**base, "name": "by_restart"})
        self.write_hooks(*hooks)
        c.ctl("webhook", "restart", "by_restart", "now", "--yes")
        c.events([tagged(3, "vip")])
        self.write_hooks({**base, "name": "by_start"})
        c.start_gateway(1)
        c.wait_gateway(1)
        stop("gateway-1")
        c.events([tagged(4, "vip")])
        self.write_hooks(*hooks, {**base, "name": "by_start"})
        c.start_gateway(1)
        c.wait(lambda: len(r.told.seen) >= 4 + 3 + 2 + 1, "each webhook delivers what came after its beginning")
        runs = collections.Counter(key.split("_")[1] for key in r.told.seen)
        self.assertEqual(sorted(runs.values()), [1, 2, 3, 4])

    def write_hooks(self, *hooks):
        with open(self.cluster.file, encoding="utf-8") as f:
            self.write_file(re.sub(r"webhooks: .*", f"webhooks: {json.dumps(hooks)}", f.read()))

    def write_file(self, text):
        with open(self.cluster.file, "w", encoding="utf-8") as f:
            f.write(text)

    def test_a_frozen_gateway_gives_way(self):
        c, r = self.start([self.hook()]), self.receiver
        self.begin()
        holder = self.holder()
        r.mode = "hang"
        self.flip(range(100))
        self.assertIn("Timeout", self.wait_finding("webhook_fails")["webhook_fails"]["text"])
        c.processes[holder].send_signal(signal.SIGSTOP)
        try:
            r.mode = 200
            self.wait_delivered(1 + 250)
        finally:
            c.processes[holder].send_signal(signal.SIGCONT)
        c.wait(lambda: "webhook_lease_lost" in c.log(holder), "the old holder notices")
        self.assertNotEqual(self.holder(), holder)
        self.flip(range(100, 200))
        self.wait_delivered(1 + 500)

    @unittest.skipUnless(LONG and shutil.which("npm") and shutil.which("openssl"), "needs npm and openssl: tools/test all")
    def test_the_reference_library_verifies_posts_over_tls_while_the_secret_changes(self):
        folder = tempfile.TemporaryDirectory(prefix="oneid-push-")
        self.addCleanup(folder.cleanup)
        pem, key = f"{folder.name}/cert.pem", f"{folder.name}/key.pem"
        for command in (f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=127.0.0.1 -addext "
                        f"subjectAltName=IP:127.0.0.1 -out {pem} -keyout {key}",
                        "npm install --prefix . --ignore-scripts standardwebhooks@1.4.1"):
            subprocess.run(command.split(), cwd=folder.name, check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(pem, key)
        hook = self.hook(tls, ca_file=pem)
        distrusting = {k: v for k, v in hook.items() if k != "ca_file"} | {"name": "distrusting"}
        c, r = self.start([hook, distrusting], gateways=1), self.receiver
        self.begin()
        self.assertRegex(self.wait_finding("webhook_fails")["webhook_fails"]["text"], "distrusting.*certificate")
        other = "whsec_" + base64.b64encode(os.urandom(32)).decode()
        self.write_secrets(other, SECRET)
        people = iter(range(9999))
        c.wait(lambda: c.events([tagged(next(people), "vip")]) and " " in r.posts[-1][1]["webhook-signature"],
               "two signatures")
        checks = [(SECRET, head, body.decode()) for _, head, body in r.posts]
        checks.append((other, *checks[-1][1:]))
        script = """const {Webhook} = require("standardwebhooks");
            for (const [secret, head, body] of JSON.parse(require("fs").readFileSync(0))) {
                new Webhook(secret).verify(body, head);
                require("assert").throws(() => new Webhook(secret).verify(body + " ", head));
            }"""
        subprocess.run(["node", "-e", script], input=json.dumps(checks), text=True, cwd=folder.name, check=True)
