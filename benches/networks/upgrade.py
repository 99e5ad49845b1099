"""Rolling upgrades under load: `SEEDBED=target/release/seedbed python upgrade.py OLD_PROGRAM`.

The old program makes each deployment, and no file is edited afterwards. After each step that leaves nodes of both programs, every
service is used through a node of each. The script exits with 1 if anything fails, if an acknowledged write is missing at the end,
or if a link breaks without a reason.
"""

import argparse
import concurrent.futures
import contextlib
import functools
import hashlib
import itertools
import os
import random
import signal
import sys
import threading
import traceback
from collections.abc import Iterator
from typing import NamedTuple

from deployment import Answer, Deployment, Node, cloud, cluster, wait_for
from members import join_cloud, join_cluster, link_counts, wait_until_connected
from shaping import Shape

NAMES = itertools.count()
VOTERS = 3
DOCUMENTS = "collections/notes/documents"
# No healthy link counts any of these.
LINK_FAULTS = ["bad_lengths", "damaged", "unknown_kinds", "overdrawn", "hung_up", "refused", "dropped_too_long"]
# New connections of one node while no node restarts. A busy machine may cause a few, and a loop causes more.
RECONNECTS_MAX = 4
# The pause of the background load after each write, in seconds.
LOAD_PAUSE = 0.1
# So many long entries usually lead to a checkpoint. Documents have no log.
FILLERS = {"kv": 100, "files": 100, "tasks": 60, "documents": 0}
# What hubs decide by once all nodes are upgraded.
LATEST_DECISIONS = 11
PATIENT_LOG = ("heartbeat=500ms", "timeout_min=2s", "timeout_max=3s")


class Kind(NamedTuple):
    services: list[str]
    nodes: int = VOTERS
    settings: tuple[str, ...] = ()
    logs: tuple[str, ...] = ()
    """The tables with the parameters of its logs."""


CLOUD_LOGS = (
    "service.access.params",
    "service.kv.params",
    "service.files.params.log",
    "service.services.params.log",
    "service.tasks.params.log",
)
# Short logs make a node that was down need a snapshot. The cloud has its defaults.
KINDS = {
    "documents": Kind(["documents"]),
    "kv": Kind(["kv"], logs=("params",)),
    "files": Kind(["files"], 4, ("params.log.checkpoint=4KiB",), ("params.log",)),
    "compute": Kind(["tasks"], 5, ("replicas=3", "params.log.checkpoint=4KiB"), ("params.log",)),
    "cloud": Kind(["documents", "kv", "files", "tasks"], logs=CLOUD_LOGS),
}


def is_success(answer: Answer) -> bool:
    return 200 <= answer.status < 300


def must(node: Node, method: str, path: str, body: object = None) -> Answer:
    answer = node.ask(method, path, body, timeout=120)
    assert is_success(answer), f"{method} {path} at {node.folder.name}: {answer.status} {answer.body[:300]!r}"
    return answer


class Written(NamedTuple):
    path: str
    content: bytes
    """A read of the path must return this, or a document with it."""


def write(node: Node, service: str) -> Written | None:
    """Returns nothing unless the write is acknowledged."""
    name = f"w{next(NAMES)}"
    text = os.urandom(20).hex()
    if service == "tasks":
        answer = node.ask("POST", "tasks", {"service": "sha256", "argument": text})
        digest = hashlib.sha256(text.encode()).hexdigest().encode()
        return Written(f"tasks/{task_of(answer)}/result", digest) if is_success(answer) else None
    if service == "documents":
        path = f"{DOCUMENTS}/{name}"
        answer = node.ask("PUT", f"{path}?copies=2", {"text": text})
    else:
        path = f"{service}/{name}"
        answer = node.ask("PUT", path, text.encode())
    return Written(path, text.encode()) if is_success(answer) else None


def fill_log(node: Node, service: str, number: int) -> None:
    """Makes a long entry."""
    if service == "kv":
        # The state has several pages, and stops growing.
        must(node, "PUT", f"kv/filler{number % 20}", os.urandom(60_000))
    elif service == "files":
        node.ask("PUT", f"files/{'x' * 1000}", b"")
    else:
        # A repeated submission adds nothing to the state, whose growth would put off the next checkpoint.
        node.ask("POST", "tasks", {"service": "sha256", "argument": "x" * 60_000}, key="filler")


def task_of(answer: Answer) -> int:
    return int(answer.json()["first"])


def wait_until_readable(node: Node, written: Written) -> None:
    wait_for(f"{written.path} at {node.folder.name}", lambda: written.content in node.ask("GET", written.path).body)


