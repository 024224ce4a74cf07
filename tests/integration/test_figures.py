"""Merge everything, then unlink every wrong link: 50,000 records of historical figures (Splink's data set).

Birth date and place together merge too much. One cluster gets this key, the other one does not. After the unlinks
both must say the same of everybody.
"""
import collections
import csv
import gzip
import json
import os
import time
import unittest
import zlib

from harness import Cluster
from marks import heavy, unsanitized

DATA = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../shared/data/historical_figures_50k.csv.gz")
SCHEMA = """identities:
  - {name: record, limit: 100000}
  - {name: figure, limit: 100000}
  - {name: born, limit: 100000}
traits:
  - {name: name, type: string}
  - {name: gender, type: enum, merge: first}
  - {name: postcodes, type: set}
  - {name: points, type: counter, expires: {months: 6, at: month_end}, ledger: true}
events:
  mention: {fields: {weight: number, job: enum}, metrics: [count, sum(weight)], keep_days: 400}
levels: {by: points, steps: {known: 200, famous: 500}}
"""
FIELDS = "name,gender,postcodes,points,level,tags,channels,count(mention, 30d),sum(mention.weight, 200d),first(mention)"
SEGMENTS = {"recent": "count(mention, 30d) >= 2", "heavy": "sum(mention.weight, 200d) > 300 and not tag(politician)",
            "losing": "expiring(points, next_month) > 50", "fresh": "channel(archive1, 60d)", "all": "true"}


def event_of(row, now_ms, with_birth):
    dice = zlib.crc32(row["unique_id"].encode())
    ids = {"record": row["unique_id"], "figure": row["cluster"]}
    if with_birth and row["dob"] and row["birth_place"]:
        ids["born"] = f'{row["dob"]} {row["birth_place"]}'
    traits = {"name": row["full_name"], "gender": row["gender"], "postcodes": row["postcode_fake"] and [row["postcode_fake"]]}
    job = row["occupation"][:40] or "none given"
    return {"message_id": row["unique_id"], "ids": ids, "ts": now_ms - dice % 30000000 * 1000, "source": f"archive{dice % 7}",
            "traits": {k: v for k, v in traits.items() if v}, "tags": [job], "add": {"points": 1 + dice % 97},
            "event": {"name": "mention", "weight": dice % 89, "job": job}}


def json_lines(out):
    return [json.loads(line) for line in out.stdout.splitlines()]


@unsanitized
@heavy
@unittest.skipUnless(os.path.exists(DATA), "skipped: ../shared/data is not there")
class Figures(unittest.TestCase):
    def setUp(self):
        with gzip.open(DATA, "rt", encoding="utf-8") as f:
            self.rows = list(csv.DictReader(f))
        self.records = collections.defaultdict(list)
        for row in self.rows:
            self.records[row["cluster"]].append(f'record:{row["unique_id"]}')
        self.now_ms = int(time.time() * 1000)

    def load(self, c, with_birth):
        c.events([event_of(row, self.now_ms, with_birth) for row in self.rows])
        c.wait(lambda: c.stats()["merging"] == 0, "merges end")

    def start(self, with_birth):
        c = Cluster(nodes=1, shards=4, schema=SCHEMA).start()
        self.addCleanup(c.stop)
        for name, expr in SEGMENTS.items():
            c.ctl("segment", "define", name, expr)
        self.load(c, with_birth)
        return c

    def profiles(self, c):
        return json_lines(c.ctl("get", "-", "--json", data="".join(f"figure:{f}\n" for f in self.records)))

    def part(self, c, figure):
        """Others that only the one who leaves had brought go along, so both sides are looked at again."""
        while others := [f for f in c.json("get", f"figure:{figure}")["identities"]["figure"] if f != figure]:
            c.ctl("unlink", f"figure:{figure}", f"figure:{others[0]}", *self.records[others[0]], "--yes")

    def everything(self, c, statements):
        indexed = {row.pop("one_id"): row for row in json_lines(c.ctl("export", "true", "--fields", FIELDS))}
        members = {name: set(c.ctl("list", f"segment({name})", "--limit", "10000").stdout.split()) for name in SEGMENTS}
        for p in self.profiles(c):
            one_id = p.pop("one_id")
            p["identities"].pop("born", None)
            yield p, indexed[one_id], [name for name in SEGMENTS if one_id in members[name]]
        yield from (c.count(f"segment({name})") for name in SEGMENTS)
        yield from (c.json("points", f"figure:{f}")["counters"] for f in statements)

    def test_each_person_is_what_they_would_have_been_without_the_wrong_links(self):
        merged, true = self.start(True), self.start(False)
        wronged = [f for f, p in zip(self.records, self.profiles(merged)) if len(p["identities"]["figure"]) > 1]
        print(f"{len(wronged)} of {len(self.records)} figures are merged with others; {merged.count('true')} profiles")
        self.assertGreater(len(wronged), 100)
        for figure in wronged:
            self.part(merged, figure)
        for ours, theirs in zip(self.everything(merged, wronged[:50]), self.everything(true, wronged[:50]), strict=True):
            self.assertEqual(ours, theirs)
        merged.ctl("check")
