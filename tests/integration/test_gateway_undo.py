"""The list of imports and their undo over HTTP (docs/reference/routes.md#undoing-an-import)."""
import json
import os
import unittest
from datetime import datetime, timedelta

import test_releases
from browser import add_account, session_headers
from clocked import ClockedCluster
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster, ClusterTest
from marks import unsanitized
from test_gateway_imports import DAY, SCHEMA, TYPE, form, of_kind

SOURCES = {"test": (KEY, ALL_RIGHTS), "old": ("old", ALL_RIGHTS.replace(", undo", "")), "slow": ("slow", "import", 20),
           "leaving": ("leaving", "import", 20),
           "till": ("till", ALL_RIGHTS, None, "fields: [city], write: [member, points]")}
MAPPING = "event: order\ncolumns: {no: field order_no, card: id member, at: time, paid: field amount, gain: add points}"
GAINS = "columns: {card: id member, gain: add points}\naccept: {no_key: yes}"


def orders(*rows):
    return "no,card,at,paid,gain\n" + "".join(f"{no},{card},{DAY} 10:00:00,{paid},5\n" for no, card, paid in rows)


def gains(prefix, n):
    return "card,gain\n" + "".join(f"{prefix}{i},7\n" for i in range(n))


def named(name, **fields):
    return form(**fields).replace(b"a; name=b", name)


class UndoTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, schema=SCHEMA, gateways=1, sources=SOURCES,
                              gateway_options="console: true", sections="accounts: ./accounts.yml")
        cls.addClassCleanup(cls.cluster.stop)
        add_account(cls.cluster, "anna", "admin")
        add_account(cls.cluster, "ben", "analyst")
        add_account(cls.cluster, "cleo", "admin", "--mask", "birth")
        cls.cluster.start()

    def setUp(self):
        self.api = Described(self.cluster.gateway_ports[0], KEY)

    def send(self, file, mapping, key=KEY, name=b"a.csv", headers=None, **fields):
        """The import of the first line, which is also that of the last."""
        lines = self.api.post("/v1/imports", named(name, file=file, mapping=mapping, **fields), key=key,
                              headers={**TYPE, **(headers or {})})
        self.assertTrue(lines[-1]["summary"]["complete"], lines)
        self.assertEqual(lines[0]["begun"]["import"], lines[-1]["summary"]["import"])
        return lines[0]["begun"]["import"]

    def entry(self, import_id):
        return self.api.get(f"/v1/imports/{import_id}")["import"]

    def undo(self, import_id, **options):
        answer = self.api.post(f"/v1/imports/{import_id}/undo", None, **options)
        self.assertIn(answer["import"]["state"], ("undoing", "undone"))
        self.cluster.wait(lambda: self.entry(import_id)["state"] == "undone", "the undo is over")

    def test_an_import_is_listed_previewed_and_undone(self):
        self.assertIsNone(self.send(orders(("A1", "a1", 100)), MAPPING, undo="false"))
        before = self.cluster.json("get", "member:a1")
        name = "<b>订单; 1.csv"
        begun = self.send(orders(("A2", "a1", 30.5), ("A3", "a2", 20)), MAPPING, "old", name.encode())
        listed = self.api.get("/v1/imports")
        self.assertEqual(listed, self.cluster.json("imports"))
        newest = listed["imports"][0]
        self.assertEqual(newest, {**begun, "began": newest["began"], "state": "open", "sender": "old", "file": name,
                                  "rows": 2, "complete": True, "undone": None, "undone_by": None})
        path = f"/v1/imports/{begun['id']}/undo"
        preview = self.api.get(path)[-1]["preview"]
        self.assertEqual([preview[key] for key in ("people", "people_gone", "identities", "events", "counters")],
                         [2, 1, 1, [{"event": "order", "count": 2, "sums": {"amount": 50.5}}], {"points": 10}])
        self.assertEqual(preview, self.cluster.json("import", "undo", begun["id"], "--preview")["preview"])

        for method in ("GET", "POST"):
            for key in ("old", "till"):
                self.api.call(method, path, key=key, status=403)
            for wrong in ("7", "0", "x", "4294967296"):
                self.api.call(method, f"/v1/imports/{wrong}/undo", status=404)
            self.api.call(method, path + "?preview=true", status=400)
        self.api.post(path, {"preview": True}, status=400)
        self.api.get("/v1/imports", key="old", status=403)
        self.assertEqual(self.entry(begun["id"]), newest)

        self.undo(begun["id"])
        self.assertEqual(self.cluster.json("get", "member:a1"), before)
        self.api.get("/v1/profiles/member:a2", status=404)
        self.undo(begun["id"])
        self.assertEqual(self.api.get(path, status=410)["error"]["code"], "undone")
        self.assertEqual(self.api.operations_of("undo"), self.api.succeeded & self.api.operations_of("undo"))

    def test_only_a_file_that_is_sent_is_listed_under_any_name(self):
        before = self.api.get("/v1/imports")
        stopped = form(file="no,card,at,paid,gain\n" + f"B1,b1,{DAY} 10:00:00,-5,0\n",
                       mapping=MAPPING + "\nreconcile: true")
        self.assertEqual(self.api.post("/v1/imports", stopped, headers=TYPE, status=400)["error"]["code"],
                         "unreconciled")
        self.api.post("/v1/imports", form(file=gains("b", 1), mapping=GAINS, undo="no"), headers=TYPE, status=400)
        self.assertEqual(self.api.get("/v1/imports"), before)
        for sent, listed in ((b"", ""), ("会.csv".encode("gbk"), "??.csv"), ("会".encode() * 900, "会" * 85)):
            self.assertEqual(self.entry(self.send(gains("b", 1), GAINS, "till", sent)["id"])["file"], listed)
        self.send(gains("b", 1), GAINS)
        self.assertEqual([entry["sender"] for entry in self.api.get("/v1/imports", key="till")["imports"]],
                         ["till"] * 3)

    def test_an_undo_ends_a_running_import_and_a_client_that_leaves_ends_its_own(self):
        def begin(prefix, key):
            answer = self.api.open("POST", "/v1/imports", form(file=gains(prefix, 9000), mapping=GAINS), key, TYPE)
            import_id = json.loads(answer.readline())["begun"]["import"]["id"]
            while json.loads(answer.readline())["progress"]["rows"] == 0:
                pass
            return answer, import_id

        answer, import_id = begin("c", "slow")
        with answer:
            self.assertIsNone(self.entry(import_id)["rows"])
            self.undo(import_id)
            lines = [json.loads(line) for line in answer]
        self.assertEqual([(error["code"], error["settled"]) for error in of_kind(lines, "error")], [("undone", 0)])
        self.assertFalse(lines[-1]["summary"]["complete"])
        self.api.get("/v1/profiles/member:c0", status=404)

        answer, import_id = begin("d", "leaving")
        answer.close()
        self.cluster.wait(lambda: self.entry(import_id)["complete"] is False, "the list has its end")
        preview = self.api.get(f"/v1/imports/{import_id}/undo")[-1]["preview"]
        self.assertEqual(preview["people_gone"], self.entry(import_id)["rows"])

    def test_accounts_need_the_right_and_their_origin_and_are_audited(self):
        anna, ben, cleo = (session_headers(self.cluster, name) for name in ("anna", "ben", "cleo"))
        import_id = self.send(gains("f", 2), GAINS, "", headers=cleo)["id"]
        path = f"/v1/imports/{import_id}/undo"
        for headers in (ben, cleo, {**anna, "Origin": "http://shop.example"}):
            for method in ("GET", "POST"):
                self.api.call(method, path, key="", headers=headers, status=403)
        self.api.post(path, None, key="", headers={"Cookie": anna["Cookie"]}, status=401)
        self.assertEqual(self.entry(import_id)["state"], "open")
        self.undo(import_id, key="", headers=anna)
        entry = self.entry(import_id)
        self.assertEqual((entry["sender"], entry["undone_by"]), ("account:cleo", "account:anna"))
        with open(os.path.join(self.cluster.folder, "data", "router-1.audit.jsonl"), encoding="utf-8") as f:
            lines = [line for line in map(json.loads, f) if line.get("import") == import_id]
        self.assertEqual({(line["action"], line["source"]) for line in lines},
                         {("import_begin", "account:cleo"), ("import_end", "account:cleo"),
                          ("undo_preview", "account:anna"), ("undo", "account:anna")})  # it looks for opt-outs first


