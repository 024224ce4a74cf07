"""What happens to a brand in a year. Each act changes the cluster and the model's journal alike.

A story is a generator, which yields after each act. Other stories go on in between. An act changes each person at
most once, or only in ways that no automation tests, so it has one right result.
"""
import dataclasses
import itertools
import json
from datetime import date, datetime, time, timedelta

import binlog
from automating import GIFT, message
from brand import UNDO_DAYS, vips
from brand_shop import MEMBERS, Shop
from harness import PATIENT
from model_brand import AUTOMATIONS, Message, Refund, Step, Version
from model_brand_programme import Sale
from undoing import lines

ORDERS = binlog.Table("orders", {"order_no": binlog.TEXT, "member": binlog.TEXT, "tmall": binlog.TEXT,
                                 "phone": binlog.TEXT, "amount": binlog.MONEY, "time": "datetime"})
BRAKE, CROWD = 3, 1200


def cells(*identities):
    return dict(who.split(":") for who in identities)


class Stories:
    def __init__(self, test, rng, cluster, model):
        self.test, self.rng, self.cluster, self.model = test, rng, cluster, model
        self.numbers, self.seconds = itertools.count(1), itertools.count()
        self.sent = []  # the events that the brand's systems can send again
        self.sales, self.shop = model.sales, Shop(cluster, self.moment)
        self.open_imports = {}  # those that a story will undo, and their last days
        self.reserved = set()  # identities that their own story merges, or needs later
        self.guests = set()  # identities of the campaigns' people, whom no story chooses
        self.erased = {}  # One-IDs, and the identities

    # --- choices ---

    def moment(self):
        """Of this morning, and later each time. The cluster's clock is past noon."""
        return datetime.combine(self.model.today, time(8)) + timedelta(seconds=next(self.seconds))

    def phone(self):
        return f"phone:+86139{self.rng.randrange(10000):04}{next(self.numbers):04}"

    def newcomer(self, namespace="member"):
        return f"{namespace}:card{next(self.numbers):05}", self.phone()

    def birth(self):
        return date(1990, 1, 1) + timedelta(self.rng.randrange(365))

    def some(self, n, fits=lambda person: True):
        people = [person for person in self.model.people() if person.who not in self.guests and fits(person)]
        return self.rng.sample(people, min(n, len(people)))

    def is_free(self, person):
        return self.reserved.isdisjoint(person.identities)

    def sale(self, who, spend, days_ago=0):
        key, buyer = f"A{next(self.numbers)}", self.model.person(who)
        self.sales[key] = Sale(who, self.moment() - timedelta(days_ago), buyer and buyer.guide())
        return Version(key, self.rng.randrange(200, 1200), spend)

    def standing(self, n, fits=lambda order: True):
        """Orders of different people."""
        buyers = self.some(n, lambda person: any(map(fits, person.orders())))
        return [self.rng.choice(list(filter(fits, person.orders()))) for person in buyers]

    # --- the ways in ---

    def event(self, *identities, **parts):
        return message(*identities, source="app", **{"ts": self.moment().isoformat(), **parts})

    def send(self, pairs):
        """Each pair is an event, and the same for the journal."""
        summary = self.cluster.stream([event for event, _ in pairs], "--no-undo")
        self.test.assertEqual(summary["accepted"], len(pairs), summary)
        self.sent += [event for event, _ in pairs]
        self.model.journal += [entry for _, entry in pairs]

    def note_import(self, summary, pairs):
        batch = summary["import"]["id"]
        self.model.journal += [dataclasses.replace(entry, batch=batch) for _, entry in pairs]
        return batch

    def table(self, pairs, *flags):
        """Each pair is a row, and the same for the journal. Returns the import."""
        batch = self.note_import(self.cluster.table([row for row, _ in pairs], *flags), pairs)
        if "--backfill" in flags:
            self.model.leave_out(batch)
        return batch

    def order_event(self, version):
        (who, when, _), version = self.sales[version.key], version._replace(lines=version.amount and (900,))
        state = {"amount": version.amount, "lines": [{"qty": 1, "amount": 900}]} if version.amount else {"void": True}
        order = {"name": "order", "order_no": version.key, "updated": self.moment().isoformat(), **state}
        spend = {"spend": {"points": version.spend}} if version.spend else {}
        return self.event(who, ts=when.isoformat(), event=order, **spend), Message((who,), version=version)

    def order_row(self, version, *more_identities):
        who, when, _ = self.sales[version.key]
        row = {**cells(who, *more_identities), "order_no": version.key, "amount": version.amount, "time": when,
               "updated": self.moment(), **({} if version.spend is None else {"spend": version.spend})}
        return row, Message((who, *more_identities), version=version)

    def baskets(self, buyers):
        """New orders of the web shop. Returns their numbers, and the messages."""
        versions = [self.sale(who, None)._replace(lines=self.rng.sample(range(100, 600), 4)) for who in buyers]
        return [v.key for v in versions], [m for v in versions for m in self.shop.sell(v, self.sales[v.key])]

    def note_baskets(self, summary, keys):
        versions = [Version(key, amount, None, items) for key in keys for amount, items in [self.shop.amounts(key)]]
        return self.note_import(summary, [(None, Message((self.sales[v.key].who,), version=v)) for v in versions])

    def shop_changes(self, keys, messages):
        self.rng.shuffle(messages)
        return self.note_baskets(self.shop.deliver(messages), keys)

    def member_row(self, ids):
        birth, balance = self.birth(), self.rng.randrange(1, 9000)
        return ({**cells(*ids), "birth": birth, "balance": balance, "sms": "yes"},
                Message(ids, birth=birth, opening=balance, consent=(date.min, "agrees")))

    def no(self, who, **more):
        return Message((who,), consent=(self.model.today, "no"), **more)

    def yes(self):
        return {"marketing.sms": {"given": True, "at": self.moment().isoformat()}}

    def join(self, customers):
        pairs = []
        for ids in customers:
            birth, guide = self.birth(), self.rng.choice(("g1", "g2", "g3"))
            pairs.append((self.event(*ids, traits={"birth": str(birth), "guide": guide}, consent=self.yes()),
                          Message(ids, birth=birth, guide=guide, consent=(self.model.today, "agrees"))))
        self.send(pairs)
        return customers

    def join_reserved(self, *namespaces):
        customers = self.join([self.newcomer(namespace) for namespace in namespaces])
        self.reserved.update(*customers)
        return customers

    def opt_out_at_desk(self, who):
        self.cluster.adjust(who, opt_out=["marketing.sms"])
        self.model.journal.append(self.no(who))

    def enrol(self, phone, *opt_in):
        yes = (self.model.today, "agrees") if opt_in and not self.model.person(phone) else None
        body = {"key": phone, "request_id": f"e{next(self.numbers)}", "opt_in": opt_in}
        self.cluster.call("guide", "people/enrol", body)
        self.model.journal.append(Message((phone,), enrolled_by="g1", consent=yes))

    def repeat_welcome(self, who):
        """As a gateway does that has missed the answer."""
        person, = self.cluster.read([who], "history(step, 200)")
        gift, = (step for step in person["history"]["step"]["items"] if step["key"] == "welcome/gift/ever")
        copy = {"one_id": person["one_id"], "source": "automation", "counters": {"points": 100},
                "event": {"name": "step", **gift["fields"]}}
        self.test.assertEqual(self.cluster.stream([copy], "--no-undo")["duplicates"], 1, "the copy of a step")

    def erase(self, identities):
        self.erased[self.cluster.json("erase", identities[0], "--yes", *PATIENT)["one_id"]] = identities
        self.model.erase(identities)

    def keep_open(self, batch):
        self.open_imports[batch] = self.model.today + timedelta(UNDO_DAYS - 1)
        return batch

    def undo(self, batch):
        preview = self.cluster.json("import", "undo", batch, "--opt-outs", "remove", "--yes", *PATIENT)["preview"]
        del self.open_imports[batch]
        self.model.undo(batch)
        return preview

    def perhaps_undo(self, batch):
        if self.rng.random() < 0.5:
            self.keep_open(batch)
            yield
            self.undo(batch)
        yield

    # --- stories ---

    def shopping(self):
        """Orders in the app, paid partly with points. One member wants to spend a point too many."""
        greedy, *buyers = (person.who for person in self.some(9))
        most, *balances = (max(0, points) for points in self.cluster.points(greedy, *buyers))
        refused = self.cluster.stream([self.event(greedy, spend={"points": most + 1})], "--no-undo")
        self.test.assertEqual(refused["short"], 1)
        self.send([self.order_event(self.sale(who, self.rng.choice((points, points // 2))))
                   for who, points in zip(buyers, balances, strict=True)])
        yield

    def refunds(self):
        cancelled, *returned = self.standing(4)
        pairs = [self.order_event(Version(cancelled.key, None, None))]
        for order in returned:
            who, amount = self.sales[order.key].who, self.rng.randint(1, 40)
            refund = {"name": "order", "order_no": order.key, "refund": f"R{next(self.numbers)}", "amount": amount}
            pairs.append((self.event(who, event=refund), Message((who,), refund=Refund(order.key, amount))))
        self.send(pairs)
        yield

    def corrections(self, n):
        """New amounts for orders that were paid with points, by a system that knows nothing of points."""
        return [Version(order.key, self.rng.randrange(200, 1200), None)
                for order in self.standing(n, lambda order: order.spend)]

    def evening_file(self):
        card, phone = self.newcomer()
        rows = [*map(self.order_row, self.corrections(4)), self.order_row(self.sale(card, None), phone)]
        yield from self.perhaps_undo(self.table(rows))

    def till_file(self):
        """The till has taken the points already, whatever the balance is here."""
        rows = [self.order_row(self.sale(person.who, self.rng.choice((None, 50, 3000)))) for person in self.some(5)]
        yield from self.perhaps_undo(self.table(rows))

    def database(self):
        canal, messages = binlog.Canal(), []
        pairs = [self.order_row(v) for v in (*self.corrections(3), self.sale(self.newcomer()[0], None))]
        for row, _ in pairs[:-1]:
            messages += canal.update(ORDERS, row["updated"], {**row, "amount": 1}, amount=row["amount"])
        messages += canal.insert(ORDERS, self.moment(), pairs[-1][0])
        summary = self.cluster.json("import", "-", "--envelope", "canal", "--table", "orders", "--news", "--map",
                                    self.cluster.mapping(ORDERS.columns), *PATIENT, data=lines(messages))
        yield from self.perhaps_undo(self.note_import(summary, pairs))

    def web_shop(self):
        """Orders come from two files and from two tables. Then items are deleted and amounts change."""
        def of_unerased():
            return [key for key in exported + streamed if any(m.version and m.version.key == key
                                                              for m in self.model.journal)]

        def repriced(keys):
            return [m for key in keys for m in self.shop.reprice(key, self.rng.randrange(200, 1200))]

        def shortened(keys):
            return [m for key in keys for m in self.shop.drop_item(key)]

        buyers, began = [person.who for person in self.some(6)], self.model.today
        (exported, _), (streamed, messages) = self.baskets(buyers[:3]), self.baskets(buyers[3:])
        self.note_baskets(self.shop.import_export(exported), exported)
        self.shop_changes(streamed, messages)
        yield
        keys = of_unerased()  # after a week, an item waits for its order's next change
        self.shop_changes(keys, shortened(keys) + repriced(keys * ((self.model.today - began).days >= 7)))
        yield
        keys = of_unerased()
        self.shop_changes(keys, repriced(keys))
        yield
        keys = of_unerased()
        yield from self.perhaps_undo(self.shop_changes(keys, shortened(keys) + repriced(keys)))

    def shop_profile(self):
        """The web shop corrects a birthday. Its row still names a guide who has left."""
        (card, _), = self.join_reserved("member")
        yield
        row, birth = {**cells(card), "birth": date(1980, 1, 1), "guide": "left"}, self.birth()
        summary = self.shop.deliver(self.shop.canal.update(MEMBERS, self.moment(), row, birth=birth), "members")
        self.note_import(summary, [(row, Message((card,), birth=birth))])
        yield

    def old_shop(self):
        """Its members and its orders are history. Two members have joined here meanwhile, and have their gift."""
        known = self.join_reserved("member", "member")
        yield
        rows = [self.member_row(ids) for ids in (*known, *(self.newcomer() for _ in range(4)))]
        rows[-1][0]["growth"] = rows[-1][1].growth = 5000
        self.reserved.update(*(entry.ids for _, entry in rows))
        preview = self.cluster.ctl(*self.cluster.import_words([row for row, _ in rows]), "--preview").stdout
        self.test.assertRegex(preview, "automations: these rows are news.* welcome")
        self.cluster.automation("pause", "letter")
        first = self.table(rows, "--backfill")
        self.cluster.automation("resume", "letter")
        yield from self.perhaps_undo(first)
        self.table(rows, "--backfill")
        yield
        yield from self.old_orders([entry.ids[0] for _, entry in rows[1:4]])

    def old_orders(self, buyers):
        """The file comes twice, and the first import is undone."""
        rows = [self.order_row(self.sale(who, None, days_ago=400)._replace(amount=2000)) for who in buyers]
        first, second = (self.table(rows, "--backfill") for _ in range(2))
        self.undo(self.keep_open(first))
        self.model.leave_out(second)
        yield

    def wrong_list(self):
        """Its people are welcomed, the receiver reports that, and a guide meets one of them."""
        phones = [self.phone() for _ in range(8)]
        self.reserved.update(phones)
        batch = self.keep_open(self.table([self.member_row((phone,)) for phone in phones]))
        yield
        report = {"name": "message", "template": "greet"}
        self.cluster.events([{"one_id": one_id, "event": report} for one_id in self.cluster.one_ids(phones)],
                            deadline=("--no-undo", *PATIENT))
        self.enrol(phones[0])
        yield
        self.undo(batch)
        yield

    def wrong_amount(self):
        """It makes a member a VIP. The undo takes the gift back."""
        def is_plain(person):
            """The preview also counts a gift of the minute before, if its condition has ended for another reason."""
            recent = {s.automation for s in person.steps() if s.adds and s.day == self.model.today} & AUTOMATIONS.keys()
            return (all(step.automation != "vip" for step in person.steps())
                    and all(self.model.matches(name, person) for name in recent))

        plain, = self.some(1, is_plain)
        batch = self.keep_open(self.table([self.order_row(self.sale(plain.who, None)._replace(amount=99999))]))
        self.cluster.outcome(plain.who, "vip/gift/ever")
        self.model.record(plain, self.model.due("vip", self.model.person(plain.who)))
        self.test.assertEqual(self.undo(batch).get("gifts", {"points": 0})["points"], 0)
        self.test.assertEqual(self.cluster.outcome(plain.who, "vip/gift/ever"), "taken_back")
        yield

    def wrong_merge(self):
        """An import joins strangers. One calls the desk; another opts out by the One-ID that they share."""
        anna, ben, chen, dai = self.join_reserved("member", "tmall", "member", "tmall")
        yield
        batch = self.keep_open(self.table([(cells(*ids), Message(ids))
                                           for ids in ((anna[0], ben[0]), (chen[0], dai[0]))]))
        yield
        self.cluster.adjust(ben[1], counters={"points": 20})
        self.opt_out_at_desk(ben[1])
        self.cluster.adjust(self.cluster.one_ids(dai)[0], opt_out=["marketing.sms"])
        self.model.journal += [Message(ben[1:], points=20), self.no(chen[0]), self.no(dai[0])]
        yield
        self.undo(batch)
        yield

    def merge(self):
        (a, _), (b, _) = self.join_reserved("member", "tmall")
        yield
        self.repeat_welcome(a)
        self.send([(self.event(a, b), Message((a, b)))])
        yield
        self.cluster.ctl("unlink", a, b, "--yes", *PATIENT)
        self.model.unlink(a, b)
        yield

    def desk(self):
        """A slip of two zeros is corrected at once. One member opts out, and another agrees again."""
        lucky, tired, back = self.some(3, lambda person: person.points() >= 0)
        for points in (10000, -9900):
            self.cluster.adjust(lucky.who, counters={"points": points})
        self.model.journal.append(Message((lucky.who,), points=100))
        self.opt_out_at_desk(self.rng.choice(tired.identities))
        self.send([(self.event(back.who, consent=self.yes()),
                    Message((back.who,), consent=(self.model.today, "agrees")))])
        yield

    def bad_row(self):
        """The row is refused for its amount. Its opt-out counts."""
        leaver, buyer = self.some(2, lambda person: person.consents())
        row, _ = self.order_row(self.sale(leaver.who, None))
        pairs = [self.order_row(self.sale(buyer.who, None)),
                 ({**row, "amount": "12..5", "stop": "yes"}, self.no(leaver.who))]
        summary = self.cluster.table([row for row, _ in pairs], check=False)
        self.test.assertEqual(summary["rejected"], 1)
        self.note_import(summary, pairs)
        yield

    def number_given_up(self):
        (card, _), = self.join_reserved("member")
        yield
        self.send([(self.event(card, current={"phone": None}), Message((card,), gives_up_phone=True))])
        yield

    def guides(self):
        """A guide enrols a customer who agrees to messages, and claims a member who has refused them."""
        self.enrol(self.phone(), "marketing.sms")
        member = self.phone()
        self.reserved.add(member)
        self.send([(self.event(member, consent={"marketing.sms": False}), self.no(member))])
        yield
        self.enrol(member, "marketing.sms")
        self.cluster.call("guide", "people/claim", {"key": member})
        self.model.journal.append(Message((member,), guide="g1"))
        old, new = self.rng.sample(("g1", "g2", "g3"), 2)
        job = {"expr": f"guide = {old}", "job": f"handover-{next(self.numbers)}", "set": {"guide": new}}
        self.cluster.call("desk", "segments/update", job)
        self.model.journal += [Message((p.who,), guide=new) for p in self.model.people() if p.guide() == old]
        yield

    def erasure(self):
        """One member asks for it. So do two whose imported phone and address were displaced, in either order.

        The web shop's orders of these two are still held.
        """
        self.erase(self.some(1, self.is_free)[0].identities)
        one = (*self.newcomer(), self.phone(), self.phone())
        other = [who.replace("card", "pass").replace("+86139", "+86138") for who in one]
        for (card, phone, *phones), order in (one, list), (other, reversed):
            first, second = (f"email:box{next(self.numbers)}@example.com" for _ in range(2))
            later = [second, *phones]
            self.cluster.stream([message(card, phone), message(phone, first)])
            self.shop.deliver(self.baskets([card])[1])
            self.cluster.stream([message(card, who) for who in order(later)], "--no-undo")
            self.erase([card, phone, first, *later])
        yield

    def list_with_erased(self):
        """An old list has an erased buyer with unknown cards and phones. Several rows reach several shards."""
        buyer, = self.join([self.newcomer("tmall")])
        self.erase(buyer)
        rows = [self.member_row((buyer[0], *self.newcomer()))[0] for _ in range(12)]
        summary = self.cluster.table(rows, "--backfill", accept={"shared_identity tmall": "yes"})
        self.test.assertEqual(summary["erased"], len(rows), "she stays out")
        yield

    def wider_audience(self):
        """Each edit reaches at least one more buyer. Only an operator's plain edit lets them enter."""
        for way in self.rng.sample(("analyst", "leave out", "plain"), 3):
            self.model.vip_from -= 100
            self.send([self.order_event(self.sale(self.newcomer()[0], 0)._replace(amount=self.model.vip_from))])
            condition = vips(self.model.vip_from)
            if way == "analyst":
                self.cluster.call("analyst", "segments/vips", {"expr": condition}, "PUT")
            else:
                choice = "--let-in" if way == "plain" else "--leave-out"
                self.cluster.ctl("segment", "define", "vips", condition, choice, *PATIENT)
            if way != "plain":
                self.model.leave_out()
            yield

    def crowd(self):
        """The balances of a long list race with its gifts. An automation is defined for them, and all is undone."""
        c, rich = self.cluster, "points = 1000000"
        summary = c.table([{"phone": f"137{i:08}", "balance": 1000000} for i in range(CROWD)])
        self.test.assertEqual(c.count(rich), CROWD)
        definition = json.dumps({"when": rich, "steps": [GIFT]})
        self.test.assertEqual(c.ctl("automation", "define", "rich", "-", *PATIENT, data=definition).stderr, "")
        c.automation("drop", "rich")
        self.undo(self.keep_open(summary["import"]["id"]))
        yield

    def flood(self):
        """A tag goes to too many. The brake stops its gift, and the operator leaves the others out."""
        c, name, people = self.cluster, f"promo{next(self.numbers)}", self.some(BRAKE + 4, self.is_free)
        c.call("marketer", f"automations/{name}",
               {"when": f"tag({name})", "from": "now", "brake": f"{BRAKE}/d", "budget": {"points": 1000},
                "steps": [{"name": "gift", "add": {"points": 7}}]}, "PUT")
        self.send([(self.event(p.who, tags=[name]), Message((p.who,))) for p in people])
        c.wait(lambda: c.state(name)["state"] == "paused" or c.records(name) > BRAKE, "the brake holds")
        c.automation("resume", name, "--leave-out")
        views = c.views([p.who for p in people])
        lucky = [p for p in people if (f"{name}/gift/ever", "done") in views[p.who]["steps"]]
        self.test.assertEqual(len(lucky), BRAKE)
        for person in people:
            step, outcome, adds = ("gift", "done", {"points": 7}) if person in lucky else ("before", "skipped", {})
            self.model.record(person, Step(name, step, "ever", outcome, self.model.today, adds, True))
        yield

    def all(self):
        return [self.shopping, self.refunds, self.evening_file, self.till_file, self.database, self.old_shop,
                self.wrong_list, self.wrong_amount, self.wrong_merge, self.merge, self.desk, self.bad_row,
                self.number_given_up, self.guides, self.erasure, self.wider_audience, self.flood, self.web_shop,
                self.shop_profile]
