"""What files are wrapped in (docs/reference/files.md), and what Excel and terminals get."""
import csv
import gzip
import io
import json
import os
import pty
import subprocess
import unittest
import zipfile

from harness import BIN, LONG, PATIENT, WAIT_S, ClusterTest
from marks import promise

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: city, type: enum}
  - {name: name, type: string}
  - {name: birth, type: date}
  - {name: score, type: number}
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, lines: {sku: enum, qty: number},
          metrics: [count, sum(amount)], keep_days: 3660}
"""
MEMBERS = "columns: {member: id member, phone: id phone, name: trait name, birth: trait birth, score: trait score}\n"
ORDERS = "event: order\ncolumns: {no: field order_no, member: id member, amount: field amount, sku: line sku}\n"
STYLES = ('<styleSheet><numFmts><numFmt numFmtId="164" formatCode="yyyy&quot;年&quot;m&quot;月&quot;d"/>'
          '<numFmt numFmtId="165" formatCode="000000"/><numFmt numFmtId="166" formatCode="[Red]0.0&quot;days&quot;"/>'
          '</numFmts><cellStyleXfs><xf numFmtId="14"/></cellStyleXfs><cellXfs>' +
          "".join(f'<xf numFmtId="{n}"/>' for n in (0, 14, 164, 165, 166, 31)) + "</cellXfs></styleSheet>")
DATE, CHINESE_DATE, PADDED, DAYS, BUILT_IN_CHINESE = range(1, 6)


def zipped(parts):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w", zipfile.ZIP_DEFLATED) as z:
        for name, text in parts.items():
            z.writestr(name, text)
    return out.getvalue()


def links(*targets):
    return "<Relationships>" + "".join(f'<Relationship Id="r{i}" Type="http://example.org/{kind}" Target="{target}"/>'
                                       for i, (kind, target) in enumerate(targets)) + "</Relationships>"


def number(stored, style=0):
    return f's="{style}"><v>{stored}</v>',


def sheet(*rows, merged=()):
    """A cell is a text, None, or a tuple with the rest of its XML."""
    def cell(place, value):
        rest = value[0] if isinstance(value, tuple) else f't="inlineStr"><is><t>{value}</t></is>'
        return "" if value is None else f'<c r="{place}" {rest}</c>'

    data = "".join(f'<row r="{r}">' + "".join(cell(f"{chr(65 + c)}{r}", v) for c, v in enumerate(row)) + "</row>"
                   for r, row in enumerate(rows, 1) if row)
    merges = "".join(f'<mergeCell ref="{ref}"/>' for ref in merged)
    return f"<worksheet><sheetData>{data}</sheetData><mergeCells>{merges}</mergeCells></worksheet>"


def workbook(*sheets, texts="", hidden=(), options="", styles=STYLES, calculation=""):
    names = "".join(f'<x:sheet name="表{i}" r:id="r{i}" state="{"hidden" if i in hidden else "visible"}"/>'
                    for i in range(len(sheets)))
    return zipped({
        "_rels/.rels": links(("officeDocument", "xl/workbook.xml")),
        "xl/workbook.xml": f"<x:workbook><x:workbookPr {options}/><x:sheets>{names}</x:sheets>"
                           f"<x:calcPr {calculation}/></x:workbook>",
        "xl/_rels/workbook.xml.rels": links(*(("worksheet", f"/xl/s{i}.xml") for i in range(len(sheets))),
                                            ("styles", "styles.xml"), ("sharedStrings", "texts.xml")),
        "xl/styles.xml": styles, "xl/texts.xml": f"<sst>{texts}</sst>",
        **{f"xl/s{i}.xml": text for i, text in enumerate(sheets)}})


class FilesTest(ClusterTest):
    options = {"nodes": 1, "shards": 1, "schema": SCHEMA}

    def write(self, name, data):
        path = os.path.join(self.cluster.folder, name)
        with open(path, "wb") as f:
            f.write(data.encode() if isinstance(data, str) else data)
        return path

    def pipe(self, data, *options, mapping=None):
        how = ("--map", self.write("map.yml", mapping)) if mapping else ()
        out = subprocess.run([f"{BIN}/oneidctl", "import", "-c", self.cluster.file, "-", *how, *options, *PATIENT],
                             input=data.encode() if isinstance(data, str) else data, capture_output=True,
                             timeout=WAIT_S * 4)
        return out.returncode, out.stdout.decode(), out.stderr.decode()

    def rows(self, data, *options, mapping=MEMBERS):
        status, out, err = self.pipe(data, "--preview", *options, mapping=mapping)
        self.assertEqual(status, 0, err)
        return [line[len("# line "):] for line in out.splitlines() if line.startswith("# line ")]

    def refusal(self, data, *options, mapping=MEMBERS):
        status, _, err = self.pipe(data, *options, mapping=mapping)
        self.assertNotEqual(status, 0)
        return err

    @promise("connected")
    def test_a_workbook_gives_what_its_cells_show(self):
        head = ["member", "phone", "name", "birth", "score"]
        texts = ("<si><t/></si><si><r><t>山</t></r><r><t>田</t></r><rPh><t>やまだ</t></rPh></si>"
                 '<si><t>a,"b"_x000D_\n&amp;_x005F_x000D_</t></si>')
        book = workbook(sheet(
            ["会员名单; 五月"], [], head,
            [number(7, PADDED), number("1.3900170001E10"), ('t="s"><v>1</v>',), number(32875, DATE), number(1.234)],
            ["b", None, ('t="s"><v>2</v>',), number(32875.75, CHINESE_DATE), number("0.30000000000000004", DAYS)],
            [], ["c", None, ('t="str"><f>A7</f><v>c</v>',), number(32875, BUILT_IN_CHINESE), ('t="e"><v>#N/A</v>',)],
            [number("6222021234567890123")], [number("6222021234567890000")], [number("6.2220212345678899E+18")],
            merged=["A1:E1"]), texts=texts)
        rows = self.rows(book)
        self.assertEqual(rows[:4], [
            "4:  member:000007  phone:+8613900170001  name=山田  birth=1990-01-02  score=1.234",
            '5:  member:b  name=a,"b"\\x0d\\x0a&_x000D_  birth=1990-01-02  score=0.3',
            "7:  member:c  name=c  birth=1990-01-02", "8:  member:6222021234567890123"])
        self.assertEqual([row.split(": ")[1].strip() for row in rows[4:]], ["REFUSED"] * 2)
        self.assertEqual(self.rows(gzip.compress(book)), rows)
        mac = workbook(sheet(head, ["m", None, None, number(31413, DATE)]), options='date1904="1"')
        self.assertEqual(self.rows(mac), ["2:  member:m  birth=1990-01-02"])

        one, two = sheet(head, ["one"]), sheet(head, ["two"])
        self.assertEqual(self.rows(workbook(sheet(), one, two, hidden=[1])), ["2:  member:two"])
        self.assertIn("several sheets have cells; choose one with --sheet: '表0', '表1'",
                      self.refusal(workbook(one, two)))
        self.assertEqual(self.rows(workbook(one, two), "--sheet", "表1"), ["2:  member:two"])
        for data, says in ((book[:-30], "cut off"), (zipped({"a.csv": "member\n1\n"}), "a zip archive"),
                           (workbook(one[:-20]), "damaged"), (workbook("<!DOCTYPE w []>" + one), "damaged"),
                           (workbook(sheet(head, [('t="s"><v>9</v>',)])), "row 2, column 1: the workbook is damaged"),
                           (workbook(sheet(head, ["m", ("><f>1+1</f><v/>",)])), "a formula without its result"),
                           (workbook(one.replace('"A2"', '"AMK2"')), "more than 1,024 columns")):
            self.assertIn(says, self.refusal(data))
        self.assertIn("--guess", self.refusal(book, mapping=None))

    def test_a_workbook_beyond_a_limit_is_refused(self):
        one = sheet(["member", "name", "phone", "birth", "score"], ["m", "NAME"])

        def claiming(size):
            out = io.BytesIO()
            with zipfile.ZipFile(io.BytesIO(workbook(one))) as old, zipfile.ZipFile(out, "w") as new:
                for name in old.namelist():
                    new.writestr(name, old.read(name), zipfile.ZIP_DEFLATED)
                new.getinfo("xl/s0.xml").file_size = size
            return out.getvalue()

        self.assertEqual(self.rows(claiming(len(one))), ["2:  member:m  name=NAME"])
        for data, says in ((gzip.compress(b"PK\3\4") + gzip.compress(bytes(1 << 20)) * 256, "more than 256 MiB"),
                           (claiming((4 << 30) + 1), "too large; save the sheet as CSV"), (claiming(20), "damaged"),
                           (workbook(one.replace("NAME", "<a>" * 64 + "</a>" * 64)), "damaged"),
                           (workbook(one.replace("NAME", "x" * (5 << 20))), "damaged"),
                           (workbook(one.replace('r="2"', 'r="16777217"')), "damaged"),
                           (workbook(one.replace("NAME", "x" * (1 << 20))), "line 2: a row of more than 64 KiB")):
            self.assertIn(says, self.refusal(data))
        self.assertEqual(self.cluster.count("true"), 0)

    @unittest.skipUnless(LONG, "only in the long form")
    def test_a_workbook_with_too_many_shared_texts_is_refused(self):
        texts = f"<si><t>{'x' * (1 << 16)}</t></si>" * (1 << 13)
        self.assertIn("too large; save the sheet as CSV", self.refusal(workbook(sheet(["member"]), texts=texts)))

    def test_merged_cells_hold_for_their_rows_and_an_amount_counts_once(self):
        book = workbook(sheet(["no", "member", "amount", "sku"], ["T1", "m", number(30), "a"], [None, None, None, "b"],
                              ["T2", None, number(5), "c"], merged=["B2:B4", "C2:C3", "A2:A3"]))
        self.assertEqual(self.pipe(book, mapping=ORDERS)[0], 0)
        self.assertEqual(self.cluster.count("count(order) = 2 and sum(order.amount) = 35 and count(order.line) = 3"), 1)
        rounded = workbook(sheet(["no", "member", "amount", "sku"],
                                 [number("2.0261220000000001E+18"), "m", number(1), "a"]))
        self.assertIn("rounded", self.refusal(rounded, mapping=ORDERS))
        self.pipe(book, mapping="event: order\ncolumns: {member: id member, amount: field amount}\n"
                                "accept: {no_key: yes}")
        self.assertEqual(self.cluster.count("sum(order.amount) = 70"), 1)

    def test_json_comes_in_however_it_is_written(self):
        events = [{"message_id": f"e{i}", "ids": {"member": f"m{i}"}, "traits": {"city": "上海"}} for i in range(3)]
        lines = "".join(json.dumps(e, ensure_ascii=False) + "\r\n" for e in events)
        indented = json.dumps(events, indent=2, ensure_ascii=False)
        for i, data in enumerate((gzip.compress(lines.encode()), lines.encode("utf-16"), json.dumps(events),
                                  gzip.compress(indented.encode("utf-16")), indented.encode("utf-8-sig"))):
            summary = json.loads(self.pipe(data, "--json")[1])
            self.assertEqual((summary["accepted"], summary["duplicates"]), (0, 3) if i else (3, 0))
        self.assertEqual(self.pipe(lines.encode("gbk"), "--encoding", "gbk")[0], 0)
        self.assertIn("without --map and --guess", self.refusal(indented))

        flat = [{"member": "f1", "city": "杭州"}, {"phone": 13900170002, "member": "f2", "city": "杭州"}]
        self.assertIn("add --guess", self.refusal(json.dumps(flat), mapping=None))
        for data in (json.dumps(flat, indent=1), "\n".join(map(json.dumps, flat))):
            self.assertEqual(self.pipe(data, "--guess", "--yes")[0], 0)
        self.assertEqual([self.cluster.count(e) for e in ("city = 上海", "city = 杭州", "has(phone)")], [3, 2, 1])

    def test_what_is_not_json_is_named(self):
        lines = {'{"a":NaN}': "NaN", '{"a":[1, ]}': "a comma before", "{'a':1}": "single quotes", "// May": "a comment",
                 '{"a"：1}': "found '：' (U+FF1A); write ':'"}
        reasons = self.refusal("\n".join(lines), mapping=None).splitlines()
        for i, cause in enumerate(lines.values()):
            self.assertIn(f"not JSON: {cause}", reasons[i])

    def test_a_file_that_is_cut_off_or_gives_nothing_fails(self):
        lines = "".join(json.dumps({"message_id": f"e{i}", "ids": {"member": f"m{i}"}}) + "\n" for i in range(9))
        packed = gzip.compress(lines.encode(), compresslevel=0)
        status, out, err = self.pipe(packed[:-20], "--json")
        self.assertEqual((status, json.loads(out)["accepted"], json.loads(out)["rejected"]), (1, 8, 0))
        self.assertIn("cut off", err)
        self.assertIn("up to 8 are settled", err)
        rejects = ("--rejects", self.write("rejects", ""))
        self.assertIn("nothing came in", self.refusal("text\n", *rejects, mapping=None))
        self.assertEqual([self.pipe(data, mapping=None)[0] for data in ("", "[]")], [0, 0])

    def test_several_files_come_in_one_after_the_other(self):
        a = self.write("a.csv", "member,city\nm1,上海\nm2,上海,x\n")
        b = self.write("b.csv.gz", gzip.compress("city;member\n杭州;m1\n杭州;m3\n".encode("gbk")))
        rejects = self.write("rejects", "")
        out = self.cluster.ctl("import", a, a + ".missing", "--guess", "--yes", check=False)
        self.assertEqual((out.returncode, self.cluster.count("true")), (1, 0))
        summary = self.cluster.json("import", a, b, "--guess", "--yes", "--rejects", rejects, *PATIENT)
        self.assertEqual((summary["accepted"], summary["rejected"], summary["lines"]), (3, 1, 6))
        self.assertEqual(self.cluster.count("city = 杭州"), 2)
        with open(rejects, encoding="utf-8") as f:
            self.assertEqual([(r["file"], r["line"]) for r in map(json.loads, f)], [(a, 3)])
        bad = self.write("c.xls", b"\xd0\xcf\x11\xe0")
        out = self.cluster.ctl("import", b, bad, a, "--guess", "--yes", "--json", *PATIENT, check=False)
        self.assertEqual((out.returncode, json.loads(out.stdout)["complete"]), (1, False))
        self.assertIn(f"stopped at {bad}", out.stderr)

    def test_an_export_for_excel_keeps_its_texts_and_comes_in_again(self):
        names = ["陆遥𠮷", "007", "110101199003077777", "=1+1", '=A("x")', "3-4,5", "'7", "(5)"]
        self.cluster.events([{"ids": {"member": f"0{i + 1}", "phone": f"1390017000{i}"},
                              "traits": {"name": name, "score": i - 1, "birth": "1990-01-02"}}
                             for i, name in enumerate(names)])
        path = self.write("out.CSV", "")
        export = ("export", "true", "--fields", "name,score,birth", "--ids", "member,phone")
        before = sorted(self.cluster.ctl(*export).stdout.splitlines())

        def exported(encoding, *options):
            self.cluster.ctl(*export, "--out", path, *options)
            with open(path, encoding=encoding, newline="") as f:
                head, *rows = csv.reader(f)
            return head[0], sorted((row[1:] for row in rows), key=lambda row: int(row[1]))

        first = ["陆遥𠮷", "-1", "1990-01-02", "01", "'+8613900170000"]
        for encoding, options, mark in (("utf-8", (), ""), ("utf-8", ("--bom",), "\ufeff"),
                                        ("gb18030", ("--encoding", "GBK"), "")):
            head, rows = exported(encoding, *options)
            self.assertEqual((head, rows[0]), (mark + "one_id", first))
        head, rows = exported("utf-8", "--excel")
        self.assertEqual((head, rows[0]), ("\ufeffone_id", first[:3] + ['="01"', '="+8613900170000"']))
        self.assertEqual([row[0] for row in rows[1:]],
                         ['="007"', '="110101199003077777"', '="=1+1"', '\'=A("x")', '="3-4,5"', '="\'7"', '="(5)"'])
        self.assertEqual(self.cluster.json("import", path, "--guess", "--yes", *PATIENT)["accepted"], len(names))
        self.assertEqual(sorted(self.cluster.ctl(*export).stdout.splitlines()), before)
        self.assertEqual(self.cluster.ctl(*export, "--out", path, "--format", "jsonl").returncode, 0)
        self.assertIn("not a workbook", self.cluster.ctl(*export, "--out", path + ".xlsx").stderr)
        for wrong in (("--excel", "--raw"), ("--excel", "--format", "jsonl"), ("--encoding", "big5")):
            self.assertEqual(self.cluster.ctl(*export, *wrong, check=False).returncode, 2, wrong)

    def test_a_terminal_gets_no_control_characters(self):
        name = "a\u202eb\u009bc\x1b[2J\rd"
        self.cluster.events([{"ids": {"member": "m"}, "traits": {"name": name}}])

        def on_terminal(*args):
            ours, theirs = pty.openpty()
            with open(ours, "rb", buffering=0) as screen, open(theirs, "wb") as terminal:
                subprocess.run([f"{BIN}/oneidctl", "-c", self.cluster.file, *args],
                               stdout=terminal, stderr=terminal, timeout=120)
                os.write(theirs, b"END")
                shown = b""
                while not shown.endswith(b"END"):
                    shown += screen.read(4096)
            return shown[:-3].decode().replace("\r\r\n", "\n").replace("\r\n", "\n")

        table = self.write("t.csv", "member,a\u202eb\nm,x\n")
        for args in (("get", "member:m"), ("export", "true", "--fields", "name", "--format", "csv"),
                     ("import", table, "--guess", "--preview"), ("import", table + "a\u202eb", "--guess")):
            shown = on_terminal(*args)
            self.assertIn("a\\u202eb", shown.lower())
            self.assertFalse(set(shown) & set("\u202e\u009b\x1b\r"), args)
        self.assertEqual(json.loads(on_terminal("get", "member:m", "--json"))["traits"]["name"], name)

    def test_a_text_in_another_case_gets_a_note(self):
        self.cluster.events([{"ids": {"member": "m"}, "tags": ["vip"], "traits": {"city": "Wuhan"}}])
        self.assertIn("column 5: nobody has this text, but 1 have it in lower case",
                      self.cluster.ctl("count", "tag(VIP)").stderr)
        self.assertIn("column 21: nobody has this text, but 1 have it with a capital first",
                      self.cluster.ctl("list", 'tag(vip) and city = "wuhan"').stderr)
        self.assertEqual(self.cluster.ctl("count", "tag(vip) and tag(New)").stderr, "")

    def test_commands_name_the_characters_of_an_input_method(self):
        self.cluster.events([{"ids": {"member": "m"}, "tags": ["ｎｅｗ", "甲或乙"], "traits": {"city": "无锡"}}])
        for hint, status, *args in (
                ("--write: found '，'", 2, "source-key", "web", "public", "--write", "view，city"),
                ("--mask: found '；'", 2, "source-key", "crm", "read", "--mask", "phone；email"),
                ("found '，'", 2, "source-key", "crm", "read，write"),
                ("--fields: found '、'", 2, "export", "true", "--fields", "city、name"),
                ("--by: found '，'", 2, "breakdown", "true", "--by", "city，name"),
                ("found '：'", 2, "get", "member：m"), ("found '：'", 2, "why", "member：m", "member:m"),
                ("write 'or' between", 0, "count", "city=无锡或苏州"), ("write 'g'", 0, "count", "tag(ｇｏｌｄ)")):
            out = self.cluster.ctl(*args, check=False)
            self.assertIn(hint, out.stderr)
            self.assertEqual(out.returncode, status, args)
        out = self.cluster.ctl("get", "-", data="member：m\n", check=False)
        self.assertIn("found '：'", out.stdout + out.stderr)
        self.assertEqual(self.cluster.ctl("count", "tag(ｎｅｗ) and tag(甲或乙) and false").stderr, "")
        self.assertNotIn("found '，'", self.cluster.ctl("export", "true", "--fields", '"a，b"', check=False).stderr)

    def test_a_tag_in_a_list_may_have_any_character(self):
        self.assertIn("双11：大促", self.cluster.ctl("source-key", "web", "public", "--write", "tag:双11：大促").stdout)

    def test_a_mapping_names_the_characters_of_an_input_method(self):
        self.assertIn("map.yml:3:6: found '：'",
                      self.refusal("", mapping="columns:\n  号（新）: id member\n  所在地：trait city\n"))
        self.assertIn("map.yml:1:1: the file is empty", self.refusal("", mapping="\n"))
        self.assertIn("map.yml:2:9: found '“'",
                      self.pipe("a\n1\n", "--preview", mapping="columns: {a: id member}\nsource: “crm”")[2])


if __name__ == "__main__":
    unittest.main()
