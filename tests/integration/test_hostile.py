"""One client with a reader's key, or with none, must not stop a cluster, starve others or receive their answers."""
import concurrent.futures
import os
import re
import sys
import threading
import time
import unittest
import urllib.error
import urllib.request

from harness import WAIT_S, Cluster
from marks import heavy, unsanitized

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../fuzz/live"))
from attacker import EVERYBODY, HOUR_MS, Attacker, add_reader, second_page, targets_of  # noqa: E402
from dealer import COUNT, INGEST, LIST, STATS, TOO_LARGE, WATCH, field, profile_request, request  # noqa: E402

ROUTER, NODE = "router-1", "node-1"
OWN_TASKS = 8  # a router's sweeps count as requests in flight


class HostileTest(unittest.TestCase):
    SHARDS = 2

    def setUp(self):
        self.cluster = Cluster(nodes=1, shards=self.SHARDS, secure=True, metrics=True)
        self.addCleanup(self.cluster.stop)
        add_reader(self.cluster, "mallory", "requests_per_second=1000000")  # a rate must not hide a missing bound
        add_reader(self.cluster, "limited", "requests_per_second=1000000 in_flight=10")
        self.cluster.start()
        self.end = time.monotonic() + WAIT_S
        self.is_over = False
        self.mallory, self.admin = self.client("mallory"), self.client("admin")

    def client(self, name):
        return Attacker(f"{self.cluster.folder}/keys/{name}.key", targets_of(self.cluster), self.goes_on)

    def goes_on(self):
        self.assertLess(time.monotonic(), self.end, "timed out")
        return not self.is_over

    def in_background(self, attack, *args):
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        self.addCleanup(setattr, self, "is_over", True)
        return pool.submit(attack, *args)

    def page(self, name, path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.cluster.metrics_ports[name]}{path}", timeout=30) as r:
                return r.read().decode()
        except urllib.error.HTTPError as e:
            return e.read().decode()

    def figure(self, series, name=ROUTER):
        return int(re.search(rf"^{re.escape(series)} (\d+)$", self.page(name, "/metrics"), re.M)[1])

    def in_flight(self):
        return self.figure("oneid_router_requests_in_flight")

    def assert_memory_is_bounded(self, name, attack, more_mb):
        self.cluster.reset_peak_memory(name)
        before_kb = self.cluster.peak_memory_kb(name)
        attack(name)
        self.assertLess(self.cluster.peak_memory_kb(name) - before_kb >> 10, more_mb, f"MiB that {name} grew by")


