"""Why, unlink, link, free and erase as operators use them, with the schema of the shipped cluster file."""
import json
import os
import pty
import subprocess
import time

from harness import BIN, WAIT_S, ClusterTest, SharedClusterTest
from marks import promise

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
CASES = os.path.join(ROOT, "tests/cases")
with open(os.path.join(ROOT, "cluster.yml"), encoding="utf-8") as shipped:
    SHIPPED = "identities:" + shipped.read().partition("\nidentities:")[2].partition("\nlimits:")[0]


class People:
    """Each test has identities of its own."""

    options = {"nodes": 2, "schema": SHIPPED}

    def get(self, key):
        return self.cluster.json("get", key)

    def points(self, key):
        return self.get(key)["counters"].get("points", 0)

    def fails(self, text, *args):
        out = self.cluster.ctl(*args, check=False)
        self.assertEqual(out.returncode, 1, out)
        self.assertIn(text, out.stderr)

    def is_nobody(self, key):
        self.fails("not found", "get", key)

    def send(self, message, points=0, check=True, ts=None, **ids):
        event = {"message_id": message, "ids": ids, "source": "shop", "add": {"points": points}}
        return self.cluster.events([dict(event, ts=ts) if ts else event], check=check)

    def tearDown(self):
        self.cluster.ctl("check")


@promise("reversible")
class Cases(People, SharedClusterTest):
    def load(self, name, lines=slice(None), **kw):
        with open(os.path.join(CASES, name + ".jsonl"), encoding="utf-8") as f:
            return self.cluster.events([json.loads(line) for line in f][lines], **kw)

    def test_01_unmerge(self):
        self.load("01-unmerge")
        self.assertEqual(self.points("tmall:c01-a"), 580 + 59)  # an order earns 59
        self.cluster.ctl("unlink", "tmall:c01-a", "tmall:c01-b", "--yes")
        self.load("01-unmerge")
        self.send("c01-later", tmall="c01-b", phone="13900010001")
        a, b = self.get("tmall:c01-a"), self.get("order:c01-o9")
        self.assertEqual(a["identities"], {"phone": ["+8613900010001"], "tmall": ["c01-a"]})
        self.assertEqual(b["identities"], {"phone": ["+8613900010002"], "tmall": ["c01-b"], "order": ["c01-o9"]})
        self.assertEqual((a["counters"]["points"], a["traits"], a["metrics"]), (500, {"city": "上海"}, {}))
        self.assertEqual((b["counters"]["points"], b["traits"], b["metrics"]["order"]["count"]), (139, {"city": "杭州"}, 1))

    def test_02_erase(self):
        self.load("02-erase")
        self.cluster.ctl("erase", "phone:13900020001", "--yes")
        self.assertIn("was erased", self.load("02-erase", check=False).stderr)
        self.is_nobody("phone:13900020001")
        self.is_nobody("openid:c02-o1")
        self.assertEqual(self.cluster.count('name = "客户二"'), 0)

    def test_03_recycled_phone(self):
        self.load("03-recycled-phone", slice(2))
        self.cluster.ctl("free", "phone:13900030001", "--yes")
        self.load("03-recycled-phone")
        old, new = self.get("openid:c03-old"), self.get("phone:13900030001")
        self.assertEqual((old["identities"]["phone"], old["counters"]["points"], old["traits"]),
                         (["+8613900030002"], 900, {"city": "上海"}))
        self.assertEqual((new["identities"]["openid"], new["counters"], new["tags"]), (["c03-new"], {}, []))

    def test_03b_fourth_number(self):
        for _ in range(2):
            self.load("03b-fourth-number")
            p = self.get("member:c03b-M")
            self.assertEqual(p["identities"]["phone"], ["+8613900030016", "+8613900030017", "+8613900030018"])
            self.assertEqual((p["current"], p["metrics"]["order"]["count"]), ({"phone": "+8613900030016"}, 1))
            self.is_nobody("phone:13900030019")
        rows = map(json.loads, self.cluster.ctl("export", "has(member)", "--ids", "phone").stdout.splitlines())
        row = next(r for r in rows if r["one_id"] == p["one_id"])
        self.assertEqual((row["current"], row["ids"]["phone"][0]), (p["current"], "+8613900030016"))

    def test_10_browser_and_server(self):
        self.load("10-browser-and-server")
        self.assertEqual(self.points("phone:13900100001"), 199)

    def test_13_two_cards(self):
        self.load("13-merge-two-cards")
        self.fails("limit", "link", "member:c13b-A", "member:c13b-B", "--yes")
        self.cluster.ctl("link", "member:c13b-A", "member:c13b-B", "--force", "--yes")
        self.assertEqual((self.points("member:c13b-A"), self.get("member:c13b-B")["channels"]), (300, {}))


