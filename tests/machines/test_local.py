"""`run --cluster` with all nodes on this machine."""

import contextlib
import glob
import json
import os
import random
import shutil
import signal
import socket
import stat
import subprocess
import time
import urllib.request

import pytest
from conftest import SEEDBED

from scenarios import DOCUMENTS, FILES, KV, RAFT, TASKS, TIMEOUTS, fault, scenario


def wait_until(condition, seconds):
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.02)


def node_tables(*tables):
    """On free ports. Each table may have further keys."""
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(2 * len(tables))]
    ports = iter([each.getsockname()[1] for each in sockets])
    for each in sockets:
        each.close()
    return "".join(f'[[node]]\naddress = "127.0.0.1:{next(ports)}"\napi = "localhost:{next(ports)}"\n{keys}\n' for keys in tables)


@pytest.mark.parametrize("text", [KV, TASKS, DOCUMENTS, FILES], ids=["kv", "tasks", "documents", "files"])
def test_a_core_runs_and_its_measured_scenario_has_the_same_commands(lab, text):
    printed = lab.run(text)
    assert "do not apply" in printed and "loses no unsynced write" in printed
    lab.seedbed("run", "real/measured.toml", "--out", "simulated")
    [real], [simulated] = lab.table("real/runs.csv"), lab.table("simulated/runs.csv")
    assert (real["digest"], real["verdict"], real["records_lost"]) == ("real", simulated["verdict"], "")
    assert int(real["sent"]) > 0 and lab.samples("latency_ms")
    # The clients draw from the seed, so both engines get the same requests. Those of `files` first wait for their stored data.
    assert text == FILES or len(lab.samples("latency_ms")) == len(lab.samples("latency_ms", "simulated"))
    assert "latency" in lab.seedbed("diff", "real", "simulated")
    steps = [float(row["ms"]) for row in lab.table("real/machines.csv") if row["quantity"] == "cpu_per_step"]
    assert steps and min(steps) > 0


def test_faults_strike_the_leader_in_a_sweep_over_the_nodes(lab):
    faults = [
        fault("crash", "1s", target="leader", at="2s"),
        fault("pause", "1500ms", target="leader", at="4500ms"),
        fault("partition", "1500ms", sides=["leader"], at="7500ms"),
    ]
    sweep = '[[sweep]]\nkey = "cluster.nodes"\nvalues = [3, 5]\n'
    lab.run(scenario("raft", 3, TIMEOUTS + "".join(faults) + sweep, duration="9s", heal="1s"))
    runs = lab.table("real/runs.csv")
    assert [run["crashes"] for run in runs] == ["1", "1"]
    assert all(int(run["leader_changes"]) >= 3 for run in runs)
    # Nobody stands for election before its timeout, which began at most a heartbeat before the fault.
    assert len(lab.samples("failover_ms")) >= 4 and min(lab.samples("failover_ms")) > 150
    lab.seedbed("run", "real/measured.toml", "--out", "simulated")


def test_a_node_that_is_down_from_the_start_counts_and_can_be_cut_off(lab):
    faults = fault("crash", "2s", target="2", at="0s") + fault("partition", "1s", sides=["0"], at="500ms")
    lab.run(scenario("raft", 3, TIMEOUTS + faults, duration="3s", heal="1s"))
    assert lab.table("real/runs.csv")[0]["crashes"] == "1"


def test_the_measured_scenario_of_many_unequal_links_loads_without_a_warning(lab):
    lab.write("cluster.toml", "nodes = 16")
    text = scenario("bully", 16, "", duration="500ms", heal="0s")
    lab.run(text)
    rows = lab.table("real/machines.csv")
    for number, row in enumerate(rows):
        row["ms"] = str(number)
    lab.write("real/machines.csv", "\n".join(",".join(row) for row in [rows[0], *map(dict.values, rows)]) + "\n")
    # The runs are there, so this only writes the results again.
    lab.run(text)
    assert (lab.folder / "real/measured.toml").read_text().count("network.link.") > 90
    assert "warning" not in lab.seedbed("run", "real/measured.toml", "--set", "run.duration=20s", "--out", "simulated")


