"""Lists the cases of all test files here, or runs one.

    cases.py         prints a CMake list of NAME,MARK,...; a name is FILE.CLASS.METHOD, or FILE.CLASS for a shared cluster
    cases.py NAME    exits with 0 if the case passed, with 77 if all of it was skipped, and else with 1
"""
import os
import sys
import unittest

os.environ.setdefault("ONEID_BIN", "")
from harness import SharedClusterTest  # noqa: E402
from marks import PROMISES, marks_of  # noqa: E402

SKIPPED = 77


def tests_of(suite):
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from tests_of(test)
        else:
            yield test


def case_of(test):
    """The tests of a class with a setUpClass share it, and so are one case. A method with marks of its own is apart."""
    has_set_up = type(test).setUpClass.__func__ is not unittest.TestCase.setUpClass.__func__
    is_apart = hasattr(getattr(test, test._testMethodName), "run_marks") or "long" in marks_of(test)
    shares = isinstance(test, SharedClusterTest) or (has_set_up and not is_apart)
    return test.id().rpartition(".")[0] if shares else test.id()


def list_cases():
    loader, cases = unittest.TestLoader(), {}
    tests = list(tests_of(loader.discover(os.path.dirname(os.path.abspath(__file__)))))
    if loader.errors:
        sys.exit("\n".join(loader.errors))
    for test in tests:
        name = case_of(test)
        if cases.setdefault(name, marks_of(test)) != marks_of(test):
            sys.exit(f"{name} shares one cluster: mark the class, not its methods")
    proven = set().union(*(marks for marks in cases.values() if not marks & {"optimised", "unsanitized", "long"}))
    if unproven := [name for name in PROMISES if f"promise:{name}" not in proven]:
        sys.exit(f"tools/test has no case for these promises: {', '.join(unproven)}. Mark one with @promise")
    print(";".join(",".join([name, *sorted({mark.partition(":")[0] for mark in marks})])
                   for name, marks in sorted(cases.items())), end="")


def run_case(name):
    named = list(tests_of(unittest.TestLoader().loadTestsFromName(name)))
    tests = [test for test in named if case_of(test) == name] or named
    result = unittest.TextTestRunner(verbosity=2, warnings="default").run(unittest.TestSuite(tests))
    if not result.wasSuccessful() or not (result.testsRun or result.skipped):
        sys.exit(1)
    sys.exit(SKIPPED if len(result.skipped) >= result.testsRun else 0)


if __name__ == "__main__":
    run_case(sys.argv[1]) if sys.argv[1:] else list_cases()
