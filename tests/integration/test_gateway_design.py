"""Changing the schema over HTTP, labels and saved reports."""
import unittest
from unittest.mock import ANY
from urllib.parse import quote

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster
from test_schema_history import edit, schema

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone, block: ["400*"]}
traits:
  - {name: city, type: enum}
  - {name: illness, type: enum}
events:
  order: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 400}
"""
ADDITION = {"traits": [{"name": "size", "type": "number"}, {"name": "unused", "type": "date"}],
            "identities": [{"name": "jd", "limit": 5}], "consents": {"marketing": ["sms"]},
            "events": {"order": {"fields": {"coupon": "enum"}}, "visit": {"metrics": ["count"], "keep_days": 9}}}
ACCOUNTS = {"admin": ["admin"], "analyst": ["analyst"], "masked": ["admin", "--mask", "illness"]}


class DesignTest(unittest.TestCase):
    def test_schema_labels_and_reports(self):
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, gateway_options="console: true",
                                   sections="accounts: ./accounts.yml", sources={"test": (KEY, ALL_RIGHTS)})
        self.addCleanup(c.stop)
        for name, options in ACCOUNTS.items():
            add_account(c, name, *options)
        c.start()
        self.sessions = {name: session_headers(c, name) for name in ACCOUNTS}
        self.api = Described(int(c.url().rsplit(":", 1)[1]), "")
        self.refuse_others()
        self.refuse_bad_edits()
        self.add_and_remove()
        self.convert_and_go_back()
        self.apply_a_stale_file()
        self.label()
        self.save_reports()
        self.assertEqual(self.api.succeeded, self.api.operations_of("design"))

    def call(self, method, url, body=None, status=200, who="admin"):
        answer = self.api.call(method, url, body, status, headers=self.sessions[who]).body
        return "{code}: {message}".format(**answer["error"]) if status >= 400 else answer

    def preview(self, status=200, **body):
        return self.call("POST", "/v1/schema/preview", body, status)

    def put(self, status=200, **body):
        return self.call("PUT", "/v1/schema", body, status)

    def text(self, version):
        return self.call("GET", f"/v1/schema/versions/{version}")["text"]

    def refuse_others(self):
        for method, url in [("POST", "/v1/schema/preview"), ("PUT", "/v1/schema"), ("PUT", "/v1/labels"),
                            ("GET", "/v1/schema/versions"), ("GET", "/v1/schema/versions/1")]:
            self.api.call(method, url, status=403, key=KEY)
            for who in ("analyst", "masked"):
                self.call(method, url, status=403, who=who)

    def refuse_bad_edits(self):
        for body, text in [({}, "one of text"), ({"text": "a", "version": 1}, "one of text"),
                           ({"version": 1, "force": True}, "one of text"), ({"version": 2**32 + 1}, "whole number"),
                           ({"text": ""}, "empty"), ({"text": "traits: ["}, "not YAML"), ({"add": []}, "an object"),
                           ({"add": {}}, "section"), ({"add": {"webhooks": []}}, "webhooks"),
                           ({"add": {"traits": [{"name": "city", "type": "date"}]}}, "city"),
                           ({"add": {"traits": [{"name": "a, type: set}, {name: b", "type": "date"}]}}, "name"),
                           ({"add": {"events": {"order": {"keep_days": 1}}}}, "has 'keep_days' already")]:
            self.assertIn(text, self.preview(400, **body))
        self.assertIn("replaces: missing", self.put(400, add=ADDITION))
        self.preview(404, version=7)
        for version in ("7", "1x", "-1"):
            self.call("GET", f"/v1/schema/versions/{version}", status=404)
        hashed = {"identities": [{"name": "phone_md5", "hash": {"of": "phone", "recipe": "md5(national)"}}]}
        self.assertIn("oneidctl schema apply", self.put(409, add=hashed, replaces=1))

    def add_and_remove(self):
        seen = self.preview(add=ADDITION)
        self.assertIn("trait size is new.", seen["changes"])
        self.assertEqual([line.split(":")[0] for line in seen["removed"]], ["  - {name", "  order"])
        self.assertIn("shared_opt_out: true", seen["added"][0])
        self.assertEqual(self.put(add=ADDITION, replaces=seen["from"]), {**seen, "version": 2})
        self.assertIn("conflict: version 2", self.put(409, version=1, replaces=1))
        self.cluster.events([{"ids": {"jd": "j1"}, "traits": {"size": 38}, "event": {"name": "order", "coupon": "a"}}])
        self.assertEqual(self.cluster.count('size = 38 and count(order where coupon = "a", 9d) = 1'), 1)

        self.assertTrue(any("somebody has it: 1 (exists(size))" in s for s in self.preview(version=1)["refused"]))
        self.assertIn("somebody has it", self.put(409, version=1, replaces=2))
        removed = self.put(text=self.text(2).replace("  - {name: unused, type: date}\n", ""), replaces=2)
        self.assertIn("Nobody has it.", removed["changes"][0])
        self.assertEqual(self.put(text=self.text(3), replaces=3)["version"], 3)

    def convert_and_go_back(self):
        text = self.text(3).replace("name: city, type: enum", "name: city, type: string")
        self.assertTrue(self.preview(text=text)["needs_convert"])
        self.put(409, text=text, replaces=3)
        self.put(text=text, replaces=3, convert=True)
        self.assertIn("do not return", self.put(version=3, replaces=4, convert=True)["notes"][-1])
        newest, = self.call("GET", "/v1/schema/versions?limit=1")["versions"]
        self.assertEqual((newest["version"], newest["source"], newest["same_as"]), (5, "account:admin", 3))

    def apply_a_stale_file(self):
        """The file lacks only a trait that nobody has, so no other guard stops it."""
        c = self.cluster
        edit(c, SCHEMA, self.text(5)[self.text(5).index("identities:"):].split("limits:")[0])
        schema(c, "revert", "2", "--yes")
        for flags, text in [([], "--replaces 6"), (["--replaces", "5"], "Version 6 is in force, not 5")]:
            out = schema(c, "apply", "--yes", *flags, check=False)
            self.assertEqual(out.returncode, 1)
            self.assertIn(text, out.stdout)
        edit(c, "keep_days: 9,", "keep_days: 10,")
        self.assertIn("version 7 is in force", schema(c, "apply", "--yes", "--replaces", "6").stdout)
        edit(c, "keep_days: 10,", "keep_days: 11,")
        self.assertIn("version 8 is in force", schema(c, "apply", "--yes").stdout)

    def label(self):
        self.assertEqual(self.call("GET", "/v1/labels")["labels"], {})
        shown = {key: {"zh": "<b>\"甲\""} for key in ("city.上\"海", "order.amount", "phone", "tag.vip", "marketing.sms")}
        hidden = {"illness.flu": {"zh": "流感", "en": "Flu"}, "later": {"en": "Later"}}
        self.call("PUT", "/v1/labels", {"labels": {**shown, "city": {"en": "Town"}}})
        self.call("PUT", "/v1/labels", {"labels": {**hidden, "city": None}})
        for bad in ({}, "x", {"fr": "x"}, {"zh": ""}, {"zh": "a\nb"}, {"en": "x" * 121}):
            self.assertIn("label 2", self.call("PUT", "/v1/labels", {"labels": {"later": None, "city": bad}}, 400))
        self.call("PUT", "/v1/labels", {"labels": {f"city.{i}": {"en": "x" * 120} for i in range(2000)}}, 413)
        self.assertEqual(self.call("GET", "/v1/labels", who="analyst")["labels"], {**shown, **hidden})
        self.assertEqual(self.call("GET", "/v1/labels", who="masked")["labels"], shown)

    def save_reports(self):
        url = "/v1/reports/" + quote("华东/月报", safe="")
        report = {"kind": "report", "expr": "size > 1", "options": {"by": "city"}}
        self.call("PUT", url, report, 204, "analyst")
        self.assertEqual(self.call("GET", url, who="masked"), {**report, "version": ANY})
        self.call("DELETE", url, status=403, who="masked")
        for bad, status in [({"expr": "size >"}, 400), ({"options": []}, 400), ({"rows": []}, 400),
                            ({"options": {"by": "x" * 17000}}, 413)]:
            self.call("PUT", url, {**report, **bad}, status)
        self.call("PUT", "/v1/reports/" + "x" * 129, report, 400)
        self.call("PUT", url, {**report, "expr": "illness = flu"}, 204)
        self.assertNotIn("flu", self.call("GET", url, status=403, who="masked"))
        self.assertEqual(self.call("GET", "/v1/reports"), {"reports": [{"name": "华东/月报", "version": ANY}]})
        self.call("DELETE", url, status=204, who="analyst")
        for method in ("GET", "DELETE"):
            self.call(method, url, status=404)
        self.pin_reports({**report, "pinned": True})

    def pin_reports(self, pinned):
        self.cluster.ctl("segment", "define", "big", "size > 1")
        self.call("PUT", "/v1/reports/r0", {**pinned, "expr": "segment(big)"}, 204)
        for n in [*range(1, 12), 11]:
            self.call("PUT", f"/v1/reports/r{n}", pinned, 204)
        self.assertIn("at most 12", self.call("PUT", "/v1/reports/r12", pinned, 409))
        self.call("PUT", "/v1/reports/r12", {**pinned, "pinned": "yes"}, 400)
        self.call("PUT", "/v1/reports/r12", {**pinned, "pinned": False, "options": {"a": 1, "pinned": True}}, 204)
        self.assertNotIn("pinned", self.call("GET", "/v1/reports/r12"))
        self.cluster.ctl("segment", "drop", "big")
        self.call("PUT", "/v1/reports/r0", {**pinned, "expr": "segment(big)"}, 400)
        self.call("PUT", "/v1/reports/r0", {**pinned, "expr": "segment(big)", "pinned": False}, 204)
        self.call("PUT", "/v1/reports/r12", pinned, 204)
        for listed in self.call("GET", "/v1/reports")["reports"], self.cluster.json("directory", "list")["entries"]:
            self.assertEqual({one["name"] for one in listed if one.get("pinned")}, {f"r{n}" for n in range(1, 13)})


if __name__ == "__main__":
    unittest.main()
