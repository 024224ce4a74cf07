"""Returns, missing amounts and joined keys, under written mappings (docs/reference/csv-orders.md)."""
import json
import random

from shop_exports import DAY, T
from test_csv_shops import ShopTest

ORDERS = "event: order\ncolumns: {no: field order_no, m: id member, at: time, sum: field amount}\n"
TILL = """event: order
columns: {m: id member, sku: line sku, qty: line qty, sum: line amount, state: void}
joined:
  at: {of: [day, clock], as: time}
  key: {of: [shop, no], as: field order_no}
  sale: {of: [shop, of], as: refund_of}
values: {type: {销售: stands, 退货: refund, 换货: leave_out}}
accept: {return_without_sale key: yes}
"""


def till_receipts(rng, member):
    """The receipts of one member in two shops that number alike, and the orders and money that are left."""
    receipts, left = [], []
    for shop, number in rng.sample([(s, n) for s in ("一店", "二店") for n in range(1001, 1004)], 4):
        def receipt(no, kind, sale, lines, state):
            rows = [f"{shop},{no},{kind},{sale},{member},{DAY},9:30,{sku},{qty},{money},{state}\n"
                    for sku, qty, money in lines]
            if rng.random() < 0.3:  # merged cells
                rows[1:] = [f",,,,,,,{sku},{qty},{money},\n" for sku, qty, money in lines[1:]]
            receipts.append("".join(rows))

        prices = {sku: rng.randrange(1, 90) for sku in rng.sample("ABCD", rng.randrange(1, 4))}
        pieces = dict.fromkeys(prices, 2)
        receipt(number, "销售", "", [(sku, 2, 2 * price) for sku, price in prices.items()], "已结账")
        for k in range(rng.randrange(3)):
            back, sign = rng.sample(sorted(prices), rng.randrange(1, len(prices) + 1)), rng.choice((1, -1))
            kind, sale, state = rng.choice([("退货", number, "已审核")] * 4 + [
                ("退货", number, "已作废"), ("退货", "", "已审核"), ("换货", number, "已审核")])
            receipt(f"T{number}{k}", kind, sale, [(sku, sign, sign * prices[sku]) for sku in back], state)
            for sku in back:
                pieces[sku] -= (kind, sale, state) == ("退货", number, "已审核")
        left.append(sum(pieces[sku] * prices[sku] for sku in prices))
    return receipts, (sum(money > 0 for money in left), sum(left))


class ReturnsTest(ShopTest):
    def test_returns_lower_their_sales_in_any_order_and_count_once(self):
        rng, receipts, expected = random.Random(62), [], {}
        for member in (f"till{i}" for i in range(25)):
            own, expected[member] = till_receipts(rng, member)
            receipts += own
        for _ in range(2):
            rng.shuffle(receipts)
            self.load("shop,no,type,of,m,day,clock,sku,qty,sum,state\n" + "".join(receipts), TILL)
            self.assertEqual({m: self.figures(f"member:{m}") for m in expected}, expected)

    def test_a_return_without_lines_takes_back_money_and_points(self):
        mapping = ORDERS + "columns: {of: refund_of, p: add points}\n"
        self.load(f"no,of,m,at,sum,p\nT1,S1,r1,{T},-30,-3\nS1,,r1,{T},100,10\n"
                  f"S2,,r1,{T},50,5\nT2,S2,r1,{T},50,5\n", mapping)
        self.assertEqual((self.figures("member:r1"), self.get("member:r1")["counters"]), ((1, 70), {"points": 7}))

    def test_a_return_that_came_in_as_an_order_is_corrected_as_the_manual_says(self):
        text = f"no,type,of,m,at,sum\nS1,销售,,r2,{T},100\nT1,退货,S1,r2,{T},30\n"
        self.load(text, ORDERS + "accept: {skipped_status type: yes}")
        self.run_import(text, ORDERS + "values: {type: {销售: stands, 退货: void}}", "--correct")
        self.load(text, ORDERS + "columns: {of: refund_of}\nvalues: {type: {销售: stands, 退货: refund}}")
        self.assertEqual(self.figures("member:r2"), (1, 70))

    def test_a_missing_amount_wipes_none(self):
        for amount, options, status, expected in (("", (), 0, 0), ("100", (), 0, 100), ("#N/A", (), 1, 100),
                                                  ("NULL", (), 0, 100), ("80", (), 0, 80), ("", ("--correct",), 0, 0)):
            out = self.run_import(f"no,m,at,sum\nA,gap,{T},{amount}\n", ORDERS + "accept: {empty_amount sum: yes}",
                                  *options)
            self.assertEqual((out.returncode, self.figures("member:gap")), (status, (1, expected)), amount)

    def test_a_source_is_trimmed(self):
        line = {"message_id": "s", "source": " crm\u3000", "ids": {"member": "sp"}, "traits": {"city": "上海"}}
        self.cluster.ctl("import", "-", data=json.dumps(line))
        self.assertEqual(list(self.get("member:sp")["channels"]), ["crm"])
