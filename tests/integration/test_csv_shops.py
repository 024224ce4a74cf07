"""Shops' own exports with --guess, and files that come again (docs/csv.md)."""
import json
import os
import re
import unittest

from harness import PATIENT, Cluster
from marks import promise
from shop_exports import DAY, EXPORTS, T
from test_sdks import CASES, shipped_schema, small_schema

KEYLESS = "accept: {no_key: yes}\n"


class ShopTest(unittest.TestCase):
    """The tests share a cluster, and each has its own people."""

    schema = small_schema()

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, schema=cls.schema).start()
        cls.addClassCleanup(cls.cluster.stop)

    def run_import(self, text, mapping=None, *options):
        path = os.path.join(self.cluster.folder, "map.yml")
        with open(path, "w", encoding="utf-8") as f:
            f.write(mapping or "")
        how = ("--map", path) if mapping else ("--guess", "--yes")
        return self.cluster.ctl("import", "-", *how, *options, *PATIENT, data=text, check=False)

    def load(self, text, mapping=None):
        out = self.run_import(text, mapping, "--json")
        self.assertEqual(out.returncode, 0, out.stderr)
        return json.loads(out.stdout)

    def preview(self, text, mapping=None):
        out = self.run_import(text, mapping, "--preview")
        return out.stdout + out.stderr

    def get(self, key):
        return self.cluster.json("get", key)

    def figures(self, key):
        metric = self.get(key)["metrics"].get("order", {})
        return metric.get("count", 0), metric.get("sums", {}).get("amount", 0)


class ExportsTest(ShopTest):
    schema = shipped_schema()

    @promise("connected")
    def test_exports_come_in_as_they_are(self):
        self.maxDiff = None
        for name, export in EXPORTS.items():
            with self.subTest(name):
                out = self.run_import(export.text())
                mapping = out.stdout.partition("\nsent ")[0]
                roles = dict(re.findall(r'^  "?([^:]*?)"?: (?!skip|\{)(.*?)(?:  # .*)?$', mapping, re.MULTILINE))
                self.assertEqual(roles, export.roles())
                self.assertIn(export.more, out.stdout)
                if export.settle:
                    self.assertIn("nothing was sent: 1 stop is open", out.stderr)
                    self.assertIn(export.settle, out.stdout)
                    out = self.run_import(export.text(), f"{mapping}{export.settle}\n")
                self.assertEqual(out.returncode, 1 if export.stops else 0, out.stderr)
                self.assertIn(export.stops, out.stderr)
                self.assertEqual({key: self.figures(key) for key in export.orders}, export.orders)


