"""Runs copies of oneid-feed between a test's database and its cluster.

    db = ShopDatabase(server, "mall")    # a server of databases.py
    db.run("CREATE TABLE users (id INT PRIMARY KEY)")
    db.insert("users", {"id": 1})
    feed = SqlFeed(cluster, db, {"members": query("users", 'SELECT id, id AS "id member" FROM users')})
    feed.start().full_pass()
"""
import http.client
import json
import pathlib
import subprocess
import time
from datetime import datetime, timedelta

from clocked import ZONE
from databases import PASSWORD
from harness import BIN, PATIENT, WAIT_S, free_ports

QUICK = {"every": "100ms", "overlap": "2s", "missing_for": "100ms", "full_every": "300ms"}
ON_DEMAND = {"full_every": "1d"}  # after the first load, only SqlFeed.full_pass starts one


def ago(**span):
    """A time in the cluster's zone, as a DATETIME column has it."""
    return datetime.now(ZONE).replace(tzinfo=None) - timedelta(**span)


def query(table, sql, key=("id",), **mapping):
    return {"table": table, "key": list(key), "query": sql, **mapping}


class ShopDatabase:
    """A new database, as its owner sees it. Statements may use MySQL's type DATETIME on any server."""

    def __init__(self, server, name):
        self.server, self.name, self.connection = server, name, server.create(name)
        self.is_postgresql = server.scheme == "postgresql"

    def close(self):
        self.connection.close()

    def reconnect(self):
        self.close()
        self.connection = self.server.connect(self.name)

    def run(self, sql, *values):
        """Returns the rows. Each %s stands for a value."""
        with self.connection.cursor() as cursor:
            cursor.execute(sql.replace("DATETIME", "TIMESTAMP") if self.is_postgresql else sql, values or None)
            return list(cursor.fetchall()) if cursor.description else []

    def script(self, statements):
        for sql in filter(str.strip, statements.split(";")):
            self.run(sql)

    def insert(self, table, *rows):
        """The rows are dicts with the same keys."""
        marks = f"({', '.join(['%s'] * len(rows[0]))})"
        self.run(f"INSERT INTO {table} ({', '.join(rows[0])}) VALUES {', '.join([marks] * len(rows))}",
                 *(row[column] for row in rows for column in rows[0]))

    def update(self, table, row_id, **cells):
        self.run(f"UPDATE {table} SET {', '.join(f'{column} = %s' for column in cells)} WHERE id = %s",
                 *cells.values(), row_id)


