"""Batch policies: the class `Batch`, its refusals, and the examples."""

import math
import random
import runpy
import shutil
import tracemalloc
from concurrent.futures import ThreadPoolExecutor

import numpy
import pytest
import seedbed
from conftest import REPOSITORY
from seedbed.policy import Batch, Context, Placement, Task, Worker, create

EXAMPLES = REPOSITORY / "examples/policies"
BAG = """
protocol = "tasks"
cluster.nodes = 4
network.latency = "1ms"
run = { duration = "10min", end_when = "all-done", seeds = 1 }
params = { validation = "none", worker = [{ cores = 2 }] }
workload = { kind = "constant", every = "1s", start = "20s", count = 1, to = "hub", command = { tasks = 8, work = "10s" } }
"""


def run(file="mine.toml", **options):
    return seedbed.run(file, jobs=1, report=False, progress=False, **options)


def small_batch():
    tasks = [Task(id=7, estimate=6), Task(id=8, estimate=4, cores=2, ram=100), Task(id=9, tags=["gpu"])]
    return Batch(tasks, [Worker(id=1), Worker(id=2, cores=2, speed=2, ram=1000, price=3)])


def test_times_and_room_follow_the_decisions():
    batch = small_batch()
    assert [batch.run_time(0, worker) for worker in range(2)] == [6, 3]
    assert [batch.fits(task, 1) for task in range(3)] == [True, True, False]
    assert batch.wait_time(1, 0) == batch.completion_time(1, 0) == math.inf
    assert batch.has_room(1, 1) and not batch.spans(1) and not batch.may_share(1, 1)

    batch.start(1, numpy.int64(1))
    assert (batch.free_cores(1), batch.free_ram(1), batch.has_room(0, 1)) == (0, 900, False)
    assert (batch.wait_time(0, 1), batch.completion_time(0, 1)) == (2, 5)
    batch.assign(0, 1)
    assert batch.placements == [
        Placement(task=1, worker=1, parts=[(1, 2)], starts=True),
        Placement(task=0, worker=1, parts=[(1, 1)], starts=False),
    ]

    assert batch.wakes_after is None
    batch.wake("500ms")
    batch.wake(2)
    assert batch.wakes_after == 0.5


def test_tasks_and_workers_are_sequences():
    batch = small_batch()
    assert [task.id for task in batch.tasks] == [7, 8, 9]
    assert [task.id for task in batch.tasks[::-2]] == [9, 7]
    assert [task.id for task in reversed(batch.tasks)] == [9, 8, 7]
    assert batch.workers[-1].price == 3 and batch.workers[0] in batch.workers
    assert batch.tasks.index(max(batch.tasks, key=lambda task: task.cores)) == 1
    assert sorted(random.sample(batch.tasks, 3)) == list(batch.tasks)
    assert not Batch([], []).tasks


def test_a_record_is_built_only_when_it_is_read():
    batch = Batch([Task()] * 5000, [Worker()] * 5000)
    tracemalloc.start()
    try:
        batch.wake(len(batch.tasks) + len(batch.workers) + batch.tasks[0].work)
        _, for_one = tracemalloc.get_traced_memory()
        list(batch.tasks)
        _, for_all = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert for_one < for_all / 100


