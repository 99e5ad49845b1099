"""A state-based CRDT. The manual is docs/cores/crdts.md."""

import seedbed

# An element, with the writer and the time of one of its additions.
Addition = tuple[str, int, int]


class MyAlgorithm(seedbed.Crdt):
    """An observed-remove set: a removal cancels the additions that it has seen."""

    model = "add-wins-set"

    def __init__(self) -> None:
        self.added: set[Addition] = set()
        self.removed: set[Addition] = set()

    def update(self, operation: dict[str, str], origin: seedbed.Origin) -> None:
        match operation:
            case {"add": element}:
                self.added.add((element, origin.writer, origin.time))
            case {"remove": element}:
                self.removed |= {addition for addition in self.added if addition[0] == element}

    def merge(self, other: "MyAlgorithm") -> None:
        self.added |= other.added
        self.removed |= other.removed

    def read(self) -> set[str]:
        return {element for element, _, _ in self.added - self.removed}
