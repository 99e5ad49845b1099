"""A result folder: its tables as DataFrames, and its charts in a notebook. Only `raw` runs any code of the experiment."""

import base64
import csv
import html
import json
import os
import sys
from collections.abc import Iterable, Iterator
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING

from . import _frames, _guards, _raw, _tables, _verdicts
from ._subprocess import SeedbedError
from ._verdicts import Verdict

if TYPE_CHECKING:
    import pandas

# The latest version of result folders that this package knows.
_RESULTS_VERSION = 7
# From this version on, the texts in the tables have guards.
_FIRST_WITH_GUARDS = 7
# `seedbed report` writes these tables anew, with guards, also in an older folder. Their texts come from the tables below.
_DERIVED_TABLES = ("summary", "differences")
_SOURCE_TABLES = ("runs", "columns", "charts", "comparisons")
# These columns hold texts, even if they look like numbers.
_TEXTS = ("digest", "check", "metric", "name", "unit", "about", "message", "command", "no_effect", "reason")
# These are names in `runs.csv`, and counts in `verdicts.csv`.
_OUTCOMES = ("violated", "not_judged", "also_violated", "not_exercised", "uncounted")


def load(folder: str | os.PathLike[str]) -> "Results":
    """Opens the results that `seedbed run` or `run` has written, such as `results/quickstart/latest`."""
    return Results(folder)


