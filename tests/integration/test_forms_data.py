"""The forms of reports, models, imports, tables and feeds."""
import pathlib
import time

import test_model_commands
from databases import MariaDB
from forms import BOTH, DONE, REFUSED, Form, FormsTest, plays
from test_forms_settings import SCHEMA, OfSchema
from sql_feeding import ShopDatabase, SqlFeed, query

TABLES = "tables:\n  products: {for: [order.line.sku], columns: {price: number}}\n"
REPORT = {"kind": "report", "expr": "true", "options": {}}
PREDICTION = {"will": "count(order, 7d) >= 1", "within": "7d", "for": "count(order, 60d) >= 1", "consent": "none"}

CHANGES_NOTHING = {
    "pages/data/ConsentColumn.tsx:remap": "It reads a new guess of the mapping.",
    "pages/data/Lookup.tsx:fill": "It reads a row.",
    "pages/data/Lookup.tsx:save": "It downloads a table.",
    "pages/data/Setup.tsx:load": "It reads a mapping's file.",
    "pages/reports/Question.tsx:save": "It downloads a report.",
    "pages/reports/Saved.tsx:open": "It reads a saved report.",
}


class Polled:
    """The button may go at any time, because its page finds out by itself that the change is made."""

    def submit(self, b):
        def press():
            button = b.peek("button", self.button)
            return not button or b.script("arguments[0].click(); return true", button)

        b.wait(press, f"{self.button} is pressed")


class OnPage(Polled):
    """The button stands on a page."""

    second = DONE

    def resend(self, b):
        if self.is_open(b):
            self.submit(b)


class Deleting:
    actions = ("ui/Deletion.tsx:drop",)
    button, second = "Delete", DONE

    @property
    def request(self):
        return "DELETE", self.path


class Stored(Form):
    kind = None

    @property
    def path(self):
        return f"{self.kind}/{self.name}"

    @property
    def request(self):
        return "PUT", self.path

    def state(self):
        return self.api("GET", self.path)


# --- reports ---


class SaveReport(Stored):
    actions = ("pages/reports/Saved.tsx:save",)
    kind = "reports"

    def fill(self, b, editor):
        b.open("reports", ("report", "trend")[editor])
        b.click("Save the report")
        b.fill("Name", self.name)

    def sides(self):
        return ("Report\tReport\tTrend",)


class ReplaceReport(SaveReport):
    button = "Replace"

    def prepare(self):
        self.api("PUT", self.path, {**REPORT, "kind": "flows"})


class DeleteReport(Deleting, ReplaceReport):
    def fill(self, b, editor):
        b.open("reports", "report")
        b.click("Saved reports")
        b.click(f"Delete “{self.name}”")


class Pin(OnPage, ReplaceReport):
    actions = ("pages/reports/Saved.tsx:pin",)

    @property
    def button(self):
        return f"Show “{self.name}” on the dashboard"

    def fill(self, b, editor):
        b.open("reports", "report")
        b.click("Saved reports")
        b.find("button", self.button)


class Unpin(OnPage, SaveReport):
    actions = ("pages/reports/Dashboard.tsx:unpin",)

    @property
    def button(self):
        return f"Take “{self.name}” off the dashboard"

    def prepare(self):
        self.api("PUT", self.path, {**REPORT, "pinned": True})

    def fill(self, b, editor):
        b.open("reports", "dashboard")
        b.find("button", self.button)


class EditTrait(Stored):
    actions = ("pages/reports/TraitDialog.tsx:save",)
    kind = "traits"

    def prepare(self):
        self.api("PUT", self.path, {"measure": "points + 1"})

    def fill(self, b, editor):
        b.open("reports", "traits")
        b.click(f"Edit {self.name}")
        b.fill("Definition", self.sides()[editor])

    def sides(self):
        return "points + 2", "points + 3"


class NewTrait(EditTrait):
    second, told = REFUSED, "A computed trait has this name already"

    def prepare(self):
        pass

    def fill(self, b, editor):
        b.open("reports", "traits")
        b.click("New trait")
        b.fill("Name", self.name)
        b.fill("Definition", f"points  + {editor}")


