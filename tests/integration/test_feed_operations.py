"""An operator follows docs/kafka.md, watches the feed, and brings it back after a restore."""
import datetime
import json
import re
import shlex
import subprocess
import time
import urllib.request
import zipfile

import test_init
from browser import PASSWORD, Browser, needs_browser
from described import Described
from harness import free_ports, source_line
from kafka_broker import QUICK, Broker, needs_kafka
from pages import read
from test_init import ENV, wait
from test_prometheus import compare_with_page, scrape

YESTERDAY = datetime.date.today() - datetime.timedelta(days=1)
GUIDE = read("kafka.md").replace("2026-03-01", str(YESTERDAY)).replace("1772330400000", f"{int(time.time())}000")
MESSAGES, MEMBERS, MAPPING, PREVIEW, LOAD, FEEDS, UP, COUNT, REPORT = re.findall(
    r"^```(?:json|yaml|sh)\n(.*?)^```", GUIDE, re.M | re.S)
KEY = "key-of-the-operator"


def order(number, **cells):
    message = json.loads(MESSAGES.splitlines()[0])
    own = {"id": str(number), "order_no": f"SO-{number}", "member": f"A{number}"}
    return {**message, "data": [{**message["data"][0], **own, **cells}]}


@needs_kafka
class FeedOperationsTest(test_init.FolderTest):
    def setUp(self):
        super().setUp()
        self.broker = Broker()
        self.addCleanup(self.broker.close)
        self.topic, self.rejects = self.broker.topic("shop.changes", 2), self.broker.topic("oneid.rejects")
        self.metrics, = free_ports(1)
        self.init()
        for name, text in (("sample.jsonl", MESSAGES), ("members.yml", MEMBERS), ("orders.yml", MAPPING),
                           ("kafka.secret", QUICK)):
            (self.folder / name).touch(0o600)
            (self.folder / name).write_text(text, "utf-8")
        self.add(FEEDS.replace("kafka1:9092", self.broker.address).replace("shop.changes", self.topic)
                 .replace("oneid.rejects", self.rejects) + "    options_file: kafka.secret\n")
        with open(self.folder / "keys/sources.yml", "a") as sources:
            print(source_line("operator", KEY, "status"), file=sources)
        self.broker.send(self.topic, MESSAGES.splitlines())

    def add(self, lines):
        self.edit(lambda text: text + lines)

    def add_feed(self, name, options="kafka.secret"):
        self.add(f"  - {{name: {name}, brokers: '{self.broker.address}', topic: {self.topic}, format: canal,\n"
                 f"     tables: {{orders: orders.yml}}, options_file: {options}}}\n")

    def sh(self, command):
        return self.run_command(*shlex.split(command)).stdout

    def check(self):
        done = subprocess.run(["oneidctl", "check", "--quick", "--json"], cwd=self.folder, env=ENV, capture_output=True)
        answer = json.loads(done.stdout)
        found = {f.get("finding") or f["warning"]: f["text"] for f in answer["cluster"] + answer["warnings"]}
        return {name: text for name, text in found.items() if name.startswith("feed_")}

    def wait_for(self, name, least=(), **expected):
        """`least` has counters, which a rebalance may raise."""
        api = Described(self.port, KEY)
        wait(lambda: api.get("/v1/status")["ok"] and any(
            f.items() >= {"name": name, **expected}.items() and all(f[key] >= least[key] for key in least)
            for f in api.get("/v1/feeds")["feeds"]))

    def read_metrics(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics}/metrics") as answer:
            return answer.read().decode()

    def compare_metrics(self):
        texts = [read(name) for name in ("reference/metrics.md", "monitoring/alerts.yml", "monitoring/grafana.json")]
        page, alerts, dashboard = (set(re.findall(r"\boneid_feed_\w+", text)) for text in texts)
        wait(lambda: "oneid_feed_lag{" in self.read_metrics())
        there = {name for name in scrape(self.read_metrics())[0] if name.startswith("oneid_feed_")}
        of_sql = {name for name in page if re.search("_query_|_passes_|_working|_database_|_rest_", name)}
        self.assertEqual(there, page - of_sql - {"oneid_feed_warning"})  # test_shops_feed.py raises it
        self.assertLessEqual(alerts | dashboard, page)
        compare_with_page(self, *scrape(self.read_metrics()))

    def load_exports(self):
        """They are older than the messages, and must change nothing."""
        for name, text in (("list.yml", MEMBERS + re.search("`(constants: .*?)`", GUIDE)[1]),
                           ("members.csv", "id,phone,city\nA1,13900078001,北京"),
                           ("orders.csv", f"id,order_no,member,amount,status,ordered_at\n1,SO-1,A1,5,1,{YESTERDAY}"),
                           ("order_items.csv", "id,order_id,sku,qty,price\n1,1,N1,1,5")):
            (self.folder / name).write_text(text + "\n", "utf-8")
        for command in LOAD.splitlines():
            self.sh(command)

    def test_the_guide_and_a_restore(self):
        self.add(f"    metrics: {self.metrics}\n"
                 f"webhooks: [{{name: out, fields: [city], topic: {self.broker.topic('out')}}}]\n")
        self.assertIn("started feed-orders", self.sh(UP))
        self.assertIn("SO-2", self.sh(PREVIEW))
        self.assertNotIn("started", self.sh(UP))
        self.assertRegex(self.ctl("ps").stdout, r"feed-orders +pid")
        self.wait_for("orders", {"rows": 3}, state="runs", partitions=2, lag=0)
        self.assertEqual(self.sh(COUNT), "1 of 2 members\n")
        self.load_exports()
        self.assertCountEqual(json.loads(self.sh(REPORT.strip() + " --json"))["rows"],
                              [["N1", 198, 2], ["D2", 152, 2]])
        self.assertEqual(self.sh("oneidctl count 'city = 上海 and sum(order.line.qty) = 3'"), "1 of 2 members\n")
        self.compare_metrics()
        self.assertEqual(self.check(), {})
        self.sh("oneidctl support-bundle --out bundle.zip")
        with zipfile.ZipFile(self.folder / "bundle.zip") as bundle:
            bundled = "".join(bundle.read(name).decode() for name in bundle.namelist() if "/feed-orders." in name)
        self.assertIn('oneid_feed_lag{feed="orders",partition="0"}', bundled)
        self.assertIn(" feed_assigned ", bundled)

        self.sh("oneid-backup run archive --plain")
        self.broker.send(self.topic, [order(3)])
        wait(lambda: self.sh(COUNT) == "2 of 3 members\n")
        self.ctl("down")
        self.assert_nothing_runs()
        self.assertIn("must be rewound", self.sh("oneid-backup restore archive --yes"))

        def rewinds():
            left = json.loads(self.sh("oneidctl resume --yes --json --skip backup"))["left"]
            return [item["text"].split(": ", 1)[1] for item in left if item["kind"] == "rewind"]
        rewind, = rewinds()
        self.assertNotIn("feed-orders", self.servers())
        self.assertEqual(self.sh(COUNT), "1 of 2 members\n")
        self.assertIn(f"orders since {rewind.split()[-1]}", self.check()["feed_not_rewound"])
        self.sh(rewind)
        self.assertEqual(rewinds(), [])
        self.sh(UP)
        wait(lambda: self.sh(COUNT) == "2 of 3 members\n" and self.check() == {})
        self.edit(lambda text: text[:text.index("\nfeeds:")])
        self.ctl("down")
        self.assert_nothing_runs()

    @needs_browser
    def test_troubles_show_in_check_and_in_the_console(self):
        self.add_feed("broken", options="missing.secret")
        self.add_feed("strict")
        self.broker.send(self.topic, [order(3, amount="a-private-text"), order(4)])
        self.assertIn("feed-broken does not run", self.ctl("up", status=1).stderr)
        self.assertCountEqual(self.servers(), ["node-1", "router-1", "gateway-1", "feed-orders", "feed-strict"])
        subprocess.run(["oneidctl", "account", "add", "ann", "--role", "analyst", "--password-stdin"], input=PASSWORD,
                       cwd=self.folder, env=ENV, text=True, capture_output=True, check=True)
        browser = Browser(f"http://127.0.0.1:{self.port}")
        self.addCleanup(browser.close)
        self.wait_for("orders", {"refused": 1}, state="runs", lag=0)
        self.wait_for("strict", state="stopped", stopped=1, lag=2)
        found = self.check()
        self.assertCountEqual(found, ["feed_unattended", "feed_stopped", "feed_refuses"])
        self.assertRegex(found["feed_stopped"], "strict has stopped 1 of its 2 partitions; partition 0: .*amount")
        self.assertNotIn("private", str(found))
        browser.sign_in("ann")
        browser.open("data", "feeds")
        browser.see("Running", "Not running", "Stopped", "partition 0:", f"are in the topic {self.rejects}")
        self.assertEqual(browser.faults(), [])
        self.ctl("down")
