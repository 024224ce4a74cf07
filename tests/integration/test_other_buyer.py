"""A file or an event that gives an order to another buyer moves it."""
import unittest

from harness import PATIENT
from test_seams_rows import DAY, OPTIONS, SCHEMA, RowsCase

SEARCHED = SCHEMA + "    search: true\n    history_days: 400\n"
MAPPING = "event: order\ncolumns: {m: id member, no: field order_no, t: time, s: field shop, n: field amount}"


def table(*rows):
    return "m,no,t,s,n\n" + "".join(f"{m},{no},{DAY} {time},{shop},{amount}\n" for m, no, time, shop, amount in rows)


class BuyerCase(RowsCase):
    options = {**OPTIONS, "schema": SEARCHED}

    def sales(self, *members):
        people = (self.cluster.json("get", f"member:{m}", "--fields", "sum(order.amount, 30d)") for m in members)
        return [sum(person["measures"].values()) for person in people]

    def await_sales(self, expected):
        self.cluster.wait(lambda: self.sales(*expected) == list(expected.values()), f"the sales {expected}")

    def refund(self, member, number, refund, amount):
        self.post({"ids": {"member": member}, "ts": f"{DAY}T20:00:00",
                   "event": {"name": "order", "order_no": number, "shop": "north", "refund": refund, "amount": amount}})


class OtherBuyerTest(BuyerCase):
    def test_a_corrected_order_moves_with_its_refund_and_an_undo_moves_it_back(self):
        first = table(("m800", "A", "09:00:05", "north", 100))
        self.load(first, MAPPING)
        self.refund("m800", "A", "R1", 20)
        others = [(f"m{i}", f"N{i}", f"0{i % 9}:30", "north", 10 + i % 7) for i in range(300)]
        text = table(*others[:200], ("m900", "A", "09:00", "north", 90), *others[200:])
        summary = self.load(text, MAPPING)
        self.assertEqual((summary["moved_orders"], self.sales("m800", "m900")), (1, [0, 70]))
        self.cluster.ctl("import", "undo", str(summary["import"]["id"]), "--yes", *PATIENT)
        self.assertEqual(self.sales("m800"), [80])
        out = self.run_import(text, MAPPING, "--no-undo")
        self.assertEqual(out.returncode, 0)
        self.assertRegex(out.stdout, "other buyer: 1 order .* line 202\n")
        for again in first, text:
            self.assertNotIn("moved_orders", self.load(again, MAPPING))
            self.assertEqual(self.sales("m800", "m900"), [0, 70])

    def test_two_swapped_cards_and_an_export_that_comes_late(self):
        rows = ("x", "S1", "09:00", "north", 10), ("y", "S2", "09:00", "north", 200)
        swapped = ("y", *rows[0][1:]), ("x", *rows[1][1:])
        self.load(table(*swapped), MAPPING, "--as-of", f"{DAY}T23:00:00")
        summary = self.load(table(*rows), MAPPING, "--as-of", f"{DAY}T22:00:00")
        self.assertEqual((summary["moved_orders"], self.sales("x", "y")), (2, [200, 10]))

    def test_other_sales_with_that_number_stay(self):
        self.load(table(*((f"first{no}", no, "09:00", "north", 100) for no in "BC")), MAPPING)
        self.load(table(("b", "B", "09:00", "south", 100), ("c", "C", "09:01", "north", 100),
                        ("half1", "H", "09:00", "north", 60), ("half2", "H", "09:00", "north", 40)), MAPPING)
        self.assertEqual(self.sales("firstB", "firstC", "b", "c", "half1", "half2"), [100, 100, 100, 100, 60, 40])

    def test_an_upload_moves_it_also_for_a_source_that_may_not_read(self):
        for source in "test", "till", "narrow":
            self.load(table((f"former-{source}", source, "09:00", "north", 100)), MAPPING)
            self.upload(table((f"by-{source}", source, "09:00", "north", 100)), MAPPING, OPTIONS["sources"][source][0])
        self.await_sales({f"{who}-{source}": sales for source in ("test", "till", "narrow")
                          for who, sales in (("former", 0), ("by", 100))})

    def test_the_refund_1_replaces_the_one_that_its_time_has_named(self):
        self.load(table(("back", "K", "09:00", "north", 300)), MAPPING)
        text = f"m,no,t,s,n,r\nback,K,{DAY} 20:00:00,north,100,1\n"
        for role in "is_refund", "refund":
            self.load(text, MAPPING.replace("}", f", r: {role}}}"))
            self.assertEqual(self.sales("back"), [200], role)


class ShopInKeyTest(OtherBuyerTest):
    options = {**OPTIONS, "schema": SEARCHED.replace("key: order_no", "key: [shop, order_no]")}


class TillInKeyTest(BuyerCase):
    options = {**OPTIONS, "schema": SEARCHED.replace("key: order_no", "key: [till, order_no]")
                                            .replace("shop: enum", "shop: enum, till: text")}

    def test_two_tills_of_a_shop_may_use_one_number_at_one_time(self):
        for member, till in (("one", "T1"), ("two", "T2"), ("three", "T2")):
            self.load(f"m,no,t,s,n,k\n{member},1,{DAY} 09:00,north,100,{till}\n",
                      MAPPING.replace("}", ", k: field till}"))
        self.assertEqual(self.sales("one", "two", "three"), [100, 0, 100])


class UncertainSaleTest(BuyerCase):
    def test_without_a_shop_or_a_time_of_day_the_amounts_must_agree(self):
        for who, time, shop in (("p", "09:00", ""), ("q", "00:00", "north")):
            self.load(table((f"{who}1", f"{who}A", time, shop, 100), (f"{who}1", f"{who}B", time, shop, 5)), MAPPING)
            self.load(table((f"{who}2", f"{who}A", time, shop, 70), (f"{who}2", f"{who}B", time, shop, 5)), MAPPING)
            self.assertEqual(self.sales(f"{who}1", f"{who}2"), [100, 75])

    def test_a_number_of_very_many_people_is_said_to_be_unchecked(self):
        self.load(table(*((f"many{i}", "1", "08:00", f"s{i}", 1 + i % 5) for i in range(140))), MAPPING)
        summary = self.load(table(("late", "1", "09:00", "north", 5)), MAPPING)
        self.assertEqual((summary["unchecked_orders"], self.sales("late")), (1, [5]))


if __name__ == "__main__":
    unittest.main()
