#!/usr/bin/env python3
"""Compares two versions of liboneid's interface with abigail.

    abi.py renew        writes client/oneid.abi, unless that would break existing programs
    abi.py grow FOLDER  writes headers in which each growable struct has one more field

The baseline holds declarations, not abigail's XML. Both sides are compiled when they are compared, so the verdict
depends on no compiler version or build option.
"""
import pathlib
import re
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

ROOT = pathlib.Path(__file__).resolve().parents[2]
INCLUDE = ROOT / "client/include"
BASELINE = ROOT / "client/oneid.abi"
FROZEN = {"oneid_str", "oneid_identity", "oneid_value", "oneid_line", "oneid_consent", "oneid_date"}


def declarations(include=INCLUDE):
    """The soname's version in a comment, then one line for each declaration."""
    headers = sorted(include.glob("oneid/*.h"), key=lambda h: (h.name != "oneid.h", h.name))
    text = re.sub(r"#include .*", "", "".join(h.read_text("utf-8") for h in headers))
    text = subprocess.check_output(["gcc", "-E", "-P", "-undef", "-xc", "-"], input=text, encoding="utf-8")
    lines = re.findall(r"\S(?:[^;{]|\{.*?\})*;", " ".join(text.split()).replace("* ", "*").replace("( ", "("))
    return "\n".join(["/* liboneid.so.0.2; written by tests/integration/abi.py renew */", *lines, ""])


def grown(text):
    return re.sub(r"(struct (\w+) \{.*?)\};", lambda m: m[0] if m[2] in FROZEN else m[1] + "uint64_t later; };",
                  text, flags=re.S)


def describe(text, folder):
    """abidw's description of an object with one pointer for each function and each type."""
    source = [f"#include <std{name}.h>" for name in ("bool", "def", "int")] + [text]
    source += [f"__typeof__({name}) *function_{name};" for name in re.findall(r"\b(oneid_\w+)\(", text)]
    source += [f"{kind} {name} *{kind}_{name};" for kind, name in re.findall(r"(struct|enum) (\w+) \{", text)]
    subprocess.run(["gcc", "-std=c11", "-g", "-shared", "-fPIC", "-xc", "-", "-o", f"{folder}/abi.so"],
                   input="\n".join(source), text=True, check=True)
    return ElementTree.fromstring(subprocess.check_output(["abidw", "--no-show-locs", f"{folder}/abi.so"]))


def drop_allowed_growth(old, new):
    """A suppression rule of abidiff would hide a grown struct's other changes, too."""
    before = {s.get("name"): s for s in old.iterfind(".//class-decl[data-member]")}
    for struct in new.findall(".//class-decl[data-member]"):
        was = before.get(struct.get("name"))
        if was is None or struct.get("name") in FROZEN or len(struct) <= len(was):
            continue
        added, size = struct[len(was):], was.get("size-in-bits")
        # An older caller's `size` covers its tail padding, which may hold garbage.
        if was[0][0].get("name") == "size" and int(added[0].get("layout-offset-in-bits")) < int(size):
            continue
        del struct[len(was):]
        struct.set("size-in-bits", size)


def breaks(old_text, new_text):
    """abidiff's report, or "" if programs of the old interface run with the new one."""
    with tempfile.TemporaryDirectory() as folder:
        old, new = describe(old_text, folder), describe(new_text, folder)
        drop_allowed_growth(old, new)
        for name, tree in (("old", old), ("new", new)):
            ElementTree.ElementTree(tree).write(f"{folder}/{name}")
        out = subprocess.run(["abidiff", "--no-default-suppression", "--no-added-syms", "old", "new"], cwd=folder,
                             capture_output=True, text=True)
    return f"abidiff ended with {out.returncode}\n{out.stdout}{out.stderr}" if out.returncode else ""


def renew():
    old, new = BASELINE.read_text(), declarations()
    if report := breaks(old, new):
        sys.exit(f"{report}This change breaks existing programs. Add a new function or field instead.")
    BASELINE.write_text(new)


def grow(folder):
    (folder / "oneid").mkdir(parents=True, exist_ok=True)
    for header in INCLUDE.glob("oneid/*.h"):
        (folder / "oneid" / header.name).write_text(grown(header.read_text("utf-8")), "utf-8")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["renew"]:
            renew()
        case ["grow", target]:
            grow(pathlib.Path(target))
        case _:
            sys.exit(__doc__)
