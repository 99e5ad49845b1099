"""The types of the standard library and of NumPy that messages can hold.

Each travels as a name from a fixed table, with fields that are plain values. Real nodes store both, so neither may change. The
fields may come from the network: a builder never imports or calls anything that they name.
"""

# An array arrives as a writable copy in C order, with its dtype and shape. Its bytes count for bandwidths, and logs show its
# first eight numbers. An array of `object` may hold any value that a message can. A single `timedelta64` in years, in months,
# or in a unit below microseconds arrives as a Python number.

import sys
from collections import Counter, deque
from collections.abc import Callable, Mapping
from functools import partial
from importlib import import_module
from operator import index
from typing import Any, NamedTuple


class Record(NamedTuple):
    """A value that `BUILDERS[name](**fields)` makes again."""

    name: str
    fields: dict[str, object]


def take_apart(value: Any) -> Record | None:
    """Returns None for a value of any other type. That includes subclasses, which would not arrive as they were sent."""
    cls = type(value)
    # Some classes move between the private modules of their package from one version of Python to the next.
    package = cls.__module__.partition(".")[0]
    if getattr(sys.modules.get(package), cls.__name__, None) is not cls:
        return None
    is_scalar = package == "numpy" and isinstance(value, sys.modules[package].generic)
    name = "numpy.generic" if is_scalar else f"{package}.{cls.__name__}"
    return Record(name, _CODECS[name].fields(value)) if name in _CODECS else None


class _Codec(NamedTuple):
    fields: Callable[[Any], dict[str, object]]
    # It gets the class, and the fields as keywords.
    build: Callable[..., object] = lambda cls, **fields: cls(**fields)


def _attributes(*names: str) -> Callable[[Any], dict[str, object]]:
    return lambda value: {name: getattr(value, name) for name in names}


# The functions with which a `defaultdict` can be sent.
_FACTORIES: dict[str, Any] = {cls.__name__: cls for cls in (bool, int, float, str, bytes, list, tuple, dict, set, Counter, deque)}


def _fields_of_defaultdict(value: Any) -> dict[str, object]:
    if value.default_factory not in _FACTORIES.values():
        raise TypeError(
            "is a `defaultdict` whose function cannot be sent: use a type such as `int` or `list`, or send `dict(...)`"
        )
    return {"items": dict(value), "default": value.default_factory.__name__}


def _fields_of_moment(value: Any) -> dict[str, object]:
    return {"text": value.replace(tzinfo=None).isoformat(), "tzinfo": value.tzinfo, "fold": value.fold}


def _build_moment(cls: Any, text: str, tzinfo: object = None, fold: int = 0) -> object:
    moment = cls.fromisoformat(text)
    # In a command that a person has written, the text may have an offset.
    return moment.replace(tzinfo=tzinfo or moment.tzinfo, fold=fold)


def _fields_of_timezone(zone: Any) -> dict[str, object]:
    offset = zone.utcoffset(None)
    has_name = zone.tzname(None) != type(zone)(offset).tzname(None)
    return {"offset": offset, "name": zone.tzname(None)} if has_name else {"offset": offset}


def _fields_of_zone_info(zone: Any) -> dict[str, object]:
    if zone.key is None:
        raise TypeError('is a `ZoneInfo` from a file, which cannot be sent: use one with a key, such as "Europe/Paris"')
    return {"key": zone.key}


def _fields_of_ndarray(value: Any) -> dict[str, object]:
    import numpy

    array = numpy.asarray(value)
    if array.dtype.kind == "O":
        return {"dtype": "object", "shape": array.shape, "data": list(array.flat)}
    _check_dtype(array.dtype)
    if array.dtype.names is None:
        return {"dtype": array.dtype.str, "shape": array.shape, "data": array.tobytes()}
    # The gaps between fields hold whatever was in memory, and equal values must have equal bytes.
    data = bytearray(array.nbytes)
    _copy_fields(array, numpy.frombuffer(data, array.dtype).reshape(array.shape))
    return {"dtype": array.dtype.descr, "shape": array.shape, "data": bytes(data)}


def _check_dtype(dtype: Any) -> None:
    for name in dtype.names or ():
        _check_dtype(dtype[name].base)
    # A long double has unused bytes, and another format on each processor. NumPy cannot read the types of other packages back.
    is_portable = dtype.char not in "gG" and dtype.type.__module__ == "numpy"
    if dtype.hasobject or not is_portable:
        raise TypeError(f"has the dtype `{dtype}`, which cannot be sent or stored: convert it with `astype` or `tolist`")


