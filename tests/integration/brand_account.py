"""The second brand of test_brand_year.py. It has rated orders, rolling levels, cards, grants and kinds of coupon."""
import json

from automating import NUMBERS, outcomes
from brand import UNDO_DAYS, YearCluster
from harness import PATIENT
from model_brand_account import CARD_MONTHS, CARD_RATE, COLUMNS, COUPON_FROM, FIRST_BONUS, KINDS, LEVEL_RATES

SCHEMA = f"""identities:
  - {{name: member, limit: 1}}
  - {{name: tmall, limit: 5}}
  - {{name: phone, limit: 2, normalize: phone}}
traits:
  - {{name: guide, type: enum, merge: latest}}
  - {{name: points, type: counter, min: 0, ledger: true, expires: {{months: 36}}}}
  - {{name: year_spend, type: counter, ledger: true, expires: {{months: 12, at: month_end}}}}
levels:
  by: year_spend
  steps: {{"silver": 1000, "gold": 3000}}
  keep: rolling
  cards: [plus]
consents: {{marketing: [email, sms]}}
events:
  order:
    key: order_no
    fields: {{order_no: text, amount: number, guide: enum}}
    lines: {{sku: enum, qty: number, amount: number}}
    rated: {{from: 2020-01-01}}
    inherit: {{fields: {{guide: guide}}, from: 2020-01-01}}
    metrics: [count, sum(amount)]
    keep_days: 1100
    earn:
      - {{counter: points, of: amount, rate: 1, from: 2020-01-01}}
      - {{counter: year_spend, of: amount, rate: 1, from: 2020-01-01}}
      - {{counter: points, of: amount, rate: {LEVEL_RATES["silver"]}, level: [silver], from: 2020-01-01}}
      - {{counter: points, of: amount, rate: {LEVEL_RATES["gold"]}, level: [gold], from: 2020-01-01}}
      - {{counter: points, of: amount, rate: {CARD_RATE}, card: [plus], from: 2020-01-01}}
      - {{counter: points, gives: {FIRST_BONUS}, first: true, from: 2020-01-01}}
      - {{grant: {{card: plus, months: {CARD_MONTHS}}}, of: line.qty, where: "sku = PLUS", from: 2020-01-01}}
      - {{coupon: off20, at_least: {COUPON_FROM}, from: 2020-01-01}}
"""
SOURCES = {"desk": ("desk", "read, adjust", None, "daily: {coupons: 1000, grants: 1000}"),
           "till": ("till", "write, read, redeem")}
REVENUE, COMMISSION = "sum(order.amount, ever)", "sum(order.amount where guide = g1, 1100d)"
FIELDS = f"identities, points, level, level_until, cards, coupons(all), {REVENUE}, {COMMISSION}, history(step, 20)"


def described(coupon):
    """Like Member.described of the model."""
    return (coupon["name"], coupon["cause"], coupon["cause_name"] if coupon["cause"] == "order" else "",
            coupon["last_day"], coupon["state"], coupon.get("use", {}).get("order", ""))


def view_of(answer):
    """Like Member.view of the model."""
    measures = answer["measures"]
    return {"identities": sorted(f"{ns}:{value}" for ns, values in answer["identities"].items() for value in values),
            "points": answer.get("counters", {}).get("points", 0), "level": answer.get("level") or "none",
            "level_until": measures["level_until"], "card": next((c["until"] for c in answer.get("cards", ())), None),
            "revenue": measures[REVENUE] or 0, "commission": measures[COMMISSION] or 0,
            "coupons": sorted(map(described, answer["coupons"])), "steps": outcomes(answer["history"]["step"])}


class AccountCluster(YearCluster):
    namespaces = ("member", "tmall", "phone")

    def __init__(self, when, nodes):
        super().__init__(when, nodes=nodes, replicas=nodes, schema=SCHEMA, sources=SOURCES, gateway_role="admin",
                         limits=f"limits: {{import_undo_days: {UNDO_DAYS}}}\n")

    def define_kind(self, name, **claim):
        kind = {"title": name, **KINDS[name], **({"claim": {**KINDS[name]["claim"], **claim}} if claim else {})}
        self.ctl("coupon", "define", name, "-", *PATIENT, data=json.dumps(kind))

    def views(self, keys):
        return dict(zip(keys, map(view_of, self.read(keys, FIELDS)), strict=True))

    def number(self, who, description):
        coupons = self.call("till", "profiles", {"key": who, "fields": "coupons(all)"}).json["coupons"]
        return next(coupon["number"] for coupon in coupons if described(coupon) == description)

    def by_level(self):
        """People, points and holders of the card, as the index has them at a moment without merges."""
        answer = {}

        def is_exact():
            answer.update(self.json("report", "true", "--by", "level,card(plus)", "--measure", "count, sum(points)",
                                    *PATIENT))
            return not answer["partial"] and not answer["in_flight_merges"]

        self.wait(is_exact, "all shards report")
        return {(level, has_card): [people, points or 0] for level, has_card, people, points in answer["rows"]}

    def booked(self):
        """Like Accounts.booked of the model."""
        table = self.json("points-report", "true", "--counter", "points", "--by", "month", *PATIENT)
        rows = [dict(zip(table["columns"], row, strict=True)) for row in table["rows"]]
        return {row["month"]: [row[name] for name in (*COLUMNS, "owed", "debts")]
                for row in rows if any(row[name] for name in COLUMNS)}

    def coupon_report(self):
        return {kind: row for kind, *row in self.call("till", "coupons/report", {"during": "1000d"}).json["rows"]}

    def taken(self, kind):
        return self.json("coupon", "show", kind, *PATIENT)["taken"]

    def outcome_of(self, caller, path, body):
        """`done`, `duplicate`, or the code of a refusal."""
        answer = self.call(caller, path, body, refusal=409).json
        return answer["error"]["code"] if "error" in answer else "duplicate" if answer["duplicate"] else "done"

    def adjust(self, key, **change):
        self.call("desk", "people/adjust", {"key": key, "request_id": f"r{next(NUMBERS)}", "reason": "other", **change})
