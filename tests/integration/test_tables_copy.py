"""The nodes' copies of look-up tables through crashes, lost files, splits and restores (docs/internals/tables.md)."""
import json
import pathlib
import re
import shutil
import unittest

import test_restore
from harness import ALL_RIGHTS, KEY, PATIENT, WAIT_S
from marks import heavy
from test_restore import CLOCK_MS, iso, now_ms

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: store, type: enum}
tables:
  shops:
    for: [store]
    columns: {region: enum}
"""
PEOPLE, SHOPS = 60, 3
EAST = "store.region = east"


class CopyTest(test_restore.ArchiveCase):
    def start(self, **options):
        """Each shop has a third of the people, and s0 is in the east."""
        sources = {"all": (KEY, ALL_RIGHTS), "east": ("key-of-east", "write", None, f"scope: '{EAST}'")}
        c = self.new_cluster(schema=SCHEMA, sources=sources, **options).start()
        c.events([{"ids": {"member": f"m{i}"}, "traits": {"store": f"s{i % SHOPS}"}} for i in range(PEOPLE)])
        self.move(c, "s0", "east", shops=1)
        return c

    def move(self, c, shop, region, shops):
        """Each count on the way has whole shops, so it has read one version at all shards."""
        c.ctl("table", "set", "shops", shop, f"region={region}", f"name=Shop {shop}", *PATIENT)

        def is_seen():
            count = c.count(EAST)
            self.assertEqual(count % (PEOPLE // SHOPS), 0)
            return count == shops * PEOPLE // SHOPS

        c.wait(is_seen, f"{shop} is in the {region}")

    def copy_of(self, c, node):
        return pathlib.Path(c.folder, "data", f"node-{node}", "tables")

    def wait_sound(self, c):
        c.wait(lambda: c.ctl("check", check=False).returncode == 0, "the check finds nothing")

    @heavy
    def test_lost_copies_come_back_and_children_inherit(self):
        c = self.start(nodes=3, shards=2, replicas=3)
        c.kill("node-3")
        self.move(c, "s1", "east", shops=2)
        self.copy_of(c, 3).unlink(missing_ok=True)
        c.start_node(3)
        self.wait_sound(c)

        c.terminate("node-1", "node-2", "node-3")  # only the rows of shard 0 are left
        self.copy_of(c, 1).unlink()
        self.copy_of(c, 2).write_bytes(self.copy_of(c, 2).read_bytes().replace(b"east", b"west"))
        shutil.copy(self.copy_of(c, 2), self.copy_of(c, 3))
        for node in (1, 2, 3):
            c.start_node(node)
        self.assertEqual(c.count(EAST), 40)

        c.ctl("rebalance", "--shards", "3", "--yes", "--wait", "--force")
        self.assertEqual(c.count(EAST), 40)
        c.terminate("node-2")
        shutil.rmtree(self.copy_of(c, 2).parent)
        c.start_node(2)
        self.move(c, "s0", "west", shops=1)
        self.wait_sound(c)

        many = pathlib.Path(c.folder, "shops.csv")  # too many for shard 0 to search itself
        many.write_text("key,name\n" + "".join(f"x{i},Kiosk {i}.\n" for i in range(21000)))
        c.ctl("table", "import", "shops", str(many), "--guess", "--yes", *PATIENT)
        c.wait(lambda: "Kiosk 20999." in c.ctl("table", "search", "shops", "kIOSK 20999").stdout, "the copy has all")
        found = c.ctl("table", "search", "shops", "99.", "--limit", "1000").stdout
        self.assertEqual(sorted(re.findall(r"Kiosk (\d+)", found)), sorted(str(i) for i in range(99, 21000, 100)))

    def test_a_copy_is_fetched_from_another_node_while_shard_0_is_down(self):
        c = self.start(nodes=3, shards=3)
        whole = c.json("count", EAST)["count"]
        c.kill("node-1")
        partial = json.loads(c.ctl("count", EAST, "--json", "--deadline", "3000", check=False).stdout)
        self.assertTrue(partial["partial"] and 0 < partial["count"] < whole, partial)
        c.kill("node-2")
        self.copy_of(c, 2).unlink()
        c.start_node(2)
        c.wait(lambda: json.loads(c.ctl("count", EAST, "--json", "--deadline", "3000", check=False).stdout
                                  or "{}").get("count") == partial["count"], "shard 1 answers again")

    def tag_all(self, c, tag):
        """Only those in the scope get it."""
        events = [{"message_id": f"{tag}-{i}", "ids": {"member": f"m{i}"}, "tags": [tag]} for i in range(PEOPLE)]
        for event in events:
            c.http("POST", "/v1/events", event, "key-of-east")

    @heavy
    def test_a_restore_replays_scoped_writes_with_their_versions(self):
        c = self.start(nodes=2, shards=2, gateways=1)
        follower = self.follow(c, copy_every="1d")
        c.wait(lambda: list(pathlib.Path(self.url).glob("bases/*")), "the first copies")
        self.tag_all(c, "first")
        between = now_ms() + CLOCK_MS
        self.wait_restorable(c, between + CLOCK_MS)
        self.move(c, "s1", "east", shops=2)
        self.tag_all(c, "second")
        self.wait_restorable(c, now_ms() + CLOCK_MS)
        follower.terminate()
        self.assertEqual(follower.wait(WAIT_S), 0)
        self.wipe(c)

        c = self.new_cluster(schema=SCHEMA, nodes=2, shards=2)
        self.backup(c, "verify", "--deep")
        plan = f"{self.top}/restore.plan"
        self.backup(c, "plan", "--at", iso(between), "--out", plan)
        for node in ("1", "2"):  # the second has no replica of shard 0
            self.restore(c, "-n", node, target=plan)
        c.start()
        self.assertEqual([c.count(e) for e in (EAST, "tag(first)", "tag(second)")], [20, 20, 0])
        self.move(c, "s2", "east", shops=2)  # under the number that s1's change had
        self.assertEqual(c.count(f"{EAST} and store = s1"), 0)
        self.wipe(c)

        c = self.new_cluster(schema=SCHEMA, nodes=2, shards=3)
        self.restore(c, "--shards", "3")
        c.start()
        self.assertEqual([c.count(e) for e in (EAST, "tag(first)", "tag(second)")], [40, 20, 40])
        self.assert_clean(c)


if __name__ == "__main__":
    unittest.main()