class WriterGatewayTest(ClusterTest):
    options = {"nodes": 1, "shards": 1, "schema": SCHEMA, "gateways": 1, "sources": SOURCES, "secure": True,
               "gateway_role": "writer"}

    def test_it_imports_and_lists_but_cannot_undo(self):
        api = Described(self.cluster.gateway_ports[0], KEY)
        summary = api.post("/v1/imports", form(file=gains("m", 2), mapping=GAINS), key="till", headers=TYPE)[-1]
        path = f"/v1/imports/{summary['summary']['import']['id']}/undo"
        for method in ("GET", "POST"):
            self.assertIn("role admin", api.call(method, path, status=403).body["error"]["message"])
        self.assertEqual([(entry["sender"], entry["rows"], entry["state"])
                          for entry in api.get("/v1/imports")["imports"]], [("till", 2, "open")])


@unsanitized
@test_releases.needs_clock
class ClosedTest(unittest.TestCase):
    def test_an_import_closes_after_its_last_day(self):
        began = datetime(2026, 3, 2, 12)
        c = ClockedCluster(began, nodes=1, shards=2, schema=SCHEMA, gateways=1, sources=SOURCES)
        self.addCleanup(c.stop)
        c.start()
        api = Described(c.gateway_ports[0], KEY)
        begun = api.post("/v1/imports", form(file=gains("m", 2), mapping=GAINS), headers=TYPE)[0]["begun"]["import"]
        self.assertEqual(begun["undo_until"], "2026-03-09")
        c.set_clock(began + timedelta(days=8))
        c.wait(lambda: c.json("imports", *PATIENT)["imports"][0]["state"] == "closed", "the import is closed")
        for method in ("GET", "POST"):
            answer = api.call(method, f"/v1/imports/{begun['id']}/undo", status=410)
            self.assertEqual(answer.body["error"]["code"], "too_old")
        self.assertIn("is closed", c.ctl("import", "undo", begun["id"], "--yes", check=False).stderr)
        self.assertEqual(c.count("points = 7"), 2)


if __name__ == "__main__":
    unittest.main()