@pytest.mark.parametrize(
    ("call", "error", "words"),
    [
        ("batch.assign(3, 0)", IndexError, "no task 3.* from 0 to 2"),
        ("batch.fits(0, -1)", IndexError, "no worker -1"),
        ("batch.running(1 << 70)", IndexError, "no worker 118"),
        ("batch.tasks[-4]", IndexError, "no task -4"),
        ("batch.workers[2]", IndexError, "no worker 2"),
        ("batch.run_time(float('nan'), 0)", TypeError, "whole number, not nan"),
        ("batch.spans(True)", TypeError, "whole number, not True"),
        ("batch.assign(batch.tasks[0], 0)", TypeError, r"enumerate\(batch.tasks\)"),
        ("batch.start(0, batch.workers[0])", TypeError, r"enumerate\(batch.workers\)"),
        ("batch.assign(0, 0); batch.start(0, 1)", ValueError, "task 0 is already assigned"),
        ("batch.assign(2, 0)", ValueError, "task 2 does not fit worker 0"),
        ("batch.start(0, 1); batch.start(1, 1)", ValueError, "worker 1 has no room"),
        ("batch.start(1, {0: 1, 1: 1})", ValueError, "cannot span"),
        ("batch.start(1, [])", ValueError, "add up to its cores"),
        ("batch.start(1, [(1, -2)])", ValueError, "whole number from 1, not -2"),
        ("batch.start(1, [0, 1])", TypeError, r"\(worker, cores\)"),
        ("batch.start(1, iter(lambda: (1, 1), None))", ValueError, "cannot span"),
        ("batch.wake(0)", ValueError, "positive, not 0"),
        ("batch.wake(-1.5)", ValueError, "positive, not -1.5"),
        ("batch.wake(float('nan'))", ValueError, "not a valid duration"),
        ("batch.wake(float('inf'))", ValueError, "not a valid duration"),
        ("Batch([], [Worker(speed=0)])", ValueError, "speed of a worker must be positive"),
        ("ThreadPoolExecutor().submit(batch.assign, 0, 0).result()", RuntimeError, "only on the thread"),
    ],
)
def test_wrong_use_raises_an_exception(call, error, words):
    with pytest.raises(error, match=words):
        exec(call, {"batch": small_batch(), "Batch": Batch, "Worker": Worker, "ThreadPoolExecutor": ThreadPoolExecutor})


FAILURES = {
    "batch.assign(0, 3)": ["IndexError", "no worker 3", ".py:5"],
    "return {0: 0}": ["expected None", "not {0: 0}", ".py:5"],
    "batch.wake(1); kept.pop().fits(0, 0) if kept else kept.append(batch)": ["only in the call of `schedule`", ".py:5"],
    "batch.wake(1); kept.pop()[0] if kept else kept.append(batch.tasks)": ["only in the call of `schedule`", ".py:5"],
    "self.batch = batch": ["`self.batch` of `Mine` cannot be copied"],
}


@pytest.mark.filterwarnings("ignore::UserWarning")
def test_a_failure_in_a_run_names_the_line(folder):
    head = "import seedbed.policy\nkept = []\nclass Mine(seedbed.policy.BatchPolicy):\n    def schedule(self, cx, batch):\n"
    for number, line in enumerate(FAILURES):
        folder.write(f"mine{number}.py", f"{head}        {line}")
    names = [f"mine{number}.py:Mine" for number in range(len(FAILURES))]
    folder.write("mine.toml", f"{BAG}sweep = [{{ key = 'policy.batch', values = {names} }}]")
    for violation, words in zip(run().rows("violations"), FAILURES.values(), strict=True):
        assert violation["check"] == "no-panic"
        assert all(word in violation["message"] for word in words), violation["message"]


def test_a_job_starts_on_several_workers_and_a_policy_sees_it_run(folder):
    source = """
        from seedbed import Number, policy
        class Mine(policy.BatchPolicy):
            cores = Number()
            remaining_s = Number()
            def schedule(self, cx, batch):
                if copies := [copy for worker in range(3) for copy in batch.running(worker)]:
                    self.cores.set(sum(copy.cores for copy in copies))
                    self.remaining_s.set(copies[0].remaining)
                elif batch.spans(0) and all(batch.may_share(0, worker) for worker in range(3)):
                    batch.start(0, {2: 2, 0: 2, 1: 1})
                    batch.wake(4)
    """
    folder.write("mine.py", source)
    folder.write("jobs.swf", "".join(f"{job} 0 0 10 5 -1 -1 5 10 -1 1 1 1 1 1 1 -1 -1\n" for job in (1, 2)))
    workload = 'workload = { kind = "trace", file = "jobs.swf", start = "20s", to = "hub", command.jobs = "jobs.swf" }'
    folder.write("mine.toml", f'policy.batch = "mine.py:Mine"\n{BAG.partition("workload")[0]}{workload}')
    (row,) = run().rows("runs")
    measured = [float(row[name]) for name in ("cores", "remaining_s", "makespan_s")]
    assert measured == pytest.approx([5, 6, 20], abs=0.1)


