"""oneid-feed between a broker and a cluster: each format, and each kind of change in a database."""
import base64
import csv
import unittest
from datetime import date, timedelta

from binlog import MONEY, TEXT, Canal, Debezium, Table, ms_of
from feeding import Feed, now
from harness import PATIENT, SharedClusterTest
from kafka_broker import Broker, needs_kafka

SCHEMA = """identities: [{name: user, limit: 1}, {name: anon, limit: 5}]
traits: [{name: city, type: enum}, {name: birth, type: date}, {name: points, type: counter, min: 0}]
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
ORDERS = Table("orders_07", {"no": TEXT, "buyer": TEXT, "paid": "datetime", "amount": MONEY})
STAMPED = Table("stamped", {**ORDERS.columns, "modified": "datetime"})
BASKETS = Table("baskets", {**ORDERS.columns, "items": "json"})
MEMBERS = Table("members", {"id": TEXT, "city": TEXT, "birth": "date"})
GIFTS = Table("gifts", {"buyer": TEXT, "points": "bigint"})
ORDER = "event: order\ncolumns: {no: field order_no, buyer: id user, paid: time, amount: field amount%s}\n"
TABLES = {"orders_*": ORDER % "", "stamped": ORDER % ", modified: updated",
          "baskets": ORDER % ", items.sku: line sku, items.qty: line qty, items.amount: line amount",
          "members": "columns: {id: id user, city: trait city, birth: trait birth}\n",
          "gifts": "columns: {buyer: id user, points: add points}\naccept: {no_key: yes}\n"}
DIALECTS = {"canal": Canal(), "plain": Debezium(), "schemas": Debezium(schemas=True, decimals="double")}
T = now() - timedelta(minutes=10)
LATER = T + timedelta(seconds=5)
PAID = T.replace(hour=23, minute=30) - timedelta(days=3)  # read as UTC, it would fall on the next day
BUYERS = {}


def order(buyer, **more):
    """Each buyer has a time of her own, because one number and time would be one sale."""
    paid = PAID - timedelta(minutes=2 * BUYERS.setdefault(buyer, len(BUYERS)))
    return {"no": "A", "buyer": buyer, "paid": paid, "amount": 100, "modified": PAID, **more}


def order_stories(db, table):
    """By name: the changes after the insert of an order of 100, all in its second, and the buyer's orders then."""
    def update(row, **changes):
        return db.update(table, T, row, **changes)

    return {
        "kept": (lambda o: [], {"A": 100}),
        "lowered": (lambda o: update(o, amount=80), {"A": 80}),
        "restored": (lambda o: update(o, amount=120) + update({**o, "amount": 120}, amount=100), {"A": 100}),
        "deleted": (lambda o: db.delete(table, T, o), {}),
        "reinserted": (lambda o: db.delete(table, T, o) + db.insert(table, T, o), {"A": 100}),
        "renumbered": (lambda o: update(o, no="B"), {"B": 100}),
        "moved": (lambda o: update(o, buyer=o["buyer"] + "-heir"), {}),
        "returned": (lambda o: update(o, buyer=o["buyer"] + "-heir")
                     + update({**o, "buyer": o["buyer"] + "-heir"}, buyer=o["buyer"]), {"A": 100}),
    }


