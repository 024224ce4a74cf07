"""Orders, consent and links arrive shuffled and repeated, lists follow, and people are parted again. After each round
the cluster equals model_programme.py, which knows no order of arrival. ONEID_MODEL_SEED chooses other streams."""
import collections
import itertools
import json
import pathlib
import random
import time
import unittest

import model_programme
from harness import PATIENT, Cluster
from marks import optimised
from model import day_of
from test_model import SEED, placeholders, record

N_FAMILIES = 120  # of four accounts, which may be linked in a chain


@optimised
class ProgrammeModelTest(unittest.TestCase):
    def setUp(self):
        self.now = int(time.time()) // 3600 * 3600000
        self.today = day_of(self.now)
        self.cluster = Cluster(nodes=2, shards=4, schema=model_programme.schema(self.today))
        self.addCleanup(self.cluster.stop)
        self.cluster.start().events([e.line for e in placeholders()])
        self.rng, self.numbers = random.Random(SEED), itertools.count()
        self.accounts = [f"k{n}" for n in range(4 * N_FAMILIES)]
        self.messages = collections.defaultdict(list)
        self.joined, self.parted = set(), set()  # n: the link between accounts n - 1 and n

    def message(self, account):
        rng, number = self.rng, next(self.numbers)
        ts, at = (self.now - rng.choice([0, 1, 2, 29, 30, 31, 99, 100]) * 86400000 for _ in range(2))
        line = {"message_id": f"m{number}", "ts": ts, "sent": 0, "ids": {"openid": account}}
        if rng.random() < 0.6:
            record(rng, line, number, is_in_order=False)
        if "event" not in line or rng.random() < 0.2:
            is_given = rng.random() < 0.75
            name = rng.choice(model_programme.CONSENTS + ["marketing"] * (not is_given))
            line["consent"] = {name: {"given": is_given} | ({"at": at} if rng.random() < 0.85 else {})}
        self.messages[account].append(line)
        return {key: value for key, value in line.items() if key != "sent"}

    def send_events(self):
        lines = [self.message(account) for account in self.accounts * 3]
        links = [n for n in range(len(self.accounts)) if n % 4 and n not in self.parted and self.rng.random() < 0.3]
        self.joined.update(links)
        lines += [{"message_id": f"m{next(self.numbers)}", "ids": {"openid": self.accounts[n - 1:n + 1]}}
                  for n in links]
        lines += self.rng.sample(lines, 300)
        self.rng.shuffle(lines)
        self.cluster.events(lines)

    def send_list(self):
        words = {account: self.rng.random() < 0.9 for account in self.rng.sample(self.accounts, 200)}
        for account, is_given in words.items():
            self.messages[account].append({"consent": {"marketing.sms": {"given": is_given}}})
        table, mapping = (pathlib.Path(self.cluster.folder, name) for name in ("list.csv", "list.yml"))
        table.write_text("who,sms\n" + "".join(f"{who},{'yes' if yes else 'no'}\n" for who, yes in words.items()))
        mapping.write_text("columns: {who: id openid, sms: consent marketing.sms}\n")
        self.cluster.ctl("import", str(table), "--map", str(mapping), *PATIENT)

    def person_from(self, first):
        return self.accounts[first:next(n for n in itertools.count(first + 1) if n not in self.joined)]

    def unlink_some(self):
        for n in self.rng.sample(sorted(self.joined), 25):
            keys = [f"openid:{account}" for account in (self.accounts[n - 1], *self.person_from(n))]
            self.cluster.ctl("unlink", *keys, "--yes", *PATIENT)
            self.joined.remove(n)
            self.parted.add(n)

    def compare(self):
        c, out = self.cluster, pathlib.Path(self.cluster.folder, "people.jsonl")
        c.wait(lambda: c.stats()["merging"] == 0, "no merge in flight")
        out.unlink(missing_ok=True)
        c.ctl("export", "true", "--fields", ",".join(model_programme.FIELDS), "--ids", "openid", "--out", str(out))
        found = {frozenset(row["ids"]["openid"]): [row[field] or 0 for field in model_programme.FIELDS]
                 for row in map(json.loads, out.read_text().splitlines()) if row["ids"].get("openid")}
        people = [self.person_from(n) for n in range(len(self.accounts)) if n not in self.joined]
        self.assertEqual(set(found), set(map(frozenset, people)))
        for person in people:
            messages = [m for account in person for m in self.messages[account]]
            self.assertEqual(found[frozenset(person)], model_programme.view(messages, self.today), messages)
        for column in zip(*found.values()):
            self.assertTrue(any(column) and not all(column))

    def test_totals_and_consent_follow_from_the_messages_alone(self):
        for _ in range(3):
            self.send_events()
            self.send_list()
            self.compare()
            self.unlink_some()
            self.compare()
        self.assertEqual(self.cluster.json("check", check=False)["findings"], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
