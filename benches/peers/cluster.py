"""A built-in cluster that runs in a scratch folder for the time of a measurement."""

import contextlib
import pathlib
import re
import tempfile
from collections.abc import Iterator
from typing import Any

from bed import HOST, Missing, ask, call, wait_for


class Cluster:
    """The HTTP APIs of its nodes."""

    def __init__(self, ports: list[int], home: pathlib.Path) -> None:
        self.ports, self.token_file = ports, home / "token"
        self.token = self.token_file.read_text().strip()

    def get(self, path: str, port: int | None = None) -> Any:
        status, answer = ask(port or self.ports[0], "GET", path, token=self.token)
        if status != 200:
            raise Missing(f"{path} answers {status}: {answer}")
        return answer

    def pid(self, node: int) -> int:
        return int((self.token_file.parent / f"n{node}/pid").read_text().split()[0])

    def peak_mib(self) -> int:
        """The most memory that a running node has taken."""
        texts = (pathlib.Path(f"/proc/{self.pid(node)}/status").read_text() for node in range(len(self.ports)))
        return max(int(text.split("VmHWM:")[1].split()[0]) for text in texts) >> 10


@contextlib.contextmanager
def running(program: pathlib.Path, scratch: pathlib.Path, name: str, settings: list[str]) -> Iterator[Cluster]:
    scratch.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=scratch) as home:
        words = [word for setting in ["api_port=0", *settings] for word in ("--set", setting)]
        said = call(program, "up", name, "--dir", home, "--detach", *words)
        try:
            ports = re.findall(r"^n\d+ +http://\S+:(\d+)", said, re.MULTILINE)
            yield Cluster(list(map(int, ports)), pathlib.Path(home))
        finally:
            call(program, "down", "--dir", home)


@contextlib.contextmanager
def caching(program: pathlib.Path, scratch: pathlib.Path, origin: int) -> Iterator[list[int]]:
    """The built-in cloud with a cache in front of this port: the ports of its five edges."""
    settings = [f"service.cache.origin=http://{HOST}:{origin}", f"service.cache.listen={HOST}:0"]
    with running(program, scratch, "cloud", settings) as cloud:
        def edges(port: int) -> list[int]:
            return [int(node["address"].split(":")[-1]) for node in cloud.get("/api/v1/cache", port)["nodes"] if node["leased"]]

        wait_for("five edges", lambda: all(len(edges(port)) == 5 for port in cloud.ports))
        yield edges(cloud.ports[0])
