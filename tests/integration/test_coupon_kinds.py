"""Kinds of coupon: defining and ending them, the routers' copies, claims and stocks (docs/reference/coupons.md)."""
import json
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from marks import optimised
from test_me import PUBLIC, give_secret, token
from test_programme_coupons import ZONE, day, edit_file
from test_restore import ArchiveCase

SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: points, type: counter, min: 0, ledger: true}
  - {name: secret, type: number}
  - {name: old_mug, type: counter, min: 0, coupon: {price: {points: 1}}}
events:
  order:
    key: order_no
    history_days: 400
    fields: {order_no: text, amount: number, shop: enum}
    lines: {sku: enum, amount: number}
    metrics: [count]
    keep_days: 400
    earn: [{counter: points, of: amount, rate: 1, from: 2020-01-01}]
mapping: {identities: {userId: member}}
"""
LISTED = ", ".join(f"r{i}" for i in range(100))
SOURCES = {"all": (KEY, ALL_RIGHTS + ", redeem", None, "daily: {coupons: 9}"), "app": ("app", "redeem"),
           "till": ("till", "read, redeem", None, "mask: [secret]"),
           "mini": ("mini", "write", None, PUBLIC + "show: [points, coupons], redeem: ['*']"),
           "some": ("some", "write", None, PUBLIC + f"redeem: [{LISTED}]")}
OPTIONS = {"nodes": 1, "shards": 2, "gateways": 1, "schema": SCHEMA, "timezone": ZONE, "sources": SOURCES}
WEEK = {"title": "满100减20", "off": 20, "valid": {"days": 7}}


def define(c, name, router=None, check=True, **keys):
    return c.ctl("coupon", "define", name, "-", data=json.dumps({**WEEK, **keys}), router=router, check=check)


def claim(c, member, kind, request="r", key="app"):
    body = {"key": f"member:{member}", "coupon": kind, "request_id": request}
    answer = c.http("POST", "/v1/people/redeem", body, key).json
    return answer["error"]["code"] if "error" in answer else "duplicate" if answer["duplicate"] else "done"


def stock(c, kind):
    shown = c.json("coupon", "show", kind)
    return shown["taken"], shown.get("left")


class KindsTest(unittest.TestCase):
    """Each test has its own kinds and members."""
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        c = cls.cluster = Cluster(**OPTIONS, routers=2, rules=25, secure=True, gateway_options="console: true",
                                  sections="accounts: ./accounts.yml")
        cls.addClassCleanup(c.stop)
        give_secret(c)
        add_account(c, "marketer", "marketer", "--budget", "coupons=9")
        add_account(c, "novice", "marketer")
        add_account(c, "analyst", "analyst")
        c.start()
        cls.api = Described(c.gateway_ports[0], KEY)

    def members(self, *names, points=1000, **traits):
        self.cluster.events([{"ids": {"member": m}, "counters": {"points": points}, "traits": traits} for m in names])

    def account(self, member):
        me = self.cluster.http("GET", "/v1/me", key="mini", headers=token(member)).json
        return me["counters"]["points"], [coupon["name"] for coupon in me["coupons"]]

    def test_a_new_kind_is_known_to_every_router_at_once(self):
        c = self.cluster
        for i in range(4):
            define(c, f"fresh{i}", router=1 + i % 2)
            c.events([{"ids": {"member": "f"}, "counters": {"points": 1}, "coupon": f"fresh{i}"}], router=2 - i % 2)
        self.assertEqual(sorted(self.account("f")[1]), [f"fresh{i}" for i in range(4)])
        refused = c.events([{"ids": {"member": "f"}, "coupon": "no_such"}], check=False)
        self.assertIn("coupon: expected a kind", refused.stderr)

    def test_a_restarted_router_shows_titles_at_once(self):
        c = self.cluster
        define(c, "titled", title="满100减20")
        c.events([{"ids": {"member": "t"}, "coupon": "titled"}])
        c.terminate("router-2")
        c.start_router(2)
        coupons = c.json("get", "member:t", "--fields", "coupons", *PATIENT, router=2)["coupons"]
        self.assertEqual([coupon["title"] for coupon in coupons], ["满100减20"])

    def test_the_value_is_fixed_by_the_first_coupon(self):
        c = self.cluster
        define(c, "fix", router=1, off=10)
        define(c, "fix", router=2)
        c.events([{"ids": {"member": "x"}, "coupon": "fix"}], router=1)
        self.assertEqual(c.json("get", "member:x", "--fields", "coupons")["coupons"][0]["value"], 20)
        for changed in ({"off": 5}, {"valid": {"days": 1}}):
            self.assertIn("are fixed", define(c, "fix", check=False, **changed).stderr)
        define(c, "fix", title="新标题", shops=["s01"])
        shown = c.ctl("coupon", "show", "fix").stdout
        c.ctl("coupon", "define", "fix_copy", "-", data=shown)
        self.assertEqual(c.json("coupon", "show", "fix_copy")["definition"], {**WEEK, "title": "新标题", "shops": ["s01"]})
        self.assertRegex(c.ctl("coupon", "list").stdout, r"\nfix +open +7 days +0 +新标题\n")

    def test_mistakes_are_refused(self):
        c = self.cluster
        for name, keys, words in [("Bad", {}, "a letter first"), ("bad", {"percent": 5}, "-:1:1: expected exactly one"),
                                  ("bad", {"products": {"brand": ["a"]}}, "'brand'"),
                                  ("bad", {"claim": {"if": "secrett > 1"}}, "the claim's 'if'"),
                                  ("bad", {"claim": {"points": 1, "counter": "secret"}}, "no counter 'secret'"),
                                  ("bad", {"valid": {"until": day(-1)}}, "has not passed"),
                                  ("old_mug", {}, "cannot both be called")]:
            out = define(c, name, check=False, **keys)
            self.assertNotEqual(out.returncode, 0)
            self.assertIn(words, out.stderr)
        for verb in ("show", "end"):
            self.assertEqual(c.ctl("coupon", verb, "bad", check=False).returncode, 1)
        define(c, "taken")
        edit_file(c, "name: old_mug,", "name: old_mug, type: counter, min: 0, coupon: {}}\n  - {name: taken,")
        out = c.ctl("schema", "apply", "--yes", check=False)
        edit_file(c, "name: old_mug, type: counter, min: 0, coupon: {}}\n  - {name: taken,", "name: old_mug,")
        self.assertIn("cannot both be called 'taken'", out.stderr, out.stdout)

    def test_rules_and_automations_that_give_a_missing_or_ended_kind_are_named(self):
        c = self.cluster
        edit_file(c, "earn: [", "earn: [{coupon: ruled, at_least: 300, from: 2020-01-01}, ")
        self.assertIn("'ruled', but there is no such kind", c.ctl("schema", "apply", "--yes", *PATIENT).stderr)
        define(c, "ruled")
        self.assertNotIn("ruled", c.ctl("check", "--quick").stderr)
        c.ctl("automation", "define", "hello", "-", data="{when: tag(never), steps: [{name: a, coupon: ruled}]}")
        self.assertIn("an earning rule of order still gives it", c.ctl("coupon", "end", "ruled").stdout)
        self.assertEqual(self.api.call("DELETE", "/v1/coupon-kinds/ruled").body["given_by"],
                         {"rules": ["order"], "automations": ["hello"]})
        self.assertIn("'ruled', but that kind has ended", c.ctl("check", "--quick").stderr)
        self.assertIn("has ended", define(c, "ruled", check=False).stderr)

    def test_routes(self):
        api, c, url = self.api, self.cluster, "/v1/coupon-kinds/web"
        whole = {**WEEK, "text": "不与其他优惠同用", "min_spend": 100, "products": {"sku": ["tea"]}, "shops": ["s01"],
                 "claim": {"points": 5, "counter": "points", "stock": 9, "each": 1, "until": day(9),
                           "if": "secret > 1"}}
        self.assertEqual(c.http("PUT", url, whole, None, session_headers(c, "analyst")).status, 403)
        made = c.http("PUT", url + "?version=0", whole, None, session_headers(c, "marketer")).json
        self.assertEqual((made["definition"], made["author"], made["left"]), (whole, "account:marketer", 9))
        self.assertEqual(api.get(url), made)
        self.assertNotIn("secret", json.dumps([api.get(url, key="till"), api.get("/v1/coupons")]))
        api.call("PUT", url + "?version=0", whole, status=409)
        api.call("PUT", url + "?version=x", whole, status=400)
        api.call("PUT", url, {**whole, "of": 1}, status=400)
        api.call("PUT", url + f"?version={made['version']}", {**whole, "title": "改"})
        api.call("PUT", url + f"?version={made['version']}", whole, status=409)
        api.get("/v1/coupon-kinds/none", status=404)
        api.call("PUT", "/v1/coupon-kinds/web2", WEEK)
        names, cursor = [], ""
        while not names or cursor:
            page = api.get(f"/v1/coupon-kinds?limit=1&cursor={cursor}")
            names, cursor = names + [k["name"] for k in page["kinds"]], page["cursor"]
        self.assertEqual(names, [k["name"] for k in c.json("coupon", "list")["kinds"]])
        self.assertEqual(names[:2], ["web2", "web"])
        self.assertIn("web", [k["name"] for k in api.get("/v1/coupons")["kinds"]])
        self.assertTrue(api.call("DELETE", url).body["ended"])
        self.assertNotIn("web", [k["name"] for k in api.get("/v1/coupons")["kinds"]])
        self.assertLessEqual(api.operations_of("coupon_kinds"), api.succeeded)
        log = "".join(path.read_text() for path in Path(c.folder).rglob("*audit*") if path.is_file())
        self.assertRegex(log, r'"coupon_define".*"define coupon web"')
        self.assertRegex(log, r'"coupon_end".*"end coupon web"')

    def test_a_marketers_budget_bounds_the_stock(self):
        c = self.cluster
        for account, cases in (("marketer", [({"stock": 10}, 403), ({"each": 1}, 403), ({"stock": 9}, 200),
                                             ({"stock": 10}, 403), ({"stok": 1}, 400)]),
                               ("novice", [({"stock": 1}, 403), (None, 200)])):
            headers = session_headers(c, account)
            for claimed, status in cases:
                kind = {**WEEK, "claim": claimed} if claimed else WEEK
                answer = c.http("PUT", f"/v1/coupon-kinds/of_{account}", kind, None, headers)
                self.assertEqual(answer.status, status, answer.body)
        self.assertEqual(stock(c, "of_marketer"), (0, 9))

    def test_the_taps_of_one_member_hold_only_one_unit(self):
        c = self.cluster
        for i, terms in enumerate([{"each": 1}, {"points": 100}] * 4):
            define(c, f"tap{i}", claim={"stock": 2, **terms})
            self.members(f"eager{i}", f"calm{i}", points=100)
            taps = [(f"eager{i}", f"tap{i}", f"r{n}") for n in range(8)] + [(f"calm{i}", f"tap{i}")]
            with ThreadPoolExecutor(9) as pool:
                answers = Counter(pool.map(lambda tap: claim(c, *tap), taps))
            self.assertEqual(answers, {"done": 2, "short" if i % 2 else "over_limit": 7})

    def test_each_member_claims_one_cup(self):
        c = self.cluster
        define(c, "cup", claim={"points": 100, "stock": 10, "each": 1})
        self.members("c")
        with ThreadPoolExecutor(10) as pool:
            answers = list(pool.map(lambda i: claim(c, "c", "cup", f"r{i}"), range(10)))
        self.assertEqual(Counter(answers), {"done": 1, "over_limit": 9})
        self.assertEqual(claim(c, "c", "cup", f"r{answers.index('done')}"), "duplicate")
        self.assertEqual((self.account("c"), stock(c, "cup")), ((900, ["cup"]), (1, 9)))

    def test_a_free_stock_is_never_oversold(self):
        c, people = self.cluster, [f"s{i}" for i in range(30)]
        define(c, "free", claim={"stock": 10, "each": 1})
        self.members(*people, points=1)
        with ThreadPoolExecutor(10) as pool:
            self.assertEqual(Counter(pool.map(lambda m: claim(c, m, "free"), people)), {"done": 10, "sold_out": 20})
        self.assertEqual((c.count("count(coupon where kind = free, 1d) = 1"), stock(c, "free")), (10, (10, 0)))
        define(c, "free", claim={"stock": 11, "each": 1})
        self.assertEqual(Counter(claim(c, m, "free") for m in people), {"duplicate": 10, "done": 1, "sold_out": 19})

    def test_a_claim_obeys_its_price_condition_and_days(self):
        c = self.cluster
        define(c, "vip", claim={"points": 100, "if": "secret in (2, 3) or tag(vip)"})
        define(c, "late", claim={"until": day(-1)})
        define(c, "given")
        self.members("yes", secret=2)
        self.members("no", secret=1)
        self.members("poor", points=99, secret=2)
        self.assertEqual([claim(c, m, "vip", key="till") for m in ("yes", "no", "poor", "nobody")],
                         ["done", "not_eligible", "short", "not_found"])
        self.assertEqual([claim(c, "yes", kind) for kind in ("late", "given", "none")], ["ended", "invalid", "invalid"])
        c.ctl("trait", "define", "twice", "secret * 2")
        define(c, "unfit", claim={"if": "twice = 4"})
        self.assertEqual(claim(c, "poor", "unfit"), "done")
        c.ctl("trait", "drop", "twice")
        self.assertEqual(claim(c, "yes", "unfit"), "conflict")
        c.ctl("coupon", "end", "vip")
        self.assertEqual([claim(c, "yes", "vip", request, "till") for request in ("r", "new")], ["duplicate", "ended"])
        self.assertEqual([self.account(m) for m in ("yes", "no")], [(900, ["vip"]), (1000, [])])
        self.assertEqual(stock(c, "vip"), (1, None))

    def test_a_claim_after_a_refunded_gift_gives_a_coupon(self):
        c = self.cluster
        define(c, "next10", claim={"points": 100})
        edit_file(c, "earn: [", 'earn: [{coupon: next10, where: "shop = gifts", from: 2020-01-01}, ')
        c.ctl("schema", "apply", "--yes", *PATIENT)
        order = {"ids": {"member": "n"}, "event": {"name": "order", "order_no": "N1", "amount": 200, "shop": "gifts"}}
        c.events([order])
        [gift] = c.json("get", "member:n", "--fields", "coupons")["coupons"]
        c.events([{**order, "event": {"name": "order", "order_no": "N2", "amount": 150}, "coupons": [gift["number"]]}])
        c.events([{**order, "event": {"name": "order", "order_no": "N1", "refund": "R1"}}])
        self.assertEqual((claim(c, "n", "next10"), self.account("n")), ("done", (50, ["next10"])))

    def test_a_cancelled_claim_returns_its_unit_once(self):
        c = self.cluster
        define(c, "mug", claim={"points": 100, "stock": 1, "each": 1})
        self.members("u", "v", points=100)
        self.assertEqual([claim(c, m, "mug") for m in "uv"], ["done", "sold_out"])
        [mug] = c.json("get", "member:u", "--fields", "coupons")["coupons"]
        self.api.post(f"/v1/coupons/{mug['number']}/cancel", {"reason": "correction"})
        self.assertEqual((self.account("u"), stock(c, "mug")), ((100, []), (0, 1)))
        self.assertEqual([claim(c, m, "mug") for m in "uv"], ["duplicate", "done"])
        self.api.post(f"/v1/coupons/{mug['number']}/cancel", {"reason": "correction"})
        self.assertEqual((claim(c, "u", "mug", "new"), stock(c, "mug")), ("sold_out", (1, 0)))

    def test_a_member_lists_and_claims_rewards(self):
        c, api, headers = self.cluster, self.api, token("m")
        sale = {"from": day(10), "until": day(10)}
        define(c, "r99", valid=sale, claim={"points": 100, "stock": 5, "if": "points > 0"})
        define(c, "unlisted", claim={})
        self.members("m")
        self.assertEqual(api.get("/v1/me/rewards", key="some", headers=headers)["rewards"],
                         [{**WEEK, "name": "r99", "valid": sale, "left": 5,
                           "claim": {"points": 100, "counter": "points"}}])
        everything = api.get("/v1/me/rewards", key="mini", headers=headers)["rewards"]
        self.assertIn("unlisted", [r["name"] for r in everything])
        api.get("/v1/me/rewards", key="mini", status=401)
        api.post("/v1/me/redeem", {"coupon": "unlisted", "request_id": "1"}, key="some", headers=headers, status=400)
        first, again = (api.post("/v1/me/redeem", {"coupon": "r99", "request_id": "1"}, key="some", headers=headers)
                        for _ in range(2))
        self.assertEqual(again, {**first, "duplicate": True})
        self.assertRegex(first["number"], rf"^{c.json('coupon', 'show', 'r99')['serial']:05}\d{{15}}$")
        [held] = api.get("/v1/me", key="mini", headers=headers)["coupons"]
        self.assertEqual((held["number"], held["first_day"], held["last_day"]), (first["number"], day(10), day(10)))
        self.assertNotIn("cause_name", held)
        api.post("/v1/me/redeem", {"coupon": "unlisted", "request_id": "1"}, key="mini", headers=headers)


@optimised
class FullTest(unittest.TestCase):
    def test_many_large_kinds_take_several_pages_and_then_name_those_to_end(self):
        c = Cluster(**{**OPTIONS, "shards": 1})
        self.addCleanup(c.stop)
        give_secret(c)
        c.start()
        large = json.dumps({**WEEK, "text": "t" * 4000, "claim": {}, "shops": [f"{i:s<1000}" for i in range(120)]})

        def put(n):
            return c.http("PUT", f"/v1/coupon-kinds/k{n}", large)

        def pages(path, listed, **how):
            found, cursor = [], ""
            while not found or cursor:
                page = c.http("GET", f"{path}?cursor={cursor}", **how).json
                found.append([item["name"] for item in page[listed]])
                cursor = page["cursor"]
            return found

        self.assertEqual([put(n).status for n in range(5)], [200] * 5)
        c.ctl("coupon", "end", "k1")
        with ThreadPoolExecutor(8) as pool:
            answers = dict(zip(range(5, 560), pool.map(put, range(5, 560))))
        refusals = {answer.json["error"]["message"] for answer in answers.values() if answer.status != 200}
        self.assertEqual(len(refusals), 1, refusals)
        self.assertRegex(refusals.pop(), "at most 64 MiB.*; the oldest kinds are 'k0 k2 k3'")
        names = [f"k{n}" for n in (0, 2, 3, 4, *(n for n, answer in answers.items() if answer.status == 200))]
        rewards = pages("/v1/me/rewards", "rewards", key="mini", headers=token("m"))
        for found in (pages("/v1/coupons", "kinds"), rewards):
            self.assertGreater(len(found), 1)
            self.assertCountEqual(sum(found, []), names)
        first = pages("/v1/coupons", "coupons")
        self.assertEqual(first, [["old_mug"]] + [[]] * (len(first) - 1))


class OperationsTest(ArchiveCase):
    def test_a_split_and_a_restore_keep_kinds_and_stocks(self):
        c = self.new_cluster(**{**OPTIONS, "shards": 1, "sources": {"app": SOURCES["app"]}}).start()
        c.events([{"ids": {"member": m}, "counters": {"points": 20}} for m in "abc"])
        define(c, "pen", claim={"points": 10, "stock": 2})
        self.assertEqual(claim(c, "a", "pen"), "done")
        c.ctl("rebalance", "--shards", "2", "--yes", "--wait", "--force", *PATIENT)
        self.assertEqual(stock(c, "pen"), (1, 1))
        self.backup(c, "run")
        define(c, "later")
        self.assertEqual(claim(c, "b", "pen"), "done")
        c.terminate("gateway-1", "router-1", "node-1")
        edit_file(c, "shards: 1", "shards: 3")
        self.restore(c, "--shards", "3")
        c.start()
        self.assertEqual([(k["name"], k["fixed"], k["left"]) for k in c.json("coupon", "list")["kinds"]],
                         [("pen", True, 1)])
        self.assertEqual([claim(c, m, "pen") for m in "abc"], ["duplicate", "done", "sold_out"])
        self.assert_clean(c)


if __name__ == "__main__":
    unittest.main()
