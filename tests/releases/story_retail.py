"""The story from release 0.6 on. Its open work is two campaigns, gifts that can be taken back, and a feed of SQL.

Rated orders, grants, kinds of coupon, look-up tables, walk-ins and models stand beside them.
"""
import contextlib
import datetime
import json
import pathlib
from collections.abc import Iterator
from typing import Any

from databases import MariaDB
from harness import PATIENT, Cluster
from sql_feeding import ShopDatabase, SqlFeed, query
from story import lines, phone
from story_campaign import SHOP_KEY, CampaignStory
from story_programme import WAIT_DAYS

CHANNELS = """
channels:
  - {name: practice, provider: trial, ids: [phone], consent: marketing.sms, price: 0.05, hours: "00:00..24:00"}"""
TABLES = """
tables:
  products: {for: [order.line.sku], columns: {brand: enum, price: number, launched: date, note: text, similar: list}}
  shops: {for: [order.shop, store], columns: {region: enum, lat: number, lon: number}, place: [lat, lon]}"""
ORDER_KEYS = """    rated: {from: 2026-01-01}
    earn:
      - {counter: beans, of: amount, rate: 1, from: 2026-01-01, where: "shop = boutique"}
      - {counter: beans, of: amount, rate: 1, from: 2026-01-01, where: "shop = boutique", card: [vip_card]}
      - {grant: {card: vip_card, months: 12}, of: line.qty, from: 2026-01-01, where: "sku = CARD"}
      - {coupon: save1, at_least: 300, from: 2026-01-01, where: "shop = boutique"}
"""
KIND_STOCK = 2
KIND = {"title": "满100减20", "off": 20, "min_spend": 100, "valid": {"days": 30},
        "claim": {"counter": "beans", "points": 50, "stock": KIND_STOCK}}
TEMPLATE = {"channel": "practice", "text": "${name}，${coupon}已到账",
            "values": {"name": {"of": "name", "default": "会员"}, "coupon": {"of": "run.coupon.title"}}}
REWARD = {"when": "sum(order.amount where shop = salon, 30d) >= 500", "take_back": "30d",
          "steps": [{"name": "present", "add": {"beans": 200}, "coupon": "save1"}]}
PREDICTION = {"will": "count(order, 7d) >= 1", "within": "7d", "consent": "none",
              "for": "count(order where shop = sample, 365d) >= 1"}
RECOMMENDER = {"of": "order.line.sku", "consent": "none", "where": "price > 0"}
SAMPLE = 210  # a prediction's test needs 200 people of either outcome
SOLD_AT = datetime.datetime(2026, 6, 14, 12)
FEED_TABLES = """
    CREATE TABLE sales (id INT PRIMARY KEY, number VARCHAR(20), buyer VARCHAR(20), paid_at DATETIME, yuan VARCHAR(9));
    CREATE TABLE ledger (id INT PRIMARY KEY, card VARCHAR(20), delta INT)"""
QUERIES = {
    "sales": query("sales", 'SELECT id, number AS "field order_no", buyer AS "id member", paid_at AS "time", '
                            'yuan AS "field amount" FROM sales', event="order"),
    "ledger": query("ledger", 'SELECT id, card AS "id member", delta AS "add beans" FROM ledger')}


def with_retail(schema: str) -> str:
    """Extends the schema of story_campaign.py."""
    for old, new in (("\ntraits:\n", "\ntraits:\n  - {name: beans, type: counter, min: 0, ledger: true}\n"),
                     ("    earn:\n", ORDER_KEYS), ("\nlevels:\n", f"{TABLES}\nlevels:\n  cards: [vip_card]\n"),
                     ("growth, type: counter,", "growth, type: counter, ledger: true,"),
                     ("bridges: false}\n",
                      "bridges: false}\n  - {name: receipt, limit: 1000, over_limit: newest, walk_in: true}\n")):
        assert schema.count(old) == 1, old
        schema = schema.replace(old, new)
    return schema


