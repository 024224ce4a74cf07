"""A database's reused ids, keys in another case and default birthdays, in Kafka feeds and files."""
import itertools
import json
import pathlib
import unittest
from datetime import date, timedelta

from binlog import MONEY, TEXT, Canal, Debezium, Table
from clocked import ZONE
from feeding import Feed, now
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from kafka_broker import Broker
from test_gateway_imports import TYPE, form

SCHEMA = """identities: [{name: member, limit: 1}, {name: phone, limit: 1, normalize: phone, country: CN}]
traits:
  - {name: birth, type: date, birthday: true, merge: source_priority, sources: [desk, shop]}
  - {name: store, type: enum}
  - {name: points, type: counter, min: 0}
events:
  order:
    key: order_no
    fields: {order_no: text, shop: enum, amount: number}
    lines: {sku: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
tables:
  products: {for: [order.line.sku], columns: {category: enum}}
  shops: {for: [order.shop, store], columns: {region: enum}}
"""
LEDGER = Table("ledger", {"id": "bigint", "card": TEXT, "points": "bigint", "at": "datetime"})
UNDATED = Table("undated", {"id": "bigint", "card": TEXT, "points": "bigint"})
UNIX = Table("unix", {"id": "bigint", "card": TEXT, "points": "bigint", "at": "bigint"})
MEMBERS = Table("members", {"card": TEXT, "phone": TEXT, "born": "date", "store": TEXT})
GOODS = Table("goods", {"sku": TEXT, "category": TEXT})
ORDERS = Table("orders", {"no": TEXT, "card": TEXT, "shop": TEXT, "amount": MONEY, "items": "json"})
TABLES = {
    "ledger": "columns: {id: message_id, card: id member, points: add points, at: time}\nmessage_ids: shared\n",
    "undated": "columns: {id: message_id, card: id member, points: add points}\nmessage_ids: per_table\n",
    "unix": "columns: {id: message_id, card: id member, points: add points, at: time}\nmessage_ids: shared\n",
    "members": "columns: {phone: id phone, card: id member, born: trait birth, store: trait store}\nsource: shop\n",
    "goods": "into: products\ncolumns: {sku: key, category: column category}\n",
    "orders": "event: order\ncolumns: {no: field order_no, card: id member, shop: field shop, amount: field amount,"
              " items.sku: line sku, items.amount: line amount}\n"}
T = now().replace(second=7) - timedelta(hours=1)
DEFAULT = date(1990, 1, 1)


class KeysTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker()
        cls.addClassCleanup(cls.broker.close)
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA, gateways=1,
                              sources={"test": (KEY, ALL_RIGHTS)}).start()
        cls.addClassCleanup(cls.cluster.stop)
        cls.feed = Feed(cls.cluster, cls.broker, "shop", "debezium", TABLES)
        cls.addClassCleanup(cls.feed.stop)
        cls.feed.start()
        cls.db = Debezium()
        cls.cluster.ctl("table", "set", "products", "TEA-1", "category=tea")
        cls.cluster.ctl("table", "set", "products", "CUP-1", "category=cups")
        cls.cluster.ctl("table", "set", "products", "cup-1", "category=toys")
        cls.cluster.ctl("table", "set", "shops", "West", "region=west")

    def deliver(self, *changes):
        self.feed.send(sum(changes, []))
        self.feed.settle()

    def import_file(self, name, text, mapping, *options):
        file, map_file = (pathlib.Path(self.cluster.folder, f) for f in (name, f"{name}.yml"))
        file.write_text(text)
        map_file.write_text(mapping)
        return self.cluster.json("import", str(file), "--map", str(map_file), *options, *PATIENT)

    def person(self, card):
        return self.cluster.json("get", f"member:{card}", *PATIENT)

    def points(self, card):
        return self.person(card)["counters"]["points"]

    def insert(self, row):
        return self.db.insert(LEDGER, row["at"], row)

    def test_a_reused_id_counts_once_for_each_of_its_rows(self):
        rows = [{"id": 1, "card": "reuse", "points": points, "at": T - ago} for points, ago in (
            (100, timedelta(days=9)), (100, timedelta(days=2)), (100, timedelta(minutes=7)), (-30, timedelta(0)))]
        for row, total in zip(rows, itertools.accumulate(row["points"] for row in rows)):
            self.deliver(self.insert(row), self.db.delete(LEDGER, row["at"], row))
            self.assertEqual(self.points("reuse"), total)
        self.deliver(*map(self.insert, rows), self.db.snapshot(LEDGER, T, *rows))
        self.deliver(self.insert({**rows[-1], "at": T + timedelta(minutes=3)}))  # a REPLACE
        self.assertEqual(self.points("reuse"), 270)

    def test_only_a_new_row_counts_after_a_row_that_came_under_its_plain_id(self):
        old = {"id": 7, "card": "plain", "points": 10, "at": T - timedelta(days=30)}
        self.cluster.ctl("import", "-", data=json.dumps(
            {"message_id": "7", "ids": {"member": "plain"}, "ts": old["at"].isoformat(), "counters": {"points": 10}}))
        self.deliver(self.insert(old), self.db.insert(LEDGER, T, {**old, "at": old["at"] + timedelta(hours=8)}),
                     self.db.snapshot(LEDGER, T, old, {**old, "at": T}, {**old, "points": 11}))
        self.assertEqual(self.points("plain"), 10, "a copy, another zone, or a corrected time or amount")
        new = {**old, "points": 5, "at": T}
        self.deliver(self.db.snapshot(LEDGER, T, new, new), self.insert(new))
        self.assertEqual(self.points("plain"), 15)

    def test_a_reused_id_is_found_by_a_unix_time(self):
        seconds = int(T.replace(tzinfo=ZONE).timestamp())
        rows = [{"id": 1, "card": "unix", "points": 10, "at": at} for at in (seconds - 3 * 86400, seconds)]
        self.deliver(*(self.db.insert(UNIX, T, row) for row in rows * 2))
        self.assertEqual(self.points("unix"), 20)

    def test_a_row_without_a_time_is_new_if_it_has_other_points_days_later(self):
        old, row = ({"id": 1, "card": "undated", "points": points} for points in (10, 7))
        first, second = self.db.insert(UNDATED, T - timedelta(days=3), old), self.db.insert(UNDATED, T, row)
        self.import_file("undated.jsonl", "".join(json.dumps(m) + "\n" for m in first), TABLES["undated"],
                         "--envelope", "debezium", "--table", "undated")
        self.deliver(second, second, first, self.db.snapshot(UNDATED, T, row), self.db.insert(UNDATED, T, old))
        self.assertEqual(self.points("undated"), 17)

    def test_an_undo_takes_a_reused_id_of_a_file_of_changes_back(self):
        old, new = ({"id": 1, "card": "undo", "points": 10, "at": at} for at in (T - timedelta(days=3), T))
        self.deliver(self.insert(old))
        text = "".join(json.dumps(Canal().insert(LEDGER, row["at"], row)[0]) + "\n" for row in (old, new))
        done = self.import_file("ledger.jsonl", text, TABLES["ledger"], "--envelope", "canal")
        self.assertEqual((done["accepted"], done["duplicates"], self.points("undo")), (1, 1, 20))
        self.cluster.ctl("import", "undo", done["import"]["id"], "--yes", *PATIENT)
        self.assertEqual(self.points("undo"), 10)

    def keys(self, card):
        order, = self.cluster.json("history", f"member:{card}", *PATIENT)["items"]
        return [order["fields"]["shop"], *(line["sku"] for line in order["lines"])]

    def test_a_feeds_keys_get_the_case_of_their_tables(self):
        items = [{"sku": sku, "amount": 1} for sku in ("tea-1", "CUP-1", "cup-1", "pot-1", "other")]
        self.deliver(self.db.insert(GOODS, T, {"sku": "POT-1", "category": "pots"}),
                     self.db.insert(ORDERS, T, {"no": "A", "card": "fed", "shop": "WEST", "amount": 5, "items": items}),
                     self.db.insert(MEMBERS, T, {"card": "fed", "store": "west"}))
        self.assertEqual(self.keys("fed"), ["West", "TEA-1", "CUP-1", "cup-1", "POT-1", "other"])
        self.assertEqual(self.person("fed")["traits"], {"store": "West"})

    def test_a_files_keys_get_the_case_of_their_tables(self):
        def text(card):
            return "no,card,shop,at,sku,name,amount\n" + "".join(
                f"{card},{card},west,{T},{sku},Thing {i},{i}\n" for i, sku in enumerate(("Tea-1", "CUP-1", "cup-1"), 1))

        mapping = ("event: order\ncolumns: {no: field order_no, card: id member, at: time, shop: field shop,"
                   " sku: line sku, name: name_of line sku, amount: line amount}\n")
        self.import_file("orders.csv", text("filed"), mapping)
        answer = self.cluster.http("POST", "/v1/imports", form(file=text("posted"), mapping=mapping), headers=TYPE)
        self.assertIn(b'"accepted":1', answer.body)
        for card in ("filed", "posted"):
            self.assertEqual(self.keys(card), ["West", "TEA-1", "CUP-1", "cup-1"])
        self.assertNotIn("Tea-1", self.cluster.ctl("table", "export", "products").stdout)

    def birthday(self, card):
        return self.person(card)["traits"].get("birth")

    def test_a_default_birthday_is_left_out_also_for_its_first_rows_and_after_a_restart(self):
        def join(card, born=DEFAULT):
            return self.db.insert(MEMBERS, T, {"card": card, "phone": "unknown", "born": born})

        self.cluster.ctl("import", "-", data=json.dumps(
            {"message_id": "1", "source": "desk", "ids": {"member": "b3"}, "traits": {"birth": "1980-03-03"}}))
        self.deliver(join("real", date(1985, 6, 7)) * 12, self.db.snapshot(MEMBERS, T, {"card": "b0", "born": DEFAULT}),
                     *(join(f"b{i}") for i in range(1, 9)),
                     self.db.update(MEMBERS, T, {"card": "b2", "born": DEFAULT}, born=date(1970, 2, 2)))
        self.assertEqual(self.birthday("b1"), str(DEFAULT))
        self.cluster.ctl("erase", "member:b8", "--yes", *PATIENT)
        self.deliver(join("b9"), join("b10"))
        self.assertEqual(self.cluster.ctl("get", "member:b8", check=False).returncode, 1)
        cards = ("real", *(f"b{i}" for i in range(11) if i != 8))
        self.assertEqual({card: born for card in cards if (born := self.birthday(card))},
                         {"real": "1985-06-07", "b2": "1970-02-02", "b3": "1980-03-03"})
        self.cluster.wait(lambda: "feed_default_birthday" in self.cluster.ctl("check", "--quick", check=False).stdout,
                          "the warning")
        self.feed.stop()
        self.feed.start()
        self.deliver(join("b11"))
        self.assertIsNone(self.birthday("b11"))
        one_id = self.cluster.ctl("export", "birth = 1985-06-07", "--format", "csv", *PATIENT).stdout.split()[1]
        self.cluster.ctl("import", "-", data=json.dumps(
            {"message_id": "default-birthday", "one_id": one_id, "source": "shop", "traits": {"birth": None}}))
        self.assertIsNone(self.birthday("real"), "the manual's remedy for earlier members")


if __name__ == "__main__":
    unittest.main()
