"""The forms of audiences, coupons, messages, campaigns and automations."""
import datetime
import json
import pathlib

from forms import BOTH, DONE, REFUSED, Form, FormsTest, plays
from provider_mock import SECRET, ProviderMock
from test_activity import zone_at_noon

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 1, normalize: phone, country: CN}
traits:
  - {name: guide, type: enum}
  - {name: points, type: counter}
consents: {marketing: [sms]}
"""
# A hidden page does not renew itself, so an editor's buttons stay as she saw them.
HIDE = "Object.defineProperty(document, 'hidden', {value: true})"
GIFT, LATER = {"name": "gift", "add": {"points": 5}}, {"name": "later", "wait": "9d", "tag": ["later"]}

CHANGES_NOTHING = {
    "pages/audiences/ExportDialog.tsx:run": "It downloads the members.",
    "pages/automations/Form.tsx:check": "It reads whether an earlier save has arrived, and opens the check.",
    "pages/coupons/Report.tsx:save": "It downloads the report.",
}


class InDialog(Form):
    """The page behind the dialog may have a button of the same name."""

    def is_open(self, b):
        return b.script("return !!document.querySelector('dialog[open]')") and super().is_open(b)

    def join(self, n=2):
        """Adds members with the play's name as their tag and their guide."""
        first = self.cluster.count("true")
        self.cluster.events([{"ids": {"member": f"m{i}", "phone": f"1390001{i:04}"}, "tags": [self.name],
                              "traits": {"guide": self.name}, "consent": {"marketing.sms": True}}
                             for i in range(first, first + n)])
        return f"member:m{first}"

    def count(self, expr):
        return self.api("POST", "segments/count", {"expr": expr})["count"]


class Stored(InDialog):
    kind, body = None, {}

    @property
    def request(self):
        return "DELETE" if self.second == DONE else "PUT", f"v1/{self.kind}/"

    def prepare(self):
        self.api("PUT", f"{self.kind}/{self.name}", self.body)

    def state(self):
        return self.api("GET", f"{self.kind}/{self.name}")

    def sides(self):
        return f"{self.name}0", f"{self.name}1"


class EditAudience(Stored):
    actions, button = ("pages/audiences/saving.tsx:save",), "Replace"
    kind, body = "segments", {"expr": "tag(old)"}

    def write(self, b, editor, *place):
        b.open("audiences", *place)
        b.fill("Condition", f"tag({self.name}{editor})")
        b.settle()
        b.click("Save")
        b.fill("Name", self.name)

    def fill(self, b, editor):
        self.write(b, editor, "saved", self.name)
        b.click("Save")


class NewAudience(EditAudience):
    button, second, told = "Save", REFUSED, "An audience of this name exists."

    def prepare(self):
        pass

    def fill(self, b, editor):
        self.write(b, editor, "new")

    def resend(self, b):
        if b.peek("h1", "New audience"):
            b.click("Save")
            b.fill("Name", f"{self.name}\n")
            self.finish(b)


class DeleteAudience(EditAudience):
    actions, button, second = ("ui/Deletion.tsx:drop",), "Delete", DONE

    def fill(self, b, editor):
        b.open("audiences", "saved", self.name)
        b.click("Delete")


class TagMembers(InDialog):
    actions, request, second = ("pages/audiences/JobDialog.tsx:run",), ("POST", "segments/tag"), BOTH
    opener, field = "Tag members", "Tag"

    def prepare(self):
        self.join()
        self.api("PUT", f"segments/{self.name}", {"expr": f"guide = {self.name}"})

    def fill(self, b, editor):
        b.open("audiences", "saved", self.name)
        b.click(self.opener)
        b.fill(self.field, f"{self.name}{editor}\t")

    def state(self):
        return [self.count(f"tag({self.name}{i}) or guide = {self.name}{i}") for i in range(2)]

    def submit(self, b):
        b.click("Go on" if b.peek("button", "Go on") else "Start")

    def is_open(self, b):
        return bool(b.peek("button", "Go on") or b.peek("button", "Start"))


class HandOver(TagMembers):
    """The members leave the audience, so the second editor finds nobody."""

    request, second, opener, field = ("POST", "segments/update"), DONE, "Hand over", "Hand over to"


class EditCoupon(Stored):
    actions, kind, opener = ("pages/coupons/KindDialog.tsx:save",), "coupon-kinds", "Edit"

    @property
    def body(self):
        return {"title": self.name, "off": 20, "valid": {"days": 7}}

    def fill(self, b, editor):
        b.open("coupons")
        b.click(self.opener, b.find("tbody tr:first-child"))
        if self.opener == "Edit":
            b.fill("Title", f"{self.name}{editor}")


