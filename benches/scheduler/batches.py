"""Measures batches on the built-in cluster `compute`, on Linux: failures, the cost of a broken worker, and the hub's heap.

    python3 benches/scheduler/batches.py target/release/seedbed

The exit code is 1 if a figure misses its bound.
"""

import argparse
import contextlib
import json
import random
import re
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from native import Cluster, wait_until

WORKERS = [1, 2, 3, 4]
BROKEN = 4
RATIO_MAX = 1.15
HEAP_MIB_MAX = 80


class Compute(Cluster):
    def up(self) -> None:
        self.run("up", "compute", "--dir", "farm", "--detach", "--set", "api_port=0", "--set", "faults=true")

    def ask(self, route: str, body: object = None) -> Any:
        token = (self.folder / "farm/token").read_text().strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        request = urllib.request.Request(f"{self.api()}/api/v1/{route}", json.dumps(body).encode() if body else None, headers)
        with urllib.request.urlopen(request) as response:
            return json.loads(response.read() or "null")


@contextlib.contextmanager
def compute(program: Path, broken_executable: str) -> Iterator[Compute]:
    with tempfile.TemporaryDirectory() as name:
        farm = Compute(program, Path(name))
        try:
            farm.up()
            for node in WORKERS:
                executable = broken_executable if node == BROKEN else "/bin/sleep"
                (farm.folder / f"farm/n{node}/programs.toml").write_text(f'program.nap.command = ["{executable}", "{{seconds}}"]')
                farm.kill(node)
            farm.up()
            assert wait_until(lambda: farm.task("workers").count("nap") == len(WORKERS))
            yield farm
        finally:
            farm.run("down", "--dir", "farm", is_checked=False)


def failures(program: Path, seed: int) -> bool:
    dice = random.Random(seed)
    cuts = restarts = 0
    with compute(program, "/not/installed") as farm:
        seconds = [40 if nth % 100 == 0 else dice.uniform(0, 2) for nth in range(500)]
        farm.ask("tasks", [{"program": "nap", "values": {"seconds": f"{it:.2f}"}} for it in seconds])
        while farm.ask("summary")["open"]:
            if dice.random() < 0.6:
                cuts += 1
                farm.ask("faults", {"cut": [{"peer": peer} for peer in dice.sample(WORKERS, dice.choice([1, 2, 4, 4]))]})
                time.sleep(dice.uniform(1, 30))
                farm.ask("faults", {"heal_all": True})
            else:
                restarts += 1
                farm.kill(dice.choice([0, *WORKERS]))
                time.sleep(dice.uniform(0, 5))
                farm.up()
            time.sleep(dice.uniform(1, 8))
        failed: int = len(seconds) - farm.ask("summary")["validated"]
    print(f"failed tasks of 500, under {cuts} cuts and {restarts} restarts: {failed}")
    return failed == 0


def batch_seconds(farm: Compute, retries: int) -> float:
    began = time.monotonic()
    farm.task("submit", "--program", "nap", "--value", "seconds=0.25", "--array", "1-500", "--retries", str(retries), "--wait")
    return time.monotonic() - began


def slowdown(program: Path, executable: str, retries: int) -> bool:
    with compute(program, executable) as farm:
        with_broken = batch_seconds(farm, retries)
        farm.kill(BROKEN)
        assert wait_until(lambda: "gone" in farm.task("workers"))
        ratio = with_broken / batch_seconds(farm, retries)
    print(f"time with a worker that has {executable}, to the time without it: {ratio:.2f}")
    return ratio <= RATIO_MAX


def heap(program: Path) -> bool:
    with compute(program, "/bin/sleep") as farm:
        for _ in range(30):
            farm.ask("tasks", [{"service": "sha256", "argument": random.randbytes(30_000).hex()} for _ in range(100)])
            assert wait_until(lambda: farm.ask("summary")["open"] == 0)
        mib = int(re.findall(r"RssAnon:\s*(\d+)", Path(f"/proc/{farm.pid(0)}/status").read_text())[0]) / 1024
    print(f"heap of the hub after 3,000 tasks with 60 kB of input: {mib:.0f} MiB")
    return mib < HEAP_MIB_MAX


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--seed", type=int, default=0, help="draws the faults")
    options = parser.parse_args()
    program = options.program.resolve()
    met = [
        heap(program),
        slowdown(program, "/not/installed", retries=0),
        slowdown(program, "/bin/false", retries=1),
        failures(program, options.seed),
    ]
    return 0 if all(met) else 1


if __name__ == "__main__":
    sys.exit(main())
