"""Steps that give coupons and grants, and their fate after refunds, merges and undos."""
import json
import unittest
from datetime import timedelta

import test_take_back
from automating import message
from harness import PATIENT
from marks import unsanitized
from test_programme_coupons import edit_file
from test_take_back import order

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 5}
  - {name: openid, limit: 5}
traits:
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: spend, type: counter, ledger: true, expires: {months: 12, at: month_end}}
consents: {marketing: [email, sms]}
levels: {by: spend, steps: {silver: 1000, gold: 5000}, keep: rolling, cards: [plus]}
events:
  order:
    key: order_no
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 1100
    rated: {from: 2025-01-01}
    earn:
      - {counter: points, gives: 500, first: true, from: 2025-01-01, where: "amount = 77"}
      - {grant: {card: plus, months: 12}, of: line.qty, where: "sku = PLUS", from: 2025-01-01}
"""
PLUS = [{"sku": "PLUS", "qty": 1, "amount": 99}]


@unsanitized
class GiftsTest(test_take_back.TakingTest):
    schema = SCHEMA

    def kind(self, name, days=7):
        self.cluster.ctl("coupon", "define", name, "-", *PATIENT,
                         data=json.dumps({"title": name, "off": 20, "valid": {"days": days}}))

    def coupons(self, who):
        return sorted(self.cluster.read([who], "coupons(all)")[0]["coupons"], key=lambda c: c["last_day"])

    def states(self, who):
        return [c["state"] for c in self.coupons(who)]

    def use(self, who, number):
        self.send({**order(who, number, 100), "coupons": [self.coupons(who)[0]["number"]]})

    def refusal(self, step):
        definition = json.dumps({"when": "false", "steps": [{"name": "gift", **step}]})
        return self.cluster.ctl("automation", "define", "bad", "-", *PATIENT, data=definition, check=False).stderr

    def test_a_returned_card_takes_its_gifts_back_but_no_used_coupon(self):
        c, people = self.cluster, [f"member:plus{i}" for i in range(3)]
        keeps, returns, used = people
        self.kind("mug")
        self.send(*(order(who, "1", 99, lines=PLUS) for who in people))
        steps = [{"name": "mug", "coupon": "mug"}, {"name": "trial", "grant": {"level": "gold", "days": 30}}]
        dry = c.automation("define", "plus", "-", "--dry-run",
                           data=json.dumps({"when": "card(plus)", "from": "start", "steps": steps}))
        self.assertEqual((dry["coupons"], dry["grants"]), (3, 3))
        c.define("plus", "card(plus)", steps, take_back="30d")
        c.wait_records("plus", 6)
        self.assertEqual((c.count("level = gold"), c.count("count(coupon.unused where campaign = plus) = 1")), (3, 3))
        self.use(used, "2")
        self.send(*(order(who, "1", refund="R1") for who in (returns, used)))
        self.assertEqual([self.states(who) for who in people], [["unused"], ["taken_back"], ["used"]])
        self.assertEqual([p.get("level") == "gold" for p in c.read(people, "level")], [True, False, False])
        self.assertEqual([(s["done"], s["taken_back"]) for s in c.automation("show", "plus")["steps"]],
                         [(2, 1), (1, 2)])
        self.send(order(returns, "1", refund="R1", void=True))
        self.assertEqual((self.states(returns), c.read([returns], "level")[0]["level"]), (["unused"], "gold"))

    def test_of_two_welcome_coupons_the_used_or_the_longer_one_counts(self):
        c, pairs = self.cluster, [(f"tmall:hello{i}", f"openid:hello{i}") for i in range(3)]
        self.kind("hello")
        c.define("hello", "tag(hello)", [{"name": "gift", "coupon": "hello"}], once="day", rest="300d", take_back="30d")
        c.define("plain", "tag(plain)", [{"name": "gift", "coupon": "hello"}])
        tags = (["hello"], ["hello"], ["plain"])
        self.send(*(message(a, tags=t) for (a, _), t in zip(pairs, tags)))
        c.wait(lambda: c.records("hello") + c.records("plain") == 3, "the first accounts have their coupons")
        self.use(pairs[0][0], "1")
        self.travel(days=10)
        self.send(*(message(b, tags=t) for (_, b), t in zip(pairs, tags)))
        c.wait(lambda: c.records("hello") + c.records("plain") == 6, "the second ones have theirs")
        self.send(*(message(*pair) for pair in pairs))
        self.assertEqual([self.states(a) for a, _ in pairs], [["used", "taken_back"]] + 2 * [["taken_back", "unused"]])
        for pair in pairs:
            self.unlink(*pair)
        self.assertEqual([self.states(a) + self.states(b) for a, b in pairs],
                         [["used", "unused"]] + 2 * [["expired", "unused"]])

    def test_a_step_is_skipped_at_a_limit_and_after_its_kind_has_ended(self):
        c, (full, late) = self.cluster, ("member:full", "member:late")
        self.kind("few")
        self.kind("many")
        self.send(*(message(full, coupon="many") for _ in range(500)))
        c.define("few", "tag(few)", [{"name": "gift", "coupon": "few", "add": {"points": 5}}])
        c.send([full], tags=["few"])
        self.assertEqual(c.outcome(full, "few/gift/ever"), "skipped")
        c.ctl("coupon", "end", "few", *PATIENT)
        c.wait(lambda: "step 'gift': coupon: the kind 'few' has ended" in self.refusal({"coupon": "few"}),
               "the router knows of the end")
        self.travel(days=1)  # a step has the gateway's time, which is behind here
        c.send([late], tags=["few"])
        self.assertEqual(c.outcome(late, "few/gift/ever"), "skipped")
        self.assertEqual(c.points(full, late), [0, 0])
        self.assertEqual(c.automation("show", "few")["steps"][0]["reasons"], {"over_limit": 1, "kind_ended": 1})
        self.assertIn("step 'gift': coupon: expected a kind", self.refusal({"coupon": "unheard"}))
        self.assertIn("step 'gift'", self.refusal({"grant": {"card": "gold"}}))

    def test_a_step_is_skipped_at_2000_grants(self):
        c, who = self.cluster, "member:granted"
        c.events([message(who, grant={"level": "silver", "days": 1}) for _ in range(2000)], (*PATIENT, "--no-undo"))
        c.define("more", "tag(more)", [{"name": "gift", "grant": {"level": "gold"}, "add": {"points": 5}}])
        c.send([who], tags=["more"])
        self.assertEqual(c.outcome(who, "more/gift/ever"), "skipped")
        self.assertEqual(c.automation("show", "more")["steps"][0]["reasons"], {"over_limit": 1})
        self.assertEqual((c.points(who), c.read([who], "level")[0]["level"]), ([0], "silver"))

    def test_cards_keep_their_length_when_new_ones_become_shorter(self):
        c, (early, new) = self.cluster, ("member:yearly", "member:monthly")

        def buy(who, day, **more):
            self.send({**order(who, day, 99, **more), "ts": f"{day}T10:00:00"})

        def change_length(was, now):
            edit_file(c, f"plus, months: {was}}}", f"plus, months: {now}}}")
            c.ctl("schema", "apply", "--yes", *PATIENT)

        for day in ("2026-05-14", "2027-03-05"):
            buy(early, day, lines=PLUS)
        change_length(12, 1)
        self.addCleanup(change_length, 1, 12)
        buy(early, "2026-01-10")  # so both orders are rated again
        buy(new, "2027-03-05", lines=PLUS)
        self.assertEqual([p["cards"] for p in c.read([early, new], "cards")],
                         [[{"name": "plus", "until": day}] for day in ("2028-05-14", "2027-04-05")])
        self.assertEqual(c.count("card_until(plus) = 2028-05-14"), 1)
        c.ctl("erase", early, "--yes", *PATIENT)
        c.ctl("erase", new, "--yes", *PATIENT)

    def test_a_message_names_only_the_last_day_of_a_coupon(self):
        c = self.cluster
        self.kind("named")
        for measure in ("run.coupon.number", "coupon.title", "last(coupon.number)", "coupons"):
            self.assertRegex(self.refusal({"post": "sms", "service": True, "params": {"no": measure}}),
                             "params: no: .*cannot name a coupon's number or title")
        self.assertNotIn("coupon", self.refusal({"post": "sms", "service": True, "params": {"no": "nonsense"}}))
        day = "last(coupon.unused where kind = named)"
        c.define("named", "tag(named)", [{"name": "gift", "coupon": "named"},
                                         {"name": "tell", "post": "sms", "service": True, "params": {"day": day}}])
        c.send(["member:named"], tags=["named"])
        c.wait_records("named", 2)
        self.assertEqual(c.steps("member:named")["named/tell/ever"], "done")
        self.assertEqual(c.read(["member:named"], f"({day})")[0]["measures"],
                         {f"({day})": f"{self.now + timedelta(days=7):%Y-%m-%d}"})

    def test_a_budget_counts_coupons_and_an_undo_returns_them(self):
        c = self.cluster
        self.kind("two")
        c.define("two", "tag(two)", [{"name": "gift", "coupon": "two", "grant": {"card": "plus", "days": 7}}],
                 budget={"coupons": 2})
        wrong = self.undoable(*(message(f"member:two{i}", tags=["two"]) for i in range(3)))
        c.wait(lambda: c.state("two")["state"] == "paused", "the budget is spent")
        self.assertIn("2 of 2 coupons", c.state("two")["reason"])
        self.assertEqual(c.count("tag(two) and card(plus) and count(coupon.unused) = 1"), 2)
        c.ctl("import", "undo", wrong, "--yes", *PATIENT)
        self.assertEqual((c.count("count(coupon where kind = two) > 0"), c.automation("show", "two")["points"]), (0, 0))

    def test_a_merge_takes_a_second_first_order_bonus_back_down_to_zero(self):
        c, (a, b) = self.cluster, ("tmall:first", "openid:first")
        earlier = str(self.now - timedelta(days=3)).replace(" ", "T")
        self.send({**order(a, "1", 77), "ts": earlier}, order(b, "2", 77))
        self.spend(a, 500)
        self.spend(b, 300)
        self.send(message(a, b))
        self.assertEqual(c.points(a), [0])
        self.assertIn(("(written off)", 300), self.statement(a))
        self.unlink(a, b)
        self.assertEqual((c.points(a, b), self.statement(b)), ([0, 200], [("", 500)]))


if __name__ == "__main__":
    unittest.main()
