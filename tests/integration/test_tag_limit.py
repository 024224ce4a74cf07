"""A tag beyond the limit refuses its event, and skips its step (docs/reference/events.md)."""
import json
import pathlib
import unittest

from automating import GIFT, SCHEMA, AutomatedCluster, message
from harness import ALL_RIGHTS, KEY, PATIENT

FULL = ["a", "b", "c"]
BY_ID = "columns: {id: message_id}\n"


class TagLimitTest(unittest.TestCase):
    def test_each_way_in_refuses_a_tag_without_room(self):
        self.cluster = AutomatedCluster(schema=SCHEMA + "tags: {max_per_profile: 3}\n",
                                        sources={"test": (KEY, ALL_RIGHTS)})
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        for check in (self.check_http, self.check_merge, self.check_step, self.check_job, self.check_lists):
            with self.subTest(check.__name__):
                check()

    def post(self, *identities, **parts):
        return self.cluster.http("POST", "/v1/events", json.dumps(message(*identities, **parts))).json

    def tags(self, who):
        return sorted(self.cluster.json("get", who)["tags"])

    def check_http(self):
        c = self.cluster
        self.assertEqual(self.post("member:h", tags=FULL, consent={"marketing": True})["accepted"], 1)
        answer = self.post("member:h", tags=["黑名单"], counters={"points": 5}, consent={"marketing": False})
        self.assertEqual([refusal["code"] for refusal in answer["refusals"]], ["over_limit"])
        self.assertEqual((self.tags("member:h"), c.count("points = 5"), c.count("consent(marketing)")), (FULL, 0, 0))
        self.assertNotIn("黑名单", c.ctl("ignored").stdout)
        self.assertEqual(self.post("member:h", tags=["a"])["accepted"], 1)
        self.assertEqual(self.post("member:h", tags={"remove": ["a"], "add": ["d"]})["accepted"], 1)
        self.assertEqual(self.tags("member:h"), ["b", "c", "d"])

    def check_merge(self):
        self.post("member:m", tags=["a", "b"])
        self.post("tmall:m", tags=["c", "d"])
        self.assertEqual(self.post("member:m", "tmall:m")["accepted"], 1)
        self.assertIn("max_per_profile", self.cluster.events([message("member:m", tags=["f"])], check=False).stderr)
        self.assertEqual(self.tags("member:m"), [*FULL, "d"])

    def check_step(self):
        c = self.cluster
        self.post("member:full", tags=FULL, traits={"city": "杭州"})
        self.post("member:roomy", traits={"city": "杭州"})
        c.define("欢迎", "city = 杭州", [{"name": "first", "add": {"points": 1}}, GIFT | {"tag": ["welcomed"]}])

        def figures():
            return [(step["done"], step["skipped"]) for step in c.automation("show", "欢迎")["steps"]]

        c.wait(lambda: figures() == [(2, 0), (1, 1)], "one of two gifts is skipped")
        self.assertEqual((c.points("member:full"), c.count("tag(welcomed)")), ([1], 1))
        self.assertIn("over_limit", c.ctl("history", "member:full").stdout)

    def check_job(self):
        out = self.cluster.ctl("update", "city = 杭州", "--tag", "local", "--job", "j", *PATIENT, check=False)
        self.assertIn("changed 1, already done 0, gone 0, failed 1", out.stdout)

    def load(self, rows, more):
        table, mapping = (pathlib.Path(self.cluster.folder, name) for name in ("list.csv", "list.yml"))
        table.write_text("m,t,id\n" + rows.replace("\n", ",row1\n"))
        mapping.write_text("columns: {m: id member, t: tags}\n" + more)
        return self.cluster.ctl("import", table, "--map", mapping, "--news", *PATIENT, check=False)

    def check_lists(self):
        for who, more in (("plain", ""), ("keyed", BY_ID)):
            self.post(f"member:{who}", tags=FULL)
            self.assertRegex(self.load(f"{who},vip\n", more).stderr, "line 2: .*max_per_profile")
            self.post(f"member:{who}", tags={"remove": ["a"]})
            self.assertEqual(self.load(f"{who},vip\n", more).returncode, 0)
            self.assertEqual(self.tags(f"member:{who}"), ["b", "c", "vip"])
        self.post("member:plain", tags={"remove": ["vip"]})
        self.assertIn("has lost them by an event or another list; tags_again", self.load("plain,vip\n", "").stdout)
