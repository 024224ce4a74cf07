"""oneid's side of the shop in tests/chain: its schema, mappings and feeds, and its answers in the form of SQL's."""
import csv
from decimal import Decimal
from pathlib import Path

from feeding import Feed
from harness import PATIENT, Cluster

RECORDED = Path(__file__).resolve().parents[1] / "chain/recorded"
PARTITIONS = 3
SCHEMA = """identities: [{name: member, limit: 1}]
traits:
  - {name: city, type: enum}
  - {name: gender, type: enum}
  - {name: birth, type: date}
  - {name: interests, type: set}
currency: CNY
consents: {marketing: [sms]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: money, shipping: money}
    lines: {sku: enum, qty: number, amount: money}
    charges: [shipping]
    spread: paid
    metrics: [count, sum(amount)]
    keep_days: 1100
    history_days: 36600
"""
MEMBERS = """lists: ","
columns:
  id: id member
  city: trait city
  gender: trait gender
  birthday: trait birth
  interests: trait interests
  sms: consent marketing.sms
"""
ORDERS = """event: order
columns:
  order_sn: field order_no
  member_id: id member
  payment_time: time
  pay_amount: field amount
  freight_fen: field shipping
  status: void
  review: void
values:
  status: {"0": unpaid, "1": stands, "2": stands, "3": stands, "4": void}
scale: {freight_fen: 0.01}
hold: mall
items:
  table: oms_order_item
  match: {order_id: id}
  key: [id]
  columns: {product_sn: line sku, product_quantity: line qty, product_price: line price}
"""
# For each producer, the mappings of each topic. The shop on PostgreSQL stores its times in UTC.
TOPICS = {
    "canal": {"canal": {"ums_member": MEMBERS, "oms_order": ORDERS}},
    "mysql": {"mysql.mall.ums_member": {"ums_member": MEMBERS}, "mysql.mall.oms_order": {"oms_order": ORDERS},
              "mysql.mall.oms_order_item": {"oms_order": ORDERS}},
    "postgresql": {"postgresql.all": {"ums_member": MEMBERS, "public.oms_order": ORDERS + "timezone: UTC\n"}},
}


def texts(rows):
    """Sorted lines, with one spelling for a number, a list and an empty cell."""
    def text(cell):
        if isinstance(cell, Decimal):
            return f"{cell.normalize():f}"
        return "" if cell is None else ",".join(sorted(str(cell).replace(";", ",").split(",")))

    return sorted("|".join(map(text, row)) for row in rows)


class Mall(Cluster):
    """A cluster with a feed for each topic of one producer. A refused row stops its partition."""

    def __init__(self, broker, producer, **access):
        super().__init__(nodes=1, shards=2, schema=SCHEMA, name=producer)
        self.producer = producer
        self.feeds = [Feed(self, broker, topic.rpartition(".")[2], "canal" if producer == "canal" else "debezium",
                           tables, reads=broker.topic(topic, PARTITIONS), **access)
                      for topic, tables in TOPICS[producer].items()]

    def load(self, exports, as_of):
        """Imports the CSV text of each table, because Canal takes no snapshot. An undated list would beat the
        changes that were made before its import."""
        feed = self.feeds[0]
        files = {table: feed.write(f"{table}.csv", text) for table, text in exports.items()}
        dated = feed.write("list.yml", f'{MEMBERS}constants: {{time: "{as_of}"}}\n')
        self.ctl("import", files["ums_member"], "--map", dated, *PATIENT)
        self.ctl("import", files["oms_order"], "--items", files["oms_order_item"], "--map", feed.mappings["oms_order"],
                 "--as-of", str(as_of), *PATIENT)

    def exported(self, columns, *options):
        out = self.ctl("export", "true", "--ids", "member", "--format", "csv", "--raw", *options, *PATIENT).stdout
        return texts([row[name][:19] if name == "time" else row[name] for name in columns.split()]
                     for row in csv.DictReader(out.splitlines()))

    def reported(self, *options):
        out = self.ctl("report", "true", *options, "--format", "csv", *PATIENT).stdout
        return texts(csv.reader(out.splitlines()[1:]))

    def stored(self):
        """The answers that do not depend on today's date."""
        return {"members": self.exported("member city gender birth interests", "--fields=city,gender,birth,interests"),
                "consents": self.exported("member", "--consent", "marketing.sms"),
                "orders": self.exported("order_no member time amount shipping", "--history", "order"),
                "lines": self.exported("order_no line.sku line.qty line.amount", "--history", "order", "--lines"),
                "revenue": self.reported("--measure", "sum(count(order, ever)), sum(sum(order.amount, ever))")}

    def answers(self):
        return {**self.stored(),
                "days": self.reported("--of", "order", "--by", "order.day",
                                      "--measure", "count, people, sum(order.amount)"),
                "products": self.reported("--of", "order.line", "--by", "order.line.sku", "--measure",
                                          "sum(order.line.qty), sum(order.line.amount), sum(order.line.paid)")}
