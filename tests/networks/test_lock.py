"""`seedbed kv lock` with faults of its own process, of its machine and of the nodes, and in a terminal."""

import json
import os
import pathlib
import platform
import select
import signal
import subprocess
import time

import pytest
from contenders import Contest, leader, parent_of, watchdog_of
from deployment import cluster, wait_for

# For a lease that the test lets run out.
SHORT = 2
# For a lease that must outlast the election of a leader on a busy machine.
STURDY = 6
# With this lease, a test that waited for its end would hang.
HOUR = 3600
# Only a hang reaches this.
HANG = 60


@pytest.fixture(scope="module")
def store():
    """Each test leaves all nodes running."""
    with cluster("kv") as deployment:
        yield deployment


@pytest.fixture
def contest(store, request):
    store.wait_until_ready()
    with Contest(store, request.node.name) as contest:
        yield contest


def assert_handed_over(contest, first):
    second = contest.wait_for_term(1)
    assert not second.overlaps
    assert second.token > first.token


def test_all_processes_end_before_the_lease_if_lock_is_killed_with_its_group(contest):
    holder = contest.enter(SHORT)
    first = contest.wait_for_term(0)
    contest.enter(SHORT)
    os.killpg(holder.pid, signal.SIGKILL)
    assert_handed_over(contest, first)


def test_all_processes_end_before_the_lease_if_lock_is_stopped(contest):
    holder = contest.enter(SHORT)
    first = contest.wait_for_term(0)
    contest.enter(SHORT)
    holder.send_signal(signal.SIGSTOP)
    assert_handed_over(contest, first)
    holder.send_signal(signal.SIGCONT)
    assert holder.wait(HANG) == 1
    assert "the command was ended" in contest.output(holder)


def test_all_processes_end_before_the_lease_if_the_holder_is_cut_off(store, contest):
    relay = store.network.relay(store.nodes[0].api)
    holder = contest.enter(SHORT, urls=[f"http://{relay.address.host}:{relay.address.port}"])
    first = contest.wait_for_term(0)
    contest.enter(SHORT)
    relay.silence()
    assert_handed_over(contest, first)
    assert holder.wait(HANG) == 1


def test_all_processes_end_before_the_release_if_the_watchdog_is_killed(contest):
    holder = contest.enter(HOUR)
    first = contest.wait_for_term(0)
    contest.enter(HOUR)
    os.kill(watchdog_of(first, holder), signal.SIGKILL)
    assert_handed_over(contest, first)
    assert holder.wait(HANG) == 2


def test_the_command_itself_ends_if_lock_and_its_watchdog_are_killed_together(contest):
    holder = contest.enter(HOUR)
    first = contest.wait_for_term(0)
    holder.send_signal(signal.SIGSTOP)
    os.kill(watchdog_of(first, holder), signal.SIGKILL)
    holder.kill()
    wait_for("the end of the command", lambda: parent_of(first.shell) is None)


def test_a_command_ends_if_somebody_deletes_its_lock(store, contest):
    holder = contest.enter(STURDY)
    contest.wait_for_term(0)
    store.seedbed("kv", "delete", f"lock/{contest.name}")
    assert holder.wait(HANG) == 1


def test_what_a_command_leaves_behind_ends_unless_it_is_detached(store):
    script = """
        sleep 600 >/dev/null 2>&1 & echo $!
        mkfifo detached; setsid sh -c 'echo $$ >detached; exec sleep 600' >/dev/null 2>&1 & cat detached; exit 7
    """
    done = store.seedbed("kv", "lock", "leftovers", "--", "sh", "-c", script, status=7)
    attached, detached = map(int, done.stdout.split())
    # This fails if the process has ended.
    os.kill(detached, signal.SIGKILL)
    assert parent_of(attached) is None
    assert done.stderr == ""


