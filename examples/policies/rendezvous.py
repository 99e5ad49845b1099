"""A copy of the built-in placement policy `rendezvous`."""

from collections.abc import Sequence

from seedbed.policy import Chunk, Context, PlacementPolicy, Server


class Rendezvous(PlacementPolicy):
    """Weighted rendezvous hashing across zones, which avoids nearly full nodes."""

    def place(self, cx: Context, chunk: Chunk, candidates: Sequence[Server], nodes: Sequence[Server]) -> list[int]:
        ranked = sorted(candidates, key=lambda node: (pressure(chunk, node), chunk.distance(node.id) // node.weight))
        chosen: list[Server] = []
        for _ in range(chunk.copies):
            zones = [node.zone for node in chosen if node.zone]
            copies_in_zone = [zones.count(node.zone) for node in ranked]
            chosen.append(ranked.pop(copies_in_zone.index(min(copies_in_zone))))
        return [node.id for node in chosen]


def pressure(chunk: Chunk, node: Server) -> int:
    """0 with room, 1 for a holder above 90 %, and 2 for another node that the chunk would fill above 80 %."""
    if node.capacity is None:
        return 0
    if node.id in chunk.holders:
        return 1 if node.used > node.capacity // 10 * 9 else 0
    return 2 if node.used + chunk.size > node.capacity // 10 * 8 else 0
