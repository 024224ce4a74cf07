"""A walk-in's order counts in the sales, but only a claim makes it a member's."""
import json
import os
import unittest
from datetime import date, timedelta

from harness import KEY, PATIENT, ClusterTest
from test_activity import zone_at_noon
from test_programme_coupons import edit_file
from test_restore import ArchiveCase

ZONE, _ = zone_at_noon()
SCHEMA = """
identities:
  - {name: member, limit: 1}
  - {name: receipt, limit: 1000, over_limit: newest, walk_in: true}
traits:
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: growth, type: counter, expires: {months: 12, at: month_end}}
  - {name: city, type: enum}
consents: {profiling: []}
levels: {by: growth, steps: {gold: 1000}, keep: rolling, cards: [plus]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    history_days: 400
    search: true
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {grant: {card: plus, months: 12}, of: line.qty, where: "sku = PLUS", from: 2020-01-01}
"""


def message(who, **parts):
    return {"ids": dict(key.split(":") for key in who.split()), **parts}


def order(who, number, amount, shop="s1", **fields):
    return message(who, event={"name": "order", "order_no": number, "amount": amount, "shop": shop, **fields})


MEMBERS = [order("member:li", "A", 300) | {"traits": {"city": "sh"}}, order("member:wang", "B", 180, "s3")]
R1 = order("receipt:R1", "R1", 120, lines=[{"sku": "PLUS", "qty": 1, "amount": 120}])


def sales(cluster, by="walk_in", measure="sum(order.amount), people"):
    out = cluster.ctl("report", "true", "--of", "order", "--walk-ins", "--by", by, "--measure", measure, "--json")
    return sorted(json.loads(out.stdout)["rows"], key=str)


