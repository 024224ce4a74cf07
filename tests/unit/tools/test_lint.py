#!/usr/bin/python3
"""Runs tools/lint in a small repository of its own, with planted faults in old and new files."""
import json
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
HAS_LLVM_14 = "version 14." in subprocess.check_output(["clang-tidy", "--version"], text=True)

BAD_MACRO = "#define TWICE(x) x * 2\n"
BAD_PYTHON = "import os\n"
UNTYPED_PYTHON = "def twice(x):\n    return x * 2\n"
BAD_SHELL = "#!/bin/sh\nrm $1\n"
BAD_JS = "const unused = 1;\n"
UNTYPED_JS = "module.exports = (x) => x * 2;\n"
OLD = {"tests/old.c": BAD_MACRO + '#include "between.h"\n', "tests/between.h": "", "tests/old.h": BAD_MACRO,
       "src/old.py": BAD_PYTHON + UNTYPED_PYTHON, "src/script": BAD_SHELL, "src/old.js": BAD_JS + UNTYPED_JS}


class LintTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())) / "project"
        self.write({**OLD, "src/checked.c": "int checked;\n", ".gitignore": "/build\n/tools\n"})
        shutil.copytree(ROOT / "tools/linters", self.root / "tools/linters")
        shutil.copy(ROOT / "tools/lint", self.root / "tools")
        shutil.copy(ROOT / ".clang-tidy", self.root)
        (self.root / "build/linters").mkdir(parents=True)
        (self.root / "build/linters/node_modules").symlink_to(ROOT / "build/linters/node_modules")
        sources = [str(self.root / name) for name in ("tests/old.c", "tests/new.c")]
        self.write({"build/dev/compile_commands.json": json.dumps(
            [{"directory": str(self.root), "file": name, "arguments": ["cc", "-c", name]} for name in sources])})
        self.git("init")
        self.commit()
        self.first_commit = self.git("rev-parse", "HEAD")
        self.exempt(*OLD)

    def git(self, *args):
        settings = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgSign=false"]
        return subprocess.check_output(["git", *settings, *args], cwd=self.root, text=True,
                                       stderr=subprocess.STDOUT).strip()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message=change")

    def write(self, files):
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)

    def exempt(self, *names):
        self.write({"tools/linters/exempt": "\n".join([self.first_commit, *names])})

    def lint(self, *paths, failed=None):
        """Returns the output. `failed`: exactly these checks must fail."""
        result = subprocess.run([self.root / "tools/lint", *paths], cwd=self.root, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True)
        self.assertEqual(result.returncode, 1 if failed else 0, result.stdout)
        if failed:
            self.assertEqual(result.stdout.splitlines()[-1], f"tools/lint: failed: {failed}", result.stdout)
        return result.stdout

    def test_exempt_files_pass_and_fail_without_their_entries(self):
        self.assertEqual(self.lint(), "")
        self.exempt()
        self.lint(failed=("clang_tidy, " if HAS_LLVM_14 else "") + "ruff_or_flake8, mypy, shellcheck, eslint, tsc")

    def test_c_can_be_left_out(self):
        self.exempt()
        self.lint("--without-c", failed="ruff_or_flake8, mypy, shellcheck, eslint, tsc")

    def test_new_files_may_use_exempt_ones(self):
        self.write({"tests/new.c": '#include "old.h"\n', "src/new.py": "import old\n\nprint(old)\n",
                    "src/new.js": 'console.log(require("./old.js")(1));\n'})
        self.lint()

    def test_tests_are_linted_but_need_no_types(self):
        self.write({"tests/new.py": UNTYPED_PYTHON, "src/tests/new.js": UNTYPED_JS})
        self.lint()
        self.write({"tests/new.py": BAD_PYTHON, "tests/new.sh": BAD_SHELL, "src/tests/new.js": BAD_JS})
        output = self.lint(failed="ruff_or_flake8, shellcheck, eslint")
        for rule in ("F401", "SC2086", "no-unused-vars"):
            self.assertIn(rule, output)

    def test_source_needs_types(self):
        self.write({"src/new.py": UNTYPED_PYTHON, "src/new.js": UNTYPED_JS})
        output = self.lint(failed="mypy, tsc")
        self.assertRegex(output, r"src/new\.py:1: .*no-untyped-def")
        self.assertRegex(output, r"src/new\.js\(1,.*TS7006")

    def test_typescript_is_linted_and_its_project_is_checked(self):
        self.write({"web/tsconfig.json": '{"compilerOptions": {"strict": true, "noEmit": true, "types": []}}',
                    "web/a.ts": "export const twice = (x: number): number => x * 2;\n"})
        self.lint()
        self.write({"web/a.ts": "export const text: string = 2;\n"})
        self.lint(failed="tsc_projects")
        self.write({"web/a.ts": "const unused = 2;\nexport {};\n"})
        self.lint(failed="eslint")

    def test_scripts_are_known_by_their_first_line(self):
        self.write({"src/a": "#!/usr/bin/env python3\n" + BAD_PYTHON + UNTYPED_PYTHON, "src/b": BAD_SHELL,
                    "src/c": "#!/usr/bin/env node\n" + BAD_JS + UNTYPED_JS, "src/d": BAD_PYTHON})
        output = self.lint(failed="ruff_or_flake8, mypy, shellcheck, eslint, tsc")
        self.assertNotIn("src/d", output)
        self.assertEqual(list(self.root.glob("src/*.lint.js")), [])

    def test_python_has_120_columns_and_paths_choose_files(self):
        self.write({"tests/fits.py": "x = 1" + " + 11" * 23 + "\n", "tests/long.py": "x = 11" + " + 11" * 23 + "\n"})
        self.lint("tests/fits.py")
        self.assertIn("E501", self.lint("tests", failed="ruff_or_flake8"))

    def test_zmq_and_generated_modules_may_be_imported(self):
        self.write({"src/new.py": "import zmq\nfrom google.protobuf import message\nfrom oneid.v1 import client_pb2\n\n"
                                  "print(zmq.Context().socket(zmq.DEALER), message, client_pb2)\n"})
        self.lint()

    @unittest.skipUnless(HAS_LLVM_14, "needs the clang-tidy of LLVM 14")
    def test_new_c_files_and_headers(self):
        self.write({"tests/new.c": BAD_MACRO, "tests/new.h": BAD_MACRO, "tests/between.h": '#include "new.h"\n',
                    "tests/unused.h": ""})
        output = self.lint(failed="clang_tidy")
        self.assertRegex(output, r"new\.c:1:.*bugprone-macro-parentheses")
        self.assertRegex(output, r"new\.h:1:.*bugprone-macro-parentheses")
        self.assertIn("tests/unused.h: no C file includes", output)
        self.assertNotIn("old.c:", output)

    def test_a_moved_file_stays_exempt_through_later_edits(self):
        self.git("mv", "src/old.py", "tests/moved.py")
        self.assertIn("src/old.py is gone", self.lint(failed="tools/linters/exempt, ruff_or_flake8"))
        self.exempt(*OLD.keys() - {"src/old.py"}, "tests/moved.py")
        self.lint()
        self.commit()
        self.write({"tests/moved.py": "import sys\n"})
        self.commit()
        self.lint()

    def test_the_list_takes_no_new_or_checked_file(self):
        self.git("mv", "src/checked.c", "tests/checked.c")
        self.git("rm", "src/old.py")
        self.commit()
        self.write({"src/new.py": BAD_PYTHON, "src/old.py": BAD_PYTHON})
        self.exempt(*OLD, "src/new.py", "tests/checked.c")
        output = self.lint(failed="tools/linters/exempt")
        for name in ("src/new.py", "src/old.py", "tests/checked.c"):
            self.assertIn(f"{name} is new", output)

    def test_a_shallow_clone_skips_only_the_history(self):
        self.commit()
        clone = self.root.with_name("clone")
        self.git("clone", "--depth=1", self.root.as_uri(), clone)
        shutil.copytree(self.root / "tools", clone / "tools")
        self.root = clone
        self.assertRegex(self.lint(), "^skipped: .* lacks commit")
        self.write({"src/new.sh": BAD_SHELL})
        self.exempt(*OLD, "src/gone.py")
        self.lint(failed="tools/linters/exempt, shellcheck")


if __name__ == "__main__":
    unittest.main(verbosity=2)
