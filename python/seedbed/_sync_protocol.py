"""The class from which a sync protocol derives. Its metrics and checks are those of the crate `seedbed-core-crdt`."""

from collections.abc import Callable, Sequence
from typing import Any, ClassVar, NamedTuple

from ._context import Context
from ._crdt import Origin, Update, declared_operations
from ._errors import LoadError
from ._native import UpdateIds
from ._node import Node, Turn

_BUILT_IN = ("visibility_ms", "spread_ms", "residue", "gossip_bytes", "converged", "convergent", "meaning")


class Change(NamedTuple):
    """The update of a client.

    Attributes:
        key: The number of the object that it changes.
        operation: What the client asks for.
        origin: No other update has the same one.
        ids: Names this update alone.
    """

    key: int
    operation: Any
    origin: Origin
    ids: UpdateIds


class SyncProtocol(Node):
    """A replica that syncs in any way, such as by deltas or rumours. It gets the workload, metrics and checks of a `Crdt`.

    Write `on_update` and `read` instead of `on_command`. Seedbed answers reads, unless you write `on_client_read`.

    Attributes:
        applied: The updates that `read` reflects. Seedbed looks at it after each step. Add to it with `|=`.
        model: As for a `Crdt`, for the updates of one key.
        operations: As for a `Crdt`.
        unordered_reads: Whether the lists in what `read` returns stand for sets.
    """

    applied: UpdateIds = UpdateIds()
    model: ClassVar[str | Callable[[list[Update]], object] | None] = None
    operations: ClassVar[Sequence[str]] = ()
    unordered_reads: ClassVar[bool] = False

    def on_update(self, cx: Context, id: int, change: Change) -> Any:
        """Handles the update of a client. `cx.reply(id)` acknowledges it, now or in a later step."""
        raise NotImplementedError

    def read(self, key: int) -> Any:
        """The present value of a key."""
        raise NotImplementedError

    def holds_key(self, key: int) -> bool:
        """Whether this node keeps a copy of the key. Convergence and the metrics of spreading count only those that do."""
        return True

    def on_client_read(self, cx: Context, id: int, key: int) -> Any:
        """Handles the read of a client. `reply_to_read` answers it, now or later, such as after a quorum has answered."""
        self.reply_to_read(cx, id, self.read(key), self.applied)

    def reply_to_read(self, cx: Context, id: int, value: Any, ids: UpdateIds) -> None:
        """Answers a read with a value as `read` returns it, and the updates that it reflects. The answer waits for the disk."""
        cx.reply(id, ids._reply(value))

    @staticmethod
    def draw(turn: Turn) -> Any:
        """Draws the operation of a client, with `turn.random`. By default, clients send the `operations`."""


def declared(cls: type[SyncProtocol], declarations: Sequence[str], companions: Sequence[Any]) -> dict[str, object]:
    """As `DeclaredOperations` in `operations.rs` reads it."""
    name = cls.__name__
    for method in ("on_update", "read"):
        if getattr(cls, method) is getattr(SyncProtocol, method):
            raise LoadError(f"`{name}` needs the method `{method}`")
    for unused in ("on_command", "command", "Load"):
        if getattr(cls, unused, None) is not getattr(SyncProtocol, unused, None):
            raise LoadError(f"`{name}.{unused}` would have no effect\nwrite `on_update`, `read` and `draw` instead")
    for taken in (it for it in declarations if it in _BUILT_IN):
        raise LoadError(f"Seedbed itself has `{taken}`: give `{name}.{taken}` another name")
    return {
        **declared_operations(cls, draws=cls.draw is not SyncProtocol.draw),
        "is_partial": any(it.holds_key is not SyncProtocol.holds_key for it in (cls, *companions)),
        "answers_reads": any(it.on_client_read is not SyncProtocol.on_client_read for it in (cls, *companions)),
    }


class ReportedUpdate(Update):
    """Its replica may have had any of the earlier updates."""

    def __init__(self, operation: Any, origin: Origin, ids: UpdateIds, number: int) -> None:
        super().__init__(operation, origin, {})
        self._ids, self._number = ids, number

    def has_seen(self, other: Update) -> bool:
        assert isinstance(other, ReportedUpdate), "a history has updates of one kind"
        return self._ids._contains(other.origin.writer, other._number)
