"""The cluster file of release 0.1 loads, because oneid-convert and the converted cluster read it."""
import os
import pathlib
import subprocess
import tempfile
import unittest

import released
from harness import BIN


class ClusterFileTest(unittest.TestCase):
    def test_the_shipped_file_of_0_1_loads_also_with_many_shards(self):
        shown = subprocess.run(["git", "-C", released.ROOT, "show", f"{released.COMMITS['0.1']}:cluster.yml"],
                               capture_output=True, encoding="utf-8")
        if shown.returncode:
            self.skipTest("this clone lacks the commit of release 0.1")
        path = os.path.join(self.enterContext(tempfile.TemporaryDirectory(prefix="oneid-it-")), "cluster.yml")
        for text, warning in ((shown.stdout, "^$"),
                              (shown.stdout.replace("shards: 6 ", "shards: 512 "), "map_gb is lowered to 128"),
                              (shown.stdout.replace('"13888888888"', '"10086"'), "blocked value has no effect")):
            pathlib.Path(path).write_text(text, encoding="utf-8")
            done = subprocess.run([f"{BIN}/oneidctl", "config", "-c", path], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn("node 3 tcp://127.0.0.1:7103", done.stdout)
            self.assertRegex(done.stderr, warning)


if __name__ == "__main__":
    unittest.main(verbosity=2)
