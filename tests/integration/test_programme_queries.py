"""Birthdays, consents, pending points, refunds and identities in each kind of query, and for a restricted key."""
import json
import os
import unittest
import uuid
from urllib.parse import quote

from described import Described
from harness import ClusterTest
from marks import promise

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 2, over_limit: newest}
consents: {marketing: [email, sms]}
traits:
  - {name: points, type: counter, pending_days: 14}
  - {name: birth, type: date, birthday: true}
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, metrics: [count, sum(amount)], keep_days: 100}
"""
SOURCES = {"sms": ("key-of-sms", "read, watch", None, 'fields: ["consent:marketing.sms", member], watch: [phone]')}
BIRTHS = ["1990-08-15", "--12-31", "lunar:--08-15", "lunar:1990-02-30"]


@promise("measures")
class ProgrammeQueriesTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "sources": SOURCES, "secure": False}

    def send(self, member, **parts):
        line = {"message_id": str(uuid.uuid4()), "ids": {"member": member}, **parts}
        self.cluster.ctl("import", "-", data=json.dumps(line) + "\n")

    def cells(self, *args):
        return [line.split() for line in self.cluster.ctl(*args).stdout.splitlines()]

    def exported(self, expr, fields):
        lines = self.cluster.ctl("export", expr, "--fields", fields).stdout.splitlines()
        return [list(json.loads(line).values())[1:] for line in lines]

    def changes(self, fields, *args):
        cursor = os.path.join(self.cluster.folder, fields)
        out = self.cluster.ctl("watch", "--fields", fields, "--once", "--json", "--cursor-file", cursor, *args)
        return [e["values"] for e in map(json.loads, out.stdout.splitlines()) if "values" in e]

    def check_birthdays(self):
        c = self.cluster
        for i, birth in enumerate(BIRTHS):
            self.send(f"m{i}", traits={"birth": birth})
        c.ctl("trait", "define", "born", "coalesce(birth, first(order))")
        self.assertEqual([c.count(e) for e in ("exists(born)", "birth != 2000-01-01", "born > 1900-01-01")], [4, 1, 1])
        self.assertCountEqual(self.exported("true", "birth,born"), [[birth, birth] for birth in BIRTHS])
        self.assertEqual([row[0] for row in self.cells("report", "true", "--by", "born")[1:5]], BIRTHS)
        self.assertEqual(self.cells("report", "true", "--measure", "count(birth), max(birth)")[1], ["4", BIRTHS[0]])
        self.assertEqual(self.cells("list", "true", "--sort", "birth", "--limit", "1")[-1][-1], BIRTHS[0])
        self.assertEqual(c.json("get", "member:m3", "--fields", "born, born + 1d")["measures"],
                         {"born": BIRTHS[3], "born + 1d": None})
        self.assertCountEqual(self.changes("birth", "--from", "start"), [{"birth": birth} for birth in BIRTHS])

    def check_consent_and_orders(self):
        fields = "consent(marketing.sms),pending(points)"
        self.assertEqual(self.changes(fields, "--from", "start"), [])
        self.send("m0", consent={"marketing": {"given": True}}, counters={"points": 300},
                  event={"name": "order", "order_no": "A", "amount": 300})
        self.assertEqual(self.changes(fields), [{"consent(marketing.sms)": 1, "pending(points)": 300}])
        self.send("m0", event={"name": "order", "order_no": "A", "refund": "R", "amount": 100})
        self.assertEqual(self.exported("consent(marketing)", "points, pending(points), sum(order.refund.amount, 7d)"),
                         [[0, 200, 100]])

    def check_restricted_key(self):
        api = Described(self.cluster.gateway_ports[0], "key-of-sms")
        self.assertEqual(api.post("/v1/segments/count", {"expr": "consent(marketing.sms)"})["count"], 1)
        for text in ("consent(marketing.email)", "consent(marketing)", "pending(points) > 0", "count(order.void) > 0"):
            api.post("/v1/segments/count", {"expr": text}, status=403)
            api.get("/v1/profiles/member:m0?fields=" + quote(text), status=400)
        for field in ("id(phone)", "id(member)"):
            api.get("/v1/watch?fields=" + quote(field), status=403)

    def check_undo_of_a_new_phone(self):
        c = self.cluster
        self.send("m1", current={"phone": "p1"})
        before = self.changes("id(phone)", "--from", "start")
        self.assertEqual(before, [{"id(phone)": {"current": "p1", "others": []}}])
        path = os.path.join(c.folder, "phones.jsonl")
        with open(path, "w", encoding="ascii") as f:
            f.write(json.dumps({"message_id": "new", "ids": {"member": "m1"}, "current": {"phone": "p2"}}) + "\n")
        number = c.json("import", path)["import"]["id"]
        self.assertEqual(self.changes("id(phone)")[-1], {"id(phone)": {"current": "p2", "others": ["p1"]}})
        c.ctl("import", "undo", number, "--yes")
        self.assertEqual(self.changes("id(phone)")[-1:], before)

    def test_every_kind_of_query_reads_the_programme(self):
        for check in (self.check_birthdays, self.check_consent_and_orders, self.check_restricted_key,
                      self.check_undo_of_a_new_phone):
            with self.subTest(check.__name__):
                check()


if __name__ == "__main__":
    unittest.main()
