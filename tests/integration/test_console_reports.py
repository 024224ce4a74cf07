"""An analyst defines a trait in the console, and draws a report, a trend and a flow."""
import csv
import datetime
import io
import unittest
import zoneinfo

from browser import PHONE, ConsoleTest

MEMBERS = 120
MARKUP = "<img src=x onerror=alert(1)>"
CITIES = ["上海", "杭州", "上海", MARKUP]
ROWS = """return [...document.querySelectorAll('main table tbody tr')].map(
    (row) => [...row.cells].map((cell) => cell.innerText.split(' · ')[0]))"""
DAY_MS = 86_400_000
# A zone in which it is about noon, so that no day ends during the test.
ZONE = f"Etc/GMT{datetime.datetime.now(datetime.timezone.utc).hour - 12:+d}"


def events():
    now = int(datetime.datetime.now().timestamp() * 1000)
    for i in range(MEMBERS):
        ids = {"member": f"m{i}"}
        yield {"ids": ids, "traits": {"city": CITIES[i % 4]}, "counters": {"growth": 50 * i},
               "tags": ["all", "vip"][:1 + i % 2]}
        for k in range(i % 3):
            yield {"ids": ids, "ts": now - (2 * i + 70 * k) * DAY_MS, "event": {"name": "order", "amount": 10.5 * i}}


def value_of(text):
    try:
        return float(text.replace(",", ""))
    except ValueError:
        return text


