"""Events with a counter or an amount that cannot be read: from SDKs, and under the schema's key `unreadable`."""
import json
import pathlib
import sys
import unittest

from harness import KEY, PATIENT, ClusterTest, faketime_library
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


class NewClusterTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": shipped_schema()}

    def test_it_refuses_until_the_schema_ignores(self):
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
        self.assertEqual(apply_key(c, None).returncode, 0)
        self.assertFalse(counts(c, fractional_points("f2")))


@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class Release02Test(unittest.TestCase):
    def test_its_cluster_keeps_the_rest_before_and_after_the_switch(self):
        c = self.enterContext(PinnedCluster(OPENED_AT, 1))
        c.thaw(HERE / "0.2/stopped.tar.xz")
        c.serve()

        def expect_kept(name):
            answer = c.http("POST", "/v1/track", track(name, "Order Completed", revenue="¥30.00"))
            self.assertEqual((answer.json, orders(c, f"user:{name}")), ({"success": True}, (1, 30)))
            answer = c.http("POST", "/v1/events", json.dumps(fractional_points(f"{name}-http")))
            self.assertEqual(answer.status, 200, answer.body)
            self.assertTrue(counts(c, fractional_points(name)))
            self.assertEqual([orders(c, f"member:{name}{way}") for way in ("", "-http")], [(1, 125)] * 2)

        expect_kept("before")
        self.assertIn("needs rules 14", apply_key(c, "refuse").stderr)
        stored = c.ctl("schema", "show").stdout
        c.ctl("upgrade", "--yes", *PATIENT)
        self.assertEqual(c.ctl("schema", "show").stdout, stored)
        expect_kept("after")
        self.assertEqual(apply_key(c, "refuse").returncode, 0)
        self.assertFalse(counts(c, fractional_points("refused")))
        self.assertEqual(apply_key(c, None).returncode, 0)
        c.halt()
        c.serve()
        expect_kept("restarted")
