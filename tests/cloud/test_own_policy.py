"""Policies in Rust decide in a deployed cloud, and no node uses its data without them.

The program is `examples/own_service.rs`. Build it beside the command: `cargo build --example own_service`.
"""

import json
import os
import pathlib
import tarfile

from clouds import Cloud, contents, run, wait_for

PLAIN = pathlib.Path(os.environ["SEEDBED"])
PROGRAM = PLAIN.parent / "examples/own_service"
CLOUD = """
nodes = 3
service.access.protocol = "access"

[service.files]
copies = 2
policy.placement = "in-order"

[service.tasks]
heartbeat = "500ms"
silence = "1500ms"
validation = "none"
policy.node = "urgent-only"
policy.params.node.priority_min = 5
"""
CHUNKS = 6
SUBMIT = ("task", "submit", "--program", "primes", "--argument", "100")


def assert_only_urgent_tasks_run(cloud):
    wait_for("a hub", lambda: cloud.seedbed("task", "status", "0", status=None).returncode == 0)
    assert cloud.seedbed(*SUBMIT, "--priority", "5", "--wait").out.strip() == "25"
    assert "validated" not in cloud.seedbed("task", "status", "0").out


def chunks_by_node(cloud):
    health = json.loads(cloud.seedbed("files", "health", "--json", status=None).out or "{}")
    return sorted(node["chunks"] for node in health.get("nodes", []))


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
        (tmp_path / "file").write_bytes(bytes(CHUNKS << 20))
        old.seedbed("files", "put", tmp_path / "file", "file")
        wait_for("one spare node", lambda: chunks_by_node(old) == [0, CHUNKS, CHUNKS])
        assert "the state of `scheduler` is not checked" in old.seedbed("cloud", "backup", tmp_path / "backup.tar").out
        alpha = old["alpha"]
        alpha.kill()
        assert_only_urgent_tasks_run(old)

        assert (alpha.folder / "data/format").read_text().startswith("seedbed data 2\n")
        file = (alpha.folder / "NODE.toml").read_text()
        other = file.replace("priority_min = 5", "priority_min = 6")
        built_in = file.replace('"urgent-only", params = { node = { priority_min = 5 } }', '"least-loaded"')
        assert "unknown node policy `urgent-only`" in refusal(PLAIN, alpha, file)
        assert '"urgent-only", version 1, { priority_min = 5 }' in refusal(PROGRAM, alpha, built_in)
        assert "priority_min = 6" in refusal(PROGRAM, alpha, other)
        assert "only in the simulator" in refusal(PROGRAM, alpha, file.replace("urgent-only", "mine.py:Mine"))
        (alpha.folder / "NODE.toml").write_text(other)
        assert "priority_min = 6" in run(PROGRAM, "cloud", "rescue", alpha.folder, tmp_path / "rescued.tar", status=2).err

        # If its own folder no longer stops the founder, its peers do, and they keep their files.
        stored = alpha.folder / "data/services/scheduler/format"
        stored.write_text(stored.read_text().replace("priority_min = 5", "priority_min = 6"))
        alpha.start()
        wait_for("a refused link", lambda: "with custom policies" in alpha.log.read_text())
        wait_for("a refused configuration", lambda: "cannot adopt" in old["beta"].log.read_text())
        assert "priority_min = 5" in (old["beta"].folder / "NODE.toml").read_text()

    with tarfile.open(tmp_path / "backup.tar") as archive:
        parts = {part["name"]: part for part in json.load(archive.extractfile("cloud.json"))["services"]}
    assert parts["files"]["policies"] == ['placement = "in-order", version 1, {}']
    backup = (tmp_path / "backup.tar", "--cluster-key", old.cluster_key)
    assert "urgent-only" in run(PLAIN, "cloud", "verify", *backup, status=2).err
    with Cloud(tmp_path / "new", program=PROGRAM) as new:
        new.found("beta", "gamma", verb=("restore", *backup))
        assert_only_urgent_tasks_run(new)
        wait_for("one spare node", lambda: chunks_by_node(new) == [0, CHUNKS, CHUNKS])
