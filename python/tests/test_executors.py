"""Runs on executors and on Dask, and warm calls. The measure is always what a plain local call writes."""

import os
import pickle
import subprocess
import sys
import textwrap
import time
from concurrent.futures import Executor, Future, ProcessPoolExecutor
from contextlib import ExitStack
from functools import partial
from multiprocessing import get_context
from unittest.mock import patch
from uuid import uuid4

import pytest
import seedbed
from conftest import REPOSITORY
from seedbed._executors import dispatch, packages, task
from seedbed._executors.messages import Question

TINY = {"protocol": "bully", "cluster.nodes": 3, "run.duration": "1s"}
LARGE = 200_000

READER = """
    import os, pathlib
    import helper

    WEIGHT = len((pathlib.Path(__file__).parent / "large.txt").read_text())

    class Mine(seedbed.Node):
        drawn = seedbed.Samples("a random number")

        def on_start(self, cx, log):
            with open("offset.txt") as file:
                self.drawn.add(helper.FACTOR * WEIGHT + int(file.read()) + cx.dice.below(1000))
            if cx.dice.below(8) == 0:
                helper.fail()
"""
# The first run that fails on a Dask worker also kills that worker. `os.environb` has the worker's own variables.
HELPER = """
    import contextlib, os, signal

    FACTOR = 2

    def fail():
        if b"KILL_ONCE" in os.environb:
            with contextlib.suppress(FileExistsError):
                os.symlink("nothing", os.environb[b"KILL_ONCE"])
                os.kill(os.getppid(), signal.SIGKILL)
        raise ValueError("unlucky")
"""


def write_reader(folder):
    folder.protocol(READER, nodes=1)
    folder.write("helper.py", HELPER)
    folder.write("large.txt", "x" * LARGE)
    folder.write("offset.txt", "7")


def tables(results):
    paths = [*results.folder.glob("*.csv"), *results.folder.glob("data-files.json")]
    return {path.name: path.read_bytes() for path in paths}


class Inline(Executor):
    """Does each task at once, and keeps it with its result. It breaks after `tasks_max` of them."""

    _max_workers = 1

    def __init__(self, tasks_max=None):
        self.tasks_max = tasks_max
        self.tasks = []
        self.results = []

    def submit(self, function, build, pickled):
        future = Future()
        if len(self.tasks) == self.tasks_max:
            future.set_exception(ConnectionError("no more"))
        else:
            self.tasks.append(pickled)
            self.results.append(function(build, pickled))
            future.set_result(self.results[-1])
        return future

    def answers(self):
        return sum(len(pickle.loads(result).answers) for result in self.results)

    def questions(self):
        obstacles = [pickle.loads(result).obstacle for result in self.results]
        return [obstacle for obstacle in obstacles if isinstance(obstacle, Question)]


class Apart(Inline):
    """Its worker has the environment and the import path of the moment when it was made, and is new after `life` tasks."""

    def __init__(self, life=1000):
        super().__init__(tasks_max=100)
        self.life = life
        self.name = uuid4().hex
        self.variables = dict(os.environ)
        self.path = list(sys.path)

    def submit(self, function, build, pickled):
        packages.installed.cache_clear()
        with patch.dict(os.environ, self.variables, clear=True), patch.object(sys, "path", self.path):
            return super().submit(partial(function, name=f"{self.name}-{len(self.tasks) // self.life}"), build, pickled)


def write_step(folder, step, top=""):
    """Writes a protocol of one node, whose start does `step`. That may measure `self.value`."""
    head = 'class Mine(seedbed.Node):\n    value = seedbed.Number("a result")\n    def on_start(self, cx, log):\n'
    folder.protocol(f"import os\n{top}\n{head}{textwrap.indent(textwrap.dedent(step), ' ' * 8)}", nodes=1)


def value_of_one_run(executor=None):
    results = seedbed.run("mine.toml", seeds=1, report=False, executor=executor)
    assert results.rows("violations") == []
    return float(results.rows("runs")[0]["value"])


