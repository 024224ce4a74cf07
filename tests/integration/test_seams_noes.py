"""A no follows the person, an undo keeps the right people, and an erase reaches every row."""
import hashlib
import json
import pathlib
import unittest

from automating import GIFT, message
from browser import add_account, session_headers
from harness import PATIENT, Cluster, read_files
from test_push import SECRET, Handler, Receiver
from undoing import lines

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 5}
  - {name: phone, limit: 3, normalize: phone, over_limit: newest}
  - {name: email, limit: 2, normalize: email, over_limit: newest}
  - {name: phone_md5, hash: {of: phone, recipe: md5(national)}}
traits:
  - {name: name, type: string}
  - {name: guide, type: enum}
  - {name: points, type: counter, min: 0, ledger: true}
consents: {marketing: [email, sms]}
events:
  note: {key: note_id, history_days: 1100, fields: {note_id: text, text: text, author: text},
         metrics: [count], keep_days: 1100}
  message: {fields: {template: enum}, metrics: [count], keep_days: 400, passive: true}
  call: {metrics: [count], keep_days: 400}
"""
YES = {"marketing.sms": {"given": True, "at": "2025-01-01T10:00:00"}}
ACCOUNTS = {"li": ["desk", "--daily", "points=500"], "g1": ["guide", "--scope", "guide = g1", "--assign", "guide=g1"]}


class Collector(Handler):
    def do_POST(self):
        self.server.posts.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


class NoesTest(unittest.TestCase):
    def setUp(self):
        self.receiver = Receiver()
        self.receiver.RequestHandlerClass = Collector
        self.addCleanup(self.receiver.close)
        hook = {"url": self.receiver.url, "secret_file": "secret", "ids": ["member", "phone", "phone_md5"]}
        hooks = [{"name": "sms", **hook}, {"name": "movers", "segment": "movers", "from": "start", **hook}]
        c = self.cluster = Cluster(
            nodes=1, shards=2, gateways=1, secure=True, schema=SCHEMA,
            gateway_options="console: true", limits="limits: {scrub_seconds: 4}",
            sections=f"accounts: ./accounts.yml\nwebhooks: {json.dumps(hooks)}")
        self.addCleanup(c.stop)
        pathlib.Path(c.folder, "secret").write_text(SECRET, encoding="ascii")
        for name, terms in ACCOUNTS.items():
            add_account(c, name, *terms)
        c.start().ctl("segment", "define", "movers", "tag(mover)", *PATIENT)
        self.sessions = {name: session_headers(c, name) for name in ACCOUNTS}

    def test_seams(self):
        for step in (self.by_identity, self.by_hash, self.by_one_id, self.passive, self.active, self.enrolment,
                     self.enrolment_by_hash, self.scrubbed, self.given_up, self.erase):
            with self.subTest(step.__name__):
                step()

    def send(self, *events):
        self.cluster.ctl("import", "-", "--in-flight", "1", "--no-undo", *PATIENT, data=lines(events))

    def imported(self, *events):
        return self.cluster.json("import", "-", "--in-flight", "1", *PATIENT, data=lines(events))["import"]["id"]

    def undo(self, import_id):
        return self.cluster.json("import", "undo", import_id, "--yes", *PATIENT)["preview"]

    def get(self, key):
        return self.cluster.json("get", key, *PATIENT)

    def adjust(self, key, **change):
        body = {"key": key, "request_id": "1", "reason": "customer_request", **change}
        answer = self.cluster.http("POST", "/v1/people/adjust", body, None, self.sessions["li"])
        self.assertEqual(answer.status, 200, answer.body)

    def define(self, name, when, *steps):
        definition = json.dumps({"when": when, "from": "start", "steps": steps})
        self.cluster.ctl("automation", "define", name, "-", *PATIENT, data=definition)

    def merge_wrongly(self, n, caller):
        self.send(message(f"member:A{n}", consent=YES), message(f"tmall:b{n}", caller, consent=YES))
        return self.imported(message(f"member:A{n}", f"tmall:b{n}"))

    def may_text(self, *keys):
        return [self.get(key)["consents"]["marketing.sms"] for key in keys]

    def by_identity(self):
        """Case 03: a desk's changes go with the caller's phone, and not to the stranger."""
        both = caller, _ = "phone:13900000002", "member:A1"
        wrong = self.merge_wrongly(1, caller)
        self.adjust(caller, opt_out=["marketing.sms"])
        self.adjust(caller, counters={"points": 20})
        self.adjust(caller, note="her new address")
        self.undo(wrong)
        self.assertEqual(self.may_text(*both), [False, True])
        self.assertEqual([self.get(key)["counters"].get("points", 0) for key in both], [20, 0])
        histories = [self.cluster.ctl("history", key, *PATIENT).stdout for key in both]
        self.assertEqual(["her new address" in history for history in histories], [True, False])

    def by_hash(self):
        wrong = self.merge_wrongly(2, f"phone_md5:{hashlib.md5(b'13900000003').hexdigest()}")
        self.adjust("phone:13900000003", opt_out=["marketing.sms"])
        self.undo(wrong)
        self.assertEqual(self.may_text("tmall:b2", "member:A2"), [False, True])

    def by_one_id(self):
        """Case 03, as the console sends it. The copies keep neither an imported phone nor its hash."""
        wrong = self.merge_wrongly(3, "phone:13900000004")
        other = self.imported(message("member:A3", "phone:13900000005"))
        self.adjust(self.get("member:A3")["one_id"], opt_out=["marketing.sms"])
        self.assertEqual(self.undo(other)["identities"], 2)
        self.undo(wrong)
        self.assertEqual(self.may_text("phone:13900000004", "member:A3"), [False, False])

    def passive(self):
        """Case 06: reports of deliveries keep nobody."""
        c = self.cluster
        self.define("welcome", "tag(fair)", GIFT, {"name": "greet", "post": "sms", "service": True},
                    {"name": "remind", "wait": "7d", "post": "sms", "service": True})
        wrong = self.imported(*(message(f"phone:1381100000{k}", tags=["fair"]) for k in range(5)))
        c.wait(lambda: c.count("count(step where step = greet, 7d) = 1") == 5, "all are greeted")
        self.send(*({"message_id": "report", "one_id": post["userId"], "event": {"name": "message", "template": "a"}}
                    for post in self.receiver.posts))
        self.assertEqual(c.count("count(message, 7d) = 1"), 5)
        preview = self.undo(wrong)
        self.assertEqual((preview["people_gone"], preview["stays"]["writes"]), (5, 0))
        self.assertEqual(c.json("automation", "show", "welcome", *PATIENT)["steps"][2]["waiting"], 0)

    def active(self):
        """Another event, a report with a no, and a report by identity each keep their person."""
        wrong = self.imported(*(message(f"member:K{k}") for k in range(3)))
        report = {"name": "message", "template": "a"}
        self.send({"message_id": "k", "one_id": self.get("member:K0")["one_id"], "event": {"name": "call"}},
                  {"message_id": "k", "one_id": self.get("member:K1")["one_id"], "event": report,
                   "consent": {"marketing": False}},
                  message("member:K2", event=report))
        preview = self.undo(wrong)
        self.assertEqual((preview["people"], preview["people_gone"]), (3, 0))

    def enrolment(self):
        """Case 10: an enrolment counts once the import that hid it is undone."""
        key = "phone:13822000001"
        wrong = self.imported(message(key, traits={"name": "wrong"}))
        body = {"key": key, "traits": {"name": "right"}}
        self.assertEqual(self.cluster.http("POST", "/v1/people/enrol", body, None, self.sessions["g1"]).status, 202)
        self.assertEqual(self.get(key)["traits"], {"name": "wrong"})
        self.assertEqual(self.undo(wrong)["people_gone"], 0)
        self.assertEqual(self.get(key)["traits"], {"name": "right", "guide": "g1"})

    def enrolment_by_hash(self):
        for phone in (f"1382200001{i}" for i in range(4)):  # at the shard of their hashes, and at the other
            key, hashed = f"phone:{phone}", "phone_md5:" + hashlib.md5(phone.encode()).hexdigest()
            wrong = self.imported(message(hashed, traits={"name": "wrong"}))
            body = {"key": key, "traits": {"name": "right"}}
            self.assertEqual(self.cluster.http("POST", "/v1/people/enrol", body, None, self.sessions["g1"]).status, 202)
            person = self.get(hashed)
            self.assertEqual((person["traits"], phone in json.dumps(person)), ({"name": "wrong"}, False))
            self.undo(wrong)
            person = self.get(key)
            self.assertEqual((person["traits"], phone in json.dumps(person)), ({"name": "right", "guide": "g1"}, True))

    def scrubbed(self):
        """One person stays, and one goes."""
        c, needles = self.cluster, (b"Mistaken-Name", b"mistaken-card")
        self.send(message("member:scrubbed"))
        wrong = self.imported(*(message(f"member:{who}", traits={"name": "Mistaken-Name"})
                                for who in ("scrubbed", "mistaken-card")))

        def found():
            return [any(needle in data for _, data in read_files(c.folder, "data/node-*/**/*")) for needle in needles]

        self.assertEqual(found(), [True, True])
        self.undo(wrong)
        c.wait(lambda: not any(found()), "the files are scrubbed")

    def posted(self, event, key):
        """Waits for the post, and returns the namespaces of its identities."""
        wanted = (event, self.get(key)["one_id"])

        def posts():
            return [post for post in list(self.receiver.posts) if (post["event"], post["userId"]) == wanted]

        self.cluster.wait(posts, event)
        return sorted(i["type"] for i in posts()[0]["context"]["externalIds"])

    def given_up(self):
        """Case 113: nothing is sent to a number that its holder has given up."""
        c, everything = self.cluster, ["member", "phone", "phone_md5"]
        self.send(message("member:G1", "phone:13833000001", consent=YES, ts="2025-01-01T10:00:00"),
                  message("member:G2", "phone:13833000002", consent=YES, tags=["mover"]),
                  message("member:G1", current={"phone": None}, tags=["mover"]))
        self.define("offer", "tag(mover)", {"name": "offer", "post": "sms", "service": True})
        for event in ("Automation Step", "Audience Entered"):
            self.assertEqual([self.posted(event, f"member:G{k}") for k in (1, 2)], [["member"], everything])
        export = ("export", "tag(mover)", "--ids", "member,phone", *PATIENT)
        self.assertIn("13833000001", c.ctl(*export).stdout)
        query = {"expr": "tag(mover)", "ids": ["member", "phone"], "consent": "marketing.sms"}
        for text in (c.ctl(*export, "--consent", "marketing.sms").stdout,
                     c.http("POST", "/v1/export", query).body.decode()):
            self.assertEqual([s in text for s in ("G1", "13833000001", "13833000002")], [True, False, True], text)
        c.ctl("update", "tag(mover)", "--untag", "mover", "--job", "moved", *PATIENT)
        self.assertEqual(self.posted("Audience Exited", "member:G1"), everything)

    def erase(self):
        """Case 09: a phone and an address came together, and were displaced during an open import."""
        c = self.cluster

        def files():
            return [path for path, data in read_files(pathlib.Path(c.folder, "data"))
                    if b"13970755" in data or b"first@example.com" in data]

        self.imported(message("member:M1", "phone:13970755001"),
                      message("phone:13970755001", "email:first@example.com"))
        self.send(*(message("member:M1", f"email:next{k}@example.com") for k in range(2)),
                  *(message("member:M1", f"phone:1397075510{k}") for k in range(3)))
        self.assertNotRegex(json.dumps(self.get("member:M1")), "13970755001|first@")
        self.assertTrue(files())
        erased = c.json("erase", "member:M1", "--yes", *PATIENT)["one_id"]
        c.wait(lambda: c.json("erased", erased, *PATIENT)["files_clean"], "the receipt is clean")
        self.assertEqual(files(), [])
