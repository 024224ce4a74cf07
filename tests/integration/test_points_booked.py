"""The report of points with --during and --by source, and a guide's booked sales (cases 16 and 142)."""
import datetime
import itertools
import json
import pathlib
import random
import unittest

from automating import GIFT, TravellingCluster
from browser import ConsoleTest
from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest, faketime_library
from marks import unsanitized

YEAR = datetime.date.today().year - 1
SCHEMA = """identities:
  - {name: member, limit: 5}
traits:
  - {name: store, type: enum}
  - {name: name, type: string}
  - {name: points, type: counter, expires: {months: 60}, ledger: true}
  - {name: later, type: counter, pending_days: 14, ledger: true}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum, guide: enum}
    metrics: [count, sum(amount)]
    keep_days: 1200
    history_days: 1200
    entries: true
    carry: [guide]
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
"""


def event(who, day=None, **parts):
    """The person's store is the name without its digits. `day` is one of last year."""
    dated = {"ts": f"{YEAR}-{day}T10:00:00"} if day else {}
    return {"ids": {"member": who}, "source": "till", "traits": {"store": who.rstrip("0123456789")}, **dated, **parts}


def order(who, day, number, parts=None, **fields):
    return event(who, day, event={"name": "order", "order_no": number, **fields}, **parts or {})


def void(who, day, number):
    return order(who, day, number, void=True, updated=f"{YEAR}-{day}T10:00:00")


def earning(who, day, number, points, last_day):
    return order(who, day, number, {"counters": {"points": points}, "last_day": f"{YEAR}-{last_day}"}, amount=points)


def paying(who, day, number, points):
    """A table's row, because only that spends on a past day."""
    return f"{who},{number},{YEAR}-{day} 10:00:00,0,{points}\n"


def send(cluster, *events, flags=("--backfill",)):
    """By default as history, so that each event counts on its own day."""
    mapping = pathlib.Path(cluster.folder, "paid.yml")
    mapping.write_text("event: order\nsource: till\n"
                       "columns: {a: id member, b: field order_no, c: time, d: field amount, e: spend points}\n")
    for is_table, run in itertools.groupby(events, lambda one: isinstance(one, str)):
        if is_table:
            cluster.ctl("import", "-", "--map", str(mapping), *flags, *PATIENT, data="a,b,c,d,e\n" + "".join(run))
        else:
            cluster.events(list(run), [*flags, *PATIENT, "--in-flight", "1"])


def report(cluster, store, *options, counter="points"):
    """The rows without their zeros, and months without their year."""
    table = cluster.json("points-report", f"store = {store}", "--counter", counter, *options, *PATIENT)
    return [{name: cell[5:] if name == "month" else cell for name, cell in zip(table["columns"], row) if cell}
            for row in table["rows"]]


