"""The console's editors of settings, reports, models and rows survive a lost answer and a second editor."""
import unittest

from browser import PASSWORD, ConsoleTest, confirmed, session_headers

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
tables:
  products: {for: [order.line.sku], columns: {price: number}}
"""
TARGET = "http://127.0.0.1:9/"  # no automation posts to the webhook, so nothing is sent
SECTIONS = f"accounts: ./accounts.yml\nwebhook_targets: [{{url: '{TARGET}', networks: [127.0.0.1]}}]"
SIDES = "return [...document.querySelectorAll('dialog tbody tr')].map((tr) => [...tr.cells].map((td) => td.innerText))"
REPLACE, REMOVE = "Replace it with mine", "Delete it all the same"


class EditorTest(ConsoleTest):
    """The colleague is an admin, who works over HTTP."""

    options = {"schema": SCHEMA, "secure": True, "sections": SECTIONS}
    accounts = [("admin", "admin")]

    def setUp(self):
        super().setUp()
        self.session = session_headers(self.cluster, "admin")
        self.b = self.browser("admin")

    def api(self, method, path, body=None):
        answer = self.cluster.http(method, f"/v1/{path}", body, None, self.session)
        if answer.status == 403:
            self.session = confirmed(self.cluster, self.session)
            answer = self.cluster.http(method, f"/v1/{path}", body, None, self.session)
        self.assertIn(answer.status, (200, 204), answer.body)
        return answer.body and answer.json

    def submit(self, button="Save"):
        """It gives the admin's password whenever the gateway asks."""
        self.b.click(button)
        self.b.settle()
        if self.b.peek("input", "Your own password"):
            self.b.fill("Your own password", PASSWORD + "\n")
            self.b.settle()

    def finish(self, button="Save"):
        self.submit(button)
        self.b.wait(lambda: not self.b.peek("footer button"), "the dialog closes")
        self.b.settle()

    def lose(self, method, path, button="Save"):
        with self.b.losing(method, path):
            self.submit(button)
        self.b.see("does not answer")

    def see_sides(self, *rows, button="Save"):
        self.submit(button)
        self.b.see("Somebody else has changed this meanwhile")
        self.b.wait(lambda: all(row in self.b.script(SIDES) for row in rows), f"the sides are {rows}")


