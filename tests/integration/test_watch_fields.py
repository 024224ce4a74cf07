"""A watch on fields through oneidctl, a stream and a webhook: every channel shows the same balance."""
import json
import os
import shutil
import time
import unittest

from harness import KEY, PATIENT, Cluster
from marks import heavy, long_form, promise, unsanitized
from test_push import SECRET, Receiver, Stream
from test_restore import ArchiveCase
from test_watch import event

SOURCES = {"test": (KEY, "write, read, watch, define"),
           "till": ("till-key", "read, watch", None, "fields: [points], watch: [points, tier, city]"),
           "screen": ("screen-key", "read, watch", None, "fields: [points]"),
           "blind": ("blind-key", "watch")}


def earn(member, points, **ids):
    return event(ids={"member": member, **ids} if member else ids, add={"points": points})


def replay(changes):
    held = {}
    for one_id, values in changes:
        held[one_id] = values
    return {one_id: values for one_id, values in held.items() if values}


class FieldWatchCase(unittest.TestCase):
    def start(self, **more):
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        hook = {"name": "crm", "fields": ["points", "tier"], "url": self.receiver.url, "secret_file": "secret",
                "ids": ["member"], "from": "start", **more}
        c = self.cluster = Cluster(nodes=1, shards=3, gateways=1, secure=True, sources=SOURCES,
                                   sections=f"webhooks: {json.dumps([hook])}")
        self.addCleanup(c.stop)
        with open(os.path.join(c.folder, "secret"), "w", encoding="ascii") as f:
            f.write(SECRET)
        c.start()
        c.ctl("trait", "define", "tier", "case points >= 100: gold, points >= 10: silver")
        return c

    def stream(self, query, key=KEY):
        stream = Stream(self.cluster.gateway_ports[0], "/v1/watch?" + query, key)
        self.addCleanup(stream.close)
        return stream

    def watch(self, *args):
        cursor = os.path.join(self.cluster.folder, "cursor")
        out = self.cluster.ctl("watch", "--fields", "tier,points", "--once", "--json", "--cursor-file", cursor, *args)
        return [e for e in map(json.loads, out.stdout.splitlines()) if "event" in e]

    def posted(self):
        with self.receiver.lock:
            return [json.loads(body) for _, _, body in self.receiver.posts]


class FieldWatchTest(FieldWatchCase):
    @promise("measures")
    def test_every_channel_gets_the_same_values(self):
        c = self.start()
        c.events([earn("anna", 5), earn(None, 7, tmall="t-anna"), earn("bo", 60), event(ids={"device": "visitor"})])
        told = self.watch("--from", "start")
        self.assertCountEqual([e["values"]["points"] for e in told], [5, 7, 60])
        stream = self.stream("fields=points,tier&from=start", "till-key")
        stream.read_until(lambda: len(stream.events) == 3)

        c.events([earn("anna", 1, tmall="t-anna")])
        c.ctl("trait", "define", "tier", "case points >= 50: gold, points >= 10: silver")
        anna, bo = (c.json("get", f"member:{name}")["one_id"] for name in ("anna", "bo"))
        truth = {anna: {"points": 13, "tier": "silver"}, bo: {"points": 60, "tier": "gold"}}
        stream.read_until(lambda: replay((e["one_id"], e.get("values")) for e in stream.events) == truth)
        c.wait(lambda: replay((p["userId"], p.get("traits")) for p in self.posted()) == truth, "the webhook has all")
        last = [p for p in self.posted() if p["userId"] == anna][-1]
        self.assertEqual((last["type"], last["context"]["externalIds"][0]["id"]), ("identify", "anna"))

        c.kill("node-1")
        c.start_node(1)
        c.wait_serving()
        told += self.watch("--ids", "member")
        self.assertEqual(replay((e["one_id"], e.get("values")) for e in told), truth)
        gone, = (e for e in told if e["event"] == "gone")
        self.assertEqual((gone["cause"], gone["to_one_id"], gone["ids"]), ("merge", anna, {"member": []}))
        self.assertIn(f"changed  {bo}  tier=gold  points=60\n",
                      c.ctl("watch", "--fields", "tier,points", "--from", "start", "--once").stdout)
        self.check_refusals(stream)

    def check_refusals(self, stream):
        c = self.cluster
        for key, fields, status in (("till-key", "city", 403), ("screen-key", "points", 403),
                                    ("blind-key", "points", 403), (KEY, "pionts", 400), (KEY, "", 400),
                                    (KEY, "count(order,30d)", 400), (KEY, f"points&from={stream.id}", 400)):
            self.assertEqual(self.stream(f"fields={fields}", key).status, status, (key, fields))
        self.assertIn("field 'pionts'", c.ctl("watch", "--fields", "pionts", check=False).stderr)
        self.assertEqual(c.ctl("watch", "vips", "--fields", "points", check=False).returncode, 2)

        c.ctl("trait", "define", "tier", "case growth >= 0: secret")
        self.assertNotIn(b"secret", stream.answer.read())
        self.assertEqual(self.stream("fields=points,tier", "till-key").status, 403)

        c.terminate("gateway-1")
        c.ctl("watch", "--fields", "points,tier", "--stop")
        resumed = c.ctl("watch", "--fields", "points,tier", "--once", "--cursor-file", os.path.join(c.folder, "cursor"),
                        check=False)
        self.assertIn("begin again with --from start", resumed.stderr)


