"""Reads `class Params` and `class Load`: the type and the default of each field, and the object that nodes get."""

import enum
import types
import typing
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import Annotated, Any, ClassVar, Final, Literal, NamedTuple, NewType, NoReturn, Self, Union

from ._errors import LoadError
from ._params import MARK

_PLAIN_TYPES: dict[object, str] = {bool: "bool", int: "int", float: "float", str: "str", Any: "any", object: "any"}
_EXPECTED = "bool, int, float, str, a Literal or an Enum, a list or a dict of these, or a type such as seedbed.Duration"
_REQUIRED = object()

Annotations = Callable[[type], Mapping[str, object]]


class FieldType(NamedTuple):
    """The type of a field."""

    # As `Type` in `params.rs` reads it.
    declared: object
    # Makes the node's value of what the native module has read.
    convert: Callable[[Any], object] = lambda value: value


class Field(NamedTuple):
    """One key of a table."""

    name: str
    about: str
    type: FieldType
    default: object

    def declared(self) -> dict[str, object]:
        """As `Field` in `params.rs` reads it."""
        is_required = self.default is _REQUIRED
        default = None if is_required else _written(self.default, self.type.declared)
        return {
            "name": self.name,
            "about": self.about,
            "type": self.type.declared,
            "is_required": is_required,
            "default": default,
        }


def _unwrapped(annotation: Any) -> Any:
    """The type behind `NewType`, `Final`, `ClassVar` and the statement `type`. None for a bare `Final`."""
    origin = typing.get_origin(annotation) or annotation
    arguments = typing.get_args(annotation)
    if isinstance(annotation, NewType):
        return _unwrapped(annotation.__supertype__)
    if origin is Final or origin is ClassVar:
        return _unwrapped(arguments[0]) if arguments else None
    # Python 3.11 has this class only in `typing_extensions`.
    if type(origin).__name__ == "TypeAliasType":
        return _unwrapped(origin.__value__[arguments] if arguments else origin.__value__)
    return annotation


def _field_type(annotation: object) -> FieldType:
    annotation = _unwrapped(annotation)
    origin, arguments = typing.get_origin(annotation) or annotation, typing.get_args(annotation)
    if origin is Annotated:
        marks = [note for note in arguments[1:] if isinstance(note, str) and note.startswith(MARK)]
        return FieldType(marks[0].removeprefix(MARK)) if marks else _field_type(arguments[0])
    if origin in (Union, types.UnionType):
        others = [argument for argument in arguments if argument is not types.NoneType]
        return _field_type(others[0]) if len(others) == 1 else FieldType("any")
    if origin is Literal and all(isinstance(argument, str) for argument in arguments):
        return FieldType({"choice": list(arguments)})
    if isinstance(origin, type) and issubclass(origin, enum.Enum):
        members = {_written(member, None): member for member in origin}
        return FieldType({"choice": list(members)}, members.__getitem__)
    if origin is timedelta:
        return FieldType("duration", lambda seconds: timedelta(seconds=seconds))
    if origin in (list, tuple, Sequence):
        item = _field_type(arguments[0] if len(set(arguments) - {...}) == 1 else Any)
        return FieldType({"list": item.declared}, lambda items: (tuple if origin is tuple else list)(map(item.convert, items)))
    if origin in (dict, Mapping) and arguments[:1] in ((), (str,)):
        item = _field_type(arguments[1] if arguments else Any)
        return FieldType({"dict": item.declared}, lambda table: {key: item.convert(value) for key, value in table.items()})
    if origin in _PLAIN_TYPES:
        return FieldType(_PLAIN_TYPES[origin])
    raise TypeError(annotation)


def _written(default: object, declared: object) -> object:
    """A default as a scenario would write it."""
    inner = next(iter(declared.values())) if isinstance(declared, dict) else None
    match default:
        case enum.Enum():
            return default.value if isinstance(default.value, str) else default.name.lower()
        case timedelta():
            return f"{default // timedelta(microseconds=1)}us"
        case int() | float() if declared in ("duration", "random_duration"):
            return f"{round(default * 1e9)}ns"
        case list() | tuple():
            return [_written(item, inner) for item in default]
        case dict():
            return {key: _written(value, inner) for key, value in default.items()}
    return default


def _default(declaring: type, name: str) -> object:
    # A dataclass keeps a default that is a list or a dict as a function.
    factory = getattr(getattr(declaring, "__dataclass_fields__", {}).get(name), "default_factory", None)
    return factory() if callable(factory) else getattr(declaring, name, _REQUIRED)


class Fields:
    """The fields of a class and of those of the same name in the bases of a node."""

    def __init__(self, name: str, classes: Sequence[type], annotations_of: Annotations) -> None:
        self._class = type(name, (Values, *classes), {})
        self.all: dict[str, Field] = {}
        for declaring in reversed(self._class.__mro__[2:-1]):
            annotations = annotations_of(declaring)
            for key in {**annotations, **vars(declaring)}:
                default = _default(declaring, key)
                if not key.startswith("_") and not hasattr(default, "__get__") and not isinstance(default, type):
                    self.all[key] = self._field(key, annotations.get(key), default)
        self.validates = hasattr(self._class, "validate") and "validate" not in self.all

    def _field(self, name: str, annotation: object, default: object) -> Field:
        if annotation is None and name in self.all:
            return self.all[name]._replace(default=default)
        annotation = _unwrapped(annotation) or (Any if default is None else type(default))
        notes = typing.get_args(annotation)[1:] if typing.get_origin(annotation) is Annotated else ()
        about = " ".join(note for note in notes if isinstance(note, str) and not note.startswith(MARK))
        try:
            field_type = _field_type(annotation)
        except (TypeError, RecursionError):
            raise LoadError(f"a scenario cannot write the type of `{self._class.__name__}.{name}`\nuse {_EXPECTED}") from None
        is_optional = types.NoneType in typing.get_args(annotation)
        return Field(name, about, field_type, None if default is _REQUIRED and is_optional else default)

    def declared(self) -> list[dict[str, object]]:
        """For the native module."""
        return [field.declared() for field in self.all.values()]

    def written(self, given: Mapping[str, object]) -> dict[str, object]:
        """Values from Python code as a scenario would write them."""
        return {name: _written(it, self.all[name].type.declared if name in self.all else None) for name, it in given.items()}

    def values(self, read: Mapping[str, object]) -> Any:
        """The object that nodes get for what the native module has read."""
        values: object = object.__new__(self._class)
        vars(values).update({name: None if value is None else self.all[name].type.convert(value) for name, value in read.items()})
        return values


class Values:
    """Parameters with their values. All nodes share them, so nobody may set one."""

    def __setattr__(self, name: str, value: object) -> NoReturn:
        raise AttributeError(f"all nodes share their parameters, so `{name}` cannot be set: copy it to an attribute of `self`")

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        return self

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(f'{name}={value!r}' for name, value in vars(self).items())})"
