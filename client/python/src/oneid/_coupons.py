"""Issued coupons. See docs/reference/coupons.md."""
from typing import Any

from ._ffi import ffi, lib

_TEXTS = ("number", "first_day", "state", "cause", "cause_name", "order", "shop", "title", "gift")
_NUMBERS = ("issued_ms", "used_ms", "percent", "min_spend")


def _name(pointer: Any) -> str | None:
    return str(ffi.string(pointer), errors="replace") if pointer else None


def coupon_of(c: Any) -> dict[str, Any]:
    """An item of a sidebar's "coupons". One that is a counter has only the first four keys."""
    item = {"name": _name(c.name), "amount": c.amount, "last_day": _name(c.last_day), "value": c.value or None}
    if c.issued:
        item |= {key: _name(getattr(c.issued, key)) for key in _TEXTS}
        item |= {key: getattr(c.issued, key) or None for key in _NUMBERS}
    return item


def holders_of(result: Any) -> list[int]:
    """The people whom a search has found by a coupon's number."""
    found = lib.oneid_result_matches(result)
    return [found.matches[i].one_id for i in range(found.n_matches) if _name(found.matches[i].by) == "coupon"]
