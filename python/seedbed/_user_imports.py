"""The modules that the user's code loads and that `Code` does not serve: by a computed name, by a path, or from the import path.

Their sources are data files. The scenario of a result folder imports their copies, and no other file of the user.
"""

import os
import sys
from collections.abc import Sequence
from importlib.machinery import EXTENSION_SUFFIXES, ModuleSpec, SourceFileLoader
from importlib.util import spec_from_file_location
from io import FileIO
from pathlib import Path
from types import CodeType, ModuleType

from . import _data
from ._paths import calling_line, is_called_by_user, is_python_or_seedbed, shown_path

_INTERMEDIARIES = frozenset([__name__, "importlib", "pickle", "pkgutil", "runpy"])
# The native code of these packages gets its files from Python, where Seedbed sees them.
_OPEN_FILES_IN_PYTHON = frozenset(["numpy", "scipy", "pandas", "sklearn", "yaml"])


def install() -> None:
    sys.meta_path.insert(0, _Finder())
    load_code = SourceFileLoader.get_code

    def get_code(loader: SourceFileLoader, fullname: str) -> CodeType | None:
        data = _data.active()
        path = os.path.abspath(loader.path)
        if data is None or _data.is_of_machine(path) or calling_line(through_imports=True) is None:
            return load_code(loader, fullname)
        source = data.source_of(path, module_name(fullname))
        if source is None:
            raise ModuleNotFoundError(
                f"the result folder has no copy of {shown_path(path)}, and imports only its copies: run the original scenario",
                name=fullname,
            )
        # Cached bytecode may be that of an older text, if that has changed within a second.
        with FileIO(source) as file:
            return loader.source_to_code(file.readall(), loader.path)

    SourceFileLoader.get_code = get_code  # type: ignore[assignment, method-assign]


def module_name(name: str) -> str | None:
    """`name` if an import by this name is under way. Code that loads a file by its path may give it any name."""
    spec = getattr(sys.modules.get(name), "__spec__", None)
    return name if getattr(spec, "_initializing", False) else None


class _Finder:
    """Observes where an import searches. In a result folder, it finds the copies, whatever the import path is."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        data = _data.active()
        if data is None or name.partition(".")[0] in sys.stdlib_module_names:
            return None
        if is_called_by_user(_INTERMEDIARIES):
            _observe_search(data, name, sys.path if path is None else path)
        if name in data.kept_modules:
            return spec_from_file_location(name, data.kept_modules[name])
        inner = next((module for module in data.kept_modules if module.startswith(f"{name}.")), None)
        if inner is None:
            return None
        # A package without `__init__.py` has no file of which results could keep a copy.
        folder = data.kept_modules[inner].removesuffix(f"{os.sep}__init__.py")
        for _ in range(inner.count(".") - name.count(".")):
            folder = os.path.dirname(folder)
        spec = ModuleSpec(name, None)
        spec.submodule_search_locations = [folder]
        return spec


def _observe_search(data: _data.DataFiles, name: str, folders: Sequence[str]) -> None:
    """A file that appears in any of these folders may hide the module, or be the one that was missing."""
    data.observe_variable("python-path", name.partition(".")[0])
    for folder in list(folders):
        if isinstance(folder, str) and not is_python_or_seedbed(os.path.join(os.path.abspath(folder), "")):
            base = os.path.join(folder, name.rpartition(".")[2])
            for candidate in (base, os.path.join(base, "__init__.py"), f"{base}.py"):
                data.observe("entry", candidate)


def observe_loaded_modules(data: _data.DataFiles) -> None:
    """Notes the installed packages and the native modules that this process has imported since the last call."""
    if len(sys.modules) == len(_data.seen_modules):
        return
    new = sys.modules.keys() - _data.seen_modules
    _data.seen_modules.clear()
    _data.seen_modules.update(sys.modules)
    for name in new:
        file = getattr(sys.modules.get(name), "__dict__", {}).get("__file__")
        if not isinstance(file, str) or is_python_or_seedbed(file):
            continue
        is_native = file.endswith(tuple(EXTENSION_SUFFIXES))
        if _data.is_of_machine(file):
            data.observe("package", _top_of_package(name, file))
        elif is_native:
            data.observe("content", file, is_direct=True)
        if is_native and not _OPEN_FILES_IN_PYTHON.intersection(Path(file).parts):
            data.note_native_code(name.partition(".")[0])


def _top_of_package(name: str, file: str) -> str:
    """The folder of the outermost package around a module, or its file if there is none."""
    top = os.sep + name.partition(".")[0]
    above, found, _ = file.rpartition(top + os.sep)
    return above + top if found else file
