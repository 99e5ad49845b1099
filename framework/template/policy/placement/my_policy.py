"""Where the copies of a chunk go. The manual explains this kind of policy in docs/policies/placement.md."""

from typing import Annotated

import seedbed
from seedbed import policy


class MyPolicy(policy.PlacementPolicy):
    """Of the nodes that are nearest to a chunk by its hash, takes the emptiest. It ignores zones and weights."""

    class Params:
        spare: Annotated[int, "how many more nodes than copies are compared"] = 2

    diverted = seedbed.Counter("chunks that avoid their nearest node")

    def place(
        self, cx: policy.Context, chunk: policy.Chunk, candidates: list[policy.Server], nodes: list[policy.Server]
    ) -> list[int]:
        near = sorted(candidates, key=lambda server: chunk.distance(server.id))[: chunk.copies + self.params.spare]
        # Holders come first. Otherwise, each move would change the loads, and cause the next one.
        ranked = sorted(near, key=lambda server: (server.id not in chunk.holders, server.used))
        chosen = [server.id for server in ranked[: chunk.copies]]
        if near[0].id not in chosen:
            self.diverted.add(1)
        return chosen
