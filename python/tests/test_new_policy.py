"""What `seedbed new --policy` writes works as it is."""

import runpy
import sys

import pytest
import seedbed


@pytest.mark.parametrize(
    "kind", ["node", "queue", "workflow", "batch", "trust", "eviction", "placement", "chunker", "peer", "reconcile", "timeout"]
)
def test_a_new_policy_passes_its_tests_and_differs_from_each_baseline(folder, monkeypatch, kind):
    folder.seedbed("new", "--policy", kind, "my-rule")
    monkeypatch.syspath_prepend(folder.path / "my-rule")
    # The results of the scenario's test serve for the comparison, too.
    results = []
    monkeypatch.setattr(
        seedbed, "check", lambda file, quick: results.append(seedbed.run(file, quick=quick, jobs=1, report=False))
    )
    written = runpy.run_path("my-rule/test_my_rule.py")
    del sys.modules["my_rule"]
    for name, test in written.items():
        if name.startswith("test_"):
            test()
    [result] = results
    assert result.holds
    assert [row for row in result.rows("about") if row["key"] == "warning"] == []
    baselines = {run["policy"] for run in result.rows("runs")} - {"my_rule.py:MyRule"}
    assert baselines and {row["baseline"] for row in result.rows("differences") if float(row["difference"])} == baselines
    assert any(row["difference_low"] for row in result.rows("differences")), "the seed must matter"
