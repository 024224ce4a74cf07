"""The server's side of the programme's page: `set`, a sample order, and the members who rise and fall."""
import datetime
import unittest

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster

SCHEMA = """identities:
  - {name: member, limit: 1, block: [secret]}
traits:
  - {name: birth, type: date}
  - {name: score, type: number}
  - {name: points, type: counter, ledger: true}
  - {name: growth, type: counter}
  - {name: year_spend, type: counter, expires: {months: 12, at: month_end}}
  - {name: card, type: counter, expires: {months: 12}}
  - {name: given_level, type: enum}
  - {name: given_until, type: date}
events:
  order:
    key: [shop, order_no]
    key_default: {shop: 007}
    fields: {order_no: text, shop: enum, amount: number}
    lines: {category: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn: [{counter: points, of: amount, rate: 0.10, from: 2020-01-01}]
levels: {by: growth, steps: {silver: 1000, gold: 5000}}
"""
STEPS = {"silver": 1000, "gold": 5000}
GIVEN = {"level": "given_level", "until": "given_until"}
ACCOUNTS = {"admin": ["admin"], "marketer": ["marketer"], "analyst": ["analyst"],
            "masked": ["marketer", "--mask", "growth"]}


def rule(**keys):
    return {"counter": "points", "from": "2020-01-01", **keys}


def earn(*rules):
    return {"events": {"order": {"earn": rules}}}


def ago(days):
    return str(datetime.date.today() - datetime.timedelta(days=days))


