"""oneidctl imports, and oneidctl import undo (docs/reference/undo.md)."""
import json
import os
import signal
import subprocess
import tempfile
import unittest
from datetime import date, timedelta

import test_permissions
from harness import BIN, PATIENT, WAIT_S, Cluster, ClusterTest
from test_sdks import shipped_schema
from undoing import Asked, assert_same, lines, people

DAY = date.today() - timedelta(days=20)
ORDERS = "event: order\ncolumns: {no: field order_no, member: id member, time: time, amount: field amount, " \
         "refunded: refunded, city: trait city, changed: updated}\n"
MEMBERS = "columns: {member: id member, phone: id phone, city: trait city, points: balance points, tags: tags}\n"


def orders(who, numbers, amount=100):
    return "no,member,time,amount,refunded,city,changed\n" + "".join(
        f"{who}-{n},{who}{n % 3},{DAY} 10:{n:02}:00,{amount},{n % 2 * 10 or ''},城{n},{DAY} 20:00:00\n"
        for n in numbers)


def members(*rows):
    return "member,phone,city,points,tags\n" + "".join(row + "\n" for row in rows)


class UndoTest(unittest.TestCase):
    """The tests share a cluster, and each has its own people."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=3, schema=shipped_schema()).start()
        cls.addClassCleanup(cls.cluster.stop)

    def setUp(self):
        self.folder = tempfile.mkdtemp(dir=self.cluster.folder)

    def write(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        return path

    def send(self, text, mapping=None, *options):
        """Returns the import's id."""
        how = ("--map", self.write("map.yml", mapping)) if mapping else ()
        self.summary = self.cluster.json("import", self.write("file", text), *how, *options, *PATIENT)
        return self.summary["import"] and self.summary["import"]["id"]

    def undo(self, import_id):
        answer = self.cluster.json("import", "undo", import_id, "--yes", *PATIENT)
        self.assertEqual((answer["done"], answer["import"]["state"]), (True, "undone"))
        return answer["preview"]

    def listed(self):
        return self.cluster.json("imports")["imports"]

    def get(self, key):
        out = self.cluster.ctl("get", key, "--json", check=False)
        return json.loads(out.stdout) if out.returncode == 0 else None

    def pipe(self, first):
        """An import that has sent this event, and waits for more."""
        p = subprocess.Popen([f"{BIN}/oneidctl", "import", "-", "-c", self.cluster.file, *PATIENT], text=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(p.kill)
        p.stdin.write(lines([{"message_id": "first", "ids": {"member": first}}]))
        p.stdin.flush()
        self.cluster.wait(lambda: self.get(f"member:{first}"), "the first line has come in")
        return p, self.listed()[0]["id"]

    # --- what an undo takes back ---

    def test_a_payment_bill_with_the_terminal_as_a_device(self):
        bill = "交易时间,设备号,用户标识,应结订单金额\n" + "".join(
            f"`{DAY} 1{i}:00:00,`till-1,`oPay{i % 3},`{amount}.00\n" for i, amount in enumerate((100, 200, 150, 0)))
        before = people(self.cluster)
        wrong = self.send(bill, "accept: {no_key: yes}\n"
                                "event: order\ncolumns: {交易时间: time, 设备号: id device, 用户标识: skip, "
                                "应结订单金额: field amount}\naccept: {shared_identity 设备号: yes}\n")
        self.assertEqual(self.get("device:till-1")["metrics"]["order"]["count"], 4)
        preview = self.undo(wrong)
        self.assertEqual((preview["people_gone"], preview["identities"], preview["events"]),
                         (1, 1, [{"event": "order", "count": 4, "sums": {"amount": 450}}]))
        assert_same(self, people(self.cluster), before)

    def test_after_an_undo_a_file_comes_in_as_at_first(self):
        for text, mapping in ((orders("again", range(9)), ORDERS),
                              (members("again0,13900010001,上海,120,vip;new", "again7,13900010002,北京,5,"), MEMBERS)):
            for options in ((), ("--group",)):
                before = people(self.cluster)
                first = self.send(text, mapping, *options)
                summary, once = self.summary, people(self.cluster)
                self.undo(first)
                assert_same(self, people(self.cluster), before)
                second = self.send(text, mapping, *options)
                for key in ("accepted", "duplicates", "balances_opened", "tags_withheld", "refused_links", "effects"):
                    self.assertEqual(self.summary[key], summary[key], key)
                if mapping == ORDERS:  # the others have the time of their import
                    assert_same(self, people(self.cluster), once)
                else:
                    person = self.get("phone:13900010001")
                    self.assertEqual((person["counters"], sorted(person["tags"])), ({"points": 120}, ["new", "vip"]))
                self.undo(second)

    def test_the_second_of_two_overlapping_exports_stays_whole(self):
        alone = self.send(orders("daily", range(3, 12)), ORDERS)
        expected = people(self.cluster)
        self.undo(alone)
        first, second = (self.send(orders("daily", range(n, n + 9)), ORDERS) for n in (0, 3))
        self.assertEqual(self.summary["duplicates"], 6)
        preview = self.undo(first)
        self.assertEqual((preview["copying_imports"], preview["events"][0]["count"]), ([second], 3))
        assert_same(self, people(self.cluster), expected)

    def test_orders_that_a_wrong_file_has_changed_return(self):
        self.send(orders("changed", range(6)), ORDERS, "--no-undo")
        before = people(self.cluster)
        wrong = self.send(orders("changed", range(6), amount=70), ORDERS.replace("updated", "skip"), "--correct")
        self.assertIn("  order: count +0, amount +180\n", self.cluster.ctl("import", "undo", wrong, "--preview").stdout)
        self.undo(wrong)
        assert_same(self, people(self.cluster), before)

    def test_a_later_list_gives_its_balance_and_tags_once_the_wrong_one_is_undone(self):
        for who, options in (("later1", ()), ("later2", ("--no-undo",))):
            wrong = self.send(members(f"{who},,上海,9000,vip;wrong"), MEMBERS)
            self.send(members(f"{who},,北京,90,vip"), "source: crm\n" + MEMBERS, *options)
            self.assertEqual((self.summary["balances_opened"], self.summary["balances_kept"]), (0, 1))
            self.send(lines([{"message_id": "earned", "ids": {"member": who}, "add": {"points": 5}}]))
            self.assertEqual(self.undo(wrong)["counters"], {"points": 8910})
            person = self.get(f"member:{who}")
            self.assertEqual((person["counters"], person["tags"], person["traits"]),
                             ({"points": 95}, ["vip"], {"city": "北京"}))

    def test_a_person_who_returns_after_an_erase_is_named_with_her_withheld_balance(self):
        self.send(members("returned,,,100,"), MEMBERS)
        self.cluster.ctl("erase", "member:returned", "--yes")
        earned = [{"message_id": "earned", "ids": {"member": "returned"}, "add": {"points": 3}}]
        self.cluster.wait(lambda: self.cluster.events(earned, check=False).returncode == 0, "a new event counts")
        out = self.cluster.ctl("import", self.write("file", members("returned,,,101,")), "--json", *PATIENT,
                               "--map", self.write("map.yml", MEMBERS), check=False)
        summary = json.loads(out.stdout)
        self.assertEqual((out.returncode, summary["rejected"], summary["balances_withheld"]["points"]["points"]),
                         (1, 0, 101))
        self.assertEqual(self.get("member:returned")["counters"], {"points": 3})

    def test_displaced_phones_return(self):
        def phones(prefix):
            return members(*(f"moved{i % 2},{prefix}{i},,," for i in range(6)))

        self.send(phones("1390002000"), MEMBERS, "--no-undo", "--in-flight", "1")
        before = [self.get(f"member:moved{i}")["identities"] for i in range(2)]
        wrong = self.send(phones("1370002000"), MEMBERS)
        self.assertIsNone(self.get("phone:13900020000"))
        self.assertEqual(self.undo(wrong)["stays"]["refused_links"], 2)
        self.assertIsNone(self.get("phone:13700020000"))
        for i, identities in enumerate(before):
            self.assertEqual(self.get(f"phone:1390002000{i}")["identities"], identities)

    def test_people_of_one_phone_return_from_a_member_who_has_displaced_them(self):
        phones = [f"139000400{i:02}" for i in range(30)]
        self.send(members(*(f",{phone},城{i},{i + 1}," for i, phone in enumerate(phones))), MEMBERS, "--no-undo")
        wrong = self.send(members(*(f"everybody,{phone},,," for phone in phones)),
                          MEMBERS + "accept: {shared_identity member: yes, placeholder_identity member: yes}",
                          "--in-flight", "1")
        self.assertIsNone(self.get(f"phone:{phones[0]}"))
        self.undo(wrong)
        for i, phone in enumerate(phones):
            person = self.get(f"phone:{phone}")
            self.assertEqual((person["traits"], person["counters"]), ({"city": f"城{i}"}, {"points": i + 1}))

    def test_spent_points_stay_spent(self):
        wrong = self.send(members("spender,,,500,"), MEMBERS)
        self.send(lines([{"message_id": "gift", "ids": {"member": "spender"}, "spend": {"points": 200}}]))
        shown = self.cluster.ctl("import", "undo", wrong, "--yes").stdout
        self.assertRegex(shown, r"(?s)points: -500\n.*spends: 1; .*overdrawn: 1; .* is undone\.\n$")
        self.assertEqual(self.get("member:spender")["counters"], {"points": -200})

    def test_a_watch_names_the_undo(self):
        def watch(*options):
            out = self.cluster.ctl("watch", "watched", "--once", "--json", "--cursor-file", f"{self.folder}/cursor",
                                   *options).stdout
            return [(t["event"], t.get("cause")) for t in map(json.loads, out.splitlines()) if "event" in t]

        self.cluster.ctl("segment", "define", "watched", "tag(watched)")
        self.send(members("watched0,,上海,,"), MEMBERS, "--no-undo")
        wrong = self.send(members("watched0,,,,watched", "watched1,,,,watched"), MEMBERS)
        self.assertEqual(watch("--from", "start"), [("enter", None)] * 2)
        self.undo(wrong)
        self.assertEqual(watch(), [("exit", "undo")] * 2)

    # --- the commands ---

    def test_the_files_of_one_command_are_one_import(self):
        paths = [self.write(name, members(f"several{i},,上海,,")) for i, name in enumerate(("会员\udcbb.csv", "b.csv"))]
        shown = self.cluster.ctl("import", *paths, "--map", self.write("map.yml", MEMBERS), "--as-of", str(DAY)).stdout
        newest = self.listed()[0]
        self.assertIn(f"undo: until {newest['undo_until']}, oneidctl import undo {newest['id']} ", shown)
        self.assertEqual((newest["state"], newest["rows"], newest["complete"]), ("open", 2, True))
        self.assertRegex(self.cluster.ctl("imports").stdout,
                         rf"\n{newest['id']} .*\?\.csv and 1 more +2 +open +\d{{4}}-")
        self.assertEqual(self.undo(newest["id"])["people_gone"], 2)

    def test_nothing_is_listed_unless_a_row_is_sent(self):
        before, path = self.listed(), self.write("list.csv", members("unsent,13900030001,上海,1,"))
        self.cluster.ctl("import", path, "--guess", "--preview")
        self.assertIn("--yes is needed", self.cluster.ctl("import", path, "--guess", data="", check=False).stderr)
        self.assertEqual(self.cluster.ctl("import", "-", data="no event\n", check=False).returncode, 1)
        self.assertIsNone(self.send(""))
        self.assertIsNone(self.send(members("unsent,,上海,,"), MEMBERS, "--no-undo"))
        self.assertEqual(self.listed(), before)

    def test_only_a_yes_undoes(self):
        wrong = self.send(members("asked,,上海,,"), MEMBERS)
        self.assertFalse(self.cluster.json("import", "undo", wrong, "--preview")["done"])
        self.assertIn("--yes is needed", self.cluster.ctl("import", "undo", wrong, data="y\n", check=False).stderr)
        for word, status in (("n", 1), ("y", 0)):
            self.assertIsNotNone(self.get("member:asked"))
            undo = Asked(self.cluster, wrong)
            self.addCleanup(undo.close)
            self.assertIn("people removed: 1", undo.shown)
            undo.answer(word)
            self.assertEqual(undo.finish()[0], status)
        self.assertIsNone(self.get("member:asked"))
        self.assertIsNone(self.undo(wrong))

    def test_wrong_words(self):
        for words, status in ((["undo"], 2), (["undo", "yesterday"], 2), (["undo", "4294967297"], 2),
                              (["undo", "7", "8"], 2), (["undo", "7", "--guess"], 2), (["undo", "7", "--yes"], 1)):
            self.assertEqual(self.cluster.ctl("import", *words, check=False).returncode, status, words)

    def test_a_file_in_place_of_the_id(self):
        out = self.cluster.ctl("import", "undo", self.write("wrong.csv", members()), check=False)
        self.assertEqual(out.returncode, 2)
        self.assertIn("not its file; oneidctl imports lists the IDs", out.stderr)

    def test_an_undo_that_changes_nothing_says_so(self):
        event = {"ids": {"member": "same"}, "traits": {"city": "上海"}}
        self.send(lines([{**event, "message_id": "same1"}]), None, "--no-undo")
        again = self.send(lines([{**event, "message_id": "same2"}]))
        self.assertIn("The undo changes none of their data.", self.cluster.ctl("import", "undo", again, "--yes").stdout)
        self.assertIn("already undone", self.cluster.ctl("import", "undo", again).stderr)

    def test_files_named_like_the_words_are_imported(self):
        kept = self.send(members("named,,上海,,"), MEMBERS)
        command = [os.path.abspath(f"{BIN}/oneidctl"), "import", "undo", kept, "--yes", "-c", self.cluster.file]
        for name, status, text in ((kept, 1, "another folder"), ("undo", 0, "accepted 2")):
            self.write(name, lines([{"message_id": name, "ids": {"member": "named"}}]))
            out = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)
            self.assertEqual(out.returncode, status, out.stderr)
            self.assertIn(text, out.stdout + out.stderr)
        self.assertEqual(self.listed()[1]["state"], "open")

    def test_an_interrupted_import_tells_its_id(self):
        p, import_id = self.pipe("interrupted")
        p.send_signal(signal.SIGTERM)
        self.assertEqual(p.wait(WAIT_S), -signal.SIGTERM)
        self.assertIn(f"oneidctl import undo {import_id} ", p.communicate()[1])
        self.assertIsNone(self.listed()[0]["rows"])
        self.assertEqual(self.undo(import_id)["people_gone"], 1)

    def test_an_undo_stops_a_running_import(self):
        p, import_id = self.pipe("running")
        self.undo(import_id)
        errors = p.communicate(lines([{"message_id": "second", "ids": {"member": "running"}}]), WAIT_S)[1]
        self.assertEqual((p.returncode, errors),
                         (1, "oneidctl: import stopped: the import was undone while it ran, and none of it counts\n"))
        self.assertIsNone(self.get("member:running"))


