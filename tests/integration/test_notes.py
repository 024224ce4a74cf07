"""An answer says when a measure without a window covers only the kept days."""
import re
import subprocess

from harness import KEY, ClusterTest
from outsider import PYTHON, python_environment
from test_sdks import shipped_schema

OVERDUE = "days(order) >= 3 and (today - last(order)) * (days(order) - 1) > 2 * (last(order) - first(order))"
NOTE = ("a measure of 'order' has no window, so it covers only the last 1100 days (keep_days); "
        "write 1100d to confirm that, or 'ever' for a count, sum or avg of all time")


class NotesTest(ClusterTest):
    options = {"nodes": 1, "shards": 2, "schema": shipped_schema(), "gateways": 1, "secure": False,
               "sources": {"shop": (KEY, "write, read, export, define")}}

    def setUp(self):
        super().setUp()
        self.cluster.events([{"ids": {"member": f"m{i}"}, "event": {"name": "order", "amount": 5}} for i in range(3)])

    def test_the_command_line_has_one_note_for_each_event(self):
        c = self.cluster
        noted = [("segment", "define", "buyers", "count(order) >= 1"), ("trait", "define", "overdue", OVERDUE),
                 ("count", OVERDUE), ("count", "overdue"), ("count", "segment(buyers)", "--explain"),
                 ("list", "sum(order.amount) > 1"), ("breakdown", "true", "--by", "order.shop"),
                 ("report", "true", "--measure", "sum(order.amount)"), ("segment", "overlap", "buyers", "true")]
        for command in noted:
            self.assertEqual(c.json(*command)["notes"], [NOTE], command)
        for command in [*noted, ("export", "true", "--fields", "count(order)"),
                        ("update", "segment(buyers)", "--tag", "buyer", "--dry-run")]:
            self.assertEqual(c.ctl(*command).stderr.count(f"note: {NOTE}\n"), 1, command)
        notes = c.json("count", "count(view) = 0 and count(order) > 0")["notes"]
        self.assertEqual([re.search(r"'(\w+)'.*?(\d+) days", note).groups() for note in notes],
                         [("view", "90"), ("order", "1100")])
        for expr in ["count(order, 1100d) > 0", "sum(order.amount, ever) > 0", "first(order) = last(order)", "true"]:
            self.assertNotIn("notes", c.json("count", expr), expr)
            self.assertEqual(c.ctl("count", expr).stderr, "", expr)

    def test_an_own_window_has_a_note_if_it_can_begin_before_the_kept_days(self):
        for expr, kept in [("count(order, first(order) + 1d..today) = 0", [("order", "1100")]),
                           ("first(order.category) = a", [("order", "1100")]),
                           ("count(view, last(order, 365d)..today) = 0", [("view", "90")]),
                           ("count(order, first(view, 30d) + 1d..today) = 0", [])]:
            notes = self.cluster.json("count", expr).get("notes", [])
            self.assertEqual([re.search(r"'(\w+)'.*no value.*?(\d+) days", note).groups() for note in notes], kept)

    def test_http_answers_have_the_note(self):
        def post(path, **body):
            answer = self.cluster.http("POST", f"/v1/{path}", body)
            self.assertEqual(answer.status, 200, answer.body)
            return answer

        expr = "count(order) >= 1"
        self.assertEqual(post("segments/count", expr=expr).json["notes"], [NOTE])
        self.assertEqual(post("segments/top", expr="true", sort="count(order)").json["notes"], [NOTE])
        first = post("segments/list", expr=expr, limit=1).json
        self.assertEqual(first["notes"], [NOTE])
        self.assertNotIn("notes", post("segments/list", expr=expr, limit=1, cursor=first["cursor"]).json)
        self.assertEqual(post("segments/report", expr=expr, format="csv").headers.get_all("Oneid-Note"), [NOTE])
        self.assertEqual(post("export", expr=expr, fields=["city"]).headers.get_all("Oneid-Note"), [NOTE])
        self.assertEqual(self.cluster.http("PUT", "/v1/segments/buyers", {"expr": expr}).json["notes"], [NOTE])

    def test_python_logs_a_note_once(self):
        program = "import sys, oneid; c = oneid.Client(sys.argv[1]); print([c.count('count(order) = 1') for _ in 'ab'])"
        done = subprocess.run([PYTHON, "-c", program, self.cluster.router_ends[0]], env=python_environment(),
                              capture_output=True, text=True, check=False)
        self.assertEqual((done.stdout, done.stderr), ("[3, 3]\n", f"{NOTE}\n"))