class Results:
    """The results of one experiment. A notebook shows their table and their charts. The DataFrames need pandas.

    Attributes:
        folder: The folder with the CSV files, the charts and the report.
    """

    def __init__(self, folder: str | os.PathLike[str]) -> None:
        self.folder = Path(folder).resolve()
        if (self.folder / "runs.journal").is_file():
            raise SeedbedError(f"the experiment in {folder} is not finished: run it again, and it continues where it has stopped")
        if not (self.folder / "runs.csv").is_file():
            raise SeedbedError(
                f"{folder} is not a result folder, as it has no runs.csv: name a folder that `seedbed run` has written"
            )
        note = self.folder / "run.json"
        text = note.read_text(encoding="utf-8-sig") if note.is_file() else ""
        # The first releases wrote no number. Tables without any note count as those of this release.
        self._version: int = json.loads(text).get("results", 0) if text else _RESULTS_VERSION
        if self._version > _RESULTS_VERSION:
            raise SeedbedError(f"a later version of Seedbed wrote {folder}: use that version")

    def rows(self, table: str) -> list[dict[str, str]]:
        """The rows of any CSV file of the folder, such as "runs", as texts. A table that the folder lacks has none."""
        rows = self._stored_rows(table)
        if not self._has_guards(table):
            return rows
        return [{_guards.from_cell(name): _guards.from_cell(cell) for name, cell in row.items()} for row in rows]

    def _has_guards(self, table: str) -> bool:
        if self._version >= _FIRST_WITH_GUARDS:
            return True
        return table in _DERIVED_TABLES and _guards.were_added(self._stored_cells([table]), self._stored_cells(_SOURCE_TABLES))

    def _stored_cells(self, tables: Iterable[str]) -> Iterator[str]:
        return (cell for table in tables for row in self._stored_rows(table) for cell in (*row, *row.values()))

    def _stored_rows(self, table: str) -> list[dict[str, str]]:
        path = self.folder / f"{table}.csv"
        if not path.is_file():
            return []
        csv.field_size_limit(max(csv.field_size_limit(), min(path.stat().st_size, sys.maxsize)))
        with path.open(encoding="utf-8-sig", newline="") as file:
            return list(csv.DictReader(file))

    def table(self, name: str) -> "pandas.DataFrame":
        """Any CSV file of the folder, such as "faults". Rows that belong to a point also get the values of its axes."""
        frame = _frames.read_csv(self.folder / f"{name}.csv", _TEXTS if name == "verdicts" else _TEXTS + _OUTCOMES)
        if self._has_guards(name):
            frame = _guards.from_frame(frame)
        if name == "runs" or "point" not in frame:
            return frame
        return self._with_axes(frame, {axis: axis for axis in self.axes if axis not in frame})

    def raw(self, table: str, *, point: _raw.Choice = None, seed: _raw.Choice = None) -> "pandas.DataFrame":
        """A raw table, such as "requests" or "tasks". This replays each chosen run, and so runs the code that the scenario names.

        Args:
            table: Its name. Each run has "run", "requests", "nodes", "links" and "messages".
            point: One or several numbers from the column `point` of `runs`. Default: all.
            seed: One or several seeds. Default: all.

        Raises:
            SeedbedError: A run has no such table, or its replay does not have the digest in `runs`.
            ValueError: There is no such point or seed.
        """
        runs = _raw.choose(_raw.choose(self.rows("runs"), "point", point), "seed", seed)
        frame = _frames.concat([_raw.read(self.folder, run, table) for run in runs])
        return self._with_axes(frame, {axis: f"{axis}_axis" if axis in frame else axis for axis in self.axes})

    def _with_axes(self, frame: "pandas.DataFrame", column_of_axis: dict[str, str]) -> "pandas.DataFrame":
        points = self.runs.drop_duplicates("point").set_index("point")
        for place, (axis, column) in enumerate(column_of_axis.items(), 1):
            frame.insert(place, column, frame["point"].map(points[axis]))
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
    def differences(self) -> "pandas.DataFrame":
        """One row for each metric and baseline of a `[[comparison]]`, with the paired difference and its 95 % interval."""
        return self.table("differences")

    @cached_property
    def samples(self) -> "pandas.DataFrame":
        """One row for each value of a metric that has many values in a run.

        A long run keeps only some values. `weight` says for how many each stands, so use it when you pool rows.
        If an axis has that name, the column is `sample_weight`.
        """
        frame = self.table("samples")
        name = "sample_weight" if "weight" in frame else "weight"
        return frame.assign(**{name: _frames.weights(frame, self.rows("thinned"), self.rows("runs"))})

    @cached_property
    def violations(self) -> "pandas.DataFrame":
        """One row for each violation, with the command that replays its run."""
        return self.table("violations")

    @property
    def holds(self) -> bool:
        """Whether `seedbed run` has ended with 0. `verdicts` has the details."""
        return all(run["verdict"] == "holds" for run in self.rows("runs")) and not any(map(_verdicts.fails, self.verdicts))

    @property
    def verdicts(self) -> list[Verdict]:
        """For each check, in how many runs it has held, was violated, and was not judged."""
        return _verdicts.read(self.rows("checks"), self.rows("verdicts"))

    @property
    def warnings(self) -> list[str]:
        """All warnings of the experiment."""
        return self._notes("warning")

    @property
    def inputs(self) -> list[str]:
        """One line for each input file, which says how it was read."""
        return self._notes("input")

    def _notes(self, key: str) -> list[str]:
        return [row["value"] for row in self.rows("about") if row["section"] == "note" and row["key"] == key]

    @property
    def charts(self) -> dict[str, Path]:
        """The PNG file of each chart. The same chart lies beside it as SVG and PDF."""
        paths = {row["name"]: self.folder / "charts" / f"{row['name']}.png" for row in self.rows("charts")}
        return {name: path for name, path in paths.items() if path.is_file() and path.parent == self.folder / "charts"}

    @property
    def report(self) -> Path:
        """The report for a browser. After `report=False`, it exists once the command `seedbed report` has drawn it."""
        return self.folder / "report.html"

    def _report_tables(self) -> list[_tables.Table]:
        path = self.folder / "tables.md"
        return _tables.read(path.read_text(encoding="utf-8-sig")) if path.is_file() else []

    def _lines(self) -> list[str]:
        """Each check with its first violation, each input file, and each warning."""
        unnamed = [row for row in self.rows("run_verdicts") if row["outcome"] == "violated"]
        first = {(row["check"], row.get("role", "named")): row for row in reversed(self.rows("violations") + unnamed)}
        lines = []
        for verdict in self.verdicts:
            lines.append(str(verdict))
            if violation := first.get((verdict.check, verdict.role)):
                lines += [f"    {line}" for line in _verdicts.lines_of_violation(violation)]
        return lines + [f"input: {line}" for line in self.inputs] + [f"warning: {line}" for line in self.warnings]

    def __repr__(self) -> str:
        tables = [f"{table.as_text()}\n" for table in self._report_tables()]
        return "\n".join([*tables, *self._lines(), f"results in {self.folder}"])

    def _repr_html_(self) -> str:
        tables = "".join(table.as_html() for table in self._report_tables())
        notes = "\n".join([*self._lines(), f"Report: {self.report}" if self.report.is_file() else f"results in {self.folder}"])
        charts = "".join(
            f'<img alt="{html.escape(name)}" style="width: 45em; max-width: 100%" '
            f'src="data:image/png;base64,{base64.b64encode(path.read_bytes()).decode()}">'
            for name, path in self.charts.items()
        )
        return f"{tables}<pre>{html.escape(notes)}</pre>{charts}"
