"""The records of messages, and providers' receipts and replies (docs/reference/receipts.md)."""
import itertools
import json
import pathlib
import re
import subprocess
import time
import unittest
import urllib.request
from datetime import datetime, timedelta, timezone

from automating import SCHEMA, AutomatedCluster
from described import Described
from harness import PATIENT, WAIT_S
from provider_mock import NODE_ENV, ROOT, SECRET, ProviderMock
from test_providers import ProviderRig

PHONES = (str(n) for n in itertools.count(13900140001))
TOKEN, SMS = "0123456789abcdef" * 2, "marketing.sms"
PHONE = "  - {name: phone, limit: 3, over_limit: newest, normalize: phone, country: CN}\ntraits:\n"
BEIJING = timezone(timedelta(hours=8))


def callback(channel, token=TOKEN):
    return f"/v1/channels/{channel}/receipts/{token}"


def yes_at(seconds):
    return {"consent": {SMS: {"given": True, "at": datetime.fromtimestamp(seconds, BEIJING).isoformat()}}}


class ReceiptTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        mock = cls.mock = ProviderMock()
        cls.addClassCleanup(mock.close)
        pulled = cls.pulled = ProviderMock()  # a pull that `disconnect` cuts would count as a gap
        cls.addClassCleanup(pulled.close)
        keys = {"secret_file": "provider", "consent": SMS, "price": 0.045, "timeout_seconds": 60}
        back = keys | {"receipts": "callback", "token_file": "token"}
        hooks = [mock.webhook("aliyun_sms", name="abroad", **back),
                 mock.webhook("aliyun_sms", name="ali", **back), mock.webhook("tencent_sms", name="ten", **back),
                 pulled.webhook("aliyun_sms", name="ali_pull", receipts="pull", **keys,
                                queues={"SmsReport": "Q-SmsReport", "SmsUp": "Q-SmsUp"}),
                 pulled.webhook("tencent_sms", name="ten_pull", receipts="pull", **keys),
                 {"name": "trial", "provider": "trial", "ids": ["phone"], "cap": {"posts": 2, "per": "7d"}}]
        c = cls.cluster = AutomatedCluster(hooks, rules=25,
                                           schema=SCHEMA.replace("traits:\n", PHONE), metrics=True, secure=True,
                                           gateway_options="access_log: true")
        cls.addClassCleanup(c.stop)
        pathlib.Path(c.folder, "provider").write_text(SECRET)
        pathlib.Path(c.folder, "token").write_text(TOKEN + "\n")
        c.start()
        draft = {"audience": "true", "steps": [{"name": "a", "tag": ["a"]}]}  # it brings the event `message`
        c.ctl("campaign", "define", "draft", "-", data=json.dumps(draft))
        cls.api = Described(c.gateway_ports[0], "")

    def setUp(self):
        self.mock.reset()

    def join(self, tag, n):
        phones = list(itertools.islice(PHONES, n))
        self.cluster.events([{"message_id": f"join{p}", "ids": {"member": f"m{p}", "phone": p}, "tags": [tag],
                              "consent": {SMS: True}} for p in phones])
        return phones

    def send(self, name, channel, template="T1"):
        self.cluster.define(name, f"tag({name})", [{"name": "text", "post": channel, "template": template}])

    def sent(self, name, channel, n, template="T1"):
        """Returns each new member's phone, and the record of the message to it."""
        phones = self.join(name, n)
        self.send(name, channel, template)
        done = f'count(step where automation = "{name}" and outcome = done)'
        self.cluster.wait(lambda: self.cluster.total(done) == n, "the steps are settled")
        return [(phone, self.message(phone)) for phone in phones]

    def message(self, phone):
        (item,) = self.cluster.json("history", f"phone:{phone}", "--event", "message", *PATIENT)["items"]
        return item["fields"] | {"key": item["key"]}

    def statements(self, phone):
        return self.cluster.json("consent", f"phone:{phone}", *PATIENT)["statements"]

    def is_withdrawn(self, phone):
        return f"{SMS}: withdrawn" in self.cluster.ctl("consent", f"phone:{phone}", *PATIENT).stdout

    def metrics(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.cluster.metrics_ports['gateway-1']}/metrics") as page:
            return page.read().decode()

    def wait_counts(self, channel, **counts):
        def counted():
            found = re.findall(rf'receipts_total{{channel="{channel}",result="(\w+)"}} (\d+)', self.metrics())
            return counts.items() <= {result: int(n) for result, n in found}.items()
        self.cluster.wait(counted, f"{channel} has {counts}")

    def test_receipts_change_the_message_but_not_the_step(self):
        (first, one), (second, two) = self.sent("both", "ten", 2)
        request = next(r for r in self.mock.sent() if r["to"].endswith(first))
        self.assertEqual(one, {"key": request["id"], "id": f"99:{request['id'][:12]}", "automation": "both",
                               "step": "text", "channel": "ten", "state": "sent", "parts": 1, "cost": 0.045})

        def receipt(phone, record, status, code):
            return {"nationcode": "86", "mobile": phone, "report_status": status, "errmsg": code, "sid": record["id"]}
        body = [receipt(first, one, "SUCCESS", "DELIVRD"), receipt(second, two, "FAIL", "MK:0001")]
        self.assertEqual(self.api.post(callback("ten"), body), {"result": 0, "errmsg": "OK"})
        self.api.post(callback("ten"), [*body, receipt(first, one, "FAIL", "LATE")])
        self.assertEqual([self.message(first), self.message(second)],
                         [one | {"state": "delivered"}, two | {"state": "failed", "code": "MK:0001"}])
        self.assertEqual([self.cluster.total(f"count({what}, 30d)") for what in (
            "message where automation = both and state = failed", "message where automation = both",
            "step where automation = both and outcome = done")], [1, 2, 2])
        self.assertLessEqual(self.api.operations_of("receipts"), self.api.succeeded)

    def test_a_receipt_comes_twice_and_first_before_its_record(self):
        (phone,) = self.join("early", 1)
        self.mock.answer("hang")
        self.send("early", "ali")
        self.cluster.wait(self.mock.requests, "the message is on its way")
        body = [{"phone_number": phone, "success": True, "biz_id": "7^0", "out_id": self.mock.requests()[0]["id"]}]
        self.api.post(callback("ali"), body, status=503)  # so a crash cannot lose it
        self.mock.disconnect()
        self.wait_counts("ali", delivered=1)
        self.assertEqual(self.api.post(callback("ali"), body), {"code": 0, "msg": "OK"})
        self.wait_counts("ali", delivered=1, repeated=1)
        record = self.message(phone)
        self.assertEqual((record["state"], record["id"], record.get("code")), ("delivered", "7^0", None))
        self.assertEqual(list(self.cluster.steps(f"phone:{phone}").values()), ["unknown"])

    def test_a_reply_withdraws_at_its_own_time_and_changes_nothing_else(self):
        c, at = self.cluster, int(time.time()) - 600
        old, erased, other = self.join("replies", 3)
        stranger, new = next(PHONES), next(PHONES)
        c.events([{"ids": {"member": f"m{old}", "phone": new}}])
        c.ctl("erase", f"phone:{erased}", "--yes", *PATIENT)
        before = c.total("1"), c.json("get", f"phone:{old}")

        def reply(phone, text):
            return {"nationcode": "86", "mobile": phone, "text": text, "time": at}
        for phone, text in ((old, "ｒ"), (old, "ｒ"), (erased, "R"), (stranger, "TD"), (other, "Y")):
            self.api.post(callback("ten"), reply(phone, text))
        c.events([{"ids": {"phone": old}, **yes_at(at - 300)}])
        self.assertEqual([self.is_withdrawn(old), self.is_withdrawn(other)], [True, False])
        (no,) = (s for s in self.statements(old) if not s["given"])
        self.assertEqual(no["proof"], 'ten: reply "ｒ"')
        self.assertIn(old, json.dumps(no["identity"]))
        after = c.total("1"), c.json("get", f"phone:{old}")
        self.assertEqual((after[0], after[1]["one_id"], after[1]["identities"]),
                         (before[0], before[1]["one_id"], before[1]["identities"]))
        self.wait_counts("ten", no_person=2, other_reply=1)
        c.wait(lambda: [("ten", 2)] == [(r["source"], r["count"]) for r in c.json("ignored")["ignored"]
                                        if "nobody has its phone" in r["what"]], "both are listed")
        c.events([{"ids": {"phone": old}, **yes_at(at + 300)}])
        self.assertFalse(self.is_withdrawn(old))

    def test_a_refusal_that_means_unsubscribed_withdraws(self):
        (phone,) = self.join("stopped", 1)
        self.mock.answer("FailedOperation.PhoneNumberInBlacklist")
        self.send("stopped", "ten")
        self.cluster.wait(lambda: "skipped" in self.cluster.steps(f"phone:{phone}").values(), "the step is settled")
        self.assertTrue(self.is_withdrawn(phone))
        self.assertEqual(self.statements(phone)[0]["proof"], "ten: refused with FailedOperation.PhoneNumberInBlacklist")
        self.assertEqual(self.cluster.total("count(message where automation = stopped, 30d)"), 0)

    def test_a_receipt_that_means_unsubscribed_withdraws(self):
        (left, one), (busy, two), (stranger, _) = self.sent("left", "abroad", 3)
        body = [{"phone_number": phone, "success": False, "err_code": code, "biz_id": its_id} for phone, code, its_id in
                ((left, "USER_REJECT", one["id"]), (busy, "MK:0001", two["id"]), (stranger, "USER_REJECT", "a^other"))]
        self.api.post(callback("abroad"), body[:2])
        self.api.post(callback("ali"), body[2:])
        self.assertEqual([self.is_withdrawn(phone) for phone in (left, busy, stranger)], [True, False, False])
        self.assertEqual(self.message(left), one | {"state": "failed", "code": "USER_REJECT"})
        self.assertEqual(self.statements(left)[0]["proof"], "abroad: refused with USER_REJECT")
        self.cluster.events([{"ids": {"phone": left}, **yes_at(time.time())}])
        self.api.post(callback("abroad"), body[:1])
        self.assertFalse(self.is_withdrawn(left))

    def test_the_provider_has_the_last_word_on_parts(self):
        ((_, long),) = self.sent("long", "ten", 1, "LONG")
        ((phone, short),) = self.sent("short", "abroad", 1)
        self.api.post(callback("abroad"), [{"phone_number": phone, "success": True, "biz_id": its_id, "sms_size": "2"}
                                           for its_id in (short["id"], "a^login")])
        self.assertEqual([(m["parts"], m["cost"]) for m in (long, short, self.message(phone))],
                         [(3, 0.135), (1, 0.045), (2, 0.09)])
        self.wait_counts("abroad", no_message=1)

    def test_eleven_digits_mean_the_number_that_was_texted(self):
        c = self.cluster
        texted, others = ["+13125550100", "+13125550101", "+8613125550101"], ["+8613125550100", "+13125550102",
                                                                              "+8613125550102"]
        c.events([{"ids": {"phone": p}, "tags": ["twins"] * (p in texted), "consent": {SMS: True}}
                  for p in texted + others])
        self.send("twins", "abroad")
        c.wait(lambda: c.total("count(message where automation = twins, 30d)") == 3, "all have their record")
        receipt = {"phone_number": "13125550100", "success": True, "biz_id": self.message(texted[0])["id"]}
        self.api.post(callback("abroad"), [receipt, *({"phone_number": f"1312555010{n}", "content": "请不要再发了"}
                                                      for n in range(3))])
        self.assertEqual(self.message(texted[0])["state"], "delivered")
        self.assertEqual([p for p in texted + others if self.is_withdrawn(p)], [*texted, "+8613125550102"])

    def test_only_a_crash_of_the_puller_warns_of_lost_replies(self):
        c = self.cluster

        def gaps():
            return [w["text"] for w in json.loads(c.ctl("check", "--json", check=False).stdout)["warnings"]
                    if w["warning"] == "receipts_gap"]

        def wait_for_a_pull():
            c.wait_gateway(1)
            self.pulled.enqueue("PullSmsReplyStatus", [{"PhoneNumber": "+8613900149999", "ReplyContent": "Y"}])
            self.wait_counts("ten_pull", other_reply=1)
        wait_for_a_pull()
        c.terminate("gateway-1")
        c.start_gateway(1)
        wait_for_a_pull()
        self.assertEqual(gaps(), [])
        killed = datetime.now(timezone.utc).replace(microsecond=0)
        c.kill("gateway-1")
        c.start_gateway(1)
        wait_for_a_pull()
        start, end = map(datetime.fromisoformat, gaps()[0].rpartition(" ")[2].split(".."))
        self.assertTrue(start < killed <= end, (start, killed, end))

    def test_a_trial_counts_as_delivered(self):
        ((_, record),) = self.sent("tried", "trial", 1)
        self.assertEqual((record["state"], record["code"], self.mock.requests()), ("delivered", "trial", []))

    def test_a_campaign_names_its_messages_and_shares_the_cap(self):
        c, ((phone, _),) = self.cluster, self.sent("capped", "trial", 1)
        steps = [{"name": name, "post": "trial", "template": "T1"} for name in ("second", "third")]
        c.ctl("campaign", "define", "march8", "-", *PATIENT,
              data=json.dumps({"audience": "tag(capped)", "at": "now", "steps": steps}))
        c.wait(lambda: c.total('count(campaign_step where step = third, 30d)'), "the last step is settled")
        items = c.json("history", f"phone:{phone}", "--event", "message")["items"]
        self.assertEqual([(i["fields"].get("campaign"), i["fields"].get("automation"), i["fields"]["step"])
                          for i in items], [("march8", None, "second"), (None, "capped", "text")])

    def test_both_providers_are_pulled(self):
        ((first, one),), ((second, two),) = self.sent("ali_pull", "ali_pull", 1), self.sent("ten_pull", "ten_pull", 1)
        self.pulled.enqueue("Q-SmsReport", [{"phone_number": first, "success": True, "biz_id": one["id"]}] * 17)
        self.pulled.enqueue("Q-SmsUp", [{"phone_number": first, "content": "退订", "sequence_id": 77,
                                         "send_time": datetime.now(BEIJING).strftime("%Y%m%d%H%M%S")}])
        self.pulled.enqueue("PullSmsSendStatus", [{"PhoneNumber": f"+86{second}", "SerialNo": two["id"],
                                                   "ReportStatus": "FAIL", "Description": "UNDELIV"}])
        self.pulled.enqueue("PullSmsReplyStatus", [{"PhoneNumber": f"+86{second}", "ReplyContent": "n",
                                                    "ReplyTime": int(time.time())}])
        self.cluster.wait(lambda: self.pulled.ask("queued") == 0, "Aliyun's entries are deleted")
        self.wait_counts("ten_pull", failed=1, withdrawn=1)
        self.assertEqual([self.message(first), self.message(second)],
                         [one | {"state": "delivered"}, two | {"state": "failed", "code": "UNDELIV"}])
        self.assertEqual([self.is_withdrawn(first), self.is_withdrawn(second)], [True, True])
        self.assertEqual(self.statements(first)[0]["proof"], 'ali_pull: reply "退订", id 77')
        ours = self.pulled.ask("pulls")
        subprocess.run(["node", ROOT / "tests/sdks/pulls.js", self.pulled.url.split(":")[2]], env=NODE_ENV,
                       timeout=WAIT_S, check=True)
        self.assertEqual((len(ours), self.pulled.ask("pulls")), (2, ours))

    def test_the_route_is_guarded(self):
        self.api.call("POST", callback("ali"), b"phone=1", 400)
        for url in (callback("ali", TOKEN[:-1]), callback("ali", TOKEN + "0"), callback("ali_pull"), callback("none")):
            self.api.call("POST", url, [], 404)

        def status(url, body):
            with self.api.open("POST", url, body) as answer:
                return answer.status
        self.cluster.wait(lambda: 429 in [status(callback("ali", "x"), []) for _ in range(20)], "a refusal")
        self.api.post(callback("ali"), [{}] * 60_000)
        self.assertEqual(status(callback("ali"), []), 429)
        self.cluster.terminate("gateway-1")
        written = [self.cluster.log("gateway-1"), self.cluster.ctl("ignored").stdout,
                   *(f.read_text() for f in pathlib.Path(self.cluster.folder, "data").rglob("*.audit.jsonl"))]
        self.cluster.start_gateway(1)
        self.assertIn("/receipts/{token}", written[0])
        self.assertNotRegex("".join(written), f"{TOKEN[:-1]}|1390014")


class StoredChannelTest(ProviderRig, unittest.TestCase):
    def test_a_callback_begins_and_ends_with_its_setting(self):
        body = self.mock.webhook("aliyun_sms", secret=SECRET)
        made = self.call("PUT", "/v1/channels/mine", body | {"receipts": "callback"})
        self.api.post(made["callback"], [{"phone_number": "13900010001", "content": "R"}])
        self.cluster.wait(lambda: "give the channel a consent" in self.cluster.ctl("ignored").stdout, "it is listed")
        self.call("PUT", "/v1/channels/mine", body | {"version": made["version"]})
        self.api.post(made["callback"], [], status=404)


if __name__ == "__main__":
    unittest.main()