class NewCoupon(EditCoupon):
    second, told = REFUSED, "Another coupon has this code."

    def prepare(self):
        pass

    def fill(self, b, editor):
        b.open("coupons")
        b.click("New coupon")
        b.fill("Title", f"{self.name}{editor}")
        b.fill("Amount off", "20")

    def state(self):
        return self.api("GET", self.kind)


class EndCoupon(EditCoupon):
    actions, opener, button, second = ("pages/coupons/Kinds.tsx:end",), "End…", "End it", DONE


class EditTemplate(Stored):
    actions = ("pages/messages/TemplateDialog.tsx:save",)
    kind, body = "templates", {"channel": "sms", "code": "1", "text": "Hello"}

    def fill(self, b, editor):
        b.open("messages")
        b.click(f"Edit {self.name}")
        b.fill("Text", f"{self.name}{editor}")


class NewTemplate(EditTemplate):
    second, told = REFUSED, "This name is taken."

    def prepare(self):
        pass

    def fill(self, b, editor):
        b.open("messages")
        b.click("New template")
        b.fill("Text", f"Hello {editor}, ${{points}}")
        b.fill("Template ID", "1")
        b.fill("Name of the template", self.name)


class DeleteTemplate(EditTemplate):
    actions, button, second = ("ui/Deletion.tsx:drop",), "Delete", DONE

    def fill(self, b, editor):
        b.open("messages")
        b.click(f"Delete {self.name}")


class EditChannel(Stored):
    """The answer may hold the address for receipts, so a retry saves again."""

    actions = ("pages/settings/changes.tsx:action",)
    kind, body = "channels", {"provider": "trial", "ids": ["phone"], "consent": "marketing.sms"}

    def fill(self, b, editor):
        b.open("messages")
        b.click(f"Edit {self.name}")
        b.fill("Price of a message", self.sides()[editor])

    def sides(self):
        return "0.71", "0.72"

    def state(self):
        return [one for one in self.api("GET", self.kind)[self.kind] if one["provider"] == "trial"]

    def repeated(self, before, after):
        return [one | {"version": 0} for one in before] == [one | {"version": 0} for one in after]


class NewChannel(EditChannel):
    second, told = REFUSED, "Somebody else has just added a trial channel."

    def prepare(self):
        for one in self.state():
            self.api("DELETE", f"channels/{one['name']}")

    def fill(self, b, editor):
        b.open("messages")
        b.click("Add a trial channel")


class DeleteChannel(EditChannel):
    button, second = "Delete", DONE

    def fill(self, b, editor):
        b.open("messages")
        b.click(f"Delete {self.name}")


class Journey(InDialog):
    """A campaign or an automation. Its members get a gift, and then wait, so it goes on running."""

    kind, at, steps = "campaigns", "now", (GIFT, LATER)

    @property
    def path(self):
        return f"{self.kind}/{self.name}"

    def prepare(self):
        self.join()
        entry = {"audience": f"tag({self.name})", "at": self.at} if self.kind == "campaigns" else {
            "when": f"tag({self.name})", "from": "start"}
        self.api("PUT", self.path, {key: value for key, value in entry.items() if value} | {"steps": self.steps})
        self.state()

    def state(self):
        """Once nothing is due: the play's campaigns and automations, and the members' points."""
        def read():
            rows = [(kind, row["name"]) for kind in ("campaigns", "automations") for row in self.api("GET", kind)[kind]]
            found[:] = [self.api("GET", f"{kind}/{name}") for kind, name in rows if name.startswith(self.name)]
            return all(map(rests, found))

        def rests(one):
            if one["state"] == "scheduled":
                return one["definition"]["at"] != "now"
            return one["state"] in ("draft", "paused", "ended") or one["steps"][-1]["waiting"] == 2

        found = []
        self.cluster.wait(read, "all members wait for the last step")
        return [(one["state"], one["definition"], one.get("campaign", one).get("version")) for one in found], [
            self.count(f"tag({self.name}) and points = {points}") for points in (5, 10)]


