#!/usr/bin/python3 -B
"""The order and the clock of a landing. The real .ci/run runs in a small project, whose cases only note their names."""
import contextlib
import io
import json
import os
import pathlib
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests/landing"))
import jobs  # noqa: E402
import order  # noqa: E402

landing, sources = (runpy.run_path(str(ROOT / "tests/landing" / name)) for name in ("run", "sources"))

BUILDS = ("asan", "optimised", "tsan", "dev")
PRESETS = {"version": 6,
           "configurePresets": [{"name": name, "generator": "Ninja", "binaryDir": f"build/{name}",
                                 "cacheVariables": {"BUILD": name}} for name in BUILDS],
           "buildPresets": [{"name": name, "configurePreset": name} for name in BUILDS],
           "testPresets": [{"name": name, "configurePreset": name, "environment": {"TOP": "${sourceDir}"}}
                           for name in BUILDS]}
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(small NONE)
enable_testing()
function(case name label)
    add_test(NAME ${name} COMMAND ${CMAKE_SOURCE_DIR}/note ${BUILD}/${name})
    set_tests_properties(${name} PROPERTIES LABELS ${label} SKIP_RETURN_CODE 77)
endfunction()
case(test_unit promise)
case(test_points.Case land)
case(test_brand_year.Case release)
case(test_large.Case release)
case(previous/test_points.Case previous)
case(test_threads threads)
foreach(name release_tests oneid_proto_generated oneid_archive_generated oneid_plan_generated oneid_console_generated
        oneid_codes_generated oneid_progress_generated)
    add_custom_target(${name})
