"""`client_transport` and `client_network` on real routers."""
import json
import pathlib
import re
import shutil
import socket
import sys
import time
import unittest

import released
import test_library
import test_transport
import test_zeromq
from abi import ROOT
from harness import PATIENT, WAIT_S, Cluster, ClusterTest, SharedClusterTest
from marks import long_form, threaded, unsanitized

sys.path.insert(0, str(ROOT / "tests/fuzz/live"))
import dealer  # noqa: E402
from dealer import INGEST, STATS, WATCH, field, request  # noqa: E402

LIBZMQ = "client_transport: libzmq"
BUSY, DENIED, HOUR_MS = 14, 26, 3600000


class Clients:
    """Keys and plain ZeroMQ connections for `self.cluster`."""

    def figure(self, name):
        page = self.cluster.http("GET", "/metrics", key=None, port=self.cluster.metrics_ports["router-1"]).body
        return int(re.search(rf"(?m)^oneid_security_{name}_total (\d+)$", page.decode())[1])

    def key_file(self, name):
        return pathlib.Path(self.cluster.folder, "keys", name)

    def edit_keys(self, edit):
        reloads, allowed, new = self.figure("reloads"), self.key_file("allowed"), self.key_file("allowed.new")
        shutil.copy(allowed, new)
        new.write_text(edit(allowed.read_text()))
        new.replace(allowed)
        self.cluster.wait(lambda: self.figure("reloads") > reloads, "the router has read the keys")

    def allow(self, name, role, limits=""):
        line = self.cluster.ctl("keygen", "--name", name, "--roles", role).stdout.splitlines()[-1]
        self.edit_keys(lambda text: f"{text}{line} {limits}\n")

    def connect(self, name, routing_id=None, until=lambda: False):
        own = dict(re.findall(rb"(?m)^(public|secret)\s+(\S{40})", self.key_file(f"{name}.key").read_bytes()))
        options = {dealer.CURVE_PUBLICKEY: own[b"public"], dealer.CURVE_SECRETKEY: own[b"secret"],
                   dealer.CURVE_SERVERKEY: self.key_file("router-1.pub").read_bytes()[:40]}
        end = time.monotonic() + WAIT_S

        def goes_on():
            self.assertLess(time.monotonic(), end, "timed out")
            return not until()

        named = {dealer.ROUTING_ID: routing_id} if routing_id else {}
        return dealer.Dealer(self.cluster.router_ends[0], options | named, goes_on)

    @staticmethod
    def code_of(connection):
        return connection.ask(request(type=STATS, deadline_ms=HOUR_MS))[0].code


@threaded
class LibzmqTest(Clients, SharedClusterTest):
    """Each test has its own keys and people."""
    options = {"nodes": 1, "shards": 2, "secure": True, "metrics": True, "transport": "builtin",
               "router_options": LIBZMQ}

    def test_libzmq_serves_the_port_whatever_carries_the_rest(self):
        self.assertTrue(test_transport.uses_libzmq(self.cluster.processes["router-1"]))

    def test_req_sockets_and_dealers_get_their_answers(self):
        test_zeromq.ZeromqTest.run_client(self, "tests/integration/stock_cases.py", "Framing", "Slips", "Views")

    def test_a_routing_id_serves_again_and_brings_no_answer_of_its_last_connection(self):
        self.cluster.ctl("segment", "define", "late", "tag(late)", *PATIENT)
        with self.connect("admin", b"till-7") as first:
            cursor = first.ask(request(type=WATCH, name=b"late", limit=9, deadline_ms=HOUR_MS))[0].cursor
            watch = request(type=WATCH, name=b"late", limit=9, cursor=cursor, wait_ms=30000, deadline_ms=HOUR_MS)
            first.submit([watch])
            self.assertTrue(first.ping())
        self.cluster.wait(lambda: self.figure("ended") >= self.figure("accepted"), "all connections have ended")
        with self.connect("admin", b"till-7") as second:
            self.cluster.events([{"ids": {"member": "late"}, "tags": ["late"]}])
            self.assertEqual((second.ask(watch)[0].code, self.code_of(second), second.foreign), (0, 0, 0))

    def test_a_message_with_a_further_part_is_dropped_and_counted(self):
        with self.connect("admin") as d:
            d.send(b"more", dealer.SNDMORE)
            d.send(dealer.message(dealer.CLIENT_REQUEST, 0, 1, request(type=STATS)))
            self.assertEqual((self.code_of(d), d.foreign, self.figure("violations")), (0, 0, 1))

    def test_roles_hold_and_a_revoked_key_is_refused(self):
        self.allow("leaver", "reader")
        with self.connect("leaver") as d:
            event = field(1, b"m1") + field(4, field(1, b"member") + field(2, b"ann"))
            self.assertEqual((self.code_of(d), d.ask(request(type=INGEST, event=event))[0].code), (0, DENIED))
            self.edit_keys(lambda text: re.sub(r".* leaver .*\n", "", text))
            self.assertEqual(self.code_of(d), DENIED)


