"""The gateway's shell and POST /v1/events."""
import base64
import gzip
import http.client
import json
import os
import random
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest

from harness import KEY, SCHEMA, SOURCES, WAIT_S, Cluster
from marks import promise

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../fuzz/live"))
import http_fuzz  # noqa: E402


def lines(*events):
    return "".join(json.dumps({"message_id": f"m{i}", "ids": {"member": "ann"}, **e}) + "\n" for i, e in enumerate(events))


class GatewayTest(unittest.TestCase):
    def start(self, **options):
        self.c = Cluster(nodes=1, shards=2, gateways=1, **options).start()
        self.addCleanup(self.c.stop)
        return self.c

    def post(self, body=lines({}), **options):
        return self.c.http("POST", "/v1/events", body, **options)

    def connect(self, data, address="127.0.0.1"):
        s = socket.create_connection(("127.0.0.1", self.c.gateway_ports[0]), WAIT_S, (address, 0))
        self.addCleanup(s.close)
        s.sendall(data)
        return s

    @promise("exact")
    def test_lines_count_once_and_in_order(self):
        c = self.start(secure=True, gateway_role="writer", schema=SCHEMA.replace("points, type: counter", "points, type: counter, min: 0"))
        body = lines(*({"traits": {"city": f"c{2999 - i}"}} for i in range(3000)), {"counters": {"points": 5}},
                     {"spend": {"points": 3}}, {"spend": {"points": 3}}, {"event": "nope"}) + "\n{x"
        a = self.post(body).json
        self.assertEqual((a["accepted"], a["refused"]), (3002, 3))
        self.assertEqual([(r["line"], r["code"]) for r in a["refusals"]], [(3003, "short"), (3004, "invalid"), (3006, "invalid")])
        self.assertEqual(c.count('city = "c0" and points = 2'), 1)
        self.assertEqual(self.post(gzip.compress(body.encode())).json["duplicates"], 3002)
        self.assertEqual(self.post(iter([b'{\n"message_id": "p",', b'\n"ids": {"member": "bo"}}'])).json["accepted"], 1)
        c.http("GET", "/secret-path?secret-query")
        c.terminate("gateway-1")
        self.assertIn("method=POST route=/v1/events source=test status=200", c.log("gateway-1"))
        self.assertNotRegex(c.log("gateway-1"), f"secret|{KEY}")

    @promise("connected")
    def test_keys_limits_and_reloading(self):
        c = self.start(sources={**SOURCES, "reader": ("r", "read"), "slow": ("s", "write", 1)}, gateway_options="limits: {body_kb: 64}")
        basic = {"Authorization": "Basic " + base64.b64encode(f"{KEY}:".encode()).decode()}
        answers = [self.post(key=None), self.post(key="x"), self.post(key="r"), self.post(key=None, headers=basic),
                   self.post("x" * 70000), self.post(gzip.compress(bytes(10**7))), self.post(b"\x1f\x8bx"), self.post("[]"),
                   c.http("GET", "/v1/events"), c.http("OPTIONS", "/v1/events", key=None), c.http("GET", "/healthz?a=%00"),
                   self.post(lines(*[{}] * 900), key="s"), self.post(key="s")]
        self.assertEqual([a.status for a in answers], [401, 401, 403, 200, 413, 413, 400, 400, 405, 204, 400, 200, 429])
        self.assertGreater(int(answers[-1].headers["Retry-After"]), 1)
        with open(c.sources_file, "w", encoding="ascii") as f:
            f.write("- {name: broken")
        c.wait(lambda: c.gateway_metrics()["oneid_gateway_sources_stale"], "the broken file is noticed")
        self.assertEqual(self.post().status, 200)
        made = c.ctl("source-key", "shop", "write,read").stdout.splitlines()
        with open(c.sources_file, "w", encoding="ascii") as f:
            f.write(made[-1])
        # Not by requests: one that is in progress at that moment loses its connection.
        c.wait(lambda: not c.gateway_metrics()["oneid_gateway_sources_stale"], "the new file is read")
        self.assertEqual(self.post().status, 401)
        self.assertEqual(self.post(key=made[0].split()[1]).status, 200)

    def test_slow_and_greedy_clients_are_cut(self):
        c = self.start(gateway_options="limits: {request_seconds: 3, connections_per_address: 4}")
        head = f"POST /v1/events HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {KEY}\r\nContent-Length: 9\r\n\r\n{{"
        self.connect(head.encode())
        for _ in range(20):
            self.connect(b"GET /hea", "127.0.0.2")
        self.assertEqual(self.post().status, 200)
        cut = 'oneid_gateway_connections_cut_total{reason="%s"}'
        c.wait(lambda: sum(c.gateway_metrics()[cut % why] for why in ("slow", "crowded")) >= 21, "all are cut")
        self.assertGreater(c.gateway_metrics()[cut % "crowded"], 0)
        c.wait(lambda: c.gateway_metrics()["oneid_gateway_buffered_bytes"] == 0, "their buffers are free")

    def test_a_stop_completes_requests_and_an_outage_is_retryable(self):
        c = self.start()
        body = lines({}).encode()
        s = self.connect(f"POST /v1/events HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {KEY}\r\nExpect: 100-continue\r\n"
                         f"Content-Length: {len(body)}\r\n\r\n".encode())
        self.assertIn(b" 100 ", s.recv(100))
        c.processes["gateway-1"].send_signal(signal.SIGTERM)
        c.wait(lambda: " stopping " in c.log("gateway-1"), "it stops")
        s.sendall(body)
        self.assertIn(b'"accepted":1', s.makefile("rb").read())
        c.terminate("gateway-1")
        c.start_gateway(1)
        c.wait_gateway(1)
        c.terminate("router-1")
        self.assertEqual(self.post().status, 503)
        c.wait(lambda: c.http("GET", "/healthz").status == 503, "it is unhealthy")

    def test_tls(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x -keyout k -out c "
                       "-addext subjectAltName=IP:127.0.0.1".split(), cwd=folder, check=True, capture_output=True)
        c = self.start(gateway_options=f"tls: {{certificate: {folder}/c, key: {folder}/k}}, limits: {{request_seconds: 3600}}")
        self.connect(b"\x16\x03\x01")  # half a handshake must not keep the loop busy

        def sleeps():
            with open(f"/proc/{c.processes['gateway-1'].pid}/status", encoding="ascii") as f:
                return int(next(line for line in f if line.startswith("voluntary_ctxt")).split()[1])

        before = sleeps()
        c.wait(lambda: sleeps() > before + 15, "the loop sleeps")
        tls = http.client.HTTPSConnection("127.0.0.1", c.gateway_ports[0], timeout=WAIT_S, context=ssl.create_default_context(cafile=f"{folder}/c"))
        self.addCleanup(tls.close)
        for counted in ("accepted", "duplicates"):
            tls.request("POST", "/v1/events", lines(*[{}] * 2000), {"Authorization": f"Bearer {KEY}"})
            self.assertEqual(json.load(tls.getresponse())[counted], 2000)
        with open(c.file, encoding="utf-8") as f, open(f"{folder}/open.yml", "w", encoding="utf-8") as out:
            out.write(f.read().replace("gateways:", 'gateways:\n  - {id: 2, listen: "http://0.0.0.0:80"}'))
        self.assertIn("allow_plain_http", c.ctl("config", "-c", out.name, check=False).stderr)

    def test_fuzzing(self):
        http_fuzz.run(10, random.randrange(1 << 32))
