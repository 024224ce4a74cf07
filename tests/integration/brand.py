"""The cluster of test_brand_year.py, with the ways in which a brand's systems and people reach it."""
import collections
import csv
import json
import pathlib
import subprocess
import time

import provider_mock
from automating import NUMBERS, TravellingCluster, outcomes
from browser import add_account, session_headers
from harness import BIN, PATIENT, WAIT_S, read_files, with_clock
from model_brand import NAMESPACES, PROVIDERS, TEXT, Text, by_strength
from test_public import SECRET, sign
from test_restore import iso
from undoing import lines
from wecom_mock import WeCom

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 5}
  - {name: phone, limit: 2, over_limit: newest, normalize: phone}
  - {name: email, limit: 1, over_limit: newest, normalize: email}
  - {name: unionid, limit: 1}
  - {name: wecom, limit: 5}
  - {name: openid, limit: 5}
traits:
  - {name: guide, type: enum, merge: latest}
  - {name: birth, type: date, merge: latest}
  - {name: points, type: counter, min: 0, ledger: true, pending_days: 7, expires: {months: 36}}
  - {name: bonus, type: counter, expires: {months: 12}}
  - {name: growth, type: counter}
  - {name: stars, type: counter, pending_days: 7, pending_from: earned}
  - {name: year_spend, type: counter, ledger: true, expires: {months: 12, at: month_end}}
  - {name: plus_card, type: counter, expires: {months: 12}}
  - {name: wecom_former, type: set}
  - {name: given_level, type: enum}
  - {name: given_until, type: date}
  - {name: off20, type: counter, min: 0, ledger: true, expires: {days: 7},
     coupon: {event: order, where: "amount >= 200", price: {points: 50}, stock: 5}}
levels:
  by: year_spend
  steps: {silver: 1000, gold: 3000}
  keep: true
  given: {level: given_level, until: given_until}
  paid: {plus: plus_card}
consents: {marketing: [email, sms]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number, guide: enum, channel: enum}
    inherit: {fields: {guide: guide}, from: 2020-01-01}
    rated: {from: 2100-01-01}
    lines: {qty: number, amount: number}
    spread: paid
    entries: true
    metrics: [count, sum(amount)]
    keep_days: 1100
    earn:
      - {counter: points, of: amount, rate: 1, from: 2020-01-01}
      - {counter: year_spend, of: amount, rate: 1, from: 2020-01-01}
      - {counter: stars, of: amount, per: 3, gives: 1, from: 2020-01-01}
      - {counter: stars, of: amount, per: 100, gives: 10, days: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10], from: 2020-01-01}
      - {counter: stars, gives: 5, weekdays: [sat, sun], from: 2020-01-01}
      - {counter: stars, gives: 7, if: "guide = g2", from: 2020-01-01}
  service:
    key: ticket
    rated: {from: 2100-01-01}
    fields: {ticket: text, stage: enum}
    metrics: [count]
    keep_days: 1100
    earn:
      - {counter: stars, gives: 1, where: "stage = done", from: 2020-01-01}
      - {counter: stars, gives: 20, where: "stage = done", level: [gold], from: 2020-01-01}
      - {counter: stars, gives: 30, where: "stage = done", level: [plus], from: 2020-01-01}
      - {counter: stars, gives: 400, where: "stage = party", birthday: {of: birth, in: month, once: year},
         from: 2020-01-01}
  message: {passive: true, fields: {template: enum}, metrics: [count], keep_days: 400}
  task: {fields: {name: enum, guide: enum}, metrics: [count], keep_days: 400}
  survey: {passive: true, key: sheet, fields: {sheet: text}, lines: {answer: text}, metrics: [count], keep_days: 400}
