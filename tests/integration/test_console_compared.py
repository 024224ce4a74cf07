"""A manager of 300 shops compares periods, filters by shop and splits twice. The test computes each figure."""
import calendar
import csv
import io
import random
import unittest

import browser
import test_console_sales as sales
from harness import IDENTITIES
from test_console_sales import NONE, OTHERS, TODAY, TOTAL, Order, ago, buyers, figures, greatest, grouped, month_of
from test_console_sales import revenue

SCHEMA = IDENTITIES + """currency: CNY
traits: [{name: name, type: string}, {name: city, type: enum}, {name: shop, type: enum}]
events:
  order:
    fields: {amount: number, shop: enum, sku: enum}
    metrics: [count, sum(amount)]
    keep_days: 800
"""
OLDEST = 560
CLOSED, OPENED = "关/店", "新店"
NINE = [f"s{n}" for n in range(7)] + [CLOSED, OPENED]


def made_up():
    rng = random.Random(3)

    def order(day, shop, most=90000):
        member = rng.randrange(150)
        return Order(member, day, rng.randrange(100, most) / 100, shop, f"S{rng.randrange(15)}", f"城{member % 3}")

    for days in range(OLDEST + 1):
        yield order(ago(days), f"s{days % 7}")
        yield order(ago(days), CLOSED if ago(days) < month_of(TODAY, -1) else OPENED)
    yield from (order(ago(n % 120), f"s{n}", 9000) for n in range(7, 300))
    yield order(month_of(TODAY, -1), NONE)


ORDERS = list(made_up())


def month(back, last=31):
    """A month's first day, and its last one up to this day of the month."""
    first = month_of(TODAY, -back)
    return first, first.replace(day=min(last, calendar.monthrange(first.year, first.month)[1]))


def sold(days, shops=None):
    return [o for o in sales.during(*days, ORDERS) if shops is None or o.shop in shops]


def change(now, before):
    if not before:
        return "无基数"
    percent = f"{100 * abs(now - before) / before + 1e-9:,.1f}".removesuffix(".0")
    return "持平" if now == before else ("上升" if now > before else "下降") + f"{'<0.1' if percent == '0' else percent}%"


def changes(periods, shops=None):
    now, *bases = (revenue(sold(days, shops)) for days in periods)
    return [cell for base in bases for cell in (base, change(now, base))]


