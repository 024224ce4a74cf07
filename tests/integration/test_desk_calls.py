"""The desk finishes its calls: refused links, two cards, a changed phone, and forms whose answers are lost."""
import json
import os
import unittest
from pathlib import Path

from browser import ConsoleTest, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster
from test_console_board import TASKS
from test_console_desk import NARROW, OVERFLOWS, SCHEMA, ZONE

SHARED = "13700007011"
MORE_IDS = "  - {name: openid, limit: 5}\n  - {name: device, limit: 5, bridges: false}\ntraits:\n"
PLACES = "return [...document.querySelectorAll(arguments[0])].map((e) => e.getBoundingClientRect().toJSON())"


def card(number, phone, name="孙同号", guide="g1", **more):
    return {"source": "crm", "ids": {"member": number, "phone": phone}, "traits": {"name": name, "guide": guide},
            **more}


class DeskTest(ConsoleTest):
    options = {"schema": SCHEMA.replace("traits:\n", MORE_IDS, 1).replace("consents:", TASKS + "consents:"),
               "secure": True, "timezone": ZONE, "shards": 4, "sources": {"app": (KEY, ALL_RIGHTS)}}
    accounts = [("li", "desk", "--daily", "points=2000"), ("agent", "agent"), ("admin", "admin"),
                ("blind", "desk", "--mask", "phone", "--write", "tags"),
                ("narrow", "desk", "--write", "phone,openid"),
                ("wang", "guide", "--scope", "guide = g1", "--assign", "guide=g1", "--daily", "enrol=1,claim=1")]

    def send(self, *events):
        """In their order."""
        for event in events:
            self.sent = getattr(self, "sent", 0) + 1
            self.cluster.events([{"message_id": f"e{self.sent}", **event}])

    def person(self, key):
        return self.cluster.json("get", key)

    def one_id(self, key):
        return self.person(key)["one_id"]

    def audited(self, action):
        with open(os.path.join(self.cluster.folder, "data", "router-1.audit.jsonl"), encoding="utf-8") as f:
            return [line for line in map(json.loads, f) if line["action"] == action and line["outcome"] == "OK"]


