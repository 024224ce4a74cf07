"""Who took whose phones, refused enrolments, and exports of orders while people part."""
import json
import pathlib
import signal
import struct
import subprocess
import unittest

from browser import ConsoleTest
from harness import ALL_RIGHTS, BIN, KEY, PATIENT, WAIT_S, SharedClusterTest, read_files
from test_activity import zone_at_noon
from test_export_orders import begin_export

SCHEMA = """identities:
  - {name: openid, limit: 10}
  - {name: phone, limit: 3, normalize: phone}
traits:
  - {name: guide, type: enum}
  - {name: city, type: enum}
  - {name: name, type: string}
  - {name: birth, type: date}
  - {name: joined, type: date, merge: first}
  - {name: points, type: counter}
events:
  order: {key: order_no, fields: {order_no: text, amount: number, note: text}, metrics: [count], keep_days: 100}
"""
PADDING = "x" * 250  # a few hundred rows fill a pipe


def customers(guide, n, **traits):
    return [{"ids": {"openid": f"{guide}-{i}"}, "traits": {"guide": guide, **traits}} for i in range(n)]


def lines_of(cluster, action):
    logs = pathlib.Path(cluster.folder, "data").glob("*.audit.jsonl")
    lines = (json.loads(line) for log in logs for line in log.read_bytes().split(b"\n")[:-1])
    return sorted((line for line in lines if line["action"] == action), key=lambda line: line["time"])


def stalled_export(test, cluster, *words):
    """Returns an export that has written its first bytes, and waits for its reader."""
    process = test.enterContext(subprocess.Popen([f"{BIN}/oneidctl", "export", "-c", cluster.file, *words, *PATIENT],
                                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE))
    test.addCleanup(process.kill)
    test.assertTrue(process.stdout.peek(1))
    return process


