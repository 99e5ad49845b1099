"""Reads Seedbed's CSV files with pandas, which is optional."""

import warnings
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


def weights(samples: "pandas.DataFrame", thinned: list[dict[str, str]], runs: list[dict[str, str]]) -> list[int]:
    """For how many values each row of `samples.csv` stands. Warns if values are missing that `thinned.csv` does not describe."""
    result = [1] * len(samples)
    if samples.empty:
        return result
    places: dict[Any, Any] = samples.groupby(["point", "seed", "metric"]).indices
    censored = samples["censored"].tolist() if thinned else []
    for row in thinned:
        of_run = places.get((int(row["point"]), int(row["seed"]), row["metric"]), [])
        of_kind = [place for place in of_run if censored[place] == (row["censored"] == "true")]
        # The first and the last row are the extremes, which stand only for themselves.
        step, between = int(row["step"]), int(row["values"]) - 2
        for block, place in enumerate(of_kind[1:-1]):
            result[place] = min(step, between - block * step)
    by_place = {(int(run["point"]), int(run["seed"])): run for run in runs}
    for (point, seed, metric), of_run in places.items():
        run = by_place[point, seed]
        if run.get(f"{metric}.mean") and float(run[f"{metric}.n"]) > sum(result[place] for place in of_run):
            warnings.warn(
                f"the folder has only thinned values of `{metric}`, without weights: run the experiment again", stacklevel=4
            )
            break
    return result
