"""A channel's age, first events, breakdowns by an event's field, measures in exports, and `get -`."""
import csv
import datetime
import glob
import io
import json
import os
import random
import subprocess
import unittest
from collections import Counter, namedtuple

from harness import BIN, PATIENT, WAIT_S, Cluster, SharedClusterTest

Order = namedtuple("Order", "age ts source category amount")
PEOPLE = 60
CATEGORIES = ["milk", 'a,"b)', "toys", None]


def zone_near_noon():
    """Not UTC, and hours away from midnight: the day does not move during the test."""
    hours = 12 - datetime.datetime.now(datetime.timezone.utc).hour or 3
    return f"Etc/GMT{-hours:+d}", datetime.timezone(datetime.timedelta(hours=hours))


class ConditionTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        name, zone = zone_near_noon()
        cls.midnight = datetime.datetime.now(zone).replace(hour=0, minute=0, second=0, microsecond=0)
        cls.cluster = Cluster(nodes=1, shards=3, timezone=name).start()
        cls.addClassCleanup(cls.cluster.stop)
        rng = random.Random(1)
        cls.orders = [[cls.order(rng) for _ in range(i % 6)] for i in range(PEOPLE)]
        events = [{"ids": {rng.choice(["member", "tmall"]): f"p{i}"}, "ts": o.ts, "source": o.source,
                   "event": {"name": "order", "amount": o.amount, **({"category": o.category} if o.category else {})}}
                  for i, orders in enumerate(cls.orders) for o in orders]
        rng.shuffle(events)
        links = [{"ids": {"member": f"p{i}", "tmall": f"p{i}"}, "source": "crm", "traits": {"city": f"c{i % 2}"}}
                 for i in range(PEOPLE)]
        cls.cluster.events(events)
        cls.cluster.events(links)
        cls.cluster.ctl("segment", "define", "fresh", "channel(douyin, 30d) and first(order) > 90d ago and count(order, 30d) > 0")

    @classmethod
    def order(cls, rng):
        """In the first or the last millisecond of its day."""
        age = rng.choice([1, 29, 30, 89, 90, 700])
        ts = int(cls.midnight.timestamp() - age * 86400) * 1000 + rng.choice([0, 86399999])
        return Order(age, ts, rng.choice(["douyin", "pos"]), rng.choice(CATEGORIES), rng.randrange(1, 400) / 4)

    def date(self, age):
        return (self.midnight - datetime.timedelta(days=age)).date().isoformat()

    def check_counts(self):
        def seen(orders, days):
            return any(o.source == "douyin" and o.age < days for o in orders)

        for expr, holds in {
            "channel(crm, 1d)": lambda orders: True,
            "channel(douyin, 30d)": lambda orders: seen(orders, 30),
            "channel(douyin, 701d) and not channel(douyin, 90d)": lambda orders: seen(orders, 701) and not seen(orders, 90),
            f"first(order) = {self.date(700)}": lambda orders: any(o.age == 700 for o in orders),
            "segment(fresh)": lambda orders: seen(orders, 30) and all(o.age < 90 for o in orders),
        }.items():
            expected = sum(map(holds, self.orders))
            self.assertGreater(expected, 0, expr)
            self.assertEqual(self.cluster.count(expr), expected, expr)

    def test_conditions_hold_after_merges_in_live_saved_and_rebuilt_indexes(self):
        c = self.cluster
        self.check_counts()
        for rebuild in (False, True):
            c.terminate("node-1")
            saved = glob.glob(f"{c.folder}/data/*/shard-*/index")
            self.assertEqual(len(saved), 3)
            for path in saved if rebuild else []:
                os.remove(path)
            c.start_node(1)
            c.wait_serving()
            self.check_counts()

    def test_explain_names_the_terms(self):
        out = self.cluster.ctl("count", "segment(fresh)", "--explain").stdout
        self.assertIn("channel(douyin, 30d)", out)
        self.assertIn("first(order) >= 89d ago", out)

    def test_get_shows_the_first_event(self):
        out = self.cluster.ctl("get", "-", "--json", data="".join(f"tmall:p{i}\n" for i in range(PEOPLE))).stdout
        got = [json.loads(line)["metrics"].get("order", {}) for line in out.splitlines()]
        for end, pick in (("first", min), ("last", max)):
            self.assertEqual([g.get(end) for g in got], [pick((o.ts for o in orders), default=None) for orders in self.orders])

    def test_breakdown_counts_a_person_once_for_each_value(self):
        for by, days in (("order.category(30d), city", 30), ("order.category,city", 400)):
            expected = Counter((value, f"c{i % 2}") for i, orders in enumerate(self.orders)
                               for value in {o.category for o in orders if o.age < days and o.category} or [None])
            groups = self.cluster.json("breakdown", "true", "--by", by)["groups"]
            self.assertEqual({(g["value"], g["value2"]): g["count"] for g in groups}, expected)

    def test_breakdown_by_channels_and_tags(self):
        def groups(expr, by):
            return {(g["value"], g.get("value2")): g["count"]
                    for g in self.cluster.json("breakdown", expr, "--by", by)["groups"]}

        tags = [[f"t{n}" for n in (2, 3) if i % n == 0] for i in range(PEOPLE)]
        self.cluster.events([{"ids": {"member": f"p{i}"}, "source": "crm", "tags": t} for i, t in enumerate(tags)])
        channels = [{"crm"} | {o.source for o in orders} for orders in self.orders]
        self.assertEqual(groups("true", "tags"), Counter((tag, None) for own in tags for tag in own or [None]))
        self.assertEqual(groups("true", "city,channels"),
                         Counter((f"c{i % 2}", channel) for i, own in enumerate(channels) for channel in own))
        self.assertEqual(groups("city = c1", "channels,tags"),
                         Counter((channel, tag) for i in range(1, PEOPLE, 2) for channel in channels[i]
                                 for tag in tags[i] or [None]))

    def test_export_has_measures(self):
        fields = ["count(order, 30d)", "sum(order.amount, 90d)", "first(order)", "last(order)",
                  r'count(order where category in ("a,\"b)", "no such category at all"), 400d)']
        args = ("export", "true", "--fields", ", ".join(fields), "--ids", "member")
        expected = {f"p{i}": [sum(o.age < 30 for o in orders), sum(o.amount for o in orders if o.age < 90),
                              min((self.date(o.age) for o in orders), default=None),
                              max((self.date(o.age) for o in orders), default=None),
                              sum(o.age < 400 and o.category == CATEGORIES[1] for o in orders)]
                    for i, orders in enumerate(self.orders)}
        rows = map(json.loads, self.cluster.ctl(*args).stdout.splitlines())
        self.assertEqual({r["ids"]["member"][0]: [r[f] for f in fields] for r in rows}, expected)
        head, *rows = csv.reader(io.StringIO(self.cluster.ctl(*args, "--format", "csv").stdout))
        self.assertEqual(head, ["one_id", *fields, "member"])
        self.assertEqual({r[6]: [int(r[1]), float(r[2]), r[3] or None, r[4] or None, int(r[5])] for r in rows}, expected)

    def test_mistakes_are_named(self):
        for command, option, value, text in (
                ("export", "--fields", "city,count(order, 401d)", "field 2: column 14: expected a window of at most 400d"),
                ("export", "--fields", "count(order,city", "field 1: column 13"),
                ("breakdown", "--by", "order.amount", "expected an enum field"),
                ("breakdown", "--by", "order.category,30d", "such as order.category(30d)")):
            out = self.cluster.ctl(command, "true", option, value, check=False)
            self.assertEqual((out.returncode, out.stdout), (1, ""))
            self.assertIn(text, out.stderr)


