"""Permissions beneath the roles, default rates, reads in the audit log, and formulas in exports."""
import csv
import io
import json
import os
import subprocess
import unittest
from unittest import mock

import test_security
from harness import BIN, PATIENT, SCHEMA, WAIT_S
from marks import promise
from test_security import read

PHONE = "13912345678"
ANN = {"message_id": f"receipt-{PHONE}", "source": "clinic", "ids": {"member": "ann", "phone": PHONE},
       "traits": {"city": "Wuhan", "birth": "1990-01-02"}, "tags": ["vip", "pregnant"],
       "add": {"points": 70, "growth": 6000, "qty": 3}, "event": {"name": "order", "amount": 9, "category": "milk"}}


class KeyedTest(test_security.SecuredTest):
    options = {"nodes": 1, "shards": 2,
               "schema": SCHEMA.replace("points, type: counter", "points, type: counter, min: 0, ledger: true")
               .replace("qty, type: counter", "qty, type: counter, ledger: true")
               .replace("normalize: phone", "normalize: phone, over_limit: newest")}

    def key(self, name, role, *options):
        self.allow_more(self.cluster.ctl("keygen", "--name", name, "--roles", role, *options).stdout.splitlines()[-1] + "\n")

    def ask(self, name, *args):
        return json.loads(self.as_key(name, *args, "--json", *PATIENT, check=True).stdout)

    def audit_path(self):
        return os.path.join(self.cluster.folder, "data", "router-1.audit.jsonl")

    def audit(self, name, action):
        lines = read(self.audit_path()).splitlines() if os.path.exists(self.audit_path()) else []
        return [n for n in map(json.loads, lines) if (n["name"], n["action"]) == (name, action)]

    def crowd(self, n):
        self.cluster.events([{"ids": {"phone": f"1391{i * 7 + 2000003}"}, "traits": {"city": "Wuhan"}} for i in range(n)])