@unsanitized
@heavy
@long_form
class FieldWatchLongTest(FieldWatchCase):
    def test_a_change_that_was_set_aside_is_sent_again_with_its_values(self):
        c = self.start(set_aside=2, fields=["points", "tier", "level", "orders", "rich"])
        c.ctl("trait", "define", "orders", "count(order, 30d)")
        c.ctl("trait", "define", "rich", "points > 5")
        self.receiver.refuses = ["anna"]
        c.events([earn("anna", 20)])

        def aside():
            c.events([earn("bo", 1)])
            return c.json("webhook", "aside", "crm")["set_aside"]

        c.wait(aside, "it is set aside")
        self.assertEqual([a["event"] for a in aside()], ["changed"])
        self.receiver.refuses = []
        c.ctl("webhook", "resend", "crm")
        c.wait(lambda: not aside(), "it is accepted")
        first, *_, last = (p for p in self.posted() if p["context"]["externalIds"][0]["id"] == "anna")
        self.assertEqual(first["traits"],
                         {"points": 20, "tier": "silver", "level": None, "orders": 0, "rich": 1})
        self.assertEqual((last["messageId"], last["traits"]), (first["messageId"], first["traits"]))

    def test_an_abandoned_visit_enters_without_an_event(self):
        c = self.start()
        c.ctl("segment", "define", "left",
              "last(purchase) between 24h ago and 1min ago and not last(order) >= last(purchase)")
        cursor = os.path.join(c.folder, "cursor")
        c.ctl("watch", "left", "--once", "--cursor-file", cursor)
        ts = int(time.time() - 58) * 1000
        c.events([event(ids={"member": m}, ts=ts, event={"name": "purchase"}) for m in ("anna", "bo")])
        c.events([event(ids={"member": "bo"}, event={"name": "order"})])
        c.wait(lambda: "enter" in c.ctl("watch", "left", "--once", "--cursor-file", cursor).stdout, "she enters")
        c.wait(lambda: c.count("segment(left)") == 1, "the count agrees")


class Mirror:
    """Follows points and tier with one cursor."""

    def __init__(self, cluster):
        self.cluster, self.told = cluster, []
        self.cursor = os.path.join(cluster.folder, "cursor")

    def read(self, *args):
        out = self.cluster.ctl("watch", "--fields", "points,tier", "--once", "--json", "--cursor-file", self.cursor,
                               *args)
        self.told += [e for e in map(json.loads, out.stdout.splitlines()) if "event" in e]

    def catch_up(self):
        out = self.cluster.ctl("export", "true", "--fields", "points,tier", *PATIENT)
        rows = map(json.loads, out.stdout.splitlines())
        truth = {row["one_id"]: {"points": row["points"], "tier": row.get("tier")} for row in rows}

        def has_all():
            self.read()
            return replay((e["one_id"], e.get("values")) for e in self.told) == truth

        self.cluster.wait(has_all, "the watch has all changes")

    def positions(self):
        return sorted((e["shard"], e["log_index"], e["one_id"]) for e in self.told)


def earn_and_merge(c, step):
    """The second identity's profile joins its member a step later."""
    c.events([earn(f"m{p}", 3) for p in range(12)] + [earn(None, 1, tmall=f"t{step}-{p}") for p in range(4)]
             + [earn(f"m{p}", 1, tmall=f"t{step - 1}-{p}") for p in range(4)])


@unsanitized
@heavy
@long_form
class LifeLongTest(ArchiveCase):
    def begin(self, c):
        c.ctl("trait", "define", "tier", "case points >= 10: gold, count(order, 30d) = 0: idle")
        earn_and_merge(c, 0)
        mirror = Mirror(c)
        mirror.read("--from", "start")
        return mirror

    def test_all_replicas_have_the_same_positions(self):
        c = self.new_cluster(nodes=3, shards=3, replicas=3).start()
        c.wait(lambda: c.ctl("check", "--quick", check=False).returncode == 0, "all replicas are there")
        first = self.begin(c)
        first.catch_up()
        start = shutil.copy(first.cursor, first.cursor + ".start")
        listed = len(first.told)
        for node in (1, 2, 3):
            c.kill(f"node-{node}")
            earn_and_merge(c, node)
            first.catch_up()
            again = Mirror(c)
            again.cursor, again.told = shutil.copy(start, start + ".again"), first.told[:listed]

            def agree(again=again):
                first.read()
                again.read()
                return again.positions() == first.positions()

            c.wait(agree, "the new leaders repeat what the old ones told")
            c.start_node(node)
            c.wait(lambda: c.ctl("check", "--quick", check=False).returncode == 0, "it has caught up")
        self.assertEqual(len(set(first.positions())), len(first.told))
        self.assertGreaterEqual(sum(e.get("cause") == "merge" for e in first.told), 2 * 3 * 4)

    def test_a_restore_ends_the_cursors_and_the_watch_goes_on(self):
        c = self.new_cluster(nodes=1, shards=2, folder=self.top).start()
        old = self.begin(c)
        self.backup(c, "run")
        earn_and_merge(c, 1)
        old.catch_up()
        self.backup(c, "run")
        self.wipe(c)
        shutil.rmtree(os.path.join(c.folder, "data"))
        self.restore(c)
        c.start()
        with self.assertRaisesRegex(AssertionError, "--from start"):
            old.read()
        os.remove(old.cursor)
        mirror = Mirror(c)
        mirror.read("--from", "start")
        earn_and_merge(c, 2)
        mirror.catch_up()
        self.assert_clean(c)


if __name__ == "__main__":
    unittest.main(verbosity=2)
