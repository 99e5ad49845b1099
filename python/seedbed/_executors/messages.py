"""The values that the processes of an executor exchange."""

import hashlib
import os
import platform
import sys
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Literal, NamedTuple, TypeAlias

from .. import _native

Digest: TypeAlias = str
"""Names a blob: some bytes that a worker keeps."""


def digest_of(blob: bytes) -> Digest:
    return hashlib.sha256(blob).hexdigest()


@cache
def build() -> str:
    """Names all of this installation that decides what a run comes to."""
    sources = sorted(Path(__file__).parents[1].rglob("*.py"))
    digest = digest_of(b"".join([_native.build_of(_native.__file__).encode(), *(path.read_bytes() for path in sources)]))
    python = f"{sys.implementation.name} {sys.version_info.major}.{sys.version_info.minor}"
    return f"Seedbed {_native.VERSION} (build {digest[:12]}, {python}, {platform.machine()})"


def other_build(expected: str) -> str:
    return f"it has {build()}, but the experiment needs {expected}: install the same wheel everywhere, and restart the workers"


class Origin(NamedTuple):
    """Where the code of an experiment runs on the command's machine. Workers keep these paths, because messages show them."""

    working_folder: str
    scenario_folder: str
    import_path: list[str]
    # Those that the import has read there.
    data_files: list[str]
    # What `_native.kept_data_files` returns there.
    kept_files: list[tuple[Path, bool, Path, Path | None, str | None]] | None


class Begin(NamedTuple):
    """From the command: all later orders are for this experiment."""

    build: str
    greeting: bytes
    files: dict[str, str]
    # None if the experiment has no code in Python.
    origin: Origin | None
    tasks_max: int | None
    # The versions of the installed packages that the code has imported.
    packages: dict[str, str]


class Orders(NamedTuple):
    """From the command. Each gets one `Reply`."""

    encoded: list[bytes]


class Reply(NamedTuple):
    """To the command, in lists. `executor.rs` reads it."""

    place: int
    answer: bytes
    # How the process has ended, if it has not answered.
    ending: str | None = None


class Failed(NamedTuple):
    """The experiment cannot continue. This is no verdict on any run."""

    reason: str


class Question(NamedTuple):
    """What a run needs to know about the command's machine."""

    kind: Literal["read", "stat", "list", "variable", "package"]
    # An absolute path, or the name of the environment variable or of the installed package.
    name: str


class Fact(NamedTuple):
    """The answer to a question: an error, or the field for its kind."""

    errno: int | None = None
    content: Digest = ""
    status: os.stat_result | None = None
    # For each name, whether it is a folder.
    entries: dict[str, bool] | None = None
    # None if the variable is not set.
    value: str | None = None


class Job(NamedTuple):
    """All that a child needs besides its orders. It travels as a blob."""

    # Differs for each command, so that a warm child begins anew and reports its data files again.
    nonce: bytes
    build: str
    greeting: bytes
    files: dict[str, Digest]
    origin: Origin | None
    # The paths of the code without symbolic links.
    real_paths: dict[str, str]
    facts: dict[Question, Fact]


class Task(NamedTuple):
    """What an executor carries to a worker. One without orders only delivers blobs."""

    # Some executors take equal tasks for one, and would answer a retry from their cache.
    nonce: bytes
    job: Digest
    needed: list[Digest]
    carried: dict[Digest, bytes]
    orders: list[bytes]
    packages: dict[str, str]


class Lacks(NamedTuple):
    """The worker does not have these blobs."""

    blobs: list[Digest]


class Died(NamedTuple):
    """The child has ended during an order."""

    ending: str


Obstacle: TypeAlias = Lacks | Question | Died | Failed


class Done(NamedTuple):
    """What a task returns."""

    worker: str
    # Those to its first orders. A task that takes long leaves the others.
    answers: list[bytes]
    seconds: float
    # What has kept it from the next order.
    obstacle: Obstacle | None
    # What `packages.differences` returns there.
    other_packages: Sequence[str] = ()
