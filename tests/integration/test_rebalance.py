"""oneidctl rebalance and shard: other numbers of replicas, zones and weights, and what is refused."""
import json
import os
import re
import subprocess
import time
import unittest

from harness import BIN, Cluster
from marks import promise
from test_crash import schema_of_default_cluster


class Case(unittest.TestCase):
    def open(self, **options):
        self.cluster = Cluster(**options).start()
        self.addCleanup(self.cluster.stop)

    def shards(self):
        return [sorted(r["node"] for r in s["replicas"] if r["role"] == "voter")
                for s in self.cluster.json("status")["shards"]]

    def describe_nodes(self, *keys):
        """Adds keys to the nodes of the cluster file. Nothing restarts."""
        with open(self.cluster.file, encoding="utf-8") as f:
            text = f.read()
        for node, more in enumerate(keys, 1):
            text = re.sub(rf"\{{id: {node}, listen:", f"{{{more}, id: {node}, listen:", text, count=1)
        with open(self.cluster.file, "w", encoding="utf-8") as f:
            f.write(text)

    def refused(self, command, status, text):
        out = self.cluster.ctl(*command.split(), check=False)
        self.assertEqual(out.returncode, status, out.stderr)
        self.assertIn(text, out.stderr)
        return out


class ReplicasTest(Case):
    @promise("grown")
    def test_replicas_rise_and_fall_under_writes(self):
        self.open(nodes=5, shards=2, schema=schema_of_default_cluster())
        c, out = self.cluster, os.path.join(self.cluster.folder, "gen")
        subprocess.run([f"{BIN}/oneid-load", "gen", "--persons", "500", "--events", "6000", "--parts", "3",
                        "--out", out, "-c", c.file], check=True, capture_output=True)
        for part, n in enumerate((3, 5, 1), 1):
            with open(os.path.join(out, f"events-{part}.jsonl"), "rb") as f:
                lines = f.readlines()
            with subprocess.Popen([f"{BIN}/oneidctl", "import", "-", "-c", c.file, "--deadline", "60000"],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as importer:
                def feed(count, importer=importer, lines=lines):
                    importer.stdin.write(b"".join(lines[:count]))
                    importer.stdin.flush()
                    del lines[:count]

                def is_done():
                    feed(200)
                    return c.json("node", "tasks")["tasks"][-1]["state"] == "done"

                feed(500)
                plan = c.json("rebalance", "--replicas", str(n), "--yes")
                c.wait(is_done, f"{n} replicas")
                report = importer.communicate(b"".join(lines))[0]
                self.assertEqual(importer.returncode, 0, report)
            wanted = [sorted(move["after"]) for move in plan["moves"]]
            self.assertEqual([len(nodes) for nodes in wanted], [n, n])
            c.wait(lambda wanted=wanted: self.shards() == wanted, "the groups are as planned")
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        expected = os.path.join(out, "expected.json")
        books = subprocess.run([f"{BIN}/oneid-load", "check", "--expected", expected, "-c", c.file],
                               capture_output=True, text=True, check=False)
        self.assertEqual(books.returncode, 0, books.stdout + books.stderr)

    def test_zones_and_weights_decide(self):
        self.open(nodes=4, shards=4, replicas=3)
        c = self.cluster
        self.describe_nodes("zone: a, weight: 300", "zone: a", "zone: b", "zone: c")
        self.assertEqual(c.json("rebalance", "--yes", "--wait")["sharing_a_zone"], 0)
        c.wait(lambda: sorted(self.shards()) == [[1, 3, 4]] * 3 + [[2, 3, 4]], "each zone has each shard")
        self.assertIn("nothing to do", c.ctl("rebalance").stdout)
        out = c.ctl("node", "drain", "4", "--simulate")
        self.assertIn("4 shards will have several replicas in one zone: 3 replicas need as many zones", out.stderr)
        self.assertEqual(c.json("node", "drain", "1", "--wait")["state"], "done")
        c.wait(lambda: self.shards() == [[2, 3, 4]] * 4, "node 2 has taken over")
        # The zones also count if the router has no map yet when the command begins.
        c.terminate("router-1", *(f"node-{i}" for i in range(1, 5)))
        c.start_router(1)
        with subprocess.Popen([f"{BIN}/oneidctl", "node", "add", "1", "--wait", "--deadline", "60000", "-c", c.file],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as add:
            time.sleep(1)
            for i in range(1, 5):
                c.start_node(i)
            report = add.communicate()[0]
        self.assertEqual(add.returncode, 0, report)
        c.wait(lambda: [nodes[1:] for nodes in self.shards()] == [[3, 4]] * 4, "each zone keeps each shard")


class ShardTest(Case):
    def test_refusals_say_what_to_do(self):
        self.open(nodes=2, shards=2)
        for command, status, text in (
                ("rebalance --replicas 3 --yes", 1, "add 1 with oneidctl node add"),
                ("rebalance --replicas 2 --yes", 1, "1, 3 or 5"),
                ("rebalance --shards 1 --yes", 1, "Fewer shards come from a restore"),
                ("rebalance --shards 1025", 2, "from 1 to 1024"),
                ("rebalance --shards 3", 1, "--yes is needed"),
                ("rebalance --shards 3 --rate 5x", 2, "MiB a second"),
                ("shard split 2 --yes", 1, "no shard 2"),
                ("shard split one", 2, "number of a shard"),
                ("shard split 0 --json", 2, "cannot ask"),
                ("shard list --wait", 2, "takes none"),
                ("node drain 9 --simulate", 1, "no node 9"),
                ("node add 7", 2, "keygen --all"),
                ("rebalance 8", 2, "takes only options"),
                ("node list --rate 1", 2, "takes no --rate")):
            with self.subTest(command):
                self.refused(command, status, text)
        self.assertEqual(self.cluster.json("node", "tasks")["tasks"], [])
        self.assertEqual(self.cluster.ctl("node", "tasks").stdout, "no tasks\n")
        with open(self.cluster.file, encoding="utf-8") as f:
            text = f.read()
        with open(self.cluster.file, "w", encoding="utf-8") as f:
            f.write(text.replace("shards: 2", "shards: 4"))
        self.refused("rebalance --simulate", 0, "oneidctl rebalance --shards 4")
        self.assertIn("write shards: 2 and replicas: 1 again", self.cluster.ctl("check", check=False).stdout)
        self.cluster.ctl("rebalance", "--shards", "3", "--yes", "--wait")
        self.assertNotIn("cluster_file_differs", self.cluster.ctl("check", "--json", check=False).stdout)

    def test_check_does_not_wait_for_a_copy(self):
        self.open(nodes=3, shards=1)
        c = self.cluster
        c.events([{"ids": {"openid": f"p{i}"}} for i in range(2000)])
        c.ctl("check")  # Its checkpoint trims the log, so the others need a copy.
        c.ctl("rebalance", "--replicas", "3", "--yes", "--rate", "0.01")
        c.wait(lambda: "copying" in c.ctl("node", "tasks").stdout, "a copy is on its way")
        self.assertIn("consistent", c.ctl("check", check=False).stdout)
        self.assertIn("copying", c.ctl("node", "tasks").stdout)

    def test_entries_count_from_the_start_of_a_childs_log(self):
        self.open(nodes=3, shards=1, replicas=3)
        c = self.cluster
        c.ctl("shard", "split", "0", "--yes", "--wait")
        lost = c.json("shard", "list")["shards"][1]["nodes"][0]
        c.wait(lambda: f"leader node {lost}," in self.line_of_shard(1), "the map's choice leads")
        c.kill(f"node-{lost}")
        c.wait(lambda: re.search(f"applied; leader node [^{lost}]", self.line_of_shard(1)), "another node leads")
        line = self.line_of_shard(1)
        self.assertLess(max(map(int, re.findall(r"(\d+) (?:applied|behind)", line))), 1000)
        # The new leader has not heard that node, so it knows only a bound.
        self.assertRegex(line, rf"node {lost} away at most \d+ behind")
        replicas = json.loads(c.ctl("status", "--json", check=False).stdout)["shards"][1]["replicas"]
        self.assertIn({r["node"]: r["lag"] for r in replicas}[lost], range(1, 1000))

    def line_of_shard(self, shard):
        text = self.cluster.ctl("status", check=False).stdout
        return "".join(re.findall(rf"^shard +{shard} .*", text, re.M))

    def test_a_replacement_cancels_a_split_that_waits(self):
        self.open(nodes=3, shards=1)
        c = self.cluster
        c.events([{"ids": {"openid": f"p{i}"}} for i in range(50)])
        self.describe_nodes("weight: 1", "weight: 500", "weight: 1")
        first = json.loads(c.ctl("shard", "split", "0", "--simulate", "--json").stdout)
        self.assertEqual([(s["parent"], s["first_slot"], s["nodes"]) for s in first["splits"]], [(0, 8192, [2])])
        c.ctl("shard", "split", "0", "--yes", "--rate", "0.01")
        c.kill("node-2")
        self.assertEqual([s["shard"] for s in c.json("node", "task", "1")["splits"]], [1])
        self.refused("node drain 3", 1, "oneidctl node cancel 1")
        self.refused("node drain 3 --simulate", 1, "oneidctl node cancel 1")
        self.assertIn("cancelling task 1", c.ctl("node", "replace", "2", "3", "--wait").stderr)
        self.assertEqual([t["state"] for t in c.json("node", "tasks")["tasks"]], ["cancelled", "done"])
        c.ctl("shard", "split", "0", "--yes", "--wait")
        shards = c.json("shard", "list")["shards"]
        self.assertEqual([(s["first_slot"], s["slots"], s.get("parent"), s["nodes"]) for s in shards],
                         [(0, 8192, None, [1]), (8192, 8192, 0, [3])])
        self.assertEqual(sum(s["members"] for s in shards), 50)


if __name__ == "__main__":
    unittest.main(verbosity=2)
