"""A class says which values of its metrics win."""

import pytest
import seedbed

FILTER = """
    class Mine(seedbed.Node):
        discarded = seedbed.Counter("forged messages that the filter has caught")
        caught = seedbed.Counter(better="higher")
        delay_ms = seedbed.Number(better="lower")

        def on_start(self, cx, log):
            self.discarded.add()
            self.caught.add()
            self.delay_ms.set(1)
"""
COMPARISON = """
    sweep = [{ name = "nodes", key = "cluster.nodes", values = [2, 3] }]
    comparison = [{ axis = "nodes", metric = ["discarded", "caught", "delay_ms"] }]
"""


def test_the_declaration_decides_and_not_the_name(folder):
    folder.protocol(FILTER, COMPARISON)
    folder.run()
    assert [row["better"] for row in folder.rows("out/comparisons.csv")] == ["", "higher", "lower"]


def test_an_unknown_direction_is_refused():
    with pytest.raises(ValueError, match='"lower", "higher" or None'):
        seedbed.Samples(better="less")
