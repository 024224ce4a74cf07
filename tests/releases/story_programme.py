"""The story from release 0.4 on. Each chapter leaves work that a later release must go on with.

That work is open imports, pending points and an automation under way. Consents and the directory stand beside it.
"""
import contextlib
import json
from typing import Any

from browser import confirmed, session_headers
from harness import PATIENT, source_line
from pinned import STEPS_PATH
from story import PASSWORD, Story, lines, phone

WAIT_DAYS = 3  # of pending points and of the automation; imports stay open for longer
BULK = 240  # people of one import, so that its queue in a shard fills a block
TILL_KEY = "key-of-the-till-in-the-directory"
MORE_WEBHOOKS = f"""
  - {{name: sms, url: "http://127.0.0.1:1{STEPS_PATH}", secret_file: hook.secret, ids: [member]}}
webhook_targets:
  - {{url: "http://127.0.0.1:1{STEPS_PATH}", networks: [127.0.0.1/32]}}"""
COUNTERS = f"""  - {{name: miles, type: counter, min: 0, ledger: true, pending_days: {WAIT_DAYS},
     expires: {{months: 12, at: month_end}}}}
  - {{name: gifts, type: counter, ledger: true}}
"""
EARN = """    earn:
      - {counter: miles, of: amount, rate: 1, from: 2026-01-01, where: "shop = club"}
      - {counter: miles, of: line.amount, rate: 1, from: 2026-01-01, where: "shop = club and sku = N1"}
      - {counter: miles, gives: 7, from: 2026-01-01, where: "shop = club", level: [silver]}
"""
WELCOME = {"when": "tag(joined)", "exit": "tag(left)", "budget": {"gifts": 10000}, "steps": [
    {"name": "gift", "add": {"gifts": 100}}, {"name": "greet", "post": "sms"},
    {"name": "bonus", "wait": f"{WAIT_DAYS}d", "add": {"gifts": 10}},
    {"name": "remind", "consent": "marketing.sms", "post": "sms"}]}
LIST_MAPPING = "source: till\ncolumns: {member: id member, points: balance points, news: tag news}\n"


def with_programme(schema: str) -> str:
    return (schema.replace("\ntraits:\n", f"\ntraits:\n{COUNTERS}")
            .replace("    key: order_no\n", f"    key: order_no\n{EARN}")
            .replace("\nlevels:", "\nconsents: {marketing: [email, sms], profiling: []}\nlevels:"))


