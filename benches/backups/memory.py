"""Measures the peak memory of `cloud backup`, `cloud verify` and `cloud restore` with many small files, on Linux.

    python3 benches/backups/memory.py target/release/seedbed FOLDER --size 4096    # the catalogue holds the content
    python3 benches/backups/memory.py target/release/seedbed FOLDER --size 4097    # each file has a chunk

The first run fills a cloud of one machine in FOLDER, and later runs use it again. The exit code is 1 above 300 MiB.
"""

import argparse
import contextlib
import http.client
import os
import random
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

HOST = "127.0.0.1"
LIMIT_MIB = 300
WRITERS = 32
SAMPLES = 200
TIMEOUT_SECONDS = 600
FILES_PARAMETERS = ["copies=1", "write_quorum=1", "catalogue_max=4GiB"]


@dataclass
class Machine:
    program: Path
    folder: Path
    port: int

    def options(self) -> list[str | Path]:
        return ["--name", "alpha", "--dir", self.folder, "--host", HOST, "--port", str(self.port), "--plain", "--only"]

    def connect(self) -> contextlib.closing[http.client.HTTPConnection]:
        return contextlib.closing(http.client.HTTPConnection(HOST, self.port, timeout=TIMEOUT_SECONDS))

    def request(self, connection: http.client.HTTPConnection, method: str, path: str, body: bytes | None = None) -> bytes:
        """Repeats a request until it succeeds."""
        headers = {"Authorization": "Bearer " + (self.folder / "token").read_text().strip()}
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            with contextlib.suppress(ConnectionError):
                connection.request(method, path, body, headers)
                response = connection.getresponse()
                content = response.read()
                if response.status < http.HTTPStatus.MULTIPLE_CHOICES:
                    return content
            connection.close()
            time.sleep(0.2)
        raise TimeoutError(f"{method} {path}")

    @contextlib.contextmanager
    def running(self) -> Iterator[Path]:
        """Runs the node, and yields its folder in /proc."""
        with self.folder.with_suffix(".log").open("wb") as log:
            node = subprocess.Popen([self.program, "node", self.folder / "NODE.toml"], stdout=log, stderr=log)
        try:
            with self.connect() as connection:
                self.request(connection, "GET", "/readyz")
            yield Path(f"/proc/{node.pid}")
        finally:
            node.terminate()
            node.wait()

    def measure(self, *arguments: str | Path) -> int:
        """Runs `seedbed cloud`, and returns its peak memory in MiB."""
        environment = {"SEEDBED_API": f"http://{HOST}:{self.port}", "SEEDBED_TOKEN_FILE": str(self.folder / "token")}
        command = subprocess.Popen([self.program, "cloud", *arguments], env=environment, stdout=subprocess.DEVNULL)
        _, status, usage = os.wait4(command.pid, 0)
        if status != 0:
            raise RuntimeError(f"`cloud {arguments[0]}` has failed")
        return usage.ru_maxrss >> 10


def path_of(number: int) -> str:
    return f"/api/v1/files/photos/album-{number % 1000}/picture-{number}.jpg"


def content_of(number: int, size: int) -> bytes:
    return random.Random(number).randbytes(size)


def fill(machine: Machine, files: int, size: int) -> None:
    def write(first: int) -> None:
        with machine.connect() as connection:
            for number in range(first, files, WRITERS):
                machine.request(connection, "PUT", path_of(number), content_of(number, size))

    machine.measure("found", *machine.options(), *(f"--set=service.files.params.{it}" for it in FILES_PARAMETERS))
    with machine.running(), ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(write, range(WRITERS)))


def peak_mib(process: Path) -> int:
    return int((process / "status").read_text().split("VmHWM:")[1].split()[0]) >> 10


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--files", type=int, default=200_000)
    parser.add_argument("--size", type=int, default=4096, help="the bytes of each file")
    parser.add_argument("--port", type=int, default=7500, help="the first of three ports")
    options = parser.parse_args()
    folder = options.folder / f"{options.files}x{options.size}"
    original = Machine(options.program.resolve(), folder / "original", options.port)
    restored = Machine(original.program, folder / "restored", options.port)
    if not (folder / "filled").exists():
        shutil.rmtree(original.folder, ignore_errors=True)
        fill(original, options.files, options.size)
        (folder / "filled").touch()
    backup = folder / "backup.tar"
    backup.unlink(missing_ok=True)
    shutil.rmtree(restored.folder, ignore_errors=True)

    peaks = {}
    with original.running() as process:
        # Resets the peak to the present size.
        (process / "clear_refs").write_text("5")
        before = peak_mib(process)
        peaks["backup"] = original.measure("backup", backup, "--with-cluster-key")
        peaks["growth of the node"] = peak_mib(process) - before
    peaks["verify"] = original.measure("verify", backup)
    peaks["restore"] = restored.measure("restore", backup, *restored.options())
    for name, peak in peaks.items():
        print(f"{name:20}{peak:6} MiB", flush=True)

    with restored.running(), restored.connect() as connection:
        for number in random.Random(0).choices(range(options.files), k=SAMPLES):
            if restored.request(connection, "GET", path_of(number)) != content_of(number, options.size):
                raise RuntimeError(f"the restored cloud has the wrong content at {path_of(number)}")
    return int(max(peaks.values()) > LIMIT_MIB)


if __name__ == "__main__":
    sys.exit(main())
