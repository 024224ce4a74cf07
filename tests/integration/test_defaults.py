"""Runs each script of tests/cases/defaults: what a brand does without reading the manual gives the right result."""
import subprocess
import unittest

from harness import WAIT_S
from test_init import ENV, ROOT, first_of_free_ports


class DefaultsTest(unittest.TestCase):
    def run_script(self, script):
        done = subprocess.run(["bash", script, str(first_of_free_ports(4))], env=ENV, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8",
                              timeout=3 * WAIT_S, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)


for path in sorted((ROOT / "tests/cases/defaults").glob("[0-9]*.sh")):
    setattr(DefaultsTest, "test_" + path.stem.replace("-", "_"), lambda self, script=path: self.run_script(script))

if __name__ == "__main__":
    unittest.main(verbosity=2)
