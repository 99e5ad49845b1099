"""Turns the arguments of `seedbed.run` into those of the command: a file, and values of `--set`."""

import enum
import json
import numbers
import os
import re
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from datetime import timedelta
from pathlib import Path
from typing import Any, TypeAlias

from . import _native
from ._classes import generated_file, name_of
from ._node import Node
from ._subprocess import SeedbedError
from .policy import Policy

Scenario: TypeAlias = str | os.PathLike[str] | Mapping[str, Any]
Protocol: TypeAlias = str | type[Node]

_BARE_KEY = re.compile(r"[A-Za-z0-9_-]+")
# `--set` takes such a text without quotes.
_BARE_TEXT = re.compile(r"(?!(true|false|inf|nan)$)([A-Za-z/][\w/.:-]*|\d+[a-z]*s)")
# The values of these keys may be classes.
_CODE_KEY = re.compile(r"policy\.\w+|(class\..+\.)?protocol")
# The values of these keys are never files.
_WORDS = ("title", "question", "answer", "notes", "name", "label", "caption", "only", "candidate")


def arguments(scenario: Scenario, protocol: Protocol | Sequence[Protocol] | None, sets: Mapping[str, object] | None) -> list[str]:
    """The scenario comes last, after `--`."""
    if not isinstance(scenario, str | os.PathLike | Mapping) or str(scenario).endswith(".py"):
        raise TypeError("the first argument is a scenario: its path, its name or a dict. Pass a class as `protocol=`")
    if isinstance(protocol, Node):
        raise TypeError(f"`protocol` takes the class `{type(protocol).__name__}` itself, without `()`")
    sets = dict(sets or {})
    protocols = [] if protocol is None else [protocol] if isinstance(protocol, str | type) else list(protocol)
    if protocol is not None and not protocols:
        raise ValueError("`protocol` is an empty list")
    if isinstance(scenario, Mapping) or len(protocols) > 1 or (protocols and _sweeps_protocol(scenario)):
        file = str(_write(scenario, protocols))
        folder = Path() if isinstance(scenario, Mapping) else Path(scenario).parent
        sets |= {key: _with_paths(value, folder) for key, value in sets.items() if _CODE_KEY.fullmatch(key)}
    else:
        file = os.path.abspath(scenario) if os.path.exists(scenario) else os.fspath(scenario)
        if protocols:
            sets["protocol"] = _as_spelt_in(scenario, _located(protocols[0], Path()))
    return [*(f"--set={key}={_argument(value)}" for key, value in sets.items()), "--", file]


def _read(scenario: Scenario) -> tuple[dict[str, Any], Path]:
    """The keys of a scenario, and its path."""
    if isinstance(scenario, Mapping):
        return _nested(scenario), Path("scenario.toml")
    path = Path(scenario)
    text = None if path.exists() else _native.built_in_scenario(os.fspath(scenario))
    try:
        return tomllib.loads(path.read_text(encoding="utf-8-sig") if text is None else text), path
    except (OSError, ValueError) as error:
        raise SeedbedError(f"cannot read the scenario {path}: {error}") from None


def _is_of_protocol(axis: Mapping[str, Any]) -> bool:
    is_set_by_case = any("protocol" in case.get("set", {}) for case in axis.get("cases", []))
    return is_set_by_case or "protocol" in (axis.get("key"), axis.get("name"))


def _sweeps_protocol(scenario: Scenario) -> bool:
    try:
        return any(map(_is_of_protocol, _read(scenario)[0].get("sweep", [])))
    except (SeedbedError, AttributeError, TypeError):
        # The command says better what is wrong.
        return False


def _as_spelt_in(scenario: Scenario, protocol: str) -> str:
    """The scenario's own name for a class, if it has one. Its checks may be for the protocol of that name."""
    try:
        keys, path = _read(scenario)
    except SeedbedError:
        return protocol
    own = keys.get("protocol")
    return own if isinstance(own, str) and _located(own, path.parent) == protocol else protocol


def _nested(keys: Mapping[str, Any]) -> dict[str, Any]:
    """`{"cluster.nodes": 5}` stands for `{"cluster": {"nodes": 5}}`."""
    nested: dict[str, Any] = {}
    for key, value in keys.items():
        *tables, last = key.split(".")
        table = nested
        for name in tables:
            table[name] = dict(table.get(name, {}))
            table = table[name]
        table[last] = {**table.get(last, {}), **value} if isinstance(value, Mapping) else value
    return nested


