"""Texts that a spreadsheet could take for formulas come back from a result folder as they were."""

import json

import seedbed

LABELS = ["=1+1", "'=1+1", "'a", "@b", "-2"]
CASES = [{"label": label, "set": {"network": {"latency": f"{ms}ms"}}} for ms, label in enumerate(LABELS, 1)]
SCENARIO = {"protocol": "raft", "run": {"duration": "2s", "seeds": 1}, "sweep": [{"name": "site", "cases": CASES}]}


def assert_original_labels(results):
    for table in ["runs", "summary"]:
        assert list(dict.fromkeys(row["site"] for row in results.rows(table))) == LABELS
        assert list(results.table(table).site.unique()) == LABELS


def test_labels_lose_their_guards(folder):
    results = seedbed.run(SCENARIO, out="out")
    assert "0,'=1+1," in (results.folder / "runs.csv").read_text()
    assert_original_labels(results)


def test_an_earlier_folder_keeps_its_apostrophes_also_after_a_new_report(folder):
    out = seedbed.run(SCENARIO, out="out").folder
    (out / "run.json").write_text(json.dumps({"results": 6}))
    for table in out.glob("*.csv"):
        table.write_text(table.read_text().replace(",'", ","))
    assert_original_labels(seedbed.load(out))
    folder.seedbed("report", out)
    assert "0,'=1+1," in (out / "summary.csv").read_text()
    assert_original_labels(seedbed.load(out))
