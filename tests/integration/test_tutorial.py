"""Runs the commands of docs/tutorial.md and the drills of docs/drills.md, each page in one shell, and compares what
they print with the page.

A block `sh` is a step, and a block `text` right after it is its whole output. Only the ports are replaced.
"""
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from harness import BIN, WAIT_S, free_ports

ROOT = pathlib.Path(__file__).resolve().parents[2]
STEP = re.compile(r"^```sh\n(.*?)^```\n(?:```text\n(.*?)^```\n)?", re.M | re.S)
PORT = re.compile(r"(?<=127\.0\.0\.1:)\d+")
ONE_ID = re.compile(r"\b[0-9a-f]{16}\b")
TIME_OR_SPEED = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ|[\d.]+ s, \d+ events/s")
END_OF_STEP = "-- end of step --\n"


def with_free_ports(page):
    shown = sorted(set(PORT.findall(page)))
    ports = dict(zip(shown, free_ports(len(shown))))
    return PORT.sub(lambda m: str(ports[m[0]]), page)


def stable(outputs):
    """Hides times and speeds. One-IDs are numbered as they appear, so equal ones must stay equal."""
    numbers = {}

    def number(one_id):
        return f"<One-ID {numbers.setdefault(one_id[0], len(numbers) + 1)}>"

    return [ONE_ID.sub(number, TIME_OR_SPEED.sub("<varies>", output)) for output in outputs]


def matches(shown, printed):
    """A line `…` stands for one or more lines."""
    pattern = "".join(r"(?:.*\n)+" if line == "…" else re.escape(line + "\n") for line in shown.splitlines())
    return re.fullmatch(pattern, printed) is not None


class TutorialTest(unittest.TestCase):
    def make_repository(self, folder):
        """A folder that looks like the repository after a build."""
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")))
        (top / "build/release").mkdir(parents=True)
        (top / "build/release/bin").symlink_to(os.path.abspath(BIN))
        self.addCleanup(self.stop_cluster, top / f"build/{folder}/cluster.yml")
        return top

    def stop_cluster(self, file):
        """The last step removes the file, so it exists only after a failure."""
        if file.exists():
            subprocess.run([f"{BIN}/oneidctl", "down", "-c", file], check=False)

    def test_the_commands_print_what_the_page_shows(self):
        self.follow("tutorial.md", "tutorial")

    def test_the_drills_of_recovery(self):
        self.follow("drills.md", "drills")

    def follow(self, name, folder):
        page = with_free_ports((ROOT / "docs" / name).read_text(encoding="utf-8"))
        steps = STEP.findall(page)
        self.assertGreater(len(steps), 0)
        self.assertNotIn("```", STEP.sub("", page), "a block of the page is neither a step nor its output")
        script = "trap 'jobs -p | xargs -r kill' EXIT\n"
        script += "".join(f"{commands}echo {END_OF_STEP}" for commands, _ in steps)
        done = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", script], cwd=self.make_repository(folder),
                              env={**os.environ, "no_proxy": "127.0.0.1"}, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                              timeout=WAIT_S * 2, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)
        outputs = stable(done.stdout.split(END_OF_STEP)[:-1])
        for (commands, _), shown, printed in zip(steps, stable(s for _, s in steps), outputs, strict=True):
            self.assertTrue(matches(shown, printed), f"\n{commands}\nThe page shows:\n{shown}\nPrinted:\n{printed}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
