"""A manager reads sales, cohorts, a funnel and RFM, in Chinese and by clicking. The test computes each figure."""
import collections
import csv
import datetime
import io
import random
import unittest

import browser
from harness import IDENTITIES
from test_activity import zone_at_noon

ZONE, NOW = zone_at_noon()
TODAY = NOW.date()
SCHEMA = IDENTITIES + """traits: [{name: name, type: string}, {name: city, type: enum}]
events:
  order:
    key: order_no
    history_days: 500
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 500
    carry: []
  view: {metrics: [count], keep_days: 90}
"""
MEMBERS = 300
NONE, OTHERS, TOTAL = "（无）", "（其他）", "合计"
HOSTILE = '=1+"<img src=x>\\'
SHOPS = [NONE, HOSTILE] * 3 + [f"{n}号店" for n in range(1, 13)]
TABLE = """const rows = [...document.querySelectorAll(`table[aria-label="${arguments[0]}"] :is(tbody, tfoot) tr`)];"""
Order = collections.namedtuple("Order", "member day amount shop sku city")


def ago(days):
    return TODAY - datetime.timedelta(days)


def month_of(day, ahead=0):
    year, month = divmod(12 * day.year + day.month - 1 + ahead, 12)
    return datetime.date(year, month + 1, 1)


def made_up():
    rng, orders, views = random.Random(7), [], []
    for member in range(MEMBERS):
        joined = rng.randrange(450)
        for _ in range(rng.choice([0, 1, 1, 2, 3, 5, 9])):
            orders.append(Order(member, ago(rng.randint(0, joined)), rng.randrange(1000, 90000) / 100,
                                rng.choice(SHOPS), f"S{rng.randrange(15)}", f"城{member % 25}"))
        views += [(member, ago(rng.randrange(85))) for _ in range(member % 3)]
    return orders, views


def grouped(orders, key):
    groups = collections.defaultdict(list)
    for order in orders:
        groups[key(order)].append(order)
    return groups


ORDERS, VIEWS = made_up()
FIRST = {member: min(o.day for o in own) for member, own in grouped(ORDERS, lambda o: o.member).items()}


def events():
    def message(member, day, **more):
        return {"ids": {"member": f"m{member}"}, "ts": f"{day}T08:00:00", **more}

    for member in range(MEMBERS):
        yield message(member, TODAY, traits={"name": f"顾客{member}", "city": f"城{member % 25}"})
    for i, o in enumerate(ORDERS):
        yield message(o.member, o.day, event={
            "name": "order", "order_no": f"o{i}", "amount": o.amount, **({} if o.shop == NONE else {"shop": o.shop}),
            "lines": [{"sku": o.sku, "qty": 2, "amount": o.amount}]})
    for member, day in VIEWS:
        yield message(member, day, event={"name": "view"})


def during(first, last=TODAY, orders=ORDERS):
    return [o for o in orders if first <= o.day <= last]


def revenue(orders):
    return round(sum(o.amount for o in orders), 2)


def buyers(orders):
    return {o.member for o in orders}


def figures(orders):
    return [revenue(orders), len(orders), len(buyers(orders)), revenue(orders) / len(orders)]


def greatest(orders, field, n, figure=revenue):
    """The n greatest groups, the others, and the total."""
    groups = sorted(grouped(orders, lambda o: getattr(o, field)).items(), key=lambda group: -figure(group[1]))
    return {**dict(groups[:n]), OTHERS: [o for _, rest in groups[n:] for o in rest], TOTAL: orders}


def shows(text, value):
    if isinstance(value, list):
        return len(text) == len(value) and all(map(shows, text, value))
    try:
        return text == value if isinstance(value, str) else abs(float(text.replace(",", "")) - value) < 0.00501
    except ValueError:
        return False


