#!/usr/bin/python3 -B
"""The verdict and the sample of tests/releases/previous.py."""
import pathlib
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "releases"))
import previous  # noqa: E402


def passes(test):
    test.assertTrue(test.id())


def fails(test):
    with test.subTest("a b"):
        test.fail()


def verdict(listed, **methods):
    case = type("Shop", (unittest.TestCase,), {"__module__": "file", **methods})
    result = unittest.TestLoader().loadTestsFromTestCase(case).run(unittest.TestResult())
    return previous.verdict(result, previous.read_breaks("".join(f"file.Shop.{n} step why\n" for n in listed)))


class VerdictTest(unittest.TestCase):
    def test_only_a_listed_test_may_fail(self):
        self.assertEqual(verdict([], test_a=passes), 0)
        self.assertEqual(verdict([], test_a=fails), 1)
        self.assertEqual(verdict(["test_a"], test_a=fails), previous.SKIPPED)
        self.assertEqual(verdict(["test_a"], test_a=fails, test_b=passes), 0)
        self.assertEqual(verdict(["test_a"], test_a=fails, test_b=fails), 1)

    def test_a_case_that_never_ran_fails(self):
        self.assertEqual(verdict([]), 1)
        self.assertEqual(verdict(["test_a"], test_a=passes, setUpClass=classmethod(lambda _: 1 / 0)), 1)

    def test_a_listed_set_up_may_fail(self):
        self.assertEqual(verdict(["setUpClass"], test_a=passes, setUpClass=classmethod(lambda _: 1 / 0)),
                         previous.SKIPPED)

    def test_an_entry_needs_one_test_a_known_reason_and_words(self):
        for line in ("file.Shop.test_a flaky why", "file.Shop.test_a step", "file.Shop step why"):
            with self.assertRaisesRegex(SystemExit, "breaks.txt:2: "):
                previous.read_breaks(f"# head\n{line}\n")


class SampleTest(unittest.TestCase):
    def test_it_has_the_promises_and_the_spread_without_insides_and_long_cases(self):
        wanted = {"test_any.Case.test_a": ["promise"], "test_undo.Case": ["heavy"]}
        others = {"test_any.Case.test_b": [], "test_undo_drill.Case": [], "test_undo.Slow": ["long"],
                  "test_crash.Case": ["promise"]}
        self.assertEqual(previous.sample(wanted | others), wanted)


class NotesTest(unittest.TestCase):
    def test_the_release_notes_have_each_listed_step(self):
        major, minor = previous.RELEASE.split(".")
        notes = previous.ROOT / f"docs/releases/{major}.{int(minor) + 1}.md"
        for test, (reason, words) in previous.read_breaks(previous.BREAKS.read_text("utf-8")).items():
            if reason == "step":
                self.assertTrue(words in notes.read_text("utf-8"), f"{test}: {notes.name} lacks the words '{words}'")


if __name__ == "__main__":
    unittest.main(buffer=True)
