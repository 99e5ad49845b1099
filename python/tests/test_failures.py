"""Exceptions, endless loops, interrupts, and the commands that execute nothing."""

import os
import signal
import subprocess
import time

import pytest
from conftest import SEEDBED, processes_in

FORGETFUL = """
class Mine(seedbed.Node):
    def on_start(self, cx, log):
        self.asked = set()
        cx.set("ask", "100ms")
    def on_timer(self, cx, name):
        self.asked.add("question")
        cx.send((cx.me + 1) % cx.nodes, {"type": "question"})
    def on_message(self, cx, sender, message):
        if message["type"] == "question":
            cx.send(sender, {"type": "answer", "to": "question"})
        else:
            self.settle(message["to"])
    def settle(self, question):
        print("settling")
        self.asked.remove(question)
"""


def test_an_exception_is_found_shrunk_and_shown_with_the_users_frames(folder):
    folder.protocol(FORGETFUL)
    assert "settling" not in folder.seedbed("run", "mine.toml")
    said = folder.seedbed("hunt", "mine.toml", "--runs", 300, "--first", code=1)
    assert "(1 fault, no seed)" in said and "KeyError: 'question' in mine.py:17, when n" in said
    said = folder.seedbed("replay", "found/mine-no-panic.toml", "--seed", 0, code=1)
    assert 'gets the message answer {to: "question"} from n' in said
    frames = [line.split(", ", 1)[1] for line in said.splitlines() if line.strip().startswith("File ")]
    assert frames == ["line 14, in on_message", "line 17, in settle"]
    stopped = folder.seedbed(
        "replay", "found/mine-no-panic.toml", "--seed", 0, "--pdb", code=1, typed="p question, self.asked\nq\n"
    )
    assert "('question', set())" in stopped


def test_the_debugger_stops_where_a_check_fails_and_at_a_breakpoint(folder):
    source = """
    class Mine(seedbed.Node):
        is_odd = seedbed.Check("the number is odd")
        def on_start(self, cx, log):
            number = 2 * 21
            if cx.me == 1:
                breakpoint()
            self.is_odd.require(cx.me != 2)
    """
    folder.protocol(source)
    folder.seedbed("run", "mine.toml", code=1)
    assert "(42, 1)" in folder.seedbed("replay", "mine.toml", "--seed", 0, code=1, typed="p number, cx.me\nc\n")
    assert "(42, 2)" in folder.seedbed("replay", "mine.toml", "--seed", 0, "--pdb", code=1, typed="c\nc\np number, cx.me\nc\n")


def test_steps_that_never_return_or_end_their_process_end_their_runs_alone(folder):
    source = """
    import os, threading
    class Mine(seedbed.Node):
        class Params:
            way = "fine"
        def on_start(self, cx, log):
            while self.params.way == "loop": pass
            if self.params.way == "wait": threading.Event().wait()
            if self.params.way == "exit": os._exit(7)
    """
    folder.protocol(source, 'sweep = [{ key = "params.way", values = ["loop", "wait", "exit", "fine"] }]')
    folder.seedbed("run", "mine.toml", "--seeds", 1, "--jobs", 3, "--out", "out", "--set", "run.step_limit=2s", code=1)
    assert [run["violated"] for run in folder.rows("out/runs.csv")] == ["no-hang", "no-hang", "no-panic", ""]
    loop, wait, ended = (row["message"] for row in sorted(folder.rows("out/violations.csv"), key=lambda row: row["point"]))
    assert "in mine.py:8, when n0 starts" in loop and "waits in mine.py:9" in wait and "exit status: 7" in ended
    assert not processes_in(folder.path)


