"""Items in a second file, unsorted files, and totals that the user states (docs/reference/items.md and
expected-totals.md)."""
import csv
import gzip
import io
import json
import os
import pathlib
import pty
import select
import subprocess
import unittest
from datetime import timedelta

import test_console_data
import test_reconcile
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, WAIT_S, Cluster
from test_files import sheet, workbook
from test_gateway_imports import TYPE, form
from test_reconcile import DAY, HEAD, OFFER, PLAIN, T, orders

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: email, limit: 3, normalize: email}
traits:
  - {name: city, type: enum}
currency: USD
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, lines: {sku: enum, qty: number, amount: number},
          metrics: [count, sum(amount)], keep_days: 1100}
"""
MAPPING = """event: order
columns: {sn: field order_no, buyer: id member, at: time, paid: field amount, status: void, changed: updated}
items:
  match: {order_id: id}
  key: [id]
  columns: {商品编码: line sku, qty: line qty, price: line price, deleted: void}
"""
ORDERS = "id,sn,buyer,at,paid,status,changed\n"
ITEMS = "id,order_id,商品编码,qty,price,deleted\n"
TWO = ITEMS + "1,1,绿茶,2,110,0\n2,1,杯子,1,80,0\n"
SLIP = f"流水号,日期,会员卡号,商品条码,商品数量,实收金额\nS20000001,{T},slip,,2,174\n,,,A139,1,139\n,,,A35,1,35\n"
AMAZON = pathlib.Path(__file__).parent.parent / "cases/exports/amazon.txt"


def order(who, number=1, paid=300, status="paid", hour=10):
    return f"{number},{who}-{number},{who},{T},{paid},{status},{DAY} {hour}:00:00\n"


def cells(text):
    return list(csv.reader(io.StringIO(text)))


class FilesTest(test_reconcile.ImportTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=1, schema=SCHEMA, gateways=1, sources={"test": (KEY, ALL_RIGHTS)}).start()
        cls.addClassCleanup(cls.cluster.stop)

    def post(self, route, status, **fields):
        return Described(self.cluster.gateway_ports[0], KEY).post(route, form(**fields), headers=TYPE, status=status)


class ItemsTest(FilesTest):
    def join(self, rows, items, *options, mapping=MAPPING, status=0):
        return self.run_import(self.write("orders.csv", ORDERS + rows), "--items", self.write("items.csv", items),
                               "--map", self.write("map.yml", mapping), *options, status=status)

    def lines(self, who):
        """The number and the sum of the lines that count."""
        out = self.cluster.json("get", f"member:{who}", "--fields",
                                "count(order.line, 90d), sum(order.line.amount, 90d)")
        return tuple(out["measures"].values())

    def test_first_offers_read_both_files_in_cents(self):
        sales = self.write("fen.csv", f"ID,sn,buyer,at,优惠券(分),实付金额(分)\n1,F1,fen,{T},10000,30000\n")
        items = self.write("items.csv", "of,sku,单价(分)\n1,tea,25000\n1,cup,15000\n")
        mapping = "event: order\ncolumns: {sn: field order_no, buyer: id member, at: time}\n"

        def first_offer(*options):
            out = self.run_import(sales, "--map", self.write("map.yml", mapping), "--preview", "--json", *options,
                                  status=1)
            found, = json.loads(out.stdout)["reconciliation"]["stops"]
            return found["choices"][0]["yaml"] + "\n"

        mapping += first_offer()
        mapping += "items: {match: {of: ID}, columns: {sku: line sku, 单价(分): line price}}\n"
        mapping += first_offer("--items", items)
        out = self.run_import(sales, "--items", items, "--map", self.write("map.yml", mapping))
        self.assertNotIn("cents", out.stdout)
        self.assertEqual((self.figures("member:fen"), self.lines("fen")), ((1, 300), (2, 400)))

    def test_an_order_follows_its_items(self):
        """Case 123."""
        rows, items = order("b", 2, 5) + order("a"), ITEMS + "1,1,tea,2,110,0\n3,2,tea,1,5,0\n2, 1.0,cup,1,80,0\n"
        self.assertRegex(self.join(rows, items, "--preview").stdout, r"line 3: .*amount=220 .*amount=80")
        self.assertIsNone(self.get("member:a"))
        out = self.join(rows, items, "--expect", "amount=305,orders=2")
        self.assertEqual((self.figures("member:a"), self.lines("a"), out.stderr), ((1, 300), (2, 300), ""))
        self.assertIn("accepted 0, duplicates 2", self.join(rows, items, "--group").stdout)

        fewer = items.replace("80,0", "80,1")
        self.assertIn("differs: 1", self.join(rows, fewer).stdout)
        summary = json.loads(self.join(rows, fewer, "--as-of", f"{DAY}T23:00:00", "--json").stdout)
        self.join(rows, items, "--as-of", f"{DAY}T22:00:00")
        self.assertEqual(summary["reconciliation"]["items"], {"rows": 3, "dropped": {"rows": 1, "line": 4}})
        self.assertEqual((self.figures("member:a"), self.lines("a")), ((1, 300), (1, 220)))
        self.cluster.ctl("import", "undo", summary["import"]["id"], "--yes", *PATIENT)
        self.assertEqual(self.lines("a"), (2, 300))
        self.join(order("a", status="cancelled", hour=11), TWO)
        self.assertEqual((self.figures("member:a"), self.lines("a")), ((0, 0), (0, 0)))

    def test_every_format_gives_the_same_order(self):
        head, *rows = cells(TWO)
        merged = sheet(head, rows[0], [rows[1][0], None, *rows[1][2:]], merged=["B2:B3"])
        self.join(order("form"), TWO)
        for items in (TWO.encode("gbk"), TWO.replace(",", "\t").encode("utf-16"), gzip.compress(TWO.encode()),
                      "订单明细\n" + TWO.replace(",", ";") + "合计;;;3;;\n", workbook(merged),
                      json.dumps([dict(zip(head, row, strict=True)) for row in rows])):
            self.assertIn("accepted 0, duplicates 1", self.join(order("form"), items).stdout)
        book = self.write("shop.xlsx", workbook(sheet(*cells(ORDERS + order("book"))), merged))
        first = book, "--sheet", "表0", "--map", self.write("map.yml", MAPPING), "--items"
        self.assertIn("--items-sheet", self.run_import(*first, book, status=1).stderr)
        self.run_import(*first, book, "--items-sheet", "表1")
        self.assertIn("duplicates 1", self.run_import(*first, "-", data=TWO).stdout)
        self.assertEqual([self.lines("form"), self.lines("book")], [(2, 300)] * 2)

    def test_items_without_an_order_stop_any_mapping(self):
        mapping = MAPPING
        for stray in ("9,1,tea\n", "9,,tea,1,1,0\n", "9,7,tea,1,1,0\n"):
            out = self.join(order("stray"), TWO + stray, mapping=mapping, status=1)
            self.assertIn("STOP: in the items, line 4: no order", out.stdout)
        self.assertIsNone(self.get("member:stray"))
        out = self.join(order("stray"), TWO + stray, mapping=mapping + OFFER.findall(out.stdout)[0])
        self.assertIn("without an order: 1, first in line 4 of the items", out.stdout)
        self.assertEqual(self.lines("stray"), (2, 300))

    def test_messages_name_the_right_file_and_line(self):
        rejects = pathlib.Path(self.folder, "rejects")
        rows = order("bad") + order("bad", 2) + order("bad", 3) + order("twin", 3)
        self.join(rows, TWO + "3,2,tea,1,5,0\n4,3,tea,1,5,0\n5,2,cup,many,5,0\n6,1\n", "--rejects", rejects,
                  mapping=MAPPING + "accept: {no_order: yes}")
        refused = [json.loads(line) for line in rejects.read_text("utf-8").splitlines()]
        self.assertEqual([(os.path.basename(r["file"]), r["line"], r.get("column")) for r in refused],
                         [("orders.csv", 3, None), ("orders.csv", 4, 1), ("orders.csv", 5, 1), ("items.csv", 7, None)])
        self.assertRegex(refused[0]["reason"], r"^items.qty: [^(]*\(in line 6 of the items\)$")
        self.assertEqual([refused[0]["text"], refused[3]["text"]], [order("bad", 2).strip(), "6,1"])
        self.assertEqual((self.figures("member:bad"), self.get("member:twin")), ((1, 300), None))

        odd = TWO + "3,1,tea,1,5,挂起\n"
        out = self.join(order("odd"), odd, status=1)
        self.assertIn("STOP: in the items, line 4: 'items.deleted'", out.stdout)
        self.join(order("odd"), odd, mapping=MAPPING + next(x for x in OFFER.findall(out.stdout) if '"void"' in x))
        self.assertEqual(self.lines("odd"), (2, 300))

    def test_repeated_rows_count_once_and_orders_need_no_items(self):
        rows = order("re", hour=12) + order("re", 2, 7) + order("re", paid=1) + order("re", 2, 7) + order("re", 3, 9)
        out = self.join(rows, TWO + "2,1,杯子,1,70,0\n2,3,tea,1,9,1\n", "--json")
        self.assertEqual(json.loads(out.stdout)["reconciliation"]["items"], {
            "rows": 4, "repeated": {"rows": 1, "line": 3}, "dropped": {"rows": 1, "line": 5},
            "no_items": {"rows": 2, "line": 3}, "repeated_orders": {"rows": 2, "line": 4}})
        self.assertEqual((self.figures("member:re"), self.lines("re")), ((3, 316), (2, 290)))
        self.join(order("re", hour=13), ITEMS)
        self.assertEqual(self.lines("re"), (2, 290))

    def test_items_have_discounts_and_refunds(self):
        items = ITEMS.replace("\n", ",off,back\n") + "1,1,tea,2,120,0,20,0\n2,1,cup,1,80,0,0,80\n"
        mapping = MAPPING.replace("deleted: void", "deleted: void, off: line_discount, back: line_refunded")
        self.join(order("back", paid=30000), items, "--expect", "amount=220", mapping=mapping + "scale: {paid: 0.01}")
        self.assertEqual((self.figures("member:back"), self.lines("back")), ((1, 220), (1, 220)))

    def test_an_order_has_at_most_2000_items(self):
        items = ITEMS + "".join(f"{i},{1 + i % 2},tea,1,1,0\n" for i in range(4001))
        out = self.join(order("long") + order("long", 2), items, "--preview").stdout
        self.assertRegex(out, r"line 2:  REFUSED: the order has more than 2,000 items.*\n.*and 1997 more lines")

    def test_a_mapping_with_items_needs_them(self):
        text = ORDERS + order("alone")
        out = self.run_import(self.write("o.csv", text), "--map", self.write("m.yml", MAPPING), status=1)
        for message in (out.stderr, self.post("/v1/imports", 400, file=text, mapping=MAPPING)["error"]["message"],
                        self.post("/v1/imports/preview", 200, file=text, mapping=MAPPING)["problem"]):
            self.assertIn("would lack their lines", message)
        for mapping, status, message in ((MAPPING.split("items:")[0], 2, "needs the section 'items'"),
                                         (MAPPING.replace("order_id: id", "id: order_id"), 1, "the orders have no"),
                                         (MAPPING.replace("[id]", "[no]"), 1, "the items have no column 'no'")):
            self.assertIn(message, self.join(order("alone"), TWO, mapping=mapping, status=status).stderr)
        self.assertIsNone(self.get("member:alone"))

    def test_sort_brings_the_rows_of_an_order_together(self):
        head = "no,buyer,at,sku,sum\n"
        rows = [f"7,s1,{T},tea,220\n,,,lid,1\n", f"7,s2,{T},tea,5\n", f"8,s1,{T},tea,10\n", f"7,s1,{T},cup,80\n",
                f"7,s2,{T},cup,6\n"]
        mapping = self.write("m.yml", "event: order\ncolumns: {no: field order_no, buyer: id member, at: time, "
                                      "sku: line sku, sum: line amount}")
        wrong = f"9,s1,{T},tea,1\n", f"9,s1,{T},cup,much\n"
        out = self.run_import("--sort", "-", "--map", mapping, data=head + "".join(rows).join(wrong), status=1)
        self.assertRegex(out.stderr, r"^line 2:5: sum: .*\(in line 9\)\n$")
        self.assertEqual([self.figures("member:s1"), self.lines("s1"), self.lines("s2")], [(2, 311), (4, 311), (2, 11)])
        by_hand = head + "".join(rows[i] for i in (0, 3, 1, 4, 2))
        self.assertIn("accepted 0, duplicates 3", self.run_import("-", "--map", mapping, data=by_hand).stdout)


class ExpectedTest(FilesTest):
    def check(self, text, figures, mapping=PLAIN, status=0):
        out = self.run_import(self.write("a.csv", text), "--map", self.write("m.yml", mapping), "--expect", figures,
                              "--preview", "--json", status=status)
        return json.loads(out.stdout)["reconciliation"]

    def test_a_skipped_discount_is_named(self):
        """The case exports/amazon.txt."""
        text = AMAZON.read_text("utf-8").replace("2026-11", f"{DAY - timedelta(days=31):%Y-%m}")
        path, saved = self.write("amazon.txt", text), pathlib.Path(self.folder, "amazon.yml")
        out = self.run_import(path, "--guess", "--yes", "--out", saved, "--expect", "amount=3003", status=1)
        self.assertRegex(out.stdout, "STOP: the file gives 3183 in 10 orders.* 180 too much.*'item-promotion-discount'")
        self.assertEqual(OFFER.findall(out.stdout), ['columns: {"item-promotion-discount": "line_discount"}'])
        self.assertIsNone(self.get("email:x0k7q2w9e@marketplace.example.com"))
        mapping = self.write("m.yml", saved.read_text("utf-8") + OFFER.findall(out.stdout)[0])
        out = self.run_import(path, "--map", mapping, "--expect", "amount=3003,orders=10", "--json")
        new = json.loads(out.stdout)["effects"]["orders"]["new"]
        self.assertEqual((new["rows"], new["after"]), (10, 3003))

    def test_every_kind_of_refund_lowers_the_orders_of_walk_ins_too(self):
        text = "no,m,t,paid,sku,sum,back,left,state\n" + "".join(
            f"{no},{who},{T},300,tea,220,0,220,a\n{no},{who},{T},300,cup,80,80,220,b\n"
            for no, who in (("A", "w"), ("B", "散客")))
        mapping = ("event: order\nvalues: {m: {散客: leave_out}}\ncolumns: {no: field order_no, m: id member, t: time, "
                   "paid: field amount, sku: line sku, sum: line amount}\n")
        marked = "values: {state: {a: stands, b: refunded}}\n"
        for more, left in (("columns: {back: line_refunded}", 220), ("columns: {left: after_refunds}", 220),
                           (marked, 220), (marked + "scale: {paid: 0.01, sum: 0.01}", 2.2)):
            self.assertEqual(self.check(text, f"amount={2 * left}", mapping + more)["expected"]["without_buyer"], left)

    def test_http_guesses_a_layout_and_stops_a_mapping_that_lacks_it(self):
        guess = self.post("/v1/imports/preview", 200, file=SLIP)
        self.assertEqual((guess["options"]["first_row"], guess["reconciliation"]["stops"]), ("order", []))
        mapping = guess["mapping"].replace("first_row: order", "")
        found = self.post("/v1/imports", 400, file=SLIP, mapping=mapping)["reconciliation"]
        self.assertEqual([stop["kind"] for stop in found["stops"]], ["head_rows"])

    def test_the_amount_is_net_and_includes_orders_without_a_buyer(self):
        rows = [("n", 1500, "已完成", 60), ("n", 7, "已取消", 0), ("", 40, "已完成", 0), ("散客", 5, "已完成", 1),
                ("散客", 900, "已取消", 0), ("n", 30, "已完成", 30)]
        text = HEAD.replace("\n", ",退款金额\n") + "".join(
            f"N{i},{who},{T},{paid},{status},{back}\n" for i, (who, paid, status, back) in enumerate(rows))
        stop = self.check(text, "amount=1484", status=1)["stops"][-1]
        self.assertEqual((stop["kind"], stop["money"]), ("unexpected_total", 91))
        mapping = PLAIN + stop["choices"][0]["yaml"] + "\naccept: {unexpected_total: yes}\n"
        for more, figures in (("", "amount=1,484.00,orders=3"),
                              ("values: {会员号: {散客: leave_out}}", "orders=4,amount=1484")):
            self.assertEqual(self.check(text, figures, mapping + more)["expected"]["without_buyer"], 44)
        for figures, outcomes in (("amount=1484.01", []), ("amount=1484,orders=5", []), ("amount=1491", ["cancelled"])):
            found = self.check(text, figures, mapping, status=1)
            self.assertEqual((found["expected"]["outcomes"], found["stops"][-1]["choices"]), (outcomes, []))

    def test_a_column_that_gives_the_amount_is_offered(self):
        text = HEAD.replace("\n", ",x\n") + f"X1,x,{T},100,已完成,90\nX2,x,{T},50,已完成,45\n"
        choice, = self.check(text, "amount=135", status=1)["stops"][-1]["choices"]
        mapping = PLAIN + choice["yaml"] + "\naccept: {other_amount 实付金额: yes}"
        self.assertTrue(self.check(text, "amount=135", mapping)["expected"]["matches"])

    def test_wrong_figures_are_refused(self):
        for figures in ("", "200", "orders=2", "amount=", "amount=2,00", "amount=1,amount=1", "amount=1,orders=1.5"):
            self.assertIn("--expect: write", self.guess(orders("w", "已完成"), "--expect", figures, status=2).stderr)

    def test_http_takes_the_field(self):
        fields = {"file": orders("http", "已完成", "已完成"), "mapping": PLAIN}
        self.assertEqual(self.post("/v1/imports", 400, expect="200", **fields)["error"]["code"], "invalid")
        self.assertEqual(self.post("/v1/imports", 400, expect="amount=201", **fields)["error"]["code"], "unreconciled")
        self.assertIsNone(self.get("member:http"))
        lines = self.post("/v1/imports", 200, expect="amount=200", **fields)
        self.assertTrue(lines[-1]["summary"]["reconciliation"]["expected"]["matches"])
        self.assertEqual(self.figures("member:http"), (2, 200))

    def converse(self, who, answers):
        """The exit status, and the output before and after the first question."""
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        command = self.command(self.write("a.csv", orders(who, "已完成", "已完成")), "--guess")
        process = self.enterContext(subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal))
        self.addCleanup(process.kill)
        os.close(terminal)
        shown, given = b"", 0
        with self.assertRaises(OSError):  # the program has closed the terminal
            while select.select([keyboard], [], [], WAIT_S)[0]:
                shown += os.read(keyboard, 4096)
                if shown.count(b"[y/N]") > given:
                    os.write(keyboard, answers[given].encode() + b"\n")
                    given += 1
        return process.wait(WAIT_S), *shown.decode().split("[y/N]", 1)

    def test_a_terminal_is_asked_before_it_sees_the_total(self):
        for i, (answers, status, told) in enumerate((
                (["2oo", "200", "y"], 0, "expected total: matches"), (["199"], 1, "1 too much"),
                (["?", "y"], 0, "not checked"), (["y"], 0, "not checked"), ([""], 1, "Totals"))):
            code, before, after = self.converse(f"tty{i}", answers)
            self.assertNotIn("200.00", before)
            self.assertRegex(after, "counted +2 rows +200.00")
            self.assertIn(told, after)
            self.assertEqual((code, self.figures(f"member:tty{i}")), (status, None if status else (2, 200)))

    def test_old_orders_are_told(self):
        old = DAY - timedelta(days=1100)
        text = HEAD.replace("\n", ",u\n") + (f"O1,old,{old},70,已完成,{old}\nO2,old,{T},5,已完成,{T}\n"
                                             f"O1,old,{old},60,已完成,{T}\nO3,old,{old},9,已取消,{T}\n")
        arguments = self.write("a.csv", text), "--map", self.write("m.yml", PLAIN + "columns: {u: updated}")
        for more in (["--preview"], []):
            self.assertIn("older than keep_days: 60.00 in 1 order.", self.run_import(*arguments, *more).stdout)
        self.assertEqual(self.figures("member:old"), (2, 65))


class ConsoleTest(test_console_data.FileTest):
    options = {"schema": SCHEMA}

    def test_the_console_asks_for_the_total_before_the_file(self):
        browser = self.browser("admin")
        browser.open("data")
        browser.fill("Expected total", "300")
        self.give(browser, "orders.csv", orders("m1", "已完成", "已完成", "已取消").encode())
        browser.see("The file gives 200, and you expect 300. The difference is the sum of “Cancelled”.")
        self.assertIsNone(browser.peek("button", "Start the import"))
        browser.fill("Expected total", "\b\n")
        browser.see("The total is not checked")
        browser.fill("Expected total", "200\n")
        browser.see("The file gives the expected total of 200.")
        browser.click("Start the import")
        browser.see("The import is complete", "The file gives the expected total of 200.")

        browser.driver.refresh()
        self.give(browser, "slip.csv", SLIP.encode())
        browser.click("More settings")
        browser.click("“实收金额” is in cents")  # the edited guess keeps its head rows
        browser.wait(lambda: "Counted 3 1.74" in browser.find("table", "Totals").text, "the total in yuan")
        browser.find("button", "Start the import")


if __name__ == "__main__":
    unittest.main()
