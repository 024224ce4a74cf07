"""The history of the schema, going back to a version, and mending a trait of a wrong type."""
import json
import pathlib
import re
import subprocess

from abi import ROOT
from contract import compile_contract
from harness import ALL_RIGHTS, KEY, PATIENT, WAIT_S, ClusterTest
from outsider import PYTHON
from test_restore import ArchiveCase, now_ms

BLOCKED = "13900000000"
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: points, type: counter, expires: {months: 12}}
"""
SOURCES = {"all": (KEY, ALL_RIGHTS), "narrow": ("key-of-the-narrow", "schema", None, "fields: [member]")}
# Applies standard input as it is written, and claims to act for an account.
STOCK_APPLY = """import sys
from zeromq_client import Client, pb
request = pb.Request(type=pb.REQUEST_SCHEMA_APPLY, change=sys.stdin.buffer.read(), source=b"account--anna")
print(Client(*sys.argv[1:]).ask(request).schema_number)
"""


def edit(cluster, was, now):
    file = pathlib.Path(cluster.file)
    text = file.read_text("utf-8")
    assert was in text, was
    file.write_text(text.replace(was, now), "utf-8")


def schema(cluster, *args, **options):
    return cluster.ctl("schema", *args, *PATIENT, **options)


def versions(cluster):
    return cluster.json("schema", "history", *PATIENT)["versions"]


class HistoryTest(ArchiveCase):
    def stock_apply(self, c, key, text):
        keys = f"{c.folder}/keys"
        out = subprocess.run(
            [PYTHON, "-B", "-c", STOCK_APPLY, c.router_ends[0], f"{keys}/{key}.key", f"{keys}/router-1.pub"],
            cwd=ROOT / "client/example", env=compile_contract(c.folder), input=text, capture_output=True, text=True,
            timeout=WAIT_S, check=False)
        self.assertEqual(out.returncode, 0, out.stderr)
        return int(out.stdout)

    def refused(self, c, status, text, *args):
        out = schema(c, *args, check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        self.assertIn(text, out.stdout + out.stderr)

    def test_versions_going_back_failover_and_restore(self):
        began = now_ms()
        c = self.new_cluster(nodes=3, shards=1, replicas=3, schema=SCHEMA, secure=True, gateways=1, sources=SOURCES,
                             folder=self.top)
        c.start()
        first = c.json("schema", "show")["schema"]
        self.change_twice(c)
        self.go_back(c, first)
        self.check_authors(c, first)
        self.check_who_sees_what(c)

        history = versions(c)
        self.assertEqual([(v["version"], v["author"], v["source"], v["previous"], v["same_as"]) for v in history],
                         [(6, "gateway-1", "account:anna", 5, 4), (5, "admin", None, 4, None),
                          (4, "admin", None, 3, 1), (3, "admin", None, 2, None), (2, "admin", None, 1, None),
                          (1, None, None, None, None)])
        times = [v["ts"] for v in reversed(history)]
        self.assertEqual(times, sorted(times))
        self.assertTrue(began - 60000 < times[0] < now_ms() + 60000, times)
        self.assertRegex(schema(c, "history").stdout,
                         r"6  20\S+ \S+  gateway-1 for account:anna  identity member: a person may hold 1, not 2\.\n"
                         r" +The same as version 4\.\n(.*\n)+ +1  20\S+ \S+  \(cluster file\) +The first schema\.\n$")
        self.check_audit(c, history)

        self.backup(c, "run")
        c.kill(f"node-{c.json('status')['shards'][0]['leader']}")
        self.assertEqual(versions(c), history)
        self.wipe(c)
        edit(c, "shards: 1", "shards: 2")
        self.restore(c, "--shards", "2")
        c.start()
        self.assertEqual(versions(c), history)
        self.assertEqual(c.json("schema", "show", "1"), {"version": 1, "schema": first})

    def change_twice(self, c):
        edit(c, "months: 12", "months: 1")
        edit(c, "normalize: phone", f"normalize: phone, block: ['{BLOCKED}']")
        self.assertIn("version 2 is in force", schema(c, "apply", "--yes").stdout)
        self.assertEqual(c.json("schema", "apply", "--yes"), {"from": 2, "to": None, "removed": [], "added": [],
                                                              "changes": [], "refused": [], "notes": [], "version": 2})
        edit(c, "traits:\n", "traits:\n  - {name: city, type: enum}\n")
        schema(c, "apply", "--yes")
        c.events([{"ids": {"member": "ann"}, "traits": {"city": "Wuhan"}, "add": {"points": 5}}])
        self.assertEqual(schema(c, "diff", "3", "2").stdout,
                         "from version 3 to version 2\n-   - {name: city, type: enum}\n\ntrait city goes.\n")
        self.assertEqual(c.json("schema", "diff", "2", "3")["added"], ["  - {name: city, type: enum}"])

    def go_back(self, c, first):
        self.refused(c, 1, "somebody has it: 1 (exists(city))", "revert", "1", "--yes")
        answer = c.json("schema", "revert", "1", "--yes", check=False)
        self.assertEqual((len(answer["refused"]), answer.get("version")), (1, None))
        self.refused(c, 1, "no version 9", "revert", "9", "--yes")
        for wrong in (("revert",), ("revert", "0"), ("show", "1x"), ("apply", "1"), ("diff", "1", "2", "3")):
            self.refused(c, 2, "expected", *wrong)
        c.ctl("update", "exists(city)", "--unset", "city", "--job", "city")
        self.refused(c, 1, "--yes is needed", "revert", "1")
        self.assertEqual(c.json("schema", "show")["version"], 3)

        lots = c.json("points", "member:ann")
        preview = schema(c, "diff", "1").stdout
        self.assertIn("points keep their expiry day", preview)
        said = schema(c, "revert", "1", "--yes").stdout
        self.assertTrue(said.startswith(preview + "version 4 is in force\nThe cluster file differs"), said)
        self.assertEqual(c.json("schema", "show"), {"version": 4, "schema": first})
        self.assertEqual(c.json("points", "member:ann"), lots)
        self.assertIn("version 1 matches the schema in force (version 4)", schema(c, "revert", "1").stdout)

    def check_authors(self, c, first):
        """Only a gateway's key can act for an account. Another spelling of the schema is no change."""
        self.assertEqual(self.stock_apply(c, "admin", first.replace("limit: 1}", "limit:   2}")), 5)
        self.assertEqual(self.stock_apply(c, "admin", first.replace("limit: 1}", "limit: 2}  # again")), 5)
        self.assertEqual(self.stock_apply(c, "gateway-1", first), 6)

    def check_who_sees_what(self, c):
        self.assertIn(BLOCKED, schema(c, "show", "2").stdout)
        answer = c.http("GET", "/v1/schema/history")
        self.assertEqual(answer.json, {"versions": versions(c)})
        self.assertNotIn(BLOCKED, str(answer.json))
        self.assertEqual(c.http("GET", "/v1/schema/history?limit=2").json["versions"], versions(c)[:2])
        self.assertEqual(c.http("GET", "/v1/schema/history", key="key-of-the-narrow").status, 403)

    def check_audit(self, c, history):
        text = pathlib.Path(c.folder, "data/router-1.audit.jsonl").read_text("utf-8")
        lines = [line for line in map(json.loads, text.splitlines()) if "previous" in line]
        self.assertEqual([(n["action"], n["version"], n["previous"], n["changes"]) for n in lines],
                         [("schema_apply", v["version"], v["previous"], v["changes"]) for v in history[-2::-1]])
        self.assertEqual(lines[1]["changes"], ["trait city is new."])
        self.assertNotIn(BLOCKED, text)


