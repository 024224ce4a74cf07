"""Random conditions, reports, top lists, sidebars and watches equal DuckDB's answers, while days and months end."""
import os
import random
import re
import time
import unittest
from datetime import date, datetime
from decimal import Decimal
from fractions import Fraction

from clocked import ClockedCluster
from harness import faketime_library
from marks import heavy, long_form, unsanitized
from measure_grammar import Grammar, Moment, Term, day_of, millionths
from measure_people import SCHEMA, DuckDB, People
from outsider import python_client

SEED = int(os.environ.get("ONEID_TEST_SEED", "1"))
PEOPLE = 150
TIMES = [datetime(2027, 12, 31, 23, 30, 2), datetime(2028, 1, 1, 0, 0, 2), datetime(2028, 1, 31, 23, 40, 2),
         datetime(2028, 2, 1, 0, 5, 2), datetime(2028, 2, 29, 12, 0, 2), datetime(2028, 3, 1, 0, 0, 2)]
RANGES = [0, 2, 100]


def shown(value):
    """A number in millionths, or a date as its day, as DuckDB's are."""
    if isinstance(value, str) and re.fullmatch(r"\d{4}-\d\d-\d\d", value):
        return str(day_of(date.fromisoformat(value)))
    if isinstance(value, (int, float, Decimal)):
        return str(round(Fraction(str(value + 0)) * 10 ** 6))
    return value


def range_of(label):
    return label and str(0 if label[0] == "<" else RANGES.index(int(re.search(r"\d+", label)[0])) + 1)


def as_number(term):
    return Term(term.text, lambda m: millionths(term.sql(m)))


def as_truth(term):
    return Term(f"({term.text})", lambda m: f"({term.sql(m)})::int * 1000000")


