"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_a_side_gives_what_the_other_lacks() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    first = mine.reconcile(cx, policy.Turn(entries=[10, 20]))
    assert mine.reconcile(cx, policy.Turn(number=1, message=first.message, entries=[10, 20, 30])).give == [30]


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
