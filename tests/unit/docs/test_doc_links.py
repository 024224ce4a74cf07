#!/usr/bin/env python3
"""Every link in a Markdown file, and every path of docs/ in the product's sources, leads to a file and a heading."""
import functools
import os
import pathlib
import re
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
# [text](target) and ![text](target), each with an optional title; and the src or href of an HTML tag.
LINK = re.compile(r"""\]\(([^)\s]+)(?: "[^"]*")?\)|<(?:img|a)\b[^>]*\b(?:src|href)="([^"]+)""")
DOCS_PATH = re.compile(r"docs/[\w./-]+\.(?:md|yml|json|png|svg)\b(?:#[\w-]+)?")
# The gap between two string literals that C joins, also in a macro.
LITERAL_GAP = re.compile(r'"(?:\s|\\\n)+"')


def files(root):
    """Does not ask git, so that it also works in an unpacked archive."""
    for folder, folders, names in os.walk(root):
        skipped = {".git", "node_modules", "__pycache__", ".mypy_cache", ".ruff_cache"}
        if folder == str(root):
            skipped |= {"build", "data", "keys"}
        folders[:] = sorted(set(folders) - skipped)
        yield from (path for name in sorted(names) if (path := pathlib.Path(folder, name)).is_file())


def prose(page):
    return re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.S | re.M)


@functools.cache
def anchors(page):
    """As GitHub derives them from headings."""
    return {re.sub(r"[^\w\- ]", "", h.lower()).replace(" ", "-") for h in re.findall(r"^#+ (.+)", prose(page), re.M)}


def relative_links(page):
    links = (markdown or html for markdown, html in LINK.findall(prose(page)))
    return [link for link in links if not re.match(r"\w+:", link)]


def named_paths(source):
    return DOCS_PATH.findall(LITERAL_GAP.sub("", source.read_text(encoding="utf-8", errors="replace")))


def links_under(root):
    """Yields each link with its file, and the folder that it is relative to."""
    for file in files(root):
        if file.suffix == ".md":
            yield from ((file, file.parent, link) for link in relative_links(file))
        elif file.relative_to(root).parts[0] != "tests":
            yield from ((file, root, link) for link in named_paths(file))


def broken_links(root):
    for file, folder, link in links_under(root):
        path, _, anchor = link.partition("#")
        target = folder / path if path else file
        if not target.exists() or (anchor and anchor not in anchors(target.resolve())):
            yield f"{file.relative_to(root)}: broken link {link}"


class LinksTest(unittest.TestCase):
    def test_the_repository_has_no_broken_link(self):
        self.assertIn(ROOT / "docs/README.md", files(ROOT))
        broken = list(broken_links(ROOT))
        self.assertEqual(len(broken), 0, "\n" + "\n".join(broken))

    def test_broken_links_are_found_in_pages_and_in_split_literals(self):
        tree = {"docs/a.md": "# One two\n[good](#one-two)",
                "node/data/a.c": 'f("docs/a.md#one-"\n  "two", "see do" \\\n  "cs/a.md#one"); /* docs/b.md. */',
                "tests/README.md": "[good](../docs/a.md) [bad](a.md)",
                "build/a.md": "[skipped](b.md)"}
        with tempfile.TemporaryDirectory() as folder:
            root = pathlib.Path(folder)
            for name, text in tree.items():
                (root / name).parent.mkdir(parents=True)
                (root / name).write_text(text, encoding="utf-8")
            self.assertEqual(list(broken_links(root)), ["node/data/a.c: broken link docs/a.md#one",
                                                        "node/data/a.c: broken link docs/b.md",
                                                        "tests/README.md: broken link a.md"])


if __name__ == "__main__":
    unittest.main()
