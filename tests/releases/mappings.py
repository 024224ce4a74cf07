"""Reads a frozen table with a frozen mapping, and sends nothing. freeze_mappings describes the files."""
import json
import pathlib
from typing import Any

import answers
from harness import KEY, PATIENT
from pinned import PinnedCluster

BOUNDARY = "boundary-that-no-table-contains"
# Times, texts for people, and the lines that a note or a stop offers, which are guesses.
VARIES = ["seconds", "rate", "text", "reason", "problem", "refused_parts", "choices"]
ROW_PARTS = ("ids", "traits", "counters", "tags_add", "tags_remove", "event", "lines", "time", "waits", "left_out")


def cluster(at: int, schema: str) -> PinnedCluster:
    c = PinnedCluster(at, gateways=1, shards=1, schema=schema)
    c.set_sources({"test": (KEY, "import")})
    return c


def comparable(row: dict[str, Any]) -> dict[str, Any]:
    """Added keys pass the comparison. In this form, a row that gains data differs."""
    pairs = {part: sorted(map(list, row.get(part, {}).items())) for part in ("fields", "balances")}
    return dict.fromkeys(ROW_PARTS) | row | pairs | {"refused": "refused" in row}


def first_rows(c: PinnedCluster, table: pathlib.Path, mapping: pathlib.Path) -> dict[str, Any]:
    """Only the gateway gives rows as JSON."""
    form = b"".join(f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n'.encode()
                    + path.read_bytes() + b"\r\n" for name, path in (("file", table), ("mapping", mapping)))
    answer = c.http("POST", "/v1/imports/preview", form + f"--{BOUNDARY}--\r\n".encode(),
                    headers={"Content-Type": f"multipart/form-data; boundary={BOUNDARY}"})
    assert answer.status == 200, (table.name, answer)
    preview = answer.json
    return {"problem": preview.get("problem"), "rows": [comparable(row) for row in preview.get("rows", [])]}


def guess(c: PinnedCluster, table: pathlib.Path) -> tuple[int, str]:
    """The exit status of the preview, and the guessed mapping. That is empty if there is no guess."""
    saved = c.path / "guess.yml"
    saved.unlink(missing_ok=True)
    done = c.ctl("import", str(table), "--guess", "--preview", "--out", str(saved), *PATIENT, check=False)
    return done.returncode, saved.read_text("utf-8") if saved.exists() else ""


def reading(c: PinnedCluster, table: pathlib.Path, mapping: pathlib.Path) -> dict[str, Any]:
    """The exit status of the preview, its findings about the whole file, and the first rows."""
    done = c.ctl("import", str(table), "--map", str(mapping), "--preview", "--json", *PATIENT, check=False)
    found = {"status": done.returncode, "out": json.loads(done.stdout or "null"), **first_rows(c, table, mapping)}
    return answers.masked(found, VARIES)
