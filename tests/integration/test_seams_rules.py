"""Data that only the rules of 0.4 and 0.5 could store meets today's inputs (tests/releases/freeze_continued)."""
import json
import pathlib
import sys
import unittest

from harness import ALL_RIGHTS, KEY, PATIENT
from marks import unsanitized
from released import ROOT
from test_releases import needs_clock
from test_seams_imports import BALANCES, points, table

sys.path.append(str(ROOT / "tests/releases"))
from pinned import HERE, OPENED_AT, PinnedCluster  # noqa: E402

OWN_LIST = "card,points\nopened,70\ngifted,70\n", f"source: crm-1\n{BALANCES}"


class ContinuedCase(unittest.TestCase):
    def thaw(self, release, gateways=0):
        c = self.cluster = self.enterContext(PinnedCluster(OPENED_AT, gateways))
        c.thaw(HERE / "continued" / f"{release}.tar.xz")
        c.set_sources({"test": (KEY, f"{ALL_RIGHTS}, redeem")})
        c.upgrade_and_serve()
        return c

    def edit_schema(self, *changes):
        file = pathlib.Path(self.cluster.file)
        text = file.read_text("utf-8")
        for old, new in changes:
            self.assertIn(old, text)
            text = text.replace(old, new, 1)
        file.write_text(text, "utf-8")
        self.cluster.ctl("schema", "apply", "--yes", *PATIENT)

    def assert_consistent(self):
        self.assertEqual(self.cluster.json("check", *PATIENT, check=False)["findings"], [])


@unsanitized
@needs_clock
class Release04Test(ContinuedCase):
    def setUp(self):
        self.thaw("0.4")

    def load(self, name, *options):
        c = self.cluster
        return c.json("import", f"{c.folder}/{name}.csv", "--map", f"{c.folder}/{name}.yml", *options, *PATIENT)

    def undo_the_own_list(self):
        self.cluster.ctl("import", "undo", (self.cluster.path / "own.id").read_text(), "--yes", *PATIENT)

    def test_its_files_are_duplicates_and_its_orders_take_the_later_keys(self):
        c = self.cluster
        self.assertEqual([self.load(name, "--news")["duplicates"] for name in ("orders", "balances")], [1, 1])
        self.assertEqual(points(c, "listed"), [70])
        self.edit_schema(("    key: order_no\n",
                          "    key: order_no\n    spread: paid\n    carry: [shop]\n    entries: true\n"))
        self.assertEqual(c.count("sum(order.line.paid where shop = club, 30d) = 420"), 1)
        self.assert_consistent()

    def test_a_balance_of_an_own_id_is_not_added_again(self):
        c = self.cluster
        self.assertEqual(points(c, "opened", "gifted"), [70, 5])
        again = table(c, *OWN_LIST, "--json")
        self.assertEqual(json.loads(again.stdout)["balances_opened_before"], 1)
        self.assertEqual(points(c, "opened", "gifted"), [70, 70])
        self.undo_the_own_list()
        table(c, *OWN_LIST)
        self.assertEqual(points(c, "opened", "gifted"), [70, 70])

    def test_the_copy_of_such_a_balance_has_the_lasting_id(self):
        c, opened = self.cluster, "card,points\nopened,70\n"
        table(c, opened, OWN_LIST[1])
        self.undo_the_own_list()
        self.assertEqual(points(c, "opened"), [70])
        table(c, opened, BALANCES)
        self.assertEqual(points(c, "opened"), [70])


@unsanitized
@needs_clock
class Release05Test(ContinuedCase):
    def test_a_stored_debt_takes_no_new_coupon(self):
        c = self.thaw("0.5", gateways=1)
        for coupon in ("mug", "tea"):
            answer = c.http("POST", "/v1/people/redeem", {"key": "member:debtor", "coupon": coupon, "request_id": "r"})
            self.assertEqual(answer.status, 200, answer.body)
        counters = c.json("get", "member:debtor", *PATIENT)["counters"]
        self.assertEqual([counters[name] for name in ("points", "mug", "tea")], [30, 1, 1])
        entries = c.json("points", "member:debtor")["counters"]["tea"]["entries"]
        self.assertEqual([e["amount"] for e in entries if e["source"] == "(written off)"], [1])
        self.assert_consistent()

    def test_its_lines_keep_their_carried_fields_and_its_schema_takes_the_later_keys(self):
        c, carried = self.thaw("0.5"), "sum(order.line.amount where shop = club and sku = N1, 30d) = 300"
        self.assertEqual(c.count(carried), 1)
        self.edit_schema(("  keep: true\n", "  keep: rolling\n  cards: [club]\n"),
                         ("name: growth, type: counter,", "name: growth, type: counter, ledger: true,"),
                         ("    key: order_no\n", "    key: order_no\n    rated: {from: 2026-01-01}\n"))
        c.ctl("coupon", "define", "five", "-", *PATIENT, data="{title: a, off: 5, valid: {days: 7}}")
        c.events([{"ids": {"member": "flyer1"}, "coupon": "five"},
                  {"ids": {"member": "flyer1"}, "grant": {"card": "club", "days": 7}}])
        self.assertEqual(c.count(f"{carried} and card(club) and count(coupon.unused) = 1"), 1)
        self.assert_consistent()


if __name__ == "__main__":
    unittest.main()
