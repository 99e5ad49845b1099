"""Compares the scheduler with the simulator in data_model.py, on drawn graphs, machines and crashes.

    python tests/oracles/compare_data.py target/debug/seedbed --seed 0 --draws 30

The makespan, the response of each task, the bytes of data, the recomputed tasks and the share of waste must agree within 5 %.
Messages take microseconds here. No scenario is left out: one that differs is printed, and `--keep DIR` keeps its files.
"""

import argparse
import csv
import math
import random
import subprocess
import sys
import tempfile
from dataclasses import dataclass, replace
from itertools import chain
from pathlib import Path

from data_model import HUB, Data, Disagreement, Machine, Model, Outage, Task

SECOND = 1e9
MEGABYTE = 1e6
TOLERANCE = 0.05
# For the messages of a run, in seconds.
SLACK = 0.01
# The scenarios that have found bugs run before the others.
SEEDS_OF_BUGS = {
    "a running task moved, because the hub expected another order of its line": [876, 100050, 100564],
    "a file came from two holders": [100559, 102987, 103156, 103442],
    "recomputations or holders had no stated order": [100452, 101564, 104809],
}


@dataclass
class Job:
    """A submission. Each task has its work, its cores, and the sizes of the files that it reads and writes, by their names."""

    arrival: float
    tasks: list
    has_names: bool
    has_input: bool
    holders: int
    origin: int | None
    priority: int


def draw_job(dice, arrival, kind, cores_max):
    def size():
        return dice.randint(20_000_000, 900_000_000)

    has_names = dice.random() < 0.6
    outside = {f"outside-{nth}": size() for nth in range(2)}
    tasks = []
    for number in range(dice.randint(1, 14)):
        reads = {}
        for parent in dice.sample(range(number), min(number, dice.randint(0, 3))):
            reads |= [dice.choice(list(tasks[parent]["writes"].items()))] if has_names else {parent: size()}
        if has_names and dice.random() < 0.3:
            reads |= [dice.choice(list(outside.items()))]
        writes = {f"{number}-{nth}": size() for nth in range(dice.randint(1, 2))} if has_names else {}
        cores = dice.randint(1, cores_max) if has_names else 1
        tasks.append({"work": round(dice.uniform(1, 12), 6), "cores": cores, "reads": reads, "writes": writes})
    has_input = kind != "plain" or dice.random() < 0.5
    origin = dice.choice([HUB, 1]) if kind == "offloaded" else None
    return Job(arrival, tasks, has_names, has_input, 3 * (kind == "held"), origin, dice.randint(0, 2))


def draw(dice):
    """Worker 1 never crashes, because it may be an origin. Three holders outlast two crashes."""
    machines = {
        node: Machine(
            dice.choice([1, 1, 2, 4]),
            dice.choice([0.5, 1.0, 2.0]),
            dice.randint(50, 400) * MEGABYTE,
            dice.randint(50, 400) * MEGABYTE,
        )
        for node in range(dice.randint(4, 7))
    }
    kind = dice.choice(["plain", "plain", "held", "offloaded"])
    cores_max = dice.choice([1, min(machine.cores for node, machine in machines.items() if node != HUB)])
    jobs = [draw_job(dice, round(dice.uniform(1, 15), 6), kind, cores_max) for _ in range(dice.randint(1, 3))]
    outages = []
    for node in dice.sample(range(2, len(machines)), dice.choice([0, 1, 2, 2])):
        at = round(dice.uniform(5, 60), 6)
        back = at + dice.choice([math.inf, math.inf, 0.2, round(dice.uniform(1, 20), 6)])
        outages.append(Outage(node, at, math.inf, back, back < math.inf and dice.random() < 0.5))
    policies = {
        "binding": dice.choice(["late", "push"]),
        "node": dice.choice(["least-loaded", "shortest-queue", "random", "locality"]),
        "queue": dice.choice(["fifo", "priority"]) if kind == "offloaded" else "fifo",
    }
    return machines, sorted(jobs, key=lambda job: job.arrival), outages, policies