class SqlFeed:
    def __init__(self, cluster, db, queries, name=None, **keys):
        """Adds the feed to the cluster file. `queries` has each query's file as a dict or a text. `keys` are the
        feed's further keys; None leaves out one of QUICK."""
        self.cluster, self.name, self.ports, self.line = cluster, name or db.name, {}, ""
        self.keys = {"name": self.name, "database": db.server.url(db.name),
                     "password_file": self.write("secret", PASSWORD), **QUICK, **keys}
        self.declare(queries)
        if "security: none" not in pathlib.Path(cluster.file).read_text("utf-8"):
            cluster.ctl("keygen", "--all")

    def write(self, ending, text):
        path = pathlib.Path(self.cluster.folder, f"{self.name}.{ending}")
        path.touch(0o600)
        path.write_text(text, "utf-8")
        return str(path)

    def put_line(self, line):
        file = pathlib.Path(self.cluster.file)
        head, _, rest = file.read_text("utf-8").partition("\nfeeds:\n")
        feeds, self.line = line + rest.replace(self.line, ""), line
        new = file.with_suffix(".new")
        new.write_text(f"{head}\nfeeds:\n{feeds}" if feeds else head, "utf-8")
        new.replace(file)

    def declare(self, queries):
        """Replaces all queries. Running copies need a restart."""
        self.queries = queries
        files = {name: self.write(f"{name}.yml", q if isinstance(q, str) else json.dumps(q, ensure_ascii=False))
                 for name, q in queries.items()}
        entry = {key: value for key, value in {**self.keys, "queries": files}.items() if value is not None}
        self.put_line(f"  - {json.dumps(entry)}\n")

    def close(self):
        """Stops the feed, and takes it out of the cluster file."""
        self.stop()
        self.put_line("")

    # --- processes ---

    def key(self, copy=1):
        return f"feed-{self.name}-{copy}"

    def command(self, *options):
        return [f"{BIN}/oneid-feed", "-c", self.cluster.file, "-f", self.name, *options]

    def copies(self):
        return [copy for copy in self.ports if self.key(copy) in self.cluster.processes]

    def start(self, copy=1):
        if copy not in self.ports:
            self.ports[copy] = free_ports(1)[0]
        self.cluster._start(self.key(copy), self.command("-m", f"127.0.0.1:{self.ports[copy]}"))
        return self

    def stop(self):
        self.cluster.terminate(*map(self.key, self.copies()))
        return self

    def kill(self, copy=1):
        self.cluster.kill(self.key(copy))
        return self

    def run(self, *options, check=True):
        out = subprocess.run(self.cluster.command("client", self.command(*options)), stdin=subprocess.DEVNULL,
                             capture_output=True, text=True, timeout=WAIT_S, check=False)
        assert out.returncode == 0 or not check, out.stdout + out.stderr
        return out

    # --- its state ---

    def log(self, copy=1):
        return self.cluster.log(self.key(copy))

    def metric(self, name, copy=1):
        """The series oneid_feed_NAME by query, or under None. It is empty before the port opens."""
        try:
            page = self.cluster.http("GET", "/metrics", key=None, port=self.ports[copy]).body.decode()
        except (OSError, http.client.HTTPException):
            return {}
        return {line.partition('query="')[2].partition('"')[0] or None: float(line.split()[-1])
                for line in page.splitlines() if line.startswith(f"oneid_feed_{name}{{")}

    def wait_passes(self, kind, queries, before, n, copy):
        def have_passed():
            passes = self.metric(f"{kind}_passes_total", copy)
            return all(passes.get(name, 0) >= before.get(name, 0) + n for name in queries or self.queries)

        self.cluster.wait(have_passed, f"{self.name} ends {n} {kind} passes")
        return self

    def quick_pass(self, *queries, copy=1):
        """Waits until these queries, by default all, have had a quick pass that began after this call."""
        return self.wait_passes("quick", queries, self.metric("quick_passes_total", copy), 2, copy)

    def full_pass(self, *queries, copy=1):
        """Likewise for a full pass. It asks for that, unless the feed makes them all the time."""
        before = self.metric("full_passes_total", copy)
        if self.keys["full_every"] == QUICK["full_every"]:
            return self.wait_passes("full", queries, before, 2, copy)
        for _ in range(2):  # the first to end may have begun earlier
            before = self.metric("full_passes_total", copy)
            self.run("--compare")
            self.wait_passes("full", queries, before, 1, copy)
        return self

    def any_pass(self, copy=1):
        """Waits until this copy has ended a pass after this call."""
        def passes():
            return sum(sum(self.metric(f"{kind}_passes_total", copy).values()) for kind in ("quick", "full"))

        before = passes()
        self.cluster.wait(lambda: passes() > before, f"copy {copy} of {self.name} ends a pass")
        return self

    def state(self):
        """Its entry in `oneidctl status --json`; empty before it has reported."""
        feeds = self.cluster.json("status", *PATIENT, check=False).get("sql_feeds", ())
        return next((feed for feed in feeds if feed["name"] == self.name), {})

    def totals(self, name="orders"):
        """The last comparison of that query's totals; empty if there is none."""
        return next((q.get("totals", {}) for q in self.state().get("queries", ()) if q["name"] == name), {})

    def wait_equal(self, name="orders"):
        """Waits for a comparison after this call in which all months are equal."""
        def is_equal():
            totals.update(self.totals(name))
            return totals.get("compared_ms", 0) >= began_ms and not totals["differing"] + totals["unsettled"]

        totals, began_ms = {}, 1000 * getattr(self.cluster, "seconds", time.time)()
        if self.keys["full_every"] != QUICK["full_every"]:
            self.run("--compare")
        try:
            self.cluster.wait(is_equal, f"{self.name} finds its totals equal")
        except AssertionError as e:
            raise AssertionError([month for month in totals.get("months", ()) if month["state"] != "equal"]) from e
        assert totals["equal"] > 0, totals

    def wait_verdict(self, verdict="equal"):
        """Waits for that verdict of comparisons that all follow this call. Returns the feed's state."""
        def has_it():
            state.clear()
            state.update(self.state())
            return state.get("compared_ms", 0) >= began_ms and state["verdict"] == verdict

        state, began_ms = {}, 1000 * getattr(self.cluster, "seconds", time.time)()
        if self.keys["full_every"] != QUICK["full_every"]:
            self.run("--compare")
        try:
            self.cluster.wait(has_it, f"the verdict on {self.name} is {verdict}")
        except AssertionError as e:
            raise AssertionError(state) from e
        return state

    def settled_complaints(self):
        """Those of `complaints`, once a full pass without news has ended any warning about `changed`."""
        self.cluster.wait(lambda: "feed_misses_changes" not in self.complaints(), f"{self.name} has a quiet full pass")
        return self.complaints()

    def complaints(self):
        """The texts of the findings and warnings of `oneidctl check` that name this feed, by their kinds.
        Doubts are left out: they judge the shop's data, and name the feed only as its source."""
        found = self.cluster.json("check", "--quick", *PATIENT, check=False)
        return {item.get("finding") or item["warning"]: item["text"] for item in found["cluster"] + found["warnings"]
                if self.name in item["text"] and item.get("warning") != "events_doubtful"}
