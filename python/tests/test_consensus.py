"""The Raft of `seedbed new --consensus` is sound, is measured like `kv`, and its test finds bugs."""

import pytest
import seedbed

BESIDE_KV = """
    protocol = "mine.py:Mine"
    strict = true
    cluster.nodes = 5
    run = { duration = "5s", seeds = 2 }
    network.latency = { distribution = "uniform", from = "1ms", to = "9ms" }
    disk.sync = "2ms"
    sweep = [{ key = "protocol", values = ["mine.py:Mine", "kv"] }]
    workload = { kind = "closed", clients = 1, think = "0s", start = "1s", stop = "4s", to = "leader", command.reads = 0.0 }
"""


@pytest.fixture
def project(folder, monkeypatch):
    folder.seedbed("new", "--consensus", "mine")
    folder.path /= "mine"
    monkeypatch.chdir(folder.path)
    return folder


def test_the_scenario_has_no_warning(project):
    assert "warning" not in project.seedbed("run", "mine.toml", "--quick", "--no-report")


def test_a_write_takes_as_long_as_one_of_kv(project):
    """The second fastest of four round trips takes 9.0 ms on average, and the sync 2 ms."""
    project.write("mine.toml", BESIDE_KV)
    assert [float(run["latency_ms.mean"]) for run in project.run().rows("runs")] == pytest.approx([11.0] * 4, rel=0.05)


def test_the_property_test_passes(project):
    project.script("""
        import warnings
        from mine import Mine
        warnings.simplefilter("error")
        seedbed.property_test(Mine, runs=8)
    """)


def test_an_acknowledgement_before_the_disk_is_found_without_a_fault(project):
    path = project.path / "mine.py"
    path.write_text(
        path.read_text().replace("cx.send(leader, Appended(self.term, True", "cx.send_now(leader, Appended(self.term, True")
    )
    project.write("mine.toml", BESIDE_KV.replace(', "kv"', ""))
    project.seedbed("run", "mine.toml", "--no-report", "--out", "out", code=1)
    assert {run["violated"] for run in seedbed.load("out").rows("runs")} == {"stored-by-majority"}


def test_reads_alone_are_no_progress(folder):
    folder.script("""
        import pytest

        class Deaf(seedbed.Consensus):
            def on_command(self, cx, id, command):
                if command["type"] == "read":
                    cx.reply(id, None)

        with pytest.raises(seedbed.HuntFailure, match="progress"):
            seedbed.property_test(Deaf, runs=2)
    """)


def test_the_first_command_holds_with_the_same_client_on_both_sides(project):
    """With the seed 3, a repeated write of `kv` used to take effect twice."""
    said = project.seedbed("run", "mine.toml", "--seeds", 4, "--no-report")
    assert "warning" not in said and "repeat a write" not in said


def test_a_shrunk_run_has_its_commands_and_its_story_begins_with_the_entry(project):
    source = project.path / "mine.py"
    # Truncated entries return after a restart.
    source.write_text(source.read_text().replace("self.log[index:] = [entry]", "self.log[index : index + 1] = [entry]", 1))
    project.script("""
        import re
        import pytest
        from mine import Mine

        with pytest.raises(seedbed.HuntFailure) as failure:
            seedbed.property_test(Mine, nodes=[3])
        finding = failure.value.findings[0]
        assert "[workload]" not in finding.path.read_text()
        position = re.search(r"entry (\\d+)", finding.message)[1]
        # The node that first gets the value may have held another one there.
        first = rf"1\\. At \\S+ n\\d (stores value A as entry {position}\\b|replaces entry {position} by value A)"
        story = rf" {first}.*commits value . as entry {position}\\b"
        assert re.search(story, str(failure.value), re.S)
    """)


PRIMARY = """
    class Mine(seedbed.Consensus):
        def on_command(self, cx, id, command):
            if cx.me == 0:
                cx.reply(id, None)
            else:
                cx.redirect(id, 0)
"""
FAR_CLIENT = """
    network.link = [{ from = "2", to = "0", latency = "40ms" }]
    workload = { kind = "constant", every = "500ms", count = 3, to = "2", attempts = 2, timeout = "1s", command.reads = 1.0 }
"""


def test_a_redirect_costs_the_way_from_the_first_node_and_back(folder):
    folder.protocol(PRIMARY, FAR_CLIENT, duration="3s")
    for engine, slack in ("sim", 0.01), ("real", 1000):
        folder.seedbed("run", "mine.toml", "--engine", engine, "--seeds", 1, "--no-report", "--out", engine)
        [run] = folder.rows(f"{engine}/runs.csv")
        assert 80 <= float(run["latency_ms.mean"]) < 80 + slack


def test_a_redirect_does_not_cross_a_partition(folder):
    folder.protocol(PRIMARY, FAR_CLIENT + 'fault = [{ kind = "partition", sides = ["2"], at = "0s" }]', duration="3s")
    assert {(run["answered"], run["failed"]) for run in folder.run().rows("runs")} == {("0", "3")}
