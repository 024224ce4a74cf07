"""`get` shows the fields of a person's newest event of each name."""
import time

from harness import ClusterTest
from test_people import SHIPPED

START = int(time.time() - 3600) * 1000


class LastFieldsTest(ClusterTest):
    options = {"nodes": 2, "schema": SHIPPED}

    def send(self, who, ms, name, **fields):
        self.cluster.events([{"message_id": f"{who}-{name}-{ms}", "ids": {"tmall": who}, "source": "shop",
                              "ts": START + ms, "event": dict(fields, name=name)}])

    def expect(self, who, **wanted):
        metrics = self.cluster.json("get", "tmall:" + who)["metrics"]
        self.assertEqual({name: m["last_fields"] for name, m in metrics.items()}, wanted)

    def test_late_events_a_merge_an_unlink_and_an_erasure(self):
        c, tea = self.cluster, {"amount": 12.5, "category": "茶"}
        self.send("ann", 20, "order", **tea)
        self.send("ann", 10, "order", amount=99, category="late")
        self.send("ann", 50, "view", category="shoes")
        self.expect("ann", order=tea, view={"category": "shoes"})

        self.send("bob", 30, "order", amount=7)
        self.send("bob", 40, "view", category="hats")
        for who in ("ann", "bob"):
            c.events([{"message_id": "link-" + who, "ids": {"tmall": who, "phone": "13900010001"}, "source": "shop"}])
        self.send("bob", 25, "order", amount=98, category="late")
        self.expect("ann", order={"amount": 7}, view={"category": "shoes"})
        self.send("bob", 60, "view")
        self.expect("ann", order={"amount": 7}, view={})

        c.ctl("unlink", "tmall:ann", "tmall:bob", "--yes")
        self.expect("ann", order=tea, view={"category": "shoes"})
        self.expect("bob", order={"amount": 7}, view={})

        c.ctl("erase", "tmall:bob", "--yes")
        self.assertIn("not found", c.ctl("get", "tmall:bob", check=False).stderr)
        self.expect("ann", order=tea, view={"category": "shoes"})
        c.ctl("check")
