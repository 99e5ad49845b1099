"""Connections of TCP."""

import errno
import hashlib
import os
import select
import signal
import socket
import threading

from tools import (
    ANY_PORT,
    Steps,
    begin_connect,
    bound,
    connection,
    dial,
    events,
    exit_code,
    fill,
    fork,
    later,
    libc,
    linger,
    listening,
    raw,
    read_all,
    record,
    reset,
    tried,
    wait_for,
    write,
)


def addresses() -> Steps:
    listener = listening()
    client = dial(listener)
    server, peer = listener.accept()
    yield peer == client.getsockname() == server.getpeername(), client.getpeername() == listener.getsockname(), peer[0]


def fresh() -> Steps:
    it = socket.socket()
    yield it.getsockname(), tried(it.getpeername), tried(it.recv, 1), tried(it.send, b"x"), tried(it.accept)
    yield tried(it.shutdown, socket.SHUT_RDWR)


def listener_moves_no_bytes() -> Steps:
    it = listening()
    yield tried(it.recv, 1), tried(it.send, b"x"), tried(it.connect, it.getsockname()), tried(it.getpeername)


def bind_twice() -> Steps:
    yield tried(bound().bind, ANY_PORT)


def port_in_use() -> Steps:
    listener = listening()
    yield tried(socket.socket().bind, listener.getsockname())


def port_is_free_after_close() -> Steps:
    with listening() as listener:
        address = listener.getsockname()
    yield tried(socket.socket().bind, address)


def time_wait() -> Steps:
    listener = listening()
    address = listener.getsockname()
    client = dial(listener)
    listener.accept()[0].close()
    client.recv(1)
    client.close()
    listener.close()
    yield tried(socket.socket().bind, address)


def refused() -> Steps:
    closed = bound()
    yield tried(socket.socket().connect, closed.getsockname())


def connect_after_refusal() -> Steps:
    listener = bound()
    client = socket.socket()
    yield tried(client.connect, listener.getsockname())
    listener.listen()
    yield tried(client.connect, listener.getsockname()), client.send(b"x"), listener.accept()[0].recv(1)


def connect_twice() -> Steps:
    listener = listening()
    client = dial(listener)
    yield tried(client.connect, listener.getsockname()), tried(client.listen)


def connect_without_waiting() -> Steps:
    listener = listening()
    client = begin_connect(listener)
    wait_for(client, select.POLLOUT)
    yield events(client), client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
    yield [tried(client.connect, listener.getsockname()) for _ in range(2)]


def refused_without_waiting() -> Steps:
    closed = bound()
    client = begin_connect(closed)
    wait_for(client, select.POLLOUT)
    yield events(client), errno.errorcode[client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)]
    yield events(client), client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), tried(client.getpeername)


def refusal_reaches_write() -> Steps:
    closed = bound()
    client = begin_connect(closed)
    wait_for(client, select.POLLOUT)
    yield tried(client.send, b"x"), tried(client.send, b"x"), tried(client.recv, 1)


def refusal_reaches_second_connect() -> Steps:
    closed = bound()
    client = begin_connect(closed)
    wait_for(client, select.POLLOUT)
    yield [tried(client.connect, closed.getsockname()) for _ in range(2)]


def accept_without_waiting() -> Steps:
    listener = listening()
    listener.setblocking(False)
    yield tried(listener.accept)
    client = dial(listener)
    wait_for(listener)
    accepted = libc.accept(listener.fileno(), None, None)
    yield os.get_blocking(accepted), os.get_inheritable(accepted), client.send(b"x")


def accept_flags() -> Steps:
    listener = listening()
    with dial(listener):
        accepted = libc.accept4(listener.fileno(), None, None, socket.SOCK_NONBLOCK | socket.SOCK_CLOEXEC)
    yield os.get_blocking(accepted), os.get_inheritable(accepted)


def bytes_and_end_before_accept() -> Steps:
    listener = listening()
    with dial(listener) as client:
        client.send(b"early")
    yield read_all(listener.accept()[0])


def listener_closes_with_backlog() -> Steps:
    listener = listening()
    client = dial(listener)
    wait_for(listener)
    listener.close()
    yield tried(client.recv, 1)


def shutdown_wakes_accept() -> Steps:
    listener = listening()
    later(listener.shutdown, socket.SHUT_RDWR)
    yield tried(listener.accept)


def shutdown_wakes_read() -> Steps:
    one, other = connection()
    later(one.shutdown, socket.SHUT_RD)
    yield one.recv(1), one.send(b"x"), other.recv(1)


def half_close() -> Steps:
    one, other = connection()
    one.send(b"x")
    one.shutdown(socket.SHUT_WR)
    wait_for(other, select.POLLRDHUP)
    yield events(other), other.recv(9), other.recv(9), other.send(b"y"), one.recv(9), tried(one.send, b"z")


def both_halves_closed() -> Steps:
    one, other = connection()
    one.shutdown(socket.SHUT_WR)
    wait_for(other)
    other.shutdown(socket.SHUT_WR)
    wait_for(one)
    yield events(one), one.recv(1), tried(one.getpeername), tried(one.shutdown, socket.SHUT_RDWR)


