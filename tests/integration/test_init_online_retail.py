"""A new user's first file: the Online Retail data set goes as it is into the cluster of `oneidctl init`."""
import collections
import csv
import gzip
import json
import unittest
from decimal import Decimal
from pathlib import Path

import retail
from marks import heavy, optimised
from test_init import FolderTest


@optimised
@heavy
@unittest.skipUnless(retail.find(), "the Online Retail data is not here (set ONEID_RETAIL_CSV): skipped")
class OnlineRetailTest(FolderTest):
    def count(self, expr):
        return json.loads(self.ctl("count", expr, "--json").stdout)["count"]

    def test_the_file_comes_in_and_a_segment_is_exact(self):
        with gzip.open(retail.find(), "rt", encoding="utf-8-sig", newline="") as f:
            _, *lines = f
        invoices, spent = collections.defaultdict(set), collections.defaultdict(Decimal)
        for invoice, _, _, quantity, _, price, customer, _ in csv.reader(lines):
            if customer and not invoice.startswith("C"):
                invoices[customer].add(invoice)
                spent[customer] += int(quantity) * Decimal(price)
        self.init()
        self.ctl("up")

        # The file has credit notes, write-offs without a price, and one invoice whose rows stand apart.
        mapping = Path(self.folder, "retail.yml")
        stopped = self.ctl("import", retail.find(), "--guess", "--yes", "--backfill", "--out", str(mapping),
                           status=1)
        self.assertIn("such returns name no sale", stopped.stdout + stopped.stderr)
        mapping.write_text(mapping.read_text("utf-8") + "negative: leave_out\n", "utf-8")
        self.assertIn("accepted 20726, duplicates 0, rejected 0",
                      self.ctl("import", retail.find(), "--map", str(mapping), "--backfill").stdout)

        self.assertEqual(self.count("true"), len(invoices))
        busiest = max(invoices, key=lambda customer: len(invoices[customer]))
        person = json.loads(self.ctl("get", f"receipt:{min(invoices[busiest])}", "--json").stdout)["identities"]
        self.assertEqual(person["customer"], [busiest.removesuffix(".0")])
        self.assertCountEqual(person["receipt"], invoices[busiest])
        self.ctl("segment", "define", "best", "count(order, ever) >= 10 and sum(order.amount, ever) >= 5000")
        best = sum(len(invoices[c]) >= 10 and spent[c] >= 5000 for c in invoices)
        self.assertEqual(self.count("segment(best)"), best)
        report = json.loads(self.ctl("report", "true", "--measure", "sum(order.amount, ever)", "--json").stdout,
                            parse_float=Decimal)
        self.assertEqual(report["rows"], [[sum(spent.values())]])
        self.ctl("check")


if __name__ == "__main__":
    unittest.main(verbosity=2)
