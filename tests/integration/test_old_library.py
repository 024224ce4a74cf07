"""Programs of release 0.1 against today's cluster: through liboneid.so.0, and with the library of 0.1 itself.

old_library/calls.txt is the output of calls.c with the library of 0.1.
"""
import json
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

import released
from abi import ROOT
from contract import compile_contract
from harness import PATIENT, SCHEMA, WAIT_S, Cluster, free_ports
from marks import heavy, long_form, promise, unsanitized
from outsider import BUILD, PYTHON, setting

PROGRAMS = ROOT / "tests/integration/old_library"
HEADER = ROOT / "client/compat/include/oneid/oneid.h"
SHIM = BUILD / "client/compat"
TRAITS = "traits:\n  - {name: height, type: number}\n  - {name: likes, type: set}\n"
CALLS_SCHEMA = "strict: true\n" + SCHEMA.replace("traits:\n", TRAITS)
LATER = """liboneid 0.1.0
oneid_open(&options, &c, text, sizeof text) = 2
no router given
oneid_ingest_batch(c, events, SOURCES_MAX, NULL) = 1000
oneid_ingest(c, &events[SOURCES_MAX]): ok, person 1
  refused member: (later)
oneid_refused(c, NULL, 10): ok
  line 1 of shard 1: #1 member:ann with -:source (later), till-1000 from till-1000, timed 1
nodes: ok, 0 tasks
"""


def run(*command, **env):
    done = subprocess.run(command, capture_output=True, encoding="utf-8", timeout=WAIT_S, env={**os.environ, **env})
    if done.returncode:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout[-3000:]}\n{done.stderr[-6000:]}")
    return done.stdout


def sanitizers():
    return [f"-fsanitize={names}" for names in setting("ONEID_SANITIZE").split()]


def code_of(path):
    return re.sub(r"/\*.*?\*/", "", path.read_text("utf-8"), flags=re.S)


def functions_in(path):
    return set(re.findall(r"\b(oneid_\w+)\(", code_of(path)))


def exports_of(library):
    """With their versions, if they have any."""
    return {line.split()[-1] for line in run("nm", "-D", "--defined-only", library).splitlines()}


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))

    def start(self, **options):
        cluster = Cluster(**{"nodes": 2, "shards": 2, "schema": CALLS_SCHEMA, "secure": False, **options})
        self.addCleanup(cluster.stop)
        return cluster.start()

    def compile(self, name, *flags):
        run(setting("CMAKE_C_COMPILER"), "-std=c11", "-Wall", "-Werror", *sanitizers(), PROGRAMS / f"{name}.c", *flags,
            "-o", self.folder / name)
        return self.folder / name

    def stock(self, cluster, what):
        return json.loads(run(PYTHON, PROGRAMS / "stock.py", cluster.router_ends[0], what,
                              **compile_contract(self.folder)))

    def check_all_calls(self, program, libraries):
        router, free = self.start().router_ends[0], f"tcp://127.0.0.1:{free_ports(1)[0]}"
        self.assertEqual(run(program, router, "all", free, LD_LIBRARY_PATH=libraries),
                         (PROGRAMS / "calls.txt").read_text("utf-8"))

    def check_later_answers(self, program, libraries):
        cluster = self.start(nodes=1)
        self.assertEqual(self.stock(cluster, "rebalance"), 1)
        self.assertEqual(run(program, cluster.router_ends[0], "later", LD_LIBRARY_PATH=libraries), LATER)
        return cluster


class InstalledTest(Case):
    """Both libraries are installed, and the tree is moved."""

    def setUp(self):
        super().setUp()
        for part in (BUILD / "client", SHIM):
            run("cmake", "--install", part, "--prefix", self.folder / "first")
        self.prefix = (self.folder / "first").rename(self.folder / "usr")
        self.libraries = next(self.prefix.rglob("liboneid.so.0")).parent

    def build(self, name):
        flags = run("pkg-config", "--cflags", "--libs", "oneid-0.1", PKG_CONFIG_PATH=self.libraries / "pkgconfig")
        return self.compile(name, *flags.split())

    def test_the_library_exports_the_51_functions_without_versions(self):
        declared = functions_in(HEADER)
        self.assertEqual(len(declared), 51)
        self.assertEqual(exports_of(self.libraries / "liboneid.so.0"), declared)
        self.assertEqual(functions_in(PROGRAMS / "calls.c"), declared)
        dynamic = run("readelf", "-d", self.libraries / "oneid-0.1/liboneid.so")
        self.assertEqual(re.findall(r"\((\w+)\).*\[(liboneid.*)\]", dynamic), [("SONAME", "liboneid.so.0")])
        self.assertIn("[liboneid.so.0.2]", run("readelf", "-d", self.libraries / "liboneid.so"))

    @promise("upgraded")
    def test_every_call_answers_as_with_the_library_of_0_1(self):
        self.check_all_calls(self.build("calls"), self.libraries)

    def test_only_the_form_of_0_1_gets_its_answers(self):
        cluster = self.check_later_answers(self.build("calls"), self.libraries)
        today = {"reasons": [8], "refused_by": [0] * 8 + [1, 0, 0]}
        self.assertEqual(self.stock(cluster, "refusals"),
                         {"clock": today, "neither": today, "as 0.1": {"reasons": [0], "refused_by": [1] + [0] * 7}})
        self.assertIn("value_limit", cluster.ctl("refused").stdout)

    def test_a_program_with_keys_is_served(self):
        cluster = self.start(nodes=1, secure=True)
        keys = (f"{cluster.folder}/keys/admin.key", f"{cluster.folder}/keys/allowed")
        self.assertEqual(run(self.build("calls"), cluster.router_ends[0], "later", *keys,
                             LD_LIBRARY_PATH=self.libraries), LATER)

    def configure(self, version, *options):
        """Returns the build folder of 0.1's example, and the version that CMake has found."""
        source = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        (source / "CMakeLists.txt").write_text(f"""
            cmake_minimum_required(VERSION 3.25)
            project(example LANGUAGES C)
            find_package(oneid {version} REQUIRED)
            message(STATUS "found ${{oneid_VERSION}}")
            add_executable(example {PROGRAMS}/example.c)
            target_link_libraries(example PRIVATE oneid::oneid)""")
        said = run("cmake", "-G", "Ninja", "-S", source, "-B", source / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}",
                   f"-DCMAKE_C_COMPILER={setting('CMAKE_C_COMPILER')}", f"-DCMAKE_C_FLAGS={' '.join(sanitizers())}",
                   *options)
        return source / "build", re.search(r"found (\d+\.\d+)", said)[1]

    def test_the_example_builds_with_cmake_and_runs(self):
        build, _ = self.configure("", f"-Doneid_DIR={self.libraries}/oneid-0.1")
        run("cmake", "--build", build)
        router = self.start(nodes=1).router_ends[0]
        said = run(build / "example", router)
        self.assertRegex(said, r"\Ashop: person \w{16}\nwechat: person \w{16}\norder: person (\w{16})\n"
                               r"(  known as (phone|openid)\n){2}profile: person \1\n1 of 1 members\n\Z")
        self.assertEqual(run(build / "example", router).count("(counted before)"), 3)

    def test_cmake_finds_the_version_that_is_asked_for(self):
        self.assertNotEqual(self.configure("")[1], "0.1")
        self.assertEqual(self.configure("0.1")[1], "0.1")


