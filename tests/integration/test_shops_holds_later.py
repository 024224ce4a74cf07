"""Row holds in a shop's second year: repeated exports and snapshots, rewritten items, and tables beside them."""
import contextlib
import json
import pathlib
import unittest

from binlog import TEXT, Debezium, Table, ms_of
from feeding import Feed
from harness import PATIENT, SharedClusterTest
from kafka_broker import Broker, needs_kafka
from test_shops_holds import DB, ITEMS, JOIN, ORDERS, SCHEMA, Importing, T, at, basket, both_items, item, order

REDEEMED = Table("redeemed", {"id": TEXT, "buyer": TEXT, "used": "bigint"})
REDEEM = "columns: {id: message_id, buyer: id member, used: spend points}\n"
REFUND = """event: order
columns: {id: refund, sn: field order_no, buyer: id member, paid: time, amount: field amount}
"""


def emptied(name):
    return [m for row in both_items(name) for m in DB.delete(ITEMS, at(100), row)]


class LaterTest(Importing, SharedClusterTest):
    """Each case has people of its own."""

    options = {"nodes": 1, "shards": 2, "gateways": 1,
               "schema": SCHEMA.replace("limit: 3", "limit: 1, over_limit: newest")}

    def setUp(self):
        self.folder, self.ctl = pathlib.Path(self.cluster.folder), self.cluster.ctl

    def counters(self, name):
        counters = self.cluster.json("get", f"member:{name}", *PATIENT)["counters"]
        return counters.get("points", 0), counters.get("bonus", 0)

    def feed(self, name, form, tables, messages):
        """All messages are there before it starts, so that they share a batch."""
        feed = Feed(self.cluster, self.enterContext(contextlib.closing(Broker())), name, form, tables)
        feed.send(messages)
        self.addCleanup(feed.start().stop)
        self.cluster.wait(lambda: "feed_stopped" in feed.log() or feed.committed() == [len(messages)], "it has read")
        self.assertNotIn("feed_stopped", feed.log())
        return feed

    def test_items_that_are_deleted_and_inserted_again_keep_their_points(self):
        self.send(basket("orm"))
        self.send(basket("orm2", buyer="orm", paid=at(1)))
        self.send(emptied("orm"))
        self.send(DB.insert(ITEMS, at(100), item("orm", 220, id="1"), item("orm", 80, id="2")))
        self.assertEqual(self.counters("orm"), (600, 300))

    def test_deleting_the_last_items_removes_the_lines(self):
        self.send(basket("bare"))
        self.send(emptied("bare"))
        self.assertEqual(self.counters("bare"), (0, 0))

    def test_rewritten_items_are_told_if_deletes_are_skipped(self):
        mapping = JOIN + "keep_deleted: true\n"
        self.send(basket("kept") + basket("archived"), mapping)
        rewrite = DB.delete(ITEMS, at(100), item("kept", 80)) + DB.insert(ITEMS, at(100), item("kept", 80, id="3"))
        for messages in rewrite, rewrite[::-1]:
            self.assertEqual(self.send(messages, mapping).get("waits"), 1)
        self.export([order("kept")], [item("kept", 220), item("kept", 80, id="3")], 200, mapping)
        self.assert_lines("kept", 220, 80)
        rows = both_items("archived")
        self.assertNotIn("waits", self.send(basket("archived")
                                            + DB.insert(ITEMS._replace(name="order_item_old"), at(100), *rows)
                                            + emptied("archived"), mapping))
        self.assert_lines("archived", 220, 80)

    def test_an_old_export_again_undoes_no_change(self):
        names = "again1", "again2", "again3"
        files = [order(name, used=10) for name in names], both_items(*names)
        self.export(*files)
        self.send(DB.delete(ITEMS, at(20), item("again1", 80)) + DB.update(ORDERS, at(20), files[0][1], status=4)
                  + DB.update(ORDERS, at(20), files[0][2], buyer="again4"))
        self.export(*files)
        self.assertEqual([self.counters(name)[0] for name in (*names, "again4")], [210, 0, 0, 290])

    def test_a_replay_gives_no_old_order_to_an_erased_buyer_who_is_back(self):
        self.send(basket("back"))
        self.ctl("erase", "member:back", "--yes", *PATIENT)
        self.ctl("import", "-", *PATIENT, data=json.dumps({"message_id": "back", "ids": {"member": "back"}}))
        self.send(basket("back2", buyer="back", paid=at(3700)))
        self.run_import(basket("back"), check=False)
        self.assertEqual(list(self.standing("back")), ["SO-back2"])

    @needs_kafka
    def test_a_spend_and_a_refund_follow_the_held_order_before_them(self):
        names = [f"spender{i}" for i in range(3)]
        messages = [m for name in names for m in basket(name)
                    + DB.insert(ORDERS._replace(name="refunds"), T, order(name, amount=30))
                    + DB.insert(REDEEMED, T, *({"id": f"{name}{k}", "buyer": name, "used": 100} for k in range(2)))]
        feed = self.feed("spends", "canal", {"order_*": JOIN, "redeemed": REDEEM, "refunds": REFUND}, messages)
        self.assertEqual([self.counters(name)[0] for name in names], [70] * 3)
        self.assertNotIn("feed_doubt", feed.log())

    @needs_kafka
    def test_a_phone_changes_hands_after_a_held_order(self):
        members, old, new = Table("members", {"id": TEXT, "mobile": TEXT}), "13900078201", "13900078202"
        giver = {"id": "giver", "mobile": old}
        mapping = "columns: {id: id member, mobile: id phone}\ncurrent: [phone]\n"
        self.feed("phones", "canal", {"order_*": JOIN, "members": mapping},
                  DB.insert(members, at(-9), giver) + basket("giver", mobile=old)
                  + basket("guest", buyer="", mobile=old) + DB.update(members, at(5), giver, mobile=new)
                  + DB.insert(members, at(9), {"id": "taker", "mobile": old}))
        self.assertEqual((sorted(self.standing("giver")), self.standing("taker")), (["SO-giver", "SO-guest"], {}))

    @needs_kafka
    def test_a_phone_changes_hands_after_the_spends_under_it(self):
        members, old, new = Table("members", {"id": TEXT, "mobile": TEXT}), "13900078203", "13900078204"
        known = {"message_id": "mover", "ts": ms_of(at(-9)), "ids": {"member": "mover", "phone": old},
                 "add": {"points": 100}}
        self.ctl("import", "-", *PATIENT, data=json.dumps(known))
        self.feed("moves", "canal", {"redeemed": REDEEM.replace("id member", "id phone"),
                                     "members": "columns: {id: id member, mobile: id phone}\ncurrent: [phone]\n"},
                  DB.insert(REDEEMED, T, *({"id": f"mover{k}", "buyer": old, "used": 1} for k in range(30)))
                  + DB.update(members, at(5), {"id": "mover", "mobile": old}, mobile=new))
        mover = self.cluster.json("get", "member:mover", *PATIENT)
        self.assertEqual((mover["identities"]["phone"], mover["counters"]["points"]), ([new], 70))

    @needs_kafka
    def test_a_snapshot_of_the_orders_alone_does_not_know_their_items(self):
        db = Debezium()
        self.send(basket("alone"), JOIN.replace("hold: shop", "hold: earlier"))
        feed = self.feed("alone", "debezium", {"order_*": JOIN},
                         db.snapshot(ORDERS, at(1), order("alone")) + db.insert(ITEMS, at(2), item("alone", 5)))
        self.assert_lines("alone", 220, 80)
        self.assertIn("kind=feed_waits", feed.log())


if __name__ == "__main__":
    unittest.main()
