"""The search by name, last four digits and order number, against a plain model."""
import dataclasses
import json
import pathlib
import random
import re
import time
import unittest

from browser import add_account, session_headers
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster, ClusterTest
from test_activity import zone_at_noon

SCHEMA = """identities:
  - {name: login, limit: 100}
  - {name: phone, limit: 100, normalize: phone, search: last4}
  - {name: card, limit: 1, over_limit: newest, search: last4}
traits:
  - {name: name, type: string, search: true}
  - {name: guide, type: enum}
events:
  order: {key: [shop, no], fields: {shop: enum, no: text}, metrics: [count], keep_days: 400, search: true}
"""
UNMARKED = re.sub(r", search: \w+", "", SCHEMA)
NOW, DAY = int(time.time()) * 1000, 86400_000
NAMES, DIGITS = ("张伟", "王芳", "李娜", "Ann Lee", "买买提·艾力"), ("0007", "5678", "1234", "9000", "4321")
TWINS = "K98973", "K160794"  # they have one hash, as test_index_search shows


def order(number, shop="pos", **more):
    return {"name": "order", "shop": shop, "no": number, **more}


def search(cluster, text, key=KEY, headers=None):
    answers = []

    def is_whole():
        answers.append(cluster.http("POST", "/v1/people/search", {"text": text}, key, headers))
        assert answers[-1].status in (200, 503), answers[-1].body
        return "searched" in answers[-1].json and "partial" not in answers[-1].json

    cluster.wait(is_whole, "a search of all shards")
    return answers[-1].json


def use_schema(cluster, was, now):
    path = pathlib.Path(cluster.file)
    path.write_text(path.read_text("utf-8").replace(was, now), "utf-8")
    return cluster.ctl("schema", "apply", "--yes", *PATIENT)


@dataclasses.dataclass
class Login:
    """Its name was sent at a time that rises with its number."""
    number: int
    name: str
    phones: set
    orders: set


class ModelTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1, "schema": UNMARKED, "timezone": zone_at_noon()[0]}

    def add_people(self, n):
        events = []
        for i in range(len(self.logins), len(self.logins) + n):
            phone = f"139{i:04}{self.random.choice(DIGITS)}"
            login = Login(i, self.random.choice(NAMES), {phone}, {f"A{i // 2}"})
            self.logins.append(login)
            self.people.append([login])
            events.append({"ids": {"login": f"u{i}", "phone": phone}, "ts": NOW - DAY + i,
                           "traits": {"name": login.name}, "event": order(f"A{i // 2}", f"s{i % 2}")})
        self.cluster.events(events)

    def check(self):
        c = self.cluster
        expected = {text: set() for text in (*NAMES, *DIGITS, *(f"{n} {d}" for n in NAMES for d in DIGITS),
                                             *(f"A{i}" for i in range(len(self.logins) // 2 + 1)))}
        for logins in self.people:
            one_id = c.http("GET", f"/v1/profiles/login:u{logins[0].number}").json["one_id"]
            name = max(logins, key=lambda login: login.number).name
            for login in logins:
                digits = [phone[-4:] for phone in login.phones]
                for text in (name, *digits, *(f"{name} {d}" for d in digits), *login.orders):
                    expected[text].add((one_id, name))
        for text, people in expected.items():
            self.assertCountEqual([(m["one_id"], m["name"]) for m in search(c, text)["matches"]], people, text)

    def test_the_search_agrees_with_the_model(self):
        c, self.random, self.logins, self.people = self.cluster, random.Random(1), [], []
        self.add_people(20)
        self.assertEqual((len(search(c, "A1")["matches"]), search(c, "A1")["searched"]), (2, ["order"]))
        self.assertEqual(search(c, self.logins[0].name)["matches"], [])
        self.assertIn("trait name: the search finds people by it", use_schema(c, UNMARKED, SCHEMA).stdout)
        self.add_people(20)
        self.check()

        self.random.shuffle(self.people)
        for person in self.people[:12]:
            person += self.people.pop()
        c.events([{"ids": {"login": [f"u{login.number}" for login in person]}} for person in self.people[:12]])
        more = [(login, f"138{login.number:04}{self.random.choice(DIGITS)}") for login in self.logins[::3]]
        for login, phone in more:
            login.phones.add(phone)
        c.events([{"ids": {"login": f"u{login.number}", "phone": phone}} for login, phone in more])
        self.check()

        for person in self.people[:3]:
            self.people.append([person.pop()])
            c.ctl("unlink", f"login:u{person[0].number}", f"login:u{self.people[-1][0].number}", "--yes", *PATIENT)
        for login, phone in more[:4]:
            login.phones.remove(phone)
            c.ctl("free", f"phone:{phone}", "--yes", *PATIENT)
        c.ctl("erase", f"login:u{self.people.pop(5)[0].number}", "--yes", *PATIENT)
        wrong = pathlib.Path(c.folder, "wrong.jsonl")
        wrong.write_text(json.dumps({"ids": {"login": [f"u{person[0].number}" for person in self.people[:2]]},
                                     "event": order("A20")}) + "\n", "ascii")
        c.ctl("import", "undo", str(c.json("import", str(wrong), *PATIENT)["import"]["id"]), "--yes", *PATIENT)
        self.check()

        c.ctl("shard", "split", "0", "--yes", "--wait")
        self.check()
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        self.check()


class AnswersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        sources = {"all": (KEY, ALL_RIGHTS), "scoped": ("scoped", "read", None, "scope: 'guide = g1'"),
                   **{f"no_{field}": (f"no_{field}", "read", None, f"mask: [{field}]")
                      for field in ("name", "phone", "order")}}
        c = cls.cluster = Cluster(nodes=1, shards=2, gateways=1, gateway_options="console: true", schema=SCHEMA,
                                  sources=sources, sections="accounts: ./accounts.yml", timezone=zone_at_noon()[0])
        cls.addClassCleanup(c.stop)
        add_account(c, "li", "desk")
        c.start()
        c.events([{"ids": {"phone": f"137{i:04}8888"}, "traits": {"name": "王芳"}} for i in range(200)])
        ids = {"login": "wei", "phone": "13900015678"}
        c.events([{"ids": {"phone": "13600008888"}, "traits": {"name": "王芳", "guide": "g1"}},
                  {"ids": ids, "traits": {"name": "张伟"}, "event": order("TB-1")},
                  {"ids": ids, "event": order("8888")}, {"ids": ids, "event": order(TWINS[0])},
                  {"ids": ids, "event": order("wei")}, {"ids": ids, "event": order("VOID")},
                  {"ids": ids, "event": order("OLD"), "ts": NOW - 410 * DAY},
                  {"ids": {**ids, "card": "C1111"}, "ts": NOW - DAY}])
        c.events([{"ids": {**ids, "card": "C2222"}, "event": order("VOID", void=True)}])

    def ways(self, text, key=KEY):
        return [m.get("by", "exact") for m in search(self.cluster, text, key)["matches"]]

    def test_texts(self):
        for ways, texts in ((["last4"], ("5678", "张伟5678", " 张伟　５６７８ ", "2222")), (["trait"], ("张伟 ",)),
                            (["key"], ("tb-1", "VOID", TWINS[0])), (["exact"], ("wei", "13900015678")),
                            ([], ("张", "678", "15678", "王芳 5678", "1111", "OLD", TWINS[1], "x" * 1024))):
            for text in texts:
                self.assertEqual(self.ways(text), ways, text)

    def test_twenty_people_are_shown_and_orders_come_first(self):
        self.assertEqual(self.ways("8888"), ["key"] + ["last4"] * 19)
        self.assertTrue(search(self.cluster, "王芳")["more"])

    def test_outsiders_neither_crowd_out_an_insider_nor_show(self):
        for text in "王芳", "8888", "王芳 8888":
            answer = search(self.cluster, text, "scoped")
            self.assertEqual((len(answer["matches"]), answer.get("more")), (1, None), text)

    def test_hidden_fields_are_not_searched(self):
        texts = "张伟", "5678", "张伟 5678", "TB-1"
        for field, found in ("name", [0, 1, 0, 1]), ("phone", [1, 0, 0, 1]), ("order", [1, 1, 1, 0]):
            self.assertEqual([len(self.ways(text, f"no_{field}")) for text in texts], found, field)
            self.assertNotIn(field, search(self.cluster, "x", f"no_{field}")["searched"])
        self.assertNotIn("name", search(self.cluster, "5678", "no_name")["matches"][0])

    def test_an_account_gets_masked_phones_and_pays_for_each_person(self):
        c, headers = self.cluster, session_headers(self.cluster, "li")
        match, = search(c, "5678", None, headers)["matches"]
        self.assertEqual((match["id"], match["field"], match["name"]), ("phone:+86139****5678", "phone", "张伟"))
        search(c, "王芳", None, headers)
        used = {a["name"]: a["used"] for a in c.http("GET", "/v1/allowances", None, None, headers).json["allowances"]}
        self.assertGreaterEqual(used["people"], 21)


if __name__ == "__main__":
    unittest.main()
