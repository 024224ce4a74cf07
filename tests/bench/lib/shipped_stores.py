"""The systems of the suite `shipped`. Each keeps three copies of the data."""
import json
import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

from . import machine, truth, workload
from .growth import DEADLINE_MS, shipped_schema
from .oneid import Layout, Oneid
from .redis import Connection, Valkey
from .shipped_data import NAMESPACES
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

    def __init__(self, programs: str, folder: str, memory_mb: int) -> None:
        super().__init__(programs, folder, Layout(3, 6, 3, keys=True, limits=f"limits: {{memory_mb: {memory_mb}}}"))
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
        rows = self._export("--fields", "points,city,gender,birth_year,tags,count(order),sum(order.amount)",
                            "--ids", ",".join(NAMESPACES.get(ns, ns) for ns in workload.NAMESPACES))
        truth.write_lines(path, (canonical({
            "identities": r["ids"], "traits": r, "tags": r["tags"], "counters": {"points": r.get("points") or 0},
            "metrics": {"order": {"count": r["count(order)"], "sums": {"amount": r["sum(order.amount)"]}}},
        }) for r in rows))

    def totals(self) -> Any:
        report = self.cluster.json("report", "true", "--measure", "sum(count(order.line)), sum(count(view, ever))")
        return dict(zip(("lines", "views"), map(int, report["rows"][0])))


class PostgreSQLCopies(Replicated):
    def __init__(self, programs: str, folder: str) -> None:
        super().__init__(programs, folder)
        self.client, self.variant = f"{programs}/bench_postgresql", self.variants[0]
        self.name += ", ANY 1 of 2 synchronous standbys"

    def start(self, variant: Variant | None = None) -> None:
        super().start()
        self._script("schema.sql")
        self._script("shipped.sql")
        self.set_quorum(1)

    def catch_up(self) -> None:
        self._wait_for_standbys()

    def totals(self) -> Any:
        return {"lines": self._value("select sum(jsonb_array_length(lines)) from orders"),
                "views": self._value("select count(*) from views")}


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

    def catch_up(self) -> None:
        with Connection(self.port) as c:
            c.command("INCR", "waits")  # WAIT covers everything up to this connection's last write
            machine.wait_for(lambda: c.command("WAIT", 2, 1000) == b"2", "both replicas have caught up")

    def dump(self, path: str) -> None:
        self.replicas[0].dump(path)

    def totals(self) -> Any:
        with Connection(self.replicas[1].port) as c:
            return json.loads(c.command("EVAL_RO", LUA_TOTALS, 0))
