"""With `once: order`, each order gets one run: also late ones, and none twice."""
import json
import pathlib
import random
import time
import unittest

from automating import GIFT, SCHEMA, AutomatedCluster, message
from harness import PATIENT, SharedClusterTest
from provider_mock import SECRET, ProviderMock

KEYED = SCHEMA.replace("order: {fields: {amount: number},",
                       "order: {key: no, history_days: 1100, fields: {no: text, amount: number},")
RECENT = "last(order) >= 3d ago"
HOUR_AGO = int(time.time() - 3600) // 60 * 60000


def order(who, number, minutes=0, amount=50, version=0):
    return message(who, ts=HOUR_AGO + minutes * 60000,
                   event={"name": "order", "no": number, "amount": amount, "updated": HOUR_AGO + 3000000 + version})


class OrderRunsTest(SharedClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = AutomatedCluster(schema=KEYED)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start()

    def begin(self, name, people, when=RECENT, steps=(GIFT,), **more):
        self.cluster.send(people, tags=[name])
        self.cluster.define(name, f"tag({name}) and {when}", list(steps), since="now", once="order", **more)

    def settle(self, name, n):
        """Waits for so many records. Nobody is due after them."""
        c = self.cluster
        c.wait_records(name, n)
        self.assertEqual((c.count(f"exists(automation__{name})"), c.records(name)), (0, n))

    def test_orders_in_any_sequence_with_copies_merges_and_restarts(self):
        """Case 190."""
        c, rng, people = self.cluster, random.Random(1), ["member:any", "tmall:any", "openid:any"]
        self.begin("any", people, steps=[GIFT, {"name": "tell", "post": "sms", "service": True}])
        orders = [order(rng.choice(people), f"A{i}", rng.choice((0, 0, 1, -1440))) for i in range(24)]
        for done, link in ((8, people[:2]), (16, people[::2]), (24, people)):
            c.events(orders[done - 8:done] + [one | {"message_id": "copy"} for one in rng.sample(orders[:done], 4)])
            c.terminate("gateway-1")
            c.restart("gateway-1")
            self.settle("any", 2 * done)
            c.events([message(*link)])
            c.wait(lambda: len({p["one_id"] for p in c.read(link, "points")}) == 1, "they have merged")
        self.settle("any", 48)
        self.assertEqual(c.points("member:any"), [2400])
        self.assertEqual(len({post.key for post in c.receiver.posts if post.key.startswith("any/")}), 24)

    def test_when_sees_each_order_as_the_latest(self):
        c, who = self.cluster, "member:big"
        self.begin("big", [who], f"{RECENT} and last(order.amount) >= 100", take_back="30d")
        for i, (minutes, amount) in enumerate(((9, 10), (5, 200), (7, 20), (-9 * 1440, 300), (3, 100))):
            c.events([order(who, f"B{i}", minutes, amount)])
        self.settle("big", 2)
        c.events([order(who, "B0", 9, 150, version=1)])
        self.settle("big", 3)
        for number in ("B0", "B1"):
            c.events([order(who, number, 30, 150, version=2)])
        self.settle("big", 3)

    def test_a_refund_takes_back_the_gift_of_its_own_order(self):
        c, who = self.cluster, "member:back"
        self.begin("back", [who], take_back="30d")
        c.events([order(who, f"C{i}") for i in range(3)])
        self.settle("back", 3)
        c.events([message(who, event={"name": "order", "no": "C1", "void": True})])
        self.assertEqual(c.points(who), [200])

    def test_waiting_orders_end_with_a_void_an_undo_or_a_leave_out(self):
        c, who = self.cluster, "member:wait"
        self.begin("wait", [who])
        mapping = pathlib.Path(c.folder, "map.yml")
        mapping.write_text("event: order\ncolumns: {m: id member, n: field no, a: field amount, t: time}", "utf-8")

        def load(number, flag):
            return c.json("import", "-", "--map", str(mapping), flag, *PATIENT,
                          data=f"m,n,a,t\nwait,{number},50,{HOUR_AGO - 600000}\n")["import"]["id"]

        c.automation("pause", "wait")
        c.events([order(who, "D1"), order(who, "D2")])
        c.events([message(who, event={"name": "order", "no": "D1", "void": True})])
        c.ctl("import", "undo", load("D3", "--news"), "--yes", *PATIENT)
        load("D4", "--backfill")
        c.automation("resume", "wait")
        self.settle("wait", 1)

        again = load("D5", "--news")
        self.settle("wait", 2)
        c.ctl("import", "undo", again, "--yes", *PATIENT)
        load("D5", "--news")
        c.automation("pause", "wait")
        self.assertEqual(c.automation("resume", "wait", "--dry-run").get("automations"), None)
        c.events([order(who, "D6", 5), order(who, "D7", 4)])
        c.automation("resume", "wait", "--leave-out")
        self.settle("wait", 3)
        self.assertEqual(c.points(who), [200])
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])

    def test_a_rest_lets_no_orders_queue_up(self):
        c, who = self.cluster, "member:rest"
        self.begin("rest", [who], rest="2h")
        c.events([order(who, f"E{i}", i) for i in range(3)])
        self.settle("rest", 1)
        self.assertEqual(c.records("+rest"), 1)


class MessageTest(unittest.TestCase):
    def test_each_message_names_its_order_also_after_a_refusal(self):
        mock = ProviderMock()
        self.addCleanup(mock.close)
        channel = mock.webhook("aliyun_sms", name="texts", secret_file="provider", hours="00:00..24:00")
        phone = "  - {name: phone, limit: 1, normalize: phone, over_limit: newest}\ntraits:"
        c = AutomatedCluster([channel], schema=KEYED.replace("traits:", phone))
        self.addCleanup(c.stop)
        pathlib.Path(c.folder, "provider").write_text(SECRET, "ascii")
        c.start().ctl("template", "define", "paid", "-", *PATIENT, data=json.dumps({
            "channel": "texts", "code": "SMS_1", "service": True, "text": "${no}",
            "values": {"no": {"of": "run.order.no"}}}))
        c.define("paid", RECENT, [{"name": "tell", "send": "paid"}], once="order")
        c.events([message("member:m", "phone:13900010001")])
        mock.answer("Throttling.User", times=1)
        c.events([order("member:m", "A1"), order("member:m", "A2"), order("member:m", "A3", -60)])
        c.wait(lambda: c.count("count(step where outcome = done, 2d) = 3") == 1, "each order has its message")
        self.assertEqual((len(mock.requests()), sorted(r["params"]["no"] for r in mock.sent())),
                         (4, ["A1", "A2", "A3"]))


class UpgradeTest(unittest.TestCase):
    def test_a_stored_automation_goes_on_and_gets_late_orders(self):
        c = AutomatedCluster(schema=KEYED, rules=25)
        self.addCleanup(c.stop)
        c.start().define("each", RECENT, [GIFT], once="order")
        c.events([order("member:m", "A1")])
        c.wait_records("each", 1)
        c.upgrade()
        c.events([order("member:m", "A1", version=1), order("member:m", "A2"),
                  order("member:m", "A3", -60)])
        c.wait_records("each", 3)
        self.assertEqual((c.count("exists(automation__each)"), c.points("member:m")), (0, [300]))


if __name__ == "__main__":
    unittest.main()
