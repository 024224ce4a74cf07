"""Exports whose stops are settled by their first offers, and the money of lines (docs/reference/csv-orders.md)."""
import json
import re
import unittest
import zipfile
from datetime import date
from pathlib import Path

from harness import PATIENT, Cluster
from test_sdks import shipped_schema, small_schema

CASES = Path(__file__).resolve().parents[1] / "cases/exports"
YEAR = date.today().year - 1
T = f"{YEAR}-11-02 10:00:00"
SOLD = {"SKU-A": 523.92, "SKU-B": 731.26, "SKU-C": 399.07, "SKU-D": 238.75, "SKU-E": 1199}
UNREFUNDED = SOLD | {"SKU-A": 434.92}  # without the order that has a refund
# The file, what only its user can know, its stops, its orders and their money, and the money by product.
EXPORTS = [
    ("erp-split-orders-300.csv", "", [], [313, 56136], None),
    ("erp-sub-orders.csv", "", [], [3, 472], {"SKU-35": 105, "SKU-89": 89, "SKU-139": 278}),
    ("till-head-and-goods.csv", "", [], [3, 866],
     {"6900000000035": 70, "6900000000139": 278, "6900000000259": 518}),
    ("amazon.txt", "columns: {item-promotion-discount: line_discount}", [], [10, 3003], UNREFUNDED),
    ("shipinhao.xlsx", "columns: {收件人手机: id phone}", [], [11, 3092],
     {"SKU-A": 534, "SKU-B": 777, "SKU-C": 417, "SKU-D": 245, "SKU-E": 1299}),
    ("wangdiantong.csv", "", ["unknown_status"], [11, 3092], SOLD),
    ("etsy.csv", "", ["skipped_status"], [11, 3092], None),
    ("meituan.xlsx", "", ["skipped_status", "skipped_status"], [11, 3092], None),
    ("lightspeed.csv", "", [], [10, 3003], UNREFUNDED),
    ("status-to-review.csv", "", ["unknown_status"], [6, 600], None),
]
LINES = "event: order\ncolumns: {no: field order_no, m: id member, t: time, paid: field amount}\n"


def redated(data):
    """Last year's orders are within keep_days."""
    data = re.sub(rb"2026(?=[-/]1[012])", b"%d" % YEAR, data)
    return re.sub(rb"(?<=11/\d\d/)26", b"%d" % (YEAR % 100), data)


