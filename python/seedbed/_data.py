"""The data files that a protocol's code reads. Results keep a copy of each, and the copy of a scenario reads those."""

import builtins
import io
import os
import stat
import sys
import time
from collections.abc import Callable
from functools import wraps
from pathlib import Path
from types import FrameType
from typing import Any, NamedTuple

from . import _native
from ._errors import LoadError
from ._patching import after_import, replace_file_function
from ._paths import calling_line, is_users, shown_path

_FILES_MAX = 10_000
# These belong to the machine, like installed packages.
_SYSTEM_FOLDERS = ("/dev/", "/etc/", "/proc/", "/sys/", "/usr/lib/", "/usr/share/", os.path.join(sys.base_prefix, "share", ""))
_CHANGES_OF_SURROUNDINGS = ("os.chdir", "os.putenv", "os.unsetenv")
_EVENTS = frozenset(["open", "sqlite3.connect", "os.listdir", "os.scandir", "os.rename", *_CHANGES_OF_SURROUNDINGS])
WRITES = os.O_WRONLY | os.O_TRUNC | os.O_APPEND | os.O_CREAT

# Those of the protocol that was imported or run last.
_active: "DataFiles | None" = None
_is_redirecting = False
_machine_folders: tuple[str, ...] = _SYSTEM_FOLDERS

reported: set[str] = set()
"""The paths of the data files that this process has read for the present experiment."""

are_surroundings_changed = False
"""Whether the code has changed the working folder or an environment variable."""


def install() -> None:
    sys.addaudithook(_audit)


def leave_to_machine(folder: str) -> None:
    """From now on, no file in this folder is data of an experiment."""
    global _machine_folders
    _machine_folders += (os.path.join(folder, ""),)


def is_of_machine(path: str) -> bool:
    return path.startswith(_machine_folders) or not is_users(path)


def active() -> "DataFiles | None":
    return _active


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    global are_surroundings_changed
    if event not in _EVENTS or _active is None or isinstance(arguments[0], int) or calling_line() is None:
        return
    name = os.fsdecode(arguments[0] or os.curdir)
    if event in _CHANGES_OF_SURROUNDINGS:
        are_surroundings_changed = True
    elif event in ("os.listdir", "os.scandir"):
        _active.note_listing(name)
    elif event == "os.rename":
        if os.path.abspath(name) in _active.written:
            _active.written.add(os.path.abspath(os.fsdecode(arguments[1])))
    elif event == "open" and arguments[2] & WRITES:
        _active.written.add(os.path.abspath(name))
    else:
        _active.note_read(name, may_write=event != "open" or bool(arguments[2] & os.O_RDWR))


def _is_called_by(module: str) -> bool:
    frame: FrameType | None = sys._getframe()
    while frame is not None and frame.f_globals.get("__name__") != module:
        frame = frame.f_back
    return frame is not None


class _Version(NamedTuple):
    inode: int
    size: int
    changed_ns: int


def _version_of(path: str) -> _Version | None:
    """None unless this is a regular file."""
    try:
        status = os.stat(path)
    except (OSError, ValueError):
        return None
    # On Windows, `st_ctime` is the time of creation.
    changed_ns = status.st_mtime_ns if sys.platform == "win32" else status.st_ctime_ns
    return _Version(status.st_ino, status.st_size, changed_ns) if stat.S_ISREG(status.st_mode) else None


