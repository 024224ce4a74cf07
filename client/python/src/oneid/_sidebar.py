"""All that a sidebar shows of a person. See docs/reference/sidebar.md."""
from collections.abc import Callable
from typing import Any, NotRequired, TypedDict

from ._coupons import coupon_of
from ._ffi import ffi, lib

Measure = bool | int | float | str | None
Converter = Callable[[Any], dict[str, Any]]


class Sidebar(TypedDict):
    """A date is a text such as "2026-11-11"."""

    one_id: int
    profile: dict[str, Any]  # all of it, as Client.get gives it
    measures: dict[str, Measure]  # by field
    segments: list[str] | None  # None: they were not asked for
    history: dict[str, dict[str, Any]]  # by event, or "*": "items", "cursor" and "currency"
    statement: dict[str, dict[str, Any]] | None  # by counter: "balance", "carried", "lots" and "entries"
    unknown_fields: dict[str, str | None]  # each with a similar name
    failed_fields: dict[str, str | None]  # each with the reason
    failed_segments: dict[str, str | None]
    coupons: NotRequired[list[dict[str, Any]]]  # if asked for: "name", "amount", "last_day", "value", "number"…


def _name(pointer: Any) -> str:
    return str(ffi.string(pointer), errors="replace") if pointer else ""


def _text(text: Any) -> str:
    return str(ffi.unpack(text.data, text.len), errors="replace") if text.len else ""


def _all(struct: Any, field: str) -> list[Any]:
    return [getattr(struct, field)[i] for i in range(getattr(struct, f"n_{field}"))]


def _measure(measure: Any) -> Measure:
    value = measure.value
    if value.type == lib.ONEID_INTEGER:
        return bool(value.integer) if measure.is_boolean else int(value.integer)
    if value.type == lib.ONEID_REAL:
        return float(value.real)
    return _text(value.text) if value.type == lib.ONEID_TEXT else None


def _day(date: Any) -> str:
    return f"{date.year:04}-{date.month:02}-{date.day:02}"


def _account(account: Any) -> dict[str, Any]:
    return {
        "balance": account.balance,
        "carried": account.carried,
        "lots": [{"last_day": _day(lot.last_day), "amount": lot.amount} for lot in _all(account, "lots")],
        "entries": [{"day": _day(e.date), "amount": e.amount, "expired": e.is_expiry, "ts_ms": e.ts_ms or None,
                     "source": _text(e.source), "message_id": _text(e.message_id),
                     **({"pending": True} if e.is_pending else {})}
                    for e in _all(account, "entries")],
        **({"pending": account.pending} if account.pending else {}),
    }


def _notes(sidebar: Any, field: str) -> dict[str, str | None]:
    return {_name(note.name): _name(note.text) or None for note in _all(sidebar, field)}


def sidebar_of(result: Any, profile_of: Converter, item_of: Converter) -> Sidebar:
    s = lib.oneid_result_sidebar(result)
    sidebar: Sidebar = {
        "one_id": s.profile.one_id,
        "profile": profile_of(s.profile),
        "measures": {_name(v.value.name): _measure(v) for v in _all(s, "values")},
        "segments": [_name(name) for name in _all(s, "segments")] if s.has_segments else None,
        "history": {_name(h.event) or "*": {"items": [item_of(item) for item in _all(h.page, "items")],
                                            "cursor": _name(h.cursor), "currency": _name(h.page.currency) or None}
                    for h in _all(s, "histories")},
        "statement": {_name(a.counter): _account(a) for a in _all(s.statement, "accounts")} if s.statement else None,
        "unknown_fields": _notes(s, "unknown_fields"),
        "failed_fields": _notes(s, "failed_fields"),
        "failed_segments": _notes(s, "failed_segments"),
    }
    if s.has_coupons:
        sidebar["coupons"] = [coupon_of(c) for c in _all(s, "coupons")]
    return sidebar
