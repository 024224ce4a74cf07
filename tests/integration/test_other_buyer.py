"""An import tells of a new order that another person has too."""
import unittest

from harness import PATIENT
from test_seams_rows import DAY, OPTIONS, SCHEMA, RowsCase, doubts_of

SEARCHED = SCHEMA + "    search: true\n    history_days: 400\n"
MAPPING = "event: order\ncolumns: {m: id member, no: field order_no, t: time, s: field shop, n: field amount}"


def table(*rows):
    return "m,no,t,s,n\n" + "".join(f"{m},{no},{DAY} {time},{shop},{amount}\n" for m, no, time, shop, amount in rows)


class OtherBuyerTest(RowsCase):
    options = {**OPTIONS, "schema": SEARCHED}

    def test_a_corrected_member_is_found_among_many_newer_orders(self):
        self.assertEqual(doubts_of(self.load(table(("wrong", "A", "09:00:05", "north", 100)), MAPPING)), {})
        newer = [(f"m{i}", f"N{i}", f"1{i % 10}:00", "north", 10) for i in range(300)]
        text = table(*newer[:200], ("right", "A", "09:00", "north", 90), *newer[200:])
        summary = self.load(text, MAPPING)
        self.assertEqual(doubts_of(summary), {"other_buyer": [202]})
        self.cluster.ctl("import", "undo", str(summary["import"]["id"]), "--yes", *PATIENT)
        out = self.run_import(text, MAPPING, "--no-undo")
        self.assertEqual(out.returncode, 0)
        self.assertRegex(out.stdout, "other_buyer: 1 time, .*: line 202\n")
        self.assertEqual(doubts_of(self.load(text, MAPPING)), {})

    def test_other_sales_with_that_number_are_not_told(self):
        self.load(table(*((f"first{no}", no, "09:00", "north", 100) for no in "BCE")), MAPPING)
        self.post({"ids": {"member": "firstE"},
                   "event": {"name": "order", "order_no": "E", "shop": "north", "void": True}})
        summary = self.load(table(("b", "B", "09:00", "south", 100), ("c", "C", "09:01", "north", 100),
                                  ("e", "E", "09:00", "north", 100)), MAPPING)
        self.assertEqual((summary["accepted"], doubts_of(summary)), (3, {}))

    def test_an_upload_tells_it_only_to_a_source_from_which_nothing_is_hidden(self):
        self.load(table(*(("former", no, "09:00", "north", 100) for no in ("test", "till", "narrow"))), MAPPING)
        for source, doubts in (("test", {"other_buyer": [2]}), ("till", {}), ("narrow", {})):
            summary = self.upload(table((f"by-{source}", source, "09:00", "north", 100)), MAPPING,
                                  OPTIONS["sources"][source][0])
            self.assertEqual((summary["accepted"], doubts_of(summary)), (1, doubts), source)


class ShopInKeyTest(OtherBuyerTest):
    options = {**OPTIONS, "schema": SEARCHED.replace("key: order_no", "key: [shop, order_no]")}


class TillInKeyTest(RowsCase):
    options = {**OPTIONS, "schema": SEARCHED.replace("key: order_no", "key: [till, order_no]")
                                            .replace("shop: enum", "shop: enum, till: text")}

    def test_two_tills_of_a_shop_may_use_one_number_at_one_time(self):
        for member, till, doubts in (("one", "T1", {}), ("two", "T2", {}), ("three", "T2", {"other_buyer": [2]})):
            summary = self.load(f"m,no,t,s,n,k\n{member},1,{DAY} 09:00,north,100,{till}\n",
                                MAPPING.replace("}", ", k: field till}"))
            self.assertEqual((summary["accepted"], doubts_of(summary)), (1, doubts))


class NoShopTest(RowsCase):
    options = OtherBuyerTest.options

    def test_the_amounts_must_agree(self):
        self.load(table(("one", "A", "00:00", "", 100), ("one", "B", "00:00", "", 100)), MAPPING)
        summary = self.load(table(("two", "A", "00:00", "", 70), ("two", "B", "00:00", "", 100)), MAPPING)
        self.assertEqual(doubts_of(summary), {"other_buyer": [3]})


if __name__ == "__main__":
    unittest.main()
