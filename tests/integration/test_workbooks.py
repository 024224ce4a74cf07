"""Workbooks as programs and people write them (docs/reference/files.md#excel-workbooks)."""
import io
import json
import os
import random
import zipfile
from xml.sax.saxutils import quoteattr

from harness import PATIENT, ClusterTest, SharedClusterTest
from test_files import number, sheet, workbook, zipped

SCHEMA = """currency: CNY
rates: {USD: 7, HKD: 0.9, KRW: 0.005}
identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: city, type: enum}
  - {name: name, type: string}
  - {name: score, type: number}
events:
  order: {key: no, fields: {no: text, amount: money}, lines: {sku: enum, qty: number, amount: money},
          metrics: [count, sum(amount)], keep_days: 3660}
"""
PEOPLE = "columns: {member: id member, x: %s}\n"
SALES = "event: order\ncolumns: {member: id member, x: field amount}\naccept: {no_key: yes}\n"
RECALCULATE = 'fullCalcOnLoad="1"'


def formula(result=None, kind="n"):
    return f't="{kind}"><f>D2*E2</f>' + ("" if result is None else f"<v>{result}</v>"),


def styles(*codes):
    """Style 1 has the first of them."""
    formats = "".join(f'<numFmt numFmtId="{164 + i}" formatCode={quoteattr(code)}/>' for i, code in enumerate(codes))
    uses = "".join(f'<xf numFmtId="{164 + i}"/>' for i in range(len(codes)))
    return f'<styleSheet><numFmts>{formats}</numFmts><cellXfs><xf numFmtId="0"/>{uses}</cellXfs></styleSheet>'


def column(*cells, **options):
    return workbook(sheet(["member", "x"], *([f"m{i}", cell] for i, cell in enumerate(cells))), **options)


def formatted(*cases):
    return column(*(number(stored, i + 1) for i, (stored, _) in enumerate(cases)),
                  styles=styles(*(code for _, code in cases)))


class Importing:
    options = {"nodes": 1, "shards": 1, "schema": SCHEMA}

    def write(self, name, data):
        path = os.path.join(self.cluster.folder, name)
        with open(path, "wb") as f:
            f.write(data.encode() if isinstance(data, str) else data)
        return path

    def ctl(self, data, mapping, *options):
        how = ("--map", self.write("map.yml", mapping)) if mapping else ("--guess",)
        return self.cluster.ctl("import", self.write("table", data), *how, *options, *PATIENT, check=False).stdout

    def rows(self, data, mapping):
        return [line.split(":", 1)[1].strip() for line in self.ctl(data, mapping, "--preview").splitlines()
                if line.startswith("# line ")]

    def values(self, data, mapping):
        """The last value of each row; "?" for a formula without a result, and "!" for another refusal."""
        return ["?" if "formula without its result" in row else "!" if "REFUSED" in row else
                row.partition("=")[2] for row in self.rows(data, mapping)]

    def counts(self, data, mapping, *options):
        summary = json.loads(self.ctl(data, mapping, "--json", *options))
        return summary["accepted"], summary["duplicates"], summary["rejected"]


