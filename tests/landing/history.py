"""Reads git's history, and the records that earlier landings have left on this machine.

A record is a file with a commit's name. All clones of a user share the records, as they share ccache's objects.
"""
import os
import runpy
import subprocess
from pathlib import Path

RECORDS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "oneid/landings"
RECENT_COMMITS = 50


def git(*args: str) -> list[str]:
    return subprocess.check_output(["git", "-c", "core.quotePath=false", *args], text=True).splitlines()


def head() -> str:
    return git("rev-parse", "HEAD")[0]


def changed_since(commit: str) -> list[str]:
    """The paths that differ between the commit and the work tree, with deleted and untracked ones."""
    return git("diff", "--name-only", "--no-renames", commit) + git("ls-files", "--others", "--exclude-standard")


def recent_changes() -> list[str]:
    """The paths that the work tree and the last commits have changed, the newest first."""
    committed = git("log", f"-{RECENT_COMMITS}", "--format=", "--name-only")
    return list(dict.fromkeys(filter(None, changed_since("HEAD") + committed)))


def record(kind: str, commit: str) -> Path:
    return RECORDS / f"{commit}.{kind}"


def write_record(kind: str, commit: str, lines: list[str]) -> None:
    RECORDS.mkdir(parents=True, exist_ok=True)
    record(kind, commit).write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")


def last_recorded(kind: str) -> str | None:
    """The newest commit of HEAD's history that has such a record."""
    return next((commit for commit in git("rev-list", "HEAD") if record(kind, commit).exists()), None)


def last_checked() -> str | None:
    """The newest commit whose sources are known to pass all checks: one that has landed here, or else the last release.

    A shallow clone may have neither.
    """
    release = list(runpy.run_path("tests/integration/released.py")["COMMITS"].values())[-1]
    return next((commit for commit in git("rev-list", "HEAD")
                 if commit.startswith(release) or record("checked", commit).exists()), None)