class JobsTest(SharedClusterTest):
    """Each test has the customers of its own guide."""

    options = {"nodes": 1, "shards": 2, "routers": 2, "gateways": 1, "secure": True, "schema": SCHEMA,
               "timezone": zone_at_noon()[0],
               "sources": {"li": (KEY, ALL_RIGHTS),
                           **{name: (name, "read, enrol", None,
                                     f"scope: 'guide = {name}', assign: {{guide: {name}}}, daily: {{enrol: 2}}")
                              for name in ("g1", "g2")}}}

    def audit(self, *words):
        return self.cluster.json("audit", *words, *PATIENT)

    def last_job(self, kind="export"):
        return lines_of(self.cluster, f"{kind}_begin")[-1]["job"]

    def ended_job(self, kind):
        """A gateway does not wait for the last line."""
        c, job = self.cluster, self.last_job(kind)
        c.wait(lambda: any(line["job"] == job for line in lines_of(c, f"{kind}_end")), "the job has ended")
        return self.audit("job", job)

    def assert_has(self, line, **expected):
        self.assertEqual({key: line.get(key) for key in expected}, expected)

    def assert_not_logged(self, *texts):
        files = b"".join(content for pattern in ("data/*.audit.jsonl", "data/*.audit.people/*")
                         for _, content in read_files(self.cluster.folder, pattern))
        self.assertIn(b'"action"', files)
        for text in texts:
            self.assertNotIn(text.encode(), files)

    def test_an_export_of_phones_over_two_routers(self):
        c, people = self.cluster, customers("g021", 943, birth="1990-05-01", name=PADDING)
        for i, person in enumerate(people):
            person["ids"]["phone"] = f"1390018{i:04}"
        c.events(people)
        export = stalled_export(self, c, "guide = g021 and birth > 1980-02-03", "--ids", "phone", "--fields", "name")
        job = self.last_job()
        folders = [pathlib.Path(c.folder, f"data/router-{i}.audit.people") for i in (1, 2)]
        first = 1 if (folders[0] / job).exists() else 2
        c.kill(f"router-{first}")
        try:
            exported = sorted(json.loads(line)["one_id"] for line in export.stdout)
            self.assertEqual((export.wait(WAIT_S), len(exported)), (0, 943))
            partial = c.ctl("audit", "job", job, "--deadline", "500", check=False)
            self.assertEqual(partial.returncode, 1)
            self.assertIn(f"the router at {c.router_ends[first - 1]} are missing", partial.stderr)
        finally:
            c.start_router(first)
            c.wait_serving()
        self.assertTrue(all((folder / job).stat().st_size for folder in folders))
        self.assertEqual(c.ctl("audit", "job", job, *PATIENT).stdout.split(), exported)
        row, = self.audit("person", "phone:13900180007")["jobs"]
        self.assert_has(row, job=job, action="export", name="admin", condition="guide = g021 and birth > ?",
                        ids=["phone"], fields=["name"], people=943, outcome="OK")
        self.assert_not_logged("1980-02-03", "13900180007")

    def test_a_member_is_found_after_merges_and_her_name_is_in_no_file(self):
        c = self.cluster
        for guide in "eldest", "elder", "merged":
            c.events(customers(guide, 2, name="张伟"))
        answer = c.http("POST", "/v1/export", {"expr": "guide = merged and (name = 张伟 or tag(pregnant))",
                                               "fields": ["city", 'name = "李娜"'], "ids": ["phone"]})
        self.assertEqual(answer.status, 200)
        kept = self.ended_job("export")
        self.assert_has(kept["job"], source="li", condition="guide = merged and (name = ? or tag(?))",
                        fields=["city", "name = ?"], people=2, outcome="OK")
        self.assert_not_logged("张伟", "李娜", "pregnant")
        for other in "elder-0", "eldest-0":
            c.events([{"ids": {"openid": ["merged-0", other]}}])
        c.ctl("erase", "openid:merged-1", "--yes", *PATIENT)
        found = self.audit("person", "openid:merged-0")
        self.assertNotIn(found["one_id"], kept["members"])
        self.assertEqual(found["jobs"], [kept["job"]])
        self.assertEqual(self.audit("person", "openid:elder-1")["jobs"], [])
        self.assertIn("not found", c.ctl("audit", "person", "openid:merged-1", *PATIENT, check=False).stderr)
        c.ctl("unlink", "openid:eldest-0", "openid:merged-0", "--yes", *PATIENT)
        out = c.ctl("audit", "person", "openid:merged-0", *PATIENT)
        self.assertIn(f"export  {kept['job']['job']}  OK\n  name       gateway-1\n  source     li\n", out.stdout)
        self.assertNotIn("perhaps", out.stdout)

    def test_jobs_under_an_earlier_one_id_are_listed_as_perhaps(self):
        c = self.cluster

        def perhaps(who):
            return [job.get("perhaps") for job in self.audit("person", f"openid:{who}")["jobs"]]

        c.events([*customers("was", 5), {"ids": {"openid": ["was-0", "was-1"]}}], deadline=(*PATIENT, "--no-undo"))
        wrong = c.events([{"ids": {"openid": ["was-2", "was-3"]}}, customers("was", 6)[5]],
                         deadline=(*PATIENT, "--json"))
        ids = [c.json("get", f"openid:was-{i}")["one_id"] for i in range(6)]
        c.ctl("export", "guide = was", *PATIENT)
        c.ctl("erase", "openid:was-4", "--yes", *PATIENT)
        c.events(customers("new", 1))
        self.assertEqual(perhaps("new-0"), [])
        c.ctl("unlink", "openid:was-0", "openid:was-1", "--yes", *PATIENT)
        c.ctl("import", "undo", json.loads(wrong.stdout)["import"]["id"], "--yes", *PATIENT)
        c.events(customers("was", 6)[5:])
        self.assertCountEqual([perhaps("was-0"), perhaps("was-1")], [[None], [ids[0]]])
        self.assertCountEqual([perhaps("was-2"), perhaps("was-3")], [[None], [ids[2]]])
        self.assertEqual(perhaps("was-5"), [ids[5]])
        self.assertIn(f"  perhaps    {ids[5]}\n", c.ctl("audit", "person", "openid:was-5", *PATIENT).stdout)

    def test_a_killed_export_is_unfinished(self):
        self.cluster.events(customers("killed", 800, name=PADDING))
        for ending, outcome in (signal.SIGKILL, "UNFINISHED"), (signal.SIGINT, "INCOMPLETE"):
            export = stalled_export(self, self.cluster, "guide = killed", "--fields", "name")
            export.send_signal(ending)
            first = json.loads(export.stdout.read().split(b"\n")[0])
            export.wait(WAIT_S)
            kept = self.audit("job", self.last_job())
            self.assertEqual(kept["job"]["outcome"], outcome)
            self.assertIn(first["one_id"], kept["members"])

    def test_nothing_happens_if_the_people_cannot_be_noted(self):
        c, folder = self.cluster, pathlib.Path(self.cluster.folder, "data/router-1.audit.people")
        c.events(customers("full", 2))
        folder.mkdir(exist_ok=True)
        self.addCleanup(folder.rename(folder.with_name("aside")).rename, folder)
        folder.touch()
        self.addCleanup(folder.unlink)
        export = c.ctl("export", "guide = full", *PATIENT, router=1, check=False)
        update = c.ctl("update", "guide = full", "--tag", "x", "--job", "j", *PATIENT, router=1, check=False)
        for out in export, update:
            self.assertEqual(out.returncode, 1)
            self.assertIn("cannot write its audit log", out.stderr)
        self.assertEqual((export.stdout, c.count("tag(x)")), ("", 0))

    def test_a_job_that_needs_several_answers_and_wrong_jobs(self):
        c, path = self.cluster, pathlib.Path(self.cluster.folder, "data/router-2.audit.people", "ab" * 8)
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(struct.pack("<140000Q", *range(1, 140001)) + b"torn")
        self.addCleanup(path.unlink)
        self.assertEqual(len(self.audit("job", path.name)["members"]), 140000)
        for words, status, text in ((["job", "cd" * 8], 1, "no router has"), (["job", "x"], 2, "16 hex digits"),
                                    (["person"], 2, "audit person KEY")):
            out = c.ctl("audit", *words, *PATIENT, check=False)
            self.assertEqual(out.returncode, status)
            self.assertIn(text, out.stderr)

    def test_a_handover_and_an_update(self):
        c = self.cluster
        c.events(customers("old", 3))
        c.http("POST", "/v1/segments/update", {"expr": "guide = old", "job": "leaving", "set": {"guide": "g022"}})
        kept = self.ended_job("update")
        self.assert_has(kept["job"], source="li", condition="guide = old", changes=["guide = g022"], people=3)
        self.assertEqual(kept["members"], sorted(c.json("list", "guide = g022", *PATIENT)["members"]))
        for more in ["--dry-run"], []:
            c.ctl("update", "guide = g022", "--job", "王芳", "--set", "name=王芳", "--unset", "birth", "--tag", "王芳",
                  "--add", "points=100", *more, *PATIENT)
        self.assertEqual([(job["changes"], job["outcome"]) for job in self.audit("person", "openid:old-1")["jobs"]],
                         [(["guide = g022"], "OK"), (["name = ?", "unset birth", "points +100", "tags added 1"], "OK")])
        self.assert_not_logged("王芳")

    def enrol(self, guide, key, **traits):
        return self.cluster.http("POST", "/v1/people/enrol", {"key": key, "traits": traits}, key=guide)

    def test_enrolments_are_logged_and_refused_ones_cost_nothing(self):
        c, key = self.cluster, "phone:13900190000"
        for traits in {"birth": "May"}, {"nmae": "x"}, {"joined": "2020-01-01"}:
            self.assertEqual(self.enrol("g1", key, **traits).status, 400)
        self.assertEqual([self.enrol("g1", key).json for _ in range(2)], [{"accepted": True}] * 2)
        self.assertEqual(self.enrol("g1", key).status, 403)
        person = c.json("get", key, *PATIENT)["one_id"]
        self.assertEqual({(line["namespace"], line["outcome"], line.get("result"), line.get("is_new"))
                          for line in lines_of(c, "enrol") if line["source"] == "g1"},
                         {("phone", "INVALID", None, None), *(("phone", "OK", person, new) for new in (True, False))})
        self.assert_not_logged("13900190000")

    def test_a_removed_guide_keeps_an_enrolment_from_winning_a_member(self):
        c = self.cluster
        c.events([{"ids": {"openid": "guarded"}}])
        c.ctl("update", "not exists(guide)", "--unset", "guide", "--job", "no-guide", *PATIENT)
        c.events([{"ids": {"openid": "unguarded"}}])
        for member, phone, guide in ("guarded", "13900200000", None), ("unguarded", "13900200001", "g2"):
            self.enrol("g2", f"phone:{phone}")
            c.events([{"ids": {"openid": member, "phone": phone}}])
            self.assertEqual(c.json("get", f"openid:{member}", *PATIENT)["traits"].get("guide"), guide)

    def test_an_export_of_orders_follows_people_who_part(self):
        """Case 11, with an undo too. Some part before their orders are read, and some after.

        One who also merges is not followed, so an undo together with a merge gives a warning."""
        c, people = self.cluster, customers("part", 1000)
        c.events([{**person, "event": {"name": "order", "order_no": f"A{i}", "amount": 10, "note": PADDING}}
                  for i, person in enumerate(people)])
        pairs = [[f"part-{i}", f"part-{i + 1}"] for i in range(0, 1000, 10)]
        unlinked = pairs[::10]
        for links in unlinked, [pair for pair in pairs if pair not in unlinked]:
            c.events([{"ids": {"openid": pair}} for pair in links])
        wrong = max(int(entry["id"]) for entry in c.json("imports", *PATIENT)["imports"])
        export = begin_export(self, c, "guide = part")
        for pair in unlinked:
            c.ctl("unlink", *(f"openid:{value}" for value in pair), "--yes", *PATIENT)
        c.ctl("import", "undo", str(wrong), "--yes", *PATIENT)
        rows = [json.loads(line) for line in export.stdout]
        self.assertEqual((export.wait(WAIT_S), export.stderr.read()), (0, b""))
        self.assertCountEqual([row["order_no"] for row in rows], [f"A{i}" for i in range(1000)])
        self.assertTrue(900 < len({row["one_id"] for row in rows}) < 1000)
        self.assertEqual(len(self.audit("job", self.last_job())["members"]), 1000)

        for undoes in False, True:
            c.events([{"ids": {"openid": f"stray-{undoes}"}}])
            stray = max(int(entry["id"]) for entry in c.json("imports", *PATIENT)["imports"])
            export = begin_export(self, c, "guide = part")
            if undoes:
                c.ctl("import", "undo", str(stray), "--yes", *PATIENT)
            c.events([{"ids": {"openid": ["part-2", f"part-{3 + undoes}"]}}])
            export.stdout.read()
            self.assertEqual((export.wait(WAIT_S), b"may be missing" in export.stderr.read()), (0, undoes))


class RowTest(ConsoleTest):
    options = {"schema": SCHEMA}
    accounts = [("admin", "admin")]

    def test_a_job_has_one_row(self):
        c = self.cluster
        c.events(customers("g021", 943, name=PADDING))
        stalled_export(self, c, "true", "--fields", "name").kill()
        c.ctl("export", "guide = g021", "--ids", "phone", *PATIENT)
        c.ctl("update", "true", "--set", "guide=g022", "--job", "j", *PATIENT)
        b = self.browser("admin", language="zh")
        b.open("settings", "audit")
        b.see("未结束", "条件 导购为“g021”", "= g022")
        self.assertEqual([b.text().count(text) for text in ("任务编号", "人数 943", "未结束")], [3, 2, 1])
        b.fill("搜索账号、操作或 One-ID", "g021")  # the job's last line lacks this text
        b.wait(lambda: b.text().count("任务编号") == 1, "one row is left")
        b.see("人数 943")


if __name__ == "__main__":
    unittest.main()
