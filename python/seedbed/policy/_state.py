"""The state of a policy as bytes, for the snapshots of hubs and for copies of a world.

A copy must have the same future as its original. So unlike a message, a state keeps shared references, cycles, instances of any
class, and closures. Equal states have equal bytes, because hubs compare them.

The bytes are JSON: a flat table of objects that refer to each other by position, so a long linked list needs no recursion. They
never leave their process, and unlike a pickle they import nothing: they can name only the code that a saved state has held.
"""

import copyreg
import enum
import itertools
import json
import sys
import zlib
from collections import ChainMap, Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterable, Mapping
from types import BuiltinFunctionType, CellType, CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from .._shared import is_of_library
from .._values import attributes
from ._sets import CopiedSet, in_fixed_order

BYTES_MAX = 64 << 20

_SCALARS = frozenset([type(None), bool, float, str])
# Python refuses to write a long number, such as a Bloom filter, with decimal digits.
_DECIMAL_BITS_MAX = 256
# Subclasses come before their bases.
_CONTAINERS: tuple[type, ...] = (OrderedDict, defaultdict, Counter, dict, list, deque, set)
# The version of `__reduce_ex__` that `copy.deepcopy` asks for.
_REDUCE_VERSION = 4


class Names:
    """What copies share with their original: code, and the constants of its modules."""

    def __init__(self) -> None:
        self.values: ChainMap[str, Any] = ChainMap()
        self.by_identity: dict[int, str] = {}
        # An identity is unique only while its object lives.
        self._kept: list[object] = []

    def renew(self, constants: Iterable[tuple[str, object]]) -> None:
        """After each import. The states that a hunt has saved before it can still name the old code."""
        self.values = ChainMap({}, dict(self.values))
        self.by_identity.clear()
        self._kept.clear()
        for number, (name, value) in enumerate(constants):
            self.add(f"{name} {number}", value)

    def add(self, name: str, value: object) -> str:
        """A `namedtuple` that each instance defines for itself has one name, under which copies get the first."""
        if id(value) not in self.by_identity:
            self._kept.append(value)
            self.values.maps[0].setdefault(name, value)
            self.by_identity[id(value)] = name
        return self.by_identity[id(value)]


def save(policy: object, names: Names, shared: Mapping[str, object]) -> bytes:
    """`shared` has further values that are not state, such as the parameters.

    Raises:
        TypeError: An attribute holds something that cannot be copied.
    """
    state = json.dumps(_Writer(names, shared).table_of(policy), separators=(",", ":"), check_circular=False).encode()
    if len(state) > BYTES_MAX:
        raise ValueError(f"the state of `{type(policy).__name__}` takes more than {BYTES_MAX >> 20} MiB")
    return state


def restore(state: bytes, names: Names, shared: Mapping[str, object]) -> Any:
    """The inverse of `save`."""
    return _Reader(json.loads(state), names, shared).whole(["object", 0])


class _Entry(NamedTuple):
    """An object of the table. `make(*arguments)` gives it empty, and the other fields fill it."""

    make: Any
    arguments: Any = ()
    # For `__setstate__`.
    state: Any = None
    fields: Any = None
    items: Any = ()
    # If there are keys, the items are their values.
    keys: Any = ()


def _empty(base: Any, cls: type, length_max: int | None) -> object:
    container = base.__new__(cls)
    if base is deque:
        deque.__init__(container, (), length_max)
    return container


def _function(code: CodeType, module: dict[str, Any], closure: tuple[CellType, ...] | None) -> FunctionType:
    return FunctionType(code, module, closure=closure)


def _count(arguments: str) -> object:
    return itertools.count(*json.loads(f"[{arguments}]"))


def _container_base(cls: type) -> Any:
    """The standard container from which a class derives, unless it has its own way to be copied."""
    base = next((base for base in _CONTAINERS if issubclass(cls, base)), None)
    return base if base is not None and cls.__reduce__ is base.__reduce__ else None


def is_local_class(value: object) -> bool:
    """Whether a function of the user's has made this class, so that others may have the same name."""
    return isinstance(value, type) and "<locals>" in value.__qualname__ and not is_of_library(value)