class WalkInTest(ClusterTest):
    options = {"nodes": 1, "shards": 3, "gateways": 1, "timezone": ZONE, "schema": SCHEMA,
               "sources": {"all": (KEY, "write, read, export"),
                           "till": ("key-of-till", "write"),
                           "shop": ("key-of-shop", "read", None, "scope: 'city = sh'")}}

    def refusal(self, *args):
        out = self.cluster.ctl(*args, check=False)
        self.assertNotEqual(out.returncode, 0)
        return out.stderr

    def news(self, *what):
        cursor = os.path.join(self.cluster.folder, f"cursor{what[0]}")
        out = self.cluster.ctl("watch", *what, "--once", "--json", "--cursor-file", cursor)
        return [row for row in map(json.loads, out.stdout.splitlines()) if "one_id" in row]

    def test_the_order_counts_once_and_only_members_are_people(self):
        c = self.cluster
        c.ctl("segment", "define", "all", "true")
        self.assertEqual((self.news("all"), self.news("--fields", "points")), ([], []))
        c.events(MEMBERS)
        self.assertEqual((len(self.news("all")), len(self.news("--fields", "points"))), (2, 2))
        c.events([R1, R1])
        self.assertEqual(sales(c), [[0, 480, 2], [1, 120, 0]])
        self.assertEqual(sales(c, "order.shop, city", "count, median(order.amount)"),
                         [["s1", "(walk-ins)", 1, 120], ["s1", "sh", 1, 300], ["s3", None, 1, 180]])
        self.assertEqual(sales(c, 'case walk_in: "no", else "yes"', "max(order.amount)"), [["no", 120], ["yes", 300]])
        self.assertEqual(sales(c, "not walk_in, walk_in or city = sh", "count"), [[0, 1, 1], [1, 0, 1], [1, 1, 1]])
        self.assertEqual(c.json("report", "true", "--of", "order", "--measure", "sum(order.amount)")["rows"], [[600]])
        self.assertEqual((c.count("true"), c.count("not city = sh"), c.stats()["profiles"]), (2, 1, 2))
        self.assertEqual(len(c.ctl("export", "true").stdout.splitlines()), 2)
        self.assertEqual((self.news("all"), self.news("--fields", "points")), ([], []))
        seen = c.json("get", "receipt:R1")
        self.assertEqual((seen["walk_in"], seen["counters"], seen["level"]), (True, {}, None))

        c.events([message("member:li receipt:R1")])
        self.assertEqual(sales(c), [[0, 600, 2]])
        li = c.json("get", "receipt:R1")
        self.assertEqual((li["counters"]["points"], "walk_in" in li, "cards" in li), (420, False, False))
        second = c.events([R1 | message("member:wang receipt:R1")], check=False)
        self.assertIn("another member has this receipt", second.stdout + second.stderr)
        self.assertIn("rejected 1", second.stdout + second.stderr)
        self.assertEqual((sales(c), self.news("all")), ([[0, 600, 2]], []))

        c.ctl("unlink", "member:li", "receipt:R1", "--yes")
        self.assertEqual(sales(c), [[0, 480, 2], [1, 120, 0]])
        self.assertEqual({row["one_id"] for row in self.news("--fields", "points")}, {li["one_id"]})
        c.events([message("member:new receipt:R1")])
        entered = [row for row in self.news("all") if row["event"] == "enter" and not row.get("handover")]
        self.assertEqual((len(entered), c.count("true")), (1, 3))
        c.wait(lambda: [sum(row[i] for row in c.json("activity", "--days", "1")["rows"]) for i in (3, 4)] == [3, 0],
               "three new members, and no merge")

    def test_a_server_checks_a_claim_and_hears_of_a_refused_one(self):
        c = self.cluster

        def look(number):
            answer = c.http("GET", f"/v1/profiles/receipt:{number}")
            if answer.status != 200:
                return answer.status
            return answer.json.get("walk_in"), answer.json["metrics"]["order"]["sums"]["amount"]

        def claim(member, number, key=KEY, **parts):
            body = message(f"member:{member} receipt:{number}", message_id=f"claim-{number}", **parts)
            answer = c.http("POST", "/v1/events", body, key).json
            return answer["accepted"], [refusal["reason"][:31] for refusal in answer["refusals"]]

        c.events([*MEMBERS, R1])
        self.assertEqual((look("R1"), look("R2")), ((True, 120), 404))
        self.assertEqual((claim("li", "R1"), look("R1")[0]), ((1, []), None))
        taken = (0, ["another member has this receipt"])
        for member in ("wang", "wang", "new"):
            self.assertEqual(claim(member, "R1", "key-of-till", counters={"points": 5}), taken)
            self.assertEqual(claim(member, "R1"), taken)
        self.assertEqual((c.count("true"), c.count("points = 180")), (2, 1))
        self.assertEqual(claim("wang", "R1", consent={"profiling": False}, tags=["claimed"]), taken)
        self.assertIn("withdrawn", c.ctl("consent", "member:wang").stdout)
        self.assertEqual(c.count("tag(claimed)"), 0)

        self.assertEqual(claim("wang", "R2"), (1, []))
        c.events([order("receipt:R2", "R2", 20)])
        self.assertEqual(c.count("points = 200"), 1)

    def test_another_order_under_the_same_receipt_is_refused_unless_it_corrects(self):
        c = self.cluster
        early, late = ({"ts": f"{date.today() - timedelta(days)}T10:00:00"} for days in (4, 3))
        c.events([order("receipt:R", "R", 120) | early, order("receipt:R", "R", 110) | early])
        for who in ("receipt:R", "member:li receipt:R"):
            for other in (order(who, "R", 7, "s2") | early, order(who, "R", 8) | late):
                out = c.events([other], check=False)
                self.assertIn("an order of another shop or day", out.stdout + out.stderr)
        self.assertEqual(sales(c), [[0, 110, 1]])
        c.events([order("receipt:R", "R", 9, corrects=True) | late])
        self.assertEqual(sales(c), [[0, 9, 1]])

    def test_a_claim_is_refused_if_she_has_another_order_of_that_number(self):
        c = self.cluster
        c.events([order("member:li receipt:s1/7", "7", 100), order("receipt:s2/7", "7", 200, "s2")])
        out = c.events([message("member:li receipt:s2/7")], check=False)
        self.assertIn("another order with its number", out.stdout + out.stderr)
        self.assertEqual(sales(c), [[0, 100, 1], [1, 200, 0]])

    def test_a_coupon_that_the_order_has_earned_ends_with_an_unlink(self):
        c = self.cluster
        c.ctl("coupon", "define", "mug", "-", data=json.dumps({"title": "Mug", "off": 20, "valid": {"days": 7}}))
        edit_file(c, "    earn:\n", "    earn:\n      - {coupon: mug, at_least: 300, from: 2020-01-01}\n")
        c.ctl("schema", "apply", "--yes", *PATIENT)

        def coupons(member):
            return c.json("get", f"member:{member}", "--fields", "coupons").get("coupons", [])

        c.events([order("member:li receipt:A", "A", 300), order("member:li receipt:B", "B", 300)])
        used, _ = coupons("li")
        c.events([order("member:li receipt:C", "C", 50) | {"coupons": [used["number"]]}])
        self.assertIn("void the order first", self.refusal("unlink", "member:li", "receipt:C", "--yes"))
        for receipt in ("receipt:A", "receipt:B"):
            c.ctl("unlink", "member:li", receipt, "--yes")
            c.events([message(f"member:wang {receipt}")])
        c.events([message("member:wang receipt:D"), order("receipt:D", "D", 300)])
        self.assertEqual((coupons("li"), coupons("wang"), sales(c)), ([], [], [[0, 950, 2]]))
        c.ctl("check")

    def test_what_is_refused(self):
        c = self.cluster
        c.events([*MEMBERS, R1])
        body = {"expr": "true", "of": "order", "walk_ins": True, "by": ["walk_in"], "measure": ["sum(order.amount)"]}
        self.assertEqual(c.http("POST", "/v1/segments/report", body).json["rows"], [[0, 480], [1, 120]])
        self.assertEqual(c.http("POST", "/v1/segments/report", body, "key-of-shop").status, 403)
        self.assertIn("must be 'true'", self.refusal("report", "city = sh", "--of", "order", "--walk-ins"))
        self.assertIn("add --of", self.refusal("report", "true", "--walk-ins"))
        self.assertIn("the condition 'true'", self.refusal("report", "city = sh", "--of", "order", "--by", "walk_in"))
        for gift in ({"spend": {"points": 1}}, {"grant": {"level": "gold"}}):
            out = c.events([message("receipt:R1", **gift)], check=False)
            self.assertIn("a walk-in is no member", out.stdout + out.stderr)
        with open(c.file, "r+", encoding="utf-8") as f:
            text = f.read().replace("walk_in: true", "walk_in: false")
            f.seek(0)
            f.write(text)
        out = c.ctl("schema", "apply", "--yes", check=False)
        self.assertIn("'walk_in' cannot change", out.stdout + out.stderr)


class MovesTest(ArchiveCase):
    def test_undos_splits_and_restores_keep_walk_ins_apart(self):
        c = self.new_cluster(nodes=1, shards=2, schema=SCHEMA).start()
        c.events([*MEMBERS, *(order(f"receipt:R{i}", f"R{i}", 10) for i in range(40)), message("member:li receipt:R0")])
        right = [[0, 490, 2], [1, 390, 0]]
        wrong = c.json("import", "-", *PATIENT, data=json.dumps(order("receipt:X", "X", 5)))["import"]["id"]
        self.assertEqual(c.json("import", "undo", wrong, "--yes", *PATIENT)["preview"]["people_gone"], 0)
        c.ctl("rebalance", "--shards", "3", "--yes", "--wait", "--force")
        self.assertEqual((sales(c), c.count("true")), (right, 2))
        self.backup(c, "run")
        self.wipe(c)
        c = self.new_cluster(nodes=1, shards=2, schema=SCHEMA)
        self.restore(c, "--shards", "2")
        c.start()
        self.assertEqual((sales(c), c.count("true"), c.stats()["profiles"]), (right, 2, 2))
        self.assert_clean(c)


if __name__ == "__main__":
    unittest.main()
