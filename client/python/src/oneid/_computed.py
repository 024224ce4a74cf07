"""The definitions of computed traits. See docs/reference/computed-traits.md."""
from typing import Any, TypedDict

from ._ffi import ffi, lib


class ComputedTrait(TypedDict):
    measure: str
    type: str | None  # "integer", "number", "date", "text" or "boolean"; None: it no longer fits the schema


def _text(text: Any) -> str:
    return str(ffi.unpack(text.data, text.len), errors="replace")


def computed_traits_of(result: Any) -> dict[str, ComputedTrait]:
    listed = lib.oneid_result_computed_traits(result)
    traits = [listed.traits[i] for i in range(listed.n_traits)]
    return {_text(t.name): {"measure": _text(t.measure), "type": str(ffi.string(t.type), errors="replace") or None}
            for t in traits}
