"""Computed traits: through oneidctl and the gateway, two routers, a restricted key, and a restart."""
import json
import unittest
from unittest.mock import ANY

from described import Described
from harness import KEY, ClusterTest
from marks import promise
from test_permissions import KeyedTest

PEOPLE = [{"ids": {"member": f"m{i}"}, "traits": {"city": "上海"}, "counters": {"points": i},
           "event": {"name": "order", "amount": 100 * i}} for i in range(1, 11)]
NET = "sum(order.amount, 30d) - points"
TIER = "case net >= 700: gold, net >= 300: silver, else none"


class ComputedTraitsTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "routers": 2, "gateways": 1,
               "sources": {"app": (KEY, "read, export, define")}}

    def trait(self, *args, **options):
        return self.cluster.ctl("trait", *args, **options)

    def count(self, expr, router):
        return self.cluster.json("count", expr, router=router)["count"]

    @promise("measures")
    def test_a_definition_from_its_start_to_its_end(self):
        c = self.cluster
        c.events(PEOPLE)
        self.assertEqual(self.count("true", 2), 10)
        self.trait("define", "net", NET, router=1)
        self.assertEqual(self.count("net > 500", 2), 5)
        self.trait("define", "等级", TIER, router=2)
        c.ctl("segment", "define", "top", "等级 = gold", router=1)
        self.assertEqual(self.count("segment(top)", 2), 3)
        self.assertEqual(self.trait("list").stdout, f"net   number   {NET}\n等级  text     {TIER}\n")
        self.assertEqual(self.trait("show", "net").stdout, NET + "\n")
        self.check_mistakes()
        self.check_notes()
        self.check_queries()
        self.check_gateway()

        cursor = c.folder + "/cursor"
        self.assertEqual(self.watch("--from", "start", "--cursor-file", cursor), 3)
        self.trait("define", "net", "sum(order.amount, 30d) + 300", router=2)
        self.assertEqual(self.count("segment(top)", 1), 7)
        self.assertEqual(self.watch("--cursor-file", cursor), 4)

        listed = c.json("trait", "list")
        c.terminate("node-1")
        c.start_node(1)
        c.wait_serving()
        self.assertEqual(c.json("trait", "list"), listed)
        self.assertEqual(self.count("segment(top)", 2), 7)
        c.ctl("segment", "drop", "top")
        self.trait("drop", "等级", router=1)
        self.assertIn("unknown trait", c.ctl("count", "等级 = gold", router=2, check=False).stderr)

    def watch(self, *options):
        return self.cluster.ctl("watch", "top", "--once", "--json", *options).stdout.count('"one_id"')

    def check_mistakes(self):
        for args, status, text in [
            (("define", "x", "net +"), 1, "column 6"), (("define", "city", "1"), 1, "the schema has a trait"),
            (("define", "net", "case segment(top): 1"), 1, "cycle"), (("define", "net", "city"), 1, "等级 would no"),
            (("drop", "net"), 1, "computed traits use it: 等级"), (("drop", "x"), 1, "no such computed trait"),
            (("show", "x"), 1, "no such computed trait"), (("define", "x"), 2, "something is missing"),
        ]:
            out = self.trait(*args, check=False)
            self.assertEqual(out.returncode, status, args)
            self.assertIn(text, out.stderr)

    def check_notes(self):
        for text, *args in (("write not exists(city)", "count", "city = null"),
                            ("column 8: this name is a text here; for the trait's value, write (等级)",
                             "count", "city = 等级"), ("watch --fields", "watch", "等级", "--once")):
            self.assertIn(text, self.cluster.ctl(*args, check=False).stderr)
        for expr in ('city = "null"', 'city = "等级"', "city = 北京", "city = net"):
            self.assertEqual(self.cluster.ctl("count", expr).stderr, "")

    def check_queries(self):
        c = self.cluster
        fields = "等级, case points > 7: high, else low, net / 2, net > 700"
        lines = c.ctl("export", "points = 8", "--fields", fields, "--format", "csv").stdout.splitlines()
        self.assertEqual([line.split(",", 1)[1] for line in lines],
                         ['等级,"case points > 7: high, else low",net / 2,net > 700', "gold,high,396,1"])
        self.assertEqual(len(c.json("list", "等级 = silver")["members"]), 4)
        self.assertEqual(c.json("count", "等级 = none", "--explain")["count"], 3)
        self.assertEqual(c.json("breakdown", "net > 500", "--by", "city")["groups"], [{"value": "上海", "count": 5}])
        self.assertEqual(c.json("segment", "overlap", "top", "net < 900")["regions"][2]["exactly"], 2)
        self.assertEqual(c.json("segment", "refresh")["segments"], [{"name": "top", "count": 3}])
        self.assertEqual(c.json("breakdown", "true", "--by", "等级")["groups"][0], {"value": "silver", "count": 4})

    def check_gateway(self):
        api = Described(self.cluster.gateway_ports[0], KEY)
        measure = "case points > 9: 1, else 0"
        api.call("PUT", "/v1/traits/best", {"measure": measure})
        self.assertEqual(api.get("/v1/traits/best")["traits"],
                         [{"name": "best", "measure": measure, "version": ANY, "type": "integer"}])
        self.assertEqual(api.post("/v1/segments/count", {"expr": "best = 1"})["count"], 1)
        answer = api.post("/v1/profiles", {"key": "member:m1", "fields": "city，best"})
        self.assertIn("found '，' (U+FF0C); write ','", answer["failed_fields"][0]["reason"])
        self.assertIn("found '，'", api.post("/v1/export", {"expr": "true", "fields": "city，best"},
                                            status=400)["error"]["message"])
        api.call("PUT", "/v1/traits/best", {}, status=400)
        api.call("DELETE", "/v1/traits/best")
        api.get("/v1/traits/best", status=404)


class ComputedPermissionsTest(KeyedTest):
    def test_a_key_sees_the_traits_whose_data_it_sees(self):
        self.cluster.events(PEOPLE)
        self.cluster.ctl("trait", "define", "net", NET)
        self.cluster.ctl("trait", "define", "twice", "points * 2")
        self.key("tablet", "reader", "--fields", "points")
        self.assertEqual([t["name"] for t in self.ask("tablet", "trait", "list")["traits"]], ["twice"])
        self.assertEqual(self.ask("tablet", "count", "twice > 10")["count"], 5)
        self.refused(self.as_key("tablet", "count", "net > 10"), "may not see")
        self.cluster.ctl("trait", "define", "tier", TIER)
        out = self.as_key("tablet", "count", "tier = other")
        self.refused(out, "may not see")
        self.assertNotIn("gold", out.stderr)
        self.assertEqual(self.as_key("tablet", "trait", "drop", "twice").returncode, 1)
        lines = self.audit("admin", "trait_define")
        self.assertEqual([(n["trait"], n["outcome"]) for n in lines], [("net", "OK"), ("twice", "OK"), ("tier", "OK")])
        self.assertNotIn("points", json.dumps(lines))


if __name__ == "__main__":
    unittest.main(verbosity=2)
