"""Rolling levels, cards and grants in real processes. tests/unit/node/test_grants.c has their arithmetic."""
import datetime
import itertools
import json
import pathlib
import unittest

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster, faketime_library, write_clock
from marks import unsanitized
from test_days import DAY_S, ShiftedCluster
from test_me import PUBLIC, give_secret, token
from test_programme_levels import TODAY, ZONE, LevelsCase

NEW_KEYS = ", keep: rolling, cards: [plus, max]"
CARD_RULE = '      - {grant: {card: plus, days: 100}, of: line.qty, from: 2020-01-01, where: "sku = PLUS"}\n'
SCHEMA = f"""identities:
  - {{name: member, limit: 1}}
traits:
  - {{name: points, type: counter}}
  - {{name: old_card, type: counter, expires: {{months: 12}}}}
  - {{name: year_spend, type: counter, expires: {{months: 12, at: month_end}}}}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {{order_no: text, amount: number}}
    lines: {{sku: enum, qty: number, amount: number}}
    metrics: [count]
    keep_days: 1100
    earn:
      - {{counter: year_spend, of: amount, rate: 1, from: 2020-01-01}}
{CARD_RULE}levels: {{by: year_spend, steps: {{silver: 1000, gold: 5000}}{NEW_KEYS}}}
mapping: {{identities: {{userId: member}}}}
"""
PLAIN = SCHEMA.replace(NEW_KEYS, "").replace(CARD_RULE, "")
SOURCES = {"all": (KEY, ALL_RIGHTS),
           "till": ("till", "read", None, "fields: [level]"),
           "kiosk": ("kiosk", "read", None, "fields: [points]"),
           "crm": ("crm", "write", None, "write: [member, 'event:grant']"),
           "pos": ("pos", "write", None, "write: [member, 'event:order']"),
           "mini": ("mini", "write", None, PUBLIC + "show: [cards, grants, 'card(plus)']")}
ACCOUNTS = {"li": ["desk", "--daily", "grants=4"], "new": ["desk", "--daily", "points=9"], "marketer": ["marketer"]}


def day(n):
    return str(TODAY + datetime.timedelta(n))


def order(member, amount, ago=0, **more):
    return {"ids": {"member": member}, "ts": f"{day(-ago)}T00:00:00", "source": "pos",
            "event": {"name": "order", "order_no": f"{member}-{ago}", "amount": amount, **more}}


def card_order(member, ago=0):
    return order(member, 99, ago, lines=[{"sku": "PLUS", "qty": 1, "amount": 99}])


def grant(member, **keys):
    return {"ids": {"member": member}, "grant": keys}