def test_nodes_that_get_no_cpu_time_violate_no_condition(lab):
    check = '[[check]]\neventually = "one-leader"\nwithin = "1s"\n'
    with lab.start(*lab.on_machines(scenario("raft", 3, TIMEOUTS + check, duration="2s", heal="1s"))) as command:
        wait_until(lambda: list(lab.temporary.glob("*/data")), 60)
        for pid in [pid for pid, words in lab.processes().items() if "node" in words]:
            os.kill(pid, signal.SIGSTOP)
        printed = command.stdout.read()
    assert command.returncode != 1 and "overloaded" in printed, printed


def test_stale_reads_are_found_under_cuts(lab):
    clients = '[workload]\nkind = "closed"\nclients = 6\nthink = "10ms"\ntimeout = "100ms"\ncommand = { keys = 1 }\n'
    cuts = fault("partition", "1200ms", sides=["leader"], every="2s") + '[[check]]\ncheck = "linearizable"\n'
    printed = lab.run(scenario("kv", 3, 'params.flaw = "stale-reads"\n' + clients + cuts, duration="7s", heal="0s"), code=1)
    assert "linearizable" in printed


@pytest.mark.parametrize(
    ("addition", "message"),
    [
        (fault("lossy", loss=0.1, at="1s"), "can only cut the links"),
        (fault("crash", target="0", at="1s", disk="everything"), "cannot empty the disks"),
        ("[clocks]\ndrift_ppm = 5", "cannot set the clocks"),
        ('[[sweep]]\nkey = "network.latency"\nvalues = ["1ms", "2ms"]', "`network.latency`, which does not apply"),
        ('[[sweep]]\nkey = "cluster.nodes"\nvalues = [3, 6]', "needs 6 nodes, but the cluster file has 5"),
        ('[[node]]\naddress = "a"\nlauncher = ["touch", "launched"]', "unknown key `node`"),
    ],
)
def test_what_cannot_work_is_refused_before_anything_starts(lab, addition, message):
    assert message in lab.run(RAFT + addition, code=2)
    assert not (lab.folder / "real").exists()


def test_a_machine_that_fails_gives_an_error_and_no_verdict(lab):
    other = lab.folder / "other-build"
    shutil.copy(SEEDBED, other)
    with other.open("ab") as file:
        file.write(b"\0")
    for keys, message in [
        ('launcher = ["sh", "-c", "echo no route to host >&2; exit 255"]', "no route to host"),
        ('launcher = ["no-such-launcher"]', "cannot start `no-such-launcher` for n1"),
        (f'program = ["{other}"]', "another build"),
        ('listen = "127.0.0.2"\napi_listen = "localhost"', "cannot reach n1"),
    ]:
        lab.write("cluster.toml", node_tables("", keys, ""))
        assert message in lab.run(RAFT, code=2)
        assert not (lab.folder / "real/runs.csv").exists()
    other.unlink()


