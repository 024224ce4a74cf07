"""The manual as a site: its build, the gateway that serves it, its search, and the console's links to it."""
import gzip
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from urllib.parse import unquote

from browser import PHONE, ConsoleTest
from described import Described
from harness import BIN, KEY, Cluster

ROOT = Path(__file__).resolve().parents[2]
SITE, ARCHIVE = ROOT / "build/site", ROOT / "build/manual.tar"
needs_mkdocs = unittest.skipUnless(os.path.exists("/usr/bin/mkdocs"), "MkDocs is not installed: tools/packages site")


def build(root=ROOT):
    """Only the first case of a run pays for the repository's site."""
    return subprocess.run([root / "tools/site"], capture_output=True, text=True, check=False)


def require_site():
    done = build()
    assert done.returncode == 0, done.stderr


@needs_mkdocs
class BuildTest(unittest.TestCase):
    def test_no_link_is_dead_and_nothing_comes_from_another_host(self):
        require_site()
        links = set()
        for page in SITE.rglob("*.html"):
            html = page.read_text(encoding="utf-8")
            self.assertNotRegex(html, r'<(link|script|img)\b[^>]*="(\w+:)?//', page)
            self.assertNotRegex(html, '<script>|<style| style="', "the gateway's policy forbids these")
            links |= {(page.parent, url) for url in re.findall(r' (?:href|src)="([^"#:]+)["#]', html)}
        self.assertGreater(len(links), 100)
        self.assertEqual([(folder, url) for folder, url in links if not (folder / unquote(url)).is_file()], [])
        named = re.findall(r"'docs/(.+?)\.md#?(.*?)'", (ROOT / "gateway/console/src/app/pages.ts").read_text("utf-8"))
        self.assertGreater(len(named), 10)
        for name, anchor in named:
            html = (SITE / f"{name.replace('README', 'index')}.html").read_text(encoding="utf-8")
            self.assertTrue(not anchor or f'id="{anchor}"' in html, f"the console links to {name}.md#{anchor}")

    def test_a_small_manual(self):
        top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["cp", "-r", "--parents", "tools/site", "tools/packages", "tools/manual/site",
                        "gateway/console/src/icon.svg", top], cwd=ROOT, check=True)
        (top / "docs/zh-CN").mkdir(parents=True)
        for name, text in {
            "CONTRIBUTING.md": "# Contribute\n[Points](docs/a.md#积分--keep_days-1), and [the script](tools/site).",
            "docs/README.md": "# Index\n## Start\n[a](a.md), [b](../CONTRIBUTING.md)",
            "docs/zh-CN/README.md": "# 目录\n### 指南\n[积分](../a.md)",
            "docs/a.md": "# A\n## 积分 & `keep_days`\n<!-- set-up -->\n## 积分 & `keep_days`",
            "docs/old.md": "<!-- moved -->\n# Pointer\nSee [A](a.md).",
            "tools/manual/site/questions.txt": "a#积分--keep_days: expiry; 过期\n../CONTRIBUTING: help",
        }.items():
            (top / name).write_text(text, encoding="utf-8")
        done = build(top)
        self.assertEqual(done.returncode, 0, done.stderr)
        built = {path.name: path.read_text(encoding="utf-8")
                 for pattern in ("*.html", "assets/index-*") for path in (top / "build/site").glob(pattern)}
        self.assertIn('"a.html#积分--keep_days-1">Points</a>, and the script (<code>tools/site</code>)',
                      built["CONTRIBUTING.html"])
        self.assertEqual([name for name, text in built.items() if "Pointer" in text or "set-up" in text], ["old.html"])

        self.assertEqual(re.findall('data-chinese="(.*?)"', built["index.html"]), ["zh-CN/index.html"],
                         "a translation with other headings has no sections to pair")

        first = (top / "build/manual.tar").stat().st_ino
        self.assertEqual(build(top).returncode, 0)
        (top / "docs/stray.md").write_text("# Stray\n[x](a.md#none) [y](none.md)")
        (top / "tools/manual/site/questions.txt").write_text("a#lost: x\ngone: y\nold: z")
        refused = build(top)
        self.assertEqual(refused.returncode, 1)
        for words in ("docs/stray.md is not in the navigation", "broken link: a.md#none", "broken link: none.md",
                      "broken link: a#lost", "broken link: gone", "broken link: old", "docs/stray.md needs a line"):
            self.assertIn(words, refused.stderr)
        self.assertEqual((top / "build/manual.tar").stat().st_ino, first, "only a good change replaces the archive")


