"""Runs the examples of the recipes and of the language's pages on the shipped cluster.yml.

A recipe consists of steps, and shows all that they print (page_steps.py). The reference may leave an output out.
Each line of a block `segment` is a condition. So is code within a sentence or a table, if it looks like one.
"""
import contextlib
import datetime
import json
import os
import re
import shlex
import subprocess
import sys
import time
import unittest

from clicking import RECIPES as CLICKED  # test_console_recipes.py follows them
from harness import BIN, WAIT_S
from marks import promise
from pages import ROOT, STEP, PageTest, read, with_free_ports
from provider_mock import ProviderMock

RECIPES = sorted(f"recipes/{page.name}" for page in (ROOT / "docs/recipes").glob("*.md") if page.name != "README.md")
NEEDS_POSTGRESQL = "recipes/bi-tool.md"  # test_export_orders.py runs it
NEEDS_MAVEN = "recipes/java.md"  # tests/clients runs it
NEEDS_OWN_CLUSTER = "recipes/levels.md"  # it changes the levels that other recipes show
DEMO = [sys.executable, str(ROOT / "tools/demo")]
LANGUAGE = ["concepts.md",
            *(f"reference/{name}.md" for name in ("segment-language", "measures", "computed-traits", "reports"))]
REFERENCE = [f"reference/{name}.md" for name in ("orders", "points", "sidebar", "updates", "watch", "people", "events")]

BLOCK = re.compile(r"^```(\w*)\n(.*?)^```\n", re.M | re.S)
NOT_RUN = {"text", "yaml", "json", "python", "ebnf"}
EXPRESSION = re.compile(r"(case |not |\()?[a-z_]+(\(.+\)| (=|!=|<|<=|>|>=|in|between) ).*")
PLACEHOLDER = re.compile(r"…|\b([A-Z]+|x)\b|\((d|event|event\.field|field)\)")
# The pages show these as mistakes.
REFUSED = {"last(view) between 7d ago and 1h ago", "tier = glod", "case tag(a): city, else other",
           "case tag(a): net, else none", "case tag(a): net, else null"}
# These need a field that is called `line`.
OF_ANOTHER_SCHEMA = {"sum(order.line)"}


def with_recent_dates(page, years_later):
    """A window must lie within keep_days, so the pages' November becomes the last one that has ended."""
    today = datetime.date.today()
    return page.replace("2026-11-", f"{today.year - (today.month < 12) - years_later}-11-")


def expressions_in_prose(page):
    spans = (" ".join(span.split()) for span in re.findall(r"`([^`]+)`", BLOCK.sub("", page)))
    return {span for span in spans if EXPRESSION.fullmatch(span) and not PLACEHOLDER.search(span)} - OF_ANOTHER_SCHEMA


def heading_levels(page):
    return re.findall(r"^#+ ", BLOCK.sub("", page), re.M)


