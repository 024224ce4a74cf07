"""Random members and their events, as messages for oneid and as tables in DuckDB."""
import ctypes
import json
import os
import shutil
import subprocess

from measure_grammar import CATEGORIES, CITIES, TAGS, date_of

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
MODULES = os.path.join(ROOT, "build/duckdb/node_modules")  # installed by tools/packages test
ZONE_S, DAY_S = 8 * 3600, 86400

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 10}
  - {name: douyin, limit: 10}
traits:
  - {name: number, type: number}
  - {name: city, type: enum}
  - {name: home, type: string}
  - {name: birth, type: date}
  - {name: score, type: number}
  - {name: lat, type: number}
  - {name: lon, type: number}
  - {name: points, type: counter}
  - {name: likes, type: set}
events:
  order:
    key: order_no
    history_days: 1100
    fields: {order_no: text, amount: number, discount: number, category: enum}
    lines: {category: enum, qty: number, amount: number}
    metrics: [count, sum(amount), sum(discount)]
    keep_days: 400
  view: {fields: {category: enum, stay: number}, metrics: [count, sum(stay)], keep_days: 120}
"""

EVENT = {"pid": "int", "day": "int", "second": "bigint", "category": "varchar"}
LINE = {**EVENT, "amount": "int", "qty": "int"}
COLUMNS = {"person": {"pid": "int", "city": "varchar", "home": "varchar", "birth": "int", "score": "int", "lat": "int",
                      "lon": "int", "points": "int", "bucket": "int", "tags": "varchar[]", "one_id": "ubigint"},
           "orders": {**EVENT, "amount": "int", "discount": "int"}, "lines": LINE, "parts": {**LINE, "oid": "int"},
           "views": {**EVENT, "stay": "int"}}
HUNDREDTHS = ("amount", "discount", "qty", "stay", "score", "lat", "lon")


class DuckDB:
    is_installed = bool(shutil.which("node")) and os.path.isdir(MODULES)

    def __init__(self, folder):
        self.folder = folder
        self.process = subprocess.Popen(["node", f"{ROOT}/tests/bench/peers/duckdb/client.js"], text=True,
                                        env={**os.environ, "NODE_PATH": MODULES}, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE)
        self.rows("set threads = 1")
        self.rows("pragma disable_optimizer")  # it takes longer than such small tables do

    def close(self):
        self.process.communicate()

    def rows(self, sql):
        print(json.dumps({"sql": sql, "runs": 1}), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        if not line:
            raise AssertionError(f"DuckDB failed in: {sql}")
        return json.loads(line)["rows"]

    def load(self, table, rows):
        path = os.path.join(self.folder, f"{table}.json")
        with open(path, "w", encoding="utf-8") as f:
            f.write(json.dumps(list(rows)))
        self.rows(f"create or replace table {table} as select * from read_json('{path}', columns = {COLUMNS[table]})")


def bucket(salt, one_id):
    """Experiments rely on this function, so it must never change."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.restype = ctypes.c_uint64
    x = one_id ^ xxh3(salt, ctypes.c_size_t(len(salt)))
    for shift, factor in ((30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB)):
        x = (x ^ x >> shift) * factor % 2 ** 64
    return ((x ^ x >> 31) >> 32) * 100 >> 32


def sent(row, *names):
    return {n: row[n] / 100 if n in HUNDREDTHS else row[n] for n in names if row[n] is not None}


def shares(order):
    """Spreads the order's cents over its lines, by the largest remainders."""
    weights = [line["amount"] for line in order["lines"]] or [1]
    parts = [divmod(w * order["amount"], sum(weights)) for w in weights]
    spare = order["amount"] - sum(cents for cents, _ in parts)
    raised = sorted(range(len(parts)), key=lambda i: -parts[i][1])[:spare]
    return [cents + (i in raised) for i, (cents, _) in enumerate(parts)]


