"""Seedbed's CSV files have a guard before each text that a spreadsheet could take for a formula, or that begins with it."""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pandas

_GUARD = "'"


def from_cell(cell: Any) -> Any:
    """A text without its guard. Any other value, such as a missing one, stays."""
    return cell.removeprefix(_GUARD) if isinstance(cell, str) else cell


def from_frame(frame: "pandas.DataFrame") -> "pandas.DataFrame":
    """The frame without the guards in its header and in its cells."""
    for column in frame.select_dtypes(exclude=["number", "bool"]):
        # Most columns have few distinct texts in many rows, and no guard at all.
        if any(map(_has_guard, frame[column].unique())):
            frame[column] = frame[column].map(from_cell).astype(frame[column].dtype)
    return frame.rename(columns=from_cell)


def were_added(cells: Iterable[str], originals: Iterable[str]) -> bool:
    """Whether these cells, which are copies of some of the originals, have got guards. If so, one of them is not an original."""
    return bool(set(filter(_has_guard, cells)).difference(originals))


def _has_guard(cell: object) -> bool:
    return isinstance(cell, str) and cell.startswith(_GUARD)
