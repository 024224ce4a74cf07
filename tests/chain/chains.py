"""The chains from a database to a cluster: Canal on MySQL, Debezium on MySQL, and Debezium on PostgreSQL."""
import gzip
import json
import time
from collections import Counter
from contextlib import ExitStack, closing

from confluent_kafka import KafkaException
from harness import WAIT_S
from kafka_broker import Broker
from mall import PARTITIONS, RECORDED, TOPICS, Mall
from servers import CANAL, Canal, Connect, Kafka, MySQL, PostgreSQL
from shop import MySQLShop, PostgreSQLShop, next_second

ONE_TOPIC = {"transforms": "route", "transforms.route.type": "io.debezium.transforms.ByLogicalTableRouter",
             "transforms.route.topic.regex": r"postgresql\.public\.[ou]ms_.*",
             "transforms.route.topic.replacement": "postgresql.all"}


class Chains(ExitStack):
    def own(self, thing):
        return self.enter_context(closing(thing))

    def start(self, seed, rounds):
        """The shops trade for so many rounds before the producers start, and again before the feeds do."""
        self.servers = [self.own(kind()).start() for kind in (Kafka, MySQL, PostgreSQL)]
        self.kafka, mysql, postgresql = self.servers
        self.shops = self.own(MySQLShop(mysql, seed)), self.own(PostgreSQLShop(postgresql, seed + 1))
        self.trade(rounds)
        self.kafka.connect().close()
        self.broker = self.own(Broker(self.kafka.address))
        self.malls = {producer: Mall(self.broker, producer, **self.kafka.access())
                      for producer in TOPICS if CANAL or producer != "canal"}
        self.feeds = [feed for mall in self.malls.values() for feed in mall.feeds]
        self.producers = [self.own(Connect(self.kafka, {
            "mysql": {**mysql.connector(self.kafka), "table.include.list": r"mall\..*"},
            "postgresql": {**postgresql.connector(), **ONE_TOPIC, "value.converter.schemas.enable": "false"}})).start()]
        if CANAL:
            self.as_of = next_second()
            self.producers.append(self.own(Canal(self.kafka, mysql, "canal", PARTITIONS)).start())
            self.exports = self.shops[0].exports()
        self.servers += self.producers
        for mall in self.malls.values():
            self.callback(mall.stop)
            mall.start()
        self.wait_until_none(lambda: [f"{feed.topic} has no snapshot" for feed in self.feeds
                                      if feed.topic != "canal" and not any(self.broker.ends(feed.topic))])
        self.trade(rounds)
        for shop in self.shops:
            shop.cancel_behind_a_lock()
        if CANAL:
            self.malls["canal"].load(self.exports, self.as_of)
        for feed in self.feeds:
            feed.start()

    def shop_of(self, mall):
        return self.shops[mall.producer == "postgresql"]

    def trade(self, rounds=3):
        for shop in self.shops:
            shop.trade(rounds)

    def wait_until_none(self, find_faults):
        end = time.monotonic() + WAIT_S
        while faults := find_faults():
            if time.monotonic() > end or any(server.process.poll() is not None for server in self.servers):
                raise AssertionError("\n".join([*(server.log_tail() for server in self.servers),
                                                *(mall.log_tails() for mall in self.malls.values()), *faults]))
            time.sleep(1)

    def lags(self):
        try:
            return [f"{feed.topic} is not read to its end" for feed in self.feeds
                    if feed.committed() != self.broker.ends(feed.topic)]
        except KafkaException as error:  # a broker opens its port before it has loaded its partitions
            return [f"the broker does not answer: {error}"]

    def differences(self):
        found = []
        for mall in self.malls.values():
            answers = mall.answers()
            for name, rows in self.shop_of(mall).answers().items():
                ours, theirs = Counter(answers[name]), Counter(rows)
                if ours != theirs:
                    found.append(f"{mall.producer}, {name}: only oneid has {list(ours - theirs)[:8]}, "
                                 f"and only SQL {list(theirs - ours)[:8]}")
        return found

    def assert_equal(self):
        """Waits until the feeds have read everything, and each cluster answers as its database does."""
        self.wait_until_none(lambda: self.lags() or self.differences() or self.lags())

    def record(self):
        """Writes the messages as they are, for tests/integration/test_shops_chain.py."""
        for producer, mall in self.malls.items():
            recording = {"seconds": int(time.time()), "answers": self.shop_of(mall).answers(), "topics": {
                feed.topic: [[m.partition, m.key and m.key.decode(), m.value and m.value.decode()]
                             for m in self.broker.read(feed.topic)] for feed in mall.feeds}}
            if producer == "canal":
                recording.update(exports=self.exports, as_of=str(self.as_of))
            text = json.dumps(recording, ensure_ascii=False, indent=1)
            (RECORDED / f"{producer}.json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))
