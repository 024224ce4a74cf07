"""Reads calls and descriptions from the product's C files, without a compiler.

A description stands in a comment, and ends at the next `@` word or with the comment:

    @TAG NAME: Text.
    @TAG NAME (DETAIL): Text with a [link](docs/reference/limits.md).
"""
import posixpath
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

FOLDERS = ("base", "client", "gateway", "node", "proto", "router", "tools")
STRING = r'"(?:\\.|[^"\\\n])*"'
LITERAL = STRING + r"|'(?:\\.|[^'\\\n])+'"


@dataclass(frozen=True)
class Description:
    name: str
    detail: str
    text: str


@cache
def read_files(root: Path) -> dict[str, str]:
    return {str(path.relative_to(root)): path.read_text(encoding="utf-8")
            for folder in FOLDERS for path in sorted((root / folder).rglob("*.[ch]"))
            if "node_modules" not in path.parts}


def code_of(text: str) -> str:
    """Without comments and the line continuations of macros."""
    return re.sub(rf"({LITERAL})|/\*.*?\*/|\\\n", lambda found: found[1] or " ", text, flags=re.S)


def strings(code: str) -> list[str]:
    return [literal[1:-1].replace('\\"', '"') for literal in re.findall(STRING, code)]


def calls(code: str, function: str) -> Iterator[list[str]]:
    """The arguments of each call, or the parameters of a declaration."""
    for call in re.finditer(rf"\b{function}\(", code):
        arguments, start, depth = [], call.end(), 1
        for token in re.compile(LITERAL + "|[(),]").finditer(code, start):
            depth += {"(": 1, ")": -1}.get(token[0], 0)
            if depth == 0 or (depth == 1 and token[0] == ","):
                arguments.append(code[start:token.start()].strip())
                start = token.end()
            if depth == 0:
                break
        yield arguments


def descriptions(text: str, tag: str) -> Iterator[Description]:
    for lines in re.findall(rf"@{tag}\s(.*?)(?=\*/|(?<=\s)@[a-z]+\s)", text, re.S):
        line = " ".join(re.sub(r"\n *\*", " ", lines).split())
        found = re.fullmatch(r"([^\s:]+)(?: \((.*?)\))?(?:: (.+))?", line)
        if not found:
            raise ValueError(f"expected `@{tag} NAME: text` or `@{tag} NAME (detail): text`, found `@{tag} {line}`")
        linked = re.sub(r"(?<=\]\()docs/[^)#]+", lambda to: posixpath.relpath(to[0], "docs/reference"), found[3] or "")
        yield Description(found[1], found[2] or "", linked)


def check_described(names: Iterable[str], described: Sequence[Description], tag: str, where: str) -> None:
    """Each name needs exactly one description, and each description a name."""
    wanted, given = set(names), [each.name for each in described]
    faults = [f"{name} has no description: add the comment `@{tag} {name}: ...` beside it"
              for name in sorted(wanted - {each.name for each in described if each.text})]
    faults += [f"`@{tag} {name}` describes nothing: remove it" for name in sorted(set(given) - wanted)]
    faults += [f"`@{tag} {name}` is there twice: remove one" for name in sorted(wanted) if given.count(name) > 1]
    if faults:
        raise ValueError("\n".join(f"{where}: {fault}" for fault in faults))


def quoted(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in dict.fromkeys(names))


def table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "\n".join("| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |"
                     for row in [heads, ["---"] * len(heads), *rows])
