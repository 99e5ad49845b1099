"""Options of sockets, interfaces and names."""

import fcntl
import os
import socket
import stat
import struct
import termios
from socket import IPPROTO_TCP, SOL_SOCKET

from tools import ANY_PORT, Steps, bound, connection, dial, events, fill, listening, set_timeout, tried, wait_for

SIOCGIFADDR = 0x8915
IP_PKTINFO = 8
IP_RECVTTL = 12
UNKNOWN_OPTION = 9999


def sharing(option: int, address: tuple[str, int] = ANY_PORT) -> socket.socket:
    it = socket.socket()
    it.setsockopt(SOL_SOCKET, option, 1)
    it.bind(address)
    return it


def kinds() -> Steps:
    for it in socket.socket(), listening(), bound(socket.SOCK_DGRAM):
        names = socket.SO_TYPE, socket.SO_DOMAIN, socket.SO_PROTOCOL, socket.SO_ACCEPTCONN
        yield [it.getsockopt(SOL_SOCKET, name) for name in names], stat.S_ISSOCK(os.fstat(it.fileno()).st_mode)


def defaults() -> Steps:
    it = socket.socket()
    yield [it.getsockopt(SOL_SOCKET, name) for name in (socket.SO_REUSEADDR, socket.SO_KEEPALIVE, socket.SO_RCVLOWAT)]
    yield it.getsockopt(SOL_SOCKET, socket.SO_RCVTIMEO, 16), it.getsockopt(IPPROTO_TCP, socket.TCP_NODELAY)


def switches_are_zero_or_one() -> Steps:
    it = socket.socket()
    for key in (SOL_SOCKET, socket.SO_REUSEADDR), (SOL_SOCKET, socket.SO_KEEPALIVE), (IPPROTO_TCP, socket.TCP_NODELAY):
        yield it.setsockopt(*key, 5), it.getsockopt(*key)


def buffers_are_doubled() -> Steps:
    it = socket.socket()
    for name in socket.SO_RCVBUF, socket.SO_SNDBUF:
        yield it.setsockopt(SOL_SOCKET, name, 8192), it.getsockopt(SOL_SOCKET, name)


def small_buffers() -> Steps:
    listener = listening()
    listener.setsockopt(SOL_SOCKET, socket.SO_RCVBUF, 4096)
    client = dial(listener)
    client.setsockopt(SOL_SOCKET, socket.SO_SNDBUF, 4096)
    yield fill(client) < 1 << 20


def low_water_mark() -> Steps:
    one, other = connection()
    other.setsockopt(SOL_SOCKET, socket.SO_RCVLOWAT, 2)
    one.send(b"x")
    yield events(other)


def accepted_socket_inherits() -> Steps:
    listener = listening()
    listener.setsockopt(IPPROTO_TCP, socket.TCP_NODELAY, 1)
    listener.setsockopt(SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    with dial(listener), listener.accept()[0] as it:
        yield it.getsockopt(IPPROTO_TCP, socket.TCP_NODELAY), it.getsockopt(SOL_SOCKET, socket.SO_KEEPALIVE)


def wrong_values() -> Steps:
    it = socket.socket()
    yield tried(it.setsockopt, SOL_SOCKET, socket.SO_REUSEADDR, b"x"), tried(it.setsockopt, SOL_SOCKET, socket.SO_LINGER, 1)
    yield tried(it.setsockopt, SOL_SOCKET, socket.SO_RCVTIMEO, 1), tried(it.setsockopt, IPPROTO_TCP, socket.TCP_KEEPIDLE, 0)
    yield tried(it.setsockopt, SOL_SOCKET, socket.SO_TYPE, 1)


def wrong_level() -> Steps:
    yield tried(bound(socket.SOCK_DGRAM).setsockopt, IPPROTO_TCP, socket.TCP_NODELAY, 1)
    yield tried(socket.socket().setsockopt, socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)


def unknown() -> Steps:
    yield tried(socket.socket().setsockopt, SOL_SOCKET, UNKNOWN_OPTION, 1)


def control_messages() -> Steps:
    yield tried(bound(socket.SOCK_DGRAM).setsockopt, socket.IPPROTO_IP, IP_RECVTTL, 1)


def packet_info() -> Steps:
    it = bound(socket.SOCK_DGRAM)
    it.setsockopt(socket.IPPROTO_IP, IP_PKTINFO, 1)
    for room in 99, 0:
        it.sendto(b"x", it.getsockname())
        yield it.recvmsg(9, room)[:3]


def owner() -> Steps:
    it = bound()
    yield fcntl.fcntl(it, fcntl.F_SETOWN, os.getpid()), fcntl.fcntl(it, fcntl.F_GETOWN) == os.getpid()


def timeout_of_read() -> Steps:
    one, _other = connection()
    set_timeout(one, socket.SO_RCVTIMEO)
    yield tried(one.recv, 1)


def timeout_of_accept() -> Steps:
    listener = listening()
    set_timeout(listener, socket.SO_RCVTIMEO)
    yield tried(listener.accept)


def timeout_of_write() -> Steps:
    one, _other = connection()
    set_timeout(one, socket.SO_SNDTIMEO)
    yield 0 < one.send(bytes(64 << 20)) < 64 << 20


def reuse_address() -> Steps:
    first = sharing(socket.SO_REUSEADDR)
    second = sharing(socket.SO_REUSEADDR, first.getsockname())
    yield first.listen(), tried(second.listen), tried(sharing, socket.SO_REUSEADDR, first.getsockname())


def reuse_address_beside_connection() -> Steps:
    with sharing(socket.SO_REUSEADDR) as listener:
        listener.listen()
        client = dial(listener)
        _server = listener.accept()
    yield tried(socket.socket().bind, client.getpeername()), sharing(socket.SO_REUSEADDR, client.getpeername()).listen()


def reuse_port() -> Steps:
    first = sharing(socket.SO_REUSEPORT)
    second = sharing(socket.SO_REUSEPORT, first.getsockname())
    yield first.listen(), second.listen(), first.close(), dial(second).send(b"x"), second.accept()[0].recv(1)


def unread_bytes() -> Steps:
    one, other = connection()
    one.send(b"abc")
    wait_for(other)
    yield fcntl.ioctl(other, termios.FIONREAD, bytes(4)), tried(fcntl.ioctl, listening(), termios.FIONREAD, bytes(4))


def state_of_connection() -> Steps:
    one, other = connection()
    yield [it.getsockopt(IPPROTO_TCP, socket.TCP_INFO, 1) for it in (socket.socket(), listening(), one)]
    other.close()
    wait_for(one)
    yield one.getsockopt(IPPROTO_TCP, socket.TCP_INFO, 1)


def loopback_interface() -> Steps:
    yield socket.if_nameindex()[0], socket.if_nametoindex("lo"), socket.if_indextoname(1)
    yield socket.inet_ntoa(fcntl.ioctl(socket.socket(), SIOCGIFADDR, struct.pack("40s", b"lo"))[20:24])


def names() -> Steps:
    yield socket.gethostbyname("localhost"), socket.getaddrinfo("127.0.0.1", 80, type=socket.SOCK_STREAM)
    yield socket.gethostname() == os.uname().nodename


def other_loopback_address() -> Steps:
    listener = socket.create_server(("127.0.0.2", 0))
    yield dial(listener).getpeername()[0], listener.accept()[1][0]
