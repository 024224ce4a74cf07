"""A brand moves in with guessed files, in any order and with repeats. The result must be that of a plain model.

ONEID_MODEL_SEED=5 begins with another seed.
"""
import collections
import contextlib
import csv
import dataclasses
import os
import random
import re
import unittest
from collections.abc import Callable
from datetime import date, datetime, timedelta, timezone

from harness import PATIENT, Cluster
from test_sdks import shipped_schema

SEED = int(os.environ.get("ONEID_MODEL_SEED", "1"))
SEEDS, MEMBERS, NIGHTS = 4, 12, 3
EXPORTED = 10  # days ago, at the end of that day
LINES = "订单号,下单时间,会员卡号,会员手机,商品编码,商品类别,数量,实收金额"


def day(back):
    return str(date.today() - timedelta(days=back))


@dataclasses.dataclass
class Member:
    card: str
    listed: str  # her phone in the old system
    balance: int
    phone: str = ""  # the one that she has stated last
    says_yes: bool = False
    has_said_no: bool = False
    last_row: tuple[str, str] | None = None  # of the nightly list


@dataclasses.dataclass
class Step:
    name: str
    run: Callable[[], None]


class Brand:
    """Each step sends something, and tells the model what it means. Whole yuan earn one point each."""

    def __init__(self, cluster, seed):
        self.cluster, self.seed, self.rng = cluster, seed, random.Random(seed)
        self.members = [Member(f"V{seed:03}{i:03}", self.phone(i, 0), self.rng.randrange(3000, 5000))
                        for i in range(MEMBERS)]
        self.points = {m.card: m.balance for m in self.members}
        self.sales = collections.Counter()
        self.refunds, self.sent = [], set()
        self.n_orders = 0

    def phone(self, member, kind):
        """The kinds: listed, former or mistyped, new. So nobody exceeds the limit of three."""
        return f"139{self.seed:03}{member:03}0{kind}"

    def load(self, head, rows, *options):
        guess = () if "--map" in options else ("--guess", "--yes")
        out = self.cluster.ctl("import", "-", *guess, *options, *PATIENT, check=False,
                               data="\n".join([head, *rows, ""]))
        assert out.returncode == 0, out.stdout + out.stderr

    def order(self, back, card, phone, buyer=None):
        """The rows of an order. One of its lines may come back, before or after the export.

        With `buyer`, the till has booked it on the wrong card.
        """
        self.n_orders += 1
        number, rows = f"XS{self.seed:03}{self.n_orders:04}", []
        for product in self.rng.sample(range(6), self.rng.randint(1, 3)):
            goods, paid = f"P{product},c{self.seed}x{product % 3},1", self.rng.randrange(20, 300)
            rows.append(f"{number},{day(back)} 10:{self.n_orders % 60:02}:00,{card},{phone},{goods},{paid}")
            earned = paid * (back < EXPORTED)
            if card and len(rows) == 1 and self.rng.random() < 0.4:
                returned = self.rng.choice([back - 1, 1])
                self.refunds.append(f"TK{number},{number},{card},{day(returned)} 15:00:00,{goods},{paid}")
                earned -= paid * (returned < EXPORTED)
            else:
                self.sales[goods.split(",")[1]] += paid
            if card:
                self.points[buyer or card] += earned
        return rows

    def balances(self):
        rows = [f"{m.card},{m.listed},{m.balance}" for m in self.members]
        return Step("balances", lambda: self.load("会员卡号,手机号码,当前积分", rows, "--backfill",
                                                  "--as-of", f"{day(EXPORTED)}T23:59:59"))

    def old_orders(self):
        """Two exports that overlap. They have walk-ins, and the former phones of every second member."""
        orders = [self.order(self.rng.randint(EXPORTED, 200), m.card, self.phone(i, i % 2))
                  for i, m in enumerate(self.members) for _ in range(self.rng.randint(0, 3))]
        orders += [self.order(self.rng.randint(EXPORTED, 200), "", "") for _ in range(4)]
        self.rng.shuffle(orders)
        third = len(orders) // 3
        return [Step(f"old orders {n}", lambda part=part: self.load(LINES, sum(part, []), "--backfill"))
                for n, part in enumerate((orders[:2 * third], orders[third:]))]

    def new_orders(self):
        rows = [row for m in self.members for row in self.order(self.rng.randint(3, EXPORTED - 1), m.card, m.listed)]
        return Step("new orders", lambda: self.load(LINES, rows, "--news"))

    def wrong_cards(self):
        """A later export has the right buyers. The list of refunds still has the wrong ones.

        Their mapping has no receipts, which would need `--correct`, and so an order of the files.
        """
        first, later, mapping = [], [], os.path.join(self.cluster.folder, "cards.yml")
        with open(mapping, "w", encoding="utf-8") as f:
            f.write("event: order\ncolumns: {订单号: field order_no, 下单时间: time, 会员卡号: id member, 会员手机: skip, "
                    "商品编码: line sku, 商品类别: line category, 数量: line qty, 实收金额: line amount}\n"
                    "accept: {no_receipts 订单号: yes}")
        for _ in range(4):
            wrong, right = (m.card for m in self.rng.sample(self.members, 2))
            rows = self.order(self.rng.randint(4, 2 * EXPORTED), wrong, "", right)
            first += rows
            later += [row.replace(wrong, right) for row in rows]
        return [Step(name, lambda rows=rows, back=back: self.load(LINES, rows, "--map", mapping, "--backfill",
                                                                  "--as-of", day(back)))
                for name, rows, back in (("wrong cards", first, 3), ("right cards", later, 2))]

    def typos(self):
        """Today a cashier mistypes the phones of the other members."""
        events = [{"message_id": f"till-{m.card}", "source": "till",
                   "ids": {"member": m.card, "phone": self.phone(i, 1)},
                   "event": {"name": "order", "order_no": f"T{m.card}", "amount": 0}}
                  for i, m in enumerate(self.members) if i % 2 == 0]
        return Step("typos", lambda: self.cluster.events(events))

    def returns(self):
        head = "退款单号,订单号,会员卡号,退款时间,商品编码,商品类别,数量,退款金额"
        return Step("refunds", lambda: self.load(head, self.refunds, "--backfill"))

    def nightly(self, night, cells):
        """Only a cell that has changed is news, and a list's yes never ends a no."""
        def run():
            self.load("会员卡号,手机号码,是否接收短信,来源",
                      [f"{m.card},{phone},{word},crm" for m, (phone, word) in zip(self.members, cells)], "--news")
            for m, (phone, word) in zip(self.members, cells):
                if m.last_row and phone != m.last_row[0]:
                    m.phone = phone
                if not m.last_row or word != m.last_row[1]:
                    m.has_said_no |= word == "否"
                    m.says_yes = word == "是" and (m.says_yes or not m.has_said_no)
                m.last_row = phone, word

        return Step(f"night {night}", run)

    def nights(self):
        cells, steps = [(m.listed, self.rng.choice("是是否")) for m in self.members], []
        for night in range(NIGHTS):
            steps += [self.nightly(night, cells)] * self.rng.randint(1, 2)
            cells = [(self.phone(i, 2) if self.rng.random() < 0.2 else phone,
                      self.rng.choice("是否") if self.rng.random() < 0.3 else word)
                     for i, (phone, word) in enumerate(cells)]
        return steps

    def web(self, n):
        """Some members answer the question about texts, or confirm a new phone."""
        changes = [(i, self.rng.choice([True, True, False, None])) for i in self.rng.sample(range(MEMBERS), 4)]

        def run():
            now = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
            self.cluster.events([{"message_id": f"web-{self.seed}-{n}-{i}", "source": "web",
                                  "ids": {"member": self.members[i].card},
                                  **({"current": {"phone": self.phone(i, 2)}} if says is None
                                     else {"consent": {"marketing.sms": {"given": says, "at": now}}})}
                                 for i, says in changes])
            for i, says in [] if n in self.sent else changes:
                m = self.members[i]
                if says is None:
                    m.phone = self.phone(i, 2)
                else:
                    m.says_yes, m.has_said_no = says, m.has_said_no or not says
            self.sent.add(n)

        return Step(f"web {n}", run)

    def steps(self):
        """The nights keep their order."""
        balances, till = self.balances(), self.typos()
        steps = [balances, *self.old_orders(), self.new_orders(), *self.wrong_cards(), self.returns(),
                 self.web(0), self.web(1)]
        steps += self.rng.sample(steps, 3)
        self.rng.shuffle(steps)
        for _ in range(2):
            steps.insert(self.rng.randint(0, len(steps)), till)
        nights = self.nights()
        places = sorted(self.rng.randint(0, len(steps)) for _ in nights)
        for place, night in reversed(list(zip(places, nights))):
            steps.insert(place, night)
        return steps


