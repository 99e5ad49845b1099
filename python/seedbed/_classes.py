"""Gives a class a name that a scenario can hold, such as `/thesis/gossip.py:Gossip`.

A class from a notebook has no file. It is saved with all that it refers to, in a file of Python under `.seedbed/`.
"""

import base64
import hashlib
import io
import linecache
import operator
import os
import sys
import textwrap
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property, lru_cache, partial
from pathlib import Path
from types import BuiltinMethodType, CodeType, FunctionType, MethodType, ModuleType
from typing import Any, NewType

from ._constants import is_users_module, refuse_changed_constants
from ._node import Node
from ._paths import is_users
from ._submodules import import_submodules, imported_by, names_in
from .policy import Policy

_SAVED = '''"""The class {name}, as `seedbed.run` has saved it for the processes of an experiment."""

import base64
import io
import linecache
import pickle
import sys

if sys.version_info[:2] != {version}:
    raise ImportError("only Python {version[0]}.{version[1]} can read this class")
sys.path += [path for path in {paths!r} if path not in sys.path]
# The lines of its cells, for tracebacks.
linecache.cache.update({{file: (0, None, lines, file) for file, lines in {lines!r}.items()}})


class _Reader(pickle.Unpickler):
    def persistent_load(self, stand_in):
        kind, content = stand_in
        return kind(content)


{name} = _Reader(io.BytesIO(base64.b64decode("""
{pickled}
"""))).load()
'''


def generated_file(name: str, text: str) -> Path:
    """Writes a file that commands can name later. Files with different texts are in different folders."""
    path = Path(".seedbed", "python", hashlib.sha256(text.encode()).hexdigest()[:16], name).resolve()
    if not path.is_file() or path.read_text(encoding="utf-8") != text:
        path.parent.mkdir(parents=True, exist_ok=True)
        # Processes and threads that run in parallel may write the same file.
        unfinished = path.with_name(f"{name}.{os.getpid()}.{threading.get_ident()}")
        unfinished.write_text(text, encoding="utf-8")
        unfinished.replace(path)
    return path


def name_of(cls: type) -> str:
    """The value of `protocol`, or of a key of `[policy]`, for this class."""
    if not issubclass(cls, Node | Policy):
        raise TypeError(f"`{cls.__name__}` is not a subclass of `seedbed.Node`, or of a policy in `seedbed.policy`")
    module = sys.modules.get(cls.__module__)
    file = getattr(module, "__file__", None) or ""
    # Importing a script again would start its experiment again.
    if cls.__module__ != "__main__" and file.endswith(".py") and getattr(module, cls.__qualname__, None) is cls:
        refuse_changed_constants([cls.__module__])
        return f"{Path(file).resolve()}:{cls.__qualname__}"
    return f"{generated_file(f'saved_{cls.__name__}.py', _saved(cls))}:{cls.__name__}"


class _Reduced:
    """Is pickled as the result of a call."""

    def __init__(self, call: tuple[Any, ...]) -> None:
        self._call = call

    def __reduce__(self) -> tuple[Any, ...]:
        return self._call


def _file_in_tracebacks(file: str) -> str:
    """The file of a cell has a new name in each kernel, but the same class must give the same text."""
    if os.path.isfile(file) and "ipykernel" not in file:
        return file
    return f"<cell {hashlib.sha256(''.join(linecache.getlines(file)).encode()).hexdigest()[:6]}>"


def _by_reference(value: object) -> tuple[Any, ...] | None:
    """After `from numpy.random import choice`, the pickle would hold a copy of the caller's generator, which no seed controls."""
    for module_name, name in (("random", "_inst"), ("numpy.random.mtrand", "_rand")):
        module = sys.modules.get(module_name)
        if module is None:
            continue
        generator = getattr(module, name)
        if value is generator:
            return getattr, (module, name)
        if isinstance(value, MethodType | BuiltinMethodType) and value.__self__ is generator:
            return getattr, (generator, value.__name__)
    return None


def _reduced_type(value: Any) -> tuple[Any, ...] | None:
    """Lets the types of parameters survive. Pickle would look for an alias by its name, which no other process knows."""
    if isinstance(value, NewType):
        return NewType, (vars(value)["__name__"], value.__supertype__)
    if type(value).__name__ == "TypeAliasType":
        alias: Any = value.__class__
        return partial(alias, type_params=value.__type_params__), (value.__name__, value.__value__)
    return None


def _reduced_cache(value: Any) -> tuple[Any, ...] | None:
    """Saves a cache empty. Pickle would look for a cached function by its name, and fail on the lock of a cached property."""
    if type(value) is cached_property:
        return cached_property, (value.func,), {"attrname": value.attrname}
    if type(value).__name__ == "_lru_cache_wrapper" and (
        value.__module__ == "__main__" or "<" in getattr(value, "__qualname__", "")
    ):
        options = value.cache_parameters()
        return operator.call, (_Reduced((lru_cache, (options["maxsize"], options["typed"]))), value.__wrapped__)
    return None