def write_after_peer_closes() -> Steps:
    one, other = connection()
    other.close()
    wait_for(one)
    yield events(one), one.send(b"x")
    wait_for(one, select.POLLHUP)
    yield events(one), tried(one.send, b"x"), tried(one.recv, 1)


def close_with_unread_bytes() -> Steps:
    one, other = connection()
    one.send(b"x")
    wait_for(other)
    other.close()
    yield tried(one.recv, 1), tried(one.recv, 1), tried(one.send, b"x")


def reset_by_linger() -> Steps:
    one, other = connection()
    reset(other)
    wait_for(one)
    yield events(one), tried(one.getpeername), tried(one.send, b"x"), tried(one.send, b"x"), events(one)


def bytes_before_reset() -> Steps:
    one, other = connection()
    other.send(b"x")
    wait_for(one)
    reset(other)
    wait_for(one, select.POLLHUP)
    yield [tried(one.recv, 1) for _ in range(3)]


def reset_ends_waiting_write() -> Steps:
    one, other = connection()
    later(reset, other)
    yield tried(one.sendall, bytes(64 << 20))


def sigpipe() -> Steps:
    seen = record(signal.SIGPIPE)
    one, _other = connection()
    one.shutdown(socket.SHUT_WR)
    yield tried(one.send, b"x", socket.MSG_NOSIGNAL), len(seen)
    yield tried(os.write, one.fileno(), b"x"), len(seen)


def sigpipe_kills() -> Steps:
    one, _other = connection()
    one.shutdown(socket.SHUT_WR)
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    yield exit_code(fork(lambda: one.send(b"x")))


def peek() -> Steps:
    one, other = connection()
    one.send(b"abc")
    yield other.recv(2, socket.MSG_PEEK), other.recv(9)


def wait_for_all() -> Steps:
    one, other = connection()
    one.send(b"a")
    later(one.send, b"b")
    yield other.recv(2, socket.MSG_WAITALL)


def wait_for_all_until_end() -> Steps:
    one, other = connection()
    one.send(b"a")
    later(one.close)
    yield other.recv(2, socket.MSG_WAITALL)


def peek_at_all() -> Steps:
    one, other = connection()
    one.send(b"a")
    later(one.send, b"b")
    yield other.recv(2, socket.MSG_WAITALL | socket.MSG_PEEK)


def empty_transfers() -> Steps:
    one, other = connection()
    yield one.send(b""), raw("read", other.fileno(), None, 0), tried(other.recv, 1, socket.MSG_DONTWAIT)


def vectors() -> Steps:
    one, other = connection()
    buffers = [bytearray(1), bytearray(0), bytearray(9)]
    yield os.writev(one.fileno(), [b"ab", b"", b"c"]), os.readv(other.fileno(), buffers), buffers
    yield one.sendmsg([b"d", b"e"]), other.recvmsg(9, 64)


def bad_arguments() -> Steps:
    one, _other = connection()
    yield raw("write", one.fileno(), None, 1), tried(one.shutdown, 7), raw("bind", one.fileno(), b"x", 1)


def no_position() -> Steps:
    one, _other = connection()
    yield tried(os.lseek, one.fileno(), 0, 0), tried(os.pwrite, one.fileno(), b"x", 0), tried(os.fsync, one.fileno())


def bulk() -> Steps:
    one, other = connection()
    content = hashlib.shake_128().digest(8 << 20)
    threading.Thread(target=lambda: (one.sendall(content), one.close())).start()
    yield read_all(other) == content


def close_delivers_the_rest() -> Steps:
    one, other = connection()
    count = fill(one)
    one.close()
    yield len(read_all(other)) == count


def sendfile() -> Steps:
    one, other = connection()
    write("file", b"0123456789")
    file = os.open("file", os.O_RDONLY)
    yield os.sendfile(one.fileno(), file, 8, 5), os.lseek(file, 0, os.SEEK_CUR)
    yield os.sendfile(one.fileno(), file, None, 3), os.lseek(file, 0, os.SEEK_CUR), os.sendfile(one.fileno(), file, 10, 1)
    one.close()
    yield read_all(other)


def splice() -> Steps:
    one, other = connection()
    one.send(b"x")
    yield raw("splice", other.fileno(), None, os.pipe()[1], None, 1, 0)


def duplicate_keeps_connection() -> Steps:
    one, other = connection()
    copy = one.dup()
    one.close()
    yield events(other), copy.send(b"x"), copy.close(), read_all(other)


def child_keeps_connection() -> Steps:
    one, other = connection()
    child = fork(lambda: one.send(b"x"))
    one.close()
    yield read_all(other), exit_code(child)


def child_accepts() -> Steps:
    listener = listening()
    child = fork(lambda: listener.accept()[0].send(b"x"))
    yield read_all(dial(listener)), exit_code(child)


def exec_inherits_connection() -> Steps:
    one, other = connection()
    child = fork(lambda: (os.dup2(one.fileno(), 1), os.execvp("echo", ["echo", "x"])))
    one.close()
    yield read_all(other), exit_code(child)


def kill_closes_connection() -> Steps:
    one, other = connection()
    child = fork(linger)
    one.close()
    os.kill(child, signal.SIGKILL)
    yield other.recv(1), exit_code(child)