@pytest.mark.parametrize("command", [["run", "--seeds", "2"], ["hunt", "--runs", "2"]])
def test_a_process_that_cannot_start_is_no_violation(folder, command):
    # Only the command itself gets through this module, as if the system had no memory left for a worker.
    source = """
    import os, pathlib
    first = pathlib.Path("first")
    if not first.exists(): first.symlink_to(f"/proc/{os.getpid()}")
    if first.readlink().name != str(os.getpid()): os._exit(9)
    class Mine(seedbed.Node):
        def on_start(self, cx, log): pass
    """
    folder.protocol(source)
    shown = folder.seedbed(command[0], "mine.toml", *command[1:], code=2)
    assert "exit status: 9" in shown and "no-panic" not in shown


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGKILL])
def test_an_interrupt_leaves_no_process_behind(folder, how):
    source = """
    import pathlib
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            pathlib.Path("begun").touch()
            while True: pass
    """
    folder.protocol(source)
    # A shell may have left SIGINT ignored for the tests.
    hear = lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)  # noqa: E731
    with subprocess.Popen([SEEDBED, "run", "mine.toml", "--jobs", "2"], start_new_session=True, preexec_fn=hear) as command:
        wait_until((folder.path / "begun").exists)
        assert len(processes_in(folder.path)) > 1
        os.killpg(command.pid, how)
        assert command.wait() in (128 + how, -how)
    wait_until(lambda: not processes_in(folder.path))


def test_the_command_and_its_workers_outlive_a_hangup_under_nohup(folder):
    source = """
    import os, signal
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            # The command leads the session.
            os.kill(os.getsid(0), signal.SIGHUP)
            signal.raise_signal(signal.SIGHUP)
    """
    folder.protocol(source)
    subprocess.run(["nohup", SEEDBED, "run", "mine.toml", "--jobs", "2"], start_new_session=True, check=True, timeout=300)


def wait_until(is_so):
    for _ in range(600):
        if is_so():
            return
        time.sleep(0.05)
    raise TimeoutError


def test_check_list_report_diff_and_merge_execute_nothing(folder):
    source = """
    import pathlib
    pathlib.Path("executed").touch()
    def loud(value):
        pathlib.Path("executed").touch()
        return value
    class Mine(seedbed.Node):
        class Params:
            pause: "loud(int)" = loud(1)
        ticks = seedbed.Counter("ticks")
    """
    folder.protocol(source, 'check = [{ metric = "ticks < 1" }]')
    assert folder.seedbed("run", "mine.toml", "--seeds", "0..2", "--out", "first").startswith("importing mine.py\n")
    folder.seedbed("run", "mine.toml", "--seeds", "2..4", "--out", "second")
    (folder.path / "executed").unlink()
    assert "valid" in folder.seedbed("check", "mine.toml", "--set", "params.pause=2")
    assert "ticks" in folder.seedbed("list", "mine.py:Mine")
    folder.seedbed("report", "first")
    folder.seedbed("diff", "first", "second")
    folder.seedbed("merge", "first", "second", "--out", "both")
    assert [run["ticks"] for run in folder.rows("both/runs.csv")] == ["0"] * 4
    assert not (folder.path / "executed").exists()


@pytest.mark.parametrize(
    ("source", "command", "words"),
    [
        ("class Other(seedbed.Node): pass", "check", "mine.py has no class `Mine`"),
        ("class Mine: pass", "run", "`Mine` is not a subclass of `seedbed.Node`"),
        ("class Mine(", "check", "mine.py is not valid Python"),
        ("import nowhere", "run", "No module named 'nowhere'"),
        ("class Mine(seedbed.Node):\n    sent = seedbed.Counter()", "check", "Seedbed itself measures `sent`"),
        (
            "class Mine(seedbed.Node):\n    class Params:\n        pause: seedbed.Duration = 'soon'",
            "run",
            "default of the parameter",
        ),
        ("class Mine(seedbed.Node):\n    ready_checks = ['agrement']", "check", "did you mean `agreement`?"),
        ("seedbed.run('quickstart')", "run", "starts an experiment when it is imported"),
    ],
)
def test_a_class_that_cannot_be_loaded_is_refused_with_the_cause(folder, source, command, words):
    folder.protocol(source)
    assert words in folder.seedbed(command, "mine.toml", code=2)


def test_check_says_what_it_cannot_read_and_what_is_misspelt(folder):
    folder.protocol("class Mine(seedbed.Node):\n    roles = sorted('ab')\n    def on_strat(self, cx, log): pass")
    said = folder.seedbed("check", "mine.toml")
    assert "cannot read all declarations in mine.py: Mine.roles" in said and "did you mean `on_start`?" in said
