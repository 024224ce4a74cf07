"""Branches and variants in a cluster: their review, their run and their edits."""
import json
import unittest

from automating import AutomatedCluster
from harness import PATIENT, SharedClusterTest

PEOPLE = [f"member:t{i}" for i in range(40)]


def definition(share):
    return {"title": "春季回访", "when": "tag(spring)", "from": "start", "budget": {"points": 10000}, "steps": [
        {"name": "offer", "variants": {
            "A": {"share": share, "steps": [{"name": "big", "add": {"points": 30}}]},
            "B": {"share": 100 - share, "steps": [{"name": "small", "add": {"points": 20}}]}}},
        {"name": "rich", "branch": "points >= 30", "then": [{"name": "call", "post": "sms", "service": True}]}]}


class TreeTest(SharedClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = AutomatedCluster()
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start()

    def define(self, share, *flags):
        return self.cluster.automation("define", "spring", "-", *flags, data=json.dumps(definition(share)))

    def wait_for(self, people, kind="automation", name="spring"):
        """The figures by step, once so many have finished."""
        steps = {}

        def have_finished():
            shown = self.cluster.json(kind, "show", name, *PATIENT)
            steps.update((s["name"], s) for s in shown["steps"])
            return shown["entered"] == people and not any(s["waiting"] for s in steps.values())

        self.cluster.wait(have_finished, f"{people} have finished")
        return steps

    def test_each_person_takes_the_foreseen_variant_and_one_branch(self):
        c = self.cluster
        c.send(PEOPLE, tags=["spring"])
        dry = self.define(50, "--dry-run")
        a, b, then, other = (choice["people"] for choice in dry["choices"])
        self.assertEqual((a + b, then, other, dry["points"]), (40, 0, 40, 40 * 30))
        self.assertGreater(min(a, b), 0)

        self.define(50)
        steps = self.wait_for(40)
        self.assertEqual(steps["offer"]["choices"], [{"name": "A", "people": a}, {"name": "B", "people": b}])
        self.assertEqual([s["done"] for s in steps.values()], [40, a, b, 40, a])
        rich = sorted(who for who, points in zip(PEOPLE, c.points(*PEOPLE), strict=True) if points == 30)
        self.assertEqual(c.receiver.reached("spring/"), rich)
        text = c.ctl("automation", "show", "spring").stdout
        for line in ("春季回访", "then > call", f"step offer: {a} took A, {b} took B", f"{30 * a + 20 * b} given"):
            self.assertIn(line, text)

        self.define(100)
        c.send([f"member:late{i}" for i in range(10)], tags=["spring"])
        self.assertEqual([choice["people"] for choice in self.wait_for(50)["offer"]["choices"]], [a + 10, b])

    def test_a_campaign_has_the_same_figures(self):
        c, tree = self.cluster, definition(50)
        c.send([f"member:c{i}" for i in range(40)], tags=["autumn"])
        data = json.dumps({"audience": "tag(autumn)", "at": "now", "steps": tree["steps"], "budget": tree["budget"]})
        dry = c.json("campaign", "define", "autumn", "-", "--dry-run", *PATIENT, data=data)
        a, b, *_ = (choice["people"] for choice in dry["choices"])
        self.assertEqual((dry["begin"], a + b), (40, 40))
        c.ctl("campaign", "define", "autumn", "-", *PATIENT, data=data)
        steps = self.wait_for(40, "campaign", "autumn")
        self.assertEqual([(s["done"], s["waiting"]) for s in steps.values()], [(n, 0) for n in (40, a, b, 40, a)])
        shown = c.json("campaign", "show", "autumn", *PATIENT)
        self.assertEqual((shown["entered"], shown["points"]), (40, 30 * a + 20 * b))

    def test_a_message_brings_its_event_which_nobody_else_may_send(self):
        c = self.cluster
        c.define("note", "tag(note)", [{"name": "text", "post": "sms", "service": True, "template": "T1"}])
        self.assertEqual(c.total("count(message where automation = note)"), 0)
        refused = c.events([{"ids": {"member": "x"}, "event": {"name": "message", "key": "k"}}], check=False)
        self.assertIn("is built in", refused.stdout + refused.stderr)


if __name__ == "__main__":
    unittest.main()
