"""The speed of two Dask workers on loopback, to that of `--jobs 2`. It also checks that the tables are equal.

    python benches/experiments/on_dask.py [--seconds 60] [SCENARIO]

The times are real time, so the machine must be idle. They leave out the start of the cluster.
"""

import argparse
import tempfile
import time
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple

import seedbed

WORKERS = 2


class Measured(NamedTuple):
    seconds: float
    tables: dict[str, bytes]


def measure(scenario: str, seeds: int, **options: Any) -> Measured:
    with tempfile.TemporaryDirectory() as out:
        began = time.perf_counter()
        seedbed.run(scenario, seeds=seeds, out=out, progress=False, report=False, **options)
        seconds = time.perf_counter() - began
        return Measured(seconds, {path.name: path.read_bytes() for path in Path(out).glob("*.csv")})


def seeds_for(scenario: str, seconds: float) -> int:
    seeds = WORKERS
    while (taken := measure(scenario, seeds, jobs=WORKERS).seconds) < seconds / 30:
        seeds *= 2
    return max(round(seeds * seconds / taken), WORKERS)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenario", nargs="?", default="hub-failover")
    parser.add_argument("--seconds", type=float, default=60, help="the time of each side")
    options = parser.parse_args()
    seeds = seeds_for(options.scenario, options.seconds)
    local = measure(options.scenario, seeds, jobs=WORKERS)
    cluster = import_module("distributed").LocalCluster(
        n_workers=WORKERS,
        threads_per_worker=1,
        host="127.0.0.1",
        dashboard_address="127.0.0.1:0",
        scheduler_kwargs={"dashboard": False},
    )
    with cluster, cluster.get_client() as client:
        remote = measure(options.scenario, seeds, executor=client)
    if remote.tables != local.tables:
        raise SystemExit("the tables differ")
    ratio = local.seconds / remote.seconds
    print(f"{seeds} seeds: {local.seconds:.1f} s with --jobs 2, {remote.seconds:.1f} s on Dask: {ratio:.2f}")


if __name__ == "__main__":
    main()