class MovingInTest(unittest.TestCase):
    def setUp(self):
        self.maxDiff = None
        self.cluster = Cluster(nodes=1, shards=2, schema=shipped_schema()).start()
        self.addCleanup(self.cluster.stop)

    def exported(self, brand, *options):
        path = os.path.join(self.cluster.folder, "members.csv")
        self.cluster.ctl("export", "true", "--ids", "member,phone", "--fields", "points", "--raw", "--out", path,
                         *options, *PATIENT)
        with open(path, encoding="utf-8", newline="") as f:
            return {row["member"]: row for row in csv.DictReader(f) if row["member"] in brand.points}

    def result(self, brand):
        people = self.exported(brand)
        rows = self.cluster.json("report", "true", "--of", "order.line", "--by", "order.line.category", "--measure",
                                 "sum(order.line.paid)", *PATIENT)["rows"]
        sales = {name: paid for name, paid in rows if paid and not re.match(f"c(?!{brand.seed}x)", name or "")}
        return {"points": {card: int(row["points"] or 0) for card, row in people.items()},
                "phones": {card: row["phone"].split(";")[0].removeprefix("+86") for card, row in people.items()},
                "texted": sorted(self.exported(brand, "--consent", "marketing.sms")),
                "sales": sales}

    def test_any_order_gives_the_models_result(self):
        for seed in range(SEED, SEED + SEEDS):
            brand = Brand(self.cluster, seed)
            steps = brand.steps()
            with self.subTest(seed=seed, steps=", ".join(step.name for step in steps)):
                for step in steps:
                    step.run()
                expected = {"points": brand.points, "phones": {m.card: m.phone or m.listed for m in brand.members},
                            "texted": [m.card for m in brand.members if m.says_yes], "sales": dict(+brand.sales)}
                # A refund follows its order to the right buyer some seconds after its answer.
                with contextlib.suppress(AssertionError):
                    self.cluster.wait(lambda: self.result(brand)["sales"] == expected["sales"], "the sales")
                self.assertEqual(self.result(brand), expected)
        self.cluster.ctl("check", *PATIENT)
