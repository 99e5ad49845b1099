"""A worker process: it does runs for the command that has started it, or for the tasks of an executor."""

from collections.abc import Callable
from typing import NamedTuple

from . import _native
from ._host import WORKER, Host, close_standard_streams
from ._warm import Baseline


class Start(NamedTuple):
    """What an experiment begins with. `serve` in `command.rs` reads it."""

    host: Host
    files: dict[str, str]


def serve(prepare: Callable[[], dict[str, str]]) -> None:
    """`prepare` is called before each experiment. It returns the files of the scenario that the greeting does not have."""
    baseline: Baseline | None = None

    def start() -> Start:
        nonlocal baseline
        if baseline is None:
            baseline = Baseline()
        elif not baseline.restore():
            raise RuntimeError("the experiment needs a new process")
        return Start(Host(WORKER), prepare())

    _native.serve(start, close_standard_streams)


if __name__ == "__main__":
    serve(dict)