class EdgeTest(HostileTest):
    def waiting_watch(self):
        """A request that stays open until somebody gets the tag vip."""
        self.cluster.ctl("segment", "define", "vips", "tag(vip)")
        with self.admin.connect(ROUTER) as d:
            first, = d.ask(request(type=WATCH, name=b"vips", limit=10, deadline_ms=HOUR_MS))
        self.assertEqual(first.code, 0)
        return request(type=WATCH, name=b"vips", limit=10, cursor=first.cursor, wait_ms=30000, deadline_ms=HOUR_MS)

    def test_a_chosen_routing_id_ends_no_process(self):
        for name in (ROUTER, NODE):
            self.mallory.future_routing_id(name, self.figure("oneid_security_accepted_total", name) + 20)
        self.assertEqual([name for name, p in self.cluster.processes.items() if p.poll() is not None], [], self.cluster.log_tails())
        self.assertGreater(self.figure("oneid_security_accepted_total"), 20)
        self.assertEqual(self.cluster.count("tag(vip)"), 0)

    def test_a_node_refuses_the_handshake_of_a_reader(self):
        with self.mallory.connect(NODE) as d:
            self.assertFalse(d.ping())
        self.assertGreater(self.figure("oneid_security_denied_total", NODE), 0)

    def test_the_answer_for_a_closed_connection_reaches_nobody(self):
        watch = self.waiting_watch()
        witness = self.enterContext(self.admin.connect(ROUTER))
        with self.admin.connect(ROUTER) as victim:
            victim.submit([watch])
            self.assertTrue(victim.ping())
            accepted, ended = (self.figure(f"oneid_security_{what}_total") for what in ("accepted", "ended"))
        self.cluster.wait(lambda: self.figure("oneid_security_ended_total") > ended, "the victim is gone")
        later_watch = witness.submit([watch])
        self.assertTrue(witness.ping())

        def end_both_watches():
            self.cluster.events([{"ids": {"openid": "o1"}, "tags": ["vip"]}])
            self.assertEqual([r.code for r in witness.collect(later_watch)], [0])
            self.cluster.wait(lambda: self.in_flight() == 0, "the first watch has ended too")

        self.mallory.past_routing_id(ROUTER, [accepted - 1], end_both_watches)
        self.assertEqual(self.mallory.stolen, 0)

    def test_a_message_of_many_parts_is_not_stored(self):
        self.assert_memory_is_bounded(ROUTER, self.mallory.many_parts, more_mb=32)

    def test_connections_without_a_key_get_no_memory(self):
        self.assert_memory_is_bounded(ROUTER, self.mallory.without_key, more_mb=16)

    def restart_node(self, line):
        self.cluster.terminate(NODE)
        with open(self.cluster.file, "a", encoding="utf-8") as f:
            f.write(f"\n{line}\n")
        self.cluster.transports.clear()
        self.cluster.start_node(1)
        self.cluster.wait_serving()

    def test_connections_without_a_key_get_no_memory_at_a_builtin_node(self):
        self.restart_node("transport: builtin")
        self.assert_memory_is_bounded(NODE, self.mallory.without_key, more_mb=16)

    def test_connections_from_outside_the_cluster_network_get_no_memory_at_a_node(self):
        self.restart_node("cluster_network: [127.0.0.1]")
        self.mallory.address = "127.0.0.2"
        self.assert_memory_is_bounded(NODE, self.mallory.without_key, more_mb=16)

    def test_a_large_cancel_does_not_stall_the_router(self):
        attack = self.in_background(self.mallory.large_cancel, ROUTER)

        def is_done():
            self.assertEqual(self.page(ROUTER, "/healthz"), "ok\n")
            return attack.done()

        self.cluster.wait(is_done, "the router is through with the cancel")
        attack.result()

    def test_one_large_message_does_not_pass_the_limit_in_flight(self):
        watch = self.waiting_watch()
        for n in (1000, 60000):  # a router may refuse the second for its size alone
            with self.client("limited").connect(ROUTER) as d, self.admin.connect(ROUTER) as other:
                d.submit([watch] * n)
                self.cluster.wait(lambda d=d: self.in_flight() >= 10 or d.poll() or not d.is_open(), "the router has the message")
                self.assertTrue(other.ping())
                self.assertLessEqual(self.in_flight(), 10 + OWN_TASKS)

    def test_a_stray_field_does_not_fail_the_other_reads_of_its_batch(self):
        with self.mallory.connect(ROUTER) as d, self.admin.connect(ROUTER) as other:
            stray, usual = request(type=STATS, name=b"x" * 65), request(type=STATS)
            self.assertEqual([r.code for r in d.ask(stray) + other.ask(stray, usual)], [0, 0, 0])

    def test_the_empty_parts_of_an_event_are_bounded(self):
        def event(parts):
            return request(type=INGEST, event=field(1, b"m1") + field(4, field(1, b"member") + field(2, b"ann")) + parts)

        trait, tag = field(5, b""), field(6, b"")
        with self.admin.connect(ROUTER) as d:
            codes = [d.ask(event(parts))[0].code for parts in (trait * 40000, tag * 40000, tag * 30000)]
        self.assertEqual(codes, [TOO_LARGE, TOO_LARGE, 0])
        listed = self.cluster.json("ignored")
        parts, refused = listed["ignored"]
        self.assertLess(parts["count"], 1000)
        self.assertEqual((parts["count"] + listed["others"], refused["count"]), (30000, 2))

    def test_slow_connections_do_not_block_health_checks(self):
        for name in (ROUTER, NODE):
            connected = threading.Event()
            self.in_background(self.mallory.slow_http, name, connected.set, WAIT_S)
            self.assertTrue(connected.wait(WAIT_S))
            self.assertEqual(self.page(name, "/healthz"), "ok\n")
            self.assertGreater(self.figure("oneid_security_accepted_total", name), 0)


