"""oneid and PostgreSQL as stores of orders: each starts with the members, takes messages, and gives totals."""
import json
import re
import shlex
from decimal import Decimal

from . import machine
from .oneid import Layout, Oneid
from .orders import Totals
from .postgresql import PostgreSQL
from .system import Ingest

RECORDS = """  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number, category: enum}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400"""


class OneidOrders(Oneid):
    def __init__(self, programs: str, folder: str, layout: Layout, with_records: bool) -> None:
        super().__init__(programs, folder, layout)
        self.with_records = with_records

    def schema(self) -> str:
        text: str = super().schema()
        return re.sub(r"(?m)^  order: .*", RECORDS, text) if self.with_records else text

    def open(self, members: str) -> None:
        self.start()
        self.ingest(members)

    def take(self, paths: list[str]) -> Ingest:
        (path,) = paths
        result: Ingest = self.ingest(path)
        return result

    def totals(self) -> Totals:
        fields = ["count(order)", "sum(order.amount)", "points"] + ["count(order.line)"] * self.with_records
        text = self.cluster.ctl("export", "count(order) != 0 or points != 0", "--fields", ",".join(fields),
                                "--ids", "card", "--deadline", "120000").stdout
        rows = (json.loads(line, parse_float=Decimal) for line in text.splitlines())
        return {r["ids"]["card"][0]: (r["count(order)"], int(r["sum(order.amount)"] * 100),
                                      r.get("count(order.line)", 0), r["points"]) for r in rows}


class PostgreSQLOrders(PostgreSQL):
    def open(self, members: str) -> None:
        self.start(self.variants[0])
        self.ingest(members)
        self._script("orders.sql")
        self._sql("vacuum analyze profile, identity")
        self._sql("checkpoint")

    def take(self, paths: list[str]) -> Ingest:
        """A connection for each file, all at once."""
        batch = str(self.variant.options["batch"])
        clients = [shlex.join([self.client, "ingest", self._connection(), path, batch, "1"]) for path in paths]
        run = machine.run(["sh", "-c", " & ".join([*clients, "wait"])], self.pids())
        results = [json.loads(line) for line in run.text.splitlines()]
        if len(results) != len(paths):
            raise RuntimeError(f"{self.name}: a client failed; see {self.folder}.log")
        return Ingest(sum(r["lines"] for r in results), sum(r["applied"] for r in results),
                      max(r["seconds"] for r in results), run)

    def totals(self) -> Totals:
        text = self._psql("-At", "-c", "select val, orders, cents, (select count(*) from purchase_line l where l.pid = "
                          "p.pid), points from profile p join identity using (pid) "
                          "where ns = 6 and (orders <> 0 or points <> 0)").decode()
        rows = (line.split("|") for line in text.splitlines())
        return {r[0]: (int(r[1]), int(r[2]), int(r[3]), int(r[4])) for r in rows}

    def stored_bytes(self) -> int:
        """Without the log."""
        return int(self._psql("-At", "-c", "select pg_database_size('postgres')"))
