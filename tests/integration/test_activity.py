"""The cluster's daily activity, against an independent count of a seeded stream."""
import collections
import concurrent.futures
import datetime
import json
import os
import random
import shutil
import subprocess
import time
import unittest

from described import Described
from harness import WAIT_S, Cluster
from outsider import PYTHON, python_environment
from test_restore import ArchiveCase

PROGRAM = "import json, sys, oneid; print(json.dumps(oneid.Client(sys.argv[1]).activity(days=400)))"
NAMESPACES = ("member", "unionid", "openid", "tmall", "douyin")
CHANNELS = ("app", "tmall", "门店-1", None)


def zone_at_noon():
    """A zone whose day cannot end during a test, and its present time."""
    hours = 12 - time.gmtime().tm_hour
    return f"Etc/GMT{-hours:+d}", datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=hours)))


class Model:
    """People as sets of identities, and [events, new members, merges] for each day and channel."""

    def __init__(self, today):
        self.today, self.people = today, []
        self.figures = collections.defaultdict(lambda: [0, 0, 0])

    def add(self, event):
        ids = set(event["ids"].items())
        known = [person for person in self.people if person & ids]
        self.people = [person for person in self.people if not person & ids] + [ids.union(*known)]
        day = min(datetime.date.fromisoformat(event["ts"][:10]), self.today)
        if (self.today - day).days < 400:
            figures = self.figures[str(day), event.get("source")]
            figures[0] += 1
            figures[1] += not known
            figures[2] += max(len(known) - 1, 0)


def figures_of(rows):
    return {(day, channel): figures for day, channel, *figures, _ in rows if any(figures)}


class ActivityTest(unittest.TestCase):
    def setUp(self):
        zone, now = zone_at_noon()
        self.model, self.rng = Model(now.date()), random.Random(12)
        self.cluster = Cluster(nodes=1, shards=4, routers=2, gateways=1, secure=False, timezone=zone, sources={
            "all": ("key-of-all", "read"), "plain": ("no-channels", "read", None, "mask: [channels]"),
            "shy": ("no-orders", "read", None, 'mask: ["event:order"]')})
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def event(self, person, wave):
        rng = self.rng
        day = self.model.today - datetime.timedelta(rng.choice([-1, 0, 0, 1, 399, 400, 1000, rng.randrange(400)]))
        channel = rng.choice(CHANNELS)
        return {"message_id": f"{person}-{wave}", "ts": f"{day}T00:30:00", **({"source": channel} if channel else {}),
                "ids": {ns: f"{ns}{person}" for ns in rng.sample(NAMESPACES, rng.choice([1, 1, 2, 3]))},
                "event": {"name": "order", "amount": 1}}

    def rows(self):
        return self.cluster.json("activity", "--days", "400")["rows"]

    def expect_the_model(self):
        self.cluster.wait(lambda: sum(row[2] for row in self.rows()) >= sum(f[0] for f in self.model.figures.values()),
                          "the routers have reported")
        self.assertEqual(figures_of(self.rows()), self.model.figures)

    def send_waves(self, waves):
        """A wave has one new event of each person, so its figures do not depend on the order."""
        earlier = []
        for wave in waves:
            events = [self.event(person, wave) for person in range(120)]
            mixed = self.rng.sample(events + earlier[::3], len(events) + len(earlier[::3]))
            with concurrent.futures.ThreadPoolExecutor() as pool:
                list(pool.map(lambda r, all_=mixed: self.cluster.events(all_[r::2], router=r + 1), (0, 1)))
            for event in events:
                self.model.add(event)
            earlier = events

    def test_the_figures_are_those_of_the_stream(self):
        c, today = self.cluster, str(self.model.today)
        self.assertEqual(c.json("activity", "--days", "1"), {
            "columns": ["day", "channel", "events", "new_members", "merges", "incomplete"],
            "rows": [[today, None, 0, 0, 0, 0]]})
        self.send_waves(range(3))
        self.assertEqual(c.count("true"), len(self.model.people))
        self.expect_the_model()

        refused = [{"ids": {"member": "poor"}, "source": "app", "counters": {"points": "many"}}]
        self.assertNotEqual(c.events(refused, check=False).returncode, 0)
        c.ctl("update", "true", "--tag", "seen", "--job", "all")
        self.send_waves(range(3, 5))
        c.terminate("router-1", "router-2")  # at once: they have counts to report
        c.terminate("node-1")
        c.start_node(1)
        c.start_router(1)
        c.start_router(2)
        c.wait_serving()
        self.expect_the_model()
        self.assertGreater(sum(figures[2] for figures in self.model.figures.values()), 30)

        c.events([{"ts": f"{today}T00:30:00", "ids": {ns: "apart"}} for ns in ("tmall", "douyin")])
        c.ctl("link", "tmall:apart", "douyin:apart", "--yes")
        for column, n in enumerate([2, 2, 1]):
            self.model.figures[today, None][column] += n
        c.wait(lambda: figures_of(self.rows()) == self.model.figures, "the link by hand counts, without a channel")
        c.ctl("check")
        self.check_programs(self.rows())

    def check_programs(self, rows):
        c, api = self.cluster, Described(self.cluster.gateway_ports[0], "key-of-all")
        self.assertEqual(len({row[0] for row in rows}), 400)
        self.assertEqual(api.get("/v1/activity?days=400")["rows"], rows)
        self.assertEqual(len({row[0] for row in api.get("/v1/activity")["rows"]}), 30)
        self.assertIn("门店-1", c.http("GET", "/v1/activity?format=csv", key="key-of-all").body.decode())
        api.call("GET", "/v1/activity?days=401", status=400)
        self.assertLessEqual(api.operations_of("activity"), api.succeeded)

        plain = api.get("/v1/activity?days=400", key="no-channels")["rows"]
        self.assertEqual([row[1] for row in plain], [None] * 400)
        self.assertEqual(sum(row[2] for row in plain), sum(row[2] for row in rows))
        shy = api.get("/v1/activity?days=400", key="no-orders")["rows"]
        self.assertEqual({row[2] for row in shy}, {None})
        self.assertEqual([row for row in shy if row[1]],
                         [[*row[:2], None, *row[3:]] for row in rows if row[1] and any(row[3:5])])

        out = subprocess.run([PYTHON, "-c", PROGRAM, c.router_ends[0]], env=python_environment(), capture_output=True,
                             text=True, timeout=WAIT_S, check=True)
        self.assertEqual([list(row.values()) for row in json.loads(out.stdout)], rows)