def test_secrets_stay_private_and_finished_runs_are_kept(lab):
    lab.write("cluster.toml", node_tables("", 'launcher = ["sh", "-c", "echo Welcome; exec \\"$@\\"", "sh"]', ""))
    arguments = lab.on_machines(scenario("raft", 3, "", duration="2s", heal="0s"), "--seeds", "2")
    with lab.start(*arguments) as command:
        tokens = set()
        while len(tokens) < 2:
            assert command.poll() is None, command.stdout.read()
            time.sleep(0.02)
            folder = next(map(os.path.dirname, glob.glob(f"{lab.temporary}/*/recording")), "gone")
            folder = lab.folder / folder
            # The first run may end meanwhile.
            with contextlib.suppress(FileNotFoundError):
                mode, file, token = folder.stat().st_mode, (folder / "NODE.toml").read_text(), (folder / "token").read_text()
                assert stat.S_IMODE(mode) == 0o700 and "private_reads = false" not in file
                tokens.add(token)
        assert not any(token in str(lab.processes()) for token in tokens)
        os.killpg(command.pid, signal.SIGINT)
        assert "interrupted after 1 of 2 runs" in command.stdout.read()
    wait_until(lambda: not lab.processes(), 10)
    assert "1 run in" in lab.seedbed(*arguments)
    results = b"".join(path.read_bytes() for path in (lab.folder / "real").rglob("*") if path.is_file())
    for secret in [*tokens, "PRIVATE KEY", "seedrec1", "Welcome", "127.0.0.1"]:
        assert secret.encode() not in results


@pytest.mark.parametrize("seed", range(int(os.environ.get("INTERRUPTIONS", "4"))))
def test_no_process_outlives_an_interrupted_command(lab, seed):
    draw = random.Random(seed)
    paused = fault("pause", "1min", target="0", at="100ms") + fault("crash", "1min", target="1", at="300ms")
    kill, number = [
        (os.kill, signal.SIGKILL),
        (os.killpg, signal.SIGKILL),
        (os.killpg, signal.SIGINT),
        (os.kill, signal.SIGSTOP),
    ][seed % 4]
    with lab.start(*lab.on_machines(scenario("raft", 3, paused, duration="1min"))) as command:
        wait_until(lab.processes, 60)
        time.sleep(draw.uniform(0, 2.5))
        kill(command.pid, number)
        try:
            wait_until(lambda: not lab.processes(), 10)
        finally:
            command.kill()
    assert list(lab.temporary.glob("seedbed-run-*")) == []


def test_the_folders_of_up_only_work_wherever_they_are_copied(lab):
    lab.write("trio.toml", 'protocol = "kv"\n' + node_tables(*['launcher = ["false"]'] * 3))
    assert "--only" in lab.seedbed("up", "trio.toml", code=2)
    apis = [line.split()[1] for line in lab.seedbed("up", "trio.toml", "--only", "--dir", "home").splitlines() if "NODE" in line]
    for number in range(3):
        shutil.copytree(lab.folder / f"home/n{number}", lab.folder / f"machine{number}/node")
    shutil.rmtree(lab.folder / "home")
    headers = {"Authorization": f"Bearer {(lab.folder / 'machine0/node/token').read_text().strip()}"}

    def is_linked(api):
        try:
            with urllib.request.urlopen(urllib.request.Request(f"{api}/api/v1/status", headers=headers), timeout=5) as answer:
                return [link["up"] for link in json.load(answer)["links"]] == [True, True]
        except OSError:
            return False

    nodes = [subprocess.Popen([SEEDBED, "node", lab.folder / f"machine{number}/node/NODE.toml"]) for number in range(3)]
    try:
        wait_until(lambda: len(apis) == 3 and all(map(is_linked, apis)), 30)
    finally:
        for node in nodes:
            node.kill()
            node.wait()


def test_tasks_of_constant_length_follow_a_recursion_over_their_arrivals(lab):
    """G/D/c: a task starts when it has arrived, and the task c places before it has ended."""
    arrivals = [1.5 + 0.1 * number for number in range(12)]
    clients = (
        '[workload]\nkind = "constant"\nevery = "100ms"\nstart = "1500ms"\ncount = 12\nto = "hub"\ncommand = { work = "600ms" }\n'
    )
    lab.run(scenario("tasks", 3, clients, heal="4s"))
    ends = []
    for arrival in arrivals:
        ends.append(max([arrival, *ends[-2:-1]]) + 0.6)
    responses = lab.samples("response_s")
    assert len(responses) == 12 and sum(responses) >= 0.99 * (sum(ends) - sum(arrivals))
