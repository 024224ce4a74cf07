"""A brand's people as a function of its journal of messages, written from the manual.

An undo or an erase filters the journal, and all else is computed anew. Refused spends never enter it. The steps of
automations do, because they depend on when something was true.
"""
import collections
import dataclasses
import datetime

import model_brand_programme

NAMESPACES = ("member", "tmall", "phone", "unionid", "wecom", "openid")  # the strongest first
SMS = {"post": "sms", "consent": "marketing.sms"}
TEXT = {"name": "text", "consent": "marketing.sms",
        "params": {"revenue": "coalesce(sum(order.amount, ever), 0)", "born": "year(birth)"}}
BIRTHDAY_DAYS = BONUS_DAYS = 30
AUTOMATIONS = {
    "welcome": {"when": "has(phone)", "once": "ever", "steps": [
        {"name": "gift", "add": {"points": 100}}, {"name": "greet", "wait": "1d", **SMS},
        {**TEXT, "post": "tencent_sms", "template": "1"}]},
    "vip": {"when": "segment(vips)", "once": "ever", "steps": [{"name": "gift", "add": {"points": 500}}]},
    "birthday": {"when": f"since_anniversary(birth) <= {BIRTHDAY_DAYS}", "once": "day", "rest": "300d", "steps": [
        {"name": "gift", "add": {"bonus": 200}, "last_day": f"{BONUS_DAYS}d"}]},
    "letter": {"when": "consent(marketing.sms)", "once": "month", "steps": [
        {**TEXT, "post": "aliyun_sms", "template": "SMS_2"}, {"name": "send", **SMS}]},
}
PERIODS = {"ever": "ever", "month": "%Y-%m", "day": "%Y-%m-%d"}

# `amount` None: a void. `lines` are amounts. `spend` or `lines` None: it keeps those of the other versions.
Version = collections.namedtuple("Version", "key amount spend lines", defaults=[None])
Refund = collections.namedtuple("Refund", "key amount")
Step = collections.namedtuple("Step", "automation name period outcome day adds ends")
Text = collections.namedtuple("Text", "provider to template values code")  # a request; `code` None: accepted
Provider = collections.namedtuple("Provider", "prefix refusal")
PROVIDERS = {"aliyun_sms": Provider("", "isv.MOBILE_NUMBER_ILLEGAL"),
             "tencent_sms": Provider("+86", "InvalidParameterValue.IncorrectPhoneNumber")}


def number_for(provider, phone):
    return phone.replace("phone:+86", PROVIDERS[provider].prefix)


def key_of(step):
    return f"{step.automation}/{step.name}/{step.period}"


def by_strength(identities):
    return sorted(identities, key=lambda who: (NAMESPACES.index(who.split(":")[0]), who))


@dataclasses.dataclass
class Message:
    """It links its identities, and its data lies under the first."""

    ids: tuple
    batch: str = None  # its import
    is_passive: bool = False  # it keeps no identity through an undo
    points: int = 0
    opening: int = None
    growth: int = None
    version: Version = None
    refund: Refund = None
    consent: tuple = None  # the day, and "no" or "agrees". Of one day the no wins
    birth: datetime.date = None
    guide: str = None
    enrolled_by: str = None
    gives_up_phone: bool = False
    step: Step = None
    stars: int = None  # of a service
    given: model_brand_programme.Given = None
    card: datetime.date = None  # the day on which a paid level was bought
    coupon: model_brand_programme.Coupon = None
    task: str = None
    finished_task: str = None


