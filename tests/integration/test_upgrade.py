"""Rules and releases of running processes. The previous release is replaced process by process, under load."""
import glob
import json
import os
import random
import shutil
import subprocess
import sys
import time
import unittest

import released
from browser import add_account, session_headers
from harness import BIN, PATIENT, Cluster, ClusterTest
from marks import heavy, long_form, promise, unsanitized
from test_push import SECRET, Receiver
from test_watch import Consumer, listed, tagged, watch_once

sys.path.insert(0, str(released.ROOT / "tests/fault"))
from world import Ledger  # noqa: E402

PREVIOUS_RULES, NEWEST_RULES = 25, 26
RECORDED = f"rules_recorded rules={NEWEST_RULES}"


def active_rules(cluster):
    """Those of all replicas; None stands for a replica that does not report."""
    status = json.loads(cluster.ctl("status", "--json", check=False).stdout)
    return {r.get("rules") for s in status["shards"] for r in s["replicas"] or [{}]}


def wait_switched(cluster):
    cluster.wait(lambda: active_rules(cluster) == {NEWEST_RULES}, "all replicas have the newest rules")


class Watcher:
    """Follows the segment `vips` with one cursor, whatever happens to the cluster."""

    def __init__(self, cluster):
        self.cluster, self.told, self.people = cluster, Consumer(), 0
        self.cursor = os.path.join(cluster.folder, "cursor")
        cluster.ctl("segment", "define", "vips", "tag(vip)")
        self.change()
        watch_once(cluster, self.told, "vips", self.cursor, "--from", "start")

    def change(self):
        """Twenty enter, and five exit."""
        first, self.people = self.people, self.people + 20
        self.cluster.events([tagged(p, "vip") for p in range(first, self.people)]
                            + [tagged(p, "vip", on=False) for p in range(max(0, first - 5), first)])

    def catch_up(self):
        def has_all():
            watch_once(self.cluster, self.told, "vips", self.cursor)
            return self.told.members == listed(self.cluster, "segment(vips)")

        self.cluster.wait(has_all, "the watch has all transitions")


class NewClusterTest(ClusterTest):
    options = {"nodes": 3, "shards": 2, "replicas": 3, "gateways": 2}

    @promise("upgraded")
    def test_a_new_cluster_needs_no_upgrade(self):
        c = self.cluster
        release = subprocess.check_output([f"{BIN}/oneid-node", "--version"], text=True).split()[1]
        c.events([tagged(p, "vip") for p in range(20)])
        wait_switched(c)
        status = c.json("status")
        self.assertEqual([(p["release"], p["oldest_rules"], p["newest_rules"])
                          for p in status["routers"] + status["nodes"]], [(release, 6, NEWEST_RULES)] * 4)
        self.assertEqual(c.ctl("status").stdout.count(f"release {release}"), 6)
        c.kill("gateway-2")
        gateways = [{"gateway": 1, "endpoint": c.url(1), "release": release},
                    {"gateway": 2, "endpoint": c.url(2), "release": None}]
        c.wait(lambda: c.json("status")["gateways"] == gateways, "the router misses gateway 2")
        self.assertIn("nothing to do", c.ctl("upgrade").stdout)
        self.assertEqual(c.json("upgrade", "--yes"),
                         {"switched": False, "from": NEWEST_RULES, "rules": NEWEST_RULES, "pending": []})


class RebuildTest(ClusterTest):
    options = {"nodes": 1, "shards": 2}

    def test_a_cursor_outlives_the_index_file(self):
        c = self.cluster
        watcher = Watcher(c)
        watcher.change()
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        watcher.change()  # only in the log
        c.kill("node-1")
        for path in glob.glob(f"{c.folder}/data/node-1/shard-*/index"):
            os.remove(path)
        c.start_node(1)
        c.wait_serving()
        self.assertEqual(c.log("node-1").count("index_rebuild"), 2)
        watcher.catch_up()
        self.assertEqual((watcher.told.events, watcher.told.repeated), (70, 0))

    def test_a_cursor_outlives_a_schema_that_rebuilds_the_index(self):
        c = self.cluster
        watcher = Watcher(c)
        watcher.change()
        with open(c.file, "r+", encoding="utf-8") as f:
            text = f.read().replace("keep_days: 400", "keep_days: 800")
            f.seek(0)
            f.write(text)
        c.ctl("schema", "apply", "--yes")
        watcher.change()
        watcher.catch_up()
        self.assertEqual(c.log("node-1").count("index_rebuild"), 2)
        self.assertEqual((watcher.told.events, watcher.told.repeated), (70, 0))


