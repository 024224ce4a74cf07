"""What a recommender's training reads: who is counted, odd keys, and events that keep little."""
import json
import os
import time
import unittest
from unittest import mock

from harness import PATIENT, SharedClusterTest, faketime_library, with_clock, write_clock
from marks import unsanitized

SCHEMA = """identities:
  - {name: member, limit: 1}
consents: {profiling: []}
events:
  order:
    key: order_no
    history_days: 500
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number}
    metrics: [count]
    keep_days: 500
  loan: {fields: {book: enum}, metrics: [count], keep_days: 7, history_days: 400}
  rental: {fields: {car: enum}, metrics: [count], keep_days: 400, history_days: 400}
  visit: {fields: {park: enum}, metrics: [count], keep_days: 400, history_days: 400}
"""


def event(member, age, name, consents=True, **fields):
    said = {"consent": {"profiling": True}} if consents else {}
    return {"ids": {"member": member}, "ts": int(time.time() - age * 86400) * 1000, **said,
            "event": {"name": name, **fields}}


def order(member, age, *skus, consents=True):
    return event(member, age, "order", consents, order_no=f"{member}-{age}", amount=10 * len(skus),
                 lines=[{"sku": sku, "qty": 1} for sku in skus])


class TrainingTest(SharedClusterTest):
    """Each test has its own event, people and recommender."""
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def train(self, name, of, consent="profiling"):
        definition = {"of": of, "consent": consent, "lists": {name: {}}}
        self.cluster.ctl("recommend", "define", name, "-", *PATIENT, data=json.dumps(definition))
        return self.cluster.json("recommend", "train", name, *PATIENT)["reports"][0]["blend"]

    def items(self, name, *args):
        answer = self.cluster.json("recommend", "get", name, *args, *PATIENT)
        return [(item["key"], item["reason"]) for item in answer["items"]]

    def test_best_sellers_count_everybody_and_neighbours_only_those_who_consent(self):
        """The product "0" shares its row with the first page of best sellers."""
        self.cluster.events([
            order("a1", 3, "0", "milk", "x" * 257), order("a2", 0, "0", "milk"), order("a3", 90, "0", "old"),
            order("a4", 400, "gone"), *(order(f"n{i}", 3, "0", "tea", consents=False) for i in range(3)),
            order("a5", 3, "0", "back"), order("a6", 3, "0", "back")])
        self.cluster.events([event("a6", 0, "order", order_no="a6-3", refund="r1", lines=[{"sku": "back", "qty": 1}],
                                   amount=10)])
        report = self.train("goods", "order.line.sku")
        self.assertEqual([report[key] for key in ("buyers", "products", "with_neighbours", "left_out")], [6, 4, 2, 1])
        self.assertFalse(report["lacks_sales_report"])
        self.assertAlmostEqual(report["covered"], 7 / 9, places=4)
        self.assertEqual([key for key, _ in self.items("goods")], ["0", "tea", "milk", "back", "old"])
        self.assertEqual([key for key, reason in self.items("goods", "--product", "0") if reason == "also_bought"],
                         ["milk"])

    def test_the_history_serves_where_the_index_keeps_too_few_days(self):
        self.cluster.events([event(f"b{i}", age, "loan", book=book)
                             for i, (age, book) in enumerate([(20, "z"), (20, "z"), (2, "y"), *[(100, "x")] * 3])])
        self.assertTrue(self.train("books", "loan.book")["lacks_sales_report"])
        self.assertIn("best sellers count only these", self.cluster.ctl("recommend", "show", "books", *PATIENT).stdout)
        self.assertEqual([key for key, _ in self.items("books")], ["z", "y", "x"])

    def test_a_training_forgets_the_products_of_an_erased_person(self):
        self.cluster.events([event(f"c{i}", 2, "rental", False, car=car) for i in (1, 2) for car in ("van", "bus")])
        self.train("cars", "rental.car", "none")
        self.assertEqual(self.items("cars", "--product", "van"), [("bus", "also_bought")])
        for member in ("c1", "c2"):
            self.cluster.ctl("erase", f"member:{member}", "--yes", *PATIENT)
        self.cluster.wait(lambda: self.cluster.count("count(rental, 30d) >= 1") == 0, "the erases")
        self.assertEqual(self.train("cars", "rental.car", "none")["products"], 0)
        self.assertEqual(self.items("cars", "--product", "van"), [])

    def test_a_brand_without_sales_gets_an_empty_plain_list(self):
        report = self.train("parks", "visit.park")
        self.assertEqual((report["buyers"], report["all"]["verdict"]), (0, "too_few_buyers"))
        self.assertEqual(self.items("parks"), [])


class ReturnsTest(SharedClusterTest):
    """A till sends a return as a negative line of a new order."""
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA + """\
  sale: {key: no, fields: {no: text}, lines: {sku: enum, quantity: number},
         metrics: [count], keep_days: 400, history_days: 400}
  hire: {fields: {tool: enum, qty: number}, metrics: [count, sum(qty)], keep_days: 400, history_days: 40}
"""}
    train, items = TrainingTest.train, TrainingTest.items

    def test_negative_lines_make_no_best_seller(self):
        """Each product has the quantities of each of its people. None is a line without one."""
        products = {"plain": [[None]] * 5 + [[-1]], "again": [[1, 1, -1]] * 4, "kept": [[1]] * 3,
                    "faulty": [[1], *[[-1]] * 7], "back": [[-1]] * 9}
        for name, of, field in ("order", "line.sku", "qty"), ("sale", "line.sku", "quantity"), ("hire", "tool", "qty"):
            events = []
            for key, people in products.items():
                for i, quantities in enumerate(people):
                    for age, n in enumerate(quantities, 2):
                        line = {of.split(".")[-1]: key} | ({} if n is None else {field: n})
                        number = {"order_no" if name == "order" else "no": f"{key}{i}-{age}"}
                        events.append(event(f"{key}{i}", age, name, False,
                                            **line if name == "hire" else number | {"lines": [line]}))
            with self.subTest(name):
                self.cluster.events(events)
                self.assertFalse(self.train(f"{name}s", f"{name}.{of}")["lacks_sales_report"])
                self.assertEqual([key for key, _ in self.items(f"{name}s")], ["plain", "again", "kept", "faulty"])


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class ClockTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 1, "schema": SCHEMA}
    train, items = TrainingTest.train, TrainingTest.items

    def test_the_days_are_the_clusters_and_not_the_trainers(self):
        self.cluster.events([order("d1", 2, "milk")])
        clock = os.path.join(self.cluster.folder, "clock")
        write_clock(clock, -100 * 86400)
        with mock.patch.object(self.cluster, "command", lambda _, args: with_clock(args, clock)):
            self.assertEqual(self.train("goods", "order.line.sku")["buyers"], 1)
        self.assertEqual(self.items("goods"), [("milk", "best_seller")])
