"""Rows from a pipe that stays open count without waiting for more (docs/reference/files.md)."""
import json
import os
import random
import subprocess
import tempfile
import unittest
import zlib
from datetime import date, timedelta

from harness import BIN, LONG, PATIENT, WAIT_S, Cluster
from test_sdks import shipped_schema

T = f"{date.today() - timedelta(days=3)} 10:00:00"
MEMBERS = "columns: {member: id member, city: trait city}"
ORDERS = "event: order\ncolumns: {no: field order_no, member: id member, time: time, status: void, %s}"
TOTALS = ORDERS % "amount: field amount"
LINES = ORDERS % "amount: line amount, sku: line sku"
UPDATED = ORDERS % "amount: line amount, sku: line sku, updated: updated"
HEAD = "no,member,time,status,amount,sku,updated\n"


def line(who, amount, status="paid", sku="S1", no="A"):
    return f"{no}-{who},{who},{T},{status},{amount},{sku},{T[:-1]}1\n"


class Pipe:
    def __init__(self, test, mapping=None, *options):
        how = ("--map", test.write_map(mapping)) if mapping else ()
        self.errors = test.enterContext(tempfile.NamedTemporaryFile(dir=test.cluster.folder))
        self.process = test.enterContext(subprocess.Popen(
            [f"{BIN}/oneidctl", "import", "-", "-c", test.cluster.file, "--json", *how, *options, *PATIENT],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.errors))

    def write(self, data):
        self.process.stdin.write(data.encode() if isinstance(data, str) else data)
        self.process.stdin.flush()
        return self

    def said(self):
        with open(self.errors.name, encoding="utf-8") as f:
            return f.read()

    def end(self, status=0):
        out, _ = self.process.communicate(timeout=WAIT_S)
        assert self.process.returncode == status, self.said()
        return json.loads(out)