class LargeProfileTest(HostileTest):
    SHARDS, GETS = 1, 200  # 36 MB of answers, to one message of reads

    def test_a_small_profile_overtakes_the_large_ones_of_its_message(self):
        self.cluster.events([{"ids": {"member": "ann"}, "tags": ["small"]}, {"ids": {"member": "bob"}, "tags": ["large"]}])
        self.cluster.events([{"ids": {"member": "bob", "order": f"{i}-" + "0123456789" * 20}} for i in range(900)])
        with self.admin.connect(ROUTER) as d:
            small, large = (d.ask(request(type=LIST, expr=expr, deadline_ms=HOUR_MS))[0].members for expr in (b"tag(small)", b"tag(large)"))
            answers = d.ask(*[profile_request(large, HOUR_MS)] * self.GETS, profile_request(small, HOUR_MS))
        self.assertEqual([r.code for r in answers], [0] * (self.GETS + 1))
        self.assertLess([r.item for r in answers].index(self.GETS), self.GETS // 4)


@unsanitized
@heavy
class StarvationTest(HostileTest):
    MEMBERS, LISTS = 12000, 2000  # 160 MB of answers

    def setUp(self):
        super().setUp()
        self.cluster.events([{"ids": {"openid": f"o{i}"}, "tags": ["vip"]} for i in range(self.MEMBERS)])

    def lists_done(self):
        return self.figure('oneid_router_requests_total{type="list",outcome="ok"}')

    def ask_for_lists(self, d):
        page = second_page(d)
        for _ in range(self.LISTS // 50):
            d.submit([page] * 50)
        self.cluster.wait(lambda: self.in_flight() > OWN_TASKS or self.lists_done() > 1, "the router works on the lists")

    def count(self, times):
        with self.admin.connect(ROUTER) as d:
            for _ in range(times):
                answer, = d.ask(request(type=COUNT, expr=EVERYBODY, deadline_ms=HOUR_MS))
                self.assertEqual((answer.code, answer.count), (0, self.MEMBERS))

    def wait_until_lists_rest(self):
        def is_resting():
            before = self.lists_done()
            self.count(10)
            return self.lists_done() == before

        self.cluster.wait(is_resting, "the router finishes no more lists")

    def test_counts_overtake_the_lists_of_another_key(self):
        with self.mallory.connect(ROUTER) as d:
            self.ask_for_lists(d)
            self.count(5)
            self.assertLess(self.lists_done(), self.LISTS // 2)

    def test_the_lists_of_a_client_that_left_are_dropped(self):
        with self.mallory.connect_deaf(ROUTER) as d:
            self.ask_for_lists(d)
        self.cluster.wait(lambda: self.in_flight() <= OWN_TASKS, "the router is idle")
        self.wait_until_lists_rest()
        self.assertLess(self.lists_done(), self.LISTS // 2)

    def test_answers_that_nobody_reads_do_not_pile_up(self):
        def never_read(name):
            with self.mallory.connect_deaf(name) as d:
                self.ask_for_lists(d)
                self.wait_until_lists_rest()

        self.assert_memory_is_bounded(ROUTER, never_read, more_mb=48)


if __name__ == "__main__":
    unittest.main(verbosity=2)
