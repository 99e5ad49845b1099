"""Signals and timers."""

import ctypes
import fcntl
import os
import signal
import socket
import struct
import threading
import time
from signal import SIGALRM, SIGUSR1

from tools import (
    MOMENT,
    PATIENCE,
    Steps,
    connection,
    events,
    exit_code,
    fork,
    keep_interrupting,
    later,
    libc,
    linger,
    listening,
    raw,
    record,
    tried,
    wait_for,
)

MOMENT_NANOS = int(MOMENT * 1e9)
SIGNAL_SET_BYTES = 128


def block(number: int) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [number])


def handler() -> Steps:
    seen = record(SIGUSR1)
    yield os.kill(os.getpid(), SIGUSR1), seen, tried(os.kill, os.getpid(), 99)


def handler_of_terminal_stop() -> Steps:
    seen = record(signal.SIGTSTP)
    yield os.kill(os.getpid(), signal.SIGTSTP), seen


def blocked_signals_merge() -> Steps:
    seen = record(SIGUSR1)
    block(SIGUSR1)
    os.kill(os.getpid(), SIGUSR1)
    os.kill(os.getpid(), SIGUSR1)
    yield len(seen), signal.sigpending()
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [SIGUSR1])
    yield len(seen)


def sender() -> Steps:
    block(SIGUSR1)
    child = fork(lambda: os.kill(os.getppid(), SIGUSR1))
    info = signal.sigwaitinfo([SIGUSR1])
    yield info.si_pid == child, info.si_uid == os.getuid(), info.si_code


def end_of_child() -> Steps:
    block(signal.SIGCHLD)
    child = fork(lambda: 3)
    info = signal.sigwaitinfo([signal.SIGCHLD])
    yield info.si_pid == child, info.si_status, info.si_code


def wait_times_out() -> Steps:
    yield signal.sigtimedwait([SIGUSR1], MOMENT)


def to_thread() -> Steps:
    block(SIGUSR1)
    later(signal.pthread_kill, threading.get_ident(), SIGUSR1)
    yield signal.sigwait([SIGUSR1])


def interrupted_calls() -> Steps:
    one, _other = connection()
    listener = listening()
    keep_interrupting()
    yield raw("read", one.fileno(), ctypes.create_string_buffer(1), 1), raw("accept", listener.fileno(), None, None)
    yield raw("poll", None, 0, -1), raw("pause"), raw("usleep", PATIENCE * 10**6)
    yield raw("read", os.pipe()[0], ctypes.create_string_buffer(1), 1)


def interrupted_wait() -> Steps:
    child = fork(linger)
    keep_interrupting()
    yield raw("wait", None), os.kill(child, signal.SIGKILL)


def interrupted_lock() -> Steps:
    with open("file", "w") as one, open("file") as other:
        fcntl.flock(one, fcntl.LOCK_EX)
        keep_interrupting()
        yield raw("flock", other.fileno(), fcntl.LOCK_EX)


def interrupted_write() -> Steps:
    one, _other = connection()
    content = bytes(64 << 20)
    keep_interrupting()
    yield 0 < one.send(content) < len(content)


def restarted_read() -> Steps:
    for one, other in connection(), socket.socketpair():
        keep_interrupting()
        signal.siginterrupt(SIGALRM, False)
        threading.Timer(3 * MOMENT, other.send, [b"x"]).start()
        yield raw("read", one.fileno(), ctypes.create_string_buffer(1), 1)


def mask_of_ppoll() -> Steps:
    record(SIGALRM)
    block(SIGALRM)
    signal.setitimer(signal.ITIMER_REAL, MOMENT)
    yield raw("ppoll", None, 0, None, bytes(SIGNAL_SET_BYTES)), signal.pthread_sigmask(signal.SIG_BLOCK, [])


def alarm_kills() -> Steps:
    yield exit_code(fork(lambda: (signal.setitimer(signal.ITIMER_REAL, MOMENT), linger())))


def alarm_is_not_inherited() -> Steps:
    signal.alarm(1000)
    yield exit_code(fork(lambda: signal.alarm(0))), 1000 - PATIENCE < signal.alarm(0) <= 1000


def signalfd() -> Steps:
    block(SIGUSR1)
    file = libc.signalfd(-1, (1 << SIGUSR1 - 1).to_bytes(SIGNAL_SET_BYTES, "little"), 0)
    yield events(file)
    later(os.kill, os.getpid(), SIGUSR1)
    wait_for(file)
    number, _, _, process = struct.unpack_from("4i", os.read(file, 128))
    yield number, process == os.getpid(), events(file)


def timerfd() -> Steps:
    timer = libc.timerfd_create(time.CLOCK_MONOTONIC, 0)
    libc.timerfd_settime(timer, 0, struct.pack("4q", 0, MOMENT_NANOS, 0, MOMENT_NANOS), None)
    time.sleep(3.5 * MOMENT)
    wait_for(timer)
    yield struct.unpack("Q", os.read(timer, 8))[0] >= 3, tried(os.read, timer, 1)
    libc.timerfd_settime(timer, 0, bytes(32), None)
    yield events(timer)


def posix_timer() -> Steps:
    block(SIGALRM)
    timer = ctypes.c_void_p()
    librt = ctypes.CDLL("librt.so.1")
    librt.timer_create(time.CLOCK_MONOTONIC, None, ctypes.byref(timer))
    librt.timer_settime(timer, 0, struct.pack("4q", 0, 0, 0, MOMENT_NANOS), None)
    yield signal.sigwaitinfo([SIGALRM]).si_code, librt.timer_delete(timer)


def sleep_is_long_enough() -> Steps:
    start = time.monotonic()
    time.sleep(MOMENT)
    yield time.monotonic() - start >= MOMENT, raw("nanosleep", struct.pack("2q", 0, 2 * 10**9), None)