@promise("reversible")
class Changes(People, SharedClusterTest):
    def merge_wrongly(self, name, phone):
        self.send(f"{name}1", 500, tmall=f"{name}-a", phone=phone)
        self.send(f"{name}2", 80, tmall=f"{name}-b")
        before = self.get(f"tmall:{name}-b")["one_id"]
        self.send(f"{name}3", tmall=f"{name}-b", phone=phone)
        return f"tmall:{name}-a", f"tmall:{name}-b", before

    def test_why_names_the_messages_and_then_the_unlink(self):
        c = self.cluster
        a, b, old_one_id = self.merge_wrongly("why", "13900110001")
        self.assertEqual([(e["from"], e["message_id"], e["source"]) for e in c.json("why", a, b)["path"]],
                         [(a, "why1", "shop"), ("phone:+8613900110001", "why3", "shop")])
        self.assertEqual(c.ctl("graph", a, "--dot").stdout.count(" -- "), 2)
        left = c.json("unlink", a, b, "--yes")["one_id"]
        self.assertEqual(self.get(old_one_id)["one_id"], left)
        self.assertEqual([(s["action"], s["number"]) for s in c.json("why", a, b)["apart"]], [("unlink", left)])
        self.fails("do not all belong to one person", "unlink", a, b, "--yes")
        c.ctl("link", a, b, "--yes")
        self.assertEqual((self.points(old_one_id), c.json("graph", a)["apart"]), (580, []))
        self.assertIn("linked by hand", c.ctl("why", a, b).stdout)

    def test_the_preview_is_what_happens_and_watchers_get_the_difference(self):
        c = self.cluster
        a, b, _ = self.merge_wrongly("pre", "13900120001")
        self.send("pre4", 3, phone="13900120001")
        for name, expr in {"rich": "points > 550", "poor": "points < 100", "any": "points > 0"}.items():
            c.ctl("segment", "define", name, expr)
        watch = ("watch", "any", "--once", "--json", "--cursor-file", os.path.join(c.folder, "cursor"))
        c.ctl(*watch)
        seen = c.json("unlink", a, b, "--preview")
        self.assertEqual(seen["stays"].pop("segments"), {"rich": "leaves", "any": "remains"})
        self.assertEqual(seen["leaves"].pop("segments"), {"rich": "leaves", "poor": "enters", "any": "remains"})
        self.assertEqual(([e["message_id"] for e in seen["cut"]], seen["shared"]), (["pre3"], ["phone:+8613900120001"]))
        self.assertEqual(self.points(b), 583)
        left = c.json("unlink", a, b, "--yes")["one_id"]
        after = [self.get(key) for key in (a, b)]
        self.assertEqual(after, [seen["stays"], dict(seen["leaves"], one_id=left)])
        self.assertEqual([e["one_id"] for e in map(json.loads, c.ctl(*watch).stdout.splitlines()) if "one_id" in e], [left])

    def on_terminal(self, args, answer, meanwhile=lambda: None):
        ours, theirs = pty.openpty()
        with subprocess.Popen([f"{BIN}/oneidctl", "-c", self.cluster.file, *args], stdin=theirs,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as p:
            self.assertIn(b"[y/N]", p.stderr.read1())
            meanwhile()
            os.write(ours, answer)
            said = p.communicate(timeout=WAIT_S)[1].decode()
        os.close(ours)
        os.close(theirs)
        return p.returncode, said

    def test_nothing_changes_without_a_yes_to_what_was_shown(self):
        a, b, _ = self.merge_wrongly("ask", "13900140001")
        for args in (("unlink", a, b), ("free", b), ("erase", a), ("link", a, b)):
            self.fails("--yes is needed", *args)
        self.assertEqual(self.on_terminal(("erase", a), b"\n")[0], 1)
        _, said = self.on_terminal(("erase", a), b"y\n", lambda: self.send("ask4", tmall="ask-a", douyin="ask-c"))
        self.assertIn("changed since the preview", said)
        self.assertEqual(self.points(b), 580)
        self.assertEqual(self.on_terminal(("unlink", a, b), b"y\n")[0], 0)
        self.assertEqual(self.points(b), 80)

    def test_a_number_changes_hands(self):
        c, phone = self.cluster, "13900150001"
        self.send("re1", 900, openid="re-old", phone=phone)
        self.send("re2", 7, phone=phone)
        self.send("re3", 1, member="re-new")
        people = c.stats()["profiles"]
        self.fails("new owner", "free", f"phone:{phone}", "--to", "member:re-typo", "--yes")
        self.fails("unlink them", "free", f"phone:{phone}", "--to", "openid:re-old", "--yes")
        for _ in range(2):
            c.ctl("free", f"phone:{phone}", "--to", "member:re-new", "--yes")
        self.send("re2", 7, phone=phone)
        self.send("re4", 10, openid="re-old", phone=phone)
        self.send("re5", 2, phone=phone)
        self.assertEqual((self.points("openid:re-old"), self.points("member:re-new")), (917, 3))
        self.assertEqual(c.stats()["profiles"], people)
        self.assertNotIn(phone, c.ctl("graph", "openid:re-old").stdout)
        self.assertEqual(c.json("why", "openid:re-old", "member:re-new")["apart"][0]["action"], "free")

    def test_the_newest_numbers_stay_in_whatever_order_they_come(self):
        now = int(time.time() * 1000)
        self.cluster.events([{"ids": {"member": f"new-{k}", "phone": f"139016{k:02}{n:03}"}, "ts": now - 1000 * n}
                             for k in range(1, 13) for n in (i * k % 13 for i in range(1, 13))])
        for k in range(1, 13):
            self.assertEqual(self.get(f"member:new-{k}")["identities"]["phone"], [f"+86139016{k:02}{n:03}" for n in (1, 2, 3)])

    def test_an_erased_person_comes_back_by_a_new_event_only(self):
        c, phone = self.cluster, "13900170001"
        self.send("er1", 5, member="er-a", phone=phone)
        self.send("er2", 6, member="er-b", phone=phone)
        self.assertIn(phone, c.ctl("refused", "--limit", "1000").stdout)
        receipt = c.json("erase", "member:er-a", "--yes")
        people = c.stats()["profiles"]
        self.is_nobody(receipt["one_id"])
        self.assertIn("was erased", self.send("er1", 5, member="er-a", phone=phone, check=False).stderr)
        self.assertIn("was erased", self.send("er3", order="er-o", phone=phone, ts=receipt["ts"] - 1, check=False).stderr)
        self.send("er4", 1, member="er-b", phone=phone, ts=receipt["ts"] - 1)
        self.assertEqual((c.stats()["profiles"], self.points("member:er-b")), (people, 7))
        self.assertNotIn(phone, c.ctl("refused", "--limit", "1000").stdout)
        self.assertEqual(c.json("erase", f"phone:{phone}", "--yes")["ts"], receipt["ts"])
        self.send("er5", 2, member="er-a", ts=receipt["ts"] + 1)
        self.send("er1", 5, member="er-a", phone=phone)
        self.assertEqual(self.points("member:er-a"), 2)
        self.is_nobody(f"phone:{phone}")
        self.assertEqual(c.json("erased", receipt["one_id"])["identities"], 2)
        self.fails("no such person was erased", "erased", "member:er-b")
        c.ctl("erase", "member:er-a", "--forever", "--yes")
        self.assertIn("was erased", self.send("er6", member="er-a", ts=receipt["ts"] + 3600000, check=False).stderr)

    def test_events_of_a_displaced_number_neither_count_again_nor_survive_an_erase(self):
        c, phone, then = self.cluster, "13900190000", int(time.time() * 1000) - 60000
        history = [{"message_id": f"di{i}", "ids": {"phone": phone, "device": "di-shared"}, "add": {"points": 1}} for i in range(300)]
        self.send("di-other", member="di-other", device="di-shared")
        c.events(history)
        for n in range(4):
            self.send(f"di-link{n}", member="di-a", phone=f"1390019000{n}", ts=then + n)
        c.events(history)
        self.is_nobody(f"phone:{phone}")
        self.assertIn(phone, c.ctl("refused", "--limit", "1000").stdout)
        c.ctl("erase", "member:di-a", "--forever", "--yes")
        self.assertNotIn(phone, c.ctl("refused", "--limit", "1000").stdout)
        self.assertIn("was erased", c.events(history, check=False).stderr)
        self.assertIn("was erased", self.send("di-late", phone=phone, ts=then, check=False).stderr)
        self.assertIn("was erased", self.send("di-both", phone=[phone, "13900190003"], ts=then + 3600000, check=False).stderr)
        self.is_nobody(f"phone:{phone}")
        self.send("di-next-owner", 2, phone=phone, ts=then + 3600000)
        self.assertEqual(self.points(f"phone:{phone}"), 2)

    def test_a_number_is_not_taken_from_an_owner_who_was_not_shown(self):
        self.send("un1", member="un-a")
        _, said = self.on_terminal(("free", "phone:13900200001", "--to", "member:un-a"), b"y\n",
                                   lambda: self.send("un2", 4, member="un-b", phone="13900200001"))
        self.assertIn("since the preview", said)
        self.assertEqual(self.points("phone:13900200001"), 4)

    def test_people_with_many_identities_part_and_join_again(self):
        c = self.cluster
        c.events([{"ids": {"tmall": f"big-{i % 2}", "order": f"big-{i}", "phone": "13900180001"}, "add": {"points": 1 + i % 2}}
                  for i in range(200)])
        for stays in (0, 1, 0):
            c.ctl("unlink", f"tmall:big-{stays}", f"tmall:big-{1 - stays}", "--yes")
            self.assertEqual((self.points("order:big-198"), self.points("order:big-199")), (100, 200))
            c.ctl("link", "order:big-198", "tmall:big-1", "--yes")
            self.assertEqual(self.points("order:big-77"), 300)
            c.ctl("unlink", "tmall:big-0", "tmall:big-1", "--yes")
            c.ctl("link", "tmall:big-0", "tmall:big-1", "--yes")
        self.assertEqual(c.json("erase", "order:big-5", "--yes")["identities"], 203)


class Roles(People, ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": SHIPPED, "secure": True}

    def key(self, role):
        c = self.cluster
        line = c.ctl("keygen", "--name", f"the-{role}", "--roles", role).stdout.strip().splitlines()[-1]
        with open(os.path.join(c.folder, "keys", "allowed"), "a", encoding="utf-8") as f:
            f.write(line + "\n")
        key = ("--key", os.path.join(c.folder, "keys", f"the-{role}.key"))
        c.wait(lambda: c.ctl("stats", *key, "--deadline", "1000", check=False).returncode == 0, "the key is allowed")
        return key

    @promise("reversible")
    def test_changes_need_their_roles_and_are_audited(self):
        c, reader, writer = self.cluster, self.key("reader"), self.key("writer")
        a, b = "tmall:secret-a", "openid:secret-b"
        self.send("ro1", tmall="secret-a", openid="secret-b")
        for args in (("why", a, b), ("graph", a), ("unlink", a, b, "--preview"), ("erase", a, "--preview")):
            c.ctl(*args, *reader)
        for args in (("unlink", a, b), ("link", a, b), ("free", a)):
            self.fails("role writer", *args, "--yes", *reader)
        for args in (("erase", a), ("link", a, b, "--force")):
            self.fails("role admin", *args, "--yes", *writer)
        c.ctl("unlink", a, b, "--yes", *writer)
        self.assertEqual(c.json("why", a, b)["apart"][0]["operator"], "the-writer")
        c.ctl("link", a, b, "--yes", *writer)
        c.ctl("free", b, "--yes", *writer)
        one_id = c.json("erase", a, "--yes")["one_id"]
        for key in (a, "tmall:nobody"):
            self.fails("role writer", "erased", key, *reader)
        for args in ((one_id, *reader), (a, *writer)):
            self.assertEqual(c.json("erased", *args)["one_id"], one_id)
        with open(os.path.join(c.folder, "data", "router-1.audit.jsonl"), encoding="utf-8") as f:
            text = f.read()
        self.assertNotIn("secret", text)
        for outcome, more in (("BEGUN", ()), ("OK", (("import_begin", "admin"), ("import_end", "admin")))):
            self.assertEqual({(x["action"], x["name"]) for x in map(json.loads, text.splitlines()) if x["outcome"] == outcome},
                             {("unlink", "the-writer"), ("link", "the-writer"), ("free", "the-writer"), ("erase", "admin"),
                              *more})
