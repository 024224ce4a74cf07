"""The recipes for the console, followed by their own words on the quickstart's demo."""
import tempfile
import unittest
from pathlib import Path

from browser import needs_browser
from clicking import LANGUAGES, Reader
from marks import heavy, optimised
from tour import Tour


def pictures_in(folder):
    return sorted(path.name for path in folder.glob("pictures/*"))


@needs_browser
@optimised
@heavy
class RecipesTest(unittest.TestCase):
    def follow(self, language):
        tour, folder = self.enterContext(Tour()), Path(self.enterContext(tempfile.TemporaryDirectory()))
        tour.start(persons=600)
        Reader(tour, language, folder).follow_all()
        self.assertEqual(pictures_in(LANGUAGES[language]), pictures_in(folder), "run screenshots.py")

    def test_in_english(self):
        self.follow("en")

    def test_in_chinese(self):
        self.follow("zh")


if __name__ == "__main__":
    unittest.main()
