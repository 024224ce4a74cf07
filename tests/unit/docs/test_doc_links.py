#!/usr/bin/env python3
"""Every relative link and image in the READMEs and under docs/ leads to a file, and every anchor to a heading."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
# [text](target) and ![text](target), each with an optional title; and the src or href of an HTML tag.
LINK = re.compile(r"""\]\(([^)\s]+)(?: "[^"]*")?\)|<(?:img|a)\b[^>]*\b(?:src|href)="([^"]+)""")


def prose(page):
    return re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.S | re.M)


def anchors(page):
    """As GitHub derives them from headings."""
    return {re.sub(r"[^\w\- ]", "", h.lower()).replace(" ", "-") for h in re.findall(r"^#+ (.+)", prose(page), re.M)}


def relative_links(page):
    links = (markdown or html for markdown, html in LINK.findall(prose(page)))
    return [link for link in links if not re.match(r"\w+:", link)]


def main():
    checked = broken = 0
    for page in [ROOT / "README.md", ROOT / "README.zh-CN.md", *sorted(ROOT.glob("docs/**/*.md"))]:
        for link in relative_links(page):
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            checked += 1
            if not target.exists() or (anchor and anchor not in anchors(target)):
                broken += 1
                print(f"{page.relative_to(ROOT)}: broken link {link}")
    print(f"{checked} links, {broken} broken")
    return 1 if broken or not checked else 0


if __name__ == "__main__":
    sys.exit(main())
