"""Days pass when most nodes' clocks say so, and only then."""
import itertools
import json
import os
import time
import unittest

from harness import SCHEMA, Cluster, faketime_library, with_clock, write_clock
from marks import unsanitized
from test_watch import Consumer, listed, watch_once

DAY_S = 86400


class ShiftedCluster(Cluster):
    def clock(self, key):
        return os.path.join(self.folder, f"{key}.clock")

    def command(self, key, args):
        if not key.startswith("node"):
            return args
        write_clock(self.clock(key), 0)
        return with_clock(args, self.clock(key))

    def finds_clock_off(self):
        return "clock_off" in self.ctl("check", "--quick", "--json", check=False).stdout


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class DayTest(unittest.TestCase):
    def setUp(self):
        c = self.cluster = ShiftedCluster(shards=3, replicas=3, schema=SCHEMA.replace("name: points,", "name: points, expires: {months: 1},"))
        self.addCleanup(c.stop)
        c.start()
        c.ctl("segment", "define", "active", "count(order, 3d) >= 1")
        c.ctl("segment", "define", "asleep", "not segment(active)")
        self.told = {"active": Consumer(), "asleep": Consumer()}
        for name, consumer in self.told.items():
            watch_once(c, consumer, name, os.path.join(c.folder, name), "--from", "start")
        self.order("a")

    def order(self, name):
        self.cluster.events([{"ids": {"member": f"{name}{i}"}, "event": {"name": "order", "amount": 5}} for i in range(30)])

    def expect(self, **sizes):
        c = self.cluster
        for name, n in sizes.items():
            told = self.told[name]
            c.wait(lambda: watch_once(c, told, name, os.path.join(c.folder, name)) and len(told.members) == n, f"{n} are {name}")
            # After a jump the router hears two times, until all nodes have greeted each other.
            c.wait(lambda: told.members == listed(c, f"segment({name})"), "the same are listed")

    def test_one_clock_far_ahead_is_found_and_empties_no_window(self):
        c = self.cluster
        write_clock(c.clock("node-1"), 500 * DAY_S)
        c.wait(c.finds_clock_off, "check names the clock")
        self.order("b")
        write_clock(c.clock("node-1"), 0)
        c.wait(lambda: not c.finds_clock_off(), "the clock is right again")
        self.assertEqual(c.count("count(order, 30d) = 1"), 60)
        self.expect(active=60, asleep=0)

    def test_the_mere_passing_of_days_lets_members_leave_and_enter(self):
        c = self.cluster
        self.expect(active=30, asleep=0)
        for key in ("node-1", "node-2"):
            write_clock(c.clock(key), 5 * DAY_S)
        c.wait(lambda: c.count("count(order, 3d) >= 1") == 0, "the router knows the new day")
        self.expect(active=0, asleep=30)

    def test_points_expire_without_an_event(self):
        c = self.cluster
        month_ago = time.strftime("%Y-%m-%dT00:00:00", time.gmtime(time.time() - 26 * DAY_S))
        c.events([{"message_id": "earn", "ts": month_ago, "ids": {"member": f"a{i}"}, "add": {"points": 100}} for i in range(10)])
        c.ctl("segment", "define", "active", "points > 0")
        self.expect(active=10, asleep=20)
        for key in ("node-1", "node-2"):
            write_clock(c.clock(key), 6 * DAY_S)
        self.expect(active=0, asleep=30)


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class OldRecordTest(unittest.TestCase):
    def test_a_version_beyond_the_history_is_refused_for_good(self):
        sale = "events:\n  sale: {key: no, fields: {no: text, amount: number}, metrics: [count], keep_days: 2}\n"
        c = ShiftedCluster(nodes=1, shards=1, gateways=1, schema=SCHEMA.replace("events:\n", sale))
        self.addCleanup(c.stop)
        c.start()
        ts, amounts = int(time.time()) * 1000, itertools.count(1)

        def version():
            event = {"name": "sale", "no": "A", "amount": next(amounts)}
            return json.dumps({"ids": {"member": "m"}, "ts": ts, "event": event})

        def refusals():
            return [r["code"] for r in c.http("POST", "/v1/events", version()).json["refusals"]]

        self.assertEqual(refusals(), [])
        write_clock(c.clock("node-1"), 12 * DAY_S)
        c.wait(lambda: "sale" not in c.ctl("history", "member:m").stdout, "the record has left the history")
        self.assertEqual(refusals(), ["too_old"])
        rejects = os.path.join(c.folder, "rejects")
        summary = c.json("import", "-", "--rejects", rejects, data=version(), check=False)
        self.assertEqual((summary["rejected"], summary["complete"]), (1, True))
        with open(rejects, encoding="utf-8") as f:
            self.assertIn("history_days", json.load(f)["reason"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
