"""Runs per CPU second with a copy of `least-loaded` in Python, to those with the built-in policy, on 20 workers.

    python benches/experiments/python_policy.py [--seeds N] [--rounds N]

The time is that of the whole command and its processes, including their start, without a report. All metrics must be equal.
"""

import argparse
import resource
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

import seedbed

COPIES = {
    "example": f"{Path(__file__).resolve().parents[2]}/examples/policies/least_loaded.py:LeastLoaded",
    "plain loop": "plain.py:Plain",
}
# It reads more fields than the example, and has two lines that return, which Seedbed must tell apart.
PLAIN = """
from seedbed.policy import NodePolicy

class Plain(NodePolicy):
    def choose(self, cx, task, workers):
        if len(workers) == 1:
            return workers[0].id
        best = workers[0]
        for worker in workers:
            if worker.taken_cores / worker.cores < best.taken_cores / best.cores:
                best = worker
        return best.id
"""
WORKERS = 20
# The hard case: each decision sees all workers, and little else happens between two decisions.
SCENARIO = """
protocol = "tasks"
run.duration = "200s"
network.latency = { distribution = "uniform", from = "1ms", to = "5ms" }
params = { validation = "none", worker = [{ cores = 4 }] }

[workload]
kind = "poisson"
every = "50ms"
start = "20s"
to = "hub"
command.work = { distribution = "exponential", mean = "2s" }
"""


class Measured(NamedTuple):
    cpu_seconds: float
    metrics: list[dict[str, str]]


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(policy: str, hubs: int, seeds: int) -> Measured:
    sets = [f"--set=policy.node={policy}", f"--set=params.replicas={hubs}", f"--set=cluster.nodes={hubs + WORKERS}"]
    command = [sys.executable, "-m", "seedbed", "run", "tasks.toml", "--jobs=1", f"--seeds={seeds}", "--out=out", *sets]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "tasks.toml").write_text(SCENARIO)
        Path(folder, "plain.py").write_text(PLAIN)
        began = cpu_seconds()
        done = subprocess.run([*command, "--no-report"], cwd=folder, capture_output=True, text=True)
        took = cpu_seconds() - began
        if done.returncode != 0:
            sys.exit(done.stdout + done.stderr)
        return Measured(took, [{**run, "digest": ""} for run in seedbed.load(Path(folder, "out")).rows("runs")])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    for hubs in (1, 3):
        ratios: dict[str, list[float]] = {style: [] for style in COPIES}
        for _ in range(options.rounds):
            built_in = measure("least-loaded", hubs, options.seeds)
            for style, name in COPIES.items():
                copy = measure(name, hubs, options.seeds)
                if copy.metrics != built_in.metrics:
                    sys.exit(f"the {style} has other metrics than the built-in policy")
                print(f"hubs = {hubs}: built-in {built_in.cpu_seconds:.2f} s, {style} {copy.cpu_seconds:.2f} s")
                ratios[style].append(built_in.cpu_seconds / copy.cpu_seconds)
        for style, values in ratios.items():
            print(f"hubs = {hubs}, {style}: median ratio {statistics.median(values):.2f}")


if __name__ == "__main__":
    main()
