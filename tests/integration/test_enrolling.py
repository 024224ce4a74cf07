"""Guides enrol customers, and analysts hand them over."""
import datetime
import hashlib
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from browser import ConsoleTest
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from test_activity import zone_at_noon

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone}
  - {name: sha, hash: {of: phone, recipe: "sha256(national)"}}
  - {name: md, hash: {of: phone, recipe: "md5(national)"}}
traits:
  - {name: guide, type: enum}
  - {name: name, type: string}
  - {name: height, type: number}
  - {name: birth, type: date, merge: source_priority, sources: [crm]}
  - {name: size, type: enum, merge: source_priority, sources: [enrol]}
  - {name: joined, type: date, merge: first}
events:
  order: {fields: {amount: number, guide: enum}, metrics: [count, sum(amount)], keep_days: 400}
"""
ZONE, NOW = zone_at_noon()
ENROL, UPDATE = "/v1/people/enrol", "/v1/segments/update"


def guide(name, more=""):
    return name, "read, enrol, update", None, f"scope: 'guide = {name}', assign: {{guide: {name}}}{more}"


SOURCES = {"all": (KEY, ALL_RIGHTS), **{name: guide(name) for name in ("g1", "g2", "old", "new")},
           "narrow": guide("narrow", ", write: [phone, name], daily: {enrol: 2}"),
           "region": ("region", "enrol", None, "scope: 'guide in (g1, g2)'"),
           "slow": ("slow", "update", 10), "tagger": ("tagger", "tag")}


def hashes(phone):
    return {"sha": hashlib.sha256(phone.encode()).hexdigest(), "md": hashlib.md5(phone.encode()).hexdigest()}


def customers(n):
    return [{"ids": {"member": f"c{i}"}, "traits": {"guide": "old"},
             "event": {"name": "order", "amount": 4, "guide": "old"}} for i in range(n)]


class GuidesTest(unittest.TestCase):
    def test_enrolling_and_handing_over(self):
        self.cluster = Cluster(nodes=1, shards=3, gateways=1, schema=SCHEMA, sources=SOURCES,
                               sections="accounts: ./accounts.yml", timezone=ZONE)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        self.api = Described(self.cluster.gateway_ports[0], KEY)
        for case in (self.a_new_number_gets_its_hashes, self.known_people_stay_as_they_are, self.one_rival_wins,
                     self.merges_keep_the_older_claim, self.erased_people, self.mistakes_are_named,
                     self.permissions_and_the_allowance, self.a_handover_resumes, self.other_updates):
            with self.subTest(case.__name__):
                case()
        self.assertLessEqual(self.api.operations_of("guides"), self.api.succeeded)

    def enrol(self, source, key, request_id=None, **traits):
        body = {"key": key, "traits": traits, "request_id": request_id}
        self.assertEqual(self.api.post(ENROL, body, key=source, status=202), {"accepted": True})

    def profile(self, key, source=KEY, status=200):
        return self.api.post("/v1/profiles", {"key": key}, key=source, status=status)

    def refused(self, path, body, source, status, text):
        self.assertIn(text, self.api.post(path, body, key=source, status=status)["error"]["message"])

    def a_new_number_gets_its_hashes(self):
        traits = {"name": "张伟", "birth": "1990-05-01", "height": 1.75}
        for phone in (f"1390001000{i}" for i in range(10)):  # at the same shard as their hashes, and at others
            self.enrol("g1", f"phone:{phone}", **traits)
            for ns, value in hashes(phone).items():
                self.assertEqual(self.profile(f"{ns}:{value}", "g1")["traits"], {"guide": "g1", **traits})
        self.assertEqual((self.cluster.count("true"), self.cluster.count("channel(enrol)")), (10, 10))

    def known_people_stay_as_they_are(self):
        known = {"member:m1": ("member", "m1"), "phone:13900020000": ("phone", "13900020000"),
                 "phone:13900020001": ("sha", hashes("13900020001")["sha"]),
                 "phone:13900020002": ("md", hashes("13900020002")["md"])}
        self.cluster.events([{"ids": dict([pair])} for pair in known.values()])
        people = self.cluster.count("true")
        for key in (*known, "phone:+86 139 0001 0000"):
            before = self.profile(key)
            self.enrol("g2", key, name="李娜")
            self.assertEqual(self.profile(key), before)
            self.profile(key, "g2", 404)
        self.assertEqual(self.cluster.count("true"), people)

    def one_rival_wins(self):
        attempts = [(source, f"phone:139000300{i:02}") for i in range(20) for source in ("g1", "g2")]
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda attempt: self.enrol(*attempt, name=attempt[0]), attempts))
        self.assertEqual(self.cluster.count("(guide = g1 and name = g1) or (guide = g2 and name = g2)"), 20)

    def merges_keep_the_older_claim(self):
        self.enrol("g1", "member:m2", birth="1990-05-01")
        self.cluster.events([{"ids": {"phone": "13900040001"}, "ts": "2020-01-01T00:00:00Z",
                              "traits": {"guide": "crm", "birth": "1980-01-01"}}])
        self.enrol("g2", "phone:13900040000", name="王芳", birth="1991-05-01")
        for phone, owner, birth in (("13900040000", "g1", "1990-05-01"), ("13900040001", "crm", "1980-01-01")):
            self.cluster.events([{"ids": {"member": "m2", "phone": phone}}])
            self.assertEqual(self.profile("member:m2")["traits"], {"guide": owner, "name": "王芳", "birth": birth})

    def erased_people(self):
        back, barred = "phone:13900050000", "13900050001"
        self.enrol("g1", back, "first")
        self.cluster.events([{"ids": {"md": hashes(barred)["md"]}}])
        self.cluster.ctl("erase", back, "--yes", *PATIENT)
        self.cluster.ctl("erase", "md:" + hashes(barred)["md"], "--yes", "--forever", *PATIENT)
        for key in (back, f"phone:{barred}"):
            self.enrol("g1", key, "first")
            self.profile(key, status=404)
        self.enrol("g2", back, "first")
        self.assertEqual(self.profile(back)["traits"], {"guide": "g2"})
        only_hash = hashes("13900050002")["sha"]  # its barrier gives message ids to the new profile
        self.cluster.events([{"ids": {"sha": only_hash}}])
        self.cluster.ctl("erase", f"sha:{only_hash}", "--yes", *PATIENT)
        self.enrol("g2", "phone:13900050002")
        self.profile(f"sha:{only_hash}", "g2")

    def mistakes_are_named(self):
        key = "phone:13900060000"
        for body, text in (({"key": "phone:139"}, "phone"), ({"key": "fone:1"}, "unknown namespace"),
                           ({"key": None}, "key: missing"), ({"request_id": ""}, "request_id"),
                           *(({"traits": traits}, text) for traits, text in (
                               ({"guide": "g2"}, "assigned"), ({"nmae": "x"}, "nmae"), ({"birth": "May"}, "birth"),
                               ({"joined": "2020-01-01"}, "merge policy"), ({"size": "M"}, "merge policy"),
                               ({"name": ["x"]}, "a text"), ([], "an object"),
                               ({f"t{i}": 1 for i in range(33)}, "up to 32")))):
            self.refused(ENROL, {"key": key, **body}, "g1", 400, text)
        for traits in ({}, {"guide": "g3"}):
            self.refused(ENROL, {"key": key, "traits": traits}, "region", 400, "outside the scope")
        self.profile(key, status=404)
        self.enrol("region", key, guide="g2")
        self.profile(key, "g2")
        for scope in ("guide = g2", "guide = g1 and name = x"):
            done = self.cluster.ctl("account", "add", "s", "--role", "guide", "--generate", "--scope", scope,
                                    "--assign", "guide=g1", check=False)
            self.assertIn("satisfy the scope", done.stderr)

    def permissions_and_the_allowance(self):
        key = "phone:13900070000"
        self.refused(ENROL, {"key": "member:m7"}, "narrow", 403, "'member'")
        self.refused(ENROL, {"key": key, "traits": {"height": 2}}, "narrow", 403, "'height'")
        self.refused(ENROL, {"key": "phone:139"}, "narrow", 400, "phone")
        for attempt in (key, key, "phone:13900010000", key):  # a known number costs too
            self.enrol("narrow", attempt, "same", name="刘洋")
        self.refused(ENROL, {"key": "phone:13900070001", "request_id": "same"}, "narrow", 403, "allowance")
        self.assertEqual(self.cluster.count("guide = narrow"), 1)

    def a_handover_resumes(self):
        c, body = self.cluster, {"expr": "guide = old", "job": "leaving", "set": {"guide": "new"}}
        c.events(customers(300))
        self.profile("member:c0", "old")
        with self.api.open("POST", UPDATE, body, key="slow") as job:
            while json.loads(job.readline())["changed"] == 0:
                pass
        c.wait(lambda: "source=slow" in c.log("gateway-1"), "the job has stopped")
        left = c.count("guide = old")
        self.assertTrue(0 < left < 300, left)
        last = self.api.post(UPDATE, body)[-1]
        self.assertTrue(0 < last["changed"] <= left, last)  # updates in flight may have landed since the count
        self.assertEqual((last["complete"], last["failed"], last["gone"]), (True, 0, 0))
        self.assertEqual((c.count("guide = old"), c.count("guide = new")), (0, 300))
        self.profile("member:c0", "old", 404)
        self.profile("member:c0", "new")
        sales = {"expr": "true", "of": "order", "by": ["order.guide"], "measure": ["sum(order.amount)"]}
        self.assertEqual(self.api.post("/v1/segments/report", sales)["rows"], [["old", 1200]])

    def other_updates(self):
        job = {"expr": "name = 张伟", "job": "j"}
        self.api.post(UPDATE, {**job, "set": {"height": 1.8, "birth": None}, "tag": "tall"})
        self.assertEqual(self.cluster.count("height = 1.8 and tag(tall)"), 10)
        again = self.cluster.json("update", job["expr"], "--job", "j", "--set", "height=1.8", "--unset", "birth",
                                  "--tag", "tall")
        self.assertEqual(again["already_done"], 10)
        for source, change, status, text in (
                (KEY, {}, 400, "give a change"), (KEY, {"giude": "x"}, 400, "giude"),
                (KEY, {"guide": ""}, 400, "empty"),
                ("g1", {"guide": "g2"}, 400, "own scope"), ("narrow", {"height": 2}, 403, "permissions"),
                ("tagger", {"guide": "g2"}, 403, "lacks the permission")):
            self.refused(UPDATE, {**job, "set": change}, source, status, text)
        self.refused("/v1/segments/tag", {**job, "set": {"guide": "g2"}}, "tagger", 400, "unknown parameter")


class DialogTest(ConsoleTest):
    options = {"schema": SCHEMA.replace("merge: first", "merge: min"), "timezone": ZONE, "sources": SOURCES}

    def test_the_overview_counts_new_members_by_the_day_that_they_joined(self):
        c, today = self.cluster, NOW.date()
        days = ["2019-03-01", "2025-01-01", str(today - datetime.timedelta(40))]
        c.events([{"ids": {"member": day}, "traits": {"joined": day}} for day in days] + [{"ids": {"member": "x"}}])
        for phone in ("phone:13900030001", "phone:13900030002", "phone:13900030003"):
            self.assertEqual(c.http("POST", ENROL, {"key": phone}, "g1").status, 202)
        self.assertEqual(c.count(f"joined = {today}"), 3)
        c.events([{"ids": {"member": days[0], "phone": "13900030001"}}])  # An old member was enrolled.
        b = self.browser("analyst", language="zh")
        b.open("overview")
        b.see("新增档案", "按入会日期统计，另有 1 人未登记")
        self.assertRegex(b.find(".stat", "新增会员").text, r"(?s)^新增会员\s+2\s.*此前 30 天：1\s")

    def test_an_analyst_hands_customers_over(self):
        c = self.cluster
        c.events([*customers(3), {"ids": {"member": "x"}, "traits": {"guide": "g2"}}])
        c.ctl("segment", "define", "leaving", "guide = old")
        b = self.browser("analyst", language="zh")
        b.open("audiences", "saved", "leaving")
        b.click("客户交接")
        b.see("交接 3 位会员")
        b.fill("交接给", "g1")
        b.click("开始")
        b.see("3 位会员已交接给 g1")
        self.assertEqual([c.count(f"guide = {name}") for name in ("old", "g1", "g2")], [0, 3, 1])


if __name__ == "__main__":
    unittest.main()
