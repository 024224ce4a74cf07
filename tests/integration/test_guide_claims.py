"""A guide claims members, records consent when enrolling, and works through her lists."""
import json
import pathlib
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from browser import ConsoleTest
from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, Cluster
from test_console_desk import NAMES, NARROW, NOW, OVERFLOWS, ZONE, events, order
from test_console_desk import SCHEMA as DESK_SCHEMA

SCHEMA = DESK_SCHEMA.replace("traits:\n", "traits:\n  - {name: store, type: enum}\n  - {name: growth, type: counter}\n")
SCHEMA += "levels: {by: growth, steps: {gold: 100}}\n"
CLAIM, ENROL = "/v1/people/claim", "/v1/people/enrol"


def guide(name, more="daily: {claim: 100}", scope=""):
    terms = f"scope: 'guide = {name}{scope}', assign: {{guide: {name}, store: s1}}, {more}"
    return name, "read, enrol, adjust", None, terms


SOURCES = {"all": (KEY, ALL_RIGHTS), "g1": guide("g1"), "g2": guide("g2"), "plain": guide("plain", "daily: {enrol: 9}"),
           "local": guide("local", scope=" and store = s1"), "few": guide("few", "daily: {claim: 2}, write: [phone]"),
           "free": guide("free", "mask: [name]"), "blind": guide("blind", "daily: {claim: 9}, mask: [guide]")}


class ClaimsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=2, gateways=2, schema=SCHEMA, sources=SOURCES, timezone=ZONE, secure=True)
        cls.addClassCleanup(cls.cluster.stop)
        cls.cluster.start()
        cls.api = Described(cls.cluster.gateway_ports[0], KEY)

    def add(self, **members):
        self.cluster.events([{"ids": {"member": name}, "ts": "2020-01-01T00:00:00Z", "traits": traits}
                             for name, traits in members.items()])

    def claim(self, source, key, status=200):
        return self.api.post(CLAIM, {"key": key}, key=source, status=status)

    def person(self, key):
        return self.api.post("/v1/profiles", {"key": key})

    def test_a_claim_sets_only_what_the_member_lacks(self):
        self.add(a1={}, a2={"store": "s2"})
        self.claim("local", "member:a2", 409)
        for key, store in ("member:a1", "s1"), ("member:a2", "s2"), ("member:a2", "s2"):
            self.assertEqual(self.claim("g1", key), {"one_id": self.person(key)["one_id"]})
            self.assertEqual(self.person(key)["traits"], {"guide": "g1", "store": store})
        self.assertLessEqual(self.api.operations_of("claims"), self.api.succeeded)

    def test_all_others_get_one_answer_and_stay_as_they_are(self):
        self.add(taken={"guide": "g2"}, kept={"guide": None}, erased={})
        self.cluster.ctl("erase", "member:erased", "--yes", *PATIENT)
        self.api.post(ENROL, {"key": "member:enrolled"}, key="g2", status=202)
        refusal = self.claim("g1", "member:nobody", 409)
        self.assertEqual(self.claim("g1", "member:erased", 409), refusal)
        for key in "member:taken", "member:kept", "member:enrolled":
            before = self.person(key)
            self.assertEqual((self.claim("g1", key, 409), self.person(key)), (refusal, before))

    def test_a_merge_takes_no_customer_from_a_colleague(self):
        self.add(b1={})
        self.cluster.events([{"ids": {"phone": "13900010001"}, "ts": "2020-01-01", "traits": {"guide": "g2"}}])
        self.claim("g1", "member:b1")
        self.cluster.events([{"ids": {"member": "b1", "phone": "13900010001"}}])
        self.assertEqual(self.person("member:b1")["traits"]["guide"], "g2")

    def test_a_guide_need_not_see_the_trait(self):
        self.add(d1={})
        self.claim("blind", "member:d1")
        self.assertEqual(self.person("member:d1")["traits"]["guide"], "blind")

    def test_the_audit_log_does_not_say_that_a_guide_saw_all_fields(self):
        c = self.cluster
        self.add(audited={})
        self.claim("blind", "member:audited")
        c.terminate("router-1")  # it writes its summaries
        c.start_router(1)
        c.wait_gateway(1)
        c.wait_gateway(2)
        lines = map(json.loads, pathlib.Path(c.folder, "data/router-1.audit.jsonl").read_text().splitlines())
        self.assertEqual({field for line in lines if (line["action"], line.get("source")) == ("reads", "blind")
                          for field in line["fields"]}, {"id:member", "trait:guide"})

    def test_an_undo_keeps_a_claim_and_frees_a_wrongly_assigned_member(self):
        self.add(u1={})
        path = pathlib.Path(self.cluster.folder, "wrong.jsonl")
        path.write_text('{"message_id": "u1", "ids": {"member": "u1"}, "traits": {"guide": "g2"}}\n'
                        '{"message_id": "u2", "ids": {"member": "u2"}, "traits": {"name": "Li"}}\n')
        wrong = self.cluster.json("import", str(path), *PATIENT)["import"]["id"]
        self.claim("g1", "member:u1", 409)
        self.claim("g1", "member:u2")
        self.cluster.ctl("import", "undo", str(wrong), "--yes", *PATIENT)
        self.claim("g1", "member:u1")
        self.assertEqual(self.person("member:u2")["traits"], {"guide": "g1", "store": "s1"})

    def test_an_erase_ends_a_claim(self):
        self.add(e1={})
        self.claim("g1", "member:e1")
        self.cluster.ctl("erase", "member:e1", "--yes", *PATIENT)
        self.claim("g1", "member:e1", 409)
        self.cluster.events([{"ids": {"member": "e1"}}])
        self.claim("g2", "member:e1")

    def test_one_of_two_guides_wins_and_the_audit_log_names_her(self):
        c, winners = self.cluster, {}
        self.add(**{f"r{i}": {} for i in range(30)})
        with ThreadPoolExecutor(2) as pool:
            for key in (f"member:r{i}" for i in range(30)):
                calls = {f"g{n}": pool.submit(c.http, "POST", CLAIM, {"key": key}, f"g{n}", {}, n) for n in (1, 2)}
                by_status = {call.result().status: name for name, call in calls.items()}
                self.assertEqual(set(by_status), {200, 409})
                person = self.person(key)
                self.assertEqual(person["traits"]["guide"], by_status[200])
                winners[person["one_id"]] = by_status[200]

        def logged():
            lines = map(json.loads, pathlib.Path(c.folder, "data/router-1.audit.jsonl").read_text().split("\n")[:-1])
            return [(line["person"], line["source"]) for line in lines
                    if (line.get("reason"), line.get("outcome")) == ("claim", "OK") and line["person"] in winners]
        c.wait(lambda: len(logged()) >= len(winners), "the audit log has the claims")
        self.assertCountEqual(logged(), winners.items())

    def test_an_admin_grants_it_and_each_guess_costs_once(self):
        self.add(c1={})
        for source, code in (("plain", "over_allowance"), ("free", "over_allowance"), (KEY, "forbidden"),
                             ("few", "forbidden")):
            self.assertEqual(self.claim(source, "member:c1", 403)["error"]["code"], code)
        adjustment = {"key": "member:c1", "request_id": "1", "reason": "claim", "traits": {"guide": "plain"}}
        self.api.post("/v1/people/adjust", adjustment, key="plain", status=400)
        for slip in "phone:139", self.person("member:c1")["one_id"]:
            self.claim("few", slip, 400)
        for n in 1, 1, 2:
            self.claim("few", f"phone:1390002000{n}", 409)
        self.assertEqual(self.claim("few", "phone:13900020003", 403)["error"]["code"], "over_allowance")

    def test_only_a_new_customer_gets_the_consent_of_an_enrolment(self):
        def enrol(key, source="g1", status=202, name="marketing.sms"):
            self.api.post(ENROL, {"key": key, "opt_in": [name]}, key=source, status=status)

        self.cluster.events([{"ids": {"member": "no"}, "traits": {"guide": "g1"}, "consent": {"marketing": False}},
                             {"ids": {"member": "outsider"}}])
        before = int(time.time() * 1000)
        for name in "no", "outsider", "new", "new":
            enrol(f"member:{name}")
        enrol("phone:13900030000", "few", 403)
        enrol("phone:13900030000", status=400, name="marketing.fax")
        self.assertEqual([self.cluster.count(f"consent(marketing.{way})") for way in ("sms", "email")], [1, 0])
        yes, = self.api.get("/v1/profiles/member:new/consent")["statements"]
        self.assertEqual((yes["given"], yes["source"], yes["proof"]), (True, "enrol", "g1"))
        self.assertTrue(before <= yes["at"] <= time.time() * 1000, yes)
        self.cluster.events([{"ids": {"member": "new"}, "consent": {"marketing": False}}])
        self.assertEqual(self.cluster.count("consent(marketing.sms)"), 0)


class CounterNamedClaimTest(unittest.TestCase):
    def test_its_allowance_grants_no_claims(self):
        c = Cluster(nodes=1, shards=1, gateways=1, schema=SCHEMA.replace("points", "claim"), sources=SOURCES)
        self.addCleanup(c.stop)
        c.start()
        self.assertEqual(c.http("POST", CLAIM, {"key": "member:m"}, "g1").status, 403)