class DeleteTrait(Deleting, EditTrait):
    def fill(self, b, editor):
        b.open("reports", "traits")
        b.click(f"Delete {self.name}")


@plays(SaveReport, ReplaceReport, DeleteReport, Pin, Unpin, NewTrait, EditTrait, DeleteTrait)
class ReportsTest(FormsTest):
    options = {"schema": SCHEMA, "secure": True}

    def test_a_deletion_meets_an_edit(self):
        form, _ = self.begin(DeleteTrait, "edited")
        form.api("PUT", form.path, {"measure": "points + 4"})
        self.delete_all_the_same(form)

    def test_a_full_dashboard_is_no_conflict(self):
        b = self.browsers[0]
        form, _ = self.begin(SaveReport, "full")
        for i in range(sum("pinned" in one for one in form.api("GET", "reports")["reports"]), 12):
            form.api("PUT", f"reports/tile{i}", {**REPORT, "pinned": True})
            self.addCleanup(form.api, "DELETE", f"reports/tile{i}")
        b.click("Show on the dashboard")
        form.submit(b)
        b.see("the dashboard holds at most 12 reports")


# --- models ---


class OfModel(Stored):
    def clear(self):
        if self.api("GET", "automations/keep"):
            self.api("DELETE", "automations/keep")
        for kind in "predictions", "recommenders":
            for model in self.api("GET", kind)[kind]:
                self.api("DELETE", f"{kind}/{model['name']}")

    def state(self):
        return [(model["definition"], model["defined_ms"], model["is_due"], model["state"], "waiting" in model)
                for model in self.api("GET", self.kind)[self.kind]]

    def publish(self, points):
        trainer = test_model_commands.CommandsTest()
        trainer.cluster = self.cluster
        trainer.publish(self.name, points)


class NewPrediction(OfModel):
    actions = ("pages/models/PredictionDialog.tsx:save",)
    kind, request = "predictions", ("PUT", "predictions/")
    prepare = OfModel.clear

    def fill(self, b, editor):
        b.open("predictions")
        b.click("Will buy again")
        b.fill("Name", self.sides()[editor])

    def sides(self):
        return "Mine", "Hers"


class OfPrediction(OfModel):
    kind = "predictions"

    def prepare(self):
        self.clear()
        self.api("PUT", self.path, PREDICTION)

    def fill(self, b, editor):
        b.open("predictions", self.name)
        b.find("button", self.button)


class DeletePrediction(Polled, Deleting, OfPrediction):
    def fill(self, b, editor):
        b.open("predictions", self.name)
        b.click(f"Delete {self.name}")


class Train(OnPage, OfPrediction):
    actions = ("pages/models/parts.tsx:train",)
    request, button = ("POST", "/train"), "Train again"

    def prepare(self):
        super().prepare()
        self.publish(0)


class Accept(OnPage, OfPrediction):
    actions = ("pages/models/Predictions.tsx:accept",)
    request, button = ("POST", "/accept"), "Accept"

    def prepare(self):
        super().prepare()
        self.publish(0)
        self.api("PUT", "automations/keep", {"when": f"{self.name} > 99", "steps": [{"name": "mark", "tag": ["sure"]}]})
        self.publish(100)


class NewRecommender(OfModel):
    actions = ("pages/models/RecommenderDialogs.tsx:create",)
    kind, request = "recommenders", ("PUT", "recommenders/")
    prepare = OfModel.clear

    def fill(self, b, editor):
        b.open("recommendations")
        b.click("Set up recommendations")
        if editor:
            b.choose("Needs consent to", self.sides()[0])

    def sides(self):
        return ("No consent: all members",)


