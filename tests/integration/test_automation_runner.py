"""The gateway's part in automations: failures that it reports, its takeover, and more people than it holds."""
import json
import threading
import time
import unittest

from automating import GIFT, AutomatedCluster
from harness import WAIT_S, SharedClusterTest
from marks import long_form

CALL = {"name": "call", "post": "sms", "service": True}


class RunnerTest(SharedClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = AutomatedCluster()
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start()

    def setUp(self):
        self.cluster.receiver.answer = lambda post: 200

    def findings(self):
        answer = json.loads(self.cluster.ctl("check", "--json", check=False).stdout)
        return {f["finding"]: f["text"] for f in answer["cluster"]}

    def test_a_refused_post_is_reported_and_skipped_once_another_is_accepted(self):
        c = self.cluster
        c.receiver.answer = lambda post: 422 if "member:bad" in post.identities else 200
        c.define("refused", "tag(refused)", [CALL])
        c.send(["member:bad"], tags=["refused"])
        c.wait(lambda: "refused/call: the receiver answers 422" in self.findings().get("automation_fails", ""),
               "check names the step")
        c.send(["member:good"], tags=["refused"])
        self.assertEqual(c.outcome("member:bad", "refused/call/ever"), "skipped")
        self.assertEqual(c.receiver.reached("refused/"), ["member:good"])
        metric = 'oneid_gateway_automation_steps_total{automation="refused",result="refused"}'
        c.wait(lambda: c.gateway_metrics().get(metric) == 1 and "automation_fails" not in self.findings(), "it is over")
        self.assertIn("automation_post_refused", c.log("gateway-1"))

    def test_a_post_that_a_stop_has_cut_comes_again_with_its_ascii_id(self):
        c, stopped = self.cluster, threading.Event()
        c.receiver.answer = lambda post: 200 if stopped.wait(WAIT_S) else 503
        c.define("欢迎", "tag(cut)", [{"name": "提醒", "post": "sms", "service": True}])
        c.send(["member:cut"], tags=["cut"])

        def ids():
            return [p.id for p in c.receiver.attempts if p.key == "欢迎/提醒/ever"]

        c.wait(ids, "the post is open")
        c.terminate("gateway-1")
        stopped.set()
        c.wait(lambda: "automation_unattended" in self.findings(), "check misses the gateway")
        c.start_gateway(1)
        self.assertEqual(c.outcome("member:cut", "欢迎/提醒/ever"), "done")
        self.assertEqual((len(ids()) > 1, len(set(ids())), ids()[0].isascii()), (True, 1, True))

    def test_a_person_who_returns_after_an_erase_is_not_stuck(self):
        c = self.cluster
        c.define("back", "tag(back)", [CALL, GIFT])
        c.send(["member:back"], tags=["back"])
        c.outcome("member:back", "back/gift/ever")
        c.ctl("erase", "member:back", "--yes")
        c.send(["member:back"], tags=["back"], ts=int(time.time() * 1000) + 60000)
        self.assertEqual(c.outcome("member:back", "back/gift/ever"), "done")


@long_form
class CrowdTest(unittest.TestCase):
    def test_people_beyond_a_full_lane_are_listed_again(self):
        c, n = AutomatedCluster(), 40000
        self.addCleanup(c.stop)
        c.start()
        c.send([f"member:many{i}" for i in range(n)], tags=["many"])
        c.define("many", "tag(many)", [{**GIFT, "rate": "5000/s"}])
        c.wait_records("many", n)
        self.assertEqual(c.count("tag(many) and points = 100"), n)


if __name__ == "__main__":
    unittest.main()
