"""`check` compares the shards with each other, and `fix` mends them."""
import json
import os
import shutil
import unittest

from harness import PATIENT, Cluster
from marks import heavy, long_form, unsanitized


def people(ns, n):
    return [{"message_id": f"{ns}-{i}", "ids": {ns: f"{ns}-{i}"}, "counters": {"growth": 10}} for i in range(n)]


def node_of(one_id):
    """Of two shards on two nodes."""
    return 1 + (int(one_id, 16) >> 10) % 16384 // 8192


def links(n):
    return [{"message_id": f"link-{i}", "ids": {"member": f"member-{i}", "openid": f"openid-{i}"}} for i in range(n)]


class Base(unittest.TestCase):
    def start(self, **options):
        self.c = Cluster(**options).start()
        self.addCleanup(self.c.stop)
        return self.c

    def check(self, status=0, **options):
        out = self.c.ctl("check", "--json", *PATIENT, check=False, **options)
        self.assertEqual(out.returncode, status, out.stdout[:2000] + out.stderr)
        return json.loads(out.stdout)

    def settle(self):
        self.c.wait(lambda: not any(s["merging"] for s in self.c.stats()["shards"]), "no merge is open")

    def totals(self):
        """People, and the sum of their counter."""
        self.settle()
        rows = [json.loads(line) for line in self.c.ctl("export", "true", "--fields", "growth").stdout.splitlines()]
        return len(rows), sum(row.get("growth") or 0 for row in rows)

    def link_and_put_back(self, n):
        """Node 2 loses all merges. Returns the One-ID that each identity had before them."""
        c = self.c
        folder = os.path.join(c.folder, "data", "node-2")
        c.events(people("member", n))  # older, so they win
        c.events(people("openid", n))
        keys = [f"{ns}:{ns}-{i}" for i in range(n) for ns in ("member", "openid")]
        answers = c.ctl("get", "-", "--json", *PATIENT, data="\n".join(keys) + "\n").stdout.splitlines()
        c.terminate("node-2")
        shutil.copytree(folder, folder + ".early")
        c.start_node(2)
        c.wait_serving()
        c.events(links(n))
        self.assertEqual(self.totals(), (n, 20 * n))
        c.terminate(*c.processes)
        shutil.rmtree(folder)
        os.rename(folder + ".early", folder)
        c.start()
        return {key: json.loads(answer)["one_id"] for key, answer in zip(keys, answers)}

    def mend_uneven_copies(self, n):
        c = self.start(nodes=2, shards=2)
        one_ids = self.link_and_put_back(n)
        self.assertGreater(self.totals()[0], n)

        found = self.check(status=1)
        self.assertFalse(found["ok"])
        self.assertNotIn("cross_check_left_out", found)
        kinds = {text.split(": ")[1] for text in found["findings"] if text.startswith("across shards: ")}
        self.assertIn("freeze_lost", kinds)
        self.assertNotRegex(json.dumps(found), "member-|openid-")
        self.assertIn("oneidctl fix", c.ctl("check", check=False).stdout)

        fixed = c.json("fix", *PATIENT)
        self.assertTrue(fixed["ok"] and all(m["mended"] for m in fixed["mended"]))
        self.assertEqual(self.check()["findings"], [])
        self.assertNotIn("mended", c.json("fix"))
        self.assertNotRegex(c.log("router-1"), "member-|openid-")

        # Exactly the profiles that had merged from node 1 into one of node 2 are gone, and they are listed.
        gone = {f"{m['namespace']}:{m['value']}" for m in fixed["mended"] if m["lost"] and "value" in m}
        self.assertEqual({one_ids[key] for key in gone},
                         {m["one_id"] for m in fixed["mended"] if m["kind"] == "merge_lost" and m["lost"]})
        self.assertEqual(gone, {f"openid:openid-{i}" for i in range(n) if node_of(one_ids[f"openid:openid-{i}"]) == 1
                                and node_of(one_ids[f"member:member-{i}"]) == 2})
        self.assertTrue(gone)
        c.events(links(n))
        self.assertEqual(self.totals(), (n, 20 * n - 10 * len(gone)))
        self.assertEqual(c.json("count", "true")["in_flight_merges"], 0)
        c.events(people("member", n) + people("openid", n))
        self.assertEqual(self.totals(), (n, 20 * n))
        self.check()


class UnevenCopiesTest(Base):
    def test_a_folder_that_was_put_back_is_found_and_mended(self):
        self.mend_uneven_copies(100)


@unsanitized
@heavy
@long_form
class CrossCheckLongTest(Base):
    def test_a_shard_that_is_away_leaves_it_out(self):
        c = self.start(nodes=2, shards=2)
        c.kill("node-2")
        found = json.loads(c.ctl("check", "--json", "--deadline", "1000", check=False).stdout)
        self.assertTrue(found["partial"])
        self.assertEqual(found["cross_check_left_out"], "a shard does not answer")

    def test_many_mends_come_in_pages(self):
        self.mend_uneven_copies(2500)

    def test_a_large_shard_sends_its_sums_as_a_table(self):
        c = self.start(nodes=1, shards=1)
        c.events([{"ids": {"order": [f"order{i}x{k}" for k in range(50)]}} for i in range(1100)])
        self.assertEqual(c.stats()["shards"][0]["identities"], 55000)
        self.assertNotIn("cross_check_left_out", self.check())

    def test_a_busy_cluster_has_no_findings(self):
        c = self.start(nodes=3, shards=6, routers=2, replicas=3)
        path = os.path.join(c.folder, "events.jsonl")
        n = 100000
        with open(path, "w", encoding="utf-8") as f:
            for i in range(n):
                for e in ({"ids": {"member": f"member-{i}"}}, {"ids": {"openid": f"openid-{i}"}},
                          {"ids": {"member": f"member-{i // 2}", "openid": f"openid-{i}", "tmall": f"tmall-{i}"}}):
                    print(json.dumps({"message_id": f"{i}-{len(e['ids'])}-{min(e['ids'])}", **e}), file=f)
        importer = c.importer(path, "--in-flight", "16")
        self.addCleanup(importer.communicate)
        self.addCleanup(importer.kill)
        for k in range(0, 30, 3):
            c.ctl("unlink", f"member:member-{k}", f"openid:openid-{2 * k}", "--yes", router=1, check=False)
            c.ctl("erase", f"member:member-{k + 1}", "--yes", router=1, check=False)
            c.kill("router-2")
            c.start_router(2)
            found = json.loads(c.ctl("check", "--json", *PATIENT, router=1, check=False).stdout)
            self.assertEqual((found["findings"], found.get("cross_check_left_out")), ([], None))


if __name__ == "__main__":
    unittest.main()
