"""While a cluster's rules are not served, its programs say so and lose nothing. After the switch they go on."""
import json
import pathlib
import sys
import time
import unittest

from databases import MariaDB
from feeding import Feed
from harness import KEY, PATIENT, free_ports
from kafka_broker import Broker, needs_kafka
from marks import unsanitized
from released import ROOT
from sql_feeding import ShopDatabase, SqlFeed, query
from test_releases import needs_clock

sys.path.append(str(ROOT / "tests/releases"))
from pinned import HERE, NODES, OPENED_AT, PinnedCluster  # noqa: E402
from story_programme import TILL_KEY  # noqa: E402

REFUSAL = "run 'oneidctl upgrade'"
UNSENT_POSTS, = (q["ask"]["posts"] for q in json.loads((HERE / "0.5/stopped.json").read_text("utf-8"))
                 if "posts" in q["ask"])
TOKEN = "0123456789abcdef" * 2
CHANNEL = """webhooks:
  - {name: replies, provider: aliyun_sms, url: "http://127.0.0.1:1", key_id: testid, sign_name: shop,
     secret_file: hook.secret, ids: [phone], consent: marketing.sms, receipts: callback, token_file: token}
"""


class UnservedCase(unittest.TestCase):
    release = "0.5"
    gateways = 0

    def opened_at(self):
        return OPENED_AT

    def setUp(self):
        c = self.cluster = self.enterContext(PinnedCluster(self.opened_at(), gateways=self.gateways))
        c.thaw(HERE / self.release / "stopped.tar.xz")
        for i in NODES:
            c.start_node(i)
        c.start_router(1)
        c.wait_serving()
        c.wait(lambda: REFUSAL in c.ctl("count", "true", *PATIENT, check=False).stderr, "the router has the rules")

    def switch(self):
        self.cluster.ctl("upgrade", "--yes", *PATIENT)

    def wait_count(self, expr, n):
        self.cluster.wait(lambda: self.cluster.count(expr) == n, f"{n} people have {expr}")


@unsanitized
@needs_clock
class CommandTest(UnservedCase):
    def findings(self, *options):
        out = self.cluster.ctl("check", "--json", *options, *PATIENT, check=False)
        return out.returncode, [found["finding"] for found in json.loads(out.stdout)["cluster"]]

    def test_status_and_check_name_the_upgrade_and_other_commands_fail(self):
        c = self.cluster
        status = c.ctl("status", *PATIENT)
        self.assertIn("rules   24", status.stdout)
        self.assertIn("serves nothing until 'oneidctl upgrade'", status.stderr)
        c.wait(lambda: self.findings("--quick") == (1, ["upgrade_needed"]), "only the upgrade is missing")
        check = c.ctl("check", *PATIENT, check=False)
        self.assertEqual(check.returncode, 1)
        self.assertRegex(check.stdout, r"upgrade_needed: .* serves nothing .*\n    remedy: .* oneidctl upgrade")
        for command in ("get member:veteran", "count true", "export true", "report true --by city", "segment list",
                        "automation list", "campaign list", "webhook list", "imports", "ignored", "directory list",
                        "schema history", "coupon list", "erase member:veteran --yes"):
            with self.subTest(command):
                out = c.ctl(*command.split(), *PATIENT, check=False)
                self.assertEqual((out.returncode, out.stderr.count(REFUSAL)), (1, 1), out.stderr)
        self.switch()
        self.assertEqual(c.ctl("status", *PATIENT).stderr, "")
        self.assertNotIn("upgrade_needed", self.findings("--quick")[1])
        c.ctl("get", "member:veteran", *PATIENT)

    def test_an_import_stops_and_rejects_nothing(self):
        c = self.cluster
        table, mapping, lines, rejects = (c.path / name for name in ("new.csv", "new.yml", "new.jsonl", "rejects"))
        table.write_text("member,city\n" + "".join(f"row{n},Oslo\n" for n in range(5)))
        mapping.write_text("columns: {member: id member, city: trait city}\n")
        lines.write_text("".join(json.dumps({"message_id": "m", "ids": {"member": f"line{n}"},
                                             "traits": {"city": "Oslo"}}) + "\n" for n in range(5)))
        imports = [(str(table), "--map", str(mapping)), (str(lines),)]
        for words in imports + [(*words, "--no-undo", "--deadline", "3000") for words in imports]:
            with self.subTest(words):
                out = c.ctl("import", *words, "--rejects", str(rejects), "--json", check=False)
                self.assertEqual((out.returncode, out.stderr.count(REFUSAL)), (1, 1), out.stderr)
                summary = json.loads(out.stdout)
                self.assertEqual((summary["accepted"], summary["rejected"], summary["complete"]), (0, 0, False))
                self.assertEqual(rejects.read_text(), "")
        self.switch()
        for words in imports:
            self.assertEqual(c.json("import", *words, "--news", *PATIENT)["accepted"], 5)
        self.wait_count("city = Oslo", 10)


