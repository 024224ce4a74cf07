"""Files of Canal's and Debezium's messages, through oneidctl (docs/reference/envelopes.md)."""
import json
import time
import unittest

import test_csv_shops

NOW = int(time.time()) - 60
BOUGHT = NOW - 5 * 86400
ORDERS = """event: order
columns: {order_no: field order_no, member_id: id member, amount: field amount, created_at: time, updated_at: updated}
"""


def canal(old, new, table="orders"):
    changed = [{k: v for k, v in old.items() if v != new[k]}] if old and new else None
    kind = "UPDATE" if changed else "DELETE" if old else "INSERT"
    return {"database": "shop", "table": table, "es": NOW * 1000, "type": kind, "data": [new or old], "old": changed}


def debezium(old, new, table="orders"):
    return {"op": "u" if old and new else "d" if old else "c", "before": old, "after": new,
            "source": {"db": "shop", "table": table, "ts_ms": NOW * 1000}}


def order(member, amount, number="A1", **more):
    return {"order_no": number, "member_id": member, "amount": f"{amount:.2f}", "created_at": BOUGHT * 1000,
            "updated_at": BOUGHT * 1000, **more}


class EnvelopeTest(test_csv_shops.ShopTest):
    def send(self, form, messages, mapping=None, *options, status=0):
        text = "".join(json.dumps(m) + "\n" for m in messages)
        out = self.run_import(text, mapping, "--envelope", form.__name__, *options)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        return json.loads(out.stdout) if "--json" in options else out.stdout + out.stderr

    def test_changes_of_one_second_are_guessed_reconciled_and_undone(self):
        for form, options in ((canal, ()), (debezium, ("--group",))):
            a, b, c, d, e = members = [f"{form.__name__}{i}" for i in range(5)]
            first = [order(m, 100, f"N{i}") for i, m in enumerate((a, b, c, d))]
            inserts = [form(None, row) for row in first]
            messages = inserts + [form(first[3], order(e, 100, "N3")), form(first[0], order(a, 80, "N0")),
                                  form(first[1], None), None, form(None, first[1]), form(first[2], None)]
            self.send(form, inserts, ORDERS)
            self.assertIn("skipped: tombstone 1", self.send(form, messages, None, "--preview"))
            summary = self.send(form, messages, None, "--json", *options)
            self.assertEqual([self.figures(f"member:{m}")[1] for m in members], [80, 100, 0, 0, 100])
            self.assertEqual(summary["reconciliation"]["totals"]["counted"], {"rows": 3, "money": 280})
            self.cluster.ctl("import", "undo", str(summary["import"]["id"]), "--yes")
            self.assertEqual([self.figures(f"member:{m}") for m in members[:4]], [(1, 100)] * 4)
            self.assertEqual([self.send(form, messages, ORDERS, "--json")["accepted"] for _ in "12"], [6, 0])

    def test_a_member_ends_with_the_last_values(self):
        rows = [{"member_id": "M77", "city": city, "birthday": 7305} for city in "zazab"]
        messages = [debezium(old, new) for old, new in zip([None] + rows, rows + [None])]
        self.assertEqual(self.send(debezium, messages, None, "--json")["skipped"]["delete"], 1)
        self.send(debezium, messages[:3])
        traits = self.get("member:M77")["traits"]
        self.assertEqual((traits["city"], traits["birth"]), ("b", "1990-01-01"))

    def test_lines_are_guessed_and_replaced(self):
        items = [{"sku": "gone", "qty": 1, "price": 40}, {"sku": "kept", "qty": 2, "price": 30}]
        old, new = order("lines", 100, items=json.dumps(items)), order("lines", 60, items=json.dumps(items[1:]))
        summary = self.send(canal, [canal(None, old), canal(old, new)], None, "--json")
        self.assertEqual(summary["reconciliation"]["totals"]["counted"], {"rows": 1, "money": 60})
        history = self.cluster.ctl("history", "member:lines").stdout
        self.assertRegex(history, r"kept +60 +2 +60")
        self.assertNotIn("gone", history)

    def test_a_table_is_chosen_also_far_into_the_file(self):
        shards = [canal(None, order("shard", 5 + i, f"S{i}"), f"orders_0{i}") for i in range(2)]
        self.assertIn("'orders_01' is a second table", self.send(canal, shards, ORDERS, status=1))
        self.assertIn("check --table", self.send(canal, shards, None, "--table", "order", status=1))
        logs = [canal(None, {"text": "x" * 100_000}, "logs")] * 13
        self.assertEqual(self.send(canal, logs + shards, None, "--table", "orders_*", "--json")["skipped"]["table"], 13)
        self.assertEqual(self.figures("member:shard"), (2, 11))

    def test_a_time_that_may_be_a_bigint_is_told(self):
        messages, line = [debezium(None, order("bigint", 1))], "instants: [created_at]"
        for mapping, options in ((None, ["--preview"]), (ORDERS, ["--preview"]), (ORDERS, [])):
            self.assertEqual(self.send(debezium, messages, mapping, *options).count(line), 1)
        self.assertNotIn(line, self.send(debezium, messages, ORDERS + line))
        self.assertIn("'made' is not mapped", self.send(debezium, messages, ORDERS + "instants: [made]", status=1))

    def test_refusals_name_the_remedy(self):
        encoded = [debezium(None, order("bad", 1) | {"amount": "JxA="})]
        for mapping in (None, ORDERS):
            self.assertIn("decimal.handling.mode", self.send(debezium, encoded, mapping, status=1))
            self.assertIn("not a message of Canal", self.send(canal, encoded, mapping, status=1))
        self.assertIn("JSON array", self.send(canal, [canal(None, order("bad", 1, sku="a"))], status=1))
        messages = [canal(None, order("long", 1, note="x" * (4 << 20))), canal(None, order("long", 2, "A2"))]
        self.assertIn("line 1: a message of more than 4 MiB", self.send(canal, messages, ORDERS, status=1))
        self.assertEqual(self.figures("member:long"), (1, 2))


if __name__ == "__main__":
    unittest.main()
