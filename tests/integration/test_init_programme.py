"""oneidctl init --programme."""

import json
import subprocess
import unittest

from pages import ROOT
from test_init import FolderTest, first_of_free_ports


class ProgrammeTest(FolderTest):
    def test_only_the_earning_rule_and_the_consents_differ(self):
        (self.folder / "plain").mkdir()
        self.run_command("oneidctl", "init", "-c", "plain/cluster.yml")
        self.run_command("oneidctl", "init", "--programme")
        plain = (self.folder / "plain/cluster.yml").read_text().splitlines()
        programme = (self.folder / "cluster.yml").read_text().splitlines()
        changed = [(old, new) for old, new in zip(plain, programme, strict=True) if old != new]
        self.assertEqual([new.partition(":")[0] for _, new in changed], ["    earn", "consents"])
        for old, new in changed:
            self.assertEqual(old.replace("# ", "", 1), new)
        # The quickstart makes the same change in an existing file.
        copy = subprocess.check_output([ROOT / "tools/demo", "--cluster-file", self.folder / "plain/cluster.yml"])
        self.assertEqual(copy.decode().splitlines(), programme)

    def test_an_order_earns_points_and_a_consent_is_stored(self):
        self.run_command("oneidctl", "init", "--programme", "--port", str(first_of_free_ports(3)))
        self.run_command("oneidctl", "up")
        event = {
            "message_id": "1",
            "ids": {"member": "M1"},
            "event": {"name": "order", "order_no": "A", "amount": 120},
            "consent": {"profiling": True},
        }
        (self.folder / "order.json").write_text(json.dumps(event))
        self.run_command("oneidctl", "import", "order.json")
        profile = json.loads(self.run_command("oneidctl", "get", "member:M1", "--json").stdout)
        self.assertEqual((profile["counters"]["points"], profile["consents"]), (120, {"profiling": True}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
