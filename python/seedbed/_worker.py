"""A worker process: it does the runs of a Python class for the command that has started it."""

import os

from . import _native
from ._host import WORKER, Host


def _redirect() -> None:
    """Standard input and output are the pipes to the parent, of which the native module has taken copies."""
    nowhere = os.open(os.devnull, os.O_RDWR)
    for stream in (0, 1):
        os.dup2(nowhere, stream)


if __name__ == "__main__":
    _native.serve(Host(WORKER), _redirect)
