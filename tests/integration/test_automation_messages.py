"""Steps that send messages through a provider (docs/reference/messages.md)."""
import itertools
import json
import pathlib
import signal
import unittest
from datetime import date, timedelta

from automating import GIFT, SCHEMA, AutomatedCluster, message
from browser import add_account, confirmed, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from marks import heavy
from provider_mock import SECRET, ProviderMock
from test_push import SECRET as SIGNING_SECRET
from test_push import Handler, Receiver
from test_restore import ArchiveCase, iso, now_ms

PHONES = (str(n) for n in itertools.count(13900010001))
SEND = {"name": "send", "post": "sms", "template": "SMS_1"}
YES = {"consent": {"marketing.sms": True}}
ILLEGAL, EMPTY = "isv.MOBILE_NUMBER_ILLEGAL", "isv.AMOUNT_NOT_ENOUGH"
MORE_SCHEMA = """  - {name: phone, limit: 3, over_limit: newest, normalize: phone, country: CN}
levels: {by: growth, steps: {gold: 100}}
traits:
  - {name: name, type: string}
  - {name: born, type: date, birthday: true}
"""


class PropertiesHandler(Handler):
    def do_POST(self):
        self.server.posts.append(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["properties"])
        self.send_response(204)
        self.end_headers()


class MessagingCluster(AutomatedCluster):
    def __init__(self, mock, gateways=1, rules=25):
        """Under rules 25, a step that posts to a provider can still be defined."""
        self.receiver = Receiver()
        self.receiver.RequestHandlerClass = PropertiesHandler
        hooks = [mock.webhook("aliyun_sms", name="sms", secret_file="provider", timeout_seconds=60),
                 mock.webhook("tencent_sms", name="capped", secret_file="provider", timeout_seconds=60,
                              cap={"posts": 1, "per": "7d"}),
                 {"name": "own", "url": self.receiver.url, "secret_file": "secret", "ids": ["member"]}]
        Cluster.__init__(self, nodes=1, shards=2, gateways=gateways, schema=SCHEMA.replace("traits:\n", MORE_SCHEMA),
                         sources={"test": (KEY, ALL_RIGHTS), "till": ("till", ALL_RIGHTS, None, "fields: [city]")},
                         gateway_options="console: true", rules=rules,
                         sections=f"accounts: ./accounts.yml\nwebhooks: {json.dumps(hooks)}")
        self.path_of("provider").write_text(SECRET)
        self.path_of("secret").write_text(SIGNING_SECRET)

    def path_of(self, name):
        return pathlib.Path(self.folder, name)

    def join(self, tag, n, **parts):
        """Returns the new members' phones."""
        phones = list(itertools.islice(PHONES, n))
        self.send([f"phone:{p}" for p in phones], tags=[tag], **parts)
        return phones

    def last_step(self, name):
        return self.automation("show", name)["steps"][-1]

    def wait_step(self, name, **figures):
        self.wait(lambda: figures.items() <= self.last_step(name).items(), f"{name} has {figures}")
        return self.last_step(name)


def reached(requests):
    return sorted(r["to"].removeprefix("+86") for r in requests)


class MessageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.mock = ProviderMock()
        cls.addClassCleanup(cls.mock.close)
        cls.cluster = c = MessagingCluster(cls.mock)
        cls.addClassCleanup(c.stop)
        add_account(c, "boss", "admin")
        c.start()
        cls.api = Described(c.gateway_ports[0], KEY)

    def setUp(self):
        self.mock.reset()

    def dry_run(self, when, step, status=200, **more):
        return self.api.call("PUT", "/v1/automations/dry?dry_run=true",
                             {"when": when, "from": "start", "steps": [step], **more}, status=status).body

    def test_five_members(self):
        c, step = self.cluster, SEND | {"consent": "marketing.sms"}
        phones = c.join("five", 3, **YES)
        c.join("five", 1)
        c.send(["member:phoneless"], tags=["five"], **YES)
        self.mock.answer(ILLEGAL, to=phones[2])
        self.assertEqual(self.dry_run("tag(five)", step)["messages"], [
            {"step": "send", "post": "sms", "people": 3, "control": 0, "reasons": {"no_id": 1, "no_consent": 1}}])
        c.define("five", "tag(five)", [step])
        shown = c.wait_step("five", done=2, skipped=3, unknown=0)
        self.assertEqual(shown["reasons"], {"no_id": 1, "no_consent": 1, ILLEGAL: 1})
        self.assertEqual(self.api.get("/v1/automations/five")["steps"], [shown])
        self.assertRegex(c.ctl("automation", "show", "five").stdout, "step send: 0 unknown; skipped:.* 1 no_id")
        self.assertEqual(reached(self.mock.requests()), phones)
        self.assertEqual([c.total(f'count(step where automation = five and post = "{post}")')
                          for post in ("sms", "skipped:no_id", "no_id")], [2, 1, 0])
        fields = c.json("history", f"phone:{phones[2]}", "--event", "step")["items"][0]["fields"]
        self.assertEqual((fields["reason"], fields.get("post")), (ILLEGAL, None))

    def test_values_are_as_a_customer_reads_them_and_go_to_the_current_phone(self):
        c = self.cluster
        labels = {"labels": {"level.gold": {"zh": "金卡"}}}
        admin = confirmed(c, session_headers(c, "boss"))
        self.assertEqual(c.http("PUT", "/v1/labels", labels, None, admin).status, 200)
        table = [("name", "张 三"), ('coalesce(stage, "会员")', "会员"), ("points", "120"), ("points", "120"),
                 ("sum(order.amount, 30d)", "99.50"), ("2 * sum(order.amount, 30d)", "199"), ("1.005", "1.01"),
                 ("birth", "1990年3月8日"), ("born", "农历8月15日"), ("level", "金卡"), ("tag(values)", "是"),
                 ('"示例店, 一楼"', "示例店, 一楼"), (r'"5\" \\"', '5" \\'), ('"2027-03-08"', "2027-03-08"),
                 ('"0012"', "0012"), ('"none"', "none")]
        params = {f"p{99 - i}": measure for i, (measure, _) in enumerate(table)}
        old, new = next(PHONES), next(PHONES)
        c.events([message("member:v", f"phone:{old}", tags=["values"], counters={"points": 120, "growth": 100},
                          traits={"name": "张 三", "birth": "1990-03-08", "born": "lunar:--08-15"},
                          event={"name": "order", "amount": 99.5})])
        c.events([message("member:v", f"phone:{new}")])
        c.join("values", 1)
        step = SEND | {"post": "capped", "params": params}
        foreseen = self.dry_run("tag(values)", step)["messages"][0]
        self.assertEqual((foreseen["people"], foreseen["reasons"]), (1, {"no_value": 1}))
        c.define("values", "tag(values)", [step, step | {"name": "own", "post": "own"}])
        c.wait_step("values", done=1, reasons={"no_value": 1})
        texts = [text for _, text in table]
        self.assertEqual([(r["to"], r["params"]) for r in self.mock.requests()], [(f"+86{new}", texts)])
        post = next(p for p in c.receiver.posts if p["automation"] == "values")
        self.assertEqual((post["template"], list(post["params"].items())),
                         ("SMS_1", list(zip(params, texts, strict=True))))

    def test_a_lost_answer_counts_for_the_cap_and_is_not_repeated(self):
        c, step = self.cluster, SEND | {"post": "capped"}
        phones = c.join("lost", 1)
        self.mock.answer("http500", times=1)
        c.define("lost", "tag(lost)", [step, step | {"name": "never", "if": "tag(other)"}, step | {"name": "more"}])
        c.wait_step("lost", reasons={"cap": 1})
        self.assertEqual([(s["unknown"], s.get("sending"), s["reasons"])
                          for s in c.automation("show", "lost")["steps"][:2]], [(1, 1, {}), (0, None, {"if": 1})])
        self.assertEqual(reached(self.mock.requests()), phones)
        self.assertEqual(self.dry_run("tag(lost)", step)["messages"][0]["reasons"], {"cap": 1})
        later = str(date.today() + timedelta(10))
        self.assertEqual(self.dry_run("tag(lost)", step, starts=later)["messages"][0]["people"], 1)

    def test_two_merged_people_get_one_message_at_the_newer_phone(self):
        c, phones = self.cluster, [next(PHONES) for _ in range(4)]
        for old, new in (phones[:2], phones[:1:-1]):
            c.events([message(f"member:{old}", f"phone:{old}", ts=now_ms() - 86400000),
                      message(f"member:{new}", f"phone:{new}", tags=["merged"])])
            c.ctl("link", f"phone:{old}", f"phone:{new}", "--force", "--yes")
        c.define("merged", "tag(merged)", [SEND])
        c.wait_step("merged", done=2)
        self.assertEqual(reached(self.mock.requests()), phones[1:3])

    def test_a_long_code_is_the_reason_and_does_not_count_for_the_cap(self):
        c, step = self.cluster, SEND | {"post": "capped"}
        code = "InvalidParameterValue.IncorrectPhoneNumber"
        c.join("long", 1)
        self.mock.answer(code, times=1)
        c.define("long", "tag(long)", [step, step | {"name": "more"}])
        c.wait_step("long", done=1)
        self.assertEqual(c.automation("show", "long")["steps"][0]["reasons"], {code: 1})

    def test_an_empty_account_pauses_and_loses_nobody(self):
        c = self.cluster
        phones = c.join("empty", 100)
        self.mock.answer(EMPTY)
        c.define("empty", "tag(empty)", [SEND, GIFT])
        for is_refilled in (False, True):
            c.wait(lambda: c.state("empty")["state"] == "paused" and c.records("empty") == 0, "the pause")
            self.assertIn(f"sms answers {EMPTY}", c.state("empty")["reason"])
            self.assertRegex(c.ctl("check", "--quick", *PATIENT, check=False).stdout, "automation_refused: .*empty")
            self.mock.answer(None if is_refilled else EMPTY)
            c.automation("resume", "empty")
        c.wait_step("empty", done=100)
        self.assertEqual(len(self.mock.requests()), 5 + 5 + 100)
        self.assertEqual(reached(self.mock.sent()), phones)
        self.assertEqual(list(c.steps(f"phone:{self.mock.requests()[0]['to']}").values()), ["done", "done"])
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

    def test_a_void_claim_leaves_the_data_whole_and_a_later_no_holds(self):
        c = self.cluster
        first, *others = c.join("void", 5, **YES)
        who = f"phone:{first}"
        self.mock.answer(EMPTY)
        c.define("void", "tag(void)", [SEND | {"consent": "marketing.sms"}])
        c.wait(lambda: c.state("void")["state"] == "paused" and c.records("void") == 0, "the pause")
        c.send(["member:void"])
        c.events([message("member:void", who, consent={"marketing.sms": False})])
        self.mock.answer(None)
        c.automation("resume", "void")
        c.wait_step("void", done=4, reasons={"no_consent": 1})
        self.assertEqual(reached(self.mock.sent()), others)
        self.assertEqual(list(c.json("get", who)["metrics"]), ["step"])
        found = c.json("check", *PATIENT, check=False)
        self.assertEqual(found["findings"], [])
        self.assertNotIn("events_doubtful", json.dumps(found))

    def test_claims_keep_nobody_through_an_undo(self):
        c, phones = self.cluster, [next(PHONES), next(PHONES)]
        c.path_of("list.csv").write_text("phone,stage\n" + "".join(f"{p},listed\n" for p in phones))
        c.path_of("map.yml").write_text("columns: {phone: id phone, stage: trait stage}")
        made = c.json("import", str(c.path_of("list.csv")), "--map", str(c.path_of("map.yml")), "--news", *PATIENT)
        self.mock.answer(EMPTY, to=phones[0])
        c.define("listed", "stage = listed", [SEND])
        c.wait(lambda: len(self.mock.requests()) >= 2, "both are tried")
        c.wait_step("listed", unknown=0)
        c.ctl("import", "undo", str(made["import"]["id"]), "--yes", *PATIENT)
        self.assertEqual([c.ctl("get", f"phone:{p}", check=False).returncode for p in phones], [1, 1])
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

    def assert_one_message(self, name, phone, *partings):
        """The record lies under a card. Each parting leaves the phone's side without it."""
        c = self.cluster
        c.define(name, f"tag({name})", [GIFT, SEND])
        c.wait_step(name, done=1)
        posts = c.total("count(step where post = sms)")
        for n, parting in enumerate(partings, 1):
            c.ctl(*parting, "--yes", *PATIENT)
            c.wait(lambda n=n: sum(c.last_step(name)[k] for k in ("done", "skipped")) == n + 1, "the second run")
            self.assertEqual(reached(self.mock.requests()), [phone])
            c.wait_step(name, done=1, reasons={"already_sent": n})
        self.assertEqual(c.total("count(step where post = sms)"), posts)
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

    def test_unlinks_repeat_no_message(self):
        c, old, new = self.cluster, next(PHONES), next(PHONES)
        c.events([message(f"phone:{old}", "member:parted", ts=now_ms() - 1000)])
        c.events([message(f"phone:{new}", "member:parted")])
        c.send([f"phone:{old}", f"phone:{new}"], tags=["parted"])
        self.assert_one_message("parted", new, ("unlink", "member:parted", f"phone:{old}", f"phone:{new}"),
                                ("unlink", f"phone:{old}", f"phone:{new}"))

    def test_an_undo_repeats_no_message(self):
        c = self.cluster
        phone, = c.join("undone", 1)
        c.send(["member:undone"])
        made = c.json("import", "-", *PATIENT, data=json.dumps(message("member:undone", f"phone:{phone}")))
        self.assert_one_message("undone", phone, ("import", "undo", str(made["import"]["id"])))

    def test_a_parted_person_gets_new_runs_and_messages_from_before_the_link(self):
        c, day = self.cluster, 86400000
        phone, = c.join("apart", 1)
        c.events([message("member:apart", f"phone:{phone}", ts=now_ms() - 3 * day)])
        cases = [("before_link", 4, {}, "done"), ("since_link", 2, {}, "skipped"),
                 ("new_run", 2, {"once": "day"}, "done"), ("rested", 2, {"once": "day", "rest": "1d"}, "done"),
                 ("rests_days", 2, {"once": "day", "rest": "30d"}, "skipped"),
                 ("rests_hours", 2, {"once": "day", "rest": "72h"}, "skipped")]
        person = c.json("get", "member:apart")["one_id"]
        c.events([{"one_id": person, "source": "automation", "ts": now_ms() - age * day, "event": {
            "name": "step", "key": f"{name}/send/old~000000", "automation": name, "step": "send", "outcome": "done",
            "state": "ended", "run": 20200101 if more else 0}} for name, age, more, _ in cases])
        c.ctl("unlink", "member:apart", f"phone:{phone}", "--yes", *PATIENT)
        for name, _, more, outcome in cases:
            c.define(name, "tag(apart)", [SEND], **more)
            c.wait_step(name, **({"done": 2} if outcome == "done" else {"reasons": {"already_sent": 1}}))
            c.automation("drop", name)
        self.assertEqual(reached(self.mock.requests()), [phone] * 3)

    def test_a_campaign_takes_people_only_on_its_days_and_as_foreseen(self):
        c = self.cluster
        c.join("days", 40)
        past, future = (str(date.today() + timedelta(n)) for n in (-3, 3))
        self.assertEqual(self.dry_run("tag(days)", SEND, ends=past)["begin"], 0)
        foreseen = self.dry_run("tag(days)", SEND, starts=future, ends=future, control=50)["messages"][0]
        c.define("over", "tag(days)", [SEND], ends=past)
        c.define("early", "tag(days)", [SEND], starts=future)
        c.define("dry", "tag(days)", [SEND], starts=past, ends=future, control=50)
        c.wait_step("dry", done=foreseen["people"], control=40 - foreseen["people"])
        self.assertEqual([c.records(name) for name in ("over", "early", "dry")], [0, 0, 80])
        self.assertEqual(len(self.mock.requests()), foreseen["people"])

    def test_a_wider_audience_of_a_planned_campaign_is_told_and_can_be_left_out(self):
        c, wider = self.cluster, ("segment", "define", "invited", "tag(invited) or tag(added)")
        phones = c.join("invited", 2)
        c.join("added", 3)
        c.ctl("segment", "define", "invited", "tag(invited)")
        c.define("planned", "segment(invited)", [SEND], starts=str(date.today() + timedelta(3)))
        self.assertIn("automation planned: 3 would enter", c.ctl(*wider, "--dry-run").stdout)
        c.ctl(*wider, "--leave-out")
        c.define("planned", "segment(invited)", [SEND])
        c.wait_step("planned", done=2)
        self.assertEqual(reached(self.mock.requests()), phones)

    def test_a_dropped_campaign_counts_for_the_cap_and_its_name_is_noted(self):
        c, step = self.cluster, SEND | {"post": "capped"}
        c.join("weekly", 2)
        c.define("weekly", "tag(weekly)", [step])
        c.wait_step("weekly", done=2)
        c.automation("drop", "weekly")
        other = self.dry_run("tag(weekly)", step)
        self.assertEqual(other["messages"][0]["reasons"], {"cap": 2})
        self.assertNotIn("get none twice", str(other["notes"]))
        same = self.api.call("PUT", "/v1/automations/weekly?dry_run=true",
                             {"when": "tag(weekly)", "from": "start", "steps": [step]}).body
        self.assertEqual(same["begin"], 0)
        self.assertIn("get none twice", str(same["notes"]))
        text = json.dumps({"when": "tag(weekly)", "from": "start", "steps": [step]})
        start, edit = (c.automation("define", "weekly", "-", data=text) for _ in range(2))
        self.assertIn("get none twice", str(start))
        self.assertNotIn("get none twice", str(edit))

    def test_mistakes_are_named_and_a_used_field_stays(self):
        c = self.cluster
        for step, more, told in (({"name": "a", "post": "sms"}, {}, "needs a 'template'"),
                                 (GIFT | {"template": "1"}, {}, "need a 'post'"),
                                 (SEND | {"params": {"a": "pionts"}}, {}, "step 'send': params: a: column 1"),
                                 (SEND | {"params": {"a": "1), (2"}}, {}, "params: a"),
                                 (SEND | {"params": {"a": "示例店"}}, {}, "a fixed text needs double quotes"),
                                 (SEND | {"params": {"a b": "1"}}, {}, "a parameter's name"),
                                 (SEND | {"params": {f"p{i}": "1" for i in range(17)}}, {}, "16"),
                                 (SEND, {"ends": "2027-02-30"}, "a day of entries"),
                                 (SEND, {"starts": "2027-02-02", "ends": "2027-02-01"}, "not be after")):
            with self.subTest(told):
                self.assertIn(told, self.dry_run("true", step, 400, **more)["error"]["message"])
        c.ctl("trait", "define", "twice", "2 * points")
        c.ctl("segment", "define", "rich", "points > 5")
        c.define("uses", "tag(nobody)", [SEND | {"params": {"a": "twice + 1", "b": "segment(rich)", "c": "city"}}])
        c.path_of("less.yml").write_text(pathlib.Path(c.file).read_text().replace("name: city", "name: town"))
        for words in (("trait", "drop", "twice"), ("trait", "define", "twice", "stage"), ("segment", "drop", "rich"),
                      ("schema", "apply", "--yes", "--convert", "-c", str(c.path_of("less.yml")))):
            with self.subTest(words):
                self.assertIn("automation uses", c.ctl(*words, check=False).stderr)

    def test_a_test_message_obeys_a_no_is_audited_and_records_nothing(self):
        c, url = self.cluster, "/v1/automations/trial/test"
        (yes,), (no,) = c.join("tester", 1, **YES), c.join("tester", 1, consent={"marketing.sms": False})
        steps = [SEND | {"consent": "marketing.sms", "params": {"z": "points", "a": "level"}},
                 {"name": "own", "post": "own"}]
        body = {"step": "send", "key": f"phone:{yes}"}
        unsaved = body | {"definition": {"when": "false", "steps": steps}}
        self.assertEqual(self.api.post(url, unsaved), {"outcome": "done", "reason": ""})
        self.assertEqual(self.api.post(url, unsaved | {"step": "own"})["outcome"], "done")
        for asked, status in ((body, 404), (unsaved | {"key": "member:nobody"}, 404), (unsaved | {"step": "x"}, 400),
                              (unsaved | {"key": "x"}, 400), (unsaved | {"definition": 1}, 400), ({}, 400)):
            self.api.call("POST", url, asked, status=status)
        self.api.call("POST", url, unsaved, key="till", status=403)
        c.define("trial", "false", steps)
        for step in ("send", "own"):
            self.assertEqual(self.api.post(url, {"step": step, "key": f"phone:{no}"}),
                             {"outcome": "skipped", "reason": "no_consent"})
        self.assertEqual(c.automation("test", "trial", "send", body["key"]), {"outcome": "done", "reason": ""})
        self.assertIn("not found: no such automation",
                      c.ctl("automation", "test", "typo", "send", body["key"], check=False).stderr)
        self.mock.answer(EMPTY)
        out = c.ctl("automation", "test", "trial", "send", body["key"], check=False)
        self.assertEqual((out.returncode, out.stdout), (1, f"failed: {EMPTY}\n"))
        self.assertEqual([(r["to"], list(r["params"].items())) for r in self.mock.requests()],
                         [(yes, [("z", "0"), ("a", "普通会员")])] * 3)
        self.assertEqual((c.steps(body["key"]), c.state("trial")["state"]), ({}, "running"))
        log = c.path_of("data/router-1.audit.jsonl").read_text()
        self.assertEqual([line.get("source") for line in map(json.loads, log.splitlines())
                          if line["action"] == "automation_test"], ["test"] * 4 + [None] * 2)
        self.assertNotIn(yes, log + c.log("gateway-1"))
        self.assertLessEqual(self.api.operations_of("messages"), self.api.succeeded)


