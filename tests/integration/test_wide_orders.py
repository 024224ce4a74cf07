"""Orders with 16 numbers or 16 enums, and the best sellers of more SKUs than a report has groups."""
import csv
import datetime
import io
import pathlib
import unittest

import browser
from harness import PATIENT, ClusterTest
from marks import optimised
from test_console_sales import OTHERS, TABLE, TOTAL

NUMBERS, ENUMS = ["amount", *(f"n{i}" for i in range(1, 16))], [f"e{i}" for i in range(16)]


def declared(names, kind):
    return ", ".join(f"{name}: {kind}" for name in names)


WIDE = f"""
identities: [{{name: member, limit: 2}}]
traits: [{{name: guide, type: enum}}]
events:
  order:
    key: order_no
    fields: {{order_no: text, {declared(NUMBERS, "number")}}}
    lines: {{sku: enum, {declared(NUMBERS[:15], "number")}}}
    metrics: [count, {", ".join(f"sum({name})" for name in NUMBERS)}]
    keep_days: 400
  booking:
    key: order_no
    fields: {{order_no: text, {declared(ENUMS, "enum")}}}
    lines: {{sku: enum, qty: number}}
    carry: [{", ".join(ENUMS[2:])}]
    inherit: {{from: 2020-01-01, fields: {{e15: guide}}}}
    metrics: [count]
    keep_days: 400
  visit:
    fields: {{{declared(NUMBERS, "number")}}}
    lines: {{{declared(NUMBERS[:9], "number")}}}
    metrics: [count, sum(n15)]
    keep_days: 90
"""
LINES = """
identities: [{name: member, limit: 1}]
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    carry: [shop]
    metrics: [count, sum(amount)]
    keep_days: 400
"""


def message(member, name, days_ago=0, **fields):
    ts = {"ts": str(datetime.date.today() - datetime.timedelta(days_ago))} if days_ago else {}
    return {"ids": {"member": member}, **ts, "event": {"name": name, **fields}}


def numbers(times, n=16):
    return {name: times * (i + 1) for i, name in enumerate(NUMBERS[:n])}


def rows(cluster, of, by, measure, *more):
    return cluster.json("report", "true", "--of", of, "--by", by, "--measure", measure, *more, *PATIENT)["rows"]


class WideTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": WIDE}

    def test_16_fields_outlive_refunds_a_merge_and_restarts(self):
        c, enums = self.cluster, {name: name.upper() for name in ENUMS}
        lines = [{"sku": "tea", **numbers(6, 15)}, {"sku": "cup", **numbers(4, 15)}]
        c.events([message("a", "order", order_no="A", **numbers(10), lines=lines),
                  message("b", "order", order_no="B", **numbers(100, 15)),
                  message("a", "booking", order_no="A", **enums, lines=[{"sku": "tea", "qty": 2}]),
                  {**message("b", "booking", order_no="B", **dict(list(enums.items())[:15]),
                             lines=[{"sku": "tea", "qty": 3}]), "traits": {"guide": "li"}},
                  *(message(member, "visit", **numbers(1), lines=[numbers(1, 9)]) for member in "aab")])
        c.events([message("a", "order", order_no="A", refund="R", amount=4, n15=60, lines=[{"sku": "cup"}]),
                  message("a", "booking", order_no="A", refund="R", lines=[{"sku": "tea", "qty": 1}])])
        c.ctl("link", "member:a", "member:b", "--yes", *PATIENT)
        self.check()
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        self.assertNotIn("index_rebuild", c.log("node-1"))
        self.check()
        c.kill("node-1")
        for path in pathlib.Path(c.folder).glob("data/node-1/shard-*/index"):
            path.unlink()
        c.start_node(1)
        c.wait_serving()
        self.check()

    def check(self):
        c = self.cluster
        self.assertEqual(rows(c, "order", "1", "sum(order.amount), sum(order.n15), min(order.n15), people"),
                         [[1, 106, 100, 100, 1]])
        self.assertEqual(rows(c, "order.line", "order.line.sku", "sum(order.line.n14)"), [["tea", 90]])
        self.assertEqual(rows(c, "booking.line", "booking.line.sku, booking.line.e15", "sum(booking.line.qty)",
                              "--where", "e2 = E2 and sku = tea"), [["tea", "li", 3], ["tea", "E15", 1]])
        self.assertEqual(rows(c, "booking.refund", "booking.refund.e15", "count"), [["E15", 1]])
        for condition in ("sum(order.n15, ever) = 100", "count(order where n15 < 999) = 1", "sum(visit.n15, 7d) = 48",
                          "distinct(booking.e15) = 2", "count(booking where e0 = E0 and e14 = E14) = 2"):
            read, = c.json("get", "member:a", "--fields", f"({condition})")["measures"].values()
            self.assertEqual((condition, c.count(condition), read), (condition, 1, 1))
        sums = {f"sum(visit.line.{name}, ever)": total for name, total in numbers(3, 9).items()}
        self.assertEqual(c.json("get", "member:a", "--fields", ", ".join(sums))["measures"], sums)
        for history, field, values in ((["order"], "n15", ["", "100"]), (["order", "--lines"], "line.n14", ["90"]),
                                       (["booking", "--lines"], "e15", ["E15", "li"])):
            table = c.ctl("export", "true", "--history", *history, "--format", "csv").stdout
            self.assertEqual(sorted({row[field] for row in csv.DictReader(io.StringIO(table))}), values)


