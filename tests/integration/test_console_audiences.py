"""The console's Audiences page, and its editor."""
import csv
import datetime
import io
import operator
import random

import browser
from harness import SCHEMA
from marks import promise
from test_conditions import zone_near_noon

PEOPLE = 60
HOSTILE = "<img src=x onerror=alert(1)>"
CITIES = ["上海", "杭州", HOSTILE]
GOLD_BIRTHDAYS = "anniversary(birth) < 7 and level = gold"
HEIGHT = "return document.documentElement.scrollHeight"
ZONE_NAME, ZONE = zone_near_noon()


def member(i):
    """Its birthday is in i % 20 days. Every third is gold, and every fifth has two orders."""
    birthday = datetime.datetime.now(ZONE).date() + datetime.timedelta(days=i % 20)
    birth = birthday.replace(year=birthday.year - 28)
    person = {"ids": {"member": f"m{i}"}, "source": "pos"}
    return [{**person, "tags": ["618 大促"] * (i % 2), "counters": {"growth": 6000 if i % 3 == 0 else 10},
             "traits": {"name": f"顾客{i}", "birth": birth.isoformat(), "city": CITIES[i // 20 % 3]}},
            *[{**person, "event": {"name": "order", "amount": 100 + i, "category": "奶粉"}}] * 2 * (i % 5 == 0)]


class BuilderCase(browser.ConsoleTest):
    def editor(self):
        return self.b.find("textarea", "Condition")

    def counts(self, text, n):
        script = "return {...document.querySelector('[data-for]')?.dataset}"
        self.b.wait(lambda: self.b.script(script) == {"for": text, "count": str(n)}, f"{text} counts {n}")
        self.assertEqual(self.editor().get_property("value"), text)

    def rows(self):
        return self.b.script("""return [...document.querySelectorAll('.audiences-row')].map((row) =>
            [...row.querySelectorAll('select, input')].map((e) => e.selectedOptions?.[0].text ?? e.value))""")


class SequenceTest(BuilderCase):
    options = {"timezone": ZONE_NAME, "schema": SCHEMA.replace("  order: {fields: {", """\
  view: {fields: {category: enum}, metrics: [count], keep_days: 90}
  note: {key: note_id, history_days: 90, fields: {note_id: text}, metrics: [count], keep_days: 90}
  order: {key: order_no, history_days: 400, fields: {order_no: text, """)}

    def send_lives(self):
        """Each person acts under two identities, which merge at the end. Returns the events that still count."""
        dice, now = random.Random(5), datetime.datetime.now(ZONE)
        lives, events, voids, links = [], [], [], []
        for i in range(200):
            ids = {"member": f"m{i}", "unionid": f"u{i}"}
            lives.append([])
            links.append({"ids": ids})
            for n in range(dice.randrange(9)):
                day = -dice.choice([0, 1, 2, 29, 30])
                event = {"name": dice.choice(["view", "order"]), "category": dice.choice(["奶粉", "尿裤"])}
                if event["name"] == "order":
                    event |= {"order_no": f"o{i}-{n}", "amount": dice.choice([50, 200])}
                at = now.replace(hour=dice.randrange(10)) + datetime.timedelta(day)
                own = dict([dice.choice(list(ids.items()))])
                events.append({"ids": own, "ts": at.isoformat(timespec="seconds"), "event": event})
                if "order_no" in event and dice.random() < 0.3:
                    voids.append({"ids": own, "event": {"name": "order", "order_no": event["order_no"], "void": True}})
                else:
                    lives[-1].append({**event, "day": day})
        for batch in (events, voids[::2], links, voids[1::2]):
            self.cluster.events(batch)
        self.cluster.wait(lambda: self.cluster.count("true") == len(lives), "all have merged")
        return lives

    def check_choices(self, lives, is_a, is_b):
        days = [[[e["day"] for e in life if e["day"] > -30 and fits(e)] for fits in (is_a, is_b)] for life in lives]
        for words, follows, is_wanted in (("and on a later day", operator.gt, True),
                                          ("and on or after its last day, no", operator.ge, False),
                                          ("and after its last day, no", operator.gt, False),
                                          ("and on the same or a later day", operator.ge, True)):
            chosen = [f"m{i}" for i, (a_days, b_days) in enumerate(days)
                      if any(any(follows(b, a) for b in b_days) == is_wanted for a in a_days)]
            self.assertTrue(chosen)
            self.b.choose("Sequence", words)
            text = self.editor().get_property("value")
            self.counts(text, len(chosen))
            exported = self.cluster.ctl("export", text, "--ids", "member", "--format", "csv").stdout
            self.assertCountEqual([row["member"] for row in csv.DictReader(io.StringIO(exported))], chosen, text)

    def test_sequences_select_whom_their_words_say(self):
        lives = self.send_lives()
        b = self.b = self.browser("analyst")
        b.open("audiences", "new")
        self.assertNotIn("note.", b.find("select", "Add a rule").text)
        b.fill("Search fields", "then\n")
        self.check_choices(lives, lambda e: e["name"] == "view", lambda e: e["name"] == "order")

        b.click("Add a filter")
        b.choose("Field", "amount")
        b.fill("Value", "100")
        first = b.find(".audiences-filter:has([aria-label='Event A'])")
        b.click("Add a filter", first)
        b.fill("Value", "奶粉\n", first)
        b.see("has View (Category is “奶粉”) in the last 30 days and Order (Amount is at least 100) on the same or")
        self.check_choices(lives, lambda e: (e["name"], e["category"]) == ("view", "奶粉"),
                           lambda e: e.get("amount", 0) >= 100)
        b.check_access()

        b.click("Remove the rule")
        b.choose("Add a rule", "Age")
        self.counts("age(birth) between 25 and 34", 0)
        b.fill("Search fields", "categ")
        b.click("view.category · Behaviour")
        self.assertEqual(self.rows()[1][-3:], ["category", "is", ""])


class AudiencesTest(BuilderCase):
    options = {"timezone": ZONE_NAME,
               "schema": SCHEMA.replace("traits:\n", "traits:\n  - {name: name, type: string}\n")}

    @promise("console")
    def test_an_analyst_builds_saves_exports_and_tags_an_audience(self):
        self.cluster.events([event for i in range(PEOPLE) for event in member(i)])
        self.cluster.ctl("segment", "define", "沪上", "city = 上海")
        self.chosen = [i for i in range(PEOPLE) if i % 20 < 7 and i % 3 == 0]
        self.b = self.browser("analyst")
        self.b.click("Audiences")
        self.b.see("沪上", "City is “上海”", "33.3%", "Needs an event “view”")
        self.b.check_access()
        self.b.click("New audience")
        self.build_by_clicking()
        self.edit_the_text()
        self.complete_and_undo_by_keys()
        self.complete_values()
        self.save_and_export()
        self.tag_and_watch()
        self.start_from_a_template()

    def build_by_clicking(self):
        b = self.b
        b.choose("Add a rule", "Birthday")
        self.counts("anniversary(birth) < 7", 21)
        b.choose("Add a rule", "Level")
        b.see("Fill in each place", "Birthday is in the 7 days starting today")
        self.counts("anniversary(birth) < 7", 21)
        self.assertIsNone(b.peek("[role=alert]"))
        b.check_access()
        self.assertIsNone(b.peek("button", "Export"))
        b.choose("Value", "gold")
        self.counts(GOLD_BIRTHDAYS, len(self.chosen))
        b.choose("Add a rule", "Tag")
        height = b.script(HEIGHT)
        b.find("[role=combobox]", "Value").click()
        b.click("618 大促")
        b.click("Invert the rule")
        even = [i for i in self.chosen if i % 2 == 0]
        self.counts(GOLD_BIRTHDAYS + ' and not tag("618 大促")', len(even))
        b.wait(lambda: {a.text for a in b.driver.find_elements("css selector", "a[href^='#/person/']")} ==
               {f"顾客{i}" for i in even}, "the table has these members")
        self.assertGreaterEqual(b.script(HEIGHT), height, "a shorter page moves the rules")

    def edit_the_text(self):
        b = self.b
        text = "count(order, 30d) >= 2 or growth / 2 > 9999"
        b.fill("Condition", text)
        self.counts(text, 12)
        self.assertEqual(self.rows(), [["order", "how often", "in the last", "30", "is at least", "2"],
                                       ["As text", "growth / 2 > 9999"]])
        b.fill("Days", "7")
        self.counts(text.replace("30d", "7d"), 12)
        b.fill("Condition", "growth / 2 > 9999")
        b.fill("As text", "level = 金卡")
        b.click("Use its code")
        self.counts("level = gold", 20)
        b.fill("Condition", "city = 上海 and citi = 1")
        b.see("At character 15", "did you mean 'city'?")
        self.assertEqual(b.find(".mistake").text, "citi")
        b.fill("Condition", "city = ")
        b.find(".cut-short")
        for pinyin in ("h", "hang'zhou"):
            b.driver.execute_cdp_cmd("Input.imeSetComposition",
                                     {"text": pinyin, "selectionStart": len(pinyin), "selectionEnd": len(pinyin)})
            b.wait(lambda: pinyin in self.editor().get_property("value"), "the input method shows its letters")
        b.find("textarea.composing")
        self.assertIsNone(b.peek(".editor-error"))
        b.driver.execute_cdp_cmd("Input.insertText", {"text": "杭州"})
        self.counts("city = 杭州", 20)

    def complete_and_undo_by_keys(self):
        b, keys = self.b, browser.webdriver.Keys
        b.fill("Condition", "city = 上")
        option = b.find(browser.COMPLETION, "上海")
        self.assertEqual(self.editor().get_attribute("aria-activedescendant"), option.get_attribute("id"))
        self.editor().send_keys(keys.ESCAPE)
        self.assertIsNone(b.peek(browser.COMPLETION))
        self.editor().send_keys(keys.CONTROL, " ")
        b.find(browser.COMPLETION, "上海")
        self.editor().send_keys(keys.DOWN, keys.ENTER)
        self.counts("city = 上海", 20)
        b.click("Invert the rule")
        for key, text, n in (("z", "city = 上海", 20), ("z", "city = 上", 0), ("y", "city = 上海", 20)):
            self.editor().send_keys(keys.CONTROL, key)
            self.counts(text, n)

    def complete_values(self):
        b = self.b
        b.fill("Condition", "city = im")
        b.act(browser.COMPLETION, HOSTILE, None, lambda option: option.click())
        self.counts(f'city = "{HOSTILE}"', 20)
        self.editor().send_keys(browser.webdriver.Keys.TAB)
        self.assertFalse(b.script("return document.activeElement.closest('.editor')"))
        b.choose("Break down by", "city")
        b.find(".bars-label", HOSTILE)
        self.assertIsNone(b.peek("img[src=x]"))

    def save_and_export(self):
        b = self.b
        b.fill("Condition", GOLD_BIRTHDAYS)
        self.counts(GOLD_BIRTHDAYS, len(self.chosen))
        b.click("Save")
        b.fill("Name", "沪上\n")
        b.see("An audience of this name exists", "City is “上海”")
        b.fill("Name", "生日/gold\n")
        b.see("The trend begins tomorrow")
        self.assertEqual({s["name"]: s["expr"] for s in self.cluster.json("segment", "list")["segments"]},
                         {"沪上": "city = 上海", "生日/gold": GOLD_BIRTHDAYS})
        b.fill("Compare with", "沪上\n")
        b.see(f"{sum(i >= 20 for i in self.chosen)} members are in none of the others")
        for name in ("Export", "member", "Download"):
            b.click(name)
        name, data = b.downloaded()
        self.assertTrue(name.endswith(".csv") and data.startswith("\ufeff".encode()))
        self.assertCountEqual([(row["member"], row["name"]) for row in csv.DictReader(io.StringIO(data.decode()))],
                              [(f"m{i}", f"顾客{i}") for i in self.chosen])

    def tag_and_watch(self):
        b, n = self.b, len(self.chosen)
        for change, outcome, tagged in (("Add a tag", "have", n), ("Remove a tag", "are without", 0),
                                        ("Add a tag", "have", n)):
            b.click("Tag members")
            b.click(change)
            b.fill("Tag", "生日礼")
            b.click("Start")
            b.see(f"{n} members {outcome} the tag")
            b.click("Close")
            self.assertEqual([self.cluster.count(f"tag(生日礼) and {expr}") for expr in ("true", GOLD_BIRTHDAYS)],
                             [tagged, tagged])
        self.cluster.events([{"message_id": "late", "ids": {"member": "m2"}, "counters": {"growth": 6000}}])
        n += 1
        b.click("Tag members")
        b.see(f"Tag {n} members")
        b.click("Cancel")
        b.click("Watch")
        b.see("0 entered, 0 left")
        self.cluster.events([{"message_id": "upgrade", "ids": {"member": "m1"}, "counters": {"growth": 6000}}])
        b.see("1 entered, 0 left", self.cluster.json("get", "member:m1")["one_id"])
        self.counts(GOLD_BIRTHDAYS, n + 1)
        b.click("Delete")
        b.click("Delete")
        b.see("Start from a template")
        self.assertEqual([s["name"] for s in self.cluster.json("segment", "list")["segments"]], ["沪上"])

    def start_from_a_template(self):
        b = self.b
        b.click("Promising")
        orders, spend = "count(order, 365d)", "sum(order.amount, 365d)"
        self.counts(f"last(order, 365d) >= 0d ago and ({orders} <= 2 and {spend} > 240 or "
                    f"{orders} > 2 and {spend} <= 240)", 7)
        b.click("Save")
        b.click("Save")
        b.see("Computed from the members’ behaviour")
        b.resize(browser.PHONE)
        b.wait(lambda: b.script("return document.documentElement.scrollWidth <= innerWidth"), "it fits a phone")
