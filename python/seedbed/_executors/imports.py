"""In the child of a worker, the user's modules come from the command's machine, and installed packages from the worker's."""

import linecache
import os
import sys
from collections.abc import Iterable
from importlib.machinery import EXTENSION_SUFFIXES, ModuleSpec
from importlib.util import decode_source
from pathlib import Path
from types import ModuleType

from .. import _data
from .._paths import is_called_by_user, is_users
from .files import CallersFiles
from .messages import Failed, Question

_INTERMEDIARIES = frozenset([__name__, "importlib"])


def install(files: CallersFiles) -> list[str]:
    """Leaves only installed packages in the import path, and returns it. An old copy of a module on the worker must not count."""
    for folder in sys.path:
        if os.path.isdir(folder) and _holds_packages(os.listdir(folder)):
            _data.leave_to_machine(folder)
    sys.path[:] = [folder for folder in sys.path if _data.is_of_machine(os.path.join(folder, ""))]

    def finder_of(folder: str) -> _Finder:
        folder = os.path.abspath(folder)
        if _data.is_of_machine(os.path.join(folder, "")):
            raise ImportError("the usual finder serves this folder")
        return _Finder(files, folder)

    sys.path_hooks.insert(0, finder_of)
    sys.meta_path.append(_LastFinder(files))
    return list(sys.path)


def begin(callers_path: list[str], installed: list[str]) -> None:
    """The installed packages take the place that the last ones have in the caller's path."""
    own = [is_users(os.path.join(folder, "")) for folder in callers_path]
    end = max((place for place, is_own in enumerate(own) if not is_own), default=-1) + 1
    sys.path[:] = [*(folder for place, folder in enumerate(callers_path[:end]) if own[place]), *installed, *callers_path[end:]]
    sys.path_importer_cache.clear()


def _holds_packages(names: Iterable[str]) -> bool:
    """Whether pip has installed something into the folder with these entries."""
    return any(name.endswith(".dist-info") for name in names)


class _LastFinder:
    """Gets the modules that nobody has found. If only the worker lacks one, its `ImportError` must not become a run's result."""

    def __init__(self, files: CallersFiles) -> None:
        self._files = files

    def find_spec(self, name: str, path: object, target: ModuleType | None = None) -> None:
        # Libraries try many optional packages, and each question costs a process.
        if path is None and is_called_by_user(_INTERMEDIARIES) and self._files.fact(Question("package", name)).errno is None:
            self._files.stop(Failed(f"the code imports `{name}`, which only the caller has: install it on all machines"))


class _Finder:
    """Finds and loads the modules of one folder."""

    def __init__(self, files: CallersFiles, folder: str) -> None:
        self._files = files
        self._folder = folder

    def _entries(self, folder: str) -> dict[str, bool]:
        return self._files.fact(Question("list", folder)).entries or {}

    def find_spec(self, name: str, target: ModuleType | None = None) -> ModuleSpec | None:
        if name in sys.stdlib_module_names:
            return None
        entries = self._entries(self._folder)
        if _holds_packages(entries):
            return None
        last = name.rpartition(".")[2]
        path = os.path.join(self._folder, last)
        is_folder = entries.get(last, False)
        if is_folder and "__init__.py" in self._entries(path):
            return self._spec(name, os.path.join(path, "__init__.py"), [path])
        if any(last + suffix in entries for suffix in EXTENSION_SUFFIXES):
            self._files.stop(Failed(f"`{name}` is machine code, which does not travel: install it as a package on all machines"))
        if f"{last}.py" in entries:
            return self._spec(name, f"{path}.py", None)
        return self._spec(name, None, [path]) if is_folder else None

    def _spec(self, name: str, file: str | None, folders: list[str] | None) -> ModuleSpec:
        spec = ModuleSpec(name, None if file is None else self, origin=file)  # type: ignore[arg-type]
        spec.has_location = file is not None
        spec.submodule_search_locations = folders
        return spec

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        file = vars(module)["__file__"]
        content = self._files.content_of(file)
        if (data := _data.active()) is not None:
            data.name_module(file, module.__name__)
            data.note_sent(file, content)
        text = decode_source(Path(content).read_bytes())
        # Without a time, tracebacks never look for the file.
        linecache.cache[file] = (len(text), None, text.splitlines(keepends=True), file)
        exec(compile(text, file, "exec", dont_inherit=True), vars(module))
