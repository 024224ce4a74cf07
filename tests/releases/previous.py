"""Runs a sample of the previous release's own cluster tests against the programs in ONEID_BIN.

    previous.py          takes the release from git, and prints the sample as a CMake list of NAME,MARK,...
    previous.py NAME     runs one case, also outside the sample; exits like tests/integration/cases.py

Only the tests in breaks.txt may fail.
"""
import fcntl
import importlib
import os
import runpy
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CASES = "tests/integration"
# Not imported: the release has a module of the same name.
RELEASE, COMMIT = list(runpy.run_path(str(ROOT / CASES / "released.py"))["COMMITS"].items())[-1]
FOLDER = ROOT / "build/previous" / RELEASE
TREE = FOLDER / "tree"
LISTING = FOLDER / f"cases-{COMMIT}"
BREAKS = ROOT / "tests/releases/breaks.txt"
REASONS = ("step", "insides")
# The sample has the cases of the README's promises, and these files, classes and tests.
SPREAD = (
    "test_campaign_commands", "test_csv_returns", "test_issued_coupons", "test_undo", "test_updates",
    "test_walk_ins",  # oneidctl
    "test_checkout.CheckoutTest", "test_error_codes", "test_gateway_imports.ImportTest", "test_gateway_people",
    "test_gateway_reads.ReadsTest",  # HTTP
    "test_examples.ExamplesTest", "test_library.VersionsTest", "test_zeromq",  # libraries
    "test_sql_cases.PostgreSQLTest")  # feeds
# These are left out, because they test what the manual does not show.
INSIDES = ("test_old_library", "test_old_names", "test_verdict",  # release 0.1's programs, and the harness
           "test_upgrade",  # the number of the newest rules
           "test_console_audiences", "test_console_person", "test_console_programme",  # the pages' elements
           "test_crash", "test_damage", "test_erase_files")  # the nodes' files
# The release's tests look for these in their own tree. tools/packages installs them into ours.
INSTALLED = ("gateway/console/node_modules", "build/sdks", "build/duckdb")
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


def read_breaks(text: str) -> dict[str, tuple[str, str]]:
    """The reason and its words, by FILE.CLASS.METHOD."""
    entries = {}
    for number, line in enumerate(text.splitlines(), 1):
        words = line.split(maxsplit=2)
        if not words or line.startswith("#"):
            continue
        if len(words) < 3 or words[0].count(".") != 2 or words[1] not in REASONS:
            sys.exit(f"{BREAKS.name}:{number}: write FILE.CLASS.METHOD, then `step` and words of the upgrade step, "
                     "or `insides` and why")
        entries[words[0]] = words[1], words[2]
    return entries


def is_within(name: str, part: str) -> bool:
    return f"{name}.".startswith(f"{part}.")


def sample(cases: dict[str, list[str]]) -> dict[str, list[str]]:
    return {name: marks for name, marks in cases.items()
            if ("promise" in marks or any(is_within(name, part) for part in SPREAD))
            and "long" not in marks and not any(is_within(name, part) for part in INSIDES)}


def list_cases() -> str:
    if not has_history():
        return NO_HISTORY
    cases = released_cases()
    for part in SPREAD + INSIDES:
        if not any(is_within(name, part) for name in cases):
            sys.exit(f"previous.py: release {RELEASE} has no {part}. Remove it from the lists")
    cases = sample(cases)
    for test in read_breaks(BREAKS.read_text(encoding="utf-8")):
        if not any(is_within(test, name) for name in cases):
            sys.exit(f"{BREAKS.name}: the sample of release {RELEASE} has no {test}. Remove its line")
    return ";".join(",".join([name, *marks]) for name, marks in cases.items())


def listed_name(test_id: str) -> str:
    """A subtest's id adds its parameters, and a failed set-up has the id `setUpClass (FILE.CLASS)`."""
    name, _, rest = test_id.partition(" ")
    return f"{rest.strip('()')}.{name}" if name == "setUpClass" else name


def verdict(result: unittest.TestResult, breaks: dict[str, tuple[str, str]]) -> int:
    failed = {listed_name(test.id()) for test, _ in result.failures + result.errors}
    for test in sorted(failed & breaks.keys()):
        print(f"skipped: {test.rpartition('.')[2]} is listed, and failed ({': '.join(breaks[test])})")
    if failed - breaks.keys() or not (result.testsRun or result.skipped or failed):
        print(f"FAILED: this works in release {RELEASE}. Mend the product. If users gain from the break, add its "
              f"upgrade step to the release notes, and list the test in {BREAKS.name}")
        return 1
    return SKIPPED if len(result.skipped) + len(failed) >= result.testsRun else 0


def end_children() -> None:
    """A shared cluster that fails to start leaves its other processes running."""
    for pid in subprocess.run(["pgrep", "-P", str(os.getpid())], capture_output=True, text=True).stdout.split():
        os.kill(int(pid), signal.SIGTERM)


def run_case(name: str) -> int:
    if name == NO_HISTORY:
        print(f"skipped: the tests of release {RELEASE}, because git does not find commit {COMMIT}")
        return SKIPPED
    released_cases()
    os.environ["ONEID_TEST_LONG"] = ""
    os.environ["ONEID_BIN"] = os.path.abspath(os.environ["ONEID_BIN"])
    os.chdir(TREE / CASES)
    sys.path[0] = str(TREE / CASES)
    cases = importlib.import_module("cases")  # the release's: a method with marks of its own runs apart from its class
    named = list(cases.tests_of(unittest.TestLoader().loadTestsFromName(name)))
    tests = [test for test in named if cases.case_of(test) == name] or named
    breaks = read_breaks(BREAKS.read_text(encoding="utf-8"))
    # Each further round of a listed test would wait for its own timeout.
    runner = unittest.TextTestRunner(verbosity=2, warnings="default", failfast=name in breaks)
    result = runner.run(unittest.TestSuite(tests))
    end_children()
    return verdict(result, breaks)


if __name__ == "__main__":
    if sys.argv[1:]:
        sys.exit(run_case(sys.argv[1]))
    print(list_cases(), end="")