class ErasedChannelTest(ArchiveCase):
    def expect(self, c, figures, what):
        c.wait(lambda: {row[1]: row[2:5] for row in c.json("activity", "--days", "1")["rows"]} == figures, what)

    def test_an_erase_takes_the_name_and_a_restore_keeps_the_figures(self):
        c = self.new_cluster(nodes=1, shards=2, secure=False, folder=self.top, timezone=zone_at_noon()[0]).start()
        c.events([{"ids": {"member": f"m{i}"}, "source": "app"} for i in range(5)] +
                 [{"ids": {"member": name}, "source": f"guide-{name}"} for name in ("li", "wu")])
        self.expect(c, {"app": [5, 5, 0], "guide-li": [1, 1, 0], "guide-wu": [1, 1, 0]}, "all have counted")
        c.ctl("erase", "member:li", "--yes")
        self.assertEqual([row[1:3] for row in c.json("activity", "--days", "1")["rows"]],
                         [["app", 5], ["guide-wu", 1], [None, 1]])

        self.backup(c, "run")
        self.wipe(c)
        shutil.rmtree(os.path.join(c.folder, "data"))
        self.restore(c)
        c.start()
        c.events([{"ids": {"member": "late"}, "source": "app"}])
        self.expect(c, {"app": [6, 6, 0], "guide-wu": [1, 1, 0], None: [1, 1, 0]}, "the figures go on")
        self.assert_clean(c)


class ShardAwayTest(unittest.TestCase):
    def test_only_a_missing_name_waits_for_the_shard(self):
        c = Cluster(nodes=2, shards=2, secure=False, timezone=zone_at_noon()[0])
        self.addCleanup(c.stop)
        c.start()
        c.events([{"ts": int(time.time() - 86400) * 1000, "ids": {"member": f"m{i}"}, "source": f"till{i}"}
                  for i in range(30)] + [{"ids": {"member": f"m{i}"}, "source": "app"} for i in range(30)])
        c.wait(lambda: sum(row[2] for row in c.json("activity", "--days", "2")["rows"]) == 60, "all have counted")
        c.kill(f"node-{c.json('status')['shards'][1]['leader']}")
        self.assertEqual([row[1:3] for row in c.json("activity", "--days", "1")["rows"]], [["app", 30]])
        out = c.ctl("activity", "--days", "2", "--json", "--deadline", "2000", check=False)
        rows = json.loads(out.stdout)["rows"]
        self.assertEqual((out.returncode, sum(row[2] for row in rows)), (1, 60))
        self.assertIn("partial", out.stderr)
        self.assertIn(None, [row[1] for row in rows])
