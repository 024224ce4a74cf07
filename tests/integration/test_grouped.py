"""oneidctl import --group gives the profiles of a plain import (docs/reference/files.md#large-imports-with---group)."""
import gzip
import hashlib
import json
import os
import random
import re
import shutil
import subprocess
import tempfile
import time
import unittest

from harness import BIN, PATIENT, WAIT_S, Cluster
from test_files import sheet, workbook

PEOPLE = 16
YESTERDAY_MS = (int(time.time()) - 86400) * 1000
KEY, KEY_CHECK = "abc123", "c8712499da49959d"
SCHEMA = f"""identities:
  - {{name: member, limit: 1}}
  - {{name: user, limit: 1}}
  - {{name: openid, limit: 2}}
  - {{name: phone, limit: 2, over_limit: newest, normalize: phone}}
  - {{name: mixed, hash: {{of: phone, recipe: "md5(national + key)", key_check: {KEY_CHECK}}}}}
  - {{name: device, limit: 10, bridges: false}}
traits:
  - {{name: city, type: enum}}
  - {{name: score, type: number}}
  - {{name: interests, type: set}}
  - {{name: points, type: counter, min: 0, ledger: true}}
events:
  order:
    key: order_no
    history_days: 1100
    keep_days: 1100
    fields: {{order_no: text, amount: number}}
    lines: {{sku: enum, qty: number, amount: number}}
    metrics: [count, sum(amount)]
"""
MAPPING = """event: order
accept: {repeated_amount sum: yes}
columns: {m: id member, no: field order_no, sum: field amount, sku: line sku, qty: line qty, back: refunded,
          left: skip, tags: tags, likes: trait interests, score: trait score}
"""
HEAD = ["m", "no", "sum", "sku", "qty", "back", "left", "tags", "likes", "score"]


def phone(person, i=0):
    return f"139{i}017{person:04}"


def events(rng):
    """Each step depends on the person's earlier ones. The people are shuffled into each other."""
    def steps(p):
        member, number = {"member": f"m{p}"}, phone(p)
        hashed = {"mixed": hashlib.md5(f"{number}{KEY}".encode()).hexdigest()}
        order = {"name": "order", "order_no": f"j{p}", "lines": [{"sku": "a", "qty": 2, "amount": 1.5}]}
        yield {"ids": {**member, "device": f"d{p // 2}", "openid": "散客"}, "traits": {"city": "z", "score": ""}}
        for _ in range(3):
            yield {"ids": member, "counters": {"points": 10}, "traits": {"interests": ["a", "b"]}}
        yield {"ids": {**member, "phone": number}, "tags": ["new"], "source": "crm"}
        yield {"ids": {"phone": f"+86 {number[:3]} {number[3:]}"}, "spend": {"points": 20}}
        yield {"ids": hashed, "spend": {"points": 10}, "traits": {"city": "y", "interests": {"remove": ["a"]}}}
        yield {"ids": member, "spend": {"points": 5000}}
        for amount in (9, 3):
            yield {"ids": member, "event": {**order, "amount": amount}, "ts": YESTERDAY_MS}
        for i in (1, 2):
            yield {"ids": {**member, "phone": phone(p, i), "openid": [f"o{p}-{i}", f"p{p}-{i}"]}}
        yield {"ids": member, "current": {"phone": phone(p, 1)}, "tags": {"remove": ["new"]}}
        yield {"ids": {"device": f"d{p // 2}"}, "traits": {"score": p + 0.5, "interests": {"set": [f"c{p}"]}}}
        yield {"ids": {"openid": "null"}}
        yield {"type": "identify", "userId": f"u{p}", "messageId": f"u{p}", "traits": {"city": "x"}}
    turns = [p for p in range(PEOPLE) for _ in steps(p)]
    rng.shuffle(turns)
    left = [steps(p) for p in range(PEOPLE)]
    lines = [next(left[p]) for p in turns]
    return [json.dumps(e if "type" in e else {"message_id": f"e{i}", **e}) for i, e in enumerate(lines)]


