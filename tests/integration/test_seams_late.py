"""Balances and levels that come after their orders, and imports that cannot see the automations."""
import json
import os
import pathlib
import pty
import subprocess
import unittest

from automating import message
from harness import BIN, PATIENT
from test_permissions import KeyedTest
from test_seams_imports import SCHEMA, welcome
from test_seams_rows import DAY, OPTIONS, RowsCase, doubts_of, order

LEVELS = """identities: [{name: member, limit: 1}]
traits: [{name: points, type: counter, min: 0}, {name: growth, type: %s}]
levels: {by: growth, steps: {silver: 100, gold: 1000}}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    metrics: [count]
    keep_days: 400
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, of: amount, rate: 1, from: 2020-01-01, level: [silver]}
"""


class CounterTest(RowsCase):
    options = {**OPTIONS, "schema": LEVELS % "counter"}

    def points(self, member):
        return self.cluster.json("get", f"member:{member}")["counters"]["points"]

    def test_a_level_that_is_older_than_an_order(self):
        for member, hour, growth, points in (("early", 9, 100, 60), ("after", 11, 100, 30), ("low", 9, 99, 30)):
            self.post(order(member, 30, order_no=member))
            gift = {"message_id": "g", "ids": {"member": member}, "ts": f"{DAY}T{hour:02}:00:00",
                    "counters": {"growth": growth}}
            self.assertEqual([self.post(gift), self.post(gift)], [[], []], member)
            self.assertEqual(self.points(member), points, member)

    def test_an_opening_balance_that_gives_a_level(self):
        self.post(order("opened", 30))
        summary = self.load("m,n\nopened,100\nfirst,100\n", "columns: {m: id member, n: balance growth}",
                            "--as-of", f"{DAY}T09:00:00")
        self.assertEqual((doubts_of(summary), self.points("opened")), ({}, 60))

    def test_one_number_without_shop_or_hour_shows_as_changed(self):
        mapping = "event: order\ncolumns: {m: id member, no: field order_no, t: time, n: field amount}"
        _, second = (self.load(f"m,no,t,n\ntwice,1,{DAY},{amount}\n", mapping) for amount in (300, 80))
        self.assertEqual(second["effects"]["orders"]["changed"]["first"],
                         [{"line": 2, "key": "1", "before": 300, "after": 80}])


class TraitTest(RowsCase):
    options = {**OPTIONS, "schema": LEVELS % "number"}

    def test_only_the_first_list_is_older_than_the_orders(self):
        self.post(order("listed", 30))
        for growth in (100, 1000):
            summary = self.load(f"m,n\nlisted,{growth}\n", "columns: {m: id member, n: trait growth}")
            self.assertEqual(doubts_of(summary), {})
        self.assertEqual(self.post(order("listed", 5, order_no="second")), [])
        self.assertEqual(self.cluster.json("get", "member:listed")["counters"], {"points": 70})


class HiddenTest(KeyedTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def send(self, city, *options):
        lines = "".join(json.dumps(message(f"member:{city}{i}") | {"message_id": "m"}) + "\n" for i in range(2))
        return self.as_key("till", "import", "-", *PATIENT, *options, data=lines, check=True)

    def test_a_restricted_key_and_a_single_line_are_told(self):
        c = self.cluster
        self.key("till", "writer", "--mask", "city")
        self.assertEqual(self.send("a").stderr, "")
        welcome(c, "has(openid)")
        self.assertRegex(self.send("b").stderr, "these rows are news.* any that run\n.*--backfill")
        self.assertIs(json.loads(self.send("c", "--json").stdout)["automations_hidden"], True)
        self.assertNotIn("denied", pathlib.Path(self.audit_path()).read_text("utf-8"))

        terminal = pty.openpty()
        for end in terminal:
            self.addCleanup(os.close, end)
        out = subprocess.run([f"{BIN}/oneidctl", "import", "-c", c.file, "-", *PATIENT], check=True, text=True,
                             input=json.dumps(message("member:one") | {"message_id": "m"}), stdout=terminal[1],
                             stderr=subprocess.PIPE)
        self.assertRegex(out.stderr, "these rows are news.* welcome\n")


if __name__ == "__main__":
    unittest.main()
