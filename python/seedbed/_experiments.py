"""Experiments and tests from Python: `run`, `check` and `hunt`."""

import hashlib
import os
import tempfile
import warnings
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Literal

from . import _scenarios
from ._executors.pools import Executor, pool_of
from ._findings import Finding, GapWarning, HuntFailure, Outcome
from ._host import command_name
from ._results import Results
from ._scenarios import Protocol, Scenario
from ._shell import quoted_file
from ._subprocess import Finished, execute

# A failure tells of this many checks.
_CHECKS_TOLD_MAX = 5
# The rows of `about.csv` that say what was not judged, by section and key.
_GAP_ROWS = (("note", "not judged"), ("head", "safety"))
_SEED_VARIABLE = "SEEDBED_SEED"
_SEED_END = 1 << 63


class _Default(int):
    """Tells a seed that the caller has left out from one that is 0."""


_DEFAULT_SEED = _Default(0)


def _seed_of_hunt(seed: int) -> int:
    written = os.environ.get(_SEED_VARIABLE, "").strip()
    if seed is not _DEFAULT_SEED or not written:
        return seed
    if not written.isdecimal() or int(written) >= _SEED_END:
        raise ValueError(f"{_SEED_VARIABLE} is {written!r}: expected a whole number from 0 to {_SEED_END - 1}")
    return int(written)


def _warn(texts: Iterable[str], finished: Finished, category: type[Warning] = UserWarning) -> None:
    """Gives the caller of `run`, `check` or `hunt` those warnings that it has not got while the command ran."""
    for text in dict.fromkeys(texts):
        if text not in finished.warned:
            warnings.warn(text, category, stacklevel=3)


def _options(**options: object) -> list[str]:
    """An option whose value is None or False is left out."""
    given = {name.replace("_", "-"): value for name, value in options.items() if value is not None and value is not False}
    return [f"--{name}" if value is True else f"--{name}={value}" for name, value in given.items()]


def _seeds(seeds: int | range | None) -> object:
    if isinstance(seeds, list | tuple):
        raise TypeError("`seeds` takes a number or a `range`")
    if not isinstance(seeds, range):
        return seeds
    if seeds.step != 1:
        raise ValueError("the seeds must follow each other")
    return f"{seeds.start}..{seeds.stop}"


def _may_be_warm(scenario: Path, engine: str) -> bool:
    # The real engine leaves threads and signal handlers in its process. The copy of a scenario among results must replace `open`
    # before any library takes it.
    return engine == "sim" and not (scenario.parent / "data-files.json").exists()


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
    strict: bool = False,
    until: str | None = None,
    report: bool = True,
    executor: Executor | None = None,
    reuse: str | os.PathLike[str] | None = None,
) -> Results:
    """Does what `seedbed run` does, and returns the results. A violated check raises nothing: see `Results.holds`.

    Args:
        scenario: The path of a file, the name of a built-in scenario, or a dict with the keys of a file.
        protocol: A subclass of `Node`, or the name of any protocol, instead of the scenario's. Several are compared.
        set: Keys of the scenario with other values, as for `--set`: `{"cluster.nodes": 7}`.
        seeds: How many seeds, or which. Default: `run.seeds` of the scenario.
        jobs: The number of runs at the same time. Default: one for each core, or all that the executor can do.
        engine: "real" runs the nodes on real sockets, disks and clocks.
        quick: Whether the scenario's table `[quick]` applies.
        out: The folder for the results. Default: `results/SCENARIO/TIME`.
        progress: Whether to show how far the experiment is.
        strict: Whether it also fails if no check is exercised, or, without `[[check]]`, if no run judges one of the protocol's.
        until: Adds seeds until a confidence interval is narrow enough, as `--until` does: `"latency_ms.p95 = 5%"`.
        report: Whether to draw charts and the report. Without them, the processes of this call also stay warm for the next one.
        executor: A `concurrent.futures.Executor` or a Dask client that does the runs. The results are the same as without it.
        reuse: A result folder whose unchanged runs are not repeated. If it is also `out`, it is updated.

    Raises:
        SeedbedError: The scenario or the protocol is invalid, or the executor has failed.
    """
    options = _options(seeds=_seeds(seeds), jobs=jobs, engine=engine, quick=quick, strict=strict, out=out and os.fspath(out))
    options += _options(until=until, no_report=not report, reuse=reuse and os.fspath(reuse))
    arguments = ["run", *options, *_scenarios.arguments(scenario, protocol, set)]
    is_warm = not report and _may_be_warm(Path(arguments[-1]), engine)
    finished = execute(arguments, progress, is_warm=is_warm, pool=pool_of(executor))
    results = Results(finished.folder)
    _warn(results.warnings, finished)
    return results


