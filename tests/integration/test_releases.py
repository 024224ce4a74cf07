"""Today's programs open the frozen folders of each release, switch them, and answer as that release did.

tests/releases/freeze describes the files. The clocks are pinned, so the date of the run does not matter.
"""
import json
import re
import subprocess
import sys
import unittest

from harness import BIN, PATIENT, SCHEMA, WAIT_S, Cluster, faketime_library
from marks import unsanitized
from outsider import PYTHON
from released import COMMITS, PREVIOUS, ROOT

sys.path.append(str(ROOT / "tests/releases"))
import answers  # noqa: E402
import rows  # noqa: E402
from pinned import HERE, NODES, OPENED_AT, REPLAYED_AT, YEARS_LATER, PinnedCluster  # noqa: E402

SINCE_04 = sorted(COMMITS.keys() - {"0.1", "0.2", "0.3"})
SINCE_05, SINCE_06 = SINCE_04[1:], SINCE_04[2:]
needs_clock = unittest.skipUnless(faketime_library(), "needs Debian's libfaketime: skipped")


@unsanitized
class ComparisonTest(unittest.TestCase):
    def test_only_added_keys_pass(self):
        recorded = {"count": 1, "cursor": "<any text>", "list": [{"ok": True}], "traits": {"city": "Wuhan"}}

        def found(answer):
            return list(answers.differences(recorded, answers.masked(answer, ["cursor"])))

        answer = recorded | {"cursor": "01ab"}
        self.assertEqual(found(answer | {"new": 1, "list": [{"ok": True, "new": 1}]}), [])
        for change in ({"count": 2}, {"count": "1"}, {"cursor": 7}, {"cursor": None}, {"list": []}, {"list": [{}]},
                       {"list": [{"ok": 1}]}, {"list": [{"ok": True}] * 2}, {"traits": {"city": "Wuhan", "name": "x"}}):
            self.assertEqual(len(found(answer | change)), 1, change)

    def test_a_warning_may_be_added_but_not_lost(self):
        old, new = {"warning": "key_unused"}, {"warning": "no_backup"}
        self.assertEqual(list(answers.differences({"warnings": [old]}, {"warnings": [new, old]})), [])
        self.assertEqual(len(list(answers.differences({"warnings": [old]}, {"warnings": [new]}))), 1)

    def test_a_role_gains_exactly_the_announced_rights(self):
        for role, rights, n in (("analyst", ["read", "update"], 0), ("analyst", ["read"], 1),
                                ("analyst", ["read", "update", "erase"], 1), ("agent", ["read", "update"], 1)):
            found = answers.differences({"role": role, "rights": ["read"]}, {"role": role, "rights": rights})
            self.assertEqual(len(list(found)), n, (role, rights))

    def test_a_former_key_is_compared_under_its_name_of_today(self):
        names, data = {"events": "metrics", "formerly": None}, {"traits": {"events": 1}}
        self.assertEqual(answers.respelled([{"events": 1, "formerly": 2}, {"events": 1, "metrics": 3}, data], names),
                         [{"metrics": 1}, {"metrics": 3}, data])


def is_about_a_client(question):
    """Other programs only write, and later answers have their data."""
    return "follower" in question or "service" in question or question.get("program", [""])[0] == "probe.c"


class EachRelease:
    release = None
    gateways = 1

    def file(self, name):
        return HERE / self.release / name

    def recorded(self, name):
        return [step for step in answers.load(self.file(f"{name}.json"))
                if self.release == PREVIOUS or not is_about_a_client(step["ask"])]

    def thaw(self, name, at=OPENED_AT, gateways=0):
        c = self.enterContext(PinnedCluster(at, gateways))
        c.thaw(self.file(f"{name}.tar.xz"))
        answers.unpack_client(c, HERE / PREVIOUS / "client.tar.xz")
        return c

    def open(self, c):
        c.start_leaders()
        if self.release != PREVIOUS:
            for args in (["count", "true"], ["get", "member:c1-3"], ["segment", "define", "early_bird", "true"]):
                refused = c.ctl(*args, *PATIENT, check=False)
                self.assertEqual((refused.returncode, refused.stdout), (1, ""), args)
                self.assertIn("run 'oneidctl upgrade'", refused.stderr)
        c.upgrade()
        c.settle()

    def expect(self, c, name):
        steps = self.recorded(name)
        if c.switched_to:
            steps = [answers.after_switch(c, step) for step in steps]
        if differences := answers.check(c, steps):
            self.fail("\n".join([f"the answers differ from {self.file(name)}.json:", *differences]))

    def test_the_stopped_folder_switches_and_answers(self):
        c = self.thaw("stopped", gateways=self.gateways)
        self.open(c)
        self.expect(c, "stopped")
        c.halt()
        c.serve()
        self.expect(c, "restarted")

    def test_the_stopped_folder_opens_years_later(self):
        c = self.thaw("stopped", YEARS_LATER)
        self.open(c)
        c.wait_expired()
        if self.release in SINCE_04:
            c.wait_imports_closed()
        self.expect(c, "later")

    def test_the_shipped_cluster_file_starts(self):
        c = self.enterContext(PinnedCluster(OPENED_AT, self.gateways))
        c.use_shipped(self.file("cluster.yml"))
        c.serve()
        self.expect(c, "shipped")


