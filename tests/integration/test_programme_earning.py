"""Points for full amounts, on members' days, by traits, for one birthday a year, and from the delivery."""
import datetime
import json
import random
import unittest
from pathlib import Path

from harness import PATIENT, SharedClusterTest

SCHEMA = """
identities: [{name: member, limit: 1}]
traits:
  - {name: points, type: counter, ledger: true}
  - {name: later, type: counter, pending_days: 7, pending_from: earned}
  - {name: birth, type: date}
  - {name: city, type: enum}
  - {name: joined, type: date}
  - {name: kids, type: number}
  - {name: likes, type: set}
events:
  order:
    key: order_no
    fields: {order_no: text, shop: enum, stage: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    earn:
      - {counter: points, from: 2020-01-01, of: amount, where: shop = thirds, per: 3, gives: 1}
      - {counter: points, from: 2020-01-01, of: amount, where: shop = steps, per: 100, gives: 10, days: [8, 18]}
      - {counter: points, from: 2020-01-01, of: amount, where: shop = double, rate: 1}
      - {counter: points, from: 2020-01-01, of: amount, where: shop = double, rate: 1, days: [8]}
      - {counter: points, from: 2020-01-01, of: amount, where: shop = local, rate: 1,
         if: "city = 上海 and not tag(staff)"}
      - {counter: points, from: 2020-01-01, of: amount, rate: 1, birthday: {of: birth, in: month, once: year}}
      - {counter: later, from: 2020-01-01, of: amount, where: stage = received, rate: 1}
"""
CONDITIONS = ["city != 上海", "not city in (上海, 北京)", "likes = tea", "likes not in (tea)", "joined < 2024-05-01",
              "kids >= 2 and tag(staff) or city = 北京 and not tag(staff) or kids = 0.5"]
SCHEMA += "".join(f'      - {{counter: points, from: 2020-01-01, gives: {2 ** i}, where: shop = all, if: "{text}"}}\n'
                  for i, text in enumerate(CONDITIONS))
YEAR = datetime.date.today().year - 1


def order(member, shop, amount, day=None, number="A", **fields):
    return {"ids": {"member": member}, **({"ts": f"{YEAR}-{day}T00:30:00"} if day else {}),
            "event": {"name": "order", "order_no": number, "shop": shop, "amount": amount, **fields}}


class EarningTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def value(self, member, measure="points"):
        value, = self.cluster.json("get", f"member:{member}", "--fields", f"({measure})")["measures"].values()
        return value

    def table(self, text, mapping, *flags):
        table, columns = (Path(self.cluster.folder, name) for name in ("table.csv", "table.yml"))
        table.write_text(text, encoding="utf-8")
        columns.write_text(mapping, encoding="utf-8")
        return self.cluster.ctl("import", str(table), "--map", str(columns), *PATIENT, *flags).stdout

    def orders(self, row, *flags):
        return self.table(f"who,no,at,shop,sum\n{row}\n", "event: order\ncolumns: {who: id member, no: field order_no, "
                          "at: time, shop: field shop, sum: field amount}\n", *flags)

    def test_full_amounts_and_members_days(self):
        """Case 108."""
        self.cluster.events([order("a1", "thirds", 300), order("a2", "steps", 199, "03-08"),
                             order("a3", "steps", 199, "03-09"), order("a4", "double", 100, "07-08"),
                             order("a5", "steps", 299, "03-18", number=None) | {"message_id": "a5"}])
        self.assertEqual([self.value(f"a{n}") for n in range(1, 6)], [100, 10, 0, 200, 20])
        self.cluster.events([order("a1", "thirds", 1, refund="R")])
        self.assertEqual(self.value("a1"), 99)

    def test_a_year_has_one_birthday(self):
        """Case 109."""
        for month in ("09", "10", "11"):
            self.cluster.events([{"ids": {"member": "b"}, "ts": f"{YEAR}-{month}-01T09:00:00",
                                  "traits": {"birth": f"1990-{month}-20"}}])
            self.cluster.events([order("b", "any", 100, f"{month}-02", number=month)])
        self.assertEqual(self.value("b"), 100)

    def test_points_wait_from_the_delivery(self):
        """Case 110."""
        paid = {"ts": f"{datetime.date.today() - datetime.timedelta(20)}T12:00:00"}
        self.cluster.events([order("c", "any", 500, stage="paid") | paid])
        self.assertEqual(self.value("c", "pending(later)"), 0)
        self.cluster.events([order("c", "any", 500, stage="received") | paid])
        self.assertEqual([self.value("c", "later"), self.value("c", "pending(later)")], [0, 500])

    def test_a_condition_means_the_same_as_in_a_segment(self):
        people = [{}, {"city": "上海", "likes": ["tea", "wine"], "kids": 2, "joined": "2024-05-01"},
                  {"city": "北京", "likes": ["wine"], "joined": "2024-04-30"}, {"city": "杭州", "kids": 0.5}]
        lines = [order(f"d{n}", "all", 1) | {"traits": traits, "tags": {"add": ["staff" if n < 4 else "guest"]}}
                 for n, traits in enumerate(people * 2)]
        self.cluster.events(lines)
        met = " + ".join(f"(case {text}: {2 ** i}, else 0)" for i, text in enumerate(CONDITIONS))
        self.assertEqual(self.cluster.count(f"count(order where shop = all) = 1 and points = {met}"), len(lines))
        self.assertEqual([self.value("d1"), self.value("d5")], [36, 4])

    def test_a_first_list_also_holds_for_older_orders(self):
        def doubts(summary):
            return set(json.loads(summary).get("doubts", {}))

        self.orders(f"e1,A,{YEAR}-03-01 10:00:00,local,100")
        members = self.table("who,city\ne1,上海\ne2,上海\n", "columns: {who: id member, city: trait city}\n", "--json")
        self.assertEqual(doubts(members), set())
        self.assertEqual(doubts(self.orders(f"e2,B,{YEAR}-03-01 10:00:00,local,100", "--json")), set())
        self.assertEqual([self.value("e1"), self.value("e2")], [100, 100])
        self.table("who,city\ne2,北京\n", "columns: {who: id member, city: trait city}\n")
        self.orders(f"e2,C,{YEAR}-03-02 10:00:00,local,10")
        self.cluster.events([order("e2", "local", 1, number="D")])
        self.assertEqual(self.value("e2"), 110)

    def test_a_condition_tests_the_member_at_the_time_of_the_order(self):
        changes = [("02", {"traits": {"city": "上海"}}), ("04", {"tags": {"add": ["staff"]}}),
                   ("06", {"tags": {"remove": ["staff"]}}), ("08", {"traits": {"city": "北京"}})]
        for n in range(4):
            lines = [{"ids": {"member": f"h{n}"}, "ts": f"{YEAR}-{month}-01T09:00:00"} | change
                     for month, change in changes]
            lines += [order(f"h{n}", "local", 10 ** i, f"0{2 * i + 1}-05", number=f"N{n}-{i}") for i in range(5)]
            random.Random(n).shuffle(lines)
            for line in lines:
                self.assertNotIn("late", self.cluster.events([line]).stdout)
            self.assertEqual(self.value(f"h{n}"), 1010, n)

    def test_a_condition_on_a_trait_without_times_is_refused(self):
        file = Path(self.cluster.file)
        text = file.read_text("utf-8")
        self.addCleanup(file.write_text, text, "utf-8")
        file.write_text(text.replace("traits:\n", "traits:\n  - {name: most, type: number, merge: max}\n")
                        .replace("city = 上海 and not tag(staff)", "most > 1"), "utf-8")
        self.assertIn("refused: 'if' cannot test 'most'", self.cluster.ctl("schema", "diff", check=False).stdout)

    def test_a_table_is_previewed_and_corrected(self):
        self.assertIn("points+=10", self.orders(f"f,A,{YEAR}-03-08 10:00:00,steps,199", "--preview"))
        self.orders(f"f,A,{YEAR}-03-09 10:00:00,steps,199")
        self.orders(f"f,A,{YEAR}-03-08 10:00:00,steps,299", "--correct")
        self.assertEqual(self.value("f"), 20)

    def test_changes_of_the_schema_are_described(self):
        file = Path(self.cluster.file)
        text = file.read_text(encoding="utf-8")
        self.addCleanup(file.write_text, text, encoding="utf-8")
        for old, new, told in [("per: 3", "per: 4", "is new"), ("[8]", "[9]", "is new"), (", once: year", "", "is new"),
                               ("likes = tea", "likes = ale", "may write those traits"),
                               (", pending_from: earned", "", "'pending_from' becomes 'event'"),
                               ("name: kids", "name: children", "a declared trait")]:
            file.write_text(text.replace(old, new), encoding="utf-8")
            done = self.cluster.ctl("schema", "diff", check=False)
            self.assertIn(told, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
