"""Consistent hashing, as in Karger et al. (STOC 1997), with the virtual nodes of Dynamo (SOSP 2007)."""

import hashlib
from collections.abc import Sequence

from seedbed.policy import Chunk, Context, PlacementPolicy, Server

RING = 1 << 64


class HashRing(PlacementPolicy):
    """The copies go to the nodes that follow the chunk on a ring. It ignores zones."""

    class Params:
        tokens: int = 1
        """The places on the ring for each unit of a node's weight."""
        salt: int = 0
        """Chooses the ring, which is the same for all seeds."""

    def place(self, cx: Context, chunk: Chunk, candidates: Sequence[Server], nodes: Sequence[Server]) -> list[int]:
        def clockwise(node: Server) -> int:
            tokens = range(self.params.tokens * node.weight)
            return min((position(self.params.salt, node.id, token) - chunk.id) % RING for token in tokens)

        return [node.id for node in sorted(candidates, key=clockwise)[: chunk.copies]]


def position(*numbers: int) -> int:
    return int.from_bytes(hashlib.blake2b(repr(numbers).encode(), digest_size=8).digest(), "big")
