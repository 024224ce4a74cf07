"""liboneid.so with programs that were built for other versions of it, and with the Python package."""
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest
import zipfile

import abi
from harness import SCHEMA, WAIT_S, ClusterTest
from marks import promise, unsanitized
from outsider import BUILD, PYTHON, python_environment, setting

CURRENT, GROWN = BUILD / "client", BUILD / "tests/integration/grown"
ANSWERS = ["channel order", "channel purchase", "enter ann", "enter bob", "metric order 1", "metric purchase 1",
           "shard 0 at 1", "shard 1 at 1"]


def run(*command, **options):
    out = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_S, **options)
    if out.returncode != 0:
        raise AssertionError(f"{command} ended with {out.returncode}\n{out.stdout}{out.stderr}")
    return out.stdout


def git(*args):
    return run("git", "-C", abi.ROOT, *args).strip()


def first_commit():
    if not (abi.ROOT / ".git").exists() or git("rev-parse", "--is-shallow-repository") == "true":
        raise unittest.SkipTest("the first headers are unknown: this is no git clone with its whole history")
    header = abi.INCLUDE / "oneid/oneid.h"
    version = "#define ONEID_VERSION_MAJOR 0\n#define ONEID_VERSION_MINOR 2\n"  # the first with this soname
    return git("log", "--reverse", "--format=%H", "-S", version, "--", header).split()[0]


class VersionsTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "secure": False}

    def answers(self, headers, library, *flags):
        program = f"{self.cluster.folder}/compat"
        if sanitizers := setting("ONEID_SANITIZE"):
            flags += (f"-fsanitize={sanitizers}", "-fno-sanitize-recover=all")
        run(setting("CMAKE_C_COMPILER"), *flags, f"-I{headers}", abi.ROOT / "tests/integration/compat.c",
            f"-L{CURRENT}", "-loneid", "-o", program)
        return sorted(run(program, *self.cluster.router_ends, env=dict(os.environ, LD_LIBRARY_PATH=library)).splitlines())

    def test_a_program_with_the_first_headers_of_this_version_runs(self):
        first = pathlib.Path(self.cluster.folder)
        git("archive", "-o", first / "headers.tar", f"{first_commit()}:client/include")
        run("tar", "xf", "headers.tar", cwd=first)
        self.assertEqual(self.answers(first, CURRENT), ANSWERS)
        report = abi.breaks(abi.declarations(first), abi.declarations())
        self.assertFalse(report, report)

    def test_a_program_runs_with_a_library_whose_structs_have_grown(self):
        self.assertEqual(self.answers(abi.INCLUDE, GROWN), ANSWERS)
        self.assertEqual(self.answers(GROWN, GROWN, "-DSET_LATER"), ANSWERS)

    def test_a_newer_program_runs_unless_it_sets_a_new_field(self):
        self.assertEqual(self.answers(GROWN, CURRENT), ANSWERS)
        self.assertEqual(self.answers(GROWN, CURRENT, "-DSET_LATER"), ["options refused"])


class PythonTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "secure": False,
               "schema": SCHEMA.replace("points, type: counter}", "points, type: counter, min: 0}\n  - {name: likes, type: set}").replace(
                   "events:\n", "events:\n  sale: {key: order_no, fields: {order_no: text, amount: number}, keep_days: 9,\n"
                   "    lines: {sku: enum, amount: number}, metrics: [count, sum(amount)]}\n").replace(
                   "identities:\n", "identities:\n  - {name: mobile, limit: 2, over_limit: newest}\n")}

    def check(self, **env):
        self.cluster.ctl("segment", "define", "joined", "tag(joined)")
        run(PYTHON, abi.ROOT / "client/python/tests/test_oneid.py",
            env=dict(python_environment(), ONEID_ROUTER=self.cluster.router_ends[0], **env))

    @promise("connected")
    def test_the_sources_pass_their_tests(self):
        self.check()

    @unsanitized
    def test_the_wheel_passes_them_too(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(abi.ROOT / "client/python", folder / "source")
        run(PYTHON, "-c", "from setuptools import build_meta; build_meta.build_wheel('..')", cwd=folder / "source")
        with zipfile.ZipFile(folder / f"oneid-{setting('CMAKE_PROJECT_VERSION')}-py3-none-any.whl") as wheel:
            wheel.extractall(folder / "site")
        self.check(PYTHONPATH=folder / "site")
