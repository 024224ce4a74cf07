"""GET /v1/status and GET /v1/check, while the cluster is well and while parts of it are down."""
import concurrent.futures
import pathlib
import re
import select
import signal
import socket
import time
import unittest
import urllib.request

from described import Described
from harness import Cluster, free_ports

SOURCES = {"operator": ("key-of-the-operator", "status, read, write"), "reader": ("key-of-the-reader", "read"),
           "narrow": ("key-of-the-narrow", "status, read", None, "fields: [city]")}


def kinds(check):
    return sorted({f["finding"] for f in check["cluster"]})


def total(status, kind, counter):
    return sum(router["traffic"][kind][counter] for router in status["routers"] if router["answers"])


class ClusterRoutesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(nodes=2, shards=2, routers=2, gateways=1, gateway_role="writer", sources=SOURCES,
                               secure=True, metrics=True)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        self.api = Described(self.cluster.gateway_ports[0], SOURCES["operator"][0])

    def until(self, path, condition, what):
        """Returns the first answer that meets the condition."""
        seen = []
        self.cluster.wait(lambda: seen.append(self.api.get(path)) or condition(seen[-1]), what)
        return seen[-1]

    def finds(self, *expected):
        return self.until("/v1/check", lambda check: kinds(check) == list(expected), f"check finds {expected}")

    def looks(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.cluster.metrics_ports['router-2']}/metrics") as page:
            return int(re.search(r'requests_total\{type="status",outcome="ok"\} (\d+)', page.read().decode())[1])

    def test_a_node_is_shown_at_its_new_port(self):
        c, port = self.cluster, free_ports(1)[0]
        c.terminate(*c.processes)
        file = pathlib.Path(c.file)
        file.write_text(file.read_text("utf-8").replace(f':{c.node_ports[0]}"', f':{port}"'), "utf-8")
        c.node_ports[0] = port
        c.start()
        status = self.until("/v1/status", lambda s: s["ok"], "the cluster serves")
        self.assertEqual(status["nodes"][0]["endpoint"], f"tcp://127.0.0.1:{port}")
        for form in ([], ["--json"]):
            self.assertIn(f"tcp://127.0.0.1:{port}", c.ctl("node", "list", *form).stdout)

    def test_a_cluster_that_is_well(self):
        c, api = self.cluster, self.api
        well = self.finds()
        self.assertEqual([w["warning"] for w in well.pop("warnings")], ["no_backup", "single_replica"])
        self.assertEqual(well, {"ok": True, "cluster": []})
        c.events([{"ids": {"member": f"m{i}"}} for i in range(40)])
        api.get("/v1/profiles/member:m1")
        api.get("/v1/profiles/member:nobody", status=404)
        api.post("/v1/segments/count", {"expr": "tag(vip)"})
        status = self.until("/v1/status", lambda s: s["ok"] and total(s, "queries", "requests"), "the query counts")
        self.assertEqual([sum(s[key] for s in status["shards"]) for key in ("members", "events")], [40, 40])
        self.assertEqual([s["holders"] for s in status["shards"]], [[s["leader"]] for s in status["shards"]])
        self.assertEqual(status["gateways"][0]["endpoint"], c.url())
        for kind, least in (("events", 40), ("reads", 2), ("queries", 1)):  # a busy machine repeats requests
            self.assertGreaterEqual(total(status, kind, "requests"), least)
            self.assertEqual(sum(sum(r["traffic"][kind]["buckets"]) for r in status["routers"]),
                             total(status, kind, "requests"))
        self.assertEqual(total(status, "reads", "errors"), 0)
        own = c.json("status")
        api.validate(own, {"$ref": "#/components/schemas/ClusterStatus"})
        self.assertEqual(total(own, "events", "requests"), total(status, "events", "requests"))

        for path in ("/v1/status", "/v1/check"):
            api.get(path, key=SOURCES["reader"][0], status=403)
            self.assertIn("ok", api.get(path, key=SOURCES["narrow"][0]))
        self.assertEqual(api.get("/v1/feeds"), {"feeds": []})
        api.get("/v1/feeds", key=SOURCES["reader"][0], status=403)
        self.assertLessEqual(api.operations_of("cluster"), api.succeeded)

        before, began = self.looks(), time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(16) as consoles:
            answers = list(consoles.map(lambda _: c.http("GET", "/v1/status", key=api.key).status, range(100)))
        self.assertEqual(set(answers), {200})
        self.assertLessEqual(self.looks() - before, time.monotonic() - began + 1, "at most one look a second")

        c.ctl("node", "drain", "2", "--wait")
        status = self.until("/v1/status", lambda s: s["ended_tasks"], "the task has ended")
        self.assertEqual([(t["kind"], t["node"], t["state"], t["left"]) for t in status["ended_tasks"]],
                         [("drain", 2, "done", 0)])
        self.assertEqual((status["tasks"], [n["replicas"] for n in status["nodes"]]), ([], [2, 0]))

        with open(c.file, encoding="utf-8") as f:
            text = f.read()
        with open(c.file, "w", encoding="utf-8") as f:
            f.write(text.replace("traits:\n", "traits:\n  - {name: shoe, type: enum}\n"))
        self.finds("schema_differs")

    def test_parts_go_down(self):
        c, api = self.cluster, self.api
        self.finds()
        c.processes["router-2"].send_signal(signal.SIGSTOP)
        try:
            self.until("/v1/status", lambda s: not s["routers"][1]["answers"], "one look misses the router")
        finally:
            c.processes["router-2"].send_signal(signal.SIGCONT)
        self.assertEqual(kinds(api.get("/v1/check")), [], "the next look does not confirm it")

        node = api.get("/v1/status")["shards"][0]["holders"][0]
        c.kill(f"node-{node}")
        check = self.finds("no_leader", "node_away")
        self.assertFalse(check["ok"])
        self.assertEqual(check["cluster"], c.json("check", "--quick", "--deadline", "1500", check=False)["cluster"])
        status = self.until("/v1/status", lambda s: s["shards"][1]["reachable"], "the other shard serves")
        self.assertEqual([status["shards"][0][key] for key in ("reachable", "leader", "holders")],
                         [False, None, [node]])

        c.kill(f"node-{3 - node}")
        c.kill("router-1")
        c.ctl("count", "tag(vip)", "--deadline", "1000", router=2, check=False)
        self.finds("no_leader", "node_away", "router_away")
        status = self.until("/v1/status", lambda s: total(s, "queries", "errors"), "the query has failed")
        self.assertEqual([s["reachable"] for s in status["shards"]], [False, False])
        c.kill("router-2")
        self.until("/v1/check", lambda k: [f["finding"] for f in k["cluster"]] == ["router_away"] * 2, "none is left")
        self.assertEqual(api.get("/v1/status")["nodes"], [])

        def leaves_during_a_look():
            with socket.create_connection(("127.0.0.1", c.gateway_ports[0])) as s:
                s.sendall(f"GET /v1/check HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {api.key}\r\n\r\n".encode())
                return not select.select([s], [], [], 0.3)[0]

        c.wait(leaves_during_a_look, "a request waits")
        c.terminate("gateway-1")
