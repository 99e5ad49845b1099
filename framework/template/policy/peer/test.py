"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_a_peer_that_has_not_answered_waits_for_its_turn() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    silent = policy.Peer(id=1, since_chosen=1.0)
    stale = policy.Peer(id=2, since_synced=5.0)
    assert mine.choose(cx, policy.Round(), [silent, stale]) == stale.id


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
