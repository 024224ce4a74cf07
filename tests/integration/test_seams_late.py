"""Balances and levels that come after their orders, and imports that cannot see the automations."""
import datetime
import json
import os
import pathlib
import pty
import subprocess
import unittest

from automating import message
from harness import BIN, PATIENT
from test_permissions import KeyedTest
from test_seams_imports import BALANCES, SCHEMA, points, welcome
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

    def test_an_added_balance_names_those_whose_orders_it_may_include(self):
        for member in ("gifted", "spender"):
            self.post({"message_id": "gift", "ids": {"member": member}, "counters": {"points": 100}})
        for event in (order("buyer", 30), {**order("spender", 0), "spend": {"points": 40}},
                      order("sorry", 30), order("sorry", 30, void=True)):
            self.post(event)
        text = "card,points\nbuyer,500\nspender,500\ngifted,500\nsorry,500\nnew,500\n"
        for doubts in ({"earned_before_opening": [2], "old_spend": [3]}, {}):
            self.assertEqual(doubts_of(self.load(text, BALANCES, "--add-balances")), doubts)
            self.assertEqual(points(self.cluster, "buyer", "spender", "gifted", "sorry"), [530, 560, 600, 500])

    def test_a_level_that_is_older_than_an_order(self):
        for member, hour, growth, doubts in (("early", 9, 100, ["late"]), ("after", 11, 100, []), ("low", 9, 99, [])):
            self.post(order(member, 30))
            gift = {"message_id": "g", "ids": {"member": member}, "ts": f"{DAY}T{hour:02}:00:00",
                    "counters": {"growth": growth}}
            self.assertEqual([self.post(gift), self.post(gift)], [doubts, []], member)

    def test_an_opening_balance_that_gives_a_level(self):
        self.post(order("opened", 30))
        summary = self.load("m,n\nopened,100\nfirst,100\n", "columns: {m: id member, n: balance growth}")
        self.assertEqual(doubts_of(summary), {"late": [2]})

    def test_one_number_without_shop_or_hour_shows_as_changed(self):
        mapping = "event: order\ncolumns: {m: id member, no: field order_no, t: time, n: field amount}"
        _, second = (self.load(f"m,no,t,n\ntwice,1,{DAY},{amount}\n", mapping) for amount in (300, 80))
        self.assertEqual(second["effects"]["orders"]["changed"]["first"],
                         [{"line": 2, "key": "1", "before": 300, "after": 80}])


class OldRefundTest(RowsCase):
    """The rule begins after the old orders, whose points are inside the opening balances."""

    options = {**OPTIONS, "schema": OPTIONS["schema"].replace("city, type: enum", "wallet, type: counter")
               + f"    earn: [{{counter: points, of: amount, rate: 1, from: {DAY}}}]\n"}
    OLD = f"{datetime.date.fromisoformat(DAY) - datetime.timedelta(30)}T10:00:00"

    def move(self, *members, balances=BALANCES):
        summary = self.load("card,points\n" + "".join(f"{m},800\n" for m in members), balances)
        self.assertEqual(summary["accepted"], len(members))
        for member in members:
            self.assertEqual(self.post(order(member, 500, self.OLD)), [])

    def test_a_refund_or_a_void_of_an_old_order_is_told_once(self):
        self.move("part", "void")
        for event in (order("part", 200, None, refund="R1"), order("void", 0, None, void=True)):
            self.assertEqual([self.post(event), self.post(event)], [["old_refund"], []])
        self.assertEqual(self.post(order("part", 200, None, refund="R1", void=True)), [])
        self.assertEqual(points(self.cluster, "part", "void"), [800, 800])

    def test_other_refunds_are_not_told(self):
        self.move("past", "new", "filled")
        self.move("prepaid", balances=BALANCES.replace("balance points", "balance wallet"))
        self.post(order("new", 100, None, order_no="B"))
        self.post(order("unopened", 500, self.OLD))
        for event in (order("past", 200, f"{DAY}T10:00:00", refund="R1"),
                      order("new", 50, None, order_no="B", refund="R1"),
                      order("prepaid", 200, None, refund="R1"), order("unopened", 200, None, refund="R1")):
            self.assertEqual(self.post(event), [], event)
        out = self.cluster.events([order("filled", 200, None, refund="R1")], (*PATIENT, "--backfill"))
        self.assertNotIn("old_refund", out.stdout + out.stderr)

    def test_a_column_of_refunds_is_told_only_if_the_order_was_known_without_it(self):
        self.load("card,points\ndaily,800\nhistory,800\n", BALANCES)
        mapping = "event: order\ncolumns: {m: id member, no: field order_no, t: time, n: field amount, r: refunded}"
        rows = f"m,no,t,n,r\ndaily,A,{self.OLD},500,%d\nhistory,A,{self.OLD},500,200\n"
        self.assertEqual(doubts_of(self.load(rows % 0, mapping)), {})
        self.assertEqual(doubts_of(self.load(rows % 200, mapping)), {"old_refund": [2]})


class SentPointsTest(OldRefundTest):
    """Without rules the tills send the points, so any counter with an opening balance may hold an order's."""

    options = OPTIONS

    def test_other_refunds_are_not_told(self):
        self.load("card,points\nsent,800\n", BALANCES)
        self.post({**order("sent", 500, self.OLD), "counters": {"points": 500}})
        self.assertEqual(self.post(order("sent", 200, None, refund="R1")), [])
        self.assertEqual(points(self.cluster, "sent"), [1100])


class TraitTest(RowsCase):
    options = {**OPTIONS, "schema": LEVELS % "number"}

    def test_only_the_first_list_is_older_than_the_orders(self):
        self.post(order("listed", 30))
        for growth, doubts in ((100, {"late": [2]}), (1000, {})):
            summary = self.load(f"m,n\nlisted,{growth}\n", "columns: {m: id member, n: trait growth}")
            self.assertEqual(doubts_of(summary), doubts)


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
