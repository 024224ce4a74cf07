"""The forms of a person's page, and of a guide's."""
import itertools

from forms import BOTH, CONFLICT, DONE, REFUSED, Form, FormsTest, plays
from test_activity import zone_at_noon

SCHEMA = """identities:
  - {name: member, limit: 2}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone, country: CN}
traits:
  - {name: name, type: string}
  - {name: guide, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: growth, type: counter, ledger: true}
levels: {by: growth, steps: {silver: 1000}, cards: [plus]}
events:
  note: {key: note_id, history_days: 400, fields: {note_id: text, text: text, author: text}, metrics: [count],
         keep_days: 400}
  task: {fields: {name: enum, guide: enum}, metrics: [count], keep_days: 400}
consents: {marketing: [sms]}
"""
COUNTED = "  - {name: off5, type: counter, min: 0, ledger: true, coupon: {value: 5}}\n"
FIELDS = ["identities", "traits", "tags", "counters", "metrics", "coupons(all)", "grants", "consent(marketing.sms)"]
MUG = {"title": "Mug", "gift": "A mug", "valid": {"days": 7}, "claim": {"points": 10, "counter": "points"}}
PHONES = (f"1390001{n:04}" for n in itertools.count())

CHANGES_NOTHING = {
    "pages/person/ExportData.tsx:save": "It downloads her data.",
    "pages/person/identity.tsx:toggle": "It reads a whole phone number.",
}


class OfPerson(Form):
    """An editor opens the dialog by `opener`, fills it in by `set`, and chooses `reason`."""

    opener, reason, has = None, "The customer asked for it", {}

    def prepare(self):
        self.key, self.phone = f"member:{self.name}", next(PHONES)
        self.cluster.events([{"ids": {"member": self.name, "phone": self.phone}, "counters": {"points": 100},
                              "traits": {"name": "Mei", "guide": "g1"}, "consent": {"marketing.sms": True}} | self.has])
        self.one_id = self.read(self.key)["one_id"]

    def read(self, key):
        c = self.cluster
        answer = c.http("POST", "/v1/profiles", {"key": key, "fields": FIELDS}, None, c.third_admin)
        assert answer.status in (200, 404), answer.body
        return answer.json if answer.status == 200 else None

    def state(self):
        return self.read(self.key)

    def fill(self, b, editor):
        b.open("person", self.one_id)
        b.find("h1", "Mei")
        b.settle()
        if self.opener:
            b.click(self.opener)
        self.set(b, editor)
        if self.reason:
            b.choose("Reason", self.reason)

    def set(self, b, editor):
        pass


class Adjustment(OfPerson):
    actions, request, second = ("pages/person/adjust/AdjustDialog.tsx:save",), ("POST", "people/adjust"), BOTH


class GivePoints(Adjustment):
    opener, button = "Adjust points", "Give 7 Points"

    def set(self, b, editor):
        b.fill("Amount", "7")


class GiveCoupon(Adjustment):
    opener, button = "Give a coupon", "Give one"


class ClaimReward(Adjustment):
    request, opener, button, reason = ("POST", "people/redeem"), "Claim a reward", "Claim one", None


class UseCoupon(Adjustment):
    request, opener, button, reason, has = ("POST", "/use"), "Use…", "Use it", None, {"coupon": "mug"}
    second, told = REFUSED, "The coupon is used."


class CancelCoupon(Adjustment):
    request, opener, button = ("POST", "/cancel"), "Cancel…", "Cancel the coupon"
    has, second = {"coupon": "mug"}, DONE


class GiveLevel(Adjustment):
    opener, button = "Give a level or a card", "Give it"


class EndCard(Adjustment):
    opener, button, has = "End…", "End it now", {"grant": {"card": "plus", "days": 30}}
    second, told = REFUSED, "This has ended already."


class VoidCard(EndCard):
    opener, button = "Void…", "Void it"


class CorrectTrait(Adjustment):
    opener, second = "Correct", CONFLICT

    def set(self, b, editor):
        b.fill("New value", self.sides()[editor])

    def sides(self):
        return "Meiling", "Meihua"


class WriteNote(Adjustment):
    opener, reason = "Write a note", None

    def set(self, b, editor):
        b.fill("Note", f"Call {editor}")


class EditTags(Adjustment):
    opener = "Edit tags"

    def set(self, b, editor):
        b.fill("New tags", f"{self.name}{editor}")


class OptOut(Adjustment):
    opener, button, second = "Record an opt-out", "Record", DONE

    def set(self, b, editor):
        b.act("[type=checkbox]", None, None, lambda box: box.click())


class FinishTask(Adjustment):
    actions, button, second = ("pages/person/Tasks.tsx:finish",), "Done", DONE
    reason, has = None, {"tags": ["task:call"]}

    def is_open(self, b):
        return bool(b.peek("button", self.button))


