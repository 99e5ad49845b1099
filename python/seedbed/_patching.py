"""The means by which the package replaces parts of Python and of libraries."""

import gc
import os
import sys
from collections.abc import Callable, Sequence
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any, Self


class BuiltIn(staticmethod):  # type: ignore[type-arg]
    """Stands for a built-in function. Unlike a function in Python, it does not become a method in the body of a class."""

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        return self


def replace_file_function(module: object, name: str, function: Callable[..., object]) -> None:
    """Libraries such as `shutil` look a function up in the sets of `os`, and take another way if it is not there."""
    replacement = BuiltIn(function)
    for able in (os.supports_fd, os.supports_dir_fd, os.supports_follow_symlinks):
        if getattr(module, name) in able:
            able.add(replacement)
    setattr(module, name, replacement)


def set_on_native_class(cls: type, name: str, value: object) -> None:
    """Does what `setattr` refuses. A subclass in the place of the class would break the native code that checks for it."""
    import ctypes

    # `vars` gives a read-only proxy, which refers to nothing but the real dict.
    (attributes,) = gc.get_referents(vars(cls))
    attributes[name] = value
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(cls))


def after_import(name: str, patch: Callable[[Any], None]) -> None:
    """Calls `patch` with a module before anybody can use it. Protocols that never import it pay nothing."""
    if name in sys.modules:
        patch(sys.modules[name])
        return
    # Python uses only the first finder that knows a module.
    for finder in sys.meta_path:
        if isinstance(finder, _PatchingFinder) and finder.name == name:
            finder.patches.append(patch)
            return
    sys.meta_path.insert(0, _PatchingFinder(name, patch))


class _PatchingFinder:
    def __init__(self, name: str, patch: Callable[[Any], None]) -> None:
        self.name = name
        self.patches = [patch]

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name == self.name else None
        if spec is None or spec.loader is None:
            return None
        execute = spec.loader.exec_module

        def execute_and_patch(module: ModuleType) -> None:
            execute(module)
            for patch in self.patches:
                patch(module)

        spec.loader.exec_module = execute_and_patch  # type: ignore[method-assign]
        return spec