"""
PENDING_DAYS, UNDO_DAYS = 7, 30
SETTINGS = f"limits: {{import_undo_days: {UNDO_DAYS}, scrub_seconds: 4}}\naccounts: ./accounts.yml\n"
SOURCES = {"desk": ("desk", "read, adjust, update, redeem", None, "daily: {points: 1000000}"),
           "till": ("till", "write, read"),
           "mini": ("mini", "write", None, "public: true, token_secret_file: mini.secret, "
                    "show: [points, 'pending(points)', level], redeem: [off20]"),
           "guide": ("guide", "read, enrol, adjust", None,
                     'scope: "guide = g1", assign: {guide: g1}, daily: {enrol: 100, claim: 100}')}
ROLES = {"member": "id member", "tmall": "id tmall", "phone": "id phone", "birth": "trait birth",
         "balance": "balance points", "sms": "consent marketing.sms", "stop": "optout marketing.sms",
         "order_no": "field order_no", "amount": "field amount", "spend": "spend points", "time": "time",
         "updated": "updated", "growth": "balance growth", "level": "trait given_level", "until": "trait given_until"}
REVENUE, LINES = "sum(order.amount, ever)", "count(order.line, ever)"
PAID, ENTRIES = "sum(order.line.paid, 1100d)", "sum(order.entry.amount, 1100d)"
COMMISSION = "sum(order.amount where guide = g1, 1100d)"
NEWS, TOKEN = "news", "0123456789abcdef" * 2  # the channel of the campaigns, which begins their templates' codes
TASKS, EMPTY_ACCOUNT = "count(task where guide = g1, 400d)", "isv.AMOUNT_NOT_ENOUGH"
FIELDS = (f"identities, counters, pending(points), guide, {REVENUE}, {LINES}, {PAID}, {ENTRIES}, "
          f"level, pending(stars), {COMMISSION}, {TASKS}, consent(marketing.sms), history(step, 200)")


def is_text(key):
    return key.split("/")[1] == TEXT["name"]


def vips(least_revenue):
    return f"{REVENUE} >= {least_revenue} or growth > 0"


def steps_of(history):
    """Without the messages that are under way or did not go, and without the marks of posts that went out.

    A message's key has a suffix, so merged people keep both records.
    """
    steps = outcomes({**history, "items": [item for item in history["items"] if item["state"] != "void"]})
    steps = [(key.split("~")[0], outcome) for key, outcome in steps if key[0].isalpha() and outcome != "unknown"]
    texts = {key: outcome for key, outcome in sorted(steps, reverse=True) if is_text(key)}  # `done` wins
    return sorted([*texts.items(), *(step for step in steps if step[0] not in texts)])


def view_of(answer):
    """Like Person.view of the model."""
    if "measures" not in answer:
        return answer
    counters, measures = answer.get("counters", {}), answer["measures"]
    return {"identities": by_strength(f"{ns}:{v}" for ns, values in answer["identities"].items() for v in values),
            "points": counters.get("points", 0) + (measures["pending(points)"] or 0),
            "bonus": counters.get("bonus", 0), "revenue": measures[REVENUE] or 0, "lines": measures[LINES],
            "consents": measures["consent(marketing.sms)"], "guide": answer.get("traits", {}).get("guide"),
            "paid": measures[PAID] or 0, "entries": measures[ENTRIES] or 0,
            "level": answer.get("level") or "none",
            "stars": counters.get("stars", 0) + (measures["pending(stars)"] or 0),
            "commission": measures[COMMISSION] or 0, "coupons": counters.get("off20", 0),
            "finished_tasks": measures[TASKS], "steps": steps_of(answer["history"]["step"])}


def with_kind(flags):
    """A table is news unless its flags call it history."""
    return flags if "--backfill" in flags else ("--news", *flags)


class YearCluster(TravellingCluster):
    """The ways in that both brands have."""

    first_pause_s = 0.25

    def command(self, key, args):
        """A client is too brief to meet a jump, so it need not read the clock's file at each call."""
        return with_clock(args, self.clock) if key == "client" else super().command(key, args)

    def stream(self, events, *flags):
        """Sends them in their order, and returns the summary."""
        return self.json("import", "-", "--in-flight", "1", *flags, *PATIENT, data=lines(events), check=False)

    def call(self, caller, path, body, method="POST", refusal=None, headers=None):
        """Repeats the request after a 503, as the manual says."""
        answers, access = [], (caller, headers) if caller in SOURCES else (None, session_headers(self, caller))

        def is_answered():
            answers.append(self.http(method, f"/v1/{path}", body, *access))
            return answers[-1].status != 503

        self.wait(is_answered, f"{path} is answered")
        assert answers[-1].status in (200, 202, refusal), answers[-1].body
        return answers[-1]

    def archive(self, verb, *options):
        command = [f"{BIN}/oneid-backup", verb, f"{self.folder}/archive", "-c", self.file, "--archive-key",
                   f"{self.folder}/archive.secret", "--json", *options]
        out = subprocess.run(self.command("client", command), stdin=subprocess.DEVNULL, capture_output=True,
                             text=True, timeout=WAIT_S, check=False)
        assert out.returncode == 0, out.stdout + out.stderr
        return json.loads(out.stdout)

    def back_up(self):
        """Returns a time that has all earlier changes, and no later one."""
        cut = self.archive("run")["restorable_ms"]
        self.wait(lambda: self.seconds() * 1000 > cut + 500, "the cut has passed")
        return iso(cut)


