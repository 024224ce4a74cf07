"""The changes of real malls: refunds by a row's id, corrected keys, two ledgers, a chain's sales, and a new cluster.

Debezium 3.7.1 has written the messages in mall_changes/ from MySQL 8.4.2.
"""
import contextlib
import itertools
import json
import pathlib
import time
import unittest
from datetime import timedelta

from binlog import MONEY, TEXT, Canal, Table
from feeding import Feed, now
from harness import PATIENT, Cluster, SharedClusterTest, read_files
from kafka_broker import Broker, needs_kafka

SCHEMA = """identities: [{name: member, limit: 1}]
traits: [{name: points, type: counter}, {name: birth, type: date}]
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
"""
FOLDER = pathlib.Path(__file__).with_name("mall_changes")
ORDERS, RETURNS, BY_ID, POINTS, BIRTHS = ((FOLDER / f"{name}.yml").read_text() for name in (
    "1-orders", "1-returns", "2-orders-by-id", "3-points", "5-members"))
PER_TABLE = POINTS + "message_ids: per_table\n"
SALES = Table("sales", {"shop": TEXT, "id": TEXT, "sn": TEXT, "buyer": TEXT, "amount": MONEY})
GOODS = Table("goods", {"id": TEXT, "shop": TEXT, "sale": TEXT, "sku": TEXT, "price": MONEY})
CHAIN = """event: order
columns: {sn: field order_no, buyer: id member, amount: field amount}
hold: %s
items: {table: goods, match: %s, key: [id], columns: {sku: line sku, price: line amount}}
"""
DB, T = Canal(), now()
DAYS = itertools.count()


def recorded(name, **cells):
    """The file's messages with these cells, moved in time so that the first is from a minute ago."""
    messages = [json.loads(line) for line in (FOLDER / f"{name}.jsonl").read_text().splitlines()]
    shift = int(time.time() - 60) * 1000 - messages[0]["source"]["ts_ms"]
    for m in messages:
        m["source"]["ts_ms"] += shift
        m["after"] |= cells | ({"at": m["after"]["at"] + shift} if "at" in m["after"] else {})
    return messages


def changed(message, seconds, **cells):
    """Its update, or without cells its delete."""
    return message | {"op": "u" if cells else "d", "before": message["after"],
                      "after": message["after"] | cells if cells else None,
                      "source": message["source"] | {"ts_ms": message["source"]["ts_ms"] + 1000 * seconds}}


class Mall:
    """The order of 300 and its refund of 100, with a buyer and a hold of their own. So is the order's day, because
    one number and time under two buyers would be an order that moves."""

    def __init__(self, name):
        self.name, (self.order, self.refund) = name, recorded("1-refund-by-id", buyer=name)
        self.order["after"]["at"] -= 86_400_000 * next(DAYS)
        self.plain, self.by_id = (text.replace("hold: shop", f"hold: {name}") for text in (ORDERS, BY_ID))
        self.orders = self.plain + "row_id: [id]\n"
        self.returns = RETURNS + f"refunds: {{hold: {name}, match: {{order_id: id}}}}\n"


def two_sales(name):
    """Two shops each have a sale 7."""
    sales = [{"shop": shop, "id": "7", "sn": f"{name}-SO-{shop}", "buyer": f"{name}-{shop}", "amount": amount}
             for shop, amount in (("east", 100), ("west", 50))]
    goods = [{"id": s["shop"], "shop": s["shop"], "sale": "7", "sku": "tea", "price": s["amount"]} for s in sales]
    return sales, goods


