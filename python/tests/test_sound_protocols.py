"""Sound protocols unlike Raft raise no false alarm, and the default test still finds what is planted in them.

`SOUND_SEEDS=10 SOUND_RUNS=100` gives each protocol ten whole default tests.
"""

import os
import shutil
from pathlib import Path

import pytest
from conftest import EXAMPLES

SEEDS = range(int(os.environ.get("SOUND_SEEDS", 1)))
RUNS = int(os.environ.get("SOUND_RUNS", 12))
CONSENSUS = ["variants.py:Flexible", "variants.py:Weighted", "variants.py:Leased", "others.py:Chain", "others.py:Register"]
SYNC = ["others.py:Merkle", "ring.py:Ring"]


@pytest.fixture
def project(folder, monkeypatch):
    folder.seedbed("new", "--consensus", "mine")
    folder.path /= "mine"
    monkeypatch.chdir(folder.path)
    for file in (*Path(__file__).with_name("sound").glob("*.py"), EXAMPLES / "ring.py"):
        shutil.copy(file, folder.path)
    return folder


def imported(protocol):
    file, name = protocol.split(":")
    return f"from {file.removesuffix('.py')} import {name} as Tested"


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("protocol", CONSENSUS + SYNC)
def test_the_default_test_passes(project, monkeypatch, protocol, seed):
    monkeypatch.setenv("SEEDBED_SEED", str(seed))
    project.script(f"{imported(protocol)}\nseedbed.property_test(Tested, runs={RUNS})")


@pytest.mark.parametrize("protocol", ["mine.py:Mine", *CONSENSUS, *SYNC])
def test_no_crash_point_violates_a_check(project, protocol):
    """A crash between `cx.persist` and `cx.stored` used to hide a copy from `stored-by-majority`."""
    write = '{"type": "write", "key": "k", "value": "v"}'
    if protocol in SYNC:
        write = (
            '{"Update": {"operation": {"write": "v"}}}' if "Ring" in protocol else '{"Update": {"operation": {"increment": 1}}}'
        )
    cut = 'fault = [{ kind = "partition", sides = ["2"], at = "400ms" }]' if protocol.startswith(("mine", "variants")) else ""
    project.write(
        "points.toml",
        f"""
        protocol = "{protocol}"
        cluster.nodes = 3
        network.latency = "2ms"
        disk.sync = "1ms"
        run = {{ duration = "600ms", seeds = 1, dice = "staggered" }}
        command = [{{ at = "420ms", to = 0, what = '{write}' }}]
        {cut}
        """,
    )
    assert "✗" not in project.seedbed("crashpoints", "points.toml", "--seed", 0)


def test_a_promise_that_a_restart_forgets_is_found(project):
    project.script("""
        import pytest
        from variants import Leased

        with pytest.raises(seedbed.HuntFailure, match="no-two-leases|linearizable"):
            seedbed.property_test(Leased, nodes=[3], set={"params.keeps_promise": False})
    """)


def test_keys_that_share_one_value_are_found(project):
    project.script("""
        import pytest
        from others import Merkle

        class Mixed(Merkle):
            def read(self, key):
                return sum(Merkle.read(self, any_key) for any_key in self.increments)

        with pytest.raises(seedbed.HuntFailure, match="meaning"):
            seedbed.property_test(Mixed, runs=4)
    """)


def test_a_protocol_without_leaders_has_no_downtime_of_leaders(project):
    project.write(
        "beside.toml",
        """
        protocol = "others.py:Register"
        run = { duration = "3s", seeds = 3 }
        workload = { kind = "poisson", every = "50ms", attempts = 3 }
        sweep = [{ key = "protocol", values = ["others.py:Register", "kv"] }]
        comparison = [{ axis = "protocol", metric = ["unavailable_total_ms", "sent"], better = "lower" }]
        """,
    )
    said = " ".join(project.seedbed("run", "beside.toml", "--out", "out").split())
    runs = project.rows("out/runs.csv")
    assert {(run["protocol"] == "kv", run["unavailable_total_ms"] != "") for run in runs} == {(True, True), (False, False)}
    assert all(15 < float(run["throughput"]) < 25 for run in runs)
    assert "For `kv` and `others.py:Register`, messages of a node to itself count in `sent`" in said
    assert "The clients of `kv` repeat a write whose outcome is unknown, and those of `others.py:Register` do not" in said
    project.seedbed("run", "beside.toml", "--set", "workload=[]", "--out", "idle")
    assert {run["unavailable_total_ms"] for run in project.rows("idle/runs.csv") if run["protocol"] != "kv"} == {""}
    assert "repeat a write" not in project.seedbed("run", "beside.toml", "--set", "workload.repeat_writes=false", "--out", "same")
