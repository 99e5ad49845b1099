"""Lets a process begin another experiment as if it were new. Installed packages stay imported, which is the gain."""

import importlib
import os
import sys
from contextlib import suppress
from importlib.machinery import EXTENSION_SUFFIXES, SourceFileLoader

from ._paths import forget_protocols, is_users, protocol_files

# The runner never frees a loaded class. So a process ends after this many experiments, or after this much growth.
_EXPERIMENTS_MAX = 1000
_GROWTH_BYTES_MAX = 256 << 20


class Baseline:
    """The state of this process before any code of the user."""

    def __init__(self) -> None:
        self._path = list(sys.path)
        self._kept_modules = set(sys.modules)
        self._experiments = 0
        self._first_peak = 0

    def restore(self) -> bool:
        """After an experiment. Returns False if the next one needs a new process."""
        self._experiments += 1
        self._first_peak = self._first_peak or _peak_bytes()
        if self._experiments >= _EXPERIMENTS_MAX or _peak_bytes() > self._first_peak + _GROWTH_BYTES_MAX:
            return False
        if not protocol_files:
            return True
        from . import _data
        from ._code import Code

        # Its workers have inherited such a change, so it would not help to take that back here.
        if _data.are_surroundings_changed:
            return False
        places = {name: _place_of(sys.modules[name]) for name in sys.modules.keys() - self._kept_modules}
        for name, place in places.items():
            if place is None or not (place in protocol_files or is_users(place)):
                self._kept_modules.add(name)
            elif place.endswith(tuple(EXTENSION_SUFFIXES)):
                # Nobody can import machine code a second time.
                return False
            else:
                _forget_ambiguous_bytecode(sys.modules.pop(name))
        sys.path[:] = self._path
        sys.meta_path[:] = [finder for finder in sys.meta_path if not isinstance(finder, Code)]
        importlib.invalidate_caches()
        importlib.import_module("linecache").clearcache()
        # Otherwise, a class from a notebook would be the same object as in an earlier experiment.
        getattr(sys.modules.get("cloudpickle.cloudpickle"), "_DYNAMIC_CLASS_TRACKER_BY_ID", {}).clear()
        _data.forget_experiment()
        forget_protocols()
        return True


def _forget_ambiguous_bytecode(module: object) -> None:
    """Python knows a source by its size and the second of its last change. A search may write it again in that second."""
    spec = getattr(module, "__spec__", None)
    if spec is not None and isinstance(spec.loader, SourceFileLoader) and spec.cached:
        with suppress(OSError):
            if int(os.path.getmtime(spec.cached)) <= int(os.path.getmtime(spec.origin)):
                os.remove(spec.cached)


def _place_of(module: object) -> str | None:
    """Its file, or its folder if it is a package without `__init__.py`."""
    names = getattr(module, "__dict__", {})
    file = names.get("__file__")
    if isinstance(file, str):
        return file
    return next((os.path.join(folder, "") for folder in names.get("__path__") or ()), None)


def _peak_bytes() -> int:
    if sys.platform == "win32":
        return 0
    import resource

    unit = 1 if sys.platform == "darwin" else 1024
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * unit
