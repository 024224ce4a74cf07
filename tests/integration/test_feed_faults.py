"""A feed loses nothing and counts nothing twice: through kills, outages, refusals, retention and restores.

The rows have no key, and each adds a point. So a person's points tell how often their rows have counted.
"""
import json
import os
import pathlib
import signal
import unittest
from datetime import timedelta

from binlog import ms_of
from feeding import Feed, now
from harness import PATIENT, SharedClusterTest
from kafka_broker import OFFSET_COMMIT, PRODUCE, Broker, needs_kafka, needs_mock
from marks import long_form
from test_restore import ArchiveCase

SCHEMA = """identities: [{name: member, limit: 1}]
traits: [{name: points, type: counter}]
"""
MAPPING = "columns: {member: id member, points: add points}\naccept: {no_key: yes}\n"
SMALL = {"nodes": 1, "shards": 2, "schema": SCHEMA}


def gifts(member, n=1, **more):
    return [{"member": member, "points": 1, **more}] * n


def points(cluster, member):
    return cluster.json("get", f"member:{member}", *PATIENT)["counters"]["points"]


@needs_kafka
class FeedCase(SharedClusterTest):
    """Each case has a broker, feeds and people of its own."""

    options = SMALL

    def setUp(self):
        self.broker = Broker()
        self.addCleanup(self.broker.close)

    def feed(self, name, mapping=MAPPING, **options):
        feed = Feed(self.cluster, self.broker, name, "rows", {"gifts": mapping}, **options)
        self.addCleanup(feed.stop)
        return feed

    def wait_points(self, member, n):
        """Asks the cluster, because a feed that loses its group's session counts rows again."""
        def has_them():
            out = self.cluster.ctl("get", f"member:{member}", "--json", check=False)
            return out.returncode == 0 and json.loads(out.stdout).get("counters", {}).get("points", 0) >= n

        self.cluster.wait(has_them, f"{member} has {n} points")

    def expect(self, feed, **members):
        feed.settle()
        self.assertEqual({member: points(self.cluster, member) for member in members}, members)


class FaultsTest(FeedCase):
    @needs_mock
    def test_rows_count_once_after_a_kill_before_their_commit(self):
        feed = self.feed("killed")
        self.broker.fail(OFFSET_COMMIT, "GROUP_AUTHORIZATION_FAILED", 10000)
        feed.start().send(gifts("killed", 200))
        self.wait_points("killed", 200)
        self.cluster.kill(feed.key())
        self.assertEqual(feed.committed(), [0])
        feed.start().send(gifts("killed", 50))
        self.wait_points("killed", 250)
        self.cluster.wait(lambda: (feed.metric("rows_total", outcome="duplicate") or 0) >= 200, "the rows are replayed")
        self.broker.heal(OFFSET_COMMIT)
        self.expect(feed, killed=250)

    @needs_mock
    def test_outages_hold_the_offset_and_make_no_rejects(self):
        feed = self.feed("outages", rejects=True).start()
        feed.wait_shared()
        self.cluster.kill("node-1")
        feed.send(gifts("outages", 100))
        feed.wait_metric("lag", 100)
        self.assertEqual(feed.committed(), [0])
        self.broker.down()
        self.cluster.start_node(1)
        feed.wait_metric("broker_up", 0)
        self.broker.up()
        self.expect(feed, outages=100)
        self.assertEqual(feed.refused(), [])

    def test_a_refused_row_stops_only_its_partition_until_the_mapping_is_mended(self):
        feed = self.feed("stops", partitions=2).start()
        feed.send(gifts("stopped", 3) + gifts("stopped", points="private-gift") + gifts("stopped", 2))
        feed.wait_metric("stopped", 1, partition=0)
        feed.send(gifts("running", 5), 1)
        feed.settle([3, 5])
        feed.wait_metric("lag", 3)
        self.assertRegex(feed.log(), r"feed_stopped .*partition=0 offset=3")
        self.cluster.wait(lambda: "feed_stopped" in self.cluster.ctl("check", check=False).stdout, "check tells")
        self.assertNotIn("private-gift", feed.log() + self.cluster.ctl("check", check=False).stdout)
        feed.stop()
        pathlib.Path(feed.mappings["gifts"]).write_text(MAPPING + "values: {points: {private-gift: 10}}\n")
        self.expect(feed.start(), stopped=15, running=5)

    @needs_mock
    def test_a_reject_holds_the_offset_until_its_topic_has_it(self):
        feed = self.feed("denied", rejects=True)
        feed.send(gifts("denied") + ["no JSON"] + gifts("denied"))
        self.broker.fail(PRODUCE, "NOT_ENOUGH_REPLICAS", 10000)
        feed.start()
        self.wait_points("denied", 2)
        feed.settle([1])
        self.broker.heal(PRODUCE)
        self.expect(feed, denied=2)
        self.assertEqual({reject["text"] for reject in feed.refused()}, {"no JSON"})

    @needs_mock
    def test_offsets_outside_the_topic_stop_until_a_rewind(self):
        """Retention has passed the offset of partition 0, and partition 1 is shorter than it was."""
        feed = self.feed("lost", partitions=2)
        self.broker.commit(feed.group, feed.topic, [1, 50])
        feed.send([gifts("retained", note=os.urandom(25000).hex())[0] for _ in range(150)])
        feed.send(gifts("recreated", 2), 1)
        first = self.broker.ranges(feed.topic)[0][0]
        self.assertGreater(first, 1)
        feed.start().wait_metric("stopped", 2)
        self.assertEqual(feed.committed(), [1, 50])
        self.assertIn("--rewind", feed.log())
        feed.rewind()
        self.expect(feed, retained=150 - first, recreated=2)

    def test_a_mapping_waits_for_its_schema_and_a_replay_revives_nobody(self):
        feed = self.feed("replayed", MAPPING + "columns: {city: trait city}\n", rejects=True).start()
        feed.send(gifts("stays", 2, city="上海") + gifts("leaves", city="上海"))
        self.cluster.wait(lambda: "city" in feed.log(), "the feed names the missing trait")
        file = pathlib.Path(self.cluster.file)
        file.write_text(file.read_text().replace("traits: [", "traits: [{name: city, type: enum}, "))
        self.cluster.ctl("schema", "apply", "--yes", *PATIENT)
        self.expect(feed, stays=2, leaves=1)
        self.cluster.ctl("erase", "member:leaves", "--yes", *PATIENT)
        feed.rewind()
        self.cluster.wait(lambda: feed.metric("skipped_total", kind="erased"), "the replay meets the erased person")
        self.expect(feed, stays=2)
        self.assertEqual((self.cluster.count("city = 上海"), feed.refused()), (1, []))

    def test_secrets_stay_out_of_the_log(self):
        sasl = "security.protocol=sasl_plaintext\nsasl.mechanism=PLAIN\nsasl.username=shop\n"
        feed = self.feed("sasl", options=sasl + "sasl.password=opensesame\ndebug=all\n").start()
        self.cluster.wait(lambda: "SASL" in feed.log(), "the feed says that the broker lacks SASL")
        feed.stop()
        self.assertNotIn("opensesame", feed.log())
        for line in ("sasl.pasword=opensesame", "sasl.password opensesame=", "security.protocol=opensesame",
                     "enable.auto.commit=true"):
            path = feed.write("properties", line)
            out = feed.run()
            self.assertNotEqual(out.returncode, 0, line)
            self.assertIn(path, out.stderr)
            self.assertNotIn("opensesame", out.stdout + out.stderr)


