#!/usr/bin/python3
"""Takes screenshots of the console on the quickstart's demo.

    tests/integration/screenshots.py            renews the pictures of the READMEs in docs/
    tests/integration/screenshots.py FOLDER     every page, in both languages, themes and widths

It needs `tools/packages test`, the programs of `tools/build programs` (or ONEID_BIN), and a Chinese font
such as Debian's fonts-noto-cjk.
"""
import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
os.environ.setdefault("ONEID_BIN", str(ROOT / "build/release/bin"))
sys.dont_write_bytecode = True

from browser import PHONE, WIDE  # noqa: E402
from tour import Tour  # noqa: E402

LOOKS = (("zh", "light", WIDE), ("zh", "light", PHONE), ("en", "dark", WIDE), ("en", "dark", PHONE))


def take_all(tour, folder):
    folder.mkdir(parents=True, exist_ok=True)
    for browser, name, size in tour.visit(LOOKS):
        browser.screenshot(str(folder / f"{name}.png"), size)


def take_for_readmes(tour):
    with tour.browser("admin") as browser:
        for language, suffix in (("en", ""), ("zh", ".zh-CN")):
            browser.set_look(language, "light")
            for name in ("audience", "person"):
                browser.open(tour.pages["admin"][name])
                browser.screenshot(str(ROOT / f"docs/console-{name}{suffix}.png"), is_whole=False)


def main():
    with Tour() as tour:
        tour.start(persons=20000)
        if len(sys.argv) > 1:
            take_all(tour, Path(sys.argv[1]))
        else:
            take_for_readmes(tour)


if __name__ == "__main__":
    main()
