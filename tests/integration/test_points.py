"""Points are spent once, expire, and have statements."""
import collections
import json
import os
import subprocess
import time
import unittest

from harness import BIN, PATIENT, SCHEMA, WAIT_S, Cluster, ClusterTest, SharedClusterTest
from marks import heavy, optimised, promise

PLAIN = "  - {name: points, type: counter}\n"
with open(os.path.join(os.path.dirname(__file__), "../../cluster.yml"), encoding="utf-8") as shipped:
    SHIPPED = next(line for line in shipped if "{name: points," in line)
POINTS_SCHEMA = SCHEMA.replace(PLAIN, SHIPPED)


def days_ago(n):
    return int(time.time() - n * 86400) * 1000


def account(cluster, key):
    return cluster.json("points", key)["counters"]["points"]


def amounts(rows):
    return [row["amount"] for row in rows]


@promise("points")
class PointsTest(SharedClusterTest):
    """Each test has people of its own."""

    options = {"nodes": 1, "shards": 3, "schema": POINTS_SCHEMA}

    def send(self, events):
        """The summary, and the rejected lines."""
        path = os.path.join(self.cluster.folder, "rejects")
        out = self.cluster.events(events, deadline=(*PATIENT, "--json", "--rejects", path), check=False)
        self.assertTrue(json.loads(out.stdout)["complete"], out.stderr)
        with open(path, encoding="utf-8") as f:
            return json.loads(out.stdout), [json.loads(line) for line in f]

    def test_points_of_last_year_are_gone(self):
        c = self.cluster
        c.events([{"message_id": f"earn-{n}", "source": "till", "ids": {"phone": "13900140001"}, "ts": days_ago(age), "add": {"points": n}}
                  for n, age in [(100, 408), (30, 18)]])
        self.assertEqual(c.json("get", "phone:13900140001")["counters"]["points"], 30)
        self.assertEqual(c.count("channel(till) and points = 30 and expiring(points, 400d) = 30 and expiring(points, next_month) = 0"), 1)
        row = json.loads(c.ctl("export", "channel(till)", "--fields", "points,expiring(points, 400d)").stdout)
        self.assertEqual((row["points"], row["expiring(points, 400d)"]), (30, 30))
        got = account(c, "phone:13900140001")
        self.assertEqual((got["balance"], got["carried"], amounts(got["lots"])), (30, 0, [30]))
        self.assertCountEqual([(e["amount"], e["expired"], e.get("source"), e.get("message_id")) for e in got["entries"]],
                              [(100, False, "till", "earn-100"), (-100, True, None, None), (30, False, "till", "earn-30")])
        self.assertRegex(c.ctl("points", "phone:13900140001").stdout, r"\+30 +\d+ +till +earn-30\n")

    def test_one_of_five_gifts_is_paid_and_copies_change_nothing(self):
        ids = {"phone": "13900150001"}
        events = [{"message_id": f"m{i}", "ids": ids, "add": {"points": -100 if i else 100}} for i in range(6)]
        summary, rejected = self.send(events)
        self.assertEqual((summary["accepted"], summary["rejected"], summary["short"]), (2, 4, 4))
        self.assertEqual({(r["counter"], r["balance"]) for r in rejected}, {("points", 0)})
        self.send([{"message_id": "more", "ids": ids, "add": {"points": 500}}])
        summary, rejected = self.send(events)
        self.assertEqual((summary["duplicates"], summary["short"], rejected[0]["balance"]), (2, 4, 500))
        self.assertEqual(amounts(account(self.cluster, "phone:13900150001")["entries"]), [100, -100, 500])

    def test_a_spend_keeps_its_place_among_the_lines_of_its_person(self):
        events = []
        for i in range(100):
            card, phone = {"member": f"place{i}"}, {"phone": f"1390016{i:04}"}
            lines = [(card, {"add": {"points": 60}}), (phone, {"add": {"points": 40}}), ({**card, **phone}, {}),
                     (card, {"spend": {"points": 90}}), (phone, {"spend": {"points": 11}}), (card, {"add": {"points": 7}}),
                     (phone, {"spend": {"points": 17}, "tags": ["placed"]})]
            events += [{"message_id": f"place{i}-{k}", "ids": ids, **part} for k, (ids, part) in enumerate(lines)]
        _, rejected = self.send(events)
        self.assertCountEqual([(r["line"], r["balance"]) for r in rejected], [(7 * i + 5, 10) for i in range(100)])
        self.assertEqual(self.cluster.count("tag(placed) and points = 0"), 100)

    def test_a_spend_waits_for_an_identity_that_only_the_cluster_has_linked(self):
        people = [({"member": f"linked{i}"}, {"phone": f"1390017{i:04}"}) for i in range(100)]
        self.send([{"message_id": "link", "ids": {**card, **phone}} for card, phone in people])
        events = []
        for i, (card, phone) in enumerate(people):
            events += [{"message_id": "earn", "ids": {"openid": f"linked{i}"}, "add": {"points": 5}},
                       {"message_id": "join", "ids": {"openid": f"linked{i}", **phone}},
                       {"message_id": "spend", "ids": card, "spend": {"points": 5}}]
        self.assertEqual(self.send(events)[0]["accepted"], 300)

    def test_a_spend_waits_for_the_waiting_lines_of_an_identity_that_only_the_cluster_has_linked(self):
        people = [({"member": f"mixed{i}"}, {"phone": f"1390018{i:04}"}) for i in range(30)]
        self.send([{"message_id": "link", "ids": {**card, **phone}} for card, phone in people])
        events = []
        for card, phone in people:
            lines = [(card, "add", 5), (card, "spend", 5), (card, "add", 7), (phone, "spend", 7)]
            events += [{"message_id": f"line{k}", "ids": ids, verb: {"points": n}} for k, (ids, verb, n) in enumerate(lines)]
        summary, _ = self.send(events)
        self.assertEqual((summary["accepted"], summary["short"]), (120, 0))

    def test_a_spend_that_does_not_fit_is_never_left_out(self):
        ids = {"member": "picky"}
        self.send([{"message_id": "first", "ids": ids, "add": {"points": 9}}])
        parts = [{"spend": s} for s in (5, [5], "5", {"pionts": 5}, {"city": 5})]
        parts += [{"spend": {"points": n}} for n in (-5, 1.5, "five", None, True, {}, [5], 10 ** 13, 10 ** 30)]
        parts += [{"add": {"points": n}} for n in (-1.5, "-5 points", -2 ** 63)]
        summary, _ = self.send([{"ids": ids, "tags": ["gift"], **part} for part in parts])
        self.assertEqual((summary["rejected"], summary["short"]), (len(parts), 0))
        self.assertEqual(self.cluster.count("tag(gift)"), 0)


