"""Random texts of the measure language, each with SQL that has the same value for every person.

SQL is made for a moment, so a saved text can be evaluated on later days. A number is a pair of whole numbers in SQL,
its numerator and its positive denominator. Days count from 1970.
"""
from collections import namedtuple
from dataclasses import dataclass, field, replace
from datetime import date, timedelta

EPOCH = date(1970, 1, 1)
KEEP_DAYS = {"order": 400, "order.line": 400, "view": 120}
TABLES = {"order": "orders", "order.line": "lines", "view": "views"}
NUMBERS = {"order": ["amount", "discount"], "order.line": ["amount", "qty"], "view": ["stay"]}
CATEGORIES = ["奶粉", "尿裤", "toys", "books", "tea"]
CITIES = ["上海", "杭州", "Paris", "成都"]
TAGS = ["vip", "new", "staff"]
SIGNS = ["=", "!=", "<", "<=", ">", ">=", "<", ">", ">="]
AT_MOST_BACK = 45

Term = namedtuple("Term", "text sql")
# `zero`: the count of a person without rows. `count`: the SQL that counts the events.
Rows = namedtuple("Rows", "text sql zero count", defaults=[lambda m: "0", "count(*)"])


@dataclass
class Moment:
    today: int
    real_today: int
    now: int
    joins: dict = field(default_factory=dict)

    def joined(self, select):
        """The column `v` of a query with a row for each `pid`."""
        return self.joins.setdefault(select, f"j{len(self.joins)}") + ".v"

    def tables(self):
        return "person" + "".join(f" left join ({select}) {name} using (pid)" for select, name in self.joins.items())


def table_of(event, where, field, groups):
    """A measure of orders that reads the category goes by the lines, unless it needs a number of the order.

    `field` is such a number of the fold, and `groups` says that the fold goes by categories.
    """
    by_lines = event == "order" and (groups or "category" in where)
    return "parts" if by_lines and not field and not any(n in where for n in NUMBERS[event]) else TABLES[event]


def day_of(d):
    return (d - EPOCH).days


def date_of(day):
    return EPOCH + timedelta(days=day)


def as_date(sql):
    return f"(date '1970-01-01' + ({sql})::int)"


def whole(text, sql):
    return Term(text, lambda m: (f"({sql(m)})::hugeint", "1"))


def hundredths(text, sql):
    return Term(text, lambda m: (f"({sql(m)})::hugeint", "100"))


def millionths(pair):
    """Rounded half away from zero."""
    n, d = pair
    return f"(sign({n}) * ((abs({n}) * 2000000 + {d}) // (2 * {d})))"


