"""Orders that change, by each way in: JSON lines, the gateway, the SDKs and CSV (docs/reference/orders.md)."""
import datetime
import json
import os
import random
import re
import subprocess
import time
import unittest

from harness import KEY, PATIENT, WAIT_S
from marks import promise
from test_sdks import CASES, MODULES, ROOT, SdkTest

DAY_MS = 86400000
NOW = int(time.time()) * 1000 - 60000
WAYS = ("in_order", "split", "shuffled", "split_shuffled")
SEGMENT, RUDDERSTACK, SENSORS = "@segment/analytics-node", "@rudderstack/rudder-sdk-node", "sa-sdk-node"


def ago(days):
    return NOW - days * DAY_MS


def order(number, days_ago=None, counters=None, **fields):
    event = {"event": {"name": "order", "order_no": number, **fields}, "counters": counters}
    return event if days_ago is None else {**event, "ts": ago(days_ago)}


class OrderTest(SdkTest):
    def figures(self, key):
        """The count and the sum of a person's orders."""
        metric = self.get(key)["metrics"].get("order", {})
        return metric.get("count", 0), metric.get("sums", {}).get("amount", 0)

    def holds(self, name, condition):
        self.assertEqual(self.cluster.count(f'name = "{name}" and {condition}'), 1, f"{name}: {condition}")

    def load(self, lines, *options):
        """Returns the summary, and the reasons by line."""
        rejects = os.path.join(self.cluster.folder, "rejects")
        text = lines if isinstance(lines, str) else "\n".join(map(json.dumps, lines))
        summary = self.cluster.json("import", "-", "--rejects", rejects, *options, *PATIENT, data=text, check=False)
        with open(rejects, encoding="utf-8") as f:
            return summary, {row["line"]: row["reason"] for row in map(json.loads, f)}


class OvertakingTest(OrderTest):
    def test_a_refund_does_not_overtake_an_order_that_merges_two_people(self):
        people = [{"tmall": f"t{i}", "member": f"M{i}"} for i in range(50)]
        self.cluster.events([{"ids": {namespace: value}, "traits": {"name": value}}
                             for ids in people for namespace, value in ids.items()])
        lines = [line for i, ids in enumerate(people)
                 for line in ({"ids": ids, **order(f"A{i}", 5, amount=100)},
                              {"ids": {"tmall": ids["tmall"]}, **order(f"A{i}", 2, refund="R1", amount=30)})]
        summary, rejects = self.load(lines)
        self.assertEqual((summary["effects"]["people"]["merges"], summary.get("doubts"), rejects), (50, None, {}))
        self.assertEqual((self.cluster.count("sum(order.amount, 30d) = 70"), self.ignored()), (50, set()))


