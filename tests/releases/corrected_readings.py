"""Each deliberate difference between a release's frozen readings and today's."""
from typing import Any


def only(entries: list[Any], key: str, value: object) -> Any:
    found, = (entry for entry in entries if entry[key] == value)
    return found


def drop_line(entries: list[Any], line: int) -> None:
    entries[:] = [entry for entry in entries if entry["line"] != line]


def correct_wangdiantong(reading: dict[str, Any]) -> None:
    """Its footer and a cancelled order were refused. The file stops, then as now."""
    footer, cancelled = 21, 11
    found = reading["out"]["reconciliation"]
    for column in found["statuses"] + found["skipped"] + found["columns"]:
        drop_line(column.get("values", []), footer)
        drop_line(column.get("odd", []), footer)
        if column["column"] == "订单退款状态":
            only(column["values"], "line", cancelled)["reading"] = "void"
    for line in footer, cancelled:
        drop_line(found["stops"], line)
        drop_line(found["refusals"], line)
    found["totals"].update(cancelled={"rows": 2, "money": 294}, left_out={"rows": 1, "money": 0},
                           refused={"rows": 1, "money": 84}, footers=1)
    only(found["totals"]["columns"], "sum", 7846).update(sum=3923, sum_per_order=3923)
    only(found["columns"], "role", "line qty")["greatest"] = "3"
    only(found["skipped"], "column", "分摊后总价").update(greatest="1199", sum=3923)
    found["skipped"].remove(only(found["skipped"], "column", "客服备注"))  # only the footer fills it
    drop_line(reading["rows"], footer)
    found["groups"].insert(4, {"value": "KH2025001565", "rows": 2, "people": 1, "line": cancelled})
    row = only(reading["rows"], "line", cancelled)
    del row["column"]
    row.update(refused=False, ids=[{"id": "customer:KH2025001565"}], event="order", lines=1, time="2026-11-14T15:25:17",
               fields=[["amount", 259], ["channel", "接口抓取"], ["order_no", "JY2611000078"], ["shop", "天猫旗舰店"],
                       ["void", 1]])


# Up to 0.6 these findings were notes, or had no name yet. Those of the first set must still be found.
KEPT_NOTES = {"in_cents", "finer_key", "former_key", "head_rows", "no_key", "skipped_zone", "other_zone",
              "skipped_level", "consent_as_tag", "orders_not_recorded"}
NEW_STOPS = KEPT_NOTES | {"closed_accounts", "skipped_level_end", "display_names", "unclear_name", "lost_opt_out",
                          "return_without_sale"}


def set_notes_apart(recorded: dict[str, Any], today: dict[str, Any]) -> None:
    """Takes the former notes out of both readings, once it is clear that they stop the file today."""
    was, now = ((reading["out"] or {}).get("reconciliation") for reading in (recorded, today))
    if not was or not now:
        return
    notes = {note["kind"] for note in was.pop("notes", [])}
    assert notes & KEPT_NOTES <= {stop["kind"] for stop in now["stops"]}, (notes, now["stops"])
    new = NEW_STOPS - {stop["kind"] for stop in was["stops"]}
    if any(stop["kind"] in new for stop in now["stops"]):
        recorded["status"] = 1
    now["stops"] = [stop for stop in now["stops"] if stop["kind"] not in new]


# By table and line: the cells of `birth` that were left out. None: it is no birthday, and refuses its row.
BIRTHDAYS: dict[str, dict[int, str | None]] = {
    "shop-mailchimp.csv": {2: "--05-21"}, "case-files-birthdays.csv": {2: "--05-21"},
    "case-exports-mailchimp-unsub.csv": {3: "--02-21", 5: "--04-23", 7: "--06-25", 9: "--08-27"},
    "case-imports-members-as-typed.csv": {4: None}}


def correct_birthdays(reading: dict[str, Any], births: dict[int, str | None]) -> None:
    found = reading["out"]["reconciliation"]
    for line, birth in births.items():
        row = only(reading["rows"], "line", line)
        row["left_out"] = None
        if birth:
            row["traits"] = {"birth": birth}
            continue
        row.update(ids=None, traits=None, refused=True)
        found["refusals"].append({"line": line})
        found["totals"]["counted"]["rows"] -= 1
        found["totals"]["refused"]["rows"] += 1
        found["totals"]["events"] -= 1


def drop_unreadable(reading: dict[str, Any]) -> None:
    """Up to 0.6, a column counted its cells that were left out. Such a cell now refuses its row."""
    found = (reading["out"] or {}).get("reconciliation") or {}
    for column in found.get("columns", ()):
        column.pop("unreadable", None)


def correct(release: str, mapping: str, reading: dict[str, Any]) -> None:
    drop_unreadable(reading)
    if (release, mapping) == ("0.4", "shipped/case-exports-wangdiantong.csv.yml"):
        correct_wangdiantong(reading)
    births = BIRTHDAYS.get(mapping.partition("/")[2].removesuffix(".yml"))
    if births and any(row["left_out"] for row in reading["rows"]):
        correct_birthdays(reading, births)
