"""One Markdown file, read as GitHub reads it. MkDocs' own parser differs in nested lists, tables and anchors."""
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from html import escape
from pathlib import Path
from urllib.parse import unquote

from markdown_it import MarkdownIt
from markdown_it.token import Token

ROOT = Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"
PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])
# The site has this switch in its header.
LANGUAGE_LINE = re.compile(r"^(\[English\]\(.*\) \| 简体中文|English \| \[简体中文\]\(.*\))$", re.M)
# A route with or without its method, or a command.
ENTRY_HEADING = re.compile(r"(?:[a-z]+ )?(/.+|oneid.+)")
# Such as keep_days or --dry-run. A plain word is more likely meant as a topic.
ENTRY_CELL = re.compile(r"[\w.]+[_.]\w+|--[\w-]+")


@dataclass
class Section:
    level: int
    anchor: str
    heading: str
    text: str = ""
    names: dict[str, str] = field(default_factory=dict)  # the names that it defines, in lower case, with their anchors
    questions: list[str] = field(default_factory=list)


def plain(tokens: list[Token] | None) -> str:
    return "".join(" " if t.type == "softbreak" else t.content for t in tokens or [] if t.type != "html_inline")


def links_in(block: Token) -> Iterator[list[Token]]:
    """The tokens of each link, from its opening to its closing one."""
    tokens, start = block.children or [], 0
    for i, token in enumerate(tokens):
        if token.type == "link_open":
            start = i
        elif token.type == "link_close":
            yield tokens[start:i + 1]


def name_of(path: Path) -> str:
    """MkDocs' name of a file. The pages at the top of the repository join those of docs/."""
    return str(path.relative_to(DOCS if path.is_relative_to(DOCS) else ROOT))


def url_of(path: Path) -> str:
    return re.sub(r"\.md$", ".html", name_of(path).replace("README.md", "index.md"))


class Document:
    def __init__(self, path: Path) -> None:
        source = path.read_text(encoding="utf-8")
        self.path, self.url = path, url_of(path)
        self.is_chinese = self.url.startswith("zh-CN/")
        self.is_moved = source.startswith("<!-- moved -->")
        self.is_generated = source.startswith("*Generated from ")
        self.is_for_users = not (self.is_moved or path.name == "README.md"
                                 or self.url.startswith(("internals/", "releases/")))
        self.tokens = PARSER.parse(LANGUAGE_LINE.sub("", source))
        self.sections: list[Section] = []
        for i, (before, token) in enumerate(zip(self.tokens, self.tokens[1:])):
            if before.type == "heading_open":
                self.add_section(before, plain(token.children))
            elif self.sections and token.type in ("inline", "fence", "code_block"):
                self.sections[-1].text += " ".join((plain(token.children) or token.content).split()) + " "
                if self.tokens[i - 1].type == "tr_open":
                    self.add_row(self.tokens[i - 1], token.children or [])
        self.title = self.sections[0].heading if self.sections else path.stem

    def add_section(self, opening: Token, heading: str) -> None:
        anchor = stem = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
        repeats = 0
        while self.has_anchor(anchor):
            repeats += 1
            anchor = f"{stem}-{repeats}"
        opening.attrs["id"] = anchor
        self.sections.append(Section(int(opening.tag[1]), anchor, heading))
        if self.is_generated and (entry := ENTRY_HEADING.fullmatch(heading.lower())):
            self.sections[-1].names = {entry[0]: anchor, entry[1]: anchor}

    def add_row(self, opening: Token, first_cell: list[Token]) -> None:
        section = self.sections[-1]
        for name in (token.content.lower() for token in first_cell if token.tag == "code"):
            if ENTRY_CELL.fullmatch(name) and name not in section.names:
                section.names[name] = str(opening.attrs.setdefault("id", f"{section.anchor}.{name}"))

    def has_anchor(self, anchor: str) -> bool:
        return any(section.anchor == anchor for section in self.sections)

    def whole_translation(self, documents: dict[Path, "Document"]) -> "Document | None":
        """Its sections pair with this page's, in order. A shortened translation has other headings."""
        page = documents.get(DOCS / "zh-CN" / name_of(self.path))
        return page if page and [s.level for s in page.sections] == [s.level for s in self.sections] else None

    def mark_translation(self, documents: dict[Path, "Document"]) -> None:
        """Gives each heading the address of its Chinese section, for language.js."""
        page = documents.get(DOCS / "zh-CN" / name_of(self.path))
        if not page:
            return
        url = os.path.relpath(DOCS / page.url, (DOCS / self.url).parent)
        anchors = [f"#{section.anchor}" for section in page.sections[1:] if self.whole_translation(documents)]
        for opening, anchor in zip((token for token in self.tokens if token.type == "heading_open"), ["", *anchors]):
            opening.attrs["data-chinese"] = url + anchor

    def target_of(self, link: list[Token]) -> tuple[Path, str]:
        path, _, anchor = unquote(str(link[0].attrs["href"])).partition("#")
        return Path(os.path.normpath(self.path.parent / path)) if path else self.path, anchor

    def local_links(self) -> list[list[Token]]:
        return [link for block in self.tokens for link in links_in(block)
                if not re.match(r"\w+:", str(link[0].attrs["href"]))]

    def rewrite_links(self, documents: dict[Path, "Document"]) -> list[str]:
        """Points the links at the site's files, and returns the broken ones. Call it once."""
        broken = []
        for link in self.local_links():
            path, anchor = self.target_of(link)
            if not path.exists() or (anchor and path in documents and not documents[path].has_anchor(anchor)):
                broken.append(unquote(str(link[0].attrs["href"])))
            elif path in documents or (path.is_relative_to(DOCS) and path.is_file()):
                url = os.path.relpath(DOCS / url_of(path), (DOCS / self.url).parent)
                link[0].attrs["href"] = f"{url}#{anchor}" if anchor else url
            else:
                # Other files are only named: the site needs no sign-in, and a checkout's cluster.yml may be in use.
                name = os.path.relpath(path, ROOT)
                link[0].type = link[-1].type = "html_inline"
                if path.name in plain(link):
                    link[0].content, link[-1].content = f'<span title="{escape(name)}">', "</span>"
                else:
                    link[-1].content = f" (<code>{escape(name)}</code>)"
        return broken

    def html(self) -> str:
        html: str = PARSER.renderer.render(self.tokens, PARSER.options, {})
        html = re.sub(r"<!--.*?-->", "", html, flags=re.S)
        return html.replace(' style="text-align:', ' align="')  # the gateway's policy forbids inline styles