class PreviewTest(unittest.TestCase):
    def test_the_programme_is_read_tried_and_saved(self):
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, gateway_options="console: true",
                                   sections="accounts: ./accounts.yml", sources={"test": (KEY, ALL_RIGHTS)}, rules=25)
        self.addCleanup(c.stop)
        for name, options in ACCOUNTS.items():
            add_account(c, name, *options)
        c.start()
        self.sessions = {name: session_headers(c, name) for name in ACCOUNTS}
        self.api = Described(c.gateway_ports[0], "")
        self.read_and_replace()
        self.refuse_bad_input()
        self.count_plain_steps()
        self.rate_as_the_cluster_does()
        self.rate_bonuses()
        self.count_kept_levels()
        self.count_from_a_sample()
        self.refuse_others()
        findings = c.json("check", *PATIENT, check=False)["cluster"]
        self.assertNotIn("schema_differs", [f["finding"] for f in findings])

    def call(self, method, url, body=None, status=200, who="marketer"):
        answer = self.api.call(method, url, body, status, headers=self.sessions[who]).body
        return answer["error"]["message"] if status >= 400 else answer

    def programme(self):
        return self.call("GET", "/v1/schema/programme")["programme"]

    def preview(self, sections, status=200, **more):
        return self.call("POST", "/v1/schema/preview", {"set": sections, **more}, status)

    def save(self, sections):
        body = {"set": sections, "replaces": self.preview(sections)["from"]}
        return self.call("PUT", "/v1/schema", body, who="admin")["version"]

    def moves(self, **levels):
        moves = self.preview({"levels": levels or None}, moves=True)["moves"]
        self.assertEqual((moves["approximate"], moves["population"]), (False, self.cluster.count("true")))
        return moves["rise"], moves["fall"]

    def sample(self, sections, **order):
        counters = self.preview(sections, sample={"event": "order", **order})["sample"]
        return {c["counter"]: (c["points"], c["rules"]) for c in counters}

    def read_and_replace(self):
        wanted = self.programme()
        order = wanted["events"]["order"]
        self.assertEqual(set(wanted), {"traits", "events", "levels"})
        self.assertEqual((order["earn"], order["key_default"]), ([rule(of="amount", rate=0.1)], {"shop": "007"}))
        self.assertEqual(self.save(wanted), 1)
        points, city = {"name": "points", "type": "counter", "min": 0}, {"name": "city", "type": "enum"}
        visit = {"metrics": ["count"], "keep_days": 9}
        order["earn"] = [rule(of="amount", rate=0.00001, where='shop = "旗舰 😀"')]
        self.save({"traits": [city, points], "events": {"order": {"earn": order["earn"]}, "visit": visit}})
        wanted["traits"][2] = points
        wanted["traits"].append(city)
        wanted["events"]["visit"] = visit
        self.assertEqual(self.programme(), wanted)
        self.save({"events": {"order": {"earn": None}}, "levels": None})
        del order["earn"], wanted["levels"]
        self.assertEqual(self.programme(), wanted)

    def refuse_bad_input(self):
        deep = {}
        for _ in range(40):
            deep = {"by": deep}
        for sections, text in [([], "an object"), ({"identities": []}, "identities"), ({"traits": None}, "a list"),
                               ({"traits": [7, [1], {}]}, "mapping"), ({"events": {"order": None}}, "mapping"),
                               ({"traits": [{"name": "city", "type": "enum"}] * 2}, "city"),
                               ({"levels": deep}, "expected"), (earn(rule(of="amount", rate=1e300)), "expected")]:
            self.assertIn(text, self.preview(sections, 400))
        self.assertIn("event", self.preview({}, 400, sample={}))
        for order, text in [({"event": "sale"}, "sale"), ({"level": "tin"}, "tin"), ({"day": "8"}, "YYYY"),
                            ({"fields": {"amount": "much"}}, "amount"), ({"lines": [{"size": 1}]}, "size"),
                            ({"event": "visit", "lines": [{}]}, "cannot have"), ({"first": 1}, "true")]:
            self.assertIn(text, self.preview({}, 400, sample={"event": "order", **order}))
        self.assertNotIn("moves", self.preview({"traits": [{"name": "growth", "type": "date"}]}, moves=True))

    def count_plain_steps(self):
        self.assertEqual(self.moves(by="growth", steps=STEPS), (0, 0))
        self.cluster.events([{"ids": {"member": f"m{n}"}, "counters": {"growth": n}}
                             for n in (999, 1000, 3999, 4000, 5000)] +
                            [{"ids": {"member": "scored"}, "traits": {"score": 1000.5}}])
        self.assertEqual(self.moves(), (0, 0))
        self.assertEqual(self.moves(by="growth", steps=STEPS), (4, 0))
        from_zero = {"by": "growth", "steps": {"basic": 0, **STEPS}}
        self.save({"levels": from_zero})
        self.assertEqual(self.moves(**from_zero), (0, 0))
        self.save({"levels": {"by": "growth", "steps": STEPS}})
        for steps, moves in [(STEPS, (0, 0)), ({"silver": 1001, "gold": 4000}, (1, 1)), ({"gold": 5000}, (0, 3)),
                             ({"bronze": 500, **STEPS}, (1, 0)), ({"silver": 1000}, (0, 1)),
                             ({"gold": 1000}, (3, 0)), ({"v1": 1000, "v2": 5000}, (0, 0))]:
            self.assertEqual(self.moves(by="growth", steps=steps), moves, steps)
        self.assertEqual(self.moves(by="score", steps=STEPS), (1, 4))
        self.assertEqual(self.moves(), (0, 4))
        seen = self.preview({"traits": [{"name": "fresh", "type": "counter"}],
                             "levels": {"by": "fresh", "steps": STEPS}}, moves=True)
        self.assertEqual(seen["moves"], {"known": False})
        self.assertIn("moves_new_trait", str(seen["notes_parts"][-1]))

    def rate_as_the_cluster_does(self):
        rules = earn(rule(of="amount", rate=0.5), rule(counter="growth", of="amount", rate=0.1),
                     rule(of="amount", rate=0.5, level=["gold"]), rule(gives=500, first=True),
                     rule(of="line.amount", rate=2, where="category = milk"), rule(gives=7, until="2020-01-02"))
        lines = [{"category": "milk", "amount": 80}, {"category": "tea", "amount": 119}]
        self.assertEqual(self.sample(rules, fields={"amount": "", "shop": ""}, lines=lines, level="gold", first=True),
                         {"points": (859, [99.5, 99.5, 500, 160, 0]), "growth": (19, [19.9])})
        self.save(rules)
        self.cluster.events([{"ids": {"member": "m5000"}, "event": {"name": "order", "order_no": "a", "lines": lines}}])
        self.assertEqual(self.cluster.count("points = 859 and growth = 5019"), 1)
        self.assertEqual(self.sample({}, fields={"amount": 199}, day="2020-01-02")["points"], (106, [99.5, 0, 0, 0, 7]))

    def rate_bonuses(self):
        rules = earn(rule(of="amount", rate=1), rule(of="amount", rate=1, level=["gold"]),
                     rule(of="amount", per=100, gives=10, days=[8, 18]), rule(gives=3, **{"if": "not tag(staff)"}),
                     rule(gives=50, birthday={"of": "birth", "in": "month", "once": "year"}))
        for order, points in [({"day": "2027-01-08", "level": "gold"}, (408, [199, 199, 10, 0, 0])),
                              ({"day": "2027-01-09", "if": True, "birthday": True}, (252, [199, 0, 0, 3, 50]))]:
            self.assertEqual(self.sample(rules, fields={"amount": 199}, **order), {"points": points})

    def count_kept_levels(self):
        """The kept member reached gold with points of which 3,000 have expired."""
        self.assertEqual(self.moves(by="score", steps=STEPS, given=GIVEN), (1, 4))
        plain = {"by": "year_spend", "steps": STEPS}
        self.save({"levels": plain})
        self.cluster.events([
            {"ids": {"member": "kept"}, "ts": ago(450), "counters": {"year_spend": 3000}},
            {"ids": {"member": "kept"}, "ts": ago(250), "counters": {"year_spend": 2500}},
            {"ids": {"member": "given"}, "traits": {"given_level": "gold", "given_until": ago(-9)}},
            {"ids": {"member": "ended"}, "traits": {"given_level": "gold", "given_until": ago(9)}},
            {"ids": {"member": "paid"}, "counters": {"card": 1}}])
        keys = {"keep": True, "given": GIVEN, "paid": {"plus": "card"}}
        for key, value in keys.items():
            self.assertEqual(self.moves(**plain, **{key: value}), (1, 0), key)
        self.assertEqual((self.moves(**plain, **keys), self.cluster.count("level >= gold")), ((3, 0), 0))
        self.save({"levels": {**plain, **keys}})
        self.assertEqual((self.moves(**plain), self.cluster.count("level >= gold")), ((0, 3), 3))

    def count_from_a_sample(self):
        """The 500 who rise are the newest, so the first 2,000 would have none. The bound is 8 standard deviations."""
        self.cluster.events([{"ids": {"member": f"crowd{n}"}, "counters": {"year_spend": 4500 if n >= 2000 else 1}}
                             for n in range(2500)])
        levels = self.programme()["levels"]
        self.assertEqual(self.moves(**levels), (0, 0))
        moves = self.preview({"levels": {**levels, "steps": {**STEPS, "gold": 4000}}}, moves=True)["moves"]
        self.assertAlmostEqual(moves.pop("rise"), 500, delta=80)
        self.assertEqual(moves, {"known": True, "fall": 0, "population": 2510, "approximate": True})

    def refuse_others(self):
        for who in ("analyst", "masked"):
            self.call("POST", "/v1/schema/preview", {"set": {}}, 403, who)
        self.api.call("POST", "/v1/schema/preview", {"set": {}}, 403, key=KEY)
        self.call("GET", "/v1/schema/programme", status=403, who="masked")
        self.call("PUT", "/v1/schema", {"set": {}, "replaces": 1}, 403)
        for body in ({"version": 1}, {"text": "identities: [{name: member, limit: 1}]"}, {"add": {"traits": []}}):
            self.assertIn("only an admin", self.call("POST", "/v1/schema/preview", {"set": {}, **body}, 403))