class ReportsTest(ConsoleTest):
    options = {"timezone": ZONE}

    def test_an_analyst_defines_a_stage_and_draws_it(self):
        self.cluster.events(list(events()))
        self.cluster.ctl("segment", "define", "618 大促", "growth >= 1000")
        self.b = self.browser("analyst")
        self.b.open("reports")
        self.b.see("Revenue by Category")  # this schema has no shop
        self.b.click("Report")
        self.see_first_answers()
        self.define_traits()
        self.draw_report()
        self.draw_trends()
        self.draw_flow()
        self.b.click("Report")
        self.b.set_look("zh", "dark")
        self.b.see("会员数（按stage）", "max(growth)")
        self.b.resize(PHONE)
        self.b.wait(lambda: self.b.script("return document.documentElement.scrollWidth <= innerWidth"), "it fits")

    def report(self, expr, by, measure="count"):
        return self.cluster.json("report", expr, *(["--by", by] if by else []), "--measure", measure)["rows"]

    def rows(self):
        return [[value_of(cell) for cell in row] for row in self.b.script(ROWS)]

    def see_rows(self, rows):
        self.b.wait(lambda: self.rows() == rows, f"the table is {rows}")

    def traits(self):
        return {trait["name"]: trait["measure"] for trait in self.cluster.json("trait", "list")["traits"]}

    def see_first_answers(self):
        """Without a click, and without a computed trait."""
        self.b.see("Members by city", MARKUP)
        self.assertEqual([row[:2] for row in self.rows()], self.report("true", "city"))
        self.assertIsNone(self.b.peek("main img"))
        self.b.click("Flows")
        self.b.see("Lifecycle stage", "have changed their stage")
        self.b.check_access()
        self.b.find(".reports-sankey path")

    def define_traits(self):
        b = self.b
        b.click("Computed traits")
        b.find("button", "Lifecycle stage")
        b.check_access()
        b.click("Lifecycle stage")
        b.see("prospect", "40 · 33.3%")
        self.assertEqual(self.traits(), {})
        b.click("Save")
        b.find("button", "Edit stage")
        b.see("if the first Order was in the last 30 days: “new”")

        b.click("New trait")
        b.fill("Name", "年消费")
        b.fill("Definition", "sum(order.amont, 365d)")
        b.see("At character 11", "did you mean 'amount'")
        b.fill("Definition", "sum(order.amount, 365d)")
        b.see("0 – <1\n40")
        self.cluster.ctl("trait", "define", "年消费", "growth")
        b.click("Save")
        b.see("has this name already")
        self.assertEqual(self.traits()["年消费"], "growth")
        self.cluster.ctl("trait", "drop", "年消费")
        b.click("Save")
        b.click("Edit 年消费")
        b.fill("Definition", "last(order)")
        b.see("(none)\n40", "≥ 20")
        b.click("Save")
        b.see("Date")
        self.assertEqual(self.traits()["年消费"], "last(order)")
        b.click("Delete 年消费")
        b.click("Delete")
        b.see("Deleted 年消费")
        self.assertEqual(list(self.traits()), ["stage"])

    def draw_report(self):
        b = self.b
        b.click("Report by stage")
        b.choose("Audience", "618 大促")
        b.click("Remove Average order amount")
        b.choose("Add to: Measures", "Total growth")
        expr = 'segment("618 大促")'
        measure = "count, count(count(order, 90d) >= 1), sum(order.amount, 90d), sum(growth)"
        rows = self.report(expr, "stage", measure)
        self.assertEqual(len(rows), 4)
        self.see_rows(rows)
        b.click("Total growth")
        rows.sort(key=lambda row: -row[-1])
        self.see_rows(rows)
        b.settle()
        b.click("Download CSV")
        lines = list(csv.reader(io.StringIO(b.downloaded()[1].decode("utf-8-sig"))))
        self.assertEqual([[value_of(cell) for cell in line] for line in lines[1:]], rows)

        b.choose("Audience", "A condition…")
        b.fill("Condition", "city = 上海 ")
        b.check_access()
        b.click("Type: Measures")
        b.fill("Measures", "count, max(groth)")
        b.see("At character 12")
        b.fill("Measures", "count, max(growth)")
        self.see_rows(self.report("city = 上海", "stage", "count, max(growth)"))
        b.choose("Audience", "All members")
        b.choose("Add to: Group by", "Tags")
        self.see_rows(self.report("true", "stage, tags", "count, max(growth)"))
        b.see(f"Members: {MEMBERS} ")
        b.click("Remove Tags")
        b.click("Type: Group by")
        for key in ("tags", "country", "level", "order.category(90d)", "ranges(growth, 100, 500)", "growth / 7",
                    "growth > 99 or tag(vip)", "last(order)", "top(order.category, 90d)"):
            self.check_members_of_groups(key)
        b.fill("Group by", "stage")

    def check_members_of_groups(self, key):
        self.b.fill("Group by", f"{key} ")
        self.b.settle()
        self.assertIsNone(self.b.peek(".stale"), key)
        self.check_members("td:nth-child(2)")

    def check_members(self, cells):
        """Each of these cells leads to as many members as it shows."""
        found = self.b.selections(f"main table {cells}")
        self.assertTrue(found)
        for shown, expr in found[:3] + found[3:][-3:]:
            self.assertEqual(self.cluster.count(expr), shown, expr)

    def draw_trends(self):
        b, today = self.b, datetime.datetime.now(zoneinfo.ZoneInfo(ZONE)).date()
        b.click("Trend")
        mondays = [today - datetime.timedelta(today.weekday() + 7 * back) for back in range(12)]
        weeks = ", ".join(f"sum(order.amount, {day}..{min(today, day + datetime.timedelta(6))})" for day in mondays)
        self.see_rows([[str(day), total] for day, total in zip(mondays, self.report("true", "", weeks)[0])])
        b.find("canvas")

        b.choose("Measure", "Members with stage = active")
        b.choose("Split by", "city")
        b.click("Day")
        b.set_date("From", today - datetime.timedelta(13))
        days = ", ".join(f"count(stage at {back}d ago = active)" for back in range(14))
        cities = self.report("true", "city", days)
        self.see_rows([[str(today - datetime.timedelta(back)), *counts, sum(counts)]
                       for back, counts in enumerate(list(zip(*cities))[1:])])
        self.check_members("td")
        b.click("Download CSV")
        head, *lines = csv.reader(io.StringIO(b.downloaded()[1].decode("utf-8-sig")))
        self.assertEqual(head[1], str(today - datetime.timedelta(13)))
        self.assertCountEqual([[line[0], *map(int, line[:0:-1])] for line in lines], cities)

        b.click("Type: Measure")
        b.fill("Measure", "sum(order.amount, 395d)")
        b.see(f"The days before {today - datetime.timedelta(5)} are left out")
        self.assertEqual(len(self.rows()), 6)

    def draw_flow(self):
        b = self.b
        b.click("Flows")
        b.set_date("From", datetime.datetime.now(zoneinfo.ZoneInfo(ZONE)).date() - datetime.timedelta(59))
        moves = {(was, now): n for was, now, n in self.report("true", "stage at 60d ago, stage")}
        stages = ["new", "active", "asleep", "lost", "prospect"]
        matrix = [[was, *(moves.get((was, now), 0) for now in stages)] for was in stages]
        self.see_rows([[*row, sum(row[1:])] for row in matrix if sum(row[1:])])
        self.check_members("td")
        bands = "return document.querySelectorAll('.reports-sankey path').length"
        self.assertEqual(b.script(bands), len(moves))
        b.click("Only changes")
        b.wait(lambda: b.script(bands) == sum(was != now for was, now in moves), "only changes are drawn")

        b.choose("Stages", "Level")
        b.see("This has no past")
        b.choose("Stages", "Tier by spend")
        b.see("The events do not reach back so far")
        b.click("Type: Stages")
        b.fill("Stages", "ranges(count(order, 90d), 1, 2)")
        b.wait(lambda: [row[0] for row in self.rows()] == ["< 1", 1, "≥ 2"], "the ranges rise")


if __name__ == "__main__":
    unittest.main()
