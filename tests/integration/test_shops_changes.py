"""Changes keep their meaning: labels, zones, cents and members' updates (docs/reference/envelopes.md)."""
import json
import time
import unittest
from datetime import UTC, date, datetime, timedelta

import test_csv_shops
from feeding import ZONE, Feed
from harness import Cluster
from kafka_broker import Broker, needs_kafka
from test_sdks import small_schema

DAY = date.today() - timedelta(days=11)
ORDERS = "reconcile: true\nevent: order\ncolumns: {n: field order_no, m: id member, a: field amount}\n"


def canal(row, old=None, *, ago=60, **types):
    return {"table": "t", "es": (int(time.time()) - ago) * 1000, "type": "UPDATE" if old else "INSERT", "data": [row],
            "old": old and [old], "mysqlType": types}


class ChangesTest(test_csv_shops.ShopTest):
    @classmethod
    def setUpClass(cls):
        schema = small_schema().replace("limit: 3, over_limit", "limit: 1, over_limit")
        cls.cluster = Cluster(nodes=1, shards=2, schema=schema + "\nconsents: {marketing: [sms]}\n").start()
        cls.addClassCleanup(cls.cluster.stop)

    def send(self, messages, mapping, *options, form="canal", status=0):
        out = self.run_import("".join(json.dumps(m) + "\n" for m in messages), mapping, "--envelope", form, *options)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        return out.stdout + out.stderr

    def measure(self, key, text):
        return next(iter(self.cluster.json("get", key, "--fields", f"({text})")["measures"].values()))

    def test_times_in_utc(self):
        """Case 117."""
        text = f"n,m,a,date_created_gmt\nA,c117,500,{DAY} 16:05:00\n"
        mapping = ORDERS + "columns: {date_created_gmt: time}\n"
        stopped = self.run_import(text, mapping, "--json")
        self.assertEqual((stopped.returncode, "other_zone" in stopped.stdout), (1, True))
        self.assertEqual(self.cluster.ctl("get", "member:c117", check=False).returncode, 1)
        self.assertNotIn("doubts", self.load(text, mapping + "timezone: UTC"))
        self.assertEqual(self.measure("member:c117", "last(order)"), str(DAY + timedelta(days=1)))

    def test_a_guess_tells_of_a_skipped_primary_key(self):
        row = {"id": "7", "pk": "8", "phone": "13900170001"}

        def notes(message, form="canal"):
            return self.run_import(json.dumps(message) + "\n", None, "--envelope", form, "--preview").stderr

        self.assertIn("skips 'pk', the table's primary key", notes(canal(row) | {"pkNames": ["pk"]}))
        self.assertEqual(notes(canal(row) | {"pkNames": ["phone"]}), "")
        self.assertIn("skips 'id', probably", notes({"op": "c", "after": row, "source": {"table": "t"}}, "debezium"))

    def test_enums_and_sets(self):
        """Case 118."""
        row = {"n": "A", "m": "c118", "a": "280.00", "s": "1", "t": f"{DAY} 10:00:00"}
        kind = "enum('paid','shipped','cancelled')"
        self.send([canal(row, {"a": "300.00"}, s=kind), canal(row | {"n": "B", "s": "3"}, s=kind)],
                  ORDERS + "columns: {s: void, t: time}")
        types = {"k": "enum('N','Y')", "g": "enum('female','male')", "i": "set('tea','milk','wine')"}
        self.send([canal({"m": m, "k": k, "g": "1", "i": "5"}, **types) for m, k in (("c118", "1"), ("y118", "2"))],
                  "columns: {m: id member, k: consent marketing.sms, g: trait gender, i: trait interests}")
        self.assertEqual(self.figures("member:c118"), (1, 280))
        self.assertEqual(self.get("member:c118")["traits"], {"gender": "female", "interests": ["tea", "wine"]})
        self.assertEqual([self.get(f"member:{m}")["consents"]["marketing.sms"] for m in ("c118", "y118")],
                         [False, True])

    def test_an_update_to_a_placeholder_removes_a_date(self):
        mapping = "columns: {m: id member, b: trait birth}"
        for i, nothing in enumerate(("0000-00-00", "1900-01-01", "未知")):
            self.send([canal({"m": f"b{i}", "b": "1990-03-03"}, ago=90)], mapping)
            self.assertEqual(self.get(f"member:b{i}")["traits"], {"birth": "1990-03-03"})
            self.send([canal({"m": f"b{i}", "b": nothing}, {"b": "1990-03-03"})], mapping)
            self.assertEqual(self.get(f"member:b{i}").get("traits", {}), {})

    def test_a_large_column_that_is_left_out(self):
        """Case 120."""
        change = {"op": "u", "after": {"n": "A", "m": "c120", "a": "3", "items": "__debezium_unavailable_value"}}
        self.assertIn("REPLICA IDENTITY FULL",
                      self.send([change], ORDERS + "columns: {items.sku: line sku}", form="debezium", status=1))

    def test_a_new_city_keeps_a_handover(self):
        """Case 125."""
        mapping = "columns: {m: id member, g: trait guide, c: trait city}"
        self.load("m,g,c\nc125,left,上海\n", mapping)
        self.cluster.ctl("update", "guide = left", "--set", "guide=next", "--job", "handover")
        handed = int(time.time())
        self.cluster.wait(lambda: int(time.time()) > handed, "a change is stamped after the handover")
        self.send([canal({"m": "c125", "g": "left", "c": "杭州"}, {"c": "上海"}, ago=0)], mapping)
        self.assertEqual(self.get("member:c125")["traits"], {"city": "杭州", "guide": "next"})

    def test_a_snapshot_acts_only_where_the_table_has_changed(self):
        mapping = "source: db\ncolumns: {m: id member, c: trait city, g: trait guide, k: consent marketing.sms}"
        first = {"m": "snap", "c": "上海", "g": "g1", "k": "yes"}
        row = first | {"c": "杭州", "k": "no"}

        def send(op, after, before=None, ahead=0):
            source = {"table": "t", "ts_ms": int(1000 * (time.time() + ahead))}
            self.send([{"op": op, "before": before, "after": after, "source": source}], mapping, form="debezium")
            person = self.get("member:snap")
            return person["traits"], person["consents"]["marketing.sms"]

        send("c", first, ahead=-90)
        self.assertEqual(send("u", row, first, ahead=-80), ({"city": "杭州", "guide": "g1"}, False))
        self.assertEqual(self.cluster.count("channel(db, 1d)"), 1)
        self.cluster.events([{"ids": {"member": "snap"}, "traits": {"city": "宁波", "guide": "g2"},
                              "consent": {"marketing.sms": {"given": True, "at": int(1000 * time.time()) + 1000}}}])
        kept = ({"city": "宁波", "guide": "g2"}, True)
        self.assertEqual(send("r", row, ahead=86400 + 5), kept)  # a snapshot is dated a day back
        self.assertEqual(send("u", row, ahead=10), kept)  # it has no old row
        self.assertEqual(send("r", row | {"g": "g3"}, ahead=86400 + 15), ({"city": "宁波", "guide": "g3"}, True))
        self.assertEqual(send("u", row | {"g": None}, row | {"c": "苏州"}, ahead=20)[0], {"city": "杭州"})

    def test_a_phone_is_handed_on_also_in_a_replay(self):
        mapping = "columns: {m: id member, p: id phone, b: balance points}\ncurrent: [phone]\n"
        old, new = "+8613900170001", "+8613900170002"
        changes = [canal({"m": "hand1", "p": old, "b": "500"}, ago=90),
                   canal({"m": "hand1", "p": new, "b": "100"}, {"p": old, "b": "500"}, ago=80),
                   canal({"m": "hand2", "p": old, "b": "1"}, ago=70)]
        self.assertIn("line 2: b: a balance counts only once", self.send(changes, mapping, status=1))
        self.assertEqual(self.cluster.ctl("get", "member:hand1", check=False).returncode, 1)
        for _ in range(2):
            self.send(changes, mapping + "accept: {changed_balance b: yes}", "--group")
            self.assertEqual([self.get(f"member:hand{i}")["current"]["phone"] for i in "12"], [new, old])

    def test_a_list_makes_an_old_address_current(self):
        mapping = "columns: {m: id member, e: id email}\n"
        for address, more, current in (("a", "", "a"), ("b", "", "b"), ("a", "", "b"), ("a", "current: [e]", "a")):
            self.load(f"m,e\nlisted,{address}@example.com\n", mapping + more)
            self.assertEqual(self.get("member:listed")["current"]["email"], f"{current}@example.com")

    def test_cents_agree_with_the_totals(self):
        text = f"n,m,a,t,sku,price,back\nA,fen,19900,{DAY},x,9950,901\nA,fen,19900,{DAY},y,9950,901\n"
        summary = self.load(text, ORDERS + "columns: {t: time, sku: line sku, price: line price, back: refunded}\n"
                                           "scale: {a: 0.01, price: 0.01, back: 0.01}")
        self.assertEqual(summary["reconciliation"]["totals"]["counted"], {"rows": 2, "money": 199})
        self.assertEqual(self.figures("member:fen"), (1, 189.99))

    def test_a_scale_does_not_count_a_row_again(self):
        text, mapping = f"m,p,t\nagain,500,{DAY}\n", "columns: {m: id member, p: add points, t: time}\nkey: [m, p]\n"
        self.assertEqual([self.load(text, mapping + more)["accepted"] for more in ("scale: {p: 0.01}", "")], [1, 0])
        self.assertEqual(self.get("member:again")["counters"]["points"], 5)

    def test_discounts_and_refunds_in_cents(self):
        head = "event: order\ncolumns: {n: field order_no, m: id member, a: field amount, t: time, "
        self.load(f"n,m,a,t,s,p,d,r\nA,lined,19000,{DAY},x,20000,1000,4000\n",
                  head + "s: line sku, p: line amount, d: line_discount, r: line_refunded}\n"
                         "scale: {a: 0.01, p: 0.01, d: 0.01, r: 0.01}")
        change = canal({"n": "B", "m": "after", "a": "190.00", "t": str(DAY), "r": "15000"}, r="int")
        self.assertIn("may be in cents", self.send([change], head + "r: after_refunds}", status=1))
        self.send([change], head + "r: after_refunds}\nscale: {r: 0.01}")
        self.assertEqual([self.figures(f"member:{m}") for m in ("lined", "after")], [(1, 150)] * 2)

    def test_an_order_shipped_after_eight_hours_is_not_in_utc(self):
        def stamped(number, zone):
            change = canal({"n": number, "m": "shipped", "a": "1.00"})
            change["data"][0]["t"] = f"{datetime.fromtimestamp(change['es'] / 1000, zone):%F %T}"
            return change

        told = self.send(map(stamped, "ABC", (ZONE, UTC, UTC)), ORDERS + "columns: {t: time}", status=1)
        self.assertRegex(told, "line 3: t: .* add timezone: UTC")

    def test_an_order_that_moves_without_a_hold_stops_its_file(self):
        """Case 122."""
        first = canal({"n": "A", "m": "c122", "a": "300.00", "t": f"{DAY} 10:00:00"})
        copy, delete, mapping = first | {"table": "t2"}, first | {"type": "DELETE"}, ORDERS + "columns: {t: time}\n"
        for changes, more, is_told in (([first, copy, delete], "", True), ([delete, copy], "", False),
                                       ([first, copy, delete], "hold: moved", False)):
            told = self.send(changes, mapping + more, "--table", "t*", status=int(is_told))
            self.assertEqual("add 'hold: NAME'" in told, is_told)

    def test_zero_times_are_no_birthdays(self):
        mapping = "columns: {m: id member, b: trait birth}"
        self.assertNotIn("not a date", self.send([canal({"m": "zero", "b": "0000-00-00 00:00:00.000000"})], mapping))
        self.send([{"op": "c", "after": {"m": "zero", "b": f"1970-01-01T00:00:00{end}"}} for end in ("Z", ".000Z")],
                  mapping, form="debezium")
        self.assertEqual(self.get("member:zero")["traits"], {})

    def test_an_unsigned_id_that_has_wrapped_is_restored(self):
        changes = [{"op": "c", "after": {"m": m}} for m in (-77, 5 - 2**63, 5 + 2**63)]
        told = self.send(changes, "columns: {m: id member}", form="debezium", status=1)
        self.assertIn("line 2: m: it looks like", told)
        self.send(changes[1:2], "columns: {m: id member}\ntypes: {m: unsigned}", form="debezium")
        self.assertEqual(self.figures(f"member:{5 + 2**63}"), (0, 0))

    def feed(self, name, mapping, messages):
        broker = Broker()
        self.addCleanup(broker.close)
        feed = Feed(self.cluster, broker, name, "canal", {"t": mapping})
        self.addCleanup(feed.stop)
        feed.send(messages)
        feed.start().settle()
        return feed

    @needs_kafka
    def test_a_next_owner_waits_for_the_release(self):
        phones, changes = {i: f"+86139001800{i}" for i in range(10, 30)}, []
        for i, old in phones.items():
            changes += [canal({"m": f"first{i}", "p": old}, ago=90),
                        canal({"m": f"first{i}", "p": f"+86139001900{i}"}, {"p": old}, ago=80),
                        canal({"m": f"next{i}", "p": old}, ago=70)]
        feed = self.feed("phones", "columns: {m: id member, p: id phone}\ncurrent: [phone]", changes)
        self.assertEqual({i: self.get(f"member:next{i}").get("current", {}).get("phone") for i in phones}, phones)
        out = self.cluster.ctl("import", "-", "--map", feed.mappings["t"], "--preview", data="m,p\nlist,\n")
        self.assertIn("this list has no time", out.stderr)

    @needs_kafka
    def test_cents_stop_a_feed_until_they_have_a_scale(self):
        broker = Broker()
        self.addCleanup(broker.close)
        mapping = ORDERS + "keep_deleted: false\n"
        feed = Feed(self.cluster, broker, "cents", "canal", {"t": mapping + "columns: {r: refunded}\n"}, rejects=True)
        self.addCleanup(feed.stop)
        feed.send([canal({"n": "A", "m": "cents", "a": "199.00", "r": "900"}, r="int"), {"type": "XAROLLBACK"}])
        feed.start()
        self.cluster.wait(lambda: "in cents" in self.cluster.ctl("check", "--quick", check=False).stdout, "it stops")
        feed.stop()
        feed.write("0.yml", mapping + "columns: {r: refunded}\nscale: {r: 0.01}\n")
        feed.start().settle()
        self.assertEqual((self.figures("member:cents"), feed.refused()), ((1, 190), []))
        self.cluster.wait(lambda: "feed_rollback" in self.cluster.ctl("check", "--quick", check=False).stdout,
                          "check tells of the rollback")

    def test_a_rollback_is_told(self):
        changes = [canal({"m": "xa"}), {"type": "XAROLLBACK"}]
        self.assertRegex(self.send(changes, "columns: {m: id member}"), "feed_rollback: .*line 2")

    def test_a_guess_proposes_no_plain_line(self):
        row = {"order_no": "A1", "member_id": "M17", "sku": "x", "price": "5.00", "created_at": f"{DAY} 10:00:00"}
        out = self.send([canal(row)], None, status=1)
        self.assertIn("single items", out)
        self.assertNotIn(": line ", out)


if __name__ == "__main__":
    unittest.main()
