"""Processes and threads."""

import concurrent.futures
import ctypes
import multiprocessing
import os
import resource
import signal
import subprocess
import threading
import time

from tools import MOMENT, PATIENCE, Steps, bound, exit_code, fork, later, linger, read, tried, write

FORKING = multiprocessing.get_context("fork")


def shared_segment() -> Steps:
    libc = ctypes.CDLL(None)
    libc.shmat.restype = ctypes.c_void_p
    private, remove = 0, 0
    segment = libc.shmget(private, 100, 0o600)
    address = libc.shmat(segment, None, 0)
    yield libc.shmctl(segment, remove, None)
    os.waitpid(fork(lambda: ctypes.memmove(address, b"shared", 6)), 0)
    yield ctypes.string_at(address), libc.shmdt(ctypes.c_void_p(address))


def numbers() -> Steps:
    reader, writer = os.pipe()
    child = fork(lambda: os.write(writer, f"{os.getpid()} {os.getppid()} {threading.get_native_id()}".encode()))
    yield os.read(reader, 99) == f"{child} {os.getpid()} {child}".encode(), os.wait()[0] == child


def wait_without_children() -> Steps:
    yield tried(os.wait), tried(os.waitpid, os.getppid(), 0)


def wait_without_waiting() -> Steps:
    child = fork(linger)
    yield os.waitpid(child, os.WNOHANG), os.kill(child, signal.SIGTERM), exit_code(child)


def wait_for_one_of_two() -> Steps:
    first, second = fork(lambda: 1), fork(lambda: 2)
    yield exit_code(second), exit_code(first)


def zombie() -> Steps:
    child = fork(lambda: 3)
    info = os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
    assert info
    yield info.si_pid == child, info.si_status, info.si_code, os.kill(child, 0), tried(os.getpgid, child) == os.getpgrp()
    yield exit_code(child), tried(os.kill, child, 0)


def ignored_children() -> Steps:
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    fork(lambda: 0)
    yield tried(os.wait)


def orphan() -> Steps:
    reader, writer = os.pipe()
    yield exit_code(fork(lambda: fork(lambda: (time.sleep(MOMENT), os.write(writer, b"x"))) > 0))
    os.close(writer)
    yield os.read(reader, 1), os.read(reader, 1), tried(os.wait)


def session() -> Steps:
    yield os.setsid(), os.getsid(0) == os.getpgrp() == os.getpid(), tried(os.setsid), tried(os.setpgid, 0, 0)


def group() -> Steps:
    inside, outside = fork(linger), fork(linger)
    os.setpgid(inside, inside)
    os.killpg(inside, signal.SIGTERM)
    yield os.waitpid(-inside, 0)[1], os.waitpid(outside, os.WNOHANG), os.kill(outside, signal.SIGKILL), exit_code(outside)


def errors_of_exec() -> Steps:
    write("text")
    yield tried(os.execv, "none", ["x"]), tried(os.execv, os.path.abspath("text"), ["x"])
    os.chmod("text", 0o755)
    yield tried(os.execv, os.path.abspath("text"), ["x"])


def exec_of_script() -> Steps:
    write("script", b'#!/bin/sh\necho "$1"; cat "$0"')
    os.chmod("script", 0o755)
    yield subprocess.check_output([os.path.abspath("script"), "word"])


def path_of_script() -> Steps:
    write("script", b'#!/bin/sh\nprintf %s "$0"')
    os.chmod("script", 0o755)
    yield subprocess.check_output([os.path.abspath("script")], text=True) == os.path.abspath("script")


def exec_from_thread() -> Steps:
    yield exit_code(fork(lambda: (later(os.execvp, "sh", ["sh", "-c", "exit 4"]), linger())))


def exit_from_thread() -> Steps:
    yield exit_code(fork(lambda: (later(os._exit, 5), linger())))


def pipeline() -> Steps:
    yield subprocess.run("cat | tr a-z A-Z; exit 2", shell=True, input=b"text", capture_output=True)


def background_job() -> Steps:
    yield subprocess.check_output("sleep 60 & kill -9 $!; wait $!; echo $?", shell=True, stderr=subprocess.DEVNULL)


def missing_command() -> Steps:
    yield tried(subprocess.run, ["./none"])


def spawn() -> Steps:
    yield exit_code(os.posix_spawnp("sh", ["sh", "-c", "exit 6"], os.environ)), os.system("exit 7")


def timeout_command() -> Steps:
    yield subprocess.run(["timeout", str(MOMENT), "sleep", str(PATIENCE)]).returncode


def pool() -> Steps:
    with FORKING.Pool(2) as workers:
        yield workers.map(abs, range(-5, 0))


def shared_event_and_queue() -> Steps:
    event, queue = FORKING.Event(), FORKING.Queue()
    child = FORKING.Process(target=lambda: queue.put(event.wait()))
    child.start()
    later(event.set)
    yield queue.get(), child.join(), child.exitcode


def threads() -> Steps:
    with concurrent.futures.ThreadPoolExecutor(3) as workers:
        yield list(workers.map(time.sleep, [MOMENT] * 3)), workers.submit(threading.get_native_id).result() != os.getpid()
    yield threading.Event().wait(MOMENT)


def own_entry_in_proc() -> Steps:
    yield os.readlink("/proc/self") == str(os.getpid()), f"\nPid:\t{os.getpid()}\n".encode() in read("/proc/self/status")
    yield read(f"/proc/{os.getpid()}/cmdline") == read("/proc/self/cmdline")


def threads_in_proc() -> Steps:
    yield os.listdir("/proc/self/task") == [str(os.getpid())]


def limit_on_descriptors() -> Steps:
    resource.setrlimit(resource.RLIMIT_NOFILE, (3, 3))
    yield tried(bound), tried(os.pipe), tried(write, "file"), resource.prlimit(os.getpid(), resource.RLIMIT_NOFILE)


def priority() -> Steps:
    yield os.nice(40)


def time_of_computing() -> Steps:
    sum(range(3_000_000))
    yield resource.getrusage(resource.RUSAGE_SELF).ru_utime > 0


def clock_of_computing() -> Steps:
    start = time.process_time()
    time.sleep(10 * MOMENT)
    yield time.process_time() - start < 9 * MOMENT
