"""The segment questions: in oneid's language, and their answers by plain column arithmetic.

Each peer's module has its own form of a question, under the same name.
"""
from dataclasses import dataclass
from typing import Callable, Optional

import numpy as np

from .truth import NONE

FEMALE = 1
CITIES_OF_FOUR = range(5, 25)
CITIES_OF_EIGHT = range(0, 40, 2)


def numbers(values):
    return ", ".join(map(str, values))


def cities(codes):
    return "city in (%s)" % ", ".join(f"city{c:03}" for c in codes)


def answer_of_rows(rows):
    """Converts an SQL result: one count, or a row of city and count for each group."""
    if len(rows) == 1 and len(rows[0]) == 1:
        return int(rows[0][0])
    return {"none" if int(city) == NONE else f"city{int(city):03}": int(n) for city, n in rows}


class Facts:
    """A truth's columns, with helpers for the questions."""

    def __init__(self, truth, today):
        self.truth, self.today, self.n = truth, today, truth.profiles

    def tag(self, *tags):
        """A mask of the profiles that have any of the tags."""
        has = np.zeros(self.n, bool)
        has[self.truth.tag_profile[np.isin(self.truth.tag, tags)]] = True
        return has

    def all_tags(self, *tags):
        return np.logical_and.reduce([self.tag(t) for t in tags])

    def _in_window(self, days):
        return (self.truth.order_day > self.today - days) & (self.truth.order_day <= self.today)

    def orders(self, days):
        return np.bincount(self.truth.order_profile[self._in_window(days)], minlength=self.n)

    def cents(self, days):
        w = self._in_window(days)
        return np.bincount(self.truth.order_profile[w], self.truth.order_cents[w], self.n)

    def city_in(self, codes):
        return np.isin(self.truth.city, list(codes))


def count(condition):
    return lambda f: int(condition(f).sum())


def by_city(condition):
    """{"city005": n, …, "none": n}, without the empty ones."""
    def answer(f):
        groups = np.bincount(f.truth.city[condition(f)] + 1, minlength=1).tolist()
        names = ["none"] + [f"city{c:03}" for c in range(len(groups) - 1)]
        return {name: n for name, n in zip(names, groups) if n}
    return answer


@dataclass(frozen=True)
class Question:
    name: str
    expr: str
    answer: Callable
    by: Optional[str] = None  # a breakdown by this trait

    def title(self):
        return self.name.replace("_", " ")


def ten_terms(f):
    t = f.truth
    return (f.tag(0, 7, 9) & ~f.tag(11) & f.city_in(CITIES_OF_EIGHT) & (t.gender == FEMALE) & (t.birth_year >= 1970)
            & (t.birth_year <= 1999) & (t.points >= 50) & (f.orders(30) >= 1) & (f.cents(90) >= 20000))


def ten_terms_no_window(f):
    t = f.truth
    return (f.all_tags(0, 1) & ~f.tag(8) & f.tag(2, 3) & (t.points >= 100) & (t.points < 400) & (t.birth_year >= 1960)
            & (t.gender != NONE) & (t.gender != 0) & (t.city != 7) & (t.city != NONE))


QUESTIONS = [
    Question("one_tag", "tag(t3)", count(lambda f: f.tag(3))),
    Question("three_tags", "tag(t0) and tag(t1) and tag(t2)", count(lambda f: f.all_tags(0, 1, 2))),
    Question("any_and_not", "(tag(t5) or tag(t8) or tag(t13)) and not tag(t1)",
             count(lambda f: f.tag(5, 8, 13) & ~f.tag(1))),
    Question("tag_and_cities", f"tag(t2) and {cities(CITIES_OF_FOUR)}",
             count(lambda f: f.tag(2) & f.city_in(CITIES_OF_FOUR))),
    Question("points_and_tag", "points >= 200 and tag(t4)",
             count(lambda f: (f.truth.points >= 200) & f.tag(4))),
    Question("orders_30_days", "count(order, 30d) >= 2", count(lambda f: f.orders(30) >= 2)),
    Question("spent_90_days", "sum(order.amount, 90d) >= 1000 and tag(t6)",
             count(lambda f: (f.cents(90) >= 100000) & f.tag(6))),
    Question("ten_terms", f"(tag(t0) or tag(t7) or tag(t9)) and not tag(t11) and {cities(CITIES_OF_EIGHT)} and gender = F and "
             "birth_year between 1970 and 1999 and points >= 50 and count(order, 30d) >= 1 and sum(order.amount, 90d) >= 200",
             count(ten_terms)),
    Question("by_city", "(tag(t1) or tag(t4)) and gender = F",
             by_city(lambda f: f.tag(1, 4) & (f.truth.gender == FEMALE)), by="city"),
    # Only for oneid: ten terms over sets and columns, as in index_bench.
    Question("ten_terms_no_window", "tag(t0) and tag(t1) and not tag(t8) and (tag(t2) or tag(t3)) and points >= 100 and "
             "points < 400 and birth_year >= 1960 and gender != M and city != city007 and has(phone)",
             count(ten_terms_no_window)),
]
BY_NAME = {q.name: q for q in QUESTIONS}

# Asked once more as saved segments, whose windows are kept up to date as events come in.
SAVED = ("orders_30_days", "spent_90_days", "ten_terms")


def six_terms(i):
    """One of many saved segments that are counted in one pass; each i gives a different one."""
    a, b, c, points, year = i % 10, 10 + i % 7, 20 + i % 13, 50 + i % 11 * 20, 1960 + i % 30
    return Question(
        f"six_{i:03}", f"tag(t{a}) and not tag(t{b}) and not tag(t{c}) and points >= {points} and gender = F and birth_year >= {year}",
        count(lambda f: f.tag(a) & ~f.tag(b) & ~f.tag(c) & (f.truth.points >= points) & (f.truth.gender == FEMALE)
              & (f.truth.birth_year >= year)))


def times(answer, copies):
    """The answer when every profile is there `copies` times."""
    if isinstance(answer, dict):
        return {group: n * copies for group, n in answer.items()}
    return answer * copies
