#!/usr/bin/python3 -B
"""Adds a row to a copy of kind_list.h: a whole one compiles, and one with a mistake does not."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
ROW = ("X(WISH, letter('~'), \"be64 One-ID\", \"a wish\", owner(PERSON), rules(25), merge(REPLACES), unlink(NOTHING), "
       "undo(NOTHING), erase(DELETES), split(FOLLOWS), restore_by(take_wish), check(CHECKSUM))")
HEAD = "#define KIND_LIST(X)"


class KindListTest(unittest.TestCase):
    def compile(self, row):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("kinds.c", "kinds.h"):
            shutil.copy(ROOT / "node/profiles" / name, folder)
        first, rest = (ROOT / "node/profiles/kind_list.h").read_text().split(HEAD)
        (folder / "kind_list.h").write_text(f"{first}{HEAD} {row}{rest}")
        return subprocess.run([os.environ.get("CC", "cc"), "-std=c11", "-fsyntax-only", "-I", ROOT / "base/include",
                               "-I", ROOT / "proto/cluster/include", folder / "kinds.c"],
                              capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"})

    def assert_refused(self, old, new, error):
        self.assertIn(old, ROW)
        result = self.compile(ROW.replace(old, new))
        self.assertNotEqual(result.returncode, 0)
        self.assertRegex(result.stderr, error)

    def test_a_whole_row_compiles(self):
        result = self.compile(ROW)
        self.assertEqual((result.returncode, result.stderr), (0, ""))

    def test_a_row_without_erase(self):
        self.assert_refused("erase(DELETES), ", "", "requires 13 arguments|too few arguments")
        self.assert_refused("erase(DELETES)", "", "ERASE_")
        self.assert_refused("erase(DELETES)", "erase()", "KIND_EFFECT_")
        self.assert_refused("erase(DELETES)", "undo(DELETES)", "ERASE_undo")

    def test_a_letter_that_is_taken(self):
        self.assert_refused("letter('~')", "letter('q')", "duplicate case")
        self.assert_refused("letter('~')", "letter('P' | 'V' << 8)", "duplicate case")

    def test_columns_that_contradict_each_other(self):
        self.assert_refused("erase(DELETES)", "erase(NOTHING)", "an erase must reach")
        self.assert_refused("split(FOLLOWS)", "split(NOTHING)", "must deal out")
        self.assert_refused("restore_by(take_wish)", "restore(COPIED)", "must deal out")
        self.assert_refused("owner(PERSON)", "owner(SHARD_0)", "go together")
        self.assert_refused("rules(25)", "rules(999)", "unknown rules")


if __name__ == "__main__":
    unittest.main()
