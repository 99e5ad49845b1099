"""Tunes the policy in `blend.py` with Optuna, and compares the winner with built-in policies on fresh seeds."""

import argparse
import statistics
import tempfile
from pathlib import Path

import optuna
import seedbed

SCENARIO = Path(__file__).with_name("scenario.toml")


def settings(params: dict[str, float]) -> dict[str, object]:
    return {f"policy.params.node.{name}": value for name, value in params.items()}


def response_time(trial: optuna.Trial, seeds: range, quick: bool) -> float:
    """All trials have the same seeds, so their differences come from the parameters."""
    trial.suggest_float("backlog_weight", 0.05, 5, log=True)
    trial.suggest_float("copy_cost", 0, 3)
    chosen = {"policy.node": "blend.py:Blend", **settings(trial.params)}
    with tempfile.TemporaryDirectory() as out:
        # Add `executor=client` to do the runs on a Dask cluster.
        results = seedbed.run(SCENARIO, set=chosen, seeds=seeds, quick=quick, out=out, report=False, progress=False)
        if not results.holds:
            raise optuna.TrialPruned("a check is violated")
        return statistics.mean(float(run["response_s.mean"]) for run in results.rows("runs"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--trials", type=int, default=40)
    parser.add_argument("--seeds", type=int, default=5, help="for each trial")
    parser.add_argument("--fresh-seeds", type=int, default=30, help="for the winner")
    parser.add_argument("--quick", action="store_true", help="use short runs")
    options = parser.parse_args()

    study = optuna.create_study(direction="minimize", sampler=optuna.samplers.TPESampler(seed=0))
    study.optimize(lambda trial: response_time(trial, range(options.seeds), options.quick), n_trials=options.trials)
    print(f"The best trial has {study.best_params}, and {study.best_value:.3f} s on the seeds of the search.")

    # The best of many trials has also had luck with its seeds. Only other seeds show how good it is.
    fresh = range(options.seeds, options.seeds + options.fresh_seeds)
    print(seedbed.run(SCENARIO, set=settings(study.best_params), seeds=fresh, quick=options.quick))


if __name__ == "__main__":
    main()
