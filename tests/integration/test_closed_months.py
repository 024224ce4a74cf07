"""An erase, an unlink or a merge tells when it changes the money of a closed month."""
import json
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
        pair = ("member:copy", "tmall:copy")
        for flags, linked, unlinked in (([], "a closed month has changed", "Orders whose entries change: 1."),
                                        (["--json"], '"closed_month"', '"closed_orders"')):
            for command, told, expected in (("link", linked, -100), ("unlink", unlinked, 100)):
                out, change = self.change(command, *pair, *flags)
                self.assertEqual(change, expected)
                self.assertIn(told, out.stdout)
        body = {"key": pair[0], "other": pair[1]}
        api = Described(self.cluster.gateway_ports[0], KEY)
        token = api.post("/v1/people/preview", {"action": "link", **body})["token"]
        answer = api.post("/v1/people/link", {**body, "token": token, "reason": "same_person"})
        self.assertIs(answer["closed_month"], True)

    def test_an_event_that_merges_two_copies_has_the_doubt(self):
        """Of so many pairs, some lie in one shard and some in two."""
        pairs = range(12)
        self.backfill(*(order(f"{ns}:m{i}", "M") for i in (*pairs, "b") for ns in ("member", "tmall")))
        links = [{"message_id": "link", "ids": {"member": f"m{i}", "tmall": f"m{i}"}} for i in (*pairs, "b")]
        summary = json.loads(self.cluster.events(links[:-1], (*PATIENT, "--json")).stdout)
        self.assertEqual(summary["doubts"]["closed_month"]["rows"], len(pairs))
        self.assertNotIn("doubts", json.loads(self.cluster.events(links, (*PATIENT, "--json", "--backfill")).stdout))


class PageTest(ConsoleTest):
    options = {"schema": SCHEMA, "timezone": ZONE}

    def test_a_link_and_an_erase_tell_of_the_closed_month(self):
        self.cluster.events([order("member:anna", "A"), order("tmall:anna", "A")], (*PATIENT, "--backfill"))
        b = self.browser("admin")
        b.open("person", self.cluster.json("get", "member:anna")["one_id"])
        b.click("Link…")
        b.fill("Find the other profile", "tmall:anna\n")
        b.find("section", "The other profile")
        b.choose("Reason", "They are the same person")
        b.click("Link")
        b.see("The two profiles are one person", "a closed month has changed", "Linked by hand")
        b.click("Erase…")
        b.see("Orders whose entries in a closed month will change: 1.")


if __name__ == "__main__":
    unittest.main()
