"""The rows of look-up tables. See docs/reference/tables.md."""
import abc
import contextlib
import datetime
import decimal
import math
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, TypedDict

from ._ffi import ffi, lib

KEYS_OF_A_READ = 1000


class TableWritten(TypedDict):
    """Numbers of rows."""

    added: int
    changed: int
    unchanged: int
    removed: int
    older: int  # they lost by "updated"


def _text(text: Any) -> str:
    return str(ffi.string(text), errors="replace")


def _cell(v: Any, weights: Any) -> Any:
    if v.type != lib.ONEID_LIST:
        return _text(v.text.data) if v.type == lib.ONEID_TEXT else v.real if v.type == lib.ONEID_REAL else v.integer
    keys = [_text(v.list[i].data) for i in range(v.n_list)]
    return [(key, weights[i]) if weights and not math.isnan(weights[i]) else key for i, key in enumerate(keys)]


def _rows_of(page: Any) -> list[dict[str, Any]]:
    return [{"key": _text(row.key),
             **{_text(row.values[k].name): _cell(row.values[k], row.weights[k]) for k in range(row.n_values)},
             "version": row.version, **({"updated": row.updated_ms} if row.updated_ms else {})}
            for row in (page.rows[i] for i in range(page.n_rows))]


def _written_of(result: Any) -> TableWritten:
    w = lib.oneid_result_table_written(result)
    return {"added": w.added, "changed": w.changed, "unchanged": w.unchanged, "removed": w.removed, "older": w.older}


def _key(a: Any, key: str) -> Any:
    if key is None:
        raise TypeError("a key must be a str")
    return a.name(key)


def _row(a: Any, row: Mapping[str, Any]) -> Any:
    values = dict(row)
    if "key" not in values or "version" in values:
        raise ValueError('a row needs a "key", and takes "if_version" in place of "version"')
    key, updated, version = values.pop("key"), values.pop("updated", None), values.pop("if_version", None)
    if isinstance(updated, datetime.datetime):
        updated = round(updated.timestamp() * 1000)
    weights = []
    for name, value in values.items():
        weights.append(ffi.NULL)
        if isinstance(value, (list, tuple)):
            pairs = [(item, math.nan) if isinstance(item, str) else item for item in value]
            values[name] = [item for item, _ in pairs]
            weights[-1] = a.array("double", [float(weight) for _, weight in pairs])
        elif isinstance(value, (datetime.date, decimal.Decimal)):
            values[name] = value.isoformat() if isinstance(value, datetime.date) else f"{value:f}"
    return a.sized("table_row", key=_key(a, key), **a.values("values", values), weights=a.array("double *", weights),
                   updated_ms=updated or 0, if_version=version is not None, version=version or 0)


def _keys(keys: str | Iterable[str]) -> list[str]:
    return [keys] if isinstance(keys, str) else list(keys)


class TableCalls(abc.ABC):
    """A part of Client. A row is a dict with "key", "name" and its columns. A list has keys or (key, weight)."""

    @abc.abstractmethod
    def _table_arguments(self) -> Any: ...

    @abc.abstractmethod
    def _call(self, operation: Any, *args: Any) -> contextlib.AbstractContextManager[Any]: ...

    def table_put(self, table: str, rows: Iterable[Mapping[str, Any]], *, deadline_ms: int = 0) -> TableWritten:
        """Changes the columns that each row names; None clears one. All rows are taken or none, up to 256 KiB.

        With "updated", a datetime or milliseconds, an older write loses. With "if_version", the row must have that
        version, or not exist if it is 0; otherwise the code is CONFLICT.
        """
        a = self._table_arguments()
        given = [_row(a, row) for row in rows]
        pointers = a.array("table_row *", given)
        with self._call(lib.oneid_table_put, a.name(table), pointers, len(given), deadline_ms) as r:
            return _written_of(r)

    def table_delete(self, table: str, keys: str | Iterable[str], *, deadline_ms: int = 0) -> TableWritten:
        """Deletes the rows of these keys. A key without a row is no error."""
        a = self._table_arguments()
        given = [_key(a, key) for key in _keys(keys)]
        with self._call(lib.oneid_table_delete, a.name(table), a.array("char *", given), len(given), deadline_ms) as r:
            return _written_of(r)

    def table_read(self, table: str, keys: str | Iterable[str], *, deadline_ms: int = 0) -> dict[str, dict[str, Any]]:
        """Returns the rows by key, each with its "version". A key without a row is left out."""
        rows: list[dict[str, Any]] = []
        wanted = _keys(keys)
        for start in range(0, len(wanted), KEYS_OF_A_READ):
            a = self._table_arguments()
            given = [_key(a, key) for key in wanted[start:start + KEYS_OF_A_READ]]
            pointers = a.array("char *", given)
            with self._call(lib.oneid_table_read, a.name(table), pointers, len(given), deadline_ms) as r:
                rows += _rows_of(lib.oneid_result_table_rows(r))
        return {row["key"]: row for row in rows}

    def table_list(self, table: str, search: str | None = None, *, deadline_ms: int = 0) -> Iterator[dict[str, Any]]:
        """Yields all rows, or those whose key or name contains `search`. The deadline is for each page."""
        cursor = ""
        while True:
            a = self._table_arguments()
            with self._call(lib.oneid_table_list, a.name(table), a.name(search), a.name(cursor), 0, deadline_ms) as r:
                page = lib.oneid_result_table_rows(r)
                rows, cursor = _rows_of(page), _text(page.cursor)
            yield from rows
            if not cursor:
                return
