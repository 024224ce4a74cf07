"""Orders whose items lie in a second table, or which move between tables: the mapping's `hold` and `items`."""
import contextlib
import csv
import itertools
import json
import os
import pathlib
import random
import unittest
from datetime import datetime, timedelta, timezone

import test_init
from binlog import MONEY, TEXT, Canal, Debezium, Table, ms_of
from feeding import Feed, now
from harness import PATIENT, SharedClusterTest, read_files
from kafka_broker import Broker, needs_kafka

SCHEMA = """identities: [{name: member, limit: 1}, {name: phone, limit: 3}]
traits: [{name: points, type: counter}, {name: bonus, type: counter}, {name: gifts, type: counter},
         {name: shares, type: counter}]
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
    spread: paid
    earn:
      - {counter: shares, of: line.paid, where: sku = food, rate: 1, first: true, from: 2020-01-01}
      - {counter: points, of: line.amount, rate: 1, from: 2020-01-01}
      - {counter: bonus, of: line.amount, rate: 1, first: true, from: 2020-01-01}
"""
ORDERS = Table("order_03", {"id": TEXT, "sn": TEXT, "buyer": TEXT, "paid": "datetime", "amount": MONEY,
                            "status": "bigint", "used": "bigint", "mobile": TEXT})
MOVED = ORDERS._replace(name="order_35")
ITEMS = Table("order_item_01", {"id": TEXT, "order_id": TEXT, "sku": TEXT, "qty": "bigint", "price": MONEY,
                                "gone": "bigint"})
PLAIN = """event: order
columns: {sn: field order_no, buyer: id member, paid: time, amount: field amount, status: void, used: spend points,
          mobile: id phone}
values: {status: {"0": unpaid, "1": stands, "2": stands, "4": void}}
"""
HOLD = PLAIN + "hold: shop\n"
JOIN = HOLD + """items:
  table: order_item_*
  match: {order_id: id}
  key: [id]
  columns: {sku: line sku, qty: line qty, price: line price, gone: void}
"""
T = now() - timedelta(hours=1)
DB = Canal()


def at(seconds):
    return T + timedelta(seconds=seconds)


def order(name, **more):
    return {"id": name, "sn": f"SO-{name}", "buyer": name, "paid": T, "amount": 300, "status": 1, **more}


def item(name, price, **more):
    return {"id": f"{name}-{price}", "order_id": name, "sku": f"s{price}", "qty": 1, "price": price, "gone": 0, **more}


def both_items(*names):
    return [item(name, price) for name in names for price in (220, 80)]


def basket(name, db=DB, **more):
    """Three messages: an order of 300, and its items of 220 and 80."""
    return db.insert(ORDERS, T, order(name, **more)) + [db.insert(ITEMS, T, item(name, p))[0] for p in (220, 80)]


