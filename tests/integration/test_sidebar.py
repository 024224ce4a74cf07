"""One read for a sidebar: through the gateway, oneidctl and Python, with a restricted key, and during an upgrade."""
import json
import subprocess
from urllib.parse import quote

from described import Described
from harness import PATIENT, WAIT_S, SharedClusterTest
from marks import promise
from outsider import PYTHON, python_environment
from test_history import DAY, NOW, event, names, order, send

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 20}
traits:
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: growth, type: counter, ledger: true}
  - {name: city, type: enum}
  - {name: birth, type: date}
events:
  order:
    key: order_no
    history_days: 100
    fields: {order_no: text, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 100
  visit: {history_days: 10, fields: {shop: enum}, metrics: [count], keep_days: 100}
levels: {by: growth, steps: {silver: 10}}
"""
SOURCES = {"all": ("key-of-all", "read"), "guide": ("key-of-guide", "read", None, "fields: [points, order, level]")}
FIELDS = "level,points,segments,count(order,30d),history(order,2),statement"


@promise("measures")
class SidebarTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 4, "routers": 2, "gateways": 1, "schema": SCHEMA, "sources": SOURCES,
               "secure": False}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        c = cls.cluster
        parts = {"source": "clinic", "counters": {"points": 5, "growth": 6}, "traits": {"birth": "1990-01-02"}}
        send(c, [order("A1", NOW - 40 * DAY, parts=parts, amount=100), order("A2", NOW - 3 * DAY, amount=0.5),
                 order("A3", NOW - 2 * DAY, {"openid": "o1"}, parts, amount=20),
                 event("visit", NOW - DAY, shop="ward")])
        cls.one_ids = [c.json("get", key)["one_id"] for key in ("member:ann", "openid:o1")]
        send(c, [{"ids": {"member": "ann", "openid": "o1"}}])
        c.ctl("trait", "define", "spent", "sum(order.amount, 90d)")
        c.ctl("trait", "define", "visits", "count(visit, 7d)")
        for name, expr in (("big", "spent > 120"), ("huge", "spent > 121"), ("seen", "visits = 1")):
            c.ctl("segment", "define", name, expr)

    def get(self, fields, key="key-of-all", person="member:ann", status=200):
        api = Described(self.cluster.gateway_ports[0], key)
        return api.get(f"/v1/profiles/{person}?fields={quote(fields)}", status=status)

    def test_all_parts_come_in_one_answer(self):
        c, answer = self.cluster, self.get(FIELDS)
        page = answer["history"]["order"]
        self.assertEqual(names(page), ["A3", "A2"])
        self.assertEqual(answer, {
            "one_id": c.json("get", "openid:o1")["one_id"], "level": "silver", "counters": {"points": 10},
            "measures": {"count(order,30d)": 2}, "segments": ["big", "seen"], "history": {"order": page},
            "statement": c.json("points", "member:ann")["counters"]})
        self.assertEqual(names(self.get_older(page["cursor"])), ["A1"])
        for one_id in self.one_ids:
            self.assertEqual(self.get(FIELDS, person=one_id), answer)
        self.assertEqual(c.json("get", "member:ann", "--fields", FIELDS, "--stale"), answer)
        self.assertEqual(names(self.get("history(2)")["history"]["*"]), ["visit", "A3"])
        self.get(FIELDS, person="member:bob", status=404)

    def get_older(self, cursor):
        api = Described(self.cluster.gateway_ports[0], "key-of-all")
        return api.get(f"/v1/profiles/member:ann/history?event=order&cursor={cursor}")

    def test_measures_have_their_types(self):
        measures = {"spent": 120.5, "spent / 3": 40.166667, "points > 10": False, "birth + 1d": "1990-01-03",
                    "case spent > 500: gold, spent > 100: silver, else none": "silver", "spent / 0": None,
                    "max(order.amount, 30d)": 20, "count(visit, 48h)": 1}
        self.assertEqual(self.get(", ".join(measures))["measures"], measures)

    def test_mistakes_are_named(self):
        answer = self.get("points,pionts,spnt,city,first-name,count(order, 2020-01-01..2020-01-02)")
        self.assertEqual(answer["counters"], {"points": 10})
        self.assertEqual(answer["unknown_fields"], [{"field": "pionts", "suggestion": "points"},
                                                    {"field": "spnt", "suggestion": "spent"}, {"field": "first-name"}])
        self.assertIn("keep_days", answer["failed_fields"][0]["reason"])
        self.assertIn("field 2: column 7: unknown event 'ordr'",
                      self.get("points,count(ordr)", status=400)["error"]["message"])
        out = self.cluster.ctl("get", "member:ann", "--fields", "pionts,spent," + FIELDS, check=False)
        self.assertEqual((out.returncode, out.stderr),
                         (1, "oneidctl: unknown field 'pionts'; did you mean 'points'?\n"))
        self.assertRegex(out.stdout, r"(?s)points = 10\n.*spent: 120.5\n.*big, seen\n.* A3 .*--cursor h.*statement\n")
        self.assertNotIn("birth", out.stdout)

    def test_a_key_learns_nothing_of_hidden_fields(self):
        answer = self.get(FIELDS + ",history,birth,brith,visits,spent", "key-of-guide")
        self.assertEqual((answer["segments"], list(answer["statement"]), names(answer["history"]["*"])),
                         (["big"], ["points"], ["A3", "A2", "A1"]))
        self.assertEqual(answer["measures"], {"count(order,30d)": 2, "spent": 120.5})
        self.assertEqual(answer["unknown_fields"], [{"field": name} for name in ("birth", "brith", "visits")])
        self.assertNotRegex(json.dumps(answer), r"clinic|ward|growth|\b1990\b")
        hidden, missing = (json.dumps(self.get(f"count({name})", "key-of-guide", status=400)).replace(name, "")
                           for name in ("visit", "qqqqq"))
        self.assertEqual(hidden, missing)
        label = "case points > 1: city, else visits"
        self.assertEqual(self.get(label, "key-of-guide")["measures"], {label: "city"})
        self.get("tag(vip)", "key-of-guide", status=403)

    def test_a_new_definition_holds_at_once_at_every_router(self):
        for n, fields in enumerate(("fresh", "fresh + 0", "fresh")):
            name = f"fresh{n % 2}"
            self.cluster.ctl("trait", "define", name, f"points + {n}", router=1)
            answer = self.cluster.json("get", "member:ann", "--fields", fields.replace("fresh", name), router=2)
            self.assertEqual(list(answer["measures"].values()), [10 + n])

    def test_sidebars_that_a_long_batch_leaves_out_are_asked_for_again(self):
        long_fields = ",".join(f'city = "{n}{"x" * 1000}"' for n in range(50))
        out = self.cluster.ctl("get", "-", "--fields", f"{FIELDS},{long_fields}", "--json", *PATIENT,
                               data="member:ann\n" * 40)
        answers = [json.loads(line) for line in out.stdout.splitlines()]
        self.assertEqual([(len(a["measures"]), a["statement"]["points"]["balance"]) for a in answers], [(51, 10)] * 40)

    def test_many_keys_and_python(self):
        out = self.cluster.ctl("get", "-", "--fields", "spent", "--json", *PATIENT, data="member:ann\nopenid:o1\n")
        self.assertEqual([json.loads(line)["measures"] for line in out.stdout.splitlines()], [{"spent": 120.5}] * 2)
        program = """if True:
            import json, sys, oneid
            client = oneid.Client(sys.argv[1], deadline_ms=60000)
            print(json.dumps([client.sidebar("member", "ann", fields=[sys.argv[2], "spent > 1", "spnt"]),
                              client.get("member", "ann"), client.sidebar("member", "bob", fields="spent")]))"""
        out = subprocess.run([PYTHON, "-c", program, self.cluster.router_ends[0], FIELDS], env=python_environment(),
                             capture_output=True, text=True, timeout=WAIT_S, check=False)
        self.assertEqual(out.returncode, 0, out.stderr)
        sidebar, profile, stranger = json.loads(out.stdout)
        self.assertEqual((sidebar["profile"], stranger, sidebar["segments"]), (profile, None, ["big", "seen"]))
        self.assertEqual(json.dumps(sidebar["measures"]), '{"count(order,30d)": 2, "spent > 1": true}')
        self.assertEqual((names(sidebar["history"]["order"]), sidebar["unknown_fields"]),
                         (["A3", "A2"], {"spnt": "spent"}))
        self.assertEqual([entry["amount"] for entry in sidebar["statement"]["points"]["entries"]], [5, 5])