@unsanitized
@heavy
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
@unittest.skipUnless(DuckDB.is_installed, "needs DuckDB from tools/packages test: skipped")
class RandomTest(unittest.TestCase):
    texts = 480
    maxDiff = None

    def setUp(self):
        c = self.cluster = ClockedCluster(TIMES[0], nodes=1, shards=3, schema=SCHEMA, secure=False,
                                          limits="limits: {watch_idle_days: 90}")
        self.addCleanup(c.stop)
        c.start()
        self.db, self.client, self.rng = DuckDB(c.folder), python_client(c), random.Random(SEED)
        self.addCleanup(self.db.close)
        self.addCleanup(self.client.close)
        self.people, self.grammar = People(self.rng, PEOPLE), Grammar(self.rng, day_of(TIMES[0].date()))
        self.watched, self.counts = {}, []

    def within_a_minute(self, ask):
        """The answer, and the moment that it was given at."""
        while True:
            began = self.cluster.seconds()
            answer = ask()
            if (began - 0.3) // 60 == (self.cluster.seconds() + 0.3) // 60:
                return answer, Moment(self.grammar.today, self.grammar.today, int(began) // 60 * 60)
            time.sleep(0.1)

    def select(self, m, columns, where, rest=""):
        return self.db.rows(f"select {', '.join(f'({c})::varchar' for c in columns)} from {m.tables()} "
                            f"where {where} {rest}")

    # --- the cluster ---

    def define(self):
        g = self.grammar
        for i in range(18):
            kind, is_behaviour = ("number", "label", "condition")[i % 3], i % 2 == 0
            made = g.behaviour(getattr(g, kind), 1) if is_behaviour else getattr(g, kind)(1)
            term = made[0] if kind == "label" else made
            self.cluster.ctl("trait", "define", "--", f"t{i}", term.text)
            if len(repr(term.sql(Moment(g.today, g.today, 0)))) < 1000:  # nested definitions make long SQL
                named = Term(f"t{i}", term.sql)
                g.names[kind, is_behaviour].append((named, made[1]) if kind == "label" else named)
        for i in range(24):
            term = g.condition(2)
            self.cluster.ctl("segment", "define", "--", f"s{i}", term.text)
            self.watched[f"s{i}"] = [term, "start", set()]
        g.names["condition", False] += [Term(f"segment(s{i})", self.watched[f"s{i}"][0].sql) for i in range(2)]

    def live(self, when, days, events):
        c, self.grammar.today = self.cluster, day_of(when.date())
        c.set_clock(when)
        c.wait(lambda: self.client.count(f"today = {when.date()}") == self.client.count("true"), "the day begins")
        for messages in self.people.step(int(c.seconds()), days, events):
            result = c.events(messages)
            self.assertNotIn("ignored", result.stderr)
        c.wait(lambda: c.stats()["merging"] == 0, "merges end")
        rows = self.client.top("true", "number", limit=PEOPLE + 1)["rows"]
        self.one_ids = {int(number): one_id for one_id, number in rows}
        self.people.load(self.db, self.one_ids)

    # --- comparisons ---

    def check_count(self):
        term = self.grammar.condition(self.rng.randint(0, 2))
        found, m = self.within_a_minute(lambda: self.client.count(term.text))
        self.assertEqual([[str(found)]], self.select(m, ["count(*)"], term.sql(m)), term.text)
        self.counts.append(found)

    def value(self):
        g = self.grammar
        return g.one_of(lambda: as_number(g.number(1)), lambda: g.label(1)[0], g.day, lambda: as_truth(g.condition(0)),
                        lambda: g.earlier(lambda depth: g.label(depth)[0], 1))

    def set_key(self):
        """A person has a row for each text, or one without a text."""
        table, event = self.rng.choice([("lines", "order"), ("lines", "order.line"), ("views", "view")])
        days = self.rng.choice([1, 30, 90])
        text, rows = self.rng.choice([
            ("tags", lambda m: "select pid, unnest(tags) v from person"),
            ("likes", lambda m: "select pid, 'likes ' || unnest(tags) v from person"),
            (f"{event}.category({days}d)",
             lambda m: f"select distinct pid, category v from {table} where category is not null "
                       f"and day between {m.today - days + 1} and {m.today}")])
        own = f" /* {self.rng.random()} */"  # two equal keys are two joins
        return Term(text, lambda m: m.joined(rows(m) + own))

    def key(self):
        if self.rng.random() < 0.25:
            return self.set_key(), shown
        if self.rng.random() < 0.8:
            return self.value(), shown
        n = as_number(self.grammar.number(1))
        return Term(f"ranges({n.text}, {str(RANGES)[1:-1]})",
                    lambda m: " + ".join(f"({n.sql(m)} >= {b * 10 ** 6})::int" for b in RANGES)), range_of

    def column(self):
        n, c = as_number(self.grammar.number(1)), self.grammar.condition(0)
        fold, percent = self.rng.choice(["sum", "min", "max"]), self.rng.choice([1, 25, 50, 90, 99, 100])

        def ranked(m):
            v = n.sql(m)
            return f"list_sort(list({v}) filter ({v} is not null))[(count({v}) * {percent} + 99) // 100]"

        return self.rng.choice([
            Term("count", lambda m: "count(*) * 1000000"),
            Term(f"count({c.text})", lambda m: f"count(*) filter ({c.sql(m)}) * 1000000"),
            Term(f"{fold}({n.text})", lambda m: f"coalesce({fold}({n.sql(m)}), {'0' if fold == 'sum' else 'null'})"),
            Term(f"avg({n.text})",
                 lambda m: millionths((f"sum({n.sql(m)})", f"nullif(count({n.sql(m)}) * 1000000::hugeint, 0)"))),
            Term(f"percentile({n.text}, {percent})", ranked)])

    def check_report(self):
        where = self.grammar.condition(0)
        keys = [self.key() for _ in range(self.rng.randint(0, 2))]
        columns = [self.column() for _ in range(self.rng.randint(1, 3))]
        texts = where.text, [k.text for k, _ in keys] or None, [c.text for c in columns]
        table, m = self.within_a_minute(lambda: self.client.report(*texts))
        forms = [form for _, form in keys] + [shown] * len(columns)
        expected = self.select(m, [t.sql(m) for t in [k for k, _ in keys] + columns], where.sql(m),
                               f"group by {', '.join(str(i + 1) for i in range(len(keys)))}" if keys else "")
        self.assertCountEqual([[form(v) for form, v in zip(forms, row)] for row in table["rows"]], expected, texts)
        alone = Moment(m.today, m.real_today, m.now)
        self.assertEqual([[str(table["count"])]], self.select(alone, ["count(*)"], where.sql(alone)), texts)

    def check_top(self):
        where, sort, value = self.grammar.condition(0), as_number(self.grammar.number(1)), self.value()
        ascending, limit = self.rng.random() < 0.3, self.rng.choice([1, 5, 40])
        table, m = self.within_a_minute(lambda: self.client.top(where.text, sort.text, ascending=ascending,
                                                                limit=limit, fields=[value.text]))
        expected = self.select(m, ["one_id", value.sql(m)], where.sql(m),
                               f"order by {sort.sql(m)} {'asc' if ascending else 'desc'} nulls last, one_id "
                               f"limit {limit}")
        self.assertEqual([[str(one_id), shown(v)] for one_id, v in table["rows"]], expected,
                         (where.text, sort.text, value.text))

    def check_sidebar(self):
        pid = int(self.rng.random() ** 2 * PEOPLE)
        values = {v.text: v for v in (self.value() for _ in range(4))
                  if v.text not in ("city", "birth", "points", "score")}  # those are in the profile
        found, m = self.within_a_minute(
            lambda: self.client.sidebar("member", f"m{pid}", fields=["segments", *values]))
        name = self.rng.choice(list(self.watched))
        columns = [v.sql(m) for v in [*values.values(), self.watched[name][0]]]
        self.assertEqual([[*(shown(found["measures"][text]) for text in values),
                           str(name in found["segments"]).lower()]],
                         self.select(m, columns, f"pid = {pid}"), (list(values), self.watched[name][0].text))

    def follow(self, name):
        watch = self.watched[name]
        while True:
            batch = self.client.watch(name, watch[1], wait_ms=0)
            watch[1] = batch["cursor"]
            for t in batch["transitions"]:
                self.assertEqual(t["one_id"] in watch[2], t["event"] == "exit")
                watch[2] ^= {t["one_id"]}
            if not batch["transitions"]:
                return watch[2], self.client.count(f"segment({name})")

    def check_watch(self, name):
        """A new day or minute reaches a shard's log a moment after it has begun."""
        term = self.watched[name][0]

        def agrees():
            (members, count), m = self.within_a_minute(lambda: self.follow(name))
            expected = {int(row[0]) for row in self.select(m, ["one_id"], term.sql(m))}
            self.assertEqual(count, len(expected), term.text)
            return members == expected

        self.cluster.wait(agrees, f"the watch agrees: {term.text}")

    def test_all_answers_are_duckdbs(self):
        self.define()
        checks = [self.check_count] * 6 + [self.check_report] * 2 + [self.check_top, self.check_sidebar]
        for step, when in enumerate(TIMES):
            self.live(when, *((20, 800) if step else (500, 4000)))
            if step == 3:  # rows are then read from files
                self.cluster.terminate("node-1")
                self.cluster.start_node(1)
                self.cluster.wait_serving()
            for name in self.watched:
                self.check_watch(name)
            for _ in range(self.texts // len(TIMES)):
                self.rng.choice(checks)()
        self.assertGreater(sum(0 < n < PEOPLE for n in self.counts), len(self.counts) / 2)


@unsanitized
@heavy
@long_form
class RandomLongTest(RandomTest):
    texts = 12600  # four fifths are conditions and reports


if __name__ == "__main__":
    unittest.main(verbosity=2)
