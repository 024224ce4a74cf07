"""Gifts that know their cause: `take_back` after refunds, merges, unlinks and undos."""
import json
import unittest
from datetime import datetime, timedelta

from automating import GIFT, NUMBERS, TravellingCluster, message
from harness import KEY, PATIENT, SharedClusterTest, faketime_library
from marks import unsanitized

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 5}
  - {name: openid, limit: 5}
traits:
  - {name: birth, type: date}
  - {name: points, type: counter, min: 0, ledger: true, expires: {months: 12}}
consents: {marketing: [email, sms]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
"""
LEVELS = SCHEMA.replace("consents:", """\
  - {name: spend, type: counter, ledger: true, expires: {months: 12, at: month_end}}
levels: {by: spend, steps: {silver: 1000, gold: 5000}, keep: rolling, cards: [plus]}
consents:""") + """    lines: {sku: enum, qty: number, amount: number}
    rated: {from: 2025-01-01}
    earn:
      - {counter: spend, of: amount, rate: 1, from: 2025-01-01}
      - {grant: {card: plus, months: 12}, of: line.qty, where: "sku = PLUS", from: 2025-01-01}
"""
PLUS = [{"sku": "PLUS", "qty": 1, "amount": 99}]


def order(who, number, amount=None, **more):
    fields = {"amount": amount} if amount is not None else {}
    return {"ids": message(who)["ids"], "message_id": f"o{next(NUMBERS)}",
            "event": {"name": "order", "order_no": number, **fields, **more}}


@unittest.skipUnless(faketime_library(), "skipped: needs Debian's libfaketime")
class TakingTest(SharedClusterTest):
    """Each case has its own people and automations, and leaves the index in step with the books."""
    schema = SCHEMA

    @classmethod
    def setUpClass(cls):
        cls.now = datetime(2027, 3, 10, 12)
        cls.cluster = TravellingCluster(cls.now, schema=cls.schema, gateway_role="admin",
                                        sources={"test": (KEY, "write, read, redeem")})
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start().send(["member:first"])

    def tearDown(self):
        c = self.cluster
        for a in c.automation("list")["automations"]:
            c.automation("drop", a["name"])
        c.ctl("check", *PATIENT)

    def travel(self, **span):
        type(self).now += timedelta(**span)
        self.cluster.travel(self.now)

    def send(self, *events):
        self.cluster.events(list(events), deadline=(*PATIENT, "--no-undo", "--in-flight", "1"))

    def undoable(self, *events):
        return json.loads(self.cluster.events(list(events), deadline=(*PATIENT, "--json")).stdout)["import"]["id"]

    def spend(self, who, points):
        self.send(message(who, spend={"points": points}))

    def statement(self, who):
        """The entries of steps and orders, as (remark, amount)."""
        entries = self.cluster.json("points", who)["counters"]["points"]["entries"]
        return sorted((e["message_id"].partition(" ")[2], e["amount"]) for e in entries
                      if e["amount"] > 0 or " " in e["message_id"])

    def unlink(self, a, b):
        """Returns the gifts that its preview has foreseen as lost and as regained."""
        preview = self.cluster.json("unlink", a, b, "--yes", *PATIENT)
        return preview.get("lost_gifts", 0), preview.get("regained_gifts", 0)


@unsanitized
class PointsTest(TakingTest):
    def test_a_tree_takes_back_the_gifts_of_its_path_and_gives_none_for_a_backfill(self):
        c = self.cluster
        people = keeps, loses, _, old = [f"member:tree{i}" for i in range(4)]
        c.define("tree", "tag(tree) and sum(order.amount, 60d) >= 1000", [
            {"name": "size", "branch": "sum(order.amount, 60d) >= 2000", "then": [GIFT],
             "else": [{"name": "small", "add": {"points": 10}}]},
            {"name": "call", "wait": "2d", "tag": ["called"]}], take_back="30d")
        events = [{**order(who, "1", amount), "tags": ["tree"]}
                  for who, amount in zip(people, (2400, 2400, 1200, 2400))]
        c.events(events[3:], deadline=(*PATIENT, "--backfill"))
        self.send(*events[:3])
        c.wait(lambda: c.points(*people) == [100, 100, 10, 0], "each has the gift of her branch")
        self.send(*(order(who, "1", 1000 if who == keeps else None, refund="R1") for who in people[:3]))
        self.assertEqual(c.points(*people), [100, 0, 0, 0])
        self.assertEqual((c.steps(loses)["tree/gift/ever"], list(c.steps(old))), ("taken_back", ["tree/before/ever"]))
        self.assertEqual(c.automation("show", "tree")["steps"][-1]["waiting"], 1)

    def test_a_refund_takes_the_gift_back_down_to_zero(self):
        c = self.cluster
        people = keeps, loses, spent, late = [f"member:big{i}" for i in range(4)]
        c.define("big", "tag(big) and sum(order.amount, 60d) >= 1000 and not tag(thanked)",
                 [{**GIFT, "tag": ["thanked"]}, {"name": "call", "post": "sms", "service": True, "wait": "2d"}],
                 take_back="30d", budget={"points": 1000})
        self.send(*({**order(who, "1", 1200), "tags": ["big"]} for who in people))
        c.wait_records("big", 4)
        self.spend(spent, 70)
        self.send(order(keeps, "1", 200, refund="R1"), order(loses, "1", 150, refund="R1"),
                  order(loses, "1", 150, refund="R2"), order(spent, "1", void=True))
        self.assertEqual(c.points(*people), [100, 0, 0, 100])
        self.assertEqual([c.steps(who)["big/gift/ever"] for who in people],
                         ["done", "taken_back", "taken_back", "done"])
        self.assertEqual(self.statement(spent), [("", 100), ("(taken back)", -100), ("(written off)", 70)])
        shown = c.automation("show", "big")
        self.assertEqual((shown["points"], shown["steps"][0]["done"], shown["steps"][0]["taken_back"]), (270, 2, 2))
        self.assertEqual(shown["steps"][1]["waiting"], 2)
        self.assertIn("step gift: 2 taken back", c.ctl("automation", "show", "big").stdout)

        self.send(order(loses, "1", refund="R2", void=True))
        self.assertEqual((c.points(loses), c.steps(loses)["big/gift/ever"]), ([100], "done"))
        self.travel(days=31)
        self.send(order(late, "1", void=True))
        self.assertEqual(c.points(late), [100])
        c.wait_records("big", 7)
        self.assertEqual(c.receiver.reached("big/"), [keeps, loses, late])

    def test_a_removal_starts_nothing_and_its_loss_counts_from_its_arrival(self):
        c, people = self.cluster, [f"member:gone{i}" for i in range(3)]
        deleted, renumbered, late = people
        c.define("bought", "tag(gone) and count(order, ever) >= 1", [GIFT], take_back="30d")
        rank = {"updated": f"{self.now - timedelta(hours=1):%Y-%m-%dT%H:%M:%S}"}
        sold = {"ts": f"{self.now - timedelta(hours=2):%Y-%m-%dT%H:%M:%S}"}
        self.send(*({**order(who, "1", 100, **rank, seq=2), **sold, "tags": ["gone"]} for who in people))
        c.wait_records("bought", 3)
        c.define("idle", "tag(gone) and count(order, ever) = 0", [{"name": "nudge", "tag": ["nudged"]}])
        self.send(*(order(who, "1", void="removed", **rank, seq=3) for who in (deleted, renumbered)),
                  {**order(renumbered, "A1", 100, **rank, seq=4), **sold})
        self.assertEqual(c.points(*people), [0, 100, 100])
        self.assertEqual(sorted(c.steps(deleted)), ["bought/gift/ever", "idle/before/ever"])
        self.assertEqual(c.json("count", "tag(gone) and count(order.void, ever) > 0")["count"], 0)
        self.travel(days=31)
        self.send(order(late, "1", void="removed", **rank, seq=3))
        self.assertEqual(c.points(late), [100])

    def test_a_cancelled_order_ends_its_run(self):
        c, (stays, cancels) = self.cluster, ("member:review0", "member:review1")
        c.define("review", "tag(review) and last(order) >= 3d ago",
                 [{"name": "ask", "wait": "2d", "post": "sms", "service": True}],
                 once="order", take_back="30d")
        earlier = {**order(cancels, "2", 50), "ts": str(self.now - timedelta(days=1)).replace(" ", "T")}
        self.send(earlier, *({**order(who, "1", 100), "tags": ["review"]} for who in (stays, cancels)))
        c.wait_records("review", 2)
        self.send(order(stays, "1", 40, refund="R1"), order(cancels, "1", void=True))
        self.assertEqual(c.automation("show", "review")["steps"][0]["waiting"], 1)
        self.travel(days=2)
        c.wait_records("review", 3)
        self.assertEqual(c.receiver.reached("review/"), [stays])

    def test_a_step_that_arrives_after_the_refund_is_taken_back_at_once(self):
        c, who = self.cluster, "member:racer"
        c.define("racing", "tag(racing) and count(order, ever) >= 1", [GIFT], take_back="30d")
        self.send(order(who, "1", 100), order(who, "1", void=True), message(who, tags=["racing"]))
        step = {"name": "step", "key": "racing/gift/ever", "automation": "racing", "step": "gift", "outcome": "done",
                "state": "ended", "run": 0, "group": "treated", "points": 100}
        self.send({"one_id": c.json("get", who)["one_id"], "source": "automation", "event": step,
                   "counters": {"points": 100}})
        self.assertEqual((c.points(who), c.steps(who)), ([0], {"racing/gift/ever": "taken_back"}))

    def test_one_birthday_gift_counts_after_a_merge_and_both_after_an_unlink(self):
        c, pairs = self.cluster, [(f"tmall:born{i}", f"openid:born{i}") for i in range(4)]
        c.define("birthday", "since_anniversary(birth) <= 2", [{"name": "gift", "add": {"points": 200}}],
                 once="day", rest="300d", take_back="30d")
        birth = {"birth": f"1990-{self.now:%m-%d}"}
        c.send([a for a, _ in pairs], traits=birth)
        c.wait_records("birthday", 4)
        self.travel(days=1)
        c.send([b for _, b in pairs], traits=birth)
        c.wait_records("birthday", 8)
        a, b = pairs[0]
        self.spend(a, 200)
        self.spend(b, 150)
        self.travel(days=40)
        self.send(*(message(*pair) for pair in pairs))
        self.assertEqual(c.points(*(a for a, _ in pairs)), [0, 200, 200, 200])
        self.assertEqual(self.statement(a), [("", 200), ("", 200), ("(merged)", -200), ("(written off)", 150)])
        c.automation("drop", "birthday")
        self.send(message("member:born", traits=birth, event={"name": "order", "order_no": "1", "amount": 5}),
                  message("member:born", pairs[1][0]))
        self.assertEqual(self.unlink(a, b), (0, 1))
        self.assertEqual(c.points(a, b, "member:born"), [0, 50, 200])
        self.assertEqual(self.statement(b), [("", 200)])

    def test_a_merge_leaves_no_welcome_beside_the_mark_and_no_debt_of_a_second_one(self):
        c = self.cluster
        c.send(["member:old"], tags=["joined"])
        c.define("welcome", "tag(joined)", [GIFT], since="now", take_back="30d")
        c.send(["openid:old", "tmall:twice"], tags=["joined"])
        c.wait_records("welcome", 3)
        self.travel(days=35)
        c.send(["openid:twice"], tags=["joined"])
        c.wait_records("welcome", 4)
        self.spend("tmall:twice", 100)
        self.spend("openid:twice", 60)
        self.send(message("openid:old", "member:old"), message("openid:twice", "tmall:twice"))
        self.assertEqual(c.points("member:old", "tmall:twice"), [0, 0])
        self.assertIn(("(written off)", 60), self.statement("tmall:twice"))
        self.assertEqual(self.unlink("openid:old", "member:old"), (0, 1))
        self.unlink("openid:twice", "tmall:twice")
        self.assertEqual(c.points("member:old", "openid:old", "tmall:twice", "openid:twice"), [0, 100, 0, 40])

    def test_an_undo_takes_back_the_gifts_of_its_orders_and_restores_those_of_its_refunds(self):
        c, (mistaken, robbed) = self.cluster, ("member:undo0", "member:undo1")
        c.define("buyer", "tag(buyer) and count(order, ever) >= 1", [GIFT], take_back="30d")
        self.send(message(mistaken, tags=["buyer"]), {**order(robbed, "1", 100), "tags": ["buyer"]})
        c.wait_records("buyer", 1)
        wrong = self.undoable(order(mistaken, "1", 100), order(robbed, "1", refund="R1"))
        c.wait_records("buyer", 2)
        self.assertEqual(c.points(mistaken, robbed), [100, 0])
        preview = c.json("import", "undo", wrong, "--yes", *PATIENT)["preview"]
        self.assertEqual((c.points(mistaken, robbed), "gifts" in preview), ([0, 100], False))

    def test_an_undo_needs_no_take_back_and_the_right_list_returns_the_gift(self):
        c, people = self.cluster, [f"member:list{i}" for i in range(4)]
        plain, spender, right, _later = people
        c.define("list", "tag(list)", [{"name": "mark", "tag": ["marked"]}, GIFT])
        c.send(people)
        wrong = self.undoable(*(message(who, tags=["list"]) for who in people))
        c.wait_records("list", 8)
        self.spend(spender, 60)
        self.travel(days=3)
        c.send(people[3:], tags=["list"])
        said = c.ctl("import", "undo", wrong, "--yes", *PATIENT).stdout
        self.assertIn("steps: 3, with 0 points", said)
        self.assertEqual(c.points(*people), [0, 0, 0, 100])
        self.assertIn(("(written off)", 60), self.statement(spender))
        self.assertEqual(c.steps(plain), {"list/mark/ever": "done", "list/gift/ever": "taken_back"})
        self.undoable(message(right, tags=["list"]), message(spender, tags=["list"]))
        self.assertEqual(c.points(*people), [0, 40, 100, 100])

    def test_an_undo_takes_the_gift_of_its_own_order_and_spares_a_later_buyer(self):
        c, who = self.cluster, "member:each"
        c.define("each", "tag(each) and count(order, ever) >= 1", [{"name": "gift", "add": {"points": 7}}],
                 once="order")
        c.define("some", "tag(each) and sum(order.amount, ever) >= 100", [GIFT])
        c.send([who], tags=["each"])
        wrong = self.undoable(order(who, "1", 100))
        c.wait(lambda: c.points(who) == [107], "both gifts")
        self.travel(days=3)
        self.send(order(who, "2", 100))
        c.wait(lambda: c.points(who) == [114], "the second order's gift")
        c.ctl("import", "undo", wrong, "--yes", *PATIENT)
        self.assertEqual(c.points(who), [107])

    def test_a_later_order_is_no_cause_and_a_lower_amount_is_a_loss(self):
        c, people = self.cluster, [f"member:total{i}" for i in range(3)]
        shielded, corrected, eager = people
        c.define("total", "tag(total) and sum(order.amount, ever) >= 1000 and count(order, ever) <= 1", [GIFT],
                 take_back="30d")
        self.send(*({**order(who, "1", 1000), "tags": ["total"]} for who in people))
        c.wait_records("total", 3)
        self.send(order(eager, "2", 10))
        self.travel(days=5)
        self.send(order(shielded, "2", 1000), order(shielded, "1", void=True), order(corrected, "1", 100))
        self.assertEqual(c.points(*people), [0, 0, 100])
        self.send(order(corrected, "1", 1100))
        self.assertEqual(c.points(corrected), [100])

    def test_the_points_are_those_of_the_entry(self):
        c, people = self.cluster, [f"member:rich{i}" for i in range(3)]
        keeps, shielded, topped_up = people

        def buy(who, number, points):
            return {**order(who, number, points), "counters": {"points": points}, "tags": ["rich"]}

        c.define("rich", "tag(rich) and points >= 1000", [GIFT], take_back="30d")
        self.send(*(buy(who, "1", 1000) for who in people))
        c.wait_records("rich", 3)
        self.travel(days=5)
        self.send(buy(keeps, "2", 500), buy(shielded, "2", 2000), message(topped_up, counters={"points": 2000}))
        self.spend(keeps, 400)
        self.send(order(keeps, "2", void=True), order(shielded, "1", void=True), order(topped_up, "1", void=True))
        self.assertEqual(c.points(*people), [700, 2000, 2000])

    def test_spends_on_the_day_of_the_entry_come_after_it(self):
        c, people = self.cluster, [f"member:quick{i}" for i in range(2)]
        spender, claimer = people
        c.ctl("coupon", "define", "cup", "-", *PATIENT,
              data="{title: cup, gift: cup, valid: {days: 9}, claim: {points: 300}}")
        c.define("quick", "tag(quick) and points >= 1000", [GIFT], take_back="30d")
        self.send(*({**order(who, number, 1), "counters": {"points": points}} for who in people
                    for number, points in (("1", 1000), ("2", 300))), *(message(who, tags=["quick"]) for who in people))
        c.wait_records("quick", 2)
        self.send(message(spender, spend={"points": 300}, ts=(self.now + timedelta(hours=1)).isoformat()))
        claim = {"key": claimer, "coupon": "cup", "request_id": "r"}
        self.assertEqual(c.http("POST", "/v1/people/redeem", claim).status, 200)
        self.send(*(order(who, "2", void=True) for who in people))
        self.assertEqual(c.points(*people), [800, 800])

    def test_a_refund_counts_on_its_own_day_whenever_it_reaches_the_order(self):
        c, pairs = self.cluster, [(f"member:apart{i}", f"tmall:apart{i}") for i in range(8)]
        members, slow = [a for a, _ in pairs], "member:slow"
        c.define("apart", "tag(apart) and sum(order.amount, ever) >= 1000 and not tag(met)", [{**GIFT, "tag": ["met"]}],
                 take_back="30d")
        c.send([b for _, b in pairs[::2]])  # the older person wins a merge, so both sides get the refund
        self.send(*({**order(who, "1", 1200), "tags": ["apart"]} for who in (*members, slow)))
        c.wait_records("apart", 9)
        self.spend(members[0], 70)
        self.travel(days=5)
        dated = {**order(slow, "1", refund="R1"), "ts": self.now.isoformat()}
        self.send(*(order(b, "1", 300, refund="R1") for _, b in pairs[:4]), order(pairs[4][1], "1", void=True),
                  order(pairs[5][1], "1", 100, refund="R1"))
        self.travel(days=35)
        self.send(*(order(b, "1", refund="R1") for _, b in pairs[6:]), dated)
        self.send(*(message(*pair) for pair in pairs))
        self.assertEqual(c.points(*members, slow), [0, 0, 0, 0, 0, 100, 100, 100, 0])
        for pair in pairs[:2]:
            self.assertEqual(self.unlink(*pair), (0, 1))
        self.assertEqual(c.points(*members[:2]), [30, 100])

    def test_an_order_that_is_dated_ahead_is_the_cause_of_its_gift(self):
        c, (ahead, later) = self.cluster, ("member:ahead", "member:next_day")
        c.define("ahead", "tag(ahead) and sum(order.amount, ever) >= 1000", [GIFT], take_back="30d")
        early = {**order(ahead, "1", 1000), "ts": (self.now + timedelta(hours=14)).isoformat()}
        self.send(*({**line, "tags": ["ahead"]} for line in (early, order(later, "1", 1000))))
        c.wait_records("ahead", 2)
        self.travel(days=1)
        self.send(order(later, "2", 1000), *(order(who, "1", refund="R1") for who in (ahead, later)))
        self.assertEqual(c.points(ahead, later), [0, 0])
        self.send(order(ahead, "1", refund="R1", void=True))
        self.assertEqual(c.points(ahead), [100])

    def test_a_gift_that_a_mistake_has_brought_back_goes_with_it_at_any_time(self):
        c, people = self.cluster, ("member:linked", "member:imported")
        c.define("kept", "tag(kept) and count(order, ever) >= 1", [GIFT], take_back="30d")
        old = {"ts": (self.now - timedelta(days=1)).isoformat()}
        self.send(*({**order(who, "1", 100), "tags": ["kept"]} for who in people))
        c.wait_records("kept", 2)
        self.send(*(order(who, "1", void=True) for who in people))
        self.travel(days=40)
        self.send({**order("tmall:linked", "2", 100), **old}, message(people[0], "tmall:linked"))
        wrong = self.undoable({**order(people[1], "2", 100), **old})
        self.assertEqual(c.points(*people), [100, 100])
        shown = c.ctl("unlink", people[0], "tmall:linked", "--yes", *PATIENT).stdout
        self.assertIn("1 taken back, 0 given back", shown)
        c.ctl("import", "undo", wrong, "--yes", *PATIENT)
        self.assertEqual(c.points(*people), [0, 0])


@unsanitized
class CauseTest(TakingTest):
    """A gift for a level follows all that changes the history up to its entry."""
    schema = LEVELS

    def setUp(self):
        c = self.cluster
        self.name = f"gold{next(NUMBERS)}"
        c.ctl("coupon", "define", self.name, "-", *PATIENT, data="{title: mug, gift: mug, valid: {days: 60}}")
        gift = {**GIFT, "coupon": self.name, "grant": {"card": "plus", "days": 7}}
        c.define(self.name, f"tag({self.name}) and level >= gold", [gift], take_back="30d")

    def member(self, name):
        self.send(message(f"member:{name}", tags=[self.name]))
        return f"member:{name}"

    def coupons(self, who):
        return self.cluster.read([who], "coupons(all)")[0]["coupons"]

    def gift(self, who):
        return self.cluster.points(who) + [c["state"] for c in self.coupons(who)]

    def test_the_gift_returns_with_its_order_after_an_undo(self):
        c, who = self.cluster, self.member("again")
        row = {**order(who, "1", 5000), "ts": self.now.isoformat()}
        wrong = self.undoable(row)
        c.wait_records(self.name, 1)
        shown = c.ctl("import", "undo", wrong, "--yes", *PATIENT).stdout
        self.assertEqual(self.gift(who), [0, "taken_back"])
        self.travel(days=2)
        self.send(order(who, "2", 5000))
        self.assertEqual(self.gift(who), [0, "taken_back"])
        again = self.undoable(row)
        self.assertEqual(self.gift(who), [100, "unused"])
        c.ctl("import", "undo", again, "--yes", *PATIENT)
        self.assertEqual(self.gift(who), [0, "taken_back"])
        self.assertIn("  step: points -100\n", shown)

    def test_the_level_and_the_card_are_those_of_the_entry(self):
        c, (gold, card, trial) = self.cluster, (self.member("twice"), "member:card", self.member("trial"))
        c.define("card", "tag(card) and card(plus)", [{**GIFT, "grant": {"card": "plus", "days": 60}}],
                 take_back="30d")
        self.send(order(gold, "1", 5000), {**order(card, "1", 99, lines=PLUS), "tags": ["card"]},
                  order(trial, "1", 100), message(trial, grant={"level": "gold", "days": 3}))
        c.wait_records(self.name, 2)
        c.wait_records("card", 1)
        self.travel(days=10)
        self.send(order(gold, "2", 5000), message(gold, counters={"spend": 5000}), order(card, "2", 99, lines=PLUS))
        self.send(order(gold, "2", refund="R1"), order(card, "2", refund="R1"))
        self.assertEqual(c.points(gold, card), [100, 100])
        self.send(order(card, "3", 99, lines=PLUS), *(order(who, "1", refund="R1") for who in (gold, card, trial)))
        self.assertEqual((self.gift(gold), c.points(card, trial)), ([0, "taken_back"], [0, 100]))

    def test_an_unused_coupon_remains_a_cause(self):
        c, who = self.cluster, "member:holder"
        c.define("holder", "tag(holder) and (count(order, 60d) > 0 or count(coupon.unused) > 0)", [GIFT],
                 take_back="30d")
        self.send(message(who, coupon=self.name), {**order(who, "1", 10), "tags": ["holder"]})
        c.wait_records("holder", 1)
        self.send(order(who, "1", void=True))
        self.assertEqual(c.points(who), [100])

    def test_an_unlink_takes_back_what_a_wrong_link_has_caused(self):
        c, (half, whole) = self.cluster, (self.member("half"), self.member("whole"))
        self.send(order(half, "1", 3000), order("tmall:half", "2", 3000), message(half, "tmall:half"),
                  order(whole, "1", 5000), order("tmall:whole", "2", 3000), message(whole, "tmall:whole"))
        c.wait_records(self.name, 2)
        self.travel(days=3)
        self.assertEqual([self.unlink(half, "tmall:half"), self.unlink(whole, "tmall:whole")], [(1, 0), (0, 0)])
        self.assertEqual((self.gift(half), self.gift(whole)), ([0, "taken_back"], [100, "unused"]))
        self.assertEqual(c.count(f"tag({self.name}) and card(plus) and points = 100"), 1)
        self.send({**order("tmall:right", "3", 3000), "ts": (self.now - timedelta(days=9)).isoformat()},
                  message(half, "tmall:right"))
        self.assertEqual(self.gift(half), [100, "unused"])

    def test_a_void_grant_takes_back_its_gift_and_what_that_has_caused(self):
        c, (voided, ended) = self.cluster, (self.member("voided"), self.member("ended"))
        c.define("second", f"tag({self.name}) and card(plus)", [{"name": "gift", "add": {"points": 5}}],
                 take_back="30d")
        for who in (voided, ended):
            c.ctl("grant", "give", who, "--level", "gold", "--days", "30", *PATIENT)
        c.wait_records("second", 2)
        for verb, who in (("void", voided), ("end", ended)):
            c.ctl("grant", verb, who, next(g["id"] for g in c.json("get", who)["grants"] if g.get("level")), *PATIENT)
        self.assertEqual((self.gift(voided), self.gift(ended)), ([0, "taken_back"], [105, "unused"]))

    def test_a_coupon_keeps_one_use_when_an_undo_brings_an_order_back(self):
        c, who = self.cluster, "member:two_orders"
        self.send(message(who, coupon=self.name))
        naming = {"coupons": [self.coupons(who)[0]["number"]]}
        self.send({**order(who, "1", 100), **naming})
        wrong = self.undoable(order(who, "1", void=True))
        self.send({**order(who, "2", 100), **naming})
        c.ctl("import", "undo", wrong, "--yes", *PATIENT)
        self.assertEqual([(x["state"], x["use"]["order"]) for x in self.coupons(who)], [("used", "2")])
        self.send(order(who, "2", void=True))
        self.assertEqual([(x["state"], x["use"]["order"]) for x in self.coupons(who)], [("used", "1")])


if __name__ == "__main__":
    unittest.main()
