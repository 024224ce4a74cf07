"""Walks each person through the tree of a campaign, and adds up its results. It is written from the manual.

Only chance comes from outside: the lots that follow from One-IDs, the providers' answers, and the messages that a
kill has cut short.
"""
import collections
import dataclasses
import datetime

WINDOW_DAYS = 3
COUPONS = {"off20": 20, "off30": 30}
Channel = collections.namedtuple("Channel", "provider prefix price dead unsubscribed slow_down refused")
CHANNELS = {
    "ali": Channel("aliyun_sms", "", 0.045, "isv.MOBILE_NUMBER_ILLEGAL", "isv.CUSTOMER_REFUSED",
                   "Throttling.User", "isv.PARAM_LENGTH_LIMIT"),
    "ten": Channel("tencent_sms", "+86", 0.05, "InvalidParameterValue.IncorrectPhoneNumber",
                   "FailedOperation.PhoneNumberInBlacklist", "RequestLimitExceeded", "LimitExceeded.DailyLimit")}
LOST = ("drop", "garbage", "http500", "hang")  # the message has left, and its answer is lost
STATES = ("unknown", "sent", "failed", "delivered")  # of a message, which only moves to the right

Template = collections.namedtuple("Template", "channel code parts")
Order = collections.namedtuple("Order", "day is_late amount coupon")  # late: after that day's steps
Coupon = collections.namedtuple("Coupon", "flow kind")


def is_mobile(phone):
    return phone.startswith("+861")


def is_landline(phone):
    return phone.startswith("+86") and not is_mobile(phone)


def lists_of(step):
    if "variants" in step:
        return {name: variant["steps"] for name, variant in step["variants"].items()}
    return {way: step[way] for way in ("then", "else") if way in step}


def flatten(steps):
    return [s for step in steps for s in (step, *(s for inner in lists_of(step).values() for s in flatten(inner)))]


@dataclasses.dataclass
class Flow:
    """A campaign or an automation. Its audience is the tag of its name, and it gives the counter of its name."""

    name: str
    kind: str
    definition: dict = None
    templates: dict = dataclasses.field(default_factory=dict)  # by the step's name

    def conditions(self):
        return {
            "count(order, 2d) >= 1": lambda person, run, today: any((today - o.day).days < 2 for o in person.orders),
            "tag(club)": lambda person, run, today: "club" in person.tags,
            f"{self.name} >= 10": lambda person, run, today: run.points >= 10,
            f"count(message where {self.kind} = {self.name} and state = failed, 30d) = 0":
                lambda person, run, today: "failed" not in run.messages.values()}

    def lots(self):
        steps = (step["name"] for step in flatten(self.definition["steps"]) if "variants" in step)
        return {None: f'bucket("automation/{self.name}")',
                **{name: f'bucket("automation/{self.name}/{name}")' for name in steps}}


@dataclasses.dataclass
class Run:
    is_control: bool
    entered: datetime.date
    last_day: datetime.date
    ahead: list
    points: int = 0
    records: dict = dataclasses.field(default_factory=lambda: {"entry": ("skipped", None)})  # outcome and reason
    messages: dict = dataclasses.field(default_factory=dict)  # the state of each step's; None: it has no record

    def has_in_window(self, order):
        return (self.entered, False) < (order.day, order.is_late) <= (self.entered + datetime.timedelta(WINDOW_DAYS),
                                                                      False)


@dataclasses.dataclass
class Person:
    member: str
    phones: list  # the oldest first
    tags: set
    consents: bool
    lots: dict = None
    leaves_if_refused: bool = False  # she says no while her message waits for another try
    orders: list = dataclasses.field(default_factory=list)
    coupons: list = dataclasses.field(default_factory=list)
    runs: dict = dataclasses.field(default_factory=dict)

    def phone(self):
        return next((phone for phone in reversed(self.phones) if not is_landline(phone)), None)

    def number(self, channel):
        return self.phone().replace("+86", CHANNELS[channel].prefix)

    def view(self):
        return {"steps": sorted((name, step, *record, "control" if run.is_control else "treated")
                                for name, run in self.runs.items() for step, record in run.records.items()),
                "messages": sorted((name, step, state) for name, run in self.runs.items()
                                   for step, state in run.messages.items() if state),
                "counters": {name: run.points for name, run in self.runs.items() if run.points},
                "tags": sorted(self.tags), "coupons": sorted(self.coupons), "consents": self.consents}


