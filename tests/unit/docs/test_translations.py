#!/usr/bin/env python3
"""Each Chinese page follows the present text of its English page, and links to Chinese pages where they exist."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]


def translated(root, *arguments):
    done = subprocess.run([root / "tools/translated", *arguments], cwd=root, capture_output=True, encoding="utf-8",
                          check=False)
    return done.returncode, done.stderr


class ManualTest(unittest.TestCase):
    def test_the_chinese_pages_are_current(self):
        status, faults = translated(ROOT, "--check")
        self.assertEqual(status, 0, f"\n{faults}")


class ToolTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("tools", "docs/zh-CN"):
            (self.root / folder).mkdir(parents=True)
        shutil.copy(ROOT / "tools/translated", self.root / "tools")
        pages = {"README.md": "# Top", "README.zh-CN.md": "# 首页\n[English](README.md) | 简体中文",
                 "docs/a.md": "# A\n```\n# no heading\n```\n## Set it up", "docs/zh-CN/a.md": "# 甲\n## 1. 配置",
                 "docs/short.md": "# S\n## One\n### Two", "docs/zh-CN/short.md": "# 短\n## 二\n## 三",
                 "docs/english.md": "# E"}
        for name, text in pages.items():
            self.write(name, text)
        self.assertEqual(translated(self.root, *(name for name in pages if "zh-CN" in name)), (0, ""))
        self.assertEqual(translated(self.root, "--check"), (0, ""))

    def write(self, name, text):
        (self.root / name).write_text(text, encoding="utf-8")

    def read(self, name):
        return (self.root / name).read_text(encoding="utf-8")

    def test_a_changed_page_is_named_until_its_record_is_renewed(self):
        self.write("docs/a.md", self.read("docs/a.md") + "\nMore.")
        self.assertEqual(translated(self.root, "--check"),
                         (1, "docs/a.md has changed: update docs/zh-CN/a.md, then run: "
                             "tools/translated docs/zh-CN/a.md\n"))
        self.assertEqual(translated(self.root, "docs/a.md")[0], 2)
        translated(self.root, "docs/zh-CN/a.md")
        self.assertEqual(translated(self.root, "--check"), (0, ""))
        self.assertEqual(self.read("docs/zh-CN/a.md").count("<!--"), 1)

    def test_a_page_without_a_record_or_without_an_original_is_named(self):
        self.write("README.zh-CN.md", "# 首页\n")
        self.write("docs/zh-CN/stray.md", "# 无\n")
        self.assertRegex(translated(self.root, "--check")[1],
                         r"^README.md has changed.*\ndocs/zh-CN/stray.md has no English page.*\n$")

    def test_links_are_pointed_at_the_chinese_section(self):
        kept = "[3](docs/english.md) [4](docs/short.md#one)（英文） [5](docs/short.md#two)\n"
        self.write("README.zh-CN.md", f"[1](docs/a.md#set-it-up) [2](docs/a.md) [2](docs/a.md)（英文） {kept}")
        self.assertIn("write [1](docs/zh-CN/a.md#1-配置)\n", translated(self.root, "--check")[1])
        translated(self.root, "README.zh-CN.md")
        self.assertIn(f"[1](docs/zh-CN/a.md#1-配置) [2](docs/zh-CN/a.md) [2](docs/zh-CN/a.md) {kept}",
                      self.read("README.zh-CN.md"))
        self.assertEqual(translated(self.root, "--check"),
                         (1, "README.zh-CN.md: [5](docs/short.md#two) misses the Chinese page: "
                             "write a link to its section there\n"))


if __name__ == "__main__":
    unittest.main()
