#!/usr/bin/python3
"""The verdicts of tests/costs/run. The step `costs` of tools/test judges the figures themselves."""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import figures
import workloads
from figures import Figures

HERE = Path(__file__).resolve().parent
PROGRAM = Path(os.environ["ONEID_BIN"]).parent / "tests/costs/costs"
KEPT = Figures("gcc 12", {"read instructions": 100000, "read rows_read": 2, "read commits": 0}, "the first figures")


def changed(toolchain="gcc 12", **values):
    return Figures(toolchain, KEPT.table | {f"read {column}": value for column, value in values.items()})


class VerdictTest(unittest.TestCase):
    def test_three_percent_fail_in_both_directions(self):
        for instructions in (97001, 100000, 102999):
            self.assertEqual(figures.complaints(KEPT, changed(instructions=instructions)), [])
        self.assertEqual(figures.complaints(KEPT, changed(instructions=103000)),
                         ["read instructions has risen from 100000 to 103000 (+3.0%)"])
        self.assertEqual(figures.complaints(KEPT, changed(instructions=97000)),
                         ["read instructions has fallen from 100000 to 97000 (-3.0%)"])
        self.assertEqual(figures.complaints(KEPT, changed(commits=0.02)), ["read commits has risen from 0.00 to 0.02"])

    def test_figures_that_come_and_go_fail(self):
        self.assertEqual(figures.complaints(KEPT, changed(log_bytes=1)), ["read log_bytes has no figure yet"])
        self.assertEqual(figures.complaints(changed(log_bytes=1), KEPT), ["read log_bytes is not measured any more"])

    def test_another_toolchain_judges_and_renews_all_but_instructions(self):
        new = changed("gcc 14", instructions=0, rows_read=2.06)
        self.assertEqual(figures.complaints(KEPT, new), ["read rows_read has risen from 2.00 to 2.06 (+3.0%)"])
        renewed = figures.renewed(KEPT, new, "reads look for aliases")
        self.assertEqual((renewed.toolchain, renewed.table), ("gcc 12", changed(rows_read=2.06).table))

    def test_a_renewal_needs_a_new_reason(self):
        for reason in ("", "renew", " the first  figures"):
            with self.assertRaisesRegex(figures.Refused, "needs a reason"):
                figures.renewed(KEPT, changed(), reason)

    def test_an_edited_file_is_refused(self):
        text = figures.encode(KEPT)
        self.assertEqual(figures.decode(text), KEPT)
        for edited in (text.replace("100000", "110000"), text.replace("first", "second"), ""):
            with self.assertRaisesRegex(figures.Refused, "by hand"):
                figures.decode(edited)

    def test_a_wrong_answer_fails(self):
        script = workloads.Script("known_event").write()
        answers = [dict(answer) for answer in script.expected]
        script.check(answers)
        answers[-1]["points"] += 1
        with self.assertRaisesRegex(workloads.Failed, f"request {len(answers)} has the answer"):
            script.check(answers)


class RunTest(unittest.TestCase):
    def test_the_run_fails_at_three_percent_more(self):
        with tempfile.TemporaryDirectory() as folder:
            path = Path(folder) / "figures.txt"

            def run(status, *more):
                done = subprocess.run([HERE / "run", "--program", PROGRAM, "--figures", path, "--no-instructions",
                                       *more], capture_output=True, text=True)
                self.assertEqual(done.returncode, status, done.stdout + done.stderr)
                self.assertEqual(done.stderr, "")
                return done.stdout

            run(0, "--renew", "the first figures")
            first = figures.decode(path.read_text())
            path.write_text(figures.encode(Figures("gcc 1", first.table)))
            self.assertIn("skipped: instructions. Their figures are of gcc 1", run(0))

            lower = {"order bytes_written": first.table["order bytes_written"] / 1.0301}
            path.write_text(figures.encode(Figures(first.toolchain, first.table | lower)))
            self.assertRegex(run(1), r"\n\norder bytes_written has risen .*\(\+3\.0%\)\n.*run --renew \"REASON\"")


if __name__ == "__main__":
    unittest.main()
