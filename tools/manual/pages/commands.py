"""The page of all programs' commands and options."""
import re
import subprocess
from pathlib import Path

SOURCE = "the programs' `--help`"
OTHER_PROGRAMS = ("node", "router", "gateway", "backup", "feed", "load", "convert")
OPTION = re.compile(r"^  -.*\n(?:   .*\n)*", re.M)
INTRODUCTION = """# Commands and options

This page has the help of each program. [Using oneidctl](cli.md) explains the common tasks, and
[JSON answers](cli-json.md) describes the output of `--json`.
"""


def read_help(program: Path, *command: str) -> str:
    # The servers have no --help: they refuse it with their usage and status 2.
    done = subprocess.run([program, *command, "--help"], capture_output=True, encoding="utf-8", check=False)
    _, start, rest = (done.stdout or done.stderr).partition("usage: ")
    if not start or done.returncode not in (0, 2):
        raise ValueError(f"`{' '.join([program.name, *command])} --help` prints no usage")
    return start + rest


def fenced(text: str) -> str:
    return f"```text\n{text.rstrip()}\n```\n"


def describe_oneidctl(program: Path) -> list[str]:
    overview = read_help(program)
    common = OPTION.findall(overview)
    helps = {name: read_help(program, name) for name in re.findall(r"^  ([a-z][a-z-]*) ", overview, re.M)}
    local = ", ".join(f"`{name}`" for name, text in helps.items() if "\n  --router " not in text)
    parts = ["## oneidctl\n", fenced(overview)]
    parts.append(f"The sections below leave out these options. Those for a router do not apply to {local}.\n")
    for name, text in helps.items():
        usage, summary, rest = OPTION.sub(lambda option: "" if option[0] in common else option[0], text).split("\n", 2)
        parts += [f"### oneidctl {name}\n", f"{summary}\n", fenced(f"{usage}\n{rest}")]
    return parts


def describe_other(name: str, root: Path, programs: Path) -> str:
    heading = f"## {name}\n"
    if name == "oneid-feed" and not (programs / name).exists():  # a build without librdkafka keeps its section
        page = (root / "docs/reference/commands.md").read_text(encoding="utf-8")
        return heading + page.partition(heading)[2].partition("\n## ")[0]
    return f"{heading}\n{fenced(read_help(programs / name))}"


def render(root: Path, programs: Path) -> str:
    others = [describe_other(f"oneid-{name}", root, programs) for name in OTHER_PROGRAMS]
    return "\n".join([INTRODUCTION, *describe_oneidctl(programs / "oneidctl"), *others])
