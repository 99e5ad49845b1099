"""The calls of a CRDT's methods that `crdt.rs` makes. A state crosses as the dict of its attributes."""

from collections.abc import Iterable, Mapping
from typing import Any, TypeAlias

from ._crdt import CURRENT, Crdt, Origin, Update
from ._node import Turn
from ._values import attributes

State: TypeAlias = Mapping[str, object]


class Calls:
    def __init__(self, cls: type[Crdt], params: object) -> None:
        self._class = cls
        CURRENT.params = params

    def _built(self, state: State) -> Any:
        built = object.__new__(self._class)
        for name, value in state.items():
            object.__setattr__(built, name, value)
        return built

    def _changed(self, state: State, method: str, *arguments: object) -> State:
        built = self._built(state)
        result = getattr(built, method)(*arguments)
        if result is not None and result is not built:
            raise TypeError(f"`{method}` must change `self` and return nothing, but it has returned a {type(result).__name__}")
        return attributes(built)

    def initial(self) -> State:
        return attributes(self._class())

    def fits(self, state: State) -> bool:
        """A state that an earlier version of the class has stored may lack attributes."""
        return self.initial().keys() <= state.keys()

    def update(self, state: State, operation: object, writer: int, time: int) -> State:
        return self._changed(state, "update", operation, Origin(writer, time))

    def merge(self, state: State, other: State) -> State:
        return self._changed(state, "merge", self._built(other))

    def read(self, state: State) -> object:
        return self._built(state).read()

    def are_equal(self, one: State, other: State) -> bool:
        return bool(self._built(one) == self._built(other))

    def draw(self, number: int, client: int, nth: int, nodes: int) -> object:
        return self._class.draw(Turn(number, client, nth, nodes, None))

    def model(self, history: Iterable[tuple[object, int, int, Mapping[int, int]]]) -> object:
        model: Any = self._class.model
        return model([Update(operation, Origin(writer, time), seen) for operation, writer, time, seen in history])

    def agree(self, read: object, expected: object) -> bool:
        """A list may stand for a set."""
        if isinstance(expected, set) and isinstance(read, list | tuple):
            return len(read) == len(expected) and all(it in read for it in expected)
        return bool(read == expected)
