"""ClickHouse, as the package chdb: the segment questions on tables with one column a tag (peers/clickhouse).

It runs inside its client, so its times include no network hop. It takes no part in ingest or look-ups.
"""
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterable
from importlib import metadata
from typing import Any

from . import duckdb, machine, newer
from .members import multipliers
from .questions import CITIES_OF_EIGHT, answer_of_rows, numbers
from .system import Answer
from .truth import Truth
from .workload import TAGS

CLIENT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../peers/clickhouse/client.py")
# The tables are those of DuckDB. Sets take the place of its joins.
QUESTIONS = duckdb.QUESTIONS | {
    "spent_90_days": "select count() from (select pid from so where day > {day90} and pid in "
                     "(select pid from sp where t6) group by pid having sum(cents) >= 100000)",
    "ten_terms": "select count() from (select pid from so where day > {day90} and pid in (select pid from sp where "
                 f"(t0 or t7 or t9) and not t11 and city in ({numbers(CITIES_OF_EIGHT)}) and gender = 1 and birth_year "
                 "between 1970 and 1999 and points >= 50) "
                 "group by pid having sum(cents) >= 20000 and max(day) > {day30})",
}


class ClickHouse:
    def __init__(self, _programs: str, folder: str) -> None:
        self.folder, self.packages = folder, f"{newer.FOLDER}/chdb"
        # The version of chdb-core begins with that of its ClickHouse.
        self.core = next(iter(metadata.distributions(name="chdb-core", path=[self.packages])), None)
        self.name = f"ClickHouse (chdb-core {self.core.version}), in-process" if self.core else "ClickHouse"
        self.process: subprocess.Popen[str] | None = None

    def missing(self) -> str | None:
        return None if self.core else "chdb is not installed (tools/packages bench)"

    def start(self, _variant: None = None) -> None:
        shutil.rmtree(self.folder, ignore_errors=True)
        os.makedirs(self.folder)
        self.process = subprocess.Popen([sys.executable, CLIENT], env={**os.environ, "PYTHONPATH": self.packages},
                                        cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._run(f"set max_threads = {machine.CORES}")

    def stop(self) -> None:
        if self.process:
            self.process.kill()
            self.process.communicate()
            self.process = None
        shutil.rmtree(self.folder, ignore_errors=True)

    def _run(self, sql: str, runs: int = 1) -> Any:
        assert self.process and self.process.stdout
        print(json.dumps({"sql": sql, "runs": runs}), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError(f"ClickHouse exited with status {self.process.wait()} in: {sql[:200]}")
        return json.loads(line)

    def _file(self, name: str, columns: str, rows: Iterable[Iterable[object]]) -> str:
        """Writes the rows, and returns the SQL that reads them."""
        with open(f"{self.folder}/{name}.tsv", "w", encoding="ascii") as out:
            out.writelines("\t".join(map(str, row)) + "\n" for row in rows)
        return f"file('{name}.tsv', TabSeparated, '{columns}') as {name}"

    def load_segments(self, truth: Truth, copies: int) -> None:
        n = truth.profiles
        profiles = self._file(
            "profiles", "p UInt32, points Int32, city Int16, gender Int8, birth_year Int16, tags Array(UInt16)",
            zip(range(n), truth.points, truth.city, truth.gender, truth.birth_year, truth.tags_of()))
        orders = self._file("orders", "p UInt32, day UInt16, cents Int32",
                            zip(truth.order_profile, truth.order_day, truth.order_cents))
        each = self._file("copies", "i UInt32, m UInt64", enumerate(multipliers(n, copies)))
        pid, tags = f"toUInt32(i * {n} + p * m % {n}) as pid", ", ".join(f"has(tags, {t}) as t{t}" for t in range(TAGS))
        self._run(f"create table sp engine = Memory as select {pid}, points, city, gender, birth_year, {tags} "
                  f"from (select * from {profiles}, {each} order by i, p * m % {n})")
        self._run(f"create table so engine = Memory as select {pid}, day, cents "
                  f"from {orders}, {each} order by day, pid")

    def ask(self, names: list[str], today: int, repeats: int) -> dict[str, Answer]:
        answers = {}
        for name in (n for n in names if n in QUESTIONS):
            result = self._run(QUESTIONS[name].format(day30=today - 30, day90=today - 90), repeats + 1)
            answers[name] = Answer(answer_of_rows(result["rows"]), result["ms"][1:])  # the first run is the warm-up
        return answers
