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
FEW_TASKS = """
protocol = "tasks"
cluster.nodes = 3
run = { duration = "3s", seeds = 1 }
params = { validation = "none", heartbeat = "1s", silence = "3s" }
workload = { kind = "constant", every = "200ms", start = "2s", to = "hub", command.work = "100ms" }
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


INPUT = ["Task {", "Worker {"]
FAILURES = {
    "return 1 / 0": ["ZeroDivisionError", ".py:6", *INPUT],
    "return True": ["expected one of the workers", "not True", ".py:6", *INPUT],
    "return 99": ["illegal answer", "99", ".py:6", *INPUT],
    "time.sleep(1)": ["time.sleep", ".py:6", *INPUT],
    # Only the digest at the end of the run looks at these two states.
    "self.rest = (it for it in workers)": ["`self.rest` of `Mine` cannot be copied"],
    "self.search = 'next'": ["`search` has changed"],
}


def test_a_failure_names_the_line_and_the_input(folder):
    names = []
    for number, line in enumerate(FAILURES):
        write(folder, f"{CHOOSE}if task.id == 0: return workers[0]\n    if task.id == 2: {line}\n    return workers[-1]")
        (folder.path / "mine.py").rename(f"mine{number}.py")
        names.append(f"mine{number}.py:Mine")
    folder.write("mine.toml", f"{FEW_TASKS}sweep = [{{ key = 'policy.node', values = {names} }}]")
    results = folder.run("--no-report", code=1)
    for violation, words in zip(results.rows("violations"), FAILURES.values(), strict=True):
        assert violation["check"] == "no-panic"
        assert all(word in violation["message"] for word in words), violation["message"]


def test_a_hunt_warns_only_of_a_policy_that_no_run_has_asked(folder):
    def warns(scenario):
        write(folder, f"{CHOOSE}return workers[0]", f"{scenario}hunt.params = false")
        return "never asked" in folder.seedbed("hunt", "mine.toml", "--runs", 10, "--jobs", 1)

    # About half of these runs have a task.
    assert not warns(FEW_TASKS.replace('"constant", every = "200ms"', '"poisson", every = "2s"'))
    assert warns(FEW_TASKS.partition("workload")[0])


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
    results = folder.run("--seeds", 2, "--no-report")
    assert results.rows("violations") == []
    assert not any("generator" in warning for warning in results.warnings)
    assert len({run["drawn"] for run in results.rows("runs")}) == 2


def test_a_cached_draw_stays_in_its_run_and_an_own_seed_holds_in_its_call(folder):
    folder.write("tasks.toml", FEW_TASKS)
    folder.script("""
        import functools, random, numpy
        @functools.cache
        def noise():
            return random.random()
        class Mine(seedbed.policy.NodePolicy):
            cached = seedbed.Number()
            seeded = seedbed.Number()
            @functools.cached_property
            def constant(self):
                numpy.random.seed(7)
                return numpy.random.random()
            def choose(self, cx, task, workers):
                self.cached.set(noise())
                self.seeded.set(self.constant)
                return workers[0]
        runs = seedbed.run("tasks.toml", set={"policy.node": Mine}, seeds=3, jobs=1, report=False).rows("runs")
        assert len({run["cached"] for run in runs}) == 3
        assert len({run["seeded"] for run in runs}) == 1
    """)


def test_shared_state_is_an_error_and_a_misspelt_hook_gives_a_warning(folder):
    write(folder, f"seen = []\ndef on_results(self): pass\n{CHOOSE}self.seen.append(task.id); return workers[0]", FEW_TASKS)
    warnings = "\n".join(folder.run("--no-report", code=2).warnings)
    assert "the class attribute `Mine.seen`" in warnings
    assert "did you mean `on_result`" in warnings


def test_the_metrics_of_a_policy_are_empty_if_its_hub_loses_the_log(folder):
    body = f'lost = seedbed.Counter("choices")\n{CHOOSE}self.lost.add(1); return workers[0]'
    write(folder, body, FEW_TASKS)
    whole = folder.run("--no-report", out="whole").runs.iloc[0]
    assert whole["lost"] == whole["submitted"] > 0
    erased = 'fault=[{ kind = "crash", target = "hub", at = "2500ms", lasts = "100ms", disk = "everything" }]'
    results = folder.run("--no-report", "--set", erased, "--set", "run.duration=6s", code=1)
    assert results.runs["lost"].isna().all() and results.runs["records_lost"].notna().all()
    assert any("the metrics of their policies have no value" in warning for warning in results.warnings)


def test_placement_may_not_change_its_state(folder):
    body = """
        def __init__(self):
            self.placed = [random.Random(7).random()]
        def place(self, cx, chunk, candidates, nodes):
            self.placed.append(chunk.id)
            return candidates[: chunk.copies]
    """
    write(folder, body, FILES, "placement")
    results = folder.run("--no-report", code=1)
    assert "placement is stateless" in results.rows("violations")[0]["message"]
    assert not any("generator" in warning for warning in results.warnings)


def test_the_end_hook_of_a_placement_policy_runs_and_names_its_line(folder):
    body = """
        def place(self, cx, chunk, candidates, nodes):
            return candidates[: chunk.copies]
        def on_end(self, cx):
            1 / 0
    """
    write(folder, body, FILES, "placement")
    (violation,) = folder.run("--no-report", code=1).rows("violations")
    assert "ZeroDivisionError" in violation["message"] and "mine.py:7" in violation["message"]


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
        results = seedbed.run(scenario, set={"policy.params.node.step": 3}, jobs=1, report=False)
        assert results.rows("violations") == []
        assert [(run["policy"], run["step"]) for run in results.rows("runs")] == [("random", ""), ("Mine", "3")]
    """)
