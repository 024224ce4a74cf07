"""Breakdowns and reports take the same keys: in oneidctl, the gateway and the library, and with permissions."""
import unittest

from described import Described
from harness import KEY, SCHEMA, ClusterTest
from marks import unsanitized
from outsider import python_client
from test_permissions import KeyedTest

WITH_SET = SCHEMA.replace("traits:\n", "traits:\n  - {name: interests, type: set}\n")
PEOPLE = [{"ids": {"member": f"m{i}"}, "source": "app" if i % 2 else "shop", "tags": ["all", "vip"][:i % 3],
           "traits": {"city": "上海" if i < 8 else "杭州", **({"interests": ["run", "tea"][:i % 3]} if i % 3 else {})},
           "counters": {"points": i, "growth": 200 * i},
           "event": {"name": "order", "amount": 100 * i, "category": "milk" if i < 4 else "tea"}} for i in range(12)]
TIER = "case points >= 9: gold, points >= 4: silver"
COUNTS = {
    "city": {"上海": 8, "杭州": 4},
    "interests": {"run": 8, "tea": 4, None: 4},
    "tags": {"all": 8, "vip": 4, None: 4},
    "channels": {"app": 6, "shop": 6},
    "order.category(30d)": {"milk": 4, "tea": 8},
    "tier": {"gold": 3, "silver": 5, None: 4},
    TIER: {"gold": 3, "silver": 5, None: 4},
    "tag(vip)": {"0": 8, "1": 4},
    "floor(points / 6) * 1.5": {"0": 6, "1.5": 6},
    "ranges(sum(order.amount, 30d), 100, 1000)": {"<100": 1, "100..<1000": 9, ">=1000": 2},
}


def of_groups(answer):
    return {g["value"]: g["count"] for g in answer["groups"]}


def of_rows(table):
    return {None if value is None else str(value): n for value, n in table["rows"]}


@unsanitized  # it loads liboneid into this process
class GroupingTest(ClusterTest):
    options = {"nodes": 1, "shards": 3, "gateways": 1, "schema": WITH_SET}

    def test_both_requests_take_every_key(self):
        c = self.cluster
        c.events(PEOPLE)
        c.ctl("trait", "define", "tier", TIER)
        api, client = Described(c.gateway_ports[0], KEY), python_client(c)
        self.addCleanup(client.close)
        for by, counts in COUNTS.items():
            with self.subTest(by):
                groups, table = c.json("breakdown", "true", "--by", by), c.json("report", "true", "--by", by)
                self.assertEqual((of_groups(groups), of_rows(table), table["count"]), (counts, counts, 12))
                self.assertEqual(api.post("/v1/segments/breakdown", {"expr": "true", "by": [by]}), groups)
                self.assertEqual(api.post("/v1/segments/report", {"expr": "true", "by": [by]}), table)
                self.assertEqual(of_rows(client.report("true", by)), counts)
        self.assertEqual(c.json("breakdown", "points >= 9", "--by", f"{TIER},interests")["groups"],
                         [{"value": "gold", "value2": "run", "count": 2},
                          {"value": "gold", "value2": "tea", "count": 1},
                          {"value": "gold", "value2": None, "count": 1}])
        self.assertEqual(c.json("report", "true", "--by", "interests", "--measure", "points, median(points)")["rows"],
                         [["run", 48, 5], ["tea", 26, 5], [None, 18, 3]])
        self.assertEqual(of_groups(c.json("breakdown", "true", "--by", "level")), {"silver": 7, None: 5})
        self.assertEqual(of_rows(c.json("report", "true", "--by", "level")), {"silver": 7, "none": 5})


class PermittedKeysTest(KeyedTest):
    options = {"nodes": 1, "shards": 2, "schema": WITH_SET}

    def test_hidden_and_masked_data_make_no_groups(self):
        self.cluster.events(PEOPLE)
        self.cluster.ctl("trait", "define", "tier", TIER)
        self.key("tablet", "reader", "--fields", "city, tag:vip")
        self.key("masked", "reader", "--mask", "interests, points")
        refused = {"tablet": set(COUNTS) - {"city", "tag(vip)"},
                   "masked": {"interests", "tier", TIER, "floor(points / 6) * 1.5"}}
        for name, hidden in refused.items():
            for by in [*COUNTS, '"interests"']:
                for request, counts_of in (("breakdown", of_groups), ("report", of_rows)):
                    with self.subTest(name=name, by=by, request=request):
                        if by in hidden or by not in COUNTS:
                            self.refused(self.as_key(name, request, "true", "--by", by), "may not see")
                        else:
                            self.assertEqual(counts_of(self.ask(name, request, "true", "--by", by)), COUNTS[by])


if __name__ == "__main__":
    unittest.main(verbosity=2)
