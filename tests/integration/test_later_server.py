"""Every client against a router of a later release (later_proxy.py): it must read the same as from today's."""
import json
import os
import pathlib
import random
import subprocess
import unittest

from abi import ROOT
from contract import compile_contract
from harness import BIN, LONG, PATIENT, WAIT_S, Cluster, free_ports
from outsider import PYTHON, python_environment
from test_crash import schema_of_default_cluster

SEED = os.environ.get("ONEID_TEST_SEED") or (str(random.getrandbits(32)) if LONG else "1")
ROUNDS = 10 if LONG else 2
ANN = {"message_id": "m-1", "ids": {"member": "ann", "tmall": "t-ann"}, "traits": {"city": "Wuhan"},
       "tags": ["vip"], "counters": {"points": 5}, "event": {"name": "order", "amount": 12.5}}
BOB = {"message_id": "m-2", "ids": {"member": "bob"}, "tags": ["vip"]}
REFUSED = {"message_id": "m-3", "ids": {"member": "cy", "phone": "no phone"}}
READS = [("get", "member:ann"), ("points", "member:ann"), ("graph", "member:ann"), ("count", "tag(vip)"),
         ("why", "member:ann", "tmall:t-ann"), ("unlink", "member:ann", "tmall:t-ann", "--preview"),
         ("list", "tag(vip)"), ("breakdown", "tag(vip)", "--by", "city"), ("segment", "list"), ("schema", "show"),
         ("segment", "overlap", "tag(vip)", "city = Wuhan"), ("node", "list"), ("ignored",), ("history", "member:ann")]


class LaterServerTest(unittest.TestCase):
    def setUp(self):
        print("ONEID_TEST_SEED", SEED)
        c = self.cluster = Cluster(nodes=1, shards=2, secure=False, gateways=1, schema=schema_of_default_cluster())
        self.addCleanup(c.stop)
        c.start_node(1)
        c.start_router(1)
        c.wait_serving()
        self.assertEqual(json.loads(c.events([ANN, BOB], deadline=(*PATIENT, "--json")).stdout)["ignored"], 0)
        self.today, self.later = c.file, f"{c.folder}/later.yml"
        self.endpoint = f"tcp://127.0.0.1:{free_ports(1)[0]}"
        text = pathlib.Path(c.file).read_text("utf-8")
        pathlib.Path(self.later).write_text(text.replace(c.router_ends[0], self.endpoint), "utf-8")
        proxy = self.enterContext(subprocess.Popen(
            [PYTHON, ROOT / "tests/integration/later_proxy.py", self.endpoint, c.router_ends[0], SEED],
            env=compile_contract(c.folder)))
        self.addCleanup(proxy.kill)
        c.file = self.later
        c.ctl("ping", *PATIENT)

    def from_today(self, *command):
        self.cluster.file = self.today
        try:
            return self.cluster.ctl(*command, *PATIENT).stdout
        finally:
            self.cluster.file = self.later

    def test_oneidctl_reads_the_same(self):
        c = self.cluster
        c.ctl("segment", "define", "vips", "tag(vip)", *PATIENT)
        for command in [*((*r, "--json") for r in READS), ("get", "member:ann"), ("export", "tag(vip)")]:
            expected = self.from_today(*command)
            for _ in range(ROUNDS):
                self.assertEqual(c.ctl(*command, *PATIENT).stdout, expected, command)
        self.assertEqual(c.stats()["profiles"], 2)
        watch = c.ctl("watch", "vips", "--from", "start", "--once", "--json", *PATIENT).stdout
        self.assertEqual(watch.count('"enter"'), 2, watch)
        c.wait(lambda: c.ctl("status", check=False).returncode == 0, "a good status")
        self.assertIn('"spare"', c.ctl("status", "--json").stdout)
        c.ctl("erase", "member:bob", "--yes", *PATIENT)
        self.assertEqual(json.loads(c.ctl("erased", "member:bob", "--json", check=False).stdout)["identities"], 1)

    def test_an_unknown_reason_is_counted_and_shown_as_other(self):
        outcome = self.cluster.json("import", "-", *PATIENT, data=json.dumps(REFUSED))
        self.assertEqual((outcome["accepted"], outcome["refused_links"]), (1, 1))
        self.assertEqual([r["reason"] for r in self.cluster.json("refused")["refused"]], ["other"])

    def test_an_unknown_error_is_an_error_and_is_not_retried(self):
        for tag in ["failing", "failing_whole"] * ROUNDS:
            out = self.cluster.ctl("count", f"tag({tag})", "--deadline", "3600000", check=False)
            self.assertNotEqual(out.returncode, 0)
            self.assertIn("a later kind of trouble", out.stderr)

    def test_the_gateway_reads_the_same(self):
        c = self.cluster
        c.start_gateway(1)
        c.wait_gateway(1)
        self.assertEqual(c.http("POST", "/v1/events", json.dumps(REFUSED)).json["accepted"], 1)
        expected = json.loads(self.from_today("get", "member:ann", "--json"))
        for _ in range(ROUNDS):
            self.assertEqual(c.http("GET", "/v1/profiles/member:ann").json, expected)
            self.assertEqual(c.http("POST", "/v1/segments/count", {"expr": "tag(failing)"}).status, 500)

    def test_the_python_package_reads_the_same(self):
        program = """if True:
            import sys, oneid
            today, later = (oneid.Client(e, deadline_ms=60000) for e in sys.argv[1:])
            print(later.ingest("m-3", {"member": "cy", "phone": "no phone"})["refused"])
            print(all(later.get("member", "ann") == today.get("member", "ann") for _ in range(20)))
            try:
                later.count("tag(failing)")
            except oneid.Error as error:
                print(error)"""
        out = subprocess.run([PYTHON, "-c", program, self.cluster.router_ends[0], self.endpoint],
                             env=python_environment(), capture_output=True, text=True, timeout=WAIT_S)
        self.assertEqual(out.stdout, "[('phone', 'other')]\nTrue\nINTERNAL: a later kind of trouble\n", out.stderr)

    def test_oneid_load_has_no_errors(self):
        result = pathlib.Path(self.cluster.folder, "run.json")
        out = subprocess.run([f"{BIN}/oneid-load", "run", "-c", self.later, *PATIENT, "--persons", "100", "--mix",
                              "ingest=70,get=30", "--in-flight", "4", "--json", result],
                             capture_output=True, text=True, timeout=WAIT_S)
        self.assertEqual(out.returncode, 0, out.stdout + out.stderr)
        run = json.loads(result.read_text("utf-8"))
        self.assertEqual(run["errors"], 0)
        self.assertGreater(run["kinds"]["get"]["requests"], 0)
