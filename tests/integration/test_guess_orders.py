"""Exports of tills and shops that the guess reads without a question (docs/internals/guess.md)."""
import re
import unittest
from datetime import date, timedelta

import wide_exports
from harness import PATIENT, Cluster
from test_sdks import shipped_schema

DAYS = [str(date.today() - timedelta(days=back)) for back in (5, 4, 3)]
T = f"{DAYS[0]} 10:00:00"


class GuessOrdersTest(unittest.TestCase):
    """The tests share a cluster, so each looks at what its files add."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=1, schema=shipped_schema()).start()
        cls.addClassCleanup(cls.cluster.stop)

    def sales(self):
        rows = self.cluster.json("report", "true", "--of", "order", "--walk-ins", "--measure",
                                 "count, sum(order.amount)", *PATIENT)["rows"]
        return rows[0] if rows else [0, 0]

    def load(self, head, rows, orders, money):
        """Imports the rows, which must add these orders and this money. Returns the mapping."""
        before = self.sales()
        text = "\n".join([head, *rows, ""])
        out = self.cluster.ctl("import", "-", "--guess", "--yes", *PATIENT, data=text, check=False)
        said = out.stdout + out.stderr
        self.assertEqual(out.returncode, 0, said)
        self.assertNotRegex(said, "WARNING|STOP|\ncheck:")
        after = self.sales()
        self.assertEqual((after[0] - before[0], round((after[1] or 0) - (before[1] or 0), 2)), (orders, money), said)
        return re.split(r"\n# line ", out.stdout)[0]

    def test_daily_receipt_numbers(self):
        head = "小票号,销售时间,门店编号,VIP卡号,会员手机,商品编码,数量,零售价,实收金额,单据状态"

        def day(when):
            """Both shops open with one number at one time. The second receipt is a walk-in's."""
            return [f"{number},{when} {clock},{shop},{buyer},{sku},1,60,{paid},{status}"
                    for shop, member in (("S1", "V1,13900710001"), ("S2", "V2,13900710002"))
                    for number, clock, buyer, sku, paid, status in (
                        ("0001", "10:00:00", member, "A", 60, "已完成"), ("0001", "10:00:00", member, "B", 54, "已完成"),
                        ("0002", "11:00:00", ",", "A", 60, "已完成"), ("0003", "12:00:00", member, "A", 60, "已取消"))]

        one = self.load(head, day(DAYS[0]), 4, 348)
        self.assertEqual(self.load(head, [row for when in DAYS for row in day(when)], 8, 696), one)
        self.assertEqual(self.cluster.json("get", "member:V1")["metrics"]["order"]["sums"]["amount"], 342)

    def test_a_day_counts_once_however_its_file_was_saved(self):
        """A spreadsheet drops the seconds and the leading zeros. In one day's file, no number repeats."""
        def rows(shop, days, form):
            return [form.format(n=n, shop=shop, day=date.fromisoformat(day), hour=8 + n) + f",{buyer},A,1,10"
                    for day in days for n, buyer in ((1, f"SV{day[-2:]}{shop[1:]}"), (2, ""))]

        exported, saved = "{n:04}{shop},{day} {hour:02}:05:37", "{n}{shop},{day.year}/{day.month}/{day.day} {hour}:05"
        for first, shop in (("小票号,门店编号", ",S7"), ("订单号,门店编号", ",S8"), ("小票号", "")):
            head = first + ",销售时间,会员卡号,商品编码,数量,实收金额"
            self.load(head, rows(shop, DAYS[:1], exported.replace("n:04", "n")), 2, 20)
            self.load(head, rows(shop, DAYS, exported), 4, 40)
            self.load(head, rows(shop, DAYS, saved), 0, 0)
            self.load(head, rows(shop, DAYS[1:2], saved), 0, 0)

    def test_a_second_tills_file_replaces_no_sale_of_the_first(self):
        head = "小票号,销售时间,门店编号,会员卡号,商品编码,数量,实收金额"
        for hour, paid in ((10, 10), (15, 7)):
            self.load(head, [f"0001,{DAYS[0]} {hour}:00:00,S9,,A,1,{paid}",
                             f"0002,{DAYS[0]} {hour}:30:00,S9,TW9001,A,1,{paid}"], 2, 2 * paid)

    def test_a_daily_receipt_that_is_a_sum_by_chance_is_a_sale(self):
        rows = [f"{n},S10,{DAYS[0]},CH900{n},{paid}" for n, paid in enumerate((12, 13, 25, 15, 31), 1)]
        self.load("小票号,门店,销售日期,会员卡号,实收金额", rows, 5, 96)

    def test_daily_numbers_beside_a_day_and_a_till(self):
        rows = [f"1,{day.replace('-', '')},10:0{till}:00,S3,{till},D{till},A,1,50" for day in DAYS for till in (1, 2)]
        self.load("流水号,销售日期,销售时间,门店编号,机号,会员卡号,商品编码,数量,实收金额", rows, 6, 300)

    def test_days_with_and_without_orders_of_several_lines_are_mapped_alike(self):
        for n, name in enumerate(("实付金额", "实收金额", "销售金额")):
            head = f"订单号,下单时间,会员卡号,商品编码,数量,{name}"
            single = self.load(head, [f"DD{n}0001,{T},L1,A,2,119.80", f"DD{n}0002,{T},L2,B,1,129"], 2, 248.8)
            self.assertIn(f"{name}: line amount", single)
            self.assertEqual(self.load(head, [f"DD{n}0003,{T},L1,A,2,119.80", f"DD{n}0003,{T},L1,B,1,129"], 1, 248.8),
                             single)

    def test_an_amount_that_is_repeated_on_the_lines(self):
        self.load("订单号,下单时间,会员卡号,商品编码,数量,实付金额",
                  [f"RP0001,{T},R1,A,2,250", f"RP0001,{T},R1,B,1,250", f"RP0002,{T},R2,A,1,60"], 2, 310)
        self.load("订单号,下单时间,会员卡号,商品名称,订单金额", [f"RP0003,{T},R1,茶,250", f"RP0003,{T},R1,杯,250"], 1, 250)

    def test_cents(self):
        self.load("订单号,下单时间,会员卡号,商品编码,数量,单价(分),订单实付金额（单位：分）,已退款金额(分)",
                  [f"CT0001,{T},C1,A,1,19900,29900,1000", f"CT0001,{T},C1,B,1,10000,29900,1000"], 1, 289)
        self.load("order_id,created_at,member_id,amount_fen", [f"CT0002,{T},C1,29900"], 1, 299)

    def test_returns_that_name_no_sale_stop_the_import(self):
        slips = "单据编号,销售时间,单据类型,{}会员卡号,实收金额\nXS900001,{T},销售,{}N1,90\nTH900001,{T},退货,{}N1,-30\n"
        before = self.sales()
        for text in ("InvoiceNo,StockCode,Quantity,InvoiceDate,UnitPrice,CustomerID\n"
                     f"536365,71053,2,{T},3.39,17850\nC536383,71053,-1,{T},3.39,17850\n",
                     slips.format("", "", "", T=T), slips.format("原单号,", ",", ",", T=T)):
            out = self.cluster.ctl("import", "-", "--guess", "--yes", *PATIENT, data=text, check=False)
            self.assertEqual(out.returncode, 1, text)
            self.assertRegex(out.stdout + out.stderr, "STOP: line 3: .*returns.* name no sale")
        self.assertEqual(self.sales(), before)

    def test_the_exports_of_common_shops(self):
        for shop in wide_exports.SHOPS:
            with self.subTest(shop.__name__):
                self.load(*wide_exports.export(shop))

    def test_taobaos_amounts_have_lost_their_refunds(self):
        self.load("子订单编号,主订单编号,商品价格,购买数量,订单状态,商家编码,买家应付货款,买家实付金额,退款状态,退款金额,订单创建时间",
                  [f"31000010,31000010,100,1,交易成功,A,90,90,没有申请退款,无退款申请,{T}",
                   f"31000020,31000020,100,1,交易成功,A,100,80,退款成功,20,{T}"], 2, 170)

    def test_a_marketplaces_items_do_not_count_beside_its_orders(self):
        """Only the first of the two files names the buyer."""
        self.load("订单编号,买家会员名,订单创建时间,买家实付金额", [f"43000001,tb43,{T},90"], 1, 90)
        before = self.sales()
        self.cluster.ctl("import", "-", "--guess", "--yes", *PATIENT, check=False,
                         data=f"子订单编号,主订单编号,商家编码,买家应付货款,买家实付金额,订单创建时间\n43000001,43000001,A,90,90,{T}\n")
        self.assertEqual(self.sales(), before)
        self.assertEqual(self.cluster.json("get", "tmall:tb43")["metrics"]["order"]["count"], 1)

    def test_youzans_items(self):
        self.load("订单号,订单商品状态,订单创建时间,商品名称,规格编码,商品单价,商品数量,商品实际成交金额,买家手机号,商品退款状态,"
                  "商品已退款金额", [
                      f"E2000001,交易完成,{T},茶,A,100,1,90,13900720001,,0",
                      f"E2000001,交易完成,{T},杯,B,50,1,45,13900720001,部分退款成功,5",
                      f"E2000002,等待商家发货,{T},茶,A,100,1,100,13900720002,全额退款中,0"], 2, 230)

    def test_weimob(self):
        """实收 might be net of the refund, but the goods and the freight are not worth both."""
        self.load("订单编号,下单时间,订单状态,WID,买家昵称,商品金额,运费,实收金额,售后状态,退款金额,归属门店", [
            f"W1000001,{T},已完成,900001,小鱼,100,5,105,无售后,0,总店", f"W1000002,{T},已完成,900002,小虾,200,0,200,退款成功,50,总店",
            f"W1000003,{T},已取消,900002,小虾,200,0,0,无售后,0,总店"], 2, 255)

    def test_a_refunded_line_of_an_order_with_its_own_total(self):
        self.load("订单号,下单时间,会员卡号,订单实付金额,商品编码,单价,数量,退款状态",
                  [f"RL0001,{T},F1,300,A,200,1,无退款", f"RL0001,{T},F1,300,B,200,1,退款完成"], 1, 150)

    def test_a_column_that_may_be_the_buyer_is_not_given_up(self):
        for head, cells in (("收货人,手机号", "甲,13900730001"), ("收货人,客户识别码", "甲,88001234"), ("收货人,会员卡号", "甲,V**1")):
            out = self.cluster.ctl("import", "-", "--guess", "--yes", *PATIENT, check=False,
                                   data=f"订单号,下单时间,实付金额,{head}\nNB0001,{T},5,{cells}\n")
            self.assertEqual((out.returncode, "names no buyer" in out.stderr), (1, True), head)
