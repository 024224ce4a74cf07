"""For the tests of automations: a cluster with a gateway, and the receiver of its steps."""
import collections
import itertools
import json
import pathlib
import signal
import time

from clocked import ClockedCluster
from harness import PATIENT, Cluster, with_clock, write_clock
from test_push import SECRET, Handler, Receiver, signature

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: tmall, limit: 5}
  - {name: openid, limit: 5}
traits:
  - {name: city, type: enum}
  - {name: stage, type: enum}
  - {name: birth, type: date}
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: growth, type: counter}
consents: {marketing: [email, sms]}
events:
  order: {fields: {amount: number}, metrics: [count, sum(amount)], keep_days: 1100}
"""
WEBHOOKS = {"sms": {}, "mail": {"consent": "marketing.email"}, "capped": {"cap": {"posts": 2, "per": "7d"}}}
ORDER = {"name": "order", "amount": 50}
GIFT = {"name": "gift", "add": {"points": 100}}
NUMBERS = itertools.count()
COLUMNS = ("waiting", "done", "skipped", "control", "unknown", "taken_back", "stopped", "off_path", "not_reached")

Post = collections.namedtuple("Post", "id one_id key identities seconds")


def message(*identities, **parts):
    return {"message_id": f"a{next(NUMBERS)}", "ids": dict(i.split(":") for i in identities), **parts}


def outcomes(history):
    """The sorted keys and outcomes of a page of steps."""
    assert not history["cursor"], "the history has another page"
    return sorted((item["key"], item["fields"]["outcome"]) for item in history["items"])


def columns_of(shown):
    """The figures of each step that are not 0. They must add up, even while steps are taken."""
    steps = {step["name"]: {key: step[key] for key in COLUMNS if step.get(key)} for step in shown["steps"]}
    assert all(sum(step.values()) == shown["entered"] + shown["entering"] for step in steps.values()), shown
    return steps


class StepHandler(Handler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        track = json.loads(body)
        identities = sorted(f"{i['type']}:{i['id']}" for i in track["context"]["externalIds"])
        post = Post(self.headers["webhook-id"], track["userId"], track["properties"]["key"], identities,
                    time.monotonic())
        self.server.attempts.append(post)
        is_signed = self.headers["webhook-signature"] == signature(SECRET, self.headers, body)
        status = self.server.answer(post) if is_signed else 401
        if status == 200:
            self.server.posts.append(post)
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()


class StepReceiver(Receiver):
    """`answer` gives the status of each attempt. `posts` has the accepted ones."""

    def __init__(self):
        super().__init__()
        self.RequestHandlerClass, self.attempts, self.answer = StepHandler, [], lambda post: 200

    def reached(self, prefix):
        """The first identity of each post whose key begins so, without repeated webhook-ids."""
        return sorted({p.id: p.identities[0] for p in list(self.posts) if p.key.startswith(prefix)}.values())


class AutomatedCluster(Cluster):
    namespaces = ("member", "tmall", "openid")

    def __init__(self, more_webhooks=(), **options):
        self.receiver = StepReceiver()
        hooks = [{"name": name, "url": self.receiver.url, "secret_file": "secret", "timeout_seconds": 60,
                  "ids": self.namespaces, **more} for name, more in WEBHOOKS.items()]
        super().__init__(**{"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "gateway_role": "writer",
                            **options}, sections=f"webhooks: {json.dumps([*hooks, *more_webhooks])}")
        pathlib.Path(self.folder, "secret").write_text(SECRET, encoding="ascii")

    def stop(self):
        try:
            super().stop()
        finally:
            self.receiver.close()

    def automation(self, *words, **kw):
        return self.json("automation", *words, *PATIENT, **kw)

    def define(self, name, when, steps, since="start", **more):
        definition = {"when": when, "from": since, "steps": steps, **more}
        self.automation("define", name, "-", "--let-in", data=json.dumps(definition))

    def state(self, name):
        return next(a for a in self.automation("list")["automations"] if a["name"] == name)

    def send(self, identities, **parts):
        """One event for each."""
        self.events([message(who, **parts) for who in identities])

    def read(self, identities, fields):
        out = self.ctl("get", "-", "--json", "--fields", fields, *PATIENT, data="".join(f"{i}\n" for i in identities))
        return [json.loads(line) for line in out.stdout.splitlines()]

    def points(self, *identities):
        return [p.get("counters", {}).get("points", 0) for p in self.read(identities, "points")]

    def steps(self, who):
        return dict(outcomes(self.json("history", who, "--event", "step", "--all", *PATIENT)))

    def outcome(self, who, key):
        """Waits for the record."""
        self.wait(lambda: key in self.steps(who), f"{who} has {key}")
        return self.steps(who)[key]

    def total(self, measure):
        """Waits for a sum over all shards, at a moment without merges."""
        answer = {}

        def is_exact():
            out = self.ctl("report", "true", "--measure", f"sum({measure})", "--json", check=False)
            answer.update(json.loads(out.stdout) if out.returncode == 0 else {"partial": True})
            return not answer["partial"] and not answer["in_flight_merges"]

        self.wait(is_exact, f"all shards add up {measure}")
        return answer["rows"][0][0] or 0

    def records(self, name):
        return self.total(f'count(step where automation = "{name}")')

    def wait_records(self, name, n):
        self.wait(lambda: self.records(name) >= n, f"{name} has {n} records")

    def restart(self, key):
        kind, number = key.split("-")
        getattr(self, f"start_{kind}")(int(number))


class TravellingCluster(ClockedCluster, AutomatedCluster):
    """All processes follow the clock at once. The gateway's is 2 s behind, which `check` tolerates."""

    def set_clock(self, when):
        super().set_clock(when)
        write_clock(self.clock + "-late", self.offset - 2)

    def command(self, key, args):
        return ["env", "FAKETIME_NO_CACHE=1", *with_clock(args, self.clock + ("-late" if key == "gateway-1" else ""))]

    def travel(self, when, people=None):
        """Needs a person. The router dates the records and learns of a jump late, so the gateway waits for it.

        Each node learns of the jump at its own moment. With several nodes, name all the people that you will read.
        """
        people = people or self.json("list", "true", "--limit", "1", *PATIENT)["members"]
        gateway = self.processes["gateway-1"]
        gateway.send_signal(signal.SIGSTOP)
        try:
            self.set_clock(when)
            self.wait(lambda: min(one["measures"]["today"] for one in self.read(people, "today")) >= str(when.date()),
                      "the day begins")
        finally:
            gateway.send_signal(signal.SIGCONT)
