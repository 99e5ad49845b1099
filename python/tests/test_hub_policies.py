"""Policies of the hub: copies of built-in ones give the same metrics, and those of the manual survive failovers."""

import re

import pytest
import seedbed
from conftest import REPOSITORY

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")  # the tests read them from the results

# Small checkpoints and crashes send each policy through snapshots, replays and failovers.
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


def metrics_by_policy(folder, kind, names):
    """For each policy, the metrics of its runs."""
    folder.write("mine.toml", f'{SCENARIO}\n[[sweep]]\nname = "policy"\nkey = "policy.{kind}"\nvalues = {names}')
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
    page = (REPOSITORY / f"docs/policies/{kind}.md").read_text()
    folder.write("mine.py", re.search(r"```python\n(.*?)```", page, re.DOTALL)[1])

    original, copied, other = metrics_by_policy(folder, kind, [built_in, copy, "mine.py:Mine"])
    assert copied == original
    assert [run["utilisation"] for run in other] != [run["utilisation"] for run in original]
    assert all(float(run["validated"]) >= 10 for run in original + other)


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
    results = run(seeds=1, set={"run.duration": "5s", "params.candidates": 2})
    assert results.rows("violations") == []
    for advice in ["is_dynamic", "nine decimals", "params.candidates"]:
        assert advice in " ".join(results.warnings)