def _copy_fields(source: Any, target: Any) -> None:
    if source.dtype.names is None:
        target[...] = source
    for name in source.dtype.names or ():
        _copy_fields(source[name], target[name])


def _build_ndarray(cls: type, dtype: Any, shape: tuple[int, ...], data: Any) -> Any:
    import numpy

    if dtype == "object":
        return numpy.fromiter(_listed(data), object, len(data)).reshape(shape)
    # `frombuffer` refuses any dtype that would take the bytes for pointers.
    return numpy.frombuffer(data, numpy.lib.format.descr_to_dtype(dtype)).reshape(shape).copy()


def _listed(items: object) -> list[Any]:
    """Refuses other iterables, because a few bytes can describe a `range` that fills the memory."""
    if not isinstance(items, list):
        raise ValueError(f"expected a list of items, and got a {type(items).__name__}")
    return items


_AS_TEXT = _Codec(lambda value: {"text": str(value)}, lambda cls, text: cls(str(text)))
_AS_DICT = _Codec(lambda value: {"items": dict(value)}, lambda cls, items: cls(dict(items)))
_AS_BOUNDS = _Codec(_attributes("start", "stop", "step"), lambda cls, start, stop, step: cls(start, stop, step))

_CODECS: dict[str, _Codec] = {
    "array.array": _Codec(
        lambda value: {"typecode": value.typecode, "items": value.tolist()},
        lambda cls, typecode, items: cls(typecode, _listed(items)),
    ),
    "builtins.bytearray": _Codec(lambda value: {"data": bytes(value)}, lambda cls, data: cls(memoryview(data))),
    "builtins.complex": _Codec(_attributes("real", "imag")),
    "builtins.range": _AS_BOUNDS,
    "builtins.slice": _AS_BOUNDS,
    "collections.ChainMap": _Codec(_attributes("maps"), lambda cls, maps: cls(*_listed(maps))),
    "collections.Counter": _AS_DICT,
    "collections.OrderedDict": _AS_DICT,
    "collections.defaultdict": _Codec(_fields_of_defaultdict, lambda cls, items, default: cls(_FACTORIES[default], items)),
    "collections.deque": _Codec(
        lambda value: {"items": list(value), "maxlen": value.maxlen}, lambda cls, items, maxlen: cls(_listed(items), maxlen)
    ),
    "datetime.date": _Codec(_AS_TEXT.fields, lambda cls, text: cls.fromisoformat(text)),
    "datetime.datetime": _Codec(_fields_of_moment, _build_moment),
    "datetime.time": _Codec(_fields_of_moment, _build_moment),
    "datetime.timedelta": _Codec(_attributes("days", "seconds", "microseconds")),
    "datetime.timezone": _Codec(_fields_of_timezone),
    "decimal.Decimal": _AS_TEXT,
    "fractions.Fraction": _Codec(
        _attributes("numerator", "denominator"), lambda cls, numerator, denominator: cls(index(numerator), index(denominator))
    ),
    **{f"ipaddress.IPv{version}{kind}": _AS_TEXT for version in (4, 6) for kind in ("Address", "Interface", "Network")},
    "numpy.generic": _Codec(_fields_of_ndarray, lambda cls, **fields: _build_ndarray(cls, **fields)[()]),
    "numpy.ndarray": _Codec(_fields_of_ndarray, _build_ndarray),
    **{f"pathlib.{kind}Path": _AS_TEXT for kind in ("Posix", "PurePosix", "PureWindows", "Windows")},
    "types.SimpleNamespace": _Codec(lambda value: {"items": vars(value)}, lambda cls, items: cls(**items)),
    "uuid.UUID": _AS_TEXT,
    "zoneinfo.ZoneInfo": _Codec(_fields_of_zone_info),
}


def _build(name: str, /, **fields: object) -> object:
    # A protocol pays only for the imports of the types that it uses.
    package, _, cls = name.partition(".")
    return _CODECS[name].build(getattr(sys.modules.get(package) or import_module(package), cls), **fields)


BUILDERS: Mapping[str, Callable[..., object]] = {name: partial(_build, name) for name in _CODECS}
