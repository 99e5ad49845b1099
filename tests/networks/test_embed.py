"""The examples of seedbed-embed as processes. They are in the folder `examples` beside the program."""

import os
import pathlib
import re
import signal
import subprocess
import tarfile

import pytest
from deployment import FIRST_PORT, empty, wait_for

SOURCES = pathlib.Path(__file__).parents[2] / "real/embed/examples"
STORED = pathlib.Path(__file__).parents[1] / "stored"


@pytest.fixture
def site():
    with empty() as deployment:
        yield deployment


def write_folders(site, name, *options, status=0):
    place = [f"--set=host={site.host}", f"--set=api_port={FIRST_PORT}", f"--set=port={FIRST_PORT + 3}"]
    return site.seedbed("up", name, "--dir", ".", *place, *(options or ["--only"]), status=status)


def voters(site, name):
    write_folders(site, name)
    return [site.add(f"n{number}", relayed=False) for number in range(3)]


def embed(node, example, *words):
    """Runs the node inside an example, with an empty log."""
    program = pathlib.Path(node.program).parent / "examples" / example
    with node.log.open("wb") as log:
        node.process = subprocess.Popen([program, node.folder, *words], stdout=log, stderr=log)


def tokens(node):
    return [int(token) for token in re.findall(r"works with token (\d+)\n", node.log.read_text())]


def next_leader(nodes, above):
    def newest(node):
        return max(tokens(node), default=0)

    wait_for(f"a token above {above}", lambda: max(map(newest, nodes)) > above)
    leader = max(nodes, key=newest)
    return leader, newest(leader)


def wait_for_notes(node, *texts):
    wait_for(f"{texts} at {node.folder}", lambda: all(f"has: {text}\n" in node.log.read_text() for text in texts))


@pytest.mark.parametrize("example", ["leader", "notes"])
def test_an_example_has_at_most_30_lines(example):
    assert len((SOURCES / f"{example}.rs").read_text().splitlines()) <= 30


def test_a_paused_and_a_killed_leader_are_replaced(site):
    nodes = voters(site, "kv")
    for node in nodes:
        embed(node, "leader")
    paused, first = next_leader(nodes, 0)
    paused.process.send_signal(signal.SIGSTOP)
    os.waitpid(paused.process.pid, os.WUNTRACED)
    worked = tokens(paused).count(first)
    killed, second = next_leader(nodes, first)
    paused.process.send_signal(signal.SIGCONT)
    wait_for("the loss", lambda: f"has lost token {first}\n" in paused.log.read_text())
    assert tokens(paused).count(first) == worked

    killed.kill()
    next_leader([node for node in nodes if node is not killed], second)
    held = [token for node in nodes for token in set(tokens(node))]
    assert len(held) == len(set(held))
    embed(killed, "leader")
    site.wait_for_success("status")


def test_offline_writes_survive_a_kill_and_then_sync(site):
    desk, laptop, _ = voters(site, "documents")
    for node, text in (desk, "milk"), (laptop, "tea"):
        embed(node, "notes", text)
        wait_for_notes(node, text)
        node.kill()
    for node in desk, laptop:
        embed(node, "notes")
    for node in desk, laptop:
        wait_for_notes(node, "milk", "tea")


def test_commands_work_with_an_embedded_node_and_never_stop_it(site):
    application, *_ = voters(site, "documents")
    # This leaves the note of a process behind.
    application.start()
    wait_for("the note", (application.folder / "pid").exists)
    application.kill()
    embed(application, "notes", "milk")
    wait_for_notes(application, "milk")

    assert "inside an application" in write_folders(site, "documents", status=2).stderr
    try:
        assert "started 2 of 3 nodes" in write_folders(site, "documents", "--detach").stdout
        site.wait_for_success("status")
    finally:
        stopped = site.seedbed("down", "--dir", ".").stdout
    assert "n0 runs inside an application" in stopped
    assert "2 nodes stopped" in stopped

    site.seedbed("join", site.seedbed("token", "new", application.file).stdout.strip(), "--dir", "joined", "--only")
    joined = site.add("joined", relayed=False)
    joined.start()
    wait_for("the joined node", joined.is_ready)
    site.seedbed("docs", "add", "notes", '{"text": "tea"}', at=[joined])
    wait_for_notes(application, "tea")
    joined.kill()

    site.seedbed("backup", ".", "all.tar")
    assert "new keys" in site.seedbed("restore", "all.tar", "copy").stdout
    site.seedbed("backup", "n0", "n0.tar")
    site.seedbed("restore", "n0.tar", "restored", status=2)
    application.kill()
    site.seedbed("restore", "n0.tar", "restored")
    restored = site.add("restored", relayed=False)
    embed(restored, "notes")
    wait_for_notes(restored, "milk", "tea")


@pytest.mark.parametrize(("release", "notes", "leader"), [("e589482", "desk", "voter/n0"), ("9be9eca", "notes/n0", "leader/n0")])
def test_stored_nodes_keep_their_notes_and_tokens(site, release, notes, leader):
    with tarfile.open(STORED / release / "embedded.tar.xz") as archive:
        archive.extractall(site.folder, filter="tar")
    for file in site.folder.rglob("NODE.toml"):
        file.write_text(file.read_text().replace("127.0.0.1", site.host))
    desk = site.add(notes, relayed=False)
    embed(desk, "notes", "tea")
    wait_for_notes(desk, "buy milk", "call Anna", "tea")
    voter = site.add(leader, relayed=False)
    embed(voter, "leader")
    # An empty store would begin with 3, as the stored one did.
    assert next_leader([voter], 0)[1] > 3


def test_an_application_collects_tombstones_once_its_lost_peers_are_revoked(site):
    desk, laptop, _ = voters(site, "documents")
    embed(desk, "notes")
    embed(laptop, "notes", "tea")
    wait_for_notes(desk, "tea")
    laptop.kill()

    def has_tombstones(count: int) -> bool:
        return bool(re.search(rf"\nseedbed_documents_tombstones\S* {count}\n", desk.ask("GET", "/metrics").body.decode()))

    assert desk.ask("POST", "collections/notes/delete-matching", {"text": "tea"}).status == 202
    wait_for("the tombstone", lambda: has_tombstones(1))
    for peer in "n1", "n2":
        site.seedbed("key", "revoke", peer, at=[desk], status=None)
    wait_for("its collection", lambda: has_tombstones(0))