def _with_steady_submodules(function: FunctionType, reduced: tuple[Any, ...]) -> None:
    """Cloudpickle lists the submodules that happen to be imported, and libraries import theirs when they first need them."""
    _, slots = reduced[2]
    values = list(slots["__globals__"].values())
    for cell in function.__closure__ or ():
        with suppress(ValueError):
            values.append(cell.cell_contents)
    packages = {value.__name__ for value in values if isinstance(value, ModuleType) and "__path__" in vars(value)}
    # A file of the user may be a script, so it is imported only if the caller has imported it.
    own = sorted({module.__name__ for module in slots["_cloudpickle_submodules"] if is_users_module(module.__name__)})
    installed = sorted(name for name in packages if _is_installed(sys.modules.get(name)))
    names = sorted(names_in(function.__code__))
    slots["_cloudpickle_submodules"] = [
        *(sys.modules[name] for name in own),
        *(_Reduced((import_submodules, (package, names))) for package in installed),
    ]


def _is_installed(package: ModuleType | None) -> bool:
    return package is not None and not any(is_users(os.path.join(folder, "")) for folder in package.__path__)


def _without_caches(reduced: tuple[Any, ...]) -> None:
    """Python adds these to a class when an instance is first copied, and when its annotations are first read."""
    members, _ = reduced[2]
    members.pop("__slotnames__", None)
    if members.get("__annotations__") == {}:
        del members["__annotations__"]


def _is_text(value: object) -> bool:
    """Whether a value is a text, or a tuple of texts and numbers."""
    return type(value) is str or (type(value) is tuple and all(type(item) in (str, int, float) for item in value))


def _evaluate_annotations(cls: type) -> None:
    """From Python 3.14 on, a class has its annotations only once they have been read, and cloudpickle does not read them."""
    tables = (vars(base).get(name) for base in cls.__mro__ for name in ("Params", "Load"))
    for declaring in (base for table in tables if isinstance(table, type) for base in table.__mro__):
        getattr(declaring, "__annotations__", None)


@dataclass
class _Needs:
    """What a pickle does not hold."""

    lines: dict[str, list[str]] = field(default_factory=dict)
    """The source of its code, by the name of the file or cell."""
    modules: set[str] = field(default_factory=set)
    """The modules that its readers import."""


def _pickled(root: object, needs: _Needs, name_of_type: Callable[[object], str]) -> bytes:
    """The same cells must give the same bytes in a new kernel, or no experiment could resume there. Adds to `needs`."""
    import cloudpickle

    by_random_name = getattr(cloudpickle.cloudpickle, "_DYNAMIC_CLASS_TRACKER_BY_ID", {})

    class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
        def persistent_id(self, value: Any) -> tuple[type, object] | None:
            if type(value) is str and value in by_random_name:
                return str, name_of_type(by_random_name[value])
            # The order of a set of texts differs from kernel to kernel.
            if type(value) in (set, frozenset) and len(value) > 1 and all(map(_is_text, value)):
                return type(value), sorted(value, key=repr)
            return None

        def reducer_override(self, value: object) -> Any:
            # Some versions of cloudpickle drop the name of the file, which tracebacks need.
            if isinstance(value, CodeType):
                file = _file_in_tracebacks(value.co_filename)
                needs.lines[file] = linecache.getlines(value.co_filename)
                needs.modules.update(imported_by(value))
                return operator.methodcaller("replace", co_filename=file), (_Reduced(self.dispatch_table[CodeType](value)),)
            reduced = _by_reference(value) or _reduced_type(value) or _reduced_cache(value) or super().reducer_override(value)
            has_state = isinstance(reduced, tuple) and len(reduced) > 2
            if isinstance(value, ModuleType):
                needs.modules.add(value.__name__)
            elif isinstance(value, FunctionType) and has_state:
                _with_steady_submodules(value, reduced)
            elif isinstance(value, type) and has_state:
                _without_caches(reduced)
            elif reduced is NotImplemented and callable(value):
                needs.modules.add(str(getattr(value, "__module__", "")))
            return reduced

    pickled = io.BytesIO()
    Pickler(pickled).dump(root)
    needs.modules -= cloudpickle.list_registry_pickle_by_value()
    return pickled.getvalue()


def _saved(cls: type) -> str:
    needs = _Needs()
    digests: list[str] = []

    def name_of_type(inner: object) -> str:
        """Two saved classes share the types that have the same name here. Equal types in one of them stay apart."""
        digests.append(hashlib.sha256(_pickled(inner, _Needs(), lambda _: "")).hexdigest())
        return f"{digests[-1]}-{digests.count(digests[-1])}"

    _evaluate_annotations(cls)
    try:
        pickled = _pickled(cls, needs, name_of_type)
    except Exception as error:
        raise TypeError(f"`{cls.__name__}` refers to something that no other process can get: {error}") from error
    refuse_changed_constants(filter(is_users_module, needs.modules))
    # A cell that extends the path may have run several times.
    own_paths = dict.fromkeys(os.path.abspath(path) for path in sys.path if not path.startswith((sys.prefix, sys.base_prefix)))
    encoded = textwrap.fill(base64.b64encode(pickled).decode(), 120)
    return _SAVED.format(
        name=cls.__name__, version=tuple(sys.version_info[:2]), paths=list(own_paths), lines=needs.lines, pickled=encoded
    )
