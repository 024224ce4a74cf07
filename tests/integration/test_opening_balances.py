"""Opening balances beside old orders, refunds and spends (docs/reference/csv-repeats.md#opening-balances)."""
import itertools
import json
from datetime import timedelta

from automating import message
from feeding import now
from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest
from test_gateway_imports import TYPE, form
from test_seams_imports import BALANCES, points, table

SCHEMA = """identities: [{name: member, limit: 1}, {name: openid, limit: 5}]
traits:
  - {name: points, type: counter, min: 0, ledger: true, expires: {months: 12, at: month_end}}
  - {name: growth, type: counter, ledger: true}
levels: {by: growth, steps: {gold: 1000}}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    rated: {from: 2020-01-01}
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: points, of: amount, rate: 1, from: 2020-01-01, level: [gold]}
      - {counter: growth, of: amount, rate: 1, from: 2020-01-01}
"""
ORDERS = "event: order\ncolumns: {m: id member, no: field order_no, t: time, n: field amount, %s}"
START = now()


def ago(days):
    return f"{START - timedelta(days):%FT%T}"


def order(who, number, amount, days=None, **more):
    event = message(who if ":" in who else f"member:{who}",
                    event={"name": "order", "order_no": number, "amount": amount, **more})
    return event if days is None else {**event, "ts": ago(days)}


