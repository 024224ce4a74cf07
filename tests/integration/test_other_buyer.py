"""A file or an event that gives an order to another buyer moves it."""
import json
import unittest
from datetime import UTC, datetime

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
        first = table(("m800", "SO-20001", "09:00:05", "north", 100))
        self.load(first, MAPPING)
        self.refund("m800", "SO-20001", "R1", 20)
        others = [(f"m{i}", f"N{i}", f"0{i % 9}:30", "north", 10 + i % 7) for i in range(300)]
        text = table(*others[:200], ("m900", "SO-20001", "09:00", "north", 90), *others[200:])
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
    options = {**OPTIONS, "schema": SEARCHED.replace("shop: enum", "shop: enum, channel: enum")}

    def test_without_a_shop_or_a_time_of_day_the_amounts_must_agree(self):
        for who, time, shop in (("p", "09:00", ""), ("q", "00:00", "north")):
            for buyer, amount in (f"{who}1", 100), (f"{who}2", 70):
                self.load(table((buyer, f"{who}-order-A", time, shop, amount),
                                (buyer, f"{who}-order-B", time, shop, 5)), MAPPING)
            self.assertEqual(self.sales(f"{who}1", f"{who}2"), [100, 75])

    def test_a_serial_moves_only_with_its_time_and_amount_or_as_a_correction(self):
        cases = (("7", "09:00", 500), ("north 09:00 0017", "09:00", 500), ("8", "00:00", 30), ("9", "09:00", 30))
        self.load(table(*((f"till1-{i}", no, time, "north", 30) for i, (no, time, _) in enumerate(cases))), MAPPING)
        second = table(*((f"till2-{i}", no, time, "north", amount) for i, (no, time, amount) in enumerate(cases)))
        first_buyers = [f"till1-{i}" for i in range(len(cases))]
        self.assertEqual((self.load(second, MAPPING)["moved_orders"], self.sales(*first_buyers)), (1, [30, 30, 30, 0]))
        self.cluster.wait(lambda: "order_twice" in self.cluster.ctl("ignored").stdout, "the clash is listed")
        self.load(second, MAPPING, "--correct")
        self.assertEqual(self.sales(*first_buyers), [0] * 4)

    def test_a_refund_follows_a_serial_that_a_database_gives_to_another_buyer(self):
        def change(seconds, member, amount, **more):
            row = {"m": member, "no": "1001", "t": f"{DAY} 09:00:00", "s": "north", "n": f"{amount}.00"}
            at_ms = int(datetime.now(UTC).timestamp() - 60 + seconds) * 1000
            message = {"table": "t", "es": at_ms, "type": "INSERT", "data": [row]}
            self.load(json.dumps(message | more) + "\n", MAPPING, "--envelope", "canal")

        change(0, "db1", 100)
        self.refund("db1", "1001", "R1", 20)
        change(10, "db2", 90, type="UPDATE", old=[{"m": "db1", "n": "100.00"}])
        self.await_sales({"db1": 0, "db2": 70})

    def test_a_late_refund_follows_a_serial_that_has_moved(self):
        self.load(table(("was", "1002", "09:00", "north", 100)), MAPPING)
        self.load(table(("is", "1002", "09:00", "north", 100)), MAPPING)
        self.load(table(("is", "1002", "09:00", "north", 90)), MAPPING)
        self.refund("was", "1002", "R1", 20)
        self.await_sales({"was": 0, "is": 70})

    def test_two_channels_of_a_shop_may_use_one_number(self):
        for channel in "meituan", "eleme":
            self.load(f"m,no,t,s,n,c\n{channel},SO-30001,{DAY} 09:00,north,30,{channel}\n",
                      MAPPING.replace("}", ", c: field channel}"))
        self.assertEqual(self.sales("meituan", "eleme"), [30, 30])

    def test_a_number_of_very_many_people_is_said_to_be_unchecked(self):
        self.load(table(*((f"many{i}", "1", "08:00", f"s{i}", 1 + i % 5) for i in range(140))), MAPPING)
        summary = self.load(table(("late", "1", "09:00", "north", 5)), MAPPING)
        self.assertEqual((summary["unchecked_orders"], self.sales("late")), (1, [5]))


