"""The systems of the suite `shipped`. Each keeps three copies of the data."""
import json
import re
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from . import machine, truth, workload
from .growth import DEADLINE_MS, shipped_schema
from .oneid import Layout, Oneid
from .redis import Connection, Valkey
from .shipped_data import NAMESPACES
from .shipped_retail import BRAND, KINDS, REGION, STEPS, TABLES, VALID_DAYS, RetailData
from .single import Replicated, compare
from .suite_gateway import OverHttp, canonical
from .system import Ingest, Variant

WRITES = {"checkpoints": "oneid_node_checkpoint_seconds_count", "folds": "oneid_node_folds_total"}
LUA_TOTALS = """
local lines, views = 0, 0
for pid = 1, tonumber(redis.call('GET', 'pid')) do
  for _, entry in ipairs(redis.call('LRANGE', 'o:' .. pid, 0, -1)) do
    lines = lines + #cjson.decode(entry:match('{.*')).lines
  end
  local fields = redis.call('HGETALL', 'p:' .. pid)
  for i = 1, #fields, 2 do
    if fields[i]:sub(1, 2) == 'v:' then views = views + fields[i + 1] end
  end
end
return cjson.encode{lines = lines, views = views}"""


class OneidCopies(OverHttp, Oneid):
    """Events come by import, and profiles go over HTTP."""

    more_fields: tuple[str, ...] = ()  # of a dump

    def __init__(self, programs: str, folder: str, memory_mb: int, shards: int = 6) -> None:
        super().__init__(programs, folder,
                         Layout(3, shards, 3, keys=True, limits=f"limits: {{memory_mb: {memory_mb}}}"))
        self.name = f"oneid ({self.layout}, memory_mb {memory_mb})"

    def schema(self) -> str:
        return re.sub(r"(?m)^( *)# (earn: )", r"\1\2", shipped_schema())

    def configure(self, **options: object) -> None:
        super().configure(metrics=True, gateways=1, sources={"bench": (self.key, "read")}, **options)
        self.http_port = self.cluster.gateway_ports[0]

    def limit_heads(self, kb: int) -> None:
        """Restarts the gateway."""
        file, address = Path(self.cluster.file), f'"{self.cluster.url()}"'
        text = file.read_text(encoding="utf-8")
        file.write_text(text.replace(address, f"{address}, limits: {{head_kb: {kb}}}"), encoding="utf-8")
        self.cluster.terminate("gateway-1")
        self.cluster.start_gateway(1)
        self.cluster.wait_gateway(1)
        answer = self.cluster.http("GET", "/healthz", key=None, headers={"X": "x" * kb * 1024})
        compare(self.name, {"a large head": answer.status}, {"a large head": 431})

    def import_options(self) -> list[str]:
        return []

    def ingest(self, path: str) -> Ingest:
        result: Ingest = Oneid.ingest(self, path)
        return result

    def catch_up(self) -> None:
        self.settle()

    def machines(self) -> list[list[int]]:
        """The processes of each. Any node may share its machine with the only router and gateway."""
        return [[node, *set(self.pids()) - set(self.node_pids())] for node in self.node_pids()]

    def metric(self, name: str) -> Iterator[float]:
        """Its values on all nodes."""
        for i in range(self.layout.nodes):
            page = self.cluster.http("GET", "/metrics", key=None, port=self.cluster.metrics_ports[f"node-{i + 1}"])
            yield from map(float, re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", page.body.decode()))

    def writes(self) -> dict[str, list[float]]:
        return {kind: list(self.metric(name)) for kind, name in WRITES.items()}

    def _export(self, *options: str) -> Iterator[Any]:
        text = self.cluster.ctl("export", "true", *options, "--deadline", str(DEADLINE_MS)).stdout
        return map(json.loads, text.splitlines())

    def dump(self, path: str) -> None:
        fields = ("points,city,gender,birth_year,tags,count(order),sum(order.amount)", *self.more_fields)
        rows = self._export("--fields", ",".join(fields),
                            "--ids", ",".join(NAMESPACES.get(ns, ns) for ns in workload.NAMESPACES))
        truth.write_lines(path, (canonical({
            "identities": r["ids"], "traits": r, "tags": r["tags"], "counters": {"points": r.get("points") or 0},
            "metrics": {"order": {"count": r["count(order)"], "sums": {"amount": r["sum(order.amount)"]}}},
        }) + "".join(f"|{r.get(field) or ''}" for field in self.more_fields) for r in rows))

    def totals(self) -> Any:
        report = self.cluster.json("report", "true", "--measure", "sum(count(order.line)), sum(count(view, ever))")
        return dict(zip(("lines", "views"), map(int, report["rows"][0])))


def retail_file(programs: str, members: int) -> str:
    """The file that `oneidctl init` writes for three nodes."""
    with tempfile.TemporaryDirectory() as folder:
        machine.run([f"{programs}/oneidctl", "init", "--nodes", "3", "--members", str(members)],
                    folder=folder)
        return Path(folder, "cluster.yml").read_text(encoding="utf-8")


class OneidRetail(OneidCopies):
    """It has the schema of the cluster file `text`, and by default its shards."""

    more_fields = ("year_spend", "level", "level_until", "count(coupon,365d)", "consent(marketing.sms)")

    def __init__(self, programs: str, folder: str, memory_mb: int, text: str, shards: int | None = None) -> None:
        super().__init__(programs, folder, memory_mb, shards or int(re.findall(r"(?m)^shards: (\d+)", text)[0]))
        self.text = text

    def schema(self) -> str:
        """The harness writes the time zone."""
        return str(re.findall(r"(?s)\ntimezone:[^\n]*(.*)\nlimits:", self.text)[0])

    def fill_tables(self, data: RetailData) -> None:
        for table in TABLES:
            self.cluster.ctl("table", "import", table, f"{data.folder}/{table}.jsonl", "--yes")
        for kind in KINDS:
            self.cluster.ctl("coupon", "define", kind, f"{data.folder}/{kind}.yml")

    def _cents(self, event: str, field: str, *options: str, who: str = "not false") -> int:
        """The sum of the group with the greatest key. Only the condition `true` includes walk-ins."""
        report = self.cluster.json("report", who, "--of", event, "--measure", f"sum({event}.{field})", *options)
        return int(round(100 * max(report["rows"], default=[0])[-1]))

    def totals(self) -> Any:
        return {**super().totals(), "walk_ins": self._cents("order", "amount", "--by", "walk_in", who="true"),
                "brand_paid": self._cents("order.line", "paid", "--where", f"sku.brand = {BRAND}"),
                "region_refunds": -self._cents("order.entry", "amount", "--where",
                                               f"kind = refund and shop.region = {REGION}")}


class PostgreSQLCopies(Replicated):
    scripts: tuple[str, ...] = ("schema.sql", "shipped.sql")

    def __init__(self, programs: str, folder: str) -> None:
        super().__init__(programs, folder)
        self.client, self.variant = f"{programs}/bench_postgresql", self.variants[0]
        self.name += ", ANY 1 of 2 synchronous standbys"

    def start(self, variant: Variant | None = None) -> None:
        super().start()
        for script in self.scripts:
            self._script(script)
        self.set_quorum(1)

    def machines(self) -> list[list[int]]:
        return [[pid] for pid in self.pids()]

    def catch_up(self) -> None:
        self._wait_for_standbys()

    def totals(self) -> Any:
        return {"lines": self._value("select sum(jsonb_array_length(lines)) from orders"),
                "views": self._value("select count(*) from views")}


class PostgreSQLRetail(PostgreSQLCopies):
    """Does the work of OneidRetail: see peers/postgresql/retail.sql."""

    SETTINGS = (*PostgreSQLCopies.SETTINGS, "hot_standby=on")  # or a standby takes no CHECKPOINT
    scripts = ("schema.sql", "live_indexes.sql", "retail.sql")
    more_columns = f""", coalesce((SELECT nullif(sum(year_spend), 0)::text FROM lots l WHERE l.pid = p.pid), ''),
        coalesce((ARRAY{list(STEPS)})[level], ''),
        CASE level WHEN 0 THEN ''
            ELSE (make_date((level_month + 13) / 12, (level_month + 13) % 12 + 1, 1) - 1)::text END,
        (SELECT coalesce(nullif(count(*), 0)::text, '') FROM coupons c WHERE c.pid = p.pid),
        CASE WHEN sms THEN '1' ELSE '' END"""

    def __init__(self, programs: str, folder: str) -> None:
        super().__init__(programs, folder)
        self.name += ", like work"

    def fill_tables(self, _: RetailData) -> None:
        for table, rows in TABLES.items():
            self._copy(table, ("\t".join(row.values()) + "\n" for row in rows))
        self._copy("coupon_kinds", (f"{name}\t{VALID_DAYS}\n" for name in KINDS))

    def catch_up(self) -> None:
        """Pays for the load's dead rows and dirty pages, on all three servers."""
        self._sql("vacuum")
        self.checkpoint()
        super().catch_up()
        for standby in self.standbys:
            standby.checkpoint()

    def totals(self) -> Any:
        lines = "lines l join orders o using (order_no) join products p on p.key = sku where pid is not null"
        return {name: self._value(f"select coalesce({what}, 0) from {rows}") for name, what, rows in (
            ("views", "count(*)", "views"), ("walk_ins", "sum(cents)", "orders where pid is null"),
            ("lines", "count(*)", lines), ("brand_paid", "sum(paid)", f"{lines} and brand = '{BRAND}'"),
            ("region_refunds", "sum(r.cents)", "refunds r join orders using (order_no) join shops s on s.key = shop "
                                               f"where region = '{REGION}'"))}


class ValkeyCopies(Valkey):
    SETTINGS = {"repl-diskless-sync-delay": 0, "client-output-buffer-limit": "replica 0 0 0"}

    def __init__(self, programs: str, folder: str) -> None:
        super().__init__(programs, folder)
        self.replicas = [Valkey(programs, f"{folder}-replica-{i}") for i in (1, 2)]
        self.name += ", 2 asynchronous replicas, appendfsync everysec"

    def start(self, variant: Variant | None = None) -> None:
        usual = self.variants[0]
        super().start(replace(usual, options={**usual.options, "settings": self.SETTINGS}))
        for replica in self.replicas:
            replica.start(usual)
            with Connection(replica.port) as c:
                c.command("REPLICAOF", "127.0.0.1", self.port)
        self.catch_up()

    def stop(self) -> None:
        super().stop()
        for replica in self.replicas:
            replica.stop()

    def pids(self) -> list[int]:
        return [*super().pids(), *(pid for replica in self.replicas for pid in replica.pids())]

    def machines(self) -> list[list[int]]:
        return [[pid] for pid in self.pids()]

    def catch_up(self) -> None:
        with Connection(self.port) as c:
            c.command("INCR", "waits")  # WAIT covers everything up to this connection's last write
            machine.wait_for(lambda: c.command("WAIT", 2, 1000) == b"2", "both replicas have caught up")

    def dump(self, path: str) -> None:
        self.replicas[0].dump(path)

    def totals(self) -> Any:
        with Connection(self.replicas[1].port) as c:
            return json.loads(c.command("EVAL_RO", LUA_TOTALS, 0))