class GrantsTest(LevelsCase):
    maxDiff = None

    def test_desks_members_and_marketers(self):
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=1, secure=True, rules=25, schema=SCHEMA, timezone=ZONE,
                                   sources=SOURCES, gateway_options="console: true",
                                   sections="accounts: ./accounts.yml")
        self.addCleanup(c.stop)
        give_secret(c)
        for name, terms in ACCOUNTS.items():
            add_account(c, name, *terms)
        c.start().events([card_order("ann", 50), card_order("ann"), order("bo", 1000)])
        self.sessions = {name: session_headers(c, name) for name in ACCOUNTS}
        self.api, self.numbers = Described(c.gateway_ports[0], KEY), itertools.count()
        for step in (self.read, self.desk, self.admin, self.permissions, self.language, self.automations,
                     self.preview, self.schema_changes):
            with self.subTest(step.__name__):
                step()

    def profile(self, member, key=None):
        return self.api.call("GET", f"/v1/profiles/member:{member}", key=key).body

    def adjust(self, who="li", **body):
        usual = {"key": "member:ann", "request_id": f"r{next(self.numbers)}", "reason": "goodwill"}
        answer = self.cluster.http("POST", "/v1/people/adjust", {**usual, **body}, None, self.sessions[who])
        if answer.status == 200:
            return "duplicate" if answer.json["duplicate"] else "done"
        return f"{answer.status} {answer.json['error']['code']}"

    def audited(self):
        lines = pathlib.Path(self.cluster.folder, "data", "router-1.audit.jsonl").read_text().splitlines()
        return [line["changes"] for line in map(json.loads, lines) if line["action"] == "adjust" and
                line["outcome"] == "OK"]

    def read(self):
        ann = self.profile("ann")
        self.assertEqual(ann["cards"], [{"name": "plus", "until": day(150)}])
        self.assertEqual({**ann["grants"][0], "id": None},
                         {"id": None, "card": "plus", "from": day(51), "until": day(150), "state": "waiting",
                          "cause": "order", "source": "pos", "event": "order", "key": "ann-0"})
        self.assertEqual(self.cluster.json("get", "member:ann")["grants"], ann["grants"])
        self.assertIn(f"plus from {day(51)} until {day(150)}, waiting, by order ann-0",
                      self.cluster.ctl("get", "member:ann", "--fields", "grants").stdout)
        self.assertEqual({"cards", "grants"} & set(self.profile("bo")), set())
        self.assertEqual(self.api.call("GET", "/v1/schema").body["level_rules"],
                         {"keep": True, "rolling": True, "cards": ["plus", "max"]})

    def desk(self):
        renewal = self.profile("ann")["grants"][0]["id"]
        gift = {"request_id": "gift", "ticket": "T-1", "grant": {"level": "gold", "days": 7}}
        self.assertEqual([self.adjust(**gift), self.adjust(**gift)], ["done", "duplicate"])
        ann = self.profile("ann")
        given = ann["grants"][0]
        self.assertEqual((ann["level"], ann["level_until"]), ("gold", day(7)))
        self.assertEqual([given[k] for k in ("cause", "reason", "ticket", "operator")],
                         ["desk", "goodwill", "T-1", "account:li"])
        for bad, answer in (({"grant": {"level": "tin"}}, "400"), ({"grant": {"card": "plus", "dyas": 1}}, "400"),
                            ({"grant": {"level": "gold", "until": day(-1)}}, "400"), ({"end_grant": "x"}, "400"),
                            ({"grant": {"level": "gold", "replaces": True}}, "400"),
                            ({"grant": {"level": "gold"}, "reason": ""}, "400"),
                            ({"end_grant": renewal, "void_grant": renewal}, "400"),
                            ({"end_grant": "0123456789abcdef"}, "409 not_open"),
                            ({"who": "new", "end_grant": renewal}, "403 over_allowance")):
            self.assertEqual(self.adjust(**bad)[:len(answer)], answer, bad)
        self.assertEqual([self.adjust(end_grant=renewal), self.adjust(end_grant=renewal),
                          self.adjust(void_grant=given["id"]), self.adjust(grant={"card": "max"}),
                          self.adjust(grant={"card": "max"})],
                         ["done", "409 not_open", "done", "done", "403 over_allowance"])
        ann = self.profile("ann")
        self.assertEqual((ann["level"], ann["cards"]), (None, [{"name": "plus", "until": day(50)}, {"name": "max"}]))
        self.assertEqual([g["state"] for g in ann["grants"]], ["valid", "void", "ended", "valid"])
        self.assertEqual(self.audited(), [["grant gold 7 days"], [f"end_grant {renewal}"],
                                          [f"void_grant {given['id']}"], ["grant max"]])

    def admin(self):
        c = self.cluster
        bo = c.json("grant", "give", "member:bo", "--level", "gold", "--until", day(3), "--reason", "correction")
        self.assertEqual((bo["level"], bo["grants"][0]["operator"]), ("gold", "admin"))
        self.assertEqual(c.json("grant", "end", bo["one_id"], bo["grants"][0]["id"])["level"], "silver")
        self.assertEqual(self.audited()[-2], [f"grant gold until {day(3)}"])
        for words, status in ((["give", "member:bo"], 2), (["end", "member:bo"], 2),
                              (["give", "member:nobody", "--card", "plus"], 1)):
            self.assertEqual(c.ctl("grant", *words, check=False).returncode, status, words)
        history = c.json("history", "member:bo", "--event", "grant")["items"]
        self.assertEqual([item["fields"]["action"] for item in history], ["end", "give"])

    def permissions(self):
        c = self.cluster
        self.assertEqual(set(self.profile("ann", "till")["grants"][-1]),
                         {"id", "card", "from", "until", "state", "cause"})
        self.assertEqual({"cards", "grants"} & set(self.profile("ann", "kiosk")), set())
        for key, status in (("till", 200), ("kiosk", 403)):
            self.assertEqual(c.http("POST", "/v1/segments/count", {"expr": "card(plus)"}, key=key).status, status)
        me = c.http("GET", "/v1/me", key="mini", headers=token("ann")).json
        self.assertEqual((len(me["cards"]), me["measures"]), (2, {"card(plus)": True}))
        self.assertEqual(set().union(*me["grants"]), {"id", "level", "card", "from", "until", "state", "cause"})
        for key in ("pos", "mini", "crm"):
            c.http("POST", "/v1/events", {**grant(key, card="max", days=1), "message_id": key}, key=key,
                   headers=token(key))
        self.assertEqual(c.count(f"card_until(max) = {day(1)}"), 1)
        self.assertEqual(self.profile("crm")["grants"][0]["cause"], "event")
        sale = {"ids": {"member": "bo"}, "grant": {"card": "max"}, "event": {"name": "order", "order_no": "S1"}}
        before = c.count("card(max)")
        answer = c.http("POST", "/v1/events", sale, key="pos").json
        self.assertEqual((answer["accepted"], answer["ignored"], c.count("card(max)")), (1, 1, before))

    def language(self):
        c = self.cluster
        self.assertEqual(c.count(f"card(plus) and card_until(plus) <= {day(50)}"), 1)
        c.ctl("trait", "define", "left", "card_until(plus) - today")
        fields = "left, card(plus), card_until(plus)"
        self.assertEqual([list(c.json("get", f"member:{who}", "--fields", fields)["measures"].values())
                          for who in ("ann", "bo")], [[50, True, day(50)], [None, False, None]])
        self.assertCountEqual(c.json("report", "true", "--by", "card_until(plus)")["rows"], [[day(50), 1], [None, 2]])
        self.assertIn(day(50), c.ctl("export", "card(plus)", "--fields", "card_until(plus)").stdout)
        self.assertIn("did you mean 'plus'", c.ctl("count", "card(pluss)", check=False).stderr)

    def automations(self):
        c = self.cluster
        c.ctl("automation", "define", "holders", "-",
              data="when: card(plus)\nfrom: start\nsteps: [{name: thank, add: {points: 7}}]\n")
        c.wait(lambda: c.count("points = 7") == 1, "the holder is thanked")
        self.apply("max]}", "max], paid: {vip: old_card}}")
        out = c.ctl("automation", "define", "trial", "-",
                    data="when: tag(lapsed)\nsteps: [{name: try, add: {old_card: 1}, last_day: 7d}]\n")
        self.assertIn("last_day does not shorten a paid level", out.stderr)

    def preview(self):
        """Case 01: with `keep: true`, her second order brings the review forward."""
        self.cluster.events([order("cy", 3000, 440), order("cy", 2000, 430), order("cy", 2500, 270),
                             order("di", 3000, 440), order("di", 2000, 430), order("di", 2500, 270),
                             grant("di", level="gold")])
        levels = {"by": "year_spend", "steps": {"silver": 1000, "gold": 5000}, "keep": True, "cards": ["plus", "max"],
                  "paid": {"vip": "old_card"}}
        answer = self.cluster.http("POST", "/v1/schema/preview", {"set": {"levels": levels}, "moves": True}, None,
                                   self.sessions["marketer"])
        self.assertEqual([answer.json["moves"][k] for k in ("rise", "fall")], [0, 1], answer)
        self.assertIn("Many members may fall", json.dumps(answer.json))

    def schema_changes(self):
        for old, new, why in (("plus, max", "plus", "end the grants"), ("gold: 5000", "golden: 5000", "end the grants"),
                              ("plus, max", "plus, max, gold", "gold"), ("rolling", "roling", "or rolling"),
                              ("plus, max", "plus, max, a, b, c, d, e, f, g",
                               "expected 1 to 8 entries, one for each card; found 9")):
            with self.subTest(new):
                self.apply(old, new, why)
        out = self.apply("plus, max", "tea, plus, max")
        self.assertIn("The card tea is new", out)
        self.assertNotIn("The levels change", out)
        self.assertEqual([self.cluster.count(f"card({name})") for name in ("tea", "plus", "max")], [0, 1, 2])

    def test_plain_levels_take_a_first_grant(self):
        c = self.start(schema=PLAIN)
        c.events([order("ann", 1000), order("bo", 1000), order("cy", 1)])
        self.assertEqual(len(self.watch("--fields", "level", "--from", "start")), 2)
        c.events([grant("ann", level="gold", days=3)])
        self.assertEqual([c.count(f"level = {name}") for name in ("gold", "silver", "none")], [1, 1, 1])
        self.assertEqual([e["values"] for e in self.watch("--fields", "level")], [{"level": "gold"}])
        self.assertNotIn("levels", self.apply("traits:", "traits:\n  - {name: city, type: enum}"))
        self.apply("year_spend, type", "year_spend, pending_days: 1, type", "end the grants")


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class MidnightTest(LevelsCase):
    def test_a_card_ends_at_midnight_after_a_restart_from_the_index_file(self):
        c = self.start(ShiftedCluster, SCHEMA)
        c.events([grant("ann", card="plus", until=day(0)), grant("bo", card="plus", days=1)])
        c.ctl("segment", "define", "holders", "card(plus)")
        self.assertEqual(len(self.watch("holders", "--from", "start")), 2)
        c.terminate("node-1")
        before = len(c.log("node-1"))
        c.start_node(1)
        c.wait_serving()
        self.assertNotRegex(c.log("node-1")[before:], "index_rebuild|index_damaged")
        write_clock(c.clock("node-1"), DAY_S)
        exits = []
        c.wait(lambda: exits.extend(self.watch("holders")) or exits, "ann exits")
        self.assertEqual([e["event"] for e in exits], ["exit"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
