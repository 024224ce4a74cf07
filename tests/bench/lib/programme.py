"""A member programme's data for the suite `measures`: DuckDB makes it, and writes the same events for oneid.

A member has 20 events on average: 8 orders with two lines each and a refund over 400 days, and 11 views over 90.
Some members are much more active than others.
"""
import os
import shutil
from collections.abc import Iterator

from .duckdb import DuckDB
from .oneid import Oneid
from .system import Answer
from .workload import DAY_MS, ZONE_MS

EVENTS_A_MEMBER = 20
COHORT = 20000  # members whose events are sent together, in the order of time
CITIES, CATEGORIES, GUIDES = 60, 40, 2000

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: city, type: enum}
  - {name: guide, type: enum}
  - {name: birth, type: date}
  - {name: baby_birth, type: date}
  - {name: lat, type: number}
  - {name: lon, type: number}
  - {name: points, type: counter, ledger: true}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number}
    lines: {category: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
  refund: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 400}
  view: {fields: {category: enum}, metrics: [count], keep_days: 90}
"""

PERSON_LINE = """format('{{"message_id":"p","ids":{{"member":"m{}"}},"traits":{{"city":"city{}","guide":"g{}",'
    || '"birth":"{}","baby_birth":"{}","lat":{},"lon":{}}}}}', pid, city, guide, birth, baby_birth, lat, lon)"""
EVENT_LINE = """format('{{"ts":{},"ids":{{"member":"m{}"}},{}}}', second * 1000, pid, case kind
    when 'order' then format('"counters":{{"points":{}}},"event":{{"name":"order","order_no":"T{}","lines":['
        || '{{"category":"c{:02}","amount":{}}},{{"category":"c{:02}","amount":{}}}]}}',
        (cents + cents2) // 100, n, category, yuan(cents), category2, yuan(cents2))
    when 'refund' then format('"message_id":"e{}","event":{{"name":"refund","amount":{}}}', n, yuan(cents))
    else format('"message_id":"e{}","event":{{"name":"view","category":"c{:02}"}}', n, category) end)"""


class Programme(Oneid):
    def schema(self) -> str:
        return SCHEMA

    def start_with(self, data: str) -> None:
        self.configure()
        shutil.copytree(data, f"{self.folder}/data")
        os.sync()
        self.cluster.start()
        self.settle()


class Warehouse(DuckDB):
    """Event tables are sorted by time, so a window skips whole row groups."""

    event_line = EVENT_LINE

    def make(self, members: int, today: int) -> None:
        self.members, self.today = members, today
        self._run("create macro dice(n, salt) as (hash(hash(n), salt) % 1000000) / 1000000")
        self._run("create macro pick(n, salt, size) as floor(dice(n, salt) ** 2 * size)::int")
        self._run("create macro yuan(cents) as (cents * 0.01)::varchar")
        self._run(f"""create table person as select range::int as pid, pick(range, 1, {CITIES})::tinyint as city,
            floor(dice(range, 2) * {GUIDES})::smallint as guide,
            date '1960-01-01' + floor(dice(range, 3) * 16000)::int as birth,
            date '1970-01-01' + {today} - floor(dice(range, 4) * 1000)::int as baby_birth,
            round(22 + dice(range, 5) * 18, 5) as lat, round(104 + dice(range, 6) * 18, 5) as lon
            from range({members})""")
        self._run(f"create view events as {self.events(0, members * EVENTS_A_MEMBER)}")
        self.make_event_tables()
        self._run("analyze")

    def make_event_tables(self) -> None:
        self._run("create table orders as select pid, day, second, cents + cents2 as cents from events "
                 "where kind = 'order' order by second")
        self._run("create table lines as select pid, day, unnest([category, category2])::tinyint as category, "
                 "unnest([cents, cents2]) as cents from events where kind = 'order' order by day")
        self._run("create table refunds as select pid, day, second, cents from events where kind = 'refund' "
                 "order by second")
        self._run("create table views as select pid, day, second from events where kind = 'view' order by second")

    def events(self, first: int, end: int) -> str:
        """Those of these numbers. They end yesterday."""
        cohort = min(COHORT, self.members)
        return f"""select *, day::bigint * 86400 - {ZONE_MS // 1000} + floor(dice(n, 3) * {DAY_MS // 1000})::int
                as second
            from (select range as n,
                (range // {cohort * EVENTS_A_MEMBER} * {cohort} + pick(range, 1, {cohort}))::int % {self.members}
                    as pid,
                case when range % 20 < 8 then 'order' when range % 20 = 8 then 'refund' else 'view' end as kind,
                ({self.today} - 1 - floor(dice(range, 2) * if(range % 20 > 8, 80, 390)))::smallint as day,
                pick(range, 4, {CATEGORIES}) as category, pick(range, 5, {CATEGORIES}) as category2,
                500 + pick(range, 6, 60000) as cents, 500 + pick(range, 7, 60000) as cents2
                from range({first}, {end}))"""

    def answer(self, sql: str, repeats: int) -> Answer:
        result = self._run(sql, repeats + 1)
        return Answer(result["rows"], result["ms"][1:])

    def write(self, path: str, select: str) -> str:
        self._run(f"copy ({select}) to '{path}' (format csv, header false, quote '', delimiter '\t')")
        return path

    def files(self, path: str) -> Iterator[str]:
        """Writes all messages to `path`, a part at a time."""
        yield self.write(path, f"select {PERSON_LINE} from person")
        total, step = self.members * EVENTS_A_MEMBER, 5 * COHORT * EVENTS_A_MEMBER
        for first in range(0, total, step):
            yield self.write(path, f"select {self.event_line} from ({self.events(first, min(total, first + step))}) "
                                   f"order by pid // {COHORT}, second")

    def write_new_day(self, path: str, part: int, n: int) -> str:
        """Further events, of any member, in the last hour of yesterday. The tables do not get them."""
        first = self.members * EVENTS_A_MEMBER + part * n
        return self.write(path, f"""select {EVENT_LINE} from (select * replace (
            (hash(n) % {self.members})::int as pid, {(self.today * DAY_MS - ZONE_MS) // 1000} - 1 - n % 3600 as second)
            from ({self.events(first, first + n)}))""")
