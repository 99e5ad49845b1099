"""Finds state that the nodes of a run share by mistake: in globals, class attributes, closures, defaults and parameters."""

import enum
import sys
from collections.abc import Iterator, Mapping
from functools import cached_property, partial
from types import BuiltinMethodType, FunctionType, MethodType, ModuleType
from typing import Any, NamedTuple

from . import _generators, _native
from ._metrics import Declaration
from ._paths import is_users
from ._values import Classes, Parts


class Namespaces:
    """The places in which the user's code can keep something."""

    def __init__(self, modules: Mapping[str, ModuleType]) -> None:
        self._modules = modules
        self.globals: list[dict[str, Any]] = []
        # All classes that the code names, and those of them that are its own.
        self.classes: list[type] = []
        self.own_classes: list[type] = []
        self.functions: list[FunctionType] = []
        # The functions with `functools.cache` or `lru_cache`.
        self.caches: list[Any] = []
        self._seen: set[int] = set()
        for module in modules.values():
            self._visit_globals(vars(module))

    def _is_new(self, value: object) -> bool:
        is_new = id(value) not in self._seen
        self._seen.add(id(value))
        return is_new

    def _visit_globals(self, names: dict[str, Any]) -> None:
        if self._is_new(names):
            self.globals.append(names)
            for value in list(names.values()):
                self._visit(value)

    def _visit(self, value: object) -> None:
        if isinstance(value, staticmethod | classmethod):
            self._visit(value.__func__)
        elif isinstance(value, FunctionType) and self._is_own(value.__globals__) and self._is_new(value):
            self.functions.append(value)
            # A function from a notebook brings its globals along.
            self._visit_globals(value.__globals__)
            for _, enclosed in _closure(value):
                self._visit(enclosed)
        elif type(value).__name__ == "_lru_cache_wrapper" and self._is_new(value):
            self.caches.append(value)
        elif isinstance(value, type) and self._is_new(value):
            self.classes.append(value)
            module = sys.modules.get(value.__module__)
            if (
                value.__module__ in self._modules
                or value.__module__ == "__main__"
                or module is None
                or "<locals>" in value.__qualname__
            ):
                self.own_classes.append(value)
                for inner in (*value.__bases__, *vars(value).values()):
                    self._visit(inner)

    def _is_own(self, names: dict[str, Any]) -> bool:
        """Whether these are not the globals of an installed module."""
        module = names.get("__name__", "")
        return module in self._modules or getattr(sys.modules.get(module), "__dict__", None) is not names

    def values(self) -> Iterator[tuple[str, object]]:
        """All data in these places, each with its name for people."""
        for names in self.globals:
            yield from ((f"the global `{name}`", value) for name, value in list(names.items()) if _is_data(name, value))
        for cls in self.own_classes:
            if not issubclass(cls, enum.Enum):
                data = [(name, value) for name, value in vars(cls).items() if _is_data(name, value)]
                yield from ((f"the class attribute `{cls.__name__}.{name}`", value) for name, value in data)
        for function in self.functions:
            if function.__defaults__ or function.__kwdefaults__:
                yield f"a default argument of `{function.__name__}`", (function.__defaults__, function.__kwdefaults__)
            for name, value in _closure(function):
                if _is_data(name, value):
                    yield f"the variable `{name}` of an enclosing function", value


def _closure(function: FunctionType) -> Iterator[tuple[str, object]]:
    """The variables of enclosing functions that a function uses, if they have a value."""
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        try:
            yield name, cell.cell_contents
        except ValueError:
            continue


def _is_data(name: str, value: object) -> bool:
    # From some version of Python on, these two have a `__get__`.
    is_descriptor = hasattr(type(value), "__get__") and not isinstance(value, partial | MethodType)
    is_code = isinstance(value, type | ModuleType | Declaration) or is_descriptor
    # Python itself keeps things under such names, and the types of the module `typing` fill caches.
    return not is_code and not name.startswith(("__", "_abc_")) and type(value).__module__ != "typing"


def is_of_library(cls: type) -> bool:
    return cls.__module__ != "__main__" and not is_users(getattr(sys.modules.get(cls.__module__), "__file__", None) or "")