class GetManyTest(SharedClusterTest):
    options = {"nodes": 2, "shards": 4}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.events([{"ids": {"member": f"p{i}"}} for i in range(PEOPLE)])
        cls.command = [f"{BIN}/oneidctl", "get", "-", "--json", "-c", cls.cluster.file, *PATIENT]

    def test_answers_come_in_the_order_of_the_keys(self):
        names = random.Random(2).choices([f"p{i}" for i in range(PEOPLE)], k=2500)
        out = self.cluster.ctl("get", "-", *PATIENT, data="\n".join(f"member:{n}" for n in names))
        for label in ("key", "identities"):
            self.assertEqual([line.split(":")[1] for line in out.stdout.splitlines() if line.startswith(label)], names)

    def test_bad_lines_are_named_and_do_not_end_the_run(self):
        one = self.cluster.json("get", "member:p1")["one_id"]
        lines = [(b"\xef\xbb\xbfmember:p1", one), (b"", None), (b" \t", None), (b"member:secret", "not_found"),
                 (b"secret", "invalid"), (b"nons:secret", "invalid"), (b"member:", "invalid"), (b":secret", "invalid"),
                 (b"member:p1\0secret", "invalid"), (b"member:\xff", "invalid"), (b"phone:secret", "invalid"),
                 (b"member:" + b"ab" * 1000, "invalid"), (b"x" * 400000, "invalid"), (b"0" * 16, "invalid"),
                 (b"f" * 16, "not_found"), (f" {one}\t".encode(), one)]
        out = subprocess.run(self.command + ["--in-flight", "3"], input=b"\r\n".join(line for line, _ in lines),
                             capture_output=True, timeout=WAIT_S)
        expected = [(n, answer) for n, (_, answer) in enumerate(lines, 1) if answer]
        self.assertEqual([(r["line"], r.get("error") or r["one_id"]) for r in map(json.loads, out.stdout.splitlines())], expected)
        for n, answer in expected:
            self.assertEqual(f"line {n}: ".encode() in out.stderr, answer != one)
        self.assertNotIn(b"secret", out.stderr)
        self.assertEqual(out.returncode, 1)

    def test_a_key_is_answered_before_the_input_ends(self):
        with subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as p:
            for key in ("member:p1", "member:p2"):
                print(key, file=p.stdin, flush=True)
                self.assertEqual(json.loads(p.stdout.readline())["key"], key)
        self.assertEqual(p.returncode, 0)

    def test_a_silent_cluster_ends_the_run_and_is_not_taken_for_unknown_keys(self):
        down = Cluster(nodes=1)
        self.addCleanup(down.stop)
        out = down.ctl("get", "-", "--json", "--deadline", "100", data="member:p1\n" * 5000, check=False)
        self.assertEqual((out.returncode, out.stdout), (1, ""))
        self.assertIn("from line 1 on", out.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
