"""Until its start a campaign follows its saved audience. Its edits name a version, and its dry run names a twin."""
import json
import unittest
from datetime import UTC, datetime, timedelta

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: points, type: counter}
  - {name: age, type: number}
  - {name: store, type: enum}
"""
FAR = "2099-01-01T10:00"
LATER = {"name": "later", "wait": "3d", "tag": ["later"]}


def campaign(audience="true", at=FAR, tag="seen", **more):
    return {"audience": audience, **({"at": at} if at else {}), "steps": [{"name": "mark", "tag": [tag]}], **more}


class CampaignEditsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        c = cls.cluster = Cluster(nodes=1, shards=2, gateways=1, gateway_options="console: true", schema=SCHEMA,
                                  timezone="Asia/Shanghai", sections="accounts: ./accounts.yml",
                                  sources={"test": (KEY, ALL_RIGHTS)})
        cls.addClassCleanup(c.stop)
        add_account(c, "root", "admin")
        add_account(c, "mei", "marketer")
        add_account(c, "ana", "analyst")
        add_account(c, "yue", "marketer", "--monthly", "messages=10")
        add_account(c, "lan", "marketer", "--scope", "store = s1")
        add_account(c, "shop", "marketer", "--scope", "store = s1", "--monthly", "points=100")
        c.start().events([{"ids": {"member": f"m{i}"}, "traits": {"age": i, "store": "s1" if i < 9 else "s2"}}
                          for i in range(10)])
        c.wait(lambda: c.count("true") == 10, "the members arrive")
        cls.root, cls.mei, cls.lan = (session_headers(c, name) for name in ("root", "mei", "lan"))

    def call(self, method, path, body=None, status=200, by=None):
        api = Described(self.cluster.gateway_ports[0], "")
        return api.call(method, "/v1/" + path, body, status, headers=by or self.root).body

    def refusal(self, method, path, body, status, by=None):
        return self.call(method, path, body, status, by)["error"]["message"]

    def test_it_follows_its_saved_audience_until_the_start_and_not_afterwards(self):
        c, path = self.cluster, "campaigns/follows"
        c.ctl("trait", "define", "twice", "age * 2")
        c.ctl("segment", "define", "old", "twice >= 4")
        c.ctl("segment", "define", "even", "age = 0")
        steps = [{"name": "mark", "if": "segment(even)", "tag": ["followed"]}, LATER]
        definition = campaign("segment(old)", steps=steps)
        self.call("PUT", path, definition)
        self.call("POST", f"{path}/pause")
        self.call("PUT", path, definition | {"at": "now"})
        self.assertEqual(self.call("GET", path)["definition"], definition | {"at": "now"})
        self.assertEqual(self.refusal("DELETE", "segments/old", None, 409),
                         "campaigns use this segment (1: follows); edit or end them first")
        c.ctl("segment", "define", "old", "twice >= 6")
        c.ctl("trait", "define", "twice", "age")
        c.ctl("segment", "define", "even", "age = 6 or age = 8")
        self.call("POST", f"{path}/resume")
        c.wait(lambda: self.call("GET", path)["steps"][1]["waiting"] == 4, "those of the corrected audience wait")
        self.assertEqual((c.count("tag(followed) and age >= 6"), self.call("GET", path)["entered"]), (2, 4))

        for kind, name in (("segment", "old"), ("segment", "even"), ("trait", "twice")):
            c.ctl(kind, "drop", name)
        stored = self.call("GET", path)["definition"]
        self.assertEqual((stored["audience"], stored["steps"][0]["if"]), ("segment(old)", "age = 6 or age = 8"))
        self.assertEqual(self.call("PUT", f"{path}?dry_run=true", stored)["matching"], 4)
        self.call("PUT", path, stored | {"title": "Edited"})
        self.call("POST", f"{path}/pause")
        self.assertEqual(self.call("POST", f"{path}/resume")["campaign"]["state"], "running")
        self.assertEqual(self.call("GET", f"{path}/results")["entered"], 4)
        self.assertIn("cannot change", self.refusal("PUT", path, stored | {"audience": "true"}, 409))

    def test_nobody_changes_a_campaign_through_a_saved_segment_that_she_could_not_edit(self):
        def edit(name, by, status=200, expr="true"):
            return str(self.call("PUT", f"segments/{name}", {"expr": expr}, status, by))

        guarded = ("few", "of_if", "of_branch", "of_exit")
        for name in (*guarded, "free", "unused"):
            edit(name, self.mei, expr="age = 1")
        steps = [{"name": "g", "if": "segment(of_if)", "add": {"points": 900}},
                 {"name": "b", "branch": "segment(of_branch)", "then": [LATER]}]
        self.call("PUT", "campaigns/rich", campaign("segment(few)", steps=steps, exit="segment(of_exit)"))
        self.call("PUT", "campaigns/poor", campaign("segment(free)"))
        for name in guarded:
            self.assertIn("the campaign 'rich'", edit(name, self.mei, 403))
        self.assertIn("agee", edit("unused", self.mei, 400, "agee = 1"))
        for account in ("ana", "yue"):
            by = session_headers(self.cluster, account)
            self.assertIn("the campaign 'poor'", edit("free", by, 403))
            edit("unused", by, expr=f"store = {account}")
        edit("free", self.lan, 403)
        edit("free", self.mei)
        edit("few", self.root)

    def test_a_shops_campaign_stays_in_its_shop_when_its_audience_grows(self):
        c, path = self.cluster, "campaigns/of_shop"
        c.ctl("segment", "define", "grows", "age = 1")
        self.call("PUT", path, campaign("segment(grows)", steps=[LATER]), by=self.lan)
        self.call("POST", f"{path}/pause", by=self.lan)
        self.call("PUT", path, campaign("segment(grows)", "now", steps=[LATER]), by=self.lan)
        c.ctl("segment", "define", "grows", "age = 9 or age <= 1")
        self.call("POST", f"{path}/resume", by=self.lan)
        c.wait(lambda: self.call("GET", path)["steps"][0]["waiting"] >= 2, "they enter")
        self.assertEqual(c.count("count(campaign_step where campaign = of_shop) > 0 and age = 9"), 0)
        again = campaign("segment(grows)", "now", steps=[LATER], title="Edited")
        self.assertEqual(self.call("PUT", f"{path}?dry_run=true", again, by=self.lan)["matching"], 2)

    def test_a_time_that_has_passed_in_the_clusters_zone_is_refused(self):
        def at(**span):
            return (datetime.now(UTC) + timedelta(hours=8, **span)).strftime("%FT%T")

        for query in ("", "?dry_run=true"):
            said = self.refusal("PUT", f"campaigns/past{query}", campaign(at=at(minutes=-2)), 400)
            self.assertIn("it has passed", said)
        self.call("PUT", "campaigns/present", campaign("age = 1", at(), steps=[LATER]))
        self.cluster.wait(lambda: self.call("GET", "campaigns/present")["entered"] == 1, "it starts")

    def test_each_change_names_its_version(self):
        path = "campaigns/versioned"
        self.call("PUT", f"{path}?version=7", campaign("false"), 409)
        first = self.call("PUT", f"{path}?version=0", campaign("false", None))["campaign"]["version"]
        self.call("PUT", f"{path}?version=0", campaign("false"), 409)
        second = self.call("PUT", f"{path}?version={first}", campaign("false"))["campaign"]["version"]
        self.assertEqual(self.call("GET", path)["version"], second)
        self.assertIn(second, [row["version"] for row in self.call("GET", "campaigns")["campaigns"]])
        self.call("PUT", f"{path}?version={first}", campaign("false", None), 409)
        for method, verb in (("POST", "/pause"), ("POST", "/resume"), ("POST", "/end"), ("DELETE", "")):
            for stale in (0, first):
                self.assertEqual(self.call(method, f"{path}{verb}?version={stale}", None, 409)["error"]["code"],
                                 "conflict")
            second = self.call(method, f"{path}{verb}?version={second}")["campaign"]["version"]

    def test_a_dry_run_names_a_twin(self):
        def notes(path, definition, by=None):
            return str(self.call("PUT", f"{path}?dry_run=true", definition, by=by)["notes"])

        def gives(audience, points=7, at=FAR, *more):
            return campaign(audience, at, steps=[{"name": f"give{len(more)}", "add": {"points": points}}, *more])

        def twin(name, had, waits):
            return f"'{name}' gives the same: {had} of these people have had it in the last 7 days, and {waits} wait"

        c, second = self.cluster, "campaigns/second"
        c.ctl("segment", "define", "young", "age < 4")
        self.call("PUT", "campaigns/drafted", gives("segment(young)", at=None))
        self.assertEqual(notes(second, gives("true")), "[]")
        self.call("PUT", "campaigns/first", gives("segment(young)", at="now"))
        c.wait(lambda: self.call("GET", "campaigns/first")["state"] == "ended", "it ends")
        c.wait(lambda: c.count("count(campaign_step where points = 7, 2d) = 1") == 4, "its records are counted")
        self.assertIn(twin("first", 4, 0), notes(second, gives("true", 7, "now", LATER)))
        said = c.ctl("campaign", "define", "second", "-", "--dry-run", data=json.dumps(gives("age in (3, 4)")))
        self.assertIn(twin("first", 1, 0), said.stdout + said.stderr)
        c.ctl("segment", "define", "young", "age > 7")
        for other in (gives("segment(young)"), gives("true", 8, FAR, LATER), campaign(tag="fresh")):
            self.assertEqual(notes(second, other), "[]")

        self.assertIn("4 of these people have had perhaps the same",
                      notes(second, gives("true"), session_headers(c, "shop")))
        self.call("DELETE", "campaigns/first")
        self.assertIn("2 of these people have had perhaps the same", notes(second, gives("age > 1")))
        self.assertEqual(notes(second, gives("age > 3")), "[]")

        self.call("PUT", "campaigns/planned", gives("segment(young)", 9))
        self.assertIn(twin("planned", 0, 2), notes(second, gives("age > 5", 9)))
        self.assertEqual(notes("campaigns/planned", gives("age > 5", 9)), "[]")
        self.call("DELETE", "campaigns/planned")

        automation = {"when": "age = 9", "from": "start", "steps": gives("")["steps"]}
        self.call("PUT", "automations/greeting", automation)
        self.assertIn("the automation 'greeting'", notes("automations/greeting2", automation | {"title": "Two"}))
        c.wait(lambda: twin("greeting", 1, 0) in notes("automations/wider", automation | {"when": "age > 5"}),
               "its member has had the gift")
        self.assertNotIn("the same", notes("automations/greeting", automation))

    def test_an_unfinished_draft_is_kept_and_cannot_start(self):
        c, path = self.cluster, "campaigns/unfinished"
        draft = {"title": "Half", "audience": "false", "form": '{"at":"2099-01-01T10:00"}', "steps": []}
        self.assertEqual(self.call("PUT", path, draft, by=self.lan)["campaign"]["state"], "draft")
        self.assertEqual(self.call("GET", path)["definition"], draft)
        self.assertEqual(self.call("GET", f"{path}/results")["entered"], 0)
        c.ctl("campaign", "show", "unfinished")
        self.assertEqual(self.call("PUT", f"{path}?dry_run=true", draft)["begin"], 0)
        self.call("PUT", path, draft | {"at": "now"}, 400)
        self.call("POST", f"{path}/resume", None, 409)
        self.call("PUT", path, campaign(form=draft["form"]))
        self.assertEqual(self.call("GET", path)["definition"], campaign())
        self.call("PUT", path, draft)
        self.call("POST", f"{path}/end")
        self.assertEqual(self.call("GET", f"{path}/results")["entered"], 0)


if __name__ == "__main__":
    unittest.main()
