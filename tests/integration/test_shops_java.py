"""The requests with which generated Java clients and Schemathesis have found faults (tests/clients)."""
import unittest

from browser import add_account, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster
from test_sdks import shipped_schema


class GeneratedRequestTest(unittest.TestCase):
    """A generated client sends each list or map that the program has not set as an empty one."""

    @classmethod
    def setUpClass(cls):
        c = cls.cluster = Cluster(nodes=1, shards=1, gateways=1, schema=shipped_schema(),
                                  sources={"shop": (KEY, ALL_RIGHTS)}, gateway_options="console: true",
                                  sections="accounts: ./accounts.yml")
        cls.addClassCleanup(c.stop)
        add_account(c, "root", "admin")
        c.start().events([{"ids": {"member": "m"}}])
        cls.api = Described(c.gateway_ports[0], KEY)

    def test_an_event_by_one_id_may_have_empty_parts(self):
        event = {"message_id": "1", "one_id": self.api.get("/v1/profiles/member:m")["one_id"], "ids": {}, "traits": {},
                 "current": {}, "counters": {"points": 5_000_000_000}, "keeps": [], "consent": {}, "spend": {}}
        self.assertEqual(self.api.post("/v1/events", {**event, "current": {"phone": None}})["refused"], 1)
        self.assertEqual(self.api.post("/v1/events", event),
                         {"accepted": 1, "duplicates": 0, "refused": 0, "ignored": 0, "refusals": []})
        self.assertEqual(self.api.get("/v1/profiles/member:m")["counters"], event["counters"])

    def test_a_note_may_have_empty_changes(self):
        note = {"key": "member:m", "request_id": "1", "note": "Called", "counters": {}, "traits": {}, "opt_out": []}
        self.api.post("/v1/people/adjust", {**note, "reason": "other", "counters": {"points": 1}}, status=400)
        self.api.post("/v1/people/adjust", note)
        history = self.api.get("/v1/profiles/member:m/history?event=note")["items"]
        self.assertEqual([item["fields"]["text"] for item in history], ["Called"])

    def test_an_edit_of_the_schema_may_have_an_empty_addition(self):
        admin = {"key": "", "headers": session_headers(self.cluster, "root")}
        self.assertEqual(self.api.post("/v1/schema/preview", {"version": 1, "add": {}}, **admin)["to"], 1)
        self.api.post("/v1/schema/preview", {"version": 1, "add": {"traits": []}}, status=400, **admin)

    def test_the_consoles_answers_without_a_body_are_described(self):
        self.api.call("GET", "/console", status=308)
        for path in ("/console/", "/console/licences.txt"):
            tag = self.api.call("GET", path).headers["ETag"]
            self.api.call("GET", path, status=304, headers={"If-None-Match": tag})