def quarter_of(day):
    d = date_of(day)
    return day_of(date(d.year, (d.month - 1) // 3 * 3 + 1, 1))


def calendar_window(word, today):
    d = date_of(today)
    first = d.replace(day=1)
    monday, quarter = today - d.weekday(), quarter_of(today)
    return {"today": (today, today), "yesterday": (today - 1, today - 1), "this_month": (day_of(first), today),
            "last_month": (day_of((first - timedelta(days=1)).replace(day=1)), day_of(first) - 1),
            "this_week": (monday, today), "last_week": (monday - 7, monday - 1),
            "this_quarter": (quarter, today), "last_quarter": (quarter_of(quarter - 1), quarter - 1),
            "this_year": (day_of(first.replace(month=1)), today)}[word]


def birthday_in(year, sql):
    return f"(make_date({year}, month({as_date(sql)}), 1) - date '1970-01-01' + day({as_date(sql)}) - 1)"


def arithmetic(sign, a, b):
    (p, q), (r, s) = a, b
    if sign in "+-":
        return f"({p} * {s} {sign} {r} * {q})", f"({q} * {s})"
    if sign == "*":
        return f"({p} * {r})", f"({q} * {s})"
    return f"({p} * {s} * nullif(sign({r}), 0))", f"({q} * abs({r}))"


def chosen(arms):
    """The pair of the first (condition, pair) that holds."""
    return tuple("(case " + " ".join(f"when {c} then {pair[i]}" for c, pair in arms) + " end)" for i in (0, 1))


def choice(name, a, b):
    is_better = {"coalesce": "true", "least": f"{a[0]} * {b[1]} <= {b[0]} * {a[1]}",
                 "greatest": f"{a[0]} * {b[1]} >= {b[0]} * {a[1]}"}[name]
    return chosen([(f"{a[0]} is not null and ({b[0]} is null or {is_better})", a), ("true", b)])


class Grammar:
    """`names` has the computed traits and saved segments by kind. Within `at`, only behaviour may be read."""

    def __init__(self, rng, today):
        self.rng, self.today, self.only_behaviour = rng, today, False
        self.names = {(kind, b): [] for kind in ("number", "label", "condition") for b in (False, True)}

    def one_of(self, *makers):
        return self.rng.choice([m for m in makers if m])()

    def named(self, kind):
        found = self.names[kind, True] + ([] if self.only_behaviour else self.names[kind, False])
        return found and (lambda: self.rng.choice(found))

    def of_traits(self, maker):
        return not self.only_behaviour and maker

    def behaviour(self, maker, *args):
        self.only_behaviour = True
        term = maker(*args)
        self.only_behaviour = False
        return term

    def earlier(self, maker, depth):
        term, back = self.behaviour(maker, depth), self.rng.randint(1, AT_MOST_BACK)
        return Term(f"(({term.text}) at {back}d ago)", lambda m: term.sql(replace(m, today=m.today - back)))

    # --- events ---

    def window(self, event):
        rng = self.rng
        near, far = sorted(rng.sample(range(1, rng.choice([10, 70, KEEP_DAYS[event] - AT_MOST_BACK - 2])), 2))
        first = self.today - rng.randint(0, 40)
        last = first + rng.randint(0, 30)
        word = rng.choice(["today", "yesterday", "this_month", "last_month", "this_week", "last_week"] +
                          ["this_quarter", "last_quarter"] * (event != "view") +
                          ["this_year"] * (event != "view" and not self.only_behaviour))
        windows = [Term("", lambda m: f"day > {m.real_today - KEEP_DAYS[event]}"),
                   Term(f", {far}d", lambda m: f"day > {m.today - far}"),
                   Term(f", {far}d", lambda m: f"day > {m.today - far}"),
                   Term(f", {far}d..{near}d", lambda m: f"{m.today} - day between {near} and {far - 1}"),
                   Term(f", {far}d ago..{near}d ago", lambda m: f"{m.today} - day between {near} and {far}"),
                   Term(f", {date_of(first)}..{date_of(last)}", lambda m: f"day between {first} and {last}"),
                   Term(f", {word}", lambda m: "day between {} and {}".format(*calendar_window(word, m.today)))]
        if event != "view" and not self.only_behaviour:
            hours = rng.randint(2, 72)
            windows.append(rng.choice([
                Term(f", {hours}h", lambda m: f"second >= {m.now - hours * 3600}"),
                Term(f", {hours}h..1h", lambda m: f"{m.now} - second between 3601 and {hours * 3600}")]))
        return rng.choice(windows)

    def where(self, event):
        rng, found = self.rng, []
        if rng.random() < 0.3:
            values, test = rng.sample(CATEGORIES, rng.randint(1, 3)), rng.choice(["in", "not in"])
            found.append((f"category {test} ({', '.join(values)})", f"category {test} ({str(values)[1:-1]})"))
        if event != "view" and rng.random() < 0.25:
            name, sign, n = rng.choice(NUMBERS[event]), rng.choice(SIGNS), rng.choice([0, 2, 10, 50, 99.5, 300])
            found.append((f"{name} {sign} {n}", f"{name} {sign} {round(n * 100)}"))
        return (" where " * bool(found) + " and ".join(text for text, _ in found),
                "".join(f" and {sql}" for _, sql in found))

    def own_rows(self, event, table, text, sql):
        """Its ends may have own windows too."""
        start = self.day()
        end = self.one_of(lambda: start, lambda: start, self.event_day, self.near_day)
        after, until = self.rng.choice([-30, -7, 0, 0, 1]), self.rng.choice([0, 7, 30, 200])

        def ends(m):
            own = replace(m, joins={})
            a, b = f"{start.sql(own)} + {after}", f"{end.sql(own)} + {until}"
            return (f"(select pid, {a} as a, {b} as b from {own.tables()} "
                    f"where a > {m.real_today - KEEP_DAYS[event]} and b is not null)")

        return Rows(f"{text}, {start.text} {after:+}d..{end.text} + {until}d",
                    lambda m: f"{table} join {ends(m)} using (pid) "
                              f"where day <= {m.today} and day between a and b{sql}",
                    lambda m: m.joined(f"select pid, 0 as v from {ends(m)}"))

    def rows(self, event, field=None, groups=False):
        text, sql = self.where(event)
        table = table_of(event, text, field, groups)
        if self.rng.random() < 0.15:
            rows = self.own_rows(event, table, text, sql)
        else:
            window = self.window(event)
            rows = Rows(text + window.text, lambda m: f"{table} where day <= {m.today} and {window.sql(m)}{sql}")
        return rows._replace(count="count(distinct oid)") if table == "parts" else rows

    def event_number(self):
        event = self.rng.choice(["order", "order", "order.line", "view"])
        number = self.rng.choice(NUMBERS[event])
        fold = self.rng.choice(["count", "sum", "count", "sum", "avg", "days", "distinct"] +
                               ["min", "max", "median", "end"] * (event != "view"))
        is_shared = fold in ("count", "days", "distinct") or (fold in ("sum", "avg") and number == "amount")
        rows = self.rows(event, None if is_shared else number, fold == "distinct")
        if fold == "end":
            return hundredths(*self.end_value(event, number))
        if fold in ("count", "sum", "avg") and self.rng.random() < 0.2:
            rows = Rows(", ever", lambda m: f"{TABLES[event]} where day <= {m.today}")

        def found(sql, m):
            return m.joined(f"select pid, {sql} as v from {rows.sql(m)} group by pid")

        def total(sql, m):
            return f"coalesce({found(sql, m)}, {rows.zero(m)})"

        if fold in ("count", "days"):
            return whole(f"{fold}({event}{rows.text})",
                         lambda m: total(rows.count if fold == "count" else "count(distinct day)", m))
        if fold == "distinct":
            return whole(f"distinct({event}.category{rows.text})", lambda m: total("count(distinct category)", m))
        text = f"{fold}({event}.{number}{rows.text})"
        if fold == "avg":
            return Term(text, lambda m: arithmetic("/", (total(f"sum({number})", m), "100"),
                                                   (total(rows.count, m), "1")))
        sql = f"quantile_disc({number}, 0.5)" if fold == "median" else f"{fold}({number})"
        return hundredths(text, lambda m: (total if fold == "sum" else found)(sql, m))

    def end_value(self, event, name):
        """Views have no history, and so no order within a day."""
        fold, order = self.rng.choice([("first", "asc"), ("last", "desc")])
        rows = self.rows(event, name if name != "category" else None)

        def sql(m):
            value = m.joined(f"select pid, first({name} order by {'day' if event == 'view' else 'second'} {order}, "
                             f"{name}) as v from {rows.sql(m)} and {name} is not null group by pid")
            if rows.text or fold == "last":
                return value
            first = m.joined(f"select pid, min(day) as v from {TABLES[event]} group by pid")
            return f"if({first} > {m.real_today - KEEP_DAYS[event]}, {value}, null)"

        return Term(f"{fold}({event}.{name}{rows.text})", sql)

    def event_day(self):
        event = self.rng.choice(list(TABLES))
        name, fold = self.rng.choice([("first", "min"), ("last", "max")])
        rows = self.rows(event)
        if rows.text and self.rng.random() < 0.5:
            return Term(f"{name}({event}{rows.text})",
                        lambda m: m.joined(f"select pid, {fold}(day)::int as v from {rows.sql(m)} group by pid"))

        def ever(m):
            first = f"min(day) filter (day <= {m.today})"
            kept = f"max(day) filter (day between {m.real_today - KEEP_DAYS[event] + 1} and {m.today})"
            sql = first if name == "first" else f"if(max(day) <= {m.today}, max(day), coalesce({kept}, {first}))"
            return m.joined(f"select pid, {sql}::int as v from {TABLES[event]} group by pid")

        return Term(f"{name}({event})", ever)

    def favourite(self):
        event = self.rng.choice(list(TABLES))
        if self.rng.random() < 0.4:
            return self.end_value(event, "category")
        by = self.rng.choice([None, *NUMBERS[event]])
        rows = self.rows(event, by if by != "amount" else None, groups=True)
        weight = f"coalesce(sum({by}), 0)" if by else "count(*)"
        return Term(f"top({event}.category{f' by {by}' if by else ''}{rows.text})", lambda m: m.joined(
            f"select pid, first(category order by w desc, category) as v from (select pid, category, {weight} as w "
            f"from {rows.sql(m)} and category is not null group by pid, category) group by pid"))

    def instant(self):
        event = self.rng.choice(list(TABLES))
        name, fold = self.rng.choice([("first", "min"), ("last", "max"), ("last", "max")])
        return Term(f"{name}({event})",
                    lambda m: m.joined(f"select pid, {fold}(second) as v from {TABLES[event]} group by pid"))

    # --- values ---

    def constant(self):
        cents = self.rng.choice([0, 100, 100, 200, 300, 500, 1000, 3000, 50, 33, -100, 9950, 20000, 100000])
        return Term(f"{cents / 100:g}", lambda m: (f"({cents})::hugeint", "100"))

    def near_day(self):
        back = self.rng.choice([0, 1, 7, 30, 45, 90, 180, 450])
        return self.rng.choice([Term(f"{back}d ago", lambda m: f"{m.today - back}"),
                                Term(str(date_of(self.today - back)), lambda m, day=self.today - back: str(day)),
                                Term(f"today - {back}d", lambda m: f"{m.today - back}")])

    def day(self, depth=1):
        def shifted():
            d, n = self.day(0), self.rng.randint(1, 40)
            return Term(f"({d.text} + {n}d)", lambda m: f"({d.sql(m)} + {n})")

        def either():
            name, a, b = self.rng.choice(["coalesce", "least", "greatest"]), self.day(0), self.day(0)
            return Term(f"{name}({a.text}, {b.text})", lambda m: f"{name}({a.sql(m)}, {b.sql(m)})")

        def first_day():
            unit, d = self.rng.choice(["week", "month", "quarter"]), self.day(0)
            return Term(f"{unit}_of({d.text})",
                        lambda m: f"(date_trunc('{unit}', {as_date(d.sql(m))})::date - date '1970-01-01')")

        return self.one_of(self.event_day, self.event_day, self.of_traits(lambda: Term("birth", lambda m: "birth")),
                           depth and shifted, depth and either, depth and first_day)

    def of_day(self):
        d, name = self.day(0), self.rng.choice(["year", "month", "day", "anniversary", "anniversary", "age", "since"])

        def sql(m):
            x, year = d.sql(m), date_of(m.today).year
            this, following = birthday_in(year, x), birthday_in(year + 1, x)
            return {"anniversary": f"if({this} >= {m.today}, {this}, {following}) - {m.today}",
                    "age": f"if({x} <= {m.today}, {year} - year({as_date(x)}) - ({this} > {m.today})::int, null)",
                    "since": f"{m.today} - {x}"}.get(name, f"{name}({as_date(x)})")

        return whole(f"(today - {d.text})" if name == "since" else f"{name}({d.text})", sql)

    def trait_number(self):
        metres = ("round(2 * 6371008.8 * asin(sqrt(sin(radians(31.2 - lat / 100) / 2) ** 2 + cos(radians(lat / 100)) "
                  "* cos(radians(31.2)) * sin(radians(121.5 - lon / 100) / 2) ** 2)))::hugeint")
        return self.rng.choice([whole("points", lambda m: "points"), hundredths("score", lambda m: "score"),
                                whole('bucket("spring")', lambda m: "bucket"),
                                Term("distance(lat, lon, 31.2, 121.5)", lambda m: (metres, "1000"))])

    def number(self, depth):
        def operator():
            sign, a = self.rng.choice("+-*/-/"), self.number(depth - 1)
            b = self.one_of(self.constant, lambda: self.number(depth - 1))
            return Term(f"({a.text} {sign} {b.text})", lambda m: arithmetic(sign, a.sql(m), b.sql(m)))

        def either():
            name = self.rng.choice(["coalesce", "least", "greatest"])
            a, b = self.number(0), self.one_of(self.constant, lambda: self.number(0))
            return Term(f"{name}({a.text}, {b.text})", lambda m: choice(name, a.sql(m), b.sql(m)))

        def function():
            a = self.number(depth - 1)
            name = self.rng.choice(["abs", "floor", "-"] + ["chance"] * (not self.only_behaviour))

            def sql(m):
                n, d = a.sql(m)
                floor = f"({n} // {d} - ({n} % {d} < 0)::int)"
                points = f"if({n} is null, null, least(700, greatest(-700, {floor})))::int"
                return {"abs": (f"abs({n})", d), "-": (f"(-{n})", d), "floor": (floor, "1"),
                        "chance": (f"round(1000 / (1 + exp(-{points} / 100)))::hugeint", "10")}[name]

            return Term(f"{name}({a.text})", sql)

        def cases():
            c, a, b, has_else = self.condition(0), self.number(0), self.constant(), self.rng.random() < 0.7
            return Term(f"(case {c.text}: ({a.text}){f', else {b.text}' * has_else})",
                        lambda m: chosen([(c.sql(m), a.sql(m)), (has_else, b.sql(m))]))

        if depth == 0 or self.rng.random() < 0.3:
            return self.one_of(*[self.event_number] * 5, self.of_day, self.of_traits(self.trait_number),
                               self.named("number"))
        return self.one_of(operator, operator, operator, either, function, cases,
                           self.of_traits(lambda: self.earlier(self.number, depth - 1)))

    def label(self, depth):
        """Its text has the labels that it may give."""
        def cases():
            arms = [(self.condition(depth - 1), name) for name in ("gold", "银卡")]
            return Term(f"(case {', '.join(f'{c.text}: {name}' for c, name in arms)}, else none)", lambda m: (
                "(case " + " ".join(f"when {c.sql(m)} then '{name}'" for c, name in arms) + " else 'none' end)")
            ), ["gold", "银卡", "none"]

        def first():
            top = self.favourite()
            return Term(f"coalesce(city, {top.text})", lambda m: f"coalesce(city, {top.sql(m)})"), CITIES + CATEGORIES

        return self.one_of(lambda: (self.favourite(), CATEGORIES), depth and cases, depth and cases,
                           self.named("label"), self.of_traits(lambda: (Term("city", lambda m: "city"), CITIES)),
                           self.of_traits(lambda: (Term("coalesce(city, home)", lambda m: "coalesce(city, home)"),
                                                   CITIES)), self.of_traits(first))

    # --- conditions ---

    def compared(self, subject, other, test=lambda sign, a, b: f"{a} {sign} {b}"):
        sign, b = self.rng.choice(SIGNS), other()
        return Term(f"{subject.text} {sign} {b.text}",
                    lambda m: f"coalesce({test(sign, subject.sql(m), b.sql(m))}, false)")

    def number_test(self, depth):
        a = self.number(depth)
        if self.rng.random() < 0.8:
            return self.compared(a, lambda: self.one_of(self.constant, self.constant, lambda: self.number(depth // 2)),
                                 lambda sign, x, y: f"{x[0]} * {y[1]} {sign} {y[0]} * {x[1]}")
        low, high = sorted(self.rng.sample([0, 1, 2, 3, 5, 30, 100, 500], 2))
        text, sql = self.rng.choice([(f"between {low} and {high}", "between {} and {}"),
                                     (f"in ({low}, {high})", "in ({}, {})")])
        no = self.rng.choice(["", "not "])

        def test(m):
            n, d = a.sql(m)
            return f"coalesce({n} {no}{sql.format(f'{low} * {d}', f'{high} * {d}')}, false)"

        return Term(f"{a.text} {no}{text}", test)

    def day_test(self):
        """Two plain firsts or lasts compare by the second, so the other side here is never one."""
        def other():
            d = self.day(0)
            return Term(f"({d.text} + 0d)", d.sql)

        return self.compared(self.day(), lambda: self.one_of(self.near_day, self.near_day, other))

    def time_test(self):
        hours = self.rng.randint(1, 100)
        return self.compared(self.instant(), lambda: self.one_of(
            self.instant, lambda: Term(f"{hours}h ago", lambda m: m.now - hours * 3600)))

    def label_test(self, depth):
        label, values = self.label(depth)
        some, test = self.rng.sample(values, self.rng.randint(1, 2)), self.rng.choice(["in", "not in"])
        text = f"{'=' if test == 'in' else '!='} {some[0]}" if len(some) == 1 else f"{test} ({', '.join(some)})"
        return Term(f"{label.text} {text}", lambda m: f"coalesce({label.sql(m)} {test} ({str(some)[1:-1]}), false)")

    def plain_test(self):
        tag = self.rng.choice(TAGS)
        return self.rng.choice([Term(f"tag({tag})", lambda m: f"list_contains(tags, '{tag}')"),
                                Term("exists(birth)", lambda m: "(birth is not null)"),
                                Term("city = (home)", lambda m: "coalesce(city = home, false)")])

    def condition(self, depth):
        def pair():
            word, a, b = self.rng.choice(["and", "or"]), self.condition(depth - 1), self.condition(depth - 1)
            return Term(f"({a.text} {word} {b.text})", lambda m: f"({a.sql(m)} {word} {b.sql(m)})")

        def negated():
            a = self.condition(depth - 1)
            return Term(f"not {a.text}", lambda m: f"(not {a.sql(m)})")

        return self.one_of(*[lambda: self.number_test(depth)] * 5, self.day_test, lambda: self.label_test(depth),
                           self.of_traits(self.time_test), self.of_traits(self.plain_test), self.named("condition"),
                           depth and pair, depth and pair, depth and negated,
                           depth and self.of_traits(lambda: self.earlier(self.condition, depth - 1)))
