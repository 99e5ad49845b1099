"""`run --cluster` on three network namespaces that are 20 ms apart. The command is 10 ms from each."""

import contextlib
import statistics
import time

import pytest
from hosts import Hosts

from scenarios import KV, fault, scenario

TWO_SECONDS_AHEAD = ["env", "FAKETIME_DONT_FAKE_MONOTONIC=1", "faketime", "-f", "+2s"]


@pytest.fixture
def connect(lab):
    with contextlib.ExitStack() as stack:

        def connect(delays=(10, 10, 10)):
            hosts = stack.enter_context(Hosts(lab.folder, delays))
            lab.prefix, hosts.environment = hosts.at_bridge, lab.environment
            lab.write("cluster.toml", hosts.cluster_file())
            return hosts

        yield connect


def measured(lab, quantity):
    return [float(row["ms"]) for row in lab.table("real/machines.csv") if row["quantity"] == quantity]


def test_kv_through_ssh_with_a_wrong_clock(lab, connect):
    hosts = connect()
    hosts.serve_ssh()
    lab.write("cluster.toml", hosts.cluster_file([["ssh", "a"], ["ssh", "b"], ["ssh", "c", *TWO_SECONDS_AHEAD]]))
    lab.run(KV.replace("keys = 3", "keys = 3, reads = 0.0") + fault("crash", target="leader", at="3s"))
    # `wirefilter` may deliver a packet up to a millisecond early.
    assert min(measured(lab, "round_trip")) >= 36 and min(measured(lab, "client_round_trip")) >= 18
    offsets, uncertainties = measured(lab, "clock_offset"), measured(lab, "clock_uncertainty")
    assert min(uncertainties) >= 9 and abs(offsets[2] - 2000) <= uncertainties[0] + uncertainties[2]
    # A write goes to the leader, and from there to a follower.
    assert min(lab.samples("latency_ms")) >= 54
    assert 100 < min(lab.samples("failover_ms")) < 1900
    lab.seedbed("run", "real/measured.toml", "--out", "simulated")
    assert statistics.median(lab.samples("latency_ms", "simulated")) >= 54


def test_unequal_distances_give_a_warning_and_links_of_their_own(lab, connect):
    connect([5, 5, 30])
    assert "the round trips from this command to the nodes differ" in lab.run(KV)
    assert 'from = \\"0\\", to = \\"1\\"' in (lab.folder / "real/measured.toml").read_text()
    lab.seedbed("run", "real/measured.toml", "--out", "simulated")


def test_a_check_that_the_clocks_could_decide_is_not_judged(lab, connect):
    """The command is 300 ms away. So it knows each time of the node only within 300 ms."""
    hosts = connect([300])
    hosts.serve_ssh()
    lab.write("cluster.toml", hosts.cluster_file([["ssh", "a"]]))
    params = 'params = { heartbeat = "50ms", timeout_min = "2s", timeout_max = "2010ms" }\n'
    # The lone node starts 0.3 s after the time zero, and leads 2 s later.
    checks = "".join(
        f'[[check]]\nname = "{name}"\nmetric = "first_leader_ms < {ms}"\n' for name, ms in [("near", 2450), ("far", 5000)]
    )
    # A written check that no run has judged fails the experiment.
    lab.run(scenario("raft", 1, params + checks, duration="6s", heal="0s"), code=1)
    verdicts = (lab.folder / "real/run_verdicts.csv").read_text().splitlines()
    assert (
        [line for line in verdicts if "within their uncertainty" in line] == [line for line in verdicts if "near" in line] != []
    )


def test_a_machine_that_is_cut_off_ends_the_command_and_its_own_node(lab, connect):
    hosts = connect()
    hosts.serve_ssh()
    lab.write("cluster.toml", hosts.cluster_file([["ssh", name] for name in "abc"]))
    with lab.start(*lab.on_machines(scenario("raft", 3, "", duration="1min"))) as command:
        while len(list(lab.temporary.glob("*/recording"))) < 3:
            assert command.poll() is None, command.stdout.read()
            time.sleep(0.05)
        hosts.cut(1)
        printed = command.stdout.read()
    assert command.returncode == 2 and "no verdict, because of the machine of n1 (`ssh b`): it no longer answers" in printed
    time.sleep(2)
    assert lab.processes() == {} and list(lab.temporary.iterdir()) == []


def test_a_cloud_without_users_signs_a_certificate_for_each_address_off_loopback(lab, connect):
    connect([1])
    lab.write("small.toml", 'nodes = 1\nservice.kv.protocol = "kv"\n')
    lab.seedbed("cloud", "found", "--from", "small.toml", "--name", "alpha", "--host", "10.0.0.100", "--only")
    trusted = (lab.folder / "seedbed-cloud/ca.pem").read_text()
    for host in ["10.0.0.100", "127.0.0.9"]:
        lab.seedbed("cloud", "address", "--host", host)
        with lab.start("node", "seedbed-cloud/NODE.toml") as node:
            try:
                assert any("its HTTP API is" in line for line in node.stdout)
                lab.seedbed("key", "list", "--api", f"https://{host}:7500")
                assert "this port speaks TLS" in lab.seedbed("key", "list", "--api", f"http://{host}:7500", code=2)
            finally:
                node.terminate()
    assert (lab.folder / "seedbed-cloud/ca.pem").read_text() == trusted
