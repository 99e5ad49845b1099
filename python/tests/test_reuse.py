"""`reuse` notices each change of the code and the data that runs depend on, and a result folder repeats alone.

`REUSE_EDITS=500 pytest python/tests/test_reuse.py -k drawn` tries 500 drawn edits, and `REUSE_SEED` draws others.
"""

import json
import os
import pickle
import py_compile
import random
import shutil
import sqlite3
import zipfile
from contextlib import closing
from pathlib import Path

import pytest
import seedbed

SOURCE = """
import helper, library
class Mine(seedbed.Node):
    x = seedbed.Number()
    def on_start(self, cx, log):
        self.x.set(1 + helper.TENS + library.HUNDREDS + int(open("thousands.txt").read()))
"""


def update(folder, *arguments, may_warn=False):
    """Returns the first line that the command prints about reuse, and the number of runs that it has made."""
    printed = folder.seedbed("run", "mine.toml", "--jobs", 1, "--no-report", "--out", "out", "--reuse", "out", *arguments)
    assert may_warn or "warning" not in printed, printed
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
    assert update(folder, "--set", "title=Other") == ("reused 2 of 2 runs from out (1 repeated as a check)", 0)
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


def write(name, text):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(str(text))


def link(name, target):
    Path(name).unlink(missing_ok=True)
    Path(name).symlink_to(target)


def switch(name, value):
    if value == 2:
        write(name, "")
    else:
        Path(name).unlink(missing_ok=True)


def pickled_model(value):
    write("model.py", f"class Model:\n    def value(self): return {value}")
    Path("model.pkl").write_bytes(b"cmodel\nModel\n)R" + pickle.STOP)


def linked_file(value):
    write(f"version{value}.txt", value)
    link("current.txt", f"version{value}.txt")


def linked_folder(value):
    write(f"release{value}/value.txt", value)
    link("released", f"release{value}")


def archive(value):
    with zipfile.ZipFile("modules.zip", "w") as file:
        file.writestr("zipped.py", f"W = {value}")


def newer_file(value):
    for name, seconds in [("first.txt", 1500), ("second.txt", 1000 * value)]:
        write(name, "")
        os.utime(name, (seconds, seconds))


def variable(value):
    write(f"set{value}/w.txt", value)
    os.environ["SEEDBED_TEST_DATA"] = f"set{value}"


TOP = """
import glob, importlib.resources, importlib.util, os, pathlib, pickle, pkgutil, runpy, sys
import beside
sys.path += ["lib", "modules.zip", "site-packages"]
def by_path(file):
    spec = importlib.util.spec_from_file_location("any", file)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
def optional():
    try:
        import tuning
    except ImportError:
        return 1
    return 2
def attempt():
    try:
        open("attempt.txt").close()
    except OSError:
        return 1
    return 2
"""
# For each way to depend on the machine: an expression, and the function that makes it 1 or 2.
KEPT = {
    "pickle": ("pickle.load(open('model.pkl', 'rb')).value()", pickled_model),
    "name": ("importlib.import_module('scores.' + 'a').W", lambda value: write("scores/a.py", f"W = {value}")),
    "import-path": ("__import__('far').W", lambda value: write("lib/far.py", f"W = {value}")),
    "path": ("by_path('plugins/one.py').W", lambda value: write("plugins/one.py", f"W = {value}")),
    "runpy": ("runpy.run_path('script.py')['W']", lambda value: write("script.py", f"W = {value}")),
    "link": ("int(pathlib.Path('current.txt').resolve().read_text())", linked_file),
    "linked-folder": ("int(open(os.path.realpath('released') + '/value.txt').read())", linked_folder),
    "resource": ("int((importlib.resources.files(beside) / 'r.txt').read_text())", lambda value: write("beside/r.txt", value)),
    "get-data": ("int(pkgutil.get_data('beside', 'd.txt'))", lambda value: write("beside/d.txt", value)),
    "optional": ("optional()", lambda value: switch("lib/tuning.py", value)),
    "attempt": ("attempt()", lambda value: switch("attempt.txt", value)),
}
NOT_KEPT = {
    "test": ("1 + os.path.isfile('tuned')", lambda value: switch("tuned", value)),
    "pathlib-test": ("1 + pathlib.Path('deep/tuned').is_file()", lambda value: switch("deep/tuned", value)),
    "size": ("os.path.getsize('sized')", lambda value: write("sized", "x" * value)),
    "time": ("1 + (os.path.getmtime('second.txt') > os.path.getmtime('first.txt'))", newer_file),
    "listing": ("1 + len(glob.glob('traces/*.csv'))", lambda value: (write("traces/notes", ""), switch("traces/a.csv", value))),
    "variable": ("int(open(os.path.expandvars('$SEEDBED_TEST_DATA/w.txt')).read())", variable),
    "archive": ("__import__('zipped').W", archive),
    "package": ("__import__('own').W", lambda value: write("site-packages/own/__init__.py", f"W = {value}" + " " * value)),
}
WAYS = KEPT | NOT_KEPT