def sell(cluster, skus=100_500):
    """Each SKU was sold 45 days ago. Today, the i-th of the first 30 is sold to i further buyers."""
    cluster.events([message("m0", "order", 70, order_no="first", amount=1)])
    cluster.events(message(f"m{first}", "order", 45, order_no=f"T{first}", shop="north",
                           lines=[{"sku": f"k{i}", "qty": 1, "amount": 2} for i in range(first, first + 500)])
                   for first in range(0, skus, 500))
    cluster.events(message(f"fan{n}", "order", order_no=f"F{n}", shop="south",
                           lines=[{"sku": f"k{i}", "qty": 1, "amount": 3} for i in range(n + 1, 30)])
                   for n in range(29))


@optimised
class BestSellersTest(browser.ConsoleTest):
    options = {"schema": LINES.replace("limit: 1}", "limit: 1}, {name: receipt, limit: 1, walk_in: true}")}

    def test_the_best_of_100500_skus(self):
        c = self.cluster
        sell(c)
        c.events(message("", "order", order_no=f"W{n}", lines=[{"sku": sku, "qty": 1, "amount": 50}]) |
                 {"ids": {"receipt": f"W{n}"}} for n, sku in enumerate(["bag", "bag", "k28"]))
        self.assertEqual(rows(c, "order.line", "order.line.sku", "sum(order.line.amount), people", "--walk-ins",
                              "--limit", "3"), [["k28", 136, 29], ["bag", 100, 0], ["k29", 89, 30]])
        answer = c.json("report", "true", "--of", "order.line", "--by", "order.line.sku", "--limit", "20", *PATIENT)
        self.assertEqual(answer["rows"], [["k28", 30], ["k29", 30], *([f"k{i}", i + 1] for i in range(27, 9, -1))])
        self.assertEqual((answer["count"], "groups" in answer), (230, False))
        self.assertEqual(rows(c, "order.line", "order.line.sku", "people, sum(order.line.amount), "
                              "median(order.line.amount)", "--sort", "3", "--limit", "2"),
                         [["k28", 29, 136, 3], ["bag", 0, 100, 50]])
        refusal = c.ctl("report", "true", "--of", "order.line", "--by", "order.line.sku", *PATIENT, check=False)
        self.assertRegex(refusal.stderr, "100,?000 groups")
        self.b = b = self.browser("analyst", language="zh")
        b.open("reports", "sales")
        b.click("明细显示同比、环比")
        b.choose("分组维度", "商品编码")
        self.see_best("134.00", "2.00")  # the 30 days before have too many SKUs
        b.choose("日期范围", "近 90 天")
        self.see_best("136.00")

    def see_best(self, *cells):
        script = TABLE + "return rows.map((row) => [...row.cells].map((cell) => cell.innerText.trim()))"

        def has_them():
            table = self.b.script(script, "明细")
            names = [row[0] for row in table]
            return names[:2] + names[-2:] == ["k28", "bag", OTHERS, TOTAL] and set(cells) <= set(table[0])

        self.b.wait(has_them, f"the best seller has {cells}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