class SalesTest(browser.ConsoleTest):
    options = {"timezone": ZONE, "schema": SCHEMA}

    def test_a_manager_clicks_from_figures_to_members(self):
        self.b = self.browser("analyst", language="zh")
        self.without_data()
        self.cluster.events(list(events()))
        self.overview()
        self.last_quarter_by_shop()
        self.products_and_new_buyers()
        self.cohorts()
        self.funnel()
        self.rfm()
        self.groups_of_members()
        self.troubles()
        self.other_accounts()

    def see_table(self, rows, label="明细"):
        script = TABLE + "return rows.map((row) => [...row.cells].map((cell) => cell.innerText.trim()))"
        self.b.wait(lambda: shows(self.b.script(script, label), rows), f"{label} is {rows}")

    def see_audience(self, members):
        expr = self.b.find("[data-for]").get_attribute("data-for")
        self.assertTrue(members)
        self.assertEqual(self.members_of(expr), set(members), expr)

    def members_of(self, expr):
        return {int(name[2:]) for name, _ in self.cluster.json("report", expr, "--by", "name")["rows"]}

    def leads_to(self, row, column, members, label="明细"):
        script = TABLE + """return rows.find((row) => row.cells[0].innerText.trim() === arguments[1])
            ?.cells[arguments[2]]"""
        self.b.settle()
        self.b.click(None, self.b.wait(lambda: self.b.script(script, label, row, column), f"{row} is a row"))
        self.see_audience(members)
        self.b.driver.back()

    def fits_a_phone(self):
        self.b.check_access()
        self.b.resize(browser.PHONE)
        self.b.wait(lambda: self.b.script("return document.documentElement.scrollWidth <= innerWidth"), "it fits")
        self.b.resize(browser.WIDE)

    def without_data(self):
        self.b.open("reports")
        for tab, text in (("销售", "没有订单"), ("同期群", "没有首购"), ("RFM", "没有订单"), ("漏斗", "没有会员完成")):
            self.b.click(tab)
            self.b.see(text)

    def overview(self):
        b, now = self.b, during(ago(29))
        b.open("overview")
        b.find(".overview-sales[aria-busy=false]")
        b.wait(lambda: "…" not in b.find(".stat", "销售额").text, "the earlier periods have come")
        for name, value, before in zip(["销售额", "订单数", "购买人数", "客单价"], figures(now),
                                       figures(during(ago(59), ago(30)))):
            lines = b.find(".stat", name).text.split("\n")
            self.assertTrue(shows([lines[1], lines[-1].removeprefix("此前 30 天：")], [value, before]), lines)
        kinds = grouped(now, lambda o: "新客" if FIRST[o.member] >= ago(29) else "老客")
        shown = [e.text for e in b.find("table", "新老客").find_elements("css selector", ".drill")]
        self.assertTrue(shows(shown, figures(kinds["新客"]) + figures(kinds["老客"])), shown)
        self.leads_to("老客", 3, buyers(kinds["老客"]), "新老客")

    def last_quarter_by_shop(self):
        b = self.b
        months = [month_of(TODAY, i - (TODAY.month - 1) % 3 - 3) for i in range(3)]
        orders = [o for o in ORDERS if month_of(o.day) in months]
        b.click("销售报表")
        b.choose("日期范围", "上季度")
        b.choose("分组维度", "店铺")
        shops = greatest(orders, "shop", 10)
        rows = [[name, *figures(own)] for name, own in shops.items()]
        self.see_table(rows)
        self.assertGreater(sum(row[3] for row in rows[:-1]), rows[-1][3], "buyers do not add up")
        b.driver.refresh()
        self.see_table(rows)
        self.fits_a_phone()
        for name in (HOSTILE, NONE, OTHERS):
            self.leads_to(name, 1, buyers(shops[name]))
        b.click("下载 CSV")
        head, *lines = csv.reader(io.StringIO(b.downloaded()[1].decode("utf-8-sig")))
        self.assertEqual(head, ["店铺", "销售额", "订单数", "购买人数", "客单价"])
        guarded = grouped(orders, lambda o: "'" * (o.shop == HOSTILE) + o.shop)
        self.assertEqual({line[0]: float(line[1]) for line in lines},
                         {name: revenue(own) for name, own in {**guarded, TOTAL: orders}.items()})

        b.click("客单价")
        best = greatest(orders, "shop", 10, lambda own: figures(own)[3])
        self.see_table([[name, *figures(own)] for name, own in best.items()])

        b.choose("指标", "销售额")
        b.choose("时间粒度", "月")
        shops = greatest(orders, "shop", 7).values()
        cells = {f"{month:%Y-%m}": [[o for o in own if month_of(o.day) == month] for own in shops]
                 for month in reversed(months)}
        self.see_table([[name, *map(revenue, row)] for name, row in {**cells, TOTAL: shops}.items()])
        self.leads_to(max(cells), 8, buyers(cells[max(cells)][7]))

    def products_and_new_buyers(self):
        b, orders = self.b, during(ago(100), ago(10))
        b.set_date("开始日期", ago(100))
        b.set_date("结束日期", ago(10))
        b.choose("分组维度", "新老客")
        b.choose("指标", "购买人数")

        def kinds(own, start):
            new = {member for member in buyers(own) if FIRST[member] >= max(start, ago(100))}
            return [new, buyers(own) - new, buyers(own)]

        months = sorted({month_of(ago(days)) for days in range(10, 101)}, reverse=True)
        cells = {f"{month:%Y-%m}": kinds([o for o in orders if month_of(o.day) == month], month) for month in months}
        self.see_table([[name, *map(len, row)] for name, row in {**cells, TOTAL: kinds(orders, ago(100))}.items()])
        month = list(cells)[1]
        self.leads_to(month, 1, cells[month][0])

        b.choose("时间粒度", "整个时段")
        b.choose("分组维度", "商品编码")
        b.choose("指标", "销售额")
        skus = greatest(orders, "sku", 10)
        self.see_table([[sku, revenue(own), 2 * len(own), len(buyers(own)), len(own)] for sku, own in skus.items()])
        self.leads_to(OTHERS, 3, buyers(skus[OTHERS]))
        b.fill("筛选店铺", "1号店\n")
        b.see("筛选店铺时无法按商品分组")
        b.click("移除 1号店")
        b.choose("分组维度", "会员城市")
        b.set_date("开始日期", ago(600))
        b.see(f"{ago(499)} 之前的事件已超出保留期")
        cities = greatest(during(ago(499), ago(10)), "city", 10)
        self.see_table([[city, *figures(own)] for city, own in cities.items()])
        self.leads_to(OTHERS, 3, buyers(cities[OTHERS]))

    def cohorts(self):
        b, orders = self.b, [o for o in ORDERS if FIRST[o.member] >= month_of(TODAY, -11)]
        cohorts = sorted(grouped(orders, lambda o: month_of(FIRST[o.member])).items())
        ages = range(1, (TODAY - cohorts[0][0]).days + 1, 30)

        def again(own, first, last):
            return buyers(o for o in own if first <= (o.day - FIRST[o.member]).days <= last)

        def row(name, own, oldest, youngest):
            cells = [f"{len(again(own, age, age + 29))}{'*' * (month_of(youngest, 1) > ago(age + 29))}"
                     if oldest <= ago(age) else "" for age in ages]
            return [name, len(buyers(own)), len(again(own, 1, 999)), *cells]

        b.click("同期群")
        b.see(f"{round(100 * len(again(orders, 1, 999)) / len(buyers(orders)) + 1e-9, 1):g}%")
        b.choose("指标", "复购人数")
        b.driver.refresh()
        self.see_table([*(row(f"{month:%Y-%m}", own, month, month) for month, own in cohorts),
                        row(TOTAL, orders, cohorts[0][0], cohorts[-1][0])], "同期群复购")
        self.fits_a_phone()
        month, own = max(cohorts, key=lambda cohort: len(again(cohort[1], 31, 60)))
        self.leads_to(f"{month:%Y-%m}", 4, again(own, 31, 60), "同期群复购")
        self.leads_to(TOTAL, 2, again(orders, 1, 999), "同期群复购")

    def funnel(self):
        b, steps = self.b, [set() for _ in range(4)]
        for member in {member for member, _ in VIEWS}:
            days = {"view": [day for m, day in VIEWS if m == member],
                    "order": [o.day for o in ORDERS if o.member == member]}
            start = day = min(days["view"])
            for reached, event in zip(steps, ["view", "order", "order", "view"]):
                day = min((d for d in days[event] if d >= day and (d - start).days <= 60), default=None)
                if day is None:
                    break
                reached.add(member)
                days[event] = [d for d in days[event] if d > day]
        b.click("漏斗")
        b.choose("转化期限", "60 天")
        b.choose("第 4 步", "浏览")
        b.driver.refresh()
        script = "return [...document.querySelectorAll('.reports-funnel strong')].map((e) => e.innerText)"
        b.wait(lambda: shows(b.script(script), list(map(len, steps))), f"the funnel has {steps}")
        self.fits_a_phone()
        self.leads_to("4. 浏览", 1, steps[3])
        self.leads_to("3. 订单", 4, steps[1] - steps[2])

    def rfm(self):
        b, own = self.b, grouped(during(ago(364)), lambda o: o.member)

        def fifths(measure):
            values = sorted(map(measure, own.values()))
            bounds = [values[(len(values) * n + 4) // 5 - 1] for n in range(1, 5)]
            return {member: 1 + sum(measure(orders) > bound for bound in bounds) for member, orders in own.items()}

        days, often, much = map(fifths, (lambda orders: TODAY - max(o.day for o in orders), len, revenue))
        cells = grouped(own, lambda m: f"R{6 - days[m]} FM{(often[m] + much[m]) // 2}")
        b.click("RFM")
        b.find(".reports-rfm")
        self.assertEqual(dict(b.script("""return [...document.querySelectorAll('.reports-rfm [role=group]')].map(
            (e) => [e.ariaLabel, Number(e.querySelector('strong').innerText)]).filter(([, n]) => n)""")),
                         {cell: len(members) for cell, members in cells.items()})
        self.fits_a_phone()
        self.assertCountEqual([self.members_of(expr) for _, expr in b.selections(".reports-rfm")],
                              map(set, cells.values()))
        champions = [member for r in (4, 5) for v in (4, 5) for member in cells[f"R{r} FM{v}"]]
        self.leads_to("重要价值客户", 1, champions, "客户分组")
        self.leads_to("从未购买", 1, set(range(MEMBERS)) - set(FIRST), "客户分组")
        b.click("保存为计算标签")
        b.click("保存")
        b.see("已保存 rfm")
        b.settle()
        groups = b.script(TABLE + "return rows.map(({cells}) => [cells[0].innerText, +cells[1].innerText])", "客户分组")
        self.assertEqual({name: n for name, n in groups if n},
                         {**dict(self.cluster.json("report", "true", "--by", "rfm")["rows"]), TOTAL: MEMBERS})

        cell = max(cells, key=lambda name: len(cells[name]))
        b.click(None, b.find("[role=group]", cell))
        b.find("[data-for]")
        b.driver.refresh()
        b.click("保存")
        b.click("保存")
        b.see("已保存“")
        saved, = (segment["name"] for segment in self.cluster.json("segment", "list")["segments"])
        self.assertTrue(saved.endswith(cell))
        self.assertEqual(self.members_of(f'segment("{saved}")'), set(cells[cell]))
        self.pages_through(cells[cell])
        b.open("audiences")
        b.click("重要价值客户")
        self.see_audience(champions)
        b.open("reports", "rfm")
        b.choose("日期范围", "上季度")
        b.settle()
        counts, conditions = zip(*b.selections("[aria-label=客户分组] td:nth-child(2)"))
        self.assertEqual(tuple(map(self.cluster.count, conditions)), counts)

    def pages_through(self, members):
        own = grouped(ORDERS, lambda o: o.member)
        rows = [[f"顾客{m}", own[m][0].city, revenue(own[m]), len(own[m]), str(max(o.day for o in own[m]))]
                for m in sorted(members, key=lambda m: -revenue(own[m]))]
        self.see_table(rows[:10], "会员列表")
        self.b.click("下一页")
        self.see_table(rows[10:20], "会员列表")
        self.b.click("累计消费")
        self.see_table(rows[::-1][:10], "会员列表")

    def groups_of_members(self):
        b = self.b
        b.open("reports", "report")
        b.choose("日期范围", "近 365 天")
        b.choose("图表指标", "订单金额合计")
        cities = greatest(during(ago(364)), "city", 20)
        self.see_table([[city, {OTHERS: 60, TOTAL: MEMBERS}.get(city, 12), len(buyers(own)), *figures(own)[::3]]
                        for city, own in cities.items()])
        self.leads_to(OTHERS, 3, buyers(cities[OTHERS]))
        b.check_access()
        b.click("趋势")
        b.choose("日期范围", "近 30 天")
        b.choose("分组对比", "城市")
        b.click("日")
        cities = greatest(during(ago(29)), "city", 7)
        self.see_table([*([str(day), *(revenue(during(day, day, own)) for own in cities.values())]
                          for day in map(ago, range(30))), [TOTAL, *map(revenue, cities.values())]])
        b.check_access()
        day = cities[OTHERS][0].day
        self.leads_to(str(day), 8, buyers(during(day, day, cities[OTHERS])))

    def troubles(self):
        """The page gets changed answers: a silent shard would cost a deadline."""
        b = self.b
        b.script("""const real = fetch;
            window.fetch = async (url, options) => {
                const answer = await real(url, options);
                if (!options.body?.includes('"of"')) return answer;
                return Response.json({...await answer.json(), partial: !options.body.includes('month_of')});
            }""")
        b.click("同期群")
        b.see("以下数字不包含他们")
        b.click("下载 CSV")
        b.see("文件会缺少他们")
        b.open("overview")

    def other_accounts(self):
        b = self.b
        browser.add_account(self.cluster, "shy", "agent", "--mask", "event:order,name")
        b.click("退出登录")
        b.find("[type=password]")
        self.assertEqual(b.script("return sessionStorage.length"), 0)
        b.sign_in("agent")
        b.open("reports")
        b.click(None, b.find(".stat", "购买人数"))
        self.pages_through(buyers(during(ago(29))))
        self.assertIsNone(b.peek("button", "导出"))

        b.click("退出登录")
        b.sign_in("shy")
        for place, text in (("overview", "新增会员"), ("reports/rfm", "需要带计数指标"), ("reports", "会员数（按城市）"),
                            ("reports/funnel", "1. 首次浏览"), ("audiences/new", f"第 1–10 位，共 {MEMBERS} 位")):
            b.open(place)
            b.see(text)
            b.settle()
            self.assertNotRegex(b.text(), r"销售额|累计消费|顾客\d")
            self.assertIsNone(b.peek("[role=alert]"))


class FunnelTest(browser.ConsoleTest):
    options = {"timezone": ZONE,
               "schema": SCHEMA.replace("view: {", "view: {history_days: 90, fields: {category: enum}, ")}
    see_table, see_audience = SalesTest.see_table, SalesTest.see_audience
    members_of, leads_to, fits_a_phone = SalesTest.members_of, SalesTest.leads_to, SalesTest.fits_a_phone
    # Each member's events: the days before today, the hour, and a view's category or an order's product.
    PATHS = [
        [(9, 8, "toys"), (9, 9, "S1"), (9, 10, "S2")],  # All is on one day.
        [(9, 9, "toys"), (9, 8, "S1")],  # The order precedes the view.
        [(9, 8, "toys"), (8, 8, "S2"), (7, 8, "S2")],
        [(60, 8, "1-2"), (59, 8, "toys"), (35, 8, "S1"), (20, 8, "S1")],  # The last order is beyond the time limit.
        [(day, 8, "S1" if day % 2 else "1-2") for day in range(20, 12, -1)],
        [(9, 8, "1-2"), (5, 8, "toys"), (4, 8, "toys")],
    ]

    def see_steps(self, *members):
        script = "return [...document.querySelectorAll('.reports-funnel strong')].map((e) => Number(e.innerText))"
        self.b.wait(lambda: self.b.script(script) == list(members), f"the funnel has {members}")

    def test_steps_have_filters_seconds_and_groups(self):
        self.cluster.events([
            {"ids": {"member": f"m{m}"}, "ts": f"{ago(day)}T{hour:02}:00:00",
             "traits": {"name": f"顾客{m}", "city": f"城{m % 2}"},
             "event": {"name": "order", "order_no": f"{m}-{i}", "amount": 1, "lines": [{"sku": what, "amount": 1}]}
             if what[0] == "S" else {"name": "view", "category": what}}
            for m, path in enumerate(self.PATHS) for i, (day, hour, what) in enumerate(path)])
        b = self.b = self.browser("analyst", language="zh")
        b.open("reports", "funnel")
        self.see_steps(6, 5, 2)
        b.click("同一天内也区分先后")
        self.see_steps(6, 4, 3)
        self.leads_to("3. 订单", 1, {0, 2, 4})

        b.choose("第 2 步", "订单中的商品")
        step = b.find("[role=group]", "第 2 步")
        b.click("添加筛选", step)
        self.see_steps(6, 4, 3)  # A filter without a value is left out.
        b.fill("值", "S1\n", step)
        self.see_steps(6, 3, 2)
        b.choose("分组维度", "城市")
        self.see_table([["城0", 3, "2 · 66.7%", "2 · 66.7%"], ["城1", 3, "1 · 33.3%", "0 · 0%"]], "按城市对比")
        b.choose("分组维度", "第 1 步的品类")
        b.click("保存报表")
        b.fill("名称", "漏斗\n")
        b.see("已保存“漏斗”")
        b.driver.refresh()
        title = "按第 1 步的品类对比"
        self.see_table([["1-2", 3, "2 · 66.7%", "1 · 33.3%"], ["toys", 3, "1 · 33.3%", "1 · 33.3%"]], title)
        self.fits_a_phone()
        self.leads_to("1-2", 2, {3, 4}, title)
        b.click("下载 CSV", b.find("section", title))
        self.assertEqual(list(csv.reader(io.StringIO(b.downloaded()[1].decode("utf-8-sig"))))[1:],
                         [['="1-2"', "3", "2", "1"], ["toys", "3", "1", "1"]])

        b.click("同一天内也区分先后")
        for n in range(3, 9):
            b.choose(f"第 {n} 步", "浏览" if n % 2 else "订单")
        self.see_steps(6, 4, 1, 1, 1, 1, 1, 1)
        self.leads_to("3. 浏览", 4, {0, 1, 3})


if __name__ == "__main__":
    unittest.main()
