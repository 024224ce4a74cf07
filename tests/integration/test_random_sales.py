"""Random reports over events equal DuckDB's answers, through corrections, refunds, voids, merges and a split."""
import csv
import json
import pathlib
import random
import re
import unittest
from decimal import Decimal

import measure_people
import test_random_measures as measures
from clocked import ClockedCluster
from harness import PATIENT, ClusterTest
from marks import heavy, long_form, optimised, unsanitized
from measure_grammar import NUMBERS, TABLES, Grammar, Term, as_date, day_of, millionths
from outsider import python_client

SCHEMA = (measure_people.SCHEMA.replace("order_no: text,", "order_no: text, shop: enum,")
          .replace("lines: {", "lines: {sku: enum, "))
SHOPS, SKUS = ["旗舰店", "north", "south"], [f"k{i}" for i in range(300)]
ENUMS = {"order": ["shop", "category"], "order.line": ["sku", "category"], "view": ["category"]}


class DuckDB(measure_people.DuckDB):
    def load(self, table, rows):
        path = pathlib.Path(self.folder, f"{table}.json")
        path.write_text(json.dumps(list(rows)), "ascii")
        columns = {**measure_people.COLUMNS[table], "shop": "varchar", "sku": "varchar"}
        self.rows(f"create or replace table {table} as select * from read_json('{path}', columns = {columns})")


