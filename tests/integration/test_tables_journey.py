"""The Complete Journey as bare lines and a table of products, against the same join in SQL."""
import csv
import gzip
import sqlite3
import unittest
from pathlib import Path

from harness import PATIENT
from marks import heavy, optimised
from test_programme_points import JOURNEY, YEAR
from test_restore import ArchiveCase

SCHEMA = f"""identities:
  - {{name: household, limit: 1}}
traits:
  - {{name: points, type: counter}}
events:
  order:
    key: order_no
    fields: {{order_no: text, amount: number, shop: enum}}
    lines: {{sku: enum, amount: number}}
    metrics: [count, sum(amount)]
    keep_days: 1200
    history_days: 1200
    earn:
      - {{counter: points, of: line.amount, rate: 1, from: 2020-01-01, where: "sku.department != FUEL"}}
      - {{counter: points, of: line.amount, rate: 1, from: {YEAR}-11-20, until: {YEAR}-11-26,
         where: "sku.department != FUEL and sku.brand = Private"}}
      - {{counter: points, gives: 5, from: 2020-01-01, where: "amount >= 20"}}
tables:
  products:
    for: [order.line.sku]
    columns: {{department: enum, brand: enum}}
"""
LINES = """event: order
columns: {household: id household, basket: field order_no, shop: field shop, time: time, sku: line sku,
          amount: line amount}
"""
PRODUCTS = "into: products\ncolumns: {key: key, department: column department, brand: column brand}\n"
KEYS = (["department"], ["brand"], ["department", "brand"])


def load():
    """The lines of 2017 move into the year before last. Products without a department get no row."""
    db = sqlite3.connect(":memory:")
    db.executescript("""create table lines (household, basket, shop, time, sku, amount);
                        create table products (key primary key, department, brand);""")
    with gzip.open(JOURNEY, "rt", encoding="utf-8") as file:
        for r in csv.DictReader(file):
            time = f"{YEAR}{r['transaction_timestamp'][4:]}"
            db.execute("insert into lines values (?, ?, ?, ?, ?, ?)",
                       (r["household_id"], r["basket_id"], r["store_id"], time, r["product_id"], r["sales_value"]))
            if r["department"]:
                db.execute("insert or ignore into products values (?, ?, ?)",
                           (r["product_id"], r["department"], r["brand"]))
    return db


@optimised
@heavy
@unittest.skipUnless(JOURNEY.exists(), "skipped: ../shared/data is not there")
class JourneyTest(ArchiveCase):
    maxDiff = None

    def file_of(self, table, mapping):
        rows = self.db.execute(f"select * from {table}")
        with Path(self.top, f"{table}.csv").open("w", encoding="utf-8", newline="") as file:
            csv.writer(file).writerows([[column[0] for column in rows.description], *rows])
        Path(self.top, f"{table}.yml").write_text(mapping, encoding="utf-8")
        return [f"{self.top}/{table}.csv", "--map", f"{self.top}/{table}.yml", *PATIENT]

    def by_sql(self, keys):
        names = ", ".join(keys)
        rows = self.db.execute(f"""select {names}, sum(round(amount * 100)), count(distinct household)
                                   from lines left join products on key = sku group by {names}""")
        return {tuple(row[:-2]): row[-2:] for row in rows}

    @staticmethod
    def by_cluster(c, keys):
        by = ", ".join(f"order.line.sku.{key}" for key in keys)
        table = c.json("report", "true", "--of", "order.line", "--by", by,
                       "--measure", "sum(order.line.amount), people", *PATIENT)
        return {tuple(row[:-2]): (round(row[-2] * 100), row[-1]) for row in table["rows"]}

    def assert_equal_to_sql(self, c):
        for keys in KEYS:
            self.assertEqual(self.by_cluster(c, keys), self.by_sql(keys))
        (buyers,), = self.db.execute("""select count(distinct household) from lines join products on key = sku
                                        where department = 'MEAT' and brand = 'Private'""")
        self.assertEqual(c.count("count(order.line where sku.department = MEAT and sku.brand = Private) >= 1"), buyers)

    def points_by_sql(self):
        """An order with a product that had no row still waits for it, and so follows the table."""
        (points,), = self.db.execute("""
            with waiting as (select basket from lines where sku not in (select key from first_products)),
            judged as (select lines.*, iif(basket in waiting, p.department, f.department) as department,
                              iif(basket in waiting, p.brand, f.brand) as brand, round(amount * 100) as cents
                       from lines left join products p on p.key = sku left join first_products f on f.key = sku)
            select sum(points) from (
                select cast(sum(cents * (department is not 'FUEL')
                                * (1 + (brand is 'Private' and substr(time, 6, 5) between '11-20' and '11-26')))
                            as integer) / 100 + 5 * (sum(cents) >= 2000) as points
                from judged group by household, basket)""")
        return points

    def import_products(self, c):
        c.ctl("table", "import", "products", *self.file_of("products", PRODUCTS), "--replace", "--yes")
        c.wait(lambda: self.by_cluster(c, KEYS[2]) == self.by_sql(KEYS[2]), "queries see the table")

    def test_sales_and_buyers_by_department_and_brand(self):
        self.db = load()
        self.addCleanup(self.db.close)
        c = self.new_cluster(nodes=3, shards=2, replicas=3, schema=SCHEMA, timezone="UTC").start()
        c.ctl("table", "import", "products", *self.file_of("products", PRODUCTS), "--yes")
        c.ctl("import", *self.file_of("lines", LINES), "--yes")
        self.import_products(c)
        self.assert_equal_to_sql(c)
        points = ("report", "true", "--measure", "sum(points)", *PATIENT)
        self.assertEqual(c.json(*points)["rows"], [[200_874]])

        self.db.executescript("""create table first_products (key primary key, department, brand);
                                 insert into first_products select * from products;""")
        self.assertEqual(self.points_by_sql(), 200_874)

        self.db.executescript("""update products set department = 'MEAT' where department = 'MEAT-PCKGD';
                                 update products set brand = null where key like '%7';
                                 delete from products where key like '%13';""")
        self.import_products(c)
        self.assert_equal_to_sql(c)

        c.ctl("rebalance", "--shards", "4", "--yes", "--wait", "--force", *PATIENT)
        self.assert_equal_to_sql(c)

        c.kill("node-1")
        self.db.execute("update products set department = 'FUEL' where key like '%21'")
        self.import_products(c)
        self.assert_equal_to_sql(c)
        c.start_node(1)
        c.wait_serving()
        c.kill("node-2")
        c.wait(lambda: c.count("true") == 2377, "the other nodes lead")
        self.assert_equal_to_sql(c)
        c.start_node(2)
        c.wait_serving()

        earned = [[self.points_by_sql()]]
        c.wait(lambda: c.json(*points)["rows"] == earned, "the waiting orders follow the table")
        self.backup(c, "run")
        c.ctl("table", "set", "products", "1034290", "department=LATER")
        c.terminate("router-1", "node-1", "node-2", "node-3")
        self.restore(c)
        c.start()
        self.assert_equal_to_sql(c)
        self.assertEqual(c.json(*points)["rows"], earned)


if __name__ == "__main__":
    unittest.main()
