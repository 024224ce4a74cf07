"""Consent and identities in the clients: they are stated, read, watched, and required at delivery."""
import datetime
import json
import os
import subprocess
import time
import unittest

from described import Described
from harness import ALL_RIGHTS, BIN, KEY, Cluster
from marks import promise
from outsider import PYTHON, python_environment
from test_push import SECRET, Receiver, Stream
from test_watch import NUMBERS

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone, over_limit: newest}
  - {name: anon, limit: 20}
traits:
  - {name: points, type: counter, ledger: true, expires: {months: 12}}
  - {name: birth, type: date, merge: latest, birthday: true}
consents: {marketing: [email, sms], profiling: []}
events:
  order: {key: order_no, fields: {order_no: text, amount: number}, metrics: [count, sum(amount)], keep_days: 400,
          history_days: 400, lines: {sku: enum, qty: number, amount: number}}
mapping: {identities: {userId: member}, fields: {swap_no: exchange, revision: seq}}
"""
SMS = "marketing.sms"
SOURCES = {"desk": (KEY, ALL_RIGHTS),
           "blind": ("key-of-blind", ALL_RIGHTS, None, "mask: [phone, 'consent:marketing'], watch: [phone]"),
           "web": ("key-of-web", "write", None, "public: true, write: ['consent:marketing']")}
LONG_AGO = int(time.time() - 9 * 86400) * 1000
PROGRAM = """
import datetime, json, sys, oneid
c = oneid.Client(sys.argv[1], deadline_ms=60000)
soon = datetime.date.today() + datetime.timedelta(days=9)
c.ingest("p1", {"member": "py", "phone": "13900000009"}, source="app",
         counters={"points": 3}, last_day=soon, tags_add="py",
         consent={"profiling": False, "marketing": {"given": True, "at": int(sys.argv[2]), "proof": "f"}})
c.update("tag(py)", job="gift", counters={"points": 4}, last_day=str(soon))
try:
    c.ingest("p2", {"member": "py"}, consent={"profiling": "no"})
    sys.exit("a text was taken for an answer")
except TypeError:
    pass
values, batch = [], {"cursor": "start"}
while (batch := c.watch_fields("id(phone)", batch["cursor"], wait_ms=0))["transitions"]:
    values += [t["values"] for t in batch["transitions"]]