def depend_on(folder, ways):
    """The metric `x` has one digit for each way, but only in runs other than the first, which is the one that a check repeats."""
    digits = ", ".join(WAYS[way][0] for way in ways)
    node = f"""
class Mine(seedbed.Node):
    x = seedbed.Number()
    class Params:
        reads: bool = False
    def on_start(self, cx, log):
        if self.params.reads:
            self.x.set(int("".join(map(str, [{digits}]))))
"""
    folder.write("beside/__init__.py", "# A package beside the class.")
    folder.protocol(TOP + node, "sweep = [{ key = 'params.reads', values = [false, true] }]")


def measured(folder, results="out"):
    (value,) = {run["x"] for run in folder.rows(f"{results}/runs.csv")} - {""}
    return value


@pytest.fixture(autouse=True)
def restored_variable(monkeypatch):
    monkeypatch.setenv("SEEDBED_TEST_DATA", "")


def test_drawn_edits_leave_no_stale_run(folder):
    dice = random.Random(int(os.environ.get("REUSE_SEED", "0")))
    edits = int(os.environ.get("REUSE_EDITS", len(WAYS)))
    # A number has at most 15 exact digits.
    for ways in (list(KEPT), list(NOT_KEPT)):
        values = {way: dice.choice([1, 2]) for way in ways}
        for way, value in values.items():
            WAYS[way][1](value)
        depend_on(folder, ways)
        update(folder, may_warn=True)
        assert update(folder, may_warn=True) == ("reused 4 of 4 runs from out (1 repeated as a check)", 0)
        drawn = dice.choices(ways, k=max(0, edits - len(WAYS) + 1) // 2)
        for way in ways + drawn:
            values[way] = 3 - values[way]
            WAYS[way][1](values[way])
            line, runs = update(folder, may_warn=True)
            assert (measured(folder), runs) == ("".join(map(str, values.values())), 4), f"{way}: {line}"


def test_a_result_folder_repeats_alone_and_imports_nothing_of_the_author(folder, monkeypatch, tmp_path_factory):
    for _, make in KEPT.values():
        make(1)
    depend_on(folder, KEPT)
    update(folder)
    elsewhere = tmp_path_factory.mktemp("elsewhere")
    shutil.copytree("out", elsewhere / "handed")
    # The folder has no note of an absent data file, so only modules may appear.
    for way in KEPT.keys() - {"attempt"}:
        KEPT[way][1](2)
    for working_folder, scenario in [(folder.path, "out"), (elsewhere, "handed"), (elsewhere / "handed", ".")]:
        monkeypatch.chdir(working_folder)
        again = tmp_path_factory.mktemp("again")
        assert "warning" not in folder.seedbed("run", f"{scenario}/scenario.toml", "--no-report", "--out", again)
        assert measured(folder, again) == "1" * len(KEPT)


def test_both_sides_are_warned_if_a_folder_cannot_repeat_alone(folder):
    source = """
    import os
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            self.has_file = os.path.exists("a")
    """
    folder.protocol(source)
    folder.write("a", "")
    assert "may not repeat alone: the code depends on `a`" in folder.seedbed("run", "mine.toml", "--no-report", "--out", "out")
    os.remove("a")
    assert "2 of 2 runs have other digests" in folder.seedbed("run", "out/scenario.toml", "--no-report", "--out", "again")


def test_a_linked_class_and_a_copied_project_follow_their_data(folder, monkeypatch):
    source = f"""
import pathlib
class Mine(seedbed.Node):
    x = seedbed.Number()
    def on_start(self, cx, log):
        self.x.set(int((pathlib.Path(__file__).parent / "w.txt").read_text() + open({str(folder.path / "one/u.txt")!r}).read()))
"""
    folder.protocol(source)
    for version in "12":
        write(f"one/v{version}/w.txt", version)
        shutil.copy("mine.py", f"one/v{version}")
    write("one/u.txt", 1)
    shutil.copy("mine.toml", "one")
    link("one/mine.py", "v1/mine.py")
    for project, edit, changed, x in [
        ("one", lambda: None, "no finished results", "11"),
        ("one", lambda: link("one/mine.py", "v2/mine.py"), "`mine.py` has changed", "21"),
        ("two", lambda: shutil.copytree("one", "two", symlinks=True), "reused 2 of 2", "21"),
        ("two", lambda: write("one/u.txt", 2), "`u.txt` has changed", "22"),
    ]:
        edit()
        with monkeypatch.context() as inside:
            inside.chdir(project)
            assert changed in folder.seedbed("run", "mine.toml", "--no-report", "--out", "out", "--reuse", "out")
        assert measured(folder, f"{project}/out") == x


def test_a_check_finds_a_file_that_only_native_code_reads(folder):
    source = """
    import sqlite3
    class Mine(seedbed.Node):
        x = seedbed.Number()
        def on_start(self, cx, log):
            database = sqlite3.connect(":memory:")
            database.execute("attach 'table.db' as other")
            self.x.set(database.execute("pragma other.user_version").fetchone()[0])
    """
    folder.protocol(source)
    for value, runs, words in [(1, 2, "no finished"), (1, 0, "reused 2 of 2"), (2, 2, "another result when seed 0 is repeated")]:
        with closing(sqlite3.connect("table.db")) as database:
            database.execute(f"pragma user_version = {value}")
        line, made = update(folder)
        assert (made, measured(folder)) == (runs, str(value)) and words in line, line
    assert json.loads((folder.path / "out/run.json").read_text())["checks"] == 1


def test_runs_that_call_native_code_are_not_reused(folder):
    source = """
    import ctypes
    LIBC = ctypes.CDLL(None)
    class Mine(seedbed.Node):
        x = seedbed.Number()
        def on_start(self, cx, log):
            if cx.me == 0:
                text = ctypes.create_string_buffer(9)
                LIBC.read(LIBC.open(b"table.txt", 0), text, 8)
                self.x.set(int(text.value))
    """
    folder.protocol(source)
    for value in "112":
        folder.write("table.txt", value)
        line, made = update(folder)
        assert (made, measured(folder)) == (2, value), line
    assert "uses native code through `ctypes`" in line


def test_only_the_runs_that_write_files_are_made_again(folder):
    source = """
    # A word such as environment, or key_exists(key), means nothing.
    class Mine(seedbed.Node):
        x = seedbed.Number()
        class Params:
            k: int = 0
        def on_start(self, cx, log):
            self.k = self.params.k + int(open("table.txt").read())
            self.x.set(self.k)
            if self.params.k == 3:
                open("learned.json", "w").close()
    """
    folder.write("table.txt", "1")
    folder.protocol(source, "sweep = [{ key = 'params.k', values = [3, 4, 5] }]")
    update(folder)
    os.remove("learned.json")
    folder.protocol(source, "sweep = [{ key = 'params.k', values = [3, 4, 6] }]")
    line, runs = update(folder)
    assert runs == 4 and "a run writes 'learned.json'" in line, line
    assert os.path.exists("learned.json")


def test_a_run_that_has_lost_its_process_is_made_again(folder):
    source = """
    import os
    class Mine(seedbed.Node):
        x = seedbed.Number()
        class Params:
            reads: bool = False
        def on_start(self, cx, log):
            if self.params.reads:
                self.x.set(int(open("w.txt").read()) or os._exit(1))
    """
    folder.protocol(source, "sweep = [{ key = 'params.reads', values = [false, true] }]")
    folder.write("w.txt", "0")
    folder.seedbed("run", "mine.toml", "--no-report", "--out", "out", code=1)
    folder.write("w.txt", "1")
    assert update(folder)[1] == 2


def test_each_policy_gets_its_check_whatever_its_class_is_called(folder):
    for name, sign in [("a", ""), ("b", "-")]:
        policy = f"class Mine(QueuePolicy):\n    def key(self, cx, task): return {sign}task.work"
        folder.write(f"{name}.py", f"from seedbed.policy import QueuePolicy\n{policy}")
    scenario = """
    protocol = "tasks"
    run = { duration = "1min", seeds = 2 }
    workload = { kind = "constant", every = "1s", count = 3, command.work = "1s" }
    sweep = [{ key = "policy.queue", values = ["a.py:Mine", "b.py:Mine", "fifo"] }]
    """
    folder.write("mine.toml", scenario)
    update(folder, may_warn=True)
    assert update(folder, may_warn=True) == ("reused 6 of 6 runs from out (2 repeated as checks)", 0)
