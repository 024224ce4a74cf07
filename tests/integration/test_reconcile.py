"""The first pass of oneidctl import, its stops, and ordinary files that once came in wrong
(docs/reference/reconciliation.md)."""
import gzip
import json
import os
import pty
import re
import resource
import signal
import subprocess
import tempfile
import unicodedata
import unittest
from datetime import date, datetime, timedelta, timezone

from harness import BIN, PATIENT, WAIT_S, Cluster
from test_files import sheet, workbook
from test_sdks import shipped_schema

DAY = date.today() - timedelta(days=20)
T = f"{DAY} 10:00:00"
HEAD = "订单号,会员号,下单时间,实付金额,订单状态\n"
PLAIN = "event: order\ncolumns: {订单号: field order_no, 会员号: id member, 下单时间: time, 实付金额: field amount, " \
        "订单状态: void}\n"
OFFER = re.compile(r"^#   (?:Add|or |   ) (.*)$", re.MULTILINE)


def orders(who, *statuses):
    return HEAD + "".join(f"{who}-{i},{who},{T},100,{status}\n" for i, status in enumerate(statuses))


def columns_of(text):
    return sum(2 if unicodedata.east_asian_width(c) in "WF" else 1 for c in text)


class ImportTest(unittest.TestCase):
    """The tests of a class share a cluster, and each has its own people."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, schema=shipped_schema()).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.folder = tempfile.mkdtemp(dir=self.cluster.folder)

    def write(self, name, data, mode="wb"):
        path = os.path.join(self.folder, name)
        with open(path, mode) as f:
            f.write(data.encode() if isinstance(data, str) else data)
        return path

    def command(self, *args):
        return [f"{BIN}/oneidctl", "import", "-c", self.cluster.file, *args, *PATIENT]

    def run_import(self, *args, status=0, data=None):
        out = self.cluster.ctl("import", *args, *PATIENT, data=data, check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        return out

    def guess(self, text, *options, status=0):
        return self.run_import(self.write("file.csv", text), "--guess", "--yes", *options, status=status)

    def settle(self, text, choose):
        """The guess must stop. Adds the offered lines that `choose` returns, as a user would, and imports again."""
        path, saved = self.write("file.csv", text), os.path.join(self.folder, "saved.yml")
        before = self.cluster.stats()["profiles"]
        out = self.run_import(path, "--guess", "--yes", "--out", saved, status=1)
        self.assertIn(f"--map {saved}", out.stderr)
        self.assertEqual(self.cluster.stats()["profiles"], before)
        self.write("saved.yml", "".join(line + "\n" for line in choose(OFFER.findall(out.stdout))), "ab")
        return self.run_import(path, "--map", saved)

    def get(self, key):
        out = self.cluster.ctl("get", key, "--json", check=False)
        return json.loads(out.stdout) if out.returncode == 0 else None

    def figures(self, key):
        """The number and the sum of the orders; None for nobody."""
        person = self.get(key)
        metric = person and person["metrics"].get("order", {})
        return person and (metric.get("count", 0), metric.get("sums", {}).get("amount", 0))


def reading(readings):
    """For settle: each of these values gets its reading, in the first line that is offered for it."""
    def choose(offers):
        first = {value: next((line for line in offers if f'"{value}": "stands"' in line), "") for value in readings}
        return [line.replace('"stands"', f'"{readings[value]}"', 1) for value, line in first.items() if line]

    return choose


class FirstPassTest(ImportTest):
    def test_a_stop_in_the_last_row_sends_nothing_and_its_line_settles_it(self):
        many = "".join(f"late-{i},late{i},{T},1,待付款,{'x' * 400}\n" for i in range(3000))
        text = HEAD.replace("\n", ",备注\n") + f"first,late,{T},100,已完成,\n{many}last,late,{T},30,挂起,\n"
        out = self.settle(text, lambda offers: [line for line in offers if '"挂起": "stands"' in line])
        self.assertEqual(self.figures("member:late"), (2, 130))
        self.assertIn("totals: 3002 rows (3130.00) = 2 counted (130.00) + 3000 unpaid (3000.00)\n", out.stdout)

    def test_every_kind_of_input_meets_the_stop(self):
        mapping = self.write("map.yml", PLAIN)
        settled = self.write("settled.yml", PLAIN + "values: {订单状态: {挂起: void, '*': known}}\n")
        forms = {"csv": lambda text, _: text.encode("gbk"), "gz": lambda text, _: gzip.compress(text.encode()),
                 "xlsx": lambda _, rows: workbook(sheet(*rows)),
                 "json": lambda _, rows: json.dumps([dict(zip(rows[0], row)) for row in rows[1:]])}
        for (name, form), option in zip(forms.items(), ("--group", "--correct", "--yes", "--group")):
            with self.subTest(name):
                text = orders(name, "已完成", "挂起") + f"{name}-9,,{T},5,已完成\n"
                path = self.write(name, form(text, [line.split(",") for line in text.splitlines()]))
                rejects = os.path.join(self.folder, f"rejects-{name}")
                out = self.run_import(path, "--map", mapping, option, "--rejects", rejects, status=1)
                self.assertIn('"挂起": "void"', out.stdout)
                self.assertNotIn("挂起", out.stderr)
                self.assertEqual((self.get(f"member:{name}"), os.path.exists(rejects)), (None, False))
                self.run_import(path, "--map", settled, option, "--rejects", rejects)
                self.assertEqual(self.figures(f"member:{name}"), (1, 100))
                with open(rejects, encoding="utf-8") as f:
                    self.assertEqual(len(f.readlines()), 1)

    def test_a_stop_in_one_file_stops_all(self):
        files = [self.write("a.csv", orders("one", "已完成")), self.write("b.csv", orders("two", "挂起"))]
        mapping = self.write("map.yml", PLAIN)
        self.assertIn(f"# {files[1]}\n", self.run_import(*files, "--map", mapping, status=1).stdout)
        summary = json.loads(self.run_import(*files, "--guess", "--yes", "--json", status=1).stdout)
        self.assertEqual((summary["sent"], summary["complete"], self.get("member:one")), (0, False, None))
        self.assertEqual([(f["file"], [stop["kind"] for stop in f["reconciliation"]["stops"]])
                          for f in summary["files"]], [(files[0], []), (files[1], ["unknown_status"])])

    def test_the_check_cannot_be_turned_off(self):
        path = self.write("a.csv", orders("old", "已完成"))
        out = self.run_import(path, "--map", self.write("off.yml", "reconcile: false\n" + PLAIN), status=1)
        self.assertIn("every file is checked; remove this key", out.stderr)
        self.run_import(path, "--map", self.write("on.yml", "reconcile: true\n" + PLAIN))
        self.assertEqual(self.figures("member:old"), (1, 100))

    def test_scattered_rows_are_sorted(self):
        mapping = self.write("map.yml", "event: order\n"
                             "columns: {no: field order_no, m: id member, t: time, sku: line sku, sum: line amount}")
        text = f"no,m,t,sku,sum\nS1,apart1,{T},tea,30\nS2,apart2,{T},tea,7\nS1,apart1,{T},cup,50\n"
        self.assertIn("so the file is sorted", self.run_import("-", "--map", mapping, "--preview", data=text).stdout)
        self.run_import("-", "--map", mapping, data=text)
        self.assertEqual(self.figures("member:apart1"), (1, 80))

    def test_a_pipe_is_copied_and_a_full_disk_is_named(self):
        def limit_files():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (100, 100))

        mapping, spool = self.write("map.yml", PLAIN), tempfile.mkdtemp(dir=self.folder)
        self.run_import("-", "--map", mapping, data=orders("piped", "已完成", "挂起"), status=1)
        for limit, figures in ((limit_files, None), (None, (2, 200))):
            out = subprocess.run(self.command("-", "--map", mapping), input=orders("piped", "已完成", "已完成"), text=True,
                                 capture_output=True, env={**os.environ, "TMPDIR": spool}, preexec_fn=limit,
                                 timeout=WAIT_S)
            self.assertEqual((out.returncode, self.figures("member:piped")), (1 if limit else 0, figures))
            self.assertEqual(f"a temporary file in {spool} (set TMPDIR)" in out.stderr, bool(limit), out.stderr)
            self.assertEqual(os.listdir(spool), [])

    def on_terminal(self, command, stdin=None):
        """Returns the process, the terminal, and a function that reads up to a text."""
        terminal, other = pty.openpty()
        process = self.enterContext(subprocess.Popen(command, stdin=stdin or other, stdout=other, stderr=other))
        self.addCleanup(process.kill)
        self.addCleanup(os.close, terminal)
        os.close(other)

        def read_to(text):
            seen = b""
            while text.encode() not in seen:
                seen += os.read(terminal, 4096)

        return process, terminal, read_to

    def test_a_terminal_is_told_that_the_pipe_must_end(self):
        process, _, read_to = self.on_terminal(self.command("-", "--guess", "--yes"), stdin=subprocess.PIPE)
        read_to("waiting for the end of the pipe")
        process.stdin.write(orders("waits", "已完成").encode())
        process.stdin.close()
        read_to("accepted 1")
        self.assertEqual(process.wait(WAIT_S), 0)

    def test_a_file_that_changes_after_its_check_does_not_come_in(self):
        """Also if it keeps its size and its time."""
        for changed, keeps_time in ((orders("swap", "已完成", "已完成", "已完成"), False),
                                    (orders("swap", "已完成", "已完成").replace(",100,", ",900,"), True)):
            path = self.write("a.csv", orders("swap", "已完成", "已完成"))
            before = os.stat(path)
            process, terminal, read_to = self.on_terminal(self.command(path, "--guess"))
            read_to("[y/N]")
            self.write("a.csv", changed)
            if keeps_time:
                os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
            os.write(terminal, b"y\n")
            read_to("the file has changed")
            self.assertEqual((process.wait(WAIT_S), self.get("member:swap")), (1, None))

    def test_the_report_is_aligned_and_is_still_a_mapping(self):
        self.cluster.events([{"ids": {"member": "known"}, "traits": {"city": "北京"}}])
        rows = [("r1", "已完成", 1200.5, "北京", "一店"), ("r1", "paid", 30, "北京", "二\x1b[2J店"),
                ("r2", "已取消（用户申请）", 7, "北京市", "一店")]
        text = "".join(f"R{i},{who},{T},{money},{status},{city},{shop}\n"
                       for i, (who, status, money, city, shop) in enumerate(rows))
        out = self.guess(HEAD.replace("\n", ",城市,发货门店\n") + text, "--preview").stdout
        statuses = [line for line in out.splitlines() if line.startswith("#   订单状态")]
        self.assertEqual([line.split()[2:] for line in statuses if "取消" in line],
                         [["已取消（用户申请）", "1", "row", "7.00", "void"]])
        self.assertEqual([columns_of(line[:line.index(".")]) for line in statuses],
                         [columns_of(statuses[0][:statuses[0].index(".")])] * 3)
        for shown in (r"发货门店 +一店 \(2\), 二\\x1b\[2J店 \(1\)", r"会员号 +r1 +2 rows", r"yet:\n#   城市 +北京市 \(1\)\n",
                      r"counted +2 rows +1230.50\n#   cancelled +1 row +7.00\n#   the file +3 rows +1237.50\n"):
            self.assertRegex(out, shown)
        self.run_import(os.path.join(self.folder, "file.csv"), "--map", self.write("shown.yml", out))
        self.assertEqual(self.figures("member:r1"), (2, 1230.5))


class OrdinaryFilesTest(ImportTest):
    def test_a_payment_bill(self):
        def row(no, payer, status, paid, refund="0", back=0):
            cells = (T, "wx00a1", "1900000001", "", f"42000000012026120100000010{no}", f"WX20261201{no}",
                     f"oAAAAA00000000000000000000{payer}", "JSAPI", status, "CNY", f"{paid}.00", refund, f"{back}.00",
                     "SUCCESS" if back else "", "奶粉", "0.60000", f"{paid}.00")
            return ",".join(f"`{cell}" for cell in cells) + "\n"

        text = ("\ufeff交易时间,公众账号ID,商户号,设备号,微信订单号,商户订单号,用户标识,交易类型,交易状态,货币种类,应结订单金额,"
                "商户退款单号,退款金额,退款状态,商品名称,手续费,订单金额\n" +
                row("01", "01", "SUCCESS", 100) + row("02", "02", "SUCCESS", 200) + row("03", "03", "SUCCESS", 150) +
                row("01", "01", "REFUND", 0, "R0001", 30) + "总交易单数,应结订单总金额,退款总金额\n`4,`450.00,`30.00\n")
        self.assertIn("totals or footers: 2", self.guess(text).stdout)
        self.assertEqual([self.figures(f"openid:oAAAAA00000000000000000000{payer}") for payer in ("01", "02", "03")],
                         [(1, 70), (1, 200), (1, 150)])
        self.assertIsNone(self.get("device:`"))

    def test_statuses_that_are_no_sale(self):
        void = ("拼团失败，已退款", "已取消（用户申请）", "商家拒绝，已取消", "中途取消", "Cancelled by customer request", "退货完成",
                "退货成功", "已拒收", "已撤单", "无效订单", "支付超时", "已过期", "Returned", "Payment Failed", "REVOKED", "NOTPAY",
                "挂起", "已转单")
        rows = (f"ST202612{i:04},st{i},{T},100,{status}\n" for i, status in enumerate(("已完成", *void)))
        self.settle(HEAD + "".join(rows), reading(dict.fromkeys(void, "void")))
        self.assertEqual([self.figures(f"member:st{i}") or (0, 0) for i in range(19)], [(1, 100)] + [(0, 0)] * 18)

    def test_a_deposit_is_no_sale_until_the_rest_is_paid(self):
        statuses = ("已付定金", "待付尾款", "等待买家付尾款", "尾款未付", "拼团失败", "已拒收")
        head = HEAD.replace("实付金额", "订单金额").replace("\n", ",已付定金\n")
        self.guess(head + "".join(f"Y78{i},presale,{T},1000,{status},100\n" for i, status in enumerate(statuses)))
        self.assertIn(self.figures("member:presale"), (None, (0, 0)))
        self.guess(f"{head}Y781,presale,{T},1000,已完成,100\n")
        self.assertEqual(self.figures("member:presale"), (1, 1000))

    def test_a_return_is_no_order(self):
        self.settle("单据号,单据类型,销售时间,会员卡号,商品编码,数量,单价,实收金额\n"
                    f"XS20261201001,销售,{T},RT001,S1,2,50.00,100.00\nXS20261201002,销售,{T},RT002,S1,1,50.00,50.00\n"
                    f"TH20261201001,退货,{T},RT001,S1,2,50.00,100.00\nTH20261201002,退货,{T},RT002,S1,-1,50.00,-50.00\n",
                    list)
        self.assertEqual([self.figures("member:RT001"), self.figures("member:RT002")], [(1, 100), (1, 50)])

    def test_the_net_has_only_the_newest_refunds_of_an_order(self):
        rows = "".join(f"{no},NET1,{T},{DAY} {hour}:00:00,{amount},{back}\n"
                       for no, hour, amount, back in (("N1", 11, 100, 10), ("N1", 12, 100, 30), ("N2", 11, 50, 0)))
        mapping = ("event: order\n"
                   "columns: {no: field order_no, m: id member, t: time, u: updated, a: field amount, r: refunded}\n")
        out = self.run_import(self.write("file.csv", "no,m,t,u,a,r\n" + rows), "--map", self.write("map.yml", mapping),
                              "--in-flight", "1")
        self.assertIn("net: 120.00", out.stdout)
        self.assertEqual(self.figures("member:NET1"), (2, 120))

    def test_a_value_that_no_mapping_can_name_is_not_offered(self):
        notes = ["已退款，" + "顾客说不合适" * 12] + [""] * 29
        rows = "".join(f"LN{100000 + i},LN{i:04},{T},{100 + i},{note}\n" for i, note in enumerate(notes))
        out = self.guess("订单号,会员卡号,下单时间,实付金额,备注\n" + rows, status=1)
        self.assertEqual([line.split(":")[0] for line in OFFER.findall(out.stdout)], ["accept"])

    def test_a_return_that_names_its_sale_is_its_refund(self):
        for phone, sign in (("13900720001", "-"), ("13900720002", "")):
            self.guess("单据编号,单据类型,原单号,会员手机号,交易时间,商品编码,数量,实收金额\n"
                       f"XS2600101,销售,,{phone},{T},A1,1,399\n"
                       f"TH2600007,退货,XS2600101,{phone},{DAY + timedelta(days=15)} 10:00:00,A1,{sign}1,{sign}399\n")
            self.assertEqual(self.figures(f"phone:{phone}"), (0, 0))

    def test_receipts_with_the_status_closed(self):
        def receipt(i, who, kind="Sale", sign=""):
            return f"{DAY} 10:0{i},1-100{i},{kind},Tea,A1,Tea,{sign}1,{sign}399,{sign}399,Guest {who}," \
                   f"{who}@example.org,Closed\n"

        head = "Date,Receipt number,Receipt type,Category,SKU,Item,Quantity,Gross sales,Net sales,Customer name," \
               "Customer contacts,Status\n"
        sales = "".join(receipt(i, f"long{i}") for i in range(1, 9))
        self.settle(head + sales + receipt(9, "long1", "Refund", "-"), list)
        self.guess(head + (receipt(1, "short") + receipt(2, "short")).replace(",1-", ",2-"))
        self.assertEqual([self.figures(f"email:{who}@example.org") for who in ("long1", "short")], [(1, 399), (2, 798)])

    def test_after_sales_lists(self):
        self.cluster.events([{"ts": T, "ids": {"phone": f"1390074000{i}"},
                              "event": {"name": "order", "order_no": f"E7400{i}", "amount": 200}} for i in range(1, 5)])
        self.guess("退款编号,订单号,买家手机号,售后类型,退款状态,下单时间,退款金额\n"
                   f"AS7401,E74001,13900740001,补发,售后完成,{T},\nAS7402,E74002,13900740002,换货,换货成功,{T},200\n"
                   f"AS7403,E74003,13900740003,退货退款,退款成功,{T},50\n")
        self.guess("退款编号,订单号,买家手机号,退款状态,退款时间,退款金额\n"
                   f"AS7404,E74004,13900740004,退款成功,{DAY + timedelta(days=15)} 10:00:00,50\n")
        self.assertEqual([self.figures(f"phone:1390074000{i}") for i in range(1, 5)],
                         [(1, 200), (1, 200), (1, 150), (1, 150)])

    def test_a_failed_formula_wipes_no_amount(self):
        mapping = self.write("map.yml", PLAIN)
        self.run_import("-", "--map", mapping, data=orders("failed", "已完成"))
        self.run_import("-", "--map", mapping, data=orders("failed", "已完成").replace(",100,", ",#N/A,"), status=1)
        self.assertEqual(self.figures("member:failed"), (1, 100))

    def test_amounts_under_other_names(self):
        def text(name, who):
            return f"Order ID,Order Date,Customer ID,Product ID,{name},Quantity\n" \
                   f"CA-100001,{DAY},{who},FUR-1,261.96,2\nCA-100002,{DAY},{who}b,OFF-2,14.62,1\n"

        for i, name in enumerate(("Sales", "实销金额", "折后金额", "商家实收金额(元)", "价税合计")):
            self.guess(text(name, f"AB-{i}"))
            self.assertEqual(self.figures(f"customer:AB-{i}"), (1, 261.96), name)
        self.settle(text("Takings", "AB-9"), lambda offers: offers[:1])
        self.assertEqual(self.figures("customer:AB-9"), (1, 261.96))

    def test_a_date_and_its_time_of_day(self):
        self.guess("小票号,销售日期,销售时间,会员卡号,商品编码,数量,单价,金额\n" + "".join(
            f"XP00{hour},{DAY},{hour}:30:00,C0{hour},S1,1,50.00,50.00\n" for hour in range(11, 17)))
        moment = datetime(DAY.year, DAY.month, DAY.day, 16, 30, tzinfo=timezone(timedelta(hours=8)))
        self.assertEqual(self.get("member:C016")["metrics"]["order"]["last"], moment.timestamp() * 1000)

    def test_a_ledger_of_points(self):
        rows = (("PL001", "消费赠送", 100, 100), ("PL001", "消费赠送", 50, 150), ("PL001", "兑换", -30, 120),
                ("PL002", "消费赠送", 80, 80))
        self.guess("会员卡号,变动时间,变动类型,积分,变动后积分,备注\n" + "".join(
            f"{who},{DAY + timedelta(days=i)} 10:00:00,{kind},{change},{after},\n"
            for i, (who, kind, change, after) in enumerate(rows)))
        self.assertEqual([self.get(f"member:{who}")["counters"]["points"] for who in ("PL001", "PL002")], [120, 80])

    def test_one_number_in_two_shops_is_two_orders(self):
        self.settle(f"店铺名称,订单号,会员号,下单时间,实付金额\n旗舰店,100231,sh1,{T},300\n奥莱店,100231,sh1,{DAY} 11:00:00,80\n",
                    lambda offers: offers[:2])
        self.assertEqual(self.figures("member:sh1"), (2, 380))

    def test_members_as_they_were_typed(self):
        self.guess("会员号,手机号,性别,生日,城市\nG1,13900200001,1,19900521,上海市\n"
                   'G2,13900200002/13900200012,2,1990/5/21 0:00,上海\nG3,"13900200003,13900200013",男,1990-05-01,上海 \n'
                   "G4,139 0020 0004,M,0001-01-01 00:00:00,shanghai\nG5,13900200005（微信同号）,女,1970-01-01,上海\n"
                   "G6,13900200006、13900200016,未知,1899-12-30,无\n")
        self.assertNotIn("birth", self.get("member:G4")["traits"])
        out = self.guess("会员号,生日\nG7,1990-05-21\nG8,1990-05\nG9,1991-06-22\n", status=1)
        self.assertIn("生日: not a date", out.stdout)
        self.assertFalse({"birth", "city"} & set(self.get("member:G6")["traits"]))
        for i in (2, 3, 6):
            self.assertEqual({self.get(f"phone:139002000{k}{i}")["one_id"] for k in (0, 1)},
                             {self.get(f"member:G{i}")["one_id"]})

    def test_a_source_is_trimmed(self):
        self.cluster.events([{"source": " crm ", "ids": {"member": "sp1"}, "traits": {"city": "上海"}}])
        self.assertEqual(self.cluster.count("channel(crm)"), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
