"""An import that the cluster takes in part, or that is killed: its totals and its table tell the truth.

Nor do the orders of one buyer overtake each other on their way.
"""
import json
import unittest
from datetime import date, datetime, timedelta

from test_init import FolderTest, wait

ORDERS = """reconcile: true
event: order
columns: {no: field order_no, member: id member, at: time, paid: field amount}
"""


class UnfinishedTest(FolderTest):
    def setUp(self):
        super().setUp()
        self.init()
        self.ctl("up")

    def oneidctl(self, *args, status=0):
        return self.ctl(*args, status=status).stdout

    def write(self, name, text):
        (self.folder / name).write_text(text, encoding="utf-8")
        return name

    def test_totals_count_what_the_cluster_has_accepted(self):
        day = date.today() - timedelta(days=2)
        self.oneidctl("import", self.write("member.jsonl", '{"message_id":"m","ids":{"member":"M1"}}\n'))
        self.oneidctl("erase", "member:M1", "--yes")
        text = f"no,member,at,paid\nR1,M1,{day} 10:00,900\nR2,M2,{day} 11:00,100\n"
        command = ["import", self.write("orders.csv", text), "--map", self.write("orders.yml", ORDERS)]
        self.assertIn("totals: 2 rows (1000.00) = 1 counted (100.00) + 1 refused (900.00)\n",
                      self.oneidctl(*command, status=1))
        totals = json.loads(self.oneidctl(*command, "--json", "--group", status=1))["reconciliation"]["totals"]
        self.assertEqual((totals["counted"], totals["refused"], totals["events"]),
                         ({"rows": 1, "money": 100}, {"rows": 1, "money": 900}, 1))

    def test_each_order_of_a_sorted_file_earns_at_the_level_of_its_time(self):
        orders, rule = 1000, "      - {counter: points, of: amount, rate: 1, from: 2025-01-01}\n"
        self.edit(lambda text: text.replace(rule, rule + rule.replace("from:", "level: [gold, black], from:")))
        self.oneidctl("schema", "apply", "--yes")
        self.oneidctl("import", self.write("member.jsonl", '{"message_id":"m","ids":{"member":"M1"}}\n'))
        first, step = datetime.now() - timedelta(days=201), timedelta(days=200) / orders
        text = "no,member,at,paid\n" + "".join(f"SO{i},M1,{first + i * step:%F %T},100\n" for i in range(orders))
        self.assertNotIn("late:", self.oneidctl("import", self.write("orders.csv", text), "--backfill", "--map",
                                                self.write("orders.yml", ORDERS + "walk_ins: receipt\n")))
        right = 100 * orders + 100 * (orders - 50)  # gold from 5,000 on
        wait(lambda: json.loads(self.oneidctl("get", "member:M1", "--json"))["counters"]["points"] == right)

    def test_a_killed_import_leaves_a_table_whole(self):
        rows = 30000

        def command(brand):
            text = "k,b\n" + "".join(f"P{i},{brand}\n" for i in range(rows))
            return ["table", "import", "products", self.write("goods.csv", text), "--yes", "--map",
                    self.write("goods.yml", "into: products\ncolumns: {k: key, b: column brand}\n")]

        self.assertIn(f"{rows} new", self.oneidctl(*command("old")))
        self.assertEqual(self.oneidctl("table", "export", "products").count(",old"), rows)
        importer = self.start("oneidctl", *command("fresh"))
        wait(lambda: "fresh" in self.oneidctl("table", "get", "products", "P0"))
        importer.kill()
        self.assertEqual(self.oneidctl("table", "export", "products").count(",fresh"), rows)


if __name__ == "__main__":
    unittest.main(verbosity=2)