class Editor(Journey):
    """It is a page, so Back shows it again, and `resend` takes it as far as it goes."""

    actions, check = ("pages/automations/DryRun.tsx:save",), "Check and start…"

    @property
    def request(self):
        return "PUT", f"v1/{self.kind}/"

    def fill(self, b, editor):
        b.open(self.kind, "edit", self.name)
        b.fill("Name", self.sides()[editor])
        self.open_check(b)

    def sides(self):
        return f"{self.name} 0", f"{self.name} 1"

    def open_check(self, b):
        b.click(self.check)
        b.find("footer")
        b.settle()

    def finish(self, b):
        b.see("Members by step" if self.check else "This is a draft")

    def resend(self, b):
        if not b.peek("input", "Name"):
            return
        if self.check:
            self.open_check(b)
        if b.peek("button", self.button):
            self.submit(b)


class EditCampaign(Editor):
    check, button = "Check and save…", "Save the changes"


class EditAutomation(EditCampaign):
    kind = "automations"


class StartDraft(Editor):
    at, button, second = None, "Start", DONE

    def fill(self, b, editor):
        b.open(self.kind, "edit", self.name)
        self.open_check(b)

    def resend(self, b):
        self.check, self.button = EditCampaign.check, EditCampaign.button
        super().resend(b)


class StartCampaign(Editor):
    button, second, told = "Start", REFUSED, "would get it twice"
    entry = "Audience and time"

    def prepare(self):
        self.join()

    def write(self, b, editor):
        b.open(self.kind, "new")
        b.click("Edit as text")
        b.fill(self.entry, f"tag({self.name})")
        b.fill("Name", self.sides()[editor])
        b.fill("Control group, in percent", "0")
        if self.kind == "automations":
            b.choose("Members who match already", "enter at once")
        b.click("Points or tags")
        b.fill("Amount", "5")
        b.click("Wait first")

    def fill(self, b, editor):
        self.write(b, editor)
        self.open_check(b)


class StartAutomation(StartCampaign):
    kind, entry = "automations", "Entry"


class CopyCampaign(Editor):
    """Back shows a complete form again."""

    at, button, second, told = None, "Start", REFUSED, "would get it twice"

    def fill(self, b, editor):
        b.open(self.kind, "copy", self.name)
        self.open_check(b)


class EditDraft(Editor):
    actions, at, check, button = ("pages/automations/Form.tsx:keep",), None, None, "Save as a draft"

    def fill(self, b, editor):
        b.open(self.kind, "edit", self.name)
        b.fill("Name", self.sides()[editor])

    def is_open(self, b):
        return Form.is_open(self, b)


class Unschedule(EditDraft):
    at, button = f"{datetime.date.today().year + 1}-01-15T10:00", "Unschedule…"

    def submit(self, b):
        b.click(self.button)
        b.click(EditDraft.button)


class NewDraft(EditDraft):
    """It is unfinished. Back shows a fresh form, which would be another campaign."""

    second = BOTH

    def prepare(self):
        pass

    def fill(self, b, editor):
        b.open(self.kind, "new")
        b.fill("Name", self.sides()[editor])

    def resend(self, b):
        if (field := b.peek("input", "Name")) and self.name in field.get_property("value"):
            self.submit(b)


class Turn(Journey):
    """`opener` leads to the dialog, if there is one."""

    opener, second, is_paused = None, DONE, False

    def prepare(self):
        super().prepare()
        if self.is_paused:
            self.api("POST", f"{self.path}/pause")

    def fill(self, b, editor):
        b.script(HIDE)
        b.open(self.kind, "saved", self.name)
        b.see("Members by step")
        if self.opener:
            b.click(self.opener)
            b.find("footer")

    def is_open(self, b):
        return super().is_open(b) if self.opener else Form.is_open(self, b)


class PauseCampaign(Turn):
    actions, request, button = ("pages/automations/Results.tsx:pause",), ("POST", "/pause"), "Pause"


class PauseAutomation(PauseCampaign):
    kind = "automations"


class ResumeCampaign(Turn):
    """After a failure, a dialog has the button."""

    actions, request, button, is_paused = ("pages/automations/Resume.tsx:resume",), ("POST", "/resume"), "Resume", True

    def submit(self, b):
        b.click("Resume now" if b.peek("button", "Resume now") else self.button)

    def is_open(self, b):
        return bool(b.peek("button", "Resume now")) or super().is_open(b)


class ResumeAutomation(ResumeCampaign):
    """A newcomer waits to enter, so a dialog asks."""

    kind, opener, button = "automations", "Resume", "Resume now"

    def prepare(self):
        super().prepare()
        self.join(1)

    def fill(self, b, editor):
        super().fill(b, editor)
        b.click("Leave them out")