def test_dask_gives_the_local_tables_although_a_worker_is_killed(folder):
    from distributed import Client, LocalCluster

    write_reader(folder)
    with ExitStack() as stack:
        loopback = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0", "scheduler_kwargs": {"dashboard": False}}
        cluster = stack.enter_context(LocalCluster(n_workers=0, protocol="tcp", **loopback))
        words = [sys.executable, "-m", "distributed.cli.dask_worker", cluster.scheduler_address, "--host=127.0.0.1"]
        words += ["--nthreads=1", "--no-nanny", "--no-dashboard", "--dashboard-address=127.0.0.1:0", "--local-directory=."]
        workers = []
        for name in ("one", "two"):
            folder.write(f"{name}/helper.py", "FACTOR = 0")
            folder.write(f"{name}/offset.txt", "0")
            environment = {**os.environ, "KILL_ONCE": str(folder.path / "killed")}
            workers.append(stack.enter_context(subprocess.Popen(words, cwd=name, env=environment)))
            stack.callback(workers[-1].kill)
        client = stack.enter_context(Client(cluster))
        client.wait_for_workers(2, timeout=300)
        by_call = seedbed.run("mine.toml", seeds=40, report=False, executor=client)
        options = ["--seeds=40", "--no-report", "--dask", cluster.scheduler_address, "--out=command"]
        folder.seedbed("run", folder.path / "mine.toml", *options, code=1)
        assert {worker.poll() for worker in workers} == {None, -9}
    local = seedbed.run("mine.toml", seeds=40, report=False)
    assert "helper.py:10" in local.rows("violations")[0]["message"] and len(local.inputs) == 2
    assert tables(by_call) == tables(local) == tables(seedbed.load("command"))


def test_tasks_need_no_shared_folder_and_carry_large_data_once(folder, monkeypatch):
    write_reader(folder)
    folder.write("library/far.py", "FACTOR = 2")
    folder.write("helper.py", HELPER.replace("FACTOR = 2", "from far import FACTOR; assert not os.path.exists('absent.txt')"))
    monkeypatch.syspath_prepend(folder.path / "library")
    executor = Inline()
    for seeds in (12, 13):
        seedbed.run("mine.toml", seeds=seeds, report=False, executor=executor)
    assert sum(len(pickled) > LARGE for pickled in executor.tasks) == 1
    folder.path.rename(folder.path.with_suffix(".moved"))
    again = [task.carry_out(task.build(), pickled, "elsewhere") for pickled in executor.tasks]
    assert pickle.loads(again[-1]).answers[0] == pickle.loads(executor.results[-1]).answers[0]


def test_large_data_reaches_workers_that_end_after_its_delivery(folder):
    folder.write("large.txt", "x" * LARGE)
    write_step(folder, "self.value.set(SIZE)", top="SIZE = len(open('large.txt').read())")
    assert value_of_one_run(Apart(life=2)) == LARGE


def test_code_reads_the_variables_of_the_caller_and_only_those_travel(folder, monkeypatch):
    step = """
        assert os.environ["PYTHONHASHSEED"] == "0" and "ONLY_WORKER" not in os.environ
        self.value.set(int(os.getenv("RATE")))
    """
    write_step(folder, step)
    monkeypatch.setenv("RATE", "1")
    monkeypatch.setenv("ONLY_WORKER", "1")
    executor = Apart()
    monkeypatch.delenv("ONLY_WORKER")
    monkeypatch.setenv("UNREAD", "a private value")
    for rate in (2, 3):
        monkeypatch.setenv("RATE", str(rate))
        assert value_of_one_run(executor) == rate
    assert not any(b"a private value" in pickled for pickled in executor.tasks)
    write_step(folder, "dict(os.environ)")
    with pytest.raises(seedbed.SeedbedError, match=r"mine.py:\d+ lists all environment variables"):
        value_of_one_run(executor)


def test_a_package_that_the_worker_lacks_is_an_error_and_another_version_a_warning(folder, monkeypatch):
    def install(version):
        folder.write(f"{version}/site-packages/extra.py", f"VERSION = {version}")
        folder.write(f"{version}/site-packages/extra-{version}.dist-info/METADATA", "")
        monkeypatch.syspath_prepend(folder.path / f"{version}/site-packages")

    without = Apart()
    install(1)
    older = Apart()
    install(2)
    top = "try: import extra\nexcept ImportError: extra = None\ntry: import nobody_has_this\nexcept ImportError: pass"
    write_step(folder, "self.value.set(extra.VERSION if extra else 0)", top)
    with pytest.raises(seedbed.SeedbedError, match="imports `extra`, which only the caller has"):
        value_of_one_run(without)
    with pytest.warns(UserWarning, match="has extra 1, but the caller has 2"):
        assert value_of_one_run(older) == 1