def _name_of_code(value: Any) -> str | None:
    """None for anything but code that copies can share."""
    if isinstance(value, ModuleType):
        return value.__name__
    if isinstance(value, CodeType):
        # Only their columns tell the lambdas of one line apart.
        constants = [it for it in value.co_consts if type(it) in _SCALARS or type(it) is int]
        details = repr((list(value.co_positions()), value.co_names, constants)).encode()
        return f"{value.co_qualname} {zlib.crc32(details + value.co_code)}"
    if isinstance(value, enum.Enum):
        return f"{_name_of_code(type(value))}.{value.name or value.value}"
    if isinstance(value, type):
        return f"{value.__module__}.{value.__qualname__}{getattr(value, '_fields', '')}"
    if type(value).__name__ in ("ufunc", "_ArrayFunctionDispatcher", "cython_function_or_method"):
        return f"{getattr(value, '__module__', 'numpy')}.{value.__name__}"
    is_named = isinstance(value, FunctionType) and "<" not in value.__code__.co_qualname
    if is_named or (isinstance(value, BuiltinFunctionType) and isinstance(value.__self__, ModuleType | None)):
        return f"{value.__module__}.{value.__qualname__}"
    return None


def _is_immutable(cls: type) -> bool:
    """Whether the identity of such a value means nothing. It may differ between equal states, as that of a `dtype` does."""
    package = cls.__module__.partition(".")[0]
    hashes: Any = cls.__hash__
    return hashes not in (None, object.__hash__) and (package == "numpy" or package in sys.stdlib_module_names)


class _Found(NamedTuple):
    value: Any
    # The attribute of the policy through which it was reached first.
    attribute: str


class _Writer:
    def __init__(self, names: Names, shared: Mapping[str, object]) -> None:
        self._names = names
        self._references: dict[int, object] = {id(value): ["shared", name] for name, value in shared.items()}
        self._found: list[_Found] = []
        self._attribute = ""
        self._arrays_by_base: dict[int, list[Any]] = {}

    def table_of(self, policy: object) -> list[_Entry]:
        self._value(policy)
        table = []
        try:
            # The list grows meanwhile.
            for found in self._found:
                self._attribute = found.attribute
                table.append(self._written(self._entry(found.value), is_policy=found.value is policy))
        except (TypeError, RecursionError) as error:
            raise TypeError(f"`self.{self._attribute}` of `{type(policy).__name__}` cannot be copied: {error}") from None
        return table

    def _written(self, entry: _Entry, is_policy: bool) -> _Entry:
        fields = {}
        for name, value in (entry.fields or {}).items():
            if is_policy:
                self._attribute = name
            fields[name] = self._value(value)
        return _Entry(
            make=self._value(entry.make),
            arguments=self._values(entry.arguments),
            state=self._value(entry.state),
            fields=fields,
            items=self._values(entry.items),
            keys=self._values(entry.keys),
        )

    def _values(self, values: Iterable[object]) -> list[object]:
        return [value if type(value) in _SCALARS else self._value(value) for value in values]

    def _value(self, value: Any) -> object:
        cls = type(value)
        if cls in _SCALARS:
            return value
        if cls is int:
            return value if value.bit_length() <= _DECIMAL_BITS_MAX else ["int", hex(value)]
        if cls is tuple:
            return ["tuple", self._values(value)]
        if cls is bytes:
            return ["bytes", value.hex()]
        if cls is frozenset:
            return ["frozenset", self._values(in_fixed_order(value))]
        if isinstance(value, tuple) and hasattr(cls, "_fields") and not getattr(value, "__dict__", None):
            return ["record", self._value(cls), self._values(value)]
        if id(value) in self._references:
            return self._references[id(value)]
        if is_local_class(value) and id(value) not in self._names.by_identity:
            # Copies would share it, with all that it has taken from the first instance and its parameters.
            raise TypeError(f"the class `{value.__name__}` is defined in a function. Move it to the top level")
        if name := self._names.by_identity.get(id(value)) or _name_of_code(value):
            reference: object = ["named", self._names.add(name, value)]
        else:
            reference = ["object", len(self._found)]
            self._found.append(_Found(value, self._attribute))
        if name or not _is_immutable(cls):
            self._references[id(value)] = reference
        return reference

    def _entry(self, value: Any) -> _Entry:
        cls = type(value)
        if cls is list:
            return _Entry(list, items=value)
        if cls is dict:
            return _Entry(dict, items=value.values(), keys=value)
        if cls in (set, CopiedSet):
            return _Entry(CopiedSet, items=in_fixed_order(set.__iter__(value)))
        if (base := _container_base(cls)) is not None:
            # The attributes of a `defaultdict` include its function.
            empty = _Entry(_empty, (base, cls, getattr(value, "maxlen", None)), fields=attributes(value))
            if isinstance(value, dict):
                return empty._replace(items=base.values(value), keys=base.keys(value))
            return empty._replace(items=in_fixed_order(value) if base is set else base.__iter__(value))
        if cls is FunctionType:
            self._names.add(f"globals of {value.__module__}", value.__globals__)
            fields = {"__defaults__": value.__defaults__, "__kwdefaults__": value.__kwdefaults__, **vars(value)}
            return _Entry(_function, (value.__code__, value.__globals__, value.__closure__), fields=fields)
        if cls is CellType:
            return _Entry(CellType, fields={"cell_contents": value.cell_contents} if value != CellType() else None)
        if cls is itertools.count:
            # From Python 3.14 on, only its text has its state.
            return _Entry(_count, (repr(value).removeprefix("count(").removesuffix(")"),))
        if "numpy" in sys.modules and isinstance(value, sys.modules["numpy"].ndarray):
            self._refuse_overlap(value)
        return self._reduced(value)

    def _refuse_overlap(self, array: Any) -> None:
        """The copies of two views would no longer see each other's changes."""
        numpy = sys.modules["numpy"]
        others = self._arrays_by_base.setdefault(id(array.base if isinstance(array.base, numpy.ndarray) else array), [])
        if any(numpy.shares_memory(array, other) for other in others):
            raise TypeError("it shares its memory with another array. Keep an index, or a `.copy()`")
        others.append(array)

    def _reduced(self, value: Any) -> _Entry:
        """Takes any other object apart as `copy.deepcopy` does."""
        if type(value).__module__ in ("queue", "_queue"):
            raise TypeError(f"it holds a `{type(value).__name__}`, which is for threads. Use a `deque`, or a list with `heapq`")
        registered = copyreg.dispatch_table.get(type(value))
        try:
            reduced: Any = registered(value) if registered else value.__reduce_ex__(_REDUCE_VERSION)
        except TypeError:
            raise TypeError(f"it holds a `{type(value).__name__}`. Keep plain data, such as a list and a position") from None
        if isinstance(reduced, str):
            raise TypeError(f"it holds `{reduced}`, which belongs to its module. Use it from there")
        make, arguments, state, items, pairs = (*reduced, None, None, None)[:5]
        content = dict(pairs or ())
        entry = _Entry(make, arguments, items=items or content.values(), keys=content)
        if hasattr(value, "__setstate__"):
            return entry._replace(state=state)
        in_dict, in_slots = state if isinstance(state, tuple) else (state, None)
        return entry._replace(fields={**(in_dict or {}), **(in_slots or {})})