@pytest.mark.parametrize("role", ["follower", "leader"])
def test_a_silent_first_node_kills_no_job(store, contest, role):
    leading = leader(store.nodes)
    silent = leading if role == "leader" else next(node for node in store.nodes if node is not leading)
    nodes = [silent, *(node for node in store.nodes if node is not silent)]
    holder = contest.enter(STURDY, at=nodes)
    first = contest.wait_for_term(0)
    contest.enter(STURDY, at=nodes)
    silent.process.send_signal(signal.SIGSTOP)
    try:
        # This job begins during the silence. Both outlast a lease.
        done = store.seedbed("kv", "lock", role, f"--ttl={STURDY}s", "--", "sleep", STURDY, at=nodes)
        assert done.stderr == ""
        assert (holder.poll(), contest.terms(), contest.output(holder)) == (None, [first], "")
        os.kill(watchdog_of(first, holder), signal.SIGKILL)
        assert_handed_over(contest, first)
    finally:
        silent.process.send_signal(signal.SIGCONT)


def test_waiters_outlast_a_rolling_restart_and_an_outage(store, contest):
    holder = contest.enter(HOUR)
    first = contest.wait_for_term(0)
    waiters = [contest.enter(HOUR, at=store.nodes[:1]), contest.enter(HOUR)]
    for node in store.nodes:
        node.kill(signal.SIGTERM)
        node.start()
        store.wait_until_ready()
    for node in store.nodes:
        node.kill()
    try:
        # One more begins to wait during the outage.
        waiters.append(contest.enter(HOUR))
        wait_for("reports", lambda: all("waiting for the cluster" in contest.output(waiter) for waiter in waiters))
    finally:
        for node in store.nodes:
            node.start()
    store.wait_until_ready()
    assert (holder.poll(), contest.terms()) == (None, [first])
    term = first
    for index in range(1, 1 + len(waiters)):
        os.kill(watchdog_of(term, contest.contenders[term.contender]), signal.SIGKILL)
        term = contest.wait_for_term(index)
        assert not term.overlaps


def test_one_can_ask_who_holds_a_lock(store, contest):
    assert "is free" in store.seedbed("kv", "holder", contest.name, status=1).stdout
    holder = contest.enter(HOUR)
    token = contest.wait_for_term(0).token
    said = store.seedbed("kv", "holder", contest.name).stdout
    assert said == f"machine {platform.node()}, process {holder.pid}, fencing token {token}\n"
    said = json.loads(store.seedbed("kv", "holder", contest.name, "--json").stdout)
    assert said == {"token": token, "machine": platform.node(), "process": holder.pid, "label": None}
    # The name of this lock is a prefix of that of the held one.
    assert store.seedbed("kv", "holder", contest.name[:-1], "--json", status=1).stdout == "null\n"
    assert "not free in time" in store.seedbed("kv", "lock", contest.name, "--wait=0s", "--", "true", status=1).stderr


def test_a_cluster_without_kv_is_named_as_the_mistake():
    with cluster("elections", nodes=1) as elections:
        for words in ["lock", "job", "--", "true"], ["holder", "job"]:
            assert "seedbed up kv" in elections.seedbed("kv", *words, status=2).stderr


class Terminal:
    """An interactive shell with job control, in which `lock` stands for `seedbed kv lock`."""

    def __init__(self, store):
        self.master, slave = os.openpty()
        self.screen = ""
        environment = {**store.environment(), "PS1": "prompt> ", "TERM": "dumb", "HISTFILE": ""}
        command = ["setsid", "--ctty", "bash", "--norc", "-i"]
        self.shell = subprocess.Popen(command, stdin=slave, stdout=slave, stderr=slave, env=environment, cwd=store.folder)
        os.close(slave)
        self.expect("prompt> ")
        self.run(f"stty -echo; alias lock='{store.program} kv lock'")

    def type(self, keys):
        os.write(self.master, keys.encode())

    def expect(self, text):
        """Returns what is printed up to the text."""
        deadline = time.monotonic() + HANG
        while text not in self.screen:
            assert select.select([self.master], [], [], max(0, deadline - time.monotonic()))[0], self.screen
            self.screen += os.read(self.master, 4096).decode()
        before, _, self.screen = self.screen.partition(text)
        return before

    def run(self, line):
        self.type(f"{line}\n")
        return self.expect("prompt> ").strip()

    def exit_code(self):
        """Waits for the end of the job in the foreground."""
        self.expect("prompt> ")
        return int(self.run("echo $?"))


@pytest.fixture
def terminal(store):
    store.wait_until_ready()
    terminal = Terminal(store)
    yield terminal
    # The hangup ends the shell and its jobs.
    os.close(terminal.master)
    terminal.shell.wait(HANG)


