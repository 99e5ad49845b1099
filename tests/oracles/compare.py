"""Compares each built-in policy of the scheduler with its model in models.py. Needs NumPy.

    python tests/oracles/compare.py target/debug/seedbed --workers 10 1000
    python tests/oracles/compare.py target/debug/seedbed --dax Inspiral_1000.xml

Jobs last about a day, so that neither messages nor the rounding of estimates to seconds decide anything.
Their starts may differ by 30 s. Workers have 1 to 4 cores and speeds from 0.5 to 4, and jobs have four sizes.
`.ci/run oracles` runs the comparison with 10 and 70 workers. The models share no code with Seedbed.

What must agree:

- The worker and start of each job, under both bindings: `least-loaded`, `shortest-queue`, `locality`, `best-fit`,
  `spread`, `districloud`, `round-robin`; `fifo`, `first-fit`, `sjf`, `edf`, `priority`, `fair`, `easy`.
- The worker and start of each job: `min-min`, `max-min`, `sufferage`, `conservative`.
- The start of each parallel job, in a model with one pool of cores: `fifo`, `easy`, `conservative`.
- The load, identity and cores of the chosen workers, within four standard deviations of the probability of each
  worker at each choice, under both bindings: `random`, `power-of-d`.
- The makespan, to one part in 10,000, under both bindings: `heft`, `cpop`, `peft`, `dynamic-list`. Each core is a
  processor of the model. A worker starts its planned tasks on whichever core is free, which can beat the plan, so
  the model follows its plan in the same way.

With `--dax FILE`, it plans a workflow of Pegasus with HEFT on 64, 128 and 256 cores, and compares the makespan with
that of the plan itself.

Other tests cover the rest:

- `compare_data.py` follows the data of tasks. Here, ties go to the lowest number; `scenarios/tests` covers random ones.
- `core/tasks/src/dag/tests` has the published schedules of HEFT, CPOP and PEFT.
- `systems/tasks/tests/statistics` compares waiting times with the M/M/c queue.
- `core/tasks/src/trust/tests` compares the trust policies with their formulas, as `jobs_formula` and
  `error_formula` do in each run.
- The queue policy `districloud` has only example cases, in `core/tasks/src/hub/builtin/window.rs`.
"""

import argparse
import csv
import graphlib
import math
import random
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

import models
from models import GIB, Job, Worker

DAY = 86_400
START = 20
AGING = DAY / 4
INTERVAL = DAY / 2
# Cores, GiB, speed, Mbit/s.
UNEQUAL = [(1, 4, 2.0, 1000), (2, 4, 0.5, 100), (4, 16, 1.0, 1000), (1, 2, 4.0, 400)]
EQUAL = [(4, 16, 1.0, 1000)]
# A start may differ by so many seconds.
TOLERANCE = 30


def workers_of(kinds, count):
    return [
        Worker(1 + at, cores, ram * GIB, speed, rate * 1e6 / 8)
        for at in range(count)
        for cores, ram, speed, rate in [kinds[at % len(kinds)]]
    ]


def draw_jobs(count, workers, sizes):
    """They arrive so fast that the cluster fills up, and a queue forms."""
    dice, jobs, time = random.Random(workers), [], 0
    for line in range(2, count + 2):
        work = round(dice.uniform(0.1, 1.9) * DAY, 3)
        cores, ram = dice.choice(sizes)
        estimate, deadline = (round(work * dice.uniform(1.1, 3), 3) for _ in range(2))
        jobs.append(
            Job(f"line-{line}", time, work, cores, ram * GIB, estimate, f"u{dice.randrange(3)}", dice.randrange(4), deadline)
        )
        time = round(time + 0.01 + dice.expovariate(2.4 * workers / DAY), 3)
    return jobs


def write_jobs(folder, jobs, spans=False):
    columns = ["arrival", "work", "cores", "ram", "estimate", "user", "priority", "deadline"]
    rows = [",".join(str(getattr(job, column)) for column in columns) for job in jobs]
    (folder / "jobs.csv").write_text("\n".join([",".join(columns).replace("work", "duration"), *rows, ""]))
    return f'kind = "trace"\nfile = "jobs.csv"\ncommand = {{ jobs = "jobs.csv", spans = {str(spans).lower()} }}'


def write_dax(path, width):
    dice, lines = random.Random(width), []
    for layer in range(3):
        inputs = [[(layer - 1, it) for it in dice.sample(range(width), 2)] if layer else [] for _ in range(width)]
        for at, needs in enumerate(inputs):
            files = [(layer, at, "output"), *((*it, "input") for it in needs)]
            uses = [
                f'<uses file="f{a}-{b}" link="{link}" size="{random.Random(a * width + b).randrange(10**9)}"/>'
                for a, b, link in files
            ]
            lines.append(f'<job id="j{layer}-{at}" name="n" runtime="{dice.uniform(10, 200):.3f}">{"".join(uses)}</job>')
    path.write_text('<adag name="drawn">\n' + "\n".join(lines) + "\n</adag>\n")


