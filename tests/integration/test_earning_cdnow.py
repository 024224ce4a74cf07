"""Rules of earning on real orders. The totals come from SQL over cents."""
import collections
import concurrent.futures
import pathlib
import random
import unittest

import cdnow
from harness import PATIENT
from marks import heavy, unsanitized

BASIC = "{counter: points, of: amount, rate: 1, from: 2025-01-01}"
NOVEMBER = "{counter: points, of: amount, rate: 1, from: 2025-11-01, until: 2025-11-30}"
SILVER = "{counter: points, of: amount, rate: 0.5, from: 2025-01-01, level: [silver]}"
GROWTH = BASIC.replace("points", "growth")


def with_seconds(rows):
    """A customer's orders follow each other, also on one day."""
    seen = collections.Counter()
    for row in rows:
        number, customer, day, rest = row.split(",", 3)
        seen[customer] += 1
        yield f"{number},{customer},{day} 10:{seen[customer] // 60:02}:{seen[customer] % 60:02},{rest}"


@unsanitized
@cdnow.needs_data
class EarningTest(unittest.TestCase):
    def start(self, *rules, **options):
        self.cluster = cdnow.CdnowCluster(f"{cdnow.SCHEMA}    earn: [{', '.join(rules)}]\n", **options)
        self.addCleanup(self.cluster.stop)
        return self.cluster.start()

    def points(self):
        report = self.cluster.json("report", "true", "--measure", "sum(points)", *PATIENT)
        self.assertFalse(report["partial"])
        return report["rows"][0][0]

    def test_a_later_rule_reaches_old_orders_only_with_a_correction(self):
        c = self.start(BASIC)
        c.load(cdnow.rows())
        self.assertEqual(self.points(), 2453159)
        file = pathlib.Path(c.file)
        file.write_text(file.read_text().replace(BASIC, f"{BASIC}, {NOVEMBER}"))
        c.ctl("schema", "apply", "--yes", *PATIENT)
        c.load(cdnow.rows())
        self.assertEqual(self.points(), 2453159)
        c.load(cdnow.rows(), "--correct")
        self.assertEqual(self.points(), 2568056)

    @heavy
    def test_shuffled_repeated_and_with_a_node_killed(self):
        c, rows = self.start(BASIC, NOVEMBER, nodes=3, shards=3, replicas=3), cdnow.rows()
        random.Random(1).shuffle(rows)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            loading = pool.submit(c.load, rows, "--in-flight", "64")
            c.wait(lambda: loading.done() or c.stats()["events"] > 5000, "the import has begun")
            c.kill("node-1")
            c.start_node(1)
            loading.result()
        self.assertEqual(self.points(), 2568056)
        c.load(rows[::-1])
        self.assertEqual(self.points(), 2568056)

    def test_orders_before_a_rule_earn_nothing(self):
        self.start(BASIC.replace("2025", "2026")).load(cdnow.rows())
        self.assertEqual(self.points(), 467408)

    def test_a_rate_by_level_does_not_depend_on_the_order_of_arrival(self):
        rows = list(with_seconds(cdnow.rows()))
        for arriving in (rows, rows[::-1]):
            self.start(BASIC, SILVER, GROWTH).load(arriving)
            self.assertEqual(self.points(), 2975532)

    def test_a_refund_and_a_correction_without_a_time(self):
        c = self.start(BASIC, NOVEMBER)

        def send(number, when, **fields):
            c.events([{"ids": {"customer": "c1"}, "event": {"name": "order", "order_no": number, **fields}, **when}])

        send("A", {"ts": "2026-03-01T10:00:00"}, amount=1300)
        send("A", {}, refund="R1", amount=100)
        self.assertEqual(self.points(), 1200)
        send("B", {"ts": "2025-11-11T10:00:00"}, amount=100)
        send("B", {}, amount=80)
        self.assertEqual(self.points(), 1200 + 160)


if __name__ == "__main__":
    unittest.main(verbosity=2)