class DeclarationTest(ClusterTest):
    options = {"nodes": 1, "shards": 2}

    def declare(self, old, new):
        with open(self.cluster.file, encoding="utf-8") as f:
            text = f.read()
        with open(self.cluster.file, "w", encoding="utf-8") as f:
            f.write(text.replace(old, new))
        return self.cluster.ctl("schema", "apply", "--yes", check=False)

    def test_expiry_is_turned_on_for_a_counter_with_balances(self):
        c, ids = self.cluster, {"member": "a"}
        c.events([{"message_id": "old", "ids": ids, "ts": days_ago(900), "add": {"points": 70}}])
        self.assertIn("Present balances never expire", self.declare(PLAIN, SHIPPED).stdout)
        c.events([{"message_id": "new", "ids": ids, "add": {"points": 50}}])
        c.events([{"message_id": "gift", "ids": ids, "spend": {"points": 20}}])
        self.assertEqual(self.declare(SHIPPED, PLAIN).returncode, 1)
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        got = account(c, "member:a")
        self.assertEqual((got["balance"], got["carried"], amounts(got["entries"]), amounts(got["lots"])), (100, 0, [70, 50, -20], [30]))
        self.assertEqual(c.count("points = 100 and expiring(points, 400d) = 30"), 1)

    def test_points_wait_while_the_schema_says_so(self):
        c, ids = self.cluster, {"member": "a"}
        waiting = SHIPPED.replace("ledger: true", "ledger: true, pending_days: 14")

        def counts(text):
            c.wait(lambda: c.ctl("count", text, check=False).returncode == 0, "the index is rebuilt")
            self.assertEqual(c.count(text), 1)

        c.events([{"message_id": "old", "ids": ids, "add": {"points": 70}}])
        self.assertEqual(self.declare(PLAIN, waiting).returncode, 0)
        c.events([{"message_id": "new", "ids": ids, "add": {"points": 50}, "last_day": "9999-12-31"}])
        counts("points = 70 and pending(points) = 50")
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        counts("points = 70 and pending(points) = 50")
        got = account(c, "member:a")
        self.assertEqual((got["balance"], got["pending"], got["carried"], got["lots"]), (70, 50, 0, []))
        self.assertEqual([(e["amount"], e.get("pending")) for e in got["entries"]], [(70, None), (50, None), (-50, True)])
        self.assertIn(f"50 pending, usable from {got['entries'][2]['day']}\n", c.ctl("points", "member:a").stdout)
        self.assertEqual(self.declare(waiting, SHIPPED).returncode, 0)
        counts("points = 120")
        self.assertEqual(account(c, "member:a")["lots"], [{"last_day": "9999-12-31", "amount": 50}])
        c.ctl("check")


