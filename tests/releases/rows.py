"""Reads the files of stopped nodes without any code of oneid, and names the kinds of rows in them."""
import hashlib
import io
import pathlib
import re
import struct

from bases import CHECKSUM_BYTES, PACKED_STAMP, base_rows, database, varint

INDEX_HEADER_BYTES = 48
FORMAT_AT, GENERATION_AT = 8, 38  # in the stamp
FORMAT_WITH_RUNS, RUN_BYTES = 4, 2
DELETED, WHOLE = 0, 1
MARKED = {("PV", b"\xfe"): "inbox", ("PV", b"\xfc"): "inbox", ("F", b"\xfb"): "layers"}  # by a row's first byte


def patched(old, patch):
    """node/store/patch.h has the format."""
    steps, old, new = io.BytesIO(patch), io.BytesIO(old), b""
    length = varint(steps)
    while steps.tell() < len(patch):
        new += steps.read(varint(steps))
        if steps.tell() < len(patch):
            old.read(varint(steps))
            new += old.read(varint(steps))
    assert len(new) == length, "a patch does not fit its row"
    return new


def read(shard):
    """{key: value} of the last checkpoint in the folder `shard`: its base with its runs (docs/internals/storage.md)."""
    rows = base_rows(shard / "data.mdb")
    stamp = database(shard / "data.mdb", None)[b"oneid"]
    if struct.unpack_from("<I", stamp, FORMAT_AT)[0] < FORMAT_WITH_RUNS:
        return rows
    generation, = struct.unpack_from("<Q", stamp, GENERATION_AT)
    for path in filter(pathlib.Path.exists, (shard / f"runs-{generation + i}.mdb" for i in (0, 1))):
        newest = {key[RUN_BYTES:]: value[CHECKSUM_BYTES:] for key, value in database(path, b"state").items()}
        for key, change in newest.items():
            if change[0] == DELETED:
                rows.pop(key, None)
            else:
                rows[key] = change[1:] if change[0] == WHOLE else patched(rows[key], change[1 + CHECKSUM_BYTES:])
    return rows


def is_packed(shard: pathlib.Path) -> bool:
    return PACKED_STAMP in (shard / "data.mdb").read_bytes()


def kinds_of_packed(node: pathlib.Path) -> set[str]:
    """The kinds of rows that a packed base has compressed."""
    found = set()
    for base in (shard / "data.mdb" for shard in node.glob("shard-*") if is_packed(shard)):
        stored = database(base, b"state")
        found |= kinds(row for row in base_rows(base).items() if stored[row[0]][CHECKSUM_BYTES])
    return {f"packed {kind}" for kind in found}


def of_node(node):
    """{"shard-0": rows, ...}"""
    return {shard.name: read(shard) for shard in sorted(node.glob("shard-*"))}


def digests(node):
    return {name: hashlib.sha256(repr(sorted(rows.items())).encode()).hexdigest()[:16]
            for name, rows in of_node(node).items()}


def after_varint(value, at):
    while value[at] & 0x80:
        at += 1
    return at + 1


def kinds_in_record(value):
    yield f"state {value[1]}"
    at = 3
    for _ in range(2 if value[0] == 1 else 3):  # epoch, gate (not in version 1), time
        at = after_varint(value, at)
    while at < len(value):
        kind, size = struct.unpack_from("<BI", value, at)
        yield f"section {kind}"
        at += 5 + size


def kinds_in_table(value):
    entries = io.BytesIO(value)
    while entries.read(8):  # the hash
        entry = entries.read(varint(entries))
        yield "table of message ids" if len(entry) == 4 else f"table entry {entry[0]:c}"


def kinds(rows):
    """Takes tuples that begin with key and value."""
    found = set()
    for key, value, *_ in rows:
        letters = 3 if key[:2] == b"Kc" else 2 if key[:1] == b"K" else 1
        kind = (key[:1] + key[9:10] if key[0] in b"PFDU" else key[:letters]).decode()
        found.add(f"row {kind}")
        if kind == "P":
            found.update(kinds_in_record(value))
        elif kind == "Dr":
            found.update(kinds_in_table(value))
        elif (kind, value[:1]) in MARKED:
            found.add(MARKED[kind, value[:1]])
    return found


def kinds_in_index(path):
    data, at = path.read_bytes(), INDEX_HEADER_BYTES
    while at < len(data):
        kind, _, size, _ = struct.unpack_from("<IIQQ", data, at)
        yield f"index part {kind}"
        at += 24 + size


def kinds_of_files(node):
    return {"file " + re.sub(r"\d+", "N", path.name) for path in node.glob("shard-*/*")}


def documented_kinds(tree):
    """All kinds that the manual of a release lists. So a new kind of row cannot be left out of its folders."""
    formats, index = (next(tree.glob(f"docs/**/{name}.md")).read_text() for name in ("file-formats", "segment-index"))
    keys, record = (formats.split(f"\n## {title}\n")[1].split("\n## ")[0] for title in ("Keys", "Profile record"))
    found = {"row " + "".join(re.findall(r"`([\w#%]+)`", key))
             for cell in re.findall(r"^\| (`.*?) \|", keys, re.M) for key in cell.split(";")}
    found |= {f"state {n}" for n in re.findall(r"\d+", re.search(r"u8 state \((.*?)\)", record)[1])}
    found |= {f"section {n}" for n in re.findall(r"^\| (\d+) \|", record, re.M)}
    found |= {f"table entry {letter}" for letter in re.findall(r"u8 `(\w)`", record)}
    found |= {"table of message ids"} if "row Dr" in found else set()
    found |= {"inbox"} if "\n## Inboxes\n" in formats else set()
    if imports := formats.partition("\n## Imports\n")[2].split("\n## ")[0]:
        found |= {"layers", "row Uq", *re.findall(r"section \d+", imports)}
        found |= {f"row {letter}" for letter in re.findall(r"^\| row `(\w)`", imports, re.M)}
        found |= {f"table entry {letter}" for letter in re.findall(r"u8 `(\w)`", imports)}
    return found | {f"index part {n}" for n in re.findall(r"^\| (\d+) [A-Z]+\b", index, re.M)}
