"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_short_tasks_run_beside_a_long_one() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    tasks = [policy.Task(id=0, work=1.0), policy.Task(id=1, work=1.0), policy.Task(id=2, work=2.0)]
    workflow = policy.Workflow(tasks=tasks, edges=[], cores=[policy.Worker(id=1), policy.Worker(id=2)])
    assert mine.plan(cx, workflow).makespan() == 2.0


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
