"""The rank of a change that has waited for a lock, and the warnings of feeds and of files of changes."""
import json
import pathlib
import unittest
from datetime import timedelta

from binlog import MONEY, TEXT, Canal, Debezium, Table, ms_of
from described import Described
from feeding import Feed, now
from harness import KEY, PATIENT, SharedClusterTest
from kafka_broker import Broker, kafka, needs_kafka, needs_mock

SCHEMA = """identities: [{name: member, limit: 1}]
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, metrics: [count], keep_days: 400}
"""
ORDERS = Table("orders", {"no": TEXT, "buyer": TEXT, "amount": MONEY, "status": TEXT, "paid": "timestamp"})
MAPPING = """event: order
columns: {no: field order_no, buyer: id member, amount: field amount, status: void, paid: time}
"""
T = now() - timedelta(minutes=5)
DB = Debezium()


def order(buyer, status="paid"):
    return {"no": buyer, "buyer": buyer, "amount": 300, "status": status, "paid": T - timedelta(days=1)}


def lock_wait(buyer, seconds=1, db=DB):
    """The payment, and then a cancellation that had begun earlier."""
    return (db.update(ORDERS, T, order(buyer, "unpaid"), status="paid"),
            db.update(ORDERS, T - timedelta(seconds=seconds), order(buyer), status="cancelled"))


def without_old_row(row, **changes):
    return [DB.update(ORDERS, T, row, **changes)[0] | {"before": None}]


class ChangesCase(SharedClusterTest):
    options = {"nodes": 1, "shards": 1, "schema": SCHEMA}

    def orders(self, buyer):
        return self.cluster.json("get", f"member:{buyer}", *PATIENT)["metrics"].get("order", {}).get("count", 0)


