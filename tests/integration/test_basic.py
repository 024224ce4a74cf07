"""A user's first hour: events in, one person out, segments, restarts."""
import json
import time
import unittest

from harness import PATIENT, ClusterTest
from marks import heavy, optimised, promise


def now_ms():
    return int(time.time() * 1000)


class BasicTest(ClusterTest):
    options = {"routers": 2}

    def link_three(self):
        self.cluster.events([
            {"message_id": "a", "source": "shop", "ids": {"phone": "+86 138 0013 8000"}, "traits": {"city": "上海"},
             "counters": {"points": 100}, "tags": ["vip"]},
            {"message_id": "b", "source": "wechat", "ids": {"openid": "o1"}, "add": {"points": 20},
             "event": {"name": "order", "amount": 99.5, "category": "奶粉"}},
        ])
        self.assertEqual(self.cluster.stats()["profiles"], 2)
        self.cluster.events([{"message_id": "c", "source": "tmall", "ids": {"phone": "13800138000", "openid": ["o1", "o2"]},
                              "add": {"points": 3}, "traits": {"birth": "1990-05-01"}}])

    def test_ping_needs_one_router_and_every_shard(self):
        c = self.cluster
        self.assertIn("ok: all shards", c.ctl("ping", "--deadline", "30000").stdout)
        c.terminate("router-1")
        self.assertTrue(c.json("ping", "--deadline", "30000")["ok"])
        self.assertEqual(c.ctl("ping", router=1, check=False).returncode, 1)
        c.terminate(*[key for key in c.processes if key.startswith("node-")])
        out = c.ctl("ping", "--json", check=False)
        self.assertEqual((out.returncode, json.loads(out.stdout)["ok"]), (1, False))
        self.assertTrue(out.stderr)

    @promise("identities")
    def test_identities_of_one_person_become_one_profile(self):
        self.link_three()
        by_phone = self.cluster.json("get", "phone:13800138000")
        for key in ["openid:o1", "openid:o2", by_phone["one_id"]]:
            self.assertEqual(self.cluster.json("get", key, router=2), by_phone)
        self.assertEqual(by_phone["identities"], {"phone": ["+8613800138000"], "openid": ["o1", "o2"]})
        self.assertEqual(by_phone["counters"]["points"], 123)
        self.assertEqual(by_phone["traits"], {"city": "上海", "birth": "1990-05-01"})
        self.assertEqual(by_phone["tags"], ["vip"])
        self.assertEqual(sorted(by_phone["channels"]), ["shop", "tmall", "wechat"])
        self.assertEqual(by_phone["metrics"]["order"]["count"], 1)
        stats = self.cluster.stats()
        self.assertEqual((stats["profiles"], stats["identities"], stats["events"], stats["merges"], stats["refused"]),
                         (1, 3, 3, 1, 0))

    @promise("identities")
    def test_writings_of_a_value_are_one_and_nobody_joins_strangers(self):
        phones = ["13900060001", "+86 139-0006-0001", "0086 13900060001", "１３９０００６０００１", "139\u00a00006\u00a00001",
                  "\u202d139 0006 0001\u202c", "013900060001", "13900060001.0", 13900060001.0]
        junk = ["[object Object]", "0", '"null"', "false", "00000000-0000-0000-0000-000000000000", "张**", "test"]
        events = [{"ids": {"phone": p}, "add": {"points": 1 << i}} for i, p in enumerate(phones)]
        events += [{"ids": {"phone": "+1 380 234 5678"}, "add": {"points": 1}},
                   {"ids": {"phone": "+86 138 0234 5678"}, "add": {"points": 2}},
                   {"ids": {"phone": "1.39E+10", "order": "o2"}, "add": {"points": 4}},
                   {"ids": {"openid": ["a" * 256, "a" * 257]}, "add": {"points": 8}}]
        events += [{"ids": {"tmall": j, "phone": f"139000{i:03}{k:02}"}} for i, j in enumerate(junk) for k in range(2)]
        self.cluster.events(events)
        for key, points in [("phone:13900060001", 511), ("phone:+13802345678", 1), ("phone:13802345678", 2), ("order:o2", 4),
                            ("openid:" + "a" * 256, 8)]:
            self.assertEqual(self.cluster.json("get", key)["counters"]["points"], points, key)
        self.assertEqual(self.cluster.count("true"), 5 + 2 * len(junk))
        out = self.cluster.ctl("get", "phone:1.39E+10", check=False)
        self.assertIn("rounded number", out.stderr)

    @promise("segments")
    def test_segments_answer_on_live_data(self):
        self.link_three()
        for expr, n in [("true", 1), ("tag(vip) and points = 123", 1), ('city in ("上海","杭州") and not channel(douyin)', 1),
                        ("count(order, 30d) >= 1 and sum(order.amount, 90d) = 99.5", 1), ("count(order, 30d) >= 2", 0),
                        ('count(order where category = "奶粉", 60d) >= 1 and last(order) > 14d ago', 1),
                        ("has(phone) and has(openid) and not has(tmall)", 1), ("birth between 1990-01-01 and 1990-12-31", 1),
                        ("level = none", 1), ("points < 0", 0)]:
            self.assertEqual(self.cluster.count(expr), n, expr)
        self.assertEqual(self.cluster.json("list", "tag(vip)")["members"], [self.cluster.json("get", "openid:o2")["one_id"]])
        groups = self.cluster.json("breakdown", "true", "--by", "city")["groups"]
        self.assertEqual([(g["value"], g["count"]) for g in groups], [("上海", 1)])

    @promise("exact")
    def test_the_same_message_counts_once(self):
        event = {"message_id": "once", "ids": {"openid": "x"}, "add": {"points": 5}}
        for router in [1, 2, 1]:
            self.cluster.events([event, event], router=router)
        self.assertEqual(self.cluster.json("get", "openid:x")["counters"]["points"], 5)
        self.assertEqual(self.cluster.stats()["events"], 1)

    @promise("exact")
    def test_copies_of_a_message_count_once_for_a_person(self):
        """The mini-program knows the openid, the server the phone as well."""
        event = {"message_id": "buy", "add": {"points": 199}}
        for ids in ({"openid": "x"}, {"phone": "13800138001", "openid": "x"}, {"phone": "13800138001"}):
            self.cluster.events([{**event, "ids": ids}])
        self.assertEqual(self.cluster.json("get", "phone:13800138001")["counters"]["points"], 199)
        self.assertEqual((self.cluster.stats()["events"], self.cluster.count("true")), (1, 1))

    def test_refused_identities_are_nobody(self):
        """Whichever shards they are at: three phones may come, the others belong to whoever has them next."""
        phones = [f"139000100{i:02}" for i in range(40)]
        self.cluster.events([{"message_id": f"a{i}", "ids": {"member": "A", "phone": p}} for i, p in enumerate(phones)])
        held = self.cluster.json("get", "member:A")["identities"]["phone"]
        free = [p for p in phones if f"+86{p}" not in held]
        self.assertEqual((len(held), self.cluster.count("true")), (3, 1))
        # A saga removes index entries after its answer.
        self.cluster.wait(lambda: self.cluster.stats()["identities"] == 4, "the refused phones have left the index")
        self.cluster.events([{"message_id": f"b{i}", "ids": {"member": f"B{i}", "phone": p}} for i, p in enumerate(free)])
        self.assertEqual((self.cluster.count("true"), self.cluster.count("has(phone)")), (1 + len(free), 1 + len(free)))

    def test_many_members_name_one_phone(self):
        self.cluster.events([{"message_id": f"o{i}", "ids": {"member": f"M{i}", "phone": "13900020000"}} for i in range(1000)])
        stats = self.cluster.stats()
        self.assertEqual((self.cluster.count("true"), self.cluster.count("has(phone)")), (1000, 1))
        self.assertEqual((stats["events"], stats["identities"], stats["refused"]), (1000, 1001, 999))

    @optimised
    @heavy
    def test_orders_that_name_one_phone_are_one_person(self):
        """New orders, then orders that are older than the phone's person, which moves into them."""
        self.cluster.events([{"message_id": "made", "ids": {"order": f"o{i}"}} for i in range(450)])
        self.cluster.events([{"message_id": f"paid{i}", "ids": {"order": f"o{i}", "phone": "13900020000"}, "add": {"points": 1}}
                             for i in reversed(range(900))])
        self.cluster.wait(lambda: self.cluster.stats()["merging"] == 0, "no merge in flight")
        self.assertEqual((self.cluster.count("true"), self.cluster.count("points = 900")), (1, 1))

    @promise("identities")
    def test_a_visit_right_after_a_login_is_the_members(self):
        self.assertEqual(self.cluster.count("true"), 0)  # all shards have the schema now: no event is sent twice
        self.cluster.events([{"ids": ids} for i in range(60) for ids in ({"member": f"M{i}", "device": f"d{i}"}, {"device": f"d{i}"})])
        self.assertEqual((self.cluster.count("true"), self.cluster.stats()["refused"]), (60, 0))

    @promise("identities")
    def test_an_old_one_id_leads_through_a_long_chain_of_merges(self):
        one_by_one = (*PATIENT, "--in-flight", "1")
        self.cluster.events([{"message_id": f"made{i}", "ids": {"order": f"o{i}"}} for i in range(70)], one_by_one)
        youngest = self.cluster.json("get", "order:o69")["one_id"]
        self.cluster.events([{"ids": {"order": [f"o{i}", f"o{i + 1}"]}} for i in reversed(range(69))], one_by_one)
        self.assertEqual(len(self.cluster.json("get", youngest, *PATIENT)["identities"]["order"]), 70)

    @promise("exact")
    def test_restarts_keep_everything(self):
        self.link_three()
        before = self.cluster.json("get", "openid:o2")
        expr = "tag(vip) and points = 123 and count(order, 30d) = 1"
        for how in [self.cluster.terminate, self.cluster.kill, self.cluster.terminate]:
            for i in (1, 2, 3):
                how(f"node-{i}")
            for i in (1, 2, 3):
                self.cluster.start_node(i)
            self.cluster.wait_serving()
            self.assertEqual(self.cluster.json("get", "openid:o2"), before)
            self.assertEqual(self.cluster.count(expr), 1)
            self.cluster.events([{"message_id": "c", "ids": {"phone": "13800138000", "openid": ["o1", "o2"]}, "add": {"points": 3}}])
            self.assertEqual(self.cluster.count("points = 123"), 1)
        self.assertEqual(self.cluster.ctl("check", check=False).returncode, 0)

    @promise("identities")
    def test_limits_shared_keys_and_blocked_values_are_recorded(self):
        for event in (
            {"message_id": "1", "ids": {"member": "A", "openid": "oa"}},
            {"message_id": "2", "ids": {"member": "B", "openid": "ob"}},
            {"message_id": "3", "ids": {"openid": ["oa", "ob"]}},                    # two members: refused
            {"message_id": "4", "ids": {"openid": "oa", "device": "tablet"}},
            {"message_id": "5", "ids": {"openid": "ob", "device": "tablet"}},        # shared device: never a merge
            {"message_id": "6", "ids": {"openid": "oa", "phone": "00000000"}},       # blocked
        ):
            self.cluster.events([event])   # one by one: events of one import overtake each other
        stats = self.cluster.stats()
        self.assertEqual((stats["profiles"], stats["refused"], stats["events"]), (2, 3, 6))
        lines = self.cluster.json("refused")["refused"]
        self.assertEqual(sorted((r["message_id"], r["reason"]) for r in lines),
                         [("3", "limit"), ("5", "non_bridging"), ("6", "blocked")])
        self.cluster.events([{"message_id": "7", "ids": {"openid": "ob", "device": "tablet"}}])
        keys = self.cluster.json("refused", "--keys", "--limit", "1")
        self.assertEqual(keys["keys"], [{"id": "device:tablet", "reason": "non_bridging", "people": 1, "times": 2,
                                         "one_id": self.cluster.json("get", "openid:ob")["one_id"]}])
        self.assertEqual(keys["all"], 3)
        self.assertNotEqual(self.cluster.json("get", "openid:oa")["one_id"], self.cluster.json("get", "openid:ob")["one_id"])
        self.assertEqual(self.cluster.json("get", "device:tablet")["one_id"], self.cluster.json("get", "openid:oa")["one_id"])

    @promise("segments")
    def test_list_pages_give_each_member_once(self):
        self.cluster.events([{"ids": {"openid": f"p{i}"}, "tags": ["t"]} for i in range(500)])
        seen, cursor = [], ""
        while True:
            args = ["list", "tag(t)", "--limit", "37"] + (["--cursor", cursor] if cursor else [])
            page = self.cluster.json(*args)
            seen += page["members"]
            cursor = page["cursor"]
            if not cursor:
                break
        self.assertEqual(len(seen), 500)
        self.assertEqual(len(set(seen)), 500)

    def test_a_missing_router_is_an_error_within_the_deadline(self):
        self.cluster.terminate("router-1")
        self.cluster.terminate("router-2")
        for args in (["count", "true"], ["get", "openid:o1"], ["stats"], ["status"]):
            out = self.cluster.ctl(*args, "--deadline", "1500", check=False)
            self.assertEqual(out.returncode, 1, args)
            self.assertTrue(out.stderr.strip())
        # An importer that has a second router goes on with it.
        self.cluster.start_router(2)
        self.cluster.events([{"ids": {"openid": "late"}}])

    def test_a_node_that_is_away_makes_counts_partial(self):
        self.cluster.events([{"ids": {"openid": f"p{i}"}} for i in range(60)])
        self.cluster.kill("node-2")
        out = json.loads(self.cluster.ctl("count", "true", "--json", "--deadline", "1500", check=False).stdout)
        self.assertTrue(out["partial"])
        self.assertLess(out["count"], 60)
        self.cluster.start_node(2)
        self.cluster.wait_serving()
        self.assertEqual(self.cluster.json("count", "true")["count"], 60)


if __name__ == "__main__":
    unittest.main(verbosity=2)
