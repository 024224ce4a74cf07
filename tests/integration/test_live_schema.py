"""The schema of a running cluster comes from its log, not from the processes' files."""
import json
import unittest

from harness import ClusterTest
from marks import threaded

T0 = 1700000000000


class SchemaTest(ClusterTest):
    options = {"replicas": 3, "shards": 3, "limits": "limits: {checkpoint_seconds: 86400}"}

    def edit(self, was, now):
        with open(self.cluster.file, encoding="utf-8") as f:
            text = f.read()
        self.assertIn(was, text)
        with open(self.cluster.file, "w", encoding="utf-8") as f:
            f.write(text.replace(was, now))

    def apply(self, *options):
        return self.cluster.ctl("schema", "apply", "--yes", *options).stdout

    def meet(self, first, n, members=10):
        """Each member with n accounts of its own."""
        self.cluster.events([{"message_id": f"m{m}-{k}", "ts": T0 + k, "source": "crm",
                              "ids": {"member": f"member{m}", "tmall": f"138{m:04}{k:04}"}}
                             for m in range(members) for k in range(first, first + n)])

    def accounts(self, members=10):
        return [len(self.cluster.json("get", f"member:member{m}")["identities"]["tmall"]) for m in range(members)]

    def restart_all(self):
        """kill -9: nothing is in a checkpoint, so that the whole log is applied again."""
        for i in (1, 2, 3):
            self.cluster.kill(f"node-{i}")
        for i in (1, 2, 3):
            self.cluster.start_node(i)
        self.cluster.wait_serving()

    def test_limits_count_from_their_change_on(self):
        self.meet(0, 7)
        self.assertEqual(self.accounts(), [5] * 10)
        self.edit("{name: tmall, limit: 5}", "{name: tmall, limit: 7}")
        self.restart_all()  # the files say 7, the log says 5
        self.assertEqual(self.accounts(), [5] * 10)
        self.assertIn("schema_mismatch", self.cluster.log("node-1"))
        self.assertIn("a person may hold 7, not 5", self.apply())
        self.meet(7, 3)
        self.assertEqual(self.accounts(), [7] * 10)
        people = self.cluster.count("true")
        self.edit("{name: tmall, limit: 7}", "{name: tmall, limit: 1}")
        self.assertIn("keep them", self.apply())
        self.meet(10, 1)
        self.restart_all()
        self.assertEqual(self.accounts(), [7] * 10)
        self.assertGreaterEqual(self.cluster.count("true"), people)
        self.assertIn("matches the schema in force", self.cluster.ctl("schema", "diff").stdout)

    def test_fields_in_any_order_are_no_change(self):
        self.edit("{amount: number, category: enum}", "{category: enum, amount: number}")
        self.edit("max_per_profile: 200", "max_per_profile: 300")
        said = self.cluster.ctl("schema", "diff").stdout
        self.assertIn("300", said)
        self.assertNotRegex(said, "fields or metrics|rebuilt")

    def test_change_of_meaning_is_refused(self):
        self.cluster.events([{"message_id": "a", "ts": T0, "source": "tmall", "ids": {"member": "a"},
                              "traits": {"city": "上海", "birth": "1990-01-01"}},
                             {"message_id": "b", "ts": T0, "source": "crm", "ids": {"member": "a"}, "traits": {"birth": "1980-01-01"}}])
        self.edit("{name: city, type: enum, merge: latest}", "{name: city, type: enum, merge: first}")
        out = self.cluster.ctl("schema", "apply", "--yes", check=False)
        self.assertEqual(out.returncode, 1)
        self.assertIn("refused without --convert: trait city: 'merge' changes", out.stdout)
        self.edit("  - {name: city, type: enum, merge: first}\n", "")
        out = self.cluster.ctl("schema", "apply", "--yes", check=False)
        self.assertIn("somebody has it: 1 (exists(city))", out.stdout)
        self.edit("traits:\n", "traits:\n  - {name: city, type: enum, merge: latest}\n  - {name: shoe, type: number}\n")
        self.edit("sources: [crm, tmall]", "sources: [tmall, crm]")
        self.assertEqual(self.cluster.json("get", "member:a")["traits"]["birth"], "1980-01-01")
        self.assertIn("ranking of its sources", self.apply())
        self.assertEqual(self.cluster.json("get", "member:a")["traits"]["birth"], "1990-01-01")
        self.assertEqual(self.cluster.count("birth < 1985-01-01"), 0)
        self.assertEqual(self.cluster.count("birth >= 1985-01-01 and city = \"上海\""), 1)
        self.cluster.events([{"message_id": "c", "ts": T0, "source": "crm", "ids": {"member": "b"}, "traits": {"shoe": 42}}])
        self.assertEqual(self.cluster.count("shoe = 42"), 1)

    @threaded
    def test_a_conversion_keeps_stored_values(self):
        def say(member, at, city, source="app"):
            self.cluster.events([{"message_id": f"{at}", "ts": T0 + at, "source": source, "ids": {"member": member},
                                  "traits": {"city": city}}])

        def expect(**cities):
            """In the profiles and in the segment index."""
            self.assertEqual({m: self.cluster.json("get", f"member:{m}")["traits"].get("city") for m in cities}, cities)
            groups = self.cluster.json("breakdown", "true", "--by", "city")["groups"]
            self.assertCountEqual([g["value"] for g in groups for _ in range(g["count"])], cities.values())

        for member in "abc":
            say(member, 10, "old")
        self.edit("city, type: enum, merge: latest", "city, type: enum, merge: first")
        self.apply("--convert")
        expect(a="old", b="old", c="old")
        say("a", 20, "later")
        say("b", 5, "earlier")
        expect(a="old", b="earlier", c="old")
        self.edit("merge: first", "merge: source_priority, sources: [crm]")
        self.apply("--convert")
        say("b", 1, "crm's", "crm")
        say("c", 30, None)
        expect(a="later", b="crm's", c=None)
        self.restart_all()
        expect(a="later", b="crm's", c=None)
        self.edit("merge: source_priority, sources: [crm]}", "merge: latest}")
        self.apply("--convert")
        expect(a="later", b="old", c=None)

    def test_a_rebuild_of_many_steps_runs_beside_writes(self):
        def say(members, at, city):
            self.cluster.events([{"message_id": f"{m}-{at}", "ts": T0 + at, "ids": {"member": f"m{m}"},
                                  "traits": {"city": city}} for m in members])

        say(range(6000), 10, "old")
        self.edit("city, type: enum, merge: latest", "city, type: enum, merge: first")
        self.apply("--convert")
        say(range(0, 9000, 3), 5, "earlier")
        for _ in range(2):
            self.assertEqual([self.cluster.count(f"city = {city}") for city in ("old", "earlier")], [4000, 3000])
            self.restart_all()
        self.cluster.ctl("check")

    def test_a_router_with_another_file_goes_by_the_log(self):
        self.edit("timezone: Asia/Shanghai", "timezone: America/Los_Angeles\nstrict: true\nearliest: 2024-01-01")
        self.edit("  purchase:", "  visit:")
        self.cluster.kill("router-1")
        self.cluster.start_router(1)
        self.cluster.events([{"ts": "2023-11-15 06:13:20", "ids": {"member": "a"}, "event": {"name": "purchase", "amount": "5"}}])
        self.assertEqual(self.cluster.json("get", "member:a")["metrics"]["purchase"]["last"], T0)
        self.assertEqual(self.cluster.count("last(purchase) = 2023-11-15"), 1)
        self.assertIn("refused: timezone cannot change", self.cluster.ctl("schema", "diff", check=False).stdout)

    def test_tills_number_their_own_receipts(self):
        self.edit("traits:\n", 'own_message_ids: ["till-*"]\ntraits:\n')
        self.assertIn("do not repeat old imports", self.apply())
        self.cluster.events([{"message_id": "1001", "ts": ts, "source": source, "ids": {"member": "a"}, "add": {"points": points}}
                             for source, ts, points in 2 * [("till-1", T0, 1), ("till-2", T0, 10), ("till-1", T0 + 86400000, 100)]])
        self.assertEqual(self.cluster.count("points = 111"), 1)


class AuthorityAwayTest(ClusterTest):
    options = {"nodes": 2, "shards": 2}

    def test_a_new_router_gets_the_schema_of_any_shard(self):
        c = self.cluster
        self.assertEqual(c.count("true"), 0)  # both shards have the schema now
        c.kill(f"node-{c.json('status')['shards'][0]['leader']}")
        c.kill("router-1")
        c.start_router(1)
        events = [{"ids": {"member": f"m{i}"}} for i in range(20)]
        c.wait(lambda: json.loads(c.events(events, deadline=("--deadline", "2000", "--json"), check=False).stdout)["accepted"],
               "the shard that is left takes events")
        unlisted = c.events(events, deadline=("--deadline", "2000", "--json"), check=False)
        self.assertIn("this import cannot be undone", unlisted.stderr)
        self.assertIsNone(json.loads(unlisted.stdout)["import"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
