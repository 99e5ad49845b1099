"""A hung disk fails `/readyz` and the status. Stalled replication fails only the status. What is merely slow fails neither.

Each verdict takes 10 to 25 s of waiting, so all scenarios run side by side.
"""

import collections
import concurrent.futures
import os
import pathlib
import subprocess
import time
from collections.abc import Callable, Iterator

import pytest
from deployment import Deployment, Node, cloud, cluster, wait_for
from shaping import PACKET_BYTES, End, Shape

FOR_EVER = 3600
# Longer than the product waits before it calls a disk hung, or replication stalled.
HUNG_SECONDS = 13
STALLED_SECONDS = 24
STORED = (200, 201)
MIB = 1 << 20

Scenario = Callable[[pathlib.Path], None]
SCENARIOS: list[Scenario] = []


def scenario(function: Scenario) -> Scenario:
    SCENARIOS.append(function)
    return function


class Disk:
    """Restarts a node with slow_disk.c. By default, the disk holds the node's folder and its log."""

    def __init__(self, deployment: Deployment, node: Node, library: pathlib.Path, part: str = "") -> None:
        self.control = deployment.folder / f"disk-of-{node.folder.name}"
        folder = (node.folder / part).resolve()
        node.kill()
        node.start({"LD_PRELOAD": str(library), "SLOW_CONTROL": str(self.control), "SLOW_FOLDER": str(folder)})
        deployment.wait_until_ready()

    def delay(self, syncs: int = 0, writes: int = 0) -> None:
        """By these seconds."""
        new = self.control.with_suffix(".new")
        new.write_text(f"{syncs * 10} {writes * 10}")
        new.replace(self.control)


def red_status(deployment: Deployment, node: Node, text: str, *command: str) -> str:
    """Waits until the status that this node gives has a text, and returns it."""
    last = None

    def has_text() -> bool:
        nonlocal last
        time.sleep(1)
        last = deployment.seedbed(*command, "status", at=[node], status=None)
        return text in last.stdout

    try:
        wait_for(f"a status with {text!r}", has_text)
    except TimeoutError as error:
        raise AssertionError(f"{last and last.stdout}\n{node.log.read_text()[-2000:]}") from error
    assert last and last.returncode == 1, last
    return last.stdout


def readiness(deployment: Deployment) -> list[int]:
    return [node.ask("GET", "/readyz").status for node in deployment.nodes]


def has_reported_trouble(deployment: Deployment) -> bool:
    return any(text in node.log.read_text() for node in deployment.nodes for text in ("disk hangs", "has stalled"))


def create_notes(deployment: Deployment) -> None:
    assert deployment.nodes[0].ask("PUT", "collections/notes?copies=1", {}).status in STORED
    wait_for("the collection", lambda: all(node.ask("GET", "collections/notes").status == 200 for node in deployment.nodes))


def role_of(node: Node) -> str:
    return str(node.ask("GET", "status").json()["role"])


def leader_of(deployment: Deployment) -> Node:
    def leaders() -> list[Node]:
        return [node for node in deployment.nodes if role_of(node) == "leader"]

    found: list[Node] = []
    wait_for("a leader", lambda: found.extend(leaders()) or found)
    return found[0]


@scenario
def an_idle_node_whose_writes_hang_says_so_and_recovers(library: pathlib.Path) -> None:
    with cluster("documents") as deployment:
        hung, other, _ = deployment.nodes
        disk = Disk(deployment, hung, library)
        disk.delay(syncs=FOR_EVER, writes=FOR_EVER)
        # This makes the node write to its log and to its file of events, but not to its store.
        deployment.nodes[2].kill()
        deployment.nodes[2].start()
        for node in (other, hung):
            red_status(deployment, node, "n0 is not ready: the disk hangs")
        assert readiness(deployment) == [503, 200, 200]
        assert "the disk hangs" in hung.ask("GET", "/readyz").json()["detail"]
        assert b"seedbed_disk_hangs 1" in hung.ask("GET", "/metrics").body
        assert "the disk hangs" in deployment.seedbed("status", "--json", at=[other], status=1).stdout
        disk.delay()
        deployment.wait_for_success("status")
        wait_for("a line in the log", lambda: "the disk works again" in hung.log.read_text())
        assert [hung.log.read_text().count(text) for text in ("the disk hangs", "the disk works again")] == [1, 1]


