"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_a_large_object_leaves_before_an_older_small_one() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    mine.insert(cx, policy.Item(key=1, size=10))
    mine.insert(cx, policy.Item(key=2, size=90))
    assert mine.evict(cx, policy.Item(key=3, size=10), policy.Usage(capacity=100)) == 2


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