class CellsTest(Importing, SharedClusterTest):
    def test_a_formula_that_was_never_computed_is_neither_zero_nor_empty(self):
        array = '><f t="array" ref="B2:B3">D2:D3</f><v>0</v>',
        for cells, calculation, expected in (
                ((formula(0), formula(0), number(0)), RECALCULATE, ["?", "?", "0"]),  # XlsxWriter
                ((array, number(0), number(0)), RECALCULATE, ["?", "?", "0"]),
                ((formula(""), formula(), formula(kind="str"), formula(7)), "", ["?", "?", "?", "7"]),
                ((formula("0.0"), formula("0.0")), "", ["?", "?"]),
                ((formula(0), formula(199), formula("", "str")), RECALCULATE, ["0", "199", ""]),
                ((formula(0), formula("", "str")), "", ["0", ""])):
            self.assertEqual(self.values(column(*cells, calculation=calculation), PEOPLE % "trait score"), expected)
        for role in ("id phone", "trait name", "tag vip", "time"):
            self.assertEqual(self.values(column(formula(kind="str")), PEOPLE % role), ["?"])
        self.assertEqual(self.rows(column(formula()), PEOPLE % "skip"), ["member:m0"])

    def test_the_guess_does_not_skip_a_column_of_formulas(self):
        for name in ("手机号", "实付金额"):
            book = workbook(sheet(["会员号", "订单号", "下单时间", name],
                                  *([f"m{i}", f"SO2026120100{i}", "2026-12-01", formula()] for i in range(5))))
            self.assertEqual(self.values(book, None), ["?"] * 5, name)

    def test_texts_are_read_once_and_without_escapes(self):
        cells = {'t="inlineStr"><v>1.0</v><is><t>1.</t></is>': "1.", 't="inlineStr"><is><t>a</t></is><v>b</v>': "a",
                 't="inlineStr"><v>c</v>': "c", "><v>5</v><is><r><t>old</t></r></is>": "5",
                 't="s"><is><t>old</t></is><v>0</v>': "小雨😀王𠮷é中", 't="s"><v>1</v>': "_xD83D_ _x4E2D_ _x4E2_",
                 't="s"><v>2</v>': "\\x01B1:ab"}
        texts = ("小雨_xD83D__xDE00_王_xd842__xdfb7__x00E9__x4E2D_", "_xD83D_ _x005F_x4E2D_ _x4E2_", "_x0001_B1:ab")
        book = column(*((cell,) for cell in cells), texts="".join(f"<si><t>{text}</t></si>" for text in texts))
        self.assertEqual(self.values(book, PEOPLE % "trait name"), list(cells.values()))
        with zipfile.ZipFile(io.BytesIO(book)) as z:
            windows = zipped({name.replace("/", "\\"): z.read(name).replace(b"/xl/", b"\\xl\\")
                              for name in z.namelist()})
        self.assertEqual(self.values(windows, PEOPLE % "trait name"), list(cells.values()))

    def test_a_format_gives_texts_what_it_shows_and_numbers_their_value(self):
        for cases in ({(124, '"VIP"000000'): "VIP000124", (125, "000000_ "): "000125",
                       (1234567, r"\N\o000"): "No1234567",
                       (13900250001, r"000\-0000\-0000"): "139-0025-0001", (3, '0"件"'): "3件", (7, '"A"General'): "A7",
                       (12, "[Blue]#0000;[Red]-0000"): "0012", (1234, "#,##0.00"): "1234"},
                      {(9, '"是";;"否"'): "9", (5, '"¥"0.00'): "5", (-4, '"A"000'): "-4", (1.5, '0"件"'): "1.5"}):
            book = formatted(*cases)
            self.assertEqual(self.values(book, PEOPLE % "trait name"), list(cases.values()))
            self.assertEqual(self.values(book, PEOPLE % "trait score"), [str(stored) for stored, _ in cases])
        times = formatted((10.632060185185185, "[hh]:mm:ss"), (1.5, "[h]"), (0.5, "h:mm"), (32875, '[=0]"";yyyy-m-d'))
        self.assertEqual(self.values(times, PEOPLE % "trait name"), ["255:10:10", "36:00:00", "12:00:00", "1990-01-02"])
        text = column(('s="1" t="str"><v>x1</v>',), styles=styles('"VIP"@'))
        self.assertEqual(self.values(text, PEOPLE % "trait name"), ["VIPx1"])

    def test_plain_keeps_the_people_and_orders_of_formatted_numbers(self):
        book = workbook(sheet(["member", "no", "x"], [number(124, 1), number(7, 2), number(5)],
                              [number(125, 3), number(8, 3), number(5)]),
                        styles=styles('"VIP"000000', "0000_ ", "000000"))
        mapping = "event: order\ncolumns: {member: id member, no: field no, x: field amount}\n"
        for more, first in (("formats: {member: plain, no: plain}", "124,7"), ("", "VIP000124,0007")):
            flat = f"member,no,x\n{first},5\n000125,000008,5\n"
            self.assertEqual(self.rows(book, mapping + more), self.rows(flat, mapping + more))
            self.assertEqual(len(self.rows(book, mapping + more)), 2)

    def test_a_currency_format_counts_as_its_sign_does_in_csv(self):
        shown = {(100, '"$"#,##0.00'): "$100.00", (100, r"[$€-2]\ #,##0.00"): "€ 100.00",
                 (100, r'#,##0.00\ "€"'): "100.00 €", (-100, r"[$$-409]#,##0.00;\-[$$-409]#,##0.00"): "-$100.00",
                 (100, '_ "￥"* #,##0.00_ ;_ @_ '): "￥100.00", (100.5, '0.00"元"'): "100.50元",
                 (100, '"HK$"0'): "HK$100", (100, "[$-804]0.00"): "100.00"}
        text = "member,x\n" + "".join(f"m{i},{cell}\n" for i, cell in enumerate(shown.values()))
        self.assertEqual(self.values(formatted(*shown), SALES), ["!", "!", "!", "!", "100", "100.5", "!", "100"])
        for mapping in (SALES, SALES + "currency: USD", SALES + "currency: HKD"):
            self.assertEqual(self.rows(formatted(*shown), mapping), self.rows(text, mapping))
        unknown = formatted((100, "[$₩-412]#,##0"))
        self.assertEqual(self.values(unknown, SALES), ["!"])
        self.assertIn("amount=100", self.rows(unknown, SALES + "currency: KRW")[0])

    def test_joined_columns_and_refunds_read_a_sheet_like_other_columns(self):
        mapping = ("event: order\ncolumns: {member: id member, x: field amount}\n"
                   "joined: {key: {of: [shop, no], as: field no}, at: {of: [day, clock], as: time}}")
        book = workbook(sheet(["shop", "no", "member", "x", "day", "clock"],
                              [number(7, 1), "1", number(880001), number(30), "2026-12-01", "10:00"],
                              [None, "2", None, None, None, "11:00"], [None, "3", None, number(5), None, formula()],
                              merged=["A2:A4", "C2:C4", "D2:D3", "E2:E4"]), styles=styles('"S"00'))
        flat = "shop,no,member,x,day,clock\nS07,1,880001,30,2026-12-01,10:00\nS07,2,880001,,2026-12-01,11:00\n"
        rows = self.rows(book, mapping)
        self.assertEqual(rows[:2], self.rows(flat, mapping))
        self.assertIn("S07 2", rows[1])
        self.assertIn("clock: a formula without its result", rows[2])
        refunds = workbook(sheet(["no", "member", "refund", "x", "back"], ["T1", "m", "R1", number(9), number(5, 1)]),
                           styles=styles('"$"0'))
        mapping = "event: order\ncolumns: {no: field no, member: id member, refund: refund, back: refund_amount}"
        self.assertIn("its sign is not the schema's", self.rows(refunds, mapping)[0])


