"""Tests for pytest. A failure tells the command that repeats the run."""

from pathlib import Path

import seedbed

SCENARIO = Path(__file__).with_name("MODULE.toml")


def test_the_checks_hold_with_the_faults_of_the_scenario() -> None:
    seedbed.check(SCENARIO, seeds=5)


def test_a_hunt_with_further_faults_finds_nothing() -> None:
    seedbed.hunt(SCENARIO, set={"pull": True}, runs=100)