@scenario
def two_hung_disks_are_not_blamed_on_the_network(library: pathlib.Path) -> None:
    with cluster("kv") as deployment:
        disks = [Disk(deployment, node, library) for node in deployment.nodes[:2]]
        for disk in disks:
            disk.delay(syncs=FOR_EVER)
        # Now the log needs an election, and votes need a disk.
        healthy = deployment.nodes[2]
        healthy.kill()
        deployment.nodes[0].ask("PUT", "kv/a", {}, timeout=1)
        wait_for("the end of all leadership", lambda: all(role_of(node) != "leader" for node in deployment.nodes[:2]))
        healthy.start()
        status = red_status(deployment, healthy, "n2 is not ready: there is no leader, and the disks of n0 and n1 hang")
        assert all(f"{name} is not ready: the disk hangs" in status for name in ("n0", "n1")), status
        assert "can be reached" not in status, status
        for disk in disks:
            disk.delay()
        deployment.wait_for_success("status")


@scenario
def a_cloud_names_a_hung_disk_of_chunks(library: pathlib.Path) -> None:
    with cloud() as deployment:
        first, hung, _ = deployment.nodes
        disk = Disk(deployment, hung, library, "data/services/files/chunks")
        deployment.wait_for_success("cloud", "status")
        disk.delay(syncs=FOR_EVER)
        assert first.ask("PUT", "files/a", os.urandom(1000)).status in STORED
        for node in (first, hung):
            red_status(deployment, node, "The disk of m1 hangs", "cloud")
        assert readiness(deployment) == [200, 503, 200]
        disk.delay()
        deployment.wait_for_success("cloud", "status")
        assert hung.log.read_text().count("the disk hangs") == 1


@scenario
def a_slow_disk_is_not_hung(library: pathlib.Path) -> None:
    with cluster("documents", nodes=1) as deployment, concurrent.futures.ThreadPoolExecutor() as pool:
        node = deployment.nodes[0]
        disk = Disk(deployment, node, library)
        create_notes(deployment)
        disk.delay(syncs=3)
        # The next write always waits already, so the disk is never idle.
        for number in range(HUNG_SECONDS):
            pool.submit(node.ask, "PUT", f"collections/notes/documents/{number}", {})
            time.sleep(1)
        assert readiness(deployment) == [200]
        assert not has_reported_trouble(deployment)
        disk.delay()


@scenario
def a_narrow_link_is_not_stalled(_: pathlib.Path) -> None:
    with cluster("documents", Shape(), nodes=2) as deployment:
        first, second = deployment.nodes
        create_notes(deployment)
        deployment.network.shape = Shape(round_trip=0.2, megabits=2)
        # These take 26 s at least.
        names = [f"collections/notes/documents/{number}" for number in range(13)]
        for name in names:
            assert first.ask("PUT", name, {"text": os.urandom(250_000).hex()}).status in STORED
        time.sleep(STALLED_SECONDS)
        assert any(second.ask("GET", name).status == 200 for name in names)
        deployment.seedbed("status")
        assert not has_reported_trouble(deployment)


def stall_by_full_disk(
    deployment: Deployment, writer: Node, full: Node, path: str, statuses: tuple[int, ...], cause: str
) -> None:
    """A node with a full disk stays connected, and takes nothing."""
    assert full.ask("POST", "faults", {"disk_full": True}).status == 200
    assert writer.ask("PUT", path, {}).status in statuses
    red_status(deployment, writer, f"to {full.folder.name} has stalled: {cause}")
    assert writer.is_ready()
    assert full.ask("POST", "faults", {"disk_full": False}).status == 200
    deployment.wait_for_success("status")


@scenario
def a_follower_that_takes_no_entries_is_named(_: pathlib.Path) -> None:
    with cluster("kv", settings=["faults=true"]) as deployment:
        leader = leader_of(deployment)
        follower = next(node for node in deployment.nodes if node is not leader)
        stall_by_full_disk(deployment, leader, follower, "kv/a", STORED, "the follower takes no entries")


