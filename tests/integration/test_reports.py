"""Reports and top lists through oneidctl, Python and HTTP, also with a restricted key."""
import os
import pty
import subprocess
from decimal import Decimal

from described import Described
from harness import BIN, SCHEMA, WAIT_S
from marks import promise
from outsider import PYTHON, python_environment
from test_permissions import KeyedTest

BIG = 9_000_000_000_000_000_001
SPENT = "sum(order.amount, 90d)"
PEOPLE = [
    {"ids": {"member": "ann", "phone": "13900001111"}, "traits": {"city": "上海", "birth": "1990-01-02"},
     "counters": {"qty": BIG}, "event": {"name": "order", "amount": 100.25}},
    {"ids": {"member": "bob"}, "traits": {"city": "上海"}, "counters": {"qty": BIG},
     "event": {"name": "order", "amount": 20}},
    {"ids": {"member": "cy"}, "traits": {"city": "=1+1"}, "event": {"name": "order", "amount": 60}},
    {"ids": {"member": "di"}},
]
TABLE = """\
city    sum(order.amount, 90d)  count
上海                    120.25      2
=1+1                     60.00      1
(none)                    0.00      1
"""
PROGRAM = """
import sys, oneid
client = oneid.Client(sys.argv[1], key_file=sys.argv[2], server_keys="router-1", trust_file=sys.argv[3])
print(repr(client.report("true", "city", ["qty", "avg(net)", "min(birth)"], limit=1)))
print(repr(client.top("net > 0", "net", ascending=True, limit=1, fields=["net", "tags"])["rows"]))
"""


