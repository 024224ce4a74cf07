"""No file of any replica keeps a held order of an erased buyer."""
import pathlib
import unittest

from harness import PATIENT, SharedClusterTest
from test_shops_holds import DB, MOVED, ORDERS, SCHEMA, Importing, at, basket, order


class HeldBuyersTest(Importing, SharedClusterTest):
    """Each case has people of its own. Their orders are many, so that both shards hold some."""

    options = {"nodes": 3, "replicas": 3, "shards": 2, "limits": "limits: {scrub_seconds: 1}",
               "schema": SCHEMA.replace("limit: 3", "limit: 1, over_limit: newest")}

    def setUp(self):
        self.folder, self.ctl = pathlib.Path(self.cluster.folder), self.cluster.ctl

    def erase(self, key):
        return self.cluster.json("erase", key, "--yes", *PATIENT)["one_id"]

    def assert_clean(self, one_id, *texts):
        self.cluster.wait(lambda: self.cluster.json("erased", one_id, *PATIENT)["files_clean"], "the receipt is clean")
        self.assertEqual([text for text in texts if self.files_have(text)], [])

    def test_merged_displaced_and_freed_identities_while_a_node_is_down(self):
        displaced, freed, merged = phones = "13900078101", "13900078102", "13900078103"
        for step, phone in enumerate(phones):
            self.send([m for i in range(6) for m in basket(f"p{step}-{i}", buyer="", mobile=phone)])
            self.send(basket(f"link{step}", buyer="many-phones", mobile=phone, paid=at(1 + step)))
            if phone == freed:
                self.ctl("free", f"phone:{freed}", "--yes", *PATIENT)
        self.assertEqual(len(self.standing("many-phones")), 21)
        self.cluster.kill("node-1")
        one_id = self.erase("member:many-phones")
        self.cluster.start_node(1)
        self.assert_clean(one_id, "many-phones", displaced, freed, merged)

    def test_replays_that_no_barrier_refuses(self):
        buyer, phone, earlier, later = "gone-buyer", "13900078104", [], []
        for i in range(6):
            cancelled, moved = order(f"c{i}", buyer=buyer, mobile=phone), order(f"m{i}", buyer=buyer)
            earlier += DB.insert(ORDERS, at(0), cancelled, moved)
            later += DB.update(ORDERS, at(1), cancelled, status=4) + DB.insert(MOVED, at(1), moved)
        self.send(later + basket("known", buyer=buyer, mobile=phone))
        self.assert_clean(self.erase(f"member:{buyer}"), buyer, phone)
        self.assertEqual(self.send(earlier)["sent"], 0)
        self.cluster.wait(lambda: not self.files_have(buyer) and not self.files_have(phone), "no file names the buyer")


if __name__ == "__main__":
    unittest.main()
