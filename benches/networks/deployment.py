"""Deployed clusters and clouds, whose nodes are child processes, and reach each other through relays."""

import contextlib
import http.client
import json
import os
import pathlib
import secrets
import signal
import ssl
import subprocess
import tempfile
import time
import tomllib
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from shaping import LOOPBACK, Address, Network, Relay, Shape

FIRST_PORT = 7500
# A relay takes the address by which peers know a node, and the node listens this many ports higher.
BEHIND_RELAY = 1000


def wait_for(what: str, holds: Callable[[], object], seconds: float = 60) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.2)


def parse_address(text: str) -> Address:
    host, port = text.rsplit(":", 1)
    return Address(host, int(port))


class Answer(NamedTuple):
    status: int
    """0 if no answer came."""
    body: bytes

    def json(self) -> Any:
        return json.loads(self.body)


class Node:
    def __init__(self, program: str, folder: pathlib.Path) -> None:
        self.program = program
        self.folder = folder
        self.file = folder / "NODE.toml"
        self.log = folder.with_suffix(".log")
        settings = tomllib.loads(self.file.read_text())
        self.address = parse_address(settings["listen"])
        self.api = parse_address(settings["api"]["listen"])
        self.token_file: pathlib.Path = folder / settings["api"]["token"]
        self.token = self.token_file.read_text().strip()
        self.tls = ssl.create_default_context(cafile=folder / "ca.pem") if "cert" in settings["api"] else None
        self.url = f"{'https' if self.tls else 'http'}://{self.api.host}:{self.api.port}"
        self.process: subprocess.Popen[bytes] | None = None
        self.relay: Relay | None = None

    def put_behind(self, network: Network) -> None:
        """From the node's next start on, connections that peers dial to it cross this network."""
        host, port = self.address
        inner = Address(host, port + BEHIND_RELAY)
        self.file.write_text(self.file.read_text().replace(f'listen = "{host}:{port}"', f'listen = "{host}:{inner.port}"'))
        self.relay = network.relay(inner, listen=self.address)

    def start(self, env: Mapping[str, str] | None = None) -> None:
        with self.log.open("ab") as log:
            command = [self.program, "node", str(self.file)]
            variables = {**os.environ, **(env or {})}
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=variables)

    def kill(self, how: signal.Signals = signal.SIGKILL) -> None:
        if self.process:
            self.process.send_signal(how)
            self.process.wait()
        self.process = None

    def ask(
        self, method: str, path: str, body: object = None, timeout: float = 30, key: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Answer:
        """A path without a leading slash is below /api/v1. A body other than bytes is sent as JSON."""
        headers = {"Authorization": f"Bearer {self.token}", **(headers or {})}
        if key:
            headers["Idempotency-Key"] = key
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
            headers["Content-Type"] = "application/json"
        connection = http.client.HTTPConnection(*self.api, timeout=timeout)
        if self.tls:
            connection = http.client.HTTPSConnection(*self.api, timeout=timeout, context=self.tls)
        try:
            with contextlib.closing(connection):
                connection.request(method, path if path.startswith("/") else f"/api/v1/{path}", body, headers)
                response = connection.getresponse()
                return Answer(response.status, response.read())
        except (OSError, http.client.HTTPException) as error:
            return Answer(0, repr(error).encode())

    def is_ready(self) -> bool:
        assert self.process and self.process.poll() is None, self.log.read_text()
        return self.ask("GET", "/readyz", timeout=3).status == 200


class Deployment:
    """It has a loopback address of its own, so that several can use the same ports."""

    def __init__(self, program: str, folder: pathlib.Path, network: Network) -> None:
        self.program = program
        self.folder = folder
        self.network = network
        self.host = "127." + ".".join(str(1 + secrets.randbelow(250)) for _ in range(3))
        self.nodes: list[Node] = []

    def add(self, name: str, relayed: bool = True) -> Node:
        """Takes on the node whose files are in the folder of this name. It is killed at the end."""
        node = Node(self.program, self.folder / name)
        self.nodes.append(node)
        if relayed:
            node.put_behind(self.network)
        return node

    def environment(self, at: Sequence[Node] = ()) -> dict[str, str]:
        """The variables that lead a command to these nodes, or to all."""
        nodes = at or self.nodes
        variables = dict(os.environ)
        if nodes:
            variables["SEEDBED_API"] = ",".join(node.url for node in nodes)
            variables["SEEDBED_TOKEN_FILE"] = str(nodes[0].token_file)
            if nodes[0].tls:
                variables["SEEDBED_CA_FILE"] = str(nodes[0].folder / "ca.pem")
        return variables

    def seedbed(self, *words: object, at: Sequence[Node] = (), status: int | None = 0) -> subprocess.CompletedProcess[str]:
        """Runs a command that must end with this status, or with any if it is None."""
        command = [self.program, *map(str, words)]
        done = subprocess.run(command, env=self.environment(at), cwd=self.folder, capture_output=True, text=True, timeout=600)
        assert status in (None, done.returncode), f"{command} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done

    def wait_until_ready(self) -> None:
        wait_for("ready nodes", lambda: all(node.is_ready() for node in self.nodes if node.process))

    def wait_for_success(self, *words: str) -> None:
        wait_for(" ".join(words), lambda: self.seedbed(*words, status=None).returncode == 0)


@contextlib.contextmanager
def empty(shape: Shape = LOOPBACK, program: str | None = None) -> Iterator[Deployment]:
    """A deployment without nodes. By default, its program is the one that the variable SEEDBED names."""
    with tempfile.TemporaryDirectory() as folder, Network(shape) as network:
        deployment = Deployment(os.path.abspath(program or os.environ["SEEDBED"]), pathlib.Path(folder), network)
        try:
            yield deployment
        finally:
            for node in deployment.nodes:
                node.kill()


@contextlib.contextmanager
def cluster(
    name: str, shape: Shape | None = None, nodes: int = 3, settings: Sequence[str] = (), program: str | None = None
) -> Iterator[Deployment]:
    """The built-in cluster of this name. Without a shape, it has no relays."""
    with empty(shape or LOOPBACK, program) as deployment:
        place = [f"host={deployment.host}", f"api_port={FIRST_PORT}", f"port={FIRST_PORT + nodes}", f"nodes={nodes}"]
        # Releases up to 0.2.1, with which the benchmarks compare, have no `up --only`.
        try:
            deployment.seedbed("up", name, "--dir", ".", "--detach", *(f"--set={each}" for each in (*place, *settings)))
        finally:
            deployment.seedbed("down", "--dir", ".", status=None)
        for number in range(nodes):
            deployment.add(f"n{number}", relayed=shape is not None)
        for node in deployment.nodes:
            node.start()
        deployment.wait_until_ready()
        yield deployment


@contextlib.contextmanager
def cloud(
    shape: Shape | None = None, machines: int = 3, program: str | None = None, settings: Sequence[str] = ()
) -> Iterator[Deployment]:
    """A cloud with TLS on the machines m0, m1 and so on. It is founded without delay, and then gets its shape."""
    ports_per_machine = 3
    found = ["found", *(f"--set={each}" for each in settings)]
    with empty(LOOPBACK, program) as deployment:
        for number in range(machines):
            name = f"m{number}"
            verb = ["join", deployment.seedbed("cloud", "invite", "--dir", "m0").stdout.strip()] if number else found
            port = FIRST_PORT + ports_per_machine * number
            deployment.seedbed("cloud", *verb, "--name", name, "--dir", name, "--host", deployment.host, "--port", port, "--only")
            deployment.add(name, relayed=shape is not None).start()
            deployment.wait_until_ready()
        if machines >= 3:
            deployment.wait_for_success("cloud", "status")
        deployment.network.shape = shape or LOOPBACK
        yield deployment