def workflow_file(job):
    """DAX names files. DOT has only edges."""
    if not job.has_names:
        nodes = [f't{number} [size="{task["work"] * SECOND:.0f}"]' for number, task in enumerate(job.tasks)]
        edges = [
            f't{parent} -> t{number} [size="{size}"]'
            for number, task in enumerate(job.tasks)
            for parent, size in task["reads"].items()
        ]
        return "digraph {\n" + "\n".join(nodes + edges) + "\n}\n"
    lines = ["<adag>"]
    for number, task in enumerate(job.tasks):
        lines.append(f'<job id="t{number}" runtime="{task["work"]}" cores="{task["cores"]}">')
        for link, files in ("input", task["reads"]), ("output", task["writes"]):
            lines += [f'<uses file="{name}" link="{link}" size="{size}"/>' for name, size in files.items()]
        lines.append("</job>")
    return "\n".join([*lines, "</adag>"])


def duration(seconds):
    return f'"{seconds * SECOND:.0f}ns"'


def write_scenario(folder, machines, jobs, outages, policies):
    lines = [
        f'protocol = "tasks"\ncluster.nodes = {len(machines)}\nrun = {{ duration = "3h", end_when = "all-done" }}',
        'network.latency = "1us"\ndisk.sync = "1us"',
        f'policy = {{ trust = "none", node = "{policies["node"]}", queue = "{policies["queue"]}", workflow = "none" }}',
        f'[params]\nbinding = "{policies["binding"]}"\nheartbeat = "250ms"\nsilence = "700ms"\nbackoff = "1us"\naging = "100h"',
    ]
    for node, machine in machines.items():
        lines.append(f'[[class]]\nname = "machine-{node}"\ncount = 1\ncores = {machine.cores}\nspeed = {machine.speed}')
        lines.append(f'uplink = "{machine.uplink * 8:.0f}bit/s"\ndownlink = "{machine.downlink * 8:.0f}bit/s"')
    for outage in outages:
        lines.append(f'[[fault]]\nkind = "crash"\ntarget = "{outage.node}"\nat = {duration(outage.at)}')
        lines += [f"lasts = {duration(outage.back - outage.at)}"] * (outage.back < math.inf) + [
            'disk = "everything"'
        ] * outage.erases
    for number, job in enumerate(jobs):
        (folder / f"job-{number}.txt").write_text(workflow_file(job))
        lines.append('[[workload]]\nkind = "constant"\nevery = "1us"\ncount = 1')
        lines.append(f'start = {duration(job.arrival)}\nto = "{job.origin or HUB}"')
        lines.append(f'[workload.command]\nworkflow = {{ shape = "file", file = "job-{number}.txt" }}')
        # Each task has another size, or the order of their arrivals would be a tie.
        lines += ['input = { distribution = "uniform", from = "20MB", to = "900MB" }'] * job.has_input
        lines.append(f"holders = {job.holders}\noffload = {str(job.origin is not None).lower()}\nfixed_priority = {job.priority}")
    (folder / "scenario.toml").write_text("\n".join(lines) + "\n")


def model_tasks(jobs, inputs, holders, has_priorities):
    tasks = []
    for job in jobs:
        first = len(tasks)
        writers = {name: first + number for number, task in enumerate(job.tasks) for name in task["writes"]}
        read = {name for task in job.tasks for name in task["reads"]}
        for task in job.tasks:
            if job.has_names:
                reads = [Data(size, writers.get(name), (first, name)) for name, size in task["reads"].items()]
            else:
                reads = [Data(size, first + parent) for parent, size in task["reads"].items()]
            parents = [data.writer for data in reads if data.writer is not None]
            from_outside = sum(data.size for data in reads if data.writer is None)
            reads += [Data(inputs[len(tasks)] - from_outside)] * job.has_input
            output = sum(size for name, size in task["writes"].items() if name not in read) if job.origin is not None else 0
            rank = (-job.priority, job.arrival) if has_priorities else None
            tasks.append(
                Task(
                    job.arrival,
                    task["work"],
                    task["cores"],
                    parents,
                    reads,
                    holders.get(len(tasks), []),
                    job.origin,
                    output,
                    rank,
                )
            )
    return tasks