print(json.dumps([c.consents("member", "py"), c.get("member", "py")["consents"], c.consents("member", "zoe"), values]))
"""


def said(member, given, age_days=9, **more):
    at = LONG_AGO + (9 - age_days) * 86400_000
    return {"ids": {"member": member}, "consent": {SMS: {"given": given, "at": at}}, **more}


class ReachTest(unittest.TestCase):
    def start(self, *webhooks):
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, sources=SOURCES, secure=False,
                                   sections=f"webhooks: {json.dumps(webhooks)}")
        self.addCleanup(c.stop)
        with open(os.path.join(c.folder, "secret"), "w", encoding="ascii") as f:
            f.write(SECRET)
        c.start()
        self.api = Described(c.gateway_ports[0], KEY)
        return c

    def send(self, *events):
        self.cluster.events([{"message_id": f"r{next(NUMBERS)}", **e} for e in events])

    def one_id(self, member):
        return self.cluster.json("get", f"member:{member}")["one_id"]


class ClientsTest(ReachTest):
    @promise("consent")
    def test_each_client(self):
        self.start()
        for check in (self.statements, self.public_source, self.unlink, self.export, self.refused_exports,
                      self.identities, self.last_day, self.exchange, self.exchange_by_sdk, self.birthdays, self.python):
            with self.subTest(check.__name__):
                check()

    def statements(self):
        c, url = self.cluster, "/v1/profiles/member:anna/consent"
        self.api.post("/v1/events", {"message_id": "a1", "source": "shop", "ids": {"member": "anna"},
                                     "consent": {"marketing": {"given": True, "at": LONG_AGO, "proof": "form 3"}}})
        self.send({"ids": {"member": "anna"}, "consent": {SMS: False}})
        answer = self.api.get(url)
        self.assertEqual(answer, c.json("consent", "member:anna"))
        self.assertEqual([answer["consents"][n] for n in ("marketing.email", SMS, "profiling")], [True, False, None])
        self.assertEqual([[s[k] for k in ("name", "given", "at", "source", "identity", "proof")]
                          for s in answer["statements"]],
                         [[SMS, False, None, "", "member:anna", ""],
                          ["marketing", True, LONG_AGO, "shop", "member:anna", "form 3"]])
        self.assertRegex(c.ctl("consent", "member:anna").stdout,
                         r"(?s)consents +marketing.email: given.*sms: withdrawn\n.* no +undated.* yes .*form 3\n$")
        self.assertIs(self.api.get("/v1/profiles/member:anna")["consents"][SMS], False)
        hidden = self.api.get(url, key="key-of-blind")
        self.assertEqual((hidden["consents"], hidden["statements"]), ({"profiling": None}, []))
        self.assertEqual(self.api.get("/v1/schema", key="key-of-blind")["consents"], ["profiling"])
        self.api.get("/v1/profiles/member:zoe/consent", status=404)
        self.assertLessEqual(self.api.operations_of("consent"), self.api.succeeded)
        for unreadable in (False, {SMS: "no"}, {SMS: {"givn": False}}, {"marketing.smss": False}):
            out = c.events([{"ids": {"member": "anna"}, "consent": unreadable}], check=False)
            self.assertEqual(out.returncode, 1, unreadable)
            self.assertIn("consent", out.stderr)
        refused = c.events([{"ts": 5, "ids": {"member": "anna"}, "consent": {"profiling": False}}], check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIs(self.api.get(url)["consents"]["profiling"], False)

    def public_source(self):
        c = self.cluster
        self.send({"ids": {"member": "pia", "anon": "browser-1"}, "consent": {SMS: True, "profiling": True}})
        self.api.post("/v1/events", {"message_id": "w1", "ids": {"anon": "browser-1"}, "last_day": "2040-01-01",
                                     "consent": {SMS: False, "marketing.email": True, "profiling": False}},
                      key="key-of-web")
        states = c.json("consent", "member:pia")["consents"]
        self.assertEqual([states[n] for n in (SMS, "marketing.email", "profiling")], [False, None, True])
        c.wait(lambda: all(text in c.ctl("ignored").stdout for text in ("cannot say yes", "last_day", "profiling")),
               "the parts are listed")

    def unlink(self):
        self.send({"ids": {"phone": "13900000001"}, "consent": {SMS: False}})
        self.send(said("uma", True, ids={"member": "uma", "phone": "13900000001"}))
        body = {"action": "unlink", "key": "member:uma", "leaves": ["phone:13900000001"]}
        self.assertIn({"name": SMS, "side": "stays", "given": True},
                      self.api.post("/v1/people/preview", body)["lost_withdrawals"])
        self.assertNotIn("marketing", json.dumps(self.api.post("/v1/people/preview", body, key="key-of-blind")))
        out = self.cluster.ctl("unlink", "member:uma", "phone:13900000001", "--preview").stdout
        self.assertIn(f"{SMS}: the person who stays loses the no, and may be reached again", out)

    def export(self):
        """Both exports wait for their reader within the first 500 rows. Then a third of the members withdraw, and
        a third merge into older profiles that have withdrawn."""
        c, members = self.cluster, [f"e{i}" for i in range(660)]
        wide = [f"points +{' ' * 1000}{i}" for i in range(40)]
        self.send(*({"ids": {"anon": f"of-{m}"}, "consent": {SMS: False}} for m in members[1::3]))
        self.send(*(said(m, True, tags=["e"]) for m in members), {"ids": {"member": "silent"}, "tags": ["e"]})
        query = {"expr": "tag(e) or tag(f)", "consent": SMS, "ids": ["member"]}
        one_ids = {row["ids"]["member"][0]: row["one_id"] for row in self.api.post("/v1/export", query)}
        self.assertEqual(set(one_ids), set(members))
        command = [f"{BIN}/oneidctl", "export", "-c", c.file, query["expr"], "--consent", SMS, "--fields", wide[0]]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as ctl, \
                self.api.open("POST", "/v1/export", {**query, "fields": wide}) as answer:
            ctl.stdout.peek()
            self.send(*(said(m, False, 1) for m in members[::3]),
                      *({"ids": {"member": m, "anon": f"of-{m}"}} for m in members[1::3]))
            exports = [[json.loads(line) for line in out.read().splitlines()] for out in (answer, ctl.stdout)]
        self.assertEqual(ctl.returncode, 0)
        staying = {one_ids[m] for m in members[2::3]}
        for rows in exports:
            self.assertLessEqual({row["one_id"] for row in rows[500:]}, staying)
            self.assertLessEqual(staying, {row["one_id"] for row in rows})
        self.assertEqual([one_ids[row["ids"]["member"][0]] for row in exports[0]],
                         [row["one_id"] for row in exports[0]])

    def refused_exports(self):
        for options, status in ((("",), 2), (("a) or (b",), 2), ((SMS, "--stale"), 2), (("marketing.fax",), 1)):
            out = self.cluster.ctl("export", "tag(e)", "--consent", *options, check=False)
            self.assertEqual((out.returncode, out.stdout), (status, ""), options)
        self.api.post("/v1/export", {"expr": "tag(e)", "consent": ""}, status=400)
        self.api.get("/v1/export?expr=tag(e)&consent=", status=400)
        self.api.post("/v1/export", {"expr": "tag(e)", "consent": SMS}, key="key-of-blind", status=403)

    def identities(self):
        c, old, new = self.cluster, "+8613900000003", "+8613900000004"
        watch = ("watch", "--fields", "id(phone)", "--once", "--cursor-file", os.path.join(c.folder, "cursor"))
        self.send({"ids": {"member": "ida", "phone": old}})
        c.ctl(*watch)
        stream = Stream(c.gateway_ports[0], "/v1/watch?fields=id(phone)", KEY).read_until(lambda: True)
        self.addCleanup(stream.close)
        self.send({"ids": {"member": "ida"}, "current": {"phone": new}})
        self.assertIn(f"id(phone)={new} (others: {old})", c.ctl(*watch).stdout)
        stream.read_until(lambda: {"id(phone)": {"current": new, "others": [old]}} in
                          [e.get("values") for e in stream.events])
        c.ctl("free", f"phone:{old}", "--yes")
        change = json.loads(c.ctl(*watch, "--json").stdout.splitlines()[0])
        self.assertEqual(change["values"], {"id(phone)": {"current": new, "others": []}})
        self.assertEqual(c.http("GET", "/v1/watch?fields=id(phone)", key="key-of-blind").status, 403)

    def last_day(self):
        c, day = self.cluster, datetime.date.today() + datetime.timedelta(days=5)
        self.send({"ids": {"member": "lea"}, "tags": ["l"], "counters": {"points": 300}, "last_day": str(day)})
        for last in (day, day + datetime.timedelta(days=1)):  # the same job, resumed on the next day
            c.ctl("update", "tag(l)", "--add", "points=50", "--last-day", str(last), "--job", "gift")
        self.assertEqual(c.json("points", "member:lea")["counters"]["points"]["lots"],
                         [{"last_day": str(day), "amount": 350}])
        for change, last, status in (("--tag=x", str(day), 2), ("--add=points=1", "soon", 1)):
            out = c.ctl("update", "tag(l)", change, "--last-day", last, "--dry-run", check=False)
            self.assertEqual(out.returncode, status)

    def exchange(self):
        order = {"name": "order", "order_no": "X1", "updated": LONG_AGO, "exchange": False}
        small = {"sku": "S", "qty": 1, "amount": 200}
        for more in ({"seq": 2, "amount": 200, "lines": [small]}, {"seq": 1, "void": True},
                     {"seq": 3, "exchange": "E1",
                      "lines": [{**small, "qty": -1, "amount": -200}, {**small, "sku": "M", "amount": 230}]}):
            self.send({"ids": {"member": "xia"}, "event": {**order, **more}})
        item, = self.api.get("/v1/profiles/member:xia/history")["items"]
        self.assertEqual((item["state"], item["fields"]["amount"], item["refunds"][0]["exchange"]),
                         ("stands", 230, True))
        self.assertRegex(self.cluster.ctl("history", "member:xia").stdout, r"exchanged .* paid 30 more  \(E1\)")

    def exchange_by_sdk(self):
        def track(event, **properties):
            self.api.post("/v1/track", {"messageId": f"s{next(NUMBERS)}", "userId": "sam", "event": event,
                                        "timestamp": now, "properties": {"order_id": "S1", **properties}})

        now = datetime.datetime.now(datetime.timezone.utc).isoformat()
        for revision, price in ((3, 80), (2, 100), (1, 60)):
            track("Order Updated", revision=revision, total=price, products=[{"sku": "S", "price": price}])
        track("Order Refunded", swap_no="E1", refund_id="R1", revision=4,
              products=[{"sku": "S", "price": 80, "quantity": -1}, {"sku": "M", "price": 80}])
        item, = self.api.get("/v1/profiles/member:sam/history")["items"]
        self.assertEqual((item["fields"]["amount"], [line["sku"] for line in item["lines"]]), (80, ["M"]))

    def birthdays(self):
        for i, birth in enumerate(("--12-31", "lunar:1990-08-15", "lunar:--08-15")):
            self.send({"ids": {"member": f"b{i}"}, "tags": [f"b{i}"]})
            self.api.post("/v1/identify", {"messageId": f"b{i}", "userId": f"b{i}", "traits": {"birthday": birth}})
            self.assertEqual(self.api.get(f"/v1/profiles/member:b{i}")["traits"], {"birth": birth})
            row, = self.api.post("/v1/export", {"expr": f"tag(b{i})", "fields": ["birth"]})
            self.assertEqual(row["birth"], birth)
        self.cluster.events([{"ids": {"member": "b0"}, "source": "misdated", "traits": {"birth": birth}}
                             for birth in ("1990-02-30", "--13-01", "lunar:1990-02-31", "lunar:--02-31")], check=False)
        self.cluster.wait(lambda: self.cluster.ctl("ignored", "list", "misdated").stdout.split()[:1] == ["4"],
                          "all four have one reason")
        self.assertRegex(self.cluster.ctl("ignored", "list", "misdated").stdout, "a date that exists.*lunar:")

    def python(self):
        out = subprocess.check_output([PYTHON, "-c", PROGRAM, self.cluster.router_ends[0], str(LONG_AGO)],
                                      env=python_environment())
        answer, of_profile, of_stranger, values = json.loads(out)
        self.assertEqual(of_profile, {"marketing": True, "marketing.email": True, SMS: True, "profiling": False})
        self.assertEqual((answer["consents"], of_stranger), (of_profile, None))
        yes, = (s for s in answer["statements"] if s["given"])
        self.assertEqual([yes[k] for k in ("at_ms", "source", "identity", "proof")],
                         [LONG_AGO, "app", ["member", "py"], "f"])
        self.assertIn({"id(phone)": {"current": "+8613900000009", "others": []}}, values)
        self.assertEqual(self.cluster.count("tag(py) and expiring(points, 30d) = 7"), 1)


class WebhooksTest(ReachTest):
    def hook(self, name, **settings):
        receiver = Receiver()
        self.addCleanup(receiver.close)
        return receiver, {"name": name, "url": receiver.url, "secret_file": "secret", "consent": SMS, "ids": ["member"],
                          **settings}

    def accepted(self, receiver, member):
        one_id = self.one_id(member)
        with receiver.lock:
            posts = {head["webhook-id"]: json.loads(body) for _, head, body in receiver.posts}
            return [p for key, p in posts.items() if key in receiver.told.seen and p["userId"] == one_id]

    def hears(self, receiver, member, *expected):
        self.cluster.wait(lambda: len(self.accepted(receiver, member)) >= len(expected), f"{member}: {expected}")
        self.assertEqual(tuple(p.get("event") for p in self.accepted(receiver, member)), expected)

    def test_a_segment_reaches_only_those_who_consent(self):
        enters, exits = "Audience Entered", "Audience Exited"
        receiver, hook = self.hook("sms", segment="vips")
        c = self.start(hook)
        c.ctl("segment", "define", "vips", "tag(vip) or tag(gold)")
        self.send(said("anna", True, tags=["vip"]), {"ids": {"member": "silent"}, "tags": ["vip"]})
        self.hears(receiver, "anna", enters)
        self.send(said("anna", False, 8))
        self.hears(receiver, "anna", enters, exits)
        c.terminate("node-1")
        c.start_node(1)
        self.send(said("anna", True, 7))
        self.hears(receiver, "anna", enters, exits, enters)

        receiver.refuses = [enters]  # so the exit can follow only if a retry drops the enter
        self.send(said("ben", True, tags=["vip"]))
        c.wait(lambda: b'"ben"' in receiver.posts[-1][2], "the first attempt")
        self.send(said("ben", False, 8))
        self.hears(receiver, "ben", exits)
        self.assertEqual(self.accepted(receiver, "silent"), [])
        withheld = 'oneid_gateway_webhook_posts_total{webhook="sms",result="withheld"}'
        c.wait(lambda: c.gateway_metrics()[withheld] == 1, "it is counted")
        c.ctl("segment", "drop", "vips")
        c.wait(lambda: c.json("webhook", "list")["webhooks"][0]["state"] == "refused", "the watch has ended")

    def test_fields_reach_only_those_who_consent(self):
        receiver, hook = self.hook("phones", fields=["id(phone)", "points"], set_aside=9)
        c = self.start(hook)
        c.wait(lambda: c.json("webhook", "list")["webhooks"][0]["state"] == "ok", "it has begun")
        self.send({"ids": {"member": "silent", "phone": "13900000007"}}, said("witness", True),
                  {"ids": {"member": "anna", "phone": "13900000001"}})
        self.send({"ids": {"member": "anna"}, "current": {"phone": "13900000002"}})
        receiver.refuses = ['"anna"']
        self.send(said("anna", True))

        def aside():
            self.send({"ids": {"member": "witness"}, "counters": {"points": 1}})
            return [a for a in c.json("webhook", "aside", "phones")["set_aside"] if a["state"] != "outdated"]

        def last_of(member):
            return ([{}] + self.accepted(receiver, member))[-1]

        c.wait(aside, "it is set aside")
        receiver.refuses = []
        c.ctl("webhook", "resend", "phones")
        c.wait(lambda: "traits" in last_of("anna"), "it is accepted")
        self.assertEqual(last_of("anna")["traits"],
                         {"id(phone)": {"current": "+8613900000002", "others": ["+8613900000001"]}, "points": 0,
                          f"consent({SMS})": 1})
        self.send(said("anna", False, 1))
        for member in ("anna", "silent"):
            c.wait(lambda m=member: last_of(m).get("event") == "Profile Removed", "the receiver is told to forget")
        self.assertNotRegex(b"".join(body for _, _, body in receiver.posts), b"silent|13900000007")
