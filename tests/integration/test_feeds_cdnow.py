"""Real orders through Kafka, in both envelopes, while copies die and the broker and the cluster go away.

The totals come from SQL over cents. An order has a key, so it could not count twice. Each tenth one therefore comes
with a row without a key, which adds a point.
"""
import csv
import signal
import unittest
from datetime import date, timedelta
from decimal import Decimal

import cdnow
from binlog import MONEY, TEXT, Canal, Debezium, Table
from feeding import Feed, now, sales
from harness import PATIENT, ClusterTest
from kafka_broker import Broker, needs_kafka
from marks import heavy, long_form

ORDERS = Table("orders", {"order_no": TEXT, "customer_id": TEXT, "order_date": "date", "cds": "bigint",
                          "amount": MONEY})
GIFTS = Table("gifts", {"customer_id": TEXT, "points": "bigint"})
EVENT = "{key: order_no, fields: {order_no: text, amount: number, cds: number}, metrics: [count, sum(amount)], " \
        "keep_days: 1100}"
SCHEMA = f"""identities: [{{name: canal_id, limit: 1}}, {{name: debezium_id, limit: 1}}]
traits: [{{name: canal_points, type: counter}}, {{name: debezium_points, type: counter}}]
events: {{canal: {EVENT}, debezium: {EVENT}}}
"""
PARTITIONS, KILLS = 3, 5
PARTS = KILLS + 2


def mappings(name):
    return {"orders": cdnow.MAPPING.replace("event: order", f"event: {name}").replace("id customer", f"id {name}_id"),
            "gifts": f"columns: {{customer_id: id {name}_id, points: add {name}_points}}\naccept: {{no_key: yes}}\n"}


@long_form
@heavy
@needs_kafka
@cdnow.needs_data
class AcceptanceTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def setUp(self):
        self.broker = Broker()
        self.addCleanup(self.broker.close)
        super().setUp()
        self.feeds = {Feed(self.cluster, self.broker, db.format, db.format, mappings(db.format), PARTITIONS): db
                      for db in (Canal(), Debezium())}
        self.when = now() - timedelta(minutes=1)
        shift = self.when.date() - cdnow.NOW.date()
        self.orders = [{**row, "order_date": date.fromisoformat(row["order_date"]) + shift}
                       for row in csv.DictReader(cdnow.rows(), list(ORDERS.columns))]

    def send(self, numbers, change):
        for feed, db in self.feeds.items():
            for p in range(PARTITIONS):
                feed.send([m for i in numbers if i % PARTITIONS == p for m in change(db, i)], p)

    def insert(self, part):
        def change(db, i):
            gift = db.insert(GIFTS, self.when, {**self.orders[i], "points": 1}) if i % 10 == 0 else []
            return db.insert(ORDERS, self.when, self.orders[i]) + gift

        self.send(range(part, len(self.orders), PARTS), change)

    def strike_during(self, part, copy, fault):
        """The node stands still until the fault, so the copy has rows in flight that it has not committed."""
        for feed in self.feeds:
            feed.wait_shared()
            feed.settle()
        before = {feed: (feed.metric("messages_total", copy), feed.committed()) for feed in self.feeds}
        node = self.cluster.processes["node-1"]
        node.send_signal(signal.SIGSTOP)
        try:
            self.insert(part)
            for feed, (read, offsets) in before.items():
                self.cluster.wait(lambda f=feed, n=read: f.metric("messages_total", copy) > n, "the copy reads")
                self.assertEqual(feed.committed(), offsets)
            fault(copy)
        finally:
            node.send_signal(signal.SIGCONT)

    def kill(self, copy):
        for feed in self.feeds:
            self.cluster.kill(feed.key(copy))
            feed.start(copy)

    def lose_cluster(self, _copy):
        self.cluster.kill("node-1")
        self.cluster.kill("router-1")
        for feed in self.feeds:
            feed.wait_metric("cluster_up", 0)
        self.cluster.start()

    def lose_broker(self, _copy):
        if not self.broker.mock:
            print("skipped: the outage of a real broker")
            return
        self.broker.down()
        self.cluster.processes["node-1"].send_signal(signal.SIGCONT)
        for feed in self.feeds:
            feed.wait_metric("broker_up", 0)
            feed.wait_metric("partitions", 0)  # the session has ended
        self.broker.up()

    def expect(self, orders, buyers, money):
        for feed, db in self.feeds.items():
            feed.settle()
            self.assertEqual(sales(self.cluster, db.format), (orders, buyers, Decimal(money)), db.format)
            points = self.cluster.json("report", "true", "--measure", f"sum({db.format}_points)", *PATIENT)
            self.assertEqual(points["rows"], [[6966]], db.format)
        self.assertEqual(self.cluster.count("true"), 2 * 23570)

    def test_totals_are_those_of_sql(self):
        for feed in self.feeds:
            feed.start(1).start(2)
        for part, fault in enumerate([self.kill] * KILLS + [self.lose_broker, self.lose_cluster]):
            self.strike_during(part, 1 + part % 2, fault)
        self.expect(69659, 23570, "2500315.63")

        self.send(range(0, len(self.orders), 100), lambda db, i: db.delete(ORDERS, self.when, self.orders[i]))
        self.expect(68962, 23444, "2475873.59")
        for feed in self.feeds:
            feed.stop()
            feed.rewind()
            feed.start()
        for feed in self.feeds:
            total = sum(self.broker.ends(feed.topic))
            self.cluster.wait(lambda f=feed, n=total: (f.metric("messages_total") or 0) >= n, "all is read again")
            feed.wait_metric("lag", 0)
        self.expect(68962, 23444, "2475873.59")


if __name__ == "__main__":
    unittest.main(verbosity=2)
