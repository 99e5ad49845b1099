"""`seedbed.run`, `load`, `check` and `hunt`."""

import shlex
import subprocess
from concurrent.futures import ThreadPoolExecutor
from random import random

import nbclient
import nbformat
import pytest
import seedbed
from conftest import EXAMPLES, REPOSITORY

SMALL = {"cluster.nodes": 3, "run": {"duration": "1s", "seeds": 3}}


class InFile(seedbed.Node):
    """A class that other processes can import."""

    drawn = seedbed.Samples("a random number")
    fanout = 2

    def on_start(self, cx, log):
        self.drawn.add(random())


def test_a_dict_compares_classes_with_a_built_in_protocol(folder):
    factor = 1000

    class InCell(seedbed.Node):
        class Params:
            offset: int = 0

        drawn = seedbed.Samples("a random number")

        def on_start(self, cx, log):
            self.drawn.add(factor * random() + self.params.offset)

    results = seedbed.run(SMALL, protocol=[InFile, InCell, "raft"], set={"params.InCell.offset": 5}, seeds=range(2, 4))
    assert results.holds and list(results.runs["protocol"]) == ["InFile", "InFile", "InCell", "InCell", "raft", "raft"]
    samples = results.samples.query("metric == 'drawn'")
    in_file, in_cell = (list(samples[samples["protocol"] == name]["value"]) for name in ("InFile", "InCell"))
    assert len(set(in_file)) == 6 and in_cell == pytest.approx([factor * value + 5 for value in in_file])
    assert set(results.summary["protocol"]) == {"InFile", "InCell", "raft"}
    assert seedbed.load(results.folder).runs.equals(results.runs)


def test_thinned_samples_have_weights(tmp_path):
    (tmp_path / "runs.csv").write_text("point,seed,x.n,x.mean\n0,0,10,5\n")
    rows = "".join(f"0,0,x,{value},false\n" for value in (1, 3, 7, 9))
    (tmp_path / "samples.csv").write_text(f"point,seed,metric,value,censored\n{rows}0,0,x,2,true\n")
    with pytest.warns(UserWarning, match="only thinned values of `x`"):
        assert len(seedbed.load(tmp_path).samples) == 5
    (tmp_path / "thinned.csv").write_text("point,seed,metric,censored,values,step,mean,sd\n0,0,x,false,9,4,5,2.7\n")
    assert list(seedbed.load(tmp_path).samples["weight"]) == [1, 4, 3, 1, 1]


def test_a_built_in_scenario_runs_by_its_name_and_shows_its_charts(folder):
    results = seedbed.run("quickstart", quick=True, set={"protocol": "raft", "title": "<b>1</b>"}, out="out")
    page = results._repr_html_()
    assert results.charts and page.count("<img") == len(results.charts) and "<th>failover (s)</th>" in page and "[" in page
    assert "one-leader-per-term: held" in repr(results)


def test_calls_that_overlap_get_their_own_results(folder):
    def run(seed):
        return seedbed.run({"protocol": "bully", "run.duration": "10ms"}, seeds=range(seed, seed + 1), jobs=1)

    seeds = [0, 1, 2, 2]
    with ThreadPoolExecutor(len(seeds)) as pool:
        results = list(pool.map(run, seeds))
    assert [int(it.rows("runs")[0]["seed"]) for it in results] == seeds
    assert len({it.folder for it in results}) == len(seeds)


def test_labels_stay_text(folder):
    cases = [{"label": label, "set": {"cluster.nodes": 1}} for label in ("None", "<i>")]
    results = seedbed.run({**SMALL, "protocol": InFile, "sweep": [{"name": "way", "cases": cases}]}, seeds=1)
    assert list(results.runs["way"]) == ["None", "<i>"] and "<td>&lt;i&gt;</td>" in results._repr_html_()


def test_wrong_input_raises_the_words_of_the_command(folder):
    with pytest.raises(seedbed.SeedbedError, match="did you mean `duration`"):
        seedbed.run({"protocol": "raft", "run.durration": "1s"})
    with pytest.raises(seedbed.SeedbedError, match="nowhere"):
        seedbed.check("nowhere.toml")
    with pytest.raises(seedbed.SeedbedError, match="not a result folder"):
        seedbed.load(REPOSITORY)


def repeat(failure):
    command = next(line for line in str(failure.value).splitlines() if " replay " in line)
    repeated = subprocess.run(shlex.split(command), capture_output=True, text=True, cwd="/")
    assert repeated.returncode == 1, repeated.stderr
    return repeated.stdout


def test_check_fails_with_the_command_that_repeats_the_run(folder):
    class Unlucky(seedbed.Node):
        def on_start(self, cx, log):
            assert cx.dice.below(4) > 0, "a zero"

    seedbed.check(SMALL, protocol=InFile)
    with pytest.raises(AssertionError, match=r"of 10 runs violate a check\n✗ no-panic: seed") as failure:
        seedbed.check(SMALL, protocol=[InFile, Unlucky], seeds=5)
    assert 'assert cx.dice.below(4) > 0, "a zero"' in repeat(failure)


def test_hunt_fails_with_the_shrunk_scenario(folder):
    class Amnesiac(seedbed.Node):
        remembers = seedbed.Check("a node remembers that it has lived")

        def on_start(self, cx, log):
            self.remembers.require(log or cx.life == 0)

    seedbed.hunt(EXAMPLES / "election.toml", set={"params.waits_for_disk": True}, runs=100)
    with pytest.raises(AssertionError, match="crash") as failure:
        seedbed.hunt(SMALL, protocol=Amnesiac, runs=100)
    assert "✗ remembers" in repeat(failure)


def test_shared_state_is_a_warning_of_python(folder):
    class Sharing(seedbed.Node):
        seen = []

        def on_start(self, cx, log):
            self.seen.append(cx.me)

    with pytest.raises(seedbed.SeedbedError, match="the class attribute `Sharing.seen`"):
        seedbed.run(SMALL, protocol=Sharing)


def test_the_argument_protocol_replaces_the_cases_that_set_one(folder):
    cases = [{"label": name, "set": {"protocol": name}} for name in ("raft", "bully")]
    results = seedbed.run({**SMALL, "sweep": [{"name": "way", "cases": cases}]}, protocol=InFile, seeds=1)
    assert list(results.runs["way"]) == ["InFile"]


def test_a_check_for_one_protocol_applies_to_its_class(folder):
    folder.protocol("class Mine(seedbed.Node): pass", 'check = [{ protocol = ["mine.py:Mine"], metric = "sent > 0" }]')
    with pytest.raises(AssertionError, match="sent"):
        seedbed.check("mine.toml", protocol=f"{folder.path}/mine.py:Mine")


def test_a_constant_that_the_caller_has_changed_is_refused(folder, monkeypatch):
    monkeypatch.setattr(InFile, "fanout", 3)
    with pytest.raises(seedbed.SeedbedError, match="`InFile.fanout` differs from what"):
        seedbed.check(SMALL, protocol=InFile, seeds=1)


def test_the_notebook_of_the_tutorial_shows_tables_and_charts(folder):
    notebook = nbformat.read(REPOSITORY / "docs/tutorial/python.ipynb", as_version=4)
    nbclient.execute(notebook, cwd=str(folder.path))
    outputs = [output for cell in notebook.cells for output in cell.get("outputs", [])]
    pages = [output["data"]["text/html"] for output in outputs if "text/html" in output.get("data", {})]
    assert any("<table>" in page and "<img" in page for page in pages) and any("dataframe" in page for page in pages)
    said = "".join(output.get("text", "") for output in outputs)
    assert "✗ never-forgets" in said and "Warning" not in said