class SettingsTest(EditorTest):
    def test_accounts_sources_and_webhooks(self):
        b = self.b
        b.open("settings", "accounts")
        self.api("PUT", "accounts/desk", {"role": "desk"})
        b.click("New account")
        b.see("It sees the revenue and all reports, and can list members by their spend")
        for name in ("desk", "admin"):  # of the cluster, and of the file
            b.fill("Name", name)
            self.submit()
            self.assertEqual(b.find(".field-fault").text, "This name is taken. Choose another.")
            self.assertNotIn("version", b.text())
        b.fill("Name", "li")
        self.lose("PUT", "accounts/li")
        self.submit()
        session_headers(self.cluster, "li", b.find(".settings-secret").text)
        self.finish("Close")

        b.click("Edit li")
        self.replace("accounts/li", {"role": "agent", "daily": {"reveal": 5}})
        b.choose("Role", "Analyst")
        self.see_sides(["Role", "Agent", "Analyst"], ["Daily allowances", "Revealed phones 5", "(none)"])
        b.check_access()
        self.assertEqual(self.api("GET", "accounts/li")["role"], "agent")
        self.finish(REPLACE)
        self.assertEqual(self.api("GET", "accounts/li")["role"], "analyst")
        b.click("Delete li")
        self.replace("accounts/li", {"role": "desk"})
        self.see_sides(["Name", "li"], button="Delete")
        self.lose("DELETE", "accounts/li", REMOVE)
        self.finish("Delete")

        b.open("settings", "sources")
        b.click("New source")
        b.fill("Name", "till")
        self.lose("PUT", "sources/till")
        self.submit()
        key = b.find(".settings-secret").text
        event = {"message_id": "1", "ids": {"member": "m"}}
        self.assertEqual(self.cluster.http("POST", "/v1/events", event, key).status, 200)
        self.finish("Close")
        b.click("Edit till")
        self.replace("sources/till", {"rights": ["write"], "rate": 7})
        self.see_sides(["Requests and events a second", "7", "No limit"])
        self.finish("Cancel")

        b.open("settings", "webhooks")
        b.click("New webhook")
        b.fill("Name", "crm")
        b.fill("URL", TARGET)
        b.choose("Posts", "Messages of automations")
        self.lose("PUT", "webhooks/crm")
        self.submit()
        b.find(".settings-secret")
        self.finish("Close")
        b.click("Edit crm")
        hook, = self.api("GET", "webhooks")["webhooks"]
        self.api("PUT", "webhooks/crm", {"version": hook["version"], "parallel": 2})
        self.see_sides(["Posts at a time", "2", "8"])

    def replace(self, path, body):
        self.api("PUT", path, {**body, "version": self.api("GET", path)["version"]})

    def test_labels_the_schema_and_the_programme(self):
        for step in (self.labels, self.fields, self.text, self.programme):
            step(self.b)

    def labels(self, b):
        b.open("settings", "labels")
        b.click("Edit city")
        b.fill("English label", "Town")
        self.api("PUT", "labels", {"labels": {"member": {"en": "Card"}}})
        self.lose("PUT", "labels")
        self.finish()
        self.assertEqual(self.api("GET", "labels")["labels"], {"city": {"en": "Town"}, "member": {"en": "Card"}})
        b.click("Edit city")
        b.fill("Chinese label", "城市")
        self.api("PUT", "labels", {"labels": {"city": {"en": "Place"}}})
        self.see_sides(["English label", "Place", "Town"], ["Chinese label", "(none)", "城市"])
        self.finish(REPLACE)
        self.assertEqual(self.api("GET", "labels")["labels"]["city"], {"en": "Town", "zh": "城市"})

    def edit_schema(self, **edit):
        self.api("PUT", "schema", {**edit, "replaces": self.api("GET", "schema")["version"]})

    def traits(self):
        return {trait["name"]: trait for trait in self.api("GET", "schema/programme")["programme"]["traits"]}

    def fields(self, b):
        b.open("settings", "fields")
        b.click("New field")
        b.fill("Name", "skin")
        b.fill("English label", "Skin type")
        self.lose("PUT", "schema$", "Apply")
        self.finish("Apply")
        b.see("Skin type")

    def text(self, b):
        b.open("settings", "schema")
        b.click("Edit as text")
        b.see("Nothing changes")
        b.script("arguments[0].value = arguments[0].value.replace('skin', 'hair');"
                 "arguments[0].dispatchEvent(new Event('input'))", b.find("textarea"))
        b.see("+ ")
        self.edit_schema(add={"traits": [{"name": "shoe", "type": "number"}]})
        self.see_sides(button="Apply")
        (_, theirs, mine), = b.script(SIDES)
        self.assertEqual([[name in side for name in ("shoe", "hair")] for side in (theirs, mine)],
                         [[True, False], [False, True]])
        self.assertIn("shoe", self.traits())
        self.lose("PUT", "schema$", REPLACE)
        self.finish("Apply")
        self.assertEqual(list(self.traits()), ["city", "points", "hair"])

    def programme(self, b):
        def review(months):
            b.fill("Valid for (months)", months)
            b.click("Preview changes…")
            b.find("button", "Save")

        b.open("programme", "points")
        b.fill("Valid for (months)", "18")
        self.edit_schema(add={"traits": [{"name": "shoe", "type": "number"}]})
        review("24")
        self.lose("PUT", "schema$")
        self.finish()
        self.assertEqual([self.traits()["points"]["expires"], "shoe" in self.traits()], [{"months": 24}, True])
        review("36")
        self.edit_schema(set={"traits": [{**self.traits()["points"], "expires": {"months": 30}}]})
        self.see_sides()
        (label, theirs, mine), = b.script(SIDES)
        self.assertEqual([label, "30" in theirs, "36" in mine], ["Points", True, True])
        self.finish(REPLACE)
        self.assertEqual(self.traits()["points"]["expires"], {"months": 36})


