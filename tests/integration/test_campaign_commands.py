"""The commands and routes of campaigns (docs/reference/campaigns.md)."""
import json
import time
import unittest
from datetime import date, timedelta

from described import Described
from harness import ALL_RIGHTS, KEY, SCHEMA, Cluster

GIFT = {"name": "gift", "add": {"points": 100}}
LATER = {"name": "later", "wait": "3d", "tag": ["late"]}
# A zone in which it is about noon, so that no test crosses midnight.
HOURS = 12 - time.gmtime().tm_hour


def day(offset):
    return (date(*time.gmtime(time.time() + HOURS * 3600)[:3]) + timedelta(days=offset)).isoformat()


class CommandsTest(unittest.TestCase):
    def setUp(self):
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=1, timezone=f"Etc/GMT{-HOURS:+d}",
                                   sources={"test": (KEY, ALL_RIGHTS), "reader": ("reader", "read")},
                                   schema=SCHEMA.replace("3660", "400"))
        self.addCleanup(c.stop)
        c.start()
        self.api = Described(c.gateway_ports[0], KEY)
        c.events([{"ids": {"member": f"m{i}"}, "tags": ["vip"] if i < 5 else []} for i in range(8)])

    def names(self, query=""):
        return [c["name"] for c in self.api.get(f"/v1/campaigns?{query}")["campaigns"]]

    def change(self, name, verb, body=None):
        return self.api.call("POST", f"/v1/campaigns/{name}/{verb}", body).body["campaign"]

    def test_a_campaign_from_its_dry_run_to_its_drop(self):
        self.check_drafts_and_lists()
        self.check_life()
        self.check_an_ended_automation()
        self.assertEqual(self.api.succeeded & self.api.operations_of("campaigns"), self.api.operations_of("campaigns"))
        self.check_refusals()

    def check_drafts_and_lists(self):
        c, draft = self.cluster, {"title": "金卡礼", "audience": "tag(vip)", "steps": [GIFT]}
        trial = self.api.call("PUT", "/v1/campaigns/draft?dry_run=true", draft).body
        self.assertEqual((trial["begin"], trial["points"], trial["replaces"]), (5, 500, False))
        self.assertEqual(c.json("campaign", "define", "draft", "-", "--dry-run", data=json.dumps(draft)), trial)
        self.assertEqual(self.names(), [])
        self.assertEqual(self.api.call("PUT", "/v1/campaigns/draft", draft).body["campaign"]["state"], "draft")
        said = c.ctl("campaign", "define", "next", "-", data=json.dumps({**draft, "at": f"{day(7)}T10:00"})).stdout
        self.assertEqual(said, f"scheduled for {day(7)} 10:00:00.000{HOURS:+03d}:00\n")
        self.assertEqual(self.names(), ["next", "draft"])
        self.assertEqual(self.names(f"from={day(1)}&to={day(7)}"), ["next"])
        self.assertEqual(self.names("state=draft"), ["draft"])
        self.assertEqual(self.names("cursor=" + self.api.get("/v1/campaigns?limit=1")["cursor"]), ["draft"])
        self.assertEqual(c.json("campaign", "list"), self.api.get("/v1/campaigns"))
        self.assertRegex(c.ctl("campaign", "list").stdout, rf"next +scheduled +{day(7)}[ -]+金卡礼")
        self.assertRegex(c.ctl("campaign", "list").stdout, r"\nThese figures are stored; .* results .*\n$")

    def check_life(self):
        c, path = self.cluster, "/v1/campaigns/draft"
        self.api.call("PUT", path, {"audience": "tag(vip)", "at": "now", "steps": [GIFT, LATER]})
        c.wait(lambda: self.api.get(path)["steps"][1]["waiting"] == 5, "all have the gift")
        shown = self.api.get(path)
        self.assertEqual((shown["campaign"]["state"], shown["entered"], shown["points"]), ("running", 5, 500))
        self.assertEqual(c.json("campaign", "show", "draft")["steps"], shown["steps"])
        self.assertEqual(self.change("draft", "pause", {"reason": "核对"})["reason"], "核对")
        self.assertEqual(self.change("draft", "resume", {"skip": ["40003"]})["state"], "running")
        self.assertEqual(self.change("draft", "end")["state"], "ended")
        self.assertEqual(self.api.get(f"{path}/results?days=3")["entered"], 5)
        self.assertIn("entered 5", c.ctl("campaign", "results", "draft").stdout)
        self.api.call("DELETE", "/v1/campaigns/next")
        self.assertEqual(self.names(), ["draft"])

    def check_an_ended_automation(self):
        path = "/v1/automations/welcome"
        self.api.call("PUT", path, {"when": "tag(vip)", "from": "start", "steps": [GIFT]})
        self.cluster.wait(lambda: self.api.get(f"{path}/results")["entered"] == 5, "all have entered")
        self.assertEqual(self.api.get(f"{path}/results?to={day(-1)}")["entered"], 0)
        ended = self.api.call("POST", f"{path}/end").body["campaign"]
        self.assertEqual((ended["kind"], ended["state"]), ("automation", "ended"))
        self.assertEqual(self.api.get("/v1/automations")["automations"], [])
        self.assertEqual(self.api.get("/v1/campaigns/welcome/results")["entered"], 5)
        self.assertEqual(self.api.get("/v1/campaigns/welcome")["steps"][0]["done"], 5)

    def check_refusals(self):
        c, definition = self.cluster, {"audience": "true", "steps": [GIFT]}
        reader = Described(c.gateway_ports[0], "reader")
        for api, method, path, body, status in (
                (self.api, "PUT", "/v1/campaigns/next", definition, 409),
                (self.api, "PUT", "/v1/campaigns/bad", {**definition, "audience": "size = 3"}, 400),
                (self.api, "GET", "/v1/campaigns/none", None, 404),
                (self.api, "GET", "/v1/campaigns/none/results", None, 404),
                (self.api, "POST", "/v1/campaigns/none/end", None, 404),
                (self.api, "GET", "/v1/campaigns?from=March", None, 400),
                (reader, "PUT", "/v1/campaigns/other", definition, 403)):
            with self.subTest(path=path):
                api.call(method, path, body, status=status)
        misused = c.ctl("campaign", "show", "draft", "--state", "ended", check=False)
        self.assertEqual((misused.returncode, "only list takes" in misused.stderr), (2, True))