@promise("orders")
class CasesTest(OrderTest):
    def play(self, *stages):
        """Sends the stages to one person for each of WAYS. Split, an event with "other" names a second identity,
        which is linked at the end. Shuffled, each stage is sent twice, in any order."""
        rng = random.Random(len(stages))
        for stage in stages:
            lines = []
            for way in WAYS:
                own = [{**{k: v for k, v in e.items() if k != "other"},
                        "ids": {"tmall" if "split" in way and e.get("other") else "member": way}} for e in stage]
                lines += rng.sample(own * 2, 2 * len(own)) if "shuffled" in way else own
            self.assertEqual(self.load(lines)[1], {})
        self.cluster.events([{"ids": {"member": way, "tmall": way}, "traits": {"name": way}} for way in WAYS])

    def expect(self, figures, *conditions, **counters):
        for way in WAYS:
            self.assertEqual(self.figures(f"member:{way}"), figures, way)
            has = self.get(f"member:{way}")["counters"]
            self.assertEqual({name: has.get(name, 0) for name in counters}, counters, way)
            for condition in conditions:
                self.holds(way, condition)

    def test_a_refunded_order_is_none(self):
        self.play([order("A", 100, amount=1000), {**order("A", 5, refund="R1", amount=-1000), "other": True}])
        self.expect((0, 0), "count(order, 400d) = 0", "sum(order.amount, 30d) = 0")

    def test_a_changed_order_counts_once(self):
        self.play([{**order("A", 1, amount=100, updated=ago(1)), "message_id": "a"},
                   {**order("A", 1, amount=80, updated=ago(0)), "message_id": "a", "other": True},
                   {**order("A", 1, amount=80, updated=ago(0)), "message_id": "b"}])
        self.expect((1, 80), "sum(order.amount, 30d) = 80")

    def test_a_return_after_spending_leaves_a_debt(self):
        self.play([order("A", 20, {"points": 1200, "growth": 1200}, amount=1200)],
                  [{"message_id": "gift", "ts": ago(10), "spend": {"points": 1000}}],
                  [{**order("A", 1, refund="R1"), "other": True}])
        self.expect((0, 0), "not level >= silver", points=-1000, growth=0)

    def test_a_return_renews_no_points(self):
        today = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=8)))
        month = today.year * 12 + today.month - 1 - 11
        old = f"{month // 12}-{month % 12 + 1:02}-15T12:00:00"  # these end next month
        self.play([{"message_id": "old", "ts": old, "counters": {"points": 500}},
                   order("A", 5, {"points": 500}, amount=500), {**order("A", 1, void=True), "other": True}])
        self.expect((0, 0), "expiring(points, next_month) = 500", points=500)

    def test_a_correction_under_the_same_message_id(self):
        wrong, right = ({**order(7001, 1, {"points": n}, amount=n), "message_id": "7001"} for n in (9900, 99))
        self.play([wrong], [{**right, "other": True}])
        self.expect((1, 99), points=99)

    def test_a_basket_and_a_refund_of_one_item(self):
        lines = [{"sku": "N1", "category": "奶粉", "qty": 1, "amount": 300},
                 {"sku": "D2", "category": "尿裤", "qty": 2, "amount": 120}]
        self.play([order("A", 2, {"points": 420}, amount=420, lines=lines),
                   {**order("A", refund=1, lines=[{"sku": "D2", "qty": 1}]), "other": True}])
        self.expect((1, 360), "count(order where category = 奶粉, 60d) = 1",
                    "sum(order.line.qty where category = 尿裤, 60d) = 1", points=360)


