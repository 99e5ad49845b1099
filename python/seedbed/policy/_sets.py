"""Sets in the state of a policy. The order of a set depends on its history, which no copy can have."""

import linecache
import re
import sys
from collections.abc import Iterable, Iterator
from typing import Any

from .. import _native
from .._paths import is_users, shown_path
from .._values import attributes

# The results of these functions do not depend on the order of their items.
_IGNORES_ORDER = re.compile(r"\b(sorted|sum|any|all|len)\(|\b(min|max)\((?!.*key=)")
# Objects may refer to each other, so the order looks only this deep into them.
_OBJECT_DEPTH_MAX = 2


class CopiedSet(set[Any]):
    """The copy of a set. Most policies only ask a set for its members, so only a use of its order gives a warning."""

    __slots__ = ()

    def __iter__(self) -> Iterator[Any]:
        self._warn()
        return super().__iter__()

    def pop(self) -> Any:
        self._warn()
        return super().pop()

    def __repr__(self) -> str:
        return repr(set(self))

    def _warn(self) -> None:
        caller = sys._getframe(2)
        file = caller.f_code.co_filename
        if len(self) > 1 and is_users(file) and not _IGNORES_ORDER.search(linecache.getline(file, caller.f_lineno)):
            _native.warn(
                f"{shown_path(file)}:{caller.f_lineno} uses the order of a set, which may differ in a copy of the policy: "
                "use `sorted(...)`, or a dict"
            )


def in_fixed_order(members: Iterable[Any]) -> list[Any]:
    """An order that is the same for equal sets."""
    return sorted(members, key=_text)


def _text(value: object, depth: int = 0) -> str:
    """Like `repr`, without addresses."""
    if type(value) is int:
        return hex(value)
    if isinstance(value, int | float | str | bytes | None):
        return repr(value)
    if isinstance(value, tuple | frozenset):
        items = [_text(item, depth) for item in value]
        return f"({','.join(items if isinstance(value, tuple) else sorted(items))})"
    if depth == _OBJECT_DEPTH_MAX:
        return ""
    fields = tuple(attributes(value).values())
    return type(value).__name__ + (_text(fields, depth + 1) if fields else repr(value).partition(" at 0x")[0])
