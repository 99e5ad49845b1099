"""Calls of `seedbed.run` per CPU second, for one tiny run: without a report, and as an earlier package makes them.

    python benches/experiments/tiny_calls.py [--before FOLDER]

FOLDER holds the earlier package `seedbed`. Without it, the baseline is this package's call with a report. The time is that of
the caller and all its processes, after a first call. This needs psutil.
"""

import argparse
import os
import subprocess
import sys
import tempfile
from importlib import import_module
from pathlib import Path
from typing import Any

import seedbed

PING = """import seedbed

class Ping(seedbed.Node):
    def on_start(self, cx, log):
        cx.send(0, "ping")

    def on_message(self, cx, sender, message):
        pass
"""


def cpu_seconds() -> float:
    own = import_module("psutil").Process()
    times = [process.cpu_times() for process in (own, *own.children(recursive=True))]
    return float(sum(it.user + it.system + it.children_user + it.children_system for it in times))


def measure(protocol: str, calls: int, **options: Any) -> float:
    """The CPU seconds of a call. Each has another setting, as in a search."""
    Path("ping.py").write_text(PING)
    Path("tiny.toml").write_text(f'protocol = "{protocol}"\ncluster.nodes = 3\nrun.duration = "1s"\n')

    def call(number: int) -> None:
        seedbed.run("tiny.toml", seeds=1, set={"network.loss": number / 100_000}, progress=False, **options)

    call(0)
    began = cpu_seconds()
    for number in range(calls):
        call(number + 1)
    return (cpu_seconds() - began) / calls


def in_new_process(*arguments: str, package: str | None = None) -> float:
    environment = {**os.environ, "PYTHONPATH": os.path.abspath(package)} if package else None
    with tempfile.TemporaryDirectory() as folder:
        return float(subprocess.check_output([sys.executable, __file__, *arguments], cwd=folder, env=environment))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before")
    parser.add_argument("--cold", help=argparse.SUPPRESS)
    parser.add_argument("--warm", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.cold:
        print(measure(options.cold, calls=8))
    elif options.warm:
        print(measure(options.warm, calls=100, report=False))
    else:
        for protocol in ("raft", "ping.py:Ping"):
            cold = in_new_process("--cold", protocol, package=options.before)
            warm = in_new_process("--warm", protocol)
            print(f"{protocol}: {cold * 1000:.1f} ms before, {warm * 1000:.1f} ms without a report: {cold / warm:.1f} times")


if __name__ == "__main__":
    main()