def test_the_response_ratio_orders_as_a_dynamic_queue_does(folder):
    source = """
        from seedbed import policy
        class Mine(policy.QueuePolicy):
            is_dynamic = True
            def key(self, cx, task):
                return (task.submitted - cx.now) / task.estimate
    """
    folder.write("mine.py", source)
    shutil.copy(EXAMPLES / "response_ratio.py", ".")
    folder.write("mine.toml", BAG)
    work = {"distribution": "uniform", "from": "1s", "to": "20s"}
    busy = {"params.worker": [{"cores": 1}], "workload.count": 60, "workload.command": {"work": work}}

    def response(out, **keys):
        (row,) = run(out=out, set=busy | keys).rows("runs")
        return float(row["response_s.mean"])

    exact = response("queue", **{"policy.queue": "mine.py:Mine"})
    keys = {"policy.batch": "response_ratio.py:ResponseRatio", "policy.params.batch.horizon": "0s"}
    assert response("batch", **keys) == pytest.approx(exact, rel=1e-3)
    assert response("fifo") > 1.1 * exact


def test_the_genetic_algorithm_finds_the_optimum_that_max_min_misses():
    """Graham's worst case for two workers: the longest task first takes 7 s, and 3 + 3 beside 2 + 2 + 2 take 6 s."""
    assert len((EXAMPLES / "genetic.py").read_text().splitlines()) <= 50
    genetic = create(runpy.run_path(EXAMPLES / "genetic.py")["Genetic"], generations=10)
    tasks = [Task(estimate=time) for time in (3, 3, 2, 2, 2)]
    batch = Batch([*tasks, Task(tags=["gpu"])], [Worker(), Worker()])
    genetic.schedule(Context(), batch)
    assert [batch.wait_time(0, worker) for worker in range(2)] == [6, 6]


def test_the_genetic_algorithm_beats_min_min_in_its_scenario(folder):
    results = run(EXAMPLES / "genetic.toml", quick=True, out="out")
    assert results.holds and results.warnings == []
    makespans = {}
    for row in results.rows("runs"):
        makespans.setdefault(row["policy"], []).append(float(row["makespan_s"]))
    assert all(ours < theirs for ours, theirs in zip(makespans["genetic.py:Genetic"], makespans["min-min"], strict=True))


@pytest.mark.parametrize("name", ["sparrow", "delay"])
def test_a_published_policy_is_short_with_its_scenario(name):
    assert sum(len((EXAMPLES / f"{name}.{ending}").read_text().splitlines()) for ending in ("py", "toml")) <= 45


def test_batch_sampling_takes_the_shortest_lines_for_each_job():
    sampling = create(runpy.run_path(EXAMPLES / "sparrow.py")["BatchSampling"])
    tasks = [Task(id=number, job=job) for number, job in enumerate([0, 0, 2, 2])]
    batch = Batch(tasks, [Worker(id=number, copies=copies) for number, copies in enumerate([5, 0, 3, 1])])
    sampling.schedule(Context(), batch)
    assert [placement.worker for placement in batch.placements] == [1, 3, 1, 3]


def test_batch_sampling_gives_the_ratio_of_sparrow(folder):
    """Ousterhout et al., SOSP 2013, figure 3, at a load of 0.8: the median job takes 1.92 times as long as under an omniscient
    scheduler. The paper has 10,000 workers. With 500 workers and 400 jobs, the ratio varies by a tenth between seeds.
    """
    medians = {}
    for rule in ("batch", "omniscient"):
        results = run(EXAMPLES / "sparrow.toml", seeds=1, set={"rule": rule}, out=rule)
        assert results.holds and results.warnings == []
        (row,) = results.rows("runs")
        medians[rule] = float(row["job_response_s.p50"])
    assert medians["batch"] / medians["omniscient"] == pytest.approx(1.92, rel=0.15)


def test_delay_scheduling_reaches_the_locality_of_its_analysis(folder):
    """Zaharia et al., EuroSys 2010: with M nodes, R replicas and N tasks in a job, the locality L needs
    -(M / R) ln((1 - L) N / (1 + (1 - L) N)) skips. For 100, 3 and 20, that is 23 for 95 %, and 60 for 99 %.
    """
    results = run(EXAMPLES / "delay.toml", seeds=1, out="out")
    assert results.holds and results.warnings == []
    shares = {int(row["skips"]): float(row["local_share"]) for row in results.rows("runs")}
    assert shares[0] < 0.5
    assert shares[23] == pytest.approx(0.95, abs=0.02)
    assert shares[60] == pytest.approx(0.99, abs=0.01)
