"""Options and keys of release 0.1 work beside the present ones."""
import json
import os
import pathlib
import resource
import signal
import subprocess
import tempfile
import unittest

import released
from harness import BIN, Cluster, SharedClusterTest
from marks import promise

PEOPLE = 30


@promise("upgraded")
class OldNamesTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "limits": "limits: {watch_events: 5000}"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.events([{"ids": {"member": f"m{i}"}, "traits": {"city": "上海"},
                             "event": {"name": "order", "amount": 5}} for i in range(PEOPLE)])

    def test_get_has_events(self):
        profile = self.cluster.json("get", "member:m1")
        self.assertEqual(profile["events"]["order"]["sums"], {"amount": 5})
        self.assertEqual(profile["events"], profile["metrics"])

    def test_segments_have_carrying_and_watches_have_tokens(self):
        c, path = self.cluster, pathlib.Path(self.cluster.folder, "token")
        defined = c.json("segment", "define", "all", "true")
        self.assertEqual((defined["carrying"], defined["pending"]), ([], []))
        watch = ("watch", "all", "--once", "--json", "--token-file", str(path))
        lines = [json.loads(line) for line in c.ctl(*watch, "--from", "start").stdout.splitlines()]
        self.assertEqual(sum("event" in line for line in lines), PEOPLE)
        self.assertEqual(lines[-1]["token"], lines[-1]["cursor"])
        self.assertTrue(path.read_text().strip())
        c.events([{"ids": {"member": "late"}}])
        self.addCleanup(c.ctl, "erase", "member:late", "--yes")
        self.assertEqual(c.ctl(*watch).stdout.count('"enter"'), 1)
        self.assertEqual(c.json("segment", "drop", "all")["carrying"], [])

    def test_export_with_a_cursor_appends_whole_pages_to_its_file(self):
        c, path = self.cluster, pathlib.Path(self.cluster.folder, "out.csv")
        export = ["export", "city = 上海", "--fields", "city", "--format", "csv"]
        c.ctl(*export, "--out", str(path))
        whole = path.read_bytes()
        path.unlink()
        export += ["--out", str(path), "--cursor"]

        def with_too_little_room():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (len(whole) - 3,) * 2)

        full = subprocess.run([f"{BIN}/oneidctl", "-c", c.file, *export, ""], preexec_fn=with_too_little_room,
                              capture_output=True, text=True)
        self.assertEqual(full.returncode, 1)
        self.assertIn("cannot be written", full.stderr)
        self.assertTrue(path.read_bytes().endswith(b"\n"))
        path.chmod(0o644)
        c.ctl(*export, full.stderr.split("go on with --cursor ")[1].strip())
        self.assertEqual(path.read_bytes(), whole)
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)


class FindingsTest(unittest.TestCase):
    def test_check_and_fix_have_mend(self):
        c = Cluster(nodes=1, shards=1)
        self.addCleanup(c.stop)
        for command, key in (("check", "cluster"), ("fix", "left")):
            out = c.ctl(command, "--quick", "--json", "--deadline", "100", check=False)
            finding = json.loads(out.stdout)[key][0]
            self.assertEqual(finding["finding"], "router_away")
            self.assertIn("oneid-router", finding["mend"])
            self.assertEqual(finding["mend"], finding["remedy"])


class ClusterFileTest(unittest.TestCase):
    def test_the_shipped_file_of_0_1_loads_also_with_many_shards(self):
        shown = subprocess.run(["git", "-C", released.ROOT, "show", f"{released.COMMITS['0.1']}:cluster.yml"],
                               capture_output=True, encoding="utf-8")
        if shown.returncode:
            self.skipTest("this clone lacks the commit of release 0.1")
        path = os.path.join(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")), "cluster.yml")
        for text, warning in ((shown.stdout, "^$"),
                              (shown.stdout.replace("shards: 6 ", "shards: 512 "), "map_gb is lowered to 128"),
                              (shown.stdout.replace('"13888888888"', '"10086"'), "blocked value has no effect")):
            pathlib.Path(path).write_text(text, encoding="utf-8")
            done = subprocess.run([f"{BIN}/oneidctl", "config", "-c", path], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("node 3 tcp://127.0.0.1:7103", done.stdout)
            self.assertRegex(done.stderr, warning)


if __name__ == "__main__":
    unittest.main(verbosity=2)