class ProgrammeStory(Story):
    import_options = ("--no-undo",)  # the events of an open import never wait in an inbox

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.imports: dict[str, str] = {}  # ids by the file's name
        self.desk_session: dict[str, str] = {}

    def order(self, member: str, number: str, days_ago: int, **fields: Any) -> dict[str, Any]:
        return self.event({"member": member}, days_ago, event={"name": "order", "order_no": number, **fields})

    def import_file(self, name: str, text: str, *options: str) -> None:
        (self.c.path / name).write_text(text, "utf-8")
        with contextlib.chdir(self.c.path):  # the cluster stores the path as it is given
            summary = self.c.json("import", name, "--in-flight", "1", *options, *PATIENT)
        self.imports[name] = summary["import"]["id"]

    def call(self, method: str, path: str, body: dict[str, Any], session: dict[str, str]) -> Any:
        answer = self.c.http(method, path, body, None, session)
        assert answer.status in (200, 204), (path, answer)
        return answer.json if answer.body else None

    def earned_points(self, n: int) -> None:
        """The flyer has 150 miles, and 727 pending: 420 for the order, 300 for its line N1, and 7 for the level."""
        flyer = f"flyer{n}"
        goods = [{"sku": "N1", "qty": 1, "amount": 300}, {"sku": "D2", "qty": 2, "amount": 120}]
        self.send(self.order(flyer, f"earned{n}", 30, shop="club", amount=200),
                  self.event({"member": flyer}, 0, spend={"miles": 50}),
                  self.event({"member": flyer}, 0, counters={"growth": 1000}, traits={"name": f"飞行者{n}"}),
                  self.order(flyer, f"pending{n}", 0, shop="club", amount=420, lines=goods))

    def consents(self, n: int) -> None:
        member, mobile = {"member": f"asked{n}"}, {"phone": phone(n, 130)}
        yes = {"given": True, "at": "2026-05-01T10:00:00", "proof": "form 3"}
        self.send(self.event(member, consent={"marketing": yes, "profiling": True}),
                  self.event(mobile, consent={"marketing.sms": False}), self.event(member | mobile))

    def open_imports(self, n: int) -> None:
        """The wrong file makes, changes and merges people. A later file has a copy of one of its rows."""
        e, kept, other = self.event, {"member": f"kept{n}"}, {"openid": f"other{n}"}
        self.send(e(kept, 9, 5, traits={"city": "武汉"}, consent={"profiling": True}), e(other, 9, 3),
                  self.order(f"kept{n}", f"own{n}", 8, amount=80))
        copied = e({"member": f"copied{n}"}, points=11)
        self.import_file(f"wrong{n}.jsonl", lines([
            e(kept | other, 2, 1000, traits={"city": "西安"}, consent={"profiling": False}, event={"name": "view"}),
            self.order(f"kept{n}", f"own{n}", 1, void=True), copied,
            e({"member": f"false{n}", "phone": phone(n, 131)}),
            *(e({"member": f"bulk{i}"}, tags=["bulk"]) for i in range(BULK if n == 1 else 0))]))
        self.send(e(kept, 0, 20), e({"member": f"true{n}", "phone": phone(n, 131)}))
        self.import_file(f"copy{n}.jsonl", lines([copied]))
        (self.c.path / "list.yml").write_text(LIST_MAPPING)
        self.import_file(f"list{n}.csv", f"member,points,news\nreader{n},60,yes\nsilent{n},0,no\n", "--map", "list.yml")
        self.import_file(f"undone{n}.jsonl", lines([e({"member": f"undone{n}"}), e(kept, points=400)]))
        self.do("import", "undo", self.imports[f"undone{n}.jsonl"], "--yes")

    def directory(self, n: int) -> None:
        """Two accounts, a source, a label and a report. The desk uses 30 of the day's 50 points."""
        c = self.c
        for name, *terms in ((f"boss{n}", "admin"), (f"desk{n}", "desk", "--daily", "points=50")):
            c.ctl("account", "add", name, "--in-cluster", "--role", *terms, "--password-stdin", data=PASSWORD + "\n")
        self.do("source-key", f"revoked{n}", "read", "--in-cluster")
        self.do("directory", "remove", "source", f"revoked{n}")
        (c.path / "till.yml").write_text(source_line(f"till{n}", f"{TILL_KEY}{n}", "write, read"))
        self.do("directory", "import", str(c.path / "till.yml"))
        c.wait(lambda: c.http("GET", "/v1/segments", key=f"{TILL_KEY}{n}").status == 200, "the gateway has the source")
        boss, desk = (session_headers(c, f"{name}{n}", PASSWORD) for name in ("boss", "desk"))
        self.call("PUT", "/v1/labels", {"labels": {f"size{n}": {"zh": "尺码"}}}, boss)
        self.call("PUT", f"/v1/reports/cities{n}", {"kind": "report", "expr": "true", "options": {"by": "city"}}, boss)
        for request, change in (("points", {"reason": "goodwill", "ticket": "T-1", "counters": {"points": 30}}),
                                ("note", {"note": "请回电"})):
            self.call("POST", "/v1/people/adjust", {"key": f"member:asked{n}", "request_id": request, **change}, desk)
        self.desk_session = self.desk_session or desk

    def store_webhook(self) -> None:
        """No step posts to it, because a thawed cluster's receiver has another port."""
        c = self.c
        boss = confirmed(c, session_headers(c, "boss1", PASSWORD), PASSWORD)
        hook = self.call("PUT", "/v1/webhooks/mail", {"url": c.steps_url(), "ids": ["member"]}, boss)
        (c.path / "mail.secret").write_text(hook["secret"])

    def define_automation(self) -> None:
        """The veteran matches already, and so never enters."""
        self.send(self.event({"member": "veteran"}, tags=["joined"]))
        self.c.ctl("automation", "define", "welcome", "-", *PATIENT, data=json.dumps(WELCOME))

    def join(self, member: str, has_consented: bool = True) -> None:
        self.send(self.event({"member": member}, 0, tags=["joined"], consent={"marketing.sms": has_consented}))

    def runs(self, n: int) -> None:
        """Two people wait for the third step, and one has left."""
        c = self.c
        for name in ("joiner", "refuser", "leaver"):
            self.join(f"{name}{n}", name != "refuser")
        c.wait(lambda: c.count("count(step where step = greet, 30d) = 1") == 3 * n, "all are greeted")
        self.send(self.event({"member": f"leaver{n}"}, 0, tags=["left"]))
        c.wait(lambda: c.count("count(step where step = exit, 30d) = 1") == n, "the leaver has left")

    def chapter(self, n: int) -> None:
        super().chapter(n)
        # It has expired before all others, and so changes row f.
        self.send(self.event({"member": f"viewer{n}"}, 100 * n, event={"name": "view"}))
        self.earned_points(n)
        self.consents(n)
        self.open_imports(n)
        if n == 1:
            self.directory(n)
            self.store_webhook()
            self.define_automation()
            self.runs(n)
        else:
            self.c.start_gateway(1)
            self.c.wait_gateway(1)
            self.directory(n)
            self.runs(n)
            self.c.kill("gateway-1")  # it keeps its lease
            self.join("overdue")
