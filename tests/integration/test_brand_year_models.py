"""A brand's year of chances and lists: orders, refunds, merges, withdrawals, erases, an undo, a split and a restore.

After each round, every chance and the lists of the people concerned are those of model_scores.py. Nothing is
waited for, because each change of a person must show at once. ONEID_MODEL_SEED chooses another year.
"""
import collections
import copy
import itertools
import os
import pathlib
import random
import unittest
from datetime import date, datetime, time, timedelta

import model_scores
from brand import YearCluster
from browser import add_account, session_headers
from harness import PATIENT, faketime_library
from marks import heavy, long_form, unsanitized
from predicting import AGAIN, GOODS, PRODUCTS, SCHEMA, Buyer, Models, consent_of, event_of, ids_of, reasons_of
from test_public import SECRET, sign
from undoing import lines

SEED = int(os.environ.get("ONEID_MODEL_SEED", "1"))
MEMBERS, JUMPS, SHOPS = 1300, (1, 30, 95, 240), ("s1", "s2")  # the jumps are in days
SOURCES = {"till": ("till", "write, read"),
           "mini": ("mini", "write", None,
                    "public: true, token_secret_file: mini.secret, show: ['recommended(for_you, 5)']")}
NOBODY = "member:nobody"


class ModelsCluster(Models, YearCluster):
    namespaces = ("member", "tmall")

    def __init__(self, when, nodes):
        super().__init__(when, nodes=nodes, replicas=nodes, schema=SCHEMA, sources=SOURCES, gateway_role="admin",
                         gateway_options="console: true", limits="accounts: ./accounts.yml\n")
        secret = pathlib.Path(self.folder, "mini.secret")
        secret.touch(0o600)
        secret.write_text(SECRET, encoding="ascii")
        add_account(self, "east", "analyst", "--scope", "store = s1")

    def listed(self, title, who, caller="till"):
        return self.call(caller, "recommendations", {"list": title, "key": who}).json

    def as_member(self, who, path, refusal=None):
        token = sign({"ids": ids_of(who), "exp": int(self.seconds()) + 3600})
        return self.call("mini", path, None, "GET", refusal, {"Oneid-Token": token})


class Brand:
    """What the cluster has been told, by identity, and what its last trainings have learned."""

    def __init__(self, today):
        self.today, self.orders, self.consents, self.stores = today, collections.defaultdict(list), {}, {}
        self.accounts = {}  # the Tmall account that a member has been merged with
        self.stock, self.withdrawn = set(), set()
        self.scorecard = self.recommender = None

    def people(self):
        return sorted(set(self.consents) - set(self.accounts.values()))

    def identities(self, who):
        return [who, *filter(None, [self.accounts.get(who)])]

    def history(self, who):
        return [order for identity in self.identities(who) for order in self.orders.get(identity, ())]

    def agrees(self, who):
        return {self.consents.get(identity) for identity in self.identities(who)} - {None} == {True}

    def chance(self, who):
        return model_scores.chance(self.scorecard, self.history(who), self.today) if self.agrees(who) else None

    def listed(self, title, who):
        def is_offered(product):
            shops = [self.stores[who]] if who in self.stores else SHOPS
            is_there = not rules.get("in_stock") or any((shop, product) in self.stock for shop in shops)
            return is_there and product not in self.withdrawn

        rules = GOODS["lists"][title]
        items = self.recommender.items(self.history(who) if self.agrees(who) else [], self.today, rules.get("only"),
                                       self.withdrawn)
        return self.agrees(who), [item for item in items if is_offered(item[0])][:10]