class People:
    """Each step's events come shuffled, under two new identities of each person, which are linked afterwards."""

    def __init__(self, rng, n):
        self.rng, self.steps, self.messages = rng, 0, 0
        self.persons = [self.person(pid) for pid in range(n)]
        self.orders, self.views = {}, []

    def maybe(self, value):
        return value if self.rng.random() < 0.8 else None

    def person(self, pid):
        rng = self.rng
        birth = rng.choice([rng.randint(-4000, 21500), 11016, 11015, 11017, 10987, 10988])  # also around 2000-02-29
        return {"pid": pid, "city": self.maybe(rng.choice(CITIES)), "home": self.maybe(rng.choice(CITIES)),
                "birth": self.maybe(birth), "score": self.maybe(rng.randint(-500, 3000)),
                "lat": self.maybe(rng.randint(2900, 3300)), "lon": rng.randint(11900, 12200),
                "points": rng.choice([0, rng.randint(1, 1500)]), "tags": rng.sample(TAGS, rng.randint(0, 2))}

    def event(self, now, days):
        """Recent times, midnights and some people are more frequent."""
        rng = self.rng
        second = now - 1 - int(rng.random() ** 3 * days * DAY_S)
        second -= rng.choice([0, 0, 0, second % 3600, (second + ZONE_S) % DAY_S, (second + ZONE_S) % DAY_S + 1])
        return {"pid": int(rng.random() ** 2 * len(self.persons) * 0.95), "second": second,
                "day": (second + ZONE_S) // DAY_S, "category": self.maybe(rng.choice(CATEGORIES))}

    def content(self, order):
        rng = self.rng
        lines = [{**order, "category": rng.choice(CATEGORIES), "qty": rng.randint(1, 3) * 100,
                  "amount": rng.choice([1000, 9950, rng.randint(1, 40000)])} for _ in range(rng.randint(0, 3))]
        category = rng.choice(CATEGORIES)
        return {**order, "category": category if lines else self.maybe(category), "lines": lines,
                "amount": sum(line["amount"] for line in lines) or rng.choice([5000, rng.randint(1, 90000)]),
                "discount": rng.choice([None, 0, 200, rng.randint(1, 2000)])}

    def message(self, pid, **rest):
        self.messages += 1
        ids = {self.rng.choice(["tmall", "douyin"]): f"{pid}-{self.steps}"}
        return {"message_id": f"m{self.messages}", "ids": ids, **rest}

    def version(self, key, order, updated):
        event = {"name": "order", **sent(order, "amount", "discount", "category"),
                 "lines": [sent(line, "category", "qty", "amount") for line in order["lines"]]}
        if key.startswith("T"):
            event = {"discount": None, "category": None, **event, "order_no": key, "updated": updated * 1000}
        self.orders[key] = order
        return self.message(order["pid"], ts=order["second"] * 1000, event=event)

    def step(self, now, days, n):
        """About `n` events of the last `days`, with corrections of earlier ones; and then the links."""
        self.steps += 1
        messages = []
        for _ in range(n // 2):
            key = f"{self.rng.choice('TTTp')}{self.messages}"  # some orders have no key
            messages.append(self.version(key, self.content(self.event(now, days)), now - 1))
            view = {**self.event(now, days), "stay": self.maybe(self.rng.randint(1, 30000))}
            self.views.append(view)
            messages.append(self.message(view["pid"], ts=view["second"] * 1000,
                                         event={"name": "view", **sent(view, "category", "stay")}))
        for key in self.rng.sample([k for k in self.orders if k.startswith("T")], n // 20):
            if self.rng.random() < 0.7:
                messages.append(self.version(key, self.content(self.orders[key]), now))
            else:
                void = {"name": "order", "order_no": key, "updated": now * 1000, "void": True}
                messages.append(self.message(self.orders.pop(key)["pid"], event=void))
        self.rng.shuffle(messages)
        return messages, [self.link(p) for p in self.persons]

    def link(self, p):
        name = f"{p['pid']}-{self.steps}"
        traits = {"number": p["pid"], **sent(p, "city", "home", "score", "lat", "lon"),
                  **({"likes": [f"likes {tag}" for tag in p["tags"]]} if p["tags"] else {}),
                  **({} if p["birth"] is None else {"birth": str(date_of(p["birth"]))})}
        first = {"traits": traits, "tags": p["tags"], "counters": {"points": p["points"]}}
        return {"message_id": f"link-{name}", "ids": {"member": f"m{p['pid']}", "tmall": name, "douyin": name},
                **(first if self.steps == 1 else {})}

    @staticmethod
    def lines_of(order):
        """An order with a category and no lines is its own line."""
        return order["lines"] or ([{**order, "amount": None}] if order["category"] else [])

    def load(self, db, one_ids):
        """`parts` has what was paid for each line, and for each order without lines."""
        db.load("person", ({**p, "one_id": one_ids[p["pid"]], "bucket": bucket(b"spring", one_ids[p["pid"]])}
                           for p in self.persons))
        db.load("orders", ({**o, "lines": None} for o in self.orders.values()))
        db.load("lines", ({**line, "lines": None} for o in self.orders.values() for line in self.lines_of(o)))
        db.load("parts", ({**line, "shop": o.get("shop"), "lines": None, "oid": oid, "amount": paid}
                          for oid, o in enumerate(self.orders.values())
                          for line, paid in zip(o["lines"] or [o], shares(o))))
        db.load("views", self.views)
