"""Messages on the pipes between a process and the child that it has started. Nobody else can write to these."""

import io
import os
import pickle
import threading
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue
from typing import IO, NamedTuple

from ._host import close_standard_streams

# Begins each message. An interpreter may print something while it starts.
_MARK = b"\0seedbed\n"


class Closed:
    """The other process sends nothing more."""


class Command(NamedTuple):
    """What `_session.py` is to do."""

    arguments: list[str]
    # The file for its standard output.
    output: str
    is_warm: bool
    has_executor: bool


class Ended(NamedTuple):
    """A warm process has done a command."""

    code: int
    takes_more: bool


END_OF_ERRORS = b"\0end\n"
"""A warm process writes this to standard error after each command."""


class Channel:
    """A thread reads all messages at once, so two processes never wait for each other to read. The files must have no buffer."""

    def __init__(self, incoming: IO[bytes], outgoing: IO[bytes], on_close: Callable[[], object] = lambda: None) -> None:
        self.received: SimpleQueue[object] = SimpleQueue()
        """The last message is `Closed`. The owner may add other events that it waits for."""
        self._outgoing = outgoing
        threading.Thread(target=self._read, args=(incoming, on_close), name="channel", daemon=True).start()

    @classmethod
    def to_parent(cls, on_close: Callable[[], object] = lambda: None) -> "Channel":
        """Takes standard input and output, which no other code can use afterwards."""
        channel = cls(io.FileIO(os.dup(0), "r"), io.FileIO(os.dup(1), "w"), on_close)
        close_standard_streams()
        return channel

    def send(self, message: object) -> None:
        rest = memoryview(_MARK + pickle.dumps(message))
        # If the other process has ended, the reader reports that.
        with suppress(OSError):
            while rest:
                rest = rest[self._outgoing.write(rest) :]

    def close(self) -> None:
        self._outgoing.close()

    def _read(self, incoming: IO[bytes], on_close: Callable[[], object]) -> None:
        try:
            with incoming, buffered(incoming) as stream, suppress(EOFError, pickle.UnpicklingError):
                while line := stream.readline():
                    if line.endswith(_MARK):
                        self.received.put(pickle.load(stream))
        finally:
            self.received.put(Closed())
            on_close()


def buffered(pipe: IO[bytes]) -> IO[bytes]:
    return open(pipe.fileno(), "rb", closefd=False)
