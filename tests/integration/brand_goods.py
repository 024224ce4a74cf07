"""The cluster of test_brand_year_goods.py. It has tables of products and shops, and takes walk-ins' orders."""
import json
import pathlib

from automating import outcomes
from brand import UNDO_DAYS, YearCluster, with_kind
from browser import add_account
from harness import PATIENT
from model_brand_goods import BEST, EAST, KEEP_DAYS, MILK, WINDOW_DAYS

SCHEMA = f"""identities:
  - {{name: member, limit: 1}}
  - {{name: tmall, limit: 5}}
  - {{name: receipt, limit: 1000, over_limit: newest, walk_in: true}}
traits:
  - {{name: store, type: enum}}
  - {{name: points, type: counter, ledger: true}}
  - {{name: gifts, type: counter}}
consents: {{marketing: [email]}}
events:
  order:
    key: order_no
    fields: {{order_no: text, amount: number, shop: enum}}
    lines: {{sku: enum, qty: number, amount: number}}
    spread: paid
    carry: [shop]
    metrics: [count, sum(amount)]
    keep_days: {KEEP_DAYS}
    history_days: {KEEP_DAYS}
    earn: [{{counter: points, of: line.amount, rate: 1, where: "sku.category = {MILK}", from: 2020-01-01}}]
tables:
  products: {{for: [order.line.sku], columns: {{category: enum, brand: enum}}}}
  shops: {{for: [order.shop, store], columns: {{region: enum}}}}
"""
TILL = """event: order
walk_ins: receipt
columns: {no: field order_no, shop: field shop, time: time, card: id member, sku: line sku, title: name_of line sku,
          qty: line qty, paid: line amount}
"""
WHEN = f"store.region = {EAST} and count(order.line where sku.category = {MILK}, {WINDOW_DAYS}d) >= 1"


class GoodsCluster(YearCluster):
    namespaces = ("member", "tmall")

    def __init__(self, when, nodes):
        super().__init__(when, nodes=nodes, replicas=nodes, schema=SCHEMA, sources={"till": ("till", "write, read")},
                         gateway_role="admin", gateway_options="console: true",
                         limits=f"limits: {{import_undo_days: {UNDO_DAYS}}}\naccounts: ./accounts.yml\n")
        add_account(self, "east", "analyst", "--scope", f"store.region = {EAST}")
        pathlib.Path(self.folder, "till.yml").write_text(TILL, encoding="utf-8")

    def import_table(self, table, head, rows):
        self.ctl("table", "import", table, "-", "--yes", *PATIENT,
                 data="".join(",".join(row) + "\n" for row in (["key", *head], *rows)))

    def import_till(self, rows, *flags):
        path = pathlib.Path(self.folder, "till.csv")
        path.write_text("no,shop,time,card,sku,title,qty,paid\n" + "".join(rows), encoding="utf-8")
        return self.json("import", str(path), "--map", f"{self.folder}/till.yml", *with_kind(flags), *PATIENT)

    def is_known(self, key):
        answer = self.call("till", "profiles", {"key": key}, refusal=404)
        return answer.status == 200

    def taken_back(self, people):
        answers = zip(people, self.read(people, "history(step, 9)"), strict=True)
        return {who for who, answer in answers if "taken_back" in dict(outcomes(answer["history"]["step"])).values()}

    def report(self, by, *options):
        return self.json("report", "true", "--of", "order.line", "--during", f"{WINDOW_DAYS}d", "--by", by,
                         "--measure", "sum(order.line.paid), people", *options, *PATIENT)

    def view(self, people):
        def sales(*words):
            return {tuple(row[:2]): row[2:] for row in self.report(*words)["rows"]}

        def account(answer):
            counters, steps = answer.get("counters", {}), outcomes(answer["history"]["step"])
            assert counters.get("gifts", 0) == sum(outcome == "done" for _, outcome in steps), answer
            return [counters.get("points", 0), len(steps)]

        best = self.report("order.line.sku", "--limit", str(BEST), "--names")
        names = best.get("names", {}).get("order.line.sku", {})
        rows = map(json.loads, self.ctl("table", "export", "products", "--json", *PATIENT).stdout.splitlines())
        return {"people": dict(zip(people, map(account, self.read(people, "counters, history(step, 9)")), strict=True)),
                "count": self.json("count", "true", *PATIENT)["count"],
                "products": {row["key"]: {name: row[name] for name in ("name", "category", "brand") if name in row}
                             for row in rows},
                "brands": sales("order.line.shop.region, order.line.sku.brand"),
                "walk_ins": sales("walk_in, order.line.sku.category"),
                "best": [[*row, names.get(row[0])] for row in best["rows"]]}
