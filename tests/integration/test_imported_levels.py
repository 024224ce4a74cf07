"""The last days of imported levels (docs/reference/csv-mapping.md#levels)."""
import json
import unittest

import test_csv_shops
from harness import ALL_RIGHTS, KEY, Cluster
from test_gateway_imports import TYPE, form
from test_programme_marketer import END, HEAD, PLAIN, SCHEMA


class GivenTest(test_csv_shops.ShopTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(nodes=1, shards=1, schema=SCHEMA).start()
        cls.addClassCleanup(cls.cluster.stop)

    def level(self, member):
        person = self.get(f"member:{member}")
        return person.get("level"), person.get("level_until")

    def test_the_usual_heads_of_a_last_day(self):
        for n, head in enumerate(("有效期至", "到期时间", "到期日期", "会员有效期", "卡有效期")):
            self.load(f"会员卡号,会员等级,{head}\nE{n},金卡,2025-03-31\nF{n},金卡,{END}\n")
            self.assertEqual((self.level(f"E{n}"), self.level(f"F{n}")), ((None, None), ("gold", END)), head)
        self.load(f"会员卡号,卡有效期,会员等级,等级有效期\nG,2025-03-31,金卡,{END}\n")
        self.assertEqual(self.level("G"), ("gold", END))

    def test_another_skipped_date_is_named(self):
        text = "会员卡号,会员等级,终止日\nH,金卡,2025-03-31\n"
        self.assertRegex(self.run_import(text).stdout, "STOP: .*'终止日' is skipped, so the levels never end")
        self.assertIn("STOP: '终止日' is skipped", self.preview(text.replace("金卡", "无名卡")))  # it has no line
        (note,) = json.loads(self.run_import(text, None, "--json").stdout)["reconciliation"]["stops"]
        self.assertEqual(note["kind"], "skipped_level_end")
        self.load(text, "columns: {会员卡号: id member, 会员等级: trait given_level}\n" + note["choices"][0]["yaml"])
        self.assertEqual(self.level("H"), (None, None))

    def test_a_lost_last_day_refuses_its_row(self):
        ends = ("#N/A", "1970-01-01", "0000-00-00", "", "NULL", "无")
        mapping = "columns: {会员号: id member, 会员等级: trait given_level, 等级有效期: trait given_until}"
        out = self.run_import(HEAD + "".join(f"K{n},金卡,{end}\n" for n, end in enumerate(ends)), mapping, "--json")
        self.assertEqual((out.returncode, json.loads(out.stdout)["rejected"]), (1, 3))
        known = [self.cluster.ctl("get", f"member:K{n}", check=False).returncode == 0 for n in range(len(ends))]
        self.assertEqual(known, [False] * 3 + [True] * 3)

    def test_an_unknown_level_gets_no_first_offer(self):
        out = self.preview(f"{HEAD}L1,黑金卡,{END}\nL2,至尊卡,{END}\n")
        self.assertEqual(out.count("Choose one of these lines"), 2)
        self.assertNotIn("Add values", out)
        self.assertIn('values: {"会员等级": {"至尊卡": "top"}}', out)


class GrantsTest(test_csv_shops.ShopTest):
    MAPPING = "columns: {会员号: id member, 会员等级: grant level, 等级有效期: grant until}\n"
    level = GivenTest.level

    @classmethod
    def setUpClass(cls):
        schema = PLAIN.replace("traits:", "  - {name: phone, limit: 3, normalize: phone}\n"
                               "  - {name: tmall, limit: 1}\n  - {name: douyin, limit: 1}\ntraits:")
        sources = {"all": (KEY, ALL_RIGHTS)}
        cls.cluster = Cluster(nodes=1, shards=1, gateways=1, schema=schema, sources=sources).start()
        cls.addClassCleanup(cls.cluster.stop)

    def test_a_stop_offers_grants(self):
        text = f"会员号,会员等级,有效期至\na1,金卡,{END}\na2,银卡,永久\na3,金卡,2025-03-31\na4,普通会员,\n"
        (note,) = json.loads(self.run_import(text, "columns: {会员号: id member}", "--json").stdout)[
            "reconciliation"]["stops"]
        mapping = "columns: {会员号: id member}\n" + note["choices"][0]["yaml"]
        self.assertIn(f"grant gold until {END}", " ".join(self.preview(text, mapping).split()))
        self.load(text, mapping)
        self.assertEqual([self.level(f"a{n}") for n in range(1, 5)],
                         [("gold", END), ("silver", None), (None, None), (None, None)])

    def test_a_changed_row_ends_only_its_sources_grant(self):
        for source, cells, level in (("crm", f"金卡,{END}", "gold"), ("crm", f"金卡,{END}", "gold"),
                                     ("shop", "银卡,", "silver")):
            self.load(f"{HEAD}b1,{cells}\n", f"{self.MAPPING}source: {source}")
            self.assertIn(level, [grant["level"] for grant in self.get("member:b1")["grants"]])
        self.assertEqual((self.level("b1"), len(self.get("member:b1")["grants"])), (("gold", END), 2))
        self.load(f"{HEAD}b1,普通会员,\n", f"{self.MAPPING}source: crm")
        self.assertEqual(self.level("b1"), ("silver", None))

    def test_a_list_returns_to_an_earlier_level(self):
        for member, head, cell, column in (("e1", "", "", ""), ("e2", ",时间", ",2025-03-01", ", 时间: time")):
            mapping = self.MAPPING.replace("}", column + "}") + "source: crm"
            for word, level in (("金卡", "gold"), ("银卡", "silver"), ("金卡", "gold"), ("金卡", "gold")):
                self.load(f"{HEAD.strip()}{head}\n{member},{word},{END}{cell}\n", mapping)
                self.assertEqual(self.level(member), (level, END))
            self.assertEqual(len(self.get(f"member:{member}")["grants"]), 3)

    def test_the_better_of_a_members_two_rows_counts(self):
        text = f"{HEAD}f1,金卡,{END}\nf1,银卡,{END}\nf2,银卡,{END}\nf2,金卡,2025-03-31\nf3,银卡,2025-03-31\nf3,金卡,{END}\n"
        out = self.run_import(text, self.MAPPING)
        self.assertEqual(out.stderr.count("a better level"), 3)
        self.assertIn("levels: 3 left out, because the member has a better row", out.stdout)
        self.assertNotIn("cannot be read", out.stdout)
        self.assertEqual([self.level(f"f{n}")[0] for n in (1, 2, 3)], ["gold", "silver", "gold"])

    def test_a_member_is_known_by_her_strongest_usable_identity(self):
        mapping = self.MAPPING.replace("{", "{手机号: id phone, 入会: trait joined, ")
        rows = ("13912340001,h1,金卡,", "13912340001,h2,银卡,", "0,h3,金卡,", "0,h4,银卡,", "13912340002,NULL,金卡,",
                "13912340003,NULL,银卡,", "+86 139 1234 0002,,银卡,", "13912340003,,金卡,some day")
        out = self.run_import("手机号,会员号,会员等级,入会,等级有效期\n" + "".join(f"{row},\n" for row in rows), mapping)
        keys = [f"member:h{n}" for n in range(1, 5)] + ["phone:13912340002", "phone:13912340003"]
        self.assertEqual([self.get(key).get("level") for key in keys], ["gold", "silver"] * 3)
        self.assertEqual((out.stderr.count("a better level"), out.stderr.count("入会: ")), (1, 1), out.stderr)

    def test_a_file_with_two_rows_of_a_member_changes_nothing_again(self):
        pairs = ((f"银卡,{END}", f"金卡,{END}"), ("金卡,2099-12-31", f"金卡,{END}"), (f"金卡,{END}", "金卡,永久"),
                 ("银卡,2025-03-31", "金卡,2024-03-31"), ("普通会员,", f"银卡,{END}"))

        def upload(text, mapping):
            answer = self.cluster.http("POST", "/v1/imports", form(file=text, mapping=mapping), headers=TYPE)
            self.assertEqual(answer.body.count(b'{"left_out"'), len(pairs), answer.body)

        for name, send in (("i", self.load), ("j", upload)):
            text = HEAD + "".join(f"{name}{n},{row}\n" for n, pair in enumerate(pairs) for row in pair)
            members = [f"{name}{n}" for n in range(len(pairs))]
            for _ in range(2):
                send(text, self.MAPPING)
                self.assertEqual([self.level(m) for m in members],
                                 [("gold", END), ("gold", "2099-12-31"), ("gold", None), (None, None), ("silver", END)])
                self.assertEqual([len(self.get(f"member:{m}")["grants"]) for m in members], [1] * len(pairs))

    def test_a_link_of_equal_names_in_two_namespaces_lowers_no_level(self):
        mapping = "columns: {t: id tmall, d: id douyin, l: grant level}\nsource: crm"
        text = "t,d,l\nk1,,gold\n,k1,silver\n"
        self.load("t,d,l\nk1,,gold\n", mapping)
        self.load(text, mapping)
        self.cluster.ctl("link", "tmall:k1", "douyin:k1", "--yes")
        for _ in range(2):
            person = self.get("tmall:k1")
            self.assertEqual((person["level"], [g["state"] for g in person["grants"]]), ("gold", ["valid"] * 2))
            self.assertNotIn("doubts", self.load(text, mapping))

    def test_a_row_tells_of_the_level_that_an_old_phone_keeps(self):
        old, new = "13912340011", "13912340012"

        def send(phone, level, source="crm"):
            mapping = f"columns: {{p: id phone, l: grant level}}\nsource: {source}"
            summary = self.load(f"p,l\n{phone},{level}\n", mapping)
            return list(summary.get("doubts", {})), self.get(f"phone:{phone}").get("level")

        send(old, "gold")
        self.load(f"m,p\nk2,{old}\nk2,{new}\n", "columns: {m: id member, p: id phone}")
        self.assertEqual(send(new, "none", "shop"), ([], "gold"))
        for level, doubts in (("none", ["better_level"]), ("gold", []), ("silver", ["better_level"]), ("silver", [])):
            self.assertEqual(send(new, level), (doubts, "gold"), level)
        self.assertEqual(send(old, "none")[1], "silver")
        self.assertEqual(send(new, "none"), ([], None))

    def test_a_filler_is_no_last_day(self):
        text = f"{HEAD}g1,金卡,NULL\ng2,金卡,-\ng3,金卡,\n"
        self.assertEqual(self.run_import(text, self.MAPPING).stderr.count("no last day of a level"), 2)
        self.load(text, self.MAPPING + 'values: {等级有效期: {"NULL": 永久, "-": 永久}}')
        self.assertEqual(self.level("g1"), ("gold", None))

    def test_bad_cells_and_mappings(self):
        self.assertIn("no last day of a level", self.run_import(f"{HEAD}c1,金卡,#N/A\n", self.MAPPING).stderr)
        self.assertIn("Choose one of these", self.preview(f"{HEAD}c1,V3,\n", self.MAPPING))
        for role in ("grant until", "grant card"):
            self.assertIn("expected 'grant level'", self.preview(HEAD, f"columns: {{会员号: id member, 会员等级: {role}}}"))

    def test_the_guess_maps_grants_for_rolling_levels(self):
        schema = PLAIN.replace("growth, type: counter", "growth, type: counter, ledger: true, "
                               "expires: {months: 12, at: month_end}") + "  keep: rolling\n"
        self.cluster = Cluster(nodes=1, shards=1, schema=schema).start()
        self.addCleanup(self.cluster.stop)
        self.load(f"会员号,会员等级,有效期至\nd1,金卡,{END}\n")
        self.assertEqual(self.level("d1"), ("gold", END))


if __name__ == "__main__":
    unittest.main()
