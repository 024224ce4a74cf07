"""Kept, given and paid levels in real processes. tests/unit/node/test_levels.c has their arithmetic."""
import datetime
import json
import pathlib
import unittest
from urllib.parse import quote

from browser import ConsoleTest
from harness import KEY, Cluster, faketime_library, write_clock
from marks import unsanitized
from test_activity import zone_at_noon
from test_days import DAY_S, ShiftedCluster
from test_push import SECRET, Receiver

ZONE, NOW = zone_at_noon()
TODAY, YEAR_END = NOW.date(), f"{NOW.year}-12-31"
NEW_KEYS = ", keep: true, given: {level: given_level, until: given_until}, paid: {plus: plus_card}"
SCHEMA = f"""identities:
  - {{name: member, limit: 1}}
traits:
  - {{name: points, type: counter}}
  - {{name: year_spend, type: counter, expires: {{months: 12, at: year_end}}}}
  - {{name: plus_card, type: counter, expires: {{months: 12}}}}
  - {{name: given_level, type: enum}}
  - {{name: given_until, type: date}}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {{order_no: text, amount: number}}
    lines: {{sku: enum, qty: number, amount: number}}
    metrics: [count]
    keep_days: 1100
    earn:
      - {{counter: plus_card, of: line.qty, rate: 1, from: 2020-01-01, where: "sku = PLUS"}}
      - {{counter: year_spend, of: amount, rate: 1, from: 2020-01-01}}
      - {{counter: points, of: amount, rate: 1, from: {NOW.year}-01-01}}
      - {{counter: points, of: amount, rate: 1, from: {NOW.year}-01-01, level: [gold]}}
levels: {{by: year_spend, steps: {{silver: 1000, gold: 5000}}{NEW_KEYS}}}
"""
UPGRADE = """when: level = silver
from: start
steps: [{name: give, set: {given_level: gold, given_until: 2099-03-01}}]
"""
REMINDER = """when: expiring(level, 30d) > 0
from: start
steps: [{name: remind, add: {points: 7}}]
"""
SOURCES = {"all": (KEY, "read, schema"), "till": ("till-key", "read", None, "fields: [level]"),
           "kiosk": ("kiosk-key", "read", None, "fields: [points]"),
           "masked": ("masked-key", "read", None, "mask: [level]")}


def order(member, amount, years_ago=0):
    return {"ids": {"member": member}, "ts": f"{NOW.year - years_ago}-01-01T00:00:00",
            "event": {"name": "order", "order_no": f"{member}-{years_ago}", "amount": amount}}


def gift(member, level, until=None):
    return {"ids": {"member": member}, "traits": {"given_level": level, "given_until": until and str(until)}}


class LevelsCase(unittest.TestCase):
    def start(self, kind=Cluster, schema=SCHEMA, **more):
        self.cluster = kind(nodes=1, shards=2, schema=schema, timezone=ZONE, **more)
        self.addCleanup(self.cluster.stop)
        return self.cluster.start()

    def exported(self):
        out = self.cluster.ctl("export", "true", "--fields", "level,level_until", "--format", "csv").stdout
        return sorted(line.partition(",")[2] for line in out.splitlines()[1:])

    def watch(self, *args):
        cursor = f"{self.cluster.folder}/cursor-{args[0]}"
        out = self.cluster.ctl("watch", *args, "--once", "--json", "--cursor-file", cursor).stdout
        return [line for line in map(json.loads, out.splitlines()) if "event" in line]

    def apply(self, old, new, refusal=None):
        file = pathlib.Path(self.cluster.file)
        was = file.read_text(encoding="utf-8")
        self.assertIn(old, was)
        file.write_text(was.replace(old, new), encoding="utf-8")
        out = self.cluster.ctl("schema", "apply", "--yes", check=refusal is None)
        if refusal:
            file.write_text(was, encoding="utf-8")
            self.assertNotEqual(out.returncode, 0)
            self.assertIn(refusal, " ".join((out.stdout + out.stderr).split()))
        return " ".join(out.stdout.split())