class WrongTypeTest(ClusterTest):
    WRONG = ("  - {name: size, type: string}\n  - {name: born, type: string, merge: first}\n"
             "  - {name: rank, type: enum, merge: source_priority, sources: [crm]}\n")
    RIGHT = ("  - {name: size, type: number}\n  - {name: born, type: date, merge: min}\n"
             "  - {name: rank, type: number, merge: source_priority, sources: [crm]}\n")
    options = {"nodes": 1, "shards": 1, "schema": SCHEMA + WRONG}

    def test_the_advice_of_the_refusals_mends_it(self):
        c = self.cluster
        c.events([{"ids": {"member": "ann"}, "source": "crm", "ts": 1700000000000, "add": {"points": 1},
                   "traits": {"size": "38", "born": "1980", "rank": "7"}}])
        edit(c, self.WRONG, self.RIGHT)
        said = schema(c, "diff", check=False).stdout
        self.assertEqual(said.count("or unset this one, remove it and declare it again"), 3, said)
        edit(c, self.RIGHT, "#\n")
        edit(c, "name: points,", "name: miles,")
        said = schema(c, "diff", check=False).stdout
        self.assertIn("(exists(points)). Leave it declared.\n", said)  # a sum cannot be unset
        self.assertEqual(said.count("convert it to 'merge: latest' and then"), 2, said)

        edit(c, "name: miles,", "name: points,")
        latest = re.sub(r", merge: .*}", "}", self.WRONG)
        edit(c, "#\n", latest)
        schema(c, "apply", "--yes", "--convert")
        for expr, name in re.findall(r"oneidctl update '(\S+)' --unset (\w+) --job NAME", said):
            c.ctl("update", expr, "--unset", name, "--job", name)
        edit(c, latest, "#\n")
        schema(c, "apply", "--yes")
        edit(c, "#\n", self.RIGHT)
        schema(c, "apply", "--yes")
        self.assertEqual(c.json("get", "member:ann")["traits"], {})
        self.assertEqual(c.count("exists(size) or exists(born) or exists(rank)"), 0)
        right = {"size": 38, "born": "1990-01-02", "rank": 7}
        c.events([{"message_id": "again", "ids": {"member": "ann"}, "source": "crm", "ts": now_ms() + 2000,
                   "traits": right}])
        self.assertEqual(c.json("get", "member:ann")["traits"], right)
        self.assertEqual(c.count("size = 38 and born = 1990-01-02 and rank = 7"), 1)
        c.ctl("check")
