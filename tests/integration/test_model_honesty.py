"""A training finds no pattern where there is none, learns nothing from the days of its test, and samples fairly."""
import random
import unittest
from datetime import timedelta

from marks import heavy, long_form, optimised, unsanitized
from model_scores import chance
from predicting import AGAIN, GOODS, PRODUCTS, Buyer, NoonCluster, consent_of
from public_orders import Order, auc


def renamed(recommender, suffix):
    """Lists of different recommenders need different names."""
    return recommender | {"lists": {name + suffix: rules for name, rules in recommender["lists"].items()}}


class Leaver(Buyer):
    """She orders monthly until she leaves, and sooner with dear baskets. So the scorecard wins by several margins,
    however the One-IDs fall into the verdict's groups."""

    def history(self, today):
        ages = [self.rng.randrange(32, 170)]
        while ages[-1] > 30 and self.rng.random() < (0.95 if self.price == 20 else 0.5):
            ages.append(ages[-1] - 30)
        return [self.order(today - timedelta(age)) for age in ages]


@optimised
@heavy
class HonestyTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.rng, self.cluster = random.Random(1), NoonCluster()
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def day(self, age):
        return self.cluster.today - timedelta(age)

    def test_outcomes_of_a_coin_are_refused(self):
        """A model that saw any of the days that it predicts would do well here."""
        c, rng, orders = self.cluster, self.rng, []
        for i in range(20_000):
            ages = [rng.randrange(121, 300),
                    *(30 * month + rng.randint(1, 30) for month in range(4) if rng.random() < 0.25)]
            orders += [Order(f"N{i}-{age}", f"member:m{i}", self.day(age),
                             {rng.choice(PRODUCTS): rng.randrange(1, 500)}) for age in ages]
        c.load(orders, "--no-undo")

        model = c.train("predict", "again", AGAIN | {"consent": "none"})
        report = model["reports"][0]["prediction"]
        self.assertEqual((model["state"], report["verdict"], report["refusal"]), ("refused", "refused", "no_pattern"))
        self.assertEqual((report["tested"], report["happened"]), (20_000, sum(o.day >= self.day(30) for o in orders)))
        self.assertAlmostEqual(report["scorecard"]["auc"], 0.5, delta=0.025)
        self.assertEqual(c.count("again >= 0"), 0)

        model = c.train("recommend", "goods", GOODS | {"consent": "none"})
        for part in "all", "only_new":
            test = model["reports"][0]["blend"][part]
            self.assertEqual(test["verdict"], "not_better", test)
            for figures in test["blend"], test["plain"]:
                self.assertAlmostEqual(figures["hit"], 10 / len(PRODUCTS), delta=0.015)
        self.assertEqual(model["state"], "plain")

    def test_later_days_and_people_without_consent_change_no_weight(self):
        def train(suffix):
            prediction = c.train("predict", f"again{suffix}", AGAIN)["in_use"]
            recommender = c.train("recommend", f"goods{suffix}", renamed(GOODS, suffix))["in_use"]
            return ([prediction["scorecard"], recommender["blend"]["bought"], recommender["blend"]["unbought"]],
                    prediction["report"]["prediction"], recommender["report"]["blend"])

        c, buyers = self.cluster, [Leaver(self.rng, f"member:m{i}") for i in range(4000)]
        histories = [buyer.history(c.today) for buyer in buyers]
        c.events([consent_of(buyer.who) for buyer in buyers])
        c.load([order for orders in histories for order in orders], "--no-undo")
        weights, tested, listed = train("_1")
        self.assertEqual((tested["verdict"], listed["all"]["verdict"]), ("scorecard", "blend"))
        chances = [chance(weights[0], orders, self.day(31)) for orders in histories]
        outcomes = [orders[-1].day > self.day(31) for orders in histories]
        self.assertAlmostEqual(tested["scorecard"]["auc"], auc(chances, outcomes), places=5)
        served = c.exported("again_1")
        self.assertEqual([buyer.who for buyer, orders in zip(buyers, histories, strict=True)
                          if served[buyer.who] != chance(weights[0], orders, c.today)], [])

        c.load([buyer.order(c.today) for buyer in buyers[:500]])
        same_weights, same_tested, same_listed = train("_2")
        self.assertEqual((same_weights, same_tested["scorecard"]), (weights, tested["scorecard"]))
        self.assertAlmostEqual(same_listed["all"]["blend"]["ndcg"], listed["all"]["blend"]["ndcg"], places=9)

        newcomers = [Buyer(self.rng, f"member:n{i}") for i in range(200)]
        c.events([consent_of(buyer.who) for buyer in newcomers])
        c.load([buyer.order(self.day(age)) for buyer in buyers[:100] + newcomers for age in (30, 1)])
        later_weights, later_tested, later_listed = train("_3")
        self.assertEqual(later_weights, weights)
        self.assertEqual(later_tested["happened"], tested["happened"] + outcomes[:100].count(False))
        self.assertGreater(later_listed["all"]["buyers"], listed["all"]["buyers"])

        c.load([order for i in range(300) for order in Buyer(self.rng, f"member:s{i}").history(c.today)])
        again = c.train("predict", "again_4", AGAIN)["in_use"]
        self.assertEqual((again["scorecard"], again["report"]["prediction"]["tested"]), (weights[0], len(buyers)))

    @long_form
    @unsanitized
    def test_a_sample_of_a_large_brand_gives_the_chances_of_all(self):
        """Half of the people have dear baskets. Of them 30 % buy in a month, and of the others 5 %."""
        c, rng = self.cluster, self.rng
        for first in range(0, 250_000, 50_000):
            c.load([Order(f"N{i}-{age}", f"member:m{i}", self.day(age), {"A": (10, 500)[i % 2]})
                    for i in range(first, first + 50_000)
                    for age in (200, *(age for age in (105, 75, 45, 15) if rng.random() < (0.05, 0.3)[i % 2]))],
                   "--no-undo")
        report = c.train("predict", "again", AGAIN | {"consent": "none"})["reports"][0]["prediction"]
        self.assertEqual(report["sample_share"], 0.8)
        self.assertAlmostEqual(report["tested"], 200_000, delta=2000)
        for condition, share in ("avg(order.amount, ever) = 10", 5), ("avg(order.amount, ever) = 500", 30):
            (people, mean), = c.json("report", condition, "--measure", "count(again), avg(again)")["rows"]
            self.assertEqual(people, 125_000)
            self.assertAlmostEqual(mean, share, delta=1)


if __name__ == "__main__":
    unittest.main()
