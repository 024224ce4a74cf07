"""Counts on the loops, and the threads of a node with many cores."""
import collections
import pathlib
import unittest

from harness import ClusterTest
from marks import threaded


@threaded
class ManyCoresTest(ClusterTest):
    options = {"nodes": 1, "shards": 8, "limits": "limits: {loops: 16, memory_mb: 6144}"}

    def threads(self):
        tasks = pathlib.Path(f"/proc/{self.cluster.processes['node-1'].pid}/task")
        return collections.Counter(name.read_text().strip() for name in tasks.glob("*/comm"))

    def test_counts_see_each_write_also_after_parallel_checkpoints(self):
        c = self.cluster
        threads = self.threads()
        self.assertEqual([threads[name] for name in ("checkpoint", "fold", "query")], [4, 5, 7])
        for step in range(3):
            c.events([{"ids": {"member": f"m{step}-{i}"}, "add": {"points": 1},
                       "tags": [tag for tag, every in zip("abc", (2, 3, 5)) if i % every]} for i in range(90)])
            self.assertEqual(c.count("tag(a) and tag(b) and tag(c)"), 24 * (step + 1))
            self.assertEqual(c.count("tag(a) and tag(b) and tag(c) and points > 0"), 24 * (step + 1))
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        self.assertEqual(c.count("not tag(a)"), 135)


class OneLoopTest(ClusterTest):
    options = {"nodes": 1, "shards": 12, "limits": "limits: {loops: 1}"}

    def test_counts_beyond_the_bounds_of_a_turn_and_of_a_convoy(self):
        c = self.cluster
        c.events([{"ids": {"member": f"m{i}"}, "tags": [f"t{i}"]} for i in range(200)])
        for n in (1, 60, 150):
            self.assertEqual(c.count(" or ".join(f"tag(t{i})" for i in range(n))), n)


if __name__ == "__main__":
    unittest.main()
