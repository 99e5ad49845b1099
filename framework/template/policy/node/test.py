"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_a_fast_worker_is_worth_a_short_wait() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    slow = policy.Worker(id=1, run_time=4.0)
    fast = policy.Worker(id=2, run_time=1.0, backlog=2.0)
    assert mine.choose(cx, policy.Task(), [slow, fast]).id == fast.id


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
