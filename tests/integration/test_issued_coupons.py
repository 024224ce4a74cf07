"""Issued coupons as events give and use them, and as the sidebar and the history show them."""
import datetime
import itertools
import json

from described import Described
from harness import ALL_RIGHTS, KEY, SharedClusterTest
from test_activity import zone_at_noon

ZONE, NOW = zone_at_noon()
SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: anon, limit: 5}
traits:
  - {name: points, type: counter, min: 0, ledger: true, expires: {months: 12}}
events:
  visit: {metrics: [count], keep_days: 30}
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, shop: enum}
    metrics: [count, sum(amount)]
    keep_days: 400
    earn: [{coupon: off20, at_least: 300, from: 2020-01-01}]
"""
SOURCES = {"all": (KEY, ALL_RIGHTS + ", redeem", None, "daily: {coupons: 10}"),
           "narrow": ("narrow", "write, read", None, "write: [member, order], mask: [coupon]"),
           "blind": ("blind", "read, export, adjust", None, "mask: [order], daily: {coupons: 1}"),
           "masked": ("masked", ALL_RIGHTS, None, "mask: [coupon]"),
           "till": ("till", "write", None, "write: [member, order, coupon]"),
           "web": ("web", "write", None, "public: true, write: [order]")}
NUMBERS = itertools.count()


def day(ahead):
    return (NOW.date() + datetime.timedelta(days=ahead)).isoformat()


def ms(ahead):
    return int(NOW.timestamp() + ahead * 86400) * 1000


KINDS = {"off20": {"title": "满100减20", "off": 20, "min_spend": 100, "valid": {"days": 7}},
         "sale": {"title": "One day", "percent": 10, "valid": {"from": day(10), "until": day(10)}},
         "mug": {"title": "A mug", "gift": "mug", "valid": {"days": 30}, "claim": {"points": 100, "stock": 1}}}


def order(member, number, amount, *coupons, **parts):
    return {"ids": {"member": member}, "coupons": coupons, **parts,
            "event": {"name": "order", "order_no": number, "amount": amount, "shop": "s01"}}


class IssuedTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "timezone": ZONE, "sources": SOURCES}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name, kind in KINDS.items():
            cls.cluster.ctl("coupon", "define", name, "-", data=json.dumps(kind))

    def send(self, *events, key=KEY):
        lines = "\n".join(json.dumps({"message_id": f"e{next(NUMBERS)}", **e}) for e in events)
        return self.cluster.http("POST", "/v1/events", lines, key)

    def codes(self, *events, key=KEY):
        return [r["code"] for r in self.send(*events, key=key).json["refusals"]]

    def read(self, member, fields, key=KEY):
        return self.cluster.http("POST", "/v1/profiles", {"key": f"member:{member}", "fields": fields}, key).json

    def give(self, member, kind, **parts):
        self.assertEqual(self.codes({"ids": {"member": member}, "coupon": kind, **parts}), [])
        return next(c["number"] for c in self.read(member, "coupons(all)")["coupons"] if c["name"] == kind)

    def test_the_sidebar_and_the_history_show_the_cause_and_the_use(self):
        self.send(order("mei", "A1", 300, ts=ms(-2)))
        early = self.give("mei", "sale", ts=ms(-1))
        earned, waiting = self.read("mei", "coupons")["coupons"]
        self.assertEqual(waiting, {"name": "sale", "amount": 1, "number": early, "title": "One day", "percent": 10,
                                   "first_day": day(10), "last_day": day(10), "state": "unused", "cause": "event",
                                   "issued": ms(-1)})
        number = earned["number"]
        self.assertEqual(self.codes(order("mei", "A2", 80, number, ts=ms(-1))), [])
        self.assertEqual([c["name"] for c in self.read("mei", "coupons")["coupons"]], ["sale"])
        self.assertEqual(self.read("mei", f"coupons({number})")["coupons"], [
            {"name": "off20", "amount": 0, "number": number, "title": "满100减20", "value": 20, "min_spend": 100,
             "first_day": day(-2), "last_day": day(5), "state": "used", "cause": "order", "cause_name": "A1",
             "issued": ms(-2), "use": {"ts": ms(-1), "order": "A2", "shop": "s01"}}])
        items = self.read("mei", "history(coupon)")["history"]["coupon"]["items"]
        self.assertEqual(items[1]["fields"], {
            "number": number, "kind": "off20", "state": "used", "first_day": day(-2), "last_day": day(5),
            "cause": "order", "cause_name": "A1", "used": day(-1), "order": "A2", "shop": "s01"})
        self.assertEqual(self.read("mei", "coupons(7)")["error"]["code"], "syntax")
        api = Described(self.cluster.gateway_ports[0], KEY)
        self.assertEqual(len(api.get("/v1/profiles/member:mei?fields=coupons(all)")["coupons"]), 2)

    def test_a_batch_tells_its_refusals_apart_and_keeps_its_order(self):
        old, early = self.give("ann", "off20", ts=ms(-8)), self.give("ann", "sale")
        mug = self.give("ann", "mug")
        void = {"ids": {"member": "ann"}, "event": {"name": "order", "order_no": "B3", "void": True}}
        self.assertEqual(self.codes(order("ann", "B1", 100, old), order("ann", "B2", 100, early),
                                    order("ann", "B3", 100, mug), order("ann", "B4", 100, mug), void,
                                    order("ann", "B5", 100, mug), order("ann", "B6", 100, "1.2E+19"),
                                    order("ann", "B7", 100, *(f"{n:020}" for n in range(17))),
                                    {"ids": {"member": "ann"}, "coupon": "off21"}),
                         ["expired", "not_valid", "used", "invalid", "invalid", "invalid"])
        paid = self.send(order("ann", "B8", 100, mug, paid=True)).json
        self.assertEqual((paid["accepted"], [d["code"] for d in paid["doubts"]]), (1, ["bad_coupon"]))
        self.assertEqual(self.read("ann", f"coupons({mug})")["coupons"][0]["use"]["order"], "B5")

    def test_an_order_counts_with_another_issuers_code(self):
        answer = self.send(order("eve", "E1", 100, "SAVE10")).json
        self.assertEqual((answer["accepted"], answer["ignored"]), (1, 1))
        gifts = [order("eve", "E2", 100, coupon="SAVE10"),
                 {"ids": {"member": "eve"}, "coupon": "SAVE10", "tags": ["a"]}]
        self.assertEqual(self.codes(*gifts), ["invalid"] * 2)
        number, codes = self.give("eve", "mug"), ["20OFF", "123456", 123456789012, {"code": "A"}]
        answer = self.send(*(order("eve", f"E{i}", 100, code) for i, code in enumerate(codes, 3)),
                           order("eve", "E9", 100, "SAVE10", number)).json
        self.assertEqual((answer["accepted"], answer["ignored"]), (5, 5))
        self.assertEqual(self.read("eve", f"coupons({number})")["coupons"][0]["use"]["order"], "E9")

    def test_an_exchange_cannot_use_a_coupon(self):
        number = self.give("fay", "mug")
        exchange = order("fay", "F1", 10, number)
        exchange["event"] |= {"exchange": "X1", "lines": [{"amount": 10}]}
        refusals = self.send(order("fay", "F1", 100), exchange).json["refusals"]
        self.assertEqual([r["reason"][:36] for r in refusals], ["coupons: an exchange cannot use one;"])

    def test_a_key_that_sees_no_orders_sees_none_in_a_coupon(self):
        self.send(order("gil", "G1", 300))
        number = self.read("gil", "coupons")["coupons"][0]["number"]
        self.assertEqual(self.codes(order("gil", "G2", 100, number)), [])
        coupon, = self.read("gil", "coupons(all)", "blind")["coupons"]
        self.assertEqual((coupon["state"], coupon.get("cause_name"), coupon["use"].get("order")), ("used", None, None))
        item, = self.read("gil", "history(coupon)", "blind")["history"]["coupon"]["items"]
        self.assertEqual(set(item["fields"]),
                         {"number", "kind", "state", "first_day", "last_day", "cause", "used", "shop"})
        for key, is_shown in ((KEY, True), ("blind", False)):
            rows = self.cluster.http("GET", "/v1/export?expr=true&history=coupon&format=csv", key=key).body.decode()
            self.assertEqual([word in rows for word in (number, "G1", "G2")], [True, is_shown, is_shown], rows)

    def test_a_desk_that_sees_no_orders_is_not_told_that_a_use_had_none(self):
        number = self.give("hal", "mug")
        self.assertEqual(self.codes(order("hal", "H1", 100, number)), [])
        body = {"reason": "correction", "key": "member:hal"}
        refusal = self.cluster.http("POST", f"/v1/coupons/{number}/cancel", body, "blind").json["error"]
        self.assertIn("void its order", refusal["message"])

    def test_an_unlink_names_the_coupons_that_part_from_their_orders_or_stay_with_both(self):
        c, used = self.cluster, self.give("kim", "mug")
        other = {"ids": {"anon": "ida"}}
        self.assertEqual(self.codes(order("kim", "K1", 300), order("", "K1", 310) | other,
                                    {"ids": {"member": "kim", "anon": "ida"}}, order("", "K2", 100, used) | other), [])
        shared = self.read("kim", "coupons")["coupons"][0]["number"]
        self.assertRegex(c.ctl("unlink", "member:kim", "anon:ida", "--preview").stdout,
                         f"(?s)THEIR ORDERS\n  {used}\n.*give a new coupon.*BOTH PEOPLE KEEP\n  {shared}\n")
        api, body = Described(c.gateway_ports[0], KEY), {"key": "member:kim", "leaves": ["anon:ida"]}
        hidden = c.http("POST", "/v1/people/preview", {"action": "unlink", **body}, "masked").json
        self.assertEqual([key for key in hidden if key.endswith(("coupons", "token"))], ["token"])
        preview = api.post("/v1/people/preview", {"action": "unlink", **body})
        done = api.post("/v1/people/unlink", {"token": preview["token"], "reason": "wrong_merge", **body})
        for answer in preview, done:
            self.assertEqual((answer["parted_coupons"], answer["shared_coupons"]), ([used], [shared]))

    def test_an_undo_names_the_coupon_of_an_order_that_comes_back(self):
        c, number = self.cluster, self.give("jo", "mug")
        self.send(order("jo", "J1", 100, number))
        void = {"ids": {"member": "jo"}, "event": {"name": "order", "order_no": "J1", "void": True}}
        wrong = json.loads(c.ctl("import", "-", "--json", data=json.dumps(void)).stdout)["import"]["id"]
        self.assertEqual(self.codes(order("jo", "J2", 100, number)), [])
        self.assertIn(f"match an order: 1\n  {number}\n", c.ctl("import", "undo", wrong, "--preview").stdout)
        done = json.loads(c.ctl("import", "undo", wrong, "--yes", "--json").stdout)
        self.assertEqual(done["preview"]["mismatched_coupons"], {"count": 1, "first": [number]})

    def imported(self, *events):
        return self.cluster.json("import", "-", data="\n".join(map(json.dumps, events)))["import"]["id"]

    def test_an_undos_preview_counts_the_coupons_and_uses_that_go(self):
        c, number = self.cluster, self.give("pia", "mug")
        self.send(order("pia", "P1", 100))
        gift = self.imported({"ids": {"member": "pia"}, "message_id": "g", "coupon": "off20"})
        self.assertIn("changes:\n  coupon: count -1\n", c.ctl("import", "undo", gift, "--preview").stdout)
        use = self.imported(order("pia", "P2", 100, number))
        events = c.json("import", "undo", use, "--preview")["preview"]["events"]
        self.assertEqual({e["event"]: e["count"] for e in events}, {"coupon.use": 1, "order": 1})

    def test_a_use_counts_once_if_two_people_keep_its_coupon(self):
        c = self.cluster
        for shop, user, is_undo in ("u1", "member", False), ("u2", "anon", False), ("u3", "anon", True):
            def assert_counted_once():
                rows = c.json("coupon", "report", "--by", "shop")["rows"]
                self.assertEqual([(r[2], float(r[-1])) for r in rows if r[0] == shop], [(1, 100)])

            link = {"ids": {"member": shop, "anon": shop}, "message_id": shop}
            self.send(order(shop, shop, 300), order("", shop, 350) | {"ids": {"anon": shop}})
            linking = self.imported(link)
            use = order("", "U", 100, self.read(shop, "coupons")["coupons"][0]["number"]) | {"ids": {user: shop}}
            use["event"]["shop"] = shop
            self.send(use)
            c.ctl(*(("import", "undo", linking) if is_undo else ("unlink", f"member:{shop}", f"anon:{shop}")), "--yes")
            assert_counted_once()
            c.ctl("link", f"member:{shop}", f"anon:{shop}", "--yes")
            assert_counted_once()

    def test_an_import_goes_on_after_a_used_coupon(self):
        number = self.give("bo", "off20")
        done = self.cluster.events([order("bo", f"C{i}", 100, number) for i in range(2)] + [order("bo", "C2", 100)],
                                   check=False)
        self.assertIn("the coupon is used", done.stderr)
        self.assertEqual(self.read("bo", "count(order, 9d)")["measures"], {"count(order, 9d)": 2})

    def test_only_keys_that_may_write_the_event_give_or_use_a_coupon(self):
        number = self.give("cy", "off20")
        gift = {"ids": {"member": "cy"}, "coupon": "mug"}
        refusals = self.send(gift, order("cy", "D1", 100, number), key="narrow").json["refusals"]
        self.assertEqual([r["reason"][:30] for r in refusals], ["coupon: the key may not write "] * 2)
        self.assertEqual(self.read("cy", "coupons", "narrow")["coupons"], [])
        visit = {**order("cy", "D2", 100, number), "ids": {"anon": "v"}, "coupon": "mug"}
        self.assertEqual(self.send(visit, key="web").json["accepted"], 1)
        self.assertEqual(self.cluster.count("count(coupon where kind = mug, 9d) > 0 and has(anon)"), 0)
        self.assertEqual(self.codes(order("cy", "D3", 100, number), gift, key="till"), [])

    def test_a_restricted_senders_order_counts_with_stray_codes_but_gives_no_coupon(self):
        strays = [{"coupon": "SAVE10"}, {"coupon": "mug"}, {"coupons": ["SAVE10"]}, {"coupons": 2},
                  {"coupons": ["9" * 20]}]
        orders = [{**order("stray", f"Y{i}", 100), **stray} for i, stray in enumerate(strays)]
        answer = self.send(*orders, {"ids": {"member": "stray"}, "coupon": "SAVE10"}, key="narrow").json
        self.assertEqual((answer["accepted"], answer["ignored"], answer["refused"]), (3, 3, 3), answer)
        c = self.cluster
        c.wait(lambda: "coupon: the key may not write" in c.ctl("ignored", check=False).stdout, "the key is listed")
        read = self.read("stray", "count(order, 9d),coupons(all)")
        self.assertEqual((read["measures"], read["coupons"]), ({"count(order, 9d)": 3}, []))
        self.assertEqual(self.codes(orders[1], key="till"), [])
        self.assertEqual([c["name"] for c in self.read("stray", "coupons")["coupons"]], ["mug"])

    def test_a_cancelled_claim_returns_the_mug_and_the_points_with_their_last_day(self):
        c = self.cluster
        self.send({"ids": {"member": "di"}, "counters": {"points": 100}, "last_day": day(5)})
        claim = {"key": "member:di", "coupon": "mug", "request_id": "1"}
        number = c.http("POST", "/v1/people/redeem", claim).json["number"]
        self.assertEqual(self.read("di", "points")["counters"], {"points": 0})
        self.assertEqual(c.http("POST", f"/v1/coupons/{number}/cancel", {"reason": "correction"}).status, 200)
        self.assertEqual(self.read("di", "expiring(points, 10d)")["measures"], {"expiring(points, 10d)": 100})
        self.assertEqual(c.http("GET", "/v1/coupon-kinds/mug").json["left"], 1)