class EachReleaseAfter01(EachRelease):
    def test_the_killed_folder_ends_its_merges_and_has_all_acknowledged_events(self):
        c = self.thaw("killed")
        self.open(c)
        self.expect(c, "killed")

    def test_the_killed_log_leads_to_the_recorded_rows(self):
        c = self.thaw("killed", REPLAYED_AT)
        digests = json.loads(self.file("digests.json").read_text("utf-8"))
        self.assertTrue(any(rows.digests(c.node_folder(i)) != digests for i in NODES))
        c.replay()
        for i in NODES:
            self.assertEqual(rows.digests(c.node_folder(i)), digests, f"node {i}")


class EachReleaseAfter02(EachReleaseAfter01):
    def test_the_archive_restores(self):
        c = self.thaw("archive")
        self.expect(c, "archive")
        c.serve()
        if self.release != PREVIOUS:
            c.switched_to = c.json("status")["rules"]  # by the restore
        self.expect(c, "restored")


class PreviousRelease(EachReleaseAfter02):
    python_schema = SCHEMA.replace(
        "points, type: counter}", "points, type: counter, min: 0}\n  - {name: likes, type: set}").replace(
        "events:\n", "events:\n  sale: {key: order_no, fields: {order_no: text, amount: number}, keep_days: 9,\n"
        "    lines: {sku: enum, amount: number}, metrics: [count, sum(amount)]}\n").replace(
        "identities:\n", "identities:\n  - {name: mobile, limit: 2, over_limit: newest}\n")

    def test_the_stopped_folder_answers_before_its_switch(self):
        c = self.thaw("stopped", gateways=1)
        c.serve()
        self.expect(c, "stopped")
        c.upgrade()
        c.halt()
        c.serve()
        self.expect(c, "restarted")

    def test_the_python_package_passes_its_tests(self):
        c = Cluster(nodes=1, shards=2, secure=False, schema=self.python_schema)
        self.addCleanup(c.stop)
        answers.unpack_client(c.start(), self.file("client.tar.xz"))
        c.ctl("segment", "define", "joined", "tag(joined)")
        done = subprocess.run([*answers.with_library(c), f"ONEID_ROUTER={c.router_ends[0]}", PYTHON, "-B",
                               f"{c.folder}/client/python/tests/test_oneid.py", "ClientTest"],
                              capture_output=True, text=True, timeout=WAIT_S)
        # The release notes announce each break. The first two send a part that cannot be stored. The third expects
        # a balance to be withheld, and the last expects a version to drop the amount that it leaves out.
        self.assertEqual(re.findall(r"(?m)^(?:ERROR|FAIL): (\w+)", done.stderr),
                         ["test_an_event_comes_back_as_a_profile", "test_dirty_values", "test_an_import_is_undone",
                          "test_versions_lines_and_refunds"], done.stderr)


class OnlyRelease03(EachReleaseAfter02):
    def test_stored_orders_keep_their_arithmetic_after_a_new_refund(self):
        """A new order would lose the category of its returned line, and would earn by the rule."""
        def figures():
            fields = ["sum(order.amount)", "points", "growth", "count(order where category = 奶粉)",
                      "sum(order.line.qty)",
                      "count(order where category = 奶粉 and amount > 0)"]  # this reads the order's own category
            answer = c.json("get", "member:regular1", "--fields", ", ".join(f"({f} + 0)" for f in fields), *PATIENT)
            return [n or 0 for n in answer["measures"].values()]

        c = self.thaw("stopped")
        c.upgrade_and_serve()
        before = figures()
        self.assertEqual(before, [12600, 300, 2700, 30, 90, 30])
        file, key = c.path / "cluster.yml", "    key: order_no\n"
        self.assertIn(key, file.read_text())
        file.write_text(file.read_text().replace(
            key, key + "    earn: [{counter: bonus, of: amount, rate: 1, from: 2020-01-01}]\n", 1)
            .replace("\ntraits:\n", "\ntraits:\n  - {name: bonus, type: counter}\n"))
        c.ctl("schema", "apply", "--yes", *PATIENT)
        self.assertEqual((figures(), c.count("count(order.refund) + count(order.void) > 0")), (before, 0))
        c.events([{"ids": {"member": "regular1"},
                   "event": {"name": "order", "order_no": "week 3", "refund": "R", "lines": [{"sku": "N1"}]}}])
        self.assertEqual([now - then for now, then in zip(figures(), before)], [-300, -8, -65, -1, -1, 0])
        self.assertEqual((c.count("bonus > 0"), c.count("sum(order.refund.amount) = 300")), (0, 1))
        self.assertEqual(c.json("check", *PATIENT, check=False)["findings"], [])


