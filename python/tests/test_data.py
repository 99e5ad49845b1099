"""The files that a protocol reads belong to its experiment."""

import shutil

import seedbed

READER = """
import pathlib
FIRST = int(open("data/first.txt").read())
class Mine(seedbed.Node):
    x = seedbed.Number()
    def on_start(self, cx, log):
        path = pathlib.Path(__file__).parent / "data/second.bin"
        self.x.set(FIRST + path.read_bytes()[0] if path.exists() else 0)
        pathlib.Path("scratch.txt").write_text(str(cx.me))
        pathlib.Path("scratch.txt").read_text()
"""


def test_results_keep_their_data_and_never_mix_two_versions(folder):
    folder.protocol(READER)
    folder.write("data/first.txt", "1000")
    (folder.path / "data/second.bin").write_bytes(b"\xff")
    assert [line.partition(":")[0] for line in folder.run().inputs] == ["data/first.txt", "data/second.bin"]
    folder.run("--seeds", 3)

    (folder.path / "data/second.bin").write_bytes(b"\xfe")
    assert "data file data/second.bin" in folder.seedbed("run", "mine.toml", "--out", "out", "--seeds", 4, code=2)
    folder.run("--seeds", "3..4", out="changed")
    assert "data file data/second.bin" in folder.seedbed("merge", "out", "changed", "--out", "mixed", code=2)

    shutil.rmtree("data")
    folder.seedbed("merge", "out", "--out", "merged")
    folder.seedbed("run", "./merged/scenario.toml", "--jobs", 1, "--out", "again")
    assert [run["x"] for run in folder.rows("again/runs.csv")] == ["1255"] * 3
    assert seedbed.load("again").inputs == seedbed.load("out").inputs

    next(folder.path.glob("again/files/*/first.txt")).write_text("7")
    assert "has changed" in folder.seedbed("run", "again/scenario.toml", code=2)


def test_the_output_of_runs_is_no_input(folder):
    source = """
    import os, pathlib
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            pathlib.Path("own.new").write_text("1")
            os.replace("own.new", "own.txt")
            open("own.txt").read()
            open("value.txt").read()
            os.system("echo more >> value.txt")
    """
    folder.protocol(source)
    folder.write("value.txt", "1")
    results = folder.run()
    assert results.inputs == []
    (warning,) = results.warnings
    assert "'value.txt' has changed during a run" in warning


def test_a_file_that_only_later_runs_read_gives_a_warning(folder):
    folder.protocol("import os\nos.path.exists('new.txt') and open('new.txt').read()\nclass Mine(seedbed.Node): pass")
    folder.run("--seeds", 1)
    folder.write("new.txt", "1")
    assert "has read the data file new.txt" in folder.seedbed("run", "mine.toml", "--out", "out")


def test_what_results_do_not_keep_gives_a_warning(folder):
    folder.protocol("import os\nopen('.env').read()\nos.listdir()\nclass Mine(seedbed.Node): pass")
    folder.write(".env", "SECRET=1")
    hidden, listed = folder.run().warnings
    assert "no copy of the data file .env" in hidden
    assert "mine.py:4 lists a folder" in listed
    assert list(folder.path.glob("out/**/.env")) == []


def test_results_warn_of_a_file_that_only_later_runs_read(folder):
    folder.protocol(READER)
    folder.write("data/first.txt", "1000")
    folder.run()
    (folder.path / "data/second.bin").write_bytes(b"\xff")
    assert any("mix two experiments" in warning for warning in folder.run("--seeds", 4).warnings)
