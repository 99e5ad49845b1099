"""What is on disk when a write is acknowledged, as strace sees it."""

import contextlib
import dataclasses
import functools
import pathlib
import re
import tempfile
import time
from collections.abc import Iterator, Sequence

import bed
from bed import call, need
from gateways import Gateway
from load import Client, Object

SYNCS = ("fsync", "fdatasync")
WRITES = ("write", "writev", "pwrite64", "pwritev", "sendto", "sendmsg")
LINE = re.compile(r"^([\d.]+) (\w+)\(\d+<([^>]*)>(.*) = \d+ <([\d.]+)>$", re.MULTILINE)
# Seconds for the slowest copy of a write, so that it does not count for the next.
PAUSE = 0.15


@dataclasses.dataclass
class Call:
    """A system call that has succeeded."""

    pid: int
    name: str
    path: str
    arguments: str
    start: float
    end: float


@dataclasses.dataclass
class Copies:
    """How many processes have done this for a write. Each count is the least among the writes."""

    written: int
    synced: int
    synced_in_the_end: int
    means: set[str]

    def __str__(self) -> str:
        means = f" ({', '.join(sorted(self.means))})" if self.means else ""
        return f"{self.written} written, {self.synced} synced{means}; in the end {self.synced_in_the_end} synced"


def acknowledged(gateway: Gateway, items: Sequence[Object], folder: pathlib.Path) -> tuple[Copies, Copies]:
    """Writes the objects one by one: the copies of their content and of their names when the answer leaves the gateway."""
    spans = []
    with tracing(gateway.pids, folder) as calls, contextlib.closing(Client(gateway)) as client:
        for item in items:
            start = time.time()
            client.put(item)
            time.sleep(PAUSE)
            spans.append((start, time.time()))
    writes = [[made for made in calls if start <= made.start < end] for start, end in spans]
    return copies(writes, gateway.content_files), copies(writes, gateway.name_files)


def copies(writes: list[list[Call]], files: str) -> Copies:
    written, synced, in_the_end, means = [], [], [], set[str]()
    for calls in writes:
        answered = max(made.start for made in calls if '"HTTP/1.1 200' in made.arguments)
        stored = [made for made in calls if re.search(files, made.path)]
        early = [made for made in stored if made.end <= answered]
        written.append(len({made.pid for made in early if made.name in WRITES}))
        synced.append(len(durable(early)))
        in_the_end.append(len(durable(stored)))
        means.update(durable(early).values())
    return Copies(min(written), min(synced), min(in_the_end), means)


def durable(calls: list[Call]) -> dict[int, str]:
    """The processes that have written to a file and synced it afterwards, each with its means."""
    means = {}
    for write in (made for made in calls if made.name in WRITES):
        if is_synchronous(write.path):
            means[write.pid] = f"{write.name} to a file with the attribute S"
        for sync in calls:
            if sync.name in SYNCS and sync.path == write.path and sync.start >= write.end:
                means[write.pid] = sync.name
    return means


@functools.cache
def is_synchronous(path: str) -> bool:
    return pathlib.Path(path).exists() and "S" in call(need("lsattr", "install e2fsprogs"), path).split()[0]


@contextlib.contextmanager
def tracing(pids: list[int], folder: pathlib.Path) -> Iterator[list[Call]]:
    """The list is filled when the block ends."""
    calls: list[Call] = []
    processes = bed.Processes()
    with tempfile.TemporaryDirectory(dir=folder) as name:
        traces, log = pathlib.Path(name), pathlib.Path(name) / "log"
        try:
            for pid in pids:
                processes.start(need("strace", "install strace"), "-ff", "-ttt", "-T", "-y", "-o", traces / str(pid), "-p", pid,
                                "-e", f"trace={','.join(SYNCS + WRITES)}", log=log)
            bed.wait_for("strace, which needs the right to attach to processes",
                         lambda: all(f"Process {pid} attached" in log.read_text() for pid in pids), 10)
            yield calls
        finally:
            processes.stop_all()
        for pid in pids:
            for trace in traces.glob(f"{pid}.*"):
                calls += [Call(pid, name, path, arguments, float(start), float(start) + float(seconds))
                          for start, name, path, arguments, seconds in LINE.findall(trace.read_text())]