class BookedTest(SharedClusterTest):
    """Each test has a store of its own."""

    options = {"nodes": 1, "shards": 2, "schema": SCHEMA, "secure": True, "gateways": 1,
               "sources": {"test": (KEY, ALL_RIGHTS), "guide": ("guide", "read", None, "assign: {guide: g142}"),
                           "masked": ("masked", "export", None, "mask: [channels]")}}

    def send(self, *events):
        send(self.cluster, *events)

    def months(self, store, *options):
        return report(self.cluster, store, "--by", "month", *options)

    def post(self, key=KEY, **more):
        return self.cluster.http("POST", "/v1/points/report", {"expr": "true", "counter": "points", **more}, key=key)

    def test_142_a_refund_leaves_its_closed_month_alone_in_all_three_reports(self):
        c = self.cluster
        self.send(order("ann", "09-10", "A", amount=1000, guide="g142"),
                  order("ann", "11-05", "A", refund="R", amount=400))
        self.assertEqual(self.months("ann"), [{"month": "09", "given": 1000, "owed": 1000},
                                              {"month": "11", "given": -400, "owed": 600}])
        self.assertEqual(report(c, "ann", "--by", "month", "--booked"), self.months("ann"))
        right = [[f"{YEAR}-09-01", 1000], [f"{YEAR}-11-01", -400]]
        entries = c.json("report", "store = ann", "--of", "order.entry", "--by", "month_of(order.entry.day)",
                         "--measure", "sum(order.entry.amount)", *PATIENT)
        self.assertEqual(entries["rows"], right)
        sales = c.http("GET", "/v1/my/sales?by=month&booked=true", key="guide").json
        self.assertEqual(sales["rows"], [[*row, 1, 1] for row in right])
        self.assertEqual(c.http("GET", "/v1/my/sales?by=month", key="guide").json["rows"][0][:2], [right[0][0], 600])

    def test_142_a_void_returns_a_spend_and_the_expiry_on_its_own_day(self):
        self.send(earning("bo", "01-10", "B1", 1000, "03-31"), paying("bo", "02-10", "B2", 300))
        closed = [{"month": "01", "given": 1000, "owed": 1000}, {"month": "02", "spent": 300, "owed": 700},
                  {"month": "03", "expired": 700}]
        self.assertEqual(self.months("bo"), closed)
        self.send(void("bo", "05-02", "B2"))
        self.assertEqual(self.months("bo"), [*closed, {"month": "05", "spent": -300, "expired": 300}])

    def test_a_removal_is_booked_on_its_arrival(self):
        self.send(order("rem", "01-10", "A", amount=1000), order("rem", "01-11", "B", amount=70),
                  order("rem", "02-10", "A", refund="R", amount=400), void("rem", "03-10", "A"))
        self.assertEqual([row["given"] for row in self.months("rem")], [1070, -400, -600])
        self.send(order("rem", "04-10", "A", void="removed", updated=f"{YEAR}-04-10T10:00:00"))
        self.assertEqual([row["given"] for row in self.months("rem")], [1070, -400, -600])

    def test_late_points_a_merge_and_an_unlink_are_booked_today(self):
        c, now = self.cluster, f"{datetime.date.today():%m}"
        self.send(*(earning(who, "01-10", "TWICE", 100, "03-31") for who in ("two1", "two2")))
        closed = [{"month": "01", "given": 200, "owed": 200}, {"month": "03", "expired": 200}]
        c.ctl("link", "member:two1", "member:two2", "--yes", *PATIENT)
        self.assertEqual(self.months("two"), [*closed, {"month": now, "given": -100, "expired": -100}])
        c.ctl("unlink", "member:two1", "member:two2", "--yes", *PATIENT)
        self.assertEqual(self.months("two"), closed)
        c.events([event("two1", "02-10", counters={"points": 7})], (*PATIENT, "--no-undo"))
        self.assertEqual(self.months("two"), [*closed, {"month": now, "given": 7, "owed": 7}])

    def test_what_arrives_after_its_month_has_closed_is_booked_today(self):
        c, now = self.cluster, f"{datetime.date.today():%m}"
        self.send(order("lo", "03-10", "A", amount=1000, shop="a"), order("lo", "04-10", "A", refund="R", amount=100))
        closed = self.months("lo")
        for late, owed in ((order("lo", "03-10", "A", amount=800), 700), (order("lo", "03-11", "B", amount=50), 750),
                           (order("lo", "04-10", "A", refund="R", void=True), 850),
                           (order("lo", "03-10", "A", shop="b", corrects=True), 850)):
            self.assertEqual(c.http("POST", "/v1/events", late).status, 200)
            self.assertEqual(self.months("lo"), [*closed, {"month": now, "given": owed - 900, "owed": owed}])
            entries = c.json("report", "store = lo", "--of", "order.entry", "--by", "month_of(order.entry.day)",
                             "--measure", "sum(order.entry.amount)", *PATIENT)
            self.assertEqual([row[1] for row in sorted(entries["rows"])], [1000, -100, owed - 900])
        self.assertEqual([(row.get("order.shop"), row.get("given")) for row in report(c, "lo", "--by", "order.shop")],
                         [(None, 50), ("a", None), ("b", 800)])

    def test_a_first_import_counts_in_its_own_months_and_its_correction_today(self):
        for event in (order("mo", "03-10", "MA", amount=1000), order("mo", "04-10", "MA", refund="R", amount=100),
                      void("mo", "05-10", "MA"), order("mo", "03-11", "MB", amount=50),
                      order("mo", "03-11", "MB", amount=70)):
            send(self.cluster, event, flags=())
        self.assertEqual([(row["month"], row["given"]) for row in self.months("mo")],
                         [("03", 1050), ("04", -100), ("05", -900), (f"{datetime.date.today():%m}", 20)])

    def test_16_debts_have_a_column_and_stay_with_the_shop_that_caused_them(self):
        c = self.cluster
        self.send(order("cy1", "01-10", "C1", amount=1000, shop="a"),
                  order("cy2", "01-10", "C2", amount=1000, shop="b"),
                  paying("cy1", "02-10", "C3", 1000), order("cy1", "03-10", "C1", refund="R"))
        self.assertEqual(report(c, "cy"), [{"given": 1000, "spent": 1000, "debts": 1000}])
        self.assertEqual(self.post(expr="store = cy", booked=False).status, 400)
        booked = self.post(expr="store = cy", booked=True).json
        self.assertEqual((booked["columns"][-3:], booked["rows"][0][-3:]),
                         (["owed", "written_off", "debts"], [0, 0, 1000]))
        self.send(order("cy1", "04-10", "C4", amount=300, shop="b"))
        self.assertEqual([row.get("debts") for row in self.months("cy")], [None, None, 1000, 700])
        self.assertEqual([row.get("debts") for row in report(c, "cy", "--by", "order.shop")],
                         [None, 700, None])
        self.assertEqual(report(c, "cy", "--during", f"{YEAR}-04-01..{YEAR}-04-30"),
                         [{"given": 300, "owed": 300, "debts": 700}])

    def test_no_later_refund_or_void_changes_an_earlier_month(self):
        """Forty members earn, spend, return and cancel for ten months, and their points last up to three."""
        rng, orders, closed = random.Random(142), {f"di{i}": [] for i in range(40)}, []
        for month in range(1, 11):
            events = []
            for who, own in orders.items():
                day, number = f"{month:02}-{rng.randint(1, 27):02}", f"{who}-{month}"
                action = rng.choice("eessrrv") if own else "e"
                if action == "e":
                    last_day = f"{month + rng.randint(0, 2):02}-28"
                    events.append(earning(who, day, number, rng.randint(1, 9) * 100, last_day))
                elif action == "s":
                    events.append(paying(who, day, number, rng.randint(1, 4) * 100))
                elif action == "r":
                    events.append(order(who, day, rng.choice(own), refund=number, amount=rng.randint(1, 4) * 100))
                else:
                    events.append(void(who, day, own.pop(rng.randrange(len(own)))))
                own += [number] * (action in "es")
            self.send(*sorted(events, key=lambda one: isinstance(one, str)))
            rows = self.months("di")
            self.assertEqual(rows[:month - 1], closed)
            closed = rows[:month]
        self.assertTrue(any(row.get("debts") for row in closed))
        total, = report(self.cluster, "di")
        members = self.cluster.ctl("export", "store = di", "--fields", "points", *PATIENT).stdout.splitlines()
        balances = [json.loads(row)["points"] or 0 for row in members]
        self.assertEqual((total["owed"], total["debts"]), (sum(balances), -sum(min(n, 0) for n in balances)))

    def test_during_carries_the_earlier_days_and_leaves_out_the_later(self):
        c, days = self.cluster, ["--during", f"{YEAR}-02-01..{YEAR}-03-31"]
        self.send(*(order("ed", day, f"E{amount}", amount=amount)
                    for day, amount in (("01-31", 1), ("02-01", 20), ("03-31", 300), ("04-01", 4000))),
                  event("ed", counters={"later": 7}))
        self.assertEqual(report(c, "ed", *days), [{"carried": 1, "given": 320, "owed": 321}])
        self.assertEqual(report(c, "ed", *days, "--by", "month"),
                         [{"carried": 1, "owed": 1}, {"month": "02", "given": 20, "owed": 21},
                          {"month": "03", "given": 300, "owed": 321}])
        self.assertEqual(self.post(expr="store = ed", during="30d").json["rows"], [[4321, 0, 0, 0, 0, 0, 4321, 0, 0]])
        self.assertEqual(report(c, "ed", "--during", "30d", counter="later"), [{"given": 7, "pending": 7, "owed": 7}])
        self.assertEqual(report(c, "ed", *days, counter="later"), [{}])
        for window in ("soon", "24h", "", "30d where x", "first(order)..today", f"today..{YEAR}-01-01"):
            out = c.ctl("points-report", "true", "--counter", "points", "--during", window, check=False)
            self.assertEqual((out.returncode, out.stdout), (2, ""), window)
            self.assertIn("--during", out.stderr)
        self.assertEqual(self.post(during="soon").status, 400)

    def test_by_source_unless_it_is_hidden_or_a_trait(self):
        c = self.cluster
        self.send(order("fay", "01-10", "F1", amount=100), event("fay", "01-11", source="app", counters={"points": 5}),
                  order("fay", "02-10", "F1", {"source": "desk"}, refund="R", amount=30))
        self.assertEqual([(row["source"], row["given"]) for row in report(c, "fay", "--by", "source")],
                         [("app", 5), ("desk", -30), ("till", 100)])
        self.assertEqual(self.post("masked", by="source").status, 403)
        self.assertEqual(self.post("masked", booked=True).status, 200)
        c.ctl("trait", "define", "source", "count(order, 1000d)")
        self.addCleanup(c.ctl, "trait", "drop", "source")
        self.assertEqual(report(c, "fay", "--by", "source"), [{"source": "1", "given": 75, "owed": 75}])

    def test_sums_are_audited_as_a_report_and_names_as_an_export(self):
        c = self.cluster
        self.send(order("gus", "01-10", "G1", amount=1))
        log = pathlib.Path(c.folder, "data/router-1.audit.jsonl")
        for by, action, jobs in (("month,store,order.shop", "points_report", 0), ("name", "export", 1)):
            before, seen = len(c.json("audit", "person", "member:gus")["jobs"]), len(log.read_text().splitlines())
            report(c, "gus", "--by", by)
            lines = [line for line in map(json.loads, log.read_text().splitlines()[seen:]) if "job" in line]
            self.assertEqual((lines[0]["action"], lines[0]["condition"], lines[-1]["action"], lines[-1]["people"]),
                             (f"{action}_begin", "store = gus", f"{action}_end", 1))
            self.assertEqual(len(c.json("audit", "person", "member:gus")["jobs"]) - before, jobs)
            job = c.json("audit", "job", lines[0]["job"])
            self.assertEqual((job["job"]["action"], len(job["members"])), (action, jobs))


