"""A refund or a cancellation changes its order's day, and so the past that a prediction's test reads."""
import random
import unittest
from datetime import timedelta

from harness import PATIENT
from predicting import AGAIN, NoonCluster

PEOPLE, MONTHS = 1500, range(4)


class RefundsTest(unittest.TestCase):
    def start(self, rules=25):
        """Only a cluster before the switch lacks `entries`."""
        self.rng, self.events, self.cluster = random.Random(1), [], NoonCluster(rules=rules)
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def send(self, person, age, number, **fields):
        time = f"{self.cluster.today - timedelta(age)}T08:00:00"
        self.events.append({"ids": {"member": f"m{person}"}, "ts": time,
                            "event": {"name": "order", "order_no": f"{person}-{number}", "updated": time, **fields}})

    def train(self, **keys):
        self.cluster.events(self.events, (*PATIENT, "--no-undo", "--backfill"))
        report = self.cluster.train("predict", "p", AGAIN | {"consent": "none"} | keys)["reports"][0]["prediction"]
        return report, " ".join(self.cluster.ctl("predict", "show", "p", *PATIENT).stdout.split())

    def assert_flattered_and_refused(self, auc, changed, **keys):
        report, shown = self.train(**keys)
        self.assertGreater(report["scorecard"]["auc"], auc)
        self.assertEqual((report["verdict"], report["refusal"]), ("refused", "later_refunds"), report["scorecard"])
        self.assertEqual(report["changed_later"], changed)
        self.assertLess(report["least_auc"], 0.53)
        self.assertIn("Refused: later refunds", shown)
        self.assertIn("`entries: true`", shown)
        self.assertEqual(self.cluster.count("p >= 0"), 0)

    def test_a_coin_that_decides_who_gets_money_back_is_refused(self):
        self.start()
        for i in range(PEOPLE):
            self.send(i, 200, "A", amount=100)
            if (month := self.rng.randrange(5)) in MONTHS:
                self.send(i, 30 * month + 15, "A", refund="R", amount=50 - 10 * month)
        self.assert_flattered_and_refused(0.7, sum(e["event"]["amount"] == 50 for e in self.events),
                                          will="count(order.refund, 30d) >= 1")

    def test_a_coin_that_decides_who_orders_anew_is_refused(self):
        """Those who cancel their only order vanish from the earlier days, so people with one order seem not to buy."""
        self.start(rules=None)
        vanished = 0
        for i in range(2 * PEOPLE):
            self.send(i, 200, "A", amount=100 + 100 * (i % 2))
            month = self.rng.randrange(5)
            if month in MONTHS:
                self.send(i, 30 * month + 15, "B", amount=100)
            if month in MONTHS and i % 2:
                self.send(i, 30 * month + 15, "A", void=True)
                vanished += month == 0
        self.assert_flattered_and_refused(0.8, vanished)
        self.events = self.events[:1]
        self.assert_flattered_and_refused(0.8, vanished, **{"for": "count(order,300d)>=1"})

    def regulars(self):
        """Half of the people buy in most months, and return a part of the last order. Ten return an earlier one."""
        for i in range(PEOPLE):
            self.send(i, 200, "A", amount=100)
            for month in MONTHS:
                if self.rng.random() < (0.1, 0.8)[i % 2]:
                    self.send(i, 30 * month + 15, f"B{month}", amount=100)
                    if month == 0:
                        self.send(i, 10, "B0", refund="R", amount=10)
        for i in range(10):
            self.send(i, 30, "A", refund="R", amount=10)
            self.send(i + 10, 31, "A", refund="R", amount=10)
        return self.train()

    def test_entries_tell_the_refunds_of_later_orders_apart(self):
        self.start(rules=None)
        report, shown = self.regulars()
        self.assertEqual((report["refusal"], report["changed_later"], report["tested"]), ("none", 10, PEOPLE))
        self.assertTrue(0 < report["scorecard"]["auc"] - report["least_auc"] < 0.02, report)
        least = report["least_auc"]
        self.assertIn(f"past of 10 people. If the model is wrong about all of them, the AUC is {least:.3f}.", shown)

    def test_a_shop_with_many_returns_needs_no_entries(self):
        """Newcomers who cancel their first order had no past either."""
        self.start()
        for i in range(PEOPLE, 2 * PEOPLE):
            self.send(i, 15, "A", amount=100)
            self.send(i, 14, "A", void=True)
        report, _ = self.regulars()
        bought = {e["ids"]["member"] for e in self.events if e["event"]["order_no"].endswith("-B0")}
        self.assertEqual((report["refusal"], report["changed_later"], report["tested"]),
                         ("none", sum(f"m{i}" not in bought for i in range(10)), PEOPLE))


if __name__ == "__main__":
    unittest.main()
