"""Imports that can be undone. See docs/reference/client.md."""
import datetime
from typing import Any, TypedDict

from ._ffi import ffi, lib


class Import(TypedDict):
    id: int
    state: str  # "open", "closed", "undoing", "undone" or "other"
    began_ms: int
    sender: str
    file: str
    last_day: datetime.date  # on which it can be undone
    rows: int | None  # None: its sender has not ended it
    is_complete: bool
    undone_by: str | None  # None: it is not undone
    undone_ms: int | None
    people_left: int  # only of undo_progress


class UndoPreview(TypedDict):
    """The members of struct oneid_undo_preview, and its amounts by kind."""

    people: int
    people_gone: int
    people_parted: int
    people_changed: int
    changed_orders: int
    identities: int
    links: int
    events: dict[str, int]
    sums: dict[str, float]  # by "event.field"
    counters: dict[str, int]
    copies: int
    copying_imports: list[int]
    with_spends: int
    with_refused_links: int
    with_operators: int
    with_writes: int
    with_limits: int
    overdrawn: int
    lost_withdrawals: int
    with_gifts: int
    gift_points: int
    with_exits: int
    mismatched_coupons: int
    first_mismatched: list[str]


def _name(pointer: Any) -> str:
    return str(ffi.string(pointer), errors="replace")


def _import(i: Any) -> Import:
    return {"id": i.id, "state": _name(lib.oneid_import_state_name(i.state)), "began_ms": i.began_ms,
            "sender": _name(i.sender), "file": _name(i.file),
            "last_day": datetime.date(i.last_day.year, i.last_day.month, i.last_day.day),
            "rows": i.rows if i.has_ended else None, "is_complete": i.is_complete,
            "undone_by": _name(i.undone_by) if i.undone_ms else None, "undone_ms": i.undone_ms or None,
            "people_left": i.people_left}


def imports_of(result: Any) -> list[Import]:
    listed = lib.oneid_result_imports(result)
    return [_import(listed.imports[i]) for i in range(listed.n_imports)]


def preview_of(result: Any) -> UndoPreview:
    p = lib.oneid_result_undo_preview(result)
    amounts = [p.amounts[i] for i in range(p.n_amounts)]
    return {"people": p.people, "people_gone": p.people_gone, "people_parted": p.people_parted,
            "people_changed": p.people_changed, "identities": p.identities, "links": p.links,
            "events": {_name(a.event): a.amount for a in amounts if a.event and not a.field},
            "sums": {f"{_name(a.event)}.{_name(a.field)}": a.amount / 1e6 for a in amounts if a.field},
            "counters": {_name(a.counter): a.amount for a in amounts if a.counter},
            "changed_orders": p.changed_orders,
            "copies": p.copies, "copying_imports": [p.copying_imports[i] for i in range(p.n_copying_imports)],
            "with_spends": p.with_spends, "with_refused_links": p.with_refused_links,
            "with_operators": p.with_operators, "with_writes": p.with_writes, "with_limits": p.with_limits,
            "overdrawn": p.overdrawn, "lost_withdrawals": p.lost_withdrawals,
            "with_gifts": p.with_gifts, "gift_points": p.gift_points, "with_exits": p.with_exits,
            "mismatched_coupons": p.mismatched_coupons,
            "first_mismatched": [_name(p.first_mismatched[i]) for i in range(p.n_first_mismatched)]}
