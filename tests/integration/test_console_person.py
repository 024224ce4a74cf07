"""The console's page for a person: an agent undoes a wrong merge, and an admin erases a person."""
import json
import os
import time
from urllib.parse import unquote

from browser import PHONE, WIDE, ConsoleTest
from marks import promise

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 20}
  - {name: tmall, limit: 5}
  - {name: order, limit: 1000}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: name, type: string}
  - {name: city, type: enum}
  - {name: lat, type: number}
  - {name: points, type: counter, expires: {months: 12, at: month_end}, ledger: true}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number}
    lines: {sku: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 400
  cart:
    fields: {amount: number}
    metrics: [count, sum(amount)]
    keep_days: 30
currency: CNY
"""
MARKUP = "<img src=x onerror=alert(1)>"
NUMBER = "13900010001"
MASKED = "Phone +86139****0001"
ORDERS = 40

FETCH = """
const [path, body, done] = arguments;
fetch(path, {method: 'POST', headers: {'Oneid-Console': '1'}, body: JSON.stringify(body)}).then((r) => done(r.status));
"""
BOXES = "return [...document.querySelectorAll('svg [role=button]')].map((e) => e.getBoundingClientRect().toJSON())"


def events():
    """A till has typed Anna's phone on Ben's order. Cara's Tmall account is also Anna's card number."""
    start = int(time.time() * 1000) - 86_400_000
    yield {"message_id": "a1", "source": "crm", "ids": {"member": "M1", "phone": NUMBER, "openid": MARKUP},
           "traits": {"name": "Anna", "city": MARKUP}, "tags": [MARKUP]}
    for i in range(ORDERS):
        yield {"source": "shop", "ts": start + i * 1000, "ids": {"member": "M1", "order": f"N{i}"},
               "counters": {"points": 10}, "event": {"name": "order", "order_no": f"N{i}", "amount": 100,
                                                     "lines": [{"sku": f"milk-{i}", "qty": 2, "amount": 100}]}}
    yield {"ids": {"member": "M1"}, "event": {"name": "order", "order_no": "N39", "refund": "R1", "amount": 50}}
    yield {"ids": {"member": "M1"}, "event": {"name": "order", "order_no": "N38", "void": True}}
    yield {"source": "till-7", "ts": start - 1000, "ids": {"tmall": "ben", "phone": NUMBER},
           "counters": {"points": 7}, "event": {"name": "order", "order_no": "B2", "amount": 70}}
    yield {"ids": {"tmall": "ben"}, "ts": start, "traits": {"name": "Ben"}}
    yield {"ids": {"tmall": "M1"}, "traits": {"lat": 31.230416}, "event": {"name": "cart", "amount": 99}}
    yield {"ids": {"tmall": "M1"}, "traits": {"name": "Cara"}}


class PersonTest(ConsoleTest):
    options = {"schema": SCHEMA, "secure": True}

    def person(self, key):
        return self.cluster.json("get", key)

    def audited(self, action):
        with open(os.path.join(self.cluster.folder, "data", "router-1.audit.jsonl"), encoding="utf-8") as f:
            lines = [line for line in map(json.loads, f) if (line["action"], line["outcome"]) == (action, "OK")]
        return [(line["source"], line.get("reason"), line.get("ticket")) for line in lines]

    @promise("console")
    def test_the_strongest_identity_is_proposed_to_stay(self):
        for ids in ({"tmall": "ben"}, {"tmall": "ben", "phone": NUMBER}, {"member": "M1", "phone": NUMBER}):
            self.cluster.events([{"ids": ids}])
        b = self.browser("agent")
        b.open("person", self.person("member:M1")["one_id"])
        b.click("Unlink…")
        chosen = b.script("return arguments[0].selectedOptions[0].text", b.find("select", "Keeps the One-ID"))
        self.assertEqual(chosen, "Member card M1")
        b.click("Tmall ben")
        b.see("The One-ID was first given to the person who leaves")

    def test_jobs_of_an_agent_and_of_an_admin(self):
        self.cluster.ctl("import", "-", "--in-flight", "1", data="".join(
            json.dumps({"message_id": f"m{i}", **event}) + "\n" for i, event in enumerate(events())))
        self.cluster.ctl("segment", "define", "regulars", "count(order) >= 2")
        self.cluster.ctl("trait", "define", "yearly", "sum(order.amount, 365d)")
        self.anna = self.person("member:M1")["one_id"]
        b = self.browser("agent")
        b.script("performance.setResourceTimingBufferSize(5000); window.places = [];"
                 "addEventListener('hashchange', (event) => places.push(event.newURL))")
        for step in (self.find_and_read, self.reveal, self.unlink, self.be_denied, self.link_and_free, self.check_urls):
            step(b)
        b.click("Sign out")
        b.sign_in("admin")
        self.erase(b)

    def find_and_read(self, b):
        b.see("Or open a member", "Anna")
        b.fill("Find a person", "nobody\n")
        b.see("Nobody has this key")
        b.fill("Find a person", "M1\n")
        b.see("2 people match", "Cara")
        b.fill("Find a person", "tmall:M1\n")
        b.see("31.230416", "¥99")
        self.assertNotIn("Total spent", b.text(), "a cart is no order")
        b.fill("Find a person", "１３９ 0001-0001\n")
        b.see("¥98 an order")
        b.see(MASKED, "regulars", "yearly", "3,920", "Partly refunded", "Cancelled", "milk-39", "N38 · cancelled")
        self.assertEqual(b.script("return location.hash"), f"#/person/{self.anna}")
        b.click("Show more")
        b.click("Show more")
        b.see("Order N0\n", "Order B2")

        for card in ("Tags", "Traits", "Identities"):
            self.assertIn(MARKUP, b.find("section", card).text)
        self.assertEqual(b.script("return document.querySelectorAll('main img').length"), 0)

        b.find("[role=button]", f"Order no. {ORDERS} of them")
        boxes = b.script(BOXES)
        b.check_access()
        self.assertEqual(len(boxes), 5)
        for i, p in enumerate(boxes):
            for q in boxes[:i]:
                self.assertTrue(abs(p["x"] - q["x"]) >= p["width"] or abs(p["y"] - q["y"]) >= p["height"], (p, q))

        b.resize(PHONE)
        for tab, text in (("Orders", "Order N39"), ("Points", "until 20"), ("Identities", "Message B2 from till-7")):
            b.click(tab)
            b.see(text)
            self.assertLessEqual(b.script("return document.documentElement.scrollWidth"), PHONE[0])
        b.resize(WIDE)

    def reveal(self, b):
        self.assertNotIn(NUMBER, b.driver.page_source)
        b.click(f"Reveal {MASKED}")
        b.see(f"+86{NUMBER}")
        self.assertEqual(self.audited("reveal"), [("account:agent", None, None)])
        b.click("Mask again")
        b.wait(lambda: NUMBER not in b.driver.page_source, "the phone is masked again")

    def unlink(self, b):
        for name in ("Member card M1", "Tmall ben"):
            b.find("svg [role=button]", name).send_keys("\n")
        why = b.find("section", "Why Member card M1 and Tmall ben are one person")
        b.wait(lambda: "Message a1 from crm" in why.text and "Message B2 from till-7" in why.text, "the chain is shown")
        b.click("They are two people…")
        b.find("section", "Leaves")
        b.choose("Keeps the One-ID", "Tmall ben")
        b.click("Member card M1")
        b.wait(lambda: "Anna" in b.find("section", "Leaves").text, "Anna would leave")
        self.assertIn(MASKED, b.find("section", "Stays").text)
        b.click("Swap")
        b.wait(lambda: "Ben" in b.find("section", "Leaves").text, "Ben would leave")
        self.assertIn(MASKED, b.find("section", "Leaves").text, "a swap moves no identity to the other person")
        b.click("Cancel")
        b.click("Unlink here…", within=why)  # the last link, from the phone to Ben
        self.assertRegex(b.find("section", "Leaves").text, r"(?s)Ben.*Tmall ben.*1 · ¥70.*Drops out of\s+regulars")
        self.assertRegex(b.find("section", "Stays").text, r"(?s)Anna.*39 · ¥3,850.*Remains in\s+regulars")
        b.see(f"Both have used {MASKED}")
        self.assertIsNone(b.peek("button", "Unlink"), "a reason is required")
        b.choose("Reason", "Two people were merged by mistake")
        b.fill("Ticket (optional)", "CS-17")
        b.check_access()

        self.cluster.events([{"ids": {"tmall": "ben", "order": "B3"}}])
        b.click("Unlink")
        b.see("The person has changed meanwhile")
        self.assertEqual(self.person("tmall:ben")["one_id"], self.anna)
        b.wait(lambda: "B3" in b.find("section", "Leaves").text, "the preview is new")
        b.click("Unlink")
        b.see("This is the person who left", "Stayed in an unlink by agent")
        self.assertIn("Member card M1", b.find("section", "Kept apart from other people").text)
        ben = self.person("tmall:ben")
        self.assertEqual((ben["traits"], ben["counters"]), ({"name": "Ben"}, {"points": 7}))
        self.assertEqual(self.person(f"phone:{NUMBER}")["one_id"], self.anna)
        self.assertEqual(self.audited("unlink"), [("account:agent", "wrong_merge", "CS-17")])
        b.click("Open the person who left")
        b.find("h1", "Ben")
        self.assertEqual(b.script("return location.hash"), f"#/person/{ben['one_id']}")

    def be_denied(self, b):
        b.find("button", "Link…")
        self.assertNotRegex(b.text(), "Erase|Export")
        for path, body in (("/v1/people/erase", {"key": self.anna, "token": "x", "reason": "legal"}),
                           ("/v1/export", {"expr": "true"})):
            self.assertEqual(b.driver.execute_async_script(FETCH, path, body), 403, path)
        self.assertEqual(b.driver.execute_async_script(FETCH, "/v1/people/graph", {"key": self.anna}), 200)

    def link_and_free(self, b):
        before = {self.person(key)["one_id"] for key in ("tmall:ben", "tmall:M1")}
        b.click("Link…")
        b.fill("Find the other profile", "tmall:M1\n")
        self.assertIn("Cara", b.find("section", "The other profile").text)
        b.choose("Reason", "They are the same person")
        b.check_access()
        b.click("Link")
        b.see("The two profiles are one person", "Linked by hand by agent")
        survivor = self.person("tmall:M1")["one_id"]
        self.assertEqual(self.person("tmall:ben")["one_id"], survivor)
        b.open("person", self.anna)
        b.find("h1", "Anna")
        b.open("person", *before - {survivor})
        b.wait(lambda: b.script("return location.hash") == f"#/person/{survivor}", "a merged One-ID leads on")

        b.open("person", self.anna)
        b.click(MASKED)
        b.click("Free…")
        b.click("I know the new owner")
        b.fill("Find the new owner", f"{survivor}\n")
        b.find("section", "The new owner")
        b.choose("Reason", "The number has a new owner")
        b.click("Free")
        b.see("Freed, and given to this person")
        self.assertEqual(self.person(f"phone:{NUMBER}")["one_id"], survivor)

    def check_urls(self, b):
        urls = b.script("return [...performance.getEntries().map((entry) => entry.name), ...places]")
        self.assertTrue(any("/history?" in url for url in urls), urls)
        self.assertFalse(any("/segments/list" in url for url in urls), "a listing could push out an export's")
        for url in urls:
            if not url.endswith(".js"):
                self.assertNotRegex(unquote(url), rf"{NUMBER}|\*|M1|\bben\b|nobody|onerror|ref_")

    def erase(self, b):
        b.open("person", self.anna)
        b.click("Erase…")
        self.assertIn("Anna", b.find("section", "To be erased").text)
        b.choose("Reason", "The customer asked for it")
        self.assertIsNone(b.peek("button", "Erase"))
        b.click("I understand that this cannot be undone")
        b.click("Erase")
        b.see("This person was erased", "Node 1")
        b.check_access()
        self.assertNotIn("Anna", b.text())
        self.assertNotEqual(self.cluster.ctl("get", "member:M1", check=False).returncode, 0)
        self.assertEqual(self.cluster.json("erased", self.anna)["operator"], "account:admin")
        self.assertEqual(self.audited("erase"), [("account:admin", "customer_request", None)])
        b.open("person")
        b.fill("Find a person", "N7\n")
        b.click("Was this person erased?")
        b.see("This person was erased", self.anna)