PROGRAMME = """identities: [{name: member, limit: 1}, {name: tmall, limit: 5}, {name: openid, limit: 5}]
traits:
  - {name: store, type: enum}
  - {name: points, type: counter, min: 0, ledger: true, expires: {months: 12}}
  - {name: growth, type: counter, ledger: true}
  - {name: mug, type: counter, min: 0, ledger: true, expires: {months: 12}, coupon: {}}
levels: {by: growth, steps: {gold: 5000}}
consents: {marketing: [email, sms]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    rated: {from: 2020-01-01}
    earn:
      - {counter: growth, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, of: amount, rate: 1, from: 2020-01-01, level: [gold]}
"""


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class ProgrammeTest(unittest.TestCase):
    def test_ratings_gifts_that_are_taken_back_and_cancelled_coupons_count_on_their_own_days(self):
        c = TravellingCluster(datetime.datetime(2027, 3, 10, 12), schema=PROGRAMME, gateway_role="admin",
                              sources={"test": (KEY, ALL_RIGHTS + ", redeem", None, "daily: {coupons: 10}")})
        self.addCleanup(c.stop)
        c.start()
        c.ctl("coupon", "define", "cup", "-", data="{title: A cup, gift: cup, valid: {days: 90}, claim: {points: 500}}")
        c.define("thanks", "store = bo and count(order) > 0", [GIFT], take_back="60d")
        send(c, order("ann", None, "A1", amount=5000), order("bo", None, "B1", amount=10),
             event("cy", counters={"points": 800}), order("di", None, "D1", {"counters": {"mug": 1}}, amount=10),
             flags=())
        c.wait_records("thanks", 1)
        send(c, order("ann", None, "A2", amount=1000), event("ann", spend={"points": 300}),
             event("bo", spend={"points": 70}), event("di", spend={"mug": 1}), flags=())
        claim = c.http("POST", "/v1/people/redeem", {"key": "member:cy", "coupon": "cup", "request_id": "1"})
        self.assertEqual(report(c, "cy"), [{"given": 800, "spent": 500, "owed": 300}], claim.body)
        march = {store: report(c, store, "--by", "month") for store in ("ann", "bo", "cy")}

        c.travel(datetime.datetime(2027, 4, 10, 12))
        send(c, order("ann", None, "A1", refund="R", amount=100), order("bo", None, "B1", void=True),
             order("di", None, "D1", void=True), flags=())
        self.assertEqual(c.http("POST", f"/v1/coupons/{claim.json['number']}/cancel", {"reason": "correction"}).status,
                         200)
        c.travel(datetime.datetime(2027, 5, 10, 12))
        send(c, event("ann", counters={"points": 100}), flags=())
        for store, later in (("ann", [{"month": "04", "given": -1000, "owed": -300, "debts": 300},
                                      {"month": "05", "given": 100, "owed": -200, "debts": 200}]),
                             ("bo", [{"month": "04", "given": -100, "written_off": 70}]),
                             ("cy", [{"month": "04", "spent": -500, "owed": 800}])):
            self.assertEqual(report(c, store, "--by", "month"), march[store] + later)
        self.assertEqual(report(c, "bo"), [{"spent": 70, "written_off": 70}])
        self.assertEqual(report(c, "di", counter="mug"), [{"spent": 1, "written_off": 1}])


