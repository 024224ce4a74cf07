"""A member reads and redeems with a token (docs/reference/member-centre.md)."""
import json
import pathlib
import re
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, WAIT_S, Cluster, source_line
from pages import read
from test_public import SECRET, sign

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: openid, limit: 5}
  - {name: phone, limit: 3, over_limit: newest, normalize: phone}
  - {name: anon, limit: 5}
  - {name: device, limit: 5, bridges: false}
traits:
  - {name: name, type: string}
  - {name: remark, type: string}
  - {name: size, type: number}
  - {name: points, type: counter, min: 0, ledger: true, expires: {months: 12}}
  - {name: hidden_risk, type: counter, ledger: true}
  - {name: off20, type: counter, min: 0, coupon: {price: {points: 500}}}
  - {name: last_one, type: counter, min: 0, coupon: {price: {points: 1}, stock: 1}}
  - {name: for_staff, type: counter, min: 0, coupon: {price: {points: 1}}}
events:
  order: {key: order_no, fields: {order_no: text, amount: number, shop: enum, guide: enum, memo: text},
          lines: {sku: enum, amount: number, hidden_cost: number}, metrics: [count], keep_days: 90, history_days: 90,
          earn: [{counter: points, of: amount, rate: 1, from: 2020-01-01}]}
  note: {key: note_id, fields: {note_id: text, text: text}, metrics: [count], keep_days: 90, history_days: 90}
  view: {metrics: [count], keep_days: 30}
mapping: {identities: {userId: member}}
"""
PUBLIC = "public: true, token_secret_file: web.secret, "
OFFER = ("show: [name, level, points, 'expiring(points, this_month)', 'history(order, 20)', order.shop, "
         "order.line.sku, statement, coupons], redeem: [off20, last_one]")
SOURCES = {"hidden-desk": (KEY, ALL_RIGHTS, None, "daily: {points: 10}"),
           "mini": ("member-centre", "write", None, PUBLIC + OFFER),
           "both": ("both", "write", None, PUBLIC + OFFER + ", write: [view]"),
           "web": ("web", "write", None, PUBLIC + "write: [view]"),
           "slow": ("slow", "write", 10, PUBLIC + "show: [points]"),
           "stale": ("stale", "write", None, PUBLIC + "show: ['size + 1', points, size, remar, order, order.shoe, "
                     "metrics, 'history(gone)']")}


def give_secret(cluster):
    path = pathlib.Path(cluster.folder, "web.secret")
    path.touch(0o600)
    path.write_text(SECRET, encoding="ascii")


def token(who):
    """`who` is a member's number, or the claims."""
    return {"Oneid-Token": sign({"sub": who} if isinstance(who, str) else who)}


