"""A class with its code, as the native module uses it."""

import copy
import sys
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping
from pathlib import Path
from types import ModuleType
from typing import Any, TypeVar, get_type_hints

from . import _elections, _failures, _generators, _native, _user_imports
from ._code import Code
from ._context import View
from ._crdt import Origin, Update
from ._crdt_calls import Calls, agree
from ._data import DataFiles
from ._describe import Description, declarations_of, role_name
from ._errors import LoadError
from ._metrics import Counter, Number, verdict
from ._node import Node, Turn
from ._paths import shown_path
from ._rules import Referee, StepRule
from ._shared import Namespaces, SharedState
from ._sync_protocol import Change, ReportedUpdate
from ._values import Classes, attributes

T = TypeVar("T")

# The status of a real node shows this many attributes, with this many characters each.
_FACTS_MAX = 8
_FACT_LENGTH_MAX = 40


def find_class(module: Mapping[str, object], name: str, file: str, base: type[T]) -> type[T]:
    """The subclass of `base` with this name among the globals of a module."""
    first, *inner = name.split(".")
    found = module.get(first)
    for part in inner:
        found = getattr(found, part, None)
    if isinstance(found, type) and issubclass(found, base):
        return found
    if found is not None:
        raise LoadError(f"`{name}` is not a subclass of `{base.__module__.rpartition('.')[0]}.{base.__name__}`")
    others = [key for key, value in module.items() if isinstance(value, type) and issubclass(value, base) and value is not base]
    raise LoadError(f"{file} has no class `{name}`" + (f"\nit has {', '.join(others)}" if others else ""))


def annotations_of(cls: type) -> Mapping[str, object]:
    try:
        hints = get_type_hints(cls, include_extras=True)
    except Exception as error:
        raise LoadError(f"cannot read the types of `{cls.__qualname__}`: {error}") from None
    return {name: hints[name] for name in cls.__annotations__}


class ImportedCode(ABC):
    """The code of a protocol or a policy, with the guards that keep its runs independent of each other."""

    ADVICE_ON_STATE = "keep state in attributes of `self` that `__init__` or `on_start` sets"

    def __init__(self, code: Code, class_name: str, folder: Path) -> None:
        self._code, self._class_name = code, class_name
        self._data = DataFiles(folder, code.links)
        before = set(sys.modules)
        self._import()
        self.imported = [module for name, module in sys.modules.items() if name not in before]
        """All modules that its first import has brought into this process."""

    def _import(self) -> None:
        file = shown_path(self._code.files[self._code.main].path)
        self._data.activate()
        _generators.begin_import()
        try:
            self._modules: dict[str, ModuleType] = self._code.execute()
        except BaseException as error:
            raise LoadError(f"cannot import {file}: {_failures.headline(error)}\n{_failures.frames(error)}") from None
        generators = _generators.end_import(file)
        self._namespaces = Namespaces(self._modules)
        self._describe(vars(self._modules[self._code.main]), file)
        self._shared = SharedState(self._namespaces, generators)
        # The parameters that the present run has used.
        self.values: dict[object, Any] = {}

    @abstractmethod
    def _describe(self, module: Mapping[str, object], file: str) -> None:
        """Finds the class among the globals of its module, after each import."""

    def activate(self) -> None:
        """Lets imports find its modules."""
        self._code.activate(self._modules)

    def begin_run(self, seed: int) -> None:
        self.activate()
        self._data.begin_run()
        _generators.begin_run(seed)
        self._shared.begin()

    def end_run(self) -> None:
        """A run that has changed something outside its nodes is invalid. This also takes the change back."""
        _user_imports.observe_loaded_modules(self._data)
        self._data.end_run()
        self.values.clear()
        self._modules = self._code.imported()
        changed = self._shared.changed()
        if changed:
            _native.invalidate(self._invalidity(changed))
        drawn_from = self._shared.seeded_generators_used()
        for place in drawn_from:
            _generators.warn_of_fixed_seed(place)
        if changed or drawn_from:
            self._import()

    def change_of_shared_state(self) -> str | None:
        """Why runs are invalid, if they have changed something outside their nodes since the first call."""
        self._shared.take_snapshot()
        changed = self._shared.changed()
        return self._invalidity(changed) if changed else None

    def _invalidity(self, changed: list[str]) -> str:
        names = " and ".join(changed)
        return f"a run has changed {names}, which all nodes share and which survives their crashes: {self.ADVICE_ON_STATE}"


