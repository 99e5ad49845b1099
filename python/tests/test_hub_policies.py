"""Policies of the hub: copies of built-in ones give the same metrics, and those of the manual survive failovers."""

import re

import pytest
import seedbed
from conftest import REPOSITORY
from seedbed import policy

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")  # the tests read them from the results

# Small checkpoints and crashes send each policy through snapshots, replays and failovers.
# A custom trust policy replaces `policy.trust`, but keeps `validation`. Another value there moves the checkpoints of the copy.
SCENARIO = """
protocol = "tasks"
cluster.nodes = 9
run = { duration = "16s", seeds = 2 }
network.latency = { distribution = "uniform", from = "1ms", to = "5ms" }
fault = [
    { kind = "crash", target = "hub", every = "6s", lasts = "2s" },
    { kind = "crash", target = "5", at = "4s", lasts = "1s" },
]

[params]
replicas = 3
validation = "credibility"
log.checkpoint = "4KiB"
heartbeat = "1s"
silence = "3s"
worker = [{ cores = 4 }, { cores = 3, speed = 2.0 }, { cores = 2, speed = 0.5 }]
saboteur = [{ kind = "colluding", rate = 0.5, share = 0.2 }]

[workload]
kind = "poisson"
every = "1s"
start = "3s"
to = "hub"

[workload.command]
users = 2
cores_to = 2
work = { distribution = "exponential", mean = "400ms" }
workflow = { shape = "layers", layers = 2, width = 3, data = "10MB" }
"""


def run(**options):
    return seedbed.run("mine.toml", jobs=1, report=False, progress=False, **options)


def example_of_the_manual(kind):
    page = (REPOSITORY / f"docs/policies/{kind}.md").read_text()
    return re.search(r"```python\n(.*?)```", page, re.DOTALL)[1]


def metrics_by_policy(folder, kind, names, scenario=SCENARIO):
    """For each policy, the metrics of its runs."""
    folder.write("mine.toml", f'{scenario}\n[[sweep]]\nname = "policy"\nkey = "policy.{kind}"\nvalues = {names}')
    results = run()
    assert results.rows("violations") == []
    metrics = {}
    for row in results.rows("runs"):
        # A formula is not measured, and only built-in trust policies have one.
        del row["point"], row["digest"], row["error_formula"]
        metrics.setdefault(row.pop("policy"), []).append(row)
    return list(metrics.values())


@pytest.mark.parametrize(
    ("kind", "built_in", "copy"),
    [
        ("node", "least-loaded", "least_loaded.py:LeastLoaded"),
        ("queue", "easy", "easy.py:Easy"),
        ("workflow", "heft", "heft.py:Heft"),
        ("trust", "credibility", "credibility.py:Credibility"),
    ],
)
def test_a_copy_gives_the_metrics_of_the_built_in_policy_and_the_example_of_the_manual_others(folder, kind, built_in, copy):
    file = copy.partition(":")[0]
    folder.write(file, (REPOSITORY / "examples/policies" / file).read_text())
    folder.write("mine.py", example_of_the_manual(kind))

    original, copied, other = metrics_by_policy(folder, kind, [built_in, copy, "mine.py:Mine"])
    assert copied == original
    assert [run["utilisation"] for run in other] != [run["utilisation"] for run in original]
    assert all(float(run["validated"]) >= 10 for run in original + other)


@pytest.mark.parametrize("workload", ["workflows", "single tasks"])
def test_a_copy_of_min_min_gives_the_same_metrics_and_the_example_of_the_manual_others(folder, workload):
    folder.write("min_min.py", (REPOSITORY / "examples/policies/min_min.py").read_text())
    folder.write("mine.py", example_of_the_manual("batch"))
    # The state of the copy has another size, which would move checkpoints. So hubs recover from their logs alone.
    scenario = SCENARIO.replace('log.checkpoint = "4KiB"', "")
    if workload == "single tasks":
        scenario = scenario.partition("workflow =")[0].replace('every = "1s"', 'every = "200ms"')
    original, copied, other = metrics_by_policy(folder, "batch", ["min-min", "min_min.py:MinMin", "mine.py:Mine"], scenario)
    assert copied == original != other
    assert all(float(run["validated"]) >= 10 for run in original)


