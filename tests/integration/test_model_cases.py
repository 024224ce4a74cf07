"""Chances and lists in cases that can be worked out by hand, through merges, withdrawals and erases."""
import json
import unittest
from datetime import timedelta

from harness import PATIENT
from model_scores import neighbours
from predicting import AGAIN, GOODS, NoonCluster, consent_of, ids_of, keys_of, reasons_of
from public_orders import Order, auc, ndcg

SCORECARD = ("case consent(profiling) and count(order, 365d) >= 1: chance(-100"
             " + (case today - last(order, 365d) <= 30: 50, else -60) + (case days(order, 90d) >= 2: 80, else 0))")
BASKETS = {"member:P1": "AB", "member:P2": "ABC", "member:P3": "AC", "member:P4": "ABD"}


class FormulasTest(unittest.TestCase):
    """Other tests judge the product by these functions."""

    def test_a_tie_counts_half_in_the_auc(self):
        self.assertEqual(auc([3, 2, 2, 1], [True, True, False, False]), 0.875)

    def test_a_later_place_counts_less_in_the_ndcg(self):
        self.assertAlmostEqual(ndcg("BCD", "BD"), 0.9197, places=4)

    def test_neighbours_need_two_common_buyers(self):
        histories = {who: dict.fromkeys(basket, [0]) for who, basket in BASKETS.items()}
        self.assertEqual(neighbours(histories.values())["A"], {"B": 0.127855, "C": 0.087610})
        del histories["member:P2"]
        self.assertEqual(neighbours(histories.values())["A"], {"B": 0.089089})


class CasesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = NoonCluster()
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def order(self, who, age, products="A"):
        return Order(f"{who}-{age}", who, self.cluster.today - timedelta(age), dict.fromkeys(products, 10))

    def test_a_chance_follows_its_person(self):
        def expect(value, who="member:Li"):
            self.assertEqual(c.values("again", [who]), [value])
            self.assertEqual(c.exported("again")[who], value)

        c = self.cluster
        c.events([consent_of(who) for who in ("member:Li", "member:Wu", "tmall:t1")])
        c.load(map(self.order, ("member:Li", "member:Li", "tmall:t1", "member:Wu"), (10, 40, 5, 365)))
        for points, value in (0, 50), (100, 73.1), (-373, 2.3), (9999, 99.9):
            self.assertEqual(c.values(f"chance({points})", ["member:Li"]), [value])
        c.ctl("trait", "define", "again", SCORECARD, *PATIENT)
        expect(57.4)
        expect(None, "member:Wu")
        c.events([{"ids": ids_of("member:Li"), "event": {"name": "order", "order_no": "member:Li-10", "void": True}}])
        expect(16.8)
        c.events([{"ids": ids_of("member:Li", "tmall:t1")}])
        expect(57.4)
        c.ctl("unlink", "member:Li", "tmall:t1", "--yes", *PATIENT)
        expect(16.8)
        c.events([consent_of("member:Li", False)])
        expect(None)

        longer = c.ctl("predict", "define", "soon", "-", check=False,
                       data=json.dumps(AGAIN | {"will": "count(order, 90d) >= 1"}))
        self.assertNotEqual(longer.returncode, 0)
        self.assertIn("within", longer.stderr)
        self.assertEqual(c.json("predict", "list")["predictions"], [])

    def test_the_lists_of_four_buyers(self):
        def also_bought():
            return [key for key, reason, _ in reasons_of(c.recommended("for_you", "--product", "A"))
                    if reason == "also_bought"]

        c = self.cluster
        c.events([consent_of(who) for who in BASKETS])
        c.load([self.order(who, 1, basket) for who, basket in BASKETS.items()])
        model = c.train("recommend", "goods", GOODS)
        self.assertEqual((model["state"], model["reports"][0]["blend"]["all"]["verdict"]), ("plain", "too_few_buyers"))
        self.assertEqual(also_bought(), ["B", "C"])
        stranger, own = c.recommended("for_you"), c.recommended("for_you", "member:P3")
        self.assertEqual((stranger["personal"], keys_of(stranger)), (False, list("ABCD")))
        self.assertEqual((own["personal"], reasons_of(own)), (True, [
            ("A", "bought", 1), ("C", "bought", 1), ("B", "best_seller", None), ("D", "best_seller", None)]))
        new = c.recommended("discover", "member:P3", "--limit", "2")
        self.assertEqual((keys_of(new), new.get("short")), (["B", "D"], None))
        c.import_stock({("s1", product): int(product != "B") for product in "ABCD"})
        new = c.recommended("nearby", "member:P3", "--limit", "2")
        self.assertEqual((keys_of(new), new.get("short")), (["D"], True))

        c.ctl("erase", "member:P2", "--yes", *PATIENT)
        self.assertEqual(c.recommended("for_you", "member:P2"), stranger)
        c.train("recommend", "goods")
        self.assertEqual(also_bought(), ["B"])


if __name__ == "__main__":
    unittest.main()
