"""Copyset replication, as in Cidon et al. (USENIX ATC 2013)."""

import math
from collections.abc import Sequence

from seedbed.policy import Chunk, Context, PlacementPolicy, Server


class Copysets(PlacementPolicy):
    """Each chunk stays in one of a few groups, so few combinations of failures lose data. It ignores zones and weights."""

    class Params:
        scatter_width: int = 2
        """The number of other nodes with which a node shares chunks."""

    def place(self, cx: Context, chunk: Chunk, candidates: Sequence[Server], nodes: Sequence[Server]) -> list[int]:
        permutations = max(1, math.ceil(self.params.scatter_width / max(1, chunk.copies - 1)))
        rest, permutation = divmod(chunk.id, permutations)
        order = sorted((node.id for node in nodes if node.weight), key=Chunk(id=permutation).distance)
        first = rest % len(order) // chunk.copies * chunk.copies
        # The next nodes complete the last group, and stand in for those that are lost.
        allowed = {node.id for node in candidates}
        return [node for node in order[first:] + order[:first] if node in allowed][: chunk.copies]