def read_dax(path):
    """The jobs in topological order. A file has one writer."""
    root = ElementTree.parse(path).getroot()
    jobs = {it.get("id"): Job(it.get("id"), 0, float(it.get("runtime"))) for it in root.findall("{*}job")}
    uses = [(jobs[it.get("id")], use) for it in root.findall("{*}job") for use in it.findall("{*}uses")]
    writers = {use.get("file"): job for job, use in uses if use.get("link") == "output"}
    for child in root.findall("{*}child"):
        jobs[child.get("ref")].needs = {jobs[parent.get("ref")]: 0 for parent in child}
    for job, use in uses:
        if use.get("link") == "input" and (writer := writers.get(use.get("file"))):
            job.needs[writer] = job.needs.get(writer, 0) + int(use.get("size"))
        elif use.get("link") == "input":
            job.input += int(use.get("size"))
    for position, job in enumerate(jobs.values()):
        job.position = position
    return list(graphlib.TopologicalSorter({job: job.needs for job in jobs.values()}).static_order())


class Comparison:
    def __init__(self, seedbed, folder):
        self.seedbed, self.folder, self.failures = seedbed, folder, 0

    def run(self, kinds, count, workload, settings):
        """The row of each task in the raw table `attempts`, by its name, in seconds from the first submission."""
        kinds = ", ".join(f'{{ cores = {c}, ram = "{r}GiB", speed = {s}, rate = "{b}Mbit/s" }}' for c, r, s, b in kinds)
        (self.folder / "case.toml").write_text(f"""
protocol = "scheduler"
run = {{ duration = "300d", end_when = "all-done" }}
cluster.nodes = {count + 1}
network.latency = "1us"
params.validation = "none"
params.ties = "lowest"
params.heartbeat = "1d"
params.silence = "10d"
params.patience = "300d"
params.worker = [{kinds}]
{settings}
[workload]
start = "{START}s"
to = "0"
{workload}
""")
        shutil.rmtree(self.folder / "raw", ignore_errors=True)
        command = [self.seedbed, "replay", "case.toml", "--seed", "0", "--raw", "raw"]
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        tasks, attempts = (
            list(csv.DictReader((self.folder / f"raw/{name}.csv").read_text().splitlines())) for name in ("tasks", "attempts")
        )
        names = {row["task"]: row["name"] for row in tasks}
        first = min(int(row["submitted_ns"]) for row in tasks)
        return {
            names[row["task"]]: (int(row["node"]), *((int(row[it]) - first) / 1e9 for it in ("from_ns", "to_ns")))
            for row in attempts
        }

    def report(self, case, holds, figure):
        self.failures += not holds
        print(f"{'ok' if holds else 'DIFFERS':8}{case:48}{figure}", flush=True)

    def same_schedule(self, case, jobs, ran, names_workers=True):
        equal = sum(
            abs(ran[it.name][1] - it.start) < TOLERANCE and (ran[it.name][0] == it.worker.id or not names_workers) for it in jobs
        )
        waited = sum(job.start > job.arrival + TOLERANCE for job in jobs)
        self.report(case, equal == len(jobs) and waited > 0, f"{equal} of {len(jobs)} jobs as in the model; {waited} have waited")

    def jobs(self, count):
        sizes = [(1, 1), (1, 1), (1, 3), (2, 2), (4, 6)]
        fresh = lambda: (draw_jobs(2 * count + 60, count, sizes), workers_of(UNEQUAL, count))  # noqa: E731
        workload = write_jobs(self.folder, fresh()[0])
        nodes = [
            "least-loaded",
            "shortest-queue",
            "locality",
            "best-fit",
            "spread",
            "districloud",
            "round-robin",
            "random",
            "power-of-d",
        ]
        cases = [(node, "fifo") for node in nodes] + [
            ("least-loaded", it) for it in ("first-fit", "sjf", "edf", "priority", "fair", "easy")
        ]
        for binding in ("late", "push"):
            for node, queue in cases:
                settings = f'params.binding = "{binding}"\npolicy = {{ node = "{node}", queue = "{queue}" }}'
                ran = self.run(UNEQUAL, count, workload, settings + f'\nparams.aging = "{AGING}s"' * (queue == "priority"))
                jobs, workers = fresh()
                draws = Draws(ran, 1 + (node == "power-of-d")) if node in ("random", "power-of-d") else None
                models.TaskByTask(workers, draws or models.node_policy(node), queue, binding, AGING).run(jobs)
                self.same_schedule(f"{count} workers, {binding}, {node}, {queue}", jobs, ran)
                if draws:
                    self.report(
                        "    the distribution of its choices",
                        draws.deviation() < 4,
                        f"{draws.deviation():.1f} standard deviations",
                    )
        for name in ("min-min", "max-min", "sufferage"):
            jobs, workers = fresh()
            models.Heuristic(workers, name, INTERVAL).run(jobs)
            for binding in ("late", "push"):
                settings = f'params.binding = "{binding}"\npolicy = {{ batch = "{name}", params.batch.interval = "{INTERVAL}s" }}'
                self.same_schedule(f"{count} workers, {binding}, {name}", jobs, self.run(UNEQUAL, count, workload, settings))

        jobs, workers = fresh()
        jobs = jobs[: count * 11 // 10 + 60]
        models.Conservative(workers).run(jobs)
        ran = self.run(UNEQUAL, count, write_jobs(self.folder, jobs), 'policy.batch = "conservative"')
        self.same_schedule(f"{count} workers, conservative", jobs, ran)

    def parallel_jobs(self, count):
        """Jobs span equal workers, which the model sees as one."""
        for name in ("fifo", "easy", "conservative"):
            jobs = draw_jobs(80, 4, [(1, 0), (3, 0), (count // 2, 0), (count, 0), (3 * count, 0)])
            pool = [Worker(1, 4 * count, 1, 1.0, 1.0)]
            in_order = models.TaskByTask(pool, lambda job, workers: workers[0], name, "late", AGING)
            (models.Conservative(pool) if name == "conservative" else in_order).run(jobs)
            settings = f'policy.{"batch" if name == "conservative" else "queue"} = "{name}"'
            ran = self.run(EQUAL, count, write_jobs(self.folder, jobs, spans=True), settings)
            self.same_schedule(f"{count} workers, parallel jobs, {name}", jobs, ran, names_workers=False)

    def workflow(self, path, kinds, count, names, bindings, against_paper=False):
        workload = f'kind = "constant"\nevery = "1s"\ncount = 1\ncommand.workflow = {{ shape = "file", file = "{path}" }}'
        for name in names:
            for binding in bindings:
                jobs, workers = read_dax(path), workers_of(kinds, count)
                if name == "dynamic-list":
                    speed, rate = (sum(getattr(it, key) for it in workers) / count for key in ("speed", "rate"))
                    for job, rank in models.upward_ranks(jobs, lambda job, speed=speed: job.work / speed, 1 / rate).items():
                        job.key = (-rank,)
                    models.TaskByTask(workers, models.node_policy(name), "first-fit", binding, AGING).run(jobs)
                    planned = expected = max(job.end for job in jobs)
                else:
                    planned = models.plan(name, jobs, workers)
                    expected = planned if against_paper else models.follow(jobs)
                ran = self.run(kinds, count, workload, f'params.binding = "{binding}"\npolicy.workflow = "{name}"')
                makespan = max(end for _, _, end in ran.values())
                holds = math.isclose(makespan, expected, rel_tol=1e-4)
                self.report(
                    f"{count} workers, {binding}, {name}",
                    holds,
                    f"makespan {makespan:.2f} s, model {expected:.2f} s, on paper {planned:.2f} s",
                )


class Draws:
    """Follows the choices of a run, and compares them with the least loaded of so many uniform draws."""

    def __init__(self, ran, draws):
        self.ran, self.draws = ran, draws
        self.excess, self.variance = [0, 0, 0], [0, 0, 0]

    def __call__(self, job, workers):
        ranked = sorted(workers, key=Worker.load)
        chances = [
            ((len(ranked) - at) ** self.draws - (len(ranked) - at - 1) ** self.draws) / len(ranked) ** self.draws
            for at in range(len(ranked))
        ]
        [chosen] = [worker for worker in workers if worker.id == self.ran[job.name][0]]
        for at, feature in enumerate([Worker.load, lambda worker: worker.id, lambda worker: worker.cores]):
            values = [feature(worker) for worker in ranked]
            mean = sum(chance * value for chance, value in zip(chances, values, strict=True))
            self.excess[at] += feature(chosen) - mean
            self.variance[at] += sum(chance * (value - mean) ** 2 for chance, value in zip(chances, values, strict=True))
        return chosen

    def deviation(self):
        return max(abs(excess) / math.sqrt(variance) for excess, variance in zip(self.excess, self.variance, strict=True))


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seedbed", type=Path)
    parser.add_argument("--workers", type=int, nargs="*", default=[])
    parser.add_argument("--dax", type=Path, help="plan this workflow with HEFT on 64, 128 and 256 cores")
    arguments = parser.parse_args()
    if not arguments.workers and not arguments.dax:
        parser.error("give --workers or --dax")
    with tempfile.TemporaryDirectory() as folder:
        comparison = Comparison(arguments.seedbed.resolve(), Path(folder))
        for count in arguments.workers:
            comparison.jobs(count)
            comparison.parallel_jobs(count)
            write_dax(Path(folder, "drawn.xml"), count + 30)
            comparison.workflow(
                Path(folder, "drawn.xml"), UNEQUAL, count, ["heft", "cpop", "peft", "dynamic-list"], ["late", "push"]
            )
        for count in (8, 16, 32) if arguments.dax else ():
            comparison.workflow(arguments.dax.resolve(), [(8, 64, 1.0, 1000)], count, ["heft"], ["late"], against_paper=True)
    sys.exit(comparison.failures > 0)


if __name__ == "__main__":
    main()
