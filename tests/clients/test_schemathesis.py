"""Schemathesis makes valid and invalid requests from the gateway's description, and checks the answers against it.

The gateway calls no address: it has no webhook and no `webhook_targets`, and the route that takes a URL is left out.
"""
import json
import os
import pathlib
import unittest

from browser import add_account, confirmed, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY
from installed import PYTHON, make_cluster, run

SEED = os.environ.get("ONEID_TEST_SEED", "1")
# The other checks object to intended behaviour: a refused event gets 200, a null counts as absent, and
# GET /v1/segments/count reads a saved segment of that name.
CHECKS = ["not_a_server_error", "status_code_conformance", "content_type_conformance", "response_headers_conformance",
          "response_schema_conformance"]
ENDLESS = {"watchSegment", "resumeWatch", "watchFields", "resumeFieldWatch"}
LEFT_OUT = {"putWebhook", "signOut", *ENDLESS}
OF_ADMINS = {"access", "audit", "design", "session", "webhooks"}
KEYS = ["phone:13800138000", "member:m1", "member:m2"]
# Random texts would hardly ever get past these. The invalid requests still have them.
KNOWN = {"Key": KEYS, "PersonKey": KEYS, "Expr": ["true", "tag(vip)"], "Names": ["city", "interests", "points"]}
PEOPLE = [{"ids": {"member": "m1", "phone": "13800138000"}, "traits": {"city": "上海", "interests": ["tea"]},
           "tags": ["vip"], "counters": {"points": 5},
           "event": {"name": "order", "order_no": "A", "amount": 9.9, "lines": [{"sku": "s", "amount": 9.9}]}},
          {"ids": {"member": "m2"}}]


class SchemathesisTest(unittest.TestCase):
    def setUp(self):
        c = self.cluster = make_cluster(self, sources={"test": (KEY, ALL_RIGHTS + ", redeem")},
                                        gateway_options="console: true",
                                        sections="accounts: ./accounts.yml")
        add_account(c, "root", "admin")
        c.start()
        c.ctl("directory", "secret")
        c.events(PEOPLE)
        self.api = Described(c.gateway_ports[0], KEY)
        self.api.call("PUT", "/v1/segments/vips", {"expr": "tag(vip)"})
        self.api.call("PUT", "/v1/traits/vips", {"measure": "points * 2"})
        self.api.call("PUT", "/v1/automations/vips", {"when": "tag(vip)", "steps": [{"name": "a", "tag": ["seen"]}]})

    def explore(self, headers, as_admin):
        description = self.api.description
        schemas, name = description["components"]["schemas"], description["components"]["parameters"]["name"]
        schemas.update({key: {"type": "string", "enum": values} for key, values in KNOWN.items()})
        name["schema"]["enum"] = ["vips"]
        chosen = [o["operationId"] for item in description["paths"].values() for o in item.values()
                  if o["operationId"] not in LEFT_OUT and (o["tags"][0] in OF_ADMINS) == as_admin]
        pathlib.Path(self.cluster.folder, "openapi.json").write_text(json.dumps(description))
        report = run(PYTHON, "-m", "schemathesis.cli", "run", "openapi.json", "--url", self.cluster.url(),
                     "--max-redirects=0", "--request-timeout=180", f"--seed={SEED}", "--generation-database=none",
                     "--phases=examples,coverage,fuzzing", "--max-examples=20", "--no-shrink", "--continue-on-failure",
                     "--suppress-health-check=all", "--generation-with-security-parameters=false",
                     f"--checks={','.join(CHECKS)}",
                     *(f"--header={key}: {value}" for key, value in headers.items()),
                     *(f"--include-operation-id={operation}" for operation in chosen), cwd=self.cluster.folder)
        self.assertIn(f"Tested: {len(chosen)}\n", report)

    def test_as_a_source(self):
        self.explore({"Authorization": f"Bearer {KEY}"}, as_admin=False)

    def test_as_an_admin(self):
        session = confirmed(self.cluster, session_headers(self.cluster, "root"))
        self.explore(session, as_admin=True)
        self.assertEqual(self.api.get("/v1/webhooks", key="", headers=session), {"targets": [], "webhooks": []})
