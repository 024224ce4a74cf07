"""Runs the commands of a page of the manual in one shell, and compares what they print with the page.

page_steps.py says how a page marks its steps.
"""
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from harness import BIN, WAIT_S, free_ports
from page_steps import PATIENTLY, steps_of

ROOT = pathlib.Path(__file__).resolve().parents[2]
STEP = re.compile(r"^```sh\n(.*?)^```\n(?:```text\n(.*?)^```\n)?", re.M | re.S)
PORT = re.compile(r"(?<=127\.0\.0\.1:)\d+")
ONE_ID = re.compile(r"\b[0-9a-f]{16}\b")
TIME_OR_SPEED = re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:[\d.]+Z|(?<=valid until )\d{4}-\d\d-\d\d"
                           r"|[\d.]+ s, \d+ events/s")
# The recipes' index announces these notes.
DEMO_NOTE = re.compile(r"^(# )?automations: these rows are (news.* enter|history.*) newborn_gift\n"
                       r"((# )?  (If they are old|Import them with) .*\n)?"
                       r"|^Campaigns that have started and not ended: 1\n  comeback\n.*\n.*\n", re.M)
END_OF_STEP = "-- end of step --\n"


def read(name):
    return (ROOT / "docs" / name).read_text(encoding="utf-8")


def with_free_ports(text, ports):
    """Replaces each port on loopback, wherever the text has its number. `ports` collects the choices."""
    new = sorted(set(PORT.findall(text)) - set(ports))
    ports.update(zip(new, map(str, free_ports(len(new)))))
    return re.sub(r"\b\d+\b", lambda m: ports.get(m[0], m[0]), text)


def stable(outputs):
    """Hides times and speeds. One-IDs are numbered as they appear, so equal ones must stay equal."""
    numbers = {}

    def number(one_id):
        return f"<One-ID {numbers.setdefault(one_id[0], len(numbers) + 1)}>"

    return [ONE_ID.sub(number, TIME_OR_SPEED.sub("<varies>", DEMO_NOTE.sub("", output))) for output in outputs]


def matches(shown, printed):
    """A line `…` stands for one or more lines. Within a line, it stands for a part of that line."""
    pattern = "".join(r"(?:.*\n)+" if line == "…" else ".+".join(map(re.escape, line.split("…"))) + "\n"
                      for line in shown.splitlines())
    return re.fullmatch(pattern, printed) is not None


class PageTest(unittest.TestCase):
    def make_repository(self, cluster_file):
        """A folder that looks like the repository after a build. The cluster of that file is stopped at the end."""
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))
        (top / "build/release").mkdir(parents=True)
        (top / "build/release/bin").symlink_to(os.path.abspath(BIN))
        (top / "docs").symlink_to(ROOT / "docs")
        self.addCleanup(self.stop_cluster, top / cluster_file)
        return top

    def stop_cluster(self, file):
        if file.exists():
            subprocess.run([f"{BIN}/oneidctl", "down", "-c", file], check=False)

    def run_steps(self, commands, folder, env=None):
        """Returns the output of each step. Every command must succeed."""
        self.assertGreater(len(commands), 0, "the page has no example")
        script = "trap 'jobs -pr | xargs -r kill' EXIT\n" + "".join(f"{step}echo {END_OF_STEP}" for step in commands)
        with tempfile.NamedTemporaryFile("a", prefix="oneid-it-") as transcript:
            env = {**os.environ, "no_proxy": "127.0.0.1", "TRANSCRIPT": transcript.name, **(env or {})}
            done = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", PATIENTLY + script], cwd=folder, env=env,
                                  stdin=subprocess.DEVNULL, stdout=transcript, stderr=subprocess.STDOUT,
                                  timeout=WAIT_S * 2, check=False)
            printed = pathlib.Path(transcript.name).read_text(encoding="utf-8")
        self.assertEqual(done.returncode, 0, printed)
        return printed.split(END_OF_STEP)[:-1]

    def compare(self, steps, outputs):
        for (commands, _), shown, printed in zip(steps, stable(s for _, s in steps), stable(outputs), strict=True):
            self.assertTrue(matches(shown, printed), f"\n{commands}\nThe page shows:\n{shown}\nPrinted:\n{printed}")

    def follow(self, page, folder, env=None):
        """For a page that consists of steps, and shows all that they print."""
        steps = steps_of(page)
        self.compare(steps, self.run_steps([commands for commands, _ in steps], folder, env))

    def follow_recipe(self, page, top):
        """A recipe expects the programs on the PATH."""
        self.follow(page, top, {"PATH": f"{top}/build/release/bin:{os.environ['PATH']}"})
