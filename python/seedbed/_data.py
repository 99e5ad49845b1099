"""The files that a protocol's code reads and writes. Results keep a copy of each input, which their scenario then reads."""

import builtins
import io
import os
import stat
import sys
import time
from collections.abc import Callable, Mapping
from functools import wraps
from pathlib import Path
from types import FrameType
from typing import Literal, NamedTuple
from urllib.parse import unquote, urlsplit

from . import _native
from ._errors import LoadError
from ._patching import after_import, replace_file_function
from ._paths import calling_line, is_python_or_seedbed, is_users, shown_path

_FILES_MAX = 10_000
# These belong to the machine, like installed packages.
_SYSTEM_FOLDERS = ("/dev/", "/etc/", "/proc/", "/sys/", "/usr/lib/", "/usr/share/", os.path.join(sys.base_prefix, "share", ""))
# These describe the running system, and are no files that anybody edits.
_VIRTUAL_FOLDERS = ("/dev/", "/proc/", "/sys/")
_OBSERVATIONS_MAX = 50_000
WRITES = os.O_WRONLY | os.O_TRUNC | os.O_APPEND | os.O_CREAT
# This module's own looks at files must not be observed or redirected.
_real_stat = os.stat

# Those of the protocol that was imported or run last.
_active: "DataFiles | None" = None
_is_redirecting = False
_machine_folders: tuple[str, ...] = _SYSTEM_FOLDERS

reported: set[str] = set()
"""The paths of the data files that this process has read for the present experiment."""

are_surroundings_changed = False
"""Whether the code has changed the working folder or an environment variable."""

assigned_variables: set[str] = set()
"""The environment variables that have been assigned in this process, and so no longer come from outside."""

seen_modules: set[str] = set()
"""The modules whose files have been observed for the present experiment."""

is_remote = False
"""Whether this process works for an executor. Its own files and variables are then not those of the user."""

# The questions that this process has reported for the present experiment.
_observed: set[tuple[str, str, bool]] = set()


def forget_experiment() -> None:
    reported.clear()
    _observed.clear()
    seen_modules.clear()


def leave_to_machine(folder: str) -> None:
    """From now on, no file in this folder is data of an experiment."""
    global _machine_folders
    _machine_folders += (os.path.join(folder, ""),)


def is_of_machine(path: str) -> bool:
    return path.startswith(_machine_folders) or not is_users(path)


def active() -> "DataFiles | None":
    return _active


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
        status = _real_stat(path)
    except (OSError, ValueError):
        return None
    # On Windows, `st_ctime` is the time of creation.
    changed_ns = status.st_mtime_ns if sys.platform == "win32" else status.st_ctime_ns
    return _Version(status.st_ino, status.st_size, changed_ns) if stat.S_ISREG(status.st_mode) else None


