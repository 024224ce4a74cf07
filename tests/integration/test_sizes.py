"""The daily sizes of saved segments, while the nodes' clocks go from midnight to midnight."""
import datetime
import json
import os
import shutil
import subprocess
import time
import unittest

from described import Described
from harness import WAIT_S, Cluster, faketime_library, with_clock, write_clock
from marks import heavy, long_form, unsanitized
from outsider import PYTHON, python_environment
from test_days import DAY_S
from test_restore import ArchiveCase

PROGRAM = "import json, sys, oneid; print(json.dumps(oneid.Client(sys.argv[1]).segment_sizes('vips', days=1)))"


class TravellingCluster(Cluster):
    """Day 0 is the real one, and all nodes share a clock."""

    def __init__(self, **options):
        super().__init__(timezone="UTC", **options)
        self.first = int(time.time()) // DAY_S
        self.clock = os.path.join(self.folder, "clock")
        self.go_to(1, 3600)

    def command(self, key, args):
        return with_clock(args, self.clock) if key.startswith("node") else args

    def go_to(self, day, second):
        write_clock(self.clock, (self.first + day) * DAY_S + second - int(time.time()))

    def date(self, day):
        return str(datetime.date(1970, 1, 1) + datetime.timedelta(self.first + day))

    def sizes(self, *args):
        return self.json("segment", "sizes", *args)["rows"]

    def end_day(self, day, second, segments=1):
        """Segments are stored one by one, and a new one has no row until then."""
        self.go_to(day + 1, second)

        def is_counted():
            rows = self.sizes("--days", "1")
            return len(rows) >= segments and all(row[1] == self.date(day) and row[2] is not None for row in rows)

        self.wait(is_counted, f"day {day} is counted")


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class SizesTest(unittest.TestCase):
    def test_each_segment_gets_its_size_at_midnight(self):
        c = TravellingCluster(nodes=1, shards=2, routers=2, secure=False)
        self.addCleanup(c.stop)
        c.start()
        segments = {"buyers": ("count(order, 1d) >= 1", 4), "nobody": ("false", 0), "vips": ("tag(vip)", 3),
                    "新客": ("not segment(vips)", 2)}
        for name, (expr, _) in segments.items():
            c.ctl("segment", "define", name, expr)
        c.events([{"ts": f"{c.date(1)}T00:30:00", "ids": {"member": f"m{i}"}, "tags": ["vip"] * (i < 3),
                   **({"event": {"name": "order", "amount": 1}} if i else {})} for i in range(5)])
        c.end_day(1, 60, len(segments))
        self.assertEqual(c.sizes(), [[name, c.date(1), size, 0] for name, (_, size) in segments.items()])


@unsanitized
@heavy
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class SizesLongTest(unittest.TestCase):
    def test_each_day_has_its_size_or_is_unknown(self):
        c = TravellingCluster(nodes=3, shards=3, replicas=3, routers=2, gateways=1, secure=False,
                              sources={"all": ("key-of-all", "read"),
                                       "app": ("key-of-the-app", "read", None, "mask: [birth]")})
        self.addCleanup(c.stop)
        c.start()
        for name, expr in (("vips", "tag(vip) or birth < 1950-01-01"), ("buyers", "count(order, 1d) >= 1"),
                           ("old", "birth < 1950-01-01")):
            c.ctl("segment", "define", name, expr)
        c.events([{"ts": f"{c.date(1)}T00:30:00", "ids": {"member": f"m{i}"}, "tags": ["vip"] * (i < 7),
                   "event": {"name": "order", "amount": 1}} for i in range(20)])
        self.assertEqual(c.sizes("vips"), [])
        self.assertIn("no sizes yet", c.ctl("segment", "sizes").stderr)
        c.end_day(1, -4, 3)
        c.ctl("update", "true", "--tag", "vip", "--job", "all")
        c.end_day(2, 60)
        c.ctl("segment", "define", "vips", "tag(vip)")

        c.terminate(*list(c.processes))
        c.go_to(4, 3600)
        c.start()
        c.end_day(4, 60)
        vips = [["vips", c.date(day), *rest] for day, *rest in ((1, 7, 0), (2, 20, 0), (3, None, 0), (4, 20, 1))]
        self.assertEqual(c.sizes("vips"), vips)
        self.assertEqual([row[2] for row in c.sizes("buyers")], [20, 0, None, 0])
        self.assertEqual(c.ctl("segment", "sizes", "vips", "--days", "1", "--format", "csv").stdout.split(),
                         ["segment,day,members,redefined", f"vips,{c.date(4)},20,1"])
        self.assertIn("no such saved segment", c.ctl("segment", "sizes", "nobody", check=False).stderr)
        self.check_programs(c, vips)

        c.ctl("segment", "drop", "buyers")
        c.ctl("segment", "define", "buyers", "true")
        self.assertEqual(c.sizes("buyers"), [])
        self.assertEqual({f["code"] for f in c.json("check", check=False)["findings"]} - {"clock_off"}, set())
        for node in ("1", "2"):
            c.wait(lambda n=node: c.ctl("leader", "0", n, check=False).returncode == 0, "the leader changes")
            self.assertEqual(c.sizes("vips"), vips)

    def check_programs(self, c, vips):
        api = Described(c.gateway_ports[0], "key-of-all")
        self.assertEqual(api.get("/v1/segments/vips/sizes?days=2")["rows"], vips[2:])
        api.call("GET", "/v1/sizes?days=401", status=400)
        rows = api.get("/v1/sizes", key="key-of-the-app")["rows"]
        self.assertEqual({row[0] for row in rows}, {"buyers", "vips"})
        self.assertEqual([row[2] for row in rows if row[0] == "vips"], [None, None, None, 20])
        api.call("GET", "/v1/segments/old/sizes", key="key-of-the-app", status=404)
        out = subprocess.run([PYTHON, "-c", PROGRAM, c.router_ends[0]], env=python_environment(), capture_output=True,
                             text=True, timeout=WAIT_S, check=True)
        self.assertEqual(json.loads(out.stdout),
                         [{"segment": "vips", "day": c.date(4), "members": 20, "redefined": True}])


@unsanitized
@heavy
@long_form
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class RestoredSizesLongTest(ArchiveCase):
    def test_a_restore_brings_the_sizes_back(self):
        c = TravellingCluster(nodes=1, shards=2, secure=False, folder=self.top)
        self.addCleanup(c.stop)
        c.go_to(-3, 3600)
        c.start()
        c.ctl("segment", "define", "vips", "true")
        c.events([{"ts": f"{c.date(-3)}T00:30:00", "ids": {"member": f"m{i}"}} for i in range(5)])
        c.end_day(-3, 60)
        c.go_to(0, int(time.time()) % DAY_S)
        c.wait(lambda: len(c.sizes("vips")) >= 3, "the real day has come")
        self.backup(c, "run")
        self.wipe(c)
        shutil.rmtree(os.path.join(c.folder, "data"))
        self.restore(c)
        c.start()
        self.assertEqual(c.sizes("vips")[0], ["vips", c.date(-3), 5, 0])
