"""Events with a counter or an amount that cannot be read: from SDKs, and under the schema's key `unreadable`."""
import itertools
import json
import pathlib
import sys
import time
import unittest

from harness import KEY, PATIENT, ClusterTest, faketime_library
from marks import unsanitized
from released import ROOT
from test_sdks import FORM, SdkTest, form, shipped_schema

sys.path.append(str(ROOT / "tests/releases"))
from pinned import HERE, OPENED_AT, PinnedCluster  # noqa: E402


def track(user, event, number=1, **properties):
    return {"type": "track", "userId": user, "messageId": f"{user}-{number}", "event": event, "properties": properties}


def fractional_points(member):
    return {"message_id": member, "ids": {"member": member}, "traits": {"city": "杭州"}, "counters": {"points": 12.5},
            "event": {"name": "order", "amount": 125}}


def orders(cluster, key):
    metric = cluster.json("get", key, *PATIENT)["metrics"].get("order", {})
    return metric.get("count", 0), metric.get("sums", {}).get("amount", 0)


def counts(cluster, event):
    """False: the import has refused the event."""
    return cluster.events([event], check=False).returncode == 0


def apply_key(cluster, value):
    file = pathlib.Path(cluster.file)
    lines = [line for line in file.read_text("utf-8").splitlines() if not line.startswith("unreadable:")]
    file.write_text("\n".join([*lines, f"unreadable: {value}" if value else "", ""]), "utf-8")
    return cluster.ctl("schema", "apply", "--yes", *PATIENT, check=False)


class SdkKeepsTest(SdkTest):
    def send(self, *calls):
        self.ok(self.segment("/v1/batch", {"batch": calls}))

    def expect_listed(self, *parts):
        self.cluster.wait(lambda: all(any(part in what for what in self.ignored()) for part in parts),
                          f"{parts} are listed")
        self.assertEqual([what for what in self.ignored() if what.startswith("refused")], [])

    def test_an_order_counts_with_all_that_can_be_read(self):
        amounts = {
            "yuan": ({"revenue": "¥30.00"}, 30), "words": ({"total": "thirty"}, 0), "object": ({"total": {"v": 1}}, 0),
            "huge": ({"total": 1e15}, 0), "sign": ({"total": "$30"}, 0),
            "no-rate": ({"total": 30, "currency": "USD"}, 0),
            "no-code": ({"total": 30, "currency": "$"}, 0), "no-key": ({"total": 7, "order_id": "0"}, 7),
            "long-key": ({"total": 7, "order_id": "k" * 101}, 7),
            "lines": ({"products": [{"sku": "a", "price": "¥1,299", "quantity": 2}, {"sku": "b", "price": "?"}]}, 2598),
            "many": ({"total": 9, "products": [{"sku": "a"}] * 2001}, 9)}
        self.send(*(track(user, "Order Completed", **{"order_id": user, **sent})
                    for user, (sent, _) in amounts.items()))
        self.assertEqual({user: orders(self.cluster, f"user:{user}") for user in amounts},
                         {user: (1, amount) for user, (_, amount) in amounts.items()})
        self.expect_listed("'amount' expects a number", "the sign of 'amount'", "its money is in USD",
                           "'currency' expects", "'order_no' is a rounded number", "more than 2000 products")

    def test_a_call_that_cannot_be_read_harms_no_order(self):
        self.send(track("u", "Order Completed", order_id="A", total="?"))
        self.assertEqual(orders(self.cluster, "user:u"), (1, 0))
        self.send(track("u", "Order Completed", 2, order_id="A", total="¥100"))
        calls = [("Order Completed", {"total": "n/a"}), ("Order Updated", {"total": "n/a"}), ("Order Updated", {}),
                 ("Order Refunded", {"total": "n/a"}), ("Order Refunded", {"total": 5, "currency": "USD"}),
                 ("Order Refunded", {"paid_back": "¥5"}),
                 ("Order Refunded", {"products": [{"sku": "a", "price": "?"}]}),
                 ("Order Cancelled", {"order_id": None}), ("Order Cancelled", {"order_id": "null"})]
        self.send(*(track("u", event, 3 + i, **{"order_id": "A", **sent}) | {"anonymousId": f"visit-{i}"}
                    for i, (event, sent) in enumerate(calls)))
        self.assertEqual(orders(self.cluster, "user:u"), (1, 100))
        self.assertEqual(len(self.get("user:u")["identities"]["anon"]), len(calls))
        self.expect_listed("only the person counts: event: 'amount'", "only the person counts: order_id: missing")
        self.send(track("u", "Order Refunded", 20, order_id="A", total="¥40.00", products=[{"sku": "a", "price": "?"}]))
        self.assertEqual(orders(self.cluster, "user:u"), (1, 60))
        self.send(track("u", "Order Cancelled", 21, order_id="A", total="n/a"))
        self.assertEqual(orders(self.cluster, "user:u"), (0, 0))

    def test_sensors_keeps_the_rest_unless_the_sender_asks_for_refusals(self):
        def record(kind, **properties):
            return {"type": kind, "event": "PayOrder", "distinct_id": "s", "login_id": "s", "properties": properties}

        self.ok(self.sensors([record("track", order_id="B", order_amount="1,299.50元"),
                              record("profile_increment", points=12.5, growth=3)]))
        self.assertEqual(orders(self.cluster, "user:s"), (1, 1299.5))
        self.assertEqual(self.cluster.count("growth = 3 and points = 0"), 1)
        self.expect_listed("'points' expects a whole number")
        debug = self.request("POST", f"/debug?token={KEY}", form([record("track", order_amount="?")]), FORM)
        strict = self.segment("/v1/track", track("s", "Order Completed", total="?"), **{"X-Strict-Mode": "1"})
        self.assertEqual((debug.status, strict.status, orders(self.cluster, "user:s")), (400, 400, (1, 1299.5)))
        self.assertRegex(self.cluster.log("gateway-1"), "events_refused source=shop .*'amount' expects")


