"""A brand's year of goods: tables change under orders, walk-ins, merges, undos, a split, a kill and a restore.

After each round, the points, sales, best sellers, a scope and an automation's steps are those of
model_brand_goods.py. ONEID_MODEL_SEED chooses another year.
"""
import copy
import itertools
import os
import random
import unittest
from datetime import date, timedelta

from automating import message
from brand import UNDO_DAYS
from brand_goods import WHEN, GoodsCluster
from harness import PATIENT, faketime_library
from marks import long_form, unsanitized
from model_brand_goods import EAST, KEEP_DAYS, MILK, Goods, Order

SEED = int(os.environ.get("ONEID_MODEL_SEED", "1"))
JUMPS = (1, 2, 8, 9, 20, 25, 45, 55, 60, 60, 80)  # in days
CATEGORIES, BRANDS, NORTH = (MILK, "尿裤", "辅食"), "ABC", "华北"
AT_ONCE = 4


class GoodsYear:
    """Each story is a generator, and each of its yields ends a round."""

    def __init__(self, test, seed, nodes):
        self.test, self.rng, self.told, self.numbers = test, random.Random(seed), [], itertools.count(1)
        self.model = Goods(date(2027, 1, 1) + timedelta(self.rng.randrange(730)))
        self.cluster = GoodsCluster(self.model.noon(), nodes)
        self.held = {}  # the last day and the members of each story that will return to its orders

    def end_round(self, name):
        """Queries see a table's change a few seconds later, and steps come after that."""
        def agrees():
            found.update(c.view(list(wanted["people"])))
            return found == wanted

        self.model.take_steps()
        self.told.append(name)
        c, found, wanted = self.cluster, {}, self.model.view()
        moment = f"on {self.model.today}, after {', '.join(self.told)}"
        try:
            c.wait(agrees, f"the model's answers {moment}")
        finally:
            for part, value in found.items():
                self.test.assertEqual(value, wanted[part], f"{part} {moment}")
        self.test.assertEqual(c.call("east", "segments/count", {"expr": "true"}).json["count"],
                              len(self.model.east()), f"the scope {moment}")

    # --- acts ---

    def members(self, n):
        return self.rng.sample(sorted(self.model.stores), n)

    def hold(self, members):
        """No erase takes these members, and less than a month passes, until the story deletes the entry."""
        self.held[key := next(self.numbers)] = self.model.today + timedelta(UNDO_DAYS - 1), set(members)
        return key

    def send(self, *events):
        summary = self.cluster.stream(events)
        self.test.assertEqual(summary["accepted"], len(events), summary)

    def order(self, who, has_receipt=True, skus=None):
        """Enters it in the model, and returns its number. Each line has two pieces."""
        number, model = f"R{next(self.numbers)}", self.model
        paid = {sku: 2 * self.rng.randrange(10, 300) for sku in skus or self.rng.sample(sorted(model.products), 2)}
        owner = f"receipt:{number}" if has_receipt else who
        model.orders[number] = Order(owner, self.rng.choice(sorted(model.regions)), model.today, paid)
        if who and has_receipt:
            model.holders[owner] = who
        model.judge(number)
        return number

    def event(self, number):
        order = self.model.orders[number]
        lines = [{"sku": sku, "qty": 2, "amount": paid} for sku, paid in order.paid.items()]
        return message(order.owner, *filter(None, [self.model.holders.get(order.owner)]), ts=f"{order.day}T08:00:00",
                       event={"name": "order", "order_no": number, "shop": order.shop, "lines": lines})

    def till_rows(self, numbers):
        """The file's names fill only the missing ones."""
        rows = []
        for number in numbers:
            order = self.model.orders[number]
            card = self.model.holders.get(order.owner, ":").split(":")[1]
            for sku, paid in order.paid.items():
                rows.append(f"{number},{order.shop},{order.day} 08:00:00,{card},{sku},收银{sku},2,{paid}\n")
                self.model.products.setdefault(sku, {}).setdefault("name", f"收银{sku}")
        return rows

    def put(self, rows, by_file):
        """Each row has the same columns."""
        if by_file:
            self.cluster.import_table("products", next(iter(rows.values())),
                                      [[sku, *row.values()] for sku, row in rows.items()])
        else:
            self.cluster.call("till", "tables/products/rows", {"rows": [{"key": k, **row} for k, row in rows.items()]})
        self.model.put(rows)

    def swap(self, sku, by_file=True):
        """With a product of another category, so that one of the two is milk."""
        model = self.model
        was_milk = model.cell(sku, "category") == MILK
        other = self.rng.choice([key for key, row in model.products.items()
                                 if "category" in row and (row["category"] == MILK) != was_milk])
        self.put({a: {"category": model.cell(b, "category") or "辅食"} for a, b in ((sku, other), (other, sku))}, by_file)

    def move(self, shop, region):
        self.cluster.ctl("table", "set", "shops", shop, f"region={region}", *PATIENT)
        self.model.regions[shop] = region

    def link(self, who, key):
        self.send(message(who, key))
        self.model.holders[key] = who

    def unlink(self, key):
        self.cluster.ctl("unlink", self.model.holders.pop(key), key, "--yes", *PATIENT)

    def refund(self, number):
        """One piece comes back. The message names only the receipt."""
        order = self.model.orders[number]
        sku = self.rng.choice(sorted(order.paid))
        self.send(message(order.owner, event={"name": "order", "order_no": number, "refund": "T1",
                                              "lines": [{"sku": sku, "qty": 1}]}))
        order.paid[sku] //= 2

    def join(self, shops):
        stores = {f"member:m{next(self.numbers)}": shop for shop in shops}
        self.send(*(message(who, traits={"store": shop}) for who, shop in stores.items()))
        self.model.stores |= stores
        return list(stores)

    # --- stories ---

    def shopping(self):
        numbers = [self.order(who, self.rng.random() < 0.5) for who in self.members(3)] + [self.order(None)]
        self.send(*map(self.event, numbers))
        yield

    def new_products(self, by_file=False):
        """They sell at once."""
        skus = [f"P{next(self.numbers)}" for _ in CATEGORIES]
        self.put({sku: {"name": f"商品{sku}", "category": category, "brand": self.rng.choice(BRANDS)}
                  for sku, category in zip(skus, CATEGORIES, strict=True)}, by_file)
        self.send(self.event(self.order(*self.members(1), skus=skus)))
        yield

    def corrected_till(self):
        """A till sells a product that has no row. Its points come with its category, and --correct keeps them."""
        members, sku = self.members(2), f"X{next(self.numbers)}"
        hold, numbers = self.hold(members), [self.order(who, skus=[sku, min(self.model.products)])
                                             for who in (*members, None)]
        self.cluster.import_till(rows := self.till_rows(numbers))
        yield
        self.put({sku: {"category": MILK, "brand": "A"}}, by_file=False)
        yield
        self.link(members[0], f"receipt:{numbers[-1]}")
        yield
        self.cluster.import_till(rows, "--correct")
        for number in numbers:
            self.model.judge(number)
        del self.held[hold]
        yield

    def undone_till(self):
        """One of its walk-ins is claimed before the undo. The names stay, and the gifts go."""
        members, greeted = self.members(2), set(self.model.greeted)
        hold, numbers = self.hold(members), [self.order(who) for who in (*members, None, None)]
        batch = self.cluster.import_till(self.till_rows(numbers))["import"]["id"]
        yield
        self.link(members[0], f"receipt:{numbers[-2]}")
        yield
        buyers, earlier = self.model.milk_buyers(), self.cluster.taken_back(members)
        self.cluster.json("import", "undo", batch, "--yes", *PATIENT)
        for number in numbers:
            del self.model.orders[number]
        lost, taken = self.model.greeted & buyers - self.model.milk_buyers(), self.cluster.taken_back(members)
        # A run of the minute before the import may count as one of its own.
        self.test.assertTrue(lost - greeted <= taken <= lost | earlier, (lost, greeted, taken))
        self.test.assertFalse(self.cluster.is_known(f"receipt:{numbers[-1]}"))
        del self.held[hold]
        yield

    def claims(self):
        """The wrong member claims a receipt first. Refunds come before and after."""
        wrong, right = members = self.members(2)
        milk = [sku for sku in self.model.products if self.model.cell(sku, "category") == MILK]
        hold, (early, late) = self.hold(members), [self.order(None, skus=milk[:2]) for _ in range(2)]
        self.send(self.event(early), self.event(late))
        yield
        self.refund(early)
        self.link(wrong, f"receipt:{early}")
        yield
        self.unlink(f"receipt:{early}")
        yield
        self.link(right, f"receipt:{early}")
        self.link(right, f"receipt:{late}")
        self.refund(late)
        del self.held[hold]
        yield

    def merged_account(self):
        account, (who,) = f"tmall:t{next(self.numbers)}", self.members(1)
        hold = self.hold([who])
        self.model.accounts.add(account)
        self.send(self.event(self.order(account, has_receipt=False)))
        yield
        self.link(who, account)
        yield
        self.unlink(account)
        del self.held[hold]
        yield

    def entry_by_correction(self):
        """A new member enters the automation by a correction, leaves by the next, and gets nothing by the third."""
        who, = self.join(["s1"])
        hold, sku = self.hold([who]), f"X{next(self.numbers)}"
        self.send(self.event(self.order(who, skus=[sku])))
        yield
        for _ in range(3):
            self.swap(sku)
            yield
        self.test.assertIn(who, self.model.greeted)
        del self.held[hold]

    def moved_shop(self):
        self.move("s3", EAST)
        yield
        self.move("s2", NORTH)
        yield

    def erasure(self):
        held = {who for _, members in self.held.values() for who in members}
        who, = self.rng.sample(sorted(set(self.model.stores) - held), 1)
        self.send(self.event(number := self.order(who)))
        self.end_round("an order of the leaver")
        self.cluster.ctl("erase", who, "--yes", *PATIENT)
        self.model.erase(who)
        self.test.assertFalse(self.cluster.is_known(f"receipt:{number}"))
        yield

    def days(self, n):
        self.model.today += timedelta(n)
        self.cluster.travel(self.model.noon(), sorted(self.model.stores))
        self.cluster.ctl("segment", "define", "day", f"last(order) = {self.model.today}", *PATIENT)  # wakes each shard
        yield from self.shopping()

    def split(self):
        """Of shard 0, which has the rows."""
        self.cluster.ctl("shard", "split", "0", "--yes", "--wait", *PATIENT)
        yield

    def crash(self):
        """Right after a write, which the shards have yet to take."""
        c = self.cluster
        self.put({sku: {"brand": self.rng.choice(BRANDS)} for sku in self.model.products}, by_file=False)
        c.kill("node-1")
        c.restart("node-1")
        c.wait_serving()
        c.wait_gateway(1)
        yield

    def restore(self):
        """Rows, walk-ins and steps go back together."""
        c, cut, saved = self.cluster, self.cluster.back_up(), copy.deepcopy(self.model)
        next(self.shopping())
        self.end_round("orders after the backup")
        self.swap(self.rng.choice(self.model.lines())[2])
        self.end_round("a swap after the backup")
        c.back_up()
        c.terminate(*c.processes)
        c.archive("restore", "--at", cut, "--yes")
        c.start()
        c.json("resume", "--hold", "--yes", "--skip", "check,backup", "--delete-old", *PATIENT)
        self.model = saved
        self.end_round("the hold")
        c.ctl("resume", "--release", *PATIENT)
        yield from self.new_products(by_file=True)

    # --- the year ---

    def begin(self):
        c, model = self.cluster.start(), self.model
        model.regions = {"s1": EAST, "s2": EAST, "s3": NORTH, "s4": "华南"}
        c.import_table("shops", ["region"], model.regions.items())
        c.define("greet", WHEN, [{"name": "gift", "add": {"gifts": 1}}])
        self.join([*model.regions] * 5)
        next(self.new_products(by_file=True))
        next(self.new_products())
        self.end_round("the first products")

    def may_pass(self, days):
        return all(self.model.today + timedelta(days) <= last for last, _ in self.held.values())

    def play(self):
        self.begin()
        stories = (self.new_products, self.corrected_till, self.undone_till, self.claims, self.merged_account,
                   self.entry_by_correction, self.moved_shop, self.erasure, self.split, self.crash, self.restore)
        coming = [*([story(), 0] for story in stories), *([self.days(n), n] for n in JUMPS)]
        self.rng.shuffle(coming)
        while coming:
            chosen = self.rng.choice([both for both in coming if self.may_pass(both[1])][:AT_ONCE])
            try:
                next(chosen[0])
            except StopIteration:
                coming.remove(chosen)
                continue
            chosen[1] = 0
            self.end_round(chosen[0].__name__)
        self.assert_old_walk_ins_are_gone()

    def assert_old_walk_ins_are_gone(self):
        c, model = self.cluster, self.model
        orders = [order for order in model.orders.values() if order.owner.startswith("receipt:")]
        old = [order.owner for order in orders if not model.buyer(order) and model.age(order) > KEEP_DAYS + 14]
        self.test.assertGreater(len(old), 0)
        c.wait(lambda: not any(map(c.is_known, old)), "the old walk-ins are gone")
        kept = [order.owner for order in orders if model.buyer(order) or model.age(order) < KEEP_DAYS]
        self.test.assertEqual([key for key in kept if not c.is_known(key)], [])
        self.end_round("the expiry")


@unsanitized
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class GoodsYearTest(unittest.TestCase):
    maxDiff = None

    def play(self, seed, nodes):
        with self.subTest(seed=seed):
            year = GoodsYear(self, seed, nodes)
            try:
                year.play()
            finally:
                year.cluster.stop()

    def test_one_year(self):
        self.play(SEED, nodes=1)

    @long_form
    def test_more_years_on_three_nodes(self):
        for seed in range(SEED + 1, SEED + 4):
            self.play(seed, nodes=3)


if __name__ == "__main__":
    unittest.main()
