"""Levels, stars and coupons of the people of model_brand.py, written from the manual."""
import collections
from datetime import timedelta

LEVELS = ("none", "silver", "gold", "plus")
COUPON_DAYS, COUPON_PRICE, COUPON_STOCK = 7, 50, 5

Sale = collections.namedtuple("Sale", "who time guide")  # the buyer's guide when the order first came
Coupon = collections.namedtuple("Coupon", "day order")  # the order for which its member bought it
Given = collections.namedtuple("Given", "level until")


def month_of(day):
    return 12 * day.year + day.month


def a_year_after(day):
    return (day - timedelta((day.month, day.day) == (2, 29))).replace(year=day.year + 1)


def kept_rank(purchases, steps, today):
    """Replays pairs of a day and an amount, month by month."""
    def reached(month):
        spent = sum(amount for day, amount in purchases if month - 12 < month_of(day) <= month)
        return max(rank for rank, least in enumerate((0, *steps.values())) if spent >= least)

    rank, last_month = 0, None
    for month in range(month_of(min((day for day, _ in purchases), default=today)), month_of(today) + 1):
        if rank and month > last_month:
            rank, last_month = reached(last_month), last_month + 12
        if reached(month) > rank:
            rank, last_month = reached(month), month + 12
    return rank


def level(person, brand):
    today, purchases = brand.today, [(brand.sales[order.key].time.date(), order.amount) for order in person.orders()]
    ranks = [kept_rank(purchases, brand.level_steps, today)]
    ranks += [LEVELS.index(given.level) for given in person.all("given") if today <= given.until]
    paid_until = None
    for day in sorted(person.all("card")):
        paid_until = a_year_after(max(day, paid_until or day))
    return "plus" if paid_until and today <= paid_until else LEVELS[max(ranks)]


def stars_of(order, sale):
    """By the rules of the event `order` in brand.py."""
    return (order.amount // 3 + 10 * (order.amount // 100) * (sale.time.day <= 10) + 5 * (sale.time.weekday() >= 5)
            + 7 * (sale.guide == "g2"))


def view(person, brand):
    today, sales, orders = brand.today, brand.sales, {order.key: order for order in person.orders()}
    return {"level": level(person, brand),
            "stars": sum(stars_of(order, sales[key]) for key, order in orders.items()) + sum(person.all("stars")),
            "commission": sum(order.amount for key, order in orders.items() if sales[key].guide == "g1"),
            "coupons": sum((today - c.day).days < COUPON_DAYS and c.order not in orders for c in person.all("coupon"))}