class GuidesDayTest(ConsoleTest):
    options = {"schema": SCHEMA, "secure": True, "timezone": ZONE}
    accounts = [("wang", "guide", "--scope", "guide = g1", "--assign", "guide=g1", "--daily", "enrol=5,claim=5",
                 "--write", "phone,name,gender,birth,tags,event:note,consent:marketing")]

    def shows(self, b, *texts):
        b.see(*texts)
        b.check_access()
        self.assertFalse(b.script(OVERFLOWS))

    def test_on_a_phone(self):
        def change(number, **fields):
            return {"ids": {"member": "m1"}, "event": {"name": "order", "order_no": number, **fields}}

        today = NOW.date()
        self.cluster.events([*events(), {"ids": {"phone": "13900187000"}, "traits": {"name": "周敏"}},
                             {"ids": {"member": "m2"}, "counters": {"growth": 100}},
                             *({"ids": {"member": "m100"}, "tags": [f"rare{n}"]} for n in range(25)),
                             *(order(1, f"T{n}", today, 100) for n in range(4)), order(1, "T8", today, 9, "g2"),
                             order(9, "T9", today, 55), change("T1", refund="r", amount=30), change("T2", void=True),
                             change("T3", refund="r", amount=100)])
        b = self.browser("wang", language="zh", size=NARROW)
        for check in self.check_back, self.check_filters, self.check_claiming, self.check_consent, self.check_orders:
            b.click("客户")
            check(b)

    def check_back(self, b):
        self.shows(b, "全部 23", "导购为")
        self.assertNotIn("guide =", b.text())
        b.script("scrollTo(0, 900); document.querySelectorAll('.person-brief')[10].click()")
        b.find("h1", "王芳")
        b.wait(lambda: b.script("return scrollY") == 0, "the customer's page is at its top")
        b.driver.back()
        b.see("全部 23")
        b.settle()
        b.wait(lambda: b.script("return scrollY") == 900, "the list is where it was")

    def check_filters(self, b):
        b.script("document.querySelector('.person-brief').click()")
        b.click("写备注")
        b.fill("备注内容", "已电话回访")
        b.click("保存")
        b.wait(lambda: not b.peek("footer"), "the dialog closes")
        b.click("客户")
        b.see(f"已联系 {NOW.date()}")
        for menu, choice, name in ("等级", "金卡", "李娜"), ("标签", "社群", "张伟"), ("近 7 天联系", "已联系", "张伟"):
            b.choose(menu, choice)
            b.wait(lambda name=name: b.script(NAMES) == [name], f"the list has only {name}")
            b.choose(menu, "不限")
        b.choose("近 7 天联系", "未联系")
        b.see("全部 22", "近期生日 0")
        b.settle()
        first = b.script("return document.querySelector('.person-brief').hash")
        b.script("document.querySelector('.guide-customer > button').click()")
        self.shows(b, "全部 21")
        b.find(f"[href='{first}']:has(+ :disabled)")

    def check_claiming(self, b):
        b.click("录入会员")
        b.click("营销 · 短信")
        b.fill("手机号", "13900180009\n")
        self.shows(b, "未能加入您的客户", "授权未登记")
        b.click("已是会员但没有导购？认领")
        self.shows(b, "无法认领", "认领会员 4 / 5")
        self.assertNotRegex(b.text(), "录入已提交|可尝试认领")
        b.fill("手机号", "13900187000")
        b.click("已是会员但没有导购？认领")
        self.shows(b, "认领成功", "授权未登记")
        b.act("dialog .person-brief", None, None, lambda row: row.click())
        b.find("h1", "周敏")
        b.click("修改资料")
        b.choose("修改项目", "生日")
        b.fill("修改为", "1990-05-01")
        b.choose("原因", "更正错误")
        b.click("保存")
        b.wait(lambda: not b.peek("footer"), "the dialog closes")
        self.assertEqual(self.cluster.count("guide = g1 and birth = 1990-05-01"), 1)

    def check_consent(self, b):
        b.click("录入会员")
        b.fill("手机号", "13900187001")
        self.assertIsNone(b.peek("input:checked"))
        b.click("营销 · 短信")
        b.fill("姓名", "陈静\n")
        b.find("h1", "陈静")
        self.assertEqual([self.cluster.count(f"consent(marketing.{way})") for way in ("sms", "email")], [1, 0])

    def check_orders(self, b):
        b.click("我的业绩")
        b.click("上月")
        b.see("录入会员 0 人")
        b.click("今天")
        b.see("录入会员 1 人", "3 笔")
        b.act(".guide-day summary", None, None, lambda day: day.click())
        self.shows(b, "其他订单 · 1 笔", "T1", "225.00")
        amounts = b.script("return [...document.querySelectorAll('.guide-order > span')].map((e) => e.innerText)")
        self.assertCountEqual(amounts, ["100.00", "70.00", "55.00"])
        self.assertNotRegex(b.text(), "扎西|T9")


if __name__ == "__main__":
    unittest.main()
