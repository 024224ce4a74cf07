"""After a restore the automations are held, later withdrawals come back, and the console's changes are listed."""
import json
import os
import pathlib
import pty
import subprocess
import unittest

from automating import GIFT, ORDER, AutomatedCluster, message
from browser import add_account, session_headers
from harness import BIN, PATIENT, WAIT_S
from test_restore import ArchiveCase, iso, now_ms

SCHEMA = """identities:
  - {name: member, limit: 1}
  - {name: phone, limit: 3, normalize: phone, over_limit: newest}
traits: [{name: guide, type: enum}, {name: points, type: counter, min: 0, ledger: true}]
consents: {marketing: [email, sms]}
"""
YES = {"marketing.sms": {"given": True, "at": "2025-01-01T10:00:00"}}
NO = {"marketing.sms": False}


def kinds(told):
    return [left["kind"] for left in told["left"]]


class RestoreCase(ArchiveCase):
    def back_up(self, c):
        """Returns a time that has all earlier changes, and no later one."""
        cut = json.loads(self.backup(c, "run", "--json").stdout)["restorable_ms"]
        c.wait(lambda: now_ms() > cut + 500, "the cut has passed on every clock")
        return iso(cut)

    def go_back(self, c, *options, target=None):
        c.terminate(*c.processes)
        restored = self.restore(c, *options, target=target)
        c.start()
        return restored

    def resume(self, c, *options, skip="backup,check", status=0):
        out = c.ctl("resume", "--json", "--skip", skip, *options, data="", check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        self.said = out.stderr
        return json.loads(out.stdout or "null")

    def noes(self, c, key):
        return [s for s in c.json("consent", key, *PATIENT)["statements"] if not s["given"]]


class HoldTest(RestoreCase):
    def lose(self, later):
        """Three members are due for a reminder at the restored time. Returns the restored cluster."""
        c = AutomatedCluster()
        self.addCleanup(c.stop)
        c.start().terminate("gateway-1")
        c.define("welcome", "has(member)", [GIFT, {"name": "remind", "consent": "marketing.sms", "post": "sms"}],
                 exit="count(order, ever) >= 1")
        c.send(["member:m1", "member:m2", "member:m3"], consent=YES)
        cut = self.back_up(c)
        c.events(later)
        self.back_up(c)
        self.assertEqual(self.go_back(c, "--at", cut)["automations"], "held")
        c.wait(lambda: "held after a restore" in c.log("gateway-1"), "the gateway meets the hold")
        return c

    def health(self, c):
        found = c.json("check", "--quick", *PATIENT, check=False)
        return {w["warning"] for w in found["warnings"]} | {f["finding"] for f in found["cluster"]}

    def test_only_one_is_reminded(self):
        """Case 01. Nobody sends the opt-outs again, and m4 has joined after the restored time."""
        resent = [message("member:m2", event=ORDER), message("member:m4", consent=YES)]
        c = self.lose([*resent, *(message(f"member:m{i}", consent=NO) for i in (1, 4))])
        held = self.resume(c, "--yes")
        self.assertEqual((held["automations"], held["steps"]["withdrawals"]), ("held", "done"))
        self.assertEqual(kinds(held),
                         ["resend", "backup", "old_folders", "note", "posts", "withdrawals_wait", "release"])
        self.assertIn("import --paid", str(held["left"]))
        self.assertEqual((c.count("true"), c.count("consent(marketing.sms)")), (3, 2))
        self.assertEqual(self.resume(c, "--yes")["automations"], "held")
        self.assertEqual(self.health(c) & {"restore_held", "automation_unattended"}, {"restore_held"})
        restart = c.ctl("webhook", "restart", "automations.all", "now", "--yes", *PATIENT, check=False)
        self.assertIn("held after a restore", restart.stderr)
        self.assertIn("held after a restore", c.automation("show", "welcome")["notes"][0])

        c.events(resent)
        self.assertEqual((c.records("welcome"), c.receiver.attempts), (0, []))
        released = self.resume(c, "--release")
        self.assertEqual((released["automations"], released["due"], released["left"]), ("released", 3, []))
        c.wait_records("welcome", 6)
        self.assertEqual(c.receiver.reached("welcome/remind"), ["member:m3"])
        self.assertEqual(len(self.noes(c, "member:m1")), 1)
        self.assertNotIn("restore_held", self.health(c))
        self.assertIn("were not held", c.ctl("resume", "--release").stdout)

    def test_a_release_ends_the_hold_after_the_withdrawals(self):
        c = self.lose([message("member:m1", consent=NO)])
        self.assertEqual(self.resume(c, status=1)["automations"], "held")
        listed, = pathlib.Path(c.folder, "data").glob("restore-*.withdrawals.jsonl")
        whole = listed.read_bytes()
        listed.write_bytes(whole[:20])
        self.assertEqual(self.resume(c, "--release", status=1)["automations"], "held")
        self.assertIn("line 1: this is no withdrawal", self.said)
        listed.write_bytes(whole)
        self.assertEqual(c.records("welcome"), 0)
        self.assertIn("released; steps that are due: 3", c.ctl("resume", "--release").stdout)
        c.wait_records("welcome", 6)
        self.assertEqual(c.receiver.reached("welcome/remind"), ["member:m2", "member:m3"])

        self.resume(c, "--yes", "--hold")
        c.wait(lambda: c.gateway_metrics()["oneid_gateway_automation_lease"] == 0, "a late hold takes the lease away")

    def test_no_post_is_repeated_by_an_automation_that_is_defined_again(self):
        c, steps = AutomatedCluster(), [GIFT, {"name": "remind", "consent": "marketing.sms", "post": "sms"}]
        self.addCleanup(c.stop)
        c.start().send(["member:m1"], consent=YES)
        cut = self.back_up(c)
        c.define("welcome", "has(member)", steps)
        c.wait_records("welcome", 2)
        self.back_up(c)
        self.assertEqual(self.go_back(c, "--at", cut)["automations"], "held")
        self.resume(c, "--yes")
        c.define("welcome", "has(member)", steps)
        self.assertEqual(self.resume(c, "--release")["left_out"], 1)
        self.assertEqual(c.outcome("member:m1", "welcome/remind/ever"), "skipped")
        self.assertEqual((len(c.receiver.attempts), c.points("member:m1")), (1, [100]))

    def test_a_terminal_keeps_the_hold_and_a_wrong_list_stays_out(self):
        c = self.lose([message("member:m1", consent=NO)])
        terminal, its_end = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, its_end)
        os.write(terminal, b"\n")
        subprocess.run([f"{BIN}/oneidctl", "resume", "-c", c.file, "--skip", "withdrawals,backup,check"],
                       stdin=its_end, capture_output=True, timeout=WAIT_S, check=True)
        again = self.resume(c, "--yes")
        self.assertEqual((again["automations"], again["steps"]["withdrawals"]), ("held", "declined"))

        next(pathlib.Path(c.folder, "data").glob("restore-*.resume.json")).unlink()
        self.resume(c, "--release", "--hold", status=2)
        self.resume(c, "--release", status=1)
        self.assertEqual(self.resume(c, "--release", skip="withdrawals")["automations"], "released")
        self.assertEqual(c.count("consent(marketing.sms)"), 3)


