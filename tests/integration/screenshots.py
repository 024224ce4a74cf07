#!/usr/bin/python3
"""Takes screenshots of the console on the quickstart's demo.

    tests/integration/screenshots.py            renews the pictures of the READMEs and the recipes in docs/
    tests/integration/screenshots.py FOLDER     every page, in both languages, themes and widths

It needs `tools/packages test`, the programs of `tools/build programs` (or ONEID_BIN), and Debian's
fonts-inter, fonts-noto-cjk and pngquant.
"""
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
os.environ.setdefault("ONEID_BIN", str(ROOT / "build/release/bin"))
sys.dont_write_bytecode = True

from browser import PHONE, WIDE  # noqa: E402
from clicking import LANGUAGES, Reader, hide_scrollbars  # noqa: E402
from tour import Tour  # noqa: E402

PERSONS = 20000
LOOKS = (("zh", "light", WIDE), ("zh", "light", PHONE), ("en", "dark", WIDE), ("en", "dark", PHONE))


def take_all(tour, folder):
    folder.mkdir(parents=True, exist_ok=True)
    for browser, name, size in tour.visit(LOOKS):
        browser.screenshot(str(folder / f"{name}.png"), size)


def take_for_readmes(tour, language):
    """Returns the files."""
    suffix = {"en": "", "zh": ".zh-CN"}[language]
    files = {name: ROOT / f"docs/console-{name}{suffix}.png" for name in ("campaign", "person")}
    with tour.browser("admin", language=language) as browser:
        hide_scrollbars(browser)
        for name, file in files.items():
            browser.open(tour.pages["admin"][name])
            browser.driver.refresh()  # or the previous page would count as loaded
            browser.find(".stats")
            browser.screenshot(str(file), is_whole=False)
    return list(files.values())


def renew(language):
    """The recipes change the demo, so each language has its own."""
    folder = LANGUAGES[language]
    with Tour() as tour:
        tour.start(PERSONS)
        files = take_for_readmes(tour, language)
        for old in folder.glob("pictures/*.png"):
            old.unlink()
        Reader(tour, language, folder).follow_all()
    subprocess.run(["pngquant", "--force", "--ext", ".png", "--strip", "--nofs", "--speed", "1",
                    *files, *folder.glob("pictures/*.png")], check=True)


def main():
    if len(sys.argv) > 1:
        with Tour() as tour:
            tour.start(PERSONS)
            take_all(tour, Path(sys.argv[1]))
    else:
        for language in LANGUAGES:
            renew(language)


if __name__ == "__main__":
    main()