class RoutesTest(DeskTest):
    def test_refused_links_two_cards_and_new_phones(self):
        self.sessions = {name: session_headers(self.cluster, name) for name, *_ in self.accounts}
        for step in self.show_others, self.erase, self.join_cards, self.change_phones, self.take_phones, \
                self.release_phones, self.undo_slips, self.forget_parted, self.refuse_birthdays:
            step()

    def ask(self, route, body, account="li", status=200):
        answer = self.cluster.http("POST", f"/v1/people/{route}", body, None, self.sessions[account])
        self.assertEqual(answer.status, status, answer.body)
        return answer.json

    def agreed(self, action, reason, account="li", **keys):
        return {**keys, "reason": reason, "token": self.ask("preview", {"action": action, **keys}, account)["token"]}

    def show_others(self):
        def others(answer):
            self.assertNotIn("refused_partial", answer)
            return sorted((o["one_id"], o.get("id"), o["holds"]) for o in answer.get("refused", []))

        self.send(card("K1", SHARED), card("K2", SHARED), card("K3", SHARED, guide="g2"),
                  {"ids": {"member": "K1", "device": "till"}}, {"ids": {"member": "K9", "device": "till"}})
        k1, k2, k3 = (self.one_id(f"member:K{n}") for n in (1, 2, 3))
        masked = "phone:+86137****7011"
        both = sorted([(k2, masked, False), (k3, masked, False)])
        self.assertEqual(others(self.ask("graph", {"key": k1})), both)
        self.assertEqual(others(self.ask("graph", {"key": k2})), [(k1, masked, True)])
        self.assertEqual(others(self.ask("preview", {"action": "erase", "key": k1})), both)
        found = self.ask("search", {"text": SHARED})
        self.assertEqual(([m["one_id"] for m in found["matches"]], others(found)), ([k1], both))
        self.assertEqual(others(self.ask("search", {"text": "K2"})), [])
        for route, body in ("graph", {"key": k1}), ("search", {"text": SHARED}):
            self.assertEqual(others(self.ask(route, body, "wang")), [(k2, masked, False)])
        self.assertEqual(others(self.ask("graph", {"key": k2}, "blind")), [(k1, None, True)])
        whole = [(k1, f"phone:+86{SHARED}", True)]
        self.assertEqual(others(self.cluster.json("graph", k2)), whole)
        self.assertEqual(others(self.cluster.json("erase", k2, "--preview")), whole)
        api = Described(self.cluster.gateway_ports[0], KEY)
        self.assertEqual(others(api.post("/v1/people/graph", {"key": k2})), whole)
        for command in ("graph", k1), ("erase", k1, "--preview"):
            self.assertIn(f"{k2} also gave phone:+86{SHARED} (limit)", self.cluster.ctl(*command).stdout)

    def erase(self):
        told = self.cluster.ctl("erase", "member:K1", "--yes").stderr
        self.assertIn(self.one_id("member:K2"), told)
        self.assertNotIn(SHARED, told)
        self.cluster.wait(lambda: SHARED not in self.cluster.ctl("refused").stdout, "the phone leaves the list")
        self.assertNotIn(SHARED, self.cluster.ctl("graph", "member:K2").stdout)

    def join_cards(self):
        self.send(card("A1", "13700000001", counters={"points": 10}), card("A2", "13700000001", counters={"points": 5}))
        keys = {"key": self.one_id("member:A1"), "other": self.one_id("member:A2")}
        self.ask("link", {**self.agreed("link", "same_person", "agent", **keys), "force": True}, "agent", 403)
        self.send({"ids": {"member": "A2", "openid": "o2"}})
        self.ask("link", {**self.agreed("link", "same_person", "narrow", **keys), "force": True}, "narrow", 403)
        body = self.agreed("link", "same_person", **keys)
        self.ask("link", body, status=409)
        for _ in range(2):
            self.ask("link", {**body, "force": True})
        self.assertEqual([(line["source"], line["reason"]) for line in self.audited("link")],
                         [("account:li", "same_person")])
        self.send(card("A2", "13700000001", counters={"points": 1}), card("A1", "13700000001", counters={"points": 1}),
                  {"ids": {"openid": "oa"}}, {"ids": {"member": "A2", "openid": "oa"}})
        self.assertEqual(self.person("openid:oa")["counters"], {"points": 17})
        self.assertNotIn("refused", self.ask("graph", {"key": "member:A2"}))

        self.send(card("F1", "13700000002"), {"ids": {"member": "F2", "device": "own"}})
        self.cluster.ctl("free", "phone:13700000002", "--to", "member:F2", "--yes")
        for key, other in ("member:F1", "member:F2"), ("member:A1", "device:own"), ("member:A1", "member:nobody"):
            self.ask("link", {**self.agreed("link", "same_person", key=key, other=other), "force": True}, status=403)

    def change(self, key, phone, reason="customer_request", status=200, **more):
        """Sends it twice, as after a lost answer."""
        body = self.agreed("current", reason, key=self.one_id(key), to=f"phone:{phone}", **more)
        key = body["key"]
        for _ in range(2):
            self.ask("current", body, status=status)
        if status == 200:
            self.assertEqual(self.person(key)["current"], {"phone": f"+86{phone}"})

    def change_phones(self):
        self.send(card("P1", "13600000000", consent={"marketing.sms": True}), {"ids": {"phone": "13600000010"}})
        for last in "1", "0", "1", "2", "3", "4":
            self.change("member:P1", f"1360000000{last}", keep_old=True)
        self.send({"ids": {"phone": "13600000003"}, "event": {"name": "order", "order_no": "old", "amount": 5}},
                  card("P1", "13600000003"))
        self.assertEqual(self.person("member:P1")["current"], {"phone": "+8613600000004"})
        self.assertEqual(self.cluster.count("consent(marketing.sms) and count(order, 2d) = 1"), 1)
        for phone in "13600000011", "13600000010":
            self.change("phone:13600000010", phone, keep_old=True)
        self.change("member:F1", "13700000002", "same_person", 409)
        self.ask("preview", {"action": "current", "key": "member:P1", "to": "phone:1390000010"}, status=400)
        self.ask("preview", {"action": "current", "key": "member:P1", "to": "phone:021-62345678"})
        self.ask("preview", {"action": "current", "key": "member:P1", "to": "phone:12"}, status=400)
        self.ask("preview", {"action": "current", "key": "member:P1", "to": "member:P2"}, status=400)
        self.assertEqual(self.audited("link")[-1]["reason"], "new_number")
        body = self.agreed("current", "new_number", key="phone:13600000011", to="phone:13600000012")
        self.cluster.ctl("free", "phone:13600000011", "--to", "member:F1", "--yes")
        self.assertEqual(self.ask("current", body, status=409)["error"]["code"], "changed")
        for account in "agent", "blind":
            body = self.agreed("current", "other", account, key="member:P1", to="phone:13600000009")
            self.ask("current", body, account, 403)

    def take_phones(self):
        self.send({"ids": {"phone": "13500000001", "openid": "visitor"}, "consent": {"marketing.sms": False}},
                  card("T1", "13500000002", counters={"points": 7}), card("T2", "13500000003"))
        self.change("member:P1", "13500000001", status=409)
        self.change("member:P1", "13500000001", "same_person")
        self.assertEqual(self.one_id("openid:visitor"), self.one_id("member:P1"))
        self.assertEqual(self.cluster.count("consent(marketing.sms)"), 0)
        self.change("member:P1", "13500000002", "number_changed_hands")
        old = self.person("member:T1")
        self.assertEqual((old["counters"], old.get("current", {})), ({"points": 7}, {}))
        self.change("member:T1", "13500000003", "same_person")
        self.assertEqual(self.one_id("member:T1"), self.one_id("member:T2"))
        self.assertEqual([line["reason"] for line in self.audited("free")[-2:]], ["number_changed_hands", "new_number"])

    def phones(self, key):
        return [phone.removeprefix("+86") for phone in self.person(key)["identities"].get("phone", [])]

    def release_phones(self):
        row = card("N1", "13900000100", "甲", consent={"marketing.sms": True})
        self.send(row)
        self.change("member:N1", "13900000200")
        self.send(row, {"ids": {"openid": "wxN", "phone": "13900000100"}, "traits": {"name": "新人"}},
                  {"ids": {"phone": "13900000100"}, "consent": {"marketing.sms": False}}, row)
        self.send({**row, "current": {"phone": "13900000100"}})
        members = Path(self.cluster.folder, "members.csv")
        members.write_text("member,phone,name\nN1,13900000100,甲\n", "utf-8")
        self.cluster.ctl("import", str(members), "--guess", "--yes")
        self.assertEqual(self.person("member:N1")["current"], {"phone": "+8613900000200"})
        self.assertEqual([self.phones("member:N1"), self.phones("openid:wxN")], [["13900000200"], ["13900000100"]])
        self.assertEqual(self.cluster.count('name = "甲" and consent(marketing.sms)'), 1)

        for account, old, new, yes in ("li", "13900000300", "13900000301", True), \
                ("narrow", "13900000302", "13900000303", False):
            self.send({"ids": {"phone": old}, "consent": {"marketing.sms": yes}, "counters": {"points": 3}})
            before = self.person(f"phone:{old}")
            body = self.agreed("current", "new_number", account, key=f"phone:{old}", to=f"phone:{new}")
            for _ in range(2):
                self.assertEqual(self.ask("current", body, account)["one_id"], before["one_id"])
                self.send({"ids": {"openid": f"next{old}", "phone": old}})
            after = self.person(before["one_id"])
            self.assertEqual((after["identities"], after["counters"], after["consents"]),
                             ({"phone": [f"+86{new}"]}, before["counters"], before["consents"]))

        self.send(card("N2", "13900000400"))
        body = self.agreed("current", "new_number", key="member:N2", to="phone:13900000401")
        self.ask("current", {**body, "keep_old": True})  # the state that a failure before the free leaves
        self.assertEqual(len(self.phones("member:N2")), 2)
        self.ask("current", body)
        self.assertEqual(self.phones("member:N2"), ["13900000401"])

    def undo_slips(self):
        self.send(card("D", "13900000500"), card("E", "13900000600"))
        for _ in range(2):
            self.change("member:D", "13900000600", "number_changed_hands")
            self.change("member:E", "13900000600", "number_changed_hands")
            self.change("member:D", "13900000500")
            self.assertEqual([self.phones("member:D"), self.phones("member:E")], [["13900000500"], ["13900000600"]])
        self.change("member:D", "13900000501")
        self.send({"ids": {"phone": "13900000500"}, "counters": {"points": 4}})
        self.change("member:D", "13900000500", "same_person")
        self.assertEqual((self.phones("member:D"), self.person("member:D")["counters"]),
                         (["13900000500"], {"points": 4}))
        self.send(card("X", "13900000501"))
        self.cluster.ctl("erase", "member:X", "--forever", "--yes")
        self.change("member:D", "13900000501", status=409)
        self.assertEqual(self.phones("member:D"), ["13900000500"])

    def forget_parted(self):
        self.send(*(card(f"R{n}", "13900000700") for n in (1, 2, 3)))
        self.cluster.ctl("link", "member:R1", "member:R2", "--force", "--yes")
        self.cluster.ctl("unlink", "member:R1", "member:R2", "--yes")
        for answer in (self.ask("graph", {"key": "member:R1"}), self.ask("graph", {"key": "member:R1"}, "wang"),
                       self.ask("search", {"text": "13900000700"}), self.cluster.json("graph", "member:R1"),
                       self.ask("preview", {"action": "erase", "key": "member:R1"})):
            self.assertEqual([other["one_id"] for other in answer["refused"]], [self.one_id("member:R3")])
        self.assertNotIn("refused", self.ask("graph", {"key": "member:R2"}))

    def refuse_birthdays(self):
        for day, status in ("2131-05-05", 400), ("lunar:2099-05-05", 400), ("--12-31", 200), ("1990-05-05", 200):
            self.ask("adjust", {"key": "member:P1", "request_id": day, "reason": "correction",
                                "traits": {"birth": day}}, status=status)
        self.ask("enrol", {"key": "phone:13400000001", "traits": {"birth": "2131-05-05"}}, "wang", 400)


