"""Tests for pytest. A failure of the scenario tells the command that repeats the run."""

from pathlib import Path

import seedbed
from my_policy import MyPolicy
from seedbed import policy


def test_a_full_node_gets_no_new_chunk_but_keeps_its_own() -> None:
    mine = policy.create(MyPolicy)
    cx = policy.Context(seed=0)
    servers = [policy.Server(id=0, used=1_000_000), policy.Server(id=1)]
    assert mine.place(cx, policy.Chunk(copies=1), servers, servers) == [1]
    assert mine.place(cx, policy.Chunk(copies=1, holders=[0]), servers, servers) == [0]


def test_the_checks_of_the_scenario_hold() -> None:
    seedbed.check(Path(__file__).with_name("my_policy.toml"), quick=True)