class RestartTest(ClusterTest):
    options = {"nodes": 2, "shards": 2, "schema": shipped_schema()}

    def test_an_undo_outlasts_its_command_and_all_processes(self):
        c = self.cluster
        c.events([{"ids": {"tmall": f"t{i}"}, "add": {"points": i}} for i in range(100)])
        before = people(c)
        wrong = c.json("import", "-", data=lines(
            {"message_id": f"w{i}", "ids": {"tmall": f"t{i}", "unionid": f"u{i // 2}"}, "tags": ["wrong"]}
            for i in range(200)))["import"]["id"]
        undo = Asked(c, wrong)
        self.addCleanup(undo.close)
        c.terminate(f"node-{c.json('status', check=False)['shards'][1]['leader']}")
        undo.answer("y")
        c.wait(lambda: c.json("imports")["imports"][0]["state"] == "undoing", "the undo is decided")
        undo.read_until("waiting for a shard")
        undo.process.send_signal(signal.SIGINT)
        status, rest = undo.finish()
        self.assertEqual(status, 1)
        self.assertIn("the undo goes on", rest)
        warnings = c.json("check", "--quick", "--deadline", "500", check=False)["warnings"]
        self.assertIn(wrong, next(w["text"] for w in warnings if w["warning"] == "undo_unfinished"))
        for key in list(c.processes):
            c.kill(key)
        c.start()
        self.assertIn("is undone", c.ctl("import", "undo", wrong, *PATIENT).stdout)
        assert_same(self, people(c), before)
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])


class RolesTest(test_permissions.KeyedTest):
    def test_writers_import_and_only_admins_undo(self):
        self.key("till", "writer", "--write", "member, city")
        self.key("job", "writer")
        event = lines([{"message_id": "1", "ids": {"member": "ann"}, "traits": {"city": "Wuhan"}}])
        till, job = (json.loads(self.as_key(name, "import", "-", "--json", data=event).stdout)["import"]["id"]
                     for name in ("till", "job"))
        self.assertEqual([(i["id"], i["sender"]) for i in self.ask("admin", "imports")["imports"]],
                         [(job, "job"), (till, "till")])
        self.assertEqual([i["id"] for i in self.ask("till", "imports")["imports"]], [till])
        for option in ("--preview", "--yes"):
            self.refused(self.as_key("job", "import", "undo", job, option), "not allowed")
        self.assertEqual(self.ask("admin", "import", "undo", till, "--yes")["import"]["undone_by"], "admin")
        self.assertEqual(self.cluster.count("city = Wuhan"), 1)
        for name, action in (("till", "import_begin"), ("till", "import_end"), ("admin", "undo")):
            last = self.audit(name, action)[-1]
            self.assertEqual((str(last["import"]), last["outcome"]), (till, "OK"))