class Buyers(measure_people.People):
    """A correction may move an order to another shop. A refunded order does not change again."""

    def content(self, order):
        order = {**super().content(order), "shop": self.maybe(self.rng.choice(SHOPS))}
        for line, sku in zip(order["lines"], self.rng.sample(SKUS[:self.rng.choice([4, len(SKUS)])], 3)):
            line["sku"] = sku
        return order

    def version(self, key, order, updated):
        message = super().version(key, order, updated)
        if key.startswith("T"):  # versions arrive in any order, so each may be the one that changes the shop
            message["event"].update(shop=None, corrects=True)
        message["event"].update(measure_people.sent(order, "shop"))
        for sent, line in zip(message["event"]["lines"], order["lines"]):
            sent["sku"] = line["sku"]
        return message

    def refund(self, key, now):
        """Of a line, of some money, or of the whole order."""
        order, event = self.orders.pop(key), {"name": "order", "order_no": key, "refund": "R"}
        cents = self.rng.choice([0, order["amount"] // 3])
        if len(order["lines"]) > 1 and self.rng.random() < 0.6:
            line = order["lines"].pop()
            cents, event["lines"] = line["amount"], [{"sku": line["sku"]}]
        if cents:
            event["amount"] = cents / 100
            self.orders[f"refunded {key}"] = {**order, "amount": order["amount"] - cents}
        return self.message(order["pid"], ts=now * 1000, event=event)

    def step(self, now, days, n):
        messages, links = super().step(now, days, n)
        messages += [self.refund(key, now) for key in self.rng.sample([k for k in self.orders if k[0] == "T"], n // 12)]
        self.rng.shuffle(messages)
        return messages, links


def first_day(unit, day):
    return Term(f"{unit}_of({day.text})",
                lambda m: f"(date_trunc('{unit}', {as_date(day.sql(m))})::date - date '1970-01-01')")


@unsanitized
@heavy
class RandomTest(measures.RandomTest):
    """In SQL, `e` is the event."""

    texts = 420

    def setUp(self):
        c = self.cluster = ClockedCluster(measures.TIMES[0], nodes=1, shards=2, schema=SCHEMA, secure=False)
        self.addCleanup(c.stop)
        c.start()
        self.db, self.client, self.rng = DuckDB(c.folder), python_client(c), random.Random(measures.SEED)
        self.addCleanup(self.db.close)
        self.addCleanup(self.client.close)
        self.people = Buyers(self.rng, measures.PEOPLE)
        self.grammar = Grammar(self.rng, day_of(measures.TIMES[0].date()))

    def event_key(self, event, by_lines):
        """Only a report that may go by the lines reads an order's category."""
        rng, g = self.rng, self.grammar
        name = rng.choice(ENUMS[event][:None if by_lines else 1])
        unit, n = rng.choice(["week", "month", "quarter"]), rng.choice([1, 7, 30])
        field, day = Term(f"{event}.{name}", lambda m: f"e.{name}"), Term(f"{event}.day", lambda m: "e.day")
        own, condition = g.day(0), g.condition(0)
        tested, a, b = ("shop", *SHOPS[:2]) if event == "order" else ("category", "toys", "奶粉")
        age = Term(f"{day.text} - {own.text}", lambda m: f"(e.day - {own.sql(m)})")

        def truth(text, sql):
            return measures.as_truth(Term(text, lambda m: f"coalesce({sql(m)}, false)"))

        return rng.choice([
            field, field, field, day, first_day(unit, day), first_day(unit, day), first_day(unit, own),
            Term(f"month({day.text})", lambda m: f"month({as_date('e.day')}) * 1000000"),
            Term(f"floor(({age.text}) / {n})", lambda m: f"floor({age.sql(m)} / {n})::bigint * 1000000"),
            Term(f"coalesce({field.text}, city)", lambda m: f"coalesce(e.{name}, city)"),
            Term(f"(case {day.text} <= {own.text}: new, else back)",
                 lambda m: f"if(e.day <= {own.sql(m)}, 'new', 'back')"),
            truth(f"{age.text} between 1 and {n}", lambda m: f"{age.sql(m)} between 1 and {n}"),
            truth(f"{event}.{tested} in ({a}, {b}) and {condition.text}",
                  lambda m: f"e.{tested} in ('{a}', '{b}') and {condition.sql(m)}")])

    def event_where(self, event, by_lines):
        """Its text and its SQL. Orders that go by their lines take no condition on a number."""
        text, sql = self.grammar.where(event)
        if event != "order" or not (any(n in text for n in NUMBERS[event]) if by_lines else "category" in text):
            return text, sql
        test, shop = self.rng.choice(["in", "not in"]), self.rng.choice(SHOPS)
        return f" where shop {test} ({shop})", f" and shop {test} ('{shop}')"

    def set_key(self):
        """A report over events takes no sets."""
        return self.value()

    def event_column(self, event, is_turned):
        """Its text and its SQL. By the lines, an order without a category is only money that is not assigned."""
        numbers, only = (["amount"], " filter (e.category is not null)") if is_turned else (NUMBERS[event], "")
        totals = [("count", f"count(*){only} * 100"), ("people", f"count(distinct pid){only} * 100"),
                  *((f"sum({event}.{name})", f"coalesce(sum(e.{name}), 0)") for name in numbers)]
        (a, x), (b, y) = self.rng.sample(totals, 2)
        name = self.rng.choice(numbers)
        fold, sql = self.rng.choice([("min", f"min(e.{name})"), ("max", f"max(e.{name})"),
                                     ("median", f"quantile_disc(e.{name}, 0.5)")])
        return self.rng.choice([
            *[(a, f"{x} * 10000")] * 6, (f"{a} - 2 * {b}", f"({x} - 2 * {y}) * 10000"),
            (f"{a} / {b}", millionths((x, f"nullif({y}, 0)"))),
            (f"avg({event}.{name})", millionths((f"coalesce(sum(e.{name}), 0)", f"nullif(count(*){only} * 100, 0)"))),
            *[(f"{fold}({event}.{name})", f"({sql}{only})::bigint * 10000")] * (event != "view")])

    def check_report(self):
        rng, g = self.rng, self.grammar
        event = rng.choice(["order", *ENUMS])
        members = rng.choice([Term("true", lambda m: "true"), g.condition(0)])
        by_lines = event != "order" or rng.random() < 0.5
        (where, where_sql), window = self.event_where(event, by_lines), g.window(event)
        keys = [(self.event_key(event, by_lines), measures.shown) if rng.random() < 0.7 else self.key()
                for _ in range(rng.choice([0, 1, 1, 1, 2, 2, 3, 4]))]
        is_turned = event == "order" and ("category" in where or any(
            re.search(r"(?<!\()order\.category|coalesce\(order\.category", k.text) for k, _ in keys))
        source = "parts" if is_turned else TABLES[event]
        columns = dict(self.event_column(event, is_turned) for _ in range(rng.randint(1, 4)))
        query = {"by": [k.text for k, _ in keys] or None, "measure": list(columns), "of": event,
                 "during": window.text.removeprefix(", ") or None, "where": where.removeprefix(" where ") or None}
        with self.subTest(members.text, **query):
            table, m = self.within_a_minute(lambda: self.client.report(members.text, **query))
            cells = ", ".join(f"({sql})::varchar" for sql in [*(k.sql(m) for k, _ in keys), *columns.values()])
            events = f"select * from {source} where day <= {m.today} and {window.sql(m)}{where_sql}"
            # Money that is not assigned has no time of day, and makes a group only beside a sum.
            if is_turned and ("second" in window.sql(m) or not re.search("sum|avg", "".join(columns))):
                events += " and category is not null"
            test, groups = members.sql(m), ", ".join(str(i + 1) for i in range(len(keys))) or "()"
            expected = self.db.rows(f"select {cells} from {m.tables()} join ({events}) e using (pid) where {test} "
                                    f"group by {groups}")
            forms = [form for _, form in keys] + [measures.shown] * len(columns)
            self.assertCountEqual([tuple(form(v) for form, v in zip(forms, row)) for row in table["rows"]],
                                  map(tuple, expected))
            self.sizes.append(len(expected))

    def check_export(self, table, columns, *options):
        """The last column is an amount."""
        text = self.cluster.ctl("export", "true", "--history", "order", "--format", "csv", *options).stdout
        found = [(str(int(row["one_id"], 16)), measures.shown(row["day"]), *(row[c] or None for c in columns[:-1]),
                  Decimal(row[columns[-1]]) * 100) for row in csv.DictReader(text.splitlines())]
        names = ", ".join(c.removeprefix("line.") for c in columns)
        expected = self.db.rows(f"select one_id, day::varchar, {names} from {table} join "
                                "(select pid, one_id from person) using (pid)")
        self.assertCountEqual(found, map(tuple, expected))

    def test_all_answers_are_duckdbs(self):
        c, self.sizes = self.cluster, []
        for step, when in enumerate(measures.TIMES):
            self.live(when, *((20, 800) if step else (500, 4000)))
            if step == 1:  # rows are then read from files, and their corrections from memory
                c.terminate("node-1")
                c.start_node(1)
                c.wait_serving()
            if step == 3:
                c.ctl("rebalance", "--shards", "3", "--yes", "--wait", "--force")
                self.assertEqual(len(c.json("status")["shards"]), 3)
            for _ in range(self.texts // len(measures.TIMES)):
                self.check_report()
        self.check_export("orders", ["shop", "category", "amount"])
        self.check_export("(from lines where sku is not null)", ["line.sku", "line.amount"], "--lines")
        self.assertGreater(sum(n > 1 for n in self.sizes), self.texts / 2)


@unsanitized
@heavy
@long_form
class RandomLongTest(RandomTest):
    texts = 6000


@optimised
class GroupsTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def test_too_many_groups_are_refused_and_never_cut(self):
        c, lines = self.cluster, [{"sku": f"k{i}", "amount": 1} for i in range(500)]
        c.events({"ids": {"member": f"m{n}"}, "traits": {"number": n},
                  "event": {"name": "order", "order_no": "T", "lines": lines}} for n in range(440))
        words = "--of", "order.line", "--by", "number, order.line.sku", "--limit", "1", *PATIENT
        for members in ("true", "number <= 200"):  # too many for a shard, and only for the router
            refusal = c.ctl("report", members, *words, check=False)
            self.assertEqual((refusal.returncode, refusal.stdout), (1, ""))
            self.assertRegex(refusal.stderr, "100,?000 groups")
        self.assertEqual(c.json("report", "number < 200", *words)["groups"], 100000)


if __name__ == "__main__":
    unittest.main(verbosity=2)