class Source(ImportedCode):
    """The class of a protocol that has been imported."""

    def __init__(self, code: Code, class_name: str, folder: Path) -> None:
        super().__init__(code, class_name, folder)
        self.description.warn_of_misspelt_handlers()
        self.declared = self.description.to_json()
        self.ready_checks = self.description.ready_checks
        self.is_consensus = self.description.is_consensus

    def _describe(self, module: Mapping[str, object], file: str) -> None:
        companions = {
            name: find_class(vars(self._modules[it.module]), it.class_name, shown_path(self._code.files[it.module].path), Node)
            for name, it in self._code.companions.items()
        }
        self.description = Description(find_class(module, self._class_name, file, Node), annotations_of, companions)
        self.classes = Classes(self._namespaces.classes)

    def setup(self, fields: str, read: Mapping[str, object], companion: str | None = None) -> "Setup":
        """`fields` is "Params" or "Load". `companion` is the `protocol` of a `[[class]]`."""
        return Setup(self, fields, read, companion)

    def make_values(self, setup: "Setup") -> Any:
        """Each run gets lists and dicts of its own."""
        values = self.values[setup] = setup.description().fields[setup.fields].values(copy.deepcopy(setup.read))
        self._shared.watch_parameters(setup.fields, values)
        return values

    def end_of_run(self, view: View) -> None:
        """Shows the probe the end of a run, and gives the metrics their last values."""
        view.probe.on_end(view)
        for counter in self.description.all_of(Counter):
            counter.add(0)
        for number in self.description.all_of(Number):
            value = None if number.at_end is None else number.at_end(view)
            if value is not None:
                number.set(value)

    def holds(self, condition: str, view: View) -> object:
        holds = self.description.conditions[condition].holds(view)
        if holds is None:
            raise TypeError(f"the function of `{condition}` has returned None: it must return True or False")
        return holds is True or verdict(holds, f"the function of `{condition}`")

    def referee(self, node: Node) -> Referee:
        declarations = {**declarations_of(type(node)), **declarations_of(self.description.probe)}
        return Referee([it for it in declarations.values() if isinstance(it, StepRule)], node, self.snapshot)

    is_quorum = staticmethod(_elections.is_quorum)
    lease_end = staticmethod(_elections.lease_end)

    agree = staticmethod(agree)

    def draw(self, number: int, client: int, nth: int, nodes: int) -> object:
        """The next operation for a CRDT or a sync protocol."""
        cls: Any = self.description.node
        return cls.draw(Turn(number, client, nth, nodes, None))

    def model(self, history: Iterable[tuple[object, int, int, Any]]) -> object:
        """The last item of an event is its version vector, or else the IDs that it had seen and its own number."""
        cls: Any = self.description.node
        updates = [
            ReportedUpdate(operation, Origin(writer, time), *seen)
            if isinstance(seen, tuple)
            else Update(operation, Origin(writer, time), seen)
            for operation, writer, time, seen in history
        ]
        return cls.model(updates)

    def change(self, key: int, operation: object, writer: int, time: int, ids: _native.UpdateIds) -> Change:
        return Change(key, operation, Origin(writer, time), ids)

    def vote_in(self, message: object) -> tuple[bool, int] | None:
        """Whether the message votes for its sender, and the term."""
        match vote := self.description.node.vote_in(message):  # type: ignore[attr-defined]
            case None:
                return None
            case ("sender" | "receiver" as candidate, int(term)) if term >= 0:
                return candidate == "sender", term
        raise ValueError(f'`vote_in` has returned {vote!r}: expected ("receiver", term), ("sender", term) or None')

    def name_of_role(self, role: object) -> object:
        name = role_name(role)
        if name not in (None, "", *self.description.roles):
            raise ValueError(f"the role {name!r} is not among the `roles` of the class: {', '.join(self.description.roles)}")
        return name

    def perform(self, job: object) -> object:
        return self.description.node.perform(job)

    def facts(self, node: Node) -> list[tuple[str, str]]:
        """The first attributes that are single values."""
        single = ((name, value) for name, value in attributes(node).items() if isinstance(value, int | float | str | None))
        shown = [(name, str(value)[:_FACT_LENGTH_MAX]) for name, value in single if name != "role" and not name.startswith("_")]
        return shown[:_FACTS_MAX]

    def snapshot(self, node: Node) -> Node:
        """A copy to look at. What cannot be copied, such as a generator, is shared."""
        copied = object.__new__(type(node))
        copied.params = node.params
        memo: dict[int, Any] = {id(node): copied}
        for name, value in attributes(node).items():
            try:
                object.__setattr__(copied, name, copy.deepcopy(value, memo))
            except (TypeError, RecursionError):
                object.__setattr__(copied, name, value)
        return copied


class Setup:
    """The values of `[params]` or of `[workload.command]` at one point of a sweep."""

    def __init__(self, source: Source, fields: str, read: Mapping[str, object], companion: str | None) -> None:
        self.source, self.fields, self.read = source, fields, read
        self._companion = companion

    def description(self) -> Description:
        """That of its own class, from the latest import."""
        main = self.source.description
        return main if self._companion is None else main.companions[self._companion]

    def _values(self) -> Any:
        values = self.source.values.get(self)
        return self.source.make_values(self) if values is None else values

    def why_invalid(self) -> str | None:
        """What the method `validate` of the parameters has against them."""
        try:
            self.description().fields[self.fields].values(self.read).validate()
        except (ValueError, AssertionError) as error:
            return str(error) or _failures.frames(error)
        return None

    def crash_stop(self, nodes: int) -> int:
        """The most crashes that a class with `crash_stop` tolerates."""
        declared: Any = self.source.description.node.crash_stop
        return int(declared(nodes) if callable(declared) else declared)

    def node(self) -> Node:
        """The object of a new life. Its `__init__` can read the parameters."""
        node = object.__new__(self.description().node)
        node.params = self._values()
        node.__init__()  # type: ignore[misc]
        return node

    def calls(self) -> Calls:
        """For one call of a CRDT's methods."""
        cls: Any = self.description().node
        return Calls(cls, self._values())

    def view(self) -> View:
        view = View()
        view.params = self._values()
        view.probe = self.source.description.probe()
        return view

    def command(self, number: int, client: int, nth: int, nodes: int) -> object:
        return self.source.description.node.command(Turn(number, client, nth, nodes, self._values()))
