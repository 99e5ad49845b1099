"""A Python class takes Maelstrom's workloads and checks."""

import pathlib
import re

import seedbed

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/simulate/maelstrom-workloads.md"
SCENARIO = """
protocol = "growing.py:GrowingSet"
run = { duration = "10s", heal = "15s", seeds = 3 }
maelstrom = { workload = "g-set", rate = 20, nemesis = ["partition"], nemesis_interval = "1s" }
"""


def test_the_set_of_the_manual_survives_partitions_and_no_crashes(tmp_path):
    (tmp_path / "growing.py").write_text(re.search(r"```python\n(.*?)```", PAGE.read_text(), re.DOTALL)[1])
    (tmp_path / "set.toml").write_text(SCENARIO)
    runs = seedbed.run(tmp_path / "set.toml", out=tmp_path / "partitions").runs
    assert list(runs["verdict"]) == ["holds"] * 3
    assert (runs["stable_latency_ms.max"] > 500).all()
    runs = seedbed.run(tmp_path / "set.toml", set={"maelstrom.nemesis": ["kill"]}, out=tmp_path / "crashes").runs
    assert runs["violated"].str.contains("nothing-lost").any()