class GuessTest(ShopTest):
    def test_it_stops_where_it_would_make_empty_people(self):
        before = self.cluster.stats()["profiles"]
        for text, reason in (
                (f"订单号,下单时间,实付金额\nA1,{T},5\n", "names no buyer"),
                (f"订单号,买家会员名,下单时间,实付金额\nA1,t**1,{T},5\n", "names no buyer"),
                (f"订单号,收货人,手机号,下单时间,实付金额\nA1,甲,13900400001,{T},5\n", "names no buyer"),
                ("订单号,会员号,实付金额\nA1,e1,5\n", "no column says when"),
                ("客户手机号,城市\n139****0001,上海\n", "no column is an identity"),
                ("M1,张三,13900400002,上海\nM2,李四,13900400003,杭州\n", "no head line"),
                ("ann@example.com,member\nbob@example.com,member\n", "no head line")):
            out = self.run_import(text)
            self.assertEqual(out.returncode, 1, text)
            self.assertIn(reason, out.stderr)
            self.assertNotIn("1390040", out.stdout + out.stderr)
        self.assertEqual(self.cluster.stats()["profiles"], before)

    def test_a_brands_own_file_is_no_marketplaces(self):
        shown = self.preview(f"订单号,手机号,天猫ID,会员昵称,宝贝生日,下单时间,金额\nA,13900430001,t1,小鱼,,{T},5\n")
        self.assertIn("# line 2:  phone:+8613900430001  tmall:t1  event order", shown)

    def test_an_account_stays_with_its_marketplace(self):
        self.assertIn("# line 2:  customer:j1\n", self.preview("宝贝种类,京东PIN\n1,j1\n"))
        self.assertIn("# line 2:  tmall:AAE1\n", self.preview("用户名,ouid\nann,AAE1\n"))

    def test_of_two_member_columns_the_first_counts(self):
        summary = self.load("会员ID,会员卡号,城市\n8801,K5501,上海\n")
        self.assertEqual((summary["refused_links"], self.get("member:8801")["identities"]), (0, {"member": ["8801"]}))

    def test_equal_amounts_of_two_lines_both_count(self):
        self.load(f"订单号,会员号,下单时间,商品编码,单价,实付金额\nA,two,{T},N1,50,50\nA,two,{T},N2,50,50\n")
        self.assertEqual(self.figures("member:two"), (1, 100))

    def test_the_shared_files(self):
        def run(name, *how):
            path = os.path.join(CASES, "files", name)
            return self.cluster.ctl("import", path, *(how or ("--guess", "--yes")), *PATIENT, check=False)

        for name in ("remap-members", "remap-orders"):
            run(f"{name}.csv")
            self.assertEqual(run(f"{name}.csv", "--map", os.path.join(CASES, "files", f"{name}.yml")).returncode, 0)
        for name in ("taobao-orders", "walk-ins", "shopify-name", "birthdays", "points-grouped", "tag-lists"):
            self.assertEqual(run(f"{name}.csv").returncode, 0, name)
        self.assertEqual(self.get("member:R1")["traits"], {"birth": "1990-05-21", "city": "上海"})
        expected = {"order:A1": (1, 100), "tmall:tb88001": (2, 119.8), "phone:13900210003": (1, 100),
                    "email:anna@example.com": (1, 59.9)}
        self.assertEqual({key: self.figures(key) for key in expected}, expected)
        self.assertIn("line 3: no identity", run("youzan-customers.csv").stderr)
        self.assertEqual(self.get("phone:13900290001")["counters"], {"points": 200, "growth": 12})
        self.assertIn("names no buyer", run("douyin-orders.csv").stderr)
        self.assertIn("no head line", run("no-head.csv").stderr)


