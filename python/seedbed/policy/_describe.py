"""What the class of a policy declares: its methods, options, parameters and metrics."""

import inspect
import json
from collections.abc import Callable, Mapping
from types import CodeType
from typing import NamedTuple, get_args

from .. import _native
from .._describe import declarations_of, nested_classes, overrides
from .._errors import LoadError
from .._fields import Annotations, Fields
from .._metrics import Counter, Metric, Number, Samples, Series
from .._paths import shown_path
from . import _returns
from ._base import Policy
from ._hub import BatchPolicy, NodePolicy, Overtaking, QueuePolicy, Search, TrustPolicy, WorkflowPolicy
from ._reconcile import ReconcilePolicy
from ._stores import ChunkerPolicy, EvictionPolicy, PeerPolicy, PlacementPolicy
from ._timeout import TimeoutPolicy

# A method with so similar a name is probably a misspelt one of the base class.
_SIMILARITY_MIN = 0.8
_SUSPENDS = inspect.CO_GENERATOR | inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR


class Kind(NamedTuple):
    """A key of `[policy]`."""

    base: type[Policy]
    # The method that has no default.
    decision: str
    # The class attributes that the protocol reads, with their legal values.
    options: Mapping[str, tuple[object, ...]] = {}
    # What messages call the decision, if only `__init__` may change the state.
    stateless: str | None = None


KINDS = {
    "node": Kind(NodePolicy, "choose", {"search": get_args(Search)}),
    "queue": Kind(QueuePolicy, "key", {"is_dynamic": (False, True), "overtaking": get_args(Overtaking)}),
    "workflow": Kind(WorkflowPolicy, "plan", {"plans_bags": (False, True)}),
    "batch": Kind(BatchPolicy, "schedule"),
    "trust": Kind(TrustPolicy, "verdict", {"checks_voters": (False, True), "accepts_majority": (False, True)}),
    "eviction": Kind(EvictionPolicy, "evict"),
    "placement": Kind(PlacementPolicy, "place", stateless="placement"),
    "chunker": Kind(ChunkerPolicy, "cut", stateless="chunking"),
    "peer": Kind(PeerPolicy, "choose"),
    "reconcile": Kind(ReconcilePolicy, "reconcile"),
    "timeout": Kind(TimeoutPolicy, "timeout"),
}


