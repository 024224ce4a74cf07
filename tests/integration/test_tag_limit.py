"""A tag that is dropped at the limit is told to its sender and the operator (docs/reference/events.md)."""
import json
import pathlib
import unittest

from automating import GIFT, SCHEMA, AutomatedCluster, message
from harness import ALL_RIGHTS, KEY, PATIENT

FULL = ["a", "b", "c"]
BY_ID = "columns: {id: message_id}\n"


class TagLimitTest(unittest.TestCase):
    def test_each_way_in_tells_of_a_dropped_tag(self):
        self.cluster = AutomatedCluster(schema=SCHEMA + "tags: {max_per_profile: 3}\n",
                                        sources={"test": (KEY, ALL_RIGHTS), "till": ("till", "write")})
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        for check in (self.check_http, self.check_merge, self.check_step, self.check_lists):
            with self.subTest(check.__name__):
                check()

    def post(self, *identities, key=KEY, **parts):
        return self.cluster.http("POST", "/v1/events", json.dumps(message(*identities, **parts)), key=key).json

    def tags(self, who):
        return sorted(self.cluster.json("get", who)["tags"])

    def check_http(self):
        c = self.cluster
        self.assertEqual(self.post("member:h", tags=FULL),
                         {"accepted": 1, "duplicates": 0, "refused": 0, "ignored": 0, "refusals": []})
        answer = self.post("member:h", tags=["黑名单"], counters={"points": 5})
        self.assertEqual((answer["accepted"], answer["ignored"], [(d["line"], d["code"]) for d in answer["doubts"]]),
                         (1, 1, [(1, "tag_limit")]))
        self.assertEqual((self.tags("member:h"), c.points("member:h")), (FULL, [5]))
        blind = self.post("member:h", tags=["黑名单"], key="till")
        self.assertEqual((blind["ignored"], "doubts" in blind), (1, False))
        c.wait(lambda: {row["source"] for row in c.json("ignored")["ignored"]
                        if row["what"].startswith("doubt: tag_limit")} == {"test", "till"}, "both sources are listed")
        self.assertNotIn("黑名单", c.ctl("ignored").stdout)
        self.assertIn("doubtful results", c.ctl("check", check=False).stdout)
        self.assertEqual(self.post("member:h", tags=["a"])["ignored"], 0)

    def check_merge(self):
        self.post("member:m", tags=["a", "b"])
        self.post("tmall:m", tags=["c", "d"])
        self.assertEqual(self.post("member:m", "tmall:m")["ignored"], 0)
        self.assertEqual(self.tags("member:m"), [*FULL, "d"])
        self.post("openid:m", tags=["e"])
        summary = json.loads(self.cluster.events([message("member:m", "openid:m", tags=["f"])], ("--json",)).stdout)
        self.assertEqual((summary["ignored"], summary["doubts"]),
                         (1, {"tag_limit": {"rows": 1, "first": [{"line": 1}]}}))
        self.assertEqual(self.tags("member:m"), [*FULL, "d", "e"])

    def check_step(self):
        c = self.cluster
        self.post("member:full", tags=FULL, traits={"city": "杭州"})
        self.post("member:roomy", traits={"city": "杭州"})
        c.define("欢迎", "city = 杭州", [{"name": "first", "add": {"points": 1}}, GIFT | {"tag": ["welcomed"]}])

        def figures():
            return [(step["done"], step.get("tags_dropped")) for step in c.automation("show", "欢迎")["steps"]]

        c.wait(lambda: figures() == [(2, None), (2, 1)], "one of two gifts lacks its tag")
        self.assertEqual((c.points("member:full"), c.count("tag(welcomed)")), ([101], 1))
        self.assertIn("the step 'gift' counts as done, but has not set its tag in 1 of its runs",
                      c.ctl("automation", "show", "欢迎").stderr)
        parts = c.http("GET", "/v1/automations/%E6%AC%A2%E8%BF%8E").json["notes_parts"]
        self.assertIn(("step_lacked_tag_room", ["gift", "1"]),
                      [(p.get("code"), p.get("args")) for note in parts for p in note])

    def load(self, rows, more=""):
        table, mapping = (pathlib.Path(self.cluster.folder, name) for name in ("list.csv", "list.yml"))
        table.write_text("m,t,id\n" + rows.replace("\n", ",row1\n"))
        mapping.write_text("columns: {m: id member, t: tags}\n" + more)
        return self.cluster.ctl("import", table, "--map", mapping, *PATIENT).stdout

    def check_lists(self):
        for who, more in (("plain", ""), ("keyed", BY_ID)):
            self.post(f"member:{who}", tags=FULL)
            for _ in range(2):
                out = self.load(f"{who},vip\n", more)
                self.assertRegex(out, "tag_limit: 1 time, .*: line 2\n.*max_per_profile")
                self.assertNotIn("lost them", out)
            self.post(f"member:{who}", tags={"remove": ["a"]})
        self.assertNotRegex(self.load("plain,vip\n"), "tag_limit|lost them")
        self.assertIn("or had no room for them at first; tags_again", self.load("keyed,vip\n", BY_ID))
        self.load("keyed,vip\n", BY_ID + "tags_again: true\n")
        self.assertEqual([self.tags(f"member:{who}") for who in ("plain", "keyed")], [["b", "c", "vip"]] * 2)
        self.post("member:plain", tags={"remove": ["vip"]})
        self.assertIn("has lost them by an event or another list; tags_again", self.load("plain,vip\n"))
