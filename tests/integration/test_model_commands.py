"""oneidctl predict and recommend, their routes, and the gateway that trains (docs/internals/models.md)."""
import json
import pathlib
import signal
import struct
import subprocess
import sys
import time
import unittest

from described import Described
from harness import ALL_RIGHTS, BIN, KEY, Cluster
from marks import threaded
from test_activity import zone_at_noon

sys.path.append(str(pathlib.Path(__file__).parents[1] / "fuzz/live"))
import dealer  # noqa: E402

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: city, type: enum}
consents: {profiling: []}
events:
  order:
    key: order_no
    history_days: 800
    fields: {order_no: text, amount: number}
    lines: {sku: enum, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 800
tables:
  products: {for: [order.line.sku], columns: {price: number}}
"""
SOURCES = {"all": (KEY, ALL_RIGHTS), "reader": ("reader", "read"), "definer": ("definer", "read, define"),
           "shop": ("shop", "read", None, "scope: 'city = 上海'")}
AGAIN = {"will": "count(order, 7d) >= 1", "within": "7d", "for": "count(order, 365d) >= 1", "consent": "none"}
NEVER = {**AGAIN, "will": "sum(order.amount, 7d) >= 1000"}
GOODS = {"title": "商品", "of": "order.line.sku", "consent": "none", "where": "price > 0",
         "lists": {"for_you": {"in_stock": True}, "discover": {"only": "new", "where": "price < 9"}}}
BEGIN, FINISH = 129, 131
EACH = 210  # a test needs 200 people of either outcome


def start(case, **options):
    """The loyal order each week, and the gone have ordered once."""
    c = Cluster(nodes=1, shards=2, gateways=1, schema=SCHEMA, sources=SOURCES, timezone=zone_at_noon()[0], **options)
    case.addClassCleanup(c.stop)
    c.start()
    now = int(time.time())
    c.events([{"ids": {"member": f"{who}{n}"}, "ts": (now - ago * 86400) * 1000,
               "traits": {"city": "上海" if n == 1 else "北京"},
               "event": {"name": "order", "order_no": f"{who}{n}-{ago}", "amount": 5,
                         "lines": [{"sku": who, "amount": 5}]}}
              for who, days in (("loyal", range(4, 83, 7)), ("gone", [90])) for n in range(EACH) for ago in days])
    return c


def warnings(answer):
    return {w["warning"]: w["text"].rsplit(": ", 1)[1] for w in answer["warnings"] if w["warning"].startswith("model_")}


class CommandsTest(unittest.TestCase):
    """No gateway trains. Each test deletes its models."""
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = start(cls, secure=False)
        cls.api = Described(cls.cluster.gateway_ports[0], KEY)

    def define(self, command, name, definition):
        done = self.cluster.ctl(command, "define", name, "-", data=json.dumps(definition))
        self.addCleanup(self.cluster.ctl, command, "delete", name, check=False)
        return done.stdout

    def refusal(self, *args, status=1, **options):
        done = self.cluster.ctl(*args, check=False, **options)
        self.assertEqual((done.returncode, done.stdout), (status, ""), done.stderr)
        return done.stderr

    def act_as_trainer(self, kind, name, change=b""):
        token = dealer.varint(5 << 3 | 1) + b"12345678"
        holder = dealer.field(6, dealer.field(2, b"elsewhere")) * (kind == BEGIN)
        with dealer.Dealer(self.cluster.router_ends[0], {}, lambda: True) as d:
            answer, = d.ask(dealer.request(type=kind, deadline_ms=60000, name=name.encode(),
                                           change=token + holder + change))
        self.assertEqual(answer.code, 0)

    def assert_warned(self, expected):
        c = self.cluster
        c.wait(lambda: warnings(json.loads(c.ctl("check", "--quick", "--json", check=False).stdout)) == expected,
               "check warns")
        c.wait(lambda: warnings(self.api.get("/v1/check")) == expected, "the gateway warns")

    def test_a_prediction_is_trained_shown_and_explained(self):
        c = self.cluster
        self.assertIn("run oneidctl predict train 再买", self.define("predict", "再买", AGAIN))
        self.assertRegex(c.ctl("predict", "list").stdout, r"再买 +untrained +due since .* count\(order, 7d\) >= 1\n")
        self.assertIn("no trained version", c.ctl("predict", "explain", "再买", "member:loyal1").stdout)
        text = c.ctl("predict", "train", "再买").stdout
        self.assertRegex(text, r"tested on 420 people in the 7 days up to \S+: expected \S+ %, happened 50.0 %")
        self.assertRegex(text, r"best single measure \(in use\) +1.000 +2.0 times")
        self.assertIn("only that measure is used", text)

        path = "/v1/predictions/%E5%86%8D%E4%B9%B0"
        shown = c.json("predict", "show", "再买")
        self.assertEqual(self.api.get(path), {**shown, "has_trainer": False})
        report = shown["reports"][0]["prediction"]
        self.assertEqual((shown["state"], shown["is_due"], shown["definition"]), ("simple", False, AGAIN))
        self.assertEqual((report["verdict"], report["refusal"], report["tested"], report["happened"]),
                         ("simple", "none", 420, EACH))
        listed, = c.json("predict", "list")["predictions"]
        self.assertEqual(listed, {**shown, "in_use": {"report": shown["reports"][0]}})

        why = c.json("predict", "explain", "再买", "member:loyal1")
        self.assertEqual(self.api.post(f"{path}/explain", {"key": "member:loyal1"}, key="shop"), why)
        self.assertEqual(why["points"], why["base_points"] + sum(m["points"] for m in why["measures"]))
        self.assertGreater(why["chance"], 50)
        self.assertEqual(c.count(f"再买 = {why['chance']}"), EACH)
        self.assertIn(f"再买 = {why['chance']:.1f} %", c.ctl("predict", "explain", "再买", "member:loyal1").stdout)
        for outside in ("member:loyal2", "member:nobody"):
            self.api.call("POST", f"{path}/explain", {"key": outside}, key="shop", status=404)
        scoped = self.api.get(path, key="shop")
        self.assertEqual((scoped["reports"], "in_use" in scoped, "will" in scoped["definition"]), ([], False, False))
        self.assertEqual(c.json("predict", "delete", "再买"), {"deleted": "再买"})
        self.assertEqual(c.json("predict", "list")["predictions"], [])

    def test_a_refusal_has_its_reason_and_a_warning(self):
        self.define("predict", "never", NEVER)
        text = self.cluster.ctl("predict", "train", "never").stdout
        self.assertRegex(text, r"(?s)state +refused.*too few people.* 0 of 420 people.*Nobody has a value")
        self.assertEqual(self.api.get("/v1/predictions/never")["reports"][0]["prediction"]["refusal"], "few_people")
        self.assert_warned({"model_refused": "never"})

    def test_a_recommender_is_trained_and_shown(self):
        c = self.cluster
        self.define("recommend", "goods", GOODS)
        text = c.ctl("recommend", "train", "goods").stdout
        self.assertIn("list      discover, only new, where price < 9\n", text)
        self.assertIn("trained on 420 buyers and 2 products", text)
        self.assertIn("The plain list is served, because a test needs 500 buyers", text)
        shown = c.json("recommend", "show", "goods")
        self.assertEqual(self.api.get("/v1/recommenders/goods"), {**shown, "has_trainer": False})
        self.assertEqual((shown["state"], shown["definition"]), ("plain", GOODS))
        self.assertEqual(shown["reports"][0]["blend"]["all"]["verdict"], "too_few_buyers")
        self.assertRegex(c.ctl("recommend", "list").stdout, r"goods +plain +next at .* for_you, discover\n")
        again = self.api.call("PUT", "/v1/recommenders/goods", shown["definition"]).body
        self.assertEqual(again["in_use"], shown["in_use"], "the same definition keeps its weights")

    def test_the_progress_of_an_export_rises_in_steps(self):
        """A prediction reads three snapshots, and a recommender at most 64 of the 420 buyers at once."""
        for command, definition, largest_step in (("predict", AGAIN, 34), ("recommend", GOODS, 16)):
            self.define(command, f"{command}ing", definition)
            out = subprocess.run([f"{BIN}/oneid-test-train", self.cluster.router_ends[0], f"{command}ing"],
                                 stdout=subprocess.PIPE, text=True, check=True).stdout
            told = [int(percent) for stage, percent in map(str.split, out.splitlines()) if stage == "export"]
            self.assertEqual((told[0], told[-1], told), (0, 100, sorted(told)), command)
            self.assertLessEqual(max(b - a for a, b in zip(told, told[1:])), largest_step, command)

    def test_one_kind_leaves_the_other_alone(self):
        self.define("predict", "chance1", AGAIN)
        self.define("recommend", "goods1", GOODS)
        for verb in ("show", "train", "accept", "delete"):
            self.assertIn("use oneidctl recommend", self.refusal("predict", verb, "goods1"))
        self.assertIn("use oneidctl predict", self.refusal("recommend", "delete", "chance1"))
        for method, path in (("GET", "predictions/goods1"), ("DELETE", "predictions/goods1"),
                             ("DELETE", "recommenders/chance1"), ("POST", "recommenders/chance1/train"),
                             ("DELETE", "predictions/absent")):
            self.api.call(method, f"/v1/{path}", status=404)
        self.api.call("POST", "/v1/predictions/goods1/explain", {"key": "member:loyal1"}, status=404)
        for kind, name in (("predictions", "chance1"), ("recommenders", "goods1")):
            self.assertEqual([m["name"] for m in self.api.get(f"/v1/{kind}")[kind]], [name])

    def test_bad_input_is_refused_with_its_place(self):
        absent = f"{self.cluster.folder}/absent.yml"
        self.assertIn(f"{absent}: the file cannot be read", self.refusal("predict", "define", "p", absent))
        self.assertIn("wil", self.refusal("predict", "define", "p", "-", data="wil: x"))
        self.refusal("predict", "define", "p", "-", data=json.dumps(AGAIN) + "\n#" + "x" * 70000)
        self.refusal("predict", "define", "p", "-", data="")
        self.refusal("predict", "explain", "p", "M1", status=2)
        self.refusal("recommend", "accept", "p", status=2)
        for query in ("only_new=1", "version=x", "dry_run=true"):
            self.api.call("PUT", f"/v1/predictions/p?{query}", AGAIN, status=400)
        self.api.call("PUT", "/v1/predictions/p", GOODS, status=400)
        self.api.call("POST", "/v1/predictions/p/explain", {}, status=400)
        self.refusal("predict", "show", "p")

    def test_each_route_is_described_and_needs_its_right(self):
        c, api = self.cluster, Described(self.cluster.gateway_ports[0], KEY)
        for kind, definition in (("recommenders", GOODS), ("predictions", AGAIN)):
            path = f"/v1/{kind}/{kind}"
            self.addCleanup(c.http, "DELETE", path)
            api.call("PUT", f"{path}?only_new=true", definition, key="definer")
            api.call("PUT", f"{path}?only_new=true", definition, status=409)
            for key in ("reader", "shop"):
                for method, end, body in (("PUT", "", definition), ("DELETE", "", None), ("POST", "/train", None)):
                    api.call(method, path + end, body, key=key, status=403)
            self.assertTrue(api.call("POST", f"{path}/train", key="definer").body["is_due"])
            self.assertEqual(api.get(f"/v1/{kind}", key="reader")[kind][0]["name"], api.get(path)["name"])
        self.assertIsNone(api.post(f"{path}/explain", {"key": "member:gone1"})["chance"])

        self.publish("predictions", points=0)
        c.ctl("automation", "define", "keep", "-", data="{when: predictions > 99, steps: [{name: mark, tag: [sure]}]}")
        self.publish("predictions", points=100)
        self.assertIn("oneidctl predict accept predictions", c.ctl("predict", "show", "predictions").stdout)
        self.assertEqual(api.get(path)["waiting"]["scorecard"]["base_points"], 100)
        self.assert_warned({"model_waits": "predictions"})
        api.call("POST", f"{path}/accept", key="definer", status=403)
        seen = api.get(path)["waiting"]["report"]["ended_ms"]
        api.call("POST", f"{path}/accept?ended_ms={seen - 1}", status=409)
        for wrong in ("0", "soon", ""):
            api.call("POST", f"{path}/accept?ended_ms={wrong}", status=400)
        self.assertNotIn("waiting", api.call("POST", f"{path}/accept?ended_ms={seen}").body)
        api.call("POST", f"{path}/accept", status=409)
        self.assertEqual(c.count("predictions = 73.1"), 2 * EACH)
        self.assertIn("no version of it waits", self.refusal("predict", "accept", "predictions"))
        self.publish("predictions", points=0)
        self.assertRegex(c.ctl("predict", "accept", "predictions").stdout, r"state +scorecard, trained at \d{4}-")
        self.assertEqual(c.count("predictions = 50"), 2 * EACH)
        self.publish("predictions", points=100, meanwhile=lambda: api.call("POST", f"{path}/train"))
        self.assertEqual(api.get(path)["reports"][0]["prediction"]["verdict"], "dropped")
        self.assertIn("was dropped", c.ctl("predict", "show", "predictions").stdout)

        c.ctl("automation", "drop", "keep")
        for kind in ("predictions", "recommenders"):
            self.assertEqual(api.call("DELETE", f"/v1/{kind}/{kind}").body, {"deleted": kind})
        self.assertEqual(api.succeeded, api.operations_of("models"))

    def publish(self, name, points, who="true", meanwhile=lambda: None):
        """A scorecard without measures, whose report says that the chances have moved far."""
        field = dealer.field
        report = field(3, field(1, 1) + dealer.varint(17 << 3 | 1) + struct.pack("<d", 23.1))
        card = field(1, f"case {who}: chance({points})".encode()) + field(2, 2 * points)
        self.act_as_trainer(BEGIN, name)
        meanwhile()
        self.act_as_trainer(FINISH, name, field(8, field(1, report) + field(2, card)))

    def test_explain_says_why_a_person_has_no_chance(self):
        c = self.cluster
        self.define("predict", "why", {**AGAIN, "consent": "profiling", "for": "count(order, 30d) >= 1"})
        self.publish("why", 0, "consent(profiling) and count(order, 30d) >= 1")
        c.events([{"ids": {"member": "gone3"}, "consent": {"profiling": True}}])
        for member, reason in ("gone3", "is outside `for`"), ("loyal3", "has not given the consent"):
            self.assertEqual(c.ctl("predict", "explain", "why", f"member:{member}").stdout,
                             f"why has no value: the person {reason}\n")

    def test_train_waits_for_another_run(self):
        c = self.cluster
        self.define("predict", "first", AGAIN)
        self.define("predict", "second", AGAIN)
        log = pathlib.Path(c.folder, "train.log")
        for name, is_interrupted in (("first", True), ("first", False), ("second", False)):
            self.act_as_trainer(BEGIN, "first")
            with log.open("w") as errors:
                train = self.enterContext(subprocess.Popen(
                    [f"{BIN}/oneidctl", "predict", "train", name, "-c", c.file, "--json"],
                    stdout=subprocess.PIPE, stderr=errors))
            self.addCleanup(train.kill)
            sign = "waits for elsewhere, which trains first" if name == "second" else "begins after it"
            # Each BEGIN with the same token renews the lease.
            c.wait(lambda: self.act_as_trainer(BEGIN, "first") or sign in log.read_text(), "it waits")
            if is_interrupted:
                train.terminate()
                self.assertEqual((train.wait(), "run" in c.json("predict", "show", "first")), (1, True))
                continue
            self.act_as_trainer(FINISH, "first")
            reports = json.loads(train.communicate()[0])["reports"]
            self.assertEqual((train.returncode, [r["prediction"]["tested"] for r in reports]), (0, [420]))

    def test_a_failure_is_shown_until_a_training_succeeds(self):
        c = self.cluster
        self.define("predict", "failing", AGAIN)
        self.act_as_trainer(BEGIN, "failing")
        self.act_as_trainer(FINISH, "failing", dealer.field(9, b"the disk is full\x1b"))
        self.assertIn("failure   the disk is full\\x1b\n", c.ctl("predict", "show", "failing").stdout)
        self.assertEqual(self.api.get("/v1/predictions/failing")["failure"], "the disk is full\x1b")
        self.assert_warned({"model_fails": "failing"})
        self.assertNotIn("failure", c.json("predict", "train", "failing"))
        self.assert_warned({})


@threaded
class GatewayTrainsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = start(cls, secure=True, gateway_options="train: true")

    def test_it_trains_what_is_due_and_stops_while_the_cluster_hangs(self):
        c = self.cluster
        api = Described(c.gateway_ports[0], KEY)

        def reports():
            return [len(api.get(path)["reports"]) for path in ("/v1/predictions/again", "/v1/recommenders/goods")]

        self.assertTrue(api.call("PUT", "/v1/predictions/again", AGAIN).body["has_trainer"])
        c.ctl("recommend", "define", "goods", "-", data=json.dumps(GOODS))
        c.wait(lambda: reports() == [1, 1], "both are trained")
        self.assertEqual(c.count("again > 50"), EACH)
        api.call("POST", "/v1/predictions/again/train")
        c.wait(lambda: reports() == [2, 1], "only the prediction is trained again")
        c.wait(lambda: c.gateway_metrics().get('oneid_gateway_trainings_total{outcome="done"}') == 3,
               "it counts its runs")
        c.wait(lambda: c.log("gateway-1").count("training_done model=again") == 2, "it logs its runs")

        api.call("POST", "/v1/recommenders/goods/train")
        node = c.processes["node-1"]
        node.send_signal(signal.SIGSTOP)
        try:
            c.terminate("gateway-1")
        finally:
            node.send_signal(signal.SIGCONT)
        c.start_gateway(1)
        c.wait_gateway(1)
        c.wait(lambda: reports() == [2, 2], "the run ends or begins again")


if __name__ == "__main__":
    unittest.main()
