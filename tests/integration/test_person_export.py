"""One person's data in one file: whole or not at all, within the caller's rights, and audited."""
import datetime
import json
import os
import threading
import time
import unittest
from pathlib import Path

from browser import ConsoleTest, add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: account, limit: 5}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: name, type: string, search: true}
  - {name: guide, type: enum}
  - {name: issued, type: number}
  - {name: ticket, type: string}
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: spend, type: counter, ledger: true}
events:
  order: {key: order_no, history_days: 400, fields: {order_no: text, amount: number},
          metrics: [count, sum(amount)], keep_days: 400}
  task: {history_days: 400, fields: {name: enum, guide: enum}, metrics: [count], keep_days: 400}
  view: {metrics: [count], keep_days: 90}
  note: {key: note_id, history_days: 400, fields: {note_id: text, text: text, author: text},
         metrics: [count], keep_days: 400}
consents: {marketing: [email, sms]}
currency: CNY
levels: {by: points, steps: {gold: 1000000}, cards: [plus]}
"""
THEN = int(time.time() - 86400) * 1000
LIN = {"ids": {"member": "m1", "account": "a1", "phone": "13912340001"}, "source": "crm", "ts": THEN, "tags": ["vip"],
       "traits": {"name": "林悦", "guide": "g1", "issued": 7, "ticket": "mine"}, "consent": {"marketing": True}}
SOURCES = {"all": (KEY, ALL_RIGHTS), "plain": ("plain", "read, export"), "blind": ("blind", "export"),
           "reader": ("reader", "read, reveal, graph, statement"),
           "limited": ("limited", "read, export", None, "daily: {people: 5}")}
ACCOUNTS = {"admin": ["admin"], "analyst": ["analyst"],
            "xiaoli": ["desk", "--daily", "points=200,spend=5,coupons=5,grants=5"],
            "masked": ["analyst", "--mask", "phone,name,event:note"], "shop": ["analyst", "--scope", "guide = g1"]}


def order(member, number, ts=THEN, **more):
    return {"ids": {"member": member}, "source": "pos", "ts": ts, "counters": {"points": 1},
            "event": {"name": "order", "order_no": number, "amount": 19.9, **more}}


def items(file, event):
    return [item for item in file["history"] if item["event"] == event]


class PersonExportTest(unittest.TestCase):
    def setUp(self):
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=1, secure=True, sources=SOURCES, schema=SCHEMA,
                                   gateway_options="console: true", sections="accounts: ./accounts.yml")
        self.addCleanup(c.stop)
        for name, terms in ACCOUNTS.items():
            add_account(c, name, *terms)
        c.start()
        self.sessions = {name: session_headers(c, name) for name in ACCOUNTS}
        self.log = Path(c.folder, "data", "router-1.audit.jsonl")

    def ask(self, who, key="member:m1", path="export", **body):
        return self.cluster.http("POST", f"/v1/people/{path}", {"key": key, **body},
                                 SOURCES[who][0] if who in SOURCES else None, self.sessions.get(who))

    def file(self, who, key="member:m1"):
        answer = self.ask(who, key)
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json

    def lines(self):
        return [line for line in map(json.loads, self.log.read_text().splitlines()) if "export" in line["action"]]

    def test_the_file(self):
        for step in (self.contents, self.rights, self.command, self.unaudited, self.long_history, self.merges,
                     self.outage):
            with self.subTest(step.__name__):
                step()

    def contents(self):
        c = self.cluster
        c.ctl("coupon", "define", "off20", "-", data="{title: 满100减20, off: 20, valid: {days: 7}}")
        c.events([LIN, *(order("m1", f"A{n}") for n in range(4)),
                  *({"ids": {"member": "m1"}, "event": {"name": "view"}} for _ in range(3))])
        c.events([{"ids": {"member": "m1"}, "event": {"name": "order", "order_no": "A0", "void": True}},
                  {"ids": {"member": "m1"},
                   "event": {"name": "order", "order_no": "A1", "refund": "R1", "amount": 19.9}},
                  {"ids": {"member": "stranger", "phone": "13912340001"}, "traits": {"name": "孙同号", "guide": "g2"}},
                  {"ids": {"member": "m1", "account": "wrongly"}, "tags": ["task:call"]}])
        other = c.json("unlink", "member:m1", "account:wrongly", "--yes")["one_id"]
        for n, change in enumerate([{"counters": {"points": 100, "spend": 1}}, {"note": "对花粉过敏"}, {"coupon": "off20"},
                                    {"opt_out": ["marketing.sms"]}, {"grant": {"card": "plus", "months": 1}}]):
            done = self.ask("xiaoli", path="adjust", request_id=f"r{n}", reason="goodwill", ticket="CS-81", **change)
            self.assertEqual(done.status, 200, done.body)
        self.assertEqual(self.ask("xiaoli", path="adjust", request_id="call", task="call").status, 200)
        computed = {"cards": ("count(order, 30d)", 2), "allergic": ("count(note, 30d) > 0", True),
                    **{f"第{n}": (f"issued + {n}", 7 + n) for n in range(64)}}
        for name, (measure, _) in computed.items():
            c.ctl("trait", "define", name, measure)
        answer = self.ask("admin", "phone:13912340001")
        file = answer.json
        self.assertEqual(file["identities"], {"member": ["m1"], "account": ["a1"], "phone": ["+8613912340001"]})
        self.assertEqual((file["traits"], file["tags"], file["currency"]), (LIN["traits"], ["vip"], "CNY"))
        self.assertEqual(file["computed_traits"], {name: value for name, (_, value) in computed.items()})
        self.assertEqual({link["to"] for link in file["links"]}, {"account:a1", "phone:+8613912340001"})
        self.assertEqual([(s["name"], s["given"], s["proof"]) for s in file["consent_statements"]],
                         [("marketing.sms", False, "staff"), ("marketing", True, "")])
        self.assertEqual({o["key"]: o["state"] for o in items(file, "order")},
                         {"A0": "void", "A1": "refunded", "A2": "stands", "A3": "stands"})
        self.assertIn(b'"amount": 19.9}', answer.body)
        then = datetime.datetime.fromisoformat(items(file, "order")[0]["ts"])
        self.assertEqual((then.timestamp() * 1000, then.utcoffset().seconds), (THEN, 8 * 3600))
        self.assertEqual([n["fields"]["text"] for n in items(file, "note")], ["对花粉过敏"])
        self.assertIn((100, "goodwill"),
                      [(e["amount"], e.get("reason")) for e in file["statement"]["points"]["entries"]])
        self.assertEqual(([k["title"] for k in file["coupons"]], [g["card"] for g in file["grants"]]),
                         (["满100减20"], ["plus"]))
        self.assertEqual((file["summed"], file["left_out"]), ({"events": {"view": 3}, "statement": []}, []))
        self.assertLess({"held_feed_rows", "overruled_values"}, set(file["never_included"]))
        for foreign in ("xiaoli", "CS-81", "stranger", "孙同号", "wrongly", other):
            self.assertNotIn(foreign, answer.body.decode())
        self.assertEqual([[line.get(k) for k in ("action", "source", "person", "outcome")] for line in self.lines()],
                         [["export_person", "account:admin", file["one_id"], "OK"]])
        self.assertEqual([(job["source"], job["outcome"]) for job in c.json("audit", "person", "member:m1")["jobs"]],
                         [("account:admin", "OK")])
        api = Described(c.gateway_ports[0], KEY)
        api.post("/v1/people/export", {"key": file["one_id"]})
        self.assertLessEqual(api.operations_of("person_export"), api.succeeded)

    def rights(self):
        before = len(self.lines())
        self.assertEqual([self.ask(who).status for who in ("xiaoli", "reader", "blind", "limited")], [403] * 4)
        self.assertEqual([self.ask("shop", "member:stranger").status, self.ask("admin", "member:nobody").status,
                          self.ask("admin", "nonsense").status], [404, 404, 400])
        self.assertEqual([line for line in self.lines()[before:] if line["outcome"] == "OK"], [])
        self.assertEqual([self.file(who)["left_out"] for who in ("analyst", "shop")], [[], []])
        plain = self.file("plain")
        self.assertEqual((plain["left_out"], plain.keys() & {"links", "statement"}), (["links", "statement"], set()))
        masked = self.file("masked")
        self.assertEqual(masked["left_out"],
                         ["id:phone", "trait:name", "event:note", "proofs_and_message_ids", "links"])
        self.assertNotRegex(json.dumps(masked, ensure_ascii=False), "12340001|林悦|过敏|allergic")
        self.assertEqual(len(masked["computed_traits"]), 65)
        self.assertEqual(len(items(masked, "order")), 4)

    def command(self):
        c, out = self.cluster, Path(self.cluster.folder, "lin.json")
        told = c.ctl("export-person", "member:m1", "--out", str(out)).stderr
        self.assertIn(f'{c.json("get", "member:stranger")["one_id"]} also gave phone:****', told)
        file, line = json.loads(out.read_text()), self.lines()[-1]
        self.assertEqual((out.stat().st_mode & 0o777, line["name"], line["person"]), (0o600, "admin", file["one_id"]))
        self.assertEqual({**file, "exported": 0}, {**self.file("admin"), "exported": 0})
        keys = {name: ["--key", os.path.join(c.folder, "keys", f"{name}.key")] for name in ("tablet", "narrow")}
        c.ctl("key", "add", "--name", "tablet", "--roles", "reader")
        c.ctl("key", "add", "--name", "narrow", "--roles", "admin", "--mask", "phone")
        narrow = {}

        def is_listed():
            narrow.update(out=c.ctl("export-person", "member:m1", *keys["narrow"], check=False).stdout)
            return narrow["out"]

        c.wait(is_listed, "the router knows the new keys")
        self.assertEqual(json.loads(narrow["out"])["left_out"], ["restricted_key"])
        self.assertNotIn("12340001", narrow["out"])
        denied = c.ctl("export-person", "member:m1", *keys["tablet"], check=False)
        self.assertEqual((denied.returncode, denied.stdout), (1, ""))
        self.assertIn("role admin", denied.stderr)

    def unaudited(self):
        out = Path(self.cluster.folder, "unaudited.json")
        self.log.unlink()
        self.log.mkdir()
        answer = self.ask("admin")
        command = self.cluster.ctl("export-person", "member:m1", "--out", str(out), check=False)
        self.log.rmdir()
        self.assertEqual((answer.status, list(answer.json), command.returncode, out.exists()),
                         (500, ["error"], 1, False))
        self.assertIn("cannot write its audit log", command.stderr)

    def long_history(self):
        self.cluster.events([order("big", f"B{n}", THEN - n // 3 * 1000) for n in range(20_000)])
        file = self.file("admin", "member:big")
        self.assertEqual(sorted(o["key"] for o in file["history"]), sorted(f"B{n}" for n in range(20_000)))
        self.assertEqual(file["summed"], {"events": {}, "statement": ["points", "spend"]})
        points = file["statement"]["points"]
        self.assertEqual(points["carried"] + sum(e["amount"] for e in points["entries"]), 20_000)

    def merges(self):
        """Each merge brings the newest order, which lies before the cursor of a running export."""
        c, is_over = self.cluster, threading.Event()

        def merge():
            for n in range(5):
                c.events([{**order("", f"N{n}", THEN + 1000 + n), "ids": {"account": f"n{n}"}}])
                c.events([{"ids": {"member": "big", "account": f"n{n}"}}])
            is_over.set()

        merger = threading.Thread(target=merge)
        merger.start()
        is_last = False
        while not is_last:
            is_last = not merger.is_alive()
            answer = self.ask("admin", "member:big")
            self.assertIn(answer.status, (200,) if is_last else (200, 409))
            if answer.status == 200:
                file = answer.json
                self.assertEqual([len(file["history"]), file["metrics"]["order"]["count"]],
                                 [20_000 + len(file["identities"].get("account", []))] * 2)
        self.assertTrue(is_over.is_set())
        c.ctl("erase", "member:big", "--yes")
        self.assertEqual(self.ask("admin", file["one_id"]).status, 404)

    def outage(self):
        self.cluster.kill("node-1")
        failed = self.cluster.ctl("export-person", "member:m1", "--deadline", "500", check=False)
        self.assertEqual((failed.returncode, failed.stdout), (1, ""))


class PersonExportPageTest(ConsoleTest):
    options = {"schema": SCHEMA}
    accounts = [("admin", "admin"), ("agent", "agent"), ("masked", "analyst", "--mask", "phone")]

    def test_her_page_and_the_erase_dialog_give_the_file(self):
        self.cluster.events([LIN, order("m1", "A1")])
        self.cluster.events([{"ids": {"member": "m2", "phone": "13912340001"}, "traits": {"name": "孙同号"}}])
        one_id = self.cluster.json("get", "member:m1")["one_id"]
        b = self.browser("admin")
        b.open("person", one_id)
        b.click("Export data…")
        b.see("are not in the file")
        b.wait(lambda: "孙同号" in b.find("dialog .person-briefs").text, "the dialog names the other card")
        with b.losing("POST", "/v1/people/export"):
            b.click("Download the data")
        b.find("dialog [role=alert]")
        b.click("Download the data")
        name, data = b.downloaded()
        self.assertEqual((name, json.loads(data)["identities"]["phone"]), (f"person-{one_id}.json", ["+8613912340001"]))
        b.see("The file is downloaded")
        b.check_access()
        b.click("Close")
        b.click("Erase…")
        b.see("download it before you erase")
        b.click("Download the data")
        self.assertEqual([o["key"] for o in json.loads(b.downloaded()[1])["history"]], ["A1"])
        b.click("Cancel")
        b.open("settings", "audit")
        b.see("Export a person’s data")

        b = self.browser("masked", language="zh")
        b.open("person", one_id)
        b.click("导出数据…")
        b.click("下载个人信息")
        b.see("完整文件请找管理员导出")

        b = self.browser("agent")
        b.open("person", one_id)
        b.see("林悦")
        self.assertNotIn("Export data", b.text())

    def test_the_advice_for_an_identity_in_a_condition_works_in_a_condition(self):
        self.cluster.events([LIN])
        refusal = self.cluster.http("POST", "/v1/segments/count", {"expr": 'phone = "13912340001"'}).json["error"]
        self.assertRegex(refusal["message"], r"write has\(phone\) .* search for that person")
        self.assertNotIn("phone:", refusal["message"])
        self.assertEqual(self.cluster.count("has(phone)"), 1)


if __name__ == "__main__":
    unittest.main()
