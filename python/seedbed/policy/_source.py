"""The class of a policy with its code, as the native module uses it."""

import copy
import json
import weakref
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from .. import _failures, _generators, _native
from .._code import Code
from .._dice import DICE, RANDOM
from .._errors import LoadError
from .._fields import Values
from .._paths import shown_path
from .._source import ImportedCode, annotations_of, find_class
from .._values import attributes
from . import _bindings, _numpy, _returns, _state
from ._base import Policy, instantiate
from ._context import CX
from ._describe import KINDS, PolicyDescription
from ._stores import ChunkerPolicy
from ._timeout import TimeoutPolicy

_ANSWER_SHOWN_MAX = 200


class Run:
    """One simulated run. It guards only the code that takes part, which may be a small share of a sweep's."""

    def __init__(self, seed: int) -> None:
        self._seed = seed
        self._sources: list[PolicySource] = []

    def join(self, source: "PolicySource") -> None:
        if source not in self._sources:
            for other in self._sources:
                source.warn_of_clashes(other)
            self._sources.append(source)
            source.begin_run(self._seed)

    def end(self) -> None:
        global _run
        _run = None
        while self._sources:
            self._sources.pop().end_run()
            # Two policies may have imported the same file, each for itself.
            if self._sources:
                self._sources[-1].activate()


_run: Run | None = None


def begin_run(seed: int) -> Run:
    global _run
    _run = Run(seed)
    return _run


_sources: "weakref.WeakSet[PolicySource]" = weakref.WeakSet()


def change_of_shared_state() -> str | None:
    """Why runs are invalid, for the engines that do not call `begin_run`."""
    changes = [source.change_of_shared_state() for source in _sources]
    return min(filter(None, changes), default=None)


class PolicySource(ImportedCode):
    """A class that has been imported."""

    ADVICE_ON_STATE = "keep state in attributes of `self` that `__init__` sets"
    is_imported = True

    def __init__(self, code: Code, class_name: str, folder: Path, kind: str) -> None:
        self._kind = KINDS[kind]
        self.code_hash = code.hash()
        self.names = _state.Names()
        _numpy.install()
        super().__init__(code, class_name, folder)
        self.description.check_methods()
        self.description.check_end_hook()
        self.description.warn_of_misspelt_names()
        self.description.warn_of_stale_keys()
        self.declared = self.description.to_json()
        _sources.add(self)

    def _describe(self, module: Mapping[str, object], file: str) -> None:
        cls = find_class(module, self._class_name, file, self._kind.base)
        self.description = PolicyDescription(cls, self._kind, annotations_of)
        for code in self.description.watched.values():
            _returns.watch(code)
        metrics = [(metric.name, metric) for metric in self.description.metrics]
        classes = [(it.__name__, it) for it in self._namespaces.classes if _state.is_local_class(it)]
        self.names.renew([("cx", CX), ("dice", DICE), ("random", RANDOM), *metrics, *classes, *self._namespaces.values()])

    def begin_run(self, seed: int) -> None:
        # A cached table may hold random draws, which would reach all later seeds of this process.
        for function in self._namespaces.caches:
            function.cache_clear()
        super().begin_run(seed)
        if self._kind.stateless:
            # Its dice differ from chunk to chunk, so a permutation or a table for all chunks needs a constant seed.
            _generators.allow_fixed_seeds()

    def warn_of_clashes(self, other: "PolicySource") -> None:
        """In a run with both, an `import` in a function finds only one module of each name."""
        for name, file in self._code.files.items():
            path = other._code.files.get(name, file).path
            if name != self._code.main and path != file.path:
                _native.warn(
                    f"{shown_path(file.path)} and {shown_path(path)} are both the module `{name}`, "
                    "so an `import` in a function may get the wrong one: rename one of them"
                )

    def setup(self, read: Mapping[str, object]) -> "PolicySetup":
        """Raises an exception with the words for the user."""
        try:
            return PolicySetup(self, read)
        except (ValueError, AssertionError) as error:
            raise LoadError(str(error) or _failures.frames(error)) from None
        except Exception as error:
            raise LoadError(f"{_failures.headline(error)}\n{_failures.frames(error)}") from None

    def params_of(self, setup: "PolicySetup") -> Any:
        """Each run gets lists and dicts of its own."""
        if setup not in self.values:
            self.values[setup] = self.description.params.values(copy.deepcopy(setup.read))
            self._shared.watch_parameters("Params", self.values[setup])
        return self.values[setup]

    def call_traced(self, policy: object, method: str, arguments: tuple[object, ...]) -> object:
        return _returns.call_traced(self.description.watched[method], getattr(policy, method), arguments)

    def place(self, method: str) -> str:
        """Where a method has given its latest answer."""
        return self.description.place(method, _returns.latest_line)

    def shown(self, answer: object) -> str:
        text = _failures.without_addresses(repr(answer))
        return text if len(text) <= _ANSWER_SHOWN_MAX else f"{text[:_ANSWER_SHOWN_MAX]}..."