class EditList(OfModel):
    actions = ("pages/models/RecommenderDialogs.tsx:save",)
    kind, opener = "recommenders", "Edit First"

    def prepare(self, second="Second"):
        if not self.api("GET", self.path):
            self.clear()
        self.api("PUT", self.path, {"of": "order.line.sku", "consent": "none",
                                    "lists": {"a": {"title": "First"}, "b": {"title": second}}})

    def fill(self, b, editor):
        b.open("recommendations", self.name)
        b.click(self.opener or f"Delete {self.name}")
        if self.button == "Save":
            b.fill("Name", self.sides()[editor])

    def sides(self):
        return "Mine", "Hers"


class NewList(EditList):
    opener, second, told = "Add a list", REFUSED, "A list has this name already"

    def fill(self, b, editor):
        super().fill(b, editor)
        b.fill("Name for programs", "c")


class DeleteList(EditList):
    actions = ("pages/models/RecommenderDialogs.tsx:drop",)
    opener, button, second = "Delete First", "Delete", DONE


class DeleteRecommender(Polled, Deleting, EditList):
    opener = None


@plays(NewPrediction, DeletePrediction, Train, Accept, NewRecommender, NewList, EditList, DeleteList, DeleteRecommender)
class ModelsTest(FormsTest):
    options = {"schema": SCHEMA + TABLES, "secure": False}  # the test speaks as a trainer

    def test_an_edit_of_another_list_stays(self):
        form, _ = self.begin(EditList, "part")
        form.prepare("Other")
        self.succeeds(form, self.browsers[0])
        (definition, *_), = form.state()
        self.assertEqual([one["title"] for one in definition["lists"].values()], ["Mine", "Other"])


# --- files and tables ---


def give(form, b, text):
    path = pathlib.Path(form.cluster.folder, f"{form.name}-{len(text)}.csv")
    if not path.exists():
        path.write_text(text, "utf-8")
    b.wait(lambda: b.driver.find_element("css selector", "[type=file]"), "a file").send_keys(str(path))


class Import(OnPage, Form):
    actions = "pages/data/Setup.tsx:begin", "pages/data/Outcome.tsx:again"
    request = "POST", "imports$"

    def fill(self, b, editor):
        b.open("data", "import")
        give(self, b, f"member,order_no,time,amount\n{self.name},{self.name},{time.strftime('%Y-01-01')},5\n")
        b.find("button", "Start the import")

    def offered(self, b):
        return next((name for name in ("Start the import", "Continue") if b.peek("button", name)), None)

    def is_open(self, b):
        return bool(self.offered(b))

    def submit(self, b):
        self.was_lost = self.offered(b) == "Continue"
        b.click(self.offered(b))

    def finish(self, b):
        b.see("The import is complete", *["The file came in several parts"] * self.was_lost)

    def state(self):
        return [self.cluster.count(f"sum(order.amount, ever) >= {n}") for n in (5, 10)]


class Undo(Form):
    actions = ("pages/data/Undo.tsx:decide",)
    request, button, second = ("POST", "/undo"), "Undo the import", DONE

    def prepare(self):
        self.cluster.events([{"ids": {"member": self.name}, "counters": {"points": 5}}])
        self.id = self.api("GET", "imports")["imports"][0]["id"]

    def fill(self, b, editor):
        b.open("data", "history")
        b.click("Undo…", b.find(".data-history tbody tr:first-child"))
        b.find("button", self.button)

    def state(self):
        entry = self.api("GET", f"imports/{self.id}")["import"]
        return entry["undone"], entry["undone_by"]


class ImportsField(OfSchema):
    actions = ("pages/data/NewField.tsx:save",)
    button, second = "Add the field", DONE

    def fill(self, b, editor):
        b.open("data", "import")
        give(self, b, f"member,{self.name}\nm1,dry\n")
        b.choose(self.name, "A new field…")
        b.find("button", self.button)


class OfferOfTables(OnPage, OfSchema):
    actions = ("pages/settings/Safeguards.tsx:apply",)
    button = "Set up the tables"

    def prepare(self):
        self.edit(version=1)

    def fill(self, b, editor):
        b.open("data", "tables")
        b.find("button", self.button)


