"""The command's end of an executor."""

import os
import subprocess
import sys
from pathlib import Path

from .. import _data, _native
from .._channel import Channel
from . import packages
from .messages import Begin, Failed, Orders, Origin, Reply, build


class Link:
    """Has the methods of the trait `Executor`. Their exceptions have the words for the user."""

    def __init__(self, channel: Channel, tasks_max: int | None) -> None:
        self._channel = channel
        self._tasks_max = tasks_max

    def begin(self, greeting: bytes, files: dict[str, str], guest_folder: Path | None) -> None:
        origin = None
        if guest_folder is not None:
            import_path = [os.path.abspath(folder) for folder in sys.path]
            origin = Origin(
                os.getcwd(), str(guest_folder), import_path, sorted(_data.reported), _native.kept_data_files(guest_folder)
            )
        self._channel.send(Begin(build(), greeting, files, origin, self._tasks_max, packages.imported() if origin else {}))

    def submit(self, orders: list[bytes]) -> None:
        self._channel.send(Orders(orders))

    def receive(self) -> list[Reply]:
        return _receive(self._channel)


def start_relay(address: str) -> Channel:
    """Returns once it has reached the scheduler. Dask cannot run here, where `random` and clocks belong to the runs."""
    words = [sys.executable, "-P", "-m", "seedbed._executors.relay", address]
    # It must survive Ctrl-C to cancel its tasks. It ends when this process closes the pipe.
    relay = subprocess.Popen(words, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
    assert relay.stdin and relay.stdout
    channel = Channel(relay.stdout, relay.stdin, on_close=relay.wait)
    _receive(channel)
    return channel


def _receive(channel: Channel) -> list[Reply]:
    match channel.received.get():
        case list() as replies:
            return replies
        case Failed(reason):
            raise RuntimeError(reason)
    raise RuntimeError("the process that talks to the executor has ended")
