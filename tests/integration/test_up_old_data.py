"""`oneidctl up` switches the data of an older release, so that it serves."""
import json
import re
import shutil
import unittest

from harness import PATIENT
from marks import optimised
from test_init import ROOT, FolderTest


@optimised
class OldDataTest(FolderTest):
    def ctl(self, *args, **options):
        return self.run_command(*self.inside, "oneidctl", *args, **options)

    def thaw(self, release):
        """Unpacks the release's stopped cluster, with a second router. A network of its own keeps its ports free."""
        _, self.inside = self.add_machine("unshare", "--user", "--map-root-user", "--net")
        shutil.unpack_archive(ROOT / "tests/releases" / release / "stopped.tar.xz", self.folder)
        self.edit(lambda text: re.sub(r"(?m)^(gateways|sources|webhooks|webhook_targets):.*\n(  .*\n)*", "", text))
        self.edit(lambda text: text.replace("routers:\n", 'routers:\n  - {id: 9, listen: "tcp://127.0.0.1:7009"}\n'))

    def test_it_switches_to_the_served_rules_once_and_leaves_the_newest_to_upgrade(self):
        self.thaw("0.4")
        self.assertRegex(self.ctl("up").stdout, r"switched the data of an older release to rules 25;.*\n.*\nserving")
        for router in json.loads(self.ctl("config", "--json").stdout)["routers"]:
            self.assertIn("regular1", self.ctl("get", "member:regular1", "--router", router["listen"]).stdout)
        self.assertNotIn("switched", self.ctl("up").stdout)
        done = json.loads(self.ctl("upgrade", "--yes", "--json", *PATIENT).stdout)
        self.assertEqual((done["from"], done["rules"]), (25, 26))

    def test_without_all_nodes_the_processes_stay_and_it_names_the_cause(self):
        self.thaw("0.5")
        whole = (self.folder / "cluster.yml").read_text()
        self.edit(lambda text: re.sub(r"(nodes:\n.*\n.*\n).*\n", r"\1", text).replace("replicas: 3", "replicas: 1"))
        self.assertRegex(self.ctl("up", status=1).stderr, "until 'oneidctl upgrade' succeeds: node 3 does not answer")
        self.assertEqual(self.servers().keys(), {"node-1", "node-2", "router-1", "router-9"})
        self.edit(lambda _: whole)
        self.assertIn("to rules 25", self.ctl("up").stdout)


if __name__ == "__main__":
    unittest.main()
