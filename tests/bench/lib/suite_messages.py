"""A campaign of text messages to a provider's mock: its speed, the gateway's memory, and a step's rate."""
from __future__ import annotations

import argparse
import contextlib
import importlib
import json
import pathlib
import shutil
import time
from typing import Any

from . import machine
from .context import Context
from .growth import DEADLINE_MS
from .oneid import harness
from .rows import Sample
from .suite_automations import Automated, Work, costs, rates, rest
from .truth import Mismatch

ANSWER_MS, TARGET, RATE, RATE_SECONDS, FIRST_PHONE = 50, 500, 100, 30, 13900000000
SCHEMA = """identities:
  - {name: phone, limit: 3, normalize: phone, over_limit: newest}
traits:
  - {name: name, type: string}
  - {name: points, type: counter}
consents: {marketing: [sms]}
"""


class Messaging(Automated):
    """Member i has the phone FIRST_PHONE + i, and i + 1 points."""

    def __init__(self, ctx: Context, mock: Any, secret: str) -> None:
        super().__init__(ctx.programs, ctx.scratch("oneid"), ctx.layout)
        self.mock, self.secret = mock, secret

    def schema(self) -> str:
        return SCHEMA

    def configure(self, **options: object) -> None:
        hook = self.mock.webhook("aliyun_sms", name="sms", secret_file="sms.secret", consent="marketing.sms",
                                 cap={"posts": 10, "per": "7d"}, hours="00:00..24:00")
        super().configure(sections=f"webhooks: {json.dumps([hook])}", **options)
        file = pathlib.Path(self.cluster.folder, "sms.secret")
        file.touch(0o600)
        file.write_text(self.secret, encoding="ascii")

    def enrol(self, members: int) -> None:
        self.cluster.events([{"message_id": f"m{i}", "ids": {"phone": str(FIRST_PHONE + i)},
                              "traits": {"name": f"会员{i}"}, "counters": {"points": i + 1},
                              "consent": {"marketing.sms": {"given": True}}} for i in range(members)],
                            deadline=["--no-undo", "--deadline", str(DEADLINE_MS)])

    def check(self, name: str, people: int) -> None:
        got = sorted((r["to"], r["template"], r["params"]["name"], r["params"]["points"], r["code"] or "")
                     for r in self.mock.requests())
        if got != [(str(FIRST_PHONE + i), name, f"会员{i}", str(i + 1), "") for i in range(people)]:
            raise Mismatch(f"{people} people did not each get their own message once: {self.mock.counts()}")


def campaign(ctx: Context, system: Messaging, name: str, people: int, rate: int = 0) -> Work:
    """Its time runs from the definition until all records say `done`."""
    def is_sent() -> bool:
        sent, seconds = int(system.mock.counts()["requests"]), time.monotonic() - began
        if rate and sent > rate * (seconds + 1):
            raise Mismatch(f"{sent} messages went out in {seconds:.1f} s, at a rate of {rate}/s")
        return sent >= people

    system.cluster.ctl("template", "define", name, "-", data=json.dumps({
        "channel": "sms", "code": name, "text": "${name}，您有${points}积分",
        "values": {"name": {"of": "name"}, "points": {"of": "points"}}}))
    rest(ctx, system)
    system.mock.reset()
    system.cluster.reset_peak_memory("gateway-1")
    cpu, began = machine.cpu_of(system.pids()), time.monotonic()
    system.automate(name, {"when": f"points <= {people}", "steps": [
        {"name": "text", "send": name, **({"rate": f"{rate}/s"} if rate else {})}]})
    machine.wait_for(is_sent, f"{people} messages are sent", 120 + people // 50)
    machine.wait_for(lambda: system.count(f"count(step where automation = {name} and outcome = done) = 1") == people,
                     "all messages are recorded")
    work = Work(people / (time.monotonic() - began), (machine.cpu_of(system.pids()) - cpu) / people * 1e6,
                gateway_mb=system.cluster.peak_memory_kb("gateway-1") / 1024)
    system.cluster.ctl("automation", "drop", name)
    system.check(name, people)
    return work


def measure(ctx: Context, system: Messaging, members: int) -> None:
    quarter = max(1, members // 4)
    fewer = campaign(ctx, system, "fewer", quarter)  # first, because a process may keep memory that it has freed
    works = [campaign(ctx, system, f"all{i}", members) for i in range(ctx.size.rounds)]
    ctx.rows.add(f"{members:,} messages, each answered in {ANSWER_MS} ms", "a second", rates(works), at_least=TARGET)
    ctx.rows.add("  their CPU of the servers", "µs each", costs(works))
    ctx.rows.add("  peak memory of the gateway", "MiB", Sample(w.gateway_mb for w in works),
                 {f"with {quarter:,} messages": fewer.gateway_mb})
    paced = campaign(ctx, system, "paced", min(members, RATE * RATE_SECONDS), RATE)
    ctx.rows.add(f"  with a step's rate of {RATE}/s", "a second", paced.per_second)


def messages(ctx: Context, args: argparse.Namespace) -> None:
    harness(ctx.programs)  # the mock lies beside it
    providers = importlib.import_module("provider_mock")
    if not shutil.which("node") or not pathlib.Path(providers.NODE_ENV["NODE_PATH"], "@alicloud").exists():
        ctx.rows.skip("messages", "the mock needs Node and the providers' SDKs: run tools/packages test")
        return
    members = args.members or ctx.size.load_requests // 10
    with contextlib.closing(providers.ProviderMock(ANSWER_MS)) as mock:
        system = Messaging(ctx, mock, providers.SECRET)
        try:
            system.start()
            system.enrol(members)
            measure(ctx, system, members)
        finally:
            system.stop()
