"""What automations leave in an undo's preview and in the daily activity; a first watch; the console's schema."""
import json
import pathlib
import unittest

from automating import GIFT, ORDER, AutomatedCluster, message
from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from undoing import lines


class AutomationsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = AutomatedCluster(shards=1).start()
        cls.addClassCleanup(cls.cluster.stop)

    def load(self, *messages):
        return self.cluster.json("import", "-", *PATIENT, data=lines(messages))["import"]["id"]

    def test_the_preview_counts_gifts_and_exits(self):
        """Case 15. `rich` is gold without the import, `gone` goes with the gift, and `buyer` has ordered anyway."""
        c = self.cluster
        c.define("gold", "growth >= 5000", [{"name": "gift", "add": {"points": 2000}}])
        c.define("welcome", "tag(new)", [{"name": "mark", "tag": ["seen"]}, {**GIFT, "wait": "7d"}],
                 exit="count(order, ever) >= 1")
        c.send(["member:plain"])
        c.send(["member:rich"], counters={"growth": 6000})
        c.send(["member:new", "member:buyer"], tags=["new"])
        c.wait_records("welcome", 2)
        c.send(["member:buyer"], event=ORDER)
        wrong = self.load(*(message(f"member:{who}", counters={"growth": 9000}) for who in ("plain", "rich", "gone")),
                          *(message(f"member:{who}", event=ORDER) for who in ("new", "buyer")))
        harmless = self.load(*(message(f"member:{who}", traits={"city": "Wuhan"}) for who in ("plain", "new")))
        c.wait_records("gold", 3)
        c.wait_records("welcome", 4)

        self.assertFalse({"gifts", "exits"} & set(c.json("import", "undo", harmless, "--preview", *PATIENT)["preview"]))
        preview = c.json("import", "undo", wrong, "--preview", *PATIENT)["preview"]
        self.assertEqual((preview["counters"]["points"], "gifts" in preview, preview["exits"]), (4000, False, 1))
        said = c.ctl("import", "undo", wrong, "--yes", *PATIENT).stdout
        self.assertIn("exits: 1;", said)
        self.assertEqual(c.points("member:plain", "member:rich"), [0, 2000])

    def activity(self, channel):
        """Sends one event of a new channel, and returns all events once that one is among them."""
        c = self.cluster
        c.send([f"member:{channel}"], source=channel)
        c.wait(lambda: channel in [row[1] for row in c.json("activity", *PATIENT)["rows"]], "the router has reported")
        return sum(row[2] or 0 for row in c.json("activity", *PATIENT)["rows"])

    def test_steps_are_no_activity_and_count_once(self):
        c, before = self.cluster, self.activity("before")
        c.send([f"member:old{i}" for i in range(20)], tags=["old"], source="crm")
        c.define("greet", "tag(old)", [GIFT], since="now")
        c.send(["member:late"], tags=["old"], source="crm")
        c.wait_records("greet", 21)

        mark, = c.json("history", "member:old0", "--event", "step", *PATIENT)["items"]
        copy = {"one_id": c.json("get", "member:old0", *PATIENT)["one_id"], "source": "automation",
                "event": {"name": "step", **mark["fields"], "key": mark["key"], "original": True}}
        self.assertEqual(c.json("import", "-", "--no-undo", *PATIENT, data=lines([copy]))["duplicates"], 1)
        self.assertEqual(self.activity("after"), before + 22)


class FirstWatchTest(unittest.TestCase):
    def test_it_takes_several_pages_and_misses_nobody(self):
        c = Cluster(nodes=1, shards=1).start()
        self.addCleanup(c.stop)
        c.events([{"ids": {"member": f"m{i}", **({"tmall": f"t{i}"} if i % 1000 == 0 else {})}} for i in range(9001)])
        out = c.ctl("watch", "--fields", "id(tmall)", "--from", "start", "--once", "--json", *PATIENT).stdout
        changes = [change for change in map(json.loads, out.splitlines()) if "values" in change]
        self.assertCountEqual([change["values"]["id(tmall)"]["others"] for change in changes],
                              [[f"t{i}"] for i in range(0, 9001, 1000)])


class SchemaEditTest(unittest.TestCase):
    def test_only_a_file_that_was_never_applied_is_a_fault(self):
        c = Cluster(nodes=1, shards=1, gateways=1, gateway_options="console: true",
                    sections="accounts: ./accounts.yml", sources={"test": (KEY, ALL_RIGHTS)})
        self.addCleanup(c.stop)
        add_account(c, "admin", "admin")
        c.start()
        api, session = Described(c.gateway_ports[0], ""), session_headers(c, "admin")

        def differs(check):
            return "schema_differs" in [f["finding"] for f in check["cluster"]]

        for version in (1, 2):
            edit = {"add": {"traits": [{"name": f"size{version}", "type": "number"}]}, "replaces": version}
            api.call("PUT", "/v1/schema", edit, 200, headers=session)
        c.wait(lambda: not differs(c.json("check", *PATIENT, check=False)), "oneidctl finds no fault")
        c.wait(lambda: not differs(api.call("GET", "/v1/check", None, 200, headers=session).body), "nor the gateway")

        file = pathlib.Path(c.file)
        text = file.read_text(encoding="utf-8")
        file.write_text(text.replace("traits:\n", "traits:\n  - {name: shoe, type: enum}\n"), encoding="utf-8")
        self.assertTrue(differs(c.json("check", *PATIENT, check=False)))
