"""The results of a watch on fields. See docs/reference/watch.md."""
from typing import Any, Literal, NotRequired, TypedDict


class WatchedIds(TypedDict):
    """The value of a field such as "id(phone)"."""

    current: str | None
    others: list[str]


Value = int | float | str | WatchedIds | None


class Change(TypedDict):
    """A repeated delivery has the same shard, log_index and one_id."""

    event: Literal["changed", "gone"]
    one_id: int
    values: dict[str, Value]  # as of the call; empty if the One-ID is gone
    at_ms: int | None  # None: it is one of those that "start" lists
    shard: int
    log_index: int
    ids: dict[str, list[str]]
    cause: str | None
    from_one_id: int | None
    to_one_id: int | None
    given_up: NotRequired[list[str]]  # namespaces whose `ids` must get no message


class Changes(TypedDict):
    transitions: list[Change]
    cursor: str
    partial: bool


def change_of(transition: dict[str, Any], values: dict[str, Value]) -> Change:
    t = transition
    change = Change(event="changed" if values else "gone", one_id=t["one_id"], values=values, at_ms=t["at_ms"],
                    shard=t["shard"], log_index=t["log_index"], ids=t["ids"], cause=t["cause"],
                    from_one_id=t["from_one_id"], to_one_id=t["to_one_id"])
    if "given_up" in t:
        change["given_up"] = t["given_up"]
    return change