@unsanitized
@needs_clock
class DeadNodeTest(UnservedCase):
    release = "0.2"

    def test_a_dead_node_is_replaced_before_the_switch(self):
        c, endpoint = self.cluster, f"tcp://127.0.0.1:{free_ports(1)[0]}"
        people = c.stats()["profiles"]
        c.kill("node-3")
        self.assertIn("node 3 does not answer", c.ctl("upgrade", "--yes", *PATIENT, check=False).stderr)
        file = pathlib.Path(c.file)
        file.write_text(file.read_text().replace("nodes:\n", f'nodes:\n  - {{id: 4, listen: "{endpoint}"}}\n', 1))
        c.start_node(4)
        c.wait_serving()
        c.ctl("node", "replace", "3", "4", endpoint, "--wait", *PATIENT)
        self.switch()
        self.assertEqual([n["node"] for n in c.json("node", "list")["nodes"]], [1, 2, 4])
        self.wait_count("true", people)


@unsanitized
@needs_clock
class GatewayTest(UnservedCase):
    gateways = 1

    def health(self):
        try:
            answer = self.cluster.http("GET", "/healthz", key=None)
        except OSError:
            return None, False
        return answer.status, REFUSAL in answer.body.decode()

    def test_senders_are_told_to_repeat(self):
        c, file = self.cluster, pathlib.Path(self.cluster.file)
        (c.path / "token").write_text(TOKEN + "\n")
        file.write_text(file.read_text().replace("\nwebhooks:\n", f"\n{CHANNEL}"))
        c.start_gateway(1)
        c.wait(lambda: self.health() == (503, True), "the gateway names the upgrade")
        # Two people, because a no that overtakes the greeting would stop it.
        events = ({"message_id": "late", "ids": {"member": "late"}, "tags": ["vip", "joined"]},
                  {"message_id": "tired", "ids": {"member": "tired", "phone": "13900009999"}})
        requests = [("POST", "/v1/events", "".join(json.dumps(event) + "\n" for event in events), KEY),
                    ("POST", "/v1/identify", {"messageId": "sdk", "userId": "sdk", "traits": {"city": "Oslo"}}, KEY),
                    ("GET", "/v1/segments", None, f"{TILL_KEY}1"),  # a source of the directory
                    ("GET", "/v1/segments", None, KEY),
                    ("POST", f"/v1/channels/replies/receipts/{TOKEN}",
                     [{"phone_number": "13900009999", "content": "TD"}], None)]
        self.assertEqual([c.http(*request).status for request in requests], [503] * len(requests))
        self.assertEqual((c.receiver.posts, c.receiver.steps), ({}, []))

        self.switch()
        c.wait_gateway(1)
        self.assertEqual([c.http(*request).status for request in requests], [200] * len(requests))
        self.wait_count("city = Oslo", 1)
        person = c.json("get", "member:late", *PATIENT)
        self.assertIs(c.json("get", "member:tired", *PATIENT)["consents"]["marketing.sms"], False)
        c.wait(lambda: len(c.receiver.posts) > UNSENT_POSTS and c.receiver.steps, "the webhook and the automation post")
        self.assertEqual(len(c.receiver.posts), UNSENT_POSTS + 1)
        self.assertEqual([headers["webhook-id"] for headers, _ in c.receiver.steps],
                         [f"{person['one_id']}/welcome/greet/ever"])


@unsanitized
@needs_clock
class FeedTest(UnservedCase):
    def opened_at(self):
        return int(time.time())  # librdkafka does not start with a clock in the past

    @needs_kafka
    def test_a_kafka_feed_waits_and_commits_nothing(self):
        c, broker = self.cluster, Broker()
        self.addCleanup(broker.close)
        feed = Feed(c, broker, "people", "rows", {"people": "columns: {member: id member, city: trait city}\n"})
        feed.send([{"member": f"fed{n}", "city": "Oslo"} for n in range(3)])
        nothing = feed.committed()
        feed.start()
        c.wait(lambda: REFUSAL in feed.log(), "the feed names the upgrade")
        self.assertEqual((feed.committed(), feed.metric("messages_total")), (nothing, 0))
        self.switch()
        feed.settle()
        self.wait_count("city = Oslo", 3)

    def test_a_sql_feed_waits(self):
        c, server = self.cluster, MariaDB().start()
        self.addCleanup(server.close)
        db = ShopDatabase(server, "mall")
        self.addCleanup(db.close)
        db.run("CREATE TABLE users (id INT PRIMARY KEY, city TEXT)")
        db.insert("users", *({"id": 7000 + n, "city": "Oslo"} for n in range(3)))
        feed = SqlFeed(c, db, {"members": query(
            "users", 'SELECT id, id AS "id member", city AS "trait city" FROM users')}).start()
        c.wait(lambda: REFUSAL in feed.log(), "the feed names the upgrade")
        self.assertEqual(sum(feed.metric("full_passes_total").values()), 0)
        self.switch()
        self.wait_count("city = Oslo", 3)


if __name__ == "__main__":
    unittest.main()
