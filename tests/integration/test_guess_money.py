"""What was paid and refunded, and when, as the guess reads it from the exports of tills and shops."""
import time
import unittest
from datetime import date, timedelta

from harness import PATIENT, Cluster
from test_sdks import shipped_schema

OLD, BEFORE, BALANCE, AFTER, EXPORT = (f"{date.today() - timedelta(days=back)} 10:00:00" for back in (9, 7, 5, 3, 2))
TAOBAO = "订单编号,买家会员名,总金额,买家实付金额,订单状态,订单创建时间,退款金额"
REFUNDS = "订单编号,退款编号,订单付款时间,退款的申请时间,退款完结时间,买家会员名,买家退款金额,退款状态"
TILL = "单据编号,销售时间,单据类型,原单号,会员卡号,商品条码,数量,实收金额"


def as_of(moment):
    return "--as-of", moment.replace(" ", "T")


class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=1, schema=shipped_schema()).start()
        cls.addClassCleanup(cls.cluster.stop)

    def send(self, lines, *options):
        out = self.cluster.ctl("import", "-", "--guess", "--yes", *options, *PATIENT, data="\n".join([*lines, ""]),
                               check=False)
        return out.returncode, out.stdout + out.stderr

    def load(self, *lines, options=("--backfill",)):
        status, said = self.send(lines, *options)
        self.assertEqual(status, 0, said)
        return said

    def stops(self, words, *lines):
        status, said = self.send(lines)
        self.assertEqual(status, 1, said)
        self.assertIn(words, said)

    def spent(self, who):
        return self.cluster.json("get", who)["metrics"]["order"]["sums"]["amount"]

    def points(self, who):
        return self.cluster.json("get", who)["counters"]["points"]

    def open_balance(self, head, cells):
        self.load(f"{head},积分", f"{cells},1000", options=("--backfill", *as_of(BALANCE)))