class FaultCase(ArchiveCase):
    def setUp(self):
        super().setUp()
        self.mock = ProviderMock(delay_ms=50)
        self.addCleanup(self.mock.close)

    def new_cluster(self, **options):
        c = MessagingCluster(self.mock, **options)
        self.addCleanup(c.stop)
        return c

    def join_until_sending(self, c, n):
        before = self.mock.counts()["requests"]
        phones = c.join("all", n)
        c.wait(lambda: self.mock.counts()["requests"] > before, "messages are on their way")
        return phones

    def assert_at_most_once(self, c, people):
        def is_settled():
            step = c.last_step("all")
            return step["done"] + step["unknown"] == people and step["waiting"] == 0

        c.wait(is_settled, "everybody has a record")
        c.terminate(*(key for key in c.processes if key.startswith("gateway")))
        step, numbers = c.last_step("all"), reached(self.mock.requests())
        self.assertEqual(len(numbers), len(set(numbers)))
        self.assertLessEqual(step["done"], len(numbers))


@heavy
class KillTest(FaultCase):
    def test_five_kills_repeat_no_message(self):
        c = self.new_cluster().start()
        c.define("all", "tag(all)", [SEND])
        for _ in range(5):
            self.join_until_sending(c, 200)
            c.kill("gateway-1")
            self.mock.disconnect()
            c.start_gateway(1)
        self.assert_at_most_once(c, 1000)

    def test_a_gateway_that_has_lost_its_lease_repeats_none(self):
        c = self.new_cluster(gateways=2).start()
        c.terminate("gateway-2")
        c.define("all", "tag(all)", [SEND])
        self.join_until_sending(c, 300)
        frozen = c.processes["gateway-1"]
        self.addCleanup(frozen.send_signal, signal.SIGCONT)
        frozen.send_signal(signal.SIGSTOP)
        c.start_gateway(2)
        last = c.join("all", 1)[0]
        c.wait(lambda: last in reached(self.mock.requests()), "the takeover")
        frozen.send_signal(signal.SIGCONT)
        self.assert_at_most_once(c, 301)