@scenario
def a_replica_that_takes_no_documents_is_named(_: pathlib.Path) -> None:
    with cluster("documents", nodes=2, settings=["faults=true", "params.patience=300ms"]) as deployment:
        create_notes(deployment)
        writer, full = deployment.nodes
        # Of two replicas, one is no majority.
        stall_by_full_disk(deployment, writer, full, "collections/notes/documents/a", (202,), "each sync of documents")


def count_bytes(ends: list[End]) -> collections.Counter[End]:
    """Counts what these sockets of relays receive from now on."""
    counts: collections.Counter[End] = collections.Counter()
    for end in ends:

        def receive(data: bytes, end: End = end) -> None:
            counts[end] += len(data)
            End.data_received(end, data)

        end.data_received = receive  # type: ignore[method-assign]
    return counts


@scenario
def a_dead_bulk_lane_fails_the_status_and_no_readiness(_: pathlib.Path) -> None:
    # The control connection could not be dialled again, so a busy machine must not end it.
    with cluster("documents", Shape(), nodes=2, settings=["limits.dead=60s"]) as deployment:
        first = deployment.nodes[0]
        relays = [node.relay for node in deployment.nodes if node.relay]
        create_notes(deployment)
        counts = count_bytes([end for relay in relays for end in list(relay.ends)])
        # Replicas compress documents. Only one that stays long tells the bulk connection from the control connection.
        document = {"text": os.urandom(50_000).hex()}
        assert first.ask("PUT", "collections/notes/documents/long?copies=2", document).status in STORED
        bulk = counts.most_common(1)[0][0]

        async def cut_bulk_lane() -> None:
            for relay in relays:
                relay._server.close()
            bulk.transport.abort()

        deployment.network.run(cut_bulk_lane())
        red_status(deployment, first, "from n0 to n1 has stalled: the control connection works, but the bulk")
        assert readiness(deployment) == [200, 200]
        for relay in relays:
            deployment.network.run(relay.listen(relay.address))
        deployment.wait_for_success("status")
        assert first.log.read_text().count("has stalled") == 1


class FaultyProxy(set[End]):
    """The sockets of a relay that ends each connection after half a chunk. Short messages do not count."""

    is_faulty = True

    def add(self, end: End) -> None:
        received = 0

        def receive(data: bytes) -> None:
            nonlocal received
            received += len(data) if len(data) >= PACKET_BYTES else 0
            if self.is_faulty and received > MIB / 2:
                end.transport.abort()
            else:
                End.data_received(end, data)

        end.data_received = receive  # type: ignore[method-assign]
        super().add(end)


@scenario
def a_cloud_names_a_node_that_gets_no_chunks(_: pathlib.Path) -> None:
    with cloud(Shape()) as deployment:
        first, last = deployment.nodes[0], deployment.nodes[-1]
        last.kill()
        wait_for("two copies", lambda: first.ask("PUT", "files/a", os.urandom(MIB)).status in STORED)
        proxies = []
        for relay in filter(None, (node.relay for node in deployment.nodes)):
            proxies.append(FaultyProxy(relay.ends))
            relay.ends = proxies[-1]
        last.start()
        red_status(deployment, first, "to m2 has stalled: chunks cannot be copied", "cloud")
        deployment.wait_until_ready()
        for proxy in proxies:
            proxy.is_faulty = False
        deployment.wait_for_success("cloud", "status")


@pytest.fixture(scope="module")
def outcomes(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[dict[Scenario, concurrent.futures.Future[None]]]:
    """Starts all selected scenarios."""
    library = tmp_path_factory.mktemp("disk") / "slow_disk.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("slow_disk.c")], check=True)
    names = {item.name for item in request.session.items}
    selected = [each for each in SCENARIOS if f"test_health[{each.__name__}]" in names]
    with concurrent.futures.ThreadPoolExecutor(len(SCENARIOS)) as pool:
        yield {each: pool.submit(each, library) for each in selected}


@pytest.mark.parametrize("each", SCENARIOS, ids=lambda each: each.__name__)
def test_health(outcomes: dict[Scenario, concurrent.futures.Future[None]], each: Scenario) -> None:
    outcomes[each].result()