class RefundsTest(Files):
    def test_an_export_and_a_list_name_one_refund(self):
        for n, paid in enumerate((300, 200)):  # before and after the refund
            for turn in (1, -1):
                who, number = f"a{n}x{turn + 1}", f"3100000{n}{turn + 1}"
                files = [(TAOBAO, f"{number},{who},300,{paid},交易成功,{OLD},100"),
                         (REFUNDS, f"{number},22001,{OLD},{BEFORE},{AFTER},{who},100,退款成功")]
                for lines in files[::turn] * 2:
                    self.load(*lines)
                    if lines[0] == TAOBAO:
                        self.assertEqual(self.spent(f"tmall:{who}"), 200)
                self.assertEqual((self.spent(f"tmall:{who}"), self.points(f"tmall:{who}")), (200, 200))

    def test_a_list_has_a_part_of_the_sum_and_a_later_refund(self):
        self.load(TAOBAO, f"31000100,b,300,300,交易成功,{OLD},100", options=as_of(BALANCE))
        self.load(REFUNDS, f"31000100,1001,{OLD},{OLD},{BEFORE},b,60,退款成功")
        self.assertEqual(self.spent("tmall:b"), 200)
        self.load(REFUNDS, f"31000100,1002,{OLD},{AFTER},{AFTER},b,30,退款成功")
        self.assertEqual(self.spent("tmall:b"), 170)
        self.load(TAOBAO, f"31000100,b,300,300,交易成功,{OLD},130", options=as_of(EXPORT))
        self.assertEqual(self.spent("tmall:b"), 170)

    def test_a_later_refund_equals_the_sum(self):
        self.load(TAOBAO, f"31000110,b2,300,300,交易成功,{OLD},50", options=as_of(BALANCE))
        self.load(REFUNDS, f"31000110,1002,{OLD},{AFTER},{AFTER},b2,50,退款成功")
        self.assertEqual(self.spent("tmall:b2"), 200)

    def test_a_payment_in_unix_time_moves_its_order_only_to_another_day(self):
        made = int(time.time()) // 86400 * 86400 - 9 * 86400 + 4 * 3600
        self.load("订单号,会员卡号,下单时间,付款时间,实付金额", f"SO310001,G2,{made},{made + 60},5",
                  f"SO310002,G2,{made},{made + 86400},5")
        items = self.cluster.json("history", "member:G2")["items"]
        self.assertEqual([item["ts"] // 1000 for item in items], [made + 86400, made])

    def test_nothing_shows_whether_taobaos_amount_is_net(self):
        self.stops("sums that were paid back", "订单编号,买家会员名,买家实付金额,订单状态,订单创建时间,退款金额",
                   f"31000200,c,300,交易成功,{OLD},100")

    def test_a_listed_refund_counts_from_its_end(self):
        for n, total in enumerate((0, 200)):
            self.open_balance("会员卡号,淘宝账号", f"D{n},d{n}")
            self.load(TAOBAO, f"3100030{n},d{n},310,310,交易成功,{OLD},{total}")
            self.load(REFUNDS, f"3100030{n},22001,{OLD},{BEFORE},{AFTER},d{n},200,退款成功")
            self.assertEqual(self.points(f"member:D{n}"), 800)

    def test_a_refunded_sum_has_its_own_time(self):
        cases = {"E1": ("部分退款", 200, AFTER, 800), "E2": ("部分退款", 200, BEFORE, 1000),
                 "E3": ("已退款", 500, AFTER, 500), "E4": ("已退款", 500, BEFORE, 1000), "E5": ("已完成", 0, "", 1000)}
        for who in cases:
            self.open_balance("会员卡号", who)
        self.load("订单号,会员卡号,下单时间,实付金额,订单状态,退款金额,退款时间",
                  *(f"SO2000{who},{who},{OLD},500,{state},{back},{when}"
                    for who, (state, back, when, _) in cases.items()))
        self.assertEqual([self.points(f"member:{who}") for who in cases], [case[3] for case in cases.values()])

    def test_a_suborder_is_refunded_after_the_balance(self):
        self.open_balance("会员卡号,手机号", "F1,13900010001")
        for state, when in (("已发货,-", BALANCE), ("已关闭,退款成功", EXPORT)):
            self.load("主订单编号,子订单编号,商家编码,商品数量,订单应付金额,订单提交时间,订单状态,售后状态,买家手机号",
                      f"69000001,69000011,N1,1,280,{OLD},已发货,-,13900010001",
                      f"69000001,69000012,D1,1,90,{OLD},{state},13900010001", options=as_of(when))
        self.assertEqual((self.spent("member:F1"), self.points("member:F1")), (280, 910))

    def test_a_lines_own_status_says_that_it_is_refunded(self):
        self.open_balance("会员卡号", "F2")
        for state, when in (("已发货", BALANCE), ("已退款", EXPORT)):
            self.load("订单号,商品编码,数量,实付金额,下单时间,订单状态,会员卡号", f"69000002,N1,1,280,{OLD},已发货,F2",
                      f"69000002,D1,1,90,{OLD},{state},F2", options=as_of(when))
        self.assertEqual((self.spent("member:F2"), self.points("member:F2")), (280, 910))

    def test_an_order_is_paid_after_the_balance(self):
        head = "订单号,会员卡号,下单时间,付款时间,实付金额,订单状态"
        self.open_balance("会员卡号", "G1")
        self.load(head, f"SO300001,G1,{OLD},,70,已发货")  # it is paid on delivery
        self.load(head, f"SO300001,G1,{OLD},{AFTER},70,已完成", f"SO300002,G1,{OLD},{AFTER},500,已付款",
                  f"SO300003,G1,{OLD},{BEFORE},9,已付款")
        self.assertEqual((self.spent("member:G1"), self.points("member:G1")), (579, 1570))

    def test_an_exchange_at_a_till(self):
        self.load(TILL, f"XS400001,{OLD},销售,,H1,N1,2,600", f"HH400001,{AFTER},换货,XS400001,H1,N1,-1,-300",
                  f"HH400001,{AFTER},换货,XS400001,H1,N2,1,350")
        self.assertEqual(self.spent("member:H1"), 650)


class BuyersTest(Files):
    def test_refunds_find_orders_that_came_without_receipts(self):
        self.assertNotIn("walk_ins", self.load(TILL, f"XS500001,{OLD},销售,,M1,N1,2,600",
                                               f"XS500002,{OLD},销售,,M2,N1,1,370"))
        for _ in range(2):
            self.load(TILL, f"XS500003,{AFTER},销售,,M3,N1,1,100", f"TH500001,{AFTER},退货,XS500001,,N1,-1,-300")
            self.load("售后编号,订单编号,申请时间,售后方式,售后状态,订单金额,退款金额",
                      f"202612091,XS500002,{AFTER},仅退款,退款成功,370.00,70.00")
            self.assertEqual([(self.spent(who), self.points(who)) for who in ("member:M1", "member:M2")],
                             [(300, 300), (300, 300)])
        early = "售后编号,订单编号,申请时间,售后状态,退款金额", f"202612092,XS500004,{AFTER},退款成功,30.00"
        self.load(*early)
        self.load(TILL, f"XS500004,{OLD},销售,,M4,N1,1,100")
        self.assertEqual(self.spent("member:M4"), 70)


class AmountsTest(Files):
    def test_change_is_not_paid(self):
        self.load("流水号,会员卡号,交易时间,应收金额,实收金额,找零,支付方式", f"20260001,A1,{OLD},86.00,100.00,14.00,现金",
                  f"20260002,A1,{OLD},45.50,50.00,4.50,现金", f"20260003,A1,{OLD},200.00,200.00,0.00,微信")
        self.assertEqual(self.spent("member:A1"), 331.5)
        self.load("流水号,会员卡号,交易时间,应收金额,实收金额,找零", f"20260004,A2,{OLD},80,80,20")
        self.load("流水号,会员卡号,交易时间,实收金额,找零", f"20260005,A2,{OLD},45.50,4.50")
        self.assertEqual(self.spent("member:A2"), 125.5)
        self.stops("before the change", "流水号,会员卡号,交易时间,实收金额,找零", f"20260006,A2,{OLD},100,14")

    def test_a_payment_from_a_balance_is_paid(self):
        self.load("订单号,商品ID,订购数量,下单时间,京东价,订单金额,结算金额,余额支付,应付金额,订单状态,下单帐号",
                  f"300000000002,1002,2,{OLD},110.00,220.00,200.00,50.00,150.00,完成,jd_ben")
        self.assertEqual(self.spent("customer:jd_ben"), 200)

    def test_a_discount_beside_prices(self):
        head = "单据编号,会员卡号,销售时间,商品编码,数量,单价,优惠金额"
        self.load(head, f"XS600001,B1,{OLD},N1,1,300,60", f"XS600001,B1,{OLD},N2,2,200,100",
                  f"XS600002,B1,{OLD},N1,1,300,0")
        self.load(head.replace("单价", "成交价"), f"XS600003,B1,{OLD},N1,1,240,60")
        self.assertEqual(self.spent("member:B1"), 1080)
        self.stops("count at their prices", head, f"XS600004,B1,{OLD},N1,1,300,60", f"XS600004,B1,{OLD},N2,2,200,60")

    def test_the_greatest_category(self):
        for name in ("大类", "大类名称", "商品大类", "一级分类", "一级类目", "类别名称"):
            _, said = self.send([f"单据编号,会员卡号,销售时间,商品编码,小类,{name},数量,成交金额",
                                 f"XS700001,C1,{OLD},N1,衬衫,上装,1,240"], "--preview")
            self.assertIn(f"{name}: line category", said)

    def test_a_footer_is_no_order(self):
        self.load("单据编号,会员卡号,销售时间,商品编码,数量,金额", f"XS800001,D1,{OLD},N1,1,300", "总计,,,,1,300",
                  "制表人：小王,,,打印时间：2026-12-02,,", "审核人：小李,,打印时间：2026-12-02,,,")
        self.assertEqual(self.spent("member:D1"), 300)

    def test_short_numbers_beside_returns(self):
        self.load("门店名称,单据号,销售时间,类型,原单号,会员卡号,实收金额", f"静安店,XS001,{OLD},销售,,E1,100",
                  f"西湖店,XS003,{BEFORE},销售,,,70", f"静安店,TH001,{AFTER},退货,XS001,E1,-50")
        self.assertEqual((self.spent("member:E1"), self.spent("receipt:XS003")), (50, 70))

    def test_balances_with_decimals(self):
        self.load("会员卡号,积分", "F1,120.50", "F2,80.00", "F3,33.8", options=as_of(BALANCE))
        self.assertEqual([self.points(f"member:F{n}") for n in (1, 2, 3)], [120, 80, 33])

    def test_a_small_list_keeps_its_identities(self):
        for rows in (("G1,13900020001", "G1,13900020002"),
                     ("G2,13900020003", "G3,13900020003", "G4,13900020004", "G5,13900020004")):
            _, said = self.send(["会员卡号,手机号", *rows], "--preview")
            self.assertRegex(said, "会员卡号: id member.*\n  手机号: id phone")