class MeaningTest(ShopTest):
    """Files in which a column changes what a row means."""

    def test_a_payment_bill_has_payers_orders_and_refunds(self):
        rows = [(1, "SUCCESS", 0, 0, "", 100), (2, "SUCCESS", 0, 0, "", 200), (1, "REFUND", "R1", 30, "SUCCESS", 0),
                (2, "REFUND", "R2", 50, "PROCESSING", 0)]
        self.load("交易时间,设备号,微信订单号,商户订单号,用户标识,交易类型,交易状态,货币种类,商户退款单号,退款金额,退款状态,订单金额\n" + "".join(
            f"`{T},`T01,`42{n:026},`WX{n},`o{n:027},`JSAPI,`{state},`CNY,`{refund},`{back}.00,`{made},`{paid}.00\n"
            for n, state, refund, back, made, paid in rows))
        self.assertEqual([self.figures(f"openid:o{n:027}") for n in (1, 2)], [(1, 70), (1, 200)])

    def test_a_return_lowers_the_sale_that_it_names_and_is_never_an_order(self):
        for member, number, sale, back, expected in (
                ("tr1", "TH2600007", "XS2600101", "-1,-100", (1, 300)),
                ("tr2", "TH2600007", "XS2600101", "4,400", (0, 0)),
                ("tr3", "TH2600007", "", "1,100", None), ("tr4", "XS2600101", None, "1,100", (1, 300)),
                ("tr5", "TH2600007", None, "1,100", None)):
            head, empty, named = ("", "", "") if sale is None else (",原单号", ",", f",{sale}")
            text = (f"单据编号,单据类型,会员卡号,交易时间,商品编码,数量,实收金额{head}\n"
                    f"XS2600101,销售,{member},{T},A1,4,400{empty}\n"
                    f"{number},退货,{member},{DAY} 11:00:00,A1,{back}{named}\n")
            if expected is None:
                self.assertIn("returns that name no sale", self.preview(text), member)
                continue
            self.load(text.replace("XS26", f"XS{member[-1]}6"))
            self.assertEqual(self.figures(f"member:{member}"), expected, member)

    def test_a_closed_receipt_is_a_sale_however_few_they_are(self):
        self.load(f"Date,Receipt number,Receipt type,Net sales,Email,Status\n{T},1-1001,Sale,9,lv@example.com,Closed\n"
                  f"{T},1-1001,Refund,-2,lv@example.com,Closed\n{T},1-1003,Sale,5,lv@example.com,Cancelled\n")
        self.assertEqual(self.figures("email:lv@example.com"), (1, 7))

    def test_of_after_sales_cases_only_refunds_lower_an_order(self):
        self.load(f"订单号,会员号,下单时间,实付金额\nE1,as1,{T},200\n")
        self.load("退款编号,订单号,会员号,售后类型,退款状态,申请时间,退款金额\n"
                  f"S1,E1,as1,补发,售后完成,{T},\nS2,E1,as1,换货,换货成功,{T},200\nS3,E1,as1,退货退款,退款成功,{T},50\n")
        self.assertEqual(self.figures("member:as1"), (1, 150))
        for _ in range(2):
            self.load(f"订单号,会员号,退款时间,退款金额\nE1,as1,{T},10\nE1,as1,{DAY} 11:00:00,5\n")
            self.assertEqual(self.figures("member:as1"), (1, 135))

    def test_the_key_does_not_depend_on_the_file(self):
        first = f"店铺名称,订单号,会员号,下单时间,实付金额\n旗舰店,100231,sh1,{T},300\n"
        self.load(first)
        self.load(f"{first}奥莱店,100231,sh2,{DAY} 11:00:00,80\n")
        self.assertEqual([self.figures(f"member:sh{i}") for i in (1, 2)], [(1, 300), (1, 80)])

    def test_a_ledger_adds_up_and_a_day_gets_its_clock(self):
        text = f"会员卡号,日期,时间,变动类型,成长值,变动后成长值\npl1,{DAY},11:30:00,赠送,100,100\npl1,{DAY},12:00:00,赠送,50,150\n"
        self.assertIn(f"{DAY}T11:30:00", self.preview(text))
        self.load(text)
        self.assertEqual(self.get("member:pl1")["counters"], {"growth": 150})

    def test_deposits_and_failed_purchases_do_not_count(self):
        self.load("订单号,会员号,下单时间,订单状态,订单金额,已付定金\n" + "".join(
            f"Y{i},pre,{T},{status},1000,100\n"
            for i, status in enumerate(("已完成", "已付定金", "待付尾款", "尾款未付", "拼团失败", "已拒收"))))
        self.assertEqual(self.figures("member:pre"), (1, 1000))

    def test_the_last_row_of_a_long_file_decides(self):
        rows = "".join(f"lg{i},01/02/1990,{'x' * 200}\n" for i in range(6000))
        self.assertIn("dates: dmy\n", self.preview(f"member,birth,note\n{rows}lg,13/02/1990,\n"))

    def test_a_gender_gets_the_clusters_word(self):
        self.cluster.events([{"ids": {"member": "ge1"}, "traits": {"gender": "female"}}])
        self.cluster.wait(lambda: self.cluster.count('gender = "female"') == 1, "the index has her")
        self.load("会员号,性别,手机号\nge2,女,13900450001/13900450002\n")
        person = self.get("member:ge2")
        self.assertEqual((person["traits"], len(person["identities"]["phone"])), ({"gender": "female"}, 2))


