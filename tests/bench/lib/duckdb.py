"""DuckDB: the segment questions on in-memory tables, with one boolean column a tag (peers/duckdb).

DuckDB runs inside its client, so its times include no network hop. It takes no part in ingest or look-ups.
"""
import json
import os
import shutil
import subprocess

from . import machine
from .members import multipliers
from .questions import CITIES_OF_EIGHT, CITIES_OF_FOUR, answer_of_rows, numbers
from .system import Answer
from .workload import TAGS

HERE = os.path.dirname(os.path.abspath(__file__))
CLIENT = os.path.join(HERE, "../peers/duckdb/client.js")
MODULES = os.path.join(HERE, "../../../build/duckdb/node_modules")  # installed by tools/packages bench

QUESTIONS = {
    "one_tag": "select count(*) from sp where t3",
    "three_tags": "select count(*) from sp where t0 and t1 and t2",
    "any_and_not": "select count(*) from sp where (t5 or t8 or t13) and not t1",
    "tag_and_cities": f"select count(*) from sp where t2 and city between {CITIES_OF_FOUR[0]} and {CITIES_OF_FOUR[-1]}",
    "points_and_tag": "select count(*) from sp where points >= 200 and t4",
    "orders_30_days": "select count(*) from (select pid from so where day > {day30} group by pid having count(*) >= 2)",
    "spent_90_days": "select count(*) from (select pid from so join sp using (pid) where t6 and day > {day90} "
                     "group by pid having sum(cents) >= 100000)",
    "ten_terms": "select count(*) from (select pid from so join sp using (pid) where (t0 or t7 or t9) and not t11 "
                 f"and city in ({numbers(CITIES_OF_EIGHT)}) and gender = 1 and birth_year between 1970 and 1999 and points >= 50 "
                 "and day > {day90} group by pid having sum(cents) >= 20000 and max(day) > {day30})",
    "by_city": "select city, count(*) from sp where (t1 or t4) and gender = 1 group by city",
}


class DuckDB:
    def __init__(self, programs, folder):
        self.folder, self.process = folder, None
        self.node, self.environment = shutil.which("node"), {**os.environ, "NODE_PATH": MODULES}
        self.version = self._version() if self.node else None
        self.name = f"DuckDB {self.version}, in-process" if self.version else "DuckDB"

    def _version(self):
        """None if Node.js cannot load the package."""
        done = subprocess.run([self.node, "-p", "require('@duckdb/node-api').version()"], env=self.environment, capture_output=True,
                              text=True, check=False)
        return done.stdout.strip().lstrip("v") if done.returncode == 0 else None

    def missing(self):
        return None if self.version else "Node.js or @duckdb/node-api is not installed (tools/packages bench)"

    def start(self, _variant=None):
        shutil.rmtree(self.folder, ignore_errors=True)
        os.makedirs(self.folder)
        self.process = subprocess.Popen([self.node, CLIENT], env=self.environment, cwd=self.folder, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        self._run(f"set threads = {machine.CORES}")

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.communicate()
            self.process = None
        shutil.rmtree(self.folder, ignore_errors=True)

    def _run(self, sql, runs=1):
        print(json.dumps({"sql": sql, "runs": runs}), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError(f"DuckDB exited with status {self.process.wait()} in: {sql[:200]}")
        return json.loads(line)

    def _load(self, table, columns, rows):
        self._run(f"create table {table} ({columns})")
        with open(f"{self.folder}/{table}.tsv", "w", encoding="ascii") as out:
            out.writelines("\t".join(map(str, row)) + "\n" for row in rows)
        self._run(f"copy {table} from '{table}.tsv' (delimiter '\t', header false)")

    def load_segments(self, truth, copies):
        """Profiles (sp) are sorted by number. Orders (so) are sorted by day, so a window skips whole row groups."""
        n = truth.profiles
        self._load("base_profiles", "pid int, points int, city smallint, gender tinyint, birth_year smallint, tags smallint[]",
                   zip(range(n), truth.points.tolist(), truth.city.tolist(), truth.gender.tolist(), truth.birth_year.tolist(), truth.tags_of()))
        self._load("base_orders", "pid int, day smallint, cents int",
                   zip(truth.order_profile.tolist(), truth.order_day.tolist(), truth.order_cents.tolist()))
        self._load("copies", "i int, m bigint", enumerate(multipliers(n, copies)))
        place = f"(i * {n} + pid * m % {n})::int"
        tags = ", ".join(f"list_contains(tags, {t}) as t{t}" for t in range(TAGS))
        self._run(f"create table sp as select place as pid, points, city, gender, birth_year, {tags} "
                  f"from (select {place} as place, * from base_profiles, copies order by place)")
        self._run(f"create table so as select {place} as pid, day, cents from base_orders, copies order by day, 1")
        self._run("analyze")

    def ask(self, names, today, repeats):
        answers = {}
        for name in (n for n in names if n in QUESTIONS):
            result = self._run(QUESTIONS[name].format(day30=today - 30, day90=today - 90), repeats + 1)
            answers[name] = Answer(answer_of_rows(result["rows"]), result["ms"][1:])  # the first run is the warm-up
        return answers