class _Reader:
    def __init__(self, table: list[list[Any]], names: Names, shared: Mapping[str, object]) -> None:
        self._names = names
        self._shared = shared
        self._unfilled = {position: _Entry(*entry) for position, entry in enumerate(table)}
        self._objects: dict[int, Any] = {}
        self._due: list[int] = []

    def whole(self, written: Any) -> Any:
        """A value whose objects are filled, as a constructor or a hash function needs it."""
        if type(written) is not list:
            return written
        outer = self._due
        self._due = []
        value = self._value(written)
        while self._due:
            position = self._due.pop()
            if position in self._unfilled:
                self._fill(self._objects[position], self._unfilled.pop(position))
        self._due = outer
        return value

    def _values(self, written: list[Any]) -> list[Any]:
        return [self._value(item) if type(item) is list else item for item in written]

    def _value(self, written: Any) -> Any:
        match written:
            case ["object", position]:
                if position not in self._objects:
                    entry = self._unfilled[position]
                    self._objects[position] = self.whole(entry.make)(*map(self.whole, entry.arguments))
                self._due.append(position)
                return self._objects[position]
            case ["named", name]:
                return self._names.values[name]
            case ["tuple", items]:
                return tuple(self._values(items))
            case ["record", cls, items]:
                return tuple.__new__(self._value(cls), self._values(items))
            case ["frozenset", items]:
                return frozenset(map(self.whole, items))
            case ["int", digits]:
                return int(digits, 16)
            case ["bytes", digits]:
                return bytes.fromhex(digits)
            case ["shared", name]:
                return self._shared[name]
        return written

    def _fill(self, value: Any, entry: _Entry) -> None:
        if entry.state is not None:
            value.__setstate__(self.whole(entry.state))
        for name, written in entry.fields.items():
            object.__setattr__(value, name, self._value(written))
        if not entry.items:
            return
        # The methods of a subclass may do more than store.
        base: Any = _container_base(type(value)) or type(value)
        if entry.keys:
            for key, item in zip(entry.keys, self._values(entry.items), strict=True):
                base.__setitem__(value, self.whole(key), item)
        elif base is set:
            set.update(value, map(self.whole, entry.items))
        else:
            base.extend(value, self._values(entry.items))
