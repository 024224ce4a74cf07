"""Workbooks whose numbers the cluster has without their format (docs/reference/reconciliation.md)."""
import json
from pathlib import Path

from described import Described
from harness import ALL_RIGHTS, KEY, PATIENT, SharedClusterTest
from test_files import number, sheet, workbook
from test_gateway_imports import DAY, SCHEMA, TYPE, form
from test_workbooks import styles

CASE = Path(__file__).resolve().parents[1] / "cases/exports/formatted-ids.xlsx"
STYLES = styles('"VIP"000000', '"SO"000000')
# Without a mapping reads the plain numbers, as release 0.3 does.
LIST = "columns: {会员号: id member, 积分: balance points}\n"
ORDERS = "event: order\ncolumns: {会员号: id member, 单号: field order_no, 时间: time, 金额: field amount}\n"
PLAIN, PLAIN_ORDERS = "formats: {会员号: plain}\n", "formats: {会员号: plain, 单号: plain}\n"
SOURCES = {"test": (KEY, ALL_RIGHTS), "blind": ("blind", "import"),
           "masked": ("masked", "import, read", None, "mask: [member], write: [member, points]")}
OPTIONS = {"nodes": 2, "shards": 2, "schema": SCHEMA, "gateways": 1, "sources": SOURCES}


def members(*numbers):
    return workbook(sheet(["会员号", "积分"], *([number(n, 1), number(100)] for n in numbers)), styles=STYLES)


def orders(member, amount):
    rows = ([member, number(n, 2), f"{DAY} 1{n}:00:00", number(amount + n)] for n in (1, 2))
    return workbook(sheet(["会员号", "单号", "时间", "金额"], *rows), styles=STYLES)


def offers(answer):
    stop, = answer["reconciliation"]["stops"]
    return {choice["code"]: choice["yaml"] for choice in stop["choices"]}


