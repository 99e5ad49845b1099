"""Measures whether heap and disk of each service stop growing while constant live data are overwritten, on Linux.

    python3 benches/overwrites.py target/release/seedbed [SERVICE ...]

Each service runs in its built-in cluster. One round of requests fills its histories, and ten measured ones follow. Logs grow and
shrink between checkpoints, so each round counts with its peak. The table has the worst node's ratio of round 10 to round 1.
Events and the audit log take much longer to fill, so they have a column of their own. The exit code is 1 above a ratio of 1.2.
"""

import argparse
import contextlib
import io
import json
import random
import re
import socket
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/cloud"))
import s3_wire  # type: ignore[import-not-found]

RATIO_MAX = 1.2
# Each client has its own names, so that its requests for them are in order.
CLIENTS = 32
NAMES = 4 * CLIENTS
SAMPLES_PER_ROUND = 40
ATTEMPTS = 50
MIB = 1 << 20
NOISE = random.Random(0).randbytes(2 * MIB)
# A WebAssembly module that answers its argument, and the head of a custom section of 4,096 bytes without a name.
ECHO = bytes.fromhex("0061736d01000000 010c0260017f017f60027f7f017e 0303020001 0503010001 071803066d656d6f72790200"
                     "05616c6c6f6300000372756e0001 0a0c02040041000b05002001ad0b")
CUSTOM_SECTION = bytes.fromhex("00 8120 00")


@dataclass
class Request:
    address: str
    head: str
    body: bytes = b""


@dataclass
class Usage:
    """Of one node, in MiB."""

    heap: float = 0
    disk: float = 0
    events_and_audit: float = 0

    def include(self, folder: Path) -> None:
        """Raises each peak to what the node in this folder uses now."""
        status = Path(f"/proc/{(folder / 'pid').read_text().split()[0]}/status").read_text()
        self.heap = max(self.heap, int(status.split("RssAnon:")[1].split()[0]) / 1024)
        sizes = {}
        with contextlib.suppress(FileNotFoundError):
            sizes = {path: path.stat().st_blocks * 512 / MIB for path in folder.rglob("*")}
        lines = sum(size for path, size in sizes.items() if ".jsonl" in path.name)
        self.disk = max(self.disk, sum(sizes.values()) - lines)
        self.events_and_audit = max(self.events_and_audit, lines)


class Cluster:
    def __init__(self, program: Path, folder: Path) -> None:
        self.nodes = sorted(folder.glob("n*"))
        self.api = tomllib.loads((self.nodes[0] / "NODE.toml").read_text())["api"]
        self.token = (folder / "token").read_text().strip()
        self.caches = re.findall(r"the cache is at http://(\S+)", (self.nodes[0] / "log").read_text())
        if "s3" in self.api:
            command = [str(program), "files", "s3-key", "--token-file", str(folder / "token")]
            keys = dict(re.findall(r"(\w+)=(\S+)", subprocess.check_output(command, text=True)))
            self.signer = SimpleNamespace(
                address=self.api["s3"].split(":"), key_id=keys["AWS_ACCESS_KEY_ID"], secret=keys["AWS_SECRET_ACCESS_KEY"])

    def rest(self, method: str, path: str, body: bytes | dict[str, object] = b"") -> Request:
        head = f"{method} /api/v1/{path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {self.token}"
        if isinstance(body, dict):
            return Request(self.api["listen"], f"{head}\r\nContent-Type: application/json", json.dumps(body).encode())
        return Request(self.api["listen"], head, body)

    def put_s3(self, path: str, body: bytes = b"") -> Request:
        signed = s3_wire.Request(self.signer, "PUT", path, {}, s3_wire.UNSIGNED, 0)
        return Request(self.api["s3"], "\r\n".join([signed.line, *map(": ".join, signed.headers)]), body)


class Client:
    """Sends and receives in two steps, so that one thread keeps many requests in flight."""

    def __init__(self) -> None:
        self.streams: dict[str, io.BufferedRWPair] = {}

    def send(self, request: Request) -> None:
        self.request = request
        if request.address not in self.streams:
            host, port = request.address.split(":")
            with socket.create_connection((host, int(port)), timeout=60) as connection:
                self.streams[request.address] = connection.makefile("rwb")
        # `receive` notices a closed connection.
        with contextlib.suppress(ConnectionError):
            stream = self.streams[request.address]
            stream.write(f"{request.head}\r\nContent-Length: {len(request.body)}\r\n\r\n".encode() + request.body)
            stream.flush()

    def receive(self) -> None:
        """Repeats the request until it succeeds."""
        for _ in range(ATTEMPTS):
            stream = self.streams[self.request.address]
            head = b""
            with contextlib.suppress(ConnectionError):
                while (line := stream.readline()).strip():
                    head += line
            length = re.search(rb"content-length: (\d+)", head)
            body = stream.read(int(length[1])) if length else b""
            if head.startswith(b"HTTP/1.1 2"):
                return
            del self.streams[self.request.address]
            time.sleep(0.1)
            self.send(self.request)
        raise RuntimeError(f"{self.request.head.splitlines()[0]}: {head + body!r}")


def content(number: int, size: int) -> bytes:
    start = number % (len(NOISE) - size)
    return NOISE[start:start + size]


def kv(cluster: Cluster, number: int) -> Request:
    return cluster.rest("PUT", f"kv/{number % NAMES}", content(number, 8_000))


def documents(cluster: Cluster, number: int) -> Request:
    return cluster.rest("PUT", f"collections/notes/documents/{number % NAMES}", {"text": content(number, 250).hex()})