def table(rng, amount):
    orders = [[[f"t{p}", f"t{p}-{n}", str(amount), sku, "1", str(amount // 10), str(amount + n), "vip", "tea;rice",
                "x" if (p, n) == (3, 0) else str(amount + n)] for sku in "ab"]
              for p in range(PEOPLE) for n in range(2)]
    rng.shuffle(orders)
    return [HEAD, *(row for order in orders for row in order), ["t1", "bad", "much", "a", "1", *[""] * 5]]


def timeless(value):
    """Without One-IDs and stamps, which differ between any two imports. Lists are sorted, because histories and
    statements have no order within a millisecond."""
    if isinstance(value, dict):
        return {k: timeless(v) for k, v in value.items() if not re.fullmatch("one_id|ts|first|last|updated|day", k)}
    return sorted(map(timeless, value), key=json.dumps) if isinstance(value, list) else value


class GroupedTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="oneid-it-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.write("mixed.secret", KEY)

    def write(self, name, data):
        path = os.path.join(self.folder, name)
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as f:
            f.write(data.encode() if isinstance(data, str) else data)
        return path

    def start(self, has_key=True):
        cluster = Cluster(nodes=1, shards=2, schema=SCHEMA, secure=False)
        self.addCleanup(cluster.stop)
        if has_key:
            shutil.copy(os.path.join(self.folder, "mixed.secret"), cluster.folder)
        return cluster.start()

    def load(self, cluster, *args):
        """The exit status, the counts, the refusals and the notes."""
        path = os.path.join(self.folder, "rejects.jsonl")
        out = cluster.ctl("import", *args, "--rejects", path, "--json", *PATIENT, check=False)
        self.assertTrue(out.stdout, out.stderr)
        summary = {k: v for k, v in json.loads(out.stdout).items() if k not in ("seconds", "rate", "import")}
        with open(path, encoding="utf-8") as f:
            return out.returncode, summary, sorted(f), re.sub(r"undo: .*", "undo", out.stderr)

    @staticmethod
    def profiles(cluster):
        keys = "".join(f"member:m{p}\nmember:t{p}\nuser:u{p}\n" for p in range(PEOPLE))
        fields = "identities,traits,tags,counters,metrics,channels,statement,history(order, 9)"
        lines = [line for more in ((), ("--fields", fields))
                 for line in cluster.ctl("get", "-", "--json", *more, *PATIENT, data=keys).stdout.splitlines()]
        return [cluster.count("true"), *(timeless(json.loads(line)) for line in lines)]

    def interrupt(self, cluster, *args):
        """The router lacks the hash's key, so the first line with a phone fails. Returns the settled lines."""
        out = subprocess.run([f"{BIN}/oneidctl", "import", "-c", shutil.copy(cluster.file, self.folder), *args,
                              "--group", "--in-flight", "1", "--deadline", "3000"],
                             capture_output=True, text=True, timeout=WAIT_S, check=False)
        self.assertEqual(out.returncode, 1, out.stderr)
        self.assertIn(f"stopped at {args[0]}", out.stderr)
        return int(re.search(r"all lines up to (\d+) are settled", out.stderr)[1])

    def test_a_grouped_import_equals_a_plain_one(self):
        rng = random.Random(61)
        lines = events(rng)
        lines[40:40] = ["{broken", "", lines[0]]
        texts = ["\n".join(part) + "\n" for part in (lines[:150], lines[150:])]
        streams = [self.write("a.jsonl", texts[0]), self.write("b.gz", gzip.compress(texts[1].encode())[:-4])]
        tables = [self.write("c.csv", "".join(",".join(row) + "\n" for row in table(rng, 200))),
                  self.write("d.xlsx", workbook(sheet(*table(rng, 100)))), "--map", self.write("map.yml", MAPPING)]
        plain, grouped, repeated = self.start(), self.start(), self.start(has_key=False)

        refused = repeated.ctl("import", *streams, "--group", *PATIENT, check=False)
        self.assertIn("the key of mixed is needed to match it with phone", refused.stderr)
        self.assertIn("all lines up to 0 are settled", refused.stderr)
        self.assertEqual((refused.returncode, repeated.count("true")), (1, 0))
        self.assertLessEqual(self.interrupt(repeated, *streams), 1)  # line 2 is of another group
        shutil.copy(os.path.join(self.folder, "mixed.secret"), repeated.folder)

        results = []
        for args in (streams, tables):
            results.append(self.load(plain, *args, "--in-flight", "1"))
            self.assertEqual(self.load(grouped, *args, "--group"), results[-1])
            self.assertEqual(self.load(repeated, *args, "--group")[0], results[-1][0])
        self.assertEqual([(status, summary["rejected"], summary["short"]) for status, summary, _, _ in results],
                         [(1, 2 * PEOPLE + 1, PEOPLE), (0, 4, 0)])
        self.assertEqual(sum("score" in row for row in results[1][2]), 2)  # an unreadable one refuses its order
        expected = self.profiles(plain)
        self.assertEqual(self.profiles(grouped), expected)
        self.assertEqual(self.profiles(repeated), expected)

    def test_stamps_follow_the_lines_where_only_the_cluster_joins_two_groups(self):
        """With one row in flight, all rows of the member go before that of the user."""
        cluster, one_by_one = self.start(), ("--group", "--in-flight", "1", *PATIENT)
        member, user = {"member": "m"}, {"user": "u"}
        cluster.events([{"message_id": "link", "ids": {**member, **user}}])
        cluster.events([{"ids": ids, "traits": {"city": city}, "event": {"name": "order", "order_no": "o", "amount": n}}
                        for ids, city, n in ((member, "c", 3), (user, "b", 2), (member, "a", 1))], deadline=one_by_one)
        profile = cluster.json("get", "member:m")
        self.assertEqual((profile["traits"], profile["metrics"]["order"]["sums"]), ({"city": "a"}, {"amount": 1}))

        files = [self.write("a.csv", "member,points earned\nm,50\n"),
                 self.write("b.csv", "member,points earned\nm,7\n")]
        cluster.ctl("import", *files, "--guess", "--yes", *one_by_one)
        entries = cluster.json("points", "member:m")["counters"]["points"]["entries"]
        times = {e["amount"]: e["ts"] for e in entries}  # a statement has no order within a millisecond
        self.assertEqual(sorted(e["amount"] for e in entries), [7, 50])
        self.assertLessEqual(times[50], times[7])


if __name__ == "__main__":
    unittest.main()
