"""Unix sockets and pipes."""

import os
import socket
import stat
import struct
import threading
from socket import AF_UNIX, SOCK_DGRAM

from tools import Steps, connection, events, exit_code, fork, read_all, set_timeout, tried


def at(name: str, kind: int = socket.SOCK_STREAM) -> socket.socket:
    it = socket.socket(AF_UNIX, kind)
    it.bind(name)
    return it


def abstract() -> str:
    return "\0" + os.urandom(8).hex()


def greet(listener: socket.socket) -> object:
    listener.listen()
    client = socket.socket(AF_UNIX)
    client.connect(listener.getsockname())
    return client.getpeername() == listener.getsockname(), client.send(b"x"), listener.accept()[0].recv(1)


def path() -> Steps:
    listener = at("socket")
    yield listener.getsockname(), greet(listener), stat.S_ISSOCK(os.stat("socket").st_mode), os.listdir()


def abstract_name() -> Steps:
    name = abstract()
    listener = at(name)
    yield listener.getsockname() == name.encode(), greet(listener), tried(at, name)


def automatic_name() -> Steps:
    listener = at("")
    yield len(listener.getsockname()), greet(listener)


def stale_path() -> Steps:
    at("socket").close()
    yield tried(at, "socket"), tried(socket.socket(AF_UNIX).connect, "socket"), tried(socket.socket(AF_UNIX).connect, "none")
    os.unlink("socket")
    yield greet(at("socket"))


def datagrams() -> Steps:
    one, other = at("one", SOCK_DGRAM), at("other", SOCK_DGRAM)
    yield one.sendto(b"x", "other"), other.recvfrom(9)


def answer_to_abstract_name() -> Steps:
    one, other = at(abstract(), SOCK_DGRAM), at(abstract(), SOCK_DGRAM)
    one.sendto(b"x", other.getsockname())
    yield other.sendto(b"y", other.recvfrom(1)[1]), one.recv(1)


def name_of_sender() -> Steps:
    it = at(abstract(), SOCK_DGRAM)
    it.sendto(b"x", it.getsockname())
    yield it.recvfrom(1)[1] == it.getsockname()


def backlog() -> Steps:
    listener = at("socket")
    listener.listen(0)
    clients = [socket.socket(AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) for _ in range(3)]
    yield [tried(client.connect, "socket") for client in clients]


def large_write() -> Steps:
    one, other = socket.socketpair()
    threading.Thread(target=lambda: (one.sendall(bytes(1 << 20)), one.close())).start()
    yield len(read_all(other))


def packets() -> Steps:
    one, other = socket.socketpair(type=socket.SOCK_SEQPACKET)
    yield os.write(one.fileno(), bytes(10_000)), one.send(b"x"), len(other.recv(20_000)), other.recv(9)


def timeout() -> Steps:
    one, _other = socket.socketpair()
    set_timeout(one, socket.SO_RCVTIMEO)
    yield tried(one.recv, 1)


def closed_peer() -> Steps:
    one, other = socket.socketpair()
    other.close()
    yield events(one), one.recv(1), tried(one.send, b"x")


def credentials() -> Steps:
    one, _other = socket.socketpair()
    credentials = one.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
    yield struct.unpack("iII", credentials) == (os.getpid(), os.geteuid(), os.getegid())


def passing_a_connection() -> Steps:
    sender, receiver = socket.socketpair()
    one, other = connection()
    socket.send_fds(sender, [b"x"], [one.fileno()])
    one.close()
    yield events(other)
    with socket.socket(fileno=socket.recv_fds(receiver, 1, 1)[1][0]) as passed:
        yield passed.family, passed.send(b"y")
    yield read_all(other)


def large_write_to_pipe() -> Steps:
    reader, writer = os.pipe()
    child = fork(lambda: os.write(writer, bytes(1 << 20)) == 1 << 20)
    os.close(writer)
    yield len(os.fdopen(reader, "rb").read()), exit_code(child)


def broken_pipe() -> Steps:
    reader, writer = os.pipe()
    os.close(reader)
    yield events(writer), tried(os.write, writer, b"x")


def wrong_end_of_pipe() -> Steps:
    reader, writer = os.pipe()
    yield tried(os.write, reader, b"x"), tried(os.read, writer, 1)


def read_of_listener() -> Steps:
    listener = at("socket")
    listener.listen()
    yield tried(listener.recv, 1), tried(socket.socketpair()[0].accept)


def named_pipe() -> Steps:
    os.mkfifo("pipe")
    yield tried(os.open, "pipe", os.O_WRONLY | os.O_NONBLOCK)
    reader = os.open("pipe", os.O_RDONLY | os.O_NONBLOCK)
    yield os.write(os.open("pipe", os.O_WRONLY | os.O_NONBLOCK), b"x"), os.read(reader, 9)