class DefinitionsTest(EditorTest):
    def test_reports_traits_models_and_rows(self):
        for step in (self.reports, self.traits, self.prediction, self.lists, self.rows):
            step(self.b)

    def reports(self, b):
        theirs = {"kind": "trend", "expr": "points > 5", "options": {}}
        b.open("reports", "report")
        b.click("Save the report")
        b.fill("Name", "weekly")
        self.lose("PUT", "reports/weekly")
        self.finish()
        b.click("Save the report")
        b.fill("Name", "weekly")
        b.see("A report of this name exists")
        self.api("PUT", "reports/weekly", theirs)
        self.see_sides(["Report", "Trend", "Report"], ["Members", "points > 5", "(none)"], button="Replace")
        self.finish(REPLACE)
        b.click("Saved reports")
        b.click("Delete “weekly”")
        self.api("PUT", "reports/weekly", theirs)
        self.see_sides(["Report", "Trend"], button="Delete")
        self.lose("DELETE", "reports/weekly", REMOVE)
        self.submit("Delete")
        b.see("No report has been saved yet")
        self.finish("Close")

    def traits(self, b):
        b.open("reports", "traits")
        b.click("New trait")
        b.fill("Name", "bonus")
        b.fill("Definition", "points  + 1")
        self.lose("PUT", "traits/bonus")
        self.finish()
        b.click("Edit bonus")
        b.fill("Definition", "points + 2")
        self.api("PUT", "traits/bonus", {"measure": "points + 3"})
        self.see_sides(["Definition", "points + 3", "points + 2"])
        self.finish(REPLACE)
        b.click("Delete bonus")
        self.api("PUT", "traits/bonus", {"measure": "points + 4"})
        self.see_sides(["Definition", "points + 4"], button="Delete")
        self.finish(REMOVE)
        self.assertEqual(self.api("GET", "traits")["traits"], [])

    def prediction(self, b):
        b.open("predictions")
        b.click("Will buy again")
        self.lose("PUT", "predictions/")
        self.finish()
        made, = self.api("GET", "predictions")["predictions"]
        b.click(f"Delete {made['definition']['title']}")
        self.api("PUT", f"predictions/{made['name']}", {**made["definition"], "title": "Theirs"})
        self.see_sides(["Name", "Theirs"], button="Delete")
        self.finish(REMOVE)
        self.assertEqual(self.api("GET", "predictions")["predictions"], [])

    def lists(self, b):
        def rename(name, title):
            definition = self.api("GET", "recommenders/goods")["definition"]
            definition["lists"][name]["title"] = title
            self.api("PUT", "recommenders/goods", definition)

        b.open("recommendations")
        b.click("Set up recommendations")
        self.lose("PUT", "recommenders/goods")
        self.finish()
        b.click("Edit For you")
        b.fill("Name", "Mine")
        rename("discover", "Other")
        rename("for_you", "Theirs")
        self.see_sides(["Name", "Theirs", "Mine"])
        self.lose("PUT", "recommenders/goods", REPLACE)
        self.finish()
        b.click("Delete Buy again")
        self.lose("PUT", "recommenders/goods", "Delete")
        self.finish("Delete")
        lists = self.api("GET", "recommenders/goods")["definition"]["lists"]
        self.assertEqual({name: one["title"] for name, one in lists.items()},
                         {"for_you": "Mine", "discover": "Other", "at_hand": "In my shop"})

    def rows(self, b):
        def write(**cells):
            self.api("POST", "tables/products/rows", {"rows": [{"key": "N1", **cells}]})

        write(name="Milk", price=10)
        b.open("data", "tables", "products")
        b.click("Edit N1")
        b.fill("Price", "12.50")
        write(name="Oat milk")
        self.lose("POST", "rows$")
        self.finish()
        b.see("12.5")
        b.click("Edit N1")
        b.fill("Price", "13")
        write(price=14)
        self.see_sides(["Price", "14", "13"])
        self.finish(REPLACE)
        row, = self.api("POST", "tables/products/read", {"keys": ["N1"]})["rows"]
        self.assertEqual([row["name"], row["price"]], ["Oat milk", 13])


if __name__ == "__main__":
    unittest.main()
