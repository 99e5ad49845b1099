"""A result folder: its tables as DataFrames, and its charts in a notebook. Nothing here runs any code of the experiment."""

import base64
import csv
import html
import json
import os
import sys
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from . import _tables
from ._subprocess import SeedbedError

if TYPE_CHECKING:
    import pandas

# The latest version of result folders that this package knows.
_RESULTS_VERSION = 3
# These columns hold texts, even if they look like numbers.
_TEXTS = ("digest", "violated", "check", "metric", "name", "unit", "about", "message", "command", "no_effect")
# A check that must be violated, and is, has such a name.
_BROKEN_AS_EXPECTED, _NOT_BROKEN = ": broken, as expected", ": expected to break"


def load(folder: str | os.PathLike[str]) -> "Results":
    """Opens the results that `seedbed run` or `run` has written, such as `results/quickstart/latest`."""
    return Results(folder)


class Results:
    """The results of one experiment. A notebook shows their table and their charts. The DataFrames need pandas."""

    def __init__(self, folder: str | os.PathLike[str]) -> None:
        self.folder = Path(folder).resolve()
        """The folder with the CSV files, the charts and the report."""
        if (self.folder / "runs.journal").is_file():
            raise SeedbedError(f"the experiment in {folder} is not finished: run it again, and it goes on where it has stopped")
        if not (self.folder / "runs.csv").is_file():
            raise SeedbedError(
                f"{folder} is no result folder, as it has no runs.csv: name a folder that `seedbed run` has written"
            )
        note = self.folder / "run.json"
        if note.is_file() and json.loads(note.read_text(encoding="utf-8-sig") or "{}").get("results", 0) > _RESULTS_VERSION:
            raise SeedbedError(f"a later version of Seedbed wrote {folder}: use that version")

    def rows(self, table: str) -> list[dict[str, str]]:
        """The rows of any CSV file of the folder, such as "runs", as texts. A table that the folder lacks has none."""
        path = self.folder / f"{table}.csv"
        if not path.is_file():
            return []
        csv.field_size_limit(max(csv.field_size_limit(), min(path.stat().st_size, sys.maxsize)))
        with path.open(encoding="utf-8-sig", newline="") as file:
            return list(csv.DictReader(file))

    def table(self, name: str) -> "pandas.DataFrame":
        """Any CSV file of the folder, such as "faults". Rows that belong to a point also get the values of its axes."""
        try:
            import pandas
        except ImportError:
            raise ImportError("DataFrames need pandas: install it, or use `Results.rows`") from None
        path = self.folder / f"{name}.csv"
        if not path.is_file():
            return pandas.DataFrame()
        # A label such as "None" is no missing value.
        texts = dict.fromkeys(_TEXTS, "str")
        # Before version 3.1, pandas rounds the last digits unless it is told not to.
        is_exact = tuple(map(int, pandas.__version__.split(".")[:2])) >= (3, 1)
        options: dict[str, Any] = {} if is_exact else {"float_precision": "round_trip"}
        frame: pandas.DataFrame = pandas.read_csv(path, dtype=texts, keep_default_na=False, na_values=[""], **options)
        if name == "runs" or "point" not in frame:
            return frame
        axes = [axis for axis in self.axes if axis not in frame]
        points = self.runs.drop_duplicates("point").set_index("point")
        for place, axis in enumerate(axes, 1):
            frame.insert(place, axis, frame["point"].map(points[axis]))
        return frame

    @cached_property
    def axes(self) -> list[str]:
        """The names of the axes of the sweep."""
        return [row["name"] for row in self.rows("columns") if row["role"] == "key"]

    @cached_property
    def runs(self) -> "pandas.DataFrame":
        """One row for each point and seed, with the verdict and all metrics."""
        return self.table("runs")

    @cached_property
    def summary(self) -> "pandas.DataFrame":
        """One row for each point and metric, with mean, median, percentiles and their 95 % intervals."""
        return self.table("summary")

    @cached_property
    def samples(self) -> "pandas.DataFrame":
        """One row for each value of a metric that has many values in a run."""
        return self.table("samples")

    @cached_property
    def violations(self) -> "pandas.DataFrame":
        """One row for each violation, with the command that replays its run."""
        return self.table("violations")

    @property
    def holds(self) -> bool:
        """Whether every check has come out as the scenario expects."""
        return all(run["verdict"] == "holds" for run in self.rows("runs")) and all(map(_is_as_expected, self.rows("checks")))

    @property
    def charts(self) -> dict[str, Path]:
        """The PNG file of each chart. The same chart lies beside it as SVG and PDF."""
        paths = {row["name"]: self.folder / "charts" / f"{row['name']}.png" for row in self.rows("charts")}
        return {name: path for name, path in paths.items() if path.is_file() and path.parent == self.folder / "charts"}

    @property
    def report(self) -> Path:
        """The report for a browser."""
        return self.folder / "report.html"

    def _report_tables(self) -> list[_tables.Table]:
        path = self.folder / "tables.md"
        return _tables.read(path.read_text(encoding="utf-8-sig")) if path.is_file() else []

    def _verdicts(self) -> list[str]:
        """A line for each check, each violation's command, and each warning."""
        commands = {row["check"]: row["command"] for row in reversed(self.rows("violations"))}
        lines = []
        for check in self.rows("checks"):
            counts = f"violated in {check['violated']} runs" if int(check["violated"]) else f"held in {check['holds']} runs"
            lines.append(f"{'✓' if _is_as_expected(check) else '✗'} {check['name']}: {counts}")
            lines += [f"    {commands[check['name']]}"] if check["name"] in commands else []
        return lines + [f"warning: {row['value']}" for row in self.rows("about") if row["key"] == "warning"]

    def __repr__(self) -> str:
        tables = [f"{table.as_text()}\n" for table in self._report_tables()]
        return "\n".join([*tables, *self._verdicts(), f"results in {self.folder}"])

    def _repr_html_(self) -> str:
        tables = "".join(table.as_html() for table in self._report_tables())
        notes = "\n".join([*self._verdicts(), f"Report: {self.report}"])
        charts = "".join(
            f'<img alt="{html.escape(name)}" style="width: 45em; max-width: 100%" '
            f'src="data:image/png;base64,{base64.b64encode(path.read_bytes()).decode()}">'
            for name, path in self.charts.items()
        )
        return f"{tables}<pre>{html.escape(notes)}</pre>{charts}"


def _is_as_expected(check: dict[str, str]) -> bool:
    return check["name"].endswith(_BROKEN_AS_EXPECTED) or (check["violated"] == "0" and not check["name"].endswith(_NOT_BROKEN))
