#!/usr/bin/python3 -B
"""The verdict and the sample of tests/releases/previous.py."""
import pathlib
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "releases"))
import previous  # noqa: E402

SOURCE = """class Shop:
    def test_keys(self):
        assert answer()["accepted"] == 1

    def test_status(self):
        assert status() == 2
"""


def passes(test):
    test.assertTrue(test.id())


def fails(test):
    with test.subTest("a b"):
        test.fail()


def verdict(listed, **methods):
    case = type("Shop", (unittest.TestCase,), {"__module__": "file", **methods})
    result = unittest.TestLoader().loadTestsFromTestCase(case).run(unittest.TestResult())
    return previous.verdict(result, previous.read_may_fail("".join(f"file.Shop.{n} wrong why\n" for n in listed)))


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

    def test_an_entry_needs_one_test_a_known_reason_and_words(self):
        for line in ("file.Shop.test_a flaky why", "file.Shop.test_a wrong", "file.Shop wrong why"):
            with self.assertRaisesRegex(SystemExit, "may_fail.txt:2: "):
                previous.read_may_fail(f"# head\n{line}\n")


class SampleTest(unittest.TestCase):
    def edited(self, source):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "old").write_text(SOURCE)
        if source:
            (folder / "new").write_text(source)
        return previous.edited_tests(folder / "old", folder / "new")

    def test_it_has_changed_and_removed_tests(self):
        self.assertEqual(self.edited(SOURCE.replace("accepted", "taken")), {"Shop", "test_keys"})
        self.assertEqual(self.edited(SOURCE.replace("test_status", "test_other")), {"Shop", "test_status"})
        self.assertEqual(self.edited("@long_form\n" + SOURCE), {"Shop", "test_keys", "test_status"})
        self.assertEqual(self.edited(None), {"Shop", "test_keys", "test_status"})

    def test_marks_comments_and_new_tests_add_nothing(self):
        more = SOURCE.replace("    def", "    @optimised  # why\n    def") + "    def test_new(self): pass\n"
        self.assertEqual(self.edited(more), set())


if __name__ == "__main__":
    unittest.main(buffer=True)