class OpeningsTest(SharedClusterTest):
    """The balances were exported ten days ago."""

    options = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "sources": {"test": (KEY, ALL_RIGHTS)}}

    def open(self, *cards, amount=800, mapping=BALANCES, options=()):
        text = "card,points\n" + "".join(f"{card},{amount}\n" for card in cards)
        return json.loads(table(self.cluster, text, mapping, "--as-of", ago(10), "--json", *options).stdout)

    def send(self, *events, options=()):
        return self.cluster.events(list(events), (*PATIENT, "--in-flight", "1", *options))

    def undo(self, summary):
        self.cluster.ctl("import", "undo", str(summary["import"]["id"]), "--yes", *PATIENT)

    def tearDown(self):
        self.assertEqual(self.cluster.json("check", *PATIENT, check=False)["findings"], [])

    def lots(self, card):
        account = self.cluster.json("points", f"member:{card}", *PATIENT)["counters"]["points"]
        return account["balance"], [lot["amount"] for lot in account["lots"]]

    def test_spends_of_orders_take_the_oldest_points_in_any_order(self):
        for i, turns in enumerate(itertools.permutations(range(4))):
            card = f"R{i}"
            facts = [order(card, f"{card}A", 300, 500), order(card, f"{card}B", 200, 250),
                     {**order(card, f"{card}C", 10, 200), "spend": {"points": 350}, "paid": True},
                     order(card, f"{card}D", 400, 100)]
            self.send(*(facts[turn] for turn in turns), options=("--backfill",))
            self.assertEqual(self.lots(card), (560, [150, 10, 400]), turns)

    def test_a_redemption_waits_for_the_points_of_its_time(self):
        """The first order's points had expired before it, and those of the second would have since."""
        for i, turns in enumerate(itertools.permutations(range(3))):
            for place in (0, 3):
                card = f"W{i}{place}"
                orders = [order(card, f"{card}{turn}", *((100, 900), (300, 500), (400, 100))[turn]) for turn in turns]
                orders.insert(place, message(f"member:{card}", ts=ago(200), spend={"points": 350}, paid=True))
                self.send(*orders, options=("--backfill",))
                self.assertEqual(self.lots(card), (350, [350]), (turns, place))

    def test_a_waiting_redemption_follows_merges_unlinks_and_undos(self):
        mapping = "columns: {card: id member, t: time, n: spend points, k: message_id}"
        text = f"card,t,n,k\nV1,{ago(200)},350,v1\n"
        first, second = (json.loads(table(self.cluster, text, mapping, "--json").stdout) for _ in range(2))
        self.assertEqual(self.lots("V1"), (-350, []))
        self.send(order("openid:v1", "V1A", 300, 500), order("openid:v1", "V1B", 400, 100),
                  message("member:V1", "openid:v1"))
        self.assertEqual(self.lots("V1"), (350, [350]))
        self.cluster.ctl("unlink", "member:V1", "openid:v1", "--yes", *PATIENT)
        self.assertEqual(self.lots("V1"), (-350, []))
        self.send(order("V1", "V1C", 50, 1))
        self.undo(first)
        self.assertEqual(self.lots("V1"), (-300, []))
        self.undo(second)
        self.assertEqual(self.lots("V1"), (50, [50]))

    def test_a_spend_takes_from_a_balance_that_arrives_later(self):
        self.send(order("S1", "S1A", 500, 100), {**order("S1", "S1B", 0, 50), "spend": {"points": 300}, "paid": True})
        table(self.cluster, "card,points\nS1,800\n", BALANCES, "--as-of", ago(200))
        self.assertEqual(self.lots("S1"), (1000, [500, 500]))

    def test_a_date_alone_includes_its_day_and_a_balance_may_be_a_debt(self):
        day = ago(10)[:10]
        table(self.cluster, "card,points\nZ1,800\nZ2,-20\n", BALANCES, "--as-of", day)
        self.assertEqual(self.lots("Z2"), (-20, []))
        self.send(*({**order(card, f"{card}A", 200), "ts": f"{day}T21:00:00"} for card in ("Z1", "Z2")),
                  order("Z2", "Z2B", 50, 1))
        self.assertEqual((self.lots("Z1"), self.lots("Z2")), ((800, [800]), (30, [30])))

    def test_cards_that_have_lost_their_zeros_stop_the_list(self):
        self.open("000701", "000702")
        text = "card,points\n703,800\n701,800\n"
        stopped = json.loads(table(self.cluster, text, BALANCES, "--as-of", ago(10), "--json", check=False).stdout)
        stop, = stopped["reconciliation"]["stops"]
        self.assertEqual((stopped["sent"], stop["kind"]), (0, "other_zeros"))
        self.assertEqual(self.open("000703", "000701")["sent"], 2)

    def test_the_order_of_arrival_does_not_matter(self):
        def old(who):
            return [order(who, f"{who}A", 300, 500), order(who, f"{who}B", 200, 40),
                    order(who, f"{who}B", 50, 30, refund="R0"),
                    message(f"member:{who}", counters={"points": 70}, ts=ago(35)),
                    message(f"member:{who}", counters={"points": -30}, ts=ago(33))]

        def new(who):
            return [order(who, f"{who}C", 60, 5), order(who, f"{who}A", 100, refund="R1"),
                    order(who, f"{who}B", 0, void=True)]

        ways = {f"w{i}": way for i, way in enumerate(itertools.permutations((old, new, None)))}
        for turn in range(3):
            self.open(*(who for who, way in ways.items() if not way[turn]))
            self.send(*(event for who, way in ways.items() if way[turn] for event in way[turn](who)))
        self.assertEqual(points(self.cluster, *ways), [800 + 60 - 100 - 150] * 6)
        self.assertEqual(self.cluster.count("expiring(points, 400d) = 610 and sum(order.amount, 1000d) = 260"), 6)
        account = self.cluster.json("points", "member:w0")["counters"]["points"]
        self.assertEqual(sum(entry["amount"] for entry in account["entries"]), 610)

    def test_merges_unlinks_and_undos_follow(self):
        c, others = self.cluster, [f"openid:wx{i}" for i in range(4)]
        cards = [f"j{i}" for i in range(4)]
        self.send(*(order(who, f"{who}A", 500, 40) for who in others[:2]),
                  *(message(who, counters={"points": 500}, ts=ago(40)) for who in others[2:]))
        wrong = self.open(*cards, amount=80)
        self.open(*cards)
        self.send(*(message(f"member:{card}", who) for card, who in zip(cards, others)))
        self.assertEqual(points(c, *cards), [80] * 4)
        self.undo(wrong)
        self.assertEqual(points(c, *cards), [800] * 4)
        for card, who in zip(cards[1:3], others[1:3]):
            c.ctl("unlink", f"member:{card}", who, "--yes", *PATIENT)
            self.assertEqual(c.json("get", who)["counters"]["points"], 500)
        self.assertEqual(points(c, *cards), [800] * 4)

        self.send(order("back", "BAA", 500, 40))
        self.undo(self.open("back"))
        self.assertEqual(points(c, "back"), [500])

    def test_old_spends_lie_inside_and_come_back_with_a_later_refund(self):
        self.open("spender", amount=100)
        table(self.cluster, f"m,no,t,n,s\nspender,A,{ago(500)},40,900\nspender,B,{ago(2)},0,20\n",
              ORDERS % "s: spend points", "--backfill")
        self.send({**order("spender", "C", 0, 20), "spend": {"points": 5000}})
        self.assertEqual(points(self.cluster, "spender"), [80])
        self.send(order("spender", "A", 0, void=True))
        self.assertEqual(points(self.cluster, "spender"), [80 + 900 - 40])

    def test_a_column_of_refunds_counts_as_far_as_it_rises(self):
        self.open("daily", "history", options=["--group"])
        rows = f"m,no,t,n,r\ndaily,daily-A,{ago(40)},500,%d\nhistory,history-A,{ago(40)},500,%d\n"
        for days, sums, left in ((4, (0, 200), [800, 800]), (3, (200, 200), [600, 800]), (2, (200, 350), [600, 650])):
            table(self.cluster, rows % sums, ORDERS % "r: refunded", "--as-of", ago(days))
            self.assertEqual(points(self.cluster, "daily", "history"), left)

    def test_a_backfill_s_refund_without_a_time_is_history(self):
        self.open("past")
        self.send(order("past", "PAA", 500, 40), order("past", "PAA", 200, refund="R"), order("past", "PAB", 90, 40),
                  order("past", "PAB", 0, void=True), options=["--backfill"])
        self.assertEqual(points(self.cluster, "past"), [800])

    def test_the_level_follows_the_orders_until_its_balance(self):
        self.send(order("climber", "CLA", 1000, 40), order("climber", "CLB", 10, 30), order("climber", "CLC", 10, 5))
        self.open("climber", amount=600, mapping=BALANCES.replace("balance points", "balance growth"))
        self.send(order("climber", "CLD", 10, 20))
        counters = self.cluster.json("get", "member:climber")["counters"]
        self.assertEqual(counters, {"points": 1000 + 20 + 20 + 10, "growth": 610})

    def test_a_file_without_the_time_sends_nothing(self):
        c, text = self.cluster, "card,points\nundated,5\n"
        out = table(c, text, BALANCES, check=False, dates_balances=False)
        self.assertEqual(out.returncode, 2)
        self.assertIn("give that time, as in --as-of", out.stderr)
        self.assertIn("until the time that --as-of must give", table(c, text, BALANCES, "--preview").stdout)
        answer = c.http("POST", "/v1/imports", form(file=text, mapping=BALANCES, as_of=""), KEY, TYPE)
        self.assertEqual(answer.status, 400)
        self.assertNotEqual(c.ctl("get", "member:undated", check=False).returncode, 0)

    def test_a_balance_includes_nothing_from_after_its_import(self):
        table(self.cluster, "card,points\nahead,800\n", BALANCES, "--as-of", ago(-0.5))
        self.send(order("ahead", "AHA", 60, -0.01))
        self.assertEqual(points(self.cluster, "ahead"), [860])

    def test_its_list_gives_a_time_to_a_stored_balance(self):
        self.send(order("twice", "TWA", 500, 40), order("twice", "TWB", 60, 5),
                  {**message("member:twice", counters={"points": 800}), "message_id": "opening-balance-points"})
        self.open("twice", amount=801)
        self.assertEqual(points(self.cluster, "twice"), [1360])
        told = self.cluster.json("check", *PATIENT)["earned_twice"]
        self.assertEqual((told["members"], told["first"]), (1, [self.cluster.json("get", "member:twice")["one_id"]]))
        self.assertRegex(self.cluster.ctl("check", *PATIENT).stdout, "opening balance: 1, such as .*\n.*--as-of")
        for _ in range(2):
            self.open("twice")
            self.assertEqual(points(self.cluster, "twice"), [860])
        self.assertNotIn("earned_twice", self.cluster.json("check", *PATIENT))
