"""export --statement and the report of points, through oneidctl, the gateway and the console (finding B6)."""
import collections
import csv
import datetime
import gzip
import io
import json
import os
import pathlib
import random
import subprocess
import unittest

from browser import ConsoleTest
from harness import (ALL_RIGHTS, BIN, KEY, PATIENT, Cluster, SharedClusterTest, faketime_library, with_clock,
                     write_clock)
from marks import heavy, unsanitized

JOURNEY = pathlib.Path(os.environ.get("ONEID_JOURNEY_CSV")
                       or pathlib.Path(__file__).resolve().parents[3] / "shared/data/complete_journey_lines.csv.gz")
YEAR = datetime.date.today().year - 2
SCHEMA = """identities:
  - {name: openid, limit: 20}
traits:
  - {name: store, type: enum, merge: latest}
  - {name: points, type: counter, expires: {months: 60}, ledger: true}
  - {name: later, type: counter, pending_days: 14, ledger: true}
  - {name: off20, type: counter, min: 0, expires: {months: 1}, ledger: true}
  - {name: growth, type: counter}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    lines: {amount: number, department: enum, brand: enum}
    metrics: [count, sum(amount)]
    keep_days: 1200
    history_days: 1200
    earn:
"""
ONE_A_YUAN = SCHEMA + "      - {counter: points, of: amount, rate: 1, from: 2020-01-01}\n"
THREE_RULES = SCHEMA + f"""\
      - {{counter: points, of: line.amount, rate: 1, from: 2020-01-01, where: "department != FUEL"}}
      - {{counter: points, of: line.amount, rate: 1, from: {YEAR}-11-20, until: {YEAR}-11-26,
         where: "department != FUEL and brand = Private"}}
      - {{counter: points, gives: 5, from: 2020-01-01, where: "amount >= 20"}}
"""


def event(who, **parts):
    """The person's store is the name without its digits."""
    return {"ids": {"openid": who}, "source": "till", "traits": {"store": who.rstrip("0123456789")}, **parts}


def order(who, number, parts=None, **fields):
    return event(who, event={"name": "order", "order_no": number, **fields}, **parts or {})


def report(cluster, expr, by=None, counter="points"):
    """The rows without their zeros."""
    table = cluster.json("points-report", expr, "--counter", counter, *(["--by", by] if by else []), *PATIENT)
    return [{name: cell for name, cell in zip(table["columns"], row) if cell} for row in table["rows"]]


def sums_of(text, key):
    sums = collections.Counter()
    for row in csv.DictReader(io.StringIO(text), strict=True):
        sums[row[key]] += int(row["amount"])
    return {name: amount for name, amount in sums.items() if amount}


def balances(cluster, expr, counter="points"):
    rows = map(json.loads, cluster.ctl("export", expr, "--fields", counter, *PATIENT).stdout.splitlines())
    return {row["one_id"]: row[counter] for row in rows if row[counter]}