@unsanitized
@heavy
@long_form
class ReleasedLongTest(Case):
    """The header, the library and the programs as 0.1 built them."""

    def setUp(self):
        super().setUp()
        self.old = released.built("0.1")
        self.libraries = self.old / "build/client"

    def build(self):
        return self.compile("calls", f"-I{self.old}/client/include", f"-L{self.libraries}", "-loneid")

    def test_header_example_and_exports_are_those_of_0_1(self):
        def tokens(path):
            return re.findall(r"\w+|\S", code_of(path))

        self.assertEqual(tokens(HEADER), tokens(self.old / "client/include/oneid/oneid.h"))
        self.assertEqual(tokens(PROGRAMS / "example.c"), tokens(self.old / "client/example/example.c"))
        self.assertEqual(exports_of(SHIM / "liboneid.so.0"), exports_of(self.libraries / "liboneid.so.0"))

    def test_one_binary_gives_the_same_answers_with_both_libraries(self):
        program = self.build()
        for libraries in (self.libraries, SHIM):
            with self.subTest(libraries):
                self.assertIn(f"{libraries}/liboneid.so.0 ", run("ldd", program, LD_LIBRARY_PATH=libraries))
                self.check_all_calls(program, libraries)
                self.check_later_answers(program, libraries)

    def test_oneidctl_meets_a_later_reason(self):
        cluster = self.start(schema=SCHEMA, secure=True)
        events = [{"message_id": f"m{i}", "ids": {"member": "ann"}, "source": f"till-{i}"} for i in range(1001)]
        cluster.events(events[:1000])
        allowed = pathlib.Path(cluster.folder, "keys/allowed")  # 0.1 knows no comments (docs/releases/client-0.1.md)
        listed = allowed.with_suffix(".new")
        listed.touch(0o600)
        listed.write_text(re.sub(r"(?m)^#\+ .*\n", "", allowed.read_text()))
        listed.replace(allowed)
        lines = self.folder / "nine.jsonl"
        nine = [events[1000]] + [{"message_id": f"n{i}", "ids": {"member": f"other-{i}"}} for i in range(8)]
        lines.write_text("".join(json.dumps(event) + "\n" for event in nine))

        def ctl(*args):
            return json.loads(run(self.old / "build/bin/oneidctl", *args, "-c", cluster.file, "--json", *PATIENT))

        summary, stats, status = ctl("import", lines), ctl("stats"), ctl("status")
        self.assertEqual([summary[key] for key in ("accepted", "duplicates", "refused_links")], [9, 0, 1])
        self.assertEqual([stats[key] for key in ("profiles", "events", "refused", "partial")], [9, 1009, 1, False])
        self.assertEqual([status["ok"], *(node["up"] for node in status["nodes"])], [True] * 3)
        self.assertEqual([(line["message_id"], line["reason"]) for line in ctl("refused")["refused"]],
                         [("m1000", "none")])

    def test_oneid_load_checks_what_it_has_sent(self):
        shipped = (self.old / "cluster.yml").read_text("utf-8")
        cluster = self.start(schema=shipped[shipped.index("\nidentities:"):shipped.index("\nlimits:")])
        size = ("--persons", "300", "--events", "1000")

        def load(command, *args):
            return [self.old / "build/bin/oneid-load", command, "-c", cluster.file, *args]

        run(*load("gen", *size, "--out", self.folder / "people"))
        run(*load("ingest", *size))
        checked = subprocess.run(load("check", "--expected", self.folder / "people/expected.json", "--json"),
                                 capture_output=True, timeout=WAIT_S)
        rows = json.loads(checked.stdout)["rows"]
        self.assertEqual([row["what"] for row in rows[:3]], ["profiles", "identities", "events"])
        # The samples expect phones without a country code.
        self.assertEqual([row["what"] for row in rows if not row["ok"]], ["sample profiles that are right"])