@pytest.mark.filterwarnings("ignore:.*lists a folder")
def test_code_sees_the_folders_that_it_makes_and_enters(folder):
    step = """
        os.makedirs("data", exist_ok=True)
        if not os.path.exists("made"):
            os.mkdir("made")
        home = os.getcwd()
        try:
            os.chdir("data")
            number = open("number.txt").read()
            os.chdir(home)
            os.chdir("made")
            pathlib.Path("copy.txt").write_text(number)
            os.chdir(home)
            assert os.listdir("made") == ["copy.txt"] and os.listdir("data") == ["number.txt"]
            with tempfile.TemporaryDirectory() as temporary:
                shutil.copyfile("made/copy.txt", f"{temporary}/last.txt")
                self.value.set(int(next(pathlib.Path(temporary).iterdir()).read_text()))
        finally:
            shutil.rmtree("made")
        assert not os.access("made", os.F_OK)
    """
    write_step(folder, step, top="import pathlib, shutil, tempfile")
    folder.write("data/number.txt", "7")
    executor = Inline()
    assert value_of_one_run(executor) == 7
    folder.path.rename(folder.path.with_suffix(".moved"))
    again = task.carry_out(task.build(), executor.tasks[-1], "without the folder")
    # The outcome comes before the side effect. What follows it names the temporary folder, which is new each time.
    outcomes = [pickle.loads(it).answers[0].partition(b"writes 'copy.txt'")[:2] for it in (again, executor.results[-1])]
    assert outcomes[0] == outcomes[1] and outcomes[0][1]


def test_many_small_files_of_one_folder_travel_together(folder, monkeypatch):
    for number in range(30):
        folder.write(f"traces/{number}.txt", str(number))
    folder.write("traces/notes.md", "a private note")
    write_step(folder, "self.value.set(sum(int(open(f'traces/{number}.txt').read()) for number in range(30)))")
    executor = Inline()
    assert value_of_one_run(executor) == sum(range(30))
    assert len(executor.questions()) <= 4 and not any(b"a private note" in pickled for pickled in executor.tasks)
    write_step(folder, "for number in range(30): os.path.exists(f'{number}/absent.txt')")
    monkeypatch.setattr(dispatch, "_QUESTIONS_PER_ORDER_MAX", 1)
    with pytest.raises(seedbed.SeedbedError, match="to fetch what it reads, now .*/1/absent.txt"):
        value_of_one_run(executor)


def test_the_relay_ends_with_its_command_although_dask_hangs():
    source = """
        import threading
        from seedbed._executors import relay

        relay._SECONDS_TO_STOP = 0
        relay._connect = lambda address: threading.Event().wait()
        relay.main("")
    """
    subprocess.run([sys.executable, "-c", textwrap.dedent(source)], stdin=subprocess.DEVNULL, check=True, timeout=60)


def test_a_pool_of_processes_adds_seeds_like_a_local_call(folder):
    class InCell(seedbed.Node):
        def on_start(self, cx, log):
            for _ in range(cx.dice.below(10)):
                cx.send(0, "hello")

        def on_message(self, cx, sender, message):
            pass

    options = {"protocol": [InCell, "bully"], "until": "sent = 10%", "report": False}
    with ProcessPoolExecutor(2, mp_context=get_context("spawn")) as pool:
        remote = seedbed.run(TINY, executor=pool, **options)
    assert len(remote.rows("runs")) > 60 and tables(remote) == tables(seedbed.run(TINY, **options))


def test_a_broken_executor_is_no_verdict_and_the_next_call_continues(folder):
    def run(executor):
        # Each call has a new class, as a new kernel has.
        class InCell(seedbed.Node):
            pass

        return seedbed.run(TINY, protocol=InCell, seeds=5, report=False, executor=executor)

    with pytest.raises(seedbed.SeedbedError, match=r"ConnectionError: no more\n.* keeps the finished runs \(1\)"):
        run(Inline(tasks_max=1))
    executor = Inline()
    assert len(run(executor).rows("runs")) == 5 and executor.answers() == 4


def test_a_run_that_ends_its_process_is_a_violation(folder):
    folder.protocol("import os\nclass Mine(seedbed.Node):\n    def on_start(self, cx, log): os._exit(3)")
    results = seedbed.run("mine.toml", seeds=1, report=False, executor=Inline())
    assert "exit status: 3" in results.rows("violations")[0]["message"]


