"""Predictions and recommendations on three public files of orders, against figures that scikit-learn and SciPy gave.

The cluster first lives on the day before the file's last month. Its chances and lists are judged here by that month,
which it has never seen. Then it gets the month, and its own reports are judged. The test prints the figures of
docs/internals/feature-costs.md.
"""
import collections
import dataclasses
import statistics
import unittest
from datetime import date, datetime, time, timedelta

import public_orders
from clocked import ClockedCluster
from harness import faketime_library, with_clock
from marks import heavy, long_form, unsanitized
from predicting import GOODS, SCHEMA, Models, keys_of
from public_orders import auc, ndcg

TODAY, MONTH, TOLERANCE = date(2027, 7, 1), timedelta(30), 0.01
# For each `within`: the people, and the AUC of a scorecard.
CHANCES = {"retail": {30: (4082, 0.742), 90: (3368, 0.738)}, "journey": {30: (2357, 0.813), 90: (2324, 0.839)},
           "cdnow": {30: (23570, 0.853), 90: (23570, 0.839)}}
# The buyers, and the NDCG for all products and for new ones.
LISTS = {"retail": (1375, {"blend": (0.382, 0.118), "plain": (0.357, 0.081), "best_sellers": (0.143, 0.081)}),
         "journey": (1524, {"blend": (0.049, 0.025), "plain": (0.046, 0.024), "best_sellers": (0.032, 0.024)})}


def prediction(days):
    """`for` takes everybody who has ever bought."""
    return {"will": f"count(order, {days}d) >= 1", "within": f"{days}d", "for": "count(order, 700d) >= 1",
            "consent": "none"}


def needs(name):
    return unittest.skipUnless((public_orders.FOLDER / public_orders.FILES[name]).exists() and faketime_library(),
                               f"skipped: needs ../shared/data/{public_orders.FILES[name]} and Debian's libfaketime")


class PublicCluster(Models, ClockedCluster):
    def command(self, key, args):
        return with_clock(args, self.clock)

    def begin_day(self, day):
        if self.processes:
            self.terminate(*self.processes)
        self.set_clock(datetime.combine(day, time(12)))
        self.start()


@long_form
@unsanitized
@heavy
class PublicOrdersTest(unittest.TestCase):
    def judge(self, what, found, reference, tolerance=TOLERANCE):
        print(f"{what}: {found:.3f}, reference {reference:.3f}", flush=True)
        with self.subTest(what):
            self.assertAlmostEqual(found, reference, delta=tolerance)

    def judge_served_chances(self, c, name, bought):
        c.train("predict", "before", prediction(30))
        chances, (people, reference) = c.exported("before"), CHANCES[name][30]
        self.assertEqual(len(chances), people)
        self.judge(f"{name}, AUC of the served chances", auc(chances.values(), (who in bought for who in chances)),
                   reference)

    def judge_served_lists(self, c, name, own, bought):
        """The weights are a month older than those of the reference, so the tolerance is wider."""
        def served(title, who):
            answer = c.http("POST", "/v1/recommendations", {"list": title, "key": who})
            self.assertEqual((answer.status, answer.json.get("personal")), (200, True), answer.body)
            return keys_of(answer.json)

        report = c.train("recommend", "goods", GOODS | {"consent": "none"})["reports"][0]["blend"]
        wanted = {who: products for who, products in bought.items() if who in own}
        new = {who: products - own[who] for who, products in wanted.items() if products - own[who]}
        for i, (title, test, truth) in enumerate([("for_you", report["all"], wanted),
                                                  ("discover", report["only_new"], new)]):
            method = "blend" if test["verdict"] == "blend" else "plain"
            print(f"{name}, {title}, a month earlier: {test['verdict']}, {test['blend']['ndcg']:.3f} against "
                  f"{test['plain']['ndcg']:.3f} ± {test['margin']:.3f}")
            found = statistics.fmean(ndcg(served(title, who), products) for who, products in truth.items())
            self.judge(f"{name}, NDCG of the served list {title}", found, LISTS[name][1][method][i], 1.5 * TOLERANCE)

    def judge_reports(self, c, name):
        for days, (people, reference) in CHANCES[name].items():
            report = c.train("predict", f"again{days}", prediction(days))["reports"][0]["prediction"]
            print(f"{name}, {days} days: {report['verdict']}, "
                  f"{report['single_name']} alone {report['single']['auc']:.3f}")
            self.assertEqual(report["tested"], people)
            self.judge(f"{name}, {days} days, AUC of the scorecard", report["scorecard"]["auc"], reference)
        if name in LISTS:
            report, (buyers, references) = c.train("recommend", "goods")["reports"][0]["blend"], LISTS[name]
            print(f"{name}, all products: {report['all']['verdict']}; new ones: {report['only_new']['verdict']}")
            self.assertEqual(report["all"]["buyers"], buyers)
            for method, figures in references.items():
                for part, reference in zip(("all", "only_new"), figures, strict=True):
                    self.judge(f"{name}, {part}, NDCG of {method}", report[part][method]["ndcg"], reference)

    def measure(self, name):
        """The file's days are moved, so that it ends on the day before TODAY."""
        orders = public_orders.read(name)
        shift = TODAY - timedelta(1) - orders[-1].day
        orders = [dataclasses.replace(o, buyer=f"member:{o.buyer}", day=o.day + shift) for o in orders]
        own, bought = collections.defaultdict(set), collections.defaultdict(set)
        for order in orders:
            (own if order.day < TODAY - MONTH else bought)[order.buyer].update(order.lines)

        c = PublicCluster(datetime.combine(TODAY, time(12)), nodes=1, shards=2, gateways=1, schema=SCHEMA)
        self.addCleanup(c.stop)
        c.begin_day(TODAY - MONTH)
        c.load([order for order in orders if order.day < TODAY - MONTH], "--no-undo")
        self.judge_served_chances(c, name, bought)
        if name in LISTS:
            self.judge_served_lists(c, name, own, bought)
        c.begin_day(TODAY)
        c.load([order for order in orders if order.day >= TODAY - MONTH], "--no-undo")
        self.judge_reports(c, name)

    @needs("retail")
    def test_online_retail(self):
        self.measure("retail")

    @needs("journey")
    def test_the_complete_journey(self):
        self.measure("journey")

    @needs("cdnow")
    def test_cdnow(self):
        self.measure("cdnow")


if __name__ == "__main__":
    unittest.main()