class PermissionsTest(KeyedTest):
    @promise("secured")
    def test_a_stolen_tablet_gets_only_its_fields(self):
        self.cluster.events([ANN, {"ids": {"member": "bob"}, "traits": {"city": "Wuhan"}}])
        for name, expr in (("local", "city = Wuhan"), ("mothers", "tag(pregnant)"), ("nested", "segment(local) and segment(mothers)")):
            self.cluster.ctl("segment", "define", name, expr)
        self.key("tablet", "reader", "--fields", "city, level, points, tag:vip", "--watch", "local")
        shown = self.ask("tablet", "get", f"phone:{PHONE}")
        ann = shown.pop("one_id")
        self.assertEqual({k: v for k, v in shown.items() if v},
                         {"traits": {"city": "Wuhan"}, "tags": ["vip"], "counters": {"points": 70}, "level": "gold"})
        for secret in (PHONE, "clinic", "qty"):
            self.assertIn(secret, str(self.ask("admin", "points", ann)))
            self.assertNotIn(secret, str(self.ask("tablet", "points", ann)))
        self.assertIn("points = 70", self.as_key("tablet", "points", ann).stdout)
        self.assertEqual(self.ask("tablet", "list", "segment(local) and tag(vip)")["members"], [ann])
        self.assertIn(ann, self.as_key("tablet", "watch", "local", "--from", "start", "--once", check=True).stdout)
        for args in (("list", "--counts"), ("refresh",)):
            text = str(self.ask("tablet", "segment", *args))
            self.assertIn("local", text)
            self.assertNotRegex(text, "mothers|nested|pregnant")
        self.refused(self.as_key("tablet", "segment", "show", "mothers"), "not found")
        self.refused(self.as_key("tablet", "get", "member:nobody"), "not found")
        for args in (("count", "has(phone)"), ("count", "birth < 2000-01-01", "--explain"), ("list", "tag(pregnant)", "--stale"),
                     ("count", "segment(nested)"), ("breakdown", "true", "--by", "country"),
                     ("breakdown", "true", "--by", "tags"), ("breakdown", "true", "--by", "channels"),
                     ("breakdown", "true", "--by", "city,order.category"), ("segment", "overlap", "local", "tag(pregnant)"),
                     ("watch", "mothers", "--once"), ("graph", ann), ("why", "member:ann", "member:bob"), ("erased", ann),
                     ("erase", ann, "--preview"), ("free", "member:ann", "--preview"), ("refused",), ("refused", "--keys"),
                     ("ignored",), ("stats",), ("status",), ("check",), ("schema", "show"), ("schema", "history")):
            with self.subTest(args):
                out = self.as_key("tablet", *args)
                self.assertEqual(out.returncode, 1, out.stderr)
                self.assertRegex(out.stdout + out.stderr, "may not|unrestricted key")
        self.cluster.ctl("segment", "define", "local", "has(phone)")
        self.refused(self.as_key("tablet", "count", "segment(local)"), "may not see")

    def test_a_mask_applies_live_and_a_misspelt_one_blocks_the_key(self):
        self.cluster.events([ANN])
        others, line = read(self.allowed), self.make_key("tablet", "admin").strip()
        self.allow(f"{others}{line}\n")
        self.assertIn(PHONE, str(self.ask("tablet", "get", "member:ann")))
        self.assertIn("not in the schema", self.cluster.ctl("keygen", "--name", "x", "--mask", "phnoe", check=False).stderr)
        self.assertFalse(os.path.exists(f"{self.keys}/x.key"))
        self.allow(f"{others}{line} mask=phnoe\n")
        self.refused(self.as_key("tablet", "get", "member:ann"), "'phnoe' in the key's mask is not in the schema; "
                     "correct the name. A computed trait cannot be named there")
        self.assertIn("key_blocked", self.cluster.log("router-1"))
        self.allow(f"{others}{line} mask: [phone, birth]\n")
        for args in (("get", "member:ann"), ("export", "true", "--fields", "city", "--ids", "phone")):
            text = str(self.ask("tablet", *args))
            self.assertIn("Wuhan", text)
            self.assertNotRegex(text, f"{PHONE}|1990-")
        self.refused(self.as_key("tablet", "export", "true", "--fields", "city,birth"), "may not see")
        self.refused(self.as_key("tablet", "segment", "define", "all", "true"), "unrestricted key")

    def test_a_till_writes_only_its_fields(self):
        self.cluster.events([ANN, {"ids": {"openid": "thief"}}])
        self.key("till", "writer", "--fields", "points", "--write", "phone,points,tag:seen,event:order")

        def send(**parts):
            return self.as_key("till", "import", "-", data=json.dumps({"message_id": "t1", "ids": {"phone": PHONE}, **parts}) + "\n")

        before = self.ask("admin", "get", "member:ann")
        for parts in ({"ids": {"phone": PHONE, "openid": "thief"}}, {"traits": {"city": "Xian"}}, {"add": {"growth": 1}},
                      {"spend": {"qty": 1}}, {"tags": ["seen", "staff"]}, {"event": "purchase"}):
            self.refused(send(**parts), "may not write")
        self.refused(self.as_key("till", "link", "member:ann", "openid:thief", "--yes"), "unrestricted key")
        self.assertEqual(self.ask("admin", "get", "member:ann"), before)
        self.assertEqual(send(spend={"points": 20}, tags=["seen"], event="order").returncode, 0)
        self.assertEqual(self.ask("till", "get", "member:ann")["counters"], {"points": 50})


class HarvestTest(KeyedTest):
    @promise("secured")
    def test_a_harvest_is_in_the_audit_log(self):
        self.crowd(700)
        self.allow_more(self.make_key("thief", "reader", limits=" requests_per_second=1000000"))
        people = self.ask("thief", "list", "true", "--limit", "700")["members"]
        self.as_key("thief", "get", "-", *PATIENT, data="\n".join(people) + "\n", check=True)
        self.assertTrue(self.audit("thief", "reads"))
        self.cluster.terminate("router-1")
        lines = self.audit("thief", "reads")
        self.assertGreaterEqual(sum(n["people"] for n in lines), 1400)  # more if the client has asked again
        self.assertGreaterEqual(sum(n["requests"].get("profile", 0) for n in lines), 700)
        self.assertIn("id:phone", lines[0]["fields"])
        self.assertNotIn("13912000003", read(self.audit_path()))

    def test_a_reader_has_a_default_rate_that_counts_people(self):
        self.crowd(700)
        self.allow_more(self.make_key("shop", "reader"))
        self.assertEqual(len(set(self.ask("shop", "list", "true", "--limit", "700")["members"])), 700)
        self.cluster.terminate("router-1")
        self.assertGreaterEqual(sum(n["requests"]["list"] for n in self.audit("shop", "reads")), 4)  # 200 a page

    def test_every_page_of_an_export_is_noted_or_withheld(self):
        self.crowd(50)
        self.cluster.ctl("export", "true", "--fields", "city,count(order, 30d)")
        pages = self.audit("admin", "export")
        self.assertEqual([n.get("fields") for n in pages], [["city", "count(order, 30d)"]] * 2)  # the second has a cursor
        self.assertEqual(sum(n["rows"] for n in pages), 50)
        self.cluster.ctl("export", "true", "--cursor", "2-0-0-0-0", check=False)
        self.assertEqual(self.audit("admin", "export")[-1]["outcome"], "INVALID")
        os.remove(self.audit_path())
        os.mkdir(self.audit_path())
        out = self.cluster.ctl("export", "true", check=False)
        self.refused(out, "cannot write its audit log")
        self.assertEqual(out.stdout, "")

    def test_denied_requests_do_not_fill_the_log(self):
        self.allow_more(self.make_key("thief", "reader"))
        for _ in range(10):
            self.refused(self.as_key("thief", "segment", "drop", "x"), "role admin")
        self.cluster.terminate("router-1")
        summaries = self.audit("thief", "reads")
        self.assertEqual(len(self.audit("thief", "segment_drop")), len(summaries))  # one for each period
        self.assertGreaterEqual(sum(n["denied"] for n in summaries), 10)