@needs_mkdocs
@unittest.skipUnless(shutil.which("node"), "Node is not installed")
class RankingTest(unittest.TestCase):
    def test_questions_in_other_words_find_their_pages(self):
        require_site()
        expected = {
            "Can I revert an upload I did this morning?": "recipes/undo-an-import",
            "How do I download the members of an audience?": "reference/exports",
            "How do I rotate the TLS cert?": "reference/certificates",
            "How do we comply with a PIPL deletion request?": "recipes/erase-a-person",
            "Does an upgrade interrupt service?": "upgrades",
            "send an SMS campaign": "recipes/send-a-campaign",
            "怎么发短信": "zh-CN/recipes/send-a-campaign",
            "导购怎么给新顾客办会员": "zh-CN/recipes/a-guides-day",
            "导购走了她的会员怎么办": "zh-CN/recipes/guides",
            "积分想改成两年后过期": "zh-CN/recipes/points",
            "硬盘快满了怎么处理": "zh-CN/reference/troubleshooting",
            "想把数据恢复到上周二": "zh-CN/restoring",
            "支持什么浏览器": "console",  # the shortened translation does not say
            "kuber": "kubernetes",
            "merge protocol": "internals/protocol",
        }
        files = [*sorted(SITE.glob("assets/index-*.js")), SITE / "assets/search.js"]
        script = "const parts = [], document = {currentScript: {set index(part) { parts.push(part); }}};"
        script += "".join(path.read_text(encoding="utf-8") for path in files).partition("// The search box.")[0]
        script += f"""
            const ranker = new Ranker(parts.flatMap((part) => part.pages), parts.flatMap((part) => part.synonyms));
            for (const query of {json.dumps(list(expected))}) console.log(ranker.rank(query, false)[0].page.url);"""
        found = subprocess.check_output(["node"], input=script, encoding="utf-8").replace(".html", "").split()
        self.assertEqual(dict(zip(expected, found)), expected)