class MeTest(unittest.TestCase):
    """All that M1 must not see has the word "hidden"."""
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        c = cls.cluster = Cluster(nodes=1, shards=2, gateways=2, schema=SCHEMA, sources=SOURCES)
        cls.addClassCleanup(c.stop)
        give_secret(c)
        c.start()
        cls.api = Described(c.gateway_ports[0], "member-centre")
        m1 = {"ids": {"member": "M1", "openid": "hidden-openid"}, "source": "pos"}
        c.events([{**m1, "message_id": "hidden-id", "traits": {"name": "安娜", "remark": "hidden"},
                   "tags": ["hidden"], "source": "account:hidden",
                   "event": {"name": "order", "order_no": "T1", "amount": 1000}},
                  {**m1, "event": {"name": "note", "note_id": "1", "text": "hidden"}},
                  {"ids": {"member": "M2"}, "traits": {"name": "hidden"}, "counters": {"points": 9000}}])
        c.events([{**m1, "spend": {"points": 500}, "counters": {"hidden_risk": 1},
                   "event": {"name": "order", "order_no": "T2", "amount": 195, "shop": "s1", "guide": "hidden",
                             "memo": "hidden", "lines": [{"sku": "tea", "amount": 195, "hidden_cost": 9}]}}])
        for n in (5, -5):
            cls.api.post("/v1/people/adjust", {"key": "member:M1", "request_id": str(n), "reason": "goodwill",
                                               "ticket": "hidden-1", "counters": {"points": n}}, key=KEY)

    def me(self, who, **options):
        return self.api.get("/v1/me", headers=token(who), **options)

    def points(self, who):
        return self.me(who)["counters"]["points"]

    def give(self, points, **ids):
        self.cluster.events([{"ids": ids, "counters": {"points": points}}])

    def redeem(self, who, coupon="off20", request="r", key="member-centre", gateway=1):
        body = {"coupon": coupon, "request_id": request}
        answer = self.cluster.http("POST", "/v1/me/redeem", body, key, token(who), gateway).json
        return answer["error"]["code"] if "error" in answer else "duplicate" if answer["duplicate"] else "done"

    def test_a_member_gets_the_fields_of_show(self):
        me = self.me("M1")
        self.assertEqual((me["traits"], me["counters"], me["measures"]),
                         ({"name": "安娜"}, {"points": 695}, {"expiring(points, this_month)": 0}))
        self.assertEqual(set(me), set("one_id traits counters level measures history statement coupons".split()))
        order = me["history"]["order"]["items"][0]
        self.assertEqual([order[part] for part in ("key", "fields", "lines", "counters", "spend")],
                         ["T2", {"amount": 195, "shop": "s1"}, [{"sku": "tea", "amount": 195}], {"points": 195},
                          {"points": 500}])
        self.assertEqual({key for entry in me["statement"]["points"]["entries"] for key in entry},
                         {"day", "amount", "expired", "ts", "source", "reason"})
        self.assertNotIn("hidden", str(me))

    def test_only_a_short_token_of_one_person_reads(self):
        now = int(time.time())
        for claims in ({"sub": "M1", "iat": now, "exp": now + 86400}, {"ids": {"member": "M1"}},
                       {"sub": "M1", "ids": {"member": "M2"}}):
            self.assertEqual(self.points(claims), 695)
        for claims in ({"exp": now - 100}, {"exp": now + 25 * 3600}, {"iat": now - 86400}, {"aud": "web"},
                       {"sub": ["M1", "M2"]}, {"sub": "null"}, {"sub": ""}, {"sub": None},
                       *({"sub": None, "ids": ids} for ids in
                         ({"member": "M1", "openid": "o"}, {"device": "d"}, {"card": "1"}))):
            with self.subTest(claims):
                self.me({"sub": "M1", **claims}, status=401)
                self.assertEqual(self.redeem({"sub": "M1", **claims}), "bad_token")
        self.api.get("/v1/me", status=401)
        self.api.get("/v1/me", headers={"Oneid-Token": sign({"sub": "M1"}, "x" * 32)}, status=401)
        self.me("M1", key="", status=401)

    def test_the_caller_chooses_nothing(self):
        for path, body in (("?fields=phone", None), ("?key=member:M2", None), ("", {"fields": ["remark"]})):
            self.api.call("GET", "/v1/me" + path, body, 400, headers=token("M1"))
        for body in ({"key": "member:M2", "coupon": "off20", "request_id": "r"}, {"coupon": "off20"}, {},
                     {"coupon": "for_staff", "request_id": "r"}):
            self.api.post("/v1/me/redeem", body, status=400, headers=token("M1"))
        for key in ("web", KEY):
            self.me("M1", key=key, status=403)
        self.assertEqual({self.redeem("M1", key=key) for key in ("web", KEY, "stale")}, {"forbidden"})

    def test_no_route_shows_another_person_or_field(self):
        other = self.api.get("/v1/profiles/member:M2", key=KEY)
        public = self.api.operations_of("members", "sdks", "events", "checkout")
        for method, path in sorted(self.api.operations()):
            for key, who in (("member-centre", "M2"), ("both", "M1"), ("both", "M2")):
                url = re.sub(r"{\w+}", "x", path.replace("{key}", f"member:{who}"))
                event = {"message_id": "m", "ids": {"member": who}, "event": "view", "spend": {"points": 10**6}}
                call = {"type": "track", "userId": who, "event": "view"}
                for query, body in (("", None), ("", event), ("?fields=name,remark", event),
                                    ("", {"key": f"member:{who}"}), ("", {**call, "batch": [call]})):
                    with self.subTest(f"{method} {url}{query}", key=key, body=body):
                        answer = self.cluster.http(method, url + query, body, key, token("M1"))
                        is_of_member = path in ("/v1/me", "/v1/me/redeem", "/v1/me/rewards", "/v1/me/recommendations")
                        if is_of_member or (key == "both" and (method, path) in public):
                            self.assertLess(answer.status, 500)
                        elif answer.status not in (401, 403):  # then it is open to all
                            self.assertEqual(answer.body, self.cluster.http(method, url + query, body, None).body)
                            continue
                        self.assertNotRegex(answer.body.decode("latin-1"), rf"hidden|\b9000\b|{other['one_id']}")
        self.assertEqual(self.api.get("/v1/profiles/member:M2", key=KEY), other)

    def test_pages_of_any_origin_may_call_and_nothing_is_cached(self):
        origin = {"Origin": "https://h5.example"}
        for method, path in self.api.operations_of("members", "rewards"):
            asked = {**origin, "Access-Control-Request-Headers": "authorization,oneid-token"}
            allowed = self.cluster.http("OPTIONS", path, None, None, asked).headers
            self.assertEqual([allowed[f"Access-Control-Allow-{part}"] for part in ("Methods", "Headers")],
                             [method, "authorization,oneid-token"])
            for headers in (origin, {**origin, **token("M1")}):
                got = self.cluster.http(method, path, None, "member-centre", headers).headers
                self.assertEqual((got["Access-Control-Allow-Origin"], got["Cache-Control"]),
                                 (origin["Origin"], "no-store"))

    def test_a_request_counts_once_and_only_for_its_member(self):
        for member, points in (("poor", 499), ("R1", 1200), ("R2", 600)):
            self.give(points, member=member)
        self.assertEqual(self.redeem("poor"), "short")
        with ThreadPoolExecutor(6) as pool:
            answers = pool.map(lambda n: self.redeem("R1", gateway=1 + n % 2), range(6))
        self.assertEqual(sorted(answers), ["done"] + ["duplicate"] * 5)
        bought = self.api.post("/v1/me/redeem", {"coupon": "off20", "request_id": "r"}, headers=token("R2"))
        self.assertEqual(bought, {"one_id": self.me("R2")["one_id"], "duplicate": False})
        self.assertEqual([self.redeem(m, "last_one") for m in ("R1", "R2", "R1")], ["done", "sold_out", "duplicate"])
        self.assertEqual([self.points(m) for m in ("poor", "R1", "R2")], [499, 699, 100])
        self.assertEqual(self.me("R2")["coupons"], [{"name": "off20", "amount": 1}])

    def test_a_token_follows_a_merge_and_ends_with_an_erase(self):
        c, wechat = self.cluster, {"ids": {"openid": "o-e1"}}
        unknown = self.me("E1", status=404)
        self.assertEqual(self.redeem("E1"), "not_found")
        self.give(700, member="E1")
        self.give(600, openid="o-e1")
        self.assertEqual(self.redeem(wechat), "done")
        self.give(1, member="E1", openid="o-e1")
        self.assertEqual((self.redeem("E1"), self.points("E1"), self.points(wechat)), ("duplicate", 801, 801))
        c.ctl("erase", "member:E1", "--yes", *PATIENT)
        self.assertEqual((self.redeem("E1", request="new"), self.me("E1", status=404)), ("not_found", unknown))

    def test_equal_request_ids_of_two_people_outlive_their_merge(self):
        self.give(500, member="Q1")
        self.give(500, openid="o-q1")
        self.assertEqual([self.redeem(who) for who in ("Q1", {"ids": {"openid": "o-q1"}})], ["done", "done"])
        self.give(1, member="Q1", openid="o-q1")
        self.assertEqual((self.points("Q1"), self.me("Q1")["coupons"]), (1, [{"name": "off20", "amount": 2}]))

    def test_only_the_current_phone_opens_a_member(self):
        c, unknown = self.cluster, self.me("nobody-yet", status=404)
        old, new = ({"ids": {"phone": phone}} for phone in ("139 0001 0001", "13900010002"))
        self.give(800, member="P1", phone="13900010001")
        for claims, current in ((old, "13900010002"), (new, None)):
            self.assertEqual(self.points(claims), 800)
            c.events([{"ids": {"member": "P1"}, "current": {"phone": current}}])
            self.assertEqual((self.me(claims, status=404), self.redeem(claims)), (unknown, "not_found"))
        c.ctl("free", "phone:13900010001", "--yes", *PATIENT)
        self.give(3, member="P2", phone="13900010001")
        self.assertEqual((self.points(old), self.points("P1")), (3, 800))

    def test_a_field_that_does_not_fit_the_schema_fails_alone(self):
        c = self.cluster
        self.assertEqual(self.me("M1", key="stale")["measures"], {"size + 1": None})
        file = pathlib.Path(c.file)
        file.write_text(file.read_text("utf-8").replace("  - {name: size, type: number}\n", ""), "utf-8")
        refused = c.ctl("schema", "apply", "--yes", *PATIENT, check=False)
        self.assertEqual((refused.returncode, re.findall("The source 'stale' shows '(.*?)'", refused.stdout)),
                         (1, ["size + 1", "size"]))
        hidden = pathlib.Path(c.sources_file).rename(f"{c.sources_file}.away")  # as on a machine without a gateway
        c.ctl("schema", "apply", "--yes", *PATIENT)
        hidden.rename(c.sources_file)
        me = self.me("M1", key="stale")
        self.assertNotIn("remark", str(me))
        self.assertEqual({note["field"] for note in me.pop("failed_fields")},
                         {"size + 1", "size", "remar", "order", "order.shoe", "metrics", "history(gone)"})
        self.assertEqual(me, {"one_id": me["one_id"], "counters": {"points": 695}})
        notes = c.ctl("check", "--quick", *PATIENT).stderr
        self.assertEqual(re.findall(r"source (\w+): show: members do not get '(.*?)'", notes), [
            ("stale", name) for name in ("size + 1", "size", "remar", "order.shoe", "history(gone)")], notes)
        self.assertIn("did you mean 'remark'", notes)
        self.me("nobody-yet", key="stale", status=404)
        c.wait(lambda: "show: 'size + 1' is left out" in c.ctl("ignored", *PATIENT).stdout, "the field is listed")
        self.assertNotIn("no member has", c.ctl("ignored", *PATIENT).stdout)

    def test_one_caller_does_not_use_up_the_rate(self):
        def answers(method, path, headers):
            return [self.cluster.http(method, path, None, "slow", headers) for _ in range(40)]

        self.assertEqual({a.status for a in answers("GET", "/v1/me", {})}, {401})
        self.assertEqual({a.status for a in answers("POST", "/v1/events", {})}, {403})
        greedy = answers("GET", "/v1/me", token("M1"))
        self.me("M2", key="slow")
        self.assertEqual([a.status for a in greedy[:5]], [200] * 5)
        self.assertEqual({(a.status, a.json["error"]["message"][:11]) for a in greedy if a.status != 200},
                         {(429, "this member")})

    def test_a_reload_changes_the_offer_unless_it_has_a_mistake(self):
        c = self.cluster
        self.addCleanup(c.set_sources, SOURCES)
        with open(c.sources_file, "a", encoding="utf-8") as file:
            file.write(source_line("new", "new", "", None, PUBLIC + "show: [name]").replace(", may: []", ""))
        c.wait(lambda: c.http("GET", "/v1/me", None, "new", token("M1")).status == 200, "the source is read")
        for more, text in ((PUBLIC + "show: ['history(5)']", "an event in each history"),
                           ("show: [name]", "expected public: true and token_secret_file")):
            c.set_sources({**SOURCES, "new": ("new", "write", None, more)})
            c.wait(lambda text=text: text in c.log("gateway-1"), text)
            self.assertEqual(self.me("M1", key="new")["traits"], {"name": "安娜"})
        c.set_sources({**SOURCES, "new": ("new", "write", None, PUBLIC + "redeem: [off20]")})
        c.wait(lambda: c.http("GET", "/v1/me", None, "new", token("M1")).status == 403, "show has gone")

    def test_the_directory_refuses_the_source_whole(self):
        done = self.cluster.ctl("directory", "import", self.cluster.sources_file, *PATIENT, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("in the file of sources", done.stderr)

    def test_the_lines_of_the_mini_program(self):
        self.give(600, member="W1")
        code, = re.findall(r"```js\n(.*?)```", read("recipes/member-centre.md"), re.S)
        script = code.replace("https://crm.example", self.cluster.url()) + """
            const wx = {getStorageSync: () => process.argv[1], request: r =>
                fetch(r.url, {method: r.method, headers: r.header, body: JSON.stringify(r.data)})
                    .then(async a => r.success({statusCode: a.status, data: await a.json()}))};
            exports.redeem('off20', 'a').then(() => exports.redeem('off20', 'b'))
                .catch(async e => console.log(JSON.stringify([e.code, (await exports.me()).counters])));"""
        printed = subprocess.check_output(["node", "-e", script, sign({"sub": "W1"})], timeout=WAIT_S)
        self.assertEqual(json.loads(printed), ["short", {"points": 100}])


if __name__ == "__main__":
    unittest.main()
