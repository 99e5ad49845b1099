"""`reuse` notices each change of the code and the data that runs depend on."""

import json
import py_compile

import seedbed

SOURCE = """
import helper, library
class Mine(seedbed.Node):
    x = seedbed.Number()
    def on_start(self, cx, log):
        self.x.set(1 + helper.TENS + library.HUNDREDS + int(open("thousands.txt").read()))
"""


def update(folder, *arguments, scenario="mine.toml"):
    """Returns the first line that the command prints about reuse, and the number of runs that it has made."""
    printed = folder.seedbed("run", scenario, "--jobs", 1, "--no-report", "--out", "out", "--reuse", "out", *arguments)
    assert "warning" not in printed
    line = next(line for line in printed.splitlines() if line.startswith("reused"))
    return line, json.loads((folder.path / "out/run.json").read_text())["runs"]


def test_a_class_its_modules_and_its_data_make_runs_again(folder, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(folder.path / "elsewhere"))
    monkeypatch.syspath_prepend(folder.path / "elsewhere")
    folder.protocol(SOURCE)
    folder.write("helper.py", "TENS = 10")
    folder.write("elsewhere/library.py", "HUNDREDS = 100")
    py_compile.compile("elsewhere/library.py")
    folder.write("thousands.txt", "1000")
    update(folder)
    assert update(folder, "--set", "title=Other") == ("reused 2 of 2 runs from out", 0)
    for name, old, new, x in [
        ("mine.py", "(1 +", "(2 +", 1112),
        ("helper.py", "10", "20", 1122),
        ("elsewhere/library.py", "100", "200 ", 1222),
        ("thousands.txt", "1", "2", 2222),
    ]:
        folder.write(name, (folder.path / name).read_text().replace(old, new))
        line, runs = update(folder)
        assert runs == 2 and name in line, line
        assert [run["x"] for run in folder.rows("out/runs.csv")] == [str(x)] * 2
    assert update(folder, "--seeds", 3)[1] == 1
    again = seedbed.run("mine.toml", seeds=3, out="again", reuse="out", report=False)
    assert again.inputs == seedbed.load("out").inputs
    assert json.loads((folder.path / "again/run.json").read_text())["runs"] == 0


def test_code_that_reads_the_environment_always_runs(folder):
    folder.protocol("import os\nX = os.environ.get('X')\nclass Mine(seedbed.Node):\n    def on_start(self, cx, log): pass")
    update(folder)
    line, runs = update(folder)
    assert runs == 2 and "mentions `environ`" in line, line
