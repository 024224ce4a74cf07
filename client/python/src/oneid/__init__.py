"""A client of a oneid cluster: events, profiles, histories, counts and transitions. See docs/reference/client.md."""
import contextlib
import datetime
import logging
import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from decimal import Decimal
from typing import Any

from ._automations import Automation, AutomationCalls
from ._changes import Change, Changes, change_of
from ._computed import ComputedTrait, computed_traits_of
from ._consents import Consents, consents_of, parts_of, states_of, time_text
from ._coupon_kinds import CouponKind, CouponKindCalls
from ._coupons import holders_of
from ._ffi import ARRAYS, CODES, STATES, ffi, lib
from ._imports import Import, UndoPreview, imports_of, preview_of
from ._reports import Activity, SegmentSize, Table, activity_of, joined, sizes_of, table_of
from ._sidebar import Sidebar, sidebar_of
from ._tables import TableCalls, TableWritten
from ._updates import LISTINGS_MAX, NOBODY, PAGE, Summary, message_id_of, new_summary, send_page

__all__ = ["Activity", "Automation", "Change", "Changes", "Client", "ComputedTrait", "Consents", "CouponKind",
           "Error", "Import",
           "SegmentSize", "Sidebar", "Summary", "Table", "TableWritten", "UndoPreview"]


class Error(Exception):
    """`code` is a name such as "TIMEOUT". To retry an event in its old order, pass `stamp` to ingest."""

    def __init__(self, number, text, stamp=None):
        super().__init__(number, text)
        self.code = CODES.get(number, str(number))
        self.is_retryable = lib.oneid_is_retryable(number)
        self.stamp = stamp

    def __str__(self):
        return f"{self.code}: {self.args[1]}"


class _Stamp(tuple[int, int]):
    """The ts_ms and the order of an event that was sent. `sent_us` orders the versions of a record."""

    sent_us = 0


def _stamp(event: Any) -> _Stamp:
    stamp = _Stamp((event.ts_ms, event.order))
    stamp.sent_us = event.sent_us
    return stamp


def _field(name: str, value: object) -> object:
    """The library has no booleans. They are 1 and 0, so a refund's id must be a text."""
    if name == "exchange" and value is False:
        return None
    if isinstance(value, bool):
        return int(value) if name in ("void", "original", "refund") else value
    return "1" if name == "refund" and isinstance(value, (int, Decimal)) and value == 1 else value


class _Arguments:
    """Converts values to C, and owns their memory."""

    def __init__(self):
        self._kept = []

    def array(self, kind, items):
        self._kept.append(ffi.new(ARRAYS[kind], items))
        return self._kept[-1]

    def sized(self, kind, **fields):
        return self.array(kind, [{"size": ffi.sizeof(ARRAYS[kind].item), **fields}])

    def counted(self, field, kind, items):
        return {field: self.array(kind, items), f"n_{field}": len(items)}

    def name(self, text):
        if text is None:
            return ffi.NULL
        if "\0" in text:
            raise ValueError("a name or an expression must not contain NUL")
        return self.text(text)["data"]

    def text(self, text):
        if not isinstance(text, str):
            raise TypeError(f"expected a str, not {type(text).__name__}")
        data = text.encode()
        return {"data": self.array("char", data), "len": len(data)}

    def identity(self, namespace, value):
        return {"ns": self.name(namespace), "value": self.text(value)}

    def consent(self, name: str, said: bool | Mapping[str, Any]) -> dict[str, Any]:
        is_given, at, proof = parts_of(said)
        return {"name": self.name(name), "is_given": is_given, "at": self.text(at), "proof": self.text(proof)}

    def programme(self, consent: Mapping[str, Any] | None, last_day: str | datetime.date | None) -> dict[str, Any]:
        fields = {} if last_day is None else {"last_day": self.text(time_text(last_day))}
        if consent is not None and (said := [self.consent(*item) for item in dict(consent).items()]):
            fields.update(self.counted("consents", "consent", said))
        return fields

    def gifts(self, coupon: str | None, coupons: Any, grant: Mapping[str, Any]) -> dict[str, Any]:
        """Leaves the unused fields zero, as `programme` does."""
        if not grant.keys() <= {"level", "card", "days", "months", "until", "replaces"}:
            raise ValueError("grant: expected level or card, and at most one of days, months and until")
        fields: dict[str, Any] = {f"grant_{key}": value if key in ("days", "months", "replaces")
                                  else self.text(time_text(value) if key == "until" else value)
                                  for key, value in grant.items() if value is not None}
        if coupon is not None:
            fields["coupon"] = self.text(coupon)
        if numbers := list(_many(coupons)):
            fields.update(self.texts("coupons", numbers))
        return fields

    def texts(self, field, texts):
        return self.counted(field, "str", [self.text(t) for t in _many(texts)])

    def values(self, field, values):
        return self.counted(field, "value", [{"name": self.name(k), **self.value(v)} for k, v in dict(values).items()])

    def value(self, value):
        if isinstance(value, Decimal):
            value = int(value) if value.is_finite() and value == int(value) else float(value)
        if isinstance(value, datetime.date):
            value = value.isoformat()
        if value is None:
            return {"type": lib.ONEID_NULL}
        if isinstance(value, int) and not isinstance(value, bool):
            return {"type": lib.ONEID_INTEGER, "integer": value}
        if isinstance(value, float):
            return {"type": lib.ONEID_REAL, "real": value}
        if isinstance(value, str):
            return {"type": lib.ONEID_TEXT, "text": self.text(value)}
        if isinstance(value, (list, tuple, set, frozenset)):
            return {"type": lib.ONEID_LIST, **self.texts("list", value)}
        raise TypeError(f"a value cannot be of type {type(value).__name__}")