def export_around(cluster, expr, change):
    """Calls `change` while the export waits for its reader. Returns the rows and the warnings."""
    words = [f"{BIN}/oneidctl", "export", "-c", cluster.file, expr, "--statement", "points", "--format", "csv"]
    with subprocess.Popen([*words, *PATIENT], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        process.stdout.peek(1)
        change()
        return process.stdout.read().decode(), process.stderr.read().decode()


class PointsTest(SharedClusterTest):
    """Each test has a store of its own."""

    options = {"nodes": 1, "shards": 2, "schema": ONE_A_YUAN, "secure": True, "gateways": 1,
               "sources": {"test": (KEY, ALL_RIGHTS, None, "daily: {points: 100}"),
                           "reader": ("reader", "read"),
                           "scoped": ("scoped", "export", None, 'scope: "store = ours"'),
                           "masked": ("masked", "export, statement", None, "mask: [order, channels, store, off20]")}}

    def send(self, *events):
        for one in events:
            self.cluster.events([one])

    def kinds(self, expr, counter="points"):
        """Also checks that each person's rows add up to the balance."""
        text = self.cluster.ctl("export", expr, "--statement", counter, "--format", "csv", *PATIENT).stdout
        self.assertEqual(sums_of(text, "one_id"), balances(self.cluster, expr, counter))
        return sums_of(text, "kind")

    def post(self, key=KEY, **more):
        return self.cluster.http("POST", "/v1/points/report", {"expr": "true", "counter": "points", **more}, key=key)

    def test_a_refund_and_a_void_keep_the_kind_that_they_reverse(self):
        c, expr = self.cluster, "store = ann"
        self.send(order("ann", "A1", amount=1000, shop="s1"),
                  order("ann", "A2", {"spend": {"points": 500}}, amount=195, shop="s2"))
        self.assertEqual(report(c, expr), [{"given": 1195, "spent": 500, "owed": 695}])
        self.send(order("ann", "A2", refund="R1", amount=97.5))
        self.assertEqual(report(c, expr, "store"), [{"store": "ann", "given": 1097, "spent": 250, "owed": 847}])
        self.assertEqual(report(c, expr, "order.shop"), [{"order.shop": "s1", "given": 1000, "owed": 1000},
                                                         {"order.shop": "s2", "given": 97, "spent": 250, "owed": -153}])
        self.send(order("ann", "A2", void=True),
                  order("ann", "A1", {"counters": {"points": 1000}, "last_day": "2020-01-01"}, amount=1000, shop="s1"))
        self.assertEqual(report(c, expr), [{"given": 1000, "expired": 1000}])
        self.assertEqual(self.kinds(expr), {"earned": 1000, "expired": -1000})

    def test_owed_accumulates_over_the_months_of_each_shop(self):
        self.cluster.events([order("bo", str(amount), {"ts": f"{YEAR}-{day}T00:30:00"}, amount=amount, shop=shop)
                             for day, shop, amount in (("01-01", "a", 1), ("01-02", "b", 20), ("02-01", "a", 300),
                                                       ("03-01", "b", 4000))], (*PATIENT, "--backfill"))
        self.assertEqual([(r["month"], r["owed"]) for r in report(self.cluster, "store = bo", "month,order.shop")],
                         [(f"{YEAR}-01", 1), (f"{YEAR}-01", 20), (f"{YEAR}-02", 301), (f"{YEAR}-03", 4020)])
        row = self.cluster.ctl("export", "store = bo", "--statement", "points", "--ids", "openid", "--format", "csv")
        self.assertEqual([line.split(",", 1)[1] for line in row.stdout.splitlines()[:2]],
                         ["time,day,kind,amount,source,message_id,order.shop,openid",
                          f"{YEAR}-01-01 00:30:00.000+08:00,{YEAR}-01-01,earned,1,till,1,a,bo"])

    def test_openings_debts_adjustments_merges_pending_points_and_coupons(self):
        c, expr = self.cluster, "store = cy"
        mapping = pathlib.Path(c.folder, "opening.yml")
        mapping.write_text("columns: {who: id openid, total: balance points}\n", encoding="ascii")
        c.ctl("import", "-", "--map", str(mapping), *PATIENT, data="who,total\ncy1,800\n")
        self.send(event("cy1", counters={"later": -5, "off20": 3}), event("cy2", counters={"points": 7, "later": 60}),
                  {"ids": {"openid": ["cy1", "cy2"]}}, order("cy2", "C1", {"spend": {"off20": 1}}, amount=0, shop="a"),
                  event("cy3", counters={"points": -40}))
        gift = {"key": "openid:cy3", "request_id": "1", "reason": "goodwill", "counters": {"points": 9}}
        self.assertEqual(c.http("POST", "/v1/people/adjust", gift).status, 200)
        self.assertEqual(self.kinds(expr), {"carried": 800, "earned": 7, "spent": -40, "adjusted": 9})
        self.assertEqual(report(c, expr),
                         [{"carried": 800, "given": 7, "spent": 40, "adjusted": 9, "owed": 776, "debts": 31}])
        self.assertEqual(self.kinds(expr, "later"), {"earned": 60, "spent": -5, "pending": -60})
        self.assertEqual(report(c, expr, counter="later"), [{"given": 60, "spent": 5, "pending": 60, "owed": 55}])
        self.assertEqual(report(c, expr, "order.shop", "off20"),
                         [{"given": 3, "owed": 3}, {"order.shop": "a", "spent": 1, "owed": -1}])

    def test_entries_beyond_ten_thousand_are_carried(self):
        self.cluster.events([event("di", message_id=str(i), counters={"points": 1}) for i in range(10_050)])
        self.assertEqual(self.kinds("store = di"), {"carried": 50, "earned": 10_000})

    def test_merges_during_an_export_neither_double_nor_lose_points(self):
        c, expr, n = self.cluster, "store = ed", 2400
        c.events([event(f"ed{i}", message_id="x" * 120 + str(i), counters={"points": 10}) for i in range(n)])
        lines = [json.loads(line) for line in self.post(expr=expr, progress=True).body.splitlines()]
        self.assertEqual([line["read"] // 1000 for line in lines], [1, 2, 2])
        self.assertEqual((lines[-1]["count"], lines[-1]["rows"]), (n, [[0, 10 * n, 0, 0, 0, 0, 10 * n, 0, 0]]))
        links = [{"ids": {"openid": [f"ed{i}", f"ed{n - 1 - i}"]}} for i in range(200)]
        text, warnings = export_around(c, expr, lambda: c.events(links))
        self.assertEqual((sums_of(text, "kind"), warnings), ({"earned": 10 * n}, ""))
        self.assertIn(",earned,-10,", text)

        rows = map(json.loads, c.ctl("export", expr, "--ids", "openid").stdout.splitlines())
        pair = [row["ids"]["openid"] for row in rows if len(row["ids"]["openid"]) == 2][-1]
        _, warnings = export_around(c, expr, lambda: c.ctl("unlink", *(f"openid:{who}" for who in pair), "--yes"))
        self.assertIn("people were separated meanwhile", warnings)

    def test_a_person_who_merges_twice_during_an_export_is_included_once(self):
        c, expr, n = self.cluster, "store = gus", 2400
        gifts = [event(f"gus{i}", message_id="y" * 120 + str(i), counters={"points": 10}) for i in range(n)]
        c.events(gifts[:50])  # each shard gets some of the oldest One-IDs
        c.events(gifts[50:])
        rows = map(json.loads, c.ctl("export", expr, "--ids", "openid", *PATIENT).stdout.splitlines())
        people = [(row["one_id"], row["ids"]["openid"][0]) for row in rows]

        def merge(chain):
            """The smaller One-ID remains, so each merge has another winner."""
            names = [name for _, name in sorted(chain, reverse=True)]
            self.send({"ids": {"openid": names[:2]}}, {"ids": {"openid": names[1:]}})

        read, unread = people[200], sorted(people[1000:])[:2]
        self.assertGreater(read, max(unread))
        text, warnings = export_around(c, expr, lambda: merge([read, *unread]))
        self.assertEqual((sums_of(text, "kind"), warnings), ({"earned": 10 * n}, ""))
        self.assertEqual(sums_of(text, "one_id"), balances(c, expr))
        self.assertEqual(text.count(",earned,-10,"), 1)
        _, warnings = export_around(c, expr, lambda: merge(people[:3]))
        self.assertIn(f"merged several times meanwhile, such as {min(people[:3])[0]}", warnings)

    def test_scopes_masks_and_the_audit_log(self):
        c = self.cluster
        self.send(order("ours", "O1", amount=31337, shop="a"), order("theirs", "T1", amount=5))
        self.assertEqual(self.post("scoped", by="order.shop").json["rows"], [["a", 0, 31337, 0, 0, 0, 0, 31337, 0, 0]])
        log = pathlib.Path(c.folder, "data/router-1.audit.jsonl").read_text(encoding="utf-8")
        pages = [n for n in map(json.loads, log.splitlines()) if (n["action"], n.get("source")) == ("export", "scoped")]
        self.assertEqual((sum(n["rows"] for n in pages), pages[0]["fields"]), (1, ["points", 'last("order")']))
        for more in ({"by": "order.shop"}, {"by": "store"}, {"counter": "off20"}, {"key": "reader"}):
            self.assertEqual(self.post(**{"key": "masked", **more}).status, 403, more)
        query = {"expr": "points = 31337", "statement": "points"}
        row = c.http("POST", "/v1/export", query, key="masked").json
        self.assertEqual([row[k] for k in ("amount", "source", "message_id", "order.shop")], [31337, None, None, None])
        self.assertEqual(c.http("POST", "/v1/export", query, key="scoped").status, 403)

    def test_mistakes_are_refused(self):
        self.send(event("fay", tags=["a"], counters={"points": 1}))
        for words, text in (("points-report true", "--counter"), ("points-report true --counter store", "ledger"),
                            ("points-report true --counter points --by order.amount", "no enum field"),
                            ("points-report true --counter points --by a,b,c,d,e", "up to 4"),
                            ("points-report true --counter points --by stor", "stor"),
                            ("points-report tag(a) --counter points --by tags", "several values"),
                            ("export true --statement points --history order", "history"),
                            ("export true --statement points --fields store", "order.shop"),
                            ("export true --statement points --stale", "--stale")):
            with self.subTest(words):
                out = self.cluster.ctl(*words.split(), check=False)
                self.assertEqual((out.returncode > 0, out.stdout), (True, ""))
                self.assertIn(text, out.stderr)
        for more in ({"counter": "store"}, {"counter": None}, {"expr": "a ="}, {"by": "tags"}):
            self.assertEqual(self.post(**more).status, 400, more)
        self.assertEqual((report(self.cluster, "false"), report(self.cluster, "false", "month")), ([{}], []))


class ProgrammeTest(unittest.TestCase):
    def test_rows_have_inherited_shops_points_that_wait_from_delivery_and_rewards(self):
        schema = (ONE_A_YUAN.replace("pending_days: 14", "pending_days: 14, pending_from: earned")
                  .replace("{months: 1},", "{months: 1}, coupon: {price: {points: 500}},")
                  .replace("{months: 60},", "{months: 60}, min: 0,")
                  + "      - {counter: later, of: amount, rate: 1, from: 2020-01-01}\n"
                  + "    inherit: {fields: {shop: store}, from: 2020-01-01}\n")
        c = Cluster(nodes=1, shards=1, gateways=1, schema=schema, sources={"test": (KEY, "redeem")})
        self.addCleanup(c.stop)
        c.start().events([event("ann", ts=f"{YEAR}-01-01")])
        c.events([order("ann", "A1", {"ts": f"{YEAR}-03-05"}, amount=700)])
        answer = c.http("POST", "/v1/people/redeem", {"key": "openid:ann", "request_id": "1", "coupon": "off20"})
        self.assertEqual(answer.status, 200, answer.body)
        self.assertEqual(report(c, "true", "order.shop"),
                         [{"spent": 500, "owed": -500}, {"order.shop": "ann", "given": 700, "owed": 700}])
        self.assertEqual(report(c, "true", counter="off20"), [{"given": 1, "owed": 1}])
        self.assertEqual(report(c, "true", counter="later"), [{"given": 700, "pending": 700, "owed": 700}])


@unsanitized
class YearsTest(unittest.TestCase):
    @unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
    def test_a_retired_order_is_carried(self):
        c = Cluster(nodes=1, shards=1, schema=ONE_A_YUAN)
        clock = os.path.join(c.folder, "clock")
        write_clock(clock, 0)
        c.command = lambda _, args: with_clock(args, clock)
        self.addCleanup(c.stop)
        c.start().events([order("ann", "A1", amount=70), event("ann", counters={"points": 5})])
        write_clock(clock, 1300 * 86400)
        c.wait(lambda: report(c, "true") == [{"carried": 70, "given": 5, "owed": 75}], "the order has retired")

    @heavy
    @unittest.skipUnless(JOURNEY.exists(), "skipped: ../shared/data is not there")
    def test_the_complete_journey_in_order_and_shuffled_with_a_node_killed(self):
        c = Cluster(nodes=2, shards=2, schema=THREE_RULES, timezone="UTC")
        self.addCleanup(c.stop)
        c.start().events(self.baskets("sorted"), (*PATIENT, "--backfill"))
        shuffled = self.baskets("shuffled")
        random.Random(1).shuffle(shuffled)

        def crash():
            for node in (1, 2):
                c.kill(f"node-{node}")
                c.start_node(node)
                c.wait_serving()

        lines = [json.dumps(one).encode() + b"\n" for one in shuffled]
        with subprocess.Popen([f"{BIN}/oneidctl", "import", "-", "--backfill", "-c", c.file, *PATIENT],
                              stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as importer:
            importer.stdin.writelines(lines[:len(lines) // 2])
            crash()
            importer.stdin.writelines(lines[len(lines) // 2:])
        self.assertEqual(importer.returncode, 0)
        text, _ = export_around(c, "store = shuffled", crash)
        self.assertEqual(sums_of(text, "kind"), {"earned": 200_874})
        self.assertEqual(sums_of(text, "one_id"), balances(c, "store = shuffled"))
        for store in ("sorted", "shuffled"):
            rows = report(c, f"store = {store}", "month,order.shop")
            parts = (rows, [r for r in rows if r["month"] == f"{YEAR}-01"],
                     [r for r in rows if r["order.shop"] == "367"])
            self.assertEqual([sum(r["given"] for r in part) for part in parts], [200_874, 16_368, 6_596])

    @staticmethod
    def baskets(store):
        """The orders of 2017, moved into the year before last. Under a shared number, one store would lose them."""
        orders = {}
        with gzip.open(JOURNEY, "rt", encoding="utf-8") as file:
            for row in csv.DictReader(file):
                number, ts = store + row["basket_id"], row["transaction_timestamp"]
                parts = {"ts": f"{int(ts[:4]) - 2017 + YEAR}{ts[4:]}"}
                new = order(store + row["household_id"], number, parts, shop=row["store_id"], lines=[])
                orders.setdefault(number, new)["event"]["lines"].append(
                    {"amount": float(row["sales_value"]), "department": row["department"], "brand": row["brand"]})
        return list(orders.values())


class TabTest(ConsoleTest):
    options = {"schema": ONE_A_YUAN}

    def test_an_analyst_adds_up_the_points_by_shop(self):
        self.cluster.events([order("ann", "A1", {"ts": f"{YEAR}-03-05"}, amount=1000, shop="西湖店"),
                             event("ann", ts=f"{YEAR}-04-05", counters={"points": -305})])
        b = self.browser("analyst")
        b.set_look("zh", "light")
        b.open("reports", "points")
        b.choose("分组维度", "订单店铺")
        b.click("开始统计")
        b.see("发放", f"{YEAR}-03", "西湖店", "1,000", "695")
        b.check_access()
        b.click("CSV")
        self.assertIn(f'"{YEAR}-03","西湖店",0,1000,0,0,0,0,1000', b.downloaded()[1].decode())