class Upgrade:
    def __init__(self, deployment: Deployment, kind: str, new_program: str) -> None:
        self.deployment = deployment
        self.is_cloud = kind == "cloud"
        self.services = KINDS[kind].services
        self.old_program = deployment.program
        self.new_program = new_program
        self.founders = list(deployment.nodes)
        # Beyond these, the nodes of `compute` take no requests.
        self.servers = self.founders[:VOTERS]
        self.acknowledged: list[Written] = []
        self.failed_writes = 0

    def run(self, order: list[Node]) -> None:
        if "documents" in self.services:
            must(self.servers[0], "PUT", "collections/notes", {})
            wait_for("the collection", lambda: all(is_success(node.ask("GET", "collections/notes")) for node in self.servers))
        self.deployment.program = self.new_program
        with self.load():
            for node in order:
                self.stop(node)
                node.program = self.new_program
                self.start(node)
                self.check_state()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            for node in self.servers:
                list(pool.map(wait_until_readable, itertools.repeat(node), self.acknowledged))
        if self.services == ["tasks"]:
            wait_for("the latest decisions", lambda: all(decisions_of(node) == LATEST_DECISIONS for node in self.servers))

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        """One client for each service. Its writes may fail, because it also asks nodes that are down."""
        is_over = threading.Event()

        def keep_writing(service: str) -> None:
            while not is_over.wait(LOAD_PAUSE * len(self.services)):
                if written := write(random.choice(self.servers), service):
                    self.acknowledged.append(written)
                else:
                    self.failed_writes += 1

        with concurrent.futures.ThreadPoolExecutor(len(self.services)) as pool:
            clients = [pool.submit(keep_writing, service) for service in self.services]
            try:
                yield
            finally:
                is_over.set()
        for client in clients:
            client.result()

    def stop(self, node: Node) -> None:
        self.check_links()
        node.kill(signal.SIGTERM)

    def start(self, node: Node) -> None:
        node.start()
        self.deployment.wait_until_ready()
        wait_until_connected(self.deployment.nodes)
        if self.is_cloud:
            self.deployment.wait_for_success("cloud", "status")

    def check_links(self) -> None:
        for node in (each for each in self.deployment.nodes if each.process):
            counts = link_counts(node)
            faults = {name: counts[name] for name in LINK_FAULTS if counts[name]}
            assert not faults, f"{node.folder.name} has counted {faults}"

    def check_state(self) -> None:
        by_program = {node.program: node for node in self.servers}
        print(" ", *("new" if node.program == self.new_program else "old" for node in self.founders), flush=True)
        before = {node: link_counts(node)["connected"] for node in self.deployment.nodes}
        for leader in by_program.values():
            for service in self.services:
                self.let_lead(leader, service)
            for node in by_program.values():
                self.use_services(node)
        for node, count in before.items():
            reconnects = link_counts(node)["connected"] - count
            assert reconnects <= RECONNECTS_MAX, f"{node.folder.name} has reconnected {reconnects} times"
        if len(by_program) > 1:
            for leader, lagging in itertools.permutations(by_program.values()):
                self.catch_up(lagging, leader)
            # The first machine joins through an old node, and the second through a new one.
            is_first = len(self.deployment.nodes) == len(self.founders)
            self.join(by_program[self.old_program if is_first else self.new_program])
        self.check_links()

    def let_lead(self, node: Node, service: str) -> None:
        if service != "documents":
            number = node.ask("GET", "status").json()["node"]
            words = ["members", "lead", f"n{number}", "--service", service]
            wait_for(f"n{number} to lead", lambda: self.command(self.new_program, node, *words, status=None) == 0)

    def use_services(self, node: Node) -> None:
        uses = {"documents": self.use_documents, "kv": self.use_kv, "files": self.use_files, "tasks": self.use_tasks}
        for service in self.services:
            uses[service](node)
        if self.is_cloud:
            self.use_cloud(node)

    def use_documents(self, node: Node) -> None:
        paths = [f"{DOCUMENTS}/d{next(NAMES)}" for _ in range(2)]
        for path in paths:
            must(node, "PUT", f"{path}?copies=2", {"path": path, "filler": "x" * 30_000})
        must(node, "DELETE", f"{paths[0]}?copies=2")
        must(node, "POST", "collections/notes/delete-matching?copies=2", {"path": paths[1], "filler": "x" * 30_000})
        # This finds nothing to delete. A new node then asks another replica, which may be an old one.
        must(node, "POST", "collections/notes/delete-matching?copies=2", {"path": "none"})
        wait_for("deletions", lambda: all(other.ask("GET", path).status == 404 for other in self.servers for path in paths))

    def use_kv(self, node: Node) -> None:
        value = os.urandom(50_000)
        must(node, "PUT", "kv/long", value)
        assert all(must(other, "GET", "kv/long").body == value for other in self.servers)
        must(node, "DELETE", "kv/long")
        for program in (self.old_program, self.new_program):
            self.command(program, node, "kv", "lock", "job", "--", "true")

    def use_files(self, node: Node) -> None:
        path = f"files/f{next(NAMES)}"
        content = os.urandom(5 << 20)
        must(node, "PUT", path, content)
        assert all(must(other, "GET", path).body == content for other in self.servers)
        must(node, "DELETE", path)

    def use_tasks(self, node: Node) -> None:
        # Long arguments take the bulk lane.
        for argument in ("short", os.urandom(10_000).hex()):
            task = task_of(must(node, "POST", "tasks", {"service": "sha256", "argument": argument}))
            wait_until_readable(node, Written(f"tasks/{task}/result", hashlib.sha256(argument.encode()).hexdigest().encode()))

    def use_cloud(self, node: Node) -> None:
        for program in (self.old_program, self.new_program):
            self.wait_until_healthy(program, node)
        archive = f"backup{next(NAMES)}.tar"
        self.command(self.new_program, node, "cloud", "backup", archive)
        self.command(self.new_program, node, "cloud", "verify", archive, "--cluster-key", "m0/cluster-key")

    def wait_until_healthy(self, program: str, node: Node) -> None:
        wait_for("a healthy cloud", lambda: self.command(program, node, "cloud", "status", status=None) == 0)

    def command(self, program: str, node: Node, *words: str, status: int | None = 0) -> int:
        self.deployment.program = program
        try:
            return self.deployment.seedbed(*words, at=[node], status=status).returncode
        finally:
            self.deployment.program = self.new_program

    def catch_up(self, lagging: Node, leader: Node) -> None:
        """The node misses so much that it needs a snapshot from a leader with the other program."""
        service = "kv" if self.is_cloud else self.services[0]
        installed = snapshots_installed(lagging)
        # The distance between two checkpoints grows with the state, so more may be needed.
        for doublings in range(5):
            self.miss_writes(lagging, leader, service, FILLERS[service] << doublings)
            if service == "documents" or snapshots_installed(lagging) > installed:
                return
        raise AssertionError(f"{lagging.folder.name} has needed no snapshot")

    def miss_writes(self, lagging: Node, leader: Node, service: str, fillers: int) -> None:
        self.stop(lagging)
        self.let_lead(leader, service)
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(functools.partial(fill_log, leader, service), range(fillers)))
            missed = [each for each in pool.map(write, [leader] * 20, itertools.repeat(service)) if each]
        assert missed, f"{leader.folder.name} has acknowledged no write while {lagging.folder.name} was down"
        self.acknowledged += missed
        if service != "documents":
            # A running node keeps some entries from before its checkpoint, and a restarted one has none.
            self.stop(leader)
            leader.start()
            self.deployment.wait_until_ready()
            self.let_lead(leader, service)
        self.start(lagging)
        # Any other read of a key is answered by the leader.
        own_state = "?stale=true" if service == "kv" else ""
        wait_until_readable(lagging, Written(missed[-1].path + own_state, missed[-1].content))
        # Only a node that has caught up can lead.
        self.let_lead(lagging, service)

    def join(self, via: Node) -> None:
        join = join_cloud if self.is_cloud else join_cluster
        node = join(self.deployment, f"joined{next(NAMES)}", via, relayed=True)
        self.start(node)
        # A machine that joins is not a hub.
        for written in [each for each in self.acknowledged if not each.path.startswith("tasks/")][-5:]:
            wait_until_readable(node, written)