class PageTest(ConsoleTest):
    options = {"schema": SCHEMA}

    def test_finance_reads_the_chart_the_booked_months_and_the_next_expiries(self):
        soon = str(datetime.date.today() + datetime.timedelta(80))
        send(self.cluster, order("ann", "09-10", "A", amount=1000), paying("ann", "10-10", "B", 900),
             order("ann", "11-05", "A", refund="R", amount=400), event("bo", counters={"points": 4321}, last_day=soon))
        b = self.browser("analyst")
        b.open("reports", "points")
        b.see("Expiring next", "In the next 90 days", "4,321")
        b.click("Add up")
        b.see("Debts", "-400", "Members can spend Owed plus Debts")
        b.find("figure", "By month")
        b.set_look("zh", "light")
        b.open("reports", "points")
        b.choose("分组维度", "来源系统")
        b.click("限定日期")
        b.set_date("开始日期", f"{YEAR}-10-01")
        b.set_date("结束日期", f"{YEAR}-11-30")
        b.click("开始统计")
        b.see("每月变动", "欠分", "即将过期")
        b.check_access()
        b.click("CSV")
        rows = b.downloaded()[1].decode().splitlines()
        self.assertEqual(rows[1:], ['"—","till",1000,0,0,0,0,0,1000,0,0', f'"{YEAR}-10","till",0,0,900,0,0,0,100,0,0',
                                    f'"{YEAR}-11","till",0,-400,0,0,0,0,-300,0,300'])
        b.click("4,321")
        b.see("即将过期 未来 90 天内")