def _many(texts):
    if texts is None:
        return []
    return list(texts) if isinstance(texts, Iterable) and not isinstance(texts, (str, bytes, Mapping)) else [texts]


def _name(pointer):
    return ffi.string(pointer).decode(errors="replace") if pointer else None


def _text(text):
    return ffi.unpack(text.data, text.len).decode(errors="replace") if text.len else ""


def _items(struct, field):
    return [getattr(struct, field)[i] for i in range(getattr(struct, f"n_{field}"))]


def _value(v):
    if v.type == lib.ONEID_TEXT:
        return _text(v.text)
    if v.type == lib.ONEID_LIST:
        return [_text(t) for t in _items(v, "list")]
    return {lib.ONEID_INTEGER: v.integer, lib.ONEID_REAL: v.real}.get(v.type)


def _values(struct, field):
    return {_name(v.name): _value(v) for v in _items(struct, field)}


def _given_up(person: Any) -> dict[str, list[str]]:
    return {"given_up": [_text(ns) for ns in _items(person, "given_up")]} if person.n_given_up else {}


def _grant(g: Any) -> dict[str, Any]:
    texts = {key: _name(getattr(g, key)) for key in ("level", "card", "from", "until", "state", "cause", "event")}
    return {"id": g.id, **texts, "source": _text(g.source), "detail": _text(g.detail)}


def _cards_and_grants(p: Any) -> dict[str, Any]:
    if not p.n_grants:
        return {}
    return {"cards": {_name(c.name): _name(c.until) for c in _items(p, "cards")},
            "grants": [_grant(g) for g in _items(p, "grants")]}


def _profile(p):
    ids = {}
    for i in _items(p, "ids"):
        ids.setdefault(_name(i.ns), []).append(_text(i.value))
    return {
        "one_id": p.one_id,
        "ids": ids,
        "current": {_name(i.ns): _text(i.value) for i in _items(p, "current")},
        "traits": _values(p, "traits"),
        "counters": _values(p, "counters"),
        "tags": [_text(t) for t in _items(p, "tags")],
        "channels": {_text(c.source): {"first_ms": c.first_ms, "last_ms": c.last_ms} for c in _items(p, "channels")},
        "metrics": {_name(m.event): {"count": m.count, "first_ms": m.first_ms, "last_ms": m.last_ms,
                                     "sums": _values(m, "sums"), "last_fields": _values(m, "last_fields")}
                    for m in _items(p, "metrics")},
        "level": _name(p.level),
        **({"level_until": _name(p.level_until)} if p.level_until else {}),
        **({"consents": states_of(p, "consents")} if p.n_consents else {}),
        **({"walk_in": True} if p.is_walk_in else {}),
        **_given_up(p),
        **_cards_and_grants(p),
    }