def campaign(n: int) -> dict[str, Any]:
    return {"title": "夏季活动", "audience": f"tag(courted{n})", "at": "now", "steps": [
        {"name": "offer", "coupon": f"save{n}"}, {"name": "tell", "send": f"offer{n}"},
        {"name": "bought", "wait": f"{WAIT_DAYS}d", "branch": "count(order, 30d) >= 1",
         "then": [{"name": "thank", "grant": {"level": "silver", "days": 30}}],
         "else": [{"name": "console", "add": {"beans": 5}}]}]}


@contextlib.contextmanager
def shop_feed(c: Cluster, n: int) -> Iterator[SqlFeed]:
    """A feed that has not started, and its database. That has three orders of 40, 7 beans, and two rows that the
    cluster must not hold: an amount that is no number, and the order of a buyer who gets erased."""
    with contextlib.closing(MariaDB().start()) as server, contextlib.closing(ShopDatabase(server, f"mall{n}")) as db:
        db.script(FEED_TABLES)
        sales = [*[(f"online{n}", "40")] * 3, (f"online{n}", "many"), (f"erased{n}-1", "40")]
        db.insert("sales", *({"id": i, "number": f"web{n}-{i}", "buyer": buyer, "paid_at": SOLD_AT, "yuan": yuan}
                             for i, (buyer, yuan) in enumerate(sales)))
        db.insert("ledger", {"id": 1, "card": f"online{n}", "delta": 7})
        with contextlib.closing(SqlFeed(c, db, QUERIES)) as feed:
            feed.db = db
            yield feed


