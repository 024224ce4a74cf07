"""Stock ZeroMQ clients against a secured cluster: the example of docs/reference/zeromq.md, and stock_cases.py."""
import subprocess

from abi import ROOT
from contract import compile_contract
from harness import WAIT_S, ClusterTest
from outsider import PYTHON


class ZeromqTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "secure": True}

    def run_client(self, script, *args):
        keys = f"{self.cluster.folder}/keys"
        out = subprocess.run(
            [PYTHON, ROOT / script, self.cluster.router_ends[0], f"{keys}/admin.key", f"{keys}/router-1.pub", *args],
            env=compile_contract(self.cluster.folder), capture_output=True, encoding="utf-8", timeout=WAIT_S)
        self.assertEqual(out.returncode, 0, out.stdout + out.stderr)
        return out.stdout

    def test_the_example_prints_what_the_manual_shows(self):
        first = self.run_client("client/example/zeromq_client.py")
        self.assertEqual(first, "duplicate: False ignored: 0 refused: 0\ncity: 上海\npoints: 120\nnew members: 1\n")
        self.assertIn(first, (ROOT / "docs/reference/zeromq.md").read_text("utf-8"))
        self.assertEqual(self.run_client("client/example/zeromq_client.py"), first.replace("False", "True"))

    def test_framing_slips_and_views(self):
        self.run_client("tests/integration/stock_cases.py", "Framing", "Slips", "Views")
