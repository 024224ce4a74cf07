"""The kinds of row in a shard's state. The rows come from the list, and the legend from the comments of its enums."""
import re
import string
from collections.abc import Iterator
from pathlib import Path

from c_source import calls, code_of, quoted, strings, table

LIST = "node/profiles/kind_list.h"
FORMATS = "docs/internals/file-formats.md"
SOURCE = f"`{LIST}`"
FOLDER = "docs/internals"
OPERATIONS = ("merge", "unlink", "undo", "erase", "split", "restore", "check")
LEGENDS = {"OWNER": "owner", "EFFECT": "merge, unlink, undo, erase", "SPLIT": "split", "RESTORE": "restore",
           "CHECK": "check"}
PAGE = """# Kinds of row

A shard's state is a set of rows, and the first byte of a key tells the row's kind. \
[File formats](file-formats.md#keys) describes the values. \
[Add a kind of row](contributing.md#add-a-kind-of-row) has the steps for a new one.

## Keys

A piece in brackets is optional. The column *rules* has the first [rules](rules.md) under which such rows exist.

{keys}

These letters and digits are free: {free}. Any other printable character would do too.

## Operations

A *restore* here is one into [another number of shards](backup.md#another-number-of-shards). Any other restore keeps \
all rows. An *undo* ends before its refused links are tried again, which may then merge people. A merge, an unlink \
and an undo can add rows of behaviour and of ledgers, because they drain [inboxes](inbox.md).

{operations}

## Words in the tables

{legend}
"""


def arguments(column: str) -> list[str]:
    """Of a column such as `part(PROFILE, 'V')`."""
    return [each.removeprefix("'").removesuffix("'") for each in next(calls(column, r"\w+"))]


def word(name: str) -> str:
    return name.lower().replace("_", " ")


def cell(column: str) -> str:
    first = arguments(column)[0]
    return word(first) if first.isupper() else f"`{first}`"


def key_of(row: list[str], rows: dict[str, list[str]]) -> str:
    *parent, letter = arguments(row[1])
    own = f"`{letter}` {strings(row[2])[0]}".strip()
    return f"{key_of(rows[parent[0]], rows)}, {own}" if parent else own


def legend(text: str) -> Iterator[list[str]]:
    for prefix, columns in LEGENDS.items():
        for name, meaning in re.findall(rf"KIND_{prefix}_(\w+),? +/\* (.*?) \*/", text):
            yield [columns, "a function" if name == "HANDLER" else word(name), meaning]


def render(root: Path, _programs: Path) -> str:
    text = (root / LIST).read_text(encoding="utf-8")
    rows = {row[0]: row for row in calls(code_of(text), "X")}
    formats = (root / FORMATS).read_text(encoding="utf-8")
    described = " ".join(re.findall(r"^\| (.*?) \|", formats, re.M))
    for name, row in rows.items():
        if f"`{arguments(row[1])[-1]}`" not in described:
            raise ValueError(f"describe the value of {name} in a table of {FORMATS}")
    taken = {arguments(row[1])[-1] for row in rows.values() if row[1].startswith("letter")}
    return PAGE.format(
        keys=table(["kind", "key", "content", "owner", "rules"],
                   ([f"`{name}`", key_of(row, rows), strings(row[3])[0], cell(row[4]), arguments(row[5])[0]]
                    for name, row in rows.items())),
        free=quoted(each for each in string.ascii_letters + string.digits if each not in taken),
        operations=table(["kind", *OPERATIONS], ([f"`{name}`", *map(cell, row[6:])] for name, row in rows.items())),
        legend=table(["column", "word", "meaning"], legend(text)))