class PolicySetup:
    """A class with the parameters of one point of a sweep."""

    def __init__(self, source: PolicySource, read: Mapping[str, object]) -> None:
        self.source = source
        self.read = read
        description = source.description
        params = description.params.values(copy.deepcopy(read))
        if description.params.validates:
            params.validate()
        self._options = description.options_of(instantiate(description.cls, params))
        self.options = json.dumps(self._options)

    def join_run(self) -> None:
        if _run is not None:
            _run.join(self.source)
        elif self.source.description.kind.base is ChunkerPolicy:
            # It cuts the files of a scenario before the runs.
            self.source.activate()
            _generators.allow_fixed_seeds()
        elif self.source.description.kind.base is TimeoutPolicy:
            # The real engine has no `Run`.
            self.source.activate()

    def create(self) -> object:
        description = self.source.description
        if description.kind.base is ChunkerPolicy:
            # Each file asks for an instance, and `__init__` may build large tables.
            key = (self, ChunkerPolicy)
            if key not in self.source.values:
                self.source.values[key] = self._create_stateless()
            return self.source.values[key]
        if description.kind.stateless:
            return self._create_stateless()
        policy = instantiate(description.cls, self.source.params_of(self))
        policy.__init__()
        self._check_options(policy)
        return policy

    def _create_stateless(self) -> "_Stateless":
        policy = instantiate(self.source.description.cls, self.source.params_of(self))
        # The dice of this call are those of a chunk, and each node begins with another one.
        _bindings.with_dice(0, 0, policy.__init__)
        return _Stateless(policy, self)

    def _check_options(self, policy: object) -> None:
        for name, value in self.source.description.options_of(policy).items():
            if value != self._options[name]:
                raise ValueError(
                    f"`{name}` has changed, but the hub reads it once, before `__init__`: use a class attribute, "
                    "or a property that reads only `self.params`"
                )

    def save(self, policy: "Policy | _Stateless") -> bytes:
        """A policy without state takes no room in snapshots, like a built-in one."""
        if isinstance(policy, _Stateless) or attributes(policy).keys() == {"params"}:
            return b""
        self._check_options(policy)
        return _state.save(policy, self.source.names, self._shared(policy.params))

    def restore(self, state: bytes) -> object:
        return _state.restore(state, self.source.names, self._shared(self.source.params_of(self)))

    def _shared(self, params: object) -> dict[str, object]:
        """The parameters are not state. If the policy has put something else in their place, that is."""
        shared: dict[str, object] = {f"distribution {number}": it for number, it in enumerate(_distributions(self.read))}
        return {"params": params, **shared} if isinstance(params, Values) else shared


def _distributions(value: object) -> list[object]:
    if isinstance(value, dict | list):
        return [found for item in (value.values() if isinstance(value, dict) else value) for found in _distributions(item)]
    return [value] if isinstance(value, _native.Distribution) else []


class _Stateless:
    """Stands for a placement policy or a chunker, and checks that it keeps the state that `__init__` has given it."""

    def __init__(self, policy: Any, setup: PolicySetup) -> None:
        self._policy = policy
        self._setup = setup
        self._state = setup.save(policy)
        self._calls = 0

    def on_end(self, cx: object) -> None:
        self._policy.on_end(cx)

    def place(self, *arguments: object) -> object:
        return self._checked(self._policy.place(*arguments))

    def cut(self, *arguments: object) -> object:
        return self._checked(self._policy.cut(*arguments))

    def _checked(self, answer: object) -> object:
        self._calls += 1
        # A look at a large table costs much more than a call, so only calls 1, 2, 4, 8 and so on take one.
        is_due = self._calls.bit_count() == 1 or (not self._state and vars(self._policy))
        if is_due and self._setup.save(self._policy) != self._state:
            description = self._setup.source.description
            place = description.place(description.kind.decision)
            raise RuntimeError(
                f"{place} has changed an attribute of `self`, but {description.kind.stateless} is stateless: "
                "build tables in `__init__`, or in a function with `functools.cache`"
            )
        return answer
