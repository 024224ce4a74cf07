"""Reads questions.txt, which tells the search the questions that each page answers."""
import os
from collections.abc import Iterator
from pathlib import Path

from document import DOCS, ROOT, Document


def lines_of(name: str) -> list[str]:
    lines = Path(__file__).with_name(name).read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith("#")]


def add_questions(documents: dict[Path, Document]) -> Iterator[str]:
    """Gives the sections and their translations their questions, and yields the faults."""
    for line in lines_of("questions.txt"):
        link, _, questions = line.partition(": ")
        name, _, anchor = link.partition("#")
        page = documents.get(Path(os.path.normpath(DOCS / f"{name}.md")))
        if not page or page.is_moved or (anchor and not page.has_anchor(anchor)):
            yield f"questions.txt has a broken link: {link}"
            continue
        at = [section.anchor for section in page.sections].index(anchor) if anchor else 0
        page.sections[at].questions += questions.split("; ")
        # A shortened translation, such as the console's, may lack the answer, so it needs lines of its own.
        if translation := page.whole_translation(documents):
            translation.sections[at].questions += questions.split("; ")
    for path, page in documents.items():
        if page.is_for_users and not any(section.questions for section in page.sections):
            yield f"{path.relative_to(ROOT)} needs a line in tools/manual/site/questions.txt"