class CellsTest(ShopTest):
    def test_a_walk_in_is_nobody_by_any_way(self):
        rows = [("散客", "13900410001"), ("散客", "13900410002"), ("非会员", ""), ("w1", ""), ("Walk-in", "")]
        out = self.run_import("订单号,会员卡号,手机号,下单时间,实付金额\n" + "".join(
            f"P{i},{card},{phone},{T},5\n" for i, (card, phone) in enumerate(rows)))
        self.assertIn("accepted 3, duplicates 0, rejected 0, refused links 2", out.stdout)
        self.assertIn("3 counted (15.00) + 2 left out (10.00)", out.stdout)
        self.assertEqual(out.returncode, 0)
        self.cluster.events([{"ids": {"member": " 散客", "phone": "13900410002"}}])
        self.assertEqual(self.get("phone:13900410002")["identities"], {"phone": ["+8613900410002"]})
        # It is still a valid name, for the profiles of earlier releases.
        self.assertIn("not found", self.cluster.ctl("get", "member:散客", check=False).stderr)

    def test_an_unreadable_trait_refuses_its_row(self):
        text = "member,birth,city\nb1,1990-13-45,上海\nb2,未知,上海\nb3,1990-05-20T16:00:00.000Z,上海\n"
        out = self.run_import(text, "columns: {member: id member, birth: trait birth, city: trait city}\n")
        self.assertEqual(out.returncode, 1)
        self.assertRegex(out.stderr, r"(?m)^line 2:2: birth: ")
        self.assertEqual([self.get(f"member:b{i}")["traits"].get("birth") for i in (2, 3)], [None, "1990-05-21"])
        self.assertIn("not found", self.cluster.ctl("get", "member:b1", check=False).stderr)

    def test_lists_as_programs_write_them(self):
        cells = {'"Customer","V, IP"': ["Customer", "V, IP"], '["vip", "\\u65b0"]': ["vip", "新"], "[]": [],
                 '{vip,"a b"}': ["a b", "vip"], "['x', 'y']": ["x", "y"], "[VIP]": ["[VIP]"]}
        self.load("member,tags\n" + "".join('t{},"{}"\n'.format(i, c.replace('"', '""')) for i, c in enumerate(cells)))
        self.assertEqual([sorted(self.get(f"member:t{i}")["tags"]) for i in range(len(cells))], list(cells.values()))

    def test_the_preview_shows_what_will_be_refused(self):
        rows = [f"A{i},p{i},{T},5,CNY\n" for i in range(12)]
        rows += ["B,p1,1970-01-01,5,CNY\n", "C,p1,2099-01-01,5,CNY\n", f"D,p1,{T},5,USD\n", f"E,p*,{T},5,CNY\n",
                 f"A1,p1,{T},5,CNY\n", f"F,p2,{T},5,人民币\n"]
        text = "订单号,会员号,下单时间,实付金额,币种\n" + "".join(rows)
        shown = self.preview(text)
        self.assertIn("# 5 of 18 would be refused", shown)
        self.assertCountEqual(re.findall(r"# line (\d+):  REFUSED", shown),
                              re.findall(r"line (\d+):", self.run_import(text).stderr))

    def test_a_misspelt_amount_is_not_called_too_large(self):
        for amount, hint in (("12O", "such as 1234.5"), ("12000000000000", "within ±9e12")):
            line = {"ids": {"member": "o"}, "event": {"name": "order", "order_no": "A", "amount": amount}}
            self.assertIn(hint, self.cluster.ctl("import", "-", data=json.dumps(line), check=False).stderr)