class FormattedIdsTest(SharedClusterTest):
    """Each case has its own members."""

    options = OPTIONS

    def run_import(self, book, mapping, *options, status=0):
        folder = Path(self.cluster.folder)
        (folder / "book.xlsx").write_bytes(book)
        (folder / "map.yml").write_text(mapping, encoding="utf-8")
        how = ("--map", folder / "map.yml") if mapping else ("--guess", "--yes")
        deadline = () if "--deadline" in options else PATIENT
        out = self.cluster.ctl("import", folder / "book.xlsx", *how, *options, *deadline, check=False)
        self.assertEqual(out.returncode, status, out.stdout + out.stderr)
        return out

    def stopped(self, book, mapping):
        summary = json.loads(self.run_import(book, mapping, "--json", status=1).stdout)
        self.assertEqual(summary["sent"], 0)
        return offers(summary)

    def post(self, path, book, mapping, **options):
        api = Described(self.cluster.gateway_ports[0], KEY)
        return api.post(path, form(file=book, mapping=mapping), headers=TYPE, **options)

    def points(self, *ids):
        """None stands for a member who does not exist."""
        answers = [self.cluster.http("GET", f"/v1/profiles/member:{member}") for member in ids]
        return [None if a.status == 404 else a.json["counters"]["points"] for a in answers]

    def test_a_guess_stops_and_plain_keeps_the_people_and_their_points(self):
        book = CASE.read_bytes()
        self.run_import(book, LIST + PLAIN)
        people = self.cluster.count("true")
        out = self.run_import(book, "", status=1)
        self.assertIn("STOP: line 2 and 2 more: '会员号' has a number format", out.stdout)
        self.assertNotIn("124", out.stderr)
        self.run_import(book, out.stdout + self.stopped(book, "")["plain"])
        self.assertEqual(self.cluster.count("true"), people)
        self.assertEqual(self.points(124, 125, 126, "VIP000124"), [100, 100, 100, None])

    def test_shown_adds_new_people_and_both_spellings_need_no_stop(self):
        book, mapping = members(201, 202), LIST
        self.run_import(book, LIST + PLAIN)
        self.run_import(book, mapping + self.stopped(book, mapping)["shown"])
        self.run_import(book, mapping)
        self.assertEqual(self.points(201, "VIP000201"), [100, 100])

    def test_unknown_people_come_in_as_shown(self):
        for _ in range(2):
            self.assertNotIn("warning", self.run_import(members(301, 302), "").stderr)
        self.assertEqual(self.points(301, "VIP000301"), [None, 100])

    def test_one_old_member_after_many_new_ones_stops(self):
        self.run_import(members(42101), LIST + PLAIN)
        self.assertIn("plain", self.stopped(members(*range(40000, 42102)), LIST))

    def test_changed_orders_replace_those_under_the_plain_numbers(self):
        for cell, member in (("m501", "m501"), (number(502, 1), "502")):
            self.run_import(orders(cell, 10), ORDERS + PLAIN_ORDERS)
            book, mapping = orders(cell, 20), ORDERS
            self.run_import(book, mapping + self.stopped(book, mapping)["plain"])
            items = self.cluster.json("history", f"member:{member}")["items"]
            self.assertEqual([(item["key"], item["fields"]["amount"]) for item in items], [("2", 22), ("1", 21)])

    def test_an_order_is_found_under_any_identity_of_its_row(self):
        book = workbook(sheet(["会员号", "手机", "单号", "时间", "金额"],
                              ["m551", "13900550001", number(551, 2), f"{DAY} 10:00:00", number(5)]), styles=STYLES)
        mapping = ORDERS + "columns: {手机: id phone}\n"
        for earlier in (mapping + "columns: {会员号: skip}\n", mapping):
            self.run_import(book, earlier + "formats: {单号: plain}\n")
            self.assertIn("STOP: line 2: '单号' has a", self.run_import(book, mapping, status=1).stdout)

    def test_a_column_with_people_of_both_kinds_is_to_be_split(self):
        self.run_import(members(561), LIST + PLAIN)
        self.run_import(members(562), LIST)
        self.assertIn("separate files", self.run_import(members(561, 562), LIST, status=1).stdout)

    def test_the_gateway_stops_and_takes_either_offer(self):
        self.run_import(members(601), LIST + PLAIN)
        book, mapping = members(602, 601), LIST
        refusal = self.post("/v1/imports", book, mapping, status=400)
        self.assertEqual(refusal["error"]["code"], "unreconciled")
        self.assertNotIn("601", refusal["error"]["message"])
        self.assertEqual(offers(refusal), self.stopped(book, mapping))
        self.assertEqual(offers(refusal), offers(self.post("/v1/imports/preview", book, "")))
        for code, shown in (("plain", None), ("shown", 100)):
            settled = mapping + offers(refusal)[code]
            self.assertEqual(self.post("/v1/imports/preview", book, settled)["options"]["formats"], {"会员号": code})
            self.post("/v1/imports", book, settled)
            self.assertEqual(self.points(601, 602, "VIP000601", "VIP000602"), [100, 100, shown, shown])
        self.assertNotIn("VIP", self.cluster.log("gateway-1"))

    def test_a_source_that_may_not_read_learns_nothing_and_still_imports(self):
        for key, member in (("blind", 701), ("masked", 702)):
            book, mapping = members(member), LIST
            before = self.post("/v1/imports/preview", book, mapping, key=key)
            self.assertTrue(before["reconciliation"]["unchecked_formats"])
            self.run_import(book, LIST + PLAIN)
            self.assertEqual(self.post("/v1/imports/preview", book, mapping, key=key), before)
            self.assertTrue(self.post("/v1/imports", book, mapping, key=key)[-1]["summary"]["complete"])

    def test_without_a_shard_a_preview_warns_and_an_import_sends_nothing(self):
        book, mapping = members(*range(800, 820)), LIST
        people = self.cluster.count("true")
        self.cluster.kill("node-2")
        try:
            self.assertIn("could not be looked up", self.run_import(book, mapping, "--preview").stderr)
            self.assertTrue(self.post("/v1/imports/preview", book, mapping)["reconciliation"]["unchecked_formats"])
            self.assertIn("nothing was sent", self.run_import(book, mapping, "--deadline", "3000", status=1).stderr)
            self.assertIn("nothing was sent", self.post("/v1/imports", book, mapping, status=503)["error"]["message"])
        finally:
            self.cluster.start_node(2)
            self.cluster.wait_serving()
        self.assertEqual(self.cluster.count("true"), people)

    def test_a_wrong_entry_of_formats_is_refused(self):
        for line, reason in (("formats: {卡号: plain}", "does not have this name"), ("formats: {会员号: raw}", "shown")):
            self.assertIn(reason, self.run_import(members(901), LIST + line, status=1).stderr)
