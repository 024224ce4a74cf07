"""The role marketer (docs/accounts.md#marketers), and levels in imports (docs/reference/csv-mapping.md#levels)."""
import datetime
import json
import unittest

import test_csv_shops
from browser import PASSWORD, add_account, confirmed, session_headers
from described import Described
from harness import ALL_RIGHTS, KEY, Cluster
from test_console_data import FileTest
from test_gateway_imports import TYPE, form

PLAIN = """identities:
  - {name: member, limit: 1}
traits:
  - {name: points, type: counter}
  - {name: off20, type: counter}
  - {name: growth, type: counter}
  - {name: joined, type: date}
  - {name: given_level, type: enum}
  - {name: given_until, type: date}
levels:
  by: growth
  steps: {silver: 1000, gold: 5000, top: 9000}
"""
SCHEMA = PLAIN + "  given: {level: given_level, until: given_until}\n"
OPTIONS = {"nodes": 1, "shards": 1, "gateways": 1, "gateway_options": "console: true", "schema": SCHEMA,
           "sections": "accounts: ./accounts.yml", "sources": {"test": (KEY, ALL_RIGHTS)}}
END = str(datetime.date.today() + datetime.timedelta(200))
HEAD = "会员号,会员等级,等级有效期\n"


def gift(budget=None, when="tag(nobody)", **step):
    return {"when": when, "steps": [{"name": "gift", **(step or {"add": {"points": 10}})}],
            **({"budget": budget} if budget else {})}


class MarketerTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        c = cls.cluster = Cluster(**OPTIONS)
        cls.addClassCleanup(c.stop)
        add_account(c, "root", "admin")
        add_account(c, "mei", "marketer", "--budget", "points=100000,off20=50")
        c.start()
        c.ctl("directory", "secret")
        cls.root, cls.mei = confirmed(c, session_headers(c, "root")), session_headers(c, "mei")

    def call(self, method, path, body=None, status=200, by=None):
        api = Described(self.cluster.gateway_ports[0], "")
        return api.call(method, "/v1/" + path, body, status, headers=by or self.mei).body

    def refuses(self, text, method, path, body=None, by=None):
        self.assertIn(text, self.call(method, path, body, 403, by)["error"]["message"])

    def test_an_automation_stays_within_the_budget(self):
        for text, definition in (
                ("'points' up to 100000", gift()), ("'points' up to 100000", gift({"points": 100001})),
                ("'off20' up to 50", gift({"off20": 51}, add={"off20": 1})),
                ("no budget of 'growth'", gift({"growth": 1}, add={"growth": 1})),
                ("give 'off20' in an automation of its own", gift({"points": 9}, add={"points": 1, "off20": 1})),
                ("decides the level", gift(set={"given_level": "gold", "given_until": END}))):
            for query in ("", "?dry_run=true"):
                self.refuses(text, "PUT", "automations/own" + query, definition)
        self.call("GET", "automations/own", status=404)
        self.call("PUT", "automations/own", gift({"points": 100000}, "tag(new)"))
        self.cluster.events([{"message_id": "new", "ids": {"member": "new"}, "tags": ["new"]}])
        self.cluster.wait(lambda: self.cluster.json("count", "tag(new) and points = 10")["count"], "the gift arrives")
        self.refuses("up to 100000", "PUT", "automations/own", gift({"points": 100001}))
        self.call("POST", "automations/own/pause")
        self.call("POST", "automations/own/resume")
        self.call("DELETE", "automations/own")

    def test_coupons_and_grants_need_a_budget(self):
        account = {"role": "marketer", "budget": {"points": 1000, "grants": 20}}
        made = self.call("PUT", "accounts/yun", account, by=self.root)
        yun, trial = session_headers(self.cluster, "yun", made["password"]), {"level": "gold", "days": 7}
        self.call("PUT", "coupon-kinds/mug", {"title": "Mug", "gift": "Mug", "valid": {"days": 7}}, by=yun)
        for text, definition in (
                ("no budget of 'coupons'", gift({"coupons": 1}, coupon="mug")),
                ("'grants' up to 20", gift(grant=trial)), ("'grants' up to 20", gift({"grants": 21}, grant=trial)),
                ("'grants' up to 20", gift({"points": 1000}, grant=trial, add={"points": 10}))):
            self.refuses(text, "PUT", "automations/trial", definition, yun)
        self.call("PUT", "automations/trial", gift({"grants": 20}, grant=trial), by=yun)
        self.call("DELETE", "automations/trial", by=yun)
        self.call("PUT", "automations/trial", gift({"points": 1000}, grant=trial, add={"points": 50}), by=yun)
        self.call("DELETE", "automations/trial", by=yun)

    def test_a_larger_automation_can_only_be_paused(self):
        self.cluster.events([{"message_id": "old", "ids": {"member": "old"}, "tags": ["old"]}])
        self.call("PUT", "segments/few", {"expr": "tag(nobody)"})
        self.call("PUT", "automations/large", gift(when="segment(few)"), by=self.root)
        self.call("PUT", "segments/few", {"expr": "tag(old)"}, 409)
        self.refuses("let people into 'large'", "PUT", "segments/few?leave_out=false", {"expr": "tag(old)"})
        self.call("PUT", "segments/few?leave_out=true", {"expr": "tag(old)"})
        self.call("POST", "automations/large/pause")
        for method, path, body in (("PUT", "", gift({"points": 10})), ("POST", "/resume", None), ("DELETE", "", None)):
            self.refuses("only an admin may change or resume 'large'", method, "automations/large" + path, body)
        self.assertEqual(self.call("GET", "automations/large")["state"], "paused")

    def test_an_account_of_the_directory(self):
        c = self.cluster
        made = self.call("PUT", "accounts/lan", {"role": "marketer"}, by=self.root)
        lan = session_headers(c, "lan", made["password"])
        self.call("PUT", "automations/tags", gift(tag=["greeted"]), by=lan)
        self.refuses("no budget of 'points'", "PUT", "automations/small", gift({"points": 70}), lan)
        self.call("GET", "accounts", status=403, by=lan)
        change = ("account", "set", "lan", "--in-cluster")
        self.assertIn("budget.points=[70]", c.ctl(*change, "--budget", "points=70").stdout)
        c.wait(lambda: self.call("GET", "session", by=lan).get("budget") == {"points": 70}, "the gateway knows it")
        self.call("PUT", "automations/small", gift({"points": 70}), by=lan)
        for text, *options in (("expected a counter", "--budget", "joined=1"), ("NAME=VALUE", "--budget", "70"),
                               ("only the role marketer", "--role", "admin", "--budget", "points=1")):
            self.assertIn(text, c.ctl(*change, *options, check=False).stderr)
        self.assertNotIn("budget", c.json(*change, "--role", "analyst"))