class RowsTest(Importing, ClusterTest):
    def test_a_formula_refuses_its_whole_order_and_no_other(self):
        book = workbook(sheet(["no", "member", "sku", "sum"], ["T1", "m", "a", formula()], ["T1", "m", "b", number(2)],
                              ["T2", "m", "a", number(4)], ["T3", "m", "a", number(8)], ["T3", "m", "b", formula()],
                              ["合计", None, None, formula()]))
        self.ctl(book, "event: order\ncolumns: {no: field no, member: id member, sku: line sku, sum: line amount}")
        self.assertEqual(self.cluster.count("count(order) = 1 and sum(order.amount) = 4"), 1)

    def test_formats_and_merged_cells_do_not_change_message_ids(self):
        book = workbook(sheet(["store", "member", "x", "qty", "sum"],
                              [number(1001), "a", number(5, 1), number(3, 2), formula(0)],
                              [None, "b", number(6, 1), number(4, 2), formula(0)], merged=["A2:A3"]),
                        styles=styles('"¥"0.00', '0"件"'), calculation=RECALCULATE)
        self.assertEqual(self.counts("store,member,x,qty,sum\n1001,a,5,3,0\n,b,6,4,0\n", SALES), (2, 0, 0))
        self.assertEqual(self.counts(book, SALES), (0, 2, 0))

    def test_merged_cells_repeat_by_their_role(self):
        book = workbook(sheet(["store", "x", "member"], [number(1001), number(30), "a"], [None, None, "b"],
                              [None, None, "小计"], merged=["A2:A4", "B2:B4"]))
        self.assertEqual(self.values(book, PEOPLE % "trait score"), ["30", "30", ""])
        sales = workbook(sheet(["member", "x", "note"], [number(880001), number(30), "a"], [None, None, "b"],
                               [None, number(5), "c"], merged=["A2:A4", "B2:B3"]))
        self.assertEqual(self.values(sales, SALES), ["30", "!", "5"])
        refused = workbook(sheet(["member", "x"], [number(880001), number(1)], [None, "many"], merged=["A2:A3"]))
        rejects = self.write("rejects", "")
        self.assertEqual(self.counts(refused, SALES, "--rejects", rejects), (1, 0, 1))
        with open(rejects, encoding="utf-8") as f:
            self.assertIn('"880001","many"', json.load(f).values())

    def test_orders_add_up_whichever_cells_are_merged(self):
        rng = random.Random(62)
        rows, merged, checks = [["store", "member", "no", "time", "amount", "sku"]], [], []

        def span(columns, first):
            for c in columns:
                if len(rows) > first + 1 and rng.random() < 0.6:
                    merged.append(f"{chr(65 + c)}{first + 1}:{chr(65 + c)}{len(rows)}")
                    for row in rows[first + 1:]:
                        row[c] = None

        for person in range(40):
            member, top, amounts = rng.choice((100, 880000, 10 ** 11)) + person, len(rows), []
            for order in range(rng.randint(1, 3)):
                first = len(rows)
                amounts.append(rng.choice((7, 1234, 2 * 10 ** 9)))
                rows += [[number(1001), number(member), number(5000 + order), "2026-12-01", number(amounts[-1]),
                          f"s{i}"] for i in range(rng.randint(1, 3))]
                span((2, 3, 4), first)
            span((0, 1), top)
            checks.append((member, len(amounts), sum(amounts), len(rows) - top))
        mapping = ("event: order\ncolumns: {member: id member, no: field no, time: time, amount: field amount, "
                   "sku: line sku}\naccept: {repeated_amount amount: yes}")
        orders = sum(check[1] for check in checks)
        self.assertEqual(self.counts(workbook(sheet(*rows, merged=merged)), mapping), (orders, 0, 0))
        for figures in {check[1:] for check in checks}:
            self.assertEqual(self.cluster.count("count(order, ever) = %d and sum(order.amount, ever) = %d and "
                                                "count(order.line, ever) = %d" % figures),
                             sum(check[1:] == figures for check in checks))
