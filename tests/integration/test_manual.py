"""The man pages and the shells' completion agree with the programs."""
import os
import pathlib
import pty
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

from harness import BIN, WAIT_S

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ["oneidctl", "oneid-load", "oneid-node", "oneid-router", "oneid-gateway", "oneid-backup"]
ENV = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}"}


def output(*command, env=ENV):
    return subprocess.run(command, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                          timeout=WAIT_S).stdout


def commands():
    return re.findall(r"^  ([a-z][a-z-]*) ", output("oneidctl", "--help"), re.M)


def described_options(*command):
    return set(re.findall(r"^  (?:-., )?(--[a-z-]+)", output("oneidctl", *command, "--help"), re.M))


class CompletionTest(unittest.TestCase):
    def bash(self, line):
        script = ('cd "${0%/*}"; source "$0"; read -ra spec < <(complete -p oneidctl); COMP_WORDS=("$@"); '
                  'COMP_CWORD=$(($# - 1)); "${spec[-2]}"; echo "${COMPREPLY[@]}"')
        return output("bash", "-c", script, ROOT / "tools/manual/oneidctl.bash", "oneidctl", *line.split(" ")).split()

    def test_bash_offers_every_command_and_option(self):
        self.assertGreater(len(commands()), 30)
        self.assertEqual(self.bash(""), commands())
        self.assertEqual(set(self.bash("-")), described_options())
        offered = set()
        for command in commands():
            options = set(self.bash(f"{command} --"))
            self.assertEqual(described_options(command), options, command)
            offered |= options
        sources = "".join(path.read_text() for path in (ROOT / "tools/ctl").rglob("*.[ch]"))
        parsed = re.findall(r'OPTION_[A-Z]+\(\s*"([a-z-]+)",', sources)
        handed_over = described_options("backup") | described_options("restore")
        needless = {"--retail", "--booked"}  # they change nothing
        self.assertEqual(offered, {f"--{name}" for name in parsed} - needless | handed_over)
        theirs = set(re.findall(r"^  (--[a-z-]+)", output("oneid-backup", "--help"), re.M))
        self.assertEqual(handed_over - {"--config"}, theirs)

    def test_bash_offers_only_what_fits(self):
        for line, words in (("era", "erase erased"), ("-c status --json era", "erase erased"),
                            ("init --p", "--port"),
                            ("count --p", ""), ("schema ", "show diff apply history revert"),
                            ("node re", "remove replace"), ("import und", "undo"),
                            ("schema show ", ""), ("import ", ""), ("-c ", ""), ("count -- -", ""),
                            ("backup --keep 1d ver", "verify"), ("restore --a", "--at --audit-log --archive-key")):
            self.assertEqual(self.bash(line), words.split(), line)

    @unittest.skipUnless(shutil.which("zsh"), "zsh is not installed")
    def test_zsh_completes_on_tab(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))
        (folder / "members.csv").touch()
        lines = {"breakd\t": "breakdown", "watch --cursor-f\t": "watch --cursor-file", "schema ap\t": "schema apply",
                 "import mem\t": "import members.csv", "-c mem\t": "-c members.csv"}
        keys = f"fpath=({shlex.quote(str(ROOT / 'tools/manual'))} $fpath)\n"
        keys += "autoload compinit; compinit -uD; bindkey -e\n"
        keys += "".join(f"oneidctl {typed}\x01echo >>seen \n" for typed in lines) + "exit\n"  # \x01: Home
        terminal, its_end = pty.openpty()
        self.addCleanup(os.close, terminal)
        with subprocess.Popen(["zsh", "-fi"], cwd=folder, env={**ENV, "TERM": "vt100"}, start_new_session=True,
                              stdin=its_end, stdout=its_end, stderr=its_end):
            os.close(its_end)
            os.write(terminal, keys.encode())
            with self.assertRaises(OSError):  # the shell has closed the terminal
                while os.read(terminal, 4096):
                    pass
        self.assertEqual((folder / "seen").read_text().splitlines(), [f"oneidctl {line}" for line in lines.values()])


@unittest.skipUnless(shutil.which("man") and shutil.which("groff"), "man is not installed")
class ManPageTest(unittest.TestCase):
    def test_each_page_has_all_of_the_help_and_no_warning(self):
        pages = {page.stem: page for page in pathlib.Path(BIN).parent.glob("man/*.1")}
        self.assertLessEqual(set(PROGRAMS), set(pages))
        env = {**ENV, "LC_ALL": "C.UTF-8", "MANROFFSEQ": "", "MANWIDTH": "80"}
        for program, page in pages.items():
            checked = subprocess.run(["man", "--warnings", "-E", "UTF-8", "-l", "-Tutf8", "-Z", page], env=env,
                                     capture_output=True, text=True)
            self.assertEqual((checked.returncode, checked.stderr), (0, ""), program)
            shown = "".join(output("man", "-l", page, env=env).split())
            helps = [output(program, "--help").partition("usage:")[2]]
            helps += [output(program, c, "--help") for c in commands()] if program == "oneidctl" else []
            self.assertTrue(helps[0])
            for line in "".join(helps).replace("usage:", "").splitlines():
                self.assertTrue("".join(line.split()) in shown, f"{program}: {line}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
