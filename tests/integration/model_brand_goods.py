"""The right answers for test_brand_year_goods.py: a plain join of the orders with the tables as they are now."""
import collections
import dataclasses
from datetime import date, datetime, time

WINDOW_DAYS, KEEP_DAYS, BEST = 90, 120, 3
MILK, EAST = "奶粉", "华东"


@dataclasses.dataclass
class Order:
    owner: str  # its receipt, if it has one
    shop: str
    day: date
    paid: dict  # by SKU, after refunds
    earning: set = frozenset()  # the SKUs that were milk when the order was judged
    waits: bool = False  # a SKU then had no category


class Goods:
    def __init__(self, today):
        self.today, self.products, self.regions, self.orders = today, {}, {}, {}
        self.stores = {}  # of each member number
        self.holders = {}  # the member number that has a receipt or a Tmall account
        self.accounts, self.greeted = set(), set()

    def noon(self):
        return datetime.combine(self.today, time(12))

    def cell(self, sku, column):
        return self.products.get(sku, {}).get(column)

    def judge(self, number):
        order = self.orders[number]
        order.earning = {sku for sku in order.paid if self.cell(sku, "category") == MILK}
        order.waits = not all(self.cell(sku, "category") for sku in order.paid)

    def put(self, rows):
        """The stories give each product its category within the month for which an order waits."""
        for sku, row in rows.items():
            self.products.setdefault(sku, {}).update(row)
        for number, order in self.orders.items():
            if order.waits:
                self.judge(number)

    def buyer(self, order):
        """None for a walk-in."""
        who = self.holders.get(order.owner, order.owner)
        return None if who.startswith("receipt:") else who

    def age(self, order):
        return (self.today - order.day).days

    def lines(self):
        """Buyer, shop, SKU and money of each line within the window."""
        return [(self.buyer(order), order.shop, *line) for order in self.orders.values()
                if self.age(order) < WINDOW_DAYS for line in order.paid.items()]

    def erase(self, who):
        self.orders = {number: order for number, order in self.orders.items() if self.buyer(order) != who}
        self.accounts -= {key for key, holder in self.holders.items() if holder == who}
        self.holders = {key: holder for key, holder in self.holders.items() if holder != who}
        del self.stores[who]

    def east(self):
        return {who for who, shop in self.stores.items() if self.regions[shop] == EAST}

    def milk_buyers(self):
        return {who for who, _, sku, _ in self.lines() if self.cell(sku, "category") == MILK}

    def take_steps(self):
        self.greeted |= self.east() & self.milk_buyers()

    def people(self):
        """The points and the number of steps of each."""
        points = dict.fromkeys([*self.stores, *sorted(self.accounts - set(self.holders))], 0)
        for order in filter(self.buyer, self.orders.values()):
            points[self.buyer(order)] += sum(order.paid[sku] for sku in order.earning)
        return {who: [n, int(who in self.greeted)] for who, n in points.items()}

    def sales(self, key):
        """Money and people, by key(buyer, shop, sku)."""
        money, people = collections.Counter(), collections.defaultdict(set)
        for *line, paid in self.lines():
            money[key(*line)] += paid
            people[key(*line)].add(line[0])
        return {group: [paid, len(people[group] - {None})] for group, paid in money.items()}

    def view(self):
        """Like GoodsCluster.view."""
        by_sku = self.sales(lambda who, shop, sku: sku)
        best = sorted(by_sku, key=lambda sku: (-by_sku[sku][0], sku))[:BEST]
        people = self.people()
        return {"people": people, "count": len(people), "products": self.products,
                "brands": self.sales(lambda who, shop, sku: (self.regions[shop], self.cell(sku, "brand"))),
                "walk_ins": self.sales(lambda who, shop, sku: (not who, self.cell(sku, "category"))),
                "best": [[sku, *by_sku[sku], self.cell(sku, "name")] for sku in best]}
