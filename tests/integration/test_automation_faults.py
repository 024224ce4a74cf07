"""Gifts, posts and a budget stay exact through kills, a split and a restore. A rehearsal does nothing."""
import contextlib
import itertools
import random
import signal
import sqlite3
import time
import unittest
from datetime import date, timedelta

import cdnow
from automating import GIFT, ORDER, AutomatedCluster, message
from harness import PATIENT
from marks import heavy, long_form, optimised
from test_restore import ArchiveCase


def regulars(orders, days):
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        db.execute("create table orders (customer, age)")
        db.executemany("insert into orders values (?, ?)", orders)
        rows = db.execute("select customer from orders group by 1 having count(distinct age) >= ?", [days])
        return sorted(f"member:{customer}" for customer, in rows)


@optimised
@heavy
class FaultTest(ArchiveCase):
    def new_cluster(self, **options):
        c = AutomatedCluster(**options)
        self.addCleanup(c.stop)
        return c

    def freeze_amid_gifts(self, c, given, held_back, due):
        """Runs the gateway in short slices until it has given more, and leaves it frozen. Returns the gifts so far.

        The held-back events then make more gifts due, so even the fastest gateway has not finished.
        """
        gateway, slices_ms = c.processes["gateway-1"], itertools.count(3)
        self.addCleanup(gateway.send_signal, signal.SIGCONT)

        def has_given():
            gateway.send_signal(signal.SIGCONT)
            time.sleep(next(slices_ms) / 1000)
            gateway.send_signal(signal.SIGSTOP)
            return c.records("second") > given

        c.wait(has_given, "more gifts")
        c.events(held_back)
        so_far = c.records("second")
        self.assertLess(so_far, due)
        return so_far

    def listed(self, c, expr):
        rows = c.ctl("export", expr, "--ids", "member", "--format", "csv", *PATIENT).stdout.split()[1:]
        return sorted("member:" + row.split(",")[1] for row in rows)

    def assert_exact(self, c, called):
        c.wait_records("second", len(self.gifted))
        c.wait_records("call", len(self.called))
        c.wait(lambda: c.state("bonus")["state"] == "paused", "the budget ends")
        self.assertEqual((c.records("second"), c.total("points"), c.records("call"), c.total("growth")),
                         (len(self.gifted), 100 * len(self.gifted), len(self.called), self.budget))
        self.assertEqual(self.listed(c, "points = 100"), self.gifted)
        self.assertEqual(c.receiver.reached("call/"), called)
        self.assert_clean(c)

    def begin(self, events):
        c = self.new_cluster(nodes=3, replicas=3).start()
        c.terminate("gateway-1")
        c.events(events)
        c.define("second", "days(order) >= 2", [GIFT])
        c.define("call", "days(order) >= 6", [{"name": "call", "post": "sms", "service": True}])
        c.define("bonus", "days(order) >= 2", [{"name": "bonus", "add": {"growth": 1}}], budget={"growth": self.budget})
        c.start_gateway(1)
        return c

    def rehearse(self, records):
        c = self.new_cluster()
        self.restore(c, "--rehearse")
        c.start().define("drill", "true", [{"name": "call", "post": "sms", "service": True}])
        c.wait(lambda: "rehearsal" in c.log("gateway-1"), "the gateway knows of the rehearsal")
        c.terminate("gateway-1")
        self.assertEqual((c.receiver.attempts, c.total("count(step)")), ([], records))
        self.wipe(c)

    def survive_kills(self, orders, events):
        """Returns the cluster. The backup is of the unfinished work."""
        gifts, calls = len(regulars(orders, 2)), len(regulars(orders, 6))
        first, second = len(orders) * 18 // 20, len(orders) * 19 // 20
        c = self.begin(events[:first])
        given = self.freeze_amid_gifts(c, 0, events[first:second], len(regulars(orders[:second], 2)))
        leader = f"node-{c.stats()['shards'][0]['node']}"
        c.kill(leader)
        self.freeze_amid_gifts(c, given, events[second:], gifts)
        c.kill("gateway-1")
        c.restart(leader)
        c.wait_serving()
        self.backup(c, "run")
        c.start_gateway(1)
        for name, n in ("second", gifts), ("bonus", gifts), ("call", calls):
            c.wait_records(name, n)
        return c

    def split_amid(self, c, events):
        """Restarts first, because a split waits ten minutes for the listing of the killed gateway."""
        pieces = [events[i::100] for i in range(100)]

        def send_and_look():
            if len(pieces) > 1:
                c.events(pieces.pop())
            return len(c.stats()["shards"]) == 3

        c.terminate(*c.processes)
        c.start().ctl("rebalance", "--shards", "3", "--yes", *PATIENT)
        c.wait(send_and_look, "the fork")
        c.events([e for piece in pieces for e in piece])
        c.wait(lambda: not c.json("status", check=False)["tasks"], "the split ends")

    def play(self, orders):
        """`orders`: the customer and the age in days of each. A tenth comes during the split, and ends the budget."""
        today, cut = date.today(), len(orders) * 9 // 10
        events = [message(f"member:{customer}", ts=f"{today - timedelta(age)}T12:00:00", event=ORDER)
                  for customer, age in orders]
        self.gifted, self.called = regulars(orders, 2), regulars(orders, 6)
        self.budget = (len(regulars(orders[:cut], 2)) + len(self.gifted)) // 2
        c = self.survive_kills(orders[:cut], events[:cut])
        self.split_amid(c, events[cut:])
        self.assert_exact(c, self.called)
        self.wipe(c)

        c = self.new_cluster()
        self.restore(c)
        c.start_node(1)
        c.start_router(1)
        c.wait_serving()
        self.assertIn(c.records("second"), range(1, len(regulars(orders[:cut], 2))))
        self.rehearse(c.total("count(step)"))
        recorded = set(self.listed(c, 'count(step where automation = "call") >= 1'))
        c.start_gateway(1)
        c.events(events)
        c.ctl("resume", "--release")
        self.assert_exact(c, [who for who in self.called if who not in recorded])

    def test_random_buyers(self):
        rng = random.Random(1)
        self.play([(f"c{rng.randrange(8000)}", rng.randrange(2, 400)) for _ in range(20000)])

    @long_form
    @cdnow.needs_data
    def test_the_buyers_of_cdnow(self):
        rows = (line.split(",") for line in cdnow.rows())
        self.play([(f"c{row[1]}", (cdnow.NOW.date() - date.fromisoformat(row[2])).days + 1) for row in rows])
        self.assertEqual(len(self.gifted), 11516)


if __name__ == "__main__":
    unittest.main()
