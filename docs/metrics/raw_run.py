"""The raw tables of one run, as the definitions of the metrics take them."""

from collections.abc import Iterable
from pathlib import Path

import pandas as pd


class Run:
    """A folder that `seedbed replay --raw` has written. `run["requests"]` is one of its tables."""

    def __init__(self, folder: str | Path) -> None:
        self._folder = Path(folder)
        self._tables: dict[str, pd.DataFrame] = {}
        facts = self["run"].iloc[0]
        self.warmup_ns = int(facts["warmup_ns"])
        self.healed_ns = None if pd.isna(facts["healed_ns"]) else int(facts["healed_ns"])
        self.end_ns = int(facts["end_ns"])

    def __getitem__(self, table: str) -> pd.DataFrame:
        if table not in self._tables:
            rows = pd.read_csv(self._folder / f"{table}.csv", dtype={"digest": "str"}, keep_default_na=False, na_values=[""])
            # A text that a spreadsheet could take for a formula has an apostrophe before it.
            rows = rows.replace("^'", "", regex=True)
            # Without a row, pandas cannot tell that times are numbers.
            times = {column: float for column in rows.columns if column.endswith("_ns")}
            self._tables[table] = rows if len(rows) else rows.astype(times)
        return self._tables[table].copy(deep=False)


class Samples:
    """The values of a metric that has many in a run. The censored ones are only lower bounds."""

    def __init__(self, values: Iterable[float], censored: Iterable[float] = ()) -> None:
        self.values = sorted(map(float, values))
        self.censored = sorted(map(float, censored))