class SkipCode(ResumeCampaign):
    actions, opener, button = ("pages/automations/Pauses.tsx:skip",), "Skip these members…", "Skip them and resume"

    def prepare(self):
        self.cluster.mock.answer("FailedOperation.Odd")
        self.join(10)
        self.api("PUT", f"templates/{self.name}", EditTemplate.body)
        self.api("PUT", self.path, {"audience": f"tag({self.name})", "at": "now",
                                    "steps": [{"name": "tell", "send": self.name}, LATER]})
        self.cluster.wait(lambda: self.state()[0] == "paused", "the refusals pause it")

    def state(self):
        shown = self.api("GET", self.path)
        return shown["state"], shown["campaign"]["version"]


class EndCampaign(Turn):
    actions, request, opener, button = ("pages/automations/Delete.tsx:stop",), ("POST", "/end"), "End it", "End it"


class EndAutomation(EndCampaign):
    kind = "automations"


class DeleteCampaign(EndCampaign):
    request, opener, button, at = ("DELETE", "v1/"), "Delete", "Delete", None


class DeleteAutomation(DeleteCampaign):
    kind = "automations"


class SendTest(InDialog):
    actions, request, button, second = ("pages/automations/TestMessage.tsx:send",), ("POST", "/test"), "Send", BOTH

    def prepare(self):
        self.cluster.mock.reset()
        self.members = [self.join(1) for _ in range(2)]
        self.api("PUT", f"templates/{self.name}", EditTemplate.body)
        self.api("PUT", f"campaigns/{self.name}", {"audience": "false", "steps": [{"name": "tell", "send": self.name}]})

    def fill(self, b, editor):
        b.open("campaigns", "edit", self.name)
        b.click("tell")
        b.click("Send a test…")
        b.fill("Recipient", f"{self.members[editor]}\n")
        b.find("button", "Send")

    def state(self):
        return len(self.cluster.mock.requests())

    def finish(self, b):
        b.see("Look at the phone.")


class Marketing:
    """The cluster has a channel to the providers' mock."""

    @classmethod
    def setUpClass(cls):
        cls.mock = ProviderMock()
        cls.addClassCleanup(cls.mock.close)
        sms = cls.mock.webhook("tencent_sms", name="sms", secret_file="provider", consent="marketing.sms")
        cls.options = {"schema": SCHEMA, "timezone": zone_at_noon()[0],
                       "sections": f"accounts: ./accounts.yml\nchannels: [{json.dumps(sms, ensure_ascii=False)}]"}
        super().setUpClass()

    @classmethod
    def start(cls):
        cls.cluster.mock = cls.mock
        pathlib.Path(cls.cluster.folder, "provider").write_text(SECRET)
        super().start()


@plays(NewAudience, EditAudience, DeleteAudience, TagMembers, HandOver, NewCoupon, EditCoupon, EndCoupon, NewTemplate,
       EditTemplate, DeleteTemplate, NewChannel, EditChannel, DeleteChannel)
class ThingsTest(Marketing, FormsTest):
    pass


@plays(StartCampaign, CopyCampaign, StartDraft, EditCampaign, NewDraft, EditDraft, Unschedule, StartAutomation,
       EditAutomation)
class EditorTest(Marketing, FormsTest):
    def test_a_deleted_draft_is_saved_under_a_new_name(self):
        b = self.browsers[0]
        for kind, state in (EditDraft, "draft"), (StartDraft, "running"):
            form, _ = self.begin(kind, "gone")
            form.api("DELETE", form.path)
            form.submit(b)
            b.see("Somebody else has deleted")
            self.assertEqual(form.state()[0], [])
            b.click("Replace it with mine")
            form.finish(b)
            self.assertEqual([one[0] for one in form.state()[0]], [state])

    def test_a_deleted_campaign_that_had_begun_is_not_sent_again(self):
        b = self.browsers[0]
        form, _ = self.begin(EditCampaign, "gone")
        form.api("POST", f"{form.path}/end")
        form.api("DELETE", form.path)
        form.submit(b)
        b.see("Somebody else has ended and deleted")
        self.assertIsNone(b.peek("button", "Replace it with mine"))


@plays(PauseCampaign, PauseAutomation, ResumeCampaign, ResumeAutomation, SkipCode, EndCampaign, EndAutomation,
       DeleteCampaign, DeleteAutomation, SendTest)
class TurnsTest(Marketing, FormsTest):
    pass
