"""Events by One-ID, and `oneidctl update`, through all clients and with restricted keys."""
import json
import signal
import subprocess

from described import Described
from harness import BIN, KEY, PATIENT, SCHEMA, WAIT_S, ClusterTest
from marks import heavy, long_form, unsanitized
from outsider import PYTHON, python_environment
from test_permissions import KeyedTest

NOBODY = "00000000deadbeef"
PROGRAM = """
import json, sys, oneid
client = oneid.Client(sys.argv[1], key_file=sys.argv[2], server_keys="router-1", trust_file=sys.argv[3])
pages = []
def update(**changes):
    s = client.update("has(member)", job="双11", progress=pages.append, **changes)
    return [s["changed"], s["already_done"], len(s["failed"])]
def code(call):
    try:
        call()
    except oneid.Error as error:
        return error.code
ann, = client.members("has(phone)")
print(json.dumps([update(counters={"points": 5}, traits={"score": 1.5, "city": "上海"}, tags_add="frozen"),
                  update(counters={"points": -10}), code(lambda: update(traits={"ctiy": "x"})), len(pages),
                  client.ingest("py", one_id=ann, tags_add="py")["one_id"] == ann,
                  code(lambda: client.ingest("py", one_id=99, tags_add="py")),
                  code(lambda: client.ingest("py", {"member": "ann"}, one_id=ann))]))
"""


def counts(summary):
    return [summary[key] for key in ("changed", "already_done", "gone", "failed")]


class UpdatesTest(KeyedTest):
    options = {"nodes": 1, "shards": 3, "gateways": 1,
               "schema": SCHEMA.replace("points, type: counter}", "points, type: counter, min: 0}\n"
                                        "  - {name: score, type: number, merge: latest}\n"
                                        "  - {name: first_guide, type: enum, merge: first}"),
               "sources": {"crm": (KEY, "write, read"),
                           "shop": ("key-of-the-shop", "write", None, "write: [tmall, tags]"),
                           "web": ("key-of-the-web", "write", None, "public: true, write: [tags]")}}

    def allow(self, text):
        """A gateway does not read the list."""
        before = self.reloads("router-1")
        self.write_allowed(text)
        self.cluster.wait(lambda: self.reloads("router-1") > before, "the list is read anew")

    def get(self, key):
        return self.cluster.json("get", key)

    def update(self, *args, **options):
        return self.cluster.json("update", *args, *PATIENT, **options)

    def checks(self):
        return self.check_lines, self.check_jobs, self.check_keys, self.check_http, self.check_notes

    def test_all_clients_write_by_one_id(self):
        self.cluster.events([{"ids": {"member": "ann", "phone": "13900001111"}, "counters": {"points": 20}},
                             {"ids": {"member": "bob"}}, {"ids": {"tmall": "cy"}}, {"ids": {"tmall": "di"}}])
        self.ids = {key.split(":")[1]: self.get(key)["one_id"]
                    for key in ("member:ann", "member:bob", "tmall:cy", "tmall:di")}
        self.cluster.ctl("erase", "tmall:di", "--yes")
        for check in self.checks():
            with self.subTest(check.__name__):
                check()
        self.assertEqual(self.cluster.count("true"), 3)

    def check_lines(self):
        event = {"message_id": "call", "source": "phone-desk", "event": {"name": "order", "amount": 7}}
        lines = [{**event, "one_id": self.ids[name]} for name in ("ann", "ann", "di")]
        lines += [{**event, "one_id": NOBODY}, {**event, "one_id": "ann"},
                  {**event, "one_id": self.ids["bob"], "traits": {"ctiy": "x"}}]
        out = self.cluster.events(lines, check=False)
        for reason in ("the person was erased", "nobody has this One-ID", "16 hex digits", "unknown trait 'ctiy'"):
            self.assertIn(reason, out.stderr)
        self.assertEqual(self.cluster.json("list", "sum(order.amount, 1d) = 7")["members"], [self.ids["ann"]])
        self.assertFalse(self.get("member:ann")["channels"])
        self.cluster.events([{"one_id": self.ids["ann"], "ids": {"member": "bob"}, "tags": ["both"]}])
        self.assertEqual(self.cluster.json("list", "tag(both)")["members"], [self.ids["bob"]])

    def check_mistakes(self):
        for status, text, *args in ((2, "give a change", "--job", "j"), (2, "--job NAME is missing", "--tag", "t"),
                                    (2, "same tag", "--job", "j", "--tag", "t", "--untag", "t"),
                                    (2, "COUNTER=NUMBER", "--job", "j", "--add", "points=many"),
                                    (2, "TRAIT=VALUE", "--job", "j", "--set", "city"),
                                    (1, "unknown trait 'ctiy'", "--job", "j", "--tag", "t", "--set", "ctiy=x"),
                                    (1, "expects a birthday", "--dry-run", "--set", "birth=soon")):
            out = self.cluster.ctl("update", "true", *args, check=False)
            self.assertEqual(out.returncode, status, out.stderr)
            self.assertIn(text, out.stderr)
        summary = self.update("has(member)", "--tag", "t", "--dry-run")
        self.assertEqual((summary["members"], counts(summary), self.cluster.count("tag(t)")), (2, [0] * 4, 0))

    def check_notes(self):
        c = self.cluster
        c.ctl("trait", "define", "tier", "case points > 9: gold")
        self.refused(c.ctl("update", "true", "--set", "tier=gold", "--dry-run", check=False), "tier is a computed")
        self.assertIn("comma is a part", c.ctl("update", "true", "--tag", "对照组,春季", "--dry-run").stderr)
        for guide in ("g1", "g9"):
            out = c.ctl("update", "true", "--set", f"first_guide={guide}", "--job", "guides")
            self.assertIn("first_guide has merge: first, so members who have a value keep it", out.stderr)
        self.assertEqual(c.count("first_guide = g1"), 3)

    def check_jobs(self):
        changes = ["--tag", "frozen", "--set", "city=上海", "--set", "score=1.5", "--add", "points=5"]
        out = self.cluster.ctl("update", "has(phone)", *changes, "--job", "双11", "--in-flight", "1")
        self.assertEqual((out.stdout, out.stderr), ("changed 1, already done 0, gone 0, failed 0\n", ""))
        self.assertEqual(counts(self.update("has(member)", *changes[4:], *changes[:4], "--job", "双11")), [1, 1, 0, 0])
        self.assertEqual(self.cluster.count("tag(frozen) and city = 上海 and score = 1.5 and points in (5, 25)"), 2)
        self.assertEqual(counts(self.update("has(member)", "--untag", "frozen", "--unset", "city", "--job", "双11")),
                         [2, 0, 0, 0])
        self.assertEqual(self.cluster.count("tag(frozen) or city = 上海"), 0)
        out = self.cluster.ctl("update", "has(member)", "--add", "points=-6", "--job", "fee", "--json", check=False)
        self.refused(out, self.ids["bob"])
        self.assertEqual(counts(json.loads(out.stdout)), [1, 0, 0, 1])

    def check_python(self):
        command = [PYTHON, "-c", PROGRAM, self.cluster.router_ends[0], f"{self.keys}/admin.key", self.allowed]
        out = subprocess.run(command, env=python_environment(), capture_output=True, text=True, timeout=WAIT_S,
                             check=False)
        self.assertEqual(out.returncode, 0, out.stderr)
        self.assertEqual(json.loads(out.stdout), [[0, 2, 0], [1, 0, 1], "INVALID", 2, True, "NOT_FOUND", "USAGE"])

    def check_keys(self):
        self.key("till", "writer", "--write", "tmall,tag:shop")
        self.key("tagger", "writer", "--write", "tag:shop")
        self.refused(self.as_key("tagger", "update", "true", "--tag", "shop", "--job", "j"), "may write no namespace")
        self.refused(self.as_key("till", "update", "true", "--tag", "vip", "--job", "j"), "may not write")
        out = self.as_key("till", "update", "true", "--tag", "shop", "--job", "j", "--json")
        self.refused(out, "no identity that the key may write")
        self.assertEqual(counts(json.loads(out.stdout)), [1, 0, 0, 2])
        self.assertEqual(self.cluster.json("list", "tag(shop)")["members"], [self.ids["cy"]])

    def check_http(self):
        def post(key, *one_ids):
            lines = "\n".join(json.dumps({"message_id": key, "one_id": i, "tags": [key]}) for i in one_ids)
            answer = Described(self.cluster.gateway_ports[0], key).post("/v1/events", lines.encode())
            return answer["accepted"], sorted((r["line"], r["code"]) for r in answer["refusals"])

        self.assertEqual(post(KEY, self.ids["ann"], NOBODY, self.ids["di"]), (1, [(2, "not_found"), (3, "erased")]))
        self.assertEqual(post("key-of-the-shop", self.ids["ann"], self.ids["cy"]), (1, [(1, "invalid")]))
        self.assertEqual(post("key-of-the-web", self.ids["ann"]), (0, [(1, "invalid")]))
        self.assertEqual(self.cluster.count('tag("key-of-the-web")'), 0)