class Shop:
    """Random changes of a few tables. `messages` has them, and `expected` what must stand in the end."""

    def __init__(self, rng, db, prefix):
        self.rng, self.db, self.prefix = rng, db, prefix
        self.buyers = [f"{prefix}{i}" for i in range(5)]
        self.orders, self.items, self.messages = {}, {}, []
        for step in range(-700 * 61, 0, 61):  # within a minute, the later message of a partition wins
            self.messages += filter(None, rng.choice((self.change_order, self.change_item))(at(step)))

    def some_order(self):
        return f"{self.prefix}-o{self.rng.randrange(60)}"

    def change_order(self, when):
        rng, name = self.rng, self.some_order()
        if name not in self.orders:
            self.orders[name] = ORDERS, order(name, buyer=rng.choice(self.buyers), status=rng.choice((0, 1)))
            return self.db.insert(ORDERS, when, self.orders[name][1])
        table, row = self.orders.pop(name)
        if rng.random() < 0.1:
            return self.db.delete(table, when, row)
        if rng.random() < 0.2:
            self.orders[name] = MOVED if table is ORDERS else ORDERS, row
            return self.db.insert(self.orders[name][0], when, row) + self.db.delete(table, when, row)
        change = rng.choice(({"status": rng.choice((0, 1, 1, 2, 4))}, {"buyer": rng.choice(self.buyers)},
                             {"amount": rng.randint(1, 500)}))
        self.orders[name] = table, {**row, **change}
        return self.db.update(table, when, row, **change)

    def change_item(self, when):
        rng, key = self.rng, str(self.rng.randrange(150))
        if key not in self.items:
            self.items[key] = item(self.some_order(), rng.randint(1, 300), id=key)
            return self.db.insert(ITEMS, when, self.items[key])
        row = self.items.pop(key)
        if rng.random() < 0.2:
            return self.db.delete(ITEMS, when, row)
        change = rng.choice(({"qty": rng.randint(1, 5)}, {"gone": 1 - row["gone"]}, {"order_id": self.some_order()}))
        self.items[key] = {**row, **change}
        return self.db.update(ITEMS, when, row, **change)

    def shuffled(self):
        """All messages, and a third of them twice."""
        both = self.messages + self.rng.sample(self.messages, len(self.messages) // 3)
        return self.rng.sample(both, len(both))

    def expected(self, buyer):
        return {row["sn"]: (row["amount"], sorted(i["qty"] * i["price"] for i in self.items.values()
                                                  if i["order_id"] == name and not i["gone"]))
                for name, (_, row) in self.orders.items() if row["buyer"] == buyer and row["status"] in (1, 2)}


def news_or(options):
    return options if "--backfill" in options else (*options, "--news")


class Importing:
    """For a test with `folder` and `ctl`."""

    def run_import(self, messages, mapping=JOIN, *options, **how):
        (self.folder / "map.yml").write_text(mapping)
        (self.folder / "in.jsonl").write_text("".join(json.dumps(m) + "\n" for m in messages))
        return self.ctl("import", str(self.folder / "in.jsonl"), "--envelope", "canal", "--table", "order_*",
                        "--map", str(self.folder / "map.yml"), *news_or(options), *PATIENT, **how)

    def send(self, messages, mapping=JOIN, *options):
        return json.loads(self.run_import(messages, mapping, "--json", *options).stdout)

    def export(self, orders, items, seconds=10, mapping=JOIN, *options, **how):
        """Imports two files as of `at(seconds)`, or without a time."""
        (self.folder / "map.yml").write_text(mapping)
        for table, rows in (ORDERS, orders), (ITEMS, items):
            with open(self.folder / f"{table.name}.csv", "w", encoding="utf-8") as out:
                writer = csv.DictWriter(out, table.columns)
                writer.writeheader()
                writer.writerows(rows)
        as_of = ("--as-of", str(at(seconds))) if seconds else ()
        return self.ctl("import", f"{self.folder / ORDERS.name}.csv", "--items", f"{self.folder / ITEMS.name}.csv",
                        "--map", str(self.folder / "map.yml"), *as_of, *news_or(options), *PATIENT, **how)

    def standing(self, buyer):
        page = json.loads(self.ctl("history", f"member:{buyer}", "--limit", "1000", "--json", *PATIENT).stdout)
        return {i["key"]: (i["fields"].get("amount"), sorted(line["amount"] for line in i["lines"]))
                for i in page["items"] if i["state"] == "stands"}

    def assert_lines(self, name, *lines):
        self.assertEqual(self.standing(name), {f"SO-{name}": (300, sorted(lines))})

    def files_have(self, text):
        return any(text.encode() in data for _, data in read_files(self.folder, "data/node-*/**/*"))


class HoldsTest(Importing, SharedClusterTest):
    """Each case has people of its own."""

    options = {"nodes": 1, "shards": 2, "schema": SCHEMA, "gateways": 1, "secure": True,
               "limits": "limits: {scrub_seconds: 1}"}

    def setUp(self):
        self.folder, self.ctl = pathlib.Path(self.cluster.folder), self.cluster.ctl

    def refusal(self, messages, mapping=JOIN):
        done = self.run_import(messages, mapping, check=False)
        self.assertEqual(done.returncode, 1, done)
        return done.stderr

    def assert_equals(self, shop):
        for buyer in shop.buyers:
            self.assertEqual(self.standing(buyer), shop.expected(buyer), buyer)

    def test_any_order_of_arrival_gives_the_lines(self):
        """Case 123."""
        ways = {f"way{i}": way for i, way in enumerate(itertools.permutations(range(3)))}
        for step in range(3):
            self.send([basket(name)[way[step]] for name, way in ways.items()])
        for name in ways:
            self.assert_lines(name, 220, 80)
        self.send(DB.delete(ITEMS, at(1), item("way0", 80)) + DB.update(ITEMS, at(1), item("way1", 220), gone=1)
                  + DB.update(ORDERS, at(1), order("way2"), status=4))
        self.assert_lines("way0", 220)
        self.assert_lines("way1", 80)
        self.assertEqual(self.standing("way2"), {})

    def test_random_changes_in_any_order_and_repeated(self):
        for seed in range(int(os.environ.get("ONEID_SIM_SEEDS", "2"))):
            shop = Shop(random.Random(seed), DB, f"seed{seed}-")
            messages = shop.shuffled()
            for part, options in enumerate(([], ["--in-flight", "8"], ["--group"])):
                self.send(messages[part::3], JOIN, *options)
            self.assert_equals(shop)

    def test_rows_that_come_together_make_one_version_and_a_replay_none(self):
        for accepted in 1, 0:
            summary = self.send(basket("once"))
            self.assertEqual((summary["held"], summary["sent"], summary["accepted"]), (3, 1, accepted))

    def test_points_spends_and_gifts_count_once_if_items_are_late(self):
        gift = {"when": "count(order where amount = 777, 30d) >= 1", "steps": [{"name": "g", "add": {"gifts": 1}}]}
        self.ctl("automation", "define", "thanks", "-", *PATIENT, data=json.dumps(gift))
        first, second = basket("late", amount=777, used=50), basket("late2", buyer="late")
        for message in first[0], second[0], second[1], first[1], first[2]:
            self.send([message])
        self.cluster.wait(lambda: self.cluster.count("gifts > 0"), "the gift is given")
        self.assertEqual(self.cluster.count(f"gifts = 1 and bonus = 300 and points = {300 + 220 - 50}"), 1)

    def test_an_order_without_an_amount_follows_its_items(self):
        mapping = JOIN.replace("amount: field amount, ", "")
        self.send(basket("sum"), mapping)
        self.assert_lines("sum", 220, 80)
        self.send(DB.delete(ITEMS, at(1), item("sum", 220)) + DB.delete(ITEMS, at(1), item("sum", 80)), mapping)
        self.assertEqual(self.standing("sum"), {"SO-sum": (None, [])})

    def test_a_second_identity_or_a_new_id_keeps_the_order(self):
        self.send(basket("more") + basket("anew"))
        self.send(DB.update(ORDERS, T, order("more"), mobile="13900078003")
                  + DB.delete(ORDERS, at(1), order("anew")) + DB.insert(ORDERS, at(1), order("anew", id="anew2")))
        self.assert_lines("more", 220, 80)
        self.assert_lines("anew", 220, 80)

    def test_only_the_last_delete_cancels(self):
        """Case 122, the moved order."""
        row = order("moved")
        self.send(DB.insert(ORDERS, T, row) + DB.insert(MOVED, at(1), row) + DB.delete(ORDERS, at(2), row), HOLD)
        self.assert_lines("moved")
        self.send(DB.delete(MOVED, at(3), row), HOLD)
        self.assertEqual(self.standing("moved"), {})

    def test_a_pattern_that_catches_the_items_stops(self):
        """Case 122, the table of another shape."""
        wide = Table(ITEMS.name, {**ORDERS.columns, "sku": TEXT})
        messages = DB.insert(ORDERS, T, order("mixed")) + DB.insert(wide, T, order("mixed", amount=80))
        self.assertRegex(self.refusal(messages, PLAIN), "line 2: 'order_03' and 'order_item_01'.*mixed_tables")
        self.assertNotIn("mixed_tables", self.run_import(messages, PLAIN + "accept: {mixed_tables: yes}\n").stderr)
        messages[1]["table"] = MOVED.name
        self.assertNotIn("mixed_tables", self.run_import(messages, PLAIN).stderr)

    def test_a_repeated_id_is_refused(self):
        other = DB.insert(MOVED, at(1), order("twin", sn="SO-other"))
        self.assertIn("line 4: an order with another number has this id", self.refusal(basket("twin") + other))
        self.assert_lines("twin", 220, 80)

    def test_a_bad_item_refuses_its_order_until_it_is_corrected(self):
        messages = basket("bad")
        messages[2]["data"][0]["qty"] = "many"
        self.assertIn("items.qty", self.refusal(messages))
        self.send(DB.update(ITEMS, at(1), item("bad", 80), qty=1))
        self.assert_lines("bad", 220, 80)

    def test_a_deleted_item_with_only_its_key_is_refused(self):
        self.assertIn("REPLICA IDENTITY FULL", self.refusal(DB.delete(ITEMS, T, {"id": "7", "price": 0})))

    def test_an_order_has_at_most_2000_items(self):
        rows = [item("large", 1, id=str(i)) for i in range(2001)]
        self.assertLess(self.send(basket("large")[:1] + DB.insert(ITEMS, T, *rows[1:]))["sent"], 10)
        self.assertIn("more than 2,000 items", self.refusal(DB.insert(ITEMS, T, rows[0])))
        self.assert_lines("large", *[1] * 2000)

    def test_a_replay_gives_lines_to_orders_from_before_the_hold(self):
        self.send(basket("before")[:1], PLAIN)
        self.send(basket("before"))
        self.assert_lines("before", 220, 80)

    def test_an_order_keeps_lines_that_the_hold_does_not_know(self):
        self.send(basket("old"), JOIN.replace("hold: shop", "hold: earlier"))
        self.assertNotIn("waits", self.send(DB.update(ORDERS, at(1), order("old"), status=2)))
        self.assertEqual(self.send(DB.update(ITEMS, at(2), item("old", 80), qty=2))["waits"], 1)
        self.assertEqual(self.send(DB.insert(ITEMS, at(3), item("old", 5)))["waits"], 1)
        self.assert_lines("old", 220, 80)
        self.export([order("old")], [item("old", 220), item("old", 5)])
        self.assert_lines("old", 220, 5)

    def test_changes_go_on_from_an_export(self):
        orders = [order("x1"), order("x2", status=0), order("x3", buyer=""), order("x4", id="17.0"), order("x5")]
        items = both_items("x1", "x2", "x3") + [item("17", 220, id="8.0"), item("17", 80, gone=1)]
        summary = json.loads(self.export(orders, items, 10, JOIN, "--json", check=False).stdout)
        self.assertEqual([summary[key] for key in ("accepted", "unpaid", "rejected", "held")], [3, 1, 1, 11])
        self.assert_lines("x1", 220, 80)
        summary = self.send(DB.insert(ITEMS, at(9), item("x1", 7)) + DB.delete(ITEMS, at(10), item("x1", 80))
                            + DB.update(ORDERS, at(11), orders[1], status=1)
                            + DB.update(ORDERS, at(11), orders[2], buyer="x3")
                            + DB.update(ITEMS, at(11), item("17", 220, id="8"), qty=2)
                            + DB.update(ITEMS, at(11), item("17", 80, gone=1), gone=0)
                            + DB.insert(ITEMS, at(11), item("x5", 9)))
        self.assertFalse(summary.keys() & {"waits", "no_order"})
        for name, *lines in ("x1", 220), ("x2", 220, 80), ("x3", 220, 80), ("x4", 440, 80), ("x5", 9):
            self.assert_lines(name, *lines)

    def test_an_export_ends_older_items_and_keeps_newer_changes(self):
        self.send(basket("ends") + DB.insert(ITEMS, at(20), item("ends", 5)))
        for price in 220, 80:
            self.export([order("ends")], [item("ends", price)])
            self.assert_lines("ends", price, 5)

    def test_a_moved_order_is_deleted_after_an_export(self):
        row = order("went")
        self.send(basket("went") + DB.insert(MOVED, at(1), row) + DB.delete(ORDERS, at(2), row))
        self.export([row], both_items("went"))
        self.send(DB.delete(MOVED, at(20), row))
        self.assertEqual(self.standing("went"), {})

    def test_an_export_of_several_batches(self):
        names = [f"many{i}" for i in range(300)]
        items = both_items(*names) + [item("many7", 1, id=i) for i in range(600)]
        orders = [order(name, buyer="many") for name in names]
        self.assertIn("sent 300,", self.export(orders, items, 10, JOIN, "--group").stdout)
        self.assertEqual(self.cluster.count("count(order) = 300 and sum(order.line.amount) = 90600"), 1)

    def test_an_export_says_what_it_cannot_hold(self):
        self.assertIn("'hold' is not filled", self.export([order("x6")], both_items("x6"), None).stderr)
        self.assertIn("item's key is empty", self.export([order("x7")], [item("x7", 1, id="")], check=False).stderr)

    def test_an_export_leaves_no_erased_buyer_and_no_skipped_column(self):
        secret, mapping = "exported-buyer", JOIN.replace("mobile: id phone", "mobile: skip")
        self.export([order("x8", buyer=secret, mobile="skipped-cell")], both_items("x8"), 10, mapping)
        self.assertEqual((self.files_have(secret), self.files_have("skipped-cell")), (True, False))
        self.ctl("erase", f"member:{secret}", "--yes", *PATIENT)
        again = self.export([order(name, buyer=secret) for name in ("x8", "x9")], both_items("x8", "x9"), check=False)
        self.assertIn("erased", again.stderr)
        self.cluster.wait(lambda: not self.files_have(secret), "no file names the buyer")

    def test_an_undone_export_leaves_no_rows(self):
        self.send(basket("back"))
        summary = json.loads(self.export([order("back")], [item("back", 999)], 30, JOIN, "--json").stdout)
        self.ctl("import", "undo", str(summary["import"]["id"]), "--yes", *PATIENT)
        self.send(DB.update(ORDERS, at(40), order("back"), status=2))
        self.assert_lines("back", 220, 80)
        self.export([order("back")], [item("back", 300)], 20)
        self.assert_lines("back", 300)

    def test_items_without_an_order_are_told(self):
        wrong = JOIN.replace("{order_id: id}", "{order_id: sn}")
        self.assertIn("1 order in this file, first in line 2",
                      self.run_import(basket("lost"), wrong, "--preview").stderr)
        self.assertIn("no_order: items lack at least 1 order, first in line 2",
                      self.run_import(basket("lost"), wrong).stdout)
        head, *items = basket("found")
        (self.folder / "second.jsonl").write_text(json.dumps(head))
        self.assertNotIn("no_order", self.send(items, JOIN, str(self.folder / "second.jsonl")))

    def test_an_order_that_gets_a_new_id_at_once_stands(self):
        names = [f"quick{i}" for i in range(4)]
        self.send([m for n in names for m in DB.insert(ORDERS, T, order(n, id=f"{n}-first"))
                   + DB.delete(ORDERS, T, order(n, id=f"{n}-first")) + basket(n)])
        for name in names:
            self.assert_lines(name, 220, 80)

    def test_late_items_with_labels_cents_discounts_and_refunds(self):
        table = Table(ITEMS.name, {**ITEMS.columns, "off": MONEY, "back": MONEY})
        mapping = (JOIN.replace("gone: void", "gone: void, off: line_discount, back: line_refunded")
                   .replace("values: {", "values: {items.gone: {kept: stands, dropped: void}, ")
                   + "scale: {items.price: 0.01}\ntimezone: UTC\nreconcile: true\n")
        rows = [item("rich", 25000, off=50, gone=1, sku="food"), item("rich", 20000, gone=1), item("rich", 1, gone=2)]

        def send(message):
            message["mysqlType"] = {**table.columns, "gone": "enum('kept','dropped')"}
            self.send([message], mapping)

        paid = T - timedelta(days=3)
        self.send(DB.insert(ORDERS, T, order("rich", paid=paid)), mapping)
        self.send(basket("rich2", buyer="rich", amount=1, paid=T - timedelta(days=1))[:1], mapping)
        for row in rows:
            send(*DB.insert(table, at(1), row))
        self.assertEqual(self.standing("rich")["SO-rich"], (300, [200, 200]))
        self.assertEqual(self.cluster.count("shares = 150 and count(order) = 2"), 1)
        self.assertIn(str(ms_of(paid, timezone.utc)), self.ctl("history", "member:rich", "--json").stdout)
        send(*DB.update(table, at(2), rows[1], back=150))
        self.assertEqual(self.cluster.count("shares = 150 and sum(order.amount) = 151"), 1)

    def test_a_new_column_is_told_until_a_replay_fills_it(self):
        messages = basket("grown")[:1] + DB.insert(ITEMS, T, item("grown", 150, qty=2))
        self.send(messages, JOIN.replace("qty: line qty, ", ""))
        self.assertEqual(self.send(DB.update(ORDERS, at(1), order("grown"), status=2))["waits"], 1)
        self.assertNotIn("waits", self.send(messages))
        self.assert_lines("grown", 300)

    def test_a_preview_joins_and_stores_nothing(self):
        shown = self.run_import(basket("seen"), JOIN + "reconcile: true\n", "--preview")
        self.assertIn("s220", shown.stdout)
        self.assertEqual(shown.stderr, "")
        self.send(basket("seen")[:1])
        self.assert_lines("seen")

    def test_no_item_brings_an_undone_order_back(self):
        self.ctl("import", "undo", str(self.send(basket("undone"))["import"]["id"]), "--yes", *PATIENT)
        summary = self.send(DB.delete(ITEMS, at(1), item("undone", 80)))
        self.assertEqual((summary["sent"], summary["waits"]), (0, 1))
        self.send(basket("undone"))
        self.assert_lines("undone", 220)

    def test_an_erase_reaches_the_cells_also_after_a_replay(self):
        secret = "erased-buyer"
        messages = basket("e1", buyer=secret) + basket("e2", buyer=secret, status=0)
        self.send(messages)
        self.assertTrue(self.files_have(secret))
        self.ctl("erase", f"member:{secret}", "--yes", *PATIENT)
        self.assertEqual(self.send(DB.delete(ITEMS, at(1), item("e1", 80)))["sent"], 0)
        self.assertIn("erased", self.refusal(messages + basket("e3", buyer=secret)))
        self.cluster.wait(lambda: not self.files_have(secret), "no file names the buyer")

    def test_wrong_mappings_say_what_to_do(self):
        for old, new, advice in (("hold: shop\n", "", "needs 'hold: NAME'"), ("  key: [id]\n", "", "its 'key'"),
                                 ("sku: line sku", "sku: id phone", "items.sku"),
                                 ("{order_id: id}", "{parent: id}", "parent: the row lacks this column")):
            self.assertIn(advice, self.refusal(basket("wrong"), JOIN.replace(old, new)))

    def test_another_writer_gets_no_held_rows(self):
        self.ctl("keygen", "--name", "till", "--roles", "writer")
        with open(self.folder / "keys/allowed", "a", encoding="ascii") as allowed:
            allowed.write((self.folder / "keys/till.pub").read_text("ascii"))
        key = "--key", str(self.folder / "keys/till.key")
        self.cluster.wait(lambda: self.ctl("count", "true", *key, check=False).returncode == 0, "the key is read")
        self.assertIn("'hold' needs an admin", self.run_import(basket("till"), JOIN, *key, check=False).stderr)

    @needs_kafka
    def test_two_topics_share_a_hold_through_copies_and_kills(self):
        c, db, broker = self.cluster, Debezium(), self.enterContext(contextlib.closing(Broker()))
        orders, items = feeds = [Feed(c, broker, name, "debezium", {"order_*": JOIN}, 2) for name in ("heads", "items")]
        for feed in feeds:
            self.addCleanup(feed.start().stop)
        items.start(2).wait_shared()
        items.send(db.snapshot(ITEMS, T, item("topics", 220), item("topics", 80)))
        orders.send(db.snapshot(ORDERS, T, order("topics")))
        shop = Shop(random.Random(7), db, "fed")
        messages = shop.shuffled()
        for partition, victim in enumerate(feeds):
            for feed in feeds:
                own = [m for m in messages if (m["source"]["table"] == ITEMS.name) == (feed is items)]
                feed.send(own[partition::2], partition)
            c.kill(victim.key())
            victim.start()
        c.kill("node-1")
        c.start_node(1)
        for feed in feeds:
            feed.settle()
        self.assert_lines("topics", 220, 80)
        self.assert_equals(shop)

        items.send(db.update(ITEMS, T, item("unknown", 80), qty=2))
        c.wait(lambda: "feed_waits" in c.ctl("check", "--quick", check=False).stdout, "check says feed_waits")


class RestoreTest(Importing, test_init.FolderTest):
    def test_holds_survive_a_restore_and_a_split_without_the_erased(self):
        names = [f"r{i}" for i in range(8)]
        self.init(shards=4)
        self.ctl("up")
        self.send([m for name in names for m in basket(name)[:2]] + basket("gone", buyer="erased-buyer"))
        self.run_command("oneid-backup", "run", "archive", "--plain")
        cut = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
        self.ctl("erase", "member:erased-buyer", "--yes", *PATIENT)
        self.run_command("oneid-backup", "run", "archive", "--plain")
        self.ctl("down")
        self.edit(lambda text: text.replace("shards: 4", "shards: 3"))
        self.run_command("oneid-backup", "restore", "archive", "--at", cut, "--shards", "3", "--yes")
        self.ctl("resume", "--yes", "--skip", "backup")
        self.ctl("rebalance", "--shards", "4", "--wait", "--yes")
        self.assertEqual(self.send([basket(name)[2] for name in (*names, "gone")])["sent"], len(names))
        for name in names:
            self.assert_lines(name, 220, 80)
        self.ctl("check", *PATIENT)
        self.ctl("down")


if __name__ == "__main__":
    unittest.main()