@long_form
class SlowFaultsTest(FeedCase):
    def test_from_now_skips_only_the_messages_before_the_first_start(self):
        feed = self.feed("now", **{"from": "now"})
        feed.send(gifts("now", 5))
        feed.start().settle()
        self.cluster.kill(feed.key())
        feed.send(gifts("now", 2))
        self.expect(feed.start(), now=2)

    def test_a_frozen_copy_gives_way_and_returns(self):
        feed = self.feed("frozen", partitions=2).start(1).start(2)
        feed.wait_shared()
        for total, order in ((200, signal.SIGSTOP), (400, signal.SIGCONT)):
            self.cluster.processes[feed.key(2)].send_signal(order)
            for partition in range(2):
                feed.send(gifts("frozen", 100), partition)
            self.expect(feed, frozen=total)
        feed.wait_shared()

    def test_an_outage_may_outlast_the_poll_interval_and_the_deadline(self):
        feed = self.feed("long", rejects=True, options="max.poll.interval.ms=6000\n").start()
        feed.wait_shared()
        self.cluster.kill("node-1")
        feed.send([gifts(f"long{i % 1000}")[0] for i in range(60000)])
        self.assertNotEqual(self.cluster.ctl("get", "member:long0", "--deadline", "35000", check=False).returncode, 0)
        feed.wait_metric("lag", 60000)
        self.assertLess(feed.metric("messages_total"), 30000)
        self.cluster.start_node(1)
        feed.settle()
        self.assertEqual((self.cluster.count("points = 60"), feed.refused()), (1000, []))


@needs_kafka
class RestoreTest(ArchiveCase):
    def rehearse(self, feed):
        """A copy with production's feeds leaves their group and their topics alone."""
        drill, offsets = self.new_cluster(**SMALL), feed.committed()
        with open(drill.file, "a", encoding="utf-8") as f:
            f.writelines(pathlib.Path(feed.cluster.file).read_text().partition("\nfeeds:\n")[1:])
        self.restore(drill, "--rehearse")
        real, feed.cluster = feed.cluster, drill.start()
        feed.start()
        drill.wait(lambda: "rehearsal" in feed.log(), "the feed knows of the rehearsal")
        self.assertIn("rehearsal", feed.run("--rewind", "start").stderr)
        feed.stop()
        self.assertEqual((feed.committed(), feed.refused(), points(drill, "a")), (offsets, [], 5))
        feed.cluster = real

    def test_a_restore_stops_the_feed_until_it_is_rewound(self):
        broker = Broker()
        self.addCleanup(broker.close)
        c = self.new_cluster(**SMALL).start()
        feed, hour_ago = Feed(c, broker, "gifts", "rows", {"gifts": MAPPING}, rejects=True), now() - timedelta(hours=1)
        feed.send(gifts("a", 3), time_ms=ms_of(hour_ago) - 1)
        feed.send(gifts("a", 2))
        feed.start().settle()
        self.backup(c, "run")
        feed.send(gifts("a", 4))
        feed.settle()

        c.terminate("node-1")
        os.rename(f"{c.folder}/data", f"{c.folder}/lost")
        self.restore(c)
        c.start_node(1)
        feed.wait_metric("stopped", 1)
        self.assertEqual(points(c, "a"), 5)
        feed.rewind(f"{hour_ago.isoformat()}+08:00")
        feed.send(gifts("a"))
        feed.settle()
        self.assertEqual(points(c, "a"), 10)

        feed.stop()
        feed.send(gifts("a") + ["no JSON"])
        self.rehearse(feed)


if __name__ == "__main__":
    unittest.main(verbosity=2)