class DataFiles:
    """Those of the scenario in one folder."""

    def __init__(self, folder: Path, links: Mapping[str, str]) -> None:
        """`links` has the targets of the links that lead to the code's files, each with the path of its link."""
        self.folder = str(folder.resolve())
        self._links = {os.path.dirname(target): os.path.dirname(link) for target, link in links.items()}
        self._linked_code = list(links.values())
        self.kept_modules: dict[str, str] = {}
        """In a result folder: the path that each kept module has there. Reading it gives the copy."""
        self._module_names: dict[str, list[str]] = {}
        # What later runs of this process may build on, because it has happened at the import or may be cached.
        self._lasting_side_effect: tuple[str, bool] | None = None
        self.written: set[str] = set()
        """What the code has written itself is not input."""
        self.has_listed_variables = False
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
        self._is_result_folder = kept is not None
        for name, is_from_working_folder, original, copy, module in kept or ():
            moved = os.path.abspath(name if is_from_working_folder else os.path.join(self.folder, name))
            if module is not None:
                self.kept_modules[module] = moved
            target = str(original) if copy is None else os.path.join(self.folder, copy)
            for path in (moved, str(original)):
                self._copies[path] = target
                if copy is not None:
                    self._copies.setdefault(os.path.dirname(path), os.path.dirname(target))
        for name, _, original, _, _ in kept or ():
            # An absolute path may have come from `os.path.abspath`, which now gives one below another working folder.
            self._copies.setdefault(os.path.abspath(name), self._copies[str(original)])
        self._targets = frozenset(self._copies.values())

    def activate(self) -> None:
        global _active
        _active = self
        if self._copies:
            redirect_to_copies()
        for link in self._linked_code:
            self.observe("entry", link)

    def _is_data(self, path: str) -> bool:
        return not (path in self._targets or path in self.written or is_of_machine(path))

    def begin_run(self) -> None:
        self.activate()
        self._run_began_ns = time.time_ns()
        if self._lasting_side_effect is not None:
            _native.note_side_effect(*self._lasting_side_effect)

    def end_run(self) -> None:
        """SQLite and child processes write without an event, so only the file itself tells whether it is an input."""
        for path, name in self._pending.items():
            version = self._versions[path]
            if _version_of(path) == version and not (self._run_began_ns or 0) <= version.changed_ns <= time.time_ns():
                self._report(name, path)
            else:
                self.note_write(path)
                _native.warn(
                    f"{os.path.basename(path)!a} has changed during a run that opens it, so results take it for output: "
                    "if the runs depend on it, they are not of one experiment"
                )
        self._pending.clear()
        self._run_began_ns = None

    def note_read(self, name: str, may_write: bool) -> None:
        path = os.path.abspath(name)
        version = _version_of(path)
        if path in self.written:
            self._note_side_effect(f"reads its own output {os.path.basename(path)!a}")
        elif version is None or is_of_machine(path):
            self.observe("entry" if version is None else "content", name)
        if version is None or path in self._pending or self._versions.get(path) == version or not self._is_data(path):
            return
        if len(self._versions) >= _FILES_MAX:
            self.note_unobserved_input(f"reads more than {_FILES_MAX} files")
            _native.warn(f"the protocol reads more than {_FILES_MAX} data files, and results know only the first ones")
            return
        self._versions[path] = version
        if may_write or self._run_began_ns is not None:
            self._pending[path] = name
        else:
            self._report(name, path)

    def note_database(self, name: str) -> None:
        """SQLite opens its files itself, and creates one that is missing."""
        is_uri = name.startswith("file:")
        file = unquote(urlsplit(name).path) if is_uri else name
        if file in ("", os.curdir, ":memory:") or (is_uri and "mode=memory" in name):
            return
        if _version_of(file) is None:
            self.note_write(file)
        else:
            self.note_read(file, may_write=True)

    def note_write(self, name: str, is_output: bool = True) -> None:
        """The code changes a file. Unless it `is_output`, its content is still that of an input, as after a rename."""
        path = os.path.abspath(name)
        if is_output:
            self.written.add(path)
        if not path.startswith(_VIRTUAL_FOLDERS) and name != os.devnull and "__pycache__" not in path.split(os.sep):
            self._note_side_effect(f"writes {os.path.basename(path)!a}")

    def note_unobserved_input(self, action: str) -> None:
        self._note_side_effect(action, has_unobserved_input=True)

    def note_native_code(self, module: str) -> None:
        """Nothing shows what native code reads. It stays loaded, so that also holds for all later runs."""
        effect = f"uses native code through `{module}`, which may read any file"
        self._lasting_side_effect = self._lasting_side_effect or (effect, False)
        _native.note_side_effect(*self._lasting_side_effect)

    def _note_side_effect(self, action: str, has_unobserved_input: bool = False) -> None:
        # A handler of `logging` keeps its file open for all later runs.
        lasts = self._run_began_ns is None or _is_called_by("logging")
        if has_unobserved_input or (lasts and self._lasting_side_effect is None):
            self._lasting_side_effect = (action, has_unobserved_input)
        _native.note_side_effect(action, has_unobserved_input)

    def note_link(self, name: str, target: str) -> None:
        """The code has resolved a path. A result folder has no links, so there it will look for the files below `name`."""
        if os.path.abspath(name) != target:
            self._links[target] = name

    def observe(
        self, question: Literal["entry", "modified", "content", "listing", "package"], name: str, is_direct: bool = False
    ) -> None:
        path = os.path.abspath(name)
        is_elsewhere = path.startswith(_VIRTUAL_FOLDERS) or is_python_or_seedbed(path) or (is_remote and question == "content")
        is_data_file = question == "content" and path in self._versions
        if not (is_elsewhere or is_data_file or path in self._targets or path in self.written):
            relative, is_from_working_folder = self._relative(name)
            self._observe(question, relative, is_from_working_folder, path, is_direct and not is_of_machine(path))

    def observe_variable(
        self, question: Literal["variable", "variable-names", "python-path"], name: str, is_direct: bool = False
    ) -> None:
        if name not in assigned_variables:
            self._observe(question, name, False, "", is_direct)

    def _observe(self, question: str, name: str, is_from_working_folder: bool, path: str, is_direct: bool) -> None:
        key = (question, path or name, is_direct)
        if key in _observed:
            return
        if len(_observed) >= _OBSERVATIONS_MAX:
            self.note_unobserved_input(f"looks at more than {_OBSERVATIONS_MAX} paths")
            return
        try:
            _native.note_observation(question, name, is_from_working_folder, path, is_direct, is_remote)
            _observed.add(key)
        except ValueError:
            self.note_unobserved_input(f"looks at {name!a}, whose name is not valid Unicode")

    def _relative(self, name: str) -> tuple[str, bool]:
        """The path that stays the same when the project moves, and whether it begins at the working folder."""
        is_relative = not os.path.isabs(name)
        try:
            return os.path.relpath(os.path.abspath(name), os.curdir if is_relative else self.folder), is_relative
        except ValueError:
            # On Windows, it is on another drive.
            return os.path.abspath(name), False

    def source_of(self, path: str, module: str | None) -> str | None:
        """The file that holds the source at `path`. None if this is a result folder without a copy of it."""
        if self._is_result_folder and path not in self.written:
            return self._copies.get(path)
        self.name_module(path, module)
        self.note_read(path, may_write=False)
        return path

    def name_module(self, path: str, module: str | None) -> None:
        if module is not None and module not in self._module_names.setdefault(path, []):
            self._module_names[path].append(module)
            if path in reported and not is_remote:
                self._report(path, path)

    def note_sent(self, name: str, content: str) -> None:
        """The code reads a file of the machine that has started the experiment. This machine has it at `content`."""
        path = os.path.abspath(name)
        if path not in self._sent and self._is_data(path):
            self._sent.add(path)
            self._report(name, path, content)

    def _report(self, name: str, path: str, content: str | None = None) -> None:
        reported.add(path)
        links = ((target, link) for target, link in self._links.items() if Path(path).is_relative_to(target) and target != link)
        names = [name, *(link + path.removeprefix(target) for target, link in links)]
        try:
            for relative, is_from_working_folder in map(self._relative, names):
                for module in self._module_names.get(path, [None]):
                    _native.note_data_file(relative, is_from_working_folder, path, content or path, module)
        except (OSError, ValueError) as error:
            self.note_unobserved_input(f"reads {shown_path(path)!a}, which results cannot keep")
            _native.warn(f"results know nothing of the data file {shown_path(path)!a}: {error}")

    def note_listing(self, name: str) -> None:
        path = os.path.abspath(name)
        # Libraries search the whole import path for their plug-ins.
        if _is_called_by("importlib.metadata"):
            return
        self.observe("listing", name)
        if self._is_data(os.path.join(path, "")):
            _native.warn(f"{calling_line()} lists a folder, but results keep only the files that runs read")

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
    _redirect(io, "open_code")
    _redirect(sys.modules["_io"], "open_code")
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
