"""oneid must answer as the shop's database does, whatever happens to the programs between them."""
import os
import re
import secrets
import unittest

from chains import Chains
from confluent_kafka import libversion
from feeding import Feed
from harness import Cluster
from mall import MEMBERS, SCHEMA
from servers import PASSWORD
from shop import next_second

SEED = int(os.environ.get("ONEID_TEST_SEED") or secrets.randbelow(1_000_000))
PLAIN_ORDERS = "event: order\ncolumns: {id: field order_no, member_id: id member, pay_amount: field amount%s}\n"
MEMBERS_TOPIC = "mysql.mall.ums_member"
chains = Chains()


def setUpModule():
    print(f"ONEID_TEST_SEED={SEED}", flush=True)
    unittest.addModuleCleanup(chains.close)
    chains.start(SEED, rounds=3)
    chains.assert_equal()


class EqualityTest(unittest.TestCase):
    """All feeds use SASL and TLS. The shops trade right before, during and after each fault."""

    def kill_and_start(self, servers):
        chains.trade()
        for shop in chains.shops:
            shop.cancel_behind_a_lock()
        for server in servers:
            server.kill()
        chains.trade()
        for server in servers:
            server.start()
        chains.trade()
        chains.kafka.connect().close()
        chains.assert_equal()

    def test_killed_producers(self):
        self.kill_and_start(chains.producers)

    def test_a_killed_broker(self):
        self.kill_and_start([chains.kafka])

    def test_killed_feeds(self):
        for feed in chains.feeds:
            read = feed.metric("messages_total")
            chains.shop_of(feed.cluster).trade(2)
            feed.cluster.wait(lambda: feed.metric("messages_total") > read, f"{feed.topic} is being read")
            feed.cluster.kill(feed.key())
        chains.trade()
        for feed in chains.feeds:
            feed.start()
        chains.assert_equal()

    def test_second_copies_join_and_leave(self):
        for feed in chains.feeds:
            feed.start(2)
        chains.trade()
        for feed in chains.feeds:
            feed.wait_shared()
        chains.trade(10)
        for feed in chains.feeds:
            feed.cluster.wait(lambda: feed.metric("messages_total", 2), f"the second copy reads {feed.topic}")
            feed.cluster.terminate(feed.key(2))
        chains.trade()
        chains.assert_equal()

    def test_a_rewind_reads_again_from_its_time_and_changes_nothing(self):
        since = next_second()
        before = {feed: sum(chains.broker.ends(feed.topic)) for feed in chains.feeds}
        chains.trade()
        chains.assert_equal()
        ends = {feed: sum(chains.broker.ends(feed.topic)) for feed in chains.feeds}
        for to, unread in ((str(since), {feed: ends[feed] - before[feed] for feed in ends}), ("start", ends)):
            for feed, count in unread.items():
                goal = feed.metric("messages_total") + count
                self.assertEqual(sum(map(int, re.findall(r"(\d+) to read", feed.rewind(to).stdout))), count)
                feed.cluster.wait(lambda: feed.metric("messages_total") >= goal, f"{feed.topic} is read again")
            chains.assert_equal()

    def test_a_login_keeps_a_city_that_was_corrected_in_oneid(self):
        members = {shop: shop.register() for shop in chains.shops}
        chains.assert_equal()
        next_second()
        for mall in chains.malls.values():
            mall.events([{"ids": {"member": str(members[chains.shop_of(mall)])}, "traits": {"city": "拉萨"}}])
        next_second()
        for shop, member in members.items():
            shop.update("ums_member", member, logins=1, birthday="1950-01-01")
        for mall in chains.malls.values():
            mall.wait(lambda: mall.count("birth = 1950-01-01"), "the login arrives")
            self.assertEqual(mall.count('city = "拉萨"'), 1, mall.producer)
        for shop, member in members.items():
            shop.update("ums_member", member, city="成都")
        chains.assert_equal()

    def test_the_servers_listen_only_on_loopback(self):
        hosts = {address.rpartition(":")[0] for server in chains.servers for address in server.listeners()}
        self.assertEqual(hosts, {"127.0.0.1"})


class MistakesTest(unittest.TestCase):
    """`oneidctl check` names what is wrong with a feed."""

    def feed(self, name, topic=MEMBERS_TOPIC, tables=None, **access):
        cluster = Cluster(nodes=1, shards=1, schema=SCHEMA)
        self.addCleanup(cluster.stop)
        return Feed(cluster.start(), chains.broker, name, "debezium", tables or {"ums_member": MEMBERS}, reads=topic,
                    **chains.kafka.access(**access)).start()

    def assert_told(self, feed, *words):
        def told():
            return feed.cluster.ctl("check", "--quick", check=False).stdout

        feed.cluster.wait(lambda: all(map(told().__contains__, words)), f"check says {words}")
        self.assertNotIn(PASSWORD, told() + feed.log())

    def test_a_wrong_password(self):
        self.assert_told(self.feed("password", password=f"old-{PASSWORD}"), "feed_fails", "Authentication failed")

    def test_an_unknown_authority(self):
        self.assert_told(self.feed("authority", is_trusted=False), "feed_fails", "certificate verify failed")

    def test_scram_works_or_names_the_library_that_kafka_4_needs(self):
        feed = self.feed("scram", mechanism="SCRAM-SHA-512")
        if libversion()[1] < 0x02060100:
            self.assert_told(feed, "feed_fails", "2.6.1")
        else:
            feed.settle()
            self.assertEqual(feed.cluster.count("true"), len(chains.shops[0].answers()["members"]))

    def test_a_pattern_that_fits_no_table(self):
        feed = self.feed("pattern", "postgresql.all", {"mall.ums_member": MEMBERS})
        self.assert_told(feed, "feed_skips", "ums_member")

    def test_status_codes_without_readings(self):
        feed = self.feed("codes", "mysql.mall.oms_order", {"oms_order": PLAIN_ORDERS % ", status: void"})
        feed.cluster.wait(lambda: "status is not understood" in feed.log(), "the feed refuses the rows")
        self.assertEqual(feed.cluster.count("count(order, ever) > 0"), 0)

    def test_the_default_replica_identity(self):
        feed = self.feed("identity", chains.broker.topic("postgresql.public.sales"), {"sales": PLAIN_ORDERS % ""})
        shop = chains.shops[1]
        shop.sql("CREATE TABLE sales (id BIGINT PRIMARY KEY, member_id BIGINT, pay_amount DECIMAL(10,2))")
        shop.update("sales", shop.insert("sales", (1, 100)), member_id=2)
        self.assert_told(feed, "feed_stopped", "REPLICA IDENTITY FULL")
