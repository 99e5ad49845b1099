"""The end of a run: `run.end_when`, the end hook of policies, and the limit on the time of a step."""

import pytest
from pytest import approx

# Ten tasks of 25 s, at 10 s, 20 s, ... 100 s, on four workers. The last one ends at 125 s.
TASKS = """
protocol = "scheduler"
run = { duration = "1h", seeds = 1, end_when = "all-done" }
cluster.nodes = 5
network.latency = "1us"
params.validation = "none"
workload = { kind = "constant", every = "10s", count = 10, command.work = "25s" }
"""


def sets(*values):
    return [word for value in values for word in ("--set", value)]


@pytest.fixture
def tasks(folder):
    folder.write("mine.toml", TASKS)
    return folder


def test_a_run_ends_with_its_last_task(tasks):
    results = tasks.run("--no-report")
    assert not results.warnings
    assert (results.runs.validated[0], results.runs.utilisation[0]) == approx((10, 250 / (4 * 125)), abs=1e-5)


def test_idle_gaps_and_late_commands_do_not_end_a_run(tasks):
    late = 'command=[{ at = "200s", to = 0, what = "Summary" }]'
    results = tasks.run("--no-report", *sets("workload.command.work=1s", late))
    assert not results.warnings
    assert (results.runs.validated[0], results.runs.utilisation[0]) == approx((10, 10 / (4 * 200)), abs=1e-5)


def test_healing_follows_the_early_end(tasks):
    check = 'check=[{ eventually = "all-validated" }]'
    results = tasks.run("--no-report", *sets("run.heal=75s", check))
    assert results.runs.utilisation[0] == approx(250 / (4 * 200), abs=1e-5)


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ("run.duration=110s", "`all-done` did not hold"),
        ("run.duration=50s", "clients were not done"),
        ('fault=[{ kind = "crash", target = "0", at = "110s" }]', "`all-done` did not hold"),
        ('fault=[{ kind = "crash", target = "1", at = "200s" }]', "not due before `run.end_when`"),
    ],
)
def test_an_end_that_is_not_as_asked_gives_a_warning(tasks, change, words):
    assert words in tasks.seedbed("run", "mine.toml", "--no-report", *sets(change))


def test_a_warm_up_that_outlasts_the_tasks_gives_a_warning(tasks):
    assert "nothing was measured" in tasks.seedbed("run", "mine.toml", "--no-report", *sets("run.warmup=200s"))


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (sets("run.end_when=all-don"), "did you mean `all-done`"),
        (["--engine", "real"], "cannot end a run early"),
        (sets("run.step_limit=1ms"), "out of range"),
    ],
)
def test_what_cannot_work_is_refused(tasks, arguments, words):
    assert words in tasks.seedbed("run", "mine.toml", *arguments, code=2)


def test_a_protocol_in_python_ends_by_its_own_condition(folder):
    source = """
    class Mine(seedbed.Node):
        counted = seedbed.Condition("all nodes have ticked three times", lambda view: all(node.count >= 3 for node in view))
        ticks = seedbed.Counter("timers")
        def on_start(self, cx, log):
            self.count = 0
            cx.set("tick", 1)
        def on_timer(self, cx, timer):
            self.count += 1
            self.ticks.add()
            cx.set("tick", 1)
    """
    folder.protocol(source, 'run.end_when = "counted"', duration="1h")
    assert list(folder.run("--no-report").runs.ticks) == [9, 9]


def test_the_file_of_a_hunt_keeps_the_keys(tasks):
    tasks.seedbed(
        "hunt",
        "mine.toml",
        "--runs",
        10,
        "--first",
        "--no-shrink",
        "--out",
        "found",
        *sets("params.durable=false", "run.step_limit=20s"),
        code=1,
    )
    text = next((tasks.path / "found").rglob("*.toml")).read_text()
    assert 'end_when = "all-done"' in text and 'step_limit = "20s"' in text


def test_no_check_overwrites_what_a_policy_has_saved(tasks):
    source = """
    import pathlib, random
    from seedbed.policy import NodePolicy

    class Saves(NodePolicy):
        def __init__(self):
            self.seen = 0

        def choose(self, cx, task, workers):
            # A seeded generator makes the runner try another seed.
            return random.Random(cx.dice.below(1 << 30)).choice(workers)

        def on_finished(self, cx, task, ending):
            self.seen += 1
            pathlib.Path("learned.txt").write_text(f"{self.seen} at {cx.dice.below(1 << 30)}")
    """
    tasks.write("saves.py", source)
    # The checks repeat only the first 16,384 events. With so many heartbeats, those end before the last task.
    longer = sets("policy.node=saves.py:Saves", "params.heartbeat=20ms")
    tasks.run("--no-report", *longer)
    saved = (tasks.path / "learned.txt").read_text()
    tasks.seedbed("replay", "mine.toml", "--seed", 0, *longer)
    assert saved.startswith("10 ") and saved == (tasks.path / "learned.txt").read_text()


def test_the_end_hook_runs_once_with_the_state_of_the_most_advanced_hub(tasks):
    source = """
    import seedbed
    from seedbed.policy import NodePolicy

    class Reports(NodePolicy):
        finished = seedbed.Number("tasks")

        def __init__(self):
            self.seen = 0

        def choose(self, cx, task, workers):
            return workers[0]

        def on_finished(self, cx, task, ending):
            self.seen += 1

        def on_end(self, cx):
            self.finished.set(self.seen)
            with open("ends.txt", "a") as file:
                print(self.seen, file=file)
    """
    tasks.write("reports.py", source)
    # Two of five hubs lag behind.
    paused = 'fault=[{ kind = "pause", target = "0+4", at = "1s" }]'
    hubs = sets("policy.node=reports.py:Reports", "params.replicas=5", "cluster.nodes=9", "workload.to=1", paused)
    assert tasks.run("--no-report", *hubs).runs.finished[0] == 10
    tasks.seedbed("hunt", "mine.toml", "--runs", 3, "--out", "found", *hubs)
    assert (tasks.path / "ends.txt").read_text() == "10\n"
    lost = sets("policy.node=reports.py:Reports", 'fault=[{ kind = "crash", target = "0", at = "50s" }]', "run.duration=60s")
    assert "`on_end` was not called" in tasks.seedbed("run", "mine.toml", "--no-report", *lost)


def test_the_limit_of_a_step_is_a_setting(tasks):
    source = """
    from seedbed.policy import NodePolicy

    class Loops(NodePolicy):
        def choose(self, cx, task, workers):
            while True: pass
    """
    tasks.write("loops.py", source)
    printed = tasks.seedbed("run", "mine.toml", "--no-report", *sets("policy.node=loops.py:Loops", "run.step_limit=1s"), code=1)
    assert "within the `run.step_limit` of 1 s in loops.py:5" in printed