class AgainTest(ShopTest):
    LIST = "columns: {member: id member, city: trait city, news: tag news, labels: tags}\n"

    def test_a_repeated_list_does_not_subscribe_again(self):
        head = "member,city,news,labels\n"
        self.load(head + "lu,苏州,yes,vip\nmo,无锡,no,\nni,无锡,yes,\n", self.LIST)
        self.cluster.events([{"message_id": "stop", "ids": {"member": "lu"}, "tags": {"remove": ["news", "vip"]}}])
        second = head + "lu,上海,yes,vip;gold\nmo,无锡,yes,\nni,无锡,no,\n"
        self.assertEqual(self.load(second, self.LIST)["tags_withheld"], 2)
        self.assertEqual([self.get(f"member:{m}")["tags"] for m in ("lu", "mo", "ni")], [["gold"], ["news"], []])
        self.assertEqual(self.get("member:lu")["traits"], {"city": "上海"})
        self.load(second, self.LIST + "tags_again: true\n")
        self.assertCountEqual(self.get("member:lu")["tags"], ["gold", "news", "vip"])

    def test_the_later_row_of_a_list_wins(self):
        self.load("member,city,news,labels\nrow,,yes,\nrow,,no,\n", self.LIST)
        self.assertEqual(self.get("member:row")["tags"], [])

    def test_a_corrected_mapping_applies_and_counts_nothing_twice(self):
        for member, first in (("r1", ""), ("r2", ", n: add growth"), ("r3", ", at: time"),
                              ("r4", ", at: time, n: add growth")):
            text = f"m,at,n,c,t\n{member},{DAY},7,上海,vip\n"
            second = ", n: add growth, c: trait city, t: tags" + (", at: time" if "time" in first else "")
            for columns in (first, second, second):
                self.load(text, f"{KEYLESS}columns: {{m: id member{columns}}}")
            person = self.get(f"member:{member}")
            self.assertEqual((person["traits"], person["counters"], person["tags"]),
                             ({"city": "上海"}, {"growth": 7}, ["vip"]), first)

    def test_a_row_that_release_0_2_imported_does_not_count_again(self):
        self.cluster.events([{"message_id": "csv-a54361b8f8a304a1-1", "ids": {"member": "old1"},
                              "counters": {"points": 7}, "event": {"name": "order", "amount": 100}}])
        text = "会员号,下单时间,订单号,金额,获得积分,所在地\nold1,2026-12-01 10:00:00,A1,100,7,上海\n"
        columns = "会员号: id member, 订单号: field order_no, 金额: field amount, 获得积分: add points, 所在地: trait city"
        mapping = f"event: order\ncolumns: {{{columns}}}\naccept: {{no_time 下单时间: yes}}"
        self.assertEqual(self.load(text, mapping)["duplicates"], 1)
        person = self.get("member:old1")
        self.assertEqual((person["counters"], person["traits"]), ({"points": 7}, {"city": "上海"}))

    def test_the_same_file_again_undoes_nothing(self):
        text, mapping = "m,n,c\ns1,7,上海\n", KEYLESS + "columns: {m: id member, n: add growth, c: trait city}"
        self.load(text, mapping)
        self.cluster.events([{"message_id": "moved", "ids": {"member": "s1"}, "traits": {"city": "杭州"}}])
        self.assertIn("accepted 0, duplicates 1,", self.run_import(text, mapping).stdout)
        self.assertEqual(self.get("member:s1")["traits"], {"city": "杭州"})

    def test_a_corrected_mapping_gives_orders_their_amounts(self):
        text = f"no,m,at,sum,n\nA9,k1,{DAY},100,7\n"
        for columns in ("no: field order_no", "no: id order, sum: field amount"):
            self.load(text, f"event: order\ncolumns: {{m: id member, at: time, n: add growth, {columns}}}\n"
                            "accept: {no_amount: yes}")
        self.assertEqual((self.figures("order:A9"), self.get("member:k1")["counters"]), ((1, 100), {"growth": 7}))

    def test_an_order_counts_from_its_payment_to_its_refund(self):
        steps = (("等待买家付款", 1), ("买家已付款，等待卖家发货", 2), ("退款中", 2), ("部分退款成功", 2),
                 ("已发货，退款成功", 1), ("交易成功", 1))
        for status, count in steps:
            summary = self.load(f"订单号,会员号,下单时间,实付金额,订单状态\nA,u1,{T},5,{status}\nB,u1,{T},5,已完成\n")
            self.assertEqual((summary["unpaid"], self.figures("member:u1")[0]), (status == "等待买家付款", count), status)

    def test_a_correction_wins_over_a_value_of_the_same_time(self):
        for member, more, event in (("t1", "", ""), ("t2", ", n: add growth", ""),
                                    ("t3", ", no: field order_no, n: field amount", "event: order")):
            text = f"m,at,no,n,a,b,c\n{member},{T},A,7,Wuxi,Suzhou,Anqing\n"
            for column, city in (("a", "Wuxi"), ("a", "Wuxi"), ("b", "Suzhou"), ("c", "Anqing")):
                self.load(text, f"{KEYLESS}columns: {{m: id member, at: time, {column}: trait city{more}}}\n{event}")
                self.assertEqual(self.get(f"member:{member}")["traits"], {"city": city}, member)

    def test_a_correction_loses_to_a_later_value(self):
        text = f"m,at,a,b\nt4,{T},Wuxi,Suzhou\n"
        self.load(text, "columns: {m: id member, at: time, a: trait city}")
        self.cluster.events([{"ids": {"member": "t4"}, "ts": f"{DAY}T10:00:00.001", "traits": {"city": "Anqing"}}])
        self.load(text, "columns: {m: id member, at: time, b: trait city}")
        self.assertEqual(self.get("member:t4")["traits"], {"city": "Anqing"})

    def test_rows_that_add_to_counters_are_told(self):
        text, mapping = "m,n\nadd1,7\nadd2,\n", KEYLESS + "columns: {m: id member, n: add growth}\n"
        self.assertIn("counters: changed by 1 event\n", self.run_import(text, mapping).stdout)
        self.assertEqual([self.load(text, mapping + more)["rows_added"] for more in ("", "key: [m]")], [0, 1])

    def test_the_refunded_sum_of_a_later_export_replaces_the_earlier(self):
        for refunded, is_old, expected in (("0", False, (1, 100, 50)), ("20.00", False, (1, 80, 40)),
                                           ("20", False, (1, 80, 40)), ("-30", False, (1, 70, 35)),
                                           ("20", True, (1, 70, 35)), ("100", False, (0, 0, 0))):
            out = self.run_import(f"订单号,会员号,下单时间,实付金额,退款金额,获得积分\nA,back,{T},100,{refunded},50\n")
            self.assertEqual((out.returncode, "an earlier version" in out.stderr), (is_old, is_old), out.stderr)
            self.assertEqual((*self.figures("member:back"), self.get("member:back")["counters"].get("points", 0)),
                             expected, refunded)

    def test_an_order_that_is_refunded_in_full_counts_no_more(self):
        self.load("订单号,订单状态,订单创建时间,订单实付金额,买家手机号,订单退款状态,订单已退款金额\n"
                  f"E1,交易完成,{T},70,13900440001,退款成功,70\nE2,交易完成,{T},50,13900440001,部分退款成功,5\n")
        self.assertEqual(self.figures("phone:13900440001"), (1, 45))

    def test_only_a_refund_that_was_made_counts(self):
        def refunds(states, head="退款状态"):
            return f"订单号,退款编号,会员号,下单时间,退款金额,订单状态,{head}\n" + "".join(
                f"A,R{i},rf,{T},{2 ** i},交易关闭,{state}\n" for i, state in enumerate(states))

        self.load(f"订单号,会员号,下单时间,实付金额\nA,rf,{T},1000\n")
        first = refunds(("退款成功", "买家已经申请退款，等待卖家同意", "卖家拒绝退款", "退款关闭", "succeeded", "failed", "退款中"))
        self.assertIn("status that is not understood", self.run_import(first.replace("退款中", "?!")).stdout)
        self.assertIn("LEFT OUT: the refund was not made", self.preview(first))
        self.assertEqual((self.load(first)["refunds_not_made"], self.figures("member:rf")), (4, (1, 1000 - 1 - 16)))
        for text in (refunds(("退款成功", "同意退款，退款成功", "已退款", "退款关闭", "canceled", "退款中"), "状态"), first):
            self.load(text)
            self.assertEqual(self.figures("member:rf"), (1, 1000 - 1 - 2 - 4))
        own = "event: order\ncolumns: {订单号: field order_no, 退款编号: refund, 会员号: id member, 退款金额: field amount, "
        shown = self.preview(refunds(("退款成功", "等待退货", "9")), own + "退款状态: void 9}")
        self.assertRegex(shown, r"line 2:.*amount=1  .refund=R0\n# line 3:  LEFT OUT.*\n# line 4:.*void=1")
        self.assertIn("states of these refunds are codes", self.run_import(refunds("12")).stderr)

    def test_a_repeated_list_does_not_tick_an_element_again(self):
        mapping = "columns: {m: id member, c: trait city, i: trait interests}\n"
        self.load("m,c,i\nel,无锡,茶;棋\n", mapping)
        self.cluster.events([{"ids": {"member": "el"}, "traits": {"interests": {"set": ["茶"]}}}])
        second = "m,c,i\nel,苏州,茶;棋;书\n"
        self.assertEqual(self.load(second, mapping)["tags_withheld"], 1)
        traits = self.get("member:el")["traits"]
        self.assertEqual((traits["city"], set(traits["interests"])), ("苏州", {"茶", "书"}))
        self.load(second, mapping + "tags_again: true")
        self.assertCountEqual(self.get("member:el")["traits"]["interests"], "茶棋书")