class PolicyDescription:
    """The declarations of a subclass of `kind.base`."""

    def __init__(self, cls: type[Policy], kind: Kind, annotations_of: Annotations) -> None:
        self.cls = cls
        self.kind = kind
        self.params = Fields("Params", nested_classes(cls, "Params"), annotations_of)
        self.methods = [name for name in _methods(kind.base) if overrides(cls, kind.base, name)]
        answering = (name for name in self.methods if getattr(kind.base, name).__annotations__["return"] is not None)
        self.watched = {name: code for name in answering if (code := self._code_of(name)) and _returns.has_several(code)}
        """The methods whose answer can come from several lines."""
        self.metrics: list[Metric] = []
        for declared in declarations_of(cls).values():
            if not isinstance(declared, Counter | Number | Samples | Series) or getattr(declared, "at_end", None):
                raise LoadError(
                    f"a policy cannot have the {type(declared).__name__} `{declared.name}`\n"
                    "use a Counter, a Number without `at_end`, Samples or a Series; for a check, use `assert`"
                )
            if not isinstance(declared.about, str):
                raise LoadError(f"the first argument of `{declared.name}` must be a text that describes it")
            self.metrics.append(declared)

    def check_methods(self) -> None:
        """Refuses methods that Seedbed cannot call. The error of such a call would have no line of the user's."""
        if self.kind.decision not in self.methods:
            raise LoadError(f"`{self.cls.__name__}` needs the method `{self._form(self.kind.decision)}`")
        for name in self.methods:
            if not _takes(inspect.getattr_static(self.cls, name), self._parameters(name)):
                raise LoadError(f"{self.place(name)}: expected `def {self._form(name)}`, without `async` or `yield`")
        if not _takes(self.cls.__init__, ["self"]):
            raise LoadError(f"`{self.cls.__name__}.__init__` gets no arguments\ndeclare them in `class Params`")

    def _parameters(self, method: str) -> list[str]:
        return list(inspect.signature(getattr(self.kind.base, method)).parameters)

    def _form(self, method: str) -> str:
        return f"{method}({', '.join(self._parameters(method))})"

    def warn_of_misspelt_names(self) -> None:
        """Seedbed would never use such a method or option. One that the class itself uses is a helper."""
        # One class may be a policy of several kinds.
        known = {name for kind in KINDS.values() if issubclass(self.cls, kind.base) for name in dir(kind.base)}
        codes = (getattr(getattr(self.cls, name), "__code__", None) for name in dir(self.cls))
        known.update(name for code in codes if code is not None for name in code.co_names)
        known.update(metric.name for metric in self.metrics)
        offered = [*_methods(self.kind.base), *self.kind.options]
        missing = [name for name in offered if not overrides(self.cls, self.kind.base, name)]
        for name in (name for name in dir(self.cls) if name not in known and name[0].islower()):
            import difflib

            unused = f"Seedbed never uses `{self.cls.__name__}.{name}`"
            if similar := difflib.get_close_matches(name, missing, 1, _SIMILARITY_MIN):
                _native.warn(f"{unused}: did you mean `{similar[0]}`?")
            elif name.startswith("on_"):
                _native.warn(f"{unused}: it calls {', '.join(_methods(self.kind.base))}")

    def check_end_hook(self) -> None:
        """Refuses a method that would never be called."""
        if self.kind.base is ChunkerPolicy and "on_end" in self.methods and not _has_other_kind(self.cls, self.kind):
            raise LoadError(f"{self.place('on_end')}: a chunker has no `on_end`, because it also cuts outside the runs")

    def warn_of_stale_keys(self) -> None:
        """Keys that were computed from the clock at different times are rarely meant to be compared."""
        if self.kind.base is not QueuePolicy:
            return
        is_declared = any("is_dynamic" in vars(cls) for cls in self.cls.__mro__ if cls is not QueuePolicy)
        code = getattr(getattr(self.cls, self.kind.decision), "__code__", None)
        if not is_declared and code is not None and {"now", "now_ns"} & set(code.co_names):
            _native.warn(
                f"`{self.cls.__name__}.key` reads the time, but the hub asks only once for each task: "
                "set `is_dynamic = True` to renew the keys, or `False` to keep them"
            )

    def options_of(self, policy: object) -> dict[str, object]:
        """The values of its options. Each may be a property that reads the parameters."""
        options = {name: getattr(policy, name) for name in self.kind.options}
        for name, legal in self.kind.options.items():
            if type(options[name]) is not type(legal[0]) or options[name] not in legal:
                raise ValueError(f"`{self.cls.__name__}.{name}` must be one of {', '.join(map(repr, legal))}")
        return options

    def place(self, method: str, line_of: Callable[[CodeType], int] = lambda code: code.co_firstlineno) -> str:
        """The file of a method, and one of its lines."""
        code = self._code_of(method)
        return f"`{self.cls.__name__}.{method}`" if code is None else f"{shown_path(code.co_filename)}:{line_of(code)}"

    def _code_of(self, method: str) -> CodeType | None:
        return getattr(inspect.unwrap(getattr(self.cls, method)), "__code__", None)

    def to_json(self) -> str:
        """As `Declared` in `policy/class.rs` reads it."""
        declared = {
            "name": self.cls.__name__,
            "about": (self.cls.__doc__ or "a policy in Python").strip().split("\n")[0],
            "metrics": [
                {"name": it.name, "about": it.about, "unit": it.unit, "kind": it.kind, "better": it.better} for it in self.metrics
            ],
            "params": self.params.declared(),
            "methods": self.methods,
            "traced": list(self.watched) if _returns.NEEDS_TRACED_CALLS else [],
        }
        try:
            return json.dumps(declared, allow_nan=False)
        except (TypeError, ValueError) as error:
            raise LoadError(f"a scenario cannot write the default of one of the parameters: {error}") from None


def _has_other_kind(cls: type, kind: Kind) -> bool:
    return any(issubclass(cls, other.base) for other in KINDS.values() if other is not kind)


def _methods(base: type) -> list[str]:
    return [name for name in dir(base) if inspect.isfunction(getattr(base, name)) and not name.startswith("_")]


def _takes(function: object, parameters: list[str]) -> bool:
    """Whether a plain function takes these arguments, and has none of their names in another position."""
    if not inspect.isfunction(function):
        return True
    signature = inspect.signature(function)
    try:
        bound = signature.bind(*parameters).arguments
    except TypeError:
        return False
    is_in_order = all(given == name for name, given in bound.items() if name in parameters)
    return is_in_order and not function.__code__.co_flags & _SUSPENDS
