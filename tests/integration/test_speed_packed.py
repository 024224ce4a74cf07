"""A quiet shard packs its rows, and an erased person leaves both the rows and the dictionary."""
import pathlib
import re
import unittest

import test_restore
from bases import PACKED_STAMP
from harness import IDENTITIES, PATIENT, Cluster, read_files
from marks import heavy, optimised

PEOPLE = 3500
SCHEMA = IDENTITIES + "traits: [{name: name, type: string}, {name: points, type: counter}]"


def name(i):
    return f"zqx_{i}_" * 22


def person(i, visit):
    return {"message_id": f"v{visit}", "ids": {"member": f"m{i}"}, "traits": {"name": name(i)}, "add": {"points": 1}}


def named(data):
    return {int(i) for i in re.findall(rb"zqx_(\d+)_zqx_\1_zqx_\1_", data)}


class PackedTest(unittest.TestCase):
    def test_packed_rows_are_read_changed_and_erased(self):
        c = Cluster(nodes=1, shards=1, schema=SCHEMA, limits="limits: {checkpoint_seconds: 1}").start()
        self.addCleanup(c.stop)
        data = pathlib.Path(c.folder, "data")
        base = data / "node-1/shard-0/data.mdb"
        c.events([person(i, 1) for i in range(PEOPLE)])
        c.wait(lambda: PACKED_STAMP in base.read_bytes(), "the base is packed")
        in_dictionary = named(base.read_bytes())
        in_rows = named(dict(read_files(base.parent, base.name))[base.name])
        self.assertGreater(len(in_rows), 10 * len(in_dictionary))
        erased = {max(in_dictionary), max(in_rows - in_dictionary)}

        c.kill("node-1")
        c.start_node(1)
        c.wait_serving()
        c.events([person(i, 2) for i in range(100)])
        self.assertEqual(c.count("points = 2"), 100)
        for i in erased:
            c.ctl("erase", f"member:m{i}", "--yes", *PATIENT)
        c.wait(lambda: named(b"".join(dict(read_files(data)).values())) == set(range(PEOPLE)) - erased,
               "the files have everybody but the erased")
        self.assertIn(PACKED_STAMP, base.read_bytes())
        self.assertEqual(c.json("get", "member:m7")["traits"]["name"], name(7))
        self.assertEqual(c.json("check")["findings"], [])


@optimised
@heavy
class CopiesTest(test_restore.ArchiveCase):
    def assert_whole(self, c):
        self.assertEqual(c.count("points = 1"), PEOPLE)
        self.assertEqual(c.json("get", "member:m7")["traits"]["name"], name(7))
        self.assert_clean(c)

    def test_a_packed_state_is_backed_up_fetched_and_split(self):
        c = self.new_cluster(nodes=2, shards=1, schema=SCHEMA, limits="limits: {checkpoint_seconds: 1}").start()
        c.events([person(i, 1) for i in range(PEOPLE)])
        c.wait(lambda: any(PACKED_STAMP in data for _, data in read_files(c.folder, "data/*/*/data.mdb")),
               "the base is packed")
        self.backup(c, "run")
        c.ctl("rebalance", "--shards", "2", "--yes", "--wait", "--force")
        self.assert_whole(c)
        self.wipe(c)
        restored = self.new_cluster(nodes=1, shards=1, schema=SCHEMA)
        self.restore(restored)
        self.assert_whole(restored.start())


if __name__ == "__main__":
    unittest.main()
