"""All that the workers need of one experiment: its job, and the blobs that this names.

Nobody knows beforehand which files the code opens by itself. A child that needs one ends with a `Question`, and the job grows.
"""

import errno
import os
import pickle
import stat
import sys
from collections import Counter
from collections.abc import Iterable
from contextlib import suppress
from functools import lru_cache
from importlib.util import find_spec

from .._paths import is_users
from .messages import Begin, Digest, Fact, Job, Origin, Question, Task, digest_of

# Each task carries the smallest blobs, up to this size in all. That saves most experiments a round trip.
_CARRIED_BYTES_MAX = 64 << 10
_FILE_BYTES_MAX = 1 << 30
_QUESTIONS_MAX = 10_000
# Once the code has asked for so many files of one folder and suffix, it gets the others, too, if they are within these limits.
_QUESTIONS_BEFORE_SIBLINGS = 4
_SIBLINGS_MAX = 5000
_SIBLING_BYTES_MAX = 64 << 20
_NONCE_BYTES = 16


class Refusal(Exception):
    """The experiment cannot continue. The message is for the user."""


@lru_cache(maxsize=16)
def _asked_before(working_folder: str, files: frozenset[Digest]) -> set[Question]:
    """The questions of earlier calls with the same code. A tuning loop would otherwise lose its warm children in each call."""
    return set()


def _siblings(folder: str, suffix: str) -> list[str]:
    """The paths of the files with this suffix, or none if they are too many or too large."""
    with suppress(OSError), os.scandir(folder) as entries:
        files = [entry for entry in entries if os.path.splitext(entry.name)[1] == suffix and entry.is_file()]
        if len(files) <= _SIBLINGS_MAX and sum(file.stat().st_size for file in files) <= _SIBLING_BYTES_MAX:
            return [file.path for file in files if not file.name.startswith(".")]
    return []


class Supply:
    def __init__(self, begin: Begin) -> None:
        self.build = begin.build
        self._packages = begin.packages
        self._similar: Counter[tuple[str, str, str]] = Counter()
        self._blobs: dict[Digest, bytes] = {}
        files = {name: self._add(text.encode()) for name, text in begin.files.items()}
        self._job = Job(os.urandom(_NONCE_BYTES), begin.build, begin.greeting, files, begin.origin, real_paths={}, facts={})
        self._asked: set[Question] = set()
        if begin.origin is not None:
            self._add_code(begin.origin)
            self._asked = _asked_before(begin.origin.working_folder, frozenset(files.values()))
            for question in list(self._asked):
                self._look_around(question)
        self._seal()

    def task(self, orders: list[bytes], blobs: Iterable[Digest] = ()) -> bytes:
        """A task that also carries these blobs."""
        # A worker may have asked for an earlier version of the job.
        carried = {digest: self._blobs[digest] for digest in (*self._small, *blobs) if digest in self._blobs}
        return pickle.dumps(Task(os.urandom(_NONCE_BYTES), self._job_digest, list(self._blobs), carried, orders, self._packages))

    def all_blobs(self) -> list[Digest]:
        return list(self._blobs)

    def answer(self, question: Question) -> None:
        """Later tasks have the answer."""
        if question in self._job.facts:
            return
        if len(self._asked) >= _QUESTIONS_MAX:
            self._asked.clear()
            raise Refusal(f"the code looks at more than {_QUESTIONS_MAX} files, which is too many for an executor")
        self._look_around(question)
        self._asked.add(question)
        del self._blobs[self._job_digest]
        self._seal()

    def _add(self, blob: bytes) -> Digest:
        digest = digest_of(blob)
        self._blobs[digest] = blob
        return digest

    def _add_code(self, origin: Origin) -> None:
        """Answers what each import would ask."""
        scenario_folder = os.path.join(origin.working_folder, origin.scenario_folder)
        self._add_real_paths(scenario_folder)
        folders = {folder for folder in origin.import_path if is_users(os.path.join(folder, ""))}
        for name, content in self._job.files.items():
            if name.endswith(".py"):
                path = os.path.join(scenario_folder, name)
                self._add_real_paths(path)
                folders.add(os.path.dirname(os.path.realpath(path)))
                # The text that the command has read counts, even if the file has changed since.
                self._job.facts[Question("read", os.path.normpath(path))] = Fact(content=content)
        for path in origin.data_files:
            self._look_up(Question("read", path))
            self._look_up(Question("stat", path))
        for folder in folders:
            self._look_up(Question("list", folder))

    def _add_real_paths(self, path: str) -> None:
        while os.path.normpath(path) not in self._job.real_paths:
            self._job.real_paths[os.path.normpath(path)] = os.path.realpath(path)
            path = os.path.dirname(path)

    def _look_around(self, question: Question) -> None:
        """Each question costs a process, so a folder of traces must not be fetched file by file."""
        self._look_up(question)
        if question.kind not in ("read", "stat"):
            return
        folder = os.path.dirname(question.name)
        suffix = os.path.splitext(question.name)[1]
        self._similar[question.kind, folder, suffix] += 1
        if self._similar[question.kind, folder, suffix] == _QUESTIONS_BEFORE_SIBLINGS:
            for path in _siblings(folder, suffix):
                self._look_up(Question(question.kind, path))

    def _look_up(self, question: Question) -> None:
        # All runs see each file as it was when the first one asked.
        if question not in self._job.facts:
            try:
                self._job.facts[question] = self._fact(question)
            except OSError as error:
                self._job.facts[question] = Fact(errno=error.errno or errno.EIO)

    def _fact(self, question: Question) -> Fact:
        if question.kind == "variable":
            return Fact(value=os.environ.get(question.name))
        if question.kind == "package":
            return Fact() if sys.modules.get(question.name) or find_spec(question.name) else Fact(errno=errno.ENOENT)
        if question.kind == "list":
            with os.scandir(question.name) as entries:
                return Fact(entries={entry.name: entry.is_dir() for entry in entries})
        status = os.stat(question.name)
        if question.kind == "stat":
            return Fact(status=status)
        if stat.S_ISDIR(status.st_mode):
            return Fact(errno=errno.EISDIR)
        if not stat.S_ISREG(status.st_mode) or status.st_size > _FILE_BYTES_MAX:
            raise Refusal(
                f"the code reads {question.name}: an executor carries only regular files up to {_FILE_BYTES_MAX >> 30} GiB"
            )
        with open(question.name, "rb") as file:
            return Fact(content=self._add(file.read()))

    def _seal(self) -> None:
        self._job_digest = self._add(pickle.dumps(self._job))
        self._small: list[Digest] = []
        room = _CARRIED_BYTES_MAX
        for digest, blob in sorted(self._blobs.items(), key=lambda item: len(item[1])):
            room -= len(blob)
            if room >= 0:
                self._small.append(digest)
