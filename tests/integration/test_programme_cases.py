"""Runs the scripts of tests/cases on orders, points, consent, reports and birthdays, each on a new cluster."""
import os
import subprocess
import unittest

from harness import BIN, WAIT_S, Cluster
from pages import ROOT

CASES = ROOT / "tests/cases"
SHIPPED = (ROOT / "tests/releases/0.3/cluster.yml").read_text(encoding="utf-8")  # the scripts edit this one


class ScriptsTest(unittest.TestCase):
    def passes(self, number, says=", right is "):
        script, = CASES.glob(f"{number}-*.sh")
        cluster = Cluster(nodes=1, shards=2, schema=SHIPPED[SHIPPED.index("\nidentities:"):])
        self.addCleanup(cluster.stop)
        done = subprocess.run(["sh", script], cwd=cluster.start().folder, stdin=subprocess.DEVNULL,
                              env={**os.environ, "PATH": f"{os.path.abspath(BIN)}:{os.environ['PATH']}"},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", timeout=WAIT_S)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn(says, done.stdout)
        self.assertEqual(cluster.json("check", check=False)["findings"], [])
        return cluster

    def test_one_number_in_two_shops(self):
        self.passes(70)

    def test_an_exchange(self):
        self.passes(73)

    def test_lines_after_a_refund(self):
        self.passes(75)

    def test_shipping_in_a_refund(self):
        self.passes(76)

    def test_refunds_count_on_their_own_day(self):
        self.passes(77)

    def test_pending_points(self):
        self.passes(80)

    def test_points_with_their_own_last_day(self):
        self.passes(81)

    def test_an_order_is_cancelled_and_restored(self):
        self.passes(82)

    def test_an_opt_out_holds(self):
        self.passes(83)

    def test_a_new_phone_is_pushed(self):
        self.passes(84)

    def test_sales_by_product_and_week(self):
        self.passes(85)

    def test_a_sum_of_averages_says_so(self):
        cluster = self.passes(86, says="column 1 adds up")
        table = cluster.ctl("report", "true", "--measure", "aov86, distinct(order.line.sku), avg(aov86)",
                            "--format", "csv")
        self.assertEqual(table.stdout.split(), ["sum(aov86),sum(distinct(order.line.sku)),avg(aov86)", "300,3,100"])

    def test_lunar_and_yearless_birthdays(self):
        self.passes(87)


if __name__ == "__main__":
    unittest.main(verbosity=2)
