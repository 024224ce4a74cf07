"""MkDocs calls these functions, in this order. They work with MkDocs 1.4 and 1.6, and Material 8.2 and 9.6."""
import gzip
import io
import json
import logging
import shutil
import tarfile
from html import escape
from pathlib import Path
from typing import Any

from document import DOCS, ROOT, Document
from mkdocs.structure.files import File
from mkdocs.structure.nav import Navigation
from mkdocs.structure.toc import AnchorLink, TableOfContents
from navigation import navigation
from questions import add_questions, lines_of

TOP_PAGES = [path for path in (ROOT / "CONTRIBUTING.md", ROOT / "SECURITY.md") if path.exists()]
INDEXES = [DOCS / "README.md", DOCS / "zh-CN/README.md"]
SEARCH_PARTS = 8  # the gateway holds a whole answer in memory, so no file is large

log = logging.getLogger("mkdocs.oneid")
documents = {path: Document(path) for path in [*sorted(DOCS.rglob("*.md")), *TOP_PAGES]}


def on_config(config: Any) -> None:
    config.nav = []
    config.extra["search_parts"] = SEARCH_PARTS
    config.theme.static_templates.clear()
    for index in (documents[path] for path in INDEXES):
        entries, placed = navigation(index, documents)
        config.nav.append({index.title: entries})
        for path, page in documents.items():
            if page.is_chinese == index.is_chinese and not page.is_moved and path not in placed:
                log.warning("%s is not in the navigation: link to it from %s", path.relative_to(ROOT),
                            index.path.relative_to(ROOT))
    for fault in add_questions(documents):
        log.warning("%s", fault)


def on_files(files: Any, config: Any) -> None:
    for file in list(files):
        if file.src_uri.startswith("assets/javascripts/") or file.src_uri.endswith(".map"):
            files.remove(file)
    for path in [*TOP_PAGES, ROOT / "gateway/console/src/icon.svg"]:
        files.append(File(path.name, str(path.parent), config.site_dir, False))


def make_links_relative(items: list[Any]) -> None:
    for item in items:
        if item.is_link:
            item.url = item.url.lstrip("/")
        make_links_relative(item.children or [])


def on_nav(nav: Any, **_: Any) -> None:
    make_links_relative(nav.items)


def on_page_read_source(page: Any, **_: Any) -> str:
    """MkDocs parses only the title."""
    return f"# {documents[Path(page.file.abs_src_path)].title}"


def on_page_content(_html: str, page: Any, **_: Any) -> str:
    document = documents[Path(page.file.abs_src_path)]
    for link in document.rewrite_links(documents):
        log.warning("%s has a broken link: %s", document.path.relative_to(ROOT), link)
    document.mark_translation(documents)
    headings: list[AnchorLink] = []
    for section in document.sections[1:]:
        siblings = headings[-1].children if headings and section.level > headings[-1].level else headings
        siblings.append(AnchorLink(escape(section.heading), section.anchor, section.level))
    page.toc = TableOfContents(headings)
    return document.html()


def on_page_context(context: Any, page: Any, config: Any, nav: Any) -> None:
    is_chinese = documents[Path(page.file.abs_src_path)].is_chinese
    other = INDEXES[not is_chinese]
    translation = documents.get(other.parent / page.file.src_uri.removeprefix("zh-CN/"), documents[other])
    config.theme["language"] = "zh" if is_chinese else "en"
    config.extra["homepage"] = documents[INDEXES[is_chinese]].url
    context.update(nav=Navigation(nav.items[is_chinese].children, nav.pages), is_chinese=is_chinese,
                   translation=translation.url)


def weight_of(page: Document) -> float:
    """The factor of a page's score in a search. The pages that explain a task to a user come first."""
    if page.is_generated or not any(section.questions for section in page.sections):
        return 0.8
    return 0.92 if page.url.startswith("reference/") else 1


def write_search_index(site: Path) -> None:
    """Scripts, not JSON, so that the search also works in a folder without a server."""
    pages = [{"url": page.url, "title": page.title, "weight": weight_of(page),
              "isGenerated": page.is_generated, "sections": [vars(section) for section in page.sections]}
             for path, page in documents.items() if not page.is_moved and path not in INDEXES]
    synonyms = [line.split(", ") for line in lines_of("synonyms.txt")]
    for i in range(SEARCH_PARTS):
        part = json.dumps({"pages": pages[i::SEARCH_PARTS], "synonyms": synonyms[i::SEARCH_PARTS]}, ensure_ascii=False)
        (site / f"assets/index-{i}.js").write_text(f"document.currentScript.index = {part};\n", encoding="utf-8")


def write_archive(site: Path) -> None:
    """For gateway/console/manual.c: a tar file whose members are each packed with gzip."""
    with tarfile.open(site.with_name("manual.tar.new"), "w", format=tarfile.USTAR_FORMAT) as archive:
        # The gateway refuses an archive without index.html. It comes last, so that a truncated archive lacks it.
        for path in sorted(filter(Path.is_file, site.rglob("*")), key=lambda path: (path == site / "index.html", path)):
            member = tarfile.TarInfo(str(path.relative_to(site)))
            if member.name.count("/") > 2 or len(member.name.encode()) >= tarfile.LENGTH_NAME:
                log.warning("the gateway cannot serve %s: a path has at most 2 folders and 99 bytes", member.name)
            packed = gzip.compress(path.read_bytes(), 6, mtime=0)
            member.size = len(packed)
            archive.addfile(member, io.BytesIO(packed))


def on_post_build(config: Any) -> None:
    site = Path(config.site_dir)
    shutil.copyfile("/usr/share/doc/mkdocs-material/copyright", site / "licences.txt")
    write_search_index(site)
    write_archive(site)
