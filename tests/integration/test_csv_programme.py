"""Tables of a member programme, through oneidctl and the gateway (docs/reference/csv-mapping.md, csv-orders.md)."""
import datetime
import json
import os
import re
import unittest

import test_csv_shops
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster
from test_gateway_imports import TYPE, form

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: birth, type: date, birthday: true}
  - {name: points, type: counter, expires: {months: 12}}
  - {name: growth, type: counter}
  - {name: stars, type: counter}
currency: CNY
rates: {USD: 7}
consents: {marketing: [email, sms]}
events:
  order:
    key: [shop, order_no]
    key_default: {shop: a}
    charges: [shipping]
    fields: {shop: enum, order_no: text, amount: number, shipping: money}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: growth, of: line.amount, rate: 0.1, from: 2020-01-01, where: "sku = milk"}
"""
SOURCES = {"test": (KEY, ALL_RIGHTS), "till": ("till", ALL_RIGHTS, None, "write: [member]")}
NEWS = "columns:\n  会员号: id member\n  订阅: tag news\n"
TODAY = datetime.date.today()


def day(n):
    return str(TODAY + datetime.timedelta(n))


T = f"{day(-9)} 10:00:00"


class ProgrammeTest(test_csv_shops.ShopTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA, gateways=1, sources=SOURCES).start()
        cls.addClassCleanup(cls.cluster.stop)

    def summary(self, text, mapping=None, *options):
        out = self.run_import(text, mapping, *options)
        self.assertEqual(out.returncode, 0, out.stdout + out.stderr)
        return out.stdout

    def value(self, member, formula):
        (value,) = self.cluster.json("get", f"member:{member}", "--fields", f"({formula})")["measures"].values()
        return value

    def post(self, path, status=200, key=KEY, **fields):
        api = Described(self.cluster.gateway_ports[0], KEY)
        return api.post(path, form(**fields), headers=TYPE, status=status, key=key)

    def test_yes_no_yes_ends_with_yes(self):
        for member, weeks, more, options in (("wk1", "123", "", ()), ("wk2", "111", "", ()),
                                             ("wk3", "111", "", ("--group",)), ("wk4", "123", "  周: message_id", ())):
            for word, week in zip("是否是", weeks):
                self.summary(f"会员号,订阅,周\n{member},{word},{week}\n", NEWS + more, *options)
                self.assertEqual(self.get(f"member:{member}")["tags"], ["news"] * (word == "是"), member)
        self.load("会员号,订阅,周\nwk4,否,2\n", NEWS + "  周: message_id")
        self.assertEqual(self.get("member:wk4")["tags"], ["news"])

    def test_a_list_takes_back_only_its_own_no(self):
        for source, word, withheld in (("web", "否", 0), ("till", "是", 1), ("till", "是", 1), ("web", "是", 0)):
            summary = self.load(f"会员号,订阅\nown1,{word}\n", f"{NEWS}source: {source}")
            self.assertEqual(summary["tags_withheld"], withheld)
        self.assertEqual(self.get("member:own1")["tags"], ["news"])

    def test_an_erased_person_stays_away(self):
        self.cluster.events([{"message_id": "gone", "ids": {"member": "gone1"}}])
        self.cluster.ctl("erase", "member:gone1", "--yes")
        text = "会员号,订阅\nstay1,是\ngone1,是\n"
        self.assertIn("erased: 1 left out, because the person was erased: line 3", self.summary(text, NEWS))
        self.assertIn("= 1 counted + 1 left out\n", self.summary(text, NEWS + "reconcile: true"))
        summary = self.post("/v1/imports", file=text, mapping=NEWS)[-1]["summary"]
        self.assertEqual((summary["erased"], summary["rejected"]), (1, 0))
        self.assertEqual(self.cluster.ctl("get", "member:gone1", check=False).returncode, 1)
        self.load(text, NEWS + "revive_erased: true")
        self.assertEqual(self.get("member:gone1")["tags"], ["news"])

    def test_only_a_later_dated_yes_lifts_a_no(self):
        head = "会员号,短信订阅,授权时间,短信退订时间\n"
        for cells, holds in ((",", True), (f",{day(-9)}", False), (",", False), (f"{T},", False),
                             (f"{day(-8)},{day(-9)}", True)):
            self.load(f"{head}no1,是,{cells}\n")
            self.assertEqual(self.value("no1", "consent(marketing.sms)"), holds, cells)
        self.load(f"{head}no1,否,,\n")
        self.assertEqual(self.load(f"{head}no1,是,,\n")["consents_withheld"], 1)

    def test_a_no_counts_in_a_row_that_is_a_duplicate(self):
        mapping = "columns: {m: id member, id: message_id, c: consent marketing.sms}"
        for word in ("yes", "no"):
            self.load(f"m,id,c\ndup1,row1,{word}\n", mapping)
            self.assertEqual(self.value("dup1", "consent(marketing.sms)"), word == "yes")

    def test_members_come_with_last_days_and_lunar_birthdays(self):
        text = f"会员号,可用积分,成长值,积分到期日,生日,生日类型,短信订阅\nmem1,800,5,{day(20)},1990-02-30,农历,是\n"
        preview = self.post("/v1/imports/preview", file=text)
        row = preview["rows"][0]
        self.assertEqual((row["last_day"], row["consents"]), (day(20), [{"name": "marketing.sms", "given": True}]))
        self.post("/v1/imports", 403, "till", file=text,
                  mapping="columns: {会员号: id member, 短信订阅: optout marketing}")
        self.assertEqual(self.post("/v1/imports", file=text, mapping=preview["mapping"])[-1]["summary"]["ignored"], 0)
        person = self.get("member:mem1")
        self.assertEqual((person["traits"], person["counters"]),
                         ({"birth": "lunar:1990-02-30"}, {"points": 800, "growth": 5}))
        self.assertEqual(self.value("mem1", "expiring(points, 30d)"), 800)

    def test_a_refunded_sum_finds_the_order_of_its_shop(self):
        text = f"店铺名称,订单号,会员号,下单时间,实付金额,已退款金额\nb,72,two1,{T},300,100\na,72,two1,{T},80,0\n"
        new = self.load(text)["effects"]["orders"]["new"]["first"]
        self.assertEqual([order["key"] for order in new], ["b 72", "72"])
        self.assertEqual(self.figures("member:two1"), (2, 280))

    def test_a_refund_without_its_shop_is_named(self):
        self.load(f"店铺名称,订单号,会员号,下单时间,实付金额\nb,7,lost1,{T},40\n")
        text = f"退款单号,订单号,会员号,退款时间,退款金额\nR1,7,lost1,{T},40\n"
        self.assertRegex(self.preview(text, None), r'all rows belong to "?a"?\.\n.*\{field shop: NAME\}')
        self.assertIn("unmatched: 1 of the refunds found no order that counts: line 2", self.summary(text))
        mapping = ("event: order\nconstants: {field shop: b}\ncolumns: {退款单号: refund, 订单号: field order_no,"
                   " 会员号: id member, 退款时间: time, 退款金额: field amount}")
        for expected in ("cancelled orders: 1", "duplicates 1"):
            summary = self.summary(text, mapping)
            self.assertIn(expected, summary)
            self.assertNotIn("unmatched", summary)

    def test_a_second_balance_gets_advice(self):
        summary = self.summary("m,p\nlots1,100\nlots1,200\n", "columns: {m: id member, p: balance points}")
        self.assertIn("'add' in place of 'balance'", summary)

    def test_a_refused_row_tells_of_its_opt_out(self):
        out = self.run_import("m,p,c,o\nbad1,x,no,\nbad2,x,yes,\n,x,,yes\n",
                              "columns: {m: id member, p: add points, c: consent marketing.sms, o: optout marketing}"
                              "\nkey: [m]")
        self.assertEqual(re.findall(r"line (\d).*Its opt-out has not counted", out.stderr), ["4"])
        self.assertIn("opt-outs: 1 taken", out.stdout)

    def test_an_exchange_agrees_with_the_totals(self):
        text = "订单号,会员号,下单时间,商品编码,数量,金额,换货单号,获得积分\n" + "".join(
            f"7,swap1,{T},{cells}\n" for cells in ("S,1,200,,", "HAT,1,300,,", "S,-1,200,E1,0", "M,1,230,E1,0"))
        self.assertRegex(self.summary(text), r"net\D+530")
        self.assertEqual(self.figures("member:swap1"), (1, 530))

    def test_as_of_restores_a_cancelled_order(self):
        mapping = "event: order\ncolumns: {no: field order_no, m: id member, t: time, s: void, sum: field amount}"
        for ago, status in ((-3, "已完成"), (-2, "已取消"), (-1, "已完成"), (-2, "已取消")):
            text = f"no,m,t,s,sum\n%s,{T},{status},500\n"
            summary = self.summary(text % "U1,day1", mapping, "--as-of", f"{day(ago)}T06:00:00")
            self.post("/v1/imports", file=text % "U2,day2", mapping=mapping, as_of=f"{day(ago)}T06:00")
        self.assertRegex(summary, "differs: 1 .*U1")
        self.assertIn("The stored version is as new or newer", summary)
        self.assertIn("--as-of is for tables", self.cluster.ctl("import", "a.jsonl", "--as-of", T, check=False).stderr)
        self.assertEqual([self.figures(f"member:day{n}") for n in (1, 2)], [(1, 500)] * 2)

    def test_the_preview_shows_the_points_that_come(self):
        mapping = ("event: order\ncolumns: {no: field order_no, m: id member, t: time, sku: line sku, sum: line amount,"
                   " ship: field shipping, cur: currency, p: add points}")
        text = (f"no,m,t,sku,sum,ship,cur,p\n1,earn0,{T},milk,200.5,12,,\n1,earn0,{T},tea,50,12,,\n"
                f"2,earn1,{T},milk,10,,USD,\n3,earn2,{T},milk,30,,,0\n")
        expected = [{"points": 250, "growth": 20}, {"points": 70, "growth": 7}, {"growth": 3}]
        rows = self.post("/v1/imports/preview", file=text, mapping=mapping)["rows"]
        self.assertEqual([{name: n for name, n in row["earned"].items() if n} for row in rows], expected)
        self.assertEqual(re.findall(r"earns points\+=(\d+)", self.preview(text, mapping)), ["250", "70"])
        self.load(text, mapping)
        self.assertEqual([{name: n for name, n in self.get(f"member:earn{i}")["counters"].items() if n}
                          for i in range(3)], expected)

    def test_a_correction_reaches_old_orders_with_a_backdated_rule(self):
        text = f"店铺名称,订单号,会员号,下单时间,实付金额\nold,7,old1,{T},300\n"
        self.load(text)
        path = os.path.join(self.cluster.folder, "cluster.yml")
        with open(path, encoding="utf-8") as f:
            config = f.read()
        with open(path, "w", encoding="utf-8") as f:
            rule = '{counter: stars, gives: 5, from: 2020-01-01, where: "shop = old"}'
            f.write(config.replace("earn:\n", f"earn:\n      - {rule}\n"))
        self.cluster.ctl("schema", "apply", "--yes")
        for options, stars in (((), 0), (("--correct",), 5)):
            summary = json.loads(self.summary(text, None, "--json", *options))
            self.assertEqual(summary["effects"]["orders"]["differs"]["rows"], 0)
            self.assertEqual(self.get("member:old1")["counters"].get("stars", 0), stars)


if __name__ == "__main__":
    unittest.main()