def _history_item(item: Any) -> dict[str, Any]:
    return {
        "event": _name(item.event),
        "key": _text(item.key) or None,
        "ts_ms": item.ts_ms,
        "source": _text(item.source),
        "state": STATES.get(item.state, "other"),
        "corrected": item.is_corrected,
        "updated_ms": item.updated_ms or None,
        "fields": _values(item, "fields"),
        "lines": [_values(line, "fields") for line in _items(item, "lines")],
        "counters": _values(item, "counters"),
        "spends": _values(item, "spends"),
        "refunds": [{"id": _text(r.id), "ts_ms": r.ts_ms, "amount": r.amount,
                     **({"exchange": True} if r.is_exchange else {})}
                    for r in _items(item, "refunds")],
        "converted": {"from": _name(item.currency), "rate": item.rate} if item.currency else None,
    }


def _watch_options(a: _Arguments, ids: str | Iterable[str] | None, limit: int, wait_ms: int) -> Any:
    return a.sized("watch_options", **a.counted("namespaces", "char *", [a.name(ns) for ns in _many(ids)]),
                   limit=limit, wait_ms=wait_ms, no_wait=wait_ms == 0)


def _transition(t: Any) -> dict[str, Any]:
    ids: dict[str, list[str]] = {}
    for i in _items(t, "ids"):
        ids.setdefault(_name(i.ns), []).append(_text(i.value))
    return {
        "event": "enter" if t.enter else "exit",
        "one_id": t.one_id,
        "at_ms": t.at_ms or None,
        "shard": t.shard,
        "log_index": t.log_index,
        "ids": ids,
        "cause": _name(lib.oneid_cause_name(t.cause)),
        "from_one_id": t.from_one_id or None,
        "to_one_id": t.to_one_id or None,
        "handover": t.handover,
        **_given_up(t),
    }


def _watched_values(t: Any) -> dict[str, Any]:
    ids = {_name(w.field): {"current": _text(w.current) or None, "others": [_text(v) for v in _items(w, "others")]}
           for w in _items(t, "watched_ids")}
    return {**_values(t, "values"), **ids}


