"""Counts, tables, stats, reads and writes at two routers while shards split."""
import concurrent.futures
import itertools
import pathlib
import signal
import threading
import unittest

from harness import LONG, PATIENT, ClusterTest
from marks import promise

PEOPLE = 20000 if LONG else 900
CITIES = ("Hefei", "Wuxi", "Xian")
WRITTEN = range(0, PEOPLE, PEOPLE // 30)
QUESTIONS = [
    ("count", "points >= 100"),
    ("count", "segment(rich)", "--stale"),
    ("breakdown", "true", "--by", "city"),
    ("segment", "overlap", "points >= 100", 'city = "Wuxi"'),
    ("report", "true", "--by", "city", "--measure", "count, points, median(points)"),
    ("list", "true", "--sort", "points", "--limit", "5"),
]


class SplitCountsTest(ClusterTest):
    options = {"nodes": 3, "shards": 2, "replicas": 3, "routers": 2, "gateways": 1}

    def setUp(self):
        super().setUp()
        c = self.cluster
        c.events([{"ids": {"member": f"m{i}"}, "traits": {"city": CITIES[i % 3]}, "counters": {"points": i}}
                  for i in range(PEOPLE)])
        c.ctl("segment", "define", "rich", "points >= 100")
        self.answers = [c.json(*q[:2]) if "--stale" in q else c.json(*q) for q in QUESTIONS]
        self.assertEqual([a["count"] for a in self.answers[:2]], [PEOPLE - 100] * 2)
        c.wait(lambda: all(self.ask(QUESTIONS[1], 1) == self.answers[1] for _ in range(6)), "all replicas have all")
        self.rounds = {1: 0, 2: 0}

    def ask(self, question, router):
        answer = self.cluster.json(*question, *PATIENT, router=router)
        answer.pop("age_ms", None)
        return answer

    def check_stats(self, router):
        stats = self.ask(("stats",), router)
        self.assertFalse(stats["partial"])
        if not stats["pruning"]:
            self.assertEqual((stats["profiles"], stats["identities"]), (PEOPLE, PEOPLE))
        return stats

    def check_answers(self, router):
        for question, answer in zip(QUESTIONS, self.answers):
            self.assertEqual(self.ask(question, router), answer, question)
        self.check_stats(router)

    def write_and_read(self, router):
        """Each router has a counter of its own."""
        counter, n = ("qty", "growth")[router - 1], self.rounds[router] + 1
        self.cluster.events([{"message_id": f"{counter}{n}-{i}", "ids": {"member": f"m{i}"}, "counters": {counter: 1}}
                             for i in WRITTEN], router=router)
        self.rounds[router] = n
        person = self.ask(("get", f"member:m{WRITTEN[n % len(WRITTEN)]}"), router)
        self.assertEqual(person["counters"][counter], n)
        self.assertEqual(self.ask(("count", f"{counter} = {n}"), router)["count"], len(WRITTEN))

    def grow(self, shards):
        self.cluster.ctl("rebalance", "--shards", str(shards), "--yes", "--wait", "--force", router=1)

    def grow_under_load(self):
        stop, sleeper = threading.Event(), self.cluster.processes["router-2"]

        def repeat(work, router):
            work(router)
            while not stop.wait(0.02):
                work(router)

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            loops = [pool.submit(repeat, work, router)
                     for work, router in itertools.product((self.check_answers, self.write_and_read), (1, 2))]
            try:
                self.grow(3)
                sleeper.send_signal(signal.SIGSTOP)
                self.grow(4)
                sleeper.send_signal(signal.SIGCONT)
                self.grow(12 if LONG else 5)
            finally:
                sleeper.send_signal(signal.SIGCONT)
                stop.set()
        for loop in loops:
            loop.result()

    def check_grown(self, shards):
        c = self.cluster
        for router in (1, 2):
            self.check_answers(router)
        stats = self.check_stats(2)
        self.assertEqual((len(stats["shards"]), stats["pruning"]), (shards, False))
        self.assertEqual(stats["events"], PEOPLE + len(WRITTEN) * sum(self.rounds.values()))
        self.assertEqual(len(c.json("count", "true", "--explain")["shards"]), shards)
        self.assertEqual(len(set(c.ctl("export", "true", "--fields", "points").stdout.splitlines())), PEOPLE)

    @promise("grown")
    def test_answers_are_exact_through_splits(self):
        c, shards = self.cluster, 12 if LONG else 5
        self.grow_under_load()
        self.check_grown(shards)
        self.assertNotIn("index_rebuild", c.log("node-1"))
        self.assertEqual(c.http("POST", "/v1/segments/count", {"expr": "true"}).json["count"], PEOPLE)

        c.terminate(*c.processes)
        file = pathlib.Path(c.file)
        file.write_text(file.read_text("utf-8").replace("shards: 2", f"shards: {shards}"), "utf-8")
        try:
            c.ctl("up")
            self.check_grown(shards)
            self.assertEqual(c.http("POST", "/v1/segments/count", {"expr": "true"}).json["count"], PEOPLE)
        finally:
            c.ctl("down")


if __name__ == "__main__":
    unittest.main()
