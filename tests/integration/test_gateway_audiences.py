"""The schema, overlaps and the tagging of a segment over HTTP."""
import datetime
import json
import unittest
import zoneinfo

from described import Described
from harness import ALL_RIGHTS, KEY, Cluster

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: city, type: enum}
  - {name: points, type: counter, ledger: true}
tags: {max_per_profile: 2}
events:
  order:
    key: order_no
    history_days: 500
    fields: {order_no: text, amount: number}
    lines: {sku: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
currency: CNY
levels: {by: points, steps: {silver: 100, gold: 200}}
"""
SOURCES = {
    "all": (KEY, ALL_RIGHTS),
    "reader": ("key-of-the-reader", "read"),
    "narrow": ("key-of-the-narrow", "read, schema, tag", None, 'fields: [member, city], write: [phone, "tag:ok"]'),
    "misspelt": ("key-of-the-misspelt", "schema", None, "mask: [fone]"),
    "slow": ("key-of-the-slow", "tag", 10),
}
MEMBERS = 300
TAG = "/v1/segments/tag"


def key_of(source):
    return SOURCES[source][0]


def figures(line):
    return [line[name] for name in ("members", "changed", "already_done", "failed")]


class AudiencesTest(unittest.TestCase):
    def test_the_routes(self):
        self.cluster = Cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, sources=SOURCES)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()
        self.cluster.events([
            {"ids": {"member": f"m{i}", **({"phone": f"1390000{i:04}"} if i < 5 else {})},
             "traits": {"city": "上海" if i % 3 else "杭州"}, "counters": {"points": i}} for i in range(MEMBERS)])
        self.api = Described(self.cluster.gateway_ports[0], KEY)
        for check in (self.check_schema, self.check_overlap, self.check_refusals, self.check_permissions,
                      self.check_resuming, self.check_leaving):
            with self.subTest(check.__name__):
                check()
        self.assertEqual(self.api.succeeded, self.api.operations_of("audiences"))

    def check_schema(self):
        zone = zoneinfo.ZoneInfo("Asia/Shanghai")
        before = str(datetime.datetime.now(zone).date())
        schema = self.api.get("/v1/schema")
        self.assertIn(schema.pop("today"), (before, str(datetime.datetime.now(zone).date())))
        functions = schema.pop("functions")
        self.assertLessEqual({"floor", "coalesce", "distance"}, set(functions))
        for name in functions:  # the parser knows each, and so asks for an argument
            self.assertIn("expected a measure", self.cluster.ctl("count", f"{name}() > 0", check=False).stderr)
        self.assertEqual(schema, {
            "version": 1, "timezone": "Asia/Shanghai", "currency": "CNY",
            "identities": [{"name": "member", "normalize": "none"},
                           {"name": "phone", "normalize": "phone", "current": True}],
            "traits": [{"name": "city", "type": "enum", "ledger": False, "latest": True},
                       {"name": "points", "type": "counter", "ledger": True}],
            "events": [{"name": "order", "key": "order_no", "counted": True, "keep_days": 400, "history_days": 500,
                        "entries": True,
                        "fields": [{"name": "amount", "type": "number", "summed": True},
                                   {"name": "order_no", "type": "text", "summed": False}],
                        "lines": [{"name": "sku", "type": "enum", "summed": False}]}],
            "levels": [{"name": "silver", "from": 100}, {"name": "gold", "from": 200}]})
        narrow = self.api.get("/v1/schema", key=key_of("narrow"))
        names = [[item["name"] for item in narrow[part]] for part in ("identities", "traits", "events", "levels")]
        self.assertEqual(names, [["member"], ["city"], [], []])
        for source in ("reader", "misspelt"):
            self.api.get("/v1/schema", key=key_of(source), status=403)
        self.assertEqual([v["version"] for v in self.api.get("/v1/schema/history")["versions"]], [1])

    def check_overlap(self):
        url = "/v1/segments/overlap"
        self.cluster.ctl("segment", "define", "618 大促", "points >= 200")
        given = ["618 大促", "city in (杭州, 北京)"]
        answer = self.api.post(url, {"segments": given})
        self.assertEqual(answer, self.cluster.json("segment", "overlap", *given))
        self.assertEqual([region["exactly"] for region in answer["regions"]], [67, 67, 33])
        for wrong in (["true"], ["true"] * 9, ["true", "city ="], "true, true"):
            self.api.post(url, {"segments": wrong}, status=400)
        self.api.post(url, {"segments": ["true", "points > 1"]}, key=key_of("narrow"), status=403)

    def check_refusals(self):
        good = {"expr": "true", "job": "j", "tag": "t"}
        for change in ({"expr": "city ="}, {"expr": None}, {"job": None}, {"job": "j" * 101}, {"tag": None},
                       {"tag": ""}, {"tag": "t" * 65}, {"untag": "t"}, {"set": "city=x"}):
            self.api.post(TAG, {**good, **change}, status=400)
        self.api.post(f"{TAG}?untag=u", good, status=400)
        self.api.post(TAG, good, key=key_of("reader"), status=403)
        self.assertEqual(self.cluster.count("tag(t)"), 0)

    def check_permissions(self):
        key = key_of("narrow")
        self.api.post(TAG, {"expr": "true", "job": "j", "tag": "other"}, key=key, status=403)
        self.api.post(TAG, {"expr": "points > 1", "job": "j", "tag": "ok"}, key=key, status=403)
        summary = self.api.post(TAG, {"expr": "city = 杭州", "job": "j", "tag": "ok"}, key=key)[-1]
        self.assertEqual((figures(summary), len(summary["failures"]), summary["complete"]), ([100, 2, 0, 98], 10, True))
        self.assertEqual(self.cluster.count("tag(ok) and has(phone)"), 2)

    def check_resuming(self):
        first = self.cluster.json("update", "points < 100", "--tag", "春季", "--job", "spring")
        lines = self.api.post(TAG, {"expr": "points < 200", "job": "spring", "tag": "春季"})
        self.assertEqual(figures(lines[0]), [200, 0, 0, 0])
        self.assertEqual(lines[-1], {**first, "members": 200, "already_done": 100, "failures": []})
        last = self.cluster.json("update", "true", "--tag", "春季", "--job", "spring")
        self.assertEqual(figures(last), [300, 100, 200, 0])

        full = self.api.post(TAG, {"expr": "tag(ok)", "job": "j", "tag": "third"})[-1]
        self.assertEqual((figures(full), "no room" in full["failures"][0]["reason"]), ([2, 0, 0, 2], True))
        self.api.post(TAG, {"expr": "tag(春季)", "job": "spring-end", "untag": "春季"})
        self.assertEqual(self.cluster.count("tag(春季)"), 0)

    def check_leaving(self):
        """At its rate, the slow source would need a minute."""
        body = {"expr": "true", "job": "slow", "tag": "slow"}
        jobs = [self.api.open("POST", TAG, body, key=key_of("slow")) for _ in range(2)]
        self.assertEqual([job.status for job in jobs], [200, 200])
        self.api.post(TAG, body, key=key_of("slow"), status=429)
        while sum(figures(json.loads(jobs[0].readline()))[1:]) <= 5:
            pass
        for job in jobs:
            job.close()
        self.cluster.wait(lambda: self.cluster.log("gateway-1").count("source=slow") == 3, "both jobs have ended")
        done = self.cluster.count("tag(slow)")
        self.assertTrue(5 < done < MEMBERS, done)
        self.assertEqual(figures(self.api.post(TAG, body)[-1]), [MEMBERS, MEMBERS - done, done, 0])


if __name__ == "__main__":
    unittest.main()