class UpdatesLongTest(UpdatesTest):
    def checks(self):
        return self.check_mistakes, self.check_jobs, self.check_python


class ResumeTest(ClusterTest):
    options = {"nodes": 1, "shards": 2}
    PEOPLE = 1500

    def begin_job(self, *args):
        c, before = self.cluster, self.cluster.count("points > 0")
        job = subprocess.Popen([f"{BIN}/oneidctl", "update", "-c", c.file, *args, "--in-flight", "1"],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(job.kill)
        c.wait(lambda: c.count("points > 0") > before or job.poll() is not None, "the job has begun")
        return job

    def test_an_interrupted_job_counts_once_for_each(self):
        c, args = self.cluster, ("true", "--add", "points=1", "--job", "gift", "--json", *PATIENT)
        c.events([{"ids": {"member": f"m{i}"}} for i in range(self.PEOPLE)])
        for number in (signal.SIGINT, signal.SIGKILL):
            job = self.begin_job(*args)
            job.send_signal(number)
            out, _ = job.communicate(timeout=WAIT_S)
            if number == signal.SIGINT and job.returncode >= 0:
                self.assertEqual(json.loads(out)["complete"], job.returncode == 0)
        c.events([{"ids": {"member": "late"}}])
        summary = c.json("update", *args)
        self.assertEqual(summary["changed"] + summary["already_done"], self.PEOPLE + 1)
        self.assertEqual(c.count("points = 1"), self.PEOPLE + 1)


@unsanitized
@heavy
@long_form
class ResumeLongTest(ResumeTest):
    PEOPLE = 25000

    def test_a_job_outlives_its_listing(self):
        c = self.cluster
        c.events([{"ids": {"member": f"m{i}"}} for i in range(self.PEOPLE)])
        job = self.begin_job("true", "--add", "points=1", "--job", "gift", "--json", *PATIENT)
        c.kill("node-1")
        c.start_node(1)
        out, err = job.communicate(timeout=WAIT_S * 4)
        self.assertEqual((job.returncode, json.loads(out)["complete"]), (0, True), err)
        self.assertIn("going on with a new one", err)
        self.assertEqual(c.count("points = 1"), self.PEOPLE)
