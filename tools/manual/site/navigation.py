"""The navigation of one language, from its index page: a heading is a section, and a table's row a group in it."""
from pathlib import Path

from document import Document, links_in, name_of, plain

# As the `nav` of mkdocs.yml.
Entries = list[dict[str, "str | Entries"]]


def navigation(index: Document, documents: dict[Path, Document]) -> tuple[Entries, set[Path]]:
    """Also returns the pages that it has. A page stands where it is first named."""
    named = {index.target_of(link)[0] for link in index.local_links()}
    placed: set[Path] = set()

    def add(entries: Entries, path: Path, label: str) -> None:
        page = documents.get(path)
        if not page or page.is_moved or path in placed or (page.is_chinese and not index.is_chinese):
            return
        placed.add(path)
        if page.is_chinese != index.is_chinese:
            entries.append({label: f"/{page.url}"})  # a mere link, because a page has only one place
            return
        entries.append({page.title: name_of(path)})
        if path.name == "README.md":  # it may list the other pages of its folder
            for other, _ in map(page.target_of, page.local_links()):
                if other.parent == path.parent and other not in named:
                    add(entries, other, "")

    top: Entries = []
    section = group = top
    add(top, index.path, "")
    for outer, opening, token in zip(index.tokens, index.tokens[1:], index.tokens[2:]):
        text = plain(token.children)
        if opening.type == "heading_open":
            section = group = []
            top.append({text: section})
        elif (outer.type, opening.type) == ("tr_open", "td_open"):
            group = []
            section.append({text[:1].upper() + text[1:]: group})
        elif token.type == "table_close":
            group = section
        for link in links_in(token):
            add(group, index.target_of(link)[0], plain(link))
    return top, placed