def decisions_of(hub: Node) -> int:
    return int(hub.ask("GET", "status").json()["facts"]["decisions"])


def snapshots_installed(node: Node) -> int:
    return (node.folder / "data/events.jsonl").read_text().count('"Installed"')


def upgrade(kind: str, old_program: str, round_trip: float, is_descending: bool, is_patient: bool) -> bool:
    print(f"{kind}, {round_trip:g} ms, {'last' if is_descending else 'first'} node first:", flush=True)
    shape = Shape(round_trip / 1000)
    nodes, settings = KINDS[kind].nodes, KINDS[kind].settings
    if is_patient:
        settings += ("limits.dead=10s", *(f"{log}.{timeout}" for log in KINDS[kind].logs for timeout in PATIENT_LOG))
    made = cloud(shape, nodes, old_program, settings) if kind == "cloud" else cluster(kind, shape, nodes, settings, old_program)
    with made as deployment:
        rolling = Upgrade(deployment, kind, os.path.abspath(os.environ["SEEDBED"]))
        try:
            rolling.run(deployment.nodes[:: -1 if is_descending else 1])
        except (AssertionError, TimeoutError):
            traceback.print_exc(file=sys.stdout)
            for node in deployment.nodes:
                print(f"{node.folder.name}:", *node.log.read_text().splitlines()[-12:], sep="\n  ")
            return False
    print(f"  all {len(rolling.acknowledged)} acknowledged writes are there; {rolling.failed_writes} have failed", flush=True)
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old_program")
    parser.add_argument("--only", nargs="+", choices=KINDS, default=list(KINDS))
    parser.add_argument("--round-trips", nargs="+", type=float, default=[0, 40], metavar="MILLISECONDS")
    parser.add_argument("--orders", nargs="+", choices=["up", "down"], default=["up", "down"], help="in which nodes take turns")
    parser.add_argument("--patient", action="store_true", help="make the deployments with long timeouts, for a busy machine")
    arguments = parser.parse_args()
    # So that the nodes end with the script.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    cases = itertools.product(arguments.only, arguments.round_trips, arguments.orders)
    outcomes = [upgrade(kind, arguments.old_program, delay, order == "down", arguments.patient) for kind, delay, order in cases]
    sys.exit(0 if all(outcomes) else 1)


if __name__ == "__main__":
    main()
