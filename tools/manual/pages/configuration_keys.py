"""The keys of cluster.yml, from the tables that the parser checks a file against.

The comment above each table has `@keys PATH`, and `@key NAME: text` for each of its keys. `@keys none: why` leaves
a table out. Ranges and defaults come from the call that names the key. If there is none, or the default is computed,
write `@key NAME (default): text`. Do so also for a key that schema_defaults.c adds to a schema. `{CONSTANT}` stands for
the value of an enum constant.
"""
import re
from collections.abc import Iterator
from pathlib import Path

from c_source import Description, calls, check_described, code_of, descriptions, read_files, strings, table

SOURCE = "the parser in `proto/cluster`"
INTRODUCTION = """# Configuration keys of cluster.yml

[Configuration](configuration.md) has an example, and says when a change takes effect. Below, `nodes[]` is an item of \
the list `nodes`, and `events.NAME` is an entry with a name of your choice."""
PARSER = r"proto/cluster/(config\w*|mapping)\.c"
ADDED = re.compile(r'default_key\)\{\w+, \w+->[^,]+, "(\w+)"')
TABLE = re.compile(r"(/\*(?:(?!\*/).)*\*/\s*)?(?:static const )?struct "
                   r"(?:config_key|limit|section \{[^}]*\}) (\w+)\[[^]]*\] =\s*(\{.*?\});", re.S)


def number(expression: str, code: str) -> int | None:
    """None: it is not a constant."""
    if found := re.fullmatch(r"(\d+)(?: << (\d+))?", expression):
        return int(found[1]) << int(found[2] or 0)
    found = re.search(rf"\b{expression} = ([^,}}\n]+)", code) if re.fullmatch(r"[A-Z_]+", expression) else None
    return number(found[1].strip(), code) if found else None


def with_constants(text: str, code: str) -> str:
    def value(name: re.Match[str]) -> str:
        found = number(name[1], code)
        if found is None:
            raise ValueError(f"{name[0]} is not a constant of that file or of a header in proto/cluster")
        return f"{found:,}"
    return re.sub(r"\{([A-Z0-9_]+)\}", value, text)


def readings(code: str) -> Iterator[tuple[str, list[str]]]:
    """Each key that a call names, with its minimum, maximum and default, or with the default of a boolean."""
    for arguments in calls(code, "config_(?:int|bool)"):
        yield "".join(strings(arguments[0])), arguments[1:]
    for arguments in calls(code, "read_limit"):
        yield "".join(strings(arguments[1])), arguments[2:]
    for arguments in calls(code, "(?:SCHEMA_)?LIMIT"):
        yield arguments[0], arguments[1:]


def default_and_range(key: str, read: list[tuple[str, list[str]]], code: str) -> tuple[str, str]:
    ways = {tuple(values) for name, values in read if name == key}
    if len(ways) > 1:
        raise ValueError(f"one file reads two keys {key} with different bounds: move one of their tables")
    if not ways:
        return "", ""
    *bounds, fallback = ways.pop()
    if not bounds:
        return fallback, "true, false"
    least, most, default = (number(each, code) for each in (*bounds, fallback))
    if least is None or most is None:
        raise ValueError(f"the bounds of {key} are not plain numbers or enum constants")
    return f"{default:,}" if default is not None and default >= least else "", f"{least:,} to {most:,}"


def keys_of(initializer: str) -> dict[str, bool]:
    """Each key, and whether it is required."""
    return {name or limit: required == "true" for name, required, limit
            in re.findall(r'\{"(\w+)",\s*(\w+)\}|LIMIT\((\w+),', initializer)}


def sections_of(path: str, text: str, headers: str, added: set[str]) -> Iterator[tuple[Description, list[list[str]]]]:
    for constant, literal in re.findall(r'char (\w+)\[\] = ("\w+");', text):
        text = re.sub(rf"\b{constant}\b", literal, text)
    read, code = list(readings(code_of(text))), code_of(text) + headers
    if "@key" in TABLE.sub("", text):
        raise ValueError(f"{path}: a comment with `@key` describes nothing: put it directly above its table")
    for comment, name, initializer in TABLE.findall(text):
        section = next(descriptions(comment, "keys"), None)
        if not section:
            raise ValueError(f"{path}: {name} has no description: add a comment with `@keys PATH` above it")
        if section.name == "none":
            continue
        keys, described, rows = keys_of(initializer), list(descriptions(comment, "key")), []
        check_described(keys, described, "key", path)
        for key in described:
            default, values = ("", "") if key.name in added else default_and_range(key.name, read, code)
            if key.detail and default and not keys[key.name]:
                raise ValueError(f"{path}: the parser has the default of {key.name}: remove ({key.detail})")
            default = key.detail or ("required" if keys[key.name] else default or "none")
            rows.append([f"`{key.name}`", with_constants(default, code), values, with_constants(key.text, code)])
        yield section, rows


def render(root: Path, programs: Path) -> str:
    files = read_files(root)
    headers = code_of("".join(text for path, text in files.items() if re.fullmatch(r"proto/cluster/.*\.h", path)))
    added = set(ADDED.findall(files.get("proto/cluster/schema_defaults.c", "")))
    found = [section for path, text in files.items() if re.fullmatch(PARSER, path)
             for section in sections_of(path, text, headers, added)]
    parts = [INTRODUCTION]
    for name in sorted({section.name for section, _ in found}, key=lambda name: (name != "top", name)):
        parts.append("## Top level" if name == "top" else f"## `{name}`")
        parts += [section.text for section, _ in found if section.name == name and section.text]
        rows = [row for section, rows in found if section.name == name for row in rows]
        if any(row[2] for row in rows):
            parts.append(table(["key", "default", "range", "meaning"], rows))
        else:
            parts.append(table(["key", "default", "meaning"], [row[:2] + row[3:] for row in rows]))
    return "\n\n".join(parts)