def test_a_batch_policy_keeps_its_state_through_snapshots_and_saves_it_once_at_the_end(folder):
    source = """
        from seedbed import Number, policy
        class Mine(policy.BatchPolicy):
            ends = Number()
            def __init__(self):
                self.validated = 0
            def schedule(self, cx, batch):
                for task in range(len(batch.tasks)):
                    if fitting := [worker for worker in range(len(batch.workers)) if batch.fits(task, worker)]:
                        batch.assign(task, cx.random.choice(fitting))
            def on_finished(self, cx, task, ending):
                self.validated += ending == "validated"
            def on_end(self, cx):
                self.ends.set(self.validated)
                with open("learned.txt", "a") as self.file:
                    print(self.validated, file=self.file)
    """
    folder.write("mine.py", source)
    (runs,) = metrics_by_policy(folder, "batch", ["mine.py:Mine"])
    assert [run["ends"] for run in runs] == [run["validated"] for run in runs]
    assert (folder.path / "learned.txt").read_text().split() == [run["validated"] for run in runs]


def test_a_workflow_knows_where_a_task_fits():
    cores = [policy.Worker(id=1), *[policy.Worker(id=2, cores=2)] * 2]
    workflow = policy.Workflow([policy.Task(cores=2)], [], cores)
    assert list(workflow.cores) == cores
    assert [workflow.fits(0, core) for core in range(3)] == [False, True, True]
    with pytest.raises(IndexError, match="no core 3"):
        workflow.fits(0, 3)


def test_a_decision_counts_once_on_all_hubs(folder):
    source = """
        from seedbed import Counter, policy
        class Mine(policy.QueuePolicy):
            ends = Counter()
            def key(self, cx, task):
                return task.work
            def on_finished(self, cx, task, ending):
                self.ends.add(int(ending == "validated"))
    """
    folder.write("mine.py", source)
    (runs,) = metrics_by_policy(folder, "queue", ["mine.py:Mine"])
    assert [run["ends"] for run in runs] == [run["validated"] for run in runs]


def test_hubs_that_diverge_are_a_violation(folder):
    source = """
        from seedbed import Counter, policy
        class Mine(policy.QueuePolicy):
            def key(self, cx, task):
                return id(self)
    """
    folder.write("mine.py", source)
    folder.write("mine.toml", f'policy.queue = "mine.py:Mine"\n{SCENARIO}')
    violations = run(seeds=1, set={"run.duration": "5s"}).rows("violations")
    assert any(row["check"] == "the-hub-is-sound" and "differ" in row["message"] for row in violations)


def test_a_policy_that_decides_nothing_is_reported(folder):
    folder.write("heft.py", (REPOSITORY / "examples/policies/heft.py").read_text())
    independent_tasks = SCENARIO.partition("workflow =")[0]
    folder.write("mine.toml", f'policy.workflow = "heft.py:Heft"\n{independent_tasks}')
    assert any("never asked" in warning for warning in run(seeds=1, set={"run.duration": "5s"}).warnings)


def test_likely_mistakes_are_reported_and_a_tiny_wait_is_legal(folder):
    source = """
        from seedbed import policy
        class Mine(policy.QueuePolicy, policy.NodePolicy):
            def key(self, cx, task):
                return cx.now * 1e-12
            def choose(self, cx, task, workers):
                return workers[0] if cx.now > task.submitted else policy.Wait(1e-16)
    """
    folder.write("mine.py", source)
    folder.write("mine.toml", f'policy = {{ queue = "mine.py:Mine", node = "mine.py:Mine" }}\n{SCENARIO}')
    results = run(seeds=1, set={"run.duration": "5s"})
    assert results.rows("violations") == []
    for advice in ["is_dynamic", "nine decimals"]:
        assert advice in " ".join(results.warnings)