def test_what_an_executor_cannot_do_is_refused(folder, monkeypatch):
    with pytest.raises(TypeError, match="`executor` takes"):
        seedbed.run(TINY, executor=2)
    with pytest.raises(seedbed.SeedbedError, match="only simulates"):
        seedbed.run(TINY, engine="real", executor=Inline())
    assert "expected an address" in folder.seedbed("run", "quickstart", "--dask=missing.json", code=2)
    monkeypatch.setattr(task, "build", lambda: "another")
    with pytest.raises(seedbed.SeedbedError, match=rf"\(process {os.getpid()}\) is refused: .* needs Seedbed"):
        seedbed.run(TINY, executor=Inline())


def test_a_hunt_has_the_same_findings_on_an_executor(folder):
    class Amnesiac(seedbed.Node):
        remembers = seedbed.Check("a node remembers that it has lived")

        def on_start(self, cx, log):
            self.remembers.require(log or cx.life == 0)

    options = {"protocol": Amnesiac, "runs": 30, "first": False}
    with pytest.raises(seedbed.HuntFailure) as failure:
        seedbed.hunt(TINY, **options)
    executor = Inline()
    (finding,) = seedbed.hunt(TINY, raises=False, executor=executor, **options)
    assert [finding] == failure.value.findings and executor.answers() == 30
    assert finding.check == "remembers" and "crash" in finding.scenario and finding.count > 1


def test_warm_calls_keep_their_processes_and_see_edited_files(folder, monkeypatch):
    source = """
        import os, pathlib, far

        VALUE = far.VALUE + int(pathlib.Path("value.txt").read_text()) + {}

        class Mine(seedbed.Node):
            value = seedbed.Number("the sum")
            command_process = seedbed.Number("the parent of the worker")

            def on_start(self, cx, log):
                self.value.set(VALUE)
                self.command_process.set(os.getppid())
    """
    monkeypatch.syspath_prepend(folder.path / "library")
    processes = set()
    for value in (1, 10):
        folder.protocol(source.format(value))
        folder.write("library/far.py", f"VALUE = {value}")
        folder.write("value.txt", str(value))
        warm = seedbed.run("mine.toml", report=False)
        assert {float(run["value"]) for run in warm.rows("runs")} == {3 * value} and len(warm.inputs) == 1
        processes.add(warm.rows("runs")[0]["command_process"])
    assert len(processes) == 1


def test_a_warm_call_sees_an_edit_that_keeps_the_size_and_the_second(folder, monkeypatch):
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    monkeypatch.syspath_prepend(folder.path / "library")
    write_step(folder, "self.value.set(far.VALUE)", top="import far")
    # Nobody can rely on two calls within one second, so both versions get a time that no bytecode is later than.
    moment = time.time() + 60
    for value in (1, 2):
        folder.write("library/far.py", f"VALUE = {value}")
        os.utime("library/far.py", (moment, moment))
        assert value_of_one_run() == value


def test_a_warm_call_sees_a_package_that_was_installed_again(folder, monkeypatch):
    monkeypatch.syspath_prepend(folder.path / "site-packages")
    write_step(folder, "self.value.set(installed.VALUE)", top="import installed")
    for version in (1, 20):
        folder.write("site-packages/installed/__init__.py", f"VALUE = {version}")
        folder.write(f"site-packages/installed-{version}.dist-info/METADATA", f"Name: installed\nVersion: {version}")
        assert value_of_one_run() == version


def test_a_warm_call_does_not_inherit_a_changed_environment(folder):
    write_step(folder, "self.value.set(FOUND)", top="FOUND = int('MARK' in os.environ)")
    source = (folder.path / "mine.py").read_text()
    folder.write("mine.py", f"{source}\nos.environ['MARK'] = '1'")
    value_of_one_run()
    folder.write("mine.py", source)
    assert value_of_one_run() == 0


def test_a_call_without_a_report_has_all_tables(folder):
    plain = seedbed.run(TINY, seeds=2, report=False)
    full = seedbed.run(TINY, seeds=2, out="full")
    assert tables(plain) == tables(full) and not plain.report.exists()
    page = full.report.read_text()
    assert seedbed.run(TINY, seeds=3, out="full", report=False).report.read_text() != page


def test_the_example_tunes_a_policy(folder):
    words = [sys.executable, REPOSITORY / "examples/tuning/tune.py", "--trials=2", "--seeds=2", "--fresh-seeds=3", "--quick"]
    subprocess.run(words, check=True)
    confirmed = seedbed.load("results/scenario/latest")
    assert {run["seed"] for run in confirmed.rows("runs")} == {"2", "3", "4"} and confirmed.rows("differences")
