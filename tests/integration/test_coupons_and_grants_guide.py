"""A brand follows docs/releases/models-of-0.5.md on the folder that release 0.5 has frozen."""
import json
import os
import shlex
import sys
import unittest

from harness import BIN, PATIENT, faketime_library
from marks import unsanitized
from pages import ROOT, PageTest, read

sys.path.append(str(ROOT / "tests/releases"))
from pinned import HERE, OPENED_AT, PinnedCluster  # noqa: E402
from story_campaign import SALE  # noqa: E402

GUIDE = read("releases/models-of-0.5.md").partition("\n## From counters to coupons\n")[2]
COUPONS, GRANTS = GUIDE.split("\n## From given levels to grants\n")
SALE_FILE = "".join(["steps:\n  - {name: coupon, add: {off20: 1}}\n",
                     *(f"  - {json.dumps(step)}\n" for step in SALE["steps"][1:]),
                     *(f"{key}: {json.dumps(value)}\n" for key, value in SALE.items() if key != "steps")])


@unsanitized
@unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")
class CouponsAndGrantsGuideTest(PageTest):
    def setUp(self):
        c = self.cluster = self.enterContext(PinnedCluster(OPENED_AT, gateways=1))
        c.thaw(HERE / "0.5/stopped.tar.xz")
        c.upgrade_and_serve()
        file = c.path / "cluster.yml"  # as the upgrade has demanded
        file.write_text(file.read_text("utf-8").replace("- {name: texts, ", "- {name: texts, receipts: off, "), "utf-8")

    def follow_part(self, page):
        """The page's oneidctl gets the cluster's clock."""
        c = self.cluster
        program = c.path / "bin/oneidctl"
        program.parent.mkdir()
        program.write_text(f'#!/bin/sh\nexec {shlex.join(c.command("client", [f"{BIN}/oneidctl"]))} "$@"\n')
        program.chmod(0o755)
        self.follow(page, c.path, {"PATH": f"{program.parent}:{os.environ['PATH']}"})

    def members(self, condition, *fields):
        """The fields of the matching people, by their One-IDs."""
        lines = self.cluster.ctl("export", condition, "--fields", ",".join(fields), *PATIENT).stdout.splitlines()
        return {row["one_id"]: tuple(row[field] for field in fields) for row in map(json.loads, lines)}

    def send(self, *events):
        self.cluster.ctl("import", "-", *PATIENT, data="".join(json.dumps(event) + "\n" for event in events))

    def test_each_old_coupon_becomes_one_new_coupon(self):
        c = self.cluster
        (c.path / "sale.yml").write_text(SALE_FILE)
        held, stamps = self.members("off20 > 0", "off20"), self.members("true", "stamps")
        self.assertEqual(set(held.values()), {(1,), (2,)})
        self.follow_part(COUPONS)
        self.assertEqual(self.members("count(coupon.unused) > 0", "count(coupon.unused)"), held)
        self.assertEqual(self.members("true", "stamps"), stamps)
        self.assertNotIn("off20", c.ctl("schema", "show").stdout)

        self.send({"message_id": "late", "ids": {"member": "latecomer"}, "tags": ["invited"]})
        c.wait(lambda: c.count("count(coupon.unused) > 0") == len(held) + 1, "the automation gives the kind")

    def test_each_member_keeps_her_level_and_its_end(self):
        self.send({"message_id": "g1", "ids": {"phone": "13900077001"}, "traits": {"given_level": "gold"}},
                  {"message_id": "g2", "ids": {"member": "ended"},
                   "traits": {"given_level": "gold", "given_until": "2026-01-31"}},
                  {"message_id": "g3", "ids": {"member": "keeper1"},
                   "traits": {"given_level": "silver", "given_until": "2028-01-31"}})
        levels = self.members("true", "level", "level_until")
        self.assertLessEqual({("black", "2026-06-16"), ("gold", None)}, set(levels.values()))
        self.follow_part(GRANTS)
        self.assertNotIn("given:", self.cluster.ctl("schema", "show").stdout)
        self.assertEqual(self.members("true", "level", "level_until"), levels)