def replay(program, folder):
    """The figures of a run, and a function that reads its raw tables."""
    command = [program, "replay", folder / "scenario.toml", "--seed", "0", "--raw", folder / "raw"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, done.stdout + done.stderr
    figures = {words[0]: words[1] for words in map(str.split, done.stdout.splitlines()) if len(words) > 1}
    return figures, lambda name: list(csv.DictReader((folder / "raw" / f"{name}.csv").read_text().splitlines()))


def run_both(program, folder, machines, jobs, outages, policies):
    """Returns for each figure Seedbed's value, the model's, and the difference that messages may make."""
    write_scenario(folder, machines, jobs, outages, policies)
    figures, table = replay(program, folder)
    holders = {}
    for row in table("holders"):
        holders.setdefault(int(row["task"]), []).append(int(row["node"]))
    removals = [(int(row["node"]), int(row["to_ns"]) / SECOND) for row in table("registrations") if row["outcome"] == "removed"]

    def noticed(outage):
        return min([outage.back, *(at for node, at in removals if node == outage.node and at >= outage.at)])

    placements = {
        row["copy"]: (int(row["task"]), int(row["node"]), int(row["at_ns"]) / SECOND) for row in table("dispatches")[::-1]
    }
    placements = [placements[copy] for copy in sorted(placements, key=int)]
    inputs = {int(row["task"]): int(row["input_bytes"]) for row in table("tasks")}
    tasks = model_tasks(jobs, inputs, holders, policies["queue"] == "priority")
    model = Model(machines, tasks, [replace(it, noticed=noticed(it)) for it in outages], policies["binding"], placements).run()

    pairs = {
        "makespan_s": (float(figures["makespan_s"]), max(model.ends.values()) - jobs[0].arrival, SLACK),
        "bytes": (float(figures["traffic_bytes_data"]), model.bytes, SLACK * MEGABYTE),
        "recomputed_tasks": (float(figures["recomputed_tasks"]), model.recomputed, 0),
        "wasted": (float(figures["wasted"]), model.wasted / (model.wasted + model.useful), SLACK / model.useful),
    }
    for row in table("tasks"):
        number = int(row["task"])
        ended = int(row["returned_ns"] or row["ended_ns"]) / SECOND
        pairs[f"response of task {number}"] = (ended - tasks[number].arrival, model.ends[number] - tasks[number].arrival, SLACK)
    return pairs


def differences(program, folder, seed):
    try:
        pairs = run_both(program, folder, *draw(random.Random(seed)))
    except Disagreement as disagreement:
        return [str(disagreement)]
    return [
        f"{name} is {value:.6g}, and {right:.6g} in the model"
        for name, (value, right, slack) in pairs.items()
        if abs(value - right) > TOLERANCE * right + slack
    ]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--draws", type=int, default=30)
    parser.add_argument("--keep", type=Path)
    arguments = parser.parse_args()
    failures = 0
    seeds = [*chain(*SEEDS_OF_BUGS.values()), *range(arguments.seed, arguments.seed + arguments.draws)]
    for seed in seeds:
        with tempfile.TemporaryDirectory() as scratch:
            folder = arguments.keep / str(seed) if arguments.keep else Path(scratch)
            folder.mkdir(parents=True, exist_ok=True)
            if found := differences(arguments.program, folder, seed):
                failures += 1
                print(f"seed {seed}: {'; '.join(found[:4])}", flush=True)
    print(f"{len(seeds) - failures} of {len(seeds)} scenarios agree with the model")
    sys.exit(failures > 0)


if __name__ == "__main__":
    main()
