"""Senders at the seams: balances beside orders, restricted sources, feeds, and leave-outs that a restore takes back."""
import json
import pathlib
import re
import unittest

from automating import GIFT, AutomatedCluster, message
from feeding import Feed, now
from harness import ALL_RIGHTS, KEY, PATIENT, WAIT_S, SharedClusterTest
from kafka_broker import Broker, needs_kafka
from test_gateway_imports import TYPE, form
from test_seams_audit import stalled_export
from test_seams_imports import BALANCES, MEMBERS, ORDERS, SCHEMA, SPENDS, await_count, points, table, welcome
from test_seams_restore import RestoreCase

MASKED = "mask: [city], write: [member, openid, city, points, consent:marketing, event:order]"


class TableTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1,
               "schema": SCHEMA + "  signup: {metrics: [count], keep_days: 9}\n",
               "sources": {"test": (KEY, ALL_RIGHTS), "masked": ("masked", "import, read", None, MASKED)}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        welcome(cls.cluster, "has(openid)")

    def post(self, path="", key="masked", **fields):
        return self.cluster.http("POST", f"/v1/imports{path}", form(backfill="false", **fields), key, TYPE)

    def test_a_balance_is_not_added_to_the_points_of_its_own_order(self):
        table(self.cluster, f"card,city,at,paid,no,total\nbuyer,x,{now()},300,Q1,300\n",
              ORDERS % ", no: field order_no, total: balance points")
        self.assertEqual(points(self.cluster, "buyer"), [300])

    def test_an_event_that_earns_nothing_keeps_the_balance_beside_the_gift(self):
        text = "card,wx,city,points,at\n" + "".join(f"s{i},s{i},signed,8000,{now()}\n" for i in range(1000))
        table(self.cluster, text, "event: signup\nkey: [card]\n" + MEMBERS.replace("}", ", at: time}"))
        await_count(self.cluster, "city = signed and points = 8100", 1000)

    def test_a_sender_of_a_hidden_trait_keeps_the_balances_beside_the_gifts(self):
        text = "card,wx,city,points,ok\n" + "".join(f"h{i},h{i},hidden,8000,yes\n" for i in range(200))
        self.post(file=text, mapping=MEMBERS.replace("}", ", ok: consent marketing.sms}"))
        await_count(self.cluster, "city = hidden and consent(marketing.sms) and points = 8100", 200)

    def test_the_guess_of_a_restricted_source_skips_spent_points(self):
        text = f"订单号,会员号,支付时间,实付金额,使用积分\nA1,g1,{now()},30,0\nA2,g2,{now()},40,5\n"
        self.assertIn("spend points", self.post("/preview", KEY, file=text).json["mapping"])
        mapping = self.post("/preview", file=text).json["mapping"]
        self.assertRegex(mapping, "使用积分.*skip.*without restrictions")
        self.post(file=text, mapping=mapping)
        self.assertEqual(points(self.cluster, "g1", "g2"), [30, 40])

    def test_a_restricted_source_is_stopped_before_the_first_row_of_spends(self):
        text = f"card,city,at,paid,no,used\nstopped,stopped,{now()},10,Z1,\n"
        self.assertIn(b"skip the column 'used'", self.post("/preview", file=text, mapping=SPENDS).body)
        self.assertEqual(self.post(file=text, mapping=SPENDS).status, 403)
        self.assertEqual(self.cluster.count("city = stopped"), 0)