class Day:
    """The steps of one day.

    `answers` has the providers' codes by the template's code, the number and the member. The walk takes out those
    that it explains. `cut` has the flow, the step and the member of each message that a kill has left unknown, and
    whether it has got its record.
    """

    def __init__(self, today, answers, cut):
        self.today, self.answers, self.cut = today, answers, cut

    def send(self, flow, step, person, run):
        """Returns the outcome and its reason."""
        template = flow.templates[step]
        if not person.consents:
            return "skipped", "no_consent"
        if not person.phone() or not is_mobile(person.phone()):
            return "skipped", "abroad" if person.phone() else "no_id"
        if run.is_control:
            return "control", None
        channel = CHANNELS[template.channel]
        codes = self.answers.get((template.code, person.number(template.channel), person.member), [])
        while codes and codes[0] in (channel.slow_down, channel.refused):
            if codes.pop(0) == channel.refused and person.leaves_if_refused:
                person.consents = False
                return "skipped", "no_consent"
        code = codes.pop(0) if codes else "no request"
        if (flow.name, step, person.member) in self.cut:
            has_record = self.cut[flow.name, step, person.member] and (code is None or code in LOST)
            run.messages[step] = ("unknown" if code else "sent") if has_record else None
            return "unknown", None
        if code is None or code in LOST:
            run.messages[step] = "unknown" if code else "sent"
            return "unknown" if code else "done", None
        person.consents = code != channel.unsubscribed
        return "skipped", code

    def act(self, flow, step, person, run):
        if "if" in step and not flow.conditions()[step["if"]](person, run, self.today):
            return "skipped", "if" if "send" in step or "coupon" in step else None
        if "send" in step:
            return self.send(flow, step["name"], person, run)
        if run.is_control:
            return "control", None
        run.points += step.get("add", {}).get(flow.name, 0)
        person.tags.update(step.get("tag", ()))
        person.coupons += [Coupon(flow.name, step["coupon"])] if "coupon" in step else []
        return "done", None

    def choose(self, flow, step, person, run):
        if "branch" in step:
            return "then" if flow.conditions()[step["branch"]](person, run, self.today) else "else"
        names = [name for name, variant in step["variants"].items() for _ in range(variant["share"])]
        return names[person.lots[flow.lots()[step["name"]]]]

    def walk(self, flow, person):
        run = person.runs.get(flow.name)
        while run and run.ahead and (self.today - run.last_day).days >= int(run.ahead[0].get("wait", "0d")[:-1]):
            step, *run.ahead = run.ahead
            run.last_day = self.today
            if "exit" in flow.definition and "left" in person.tags:
                run.records["exit"], run.ahead = ("skipped", None), []
            elif lists_of(step):
                way = self.choose(flow, step, person, run)
                run.records[f"{step['name']}.{way}"] = "skipped", None
                run.ahead = lists_of(step)[way] + run.ahead
            else:
                run.records[step["name"]] = self.act(flow, step, person, run)


def enter(flow, people, today):
    for person in people:
        if flow.name in person.tags:
            is_control = person.lots[flow.lots()[None]] < flow.definition["control"]
            person.runs[flow.name] = Run(is_control, today, today, flow.definition["steps"])


def steps_within(steps, mark=None):
    """Each step, and the mark of the choice whose list has it."""
    for step in steps:
        yield step, mark
        for way, inner in lists_of(step).items():
            yield from steps_within(inner, f"{step['name']}.{way}")


def column(run, step, mark, is_ended):
    """The one figure of the step that counts this run."""
    name = step["name"]
    if run.ahead and run.ahead[0]["name"] == name:
        return "stopped" if is_ended else "waiting"
    if any(f"{name}.{way}" in run.records for way in lists_of(step)):
        return "control" if run.is_control else "done"
    if name in run.records:
        return run.records[name][0]
    return "off_path" if mark and mark not in run.records else "not_reached"


def progress(flow, people, is_ended=False):
    runs = [person.runs[flow.name] for person in people if flow.name in person.runs]
    is_running = not is_ended and (flow.kind == "automation" or any(run.ahead for run in runs))
    return {"entered": len(runs), "exited": sum("exit" in run.records for run in runs),
            "state": "running" if is_running else "ended",
            "steps": {step["name"]: dict(collections.Counter(column(run, step, mark, is_ended) for run in runs))
                      for step, mark in steps_within(flow.definition["steps"])}}


def cost(messages):
    """Of pairs of a template and a state. One without a record costs the mean of its step, or else of all steps."""
    known = [(template, template.parts * CHANNELS[template.channel].price) for template, state in messages if state]
    prices, mean = dict(known), sum(price for _, price in known) / max(1, len(known))
    return sum((prices.get(template, mean) for template, _ in messages), 0.0)


def results(flow, people, today):
    """Without intervals and verdicts."""
    def orders(person):
        return list(filter(person.runs[flow.name].has_in_window, person.orders))

    def sales(group):
        return {"people": len(group), "bought": sum(any(o.amount for o in orders(person)) for person in group),
                "sales": sum(order.amount for person in group for order in orders(person))}

    def difference(a, b):
        return sales(a)["sales"] / len(a) - sales(b)["sales"] / len(b) if a and b else None

    def variants(step):
        groups = [[p for p in treated if f"{step['name']}.{name}" in p.runs[flow.name].records]
                  for name in step["variants"]]
        return [sales(group) | {"difference": difference(groups[0], group) if i else None}
                for i, group in enumerate(groups)]

    entered = [person for person in people if flow.name in person.runs]
    control, treated = ([p for p in entered if p.runs[flow.name].is_control == wanted] for wanted in (True, False))
    messages = [(flow.templates[step], state) for p in entered for step, state in p.runs[flow.name].messages.items()]
    states = collections.Counter(state for _, state in messages)
    used = [o.coupon.kind for p in treated for o in orders(p) if o.coupon and o.coupon.flow == flow.name]
    has_receipts, extra = states["delivered"] + states["failed"] > 0, difference(treated, control)
    return {"entered": len(entered), "control": len(control), "sent": len(messages),
            **{state: states[state] if has_receipts else None for state in ("delivered", "failed")},
            "unknown": states["unknown"] + states[None] or None, "cost": cost(messages),
            "bought": sales(treated)["bought"], "sales": sales(treated)["sales"],
            "coupons_used": len(used), "coupon_amount": sum(COUPONS[kind] for kind in used),
            "so_far": any((today - p.runs[flow.name].entered).days <= WINDOW_DAYS for p in entered),
            "extra_sales": extra and extra * len(treated),
            "variants": {step["name"]: variants(step) for step in flatten(flow.definition["steps"])
                         if "variants" in step}}
