"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_the_answer_of_a_newcomer_needs_a_second_one() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    newcomer = policy.Worker(id=1)
    assert mine.draw(cx, policy.Task(), policy.Votes(), newcomer) == policy.Replicate(2)
    votes = policy.Votes(answers=[policy.Answer(id=1, workers=[newcomer])], replicas=2)
    assert mine.verdict(cx, policy.Task(), votes) == policy.Need(1)


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