def files(cluster: Cluster, number: int) -> Request:
    name = number % NAMES
    if name % 8 == 1:
        return cluster.put_s3(f"/bucket/{name}", content(number, 5_000))
    # The catalogue holds the smallest ones itself.
    return cluster.rest("PUT", f"files/{name}", content(number, MIB + 1 if name == 0 else 5_000 if name % 8 == 0 else 4_000))


def users(cluster: Cluster, number: int) -> Request:
    name = f"user-{number % NAMES}"
    if number // NAMES % 2:
        return cluster.rest("DELETE", f"users/{name}")
    grants = [{"service": "kv", "level": "read", "prefix": content(number + nth, 128).hex()} for nth in range(24)]
    return cluster.rest("POST", "users", {"name": name, "grants": grants})


def functions(cluster: Cluster, number: int) -> Request:
    if number // NAMES % 4 == 3:
        return cluster.rest("POST", f"services/echo-{number % NAMES}", b"hello")
    return cluster.rest("PUT", f"services/echo-{number % NAMES}", ECHO + CUSTOM_SECTION + content(number, 4_096))


def cache(cluster: Cluster, number: int) -> Request:
    """Each response is purged and fetched again. Purges are too slow to fill their log, which has the code of the other logs."""
    name = number % NAMES
    if name % CLIENTS == 0:
        return cluster.rest("POST", "cache/purges", {"path": "/page"})
    return Request(cluster.caches[0], f"GET /page?{name} HTTP/1.1\r\nHost: localhost")


@dataclass
class Load:
    cluster: list[str]
    request: Callable[[Cluster, int], Request]
    # Enough to fill the histories, and for at least two checkpoints.
    per_round: int
    prepare: Callable[[Cluster], Request] | None = None
    # For a history that is a span of time, whose size follows the rate.
    per_second: float = float("inf")


WITH_CACHE = ["cloud", "--set", "service.cache.origin=files:site", "--set", "service.cache.listen=127.0.0.1:0"]
LOADS = {
    "kv": Load(["kv"], kv, 19_200),
    "documents": Load(["documents"], documents, 24_000, lambda cluster: cluster.rest("PUT", "collections/notes", {})),
    "files": Load(["files"], files, 4_800, lambda cluster: cluster.put_s3("/bucket"), per_second=400),
    "users": Load(["cloud"], users, 6_400),
    "functions": Load(["cloud"], functions, 6_400),
    "cache": Load(WITH_CACHE, cache, 6_400, lambda cluster: cluster.rest("PUT", "files/site/page", content(0, 4_000))),
}


@contextlib.contextmanager
def running(program: Path, arguments: list[str]) -> Iterator[Cluster]:
    with tempfile.TemporaryDirectory() as folder:
        up = [str(program), "up", *arguments, "--detach", "--dir", "c", "--set", "api_port=0"]
        subprocess.run(up, cwd=folder, check=True, stdout=subprocess.DEVNULL)
        try:
            yield Cluster(program, Path(folder, "c"))
        finally:
            subprocess.run([program, "down", "--dir", "c"], cwd=folder, check=True, stdout=subprocess.DEVNULL)


def run_round(cluster: Cluster, load: Load, nth: int) -> list[Usage]:
    clients = [Client() for _ in range(CLIENTS)]
    if nth == 0 and load.prepare:
        clients[0].send(load.prepare(cluster))
        clients[0].receive()
    peaks = [Usage() for _ in cluster.nodes]
    batches = range(nth * load.per_round, (nth + 1) * load.per_round, CLIENTS)
    for first in batches:
        end = time.monotonic() + CLIENTS / load.per_second
        for number, client in enumerate(clients, first):
            client.send(load.request(cluster, number))
        for client in clients:
            client.receive()
        if first in batches[::len(batches) // SAMPLES_PER_ROUND]:
            for peak, folder in zip(peaks, cluster.nodes, strict=True):
                peak.include(folder)
        time.sleep(max(0, end - time.monotonic()))
    return peaks


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path)
    parser.add_argument("services", nargs="*", default=list(LOADS), metavar="SERVICE", help=", ".join(LOADS))
    parser.add_argument("--rounds", type=int, default=10)
    options = parser.parse_args()
    if unknown := set(options.services) - set(LOADS):
        parser.error(f"there is no service {min(unknown)}")
    print("| service | requests | heap, MiB | ratio | disk, MiB | ratio | events and audit log, MiB |\n| :-- |" + " --: |" * 6)
    worst = 0.0
    for name in options.services:
        load = LOADS[name]
        rounds = []
        with running(options.program.resolve(), load.cluster) as cluster:
            began = time.monotonic()
            for nth in range(1 + options.rounds):
                rounds.append(run_round(cluster, load, nth))
                shown = "  ".join(f"{peak.heap:.1f}/{peak.disk:.0f}" for peak in rounds[-1])
                print(f"{name} after {time.monotonic() - began:.0f} s, heap/disk of each node: {shown}", file=sys.stderr)
        row = f"| {name} | {options.rounds * load.per_round:,} |"
        for figure in ("heap", "disk"):
            pairs = [(getattr(first, figure), getattr(last, figure)) for first, last in zip(rounds[1], rounds[-1], strict=True)]
            before, after = max(pairs, key=lambda pair: pair[1] / pair[0])
            worst = max(worst, after / before)
            row += f" {before:.1f} to {after:.1f} | {after / before:.2f} |"
        print(f"{row} {max(peak.events_and_audit for peak in rounds[-1]):.0f} |", flush=True)
    return int(worst > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
