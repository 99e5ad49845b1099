"""Prints the outcome of each case, or of those that the arguments name. The working folder must be empty."""

import importlib
import inspect
import os
import signal
import sys
import time
from collections.abc import Callable

from tools import PATIENCE, Steps

MODULES = ["tcp", "readiness", "options", "udp", "unix", "files", "processes", "signals"]
# Seconds. Each outcome gets a step of its own in the log, which cuts long entries.
BETWEEN_CASES = 0.001


def outcome_of(case: Callable[[], Steps]) -> list[object]:
    steps: list[object] = []
    try:
        steps.extend(case())
    except Exception as error:
        steps.append(f"RAISED {error!r}")
    return steps


def run(name: str, case: Callable[[], Steps]) -> None:
    """Each case has its own process and its own folder."""
    if child := os.fork():
        if status := os.waitpid(child, 0)[1]:
            print(f"case {name}: RAISED nothing, and has ended with the status {status}", flush=True)
        return
    os.mkdir(name)
    os.chdir(name)
    os.umask(0o022)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    signal.alarm(2 * PATIENCE)
    print(f"case {name}: {outcome_of(case)}", flush=True)
    os._exit(0)


if __name__ == "__main__":
    for module in MODULES:
        for function, case in vars(importlib.import_module(module)).items():
            name = f"{module}.{function}"
            if inspect.isgeneratorfunction(case) and (name in sys.argv[1:] or not sys.argv[1:]):
                run(name, case)
                time.sleep(BETWEEN_CASES)