def _write(scenario: Scenario, protocols: Sequence[Protocol]) -> Path:
    """Writes the scenario as a file, with these protocols in the place of its own."""
    keys, path = _read(scenario)
    sweep = keys.pop("sweep", [])
    axes = [_with_labels(axis) for axis in ([sweep] if isinstance(sweep, Mapping) else sweep)]
    if protocols:
        located = [it if isinstance(it, type) else _located(it, Path()) for it in protocols]
        cases = [_case(given, value) for given, value in zip(protocols, located, strict=True)]
        known = [place for place, axis in enumerate(axes) if _is_of_protocol(axis)]
        if known or len(protocols) > 1:
            place = known[0] if known else len(axes)
            name = axes[place].get("name", "protocol") if known else "protocol"
            axes[place : place + 1] = [{"name": name, "cases": cases}]
        keys["protocol"] = located[0]
    if axes:
        keys["sweep"] = axes
    return generated_file(f"{path.stem}.toml", _document(_with_paths(keys, path.parent)))


def _label(given: object) -> object:
    return given.__name__ if isinstance(given, type) else given


def _case(given: Protocol, value: Protocol, key: str = "protocol") -> dict[str, object]:
    return {"label": _label(given), "set": {key: value}}


def _with_labels(axis: Mapping[str, Any]) -> Mapping[str, Any]:
    """Charts should not show the paths of classes."""
    swept = str(axis.get("key"))
    if not _CODE_KEY.fullmatch(swept) or "values" not in axis:
        return axis
    others = {key: value for key, value in axis.items() if key not in ("key", "values")}
    values = list(axis["values"])
    cases = [_case(value, value, swept) for value in values]
    # The classes that one function makes all have the same name.
    for value, case in zip(values, cases, strict=True):
        namesakes = [other for other in values if _label(other) == _label(value)]
        if any(other != value for other in namesakes):
            case["label"] = f"{_label(value)} {namesakes.index(value) + 1}"
    return {"name": swept, **others, "cases": cases}


def _located(value: Protocol, folder: Path) -> str:
    """A class by its name. A file by its absolute path, because the generated scenario is in another folder."""
    if isinstance(value, type):
        return name_of(value)
    file, colon, cls = value.rpartition(":") if ".py:" in value else (value, "", "")
    return f"{(folder / file).resolve()}{colon}{cls}" if "." in file and os.path.isfile(folder / file) else value


def _with_paths(value: Any, folder: Path) -> Any:
    if isinstance(value, Mapping):
        return {key: _label(item) if key in _WORDS else _with_paths(item, folder) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_with_paths(item, folder) for item in value]
    if isinstance(value, os.PathLike):
        return os.path.abspath(value)
    return _located(value, folder) if isinstance(value, str | type) else value


def _document(keys: Mapping[str, Any]) -> str:
    plain, blocks = [], []
    for key, value in keys.items():
        if isinstance(value, Mapping):
            blocks += [f"\n[{_key(key)}]", *_lines(value)]
        elif isinstance(value, list) and value and all(isinstance(item, Mapping) for item in value):
            blocks += [line for table in value for line in (f"\n[[{_key(key)}]]", *_lines(table))]
        else:
            plain += _lines({key: value})
    return "\n".join([*plain, *blocks, ""])


def _lines(table: Mapping[str, Any]) -> list[str]:
    """A key whose value is None is left out."""
    return [f"{_key(key)} = {_toml(value)}" for key, value in table.items() if value is not None]


def _key(key: object) -> str:
    return str(key) if _BARE_KEY.fullmatch(str(key)) else _toml(str(key))


def _toml(value: object) -> str:
    match value:
        case enum.Enum():
            return _toml(value.value if isinstance(value.value, str) else value.name.lower())
        case bool():
            return str(value).lower()
        case numbers.Integral():
            return str(int(value))
        case numbers.Real():
            return repr(float(value))
        case str():
            # The escapes of JSON are those of TOML, which also wants one for the character DEL.
            return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")
        case timedelta():
            return f'"{value // timedelta(microseconds=1)}us"'
        case os.PathLike():
            return _toml(os.path.abspath(value))
        case type():
            return _toml(name_of(value))
        case Policy():
            raise TypeError(
                f"pass the class `{type(value).__name__}` without `()`, and its parameters as `policy.params.KIND.NAME`"
            )
        case Mapping():
            return f"{{ {', '.join(_lines(value))} }}"
        case Iterable() if not isinstance(value, bytes):
            return f"[{', '.join(map(_toml, value))}]"
    raise TypeError(f"a scenario cannot hold {value!r}")


def _argument(value: object) -> str:
    return value if isinstance(value, str) and _BARE_TEXT.fullmatch(value) else _toml(value)
