"""Reports and top lists. See docs/reference/reports.md."""
from collections.abc import Iterable
from decimal import Decimal
from typing import Any, TypedDict

from ._ffi import ffi, lib

Cell = int | Decimal | str | list[str] | None


class _Heads(TypedDict, total=False):
    heads: list[str]  # to show in place of the columns, if one of those hides a sum: "sum(aov)" for "aov"
    keys_without_row: int  # under no value of a table's column, up to 1,000; missing if there are none


class Table(_Heads):
    """Whole numbers are int, and others Decimal. Dates and ranges are texts; a condition is 1 or 0."""

    columns: list[str]
    rows: list[list[Cell]]
    groups: int | None  # the rows before the limit; None: too many to count
    count: int  # the members that match
    in_flight_merges: int


class SegmentSize(TypedDict):
    segment: str
    day: str  # "2026-11-11"
    members: int | None  # None: unknown
    redefined: bool  # since the size before it


class Activity(TypedDict):
    day: str
    channel: str | None  # None: all others
    events: int | None  # None: unknown, or hidden from the key
    new_members: int | None
    merges: int | None
    incomplete: bool  # the cluster was upgraded on that day, or later


def joined(measures: str | Iterable[str] | None) -> str | None:
    return measures if measures is None or isinstance(measures, str) else ", ".join(measures)


def _text(text: Any) -> str:
    return str(ffi.unpack(text.data, text.len), errors="replace") if text.len else ""


def _cell(value: Any) -> Cell:
    if value.type == lib.ONEID_INTEGER:
        return int(value.integer)
    if value.type == lib.ONEID_REAL:
        return Decimal(_text(value.text))
    if value.type == lib.ONEID_LIST:
        return [_text(value.list[i]) for i in range(value.n_list)]
    return _text(value.text) if value.type == lib.ONEID_TEXT else None


def table_of(result: Any) -> Table:
    table, totals = lib.oneid_result_table(result), lib.oneid_result_totals(result)
    columns = [str(ffi.string(table.names[k]), errors="replace") for k in range(table.n_columns)]
    rows = [[_cell(table.rows[i].values[k]) for k in range(table.n_columns)] for i in range(table.n_rows)]
    if table.has_one_ids:
        columns = ["one_id", *columns]
        rows = [[table.rows[i].one_id, *row] for i, row in enumerate(rows)]
    found: Table = {"columns": columns, "rows": rows, "groups": table.n_all if table.n_all >= len(rows) else None,
                    "count": totals.count, "in_flight_merges": totals.in_flight_merges}
    if heads := lib.oneid_result_heads(result):
        found["heads"] = [str(ffi.string(heads[k]), errors="replace") for k in range(table.n_columns)]
    if keys := lib.oneid_result_keys_without_row(result):
        found["keys_without_row"] = int(keys)
    return found


def sizes_of(result: Any) -> list[SegmentSize]:
    table = lib.oneid_result_table(result)
    rows = (table.rows[i].values for i in range(table.n_rows))
    return [{"segment": _text(row[0].text), "day": _text(row[1].text),
             "members": row[2].integer if row[2].type == lib.ONEID_INTEGER else None,
             "redefined": bool(row[3].integer)} for row in rows]


def activity_of(result: Any) -> list[Activity]:
    def whole(value: Any) -> int | None:
        return int(value.integer) if value.type == lib.ONEID_INTEGER else None

    table = lib.oneid_result_table(result)
    rows = (table.rows[i].values for i in range(table.n_rows))
    return [{"day": _text(row[0].text), "channel": _text(row[1].text) or None, "events": whole(row[2]),
             "new_members": whole(row[3]), "merges": whole(row[4]), "incomplete": bool(row[5].integer)}
            for row in rows]