def test_a_command_reads_the_terminal_also_in_a_pipeline(terminal):
    for line in "lock input -- sh -c '{}'", "true | lock input -- sh -c '{}' | cat":
        terminal.type(line.format("echo asking; read name </dev/tty; echo hello $name") + "\n")
        terminal.expect("asking")
        terminal.type("Anna\n")
        terminal.expect("hello Anna")
        assert terminal.exit_code() == 0


@pytest.mark.parametrize("wrapper", ["", "timeout 600"])
def test_ctrl_c_reaches_the_command_and_frees_the_lock(store, terminal, wrapper):
    script = 'trap "exit 5" INT; echo running; while :; do sleep 0.1; done'
    terminal.type(f"lock interrupted --ttl {HOUR}s -- {wrapper} sh -c '{script}'\n")
    terminal.expect("running")
    terminal.type("\x03")
    assert terminal.exit_code() == 5
    store.seedbed("kv", "holder", "interrupted", status=1)


def test_ctrl_c_ends_a_waiter(contest, terminal):
    contest.enter(HOUR)
    contest.wait_for_term(0)
    terminal.type(f"lock {contest.name} -- true\n")
    # `lock` is the shell's only child, and starts its watchdog before it waits.
    wait_for("the waiter", lambda: any(children(lock) for lock in children(terminal.shell.pid)))
    terminal.type("\x03")
    assert terminal.exit_code() == 128 + signal.SIGINT


def test_ctrl_z_does_not_stop_the_watchdog_while_it_is_part_of_the_job(contest, terminal):
    """It leaves the job only after the command has started. If it were stopped in between, nobody would end the command."""
    contest.enter(HOUR)
    contest.wait_for_term(0)
    terminal.type(f"lock {contest.name} -- true\n")

    def watchdogs():
        descendants = (pathlib.Path(f"/proc/{child}") for lock in children(terminal.shell.pid) for child in children(lock))
        return [process for process in descendants if (process / "comm").read_text() == "lock-watchdog\n"]

    wait_for("the watchdog", watchdogs)
    terminal.type("\x1a")
    assert terminal.exit_code() == 128 + signal.SIGTSTP
    assert "(stopped)" not in (watchdogs()[0] / "status").read_text()


def test_a_job_continues_after_a_short_ctrl_z(terminal):
    terminal.type(f"lock suspended --ttl {HOUR}s -- sh -c 'echo asking $$ .; read name; echo hello $name'\n")
    terminal.expect("asking")
    status = pathlib.Path(f"/proc/{int(terminal.expect('.'))}/status")
    terminal.type("\x1a")
    # The shell prompts once `lock` has stopped. Until the command has, too, its `read` can take a letter of the next line.
    wait_for("the stopped command", lambda: "(stopped)" in status.read_text())
    assert terminal.exit_code() == 128 + signal.SIGTSTP
    terminal.type("fg\nAnna\n")
    terminal.expect("hello Anna")
    assert terminal.exit_code() == 0


@pytest.mark.parametrize("inner", ["", "{program} kv lock inner --ttl 1h --"], ids=["alone", "nested"])
def test_a_job_that_ctrl_z_stops_for_longer_than_its_lease_is_killed(store, contest, terminal, inner):
    script = 'trap "" TERM; echo running $$ .; read name'
    # The watchdog has a sixth of the lease to end the command, which must be enough on a busy machine.
    terminal.type(f"lock '{contest.name}' --ttl {STURDY}s -- {inner.format(program=store.program)} sh -c '{script}'\n")
    terminal.expect("running")
    command = int(terminal.expect("."))
    terminal.type("\x1a")
    terminal.expect("prompt> ")
    # The next holder fails if the command is still there.
    store.seedbed("kv", "lock", contest.name, "--", "test", "!", "-e", f"/proc/{command}/cwd")
    terminal.type("fg\n")
    terminal.expect("the command was ended")
    assert terminal.exit_code() == 1


def children(parent):
    processes = (int(path.name) for path in pathlib.Path("/proc").glob("[0-9]*"))
    return [process for process in processes if parent_of(process) == parent]