@optimised
@heavy
class CrowdTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(replicas=3, routers=2, schema=POINTS_SCHEMA, secure=False).start()
        self.addCleanup(self.cluster.stop)

    def rush(self, key, spenders, links=(), victim=None):
        """The links and a spend for each of `spenders` at once; exactly one is paid."""
        c = self.cluster
        events = [{"ids": {"openid": ids}} for ids in links]
        events += [{"ids": {"openid": ids}, "spend": {"points": 100}, "event": "order"} for ids in spenders]
        lines = "".join(json.dumps({"message_id": f"rush{i}", **e}) + "\n" for i, e in enumerate(events))
        pid = c.processes[victim].pid if victim else 0
        out = subprocess.run([f"{BIN}/oneid-test-crowd", str(pid), str(len(links) + 20), *c.router_ends], input=lines, text=True,
                             stdout=subprocess.PIPE, check=True, timeout=2 * WAIT_S).stdout.splitlines()
        if victim:
            c.kill(victim)
        self.assertEqual(collections.Counter(line.split(":")[0] for line in out), {"ok": len(links) + 1, "insufficient balance": 499})
        got = account(c, key)
        self.assertEqual([e["message_id"] for e in got["entries"] if e["amount"] < 0], [f"rush{out.index('ok: 0', len(links))}"])
        self.assertEqual((got["balance"], c.json("get", key)["metrics"]["order"]["count"]), (0, 1))

    def test_one_of_five_hundred_clients_spends_the_points(self):
        c = self.cluster
        c.events([{"ids": {"openid": "alone"}, "add": {"points": 100}}])
        self.rush("openid:alone", 500 * ["alone"])

        # Twelve people on all shards become one. Only the last two together can pay, and they are the ones that move.
        names = [f"part{i}" for i in range(12)]
        c.events([{"message_id": name, "ids": {"openid": name}} for name in names[:-2]])
        c.events([{"message_id": name, "ids": {"openid": name}, "add": {"points": 50}} for name in names[-2:]])
        spenders = [names[-2:] if i % 5 == 0 else names[i % 12] for i in range(500)]
        self.rush("openid:part0", spenders, links=list(zip(names, names[1:])), victim="node-2")
        c.start_node(2)
        c.wait(lambda: c.ctl("check", check=False).returncode == 0, "the books balance")
        self.assertEqual((c.count("true"), c.count("points = 0")), (2, 2))


if __name__ == "__main__":
    unittest.main(verbosity=2)