class MixedCluster(Cluster):
    """The processes in `old` run the previous release."""

    def __init__(self, **options):
        self.old_bin = released.built(released.PREVIOUS) / "build/bin"
        self.old = set()
        super().__init__(nodes=3, shards=4, replicas=3, routers=2, secure=True, **options)
        self.keys = ["node-1", "node-2", "node-3", "router-1", "router-2"]
        self.keys += [f"gateway-{i + 1}" for i in range(len(self.gateway_ports))]
        self.old = set(self.keys)

    def command(self, key, args):
        return [self.old_bin / os.path.basename(args[0]), *args[1:]] if key in self.old else args

    def start_key(self, key):
        kind, number = key.split("-")
        getattr(self, f"start_{kind}")(int(number))

    def wait_well(self):
        self.wait(lambda: self.ctl("check", "--quick", check=False).returncode == 0, "check finds nothing")

    def replace(self, key, is_old):
        self.terminate(key)
        (self.old.add if is_old else self.old.discard)(key)
        self.start_key(key)
        self.wait_well()

    def run_old(self, program, *args):
        return subprocess.run([self.old_bin / program, *args], capture_output=True, text=True, timeout=120)


@unsanitized
@heavy
class RollingTest(unittest.TestCase):
    def start(self, **options):
        self.seed = int(os.environ.get("ONEID_MODEL_SEED", 1))
        self.rng = random.Random(self.seed)
        c = self.cluster = MixedCluster(**options)
        self.addCleanup(c.stop)
        with open(os.path.join(c.folder, "secret"), "w", encoding="ascii") as f:
            f.write(SECRET + "\n")
        c.start()
        self.watcher = Watcher(c)
        self.ledger = Ledger(c, 300, 64, self.seed)
        self.addCleanup(self.ledger.close)
        return c

    def assert_no_errors(self, when):
        lap = self.ledger.ask("lap")
        self.assertEqual((lap["client_errors"], lap["stale"]), (0, 0), f"{when}: {lap}, seed {self.seed}")

    def replace_all(self, is_old, after_each=lambda: None):
        for key in self.rng.sample(self.cluster.keys, len(self.cluster.keys)):
            self.watcher.change()
            self.cluster.replace(key, is_old)
            self.cluster.ctl("segment", "define", f"s{self.watcher.people}", "points > 1")
            self.assert_no_errors(key)
            after_each()
            self.watcher.catch_up()

    def assert_whole(self):
        c = self.cluster
        self.watcher.change()
        self.watcher.catch_up()
        wait_switched(c)
        self.assertIn("nothing to do", c.ctl("upgrade").stdout)
        end = self.ledger.ask("end")
        self.assertGreater(end["persons"], 0)
        self.assertEqual([end[k] for k in ("client_errors", "stale", "lost", "double", "unread")], [0] * 5, end)
        c.wait_well()
        c.ctl("check")  # also compares the replicas' digests

    def assert_old_node_refuses(self, node):
        refused = self.cluster.run_old("oneid-node", "-c", self.cluster.file, "-n", node)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(f"has rules {NEWEST_RULES}, and release {released.PREVIOUS}", refused.stderr)

    def import_member(self, name):
        line = json.dumps({"message_id": name, "ids": {"member": name}})
        return self.cluster.json("import", "-", *PATIENT, data=line + "\n")["import"]

    def new_session(self, name, *terms):
        c = self.cluster
        reads = c.log("gateway-1").count("accounts_read")
        add_account(c, name, *terms)
        c.wait(lambda: c.log("gateway-1").count("accounts_read") > reads, "the gateway has the account")
        return session_headers(c, name)

    def assert_reads(self, session, **statuses):
        """`statuses` has the answer for each member's profile."""
        c = self.cluster
        c.wait_gateway(1)
        for member, status in statuses.items():
            answer = c.http("POST", "/v1/profiles", {"key": f"member:{member}"}, None, session)
            self.assertEqual(answer.status, status, answer.body)

    def test_forward_back_forward_and_switch(self):
        """Sessions, open imports, an automation and a webhook go on through each replacement."""
        receiver = Receiver()
        self.addCleanup(receiver.close)
        hook = {"name": "crm", "segment": "vips", "url": receiver.url, "secret_file": "secret", "from": "start"}
        c = self.start(gateways=1, gateway_options="console: true",
                       sections=f"accounts: ./accounts.yml\nwebhooks: {json.dumps([hook])}")
        self.assertEqual({node["release"] for node in c.json("status")["nodes"]}, {f"{released.PREVIOUS}.0"})
        c.events([{"message_id": "own", "ids": {"member": "own"}, "traits": {"city": "lhasa"}}])
        guide = self.new_session("g021", "guide", "--scope", "city = lhasa")
        c.ctl("automation", "define", "hello", "-", data="{when: tag(joined), steps: [{name: gift, add: {qty: 7}}]}")
        imports = [self.import_member("old")]

        def go_on():
            self.assert_reads(guide, own=200, old=404)
            imports.append(self.import_member(f"between{len(imports)}"))
            c.events([{"ids": {"member": f"joiner{len(imports)}"}, "tags": ["joined"]}])

        for is_old in (False, True, False):
            self.replace_all(is_old, go_on)
        self.assertEqual(active_rules(c), {PREVIOUS_RULES})
        self.assertIn(f"all processes support {NEWEST_RULES}", c.ctl("status").stdout)
        self.assertEqual(c.json("upgrade", "--yes")["switched"], True)
        self.assertEqual(c.run_old("oneidctl", "count", "-c", c.file, "segment(vips)").returncode, 0)
        for begun in imports:
            undone = c.json("import", "undo", begun["id"], "--yes", *PATIENT)
            self.assertEqual((undone["done"], undone["preview"]["people_gone"]), (True, 1))
        c.wait(lambda: c.count("tag(joined) and qty = 7") == len(imports) - 1, "each joiner has one gift")
        self.assert_whole()
        c.wait(lambda: receiver.told.members == self.watcher.told.members, "the webhook has all transitions")
        self.assertEqual(receiver.told.mistakes, [])

    @long_form
    def test_the_switch_waits_for_old_processes_and_then_shuts_them_out(self):
        c = self.start()
        c.replace("node-1", is_old=False)
        early = c.ctl("upgrade", "--yes", check=False)
        self.assertEqual(early.returncode, 1)
        self.assertIn(f"node 2 runs release {released.PREVIOUS}", early.stderr)
        self.assertNotIn("node 1 ", early.stderr)
        c.kill("node-1")
        shutil.rmtree(f"{c.folder}/data/node-1")
        c.start_node(1)
        c.wait_well()  # the old leaders have added the new folder
        self.replace_all(is_old=False)
        c.ctl("upgrade", "--yes")
        self.assert_whole()
        self.assertNotIn("index_rebuild", c.log("node-2"))
        c.terminate("node-2")
        self.assert_old_node_refuses("2")
        c.start_node(2)
        c.terminate("router-2")
        c.old.add("router-2")
        c.start_router(2)
        c.wait(lambda: "release_too_old" in c.ctl("check", "--quick", "--json", check=False).stdout, "it is found")
        self.assertIn(f"runs release {released.PREVIOUS}", c.ctl("upgrade", check=False).stderr)

    def kill_during_the_switch(self, victim):
        """Kills a process as soon as any node has recorded the rules."""
        c = self.start()
        for key in c.keys:
            c.replace(key, is_old=False)
        upgrade = subprocess.Popen([f"{BIN}/oneidctl", "upgrade", "-c", c.file, "--yes"],
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        while upgrade.poll() is None and not any(RECORDED in c.log(f"node-{i}") for i in (1, 2, 3)):
            time.sleep(0.0005)
        c.kill(victim)
        upgrade.wait()
        if RECORDED in c.log(victim):
            self.assert_old_node_refuses(victim[-1])
        c.start_key(victim)
        c.wait(lambda: c.ctl("upgrade", "--yes", check=False).returncode == 0, "the switch is finished")
        self.assert_whole()

    @long_form
    def test_a_node_is_killed_during_the_switch(self):
        self.kill_during_the_switch("node-1")  # it leads shard 0

    @long_form
    def test_the_router_is_killed_during_the_switch(self):
        self.kill_during_the_switch("router-1")
