"""The values that the native module cannot encode by itself: the user's classes, and those of libraries."""

import enum
import random
import sys
import types
from collections import deque
from collections.abc import Iterable, Mapping
from typing import Any, Literal, NamedTuple

from . import _native
from ._context import Context, View
from ._dice import Dice, DiceRandom
from ._fields import Values
from ._metrics import Declaration
from ._node import Node
from ._tasks import Future

_ALLOWED = "None, bool, int, float, str, bytes, list, tuple, dict, set, dataclasses, named tuples and enums"
# A subclass of one of these is copied as the plain type.
_PLAIN_TYPES: tuple[type, ...] = (str, int, float, bytes, list, tuple, dict, set, frozenset)
# The text of such a value is all of it, and has no address.
_MODULES_OF_PRINTABLE = {"datetime", "decimal", "fractions", "ipaddress", "pathlib", "uuid"}
_WITHOUT_STATE = (Context, View, Dice, DiceRandom, Values, Declaration, _native.Distribution, type, types.ModuleType)


class Parts(NamedTuple):
    """A value, as `encode.rs` takes it."""

    # "plain": `content` stands for the value.
    # "record" and "object": `content` has the fields. Only an object has an identity.
    # "member": `content` is the name of a member of an enum.
    # "label" and "hidden": `name` stands for the value. Only a hidden value may change without its name.
    form: Literal["plain", "record", "object", "member", "label", "hidden"]
    name: str = ""
    content: object = None


def _field_names(cls: type) -> tuple[str, ...] | None:
    """Those of a dataclass or a named tuple. None for any other class."""
    if hasattr(cls, "__dataclass_fields__"):
        import dataclasses

        return tuple(field.name for field in dataclasses.fields(cls))
    return getattr(cls, "_fields", None) if issubclass(cls, tuple) else None


def attributes(value: object) -> dict[str, object]:
    """The attributes of an object, from its slots and its dict."""
    slots = (slot for cls in type(value).__mro__ if cls is not Node for slot in vars(cls).values())
    names = (slot.__name__ for slot in slots if isinstance(slot, types.MemberDescriptorType))
    return {**{name: getattr(value, name) for name in names if hasattr(value, name)}, **getattr(value, "__dict__", {})}


class Classes:
    """The dataclasses, named tuples and enums of one protocol. A message can name no other class."""

    def __init__(self, classes: Iterable[type]) -> None:
        self._by_name: dict[str, type] = {}
        self._names: dict[type, str] = {}
        self._fields: dict[type, tuple[str, ...]] = {}
        for cls in classes:
            self._register(cls)
        # A real node knows only the classes that an import shows.
        self._sendable = frozenset(self._names)

    def _register(self, cls: type) -> None:
        fields = _field_names(cls)
        if cls in self._names or (fields is None and not issubclass(cls, enum.Enum)):
            return
        name = f"{cls.__module__}.{cls.__qualname__}" if cls.__name__ in self._by_name else cls.__name__
        self._by_name[name], self._names[cls] = cls, name
        if fields is not None:
            self._fields[cls] = fields

    def take_apart(self, value: Any, is_state: bool) -> Parts:
        """A state may hold any value. For a message, this raises a `TypeError` that completes the path of the value."""
        cls = type(value)
        if cls not in self._names and not isinstance(value, Values):
            self._register(cls)
        if not is_state and cls in self._names and cls not in self._sendable:
            raise TypeError(
                f"has the type `{cls.__qualname__}`, which other nodes do not know: define or import it at the top of a file"
            )
        if cls in self._fields and not (is_state and isinstance(value, Node)):
            fields = {name: getattr(value, name) for name in self._fields[cls]}
            return Parts("record", self._names[cls], {**fields, **getattr(value, "__dict__", {})} if is_state else fields)
        if isinstance(value, enum.Enum):
            return Parts("member", self._names[cls], value.name or "")
        for plain in _PLAIN_TYPES:
            if isinstance(value, plain):
                return _as_plain(value, plain, is_state)
        numpy = sys.modules.get("numpy")
        if numpy is not None and isinstance(value, numpy.number | numpy.bool_) and type(value.item()) in (bool, int, float):
            return Parts("plain", content=value.item())
        if is_state:
            return _part_of_state(value)
        raise TypeError(f"has the type `{cls.__qualname__}`, which cannot be sent or stored: use {_ALLOWED}")

    def build(self, name: str, fields: Mapping[str, object]) -> object:
        """Makes an object without calling any of its methods."""
        cls = self._class(name)
        names = self._fields.get(cls)
        if names is None or fields.keys() - names:
            raise ValueError(f"`{name}` has other fields than {', '.join(fields)}")
        values = [fields[field] if field in fields else _default(cls, field) for field in names]
        if issubclass(cls, tuple):
            return tuple.__new__(cls, values)
        built: object = object.__new__(cls)
        for field, value in zip(names, values, strict=True):
            object.__setattr__(built, field, value)
        return built

    def member(self, name: str, member: str) -> object:
        """The member of an enum. That of a `Flag` may have several names, or none."""
        cls = self._class(name)
        if issubclass(cls, enum.Flag):
            flags = cls(0)
            for flag in filter(None, member.split("|")):
                flags |= cls[flag]
            return flags
        if not issubclass(cls, enum.Enum):
            raise ValueError(f"`{name}` is no enum")
        return cls[member]

    def _class(self, name: str) -> type:
        if name not in self._by_name:
            raise ValueError(f"the protocol has no dataclass, named tuple or enum `{name}`")
        return self._by_name[name]