class ChangesTest(RestoreCase):
    def test_the_no_holds_and_the_other_changes_are_listed(self):
        """Case 02, from a plan. Two more opt-outs come after the archive's end."""
        c = self.new_cluster(nodes=1, shards=2, gateways=1, secure=True, schema=SCHEMA,
                             gateway_options="console: true", sections="accounts: ./accounts.yml")
        accounts = {"li": ["desk", "--daily", "points=500"], "an": ["analyst"],
                    "g1": ["guide", "--scope", "guide = g1", "--assign", "guide=g1", "--daily", "claim=1"]}
        for name, terms in accounts.items():
            add_account(c, name, *terms)
        c.start().events([message("member:M1", consent=YES, traits={"guide": "g1"}),
                          message("member:M2", consent=YES)])
        sessions = {name: session_headers(c, name) for name in accounts}

        def post(who, path, **body):
            answer = c.http("POST", f"/v1/{path}", body, None, sessions[who])
            self.assertIn(answer.status, (200, 202), answer.body)
            return answer

        def adjust(key, **change):
            return post("li", "people/adjust", key=key, request_id="r", reason="other", ticket="T-1", **change).json

        cut = self.back_up(c)
        adjust("member:M1", opt_out=["marketing.sms"])
        adjust("member:M1", counters={"points": 400})
        post("an", "segments/update", expr="guide = g1", job="leaves", set={"guide": "g2"})
        post("g1", "people/enrol", key="phone:13900000008")
        post("g1", "people/claim", key="member:M2")
        said, = self.noes(c, "member:M1")
        self.back_up(c)
        adjust("member:M2", opt_out=["marketing.sms"])
        stranger = adjust("phone:13900000008", opt_out=["marketing"])["one_id"]

        plan = f"{self.top}/restore.plan"
        self.assertIn("later withdrawals: 1;", self.backup(c, "plan", "--at", cut, "--out", plan).stdout)
        self.go_back(c, target=plan)
        told = self.resume(c, "--yes")
        self.assertEqual(c.count("consent(marketing.sms)"), 0)
        self.assertIn(f"not repeated: the opt-out of {stranger}", self.said)
        self.assertIn("withdrawals", kinds(told))
        self.assertIn(["points +400"], [line.get("changes") for line in told["audited"]])
        self.assertNotIn("opt_out", str(told["audited"]))
        text = c.ctl("resume", "--yes", "--skip", "backup,check").stdout
        self.assertRegex(text, r"adjust .*points \+400.*account:li")
        self.assertRegex(text, r"adjust .*trait guide.*account:g1")
        self.assertRegex(text, r"enrol .*namespace phone .*is_new yes .*account:g1")
        self.assertRegex(text, r"update_end .*guide = .*people 1 .*account:an")
        self.assertIn(said["received"], [no["at"] for no in self.noes(c, "member:M1")])
        self.assertEqual([no["proof"] for no in self.noes(c, "member:M2")], [said["proof"]])

    def test_noes_by_one_id_of_refused_rows_of_undone_imports_and_of_erased_people(self):
        c = self.new_cluster(nodes=1, shards=2, schema=SCHEMA).start()
        mapping = pathlib.Path(self.top, "list.yml")
        mapping.write_text("source: list\ncolumns: {m: id member, p: id phone, n: add points, "
                           "sms: consent marketing.sms}\naccept: {no_key: yes}\n", encoding="ascii")

        def load(*rows):
            table = pathlib.Path(self.top, "list.csv")
            table.write_text("\n".join(("m,p,n,sms", *rows, "")), encoding="ascii")
            return c.json("import", str(table), "--map", str(mapping), *PATIENT, check=False)

        def undo(summary):
            c.ctl("import", "undo", summary["import"]["id"], "--opt-outs", "remove", "--yes", *PATIENT)

        c.events([message(f"member:M{i}", f"phone:1390000000{i}", consent=YES) for i in range(1, 7)])
        wrong_phone = load("M1,13900000009,,")
        cut = self.back_up(c)
        c.events([{"one_id": c.json("get", f"member:M{i}", *PATIENT)["one_id"], "consent": NO} for i in (1, 4, 5)])
        self.assertEqual(load("M6,,1,", "M2,,much,no", "M7,,much,no")["opt_outs"], 2)
        undo(load("M6,,2,no", "M3,,much,no"))
        c.ctl("erase", "member:M4", "--yes", *PATIENT)
        self.back_up(c)
        for who in ("member:M5", "member:M7"):  # only the audit log has these
            c.ctl("erase", who, "--yes", *PATIENT)
        self.assertEqual(self.go_back(c, "--at", cut)["withdrawals"], 2)
        self.assertNotIn("withdrawals", kinds(self.resume(c, "--yes")))
        self.assertEqual([len(self.noes(c, f"member:M{i}")) for i in (1, 2, 3, 6)], [1, 1, 0, 0])
        undo(wrong_phone)
        self.assertEqual((c.count("true"), c.count("consent(marketing.sms)")), (4, 2))
        c.ctl("unlink", "member:M1", "phone:13900000001", "--yes", *PATIENT)
        self.assertEqual([len(self.noes(c, who)) for who in ("member:M1", "phone:13900000001")], [1, 1])

    def test_damage_after_the_restored_time_is_told(self):
        c = self.new_cluster(nodes=1, shards=1, schema=SCHEMA).start()
        c.events([message("member:M1", consent=YES)])
        cut = self.back_up(c)
        copies = pathlib.Path(self.url, "copies")
        earlier = set(copies.glob("*/*"))
        c.events([message("member:M1", consent=NO)])
        self.back_up(c)
        for piece in set(copies.glob("*/*")) - earlier:
            piece.write_bytes(piece.read_bytes()[:-1])
        self.go_back(c, "--at", cut)
        self.assertIn("Send the later withdrawals of consent again", str(self.resume(c, "--yes")["left"]))

    def test_an_erased_person_s_displaced_and_unlinked_phone_stays_barred(self):
        """The case held_restore_repeats_erase."""
        c = self.new_cluster(nodes=1, shards=2, schema=SCHEMA).start()
        c.events([message("member:M1")])
        cut = self.back_up(c)
        events = [message("phone:13900000001", ts=cut, counters={"points": 50}, consent=NO)]
        c.events(events)
        for last in (1, 2, 3, 4, 1):
            events.append(message("member:M1", f"phone:1390000000{last}", ts=iso(now_ms())))
            c.events(events[-1:])
        c.ctl("unlink", "member:M1", "phone:13900000001", "--yes", *PATIENT)
        c.ctl("erase", "member:M1", "--yes", *PATIENT)
        self.back_up(c)
        self.assertNotIn("withdrawals", self.go_back(c, "--at", cut))
        sent = c.json("import", "-", *PATIENT, data="".join(json.dumps(e) + "\n" for e in events), check=False)
        self.assertEqual((sent["sent"], c.count("points > 0")), (len(events), 0))


if __name__ == "__main__":
    unittest.main(verbosity=2)