class LevelsTest(test_csv_shops.ShopTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(**OPTIONS)
        cls.addClassCleanup(cls.cluster.stop)
        add_account(cls.cluster, "root", "admin")
        cls.cluster.start()

    def level(self, member):
        person = self.get(f"member:{member}")
        return person.get("level"), person["traits"].get("given_until")

    def test_usual_names_and_last_days(self):
        rows = {f"金卡,{END}": ("gold", END), "黄金会员,永久": ("gold", None), "银卡会员,长期有效": ("silver", None),
                f"TOP,{END} 23:59:59": ("top", END), "Silver,9999-12-31": ("silver", None),
                f"普通会员,{END}": (None, None), f",{END}": (None, None), "金卡,2020-01-31": (None, "2020-01-31")}
        self.load("入会日期," + HEAD + "".join(f"2019-03-01,a{i},{cells}\n" for i, cells in enumerate(rows)))
        self.assertEqual([self.level(f"a{i}") for i in range(len(rows))], list(rows.values()))
        self.assertEqual(self.get("member:a0")["traits"]["joined"], "2019-03-01")

    def test_a_level_replaces_the_stored_last_day(self):
        for cells, level in (("金卡,2020-01-31", None), ("银卡,", "silver"), (",", "silver"), ("普通会员,", None)):
            self.load(f"{HEAD}b1,{cells}\n")
            self.assertEqual(self.level("b1")[0], level, cells)
        out = self.run_import(f"{HEAD}b1,金卡,明年\n")
        self.assertIn("等级有效期: ", out.stdout + out.stderr)
        self.assertEqual(self.level("b1"), (None, None))
        self.assertIn("these levels never end", self.preview("会员号,Membership Level\nb1,gold\n"))

    def test_an_unknown_name_stops_until_it_is_a_label(self):
        c, text = self.cluster, f"{HEAD}c1,至尊会员,{END}\n"
        api = Described(c.gateway_ports[0], KEY)

        def stops():
            return api.post("/v1/imports/preview", form(file=text), headers=TYPE)["reconciliation"]["stops"]

        (stop,) = stops()
        self.assertEqual((stop["kind"], [choice["edits"][0]["value"] for choice in stop["choices"]]),
                         ("unknown_level", ["silver", "gold", "top", "none"]))
        self.assertEqual(self.run_import(text).returncode, 1)
        self.assertEqual(c.ctl("get", "member:c1", check=False).returncode, 1)
        answer = c.http("PUT", "/v1/labels", {"labels": {"level.top": {"zh": "至尊卡"}}}, None, session_headers(c, "root"))
        self.assertEqual(answer.status, 200, answer.body)
        self.assertEqual(stops(), [])
        self.load(text)
        self.assertEqual(self.level("c1"), ("top", END))

    def test_without_given_the_guess_takes_grants_and_a_note_names_a_skipped_column(self):
        self.cluster = Cluster(nodes=1, shards=1, schema=PLAIN).start()
        self.addCleanup(self.cluster.stop)
        self.load(f"{HEAD}e1,金卡,{END}\ne2,普通会员,\n")
        self.assertEqual([self.get(f"member:{member}").get("level") for member in ("e1", "e2")], ["gold", None])
        text = f"{HEAD}d1,金卡,\nd2,普通会员,\nd3,V2,\n"
        mapping = "columns: {会员号: id member, 会员等级: skip, 等级有效期: skip}"
        (note,) = json.loads(self.run_import(text, mapping, "--json").stdout)["reconciliation"]["stops"]
        self.assertEqual((note["kind"], note["column"], note["rows"]), ("skipped_level", "会员等级", 2))


class PagesTest(FileTest):
    options = OPTIONS
    accounts = [("admin", "admin")]

    def test_an_admin_imports_levels_and_adds_a_marketer(self):
        c, b = self.cluster, self.browser("admin", language="zh")
        c.ctl("directory", "secret")
        b.open("data")
        self.give(b, "members.csv", f"{HEAD}m1,金卡,{END}\nm2,V2,永久\nm3,普通会员,\n".encode())
        b.choose("会员等级: V2 无法识别的会员等级", "→ 银卡")
        b.see("已确认")
        self.assertEqual(b.script("return arguments[0].selectedOptions[0].text", b.find("select", "会员等级: V2")), "银卡")
        b.click("开始导入")
        c.wait(lambda: c.count("true") == 3, "the members are imported")
        self.assertEqual([c.count(f"level = {level}") for level in ("gold", "silver")], [1, 1])
        b.open("settings", "accounts")
        b.click("新建账号")
        b.fill("名称", "mei")
        b.choose("角色", "会员运营")
        b.choose("单个自动化的预算上限", "积分")
        b.fill("积分", "5000\n")
        b.find("[type=password]").send_keys(PASSWORD + "\n")
        b.see("mei 的密码")
        b.click("关闭")
        b.see("单个自动化的预算上限: 积分 5000")
