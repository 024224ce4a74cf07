"""The 69,659 orders of CDNOW (docs/internals/testing.md#public-data-sets), and a cluster that lives after the last."""
import gzip
import pathlib
import unittest
from datetime import datetime

from clocked import ClockedCluster
from harness import PATIENT, faketime_library, with_clock

DATA = pathlib.Path(__file__).resolve().parents[3] / "shared/data/cdnow_orders.csv.gz"
NOW = datetime(2026, 7, 1, 12, 0)
SCHEMA = """identities:
  - {name: customer, limit: 1}
traits:
  - {name: points, type: counter}
  - {name: growth, type: counter}
levels: {by: growth, steps: {silver: 100}}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, cds: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
"""
MAPPING = """event: order
columns:
  order_no: field order_no
  customer_id: id customer
  order_date: time
  cds: field cds
  amount: field amount
"""

needs_data = unittest.skipUnless(DATA.exists() and faketime_library(),
                                 "skipped: needs ../shared/data and Debian's libfaketime")


def rows():
    with gzip.open(DATA, "rt", encoding="ascii") as f:
        return f.readlines()[1:]


class CdnowCluster(ClockedCluster):
    def __init__(self, schema=SCHEMA, **options):
        super().__init__(NOW, schema=schema, **{"nodes": 1, "shards": 2, **options})

    def command(self, key, args):
        return with_clock(args, self.clock)

    def import_words(self, lines):
        """Writes the rows as a file. Returns the words with which oneidctl imports it."""
        table, mapping = pathlib.Path(self.folder, "orders.csv"), pathlib.Path(self.folder, "orders.yml")
        table.write_text("order_no,customer_id,order_date,cds,amount\n" + "".join(lines))
        mapping.write_text(MAPPING)
        return "import", str(table), "--map", str(mapping), *PATIENT

    def load(self, lines, *options):
        self.ctl(*self.import_words(lines), *options)