class CorrectionTest(ShopTest):
    RIGHT = "m: id member, at: time, sum: field amount"

    def orders(self, buyer, columns, *options, status="是"):
        text = f"no,m,at,sum,fee,s\nA,{buyer},{T},60,6,{status}\n"
        lines = "".join(f"  {c}\n" for c in ("no: field order_no", *columns.split(", ")))
        return self.run_import(text, f"event: order\ncolumns:\n{lines}", *options)

    def test_a_mapping_can_go_back_or_undo_a_cancellation(self):
        for buyer, wrong, advice in (("c1", "m: id member, at: time, fee: field amount", "an earlier version.*--as-of"),
                                     ("c2", self.RIGHT + ", s: void", "add --correct")):
            self.orders(buyer, self.RIGHT)
            self.orders(buyer, wrong)
            mistaken = self.figures(f"member:{buyer}")
            again = self.orders(buyer, self.RIGHT)
            self.assertRegex(again.stdout + again.stderr, advice)
            self.assertEqual(self.figures(f"member:{buyer}"), mistaken)
            self.orders(buyer, self.RIGHT, "--correct")
            self.orders(buyer, wrong)
            self.assertEqual(self.figures(f"member:{buyer}"), (1, 60))
            self.cluster.events([{"ids": {"member": buyer}, "event": {"name": "order", "order_no": "A", "amount": 9}}])
            self.assertEqual(self.figures(f"member:{buyer}"), (1, 9))
        self.assertEqual(self.orders("c1", "m: id member, at: updated", "--correct").returncode, 2)

    def test_traits_can_go_back_and_nothing_counts_twice(self):
        for member, more in (("g1", ""), ("g2", ", at: time"), ("g3", ", at: time, n: add growth")):
            for column, *options in (("a",), ("b",), ("a", "--correct")):
                self.run_import(f"m,at,n,a,b\n{member},{T},7,Suzhou,Wuxi\n",
                                f"{KEYLESS}columns: {{m: id member, {column}: trait city{more}}}", *options)
            self.assertEqual(self.get(f"member:{member}")["traits"], {"city": "Suzhou"}, member)
        self.assertEqual(self.get("member:g3")["counters"], {"growth": 7})

    def test_an_order_moves_to_another_namespace_as_the_manual_says(self):
        wrong = self.RIGHT.replace("member", "tmall")
        self.orders("c3", wrong)
        self.orders("c3", wrong.replace("time", "void *"), "--correct")
        self.orders("c3", self.RIGHT, "--correct")
        self.assertEqual((self.figures("tmall:c3"), self.figures("member:c3")), ((0, 0), (1, 60)))

    def test_the_words_of_a_mapping_may_come_from_an_input_method(self):
        def shown(words, status):
            return self.orders("w", f"{self.RIGHT}, s: void {words}", "--preview", status=status).stdout

        for words, status in (("撤单；退货", "退货"), ("撤单、退货", "撤单"), ("４ ； ５", "5"), ("＊", "x"),
                              ("（删）Done", "(删)done"), ("已发货，退货", "已发货，退货")):
            self.assertIn(".void=1", shown(words, status), words)
        for words in ("撤单，退货", "撤单 退货", "“退货”", "作废;撤单/退货"):
            self.assertIn("only a part of a word", shown(words, "退货"), words)
        for words, status in (("已发货，退货;", "已发货"), ("-1;12", "1"), ("已退货", "退货")):
            self.assertNotRegex(shown(words, status), "void=|only a part of a word")
        self.assertIn("is one tag, with the character '，'",
                      self.preview("m,t\nw,1\n", "columns:\n m: id member\n t: tag a，b"))
        self.assertEqual([self.load("m,t\nw,a；b\nx,a\n", "columns: {m: id member, t: tags}\n" + more)["rows_unsplit"]
                          for more in ("", 'lists: "；"')], [1, 0])
