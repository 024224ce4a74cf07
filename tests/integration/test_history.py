"""A person's history through oneidctl, Python, the gateway and Segment's Profile API, and with restricted keys."""
import json
import subprocess
import time
import unittest
from urllib.parse import quote

import test_gateway_reads
import test_permissions
from harness import PATIENT, WAIT_S, ClusterTest
from marks import promise
from outsider import PYTHON, python_environment

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: customer, limit: 1}
  - {name: openid, limit: 20}
traits:
  - {name: points, type: counter, min: 0}
  - {name: growth, type: counter}
events:
  order:
    key: order_no
    history_days: 100
    fields: {order_no: text, amount: number, shop: enum, note: text}
    lines: {sku: enum, category: enum, qty: number, amount: number}
    metrics: [count, sum(amount)]
    keep_days: 100
  visit: {history_days: 10, fields: {shop: enum}, metrics: [count], keep_days: 100}
  view: {fields: {sku: enum}, metrics: [count], keep_days: 100}
currency: CNY
rates: {JPY: 0.05}
"""
DAY = 86400000
NOW = int(time.time()) * 1000
LINES = [{"sku": "N1", "category": "奶粉", "qty": 1, "amount": 300},
         {"sku": "D2", "category": "纸尿裤", "qty": 2, "amount": 120}]


def event(name, ts, ids=None, parts=None, **fields):
    return {"ids": ids or {"member": "ann"}, "ts": ts, **(parts or {}), "event": {"name": name, **fields}}


def order(key, ts, ids=None, parts=None, **fields):
    return event("order", ts, ids, parts, order_no=key, **fields)


def send(cluster, events):
    """Every message gets an id of its own."""
    cluster.events([{"message_id": f"m{time.monotonic_ns()}-{i}", **e} for i, e in enumerate(events)])


def pages_of(get):
    pages = [get("")]
    while pages[-1]["cursor"]:
        pages.append(get(pages[-1]["cursor"]))
    return pages


def names(page):
    return [item.get("key", item["event"]) for item in page["items"]]


@promise("orders")
class HistoryTest(ClusterTest):
    options = {"nodes": 1, "shards": 4, "schema": SCHEMA}

    def history(self, *args, key="member:ann"):
        return self.cluster.json("history", key, *args, *PATIENT)

    def refusal(self, *args):
        out = self.cluster.ctl("history", *args, check=False)
        self.assertEqual((out.returncode, out.stdout), (1, ""))
        return out.stderr

    def test_items_show_what_became_of_their_orders(self):
        ts = NOW - 5 * DAY
        send(self.cluster, [order("A1", ts, parts={"source": "天猫", "counters": {"points": 420}}, updated=ts + 1,
                                  amount=420, shop="旗舰店", note="ring twice", lines=LINES)])
        send(self.cluster, [
            order("A1", ts + DAY, refund="R1", lines=[{"sku": "D2", "qty": 1}]),
            order("A2", ts + 2, amount=9900, updated=ts + 3),
            order("A2", ts + 2, parts={"spend": {"points": 50}}, amount=1980, currency="JPY", updated=ts + 4),
            order("A3", ts + 5, amount=7, updated=ts + 6), order("A3", ts + 5, void=True, updated=ts + 7),
            order("A4", ts + 8, amount=8), order("A4", ts + 9, refund="R4"),
            order("A5", ts + 10, refund="R5", amount=3), event("visit", ts + 11, shop="s1"),
            event("view", ts + 12, sku="N1"), event("visit", NOW - 12 * DAY), order("old", NOW - 102 * DAY, amount=1)])
        page = self.history()
        self.assertEqual((names(page), page["cursor"], page["currency"]),
                         (["visit", "A5", "A4", "A3", "A2", "A1"], "", "CNY"))
        visit, awaited, refunded, void, corrected, first = page["items"]
        self.assertEqual(first, {
            "event": "order", "key": "A1", "ts": ts, "source": "天猫", "state": "stands", "corrected": False,
            "updated": ts + 1, "fields": {"order_no": "A1", "amount": 360, "shop": "旗舰店", "note": "ring twice"},
            "lines": [{**LINES[0], "paid": 300}, {**LINES[1], "qty": 1, "amount": 60, "paid": 60}],
            "counters": {"points": 360}, "spend": {}, "refunds": [{"id": "R1", "ts": ts + DAY, "amount": 60}]})
        self.assertEqual([corrected[k] for k in ("corrected", "updated", "spend", "converted")],
                         [True, ts + 4, {"points": 50}, {"from": "JPY", "rate": 0.05}])
        self.assertEqual(corrected["fields"], {"order_no": "A2", "amount": 99})
        self.assertEqual((void["state"], void["updated"], void["fields"]["amount"]), ("void", ts + 7, 7))
        self.assertEqual([(i["state"], i["refunds"][0]["amount"]) for i in (refunded, awaited)],
                         [("refunded", 8), ("awaited", 3)])
        self.assertEqual((visit["fields"], "updated" in visit), ({"shop": "s1"}, False))
        self.assertEqual(names(self.history("--event", "visit", "--stale", key=page["one_id"])), ["visit"])

        table = self.cluster.ctl("history", "member:ann").stdout
        self.assertRegex(table, r"Z  order  A1      360  stands    天猫\n +shop = 旗舰店, note = ring twice, points \+360\n")
        self.assertIn("  sku  category  paid  qty  amount\n" + " " * 24 + "N1   奶粉       300    1     300\n"
                      + " " * 24 + "D2   纸尿裤      60    1      60\n", table)
        self.assertRegex(table, r"refunded .*Z  60  \(R1\)")

        with open(self.cluster.file, "r+", encoding="utf-8") as f:
            text = f.read().replace(", note: text", "").replace("{history_days: 10, ", "{")
            f.seek(0)
            f.truncate()
            f.write(text)
        self.cluster.ctl("schema", "apply", "--yes")
        page = self.history()
        self.assertEqual(names(page)[0], "A5")
        self.assertEqual(list(page["items"][-1]["fields"]), ["order_no", "amount", "shop"])

    def test_a_refund_shows_its_updated_unless_that_is_a_sql_feeds_time_of_loading(self):
        ts, bea = NOW - 50 * DAY, {"member": "bea"}
        loaded = {"updated": NOW, "seq": 2000 * NOW + 14}  # as sent_rank_of_version makes them

        def refunds():
            return [(r["id"], r["ts"]) for r in self.history(key="member:bea")["items"][0]["refunds"]]

        send(self.cluster, [order("B1", ts + DAY, bea, refund="R1", amount=1, **loaded),
                            order("B1", ts + 60000, bea, refund="R2", amount=2, **loaded)])
        own = [("R2", ts + 60000), ("R1", ts + DAY)]
        self.assertEqual(refunds(), own)
        # The file's row repeats the time of payment, and the refund `total` has the time of the order's row.
        send(self.cluster, [order("B1", ts, bea, amount=100, **loaded),
                            order("B1", ts + 120000, bea, refund="file", amount=3, updated=ts + 5 * DAY, seq=2),
                            order("B1", ts, bea, refund="total", amount=9, **loaded)])
        self.assertEqual(refunds(), [*own, ("file", ts + 5 * DAY), ("total", NOW)])

    def test_a_cursor_outlives_equal_times_new_orders_and_a_merge(self):
        ts, other = NOW - DAY, {"openid": "o1"}
        send(self.cluster, [order(f"A{i}", ts - i // 25, amount=i + 1, lines=LINES) for i in range(50)]
             + [order(f"B{i}", ts - 1 - i % 2, other, amount=1) for i in range(30)] + [order("A49", ts - 1, other)])
        first = self.history()
        self.assertEqual(len(first["items"]), 20)
        send(self.cluster, [order("new", NOW, {"member": "ann", **other}, amount=1)])
        rest = pages_of(lambda c: self.history("--limit", "7", "--cursor", c or first["cursor"], key="openid:o1"))
        self.assertEqual([len(p["items"]) for p in rest], [7] * 8 + [4])
        whole = self.history("--all", "--limit", "9")
        self.assertEqual(names(whole), ["new"] + [name for p in [first, *rest] for name in names(p)])
        self.assertEqual(len(set(names(whole))), 81)
        times = [item["ts"] for item in whole["items"]]
        self.assertEqual(times, sorted(times, reverse=True))
        self.assertEqual(self.history("--limit", "81")["cursor"], "")

        self.cluster.ctl("unlink", "member:ann", "openid:o1", "--yes")
        self.assertCountEqual(names(self.history("--all", key="openid:o1")), ["A49"] + [f"B{i}" for i in range(30)])
        self.cluster.ctl("erase", "member:ann", "--yes")
        for key in ("member:ann", whole["one_id"]):
            self.assertIn("not found", self.refusal(key))

    def test_large_orders_make_short_pages(self):
        lines = [{"sku": f"{i:060}", "qty": 1, "amount": 2} for i in range(1500)]
        send(self.cluster, [order(f"A{i}", NOW - DAY - i, lines=lines) for i in range(3)])
        pages = pages_of(lambda c: self.history("--cursor", c))
        self.assertEqual([names(p) for p in pages], [["A0", "A1"], ["A2"]])
        self.assertEqual(pages[1]["items"][0]["lines"], [{**line, "paid": 2} for line in lines])

    def test_an_order_without_its_key_is_a_plain_event(self):
        send(self.cluster, [event("order", NOW - DAY, parts={"counters": {"points": 21}}, currency="JPY", lines=LINES)])
        item, = self.history()["items"]
        self.assertEqual((item.get("key"), item["fields"], item["counters"]), (None, {"amount": 21}, {"points": 21}))
        self.assertEqual([line["amount"] for line in item["lines"]], [15, 6])

    def test_mistakes_are_explained(self):
        send(self.cluster, [{"ids": {"member": "ann"}}])
        self.assertEqual(self.history()["items"], [])
        self.assertIn("no history", self.cluster.ctl("history", "member:ann").stdout)
        self.assertIn("not found", self.refusal("member:bob"))
        for option, value, text in (("--event", "ordre", "no such event"), ("--event", "view", "history_days"),
                                    ("--cursor", "20", "not of a history"), ("--limit", "1001", "at most 1000")):
            self.assertIn(text, self.refusal("member:ann", option, value))


class PythonTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA, "secure": False}

    def test_the_package_pages_through_a_history(self):
        ts = NOW - DAY
        parts = {"counters": {"points": 42}}
        send(self.cluster, [order("A1", ts, parts=parts, lines=LINES, currency="JPY", updated=ts),
                            order("A1", ts + 1, refund="R1", lines=[{"sku": "D2"}]), order("A2", ts + 2, void=True),
                            event("visit", ts + 3)])
        program = """if True:
            import json, sys, oneid
            client = oneid.Client(sys.argv[1], deadline_ms=60000)
            first = client.history("member", "ann", event="order", limit=1)
            rest = client.history(one_id=first["one_id"], event=["order", "visit"], cursor=first["cursor"])
            print(json.dumps([first, rest, client.history("member", "bob")]))"""
        out = subprocess.run([PYTHON, "-c", program, self.cluster.router_ends[0]], env=python_environment(),
                             capture_output=True, text=True, timeout=WAIT_S, check=False)
        self.assertEqual(out.returncode, 0, out.stderr)
        first, rest, stranger = json.loads(out.stdout)
        self.assertEqual((first["items"][0]["state"], rest["cursor"], rest["currency"], stranger),
                         ("void", "", "CNY", None))
        self.assertEqual(rest["items"], [{
            "event": "order", "key": "A1", "ts_ms": ts, "source": "", "state": "stands", "corrected": False,
            "updated_ms": ts, "fields": {"order_no": "A1", "amount": 15},
            "lines": [{**LINES[0], "amount": 15, "paid": 15}],
            "counters": {"points": 30}, "spends": {}, "refunds": [{"id": "R1", "ts_ms": ts + 1, "amount": 6}],
            "converted": {"from": "JPY", "rate": 0.05}}])


class RestrictedTest(test_permissions.KeyedTest):
    options = {"nodes": 1, "shards": 2, "schema": SCHEMA}

    def test_a_key_gets_full_pages_of_what_it_may_see_and_is_audited(self):
        parts = {"source": "clinic", "counters": {"points": 5, "growth": 6}}
        send(self.cluster, [order(f"A{i}", NOW - DAY - 2 * i, parts=parts, amount=9, lines=LINES) for i in range(4)]
             + [event("visit", NOW - DAY - 2 * i - 1, shop="ward") for i in range(4)]
             + [order("A0", NOW, refund="receipt-1", amount=0.5)])
        self.key("guide", "reader", "--fields", "order,points")
        pages = pages_of(lambda c: self.ask("guide", "history", "member:ann", "--limit", "2", "--cursor", c))
        self.assertEqual([names(p) for p in pages], [["A0", "A1"], ["A2", "A3"]])
        lines = [{**LINES[0], "paid": 6.43}, {**LINES[1], "paid": 2.57}]
        self.assertEqual([pages[0]["items"][1][k] for k in ("counters", "lines")], [{"points": 5}, lines])
        for secret in ("clinic", "ward", "growth", "receipt-1"):
            self.assertIn(secret, json.dumps(self.ask("admin", "history", "member:ann")))
            self.assertNotIn(secret, json.dumps(pages))
        self.refused(self.as_key("guide", "history", "member:ann", "--event", "visit"), "may not see 'visit'")
        self.refused(self.as_key("guide", "history", "member:bob"), "not found")
        self.cluster.terminate("router-1")
        lines = self.audit("guide", "reads")
        self.assertEqual({name for line in lines for name in line["requests"]}, {"history"})
        for figure, least in (("people", 2), ("not_found", 1), ("denied", 1)):  # more if the client has asked again
            self.assertGreaterEqual(sum(line[figure] for line in lines), least)


class GatewayTest(unittest.TestCase):
    def setUp(self):
        self.cluster, self.api = test_gateway_reads.start(self, schema=SCHEMA)
        self.ts = ts = NOW - DAY
        send(self.cluster, [order(f"A{i}", ts - 2 * i, parts={"source": "pos"}, lines=LINES) for i in range(4)]
             + [order("A1", ts, refund="R1", amount=20), order("A2", ts, void=True),
                order("A3", ts - 6, amount=20, currency="JPY", updated=NOW + 60000),
                event("view", ts - 3, sku="N1"), event("view", ts - 9), event("visit", NOW - 12 * DAY, shop="s1")])

    def test_the_history_is_that_of_oneidctl(self):
        url = "/v1/profiles/member:ann/history"
        self.assertEqual(self.api.get(url), self.cluster.json("history", "member:ann"))
        pages = pages_of(lambda c: self.api.get(f"{url}?event=order,visit&limit=3&cursor={c}"))
        self.assertEqual([names(p) for p in pages], [["A0", "A1", "A2"], ["A3"]])
        for query in ("event=view", "event=nope", "cursor=1", "limit=1001", "fields=a"):
            self.api.get(f"{url}?{query}", status=400)
        self.api.get("/v1/profiles/member:bob/history", status=404)

    def test_segments_events_have_the_history_and_the_last_of_other_events(self):
        def shown(query):
            found, url = [], f"{test_gateway_reads.PROFILES}/member:ann/events?{query}"
            while url:
                page = self.api.get(url)
                self.assertLessEqual(len(page["data"]), page["cursor"]["limit"])
                found += page["data"]
                url = page["cursor"]["url"].removeprefix(f"http://127.0.0.1:{self.api.port}")
            return found

        def keys(query):
            return [e["properties"].get("order_no", e["event"]) for e in shown(query)]

        for query in ("", "limit=1", "limit=2"):
            self.assertEqual(keys(query), ["A0", "A1", "view", "A2", "A3", "visit"])
        self.assertEqual(keys("limit=3&include=" + quote("Order Completed,Nothing Known")), ["A0", "A1", "A2", "A3"])
        self.assertEqual(keys("exclude=" + quote("Order Completed")), ["view", "visit"])
        self.assertEqual(keys("include=nope"), [])
        first, _, view, void, *_ = shown("")
        self.assertEqual((first["source_id"], first["state"], void["state"]), ("pos", "stands", "void"))
        products = [{**line, "paid": line["amount"]} for line in LINES]
        self.assertEqual((first["properties"]["products"], view["properties"]), (products, {"sku": "N1"}))
        self.api.get(f"{test_gateway_reads.PROFILES}/member:ann/events?next=x", status=400)
        self.api.post("/v1/identify", {"userId": "u7"})
        ids = self.api.get(f"{test_gateway_reads.PROFILES}/user_id:u7/external_ids?include=user_id")["data"]
        self.assertEqual([i["id"] for i in ids], ["u7"])
