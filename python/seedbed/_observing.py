"""Observes what the user's code asks its machine: files, paths, folders, variables and installed packages.

The runner keeps each question with its answer, and reuses runs only while all answers are the same.
"""

import os
import sys
from collections.abc import Callable, Iterator
from functools import wraps
from types import BuiltinFunctionType, FrameType
from typing import Any

from . import _data, _native, _user_imports
from ._patching import replace_file_function
from ._paths import calling_line, is_called_by_user, is_python_or_seedbed, protocol_files

_CHANGES_OF_SURROUNDINGS = frozenset(["os.chdir", "os.putenv", "os.unsetenv"])
# For each event that changes a file: the position of its path among the arguments.
_CHANGES_OF_FILES = {"os.rename": 1, "os.link": 1, "os.symlink": 1, "os.remove": 0, "os.truncate": 0}
_UNOBSERVED_INPUTS = {
    **dict.fromkeys(
        ["subprocess.Popen", "os.system", "os.exec", "os.spawn", "os.posix_spawn", "os.fork", "os.forkpty"], "starts a process"
    ),
    **dict.fromkeys(["socket.connect", "socket.sendto"], "uses the network"),
}
_READS = frozenset(["open", "sqlite3.connect", "ctypes.dlopen", "os.listdir", "os.scandir"])
_NATIVE_FUNCTION = "ctypes.dlsym"
_EVENTS = frozenset([*_READS, *_CHANGES_OF_SURROUNDINGS, *_CHANGES_OF_FILES, *_UNOBSERVED_INPUTS, _NATIVE_FUNCTION])
# These ask for whoever calls them, as `os.getenv` and `Path.exists` do.
_INTERMEDIARIES = frozenset(
    [__name__, _data.__name__, "os", os.path.__name__, "genericpath", "collections.abc", "pathlib", "ctypes"]
)
_FILES_WITH_CODE = (".zip", ".egg", ".whl", ".pyz", ".pyc")
# These give their caller the times of a file. `exists` and its like do not.
_FUNCTIONS_WITH_TIMES = frozenset(["stat", "lstat", "getmtime", "getctime"])


def install() -> None:
    """Must come before the user's imports, which may take the functions by their names."""
    sys.addaudithook(_audit)
    for name in ("stat", "lstat", "access", "readlink"):
        _observe_path_function(os, name)
    for name in ("exists", "isfile", "isdir"):
        # On Windows, these are native from Python 3.12 on, and do not call `os.stat`.
        if isinstance(getattr(os.path, name), BuiltinFunctionType):
            _observe_path_function(os.path, name)
    _observe_links()
    _observe_variables(os.environ)
    if os.supports_bytes_environ:
        _observe_variables(os.environb)
    _user_imports.install()


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event not in _EVENTS or (data := _data.active()) is None:
        return
    if calling_line() is None:
        if event == "open" and not arguments[2] & _data.WRITES and calling_line(through_imports=True) is not None:
            # A loader of archives or of bytecode, or a library that reads its settings while it is imported.
            _note_read_of_import(data, arguments[0])
    elif event in _UNOBSERVED_INPUTS:
        data.note_unobserved_input(_UNOBSERVED_INPUTS[event])
    elif event == _NATIVE_FUNCTION:
        data.note_native_code("ctypes")
    elif event in _CHANGES_OF_SURROUNDINGS:
        _data.are_surroundings_changed = True
    elif isinstance(arguments[0], int) or (event == "ctypes.dlopen" and arguments[0] is None):
        return
    elif event in _CHANGES_OF_FILES:
        changed = os.fsdecode(arguments[_CHANGES_OF_FILES[event]])
        data.note_write(changed, is_output=os.path.abspath(os.fsdecode(arguments[0])) in data.written)
    else:
        _note_access(data, event, arguments)