class ModelsYear:
    def __init__(self, test, seed, nodes):
        self.test, self.rng, self.told, self.numbers = test, random.Random(seed), [], itertools.count(1)
        self.model = Brand(date(2027, 1, 1) + timedelta(self.rng.randrange(730)))
        self.cluster, self.buyers, self.left_alone = ModelsCluster(self.noon(), nodes), {}, []

    def noon(self):
        return datetime.combine(self.model.today, time(12))

    def lists_of(self, people):
        """As served, and as the model has them."""
        asked = list(itertools.product(GOODS["lists"], people))
        answers = {both: self.cluster.listed(*both) for both in asked}
        return ({both: (answer["personal"], reasons_of(answer)) for both, answer in answers.items()},
                {both: self.model.listed(*both) for both in asked})

    def end_round(self, name, *concerned):
        self.told.append(name)
        c, model, moment = self.cluster, self.model, f"on {self.model.today}, after {', '.join(self.told)}"
        people = [*concerned, *self.rng.sample(model.people(), 3)]
        self.test.assertEqual(*self.lists_of([*people, NOBODY]), moment)
        known = [who for who in people if who in model.consents]
        self.test.assertEqual(c.values("again", known), [model.chance(who) for who in known], moment)
        self.compare_reasons(known[0], moment)
        found, wanted = c.exported("again"), {who: model.chance(who) for who in model.people()}
        self.test.assertEqual(dict(found.items() - wanted.items()), dict(wanted.items() - found.items()), moment)

    def compare_reasons(self, who, moment):
        model = self.model
        answer = self.cluster.call("till", "predictions/again/explain", {"key": who}).json
        has_chance = model.chance(who) is not None
        points = model_scores.points_of(model.scorecard, model.history(who), model.today) if has_chance else {}
        self.test.assertEqual((answer["chance"], {m["name"]: m["points"] for m in answer["measures"]}),
                              (model.chance(who), points), f"{who} {moment}")

    # --- acts ---

    def some(self, n, store=None):
        """Members who consent and have bought lately."""
        model = self.model
        return self.rng.sample([who for who in model.stores if model.agrees(who) and store in (None, model.stores[who])
                                and any((model.today - o.day).days < 90 for o in model.orders[who])], n)

    def join(self, n, namespace="member", consent=True):
        """With `consent` None, they have never been asked."""
        model, people = self.model, [f"{namespace}:x{next(self.numbers)}" for _ in range(n)]
        for who in people:
            self.buyers[who], model.consents[who] = Buyer(self.rng, who), consent
            model.stores |= {who: self.rng.choice(SHOPS)} if namespace == "member" else {}
        said = {"consent": {"profiling": True}} if consent else {}
        traits = {who: {"store": model.stores[who]} if who in model.stores else {} for who in people}
        self.cluster.events([{"ids": ids_of(who), "traits": traits[who], **said} for who in people],
                            (*PATIENT, "--no-undo"))
        return people

    def enter(self, orders):
        for order in orders:
            self.model.orders[order.buyer].append(order)
        return orders

    def sell(self, orders):
        self.cluster.load(self.enter(orders), "--no-undo")

    def change(self, order, **parts):
        self.cluster.send([order.buyer], event={"name": "order", "order_no": order.number, **parts})

    def withdraw(self, who):
        self.cluster.events([consent_of(who, False)])
        self.model.consents[who] = False

    def train(self):
        c, model = self.cluster, self.model
        prediction = c.train("predict", "again")
        if "waiting" in prediction:
            self.test.assertEqual(prediction["in_use"]["scorecard"], model.scorecard)
            prediction = c.json("predict", "accept", "again", *PATIENT)
        model.scorecard = prediction["in_use"]["scorecard"]
        weights, people = c.train("recommend", "goods")["in_use"]["blend"], model.people()
        model.recommender = model_scores.Recommender(weights, map(model.history, filter(model.agrees, people)),
                                                     map(model.history, people), model.today)
        self.restart("gateway-1")

    def restart(self, *keys):
        """A gateway keeps the weights for a second, and products and stock for a minute."""
        for key in keys:
            self.cluster.kill(key)
            self.cluster.restart(key)
        self.cluster.wait_serving()
        self.cluster.wait_gateway(1)

    # --- stories ---

    def shopping(self):
        people = self.some(3)
        self.sell([self.buyers[who].order(self.model.today) for who in people * 2])
        self.end_round("orders", *people)

    def refunds(self):
        """Of one line, of a whole order, and a cancellation."""
        people = self.some(3)
        orders = [self.buyers[who].order(self.model.today - timedelta(2)) for who in people]
        orders[0].lines["gift"] = 5
        self.sell(orders)
        self.end_round("orders to return", *people)
        product = min(orders[0].lines)
        self.change(orders[0], refund="R1", lines=[{"sku": product}])
        del orders[0].lines[product]
        for order, parts in zip(orders[1:], ({"refund": "R1"}, {"void": True}), strict=True):
            self.change(order, **parts)
            self.model.orders[order.buyer].remove(order)
        self.end_round("refunds", *people)

    def merges(self):
        """One account has never been asked, and one has said no."""
        c, model = self.cluster, self.model
        accounts = [*self.join(1, "tmall", None), *self.join(1, "tmall")]
        self.sell([order for who in accounts for order in self.buyers[who].history(model.today)])
        self.withdraw(accounts[1])
        pairs = dict(zip(self.some(2), accounts, strict=True))
        c.events([{"ids": ids_of(*pair)} for pair in pairs.items()])
        model.accounts |= pairs
        self.end_round("merges", *pairs)
        self.train()
        self.end_round("a training", *pairs)
        for who in pairs:
            c.ctl("unlink", who, model.accounts.pop(who), "--yes", *PATIENT)
        self.end_round("unlinks", *pairs, *accounts)

    def leaving(self):
        """The gateway has just served both."""
        c, model = self.cluster, self.model
        shy, gone = self.some(2)
        self.end_round("their last lists", shy, gone)
        self.withdraw(shy)
        self.test.assertEqual(c.listed("for_you", shy), c.listed("for_you", NOBODY))
        self.test.assertEqual(c.as_member(shy, "me/recommendations?list=for_you").json["personal"], False)
        c.ctl("erase", gone, "--yes", *PATIENT)
        self.test.assertEqual(c.listed("for_you", gone), c.listed("for_you", NOBODY))
        self.test.assertEqual(c.call("till", "predictions/again/explain", {"key": gone}, refusal=404).status, 404)
        for known in model.orders, model.consents, model.stores, self.buyers:
            del known[gone]
        self.end_round("a withdrawal and an erase", shy, gone)

    def undone_import(self):
        """A wrong file makes a best seller. It stays until the training, which the undo makes due."""
        def are_due():
            return [c.json(*words, *PATIENT)["is_due"] for words in (("predict", "show", "again"),
                                                                     ("recommend", "show", "goods"))]

        c, model, people = self.cluster, self.model, self.some(60)
        orders = [self.buyers[who].order(model.today - timedelta(1)) for who in people]
        for order in orders:
            order.lines["wrong"] = 999
        batch = c.json("import", "-", *PATIENT, data=lines(map(event_of, self.enter(orders))))["import"]["id"]
        self.train()
        self.test.assertEqual((model.recommender.best[0], are_due()), ("wrong", [False, False]))
        self.end_round("a wrong file", *people[:3])
        c.json("import", "undo", batch, "--yes", *PATIENT)
        for order in orders:
            model.orders[order.buyer].remove(order)
        self.end_round("its undo", *people[:3])
        c.wait(lambda: are_due() == [True, True], "both trainings are due")
        self.train()
        self.end_round("the training after it", *people[:3])

    def automation(self):
        """Of three members with the same old order, one has withdrawn, and one has bought often since."""
        c, model = self.cluster, self.model
        leaver, shy, loyal = people = self.join(3)
        self.buyers[leaver].price = self.buyers[shy].price = 200
        self.buyers[loyal].price = 20
        self.sell([*(self.buyers[who].order(model.today - timedelta(160)) for who in people),
                   *(self.buyers[loyal].order(model.today - timedelta(age)) for age in range(1, 150, 12))])
        self.withdraw(shy)
        c.send(people, tags=["watched"])
        self.test.assertLess(model.chance(leaver), model.chance(loyal) - 10)
        c.define("keep", f"tag(watched) and again < {model.chance(leaver) + 5:.1f}",
                 [{"name": "gift", "add": {"gifts": 1}}])
        c.wait(lambda: c.total("gifts") > 0, "the gift is given")
        self.end_round("a gift for the leaver", *people)
        self.test.assertEqual([len(c.steps(who)) for who in people], [1, 0, 0])
        self.left_alone.append(shy)

    def privacy(self):
        """To a scoped account, a member of another store is a stranger. A token gets only its own member's list."""
        c, model = self.cluster, self.model
        (inside,), (outside,) = self.some(1, "s1"), self.some(1, "s2")
        for title in GOODS["lists"]:
            self.test.assertEqual(c.listed(title, inside, "east"), c.listed(title, inside))
            self.test.assertEqual(c.listed(title, outside, "east"), c.listed(title, NOBODY, "east"))
        answers = [c.call("east", "predictions/again/explain", {"key": who}, refusal=404) for who in (outside, NOBODY)]
        self.test.assertEqual([(a.status, a.body) for a in answers], [(404, answers[1].body)] * 2)
        within = sum(store == "s1" and model.chance(who) is not None for who, store in model.stores.items())
        self.test.assertEqual(c.call("east", "segments/count", {"expr": "again >= 0"}).json["count"], within)
        session = session_headers(c, "east")
        for path in "predictions", "predictions/again", "recommenders", "recommenders/goods":
            self.test.assertNotRegex(c.call("east", path, None, "GET", 403).body, b'"(tested|buyers|auc|ndcg)"')
        for table in "_related", "_stock":
            self.test.assertIn(c.http("GET", f"/v1/tables/{table}/rows", None, None, session).status, (400, 403, 404))

        own = c.as_member(inside, "me/recommendations?list=for_you").json
        self.test.assertEqual((own["personal"], reasons_of(own)), model.listed("for_you", inside))
        self.test.assertLessEqual({key for item in own["items"] for key in item},
                                  {"key", "name", "reason", "times", "last", "with", "with_name"})
        other = c.as_member(inside, f"me/recommendations?list=for_you&key={outside}", 400)
        self.test.assertTrue(other.status == 400 or other.json == own, other.body)
        self.test.assertEqual(c.as_member(inside, "me/recommendations?list=buy_again", 403).status, 403)
        token = {"Oneid-Token": sign({"ids": ids_of(inside), "exp": int(c.seconds()) + 3600})}
        for path, body in ("recommendations", {"list": "for_you"}), ("predictions/again/explain", {}):
            self.test.assertEqual(c.call("mini", path, {"key": outside, **body}, "POST", 403, token).status, 403)

        order = self.buyers[outside].order(model.today - timedelta(3))
        order.lines["rare"] = 1
        self.sell([order])
        self.train()
        also = c.as_member(inside, "me/recommendations?list=for_you&product=rare").json
        self.test.assertEqual({item["reason"] for item in also["items"]}, {"best_seller"}, "a basket shows")
        self.end_round("a rare product", inside, outside)

    def restock(self):
        c, model = self.cluster, self.model
        quantities = {both: self.rng.randrange(3) for both in itertools.product(SHOPS, PRODUCTS)}
        c.import_stock(quantities)
        model.stock, model.withdrawn = {both for both, n in quantities.items() if n}, set(self.rng.sample(PRODUCTS, 30))
        rows = [f"{product},商品{product},{'withdrawn' if product in model.withdrawn else 'on_sale'}\n"
                for product in (*PRODUCTS, "gift", "wrong", "rare")]
        c.ctl("table", "import", "products", "-", "--yes", *PATIENT, data="".join(["key,name,status\n", *rows]))

    def crash(self):
        self.restock()
        self.restart("node-1", "gateway-1")
        self.end_round("new stock and a crash")

    def split(self):
        """Of shard 0, which has the models."""
        self.cluster.ctl("shard", "split", "0", "--yes", "--wait", *PATIENT)
        self.end_round("a split")

    def restore(self):
        """Weights, neighbours and stock go back together."""
        c, cut, saved = self.cluster, self.cluster.back_up(), copy.deepcopy(self.model)
        self.sell([self.buyers[who].order(self.model.today - timedelta(45)) for who in self.some(100)])
        self.restock()
        self.train()
        self.test.assertNotEqual(self.model.recommender.weights, saved.recommender.weights)
        self.end_round("a training after the backup")
        c.back_up()
        c.terminate(*c.processes)
        c.archive("restore", "--at", cut, "--yes")
        c.start()
        c.json("resume", "--hold", "--yes", "--skip", "check,backup", "--delete-old", *PATIENT)
        self.model = saved
        self.test.assertEqual(c.ctl("predict", "train", "again", *PATIENT, check=False).returncode, 1)
        self.end_round("the hold")
        c.ctl("resume", "--release", *PATIENT)

    def days(self, n):
        """The old weights serve first. Of a long time, only the last 130 days have orders."""
        model, busy = self.model, min(n, 130)
        model.today += timedelta(n)
        self.cluster.travel(self.noon(), sorted(model.stores))
        self.cluster.ctl("segment", "define", "day", f"last(order) = {model.today}", *PATIENT)  # wakes each shard
        first = model.today - timedelta(busy)
        self.sell([order for buyer in self.buyers.values() for order in buyer.orders_in(first, busy)])
        self.restart("gateway-1")
        self.end_round(f"{n} days")
        self.train()
        self.end_round("a training")

    # --- the year ---

    def play(self):
        c, model = self.cluster.start(), self.model
        people = self.join(MEMBERS) + self.join(100, consent=None)
        self.sell([order for who in people for order in self.buyers[who].history(model.today)])
        self.restock()
        c.define_model("predict", "again", AGAIN)
        c.define_model("recommend", "goods", GOODS | {"where": "status = on_sale"})
        self.train()
        self.test.assertEqual([model.recommender.weights[name] for name in ("blends_all", "blends_new")], [True, True])
        self.end_round("the first training", people[0], people[-1])
        stories = [self.shopping, self.refunds, self.merges, self.leaving, self.undone_import, self.automation,
                   self.privacy, self.crash, self.split, self.restore, *(lambda n=n: self.days(n) for n in JUMPS)]
        self.rng.shuffle(stories)
        for story in stories:
            story()
        self.test.assertEqual([c.steps(who) for who in self.left_alone], [{}])


@unsanitized
@heavy
@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class ModelsYearTest(unittest.TestCase):
    maxDiff = None

    def play(self, seed, nodes):
        with self.subTest(seed=seed):
            year = ModelsYear(self, seed, nodes)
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
