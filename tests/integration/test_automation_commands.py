"""The commands and routes of automations, and their figures (docs/reference/automation-commands.md)."""
import base64
import json
import pathlib
import random
import statistics
import time
import unittest
from datetime import datetime, timedelta, timezone
from urllib.parse import quote

from described import Described
from harness import ALL_RIGHTS, KEY, SCHEMA, Cluster, free_ports

SOURCES = {"test": (KEY, ALL_RIGHTS), "old": ("old", ALL_RIGHTS.replace(", automate", "")),
           "till": ("till", ALL_RIGHTS, None, "fields: [city]")}
GIFT = {"name": "gift", "add": {"points": 100}}
WELCOME = """when: tag(new)
from: start
exit: tag(gone)
budget: {points: 550}
steps:
  - {name: 礼物, if: not tag(staff), add: {points: 100}}
  - {name: last, wait: 7d, post: sms, service: true}
"""
# A zone in which it is about noon, so that no test crosses midnight.
HOURS = 12 - time.gmtime().tm_hour


def ago(days):
    return (datetime.now(timezone.utc) - timedelta(days=days)).isoformat(timespec="seconds")


def pick(answer, keys):
    return tuple(answer[key] for key in keys.split())


class CommandsTest(unittest.TestCase):
    """Each case has one cluster for many checks, because a start costs more than they do."""

    def setUp(self):
        hook = {"name": "sms", "url": f"http://127.0.0.1:{free_ports(1)[0]}/", "secret_file": "secret",
                "cap": {"posts": 2, "per": "7d"}}
        c = self.cluster = Cluster(nodes=1, shards=2, gateways=1, sources=SOURCES, timezone=f"Etc/GMT{-HOURS:+d}",
                                   schema=SCHEMA.replace("3660", "400"), sections=f"webhooks: {json.dumps([hook])}")
        self.addCleanup(c.stop)
        pathlib.Path(c.folder, "secret").write_bytes(b"whsec_" + base64.b64encode(b"s" * 32))
        c.start()
        self.api = Described(c.gateway_ports[0], KEY)

    def ctl(self, *args, **kw):
        return self.cluster.ctl("automation", *args, **kw)

    def tag(self, people, *tags):
        self.cluster.events([{"message_id": f"{i}{tags}", "ids": {"member": f"m{i}"}, "tags": tags} for i in people])

    def dry_run(self, name, text):
        answer = self.api.call("PUT", f"/v1/automations/{quote(name)}?dry_run=true", text.encode()).body
        self.assertEqual(self.cluster.json("automation", "define", name, "-", "--dry-run", data=text), answer)
        return answer

    def test_an_automation_from_its_dry_run_to_its_drop(self):
        self.tag(range(7), "new")
        self.tag([0, 1], "staff")
        self.tag([6], "gone")
        self.check_first_dry_runs()
        self.check_life(f"/v1/automations/{quote('欢迎')}")
        self.assertEqual(self.api.succeeded, self.api.operations_of("automations"))
        self.check_refusals()
        self.check_from_now()

    def check_from_now(self):
        """A definition has begun when `define` answers; oneidctl needs no gateway for that."""
        c, definition = self.cluster, {"when": "tag(new)", "steps": [GIFT]}
        self.api.call("PUT", "/v1/automations/by_http", definition)
        self.assertEqual(self.api.get("/v1/automations")["automations"][0]["state"], "running")
        c.terminate("gateway-1")
        self.ctl("define", "by_cli", "-", data=json.dumps(definition))
        self.tag([8], "new")
        for name in ("by_http", "by_cli"):
            shown = c.json("automation", "show", name)
            self.assertEqual((shown["state"], shown["entered"], shown["steps"][0]["due"]), ("running", 0, 1))

    def check_first_dry_runs(self):
        first = self.dry_run("欢迎", WELCOME)
        self.assertEqual(pick(first, "matching begin points replaces"), (6, 6, 600, False))
        self.assertIn("only 550 of the budget", first["notes"][0])
        self.assertEqual(pick(self.dry_run("a", WELCOME.replace("start", "now")), "matching begin points"), (6, 0, 0))
        self.assertEqual(self.ctl("define", "a", "-", "--dry-run", data=WELCOME).stdout,
                         "dry run: 6 match now, 6 would begin at once and get at most 600 points\n")
        early = self.ctl("define", "a", "-", "--dry-run", check=False,
                         data=WELCOME.replace("tag(new)", "count(step, 7d) = 0"))
        self.assertIn("before the first automation", early.stderr)
        self.assertEqual(pick(self.api.get("/v1/automations"), "automations step_event webhooks"),
                         ([], "", [{"name": "sms", "cap": {"posts": 2, "per": "7d"}}]))

    def check_life(self, url):
        c, api = self.cluster, self.api
        self.ctl("define", "欢迎", "-", data=WELCOME)
        c.wait(lambda: api.get(url)["entered"] == 6, "the gifts")
        self.tag([5], "gone")
        c.wait(lambda: api.get(url)["exited"] == 1, "the exit")
        api.post(f"{url}/pause", {"reason": "盘点"})
        self.tag([7], "new")
        shown = api.get(url, key="old")
        self.assertEqual(shown, c.json("automation", "show", "欢迎"))
        self.assertEqual(pick(shown, "state reason entered points"), ("paused", "盘点", 6, 400))
        self.assertEqual([pick(s, "name waiting due done skipped control effect") for s in shown["steps"]],
                         [("礼物", 1, 1, 4, 2, 0, None), ("last", 5, 0, 0, 0, 0, None)])
        self.assertRegex(self.ctl("show", "欢迎").stdout,
                         r"(?s)1 wait to enter.*400 given, of a budget of 550.*礼物 +1 +1 +4 +2 +0 +0\n")
        self.assertEqual(self.ctl("list").stdout, "欢迎  paused: 盘点\n")
        self.assertEqual(pick(self.dry_run("欢迎", WELCOME), "matching begin under_way replaces"), (6, 1, 5, True))
        api.call("PUT", url, shown["definition"])
        self.assertEqual(api.get("/v1/automations"), c.json("automation", "list"))
        self.assertEqual(api.get("/v1/automations")["automations"][0]["definition"], shown["definition"])
        api.post(f"{url}/resume", None)
        c.wait(lambda: api.get(url)["points"] == 500, "the gift that the pause held back")
        api.call("DELETE", url)
        api.get(url, status=404)

    def check_refusals(self):
        url, valid = "/v1/automations/kept", {"when": "tag(none)", "control": 10, "steps": [GIFT]}
        self.api.call("PUT", url, valid)
        self.assertEqual([self.api.get("/v1/schema", key=k).get("step_event") for k in (KEY, "till")], ["step", None])
        for method, path in (("PUT", ""), ("PUT", "?dry_run=true"), ("DELETE", ""), ("POST", "/pause"),
                             ("POST", "/resume")):
            for key in ("old", "till"):
                self.api.call(method, url + path, valid if method == "PUT" else None, key=key, status=403)
        for method, path, body, status, text in (
                ("PUT", "?dryrun=true", valid, 400, "unknown parameter"), ("PUT", "?dry_run", valid, 400, "true or"),
                ("PUT", "", {**valid, "dry_run": True}, 400, "dry_run"), ("PUT", "", b"#" * 70000, 413, ""),
                ("PUT", "", {**valid, "steps": [{"name": "gift", "post": "smss"}]}, 400, "no webhook 'smss'"),
                ("PUT", "?dry_run=true", {**valid, "when": "citi = a"}, 400, "did you mean 'city'"),
                ("PUT", "?dry_run=true", {**valid, "once": "day"}, 409, "once"),
                ("GET", "?days=401", None, 400, "1 to 400"), ("GET", "?of=a,b", None, 400, "EVENT.FIELD"),
                ("GET", "?of=ordre.amount", None, 400, "of: unknown event"), ("POST", "x/pause", None, 404, "")):
            with self.subTest(path=path, text=text):
                self.assertIn(text, self.api.call(method, url + path, body, status=status).body["error"]["message"])
        for args, status, text in ((("drop", "kept", "--dry-run"), 2, "only define"), (("show", ""), 1, ""),
                                   (("list", "--days", "3"), 2, "only show"), (("define", "a"), 2, "missing"),
                                   (("define", "a", self.cluster.folder), 1, "cannot be read")):
            out = self.ctl(*args, check=False)
            self.assertEqual((out.returncode, text in out.stderr), (status, True), out.stderr)
        self.assertIn("oneidctl: -:2:", self.ctl("define", "a", "-", data="when: a\nonse: day", check=False).stderr)
        for verb, listed in (("pause", "kept  paused\n"), ("resume", "kept  running\n"), ("drop", "")):
            self.ctl(verb, "kept")
            self.assertEqual(self.ctl("list").stdout, listed)

    def plant(self, people):
        """Records past steps, and orders around them. Returns the amounts that count, for each group and person."""
        c, rng, events, groups = self.cluster, random.Random(1), [], {"done": [], "control": []}
        self.tag(range(people), "old")
        for one_id in c.json("list", "tag(old)", "--limit", str(people))["members"]:
            outcome, age = rng.choice(["done"] * 4 + ["control"] * 2 + ["skipped"]), rng.choice([7, 8, 9, 30, 90, 402])
            for run, days in enumerate([age, 20] if age == 90 else [age]):
                events.append({"one_id": one_id, "source": "automation", "ts": ago(days), "event": {
                    "name": "step", "key": f"past/gift/{run}", "automation": "past", "step": "gift", "run": run,
                    "outcome": outcome, "state": "ended"}})
            orders = {day: round(rng.lognormvariate(5, 0.7)) for day in (-1, 0, 3, 7, 8)
                      if day <= age and rng.random() < (0.4 if outcome == "done" else 0.15)}
            events += [{"one_id": one_id, "ts": ago(age - day), "event": {"name": name, "amount": amount * unit}}
                       for day, amount in orders.items() for name, unit in (("order", 1), ("purchase", 10**5))]
            if outcome in groups and 7 < age < 400:
                groups[outcome].append([amount for day, amount in orders.items() if 0 <= day <= 7])
        c.events(events)
        return groups

    def test_the_effect_compares_complete_days_with_the_control_group(self):
        url = "/v1/automations/past"
        steps = [GIFT] + [{"name": f"s{i}", "wait": f"{i + 1}h", "tag": ["t"]} for i in range(15)]
        self.api.call("PUT", url, {"when": "tag(none)", "control": 30, "steps": steps})
        groups = self.plant(400)
        effect, *later = (s["effect"] for s in self.api.get(url)["steps"])
        self.assertEqual(effect["people"], {name: len(people) for name, people in groups.items()})
        for key, total in (("orders", len), ("revenue", sum)):
            values = {name: [total(person) for person in people] for name, people in groups.items()}
            for name in groups:
                self.assertAlmostEqual(effect[key][name], statistics.mean(values[name]))
            welch = 2 * 1.96 * sum(statistics.variance(v) / len(v) for v in values.values()) ** 0.5
            self.assertAlmostEqual((effect[key]["high"] - effect[key]["low"]) / welch, 1, delta=0.1)
            self.assertEqual(effect[key]["verdict"], "more")
            self.assertEqual({pick(e[key], "verdict done low") for e in later}, {("too_small", None, None)})
        self.assertRegex(self.ctl("show", "past").stdout, r"(?s)order.amount[ \d.]+\+.*, more\n.*too small to tell")

        # The squares of these amounts exceed the range of a report's value.
        large = self.api.get(f"{url}?of=purchase.amount")["steps"][0]["effect"]["revenue"]
        self.assertAlmostEqual(large["low"] / 10**5, effect["revenue"]["low"], places=4)
        short = self.cluster.json("automation", "show", "past", "--days", "1", "--of", "order")["steps"][0]["effect"]
        self.assertNotIn("revenue", short)
        self.assertGreater(short["people"]["done"], effect["people"]["done"])
        self.assertLess(short["orders"]["done"], effect["orders"]["done"])
