"""The story from release 0.5 on. Its open work is a campaign, orders that wait for items, and things that end soon.

Those are a coupon, a paid level and a given one. Kept levels, a coupon's stock and packed rows stand beside them.
"""
import datetime
import json
from typing import Any

import rows
from binlog import MONEY, TEXT, Canal, Table
from browser import confirmed, session_headers
from harness import PATIENT, source_line
from pinned import FROZEN_AT, NODES, REFUSED_NAME, UNANSWERED_NAME
from story import PASSWORD, lines, phone
from story_programme import WAIT_DAYS, ProgrammeStory

SHOP_KEY = "key-of-the-shop-that-redeems"
STOCK = 3
PROVIDER = {"provider": "aliyun_sms", "key_id": "testid", "sign_name": "示例", "ids": ["phone"]}
PROVIDER_WEBHOOK = """
  - {name: texts, provider: aliyun_sms, url: "http://127.0.0.1:1", key_id: testid, sign_name: 示例,
     secret_file: hook.secret, ids: [phone]}
webhook_targets:
  - {url: "http://127.0.0.1:1/", networks: [127.0.0.1/32]}"""
TRAITS = f"""  - {{name: stamps, type: counter, min: 0, ledger: true}}
  - {{name: plus_card, type: counter, expires: {{months: 12}}}}
  - {{name: given_level, type: enum}}
  - {{name: given_until, type: date}}
  - {{name: off20, type: counter, min: 0, ledger: true, expires: {{days: 2}},
     coupon: {{event: order, where: "amount >= 100", value: 20, price: {{stamps: 50}}, stock: {STOCK}}}}}
"""
ORDER_KEYS = """    spread: paid
    carry: [shop, guide]
    entries: true
    inherit: {fields: {guide: guide}, from: 2026-01-01}
    earn:
      - {counter: plus_card, of: line.qty, rate: 1, from: 2025-01-01, where: "sku = PLUS"}
      - {counter: stamps, of: line.paid, per: 10, gives: 1, from: 2026-01-01, where: "shop = mall"}
      - {counter: stamps, gives: 100, first: true, from: 2026-01-01, where: "shop = mall"}
"""
LEVELS = "  keep: true\n  given: {level: given_level, until: given_until}\n  paid: {plus: plus_card}\n"
MESSAGE = {"post": "texts", "consent": "marketing.sms"}
SALE = {"when": "tag(invited)", "from": "start", "starts": "2026-06-15", "ends": "2026-06-16", "brake": "100/d",
        "steps": [{"name": "coupon", "add": {"off20": 1}},
                  {"name": "invite", **MESSAGE, "template": "SMS_1", "params": {"name": "name"}},
                  {"name": "last_call", "wait": f"{WAIT_DAYS}d", **MESSAGE, "template": "SMS_2",
                   "params": {"level": "level"}}]}
# The people of the campaign, and the names that their messages carry. One has said no.
INVITED = {"fan": "粉丝", "objector": "不要", "wrong_number": REFUSED_NAME, "unanswered": UNANSWERED_NAME}

ORDERS = Table("orders", {"id": TEXT, "buyer": TEXT, "shop": TEXT, "paid": "datetime", "amount": MONEY})
ITEMS = Table("items", {"id": TEXT, "order_id": TEXT, "sku": TEXT, "qty": "bigint", "price": MONEY})
HOLD_MAPPING = """event: order
columns: {id: field order_no, buyer: id member, shop: field shop, paid: time, amount: field amount}
hold: mall
items: {table: items, match: {order_id: id}, key: [id], columns: {sku: line sku, qty: line qty, price: line price}}
"""
IMPORT_CHANGES = ("import", "-", "--envelope", "canal", "--table", "orders", "--no-undo", "--news", "--map")
PAID_AT = datetime.datetime(2026, 6, 15, 9)


def with_campaign(schema: str) -> str:
    """Extends the schema of story_programme.py."""
    for old, new in (("\ntraits:\n", f"\ntraits:\n{TRAITS}"), ("    earn:\n", ORDER_KEYS),
                     ("\nlevels:\n", f"\nlevels:\n{LEVELS}"),
                     ("growth,     type: counter}", "growth, type: counter, expires: {months: 12, at: month_end}}")):
        assert schema.count(old) == 1, old
        schema = schema.replace(old, new)
    return schema


def order_row(buyer: str) -> str:
    """Canal's message of an order of 270, whose number is the buyer's."""
    return lines(Canal().insert(ORDERS, PAID_AT, {"id": buyer, "buyer": buyer, "shop": "mall", "paid": PAID_AT,
                                                  "amount": 270}))


def item_row(buyer: str, price: int) -> str:
    return lines(Canal().insert(ITEMS, PAID_AT, {"id": f"{buyer}-{price}", "order_id": buyer, "sku": f"s{price}",
                                                 "qty": 1, "price": price}))


def invitation(member: str, mobile: str, name: str = INVITED["fan"]) -> dict[str, Any]:
    return {"ids": {"member": member, "phone": mobile}, "tags": ["invited"], "traits": {"name": name},
            "consent": {"marketing.sms": name != INVITED["objector"]}}


