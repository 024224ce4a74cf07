"""The forms of the settings, of the programme and of one's own password."""
from browser import PASSWORD, session_headers
from forms import BOTH, DONE, REFUSED, Form, FormsTest, plays

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: city, type: enum}
  - {name: points, type: counter, ledger: true, expires: {months: 12}}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    lines: {sku: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
consents: {profiling: []}
"""
TARGET = "http://127.0.0.1:9/"  # no automation posts to a webhook, so nothing is sent
SECTIONS = f"accounts: ./accounts.yml\nwebhook_targets: [{{url: '{TARGET}', networks: [127.0.0.1]}}]"
TAKEN = "This name is taken. Choose another."

CHANGES_NOTHING = {
    "app/App.tsx:signOut": "It signs out.",
    "app/SignIn.tsx:signIn": "It signs in.",
    "pages/settings/Versions.tsx:edit": "It reads the schema's text.",
    "pages/settings/changes.tsx:copy": "It reads a secret into the clipboard.",
}


class Entry(Form):
    """An account, a source or a webhook. An editor sets `field` to one of `values`."""

    actions = ("pages/settings/changes.tsx:action",)
    kind, body, field, values = None, {}, None, ()

    @property
    def request(self):
        return "DELETE" if self.button == "Delete" else "PUT", f"{self.kind}/{self.name}"

    def prepare(self):
        self.api("PUT", f"{self.kind}/{self.name}", self.body)

    def fill(self, b, editor):
        b.open("settings", self.kind)
        b.click(f"Edit {self.name}")
        self.set(b, editor)

    def set(self, b, editor):
        b.fill(self.field, self.values[editor])

    def state(self):
        return [{**entry, "state": None} for entry in self.api("GET", self.kind)[self.kind]
                if entry["name"] == self.name]

    def sides(self):
        return self.field, *self.values

    def change_elsewhere(self):
        self.api("PUT", f"{self.kind}/{self.name}", {**self.body, "version": self.state()[0]["version"]})


class EditAccount(Entry):
    kind, body, field, values = "accounts", {"role": "agent", "password": False}, "Role", ("Analyst", "Marketer")

    def set(self, b, editor):
        b.choose(self.field, self.values[editor])


class EditSource(Entry):
    kind, body, field, values = "sources", {"rights": ["write"]}, "Requests and events a second", ("71", "72")


class EditWebhook(Entry):
    kind, body, field, values = "webhooks", {"url": TARGET}, "Timeout in seconds", ("21", "22")


class New:
    """Both editors choose the same settings. The answer holds a secret, so a retry makes another."""

    second, told = REFUSED, TAKEN

    def prepare(self):
        pass

    def fill(self, b, editor):
        b.open("settings", self.kind)
        b.click(f"New {self.kind[:-1]}")
        b.fill("Name", self.name)

    def finish(self, b):
        self.use(b.find(".settings-secret").text)

    def use(self, secret):
        pass

    def repeated(self, before, after):
        return [{**entry, "version": 0} for entry in before] == [{**entry, "version": 0} for entry in after]


class NewAccount(New, EditAccount):
    def use(self, secret):
        session_headers(self.cluster, self.name, secret)


class NewSource(New, EditSource):
    def use(self, secret):
        event = {"ids": {"member": "m"}, "message_id": "1"}
        assert self.cluster.http("POST", "/v1/events", event, secret).status == 200


class NewWebhook(New, EditWebhook):
    def fill(self, b, editor):
        super().fill(b, editor)
        b.fill("URL", TARGET)
        b.choose("Posts", "Messages of automations")


class Deleting:
    button, second = "Delete", DONE

    def fill(self, b, editor):
        b.open("settings", self.kind)
        b.click(f"Delete {self.name}")


class DeleteAccount(Deleting, EditAccount):
    pass


class DeleteSource(Deleting, EditSource):
    pass


class DeleteWebhook(Deleting, EditWebhook):
    pass


class TryKey(Form):
    """Each editor has a new source, and sends an order of the same member."""

    actions = ("pages/settings/TestEvent.tsx:test",)
    request, button, second = ("POST", "v1/events"), "Send a test event", BOTH

    def fill(self, b, editor):
        b.open("settings", "sources")
        b.click("New source")
        b.fill("Name", f"{self.name}{editor}\n")
        b.act("input", None, b.find("[role=group]", "Identity"), lambda e: e.send_keys(self.name))
        b.choose("Event", "visit")

    def state(self):
        return [self.cluster.count(f"count(visit, 7d) >= {n}") for n in (1, 2, 3)]

    def finish(self, b):
        b.find(".notice.good")


class EditLabel(Form):
    actions = ("pages/settings/Labels.tsx:save",)
    request = "PUT", "labels"

    def fill(self, b, editor):
        b.open("settings", "labels")
        b.click("Edit member")
        b.fill("English label", self.sides()[editor])

    def state(self):
        return self.api("GET", "labels")

    def sides(self):
        return f"{self.name} A", f"{self.name} B"


class NewLabel(EditLabel):
    def fill(self, b, editor):
        b.open("settings", "labels")
        b.click("Label a value")
        b.fill("Value", self.name)
        b.fill("English label", self.sides()[editor])


class OfSchema(Form):
    actions = ("pages/settings/SchemaDialog.tsx:apply",)
    request, button = ("PUT", "schema$"), "Apply"

    def edit(self, **edit):
        self.api("PUT", "schema", {**edit, "replaces": self.state()})

    def state(self):
        return self.api("GET", "schema")["version"]


class NewField(OfSchema):
    second = DONE

    def fill(self, b, editor):
        b.open("settings", "fields")
        b.click("New field")
        b.fill("Name", self.name)
        b.fill("English label", f"My {self.name}")
        b.find("button", "Apply")

    def finish(self, b):
        super().finish(b)
        b.see(f"My {self.name}")


class SchemaText(OfSchema):
    def fill(self, b, editor):
        b.open("settings", "schema")
        b.click("Edit as text")
        b.script("arguments[0].value = arguments[0].value.replace('traits:', arguments[1]);"
                 "arguments[0].dispatchEvent(new Event('input'))", b.find("textarea"),
                 f"traits:\n  - {{name: {self.sides()[editor]}, type: enum}}")
        b.find("button", "Apply")

    def sides(self):
        return f"{self.name}_a", f"{self.name}_b"


class SchemaBack(OfSchema):
    def prepare(self):
        self.first = self.state()
        for name in self.sides()[0], f"{self.name}_b":
            self.edit(add={"traits": [{"name": name, "type": "enum"}]})

    def fill(self, b, editor):
        b.open("settings", "schema")
        b.click(f"Back to version {self.first + 1 - editor}")
        b.find("button", "Apply")

    def sides(self):
        return (f"{self.name}_a",)


class Programme(OfSchema):
    actions = ("pages/programme/Review.tsx:save",)
    button = "Save"

    def fill(self, b, editor):
        b.open("programme", "points")
        b.fill("Valid for (months)", self.sides()[editor])
        b.click("Preview changes…")
        b.find("button", "Save")

    def sides(self):
        return ("18", "") if self.name.endswith("lost") else ("24", "36")

    def resend(self, b):
        if b.peek("button", "Preview changes…"):
            b.click("Preview changes…")
            self.submit(b)


@plays(NewAccount, EditAccount, DeleteAccount, NewSource, EditSource, DeleteSource, NewWebhook, EditWebhook,
       DeleteWebhook, TryKey)
class CallersTest(FormsTest):
    options = {"schema": SCHEMA.replace("events:", "events:\n  visit: {metrics: [count], keep_days: 30}"),
               "secure": True, "sections": SECTIONS}

    def test_a_retry_takes_over_nothing(self):
        """The answer that is lost says that the name is taken, by a source with equal settings."""
        b = self.browsers[0]
        form, _ = self.begin(NewSource, "older")
        self.succeeds(form, b)
        form, before = self.begin(NewSource, "older")
        with b.losing(*form.request):
            form.submit(b)
        self.assert_taken(form, b, before)

        form, _ = self.begin(NewSource, "meanwhile")
        with b.losing(*form.request):
            form.submit(b)
        form.change_elsewhere()
        self.assert_taken(form, b, form.state())

    def assert_taken(self, form, b, before):
        form.submit(b)
        self.assertEqual(b.find(".field-fault").text, TAKEN)
        self.assertEqual(form.state(), before)

    def test_a_name_of_the_file_is_taken(self):
        b = self.browsers[0]
        form, before = self.begin(NewAccount, "file")
        b.see("It sees the revenue and all reports, and can list members by their spend")
        b.fill("Name", "admin")
        self.assert_taken(form, b, before)

    def test_a_deletion_meets_an_edit(self):
        form, _ = self.begin(DeleteAccount, "edited")
        form.change_elsewhere()
        self.delete_all_the_same(form)


@plays(EditLabel, NewLabel, NewField, SchemaText, SchemaBack, Programme)
class SchemaTest(FormsTest):
    options = {"schema": SCHEMA, "secure": True}

    def test_an_edit_of_another_part_stays(self):
        b = self.browsers[0]
        form, _ = self.begin(EditLabel, "part")
        form.api("PUT", "labels", {"labels": {"tag.other": {"en": "Other"}}})
        self.succeeds(form, b)
        self.assertLessEqual({"member", "tag.other"}, set(form.state()["labels"]))

    def test_another_change_does_not_pass_for_mine(self):
        """The other admin has removed the same trait, and one more."""
        b = self.browsers[0]
        form, version = self.begin(SchemaBack, "more")
        form.edit(version=form.first)
        form.submit(b)
        b.see("Somebody else has changed")
        self.assertEqual(form.state(), version + 1)


class OwnPassword(Form):
    """Both editors are the same person. The first change ends the other's session."""

    actions = ("app/Password.tsx:save",)
    request, second, told = ("PUT", "session/password"), REFUSED, "Sign in"

    def prepare(self):
        self.api("PUT", f"accounts/{self.name}", {"role": "agent", "password": PASSWORD})

    def fill(self, b, editor):
        b.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
        b.driver.refresh()
        b.sign_in(self.name)
        b.open("person")
        b.click("Change your password")
        b.fill("Present password", PASSWORD)
        for label in "New password", "New password again":
            b.fill(label, f"{PASSWORD} {editor}")

    def state(self):
        return self.api("GET", f"accounts/{self.name}")["version"]

    def resend(self, b):
        b.find("nav")  # she is still signed in


@plays(OwnPassword)
class PasswordTest(FormsTest):
    options = {"secure": True}
