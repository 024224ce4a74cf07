"""An import with a wide window uses both routers, and outlasts the loss of one."""
import datetime
import json
import pathlib
import re
import unittest

from harness import IDENTITIES, PATIENT, WAIT_S, ClusterTest

WIDE = ("--in-flight", "2100")  # enough for two routers, however slow the machine is
PEOPLE = 1500
SCHEMA = IDENTITIES + """traits:
  - {name: points, type: counter}
  - {name: birth, type: date}
events:
  order:
    key: number
    fields: {number: text, amount: number}
    keep_days: 400
    history_days: 400
    metrics: [count]
    earn: [{counter: points, gives: 50, from: 2020-01-01, birthday: {of: birth, in: month}}]
"""


def lines(name, make):
    return "".join(json.dumps({"message_id": f"{name}{i}", **make(i)}) + "\n" for i in range(PEOPLE))


def earnings(name):
    return lines(name, lambda i: {"ids": {"member": f"m{i}"}, "counters": {"points": 1}})


class WindowTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "routers": 2, "metrics": True, "schema": SCHEMA}

    def write(self, text):
        path = pathlib.Path(self.cluster.folder, "events.jsonl")
        path.write_text(text, encoding="ascii")
        return str(path)

    def answered(self, router):
        page = self.cluster.http("GET", "/metrics", key=None, port=self.cluster.metrics_ports[f"router-{router}"])
        return sum(map(int, re.findall(r'oneid_router_requests_total\{.*"ingest".*\} (\d+)', page.body.decode())))

    def test_a_spend_sees_the_points_that_another_key_has_earned(self):
        c = self.cluster
        c.ctl("import", "-", *PATIENT, data=lines("join", lambda i: {"ids": {"member": f"m{i}", "openid": f"o{i}"}}))
        text = earnings("a") + earnings("b") + earnings("c") + "".join(reversed(
            lines("spend", lambda i: {"ids": {"openid": f"o{i}"}, "spend": {"points": 3}}).splitlines(True)))
        self.assertEqual(c.json("import", self.write(text), *WIDE, *PATIENT)["accepted"], 4 * PEOPLE)
        self.assertGreater(min(self.answered(1), self.answered(2)), PEOPLE // 2)
        self.assertEqual(c.count("points = 0"), PEOPLE)
        self.assertEqual(c.json("import", self.write(text), *WIDE, *PATIENT)["duplicates"], 4 * PEOPLE)

    def test_an_order_sees_the_birthday_that_another_key_has_brought(self):
        c = self.cluster
        day = datetime.date.today() - datetime.timedelta(days=3)
        c.ctl("import", "-", *PATIENT, data=lines("join", lambda i: {"ids": {"member": f"m{i}", "openid": f"o{i}"}}))
        births = lines("birth", lambda i: {"ids": {"member": f"m{i}"}, "traits": {"birth": f"1990-{day:%m}-15"}})
        orders = lines("order", lambda i: {"ids": {"openid": f"o{PEOPLE - 1 - i}"}, "ts": f"{day}T12:00:00+08:00",
                                           "event": {"name": "order", "number": f"n{i}", "amount": 1}})
        c.ctl("import", self.write(earnings("a") + earnings("b") + births + orders), *WIDE, *PATIENT)
        self.assertGreater(self.answered(2), 0)
        self.assertEqual(c.count("points = 52"), PEOPLE)

    def test_the_rows_of_a_lost_router_are_no_duplicates(self):
        c = self.cluster
        importer = c.importer(self.write("".join(map(earnings, "abcdefgh"))), "--json", *WIDE)
        self.addCleanup(importer.kill)
        c.wait(lambda: self.answered(2) > 0 and c.stats()["events"] > 2 * PEOPLE, "the second router has rows")
        c.kill("router-2")
        out, err = importer.communicate(timeout=WAIT_S)
        self.assertEqual(importer.returncode, 0, err)
        self.assertEqual(json.loads(out)["accepted"], 8 * PEOPLE)
        again = c.json("import", self.write("".join(map(earnings, "ghi"))), *WIDE, *PATIENT)
        self.assertEqual((again["accepted"], again["duplicates"]), (PEOPLE, 2 * PEOPLE))
        self.assertEqual(c.count("points = 9"), PEOPLE)


if __name__ == "__main__":
    unittest.main(verbosity=2)
