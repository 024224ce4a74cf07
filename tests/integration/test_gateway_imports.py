"""Imports over HTTP, refused links and the list of refusals (docs/reference/routes.md), beside oneidctl."""
import gzip
import json
import os
import select
import socket
import time
import unittest

from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, WAIT_S, Cluster, ClusterTest
from test_files import sheet, workbook

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: city, type: enum}
  - {name: birth, type: date}
  - {name: points, type: counter}
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, lines: {sku: enum, qty: number},
          metrics: [count, sum(amount)], keep_days: 3660}
"""
SOURCES = {"test": (KEY, ALL_RIGHTS), "writer": ("writer", "write, read"), "slow": ("slow", "import", 20),
           "shared": ("shared", "import", 20),
           "till": ("till", ALL_RIGHTS, None, 'fields: [city], write: [member, points, "tag:vip"]')}
OPTIONS = {"nodes": 1, "shards": 1, "schema": SCHEMA, "gateways": 1, "sources": SOURCES,
           "gateway_options": "limits: {body_kb: 16}"}
DAY = time.strftime("%Y-%m-%d", time.gmtime(time.time() - 3 * 86400))
MEMBERS = ("会员号,手机号,城市,生日,积分,标签\nm1,13900170001,上海,1990/1/2,120,vip\nm2,13900170002,北京,不是日期,0,\n"
           "m3,13900170003,杭州,,很多,\n,,深圳,,,\nm4,13900170004,成都\n")
GAINS = "columns: {no: id member, gain: add points}\naccept: {no_key: yes}"
MEMBERS_MAP = "columns: {会员号: id member, 手机号: id phone, 城市: trait city, 生日: trait birth, 积分: balance points, " \
    "标签: tags}\nsource: crm\n"
ORDERS = [["订单号", "会员号", "下单时间", "订单金额", "商品编码", "数量", "订单状态"],
          ["A100001", "m1", f"{DAY} 10:00:00", "30", "tea", "1", "已完成"],
          ["A100001", "m1", f"{DAY} 10:00:00", "30", "cup", "2", "已完成"],
          ["A100002", "m2", f"{DAY} 11:00:00", "12.5", "tea", "1", "待付款"],
          ["A100003", "m2", "2099-01-01 00:00:00", "9", "tea", "1", "已完成"],
          ["A100004", "m2", f"{DAY} 12:00:00", "7", "tea", "1", "已完成"]]
TYPE = {"Content-Type": 'multipart/form-data; boundary="cut here"'}


def form(**fields):
    """Unless `as_of` is given, balances were exported just now."""
    if ": balance " in str(fields.get("mapping", "")):
        fields.setdefault("as_of", time.strftime("%FT%TZ", time.gmtime(time.time() + 1)))
    parts = [f'--cut here\r\nContent-Disposition: form-data; filename="a; name=b"; name="{name}"\r\n\r\n'.encode() +
             (value if isinstance(value, bytes) else value.encode()) + b"\r\n" for name, value in fields.items()]
    return b"".join(parts) + b"--cut here--\r\n"


def begin_upload(port, key):
    """The gateway has admitted it, and waits for the body."""
    upload = socket.create_connection(("127.0.0.1", port), WAIT_S)
    upload.sendall(f"POST /v1/imports HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {key}\r\n"
                   "Expect: 100-continue\r\nContent-Length: 99\r\n\r\n".encode())
    assert b" 100 " in upload.recv(100)
    return upload


def of_kind(lines, kind):
    return [line[kind] for line in lines if kind in line]


def counts(summary):
    return {key: value for key, value in summary.items() if key not in ("seconds", "rate", "import")}


class FormTest(ClusterTest):
    options = OPTIONS

    def setUp(self):
        super().setUp()
        self.api = Described(self.cluster.gateway_ports[0], KEY)

    def preview(self, status=200, key=KEY, **fields):
        return self.api.post("/v1/imports/preview", form(**fields), headers=TYPE, status=status, key=key)

    def send(self, status=200, key=KEY, **fields):
        return self.api.post("/v1/imports", form(**fields), headers=TYPE, status=status, key=key)


class ImportTest(FormTest):
    def by_oneidctl(self, cluster, data, mapping, *options):
        """Its summary and its refused rows."""
        file, map_file, rejects = (os.path.join(cluster.folder, name) for name in ("file", "map.yml", "rejects"))
        for path, content in ((file, data), (map_file, mapping.encode())):
            with open(path, "wb") as f:
                f.write(content)
        summary = cluster.json("import", file, "--map", map_file, "--rejects", rejects, *options, *PATIENT)
        with open(rejects, encoding="utf-8") as f:
            return counts(summary), sorted(map(json.loads, f), key=lambda row: row["line"])

    def test_results_and_message_ids_are_those_of_oneidctl(self):
        other = Cluster(nodes=1, shards=1, schema=SCHEMA).start()
        self.addCleanup(other.stop)
        book = workbook(sheet(["说明"]), sheet(*ORDERS))
        changes = gzip.compress(b'[{"no": "m1", "gain": 5}, {"no": "m1", "gain": 5}, {"gain": 1}]')
        for data, mapping, name, good in ((MEMBERS.encode("gbk"), MEMBERS_MAP, "", 1),
                                          (book, self.preview(file=book, sheet="表1")["mapping"], "表1", 2),
                                          (changes, GAINS, "", 2)):
            options = ("--sheet", name) if name else ()
            lines = self.send(file=data, mapping=mapping, sheet=name)
            refused = sorted(of_kind(lines, "refused"), key=lambda row: row["line"])
            self.assertEqual((counts(lines[-1]["summary"]), refused), self.by_oneidctl(other, data, mapping, *options))
            self.assertTrue(refused)
            again, _ = self.by_oneidctl(self.cluster, data, mapping, *options)
            self.assertEqual((again["accepted"], again["duplicates"]), (0, good))
        for member in ("member:m1", "member:m2"):
            mine, theirs = (cluster.json("get", member) for cluster in (self.cluster, other))
            for part in ("traits", "counters", "tags", "metrics"):
                self.assertEqual(mine[part], theirs[part])
        self.assertEqual(self.cluster.count("points = 130 and tag(vip) and sum(order.amount) = 30"), 1)
        # The column of reasons in a file of refused rows does not make them other rows.
        lines = self.send(file="oneid_refused,no,gain\nwhy,m1,5\n",
                          mapping=GAINS)
        self.assertEqual(lines[-1]["summary"]["duplicates"], 1)

    def test_previews_and_refused_requests(self):
        guess = self.preview(file=MEMBERS.encode("gbk"))
        self.assertEqual(guess["columns"][4], {
            "name": "积分", "role": "balance", "target": "points", "values": ["120", "0", "很多"],
            "note": "a total: it counts only for people who have none yet"})
        self.assertEqual(guess["rows"][0], {
            "line": 2, "ids": [{"id": "member:m1"}, {"id": "phone:+8613900170001"}], "balances": {"points": 120},
            "traits": {"city": "上海", "birth": "1990-01-02"}, "tags_add": ["vip"]})
        self.assertEqual([row["line"] for row in guess["rows"] if "refused" in row], [3, 4, 5, 6])
        self.assertEqual((guess["checked"], guess["refused"], guess["whole"]), (5, 4, True))
        self.assertEqual(self.preview(file=MEMBERS, mapping=MEMBERS_MAP)["options"], {"source": "crm"})
        for mapping, problem in (("columns: {会员号: id card}", "mapping:1:"),
                                 ("columns: {会员号: what, 城市: skip}", "expected id"),
                                 ("columns: {卡号: id member}", "no column '卡号'"),
                                 ("[", "not YAML")):
            self.assertIn(problem, self.preview(file=MEMBERS, mapping=mapping)["problem"])
            self.send(400, file=MEMBERS, mapping=mapping)
        nobody = self.preview(file="城市,备注\n上海,无\n")
        self.assertIn("no column is an identity", nobody["problem"])
        self.assertEqual([column["role"] for column in nobody["columns"]], ["trait", "skip"])
        sheets = self.preview(file=workbook(sheet(["说明"]), sheet(*ORDERS)))
        self.assertEqual((sheets["sheets"], sheets["columns"]), (["表0", "表1"], []))
        # Beyond body_kb, and cut off within a row.
        long = ("会员号,备注\n" + "".join(f"m{i},{'x' * 2000}\n" for i in range(1000))).encode()[:1500000]
        self.assertEqual([self.preview(file=long)[key] for key in ("refused", "whole")], [0, False])

        names = "".join(f"<n{i}/>" for i in range(1200000))
        for fields, text in (({"file": "%PDF-1.4 ..."}, "a PDF"), ({"file": ""}, "empty"), ({}, "file: missing"),
                             ({"file": "a", "map": "b"}, "unknown field"),
                             ({"file": "a", "encoding": "x"}, "encoding")):
            self.assertIn(text, self.preview(400, **fields)["error"]["message"])
        self.assertIn("damaged", self.send(400, file=workbook(f"<w>{names}</w>"), mapping="a")["error"]["message"])
        self.assertIn("mapping: missing", self.send(400, file=MEMBERS)["error"]["message"])
        self.api.post("/v1/imports", MEMBERS.encode(), status=400)
        self.api.post("/v1/imports", form(file=MEMBERS, mapping=MEMBERS_MAP)[:-20], headers=TYPE, status=400)
        self.api.post("/v1/imports?sheet=a", form(file=MEMBERS, mapping=MEMBERS_MAP), headers=TYPE, status=400)
        self.api.post("/v1/imports", None, headers={"Content-Length": str(257 << 20)}, status=413)
        self.send(403, key="writer", file=MEMBERS, mapping=MEMBERS_MAP)
        self.assertEqual(self.cluster.stats()["profiles"], 0)

        uploads = [begin_upload(self.api.port, KEY) for _ in range(3)]
        self.preview(429, file=MEMBERS)
        uploads.append(begin_upload(self.api.port, "till"))
        self.preview(503, key="slow", file=MEMBERS)
        for upload in uploads:
            upload.close()
        self.cluster.wait(lambda: self.cluster.http("POST", "/v1/imports/preview", form(file=MEMBERS),
                                                    headers=TYPE).status == 200, "there is room again")

    def test_interruptions_permissions_and_lists(self):
        data = "no,gain\n" + "".join(f"m{i},1\n" for i in range(300))
        mapping = GAINS
        with self.api.open("POST", "/v1/imports", form(file=data, mapping=mapping), "slow", TYPE) as answer:
            self.assertEqual(counts(json.loads(answer.readline())["begun"]),
                             {"columns": ["no", "gain"], "separator": ",", "bytes": len(data)})
            while json.loads(answer.readline())["progress"]["rows"] == 0:
                pass
        self.cluster.wait(lambda: "source=slow" in self.cluster.log("gateway-1"), "the import has ended")
        part = self.cluster.count("points = 1")
        self.assertTrue(0 < part < 300)
        summary = self.send(file=data, mapping=mapping)[-1]["summary"]
        self.assertEqual((summary["duplicates"], summary["complete"]), (part, True))
        self.assertEqual(self.cluster.count("points = 1"), 300)

        # Imports share their source's rate, of which it saves a second at most.
        began, few = time.monotonic(), form(file=data[:data.index("m20,")], mapping=mapping)
        answers = []
        while len(answers) < 3:
            answers.append(self.api.open("POST", "/v1/imports", few, "shared", TYPE))
            if answers[-1].status == 429 and time.monotonic() < began + WAIT_S:
                answers.pop().close()
                time.sleep(0.01)
        for answer in answers:
            with answer:
                self.assertEqual(json.loads(answer.readlines()[-1])["summary"]["duplicates"], 20)
        self.assertLessEqual(60, 20 * (1 + time.monotonic() - began))

        padded = "no,note\n" + "".join(f"m{i},{os.urandom(1000).hex()}\n" for i in range(200))
        damaged = self.send(400, file=gzip.compress(padded.encode())[:-20000], mapping="columns: {no: id member}")
        self.assertIn("cut off", damaged["error"]["message"])

        self.assertIn("'phone'", self.send(403, key="till", file=MEMBERS, mapping=MEMBERS_MAP)["error"]["message"])
        # The till does not see points, yet its balance takes the place of the earlier point.
        lines = self.send(key="till", file="no,p,t\nm1,50,vip\nm2,50,gold\n",
                          mapping="columns: {no: id member, p: balance points, t: tags}")
        self.assertEqual([row["line"] for row in of_kind(lines, "refused")], [3])
        self.assertEqual([self.cluster.count(e) for e in ("points = 50", "tag(vip)", "tag(gold)")], [1, 1, 0])

        for member in ("m1", "m2", "m3"):
            self.cluster.events([{"message_id": f"clerk-{member}", "source": "shop", "traits": {"city": ""},
                                  "ids": {"member": member, "phone": "13800138000"}}])
        for path, args in (("ignored", ["ignored"]), ("ignored?source=shop", ["ignored", "list", "shop"]),
                           ("refused?limit=1", ["refused", "--limit", "1"]), ("refused/keys", ["refused", "--keys"])):
            self.assertEqual(self.cluster.json(*args), self.api.get(f"/v1/{path}"))
        self.assertEqual(self.api.get("/v1/refused/keys")["keys"][0]["people"], 2)
        cursor = self.api.get("/v1/refused?limit=1")["cursor"]
        self.assertEqual(self.api.get(f"/v1/refused?cursor={cursor}")["refused"][0]["with"], "member:m3")
        self.assertEqual(self.api.get("/v1/ignored?source=shop", key="till")["ignored"][0]["count"], 3)
        for path in ("refused", "refused/keys"):
            self.api.get(f"/v1/{path}", key="till", status=403)
        self.preview(file=MEMBERS)
        self.assertLessEqual(self.api.operations_of("data"), self.api.succeeded)

        # The gateway ends cleanly in the middle of an import.
        with self.api.open("POST", "/v1/imports", form(file=data, mapping=mapping), "slow", TYPE) as answer:
            self.assertIn(b"begun", answer.readline())
            self.cluster.terminate("gateway-1")


def till(*rows):
    return "单号,卡号,日期,时间,金额,状态,城市\n" + "".join(
        f"{no},{card},{DAY},10:{i % 60:02}:00,{amount},{status},{city}\n"
        for i, (no, card, amount, status, city) in enumerate(rows))


TILL_MAP = """event: order
columns: {单号: field order_no, 卡号: id member, 金额: field amount, 状态: void, 城市: trait city}
joined: {时刻: {of: [日期, 时间], as: time}}
"""


class ReconcileTest(FormTest):
    options = {**OPTIONS, "sources": {**SOURCES, "blind": ("blind", "import"),
                                      "narrow": ("narrow", ALL_RIGHTS, None,
                                                 'fields: [points], write: [member, city, "event:order"]')}}

    def test_a_stop_sends_nothing_until_the_mapping_settles_it(self):
        # The odd status lies beyond the first MiB.
        late = till(*[(f"A{i}", f"m{i}", 10, "待付款", "x" * 60) for i in range(12000)],
                    ("B1", "m1", 100, "已完成", "上海"), ("B2", "m2", 30, "挂起中", "上海"))
        seen = self.preview(file=late, mapping=TILL_MAP)
        found = seen["reconciliation"]
        self.assertEqual((seen["whole"], found["whole"], found["totals"]["file"]),
                         (False, True, {"rows": 12002, "money": 120130}))
        stop, = found["stops"]
        self.assertEqual((stop["kind"], stop["value"], stop["line"], stop["money"]),
                         ("unknown_status", "挂起中", 12003, 30))
        answer = self.send(400, file=late, mapping=TILL_MAP)
        self.assertEqual((answer["error"]["code"], answer["reconciliation"]), ("unreconciled", found))
        self.assertIn("line 12003", answer["error"]["message"])
        self.assertNotIn("挂起中", answer["error"]["message"] + self.cluster.log("gateway-1"))
        void, = (choice["yaml"] for choice in stop["choices"] if choice["code"] == "void")
        damaged = gzip.compress(late.encode())[:-100]
        self.assertEqual(self.send(400, file=damaged, mapping=TILL_MAP + void)["error"]["code"], "invalid")
        self.assertEqual(self.cluster.stats()["profiles"], 0)

        summary = self.send(file=gzip.compress(late.encode()), mapping=TILL_MAP + void)[-1]["summary"]
        totals = summary["reconciliation"]["totals"]
        self.assertEqual([totals[key]["money"] for key in ("counted", "cancelled", "unpaid")], [100, 30, 120000])
        self.assertEqual((summary["accepted"], summary["effects"]["orders"]["new"]["after"]), (2, 100))
        self.assertEqual(self.cluster.count("sum(order.amount) > 0"), 1)

        # Only a source that may count the trait learns which values the cluster has, or an order's amount.
        cities = till(("B1", "m1", 5, "已完成", "上海"), ("D2", "m5", 5, "已完成", "沪"))
        for key, new in ((KEY, ["沪"]), ("blind", []), ("narrow", [])):
            columns = self.preview(key=key, file=cities, mapping=TILL_MAP)["reconciliation"]["columns"]
            self.assertEqual([one["value"] for column in columns for one in column["new_values"]], new)
        self.assertNotIn("effects", self.send(key="blind", file=cities, mapping=TILL_MAP)[-1]["summary"])

    def test_scattered_rows_are_sorted(self):
        text = "no,m,sku,sum\nS1,apart1,tea,80\nS2,apart2,tea,7\nS1,apart1,cup,\n"
        mapping = "event: order\ncolumns: {no: field order_no, m: id member, sku: line sku, sum: field amount}"
        seen = self.preview(file=text, mapping=mapping)
        self.assertEqual(([row["lines"] for row in seen["rows"]], seen["reconciliation"]["stops"]), ([2, 1], []))
        self.assertEqual(seen["columns"][0]["values"], ["S1", "S2"])
        summary = self.send(file=text, mapping=mapping)[-1]["summary"]
        self.assertEqual((summary["rejected"], summary["effects"]["orders"]["new"]["after"]), (0, 87))

    def test_previews_of_whole_and_cut_files(self):
        options = {"event": "order", "negative": "leave_out",
                   "values": {"状态": {"*": "known", "a\"b": "void"}, "城市": {"沪": "上海", "无": ""}},
                   "joined": {"时刻": {"of": ["日期", "时间"], "as": "time"}},
                   "constants": {"tag vip": "no"}, "accept": {"negative_amount 金额": "yes"}}
        columns = {"单号": "field order_no", "卡号": "id member", "金额": "field amount", "城市": "trait city"}
        seen = self.preview(file=till(("A1", "m1", 5, "已完成", "沪")),
                            mapping=json.dumps({"columns": columns, **options}, ensure_ascii=False))
        self.assertEqual((seen["options"], seen["rows"][0]["traits"]), (options, {"city": "上海"}))
        for wrong in ("values: {状态: {a: what}}", "values: {状态: []}", "constants: {what: 1}", "accept: [a]"):
            seen = self.preview(file=till(), mapping=TILL_MAP + wrong)
            self.assertEqual(("problem" in seen, "reconciliation" in seen), (True, False))

        rows = [{"会员号": f"m{i}", "备注": os.urandom(500).hex()} for i in range(2500)]
        text = "会员号,备注\n" + "".join(f'{row["会员号"]},"{row["备注"]}"\n' for row in rows)
        for data, is_damaged in ((text.encode(), False), (gzip.compress(text.encode()), True),
                                 (json.dumps(rows).encode(), True)):
            whole, cut = self.preview(file=data), self.preview(file=data[:len(data) * 3 // 4 + 7])
            self.assertEqual(whole.pop("reconciliation")["totals"]["counted"]["rows"], 2500)
            found = cut.pop("reconciliation")
            self.assertGreater(found["totals"]["counted"]["rows"], cut["checked"])
            if is_damaged:
                self.assertEqual((bool(cut["unread"]), found["whole"]), (True, False))
            self.assertEqual("".join(part["text"] for part in cut.pop("unread_parts", [])), cut.pop("unread", ""))
            self.assertEqual((cut, cut["whole"], cut["refused"]), (whole, False, 0))

    def test_a_first_pass_leaves_the_loop_free_and_ends_with_its_client(self):
        endless = gzip.compress(b"no\n") + gzip.compress(b"m1\n" * 1000000) * 1000
        threads = f"/proc/{self.cluster.processes['gateway-1'].pid}/task"
        idle = len(os.listdir(threads))
        for path in ("/v1/imports/preview", "/v1/imports"):
            body = form(file=endless, mapping="columns: {no: id member}")
            with socket.create_connection(("127.0.0.1", self.api.port), WAIT_S) as upload:
                upload.sendall(f"POST {path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer {KEY}\r\nContent-Type: "
                               f"{TYPE['Content-Type']}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
                self.cluster.wait(lambda: len(os.listdir(threads)) > idle, "the pass has begun")
                self.assertEqual(self.preview(file="会员号\nm1\n")["checked"], 1)
                self.assertEqual(select.select([upload], [], [], 0)[0], [])
            self.cluster.wait(lambda: len(os.listdir(threads)) == idle, "the pass has ended")
        self.assertEqual(self.cluster.stats()["profiles"], 0)


class StalledUploadTest(ClusterTest):
    options = {**OPTIONS, "gateway_options": "limits: {idle_seconds: 1}"}

    def test_it_is_cut(self):
        with begin_upload(self.cluster.gateway_ports[0], KEY) as upload:
            upload.sendall(b"--")
            self.assertTrue(select.select([upload], [], [], WAIT_S)[0])
        self.cluster.wait(lambda: "source=test" in self.cluster.log("gateway-1"), "the request has ended")


if __name__ == "__main__":
    unittest.main()
