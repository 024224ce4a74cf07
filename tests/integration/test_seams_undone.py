"""Backfills, opening balances and first orders, where they meet an undo or an erase."""
import json
import unittest

from automating import message
from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest
from test_seams_imports import BALANCES, LONG_AGO, MEMBERS, ORDERS, members, points, table, welcome

SCHEMA = """identities: [{name: member, limit: 1}, {name: openid, limit: 5}, {name: tel, limit: 1}]
traits: [{name: city, type: enum}, {name: points, type: counter, ledger: true}]
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, metrics: [count], keep_days: 3660,
          earn: [{counter: points, of: amount, rate: 1, from: 2020-01-01},
                 {counter: points, gives: 500, first: true, from: 2020-01-01}]}
"""
OPTIONS = {"nodes": 1, "shards": 2, "schema": SCHEMA}
PHONES = "columns: {card: id member, tel: id tel, city: trait city}\n"


def imported(cluster, text, mapping):
    return json.loads(table(cluster, text, mapping, "--json").stdout)["import"]["id"]


def undo(cluster, number):
    cluster.ctl("import", "undo", number, "--yes", *PATIENT)


def send(cluster, *messages):
    cluster.events(list(messages), deadline=(*PATIENT, "--no-undo"))


class ErasedTest(SharedClusterTest):
    options = OPTIONS

    def test_a_backfill_brings_nobody_back_and_discards_no_known_person(self):
        c = self.cluster
        welcome(c, "has(member)")
        for city, options in (("open", []), ("firm", ["--no-undo"])):
            cards = [f"{city}{i}" for i in range(6)]
            send(c, *(message(f"tel:{card}") for card in cards))
            for card in cards:
                c.ctl("erase", f"tel:{card}", "--yes", *PATIENT)
            table(c, f"card,tel,city\n{cards[0]},,\n", PHONES, "--backfill", *options)
            text = "card,tel,city\n" + "".join(f"{card},{card},{city}\n" for card in cards)
            for _ in range(2):
                table(c, text, PHONES, "--backfill", *options)
                self.assertEqual(c.count(f"city = {city}"), 1)
        self.assertEqual((c.count("true"), c.count("count(step) >= 1")), (2, 2))


class UndoneTest(SharedClusterTest):
    """Each case has people of its own."""

    options = {**OPTIONS, "gateways": 1, "gateway_role": "writer", "sources": {"test": (KEY, ALL_RIGHTS)}}

    def test_a_later_balance_replaces_the_undone_one_and_includes_the_earlier_order(self):
        c = self.cluster
        welcome(c, "has(openid)")
        for city, options in (("open", []), ("firm", ["--no-undo"])):
            cards = [f"{city}{i}" for i in range(3)]
            wrong = imported(c, members(city, 3, 80), MEMBERS)
            c.wait(lambda cards=cards: points(c, *cards) == [180] * 3, "the gifts")
            send(c, message(f"member:{city}1", counters={"points": 5}),
                 message(f"member:{city}2", event={"name": "order", "order_no": city, "amount": 7}))
            table(c, members(city, 3, 8000), MEMBERS, *options)
            undo(c, wrong)
            self.assertEqual(points(c, *cards), [8100, 8100, 8100])

    def test_a_balance_whose_id_is_inherited_is_named(self):
        c, by_phone = self.cluster, "columns: {tel: id tel, points: balance points}\n"
        table(c, "card,points\nrich,50\n", BALANCES)
        table(c, "tel,points\nzero,0\n", by_phone)
        send(c, message("tel:parted", traits={"city": "x"}))
        undo(c, imported(c, "card,tel,city\nrich,parted,\n", PHONES))
        out = table(c, "tel,points\nparted,7000\nzero,9\n", by_phone, check=False)
        self.assertRegex(out.stdout, "withheld: 1 of these, with 7000 points.*line 2\n.*shared an identity")
        self.assertEqual(out.returncode, 1)

    def test_a_balance_that_another_one_keeps_out_is_named_also_beside_points(self):
        c, by_phone = self.cluster, "columns: {tel: id tel, points: balance points}\n"
        table(c, "card,points\nhas,50\n", BALANCES)
        table(c, "tel,points\nerased,50\n", by_phone)
        c.ctl("erase", "tel:erased", "--yes", *PATIENT)
        send(c, message("member:has", "tel:merged"), message("tel:erased", counters={"points": 5}))
        out = table(c, "tel,points\nmerged,700\nerased,30\n", by_phone, check=False)
        self.assertRegex(out.stdout, "withheld: 2 of these, with 730 points.*\n.*under another identity")
        self.assertEqual(out.returncode, 1)
        self.assertIn("opened before: 1", table(c, "card,points\nhas,60\n", BALANCES).stdout)

    def test_one_order_has_the_first_gift_after_the_undo_of_an_overlapping_file(self):
        def orders(**days):
            rows = (f"{card},,{LONG_AGO[:4]}-03-0{day} 10:00,{day},{card}{day}\n"
                    for card, some in days.items() for day in some)
            return imported(self.cluster, "card,city,at,paid,no\n" + "".join(rows), ORDERS % ", no: field order_no")

        orders(known="4")
        monday = orders(more="1", turned="12", fewer="12", known="1")
        orders(more="12", turned="213", fewer="23", known="12")
        undo(self.cluster, monday)
        self.assertEqual(points(self.cluster, "more", "turned", "fewer", "known"), [503, 506, 505, 507])


if __name__ == "__main__":
    unittest.main()
