"""All that happens to a cluster before it is frozen. Extend it when a release has a new kind of row.

The story has two chapters with different people. The stopped folder holds the first. The killed folder also holds
the second, which at least one replica of each shard has only in its log.

From release 0.3 on, a shard splits in the first chapter, and an archive follows all of it.
story_programme.py has the parts from release 0.4 on, story_campaign.py those from 0.5 on, and story_retail.py
those from 0.6 on.
"""
import contextlib
import datetime
import json
import pathlib
import random
import signal
import subprocess
import time

import answers
from harness import BIN, PATIENT
from pinned import FROZEN_AT, NODES

CROWD = 24
PASSWORD = "password of the tests"
CONSOLE = {"Oneid-Console": "1"}
# Its lines are wide, so that few of them fill a row file of the index.
METER = """  meter:
    key: visit
    fields: {visit: text}
    lines: {dial: enum, a: number, b: number, c: number, d: number, e: number, f: number, g: number}
    metrics: [count]
    keep_days: 400
"""
# Each is stored for a person of its own, and later looked up as it was spelled.
SPELLINGS = ["phone:139 0006 0001", "phone:+86 139-0006-0002", "phone:0086 13900060003", "phone:(139) 0006.0004",
             "phone:+1 415 555 2672", "phone:021-62345679", "phone:95588", "phone:13800000000", "phone:139x",
             "tmall: Padded\u3000", "tmall:MiXed", "tmall:淘气包", "tmall:007", "tmall:null", "tmall:----", "tmall:test",
             "customer:10001.0"]
LATER_SPELLINGS = ["phone:１３９０００６０００５", "phone:tel:+8613900060006", "phone:013900060007", "phone:14155552671",
                   "phone:+862162345678;ext=12", "phone:+852 9123 4567", "phone:4008123123", "phone:138****5678",
                   "email:Ann.Lee@Example.COM.", "email:bo＠example.com", "email:nobody", "tmall:zero\u200b",
                   "tmall:1.39E+10", "tmall:匿名", "tmall:[object Object]", "tmall:1111111111"]


def phone(chapter, i):
    return f"139{chapter}{2000003 + 7 * i}"


def lines(events):
    return "".join(json.dumps(event, ensure_ascii=False) + "\n" for event in events)