class Change(OfPerson):
    actions = ("pages/person/changes/ChangeDialog.tsx:change",)
    second = DONE

    @property
    def request(self):
        return "POST", f"people/{self.action}"

    def finish(self, b):
        b.find(".person-result")


class Link(Change):
    action, opener, button = "link", "Link…", "Link"

    def prepare(self):
        super().prepare()
        self.cluster.events([{"ids": {"member": f"{self.name}2"}, "counters": {"points": 1}}])

    def set(self, b, editor):
        b.fill("Find the other profile", f"{self.key}2\n")


class Unlink(Change):
    action, opener, button = "unlink", "Unlink…", "Unlink"

    def prepare(self):
        super().prepare()
        self.cluster.events([{"ids": {"member": f"{self.name}2", "phone": self.phone}, "counters": {"points": 1}}])

    def set(self, b, editor):
        b.click(f"Member card {self.name}2")


class Free(Change):
    action, button = "free", "Free"

    def set(self, b, editor):
        b.click(f"Phone +86139****{self.phone[-4:]}")
        b.click("Free…")


class ChangePhone(Change):
    action, opener, button = "current", "Change the phone", "Change it"
    reason, second, told = "The customer has a new number", REFUSED, "The person has changed meanwhile"

    def set(self, b, editor):
        b.fill("New phone number", next(PHONES))
        b.see("Nobody has this number.")


class Erase(Change):
    action, opener, button = "erase", "Erase…", "Erase"

    def set(self, b, editor):
        b.click("I understand that this cannot be undone")


class People:
    """Both editors get the account's `settings`."""

    options = {"schema": SCHEMA, "timezone": zone_at_noon()[0]}
    settings = "--daily", "points=1000,coupons=100,grants=100,redeem=100"

    @classmethod
    def start(cls):
        for account in "admin", "colleague":
            cls.cluster.ctl("account", "set", account, *cls.settings)
        super().start()


@plays(GivePoints, GiveCoupon, ClaimReward, UseCoupon, CancelCoupon, GiveLevel, EndCard, VoidCard, CorrectTrait,
       WriteNote, EditTags, OptOut, FinishTask)
class AdjustmentsTest(People, FormsTest):
    def setUp(self):
        Form(self.cluster, "").api("PUT", "coupon-kinds/mug", MUG)


@plays(Link, Unlink, Free, ChangePhone, Erase)
class ChangesTest(People, FormsTest):
    pass


class GiveCounted(GiveCoupon):
    """A coupon on a counter."""

    reason = None


class Enrol(OfPerson):
    actions, request, button = ("pages/guide/EnrolDialog.tsx:enrol",), ("POST", "people/enrol"), "Enrol"
    second, told = REFUSED, "This is your customer already."

    def prepare(self):
        self.phone = next(PHONES)
        self.key = f"phone:{self.phone}"

    def open_list(self, b):
        b.open("today")
        b.settle()
        b.open("person")

    def fill(self, b, editor):
        self.open_list(b)
        b.click("Enrol")
        b.fill("Phone", self.phone)
        b.fill("Name", f"Mei {editor}")

    def finish(self, b):
        b.find(".person-head")


class ClaimMember(Enrol):
    request, button, second = ("POST", "people/claim"), "A member without a guide? Claim", DONE
    has = {"traits": {"name": "Mei"}}

    def prepare(self):
        OfPerson.prepare(self)


class MarkContacted(Enrol):
    """Each guide writes one note a day. The play's customer is the guide's only one."""

    actions, request = ("pages/guide/Customers.tsx:mark",), ("POST", "people/adjust")
    button, second = "Mark as contacted", BOTH

    def prepare(self):
        self.cluster.ctl("update", "true", "--set", "guide=g2", "--job", self.name)
        OfPerson.prepare(self)

    def fill(self, b, editor):
        self.open_list(b)
        b.find("button", self.button)

    def finish(self, b):
        b.wait(lambda: not b.peek("button", self.button), "she is marked")

    def resend(self, b):
        if b.peek("button", self.button):
            self.submit(b)


class MarkTask(MarkContacted):
    """Where a colleague has finished the task, the mark is a note of another contact."""

    has = {"tags": ["task:call"]}

    def fill(self, b, editor):
        self.open_list(b)
        b.click("Task: call 1")
        b.settle()
        b.find("button", self.button)

    def resend(self, b):
        if "finishes the task" in b.text():
            super().resend(b)


@plays(GiveCounted, Enrol, ClaimMember, MarkContacted, MarkTask)
class GuideTest(People, FormsTest):
    options = People.options | {"schema": SCHEMA.replace("levels:", f"{COUNTED}levels:")}
    settings = "--role", "guide", "--scope", "guide = g1", "--assign", "guide=g1", "--daily", "off5=100,claim=100"
