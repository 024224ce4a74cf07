"""A crash or a lost event fails tools/test, also if it happens only once.

Each test runs the real tools/test in a small project whose only test is a case of `Planted`.
It uses this build's programs.
"""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from harness import BIN, WAIT_S, Cluster
from marks import PROMISES, promise
from outsider import setting

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PRESETS = {"version": 6, "configurePresets": [{"name": "asan", "generator": "Ninja", "binaryDir": "build/asan"}],
           "buildPresets": [{"name": "asan", "configurePreset": "asan"}],
           "testPresets": [{"name": "asan", "configurePreset": "asan", "output": {"outputOnFailure": True}}]}
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(planted NONE)
enable_testing()
include("{root}/tests/support/cluster_test.cmake")
oneid_cluster_test(NAME planted LABELS promise COMMAND "{python}" -B "{here}/cases.py" planted_case.Planted.{case})
"""
# The cases lie outside this folder, so that they are no tests of ours.
PLANTED = """import unittest
import test_verdict


class Planted(test_verdict.Faults, unittest.TestCase):
    pass
"""


class Faults:
    """Each fault happens only while the file `fault` exists, and removes it."""

    def is_due(self):
        is_due = os.path.exists("fault")
        if is_due:
            os.remove("fault")
        return is_due

    def serve(self):
        cluster = Cluster(nodes=1, shards=1).start()
        self.addCleanup(cluster.stop)
        return cluster

    def crash(self):
        """Of a program whose exit status nobody reads: the case itself passes."""
        command = [f"{BIN}/oneidctl", "import", "-c", self.serve().file, "-"]
        with subprocess.Popen(command, stdin=subprocess.PIPE) as importer:
            importer.stdin.write(b"\n" * (1 << 20))  # more than a pipe holds: the importer is running
            importer.stdin.flush()
            if self.is_due():
                importer.send_signal(signal.SIGSEGV)

    def restart(self):
        """A node survives SIGBUS by executing itself again. Its log is gone before the harness reads it."""
        c = self.serve()
        if self.is_due():
            c.processes["node-1"].send_signal(signal.SIGBUS)
            c.wait(lambda: c.log("node-1").count(" serving ") == 2, "the node serves again")
            c.logs.clear()

    def lost_event(self):
        c = self.serve()
        events = [{"ids": {"member": f"m{i}"}} for i in range(10)]
        c.events(events[self.is_due():])
        self.assertEqual(c.count("true"), len(events))


class PromisesTest(unittest.TestCase):
    @promise("exact")
    def test_each_promise_of_the_readme_has_a_name(self):
        """cases.py requires a case for each name."""
        section = (ROOT / "README.md").read_text(encoding="utf-8").split("## What it promises")[1].split("\n## ")[0]
        heads = re.findall(r"^- \*\*(.+?)\*\*", section, re.M)
        self.assertEqual(len(heads), section.count("\n- "))
        self.assertGreater(len(heads), 0)
        self.assertEqual([head for head in heads if not any(name in head.lower() for name in PROMISES)], [])


class VerdictTest(unittest.TestCase):
    def setUp(self):
        if setting("ONEID_WITNESS") != "ON":
            self.skipTest("the programs of this build do not report their crashes (ONEID_WITNESS)")
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.top / "tools").mkdir()
        shutil.copy(ROOT / "tools/test", self.top / "tools")
        (self.top / "tools/packages").symlink_to(shutil.which("true"))
        (self.top / "build/asan").mkdir(parents=True)
        (self.top / "build/asan/bin").symlink_to(BIN)
        (self.top / "CMakePresets.json").write_text(json.dumps(PRESETS))
        (self.top / "planted_case.py").write_text(PLANTED)

    def tools_test(self):
        env = {**os.environ, "PYTHONPATH": str(self.top), "ONEID_TEST_LONG": ""}
        return subprocess.run([self.top / "tools/test", "asan"], env=env, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=4 * WAIT_S)

    def assert_fails_once(self, case, words):
        (self.top / "CMakeLists.txt").write_text(PROJECT.format(root=ROOT, here=HERE, python=sys.executable, case=case))
        (self.top / "fault").touch()
        first = self.tools_test()
        self.assertEqual(first.returncode, 1, first.stdout)
        self.assertIn(words, first.stdout)
        second = self.tools_test()
        self.assertEqual(second.returncode, 0, second.stdout)

    @promise("exact")
    def test_a_segmentation_fault_fails_the_run(self):
        self.assert_fails_once("crash", "FAILED: a crash of oneidctl")

    def test_a_node_that_restarts_itself_fails_the_run(self):
        self.assert_fails_once("restart", "FAILED: a restart of oneid-node")

    @promise("exact")
    def test_a_lost_event_fails_the_run(self):
        self.assert_fails_once("lost_event", "9 != 10")