class EventsTest(BuyerCase):
    options = {**OPTIONS, "schema": SEARCHED.replace("traits:", "  - {name: receipt, limit: 9, walk_in: true}\ntraits:")
               + "    lines: {sku: enum, qty: number, amount: number}\n",
               "sources": {**OPTIONS["sources"],
                           "desk": ("desk", "read, write", None, "scope: 'guide = g1'")}}

    def order(self, who, number, source="till", time="09:00:00", **fields):
        ids = dict(i.split(":") if ":" in i else ("member", i) for i in who.split())
        return self.post({"ids": ids, "ts": f"{DAY}T{time}", "source": source,
                          "event": {"name": "order", "order_no": number, "shop": "north", **fields}})

    def sell(self, who, number, source="till", **fields):
        self.order(who, number, source, **{"amount": 100, **fields})

    def holder(self, receipt):
        out = self.cluster.ctl("get", f"receipt:{receipt}", "--json", check=False)
        return out.returncode == 0 and json.loads(out.stdout)["one_id"]

    def await_holder(self, receipt, member):
        person = self.cluster.json("get", f"member:{member}")["one_id"]
        self.cluster.wait(lambda: self.holder(receipt) == person, f"{member} has the receipt")

    def test_an_order_takes_its_lines_refunds_exchanges_and_receipt_along(self):
        self.sell("wrong receipt:RA", "A", lines=[{"sku": "T", "qty": 2, "amount": 60}, {"sku": "C", "amount": 40}])
        self.order("wrong", "A", refund="R", lines=[{"sku": "T", "qty": 1}])
        self.order("wrong", "A", exchange="E",
                   lines=[{"sku": "C", "qty": -1, "amount": -40}, {"sku": "D", "qty": 1, "amount": 45}])
        self.sell("right", "A")
        self.await_sales({"wrong": 0, "right": 75})
        self.await_holder("RA", "right")
        item = self.cluster.json("history", "member:right")["items"][0]
        self.assertEqual([(line["sku"], line["amount"]) for line in item["lines"]], [("T", 30), ("D", 45)])
        self.order("receipt:RA", "A", refund="S", amount=5)
        self.order("wrong", "A", refund="U", amount=10)
        self.await_sales({"wrong": 0, "right": 60})
        self.cluster.ctl("link", "member:wrong", "member:right", "--force", "--yes", *PATIENT)
        self.assertEqual(self.sales("right"), [60])

    def test_a_receipt_of_another_member_moves_only_as_a_correction(self):
        mapping = MAPPING + "\nwalk_ins: receipt"
        self.load(table(("typed", "SO-40001", "09:00", "north", 100)), mapping)
        right = table(("meant", "SO-40001", "09:00", "north", 100))
        refused = self.run_import(right, mapping)
        self.assertEqual((refused.returncode, "--correct" in refused.stderr, self.sales("typed")), (1, True, [100]))
        self.load(right, mapping, "--correct")
        self.assertEqual(self.sales("typed", "meant"), [0, 100])
        self.await_holder("SO-40001", "meant")

    def test_a_third_buyer_takes_no_part_of_a_shared_bill(self):
        sale = {"ts": f"{DAY}T09:00:00", "event": {"name": "order", "order_no": "H", "shop": "north", "amount": 100}}
        self.cluster.events([{"ids": {"member": who}, **sale} for who in ("half1", "half2")])
        self.sell("third", "H")
        self.sell("ahead", "I")
        self.sell("behind", "I")
        self.await_sales({"ahead": 0})  # orders are looked up in their order
        self.assertEqual(self.sales("half1", "half2", "third"), [100, 100, 100])

    def test_a_check_finds_what_a_stopped_router_has_lost(self):
        self.sell("lost", "F")
        self.sell("found", "F")
        self.cluster.kill("router-1")
        self.cluster.start_router(1)
        self.cluster.ctl("check", *PATIENT, check=False)
        self.await_sales({"lost": 0, "found": 100})

    def test_a_retry_finds_what_a_stopped_router_has_lost(self):
        sale = {"message_id": "retried", "ids": {"member": "retried"}, "ts": f"{DAY}T09:00:00", "source": "till",
                "event": {"name": "order", "order_no": "J", "shop": "north", "amount": 100}}
        self.sell("mistaken", "J")
        self.post(sale)
        self.cluster.kill("router-1")
        self.cluster.start_router(1)
        self.cluster.wait_serving()
        self.cluster.wait_gateway(1)
        self.post(sale)
        self.await_sales({"mistaken": 0, "retried": 100})

    def test_a_source_with_a_scope_takes_no_order(self):
        self.post({"message_id": "joins", "ids": {"member": "guesser"}, "traits": {"guide": "g1"}})
        self.sell("owner", "G")
        self.post({"ids": {"member": "guesser"}, "ts": f"{DAY}T09:00:00",
                   "event": {"name": "order", "order_no": "G", "shop": "north", "amount": 100}}, "desk")
        self.await_sales({"owner": 100, "guesser": 0})

    def test_an_undo_moves_the_receipt_back(self):
        self.sell("first receipt:RB", "B")
        summary = self.load(table(("second", "B", "09:00", "north", 100)), MAPPING)
        self.await_holder("RB", "second")
        self.cluster.ctl("import", "undo", str(summary["import"]["id"]), "--yes", *PATIENT)
        self.await_holder("RB", "first")
        self.assertEqual(self.sales("first"), [100])

    def test_two_senders_do_not_move_it_to_and_fro(self):
        self.sell("fro", "C", "till", updated=f"{DAY}T10:00:00")
        self.sell("to", "C", "mall", updated=f"{DAY}T11:00:00")
        self.await_sales({"fro": 0, "to": 100})
        self.sell("fro", "C", "till", updated=f"{DAY}T12:00:00")
        self.await_sales({"fro": 0, "to": 100})
        self.sell("fro", "C", "till", updated=f"{DAY}T13:00:00", corrects=True)
        self.await_sales({"fro": 100, "to": 0})

    def test_a_walk_in_takes_no_order_and_a_clash_is_a_warning(self):
        self.sell("keeps", "D")
        self.sell("receipt:RD", "D")
        self.sell("early", "E")
        self.sell("later", "E", "clashing", time="15:00:00")
        self.wait_warning("events_doubtful", "clashing")
        self.cluster.wait(lambda: self.cluster.json("history", "receipt:RD")["items"][0]["state"] == "void", "a void")
        self.assertEqual(self.sales("keeps", "early", "later"), [100, 100, 100])


class ReplayTest(BuyerCase):
    options = {**BuyerCase.options, "rules": 25}

    def test_a_replay_leaves_a_bill_that_was_shared_before_the_switch(self):
        def send(number, *buyers):
            for who in buyers:
                self.post({"message_id": who, "ids": {"member": who}, "ts": f"{DAY}T09:00:00",
                           "event": {"name": "order", "order_no": number, "shop": "north", "amount": 100}})

        send("A", "half1", "half2")
        self.cluster.upgrade()
        send("A", "half1", "half2")
        send("B", "ahead", "behind")
        self.await_sales({"ahead": 0})  # orders are looked up in their order
        self.assertEqual(self.sales("half1", "half2"), [100, 100])


if __name__ == "__main__":
    unittest.main()