class ComparedTest(browser.ConsoleTest):
    options = {"timezone": sales.ZONE, "schema": SCHEMA}
    accounts = [("admin", "admin")]
    see_audience, members_of = sales.SalesTest.see_audience, sales.SalesTest.members_of
    leads_to, fits_a_phone = sales.SalesTest.leads_to, sales.SalesTest.fits_a_phone

    def test_like_is_compared_with_like(self):
        c = self.cluster
        c.events([{"ids": {"member": f"m{o.member}"}, "ts": f"{o.day}T08:00:00",
                   "traits": {"name": f"顾客{o.member}", "city": o.city},
                   "event": {"name": "order", "amount": o.amount, "sku": o.sku,
                             **({} if o.shop == NONE else {"shop": o.shop})}} for o in ORDERS])
        admin = browser.confirmed(c, browser.session_headers(c, "admin"))
        self.assertEqual(c.http("PUT", "/v1/labels", {"labels": {"order.shop.s299": {"zh": "西湖店"}}}, None,
                                admin).status, 200)
        c.wait(lambda: sum(row[2] for row in c.json("activity", "--days", "90")["rows"]) == len(sold((ago(89), TODAY))),
               "the router has reported")
        self.b = self.browser("admin", language="zh")
        self.figures_do_not_wait_for_comparisons()
        self.overview()
        self.bases_that_are_not_kept()
        self.shops_that_opened_or_closed()
        self.months()
        self.two_keys()

    def see_table(self, rows):
        script = sales.TABLE + "return rows.map((row) => [...row.cells].map((cell) => cell.textContent))"
        self.b.wait(lambda: sales.shows(self.b.script(script, "明细"), rows), f"the table is {rows}")

    def see_tile(self, name, *texts):
        self.b.wait(lambda: all(text in self.b.find(".stat", name).get_attribute("textContent") for text in texts),
                    f"{name} shows {texts}")

    def see_revenue(self, periods, shops=None):
        year, yearly, previous, lately = changes(periods, shops)
        self.see_tile("销售额", f"销售额¥{revenue(sold(periods[0], shops)):,.2f}同比 {yearly}去年同期：¥{year:,.2f}"
                      f"环比 {lately}上期：¥{previous:,.2f}")
        self.b.see(*(f"{name} {' – '.join(map(str, sorted(set(days))))}（"
                     for name, days in zip(("本期", "同比", "环比"), periods)))

    def downloaded(self):
        self.b.click("下载 CSV")
        return list(csv.reader(io.StringIO(self.b.downloaded()[1].decode("utf-8-sig"))))

    def figures_do_not_wait_for_comparisons(self):
        b = self.b
        b.see("去年同期")
        b.script("""const [plain, own] = [fetch, arguments[0]], gate = new Promise((open) => window.release = open);
                    window.fetch = async (url, options) => {
                      if (String(url).endsWith('/report') && !options.body.includes(own)) await gate;
                      return plain(url, options);
                    }""", f"{ago(6)}..{TODAY}")
        b.choose("日期范围", "近 7 天")
        self.see_tile("销售额", f"¥{revenue(sold((ago(6), TODAY))):,.2f}同比 …环比 …")
        b.script("release()")
        self.see_tile("销售额", f"此前 7 天：¥{revenue(sold((ago(13), ago(7)))):,.2f}")

    def overview(self):
        b, last = self.b, 31 if TODAY == month(0)[1] else TODAY.day
        b.choose("日期范围", "本月")
        self.see_revenue([month(back, last) for back in (0, 12, 1)])
        b.see("今天尚未结束", "金额单位：元")
        periods = [month(back) for back in (1, 13, 2)]
        b.set_date("开始日期", periods[0][0])
        b.set_date("结束日期", periods[0][1])
        self.see_revenue(periods)
        self.see_tile("事件", f"事件{len(sold(periods[0]))}", f"上期：{len(sold(periods[2]))}")
        self.assertEqual(b.script("return document.querySelector('figure').ariaLabel"), "销售额（按日）")
        b.find("figure", "销售额（按日）").send_keys(browser.webdriver.Keys.LEFT)
        day = periods[0][1]
        self.assertTrue(sales.shows(b.find(".tip").text.split(), [str(day), "销售额", revenue(sold((day, day)))]))

        b.fill("筛选店铺", "西湖")
        b.click("西湖店")
        b.find("button", "移除 西湖店")
        b.fill("筛选店铺", "s1\n")
        b.find("button", "移除 s1")
        b.driver.refresh()
        self.assertEqual(b.script("return location.hash"), "#/overview/s299/s1")
        b.see("以下数据不受店铺筛选影响")
        self.see_revenue(periods, ["s299", "s1"])
        self.fits_a_phone()
        earlier = buyers(o for o in ORDERS if o.day < periods[0][0])
        self.leads_to("老客", 3, buyers(sold(periods[0], ["s299", "s1"])) & earlier, "新老客")
        b.click("销售报表")
        b.find("select", "分组维度")
        self.see_revenue(periods, ["s299", "s1"])
        b.choose("日期范围", "上月")
        self.see_revenue(periods, ["s299", "s1"])
        b.click("保存报表")
        b.check_access()
        b.fill("名称", "两家店\n")
        b.see("已保存“两家店”")
        b.click("移除 s1")
        b.click("已保存的报表")
        b.click("两家店")
        self.see_revenue(periods, ["s299", "s1"])

    def bases_that_are_not_kept(self):
        b = self.b
        b.open("overview")
        b.find(".overview-sales")
        b.choose("日期范围", "近 365 天")
        b.see(f"但现存订单始于 {ago(OLDEST)}")
        self.see_tile("销售额", "同比 无法对比环比 无法对比")
        self.see_tile("事件", "暂无可对比的完整周期")
        b.set_date("开始日期", ago(900))
        b.set_date("结束日期", ago(850))
        b.see(f"{ago(799)} 之前的事件已超出保留期", "只保留最近 400 天")
        b.settle()
        self.assertIsNone(b.peek(".stat", "销售额"))

    def shops_that_opened_or_closed(self):
        b, periods = self.b, [month(back) for back in (1, 13, 2)]
        b.open("reports", "sales")
        b.click("明细显示同比、环比")
        groups = greatest(sold(periods[0]), "shop", 10)
        shops = {OTHERS: {o.shop for o in ORDERS} - set(groups), TOTAL: None}
        self.see_table([[name.replace("s299", "西湖店"), *figures(own), *changes(periods, shops.get(name, [name]))]
                        for name, own in groups.items()])
        marks = b.script("return [...document.querySelectorAll('.bars .meter')].map((e) => e.lastChild.title || '0')")
        self.assertTrue(sales.shows(marks, [revenue(sold(periods[1], shops.get(name, [name])))
                                            for name in groups if name != TOTAL]), marks)
        self.fits_a_phone()
        head, *lines, total = self.downloaded()
        self.assertEqual(head, ["店铺", "销售额", "订单数", "购买人数", "客单价", "去年同期日期", "去年同期 销售额", "同比 %",
                                "上期日期", "上期 销售额", "环比 %"])
        for column, days in zip((1, 6, 9), periods):
            self.assertAlmostEqual(sum(float(line[column]) for line in lines), revenue(sold(days)), 2)
            self.assertEqual((total[0], float(total[column])), (TOTAL, revenue(sold(days))))
        self.assertEqual({line[0]: line[10] for line in lines if line[0] in NINE[7:]}, {CLOSED: "-100", OPENED: ""})
        self.assertLessEqual(max(len(line[4].partition(".")[2]) for line in lines), 2)

        b.open("reports", "sales", CLOSED.replace("/", "%2F"), OPENED)
        own = figures(sold(periods[0], [OPENED]))
        self.see_table([[OPENED, *own, 0, "无基数", 0, "无基数"], [CLOSED, 0, 0, 0, "–", *changes(periods, [CLOSED])],
                        [TOTAL, *own, *changes(periods, NINE[7:])]])

    def months(self):
        b, quarter = self.b, [(month(back + 2)[0], month(back)[1]) for back in (1, 13, 4)]
        b.open("reports", "sales", *(shop.replace("/", "%2F") for shop in NINE))
        b.set_date("开始日期", quarter[0][0])
        b.choose("时间粒度", "月")
        shops = sorted(NINE, key=lambda shop: -revenue(sold(quarter[0], [shop])))
        periods = {f"{month(back)[0]:%Y-%m}": [month(back + more) for more in (0, 12, 1)] for back in (1, 2, 3)}
        rows = [[name, *(revenue(sold(own[0], [shop])) for shop in shops), revenue(sold(own[0], NINE)),
                 *changes(own, NINE)] for name, own in {**periods, TOTAL: quarter}.items()]
        self.see_table(rows)
        b.find("figure").send_keys(browser.webdriver.Keys.LEFT)
        self.assertTrue(sales.shows(b.find(".tip").text.split()[-2:], ["去年同期合计", revenue(sold(month(13), NINE))]))
        self.assertEqual({line[0]: [float(line[i]) for i in (2, 7, 10)] for line in self.downloaded() if "s1" in line},
                         {name: [revenue(sold(days, ["s1"])) for days in own] for name, own in periods.items()})
        b.click("明细显示同比、环比")
        self.see_table([row[:-4] for row in rows])
        self.fits_a_phone()
        b.resize((800, 800))
        self.assertLessEqual(b.script("return document.querySelector('tfoot td:last-child').getBoundingClientRect()"
                                      ".right"), 800)
        self.assertIn("-14px", b.find("tfoot td:last-child").value_of_css_property("box-shadow"), "figures fade out")
        b.resize(browser.WIDE)

    def two_keys(self):
        b, orders = self.b, sold((month(3)[0], month(1)[1]))
        b.open("reports", "sales")
        shops = greatest(orders, "shop", 10)
        b.choose("第二维度", "会员所属店铺")
        for label, field in (("会员城市", "city"), ("商品编码", "sku")):
            b.choose("第二维度", label)
            columns = [own for own in greatest(orders, field, 7).values() if own]
            cells = {name: [[o for o in own if o in column] for column in columns] for name, own in shops.items()}
            self.see_table([[name.replace("s299", "西湖店"), *map(revenue, row)] for name, row in cells.items()])
            self.leads_to(OTHERS, 1, buyers(cells[OTHERS][0]))
        self.fits_a_phone()
        self.assertEqual({(line[0], line[1]): float(line[2]) for line in self.downloaded()[1:-1]},
                         {keys: revenue(own) for keys, own in
                          grouped(orders, lambda o: (o.shop.replace("s299", "西湖店"), o.sku)).items()})


if __name__ == "__main__":
    unittest.main()