class LinesTest(OrderTest):
    def person(self, *events, member="m"):
        return [{**e, "ids": {"member": member}} for e in events]

    def post(self, lines):
        return self.ok(self.cluster.http("POST", "/v1/events", "\n".join(map(json.dumps, lines)))).json

    def test_the_last_of_many_versions_in_flight_wins(self):
        loaded, posted = ([order(number, 1, amount=n * 37 % 61 + 1) for n in range(1, 61)] for number in "AB")
        self.load(self.person(*loaded))
        self.post(self.person(*posted, member="n"))
        self.assertEqual([self.figures("member:m"), self.figures("member:n")], [(1, 25), (1, 25)])

    def test_unreadable_numbers_do_not_use_up_the_order(self):
        plain = {"message_id": "1", "event": {"name": "order", "amount": 99.5}, "counters": {"points": 99}}
        bad = [{**plain, "counters": {"points": value}} for value in (99.5, True, {"n": 1}, 10 ** 30)]
        bad += [{**plain, "event": {"name": "order", "amount": {"cny": 1}}}, order("A", lines=[{"amount": False}])]
        self.assertEqual(sorted(self.load(self.person(*bad))[1]), [1, 2, 3, 4, 5, 6])
        summary, reasons = self.load(self.person(
            plain, order("A", None, {"points": 1.1 * 100}, amount=0.1 + 0.2),
            order("B", None, {"points": "120.00"}, amount="1,299.00")))
        self.assertEqual((summary["accepted"], summary["ignored"], reasons), (3, 0, {}))
        self.assertEqual((self.figures("member:m"), self.get("member:m")["counters"]), ((3, 1398.8), {"points": 329}))

    def test_long_order_numbers_are_exact_or_refused(self):
        numbers = [n + i for n in (10 ** 17, 2 ** 63 - 1, 10 ** 19) for i in (0, 1)]
        reasons = self.load(self.person(*(order(n, amount=1) for n in [*numbers, 1.2345678901234567e19])))[1]
        self.assertEqual((self.figures("member:m"), list(reasons)), ((6, 6), [7]))
        self.load(self.person(*(order(str(n), void=True) for n in numbers)))
        self.assertEqual(self.figures("member:m"), (0, 0))

    def test_the_largest_order_passes_and_more_is_refused(self):
        def lines(n, sku_bytes):
            return [{"sku": f"{i:04}" + "奶" * (sku_bytes // 3), "qty": 1, "amount": 1} for i in range(n)]

        sent = [order("A", lines=lines(2000, 114)), order("B", lines=lines(2001, 0)),
                order("C", lines=lines(2000, 117)), order("D", lines=lines(2000, 600)),
                {"event": {"name": "order.line", "sku": "x"}}]
        imported = self.load(self.person(*sent))[1]
        posted = {r["line"]: r["reason"] for r in self.post(self.person(*sent, member="n"))["refusals"]}
        for reasons in (imported, posted):
            self.assertEqual(sorted(reasons), [2, 3, 4, 5])
            for line, pattern in ((2, "more than 2000"), (3, "256 KiB"), (4, "more than 1"), (5, "order.line")):
                self.assertRegex(reasons[line], pattern)
        products = [{"sku": line["sku"], "price": 1} for line in lines(2000, 114)]
        self.ok(self.segment("/v1/track", {"userId": "u", "event": "Order Completed",
                                           "properties": {"order_id": "A", "products": products}}))
        for key in ("member:m", "member:n", "user:u"):
            self.assertEqual(self.figures(key), (1, 2000))

    def test_a_refund_does_not_lose_its_lines_and_take_the_whole_order(self):
        reasons = self.load(self.person(order("A", amount=9), order("A", refund="R", lines=["N1"])))[1]
        self.assertIn("'lines'", reasons[2])
        self.assertEqual(self.figures("member:m"), (1, 9))

    def test_a_shards_refusal_is_final(self):
        self.load(self.person(order("A", amount=1000)))
        summary, reasons = self.load(self.person(*(order("A", refund=f"R{i}", amount=1) for i in range(101))))
        self.assertEqual((summary["accepted"], summary["complete"], len(reasons)), (100, True, 1))
        answer = self.post(self.person(order("A", refund="more", amount=1)))
        self.assertEqual([r["reason"] for r in answer["refusals"]], list(reasons.values()))
        self.assertIn("refunds", answer["refusals"][0]["reason"])


@promise("connected")
@unittest.skipUnless(os.path.isdir(MODULES), "the SDKs are not installed: tools/packages test")
class RealSdkOrderTest(OrderTest):
    def track(self, package, calls):
        subprocess.run(["node", os.path.join(ROOT, "tests/sdks/track.js"), package, self.url, KEY], check=True,
                       input=json.dumps(calls).encode(), timeout=WAIT_S,
                       env={**os.environ, "NODE_PATH": MODULES, "no_proxy": "127.0.0.1"})

    def play(self, package, stories):
        """Each story is a person's calls, a day apart. Split, every other call is of a visitor who logs in later."""
        calls, links = [], []
        for story, steps in stories.items():
            for way in WAYS:
                user = f"{story}-{way}"
                own = [{"anonymousId" if "split" in way and i % 2 else "userId": user, "event": event,
                        "properties": properties, "timestamp": ago(9 - i), "messageId": f"{user}-{i}"}
                       for i, (event, properties) in enumerate(steps)]
                calls += random.Random(user).sample(own * 2, 2 * len(own)) if "shuffled" in way else own
                links.append({"ids": {"user": user, "anon": user}, "traits": {"name": user}})
        self.track(package, calls)
        self.cluster.events(links)

    def check_the_specification(self, package):
        milk = {"sku": "N1", "category": "奶粉", "price": 300}
        diapers = {"product_id": 2, "category": "尿裤", "price": 59.9, "quantity": 3}
        bought = ("Order Completed", {"order_id": "A", "total": 479.7, "currency": "CNY", "products": [milk, diapers]})
        stories = {
            "basket": ([bought, bought, bought], (1, 479.7),
                       "count(order where category = 奶粉, 60d) = 1 and count(order, 8d) = 0 and "
                       'sum(order.line.amount where sku = "2", 60d) = 179.7'),
            "list": ([("Order Completed", {"total": 420, "category": ["奶粉", "尿裤"]})], (1, 420),
                     "count(order where category = 奶粉, 60d) = 1 and count(order.line where category = 尿裤, 60d) = 1"),
            "refunded": ([bought, ("Order Refunded", {"order_id": "A", "total": 479.7})], (0, 0),
                         "count(order, 90d) = 0"),
            "bare": ([bought, ("Order Refunded", {"order_id": "A"}), bought], (0, 0), "count(order.line, 90d) = 0"),
            "part": ([bought, ("Order Refunded", {"order_id": "A", "total": 19.8}),
                      ("Order Refunded", {"order_id": "A", "refund_id": 1, "products": [{"product_id": 2}]})],
                     (1, 400), "sum(order.line.qty, 60d) = 3"),
            "updated": ([bought, ("Order Updated", {"order_id": "A", "total": 1}),
                         ("Order Updated", {"order_id": "A", "total": 300, "products": [milk]}), bought], (1, 300),
                        "count(order.line, 60d) = 1 and count(order, 8d) = 0"),
            "cancelled": ([bought, ("Order Cancelled", {"order_id": "A"}), bought], (0, 0), "count(order, 90d) = 0"),
            "yen": ([("Order Completed", {"total": 100, "currency": "CNY"}),
                     ("Order Completed", {"total": 3000, "currency": "JPY"})], (2, 100),
                    "sum(order.amount, 90d) = 100"),
        }
        self.play(package, {story: steps for story, (steps, _, _) in stories.items()})
        for story, (_, figures, condition) in stories.items():
            for way in WAYS:
                self.assertEqual(self.figures(f"user:{story}-{way}"), figures, f"{story}-{way}")
                self.holds(f"{story}-{way}", condition)
        self.assertRegex("\n".join(sorted(self.ignored())),
                         "^doubt: unmatched: .*\nevent: its money is in JPY.*$")

    def test_segment(self):
        self.check_the_specification(SEGMENT)

    def test_rudderstack(self):
        self.check_the_specification(RUDDERSTACK)

    def test_sensors(self):
        def item(number, sku, quantity, price):
            return "PayOrderDetail", {"order_id": number, "commodity_id": sku, "first_commodity": "奶粉",
                                      "commodity_quantity": quantity, "present_price": price}

        steps = [("PayOrder", {"order_id": "A", "order_amount": 420}), item("A", "N1", 1, 300), item("A", "N2", 2, 60),
                 ("PayOrder", {"order_id": "B", "order_amount": 50}), ("CancelOrder", {"order_id": "B"}),
                 ("ReturnOrder", {"order_id": "A", "refund_amount": 20}), item("C", "N3", 1, 5)]
        self.track(SENSORS, [{"userId": "u", "event": event, "properties": properties} for event, properties in steps])
        self.assertEqual(self.figures("user:u"), (1, 400))
        self.assertEqual(self.cluster.count("sum(order.line.qty where category = 奶粉, 9d) = 3"), 1)
        self.assertRegex("\n".join(self.ignored()), "^event: '.*' is a line only in one request with its '.*'$")


class TableTest(OrderTest):
    HEAD = "订单号,会员号,下单时间,订单金额,商品编码,数量,单价,订单状态\n"
    DAY = time.strftime("%Y-%m-%d", time.gmtime(ago(3) / 1000))
    COLUMNS = "订单号: field order_no, 会员号: id member, 下单时间: time"

    def table(self, text, mapping=None):
        path = os.path.join(self.cluster.folder, "map.yml")
        with open(path, "w", encoding="utf-8") as f:
            f.write(f"event: order\n{mapping}\n")
        return self.load(text.replace("DAY", self.DAY), *(("--map", path) if mapping else ("--guess", "--yes")))

    def test_rows_of_one_order_are_its_lines(self):
        rows = ["A,m1,DAY,100,N1,1,50,已发货", "A,m1,DAY,100.00,N1,1,50,已完成", "B,m1,DAY,30,N2,3,9.9,已发货",
                ",,,,N3,1,0.3,", "B,m2,DAY,7,N2,1,7,已取消", ",,,137,,,,"]
        for accepted in (3, 0):
            summary, reasons = self.table(self.HEAD + "\n".join(rows) + "\n")
            self.assertEqual((summary["lines"], summary["accepted"], list(reasons)), (7, accepted, [7]))
        self.assertEqual((self.figures("member:m1"), self.figures("member:m2")), ((2, 130), (0, 0)))
        self.assertEqual(self.cluster.count("count(order.line, 9d) = 4 and sum(order.line.amount, 9d) = 130"), 1)
        self.table(self.HEAD + "A,m1,DAY,100,N1,2,50,交易关闭\n")
        self.assertEqual(self.figures("member:m1"), (1, 30))

    def test_orders_cross_the_pieces_of_a_long_file(self):
        rows = [f"A{i // 7},m{i // 7 % 9},DAY,,{'x' * 90}{i},1,2,已完成\n" for i in range(7 * 180)]
        rows += [f"big,m0,DAY,,{i},1,2,\n" for i in range(2001)]
        summary, reasons = self.table(self.HEAD + "".join(rows))
        self.assertEqual((summary["accepted"], list(reasons)), (180, [1262]))
        self.assertEqual(self.cluster.count("count(order, 9d) = 20 and sum(order.amount, 9d) = 280"), 9)

    def test_no_row_of_an_order_is_lost_unseen(self):
        text = "订单号,会员号,下单时间,金额\nA,m1,DAY,5\nA,m1,DAY,5\nB,m1,DAY,1\nB,m1,DAY,2\nC,m1,DAY,4\nD,m1,DAY,8\nC,m1,DAY,4\n"
        mapping = f"columns: {{{self.COLUMNS}, 金额: field amount}}"
        reasons = self.table(text + "1.39E+17,m1,DAY,1\nE,m1,DAY,$1\n", mapping)[1]
        self.assertEqual(sorted(reasons), [2, 4, 8, 9, 10])
        for line, remedy in {2: "line NAME", 4: "line NAME", 8: "sort the file", 9: "as text", 10: "currency"}.items():
            self.assertIn(remedy, reasons[line])
        self.assertEqual(self.figures("member:m1"), (2, 12))
        self.assertEqual(list(self.table(text)[1]), [8])
        self.assertEqual(self.figures("member:m1"), (4, 25))

    def test_an_unreadable_row_gives_no_lines_to_another_order(self):
        reasons = self.table(self.HEAD + "A,m1,DAY,,N1,1,5,\nB,m2,DAY,,N,2,1,7,,x\n,,,,N3,1,9,\nC,m1,DAY,,N1,1,2,\n")[1]
        self.assertEqual(sorted(reasons), [2, 3])
        self.assertEqual(self.figures("member:m1"), (1, 2))

    def test_a_status_code_cancels_nothing_by_guess(self):
        text = self.HEAD + f"A,m1,{self.DAY},5,N1,1,5,1\nB,m1,{self.DAY},7,N1,1,7,2\n"
        out = self.cluster.ctl("import", "-", "--guess", "--yes", data=text, check=False)
        self.assertIn("订单状态: skip", out.stdout)
        self.assertIn("nothing was sent: 2 stops", out.stderr)
        guess = out.stdout[out.stdout.index("columns:"):out.stdout.index("event:")]
        self.table(text, guess + "values: {订单状态: {1: stands, 2: stands}}")
        self.assertEqual(self.figures("member:m1"), (2, 12))

    def test_a_paid_refund_counts_once_and_in_its_currency(self):
        head = "序号,订单号,会员号,下单时间,金额,退款,状态\n"
        mapping = f"currency: CNY\ncolumns: {{{self.COLUMNS}, 序号: skip, 金额: field amount, 退款: refund, 状态: void}}"
        for number in (1, 2):
            rows = f"0,A,m1,DAY,100,,\n{number},A,m1,DAY,20,是,退款成功\n9,B,m1,DAY,USD 12,,\n"
            self.assertEqual(list(self.table(head + rows, mapping)[1]), [4])
        self.assertEqual(self.figures("member:m1"), (1, 80))

    def test_a_cancelled_row_is_a_cancelled_line(self):
        text = "订单号,会员号,下单时间,金额,状态\nA,m1,DAY,5,zu\nA,m1,DAY,6,offen\nB,m1,,7,Storno\n"
        mapping = f"columns: {{{self.COLUMNS}, 金额: line amount, 状态: void zu;Storno}}\nvalues: {{状态: {{offen: stands}}}}"
        self.assertEqual(self.table(text, mapping)[1], {})
        self.assertEqual(self.figures("member:m1"), (1, 6))

    def test_versions_and_refunds(self):
        self.table("订单号,会员号,下单时间,订单金额,更新时间,币种\nA,m1,DAY,80,DAY 12:00,RMB\nA,m1,DAY,100,DAY 11:00,\n")
        self.assertEqual(self.figures("member:m1"), (1, 80))
        for _ in range(2):
            self.table("退款单号,订单号,会员号,时间,订单金额,退款金额\nR1,A,m1,DAY,80,10\nR2,A,m1,DAY,80,10\n")
        self.assertEqual(self.figures("member:m1"), (1, 60))

    def test_a_file_of_plain_events_does_not_count_again_with_its_key(self):
        text = "订单号,会员号,下单时间,金额\nA,m1,DAY,5\n"
        self.table(text, "columns: {订单号: id order, 会员号: id member, 下单时间: time, 金额: field amount}")
        self.assertEqual((self.table(text)[0]["duplicates"], self.figures("member:m1")), (1, (1, 5)))

    def test_the_shared_exports(self):
        for name in ("45-order-lines.csv", "files/shopify-orders.csv", "files/status-day1.csv",
                     "files/status-day2.csv"):
            self.cluster.ctl("import", os.path.join(CASES, name), "--guess", "--yes", *PATIENT)
        expected = {"email:shen.c45@example.org": (1, 190), "email:yan.c45@example.org": (0, 0),
                    "email:a@example.com": (2, 69.8), "phone:13900190001": (1, 100), "phone:13900190002": (0, 0)}
        self.assertEqual({key: self.figures(key) for key in expected}, expected)
        self.assertEqual(self.get("email:shen.c45@example.org")["traits"], {})
        history = self.cluster.ctl("history", "email:shen.c45@example.org", "--json").stdout
        self.assertEqual([json.loads(line) for line in re.findall(r'\{"amount":\d+,"qty"[^}]*\}', history)],
                         [{"qty": 1, "amount": 100, "paid": 105.55}, {"qty": 2, "amount": 50, "paid": 52.78},
                          {"qty": 1, "amount": 30, "paid": 31.67}])
