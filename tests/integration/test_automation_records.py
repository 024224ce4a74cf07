"""The records of steps through undos and unlinks. No gateway runs here: the tests send the records."""
import json
import time
import unittest

from harness import PATIENT, Cluster, SharedClusterTest

SCHEMA = """identities: [{name: member, limit: 1}, {name: tmall, limit: 5}]
traits: [{name: points, type: counter, min: 0, expires: {months: 12}, ledger: true}]
"""
STEPS = [{"name": "gift", "add": {"points": 100}}, {"name": "more", "wait": "7d", "tag": ["more"]}]


def message(number, who, *tags, **ids):
    return {"message_id": f"m{number}", "ids": {"member": who, **ids}, "tags": tags}


class RecordsTest(SharedClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start()
        for name, when in (("listed", "tag(listed)"), ("all", "has(member)")):
            cls.cluster.ctl("automation", "define", name, "-", *PATIENT,
                            data=json.dumps({"when": when, "from": "start", "steps": STEPS}))

    def give(self, who, name="listed", state="open", **more):
        event = {"name": "step", "key": f"{name}/gift/ever", "automation": name, "step": "gift", "outcome": "done",
                 "group": "treated", "state": state, "run": 0, "points": 100}
        row = {"one_id": self.cluster.json("get", who)["one_id"], "source": "automation", "event": event,
               "counters": {"points": 100}, "tags": ["given"], **more}
        self.cluster.events([row], deadline=(*PATIENT, "--no-undo"))

    def keys(self, who):
        return sorted(item["key"] for item in self.cluster.json("history", who, "--event", "step")["items"])

    def test_an_undo_ends_only_the_runs_that_its_import_has_begun(self):
        c = self.cluster
        c.events([message(1, "right", "listed"), *(message(1, who) for who in ("mistaken", "early", "finished"))],
                 deadline=(*PATIENT, "--no-undo"))
        self.give("member:early", ts=int(time.time() - 3600) * 1000)
        rows = [message(2, who, "listed") for who in ("right", "mistaken", "early", "finished", "invented")]
        rows.append(message(2, "half", "listed", tmall="half"))
        wrong = json.loads(c.events(rows, deadline=(*PATIENT, "--json")).stdout)["import"]["id"]
        for who in ("right", "mistaken", "invented", "half"):
            self.give(f"member:{who}")
        self.give("member:mistaken", "all")
        self.give("member:finished", state="ended")
        c.events([{"message_id": "m3", "ids": {"tmall": "half"}}])
        c.ctl("automation", "pause", "listed", *PATIENT)
        preview = c.json("import", "undo", wrong, "--yes", *PATIENT)["preview"]
        self.assertEqual((preview["people_gone"], preview["counters"]), (1, {"points": 400}))
        self.assertEqual(self.keys("member:mistaken"), ["all/gift/ever", "listed/gift/ever"])
        self.assertEqual([c.json("get", f"member:{who}")["counters"]["points"]
                          for who in ("right", "mistaken", "early", "finished")], [100, 100, 100, 0])
        for who in ("right", "early", "finished"):
            self.assertEqual(self.keys(f"member:{who}"), ["listed/gift/ever"])
        self.assertEqual(self.keys("tmall:half"), [])
        self.assertNotEqual(c.ctl("get", "member:invented", check=False).returncode, 0)
        self.assertEqual(c.count("count(step where outcome = taken_back and state = ended) = 1"), 2)
        c.ctl("automation", "pause", "all", *PATIENT)  # or the check misses a gateway after some seconds
        c.ctl("check", *PATIENT)
        c.ctl("automation", "resume", "all", *PATIENT)

    def test_a_step_is_remembered_for_decades(self):
        c = self.cluster
        c.events([message(1, who, "old") for who in ("served", "unserved")])
        self.give("member:served", "all", "ended", ts=int(time.time() - 20 * 366 * 86400) * 1000)
        definition = json.dumps({"when": "tag(old)", "from": "start", "steps": STEPS})
        answer = c.json("automation", "define", "all", "-", "--dry-run", *PATIENT, data=definition)
        self.assertEqual((answer["matching"], answer["begin"]), (2, 1))
        self.assertEqual(c.count('tag(old) and last(step.outcome where automation = "all") = "done"'), 1)

    def test_each_side_of_an_unlink_takes_a_step_once(self):
        c, sides = self.cluster, ("member:two", "tmall:two")
        c.events([message(1, "two", tmall="two")])
        self.give(sides[0])
        c.ctl("unlink", *sides, "--yes", *PATIENT)
        for who in sides * 2:
            self.give(who)
            self.assertEqual(c.json("get", who)["counters"], {"points": 100})


if __name__ == "__main__":
    unittest.main()
