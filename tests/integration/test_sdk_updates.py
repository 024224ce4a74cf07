"""Nothing stale wins, and values can change: through the real SDKs of tests/sdks, and by hand."""
import datetime
import json
import os
import subprocess
import time
import unittest

from harness import KEY, WAIT_S
from test_sdks import FORM, MODULES, ROOT, SLOW_KEY, SdkTest, form, order

SEGMENT, RUDDERSTACK, SENSORS = "@segment/analytics-node", "@rudderstack/rudder-sdk-node", "sa-sdk-node"
NODE = {**os.environ, "NODE_PATH": MODULES, "no_proxy": "127.0.0.1", "TZ": "Asia/Shanghai"}
HOUR_MS = 3600000


def in_hours(hours):
    return int(time.time() * 1000 + hours * HOUR_MS)


def iso(ms):
    return datetime.datetime.fromtimestamp(ms / 1000, datetime.timezone.utc).isoformat(timespec="milliseconds")


def identify(user, timestamp=None, **traits):
    return {"type": "identify", "userId": user, "traits": traits, "timestamp": timestamp}


class UpdateTest(SdkTest):
    def traits(self, key):
        return self.get(key)["traits"]


class ByHandTest(UpdateTest):
    def batch(self, calls, **more):
        self.ok(self.segment("/v1/batch", {"batch": calls, **more}, **{"X-Strict-Mode": "1"}))

    def test_every_reader_shows_what_is_current(self):
        c = self.cluster
        self.batch([identify("u", iso(in_hours(-9)), email="a@example.org", interests=["母婴", "tea;milk"]),
                    identify("u", email="z@example.org", interests=["tea;milk", "咖啡"])])
        export = "export", "true", "--fields", "interests", "--ids", "email"
        row = json.loads(c.ctl(*export).stdout)
        self.assertEqual((row["interests"], row["current"]), (["tea;milk", "咖啡"], {"email": "z@example.org"}))
        self.assertIn(',"tea\\;milk;咖啡","z@example.org;a@example.org"', c.ctl(*export, "--format", "csv").stdout)
        self.assertIn("z@example.org (current)", c.ctl("get", "user:u").stdout)
        c.set_sources({"tests": (KEY, "write, read")})
        self.restart_gateway()
        person = "/v1/spaces/s/collections/users/profiles/user:u"
        self.assertEqual(c.http("GET", f"{person}/traits").json["traits"], {"interests": ["tea;milk", "咖啡"]})
        self.assertEqual([i["id"] for i in c.http("GET", f"{person}/external_ids").json["data"]],
                         ["z@example.org", "a@example.org", "u"])

    def restart_gateway(self):
        self.cluster.kill("gateway-1")
        self.cluster.start_gateway(1)
        self.cluster.wait_gateway(1)

    def test_equal_records_of_the_python_sdk_each_count_once(self):
        common = {"distinct_id": "u", "time": in_hours(0)}
        records = [{**common, "type": "profile_increment", "properties": {"points": 10}}] * 10
        records += [{**common, "type": "track", "event": "PayOrder", "properties": {"order_amount": 99}}] * 10
        counts = [self.ok(self.sensors(sent)).json["accepted"] for sent in (records[:1], records, records)]
        self.assertEqual(counts, [1, 19, 0])
        self.assertEqual((self.get("anon:u")["counters"], self.orders("anon:u")), ({"points": 100}, (10, 990)))

    def test_the_later_change_of_an_order_in_one_millisecond_wins(self):
        at = iso(in_hours(0))
        for user, totals in (("up", [1, 2, 3]), ("down", [3, 2, 1])):
            self.batch([order(user, f"m{n}", event="Order Updated", timestamp=at,
                              properties={"order_id": "A", "total": n}) for n in totals])
            self.assertEqual(self.orders(f"user:{user}"), (1, totals[-1]))

    def test_retries_from_a_clock_that_is_ahead_overtake_nothing(self):
        ahead = in_hours(20)
        common = {"login_id": "u", "time": ahead}
        records = [{**common, "type": "profile_set", "properties": {"city": "北京"}},
                   {**common, "type": "track", "event": "order", "properties": {"order_id": "A", "amount": 100}},
                   {**common, "type": "track", "event": "PayOrder", "properties": {"order_amount": 1}}]
        self.assertEqual(self.ok(self.sensors(records)).json["accepted"], 3)
        self.batch([identify("u", city="成都"),
                    order("u", "m", event="Order Updated", properties={"order_id": "A", "total": 80})])
        self.restart_gateway()
        for flushed in ({}, {"_flush_time": ahead + 5}):
            self.assertEqual(self.ok(self.sensors([{**r, **flushed} for r in records])).json["duplicates"], 3)
        self.assertEqual((self.traits("user:u"), self.orders("user:u")), ({"city": "成都"}, (2, 81)))

    def test_a_call_that_was_taken_with_its_own_time_stays_a_duplicate(self):
        calls = [order("u", "m1", timestamp=iso(in_hours(20)), properties={"order_id": "A", "total": 5})]
        self.cluster.json("import", "-", data=json.dumps(calls[0]))  # uncorrected, as by earlier gateways
        self.batch(calls)
        self.assertEqual(self.cluster.stats()["events"], 1)

    def test_clocks_that_are_ahead(self):
        for user, sent in (("throughout", 336), ("mended", 0), ("minutes", 0.05)):
            self.batch([order(user, "m", timestamp=iso(in_hours(sent or 336)))], sentAt=iso(in_hours(sent)))
            self.assertEqual(self.orders(f"user:{user}"), (1, 10))
            self.assertLessEqual(self.get(f"user:{user}")["metrics"]["order"]["last"], in_hours(0))

    def test_only_senders_that_read_the_status_get_503(self):
        record = [{"type": "profile_set", "distinct_id": "d"}]
        self.ok(self.sensors(record * 300, SLOW_KEY))  # minutes of that source's rate
        for headers in ({"Content-Type": "application/json"}, {}, {**FORM, "User-Agent": "Mozilla/5.0 jdapp"},
                        {**FORM, "User-Agent": "okhttp/3.12"}):
            self.assertRaises(ConnectionError, self.sensors, record, SLOW_KEY, headers)
        self.assertEqual(self.sensors(record, SLOW_KEY, {**FORM, "User-Agent": "Dalvik/2.1.0"}).status, 503)

    def test_debug_says_what_is_wrong(self):
        def debug(record, dry_run, n=1):
            answer = self.request("POST", f"/debug?token={KEY}", form([record] * n), {**FORM, "Dry-Run": dry_run})
            return answer.status, answer.json

        good = {"type": "profile_set", "distinct_id": "d", "properties": {"city": "武汉"}}
        self.assertEqual(debug(good, "true"), (200, {}))
        self.assertEqual(debug({**good, "properties": {"shoe": 1}}, "true"),
                         (200, {"ignored": ["traits: unknown trait 'shoe'"]}))
        self.assertEqual((debug({"type": "track"}, "true")[0], debug(good, "true", 101)[0]), (400, 400))
        self.assertEqual(self.cluster.count("true"), 0)
        self.assertIn("seconds", debug({**good, "time": in_hours(0) // 1000}, "false")[1]["error"]["message"])


@unittest.skipUnless(os.path.isdir(MODULES), "the SDKs are not installed: tools/packages test")
class RealSdkUpdateTest(UpdateTest):
    def send(self, package, calls, *more, **environment):
        subprocess.run(["node", os.path.join(ROOT, "tests/sdks/track.js"), package, self.url, KEY, *more], check=True,
                       input=json.dumps(calls).encode(), timeout=WAIT_S, env={**NODE, **environment})

    def check_identify(self, package):
        cached = {"city": "北京", "name": "顾小满", "phone": "13900360001"}
        both = ["母婴", "咖啡"]
        phones = [identify("back", in_hours(-n), phone=f"1390041000{1 + n % 2}") for n in (4, 3, 2)]
        self.send(package, [
            identify("cached", **cached), identify("cached", city="成都", name=None),
            {"type": "screen", "userId": "cached", "name": "Home", "context": {"traits": cached}},
            *(identify(user, interests=v) for user, last in (("one", ["咖啡"]), ("zero", []), ("off", None))
              for v in (both, last)),
            identify("moved", in_hours(-9), email="a@example.org"), identify("moved", email="z@example.org"),
            identify("cleared", in_hours(-9), email="c@example.org"), identify("cleared", email=None), *phones,
            *(identify(f"w{i}", city=city) for i, city in enumerate(["温州", "温州 ", " 温州", "温州\u3000"])),
            identify("born", birthday={"$date": [1993, 4, 1]}),
            identify("ahead", in_hours(20), city="北京")])
        self.ok(self.segment("/v1/identify", identify("ahead", iso(in_hours(0)), city="成都")))
        self.assertEqual([self.traits("user:cached"), self.traits("user:ahead")], [{"city": "成都"}] * 2)
        self.assertEqual([self.traits(f"user:{user}") for user in ("one", "zero", "off")],
                         [{"interests": ["咖啡"]}, {}, {}])
        self.assertEqual([self.cluster.count(e) for e in ("interests = 母婴", "city = 温州")], [0, 4])
        self.assertEqual([self.get(f"user:{user}").get("current", {}) for user in ("moved", "cleared", "back")],
                         [{"email": "z@example.org"}, {}, {"phone": "+8613900410001"}])
        self.assertEqual(self.traits("user:born"), {"birth": "1993-05-01"})
        self.assertEqual(self.ignored(), {"event: unknown event 'screen'"})

    def test_segment(self):
        self.check_identify(SEGMENT)

    def test_rudderstack(self):
        self.check_identify(RUDDERSTACK)

    def test_sensors(self):
        steps = {"set": [("profileSet", {"interests": ["c"]}), ("profileAppend", {"interests": ["d"]})],
                 "zero": [("profileSet", {"interests": []})], "off": [("profileUnset", ["interests"])],
                 "born": [("profileSet", {"birthday": {"$date": [1993, 4, 1]}})]}
        self.send(SENSORS, [{"type": kind, "userId": user, "properties": properties} for user, own in steps.items()
                            for kind, properties in [("profileSet", {"interests": ["a", "b"]}), *own]])
        self.assertEqual([self.traits(f"anon:{user}") for user in steps],
                         [{"interests": ["c", "d"]}, {}, {}, {"interests": ["a", "b"], "birth": "1993-05-01"}])
        for mode, people in (("dryRun", 0), ("debug", 1)):
            self.send(SENSORS, [{"type": "profileSet", "userId": "d", "properties": {"city": "x"}}], SENSORS_MODE=mode)
            self.assertEqual(self.cluster.count("city = x"), people)

    def test_the_later_of_two_calls_in_one_millisecond_wins(self):
        at = in_hours(0)
        self.send(SEGMENT, [identify(f"u{i}", at, city=city) for i in range(50) for city in ("z", "a")])
        self.send(SEGMENT, [identify("u0", at, city="b")])
        self.assertEqual([self.cluster.count(f"city = {city}") for city in "abz"], [49, 1, 0])

    @unittest.skipUnless(os.path.isdir(os.path.join(MODULES, "jsdom")), "jsdom is missing: tools/packages test")
    def test_rudderstack_in_a_page(self):
        c = self.cluster
        for user in ("xhr", "beacon"):
            with subprocess.Popen(["node", os.path.join(ROOT, "tests/sdks/page.js"), self.url, KEY, user],
                                  stdin=subprocess.PIPE, text=True, env=NODE) as page:
                print(json.dumps(["identify", user, {"name": user, "city": "上海"}]), file=page.stdin, flush=True)
                c.wait(lambda user=user: c.count(f"name = {user}") == 1, "the page has identified its user")
                c.events([{"ids": {"user": user}, "traits": {"city": "杭州"}}])
                print(json.dumps(["track", "Product Viewed"]), file=page.stdin, flush=True)
                c.wait(lambda user=user: "view" in self.get(f"user:{user}")["metrics"], "the view counts")
            self.assertEqual(self.traits(f"user:{user}")["city"], "杭州")