class OfferOfConsent(OfferOfTables):
    button = "Add the consent “Marketing · SMS”"

    def fill(self, b, editor):
        b.open("data", "import")
        give(self, b, "member,接收短信\nm1,是\nm2,否\n")
        b.find("button", self.button)


@plays(Import, Undo, ImportsField, OfferOfTables, OfferOfConsent)
class ImportsTest(FormsTest):
    options = {"schema": SCHEMA, "secure": True}


class EditRow(Form):
    actions = ("pages/data/LookupRow.tsx:write",)
    request = "POST", "rows$"

    def prepare(self, name="Milk"):
        self.api("POST", "tables/products/rows", {"rows": [{"key": self.name, "name": name, "price": 10}]})

    def fill(self, b, editor):
        b.open("data", "tables", "products")
        b.click(f"Edit {self.name}")
        b.fill("Price", ("12.50", "13.5")[editor])

    def state(self):
        return self.api("POST", "tables/products/read", {"keys": [self.name, f"{self.name}_b"]})["rows"]

    def sides(self):
        return "12.5", "13.5"


class NewRow(EditRow):
    second, told = REFUSED, "A row with this code exists already"

    def prepare(self):
        pass

    def fill(self, b, editor):
        b.open("data", "tables", "products")
        b.click("Add a row")
        b.act("input[required]", None, None, lambda e: e.send_keys(self.name))
        b.fill("Price", self.sides()[editor])


class DeleteRow(EditRow):
    button, second = "Delete", DONE

    def fill(self, b, editor):
        super().fill(b, editor)
        b.click("Delete")


class UploadTable(NewRow):
    actions = ("pages/data/LookupUpload.tsx:start",)
    request, button, second = ("POST", "products/imports$"), "Import", BOTH

    def fill(self, b, editor):
        b.open("data", "tables", "products")
        b.click("Upload a file")
        give(self, b, f"key,name,price\n{self.name}{'_b' * editor},Milk,5\n")
        b.find("button", self.button)

    def is_open(self, b):
        return bool(b.peek("dialog[open] > form"))  # a tab has the button's name too


@plays(NewRow, EditRow, DeleteRow, UploadTable)
class TablesTest(FormsTest):
    options = {"schema": SCHEMA + TABLES, "secure": True}

    def test_an_edit_of_another_cell_stays(self):
        form, _ = self.begin(EditRow, "part")
        form.prepare("Oat milk")
        self.succeeds(form, self.browsers[0])
        self.assertEqual([(row["name"], row["price"]) for row in form.state()], [("Oat milk", 12.5)])


# --- feeds ---


class ConfirmBrake(Polled, Form):
    """An emptied table holds the brake."""

    actions = ("pages/settings/changes.tsx:action",)
    request, button, second = ("POST", "queries/.*/confirm"), "Delete", DONE

    def prepare(self):
        db = self.cluster.shop
        db.insert("orders", {"id": self.name})
        self.cluster.wait(self.state, "the order has come")
        db.run("DELETE FROM orders")
        self.cluster.wait(lambda: self.api("GET", "feeds/shop")["queries"][0]["braked"], "the brake holds")

    def fill(self, b, editor):
        b.open("data", "feeds")
        b.click("Confirm…")

    def state(self):
        return self.cluster.count("count(order, ever) >= 1")


@plays(ConfirmBrake)
class FeedsTest(FormsTest):
    options = {"schema": SCHEMA, "secure": False}

    @classmethod
    def start(cls):
        server = MariaDB().start()
        cls.addClassCleanup(server.close)
        db = cls.cluster.shop = ShopDatabase(server, "shop")
        cls.addClassCleanup(db.close)
        db.run("CREATE TABLE orders (id VARCHAR(40) PRIMARY KEY, made DATETIME DEFAULT NOW())")
        sql = 'SELECT id, id AS "field order_no", id AS "id member", made AS "time", 5.0 AS "field amount" FROM orders'
        feed = SqlFeed(cls.cluster, db, {"orders": query("orders", sql, event="order")})
        super().start()
        feed.start()
