"""In the child of a worker, the user's code reads the files of the command's machine, under the paths that they have there.

Only what the code writes, installed packages and the system's folders are the worker's own.
"""

import builtins
import errno
import io
import os
import stat
import sys
from collections.abc import Callable, Iterator
from functools import wraps
from pathlib import Path
from typing import Any, NoReturn, Self
from urllib.parse import unquote, urlsplit

from .. import _data
from .._patching import after_import, replace_file_function
from .._paths import calling_line
from .messages import Fact, Failed, Job, Question


class CallersFiles:
    """Replaces the functions that read files. `stop` ends this process."""

    def __init__(self, store: str, stop: Callable[[Question | Failed], NoReturn]) -> None:
        self.stop = stop
        self._store = store
        self._facts: dict[Question, Fact] = {}
        self._real_paths: dict[str, str] = {}
        self._working_folder = store
        self._written: set[str] = set()
        # The caller may have these folders, too: think of `os.makedirs("data", exist_ok=True)`.
        self._made_folders: set[str] = set()
        self._temporary_folders: set[str] = set()
        self._exists_here = os.access
        self._enter_here = os.chdir
        _data.leave_to_machine(store)
        _data.is_remote = True
        self._install()

    def begin(self, job: Job, working_folder: str) -> None:
        self._facts = job.facts
        self._real_paths = job.real_paths
        self._written.clear()
        self._made_folders.clear()
        self._temporary_folders.clear()
        self._enter(working_folder)

    def _enter(self, name: Any) -> None:
        self._working_folder = _absolute(name)
        # If the machines share the folder, output and the files that native code opens are where the user expects them.
        try:
            self._enter_here(name if self._working_folder in self._made_folders else self._working_folder)
        except OSError:
            self._enter_here(self._store)

    def fact(self, question: Question) -> Fact:
        if question not in self._facts:
            self.stop(question)
        return self._facts[question]

    def content_of(self, name: Any) -> str:
        """The file on this machine with the same bytes."""
        return os.path.join(self._store, self._without_error(Question("read", _absolute(name)), name).content)

    def _without_error(self, question: Question, name: Any) -> Fact:
        fact = self.fact(question)
        if fact.errno is not None:
            raise OSError(fact.errno, os.strerror(fact.errno), os.fspath(name))
        return fact

    def _is_callers(self, name: object) -> bool:
        if not isinstance(name, str | bytes | os.PathLike) or calling_line() is None:
            return False
        path = _absolute(name)
        if self._temporary_folders and not self._temporary_folders.isdisjoint([path, *map(str, Path(path).parents)]):
            return False
        return path not in self._written and not _data.is_of_machine(os.path.join(path, ""))

    def _install(self) -> None:
        self._replace(builtins, "open", self._open)
        self._replace(io, "open", self._open)
        self._replace(os, "open", self._open_descriptor)
        self._replace(os, "stat", self._stat)
        self._replace(os, "lstat", self._stat)
        self._replace(os, "access", self._access)
        self._replace(os, "mkdir", self._make_folder)
        self._replace(os, "listdir", self._list)
        self._replace(os, "scandir", self._scan)
        # Only one patch can wait for each module, and `_data` has one for `sqlite3`, which takes the function from here.
        after_import("sqlite3.dbapi2", lambda module: self._replace(module, "connect", self._connect))
        # From Python 3.13 on, `pathlib` keeps the functions with which it searches.
        globber = getattr(sys.modules.get("glob"), "_StringGlobber", None)
        for name in ("scandir", "lstat"):
            if getattr(globber, name, None) is getattr(os, name).__wrapped__.__wrapped__:
                setattr(globber, name, getattr(os, name))
        real_path = os.path.realpath

        def enter_callers_folder(path: Any) -> None:
            if not stat.S_ISDIR(os.stat(path).st_mode):
                raise OSError(errno.ENOTDIR, os.strerror(errno.ENOTDIR), os.fspath(path))
            self._enter(path)

        def callers_real_path(name: Any, **options: Any) -> Any:
            path = _absolute(name)
            return real_path(name, **options) if _data.is_of_machine(path) else self._real_paths.get(path, path)

        vars(os.path)["realpath"] = callers_real_path
        vars(os)["chdir"] = enter_callers_folder
        vars(os)["getcwd"] = lambda: self._working_folder
        # Any later job may be the copy among results. By then, libraries such as NumPy have taken `open` as it was.
        _data.redirect_to_copies()
        sys.addaudithook(self._audit)

    def _replace(self, module: object, name: str, replacement: Callable[..., object]) -> None:
        real = getattr(module, name)

        @wraps(real)
        def choosing(*arguments: object, **options: object) -> object:
            if not arguments:
                keyword = next((key for key in ("file", "path", "database") if key in options), "")
                arguments = (options.pop(keyword, os.curdir),)
            if options.get("dir_fd") is None and self._is_callers(arguments[0]):
                return replacement(real, *arguments, **options)
            return real(*arguments, **options)

        replace_file_function(module, name, choosing)

    def _read(self, name: Any) -> str:
        if (data := _data.active()) is not None and self.fact(Question("read", _absolute(name))).errno is not None:
            data.observe("entry", os.fsdecode(name))
        content = self.content_of(name)
        if not self._exists_here(content, os.R_OK):
            self.stop(Failed(f"its copy of {os.fsdecode(name)} has been removed"))
        if data is not None:
            data.note_sent(os.fsdecode(name), content)
        return content

    def _open(self, real: Callable[..., object], name: Any, mode: str = "r", *arguments: object, **options: object) -> object:
        only_reads = "r" in mode and "+" not in mode
        return real(self._read(name) if only_reads else name, mode, *arguments, **options)

    def _open_descriptor(
        self, real: Callable[..., object], name: Any, flags: int, *arguments: object, **options: object
    ) -> object:
        only_reads = not flags & (_data.WRITES | os.O_RDWR) and _absolute(name) not in self._made_folders
        return real(self._read(name) if only_reads else name, flags, *arguments, **options)

    def _stat(self, real: Callable[..., object], name: Any, **options: object) -> object:
        if _absolute(name) in self._made_folders:
            return real(name, **options)
        return self._without_error(Question("stat", _absolute(name)), name).status

    def _access(self, real: Callable[..., object], name: Any, mode: int, **options: object) -> object:
        path = _absolute(name)
        return real(name, mode, **options) if path in self._made_folders else self._caller_has(path)

    def _make_folder(self, real: Callable[..., object], name: Any, *arguments: object, **options: object) -> None:
        path = _absolute(name)
        was_made = path in self._made_folders
        self._require_folder_of(name)
        try:
            real(name, *arguments, **options)
        except FileExistsError:
            # It may be left from another process, such as the one that began this run and ended with a question.
            self._made_folders.add(path)
            if was_made or self._caller_has(path):
                raise
        self._made_folders.add(path)

    def _caller_has(self, path: str) -> bool:
        return self.fact(Question("stat", path)).errno is None

    def _list(self, real: object, name: Any) -> list[str]:
        return [entry.name for entry in self._scan(real, name)]

    def _scan(self, real: object, name: Any) -> "_Entries":
        folder = os.fsdecode(name)
        if (data := _data.active()) is not None:
            data.note_listing(folder)
        question = Question("list", _absolute(name))
        fact = self.fact(question) if question.name in self._made_folders else self._without_error(question, name)
        entries = dict(fact.entries or {})
        for path in sorted(self._written | self._made_folders):
            parent, entry = os.path.split(path)
            # Only the name that the code gives leads to the file if the worker lacks the working folder.
            if parent == question.name and self._exists_here(os.path.join(folder, entry), os.F_OK):
                entries.setdefault(entry, path in self._made_folders)
        return _Entries(_Entry(folder, entry, is_folder) for entry, is_folder in entries.items())

    def _connect(self, real: Callable[..., object], name: Any, *arguments: object, **options: object) -> object:
        """A database that the caller has is input, and can only be read."""
        file = unquote(urlsplit(os.fsdecode(name)).path) if options.get("uri") else os.fsdecode(name)
        if file in ("", ":memory:") or self.fact(Question("read", _absolute(file))).errno is not None:
            self._note_write(name)
            return real(name, *arguments, **options)
        return real(f"{Path(self._read(file)).as_uri()}?mode=ro&immutable=1", *arguments, **{**options, "uri": True})

    def _note_write(self, name: Any) -> None:
        self._written.add(_absolute(name))
        self._require_folder_of(name)

    def _require_folder_of(self, name: Any) -> None:
        """If the caller lacks it, too, the code gets the same error as there."""
        folder = os.path.dirname(os.path.normpath(name)) or os.curdir
        if not self._exists_here(folder, os.F_OK) and self._caller_has(_absolute(folder)):
            self.stop(Failed(f"{calling_line()} writes {os.fsdecode(name)}, but the worker does not have that folder"))

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Sees what reaches the worker's own disk. A read that has passed the replaced functions would get a wrong file."""
        if event == "tempfile.mkdtemp":
            # Its name is new in each process, so no answer of the caller would ever fit.
            self._temporary_folders.add(_absolute(arguments[0]))
        if event == "os.rename" and self._is_callers(arguments[1]):
            self._note_write(arguments[1])
        if event not in ("open", "os.listdir", "os.scandir") or not self._is_callers(arguments[0]):
            return
        if event == "open" and arguments[2] & _data.WRITES:
            self._note_write(arguments[0])
        # Without a mode, it is `os.open` below an open folder, as in `shutil.rmtree`.
        elif event != "open" or arguments[1] is not None or arguments[2] & os.O_RDWR:
            name = os.fsdecode(arguments[0])
            self.stop(Failed(f'{calling_line()} opens {name} in a way that an executor cannot follow: use `open(name, "rb")`'))


def _absolute(name: Any) -> str:
    return os.path.abspath(os.fsdecode(name))


class _Entry:
    """Stands for an `os.DirEntry`. A symbolic link looks like its target."""

    def __init__(self, folder: str, name: str, is_folder: bool) -> None:
        self.name = name
        self.path = os.path.join(folder, name)
        self._is_folder = is_folder

    def __fspath__(self) -> str:
        return self.path

    def is_dir(self, *, follow_symlinks: bool = True) -> bool:
        return self._is_folder

    def is_file(self, *, follow_symlinks: bool = True) -> bool:
        return not self._is_folder

    def is_symlink(self) -> bool:
        return False

    is_junction = is_symlink

    def stat(self, *, follow_symlinks: bool = True) -> os.stat_result:
        return os.stat(self.path)


class _Entries(Iterator[_Entry]):
    """Stands for the result of `os.scandir`."""

    def __init__(self, entries: Iterator[_Entry]) -> None:
        self._entries = entries

    def __next__(self) -> _Entry:
        return next(self._entries)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        pass

    def close(self) -> None:
        pass
