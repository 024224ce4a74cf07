"""The names, definitions and scopes of campaigns (docs/internals/campaigns.md)."""
import unittest

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: points, type: counter}
  - {name: store, type: enum}
  - {name: income, type: enum}
"""


def campaign(audience="true", at=None, **step):
    return {"audience": audience, **({"at": at} if at else {}),
            "steps": [{"name": "gift", **(step or {"add": {"points": 10}})}]}


class CampaignStoreTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        c = cls.cluster = Cluster(nodes=1, shards=2, gateways=1, gateway_options="console: true", schema=SCHEMA,
                                  sections="accounts: ./accounts.yml",
                                  sources={"test": (KEY, ALL_RIGHTS),
                                           "till": ("till", ALL_RIGHTS, None, "fields: [store]")})
        cls.addClassCleanup(c.stop)
        add_account(c, "root", "admin")
        add_account(c, "lan", "marketer", "--scope", "store = s1", "--mask", "income", "--monthly", "points=50")
        add_account(c, "wu", "marketer", "--scope", "store = s2")
        add_account(c, "mei", "marketer", "--monthly", "points=50")
        add_account(c, "manager", "analyst", "--scope", "store = s1")
        add_account(c, "analyst", "analyst")
        c.start()
        cls.root, cls.lan, cls.wu = (session_headers(c, name) for name in ("root", "lan", "wu"))

    def call(self, by, method, path, body=None, status=200):
        return Described(self.cluster.gateway_ports[0], "").call(method, "/v1/" + path, body, status, headers=by).body

    def refuses(self, text, status, by, method, path, body=None):
        self.assertIn(text, self.call(by, method, path, body, status)["error"]["message"])

    def listed(self, by):
        return {c["name"]: c for c in self.call(by, "GET", "campaigns")["campaigns"]}

    def test_campaigns_and_automations_never_share_a_name(self):
        automation = {"when": "tag(nobody)", "steps": [{"name": "mark", "tag": ["marked"]}]}
        self.call(self.root, "PUT", "automations/welcome", automation)
        for query in ("", "?dry_run=true"):
            self.refuses("had this name", 409, self.root, "PUT", "campaigns/welcome" + query, campaign())
        self.call(self.root, "POST", "automations/welcome/end")
        self.call(self.root, "GET", "automations/welcome", status=404)
        ended = self.listed(self.root)["welcome"]
        self.assertEqual((ended["kind"], ended["state"]), ("automation", "ended"))
        self.call(self.root, "PUT", "campaigns/gone", campaign())
        self.call(self.root, "DELETE", "campaigns/gone")
        self.refuses("had this name", 409, self.root, "PUT", "campaigns/gone", campaign())
        for name in ("welcome", "gone"):
            self.refuses("had this name", 409, self.root, "PUT", "automations/" + name, automation)

    def test_a_shop_stays_within_its_scope_and_its_allowance(self):
        self.cluster.events([{"ids": {"member": f"m{i}"}, "traits": {"store": "s1" if i < 3 else "s2"}}
                             for i in range(7)])
        self.cluster.wait(lambda: self.cluster.count("true") == 7, "the members arrive")
        for text, by, definition in (("may not see", self.lan, campaign("income = high")),
                                     ("may not change 'store'", self.lan, campaign(set={"store": "s2"})),
                                     ("no monthly allowance of 'points'", self.wu, campaign())):
            self.refuses(text, 403, by, "PUT", "campaigns/refused", definition)
        for method, path in (("PUT", "automations/own"), ("PUT", "templates/own"), ("POST", "schema/preview")):
            self.call(self.lan, method, path, {}, 403)
        self.call(self.lan, "PUT", "campaigns/first", campaign(at="now"))
        self.cluster.wait(lambda: self.listed(self.lan)["first"]["state"] == "ended", "the first one ends")
        self.call(self.lan, "PUT", "campaigns/second", campaign(at="now"))
        self.cluster.wait(lambda: self.listed(self.lan)["second"]["state"] == "paused", "the second one pauses")
        mine = self.listed(self.lan)
        self.assertEqual(set(mine), {"first", "second"})
        self.assertIn("needs 30 of 'points', and 20 are left", mine["second"]["reason"])
        self.cluster.wait(lambda: self.cluster.count("store = s1 and points = 10") == 3, "the gifts count")
        self.assertEqual(self.cluster.count("points > 0"), 3)
        self.assertEqual(self.listed(self.wu), {})
        self.call(self.wu, "POST", "campaigns/second/end", status=404)
        self.call(self.lan, "PUT", "campaigns/draft", campaign())
        self.assertEqual(self.call(self.root, "PUT", "campaigns/draft?dry_run=true", campaign())["begin"], 3)
        self.call(self.lan, "PUT", "campaigns/held", campaign(at="now", wait="3d", add={"points": 1}))
        self.cluster.wait(lambda: self.listed(self.lan)["held"]["state"] == "running", "the third one starts")
        self.refuses("still holds a part", 409, self.lan, "DELETE", "campaigns/held")

    def test_a_restricted_caller_reads_campaigns_only_as_a_shops_marketer(self):
        till, manager = Described(self.cluster.gateway_ports[0], "till"), session_headers(self.cluster, "manager")
        self.call(self.root, "PUT", "campaigns/secret", campaign("income = high"))
        for path in ("campaigns", "campaigns/secret", "campaigns/secret/results"):
            till.call("GET", "/v1/" + path, status=403)
            self.call(manager, "GET", path, status=403)
        self.assertIn("secret", self.listed(session_headers(self.cluster, "analyst")))

    def test_an_allowance_gives_no_say_over_an_admins_campaign(self):
        self.call(self.root, "PUT", "campaigns/chief", campaign())
        for method, path in (("DELETE", "campaigns/chief"), ("POST", "campaigns/chief/end")):
            self.refuses("only an admin may change", 403, session_headers(self.cluster, "mei"), method, path)
        Described(self.cluster.gateway_ports[0], "till").call("POST", "/v1/campaigns/chief/pause", {}, 403)
