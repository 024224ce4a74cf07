"""export --history through oneidctl and the gateway, reports over events at each outlet, and the BI recipe."""
import collections
import csv
import functools
import glob
import io
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import time
import unittest
from datetime import datetime
from decimal import Decimal
from unittest import mock
from zoneinfo import ZoneInfo

import cdnow
import pages
from harness import BIN, KEY, PATIENT, SOURCES, WAIT_S, Cluster, SharedClusterTest
from marks import optimised, unsanitized
from outsider import PYTHON, python_environment
from test_history import LINES, event, order, send
from test_sdks import shipped_schema

SCHEMA = """identities:
  - {name: openid, limit: 1000}
  - {name: phone, limit: 3, normalize: phone, country: CN}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum, source: text}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 100
  level: {history_days: 10, fields: {minutes: number}, metrics: [sum(minutes)], keep_days: 1}  # a keyword
  view: {fields: {sku: enum}, metrics: [count], keep_days: 100}
consents: {marketing: [sms]}
"""
TS = (int(time.time()) // 86400 - 3) * 86400000 + 17 * 3600000  # 01:00 of the next day in Shanghai
DAY = str(datetime.fromtimestamp(TS / 1000, ZoneInfo("Asia/Shanghai")).date())
PADDING = "x" * 250
POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin/pg_ctl"), default=None)


def rows_of(text):
    return list(csv.DictReader(io.StringIO(text), strict=True))


def begin_export(test, cluster, expr, *options):
    """Returns an export that has written its first bytes. It soon waits for its reader."""
    words = [f"{BIN}/oneidctl", "export", "-c", cluster.file, expr, "--history", "order", *options, *PATIENT]
    process = test.enterContext(subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
    test.addCleanup(process.kill)
    test.assertTrue(process.stdout.peek(1))
    return process


class ExportOrdersTest(SharedClusterTest):
    """A test changes only people with a tag of its own."""

    options = {"nodes": 1, "shards": 3, "schema": SCHEMA, "secure": True, "gateways": 1,
               "sources": {**SOURCES, "reader": ("reader-key", "read"),
                           "masked": ("masked-key", "export", None, "mask: [phone, channels]"),
                           "blind": ("blind-key", "export", None, "mask: [order]")}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        ann = {"openid": "ann", "phone": "13912340001"}
        send(cls.cluster, [
            order("007", TS, ann, {"tags": ["ann"], "source": "pos"}, shop="西湖,店", source="=1", lines=LINES),
            order("007", TS + 9, ann, refund="R1", lines=[{"sku": "D2", "qty": 1}]),
            order("A2", TS - 1, ann, amount=5, updated=TS),
            order("A2", TS - 1, ann, amount=123456789.123456, updated=TS + 1),
            order("A3", TS, ann, amount=7, updated=TS), order("A3", TS, ann, void=True, updated=TS + 1),
            order("A4", TS, ann, amount=8), order("A4", TS, ann, refund="R4"),
            order("A5", TS, ann, refund="R5", amount=3),
            event("level", TS, ann, minutes=3), event("level", TS, ann, minutes=3)])
        cls.ann = cls.cluster.json("get", "openid:ann")["one_id"]

    def export(self, expr, *options, **kw):
        return self.cluster.ctl("export", expr, "--history", "order", *options, *PATIENT, **kw)

    def over_http(self, expr="tag(ann)", key=KEY, **more):
        return self.cluster.http("POST", "/v1/export", {"expr": expr, "history": "order", **more}, key=key)

    def crowd(self, tag, **parts):
        """Far more than a pipe and the reading ahead hold. Returns the events."""
        sizes = [1200 if i == 7 else 130 if i % 90 == 0 else 3 for i in range(400)]
        events = [event("order", TS - k // 2, {"openid": f"{tag}{i}"}, {"tags": [tag], **parts}, source=PADDING,
                        amount=i, **({"order_no": f"{tag}{i}-{k}"} if k > 1 else {}))
                  for i, n in enumerate(sizes) for k in range(n)]
        send(self.cluster, events)
        return events

    def test_rows_are_the_records_that_stand(self):
        start = f"{self.ann},{DAY} 01:00:00.000+08:00,{DAY},pos,007"
        self.assertEqual(self.export("tag(ann)", "--format", "csv").stdout.splitlines(), [
            "one_id,time,day,source,order_no,amount,shop,order.source", f"{start},360,\"西湖,店\",'=1",
            f"{self.ann},{DAY} 00:59:59.999+08:00,{DAY},,A2,123456789.123456,,"])
        lines = self.export("tag(ann)", "--lines", "--format", "csv", "--raw", "--ids", "phone")
        self.assertEqual(lines.stdout.splitlines(), [
            "one_id,time,day,source,order_no,shop,order.source,line,line.amount,line.category,line.qty,line.sku,"
            "line.paid,phone",
            f'{start},"西湖,店",=1,1,300,奶粉,1,N1,300,+8613912340001',
            f'{start},"西湖,店",=1,2,60,纸尿裤,1,D2,60,+8613912340001'])
        text = self.export("tag(ann)").stdout
        self.assertEqual(json.loads(text.splitlines()[1], parse_float=str), {
            "one_id": self.ann, "time": f"{DAY} 00:59:59.999+08:00", "day": DAY, "source": None, "order_no": "A2",
            "amount": "123456789.123456", "shop": None, "order.source": None})
        self.assertEqual(self.over_http().body.decode(), text)
        self.assertIn('"=""007""","西湖,店"', self.over_http(lines=True, excel=True, encoding="gbk").body.decode("gbk"))
        self.assertEqual([r["minutes"] for r in rows_of(self.over_http(history="level", format="csv").body.decode())],
                         ["3", "3"])
        self.assertEqual(self.over_http("false", format="csv").body.count(b"\n"), 1)

    def test_mistakes_are_refused_before_any_row(self):
        for options, text in (("--lines", "name their event"), ("--history nothing", "no such event"),
                              ("--history view", "history_days"), ("--history order.line", "ask for 'order'"),
                              ("--history level --lines", "has none"),
                              ("--history order --fields tags", "join on one_id"),
                              ("--history order --stale", "--stale"), ("--history order --cursor a", "begin it again")):
            with self.subTest(options):
                out = self.cluster.ctl("export", "true", *options.split(), check=False)
                self.assertEqual((out.returncode, out.stdout), (2, ""))
                self.assertIn(text, out.stderr)
        for more in ({"history": "view"}, {"history": ""}, {"history": None, "lines": True}, {"fields": "tags"},
                     {"expr": "a ="}):
            self.assertEqual(self.over_http(**more).status, 400, more)
        with mock.patch.dict(os.environ, TMPDIR=f"{self.cluster.folder}/missing"):
            self.assertIn("TMPDIR", self.export("true", check=False).stderr)

    def test_rights_masks_and_the_audit_log(self):
        self.assertEqual([self.over_http(key=key).status for key in ("reader-key", "blind-key")], [403, 403])
        rows = rows_of(self.over_http(key="masked-key", ids="phone", format="csv").body.decode())
        self.assertEqual([(r["order_no"], r["source"], r["phone"]) for r in rows], [("007", "", ""), ("A2", "", "")])
        log = pathlib.Path(self.cluster.folder, "data/router-1.audit.jsonl").read_text(encoding="utf-8")
        lines = [n for n in map(json.loads, log.splitlines()) if (n["action"], n.get("source")) == ("export", "masked")]
        self.assertEqual((sum(n["rows"] for n in lines), lines[0]["fields"]), (1, ['last("order")']))

    def test_equal_orders_of_different_people_all_count(self):
        send(self.cluster, [order("1", TS, {"openid": f"twin{i}"}, {"tags": ["twin"]}, amount=1) for i in range(12)])
        out = self.export("tag(twin)", "--format", "csv")
        self.assertEqual((len({r["one_id"] for r in rows_of(out.stdout)}), out.stderr), (12, ""))

    def test_merges_during_an_export_neither_double_nor_lose_an_order(self):
        expected = collections.Counter((e["event"].get("order_no", ""), str(e["event"]["amount"]))
                                       for e in self.crowd("merge"))
        process, draw, text = begin_export(self, self.cluster, "tag(merge)", "--format", "csv"), random.Random(1), b""
        for _ in range(3):
            send(self.cluster, [{"ids": {"openid": [f"merge{i}" for i in draw.sample(range(400), 2)]}}
                                for _ in range(60)])
            text += process.stdout.read(200_000)
        rows = rows_of((text + process.stdout.read()).decode())
        self.assertEqual((process.wait(WAIT_S), process.stderr.read()), (0, b""))
        self.assertEqual(collections.Counter((r["order_no"], r["amount"]) for r in rows), expected)
        self.assertTrue(self.cluster.count("tag(merge)") < len({r["one_id"] for r in rows}) < 400)
        rows = rows_of(self.over_http("tag(merge)", format="csv").body.decode())
        self.assertEqual(collections.Counter((r["order_no"], r["amount"]) for r in rows), expected)

    def test_an_export_that_is_cut_off_and_a_late_withdrawal(self):
        n = len(self.crowd("late", consent={"marketing.sms": True}))
        process = begin_export(self, self.cluster, "tag(late)", "--format", "csv")
        process.send_signal(signal.SIGINT)
        with self.assertRaises(csv.Error):
            rows_of(process.stdout.read().decode())
        self.assertEqual(process.wait(WAIT_S), 1)
        for _ in range(3):
            with socket.create_connection(("127.0.0.1", self.cluster.gateway_ports[0]), WAIT_S) as s:
                s.sendall(f"GET /v1/export?expr=true&history=order HTTP/1.1\r\nHost: a\r\n"
                          f"Authorization: Bearer {KEY}\r\n\r\n".encode())
                self.assertEqual(s.recv(12), b"HTTP/1.1 200")
        self.assertEqual(self.over_http("tag(late)", consent="marketing.sms").body.count(b"\n"), n)
        process = begin_export(self, self.cluster, "tag(late)", "--consent", "marketing.sms")
        send(self.cluster, [{"ids": {"openid": f"late{i}"}, "consent": {"marketing.sms": False}} for i in range(400)])
        self.assertLess(len({json.loads(line)["one_id"] for line in process.stdout}), 250)
        self.assertEqual(process.wait(WAIT_S), 0)

    def test_each_outlet_reports_events_and_shows_heads(self):
        of_lines = {"of": "order.line", "during": "30d", "where": "sku = D2", "by": "order.line.sku",
                    "measure": "sum(order.line.amount)"}
        keys = {"key_file": f"{self.cluster.folder}/keys/admin.key",
                "trust_file": f"{self.cluster.folder}/keys/allowed",
                "server_keys": ["router-1"]}
        of_members = {"measure": "distinct(order.line.sku)"}
        for query, rows, heads in ((of_lines, [["D2", 60]], None), ({**of_lines, "during": "1d"}, [], None),
                                   (of_members, [[2]], ["sum(distinct(order.line.sku))"])):
            words = ["report", "tag(ann)", *(f"--{name}={value}" for name, value in query.items())]
            program = f"import json, oneid\nwith oneid.Client({self.cluster.router_ends!r}, **{keys!r}) as c:\n" \
                      f" print(json.dumps(c.report('tag(ann)', **{query!r}), default=float))"
            printed = subprocess.check_output([PYTHON, "-c", program], env=python_environment(), timeout=WAIT_S)
            for table in (self.cluster.json(*words), json.loads(printed),
                          self.cluster.http("POST", "/v1/segments/report", {"expr": "tag(ann)", **query}).json):
                self.assertEqual((table["rows"], table["columns"][-1], table.get("heads")),
                                 (rows, query["measure"], heads))
        answer = self.cluster.http("POST", "/v1/segments/report", {"expr": "tag(ann)", "format": "csv", **of_members})
        self.assertEqual([answer.body.decode().split(), self.cluster.ctl(*words).stdout.split()], [[*heads, "2"]] * 2)


@unsanitized
@cdnow.needs_data
class CdnowTest(unittest.TestCase):
    def test_all_orders_return(self):
        cluster = cdnow.CdnowCluster().start()
        self.addCleanup(cluster.stop)
        cluster.load(cdnow.rows())
        rows = rows_of(cluster.ctl("export", "true", "--history", "order", "--ids", "customer", "--format", "csv",
                                   *PATIENT).stdout)
        self.assertEqual((len(rows), sum(Decimal(r["amount"]) for r in rows)), (69659, Decimal("2500315.63")))
        self.assertEqual({(r["order_no"], r["customer"], r["day"], r["cds"], Decimal(r["amount"])) for r in rows},
                         {(*cells, Decimal(amount)) for *cells, amount in csv.reader(cdnow.rows())})


@unsanitized
class MemoryTest(unittest.TestCase):
    def test_memory_does_not_grow_with_the_orders_of_one_person(self):
        cluster = Cluster(nodes=1, shards=1, schema=SCHEMA, gateways=1).start()
        self.addCleanup(cluster.stop)
        peaks = []
        for tag, n in (("few", 8000), ("many", 80000)):
            send(cluster, [order(f"N{i}", TS + i, {"openid": tag}, {"tags": [tag]}, amount=1) for i in range(n)])
            process = begin_export(self, cluster, f"tag({tag})")
            for _ in range(n - 2000):
                process.stdout.readline()
            status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
            self.assertEqual(process.stdout.read().count(b"\n"), 2000)
            self.assertEqual(cluster.http("GET", f"/v1/export?expr=tag({tag})&history=order").body.count(b"\n"), n)
            peaks.append((int(status.partition("VmHWM:")[2].split()[0]), cluster.peak_memory_kb("gateway-1")))
        for few, many in zip(*peaks):
            self.assertLess(many - few, 2048, peaks)


@optimised
@unittest.skipUnless(POSTGRES, "PostgreSQL is missing: tools/packages test")
class PostgresTest(pages.PageTest):
    def test_the_recipe_and_a_failed_export(self):
        top = self.make_repository("none.yml")
        cluster = Cluster(nodes=1, shards=2, schema=shipped_schema(), secure=True, folder=str(top)).start()
        self.addCleanup(cluster.stop)
        programs = top / "build/release/bin"
        programs.unlink()
        programs.mkdir()
        shutil.copy(f"{BIN}/oneidctl", programs)
        run = subprocess.run
        if os.geteuid() == 0:  # PostgreSQL does not run as root
            run(["chown", "-R", "postgres", top / "keys", top / "build", top / "cluster.yml"], check=True)
            shutil.chown(top, "postgres")
            run = functools.partial(run, user="postgres")
        self.addCleanup(run, [POSTGRES, "stop", "-D", top / "bi", "-m", "immediate"], cwd=top, capture_output=True)
        failure = """```sh
rm keys/bi.key
psql -c 'refresh materialized view orders' 2>&1 | grep -c ERROR || true
psql -Atc 'select sum(amount) from orders'
```
```text
1
900.5
```
"""
        page = pages.read("recipes/bi-tool.md")
        last_step = page.rindex("```sh")
        with mock.patch("subprocess.run", run):
            self.follow_recipe(page[:last_step] + failure + page[last_step:], top)


if __name__ == "__main__":
    unittest.main(verbosity=2)
