"""Jobs that change all members of a segment. See docs/reference/updates.md."""
import hashlib
from collections.abc import Mapping, Sequence
from typing import Any, TypedDict

from ._ffi import ffi, lib

PAGE = 10000
LISTINGS_MAX = 10
NOBODY = 1  # a One-ID from before the first cluster: the router checks the event, and finds no person
_IN_FLIGHT = 512
_NAME_BYTES = 100


class Summary(TypedDict):
    message_id: str
    changed: int
    already_done: int
    gone: int  # erased meanwhile
    failed: dict[int, str]  # the reason, by One-ID
    in_flight_merges: int  # at most so many members were missed; the same call finds them


def new_summary(message_id: str) -> Summary:
    return {"message_id": message_id, "changed": 0, "already_done": 0, "gone": 0, "failed": {}, "in_flight_merges": 0}


def message_id_of(job: str, tags_add: Sequence[str], tags_remove: Sequence[str], traits: Mapping[str, Any],
                  counters: Mapping[str, float]) -> str:
    """The same as that of `oneidctl update`. It must never change: a resumed job would count twice."""
    edits = [("tag", tag) for tag in tags_add] + [("untag", tag) for tag in tags_remove]
    edits += [("add", f"{name}={amount}") for name, amount in counters.items()]
    for name, value in traits.items():
        values = value if isinstance(value, (list, tuple, set, frozenset)) else [value]
        edits += [("unset", name) if v is None else ("set", f"{name}={v}") for v in values]
    if not edits:
        raise ValueError("an update needs a change")
    if not 1 <= len(job.encode()) <= _NAME_BYTES:
        raise ValueError(f"a job's name has 1 to {_NAME_BYTES} bytes")
    text = "".join(f"{option}\0{value}\0" for option, value in sorted(edits))
    return f"{job}/{hashlib.sha256(text.encode()).hexdigest()[:16]}"


def _count(result: Any, one_id: int, summary: Summary) -> tuple[int, str] | None:
    code, outcome = lib.oneid_result_code(result), lib.oneid_result_outcome(result)
    text = str(ffi.string(lib.oneid_result_text(result)), errors="replace")
    if code == lib.ONEID_OK and outcome.duplicate:
        summary["already_done"] += 1
    elif code == lib.ONEID_OK and outcome.n_refused:
        summary["failed"][one_id] = "the person has no room for a tag or a value"
    elif code == lib.ONEID_OK:
        summary["changed"] += 1
    elif code in (lib.ONEID_ERR_NOT_FOUND, lib.ONEID_ERR_ERASED):
        summary["gone"] += 1
    elif code in (lib.ONEID_ERR_SHORT, lib.ONEID_ERR_DENIED):
        summary["failed"][one_id] = text
    else:
        return code, text
    return None


def send_page(handle: Any, event: Any, one_ids: Sequence[int], summary: Summary,
              deadline_ms: int) -> tuple[int, str] | None:
    """Returns the code and the text of an error that stops the job."""
    for first in range(0, len(one_ids), _IN_FLIGHT):
        calls: list[Any] = []
        results: list[Any] = []
        try:
            for one_id in one_ids[first:first + _IN_FLIGHT]:
                event[0].one_id = one_id
                calls.append(lib.oneid_ingest(handle, event, deadline_ms))
        finally:
            results.extend(map(lib.oneid_wait, calls))  # one step, so that Ctrl-C leaves no call open
        try:
            failures = [_count(result, one_ids[first + i], summary) for i, result in enumerate(results)]
        finally:
            for result in results:
                lib.oneid_result_free(result)
        if failure := next(filter(None, failures), None):
            return failure
    return None