class SdkCorrectsTest(SdkTest):
    def send(self, *calls):
        for call in calls:
            self.ok(self.segment("/v1/track", call))

    def add_to_schema(self, text):
        """Restarts the gateway, so that the next call meets the new schema."""
        file = pathlib.Path(self.cluster.file)
        file.write_text(f"{file.read_text('utf-8')}\n{text}\n", "utf-8")
        self.cluster.ctl("schema", "apply", "--yes", *PATIENT)
        self.cluster.terminate("gateway-1")
        self.cluster.start_gateway(1)
        self.cluster.wait_gateway(1)

    def test_a_change_that_kept_only_its_person_can_be_sent_again(self):
        refunds = [track("u", "Order Refunded", 2, order_id="A", total=5, currency="USD"),
                   track("u", "Order Refunded", 3, order_id="A", paid_back=10)]
        self.send(track("u", "Order Completed", order_id="A", total=100), *refunds,
                  track("u", "Order Cancelled", 4), track("u", "Order Completed", 5, order_id="B", total=1000))
        self.assertEqual(orders(self.cluster, "user:u"), (2, 1100))
        self.add_to_schema("rates: {USD: 7}\nmapping: {fields: {paid_back: amount}}")
        self.send(*refunds, *refunds, track("u", "Order Cancelled", 4, order_id="B"))
        self.assertEqual(orders(self.cluster, "user:u"), (1, 55))

    def test_an_update_with_a_total_counts_without_a_price(self):
        gift = [{"sku": "gift", "price": "free"}]
        for total in (60, 70, 80, 90):
            for user, first in ((f"gift{total}", gift), (f"plain{total}", [])):
                self.send(track(user, "Order Completed", order_id="A", total=100, products=first),
                          track(user, "Order Updated", 2, order_id="A", total=total, products=gift))
                self.assertEqual(orders(self.cluster, f"user:{user}"), (1, total))
        self.send(track("plain90", "Order Updated", 3, order_id="A", products=[*gift, {"sku": "a", "price": 5}]))
        self.assertEqual(orders(self.cluster, "user:plain90"), (1, 90))
        self.cluster.wait(lambda: any("does not replace a complete one" in what for what in self.ignored()),
                          "the update without a total is listed")

    def test_a_sign_names_the_currency_of_a_refund(self):
        self.add_to_schema("rates: {USD: 7}")
        changes = {"total": ("Order Refunded", {"total": "¥70"}, 630), "bare": ("Order Refunded", {"total": "10"}, 630),
                   "blank": ("Order Refunded", {"total": "¥70", "currency": " "}, 630),
                   "line": ("Order Refunded", {"products": [{"sku": "a", "price": "¥70"}]}, 630),
                   "other": ("Order Refunded", {"total": "$10"}, 700),
                   "update": ("Order Updated", {"total": "¥70"}, 70)}
        for user, (event, sent, _) in changes.items():
            self.send(track(user, "Order Completed", order_id="A", currency="USD",
                            products=[{"sku": "a", "price": 10, "quantity": 10}]),
                      track(user, event, 2, order_id="A", **sent))
        self.assertEqual({user: orders(self.cluster, f"user:{user}")[1] for user in changes},
                         {user: left for user, (_, _, left) in changes.items()})


class IncompleteVersionsTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": shipped_schema() + "\nunreadable: ignore\n", "rules": 25}

    def test_the_newest_wins_in_any_order_until_one_is_complete(self):
        c, now = self.cluster, int(time.time()) * 1000

        def version(member, age, amount, points=1.5, **marks):
            return {"ids": {"member": member}, "counters": {"points": points}, "ts": now - 9000,
                    "event": {"name": "order", "order_no": member, "amount": amount, "updated": now - age, **marks}}

        states = [(4000, 60, {}), (3000, 80, {}), (2000, 60, {}), (1000, 100, {"original": True})]
        arrivals = {f"m{i}": order for i, order in enumerate(itertools.permutations(states))}
        for turn in range(len(states)):
            c.events([version(member, *order[turn][:2], **order[turn][2]) for member, order in arrivals.items()])
        self.assertEqual(c.count("sum(order.amount, 30d) = 60"), len(arrivals))
        self.assertEqual(c.json("history", "member:m0")["items"][0]["updated"], now - 2000)
        c.events([version("m0", 8000, 7, points=1, original=True)])
        self.assertEqual(orders(c, "member:m0"), (1, 7))


class SwitchTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": shipped_schema(), "rules": 25}

    def test_a_schema_ignores_only_until_the_switch(self):
        c = self.cluster
        self.assertFalse(counts(c, fractional_points("f1")))
        self.assertIn("cannot be read is left out", apply_key(c, "ignore").stdout)
        self.assertTrue(counts(c, fractional_points("f1")))
        self.assertEqual((orders(c, "member:f1"), c.count("city = 杭州 and points = 0")), ((1, 125), 1))

        def version(more=None, **fields):
            return {"message_id": json.dumps([more, fields]), "ids": {"member": "k"}, **(more or {}),
                    "event": {"name": "order", "order_no": "A", **fields}}

        self.assertTrue(counts(c, version({"counters": {"points": 50}}, amount=100)))
        self.assertTrue(counts(c, version(amount="#N/A")))
        self.assertFalse(counts(c, version(amount="#N/A", refund="R1")))
        self.assertFalse(counts(c, version({"spend": {"points": 5}}, amount="#N/A")))
        self.assertFalse(counts(c, fractional_points("k") | {"counters": {"points": -1.5}}))
        self.assertEqual((orders(c, "member:k"), c.count("points = 50")), ((1, 100), 1))
        c.upgrade()
        self.assertFalse(counts(c, fractional_points("f2")))
        self.assertEqual(apply_key(c, None).returncode, 0)
        self.assertIn("refused: 'unreadable: ignore' lets an order count", apply_key(c, "ignore").stdout)


@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
@unsanitized
class Release02Test(unittest.TestCase):
    def test_its_cluster_refuses_like_any_other(self):
        c = self.enterContext(PinnedCluster(OPENED_AT))
        c.thaw(HERE / "0.2/stopped.tar.xz")
        c.upgrade_and_serve()
        self.assertFalse(counts(c, fractional_points("refused")))