def _note_access(data: _data.DataFiles, event: str, arguments: tuple[Any, ...]) -> None:
    name = os.fsdecode(arguments[0] or os.curdir)
    if event in ("os.listdir", "os.scandir"):
        data.note_listing(name)
    elif event == "ctypes.dlopen":
        data.observe("content", name, is_direct=is_called_by_user(_INTERMEDIARIES))
    elif event == "open" and arguments[2] & _data.WRITES:
        data.note_write(name)
    elif event == "open":
        data.note_read(name, may_write=bool(arguments[2] & os.O_RDWR))
    else:
        data.note_database(name)


def _note_read_of_import(data: _data.DataFiles, name: object) -> None:
    if isinstance(name, str | bytes | os.PathLike) and not _data.is_of_machine(os.path.abspath(os.fsdecode(name))):
        path = os.fsdecode(name)
        is_resource = is_called_by_user(frozenset([__name__, "pkgutil", "importlib"]))
        data.observe("content", path, is_direct=is_resource or path.endswith(_FILES_WITH_CODE))


def _observe_path_function(module: object, function: str) -> None:
    real = getattr(module, function)

    @wraps(real)
    def observing(*arguments: Any, **options: Any) -> object:
        name = arguments[0] if arguments else options.get("path")
        data = _data.active()
        is_path = isinstance(name, str | bytes | os.PathLike) and options.get("dir_fd") is None
        if data is not None and is_path and calling_line() is not None:
            path = os.fsdecode(name)  # type: ignore[arg-type]
            # Results have the code's own files, and `realpath` looks at each part of a path.
            is_test = function not in ("lstat", "readlink") and os.path.abspath(path) not in protocol_files
            data.observe("entry", path, is_direct=is_test and is_called_by_user(_INTERMEDIARIES))
            if function in _FUNCTIONS_WITH_TIMES and _does_user_get_times():
                data.observe("modified", path)
        return real(*arguments, **options)

    replace_file_function(module, function, observing)


def _does_user_get_times() -> bool:
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and is_python_or_seedbed(frame.f_code.co_filename):
        is_replacement = frame.f_globals.get("__name__") in (__name__, _data.__name__)
        if not is_replacement and frame.f_code.co_name not in _FUNCTIONS_WITH_TIMES:
            return False
        frame = frame.f_back
    return is_called_by_user(_INTERMEDIARIES)


def _observe_links() -> None:
    real: Callable[..., Any] = os.path.realpath

    @wraps(real)
    def realpath(name: Any, **options: Any) -> Any:
        target = real(name, **options)
        if (data := _data.active()) is not None and calling_line() is not None:
            data.note_link(os.fsdecode(name), os.fsdecode(target))
        return target

    vars(os.path)["realpath"] = realpath


def _observe_variables(variables: Any) -> None:
    base: Any = type(variables)

    class ObservedVariables(base):  # type: ignore[misc]
        def __getitem__(self, name: Any) -> Any:
            if isinstance(name, str | bytes) and (data := _data.active()) is not None and calling_line() is not None:
                # A worker inherits what `setdefault` has set in the command. A result folder would set it again.
                is_direct = is_called_by_user(_INTERMEDIARIES) and sys._getframe(1).f_code.co_name != "setdefault"
                # Code that lists all variables gets one warning, and not one for each.
                is_direct = is_direct and not data.has_listed_variables
                data.observe_variable("variable", os.fsdecode(name), is_direct=is_direct)
            return super().__getitem__(name)

        def __setitem__(self, name: Any, value: Any) -> None:
            super().__setitem__(name, value)
            _data.assigned_variables.add(os.fsdecode(name))

        def __iter__(self) -> Iterator[Any]:
            if (data := _data.active()) is not None and calling_line() is not None:
                data.observe_variable("variable-names", "")
                if is_called_by_user(_INTERMEDIARIES):
                    data.has_listed_variables = True
                    _native.warn(f"{calling_line()} lists all environment variables, which results do not keep")
            names: Iterator[Any] = super().__iter__()
            return names

    # Modules that have been imported hold this very object.
    variables.__class__ = ObservedVariables
