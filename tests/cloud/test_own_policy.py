"""A policy in Rust decides in a deployed cloud, and no node uses its data without it.

The program is `examples/own_service.rs`. Build it beside the command: `cargo build --example own_service`.
"""

import os
import pathlib

from clouds import Cloud, contents, run, wait_for

PLAIN = pathlib.Path(os.environ["SEEDBED"])
PROGRAM = PLAIN.parent / "examples/own_service"
CLOUD = """
nodes = 3
service.access.protocol = "access"

[service.tasks]
heartbeat = "500ms"
silence = "1500ms"
validation = "none"
policy.node = "urgent-only"
policy.params.node.priority_min = 5
"""
SUBMIT = ("task", "submit", "--program", "primes", "--argument", "100")


def assert_only_urgent_tasks_run(cloud):
    wait_for("a hub", lambda: cloud.seedbed("task", "status", "0", status=None).returncode == 0)
    assert cloud.seedbed(*SUBMIT, "--priority", "5", "--wait").out.strip() == "25"
    assert "validated" not in cloud.seedbed("task", "status", "0").out


def refusal(program, machine, node_file):
    """What a program says when it is to run a stopped machine with this file."""
    (machine.folder / "NODE.toml").write_text(node_file)
    before = contents(machine.folder)
    said = run(program, "node", machine.folder / "NODE.toml", status=2, timeout=60).err
    assert contents(machine.folder) == before
    return said


def test_a_policy_survives_failover_and_restore_and_guards_its_data(tmp_path):
    (tmp_path / "urgent.toml").write_text(CLOUD)
    with Cloud(tmp_path / "old", program=PROGRAM) as old:
        old.found("beta", "gamma", verb=("found", "--from", tmp_path / "urgent.toml"))
        old.seedbed(*SUBMIT, "--priority", "4")
        assert_only_urgent_tasks_run(old)
        old.seedbed("cloud", "backup", tmp_path / "backup.tar")
        alpha = old["alpha"]
        alpha.kill()
        assert_only_urgent_tasks_run(old)

        assert (alpha.folder / "data/format").read_text().startswith("seedbed data 2\n")
        file = (alpha.folder / "NODE.toml").read_text()
        other = file.replace("priority_min = 5", "priority_min = 6")
        built_in = file.replace('"urgent-only", params = { node = { priority_min = 5 } }', '"least-loaded"')
        assert "unknown node policy `urgent-only`" in refusal(PLAIN, alpha, file)
        assert '"urgent-only", version 1, { priority_min = 5 }' in refusal(PLAIN, alpha, built_in)
        assert "priority_min = 6" in refusal(PROGRAM, alpha, other)
        assert "only in the simulator" in refusal(PROGRAM, alpha, file.replace("urgent-only", "mine.py:Mine"))

        # If its own folder no longer stops a node, its peers do. It is not the founder, whose file the others would adopt.
        beta = old["beta"]
        beta.kill()
        for path in (beta.folder / "data/services/scheduler/format", beta.folder / "NODE.toml"):
            path.write_text(path.read_text().replace("priority_min = 5", "priority_min = 6"))
        beta.start()
        wait_for("a refused link", lambda: "with custom policies" in beta.log.read_text())

    assert "urgent-only" in run(PLAIN, "cloud", "verify", tmp_path / "backup.tar", status=2).err
    with Cloud(tmp_path / "new", program=PROGRAM) as new:
        new.found("beta", "gamma", verb=("restore", tmp_path / "backup.tar"))
        assert_only_urgent_tasks_run(new)