class Client(AutomationCalls, CouponKindCalls, TableCalls):
    """Threads may share a client, and a forked child may go on using it: it gets its own connections.

    Calls block without holding the GIL, and raise Error. The options are those of struct oneid_options.
    """

    def __init__(self, routers, *, key_file=None, server_keys=(), trust_file=None, deadline_ms=0, stale_ok=False):
        routers, server_keys = _many(routers), _many(server_keys)
        if server_keys and len(server_keys) != len(routers):
            raise ValueError("server_keys needs one entry for each router")
        a = self._arguments = _Arguments()
        self._options = a.sized(
            "options", **a.counted("routers", "char *", [a.name(r) for r in routers]),
            server_keys=a.array("char *", [a.name(k) for k in server_keys]) if server_keys else ffi.NULL,
            key_file=a.name(key_file and os.path.abspath(key_file)),
            trust_file=a.name(trust_file and os.path.abspath(trust_file)), deadline_ms=deadline_ms, stale_ok=stale_ok)
        self._told: set[str] = set()
        self._handles = {}  # by process id; None: closed
        self._handle()

    def _handle(self):
        """The last reference closes a handle. That needs no lock, which a fork could leave locked."""
        handles, pid = self._handles, os.getpid()
        if handles is None:
            raise Error(lib.ONEID_ERR_USAGE, "the client is closed")
        if pid not in handles:
            out = ffi.new(ARRAYS["client *"], 1)
            if code := lib.oneid_open(self._options, out):
                raise Error(code, _name(lib.oneid_error_text()))
            handles.setdefault(pid, ffi.gc(out[0], lib.oneid_close))
        return handles[pid]

    @contextlib.contextmanager
    def _call(self, operation, *args):
        handle = self._handle()
        try:
            result = lib.oneid_wait(operation(handle, *args))
        finally:
            del handle  # or a traceback would keep it open
        try:
            if code := lib.oneid_result_code(result):
                event = lib.oneid_result_event(result)
                raise Error(code, _name(lib.oneid_result_text(result)), _stamp(event) if event else None)
            self._tell_notes(result)
            yield result
        finally:
            lib.oneid_result_free(result)

    def _tell_notes(self, result: Any) -> None:
        """Logs each note of the cluster once."""
        i = 0
        while text := lib.oneid_result_note(result, i):
            if (note := _name(text)) not in self._told:
                self._told.add(note)
                logging.getLogger(__name__).warning("%s", note)
            i += 1

    def close(self):
        """Refuses new calls. The connections close when the running calls have ended."""
        self._handles = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def ping(self, *, deadline_ms=0):
        """Raises Error unless every shard answers."""
        with self._call(lib.oneid_ping, deadline_ms):
            pass

    def ingest(self, message_id, ids=None, *, source="", traits=(), tags_add=(), tags_remove=(), counters=(), spends=(),
               name=None, fields=(), ts_ms=0, stamp=None, deadline_ms=0, lines=None, traits_remove=(), traits_replace=(),
               current=(), one_id=0, import_id=None, is_opening=False, consent=None, last_day=None, is_backfill=False,
               adds_balance=False, is_paid=False, keeps=(), coupon=None, coupons=(), grant=None):
        """Sends a struct oneid_event. `ids` maps namespaces to a string, several or None. A trait of None is removed.

        `lines` is a list of dicts. A version of a record (docs/reference/orders.md) may have None as its `message_id`.
        It removes the stored lines by an empty list, and a field by None.
        `traits_remove` maps sets to elements that leave them, and `traits_replace` names sets that keep only those
        in `traits`. `current` maps namespaces to one of `ids`, or to None. `one_id` stands in place of `ids`.
        `import_id` is that of begin_import. `consent` maps names to True, False, or a dict with "given", "at" and
        "proof". `last_day` is that of the points in `counters`. `coupon` is the kind of a coupon that the person
        gets, and `coupons` has the numbers of those that the order uses. `grant` is a dict such as
        {"level": "silver", "days": 30}.
        With `is_opening`, `counters` are opening balances, which include all points until `ts_ms`.
        """
        parts, kept = {"spend": 1, "lines": 2}, set(_many(keeps))
        if not kept <= parts.keys():
            raise ValueError('keeps: expected "spend", "lines" or both')
        if lines is not None and not (lines := list(lines)) and name and "lines" not in kept:
            fields = {**dict(fields), "lines": None}
        a = _Arguments()
        ts_ms, order = stamp or (ts_ms, 0)
        event = a.sized(
            "event", message_id=a.text("" if message_id is None else message_id), source=a.text(source),
            name=a.name(name), ts_ms=ts_ms, order=order, sent_us=getattr(stamp, "sent_us", 0), one_id=one_id,
            import_id=import_id or 0, is_opening=is_opening, **a.programme(consent, last_day),
            is_backfill=is_backfill, adds_balance=adds_balance, is_paid=is_paid, keeps=sum(parts[k] for k in kept),
            **a.gifts(coupon, coupons, grant or {}),
            **a.counted("ids", "identity", [a.identity(ns, v) for ns, vs in (ids or {}).items() for v in _many(vs)]),
            **a.texts("tags_add", tags_add), **a.texts("tags_remove", tags_remove), **a.values("traits", traits),
            **a.values("counters", counters), **a.values("spends", spends),
            **a.values("fields", {k: _field(k, v) for k, v in dict(fields).items()}),
            **a.values("traits_remove", traits_remove), **a.texts("traits_replace", traits_replace),
            **a.counted("current", "identity", [a.identity(ns, v or "") for ns, v in dict(current).items()]),
            **a.counted("lines", "line", [a.values("fields", line) for line in lines or ()]))
        with self._call(lib.oneid_ingest, event, deadline_ms) as r:
            outcome = lib.oneid_result_outcome(r)
            return {"one_id": lib.oneid_result_one_id(r), "duplicate": outcome.duplicate, "ignored": outcome.ignored,
                    "refused": [(_name(x.ns), _name(x.reason)) for x in _items(outcome, "refused")],
                    **({"number": _name(outcome.coupon)} if outcome.coupon else {})}

    def get(self, namespace=None, value=None, *, one_id=0, deadline_ms=0):
        """Returns the profile of an identity or a One-ID as a dict, or None if there is no such person."""
        a = _Arguments()
        identity = ffi.NULL if one_id else a.array("identity", [a.identity(namespace, value)])
        try:
            with self._call(lib.oneid_get, identity, one_id, deadline_ms) as r:
                return _profile(lib.oneid_result_profile(r))
        except Error as error:
            if error.code != "NOT_FOUND":
                raise
            return None

    def history(self, namespace: str | None = None, value: str | None = None, *, one_id: int = 0,
                event: str | Iterable[str] | None = None, limit: int = 0, cursor: str | None = None,
                deadline_ms: int = 0) -> dict[str, Any] | None:
        """Returns a page of a person's history, or None if there is no such person.

        Its "items" are the newest first. Pass its "cursor" to get older ones; it is "" on the last page.
        """
        a = _Arguments()
        identity = ffi.NULL if one_id else a.array("identity", [a.identity(namespace, value)])
        query = a.sized("history_query", **a.counted("events", "char *", [a.name(e) for e in _many(event)]),
                        limit=limit, cursor=a.name(cursor))
        try:
            with self._call(lib.oneid_history, identity, one_id, query, deadline_ms) as r:
                page = lib.oneid_result_history(r)
                return {"one_id": lib.oneid_result_one_id(r), "currency": _name(page.currency),
                        "items": [_history_item(item) for item in _items(page, "items")],
                        "cursor": _name(lib.oneid_result_cursor(r))}
        except Error as error:
            if error.code != "NOT_FOUND":
                raise
            return None

    def sidebar(self, namespace: str | None = None, value: str | None = None, *, one_id: int = 0,
                fields: str | Iterable[str], deadline_ms: int = 0) -> Sidebar | None:
        """Returns a person's profile with the measures, segments, histories and statement that `fields` names, or
        None if there is no such person. A misspelt name raises nothing: it is in "unknown_fields".
        """
        a = _Arguments()
        identity = ffi.NULL if one_id else a.array("identity", [a.identity(namespace, value)])
        texts = [a.name(field) for field in _many(fields)]
        try:
            with self._call(lib.oneid_get_sidebar, identity, one_id, a.array("char *", texts), len(texts),
                            deadline_ms) as r:
                return sidebar_of(r, _profile, _history_item)
        except Error as error:
            if error.code != "NOT_FOUND":
                raise
            return None

    def _holder(self, number: str, one_id: int, deadline_ms: int) -> int:
        """0: nobody has a coupon of this number."""
        if not (len(number) == 20 and number.isascii() and number.isdigit()):
            raise ValueError("a coupon's number has 20 digits")
        if one_id:
            return one_id
        a = _Arguments()
        with self._call(lib.oneid_search, a.array("char *", [a.name(number)]), 1, deadline_ms) as r:
            holders = holders_of(r)
            if len(holders) > 1:
                raise Error(lib.ONEID_ERR_CONFLICT, "several people have a coupon of this number; pass one_id")
            if not holders and lib.oneid_result_is_partial(r):
                raise Error(lib.ONEID_ERR_UNAVAILABLE, "not all coupons could be searched; try again, or pass one_id")
            return holders[0] if holders else 0

    def scan_coupon(self, number: str, *, one_id: int = 0, deadline_ms: int = 0) -> dict[str, Any] | None:
        """Returns the coupon as a sidebar lists it, with its holder's "one_id", or None if there is none."""
        number = number.strip()
        holder = self._holder(number, one_id, deadline_ms)
        read = self.sidebar(one_id=holder, fields=f"coupons({number})", deadline_ms=deadline_ms) if holder else None
        return {**read["coupons"][0], "one_id": read["one_id"]} if read and read.get("coupons") else None

    def use_coupon(self, number: str, request_id: str, *, shop: str | None = None, one_id: int = 0,
                   deadline_ms: int = 0) -> dict[str, Any]:
        """Uses a coupon without an order. A refusal has the code USED, EXPIRED, NOT_VALID or NOT_FOUND."""
        number = number.strip()
        if not (holder := self._holder(number, one_id, deadline_ms)):
            raise Error(lib.ONEID_ERR_NOT_FOUND, "no coupon has this number")
        a = _Arguments()
        change = a.sized("coupon_change", one_id=holder, number=a.name(number), request_id=a.name(request_id),
                         shop=a.name(shop))
        with self._call(lib.oneid_coupon_use, change, deadline_ms) as r:
            return {"one_id": lib.oneid_result_one_id(r), "duplicate": lib.oneid_result_outcome(r).duplicate}

    def consents(self, namespace: str | None = None, value: str | None = None, *, one_id: int = 0,
                 deadline_ms: int = 0) -> Consents | None:
        """Returns a person's "consents" and the "statements" behind them, or None if there is no such person."""
        a = _Arguments()
        identity = ffi.NULL if one_id else a.array("identity", [a.identity(namespace, value)])
        try:
            with self._call(lib.oneid_get_consents, identity, one_id, deadline_ms) as r:
                return consents_of(r)
        except Error as error:
            if error.code != "NOT_FOUND":
                raise
            return None

    def count(self, expression, *, deadline_ms=0):
        """Counts the members of a segment. A partial answer raises UNAVAILABLE."""
        a = _Arguments()
        with self._call(lib.oneid_count, a.name(expression), deadline_ms) as r:
            if lib.oneid_result_is_partial(r):
                raise Error(lib.ONEID_ERR_UNAVAILABLE, "a shard did not answer")
            return lib.oneid_result_totals(r).count

    def _pages(self, expression: str, deadline_ms: int) -> Iterator[tuple[list[int], int]]:
        """Yields the One-IDs and the in_flight_merges of each page."""
        cursor = None
        while cursor != "":
            a = _Arguments()
            with self._call(lib.oneid_list, a.name(expression), a.name(cursor), PAGE, deadline_ms) as r:
                one_ids, cursor = _items(lib.oneid_result_members(r), "one_ids"), _name(lib.oneid_result_cursor(r))
                if lib.oneid_result_is_partial(r) and not one_ids:
                    raise Error(lib.ONEID_ERR_UNAVAILABLE, "a shard did not answer")
                merges = lib.oneid_result_totals(r).in_flight_merges
            yield one_ids, merges

    def members(self, expression: str, *, deadline_ms: int = 0) -> Iterator[int]:
        """Yields the One-IDs of those who match when it begins. TOO_OLD: the cluster has dropped the listing."""
        for one_ids, _ in self._pages(expression, deadline_ms):
            yield from one_ids

    def update(self, expression: str, *, job: str, tags_add: str | Iterable[str] = (),
               tags_remove: str | Iterable[str] = (), traits: Mapping[str, Any] | None = None,
               counters: Mapping[str, float] | None = None, progress: Callable[[Summary], object] | None = None,
               last_day: str | datetime.date | None = None, deadline_ms: int = 0) -> Summary:
        """Changes each member of a segment once (docs/reference/updates.md). After an Error, the same call goes on.

        A trait of None is removed. `progress` gets the summary after each page. The deadline is that of each request.
        """
        a = _Arguments()
        tags_add, tags_remove, traits, counters = _many(tags_add), _many(tags_remove), traits or {}, counters or {}
        summary = new_summary(message_id_of(job, tags_add, tags_remove, traits, counters))
        event = a.sized("event", message_id=a.text(summary["message_id"]), one_id=NOBODY, **a.programme(None, last_day),
                        **a.texts("tags_add", tags_add), **a.texts("tags_remove", tags_remove),
                        **a.values("traits", traits), **a.values("counters", counters))
        try:
            with self._call(lib.oneid_ingest, event, deadline_ms):
                pass
        except Error as error:
            if error.code != "NOT_FOUND":
                raise
        for listings_left in reversed(range(LISTINGS_MAX)):
            summary["already_done"] = summary["gone"] = summary["in_flight_merges"] = 0
            try:
                for one_ids, merges in self._pages(expression, deadline_ms):
                    summary["in_flight_merges"] += merges
                    if failure := send_page(self._handle(), event, one_ids, summary, deadline_ms):
                        raise Error(*failure)
                    if progress:
                        progress(summary)
                break
            except Error as error:
                if error.code != "TOO_OLD" or not listings_left:
                    raise
        return summary

    def segment_sizes(self, name: str | None = None, *, days: int = 30, deadline_ms: int = 0) -> list[SegmentSize]:
        """Returns the sizes of a saved segment, or of all, at the end of each day (docs/reference/reports.md)."""
        a = _Arguments()
        with self._call(lib.oneid_segment_sizes, a.name(name), days, deadline_ms) as r:
            return sizes_of(r)

    def activity(self, *, days: int = 30, deadline_ms: int = 0) -> list[Activity]:
        """Returns the events, new members and merges of each day and channel, up to today (docs/reference/reports.md)."""
        with self._call(lib.oneid_activity, days, deadline_ms) as r:
            if lib.oneid_result_is_partial(r):
                raise Error(lib.ONEID_ERR_UNAVAILABLE, "a shard did not answer")
            return activity_of(r)

    def _call_with_texts(self, operation: str, *texts: str | None,
                         deadline_ms: int) -> contextlib.AbstractContextManager[Any]:
        a = _Arguments()
        return self._call(getattr(lib, operation), *map(a.name, texts), deadline_ms)

    def _table_arguments(self) -> _Arguments:
        return _Arguments()

    def define_trait(self, name: str, measure: str, *, deadline_ms: int = 0) -> None:
        """Defines or replaces a computed trait (docs/reference/computed-traits.md). It needs an admin key."""
        with self._call_with_texts("oneid_trait_define", name, measure, deadline_ms=deadline_ms):
            pass

    def drop_trait(self, name: str, *, deadline_ms: int = 0) -> None:
        """Deletes a computed trait, unless other definitions use it. It needs an admin key."""
        with self._call_with_texts("oneid_trait_drop", name, deadline_ms=deadline_ms):
            pass

    def computed_traits(self, *, deadline_ms: int = 0) -> dict[str, ComputedTrait]:
        """Returns the computed traits that the key may see, by name."""
        with self._call_with_texts("oneid_computed_traits", None, deadline_ms=deadline_ms) as r:
            return computed_traits_of(r)

    def begin_import(self, file: str | None = None, *, deadline_ms: int = 0) -> int | None:
        """Returns the `import_id` for events that can be undone together, or None if the cluster keeps no imports."""
        a = _Arguments()
        with self._call(lib.oneid_import_begin, a.name(file), deadline_ms) as r:
            return next((begun["id"] for begun in imports_of(r)), None)

    def end_import(self, import_id: int | None, rows: int, *, is_complete: bool = True, deadline_ms: int = 0) -> None:
        """Notes the figures of an import for the list. Does nothing for None."""
        if import_id is not None:
            with self._call(lib.oneid_import_end, import_id, rows, is_complete, deadline_ms):
                pass

    def imports(self, *, deadline_ms: int = 0) -> list[Import]:
        """Returns the imports, the newest first. A restricted key sees only its own."""
        with self._call(lib.oneid_imports, 0, deadline_ms) as r:
            return imports_of(r)

    def undo_preview(self, import_id: int, *, deadline_ms: int = 0) -> UndoPreview:
        """Returns what an undo would take. It needs an admin key. The deadline is that of each request."""
        cursor = None
        while True:
            a = _Arguments()
            with self._call(lib.oneid_undo_preview, import_id, a.name(cursor), deadline_ms) as r:
                if not (cursor := _name(lib.oneid_result_cursor(r))):
                    return preview_of(r)

    def undo(self, import_id: int, *, deadline_ms: int = 0) -> None:
        """Decides the undo for good; the cluster then carries it out. Opt-outs stay. It needs an admin key."""
        with self._call(lib.oneid_undo, import_id, deadline_ms):
            pass

    def undo_progress(self, import_id: int, *, deadline_ms: int = 0) -> Import:
        """Returns the import with its "people_left". The undo is over when the "state" is "undone"."""
        with self._call(lib.oneid_undo_progress, import_id, deadline_ms) as r:
            return imports_of(r)[0]

    def _table(self, operation: str, expression: Any, query: Any, deadline_ms: int) -> Table:
        with self._call(getattr(lib, operation), expression, query, deadline_ms) as r:
            if lib.oneid_result_is_partial(r):
                raise Error(lib.ONEID_ERR_UNAVAILABLE, "a shard did not answer")
            return table_of(r)

    def report(self, expression: str, by: str | Iterable[str] | None = None,
               measure: str | Iterable[str] | None = None, *, sort: str | None = None, ascending: bool = False,
               limit: int = 0, of: str | None = None, during: str | None = None, where: str | None = None,
               walk_ins: bool = False, deadline_ms: int = 0) -> Table:
        """Groups members and computes measures (docs/reference/reports.md). A partial answer raises UNAVAILABLE.

        With `of`, such as "order", it groups their events: those in the window `during` that match `where`.
        The events of walk-ins count if `expr` is "true"; `walk_ins` refuses a report in which they would not.
        """
        a = _Arguments()
        query = a.sized("report_query", by=a.name(joined(by)), measures=a.name(joined(measure)), sort=a.name(sort),
                        ascending=ascending, limit=limit, of=a.name(of), during=a.name(during), where=a.name(where),
                        walk_ins=walk_ins)
        return self._table("oneid_report", a.name(expression), query, deadline_ms)

    def top(self, expression: str, sort: str, *, ascending: bool = False, limit: int = 100,
            fields: str | Iterable[str] | None = None, deadline_ms: int = 0) -> Table:
        """Returns the members with the greatest values of `sort`, with that value or else with `fields`."""
        a = _Arguments()
        query = a.sized("top_query", sort=a.name(sort), ascending=ascending, limit=limit,
                        **a.counted("fields", "char *", [a.name(f) for f in _many(fields)]))
        return self._table("oneid_top", a.name(expression), query, deadline_ms)

    def watch(self, segment: str, cursor: str = "now", *, ids: str | Iterable[str] | None = None, limit: int = 0,
              wait_ms: int = 5000, deadline_ms: int = 0) -> dict[str, Any]:
        """Returns the next "transitions" of a saved segment (docs/reference/watch.md), perhaps none, and the "cursor" after them.

        `ids` are the namespaces of the identities to look up. With "partial", a shard's transitions come later.
        """
        a = _Arguments()
        options = _watch_options(a, ids, limit, wait_ms)
        with self._call(lib.oneid_watch, a.name(segment), a.name(cursor), options, deadline_ms) as r:
            return {"transitions": [_transition(t) for t in _items(lib.oneid_result_transitions(r), "transitions")],
                    "cursor": _name(lib.oneid_result_cursor(r)), "partial": lib.oneid_result_is_partial(r)}

    def watch_fields(self, fields: str | Iterable[str], cursor: str = "now", *, ids: str | Iterable[str] | None = None,
                     limit: int = 0, wait_ms: int = 5000, deadline_ms: int = 0) -> Changes:
        """As watch, for the changes of one field or a list of them. Each has the person's present "values"."""
        a = _Arguments()
        fields = _many(fields)
        names = [a.name(field) for field in fields]
        with self._call(lib.oneid_watch_fields, a.array("char *", names), len(names), a.name(cursor),
                        _watch_options(a, ids, limit, wait_ms), deadline_ms) as r:
            batch = _items(lib.oneid_result_transitions(r), "transitions")
            return {"transitions": [change_of(_transition(t), _watched_values(t)) for t in batch],
                    "cursor": _name(lib.oneid_result_cursor(r)), "partial": lib.oneid_result_is_partial(r)}
