"""Two copies of one node's folder never run side by side, and never replace each other in silence."""

import shutil
import signal

import pytest
from deployment import Deployment, Node, cloud, cluster, wait_for
from members import free_port, wait_until_connected, warnings

PERMANENT_FAILURE = 2


def copy_folder(deployment: Deployment, original: Node) -> None:
    original.kill(signal.SIGTERM)
    shutil.copytree(original.folder, deployment.folder / "copy")


def assert_refused(node: Node) -> None:
    node.start()
    assert node.process.wait(timeout=60) == PERMANENT_FAILURE
    node.process = None
    assert "from another copy of its folder" in node.log.read_text().splitlines()[-1]


def test_a_copy_of_a_machine_is_refused_while_the_original_runs_and_gives_its_place_back():
    with cloud() as deployment:
        nodes = list(deployment.nodes)
        witness, original = nodes[:2]

        def status():
            return deployment.seedbed("cloud", "status", at=[witness], status=None).stdout

        copy_folder(deployment, original)
        deployment.seedbed("cloud", "address", "--dir", "copy", "--host", deployment.host, "--port", free_port(deployment))
        copy = deployment.add("copy", relayed=False)
        original.start()
        wait_until_connected(nodes)
        assert_refused(copy)
        wait_for("a warning in the status", lambda: "m1 was started a second time" in status())
        assert original.ask("PUT", "kv/before", b"1").status in (200, 201)

        # Now the copy is a machine that has moved.
        original.kill()
        copy.start()
        wait_until_connected([witness, copy, nodes[2]])
        wait_for("the copy to catch up", lambda: copy.ask("GET", "kv/before").body == b"1")
        assert_refused(original)

        copy.kill()
        original.start()
        wait_until_connected(nodes)
        wait_for("a write", lambda: original.ask("PUT", "kv/after", b"2").status in (200, 201))
        wait_for("a warning in the log", lambda: any("takes its place back" in line for line in warnings(original)))
        # The others must have its address again, because it cannot dial a node that it does not know.
        place = f"{original.address.host}:{original.address.port}"
        wait_for("the first address", lambda: place.encode() in witness.ask("GET", "members").body)


@pytest.mark.parametrize("number", [0, 2])
def test_a_copy_of_a_replica_is_refused(number):
    with cluster("documents") as deployment:
        nodes = list(deployment.nodes)
        original = nodes[number]
        copy_folder(deployment, original)
        file = deployment.folder / "copy/NODE.toml"
        text = file.read_text()
        for offset, (host, port) in enumerate([original.api, original.address]):
            text = text.replace(f'"{host}:{port}"', f'"{host}:{free_port(deployment) + offset}"')
        file.write_text(text)
        original.start()
        wait_until_connected(nodes)
        assert_refused(deployment.add("copy", relayed=False))
        # Another member may have refused the copy, and the news of that takes a moment.
        warning = f"n{number} was started a second time"
        wait_for("a warning in the status", lambda: warning in deployment.seedbed("status", at=[nodes[1]], status=None).stdout)
        assert original.ask("PUT", "collections/notes?copies=3", {}).status == 201
        assert original.ask("PUT", "collections/notes/documents/a?copies=3", {"v": 1}).status == 201
