"""A store like Dynamo: each key lives on N nodes of a ring, a write waits for W of them, and a read for R."""

from typing import Any, NamedTuple

import seedbed


class Cell(NamedTuple):
    """A register in which the last writer wins."""

    stamp: tuple[int, int]
    value: str | None
    ids: seedbed.UpdateIds  # this write, and all that have lost to it here


EMPTY = Cell((0, 0), None, seedbed.UpdateIds())


def merged(cells: list[Cell]) -> Cell:
    ids = seedbed.UpdateIds()
    for cell in cells:
        ids |= cell.ids
    return max(cells, key=lambda cell: cell.stamp)._replace(ids=ids)


def last_write(history: list[seedbed.Update]) -> str | None:
    latest = max(history, key=lambda update: (update.origin.time, update.origin.writer), default=None)
    return None if latest is None else str(latest.operation["write"])


class Ring(seedbed.SyncProtocol):
    """Any node coordinates any request, whether it holds the key or not."""

    class Params:
        n: int = 3
        r: int = 1
        w: int = 1
        patience: seedbed.Duration = "1s"
        every: seedbed.Duration = "500ms"  # between two rounds of anti-entropy

    operations = ("write",)
    model = last_write

    def on_start(self, cx: seedbed.Context, log: list[tuple[int, Cell]]) -> None:
        self.me, self.nodes = cx.me, cx.nodes
        self.cells: dict[int, Cell] = {}
        for key, cell in log:
            self.merge(key, cell)
        cx.sync()  # After a crash of the process alone, records may not be on the disk yet.
        cx.set_within("repair", 0, self.params.every)

    def holders(self, key: int) -> list[int]:
        return [(key + step) % self.nodes for step in range(min(self.params.n, self.nodes))]

    def holds_key(self, key: int) -> bool:
        return self.me in self.holders(key)

    def read(self, key: int) -> str | None:
        return self.cells.get(key, EMPTY).value

    # The coordinator

    async def on_update(self, cx: seedbed.Context, id: int, change: seedbed.Change) -> None:
        cell = Cell((change.origin.time, change.origin.writer), change.operation["write"], change.ids)
        try:
            await cx.quorum(self.holders(change.key), ("put", {change.key: cell}), self.params.w, self.params.patience)
        except TimeoutError:
            return cx.give_up(id)
        cx.reply_now(id)

    async def on_client_read(self, cx: seedbed.Context, id: int, key: int) -> None:
        try:
            answers = await cx.quorum(self.holders(key), ("get", key), self.params.r, self.params.patience)
        except TimeoutError:
            return cx.refuse(id, "too few holders have answered")
        cell = merged(list(answers.values()))
        self.reply_to_read(cx, id, cell.value, cell.ids)

    # The holders. An answer waits for the disk.

    def on_message(self, cx: seedbed.Context, sender: int, message: Any) -> Cell | None:
        match message:
            case ("get", key):
                return self.cells.get(key, EMPTY)
            case ("put", cells):
                for key, cell in cells.items():
                    self.merge(key, cell)
                    cx.persist((key, cell))
        return None

    def on_timer(self, cx: seedbed.Context, name: str) -> None:
        cx.set("repair", self.params.every)
        peers = sorted({node for key in self.cells for node in self.holders(key)} - {cx.me})
        if peers:
            peer = cx.random.choice(peers)
            cx.send(peer, ("put", {key: cell for key, cell in self.cells.items() if peer in self.holders(key)}))

    def merge(self, key: int, cell: Cell) -> None:
        self.cells[key] = merged([self.cells.get(key, EMPTY), cell])
        self.applied |= cell.ids
