"""Reads Seedbed's CSV files with pandas, which is optional."""

from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pandas


def read_csv(path: Path, texts: Iterable[str]) -> "pandas.DataFrame":
    """`texts` are the columns that stay texts. A missing file has no rows and no columns."""
    try:
        import pandas
    except ImportError:
        raise ImportError("DataFrames need pandas: install it, or use `Results.rows`") from None
    if not path.is_file():
        return pandas.DataFrame()
    # Before version 3.1, pandas rounds the last digits unless it is told not to.
    is_exact = tuple(map(int, pandas.__version__.split(".")[:2])) >= (3, 1)
    options: dict[str, Any] = {} if is_exact else {"float_precision": "round_trip"}
    types = dict.fromkeys(texts, "str")
    # A label such as "None" is not a missing value.
    frame: pandas.DataFrame = pandas.read_csv(path, dtype=types, keep_default_na=False, na_values=[""], **options)
    return frame


def concat(frames: "list[pandas.DataFrame]") -> "pandas.DataFrame":
    """The rows of all frames. One without rows would turn the numbers of the others into objects."""
    import pandas

    return pandas.concat([frame for frame in frames if len(frame)] or frames[:1], ignore_index=True)