@needs_kafka
class FormatsTest(SharedClusterTest):
    """Each case has people of its own."""

    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    @classmethod
    def setUpClass(cls):
        cls.broker = Broker()
        cls.addClassCleanup(cls.broker.close)
        super().setUpClass()
        formats = {"canal": TABLES, "debezium": TABLES, "rows": {"gifts": TABLES["gifts"]}, "events": None,
                   "segment": None, "sensors": None}
        cls.feeds = {name: Feed(cls.cluster, cls.broker, name, name, tables, rejects=True)
                     for name, tables in formats.items()}
        for feed in cls.feeds.values():
            feed.start()

    def deliver(self, key=None, **messages):
        """Sends messages by format, and returns the new rejects once all are settled."""
        feeds = {self.feeds[name]: values for name, values in messages.items()}
        before = {feed: len(feed.refused()) for feed in feeds}
        for feed, values in feeds.items():
            feed.send(values, key=key)
        for feed in feeds:
            feed.settle()
        return [reject for feed in feeds for reject in feed.refused()[before[feed]:]]

    def change(self, changes):
        """Delivers the lists of messages that changes(name, db) gives for each dialect."""
        messages = {"canal": [], "debezium": []}
        for name, db in DIALECTS.items():
            messages[db.format] += sum(changes(name, db), [])
        return self.deliver(**messages)

    def orders(self, prefix, cell=lambda row: float(row["amount"])):
        """{buyer: {number: cell}} for the buyers with this prefix."""
        def export(*options):
            out = self.cluster.ctl("export", "true", *options, "--format", "csv", *PATIENT)
            return csv.DictReader(out.stdout.splitlines())

        users, found = {row["one_id"]: row["user"] for row in export("--ids", "user")}, {}
        for row in export("--history", "order"):
            found.setdefault(users[row["one_id"]], {})[row["order_no"]] = cell(row)
        return {user: orders for user, orders in found.items() if user.startswith(prefix)}

    def person(self, user):
        return self.cluster.json("get", f"user:{user}", *PATIENT)

    def points(self, user):
        return self.person(user)["counters"]["points"]

    def test_the_last_change_of_a_second_wins(self):
        expected = {}

        def changes(name, db):
            for table in (ORDERS, STAMPED):
                for story, (then, left) in order_stories(db, table).items():
                    row = order(f"second-{name}-{table.name}-{story}")
                    expected[row["buyer"]] = left
                    yield db.insert(table, T, row) + then(row)
                expected[f"second-{name}-{table.name}-moved-heir"] = {"A": 100}

        self.assertEqual(self.change(changes), [])
        self.assertEqual(self.orders("second-"), {buyer: left for buyer, left in expected.items() if left})

    def test_each_type_of_time_keeps_its_day(self):
        times = {"date": PAID.date(), "datetime": PAID, "datetime(6)": PAID, "timestamp": PAID.replace(hour=0)}

        def changes(name, db):
            for kind, paid in times.items():
                table = Table(ORDERS.name, {**ORDERS.columns, "paid": kind})
                yield db.insert(table, T, order(f"day-{name}", no=kind, paid=paid, amount=ord(name[0])))

        self.assertEqual(self.change(changes), [])
        self.assertEqual(self.orders("day-", lambda row: row["day"]),
                         {f"day-{name}": dict.fromkeys(times, str(PAID.date())) for name in DIALECTS})

    def test_a_member_ends_with_the_last_value_and_outlives_a_delete(self):
        def changes(name, db):
            for i, cities in enumerate((["上海", "北京", "杭州"], ["杭州", "北京", "上海"])):
                row = {"id": f"member-{name}-{i}", "city": cities[0], "birth": date(1965 + 10 * i, 5, 1)}
                yield db.insert(MEMBERS, T, row)
                for city in cities[1:]:
                    yield db.update(MEMBERS, T, row, city=city)
                    row["city"] = city
            yield db.delete(MEMBERS, LATER, row)

        self.assertEqual(self.change(changes), [])
        for name in DIALECTS:
            self.assertEqual([self.person(f"member-{name}-{i}")["traits"] for i in range(2)],
                             [{"city": "杭州", "birth": "1965-05-01"}, {"city": "上海", "birth": "1975-05-01"}], name)
        self.feeds["canal"].wait_counted("skipped_total", 1, kind="delete")

    def test_a_json_column_gives_lines_and_equal_rows_each_count(self):
        def changes(name, db):
            items = [{"sku": "茶", "qty": 2, "amount": 60.5}, {"sku": "杯", "qty": 1, "amount": 39.5}]
            yield db.insert(BASKETS, T, order(f"lines-{name}", items=items))
            yield db.insert(GIFTS, T, *[{"buyer": f"lines-{name}", "points": 5}] * 3)

        self.assertEqual(self.change(changes), [])
        self.assertEqual([self.points(f"lines-{name}") for name in DIALECTS], [15] * 3)
        report = self.cluster.json("report", "true", "--of", "order.line", "--by", "order.line.sku", "--measure",
                                   "sum(order.line.amount)", *PATIENT)
        self.assertEqual(dict(report["rows"]), {"茶": 181.5, "杯": 118.5})

    def test_a_snapshot_undoes_no_later_change(self):
        """A snapshot has the time of its reading. The changes that were made meanwhile follow it."""
        db, rows = Debezium(), [order("snapshot", no=no) for no in "ABC"]
        member = {"id": "snapshot", "city": "上海"}
        messages = db.snapshot(ORDERS, LATER, *rows) + db.snapshot(MEMBERS, LATER, member)
        messages += db.update(ORDERS, T, rows[1], amount=80) + db.delete(ORDERS, T, rows[2])
        self.assertEqual(self.deliver(debezium=messages + db.update(MEMBERS, T, member, city="北京")), [])
        self.assertEqual(self.orders("snapshot"), {"snapshot": {"A": 100, "B": 80}})
        self.assertEqual(self.person("snapshot")["traits"], {"city": "北京"})

    def test_skipped_messages_are_counted_and_a_truncation_is_refused(self):
        def changes(_name, db):
            yield db.alter(ORDERS, T) + db.insert(Table("carts", ORDERS.columns), T, order("cart"))
            yield db.truncate(ORDERS, T)

        rejects = self.change(changes)
        self.assertEqual(["truncat" in reject["reason"].lower() for reject in rejects], [True] * 3, rejects)
        self.assertEqual(self.orders("cart"), {})
        for kind in ("ddl", "table"):
            self.feeds["canal"].wait_counted("skipped_total", 1, kind=kind)
            self.feeds["debezium"].wait_counted("skipped_total", 2, kind=kind)

    def test_binary_decimals_name_their_setting(self):
        rejects = self.deliver(debezium=[Debezium(schemas, "precise").insert(ORDERS, T, order("binary", amount=a))[0]
                                         for schemas in (False, True) for a in ("11.77", "999.00")])
        self.assertEqual(["decimal.handling.mode" in reject["reason"] for reject in rejects], [True] * 4, rejects)
        self.assertEqual(self.orders("binary"), {})

    def test_a_reject_names_its_row_and_the_other_rows_count(self):
        feed = self.feeds["canal"]
        offset, = self.broker.ends(feed.topic)
        rows = [order("among"), order("private-buyer", no="B", paid="private-day"), order("among", no="C")]
        reject, = self.deliver(key="k1", canal=Canal().insert(ORDERS, T, *rows))
        self.assertEqual([reject[k] for k in ("feed", "topic", "partition", "offset", "row")],
                         [feed.name, feed.topic, 0, offset, 2])
        self.assertIn("private-buyer", reject["text"])
        self.assertEqual(self.broker.read(feed.rejects)[-1].key, b"k1")
        self.assertEqual(self.orders("among"), {"among": {"A": 100, "C": 100}})
        self.assertNotIn("private-", feed.log())

    def test_each_format_refuses_foreign_messages(self):
        avro = b"\0\0\0\0\x01\xff\xfe"
        foreign = [avro, '{"data":[', '{"hello":"world"}', "42", '"' * 900_000, "茶" * 100_000]
        rejects = self.deliver(**dict.fromkeys(self.feeds, foreign))
        for feed in self.feeds.values():
            own = sorted((r for r in rejects if r["feed"] == feed.name), key=lambda r: r["offset"])
            self.assertEqual(len(own), len(foreign), (feed.name, [r["reason"] for r in own]))
            self.assertEqual(base64.b64decode(own[0]["text_base64"]), avro)

    def test_rows_events_and_calls(self):
        event = {"message_id": "e1", "ids": {"user": "event"}, "counters": {"points": 7}}
        overspend = {"message_id": "e2", "ids": {"user": "event"}, "spend": {"points": 8}}
        track = {"type": "track", "messageId": "s1", "userId": "call-segment", "event": "Order Completed",
                 "timestamp": f"{PAID.isoformat()}+08:00", "sentAt": f"{PAID.isoformat()}+08:00",
                 "properties": {"order_id": "A", "total": 30}}
        identify = {"type": "identify", "messageId": "s2", "userId": "call-segment", "traits": {"city": "苏州"}}
        record = {"type": "track", "_track_id": 1, "distinct_id": "call-sensors", "login_id": "call-sensors",
                  "event": "PayOrder", "time": ms_of(PAID), "_flush_time": ms_of(PAID),
                  "properties": {"$is_login_id": True, "order_id": "A", "order_amount": 40}}
        rejects = self.deliver(rows=[{"buyer": "row", "points": 3}] * 2, events=[event, event, overspend],
                               segment=[track, {"batch": [track, identify]}], sensors=[record, [record]])
        self.assertEqual(['"e2"' in reject["text"] for reject in rejects], [True], rejects)
        self.assertEqual((self.points("row"), self.points("event")), (6, 7))
        self.assertEqual(self.person("call-segment")["traits"], {"city": "苏州"})
        day = str(PAID.date())
        self.assertEqual(self.orders("call-", lambda row: (row["day"], float(row["amount"]))),
                         {"call-segment": {"A": (day, 30)}, "call-sensors": {"A": (day, 40)}})


if __name__ == "__main__":
    unittest.main(verbosity=2)