class UpgradeTest(unittest.TestCase):
    def test_nodes_get_no_identities_before_the_switch(self):
        c = Cluster(nodes=1, shards=2, rules=25,
                    schema="identities: [{name: member, limit: 1}, {name: phone, limit: 1}]\n")
        self.addCleanup(c.stop)
        c.start()
        for number in "K1", "K2":
            c.events([{"ids": {"member": number, "phone": SHARED}}])
        self.assertEqual(c.json("graph", "member:K1").keys() & {"refused", "refused_partial"}, {"refused_partial"})
        c.upgrade()
        c.wait(lambda: "refused" in c.json("graph", "member:K1"), "the router has the new rules")


class PagesTest(DeskTest):
    def test_a_desk_and_an_admin(self):
        self.send(card("K1", SHARED), card("K2", SHARED), card("K3", SHARED, "孙第三"), card("H1", "13600000002", "何旧主"))
        b = self.browser("li")
        for step in self.refuse_input, self.join_cards, self.give_points, self.change_phone, self.part:
            step(b)
        self.switch(b, "blind")
        b.open("person", self.one_id("member:K1"))
        b.find("h1", "孙同号")
        b.settle()
        self.assertNotRegex(b.text(), "Link…|Unlink|Change the phone")
        self.switch(b, "admin")
        self.erase(b)

    def switch(self, b, account):
        b.driver.delete_all_cookies()
        b.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
        b.driver.refresh()
        b.sign_in(account)

    def twice(self, b, button, route):
        with b.losing("POST", f"/v1/people/{route}$"):
            b.click(button)
        b.see("The change may have been made")
        b.click(button)
        b.wait(lambda: not b.peek("footer"), "the dialog closes")
        b.settle()
        self.assertIsNone(b.peek("[role=alert]"), b.text())

    def refuse_input(self, b):
        b.click("Person")
        b.fill("Find a person", SHARED + "\n")
        b.see("3 people match", "Also gave Phone +86137****7011")
        b.open("person", self.one_id("member:K2"))
        b.see("Holds Phone +86137****7011")
        b.check_access()
        b.click("Adjust points")
        b.click("Take")
        b.fill("Amount", "900")
        b.choose("Reason", "A correction")
        b.see("At most 0 can be taken.")
        self.assertNotIn("→", b.find("form").text)
        self.assertIsNone(b.peek("[type=submit]"))
        b.click("Cancel")
        b.click("Correct")
        b.choose("Trait", "Birthday")
        b.choose("Reason", "A correction")
        b.fill("New value", "2131-05-05")
        self.assertEqual(b.find(".field-fault").text, "A birthday cannot be in the future.")
        self.assertIsNone(b.peek("[type=submit]"))
        b.fill("New value", "1990-05-05")
        self.twice(b, "Save", "adjust")

    def join_cards(self, b):
        b.click("Link…", b.find(".person-row"))
        b.click("Both are hers: link them, and keep both cards")
        b.choose("Reason", "They are the same person")
        self.twice(b, "Link", "link")
        b.see("Linked.")
        self.assertEqual(self.one_id("member:K1"), self.one_id("member:K2"))
        self.assertEqual(len(self.audited("link")), 1)

    def give_points(self, b):
        b.driver.refresh()
        b.see("Evidence of the links")
        b.click("Adjust points")
        b.fill("Amount", "100")
        b.choose("Reason", "Goodwill")
        self.assertIsNone(b.peek("[type=submit]"))
        menu = b.find("select", "For which card or account")
        b.choose("For which card or account", next(line.strip() for line in menu.text.splitlines() if "K2" in line))
        self.twice(b, b.find("[type=submit]").text, "adjust")
        split = self.cluster.json("unlink", "member:K1", "member:K2", "--preview")
        self.assertEqual([split[side].get("counters", {}).get("points", 0) for side in ("stays", "leaves")], [0, 100])
        b.click("Write a note")
        b.fill("Note", "Called.")
        self.twice(b, "Save", "adjust")
        self.assertEqual(self.cluster.count("count(note, 2d) = 1"), 1)

    def change_phone(self, b):
        b.click("Change the phone")
        for typed, text in ("1360000000", "has 11 digits"), ("abc", "not valid"), ("13600000001", "Nobody has"):
            b.fill("New phone number", typed)
            b.see(text)
        b.fill("New phone number", "13600000002")
        self.assertIn("何旧主", b.find("section", "Has the number now").text)
        b.choose("Reason", "The number has a new owner")
        b.click("She still uses the old number: keep both")
        b.settle()
        b.check_access()
        self.twice(b, "Change it", "current")
        b.see("The phone is changed")
        self.assertEqual(self.person("member:K2")["current"], {"phone": "+8613600000002"})
        self.assertEqual(len(self.audited("free")), 1)

    def part(self, b):
        b.act("[aria-label$='0002'][type=checkbox]", None, None, lambda box: box.click())
        b.click("Free…")
        b.choose("Reason", "The number has a new owner")
        self.twice(b, "Free", "free")
        b.see("Freed.")
        b.click("Unlink…")
        b.act("[aria-label$='K2'][type=checkbox]", None, None, lambda box: box.click())
        b.choose("Reason", "Two people were merged by mistake")
        self.twice(b, "Unlink", "unlink")
        b.see("Unlinked.")
        self.assertEqual(self.person("member:K2")["counters"], {"points": 100})

    def erase(self, b):
        b.open("person", self.one_id(f"phone:{SHARED}"))
        b.click("Erase…")
        b.wait(lambda: "孙第三" in b.find("form").text, "the preview names the other card")
        b.click("I understand that this cannot be undone")
        b.choose("Reason", "The customer asked for it")
        self.twice(b, "Erase", "erase")
        b.see("This person was erased", "were not erased", "孙第三")
        for text, answer in ("SO-20417", "cannot tell"), ("孙同号 7011", "cannot tell"), ("13100000000", "No erased"):
            b.fill("Find a person", text + "\n")
            b.click("Was this person erased?")
            b.see(answer)

    def test_a_crowded_phone_and_the_numbers_after_an_unlink(self):
        self.send(*(card(f"C{n}", SHARED) for n in range(23)), card("Y1", "13900000801"), card("Y2", "13900000802"),
                  {"ids": {"phone": "13900000803"}})
        b = self.browser("li")
        b.click("Person")
        b.fill("Find a person", SHARED + "\n")
        b.see("At least 21 people match")
        b.open("person", self.one_id("member:Y1"))
        b.click("Change the phone")
        b.fill("New phone number", "13900000803")
        b.see("it cannot be given back")
        b.fill("New phone number", "13900000802")
        b.see("+86139****0802")
        b.choose("Reason", "They are the same person")
        b.click("Change it")
        b.see("The phone is changed")
        b.settle()
        self.assertEqual(self.person("member:Y1")["identities"]["phone"], ["+8613900000802"])
        b.click("Unlink…")
        b.act("[aria-label$='Y2'][type=checkbox]", None, None, lambda box: box.click())
        b.see("Stays: messages will go to Phone +86139****0802", "Leaves: no number will get")

    def test_a_guide_taps_twice(self):
        def tap_twice(selector, toast, served):
            """The second tap comes after all that the first has loaded."""
            b.settle()
            b.script("document.querySelector(arguments[0]).scrollIntoView({block: 'center'})", selector)
            box = b.script(PLACES, selector)[0]
            for _ in range(2):
                for kind in "mousePressed", "mouseReleased":
                    b.driver.execute_cdp_cmd("Input.dispatchMouseEvent", {
                        "type": kind, "x": box["x"] + 9, "y": box["y"] + 9, "button": "left", "clickCount": 1})
                b.see(toast)
                b.find(f":has(> {selector.split()[-1]}:disabled)")
                b.settle()
            self.assertEqual(self.cluster.count("count(task, 2d) > 0"), served)
            return box

        self.send(*(card(f"G{n}", f"1390000000{n}", "陈宇雨", tags=["task:call"]) for n in range(7)),
                  {"ids": {"member": "G9", "phone": "13900000019"}, "traits": {"name": "周敏"},
                   "tags": ["task:a", "task:b", "task:c"]})
        b = self.browser("wang", size=NARROW)
        b.see("1 / 2")
        box = tap_twice(".guide-customer .button", "The task for 陈宇雨 is done.", 1)
        self.assertGreaterEqual(box["height"], 44)
        self.assertGreaterEqual(box["left"], b.script(PLACES, ".guide-customer a")[0]["right"])
        self.assertFalse(b.script(OVERFLOWS))
        with b.losing("POST", "/v1/people/adjust"):
            b.click("Mark as contacted")
        b.click("Mark as contacted")
        b.wait(lambda: len(b.script(PLACES, ".guide-customer :disabled")) == 2, "the retry succeeds")
        self.assertEqual([self.cluster.count(f"count({event}, 2d) = 1") for event in ("task", "note")], [2, 0])
        b.click("Next page")
        b.wait(lambda: len(b.script(PLACES, ".guide-customer .button:enabled")) == 2, "the next page skips nobody")

        for phone, button, route, name in (("13900000020", "Enrol", "enrol", "Member without a name"),
                                           ("13900000019", "A member without a guide? Claim", "claim", "周敏")):
            b.open("person")
            b.click("Enrol")
            b.fill("Phone", phone)
            self.twice(b, button, route)
            b.find("h1", name)
        tap_twice(".card .tight .button", "The task for 周敏 is done.", 3)
        with b.losing("POST", "/v1/people/adjust"):
            b.click("Done")
        b.click("Done")
        b.wait(lambda: len(b.script(PLACES, ".card s")) == 2, "the retry succeeds")
        self.assertNotIn("no longer open", b.text())
        self.assertEqual(self.person("member:G9")["tags"], ["task:b"])


if __name__ == "__main__":
    unittest.main()