def check(
    scenario: Scenario,
    *,
    protocol: Protocol | Sequence[Protocol] | None = None,
    set: Mapping[str, object] | None = None,
    seeds: int | range | None = None,
    jobs: int | None = None,
    quick: bool = False,
    strict: bool = False,
) -> None:
    """Runs a scenario in a test, and keeps no results. The arguments are those of `run`.

    Raises:
        AssertionError: A check is violated. The message has the command that repeats the run.
        SeedbedError: The scenario or the protocol is invalid.
    """
    __tracebackhide__ = True
    with tempfile.TemporaryDirectory() as folder:
        options = _options(seeds=_seeds(seeds), jobs=jobs, quick=quick, strict=strict, out=folder, no_report=True)
        finished = execute(["run", *options, *_scenarios.arguments(scenario, protocol, set)], shows_progress=False)
        results = Results(folder)
        _warn(results.warnings, finished)
        _warn((row["value"] for row in results.rows("about") if (row["section"], row["key"]) in _GAP_ROWS), finished, GapWarning)
        if finished.holds:
            return
        runs, violations = results.rows("runs"), results.rows("violations")
    first = list({row["check"]: row for row in reversed(violations)}.values())[:_CHECKS_TOLD_MAX]
    if not first:
        # A flaw that the scenario expects has not shown, or a bound on all runs together is broken.
        raise AssertionError("\n".join(line for line in finished.printed.splitlines() if line.startswith("\u2717")))
    broken = sum(row["verdict"] == "violated" for row in runs)
    lines = [f"{broken} of {len(runs)} runs violate a check" if broken else "a check was judged in no run"]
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
    seed: int = _DEFAULT_SEED,
    jobs: int | None = None,
    out: str | os.PathLike[str] | None = None,
    strict: bool = False,
    first: bool = True,
    raises: bool = True,
    executor: Executor | None = None,
) -> list[Finding]:
    """Does what `seedbed hunt --first` does: it searches this many runs of each point, with faults of its own choice.

    A failing run is shrunk, and saved as a scenario in `out`, or under `.seedbed/`. Without `seed`, the search takes that of the
    environment variable `SEEDBED_SEED`, or else 0. The other arguments are those of `run`.

    Args:
        first: Whether to stop at the first failure.
        raises: Whether a finding raises, as a test needs it. If not, the findings are returned.

    Raises:
        HuntFailure: A check is violated. This `AssertionError` has the `findings`. Its message has the shrunk scenario, and the
            commands that repeat and explain it. With `raises=False`, only a named check that no run has judged raises it.
        SeedbedError: The scenario or the protocol is invalid, or the executor has failed.
    """
    __tracebackhide__ = True
    arguments = _scenarios.arguments(scenario, protocol, set)
    seed = _seed_of_hunt(seed)
    # Two tests must not write the same file.
    folder = out or Path(".seedbed", "found", hashlib.sha256(repr((arguments, seed)).encode()).hexdigest()[:16])
    options = _options(runs=runs, seed=seed, jobs=jobs, first=first, strict=strict, out=os.path.abspath(folder))
    finished = execute(["hunt", *options, *arguments], shows_progress=False, pool=pool_of(executor))
    outcome = Outcome(finished.findings)
    _warn(outcome.warnings, finished)
    if finished.holds or (outcome.findings and not raises and not outcome.has_unjudged_check):
        _warn(outcome.gaps, finished, GapWarning)
        return outcome.findings
    parts = [finished.printed[finished.printed.find("\u2717") :].partition("see why:")[0].rstrip()]
    command = command_name()
    for finding in outcome.findings:
        file = quoted_file(str(finding.path))
        parts += [finding.scenario.rstrip(), f"    {command} replay {file} --seed 0 --log -\n    {command} explain {file}"]
    failure = HuntFailure("\n\n".join([*parts, f"The seed of this hunt is {seed}."]))
    failure.findings = outcome.findings
    raise failure
