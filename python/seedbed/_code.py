"""The files of a protocol: the one that the scenario names, and those beside it that it imports.

The runner reads them, so results know them and keep a copy. All processes of an experiment import these texts and never the
files, so it does no harm to edit a file while an experiment runs.
"""

import ast
import linecache
import os
import posixpath
import sys
import types
from collections.abc import Iterator, Sequence
from contextlib import suppress
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, NamedTuple

from . import _native
from ._errors import LoadError
from ._paths import is_users, protocol_files, shown_path

_HASH_DIGITS = 16


class File(NamedTuple):
    """The source of one module."""

    path: str
    text: str
    is_package: bool


class Companion(NamedTuple):
    """Where the class is that the `protocol` of a `[[class]]` names."""

    module: str
    class_name: str


class Code:
    """The modules of one protocol. Nothing here runs them but `execute`."""

    def __init__(self, file: str, folder: Path) -> None:
        self._folder = folder
        self.files: dict[str, File] = {}
        self.trees: dict[str, ast.Module] = {}
        self._compiled: dict[str, CodeType] = {}
        self._roots: list[str] = []
        self.links: dict[str, str] = {}
        """For each of its paths that is the target of a link, the path of that link."""
        self.main = self._include(file)
        self.companions: dict[str, Companion] = {}
        """By their names in the scenario."""

    def add_companion(self, file: str, class_name: str) -> None:
        self.companions[f"{file}:{class_name}"] = Companion(self._include(file), class_name)
        # Each class must get the modules that it would get alone, and not those of another folder with the same names.
        for module, own in Code(file, self._folder).files.items():
            other = self.files.get(module, own)
            if other.path != own.path and (own.text or other.text):
                paths = f"{shown_path(own.path)} and {shown_path(other.path)}"
                raise LoadError(f"{paths} would both be the module `{module}`\nrename one of them")

    def hash(self) -> str:
        """Tells the texts of its modules from any others, wherever their files are, and whatever their line ends."""
        import hashlib

        texts = sorted(file.text.replace("\r\n", "\n") for file in self.files.values() if file.text)
        return hashlib.sha256("\0".join(texts).encode()).hexdigest()[:_HASH_DIGITS]

    def _include(self, file: str) -> str:
        """Adds a file that the scenario names, and returns the name of its module."""
        name = Path(file).as_posix()
        try:
            text = _native.read_file(name)
        except OSError as error:
            # The advice for tables does not fit.
            raise LoadError(str(error).partition(", in Excel")[0]) from None
        module, root = self._module_name(name)
        # Imports may begin at the top of the file's package, or in its own folder.
        self._roots = list(dict.fromkeys([*self._roots, root, posixpath.dirname(name)]))
        if module not in self.files:
            self._add(module, self._file(name, text, is_package=Path(name).stem == "__init__"))
        self._find(module.rpartition(".")[0])
        return module

    def _path(self, name: str) -> str:
        return str((self._folder / name).resolve())

    def _file(self, name: str, text: str, is_package: bool) -> File:
        path = self._path(name)
        unresolved = os.path.normpath(self._folder.resolve() / name)
        if path != unresolved:
            self.links[path] = unresolved
        return File(path, text, is_package)

    def _read(self, name: str) -> str | None:
        try:
            return _native.read_file(posixpath.normpath(name))
        except OSError:
            return None

    def _module_name(self, name: str) -> tuple[str, str]:
        """The name of the module in a file, and the folder above its outermost package."""
        parts, root = [Path(name).stem], posixpath.dirname(name)
        while (package := Path(self._path(root)).name).isidentifier() and self._read(
            posixpath.join(root, "__init__.py")
        ) is not None:
            parts.insert(0, package)
            root = posixpath.normpath(posixpath.join(root, ".."))
        if parts[-1] == "__init__" and len(parts) > 1:
            parts.pop()
        if len(parts) == 1 and (_is_taken(parts[0]) or "." in parts[0]):
            return f"{parts[0].replace('.', '_')}_protocol", root
        return ".".join(parts), root

    def _add(self, module: str, file: File) -> None:
        self.files[module] = file
        protocol_files.add(file.path)
        try:
            self.trees[module] = ast.parse(file.text, file.path)
        except (SyntaxError, ValueError) as error:
            raise LoadError(f"{shown_path(file.path)} is not valid Python: {error}") from None
        for imported in self._imports(module):
            self._find(imported)

    def _imports(self, module: str) -> Iterator[str]:
        """All that may be modules which this one imports, anywhere in its text."""
        for node in ast.walk(self.trees[module]):
            if isinstance(node, ast.Import):
                yield from (alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                base = self.imported_from(module, node)
                yield from (base, *(f"{base}.{alias.name}" for alias in node.names))

    def imported_from(self, module: str, statement: ast.ImportFrom) -> str:
        """The full name of the module after `from`."""
        parts = module.split(".") + (["__init__"] if self.files[module].is_package else [])
        package = parts[: -statement.level] if statement.level else []
        return ".".join(package + ([statement.module] if statement.module else []))

    def _find(self, module: str) -> None:
        """Adds a module and the packages above it, if they are files of the user."""
        if not module or module in self.files or _is_taken(module.partition(".")[0]):
            return
        package = module.rpartition(".")[0]
        self._find(package)
        for root in self._roots:
            base = posixpath.join(root, *module.split("."))
            for name, is_package in ((f"{base}/__init__.py", True), (f"{base}.py", False)):
                text = self._read(name)
                if text is not None and module not in self.files:
                    self._add(module, self._file(name, text, is_package))
        # A folder without `__init__.py` is a package, too.
        while module in self.files and package and package not in self.files:
            path = Path(self.files[module].path).parents[self.files[module].is_package] / "__init__.py"
            self._add(package, File(str(path), "", is_package=True))
            module, package = package, package.rpartition(".")[0]

    def outside_files(self, imported: Sequence[ModuleType]) -> list[str]:
        """The paths of those modules that are neither its own files nor installed."""
        own = {file.path for file in self.files.values()}
        paths = (getattr(module, "__dict__", {}).get("__file__") or "" for module in imported)
        return [path for path in paths if path.endswith(".py") and path not in own and is_users(path)]

    def execute(self) -> dict[str, ModuleType]:
        """Imports the modules anew, whatever an earlier import has made of them."""
        self.activate({})
        __import__(self.main)
        for companion in self.companions.values():
            __import__(companion.module)
        self._resolve_lazy_imports()
        return self.imported()

    def _resolve_lazy_imports(self) -> None:
        """Every node must know all classes of messages from its start, also those of a `lazy import` (Python 3.15)."""
        lazy: Any = getattr(types, "LazyImportType", ())
        resolved: set[str] = set()
        while pending := [name for name in self.imported() if name not in resolved]:
            resolved.update(pending)
            for names in (vars(sys.modules[module]) for module in pending):
                for name, value in list(names.items()):
                    if isinstance(value, lazy):
                        # An optional package may be missing. The code that uses it gets the error.
                        with suppress(ImportError):
                            names[name] = value.resolve()

    def imported(self) -> dict[str, ModuleType]:
        """Those of its modules that have been imported so far."""
        return {name: sys.modules[name] for name in self.files if name in sys.modules}

    def activate(self, modules: dict[str, ModuleType]) -> None:
        """Lets imports find this code. Another protocol of the same sweep may have modules of the same names."""
        sys.meta_path[:] = [self, *(finder for finder in sys.meta_path if not isinstance(finder, Code))]
        for name, file in self.files.items():
            sys.modules.pop(name, None)
            # Without a time, tracebacks never look at the file again.
            linecache.cache[file.path] = (len(file.text), None, file.text.splitlines(keepends=True), file.path)
        sys.modules.update(modules)
        # For imports whose names the code computes.
        sys.path.extend(path for path in map(self._path, self._roots) if path not in sys.path)

    # The methods by which Python's import system uses a finder and a loader.

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        file = self.files.get(name)
        if file is None:
            return None
        spec = ModuleSpec(name, self, origin=file.path)  # type: ignore[arg-type]
        spec.has_location = True
        spec.submodule_search_locations = [str(Path(file.path).parent)] if file.is_package else None
        return spec

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        if name not in self._compiled:
            self._compiled[name] = compile(self.trees[name], self.files[name].path, "exec", dont_inherit=True)
        exec(self._compiled[name], vars(module))

    def get_data(self, path: str) -> bytes:
        """For `pkgutil.get_data`."""
        return Path(path).read_bytes()

    def get_resource_reader(self, name: str) -> object:
        """For `importlib.resources`."""
        return types.SimpleNamespace(files=lambda: Path(self.files[name].path).parent)


def _is_taken(module: str) -> bool:
    """Seedbed itself needs the standard library, so no file of the user takes the place of one of its modules."""
    return module in sys.stdlib_module_names or module in ("seedbed", "__main__")