class SyncTest(KeyedTest):
    options = {**KeyedTest.options, "shards": 1}  # the first page ends an export

    def run_with_failing_sync(self, *args):
        """Returns the output of a command whose router stops at its first sync."""
        c = self.cluster
        c.events([ANN])
        c.terminate("router-1")
        with mock.patch.object(c, "command", lambda _, usual: [f"{BIN}/oneid-test-failing-sync", *usual[1:]]):
            c.start_router(1)
        c.wait_serving()
        with subprocess.Popen([f"{BIN}/oneidctl", *args, "-c", c.file, *PATIENT], stdout=subprocess.PIPE, text=True) as client:
            try:
                self.assertEqual(c.processes["router-1"].wait(WAIT_S), 1)
                self.assertIsNone(client.poll())
            finally:
                client.kill()
            output = client.stdout.read()
        self.assertIn("audit_sync_failed", c.log("router-1"))
        c.start_router(1)
        return output

    def test_no_page_leaves_before_its_line_is_durable(self):
        self.assertEqual(self.run_with_failing_sync("export", "true", "--fields", "city"), "")
        self.assertEqual(len(self.audit("admin", "export")), 1)

    def test_nobody_is_erased_before_the_line_is_durable(self):
        self.run_with_failing_sync("erase", "member:ann", "--yes")
        self.assertEqual({n["outcome"] for n in self.audit("admin", "erase")}, {"BEGUN"})
        self.assertIn(PHONE, str(self.ask("admin", "get", "member:ann")))


class OutputTest(KeyedTest):
    options = KeyedTest.options | {  # a string keeps its spaces
        "schema": KeyedTest.options["schema"].replace("country, type: enum", "country, type: string")}

    def test_formulas_are_escaped_in_csv(self):
        texts = ['=HYPERLINK("http://x","y")', "+1", "-1", "@x", "\tx", " =1", "＝1", "'x"]
        self.cluster.events([{"ids": {"member": f"m{i}", "phone": f"1391234567{i}"}, "traits": {"country": t, "city": "a-b;=c"},
                              "tags": ["=t"], "add": {"growth": -5}} for i, t in enumerate(texts)])
        for mark, options in (("'", ()), ("", ("--raw",))):
            text = self.cluster.ctl("export", "true", "--fields", "country,city,tags,growth", "--ids", "phone", "--format", "csv", *options).stdout
            self.assertCountEqual([row[1:] for row in csv.reader(io.StringIO(text))][1:],
                                  [[mark + t, "a-b;=c", mark + "=t", "-5", f"{mark}+861391234567{i}"] for i, t in enumerate(texts)])
            self.assertIn('"a-b;=c"', text)

    def test_an_empty_cursor_begins_with_the_head_line(self):
        self.assertEqual(self.cluster.ctl("export", "false", "--fields", "city", "--format", "csv", "--cursor", "").stdout, "one_id,city\n")

    def test_text_output_has_no_terminal_controls(self):
        evil = "a\x1b[2J\x9b2Jz"
        event = {"message_id": evil, "source": evil, "ids": {"member": "ann", "openid": "o"}, "add": {"points": 1}}
        self.assertNotRegex(self.cluster.events([event | {"traits": {evil: 1}}], check=False).stderr, "[\x1b\x9b]")
        self.cluster.events([event | {"traits": {"city": evil}}])
        for args in (("get", "member:ann"), ("graph", "member:ann"), ("graph", "member:ann", "--dot"), ("points", "member:ann"),
                     ("breakdown", "true", "--by", "city"), ("ignored",)):
            text = self.cluster.ctl(*args).stdout
            self.assertIn("2Jz", text)
            self.assertNotRegex(text, "[\x1b\x9b]")


if __name__ == "__main__":
    unittest.main(verbosity=2)