@needs_kafka
class FeedTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def feed(self, *args, **keys):
        broker = Broker()
        self.addCleanup(broker.close)
        feed = Feed(self.cluster, broker, *args, **keys)
        self.addCleanup(feed.stop)
        return feed

    def test_a_renamed_feed_does_not_apply_its_rows_again(self):
        old = self.feed("before", "events")
        old.send([{"ids": {"member": "renamed"}, "counters": {"points": 1}}])
        old.start().settle()
        old.stop()
        file = pathlib.Path(self.cluster.file)
        file.write_text(re.sub(f'.*"name": "{old.name}".*\n', "", file.read_text("utf-8")), "utf-8")
        new = Feed(self.cluster, old.broker, "after", "events", reads=old.topic).start()
        self.addCleanup(new.stop)
        self.cluster.wait(lambda: f"'{old.name}' has read this topic" in new.log(), "the feed names the former one")
        self.assertEqual((new.metric("partitions"), points(self.cluster, "renamed")), (0, [1]))
        self.assertEqual(new.run("--new-key").returncode, 0)
        new.settle()

    def test_only_a_feed_without_offsets_says_that_it_begins_now(self):
        feed = self.feed("now", "events", **{"from": "now"})
        gift = {"ids": {"member": "now"}, "counters": {"points": 1}}
        feed.send([gift] * 5)
        feed.start().settle()
        self.cluster.wait(lambda: "feed_begins_now" in feed.log(), "the feed says that it skips")
        feed.stop()
        feed.send([gift] * 2)
        feed.start(2).settle()
        self.assertEqual(points(self.cluster, "now"), [2])
        self.assertNotIn("feed_begins_now", feed.log(2))


class ExportTest(SharedClusterTest):
    options = FeedTest.options

    def test_an_export_warns_of_an_undo_and_a_merge_within_it(self):
        """The orders overfill the pipe, so the export cannot end before they are read."""
        c = self.cluster
        c.events([message(f"member:m{i}", event={"name": "order", "order_no": f"{i:x>50}", "amount": 1})
                  for i in range(3000)])
        wrong = json.loads(table(c, "card,points\nwrong,1\n", BALANCES, "--json").stdout)["import"]["id"]
        for i, undoes in enumerate((True, False)):
            c.events([message(f"openid:o{i}")])
            export = stalled_export(self, c, "true", "--history", "order")
            if undoes:
                c.ctl("import", "undo", wrong, "--yes", *PATIENT)
            c.events([message(f"member:m{i}", f"openid:o{i}")])
            said = export.communicate(timeout=WAIT_S)[1].decode()
            self.assertEqual("undone during the export" in said, undoes, said)


class LeaveOutTest(RestoreCase):
    def test_people_who_were_left_out_after_the_restored_time_get_nothing(self):
        c = AutomatedCluster()
        self.addCleanup(c.stop)
        c.start().ctl("segment", "define", "cities", "city = a", *PATIENT)
        c.ctl("segment", "define", "vips", "segment(cities)", *PATIENT)
        c.define("vip", "segment(vips)", [GIFT], since="now")
        c.define("other", "city = c", [GIFT], since="now")
        c.send([f"member:m{i}" for i in range(20)], traits={"city": "b"})
        c.define("flood", "city = d", [GIFT], since="now")
        c.wait(lambda: all(c.state(name)["state"] == "running" for name in ("vip", "other", "flood")), "all have begun")
        cut = self.back_up(c)
        c.ctl("segment", "define", "cities", "city in (a, b)", "--leave-out", *PATIENT)
        c.automation("pause", "flood")
        c.send(["member:flooded"], traits={"city": "d"})
        c.automation("resume", "flood", "--leave-out")
        table(c, "card,city\nold,c\n", "columns: {card: id member, city: trait city}", "--backfill")
        self.back_up(c)
        self.go_back(c, "--at", cut)

        left = {task["kind"]: task["text"] for task in self.resume(c, "--yes", "--hold")["left"]}
        self.assertEqual(re.findall(r"Pausing the automation (\w+): .*--leave-out", self.said), ["flood", "vip"])
        self.assertRegex(left["resend"], "--backfill.*--as-of")
        c.automation("resume", "vip", "--leave-out")
        self.assertEqual(self.resume(c, "--release")["due"], 0)
        c.send(["member:new"], traits={"city": "b"})
        c.wait_records("vip", 21)
        self.assertEqual(c.count("points > 0"), 1)


if __name__ == "__main__":
    unittest.main()
