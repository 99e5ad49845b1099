"""The requests that both sides get. wrk sends those for small objects; for large ones, threads are cheap enough."""

import concurrent.futures
import contextlib
import dataclasses
import functools
import http.client
import pathlib
import random
import time
from collections.abc import Callable, Sequence

import bed
import web
from bed import HOST, Missing
from gateways import BUCKET, Gateway

KIB, MIB = 1 << 10, 1 << 20
LARGE = 32 * MIB
SMALL_CONNECTIONS, LARGE_CONNECTIONS = 16, 4
NUMBER_MAX = 8 * MIB


@dataclasses.dataclass(frozen=True)
class Object:
    """Its number tells where its content begins in the noise, so that no store can compress it or has it already."""

    size: int
    number: int

    @property
    def name(self) -> str:
        return f"{self.size}-{self.number}"

    @property
    def content(self) -> memoryview:
        return noise()[self.number:self.number + self.size]


@functools.cache
def noise() -> memoryview:
    return memoryview(random.Random(0).randbytes(NUMBER_MAX + LARGE))


class Client:
    """One connection. Every request must succeed."""

    def __init__(self, gateway: Gateway) -> None:
        self.gateway = gateway
        self.connection = http.client.HTTPConnection(HOST, gateway.port, timeout=60)
        self.buffer = bytearray(MIB)

    def put(self, item: Object) -> None:
        self.send("PUT", item, item.content).read()

    def get(self, item: Object) -> None:
        """Counts the bytes, and leaves the cores to the servers."""
        answer = self.send("GET", item)
        if sum(iter(lambda: answer.readinto(self.buffer), 0)) != item.size:
            raise Missing(f"{item.name} comes back with another length")

    def verify(self, item: Object) -> None:
        if self.send("GET", item).read() != bytes(item.content):
            raise Missing(f"{item.name} comes back with other content")

    def send(self, method: str, item: Object, body: memoryview | None = None) -> http.client.HTTPResponse:
        self.connection.request(method, self.gateway.link(method, item.name), body)
        answer = self.connection.getresponse()
        if answer.status != 200:
            raise Missing(f"{method} {item.name} answers {answer.status}: {answer.read()!r}")
        return answer

    def close(self) -> None:
        self.connection.close()


def with_threads(gateway: Gateway, action: Callable[[Client, Object], None], items: Sequence[Object]) -> float:
    """MiB a second."""
    def work(share: int) -> None:
        with contextlib.closing(Client(gateway)) as client:
            for item in items[share::LARGE_CONNECTIONS]:
                action(client, item)

    start = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(LARGE_CONNECTIONS) as pool:
        list(pool.map(work, range(LARGE_CONNECTIONS)))
    return sum(item.size for item in items) / MIB / (time.monotonic() - start)


def with_wrk(gateway: Gateway, method: str, items: Sequence[Object], folder: pathlib.Path, seconds: int) -> float:
    """Requests a second. The objects have one size and consecutive numbers; after the last comes the first."""
    first, last = items[0], items[-1]
    (folder / "links").write_text("\n".join(gateway.link(method, item.name) for item in items))
    (folder / "noise").write_bytes(noise()[first.number:last.number + last.size])
    script = pathlib.Path(__file__).with_name("objects.lua")
    return web.wrk(f"http://{HOST}:{gateway.port}", SMALL_CONNECTIONS, "-s", script, "--", method, folder / "links",
                   folder / "noise", first.size, seconds=seconds)[0]


def require_signatures(gateway: Gateway, stored: Object) -> None:
    """A side that did not check signatures would have less to do."""
    other = dataclasses.replace(gateway, secret="another")
    for method in ("GET", "PUT"):
        for link in (other.link(method, stored.name), f"/{BUCKET}/{stored.name}"):
            status, _ = bed.ask(gateway.port, method, link)
            if status != 403:
                raise Missing(f"{method} without the right signature answers {status}")
