"""Each page of the console, on the quickstart's demo."""
import unittest

from browser import WIDE, needs_browser
from marks import heavy, optimised
from tour import Tour


@needs_browser
@optimised
@heavy
class TourTest(unittest.TestCase):
    def test_each_page_is_accessible_and_fits(self):
        tour = self.enterContext(Tour())
        tour.start(persons=600)
        for browser, name, (width, _) in tour.visit([("zh", "light", WIDE), ("en", "dark", (375, 800))]):
            with self.subTest(name):
                browser.check_access()
                self.assertIsNone(browser.peek("[role=alert]"), browser.text())
                self.assertLessEqual(browser.script("return document.documentElement.scrollWidth"), width)


if __name__ == "__main__":
    unittest.main()
