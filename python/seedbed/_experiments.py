"""Experiments and tests from Python: `run`, `check` and `hunt`."""

import hashlib
import os
import re
import shlex
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Literal

from . import _scenarios
from ._host import command_name
from ._results import Results
from ._scenarios import Protocol, Scenario
from ._subprocess import execute

# A failure tells of so many checks.
_CHECKS_TOLD_MAX = 5
_SAVED = re.compile(r"saved as (?P<path>.*\.toml)$", re.MULTILINE)


def _options(**options: object) -> list[str]:
    """An option whose value is None or False is left out."""
    given = {name: value for name, value in options.items() if value is not None and value is not False}
    return [f"--{name}" if value is True else f"--{name}={value}" for name, value in given.items()]


def _seeds(seeds: int | range | None) -> object:
    if isinstance(seeds, list | tuple):
        raise TypeError("`seeds` takes a number or a `range`")
    if not isinstance(seeds, range):
        return seeds
    if seeds.step != 1:
        raise ValueError("the seeds must follow each other")
    return f"{seeds.start}..{seeds.stop}"


def run(
    scenario: Scenario,
    *,
    protocol: Protocol | Sequence[Protocol] | None = None,
    set: Mapping[str, object] | None = None,
    seeds: int | range | None = None,
    jobs: int | None = None,
    engine: Literal["sim", "real"] = "sim",
    quick: bool = False,
    out: str | os.PathLike[str] | None = None,
    progress: bool = True,
) -> Results:
    """Does what `seedbed run` does, and returns the results. A violated check raises nothing: see `Results.holds`.

    Args:
        scenario: The path of a file, the name of a built-in scenario, or a dict with the keys of a file.
        protocol: A subclass of `Node`, or the name of any protocol, in the place of the scenario's. Several are compared.
        set: Keys of the scenario with other values, as for `--set`: `{"cluster.nodes": 7}`.
        seeds: How many seeds, or which. Default: `run.seeds` of the scenario.
        jobs: The number of runs at the same time. Default: one for each core.
        engine: "real" runs the nodes on real sockets, disks and clocks.
        quick: Whether the scenario's table `[quick]` applies.
        out: The folder for the results. Default: `results/SCENARIO/TIME`.
        progress: Whether to show how far the experiment is.

    Raises:
        SeedbedError: The scenario or the protocol is invalid.
    """
    options = _options(seeds=_seeds(seeds), jobs=jobs, engine=engine, quick=quick, out=out and os.fspath(out))
    printed = execute(["run", *options, *_scenarios.arguments(scenario, protocol, set)], progress).printed
    # The last line is the path of the report.
    return Results(out or Path(printed.splitlines()[-1].strip()).parent)


def check(
    scenario: Scenario,
    *,
    protocol: Protocol | Sequence[Protocol] | None = None,
    set: Mapping[str, object] | None = None,
    seeds: int | range | None = None,
    jobs: int | None = None,
    quick: bool = False,
) -> None:
    """Runs a scenario in a test, and keeps no results. The arguments are those of `run`.

    Raises:
        AssertionError: A check is violated. The message has the command that repeats the run.
        SeedbedError: The scenario or the protocol is invalid.
    """
    __tracebackhide__ = True
    with tempfile.TemporaryDirectory() as folder:
        options = _options(seeds=_seeds(seeds), jobs=jobs, quick=quick, out=folder)
        finished = execute(["run", *options, *_scenarios.arguments(scenario, protocol, set)], shows_progress=False)
        if finished.holds:
            return
        results = Results(folder)
        runs, violations = results.rows("runs"), results.rows("violations")
    first = list({row["check"]: row for row in reversed(violations)}.values())[:_CHECKS_TOLD_MAX]
    if not first:
        # A flaw that the scenario expects has not shown, or a bound on all runs together is broken.
        raise AssertionError("\n".join(line for line in finished.printed.splitlines() if line.startswith("\u2717")))
    lines = [f"{sum(row['verdict'] != 'holds' for row in runs)} of {len(runs)} runs violate a check"]
    for row in first:
        at = f" at {row['at_s']} s" if row["at_s"] else ""
        lines += [f"\u2717 {row['check']}: seed {row['seed']}{at}: {row['message']}", f"    {row['command']}"]
    raise AssertionError("\n".join(lines))


def hunt(
    scenario: Scenario,
    *,
    protocol: Protocol | Sequence[Protocol] | None = None,
    set: Mapping[str, object] | None = None,
    runs: int = 1000,
    seed: int = 0,
    jobs: int | None = None,
    out: str | os.PathLike[str] | None = None,
) -> None:
    """Does what `seedbed hunt --first` does: it searches so many runs of each point, with faults of its own choice.

    A failing run is shrunk, and saved as a scenario in `out`, or under `.seedbed/`. The other arguments are those of `run`.

    Raises:
        AssertionError: A check is violated. The message has the shrunk scenario, and the commands that repeat and explain it.
        SeedbedError: The scenario or the protocol is invalid.
    """
    __tracebackhide__ = True
    arguments = _scenarios.arguments(scenario, protocol, set)
    # Two tests must not write the same file.
    folder = out or Path(".seedbed", "found", hashlib.sha256(repr((arguments, seed)).encode()).hexdigest()[:16])
    options = _options(runs=runs, seed=seed, jobs=jobs, first=True, out=os.path.abspath(folder))
    finished = execute(["hunt", *options, *arguments], shows_progress=False)
    if finished.holds:
        return
    parts = [finished.printed[finished.printed.find("\u2717") :].partition("see why:")[0].rstrip()]
    for path in dict.fromkeys(_SAVED.findall(finished.printed)):
        command, file = command_name(), shlex.quote(path)
        parts += [
            Path(path).read_text(encoding="utf-8").rstrip(),
            f"    {command} replay {file} --seed 0 --log -\n    {command} explain {file}",
        ]
    raise AssertionError("\n\n".join(parts))