class Person:
    def __init__(self, identities, messages):
        self.identities, self.messages = by_strength(identities), messages
        self.who, self.records = self.identities[0], {}
        for step in self.all("step"):
            self.add_step(step)

    def add_step(self, step):
        """Merged people have each step once: done if either had it done, and on the earlier day."""
        if other := self.records.get(key_of(step)):
            step = (other if other.outcome == "done" else step)._replace(day=min(step.day, other.day))
        self.records[key_of(step)] = step

    def all(self, part):
        return [getattr(m, part) for m in self.messages if getattr(m, part) is not None]

    def phones(self):
        return [who for who in self.identities if who.startswith("phone:")]

    def current_phone(self):
        """The one that came last."""
        phones = list(dict.fromkeys(who for m in self.messages for who in m.ids if who.startswith("phone:")))
        return phones[-1] if phones and not any(self.all("gives_up_phone")) else None

    def open_tasks(self):
        return set(self.all("task")) - set(self.all("finished_task"))

    def orders(self):
        """The standing ones, less their refunds, which give their share of a spend back."""
        newest = {v.key: v.amount for v in self.all("version")}
        spends = {v.key: v.spend for v in self.all("version") if v.spend is not None}
        lines = {v.key: v.lines for v in self.all("version") if v.lines is not None}
        return [Version(key, amount - back, spend - spend * back // amount, lines.get(key, ()))
                for key, amount in newest.items() if amount is not None
                for spend, back in [(spends.get(key, 0), sum(r.amount for r in self.all("refund") if r.key == key))]]

    def revenue(self):
        return sum(order.amount for order in self.orders())

    def lines(self):
        return sum(len(order.lines) for order in self.orders())

    def steps(self):
        return self.records.values()

    def points(self):
        """With the pending ones. Each yuan earns one."""
        opened = {m.ids[0]: m.opening for m in reversed(self.messages) if m.opening is not None}
        gifts = sum(step.adds.get("points", 0) for step in self.steps())
        spent = sum(order.spend for order in self.orders())
        return sum(opened.values()) + self.revenue() + gifts + sum(self.all("points")) - spent

    def bonus(self, today):
        return sum(step.adds.get("bonus", 0) for step in self.steps() if (today - step.day).days <= BONUS_DAYS)

    def consents(self):
        return max(self.all("consent"), default=(None, "no"))[1] == "agrees"

    def guide(self):
        """An enrolment counts only for a person whom nothing has named before."""
        first = next(m for m in self.messages if not m.is_passive)
        return [first.enrolled_by, *self.all("guide")][-1]

    def has_had_birthday(self, today):
        return any(0 <= (today - birth.replace(year=year)).days <= BIRTHDAY_DAYS
                   for birth in self.all("birth")[-1:] for year in (today.year - 1, today.year))

    def view(self, brand):
        return {"identities": self.identities, "points": self.points(), "bonus": self.bonus(brand.today),
                "revenue": self.revenue(), "lines": self.lines(), "consents": self.consents(), "guide": self.guide(),
                "paid": self.revenue(), "entries": self.revenue(), **model_brand_programme.view(self, brand),
                "finished_tasks": len(self.all("finished_task")),
                "steps": sorted((key_of(step), step.outcome) for step in self.steps())}


class Brand:
    def __init__(self, today):
        self.today, self.vip_from, self.journal = today, 1500, []
        self.sales = {}  # by the order's number
        self.level_steps = {"silver": 1000, "gold": 3000}
        self.dead_phones = set()  # providers refuse them
        self.posted_before = set()  # the identity and the key of each post whose record the person has lost
        self.lost_gifts = []  # each message whose gift an undo has taken back, and its former step
        self.texts = collections.Counter()  # all requests to providers

    def people(self):
        groups = {}
        for ids in {m.ids for m in self.journal}:
            group = frozenset(ids).union(*(groups.get(who, ()) for who in ids))
            groups.update(dict.fromkeys(group, group))
        messages = collections.defaultdict(list)
        for m in self.journal:
            messages[groups[m.ids[0]]].append(m)
        return [Person(*both) for both in messages.items()]

    def person(self, who):
        return next((p for p in self.people() if who in p.identities), None)

    def matches(self, name, person):
        return {"welcome": person.phones, "vip": lambda: person.revenue() >= self.vip_from or person.all("growth"),
                "birthday": lambda: person.has_had_birthday(self.today), "letter": person.consents}[name]()

    def period(self, name):
        return self.today.strftime(PERIODS[AUTOMATIONS[name]["once"]])

    def open_run(self, name, person):
        own = [step for step in person.steps() if step.automation == name]
        newest = max((step.period for step in own), default=None)
        run = [step for step in own if step.period == newest]
        return [] if any(step.ends for step in run) else run

    def may_enter(self, name, person):
        rest = int(AUTOMATIONS[name].get("rest", "0d")[:-1])
        return self.matches(name, person) and not self.open_run(name, person) and all(
            step.period != self.period(name) and (self.today - step.day).days >= rest
            for step in person.steps() if step.automation == name)

    def due(self, name, person):
        run, steps = self.open_run(name, person), AUTOMATIONS[name]["steps"]
        step = steps[len(run)]
        if run and (self.today - max(s.day for s in run)).days < int(step.get("wait", "0d")[:-1]):
            return None
        if not run and not self.may_enter(name, person):
            return None
        due = Step(name, step["name"], run[0].period if run else self.period(name), "done", self.today,
                   step.get("add", {}), step is steps[-1])
        is_repeat = any((who, key_of(due)) in self.posted_before for who in person.identities)
        return due._replace(outcome="skipped") if is_repeat or "consent" in step and not person.consents() else due

    def send_text(self, name, person):
        """Returns the outcome."""
        step, = (step for step in AUTOMATIONS[name]["steps"] if "template" in step)
        provider, phone, births = step["post"], person.current_phone(), person.all("birth")
        if not phone or not births:
            return "skipped"
        code = PROVIDERS[provider].refusal if phone in self.dead_phones else None
        values = str(person.revenue()), str(births[-1].year)
        self.texts[Text(provider, number_for(provider, phone), step["template"], values, code)] += 1
        return "skipped" if code else "done"

    def record(self, person, step, batch=None):
        person.add_step(step)
        self.journal.append(Message((person.who,), batch, is_passive=True, step=step))

    def mark(self, person, name, mark, batch=None):
        self.record(person, Step(name, mark, self.period(name), "skipped", self.today, {}, True), batch)

    def leave_out(self, batch=None):
        for person in self.people():
            for name in AUTOMATIONS:
                if self.may_enter(name, person):
                    self.mark(person, name, "before", batch)

    def take_steps(self):
        """Returns the posts to the plain webhook, each as its key and its identities."""
        posts = set()
        for person in self.people():
            hidden = person.phones() if any(person.all("gives_up_phone")) else []
            for name in AUTOMATIONS:
                while step := self.due(name, person):
                    if step.outcome == "done" and step.name == TEXT["name"]:
                        step = step._replace(outcome=self.send_text(name, person))
                    elif step.outcome == "done" and not step.adds:
                        posts.add((key_of(step), *sorted(set(person.identities).difference(hidden))))
                    self.record(person, step)
        return posts

    def part(self, journal):
        """No side gets a message again. The stories link only people who have had the same messages."""
        before, self.journal = {who: p for p in self.people() for who in p.identities}, journal
        self.posted_before |= {(p.who, key_of(step)) for p in self.people() for step in before[p.who].steps()
                               if step.name == TEXT["name"] and step.outcome == "done" and step not in p.steps()}

    def has_cause(self, gift):
        person, name = self.person(gift.ids[0]), gift.step.automation
        return person and (person.has_had_birthday(gift.step.day) if name == "birthday" else self.matches(name, person))

    def return_gifts(self, is_returned):
        """A gift may return once it has a cause again. That depends on which events make the shard look."""
        for gift, step in list(self.lost_gifts):
            if self.has_cause(gift) and is_returned(gift.ids[0], key_of(step)):
                self.lost_gifts.remove((gift, step))
                gift.step = step

    def undo(self, batch):
        rest = [m for m in self.journal if m.batch != batch]
        named = {who for m in rest if not m.is_passive for who in m.ids}
        began = next((i for i, m in enumerate(self.journal) if m.batch == batch), len(self.journal))
        gifts = [m for m in self.journal[began:] if m.step and m.step.adds and m.step.automation in AUTOMATIONS
                 and m.ids[0] in named and self.has_cause(m)]
        self.part([m for m in rest if m.ids[0] in named])
        for gift in gifts:
            if not self.has_cause(gift):
                self.lost_gifts.append((gift, gift.step))
                gift.step = gift.step._replace(outcome="taken_back", adds={}, ends=True)
        for person in self.people():
            for name in AUTOMATIONS:
                if self.open_run(name, person) and not self.matches(name, person):
                    self.mark(person, name, "exit")

    def unlink(self, a, b):
        self.part([m for m in self.journal if set(m.ids) != {a, b}])

    def change_phone(self, who, new):
        """The old one is freed, so no message has named it."""
        old = self.person(who).current_phone()
        for m in self.journal:
            m.ids = tuple(new if named == old else named for named in m.ids)

    def erase(self, identities):
        self.journal = [m for m in self.journal if m.ids[0] not in identities]
