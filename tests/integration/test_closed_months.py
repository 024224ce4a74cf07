"""A merge and an unlink leave a closed month alone, and an erase tells what it changes there."""
import unittest

from browser import ConsoleTest
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest
from test_shops_paid import KEYS, PLAIN, SOLD, ZONE

SCHEMA = PLAIN.replace("[{name: member, limit: 1}]", "[{name: member, limit: 1}, {name: tmall, limit: 9}]") + KEYS


def order(who, number, amount=100, ts=SOLD, **fields):
    return {"ids": dict(i.split(":") for i in who.split()), "ts": ts,
            "event": {"name": "order", "order_no": number, "amount": amount, "shop": "north", **fields}}


class ClosedMonthTest(SharedClusterTest):
    options = {"nodes": 1, "shards": 2, "gateways": 1, "gateway_role": "admin", "timezone": ZONE, "schema": SCHEMA,
               "sources": {"test": (KEY, ALL_RIGHTS), "blind": ("blind", ALL_RIGHTS, None, "mask: [order]")}}

    def backfill(self, *events):
        self.cluster.events(events, (*PATIENT, "--backfill"))

    def closed_sum(self):
        answer = self.cluster.json("report", "true", "--of", "order.entry", "--during", SOLD,
                                   "--measure", "sum(order.entry.amount)", *PATIENT)
        return sum(row[0] for row in answer["rows"])

    def change(self, *words):
        """The command's output, and by how much it has changed the closed month."""
        before = self.closed_sum()
        out = self.cluster.ctl(*words, "--yes", *PATIENT)
        return out, self.closed_sum() - before

    def preview(self, caller=KEY, **body):
        return Described(self.cluster.gateway_ports[0], KEY).post("/v1/people/preview", body, key=caller)

    def test_an_erase_counts_the_orders_of_closed_months(self):
        self.backfill(order("member:e", "E1"), order("member:e", "E2"), order("member:e", "E3", ts=None),
                      {**order("member:e", None), "message_id": "plain"}, order("member:fresh", "E4", ts=None))
        self.assertIn("CLOSED MONTHS\n  Orders whose entries change: 3.",
                      self.cluster.ctl("erase", "member:e", "--preview").stdout)
        self.assertEqual(self.preview(action="erase", key="member:e")["closed_orders"], 3)
        self.assertNotIn("closed_orders", self.preview("blind", action="erase", key="member:e"))
        out, change = self.change("erase", "member:e", "--json")
        self.assertEqual(change, -300)
        self.assertIn("orders that have left closed months: 3\n", out.stderr)
        out, change = self.change("erase", "member:fresh")
        self.assertEqual((change, out.stderr), (0, ""))

    def test_two_people_with_their_own_orders_change_no_money(self):
        self.backfill(order("member:own", "O1"), order("tmall:own", "O2"),
                      order("tmall:own", "O1", 30, None, refund="R"))
        for command in ("link", "unlink"):
            out, change = self.change(command, "member:own", "tmall:own", "--json")
            self.assertEqual(change, 0)
            self.assertNotIn("closed_", out.stdout)

    def test_two_copies_of_an_order_become_one_and_two_again(self):
        self.backfill(order("member:copy", "C1"), order("tmall:copy", "C1"), order("tmall:copy", "C2"))
        for command, sales in (("link", 200), ("unlink", 100)):
            out, change = self.change(command, "member:copy", "tmall:copy", "--json")
            self.assertEqual(change, 0)
            self.assertNotIn("closed_", out.stdout)
            measures = self.cluster.json("get", "member:copy", "--fields", "sum(order.amount),sum(order.entry.amount)")
            self.assertEqual(list(measures["measures"].values()), [sales, sales])

    def test_only_a_backfill_unites_copies_in_their_own_month(self):
        """Of so many pairs, some lie in one shard and some in two."""
        pairs = range(12)
        self.backfill(*(order(f"{ns}:m{i}", f"M{i}") for i in (*pairs, "b") for ns in ("member", "tmall")))
        links = [{"message_id": "link", "ids": {"member": f"m{i}", "tmall": f"m{i}"}} for i in (*pairs, "b")]
        before = self.closed_sum()
        self.cluster.events(links[:-1])
        self.assertEqual(self.closed_sum(), before)
        self.backfill(links[-1])
        self.assertEqual(self.closed_sum(), before - 100)


class PageTest(ConsoleTest):
    options = {"schema": SCHEMA, "timezone": ZONE}

    def test_only_an_erase_tells_of_the_closed_month(self):
        self.cluster.events([order("member:anna", "A"), order("tmall:anna", "A")], (*PATIENT, "--backfill"))
        b = self.browser("admin")
        b.open("person", self.cluster.json("get", "member:anna")["one_id"])
        b.click("Link…")
        b.fill("Find the other profile", "tmall:anna\n")
        b.find("section", "The other profile")
        b.choose("Reason", "They are the same person")
        b.click("Link")
        b.see("The two profiles are one person", "Linked by hand")
        b.click("Erase…")
        b.see("Orders whose entries in a closed month will change: 1.")


if __name__ == "__main__":
    unittest.main()
