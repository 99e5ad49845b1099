"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_a_short_task_overtakes_a_long_one_only_for_a_while() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    long = mine.key(cx, policy.Task(submitted=0.0, estimate=10.0))
    assert mine.key(cx, policy.Task(submitted=1.0, estimate=1.0)) < long
    assert mine.key(cx, policy.Task(submitted=100.0, estimate=1.0)) > long


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