class DataFiles:
    """Those of the scenario in one folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = str(folder.resolve())
        self.written: set[str] = set()
        """What the code has written itself is not input."""
        self._sent: set[str] = set()
        self._versions: dict[str, _Version] = {}
        # The files that may turn out to be output when the run ends, with the names under which they were opened.
        self._pending: dict[str, str] = {}
        self._run_began_ns: int | None = None
        # By each path under which the code may look for a file or its folder.
        self._copies: dict[str, str] = {}
        try:
            kept = _native.kept_data_files(folder)
        except OSError as error:
            raise LoadError(str(error)) from None
        for name, is_from_working_folder, original, copy in kept:
            moved = os.path.abspath(name if is_from_working_folder else os.path.join(self.folder, name))
            target = str(original) if copy is None else os.path.join(self.folder, copy)
            for path in (moved, str(original)):
                self._copies[path] = target
                if copy is not None:
                    self._copies.setdefault(os.path.dirname(path), os.path.dirname(target))
        self._targets = frozenset(self._copies.values())

    def activate(self) -> None:
        global _active
        _active = self
        if self._copies:
            redirect_to_copies()

    def _is_data(self, path: str) -> bool:
        return not (path in self._targets or path in self.written or is_of_machine(path))

    def begin_run(self) -> None:
        self.activate()
        self._run_began_ns = time.time_ns()

    def end_run(self) -> None:
        """SQLite and child processes write without an event, so only the file itself tells whether it is an input."""
        for path, name in self._pending.items():
            version = self._versions[path]
            if _version_of(path) == version and not (self._run_began_ns or 0) <= version.changed_ns <= time.time_ns():
                self._report(name, path)
            else:
                self.written.add(path)
                _native.warn(
                    f"{os.path.basename(path)!a} has changed during a run that opens it, so results take it for output: "
                    "if the runs depend on it, they are not of one experiment"
                )
        self._pending.clear()
        self._run_began_ns = None

    def note_read(self, name: str, may_write: bool) -> None:
        path = os.path.abspath(name)
        version = _version_of(path)
        if version is None or path in self._pending or self._versions.get(path) == version or not self._is_data(path):
            return
        if len(self._versions) >= _FILES_MAX:
            _native.warn(f"the protocol reads more than {_FILES_MAX} data files, and results know only the first ones")
            return
        self._versions[path] = version
        if may_write or self._run_began_ns is not None:
            self._pending[path] = name
        else:
            self._report(name, path)

    def note_sent(self, name: str, content: str) -> None:
        """The code reads a file of the machine that has started the experiment. This machine has it at `content`."""
        path = os.path.abspath(name)
        if path not in self._sent and self._is_data(path):
            self._sent.add(path)
            self._report(name, path, content)

    def _report(self, name: str, path: str, content: str | None = None) -> None:
        reported.add(path)
        is_relative = not os.path.isabs(name)
        try:
            _native.note_data_file(
                os.path.relpath(path, os.curdir if is_relative else self.folder), is_relative, path, content or path
            )
        except (OSError, ValueError) as error:
            _native.warn(f"results know nothing of the data file {shown_path(path)!a}: {error}")

    def note_listing(self, name: str) -> None:
        path = os.path.abspath(name)
        # Libraries search the whole import path for their plug-ins.
        if self._is_data(os.path.join(path, "")) and not _is_called_by("importlib.metadata"):
            _native.warn(f"{calling_line()} lists a folder: results keep the files that runs read, but do not notice new ones")

    def redirected(self, name: object) -> object:
        """The copy of a file, if the user's code asks for one that has a copy."""
        if not isinstance(name, str | bytes | os.PathLike):
            return name
        path = os.path.abspath(os.fsdecode(name))
        if path not in self._copies or path in self.written or calling_line() is None:
            return name
        return self._copies[path]


def redirect_to_copies() -> None:
    """An audit hook cannot change a path, so the copy of a scenario needs other functions."""
    global _is_redirecting
    if _is_redirecting:
        return
    _is_redirecting = True
    _redirect(builtins, "open", _mode_writes)
    _redirect(io, "open", _mode_writes)
    _redirect(os, "open", lambda flags, *arguments, **options: bool(flags & WRITES))
    for name in ("stat", "lstat", "access", "listdir", "scandir"):
        _redirect(os, name)
    after_import("sqlite3", lambda module: _redirect(module, "connect"))


def _mode_writes(mode: str = "r", *arguments: object, **options: object) -> bool:
    return "r" not in mode


def _redirect(module: object, name: str, writes: Callable[..., bool] | None = None) -> None:
    real = getattr(module, name)

    @wraps(real)
    def redirecting(*arguments: object, **options: object) -> object:
        if _active is None or not arguments or (writes is not None and writes(*arguments[1:], **options)):
            return real(*arguments, **options)
        return real(_active.redirected(arguments[0]), *arguments[1:], **options)

    replace_file_function(module, name, redirecting)
