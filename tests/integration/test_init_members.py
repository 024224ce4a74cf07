"""oneidctl init --members chooses the shards, and a cluster of one shard is healthy and can grow."""
import json
import re
import tempfile
import unittest
from pathlib import Path

from harness import patient
from test_init import FolderTest, first_of_free_ports, wait


class ChoiceTest(FolderTest):
    def written(self, *options):
        """The file and the output."""
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        said = self.ctl("init", *options, cwd=folder).stdout
        return (folder / "cluster.yml").read_text(encoding="utf-8"), said

    def test_the_shards_follow_the_members_and_the_nodes(self):
        for members, nodes, shards, why in (
                ("1", 1, 1, "1 shard for 1 member: up to 3 million members fit"), ("3M", 3, 1, "fit into one"),
                ("3000001", 3, 6, "two for each node"), ("3000001", 1, 4, "at least four"),
                ("3M", 2, 1, "fit into one"), ("50k", 5, 1, "fit into one"),
                ("6M", 3, 6, "two for each node"), ("6000001", 3, 9, "one for each million"),
                ("10M", 4, 12, "12 shards for 10000000 members"), ("100M", 14, 112, "the same number for each node"),
                ("1500M", 3, 1024, "cannot have more")):
            with self.subTest(members=members, nodes=nodes):
                text, said = self.written("--members", members, "--nodes", str(nodes))
                reason, n = re.search(r"(?m)^# (.*) \(docs/growing.md\)\.\nshards: (\d+) ", text).groups()
                self.assertEqual(int(n), shards)
                self.assertIn(why, reason)
                self.assertIn(f"\n{reason}.\n", said)

    def test_too_few_nodes_are_named(self):
        for members, nodes, needed in (("10亿", 1, ["140"]), ("100M", 13, ["14"]), ("100M", 14, []), ("10M", 1, [])):
            said = self.written("--members", members, "--nodes", str(nodes))[1]
            self.assertEqual(re.findall(r"need more nodes: about (\d+) ", said), needed, (members, nodes))

    def test_the_default_is_one_shard_and_members_change_only_the_shards(self):
        (usual, said), (chosen, _) = self.written(), self.written("--members", "4M")
        shards = re.compile(r"# \d+ shard.*\nshards: (\d+)")
        self.assertEqual([shards.search(text)[1] for text in (usual, chosen)], ["1", "4"])
        self.assertEqual(shards.sub("", chosen), shards.sub("", usual))
        self.assertIn("\n1 shard: up to 3 million members fit", said)

    def test_empty_nodes_are_named_with_the_command_that_fills_them(self):
        for nodes, members, advice in ((1, "1M", []), (2, "1M", [("1", "4")]), (3, "1M", []), (5, "1M", [("3", "10")]),
                                       (5, "4M", [])):
            said = self.written("--nodes", str(nodes), "--members", members)[1]
            self.assertEqual(re.findall(rf"Only (\d) of the {nodes} nodes .* rebalance --shards (\d+)\n", said), advice)

    def test_a_number_is_read_as_people_write_it(self):
        for typed in ("2500000", "2,500,000", "2_500_000", "2.5M", "2.5m", "2.5 million", "2,500k", "250万", "250w",
                      "2.5百万", "0.25千万", "0.025亿", "２５０万", "２５00０００"):
            self.assertIn("1 shard for 2500000 members", self.written("--members", typed)[1], typed)
        self.assertIn(" for 1999 members", self.written("--members", "１９９９")[1])

    def test_an_unclear_number_writes_nothing(self):
        for typed in ("", "0", "-1", "M", "2,5M", "500.000", "2.000.000", "2000000,", "2MB", "2e6", "两百万", "1501M",
                      "4294967297", "18446744073709551617", "184467440738亿"):
            self.assertIn("such as 2000000", self.ctl("init", f"--members={typed}", status=2).stderr, typed)
        self.assertIn("given twice", self.ctl("init", "--members", "1", "--members", "2", status=2).stderr)
        self.assertIn("takes no --shards", self.ctl("init", "--members", "2M", "--shards", "6", status=2).stderr)
        self.assertEqual(list(self.folder.iterdir()), [])


class OneShardTest(FolderTest):
    def assert_is_healthy_with(self, members):
        wait(lambda: "nothing to do" in self.ctl("rebalance", "--simulate").stdout)
        self.assertEqual(re.findall(r"warning: (\w+)", self.ctl("check", "--within", "60000").stdout), ["no_backup"])
        self.assertEqual(json.loads(self.ctl("count", "true", "--json").stdout)["count"], members)

    def test_three_replicas_of_one_shard_are_healthy_and_split(self):
        self.ctl("init", "--nodes", "3", "--port", str(first_of_free_ports(5)))
        self.edit(patient)
        self.ctl("up")
        ids = [x for i in range(50) for x in ({"member": f"m{i}"}, {"openid": f"o{i}"},
                                              {"member": f"m{i}", "openid": f"o{i}"})]
        (self.folder / "events.jsonl").write_text(
            "".join(json.dumps({"message_id": f"e{i}", "ids": x}) + "\n" for i, x in enumerate(ids)))
        self.ctl("import", "events.jsonl")
        self.assertRegex(self.ctl("shard", "list").stdout, r"\n0 +0-16383 .* 1\* 2 3\n$")
        self.assert_is_healthy_with(50)

        self.ctl("rebalance", "--shards", "3", "--yes", "--wait")
        self.assertEqual(self.ctl("shard", "list").stdout.count("*"), 3)
        self.assert_is_healthy_with(50)


if __name__ == "__main__":
    unittest.main(verbosity=2)
