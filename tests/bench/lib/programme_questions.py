"""The questions of the suite `measures`, one of each kind, and the definitions that its ingest runs beside.

In SQL, `{t}` is today, and `{week}` lists the next seven days, such as 1226.
A question's `saved` form asks the same through saved segments or computed traits.
"""
from dataclasses import dataclass


@dataclass(frozen=True)
class Question:
    """`ask` and `saved` are the client's kind of request and its texts."""

    name: str
    ask: tuple[str, ...]
    saved: tuple[str, ...]
    sql: str


NET = "sum(order.amount, 365d) - sum(refund.amount, 365d)"
TIER = "case {0} >= 20000: black, {0} >= 5000: gold, {0} >= 1000: silver, else none"
STAGE = ("case last(order) > 30d ago: active, last(order) > 90d ago: cooling, last(order) <= 90d ago: asleep, "
         "else none")
FAVOURITE = "top(order.line.category by amount, 365d)"
TRAITS = {"net": NET, "tier": TIER.format("net"), "stage": STAGE, "earlier_stage": "stage at 30d ago",
          "favourite": FAVOURITE, "spent": "sum(order.amount, 90d)"}

NET_SQL = ("select pid, sum(cents) as net from (select pid, cents from orders where day > {t} - 365 union all "
           "select pid, -cents from refunds where day > {t} - 365) group by pid")
FAVOURITE_SQL = ("select pid, arg_max(category, cents * 64 - category) as category from (select pid, category, "
                 "sum(cents)::bigint as cents from lines where day > {t} - 365 group by all) group by pid")
SPENT_SQL = "select pid, sum(cents) as cents from orders where day > {t} - 90 group by pid"
TODAY_SQL = "(date '1970-01-01' + {t})"

# Conditions, each with SQL that has a row for each member.
CONDITIONS = {
    "spend after refunds": (f"{NET} >= 1000", f"select 1 from ({NET_SQL}) where net >= 100000"),
    "average order ever": ("sum(order.amount, ever) / count(order, ever) >= 500",
                           "select 1 from orders group by pid having sum(cents) >= 50000 * count(*)"),
    "orders in a sale": ("count(order, 38d ago..28d ago) >= 2",
                         "select 1 from orders where day between {t} - 38 and {t} - 28 group by pid "
                         "having count(*) >= 2"),
    "falling spend": ("2 * sum(order.amount, 90d) < sum(order.amount, 180d..90d)",
                      "select 1 from orders where day > {t} - 180 group by pid "
                      "having sum(if(day > {t} - 90, 2 * cents, -cents)) < 0"),
    "one large order": ("count(order where amount >= 1000, 90d) >= 1",
                        "select distinct pid from orders where day > {t} - 90 and cents >= 100000"),
    "greatest order": ("max(order.amount, 365d) between 500 and 800",
                       "select 1 from orders where day > {t} - 365 group by pid "
                       "having max(cents) between 50000 and 80000"),
    "replenishment": ("last(order.line where category = c03) between 45d ago and 30d ago",
                      "select 1 from lines where category = 3 and day >= {t} - 45 group by pid "
                      "having max(day) <= {t} - 30"),
    "repurchase gap": ("days(order) >= 3 and (today - last(order)) * (days(order) - 1) > "
                       "2 * (last(order) - first(order))",
                       "select 1 from (select pid, count(*) as n, min(day)::int as a, max(day)::int as b from "
                       "(select distinct pid, day from orders) group by pid) "
                       "where n >= 3 and ({t} - b) * (n - 1) > 2 * (b - a)"),
    "looked, did not buy": ("last(view) > 7d ago and not last(order) >= last(view)",
                            "select 1 from (select pid, max(second) as s from views where day > {t} - 7 group by pid) "
                            "v anti join (select * from orders where day > {t} - 7) o on o.pid = v.pid "
                            "and o.second >= v.s"),
    "favourite category": (f"{FAVOURITE} = c03", f"select 1 from ({FAVOURITE_SQL}) where category = 3"),
    "distinct categories": ("distinct(order.line.category, 90d) >= 5",
                            "select 1 from lines where day > {t} - 90 group by pid "
                            "having count(distinct category) >= 5"),
    "birthday this week": ("anniversary(birth) <= 6",
                           "select 1 from person where month(birth) * 100 + day(birth) in ({week})"),
    "baby's age": ("baby_birth between 180d ago and 150d ago",
                   f"select 1 from person where baby_birth between {TODAY_SQL} - 180 and {TODAY_SQL} - 150"),
    "near a shop": ("distance(lat, lon, 31.23, 121.47) <= 50",
                    "select 1 from person where round(2 * 6371008.8 * asin(sqrt(sin(radians(lat - 31.23) / 2) ** 2 + "
                    "cos(radians(lat)) * cos(radians(31.23)) * sin(radians(lon - 121.47) / 2) ** 2))) <= 50000"),
}
SEGMENTS = {f"q{i}": text for i, (text, _) in enumerate(CONDITIONS.values())}


