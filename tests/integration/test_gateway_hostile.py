"""A greedy or curious client of the gateway harms no other, and learns nothing."""
import base64
import contextlib
import gzip
import http.client
import json
import os
import signal
import socket
import unittest
import unittest.mock
import urllib.parse

from harness import KEY, SCHEMA, SOURCES, WAIT_S, Cluster

WRITERS = {**SOURCES, **{name: (name, "write") for name in "abcd"}}
HELD = "oneid_gateway_buffered_bytes"
CUT = 'oneid_gateway_connections_cut_total{reason="%s"}'


def line(message_id, member="ann", **parts):
    return json.dumps({"message_id": message_id, "ids": {"member": member}, **parts}, separators=",:") + "\n"


def head(key, length, path="/v1/events"):
    """Without a length, the body is chunked."""
    return (f"POST {path} HTTP/1.1\r\nHost: x\r\n" + (f"Authorization: Bearer {key}\r\n" if key else "") +
            (f"Content-Length: {length}" if length else "Transfer-Encoding: chunked") + "\r\n\r\n").encode()


def answer(s):
    a = http.client.HTTPResponse(s)
    a.begin()
    with a:
        a.read()
    return a.status


class HostileTest(unittest.TestCase):
    def start(self, limits="", **options):
        self.c = Cluster(nodes=1, shards=2, gateways=1, sources=WRITERS, gateway_options=f"limits: {{{limits}}}", **options).start()
        self.addCleanup(self.c.stop)
        return self.c

    def connect(self, data, address="127.0.0.1"):
        s = self.enterContext(socket.create_connection(("127.0.0.1", self.c.gateway_ports[0]), WAIT_S, (address, 0)))
        s.sendall(data)
        return s

    def post(self, key, body=line("m")):
        return self.c.http("POST", "/v1/events", body, key=key)

    def wait_held(self, least):
        self.c.wait(lambda: self.c.gateway_metrics()[HELD] >= least, f"{least} bytes are booked")

    @contextlib.contextmanager
    def stopped(self, name):
        self.c.processes[name].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.c.processes[name].send_signal(signal.SIGCONT)

    def post_at_once(self, batches):
        """The batches (key, text) reach the gateway together, in this order. Returns the statuses."""
        sockets = [self.connect(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n") for _ in batches]
        self.assertEqual({answer(s) for s in sockets}, {200})
        with self.stopped("gateway-1"):
            for s, (key, text) in zip(sockets, batches):
                body = gzip.compress(text.encode())
                s.sendall(head(key, len(body)) + body)
        return {answer(s) for s in sockets}

    def test_only_a_reader_learns_a_balance(self):
        self.start(schema=SCHEMA.replace("points, type: counter", "points, type: counter, min: 0"))
        self.post("a", line("earn", counters={"points": 4321}))
        self.assertEqual(self.post(KEY, line("s1", spend={"points": 10**6})).json["refusals"][0]["balance"], 4321)
        a = self.post("a", line("s2", spend={"points": 10**6}))
        self.assertEqual(a.json["refusals"][0]["code"], "short")
        self.assertNotIn(b"4321", a.body)

    def test_sources_take_turns(self):
        """The event that is sent last sets the trait, and that must be one of the greedy source."""
        c = self.start()
        many = [("a", "".join(line(f"m{i}-{j}", traits={"city": "a"}) for j in range(3))) for i in range(100)]
        # Fewer lines than a batch may pull in one turn, but more than a fast machine parses in a turn's time.
        refused = "".join(line(f"h{j}", "bo", junk=[{}] * 10000) for j in range(99))
        heavy = [("a", refused + line("last", "bo", traits={"city": "a"}))]
        for greedy, member in ((many, "ann"), (heavy, "bo")):
            modest = [(key, line(f"{key}-{member}", member, traits={"city": "b"})) for key in "bc"]
            self.assertEqual(self.post_at_once([modest[0], *greedy, modest[1]]), {200})
            self.assertEqual(c.count('city = "b"'), 0, member)

    def test_parsed_events_take_bounded_memory(self):
        """Each line takes 2 MB when it is parsed."""
        with unittest.mock.patch.dict(os.environ, ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=1"):
            c = self.start()
        before = c.peak_memory_kb("gateway-1")
        self.assertLessEqual(self.post_at_once([("a", line("m", junk=[{}] * 10000) * 3)] * 100), {200, 503})
        if "tsan" not in os.environ["ONEID_BIN"]:  # its shadow memory is several times as large
            self.assertLess(c.peak_memory_kb("gateway-1") - before, 120 << 10)

    def test_long_numbers_pass_and_too_many_values_do_not(self):
        c = self.start()
        for padding, status in (("x" * 100000, 200), ([0] * 140000, 400)):
            call = {"anonymousId": "x", "event": "order", "padding": padding, "numbers": [10**30] * 30}
            self.assertEqual(c.http("POST", "/v1/track", call).status, status)

    def test_shares_of_the_buffers(self):
        c = self.start("buffer_mb: 1, request_seconds: 3600")
        call = json.dumps({"writeKey": "d", "anonymousId": "x", "event": "order"}).encode()
        held = 0

        def stall(data, size, address="127.0.0.1"):
            nonlocal held
            held += size
            return self.connect(data + b" " * size, address)

        def as_stranger(address):
            return answer(self.connect(head(None, len(call), "/v1/track") + call, address))

        body = gzip.compress(line("m").encode())
        late = self.connect(head("a", None) + b"%x\r\n%s\r\n" % (len(body), body))
        self.wait_held(len(body))
        first = stall(head("a", 10**6), 256 << 10)
        stall(head(None, 10**5, "/v1/track"), 64 << 10, "127.0.0.2")
        self.wait_held(held + len(body))
        late.sendall(b"0\r\n\r\n")
        self.assertEqual([answer(late), self.post("a").status, self.post("b").status], [429, 429, 200])
        self.assertEqual(as_stranger("127.0.0.2"), 503)
        self.assertIn(200, map(as_stranger, ["127.0.0.3", "127.0.0.4"]))  # two addresses may share a group
        stall(head(None, 400000, "/v1/track"), 192 << 10, "127.0.0.5")
        self.wait_held(held)
        self.assertEqual([as_stranger("127.0.0.6"), self.post("d").status], [503, 200])
        stall(head("b", 10**6), 512 << 10)
        self.wait_held(held)
        self.assertEqual(self.post("d").status, 503)
        first.close()
        c.wait(lambda: self.post("a").status == 200, "the share is free again")

    def test_an_unpacked_sensors_payload_counts_against_the_share(self):
        c = self.start("buffer_mb: 1")
        record = json.dumps({"type": "track", "event": "order", "distinct_id": "x"})
        form = urllib.parse.urlencode({"data_list": base64.b64encode(gzip.compress(f"[{record}{' ' * 10**6},{record}]".encode()))})
        with self.stopped("router-1"):
            self.connect(head("a", len(form), "/sa") + form.encode())
            c.wait(lambda: self.post("a", "[").status == 429, "the source's share is used up")

    def test_the_busiest_address_loses_connections(self):
        c = self.start("connections: 16, request_seconds: 3600, idle_seconds: 3600")
        request = head("a", len(line("m"))) + line("m").encode()
        oldest = self.connect(request)
        self.assertEqual(answer(oldest), 200)
        for _ in range(100):
            self.assertEqual(answer(self.connect(head("b", 1) + b"[", "127.0.0.2")), 400)
        oldest.sendall(request)
        self.assertEqual(answer(oldest), 200)
        c.wait(lambda: c.gateway_metrics()[CUT % "crowded"] == 85, "all beyond the limit are cut")
        self.assertEqual(self.post("a").status, 200)

    def test_a_slow_reader_holds_one_page_and_is_cut(self):
        c = self.start("idle_seconds: 3", schema=SCHEMA.replace("traits:\n", "traits:\n  - {name: note, type: string, merge: latest}\n"))
        self.assertEqual(self.post("a", "".join(line(f"m{i}", f"p{i}", traits={"note": "x" * 250}) for i in range(1200))).json["accepted"], 1200)
        path = "/v1/export?expr=true&format=csv&ids=member&fields=" + ",".join(["note"] * 40)
        whole = len(c.http("GET", path).body)
        self.assertGreater(whole, 12 * 10**6)
        s, held = self.connect(f"GET {path} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {KEY}\r\n\r\n".encode()), []

        def is_cut():
            metrics = c.gateway_metrics()
            held.append(metrics[HELD])
            return metrics[CUT % "slow"] and not metrics[HELD]

        c.wait(is_cut, "the stream is cut and freed")
        self.assertTrue(0 < max(held) < whole / 4, max(held))
        self.assertRaises((ConnectionError, http.client.IncompleteRead), answer, s)
