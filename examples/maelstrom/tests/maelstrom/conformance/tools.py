"""What the cases share. A case is a generator, and its outcome is all that it yields.

No outcome may depend on timing. So a case waits for an event, and pauses only to make it likely that another thread waits.
"""

import ctypes
import errno
import os
import select
import signal
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

Steps = Iterator[object]

ANY_PORT = ("127.0.0.1", 0)
# Seconds.
PATIENCE = 30
MOMENT = 0.02

EVENTS = ["IN", "OUT", "ERR", "HUP", "RDHUP", "NVAL"]
ALL_EVENTS = select.POLLIN | select.POLLOUT | select.POLLRDHUP

libc = ctypes.CDLL(None, use_errno=True)


def tried(call: Callable[..., object], *arguments: Any, **keywords: Any) -> object:
    """The result of a call, or the name of its error."""
    try:
        return call(*arguments, **keywords)
    except OSError as error:
        return errno.errorcode.get(error.errno or 0, type(error).__name__)


def raw(function: str, *arguments: object) -> object:
    """The same for a function of the C library, which Python does not repeat after a signal."""
    result = getattr(libc, function)(*arguments)
    return errno.errorcode[ctypes.get_errno()] if result == -1 else result


def named(bits: int) -> str:
    return "|".join(name for name in EVENTS if bits & getattr(select, "POLL" + name))


def polled(file: Any, events: int, seconds: float) -> int:
    poll = select.poll()
    poll.register(file, events)
    return sum(bits for _, bits in poll.poll(1000 * seconds))


def events(file: Any) -> str:
    return named(polled(file, ALL_EVENTS, 0))


def wait_for(file: Any, event: int = select.POLLIN) -> None:
    assert polled(file, event, PATIENCE)


def bound(kind: int = socket.SOCK_STREAM) -> socket.socket:
    it = socket.socket(socket.AF_INET, kind)
    it.bind(ANY_PORT)
    return it


def listening() -> socket.socket:
    it = bound()
    it.listen()
    return it


def dial(listener: socket.socket) -> socket.socket:
    it = socket.socket()
    it.connect(listener.getsockname())
    return it


def connection() -> tuple[socket.socket, socket.socket]:
    with listening() as listener:
        return dial(listener), listener.accept()[0]


def begin_connect(to: socket.socket) -> socket.socket:
    it = socket.socket()
    it.setblocking(False)
    assert it.connect_ex(to.getsockname()) == errno.EINPROGRESS
    return it


def reset(it: socket.socket) -> None:
    it.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    it.close()


def fill(it: socket.socket) -> int:
    """Writes until the socket would wait. Returns the number of bytes."""
    count = 0
    while isinstance(sent := tried(it.send, bytes(1 << 16), socket.MSG_DONTWAIT), int):
        count += sent
    return count


def read_all(it: socket.socket) -> bytes:
    return b"".join(iter(lambda: it.recv(1 << 16), b""))


def set_timeout(it: socket.socket, option: int) -> None:
    it.setsockopt(socket.SOL_SOCKET, option, struct.pack("qq", 0, int(MOMENT * 1e6)))


def later(call: Callable[..., object], *arguments: object) -> None:
    threading.Timer(MOMENT, call, arguments).start()


def fork(work: Callable[[], object]) -> int:
    """The child exits with the result of its work, if that is a number."""
    if child := os.fork():
        return child
    try:
        result = work()
        os._exit(result if isinstance(result, int) else 0)
    finally:
        os._exit(99)


def exit_code(child: int) -> int:
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


def linger() -> None:
    time.sleep(PATIENCE)


def record(number: int) -> list[int]:
    """A list that grows with each such signal."""
    seen: list[int] = []
    signal.signal(number, lambda number, _: seen.append(number))
    return seen


def keep_interrupting() -> None:
    record(signal.SIGALRM)
    signal.setitimer(signal.ITIMER_REAL, MOMENT, MOMENT)


def write(path: str, content: bytes = b"content") -> None:
    with open(path, "wb") as file:
        file.write(content)


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()
