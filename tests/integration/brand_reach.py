"""The stories of a brand's year about providers, the till, the member centre and WeCom. See brand_stories.py."""
from datetime import date
from urllib.parse import quote

from brand import EMPTY_ACCOUNT, REVENUE
from brand_programme import ProgrammeStories
from model_brand import PROVIDERS, Message, Step, number_for
from model_brand_programme import level

MOVER, HEIR = "member:guestmover", "member:guestheir"
NUMBERS = [f"phone:+861340000000{i}" for i in range(3)]  # the mover's, in turn


class ReachStories(ProgrammeStories):
    def dead_number(self):
        """Both providers refuse it from now on. Another member lacks the birthday that the messages need."""
        card, phone = self.newcomer()
        for name, provider in PROVIDERS.items():
            self.cluster.provider.answer(provider.refusal, to=number_for(name, phone))
        self.model.dead_phones.add(phone)
        self.join([(card, phone)])
        ids = self.newcomer()
        self.send([(self.event(*ids, consent=self.yes()), Message(ids, consent=(self.model.today, "agrees")))])
        yield

    def empty_account(self):
        """The letter pauses at 51 refusals. One of those who wait opts out before the account is topped up."""
        c = self.cluster
        c.provider.answer(EMPTY_ACCOUNT)
        (card, _), *_ = self.join([self.newcomer() for _ in range(53)])
        c.wait(lambda: c.state("letter")["state"] == "paused", "the empty account pauses the letter")
        self.opt_out_at_desk(card)
        c.wait(lambda: c.total("count(step where outcome = unknown)") == 0, "no message is under way")
        c.provider.answer(None)
        c.automation("resume", "letter")
        yield

    def new_number(self):
        """Later messages go only to the new one."""
        (card, _), = self.join_reserved("member")
        yield
        ids = card, self.phone()
        self.send([(self.event(*ids), Message(ids))])
        yield

    def join_as_guest(self, *ids):
        """No story chooses her, and this draws no random number."""
        self.guests.add(ids[0])
        self.reserved.add(ids[0])
        self.send([(self.event(*ids, traits={"birth": "1985-06-01"}, consent=self.yes()),
                    Message(ids, birth=date(1985, 6, 1), consent=(self.model.today, "agrees")))])

    def change_at_desk(self, phone):
        c, keys = self.cluster, {"key": MOVER, "to": phone}
        token = c.call("li", "people/preview", {"action": "current", **keys}).json["token"]
        c.call("li", "people/current", {**keys, "token": token, "reason": "customer_request"})
        self.model.change_phone(MOVER, phone)

    def moved_number(self):
        """The desk changes a member's phone, and the old one gets a new owner. Each gets her own texts."""
        self.join_as_guest(MOVER, NUMBERS[0])
        yield
        self.change_at_desk(NUMBERS[1])
        self.join_as_guest(HEIR, NUMBERS[0])
        yield

    def checkout(self):
        """The till asks for a point too many, then for all, and repeats that call."""
        c, path = self.cluster, "events?fields=" + quote(f"points,level,{REVENUE}")
        for who in [person.who for person in self.some(3)]:
            balance, = c.points(who)
            order = self.sale(who, max(0, balance))
            greedy, _ = self.order_event(order._replace(spend=order.spend + 1))
            refused = c.call("till", path, greedy).json
            self.test.assertEqual(
                (refused["refusals"][0]["code"], refused["profile"].get("counters", {}).get("points", 0),
                 refused.get("record")), ("short", balance, None))
            event, entry = self.order_event(order)
            self.model.journal.append(entry)
            buyer = self.model.person(who)
            for result in "accepted", "duplicates":
                answer = c.call("till", path, event).json
                profile, record = answer["profile"], answer["record"]
                self.test.assertEqual(
                    (answer[result], profile.get("level") or "none", profile["measures"][REVENUE], record["key"],
                     record["counters"]["points"], record.get("spend", {}).get("points", 0)),
                    (1, level(buyer, self.model), buyer.revenue(), order.key, order.amount, order.spend))
        yield

    def member_centre(self):
        """Each member reads her own points. An erased identity and a former phone show nobody."""
        strangers = [identities[0] for identities in self.erased.values()]
        for person in self.model.people():
            strangers += [phone for phone in person.phones() if phone != person.current_phone()]
            own = self.cluster.as_member(person.who, "me", None, "GET").json
            self.test.assertEqual(
                (own.get("counters", {}).get("points", 0) + (own["measures"]["pending(points)"] or 0),
                 own.get("level") or "none"), (person.points(), level(person, self.model)), person.who)
        for who in strangers:
            self.test.assertEqual(self.cluster.as_member(who, "me", None, "GET", refusal=404).status, 404, who)
        yield

    def tasks(self):
        """Customers get a task. Later g1 finishes it for up to three who are hers by then, and presses twice."""
        name, keys = f"call{next(self.numbers)}", [person.who for person in self.some(15)]
        self.send([(self.event(who, tags=[f"task:{name}"]), Message((who,), task=name)) for who in keys])
        yield
        for person in self.some(3, lambda person: person.guide() == "g1" and name in person.open_tasks()):
            who = next(who for who in keys if who in person.identities)
            bodies = [{"key": who, "task": name, "request_id": f"t{next(self.numbers)}"} for _ in range(2)]
            self.test.assertEqual([self.cluster.call("guide", "people/adjust", body, refusal=409).status
                                   for body in bodies], [200, 409])
            self.model.journal.append(Message((who,), finished_task=name))
        yield

    def full_of_tags(self):
        """A member reaches the limit of tags. A step with a tag is skipped, and gives her no points."""
        c, who = self.cluster, next(filter(self.is_free, self.model.people())).who
        self.send([(self.event(who, tags=["hoarder"]), Message((who,)))])
        room = 200 - len(c.json("get", who)["tags"])
        self.send([(self.event(who, tags=[f"old{i}" for i in range(room)]), Message((who,)))])
        c.define("hoard", "tag(hoarder)", [{"name": "gift", "add": {"points": 7}, "tag": ["thanked"]}])
        c.wait(lambda: c.automation("show", "hoard")["steps"][0]["skipped"] == 1, "the step is skipped")
        self.test.assertEqual(c.count("tag(thanked)"), 0)
        self.model.record(self.model.person(who),
                          Step("hoard", "gift", "ever", "skipped", self.model.today, {}, True))
        yield

    def friend(self):
        """A chat links a member, who gets that guide. After her erase, the same chat does not bring her back."""
        c, number = self.cluster, f"{next(self.numbers):05}"
        card, unionid, contact = ids = f"member:card{number}", f"unionid:union{number}", f"wecom:contact{number}"
        chat = {"external_userid": f"contact{number}"}
        self.reserved.update(ids)
        self.send([(self.event(card, unionid), Message((card, unionid)))])
        yield
        c.wecom.befriend(f"contact{number}", "g1", f"union{number}", since=int(c.seconds()) - 60)
        self.test.assertEqual([c.call("g1", "wecom/contact", chat).json["one_id"]], c.one_ids([card]))
        self.model.journal.append(Message((unionid, contact), guide="g1"))
        yield
        self.test.assertEqual(c.read([card], "tag(wecom_friend)")[0]["measures"], {"tag(wecom_friend)": True})
        self.erase(ids)
        yield
        self.test.assertEqual(c.call("g1", "wecom/contact", chat, refusal=404).status, 404)
        yield

    def all(self):
        return [*super().all(), self.checkout, self.member_centre, self.tasks]

    def rare(self):
        return [self.crowd, self.dead_number, self.empty_account, self.new_number, self.friend, self.new_guide]
