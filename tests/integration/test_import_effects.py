"""What an import tells of its effects (docs/reference/effects.md)."""
import os

from harness import PATIENT, ClusterTest

SCHEMA = """identities: [{name: member, limit: 1}, {name: tmall, limit: 5}, {name: phone, limit: 5}]
traits:
  - {name: birthday, type: date, merge: source_priority, sources: [crm, shop]}
  - {name: city, type: enum}
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, lines: {amount: number},
          metrics: [count, sum(amount)], keep_days: 3660}
"""
ORDERS = """event: order
columns: {no: field order_no, member: id member, at: time, status: void, paid: field amount, back: refunded}
"""
HEAD = "no,member,at,status,paid,back\n"


def figures(effects):
    return {kind: (t["before"], t["after"], [(x["line"], x["key"]) for x in t["first"]])
            for kind, t in effects["orders"].items() if t["rows"]}


class EffectsTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def arguments(self, mapping, *texts):
        paths = [os.path.join(self.cluster.folder, name) for name in ["map.yml", "a.csv", "b.csv"][:1 + len(texts)]]
        for path, text in zip(paths, (mapping, *texts)):
            with open(path, "w", encoding="utf-8") as f:
                f.write(text)
        return "import", *paths[1:], "--map", paths[0], *PATIENT

    def load(self, mapping, *texts):
        return self.cluster.json(*self.arguments(mapping, *texts))["effects"]

    def test_daily_files_tell_what_they_have_changed(self):
        first = HEAD + "A1,m1,2026-03-01,已完成,300,\nA2,m2,2026-03-01,已完成,500,\nA3,m3,2026-03-01,已完成,100,30\n"
        self.assertEqual(figures(self.load(ORDERS, first)), {"new": (0, 870, [(2, "A1"), (3, "A2"), (4, "A3")])})
        self.assertEqual(figures(self.load(ORDERS, first)), {})
        second = HEAD + "A1,m1,2026-03-01 18:00,已完成,80,\nA2,m2,2026-03-01,已取消,500,\nA3,m3,2026-03-01,已完成,100,50\n"
        self.assertEqual(figures(self.load(ORDERS, second)),
                         {"changed": (370, 130, [(2, "A1"), (4, "A3")]), "moved": (300, 80, [(2, "A1")]),
                          "cancelled": (500, 0, [(3, "A2")])})
        again = self.cluster.ctl(*self.arguments(ORDERS, first), check=False)
        self.assertEqual((again.returncode, again.stderr.count("an earlier version of the order")), (1, 2))
        self.assertRegex(again.stdout, "differs.*A2")

        head = "member,at,born,city,place\n"
        members = "source: %s\ncolumns: {member: id member, at: time, born: trait birthday, city: %s, place: %s}\n"
        crm, shop = (members % (source, "trait city", "skip") for source in ("crm", "shop"))
        self.assertEqual(self.load(crm, head + "m1,2026-04-02,1990-01-01,上海,北京\n")["overruled"], {})
        overruled = self.load(shop, head + "m2,2026-04-03,1980-01-01,上海,北京\n",
                              head + "m1,2026-04-01,1991-01-01,北京,北京\n")["overruled"]
        place = {"file": os.path.join(self.cluster.folder, "b.csv"), "line": 2}
        self.assertEqual(overruled, {trait: {"rows": 1, "first": [place]} for trait in ("birthday", "city")})
        # Under a corrected mapping, the row's own message ties with the earlier one. Its values win after it.
        corrected = members % ("shop", "skip", "trait city")
        self.assertEqual(self.load(corrected, head + "m2,2026-04-03,1980-01-01,上海,北京\n")["overruled"], {})
        self.assertEqual(self.cluster.json("get", "member:m2")["traits"]["city"], "北京")

    def test_new_people_and_merges_add_up_to_the_growth(self):
        def pairs(shift):
            return "t,p\n" + "".join(f"t{i},p{i + shift}\n" for i in range(0, 40, 1 + shift))

        mapping = "columns: {t: id tmall, p: id phone}"
        self.assertEqual(self.load(mapping, pairs(0))["people"],
                         {"new": 40, "merges": 0, "merging": {"rows": 0, "first": []}})
        shown = self.cluster.ctl(*self.arguments(mapping, pairs(1))).stdout
        self.assertIn("\nmerges: 20, each of two people into one: line 2, line 3, line 4, line 5, line 6, ...\n", shown)
        self.assertNotIn("new people", shown)
        self.assertEqual(self.cluster.count("true"), 20)
        self.assertEqual(self.load(mapping, pairs(1))["people"]["merges"], 0)
        # A stronger identity for a known person, which may be at another shard, makes nobody.
        cards = "m,t\n" + "".join(f"m{i},t{i}\n" for i in range(40))
        shown = self.cluster.ctl(*self.arguments("columns: {m: id member, t: id tmall}", cards)).stdout
        self.assertIn("refused links: oneidctl refused", shown)
        self.assertNotIn("merges", shown)
        self.assertIn(f"new people: {self.cluster.count('true') - 20}\n", shown)

    def test_a_till_file_tells_rows_from_orders_and_shows_its_net(self):
        mapping = """reconcile: true
event: order
columns: {no: field order_no, member: id member, at: time, kind: void, of: refund_of, paid: line amount}
values: {kind: {sale: stands, return: refund}}
"""
        text = "no,member,at,kind,of,paid\n" + "".join(
            f"{no},{member},2026-03-01 10:0{no[1]},{kind},{of},{paid}\n" for no, member, kind, of, paid in (
                ("S1", "m1", "sale", "", 100), ("S1", "m1", "sale", "", 50), ("S2", "", "sale", "", 7),
                ("S2", "", "sale", "", 2), ("R3", "m1", "return", "S1", -50)))
        self.assertIn("# Net: 100.00 = 150.00 counted - 50.00 refunded\n",
                      self.cluster.ctl(*self.arguments(mapping, text), "--preview").stdout)
        shown = self.cluster.ctl(*self.arguments(mapping, text), check=False).stdout
        self.assertIn("rejected 1,", shown)
        self.assertIn("rows: 5; the line above counts orders, not rows\n"
                      "totals: 5 rows (109.00) = 2 counted (150.00) + 1 refunds (-50.00) + 2 refused (9.00)\n"
                      "net: 100.00 = 150.00 counted - 50.00 refunded\n", shown)
        self.assertNotIn("another identity", shown)
        self.assertEqual(self.cluster.json("imports")["imports"][0]["rows"], 5)