def _is_cache(cls: type, attribute: str) -> bool:
    """Whether a library fills this attribute when somebody only reads its object."""
    if attribute.startswith("__") and attribute.endswith("cache__"):
        return True
    if attribute.startswith("_") and "cache" in attribute and is_of_library(cls):
        return True
    return any(isinstance(vars(base).get(attribute), cached_property) and is_of_library(base) for base in cls.__mro__)


class _SharedClasses(Classes):
    """Takes values apart without caches and random generators, and collects the latter."""

    def __init__(self) -> None:
        super().__init__(())
        self.generators: list[object] = []

    def take_apart(self, value: Any, is_state: bool) -> Parts:
        owner = value.__self__ if isinstance(value, BuiltinMethodType) else value
        if _generators.is_generator(owner):
            self.generators.append(owner)
            return Parts("label", "(generator)")
        if isinstance(value, partial):
            return Parts("plain", content=(value.func, value.args, value.keywords))
        parts = super().take_apart(value, is_state)
        if parts.form != "object" or not isinstance(parts.content, dict):
            return parts
        return parts._replace(content={name: it for name, it in parts.content.items() if not _is_cache(type(value), str(name))})


class _Seeded(NamedTuple):
    """A shared generator whose seed the user has chosen."""

    place: str
    generator: object
    state: object


class SharedState:
    """Hashes of all that nodes share, from before the runs."""

    def __init__(self, namespaces: Namespaces, generators_of_import: dict[object, str]) -> None:
        self._generators_of_import = generators_of_import
        self._early_draws: list[str] = []
        self.classes = _SharedClasses()
        """`state_hash` reads this attribute."""
        self._namespaces = namespaces
        # Both by their identities, because several names may refer to one generator.
        self._seeded: dict[int, _Seeded] = {}
        self._unseeded: dict[int, object] = {}
        self._before: dict[str, int] | None = None
        self._parameters: list[tuple[str, object, int]] = []

    def _hash(self, value: object) -> int:
        self.classes.generators.clear()
        try:
            return _native.state_hash(self, value)
        except Exception:
            # Looking at an object of a library can fail in any way. Then nobody can tell whether it has changed.
            return 0

    def _hashes(self) -> dict[str, int]:
        hashes: dict[str, int] = {}
        for name, value in self._namespaces.values():
            # Two modules may have the same name for different things.
            hashes[name] = hash((hashes.get(name, 0), self._hash(value)))
            if self._before is None:
                self._note_generators(name)
        return hashes

    def _note_generators(self, place: str) -> None:
        """Those in the value that was hashed last."""
        for generator in self.classes.generators:
            if _generators.is_global(generator):
                continue
            if _generators.is_unseeded(generator):
                self._unseeded[id(generator)] = generator
            else:
                self._seeded.setdefault(id(generator), _Seeded(place, generator, _generators.state_of(generator)))

    def take_snapshot(self) -> None:
        """Only the first call has an effect."""
        if self._before is None:
            self._before = self._hashes()
            self._early_draws = _generators.lines_with_early_draws(self._generators_of_import, self._unseeded.values())

    def begin(self) -> None:
        """Before a simulated run."""
        self.take_snapshot()
        for line in self._early_draws:
            _generators.warn_of_early_draws(line)
        for number, generator in enumerate(self._unseeded.values()):
            _generators.reseed(generator, number)

    def seeded_generators_used(self) -> list[str]:
        """After a run: the places of the generators with a fixed seed from which it has drawn."""
        return [it.place for it in self._seeded.values() if _generators.state_of(it.generator) != it.state]

    def watch_parameters(self, fields: str, values: object) -> None:
        """A list or a dict among the parameters can be changed, too."""
        if self._before is not None:
            mutable = ((name, value) for name, value in vars(values).items() if isinstance(value, list | dict))
            self._parameters += [(f"`{fields}.{name}`", value, self._hash(value)) for name, value in mutable]

    def changed(self) -> list[str]:
        """After a run: the names of what differs now."""
        before, now = self._before or {}, self._hashes()
        changed = [name for name in {**before, **now} if before.get(name) != now.get(name)]
        changed += [name for name, value, hashed in self._parameters if self._hash(value) != hashed]
        self._parameters.clear()
        return changed