def stage_sql(last: str, today: str) -> str:
    return (f"case when {last} > {today} - 30 then 'active' when {last} > {today} - 90 then 'cooling' "
            f"when {last} is not null then 'asleep' else 'none' end")


QUESTIONS = [
    *(Question(name, ("count", text), ("count", f"segment(q{i})"), f"select count(*) from ({sql})")
      for i, (name, (text, sql)) in enumerate(CONDITIONS.items())),
    Question("levels by net spend", ("report", "true", TIER.format(NET), "count"), ("report", "true", "tier", "count"),
             "select case when net >= 2000000 then 'black' when net >= 500000 then 'gold' when net >= 100000 "
             f"then 'silver' else 'none' end, count(*) from person left join ({NET_SQL}) using (pid) group by 1"),
    Question("flows between stages", ("report", "true", f"({STAGE}) at 30d ago, ({STAGE})", "count"),
             ("report", "true", "earlier_stage, stage", "count"),
             f"select {stage_sql('a', '{t} - 30')}, {stage_sql('b', '{t}')}, count(*) from person left join (select "
             "pid, max(day) filter (day <= {t} - 30) as a, max(day) as b from orders group by pid) using (pid) "
             "group by 1, 2"),
    Question("revenue by city", ("report", "true", "city", "count, sum(order.amount, 90d)"),
             ("report", "true", "city", "count, spent"),
             "select 'city' || city, n, coalesce(cents, 0) * 0.01 from (select city, count(*) as n from person group "
             "by 1) left join (select city, sum(cents) as cents from orders join person using (pid) "
             "where day > {t} - 90 group by 1) using (city)"),
    Question("percentile of spend", ("report", "true", "", f"percentile({NET}, 90)"),
             ("report", "true", "", "percentile(net, 90)"),
             f"select quantile_disc(coalesce(net, 0)::bigint, 0.9) * 0.01 from person left join ({NET_SQL}) "
             "using (pid)"),
    Question("a guide's best", ("top", "guide = g7", NET), ("top", "guide = g7", "net"),
             "with own as (select pid from person where guide = 7) select sum(cents) * 0.01 from (select pid, cents "
             "from orders semi join own using (pid) where day > {t} - 365 union all select pid, -cents from refunds "
             "semi join own using (pid) where day > {t} - 365 union all select pid, 0 from own) group by pid "
             "order by 1 desc limit 20"),
]


def many_traits() -> dict[str, str]:
    """20, of which the first ten are watched."""
    return {
        **TRAITS,
        "rfm": "case last(order) > 30d ago and count(order, 365d) >= 10 and net >= 5000: champion, "
               "last(order) > 90d ago and count(order, 365d) >= 4: loyal, net >= 5000: at_risk, else other",
        "lifetime": "sum(order.amount, ever)",
        "average": "avg(order.amount, 365d)",
        "interest": "case count(view, 7d) >= 3: hot, count(view, 30d) >= 1: warm, else cold",
        "owner": 'coalesce(guide, "nobody")',
        "years": "age(birth)",
        "next_birthday": "anniversary(birth)",
        "largest": "max(order.amount, 365d)",
        "active_days": "days(order, 90d)",
        "breadth": "distinct(order.line.category, 90d)",
        "refund_rate": "sum(refund.amount, 365d) / sum(order.amount, 365d)",
        "silence": "today - last(order)",
        "growth": "sum(order.amount, 90d) - sum(order.amount, 180d..90d)",
        "shop_km": "distance(lat, lon, 31.23, 121.47)",
    }


def many_segments() -> dict[str, str]:
    """100: the questions, and variations of them."""
    forms = ["tier = gold and city = city{i}", "stage = cooling and net >= {n}",
             "count(order, {days}d) >= 2 and city = city{i}", "sum(order.amount, {days}d) >= {n}",
             "count(order.line where category = c{i:02}, {days}d) >= 1", "favourite = c{i:02} and points >= {n}",
             "count(view where category = c{i:02}, 30d) >= 2 and last(order) < 14d ago"]
    more = {f"v{k}": forms[k % len(forms)].format(i=k // len(forms), n=500 + 50 * k, days=(30, 60, 90, 180)[k % 4])
            for k in range(100 - len(SEGMENTS))}
    return {**SEGMENTS, **more}