class FilesTest(ChangesCase):
    def load(self, *files, form="debezium", options=(), status=0):
        """Imports lists of messages with one command, and returns its standard error."""
        mapping, *paths = (pathlib.Path(self.cluster.folder, f"file{i}") for i in range(len(files) + 1))
        mapping.write_text(MAPPING)
        for path, messages in zip(paths, files, strict=True):
            path.write_text("".join(json.dumps(message) + "\n" for message in messages))
        out = self.cluster.ctl("import", *map(str, paths), "--envelope", form, "--map", str(mapping), *options,
                               *PATIENT, check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        return out.stderr

    def test_a_cancellation_that_has_waited_wins(self):
        """The file's last change is much later, and the reading ahead must not leave its time behind."""
        paid, cancelled = lock_wait("one", db=Canal())
        later = Canal().insert(ORDERS, T + timedelta(minutes=3), order("later"))
        for _ in range(2):
            self.assertEqual(self.load(paid + cancelled + later, form="canal"), "")
            self.assertEqual(self.orders("one"), 0)
        self.load(*lock_wait("two"))
        self.assertEqual(self.orders("two"), 0)

    def test_files_in_the_wrong_order_keep_their_times(self):
        newer, older = lock_wait("swapped")
        self.load(newer + DB.insert(ORDERS, T + timedelta(minutes=3), order("last")), older)
        self.assertEqual(self.orders("swapped"), 1)

    def test_postgres_is_told_to_send_the_old_row(self):
        """Case 119."""
        self.assertEqual(self.load(DB.insert(ORDERS, T, order("pg"))), "")
        for changes in ({"buyer": "heir"}, {"status": "unpaid"}):
            self.assertRegex(self.load(without_old_row(order("pg"), **changes), status=1),
                             "line 1: a change of 'orders' lacks its old row.*REPLICA IDENTITY FULL")
        deleted = DB.delete(ORDERS, T, {"no": "pg"})
        deleted[0]["source"]["connector"] = "postgresql"
        self.assertRegex(self.load(deleted, status=1), "line 1: .*REPLICA IDENTITY FULL")

    def test_warnings_name_their_lines_once(self):
        messages = sum(lock_wait("slow", 61), []) + DB.insert(ORDERS, T, order("one"), order("two")) + [None]
        for options in (["--preview"], ["--group"], []):
            told = self.load(messages, options=options)
            self.assertRegex(told, r"feed_lost_delete: .*: line 5\n")
            self.assertRegex(told, r"feed_out_of_order: .*: shop.orders, line 2\n")
            self.assertEqual(told.count("warning:"), 2)
        self.assertRegex(self.load(messages, options=["--table", "mall.orders"]), r"feed_skips: .*: shop.orders\n")

    def test_a_status_code_needs_its_reading(self):
        self.load(DB.insert(ORDERS, T, order("paid"), order("flag", 1), order("code", 2)), status=1)
        self.assertEqual(self.cluster.ctl("get", "member:paid", check=False).returncode, 1)


@needs_kafka
class FeedsTest(ChangesCase):
    options = {**ChangesCase.options, "gateways": 1, "sources": {"operator": (KEY, "status")}}

    def setUp(self):
        self.broker = Broker()
        self.addCleanup(self.broker.close)

    def feed(self, name, **options):
        feed = Feed(self.cluster, self.broker, name, "debezium", {"orders": MAPPING}, **options)
        self.addCleanup(feed.stop)
        return feed

    def expect(self, feed, *names):
        """Waits until `check` has just these warnings about the feed, and returns their texts."""
        def read():
            warnings = json.loads(self.cluster.ctl("check", "--quick", "--json", check=False).stdout)["warnings"]
            return {w["warning"]: w["text"] for w in warnings if feed.name in w["text"]}

        feed.settle()
        for name in names:
            feed.wait_metric("warning", 1, kind=name)
        feed.wait_metric("warning", len(names))
        self.cluster.wait(lambda: set(read()) == set(names), f"check warns of {names}")
        return read()

    def test_the_rank_outlasts_a_kill_and_rewinds(self):
        feed, stories = self.feed("ranked").start(), {name: lock_wait(name) for name in ("killed", "rewound")}
        feed.send(stories["killed"][0] + stories["rewound"][0])
        feed.settle()
        self.cluster.kill(feed.key())
        feed.start().send(stories["killed"][1])
        feed.settle()
        self.assertEqual([self.orders(name) for name in stories], [0, 1])
        feed.rewind("now")
        self.cluster.wait(lambda: "feed_rewound" in feed.log(), "the feed follows the rewind")
        feed.send(stories["rewound"][1] + DB.insert(ORDERS, T + timedelta(minutes=3), order("later")))
        feed.settle()
        self.assertEqual(self.orders("rewound"), 0)
        feed.rewind()
        self.cluster.wait(lambda: "feed_rewound partition=0 offset=0" in feed.log(), "the feed begins again")
        feed.send(DB.insert(ORDERS, T, order("last")))
        self.expect(feed)
        self.assertEqual([self.orders(name) for name in stories], [0, 0])

    def test_warnings_come_and_go(self):
        feed, carts = self.feed("warned").start(), Table("carts", ORDERS.columns)
        old, behind = T - timedelta(days=2), T - timedelta(hours=3)
        feed.send(DB.insert(carts, old, order("cart")), time_ms=ms_of(old))
        self.assertIn("(shop.carts)", self.expect(feed, "feed_skips", "feed_source_silent")["feed_skips"])
        feed.send(DB.insert(ORDERS, behind, order("behind")))
        self.assertIn(f"{behind:%M:%S}Z", self.expect(feed, "feed_source_lags")["feed_source_lags"])
        feed.send(DB.insert(ORDERS, T, order("private")) + [None])
        told = self.expect(feed, "feed_lost_delete")
        self.assertIn("kind=feed_lost_delete partition=0 offset=3", feed.log())
        self.assertNotIn("private", feed.log() + str(told))
        self.cluster.terminate("gateway-1")  # it has read the cluster file before the feed was added
        self.cluster.start_gateway(1)
        self.cluster.wait_gateway(1)
        listed = Described(self.cluster.gateway_ports[0], KEY).get("/v1/feeds")["feeds"][0]
        self.assertEqual({w["warning"]: w["text"] for w in listed["warnings"]}, told)
        self.assertEqual(listed["last_change_ms"], ms_of(T))

    def test_a_hundred_skipped_messages_are_told_at_once(self):
        feed = self.feed("skipping").start()
        feed.send(DB.insert(Table("Orders", ORDERS.columns), T, *[order("skipped")] * 100))
        self.assertIn("(shop.Orders)", self.expect(feed, "feed_skips")["feed_skips"])

    @needs_mock
    def test_a_failure_of_scram_names_an_old_library(self):
        feed = self.feed("scram", options="security.protocol=sasl_plaintext\nsasl.mechanism=SCRAM-SHA-512\n"
                                          "sasl.username=oneid-user\nsasl.password=opensesame\n").start()
        self.cluster.wait(lambda: "SCRAM" in feed.log(), "the broker refuses the feed")
        self.assertEqual("needs librdkafka 2.6.1" in feed.log(), kafka.libversion()[1] < 0x02060100)


if __name__ == "__main__":
    unittest.main()