class ExamplesTest(PageTest):
    def start(self, replicas, showcase=False):
        self.ports, self.top = {}, self.make_repository("cluster.yml")
        (self.top / "sample.py").symlink_to(ROOT / "docs/recipes/sample.py")
        shipped = read("../cluster.yml")
        if showcase:
            shipped = subprocess.check_output([*DEMO, "--cluster-file", ROOT / "cluster.yml"], encoding="utf-8")
        shipped = with_free_ports(shipped, self.ports)
        self.file = shipped.replace("\nreplicas: 3 ", f"\nreplicas: {replicas} ")
        (self.top / "cluster.yml").write_text(self.file, encoding="utf-8")
        self.shell("oneidctl up\n")
        end = time.monotonic() + WAIT_S
        while not self.have_leaders_settled():
            self.assertLess(time.monotonic(), end, "the leaders do not settle")
            time.sleep(0.2)

    def have_leaders_settled(self):
        """A change of leaders would end a listing."""
        shards = json.loads(self.shell("oneidctl status --json\n")[0])["shards"]
        return all(shard["leader"] and shard["wanted"] in (0, shard["leader"]) for shard in shards)

    def shell(self, *commands):
        return self.run_steps(commands, self.top, {"PATH": f"{os.path.abspath(BIN)}:{os.environ['PATH']}"})

    def page(self, name, years_later=0):
        return with_recent_dates(with_free_ports(read(name), self.ports), years_later)

    def assert_nothing_crashed(self):
        """Replicas would hide a crash from the examples."""
        self.shell("oneidctl ps\n")
        logs = list(self.top.glob("data/*.log"))
        self.assertGreater(len(logs), 0)
        for log in logs:
            self.assertNotRegex(log.read_text(errors="replace"), r" restarted times=|Sanitizer|runtime error:")

    def follow_recipes(self, names, years_later=0):
        self.assertGreaterEqual(len(names), 12)
        elsewhere = {NEEDS_POSTGRESQL, NEEDS_MAVEN, NEEDS_OWN_CLUSTER, *(f"recipes/{name}" for name in CLICKED)}
        for name in (name for name in names if name not in elsewhere):
            with self.subTest(name):
                self.follow_recipe(self.page(name, years_later), self.top)
                self.assert_nothing_crashed()
        self.assertNotRegex(self.shell("oneidctl ignored\n")[0], "doubt: |refused request: ", "check would warn")

    def follow_reference(self, page):
        blocks = BLOCK.findall(page)
        self.assertLessEqual({kind for kind, _ in blocks}, {"sh", "segment", *NOT_RUN}, "a block has no known kind")
        steps = STEP.findall(page)
        steps += [(f"oneidctl count {shlex.quote(line)}\n", "")
                  for kind, lines in blocks if kind == "segment" for line in lines.splitlines()]
        outputs = self.shell(*(commands for commands, _ in steps))
        shown = [i for i, (_, output) in enumerate(steps) if output]
        self.compare([steps[i] for i in shown], [outputs[i] for i in shown])

    def declare_programme(self):
        """The shipped schema has no pending points and no cards."""
        text = self.file.replace("{name: points,", "{name: points, pending_days: 14,")
        text = text.replace("\nlevels:\n", "\nlevels:\n  cards: [plus]\n")
        (self.top / "cluster.yml").write_text(text, encoding="utf-8")
        self.shell("oneidctl schema apply --yes\n")

    def refusal(self, expression):
        """None if it is a value of a member or a column of a report."""
        for option in ("--by", "--measure"):
            done = subprocess.run([f"{BIN}/oneidctl", "report", "true", option, expression], cwd=self.top,
                                  capture_output=True, encoding="utf-8", timeout=WAIT_S, check=False)
            if done.returncode == 0:
                return None
            self.assertRegex(done.stderr, r"column \d+: ", expression)
        return done.stderr

    def refused_in_prose(self, names):
        expressions = set().union(*(expressions_in_prose(self.page(name)) for name in names))
        self.assertGreater(len(expressions), 0)
        return {expression: why for expression in sorted(expressions) if (why := self.refusal(expression))}

    @promise("segments")
    def test_the_recipes_after_the_quickstart(self):
        self.start(replicas=3, showcase=True)
        (self.top / "tools").mkdir()
        (self.top / "tools/demo").symlink_to(ROOT / "tools/demo")
        (self.top / "tools/quickstart").write_text(read("../tools/quickstart").replace("7080", self.ports["7080"]),
                                                   encoding="utf-8")
        # With fewer people, chance could leave the campaign's control group empty.
        self.shell("ONEID_QUICKSTART_BIN=build/release/bin ONEID_QUICKSTART_PERSONS=600 ONEID_QUICKSTART_EVENTS=3000 "
                   "bash tools/quickstart\n")
        shown = json.loads(self.shell("oneidctl get phone:13912340001 --json\n")[0])
        self.assertIn("--assign guide={guide},store={store} ".format(**shown["traits"]), read("../tools/quickstart"))
        self.shell("until oneidctl count 'exists(guide.name)' | grep -v '^0 '; do sleep 0.2; done\n")  # the last table
        sales = json.loads(self.shell(
            "oneidctl report true --of order.line --during 1100d --walk-ins --names --json "
            "--by 'walk_in, order.line.sku.brand, order.line.shop.region, order.line.guide'\n")[0])
        self.assertEqual(({row[0] for row in sales["rows"]}, sales.get("keys_without_row")), ({0, 1}, None))
        self.assertEqual(sales["names"]["order.line.guide"]["g008"], "徐佳")
        results, entries = self.shell("oneidctl campaign results comeback\n", "oneidctl directory list\n")
        self.assertRegex(results, r"(?s)control [1-9].* sent ([1-9]\d*), delivered \1,.*\noffer: A .*\ntrial: ")
        self.assertEqual(entries.count(" pinned\n"), 2)
        # So few people may give any verdict.
        products, chance = map(json.loads, self.shell(
            "oneidctl recommend get for_you phone:13912340001 --json\n", "oneidctl predict show lapse --json\n"))
        self.assertEqual((products["personal"], products["shop"], len(products["items"])), (True, "杭州西湖店", 10))
        self.assertGreater(len(chance["reports"]), 0)
        self.shell(*(commands for commands, _ in STEP.findall(read("../README.md"))))
        self.follow_recipes(RECIPES)

    def test_the_recipes_on_an_empty_cluster(self):
        """In the opposite order, so that a recipe which needs another one fails in one of the two tests.

        The pages' dates are a year older here, as they will be for a later reader.
        """
        self.start(replicas=1)
        self.follow_recipes(RECIPES[::-1], years_later=1)
        self.assertEqual(self.refused_in_prose(RECIPES), {})

    def test_the_recipe_of_levels(self):
        self.start(replicas=1)
        self.follow_recipe(self.page(NEEDS_OWN_CLUSTER), self.top)
        self.assert_nothing_crashed()
        self.assertNotRegex(self.shell("oneidctl ignored\n")[0], "doubt: |refused request: ", "check would warn")

    def test_the_birthday_message_with_a_mock_that_checks_signatures(self):
        mock = self.enterContext(contextlib.closing(ProviderMock()))
        self.start(replicas=1)
        page = re.sub(r"<!-- test: \w+ mock_sms.*?```\n\n", "", self.page("recipes/birthday-message.md"), flags=re.S)
        self.follow_recipe(re.sub(r"http://127.0.0.1:\d+", mock.url, page), self.top)
        self.assertEqual([(r["to"], r["params"], r["code"]) for r in mock.requests()],
                         [("13900082101", {"name": "Fang", "points": "200"}, None)] * 2)

    def test_the_reference_and_the_guide_of_accounts(self):
        self.start(replicas=1)
        for name in LANGUAGE + REFERENCE:
            with self.subTest(name):
                self.follow_reference(self.page(name))
        self.declare_programme()
        refused = self.refused_in_prose(LANGUAGE)
        self.assertEqual(set(refused), REFUSED, refused)
        self.shell(*re.findall(r"^oneidctl account (?:.*\\\n)*.*\n", read("accounts.md"), re.M))
        self.assert_nothing_crashed()

    def test_the_reference_of_tables_and_walk_ins(self):
        self.start(replicas=1)
        for name in ("reference/tables.md", "reference/walk-ins.md"):
            with self.subTest(name):
                self.follow_reference(self.page(name))
        self.assert_nothing_crashed()

    def test_a_wrong_page_fails(self):
        self.start(replicas=1)
        for page, error in (("No example.\n", "no example"),
                            ("```\noneidctl count true\n```\n", "no known kind"),
                            ("```segment\ntrue\nsum(refund.amount, 365d) > 0\n```\n", "unknown event 'refund'"),
                            ("```sh\noneidctl count 'citi = a'\noneidctl count true\n```\n", "unknown trait 'citi'"),
                            ("```sh\noneidctl count true\n```\n```text\n1 of … members\n```\n", "0 of 0 members")):
            with self.subTest(page), self.assertRaisesRegex(AssertionError, error):
                self.follow_reference(page)
        with self.assertRaisesRegex(AssertionError, "no example"):
            self.follow("No example.\n", self.top)


