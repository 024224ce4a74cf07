#!/usr/bin/python3 -B
"""The product decides by codes, and not by a sentence's English (docs/internals/codes.md). It needs no build."""
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]

POSITION = "a position, which all refusals of this reader write alike"
KEYWORDS = "these are keywords, and no sentence"
ALLOWED = {
    ("client/internal/formats/json/document.c", " near '"): "it is jansson's text",
    ("client/internal/review/dry_run.c", " level today yesterday true false "): KEYWORDS,
    ("tools/feed/offsets.c", "oneid %23s %23s %23s %23s"): KEYWORDS,
    ("gateway/console/src/pages/settings/auditWords.ts", "opt_out "): KEYWORDS,
    ("proto/model_check.c", "column "): POSITION,
    ("proto/segment/hint.c", "column "): POSITION,
    ("proto/segment/hint.c", "(U+"): "Unicode's notation",
    ("gateway/console/src/editor/Editor.tsx", r"^(?:[\w ]+: )?column (\d+): "): POSITION,
    ("gateway/console/src/editor/tokens.ts", r"^(?:[\w ]+: )?column (\d+):"): POSITION,
    ("gateway/console/src/pages/reports/query.ts", r"^(?:(by|measure): )?column \d+:"): POSITION,
}

STRING = r'"(?:[^"\\\n]|\\.)*"'
ARGUMENTS = rf'(?:{STRING}|[^()"]|\((?:{STRING}|[^()"]|\([^()]*\))*\))*'
C_COMPARISON = re.compile(
    rf"\b(?:str(?:case)?str|strn?(?:case)?cmp|memcmp|memmem|sscanf|bytes_equal|\w*(?:begins|starts|ends)_with)"
    rf"\(({ARGUMENTS})\)")
SCRIPT_COMPARISONS = [
    r"(?P<of>[\w.?]+)\.(?:includes|startsWith|endsWith|indexOf|startswith|endswith)\(['\"](?P<text>[^'\"\n]*)",
    r"/(?P<text>(?:[^/\n\\]|\\.)+)/\w*\.(?:test|exec)\((?P<of>[\w.?]+)",
    r"(?P<of>[\w.?]+)\.(?:match|search)\(/(?P<text>(?:[^/\n\\]|\\.)+)/",
    r"(?P<of>[\w.?]+) [=!]==? ['\"](?P<text>[^'\"\n]*)",
    r"['\"](?P<text>[^'\"\n]*)['\"] (?:not )?in (?P<of>[\w.(]+)",
]
SURELY_SENTENCE = re.compile(r"\b(msg|oneid_result_text|oneid_error_text)\b")
MAYBE_SENTENCE = re.compile(r"(\b|_)(message|text|why|reason|problem|refusal|error|err|str\(e)\b")


def is_english(operands: str, literal: str) -> bool:
    """Other texts than sentences have these names too, so their literal needs a word beside a space."""
    if SURELY_SENTENCE.search(operands):
        return bool(re.search(r"[A-Za-z]", literal))
    return bool(MAYBE_SENTENCE.search(operands) and re.search(r"[a-z]{2}:? | [a-z]{2}", literal))


def literals_of(source: str, is_c: bool) -> set[str]:
    """The English literals that the source compares a sentence with."""
    if is_c:
        pairs = [(re.sub(STRING, "", call), literal[1:-1])
                 for call in C_COMPARISON.findall(source) for literal in re.findall(STRING, call)]
    else:
        lines = "\n".join(line for line in source.splitlines() if MAYBE_SENTENCE.search(line))
        pairs = [(m["of"], m["text"]) for pattern in SCRIPT_COMPARISONS for m in re.finditer(pattern, lines)]
    return {literal for operands, literal in pairs if is_english(operands, literal)}


def sources(folders: str, *suffixes: str) -> dict[str, str]:
    paths = (path for folder in folders.split() for suffix in suffixes for path in (ROOT / folder).rglob(f"*{suffix}"))
    return {str(path.relative_to(ROOT)): path.read_text("utf-8") for path in paths if "node_modules" not in path.parts}


C = sources("base client gateway node proto router tools", ".c", ".h")
SCRIPTS = sources("gateway/console/src client/python/src", ".ts", ".tsx", ".py")


class DecisionsTest(unittest.TestCase):
    maxDiff = None

    def test_no_sentence_is_compared_with_english(self) -> None:
        found = {(path, text) for path, source in (C | SCRIPTS).items() for text in literals_of(source, path in C)}
        self.assertEqual(found - set(ALLOWED), set(), "decide by a code: see docs/internals/codes.md")
        self.assertEqual(set(ALLOWED) - found, set(), "remove these from ALLOWED")

    def test_the_usual_comparisons_are_noticed(self) -> None:
        for source in ('strstr(oneid_result_text(r), "gone")', 'strncmp(text,\n "field ", 6)',
                       'bytes_equal(bytes_of_str(why->reason), bytes_of_str("is gone"))'):
            self.assertTrue(literals_of(source, True), source)
        for source in ("error.message.includes('is gone')", "/is gone/.test(reason)", '"is gone" in str(e)'):
            self.assertTrue(literals_of(source, False), source)
        self.assertFalse(literals_of('strcmp(reason, "tag_limit") || strstr(name, "a b")', True))

    def test_each_deciding_code_has_its_released_sentence(self) -> None:
        used = {code for source in C.values() for code in re.findall(r"(?<!#define )\bCODE\(\s*(\w+)", source)}
        kept = re.findall(r'^    \{"(\w+)",', (ROOT / "tests/unit/formats/test_clause.c").read_text("utf-8"), re.M)
        self.assertEqual(used, set(kept))

    def test_the_console_decides_by_codes_that_exist(self) -> None:
        used: set[str] = set()
        for source in SCRIPTS.values():
            for call in re.findall(rf"\b(?:hasCode|argsOf)\(({ARGUMENTS})\)", source):
                lists = [body for name in re.findall(r"\.\.\.(\w+)", call)
                         for body in re.findall(rf"const {name} = \[([^]]*)", source)]
                used.update(re.findall(r"'(\w+)'", " ".join([call, *lists])))
        self.assertLess({"event_without_history", "beyond_keep_days"}, used)
        self.assertEqual(used - set((ROOT / "tests/unit/console/codes.txt").read_text().split()), set())


if __name__ == "__main__":
    unittest.main()