class CampaignStory(ProgrammeStory):
    def pack_bases(self) -> None:
        """Only a shard of over 1 MiB packs its base. It goes on packing when the ballast is erased."""
        c, people = self.c, [f"ballast{i}" for i in range(8)]
        c.set_clock(FROZEN_AT - 2 * 86400)
        c.serve()
        goods = [{"sku": "x" * 100}] * 2000
        c.ctl("import", "-", "--no-undo", *PATIENT,
              data=lines(self.order(member, f"B{i}", 3, lines=goods) for member in people for i in range(6)))
        c.halt()
        c.serve()
        c.wait(lambda: all(rows.is_packed(shard) for i in NODES for shard in c.node_folder(i).glob("shard-*")),
               "all bases are packed")
        for member in people:
            self.do("erase", f"member:{member}", "--yes")
        c.wait(lambda: all(c.json("erased", f"member:{member}")["files_clean"] for member in people),
               "the ballast is gone")
        c.halt()

    def eve(self) -> None:
        self.pack_bases()
        super().eve()

    def levels(self, n: int) -> None:
        """The keeper is gold until the month's end, with a balance of silver. The other two levels end tomorrow."""
        e, keeper = self.event, {"member": f"keeper{n}"}
        self.send(e(keeper, 500, counters={"growth": 3000}), e(keeper, 350, counters={"growth": 2500}),
                  self.order(f"payer{n}", f"card{n}", 364, amount=99, lines=[{"sku": "PLUS", "qty": 1, "amount": 99}]),
                  e({"member": f"honoured{n}"}, traits={"given_level": "black", "given_until": "2026-06-16"}))

    def held_orders(self, n: int) -> None:
        """Each order has items of 220 and 80. Some of these rows are still to come, and one buyer will be erased."""
        self.send(self.event({"member": f"half{n}"}, traits={"guide": "g1"}))
        (self.c.path / "hold.yml").write_text(HOLD_MAPPING)
        self.c.ctl(*IMPORT_CHANGES, str(self.c.path / "hold.yml"), *PATIENT, data="".join([
            order_row(f"half{n}"), item_row(f"half{n}", 220), order_row(f"bare{n}"),
            item_row(f"orphan{n}", 220), item_row(f"orphan{n}", 80), order_row(f"erased{n}-0")]))

    def coupons(self, n: int) -> None:
        """The collector gets two coupons, buys a third from the stock, and spends one."""
        c, member = self.c, f"collector{n}"
        (c.path / "shop.yml").write_text(source_line(f"shop{n}", f"{SHOP_KEY}{n}", "write, read, redeem"))
        self.do("directory", "import", str(c.path / "shop.yml"))
        c.wait(lambda: c.http("GET", "/v1/coupons", key=f"{SHOP_KEY}{n}").status == 200, "the gateway has the source")
        self.send(self.event({"member": member}, 0, counters={"stamps": 170, "off20": 2}))
        answer = c.http("POST", "/v1/people/redeem", {"key": f"member:{member}", "coupon": "off20",
                                                      "request_id": "first"}, f"{SHOP_KEY}{n}")
        assert answer.status == 200, answer
        self.send(self.order(member, f"reduced{n}", 0, amount=100) | {"spend": {"off20": 1}})

    def invite(self, member: str, mobile: str, *name: str) -> None:
        self.send(self.event(days_ago=0, **invitation(member, mobile, *name)))

    def campaign(self, n: int) -> None:
        """All have the coupon, are past the first message, and wait for the second."""
        c = self.c
        for i, (who, name) in enumerate(INVITED.items()):
            self.invite(f"{who}{n}", phone(n, 140 + i), name)
        if n == 1:
            c.ctl("automation", "define", "sale", "-", *PATIENT, data=json.dumps(SALE))
        c.wait(lambda: len(c.receiver.messages) == 3 * n, "the provider has all messages")
        c.wait(lambda: [c.count(f"count(step where step = invite and outcome = {outcome}, 30d) = 1")
                        for outcome in ("done", "skipped", "unknown")] == [n, 2 * n, n], "all outcomes are recorded")

    def directory(self, n: int) -> None:
        """Also a marketer, and a provider that no step uses: a thawed cluster's receiver has another port."""
        super().directory(n)
        c = self.c
        c.ctl("account", "add", f"mei{n}", "--in-cluster", "--role", "marketer", "--budget", "off20=500",
              "--password-stdin", data=PASSWORD + "\n")
        self.call("PUT", f"/v1/webhooks/stored{n}", PROVIDER | {"url": c.receiver_url(), "secret": "testsecret"},
                  confirmed(c, session_headers(c, f"boss{n}", PASSWORD), PASSWORD))

    def runs(self, n: int) -> None:
        super().runs(n)
        self.coupons(n)
        self.campaign(n)

    def chapter(self, n: int) -> None:
        super().chapter(n)
        self.levels(n)
        self.held_orders(n)
        if n == 2:
            self.invite("overdue_fan", phone(n, 150))  # no gateway runs
