"""Runs the previous release's own cluster tests against the programs in ONEID_BIN.

    previous.py          takes the release from git, and prints its cases as a CMake list of NAME,MARK,...
    previous.py NAME     runs one; exits like tests/integration/cases.py

The mark `sample` is on the cases that each landing runs. may_fail.txt lists the only failures that are no break.
"""
import ast
import fcntl
import functools
import importlib
import os
import re
import runpy
import shutil
import subprocess
import sys
import unittest
import zlib
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CASES = "tests/integration"
# Not imported: the release has a module of the same name.
RELEASE, COMMIT = list(runpy.run_path(str(ROOT / CASES / "released.py"))["COMMITS"].items())[-1]
FOLDER = ROOT / "build/previous" / RELEASE
TREE = FOLDER / "tree"
ADDED_NOTES = ROOT / "tests/releases/added_notes.patch"
LISTING = FOLDER / f"cases-{COMMIT}-{zlib.crc32(ADDED_NOTES.read_bytes()):08x}"
MAY_FAIL = ROOT / "tests/releases/may_fail.txt"
REASONS = ("insides", "added", "wrong")
# The release's tests look for these in their own tree. tools/packages installs them into ours.
INSTALLED = ("gateway/console/node_modules", "build/sdks", "build/duckdb", "build/seaweedfs", "build/minio",
             "build/minio-old")
NO_HISTORY = "history"
SKIPPED = 77


def git(*args: str | Path) -> str:
    return subprocess.check_output(["git", "-C", ROOT, *args], text=True).strip()


def has_history() -> bool:
    return subprocess.run(["git", "-C", ROOT, "cat-file", "-e", COMMIT]).returncode == 0


def check_out() -> None:
    """A clone and not an archive, because some of the tests read the history."""
    shutil.rmtree(FOLDER, ignore_errors=True)
    git("clone", "--quiet", "--shared", "--no-checkout", git("rev-parse", "--show-toplevel"), TREE)
    git("-C", TREE, "checkout", "--quiet", "--detach", COMMIT)
    git("-C", TREE, "apply", "--allow-empty", "--include=docs/*", ADDED_NOTES)
    links = {TREE / name: ROOT / name for name in INSTALLED} | {FOLDER / "shared/data": ROOT.parent / "shared/data"}
    for link, target in links.items():
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(target)
    LISTING.write_bytes(subprocess.check_output([sys.executable, "-B", TREE / CASES / "cases.py"]))