class RetailStory(CampaignStory):
    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.used_coupons: dict[int, str] = {}  # numbers by chapter

    def define_as(self, noun: str, name: str, definition: dict[str, Any]) -> None:
        self.c.ctl(noun, "define", name, "-", *PATIENT, data=json.dumps(definition))

    def tables(self, n: int) -> None:
        self.do("table", "set", "products", f"T{n}", "name=绿茶", "brand=A", "price=30", "launched=2026-03-01",
                "note=新品", 'similar=[["N1",0.8],"D2"]')
        self.do("table", "set", "products", "N1", "name=一段奶粉", f"brand=B{n}", "price=300")
        self.do("table", "set", "products", f"gone{n}", "brand=A")
        self.do("table", "delete", "products", f"gone{n}")
        self.do("table", "set", "shops", "boutique", "name=精品店", "region=华东", f"lat=31.{n}", "lon=121.4")
        self.do("segment", "define", f"brand{n}", "count(order.line where sku.brand = A, 90d) >= 1")
        self.cursor(f"brand{n}")

    def kinds(self, n: int) -> None:
        self.define_as("coupon", f"save{n}", KIND)
        self.define_as("coupon", f"ended{n}", {"title": "杯子", "gift": "mug", "valid": {"days": 2}})

    def rated_orders(self, n: int) -> None:
        """The holder's card arrives after her later order of 100, which then earns twice: she has 299 beans."""
        holder = f"cardholder{n}"
        self.send(self.order(holder, f"after{n}", 5, shop="boutique", amount=100,
                             lines=[{"sku": f"T{n}", "qty": 1, "amount": 100}]),
                  self.order(holder, f"before{n}", 9, shop="boutique", amount=99,
                             lines=[{"sku": "CARD", "qty": 1, "amount": 99}]))

    def grants(self, n: int) -> None:
        """The guest is gold until tomorrow, and then silver."""
        guest = {"member": f"granted{n}"}
        self.send(self.event(guest, 0, grant={"level": "gold", "until": "2026-06-16"}),
                  self.event(guest, 0, grant={"level": "silver", "months": 6}))

    def issued_coupons(self, n: int) -> None:
        """The shopper earns a coupon, is given two, claims one for 50 of her 300 beans, and uses the given `save`."""
        c, shopper = self.c, f"shopper{n}"
        self.send(self.event({"member": shopper}, 0, coupon=f"save{n}"))
        held, = c.json("get", f"member:{shopper}", "--fields", "coupons", *PATIENT)["coupons"]
        self.used_coupons[n] = held["number"]
        self.send(self.order(shopper, f"large{n}", 2, shop="boutique", amount=300),
                  self.order(shopper, f"cheaper{n}", 0, amount=100) | {"coupons": [held["number"]]},
                  self.event({"member": shopper}, 0, coupon=f"ended{n}"))
        self.do("coupon", "end", f"ended{n}")
        answer = c.http("POST", "/v1/people/redeem", {"key": f"member:{shopper}", "coupon": f"save{n}",
                                                      "request_id": "claim"}, f"{SHOP_KEY}{n}")
        assert answer.status == 200, answer

    def walk_ins(self, n: int) -> None:
        """A member claims the first of two receipts."""
        self.send(*(self.event({"receipt": f"R{n}-{i}"}, 3, event={
            "name": "order", "order_no": f"R{n}-{i}", "shop": "boutique", "amount": 60}) for i in range(2)),
            self.event({"member": f"claimant{n}", "receipt": f"R{n}-0"}))

    def courtship(self, n: int) -> None:
        """Two people have the campaign's coupon and message, and wait for its branch. One has bought."""
        c = self.c
        self.send(*(self.event({"member": f"{who}{n}", "phone": phone(n, 160 + i)}, 0, tags=[f"courted{n}"],
                               consent={"marketing.sms": True}) for i, who in enumerate(("keen", "idle"))),
                  self.order(f"keen{n}", f"keen{n}", 0, amount=10))
        self.define_as("template", f"offer{n}", TEMPLATE)
        self.define_as("campaign", f"summer{n}", campaign(n))
        self.define_as("campaign", f"draft{n}", {key: value for key, value in campaign(n).items() if key != "at"})
        c.wait(lambda: c.count("count(message where state = delivered, 30d) = 1") == 2 * n, "all have the message")

    def reward(self, n: int) -> None:
        if n == 1:
            self.define_as("automation", "reward", REWARD)
        self.send(self.order(f"rewarded{n}", f"salon{n}", 0, shop="salon", amount=500))
        self.c.wait(lambda: self.c.count("count(step where step = present, 30d) = 1") == n, "the present is given")

    def sample(self) -> None:
        """The loyal order each week, and the gone have ordered once."""
        self.c.ctl("import", "-", "--no-undo", *PATIENT, data=lines(
            self.order(f"{who}{i}", f"{who}{i}-{ago}", ago, shop="sample", amount=5) | {"tags": ["sample"]}
            for who, days in (("loyal", range(4, 83, 7)), ("gone", [90])) for i in range(SAMPLE) for ago in days))

    def models(self, n: int) -> None:
        self.define_as("predict", f"again{n}", PREDICTION)
        self.define_as("recommend", f"goods{n}", RECOMMENDER | {"lists": {f"for_you{n}": {"in_stock": True}}})
        self.do("predict", "train", f"again{n}")
        assert self.c.count(f"again{n} > 50") >= SAMPLE
        self.do("recommend", "train", f"goods{n}")
        (self.c.path / "stock.csv").write_text(f"shop,product,quantity\nboutique,N1,3\nboutique,T{n},1\n")
        self.do("stock", "import", str(self.c.path / "stock.csv"))

    def sent_rows(self, n: int) -> None:
        with shop_feed(self.c, n) as feed:
            feed.start().full_pass()
        assert self.c.count("beans = 7 and sum(order.amount, 30d) = 120") == n

    def changed_schema(self, n: int) -> None:
        """Also a new threshold, so the catalogue has former steps."""
        file = pathlib.Path(self.c.file)
        file.write_text(file.read_text().replace(f"black: {19999 + n}", f"black: {20000 + n}"))
        super().changed_schema(n)

    def runs(self, n: int) -> None:
        super().runs(n)
        self.issued_coupons(n)
        self.courtship(n)
        self.reward(n)

    def chapter(self, n: int) -> None:
        self.kinds(n)
        self.tables(n)
        super().chapter(n)
        self.rated_orders(n)
        self.grants(n)
        self.walk_ins(n)
        if n == 1:
            self.sample()
        self.models(n)
        self.sent_rows(n)