@unsanitized
class BoundsTest(Clients, SharedClusterTest):
    options = LibzmqTest.options

    def test_a_reader_has_256_connections(self):
        self.allow("pool", "reader", "requests_per_second=unlimited")
        surplus = self.enterContext(self.connect("pool"))
        with self.connect("pool") as first:
            self.assertEqual(self.code_of(first), 0)
            for _ in range(255):
                self.assertEqual(self.code_of(self.enterContext(self.connect("pool"))), 0)
            self.assertEqual(self.code_of(surplus), BUSY)
            with self.connect("pool", until=lambda: self.figure("over_connections") == 2) as refused:
                self.assertFalse(refused.events & dealer.EVENT_HANDSHAKE_SUCCEEDED)
            with self.connect("admin") as other:
                self.assertEqual(self.code_of(other), 0)
        self.cluster.wait(lambda: self.code_of(surplus) == 0, "the closed connection's place is free")

    def test_a_key_far_over_its_rate_gets_busy_and_bounded_memory(self):
        """Each message has 200 KB: an unknown field fills it."""
        for role, messages, most_mb in ("reader", 300, 32), ("writer", 800, 80):
            self.allow(f"eager-{role}", role, "requests_per_second=1")
            self.cluster.reset_peak_memory("router-1")
            before_kb = self.cluster.peak_memory_kb("router-1")
            with self.connect(f"eager-{role}") as d, self.connect("admin") as other:
                for _ in range(messages):
                    d.submit([field(1, field(1, STATS) + field(999, bytes(20000)))] * 10)
                self.cluster.wait(lambda: self.has_refused_message(d), "a whole message is answered BUSY")
                self.assertEqual(self.code_of(other), 0)
            self.assertLess(self.cluster.peak_memory_kb("router-1") - before_kb >> 10, most_mb)

    @staticmethod
    def has_refused_message(d):
        return any(data[3] != dealer.CLIENT_REPLY and dealer.responses(data)[0].code == BUSY
                   for data in iter(d.socket.receive, None))

    def test_a_writer_at_ten_times_its_rate_imports_exactly_while_a_reader_is_served(self):
        """Ten seconds' worth of events comes at once. Their 5 MB pause the key."""
        rate, people = 300, 100
        self.allow("shop", "writer", f"requests_per_second={rate}")
        self.allow("desk", "reader")
        path = pathlib.Path(self.cluster.folder, "events.jsonl")
        tags = [f"{i}{'t' * 50}" for i in range(32)]
        path.write_text("".join(json.dumps({"message_id": f"e{i}", "ids": {"member": f"m{i % people}"}, "tags": tags,
                                            "counters": {"points": 1}}) + "\n" for i in range(10 * rate)))
        delayed = self.figure("over_rate")
        importer = self.cluster.importer(str(path), "--key", str(self.key_file("shop.key")), "--in-flight", "4096")
        self.addCleanup(importer.kill)
        with self.connect("desk") as reader:
            def has_ended():
                self.assertEqual(self.code_of(reader), 0)
                return importer.poll() is not None

            self.cluster.wait(has_ended, "the import has ended")
        self.cluster.finish([importer])
        self.assertEqual(self.cluster.count(f"points = {10 * rate // people}"), people)
        self.assertGreater(self.figure("over_rate"), delayed)


class PythonTest(ClusterTest):
    options = test_library.PythonTest.options | {"router_options": LIBZMQ}

    def test_the_python_package_passes_its_tests_without_keys(self):
        test_library.PythonTest.check(self)


class BothCarriersTest(unittest.TestCase):
    def clusters(self):
        for carrier in "builtin", "libzmq":
            cluster = Cluster(nodes=1, shards=1, secure=True,
                              router_options=f"client_transport: {carrier}, client_network: [127.0.0.1, 127.0.0.4/31]")
            self.addCleanup(cluster.stop)
            yield cluster.start()

    def test_another_address_is_closed_out(self):
        for cluster in self.clusters():
            for host in range(1, 7):
                source = f"127.0.0.{host}", 0
                with socket.create_connection(("127.0.0.1", cluster.router_ports[0]), WAIT_S, source) as s:
                    self.assertEqual(s.recv(1) != b"", host in (1, 4, 5))

    @long_form
    @unsanitized
    def test_the_library_of_the_previous_release_writes_and_reads(self):
        old = released.built(released.PREVIOUS) / "build/bin/oneidctl"
        for cluster in self.clusters():
            cluster.command = lambda key, args: [old, *args[1:]]
            cluster.events([{"ids": {"member": f"m{i % 50}"}, "counters": {"points": 1}} for i in range(500)])
            self.assertEqual(cluster.count("points = 10"), 50)