class ChineseTest(unittest.TestCase):
    def test_the_chinese_pages_have_the_examples_of_the_english_ones(self):
        pages = ("tutorial", "concepts", "database", "kafka", "recommending", "install", "archive", "operations",
                 "backup", "restoring", "upgrades", "gateway", "csv", "accounts", "settings", "recipes/README",
                 "reference/backup-stores", "reference/exceptions", "reference/segment-language",
                 "reference/troubleshooting")
        names = [*(f"{page}.md" for page in pages), *RECIPES]
        chinese = ROOT / "docs/zh-CN"
        self.assertEqual({str(page.relative_to(chinese)) for page in chinese.rglob("*.md")},
                         {"README.md", "console.md", *names})
        for name in names:
            with self.subTest(name):
                self.assertEqual(BLOCK.findall(read(f"zh-CN/{name}")), BLOCK.findall(read(name)))
                self.assertEqual(heading_levels(read(f"zh-CN/{name}")), heading_levels(read(name)))
                self.assertEqual(expressions_in_prose(read(f"zh-CN/{name}")), expressions_in_prose(read(name)))
        self.assertEqual(STEP.findall(read("../README.zh-CN.md")), STEP.findall(read("../README.md")))


if __name__ == "__main__":
    unittest.main(verbosity=2)
