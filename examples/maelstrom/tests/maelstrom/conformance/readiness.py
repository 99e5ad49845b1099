"""`poll`, `select` and `epoll`."""

import asyncio
import os
import select
import socket
from typing import Any

from tools import (
    ALL_EVENTS,
    ANY_PORT,
    MOMENT,
    PATIENCE,
    Steps,
    begin_connect,
    bound,
    connection,
    dial,
    events,
    fill,
    later,
    libc,
    listening,
    named,
    polled,
    reset,
    tried,
    wait_for,
)


def watching(file: Any, events: int) -> select.epoll:
    epoll = select.epoll()
    epoll.register(file, events)
    return epoll


def taken(epoll: select.epoll, seconds: float = PATIENCE) -> list[str]:
    return [named(bits) for _, bits in epoll.poll(seconds)]


def poll_of_idle_sockets() -> Steps:
    one, _other = connection()
    yield events(socket.socket()), events(listening()), events(one), events(bound(socket.SOCK_DGRAM))


def poll_of_closed_descriptor() -> Steps:
    closed = os.dup(0)
    os.close(closed)
    yield events(closed), tried(select.select, [closed], [], [], 0)


def poll_of_pipe() -> Steps:
    reader, writer = os.pipe()
    yield events(reader), events(writer), os.write(writer, b"x"), os.close(writer), events(reader)


def select_of_sockets() -> Steps:
    one, other = connection()
    yield [len(ready) for ready in select.select([one], [one], [one], 0)]
    later(other.send, b"x")
    yield [len(ready) for ready in select.select([one, other], [], [one], PATIENCE)]


def select_of_refusal() -> Steps:
    closed = bound()
    client = begin_connect(closed)
    yield [len(ready) for ready in select.select([client], [client], [client], PATIENCE)]


def timeouts() -> Steps:
    one, _other = connection()
    yield select.select([one], [], [], MOMENT), polled(one, select.POLLIN, MOMENT), taken(watching(one, select.EPOLLIN), MOMENT)


def level() -> Steps:
    one, other = connection()
    epoll = watching(other, select.EPOLLIN)
    one.send(b"ab")
    yield taken(epoll), other.recv(1), taken(epoll), other.recv(1), taken(epoll, 0)


def edge() -> Steps:
    one, other = connection()
    epoll = watching(other, select.EPOLLIN | select.EPOLLET)
    for _ in range(2):
        yield one.send(b"ab"), taken(epoll), other.recv(1), taken(epoll, 0)


def edge_of_end() -> Steps:
    one, other = connection()
    epoll = watching(other, select.EPOLLIN | select.EPOLLRDHUP | select.EPOLLET)
    yield one.send(b"x"), taken(epoll), one.close(), taken(epoll), taken(epoll, 0)


def edge_of_listener() -> Steps:
    listener = listening()
    epoll = watching(listener, select.EPOLLIN | select.EPOLLET)
    for _ in range(2):
        with dial(listener):
            yield taken(epoll), taken(epoll, 0)


def edge_of_room() -> Steps:
    one, other = connection()
    count = fill(one)
    epoll = watching(one, select.EPOLLOUT | select.EPOLLET)
    while count:
        count -= len(other.recv(1 << 20))
    yield taken(epoll)


def edge_after_hundreds_of_unread_arrivals() -> Steps:
    one, other = connection()
    one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    epoll = watching(other, select.EPOLLIN | select.EPOLLET)
    yield all(one.send(b"x") and taken(epoll) for _ in range(600))


def one_shot() -> Steps:
    one, other = connection()
    epoll = watching(other, select.EPOLLIN | select.EPOLLONESHOT)
    yield one.send(b"x"), taken(epoll), taken(epoll, 0)
    epoll.modify(other, select.EPOLLIN | select.EPOLLONESHOT)
    yield taken(epoll)


def epoll_of_connect() -> Steps:
    listener = listening()
    client = begin_connect(listener)
    yield taken(watching(client, ALL_EVENTS))


def epoll_of_fresh_socket() -> Steps:
    it = socket.socket()
    yield taken(watching(it, ALL_EVENTS))


def epoll_of_refusal() -> Steps:
    closed = bound()
    client = begin_connect(closed)
    yield taken(watching(client, select.EPOLLOUT)), taken(watching(client, ALL_EVENTS))


def epoll_of_reset() -> Steps:
    one, other = connection()
    reset(other)
    wait_for(one)
    yield taken(watching(one, ALL_EVENTS)), taken(watching(one, select.EPOLLIN))


def epoll_without_events() -> Steps:
    one, other = connection()
    reset(other)
    wait_for(one)
    yield taken(watching(one, 0), 0)


def epoll_of_refused_datagram() -> Steps:
    it = bound(socket.SOCK_DGRAM)
    closed = bound(socket.SOCK_DGRAM)
    closed.connect(closed.getsockname())
    it.connect(closed.getsockname())
    it.send(b"x")
    yield taken(watching(it, select.EPOLLIN))


def epoll_forgets_closed_socket() -> Steps:
    one, _other = connection()
    epoll = watching(one, select.EPOLLOUT)
    yield tried(epoll.register, one), one.close(), taken(epoll, 0)


def epoll_within_epoll() -> Steps:
    one, other = connection()
    inner = watching(other, select.EPOLLIN)
    later(one.send, b"x")
    yield taken(watching(inner, select.EPOLLIN)), events(inner)


def eventfd() -> Steps:
    counter = libc.eventfd(0, 0)
    later(os.write, counter, (3).to_bytes(8, "little"))
    yield os.read(counter, 8), events(counter)


def asyncio_streams() -> Steps:
    async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(await reader.readline())
        writer.close()

    async def ask() -> bytes:
        server = await asyncio.start_server(echo, *ANY_PORT)
        reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
        writer.write(b"line\n")
        return await reader.read()

    yield asyncio.run(ask())
