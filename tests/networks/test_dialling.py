"""A cluster works if one node of each pair can dial the other."""

import shutil
import signal
import stat
import time

import pytest
from deployment import Node, cluster, wait_for
from firewall import KINDS, firewall
from members import complaints, join_cluster, link_counts, wait_until_connected
from shaping import Shape

DOCUMENTS = "collections/notes/documents"
LANES = 2
CREATED = 201
EXISTS = 409


def assert_sync(nodes: list[Node], label: str) -> None:
    """Each of these nodes writes a document, and gets those of the others."""
    paths = [f"{DOCUMENTS}/{label}-{number}" for number in range(len(nodes))]
    for node, path in zip(nodes, paths, strict=True):
        assert node.ask("PUT", "collections/notes?copies=1", {}).status in (CREATED, EXISTS)
        assert node.ask("PUT", f"{path}?copies=1", {"v": 1}).status == 201
    wait_for("all documents everywhere", lambda: all(node.ask("GET", path).status == 200 for node in nodes for path in paths))


def move(node: Node, port: int) -> None:
    """Edits the address in its own file, and in no other."""
    host, before = node.address
    node.kill(signal.SIGTERM)
    node.file.write_text(node.file.read_text().replace(f'"{host}:{before}"', f'"{host}:{port}"'))
    node.address = node.address._replace(port=port)
    node.start()


def test_replicas_sync_from_new_addresses():
    with cluster("documents", nodes=2) as deployment:
        nodes = deployment.nodes
        laptop = join_cluster(deployment, "laptop", via=nodes[1])
        laptop.start()
        wait_until_connected(nodes)
        # The laptop comes first: it must announce its address, or the other one would not find it afterwards.
        for node, port in [(laptop, 7701), (nodes[1], 7702)]:
            move(node, port)
            wait_until_connected(nodes)
            assert_sync(nodes, str(port))


@pytest.mark.parametrize("kind", KINDS)
def test_a_machine_joins_from_behind_a_firewall(kind):
    with cluster("documents", Shape(), nodes=2) as deployment:
        nodes = deployment.nodes
        laptop = join_cluster(deployment, "laptop", via=nodes[1], relayed=True)
        with firewall(laptop, kind):
            laptop.start()
            wait_until_connected(nodes)
            assert_sync(nodes, "first")
            # It hears of a later member only if it calls back, and must then dial that one.
            join_cluster(deployment, "later", via=nodes[0]).start()
            wait_until_connected(nodes)
            assert_sync(nodes, "second")
            assert [line for node in nodes for line in complaints(node)] == []


@pytest.mark.parametrize(("hidden", "kind"), [(0, "silent"), (2, "refusing")])
def test_a_voter_behind_a_firewall_makes_a_majority_and_hears_of_new_keys(hidden, kind):
    with cluster("kv", Shape()) as deployment, firewall(node := deployment.nodes[hidden], kind):
        other, third = (each for each in deployment.nodes if each is not node)
        # The command waits only 3 s for the members to be told.
        deployment.seedbed("key", "rotate", "--overlap", "1s", at=[other], status=None)
        wait_for("the new key", lambda: "now uses the key" in other.log.read_text())
        wait_for("all members to be told", lambda: not other.ask("GET", "members").json()["behind"])
        third.kill()
        other.kill()
        other.start()
        wait_for("a write", lambda: other.ask("PUT", "kv/colour", b"blue").status in (200, 201))
        assert node.ask("GET", "kv/colour").body == b"blue"


def test_crossing_dials_leave_one_lasting_connection_for_each_lane():
    # The handshakes of the first node hang until the second one has started, however long that takes.
    with cluster("documents", Shape(round_trip=0.2), nodes=2, settings=["limits.handshake=60s"]) as deployment:
        nodes = deployment.nodes
        for node in nodes:
            node.kill()
        for node in nodes:
            node.relay.silence()
            node.start()
        # Each relay holds the dials of both lanes and a membership exchange, each with two ends. They all continue at once.
        wait_for("dials from both sides", lambda: all(len(node.relay.ends) >= 2 * (LANES + 1) for node in nodes))
        for node in nodes:
            node.relay.silence(False)
        wait_until_connected(nodes)
        assert_sync(nodes, "first")
        wait_for("one connection for each lane", lambda: sum(len(node.relay.ends) for node in nodes) == 2 * LANES)
        before = [link_counts(node)["connected"] for node in nodes]
        # This is several times the head start of the lower node.
        time.sleep(3)
        assert_sync(nodes, "second")
        assert [link_counts(node)["connected"] for node in nodes] == before
        assert max(before) <= 2 * LANES
        assert [line for node in nodes for line in complaints(node)] == []


def test_a_joined_node_has_a_token_of_its_own():
    with cluster("documents", nodes=2) as deployment:
        member = deployment.nodes[0]
        # A folder that was prepared from another node's must not pass that node's token on.
        (deployment.folder / "prepared").mkdir()
        shutil.copy(member.token_file, deployment.folder / "prepared/token")
        joined = [join_cluster(deployment, name, via=member) for name in ("empty", "prepared")]
        for node in joined:
            assert stat.S_IMODE(node.token_file.stat().st_mode) == 0o600
            node.start()
        deployment.wait_until_ready()
        tokens = {node: node.token for node in [member, *joined]}
        for node, own in tokens.items():
            for token in tokens.values():
                node.token = token
                status = node.ask("PUT", "collections/notes?copies=1", {}).status
                assert status in ((CREATED, EXISTS) if token is own else (401,))