class Story:
    import_options: tuple[str, ...] = ()

    def __init__(self, c, release):
        self.c, self.is_first = c, release == "0.1"
        self.has_orders = release not in ("0.1", "0.2")  # and all else that came with 0.3
        self.spellings = SPELLINGS + ([] if self.is_first else LATER_SPELLINGS)
        self.counters = "add" if self.is_first else "counters"
        self.messages = 0
        self.merged_away = None  # a One-ID with a tombstone; freeze finds it
        self.session = None  # the headers of an account that has signed in
        self.before_erases = None  # a time that the archive covers

    def event(self, ids, days_ago=1, points=None, **parts):
        self.messages += 1
        event = {"message_id": f"m{self.messages}", "ts": (FROZEN_AT - days_ago * 86400) * 1000 + self.messages,
                 "source": "shop", "ids": ids, **parts}
        return event | ({self.counters: {"points": points, "growth": 9 * abs(points)}} if points else {})

    def send(self, *events, file="events.jsonl"):
        """Also keeps the lines in a file, for importing them again."""
        self.c.ctl("import", "-", "--in-flight", "1", *self.import_options, *PATIENT, data=lines(events))
        with open(self.c.path / file, "a", encoding="utf-8") as kept:
            kept.write(lines(events))

    def do(self, *args):
        return self.c.ctl(*args, *PATIENT).stdout

    def cursor(self, segment):
        last = json.loads(self.do("watch", segment, "--once", "--json").splitlines()[-1])
        return last["token" if self.is_first else "cursor"]

    def define(self):
        for name, expr in (("vips", "tag(vip)"), ("loyal", "count(order, 90d) >= 1 and points >= 100"),
                           ("618 大促", 'segment(loyal) and not city = "上海"'), ("dropped", "true")):
            self.do("segment", "define", name, expr)
        self.do("segment", "drop", "dropped")

    def crowd(self, n):
        """Channels know each person by different keys, until a message names them together."""
        pick, e = random.Random(n), self.event
        for i in range(CROWD):
            member, mobile, wechat = {"member": f"c{n}-{i}"}, {"phone": phone(n, i)}, {"openid": f"o{n}-{i}"}
            orders = [e(pick.choice([member, mobile]), pick.choice([0, 5, 29, 30, 80, 200, 390, 500]),
                        pick.randrange(1, 400), source=pick.choice(["tmall", "pos"]),
                        event={"name": "order", "amount": pick.randrange(1, 99999) / 100,
                               "category": pick.choice(["奶粉", "尿裤", "toys"])}) for _ in range(i % 4)]
            self.send(
                e(wechat, 40, source="wechat", event={"name": "view", "category": "toys"}, tags=["new"],
                  traits={"city": "杭州", "interests": ["tea"], "birth": "1990-01-01"}),
                e(mobile, 20, source="tmall", traits={"birth": f"1988-02-{i + 1:02}", "birth_year": 1988}),
                e(member, 9, source=("crm", "pos")[i % 2], tags=["vip"] * (i % 3 == 0),
                  traits={"name": f"会员 {i}", "gender": "fm"[i % 2], "birth": "1985-12-31", "interests": ["milk"],
                          "city": ("上海", "北京", None)[i % 3]}),
                *orders, e(member | mobile | wechat, tags={"remove": ["new"] * (i % 2)}))

    def large_people(self, n):
        """Message ids, identities and absorbed profiles that outgrow their rows."""
        e, wide, orders = self.event, {"member": f"wide{n}"}, [f"order{n}-{i}" for i in range(40)]
        self.send(*(e({"member": f"busy{n}"}, i % 70, points=1) for i in range(150)))
        self.send(e(wide), *(e({"order": order}, points=2) for order in orders),
                  *(e(wide | {"order": order}) for order in orders))

    def refusals(self, n):
        e, shared = self.event, {"phone": phone(n, 100), "device": f"tablet{n}"}
        self.send(e({"member": f"first{n}"} | shared), e({"member": f"second{n}"} | shared),
                  e({"member": f"tagged{n}"}, tags=[f"t{i}" for i in range(9)]))
        for i in range(6):  # two members claim one older profile at once, so that ABSORB refuses the second
            ids = [f"u{n}-{i}-{k}" for k in range(3)]
            self.send(e({"unionid": ids[0]}), *(e({"member": u, "unionid": u}) for u in ids[1:]), e({"unionid": ids}))

    def transitions(self, n, i):
        """An enter, an exit, and both."""
        enters, exits, both = ({"member": f"c{n}-{i + k}"} for k in (1, 0, 2))
        self.send(*(self.event(who, 0, tags={way: ["vip"]})
                    for who, way in ((enters, "add"), (exits, "remove"), (both, "add"), (both, "remove"))))

    def points(self, n):
        e, who = self.event, {"member": f"saver{n}"}
        self.send(e(who, 500, 70), e(who, 340, 100), e(who, 100, 50), e(who, 0, spend={"points": 30}))
        short = lines([e(who, 0, spend={"points": 200})])
        assert self.c.ctl("import", "-", *self.import_options, *PATIENT, data=short, check=False).returncode == 1
        with open(self.c.path / "barred.jsonl", "a", encoding="utf-8") as kept:
            kept.write(short)
        self.send(e(who, 0, 500))

    def changed_people(self, n):
        e, do = self.event, self.do
        self.send(e({"member": f"mother{n}", "phone": phone(n, 101)}, points=10),
                  e({"openid": f"daughter{n}"}, points=20), e({"openid": f"daughter{n}", "phone": phone(n, 101)}),
                  e({"member": f"former{n}", "phone": phone(n, 102)}), e({"phone": phone(n, 102)}, points=30),
                  e({"member": f"next{n}"}), e({"tmall": f"byhand{n}"}, points=40),
                  *(e({"member": f"mover{n}", "phone": phone(n, 110 + i)}, 9 - i) for i in range(4)))
        do("unlink", f"member:mother{n}", f"openid:daughter{n}", "--yes")
        do("unlink", f"member:wide{n}", *(f"order:order{n}-{i}" for i in range(12)), "--yes")
        do("free", f"phone:{phone(n, 102)}", "--yes")
        do("link", f"member:next{n}", f"tmall:byhand{n}", "--yes")
        self.send(e({"openid": f"daughter{n}", "phone": phone(n, 101)}))

    def erased_people(self, n):
        for i in range(2):
            member, mobile = {"member": f"erased{n}-{i}"}, {"phone": phone(n, 120 + i)}
            self.send(self.event(mobile, points=5), self.event(member, tags=["vip"]),
                      self.event(member | mobile | {"device": f"tablet{n}"}), file="barred.jsonl")
        if self.has_orders and n == 1:
            self.before_erases = self.wait_archived()
        self.do("erase", f"member:erased{n}-0", "--yes")
        self.do("erase", f"member:erased{n}-1", "--yes", "--forever")

    def changed_schema(self, n):
        file = pathlib.Path(self.c.file)
        file.write_text(file.read_text().replace("\ntraits:\n", f"\ntraits:\n  - {{name: size{n}, type: enum}}\n"))
        self.do("schema", "apply", "--yes")
        self.send(self.event({"member": f"c{n}-5"}, traits={f"size{n}": "XL"}))

    def orders(self, n):
        """Versions, refunds and voids; a book of several blocks; two books that merge."""
        def order(who, number, days_ago=1, points=None, spend=None, **fields):
            return self.event(who, days_ago, points, event={"name": "order", "order_no": number, **fields},
                              **({"spend": {"points": spend}} if spend else {}))

        buyer, guest, regular = {"member": f"buyer{n}"}, {"openid": f"guest{n}"}, {"member": f"regular{n}"}
        goods = [{"sku": "N1", "category": "奶粉", "qty": 1, "amount": 300},
                 {"sku": "D2", "category": "尿裤", "qty": 2, "amount": 120}]
        self.send(order(buyer, "partly", 20, 420, amount=420, lines=goods),
                  order(buyer, "partly", 19, refund="R1", lines=[{"sku": "D2", "qty": 1}]),
                  order(buyer, "corrected", 15, 99, amount=99, updated="2026-06-02T12:00:00+08:00"),
                  order(buyer, "corrected", 15, 9900, amount=9900, updated="2026-06-01T12:00:00+08:00"),
                  order(buyer, "voided", 10, 50, amount=50), order(buyer, "voided", 9, void=True),
                  order(buyer, "refunded", 8, 70, amount=70), order(buyer, "refunded", 7, refund="R2"),
                  order(buyer, "awaited", 6, refund="R3", amount=5),
                  order(buyer, "abroad", 5, amount=10, currency="USD"),
                  order(buyer, "redeemed", 4, spend=100, amount=1), order(buyer, "ancient", 1200, amount=8),
                  order(buyer, "shared", 3, amount=30, original=True), order(guest, "shared", 3, 25, amount=25),
                  order(guest, "guest's", 2, lines=goods[:1]), self.event(buyer | guest),
                  *(order(regular, f"week {i}", 7 * i, 10, lines=goods) for i in range(30)))

    def meters(self):
        dials = [{"dial": f"d{i}"} | dict.fromkeys("abcdefg", 100000000.5) for i in range(100)]
        self.send(*(self.event({"member": "metered"}, day, event={"name": "meter", "visit": str(day), "lines": dials})
                    for day in range(2, 50)))

    def definitions(self, n):
        """Computed traits, a watch on fields, a write by One-ID, a set that shrinks, and a part that is ignored."""
        self.do("trait", "define", f"net{n}", "sum(order.amount, 365d)")
        self.do("trait", "define", f"tier{n}", f"case net{n} >= 5000: gold, net{n} >= 400: silver, else none")
        self.do("segment", "define", f"silver{n}", f"tier{n} = silver")
        self.do("watch", "--fields", f"points,tier{n}", "--once")
        self.do("update", f"tier{n} = gold", "--tag", f"golden{n}", "--job", f"job{n}")
        self.send(self.event({"member": f"c{n}-6"}, 0, traits={"interests": {"remove": ["tea"]}, f"shoe{n}": 40}))
        self.c.wait(lambda: f"shoe{n}" in self.do("ignored", "--json"), "the ignored trait is listed")

    def eve(self):
        """The day before: a segment has its size at midnight. The cluster is stopped before and after."""
        c = self.c
        c.set_clock(FROZEN_AT - 86400)
        c.serve()
        self.send(*(self.event({"member": f"early{i}"}, tags=["early"]) for i in range(5)))
        self.do("segment", "define", "early", "tag(early)")
        c.halt()
        c.set_clock(FROZEN_AT - 10 * 3600 - 15)
        c.serve()
        c.wait(lambda: c.json("segment", "sizes", "early")["rows"], "the size is stored")
        c.halt()
        c.set_clock(FROZEN_AT)

    def add_accounts(self):
        for name, *options in (("anna", "--role", "analyst"),
                               ("guide", "--role", "agent", "--fields", "member,level,points,event:order")):
            self.c.ctl("account", "add", name, *options, "--password-stdin", data=PASSWORD + "\n")

    def sign_in(self):
        answer = self.c.http("POST", "/v1/session", {"name": "guide", "password": PASSWORD}, None, CONSOLE)
        assert answer.status == 200, answer
        self.session = CONSOLE | {"Cookie": answer.headers["Set-Cookie"].split(";")[0]}

    def backup(self, *args):
        return subprocess.run(self.c.backup_command(*args), capture_output=True, text=True)

    def wait_archived(self):
        """Returns a time after all writes so far, once the archive covers it."""
        offset = int((self.c.path / "clock").read_text())
        at = datetime.datetime.fromtimestamp(int(time.time()) + offset + 2, datetime.timezone.utc).isoformat()
        self.c.wait(lambda: self.backup("plan", "--at", at).returncode == 0, f"the archive covers {at}")
        return at

    @contextlib.contextmanager
    def archived(self):
        """The archive gets a copy of the shards, and then their logs."""
        with subprocess.Popen(self.c.backup_command("run", "--follow", "--every", "2s"),
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as follower:
            try:
                self.c.wait(lambda: self.backup("plan").returncode == 0, "the archive has its copies")
                self.wait_archived()
                yield
                self.wait_archived()
            finally:
                follower.terminate()
        assert follower.returncode == 0, follower

    def split(self):
        self.do("shard", "split", "0", "--yes", "--wait")
        self.c.wait(self.c.has_wanted_leaders, "the wanted leaders lead")

    def chapter(self, n):
        self.crowd(n)
        self.large_people(n)
        self.refusals(n)
        self.do("segment", "define", f"chapter{n}", f"points > {n}")
        self.cursor(f"chapter{n}")
        if not self.is_first:
            self.points(n)
            self.changed_people(n)
            self.changed_schema(n)
            assert answers.ask(self.c, {"program": ["probe.c", "{router}", f"mark{n}"]})["status"] == 0
        if self.has_orders:
            self.orders(n)
            self.definitions(n)

    def has_webhook_delivered(self):
        posts = list(self.c.receiver.posts.values())
        return sum(1 if post["body"]["properties"]["vips"] else -1 for post in posts) == self.c.count("tag(vip)")

    def first_chapter(self):
        """Returns a cursor of `vips`. The webhook has stopped at the same place."""
        self.define()
        self.cursor("loyal")
        self.chapter(1)
        if self.has_orders:
            self.meters()
            self.split()
            self.sign_in()
        self.send(*(self.event({"member": f"spelled{i}"} | dict([key.split(":", 1)]))
                    for i, key in enumerate(self.spellings)))
        if self.c.gateway_ports:
            self.c.wait(self.has_webhook_delivered, "the webhook has delivered")
            time.sleep(3)  # it stores its cursor every two seconds
            self.c.terminate("gateway-1")
        cursor = self.cursor("vips")
        self.transitions(1, 0)
        if not self.is_first:
            self.erased_people(1)
            self.c.wait(lambda: self.c.json("erased", "member:erased1-1")["files_clean"], "the files are scrubbed")
        return cursor

    def put_off_scrubs(self):
        """A scrub writes a checkpoint. At a leader it waits while an open listing has members who merged away."""
        pairs = [({"member": f"listed-{i}"}, {"openid": f"listed-{i}"}) for i in range(16)]
        self.send(*(self.event(ids) for pair in pairs for ids in pair))
        self.do("list", "true", "--limit", "1")
        self.send(*(self.event(a | b) for a, b in pairs))

    def second_chapter(self):
        self.chapter(2)
        self.transitions(1, 3)
        if not self.is_first:
            self.put_off_scrubs()
            self.erased_people(2)

    def interrupt(self, n):
        """Kills the router while merges and frees are at each of their steps.

        Router and nodes run in turns, so each request advances by one step a round. Each round begins new requests.
        """
        c, e, rounds, clients = self.c, self.event, range(7), []
        pairs = [[({"member": f"left{n}-{r}-{i}"}, {"openid": f"right{n}-{r}-{i}"}) for i in range(3)] for r in rounds]
        self.send(*(e(ids, points=3) for some in pairs for pair in some for ids in pair),
                  *(e({"member": f"holder{n}-{r}", "douyin": f"freed{n}-{r}"}) for r in rounds))

        def begin(*args):
            command = c.command("client", [f"{BIN}/oneidctl", *args, "-c", c.file, *PATIENT])
            clients.append(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

        def run_only(kind):
            for number in (signal.SIGSTOP, signal.SIGCONT):
                for key, process in c.processes.items():
                    if key.startswith(kind) == (number == signal.SIGCONT):
                        process.send_signal(number)

        try:
            for r in rounds:
                run_only("router")
                links = c.path / f"links-{r}"
                claim = e(pairs[r][0][0] | {"tmall": f"claimed{n}-{r}"})
                links.write_text(lines([*(e(a | b) for a, b in pairs[r]), claim]))
                begin("import", str(links), *self.import_options)
                if not self.is_first:
                    begin("free", f"douyin:freed{n}-{r}", "--yes")
                time.sleep(0.15)
                run_only("node")
                time.sleep(0.25)
        finally:
            c.kill("router-1")
            for client in clients:
                client.kill()
                client.wait()
            for i in NODES:
                c.processes[f"node-{i}"].send_signal(signal.SIGCONT)
        time.sleep(2.5)  # the metrics of an idle shard are two seconds old
        c.wait(c.has_applied_all, "the replicas agree")
