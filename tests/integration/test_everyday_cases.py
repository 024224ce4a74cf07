"""Birthdays, a sale between two dates, and an abandoned visit, with the shipped schema."""
import os
import unittest
from datetime import datetime, timedelta

from abi import ROOT
from clocked import ClockedCluster
from harness import faketime_library
from marks import unsanitized

NOW = datetime(2026, 12, 26, 15, 0)


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class CasesTest(unittest.TestCase):
    def setUp(self):
        with open(os.path.join(ROOT, "cluster.yml"), encoding="utf-8") as f:
            text = f.read()
        self.cluster = ClockedCluster(NOW, nodes=1, shards=2, schema=text[text.index("\nidentities:"):])
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def counts(self, *texts):
        return [self.cluster.count(text) for text in texts]

    def test_a_saved_birthday_moves_with_the_day(self):
        c = self.cluster
        c.events([{"ids": {"member": birth}, "traits": {"birth": birth}}
                  for birth in ("1988-12-26", "1996-12-26", "1990-02-11")])
        c.ctl("segment", "define", "birthday", "anniversary(birth) = 0")
        self.assertEqual(self.counts("segment(birthday)", "anniversary(birth) <= 6", "month(birth) = month(today)",
                                     "birth > 12000d ago", "birth = today"), [2, 2, 2, 1, 0])
        c.set_clock(datetime(2027, 2, 11, 0, 1))
        c.wait(lambda: c.count("segment(birthday)") == 1, "the third member has a birthday")

    def test_a_sale_lies_between_two_dates(self):
        days = [("a", "10-01"), ("a", "11-11"), ("a", "12-12"), ("b", "10-01"), ("b", "12-12")]
        self.cluster.events([{"ts": f"2026-{day}T00:05:00", "ids": {"member": who},
                              "event": {"name": "order", "amount": 10}} for who, day in days])
        self.assertEqual(self.counts("count(order, 2026-11-01..2026-11-11) >= 1",
                                     "count(order, 2026-11-01..2026-11-10) >= 1",
                                     "count(order, 56d) > count(order, 45d)"), [1, 0, 1])

    def test_a_visit_two_hours_ago_without_an_order_since(self):
        events = [("a", 150, "order"), ("a", 120, "view"), ("b", 150, "view"), ("b", 120, "order")]
        self.cluster.events([{"ts": (NOW - timedelta(minutes=minutes)).isoformat(), "ids": {"member": who},
                              "tags": [who], "event": name} for who, minutes, name in events])
        abandoned = "last(view) between 24h ago and 1h ago and not last(order) >= last(view)"
        self.assertEqual(self.counts(abandoned, f"{abandoned} and tag(a)", "last(view) > last(order)",
                                     "count(view, 3h) >= 1", "count(view, 1h) >= 1", "count(order, 140min) = 1"),
                         [1, 1, 1, 2, 0, 1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
