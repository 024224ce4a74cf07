"""The web shop of test_brand_year.py: a database with members, orders and items, whose money is in fen."""
import csv
import json
import pathlib

from binlog import TEXT, Canal, Table
from harness import PATIENT
from model_brand import NAMESPACES
from undoing import lines

MEMBERS = Table("members", {"member": TEXT, "birth": "date", "guide": TEXT})
ORDERS = Table("orders", {"id": TEXT, **dict.fromkeys(NAMESPACES, TEXT), "fen": "bigint", "time": "datetime"})
ITEMS = Table("items", {"id": "bigint", "order_id": TEXT, "qty": "bigint", "fen": "bigint"})
MAPPINGS = {
    "members": {"source": "shop",
                "columns": {"member": "id member", "birth": "trait birth", "guide": "trait guide"}},
    "orders": {"source": "shop", "event": "order", "hold": "shop", "scale": {"fen": 0.01, "items.fen": 0.01},
               "columns": {"id": "field order_no", "fen": "field amount", "time": "time",
                           **{name: f"id {name}" for name in NAMESPACES}},
               "items": {"table": "items", "match": {"order_id": "id"}, "key": ["id"],
                         "columns": {"qty": "line qty", "fen": "line amount"}}},
}


class Shop:
    """A change of its tables returns Canal's messages."""

    def __init__(self, cluster, moment):
        self.cluster, self.moment, self.canal = cluster, moment, Canal()
        self.orders, self.items = {}, {}  # by the order's number

    def sell(self, version, sale):
        key, (namespace, value) = version.key, sale.who.split(":")
        self.orders[key] = {"id": key, namespace: value, "fen": 100 * version.amount, "time": sale.time}
        self.items[key] = [{"id": i, "order_id": key, "qty": 1, "fen": 100 * amount}
                           for i, amount in enumerate(version.lines)]
        rows = [(ORDERS, self.orders[key]), *((ITEMS, item) for item in self.items[key])]
        return [message for table, row in rows for message in self.canal.insert(table, self.moment(), row)]

    def reprice(self, key, amount):
        messages = self.canal.update(ORDERS, self.moment(), self.orders[key], fen=100 * amount)
        self.orders[key]["fen"] = 100 * amount
        return messages

    def drop_item(self, key):
        return self.canal.delete(ITEMS, self.moment(), self.items[key].pop())

    def amounts(self, key):
        """Of the order, and of its lines."""
        return self.orders[key]["fen"] // 100, tuple(item["fen"] // 100 for item in self.items[key])

    def mapping(self, table):
        path = pathlib.Path(self.cluster.folder, f"shop-{table}.yml")
        path.write_text(json.dumps(MAPPINGS[table]), encoding="utf-8")
        return str(path)

    def deliver(self, messages, table="orders"):
        """Returns the summary."""
        return self.cluster.json("import", "-", "--envelope", "canal", "--table", table, "--map", self.mapping(table),
                                 "--news", *PATIENT, data=lines(messages))

    def export(self, table, rows):
        path = f"{self.cluster.folder}/shop-{table.name}.csv"
        with open(path, "w", encoding="utf-8", newline="") as f:
            writer = csv.DictWriter(f, table.columns)
            writer.writeheader()
            writer.writerows(rows)
        return path

    def import_export(self, keys):
        """Returns the summary."""
        orders = self.export(ORDERS, [self.orders[key] for key in keys])
        items = self.export(ITEMS, [item for key in reversed(keys) for item in self.items[key]])
        return self.cluster.json("import", orders, "--items", items, "--map", self.mapping("orders"),
                                 "--expect", f"amount={sum(self.amounts(key)[0] for key in keys)}",
                                 "--as-of", self.moment().isoformat(), "--news", *PATIENT)
