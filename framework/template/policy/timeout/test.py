"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_a_lower_node_campaigns_first() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    first, second = (mine.timeout(cx, policy.ElectionTimer(me=node, voters=5)) for node in (0, 1))
    assert max(first) < min(second)


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
