"""The log events of all programs. Levels and fields come from the calls of log_event.

One function that logs an event has the comment `@log NAME: Meaning. Action: Remedy.` The action is optional.
`@log NAME (fields): ...` adds the fields that the call's format does not show.
"""
import re
from collections.abc import Iterator
from pathlib import Path

from c_source import calls, check_described, code_of, descriptions, quoted, read_files, strings, table

SOURCE = "the programs' calls of `log_event` and their comments"
INTRODUCTION = """# Log events

[Monitoring](monitoring.md#log-levels) explains the format of a log line and the log levels. A line may have only \
some of the fields of its event."""
SHARED = "Several programs"
SECTIONS = {"node/": "Nodes", "router/": "Routers", "gateway/": "Gateways", "tools/feed/": "Feeds",
            "tools/backup/": "Backups"}
LEVELS = ("debug", "info", "warn", "error")
LOGGER = "base/logger.c"
# Functions that pass an event on: the path of their callers, the event's argument, and the file that logs it.
WRAPPERS = {
    "process_fatal": ("node/", 1, "node/shell/threads/process.c"),
    "turn_fatal": ("node/", 2, "node/shell/threads/process.c"),
    "damage_found": ("node/", 1, "node/shell/files/damage.c"),
    "tell": ("gateway/http/certificate.c", 3, "gateway/http/certificate.c"),
    "put_prefix": (LOGGER, 2, LOGGER),
}


def log_calls(path: str, files: dict[str, str]) -> Iterator[tuple[str, str, str]]:
    """The C expressions of each call's level, event and format."""
    text = files[path]
    if "log_event" in text and path != LOGGER:
        code = code_of(text)
        found = [call[1:4] for call in calls(code, "log_event")]
        found += [["LOG_LEVEL_INFO", *call[1:3]] for call in calls(code, "log_event_buffered")]
        for level, event, form in found:
            if names := re.search(re.escape(event.split("[")[0]) + r"\[\w*\] =\s*\{(.*?)\}", code, re.S):
                event = names[1]
            if not strings(event) and all(path != file for _, _, file in WRAPPERS.values()):
                raise ValueError(f"{path}: the event `{event}` is not a literal: see WRAPPERS in {__file__}")
            yield level, event, form
    for function, (callers, place, file) in WRAPPERS.items():
        if path.startswith(callers) and function in text:
            inner = next((call for call in calls(code_of(files[file]), "log_event") if call[2] == "event"), [""] * 4)
            for call in calls(code_of(text), function):
                yield " ".join([inner[1], *call[:place]]), call[place], inner[3]


def render(root: Path, programs: Path) -> str:
    files = read_files(root)
    levels: dict[str, set[str]] = {}
    fields: dict[str, list[str]] = {}
    sections: dict[str, set[str]] = {}
    for path in (path for path in files if path.endswith(".c")):
        for level, event, form in log_calls(path, files):
            names, own = strings(event), re.findall(r"log_level_(\w+)", level.lower())
            for i, name in enumerate(names):
                # One condition may choose both the level and the event.
                levels.setdefault(name, set()).update([own[i]] if len(own) == len(names) else own)
                fields.setdefault(name, []).extend(re.findall(r'(\w+)=(?:"[^"]*")?', "".join(strings(form))))
                sections.setdefault(name, set()).add(
                    next((title for folder, title in SECTIONS.items() if path.startswith(folder)), SHARED))
    described = [each for text in files.values() for each in descriptions(text, "log")]
    check_described(levels, described, "log", "log events")
    rows: dict[str, list[list[str]]] = {title: [] for title in (SHARED, *SECTIONS.values())}
    for each in described:
        meaning, _, action = each.text.partition(" Action: ")
        title, *others = sections[each.name]
        rows[SHARED if others else title].append([
            f"`{each.name}`", ", ".join(level for level in LEVELS if level in levels[each.name]),
            quoted(fields[each.name] + re.findall(r"\w+", each.detail)), meaning, action])
    parts = [INTRODUCTION]
    for title in rows:
        parts += [f"## {title}", table(["event", "level", "fields", "meaning", "action"], sorted(rows[title]))]
    return "\n\n".join(parts)
