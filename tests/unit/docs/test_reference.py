#!/usr/bin/python3 -B
"""Runs tools/reference on small trees: pages follow the code, and gaps in the descriptions are refused."""
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
SOURCES = {
    "configuration-keys": ("proto/cluster/config.c", """
enum { MOST = 1 << 10 };
/* @keys pool
 * @key name: Up to {MOST}
 * bytes.
 * @key size: See [sizes](docs/sizes.md#all). */
static const struct config_key KEYS[] = {{"name", true}, {"size", false}};
size = config_int(config_get(n, "size"), 1, MOST, 8);
"""),
    "metrics": ("node/a.c", """
/* @metric oneid_node_wait_seconds (queue): A remark. */
static const char NAME[] = "oneid_node_wait_seconds";
metrics_family(out, NAME, METRIC_HISTOGRAM, "Time in " "a queue");
"""),
    "log-events": ("node/a.c", r"""
/* @log up: It works.
 * @log down: It fails. Action: Wait. */
log_event(log, ok(a, ')') ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, ok ? "up" : "down", "id=%" PRIx64 " text=\"a=b\"", id);
"""),
}
KIND_LIST = "node/profiles/kind_list.h"


class ReferenceTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("docs/reference", "node", "proto/cluster"):
            (self.root / folder).mkdir(parents=True)
        shutil.copytree(ROOT / "tools/manual/pages", self.root / "tools/manual/pages")
        shutil.copy(ROOT / "tools/reference", self.root / "tools")

    def generate(self, page, old="", new="", *options):
        path, text = SOURCES[page]
        (self.root / path).write_text(text.replace(old, new))
        return subprocess.run([self.root / "tools/reference", *options, page], capture_output=True, text=True)

    def read(self, page):
        return (self.root / f"docs/reference/{page}.md").read_text()

    def test_the_page_of_kinds_is_stale_after_a_change_of_their_list(self):
        for path in (KIND_LIST, "docs/internals/kinds.md", "docs/internals/file-formats.md"):
            (self.root / path).parent.mkdir(exist_ok=True)
            shutil.copy(ROOT / path, self.root / path)
        for old, new, fault in (("", "", ""), ("erase(DELETES)", "erase(ADDS)", "kinds.md: the page is stale"),
                                ("letter('l')", "letter('~')", "describe the value of STOCK")):
            (self.root / KIND_LIST).write_text((ROOT / KIND_LIST).read_text().replace(old, new))
            result = subprocess.run([self.root / "tools/reference", "--check", "kinds"], capture_output=True, text=True)
            self.assertEqual(result.returncode, 1 if fault else 0, result.stderr)
            self.assertIn(fault, result.stderr)

    def test_rows_come_from_the_code(self):
        for page, rows in (
                ("configuration-keys", "| `name` | required |  | Up to 1,024 bytes. |\n"
                                       "| `size` | 8 | 1 to 1,024 | See [sizes](../sizes.md#all). |"),
                ("metrics", "| `oneid_node_wait_seconds` | histogram | `queue` | Time in a queue. A remark. |"),
                ("log-events", "| `down` | warn | `id`, `text` | It fails. | Wait. |\n| `up` | info |")):
            self.assertEqual(self.generate(page).stderr, "")
            self.assertIn(rows, self.read(page))

    def test_a_changed_default_makes_the_page_stale(self):
        self.generate("configuration-keys")
        done = self.generate("configuration-keys", "8)", "9)", "--check")
        self.assertEqual(done.returncode, 1)
        self.assertIn("run `tools/reference configuration-keys`", done.stderr)
        self.assertIn("| 8 |", self.read("configuration-keys"))

    def test_gaps_are_refused(self):
        for page, old, new, *faults in (
                ("configuration-keys", '{"size"', '{"age"', "age has no description", "size` describes nothing"),
                ("configuration-keys", "@keys pool", "", "KEYS has no description"),
                ("configuration-keys", "struct config_key", "int", "describes nothing"),
                ("configuration-keys", "size:", "size (7):", "the parser has the default"),
                ("metrics", '"Time in " "a queue"', '""', "has no description"),
                ("metrics", '"oneid_node_wait', '"oneid_node_idle', "describes nothing"),
                ("log-events", '"down"', '"gone"', "gone has no description", "down` describes nothing"),
                ("log-events", "@log down", "@log up", "twice"),
                ("log-events", 'ok ? "up" : "down"', "name", "not a literal")):
            with self.subTest(page=page, old=old):
                done = self.generate(page, old, new)
                self.assertEqual(done.returncode, 1)
                for fault in faults:
                    self.assertIn(fault, done.stderr)


if __name__ == "__main__":
    unittest.main()
