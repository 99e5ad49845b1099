"""Compares the figures of probes with those that the functions in `docs/metrics` compute from raw tables.

`RECOMPUTE_DRAWS=40..400` chooses other scenarios than the first 40.
"""

import importlib
import inspect
import math
import os
import random
import sys
import warnings
from collections import defaultdict

import pandas as pd
import seedbed
from conftest import REPOSITORY
from seedbed import _raw

sys.path.append(str(REPOSITORY / "docs/metrics"))

from raw_run import Run, Samples

DRAWS = range(*map(int, os.environ.get("RECOMPUTE_DRAWS", "0..40").split("..")))
# The runner adds these to the metrics of each protocol, and `every_run.py` does not define them.
OF_RUNNER = {"delivered", "dropped", "crashes", "halts", "records_lost", "joins", "leaves", "no_effect", "not_judged"}
OF_RUNNER |= {"not_exercised", "uncounted", "also_violated", "judged_operations", "commands_by_workload"}
# `files` gets these for its role `leader`. `test_own_elections.py` compares them with those of bully.
OF_LEADER_ROLE = {
    "unavailable_total_ms",
    "failover_ms",
    "election_ms",
    "first_leader_ms",
    "split_brain_ms",
    "split_brain_total_ms",
}
OF_LEADER_ROLE |= {"leaders", "outcome", "settled_ms", "terms", "terms_per_election", "split_vote_rate"}
OF_LEADER_ROLE |= {"elections", "leader_changes", "unavailable_ms", "leader_availability"}


def definitions(name):
    module = importlib.import_module(name)
    functions = inspect.getmembers(module, inspect.isfunction)
    return {metric: function for metric, function in functions if function.__module__ == name and not metric.startswith("_")}


def run_with_tables(folder, scenario, seed=0):
    """Runs the text of a scenario with one point. Returns its results, and its raw tables."""
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "drawn.toml").write_text(scenario)
    # A drawn fault may strike nobody, and a drawn key may have no effect.
    with warnings.catch_warnings(action="ignore"):
        seeds = range(seed, seed + 1)
        results = seedbed.run(folder / "drawn.toml", seeds=seeds, jobs=1, out=folder / "out", report=False, progress=False)
        [row] = results.rows("runs")
        _raw.replay(results.folder, row, folder / "raw")
    return results, Run(folder / "raw")


def reported(results):
    """The value of each metric in the only run."""
    [row] = results.rows("runs")
    samples, series = results.rows("samples"), results.rows("series")
    values = {}
    for column in results.rows("columns"):
        name, role = column["name"], column["role"]
        if role == "sample":
            rows = [it for it in samples if it["metric"] == name]
            values[name] = Samples(*([it["value"] for it in rows if it["censored"] == flag] for flag in ("false", "true")))
        elif role == "series":
            values[name] = {round(float(it["t_s"]) * 1e9): float(it["value"]) for it in series if it["name"] == name}
        elif role == "text":
            values[name] = row[name] or None
        elif role == "metric" and "." not in name:
            values[name] = float(row[name]) if row[name] else None
    return values


def lower_bound(results, metric):
    """A censored number may have an empty cell in `runs.csv`."""
    return next((float(row["value"]) for row in results.rows("samples") if row["metric"] == metric), None)


def is_close(one, other):
    return math.isclose(one, other, rel_tol=1e-6, abs_tol=2e-6)


def difference(ours, theirs):
    """How the probe's value differs from the recomputed one, if it does."""
    if isinstance(ours, Samples):
        for part in ("values", "censored"):
            one, other = getattr(ours, part), getattr(theirs or Samples([]), part)
            pairs = [pair for pair in zip(one, other, strict=False) if not is_close(*pair)]
            if pairs or len(one) != len(other):
                return f"{len(one)} {part} against {len(other)}, with the sums {sum(one)} and {sum(other)}: {pairs[:3]}"
        return None
    if isinstance(ours, dict):
        steps = pd.Series(dtype=float) if theirs is None else theirs.groupby(level=0).last()
        if not ours:
            return "the probe has no series" if steps.any() else None
        # A probe may sample a series, so only its own times are compared.
        pairs = zip(ours.items(), steps.reindex(list(ours), method="ffill"), strict=True)
        return next((f"{one} against {other} at {at} ns" for (at, one), other in pairs if not is_close(one, other)), None)
    theirs = None if pd.isna(theirs) else theirs
    is_same = is_close(ours, theirs) if isinstance(ours, float) and theirs is not None else ours == theirs
    return None if is_same else f"{ours} against {theirs}"


TIMES_OF_TASKS = (
    *("makespan_s", "wait_s", "response_s", "slowdown", "late", "late_share", "slr", "speedup", "efficiency"),
    *("utilisation", "energy_j", "cost_busy", "cost_live"),
)
# Words of each warning that leaves figures empty, and the endings of their names.
WITHHELD = {
    "the times of tasks have no value": TIMES_OF_TASKS,
    "`job_response_s` has no value": ("job_response_s",),
    "`energy_j` has no value": ("energy_j",),
    "`cost_live` have no value": ("cost_busy", "cost_live"),
    "`spread_ms` have no value": ("visibility_ms", "spread_ms", "settle_ms"),
    "equal seeds": ("unique_bytes", "unique_chunks", "deduplication_ratio", "new_bytes"),
}


def is_withheld(metric, value, results):
    """Whether the run has left this figure empty, and has said so. The raw tables still give the wrong one."""
    is_empty = value is None or (isinstance(value, Samples) and not value.values and not value.censored)
    warnings = " ".join(results.warnings)
    return is_empty and any(words in warnings and metric.endswith(endings) for words, endings in WITHHELD.items())


def compare(folder, core, draw, by_hand=None, laws=(), parts=None):
    """`draw` makes a scenario from a `Random`. `by_hand` has the test of each metric that no draw can check.

    Each law gets the raw tables and the row of `runs.csv`, and asserts something. `parts` has the functions of the metrics that
    the scenarios ask for by workload or class.
    """
    by_hand = by_hand or {}
    assert all(test.__name__.startswith("test_") for test in by_hand.values())
    own, common = definitions(core) | (parts or {}), definitions("every_run")
    functions = {"open": common["open_commands"], **common, **own}
    seen = defaultdict(set)
    wrong = []
    for number in DRAWS:
        results, run = run_with_tables(folder / str(number), draw(random.Random(number)), number)
        try:
            for metric, value in reported(results).items():
                seen[metric].add(repr(vars(value) if isinstance(value, Samples) else value))
                if metric not in functions or is_withheld(metric, value, results):
                    continue
                theirs = functions[metric](run)
                ours = lower_bound(results, metric) if value is None and not pd.isna(theirs) else value
                if how := difference(ours, theirs):
                    wrong.append(f"draw {number}, {metric}: {how}")
            for law in laws:
                law(run, results.runs.iloc[0])
        except Exception as error:
            error.add_note(f"in {folder / str(number)}")
            raise
    assert not wrong, f"the probe against pandas, in {folder}:\n" + "\n".join(wrong)
    undefined = seen.keys() - functions.keys() - by_hand.keys() - OF_RUNNER
    if core == "files":
        undefined -= OF_LEADER_ROLE
    assert not undefined, f"these metrics have neither a function nor a case by hand: {sorted(undefined)}"
    constant = [metric for metric in own if len(seen[metric]) < 2 and metric not in by_hand]
    assert not constant, f"these metrics never vary: {constant}"