class MallCase(SharedClusterTest):
    """Each case has people of its own."""

    options = {"nodes": 1, "shards": 2, "schema": SCHEMA, "limits": "limits: {scrub_seconds: 1}"}

    def write(self, name, text):
        path = pathlib.Path(self.cluster.folder, name)
        path.write_text(text)
        return str(path)

    def run_import(self, path, mapping, *options, status=0):
        how = ("--map", self.write("map.yml", mapping)) if mapping else ("--guess",)
        out = self.cluster.ctl("import", path, *how, *options, *PATIENT, check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        return out.stdout + out.stderr

    def load(self, messages, table, mapping, *options, form="debezium", status=0):
        path = self.write("in.jsonl", "".join(json.dumps(m) + "\n" for m in messages))
        return self.run_import(path, mapping, "--envelope", form, "--table", table, *options, status=status)

    def person(self, buyer):
        return self.cluster.json("get", f"member:{buyer}", *PATIENT)

    def standing(self, buyer):
        items = self.cluster.json("history", f"member:{buyer}", *PATIENT)["items"]
        return {i["key"]: (i["fields"]["amount"], *(line["amount"] for line in i["lines"]))
                for i in items if i["state"] == "stands"}

    def await_dropped(self, mall, number):
        """The refund of an erased order is skipped, and does not wait for it."""
        self.cluster.wait(lambda: not any(number.encode() in data for _, data in
                                          read_files(pathlib.Path(self.cluster.folder), "data/node-*/**/*")),
                          "no file has the number")
        self.assertIn("accepted 0, duplicates 0, rejected 0", self.load([mall.refund], "returns", mall.returns))

    def feed(self, name, tables, **options):
        if not hasattr(self, "broker"):
            self.broker = self.enterContext(contextlib.closing(Broker()))
        feed = Feed(self.cluster, self.broker, name, "debezium", tables, **options)
        self.addCleanup(feed.stop)
        return feed

    def await_log(self, feed, text):
        self.cluster.wait(lambda: text in feed.log(), f"{feed.name} logs {text}")

    def told(self, feed, cluster=None):
        """The texts of `check` about the feed."""
        answer = json.loads((cluster or self.cluster).ctl("check", "--quick", "--json", check=False).stdout)
        return {f.get("finding") or f["warning"]: f["text"] for f in answer["cluster"] + answer["warnings"]
                if feed.name in f["text"]}

    def await_told(self, feed, name, text="", cluster=None):
        self.cluster.wait(lambda: any(kind == name and text in said for kind, said in self.told(feed, cluster).items()),
                          f"check tells of {name}")


class FilesTest(MallCase):
    def test_a_refund_finds_its_order_by_the_row_id_and_follows_changes(self):
        m = Mall("refunded")
        self.assertIn("the hold has no paid order", self.load([m.refund], "returns", m.returns, status=1))
        self.assertNotIn("refused", self.load([m.refund], "returns", m.returns, "--preview"))
        second = m.order | {"after": m.order["after"] | {"id": 8, "number": "SO-8001"}}
        self.assertNotIn("'id' is not in the mapping", self.load([m.order, second], "orders", m.orders))
        for _ in range(2):
            self.assertNotIn("unmatched", self.load([m.refund], "returns", m.returns))
            self.assertEqual(self.standing(m.name), {"SO-7001": (200,), "SO-8001": (300,)})
        moved = changed(m.refund, 1, order_id=8, total="40.00")
        self.load([moved, m.refund | {"after": m.refund["after"] | {"number": "R-2", "total": "1.00"}}], "returns",
                  m.returns)
        self.assertEqual(self.standing(m.name), {"SO-7001": (299,), "SO-8001": (260,)})
        self.load([changed(moved, 2)], "returns", m.returns)
        self.assertEqual(self.standing(m.name), {"SO-7001": (299,), "SO-8001": (300,)})

    def test_a_cancelled_order_takes_its_refund_and_a_row_id_must_be_unique(self):
        m = Mall("cancelled")
        m.order["after"]["state"] = "cancelled"
        self.load([m.order], "orders", m.orders)
        self.load([m.refund], "returns", m.returns)
        paid = changed(m.order, 1, state="paid")
        self.load([paid], "orders", m.orders)
        self.assertEqual(self.standing(m.name), {"SO-7001": (200,)})
        twin = changed(paid, 1, number="SO-9") | {"op": "c", "before": None}
        self.assertIn("has this 'row_id'", self.load([twin], "orders", m.orders, status=1))

    def test_an_export_notes_the_numbers_and_an_erase_drops_them(self):
        m, number = Mall("exported"), "SO-only-here"
        head, row = "number,buyer,total,state,at", f"{number},exported,300,paid,{T}"
        as_of = "--as-of", str(T)
        self.assertIn("lacks a column of 'row_id'",
                      self.run_import(self.write("o.csv", f"{head}\n{row}\n"), m.orders, *as_of, status=1))
        self.run_import(self.write("o.csv", f"id,{head}\n7,{row}\n"), m.orders, *as_of)
        self.load([m.refund], "returns", m.returns)
        self.assertEqual(self.standing(m.name), {number: (200,)})
        self.cluster.ctl("erase", f"member:{m.name}", "--yes", *PATIENT)
        self.await_dropped(m, number)

    def test_an_order_that_comes_after_the_erase_leaves_no_number(self):
        m, number = Mall("after"), "SO-after-the-erase"
        self.load([m.order], "orders", m.orders)
        self.cluster.ctl("erase", f"member:{m.name}", "--yes", *PATIENT)
        self.load([changed(m.order, 120, number=number)], "orders", m.orders, status=1)
        self.await_dropped(m, number)

    def test_an_export_from_after_the_erase_leaves_no_number(self):
        m, number = Mall("dumped"), "SO-in-a-later-export"
        self.load([m.order], "orders", m.orders)
        self.cluster.ctl("erase", f"member:{m.name}", "--yes", *PATIENT)
        path = self.write("o.csv", f"id,number,buyer,total,state,at\n7,{number},dumped,300,paid,{T}\n")
        self.run_import(path, m.orders, "--as-of", str(now() + timedelta(seconds=2)), status=1)
        self.await_dropped(m, number)

    def test_another_key_stops_an_import_until_it_is_meant(self):
        m = Mall("rekeyed")
        self.load([m.order], "orders", m.by_id, "--preview")
        self.load([m.order], "orders", m.plain.replace("number:", "misspelt:"), status=1)
        first = json.loads(self.load([m.order], "orders", m.plain, "--json").splitlines()[0])
        for options in (), ("--preview",):
            self.assertIn("the key of 'rekeyed' was 'number' and is now 'id'",
                          self.load([m.order], "orders", m.by_id, *options, status=1))
        self.load([m.order], "orders", m.plain.replace("number:", "NUMBER:").replace("state: void, ", ""))
        self.assertEqual(self.standing(m.name), {"SO-7001": (300,)})
        self.cluster.ctl("import", "undo", str(first["import"]["id"]), "--yes", *PATIENT)
        self.assertIn("former key still count", self.load([m.order], "orders", m.by_id, "--new-key"))
        self.assertEqual(self.standing(m.name)["7"], (300,))
        self.assertIn("was 'id' and is now 'number'", self.load([m.order], "orders", m.plain, status=1))

    def test_a_file_that_fills_no_hold_notes_its_key_too(self):
        m = Mall("unheld")
        path = self.write("o.csv", f"id,number,buyer,total,state,at\n7,SO-1,unheld,300,paid,{T}\n")
        self.run_import(path, m.by_id, "--preview")
        self.run_import(path, m.plain)
        self.assertIn("was 'number' and is now 'id'", self.run_import(path, m.by_id, status=1))

    def test_one_pattern_over_two_ledgers_stops(self):
        messages = recorded("3-two-tables", buyer="patterned")
        for mapping, is_told in (POINTS, True), (PER_TABLE, True), (POINTS + "message_ids: shared\n", False):
            told = self.load(messages, "*_points", mapping, status=int(is_told))
            self.assertEqual("its own pattern" in told, is_told)
        messages[1]["after"]["buyer"] = "sharded"
        self.assertIn("its own pattern", self.load(messages, "*_points", PER_TABLE, status=1))
        for i, m in enumerate(messages):
            m["source"]["table"] = f"{i}_points"
        self.assertIn("accepted 2,", self.load(messages, "*_points", PER_TABLE))
        messages[1]["after"]["buyer"] = "patterned"
        self.assertIn("its own pattern", self.load(messages, "*_points", PER_TABLE, status=1))

    def test_two_ledgers_keep_their_rows_apart(self):
        by_key = PER_TABLE.replace("id: message_id, ", "") + "key: [id]\n"
        for buyer, mapping, points in ("shared", POINTS, 100), ("apart", PER_TABLE, 110), ("keyed", by_key, 110):
            messages = recorded("3-two-tables", buyer=buyer)
            for table in ("order_points", "checkin_points") * 2:
                self.load(messages, table, mapping)
            self.assertEqual(self.person(buyer)["counters"]["points"], points)
        export = self.write("points.csv", f"id,buyer,points,at\n1,apart,10,{T}\n{'2' * 127},apart,1,{T}\n")
        self.assertIn("--table PATTERN", self.run_import(export, PER_TABLE, status=1))
        self.run_import(export, PER_TABLE, "--table", "checkin_points")
        self.assertEqual(self.person("apart")["counters"]["points"], 111)

    def test_birthdays_in_seconds(self):
        messages = recorded("5-birthday")
        messages.append(messages[0] | {"after": {"id": 53, "born": 172800}})  # as small as Debezium's days
        self.load(messages, "births", BIRTHS + "seconds: [born]\n")
        self.assertEqual([self.person(i)["traits"].get("birth") for i in range(50, 54)],
                         ["2003-06-28", "1966-06-12", None, "1970-01-03"])
        self.run_import(self.write("births.csv", "id,born\n54,1056729600\n55,-112262400\n"),
                        BIRTHS + "seconds: [born]\ntimezone: UTC\nreconcile: true\n")
        self.assertEqual([self.person(i)["traits"]["birth"] for i in (54, 55)], ["2003-06-27", "1966-06-11"])

    def test_items_match_by_two_columns(self):
        sales, goods = two_sales("pairs")
        self.load(DB.insert(SALES, T, *sales), "sales", CHAIN % ("pairs", "{shop: shop, sale: id}"), form="canal")
        self.load(DB.insert(GOODS, T, *goods), "sales", CHAIN % ("pairs", "{sale: id, shop: shop}"), form="canal")
        files = [self.write(f"{table.name}.csv", "\n".join([",".join(table.columns)] + [
            ",".join(str(row[c]) for c in table.columns) for row in rows]) + "\n")
            for table, rows in zip((SALES, GOODS), two_sales("files"), strict=True)]
        self.run_import(files[0], CHAIN % ("files", "{shop: shop, sale: id}"), "--items", files[1])
        for name in "pairs", "files":
            self.assertEqual([self.standing(f"{name}-{shop}") for shop in ("east", "west")],
                             [{f"{name}-SO-east": (100, 100)}, {f"{name}-SO-west": (50, 50)}])

    def test_one_table_cannot_insert_another_order_under_a_held_value(self):
        (east, west), _ = two_sales("single")
        mapping = CHAIN % ("single", "{sale: id}")
        self.assertIn("line 2: an order with another number has this id",
                      self.load(DB.insert(SALES, T, east) + DB.insert(SALES, T, west), "sales", mapping,
                                form="canal", status=1))
        renamed = DB.insert(SALES, T, east) + DB.update(SALES, T, east, sn="SO-new")
        for _ in range(2):
            self.load(renamed, "sales", mapping, form="canal")
            self.assertEqual(self.standing("single-east"), {"SO-new": (100,)})
        self.load(renamed + DB.delete(SALES, T, east | {"sn": "SO-new"}) + DB.insert(SALES, T, west), "sales", mapping,
                  form="canal")
        self.assertEqual(self.standing("single-west"), {"single-SO-west": (50,)})

    def test_wrong_mappings_say_what_to_do(self):
        m = Mall("wrong")
        for mapping, text in (
                (BIRTHS + "seconds: [id]\n", "mapped to a date trait"),
                (ORDERS.replace("hold: shop", "row_id: [id]"), "beside 'hold: NAME'"),
                (m.returns.replace("{order_id: id}", "{buyer: id}"), "map one column of 'match'"),
                (m.returns + "hold: other\n", "neither 'hold' nor 'items'"),
                (CHAIN % ("wrong", "{a: a, b: b, c: c, d: d, e: e}"), "1 to 4 entries")):
            self.assertIn(text, self.load([m.refund], "returns", mapping, status=1))
        self.assertIn("export the refunds with", self.run_import(
            self.write("r.csv", "order_id,number,buyer,total,at\n"), m.returns, status=1))


@needs_kafka
class FeedsTest(MallCase):
    def test_a_refund_waits_for_its_order_through_a_kill(self):
        m = Mall("early")
        orders, returns = self.feed("sold", {"orders": m.orders}), self.feed("returned", {"returns": m.returns})
        returns.send([m.refund])
        orders.start()
        self.await_log(returns.start(), "feed_refund_waits partition=0 offset=0")
        self.cluster.kill(returns.key())
        orders.send([m.order])
        orders.settle()
        self.assertEqual(returns.committed(), [0])
        returns.start().settle()
        self.assertEqual(self.standing(m.name), {"SO-7001": (200,)})

    def test_a_change_after_the_erase_leaves_no_number(self):
        m, number = Mall("shipped"), "SO-shipped-later"
        m.order["after"]["number"] = number
        feed = self.feed("shipped", {"orders": m.orders}, rejects=True)
        feed.send([m.order])
        feed.start().settle()
        self.cluster.ctl("erase", f"member:{m.name}", "--yes", *PATIENT)
        feed.send([changed(m.order, 120, total="290.00")])
        feed.settle()
        self.await_dropped(m, number)

    def test_a_refund_holds_up_no_order_behind_it(self):
        m = Mall("behind")
        feed = self.feed("behind", {"orders": m.orders, "returns": m.returns})
        feed.send([m.refund, m.order])
        feed.start().settle()
        self.assertEqual(self.standing(m.name), {"SO-7001": (200,)})

    def test_another_key_stops_a_feed_until_it_is_meant(self):
        m = Mall("corrected")
        feed = self.feed("corrected", {"orders": m.plain.replace("hold: corrected\n", "")})
        feed.send([m.order])
        feed.start().settle()
        feed.stop()
        feed.write("0.yml", m.by_id.replace("hold: corrected\n", ""))
        feed.rewind()
        self.await_told(feed.start(), "feed_fails", "the key of 'orders' was 'number' and is now 'id'")
        self.assertEqual((self.standing(m.name), feed.metric("partitions")), ({"SO-7001": (300,)}, 0))
        self.assertEqual(feed.run("--new-key").returncode, 0)
        self.cluster.wait(lambda: "7" in self.standing(m.name), "the feed reads on")
        feed.write("0.yml", m.plain)
        self.assertEqual(feed.run("--new-key").returncode, 0)
        self.assertIn("the key of 'corrected'", self.load([m.order], "orders", m.by_id, status=1))

    def test_two_tables_of_one_feed_share_a_hold_under_their_own_key_columns(self):
        m = Mall("twins")
        feed = self.feed("twins", {"old_orders": m.by_id, "orders": m.plain})
        feed.send([m.order])
        feed.start().settle()
        self.assertEqual(self.standing(m.name), {"SO-7001": (300,)})

    def test_two_feeds_of_ledgers_keep_their_rows_apart(self):
        first = self.feed("bought", {"order_points": POINTS})
        second = self.feed("checked", {"checkin_points": PER_TABLE}, reads=first.topic).start()
        first.start().send(recorded("3-two-tables", buyer="fed"))
        for feed in first, second:
            feed.settle()
            self.assertEqual(feed.metric("warning"), 0)
        self.assertEqual(self.person("fed")["counters"]["points"], 110)

    def test_another_cluster_does_not_inherit_the_offsets(self):
        m = Mall("inherited")
        old = self.feed("inherited", {"orders": m.plain})
        old.send([changed(m.order, 0, total="1.00"), m.order])
        self.broker.commit(old.group, old.topic, [1])
        old.start().settle()
        old.stop()
        cluster = Cluster(**self.options).start()
        self.addCleanup(cluster.stop)
        new = Feed(cluster, self.broker, "inherited", "debezium", {"orders": m.plain}, reads=old.topic).start()
        self.await_told(new, "feed_fails", "another cluster has committed", cluster)
        self.assertNotIn("feed_assigned", new.log())
        new.rewind()
        cluster.wait(lambda: cluster.count("count(order) = 1") == 1, "the new cluster reads from the start")
        new.send([m.order])
        new.settle()
        self.await_told(old.start(), "feed_fails", "another cluster has committed")

    def test_a_refund_that_still_lacks_its_order_warns(self):
        late, lost = Mall("late"), Mall("lost")
        late.refund["after"]["order_id"] = "SO-7001"
        feed = self.feed("unmatched", {"orders": ORDERS.replace("hold: shop", ""), "returns": RETURNS},
                         missing_for="3s")
        feed.send([late.refund, late.order, lost.refund])
        self.await_told(feed.start(), "feed_unmatched_refunds")
        self.assertIn("kind=feed_unmatched_refunds partition=0 offset=2", feed.log())
        self.assertNotIn("kind=feed_unmatched_refunds partition=0 offset=0", feed.log())

    def test_a_refund_whose_row_never_comes_is_refused(self):
        m = Mall("never")
        feed = self.feed("never", {"returns": m.returns}, rejects=True, missing_for="1s")
        feed.send([m.refund, m.refund | {"after": m.refund["after"] | {"order_id": 8}}])
        feed.start().settle()
        self.assertIn("feed_refund_waits", feed.log())
        self.assertEqual({r["offset"] for r in feed.refused() if "no paid order" in r["reason"]}, {0, 1})
        self.await_told(feed, "feed_unmatched_refunds")


if __name__ == "__main__":
    unittest.main()