def _as_plain(value: Any, plain: type, is_state: bool) -> Parts:
    """The attributes that a subclass adds are part of a state."""
    content = str.__str__(value) if plain is str else plain(value)
    own = attributes(value) if is_state and type(value).__module__ not in ("builtins", "collections") else {}
    return Parts("object", type(value).__name__, {"(content)": content, **own}) if own else Parts("plain", content=content)


def _default(cls: type, name: str) -> object:
    """A record from an earlier version of a class lacks its new fields."""
    import dataclasses

    field = getattr(cls, "__dataclass_fields__", {}).get(name)
    default = getattr(cls, "_field_defaults", {}).get(name, dataclasses.MISSING) if field is None else field.default
    if field is not None and field.default_factory is not dataclasses.MISSING:
        return field.default_factory()
    if default is dataclasses.MISSING:
        raise ValueError(f"`{cls.__name__}` needs the field `{name}`")
    return default


def _part_of_state(value: Any) -> Parts:
    cls = type(value)
    name, package = cls.__name__, cls.__module__.split(".")[0]
    if isinstance(value, _WITHOUT_STATE) or package == "logging":
        return Parts("label", f"({getattr(value, '__name__', name)})")
    if isinstance(value, types.FunctionType):
        has_data = value.__closure__ or value.__defaults__ or value.__kwdefaults__
        return Parts("hidden" if has_data else "label", f"({value.__name__})")
    if isinstance(value, types.BuiltinFunctionType):
        is_method = not isinstance(value.__self__, types.ModuleType | type | None)
        return Parts("hidden" if is_method else "label", f"({value.__name__})")
    if isinstance(value, types.MethodType):
        return Parts("record", "method", {"name": value.__name__, "of": value.__self__})
    if isinstance(value, Future):
        return Parts("hidden", f"({name}, {'done' if value.done() else 'pending'})")
    if isinstance(value, random.Random) and not isinstance(value, random.SystemRandom):
        return Parts("label", f"(Random {hash(value.getstate()[1]):x})")
    if package == "numpy" and name in ("Generator", "RandomState"):
        return Parts("plain", content=value.bit_generator.state if name == "Generator" else value.get_state(legacy=False))
    if isinstance(value, deque):
        return _as_plain(value, list, is_state=True)
    if isinstance(value, bytearray):
        return Parts("plain", content=bytes(value))
    if package in ("array", "numpy") and hasattr(value, "tolist") and type(value.tolist()) is not cls:
        return Parts("plain", content=value.tolist())
    if package in _MODULES_OF_PRINTABLE or isinstance(value, range | complex) or (package, name) == ("itertools", "count"):
        return Parts("label", str(value))
    # The attributes of other objects of the standard library, such as locks and files, may hold addresses.
    is_data = package not in sys.stdlib_module_names or package in ("collections", "queue") or cls is types.SimpleNamespace
    if is_data and (hasattr(value, "__dict__") or hasattr(cls, "__slots__")):
        return Parts("object", name, attributes(value))
    return Parts("hidden", f"({name})")
