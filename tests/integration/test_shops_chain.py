"""Replays the real producers' messages, which `tests/chain/run --record` has saved with the databases' answers."""
import gzip
import json
import re
import time
import unittest
from datetime import datetime, timedelta

from kafka_broker import Broker, needs_kafka
from mall import RECORDED, Mall

STAMPS = re.compile(r'("(?:es|ts|ts_ms|ts_us|ts_ns)":)(\d{10})')  # the key, and the whole seconds


@needs_kafka
class RecordedTest(unittest.TestCase):
    maxDiff = None

    def replay(self, producer):
        """The producers' stamps move to the present. All other bytes are as recorded."""
        recording = json.loads(gzip.decompress((RECORDED / f"{producer}.json.gz").read_bytes()))
        age = int(time.time()) - recording["seconds"]
        broker = Broker()
        self.addCleanup(broker.close)
        mall = Mall(broker, producer)
        self.addCleanup(mall.stop)
        mall.start()
        if "exports" in recording:
            mall.load(recording["exports"], datetime.fromisoformat(recording["as_of"]) + timedelta(seconds=age))
        for feed, messages in zip(mall.feeds, recording["topics"].values(), strict=True):
            feed.start()
            for partition, key, value in messages:
                feed.send([value and STAMPS.sub(lambda m: f"{m[1]}{int(m[2]) + age}", value)], partition, key=key)
        for feed in mall.feeds:
            feed.settle()
            # The shop changes items that only the export had.
            expected = {"feed_waits"} if "exports" in recording else set()
            self.assertLessEqual(set(re.findall(r" kind=(\w+)", feed.log())), expected)
        for name, rows in mall.stored().items():
            with self.subTest(name):
                self.assertTrue(rows)
                self.assertEqual(rows, recording["answers"][name])

    def test_canal_after_an_export(self):
        self.replay("canal")

    def test_debezium_on_mysql_with_a_topic_for_each_table(self):
        self.replay("mysql")

    def test_debezium_on_postgresql_with_one_topic_and_no_schemas(self):
        self.replay("postgresql")