@needs_mkdocs
class ServingTest(unittest.TestCase):
    def setUp(self):
        require_site()

    def start(self, archive, console="true"):
        """With a gateway that is installed beside these bytes."""
        top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("bin", "share/oneid"):
            (top / folder).mkdir(parents=True)
        if archive is not None:
            (top / "share/oneid/manual.tar").write_bytes(archive)
        program = shutil.copy(f"{BIN}/oneid-gateway", top / "bin")
        self.cluster = Cluster(nodes=1, shards=1, gateways=1, gateway_options=f"console: {console}",
                               sections="accounts: ./accounts.yml")
        self.cluster.command = lambda key, args: [program, *args[1:]] if key == "gateway-1" else args
        self.addCleanup(self.cluster.stop)
        self.cluster.start()

    def get(self, path, headers=None):
        return self.cluster.http("GET", f"/manual{path}", key=None, headers=headers)

    def test_each_file_is_served_and_nothing_else(self):
        self.start(ARCHIVE.read_bytes())
        for path in filter(Path.is_file, SITE.rglob("[!.]*")):
            answer = self.get(f"/{path.relative_to(SITE)}", {"Accept-Encoding": "gzip"})
            self.assertTrue(gzip.decompress(answer.body) == path.read_bytes(), path)
        page = self.get("/zh-CN/recipes/")
        self.assertEqual(page.body, (SITE / "zh-CN/recipes/index.html").read_bytes())
        self.assertIn("default-src 'none'", page.headers["Content-Security-Policy"])
        self.assertNotRegex(page.headers["Content-Security-Policy"], r"unsafe|\*|https?:|connect-src")
        known = {"If-None-Match": page.headers["ETag"]}
        self.assertEqual([self.get(path, known).status for path in ("/zh-CN/recipes/", "/")], [304, 200])
        head = self.cluster.http("HEAD", "/manual/zh-CN/recipes/", key=None)
        self.assertEqual((head.status, head.headers["ETag"]), (200, page.headers["ETag"]))
        self.assertEqual(self.get("/zh-CN/pictures/guide-today.png").headers["Content-Type"], "image/png")
        self.assertEqual(self.get("").headers["Location"], "manual/")
        for path in ("/none.html", "/index.html/", "/../manual.tar", "/..%2f..%2fbin/oneid-gateway", "/" + "a" * 500):
            self.assertEqual(self.get(path).status, 404, path)
        api = Described(self.cluster.gateway_ports[0], KEY)
        for path in ("", "icon.svg", "assets/manual.css", "zh-CN/recipes/points.html"):
            api.call("GET", f"/manual/{path}", key="")
        self.assertEqual(api.succeeded, api.operations_of("manual"))

    def test_a_gateway_without_the_manual_says_why(self):
        whole = ARCHIVE.read_bytes()
        for archive, console, words in ((whole, "false", "console: true"), (None, "true", "tools/site"),
                                        (whole[:len(whole) * 9 // 10], "true", "tools/site")):
            self.start(archive, console)
            answer = self.get("/")
            self.assertEqual(answer.status, 404)
            self.assertIn(words, answer.json["error"]["message"])


@needs_mkdocs
class ReaderTest(ConsoleTest):
    accounts = [("admin", "admin")]

    def setUp(self):
        require_site()
        super().setUp()

    def first_hit(self, b, query):
        b.fill(None, query, b.find(".manual-search"))
        b.wait(lambda: b.script("return document.getElementById('manual-hits').dataset.query") == query, query)
        return b.script("return document.querySelector('#manual-hits a')?.pathname.replace('/manual/', '')")

    def test_a_path_in_a_finding_opens_in_the_language_of_the_console(self):
        for language, page, title in (("en", "backup.html", "Back up"), ("zh", "zh-CN/backup.html", "备份")):
            b = self.browser("admin", language=language)
            b.open("cluster")
            b.driver.get(b.find("a", "docs/backup.md").get_attribute("href"))
            b.find("h1", title)
            self.assertEqual(b.driver.current_url, f"{b.url}/manual/{page}")
        for asked, shown, heading in (
                ("reference/troubleshooting.html?lang=zh#warnings", "zh-CN/reference/troubleshooting.html#警告", "警告"),
                ("internals/site.html?lang=zh#serving", "internals/site.html?lang=zh#serving", "Serving")):
            b.driver.get(f"{b.url}/manual/{asked}")
            b.find(":target", heading)
            self.assertEqual(unquote(b.driver.current_url), f"{b.url}/manual/{shown}")

    def test_a_path_in_a_notice_is_a_link(self):
        feed = {"name": "mall", "topic": "t", "format": "canal", "state": "fails", "rows": 0, "refused": 0,
                "reason": "see docs/csv.md#formats, then retry"}
        b = self.browser("admin", language="zh")
        b.script("""const real = window.fetch, list = JSON.stringify({feeds: [arguments[0]]});
            window.fetch = async (url, options) =>
                String(url).endsWith('/v1/feeds') ? new Response(list) : real(url, options);""", feed)
        b.script("location.hash = '#/data/feeds'")
        b.driver.get(b.find(".notice a", "docs/csv.md#formats").get_attribute("href"))
        b.find(":target", "文件格式")

    def test_from_the_console_to_a_search_in_both_languages(self):
        b = self.browser("admin", language="zh")
        b.open("cluster")
        b.find("a", "docs/backup.md")
        address = b.find("a", "使用手册").get_attribute("href")

        b.driver.execute_cdp_cmd("Network.enable", {})
        b.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/manual/"]})
        b.driver.refresh()
        b.see("docs/backup.md")
        self.assertIsNone(b.peek("a[href*=manual]"))
        b.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})

        b.driver.get(address)
        b.find(":target", "集群")
        for query, page in (("积分过期", "zh-CN/recipes/points.html"), ("怎么撤销导入", "zh-CN/recipes/undo-an-import.html"),
                            ("如何备份", "zh-CN/backup.html"), ("<img(鑫淼", None)):
            self.assertEqual(self.first_hit(b, query), page, query)
        b.click("English")
        b.find("h1", "The console")
        b.resize(PHONE)
        for name, page in (("POST /v1/events", "routes"), ("oneidctl export", "commands"),
                           ("oneid_node_shards", "metrics"), ("start_failed", "log-events"),
                           ("router_waits", "troubleshooting"), ("keep_days", "configuration-keys")):
            self.assertEqual(self.first_hit(b, name), f"reference/{page}.html", name)
        b.find("#manual-hits a:first-child mark", "keep_days").click()
        b.find("tr:target code", "keep_days")
        b.fill("Search the manual", "How do I undo a wrong merge?\n")
        b.wait(lambda: "/manual/recipes/undo-a-merge.html" in b.driver.current_url, "Enter opens the first hit")
