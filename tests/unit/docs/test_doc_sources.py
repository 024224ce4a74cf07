#!/usr/bin/env python3
"""The files and functions exist that the pages for new contributors name, as in `folder/file.c`: `function()`."""
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
TOUR = "docs/internals/tour.md"
PAGES = [TOUR, "CONTRIBUTING.md", "docs/internals/contributing.md", "docs/internals/vocabulary.md"]
PATH = re.compile(r"`((?:base|client|gateway|node|proto|router|tests|tools)/[\w./-]+)`((?:[:,] `\w+\(\)`)*)")
FUNCTION = re.compile(r"`(\w+)\(\)`")


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


def missing(text):
    for path, functions in PATH.findall(text):
        if not (ROOT / path).exists():
            yield path
            continue
        for name in FUNCTION.findall(functions):
            if not re.search(rf"^(?:\w.*[ *])?{name}\([^;{{]*\{{", read(path), re.M):
                yield f"{path}: {name}"


class SourcesTest(unittest.TestCase):
    def test_named_files_and_functions_exist(self):
        self.assertEqual([(page, name) for page in PAGES for name in missing(read(page))], [])

    def test_each_function_of_the_tour_stands_beside_its_file(self):
        self.assertRegex(read(TOUR), FUNCTION)
        self.assertEqual(FUNCTION.findall(PATH.sub("", read(TOUR))), [])

    def test_a_missing_file_and_a_function_that_is_only_called_are_noticed(self):
        text = "`node/none.c` and `node/profiles/records/filing.c`: `filing_put()`, `standing_of()`"
        self.assertEqual(list(missing(text)), ["node/none.c", "node/profiles/records/filing.c: standing_of"])


if __name__ == "__main__":
    unittest.main()