class SlowPipeTest(unittest.TestCase):
    """The tests share a cluster, and each has its own people."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=1, schema=shipped_schema()).start()
        cls.addClassCleanup(cls.cluster.stop)

    def write_map(self, text):
        fd, path = tempfile.mkstemp(dir=self.cluster.folder)
        with os.fdopen(fd, "w", encoding="utf-8") as f:
            f.write(text)
        return path

    def import_file(self, text, mapping):
        return self.cluster.json("import", self.write_map(text), "--map", self.write_map(mapping), *PATIENT)

    def get(self, who):
        out = self.cluster.ctl("get", f"member:{who}", "--json", check=False)
        return json.loads(out.stdout) if out.returncode == 0 else {}

    def spent(self, who):
        return self.get(who).get("metrics", {}).get("order", {}).get("sums", {}).get("amount", 0)

    def await_trait(self, who, value, name="city"):
        self.cluster.wait(lambda: self.get(who).get("traits", {}).get(name) == value, f"{who} has {name} {value}")

    def await_spent(self, who, amount):
        self.cluster.wait(lambda: self.spent(who) == amount, f"{who} has spent {amount}")

    def test_each_row_counts_while_the_pipe_is_open(self):
        packer = zlib.compressobj(wbits=31)
        event = '{"message_id":"WHO","ids":{"member":"WHO"},"traits":{"city":"上海"}}'
        kinds = {
            "events": (None, "", event + "\n", "", str.encode),
            "array": (None, "[", event + ",", "]", str.encode),
            "utf8": (MEMBERS, "名单\nmember;city\r\n", "WHO;上海\r\n", "", str.encode),
            "gbk": ("columns: {会员号: id member, 城市: trait city}", "会员号,城市\n", "WHO,上海\n", "",
                    lambda text: text.encode("gbk")),
            "utf16": (MEMBERS, "\ufeffmember\tcity\n", "WHO\t上海\n", "", lambda text: text.encode("utf-16le")),
            "json": (MEMBERS, "", '{"member":"WHO","city":"上海"}\n', "", str.encode),
            "gzip": (MEMBERS, "member,city\n", "WHO,上海\n", "", lambda text: packer.compress(text.encode()) +
                     packer.flush(zlib.Z_SYNC_FLUSH if text else zlib.Z_FINISH))}
        pipes = {name: Pipe(self, kind[0]) for name, kind in kinds.items()}
        for i in range(2):
            for name, (_, head, row, _, encode) in kinds.items():
                pipes[name].write(encode((head if i == 0 else "") + row.replace("WHO", f"{name}{i}")))
            for name in kinds:
                self.await_trait(f"{name}{i}", "上海")
        for name, (_, _, _, end, encode) in kinds.items():
            self.assertEqual(pipes[name].write(encode(end)).end()["accepted"], 2, name)

    def test_half_a_row_waits_for_its_end(self):
        pipe = Pipe(self, MEMBERS).write('member,city\nhalf1,Wuhan\nhalf2,"上\n'.encode() + "海".encode()[:2])
        self.await_trait("half1", "Wuhan")
        self.assertEqual(pipe.write("海".encode()[2:] + b'"\n').end()["accepted"], 2)
        self.assertEqual(self.get("half2")["traits"]["city"].split(), ["上", "海"])

    def test_an_unclear_encoding_is_not_guessed(self):
        """These bytes are also "3¥" in UTF-8."""
        pipe = Pipe(self, MEMBERS).write("member,city\nfloor1,3楼\n".encode("gbk"))
        self.cluster.wait(lambda: "name it with --encoding" in pipe.said(), "the import says why it waits")
        self.assertEqual(self.get("floor1"), {})
        pipe.write("".join(f"floor{i},乌鲁木齐\n" for i in range(2, 8)).encode("gbk"))
        self.await_trait("floor1", "3楼")
        pipe.end()

    def test_json_rows_may_bring_keys_later_and_keep_their_ids(self):
        mapping = "columns: {member: id member, city: trait city, name: trait name, points: add points}\n"
        mapping += "accept: {no_key: yes}"
        rows = ['{"member":"keys1"}\n', '{"member":"keys1","points":5}\n',
                '{"member":"keys1","points":7,"City":"上海","name":"Li","note":"x"}\n']
        pipe = Pipe(self, mapping).write(rows[0])
        self.cluster.wait(lambda: "no column 'points'" in pipe.said(), "the import says why it waits")
        pipe.write(rows[1])
        self.cluster.wait(lambda: self.get("keys1").get("counters") == {"points": 5}, "the points count")
        pipe.write(rows[2])
        self.await_trait("keys1", "上海")
        self.assertEqual(pipe.end()["rejected"], 0)
        self.assertIn("line 3 has a key that is not in the mapping", pipe.said())
        self.import_file("".join(rows), mapping)
        self.assertEqual(self.get("keys1")["counters"], {"points": 12})

    def test_an_order_of_one_row_counts_once_and_changes_at_once(self):
        for status, spent in (("paid", 100), ("cancelled", 0)):
            pipe = Pipe(self, TOTALS).write(HEAD + line("single", 100, status))
            self.await_spent("single", spent)
            summary = pipe.end()
            self.assertEqual((summary["sent"], summary["accepted"]), (1, 1))

    def test_an_unknown_status_refuses_only_its_row(self):
        pipe = Pipe(self, TOTALS).write(HEAD + line("unknown", 7, "挂起") + line("known", 100))
        self.await_spent("known", 100)
        self.assertEqual((pipe.end(status=1)["rejected"], self.get("unknown")), (1, {}))

    def test_the_first_rows_are_checked_and_later_stops_are_told(self):
        pipe = Pipe(self, ORDERS % "amount (cents): field amount").write(
            HEAD.replace("amount", "amount (cents)") + line("cents", 29900))
        self.assertEqual((pipe.process.wait(WAIT_S), self.get("cents")), (1, {}))
        self.assertIn("is in cents", pipe.said())
        pipe = Pipe(self, TOTALS).write(HEAD + line("plus", 100))
        self.await_spent("plus", 100)
        pipe.write(line("minus", -5)).end(status=1)
        self.assertIn("later rows of the pipe have raised these stops", pipe.said())

    def test_an_order_goes_on_after_a_pause(self):
        for who, mapping, rest, spent in (("lines", LINES, line("lines", 20), 120),
                                          ("updated", UPDATED, line("updated", 20), 120),
                                          ("merged", TOTALS, "A-merged,,,,,S2,\n", 100)):
            pipe = Pipe(self, mapping).write(HEAD + line(who, 100))
            self.await_spent(who, 100)
            summary = pipe.write(rest).end()
            self.assertEqual((self.spent(who), self.get(who)["metrics"]["order"]["count"]), (spent, 1), who)
            self.assertEqual(summary["reconciliation"]["totals"]["file"], {"rows": 2, "money": spent}, who)

    def test_a_part_replaces_no_order_that_has_come_whole(self):
        """The whole order is then a duplicate, and could not take its place again."""
        first, second = line("again", 100).replace("\n", ",上海\n"), line("again", 20).replace("\n", ",上海\n")
        head = HEAD.replace("\n", ",city\n")
        self.import_file(head + first + second, LINES)
        pipe = Pipe(self, LINES.replace("}", ", city: trait city}")).write(head + first)
        self.await_trait("again", "上海")
        self.assertEqual(self.spent("again"), 120)
        pipe.write(second).end()
        self.assertEqual(self.spent("again"), 120)

    def test_a_refusal_tells_of_the_rows_that_were_sent(self):
        pipe = Pipe(self, LINES).write(HEAD + line("spoilt", 100))
        self.await_spent("spoilt", 100)
        self.assertEqual(pipe.write(line("spoilt", "much")).end(status=1)["rejected"], 1)
        self.assertIn("its first rows were sent when the pipe paused", pipe.said())

    def test_orders_end_as_from_a_file_wherever_the_pipe_pauses(self):
        """A pipe cannot show that it has paused, so a row of another pipe, written later, is awaited."""
        rng = random.Random(1)
        clock = Pipe(self, TOTALS).write(HEAD)
        pipes = {}
        for k in range(40 if LONG else 8):
            mapping, statuses = (LINES, UPDATED)[k % 2], ("cancelled", "paid", "unpaid", "paid")
            rows = [line("WHO", rng.randint(1, 99), statuses[k // 2 % 4] if i == 0 else rng.choice(statuses), f"S{i}",
                         no="A" if i < 2 else rng.choice("AB") if i == 2 else "B") for i in range(4)]
            self.import_file(HEAD + "".join(rows).replace("WHO", f"file{k}"), mapping)
            pipes[k] = Pipe(self, mapping).write(HEAD), rows
        for i in range(4):
            for k, (pipe, rows) in pipes.items():
                pipe.write(rows[i].replace("WHO", f"pipe{k}"))
            clock.write(line(f"clock{i}", 1, no=f"C{i}"))
            self.await_spent(f"clock{i}", 1)
        for k, (pipe, rows) in pipes.items():
            pipe.end()
            self.assertEqual(self.spent(f"pipe{k}"), self.spent(f"file{k}"), rows)
        clock.end()


if __name__ == "__main__":
    unittest.main(verbosity=2)
