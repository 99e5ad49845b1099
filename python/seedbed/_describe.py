"""What a class declares: its parameters, metrics, checks and roles."""

import enum
import json
from collections.abc import Mapping
from typing import TypeVar

from . import _crdt, _native, _sync_protocol
from ._elections import Leases, Quorums
from ._errors import LoadError
from ._fields import Annotations, Fields
from ._metrics import TIME_UNITS, Check, Condition, Declaration, Invariant, Metric, Number, Stopwatch
from ._node import Consensus, Election, Node, Probe, RegisterLoad, StoreLoad
from ._rules import StepRule

D = TypeVar("D", bound=Declaration)

# The results of a run have these columns already, or may have them.
_COLUMNS = """
    point seed digest verdict violated no_effect sent delivered dropped crashes halts records_lost
    commands answered failed latency_ms bytes
""".split()  # noqa: SIM905
_ONE_LEADER_PER_TERM = "one-leader-per-term"
_ONE_VOTE_PER_TERM = "one-vote-per-term"
_TERMS_NEVER_GO_BACK = "terms-never-go-back"
_NO_TWO_LEASES = "no-two-leases"
_OF_CONSENSUS = ("linearizable", "same-entries", "stored-by-majority")
# A method of a node with so similar a name is probably a misspelt handler.
_SIMILARITY_MIN = 0.85
# Other frameworks have these names for handlers.
_OTHER_NAMES = {
    "on_start": ("on_init", "on_boot", "on_startup", "on_restart", "on_recover"),
    "on_message": ("on_receive", "on_recv", "on_msg", "on_deliver"),
    "on_timer": ("on_timeout", "on_tick"),
    "on_command": ("on_request", "on_local_message"),
    "on_end": ("on_finish", "on_stop", "on_done"),
}
# A run has only one of each of these, whatever classes its nodes have.
_OF_WHOLE_RUN = ("Probe", "Load", "command", "perform", "bears", "crash_stop")
# The flags of the code of a generator, a coroutine and an asynchronous generator. The module `inspect` takes long to import.
_SUSPENDS = 0x20 | 0x80 | 0x200


def role_name(role: object) -> object:
    """A member of an enum stands for its text, or else for its name in lower case."""
    if isinstance(role, enum.Enum):
        return role.value if isinstance(role.value, str) else role.name.lower()
    return role


