"""Earned points, pending points and consent as functions of the set of a person's messages, written from the manual."""
import datetime
import math
from fractions import Fraction

import model
from model_orders import EPOCH, orders_of

PENDING_DAYS = 30
CONSENTS = ["marketing.email", "marketing.sms", "profiling"]
FIELDS = ["points", "bonus", "pending(bonus)", "stamps", "steps", *(f"consent({name})" for name in CONSENTS)]


def schema(today):
    def ago(days):
        return EPOCH + datetime.timedelta(today - days)

    counters = f"""  - {{name: bonus, type: counter, pending_days: {PENDING_DAYS}, expires: {{months: 36}}}}
  - {{name: stamps, type: counter}}
  - {{name: steps, type: counter}}
"""
    rules = f"""    earn:
      - {{counter: points, gives: 7, from: {ago(999)}}}
      - {{counter: bonus, of: amount, rate: 0.7, from: {ago(99)}}}
      - {{counter: bonus, of: amount, rate: 1.15, from: {ago(30)}, until: {ago(2)}}}
      - {{counter: stamps, of: line.qty, rate: 1.5, from: {ago(999)}, where: "sku = N1"}}
      - {{counter: steps, of: amount, per: 3, gives: 1, from: {ago(999)}, if: "not tag(staff)"}}
      - {{counter: steps, gives: 9, from: {ago(999)}, if: "tag(staff)"}}
      - {{counter: steps, of: line.qty, per: 2, gives: 10, from: {ago(999)}, days: {list(range(1, 32, 2))}}}
      - {{counter: steps, of: amount, per: 2.5, gives: 2, from: {ago(999)}, weekdays: [mon, wed, fri]}}
"""
    return (model.SCHEMA.replace("events:\n", counters + "events:\n").replace("currency:", rules + "currency:")
            + "consents: {marketing: [email, sms], profiling: []}\n")


def bonus_of(order, age):
    return math.floor(order.amount * (Fraction("0.7") * (age <= 99) + Fraction("1.15") * (2 <= age <= 30)))


def steps_of(order):
    """Nobody has the tag, because its bonus would depend on the order of arrival."""
    day = EPOCH + datetime.timedelta(model.day_of(order.ts))
    return (order.amount // 3 + sum(line["qty"] for line in order.lines) // 2 * 10 * (day.day % 2)
            + order.amount // Fraction("2.5") * 2 * (day.weekday() in (0, 2, 4)))


def holds(name, messages):
    """An undated yes is the oldest. An undated no is as of its arrival, which is after every date here."""
    said = [word for m in messages for about, word in m.get("consent", {}).items()
            if about == name or (name.startswith(f"{about}.") and not word["given"])]
    return (max((word.get("at", 0) for word in said if word["given"]), default=-1)
            > max((word.get("at", math.inf) for word in said if not word["given"]), default=-1))


def view(messages, today):
    """The values of FIELDS. Every version names `points`, and so keeps its own."""
    orders = [(order, today - model.day_of(order.ts)) for order in orders_of([m for m in messages if "event" in m])]
    return [sum(order.counters["points"] for order, _ in orders),
            sum(bonus_of(order, age) for order, age in orders if age >= PENDING_DAYS),
            sum(bonus_of(order, age) for order, age in orders if age < PENDING_DAYS),
            sum(3 * sum(line["qty"] for line in order.lines if line["sku"] == "N1") // 2 for order, _ in orders),
            sum(steps_of(order) for order, _ in orders),
            *(holds(name, messages) for name in CONSENTS)]
