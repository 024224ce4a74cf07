"""The file of figures, and the verdict on a new measurement."""
import hashlib
from dataclasses import dataclass

TOLERANCE = 0.03
COLUMNS = ("instructions", "rows_read", "bytes_read", "rows_written", "bytes_written", "log_bytes", "file_bytes",
           "commits")
RENEW = 'tests/costs/run --renew "REASON"'
HEAD = f"# The costs of one request (docs/internals/testing.md#costs). Do not edit; run: {RENEW}\n"
REASON_WORDS = 3

Table = dict[str, float]  # by "workload column"


class Refused(Exception):
    pass


@dataclass(frozen=True)
class Figures:
    toolchain: str  # of the instructions
    table: Table
    reason: str = ""  # for the last renewal; the file's history has the earlier ones


def digits(key: str, value: float) -> str:
    places = {"instructions": 0, "entries": 5}.get(key.split()[1], 2)
    return f"{value:.{places}f}"


def seal_of(text: str) -> str:
    return f"seal: {hashlib.sha256(text.encode()).hexdigest()[:16]}\n"


def encode(figures: Figures) -> str:
    """The seal ties the reason to the figures, so that none changes without a renewal."""
    text, last = f"{HEAD}reason: {figures.reason}\ntoolchain: {figures.toolchain}\n", ""
    for key, value in figures.table.items():
        workload, column = key.split()
        text += "\n" * (workload != last) + f"{workload:<15}{column:<15}{digits(key, value):>10}\n"
        last = workload
    return text + "\n" + seal_of(text + "\n")


def decode(text: str) -> Figures:
    *lines, seal = text.splitlines(keepends=True) or [""]
    if seal != seal_of("".join(lines)):
        raise Refused(f"the file of figures was edited or merged by hand. Take it back from git, and run: {RENEW}")
    reason, toolchain = (line.split(": ", 1)[1].strip() for line in lines[1:3])
    rows = (line.split() for line in lines[3:] if line.strip())
    return Figures(toolchain, {f"{workload} {column}": float(value) for workload, column, value in rows}, reason)


def comparable(kept: Figures, new: Figures) -> Table:
    """The new figures. On another toolchain, the kept instructions stand in for the new ones."""
    if kept.toolchain == new.toolchain:
        return new.table
    return {key: kept.table.get(key, value) if key.endswith(" instructions") else value
            for key, value in new.table.items()}


def complaints(kept: Figures, new: Figures) -> list[str]:
    """A figure that has fallen counts too: it would hide later growth."""
    table = comparable(kept, new)
    found = [f"{key} is not measured any more" for key in kept.table if key not in table]
    for key, value in table.items():
        old, value = kept.table.get(key), float(digits(key, value))
        if old is None:
            found.append(f"{key} has no figure yet")
        elif value != old and abs(value - old) >= old * TOLERANCE - 1e-9:
            share = f" ({value / old - 1:+.1%})" if old else ""
            found.append(f"{key} has {'risen' if value > old else 'fallen'} "
                         f"from {digits(key, old)} to {digits(key, value)}{share}")
    return found


def renewed(kept: Figures | None, new: Figures, reason: str) -> Figures:
    reason = " ".join(reason.split())
    if len(reason.split()) < REASON_WORDS or kept and reason == kept.reason:
        raise Refused("a renewal needs a reason of its own: say in a sentence why the costs have changed")
    return Figures(kept.toolchain, comparable(kept, new), reason) if kept else Figures(new.toolchain, new.table, reason)
