"""A test for pytest. A failure tells its story, and the command that replays it."""

import seedbed
from my_algorithm import MyAlgorithm


def test_all_checks_hold_under_random_faults() -> None:
    seedbed.property_test(MyAlgorithm)
