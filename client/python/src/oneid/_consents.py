"""What a person has agreed to. See docs/reference/consent.md."""
import datetime
from collections.abc import Mapping
from typing import Any, TypedDict

from ._ffi import lib
from ._sidebar import _all, _name, _text


class Statement(TypedDict):
    name: str
    given: bool
    at_ms: int | None  # None: it is undated
    received_ms: int
    last_received_ms: int
    source: str
    identity: tuple[str, str] | None  # None: hidden, or freed
    proof: str


class Consents(TypedDict):
    one_id: int
    consents: dict[str, bool | None]  # True: it holds. False: it is withdrawn. None: neither
    statements: list[Statement]  # the last received first


def time_text(time: object) -> str:
    """The library takes times and days as texts."""
    if isinstance(time, datetime.date):
        return time.isoformat()
    if isinstance(time, (str, int)) and not isinstance(time, bool):
        return str(time)
    if time is None:
        return ""
    raise TypeError(f"a time or a day cannot be of type {type(time).__name__}")


def parts_of(said: bool | Mapping[str, Any]) -> tuple[bool, str, str]:
    """Returns `given`, `at` and `proof`. Only a bool is an answer: the text "no" would be true."""
    parts: Mapping[str, Any] = said if isinstance(said, Mapping) else {"given": said}
    if not isinstance(parts.get("given"), bool) or parts.keys() - {"given", "at", "proof"}:
        raise TypeError('a consent is True, False, or a dict with that as "given", and perhaps "at" and "proof"')
    return parts["given"], time_text(parts.get("at")), parts.get("proof") or ""


def states_of(struct: Any, field: str) -> dict[str, bool | None]:
    return {_name(s.name): s.is_given if s.is_given or s.is_withdrawn else None for s in _all(struct, field)}


def _statement(s: Any) -> Statement:
    return {"name": _name(s.name), "given": s.is_given, "at_ms": s.at_ms or None, "received_ms": s.received_ms,
            "last_received_ms": s.last_received_ms, "source": _text(s.source),
            "identity": (_name(s.id.ns), _text(s.id.value)) if s.id.ns else None, "proof": _text(s.proof)}


def consents_of(result: Any) -> Consents:
    c = lib.oneid_result_consents(result)
    return {"one_id": lib.oneid_result_one_id(result), "consents": states_of(c, "states"),
            "statements": [_statement(s) for s in _all(c, "statements")]}
