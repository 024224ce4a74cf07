"""The codes beside the sentences of a real gateway (docs/reference/error-codes.md)."""
import json
import unittest
from pathlib import Path

from described import Described
from harness import ALL_RIGHTS, KEY, Cluster

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/error-codes.md"
SCHEMA = """identities:
  - {name: member, limit: 1}
traits:
  - {name: city, type: enum}
events:
  order: {metrics: [count], keep_days: 400}
"""


class CodesTest(unittest.TestCase):
    def test_errors_notes_and_refusals_have_parts(self):
        c = Cluster(nodes=1, shards=1, gateways=1, schema=SCHEMA, sources={"test": (KEY, ALL_RIGHTS)})
        self.addCleanup(c.stop)
        c.start()
        api = Described(int(c.url().rsplit(":", 1)[1]), KEY)

        shown = json.loads(PAGE.read_text(encoding="utf-8").split("```json")[1].split("```")[0])
        self.assertEqual(api.post("/v1/segments/count", {"expr": "ctiy = Paris"}, status=400), shown)

        self.assertNotIn("notes_parts", api.post("/v1/segments/count", {"expr": "true"}))
        counted = api.post("/v1/segments/count", {"expr": "count(order) > 1"})
        (note,), = counted["notes_parts"]
        self.assertEqual((note["code"], note["args"][:2], [note["text"]]),
                         ("note_no_window", ["order", "400"], counted["notes"]))
        self.assertEqual(c.json("count", "count(order) > 1")["notes_parts"], [[note]])

        refusals = api.post("/v1/events", b"{x\n" * 11)["refusals"]
        self.assertEqual([r["reason_parts"][0]["code"] for r in refusals[:10]], ["not_json"] * 10)
        self.assertNotIn("reason_parts", refusals[10])


if __name__ == "__main__":
    unittest.main()