class BrandCluster(YearCluster):
    namespaces = NAMESPACES

    def __init__(self, when, nodes):
        self.provider, self.wecom = provider_mock.ProviderMock(), WeCom()
        hooks = [self.provider.webhook(name, name=name, secret_file="provider.secret", timeout_seconds=60)
                 for name in PROVIDERS]
        hooks.append(hooks[0] | {"name": NEWS, "consent": "marketing.sms", "price": 0.05, "receipts": "callback",
                                 "token_file": "token"})
        super().__init__(when, nodes=nodes, replicas=nodes, schema=SCHEMA, sources=SOURCES, gateway_role="admin",
                         gateway_options="console: true", limits=SETTINGS, more_webhooks=hooks, rules=25)
        for name, secret in ("provider.secret", provider_mock.SECRET), ("mini.secret", SECRET), ("token", TOKEN):
            path = pathlib.Path(self.folder, name)
            path.touch(0o600)
            path.write_text(secret, encoding="ascii")
        file, wecom = pathlib.Path(self.file), self.wecom.config(self.folder, self.url())
        del wecom["align"]  # the year's clock is at noon
        console = json.dumps({"roles": ["guide", "analyst", "admin", "marketer", "desk"], "wecom": wecom})
        file.write_text(file.read_text("utf-8").replace("console: true", f"console: {console}"), "utf-8")
        add_account(self, "g1", "guide", "--scope", "guide = g1", "--assign", "guide=g1")
        add_account(self, "analyst", "analyst")
        add_account(self, "admin", "admin")
        add_account(self, "li", "desk")
        add_account(self, "marketer", "marketer", "--budget", "points=1000")

    def stop(self):
        try:
            super().stop()
        finally:
            self.provider.close()
            self.wecom.close()

    def views(self, keys):
        out = self.ctl("get", "-", "--json", "--fields", FIELDS, *PATIENT, data="\n".join(keys) + "\n", check=False)
        assert len(out.stdout.splitlines()) == len(keys), out.stderr
        return dict(zip(keys, (view_of(json.loads(line)) for line in out.stdout.splitlines()), strict=True))

    def own_file(self, who):
        """Some keys of Person.view, and the amounts of the standing orders. None: there is no file."""
        if not (text := self.ctl("export-person", who, *PATIENT, check=False).stdout):
            return None
        file = json.loads(text)
        points = file["statement"]["points"]
        return {"identities": by_strength(f"{ns}:{v}" for ns, values in file["identities"].items() for v in values),
                "points": points["balance"] + points.get("pending", 0),
                "consents": file.get("consents", {}).get("marketing.sms", False),
                "orders": {item["key"]: item["fields"]["amount"] for item in file["history"]
                           if item["event"] == "order" and item["state"] != "void"}}

    def totals(self):
        """People, revenue and points, as the index has them at a moment without merges."""
        measures, answer = f"count, sum({REVENUE}), sum(points), sum(pending(points))", {}

        def is_exact():
            answer.update(self.json("report", "true", "--measure", measures, *PATIENT))
            return not answer["partial"] and not answer["in_flight_merges"]

        self.wait(is_exact, "all shards report")
        people, revenue, points, pending = (value or 0 for value in answer["rows"][0])
        return [people, revenue, points + pending]

    def levels(self):
        """People by level, as the index has them."""
        return dict(self.json("report", "true", "--by", "level", *PATIENT)["rows"])

    def owed(self):
        table = self.json("points-report", "true", "--counter", "points", *PATIENT)
        return table["rows"][0][table["columns"].index("owed")]

    def own_sales(self):
        return sum(row[1] for row in self.call("guide", "my/sales?during=1100d&by=month", None, "GET").json["rows"])

    def one_ids(self, keys):
        return [answer["one_id"] for answer in self.read(keys, "points")]

    def take_posts(self):
        posts = [self.receiver.posts.pop() for _ in range(len(self.receiver.posts))]
        return {(post.key, *post.identities) for post in posts}

    def texts(self):
        """The automations' requests to providers, except those that met the empty account."""
        def values(params):
            return tuple(params if isinstance(params, list) else map(params.get, TEXT["params"]))

        return collections.Counter(Text(r["provider"], r["to"], r["template"], values(r["params"]), r["code"])
                                   for r in self.provider.requests()
                                   if r["code"] != EMPTY_ACCOUNT and not r["template"].startswith(NEWS))

    def own_tasks(self):
        return {task["name"]: task["count"] for task in self.call("guide", "tasks", None, "GET").json["tasks"]}

    def mapping(self, columns, **answers):
        path = pathlib.Path(self.folder, "mapping.yml")
        event = {"source": "till", "event": "order"} if "order_no" in columns else {"source": "crm"}
        path.write_text(json.dumps({"columns": {name: ROLES[name] for name in columns}, **event, **answers}),
                        encoding="utf-8")
        return str(path)

    def import_words(self, rows, *flags, **answers):
        """Writes the table and its mapping."""
        path, columns = f"{self.folder}/table.csv", [name for name in ROLES if any(name in row for row in rows)]
        with open(path, "w", encoding="utf-8", newline="") as f:
            writer = csv.DictWriter(f, columns)
            writer.writeheader()
            writer.writerows(rows)
        before_all_orders = time.strftime("%F", time.gmtime(self.seconds() - 500 * 86400))
        as_of = ("--as-of", before_all_orders) if "balance" in columns else ()
        return "import", path, "--map", self.mapping(columns, **answers), *as_of, *with_kind(flags), *PATIENT

    def table(self, rows, *flags, check=True, **answers):
        """Returns the summary."""
        return self.json(*self.import_words(rows, *flags, **answers), check=check)

    def as_member(self, who, *request, refusal=None):
        token = sign({"ids": dict([who.split(":")]), "exp": int(self.seconds()) + 3600})
        return self.call("mini", *request, refusal=refusal, headers={"Oneid-Token": token})

    def adjust(self, key, **change):
        self.call("desk", "people/adjust", {"key": key, "request_id": f"r{next(NUMBERS)}", "reason": "other", **change})

    def files_with(self, values):
        return [(path, value) for path, data in read_files(f"{self.folder}/data") for value in values
                if value.encode() in data]