endforeach()
set(note ${CMAKE_COMMAND} -E env TOP=${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/note)
add_custom_target(threaded_tests ${note} step/tsan)
if(BUILD STREQUAL dev)
    enable_language(C)
    file(TOUCH ${CMAKE_BINARY_DIR}/empty.h)
    add_library(empty INTERFACE)
    target_sources(empty INTERFACE FILE_SET HEADERS BASE_DIRS ${CMAKE_BINARY_DIR} FILES ${CMAKE_BINARY_DIR}/empty.h)
    set_target_properties(empty PROPERTIES VERIFY_INTERFACE_HEADER_SETS ON)
    add_custom_target(headers ${note} step/headers)
    add_dependencies(empty headers)
endif()
"""
NOTE = """#!/bin/sh
echo "$1" >>"${TOP:?}/build/ran"
[ "$1" != "${SKIPS:-}" ] || { echo "skipped: no data"; exit 77; }
[ "$1" != "${FAILS:-}" ]
"""
ALWAYS = ["asan/test_threads", "asan/test_unit", "asan/previous/test_points.Case", "step/changed", "step/costs",
          "optimised/test_brand_year.Case", "optimised/previous/test_points.Case"]
DEFERRABLE = ["asan/test_points.Case", "optimised/test_large.Case", "step/headers", "tsan/test_threads"]


class Repository(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env = {name: value for name, value in os.environ.items() if not name.startswith(("ONEID_", "GIT_"))}
        self.env["XDG_CACHE_HOME"] = str(self.top / "build/cache")
        for path in (".ci/run", "tools/test", "tests/integration/released.py"):
            self.write({path: (ROOT / path).read_text(encoding="utf-8")})
        shutil.copytree(ROOT / "tests/landing", self.top / "tests/landing")
        self.write({".gitignore": "build/\n", "CMakePresets.json": json.dumps(PRESETS), "CMakeLists.txt": PROJECT,
                    "note": NOTE, "tools/packages": "#!/bin/sh\n",
                    "tools/lint": "#!/bin/sh\nTOP=$PWD exec ./note step/changed\n",
                    "tests/costs/run": "#!/bin/sh\nTOP=$PWD exec ./note step/costs\n"})
        self.run_in("git", "init", "--quiet")
        self.commit()

    def write(self, files):
        for name, text in files.items():
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            (self.top / name).write_text(text, encoding="utf-8")
            (self.top / name).chmod(0o755)

    def run_in(self, *command, status=0, **env):
        done = subprocess.run(command, cwd=self.top, env=self.env | env, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def commit(self):
        self.run_in("git", "add", "--all")
        self.run_in("git", "-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "--quiet", "-m", "A")

    def ran(self):
        """The jobs that have run since the last call."""
        notes = self.top / "build/ran"
        names = notes.read_text().split() if notes.exists() else []
        notes.unlink(missing_ok=True)
        return names


class ClockTest(Repository):
    def test_a_late_landing_names_what_it_left_out_and_one_command_runs_exactly_that(self):
        output = self.run_in(".ci/run", ONEID_LANDING_MINUTES="0")
        self.assertCountEqual(self.ran(), ALWAYS)
        self.assertCountEqual(output.split("== left out: 5 jobs\n")[1].split("==")[0].split(),
                              [*DEFERRABLE, "step/includers"])
        command = re.search("To run exactly these 5: (.*)", output)[1].split()

        self.write({"later": ""})
        self.commit()
        self.run_in(*command, status=1, FAILS="optimised/test_large.Case", ONEID_LANDING_MINUTES="0")
        self.assertCountEqual(self.ran(), [*DEFERRABLE, "step/tsan"])
        self.assertIn("nothing was left out", self.run_in(*command))
        self.assertEqual(self.ran(), ["optimised/test_large.Case"])

    def test_a_landing_in_time_runs_everything_and_the_next_checks_only_later_changes(self):
        self.assertIn("seen no landing", self.run_in("tools/test", "deferred", status=1))
        output = self.run_in(".ci/run", SKIPS="asan/test_points.Case")
        self.assertCountEqual(self.ran(), [*ALWAYS, *DEFERRABLE, "step/tsan"])
        self.assertIn("asan/test_points.Case: no data", output)
        self.assertIn("nothing was left out\n9 passed, 0 failed, 1 skipped\n", output)
        self.assertEqual([path.stem for path in self.top.glob("build/cache/**/*.checked")],
                         self.run_in("git", "rev-parse", "HEAD").split() if landing["has_llvm_14"]() else [])

    def test_a_failure_fails_the_landing_wherever_it_is(self):
        for fault, minutes in (("optimised/test_brand_year.Case", "0"), ("step/changed", "60"), ("step/tsan", "60"),
                               ("asan/test_points.Case", "60")):
            with self.subTest(fault):
                output = self.run_in("tools/test", "land", status=1, FAILS=fault, ONEID_LANDING_MINUTES=minutes)
                self.assertRegex(output, f"FAILED .* {fault}\n")
                self.assertEqual("tsan/test_threads" in self.ran(), minutes == "60" and fault != "step/tsan")
                if fault == "step/changed":
                    self.assertEqual(list(self.top.glob("build/cache/**/*.checked")), [])

    def test_a_bad_clock_is_refused(self):
        self.assertIn("whole number of minutes", self.run_in(".ci/run", status=2, ONEID_LANDING_MINUTES="5m"))


class PoolTest(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        os.mkdir("build")

    def land(self, scripts, is_late, **properties):
        def job_of(name):
            return jobs.Job(name, ["sh", "-c", scripts[name]], name, **properties)

        with mock.patch.object(jobs, "job_of", job_of):
            pool, left_out = landing["run"]([], list(scripts), is_late)
        return landing["conclude"](pool, left_out, []), pool.verdicts, left_out

    def test_a_case_that_has_begun_outlives_the_clock_and_its_failure_counts(self):
        """The clock runs out when it is read for the second job. Only then does the first one fail."""
        answers = iter([False, True])

        def is_late():
            if answer := next(answers):
                pathlib.Path("late").touch()
            return answer

        scripts = {"asan/begun": "until [ -e late ]; do sleep 0.01; done; echo planted; exit 1", "asan/next": "true"}
        self.assertEqual(self.land(scripts, is_late), (1, {"asan/begun": "FAILED"}, ["asan/next"]))
        self.assertIn("planted", self.output.getvalue())

    def test_the_summary_has_the_last_lines_of_each_failure(self):
        self.land({"asan/long": "seq 100; exit 3", "asan/good": "echo fine", "asan/short": "echo why; exit 1"},
                  lambda: False)
        summary = landing["SUMMARY"].read_text()
        self.assertRegex(summary, r"lines of asan/long:\n   87\n(   \d+\n){13}   it has ended with 3\n")
        self.assertIn("lines of asan/short:\n   why\n   it has ended with 1\n", summary)
        self.assertNotIn("fine", summary)

    def test_a_case_that_hangs_fails(self):
        self.assertEqual(self.land({"asan/hangs": "sleep 1000"}, lambda: False, timeout_s=0.01),
                         (1, {"asan/hangs": "FAILED"}, []))

    def test_only_a_case_that_declares_it_can_skip(self):
        self.assertEqual(self.land({"asan/unit": "exit 77"}, lambda: False), (1, {"asan/unit": "FAILED"}, []))

    def test_a_job_that_takes_all_places_runs_alone(self):
        scripts = {f"asan/{n}": "mkdir place && sleep 0.05 && rmdir place" for n in range(3)}
        self.assertEqual(self.land(scripts, lambda: False, places=jobs.PLACES)[0], 0)


class OrderTest(unittest.TestCase):
    JOBS = ["asan/test_a1.C", "asan/test_a2.C", "asan/test_a3.C", "asan/test_console_desk.C", "asan/test_convert.C",
            "asan/test_import_effects.C", "asan/test_points.C", "optimised/previous/test_releases.C",
            "optimised/test_releases.C", "optimised/test_sim", "step/changed", "step/headers"]

    def test_edited_tests_come_first_then_those_of_changed_folders_and_tools_last(self):
        changes = ["client/importer/rows.c", "tests/integration/test_points.py", "gateway/console/App.tsx", "node/x.h"]
        self.assertEqual(order.arrange(self.JOBS, changes, "1"), (
            ["step/changed", "optimised/test_releases.C", "optimised/previous/test_releases.C"],
            ["asan/test_points.C", "asan/test_import_effects.C", "asan/test_console_desk.C", "optimised/test_sim",
             "step/headers", "asan/test_a2.C", "asan/test_a3.C", "asan/test_a1.C", "asan/test_convert.C"]))

    def test_a_changed_tool_does_not_wait(self):
        self.assertEqual(order.arrange(self.JOBS, ["tools/convert/main.c"], "0")[1][0], "asan/test_convert.C")

    def test_each_other_job_is_first_for_some_hash(self):
        self.assertEqual(len({order.arrange(self.JOBS, [], f"{commit:x}")[1][0] for commit in range(20)}), 8)

    def test_the_lists_name_tests_that_exist(self):
        cases = subprocess.check_output([sys.executable, "-B", ROOT / "tests/integration/cases.py"], text=True)
        names = [f"asan/{case.partition(',')[0]}" for case in cases.split(";")]
        names += [*(f"step/{step}" for step in jobs.STEPS), "optimised/previous/test_basic.C"]
        self.assertEqual([pattern for pattern in order.ALWAYS if not any(re.search(pattern, n) for n in names)], [])
        files = {*map(order.file_of, names), *(name for path in ROOT.glob("tests/**/CMakeLists.txt")
                                               for name in re.findall(r"NAME (\w+)", path.read_text()))}
        self.assertEqual({*order.LAST, *order.CONCERNS} - files, set())


class GeneratedTest(unittest.TestCase):
    def test_the_code_of_each_proto_file_is_made_before_the_linters_read_it(self):
        calls = "".join(file.read_text() for file in ROOT.glob("tools/**/CMakeLists.txt"))
        targets = {f"oneid_{name}_generated" for name in re.findall(r"oneid_messages\((\w+)\)", calls)}
        self.assertIn("oneid_archive_generated", targets)
        self.assertEqual(targets - set((ROOT / "tools/test").read_text().split()), set())


class SourcesTest(Repository):
    FILES = {"base/low.h": "", "base/high.h": '#include "low.h"\n', "node/a.c": "#include <base/high.h>\n",
             "node/b.c": "#include <base/low.h>\n", "node/c.c": '#include "oneid/v1/client.pb-c.h"\n',
             "node/d.c": '#include "other/low.h"\n', "tests/unit/test_a.c": "#include <base/high.h>\n"}

    def chosen(self):
        return [self.run_in("tests/landing/sources", which).split() for which in ("changed", "includers")]

    def test_a_landing_checks_the_changes_since_the_last_checked_commit_and_their_includers(self):
        self.write(self.FILES)
        self.commit()
        self.assertEqual(self.chosen(), [sorted(self.FILES), []])
        self.write({f"build/cache/oneid/landings/{self.run_in('git', 'rev-parse', 'HEAD').strip()}.checked": ""})
        self.assertEqual(self.chosen(), [[], []])

        self.write({"base/low.h": "int low;\n"})
        self.commit()
        self.assertEqual(self.chosen(),
                         [["base/low.h", "node/b.c"], ["base/high.h", "node/a.c", "tests/unit/test_a.c"]])
        self.write({"proto/oneid/v1/client.proto": ""})
        self.assertIn("node/c.c", self.chosen()[1])
        self.assertNotIn("node/d.c", self.chosen()[1])
        self.write({".clang-tidy": ""})
        self.assertCountEqual(sum(self.chosen(), []), self.FILES)


if __name__ == "__main__":
    unittest.main()