def released_cases() -> dict[str, list[str]]:
    """The marks of each case, as the release lists them."""
    FOLDER.parent.mkdir(parents=True, exist_ok=True)
    with (FOLDER.parent / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not LISTING.exists():
            check_out()
    return {name: marks for name, *marks in (case.split(",") for case in LISTING.read_text().split(";"))}


def read_may_fail(text: str) -> dict[str, str]:
    """The reason and its explanation, by FILE.CLASS.METHOD."""
    entries = {}
    for number, line in enumerate(text.splitlines(), 1):
        words = line.split(maxsplit=2)
        if not words or line.startswith("#"):
            continue
        if len(words) < 3 or words[0].count(".") != 2 or words[1] not in REASONS:
            sys.exit(f"{MAY_FAIL.name}:{number}: write FILE.CLASS.METHOD, one of {', '.join(REASONS)}, and why")
        entries[words[0]] = f"{words[1]}: {words[2]}"
    return entries


def tests_in(source: str) -> Iterator[tuple[str, str, str]]:
    """Class, name and body of each test. A body has only those decorators that can keep it out of a landing."""
    for owner in ast.parse(source).body:
        if isinstance(owner, ast.ClassDef):
            for method in owner.body:
                if isinstance(method, ast.FunctionDef) and method.name.startswith("test"):
                    decorators = map(ast.unparse, owner.decorator_list + method.decorator_list)
                    skips = [text for text in decorators if re.search("skip|long_form|expectedFailure", text)]
                    yield owner.name, method.name, "".join([*skips, *map(ast.dump, method.body)])


@functools.cache
def edited_tests(released: Path, current: Path) -> set[str]:
    """The names of the released file's tests that have been changed or removed, and those of their classes."""
    old, new = (path.read_text(encoding="utf-8") if path.exists() else "" for path in (released, current))
    edited = set() if old == new else set(tests_in(old)) - set(tests_in(new))
    return {name for owner, method, _ in edited for name in (owner, method)}


def is_sampled(name: str, marks: list[str]) -> bool:
    """An unchanged case runs anyway, as one of today's. A break can land only where a test was edited to fit."""
    module, *_, last = name.split(".")
    file = f"{CASES}/{module}.py"
    return "long" not in marks and ("promise" in marks or last in edited_tests(TREE / file, ROOT / file))


def needs_long_form(name: str, marks: list[str]) -> bool:
    """Some cases have no mark, and skip outside the long form. All others keep their short form, to save time."""
    module, *_, last = name.split(".")
    tests = tests_in((TREE / CASES / f"{module}.py").read_text(encoding="utf-8"))
    would_skip = any(last in (owner, method) and "skipUnless(LONG" in body for owner, method, body in tests)
    return "long" in marks or (would_skip and bool(os.environ.get("ONEID_TEST_LONG")))


def list_cases() -> str:
    if not has_history():
        return f"{NO_HISTORY},sample"
    cases = released_cases()
    for test in read_may_fail(MAY_FAIL.read_text(encoding="utf-8")):
        if test not in cases and test.rpartition(".")[0] not in cases:
            sys.exit(f"{MAY_FAIL.name}: release {RELEASE} has no {test}. Remove its line")
    return ";".join(",".join([name, *marks, *["sample"] * is_sampled(name, marks)]) for name, marks in cases.items())


def verdict(result: unittest.TestResult, may_fail: dict[str, str]) -> int:
    failed = {test.id().split()[0] for test, _ in result.failures + result.errors}  # a subtest adds its parameters
    for test in sorted(failed & may_fail.keys()):
        print(f"skipped: {test.rpartition('.')[2]} may fail, and did ({may_fail[test]})")
    if failed - may_fail.keys() or not (result.testsRun or result.skipped):
        print(f"FAILED: this works in release {RELEASE}. Mend the product; {MAY_FAIL.name} names the three exceptions")
        return 1
    return SKIPPED if len(result.skipped) + len(failed) >= result.testsRun else 0


def run_case(name: str) -> int:
    if name == NO_HISTORY:
        print(f"skipped: the tests of release {RELEASE}, because git does not find commit {COMMIT}")
        return SKIPPED
    os.environ["ONEID_TEST_LONG"] = "yes" if needs_long_form(name, released_cases().get(name, [])) else ""
    os.environ["ONEID_BIN"] = os.path.abspath(os.environ["ONEID_BIN"])
    os.environ.setdefault("ONEID_RELEASED", str(ROOT / "build/released"))
    os.chdir(TREE / CASES)
    sys.path[0] = str(TREE / CASES)
    cases = importlib.import_module("cases")  # the release's: a method with marks of its own runs apart from its class
    named = list(cases.tests_of(unittest.TestLoader().loadTestsFromName(name)))
    tests = [test for test in named if cases.case_of(test) == name] or named
    may_fail = read_may_fail(MAY_FAIL.read_text(encoding="utf-8"))
    # Each further round of an excused test would wait for its own timeout.
    runner = unittest.TextTestRunner(verbosity=2, warnings="default", failfast=name in may_fail)
    return verdict(runner.run(unittest.TestSuite(tests)), may_fail)


if __name__ == "__main__":
    if sys.argv[1:]:
        sys.exit(run_case(sys.argv[1]))
    print(list_cases(), end="")