class InterruptionTest(FaultCase):
    def test_a_stop_an_edit_and_a_pause_lose_none(self):
        c, step = self.new_cluster().start(), SEND | {"rate": "100/s"}
        c.define("all", "tag(all)", [step])
        phones = self.join_until_sending(c, 100)
        c.terminate("gateway-1")
        self.assertEqual(c.last_step("all")["unknown"], 0)
        c.start_gateway(1)
        phones += self.join_until_sending(c, 100)
        c.define("all", "tag(all)", [step | {"template": "SMS_2"}])
        phones += self.join_until_sending(c, 100)
        c.automation("pause", "all")
        c.automation("resume", "all")
        c.wait_step("all", done=300)
        self.assertEqual(reached(self.mock.requests()), phones)

    def test_a_release_leaves_out_just_the_messages_that_the_restore_took_back(self):
        c = self.new_cluster().start()
        c.define("all", "tag(all)", [GIFT, SEND])
        early, known = c.join("all", 2), c.join("other", 2)
        c.wait_step("all", done=2)
        self.backup(c, "run")
        backup = self.follow(c, copy_every="1h")
        cut = now_ms()
        self.wait_restorable(c, cut)
        late = [*known, next(PHONES)]
        events = [message(f"phone:{p}", tags=["all"]) for p in late]
        c.events(events)
        c.wait_step("all", done=5)
        self.wait_restorable(c, now_ms())
        backup.terminate()
        backup.wait()
        self.wipe(c)

        c = self.new_cluster()
        self.restore(c, "--at", iso(cut))
        c.start()
        self.assertEqual(c.json("resume", "--yes", "--skip", "backup,check")["posts"], 3)
        c.events(events)
        new = c.join("all", 1)
        self.assertEqual(c.json("resume", "--release")["left_out"], 3)
        c.wait_step("all", done=3, reasons={"already_sent": 3})
        self.assertEqual(reached(self.mock.requests()), early + late + new)
        self.assertEqual(c.points(*(f"phone:{p}" for p in late)), [100] * 3)


if __name__ == "__main__":
    unittest.main()