for name in COMMITS.keys() - {"0.1"}:
    cases = {"0.2": EachReleaseAfter01, "0.3": OnlyRelease03, PREVIOUS: PreviousRelease}.get(name, EachReleaseAfter02)
    case = f"Release{name.replace('.', '')}Test"
    globals()[case] = unsanitized(needs_clock(type(case, (cases, unittest.TestCase), {"release": name})))


# All intended differences from release 0.1 (docs/releases/upgrade-from-0.1.md), as changes of the recorded
# answers' text.
CHANGED_SINCE_01 = [
    (r'(?<=[":])(139\d{8})"', r'+86\1"'),  # phones are in E.164
    (r'"02162345679"', '"+862162345679"'),
    (r'"14155552672"', '"+8614155552672"'),  # 0.1 dropped its plus, and it looks Chinese
    (r'"10001\.0"', '"10001"'),  # a spreadsheet's spelling of a number
    (r',(13\d{9})"', r",'+86\1" + '"'),  # CSV escapes text that a spreadsheet would run ...
    (r",(\w+(;\w+)+)(?=,)", r',\\"\1\\"'),  # ... and quotes lists
    (r'(?<="catalogue": )\d+', lambda version: str(int(version[0]) + 1)),  # the schema has joined the catalogue
]
# These find nobody: the first is now another number, the others are no identities.
UNKNOWN_SINCE_01 = ["phone:+1 415 555 2672", "phone:95588", "tmall:test"]


class AnyOrder:
    def __init__(self, items):
        self.items = sorted(items)

    def __eq__(self, other):
        return self.items == sorted(other)

    def __repr__(self):
        return repr(self.items)


@unsanitized
@needs_clock
class Release01Test(EachRelease, unittest.TestCase):
    release = "0.1"
    gateways = 0

    def recorded(self, name):
        steps = super().recorded(name)
        for step in steps:
            text = json.dumps(step["answer"], ensure_ascii=False)
            for old, new in CHANGED_SINCE_01:
                text = re.sub(old, new, text)
            if name == "restarted":  # importing again has linked the number with its plus, and the newest is first
                text = text.replace('"+8614155552672"', '"+14155552672", "+8614155552672"')
            answer, args = json.loads(text), step["ask"].get("ctl", [])
            if args[:1] == ["get"] and args[1] in UNKNOWN_SINCE_01:
                answer = {"status": 1, "out": []}
            elif args[:2] == ["export", "true"]:  # beyond 16 identities, a person's are in a hash table
                wide, = (person["ids"] for person in answer["out"] if person["ids"]["order"])
                wide["order"] = AnyOrder(wide["order"])
            elif args[:2] == ["watch", "vips"] and name == "stopped":  # the journals are not converted
                self.lost, answer = answer["out"][:-1], {"status": 1, "out": []}
            elif args[:2] == ["watch", "vips"]:  # so go on from a cursor of the converted cluster
                args[args.index("--from") + 1] = self.cursor
                answer["out"] = [t for t in answer["out"] if t.get("one_id") not in {x["one_id"] for x in self.lost}]
            step["answer"] = answer
        return steps

    def convert(self, c):
        return subprocess.run(c.command("client", [f"{BIN}/oneid-convert", "-c", c.file]), capture_output=True,
                              text=True, timeout=WAIT_S)

    def open(self, c):
        done = self.convert(c)
        self.assertEqual(done.returncode, 0, done.stderr)
        super().open(c)
        self.cursor = c.json("watch", "vips", "--once", *PATIENT)["cursor"]

    def test_the_killed_folder_is_refused_and_stays_as_it_is(self):
        def contents():
            return {path: path.is_file() and path.read_bytes() for path in c.path.rglob("*")}

        c = self.thaw("killed")
        before = contents()
        done = self.convert(c)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"start release 0\.1")
        self.assertTrue(contents() == before, "a file has changed")