class ReportsTest(KeyedTest):
    options = {"nodes": 1, "shards": 3, "schema": SCHEMA, "gateways": 1,
               "sources": {"all": ("key-of-all", "read, export"),
                           "app": ("key-of-the-app", "read", None, "mask: [birth]")}}

    @promise("measures")
    def test_all_clients_give_the_same_tables(self):
        self.cluster.events(PEOPLE)
        self.cluster.ctl("trait", "define", "net", SPENT)
        self.ids = {name: self.cluster.json("get", f"member:{name}")["one_id"] for name in ("ann", "bob", "cy")}
        for check in (self.check_reports, self.check_lists, self.check_keys, self.check_python, self.check_http):
            with self.subTest(check.__name__):
                check()

    def allow(self, text):
        """A gateway does not read the list."""
        before = self.reloads("router-1")
        self.write_allowed(text)
        self.cluster.wait(lambda: self.reloads("router-1") > before, "the list is read anew")

    def on_terminal(self, *args):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        subprocess.run([f"{BIN}/oneidctl", *args, "-c", self.cluster.file], stdout=theirs, timeout=WAIT_S, check=True)
        os.close(theirs)
        return os.read(ours, 65536).decode().splitlines()

    def check_reports(self):
        ctl, by_city = self.cluster.ctl, ("report", "true", "--by", "city", "--measure", f"{SPENT}, count")
        self.assertEqual(ctl(*by_city).stdout, TABLE)
        self.assertEqual([line.count("█") for line in self.on_terminal(*by_city)], [0, 30, 15, 0])
        below_zero = self.on_terminal("report", "true", "--by", "city", "--measure", "sum(net - 50)")
        self.assertEqual([(line.count("█"), line.count("░")) for line in below_zero[1:]], [(12, 0), (6, 0), (0, 30)])
        self.assertEqual(ctl(*by_city, "--format", "csv", "--sort", "2", "--ascending").stdout,
                         f"city,\"{SPENT}\",count\n,0,1\n'=1+1,60,1\n上海,120.25,2\n")
        self.assertEqual(self.cluster.json("report", "net > 0", "--measure", "qty, median(net)"),
                         {"columns": ["qty", "median(net)"], "rows": [[2 * BIG, 60]], "groups": 1, "count": 3,
                          "in_flight_merges": 0, "partial": False, "population": 4})
        self.refused(ctl("report", "true", "--by", "citty", check=False), "by: column 1")
        for wrong in (("report", "true", "--format", "xml"), ("report", "true", "--json", "--excel"),
                      ("list", "true", "--fields", "city"), ("list", "true", "--sort", "net", "--cursor", "x")):
            self.assertEqual(ctl(*wrong, check=False).returncode, 2, wrong)

    def check_lists(self):
        best = self.cluster.json("list", "true", "--sort", "net", "--limit", "2",
                                 "--fields", "city,qty", "--ids", "phone")
        self.assertEqual((best["columns"], best["count"]), (["one_id", "city", "qty", "phone"], 4))
        self.assertEqual(best["rows"],
                         [[self.ids["ann"], "上海", BIG, ["+8613900001111"]], [self.ids["cy"], "=1+1", None, []]])
        self.assertEqual([(n["fields"], n["rows"]) for n in self.audit("admin", "export")], [(["city", "qty"], 2)])
        self.assertEqual(self.cluster.json("list", "true", "--sort", "birth + qty", "--limit", "1")["rows"],
                         [[self.ids["ann"], None]])

    def check_keys(self):
        self.key("guide", "reader", "--fields", "city, event:order", "--rate", "2")
        for args, text in ((("report", "true", "--by", "year(birth)"), "may not see"),
                           (("report", "true", "--measure", "count(qty > 1)"), "may not see"),
                           (("list", "true", "--sort", "qty"), "may not see"),
                           (("list", "true", "--sort", "net", "--fields", "city"), "role admin")):
            self.refused(self.as_key("guide", *args), text)
        self.assertEqual(self.ask("guide", "list", "net > 0", "--sort", "net", "--limit", "20")["rows"],
                         [[self.ids["ann"], 100.25], [self.ids["cy"], 60], [self.ids["bob"], 20]])

    def check_python(self):
        command = [PYTHON, "-c", PROGRAM, self.cluster.router_ends[0], f"{self.keys}/admin.key", self.allowed]
        out = subprocess.run(command, env=python_environment(), capture_output=True, text=True, timeout=WAIT_S,
                             check=False)
        report = {"columns": ["city", "qty", "avg(net)", "min(birth)"],
                  "rows": [["上海", Decimal(2 * BIG), Decimal("60.125"), "1990-01-02"]],
                  "groups": 3, "count": 4, "in_flight_merges": 0}
        top = [[int(self.ids["bob"], 16), Decimal(20), []]]
        self.assertEqual(out.stdout.splitlines(), [repr(report), repr(top)], out.stderr)

    def check_http(self):
        api = Described(self.cluster.gateway_ports[0], "key-of-all")
        query = {"expr": "true", "by": ["case net >= 50: big, else small"], "measure": "qty, count", "limit": 1}
        self.assertEqual(api.post("/v1/segments/report", query)["rows"], [["big", BIG, 2]])
        self.assertEqual(api.post("/v1/segments/report", {"expr": "true", "by": "city", "limit": 1, "encoding": "gbk"}),
                         "city,count\r\n上海,2\r\n".encode("gbk"))
        top = {"expr": "true", "sort": "net", "limit": 1}
        self.assertEqual(api.post("/v1/segments/top", {**top, "fields": ["birth"]})["rows"],
                         [[self.ids["ann"], "1990-01-02"]])
        self.assertEqual(api.post("/v1/segments/top", top, key="key-of-the-app")["rows"], [[self.ids["ann"], 100.25]])
        api.post("/v1/segments/top", {**top, "fields": ["city"]}, key="key-of-the-app", status=403)
        for route, hidden in (("report", {"measure": "max(birth)"}), ("report", {"by": "ranges(birth, 1990-01-01)"}),
                              ("report", {"measure": "count / median(age(birth))"}),
                              ("top", {"sort": "case birth < today: 1"})):
            api.post(f"/v1/segments/{route}", {"expr": "true", **hidden}, key="key-of-the-app", status=403)
        refusal = api.post("/v1/segments/report", {"expr": "true", "by": "one_id"}, status=400)
        self.assertIn("by: column 1", refusal["error"]["message"])
