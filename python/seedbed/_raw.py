"""Raw tables for the runs of a result folder. The folder does not keep them, so each run is replayed."""

import csv
import numbers
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING

from . import _frames, _guards
from ._subprocess import SeedbedError, execute

if TYPE_CHECKING:
    import pandas

Row = dict[str, str]
Choice = int | Iterable[int] | None

# These columns hold texts, even if they look like numbers.
_TEXTS = ("digest", "kind", "name", "reason", "user_name")


def choose(runs: list[Row], column: str, choice: Choice) -> list[Row]:
    """The runs with one of these points, or with one of these seeds."""
    if choice is None:
        return runs
    wanted = {int(choice)} if isinstance(choice, int | numbers.Integral) else set(map(int, choice))
    if missing := wanted - {int(run[column]) for run in runs}:
        raise ValueError(f"the results have no such run with the {column} {min(missing)}")
    if not wanted:
        raise ValueError(f"`{column}` chooses no run")
    return [run for run in runs if int(run[column]) in wanted]


def replay(folder: Path, run: Row, out: Path, table: str | None = None) -> None:
    """Writes one raw table of a row of `runs.csv`, or all."""
    name = f"the run with point {run['point']} and seed {run['seed']}"
    if not run["digest"]:
        raise SeedbedError(
            f"{name} has no digest, so no replay can repeat it. For a new real run, use `seedbed replay --engine real --raw`"
        )
    options = [f"--point={run['point']}", f"--seed={run['seed']}", f"--raw={out}"]
    if table is not None:
        options.append(f"--tables={table}")
    # A process that has imported the user's code is set up for one command.
    has_code = (folder / "data-files.json").exists() or any(folder.glob("files/*.py"))
    execute(["replay", *options, str(folder / "scenario.toml")], shows_progress=False, is_warm=not has_code)
    with (out / "run.csv").open(encoding="utf-8", newline="") as file:
        digest = next(csv.DictReader(file))["digest"]
    if digest != run["digest"]:
        raise SeedbedError(
            f"{name} has the digest {run['digest']} in runs.csv, but its replay has {digest or 'none'}. "
            "Seedbed's version or the scenario has changed since: run the experiment again"
        )


def read(folder: Path, run: Row, table: str) -> "pandas.DataFrame":
    """One table of one run, with its point and its seed."""
    if not table.isidentifier():
        raise ValueError(f'{table!r} is not the name of one raw table, such as "requests"')
    with tempfile.TemporaryDirectory() as out:
        replay(folder, run, Path(out), table)
        frame = _guards.from_frame(_frames.read_csv(Path(out, f"{table}.csv"), _TEXTS))
    if "seed" not in frame:
        frame.insert(0, "seed", int(run["seed"]))
    frame.insert(0, "point", int(run["point"]))
    return frame
