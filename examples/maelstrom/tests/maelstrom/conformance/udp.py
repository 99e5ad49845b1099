"""Datagrams of UDP."""

import fcntl
import select
import socket
import termios

from tools import ANY_PORT, Steps, bound, events, later, raw, set_timeout, tried, wait_for


def new() -> socket.socket:
    return bound(socket.SOCK_DGRAM)


def deaf() -> socket.socket:
    """It keeps its port from other programs, and takes datagrams only from itself."""
    it = new()
    it.connect(it.getsockname())
    return it


def boundaries() -> Steps:
    one, other = new(), new()
    for content in b"abc", b"", b"d":
        one.sendto(content, other.getsockname())
        received, sender = other.recvfrom(9)
        yield received, sender == one.getsockname()


def truncation() -> Steps:
    it = new()
    for _ in range(2):
        it.sendto(b"abc", it.getsockname())
    yield it.recvmsg(2)[:3], it.recv_into(bytearray(1), 1, socket.MSG_TRUNC), tried(it.recv, 1, socket.MSG_DONTWAIT)


def largest() -> Steps:
    it = new()
    yield tried(it.sendto, bytes(65508), it.getsockname()), it.sendto(bytes(65507), it.getsockname()), len(it.recv(70000))


def peek() -> Steps:
    it = new()
    it.sendto(b"abc", it.getsockname())
    yield it.recv(1, socket.MSG_PEEK), fcntl.ioctl(it, termios.FIONREAD, bytes(4)), it.recv(9)


def no_destination() -> Steps:
    it = new()
    yield tried(it.send, b"x"), tried(it.getpeername), tried(it.listen), tried(it.accept), tried(it.sendto, b"x", ANY_PORT)


def connect_gives_address() -> Steps:
    one, other = socket.socket(type=socket.SOCK_DGRAM), new()
    one.connect(other.getsockname())
    yield one.getsockname()[0], one.send(b"x"), other.recvfrom(1)[1] == one.getsockname()


def connect_filters() -> Steps:
    one, other, stranger = new(), new(), new()
    one.connect(other.getsockname())
    stranger.sendto(b"stranger", one.getsockname())
    other.sendto(b"peer", one.getsockname())
    yield one.recv(9)


def disconnect() -> Steps:
    it = deaf()
    yield raw("connect", it.fileno(), bytes(16), 16), tried(it.getpeername)


def refusal_reaches_read() -> Steps:
    it, closed = new(), deaf()
    it.connect(closed.getsockname())
    yield it.send(b"x"), tried(it.recv, 1), tried(it.recv, 1, socket.MSG_DONTWAIT)


def refusal_reaches_write() -> Steps:
    it, closed = new(), deaf()
    it.connect(closed.getsockname())
    it.send(b"x")
    wait_for(it, select.POLLERR)
    yield events(it), tried(it.send, b"x"), events(it)


def no_refusal_without_connect() -> Steps:
    it, closed = new(), deaf()
    set_timeout(it, socket.SO_RCVTIMEO)
    yield it.sendto(b"x", closed.getsockname()), tried(it.recv, 1)


def port_in_use() -> Steps:
    it = new()
    yield tried(socket.socket(type=socket.SOCK_DGRAM).bind, it.getsockname())


def shutdown() -> Steps:
    it = deaf()
    later(it.shutdown, socket.SHUT_RDWR)
    yield it.recv(1), events(it), tried(it.send, b"x"), tried(it.recv, 1, socket.MSG_DONTWAIT)


def cork() -> Steps:
    it = deaf()
    yield it.send(b"a", socket.MSG_MORE), it.send(b"b"), it.recv(9)