class ExportsTest(unittest.TestCase):
    def start(self, schema=shipped_schema):
        """An empty cluster: the files have the same people and products."""
        self.doCleanups()
        self.cluster = Cluster(nodes=1, shards=1, schema=schema() + "\nrates: {USD: 1}\n").start()
        self.addCleanup(self.cluster.stop)
        self.folder = Path(self.cluster.folder)
        self.mapping = self.folder / "map.yml"
        self.imports = []

    def guess(self, name, *options):
        path = self.folder / name
        if path.suffix == ".xlsx":
            with zipfile.ZipFile(CASES / name) as old, zipfile.ZipFile(path, "w") as new:
                for part in old.namelist():
                    new.writestr(part, redated(old.read(part)))
        else:
            path.write_bytes(redated((CASES / name).read_bytes()))
        self.mapping.unlink(missing_ok=True)
        self.cluster.ctl("import", path, "--guess", "--preview", "--out", self.mapping, *options, *PATIENT, check=False)
        return path

    def add(self, *lines):
        with self.mapping.open("a", encoding="utf-8") as f:
            f.writelines(line + "\n" for line in lines)

    def misread(self, name):
        """Takes from the guess what it has found out about the file's layout."""
        if name.startswith("erp"):
            self.add("columns: {内部订单号: skip, 子订单编号: field order_no}")
        else:
            self.mapping.write_text(self.mapping.read_text("utf-8").replace("first_row: order", ""), "utf-8")

    def attempt(self, path, *options):
        out = self.cluster.ctl("import", path, "--map", self.mapping, "--json", *options, *PATIENT, check=False)
        self.assertTrue(out.stdout, out.stderr)
        summary = json.loads(out.stdout)
        if summary["sent"]:
            self.imports.append(summary["import"]["id"])
        found = summary["reconciliation"]
        return out, found["stops"]

    def settle(self, path, *options):
        """Follows the first offers of previews, and refusals, until the status is 0. Returns the stops and notes."""
        kinds = []
        for _ in range(4):
            out, stops = self.attempt(path, "--preview", *options)
            if not stops:
                out, stops = self.attempt(path, *options)
            if out.returncode == 0 and not stops:
                return kinds
            kinds += [stop["kind"] for stop in stops]
            self.add(*(stop["choices"][0]["yaml"] for stop in stops), *re.findall(r"add (values: .*)", out.stderr))
        raise AssertionError(f"{kinds}\n{out.stderr}\n{self.mapping.read_text(encoding='utf-8')}")

    def report(self, event, measure, *by):
        who = "true" if "--walk-ins" in by else "not false"  # any condition but true selects only members
        return self.cluster.json("report", who, "--of", event, "--measure", measure, *by, *PATIENT)["rows"]

    def sales(self):
        return self.report("order", "count, sum(order.amount)")[0]

    def products(self, figure="amount"):
        return dict(self.report("order.line", f"sum(order.line.{figure})", "--by", "order.line.sku"))

    def two_rows(self, n, item, total, cells=("1,60", "2,60")):
        """Guesses the n-th file of one order, which has its own buyer."""
        head = ("order_id,customer_id,order_date", "订单号,会员号,下单时间")[n % 2]
        path = self.folder / "two.csv"
        path.write_text(f"{head},{item},{total}\n" + "".join(f"A1000{n},M{n},{T},{c}\n" for c in cells), "utf-8")
        self.mapping.unlink(missing_ok=True)
        self.cluster.ctl("import", path, "--guess", "--preview", "--out", self.mapping, *PATIENT, check=False)
        return path

    def test_numbered_items_with_one_total_are_one_order(self):
        self.start()
        products = [("item_id", "total"), ("item_no", "paid_amount"), ("item_number", "grand_total"),
                    ("line_no", "order_total"), ("line_item_id", "销售金额"), ("商品编号", "实付金额")]
        numbers = [("item", "total"), ("order_item_id", "order_total"), ("商品序号", "订单金额"), ("行号", "订单总额"),
                   ("序号", "总金额"), ("明细ID", "grand_total")]
        for n, heads in enumerate(numbers + products, 1):
            with self.subTest(heads):
                self.assertEqual((self.settle(self.two_rows(n, *heads)), self.sales()), ([], [n, 60 * n]))
                self.assertEqual("line sku" in self.mapping.read_text("utf-8"), heads in products)

    def test_an_amount_that_may_be_each_items_is_not_taken_for_the_total(self):
        self.start()
        for n, file in enumerate([("行号", "实付金额"), ("行号", "total_price"), ("备注", "订单金额"), ("item_id", "amount"),
                                  ("子订单号", "订单金额"), ("行号", "订单金额", ("1,60", "1,60"))]):
            with self.subTest(file):
                out, _ = self.attempt(self.two_rows(n, *file))
                self.assertEqual((out.returncode, self.imports), (1, []))
                self.assertRegex(out.stdout + out.stderr, "repeated_amount|the order has several rows")
        self.assertEqual((self.settle(self.two_rows(7, "行号", "金额")), self.sales()), (["repeated_amount"], [1, 60]))

    def test_a_gift_does_not_double_its_orders_total(self):
        self.start()
        gift, plain = [(100, "A", 100), (100, "B", 100)], [(70, "C", 40), (70, "D", 30)]
        files = [("订单总金额", [gift, plain], 170), ("Order Total", [gift], 100), ("Grand Total", [gift[:1] * 2], 100),
                 ("订单总额", [gift, [(40, "C", 40)]], 140), ("订单金额", [gift, plain, plain], 240),
                 ("Total", [gift], 200), ("Order Total", [gift, [(40, "C", 40), (30, "D", 30)]], 270)]
        for n, (head, orders, paid) in enumerate(files):
            with self.subTest(head=head, paid=paid):
                path = self.folder / "gifts.csv"
                path.write_text(f"订单号,会员号,下单时间,{head},商品编码,单价,数量\n" + "".join(
                    f"G1000{n}{k},M{n},{T},{total},{sku},{price},1\n"
                    for k, rows in enumerate(orders) for total, sku, price in rows), "utf-8")
                self.cluster.ctl("import", path, "--guess", "--yes", *PATIENT)
                found = self.cluster.json("get", f"member:M{n}", "--fields", "count(order),sum(order.amount)")
                self.assertEqual(list(found["measures"].values()), [len(orders), paid])

    def test_repeated_totals_must_be_accepted_and_equal(self):
        self.start()
        path = self.two_rows(1, "行号", "订单金额")
        self.add("accept: {repeated_totals: no}")
        self.assertIn("the order has several rows", self.attempt(path)[0].stderr)
        self.add("accept: {repeated_totals: yes}")
        path.write_text(path.read_text("utf-8").replace("2,60", "2,50"), "utf-8")
        out, _ = self.attempt(path)
        self.assertEqual((out.returncode, self.imports), (1, []))
        self.assertIn("the rows of one order differ", out.stdout + out.stderr)

    def test_the_first_offers_lead_to_the_right_result(self):
        for name, known, stops, sales, products in EXPORTS:
            with self.subTest(name):
                self.start()
                path = self.guess(name)
                self.add(known)
                self.assertEqual((self.settle(path), self.sales()), (stops, sales))
                if products:
                    self.assertEqual(self.products(), products)
                walk_ins = 4 if name == "meituan.xlsx" else 0
                orders, money = sales[0] + walk_ins, sales[1] + 58 * walk_ins
                self.assertEqual(self.report("order", "count, sum(order.amount)", "--walk-ins"), [[orders, money]])
                out, stops = self.attempt(path, "--expect", f"amount={money},orders={orders}")
                self.assertEqual((out.returncode, stops, self.sales()), (0, [], sales))

    def test_a_layout_stops_a_saved_mapping(self):
        self.start()
        for name in ("erp-sub-orders.csv", "till-head-and-goods.csv"):
            path = self.guess(name)
            self.misread(name)
            out = self.cluster.ctl("import", path, "--map", self.mapping, *PATIENT, check=False)
            self.assertEqual((out.returncode, "nothing was sent" in out.stderr), (1, True))

    def test_lists_of_people(self):
        self.start()
        path = self.guess("mailchimp-unsub.csv")
        self.assertEqual(self.settle(path), [])
        self.assertEqual(self.cluster.json("get", "email:test2@example.com")["traits"]["birth"], "--02-21")
        consents = [self.cluster.json("get", f"email:test{i}@example.com")["consents"] for i in range(1, 10)]
        self.assertEqual(consents, [{"marketing": False, "marketing.email": False}] * 9)
        self.start()
        encoding = "--encoding", "windows-1252"
        self.assertEqual(self.settle(self.guess("shopify-customers.csv", *encoding), *encoding), [])
        self.assertEqual(self.cluster.count("true"), 9)

    def test_without_consents_a_yes_or_an_opt_out_becomes_a_tag(self):
        self.start(small_schema)
        self.assertEqual(self.settle(self.guess("mailchimp-unsub.csv")), ["skipped_opt_out"])
        self.assertEqual(self.cluster.count("tag(opted_out)"), 9)
        self.guess("shopify-customers.csv", "--encoding", "windows-1252")
        self.assertRegex(self.mapping.read_text("utf-8"),
                         r'(?s)"Accepts Email Marketing": tag newsletter.*"Accepts SMS Marketing": tag sms')

    def test_orders_under_the_numbers_of_their_parts_do_not_count_again(self):
        self.start()
        path = self.guess("erp-split-orders-300.csv")
        self.misread(path.name)
        self.add("accept: {finer_key 子订单编号: yes}")
        self.assertEqual((self.settle(path), self.sales()), ([], [428, 95694]))
        self.guess(path.name)
        self.assertEqual((self.settle(path), self.sales()), (["former_key"], [428, 56136]))
        for batch in reversed(self.imports):
            self.cluster.ctl("import", "undo", batch, "--yes", *PATIENT)
        self.guess(path.name)
        self.assertEqual((self.settle(path), self.sales()), ([], [313, 56136]))

    def test_slips_that_came_without_first_row_do_not_count_again(self):
        self.start()
        path = self.guess("till-head-and-goods.csv")
        self.misread(path.name)
        self.add("accept: {head_rows 实收金额: yes}")
        self.attempt(path)
        self.assertEqual(self.sales(), [3, 1732])
        self.settle(self.guess(path.name))
        self.assertEqual(self.sales(), [3, 866])

    def test_a_later_file_replaces_the_refund_of_lines(self):
        self.start()
        path = self.folder / "orders.csv"
        self.add(LINES, "columns: {sku: line sku, n: line qty, sum: line amount, back: line_refunded}")
        for back, option, left, money, pieces in ((20, "--group", 280, {"tea": 180}, {"tea": 2}),
                                                  (150, "--yes", 150, {}, {})):
            path.write_text(f"no,m,t,paid,sku,n,sum,back\nA,m1,{T},300,cup,1,200,\nA,m1,{T},300,tea,2,200,{back}\n")
            self.settle(path, option)
            self.assertEqual((self.sales(), self.products(), self.products("qty")),
                             ([1, left], {"cup": 200} | money, {"cup": 1} | pieces))
        self.assertEqual(self.report("order.refund", "count, sum(order.refund.amount)"), [[1, 150]])
        path.write_text(path.read_text().replace(",150\n", ",0\n"))
        out, _ = self.attempt(path)
        self.assertEqual(("--as-of" in out.stderr, self.sales()), (True, [1, 150]))
        self.settle(path, "--correct")
        self.assertEqual((self.sales(), self.products()), ([1, 300], {"cup": 200, "tea": 200}))

    def test_the_items_of_a_change_have_discounts_and_refunds(self):
        self.start()
        path = self.folder / "changes.jsonl"
        items = [{"sku": "tea", "sum": 220, "off": 20, "back": 30, "state": "sent"},
                 {"sku": "cup", "sum": 110, "off": 10, "back": 0, "state": "back"}]
        row = {"no": "B", "m": "m2", "t": T, "paid": "300", "items": json.dumps(items)}
        ms = (date(YEAR, 11, 3) - date(1970, 1, 1)).days * 86_400_000
        path.write_text(json.dumps({"database": "shop", "table": "orders", "type": "INSERT", "isDdl": False,
                                    "es": ms, "ts": ms, "pkNames": ["no"], "data": [row]}) + "\n")
        self.add(LINES, "columns: {items.sku: line sku, items.sum: line amount, items.off: line_discount}",
                 "columns: {items.back: line_refunded}", "values: {items.state: {sent: stands, back: refunded}}")
        self.assertEqual(self.settle(path, "--envelope", "canal"), [])
        self.assertEqual((self.sales(), self.products()), ([1, 170], {"tea": 170}))
