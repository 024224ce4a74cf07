"""tests/integration/test_library.py runs this with a fresh cluster at $ONEID_ROUTER."""
import datetime
import os
import pathlib
import pickle
import re
import socket
import subprocess
import time
import traceback
import unittest
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import oneid
from oneid._ffi import DECLARATIONS, ffi


def mismatches(declarations):
    """Compiles the declarations after the headers, and returns the compiler's errors."""
    text = re.sub(r"(struct|enum) (\w+) \{", r"\1 py_\2 {", declarations).replace("ONEID_", "PY_ONEID_")
    facts = [f"(int){name} == (int)PY_{name}" for name in re.findall(r"ONEID_\w+", declarations)]
    for name in re.findall(r"struct (\w+) \{", declarations):
        facts.append(f"sizeof(struct {name}) == sizeof(struct py_{name})")
        for field, _ in ffi.typeof(f"struct {name}").fields:
            facts.append(f"offsetof(struct {name}, {field}) == offsetof(struct py_{name}, {field})")
            facts.append(f"__builtin_types_compatible_p(typeof(((struct {name} *)0)->{field}),"
                         f" typeof(((struct py_{name} *)0)->{field}))")
    headers = "".join(f"#include <oneid/{name}.h>\n"
                      for name in ("sidebar", "report", "segments", "imports", "consent", "automations", "people",
                                   "coupons", "coupon_kinds", "tables"))
    source = headers + text + "".join(f'_Static_assert({f}, "{f}");\n' for f in facts)
    include = pathlib.Path(__file__).resolve().parents[2] / "include"
    return subprocess.run(["gcc", "-fsyntax-only", f"-I{include}", "-xc", "-"], input=source, text=True,
                          capture_output=True, env={"PATH": os.environ["PATH"]}).stderr


