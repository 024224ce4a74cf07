"""Coupons and rewards: expiry in days, conditions, redemptions and stocks."""
import datetime
import itertools
import json
import signal
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from browser import ConsoleTest
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, ClusterTest, SharedClusterTest
from marks import promise
from test_activity import zone_at_noon
from test_restore import ArchiveCase

ZONE, NOW = zone_at_noon()
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3}
traits:
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: miles, type: counter, pending_days: 14}
  - {name: off20, type: counter, min: 0, ledger: true, expires: {days: 7},
     coupon: {event: order, where: "amount >= 100", value: 20, price: {points: 500}, stock: 100}}
  - {name: mug, type: counter, min: 0, coupon: {price: {points: 100}, stock: 3}}
  - {name: pen, type: counter, min: 0, coupon: {price: {points: 10}, stock: 1}}
  - {name: bag, type: counter, min: 0, coupon: {price: {points: 10}, stock: 50}}
  - {name: seat, type: counter, min: 0, coupon: {price: {miles: 10}}}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn: [{counter: off20, gives: 1, where: "amount >= 1000", from: 2020-01-01}]
  view: {fields: {amount: number}, metrics: [count], keep_days: 30}
"""
SOURCES = {"all": (KEY, ALL_RIGHTS + ", redeem"), "till": ("till", "write, read", None, "mask: [mug, points]"),
           "desk": ("desk", "adjust", None, "daily: {off20: 5}"), "app": ("app", "redeem")}
OPTIONS = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "timezone": ZONE, "sources": SOURCES}
SLOTS = 16384
NUMBERS = itertools.count()


def day(ahead):
    return (NOW.date() + datetime.timedelta(days=ahead)).isoformat()


def off20(ahead, amount=1):
    return {"name": "off20", "amount": amount, "last_day": day(ahead), "value": 20}


def ten_at_once(call):
    with ThreadPoolExecutor(10) as pool:
        return list(pool.map(call, range(10)))


def edit_file(c, old, new):
    file = Path(c.file)
    file.write_text(file.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")


def redeem(c, member, coupon, request="r", **how):
    body = {"key": f"member:{member}", "coupon": coupon, "request_id": request}
    answer = c.http("POST", "/v1/people/redeem", body, **{"key": "app", **how}).json
    return answer["error"]["code"] if "error" in answer else "duplicate" if answer["duplicate"] else "done"


def stock(c, coupon):
    """The units that are taken, and those that are left."""
    return next((s["taken"], s.get("left")) for s in c.http("GET", "/v1/coupons").json["coupons"]
                if s["name"] == coupon)


@promise("programme")
class CouponsTest(SharedClusterTest):
    """Each test has its own members, and its own stock."""

    options = {**OPTIONS, "gateways": 2, "secure": True, "gateway_role": "writer"}

    def send(self, member, gateway=1, **parts):
        line = {"message_id": f"e{next(NUMBERS)}", "ids": {"member": member}, **parts}
        answer = self.cluster.http("POST", "/v1/events", line, gateway=gateway)
        self.assertEqual(answer.status, 200, answer.body)
        return answer.json["refusals"][0]["code"] if answer.json["refusals"] else "done"

    def give(self, member, ago=0, **counters):
        self.assertEqual(self.send(member, counters=counters, ts=int(NOW.timestamp() - ago * 86400) * 1000), "done")

    def order(self, member, number, amount, **parts):
        return self.send(member, **{"spend": {"off20": 1}, **parts},
                         event={"name": "order", "order_no": number, "amount": amount})

    def read(self, member, fields, key=KEY):
        return self.cluster.http("POST", "/v1/profiles", {"key": f"member:{member}", "fields": fields}, key).json

    def coupons(self, member):
        return self.read(member, "coupons")["coupons"]

    def counters(self, member):
        return self.read(member, "counters")["counters"]

    def change_schema(self, old, new):
        edit_file(self.cluster, old, new)
        return self.cluster.ctl("schema", "apply", "--yes", *PATIENT).stdout

    def test_a_coupon_of_seven_days_is_short_on_the_eighth(self):
        self.give("late", ago=7, off20=1)
        self.give("last", ago=6, off20=41)
        self.give("last", off20=2)
        self.assertEqual((self.coupons("late"), self.coupons("last")), ([], [off20(0, 41), off20(6, 2)]))
        self.assertEqual(self.cluster.count("off20 = 43 and expiring(off20, 3d) = 41"), 1)
        self.assertEqual((self.order("late", "A", 100), self.order("last", "A", 100)), ("short", "done"))
        self.assertEqual(self.coupons("last"), [off20(0, 40), off20(6, 2)])

    def test_the_condition_refuses_only_a_new_spend(self):
        self.give("ann", off20=2)
        refused = [self.order("ann", "A", 99.99), self.send("ann", spend={"off20": 1}),
                   self.send("ann", counters={"off20": -1}),
                   self.send("ann", spend={"off20": 1}, event={"name": "view", "amount": 100})]
        self.assertEqual((refused, self.coupons("ann")), (["not_valid"] * 4, [off20(6, 2)]))
        self.assertEqual((self.order("ann", "A", 100), self.order("ann", "A", 90)), ("done", "done"))
        self.assertEqual(self.order("ann", "A", 90, spend={"off20": 2}), "not_valid")
        self.assertEqual(self.read("ann", "sum(order.amount, 9d)")["measures"], {"sum(order.amount, 9d)": 90})
        self.assertEqual(self.order("ann", "A", 80, spend={}, keeps=["spend"]), "done")
        for refund, left in (("R1", 1), ("R2", 2)):
            self.send("ann", event={"name": "order", "order_no": "A", "refund": refund, "amount": 40})
            self.assertEqual(self.coupons("ann"), [off20(6, left)])

    def test_a_correction_may_bring_a_new_identity(self):
        phone = {"phone": "13900010001"}
        self.send(None, ids=phone, counters={"off20": 1})
        self.assertEqual(self.order(None, "A", 100, ids=phone), "done")
        self.assertEqual(self.order(None, "A", 90, ids={"member": "joined", **phone}), "done")
        self.give("joined", off20=1)
        self.assertEqual(self.order(None, "B", 90, ids={"member": "joined", "phone": "13900010002"}), "not_valid")

    def test_one_of_ten_tills_spends_it_and_a_void_returns_it(self):
        self.give("ten", ago=2, off20=1)
        answers = ten_at_once(lambda n: self.order("ten", f"T{n}", 100, gateway=1 + n % 2))
        self.assertEqual((Counter(answers), self.coupons("ten")), ({"done": 1, "short": 9}, []))
        self.send("ten", event={"name": "order", "order_no": f"T{answers.index('done')}", "void": True})
        self.assertEqual(self.coupons("ten"), [off20(4)])

    def test_an_import_rejects_one_line_and_takes_paid_history(self):
        self.give("file", off20=3)
        lines = [{"ids": {"member": "file"}, "spend": {"off20": 1}, "paid": paid,
                  "event": {"name": "order", "order_no": f"F{amount}", "amount": amount}}
                 for amount, paid in ((50, False), (60, True), (100, False))]
        out = self.cluster.events(lines, check=False)
        self.assertIn("line 1: spend: the event does not meet the condition of the coupon 'off20'", out.stderr)
        self.assertIn("accepted 2, duplicates 0, rejected 1", out.stdout + out.stderr)
        self.assertEqual(self.coupons("file"), [off20(6)])

    def test_rules_steps_desks_and_jobs_give_and_take(self):
        c = self.cluster
        self.order("gift", "A", 1000, spend={}, tags={"add": ["gifted"]})
        self.assertEqual(self.coupons("gift"), [off20(6)])
        c.ctl("automation", "define", "gift", "-", *PATIENT,
              data="{when: 'tag(gifted)', from: start, steps: [{name: give, add: {off20: 2}}]}")
        c.wait(lambda: self.coupons("gift") == [off20(6, 3)], "the step gives its coupons")
        taking = {"key": "member:gift", "request_id": "r", "reason": "correction", "counters": {"off20": -1}}
        self.assertEqual(c.http("POST", "/v1/people/adjust", taking, "desk").status, 200)
        self.assertEqual(c.http("POST", "/v1/people/adjust", {**taking, "reason": "redeem"}, "desk").status, 400)
        c.ctl("update", "tag(gifted)", "--add", "off20=-1", "--job", "back", *PATIENT)
        self.assertEqual(self.coupons("gift"), [off20(6)])

    def test_a_redemption_is_applied_once_and_audited(self):
        c = self.cluster
        self.give("ben", points=652)
        self.assertEqual([redeem(c, "ben", "off20", r) for r in "aab"], ["done", "duplicate", "short"])
        self.assertEqual((self.counters("ben")["points"], self.coupons("ben"), stock(c, "off20")),
                         (152, [off20(6)], (1, 99)))
        entry = c.json("points", "member:ben")["counters"]["points"]["entries"][-1]
        self.assertEqual((entry["amount"], entry["source"], entry.get("reason")), (-500, "redeem", None))
        log = Path(c.folder, "data", "router-1.audit.jsonl").read_text(encoding="utf-8").splitlines()
        line = json.loads(next(line for line in log if "points -500" in line))
        self.assertEqual((line["reason"], line["changes"]), ("redeem", ["off20 +1", "points -500"]))

    def test_ten_members_share_a_stock_of_three(self):
        """They all send the same request_id."""
        c = self.cluster
        c.events([{"ids": {"member": f"s{n}"}, "counters": {"points": 100}} for n in range(10)])

        def rush():
            return ten_at_once(lambda n: redeem(c, f"s{n}", "mug", gateway=1 + n % 2))

        answers = rush()
        self.assertEqual((Counter(answers), stock(c, "mug")), ({"done": 3, "sold_out": 7}, (3, 0)))
        self.assertEqual([self.counters(f"s{n}") for n in range(10)],
                         [{"points": 0, "mug": 1} if answer == "done" else {"points": 100} for answer in answers])
        self.assertIn("its stock changes", self.change_schema("stock: 3}", "stock: 5}"))
        self.assertEqual(Counter(rush()), {"duplicate": 3, "done": 2, "sold_out": 5})
        self.assertEqual(self.send(f"s{answers.index('done')}", spend={"mug": 1}), "done")

    def test_copies_at_two_gateways_take_the_last_unit_once(self):
        c = self.cluster
        self.give("copy", points=10)
        answers = ten_at_once(lambda n: redeem(c, "copy", "pen", gateway=1 + n % 2))
        self.assertEqual((Counter(answers), stock(c, "pen")), ({"done": 1, "duplicate": 9}, (1, 0)))
        self.assertEqual(redeem(c, "copy", "off20"), "short", "the id is new for another coupon")
        self.change_schema("{price: {points: 10}, stock: 1}", "{}")
        c.wait(lambda: stock(c, "pen") == (1, None), "the gateway has the schema")
        self.assertEqual((redeem(c, "copy", "pen"), redeem(c, "copy", "pen", "new")), ("duplicate", "invalid"))
        self.assertEqual(self.counters("copy"), {"points": 0, "pen": 1})

    def test_short_attempts_waste_no_stock(self):
        self.give("eager", points=10)
        answers = ten_at_once(lambda n: redeem(self.cluster, "eager", "bag", f"r{n}", gateway=1 + n % 2))
        self.assertEqual((Counter(answers), stock(self.cluster, "bag")), ({"done": 1, "short": 9}, (1, 49)))

    def test_refusals_permissions_and_the_description(self):
        c = self.cluster
        api = Described(c.gateway_ports[0], KEY)
        self.give("eve", miles=10, mug=1, off20=1)
        self.assertEqual(redeem(c, "eve", "seat"), "short", "pending points do not pay")
        self.assertEqual([redeem(c, "nobody", "seat"), redeem(c, "eve", "points"), redeem(c, "eve", None),
                          redeem(c, "eve", "seat", ""), redeem(c, "eve", "seat", key="till")],
                         ["not_found", "invalid", "invalid", "invalid", "forbidden"])
        self.assertEqual(self.read("eve", "coupons", "till")["coupons"], [off20(6)])
        shown = api.post("/v1/profiles", {"key": "member:eve", "fields": ["coupons"]})
        self.assertEqual(shown["coupons"], [off20(6), {"name": "mug", "amount": 1}])
        self.give("eve", ago=20, miles=10)
        api.post("/v1/people/redeem", {"key": shown["one_id"], "coupon": "seat", "request_id": "later"})
        terms = {"days": 7, "event": "order", "where": "amount >= 100", "value": 20, "stock": 100}
        self.assertEqual(api.get("/v1/schema")["traits"][2]["coupon"], {**terms, "price": {"points": 500}})
        listed = {s["name"]: s["terms"] for s in api.get("/v1/coupons", key="till")["coupons"]}
        self.assertEqual((listed["off20"], "mug" in listed), (terms, False))
        self.assertLessEqual(api.operations_of("coupons"), api.succeeded)


class UnlinkTest(ClusterTest):
    options = {**OPTIONS, "nodes": 2}

    def key_at_shard_1(self, namespace):
        """Returns the key of a new person with 10 points, for whom shard 0 is not needed."""
        c = self.cluster
        while True:
            value = f"139{next(NUMBERS):08}"
            c.events([{"ids": {namespace: value}, "counters": {"points": 10}}])
            slot = (int(c.json("get", f"{namespace}:{value}")["one_id"], 16) >> 10) % SLOTS
            if slot >= SLOTS // 2:
                return f"{namespace}:{value}"

    def test_copies_that_an_unlink_parts_do_not_share_a_unit(self):
        """Both pass their trial at one person, and then wait for the stock at the stopped node."""
        c = self.cluster
        keys = [self.key_at_shard_1("member"), self.key_at_shard_1("phone")]
        c.events([{"ids": dict(key.split(":") for key in keys)}])
        self.assertEqual(stock(c, "pen"), (0, 1))

        def send(key):
            return c.http("POST", "/v1/people/redeem", {"key": key, "coupon": "pen", "request_id": "r"}, "app").status

        with ThreadPoolExecutor(2) as pool:
            c.processes["node-1"].send_signal(signal.SIGSTOP)
            try:
                statuses = pool.map(send, keys)
                for _ in range(10):
                    c.http("POST", "/v1/profiles", {"key": keys[0]})
                c.ctl("unlink", *keys, "--yes", *PATIENT)
            finally:
                c.processes["node-1"].send_signal(signal.SIGCONT)
        self.assertLessEqual(c.count("pen > 0"), 1)
        # A slow machine may answer 503.
        self.assertIn(sorted(statuses), ([200, 409], [200, 503], [409, 503], [503, 503]))


class RestoreTest(ArchiveCase):
    def test_a_restore_to_other_shards_keeps_the_stock(self):
        c = self.new_cluster(**OPTIONS).start()
        c.events([{"ids": {"member": "m"}, "counters": {"points": 20}}])
        self.assertEqual(redeem(c, "m", "pen"), "done")
        self.backup(c, "run")
        c.terminate("gateway-1", "router-1", "node-1")
        edit_file(c, "shards: 2", "shards: 3")
        self.restore(c, "--shards", "3")
        c.start()
        self.assertEqual((redeem(c, "m", "pen"), redeem(c, "m", "pen", "new")), ("duplicate", "sold_out"))
        self.assert_clean(c)


class PageTest(ConsoleTest):
    options = OPTIONS
    accounts = [("desk", "desk")]

    def test_the_desk_sees_coupons_with_their_last_days(self):
        c = self.cluster
        c.events([{"ids": {"member": "m"}, "counters": {"points": 652, "mug": 2}}])
        self.assertEqual(redeem(c, "m", "off20"), "done")
        b = self.browser("desk", language="zh")
        b.open("person", c.json("get", "member:m")["one_id"])
        b.see("优惠券", "有效期至", day(6), "永久有效", "兑换：off20")


if __name__ == "__main__":
    unittest.main()
