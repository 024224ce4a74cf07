"""Automations, feeds and the directory wait out a full disk. They lose nothing, and count nothing twice."""
import threading
import unittest

from automating import GIFT, AutomatedCluster
from feeding import Feed
from harness import PATIENT
from kafka_broker import Broker, needs_kafka
from marks import optimised
from test_directory import add_source, catch_up, sign_in, status_of
from test_feed_faults import MAPPING, gifts, points
from test_full_disk import FullDiskCase

FULL = "the disk of node 1 is full"
BRIEF = ("--deadline", "2000")


@optimised
class FullDiskWorkTest(FullDiskCase):
    def begin(self, **options):
        c = self.prepare(nodes=1, shards=1, **options)
        self.disk = self.mount("data/node-1")
        self.start()
        return c

    def exhaust(self):
        self.fill(self.disk)
        self.says(FULL, lambda: self.send(2000, deadline=BRIEF, check=False))

    def outlast_requests(self):
        """Waits until a write has timed out, and so have the earlier ones with the default deadline."""
        self.assertIn(FULL, self.send(1, deadline=(), check=False).stderr)

    def test_an_automation_that_has_posted_records_it_later(self):
        c, is_full = self.begin(kind=AutomatedCluster), threading.Event()
        members = [f"member:m{i:03}" for i in range(200)]
        self.addCleanup(is_full.set)
        c.receiver.answer = lambda post: is_full.wait() and 200
        c.send(members, traits={"city": "苏州"})
        c.define("welcome", "city = 苏州", [{"name": "call", "post": "sms", "service": True}, GIFT])
        c.wait(lambda: c.receiver.attempts, "a post is under way")
        self.exhaust()
        is_full.set()
        c.wait(lambda: c.receiver.posts, "a post has arrived")
        self.outlast_requests()
        post = c.receiver.posts[0]
        self.assertNotIn(post.key, c.steps(post.one_id))

        self.free(self.disk)
        c.wait_records("welcome", 400)
        self.assertIn(post.key, c.steps(post.one_id))
        self.assertEqual((c.records("welcome"), c.points(*members)), (400, [100] * 200))
        self.assertEqual(c.receiver.reached("welcome/"), members)

    @needs_kafka
    def test_a_feed_holds_its_offset_and_rejects_nothing(self):
        c, broker = self.begin(), Broker()
        self.addCleanup(broker.close)
        feed = Feed(c, broker, "gifts", "rows", {"gifts": MAPPING}, rejects=True)
        self.addCleanup(feed.stop)
        feed.start().send(gifts("a", 10))
        feed.settle()
        self.exhaust()
        feed.send(gifts("a", 100))
        feed.wait_metric("lag", 100)
        self.outlast_requests()
        self.assertEqual(feed.committed(), [10])

        self.free(self.disk)
        feed.settle()
        self.assertEqual((points(c, "a"), feed.refused()), (110, []))

    def test_the_directory_still_admits_its_callers_and_a_change_names_the_disk(self):
        c = self.begin(gateways=1, secure=True, gateway_options="console: true", sections="accounts: ./accounts.yml")
        password = c.json("account", "add", "li", "--in-cluster", "--role", "agent", "--generate")["password"]
        key = add_source(c, "till")
        catch_up(c)
        self.exhaust()
        out = c.ctl("account", "set", "li", "--in-cluster", "--role", "desk", *BRIEF, check=False)
        self.assertEqual(out.returncode, 1)
        self.assertIn(FULL, out.stderr)
        c.terminate("gateway-1")
        c.start_gateway(1)
        c.wait_gateway(1)
        c.wait(lambda: status_of(c, key) == 200, "the restarted gateway has the directory")
        self.assertEqual(sign_in(c, "li", password), 200)

        self.free(self.disk)
        c.ctl("directory", "remove", "source", "till", *PATIENT)
        catch_up(c)
        self.assertEqual((status_of(c, key), sign_in(c, "li", password)), (401, 200))


if __name__ == "__main__":
    unittest.main(verbosity=2)
