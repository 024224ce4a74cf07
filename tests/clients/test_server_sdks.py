"""The makers' Java and Python SDKs of Segment and Sensors: each tells the same story of a customer."""
import re
import subprocess
import tempfile
import unittest

from harness import PATIENT, WAIT_S
from installed import ENV, HERE, INSTALLED, JAVA, JAVAC, LINT, PYTHON, make_cluster, run

JARS = f"{INSTALLED}/sdks/*"
SENDERS = {"java": [*JAVA, "-cp", f".:{JARS}", "Send"], "python": [PYTHON, HERE / "send.py"]}


class ServerSdkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        run(*JAVAC, *LINT, "-cp", JARS, "-d", ".", HERE / "Send.java", cwd=cls.folder)

    def start(self, *names):
        """A name is LANGUAGE-MODE. It is also the sender's source, key and customer."""
        self.cluster = make_cluster(self, sources={name: (name, "write") for name in names}).start()
        return names

    def command(self, name):
        language, mode = name.split("-", 1)
        return [*SENDERS[language], mode, self.cluster.url(), name, name]

    def check(self, name, has_lines=True):
        person = self.cluster.json("get", f"anon:visit-{name}", *PATIENT)
        self.assertEqual([person["identities"][ns] for ns in ("user", "email")], [[name], [f"{name}@shop.example"]])
        self.assertCountEqual(person["traits"].pop("interests"), ["tea", "go"])
        self.assertEqual(person["traits"].pop("guide", None), "g1" if name == "java-segment" else None)  # sends no null
        self.assertEqual(person["traits"], {"name": "小米😀", "birth": "1993-05-01", "city": "c0"})
        self.assertEqual(person["counters"], {} if "segment" in name else {"points": 30_000_000_000})
        views, orders = person["metrics"]["view"], person["metrics"]["order"]
        self.assertEqual((views["count"], round((views["last"] - views["first"]) / 3_600_000)), (11, 24))
        self.assertEqual((orders["count"], orders["sums"]), (1, {"amount": 12345678.83}))
        history = {item["key"]: item for item in self.cluster.json("history", f"user:{name}", *PATIENT)["items"]}
        self.assertEqual([(line["sku"], line["qty"]) for line in history["2026111112345678901"]["lines"]],
                         [("007", 3)] if has_lines else [])

    def ignored(self):
        return {row["what"] for row in self.cluster.json("ignored", *PATIENT)["ignored"]}

    def test_batches_count_once_through_an_outage(self):
        names = self.start("java-segment", "java-batch", "python-segment", "python-batch")
        c = self.cluster
        c.kill("router-1")
        senders = [self.enterContext(subprocess.Popen(self.command(name), cwd=self.folder, env=ENV)) for name in names]
        for sender in senders:
            self.addCleanup(sender.kill)
        c.wait(lambda: set(re.findall(r"source=(\S+) status=503", c.log("gateway-1"))) == set(names), "each is refused")
        c.start_router(1)
        for name, sender in zip(names, senders):
            with self.subTest(name):
                self.assertEqual(sender.wait(WAIT_S), 0)
                self.check(name)
        self.assertEqual({what for what in self.ignored() if not what.startswith("refused request: ")}, set())

    def test_other_batches(self):
        for name in self.start("java-fast", "java-segment-nulls", "python-segment-gzip"):
            with self.subTest(name):
                run(*self.command(name), cwd=self.folder)
                self.check(name)
        self.assertEqual(self.ignored(), set())

    def test_single_records(self):
        for name in self.start("java-debug", "python-debug", "python-single"):
            with self.subTest(name):
                run(*self.command(name), cwd=self.folder)
                self.check(name, has_lines=False)
        self.assertEqual(self.ignored(), {"event: 'PayOrderDetail' is a line only in one request with its 'PayOrder'"})

    def test_dry_runs_store_nothing(self):
        for name in self.start("java-dry", "python-dry"):
            run(*self.command(name), cwd=self.folder)
        self.assertEqual(self.cluster.count("true"), 0)