class Description:
    """The declarations of a subclass of `Node`, and of its companions, which are the classes that a `[[class]]` names."""

    def __init__(self, node: type[Node], annotations_of: Annotations, companions: Mapping[str, type[Node]]) -> None:
        self.node = node
        self.probe: type[Probe] = getattr(node, "Probe", None) or Probe
        if not (isinstance(self.probe, type) and issubclass(self.probe, Probe)):
            raise LoadError(f"`{node.__name__}.Probe` must be a subclass of `seedbed.Probe`")
        for name in _handlers(Probe):
            if getattr(getattr(getattr(self.probe, name), "__code__", None), "co_flags", 0) & _SUSPENDS:
                raise LoadError(f"a probe cannot wait: write `Probe.{name}` without `async` and without `yield`")
        for name, declaration in declarations_of(self.probe).items():
            if isinstance(declaration, Quorums | Leases):
                raise LoadError(f"`Probe.{name}` would have no effect\ndeclare it in `{node.__name__}`")
        self.declarations = {**declarations_of(node), **declarations_of(self.probe)}
        self.roles = self._names("roles")
        self.ready_checks = self._names("ready_checks")
        self.lies = self._names("lies")
        self.is_election = issubclass(node, Election)
        if self.is_election and "leader" not in self.roles:
            raise LoadError(f'`{node.__name__}.roles` must include "leader"')
        if self.is_election and _ONE_LEADER_PER_TERM not in (*self.ready_checks, *self.declarations):
            self.ready_checks.append(_ONE_LEADER_PER_TERM)
        self.is_consensus = issubclass(node, Consensus)
        if self.is_consensus:
            self.ready_checks += [it for it in _OF_CONSENSUS if it not in (*self.ready_checks, *self.declarations)]
        if hasattr(node, "vote_in") and self.is_election and _ONE_VOTE_PER_TERM not in (*self.ready_checks, *self.declarations):
            self.ready_checks.append(_ONE_VOTE_PER_TERM)
        self.companions = {name: Description(cls, annotations_of, {}) for name, cls in companions.items()}
        for companion in self.companions.values():
            self._merge(companion)
        if _ONE_VOTE_PER_TERM in self.ready_checks and not hasattr(node, "vote_in"):
            raise LoadError(f"`{_ONE_VOTE_PER_TERM}` needs the static method `{node.__name__}.vote_in(message)`")
        if _TERMS_NEVER_GO_BACK in self.ready_checks and not any(it.is_election for it in self.with_companions()):
            raise LoadError(f"`{_TERMS_NEVER_GO_BACK}` needs the attribute `term` of a `seedbed.Election`")
        if _NO_TWO_LEASES in self.ready_checks and not self.all_of(Leases):
            raise LoadError(f"`{_NO_TWO_LEASES}` needs a declaration such as `leases = seedbed.Leases(lambda node: node.until)`")
        if self.all_of(Leases) and _NO_TWO_LEASES not in self.ready_checks:
            self.ready_checks.append(_NO_TWO_LEASES)
        for each in self.with_companions():
            # If any class has roles, each node is asked for its own.
            if self.roles and not each.node.roles and not hasattr(each.node, "role"):
                each.node.role = None  # type: ignore[attr-defined]
        self.conditions = {condition.name: condition for condition in self.all_of(Condition)}
        loads = nested_classes(node, "Load") + ([] if overrides(node, Node, "command") else [RegisterLoad])
        loads += [StoreLoad] if self.is_consensus else []
        self.fields = {
            "Params": Fields("Params", nested_classes(node, "Params"), annotations_of),
            "Load": Fields("Load", loads, annotations_of),
        }
        for metric in self.all_of(Metric):
            if metric.name in _COLUMNS:
                raise LoadError(f"Seedbed itself measures `{metric.name}`: give the metric another name")
        for stopwatch in self.all_of(Stopwatch):
            if stopwatch.unit not in TIME_UNITS:
                raise LoadError(f"the Stopwatch `{stopwatch.name}` needs a unit: end its name with `_s`, `_ms` or `_us`")
        crashes = node.crash_stop
        if not (crashes is None or callable(crashes) or (type(crashes) is int and crashes >= 0)):
            raise LoadError(f"`{node.__name__}.crash_stop` must be a number of crashes, or a function of the number of nodes")
        for declaration in self.declarations.values():
            if not isinstance(declaration.about, str):
                raise LoadError(f"the first argument of `{declaration.name}` must be a text that describes it")

    def with_companions(self) -> list["Description"]:
        return [self, *self.companions.values()]

    def _merge(self, companion: "Description") -> None:
        own = companion.node.__name__
        for name in _OF_WHOLE_RUN:
            if all(
                _attribute(companion.node, name) != _attribute(base, name) for base in (*self.node.__mro__, Election, Consensus)
            ):
                raise LoadError(
                    f"`{own}.{name}` would have no effect\ndeclare it in `{self.node.__name__}`, the scenario's `protocol`"
                )
        for name, declaration in companion.declarations.items():
            known = self.declarations.setdefault(name, declaration)
            # Each node is asked by the declaration of its own class.
            if isinstance(declaration, Quorums | Leases) and type(known) is type(declaration):
                continue
            # What the main class overrides in a common base is not a conflict.
            is_inherited = any(declaration in vars(base).values() for base in (*self.node.__mro__, *self.probe.__mro__))
            if not (known is declaration or is_inherited or _are_one(known, declaration)):
                raise LoadError(
                    f"`{own}` and another class declare `{name}` differently\nrename one, or move it to a common base"
                )
        self.roles += [name for name in companion.roles if name not in self.roles]
        self.ready_checks += [name for name in companion.ready_checks if name not in self.ready_checks]
        self.lies += [name for name in companion.lies if name not in self.lies]

    def all_of(self, kind: type[D]) -> list[D]:
        """The declarations of one kind, in their order."""
        return [declaration for declaration in self.declarations.values() if isinstance(declaration, kind)]

    def _names(self, attribute: str) -> list[str]:
        written = getattr(self.node, attribute)
        is_list = hasattr(written, "__iter__") and not isinstance(written, str)
        names = [role_name(name) for name in written] if is_list else [None]
        if not all(isinstance(name, str) for name in names):
            raise LoadError(f"`{self.node.__name__}.{attribute}` must be a list of texts")
        return [str(name) for name in names]

    def to_json(self) -> str:
        """As `Declared` in `class.rs` reads it."""

        def named(declaration: Declaration) -> dict[str, str]:
            return {"name": declaration.name, "about": declaration.about}

        has_probe = self.probe is not Probe
        sync = self._declared_sync()
        has_questions = bool(sync or self.conditions or self.all_of(Quorums) or self.all_of(Leases))
        declared = {
            "about": (self.node.__doc__ or "a protocol in Python").strip().split("\n")[0],
            "roles": self.roles,
            "lies": self.lies,
            "bears": None if self.node.bears is None else self._names("bears"),
            "has_crash_stop": self.node.crash_stop is not None,
            "ready_checks": self.ready_checks,
            "checks": [named(check) for check in self.all_of(Check)],
            "counted_checks": [check.name for check in self.all_of(Check) if check.counted],
            "conditions": [named(it) for it in self.conditions.values() if not isinstance(it, Invariant)],
            "invariants": [named(invariant) for invariant in self.all_of(Invariant)],
            "metrics": [{**named(it), "unit": it.unit, "kind": it.kind, "better": it.better} for it in self.all_of(Metric)],
            "params": self._declared_params(),
            "companions": {name: it._declared_params() for name, it in self.companions.items()},
            "load": self.fields["Load"].declared(),
            "probe_methods": {name: overrides(self.probe, Probe, name) for name in _handlers(Probe)},
            "crdt": self._declared_crdt(),
            "sync": sync,
            "is_consensus": self.is_consensus,
            "has_step_rules": bool(self.all_of(StepRule)),
            "has_quorums": bool(self.all_of(Quorums)),
            "has_own_commands": all(overrides(self.node, base, "command") for base in (Node, Election, Consensus)),
            "has_probe": has_probe,
            "is_looked_at": has_probe or has_questions or any(number.at_end for number in self.all_of(Number)),
            "takes_commands": any(overrides(it.node, Node, "on_command") for it in self.with_companions()),
        }
        try:
            return json.dumps(declared, allow_nan=False)
        except (TypeError, ValueError) as error:
            raise LoadError(f"a scenario cannot write the default of one of the parameters: {error}") from None

    def _declared_crdt(self) -> dict[str, object] | None:
        if self.companions and any(issubclass(it.node, _crdt.Crdt) for it in self.with_companions()):
            raise LoadError("all replicas of a CRDT have the same type\nremove `protocol` from each `[[class]]`")
        if not issubclass(self.node, _crdt.Crdt):
            return None
        return _crdt.declared(self.node, list(self.fields["Params"].all), self.declarations)

    def _declared_sync(self) -> dict[str, object] | None:
        if len({issubclass(it.node, _sync_protocol.SyncProtocol) for it in self.with_companions()}) > 1:
            raise LoadError("if one class derives from `seedbed.SyncProtocol`, the `protocol` of each `[[class]]` must do so")
        if not issubclass(self.node, _sync_protocol.SyncProtocol):
            return None
        return _sync_protocol.declared(self.node, list(self.declarations), [it.node for it in self.companions.values()])

    def _declared_params(self) -> dict[str, object]:
        return {
            "fields": self.fields["Params"].declared(),
            "validates": self.fields["Params"].validates,
            "is_election": self.is_election,
        }

    def warn_of_misspelt_handlers(self) -> None:
        """Seedbed would never call such a method."""
        for own, base in (*((it.node, Node) for it in self.with_companions()), (self.probe, Probe)):
            missing = [name for name in _handlers(base) if not overrides(own, base, name)]
            for name in (name for name in _handlers(own) if not hasattr(base, name)):
                import difflib

                known = [meant for meant in missing if name in _OTHER_NAMES.get(meant, ())]
                for meant in known or difflib.get_close_matches(name, missing, 1, _SIMILARITY_MIN):
                    _native.warn(f"Seedbed never calls `{own.__name__}.{name}`: did you mean `{meant}`?")


def _attribute(cls: type, name: str) -> object:
    """Unlike `getattr`, this does not bind a class method to `cls`."""
    return next((vars(base)[name] for base in cls.__mro__ if name in vars(base)), None)


def _are_one(first: Declaration, second: Declaration) -> bool:
    """Whether two declarations differ only in their words."""
    return type(first) is type(second) and vars(first) | {"about": ""} == vars(second) | {"about": ""}


def _handlers(cls: type) -> list[str]:
    return [name for name in dir(cls) if name.startswith("on_")]


def overrides(cls: type, base: type, name: str) -> bool:
    return getattr(cls, name) is not getattr(base, name)


def nested_classes(node: type, name: str) -> list[type]:
    """The nested classes of this name in a node and its bases, the most derived first."""
    nested = [vars(base)[name] for base in node.__mro__ if name in vars(base)]
    if not all(isinstance(cls, type) for cls in nested):
        raise LoadError(f"`{node.__name__}.{name}` must be a class")
    return list(dict.fromkeys(nested))


def declarations_of(cls: type) -> dict[str, Declaration]:
    attributes = {name: value for base in reversed(cls.__mro__) for name, value in vars(base).items()}
    return {value.name: value for value in attributes.values() if isinstance(value, Declaration)}
