"""Three nodes that replicate keys and values: how each system is started, asked, and what it takes of the CPU."""

import json
import os
import pathlib
import re
import shutil
import time
from typing import Any

from bed import ALLOCATOR, HOST, ROOT, Missing, Process, Processes, Program, ask, call, free_port, wait_for

CLUSTER = ROOT / "scenarios/clusters/kv.toml"
NODES = 3
# Seconds of CPU time in a unit of /proc/PID/stat.
TICK = 1 / os.sysconf("SC_CLK_TCK")


class Place:
    """Where programs are, where the systems keep what they write, and what runs."""

    def __init__(self, scratch: pathlib.Path, processes: Processes) -> None:
        self.data = scratch / "log"
        shutil.rmtree(self.data, ignore_errors=True)
        self.data.mkdir(parents=True)
        self.processes = processes
        self.target = pathlib.Path()
        self.etcd: Program = ("etcd", None)


class System:
    """A cluster that begins anew in each turn."""

    name = ""
    # As `log_load` calls it.
    peer = ""

    def __init__(self, place: Place) -> None:
        self.place = place
        self.log = place.data / f"{self.peer}.log"
        self.home = place.data / self.peer
        # The ports at which clients ask the nodes.
        self.ports: list[int] = []
        self.nodes: list[Process] = []
        self.words: list[object] = []

    def begin(self) -> None:
        """Sets up the nodes, and starts them."""
        raise NotImplementedError

    def start(self, node: int) -> Process:
        """Starts a node that was set up."""
        raise NotImplementedError

    def leader(self) -> int | None:
        """The number of the node that leads, if one does."""
        raise NotImplementedError

    def lead(self) -> int:
        """Waits for a leader that all nodes have heard of."""
        wait_for(f"a leader of {self.name}", lambda: self.leader() is not None)
        leader = self.leader()
        if leader is None:
            raise Missing(f"{self.name} has lost its leader")
        return leader

    def load(self, operation: str, ports: list[int], *words: object) -> dict[str, float]:
        program = self.place.target / "examples/log_load"
        at = ",".join(f"{HOST}:{port}" for port in ports)
        said: dict[str, float] = json.loads(call(program, self.peer, operation, "--at", at, *self.words, *words))
        return said

    def cpu(self) -> float:
        """Seconds of CPU time that the nodes have taken."""
        taken = 0
        for node in self.nodes:
            text = pathlib.Path(f"/proc/{node.pid}/stat").read_text()
            taken += sum(map(int, text.rsplit(")", 1)[1].split()[11:13]))
        return taken * TICK

    def turn(self, seconds: float, kills: int) -> dict[str, list[float]]:
        """Writes a second with one client and with 64, CPU time for each of the latter, and times without a leader."""
        self.begin()
        try:
            leader = self.lead()
            at = [self.ports[leader]]
            self.load("put", at, "--seconds", 1, "--clients", 64)
            one = self.load("put", at, "--seconds", seconds)
            before = self.cpu()
            many = self.load("put", at, "--seconds", seconds, "--clients", 64)
            cpu = (self.cpu() - before) * 1e6 / many["writes"]
            gaps = [self.kill() for _ in range(kills)]
            return {"one": [one["per_second"]], "one_p50": [one["p50_us"]], "many": [many["per_second"]],
                    "many_p99": [many["p99_us"]], "cpu": [cpu], "gap": gaps}
        finally:
            self.place.processes.stop_all()

    def kill(self) -> float:
        """Milliseconds from the death of the leader to the next acknowledged write."""
        leader = self.lead()
        left = [port for node, port in enumerate(self.ports) if node != leader]
        gap = self.load("gap", left, "--kill", self.nodes[leader].pid)["gap_ms"]
        self.place.processes.stop(self.nodes[leader])
        self.nodes[leader] = self.start(leader)
        # It must have caught up before the next one dies.
        self.lead()
        time.sleep(1)
        return gap


class Seedbed(System):
    name, peer = "Seedbed", "seedbed"

    def __init__(self, place: Place, program: pathlib.Path | None = None) -> None:
        super().__init__(place)
        self.program = program or place.target / "seedbed"

    def begin(self) -> None:
        shutil.rmtree(self.home, ignore_errors=True)
        said = call(self.program, "up", CLUSTER, "--dir", self.home, "--set", "api_port=0", "--detach")
        call(self.program, "down", CLUSTER, "--dir", self.home)
        self.ports = [int(port) for port in re.findall(r"http://\S+:(\d+)", said)]
        self.words = ["--token-file", self.home / "token"]
        self.token = (self.home / "token").read_text().strip()
        self.nodes = [self.start(node) for node in range(NODES)]

    def start(self, node: int) -> Process:
        file = self.home / f"n{node}/NODE.toml"
        return self.place.processes.start(self.program, "node", file, log=self.log, env=os.environ | ALLOCATOR)

    def leader(self) -> int | None:
        leaders = {self.told(port) for port in self.ports}
        leader = leaders.pop()
        return int(leader[1:]) if not leaders and leader and leader != "none" else None

    def told(self, port: int) -> str | None:
        try:
            _, status = ask(port, "GET", "/api/v1/status", token=self.token)
        except OSError:
            return None
        leader = status.get("facts", {}).get("leader") if isinstance(status, dict) else None
        return str(leader) if leader else None


class Etcd(System):
    """As it comes: heartbeats every 100 ms, elections after a second."""

    name, peer = "etcd", "etcd"

    def begin(self) -> None:
        shutil.rmtree(self.home, ignore_errors=True)
        self.home.mkdir()
        self.ports = [free_port() for _ in range(NODES)]
        self.peers = [free_port() for _ in range(NODES)]
        self.nodes = [self.start(node) for node in range(NODES)]

    def start(self, node: int) -> Process:
        program, environment = self.place.etcd
        client, peer = (f"http://{HOST}:{ports[node]}" for ports in (self.ports, self.peers))
        cluster = ",".join(f"n{node}=http://{HOST}:{port}" for node, port in enumerate(self.peers))
        return self.place.processes.start(
            program, "--name", f"n{node}", "--data-dir", self.home / f"n{node}", "--listen-client-urls", client,
            "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", cluster, "--log-level", "error", log=self.log, env=environment)

    def leader(self) -> int | None:
        told = [self.told(port) for port in self.ports]
        leaders = {status.get("leader") for status in told}
        members = [status.get("header", {}).get("member_id") for status in told]
        leader = leaders.pop()
        return members.index(leader) if not leaders and leader and leader in members else None

    @staticmethod
    def told(port: int) -> dict[str, Any]:
        try:
            _, status = ask(port, "POST", "/v3/maintenance/status", {})
        except OSError:
            return {}
        return status if isinstance(status, dict) else {}
