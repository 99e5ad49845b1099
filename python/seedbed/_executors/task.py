"""What the worker of an executor does with a task. It changes nothing in its own interpreter, which others may use, too."""

import os
import pickle
import platform
import sys
import threading
import time
from pathlib import Path

from .. import _native
from . import packages
from .messages import Died, Digest, Done, Failed, Job, Lacks, Obstacle, Question, Task, build, other_build
from .store import Store

# A task begins no further order after this time or this size of its answers. The points of a sweep may differ much in both.
_SECONDS_MAX = 2
_ANSWER_BYTES_MAX = 32 << 20


def carry_out(expected_build: str, pickled: bytes, name: str | None = None, scratch: str | None = None) -> bytes | str:
    """Returns a pickled `Done`, or the words of a refusal. This function's path and signature must stay, for other builds."""
    name = name or f"{platform.node()} (process {os.getpid()})"
    if build() != expected_build:
        return f"the worker {name} is refused: {other_build(expected_build)}"
    return pickle.dumps(_Worker.named(name, scratch).carry_out(pickle.loads(pickled)))


class _Child:
    """A process of `child.py`. Its pipes belong to the native module, so the job and its last words go through two files."""

    def __init__(self, store: Path) -> None:
        self._store = store
        self._job_file = store / f"{os.urandom(8).hex()}.job"
        self._obstacle_file = self._job_file.with_suffix(".obstacle")
        self._job: Digest | None = None
        arguments = ["-P", "-m", "seedbed._executors.child", str(self._job_file), str(self._obstacle_file)]
        variables = [("PYTHONHASHSEED", "0"), ("PYTHONPATH", os.pathsep.join(map(os.path.abspath, sys.path)))]
        self.process = _native.WorkerProcess(sys.executable, arguments, variables)

    def begin(self, digest: Digest) -> Question | Failed | None:
        if digest == self._job:
            return None
        job: Job = pickle.loads((self._store / digest).read_bytes())
        self._job_file.write_text(digest)
        try:
            self.process.greet(job.greeting)
        except ChildProcessError as error:
            return self.last_words() or Failed(str(error).removeprefix("error: "))
        finally:
            self._job_file.unlink()
        self._job = digest
        return None

    def last_words(self) -> Question | Failed | None:
        if not self._obstacle_file.exists():
            return None
        obstacle: Question | Failed = pickle.loads(self._obstacle_file.read_bytes())
        self._obstacle_file.unlink()
        return obstacle


class _Worker:
    """The store and the warm children of one worker. Each of its threads takes a child."""

    # The name holds the process or the address, so a forked process does not use those of its parent.
    _all: dict[str, "_Worker"] = {}
    _lock = threading.Lock()

    def __init__(self, name: str, scratch: str | None) -> None:
        self._name = name
        self._store = Store(scratch)
        self._idle: list[_Child] = []

    @classmethod
    def named(cls, name: str, scratch: str | None) -> "_Worker":
        with cls._lock:
            if name not in cls._all or not cls._all[name]._store.folder.is_dir():
                cls._all[name] = cls(name, scratch)
            return cls._all[name]

    def carry_out(self, task: Task) -> Done:
        lacking = self._store.update(task.carried, task.needed)
        if lacking or not task.orders:
            return Done(self._name, [], 0, Lacks(lacking))
        child = self._child_for(task.job)
        if not isinstance(child, _Child):
            return Done(self._name, [], 0, child)
        began = time.monotonic()
        answers: list[bytes] = []
        size = 0
        obstacle: Obstacle | None = None
        for order in task.orders:
            try:
                answers.append(child.process.ask(order))
            except ChildProcessError as error:
                obstacle = child.last_words() or Died(str(error))
                break
            size += len(answers[-1])
            if not child.process.is_usable() or size > _ANSWER_BYTES_MAX or time.monotonic() > began + _SECONDS_MAX:
                break
        if child.process.is_usable():
            self._idle.append(child)
        return Done(self._name, answers, time.monotonic() - began, obstacle, packages.differences(task.packages))

    def _child_for(self, job: Digest) -> _Child | Question | Failed:
        with self._lock:
            child = self._idle.pop() if self._idle else _Child(self._store.folder)
        obstacle = child.begin(job)
        if isinstance(obstacle, Failed):
            # A warm child may be worn out, and any child may have been killed. Only a second failure counts.
            child = _Child(self._store.folder)
            obstacle = child.begin(job)
        return child if obstacle is None else obstacle
