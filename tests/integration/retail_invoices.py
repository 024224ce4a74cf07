"""The invoices of the Online Retail data set (UCI) that have a customer."""
import csv
import functools
import gzip
from collections import defaultdict
from dataclasses import dataclass, field
from datetime import datetime


@dataclass
class Invoice:
    number: str
    customer: str
    time: datetime
    lines: list[tuple[str, int, int]] = field(default_factory=list)  # stock code, quantity, pence

    @property
    def pence(self) -> int:
        return sum(pence for _, _, pence in self.lines)


@functools.cache
def read(path: str) -> tuple[list[Invoice], list[Invoice]]:
    """Orders and refunds, in the order of the file. An invoice has the time of its earliest line."""
    invoices: dict[str, Invoice] = {}
    with gzip.open(path, "rt", encoding="utf-8-sig", newline="") as f:
        for row in csv.DictReader(f):
            number, customer, quantity = row["InvoiceNo"], row["CustomerID"].removesuffix(".0"), int(row["Quantity"])
            if not customer:
                continue
            time = datetime.fromisoformat(row["InvoiceDate"])
            invoice = invoices.setdefault(number, Invoice(number, customer, time))
            invoice.time = min(invoice.time, time)
            invoice.lines.append((row["StockCode"], quantity, quantity * round(float(row["UnitPrice"]) * 100)))
    return ([i for i in invoices.values() if not i.number.startswith("C")],
            [i for i in invoices.values() if i.number.startswith("C")])


def refunded(orders: list[Invoice], refunds: list[Invoice]) -> list[Invoice]:
    """A refund does not name its order. These are the orders whose customer later got exactly their amount back."""
    times = defaultdict(list)
    for r in refunds:
        times[r.customer, -r.pence].append(r.time)
    return [o for o in orders if o.pence > 0 and any(t > o.time for t in times.get((o.customer, o.pence), ()))]


def countries(path: str) -> dict[str, str]:
    """Each customer's latest."""
    with gzip.open(path, "rt", encoding="utf-8-sig", newline="") as f:
        rows = sorted(((row["InvoiceDate"], row["CustomerID"], row["Country"]) for row in csv.DictReader(f)),
                      key=lambda row: row[0])
    return {customer.removesuffix(".0"): country for _, customer, country in rows if customer}