class LevelsTest(LevelsCase):
    def test_a_kept_level_earns_its_bonus_and_is_the_same_everywhere(self):
        """Case 111."""
        c = self.start(gateways=1, secure=True, sources=SOURCES)
        c.events([order("ann", 6000, years_ago=1), gift("bo", "silver"), order("cy", 10)])
        c.events([order("ann", 100)])
        ann = c.json("get", "member:ann")
        self.assertEqual((ann["counters"]["points"], ann["level"], ann["level_until"]), (200, "gold", YEAR_END))
        self.assertNotIn("level_until", c.json("get", "member:bo"))
        self.assertEqual(self.exported(), [",", f"gold,{YEAR_END}", "silver,"])
        self.assertEqual(c.json("report", "true", "--by", "level")["rows"], [["none", 1], ["silver", 1], ["gold", 1]])
        self.assertCountEqual(c.json("report", "true", "--by", "level_until")["rows"], [[YEAR_END, 1], [None, 2]])
        c.ctl("trait", "define", "risk", "case level = gold and expiring(level, 366d) > 0: high, else low")
        self.assertEqual(c.count("risk = high"), 1)
        self.assertEqual(c.json("get", "member:ann", "--fields", "risk,level_until")["measures"],
                         {"risk": "high", "level_until": YEAR_END})
        self.assertEqual(c.http("GET", "/v1/schema").json["level_rules"],
                         {"keep": True, "given": "given_level", "given_until": "given_until"})
        self.check_permissions()
        self.check_bad_input()
        c.ctl("automation", "define", "upgrade", "-", data=UPGRADE)
        c.events([gift("cy", "silver", YEAR_END)])
        c.wait(lambda: c.json("get", "member:cy")["level_until"] == "2099-03-01", "the step gives gold")

    def check_permissions(self):
        c = self.cluster
        for key, sees in (("till-key", True), ("kiosk-key", False), ("masked-key", False)):
            self.assertEqual("level_until" in c.http("GET", "/v1/profiles/member:ann", key=key).json, sees)
            for measure in ("level_until", "expiring(level, 30d)"):
                answer = c.http("GET", f"/v1/profiles/member:ann?fields={quote(measure)}", key=key)
                self.assertEqual("measures" in answer.json, sees, (key, answer))
            for expr in ("exists(level_until)", "expiring(level, 30d) > 0"):
                answer = c.http("POST", "/v1/segments/count", {"expr": expr}, key=key)
                self.assertEqual(answer.status, 200 if sees else 403, (key, answer))

    def check_bad_input(self):
        c = self.cluster
        spend = c.events([{"ids": {"member": "ann"}, "spend": {"year_spend": 1}}], check=False)
        self.assertIn("decides kept levels", spend.stderr)
        mapping = pathlib.Path(c.folder, "list.yml")
        mapping.write_text("columns: {m: id member, l: trait given_level, u: trait given_until}\n", encoding="ascii")
        table = pathlib.Path(c.folder, "list.csv")
        table.write_text("m,l,u\ncy,gold,soon\ndi,gold,2099/1/2\ned,plus,\n", encoding="ascii")
        out = c.ctl("import", str(table), "--map", str(mapping), "--news", check=False)
        self.assertEqual(self.exported(), [",", f"gold,{YEAR_END}", "gold,2099-01-02", "plus,", "silver,"], out)
        self.assertRegex(out.stderr, "line 2:.*not a date")
        update = c.ctl("update", "true", "--set", "given_level=glod", "--job", "typo", check=False)
        self.assertIn("no level is given", update.stderr)
        for change, why in (("given_level: glod", "the name of a level"), ("given_until: 2099-01-01", "with it")):
            text = f"when: tag(new)\nsteps:\n  - name: give\n    set: {{{change}}}\n"
            self.assertIn(why, c.ctl("automation", "define", "gift", "-", data=text, check=False).stderr)

    def test_a_webhook_and_a_reminder_follow_the_level(self):
        receiver = Receiver()
        self.addCleanup(receiver.close)
        hook = {"name": "crm", "fields": ["level", "level_until"], "url": receiver.url, "secret_file": "secret",
                "from": "start"}
        c = Cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, timezone=ZONE,
                    sections=f"webhooks: {json.dumps([hook])}")
        self.addCleanup(c.stop)
        pathlib.Path(c.folder, "secret").write_text(SECRET, encoding="ascii")
        c.start()
        c.ctl("automation", "define", "reminder", "-", data=REMINDER)
        ends = [str(TODAY + datetime.timedelta(days)) for days in (40, 20)]
        c.events([gift("ann", "gold", ends[0]), gift("bo", "gold", ends[1])])
        c.wait(lambda: c.count("points = 7 and expiring(level, 30d) = 2") == 1, "bo is reminded")
        c.wait(lambda: len(receiver.told.seen) == 2, "both levels are posted")
        posted = [json.loads(body)["traits"] for _, _, body in receiver.posts]
        self.assertEqual({(p["level"], p["level_until"]) for p in posted}, {("gold", end) for end in ends})
        self.assertEqual(c.count("points > 0"), 1)

    def load(self, columns, text):
        mapping, table = (pathlib.Path(self.cluster.folder, name) for name in ("list.yml", "list.csv"))
        mapping.write_text(f"columns: {{m: id member, {columns}}}\n", encoding="ascii")
        table.write_text(text, encoding="utf-8")
        return self.cluster.json("import", str(table), "--map", str(mapping), "--news")

    def test_an_opening_balance_gives_a_level_and_a_list_lowers_a_gift(self):
        c = self.start()
        self.load("s: balance year_spend", "m,s\nann,6000\nbo,999\n")
        c.events([{"ids": {"member": "bo"}, "event": {"name": "order", "order_no": "today", "amount": 1}}])
        self.assertEqual(self.exported(), [f"{level},{NOW.year + 1}-12-31" for level in ("gold", "silver")])
        c.events([gift("cy", "gold"), gift("di", "gold", "2020-01-01"), gift("ed", "silver")])
        self.load("l: trait given_level", "m,l\ncy,普通会员\ndi,普通会员\ned,金卡\n")
        self.assertEqual([c.json("get", f"member:{m}")["level"] for m in ("cy", "di", "ed")], [None, None, "gold"])

    def test_the_card_of_a_rule_stays_until_its_line_is_returned(self):
        c = self.start()
        card, tea = ({"sku": sku, "qty": 1, "amount": 100} for sku in ("PLUS", "TEA"))
        for part, cards in (({"amount": 300, "lines": [card, tea, tea]}, 1), ({"refund": "a", "lines": [tea]}, 1),
                            ({"refund": "b", "amount": 10}, 1), ({"refund": "c", "lines": [card]}, 0)):
            c.events([{"ids": {"member": "ann"}, "event": {"name": "order", "order_no": "1", **part}}])
            self.assertEqual(c.count("level = plus"), cards, part)

    def test_adding_given_to_plain_levels_names_the_only_change(self):
        c = self.start(schema=SCHEMA.replace(NEW_KEYS, "").replace("silver: ", "basic: 0, silver: "), rules=25)
        c.events([order("ann", 4000, years_ago=1), order("ann", 1000), order("bo", 4999), gift("cy", None)])
        keys = ("member:ann", "member:bo", "member:cy")
        self.assertEqual([c.json("get", key).get("level") for key in keys], ["gold", "silver", None])
        self.assertIn("without a value of year_spend get the level basic",
                      self.apply("5000}", "5000}, given: {level: given_level, until: given_until}"))
        self.assertEqual([c.json("get", key).get("level") for key in keys], ["gold", "silver", "basic"])

    def test_each_change_of_the_schema_rates_stored_people_again(self):
        c = self.start(schema=SCHEMA.replace(NEW_KEYS, ""), rules=25)
        c.events([order("ann", 4000, years_ago=1), order("ann", 1500), gift("bo", "silver")])
        self.assertEqual([e["values"] for e in self.watch("--fields", "level", "--from", "start")], [{"level": "gold"}])
        self.assertIn("ends only with", c.ctl("count", "expiring(level, 30d) > 0", check=False).stderr)
        self.assertIn("exactly a level's name", self.apply("5000}", "5000}" + NEW_KEYS))
        self.assertEqual(self.exported(), ["silver,", f"silver,{NOW.year + 1}-12-31"])
        self.assertEqual([e["values"] for e in self.watch("--fields", "level")], [{"level": "silver"}] * 2)
        c.ctl("watch", "--fields", "level", "--stop")
        self.assertIn("rated again", self.apply("gold: 5000", "basic: 0, gold: 4000"))
        self.assertEqual(self.exported(), [f"gold,{YEAR_END}", "silver,"])
        for old, new, why in (("year_end", "month_end", "'expires' cannot change"),
                              ("year_end", "day", "at month_end or year_end"),
                              ("year_spend, type", "year_spend, min: 0, type", "without 'min'"),
                              ("year_spend, type", "year_spend, pending_days: 1, type", "without 'pending_days'"),
                              ("type: date", "type: date, merge: max", "without 'merge'"),
                              ("plus: plus_card", "plus: year_spend", "for this level alone"),
                              ("given_until", "level_until", "oneid computes that date"),
                              ("silver", "argent", "first give another one")):
            self.apply(old, new, why)
        self.apply("events:", "  - {name: max_card, type: counter, expires: {months: 1}}\nevents:")
        self.apply("plus_card}", "plus_card, max: max_card}")
        c.events([{"ids": {"member": "bo"}, "counters": {"plus_card": 1, "max_card": 1}}])
        self.assertEqual(c.count("level = max and level > plus"), 1)
        self.apply(NEW_KEYS.replace("plus_card}", "plus_card, max: max_card}"), "")
        self.assertEqual([c.count(f"level = {name}") for name in ("basic", "silver", "gold")], [1, 0, 1])


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class MidnightTest(LevelsCase):
    def test_a_fall_wakes_watches_after_a_restart_from_the_index_file(self):
        c = self.start(ShiftedCluster)
        later = TODAY + datetime.timedelta(9)
        c.events([order("ann", 1000), gift("ann", "gold", TODAY), gift("bo", "gold", later)])
        c.ctl("segment", "define", "golden", "level = gold")
        for args in (["golden"], ["--fields", "level,level_until"]):
            self.assertEqual(len(self.watch(*args, "--from", "start")), 2)
        c.terminate("node-1")
        before = len(c.log("node-1"))
        c.start_node(1)
        c.wait_serving()
        self.assertNotRegex(c.log("node-1")[before:], "index_rebuild|index_damaged")
        write_clock(c.clock("node-1"), DAY_S)
        exits, changes = [], []
        c.wait(lambda: exits.extend(self.watch("golden")) or exits, "ann exits")
        c.wait(lambda: changes.extend(self.watch("--fields", "level,level_until")) or changes, "her level changes")
        self.assertEqual([e["event"] for e in exits], ["exit"])
        self.assertEqual([e["values"] for e in changes], [{"level": "silver", "level_until": f"{NOW.year + 1}-12-31"}])


class DeskTest(ConsoleTest):
    options = {"schema": SCHEMA, "secure": True, "timezone": ZONE}
    accounts = [("li", "desk")]

    def test_a_desk_gives_a_level_with_its_last_day(self):
        self.cluster.events([order("ann", 1000, years_ago=1)])
        b = self.browser("li", language="zh")
        b.fill("查找客户", "member:ann\n")
        b.see("银卡", f"有效期至 {YEAR_END}")
        b.click("修改资料")
        b.choose("修改为", "金卡")
        b.set_date("有效期至（留空为长期有效）", "2099-05-01")
        b.choose("原因", "更正错误")
        b.click("保存")
        b.see("金卡", "有效期至 2099-05-01")


if __name__ == "__main__":
    unittest.main(verbosity=2)