class DeclarationsTest(unittest.TestCase):
    def test_they_match_the_headers(self):
        self.assertEqual(mismatches(DECLARATIONS), "")

    def test_a_difference_is_noticed(self):
        for old, new in (("*traits, *counters", "*counters, *traits"), ("double real", "int64_t real"),
                         ("ONEID_NULL = 1", "ONEID_NULL"), ("uint32_t deadline_ms)", "uint64_t deadline_ms)")):
            self.assertRegex(mismatches(DECLARATIONS.replace(old, new)), "assertion failed|conflicting types")


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(oneid.Client(os.environ["ONEID_ROUTER"], deadline_ms=60_000))

    def fails(self, code, call, *args, **options):
        with self.assertRaises(oneid.Error) as caught:
            call(*args, **options)
        self.assertEqual(caught.exception.code, code)
        return caught.exception

    def silent_router(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        return listener, oneid.Client(f"tcp://127.0.0.1:{listener.getsockname()[1]}")

    def earn(self, member, times=20):
        for i in range(1, times + 1):
            self.client.ingest(f"m{i}", {"member": member}, counters={"points": 1})
            self.assertEqual(self.client.get("member", member)["counters"], {"points": i})

    def test_a_kind_of_coupon_is_defined_listed_and_ended(self):
        c, definition = self.client, {"title": "马克杯", "gift": "mug", "valid": {"days": 7}, "claim": {"stock": 3}}
        self.fails("INVALID", c.define_coupon, "mug_kind", "title: t")
        made = c.define_coupon("mug_kind", definition)
        self.assertEqual(made, {"definition": definition, "serial": made["serial"], "fixed": False, "ended": False,
                                "taken": 0, "left": 3})
        c.end_coupon("mug_kind")
        self.fails("NOT_FOUND", c.end_coupon, "none")
        self.assertEqual((c.coupon_kinds()["mug_kind"], c.coupon_kinds("none")), ({**made, "ended": True}, {}))

    def test_an_automation_is_defined_and_only_its_source_records_steps(self):
        c, definition = self.client, {"when": "tag(new)", "steps": [{"name": "礼物", "tag": ["🎁"]}]}
        c.define_automation("欢迎", definition, dry_run=True)
        self.assertEqual(c.automations(), {})
        self.fails("INVALID", c.define_automation, "欢迎", "when: true")
        c.define_automation("欢迎", definition)
        self.fails("USAGE", c.pause_automation, "欢迎", "x" * 257)
        c.pause_automation("欢迎", "first")
        c.pause_automation("欢迎", "second")
        c.define_automation("欢迎", {**definition, "control": 5})
        found = c.automations()["欢迎"]
        self.assertEqual((found["paused"], found["reason"], found["definition"]["control"]), (True, "first", 5))
        c.resume_automation("欢迎")
        self.assertEqual(c.automations()["欢迎"], {**found, "paused": False, "reason": "", "begun": False})
        c.drop_automation("欢迎")

        step = {"one_id": c.ingest("s", {"member": "stepper"})["one_id"], "source": "automation", "name": "step",
                "fields": {"key": "a/b/ever", "outcome": "done"}}
        for other in ({"source": "shop"}, {"one_id": 0, "ids": {"member": "stepper"}}, {"fields": {"outcome": "done"}},
                      {"fields": {"key": "a/b/ever", "void": True}}):
            self.assertIn("is built in", str(self.fails("INVALID", c.ingest, "t", **{**step, **other})))
        for _ in range(2):
            c.ingest(None, **step)
        self.assertEqual(c.count("count(step, ever) = 1"), 1)

    def test_an_event_comes_back_as_a_profile(self):
        ts = int(time.time() - 60) * 1000
        traits = {"city": "上海", "likes": ["milk", "tea"]}
        sent = self.client.ingest("a", {"member": "ann", "openid": ["o1", "null"]}, source="shop", ts_ms=ts,
                                  traits={**traits, "birth": ""}, tags_add="vip", counters={"growth": 2**33},
                                  name="order", fields={"amount": 9.5})
        one_id = sent.pop("one_id")
        self.assertEqual(sent, {"duplicate": False, "ignored": 1, "refused": [("openid", "blocked")]})
        self.assertTrue(self.client.ingest("a", {"member": "ann"})["duplicate"])
        self.assertEqual(self.client.count("tag(vip)"), 1)
        times = {"first_ms": ts, "last_ms": ts}
        self.maxDiff = None
        self.assertEqual(self.client.get(one_id=one_id), {
            "one_id": one_id, "ids": {"member": ["ann"], "openid": ["o1"]}, "current": {}, "traits": traits,
            "counters": {"growth": 2**33}, "tags": ["vip"], "level": "black", "channels": {"shop": times},
            "metrics": {"order": {"count": 1, **times, "sums": {"amount": 9.5}, "last_fields": {"amount": 9.5}}}})

    def test_computed_traits(self):
        self.client.define_trait("spare", "growth * 0")
        self.assertEqual(self.client.computed_traits()["spare"], {"measure": "growth * 0", "type": "integer"})
        self.assertEqual(self.client.count("spare > 0"), 0)
        self.fails("SYNTAX", self.client.define_trait, "spare", "growth *")
        self.client.drop_trait("spare")
        self.fails("NOT_FOUND", self.client.drop_trait, "spare")

    def test_a_version_keeps_a_paid_spend(self):
        ids, sale = {"member": "debtor"}, {"order_no": "P1", "amount": 5}
        self.client.ingest(None, ids, name="sale", fields=sale, spends={"points": 7}, is_paid=True)
        self.client.ingest(None, ids, name="sale", fields={**sale, "amount": 6}, keeps=["spend"])
        self.assertEqual(self.client.get("member", "debtor")["counters"], {"points": -7})
        self.assertRaises(ValueError, self.client.ingest, None, ids, keeps="spends")

    def test_an_import_is_undone(self):
        client, phone = self.client, "13700000001"
        client.ingest("own", {"member": "kept"}, traits={"city": "Wuhan"}, counters={"points": 5})
        client.ingest("own", {"openid": "kept-too"})
        kept = client.get("member", "kept")
        begun = client.begin_import("长" * 100 + ".csv")
        client.ingest("row", {"member": "kept", "openid": "kept-too"}, traits={"city": "Xian"}, import_id=begun)
        for message_id, is_second in ("opening", False), ("again", True):
            self.assertEqual(client.ingest(message_id, {"member": "kept"}, counters={"points": 5}, import_id=begun,
                                           is_opening=True)["duplicate"], is_second)
        with self.assertRaisesRegex(oneid.Error, "set is_opening too"):
            client.ingest("added", {"member": "kept"}, counters={"points": 9}, adds_balance=True, is_backfill=True)
        with self.assertRaisesRegex(ValueError, "keeps"):
            client.ingest("keeps", {"member": "kept"}, keeps=["amount"])
        false = [client.ingest("row", {"member": f"false{i}", "openid": f"false{i}"}, name="order",
                               fields={"amount": 2.5}, counters={"points": 1}, import_id=begun)["one_id"]
                 for i in range(20)]
        client.ingest("row", {"member": "wrong", "phone": phone}, import_id=begun)
        self.assertEqual(client.ingest("own", {"member": "right", "phone": phone})["refused"], [("phone", "limit")])
        client.end_import(begun, 23)
        listed = client.imports()[0]
        self.assertEqual([listed[key] for key in ("id", "state", "rows", "file")],
                         [begun, "open", 23, "长" * 84 + ".csv"])
        preview = client.undo_preview(begun)
        self.assertEqual([preview[key] for key in ("people_gone", "people_parted", "events", "sums", "counters")],
                         [21, 1, {"order": 20}, {"order.amount": 50}, {"points": 20}])
        self.assertEqual([preview[key] for key in ("with_gifts", "gift_points", "with_exits")], [0, 0, 0])

        cursor = client.watch_fields("city", wait_ms=1)["cursor"]
        client.undo(begun)
        deadline = time.monotonic() + 60
        while client.undo_progress(begun)["state"] != "undone":
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)
        self.assertEqual(client.watch_fields("city", cursor)["transitions"][0]["cause"], "undo")
        self.fails("UNDONE", client.ingest, "late", {"member": "late"}, import_id=begun)
        self.fails("UNDONE", client.undo_preview, begun)
        self.fails("NOT_FOUND", client.undo, 5)
        self.assertEqual(client.get("member", "kept"), kept)
        self.assertEqual(client.get("openid", "kept-too")["ids"], {"openid": ["kept-too"]})
        self.assertEqual(client.get("phone", phone)["ids"]["member"], ["right"])
        for i, one_id in enumerate(false):  # the router's cache still has them
            self.assertEqual([client.get(one_id=one_id), client.get("member", f"false{i}")], [None, None])
            self.assertFalse(client.ingest("row", {"openid": f"false{i}"})["duplicate"])
            self.assertEqual(client.get("openid", f"false{i}")["ids"], {"openid": [f"false{i}"]})

    def test_removing_and_spending(self):
        ids = {"member": "bob"}
        self.client.ingest("a", ids, traits={"city": "Wuhan"}, tags_add=["x", "y"], counters={"points": 5})
        self.client.ingest("b", ids, traits={"city": None}, tags_remove=["x"], spends={"points": 3})
        self.fails("SHORT", self.client.ingest, "c", ids, spends={"points": 3})
        bob = self.client.get("member", "bob")
        self.assertEqual((bob["traits"], bob["tags"], bob["counters"]), ({}, ["y"], {"points": 2}))

    def test_errors(self):
        self.assertIsNone(self.client.get("member", "stranger"))
        error = self.fails("SYNTAX", self.client.count, "tag(")
        self.assertFalse(error.is_retryable)
        self.assertEqual(str(pickle.loads(pickle.dumps(error))), str(error))
        self.fails("USAGE", oneid.Client, [])
        self.fails("USAGE", self.client.ingest, "a", {})
        self.assertRaises(ValueError, oneid.Client, ["tcp://a:1", "tcp://b:1"], server_keys=["one"])
        self.assertRaises(ValueError, self.client.count, "tag(a)\0 and tag(b)")
        self.assertRaises(TypeError, self.client.get, "member", 7)
        self.assertRaises(TypeError, self.client.ingest, "a", {"member": "x"}, traits={"city": {}})
        self.assertRaises(OverflowError, self.client.ingest, "a", {"member": "x"}, counters={"points": 2**63})

    def test_dirty_values(self):
        ids = {"member": "dirty", "phone": None}
        self.assertRaisesRegex(TypeError, "bool", self.client.ingest, "a", ids, traits={"city": True})
        self.assertRaisesRegex(TypeError, "not bytes", self.client.ingest, "a", {"member": b"x"})
        self.assertRaisesRegex(TypeError, "not dict", self.client.ingest, "a", {"openid": {"id": "o1"}})
        self.assertRaisesRegex(TypeError, "not dict", self.client.ingest, "a", ids, tags_add={"vip": False})
        self.assertRaises(ValueError, self.client.ingest, "a", ids, traits={"city": "\ud83d"})
        self.fails("INVALID", self.client.ingest, "a", ids, name="sale", fields={"amount": float("nan")})
        self.fails("INVALID", self.client.ingest, "a", ids, traits={"city": "x" * 1025})
        self.fails("INVALID", self.client.ingest, "a", ids, traits={"nonsense": 1})
        sent = self.client.ingest("a", ids, traits={"city": float("nan")}, counters={"points": 1, "qty": float("nan")})
        self.assertEqual((sent["duplicate"], sent["ignored"]), (False, 2))
        self.assertEqual(self.client.get("member", "dirty")["counters"], {"points": 1})

    def test_values_of_a_database_driver(self):
        for member, birth in (("day", datetime.date(1993, 5, 1)), ("time", datetime.datetime(1993, 5, 1))):
            sent = self.client.ingest(None, {"member": member}, traits={"birth": birth}, name="sale",
                                      counters={"points": Decimal("120.00")},
                                      fields={"order_no": member, "amount": Decimal("99.10")})
            person = self.client.get("member", member)
            self.assertEqual((sent["ignored"], person["traits"], person["counters"]),
                             (0, {"birth": "1993-05-01"}, {"points": 120}))
        self.assertEqual(self.client.count("birth = 1993-05-01 and sum(sale.amount, 2d) = 99.1"), 2)
        self.fails("INVALID", self.client.ingest, "a", {"member": "day"}, name="sale",
                   fields={"amount": Decimal("NaN")})

    def test_a_retry_with_its_stamp_loses_to_a_later_event(self):
        ids = {"member": "cy"}
        with self.assertRaises(oneid.Error) as caught:
            self.silent_router()[1].ingest("a", ids, traits={"city": "Old"}, deadline_ms=20)
        self.assertTrue(caught.exception.is_retryable)
        self.client.ingest("b", ids, traits={"city": "New"})
        self.client.ingest("a", ids, traits={"city": "Old"}, stamp=caught.exception.stamp)
        self.assertEqual(self.client.get("member", "cy")["traits"], {"city": "New"})

    def test_versions_lines_and_refunds(self):
        def send(client=self.client, options=(), **fields):
            client.ingest(None, {"member": "dan"}, name="sale", fields={"order_no": "A", **fields}, ts_ms=ts,
                          **dict(options))

        def figures():
            metric = self.client.get("member", "dan")["metrics"].get("sale")
            return metric and (metric["count"], metric["sums"]["amount"])

        ts = int(time.time() - 60) * 1000
        with self.assertRaises(oneid.Error) as caught:
            send(self.silent_router()[1], {"deadline_ms": 20}, amount=1)
        send(options={"lines": [{"sku": "N1", "amount": 30}, {"sku": "N2", "amount": 12}]}, amount=42)
        send(options={"stamp": pickle.loads(pickle.dumps(caught.exception)).stamp}, amount=1)
        send(refund=1, amount=2)
        self.assertEqual(figures(), (1, 40))
        send(void=True)
        self.assertIsNone(figures())
        self.fails("INVALID", self.client.ingest, None, {"member": "dan"}, name="sale", fields={"amount": 1})

    def test_close_lets_a_running_call_end_and_frees_the_descriptors(self):
        before = os.listdir("/proc/self/fd")
        listener, client = self.silent_router()
        with listener, ThreadPoolExecutor() as pool:
            call = pool.submit(client.ping)
            with listener.accept()[0]:
                client.close()
                self.fails("USAGE", client.ping)
                self.assertTrue(call.exception().is_retryable)
        self.assertLessEqual(set(os.listdir("/proc/self/fd")), set(before))

    def test_threads_share_a_client(self):
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(self.earn, [f"thread-{i}" for i in range(8)]))

    def test_a_watch_tells_a_handover(self):
        batch = self.client.watch("joined")
        visitor = self.client.ingest("w1", {"openid": "visitor"})["one_id"]
        time.sleep(0.002)  # One-IDs of one millisecond have no order of age
        member = self.client.ingest("w2", {"member": "joiner"}, tags_add="joined")["one_id"]
        self.client.ingest("w3", {"member": "joiner", "openid": "visitor"})
        told = []
        while len(told) < 3:
            batch = self.client.watch("joined", batch["cursor"], ids="member", wait_ms=30_000)
            self.assertTrue(batch["transitions"])
            told += batch["transitions"]
        keys = "event", "one_id", "ids", "cause", "from_one_id", "to_one_id", "handover"
        self.assertCountEqual([[t[key] for key in keys] for t in told], [
            ["enter", member, {"member": ["joiner"]}, None, None, None, False],
            ["enter", visitor, {"member": ["joiner"]}, "merge", member, visitor, True],
            ["exit", member, {}, "merge", member, visitor, True]])
        self.fails("NOT_FOUND", self.client.watch, "nobody")

    def test_a_watch_on_fields_has_the_values(self):
        batch = self.client.watch_fields(["points", "level"])
        one_id = self.client.ingest("f1", {"member": "saver"}, counters={"points": 7})["one_id"]
        batch = self.client.watch_fields(["level", "points"], batch["cursor"], ids="member", wait_ms=30_000)
        change, = batch["transitions"]
        self.assertEqual([change[key] for key in ("event", "one_id", "values", "ids")],
                         ["changed", one_id, {"points": 7, "level": None}, {"member": ["saver"]}])
        self.fails("USAGE", self.client.watch_fields, [])

    def test_a_given_up_number_is_marked(self):
        self.client.ingest("g1", {"member": "mover", "mobile": "1"}, ts_ms=1_700_000_000_000)
        self.assertNotIn("given_up", self.client.get("member", "mover"))
        cursor = self.client.watch_fields("qty", wait_ms=1)["cursor"]
        self.client.ingest("g2", {"member": "mover"}, current={"mobile": None}, counters={"qty": 1})
        change, = self.client.watch_fields("qty", cursor, ids="mobile", wait_ms=30_000)["transitions"]
        self.assertEqual([told["given_up"] for told in (change, self.client.get("member", "mover"))], [["mobile"]] * 2)

    def earn_in_a_child(self, member):
        pid = os.fork()
        if pid == 0:
            try:
                self.earn(member, 3)
                self.client.close()
                os._exit(0)
            except BaseException:
                traceback.print_exc()
                os._exit(1)
        self.assertEqual(os.waitpid(pid, 0)[1], 0)

    def test_parent_and_child_go_on_after_a_fork(self):
        self.client.ping(deadline_ms=60_000)
        self.earn_in_a_child("child")
        self.earn("parent")

    @unittest.skipIf("libasan" in os.environ.get("LD_PRELOAD", ""), "a fork can leave ASan's allocator locked")
    def test_forks_while_threads_make_calls(self):
        with ThreadPoolExecutor(4) as pool:
            calls = pool.map(self.earn, [f"busy-{i}" for i in range(4)])
            for i in range(8):
                self.earn_in_a_child(f"child-{i}")
            list(calls)


if __name__ == "__main__":
    unittest.main()
