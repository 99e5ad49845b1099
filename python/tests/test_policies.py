"""Policies in Python: their loading, their guards, their failures, and the commands that copy them."""

import textwrap

import pytest

TASKS = """
protocol = "tasks"
cluster.nodes = 6
run = { duration = "8s", seeds = 1 }
params = { replicas = 3, validation = "none", log.checkpoint = "4KiB", heartbeat = "1s", silence = "3s" }
workload = { kind = "poisson", every = "100ms", start = "2s", to = "hub", command.work = "100ms" }
"""
CRASHES = 'fault = [{ kind = "crash", target = "hub", every = "4s", lasts = "1s" }]\n'
FILES = """
protocol = "files"
cluster.nodes = 4
run = { duration = "4s", seeds = 1 }
workload = { kind = "poisson", every = "200ms", start = "1s", command.sizes = ["100kB"] }
"""
CHOOSE = "def choose(self, cx, task, workers):\n    "


def write(folder, body, scenario=TASKS, kind="node"):
    """The body of the class begins at line 4."""
    head = f"import random, time\nimport seedbed.policy\nclass Mine(seedbed.policy.{kind.title()}Policy):\n"
    folder.write("mine.py", head + textwrap.indent(textwrap.dedent(body).lstrip("\n"), "    "))
    folder.write("mine.toml", f'policy.{kind} = "mine.py:Mine"\n{scenario}')


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("return 1 / 0", ["ZeroDivisionError", "mine.py:5"]),
        ("return True", ["expected one of the workers", "not True", "mine.py:5"]),
        ("return 99", ["illegal answer", "99", "mine.py:5"]),
        ("time.sleep(1)", ["time.sleep", "mine.py:5"]),
        ("self.rest = (it for it in workers); return workers[0]", ["`self.rest` of `Mine` cannot be copied"]),
    ],
)
def test_a_failure_names_the_line_and_the_input(folder, line, words):
    write(folder, CHOOSE + line)
    (violation,) = folder.run(code=1).rows("violations")
    assert violation["check"] == "no-panic"
    assert all(word in violation["message"] for word in [*words, "Task {", "Worker {"]), violation["message"]


@pytest.mark.parametrize(
    ("body", "words"),
    [
        ("pass", "needs the method `choose(self, cx, task, workers)`"),
        ("def choose(self, task, workers, cx): pass", "expected `def choose(self, cx, task, workers)`"),
        (f"search = 'best'\n{CHOOSE}pass", "`Mine.search` must be one of"),
        (f"took_s = seedbed.Stopwatch()\n{CHOOSE}pass", "cannot have the Stopwatch"),
        (f"class Params:\n    def validate(self): raise ValueError('too odd')\n{CHOOSE}pass", "too odd"),
    ],
)
def test_a_wrong_class_is_refused(folder, body, words):
    write(folder, body)
    assert words in folder.seedbed("run", "mine.toml", code=2)


def test_check_reads_the_parameters_and_runs_no_code(folder):
    write(folder, f"open('ran', 'w')\nclass Params:\n    alpha: float = 0.5\n{CHOOSE}pass")
    folder.seedbed("check", "mine.toml", "--set", "policy.params.node.alpha=0.1")
    assert "alpha" in folder.seedbed("check", "mine.toml", "--set", "policy.params.node.alpha=much", code=2)
    assert not (folder.path / "ran").exists()


def test_hubs_agree_on_clocks_and_generators_through_crashes(folder):
    body = """
        class Params:
            noise: seedbed.RandomNumber = 1
        drawn = seedbed.Number()
        def __init__(self):
            import numpy
            self.numpy = numpy
            self.noise = self.params.noise
            self.generators = [random.Random(), numpy.random.default_rng()]
            self.sum = 0
        def choose(self, cx, task, workers):
            assert time.monotonic() == cx.now >= task.submitted
            draw = self.numpy.random.beta(1, 1)
            self.drawn.set(draw)
            self.sum += draw + cx.dice.draw(self.noise) + sum(it.random() for it in self.generators)
            return random.choice(workers)
    """
    write(folder, body, TASKS + CRASHES)
    results = folder.run("--seeds", 2)
    assert results.rows("violations") == []
    assert not any("generator" in warning for warning in results.warnings)
    assert len({run["drawn"] for run in results.rows("runs")}) == 2


def test_shared_state_and_misspelt_hooks_give_warnings(folder):
    write(folder, f"seen = []\ndef on_results(self): pass\n{CHOOSE}self.seen.append(task.id); return workers[0]")
    warnings = "\n".join(folder.run().warnings)
    assert "the class attribute `Mine.seen`" in warnings
    assert "did you mean `on_result`" in warnings


def test_placement_may_not_change_its_state(folder):
    body = """
        def __init__(self):
            self.placed = []
        def place(self, cx, chunk, candidates, nodes):
            self.placed.append(chunk.id)
            return candidates[: chunk.copies]
    """
    write(folder, body, FILES, "placement")
    assert "placement is stateless" in folder.run(code=1).rows("violations")[0]["message"]


def test_a_hunt_finds_a_bug_that_needs_a_fault_and_its_file_repeats_it(folder):
    body = """
        def __init__(self):
            self.known = set()
        def on_worker_joined(self, cx, worker):
            assert worker.id not in self.known
            self.known.add(worker.id)
        def choose(self, cx, task, workers):
            return workers[0]
    """
    write(folder, body, TASKS.replace("replicas = 3", "replicas = 1").replace('every = "100ms"', 'every = "1s"'))
    assert "mine.py:7" in folder.seedbed("hunt", "mine.toml", "--first", "--runs", 100, "--jobs", 1, "--out", "found", code=1)
    (found,) = (folder.path / "found").rglob("*.toml")
    assert "mine.py:7" in folder.seedbed("replay", found, "--seed", 0, code=1)


def test_a_class_from_a_notebook_is_swept_beside_a_built_in_policy(folder):
    folder.write("tasks.toml", TASKS + CRASHES)
    folder.script("""
        import collections, tomllib
        class Mine(seedbed.policy.NodePolicy):
            class Params:
                step: int = 1
            step = seedbed.Number()
            def __init__(self):
                self.given = collections.defaultdict(lambda: self.params.step)
            def choose(self, cx, task, workers):
                worker = min(workers, key=lambda it: self.given[it.id])
                self.given[worker.id] += 1
                self.step.set(self.params.step)
                return worker
        scenario = tomllib.load(open("tasks.toml", "rb"))
        scenario["sweep"] = [{"name": "policy", "key": "policy.node", "values": ["random", Mine]}]
        results = seedbed.run(scenario, set={"policy.params.node.step": 3}, jobs=1)
        assert results.rows("violations") == []
        assert [(run["policy"], run["step"]) for run in results.rows("runs")] == [("random", ""), ("Mine", "3")]
    """)
