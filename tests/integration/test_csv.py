"""oneidctl import --map and --guess (docs/csv.md)."""
import json
import os
import unittest

from harness import PATIENT, Cluster
from marks import promise

CASES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../cases")
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: customer, limit: 5}
  - {name: openid, limit: 20}
  - {name: order, limit: 1000}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone}
  - {name: email, limit: 5, normalize: email}
traits:
  - {name: city, type: enum}
  - {name: name, type: string}
  - {name: birth, type: date}
  - {name: score, type: number}
  - {name: interests, type: set}
  - {name: points, type: counter, min: 0, expires: {months: 12, at: month_end}, ledger: true}
  - {name: growth, type: counter}
events:
  order: {fields: {amount: number, category: enum}, metrics: [count, sum(amount)], keep_days: 3660}
levels: {by: growth, steps: {silver: 1000}}
"""


class CsvTest(unittest.TestCase):
    def start(self):
        cluster = Cluster(nodes=1, shards=2, schema=SCHEMA).start()
        self.addCleanup(cluster.stop)
        return cluster

    def setUp(self):
        self.cluster = self.start()

    def write(self, name, text, encoding="utf-8"):
        path = os.path.join(self.cluster.folder, name)
        with open(path, "wb") as f:
            f.write(text.encode(encoding))
        return path

    def load(self, text, *options, mapping=None, encoding="utf-8"):
        how = ("--map", self.write("map.yml", mapping)) if mapping else ("--guess", "--yes")
        return self.cluster.json("import", self.write("in.csv", text, encoding), *how, *options, *PATIENT, check=False)

    def guess(self, text):
        return self.cluster.ctl("import", "-", "--guess", "--preview", data=text, check=False).stdout

    def get(self, key):
        return self.cluster.json("get", key)

    def test_a_guess_sends_nothing_unasked_and_can_be_saved(self):
        path = self.write("a.csv", "会员名单,,\r\n\r\n会员号,联系方式,城市\r\n" + "".join(
            f"m{i},139001700{i:02},上海\r\n" for i in range(12)), "gbk")
        saved = os.path.join(self.cluster.folder, "saved.yml")
        out = self.cluster.ctl("import", path, "--guess", "--out", saved, data="y\n", check=False)
        self.assertEqual(out.returncode, 1)
        self.assertIn("--yes is needed", out.stderr)
        self.assertIn("# line 4:  member:m0  phone:+8613900170000  city=上海\n", out.stdout)
        self.assertEqual(out.stdout.count("# line"), 10)
        self.cluster.ctl("import", path, "--map", saved, "--preview")
        self.assertEqual(self.cluster.stats()["profiles"], 0)
        self.assertEqual(self.cluster.json("import", path, "--map", saved, *PATIENT)["accepted"], 12)
        self.cluster.ctl("import", path, "--map", self.write("shown.yml", out.stdout), *PATIENT)
        self.assertEqual(self.cluster.count("city = 上海"), 12)
        self.assertIn("--guess", self.cluster.ctl("import", path, check=False).stderr)

    def test_a_guess_takes_no_shared_values_for_identities(self):
        shop = self.guess("member,电话\n" + "".join(f"m{i},1390017000{i % 2}\n" for i in range(8)))
        self.assertIn("电话: skip  # not an identity", shop)
        self.assertIn("推荐人手机: skip\n", self.guess("member,推荐人手机\nm1,13900170001\nm2,13900170002\n"))
        orders = self.guess("member,customer,phone,date,amount\n" + "".join(
            f"m{i % 6},{'retail' if i % 2 else 'trade'},13900170001,2024-01-02,5\n" for i in range(18)))
        for line in ("member: id member", "customer: skip", "phone: skip", "event: order"):
            self.assertIn(line, orders)
        lines = self.guess("order,phone,date\n" + "".join(f"{100 + i // 2},13900170001,2024-01-02\n" for i in range(12)))
        self.assertIn("phone: skip", lines)
        self.assertIn("order: id order  # it repeats", lines)

    def test_equal_lines_both_count_and_a_second_import_does_not(self):
        line = "c1;31.01.2024 10:00;1.234,50;奶粉\n"
        text = "sep=;\nCustomer ID;Order Date;Amount;Category\n" + line * 2
        self.assertEqual(self.load(text, encoding="utf-16")["accepted"], 2)
        again = self.load(text + line)
        self.assertEqual((again["accepted"], again["duplicates"]), (1, 2))
        order = self.get("customer:c1")["metrics"]["order"]
        self.assertEqual((order["count"], order["sums"]["amount"], order["last"]), (3, 3703.5, 1706666400000))

    def test_many_rows_through_a_pipe_count_once(self):
        text = "customer,date,amount,note\n" + "".join(f"c{i % 50},2024-01-02,1,{i % 3500:040}\n" for i in range(4000))
        for accepted in (4000, 0):
            out = self.cluster.json("import", "-", "--guess", "--yes", *PATIENT, data=text)
            self.assertEqual((out["accepted"], out["duplicates"]), (accepted, 4000 - accepted))

    def test_a_balance_counts_only_for_people_who_have_none(self):
        self.cluster.events([{"ids": {"member": "live"}, "counters": {"points": 7}}])
        self.cluster.events([{"message_id": "earn", "ids": {"member": "spent"}, "counters": {"points": 5}}])
        self.cluster.events([{"message_id": "spend", "ids": {"member": "spent"}, "spend": {"points": 5}}])
        head = "会员号,城市,积分,成长值\n"
        first = self.load(head + "m1,上海,120,1500\nlive,上海,7,\nspent,上海,5,\nzero,上海,0,\n", "--in-flight", "1")
        self.assertEqual((first["balances_opened"], first["balances_kept"]), (5, 0))
        second = self.load(head + "m1,杭州,150,1600\nnew,上海,30,\nzero,上海,9,\n")
        self.assertEqual((second["balances_opened"], second["balances_kept"]), (1, 3))
        self.assertEqual(self.get("member:m1")["traits"]["city"], "杭州")
        self.load(head + "m1,上海,120,1500\n")
        self.assertEqual(self.get("member:m1")["traits"]["city"], "上海")
        points = {m: self.get(f"member:{m}")["counters"].get("points", 0) for m in ("m1", "live", "new", "zero", "spent")}
        self.assertEqual(points, {"m1": 120, "live": 7, "new": 30, "zero": 0, "spent": 5})

    def test_ambiguous_cells_are_refused_until_the_mapping_decides(self):
        text = 'phone,birth,score,vip\n13900170001.0,01/02/1990,1,是\n="13900170002",,1.234,no\n1.39E+10,,,\n合计,,2,\n'
        mapping = "columns: {phone: id phone, birth: trait birth, score: trait score, vip: tag vip}\n"
        rejects = os.path.join(self.cluster.folder, "rejects")
        self.assertEqual(self.load(text, "--rejects", rejects, mapping=mapping)["accepted"], 0)
        with open(rejects, encoding="utf-8") as f:
            refused = [json.loads(line) for line in f]
        self.assertEqual([(r["line"], r.get("column")) for r in refused], [(2, 2), (3, 3), (4, 1)])
        for r, remedy in zip(refused, ("dates: dmy", 'decimal: "."', "as text")):
            self.assertIn(remedy, r["reason"])
        self.assertEqual(self.load(text, mapping=mapping + 'dates: dmy\ndecimal: ","\n')["accepted"], 2)
        one = self.get("phone:13900170001")
        self.assertEqual((one["traits"]["birth"], one["tags"]), ("1990-02-01", ["vip"]))
        self.assertEqual(self.get("phone:13900170002")["traits"]["score"], 1234)
        for wrong, reason in (("columns: {phone: id phone, score: trait points}", "map.yml:1:35: 'points' is a sum"),
                              ("columns: {mobile: id phone}", "no column 'mobile'")):
            out = self.cluster.ctl("import", "-", "--map", self.write("map.yml", wrong), data=text, check=False)
            self.assertIn(reason, out.stderr)

    def test_an_export_comes_into_another_cluster(self):
        names = ["=1+1", "'quoted", "'007", ' a, "b"\r\nc ', "NULL", '="7"', "－李", "007", "-", "`1", "合计"]
        self.cluster.events([{"ids": {"member": f"{i:03}", "phone": f"139001700{i:02}", "openid": [f"o;{i}", f"p\\{i}"]},
                              "traits": {"name": name, "birth": "1990-01-02", "score": [1.234, -5, 0.000001][i % 3],
                                         "interests": [name, "a;b", "c\\", "d,e"]},
                              "tags": ["+1", "x;y"], "counters": {"points": i + 1, "growth": 500 * i + 1}}
                             for i, name in enumerate(names)])
        what = ("--fields", "name,city,birth,score,interests,points,growth,tags,level,count(order, 30d)",
                "--ids", "member,phone,openid,email")

        def people(cluster):
            rows = [json.loads(line) for line in cluster.ctl("export", "points > 0", *what).stdout.splitlines()]
            for row in rows:
                del row["one_id"]
                row["ids"]["openid"].sort()
            return sorted(rows, key=lambda row: row["points"])

        before = people(self.cluster)
        self.assertEqual([row["name"] for row in before], names)
        for form in ("csv", "jsonl"):
            path = os.path.join(self.cluster.folder, f"export.{form}")
            self.cluster.ctl("export", "points > 0", *what, "--format", form, "--out", path)
            for cluster in (self.start(), self.cluster):
                cluster.ctl("import", path, "--guess", "--yes", *PATIENT)
                self.assertEqual(people(cluster), before, form)

    @promise("connected")
    def test_the_shared_member_lists(self):
        for name, cluster in (("17-members.csv", self.cluster), ("17b-members-gbk.csv", self.start())):
            cluster.ctl("import", os.path.join(CASES, name), "--guess", "--yes", *PATIENT)
            for i, email, city, points in ((1, "li.lei@example.com", "上海", 120), (2, "hanmeimei@example.com", "杭州", 80)):
                p = cluster.json("get", f"member:c17-{i}")
                self.assertEqual(p["identities"], {"member": [f"c17-{i}"], "phone": [f"+861390017000{i}"], "email": [email]})
                self.assertEqual((p["traits"]["city"], p["counters"]["points"]), (city, points))
